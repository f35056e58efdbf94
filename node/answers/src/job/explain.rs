//! Explains what decides when a job runs, from its record and from the same function that places jobs (I16).

use quorla_api::{
    JobDeadline, JobExplanation, JobId, JobPhase, JobQuery, JobState as Shown, JobTimeout, JobView, JobsAhead,
    NodeRejection, RejectionReason, Reply, ScarceResource, Shortage, TaskCounts, amount::size,
};
use quorla_ledger::{
    Ledger, NodeView,
    explain::{Ahead, WaitReason},
    limits::FUNCTION_LABEL_PREFIX,
    record::{JobRecord, JobState, Pause},
    reply::Rejection,
    spec::{Demand, Lack, Resources, Restart, input::READS_FILES},
    units::Millis,
};

use crate::{
    job::{JobAnswers, stalled::why_stalled},
    node::drain,
    people::{name_of, submitter_name},
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    view::{
        self, array,
        cost::budget_awaited_below,
        diagnosis::diagnose,
        waiting::{
            NoRecords, OTHER_CODE, RUNS_SUSPECT, TAKEN_OVER, TOO_OLD_FOR_FILES, details, paused_words, shown_pause,
            why_queued, why_receiving, words,
        },
    },
};

/// How many open questions are searched.
const QUESTIONS_LOOKED_AT_MAX: usize = 1_000;
/// How many characters of a question are quoted.
const SHOWN_CHARS_MAX: usize = 200;

/// Why a queued job waits, according to the hot state.
struct QueuedStatus {
    why: String,
    ahead: Option<Ahead>,
    nodes: Vec<NodeRejection>,
}

impl JobAnswers {
    pub(crate) async fn explain(&self, scope: Scope, query: JobQuery) -> IndexedResult {
        let attempt = "explain a job";
        let reading = self.ledger.read(scope, attempt, query.read).await?;
        if query.job.is_array() {
            let explanation = self.explain_array(&reading, query.job)?;
            return Ok((reading.applied_index(), Reply::Explained(Box::new(explanation))));
        }
        let record = reading.job(query.job)?.ok_or_else(|| refuse::no_record(attempt, query.job))?;
        let mut job = self.views.recorded(&reading, &record, reading.spec_of(record.id)?)?;
        job.reason = job.reason.or_else(|| self.views.why_stranded(&record));
        job.submitted_by = Some(name_of(&self.ledger, record.principal));
        let is_limited = job.terms.as_ref().is_some_and(|terms| terms.limits.memory_bytes.is_some());
        let stalled = if is_limited && job.state == Shown::Running {
            why_stalled(&self.inspections, &record).await
        } else {
            None
        };
        let standing = match &record.state {
            JobState::Queued { .. } => {
                let pause = record.paused.as_ref();
                self.ledger.inspect(|ledger| QueuedStatus::of(ledger, record.id, &record.demand, pause))
            }
            _ => {
                let is_update = record.updated_service().is_some();
                let mut why = why_queued(&self.ledger, &record).unwrap_or_else(|| why(&job, is_update));
                match self.open_question(&reading, &record)? {
                    Some(question) if record.question().is_some() => why = question,
                    // The progress of an update names its question.
                    Some(_) if is_update => {}
                    question => why.extend(question.map(|question| format!("; {question}"))),
                }
                why.extend(self.awaited_event(&reading, record.id)?.map(|words| format!("; {words}")));
                why.extend(
                    budget_awaited_below(&self.ledger, &reading, record.team(), record.id)?
                        .map(|words| format!("; {words}")),
                );
                why.extend(self.drain_of_its_node(&record).map(|words| format!("; {words}")));
                why.extend(stalled.map(|words| format!("; {words}: give it a higher --memory-limit")));
                QueuedStatus { why, ahead: None, nodes: Vec::new() }
            }
        };
        if job.state == Shown::Queued {
            job.reason = Some(standing.why.clone());
        }
        let queue_pause = match record.state.is_ended() {
            true => None,
            false => self.ledger.inspect(|ledger| ledger.queue_pause(record.team(), &record.queue).cloned()),
        };
        let reserved = reading.names_of(record.reserved.into_iter())?;
        let diagnosis = diagnose(&reading, record.id)?.map(Box::new);
        let applied_index = reading.applied_index();
        self.add_left_out(reading, &mut job).await?;
        let explanation = JobExplanation {
            since_ms: since(&record, &job),
            job,
            why: standing.why,
            now_ms: self.ledger.time().0,
            ahead: standing.ahead.map(ahead),
            overtaken: record.overtaken,
            reserved_node: reserved.into_values().next(),
            nodes: standing.nodes,
            deadlines: deadlines(&record),
            queue_paused: queue_pause.as_ref().map(shown_pause),
            diagnosis,
        };
        Ok((applied_index, Reply::Explained(Box::new(explanation))))
    }

