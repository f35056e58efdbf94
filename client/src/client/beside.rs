//! A second client with the same identity, pinned to one node. Workers need it, because a worker is registered at one
//! node only.

use std::sync::Arc;

use super::Client;
use crate::connection::Dialer;
use crate::error::Error;
use crate::keeper::Keeper;
use crate::options::Options;
use crate::retry::{RetryRules, Route};

impl Client {
    /// A client with this one's credentials, pinned to the first of these addresses that answers. Also returns that
    /// address.
    pub(crate) async fn beside(&self, addresses: Vec<String>, rules: RetryRules) -> Result<(Self, String), Error> {
        let given = self.inner.options.clone();
        let mut options = Options { addresses, rules, follow_leader: false, on_stall: None, ..given };
        let identity = Arc::clone(&self.inner.identity);
        let keeper = Keeper::start(Dialer::new(Arc::clone(&identity), options.hello())?, &options);
        let found = keeper
            .connection(None, Route::Same)
            .await
            .map_err(|error| error.rejection().unwrap_or_else(|| error.unavailable("connect", &options.addresses)))?;
        let address = found.address.clone();
        keeper.addresses().settle(&address);
        options.addresses = vec![address.clone()];
        Ok((Self::new(keeper, identity, options, self.read), address))
    }
}
