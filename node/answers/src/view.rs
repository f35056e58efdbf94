//! Converts the records of jobs into the views that clients see. Nodes appear by name, and times are in the cluster's clock.
//!
//! Nearly every concept shows jobs, so this module uses none of them. What a kind of job adds to its view is below it.

pub(super) mod array;
pub(super) mod call;
pub(super) mod cost;
mod course;
pub(super) mod diagnosis;
pub(super) mod failure;
mod run;
mod shares;
pub(super) mod stranded;
pub(super) mod waiting;

use std::{mem::take, sync::Arc};

use quorla_api::{
    AttemptView, JobId, JobPhase, JobState as Shown, JobSummary, JobView, Lineage, MaskedPart, Payload,
    Progress as ShownProgress, QuestionView, Tail as ShownTail, TraceView, Usage,
};
use quorla_ledger::{
    cache::NO_NODE,
    ids::NodeId,
    outcome::{Deadline, Exit, Failure, Progress, StopCause, Tail},
    question::Question,
    record::{AttemptRecord, Course, JobRecord, JobState, Pause, Placed},
    spec::{After, JobSpec, Timeouts, When},
};
use quorla_node_base::config::TRACE_ID;
use quorla_traces::Tracer;

use crate::{
    About,
    convert::{self, function},
    handle::LedgerHandle,
    parts::{Parts, sightings::Sightings},
    people::{fingerprint, known_name},
    reading::{NodeNames, Reading},
    refuse,
    result::ApiResult,
};

use self::{
    array::why_array_waits,
    cost::{add_budget, add_costs},
    course::{attempt_reason, ended_at, exit_code, outcome_of, signal},
    waiting::{shown_pause, why_queued, why_stopped},
};

/// Number of jobs that the reason of a blocked job names.
const BLOCKING_SHOWN: usize = 3;
const OUT_OF_MEMORY: &str = "oom: it needed more memory than its memory limit, or than its node had free";
const IDLE: &str = "the session had no keystroke and no output for as long as its idle timeout";

/// Builds the views of jobs that clients see.
#[derive(Clone)]
pub(crate) struct JobViews {
    ledger: LedgerHandle,
    sightings: Arc<Sightings>,
    about: Arc<About>,
}

