//! Counts the jobs of each minute of the last hour, for charts.
//!
//! Events are counted when a client asks, from where the last count ended. So every replica can answer, also after a
//! restart, and jobs cost nothing more while no page is open. Only the number of waiting jobs is sampled all the time.

use std::{
    collections::{BTreeMap, HashMap},
    ops::ControlFlow,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use quorla_api::{
    Activity, JobId, JobState, Minute, TeamId,
    limits::{ACTIVITY_MINUTES, QUEUES_LISTED_MAX},
};
use quorla_consensus::Consensus;
use quorla_ledger::{Event, units::Millis};

use crate::{reading::Reading, result::ApiResult, scope::Scope, view};

const MINUTE_MS: u64 = 60_000;
/// Events that one request counts. If there are more, the older ones are left out.
const EVENTS_MAX: u64 = 100_000;
const SAMPLE_PAUSE: Duration = Duration::from_secs(10);

/// The counts of jobs for each minute of the last hour.
#[derive(Default)]
pub(crate) struct LastHour {
    counted: Mutex<EventCounts>,
    /// Has its own lock, because counting takes a while.
    waiting: Mutex<Minutes>,
}

#[derive(Default)]
struct EventCounts {
    minutes: Minutes,
    /// The sequence of the first event that is not counted.
    next: u64,
    complete_since_ms: Option<u64>,
}

/// By minute since 1970, and by team and queue.
#[derive(Default)]
struct Minutes(BTreeMap<u64, BTreeMap<(TeamId, String), Minute>>);

impl LastHour {
    /// Samples how many jobs wait in each queue. Never returns.
    pub(crate) async fn sample(&self, consensus: &Consensus) {
        loop {
            let now = consensus.ledger_time();
            consensus.inspect(|ledger| {
                let mut minutes = lock(&self.waiting);
                minutes.forget_before(first_minute(now));
                for (queue, counts) in ledger.queue_counts().filter(|(_, counts)| counts.waiting > 0) {
                    let minute = minutes.at(now, queue.team, queue.name);
                    minute.waiting = minute.waiting.max(counts.waiting);
                }
            });
            tokio::time::sleep(SAMPLE_PAUSE).await;
        }
    }

    /// Counts the new events, and returns the hour. Blocks.
    pub(super) fn show(&self, reading: &Reading, now: Millis, by_queue: bool) -> ApiResult<Activity> {
        let first = first_minute(now);
        let mut counted = lock(&self.counted);
        counted.catch_up(&reading.for_node(), first)?;
        let mut activity = Activity {
            from_ms: first * MINUTE_MS,
            complete_since_ms: counted.complete_since_ms.filter(|since| *since > first * MINUTE_MS),
            all: vec![Minute::default(); ACTIVITY_MINUTES],
            queues: BTreeMap::new(),
        };
        counted.minutes.add_to(&mut activity, reading.scope(), by_queue);
        lock(&self.waiting).add_to(&mut activity, reading.scope(), by_queue);
        Ok(activity)
    }
}

impl EventCounts {
    fn catch_up(&mut self, reading: &Reading, first_minute: u64) -> ApiResult<()> {
        self.minutes.forget_before(first_minute);
        let kept = reading.events_kept()?;
        let from = self.next.max(kept.start).max(kept.end.saturating_sub(EVENTS_MAX));
        // The first event has the sequence 1.
        let mut has_gap = from > self.next.max(1);
        let mut jobs = HashMap::new();
        reading.events_from(from, |page| {
            if std::mem::take(&mut has_gap) {
                self.complete_since_ms = Some(page.at.0);
            }
            let is_recent = page.at.0 / MINUTE_MS >= first_minute;
            for (_, event) in (page.first..).zip(&page.events).filter(|(sequence, _)| is_recent && *sequence >= from) {
                self.count(reading, &mut jobs, page.at, event);
            }
            ControlFlow::Continue(())
        })?;
        self.next = self.next.max(kept.end);
        Ok(())
    }

    /// A job that is no longer kept is not counted.
    fn count(&mut self, reading: &Reading, jobs: &mut HashMap<JobId, Option<JobFacts>>, at: Millis, event: &Event) {
        let (Event::JobSubmitted(id) | Event::AttemptAssigned { job: id, .. } | Event::JobEnded(id)) = event else {
            return;
        };
        let Some(job) = jobs.entry(*id).or_insert_with(|| JobFacts::read(reading, *id)) else {
            self.complete_since_ms = Some(at.0);
            return;
        };
        let minute = self.minutes.at(at, job.team, &job.queue);
        match (event, job.state) {
            (Event::JobSubmitted(_), _) => minute.submitted += reading.tasks_of(*id).unwrap_or(1),
            (Event::AttemptAssigned { .. }, _) => minute.started += 1,
            (_, Some(JobState::Succeeded)) => minute.succeeded += 1,
            (_, Some(JobState::Failed | JobState::DeadlineExceeded)) => minute.failed += 1,
            _ => {}
        }
    }
}

/// The facts about a job that are needed to count its events.
struct JobFacts {
    team: TeamId,
    queue: String,
    /// None for an array: its tasks are counted when they end.
    state: Option<JobState>,
}

impl JobFacts {
    fn read(reading: &Reading, id: JobId) -> Option<Self> {
        if id.is_array() {
            let record = reading.array(id).ok()??.record;
            return Some(Self { team: record.team(), queue: record.queue, state: None });
        }
        let record = reading.job(id).ok()??;
        Some(Self { team: record.team(), state: Some(view::state(&record.state)), queue: record.queue })
    }
}

impl Minutes {
    /// Queues beyond the bound share the empty name: they only count for all queues together.
    fn at(&mut self, at: Millis, team: TeamId, queue: &str) -> &mut Minute {
        let queues = self.0.entry(at.0 / MINUTE_MS).or_default();
        let key = (team, queue.to_owned());
        let has_room = queues.len() < QUEUES_LISTED_MAX || queues.contains_key(&key);
        queues.entry(if has_room { key } else { (team, String::new()) }).or_default()
    }

    fn forget_before(&mut self, minute: u64) {
        self.0 = self.0.split_off(&minute);
    }

    fn add_to(&self, activity: &mut Activity, scope: Scope, by_queue: bool) {
        for (index, minute) in (activity.from_ms / MINUTE_MS..).take(ACTIVITY_MINUTES).enumerate() {
            for ((team, queue), counts) in
                self.0.get(&minute).into_iter().flatten().filter(|((team, _), _)| scope.sees(*team))
            {
                activity.all[index] += *counts;
                let has_room = activity.queues.len() < QUEUES_LISTED_MAX || activity.queues.contains_key(queue);
                if by_queue && *team == scope.team && has_room && !queue.is_empty() {
                    let minutes = activity.queues.entry(queue.clone());
                    minutes.or_insert_with(|| vec![Minute::default(); ACTIVITY_MINUTES])[index] += *counts;
                }
            }
        }
    }
}

fn first_minute(now: Millis) -> u64 {
    (now.0 / MINUTE_MS + 1).saturating_sub(u64::try_from(ACTIVITY_MINUTES).expect("60 fits 64 bits"))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queues_beyond_the_bound_count_only_for_all() {
        let now = Millis(100 * MINUTE_MS);
        let mut minutes = Minutes::default();
        (0..QUEUES_LISTED_MAX + 9).for_each(|queue| minutes.at(now, TeamId::DEFAULT, &queue.to_string()).failed += 1);
        minutes.at(Millis(40 * MINUTE_MS), TeamId::DEFAULT, "too old").failed += 1;
        minutes.at(Millis(41 * MINUTE_MS), TeamId::DEFAULT, "0").succeeded += 1;
        let all = vec![Minute::default(); ACTIVITY_MINUTES];
        let from_ms = first_minute(now) * MINUTE_MS;
        let mut activity = Activity { from_ms, complete_since_ms: None, all, queues: BTreeMap::new() };
        minutes.add_to(&mut activity, Scope::NODE, true);
        assert_eq!(activity.all.iter().map(|minute| minute.failed).sum::<u64>(), 265);
        assert_eq!((activity.queues["0"][0].succeeded, activity.queues["0"][59].failed), (1, 1));
        assert_eq!(activity.queues.len(), QUEUES_LISTED_MAX);
    }
}
