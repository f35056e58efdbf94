//! Explains why a queued job waits, using the same function that places jobs (I16).

use std::collections::BTreeMap;

use quorla_api::{PauseView, StuckGroup, StuckReason, amount::exact_span, is_stop, words::who};
use quorla_ledger::{
    Ledger, Records,
    explain::{EachLimit, WaitReason},
    ids::{JobId, Principal},
    limits::FUNCTION_LABEL_PREFIX,
    record::{JobRecord, JobState, Pause},
    reply::Rejection,
    service::{Duty, Probe},
    spec::{Demand, Lack, input::READS_FILES},
    step::StepRecord,
    tables,
};

use crate::{
    handle::LedgerHandle,
    people::{fingerprint, known_name},
    reading::Reading,
    result::ApiResult,
    view::{self, cost, shares},
};

pub(crate) const TAKEN_OVER: &str = "another cluster has taken over from this one";
/// Why a worker of a service does not take a call.
pub(crate) const OTHER_CODE: &str = "it runs another version of the service than this call needs";
pub(crate) const RUNS_SUSPECT: &str =
    "this call was lost with several workers, and it runs another such call; one of them may be the cause";

/// The reason for a job that must not run twice, and was interrupted.
const UNSETTLED: &str = "its node died or stopped it, so its work may be incomplete. Check, then run `quorla job answer ID done` \
    or `quorla job answer ID not-done`";

/// The reason for a job that would repeat a job that must not run twice.
const NEEDS_CONSENT: &str = "it would repeat a step with `restart: never`. Check, then run `quorla job answer ID not-done` to \
    run it, or `quorla job answer ID done` to go on without it";

/// The reason for a job that must not run twice, and still waited in the backup.
const RESTORED: &str = "it has `restart: never`, and may have run after the backup that the cluster was restored from. Check, \
    then run `quorla job answer ID not-done` to run it, or `quorla job answer ID done` to go on without it";

/// The reason for a running step that its job no longer needs.
const CALLED_OFF: &str = "its job no longer needs it; it may finish, so that it can be undone";

/// The reason for a worker that gets no calls with files.
pub(crate) const TOO_OLD_FOR_FILES: &str = "its library is too old for files and large inputs";

/// Limits an explanation to the hot state. If a job waits for anything but placement, its record gives the reason.
pub(crate) struct NoRecords;

impl Records for NoRecords {
    fn read(&self, _: &[u8]) -> Option<Vec<u8>> {
        None
    }
}

/// Why this job is queued. `None` if it is in another state.
pub(crate) fn why_queued(ledger: &LedgerHandle, record: &JobRecord) -> Option<String> {
    let plain = |waiting| words(waiting, None, |_| None);
    match &record.state {
        JobState::Queued { .. } => {}
        JobState::Waiting { .. } => return plain(WaitReason::Steps(live_steps(ledger, record.id))),
        JobState::Closing { .. } => return plain(WaitReason::LastSteps(live_steps(ledger, record.id))),
        JobState::Asked { .. } if record.attempts_made > 0 => return Some(UNSETTLED.into()),
        JobState::Asked { .. } if (record.needs_consent() || !record.id.is_plain()) && record.step_of().is_none() => {
            return Some(RESTORED.into());
        }
        JobState::Asked { .. } if record.needs_consent() => {
            let has_result = record.result_fence().is_some();
            return Some(format!("{NEEDS_CONSENT}{}", if has_result { ", with the earlier result" } else { "" }));
        }
        JobState::Asked { .. } => return why_receiving(record).or_else(|| plain(WaitReason::Answer)),
        JobState::BackingOff { .. } => return record.awaited_budget().map(cost::waits),
        JobState::Blocked { .. } => return view::reason(record),
        JobState::Running(_) if record.called_off().is_some() => return Some(CALLED_OFF.into()),
        JobState::Running(_) => return why_not_serving(record),
        JobState::RunningSteps { .. } => return progress_of_update(ledger, record),
        _ => return None,
    }
    match &record.paused {
        Some(pause) => Some(format!("it {}", paused_words(pause, known_name(ledger, pause.by).as_deref()))),
        None => why_waiting(ledger, record.id, &record.demand),
    }
}

