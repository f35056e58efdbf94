//! `quorla job explain`: why a job does not run yet, where it runs, or how it ended.

use std::collections::BTreeMap;

use quorla_client::{Client, Error, JobExplanation, JobId, JobPhase};
use quorla_definitions::value::function_name;

use super::show::{attempt_words, held, state_on_screen};
use super::tree;
use super::which::JobSelector;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, ago, date, json, span};
use crate::session::Session;

/// Rows for each reason. In a large cluster, hundreds of nodes have the same one.
const NODES_PER_REASON_MAX: usize = 10;
/// Rows for the events that a job waits for. Each needs a request.
const EVENTS_MAX: usize = 10;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla job explain last\n  quorla job explain 3f2k -o json\n\n\
    If a queued job fits on no node, every node is listed with what it lacks. `ahead` counts the queued jobs that come \
    first, up to a thousand, without those that fit on no node. For an array, the output explains why its next task \
    does not start.";

pub(super) async fn run(which: &JobSelector, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let connected = session.connect().await?;
    let job = connected.job(&which.job).await?;
    let explanation = connected.client.explain(job).await?;
    let ids = vec![explanation.job.id.to_string()];
    let mut table = summary(&explanation, output.on_screen());
    if output.on_screen() && explanation.job.phase == Some(JobPhase::Waiting) && explanation.job.steps > 0 {
        add_events(&mut table, &connected.client, job).await?;
    }
    output.document(&Document { json: json(&explanation), table, ids })?;
    if !output.is_structured() && !explanation.nodes.is_empty() {
        output.raw(b"\n")?;
        let table = nodes(&explanation);
        output.document(&Document { json: json(&explanation.nodes), table, ids: Vec::new() })?;
    }
    Ok(Exit::OK)
}

fn summary(explanation: &JobExplanation, on_screen: bool) -> Table {
    let JobExplanation { job, now_ms, .. } = explanation;
    let mut table = Table::pairs();
    table.pair("id", job.id);
    table.pair("name", &job.name);
    table.maybe("function", job.function.as_ref().map(function_name));
    table.pair("state", if on_screen { state_on_screen(job) } else { job.state.to_string() });
    table.pair("why", if on_screen { with_units(&explanation.why) } else { explanation.why.clone() });
    if let Some(diagnosis) = &explanation.diagnosis {
        table.maybe("due", diagnosis.due.as_ref());
        table.maybe("failed job", Some(diagnosis.job).filter(|failed| *failed != job.id));
        table.maybe("item", diagnosis.item.as_ref());
        table.maybe("error", diagnosis.error.as_ref().filter(|error| **error != explanation.why));
        table.maybe("to repeat", diagnosis.command.as_ref());
    }
    table.maybe("since", explanation.since_ms.map(|ms| format!("{}, {}", date(ms), ago(ms, *now_ms))));
    table.maybe("until", job.until_ms.map(|ms| left(ms, *now_ms)));
    table.maybe("paused", job.paused.as_ref().map(held));
    table.maybe("team", job.team.as_ref());
    table.pair("queue", &job.queue);
    table.maybe("queue paused", explanation.queue_paused.as_ref().map(held));
    for command in resuming(explanation) {
        table.pair("to resume", command);
    }
    table.pair("priority", job.priority);
    table.maybe("ahead", explanation.ahead);
    if explanation.overtaken > 0 {
        table.pair("overtaken", explanation.overtaken);
    }
    table.maybe("reserved", explanation.reserved_node.as_ref());
    for deadline in &explanation.deadlines {
        table.pair(&deadline.timeout.to_string(), left(deadline.at_ms, *now_ms));
    }
    match &job.tasks {
        Some(tasks) => table.pair("tasks", format!("{} of {} have ended", tasks.ended(), tasks.all())),
        None if !job.run_steps.is_empty() => tree::add_run_steps(&mut table, &job.run_steps),
        None => table.pair("attempts", job.attempts_total),
    }
    for attempt in &job.attempts {
        table.pair(&format!("attempt {}", attempt.number), attempt_words(attempt, on_screen));
    }
    table
}

