//! Lists all nodes, from the ledger, from gossip, and from their own reports.

use quorla_api::{NodeDisk, NodeRole, NodeState, NodeView, ReadLevel, Reply};
use quorla_consensus::{MemberProgress, Role, Status};
use quorla_ledger::{disk::DiskLevel, record::NodeRecord, spec::Resources};
use quorla_node_base::identity::KeyId;
use quorla_platform::transport::Peer;

use crate::{
    node::{NodeAnswers, drain, state},
    parts::inspections::InspectionsByNode,
    result::IndexedResult,
    scope::Scope,
};

impl NodeAnswers {
    pub(crate) async fn nodes(&self, level: ReadLevel) -> IndexedResult {
        let reading = self.ledger.read(Scope::NODE, "list the nodes", level).await?;
        let nodes = self.show_nodes(&reading.nodes()?, &self.inspections.all().await);
        Ok((reading.applied_index(), Reply::Nodes(nodes)))
    }

    pub(crate) fn show_nodes(&self, records: &[NodeRecord], inspected: &InspectionsByNode) -> Vec<NodeView> {
        let status = self.ledger.consensus().status().borrow().clone();
        // Lock the ledger once for all nodes: each lock may have to wait for an entry that is being applied.
        let free: Vec<Resources> = self.ledger.inspect(|ledger| {
            records.iter().map(|record| ledger.node(record.id).map(|node| node.free()).unwrap_or_default()).collect()
        });
        let show = |(record, free)| self.show_node(record, free, &status, inspected);
        let mut nodes: Vec<NodeView> = records.iter().zip(free).map(show).collect();
        nodes.sort_by(|one, other| one.name.cmp(&other.name));
        nodes
    }

    fn show_node(
        &self,
        record: &NodeRecord,
        free: Resources,
        status: &Status,
        inspected: &InspectionsByNode,
    ) -> NodeView {
        let key = KeyId(record.key.0);
        let gossiped = self.ledger.member(&key);
        let voice = member_of(record, status);
        let progress = voice.and_then(|peer| status.progress.iter().find(|progress| progress.raft_id == peer.raft_id));
        let is_self = key == self.about.key;
        let said = inspected.get(&key);
        NodeView {
            name: record.name.clone(),
            key: key.to_string(),
            role: match voice {
                _ if !record.up => NodeRole::Gone,
                Some(member) => role(member, status),
                None => NodeRole::Worker,
            },
            raft_id: voice.map(|peer| peer.raft_id),
            address: gossiped.as_ref().map(|member| member.address.clone()),
            http_address: match said {
                Some(said) => said.http_address.clone(),
                None => is_self.then(|| self.about.http_address.clone()),
            },
            applied_index: if is_self {
                Some(self.ledger.applied_index())
            } else {
                progress.and_then(|it| it.matched_index)
            },
            lag: progress.and_then(MemberProgress::known_lag),
            slots_used: record.capacity.slots.saturating_sub(free.slots),
            slots_total: record.capacity.slots,
            cpu_milli_total: u32::try_from(record.capacity.cpu.0).unwrap_or(u32::MAX),
            memory_bytes_total: record.capacity.memory.0,
            reachable: is_self || gossiped.is_some(),
            unreachable_ms: match is_self || gossiped.is_some() {
                true => None,
                false => self.sightings.lost_for(&key).and_then(|span| u64::try_from(span.as_millis()).ok()),
            },
            draining: record.drain.is_some(),
            labels: record.labels_in_force(),
            rss_bytes: match said {
                Some(said) => said.rss_bytes,
                None => is_self.then(quorla_node_base::metrics::resident_bytes).flatten(),
            },
            // After a restart, gossip may still carry the former version.
            version: match said {
                Some(said) => Some(said.version.clone()),
                None => gossiped.map(|member| member.version),
            },
            disk: match record.disk {
                DiskLevel::Fine => NodeDisk::Fine,
                DiskLevel::Low => NodeDisk::Low,
                DiskLevel::Critical => NodeDisk::Critical,
            },
            drain: record.drain.as_ref().map(drain::shown),
            command_version: Some(record.command_version),
            counted_resources: record.capacity.counted_resources.clone(),
            counted_resources_free: free.counted_resources,
            lends_its_user: said.map_or(is_self && self.about.lends_its_user, |said| said.lends_its_user),
            stopping: state(record) == NodeState::Stopping,
            encryption: match is_self {
                true => self.inspections.link().encryption().borrow().clone(),
                false => said.and_then(|said| said.encryption.clone()),
            },
        }
    }
}

/// The node as a member of the group, voter or learner; the newest storage if it has several.
fn member_of<'s>(record: &NodeRecord, status: &'s Status) -> Option<&'s Peer> {
    status.members().filter(|peer| peer.node_key == record.key.0).max_by_key(|peer| peer.raft_id)
}

/// The role of a member of the group.
///
/// A new voter is shown as a learner until its promotion is complete, because it can't make up for a lost voter before then.
/// Without a leader, a restarted node can't tell which promotions are complete, so it shows all voters.
fn role(member: &Peer, status: &Status) -> NodeRole {
    let raft_id = member.raft_id;
    match &status.leader {
        Some(leader) if leader.raft_id == raft_id => NodeRole::Leader,
        Some(_) if status.pending_voters.contains(&raft_id) => NodeRole::Learner,
        _ if status.role == Role::Candidate && status.raft_id == raft_id => NodeRole::Candidate,
        _ if status.voters.iter().any(|voter| voter.raft_id == raft_id) => NodeRole::Follower,
        _ => NodeRole::Learner,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_voter_is_shown_as_a_learner_while_a_leader_promotes_it() {
        let voters = [1, 2, 3].map(|raft_id| Peer { raft_id, node_key: [0; 32], address: String::new() });
        let roles = |leader: Option<&Peer>, pending_voters| {
            let status =
                Status { leader: leader.cloned(), voters: voters.to_vec(), pending_voters, ..Status::default() };
            voters.each_ref().map(|member| role(member, &status))
        };
        assert_eq!(roles(voters.first(), vec![3]), [NodeRole::Leader, NodeRole::Follower, NodeRole::Learner]);
        assert_eq!(roles(voters.first(), vec![]), [NodeRole::Leader, NodeRole::Follower, NodeRole::Follower]);
        assert_eq!(roles(None, vec![3]), [NodeRole::Follower; 3]);
    }
}
