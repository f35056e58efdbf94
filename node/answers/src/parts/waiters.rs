//! Wakes the requests that wait for a job. One reader of the event table serves all of them. Some wait for a job's end,
//! and others for any change to where its output is.
//!
//! A wake-up carries no data: the waiter looks the job up again. If events were missed, all waiters are woken. While
//! there are no waiters, no events are read.

use std::{
    collections::HashMap,
    ops::Range,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use quorla_api::JobId;
use quorla_consensus::{Consensus, ReadLevel};
use quorla_ledger::{Event, event::EventPage};
use tokio::sync::watch;

use crate::{reading::Reading, scope::Scope};

/// Up to this many events are read without making room for other tasks: as many as one entry produces.
const EVENTS_INLINE_MAX: u64 = 1_024;

/// Waiters by job.
#[derive(Default)]
pub(crate) struct JobWaiters {
    waiting: Mutex<WaiterTable>,
}

#[derive(Default)]
struct WaiterTable {
    for_ends: Bells,
    for_changes: Bells,
}

type Bells = HashMap<u128, Arc<watch::Sender<()>>>;

/// What wakes a waiter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Occasion {
    /// The job ended.
    End,
    /// An attempt began or ended, or the job did.
    Change,
}

/// One waiter's subscription to a job. Dropping it unsubscribes.
pub(crate) struct Listener<'e> {
    ended: &'e JobWaiters,
    occasion: Occasion,
    job: u128,
    bell: watch::Receiver<()>,
}

impl JobWaiters {
    /// Returns a listener that is woken when the job may have ended. Call it *before* the first look at the job.
    pub(crate) fn listen(&self, job: JobId) -> Listener<'_> {
        self.listen_for(Occasion::End, job)
    }

    /// As [`Self::listen`], for any change to the job's attempts or their states.
    pub(crate) fn listen_to_changes(&self, job: JobId) -> Listener<'_> {
        self.listen_for(Occasion::Change, job)
    }

    fn listen_for(&self, occasion: Occasion, job: JobId) -> Listener<'_> {
        let job = job.as_u128();
        let bell = self.lock().bells(occasion).entry(job).or_default().subscribe();
        Listener { ended: self, occasion, job, bell }
    }

    /// Reads events as they are applied, and wakes the waiters of jobs that ended. Returns when the consensus stops.
    pub(crate) async fn follow(&self, consensus: &Consensus) {
        let mut applied = consensus.applied();
        let mut next = None;
        while applied.changed().await.is_ok() {
            // A later waiter reads a view that is at least as new as what is applied now.
            if self.lock().is_empty() {
                next = None;
                continue;
            }
            let Ok(view) = consensus.read(ReadLevel::Stale).await else { continue };
            next = self.catch_up(&Reading::new(view, Scope::NODE), next);
        }
    }

    /// Wakes the waiters for the events from `next` on, and returns the next sequence to read. Wakes all waiters if
    /// those events are unknown.
    fn catch_up(&self, reading: &Reading, next: Option<u64>) -> Option<u64> {
        let Ok(end) = reading.event_next() else { return next };
        match next {
            None => self.ring_all(),
            Some(next) if end.saturating_sub(next) > EVENTS_INLINE_MAX => {
                tokio::task::block_in_place(|| self.ring_of(reading, next..end));
            }
            Some(next) if next < end => self.ring_of(reading, next..end),
            Some(_) => {}
        }
        Some(end)
    }

    fn ring_of(&self, reading: &Reading, events: Range<u64>) {
        let read = reading.events_of(events, |page| {
            if page.events.iter().any(|event| matches!(event, Event::TasksClosed { .. })) {
                // These tasks ended together, without an event for each.
                self.ring_all();
            }
            self.ring_for(&page);
        });
        if !matches!(read, Ok(true)) {
            self.ring_all();
        }
    }

    fn ring_for(&self, page: &EventPage) {
        let waiting = self.lock();
        for event in &page.events {
            if let Event::JobEnded(job) = event {
                ring(waiting.for_ends.get(&job.0));
            }
            if !waiting.for_changes.is_empty() {
                ring(changed_job(event).and_then(|job| waiting.for_changes.get(&job.0)));
            }
        }
    }

    /// Wakes all waiters.
    pub(crate) fn ring_all(&self) {
        let waiting = self.lock();
        waiting.for_ends.values().chain(waiting.for_changes.values()).for_each(|bell| ring(Some(bell)));
    }

    fn lock(&self) -> MutexGuard<'_, WaiterTable> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl WaiterTable {
    fn is_empty(&self) -> bool {
        self.for_ends.is_empty() && self.for_changes.is_empty()
    }

    const fn bells(&mut self, occasion: Occasion) -> &mut Bells {
        match occasion {
            Occasion::End => &mut self.for_ends,
            Occasion::Change => &mut self.for_changes,
        }
    }
}

fn ring(bell: Option<&Arc<watch::Sender<()>>>) {
    if let Some(bell) = bell {
        bell.send_replace(());
    }
}

/// The job that this event ends, or whose attempts it changes.
const fn changed_job(event: &Event) -> Option<JobId> {
    match event {
        Event::JobEnded(job)
        | Event::AttemptAssigned { job, .. }
        | Event::AttemptEnded { job, .. }
        | Event::AttemptLost { job, .. } => Some(*job),
        _ => None,
    }
}

impl Listener<'_> {
    /// Returns once there has been a wake-up since the last call, or since the listener was created.
    pub(crate) async fn changed(&mut self) {
        self.bell.changed().await.expect("the bell stays while someone listens");
    }
}

impl Drop for Listener<'_> {
    fn drop(&mut self) {
        let mut waiting = self.ended.lock();
        let bells = waiting.bells(self.occasion);
        if bells.get(&self.job).is_some_and(|bell| bell.receiver_count() <= 1) {
            bells.remove(&self.job);
        }
    }
}
