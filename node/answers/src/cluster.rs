//! The cluster as this node sees it: greeting, status, content hashes, addresses.

pub(super) mod copy;
pub(super) mod http;
pub(super) mod members;

use std::{sync::Arc, time::Duration};

use quorla_api::{
    ClusterStatus, ContentHash, ContentHashQuery, ErrorBody, ErrorCode, Hello, Needs, PROTOCOL_VERSION, ReadLevel,
    Reply, Welcome,
    limits::{ADDRESSES_TOLD_MAX, WAIT_MS_MAX},
    version::{OLDEST_RELEASE, OLDEST_VERSION},
};
use quorla_consensus::Status;
use quorla_ledger::{Command, reply};
use quorla_node_base::{identity::KeyId, version};
use quorla_node_http::front::Caller;
use quorla_node_network::gossip::{Member, Members};
use quorla_platform::transport::Peer;
use tokio::{
    sync::watch,
    time::{Instant, timeout_at},
};

use crate::{
    About,
    handle::{LedgerHandle, addresses},
    node::NodeAnswers,
    parts::{Parts, inspections::Inspections},
    refuse,
    result::IndexedResult,
    scope::Scope,
    team::{any_team_name, has_teams},
};

/// How many characters of a client's user agent are logged.
const AGENT_CHARS_SHOWN: usize = 128;

/// Answers requests about the cluster's status and its voters.
#[derive(Clone)]
pub(crate) struct ClusterAnswers {
    ledger: LedgerHandle,
    members: watch::Receiver<Members>,
    inspections: Arc<Inspections>,
    about: Arc<About>,
    nodes: Arc<NodeAnswers>,
}

impl ClusterAnswers {
    pub(crate) fn new(parts: &Parts, nodes: &Arc<NodeAnswers>) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            members: parts.members.clone(),
            inspections: Arc::clone(&parts.inspections),
            about: Arc::clone(&parts.about),
            nodes: Arc::clone(nodes),
        }
    }

    pub(super) fn welcome(&self, caller: &Caller, scope: Scope, hello: &Hello) -> IndexedResult {
        // A newer client gets this node's protocol version, and either uses it or gives up.
        if hello.version < u16::from(OLDEST_VERSION) {
            let message =
                format!("greet the server: this client is older than {OLDEST_RELEASE}, which the cluster needs");
            return Err(
                ErrorBody::new(ErrorCode::VersionUnsupported, message).hint("Upgrade the command line or library.")
            );
        }
        let agent: String = hello.agent.chars().take(AGENT_CHARS_SHOWN).collect();
        tracing::debug!(agent, "client greeted");
        let status = self.ledger.consensus().status().borrow().clone();
        let welcome = Welcome {
            version: PROTOCOL_VERSION.min(hello.version),
            cluster_id: self.about.cluster_id.clone(),
            node: self.about.node.clone(),
            principal: KeyId(caller.principal.0).to_string(),
            server_time_ms: self.ledger.time().0,
            leader: self.ledger.leader_address(),
            // A relayed client is not connected to the leader itself.
            is_leader: status.is_leader() && !caller.is_relayed,
            addresses: addresses_told(self.about.key, &self.ledger.members_outside_of_pools(), &status),
            name: Some(caller.peer.name.clone()),
            role: Some(caller.peer.role),
            cluster_name: Some(self.about.cluster_name.clone()),
            limits: self.ledger.inspect(|ledger| ledger.token_limits(caller.principal).cloned().map(Box::new)),
            team: (scope.has_team || caller.chosen_team.is_some()).then(|| any_team_name(&self.ledger, scope.team)),
            sees_all_teams: caller.peer.sees_all_teams(),
            has_teams: has_teams(&self.ledger),
        };
        Ok((self.ledger.applied_index(), Reply::Welcome(welcome)))
    }

    pub(super) async fn status(&self, scope: Scope) -> IndexedResult {
        let reading = self.ledger.read(scope, "read the cluster's status", ReadLevel::Stale).await?;
        let status = self.ledger.consensus().status().borrow().clone();
        let nodes = self.nodes.show_nodes(&reading.nodes()?, &self.inspections.all().await);
        let leader = status.leader.as_ref().and_then(|leader| {
            let key = KeyId(leader.node_key).to_string();
            nodes.iter().find(|node| node.key == key).map(|node| node.name.clone())
        });
        let jobs_live = self.ledger.inspect(|ledger| match scope.sees_all() || !ledger.trust().teams().are_used() {
            true => u64::try_from(ledger.live_jobs()).unwrap_or(u64::MAX),
            false => ledger.team_counts(scope.team).all(),
        });
        let status = ClusterStatus {
            cluster_id: self.about.cluster_id.clone(),
            cluster_name: self.about.cluster_name.clone(),
            answered_by: self.about.node.clone(),
            term: status.term,
            leader,
            applied_index: reading.applied_index(),
            content_hash: status.content_hash.as_ref().map(|hash| self.show_hash(hash)),
            jobs_live,
            nodes,
            needs: Needs {
                command_version: self.ledger.inspect(|ledger| ledger.meta().command_version),
                data_format: version::DATA_FORMAT,
            },
            takeover: self.ledger.inspect(|ledger| ledger.takeover().cloned()).map(|takeover| {
                quorla_api::TakeoverView { node: takeover.node, generation: takeover.generation, at_ms: takeover.at.0 }
            }),
            encryption_key: self.ledger.inspect(|ledger| ledger.encryption_key()).map(|key| key.to_string()),
        };
        Ok((reading.applied_index(), Reply::Status(Box::new(status))))
    }

    /// Each request makes a new mark. Its id is not remembered, because an extra mark is harmless.
    pub(super) async fn mark_content_hash(&self) -> IndexedResult {
        let attempt = "mark a content hash";
        let (applied_index, reply) = self.ledger.write(attempt, &Command::MarkContentHash).await?;
        match reply {
            reply::Reply::ContentHashMarked { index } => Ok((applied_index, Reply::ContentHashMarked(index))),
            _ => Err(refuse::unexpected(attempt)),
        }
    }

    /// Waits until this node has hashed its content at that index or a later one.
    pub(super) async fn content_hash(&self, query: ContentHashQuery) -> IndexedResult {
        let deadline = Instant::now() + Duration::from_millis(query.timeout_ms.min(WAIT_MS_MAX));
        let mut status = self.ledger.consensus().status();
        let reached =
            status.wait_for(|status| status.content_hash.as_ref().is_some_and(|hash| hash.index >= query.index));
        let reached = timeout_at(deadline, reached).await.ok().and_then(Result::ok);
        let hash = reached.and_then(|status| status.content_hash.clone()).filter(|hash| hash.index == query.index);
        match hash {
            Some(hash) => Ok((self.ledger.applied_index(), Reply::ContentHash(self.show_hash(&hash)))),
            None => Err(ErrorBody::new(
                ErrorCode::NotFound,
                format!("read a content hash: {} has no hash for index {}", self.about.node, query.index),
            )
            .hint("Wait longer, or request a new hash.")),
        }
    }

    fn show_hash(&self, hash: &quorla_consensus::ContentHash) -> ContentHash {
        ContentHash { node: self.about.node.clone(), index: hash.index, hash: hash.digits() }
    }
}

