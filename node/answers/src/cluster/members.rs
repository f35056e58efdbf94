//! Shows and changes the ledger's members. The leader answers, because only it knows the replication lag of the others.
//! A requested change is written to the ledger, and the leader's `Membership` carries it out.

use std::collections::BTreeSet;

use quorla_actors::membership::Members;
use quorla_api::{MemberRole, MemberView, MemberWish, MembersView, ReadLevel, Reply, SetVoters, TeamId};
use quorla_consensus::{MemberProgress, Status};
use quorla_ledger::{
    Command, Ledger, command,
    ids::{NodeKey, Principal, RaftId},
    reply,
};
use quorla_node_base::{clock::SystemClock, identity::KeyId};

use crate::{
    cluster::ClusterAnswers,
    node::{
        drain::node_asked_for,
        leader::{hand_over, leading, leading_in},
    },
    refuse,
    result::IndexedResult,
    scope::Scope,
};

impl ClusterAnswers {
    pub(crate) async fn members_seen(&self) -> IndexedResult {
        // Operators decide from this reply whether a voter may be stopped, so it must show one that has just died.
        self.members_reply("look at the members", &self.ledger.consensus().probed_status().await)
    }

    pub(crate) async fn set_voters(&self, principal: Principal, asked: SetVoters) -> IndexedResult {
        let attempt = "set the number of voters";
        // The probe comes first: losing leadership during it must not turn a committed change into an error.
        let status = self.ledger.consensus().probed_status().await;
        leading_in(&self.ledger, attempt, &status)?;
        let SetVoters { request_id, voters, idempotency_key: key } = asked;
        let request = command::Request { principal, id: request_id.into(), key, team: TeamId::DEFAULT, trace: None };
        let set = Command::SetVoters { request, voters: voters.into() };
        let reply::Reply::VotersSet = self.ledger.change(attempt, &set).await? else {
            return Err(refuse::unexpected(attempt));
        };
        self.members_reply(attempt, &status)
    }

    pub(crate) async fn finish_upgrade(&self, by: Principal) -> IndexedResult {
        let attempt = "finish the upgrade";
        let version = quorla_node_base::version::build().command_version();
        self.ledger.change(attempt, &Command::FinishUpgrade { by, version }).await?;
        self.ledger.reach(attempt, ReadLevel::Linearizable).await?;
        self.status(Scope::NODE).await
    }

    pub(crate) async fn transfer_leader(&self, to: Option<String>) -> IndexedResult {
        let attempt = "let another node lead";
        leading(&self.ledger, attempt)?;
        let chosen = match &to {
            Some(name) => {
                let node = node_asked_for(&self.ledger, attempt, name, ReadLevel::Linearizable).await?;
                self.ledger.inspect(|ledger| ledger.node(node).map(|node| node.record().key))
            }
            None => None,
        };
        if chosen.is_some_and(|key| key.0 == self.about.key.0) {
            return Ok((self.ledger.applied_index(), Reply::LeaderMoved(self.about.node.clone())));
        }
        let peer = hand_over(&self.ledger, attempt, to.as_deref().zip(chosen)).await?;
        let name = self.ledger.inspect(|ledger| name_of(ledger, &NodeKey(peer.node_key)));
        Ok((self.ledger.applied_index(), Reply::LeaderMoved(name)))
    }

    fn members_reply(&self, attempt: &str, status: &Status) -> IndexedResult {
        let members = leading_in(&self.ledger, attempt, status)?;
        Ok((self.ledger.applied_index(), Reply::Members(self.show_members(&members, status))))
    }

    fn show_members(&self, members: &Members, status: &Status) -> MembersView {
        let reachable: BTreeSet<KeyId> = self.members.borrow().iter().map(|member| member.key).collect();
        let now_ms = SystemClock.boot_ms();
        let mut shown = self.ledger.inspect(|ledger| {
            let show = |key: &NodeKey, role, storage: Option<RaftId>| {
                let progress = status.progress.iter().find(|progress| Some(RaftId(progress.raft_id)) == storage);
                let is_up = ledger.node_by_key(key).is_some_and(|node| node.record().up);
                MemberView {
                    node: name_of(ledger, key),
                    role,
                    storage: storage.map(|id| id.0),
                    lag: progress.and_then(MemberProgress::known_lag),
                    stalled_ms: progress.and_then(|progress| stalled_ms(progress, now_ms)),
                    reachable: key.0 == self.about.key.0 || reachable.contains(&KeyId(key.0)),
                    up: is_up,
                    wish: wish(members, key, storage),
                }
            };
            let voter = |id: &RaftId| if *id == members.leader { MemberRole::Leader } else { MemberRole::Voter };
            let voters = members.voters.iter().map(|(id, key)| show(key, voter(id), Some(*id)));
            let learners = members.learners.iter().map(|(id, key)| show(key, MemberRole::Learner, Some(*id)));
            let holds = |key: &NodeKey| members.voters.values().chain(members.learners.values()).any(|of| of == key);
            let workers = ledger.nodes().map(|node| node.record().key).filter(|key| !holds(key));
            let workers = workers.map(|key| show(&key, MemberRole::Worker, None));
            voters.chain(learners).chain(workers).collect::<Vec<MemberView>>()
        });
        shown.sort_by(|one, other| {
            (!one.role.votes(), &one.node, one.storage).cmp(&(!other.role.votes(), &other.node, other.storage))
        });
        let voters_wanted = u8::try_from(members.voters_wanted).unwrap_or(u8::MAX);
        MembersView { voters_wanted, members: shown, is_changing: !status.is_settled }
    }
}

fn stalled_ms(progress: &MemberProgress, now_ms: u64) -> Option<u64> {
    progress.stalled_since_ms.map(|since_ms| now_ms.saturating_sub(since_ms))
}

fn wish(members: &Members, key: &NodeKey, storage: Option<RaftId>) -> Option<MemberWish> {
    let is_dead = storage.is_some_and(|id| members.dead.contains(&id) && members.voters.contains_key(&id));
    match members.leaving.contains_key(key) {
        true => Some(MemberWish::Leaves),
        false => is_dead.then_some(MemberWish::Replaced),
    }
}

/// A node's name, or its key if it has never reported a name.
fn name_of(ledger: &Ledger, key: &NodeKey) -> String {
    let name = ledger.node_by_key(key).map(|node| node.record().name.clone());
    name.unwrap_or_else(|| KeyId(key.0).to_string())
}
