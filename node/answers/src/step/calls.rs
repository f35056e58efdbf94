//! The calls of a job, as a trial compares them, and the recorded results that the steps of a trial's run get (R235).

use quorla_api::{AWAKE, JobId, JobRequest, Question, ReadLevel, is_stop, json::canonical};
use quorla_ledger::{
    command::{Command, LocalEnd, Request, RequestStep, StepKind, StepTerms},
    outcome::{Exit, Failure, Tail, Tails},
    record::{JobRecord, JobState},
    spec::JobSpec,
    step::{Occasion, StepRecord, input_digest},
    units::{Bytes, Millis},
};

use super::{question, run::output_of};
use crate::{convert, handle::LedgerHandle, reading::Reading, refuse, result::ApiResult, scope::Scope};

/// Adapters name the step of a tool `tool/NAME/ID`. Each model chooses other ids.
const TOOL: &str = "tool/";
/// How the names of the steps begin that libraries record for themselves.
const OF_LIBRARIES: [&str; 2] = ["quorla timer ", "generated defaults"];
/// How the fingerprint of a request to a model begins if a step encloses it: in Python, and in TypeScript.
const WITHIN_STEP: [&str; 2] = ["inner@", "gG8rs7WPkECRUmVI2KV1g"];
const NOT_RECORDED: &str = "it has made a call that was not recorded";

/// A step other than a request to a model.
pub(crate) struct Call {
    pub(crate) identity: Identity,
    pub(crate) record: JobRecord,
}

/// What a call does, and its place among the steps of its job.
#[derive(Clone)]
pub(crate) struct Identity {
    /// For a tool, without the id of the call.
    pub(crate) name: String,
    digests: [[u8; 16]; 2],
    step: (String, u32),
}

/// The steps of a job, without undos and those of libraries.
#[derive(Default)]
pub(crate) struct Calls {
    pub(crate) calls: Vec<Call>,
    /// The requests to models that are not made within another step.
    pub(crate) requests: Vec<JobRecord>,
}

/// A step of a run, as the ledger may record it.
pub(super) struct Replayed {
    pub(super) step: RequestStep,
    /// Whether the past job has made no such call.
    pub(super) is_new: bool,
}

impl Identity {
    /// `digests` are those of the step's input and terms.
    fn of(name: &str, count: u32, spec: &JobSpec, digests: [[u8; 16]; 2]) -> Self {
        let step = (name.to_owned(), count);
        let Some(tool) = tool_in(name) else { return Self { name: name.to_owned(), digests, step } };
        // A local step has its name as its command, so the digest of its input covers the id of the call.
        let command = Some(spec.program.command.as_slice()).filter(|command| *command != [name]).unwrap_or_default();
        let stdin = spec.program.stdin.as_bytes();
        let input = input_digest(command, canonical(stdin).as_ref().map_or(stdin, String::as_bytes));
        Self { name: format!("{TOOL}{tool}"), digests: [input, digests[1]], step }
    }

    fn may_equal(&self, step: &StepRecord) -> bool {
        match tool_in(&step.name) {
            None => step.name == self.name && step.input == self.digests[0],
            tool => tool == tool_in(&self.name),
        }
    }
}

impl Calls {
    /// With `like`, it reads only the jobs of the steps that may equal that call.
    pub(crate) fn of(reading: &Reading, job: &JobRecord, like: Option<&Identity>) -> ApiResult<Self> {
        let mut all = Self::default();
        let steps = reading.steps_from(job.step_list(), 0, usize::MAX)?;
        for step in steps.iter().filter(|step| like.is_none_or(|call| call.may_equal(step))) {
            let Some(record) = reading.job(step.job)? else { continue };
            let marks = step.marks.as_ref();
            let is_undo = record.clean_up().is_some_and(|clean_up| matches!(clean_up.occasion, Occasion::Undo { .. }));
            if record.demand.is_model_request() {
                let fingerprint = marks.and_then(|it| it.fingerprint.as_deref()).unwrap_or_default();
                let is_inner = WITHIN_STEP.iter().any(|start| fingerprint.starts_with(start));
                all.requests.extend((!is_inner).then_some(record));
            } else if !is_undo && !is_of_library(&step.name) {
                let spec = reading.spec(step.job)?.unwrap_or_default();
                let digests = [step.input, marks.map_or([0; 16], |it| it.terms)];
                all.calls.push(Call { identity: Identity::of(&step.name, step.count, &spec, digests), record });
            }
        }
        Ok(all)
    }

