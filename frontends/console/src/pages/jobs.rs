//! Lists of jobs, a page at a time, and finding a job by its id or name.

pub(crate) mod bulk;
pub(crate) mod filter;

use maud::{Markup, html};
use quorla_client::{ErrorBody, JobId, JobPage, JobSummary, ListQuery, PrefixQuery, Reply, Request, canonical_prefix};

use crate::team;
use crate::{
    layout::Page,
    parts::{columns, job_link, next_page, number, sentence, state, text, took},
    site::Fields,
    visit::{READ, Visit, ask},
};

use filter::Filter;

const PATH: &str = "/console/jobs";
const ROWS: u32 = 50;
/// A shorter text is more likely the beginning of a name than that of an id.
const PREFIX_CHARS_MIN: usize = 6;

/// The job whose id is searched for, if there is exactly one.
pub(super) async fn found(visit: &Visit, sought: &str) -> Option<JobId> {
    let sought = sought.trim();
    if let Ok(id) = sought.parse() {
        return Some(id);
    }
    let prefix = canonical_prefix(sought).filter(|prefix| prefix.len() >= PREFIX_CHARS_MIN)?;
    let job = match visit.cluster.ask(Request::ResolvePrefix(PrefixQuery { prefix, read: READ })).await {
        Ok(Reply::Prefix(found)) if found.jobs.len() == 1 => found.jobs[0].id,
        _ => return None,
    };
    if sought.starts_with(&job.short()) {
        return Some(job);
    }
    // A shorter text may also be a name. Then the list is shown.
    let named = ListQuery { name_prefix: Some(sought.to_owned()), limit: Some(1), read: READ, ..ListQuery::default() };
    matches!(visit.cluster.ask(Request::List(named)).await, Ok(Reply::Jobs(page)) if page.jobs.is_empty())
        .then_some(job)
}

pub(super) async fn page(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let filter = Filter::of(query);
    let content = match filter.query(&visit.clock) {
        Ok(asked) => {
            rows(visit, filter, ListQuery { limit: Some(ROWS), cursor: query.owned("after"), ..asked }).await?
        }
        Err(error) => html! { p.lead.failed role="alert" { (sentence(&error.message)) } },
    };
    let main = html! { h1 { (filter.heading()) } (filter.states()) (filter.form(&visit.clock)) (content) };
    Ok(Page::new("Jobs", filter.title(), main))
}

async fn rows(visit: &Visit, filter: Filter<'_>, asked: ListQuery) -> Result<Markup, ErrorBody> {
    let page = list(visit, asked.clone()).await?;
    let (noun, next) = if asked.array.is_some() { ("tasks", "Next tasks") } else { ("jobs", "Older jobs") };
    Ok(html! {
        @if page.jobs.is_empty() {
            p.lead id="none" {
                @if page.next.is_some() { "There are none among these " (number(page.examined)) " " (noun) "." }
                @else { "There are none." }
                @if filter.hides_steps() { " " a href=(filter.address_with("steps", "1")) { "Look among steps too" } "." }
            }
            @if asked.name_prefix.is_some() {
                p.lead { "Upper and lower case matter. A step of a definition is named " code { "DEFINITION/STEP" } "." }
            }
        } @else { (bulk::form(visit, filter)) (table(visit, &page.jobs)) }
        (next_page(next, PATH, &filter.pairs(), page.next.as_deref()))
    })
}

pub(super) async fn list(visit: &Visit, query: ListQuery) -> Result<JobPage, ErrorBody> {
    Ok(ask!(visit, Request::List(ListQuery { read: READ, ..query }), Reply::Jobs(page) => page))
}

fn table(visit: &Visit, jobs: &[JobSummary]) -> Markup {
    html! {
        table.stack.jobs id="jobs" {
            (columns(&["Job", "State", "Queue", "Node", "#Took", "#Submitted"]))
            tbody {
                @for job in jobs {
                    tr id=(job.id.to_string()) {
                        th scope="row" {
                            (bulk::checkbox(visit, job.id, &job.name))
                            (job_link(job.id, &job.name))
                            @if let Some((_, index)) = job.id.of_task() { " " small { "task " (index) } }
                        }
                        td.top {
                            (state(job))
                            @if let Some(retry) = job.retried_by { ", " (job_link(retry, "retried")) }
                            @if let Some(tasks) = job.tasks {
                                " " small { (number(tasks.ended())) " of " (number(tasks.all())) " tasks ended" }
                            }
                        }
                        td data-label="Queue" {
                            @let team = job.team.as_deref();
                            a href=(team::address_in(visit, team, "/console/queue", &[("name", &job.queue)])) { (job.queue) }
                            (team::mark(visit, team))
                        }
                        td data-label="Node" { (text(job.node.as_deref().unwrap_or("–"))) }
                        td.n data-label="Took" { (took(&visit.clock, job)) }
                        td.n data-label="Submitted" { (visit.clock.at(job.submitted_ms)) }
                    }
                }
            }
        }
    }
}
