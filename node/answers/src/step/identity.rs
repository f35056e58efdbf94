//! The digests by which the ledger tells whether a program still asks for the same step (R33).
//!
//! They cover what a step does. How it runs, such as its attempts, timeouts or a function's version, may change with the code.
//! Stored digests are compared with new ones, so the result for a given request must never change.

use std::collections::BTreeSet;

use quorla_api::{JobRequest, Question, json::canonical as exact};
use quorla_ledger::{command::StepKind, spec::JobSpec, step::input_digest};
use serde_json::{Value, json};

/// [`input`] may round a number that has this many digits, counting its point.
const ROUNDED_DIGITS_MIN: usize = 17;

/// Covers the command and the input. The order of keys in JSON doesn't matter.
pub(super) fn input(spec: &JobSpec, is_json: bool) -> [u8; 16] {
    input_digest(&spec.program.command, &canonical(spec.program.stdin.as_bytes(), is_json))
}

/// Covers the other terms, except the key. R72: it is computed before the step inherits anything.
pub(super) fn terms(job: &JobRequest, kind: &StepKind, question: Option<&Question>) -> [u8; 16] {
    let kind = match kind {
        StepKind::Job if question.is_some() => "question",
        StepKind::Job => "now",
        StepKind::AtEnd => "end",
        StepKind::AtFailure => "failure",
        StepKind::Local(_) => "local",
    };
    let set = |words: &[String]| json!(words.iter().collect::<BTreeSet<_>>());
    let constraints: Vec<String> = job.constraints.iter().map(ToString::to_string).collect();
    let files: Vec<Value> = job.files.iter().map(|files| json!([files.set, files.under])).collect();
    let terms = [
        ("kind", json!([kind, job.function.is_some()])),
        ("env", json!(job.env)),
        ("secrets", json!(job.secrets)),
        ("working_directory", json!(job.working_directory)),
        ("run_as", json!(job.run_as)),
        ("constraints", set(&constraints)),
        // The same key in another queue is another key.
        ("queue", json!(job.key.as_ref().map(|_| &job.queue))),
        ("answers", question.map_or(Value::Null, |question| set(&question.answers))),
        ("answered_by", question.map_or(Value::Null, |question| set(&question.answered_by))),
        ("event", json!(question.and_then(|question| question.event.as_ref()))),
        ("files", json!(files)),
        ("save", set(&job.save)),
        ("workspace", json!(job.workspace)),
        ("large_input", json!(job.large_input)),
        ("sandbox", json!(job.is_sandboxed().then_some(job.network))),
        ("hosts", json!(job.hosts.iter().collect::<BTreeSet<_>>())),
        ("allow_functions", set(&job.allow_functions)),
        // By its name, so that the step is the same when the name stands for another image.
        ("image", json!(job.image)),
        ("digits", json!(long_digits(job.stdin.as_bytes()))),
        ("seccomp", json!(job.seccomp)),
    ];
    // Terms that are not set add nothing, so later versions can add more.
    let terms = terms.into_iter().map(|(name, value)| (name, sorted(value).to_string()));
    let terms = terms.filter(|(_, value)| !matches!(value.as_str(), "null" | "[]" | "{}"));
    input_digest(&terms.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>(), &[])
}

/// Covers all that an undo does.
pub(super) fn undo(job: &JobRequest) -> [u8; 16] {
    let function = job.function.as_ref().map(|function| function.name.clone());
    let words = [job.command.clone(), vec![json!([function, job.key]).to_string()]].concat();
    let input = canonical(job.stdin.as_bytes(), job.function.is_some());
    input_digest(&words, &[terms(job, &StepKind::Job, None).as_slice(), &input].concat())
}

/// The long runs of digits in a JSON input, in the order of its sorted keys.
fn long_digits(input: &[u8]) -> Vec<String> {
    let runs = |text: &[u8]| -> Vec<String> {
        let long = text.split(|byte| !matches!(byte, b'0'..=b'9' | b'.')).filter(|run| run.len() >= ROUNDED_DIGITS_MIN);
        long.map(|run| String::from_utf8_lossy(run).into_owned()).collect()
    };
    // Most inputs have none, and are not parsed.
    if runs(input).is_empty() {
        return Vec::new();
    }
    runs(exact(input).unwrap_or_default().as_bytes())
}

fn canonical(input: &[u8], is_json: bool) -> Vec<u8> {
    let value = is_json.then(|| serde_json::from_slice::<Value>(input).ok()).flatten();
    value.map_or_else(|| input.to_vec(), |value| sorted(value).to_string().into_bytes())
}

fn sorted(value: Value) -> Value {
    match value {
        Value::Object(fields) => {
            let mut fields: Vec<(String, Value)> = fields.into_iter().map(|(name, it)| (name, sorted(it))).collect();
            fields.sort_by(|(one, _), (other, _)| one.cmp(other));
            Value::Object(fields.into_iter().collect())
        }
        Value::Array(items) => Value::Array(items.into_iter().map(sorted).collect()),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::convert;

    #[test]
    fn the_order_of_keys_does_not_change_a_step() {
        let call = |text: &str| {
            let job = JobRequest::call("plan", &serde_json::from_str::<Value>(text).unwrap()).unwrap();
            input(&convert::spec(job.stdin(text)), true)
        };
        assert_eq!(call(r#"{"a": [{"x": 1, "y": 2}], "b": 3}"#), call(r#"{"b":3,"a":[{"y":2,"x":1}]}"#));
        assert_ne!(call(r#"{"a": [1, 2]}"#), call(r#"{"a": [2, 1]}"#));
    }

    #[test]
    fn what_a_step_does_is_part_of_its_terms_and_how_it_runs_is_not() {
        let of = |more: &str| {
            let job = serde_json::from_str(&format!(r#"{{"command": ["charge"] {more}}}"#)).unwrap();
            terms(&job, &StepKind::Job, None)
        };
        let others = [
            r#", "env": {"WHO": "ann"}"#,
            r#", "env": {"WHO": "bob"}"#,
            r#", "secrets": {"WHO": "ann"}"#,
            r#", "working_directory": "/srv""#,
            r#", "run_as": "ann""#,
            r#", "sandbox": true"#,
            r#", "sandbox": true, "seccomp": true"#,
            r#", "network": "none""#,
            r#", "network": "cluster""#,
            r#", "network": "cluster", "allow_functions": ["f"]"#,
            r#", "network": ["a.example"]"#,
            r#", "image": "python:3.12""#,
            r#", "image": "python:3.13""#,
            r#", "key": "ann", "queue": "eu""#,
            r#", "key": "ann", "queue": "us""#,
            r#", "stdin": "[100000000000000000000001]""#,
            r#", "stdin": "[100000000000000000000002]""#,
            "",
        ];
        assert_eq!(BTreeSet::from(others.map(of)).len(), others.len());
        for same in [r#", "queue": "eu""#, r#", "priority": 1"#, r#", "labels": {"a": "b"}"#] {
            assert_eq!(of(same), of(""), "{same}");
        }
    }
}
