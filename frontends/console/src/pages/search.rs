//! Searches jobs for a text. The page is sent in parts, so that a browser shows matches as they are found, also without scripts.
//!
//! It is not live: each event would start the search again.

use std::time::Duration;

use axum::{
    body::Body,
    http::{HeaderName, HeaderValue, StatusCode},
    response::{IntoResponse as _, Redirect, Response},
};
use futures::{StreamExt as _, stream};
use maud::{Markup, PreEscaped, html};
use quorla_client::{
    ErrorBody, ErrorCode, JobPart, ListQuery, Reply, Request, SearchMatch, SearchPage, SearchPattern, SearchQuery,
    amount::size,
};
use tokio::time::Instant;

use super::{
    jobs::{self, filter::Filter},
    output,
};
use crate::{
    layout::{Page, status_of},
    parts::{address, count, hidden, job_address, job_link, next_page, sentence, state_words, text},
    site::Fields,
    team,
    time::Clock,
    visit::{READ, Visit, ask},
};

pub(crate) const PATH: &str = "/console/search";
/// Where the matches go. No text of a user can contain it, because `<` is escaped.
const GAP: &str = "<!--matches-->";
const JOBS_MAX: usize = 50;
/// After this time, the page ends with a link that continues the search.
const SEARCH_MAX: Duration = Duration::from_secs(20);
/// The fields of the form, besides the filters of the list of jobs.
const FIELDS: [&str; 4] = ["text", "regex", "ignore_case", "part"];

/// A search that is under way.
struct Searching {
    visit: Visit,
    query: SearchQuery,
    /// The address without its cursor.
    fields: Vec<(&'static str, String)>,
    /// All pages so far.
    all: SearchPage,
    /// The number of their jobs that have been sent.
    sent: usize,
    until: Instant,
}

pub(crate) async fn serve(visit: Visit, fields: &Fields) -> Response {
    // The field in the header of every page also takes ids.
    if let Some(sought) = fields.text("q") {
        let to =
            jobs::found(&visit, sought).await.map_or_else(|| address(PATH, &[("text", sought.trim())]), job_address);
        return Redirect::to(&to).into_response();
    }
    let respond = |status, below: Markup| {
        let title = fields.text("text").map_or_else(|| "Search".to_owned(), |text| format!("Search for {text}"));
        Page::new("Jobs", title, html! { h1 { "Search" } (form(fields, &visit.clock)) (below) })
            .respond(&visit, status, None)
    };
    if fields.text("text").is_none() {
        let about = html! { p.lead { "Find a text in the names, errors, inputs and results of jobs, and in the output of all attempts." } };
        return respond(StatusCode::OK, about);
    }
    let (query, all) = match first(&visit, fields).await {
        Ok(begun) => begun,
        Err(error) => return respond(status_of(&error).0, problem(&error)),
    };
    let (mut head, page) = respond(StatusCode::OK, PreEscaped(GAP.to_owned())).into_parts();
    let page = axum::body::to_bytes(page, usize::MAX).await.expect("a page is in memory");
    let page = String::from_utf8_lossy(&page);
    let (before, after) = page.split_once(GAP).expect("the page has the gap");
    let own = FIELDS.map(|name| (name, fields.text(name).unwrap_or_default()));
    let fields =
        own.into_iter().chain(Filter::of(fields).pairs()).map(|(name, value)| (name, value.to_owned())).collect();
    let searching = Searching { visit, query, fields, all, sent: 0, until: Instant::now() + SEARCH_MAX };
    let matches = stream::unfold(Some((searching, true)), |state| async move {
        let (mut searching, is_first) = state?;
        let (part, is_last) = searching.next_part(is_first).await;
        Some((team::in_html(&searching.visit, part).0, (!is_last).then_some((searching, false))))
    });
    let parts = stream::iter([before.to_owned()]).chain(matches).chain(stream::iter([after.to_owned()]));
    // Proxies would hold parts back.
    head.headers.insert(HeaderName::from_static("x-accel-buffering"), HeaderValue::from_static("no"));
    Response::from_parts(head, Body::from_stream(parts.map(Ok::<_, !>)))
}

/// The first page is read before anything is sent, so that an invalid search gets an error status.
async fn first(visit: &Visit, fields: &Fields) -> Result<(SearchQuery, SearchPage), ErrorBody> {
    let is_set = |name| fields.text(name).is_some();
    let pattern =
        SearchPattern { text: fields.required("text")?, regex: is_set("regex"), ignore_case: is_set("ignore_case") };
    let unknown = || ErrorBody::new(ErrorCode::InvalidRequest, "`part` in this address is not valid");
    let part = fields.text("part").map(|part| JobPart::named(part).ok_or_else(unknown)).transpose()?;
    let filters = Filter::of(fields).query(&visit.clock)?;
    let jobs = ListQuery { cursor: fields.owned("after"), without_steps: false, read: READ, ..filters };
    let query = SearchQuery { pattern, parts: part.into_iter().collect(), lines_max: None, jobs };
    let page = page(visit, &query, JOBS_MAX).await?;
    Ok((query, page))
}

async fn page(visit: &Visit, query: &SearchQuery, jobs: usize) -> Result<SearchPage, ErrorBody> {
    let mut query = Box::new(query.clone());
    query.jobs.limit = u32::try_from(jobs).ok();
    Ok(ask!(visit, Request::Search(query), Reply::Search(page) => *page))
}

impl Searching {
    /// The jobs that have been searched to their end since the last part, and whether this part is the last.
    async fn next_part(&mut self, is_first: bool) -> (Markup, bool) {
        let mut failed = None;
        if !is_first {
            self.query.jobs.cursor.clone_from(&self.all.next);
            match page(&self.visit, &self.query, JOBS_MAX - self.all.jobs().count()).await {
                Ok(page) => self.all.append(page),
                Err(error) => failed = Some(error),
            }
        }
        let jobs: Vec<&[SearchMatch]> = self.all.jobs().collect();
        let is_last =
            failed.is_some() || self.all.next.is_none() || jobs.len() >= JOBS_MAX || Instant::now() >= self.until;
        // A cursor within a job begins with its id. More lines of that job may follow.
        let goes_on = |job: &&[SearchMatch]| {
            self.all.next.as_ref().is_some_and(|next| next.starts_with(&format!("{}.", job[0].job)))
        };
        let whole = jobs.len() - usize::from(!is_last && jobs.last().is_some_and(goes_on));
        let part = html! {
            @for matches in jobs.iter().take(whole).skip(self.sent) { (self.job(matches)) }
            @if is_last { (self.end(jobs.len())) }
            @if let Some(error) = &failed { (problem(error)) }
        };
        self.sent = self.sent.max(whole);
        (part, is_last)
    }

