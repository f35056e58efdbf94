//! Tokens for the programs of jobs on this node (R51). Each is valid while its attempt runs.
//!
//! Only this node knows them, in memory. Requests with a job's token count as requests of its submitter.

use std::{
    collections::HashMap,
    fmt,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use quorla_actors::kind::process::{Access, JOB_TOKEN, cluster_url};
use quorla_api::{SecretValue, TeamId};
use quorla_client::Token;
use quorla_ledger::{
    Ledger,
    ids::{Fence, JobId, NodeKey, RootId, TokenId},
    record::JobRecord,
    step::Requester,
    token::TokenRole,
};
use quorla_node_base::identity::{KeyId, root_id};
use tokio::time::Instant;

use super::Trust;
use crate::endpoint::{ClientCredential, ClientPeer, Endpoint, JobPeer, Refusal, SandboxOccupant};

/// How long the root's id is cached.
const ROOT_IS_NEW: Duration = Duration::from_secs(5);

/// The tokens of the attempts that run on this node. Clones share it.
#[derive(Clone)]
pub struct JobTokens {
    shared: Arc<JobTokensState>,
    /// The URL of the gateway's port for jobs.
    gateway_url: Option<Arc<str>>,
}

struct JobTokensState {
    endpoint: Endpoint,
    /// The address at which local programs reach this node's QUIC endpoint.
    address: String,
    /// The URL at which they reach its HTTP server.
    url: String,
    held: Mutex<HashMap<TokenId, Holder>>,
    /// The root that clients of this node trust, and when it was looked up.
    root: Mutex<Option<(Instant, RootId)>>,
}

/// The attempt that has a token.
struct Holder {
    peer: JobPeer,
    team: TeamId,
}

impl JobTokens {
    /// Starts without tokens. The addresses are those that the servers have bound.
    pub fn new(endpoint: Endpoint, quic: SocketAddr, http: SocketAddr, is_https: bool) -> Self {
        let scheme = if is_https { "https" } else { "http" };
        let address = reached_from_here(quic).to_string();
        let url = format!("{scheme}://{}", reached_from_here(http));
        Self {
            shared: Arc::new(JobTokensState { endpoint, address, url, held: Mutex::default(), root: Mutex::default() }),
            gateway_url: None,
        }
    }

    /// Also tells jobs where they reach services.
    #[must_use]
    pub fn with_gateway(self, url: &str) -> Self {
        Self { gateway_url: Some(url.into()), ..self }
    }

    /// The root that job tokens name. It is cached, because a node starts thousands of attempts a second. A slightly
    /// old value works, because a former root stays trusted for a while.
    fn root(&self) -> Option<RootId> {
        let mut known = self.shared.root.lock().unwrap_or_else(PoisonError::into_inner);
        if known.is_none_or(|(since, _)| since.elapsed() > ROOT_IS_NEW) {
            let roots = self.shared.endpoint.credentials().ca;
            *known = roots.first().map(|root| (Instant::now(), root_id(root)));
        }
        known.map(|(_, root)| root)
    }

    fn find(&self, token: TokenId) -> Option<JobPeer> {
        self.held().get(&token).map(|holder| holder.peer.clone())
    }

    fn holds(&self, requester: Requester) -> bool {
        self.held().values().any(|held| held.peer.requester == requester)
    }

    fn held(&self) -> MutexGuard<'_, HashMap<TokenId, Holder>> {
        self.shared.held.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Access for JobTokens {
    fn open(
        &self,
        job: JobId,
        fence: Fence,
        team: TeamId,
        secrets: Vec<SecretValue>,
        options: &quorla_api::program::ProgramOptions,
    ) -> Vec<(String, String)> {
        // R133: such a job reaches nothing but one HTTP port, and so no services either.
        let own_port = options.network.has_proxy().then(cluster_url);
        let address = own_port.as_ref().unwrap_or(&self.shared.address);
        let url = own_port.as_ref().unwrap_or(&self.shared.url);
        let Some(root) = self.root() else { return Vec::new() };
        let token = Token::draw(false, root.0, vec![address.clone()], None);
        let id = TokenId(token.id());
        self.held().insert(id, Holder { peer: JobPeer::new(Requester { job, fence }, secrets), team });
        let mut variables = vec![(JOB_TOKEN.to_owned(), token.to_string()), ("QUORLA_JOB_URL".to_owned(), url.clone())];
        // The key is the token's digest, which only this node knows. So a URL in a log does not give the token away.
        let with_key =
            |url: &Arc<str>| ("QUORLA_GATEWAY_URL".to_owned(), format!("{url}/{}", URL_SAFE_NO_PAD.encode(id.0)));
        variables.extend(self.gateway_url.as_ref().filter(|_| own_port.is_none()).map(with_key));
        if options.openai {
            variables.push(("OPENAI_BASE_URL".to_owned(), format!("{url}/v1")));
            variables.push(("OPENAI_API_KEY".to_owned(), token.to_string()));
        }
        if options.anthropic {
            variables.push(("ANTHROPIC_BASE_URL".to_owned(), url.clone()));
            variables.push(("ANTHROPIC_API_KEY".to_owned(), token.to_string()));
        }
        variables
    }

    fn close(&self, fence: Fence) {
        self.held().retain(|_, held| held.peer.requester.fence != fence);
    }
}

impl fmt::Debug for JobTokens {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JobTokens")
    }
}

impl Trust {
    /// Authenticates the token of a job. `None` if no job on this node has this token.
    pub(super) async fn job_with(&self, token: TokenId) -> Option<Result<ClientPeer, Refusal>> {
        let job = self.shared.parts.jobs.find(token)?;
        Some(match self.source().held() {
            Some(_) => self.job_client(job, None).await.ok_or(Refusal::Unavailable),
            // The node that answers the relayed request looks up the job's submitter.
            None => Ok(peer(job, KeyId(token.0), TokenRole::Worker)),
        })
    }

    /// The client identity of an attempt's program, with its secrets. `None` if the attempt is not running, if `by` is
    /// given and the attempt does not run on that node, or if that can't be confirmed.
    pub async fn job_client(&self, job: JobPeer, by: Option<KeyId>) -> Option<ClientPeer> {
        let find = || self.source().inspect(|ledger| submitter(ledger, &job, by));
        if let Some(found) = find() {
            return Some(found);
        }
        self.confirm().await.ok()?;
        find()
    }

    /// The running job on this node whose `QUORLA_GATEWAY_URL` ends with this key, and its team.
    pub fn job_with_gateway_key(&self, key: &str) -> Option<(JobId, TeamId)> {
        let token = TokenId(URL_SAFE_NO_PAD.decode(key).ok()?.try_into().ok()?);
        self.shared.parts.jobs.held().get(&token).map(|holder| (holder.peer.requester.job, holder.team))
    }

    /// Whether the attempt runs, as far as this node knows.
    pub(super) fn still_runs(&self, requester: Requester) -> bool {
        let is_there = |ledger: &Ledger| ledger.running(requester.job).is_some_and(|record| holds(record, requester));
        self.shared.parts.jobs.holds(requester) || self.source().inspect(is_there)
    }
}

fn submitter(ledger: &Ledger, job: &JobPeer, by: Option<KeyId>) -> Option<ClientPeer> {
    let record = ledger.running(job.requester.job).filter(|record| holds(record, job.requester))?;
    let runs_there = |key: KeyId| {
        let node = record.state.placed().and_then(|placed| ledger.node(placed.node));
        node.is_some_and(|node| node.record().key == NodeKey(key.0))
    };
    let role = match record.instance() {
        Some(_) => ledger.role_of_instances(record.principal),
        None => ledger.role_of_jobs(record.principal),
    };
    // R76: a job acts in its own team, even if its submitter sees all of them.
    let team = Some(record.team()).filter(|team| !team.is_default());
    let job = JobPeer { sandbox: SandboxOccupant::of(record), ..job.clone() };
    by.is_none_or(runs_there).then(|| ClientPeer { team, ..peer(job, KeyId(record.principal.0), role) })
}

fn holds(record: &JobRecord, requester: Requester) -> bool {
    record.state.placed().is_some_and(|placed| placed.fence == requester.fence)
}

fn peer(job: JobPeer, principal: KeyId, role: TokenRole) -> ClientPeer {
    ClientPeer {
        principal,
        name: format!("job {}", job.requester.job),
        role,
        shown: ClientCredential::Job(job),
        team: None,
    }
}

/// Local programs use the loopback address for a server that listens on all addresses.
fn reached_from_here(bound: SocketAddr) -> SocketAddr {
    match bound.ip().is_unspecified() {
        true => SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), bound.port()),
        false => bound,
    }
}

#[cfg(test)]
mod tests {
    use super::reached_from_here;

    #[test]
    fn a_server_on_every_address_is_reached_on_this_machines_own() {
        for (bound, reached) in [("0.0.0.0:7", "127.0.0.1:7"), ("[::]:7", "127.0.0.1:7"), ("10.0.0.1:7", "10.0.0.1:7")]
        {
            assert_eq!(reached_from_here(bound.parse().unwrap()), reached.parse().unwrap());
        }
    }
}
