//! Requests from the runs of trials (R237).

use quorla_api::{CallingAttempt, ReadLevel};
use quorla_ledger::spec::JobSpec;
use quorla_models::{ModelError, body_in_trial};
use quorla_node_http::openai::model_error;

use super::{ATTEMPT, job::patiently};
use crate::{handle::LedgerHandle, scope::Scope, step::calls::is_trial_run};

/// The body that is sent for this caller. That of any job but a run stays as it is.
pub(super) async fn body_for(
    ledger: &LedgerHandle,
    scope: Scope,
    caller: Option<CallingAttempt>,
    body: Vec<u8>,
) -> Result<Vec<u8>, ModelError> {
    let Some(CallingAttempt { job, .. }) = caller else { return Ok(body) };
    if !patiently(|| is_trial_run(ledger, ATTEMPT, job)).await.map_err(model_error)? {
        return Ok(body);
    }
    let reading = patiently(|| ledger.read(scope, ATTEMPT, ReadLevel::Linearizable)).await.map_err(model_error)?;
    // A job that the caller does not see is refused later.
    match reading.spec(job).map_err(model_error)?.as_ref().and_then(JobSpec::trial_run) {
        Some(run) => body_in_trial(&body, &run.models),
        None => Ok(body),
    }
}
