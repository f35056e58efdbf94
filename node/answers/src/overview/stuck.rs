//! Groups the jobs that can't continue until a person acts by their reason, so that one large group hides no other.

mod calls;
mod missing;
mod runs;
mod undos;

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
};

use quorla_api::{
    JobId, JobState, JobView, PauseView, RejectionReason, RunStepState, Stuck, StuckGroup, StuckReason, TeamId,
    limits::{QUEUES_LISTED_MAX, STUCK_GROUPS_MAX, STUCK_JOBS_LISTED_MAX},
};
use quorla_ledger::{Ledger, record, stuck::UnplaceableLine};
use tokio::time::Instant;

use crate::{
    job::explain::rejected,
    overview::OverviewAnswers,
    people::named_pause,
    reading::Reading,
    result::ApiResult,
    view::{
        diagnosis::diagnose,
        summary_of,
        waiting::{shown_pause, stuck_group},
    },
};

/// Definitions whose newest run is looked at.
const DEFINITIONS_LOOKS_MAX: usize = 2_000;
/// How many lines are explained. The ledger is locked meanwhile.
const LINES_MAX: usize = 4 * STUCK_GROUPS_MAX;
/// How many different reasons one sentence has, and how many nodes it names for each.
const NAMED_MAX: usize = 3;

/// The last answer for each team and for all of them, and until when it is given again to clients that accept stale data.
#[derive(Default)]
pub(crate) struct LastStuck(Mutex<BTreeMap<Option<TeamId>, (Instant, Stuck)>>);

impl OverviewAnswers {
    /// Open pages ask every second. However many there are, the search takes at most a tenth of the time.
    pub(super) fn recent_stuck(&self, reading: &Reading) -> ApiResult<Stuck> {
        let mut last = self.last_stuck.0.lock().unwrap_or_else(PoisonError::into_inner);
        let team = (!reading.scope().sees_all()).then(|| reading.team());
        last.retain(|_, (until, _)| Instant::now() < *until);
        if let Some((_, stuck)) = last.get(&team) {
            return Ok(stuck.clone());
        }
        let since = Instant::now();
        let stuck = self.stuck(reading)?;
        last.insert(team, (since + 10 * since.elapsed(), stuck.clone()));
        Ok(stuck)
    }

    pub(super) fn stuck(&self, reading: &Reading) -> ApiResult<Stuck> {
        let mut groups = self.in_paused_queues(reading);
        groups.extend(self.in_tripped_queues(reading));
        let (paused, has_more_paused) = self.paused_jobs(reading)?;
        groups.extend(paused);
        let lines: Vec<StuckGroup> = self.ledger.inspect(|ledger| {
            let seen = ledger.unplaceable_lines().filter(|line| reading.scope().sees(line.demand.team));
            seen.take(LINES_MAX).map(|line| unplaceable(reading, ledger, &line)).collect()
        });
        let definitions = reading.seen_definitions_after(reading.team(), "", DEFINITIONS_LOOKS_MAX)?;
        let is_cut = has_more_paused || lines.len() == LINES_MAX || definitions.len() == DEFINITIONS_LOOKS_MAX;
        for line in lines {
            join(&mut groups, dated(reading, line)?);
        }
        for definition in definitions.iter().filter(|definition| definition.paused.is_none()) {
            groups.extend(self.stuck_definition(&reading.in_team(definition.team), definition)?);
        }
        groups.extend(self.restarting_jobs(reading)?);
        let (hung, has_more_hung) = self.hung_calls(reading)?;
        groups.extend(hung);
        groups.extend(self.services.stuck_services(reading)?);
        let (undos, has_more_undos) = undos::failed_undos(reading)?;
        groups.extend(undos);
        groups.sort_by_key(|group| group.since_ms);
        let more = is_cut || has_more_hung || has_more_undos || groups.len() > STUCK_GROUPS_MAX;
        groups.truncate(STUCK_GROUPS_MAX);
        Ok(Stuck { groups, more, now_ms: self.ledger.time().0 })
    }

    /// The jobs that [`Self::stuck`] counts in one group with this one.
    pub(super) fn stuck_like(&self, reading: &Reading, job: JobId) -> ApiResult<Vec<JobId>> {
        let live = self.ledger.inspect(|ledger| {
            let queue = ledger.queue_of(job).filter(|queue| reading.scope().sees(queue.team))?;
            let paused = || ledger.paused_jobs().filter(move |(other, _)| *other == queue).map(|(_, id)| id);
            if paused().any(|id| id == job) {
                return Some(paused().take(STUCK_JOBS_LISTED_MAX).collect::<Vec<JobId>>());
            }
            let lines =
                ledger.unplaceable_lines().filter(|line| line.demand.team == queue.team && line.queue == queue.name);
            let lines: Vec<_> =
                lines.take(LINES_MAX).map(|line| (unplaceable(reading, ledger, &line).why, line)).collect();
            let (own, _) = lines.iter().find(|(_, line)| line.members().any(|id| id == job))?;
            let alike = lines.iter().filter(|(why, _)| why == own).flat_map(|(_, line)| line.members());
            let alike: Vec<JobId> = alike.take(STUCK_JOBS_LISTED_MAX).collect();
            Some(alike)
        });
        live.map_or_else(|| undos::failed_like(reading, job), Ok)
    }

