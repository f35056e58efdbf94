//! The tools that start a job: `run` and `retry`. Both wait a moment, so that a short job takes one call.

use quorla_client::{
    DefinitionReply, DefinitionRequest, ErrorBody, JobRequest, Payload, Reply, Request, Retry, RetryOptions, RetryRun,
    StartRun, Submit,
};
use quorla_definitions::{Mistake, read_job};
use serde_json::{Value, from_value, json};

use super::{Call, Effect, KEY, Outcome, Tool, WAIT_SECONDS_MAX, identity};
use crate::arguments::{Arguments, Kind, Parameter, optional, required};
use crate::caller::{READ, ask, invalid, unexpected};
use crate::data::Report;
use crate::job::Progress;
use crate::tasks;

const WAIT_SECONDS_DEFAULT: u64 = 10;
const WAIT: Parameter =
    optional("wait_seconds", Kind::Number(0, WAIT_SECONDS_MAX), "Default 10. With 0, only the id is returned");
/// The arguments of `run` that are keys of a job. A definition has its own values for them.
const JOB_KEYS: [&str; 5] = ["command", "function", "name", "queue", "env"];

pub(super) const RUN: Tool = Tool {
    name: "run",
    description: "Start a job: a command, a worker's function, or a run of a definition. Returns its exit code and last \
                  output if it ends in time; else it continues, and you get a task or its id.",
    effect: Effect::Starts,
    parameters: &[
        optional(
            "command",
            Kind::Texts,
            "Program and arguments. Runs on any node, without a shell, in an empty directory",
        ),
        optional("function", Kind::Text, ""),
        optional("definition", Kind::Text, ""),
        optional("input", Kind::Any, "Text for standard input, or JSON for a function or definition"),
        optional("input_is_text", Kind::Flag, "Pass `input` as a string even if it looks like a JSON object or list"),
        optional("name", Kind::Text, ""),
        optional("queue", Kind::Text, ""),
        optional("env", Kind::TextsByName, ""),
        optional(
            "options",
            Kind::Object,
            "Further keys of a job, such as timeout (\"10m\"), attempts, cpu, memory (\"2GiB\"), priority (0-100), labels, \
             constraints ([\"zone=a\"]), working_directory, sandbox (true), network (none, public, or hosts), image, \
             secrets ({VARIABLE: secret name}), save ([\"out\"], \
             for the tool files). For a definition: params, due, no_cache",
        ),
        WAIT,
        KEY,
    ],
    perform: |call| Box::pin(run(call)),
};

pub(super) const RETRY: Tool = Tool {
    name: "retry",
    description: "Run an ended job again as a new job. Steps that succeeded are not repeated. Returns as run does.",
    effect: Effect::Starts,
    parameters: &[
        required("job", Kind::Text, "Id, or unique prefix of an id"),
        optional("from", Kind::Text, "Repeat this step and those after it, too"),
        optional("latest", Kind::Flag, "For a run: use its definition's current version"),
        optional("ignore_after", Kind::Flag, ""),
        WAIT,
        KEY,
    ],
    perform: |call| Box::pin(retry(call)),
};

async fn run(call: &Call<'_>) -> Outcome {
    let arguments = &call.arguments;
    let job_id = call.caller.draw_job_id(false);
    let mut target = Value::Null;
    let request = match arguments.one_of(&["command", "function", "definition"])? {
        "definition" => {
            if let Some(key) = JOB_KEYS.iter().find(|key| !arguments.value(key).is_null()) {
                return Err(invalid(format!("start a run: the definition decides `{key}`; leave it out")).into());
            }
            let input = arguments.0.get("input").map(|_| Payload::from(json_input(arguments).as_str()));
            let name = arguments.required("definition").to_owned();
            let start = with_options(StartRun::new(job_id, name.clone(), input, call.key()), arguments)?;
            let info = Request::Definition(DefinitionRequest::Info { name, version: None, read: READ });
            target =
                ask!(call.caller, info, Reply::Definition(DefinitionReply::Info(it)) => json!({"version": it.version}));
            Request::Definition(DefinitionRequest::Run(start))
        }
        _ => Request::Submit(Box::new(Submit { job_id, job: job(call)? })),
    };
    follow(call, call.change(request, target).await?).await
}

fn with_options(mut run: StartRun, arguments: &Arguments) -> Result<StartRun, ErrorBody> {
    for (key, value) in arguments.value("options").as_object().cloned().unwrap_or_default() {
        let wrong = |error| invalid(format!("start a run: read the option `{key}`: {error}"));
        match key.as_str() {
            "params" => run.params = from_value(value).map_err(wrong)?,
            "due" => run.due = from_value(value).map_err(wrong)?,
            "no_cache" => run.no_cache = from_value(value).map_err(wrong)?,
            _ => return Err(invalid(format!("start a run: its options are params, due and no_cache, not `{key}`"))),
        }
    }
    Ok(run)
}

