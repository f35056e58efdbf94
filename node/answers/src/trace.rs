//! The leader follows the events, and sends the spans of attempts and jobs that have ended (R93).
//!
//! A leader's progress is not recorded. The next leader begins a little before the time at which it last saw a leader,
//! and so sends some spans again, with the same ids.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{ControlFlow, Range},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures::future::BoxFuture;
use quorla_actors::leader_tasks::LeaderTask;
use quorla_api::{JobId, Lineage, MODEL_FUNCTION, ReadLevel};
use quorla_ledger::{Event, ids::Fence, units::Millis};
use quorla_traces::{ForgottenAttempt, TracedJob, Tracer};
use tokio::time::{sleep, timeout};

use crate::{handle::LedgerHandle, parts::Parts, reading::Reading, result::ApiResult, scope::Scope, view::JobViews};

const ATTEMPT: &str = "build spans";
/// The polling interval. Polling after each entry would slow down all jobs.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// How much a new leader repeats. Covers the spans that were still on their way when the last one died.
const REPEATED: Millis = Millis(10_000);
/// A leader counts once it has had time to catch up.
const LOOKS_TO_SETTLE: u32 = 6;
/// How many events one round reads. Their spans are in memory together.
const EVENTS_ENOUGH: u64 = 2_048;
/// A leader that is further behind skips events.
const EVENTS_BEHIND_MAX: u64 = 1_000_000;
/// How long a round waits for a slow collector, before its spans may be dropped.
const ROOM_WITHIN: Duration = Duration::from_secs(1);

/// The ends of one job and its attempts, found in one round.
#[derive(Default)]
struct JobEnds {
    /// With the times of their ends.
    attempts: BTreeMap<Fence, Millis>,
    job: bool,
}

/// Builds the spans of jobs from the ledger's events.
#[derive(Clone)]
pub(crate) struct SpanSender {
    ledger: LedgerHandle,
    views: Arc<JobViews>,
    tracer: Tracer,
    /// The ledger time at which a settled leader was last seen, this node or another.
    led_at: Arc<Mutex<Option<Millis>>>,
}

impl SpanSender {
    /// `None` if this node has no collector.
    pub(crate) fn new(parts: &Parts, views: &Arc<JobViews>) -> Option<Self> {
        let tracer = parts.about.tracer.clone()?;
        Some(Self { ledger: parts.ledger.clone(), views: Arc::clone(views), tracer, led_at: Arc::default() })
    }

    /// Notes until when other nodes have led, so that this node knows where to resume. Runs on every node, and never returns.
    pub(crate) async fn watch_other_leaders(&self) {
        let status = self.ledger.consensus().status();
        let mut followed_term = None;
        let mut looks = 0_u32;
        loop {
            // Fixes the first value before newer events arrive. If the read fails, the next look repeats it.
            let _ = self.resume_time().await;
            let term = {
                let status = status.borrow();
                (status.leader.is_some() && !status.is_leader()).then_some(status.term)
            };
            looks = if std::mem::replace(&mut followed_term, term) == term { looks.saturating_add(1) } else { 1 };
            if term.is_some() && looks > LOOKS_TO_SETTLE {
                *self.led_at() = Some(self.ledger.time());
            }
            sleep(LOOK_EVERY).await;
        }
    }

