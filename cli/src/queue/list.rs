//! `quorla queue list`.

use clap::Args;
use quorla_client::{Client, QueueFlow, QueueView, ReadLevel};
use serde_json::json;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, json, printed, span};
use crate::session::Session;
use crate::watch::Watch;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla queue list\n  quorla queue list --watch\n  \
    quorla queue list -o json\n\n\
    A queue is listed while it is paused or has jobs that have not ended. Tasks of arrays count as jobs. WAITING jobs \
    wait for a node, HELD jobs are paused by themselves or with their array, and DELAYED jobs have a delay or wait for \
    their next attempt. OLDEST is how long ago the first of the waiting jobs was submitted. Rates are per second, over \
    about the last minute, or since the last change of leader.";

#[derive(Debug, Args)]
pub(crate) struct List {
    /// Read from one node without asking a quorum; the answer may be out of date
    #[arg(long)]
    stale: bool,
    #[command(flatten)]
    watch: Watch,
}

pub(super) async fn run(arguments: &List, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let connected = session.connect().await?;
    let read = if arguments.stale { ReadLevel::Stale } else { ReadLevel::Linearizable };
    let client = connected.client.reading(read);
    let look = async |output: &Output| {
        let (queues, now_ms) = all(&client).await?;
        output.screen()?;
        let exit = printed(output, &document(&queues, now_ms, output.is_lines()), Exit::OK)?;
        if !output.is_structured()
            && let Some(words) = queues.first().and_then(|queue| window(queue.flow.as_ref()))
        {
            output.say(words);
        }
        Ok(exit)
    };
    arguments.watch.run(output, look).await
}

/// Reads all queues, page by page. There are about a thousand at most.
pub(crate) async fn all(client: &Client) -> Result<(Vec<QueueView>, u64), Fault> {
    let mut queues = Vec::new();
    let mut after = None;
    loop {
        let page = client.queues(after).await?;
        queues.extend(page.queues);
        after = page.next;
        if after.is_none() {
            return Ok((queues, page.now_ms));
        }
    }
}

fn document(queues: &[QueueView], now_ms: u64, lines: bool) -> Document {
    let ids = queues.iter().map(|queue| queue.name.clone()).collect();
    let json = if lines { json(&queues) } else { json!({"queues": json(&queues), "now_ms": now_ms}) };
    Document { json, table: rows(queues, now_ms), ids }
}

/// Queues as rows of a table.
pub(crate) fn rows(queues: &[QueueView], now_ms: u64) -> Table {
    let mut table = Table::new([
        "NAME",
        "STATE",
        "WAITING",
        "HELD",
        "DELAYED",
        "RUNNING",
        "STOPPING",
        "OLDEST",
        "SUBMITTED",
        "STARTED",
        "ENDED",
    ]);
    for queue in queues {
        let rate = |count: fn(&QueueFlow) -> u64| match &queue.flow {
            Some(flow) => per_second(count(flow), flow.span_ms),
            None => "-".to_owned(),
        };
        table.row([
            queue.name.clone(),
            super::pause::state(queue).to_owned(),
            queue.waiting.to_string(),
            queue.held.to_string(),
            queue.delayed.to_string(),
            queue.running.to_string(),
            queue.stopping.to_string(),
            oldest(queue, now_ms),
            rate(|flow| flow.submitted),
            rate(|flow| flow.started),
            rate(|flow| flow.ended),
        ]);
    }
    table
}

/// A rate per second with one decimal place.
fn per_second(count: u64, span_ms: u64) -> String {
    match count.saturating_mul(10_000).checked_div(span_ms) {
        Some(tenths) => format!("{}.{}/s", tenths / 10, tenths % 10),
        None => "-".to_owned(),
    }
}

/// The time that the rates cover.
fn window(flow: Option<&QueueFlow>) -> Option<String> {
    let flow = flow?;
    let of = span(flow.span_ms);
    Some(match flow.since_leading {
        true => format!("rates cover the {of} since the last change of leader"),
        false => format!("rates cover the last {of}"),
    })
}

/// How long the oldest waiting job has waited. `?` if the cluster did not search for it.
fn oldest(queue: &QueueView, now_ms: u64) -> String {
    match queue.oldest_waiting_ms {
        Some(ms) => span(now_ms.saturating_sub(ms)),
        None if queue.oldest_unsought => "?".to_owned(),
        None => "-".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::{QueueFlow, per_second, window};

    #[test]
    fn a_rate_is_of_the_time_that_was_counted() {
        for (count, span_ms, expected) in
            [(0, 60_000, "0.0/s"), (90, 60_000, "1.5/s"), (7, 0, "-"), (1, 30_000, "0.0/s")]
        {
            assert_eq!(per_second(count, span_ms), expected);
        }
        let flow = QueueFlow { span_ms: 12_000, since_leading: true, ..QueueFlow::default() };
        assert_eq!(window(Some(&flow)).as_deref(), Some("rates cover the 12.0s since the last change of leader"));
        assert_eq!(window(None), None);
    }
}
