//! Finds out who has sent a request, as the `access` of its route demands, and counts the request against that sender's rates.

use std::collections::{BTreeSet, HashMap};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::{BoxFuture, join_all};
use hyper::body::Incoming;
use hyper::header::{ACCEPT, HeaderValue};
use hyper::{Method, Request};
use quorla_api::{IdentityProvider, RouteAccess, TokenRole};
use quorla_oidc::{Application, Issuer, User};
use tokio::time::{sleep, timeout};

use crate::cluster::Caller;
use crate::credentials::{self, Credentials};
use crate::headers;
use crate::metrics;
use crate::problem::Problem;
use crate::rates::{Limit, Subject};
use crate::serve::GatewayInner;
use crate::table::{Service, Table};

/// The pause between two looks for providers whose keys are due.
const RENEW_PAUSE: Duration = Duration::from_secs(1);
/// One customer of an internet provider has at least this network.
const IPV6_NETWORK: Ipv6Addr = Ipv6Addr::new(0xffff, 0xffff, 0xffff, 0xffff, 0, 0, 0, 0);

/// Who has sent a request.
pub(crate) enum Sender {
    /// The route is public.
    Anyone,
    /// A job, or the holder of one of Quorla's tokens.
    Caller(Caller),
    /// A user of the route's identity provider.
    User {
        user: User,
        /// The verified token, as the header that the service gets.
        authorization: HeaderValue,
        /// Whether the response has no end of its own: a WebSocket, or an `EventSource`.
        is_endless: bool,
    },
}

/// The identity providers of all routes, by their identifiers.
#[derive(Default)]
pub(crate) struct Issuers(RwLock<HashMap<String, Arc<Issuer>>>);

/// A request on the port for routes, after Quorla's credentials were taken from it.
pub(crate) struct Arrival<'a> {
    pub(crate) shared: &'a GatewayInner,
    pub(crate) service: &'a Service,
    pub(crate) from: IpAddr,
    pub(crate) is_websocket: bool,
    /// Whether its token has crossed no network without TLS.
    pub(crate) is_confidential: bool,
}

impl Sender {
    /// Its name in `Quorla-Caller`.
    pub(crate) fn name(&self) -> Option<&str> {
        match self {
            Self::Anyone => None,
            Self::Caller(caller) => Some(&caller.name),
            Self::User { user, .. } => Some(&user.subject),
        }
    }

    /// Resolves when the response must end, because the sender has lost its access.
    pub(crate) fn loses_access(self, service: &Service, is_stream: bool) -> Option<BoxFuture<'static, ()>> {
        let expires_in = match self {
            Self::Caller(caller) => return caller.revoked,
            _ if !is_stream => return None,
            Self::User { user, is_endless: true, .. } => user.time_left(),
            Self::Anyone | Self::User { .. } => Duration::MAX,
        };
        Some(timeout(expires_in, service.is_closed_to_outsiders.child_token().cancelled_owned()).map(drop).boxed())
    }
}

impl Arrival<'_> {
    pub(crate) async fn identify(
        &self,
        request: &mut Request<Incoming>,
        credentials: &mut Credentials,
    ) -> Result<Sender, Problem> {
        match (&self.service.route.provider, self.service.route.access) {
            (None, RouteAccess::Public) => Ok(Sender::Anyone),
            // R219: also without a token, so that a client learns this before it sends one.
            _ if !self.is_confidential => Err(Problem::NoTls),
            (Some(provider), _) => Box::pin(self.user(request, credentials, provider)).await,
            (None, RouteAccess::Token) => {
                let only_reads = matches!(*request.method(), Method::GET | Method::HEAD) && !self.is_websocket;
                let token = credentials.token.take().ok_or(Problem::NoToken)?;
                Box::pin(self.caller(&token, only_reads)).await.map(Sender::Caller)
            }
        }
    }

    /// The rate of the sender's token, and its own rate on this route.
    pub(crate) fn limits_of(&self, sender: &Sender) -> [Option<Limit>; 2] {
        let of_token = if let Sender::Caller(caller) = sender { caller.limit.clone() } else { None };
        let subject = || Subject::Caller(self.service.team, self.service.name.clone(), digest(sender, self.from));
        [of_token, self.service.route.rate_each.map(|rate| Limit { subject: subject(), rate })]
    }

    async fn caller(&self, token: &str, only_reads: bool) -> Result<Caller, Problem> {
        let caller = self.shared.cluster.identify(token, self.from).await.map_err(Problem::Token)?;
        // R76: the service of another team does not exist.
        if caller.team != self.service.team && !caller.sees_all_teams {
            return Err(Problem::NoRoute);
        }
        if caller.role == Some(TokenRole::Viewer) && !only_reads {
            return Err(Problem::ViewerOnlyReads);
        }
        Ok(caller)
    }

    async fn user(
        &self,
        request: &mut Request<Incoming>,
        credentials: &mut Credentials,
        provider: &IdentityProvider,
    ) -> Result<Sender, Problem> {
        let token = credentials::take_jwt(request, credentials).ok_or(Problem::NoUserToken)?;
        let application = Application { audience: &provider.audience, shared_audience: provider.shared_audience() };
        let user = self.shared.issuers.named(&provider.issuer).user(&token, application).await;
        let user = user.map_err(Problem::User)?;
        let authorization = HeaderValue::try_from(format!("Bearer {token}")).map_err(|_| Problem::NoUserToken)?;
        let wants_events = headers::options(request.headers(), &ACCEPT).any(|kind| kind == "text/event-stream");
        let is_endless = self.is_websocket || (wants_events && request.method() == Method::GET);
        Ok(Sender::User { user, authorization, is_endless })
    }
}