/// The addresses to give to a client. A node that knows no leader may be cut off, so it adds the members that it can't
/// see, and leaves itself out.
fn addresses_told(own: KeyId, live: &[Member], status: &Status) -> Vec<String> {
    if status.leader.is_some() {
        return addresses(live, status);
    }
    let others: Vec<Member> = live.iter().filter(|member| member.key != own).cloned().collect();
    let is_missed = |peer: &&Peer| peer.node_key != own.0 && live.iter().all(|member| member.key.0 != peer.node_key);
    let missed = status.members().filter(is_missed).map(|peer| peer.address.clone());
    addresses(&others, status).into_iter().chain(missed).take(ADDRESSES_TOLD_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(node: u8) -> Member {
        Member { address: format!("192.0.2.{node}:7"), ..Member::of(KeyId([node; 32])) }
    }

    #[test]
    fn clients_hear_of_live_nodes_first_of_those_that_hold_the_ledger_and_of_so_many() {
        let peer = |node: u8| Peer { raft_id: u64::from(node), node_key: [node; 32], address: String::new() };
        // The second voter is down.
        let status = Status { voters: vec![peer(200), peer(201)], learners: vec![peer(3)], ..Status::default() };
        let live: Vec<Member> = (1..101).chain([200]).map(member).collect();
        let told = addresses(&live, &status);
        assert_eq!(told[..4], ["192.0.2.3:7", "192.0.2.200:7", "192.0.2.1:7", "192.0.2.2:7"]);
        assert_eq!(told.len(), ADDRESSES_TOLD_MAX);
    }

    #[test]
    fn a_node_that_knows_no_leader_sends_clients_to_those_whom_it_misses() {
        let peer =
            |node: u8| Peer { raft_id: u64::from(node), node_key: [node; 32], address: format!("192.0.2.{node}:7") };
        let told = |leader: Option<u8>, live: &[u8]| {
            let status = Status { leader: leader.map(peer), voters: (1..4).map(peer).collect(), ..Status::default() };
            addresses_told(KeyId([1; 32]), &live.iter().copied().map(member).collect::<Vec<_>>(), &status)
        };
        assert_eq!(told(Some(2), &[1, 2]), ["192.0.2.1:7", "192.0.2.2:7"]);
        assert_eq!(told(None, &[1]), ["192.0.2.2:7", "192.0.2.3:7"]);
        assert_eq!(told(None, &[1, 3]), ["192.0.2.3:7", "192.0.2.2:7"]);
    }
}