    pub(crate) fn identities(&self) -> Vec<Identity> {
        self.calls.iter().map(|call| call.identity.clone()).collect()
    }
}

/// For each call that a run has made, the position of its recorded one. Each is used once. Later calls change nothing about
/// earlier ones.
pub(crate) fn pair_up(recorded: &[Identity], made: &[Identity]) -> Vec<Option<usize>> {
    let mut unused: Vec<usize> = (0..recorded.len()).collect();
    let take = |call: &Identity| {
        let is_equal = |at: usize| recorded[at].name == call.name && recorded[at].digests == call.digests;
        // Equal calls that are made at the same time arrive in any order.
        let in_place = unused.iter().position(|at| is_equal(*at) && recorded[*at].step == call.step);
        let found = in_place.or_else(|| unused.iter().position(|at| is_equal(*at)))?;
        Some(unused.remove(found))
    };
    made.iter().map(take).collect()
}

/// Whether a running job is a run of a trial.
pub(crate) async fn is_trial_run(ledger: &LedgerHandle, attempt: &str, job: JobId) -> ApiResult<bool> {
    let look = || ledger.inspect(|ledger| ledger.running(job).map(|record| record.trial_of().is_some()));
    if look().is_none() {
        // This replica may not know yet that the job runs.
        ledger.reach(attempt, ReadLevel::Linearizable).await?;
    }
    Ok(look().unwrap_or(false))
}

/// A step that has failed with this message, without running.
pub(crate) fn failed_with(message: &str) -> StepKind {
    let tails = Tails { stderr: Tail { bytes: message.into(), ..Tail::default() }, ..Tails::default() };
    ended(1, tails, None)
}

pub(super) fn is_of_library(name: &str) -> bool {
    is_stop(name) || OF_LIBRARIES.iter().any(|start| name.starts_with(start))
}

/// Turns the request of a run into one that runs nothing, and has the outcome of the recorded call.
pub(super) fn replay(reading: &Reading, attempt: &str, asked: RequestStep) -> ApiResult<Replayed> {
    let job = |id: JobId| reading.job(id)?.ok_or_else(|| refuse::unknown_job(attempt, id));
    let run = job(asked.requester.job)?;
    let StepTerms { digest, fingerprint, kind, .. } = *asked.terms.clone().unwrap_or_default();
    let identity = Identity::of(&asked.name, asked.count, &asked.spec, [asked.input, digest]);
    let recorded = Calls::of(reading, &job(run.trial_of().unwrap_or(run.id))?, Some(&identity))?;
    let mut made = Calls::of(reading, &run, Some(&identity))?.identities();
    // The run may repeat a request, or begin again.
    made.truncate(made.iter().position(|known| known.step == identity.step).unwrap_or(made.len()));
    made.push(identity);
    let found = pair_up(&recorded.identities(), &made).pop().flatten().map(|at| &recorded.calls[at].record);
    let timer = |within_ms: Option<u64>| {
        Some(question::kept(Question { answers: vec![AWAKE.to_owned()], within_ms, ..Question::default() }))
    };
    let (kind, question) = match (found, kind) {
        (None, _) => (failed_with(NOT_RECORDED), None),
        (Some(_), StepKind::AtEnd | StepKind::AtFailure) => (ended(0, Tails::default(), None), None),
        // A step that has lost a race, such as the timer of a timeout, must not end before the others.
        (Some(JobRecord { state: JobState::Cancelled { .. }, .. }), StepKind::Job) => (StepKind::Job, timer(None)),
        (Some(JobRecord { state: JobState::DeadlineExceeded { .. }, .. }), StepKind::Job) => {
            (StepKind::Job, timer(Some(1)))
        }
        (Some(record), _) => (copy_of_end(reading, record)?, None),
    };
    let own = &asked.spec.program;
    let command = if own.command.is_empty() { vec![asked.name.clone()] } else { own.command.clone() };
    let spec = convert::spec(JobRequest::new(command).name(&asked.name).stdin(own.stdin.clone()));
    let terms = Some(Box::new(StepTerms { digest, fingerprint, kind, ..StepTerms::default() }));
    Ok(Replayed { step: RequestStep { spec, question, terms, ..asked }, is_new: found.is_none() })
}

