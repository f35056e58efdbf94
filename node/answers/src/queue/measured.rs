//! Counts submitted, started and ended jobs on the leader, by reading the event table.
//!
//! A new leader starts with the next event, so events that the previous leader had not read yet are not counted.

use std::{collections::BTreeMap, ops::Range};

use futures::future::BoxFuture;
use quorla_actors::leader_tasks::LeaderTask;
use quorla_api::{DEFAULT_TEAM, JobId, JobState, TeamId};
use quorla_consensus::{Consensus, ReadLevel};
use quorla_ledger::Event;
use quorla_node_base::metrics;
use tokio::time::Instant;

use crate::{
    queue::{
        QueueAnswers,
        flow::{Flows, Tally},
    },
    reading::Reading,
    scope::Scope,
    view,
};

/// Up to this many events are read directly; more are read in `block_in_place`, so that other tasks keep running.
const EVENTS_INLINE_MAX: u64 = 256;
/// Jobs whose queues are looked up while the ledger is held.
const QUEUES_LOOKED_UP_MAX: usize = 1_024;

impl LeaderTask for QueueAnswers {
    fn name(&self) -> &'static str {
        "job metrics"
    }

    fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(follow(self.ledger.consensus(), &self.flows))
    }

    fn reset(&self) {
        self.flows.lead(None);
    }
}

/// Records submits, starts and ends of jobs as they are applied; returns when the consensus stops.
async fn follow(consensus: &Consensus, flows: &Flows) {
    let mut applied = consensus.applied();
    // The first round only finds the next event, so it must not wait for an entry.
    applied.mark_changed();
    let mut next = None;
    while applied.changed().await.is_ok() {
        let Ok(view) = consensus.read(ReadLevel::Stale).await else { continue };
        let reading = Reading::new(view, Scope::NODE);
        let Ok(end) = reading.event_next() else { continue };
        let measure = |next| EventCounter { consensus, reading: &reading, flows }.measure(next..end);
        match next {
            Some(next) if end > next + EVENTS_INLINE_MAX => tokio::task::block_in_place(|| measure(next)),
            Some(next) if end > next => measure(next),
            Some(_) => {}
            None => flows.lead(Some(Instant::now())),
        }
        next = Some(end);
    }
}

/// Counts the events of one view.
struct EventCounter<'m> {
    consensus: &'m Consensus,
    reading: &'m Reading,
    flows: &'m Flows,
}

/// The jobs that the events name. A task of an array counts as a job.
#[derive(Default)]
struct JobsInEvents {
    submitted: Vec<(JobId, u64)>,
    started: Vec<JobId>,
    ended: Vec<JobId>,
    /// Tasks that ended together with their array.
    closed: Vec<(JobId, u32)>,
}

/// By team, and by the name of the queue.
type Tallies = BTreeMap<TeamId, BTreeMap<String, Tally>>;

impl EventCounter<'_> {
    /// Skips records that can't be read. The failed read itself is reported by the state.
    fn measure(&self, events: Range<u64>) {
        let mut happened = JobsInEvents::default();
        let read = self.reading.events_of(events, |page| {
            for event in &page.events {
                match event {
                    // The metrics count each task of an array as a job.
                    Event::JobSubmitted(job) => {
                        happened.submitted.push((*job, self.reading.tasks_of(*job).unwrap_or(1)));
                    }
                    Event::AttemptAssigned { job, .. } => happened.started.push(*job),
                    Event::JobEnded(job) => happened.ended.push(*job),
                    Event::RunSkipped { .. } => metrics::count_skipped_run(),
                    Event::TasksClosed { array, tasks, deadline } => {
                        metrics::tasks_closed(*tasks, deadline.is_some());
                        happened.closed.push((*array, *tasks));
                    }
                    _ => {}
                }
            }
        });
        if let Err(error) = read {
            tracing::debug!(%error, "the outcomes of some jobs are missing from the metrics");
        }
        metrics::jobs_submitted(happened.submitted.iter().map(|(_, jobs)| jobs).sum());
        let mut tallies = self.tallies(&happened);
        let mut ends = BTreeMap::new();
        for job in happened.ended {
            if let Ok(Some(record)) = self.reading.ended(job) {
                metrics::job_ended(&record);
                *ends.entry((record.team(), view::state(&record.state))).or_default() += 1;
                tallies.entry(record.team()).or_default().entry(record.queue).or_default().ended += 1;
            }
        }
        self.count_by_team(ends);
        let now = Instant::now();
        for (team, queues) in &tallies {
            queues.iter().for_each(|(queue, tally)| self.flows.add(*team, queue, *tally, now));
        }
    }

    /// A cluster without teams has no such series.
    fn count_by_team(&self, ends: BTreeMap<(TeamId, JobState), u64>) {
        if ends.is_empty() || !self.consensus.inspect(|ledger| ledger.trust().teams().are_used()) {
            return;
        }
        for ((team, state), jobs) in ends {
            let name = self.reading.team_name(team).unwrap_or_else(|| DEFAULT_TEAM.to_owned());
            metrics::count_team_jobs_ended(name, state, jobs);
        }
    }

    /// Sums up submits, starts and closed tasks for each queue. The queue of a live job comes from the hot state, and that of
    /// an ended job from its record.
    fn tallies(&self, happened: &JobsInEvents) -> Tallies {
        let submitted =
            happened.submitted.iter().map(|(job, jobs)| (*job, Tally { submitted: *jobs, ..Tally::default() }));
        let started = happened.started.iter().map(|job| (*job, Tally { started: 1, ..Tally::default() }));
        let closed = happened.closed.iter();
        let closed = closed.map(|(array, tasks)| (*array, Tally { ended: u64::from(*tasks), ..Tally::default() }));
        let each: Vec<(JobId, Tally)> = submitted.chain(started).chain(closed).collect();
        let mut tallies = Tallies::new();
        let mut ended = Vec::new();
        for some in each.chunks(QUEUES_LOOKED_UP_MAX) {
            self.consensus.inspect(|ledger| {
                for (job, tally) in some {
                    match ledger.queue_of(*job) {
                        Some(queue) => {
                            let queues = tallies.entry(queue.team).or_default();
                            match queues.get_mut(queue.name) {
                                Some(known) => *known += *tally,
                                None => drop(queues.insert(queue.name.to_owned(), *tally)),
                            }
                        }
                        None => ended.push((*job, *tally)),
                    }
                }
            });
        }
        for (job, tally) in ended {
            if let Some((team, queue)) = self.queue_of_ended(job) {
                *tallies.entry(team).or_default().entry(queue).or_default() += tally;
            }
        }
        tallies
    }

    fn queue_of_ended(&self, job: JobId) -> Option<(TeamId, String)> {
        match job.is_array() {
            true => self.reading.array(job).ok()?.map(|kept| (kept.record.team(), kept.record.queue)),
            false => self.reading.job(job).ok()?.map(|record| (record.team(), record.queue)),
        }
    }
}