/// The reason of a job that waits, if the last of its `steps` is an open stop (R147).
pub(crate) fn why_stopped(reading: &Reading, record: &JobRecord, steps: u32) -> ApiResult<Option<String>> {
    let Some(last) = steps.checked_sub(1).filter(|_| matches!(record.state, JobState::Waiting { .. })) else {
        return Ok(None);
    };
    let step: Option<StepRecord> = reading.record(&tables::step(record.step_list(), last))?;
    let stop = step.filter(|step| is_stop(&step.name)).map_or(Ok(None), |step| reading.job(step.job))?;
    let Some(stop) = stop.filter(|stop| !stop.state.is_ended()) else { return Ok(None) };
    let text = reading.spec(stop.id)?.map_or_default(|spec| spec.program.command.concat());
    Ok(Some(format!("it has stopped for a person to decide. {text}. See quorla job info {}", stop.id.short())))
}

/// The reason of a step that waits for an event.
pub(crate) fn why_receiving(record: &JobRecord) -> Option<String> {
    let topic = &record.awaited_event()?.topic;
    let key = topic.key.iter().flat_map(|key| ["--key".to_owned(), key.clone()]);
    let words: Vec<String> = std::iter::once(topic.name.clone()).chain(key).collect();
    Some(format!("it waits for the event {topic}: quorla event publish {}", quorla_api::words::shell_words(&words)))
}

fn live_steps(ledger: &LedgerHandle, job: JobId) -> u32 {
    ledger.inspect(|ledger| ledger.live_steps(job))
}

/// As [`why_queued`], for a job or array that the caller knows to be queued.
pub(crate) fn why_waiting(ledger: &LedgerHandle, job: JobId, demand: &Demand) -> Option<String> {
    let (waiting, shares) = ledger.inspect(|ledger| {
        let waiting = ledger.why_waiting(job, &NoRecords)?;
        let shares = details(ledger, job, demand, &waiting);
        Some((waiting, shares))
    })?;
    words(waiting, demand.function(), |by| known_name(ledger, by)).map(|why| why + &shares)
}

/// A suffix for the reason: how shares affect the job, or why the equal job that it waits for does not run.
pub(crate) fn details(ledger: &Ledger, job: JobId, demand: &Demand, waiting: &WaitReason) -> String {
    let WaitReason::Cache(Some(equal)) = waiting else { return shares::words(ledger, job, waiting) };
    let name_of = |by| ledger.name_of(by).map(str::to_owned);
    let why = ledger.why_waiting(*equal, &NoRecords).and_then(|why| words(why, demand.function(), name_of));
    why.map(|why| format!(", which waits too: {why}")).unwrap_or_default()
}

