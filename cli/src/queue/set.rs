//! `quorla queue set`.

use std::fmt::Display;

use clap::Args;
use quorla_client::amount::exact_span;
use quorla_client::{
    Breaker, ErrorCode, LimitQueue, QueueLimits, QueueRequest, Rate, Request, ShareQueue, check_retention,
};
use quorla_definitions::value::span_ms;

use super::pause::{counters, document};
use crate::dry_run::DryRun;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::number::whole;
use crate::output::{Output, printed};
use crate::session::Session;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla queue set model --rate 5/s\n  quorla queue set model --running 10\n  \
    quorla queue set model --fair-by customer\n  quorla queue set model --rate none\n  \
    quorla queue set sync --fair-by shop --running 100 --running-each 3 --rate-each 2/s\n  \
    quorla queue set mail --breaker 5/30s\n  quorla queue set billing --retention 90d\n\n\
    Limits that you leave out stay as they are. Running jobs continue. `quorla job explain` says if a job waits for \
    such a limit. A queue with a rate starts at most that many jobs in any period of that length, also after a change \
    of leader.\n\n\
    With --fair-by, a free slot goes to the value of that label with the fewest running jobs, so that no customer \
    waits for the backlog of another. Jobs without the label, and those that were submitted before, count as one value. \
    --running-each and --rate-each limit each value.\n\n\
    With --breaker 5/30s, the queue starts nothing for 30s after 5 failed attempts in a row, and then tries one job. \
    A success, or `quorla queue resume`, lets all start again.\n\n\
    --retention also applies to jobs that have ended already: a shorter one deletes them. The retention of a \
    definition takes precedence. No limit removes such jobs early; when they take the team's share of a limit, \
    new ones are refused.";

#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
pub(crate) struct Limits {
    /// How many jobs may start: 5/s, 100/min, 20/h, or none for no limit
    #[arg(long, value_name = "RATE", value_parser = rate)]
    rate: Option<Limit<Rate>>,
    /// How many jobs may run at once, or none for no limit
    #[arg(long, value_name = "N", value_parser = running, allow_negative_numbers = true)]
    running: Option<Limit<u32>>,
    /// Share the queue fairly: the values of this label take turns; none for the order of submission
    #[arg(long, value_name = "LABEL", value_parser = label)]
    fair_by: Option<Limit<String>>,
    /// With --fair-by: how many jobs with one value may run at once, or none for no limit
    #[arg(long, value_name = "N", value_parser = running, allow_negative_numbers = true)]
    running_each: Option<Limit<u32>>,
    /// With --fair-by: how many jobs with one value may start, such as 2/s, or none for no limit
    #[arg(long, value_name = "RATE", value_parser = rate)]
    rate_each: Option<Limit<Rate>>,
    /// After so many failures in a row, try only one job after each pause: 5/30s, or none
    #[arg(long, value_name = "FAILURES/PAUSE", value_parser = breaker)]
    breaker: Option<Limit<Breaker>>,
    /// How long ended jobs are kept: 1m to 400d, or none for the retention of the cluster
    #[arg(long, value_name = "DURATION", value_parser = retention)]
    retention: Option<Limit<u64>>,
}

#[derive(Debug, Args)]
pub(crate) struct Set {
    /// Name of the queue, which need not have jobs
    #[arg(value_name = "QUEUE")]
    queue: String,
    #[command(flatten)]
    limits: Limits,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
    /// Show the queue with its current limits, and change nothing
    #[arg(long)]
    dry_run: bool,
}

/// A new limit. `None` removes the limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Limit<T>(Option<T>);

fn rate(text: &str) -> Result<Limit<Rate>, String> {
    or_none(text, str::parse)
}

fn running(text: &str) -> Result<Limit<u32>, String> {
    or_none(text, whole)
}

fn breaker(text: &str) -> Result<Limit<Breaker>, String> {
    or_none(text, str::parse)
}

fn label(text: &str) -> Result<Limit<String>, String> {
    or_none(text, |label| ShareQueue::fault(label).map_or_else(|| Ok(label.to_owned()), Err))
}

