//! `quorla event list` and `quorla event replay`: the published events that the cluster keeps.

use clap::{ArgGroup, Args};
use quorla_client::amount::size;
use quorla_client::{EventRange, EventsReplayed, KeptEventView, ReplayTerms};
use serde_json::json;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::job::moment::Moment;
use crate::number::whole;
use crate::output::{Document, Output, Table, date, json as to_json, printed};
use crate::session::Session;

pub(super) const LIST_EXAMPLES: &str = "Examples:\n  quorla event list\n  quorla event list paid --key A-17 -o json\n\n\
    `retention.published` in the configuration says how long events are kept: by default 7 days. The input of an event \
    is shown to its publisher, and to tokens that may read all inputs.";
pub(super) const REPLAY_EXAMPLES: &str = "Examples:\n  quorla event replay invoice --since 2h --dry-run\n  \
    quorla event replay invoice --from 120 --to 180\n\n\
    The definition gets a run for each of these events that it reads, the oldest first. Events that have a live or \
    succeeded run of it are left out, so the command can be repeated. Other definitions and waiting jobs get nothing. \
    `quorla event list` shows the numbers.";

/// Characters of an input that the table shows.
const INPUT_CHARS_SHOWN: usize = 60;

#[derive(Debug, Args)]
pub(crate) struct List {
    /// Only events with this name
    #[arg(value_name = "EVENT")]
    event: Option<String>,
    #[command(flatten)]
    bounds: EventBounds,
    /// Most events to show
    #[arg(long, value_name = "N", default_value = "50", value_parser = whole::<u32>)]
    limit: u32,
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("start").required(true).multiple(true).args(["from", "since", "key"]))]
pub(crate) struct Replay {
    /// Name of the definition
    #[arg(value_name = "DEFINITION")]
    definition: String,
    #[command(flatten)]
    bounds: EventBounds,
    /// Also run events that already have a run that is active or has succeeded
    #[arg(long)]
    again: bool,
    /// Show which events would get a run, and start none
    #[arg(long)]
    dry_run: bool,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
}

#[derive(Debug, Args)]
struct EventBounds {
    /// Only events with this key
    #[arg(long, value_name = "KEY", value_parser = key())]
    key: Option<String>,
    /// Only events from this number on
    #[arg(long, value_name = "NUMBER", value_parser = whole::<u64>)]
    from: Option<u64>,
    /// Only events up to this number
    #[arg(long, value_name = "NUMBER", value_parser = whole::<u64>)]
    to: Option<u64>,
    /// Only events since this age or time: 2h, '2026-11-21 10:24'
    #[arg(long, value_name = "TIME", value_parser = Moment::read)]
    since: Option<Moment>,
    /// Only events before this age or time
    #[arg(long, value_name = "TIME", value_parser = Moment::read)]
    until: Option<Moment>,
}

impl EventBounds {
    fn range(self, event: Option<String>, now_ms: u64) -> EventRange {
        let at_ms = |moment: Option<Moment>| moment.map(|moment| moment.at_ms(now_ms));
        EventRange {
            event,
            key: self.key,
            first: self.from,
            last: self.to,
            since_ms: at_ms(self.since),
            until_ms: at_ms(self.until),
        }
    }
}

pub(super) async fn list(arguments: List, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let client = session.connect().await?.client;
    let limit = usize::try_from(arguments.limit).unwrap_or(usize::MAX);
    let mut range = arguments.bounds.range(arguments.event, client.server_ms());
    let mut events: Vec<KeptEventView> = Vec::new();
    while events.len() <= limit {
        let page = client.kept_events(range.clone()).await?;
        events.extend(page.events);
        let Some(next) = page.next else { break };
        range.last = Some(next);
    }
    if let Some(next) = events.get(limit) {
        output.say(format!("quorla: there are older events; raise --limit, or add --to {}", next.number));
    }
    events.truncate(limit);
    let mut table = Table::new(["NUMBER", "PUBLISHED", "EVENT", "KEY", "BY", "INPUT"]);
    for event in &events {
        let key = event.key.clone().unwrap_or_else(|| "-".to_owned());
        table.row([
            event.number.to_string(),
            date(event.at_ms),
            event.event.clone(),
            key,
            event.by.clone(),
            input(event),
        ]);
    }
    let ids = events.iter().map(|event| event.number.to_string()).collect();
    printed(output, &Document { json: json!({"events": to_json(&events)}), table, ids }, Exit::OK)
}

/// The start of an input on one line, or its size if it is withheld.
fn input(event: &KeptEventView) -> String {
    let Some(input) = &event.input else { return format!("({})", size(event.input_bytes)) };
    let text = String::from_utf8_lossy(input.as_bytes()).replace(['\n', '\r', '\t'], " ");
    match text.char_indices().nth(INPUT_CHARS_SHOWN) {
        Some((end, _)) => format!("{}… ({})", &text[..end], size(event.input_bytes)),
        None => text,
    }
}

pub(super) async fn replay(arguments: Replay, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Replay { definition, bounds, again, dry_run, idempotency_key } = arguments;
    if idempotency_key.is_some()
        && [bounds.since, bounds.until].iter().any(|moment| matches!(moment, Some(Moment::Ago(_))))
    {
        return Err(Fault::usage("replay events: with an age, the repeated command would name other events")
            .hint("With --idempotency-key, give --since and --until a time, or use --from and --to."));
    }
    let client = session.connect().await?.client;
    let mut next = Some(bounds.range(None, client.server_ms()));
    let mut all = EventsReplayed::default();
    while let Some(range) = next {
        let first = range.first.unwrap_or(1);
        let key = idempotency_key.as_ref().map(|key| format!("{key}/{first}"));
        let terms = ReplayTerms { dry_run, again, idempotency_key: key };
        let replayed = client.replay_events_with(&definition, range, terms).await.inspect_err(|_| {
            if !all.runs.is_empty() && !dry_run {
                output.say(format!("quorla: {} runs were started; to continue, use --from {first}", all.runs.len()));
            }
        })?;
        all.runs.extend(replayed.runs);
        all.left_out.extend(replayed.left_out);
        all.handled.extend(replayed.handled);
        next = replayed.next;
    }
    if !all.handled.is_empty() {
        output.say(format!(
            "quorla: events that {definition} has handled are left out: {}; --again runs them too",
            all.handled.len()
        ));
    }
    if !all.left_out.is_empty() {
        let numbers: Vec<String> = all.left_out.iter().map(u64::to_string).collect();
        output.say(format!(
            "warning: {definition} does not get these events, because it is outside of the limits of their publisher, or has \
             published them itself: {}",
            numbers.join(", ")
        ));
    } else if all.runs.is_empty() && all.handled.is_empty() {
        output.say(format!("quorla: no kept event of this range is for {definition}; see quorla event list"));
    }
    let mut table = Table::new(["EVENT", "RUN"]);
    for run in &all.runs {
        table.row([run.number.to_string(), run.job_id.map_or_else(|| "would start".to_owned(), |job| job.to_string())]);
    }
    let ids = all.runs.iter().filter_map(|run| run.job_id).map(|job| job.to_string()).collect();
    printed(
        output,
        &Document {
            json: json!({"runs": to_json(&all.runs), "left_out": all.left_out, "handled": all.handled}),
            table,
            ids,
        },
        Exit::OK,
    )
}