impl Issuers {
    fn named(&self, identifier: &str) -> Arc<Issuer> {
        let known = self.0.read().unwrap_or_else(PoisonError::into_inner).get(identifier).cloned();
        known.unwrap_or_else(|| {
            let mut all = self.0.write().unwrap_or_else(PoisonError::into_inner);
            Arc::clone(all.entry(identifier.to_owned()).or_insert_with(|| Arc::new(Issuer::new(identifier))))
        })
    }
}

/// Counts one request.
pub(crate) async fn count(shared: &GatewayInner, limit: &Limit) -> Result<(), Problem> {
    let exceeded = |wait| Problem::RateIsExceeded { of: limit.subject.kind(), rate: limit.rate, wait };
    shared.rates.take(limit).await.map_err(exceeded)
}

/// Fetches the keys of each route's provider before its first user comes, and again when they are due. Never returns.
pub(crate) async fn follow_keys(shared: &GatewayInner) {
    loop {
        let issuer = |service: &Arc<Service>| Some(service.route.provider.as_ref()?.issuer.clone());
        let used: BTreeSet<String> =
            shared.table.borrow().iter().flat_map(Table::services).filter_map(issuer).collect();
        shared.issuers.0.write().unwrap_or_else(PoisonError::into_inner).retain(|known, _| used.contains(known));
        let issuers: Vec<Arc<Issuer>> = used.iter().map(|identifier| shared.issuers.named(identifier)).collect();
        let renewed = join_all(issuers.into_iter().map(|issuer| async move { issuer.renew().await })).await;
        metrics::set_failing_providers(renewed.into_iter().filter(|is_up| !is_up).count());
        sleep(RENEW_PAUSE).await;
    }
}

/// What `rate_each` counts by. A digest has a fixed size, and keeps the names of users from other nodes.
fn digest(sender: &Sender, from: IpAddr) -> [u8; 16] {
    let text = match (sender, from.to_canonical()) {
        (Sender::Anyone, IpAddr::V4(address)) => format!("address {address}"),
        (Sender::Anyone, IpAddr::V6(address)) => format!("address {}", address & IPV6_NETWORK),
        (Sender::Caller(caller), _) => format!("caller {} {}", caller.team_name, caller.name),
        (Sender::User { user, .. }, _) => format!("user {}", user.subject),
    };
    *blake3::hash(text.as_bytes()).as_bytes().first_chunk().expect("a hash has 32 bytes")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_of_ipv6_counts_as_one_address() {
        let of = |address: &str| digest(&Sender::Anyone, address.parse().unwrap());
        for (one, other, is_same) in [
            ("2001:db8:0:1::1", "2001:db8:0:1:ffff::2", true),
            ("2001:db8:0:1::1", "2001:db8:0:2::1", false),
            ("::ffff:192.0.2.1", "192.0.2.1", true),
            ("::ffff:192.0.2.1", "::ffff:192.0.2.2", false),
        ] {
            assert_eq!(of(one) == of(other), is_same, "{one} {other}");
        }
    }
}