    fn in_paused_queues(&self, reading: &Reading) -> Vec<StuckGroup> {
        let queues: Vec<_> = self.ledger.inspect(|ledger| {
            let waiting =
                ledger.queue_counts().filter(|(queue, counts)| counts.waiting > 0 && reading.scope().sees(queue.team));
            let paused = waiting.filter(|(queue, _)| ledger.queue_pause(queue.team, queue.name).is_some());
            paused
                .take(QUEUES_LISTED_MAX)
                .map(|(queue, _)| (queue.team, ledger.queue(queue.team, queue.name)))
                .collect()
        });
        let groups = queues.into_iter().filter_map(|(team, queue)| {
            let pause = named_pause(&self.ledger, shown_pause(queue.pause.as_ref()?));
            let job = queue.oldest.job();
            Some(StuckGroup {
                job,
                since_ms: job.map_or(0, JobId::time_ms).max(pause.since_ms),
                why: paused_words(&pause, "the queue"),
                paused: Some(pause),
                ..stuck_group(StuckReason::QueueIsPaused, reading.team_name(team), &queue.name, queue.counts.waiting)
            })
        });
        groups.collect()
    }

    /// A breaker resets itself when a try succeeds, but an outage may last until a person ends it.
    fn in_tripped_queues(&self, reading: &Reading) -> Vec<StuckGroup> {
        let queues: Vec<_> = self.ledger.inspect(|ledger| {
            let waiting =
                ledger.queue_counts().filter(|(queue, counts)| counts.waiting > 0 && reading.scope().sees(queue.team));
            let guarded = waiting.filter(|(queue, _)| {
                ledger.queue_limits(queue.team, queue.name).is_some_and(|it| it.breaker.is_some())
            });
            let queues = guarded.map(|(queue, _)| (queue.team, ledger.queue(queue.team, queue.name)));
            queues
                .filter(|(_, queue)| queue.tripped.is_some() && queue.pause.is_none())
                .take(QUEUES_LISTED_MAX)
                .collect()
        });
        let groups = queues.into_iter().filter_map(|(team, queue)| {
            let failures = queue.tripped.as_ref()?.failures;
            let plural = if failures == 1 { "" } else { "s" };
            let job = queue.oldest.job();
            Some(StuckGroup {
                job,
                since_ms: job.map_or(self.ledger.time().0, JobId::time_ms),
                why: format!("the breaker of the queue has tripped after {failures} failure{plural} in a row"),
                ..stuck_group(
                    StuckReason::BreakerHasTripped,
                    reading.team_name(team),
                    &queue.name,
                    queue.counts.waiting,
                )
            })
        });
        groups.collect()
    }

    /// Also returns whether further queues have paused jobs.
    fn paused_jobs(&self, reading: &Reading) -> ApiResult<(Vec<StuckGroup>, bool)> {
        let queues: Vec<(Option<JobId>, u64)> = self.ledger.inspect(|ledger| {
            let oldest = ledger.oldest_paused();
            let held =
                ledger.queue_counts().filter(|(queue, counts)| counts.held > 0 && reading.scope().sees(queue.team));
            held.map(|(queue, counts)| (oldest.get(&queue).copied(), counts.held)).collect()
        });
        let oldest = queues.iter().filter_map(|(job, jobs)| Some(((*job)?, *jobs)));
        let mut groups = Vec::new();
        for (id, jobs) in oldest {
            let Some(JobView { name, team, queue, paused: Some(pause), .. }) = self.job_or_array(reading, id)? else {
                continue;
            };
            let pause = named_pause(&self.ledger, pause);
            groups.push(StuckGroup {
                job: Some(id),
                name: Some(name),
                since_ms: pause.since_ms,
                why: paused_words(&pause, if jobs == 1 || id.is_array() { "it" } else { "the oldest of them" }),
                paused: Some(pause),
                ..stuck_group(StuckReason::JobIsPaused, team, &queue, jobs)
            });
        }
        Ok((groups, queues.iter().any(|(job, _)| job.is_none())))
    }