    /// The drain of the node where a job runs, in words.
    fn drain_of_its_node(&self, job: &JobRecord) -> Option<String> {
        let JobState::Running(placed) = &job.state else { return None };
        let now = self.ledger.time();
        self.ledger.inspect(|ledger| {
            let node = ledger.node(placed.node)?.record();
            Some(drain::words(&node.name, node.drain.as_ref()?, now))
        })
    }

    /// An array as a whole: why its next task does not start, or how it ended.
    fn explain_array(&self, reading: &Reading, array: JobId) -> ApiResult<JobExplanation> {
        let unknown = || refuse::unknown_job("explain an array", array);
        let kept = reading.array(array)?.ok_or_else(unknown)?;
        let mut job = self.views.array_as_job(reading, array)?.ok_or_else(unknown)?;
        job.submitted_by = submitter_name(&self.ledger, reading, array)?;
        let id = kept.record.id;
        let progress = &kept.progress;
        let spec =
            reading.spec(id)?.filter(|_| !job.state.is_ended() && job.state != Shown::Delayed && job.phase.is_none());
        let mut standing = match &spec {
            Some(spec) => self
                .ledger
                .inspect(|ledger| QueuedStatus::of(ledger, id, &spec.demand, array::paused(progress)))
                .among(&array::counts(progress)),
            None => QueuedStatus { why: why_array(&job), ahead: None, nodes: Vec::new() },
        };
        standing.why = array::why_task_asks(&self.ledger, &kept).unwrap_or(standing.why);
        let budget = budget_awaited_below(&self.ledger, reading, kept.record.team(), array)?;
        standing.why.extend(budget.map(|words| format!("; {words}")));
        let queue_pause =
            self.ledger.inspect(|ledger| ledger.queue_pause(kept.record.team(), &kept.record.queue).cloned());
        Ok(JobExplanation {
            since_ms: job.ended_ms.or(Some(job.submitted_ms)),
            why: standing.why,
            now_ms: self.ledger.time().0,
            ahead: standing.ahead.map(ahead),
            overtaken: progress.overtaken,
            reserved_node: reading.names_of(progress.reserved.into_iter())?.into_values().next(),
            nodes: standing.nodes,
            deadlines: Vec::new(),
            queue_paused: queue_pause.filter(|_| !job.state.is_ended()).as_ref().map(shown_pause),
            diagnosis: diagnose(reading, array)?.map(Box::new),
            job,
        })
    }

    /// The oldest open question that is this job or one of its steps, at any depth, and how to answer it.
    fn open_question(&self, reading: &Reading, job: &JobRecord) -> ApiResult<Option<String>> {
        if job.state.is_ended() {
            return Ok(None);
        }
        let open = |ledger: &Ledger| {
            let younger = ledger.open_questions().filter(|question| question.time_ms() >= job.id.time_ms());
            let younger = younger.filter(|question| ledger.team_of(*question) == Some(job.team()));
            younger.take(QUESTIONS_LOOKED_AT_MAX).collect::<Vec<_>>()
        };
        for step in job.run().into_iter().flat_map(|run| &run.steps).filter_map(|step| step.job) {
            if let Some(why) = reading.array(step)?.and_then(|kept| array::why_task_asks(&self.ledger, &kept)) {
                return Ok(Some(why));
            }
        }
        for id in self.ledger.inspect(open).into_iter().filter(|id| id.is_plain()) {
            let Some(question) = reading.job(id)?.filter(|record| record.attempts_made == 0) else { continue };
            let mut above = Some(id);
            while let Some(other) = above.filter(|other| *other != job.id) {
                above = reading.job(other)?.and_then(|record| record.parent());
            }
            if above.is_none() {
                continue;
            }
            if question.needs_consent() && question.step_of().is_none() {
                let why = why_queued(&self.ledger, &question)
                    .unwrap_or_default()
                    .replace(" ID ", &format!(" {} ", id.short()));
                return Ok(Some(if id == job.id { why } else { format!("its step {} asks: {why}", question.name) }));
            }
            if question.needs_consent() {
                return Ok(Some(format!(
                    "the step {} has `restart: never`, and would run a second time: `quorla job answer {} not-done` runs it, \
                     and `done` goes on without it",
                    question.name,
                    id.short()
                )));
            }
            let text = reading.spec(id)?.map(|spec| spec.program.command.concat()).unwrap_or_default();
            let text: String = text.chars().take(SHOWN_CHARS_MAX).collect();
            let answers =
                question.question().map(|asked| asked.answers.join("|")).filter(|answers| !answers.is_empty());
            let answers = answers.unwrap_or_else(|| "ANSWER".to_owned());
            return Ok(Some(format!("it waits for an answer to {text:?}: quorla job answer {} {answers}", id.short())));
        }
        Ok(None)
    }

