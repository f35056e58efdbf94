//! Removes a node that will not come back, once the others can continue without it.

use std::time::Duration;

use quorla_actors::membership::Members;
use quorla_api::{ErrorBody, ErrorCode, ReadLevel, Removal, RemoveNode, Reply, TeamId, limits::REASON_BYTES_MAX};
use quorla_ledger::{
    Command, Ledger, command,
    ids::{KeyId as LedgerKey, Principal},
    record::NodeRecord,
    reply,
};
use quorla_platform::transport::Peer;
use tokio::time::{Instant, sleep};

use crate::{
    node::{
        NodeAnswers,
        drain::{node_asked_for, unknown_node},
        leader::{hand_over, leading, leading_in, not_leading},
    },
    refuse::{self, bounded},
    result::{ApiResult, IndexedResult},
};

/// By then a leader that was elected just now has heard of all voters that are alive.
const HEARD_MAX: Duration = Duration::from_secs(2);
/// The pause between two probes during that time.
const PROBE_PAUSE: Duration = Duration::from_millis(100);

impl NodeAnswers {
    pub(crate) async fn remove_node(&self, principal: Principal, asked: RemoveNode) -> IndexedResult {
        let attempt = "remove a node";
        let RemoveNode { request_id, node: name, reason, dry_run, idempotency_key: key, force } = asked;
        bounded(attempt, &[("reason", reason.as_ref().map_or(0, String::len), REASON_BYTES_MAX)])?;
        let members = leading(&self.ledger, attempt)?;
        let found = node_asked_for(&self.ledger, attempt, &name, ReadLevel::Linearizable).await;
        if found.is_err() && self.ledger.inspect(|ledger| was_removed(ledger, &name)) {
            let removal =
                Removal { node: name, votes: false, replaced: false, other_voters: voters(&members), dry_run };
            return Ok((self.ledger.applied_index(), Reply::NodeRemoved(removal)));
        }
        let node = found?;
        let record = self.ledger.inspect(|ledger| ledger.node(node).map(|node| node.record().clone()));
        let record = record.ok_or_else(|| unknown_node(attempt, &name))?;
        if !force {
            self.refuse_alive(attempt, &record)?;
            self.refuse_last_copy(attempt, &record).await?;
        }
        let members = self.able_without(attempt, &record).await?;
        let votes = members.voters.values().any(|key| *key == record.key);
        let other_voters = voters(&members) - u32::from(votes);
        let removal = Removal { node: name, votes, replaced: votes && members.has_candidate(), other_voters, dry_run };
        if dry_run {
            return Ok((self.ledger.applied_index(), Reply::NodeRemoved(removal)));
        }
        if record.key.0 == self.about.key.0 {
            // A node can't expel itself: it hands over, and the client asks the next leader.
            hand_over(&self.ledger, attempt, None).await?;
            return Err(not_leading(&self.ledger, attempt));
        }
        let request = command::Request { principal, id: request_id.into(), key, team: TeamId::DEFAULT, trace: None };
        let expel = Command::ExpelNode { request, node, reason, force };
        let reply::Reply::NodeExpelled = self.ledger.change(attempt, &expel).await? else {
            return Err(refuse::unexpected(attempt));
        };
        Ok((self.ledger.applied_index(), Reply::NodeRemoved(removal)))
    }

    fn refuse_alive(&self, attempt: &str, record: &NodeRecord) -> ApiResult<()> {
        let is_seen = self.members.borrow().iter().any(|member| member.key.0 == record.key.0);
        if !record.up && !is_seen {
            return Ok(());
        }
        let name = &record.name;
        let message = format!("{attempt}: {name} is alive, or has only just stopped");
        Err(ErrorBody::new(ErrorCode::NodeIsUp, message).hint(format!(
            "For a running node, use: quorla node leave {name}. If it has just stopped, try again in a few seconds. \
             If it was stolen, use --force."
        )))
    }

    /// R110: refuses to give up a member that has the last copy of a file set. One that does not answer may have each set that the
    /// others lack.
    pub(super) async fn refuse_last_copy(&self, attempt: &str, record: &NodeRecord) -> ApiResult<()> {
        let is_it = |peer: &Peer| peer.node_key == record.key.0;
        let status = self.ledger.consensus().status().borrow().clone();
        // R69: a living voter keeps its vote until the others have its sets.
        if !status.members().any(is_it) || (record.up && status.voters.iter().any(is_it)) {
            return Ok(());
        }
        let survey = self.ledger.survey(&self.files).await;
        let copies = survey.members.iter().find(|member| is_it(&member.peer));
        let sets =
            copies.and_then(|copies| if copies.report.is_some() { copies.last_copies } else { survey.sets_lost });
        let Some(sets @ 1..) = sets else { return Ok(()) };
        let name = &record.name;
        let message = format!("{attempt}: {name} may have the last copy of {sets} of the file sets");
        Err(ErrorBody::new(ErrorCode::NodeVotes, message).hint(format!(
            "Let {name} run until `quorla cluster voters --wait` returns. If its disk is lost: quorla node remove {name} --force"
        )))
    }

    /// The members, once the others can continue without this node.
    async fn able_without(&self, attempt: &str, record: &NodeRecord) -> ApiResult<Members> {
        let heard_by = Instant::now() + HEARD_MAX;
        loop {
            let members = leading_in(&self.ledger, attempt, &self.ledger.consensus().probed_status().await)?;
            if members.carry_without(&record.key) {
                return Ok(members);
            }
            if Instant::now() >= heard_by {
                let name = &record.name;
                let message =
                    format!("{attempt}: without {name}, too few of the other voters answer to form a majority");
                return Err(ErrorBody::new(ErrorCode::NodeVotes, message)
                    .hint("Nothing has changed: this command did not revoke its key. See which voters are stalled: quorla cluster members"));
            }
            sleep(PROBE_PAUSE).await;
        }
    }
}

fn voters(members: &Members) -> u32 {
    u32::try_from(members.voters.len()).unwrap_or(u32::MAX)
}

/// Whether a node with this name was already removed: it has left, and its key is refused.
fn was_removed(ledger: &Ledger, name: &str) -> bool {
    ledger.departed().any(|record| record.name == name && ledger.trust().is_revoked(LedgerKey(record.key.0)))
}
