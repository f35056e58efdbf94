//! `quorla event receive`: a step of a script that waits for an event.

use clap::Args;
use quorla_client::{Error, EventTopic, JobRequest, JobState, Question};
use quorla_definitions::value::span_ms;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::job::input::checked_json;
use crate::job::outcome::own_failure;
use crate::output::{Document, Output, Table, json, printed};
use crate::script::{Script, ScriptStep};

const ATTEMPT: &str = "wait for an event";

pub(super) const EXAMPLES: &str = "Examples, for a script that runs as a job:\n  \
    payment=$(quorla event receive paid --key \"$order\" --within 3d)\n  \
    for n in 1 2 3; do quorla event receive line; done\n\n\
    The event may have been published before. While the script waits, it is stopped and needs no slot. Then it restarts \
    from the top, and gets the event at once. Each further `receive` gets the next event. \
    See `quorla step --help`.\n\n\
    Exit codes: 0 received, 124 no event came in time, 125 this command failed.";

#[derive(Debug, Args)]
pub(crate) struct Receive {
    /// Name of the event
    #[arg(value_name = "EVENT")]
    event: String,
    /// Key that the event must have [default: it must have none]
    #[arg(long, value_name = "KEY", value_parser = key())]
    key: Option<String>,
    /// How long to wait: 30m, 3d [default: no limit]
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    within: Option<u64>,
    /// JSON to print when that time has passed [default: the command fails]
    #[arg(long, requires = "within", value_name = "JSON", allow_negative_numbers = true)]
    otherwise: Option<String>,
    /// Name of the step [default: receive EVENT]
    #[arg(long, value_name = "STEP")]
    step: Option<String>,
}

pub(super) async fn run(arguments: Receive, output: &Output) -> Result<Exit, Fault> {
    let received = receive(arguments, output).await;
    received.map_err(|fault| if fault.exit == Exit::RUN_DEADLINE { fault } else { own_failure(fault) })
}

async fn receive(arguments: Receive, output: &Output) -> Result<Exit, Fault> {
    let Receive { event, key, within, otherwise, step } = arguments;
    if let Some(otherwise) = &otherwise {
        checked_json(ATTEMPT, otherwise.as_bytes())?;
    }
    if std::env::var_os("QUORLA_JOB_TOKEN").is_none() {
        return Err(Fault::usage(format!("{ATTEMPT}: only a script that runs as a job can do that"))
            .hint("Start the script as a job: quorla job run -- PROGRAM. To see events: quorla event list"));
    }
    let topic = EventTopic { name: event, key };
    let name = step.unwrap_or_else(|| topic.step_name());
    let question = Question { within_ms: within, otherwise, event: Some(topic.clone()), ..Question::default() };
    let step = ScriptStep::question(JobRequest::new([&name]).name(&name), question);
    let script = Script::from_env().await?;
    let end = match script.finish(step).await? {
        Err(Error::CallFailed { state: JobState::DeadlineExceeded, .. }) => {
            let message = format!("wait for the event {topic}: none came in time");
            return Err(
                Fault::new(Exit::RUN_DEADLINE, "deadline_exceeded", message).hint("Use --otherwise to set a default.")
            );
        }
        end => end?,
    };
    if output.is_structured() && !output.is_json() {
        let input = &end.output.bytes;
        let json = serde_json::from_slice(input.as_bytes()).unwrap_or_else(|_| json(input));
        return printed(output, &Document { json, table: Table::pairs(), ids: Vec::new() }, Exit::OK);
    }
    output.raw(&[end.output.bytes.as_bytes().trim_ascii_end(), b"\n".as_slice()].concat())?;
    Ok(Exit::OK)
}