    /// An event that one of the job's live steps waits for, or a step of theirs.
    fn awaited_event(&self, reading: &Reading, job: JobId) -> ApiResult<Option<String>> {
        let below = |job| {
            self.ledger.inspect(|ledger| ledger.live_steps_of(job).take(QUESTIONS_LOOKED_AT_MAX).collect::<Vec<_>>())
        };
        let mut unread = below(job);
        for _ in 0..QUESTIONS_LOOKED_AT_MAX {
            let Some(step) = unread.pop() else { break };
            if let Some(why) = reading.job(step)?.as_ref().and_then(why_receiving) {
                return Ok(Some(why));
            }
            unread.extend(below(step));
        }
        Ok(None)
    }
}

impl QueuedStatus {
    /// Locks the ledger for one pass over the nodes.
    fn of(ledger: &Ledger, job: JobId, demand: &Demand, pause: Option<&Pause>) -> Self {
        let waiting = ledger.why_waiting(job, &NoRecords);
        let shares = waiting.as_ref().map(|waiting| details(ledger, job, demand, waiting)).unwrap_or_default();
        let nodes = match &waiting {
            Some(WaitReason::Place(rejections)) => {
                let each = rejections.iter();
                each.filter_map(|(node, why)| Some(rejected(ledger, &ledger.node(*node)?, why, demand))).collect()
            }
            _ => Vec::new(),
        };
        let why = match &waiting {
            Some(WaitReason::Planner(node)) => {
                let name = ledger.node(*node).map_or("a node", |node| node.record().name.as_str());
                Some(format!("{name} has room for it; it is about to be assigned"))
            }
            Some(WaitReason::Resume) => match pause {
                Some(pause) => Some(format!("it {}", paused_words(pause, ledger.name_of(pause.by)))),
                None => {
                    let array = job.of_task().and_then(|(array, _)| ledger.array(array));
                    let pause = array.and_then(|(_, progress)| progress.paused.as_ref());
                    Some(pause.map_or_else(
                        || "its array is paused".into(),
                        |pause| format!("its array {}", paused_words(pause, ledger.name_of(pause.by))),
                    ))
                }
            },
            _ => waiting
                .and_then(|waiting| words(waiting, demand.function(), |by| ledger.name_of(by).map(str::to_owned))),
        };
        let why = why.unwrap_or_else(|| "it left the queue while this was looked up; ask again".into());
        Self { why: why + &shares, ahead: ledger.ahead_of(job), nodes }
    }

    /// Rewords the reason for an array's next task, if other tasks of the array are running.
    fn among(self, tasks: &TaskCounts) -> Self {
        let running = tasks.running + tasks.stopping;
        if running == 0 || tasks.queued == 0 {
            return self;
        }
        Self { why: format!("{}; the next one waits: {}", view::tasks_run(running), self.why), ..self }
    }
}

fn ahead(ahead: Ahead) -> JobsAhead {
    JobsAhead { jobs: u32::try_from(ahead.jobs).unwrap_or(u32::MAX), more: ahead.more }
}

