//! Searches over HTTP: a page, or all pages as they are found.

use axum::{http::StatusCode, response::Response};
use bytes::Bytes;
use futures::stream::try_unfold;
use quorla_api::{
    JobPart, JobState, ListOrder, ListQuery, ReadLevel, Reply, Request, SearchPage, SearchPattern, SearchQuery,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    document::Operation,
    input::{Query, listed, repeated},
    live::{Live, ResponseFormat, StreamHeaders, line},
    output::Found,
    problem::Problem,
    route::{Answer, GET, Output, Route},
};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;

use crate::{job::http::labels, job_at::job_named};

pub(crate) fn routes() -> Vec<Route> {
    let summary = "Find a text in the names, errors, inputs, results and output of jobs";
    vec![Route::new(GET, "/v1/search", "search_jobs", summary, search).tried_with("?text=timeout&ignore_case=true")]
}

/// The text to search for, and filters for the jobs. A job must match all filters.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Parameters {
    /// The text that a line must contain, up to 1,024 bytes.
    text: Option<String>,
    /// Whether the text is a regular expression, in the syntax of ripgrep.
    regex: Option<bool>,
    /// Whether to ignore case.
    ignore_case: Option<bool>,
    /// Only in these parts of jobs. Default: all.
    #[serde(default, deserialize_with = "listed")]
    part: Vec<JobPart>,
    /// The maximum number of matching lines per job, up to 1,000. Default: 10.
    lines_max: Option<u32>,
    /// Only jobs in any of these states.
    #[serde(default, deserialize_with = "listed")]
    state: Vec<JobState>,
    /// Only jobs in this queue.
    queue: Option<String>,
    /// Only jobs whose name begins with this text.
    name: Option<String>,
    /// Only jobs with this label: `NAME=VALUE`.
    #[serde(default, deserialize_with = "repeated")]
    label: Vec<String>,
    /// Only calls of this function.
    function: Option<String>,
    /// Whether steps are left out.
    without_steps: Option<bool>,
    /// Only jobs whose latest attempt runs or ran on this node.
    node: Option<String>,
    /// Submitted at this time or later.
    since_ms: Option<u64>,
    /// Submitted before this time.
    until_ms: Option<u64>,
    /// Only the tasks of this array.
    array: Option<String>,
    /// The sort order.
    order: Option<ListOrder>,
    /// The maximum number of matching jobs in a page, up to 1,000. Default: 100.
    limit: Option<u32>,
    /// `next` of the previous page.
    cursor: Option<String>,
}

enum Matches {
    Page(SearchPage),
    All(Live),
}

impl Output for Matches {
    fn describe(operation: &mut Operation<'_>) {
        let words = "A page, which has a `next` until all jobs were searched. With this header, all pages as they are found: \
                     `Accept: application/x-ndjson`.";
        let page = operation.schema::<SearchPage>();
        let lines = json!({ "type": "string", "description": "One page per line.", "x-item": page });
        operation.gives(StatusCode::OK, words, ResponseFormat::Json.media_type(), page);
        operation.gives(StatusCode::OK, words, ResponseFormat::Lines.media_type(), lines);
    }

    fn respond(self) -> Response {
        match self {
            Self::Page(page) => Found(page).respond(),
            Self::All(live) => live.respond(),
        }
    }
}

async fn search(asked: RequestContext, (Query(given), wish): (Query<Parameters>, StreamHeaders)) -> Answer<Matches> {
    let query = given.query(&asked).await?;
    if wish.form != Some(ResponseFormat::Lines) {
        return Ok(Matches::Page(page(&asked, &query, query.jobs.cursor.clone()).await?));
    }
    let stream = asked.stream()?;
    let first = page(&asked, &query, query.jobs.cursor.clone()).await?;
    let rest = try_unfold((first.next.clone(), (asked, query, stream)), |(next, kept)| async move {
        let Some(cursor) = next else { return Ok(None) };
        let page = page(&kept.0, &kept.1, Some(cursor)).await?;
        Ok::<_, Problem>(Some((Bytes::from(line(&page)), (page.next, kept))))
    });
    Ok(Matches::All(Live::new(ResponseFormat::Lines, line(&first).into(), rest)))
}

async fn page(asked: &RequestContext, query: &SearchQuery, cursor: Option<String>) -> Answer<SearchPage> {
    let mut query = Box::new(query.clone());
    query.jobs.cursor = cursor;
    Ok(*ask!(asked, Request::Search(query), Reply::Search))
}

impl Parameters {
    async fn query(self, asked: &RequestContext) -> Answer<SearchQuery> {
        let array = match &self.array {
            Some(array) => Some(job_named(asked, array, false).await?),
            None => None,
        };
        let jobs = ListQuery {
            states: self.state,
            queue: self.queue,
            name_prefix: self.name,
            limit: self.limit,
            cursor: self.cursor,
            array,
            read: ReadLevel::Linearizable,
            labels: labels(self.label)?,
            since_ms: self.since_ms,
            until_ms: self.until_ms,
            node: self.node,
            order: self.order.unwrap_or_default(),
            function: self.function,
            without_steps: self.without_steps == Some(true),
        };
        let regex = self.regex == Some(true);
        let ignore_case = self.ignore_case == Some(true);
        let pattern = SearchPattern { text: self.text.unwrap_or_default(), regex, ignore_case };
        Ok(SearchQuery { pattern, parts: self.part, lines_max: self.lines_max, jobs })
    }
}