/// Adds the events that the job's steps wait for, if there are several: the reason names only one.
async fn add_events(table: &mut Table, client: &Client, job: JobId) -> Result<(), Error> {
    let mut events = Vec::new();
    let mut unread = vec![(job, 0)];
    while let Some((job, from)) = unread.pop().filter(|_| events.len() <= EVENTS_MAX) {
        let page = client.steps(job, from).await?;
        unread.extend(page.next.map(|next| (job, next)));
        for step in page.steps.iter().filter(|step| step.job.phase == Some(JobPhase::Waiting)) {
            if step.steps > 0 {
                unread.push((step.job.id, 0));
            } else if events.len() <= EVENTS_MAX {
                events.extend(client.info(step.job.id).await?.question.and_then(|question| question.event));
            }
        }
    }
    if events.len() > 1 {
        events.iter().take(EVENTS_MAX).for_each(|topic| table.pair("waits for", format!("the event {topic}")));
    }
    if events.len() > EVENTS_MAX {
        table.pair("waits for", format!("more events: quorla job info {}", job.short()));
    }
    Ok(())
}

/// Says what the numbers in a reason count: `too small for its gpu (1)` is true of one node.
pub(super) fn with_units(why: &str) -> String {
    let refuses = |taker: &&str| why.contains(&format!("no {taker} can take it now: "));
    let Some(taker) = ["node", "worker"].into_iter().find(refuses) else { return why.to_owned() };
    let with_unit = |part: &str| {
        let (reason, count) = part.strip_suffix(')')?.rsplit_once(" (")?;
        let plural = if count.parse::<u32>().ok()? == 1 { "" } else { "s" };
        Some(format!("{reason} ({count} {taker}{plural})"))
    };
    why.split_inclusive(')').map(|part| with_unit(part).unwrap_or_else(|| part.to_owned())).collect()
}

/// The commands that resume a job, if it or its queue is paused.
pub(super) fn resuming(explanation: &JobExplanation) -> Vec<String> {
    let job = &explanation.job;
    let noun = if job.id.is_array() { "array" } else { "job" };
    let itself = job.paused.iter().map(|_| format!("quorla {noun} resume {}", job.id.short()));
    let queue = explanation.queue_paused.iter().map(|_| format!("quorla queue resume {}", job.queue));
    itself.chain(queue).collect()
}

fn nodes(explanation: &JobExplanation) -> Table {
    let mut table = Table::new(["NODE", "REASON", "DETAIL"]);
    let mut by_reason = BTreeMap::<String, usize>::new();
    for node in &explanation.nodes {
        let seen = by_reason.entry(node.reason.to_string()).or_default();
        *seen += 1;
        if *seen <= NODES_PER_REASON_MAX {
            table.row([node.node.clone(), node.reason.to_string(), node.detail.clone()]);
        }
    }
    for (reason, nodes) in by_reason.into_iter().filter(|(_, nodes)| *nodes > NODES_PER_REASON_MAX) {
        table.row([format!("{} more", nodes - NODES_PER_REASON_MAX), reason, "-o json lists them".to_owned()]);
    }
    table
}

/// A time in the future, and how long until then.
fn left(at_ms: u64, now_ms: u64) -> String {
    match at_ms.checked_sub(now_ms) {
        Some(left_ms) => format!("{}, in {}", date(at_ms), span(left_ms)),
        None => format!("{}, due now", date(at_ms)),
    }
}

#[cfg(test)]
mod tests {
    use super::{left, with_units};

    #[test]
    fn the_numbers_of_a_reason_say_what_they_count() {
        assert_eq!(
            with_units("no node can take it now: too small for its gpu (1), down (12); more (of it)"),
            "no node can take it now: too small for its gpu (1 node), down (12 nodes); more (of it)"
        );
        assert_eq!(with_units("no worker can take it now: down (2)"), "no worker can take it now: down (2 workers)");
        assert_eq!(with_units("it is paused by ann: test (2)"), "it is paused by ann: test (2)");
    }

    #[test]
    fn what_is_left_is_told_and_never_negative() {
        assert_eq!(left(65_000, 5_000), "1970-01-01 00:01:05+00:00, in 1m00s");
        assert_eq!(left(5_000, 65_000), "1970-01-01 00:00:05+00:00, due now");
    }
}
