//! Converts structured failures to and from the ledger's form, and adds clean-up and local steps to views.

use quorla_api::{JobFailure, JobState as Shown, JobView};
use quorla_client::worker::Failure;
use quorla_ledger::{
    outcome::{Exit, RetryAdvice},
    record::{JobRecord, JobState},
    step::{CleanUp, CleanUpStage, FailedUndo, Occasion, StepList, StepRecord},
    tables,
    units::Millis,
};

use crate::{reading::Reading, result::ApiResult};

/// The exit codes of `quorla job run` for jobs that have none of their own.
const TIMED_OUT: u8 = 124;
const FAILED: u8 = 125;
const CANCELLED: u8 = 130;
/// Shells add it to the number of a signal.
const SIGNALLED: i32 = 128;

/// The failure of a call whose result can't be recorded. Another attempt would fail in the same way.
pub(crate) fn unfit_result(message: &str) -> Box<JobFailure> {
    let code = Failure::UNFIT;
    let message = message.to_owned();
    Box::new(JobFailure { code, message, retry: false, ..JobFailure::default() })
}

/// The failure's advice on whether to retry.
pub(crate) fn advice(failure: Option<&JobFailure>) -> RetryAdvice {
    match failure {
        Some(JobFailure { retry: false, .. }) => RetryAdvice::Never,
        Some(JobFailure { retry_after_ms: Some(ms), .. }) => RetryAdvice::After(Millis(*ms)),
        _ => RetryAdvice::ByPolicy,
    }
}

/// Adds the failure of a job to its view, the result of a local step, and a clean-up step that has failed.
pub(super) fn complete(
    reading: &Reading,
    record: &JobRecord,
    list: Option<&StepList>,
    shown: &mut JobView,
) -> ApiResult<()> {
    let has_failed = matches!(record.state, JobState::Failed { .. } | JobState::BackingOff { .. });
    let has_shape = record.is_local() || (has_failed && record.demand.calls_function());
    let fence = record.result_fence().filter(|_| has_shape);
    let tails = fence.map_or(Ok(None), |fence| reading.tails(record.id, fence))?.unwrap_or_default();
    if record.is_local() && has_failed {
        let message = String::from_utf8_lossy(&tails.stderr.bytes);
        shown.reason = message.lines().find(|line| !line.trim().is_empty()).map(str::to_owned);
    } else if record.is_local() && record.has_succeeded() {
        shown.result = Some(tails.stdout.bytes.into());
    }
    if has_failed || (record.state.is_ended() && !record.has_succeeded()) {
        shown.failure = tails.failure.or_else(|| Some(Box::new(plain(record, shown))));
    }
    let notes = list.filter(|list| list.holder == record.id).and_then(|list| list.notes.as_ref());
    if let Some(step) = notes.and_then(|notes| notes.failed_clean_up.as_ref()).filter(|_| record.state.is_ended()) {
        let before = shown.reason.take().map_or_default(|reason| format!("{reason}; "));
        shown.reason = Some(format!("{before}its clean-up step {step} failed"));
    }
    for undo in notes.iter().filter(|_| record.state.is_ended()).flat_map(|notes| &notes.failed_undos) {
        let id = undo.job.to_string();
        let words = format!("{}, see job {id}", not_undone(undo));
        // A function passes on the failure of its step, which may name the undo already.
        if let Some(failure) = shown.failure.as_mut().filter(|failure| !failure.message.contains(&id)) {
            failure.message = format!("{}; {words}", failure.message);
        }
        // The failure stays as it is, because a program may have acted on it.
        let step: Option<StepRecord> = reading.record(&tables::step(undo.list, undo.number))?;
        if step
            .filter(|step| step.job == undo.step_job)
            .and_then(|step| step.marks)
            .is_some_and(|marks| marks.is_undone)
        {
            add_reason(shown, &format!("the step {} was undone later, by a retry of its undo", undo.step_name));
        } else if !shown.reason.as_ref().is_some_and(|reason| reason.contains(&id)) {
            add_reason(shown, &words);
        }
    }
    if is_mended(reading, record)? {
        add_reason(shown, "a retry has undone its step since");
    }
    Ok(())
}

/// Whether this is an undo that has not succeeded, but whose retry has.
pub(crate) fn is_mended(reading: &Reading, record: &JobRecord) -> ApiResult<bool> {
    let occasion = record.clean_up().map(|clean_up| clean_up.occasion);
    let (Some(Occasion::Undo { step }), Some(of)) = (occasion, record.step_of()) else { return Ok(false) };
    let step: Option<StepRecord> = reading.record(&tables::step(of.list, step))?;
    let marks = step.and_then(|step| step.marks);
    Ok(!record.has_succeeded() && marks.is_some_and(|marks| marks.undo == Some(of.number) && marks.is_undone))
}

fn add_reason(shown: &mut JobView, words: &str) {
    shown.reason = Some(shown.reason.take().map_or_else(|| words.to_owned(), |reason| format!("{reason}; {words}")));
}

/// What a person must know about an undo that has failed.
pub(crate) fn not_undone(undo: &FailedUndo) -> String {
    let step = &undo.step_name;
    match undo.is_unknown {
        true => format!("the step {step} was interrupted and not undone: it is unknown whether it has taken effect"),
        false => format!("the undo of the step {step} failed"),
    }
}

/// The failure of a job that has reported none.
fn plain(record: &JobRecord, shown: &JobView) -> JobFailure {
    let last = shown.attempts.last();
    let code = last.and_then(|last| last.exit_code.or(last.signal.map(|signal| signal + SIGNALLED)));
    let (state, code) = match &record.state {
        JobState::Cancelled { .. } => (Shown::Cancelled, CANCELLED),
        JobState::DeadlineExceeded { .. } => (Shown::DeadlineExceeded, TIMED_OUT),
        JobState::Failed { failure: quorla_ledger::outcome::Failure::Attempt(Exit::Code(code)), .. } => {
            (Shown::Failed, *code)
        }
        _ => (Shown::Failed, code.and_then(|code| u8::try_from(code).ok()).filter(|code| *code > 0).unwrap_or(FAILED)),
    };
    let message = shown.reason.clone().unwrap_or_else(|| format!("it has ended as {state}"));
    JobFailure { r#type: state.as_str().to_owned(), message, code, ..JobFailure::default() }
}

/// Whether this is a clean-up step whose condition was not met.
pub(super) fn is_skipped(record: &JobRecord) -> bool {
    record.clean_up().is_some_and(|clean_up| clean_up.stage == CleanUpStage::Skipped)
}

/// Why a clean-up step waits, or was skipped.
pub(super) fn reason_of_clean_up(record: &JobRecord) -> Option<&'static str> {
    let CleanUp { occasion, .. } = record.clean_up()?;
    match occasion {
        Occasion::End if record.is_held_for_end() => Some("it runs when its job ends"),
        Occasion::Failure if record.is_held_for_end() => Some("it runs if its job fails"),
        Occasion::Undo { .. } if record.is_held_for_end() => Some("it undoes a step if its job does not succeed"),
        Occasion::Announced if record.is_held_for_end() => Some("it has begun in the process of its job"),
        Occasion::Undo { .. } if is_skipped(record) => Some("it was skipped, because there was nothing to undo"),
        _ if is_skipped(record) => Some("it was skipped, because its job did not fail"),
        _ => None,
    }
}
