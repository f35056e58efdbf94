//! The steps of a trial: the run of a past job, and the call of the score function. Each is `Err` with a reason if it can't run.

use quorla_api::{Function, JobId, JobRequest, Payload, TrialSide, as_json};
use quorla_ledger::{
    key::StateSource,
    record::JobRecord,
    spec::{Constraint, JobSpec, LabelRule},
    trial::{RUNS_TRIALS, TrialRun, TrialSources, TrialTerms},
};
use serde_json::json;

use super::{
    PRIORITY, STEP_MS_MAX, Trial,
    compare::{self, EXPIRED, Values},
};
use crate::{convert, reading::Reading, result::ApiResult};

/// R235: it has the input and the constraints of the past job, and none of its other settings.
pub(super) fn run(reading: &Reading, trial: &Trial, of: JobId) -> ApiResult<Result<JobSpec, String>> {
    let Some((record, past)) = reading.job(of)?.zip(reading.spec(of)?) else { return Ok(Err(EXPIRED.to_owned())) };
    if record.attempts.last().is_none_or(|attempt| attempt.cached_from().is_some()) {
        return Ok(Err("it has not run, or had its result from the cache".to_owned()));
    }
    if record.flow().is_some_and(|flow| flow.continued_as.is_some()) {
        return Ok(Err("it has continued as a new job".to_owned()));
    }
    let Some(state) = state_before(reading, &record)? else {
        return Ok(Err("the state that it has started with is no longer kept".to_owned()));
    };
    let function = record.demand.function().unwrap_or_default();
    let called = convert::function::constraint(&Function::named(function));
    let mut spec = call(trial, function, Payload::default());
    spec.demand.constraints.extend(past.demand.constraints.into_iter().filter(|it| it.label != called.label));
    // R236
    spec.demand.constraints.push(Constraint { label: RUNS_TRIALS.to_owned(), rule: LabelRule::Exists });
    let sources = sources(reading, record)?;
    let run = TrialRun { of, models: trial.plan.models.clone(), key: past.key, state, origin: past.origin, sources };
    let trial = Some(Box::new(TrialTerms::Run(Box::new(run))));
    Ok(Ok(JobSpec { program: past.program, context: past.context, trial, ..spec }))
}

pub(super) fn score(reading: &Reading, trial: &Trial, of: JobId, function: &str) -> ApiResult<Result<JobSpec, String>> {
    let pair = compare::pair(reading, trial, of, Values::Whole)?;
    if !pair.outcome.is_compared() {
        return Ok(Err("its run was not compared".to_owned()));
    }
    // Such a value is a file set, and its place in the ledger is empty.
    let has_large_input = reading.spec(of)?.is_some_and(|spec| spec.program.options.large_input.is_some());
    if has_large_input || [&pair.before.result, &pair.after.result].into_iter().flatten().any(Payload::is_empty) {
        return Ok(Err("its input or a result is too large".to_owned()));
    }
    // Values are passed on as they were written, with all digits of their numbers.
    let value = |value: Option<&Payload>| {
        String::from_utf8_lossy(&as_json(value.map(Payload::as_bytes).unwrap_or_default(), true)).into_owned()
    };
    let side = |side: &TrialSide| {
        let calls = side
            .calls
            .iter()
            .map(|it| format!(r#"{{"name":{},"input":{}}}"#, json!(it.name), value(it.input.as_ref())));
        format!(r#"{{"calls":[{}],"result":{}}}"#, calls.collect::<Vec<_>>().join(","), value(side.result.as_ref()))
    };
    let input = format!(
        r#"{{"outcome":{},"input":{},"before":{},"after":{}}}"#,
        json!(pair.outcome),
        value(pair.input.as_ref()),
        side(&pair.before),
        side(&pair.after)
    );
    Ok(Ok(call(trial, function, input.into_bytes().into())))
}

fn call(trial: &Trial, function: &str, input: Payload) -> JobSpec {
    let mut job = JobRequest::new(Vec::<String>::new()).queue(&trial.record.queue).priority(PRIORITY).stdin(input);
    job.function = Some(Function::named(function));
    job.timeouts.job_ms = Some(STEP_MS_MAX);
    let mut spec = convert::spec(job);
    spec.demand.team = trial.record.team();
    spec
}

/// The state that a call has got. The outer `None`: that version is no longer kept.
fn state_before(reading: &Reading, record: &JobRecord) -> ApiResult<Option<Option<Vec<u8>>>> {
    let Some((name, attempt)) = record.function_key().zip(record.attempts.last()) else { return Ok(Some(None)) };
    let versions = reading.key(name)?.unwrap_or_default().versions();
    for version in versions.clone().rev() {
        let Some(kept) = reading.state(name, version)? else { return Ok(None) };
        // Nothing else changes the state while the call has its key.
        if kept.at <= attempt.placed.at && kept.from != StateSource::Call(record.id) {
            return Ok(Some(kept.state));
        }
    }
    Ok((*versions.start() == 1).then_some(None))
}

fn sources(reading: &Reading, record: JobRecord) -> ApiResult<TrialSources> {
    let mut sources = TrialSources::default();
    let mut jobs: Vec<JobId> = reading.steps_from(record.step_list(), 0, usize::MAX)?.iter().map(|it| it.job).collect();
    let mut above = Some(record);
    while let Some(record) = above {
        sources.jobs.push(record.id);
        above = record.parent().map(|parent| reading.job(parent)).transpose()?.flatten();
    }
    jobs.extend(&sources.jobs);
    for job in jobs {
        if let Some((record, spec)) = reading.job(job)?.zip(reading.spec(job)?) {
            sources.add(&record, &spec);
        }
    }
    Ok(sources)
}
