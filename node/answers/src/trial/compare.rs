//! Compares a past job with its run. Nothing of this is stored, so an erasure or the retention leaves no report behind (R239).

use quorla_api::{FilesDigest, JobId, Payload, TrialCall, TrialOutcome, TrialPair, TrialSide, json::canonical};
use quorla_ledger::{
    record::{JobRecord, JobState},
    step::LOCAL,
};
use serde_json::Value;

use super::{Trial, run_name, score_name};
use crate::{
    reading::Reading,
    result::ApiResult,
    step::{
        calls::{Calls, pair_up},
        run::output_of,
    },
};

pub(super) const EXPIRED: &str = "the past job is no longer kept";
/// With these, the report of a pair fits into one reply.
const CALLS_SHOWN_MAX: usize = 500;
const ARGUMENTS_SHOWN_BYTES_MAX: usize = 2 * 1024;
const VALUE_SHOWN_BYTES_MAX: usize = 128 * 1024;

/// Which calls, inputs and results a pair has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Values {
    None,
    /// The beginning of each.
    Shown {
        has_inputs: bool,
    },
    Whole,
}

/// One of the two jobs of a pair.
struct Side {
    record: JobRecord,
    steps: Calls,
    /// For each of its calls, whether the other job has made it too.
    matched: Vec<bool>,
    /// If it has succeeded. It is empty if it is a file set.
    result: Option<Payload>,
}

pub(super) fn pair(reading: &Reading, trial: &Trial, job: JobId, values: Values) -> ApiResult<TrialPair> {
    let run = trial.steps.get(&run_name(job));
    let uncompared = |outcome: TrialOutcome, why: &str| TrialPair {
        job,
        run: run.map(|run| run.id),
        outcome,
        detail: Some(why.to_owned()),
        score_permille: None,
        input: None,
        before: TrialSide::default(),
        after: TrialSide::default(),
    };
    let (past, run) = match (reading.job(job)?, run) {
        (None, _) => return Ok(uncompared(TrialOutcome::NotTried, EXPIRED)),
        (_, None) => return Ok(uncompared(TrialOutcome::Unfinished, "it has not started")),
        (_, Some(run)) if run.is_local() => return Ok(uncompared(TrialOutcome::NotTried, &why_not_run(reading, run)?)),
        (Some(past), Some(run)) => (past, run.clone()),
    };
    let mut before = Side::of(reading, past)?;
    let mut after = Side::of(reading, run)?;
    for (made, recorded) in pair_up(&before.steps.identities(), &after.steps.identities()).into_iter().enumerate() {
        if let Some(recorded) = recorded {
            before.matched[recorded] = true;
            after.matched[made] = true;
        }
    }
    let (outcome, mut detail) = outcome(&before, &after);
    let mut score_permille = None;
    if let Some(score) = trial.steps.get(&score_name(job)).filter(|it| outcome.is_compared() && it.state.is_ended()) {
        score_permille = result_of(reading, score)?.and_then(|result| permille(result.as_bytes()));
        if score.is_local() {
            detail = Some(format!("no score: {}", why_not_run(reading, score)?));
        } else if score_permille.is_none() {
            detail = Some(format!("no score: job {} has not returned true, false or a number from 0 to 1", score.id));
        }
    }
    Ok(TrialPair {
        job,
        run: Some(after.record.id),
        outcome,
        detail,
        score_permille,
        input: values.input(reading, job, VALUE_SHOWN_BYTES_MAX)?,
        before: before.shown(reading, values)?,
        after: after.shown(reading, values)?,
    })
}

/// The texts have no arguments, because they need no permission.
fn outcome(before: &Side, after: &Side) -> (TrialOutcome, Option<String>) {
    let run = &after.record;
    let told = |outcome: TrialOutcome, text: &str| (outcome, Some(text.to_owned()));
    // What a function does after such a refusal says nothing about the change. A wait for a budget is no refusal.
    if run.attempts.iter().any(|attempt| attempt.budget_met.as_ref().is_some_and(|met| !met.waits)) {
        return told(TrialOutcome::Unfinished, "a budget had no room for one of its requests");
    }
    if let Some((number, name)) = after.first_unmatched() {
        let has_name = before.steps.calls.iter().any(|call| call.identity.name == name);
        let how = if has_name { "has other arguments, or is repeated" } else { "is new" };
        return told(TrialOutcome::OtherCalls, &format!("call {number}, {name}, {how}"));
    }
    match run.state {
        JobState::Failed { .. } if before.record.has_succeeded() => {
            told(TrialOutcome::OtherResult, "the run has failed")
        }
        JobState::Succeeded { .. } | JobState::Failed { .. } => match before.first_unmatched() {
            Some((number, name)) => told(TrialOutcome::OtherCalls, &format!("call {number}, {name}, is left out")),
            None if before.result_identity() == after.result_identity() => (TrialOutcome::Same, None),
            None => (TrialOutcome::OtherResult, None),
        },
        JobState::Cancelled { .. } => told(TrialOutcome::Unfinished, "the run was cancelled"),
        JobState::DeadlineExceeded { .. } => told(TrialOutcome::Unfinished, "the run has taken too long"),
        _ => told(TrialOutcome::Unfinished, "the run has not ended"),
    }
}

