//! Keeps the secrets of a job out of the ledger when its program uses the API.
//!
//! What a worker reports for people is masked, like the output of a process. A call fails if its result or state has a secret,
//! and other changes are refused, because a masked value would do something other than the program asked for (R166). Live output
//! is masked where it is recorded.

use quorla_api::{
    CallEnd, CallOutcome, ErrorBody, ErrorCode, JobFailure, Payload, Request, StepRequest, codec::encode_body,
};
use quorla_client::worker::Failure;
use quorla_processes::mask::Mask;
use serde::de::IgnoredAny;

use crate::result::ApiResult;

/// A shorter value is no reason to refuse a request: it could be there by chance.
const REFUSED_BYTES_MIN: usize = 8;

/// Masks or refuses a request that contains a secret of its caller.
pub(crate) fn in_request(mask: Option<&Mask>, request: &mut Request) -> ApiResult<()> {
    let Some(mask) = mask else { return Ok(()) };
    match request {
        Request::ReportOutput(report) => report.output.iter_mut().for_each(|output| mask.hide_in(&mut output.text)),
        Request::ReportWork(report) => {
            // Its ends are masked by `in_end` when they are recorded.
            report.progress.iter_mut().for_each(|call| mask.hide_in(&mut call.progress.message));
        }
        // A failure is masked. A result is refused below, because the program continues with its own copy.
        Request::Step(StepRequest::Local(step)) if matches!(step.outcome, Some(CallOutcome::Failed { .. })) => {
            if let Some(CallOutcome::Failed { message, .. }) = &mut step.outcome {
                mask.hide_in(message);
            }
            step.failure.iter_mut().for_each(|failure| in_failure(mask, failure));
            return refuse_if_found(mask, request);
        }
        _ => return refuse_if_found(mask, request),
    }
    Ok(())
}

fn refuse_if_found(mask: &Mask, request: &Request) -> ApiResult<()> {
    if request.is_mutating() && encode_body(request).is_ok_and(|body| mask.finds(&body, REFUSED_BYTES_MIN)) {
        let message = format!("{}: the request contains the value of a secret of this job", request.describe());
        return Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint(
            "Pass the secret by its name, with `--secret VARIABLE=NAME`. Steps inherit the secrets of their job.",
        ));
    }
    Ok(())
}

fn in_failure(mask: &Mask, failure: &mut JobFailure) {
    let cause = failure.cause.iter_mut().flat_map(|cause| [&mut cause.r#type, &mut cause.message]);
    cause.chain([&mut failure.r#type, &mut failure.message]).for_each(|text| mask.hide_in(text));
    if failure.details.take_if(|details| !in_value(mask, details)).is_some() {
        failure.message.push_str(" [its details are left out: they contain a secret]");
    }
}

/// Masks the failure of a call. R166: fails a call whose result or state masking would change.
pub(crate) fn in_end(mask: &Mask, end: &mut CallEnd) {
    let has_secret = |value: &Payload| mask.apply(value.as_bytes()).is_some();
    end.failure.iter_mut().for_each(|failure| in_failure(mask, failure));
    end.progress.iter_mut().for_each(|progress| mask.hide_in(&mut progress.message));
    if let CallOutcome::Failed { message, .. } = &mut end.outcome {
        mask.hide_in(message);
    }
    let was_in_state = end.state.take_if(|state| has_secret(state)).is_some();
    let part = match &end.outcome {
        CallOutcome::Done(result) if has_secret(result) => "result",
        CallOutcome::Done(_) if was_in_state => "state",
        CallOutcome::Done(_) | CallOutcome::Failed { .. } | CallOutcome::GivenUp => return,
    };
    let message = format!(
        "the {part} contains the value of a secret of the worker. If that is not confidential: quorla secret set NAME --no-mask"
    );
    end.failure = Some(crate::view::failure::unfit_result(&message));
    end.outcome = CallOutcome::Failed { code: Failure::UNFIT, message };
}

/// Returns false if the value was JSON, and is not any more. That happens if a secret is a part of a number, for example.
fn in_value(mask: &Mask, value: &mut Payload) -> bool {
    let Some(masked) = mask.apply(value.as_bytes()) else { return true };
    let is_json = |bytes: &[u8]| serde_json::from_slice::<IgnoredAny>(bytes).is_ok();
    let is_whole = is_json(&masked) || !is_json(value.as_bytes());
    *value = masked.into();
    is_whole
}

#[cfg(test)]
mod tests {
    use quorla_api::{JobId, JobRequest, SecretValue, Submit};

    use super::*;

    fn mask() -> Mask {
        Mask::new([SecretValue::new("5432"), SecretValue::new("hunter2hunter2")].iter()).unwrap()
    }

    fn hidden(result: &str, state: &str) -> CallEnd {
        let outcome = CallOutcome::Done(result.into());
        let mut end = CallEnd { state: Some(state.into()), ..CallEnd::new(JobId::from_u128(1), 1, outcome) };
        in_end(&mask(), &mut end);
        end
    }

    #[test]
    fn a_call_fails_if_its_result_or_state_has_a_secret() {
        let end = hidden(r#""db""#, "[1]");
        assert_eq!((end.outcome, end.state), (CallOutcome::Done(r#""db""#.into()), Some("[1]".into())));
        for end in [hidden(r#""db:5432""#, "1"), hidden("1", r#"["hunter2hunter2"]"#), hidden("5432", "[5432]")] {
            assert!(matches!(end.outcome, CallOutcome::Failed { code: Failure::UNFIT, .. }), "{end:?}");
            assert!(end.state.is_none_or(|state| state.as_bytes() == b"1"));
        }
    }

    #[test]
    fn only_a_long_secret_is_a_reason_to_refuse() {
        for (argument, is_refused) in [("5432", false), ("-phunter2hunter2", true), ("hunter2", false)] {
            let submit = Submit { job_id: JobId::from_u128(1), job: JobRequest::new(["psql", argument]) };
            assert_eq!(in_request(Some(&mask()), &mut Request::Submit(Box::new(submit))).is_err(), is_refused);
        }
    }
}