/// Ends a run that has made a new call. Otherwise its function could catch the failure, and go on with it.
pub(super) async fn end_run(ledger: &LedgerHandle, scope: Scope, attempt: &str, job: JobId) -> ApiResult<()> {
    let Some(principal) = ledger.inspect(|ledger| ledger.running(job).map(|run| run.principal)) else { return Ok(()) };
    let request = Request { principal, ..scope.request(JobId::from_parts(ledger.time().0, rand::random()), None) };
    // A refusal means that it has ended meanwhile.
    ledger.propose(attempt, &Command::Cancel { request, job, reason: Some(NOT_RECORDED.to_owned()) }).await.map(drop)
}

fn tool_in(step: &str) -> Option<&str> {
    step.strip_prefix(TOOL)?.split('/').next()
}

fn copy_of_end(reading: &Reading, record: &JobRecord) -> ApiResult<StepKind> {
    let tails = record.result_fence().map(|fence| reading.tails(record.id, fence)).transpose()?;
    let mut tails = tails.flatten().unwrap_or_default();
    let code = match &record.state {
        JobState::Succeeded { .. } => {
            let output = output_of(reading, record)?.unwrap_or_default();
            tails.stdout = Tail { bytes: output.bytes.into_bytes(), dropped: Bytes(output.bytes_omitted) };
            0
        }
        JobState::Failed { failure: Failure::Attempt(Exit::Code(code)), .. } => (*code).max(1),
        _ => 1,
    };
    Ok(ended(code, tails, record.saved().cloned().map(Box::new)))
}

fn ended(code: u8, tails: Tails, saved: Option<Box<quorla_api::Saved>>) -> StepKind {
    StepKind::Local(Some(Box::new(LocalEnd { code, tails, wall: Millis(0), saved })))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each is the name of a step, its count, and its input.
    fn calls(steps: &[(&str, u32, &str)]) -> Vec<Identity> {
        let identity = |(name, count, input): &(&str, u32, &str)| {
            Identity::of(name, *count, &convert::spec(JobRequest::new([*name]).stdin(*input)), [[0; 16]; 2])
        };
        steps.iter().map(identity).collect()
    }

    #[test]
    fn a_tool_is_matched_once_by_its_name_and_arguments_whatever_the_id_of_its_call() {
        let recorded = calls(&[("tool/find/a", 0, r#"{"x": 1, "y": 2}"#), ("tool/refund/b", 0, "7")]);
        let made = calls(&[
            ("tool/refund/c", 0, "8"),
            ("tool/pay/b", 0, "7"),
            ("tool/refund/d/e", 0, "7"),
            ("tool/refund/f", 0, "7"),
            ("tool/find/g", 0, r#"{"y":2,"x":1}"#),
        ]);
        assert_eq!(pair_up(&recorded, &made), [None, None, Some(1), None, Some(0)]);
    }

    #[test]
    fn equal_calls_get_their_own_results_in_whichever_order_they_arrive() {
        let recorded = calls(&[("roll", 0, "null"), ("roll", 1, "null")]);
        assert_eq!(pair_up(&recorded, &calls(&[("roll", 1, "null"), ("roll", 0, "null")])), [Some(1), Some(0)]);
    }
}