fn job(call: &Call<'_>) -> Result<JobRequest, ErrorBody> {
    let arguments = &call.arguments;
    let mut keys = arguments.value("options").as_object().cloned().unwrap_or_default();
    if let Some(key) = JOB_KEYS.iter().chain(&["input", "idempotency_key"]).find(|key| keys.contains_key(**key)) {
        return Err(invalid(format!("submit a job: `{key}` is an argument of its own; move it out of `options`")));
    }
    keys.extend(JOB_KEYS.iter().filter_map(|key| Some(((*key).to_owned(), arguments.0.get(*key)?.clone()))));
    // A function always takes JSON. A command takes a string as it is.
    let input = match arguments.value("input") {
        _ if keys.contains_key("function") => Some(json_input(arguments)),
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        input => Some(input.to_string()),
    };
    let mut job = read_job(&keys.into()).map_err(refusal)?;
    if let Some(input) = input.filter(|_| job.stdin.is_empty() || !arguments.value("input").is_null()) {
        job.stdin = input.as_str().into();
    }
    job.idempotency_key = call.key();
    job.check().map(|()| job)
}

/// The input of a function or a definition. Some clients send an object or a list as a string that holds its JSON.
fn json_input(arguments: &Arguments) -> String {
    let input = arguments.value("input");
    let is_json =
        |text: &&str| serde_json::from_str::<Value>(text).is_ok_and(|json| json.is_object() || json.is_array());
    let encoded = input.as_str().filter(|_| !arguments.flag("input_is_text")).filter(is_json);
    encoded.map_or_else(|| input.to_string(), str::to_owned)
}

/// Leaves out the line, because the assistant has sent no file.
fn refusal(Mistake { place, reason, code }: Mistake) -> ErrorBody {
    let key = place.filter(|place| !place.key.is_empty()).map(|place| format!("{}: ", place.key));
    ErrorBody::new(code, format!("read the job: {}{reason}", key.unwrap_or_default()))
}

async fn retry(call: &Call<'_>) -> Outcome {
    let ended = call.target().await?;
    if call.arguments.required("job") == ended.name {
        // A name means its newest job. In a repeated call, that would be the retry itself.
        return Err(invalid("retry a job: name it by its id").hint(format!("Its id is {}.", ended.id)).into());
    }
    let job_id = call.caller.draw_job_id(ended.id.is_array());
    let options = RetryOptions {
        latest: call.arguments.flag("latest"),
        ignore_after: call.arguments.flag("ignore_after"),
        ..RetryOptions::default()
    };
    let request = match call.arguments.text("from") {
        None if options == RetryOptions::default() => {
            Request::Retry(Retry { job_id, of: ended.id, idempotency_key: call.key() })
        }
        from => {
            let retry = RetryRun { job_id, of: ended.id, from, input: None, idempotency_key: call.key(), options };
            Request::Definition(DefinitionRequest::Retry(retry))
        }
    };
    follow(call, call.change(request, identity(&ended)).await?).await
}

async fn follow(call: &Call<'_>, reply: Reply) -> Outcome {
    let (Reply::Submitted(submitted) | Reply::Definition(DefinitionReply::Started(submitted))) = reply else {
        return Err(unexpected().into());
    };
    let id = submitted.job_id;
    let seconds = call.arguments.number("wait_seconds").unwrap_or(WAIT_SECONDS_DEFAULT);
    let accepted = |data| Report::new(format!("Job {id} is accepted. Follow it with explain or output."), data);
    let mut report = match seconds {
        0 => accepted(json!({"id": id})),
        _ => match Progress::awaited(&call.caller, id, seconds).await {
            Ok(progress) if is_task(call, &progress) => return Ok(tasks::created(&progress)),
            Ok(progress) => progress.report(&call.caller).await,
            // An error here would make the assistant submit the job again.
            Err(error) => accepted(json!({"id": id, "state_is_unknown": error.message})),
        },
    };
    if submitted.existing {
        report.sentence.push_str(" An earlier call started it: one with this idempotency key, or an equal unique one.");
    }
    Ok(report.result())
}

/// Without forms, only the assistant can answer a question, so it must get control back.
fn is_task(call: &Call<'_>, progress: &Progress) -> bool {
    let client = call.caller.client;
    client.has_tasks && !progress.job.state.is_ended() && (client.has_forms || progress.questions.is_empty())
}