impl JobViews {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone(), sightings: Arc::clone(&parts.sightings), about: Arc::clone(&parts.about) }
    }

    /// The view of an array, for a request about a job.
    pub(crate) fn array_as_job(&self, reading: &Reading, array: JobId) -> ApiResult<Option<JobView>> {
        let Some(kept) = reading.array(array)? else { return Ok(None) };
        let mut shown = array::as_job(&kept, reading.spec(kept.record.id)?);
        shown.team = reading.team_name(kept.record.team());
        shown.retried_by = retried_by(reading, array, shown.state);
        if shown.terms.as_ref().is_some_and(|terms| !terms.save.is_empty() || !terms.files.is_empty()) {
            add_warnings(&mut shown, files_warnings(reading, array)?);
        }
        shown.reason = shown.reason.or_else(|| why_array_waits(&self.ledger, &kept));
        add_costs(&self.ledger, reading, &mut shown)?;
        shown.trace = trace_view(&self.about, Some(kept.record.lineage()));
        Ok(Some(shown))
    }

    pub(crate) fn show(
        &self,
        reading: &Reading,
        job: JobId,
        spec: Option<JobSpec>,
        attempt: &str,
    ) -> ApiResult<JobView> {
        if job.is_array() {
            return self.array_as_job(reading, job)?.ok_or_else(|| refuse::unknown_job(attempt, job));
        }
        let record = reading.job(job)?.ok_or_else(|| refuse::unknown_job(attempt, job))?;
        match spec {
            Some(spec) => self.show_with(reading, &record, Some(spec)),
            None => self.show_record(reading, &record),
        }
    }

    pub(crate) fn show_record(&self, reading: &Reading, record: &JobRecord) -> ApiResult<JobView> {
        self.show_with(reading, record, reading.spec_of(record.id)?)
    }

    fn show_with(&self, reading: &Reading, record: &JobRecord, spec: Option<JobSpec>) -> ApiResult<JobView> {
        let mut shown = self.recorded(reading, record, spec)?;
        shown.reason = shown.reason.or(why_stopped(reading, record, shown.steps)?);
        shown.reason = shown.reason.or_else(|| why_queued(&self.ledger, record)).or_else(|| self.why_stranded(record));
        Ok(shown)
    }

    /// What the ledger records about a job. It does not record why a job is pending, or that its node is gone.
    pub(crate) fn recorded(&self, reading: &Reading, record: &JobRecord, spec: Option<JobSpec>) -> ApiResult<JobView> {
        let names = self.names_of(reading, record)?;
        let mut shown = job(record, spec, &names);
        shown.team = reading.team_name(record.team());
        shown.retried_by = retried_by(reading, record.id, shown.state);
        let reading = &reading.in_team(record.team());
        let list = reading.list_of(record)?;
        shown.steps = list.as_ref().map_or(0, |list| list.steps);
        shown.has_reused_turns =
            list.as_ref().and_then(|list| list.notes.as_ref()).is_some_and(|notes| notes.has_reused_turns);
        let pauser = record.run().and(record.paused.as_ref()).and_then(|pause| known_name(&self.ledger, pause.by));
        run::complete(reading, record, pauser.as_deref(), &mut shown)?;
        if record.updated_service().is_some() {
            shown.command.clear();
        }
        if shown.function.is_some() {
            call::complete(reading, record, &mut shown)?;
        }
        failure::complete(reading, record, list.as_ref(), &mut shown)?;
        add_costs(&self.ledger, reading, &mut shown)?;
        add_budget(record, &mut shown);
        shown.trace = trace_view(&self.about, reading.lineage(record)?);
        Ok(shown)
    }

    /// The names of the nodes that a job ran on. Those of current nodes are in memory.
    fn names_of(&self, reading: &Reading, record: &JobRecord) -> ApiResult<NodeNames> {
        let mut names = self.ledger.inspect(|ledger| {
            let name = |node| Some((node, ledger.node(node)?.record().name.clone()));
            nodes_of(record).filter_map(name).collect::<NodeNames>()
        });
        let departed = reading.names_of(nodes_of(record).filter(|node| !names.contains_key(node)))?;
        names.extend(departed);
        Ok(names)
    }
}

/// The warnings about the files of a job. For an array they are those of its first task, since all run the same command.
pub(crate) fn files_warnings(reading: &Reading, job: JobId) -> ApiResult<Vec<String>> {
    let first = if job.is_array() { reading.array(job)?.map(|kept| job.task_at(kept.record.first)) } else { Some(job) };
    let record = first.map_or(Ok(None), |job| reading.job(job))?;
    Ok(record.as_ref().and_then(JobRecord::saved).map(|saved| saved.warnings.clone()).unwrap_or_default())
}

/// Shows the warnings of its tasks or steps with an array or a run.
pub(crate) fn add_warnings(shown: &mut JobView, warnings: impl IntoIterator<Item = String>) {
    for warning in warnings {
        shown.saved.get_or_insert_default().warnings.push(warning);
    }
    shown.saved.iter_mut().for_each(|saved| saved.bound_warnings());
}

/// A job as a row of a list, with the name of its team.
pub(crate) fn list_row(reading: &Reading, record: &JobRecord, names: &NodeNames) -> JobSummary {
    let retried_by = retried_by(reading, record.id, state(&record.state));
    JobSummary { team: reading.team_name(record.team()), retried_by, ..summary(record, names) }
}

/// The newest retry of a job that has ended without success. Other jobs cost no read.
fn retried_by(reading: &Reading, job: JobId, state: Shown) -> Option<JobId> {
    let is_unsuccessful = state.is_ended() && state != Shown::Succeeded;
    is_unsuccessful.then(|| reading.record(&quorla_ledger::tables::newest_retry(job)).ok().flatten()).flatten()
}