    fn job(&self, matches: &[SearchMatch]) -> Markup {
        let SearchMatch { job, name, state, team, submitted_ms, .. } = &matches[0];
        let (words, class) = state_words(*state, None, false);
        html! {
            section.found {
                h2 {
                    (job_link(*job, name))
                    @if let Some((_, index)) = job.of_task() { " " small { "task " (index) } }
                    " " small class=(class) { (words) } " " small { (self.visit.clock.at(*submitted_ms)) }
                    (team::mark(&self.visit, team.as_deref()))
                }
                dl {
                    @for found in matches {
                        @let [before, matched, after] = found.split();
                        dt { (place(found)) }
                        dd { code { bdi { (before) mark { (matched) } (after) } } }
                    }
                }
                @if self.all.jobs_with_more.contains(job) { p { small { "It has more matching lines." } } }
            }
        }
    }

    fn end(&self, jobs: usize) -> Markup {
        let fields: Vec<(&str, &str)> = self.fields.iter().map(|(name, value)| (*name, value.as_str())).collect();
        html! {
            section id="searched" {
                p {
                    b { @if jobs == 0 { "Nothing matches." } @else { "Found in " (count(jobs, "job")) "." } }
                    " Searched " (size(self.all.bytes_searched)) " in " (count(self.all.jobs_searched, "job"))
                    @if self.all.next.is_some() { " so far" } "."
                }
                @for warning in self.all.warnings() { p.held { (sentence(&warning)) } }
                (next_page("Search older jobs", PATH, &fields, self.all.next.as_deref()))
            }
        }
    }
}

/// The page of a job shows only its last attempt, so a match in output links to the text of the attempt that it is in.
fn place(found: &SearchMatch) -> Markup {
    html! {
        @match found.attempt.zip(found.stream) {
            Some((attempt, stream)) => { a href=(output::stream_address(found.job, attempt, stream)) { (found.place()) } },
            None => (found.place()),
        }
    }
}

fn problem(error: &ErrorBody) -> Markup {
    html! { p.notice role="alert" { (sentence(&error.message)) @if let Some(hint) = &error.hint { " " (text(hint)) } } }
}

fn form(fields: &Fields, clock: &Clock) -> Markup {
    let value = |name| fields.text(name).unwrap_or_default();
    let filter = Filter::of(fields);
    let tick = |name: &'static str, label: &str| {
        html! { label.tick { input type="checkbox" name=(name) value="1" checked[!value(name).is_empty()]; (label) } }
    };
    html! {
        form.filters id="search" action=(PATH) aria-label="Search" {
            @if let Some(array) = fields.text("array") { (hidden("array", array)) }
            div.fields {
                label.sought { span { "Text" } input type="search" name="text" value=(value("text")) required; }
                label {
                    span { "In" }
                    select name="part" {
                        option value="" { "all parts" }
                        @for part in JobPart::ALL.map(JobPart::as_str) { option selected[part == value("part")] { (part) } }
                    }
                }
                (filter.state_field())
            }
            (filter.fields(clock))
            div.row { button.main { "Search" } (tick("ignore_case", "Ignore case")) (tick("regex", "Regular expression")) }
        }
    }
}