impl Side {
    fn of(reading: &Reading, record: JobRecord) -> ApiResult<Self> {
        let steps = Calls::of(reading, &record, None)?;
        Ok(Self { matched: vec![false; steps.calls.len()], result: result_of(reading, &record)?, steps, record })
    }

    /// Its number, from 1, and its name.
    fn first_unmatched(&self) -> Option<(usize, &str)> {
        let at = self.matched.iter().position(|is_matched| !is_matched)?;
        Some((at + 1, self.steps.calls[at].identity.name.as_str()))
    }

    fn result_identity(&self) -> Option<(Vec<u8>, Option<FilesDigest>)> {
        let result = self.result.as_ref()?.as_bytes();
        let large = self.record.saved().and_then(|saved| saved.large_result);
        Some((canonical(result).map_or_else(|| result.to_vec(), String::into_bytes), large))
    }

    /// Steps are not run again, so only the job's own requests count.
    fn shown(self, reading: &Reading, values: Values) -> ApiResult<TrialSide> {
        let mut side = TrialSide { has_succeeded: self.record.has_succeeded(), ..TrialSide::default() };
        for request in &self.steps.requests {
            side.cost += reading.cost_of(request.id)?.map_or_default(|cost| cost.amount);
            side.model_ms += request.state.ended_at().map_or(0, |at| at.since(request.submitted_at).0);
        }
        // The requests of a function that must not run twice are no steps.
        if self.steps.requests.is_empty() && self.steps.calls.is_empty() {
            side.cost = reading.cost_of(self.record.id)?.map_or_default(|cost| cost.amount);
        }
        let calls_max = match values {
            Values::None => return Ok(side),
            Values::Shown { .. } => CALLS_SHOWN_MAX,
            Values::Whole => usize::MAX,
        };
        for (call, is_matched) in self.steps.calls.into_iter().zip(self.matched).take(calls_max) {
            let input = values.input(reading, call.record.id, ARGUMENTS_SHOWN_BYTES_MAX)?;
            side.calls.push(TrialCall { job: call.record.id, name: call.identity.name, input, is_matched });
        }
        side.result = self.result.map(|result| values.cut(result, VALUE_SHOWN_BYTES_MAX));
        Ok(side)
    }
}

impl Values {
    fn input(self, reading: &Reading, job: JobId, bytes_max: usize) -> ApiResult<Option<Payload>> {
        if matches!(self, Self::None | Self::Shown { has_inputs: false }) {
            return Ok(None);
        }
        Ok(reading.spec(job)?.map(|spec| self.cut(spec.program.stdin, bytes_max)))
    }

    fn cut(self, value: Payload, bytes_max: usize) -> Payload {
        if self == Self::Whole || value.len() <= bytes_max {
            return value;
        }
        [&value.as_bytes()[..bytes_max], b" [cut]".as_slice()].concat().into()
    }
}

fn result_of(reading: &Reading, record: &JobRecord) -> ApiResult<Option<Payload>> {
    if !record.has_succeeded() {
        return Ok(None);
    }
    let is_large = record.saved().is_some_and(|saved| saved.large_result.is_some());
    Ok(Some(output_of(reading, record)?.filter(|_| !is_large).map_or_default(|output| output.bytes)))
}

/// The reason in the failed local step that stands for a run or a score.
fn why_not_run(reading: &Reading, step: &JobRecord) -> ApiResult<String> {
    Ok(String::from_utf8_lossy(&reading.tails(step.id, LOCAL)?.unwrap_or_default().stderr.bytes).into_owned())
}

/// It is rounded down, so that no score passes by rounding.
fn permille(score: &[u8]) -> Option<u16> {
    let score = match serde_json::from_slice::<Value>(score).ok()? {
        Value::Bool(passes) => f64::from(u8::from(passes)),
        other => other.as_f64().filter(|score| *score <= 1.0)?,
    };
    (0..=1000_u16).rev().find(|permille| f64::from(*permille) / 1000.0 <= score)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_score_is_a_boolean_or_a_number_from_0_to_1() {
        let scores = ["true", "false", "1", "0.7", "0.4999", "-0.1", "7", "null", r#""yes""#];
        let expected = [Some(1000), Some(0), Some(1000), Some(700), Some(499), None, None, None, None];
        assert_eq!(scores.map(|score| permille(score.as_bytes())), expected);
    }
}