/// The nodes that a job's attempts ran on.
pub(crate) fn nodes_of(record: &JobRecord) -> impl Iterator<Item = NodeId> + '_ {
    record.attempts.iter().map(|attempt| attempt.placed.node)
}

/// The node that a job's summary names.
pub(crate) fn last_node(record: &JobRecord) -> Option<NodeId> {
    nodes_of(record).last()
}

pub(crate) fn job(record: &JobRecord, spec: Option<JobSpec>, names: &NodeNames) -> JobView {
    let last = record.attempts.last();
    let details = spec.as_ref().filter(|_| record.question().is_some()).map(|spec| spec.program.stdin.clone());
    let origin = spec.as_ref().and_then(|spec| spec.origin.clone());
    let (command, labels, terms) = match spec {
        Some(mut spec) => {
            (take(&mut spec.program.command), take(&mut spec.labels), Some(Box::new(convert::shown_terms(spec))))
        }
        None => Default::default(),
    };
    JobView {
        id: record.id,
        name: record.name.clone(),
        command,
        state: state(&record.state),
        until_ms: until(&record.state),
        reason: reason(record),
        queue: record.queue.clone(),
        priority: record.priority,
        labels,
        terms,
        retry_of: record.retry_of,
        submitted_ms: record.submitted_at.0,
        started_ms: started_ms(record),
        ended_ms: record.state.ended_at().map(|at| at.0),
        node: last.map(|attempt| node_name(&attempt.placed, names)),
        attempts_total: record.attempts_made,
        attempts: record.attempts.iter().map(|attempt| self::attempt(attempt, &record.state, names)).collect(),
        tasks: None,
        paused: paused(record).map(shown_pause),
        function: function::called(&record.demand),
        result: None,
        phase: phase(record),
        step_of: record.parent(),
        steps: 0,
        origin,
        run_steps: Vec::new(),
        submitted_by: None,
        masked: last.map(masked).unwrap_or_default(),
        replaced_by: record.replaced_by(),
        cached_from: last.and_then(AttemptRecord::cached_from),
        cached_tasks: None,
        workspace: record.workspace().cloned().map(Box::new),
        not_cached: record.cache().and_then(|cache| cache.unkept).map(|why| why.to_string()),
        failure: None,
        left_out_steps: Vec::new(),
        cost: None,
        continues: record.flow().and_then(|flow| flow.continues),
        continued_as: record.flow().and_then(|flow| flow.continued_as),
        saved: record.saved().cloned().map(Box::new),
        question: record
            .question()
            .map(|asked| Box::new(question(record, asked, details.filter(|details| !details.is_empty())))),
        team: None,
        trace: None,
        progress: record.attempts.iter().rev().find_map(|attempt| attempt.progress.clone()).map(progress),
        kept_failures: Vec::new(),
        has_reused_turns: false,
        retried_by: None,
    }
}

fn masked(attempt: &AttemptRecord) -> Vec<MaskedPart> {
    let Course::Ended { end, .. } = &attempt.course else { return Vec::new() };
    end.masked
        .result
        .then_some(MaskedPart::Result)
        .into_iter()
        .chain(end.masked.state.then_some(MaskedPart::State))
        .collect()
}

fn question(record: &JobRecord, question: &Question, details: Option<Payload>) -> QuestionView {
    QuestionView {
        answers: question.answers.clone(),
        until_ms: question.within.map(|time| record.submitted_at.after(time).0),
        otherwise: question.otherwise.clone(),
        answered_by: question.answered_by.clone(),
        details,
        answer: question.answer.as_ref().map(|answer| answer.text.clone()),
        answer_by: question.answer.as_ref().and_then(|answer| answer.by).map(fingerprint),
        event: question.event.as_ref().map(|awaited| awaited.topic.clone()),
        received: record.received_event(),
    }
}

