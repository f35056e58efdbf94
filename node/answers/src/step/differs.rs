//! Explains how a request for a step differs from the recorded one. The ledger compares only digests.

use std::collections::{BTreeMap, BTreeSet};

use quorla_api::{ErrorBody, JobId, words::shell_words};
use quorla_ledger::{
    command::{RequestStep, StepKind},
    record::JobRecord,
    reply::Refusal,
    spec::{JobSpec, Program, ProgramOptions},
    step::Occasion,
};
use serde_json::Value;

use crate::{reading::Reading, result::ApiResult};

/// Characters of a value that a message shows.
const SHOWN_CHARS_MAX: usize = 80;
/// Characters that it shows before the first one that differs.
const LEADING_CHARS: usize = 30;

/// How a request differs from the step with this job, in words.
pub(super) fn of(reading: &Reading, step: JobId, asked: &RequestStep) -> ApiResult<Vec<String>> {
    let Some((record, spec)) = reading.job(step)?.zip(reading.spec(step)?) else { return Ok(Vec::new()) };
    let mut found = Vec::from_iter(changed("it", kind_of(&record), kind_asked(asked)));
    found.extend(differences(&spec, &asked.spec, spec.demand.calls_function() || record.is_local()));
    if let Some((was, is)) = record.question().zip(asked.question.as_deref()) {
        found.extend(changed("the list of answers", &shell_words(&was.answers), &shell_words(&is.answers)));
        found.extend(changed("who may answer", &shell_words(&was.answered_by), &shell_words(&is.answered_by)));
        let [was, is] = [was, is]
            .map(|asked| asked.event.as_ref().map_or_else(|| "none".to_owned(), |event| event.topic.to_string()));
        found.extend(changed("the event", &was, &is));
    }
    Ok(found)
}

/// The refusal `step_differs`.
pub(super) fn refusal(attempt: &str, step: JobId, name: &str, differences: &[String]) -> ErrorBody {
    let mut error = Refusal::StepDiffers { step }.to_error(attempt);
    if !differences.is_empty() {
        let all = differences.join("; ");
        error.message = format!("{attempt}: the step {name} differs from the recorded one, job {step}: {all}");
    }
    error
}

fn differences(was: &JobSpec, is: &JobSpec, is_json: bool) -> Vec<String> {
    let old = &was.program;
    let new = &is.program;
    let text = |what: &str, was: &Option<String>, is: &Option<String>| {
        changed(what, &quoted(was.as_deref()), &quoted(is.as_deref()))
    };
    let constraints =
        |spec: &JobSpec| spec.demand.constraints.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let image =
        |program: &Program| program.options.image.as_ref().and_then(|image| image.name()).map(ToString::to_string);
    let sandbox = |program: &Program| if program.options.sandbox { "on" } else { "off" };
    let network = |program: &Program| program.options.network_in_effect().text(&program.options.hosts);
    let filter = |program: &Program| if program.options.is_filtered() { "on" } else { "off" };
    let sets = |program: &Program| ProgramOptions { image: None, ..program.options.clone() }.sets().collect::<Vec<_>>();
    let has_files = sets(old) != sets(new) || old.options.save != new.options.save;
    let found = [
        changed("the command", &shell_words(&old.command), &shell_words(&new.command)),
        input(old.stdin.as_bytes(), new.stdin.as_bytes(), is_json),
        text("the key", &was.key, &is.key),
        text("the workspace", &old.options.workspace, &new.options.workspace),
        variable("the variable", &old.env, &new.env),
        variable("the secret of the variable", &was.secrets, &is.secrets),
        text("the working directory", &old.working_directory, &new.working_directory),
        text("the user", &old.options.run_as, &new.options.run_as),
        text("the image", &image(old), &image(new)),
        changed("the sandbox", sandbox(old), sandbox(new)),
        changed("the network", &network(old), &network(new)),
        changed(
            "the list of functions",
            &old.options.allow_functions.join(","),
            &new.options.allow_functions.join(","),
        ),
        changed("seccomp", filter(old), filter(new)),
        changed("the list of constraints", &constraints(was), &constraints(is)).filter(|_| old.command == new.command),
        has_files.then(|| "it has other files".to_owned()),
    ];
    let mut found: Vec<String> = found.into_iter().flatten().collect();
    // The recorded call may have got its queue from its function, so queues can differ although the requests don't.
    if found.is_empty() && is.key.is_some() {
        found.extend(changed("the queue of the key", &was.queue, &is.queue));
    }
    found
}

fn input(was: &[u8], is: &[u8], is_json: bool) -> Option<String> {
    let parse = |bytes| serde_json::from_slice::<Value>(bytes).ok().filter(|_| is_json);
    match parse(was).zip(parse(is)) {
        Some((was, is)) => value("input".to_owned(), Some(&was), Some(&is)),
        None if was == is => None,
        None => {
            let text = |bytes| format!("{:?}", String::from_utf8_lossy(bytes));
            changed("the input", &text(was), &text(is)).or_else(|| Some("the input has other bytes".to_owned()))
        }
    }
}

