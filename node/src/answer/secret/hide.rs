//! Keeps the secrets of a job out of the ledger when its program uses the API.
//!
//! What a worker reports is masked, like the output of a process. Other changes are refused, because a masked command
//! or input would do something else than the program asked for. Live output is masked where it is recorded.

use quorla_actors::process::mask::Mask;
use quorla_client::{
    CallEnd, CallOutcome, ErrorBody, ErrorCode, Payload, Request, codec::encode_body, worker::Failure,
};
use serde::de::IgnoredAny;

/// A shorter value is no reason to refuse a request: it could be there by chance.
const REFUSED_BYTES_MIN: usize = 8;

/// Masks or refuses a request that contains a secret of its caller.
pub(in crate::answer) fn in_request(mask: Option<&Mask>, request: &mut Request) -> Result<(), ErrorBody> {
    let Some(mask) = mask else { return Ok(()) };
    match request {
        Request::ReportOutput(report) => report.output.iter_mut().for_each(|output| in_text(mask, &mut output.text)),
        Request::ReportWork(report) => {
            report.ends.iter_mut().for_each(|end| in_end(mask, end));
            report.progress.iter_mut().for_each(|call| in_text(mask, &mut call.progress.message));
        }
        _ if request.is_mutating() && encode_body(request).is_ok_and(|body| mask.finds(&body, REFUSED_BYTES_MIN)) => {
            let message = format!("{}: the request contains the value of a secret of this job", request.describe());
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint(
                "Pass the secret by its name, with `--secret VARIABLE=NAME`. Steps inherit the secrets of their job.",
            ));
        }
        _ => {}
    }
    Ok(())
}

fn in_end(mask: &Mask, end: &mut CallEnd) {
    let is_state_whole = end.state.as_mut().is_none_or(|state| in_value(mask, state));
    let is_broken = match &mut end.outcome {
        CallOutcome::Done(result) => !(in_value(mask, result) && is_state_whole),
        CallOutcome::Failed { message, .. } => {
            in_text(mask, message);
            false
        }
        CallOutcome::GivenUp => false,
    };
    if is_broken {
        let message = "the result or the state contains a secret of the worker, and is not valid JSON without it";
        end.outcome = CallOutcome::Failed { code: Failure::UNFIT, message: message.to_owned() };
    }
}

/// Returns false if the value was JSON, and is not any more. That happens if a secret is a part of a number, for example.
fn in_value(mask: &Mask, value: &mut Payload) -> bool {
    let Some(masked) = mask.apply(value.as_bytes()) else { return true };
    let is_json = |bytes: &[u8]| serde_json::from_slice::<IgnoredAny>(bytes).is_ok();
    let is_whole = is_json(&masked) || !is_json(value.as_bytes());
    *value = masked.into();
    is_whole
}

fn in_text(mask: &Mask, text: &mut String) {
    if let Some(masked) = mask.apply(text.as_bytes()) {
        *text = String::from_utf8_lossy(&masked).into_owned();
    }
}

#[cfg(test)]
mod tests {
    use quorla_client::{JobId, JobRequest, SecretValue, Submit};

    use super::*;

    fn mask() -> Mask {
        Mask::new([SecretValue::new("5432"), SecretValue::new("hunter2hunter2")].iter()).unwrap()
    }

    fn hidden(result: &str, state: &str) -> CallEnd {
        let outcome = CallOutcome::Done(result.into());
        let mut end = CallEnd { job: JobId::from_u128(1), fence: 1, outcome, wall_ms: 0, state: Some(state.into()) };
        in_end(&mask(), &mut end);
        end
    }

    #[test]
    fn a_call_fails_if_masking_breaks_its_result_or_state() {
        let end = hidden(r#""db:5432""#, r#"["hunter2hunter2"]"#);
        assert_eq!((end.outcome, end.state), (CallOutcome::Done(r#""db:***""#.into()), Some(r#"["***"]"#.into())));
        for end in [hidden("5432", "1"), hidden("1", "[5432]")] {
            assert!(matches!(end.outcome, CallOutcome::Failed { code: Failure::UNFIT, .. }), "{end:?}");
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