pub(crate) fn summary(record: &JobRecord, names: &NodeNames) -> JobSummary {
    let last = record.attempts.last();
    JobSummary {
        id: record.id,
        name: record.name.clone(),
        state: state(&record.state),
        queue: record.queue.clone(),
        priority: record.priority,
        submitted_ms: record.submitted_at.0,
        started_ms: started_ms(record),
        attempt_ended_ms: last.and_then(|attempt| ended_at(&attempt.course)),
        ended_ms: record.state.ended_at().map(|at| at.0),
        node: last.map(|attempt| node_name(&attempt.placed, names)),
        attempts: record.attempts_made,
        exit_code: last.and_then(|attempt| exit_code(&attempt.course)),
        tasks: None,
        paused: paused(record).is_some(),
        outcome: last.map(|attempt| outcome_of(&attempt.course, &record.state)),
        phase: phase(record),
        step_of: record.parent(),
        due: record
            .origin()
            .filter(|origin| origin.run.is_none() && origin.default_due_ms.is_none())
            .and_then(|origin| quorla_calendar::local_time(origin.due_ms()?, origin.timezone.as_deref()?)),
        team: None,
        retried_by: None,
    }
}

/// When its latest attempt was assigned, or since when it runs its steps.
fn started_ms(record: &JobRecord) -> Option<u64> {
    match record.state {
        JobState::RunningSteps { since } => Some(since.0),
        _ => record.attempts.last().map(|attempt| attempt.placed.at.0),
    }
}

/// The pause of a job that may still start.
pub(crate) fn paused(record: &JobRecord) -> Option<&Pause> {
    record.paused.as_ref().filter(|_| !record.state.is_ended())
}

pub(crate) const fn state(state: &JobState) -> Shown {
    match state {
        JobState::Delayed { .. } => Shown::Delayed,
        JobState::Queued { .. } | JobState::Waiting { .. } | JobState::Asked { .. } | JobState::Blocked { .. } => {
            Shown::Queued
        }
        JobState::Running(_) | JobState::RunningSteps { .. } => Shown::Running,
        JobState::Stopping { .. } | JobState::Closing { .. } => Shown::Stopping,
        JobState::BackingOff { .. } => Shown::BackingOff,
        JobState::Succeeded { .. } => Shown::Succeeded,
        JobState::Failed { .. } => Shown::Failed,
        JobState::Cancelled { .. } => Shown::Cancelled,
        JobState::DeadlineExceeded { .. } => Shown::DeadlineExceeded,
    }
}

/// The job's phase.
fn phase(record: &JobRecord) -> Option<JobPhase> {
    match &record.state {
        JobState::Waiting { .. } => Some(JobPhase::Waiting),
        JobState::Closing { .. } => Some(JobPhase::Closing),
        JobState::Asked { .. } if record.question().is_some_and(Question::is_sleep) => Some(JobPhase::Sleeping),
        JobState::Asked { .. } if record.awaited_event().is_some() => Some(JobPhase::Waiting),
        JobState::Asked { .. } => Some(JobPhase::Asked),
        JobState::Blocked { .. } => Some(JobPhase::Blocked),
        JobState::Cancelled { .. } if unmet(record).is_some() || failure::is_skipped(record) => Some(JobPhase::Skipped),
        _ => None,
    }
}

pub(crate) fn tail(tail: Tail) -> ShownTail {
    ShownTail { bytes: tail.bytes.into(), bytes_omitted: tail.dropped.0 }
}

