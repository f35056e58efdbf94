//! Jobs whose node is gone: when they start again (R16), and whether their output on that node is lost.

use std::time::Duration;

use quorla_ledger::{
    ids::NodeKey,
    record::{AttemptRecord, Course, JobRecord, JobState},
    units::Millis,
};
use quorla_node_base::identity::KeyId;
use tokio::time::Instant;

use crate::view::JobViews;

/// How long after the end of an attempt its node may be down before the output there counts as lost. A restarted node
/// comes back with its output. A node whose lease has expired has already been down for longer.
const RETURN_GRACE: Millis = Millis(5_000);

impl JobViews {
    /// Why a running job makes no progress, if gossip has lost its node, or the node that its worker is connected to.
    pub(crate) fn why_stranded(&self, record: &JobRecord) -> Option<String> {
        let JobState::Running(placed) = &record.state else { return None };
        let (name, key) = self.ledger.inspect(|ledger| {
            let place = ledger.node(placed.node)?;
            let host = place.record().host.and_then(|host| ledger.node_by_key(&host));
            let node = host.as_ref().unwrap_or(&place).record();
            Some((node.name.clone(), node.key))
        })?;
        Some(words(&name, self.lease_left(&key)?))
    }

    /// The longest time that the lease of a node may still last, if gossip has lost the node.
    fn lease_left(&self, NodeKey(key): &NodeKey) -> Option<Duration> {
        self.sightings.lease_left(&KeyId(*key), self.about.lease, Instant::now())
    }
}

fn words(node: &str, left: Duration) -> String {
    // Rounded up.
    let seconds = left.as_secs() + 1;
    format!("{node} is gone; the job starts again elsewhere once its lease is over, in at most {seconds} s")
}

/// Whether the output that an attempt left on its node counts as lost. `is_up` is the state of the node in the ledger.
pub(crate) fn is_gone(attempt: &AttemptRecord, is_up: bool, now: Millis) -> bool {
    let is_late = match &attempt.course {
        Course::Open => false,
        Course::Lost { .. } => true,
        Course::Ended { at, .. } => now.since(*at) > RETURN_GRACE,
    };
    is_late && !is_up
}

/// Whether an attempt was lost with its node, which has not come back since.
pub(crate) const fn is_given_up(attempt: &AttemptRecord, is_up: bool) -> bool {
    matches!(attempt.course, Course::Lost { .. }) && !is_up
}

#[cfg(test)]
mod tests {
    use quorla_ledger::{
        ids::{Epoch, Fence, NodeId},
        record::Placed,
    };

    use super::*;

    #[test]
    fn what_a_node_keeps_is_not_waited_for_once_it_was_given_up() {
        let at = Millis(9);
        let placed = Placed { fence: Fence(1), node: NodeId(1), epoch: Epoch(1), at: Millis(1) };
        for (course, is_up, expected) in [
            (Course::Open, false, false),
            (Course::Lost { at }, false, true),
            // It came back before its lease ran out.
            (Course::Lost { at }, true, false),
        ] {
            let attempt = AttemptRecord { number: 1, placed, course, progress: None, resumes: false, budget_met: None };
            let found = (is_gone(&attempt, is_up, at), is_given_up(&attempt, is_up));
            assert_eq!(found, (expected, expected), "{attempt:?}, up: {is_up}");
        }
    }

    #[test]
    fn a_job_whose_node_is_gone_says_when_it_starts_again() {
        let expected = "n1 is gone; the job starts again elsewhere once its lease is over, in at most 9 s";
        assert_eq!(words("n1", Duration::from_millis(8_100)), expected);
    }
}
