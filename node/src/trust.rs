//! Trust over time: certificates renew by themselves, roots take each other's place, revoked keys stay out.
//!
//! ```text
//! signer    certificates for nodes and clients, by any member of the ledger that has the root's wrapping key
//! channel   what nodes ask each other about it: one question and one answer on a stream
//! follow    what the ledger says of roots and revoked keys -> this node's endpoint and its files
//! custody   wrapping keys of who votes: asked of other members where one is missing, forgotten with their root
//! clients   whose certificate is renewed without anybody being asked, and who may come through another node (pure)
//! renewal   when a certificate is to be renewed (pure), and this node's own
//! rotation  the next step of a rotation (pure), and the leader that takes it
//! tokens    who enters with one, and until when clients may stay
//! jobs      the tokens of the jobs that run on this node
//! secrets   encrypts and decrypts secrets, with keys derived from the wrapping keys
//! ```
//!
//! Every part is level-triggered: it looks at the ledger as it is, so a missed doorbell, a restart or another leader costs a
//! pause. What is on disk is replaced by renaming, what is in memory with the next handshake; no connection is dropped but
//! those of revoked keys and tokens. Who may have a certificate that it has none of yet is decided by whoever calls
//! [`Trust::sign`].

mod channel;
mod clients;
mod custody;
mod error;
mod follow;
mod jobs;
mod renewal;
mod rotation;
mod secrets;
mod signer;
mod tokens;

use std::sync::Arc;
use std::time::Duration;

use quorla_consensus::Status;
use quorla_ledger::trust::Trust as LedgerTrust;
use quorla_platform::transport::Peer;
use tokio::sync::{Notify, watch};

use crate::endpoint::{Endpoint, EndpointError};
use crate::http::Readiness;
use crate::identity::{ClusterId, Credentials, Custody, IdentityError, KeyFiles, KeyId};
use crate::source::Source;
use crate::transport::QuicTransport;

pub use clients::{passed_on, renewable};
pub use error::TrustError;
pub use jobs::JobTokens;
pub use renewal::Due;
pub use rotation::{Seen, Waiting};
pub use secrets::{SealedSecret, SecretError, SecretStore};
pub use signer::{Signed, Subject};

#[cfg(test)]
pub(crate) use {
    rotation::tests::ledger_of,
    tokens::{holder, valid},
};

/// What it stands on.
pub struct TrustParts {
    /// Whose certificate and trusted roots are replaced.
    pub endpoint: Endpoint,
    /// How other nodes are asked.
    pub transport: QuicTransport,
    /// The ledger.
    pub ledger: Source,
    /// Where certificate, key and trusted roots of this node lie.
    pub files: KeyFiles,
    /// How long the certificates are valid that it issues.
    pub certificate_life: Duration,
    /// Where somebody reads that a renewal fails.
    pub readiness: Readiness,
    /// What the programs of jobs enter with.
    pub jobs: JobTokens,
}

/// The trust of a running node. Clones share it.
#[derive(Clone)]
pub struct Trust {
    shared: Arc<Shared>,
}

struct Shared {
    parts: TrustParts,
    key: KeyId,
    cluster: ClusterId,
    custody: Custody,
    /// What the ledger says, as last looked at.
    seen: watch::Sender<Arc<LedgerTrust>>,
    /// Rings when a wrapping key was looked for and is not here.
    missed: Notify,
    /// One change of the files and of what the endpoint shows at a time.
    turn: tokio::sync::Mutex<()>,
    failures: std::sync::Mutex<tokens::Failures>,
}

impl Trust {
    /// Over a running consensus; does nothing by itself before [`Trust::keep`].
    pub fn new(parts: TrustParts) -> Self {
        let own = parts.endpoint.own();
        let (key, cluster) = (own.key, own.cluster);
        let custody = Custody::beside(&parts.files);
        let (seen, _) = watch::channel(Arc::default());
        let (missed, turn, failures) = Default::default();
        let shared = Shared { parts, key, cluster, custody, seen, missed, turn, failures };
        Self { shared: Arc::new(shared) }
    }