/// Explains the state of a job that is not waiting for placement.
fn why(job: &JobView, is_update: bool) -> String {
    let attempt = job.attempts_total;
    let node = job.node.as_deref().unwrap_or("its node");
    let reason = job.reason.as_deref();
    let held = job.paused.is_some();
    if let (Shown::Running, Some(reason)) = (job.state, reason) {
        return reason.into();
    }
    match job.state {
        Shown::Delayed if held => "it was submitted for a later time, and is paused beyond it".into(),
        Shown::Delayed => "it was submitted for a later time".into(),
        Shown::Running if held => format!("attempt {attempt} runs on {node}; paused, no other would follow it"),
        Shown::Running => format!("attempt {attempt} runs on {node}"),
        Shown::Stopping if job.phase == Some(JobPhase::Closing) => {
            "it has ended its work, and waits for its last steps, such as those that clean up".into()
        }
        Shown::Stopping => {
            format!("attempt {attempt} on {node} is being stopped: {}", reason.unwrap_or("it was cancelled"))
        }
        Shown::BackingOff if held => {
            format!("attempt {attempt} failed; the next one waits for the backoff, and to be resumed")
        }
        Shown::BackingOff => {
            let met = job.attempts.last().and_then(|last| last.budget_met.as_ref());
            let met = met.map(|met| format!(": {met}")).unwrap_or_default();
            format!("attempt {attempt} failed{met}; the next one waits for the backoff")
        }
        Shown::Succeeded if !job.run_steps.is_empty() => "all its steps have ended, and none failed".into(),
        Shown::Succeeded
            if job.question.as_ref().is_some_and(|asked| asked.event.is_some() && asked.answer_by.is_some()) =>
        {
            "it has got its event".into()
        }
        Shown::Succeeded if job.question.is_some() => "it has an answer".into(),
        Shown::Succeeded if attempt == 0 && job.terms.as_ref().is_some_and(|terms| terms.restart == Restart::Never) => {
            "a person has answered that it need not run again".into()
        }
        Shown::Succeeded if is_update => "the instances of its version have become ready".into(),
        Shown::Succeeded if attempt == 0 && job.function.is_none() => "it ran in the process of its job".into(),
        Shown::Succeeded => format!("attempt {attempt} ended with exit code 0 on {node}"),
        Shown::Cancelled if job.phase == Some(JobPhase::Skipped) => reason.unwrap_or("it was skipped").into(),
        Shown::Cancelled => format!("it was cancelled: {}", reason.unwrap_or("no reason was given")),
        Shown::Queued | Shown::Failed | Shown::DeadlineExceeded => reason.unwrap_or("no reason is recorded").into(),
    }
}

/// Explains the state of an array that has no task waiting for placement.
fn why_array(job: &JobView) -> String {
    match job.state {
        Shown::Delayed => why(job, false),
        Shown::Succeeded => "all its tasks succeeded".into(),
        _ => job.reason.clone().unwrap_or_else(|| "no reason is recorded".into()),
    }
}

fn since(record: &JobRecord, job: &JobView) -> Option<u64> {
    match &record.state {
        JobState::Delayed { .. } => Some(job.submitted_ms),
        JobState::Queued { since }
        | JobState::Waiting { since }
        | JobState::Asked { since }
        | JobState::Blocked { since }
        | JobState::RunningSteps { since }
        | JobState::Stopping { since, .. } => Some(since.0),
        JobState::Closing { end } => end.ended_at().map(|at| at.0),
        JobState::Running(placed) => Some(placed.at.0),
        JobState::BackingOff { .. } => job.attempts.last().and_then(|attempt| attempt.ended_ms),
        ended => ended.ended_at().map(|at| at.0),
    }
}

/// The active timeouts, as the ledger's timers count them.
fn deadlines(record: &JobRecord) -> Vec<JobDeadline> {
    let timeouts = &record.timeouts;
    let own = match &record.state {
        state if state.is_ended() => return Vec::new(),
        JobState::Queued { since } => timeouts.queue_ms.map(|ms| (JobTimeout::Queue, since.after(Millis(ms)))),
        JobState::Running(placed) => timeouts.attempt_ms.map(|ms| (JobTimeout::Attempt, placed.at.after(Millis(ms)))),
        _ => None,
    };
    let whole = record.job_deadline().map(|at| (JobTimeout::Job, at));
    let shown = |(timeout, Millis(at_ms))| JobDeadline { timeout, at_ms };
    own.into_iter().chain(whole).map(shown).collect()
}

const DISK_IS_LOW: &str = "its disk is nearly full; it takes new work again once there is space";