pub(crate) fn attempt(attempt: &AttemptRecord, job: &JobState, names: &NodeNames) -> AttemptView {
    let usage = match &attempt.course {
        Course::Open | Course::Lost { .. } => None,
        Course::Ended { end, .. } => Some(Usage {
            wall_ms: end.usage.wall.0,
            cpu_user_ms: end.usage.user.0,
            cpu_system_ms: end.usage.system.0,
            memory_bytes_max: end.usage.rss_max.0,
        }),
    };
    AttemptView {
        number: attempt.number,
        fence: attempt.placed.fence.0,
        node: node_name(&attempt.placed, names),
        outcome: outcome_of(&attempt.course, job),
        exit_code: exit_code(&attempt.course),
        signal: signal(&attempt.course),
        reason: match attempt.budget_met.as_deref().filter(|met| met.waits) {
            Some(met) => Some(format!("stopped to wait, because {met}")),
            None => attempt_reason(&attempt.course),
        },
        assigned_ms: attempt.placed.at.0,
        ended_ms: ended_at(&attempt.course),
        usage,
        progress: attempt.progress.clone().map(progress),
        resumes: attempt.resumes,
        saved: attempt.saved().cloned().map(Box::new),
        cost: None,
        budget_met: attempt.budget_met.clone(),
        network: match &attempt.course {
            Course::Open | Course::Lost { .. } => None,
            Course::Ended { end, .. } => end.network.clone(),
        },
    }
}

fn progress(Progress { permille, message }: Progress) -> ShownProgress {
    ShownProgress { permille, message }
}

const fn until(state: &JobState) -> Option<u64> {
    match state {
        JobState::Delayed { until } | JobState::BackingOff { until } => Some(until.0),
        _ => None,
    }
}

pub(crate) fn reason(record: &JobRecord) -> Option<String> {
    if let Some(reason) = failure::reason_of_clean_up(record) {
        return Some(reason.to_owned());
    }
    let said = record.cancel_reason.clone();
    match &record.state {
        JobState::Cancelled { .. } => unmet(record).map(|after| skipped(*after)).or(said),
        JobState::Blocked { .. } => Some(
            record
                .extras
                .as_ref()
                .map_or_else(|| "its array waits for other jobs".into(), |extras| blocked(&extras.after)),
        ),
        JobState::Stopping { cause, .. } => match cause {
            StopCause::Cancel => Some(said.unwrap_or_else(|| self::cause(*cause).into())),
            _ => Some(self::cause(*cause).into()),
        },
        JobState::DeadlineExceeded { deadline, .. } => Some(late(*deadline, &record.timeouts)),
        JobState::Failed { failure: Failure::Attempt(Exit::Code(code)), .. } if record.demand.calls_function() => {
            Some(format!("the function failed with code {code}"))
        }
        JobState::Failed { failure: Failure::LostTooOften, .. } if record.demand.is_suspect => {
            Some("its workers were lost each time that they ran it, so it may be what kills them".into())
        }
        JobState::Failed { failure, .. } => Some(failed(failure)),
        JobState::BackingOff { .. } => Some(format!("attempt {} failed", record.attempts_made)),
        _ => None,
    }
}

/// The dependency that did not end in the required way.
fn unmet(record: &JobRecord) -> Option<&After> {
    record.extras.as_ref()?.unmet.as_ref()
}

pub(crate) fn skipped(After { job, when }: After) -> String {
    let did_not = if when == When::Failure { "fail" } else { "succeed" };
    format!("it was skipped, because job {job} did not {did_not}")
}

pub(crate) fn blocked(after: &[After]) -> String {
    let wait = |After { job, when }: &After| match when {
        When::Success => format!("until job {job} has succeeded"),
        When::Failure => format!("until job {job} has failed"),
        When::End => format!("until job {job} has ended"),
    };
    let more = match after.len().saturating_sub(BLOCKING_SHOWN) {
        0 => String::new(),
        more => format!(", and for {more} more jobs"),
    };
    let shown: Vec<String> = after.iter().take(BLOCKING_SHOWN).map(wait).collect();
    format!("it waits {}{more}", shown.join(" and "))
}

fn late(deadline: Deadline, timeouts: &Timeouts) -> String {
    let (took, timeout, span) = match deadline {
        Deadline::Queue => ("it waited in the queue", "queue timeout", timeouts.queue_ms),
        Deadline::Attempt => ("its last attempt took", "attempt timeout", timeouts.attempt_ms),
        Deadline::Job => ("it took", "job timeout", timeouts.job_ms),
    };
    let span = span.map_or_default(|ms| format!(" of {ms} ms"));
    format!("{took} longer than its {timeout}{span}")
}