    async fn send_spans(&self) {
        let mut next_event = None;
        let mut looks = 0_u32;
        loop {
            let now = self.ledger.time();
            match self.catch_up(&mut next_event).await {
                Ok(()) => {
                    looks = looks.saturating_add(1);
                    if looks > LOOKS_TO_SETTLE {
                        *self.led_at() = Some(now);
                    }
                }
                Err(error) => tracing::debug!(error = error.message, "spans were not built, and will be tried again"),
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// The time of the first events whose spans this node sends as a new leader.
    async fn resume_time(&self) -> ApiResult<Millis> {
        let known = *self.led_at();
        let led_at = match known {
            Some(at) => at,
            // After a start, that is the time of the last event.
            None => {
                let last = self.ledger.read(Scope::NODE, ATTEMPT, ReadLevel::Stale).await?.last_event_time()?;
                *self.led_at().get_or_insert(last.unwrap_or_else(|| self.ledger.time()))
            }
        };
        Ok(Millis(led_at.0.saturating_sub(REPEATED.0)))
    }

    fn led_at(&self) -> MutexGuard<'_, Option<Millis>> {
        self.led_at.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Builds the spans of all events that are there now, and advances `next_event`.
    async fn catch_up(&self, next_event: &mut Option<u64>) -> ApiResult<()> {
        let reading = self.ledger.read(Scope::NODE, ATTEMPT, ReadLevel::Stale).await?;
        let kept = reading.events_kept()?;
        let oldest = kept.start.max(kept.end.saturating_sub(EVENTS_BEHIND_MAX));
        let mut next = match *next_event {
            Some(next) => next,
            None => {
                let from = self.resume_time().await?;
                let reading = reading.for_node();
                self.ledger.look(move || reading.first_event_since(from, oldest)).await?.unwrap_or(kept.end)
            }
        };
        quorla_traces::count_skipped_events(oldest.saturating_sub(next));
        next = next.max(oldest);
        *next_event = Some(next);
        while next < kept.end {
            let _ = timeout(ROOM_WITHIN, self.tracer.room()).await;
            let reading = reading.for_node();
            let events = next..kept.end.min(next + EVENTS_ENOUGH);
            next = events.end;
            self.ledger.look_with(self, move |sender| sender.record_spans(&reading, events)).await?;
            *next_event = Some(next);
        }
        Ok(())
    }

    fn record_spans(&self, reading: &Reading, events: Range<u64>) -> ApiResult<()> {
        let mut forgotten = Vec::new();
        for (job, ends) in ends_in(reading, &events)? {
            match self.record_spans_of(reading, job, &ends) {
                Ok(attempts) => forgotten.extend(attempts),
                // One record that can't be read must not stop the spans of all others.
                Err(error) => tracing::warn!(%job, error = error.message, "the spans of a job can't be built"),
            }
        }
        if forgotten.is_empty() {
            return Ok(());
        }
        let fences: BTreeSet<Fence> = forgotten.iter().map(|attempt| Fence(attempt.fence)).collect();
        let assigned = reading.assigned_at(&fences, events.end)?;
        for attempt in forgotten {
            self.tracer.record(attempt.span(assigned.get(&Fence(attempt.fence)).map_or(attempt.ended_ms, |at| at.0)));
        }
        Ok(())
    }

    /// Returns the attempts that the job's record does not have any more.
    fn record_spans_of(&self, reading: &Reading, job: JobId, ends: &JobEnds) -> ApiResult<Vec<ForgottenAttempt>> {
        let record = if job.is_array() { None } else { reading.job(job)? };
        let lineage = record.as_ref().map_or_else(|| lineage_of(reading, job), |record| reading.lineage(record))?;
        let Some(lineage) = lineage.filter(|lineage| self.tracer.sampler().samples(*lineage)) else {
            return Ok(Vec::new());
        };
        let mut prompt = Vec::new();
        let view = match &record {
            Some(record) => {
                let mut spec = if ends.job { reading.spec_of(job)? } else { None };
                if let Some(spec) = spec.as_mut().filter(|_| record.demand.function() == Some(MODEL_FUNCTION)) {
                    prompt = reading.take_input(spec)?.into_bytes();
                }
                Some(self.views.recorded(reading, record, spec)?)
            }
            None => self.views.array_as_job(reading, job)?,
        };
        let Some(view) = view else { return Ok(Vec::new()) };
        let earlier = match view.retry_of.or(view.continues).filter(|_| ends.job) {
            Some(earlier) => lineage_of(reading, earlier)?.map(|lineage| (lineage.trace, earlier)),
            None => None,
        };
        let local_ms = record.as_ref().and_then(|record| record.flow()?.local).map(|took| took.0);
        let traced = TracedJob { view: &view, lineage, local_ms, prompt: &prompt, earlier };
        let mut forgotten = Vec::new();
        for (fence, ended) in &ends.attempts {
            match traced.attempt_spans(fence.0) {
                Some(spans) => spans.into_iter().for_each(|span| self.tracer.record(span)),
                None => forgotten.push(ForgottenAttempt { job, lineage, fence: fence.0, ended_ms: ended.0 }),
            }
        }
        if ends.job {
            traced.end_spans().into_iter().for_each(|span| self.tracer.record(span));
        }
        Ok(forgotten)
    }
}

impl LeaderTask for SpanSender {
    fn name(&self) -> &'static str {
        "spans of jobs"
    }

    fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.send_spans())
    }
}

/// The trace of a job, task or array, if it is still kept.
pub(super) fn lineage_of(reading: &Reading, job: JobId) -> ApiResult<Option<Lineage>> {
    if job.is_array() {
        return Ok(reading.array(job)?.map(|kept| kept.record.lineage()));
    }
    reading.job(job)?.map_or(Ok(None), |record| reading.lineage(&record))
}

fn ends_in(reading: &Reading, events: &Range<u64>) -> ApiResult<BTreeMap<JobId, JobEnds>> {
    let mut ended: BTreeMap<JobId, JobEnds> = BTreeMap::new();
    reading.events_from(events.start, |page| {
        for (_, event) in (page.first..).zip(&page.events).filter(|(sequence, _)| events.contains(sequence)) {
            if let Event::AttemptEnded { job, fence } | Event::AttemptLost { job, fence } = event {
                ended.entry(*job).or_default().attempts.insert(*fence, page.at);
            } else if let Event::JobEnded(job) = event {
                ended.entry(*job).or_default().job = true;
            }
        }
        if page.first < events.end { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    Ok(ended)
}