fn retention(text: &str) -> Result<Limit<u64>, String> {
    or_none(text, |text| span_ms(text).and_then(|ms| check_retention(ms).map(|()| ms).map_err(|error| error.message)))
}

fn or_none<T, E: Display>(text: &str, parse: fn(&str) -> Result<T, E>) -> Result<Limit<T>, String> {
    match text {
        "none" => Ok(Limit(None)),
        text => parse(text).map(|limit| Limit(Some(limit))).map_err(|error| error.to_string()),
    }
}

pub(super) async fn set(set: Set, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Set { queue, limits, idempotency_key, dry_run } = set;
    let Limits { rate, running, fair_by, running_each, rate_each, breaker, retention } = limits;
    let client = session.connect().await?.client;
    let mut view = client.queue(&queue).await?;
    let known = view.limits;
    let limits = QueueLimits {
        rate: rate.map_or(known.rate, |Limit(rate)| rate),
        running_max: running.map_or(known.running_max, |Limit(running)| running),
        running_each: running_each.map_or(known.running_each, |Limit(running)| running),
        rate_each: rate_each.map_or(known.rate_each, |Limit(rate)| rate),
        breaker: breaker.map_or(known.breaker, |Limit(breaker)| breaker),
    };
    if dry_run {
        let change = LimitQueue { request_id: client.draw_request_id(), queue, limits, idempotency_key };
        let checked = DryRun::of(&client, &Request::Queue(QueueRequest::Limit(change))).await?;
        checked.covers(&view.name, None)?;
        let label = fair_by.map_or_else(|| view.fair_by.clone(), |Limit(label)| label);
        if let Some(fault) = limits.fault_if_shared_by(label.as_deref()) {
            return Err(checked.refusal(ErrorCode::InvalidRequest, &fault).into());
        }
        if let Some(Limit(Some(retention_ms))) = retention {
            let age = exact_span(retention_ms);
            output.say(format!("quorla: jobs of {} that ended more than {age} ago would be deleted", view.name));
        }
        output.say(format!("quorla: the limits of {} would change; these are its present ones", view.name));
        return print(&view, output);
    }
    let mut key = idempotency_key;
    // Limits for each value are refused until the queue has its label.
    if let Some(Limit(Some(label))) = fair_by.as_ref().filter(|_| view.fair_by.is_none() && limits.limits_each())
        && limits.fault().is_none()
    {
        client.share_queue(&queue, Some(label), None).await?;
    }
    if rate.is_some() || running.is_some() || running_each.is_some() || rate_each.is_some() || breaker.is_some() {
        // An idempotency key covers one request, so only the first gets it. Repeating the other requests changes
        // nothing.
        view = client.limit_queue(&queue, limits, key.take()).await?;
    }
    if let Some(Limit(label)) = fair_by {
        view = client.share_queue(&queue, label.as_deref(), key.take()).await?;
    }
    if let Some(Limit(retention_ms)) = retention {
        view = client.retain_queue(&queue, retention_ms, key).await?;
    }
    print(&view, output)
}

/// On a screen, the limits are not followed by counters that are zero.
fn print(queue: &quorla_client::QueueView, output: &Output) -> Result<Exit, Fault> {
    let mut document = document(queue);
    if output.on_screen() {
        for (name, _) in counters(queue) {
            document.table.remove_if(name, |jobs| jobs == "0");
        }
    }
    printed(output, &document, Exit::OK)
}

#[cfg(test)]
mod tests {
    use super::{Limit, Rate, label, rate, running};

    #[test]
    fn a_limit_can_be_removed() {
        assert_eq!(running("none"), Ok(Limit(None)));
        assert_eq!(running("7"), Ok(Limit(Some(7))));
        assert_eq!(rate("5/s"), Ok(Limit(Some(Rate { starts: 5, per_ms: 1_000 }))));
        assert_eq!(label("none"), Ok(Limit(None)));
        assert!(label("customer=acme").unwrap_err().contains("name of a label"));
        assert!(rate("5").unwrap_err().contains("5/s"));
    }
}