/// The first place at which two values differ.
fn value(path: String, was: Option<&Value>, is: Option<&Value>) -> Option<String> {
    match (was, is) {
        _ if was == is => None,
        (Some(Value::Object(was)), Some(Value::Object(is))) => {
            let names: BTreeSet<&String> = was.keys().chain(is.keys()).collect();
            let name = names.into_iter().find(|name| was.get(*name) != is.get(*name))?;
            value(format!("{path}.{}", excerpt(name, 0)), was.get(name), is.get(name))
        }
        (Some(Value::Array(was)), Some(Value::Array(is))) => {
            let index = (0..was.len().max(is.len())).find(|index| was.get(*index) != is.get(*index))?;
            value(format!("{path}[{index}]"), was.get(index), is.get(index))
        }
        _ => {
            let text = |value: Option<&Value>| value.map_or_else(|| "missing".to_owned(), Value::to_string);
            changed(&path, &text(was), &text(is))
        }
    }
}

fn variable(what: &str, was: &BTreeMap<String, String>, is: &BTreeMap<String, String>) -> Option<String> {
    let name = is.keys().chain(was.keys()).find(|name| was.get(*name) != is.get(*name))?;
    let text = |all: &BTreeMap<String, String>| quoted(all.get(name).map(String::as_str));
    changed(&format!("{what} {name}"), &text(was), &text(is))
}

fn changed(what: &str, was: &str, is: &str) -> Option<String> {
    (was != is).then(|| {
        let same = was.chars().zip(is.chars()).take_while(|(one, other)| one == other).count();
        let from = if same < SHOWN_CHARS_MAX { 0 } else { same - LEADING_CHARS };
        format!("{what} was {}, and is now {}", excerpt(was, from), excerpt(is, from))
    })
}

fn excerpt(text: &str, from: usize) -> String {
    let mut rest = text.chars().skip(from);
    let shown: String = rest.by_ref().take(SHOWN_CHARS_MAX).collect();
    let dots = |is_cut: bool| if is_cut { "..." } else { "" };
    if text.is_empty() {
        "empty".to_owned()
    } else {
        format!("{}{shown}{}", dots(from > 0), dots(rest.next().is_some()))
    }
}

fn quoted(text: Option<&str>) -> String {
    text.map_or_else(|| "not set".to_owned(), |text| format!("{text:?}"))
}

fn kind_of(record: &JobRecord) -> &'static str {
    let kind = match record.clean_up().map(|clean_up| clean_up.occasion) {
        _ if record.is_local() => StepKind::Local(None),
        Some(Occasion::End) => StepKind::AtEnd,
        Some(_) => StepKind::AtFailure,
        None => StepKind::Job,
    };
    let is_question = record.question().is_some() && record.attempts_made == 0 && !record.needs_consent();
    kind_in_words(&kind, is_question, record.demand.calls_function())
}

fn kind_asked(asked: &RequestStep) -> &'static str {
    let kind = asked.terms.as_ref().map_or(&StepKind::Job, |terms| &terms.kind);
    kind_in_words(kind, asked.question.is_some(), asked.spec.demand.calls_function())
}

const fn kind_in_words(kind: &StepKind, is_question: bool, is_call: bool) -> &'static str {
    match kind {
        StepKind::AtEnd => "a step with `when: end`",
        StepKind::AtFailure => "a step with `when: failure`",
        StepKind::Local(_) => "a step in the program's process",
        StepKind::Job if is_question => "a question",
        StepKind::Job if is_call => "a call",
        StepKind::Job => "a command",
    }
}

#[cfg(test)]
mod tests {
    use quorla_api::JobRequest;
    use serde_json::json;

    use super::*;
    use crate::convert::spec;

    #[test]
    fn a_refusal_names_the_place_that_differs_and_both_values() {
        let call = |input: Value| JobRequest::call("book", &input).unwrap();
        let script = |text: &str| JobRequest::new(["sh"]).stdin(format!("{}{text}", "\u{e4}".repeat(5_000)).as_str());
        let far = "\u{e4}".repeat(LEADING_CHARS);
        for (was, is, expected) in [
            (call(json!({"a": [1, {"b": 2}]})), call(json!({"a": [1, {"b": 3}]})), "input.a[1].b was 2, and is now 3"),
            (call(json!([1])), call(json!([1, "x"])), r#"input[1] was missing, and is now "x""#),
            (call(json!(1)).key("ann"), call(json!(1)).key("bob"), r#"the key was "ann", and is now "bob""#),
            (JobRequest::new(["a"]), JobRequest::new(["a", "b c"]), "the command was a, and is now a 'b c'"),
            (script("").env("A", "1"), script(""), r#"the variable A was "1", and is now not set"#),
            (script("x"), script("y"), &format!(r#"the input was ...{far}x", and is now ...{far}y""#)),
        ] {
            let is_json = was.function.is_some();
            assert_eq!(differences(&spec(was), &spec(is), is_json), [expected]);
        }
    }
}
