//! `quorla event publish`: starts the definitions that read an event, and wakes the jobs that wait for it.

use clap::Args;
use quorla_client::{Error, EventPublished, EventTopic, PublishTerms};

use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::job::input;
use crate::output::{Document, Output, Table, json};
use crate::script::ScriptEvent;
use crate::session::Session;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla event publish orders '{\"order\": 7}'\n  \
    quorla event publish paid --key A-17 '{\"amount\": 40}'\n  \
    quorla event publish orders @order.json --idempotency-key order-7\n\n\
    Each definition with `on = { event = \"orders\" }` gets a run with this input. Each job that waits for its name and key gets it \
    too, also if the job asks only later: `quorla event list` shows the events that are kept. Inside a job, the event \
    does not start the job's own definition.\n\n\
    If the output is not a terminal and no format was chosen, it is only the ids of the runs.";

#[derive(Debug, Args)]
pub(crate) struct Publish {
    /// Name of the event
    #[arg(value_name = "EVENT")]
    event: String,
    /// Input of the event: JSON, @FILE, or - for standard input [default: null]
    #[arg(value_name = "INPUT", allow_negative_numbers = true)]
    input: Option<String>,
    /// What the event is about; jobs get it if they wait for its name with this key
    #[arg(long, value_name = "KEY", value_parser = key())]
    key: Option<String>,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
    /// Succeed even if a quota or the limits of your token keep the event from some readers
    #[arg(long)]
    partial: bool,
}

pub(super) async fn run(arguments: Publish, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Publish { event, input, key, idempotency_key, partial } = arguments;
    let input = input::json("publish an event", input.as_deref(), output).await?;
    let connected = session.connect().await?;
    // A job may use a profile instead of its own token, so the cluster can't always tell who publishes.
    let from = std::env::var("QUORLA_JOB_ID").ok().and_then(|id| id.parse().ok());
    let topic = EventTopic::new(&event, key.as_deref());
    let counted = match from.filter(|_| idempotency_key.is_none()) {
        Some(job) => ScriptEvent::count(&connected.client, job, &event, key.as_deref(), &input).await?,
        None => None,
    };
    let idempotency_key = idempotency_key.or_else(|| counted.as_ref().map(|it| it.idempotency_key.clone()));
    let terms = PublishTerms { from, idempotency_key, key, partial };
    let (published, exit) = match connected.client.publish_with(&event, input, terms).await {
        Err(Error::EventMissed { published, .. }) => (*published, Exit::OTHER),
        Ok(published) => (published, Exit::OK),
        Err(error) => {
            if let Some(counted) = &counted {
                counted.give_back();
            }
            return Err(error.into());
        }
    };
    let EventPublished { runs, paused, left_out, over_quota, number, waiting, leaves_steps_out } = &published;
    if let Some(last) = runs.last() {
        connected.remember(last.job_id);
    }
    let mut table = Table::pairs();
    for run in runs {
        table.pair(&run.job_id.to_string(), format!("run of {}", run.definition));
    }
    let ids = runs.iter().map(|run| run.job_id.to_string()).collect();
    output.of_submitted().document(&Document { json: json(&published), table, ids })?;
    for name in paused {
        output.say(format!("quorla: {name} is paused, and will not get this event"));
    }
    for name in left_out {
        output
            .say(format!("quorla: {name} does not get this event, because it is outside of the limits of your token"));
    }
    for name in over_quota {
        output.say(format!("quorla: {name} does not get this event, because its owner has used up a quota"));
    }
    if *leaves_steps_out {
        output.say("quorla: some jobs that wait for this event don't get it, because they are outside of the limits of your token");
    } else if *waiting > 0 {
        let steps = if *waiting == 1 { "step was" } else { "steps were" };
        output.say(format!("quorla: {waiting} {steps} waiting for the event {topic}"));
    } else if runs.is_empty() && [paused, left_out, over_quota].iter().all(|names| names.is_empty()) {
        let other = if from.is_some() { " other" } else { "" };
        let rest = number.map_or_else(
            || "see quorla definition list".to_owned(),
            |number| format!("it is kept as number {number}, for jobs that wait for {topic}"),
        );
        output.say(format!("quorla: no{other} definition reads the event {event}, so nothing runs; {rest}"));
    }
    if exit != Exit::OK {
        output
            .say("quorla: the other readers have the event, so don't publish it again; to accept this, add --partial");
    }
    Ok(exit)
}
