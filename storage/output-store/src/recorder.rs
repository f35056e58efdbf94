//! The recorder of one attempt passes its output to the writer, and learns of failed writes.
//!
//! It applies backpressure through the job's pipe: when the disk is slower than the job, and for a bounded time when a
//! reader is.

use std::{
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use tokio::{
    sync::{OwnedSemaphorePermit, oneshot, watch},
    time::{Instant, timeout_at},
};

use super::{
    index::AttemptKey,
    record::{HEADER, OVERHEAD_BYTES, RECORD_BYTES_MAX, Stream},
    store::{OutputStore, Progress},
    writer::Task,
};

/// Passes the output of one attempt to the writer. If it is dropped before it is finished, the recorded output stays, and
/// its end is unknown.
pub struct Recorder {
    store: Arc<OutputStore>,
    whose: AttemptKey,
    failure: watch::Sender<Option<String>>,
    /// Bytes that the writer was given and has not written.
    unwritten: Arc<AtomicU64>,
    /// How long readers may hold this attempt up from now on.
    patience: Duration,
    /// Bytes of standard output and of standard error that still fit in the ledger's tails. `None` once one has more.
    tail_room: Option<[usize; 2]>,
    wrote: bool,
    finished: bool,
}

/// A record's share of the bytes that may wait to be written. It is released after the write.
pub(super) struct Room {
    _permit: OwnedSemaphorePermit,
    bytes: u64,
    unwritten: Arc<AtomicU64>,
}

impl Recorder {
    pub(super) fn new(store: Arc<OutputStore>, whose: AttemptKey) -> Self {
        let patience = store.shared.bounds.behind_max;
        Self {
            store,
            whose,
            failure: watch::Sender::new(None),
            unwritten: Arc::default(),
            patience,
            tail_room: None,
            wrote: false,
            finished: false,
        }
    }

    /// Says that the ledger gets this many bytes of each stream with the end of the attempt.
    #[must_use]
    pub fn with_tails(mut self, bytes: u32) -> Self {
        self.tail_room = Some([usize::try_from(bytes).unwrap_or(usize::MAX); 2]);
        self
    }

    /// Records what was read from a stream just now. Waits for room while the disk is slower than the job, and no
    /// longer than [`Bounds::behind_max`](super::Bounds) for readers. After a failure it discards all output.
    pub async fn push(&mut self, stream: Stream, bytes: Vec<u8>) {
        let until = Instant::now() + self.store.shared.bounds.behind_max;
        self.tail_room = self.tail_room.and_then(|mut room| {
            let of_stream = &mut room[usize::from(stream == Stream::Stderr)];
            *of_stream = of_stream.checked_sub(bytes.len())?;
            Some(room)
        });
        for bytes in records(bytes) {
            if self.failure.borrow().is_some() {
                return;
            }
            let share = u32::try_from(bytes.len()).expect("a record is bounded");
            self.wait_for_readers(share, until).await;
            let permit = Arc::clone(&self.store.room).acquire_many_owned(share).await;
            let room = self.room(permit.expect("the room is never closed"), share);
            let at_ms = self.store.shared.clock.wall_ms();
            let failure = (!self.wrote).then(|| self.failure.clone());
            self.store.tell(Task::Write { whose: self.whose, failure, stream, at_ms, bytes, room });
            self.wrote = true;
        }
    }

    /// The stored size of a record if it begins a segment.
    fn cost(&self, share: u32) -> u64 {
        let seal_bytes = self.store.shared.sealer.key().map_or(0, |_| quorla_sealing::OVERHEAD_BYTES);
        u64::from(share) + u64::try_from(OVERHEAD_BYTES + seal_bytes + HEADER.len()).expect("a few bytes")
    }

    fn room(&self, permit: OwnedSemaphorePermit, share: u32) -> Room {
        let bytes = self.cost(share);
        let unwritten = Arc::clone(&self.unwritten);
        unwritten.fetch_add(bytes, Ordering::Relaxed);
        Room { _permit: permit, bytes, unwritten }
    }

    /// Lets readers catch up before unread output is removed. It waits at most [`Bounds::behind_max`](super::Bounds)
    /// for each printed segment, so that no reader can stop a job.
    async fn wait_for_readers(&mut self, share: u32, until: Instant) {
        let shared = Arc::clone(&self.store.shared);
        let max = shared.bounds.behind_max;
        let segment = shared.bounds.segment_bytes_max();
        let earned = max * share / u32::try_from(segment).expect("a segment is bounded");
        self.patience = (self.patience + earned).min(max);
        while !self.patience.is_zero() && !shared.withholds.load(Ordering::Relaxed) {
            let mut moved = pin!(shared.moved.notified());
            moved.as_mut().enable();
            let more = self.unwritten.load(Ordering::Relaxed) + self.cost(share);
            let Some(expected_until) = shared.behind_until(self.whose, more) else { return };
            let since = Instant::now();
            let until = until.min(expected_until).min(since + self.patience);
            let waited = timeout_at(until, moved).await;
            self.patience = self.patience.saturating_sub(since.elapsed());
            if waited.is_err() {
                return;
            }
        }
    }

    /// Resolves with the reason once something could not be written.
    pub fn failed(&self) -> impl Future<Output = String> + Send + 'static {
        let mut failure = self.failure.subscribe();
        async move {
            let reason = failure.wait_for(Option::is_some).await.ok().and_then(|reason| reason.clone());
            match reason {
                Some(reason) => reason,
                None => std::future::pending().await,
            }
        }
    }

    /// Ends the recording, and waits until everything is written. This costs nothing if the attempt printed nothing.
    ///
    /// # Errors
    /// Why something could not be written.
    pub async fn finish(mut self) -> Result<(), String> {
        self.finished = true;
        if !self.wrote {
            self.store.shared.set_progress(self.whose.fence, Progress::default());
            return Ok(());
        }
        let (done, written) = oneshot::channel();
        let at_ms = self.store.shared.clock.wall_ms();
        self.store.tell(Task::Finish { whose: self.whose, at_ms, is_in_tails: self.tail_room.is_some(), done });
        written.await.unwrap_or_else(|_| Err("the writer of output has ended".to_owned()))
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        if self.finished {
            return;
        }
        match self.wrote {
            true => self.store.tell(Task::Abandon { whose: self.whose }),
            false => self.store.shared.set_progress(self.whose.fence, Progress::default()),
        }
    }
}

impl Drop for Room {
    fn drop(&mut self) {
        self.unwritten.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

/// Splits the bytes of one read into records. There is almost always only one.
fn records(mut bytes: Vec<u8>) -> impl Iterator<Item = Vec<u8>> {
    std::iter::from_fn(move || {
        if bytes.len() <= RECORD_BYTES_MAX {
            return Some(std::mem::take(&mut bytes)).filter(|bytes| !bytes.is_empty());
        }
        let rest = bytes.split_off(RECORD_BYTES_MAX);
        Some(std::mem::replace(&mut bytes, rest))
    })
}