pub(crate) const fn cause(cause: StopCause) -> &'static str {
    match cause {
        StopCause::Cancel => "cancelled",
        StopCause::AttemptTimeout => "the attempt's timeout passed",
        StopCause::JobTimeout => "the job's timeout passed",
        StopCause::Drain => "the deadline of its node's drain passed; it runs again elsewhere",
        StopCause::Wait => "the job waits for its steps, and begins again when they have ended",
    }
}

/// A number of tasks, in words.
pub(crate) fn tasks(count: u32) -> String {
    if count == 1 { "1 task".into() } else { format!("{count} tasks") }
}

/// A number of steps, in words.
fn steps(count: u32) -> String {
    if count == 1 { "1 of its steps".into() } else { format!("{count} of its steps") }
}

/// Says in words that this many tasks of an array are running.
pub(crate) fn tasks_run(count: u32) -> String {
    format!("{count} of its tasks {}", if count == 1 { "runs" } else { "run" })
}

pub(crate) fn failed(failure: &Failure) -> String {
    match failure {
        Failure::Tasks { failed: 1 } => "a task failed".into(),
        Failure::Tasks { failed } => format!("{failed} tasks failed"),
        Failure::Step { name } => format!("its step {name} failed"),
        Failure::Update { why } => why.clone(),
        Failure::LostTooOften => "its attempts were lost with their nodes too often".into(),
        Failure::Attempt(Exit::Code(code)) => format!("the command ended with exit code {code}"),
        Failure::Attempt(Exit::Signal(signal)) => format!("the command was ended by signal {signal}"),
        Failure::Attempt(Exit::NotStarted { message, .. }) => format!("the command could not be started: {message}"),
        Failure::Attempt(Exit::OutOfMemory) => OUT_OF_MEMORY.into(),
        Failure::SessionLost => "its node was lost or stopped, and the session has no `resume` command".into(),
        Failure::Attempt(Exit::Idle) => IDLE.into(),
        Failure::Attempt(Exit::GivenUp) => "its node gave it up".into(),
        Failure::Attempt(Exit::OutputFailed { message }) => format!("its node could not {message}"),
        Failure::Attempt(Exit::SaveFailed { message }) => format!("its files could not be saved: {message}"),
        Failure::Attempt(Exit::DirectoryFull { message }) => format!("directory_full: {message}"),
    }
}

fn node_name(placed: &Placed, names: &NodeNames) -> String {
    let unknown = || if placed.node == NO_NODE { "(cache)".to_owned() } else { format!("node-{}", placed.node.0) };
    names.get(&placed.node).cloned().unwrap_or_else(unknown)
}

/// A job or an array as a row, if it is kept.
pub(crate) fn summary_of(reading: &Reading, job: JobId) -> ApiResult<Option<JobSummary>> {
    if let Some(kept) = reading.array(job)? {
        return Ok(Some(array::summary(reading, &kept)));
    }
    let Some(record) = reading.job(job)? else { return Ok(None) };
    Ok(Some(list_row(reading, &record, &reading.names_of(last_node(&record).into_iter())?)))
}

/// The trace of a job, if this node sends spans or the job's caller has named one.
fn trace_view(about: &About, lineage: Option<Lineage>) -> Option<Box<TraceView>> {
    let lineage = lineage?;
    let sampler = about.tracer.as_ref().map(Tracer::sampler);
    let sampled = sampler.map(|sampler| sampler.samples(lineage)).or(lineage.caller.map(|(_, sampled)| sampled))?;
    let id = lineage.trace.to_string();
    let url = about.trace_url.as_ref().filter(|_| sampled).map(|url| url.replace(TRACE_ID, &id));
    Some(Box::new(TraceView { id, sampled, url }))
}