/// The reason in words. `function` is set for a function call, which runs on workers and not on nodes.
pub(crate) fn words(
    waiting: WaitReason,
    function: Option<&str>,
    name_of: impl Fn(Principal) -> Option<String>,
) -> Option<String> {
    let taker = if function.is_some() { "worker" } else { "node" };
    match waiting {
        WaitReason::Planner(_) => Some(format!("a {taker} has room for it; it is about to be assigned")),
        WaitReason::Place(rejections) if rejections.is_empty() => Some(match function {
            Some(function) => {
                format!("no worker offers the function {function}; `quorla worker list` shows what they do")
            }
            None => "there is no node".into(),
        }),
        WaitReason::Place(rejections) => {
            let mut nodes: BTreeMap<String, usize> = BTreeMap::new();
            rejections.iter().for_each(|(_, rejection)| *nodes.entry(lacks(rejection)).or_default() += 1);
            let each: Vec<String> = nodes.iter().map(|(why, count)| format!("{why} ({count})")).collect();
            Some(format!("no {taker} can take it now: {}", each.join(", ")))
        }
        WaitReason::Cap(max) => {
            Some(format!("its array runs at most {} at once, and has reached that limit", view::tasks(max)))
        }
        WaitReason::Retries(1) => Some("another task of its array waits for its next attempt".into()),
        WaitReason::Retries(tasks) => Some(format!("{tasks} other tasks of its array wait for their next attempt")),
        WaitReason::Cancellation => Some("its array was cancelled, and it is about to end".into()),
        WaitReason::Tasks(tasks) => Some(format!("{}, and none waits", view::tasks_run(tasks))),
        WaitReason::Resume => Some("it is paused".into()),
        WaitReason::Queue(pause) => Some(format!("its queue {}", paused_words(&pause, name_of(pause.by).as_deref()))),
        WaitReason::Steps(steps) => Some(format!("it waits for {}", view::steps(steps))),
        WaitReason::LastSteps(steps) => Some(format!("it has ended its work, and {} must end too", view::steps(steps))),
        WaitReason::Answer => Some("it waits for an answer: quorla job answer ID ANSWER".into()),
        WaitReason::Turn(Some(job)) => {
            Some(format!("job {} with the same key or workspace has not ended", job.short()))
        }
        WaitReason::Turn(None) => Some("the last job with its key has ended; it is about to get its turn".into()),
        WaitReason::Cache(Some(job)) => Some(format!("it waits for the result of the equal job {}", job.short())),
        WaitReason::Cache(None) => Some("it is being looked up in the cache".into()),
        WaitReason::QueueLimit(max) => Some(format!("its queue has reached its limit of {max} running jobs")),
        WaitReason::Rate(rate) => Some(format!("its queue has reached its rate of {rate}")),
        WaitReason::Each { label, has_value, limit } => {
            let whose = if has_value { "with its value of" } else { "without a value of" };
            let limit = match limit {
                EachLimit::Running(max) => format!("limit of {max} running at once"),
                EachLimit::Rate(rate) => format!("rate of {rate}"),
            };
            Some(format!("the jobs of its queue {whose} the label {label} have reached their {limit}"))
        }
        WaitReason::Breaker { breaker, failures } => Some(format!(
            "the breaker of its queue has tripped after {failures} failure{} in a row: it tries one job every {}, until one succeeds",
            if failures == 1 { "" } else { "s" },
            exact_span(breaker.pause_ms)
        )),
        WaitReason::TeamQuota { quota, used, needs, max } => {
            let [used, needs, max] = [used, needs, max].map(|amount| quota.amount(amount));
            Some(format!("its team has reached its quota of {max}: it uses {used}, and this job needs {needs}"))
        }
        WaitReason::Until(_) | WaitReason::Attempt(_) | WaitReason::Stop(..) | WaitReason::Others => None,
    }
}

/// Who paused it, and why. The time is a separate field.
pub(crate) fn paused_words(pause: &Pause, name: Option<&str>) -> String {
    let key = || who(&fingerprint(pause.by));
    let reason = pause.reason.as_ref().map_or_default(|reason| format!(": {reason}"));
    format!("is paused by {}{reason}", name.map_or_else(key, str::to_owned))
}

/// Without the name, which `people.rs` adds.
pub(crate) fn shown_pause(pause: &Pause) -> PauseView {
    PauseView { by: fingerprint(pause.by), since_ms: pause.since.0, reason: pause.reason.clone(), by_name: None }
}

fn lacks(rejection: &Rejection) -> String {
    match rejection {
        Rejection::NodeIsDown => "down".into(),
        Rejection::TakenOver => TAKEN_OVER.into(),
        Rejection::NodeIsDraining => "draining".into(),
        Rejection::LabelsDiffer { label } if label.starts_with(FUNCTION_LABEL_PREFIX) => "another version of it".into(),
        Rejection::LabelsDiffer { label } if label == READS_FILES => TOO_OLD_FOR_FILES.into(),
        Rejection::LabelsDiffer { label } => format!("label {label} does not fit"),
        Rejection::TooSmall(lack) => format!("too small for its {}", named(lack)),
        Rejection::TooBusy(lack) => format!("not enough {} free", named(lack)),
        Rejection::Reserved { .. } => "kept for a job that waited longer".into(),
        Rejection::DiskIsLow => "disk nearly full".into(),
        Rejection::TeamsAreNotSeparated => "can't keep teams apart".into(),
        Rejection::TeamIsBound { constraint } => format!("its team is bound to nodes with {constraint}"),
        Rejection::OtherFiles => "its files are on another node".into(),
        Rejection::RunsSuspect => RUNS_SUSPECT.into(),
        Rejection::OtherCode => OTHER_CODE.into(),
    }
}

