//! `quorla job list`.

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use quorla_client::{Client, JobPage, JobState, ListQuery};

use super::filters::Filters;
use super::{question, rows, stuck};
use crate::exit::Exit;
use crate::fault::Fault;
use crate::number::between;
use crate::output::{Output, printed};
use crate::session::Session;
use crate::watch::Watch;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla job list --state running,queued\n  \
    quorla job list --watch --state running\n  \
    quorla job list --array g7k2 --state failed,running\n  \
    quorla job list --label team=search --since 2h --state failed\n  \
    quorla job list --node n2 --oldest\n  quorla job list --questions\n  quorla job list --stuck\n  \
    quorla job list --archive --since 2026-01-01 --until 2026-02-01 --state failed\n  \
    quorla job list --queue hashes --name sha -o id\n\n\
    On a terminal, a queued job that waits for its steps, an answer or a time is shown as `waiting`. \
    AGE counts from the submit; RUN is how long the latest attempt has run, or ran. For arrays, TRIES shows how \
    many tasks have ended. With -o json, `next` is the --cursor of the next page, or null.\n\n\
    --since, --until and the order use an index. So does --state if all given states are final, or none is. The other \
    filters check each record, up to 20000 records per request; --label needs one more read for \
    each. The command sends requests until it has enough rows or has seen all jobs.";

/// Maximum number of rows to request at once.
const PAGE_ROWS_MAX: u32 = 1_000;

#[derive(Debug, Args)]
pub(crate) struct List {
    #[command(flatten)]
    filters: Filters,
    /// Only questions that wait for an answer; answer them with `quorla job answer`
    #[arg(long, conflicts_with_all = ["state", "array", "without_steps", "archive"])]
    questions: bool,
    /// Only jobs that can't continue until a person acts, grouped by reason
    #[arg(long, conflicts_with_all = ["state", "queue", "name", "label", "since", "until", "node", "function", "without_steps",
        "questions", "oldest", "limit", "cursor", "array", "archive"])]
    stuck: bool,
    /// Also list the steps of jobs and runs on a terminal; with a filter, or in a pipe, they are always listed
    #[arg(long, conflicts_with = "without_steps")]
    steps: bool,
    /// Maximum number of rows, 1 to 100000
    #[arg(short, long, default_value_t = 100, value_parser = between::<u32>(1, 100_000))]
    limit: u32,
    /// List the tasks of this array, by index, instead of jobs and arrays
    #[arg(long, value_name = "ARRAY")]
    array: Option<String>,
    #[command(flatten)]
    watch: Watch,
}

pub(super) async fn run(arguments: List, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let connected = session.connect().await?.in_archive(arguments.filters.archive);
    let client = connected.client.reading(arguments.filters.read());
    if arguments.stuck {
        return arguments.watch.run(output, async |output: &Output| stuck::show(&client, output).await).await;
    }
    let array = match &arguments.array {
        Some(text) => Some(connected.job(text).await?),
        None => None,
    };
    let look = async |output: &Output| {
        let query = ListQuery { array, ..arguments.filters.query(client.server_ms()) };
        if arguments.questions {
            let limit = usize::try_from(arguments.limit).expect("a bounded number of rows");
            let document = question::list(&client, query, limit).await?;
            output.screen()?;
            return printed(output, &document, Exit::OK);
        }
        let (mut page, mut requests) = gather(&client, query.clone(), arguments.limit).await?;
        let is_overview = output.on_screen() && !arguments.steps && !query.has_filter();
        let hides_steps = is_overview && page.jobs.iter().any(|job| job.step_of.is_some());
        if hides_steps {
            (page, requests) = gather(&client, ListQuery { without_steps: true, ..query }, arguments.limit).await?;
        }
        let mut document = rows::page(&page, client.server_ms(), output.is_lines());
        if output.on_screen() {
            document.table = rows::table(&page, client.server_ms(), true);
        }
        output.screen()?;
        let exit = printed(output, &document, Exit::OK)?;
        if hides_steps {
            output.say("quorla: steps are not shown; add --steps");
        }
        if requests > 1 && page.jobs.len() < usize::try_from(arguments.limit).unwrap_or(usize::MAX) {
            output.say(format!("looked through {} records in {requests} requests", page.examined));
        }
        page.incomplete.iter().for_each(|why| output.say(format!("quorla: {why}")));
        if let Some(next) = page.next {
            output.say(format!("there are more: --cursor {next}"));
        }
        Ok(arguments.filters.unless_incomplete(exit, page.incomplete.is_some(), output))
    };
    arguments.watch.run(output, look).await
}

/// Requests pages until there are enough rows or no page is left. Also returns the number of requests.
pub(super) async fn gather(client: &Client, mut query: ListQuery, limit: u32) -> Result<(JobPage, u32), Fault> {
    let limit = usize::try_from(limit).expect("a bounded number of rows");
    let mut all = JobPage { jobs: Vec::new(), next: None, examined: 0, incomplete: None };
    for requests in 1.. {
        let left = u32::try_from(limit - all.jobs.len()).unwrap_or(u32::MAX);
        query.limit = Some(left.min(PAGE_ROWS_MAX));
        let page = client.list(query.clone()).await?;
        all.jobs.extend(page.jobs);
        all.examined += page.examined;
        all.incomplete = all.incomplete.or(page.incomplete);
        all.next = page.next;
        if all.next.is_none() || all.jobs.len() >= limit {
            return Ok((all, requests));
        }
        query.cursor.clone_from(&all.next);
    }
    unreachable!("every page is nearer to the end")
}

/// Reads states, and lists the valid ones in the help and for completion.
pub(super) fn states(is_valid: fn(JobState) -> bool) -> impl TypedValueParser<Value = JobState> {
    let known =
        PossibleValuesParser::new(JobState::ALL.into_iter().filter(|state| is_valid(*state)).map(JobState::as_str));
    known.map(|text| {
        let state = JobState::ALL.into_iter().find(|state| state.as_str() == text);
        state.expect("only the texts of states pass")
    })
}