    fn failed_run(&self, reading: &Reading, id: JobId) -> ApiResult<Option<StuckGroup>> {
        let has_failed = |state| matches!(state, JobState::Failed | JobState::DeadlineExceeded);
        if !summary_of(reading, id)?.is_some_and(|run| has_failed(run.state)) {
            return Ok(None);
        }
        let Some(run) = self.job_or_array(reading, id)? else { return Ok(None) };
        let step = run.run_steps.iter().find(|step| step.state == RunStepState::Failed);
        let (what, reason) = match step {
            Some(step) => {
                let job = step.job.as_ref().map_or(Ok(None), |job| self.job_or_array(reading, job.id))?;
                (format!("its step {} failed", step.name), job.and_then(failure).or_else(|| step.reason.clone()))
            }
            None => ("its run failed".to_owned(), run.reason.clone()),
        };
        let (due, command) = diagnose(reading, id)?.map_or_default(|diagnosis| (diagnosis.due, diagnosis.command));
        let reason = reason.map_or_default(|reason| format!(": {reason}"));
        let due = due.map_or_default(|due| format!(" (due {due})"));
        Ok(Some(StuckGroup {
            job: Some(id),
            name: Some(run.name.clone()),
            since_ms: run.ended_ms.unwrap_or(run.submitted_ms),
            why: format!("{what}{reason}{due}"),
            step: step.map(|step| step.name.clone()),
            command,
            ..stuck_group(StuckReason::RunFailed, run.team.clone(), &run.queue, 1)
        }))
    }

    fn job_or_array(&self, reading: &Reading, id: JobId) -> ApiResult<Option<JobView>> {
        match id.is_array() {
            true => self.views.array_as_job(reading, id),
            false => reading.job(id)?.map(|record| self.views.show_record(reading, &record)).transpose(),
        }
    }
}

fn failure(job: JobView) -> Option<String> {
    let tasks =
        job.tasks.map(|tasks| format!("{} of {} tasks did not succeed", tasks.all() - tasks.succeeded, tasks.all()));
    tasks.or(job.reason)
}

fn unplaceable(reading: &Reading, ledger: &Ledger, line: &UnplaceableLine<'_>) -> StuckGroup {
    let mut nodes = BTreeMap::<String, Vec<String>>::new();
    for (node, rejection) in line.rejections.iter().filter_map(|(node, why)| Some((ledger.node(*node)?, why))) {
        let rejection = rejected(ledger, &node, rejection, line.demand);
        // The time in the words about a drain would be out of date.
        let is_draining = rejection.reason == RejectionReason::Draining;
        nodes
            .entry(if is_draining { "being drained".to_owned() } else { rejection.detail })
            .or_default()
            .push(rejection.node);
    }
    nodes.values_mut().for_each(|names| names.sort());
    let each = nodes.iter().take(NAMED_MAX).map(|(detail, names)| match names.len() > NAMED_MAX {
        true => format!("{} and others: {detail}", names[0]),
        false => format!("{}: {detail}", names.join(", ")),
    });
    let each = each.collect::<Vec<_>>().join(". ");
    let (reason, why) = match line.demand.function() {
        Some(function) if nodes.is_empty() => {
            (StuckReason::NoWorker, format!("no worker offers the function {function}"))
        }
        Some(function) => (StuckReason::NoWorker, format!("no worker of {function} can take it. {each}")),
        None if nodes.is_empty() => (StuckReason::NoNode, "there is no node".to_owned()),
        None => (StuckReason::NoNode, format!("no node can take it. {each}")),
    };
    let name = line.demand.function().map(str::to_owned);
    StuckGroup {
        job: Some(line.job),
        name,
        why,
        ..stuck_group(reason, reading.team_name(line.demand.team), line.queue, line.jobs)
    }
}

/// Adds the name of a group's first job, and since when it waits.
fn dated(reading: &Reading, mut group: StuckGroup) -> ApiResult<StuckGroup> {
    let Some(id) = group.job else { return Ok(group) };
    let first = summary_of(reading, id)?;
    let record = if id.is_array() { None } else { reading.job(id)? };
    group.since_ms = match record.map(|record| record.state) {
        Some(record::JobState::Queued { since }) => since.0,
        _ => id.time_ms(),
    };
    group.name = group.name.or(first.map(|job| job.name));
    Ok(group)
}

/// Lines with different demands can have the same reason.
fn join(groups: &mut Vec<StuckGroup>, line: StuckGroup) {
    match groups.iter_mut().find(|group| group.team == line.team && group.queue == line.queue && group.why == line.why)
    {
        Some(group) if group.since_ms <= line.since_ms => group.jobs += line.jobs,
        Some(group) => *group = StuckGroup { jobs: group.jobs + line.jobs, ..line },
        None => groups.push(line),
    }
}

fn paused_words(pause: &PauseView, what: &str) -> String {
    let reason = pause.reason.as_ref().map_or_default(|reason| format!(": {reason}"));
    format!("{} paused {what}{reason}", pause.who())
}