fn named(lack: &Lack) -> &str {
    match lack {
        Lack::Cpu(_) => "CPU",
        Lack::Memory(_) => "memory",
        Lack::Slots(_) => "slots",
        Lack::Counted { name, .. } => name,
    }
}

/// What the update of a service is waiting for. `None` for any other job, and for an update that has ended.
fn progress_of_update(ledger: &LedgerHandle, record: &JobRecord) -> Option<String> {
    let service = record.updated_service().filter(|_| !record.state.is_ended())?;
    let now = ledger.time();
    ledger.inspect(|ledger| ledger.service_by_id(service)?.progress(now))
}

/// Why a running instance takes no new work. `None` if it does, and for any other job.
fn why_not_serving(record: &JobRecord) -> Option<String> {
    let instance = record.instance()?;
    Some(match instance.duty {
        Duty::Leaving { .. } => "it finishes its work, and is then stopped".to_owned(),
        _ if !instance.why.is_empty() => {
            format!("it is not ready, because its health check fails: {}", instance.why)
        }
        _ if !instance.is_ready && instance.terms.probe == Probe::Worker => {
            "it is not ready, because it has no registered worker".to_owned()
        }
        _ if !instance.is_ready => "it is not ready yet".to_owned(),
        Duty::Kept => "it has old code, and is kept for the calls that began there".to_owned(),
        Duty::Serving => return None,
    })
}

/// A row of the list of what is stuck, with only its reason, queue and count.
pub(crate) fn stuck_group(reason: StuckReason, team: Option<String>, queue: &str, jobs: u64) -> StuckGroup {
    let why = String::new();
    let queue = queue.to_owned();
    StuckGroup {
        reason,
        why,
        jobs,
        job: None,
        name: None,
        queue,
        since_ms: 0,
        paused: None,
        step: None,
        team,
        command: None,
    }
}

#[cfg(test)]
mod tests {
    use quorla_ledger::ids::NodeId;

    use super::*;

    #[test]
    fn nodes_that_reject_a_job_for_the_same_reason_are_counted() {
        let busy = Rejection::TooBusy(Lack::Slots(1));
        let rejections = [busy.clone(), Rejection::NodeIsDraining, busy];
        let place = WaitReason::Place((1..).map(NodeId).zip(rejections).collect());
        let expected = "no node can take it now: draining (1), not enough slots free (2)";
        assert_eq!(words(place, None, |_| None).as_deref(), Some(expected));
        assert_eq!(words(WaitReason::Place(vec![]), None, |_| None).as_deref(), Some("there is no node"));
    }

    #[test]
    fn a_call_waits_for_a_worker_that_offers_its_function_in_its_version() {
        let label = format!("{FUNCTION_LABEL_PREFIX}resize");
        let other_version = WaitReason::Place(vec![(NodeId(1), Rejection::LabelsDiffer { label })]);
        let too_old = WaitReason::Place(vec![(NodeId(1), Rejection::LabelsDiffer { label: READS_FILES.into() })]);
        for (waiting, expected) in [
            (too_old, "no worker can take it now: its library is too old for files and large inputs (1)"),
            (
                WaitReason::Place(vec![]),
                "no worker offers the function resize; `quorla worker list` shows what they do",
            ),
            (other_version, "no worker can take it now: another version of it (1)"),
        ] {
            assert_eq!(words(waiting, Some("resize"), |_| None).as_deref(), Some(expected));
        }
    }
}