pub(crate) fn rejected(ledger: &Ledger, node: &NodeView<'_>, rejection: &Rejection, demand: &Demand) -> NodeRejection {
    let record = node.record();
    let plain = |reason, detail: String| NodeRejection {
        node: record.name.clone(),
        reason,
        shortage: None,
        constraint: None,
        reserved_for: None,
        detail,
    };
    match rejection {
        Rejection::NodeIsDown => plain(RejectionReason::Down, "it has stopped, or its lease ran out".into()),
        Rejection::TakenOver => plain(RejectionReason::Stopping, TAKEN_OVER.into()),
        Rejection::DiskIsLow => plain(RejectionReason::DiskLow, DISK_IS_LOW.into()),
        Rejection::NodeIsDraining => match &record.drain {
            Some(drain) => plain(RejectionReason::Draining, drain::words("it", drain, ledger.clock())),
            None => plain(RejectionReason::Stopping, "it is about to stop".into()),
        },
        Rejection::LabelsDiffer { label } if let Some(function) = label.strip_prefix(FUNCTION_LABEL_PREFIX) => {
            let versions = quorla_api::Function::versions_in(node.labels().get(label).map_or("", String::as_str));
            let name =
                |version: &str| if version.is_empty() { "no version".into() } else { format!("version {version}") };
            let offers = versions.map(name).collect::<Vec<String>>().join(" and ");
            plain(RejectionReason::LabelDiffers, format!("it offers {function} in {offers}"))
        }
        Rejection::LabelsDiffer { label } if label == READS_FILES => {
            plain(RejectionReason::LabelDiffers, format!("{TOO_OLD_FOR_FILES}; upgrade it"))
        }
        Rejection::LabelsDiffer { label } => {
            let has = match node.labels().get(label) {
                Some(value) => format!("it has {label}={value}"),
                None => format!("it has no label {label}"),
            };
            let wanted = demand.unmet(node.labels()).map(|unmet| unmet.to_string());
            let detail = format!("needs {}; {has}", wanted.as_deref().unwrap_or(label));
            NodeRejection { constraint: wanted, ..plain(RejectionReason::LabelDiffers, detail) }
        }
        Rejection::TooSmall(lack) | Rejection::TooBusy(lack) => {
            let shares = [&demand.resources, &node.free(), &record.capacity];
            let (what, [needs, free, total], shortage) = short_of(lack, shares);
            let (reason, has) = match rejection {
                Rejection::TooSmall(_) => (RejectionReason::TooSmall, format!("has {total} in all")),
                _ => (RejectionReason::TooBusy, format!("free {free} of {total}")),
            };
            NodeRejection { shortage, ..plain(reason, format!("{what}: needs {needs}, {has}")) }
        }
        Rejection::RunsSuspect => plain(RejectionReason::TooBusy, RUNS_SUSPECT.into()),
        Rejection::OtherCode => plain(RejectionReason::LabelDiffers, OTHER_CODE.into()),
        Rejection::TeamsAreNotSeparated => plain(
            RejectionReason::LabelDiffers,
            "it can't keep teams apart, so it takes only jobs of the team default; quorla doctor there says why".into(),
        ),
        Rejection::TeamIsBound { constraint } => NodeRejection {
            constraint: Some(constraint.clone()),
            ..plain(RejectionReason::LabelDiffers, format!("the job's team is bound to nodes with {constraint}"))
        },
        Rejection::OtherFiles => {
            plain(RejectionReason::LabelDiffers, "the directory of the job is on another node".into())
        }
        Rejection::Reserved { by } if ledger.team_of(*by) != Some(demand.team) => plain(
            RejectionReason::Reserved,
            "it is kept for a job of another team, which was overtaken too often".into(),
        ),
        Rejection::Reserved { by } => {
            let by = *by;
            let detail = format!("it is kept for job {by}, which was overtaken too often");
            NodeRejection { reserved_for: Some(by), ..plain(RejectionReason::Reserved, detail) }
        }
    }
}

/// The scarce resource, with the amounts that the job needs, that the node has free, and that the node has in total.
fn short_of<'l>(lack: &'l Lack, shares: [&Resources; 3]) -> (&'l str, [String; 3], Option<Shortage>) {
    let (resource, amounts) = match lack {
        Lack::Cpu(_) => (ScarceResource::CpuMilli, shares.map(|share| share.cpu.0)),
        Lack::Memory(_) => (ScarceResource::MemoryBytes, shares.map(|share| share.memory.0)),
        Lack::Slots(_) => (ScarceResource::Slots, shares.map(|share| share.slots.into())),
        Lack::Counted { name, .. } => {
            return (name, shares.map(|share| share.counted_resources.of(name).to_string()), None);
        }
    };
    let (what, written) = unit(resource);
    let [needs, free, total] = amounts;
    (what, amounts.map(written), Some(Shortage { resource, needs, free, total }))
}

/// A resource's name, and how its amounts are formatted.
fn unit(resource: ScarceResource) -> (&'static str, fn(u64) -> String) {
    match resource {
        ScarceResource::CpuMilli => ("CPU", |milli| match milli % 1_000 {
            0 => (milli / 1_000).to_string(),
            _ => format!("{milli}m"),
        }),
        ScarceResource::MemoryBytes => ("memory", size),
        ScarceResource::Slots => ("slots", |slots| slots.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_written_exactly_where_people_can_read_that() {
        for (resource, amount, expected) in [
            (ScarceResource::CpuMilli, 2_000, "2"),
            (ScarceResource::CpuMilli, 2_500, "2500m"),
            (ScarceResource::MemoryBytes, 3 << 20, "3 MiB"),
            (ScarceResource::MemoryBytes, 1 << 40, "1 TiB"),
            (ScarceResource::Slots, 4, "4"),
        ] {
            assert_eq!(unit(resource).1(amount), expected);
        }
    }
}
