//! Sends fewer and larger messages to followers that the majority does not need.
//!
//! A follower is *spare* if the last entry that it acknowledged had already been committed without it. The leader pauses
//! between messages to a spare follower, so that one message and one sync cover many entries. This only delays messages.
//! It does not change what counts as committed or confirmed (I1, R13).
//!
//! If a needed follower slows down or fails, a spare one acknowledges an entry before it is committed, and is no longer
//! spare. It then gets no pauses, and takes the slow follower's place. Until then, a commit waits for one pause at most. A
//! quorum round can wait for two, because openraft does not count a heartbeat that it issued before the round began.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

/// The time between two messages of a busy leader to a spare follower. A pause of 20 ms gives no more throughput.
const PAUSE: Duration = Duration::from_millis(5);
/// No pause begins later than this after a follower last acknowledged a new entry. Otherwise, with no writes, the
/// failure of a needed follower would keep delaying quorum rounds.
const SPARE_MAX: Duration = Duration::from_millis(100);
/// After a follower has asked for a read index, it gets no pauses for this long: its clients wait for the newest entries.
const AFTER_READ: Duration = Duration::from_millis(100);

/// The followers that this node has links to, by Raft id.
#[derive(Default)]
pub(crate) struct Followers(Mutex<BTreeMap<u64, Weak<Follower>>>);

impl Followers {
    /// The follower with this id. All links to it get the same one.
    pub(crate) fn get(&self, raft_id: u64) -> Arc<Follower> {
        let mut followers = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(follower) = followers.get(&raft_id).and_then(Weak::upgrade) {
            return follower;
        }
        followers.retain(|_, follower| follower.strong_count() > 0);
        let follower = Arc::default();
        followers.insert(raft_id, Arc::downgrade(&follower));
        follower
    }
}

/// Tracks whether one follower is spare.
#[derive(Default)]
pub(crate) struct Follower(watch::Sender<State>);

#[derive(Default)]
struct State {
    spare_until: Option<Instant>,
    /// The index of the newest entry that the follower acknowledged.
    acknowledged: u64,
    last_read: Option<Instant>,
}

impl Follower {
    /// Notes that the follower acknowledged all entries up to `index`, when those up to `committed` were committed.
    pub(super) fn note_answer(&self, index: u64, committed: u64, now: Instant) {
        self.0.send_if_modified(|state| {
            // An answer without a new entry says nothing about the follower's speed.
            if std::mem::replace(&mut state.acknowledged, index) == index {
                return false;
            }
            let serves_reads = state.last_read.is_some_and(|read| now < read + AFTER_READ);
            let is_spare = index <= committed && !serves_reads;
            state.spare_until = is_spare.then(|| now + SPARE_MAX);
            // Paused streams are woken only if the follower is needed.
            !is_spare
        });
    }

    /// Notes that the follower asked for a read index.
    pub(crate) fn note_read(&self, now: Instant) {
        self.0.send_modify(|state| {
            state.last_read = Some(now);
            state.spare_until = None;
        });
    }
}

/// The pauses between the messages on one stream to a follower.
pub(super) struct Pace {
    follower: Arc<Follower>,
    pause_end: Instant,
}

impl Pace {
    pub(super) fn new(follower: Arc<Follower>) -> Self {
        Self { follower, pause_end: Instant::now() }
    }

    /// Waits until [`PAUSE`] has passed since the last call returned, or until the follower is not spare.
    pub(super) async fn wait(&mut self) {
        let now = Instant::now();
        if now < self.pause_end {
            let mut state = self.follower.0.subscribe();
            let is_needed = state.wait_for(|state| state.spare_until.is_none_or(|until| until <= now));
            drop(timeout_at(self.pause_end, is_needed).await);
        }
        self.pause_end = Instant::now() + PAUSE;
    }
}

#[cfg(test)]
pub(super) mod tests {
    use futures::FutureExt as _;

    use super::*;

    /// A time that no test reaches.
    fn later() -> Instant {
        Instant::now() + Duration::from_secs(3_600)
    }

    /// Makes the pause last longer than the test.
    pub(in crate::network) fn extend_pause(pace: &mut Pace) {
        pace.pause_end = later();
    }

    pub(in crate::network) fn in_pause(follower: &Arc<Follower>) -> Pace {
        let mut pace = Pace::new(Arc::clone(follower));
        extend_pause(&mut pace);
        pace
    }

    /// Unlike [`is_paused`], this does not depend on how much time has passed since the last answer.
    pub(in crate::network) fn is_marked_spare(follower: &Follower) -> bool {
        follower.0.borrow().spare_until.is_some()
    }

    fn is_paused(follower: &Arc<Follower>) -> bool {
        in_pause(follower).wait().now_or_never().is_none()
    }

    pub(in crate::network) fn make_spare(follower: &Follower) {
        follower.note_answer(1, 1, later());
    }

    pub(in crate::network) fn spare() -> Arc<Follower> {
        let follower = Arc::<Follower>::default();
        make_spare(&follower);
        follower
    }

    #[tokio::test]
    async fn a_follower_is_spare_while_entries_are_committed_without_it() {
        let follower = Arc::default();
        assert!(!is_paused(&follower));
        // The second answer is to a request without entries.
        for (index, committed, is_spare) in [(1, 0, false), (1, 1, false), (2, 2, true), (5, 9, true), (12, 11, false)]
        {
            follower.note_answer(index, committed, later());
            assert_eq!(is_paused(&follower), is_spare, "entry {index}, {committed} committed");
        }
    }

    #[tokio::test]
    async fn the_first_message_does_not_wait_and_each_one_begins_a_pause() {
        let mut pace = Pace::new(spare());
        let before = Instant::now();
        assert!(pace.wait().now_or_never().is_some());
        pace.wait().await;
        assert!(pace.pause_end >= before + 2 * PAUSE);
    }

    #[tokio::test]
    async fn a_pause_ends_when_the_follower_is_needed() {
        let needs: [fn(&Follower, Instant); 2] = [|follower, now| follower.note_answer(2, 1, now), Follower::note_read];
        for need in needs {
            let follower = spare();
            let mut pace = in_pause(&follower);
            let mut waiting = std::pin::pin!(pace.wait());
            assert!(futures::poll!(&mut waiting).is_pending());
            need(&follower, later());
            assert!(futures::poll!(&mut waiting).is_ready());
        }
    }

    #[tokio::test]
    async fn a_follower_is_not_spare_shortly_after_a_read() {
        let follower = spare();
        let read = later();
        follower.note_read(read);
        follower.note_answer(2, 2, read + AFTER_READ / 2);
        assert!(!is_paused(&follower));
        follower.note_answer(3, 3, read + AFTER_READ);
        assert!(is_paused(&follower));
    }

    #[tokio::test]
    async fn a_follower_does_not_stay_spare_without_entries() {
        let follower = Arc::<Follower>::default();
        follower.note_answer(1, 1, Instant::now() - SPARE_MAX);
        assert!(!is_paused(&follower));
    }

    #[test]
    fn links_share_a_follower_which_is_forgotten_after_the_last_one() {
        let followers = Followers::default();
        let first = followers.get(1);
        assert!(Arc::ptr_eq(&first, &followers.get(1)));
        assert!(!Arc::ptr_eq(&first, &followers.get(2)));
        let _third = followers.get(3);
        assert!(followers.0.lock().unwrap().keys().eq(&[1, 3]));
    }
}