    /// Keeps all of it up to date. Never returns.
    pub async fn keep(self) {
        let cleanup = async {
            self.forget_former_roots().await;
            std::future::pending::<()>().await;
        };
        // `select!`, not `join!`: if one loop returns, so does this task, and its supervisor notices.
        tokio::select! {
            biased;
            () = self.look() => {}
            () = self.refuse() => {}
            () = self.keep_wrapping_keys() => {}
            () = cleanup => {}
            () = self.follow() => {}
            () = self.renew() => {}
            () = self.rotate() => {}
        }
    }

    /// How long the certificates are valid that this node issues.
    pub fn certificate_life(&self) -> Duration {
        self.shared.parts.certificate_life
    }

    /// What the ledger says now.
    pub fn ledger(&self) -> Arc<LedgerTrust> {
        self.source().inspect(|ledger| Arc::clone(ledger.trust()))
    }

    fn source(&self) -> &Source {
        &self.shared.parts.ledger
    }

    fn endpoint(&self) -> &Endpoint {
        &self.shared.parts.endpoint
    }

    /// Afterwards, what the ledger says here is no older than this call: a replica that replays its log, or begins anew, shows
    /// the past.
    async fn confirm(&self) -> Result<(), TrustError> {
        Ok(self.source().confirm().await?)
    }

    /// The others that may keep wrapping keys, and so can sign.
    fn other_keepers(&self) -> Vec<Peer> {
        keepers(&self.source().status().borrow(), &self.shared.key)
    }

    /// Whether the node with this key votes.
    fn votes(&self, key: &KeyId) -> bool {
        votes(&self.source().status().borrow(), key)
    }

    /// Whether the node with this key holds the ledger as well.
    fn is_member(&self, key: &KeyId) -> bool {
        self.source().is_member(key)
    }

    /// Changes what this node shows or trusts: on disk first, so that a restart knows it, then for the next handshakes.
    async fn change_credentials(
        &self,
        change: impl FnOnce(&mut Credentials) -> Changed,
    ) -> Result<Credentials, TrustError> {
        let _turn = self.shared.turn.lock().await;
        let mut credentials = self.endpoint().credentials();
        let changed = change(&mut credentials);
        let (files, written) = (self.shared.parts.files.clone(), credentials.clone());
        blocking(move || match changed {
            Changed::Certificate => files.replace_certificate(&written.chain),
            Changed::Roots => files.replace_ca(&written.ca),
        })
        .await?;
        self.endpoint()
            .replace_credentials(credentials.clone())
            .map_err(|error: EndpointError| TrustError::Unusable { reason: error.to_string() })?;
        Ok(credentials)
    }
}

fn votes(status: &Status, key: &KeyId) -> bool {
    status.voters.iter().any(|peer| peer.node_key == key.0)
}

/// Whoever votes keeps wrapping keys, and whoever did has them still: the last one that has a key may have given its vote away.
fn keepers(status: &Status, own: &KeyId) -> Vec<Peer> {
    status.members().filter(|peer| peer.node_key != own.0).cloned().collect()
}

/// Which file of the credentials changes.
#[derive(Clone, Copy)]
enum Changed {
    Certificate,
    Roots,
}

/// Small files are written and synced on a thread that may block.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, IdentityError> + Send + 'static,
) -> Result<T, IdentityError> {
    tokio::task::spawn_blocking(work).await.expect("reading and writing keys does not panic")
}

#[cfg(test)]
mod tests {
    use super::{KeyId, Peer, Status, keepers};

    #[test]
    fn who_votes_no_more_is_asked_after_the_voters() {
        let peer = |node: u8| Peer { raft_id: node.into(), node_key: [node; 32], address: String::new() };
        let status = Status { voters: vec![peer(1), peer(2)], learners: vec![peer(3)], ..Status::default() };
        let asked: Vec<u8> = keepers(&status, &KeyId([2; 32])).iter().map(|peer| peer.node_key[0]).collect();
        assert_eq!(asked, [1, 3]);
    }
}
