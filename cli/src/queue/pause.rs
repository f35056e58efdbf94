//! `quorla queue pause` and `resume`.

use clap::Args;
use quorla_client::{PauseQueue, PauseTerms, QueueView, Request, nearest, text};

use super::list::all;
use crate::dry_run::DryRun;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::output::{Document, Output, Table, date, json};
use crate::session::Session;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla queue pause batch --reason 'the database is down'\n  \
    quorla queue pause batch --dry-run\n\n\
    New jobs are still accepted, and wait. Running jobs continue, and queue and job timeouts keep counting. The pause \
    lasts until `quorla queue resume`, also after restarts. Other queues are not affected.";

#[derive(Debug, Args)]
pub(crate) struct Pause {
    #[command(flatten)]
    which: Resume,
    /// Reason, shown to users who ask why a job waits
    #[arg(long)]
    reason: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Resume {
    /// Name of the queue, which need not have jobs
    #[arg(value_name = "QUEUE")]
    queue: String,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
    /// Show what is in the queue, and change nothing
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn pause(pause: Pause, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Pause { which, reason } = pause;
    set(which, true, reason, session, output).await
}

pub(super) async fn resume(resume: Resume, session: &Session, output: &Output) -> Result<Exit, Fault> {
    set(resume, false, None, session, output).await
}

async fn set(
    which: Resume,
    paused: bool,
    reason: Option<String>,
    session: &Session,
    output: &Output,
) -> Result<Exit, Fault> {
    let Resume { queue, idempotency_key, dry_run } = which;
    let client = session.connect().await?.client;
    let terms = PauseTerms { reason, idempotency_key };
    let queues = all(&client).await?.0;
    let name = text::name(&queue);
    let remark = if paused { is_idle(name, &queues) } else { was_open(name, &queues) };
    let view = match (dry_run, paused) {
        (true, _) => {
            let request_id = client.draw_request_id();
            let change = PauseQueue { request_id, queue: queue.clone(), paused, reason: None, idempotency_key: None };
            DryRun::of(&client, &Request::PauseQueue(change)).await?.covers(name, None)?;
            output.say(format!(
                "quorla: {name} would be {}; this is its present state",
                if paused { "paused" } else { "resumed" }
            ));
            client.queue(name).await?
        }
        (false, true) => client.pause_queue(&queue, terms).await?,
        (false, false) => client.resume_queue(&queue, terms).await?,
    };
    output.document(&document(&view))?;
    if let Some(words) = remark {
        output.say(format!("quorla: {words}"));
    }
    Ok(Exit::OK)
}

/// A remark if the queue that is shown or paused has no jobs. That is allowed, but may be a typing mistake.
pub(super) fn is_idle(name: &str, queues: &[QueueView]) -> Option<String> {
    let names = || queues.iter().map(|queue| queue.name.as_str());
    if names().any(|queue| queue == name) {
        return None;
    }
    let meant = nearest(name, names()).map_or_default(|near| format!("; did you mean {near}, which has jobs?"));
    Some(format!("{name} has no jobs now{meant}"))
}

/// A remark if the resumed queue was not paused. That is no error, because requests may be repeated, but it may be a
/// typing mistake.
fn was_open(name: &str, queues: &[QueueView]) -> Option<String> {
    let paused = || queues.iter().filter(|queue| queue.paused.is_some()).map(|queue| queue.name.as_str());
    let has_tripped = queues.iter().any(|queue| queue.name == name && queue.tripped.is_some());
    if has_tripped || paused().any(|queue| text::name(queue) == name) {
        return None;
    }
    let meant = nearest(name, paused()).map_or_default(|near| format!("; did you mean {near}, which is paused?"));
    Some(format!("{name} was not paused{meant}"))
}

pub(super) const fn state(queue: &QueueView) -> &'static str {
    match queue {
        QueueView { paused: Some(_), .. } => "paused",
        QueueView { tripped: Some(_), .. } => "tripped",
        QueueView { .. } => "open",
    }
}

/// How many of its jobs are in each state.
pub(super) const fn counters(queue: &QueueView) -> [(&'static str, u64); 5] {
    [
        ("waiting", queue.waiting),
        ("held", queue.held),
        ("delayed", queue.delayed),
        ("running", queue.running),
        ("stopping", queue.stopping),
    ]
}

pub(super) fn document(queue: &QueueView) -> Document {
    let mut table = Table::pairs();
    table.pair("queue", &queue.name);
    table.pair("state", state(queue));
    if let Some(pause) = &queue.paused {
        table.pair("since", date(pause.since_ms));
        table.maybe("reason", pause.reason.as_ref());
    }
    table.maybe("rate", queue.limits.rate);
    table.maybe("running at most", queue.limits.running_max);
    table.maybe("fair by", queue.fair_by.as_ref());
    table.maybe("running each", queue.limits.running_each);
    table.maybe("rate each", queue.limits.rate_each);
    table.maybe("breaker", queue.limits.breaker);
    table.maybe("failures in a row", queue.tripped.map(|tripped| tripped.failures));
    table.maybe("next try", queue.tripped.map(|tripped| date(tripped.until_ms)));
    table.maybe("retention", queue.retention_ms.map(quorla_client::amount::exact_span));
    for (name, jobs) in counters(queue) {
        table.pair(name, jobs);
    }
    Document { json: json(queue), table, ids: vec![queue.name.clone()] }
}

#[cfg(test)]
mod tests {
    use quorla_client::PauseView;

    use super::{QueueView, is_idle, was_open};

    #[test]
    fn a_queue_that_is_paused_without_jobs_is_said_to_have_none() {
        let queues = [QueueView::idle("bulk")];
        assert_eq!(is_idle("bulk", &queues), None);
        assert_eq!(is_idle("blk", &queues).as_deref(), Some("blk has no jobs now; did you mean bulk, which has jobs?"));
        assert_eq!(is_idle("hashes", &queues).as_deref(), Some("hashes has no jobs now"));
    }

    #[test]
    fn a_misspelt_queue_is_said_not_to_have_been_paused_and_the_nearest_that_is_is_named() {
        let pause = PauseView { by: "ab".to_owned(), since_ms: 1, reason: None, by_name: None };
        let bulk = QueueView { paused: Some(pause), ..QueueView::idle("bulk") };
        let queues = [QueueView::idle("blks"), bulk];
        assert_eq!(was_open("bulk", &queues), None);
        assert_eq!(
            was_open("blk", &queues).as_deref(),
            Some("blk was not paused; did you mean bulk, which is paused?")
        );
        assert_eq!(was_open("hashes", &queues).as_deref(), Some("hashes was not paused"));
    }
}
