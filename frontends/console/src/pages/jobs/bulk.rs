//! Retries or cancels many jobs. One page lists them and asks for confirmation; the next one shows the result for each.
//!
//! The form carries the ids that were shown, so jobs that match the filter only later are not touched. Each job gets a request
//! of its own, with its own idempotency key.

use futures::{StreamExt as _, stream};
use maud::{Markup, html};
use quorla_client::{ErrorBody, ErrorCode, JobId, JobState, JobView, ListQuery};

use super::{filter::Filter, list};
use crate::{
    action::Action,
    layout::Page,
    pages::stuck,
    parts::{columns, count, folded, hidden, job_link, number, sentence, state_words},
    site::Fields,
    visit::Visit,
};

pub(crate) const PATH: &str = "/console/bulk";
/// Maximum number of jobs in one form.
const JOBS_MAX: usize = 1_000;
/// Maximum number of list pages that are requested to find those jobs.
const PAGES_MAX: usize = 50;
const REQUESTS_AT_ONCE: usize = 32;
/// Further rows of a table on these pages are folded.
const ROWS_MAX: usize = 50;
/// The name of a row's checkbox is this and the job's id.
const CHOSEN: &str = "job.";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Verb {
    Retry,
    Cancel,
}

/// What the pages need of a job.
struct Candidate {
    id: JobId,
    name: String,
    state: JobState,
    is_part: bool,
    is_retried: bool,
}

/// The checkbox of a row. Empty if the person may change no jobs.
pub(super) fn checkbox(visit: &Visit, job: JobId, name: &str) -> Markup {
    html! {
        @if is_permitted(visit) { input type="checkbox" form="bulk" name={ (CHOSEN) (job) } aria-label={ "Select " (name) }; }
    }
}

/// The form to which the checkboxes belong.
pub(super) fn form(visit: &Visit, filter: Filter<'_>) -> Markup {
    html! {
        @if is_permitted(visit) {
            form.row.bulk id="bulk" action=(PATH) aria-label="Change several jobs" {
                @for (name, value) in filter.pairs() { @if !value.is_empty() { (hidden(name, value)) } }
                (hidden("back", &visit.here))
                label.tick.scripted { input id="whole-page" type="checkbox"; "Select this page" }
                label.tick { input type="checkbox" name="all" value="1"; "Select all that match" }
                button name="verb" value="retry" { "Retry…" }
                button name="verb" value="cancel" { "Cancel…" }
            }
        }
    }
}

/// The confirmation page, which lists the jobs.
pub(crate) async fn confirm(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let verb = Verb::of(query)?;
    let (candidates, has_more) = match query.text("all") {
        Some(_) => matching(visit, verb, Filter::of(query).query(&visit.clock)?).await?,
        None => {
            let chosen = match query.optional::<JobId>("like")? {
                Some(like) => stuck::jobs(visit, like).await?,
                None => ids(query.with_prefix(CHOSEN).map(|(id, _)| id))?,
            };
            (visit.jobs(chosen).await?.into_iter().map(Candidate::from).collect(), false)
        }
    };
    let (taken, left): (Vec<_>, Vec<_>) = candidates.into_iter().partition(|job| verb.objection(job).is_none());
    let title = match taken.len() {
        0 => format!("There is nothing to {}", verb.name()),
        jobs => format!("{} {}?", verb.title(), count(jobs, "job")),
    };
    let main = html! {
        h1 { (title) }
        p.lead {
            @if !taken.is_empty() { (verb.effect()) }
            @else if left.is_empty() && query.text("all").is_none() { "Select jobs in the list first." }
            @else { (verb.rule()) }
            @if has_more { " More jobs may match. One form takes up to " (number(JOBS_MAX)) ", the newest first." }
        }
        form.row method="post" action=(PATH) {
            @if !taken.is_empty() && is_permitted(visit) {
                (hidden("verb", verb.name()))
                (hidden("jobs", &taken.iter().map(|job| job.id.to_string()).collect::<Vec<_>>().join(" ")))
                (hidden("csrf", &visit.csrf()))
                (hidden("once", &format!("console-{:x}", rand::random::<u128>())))
                (hidden("back", query.back()))
                @if verb == Verb::Cancel {
                    input.wide name="reason" aria-label="Why they are cancelled" placeholder="Why? (optional)";
                }
                button.main { (verb.title()) " " (count(taken.len(), "job")) }
            }
            a href=(query.back()) { "Go back" }
        }
        (table("Jobs", "State", taken.iter().map(|job| job.row(state_words(job.state, None, false).0)).collect()))
        (table("Left out", "Why", left.iter().map(|job| job.row(verb.objection(job).unwrap_or_default())).collect()))
    };
    Ok(Page::new("Jobs", title, main))
}

/// Does what the form of [`confirm`] asks for. A job that is refused does not stop the others.
pub(crate) async fn perform(visit: &Visit, form: &Fields) -> Result<Page, ErrorBody> {
    let verb = Verb::of(form)?;
    let jobs = ids(form.text("jobs").unwrap_or_default().split_whitespace())?;
    if !is_permitted(visit) {
        return Err(ErrorBody::new(ErrorCode::Denied, format!("your role may not {} jobs", verb.name())));
    }
    let once = form.text("once");
    let reason = form.text("reason");
    let requests = jobs.iter().map(|&job| {
        let key = once.map(|once| format!("{once}/{job}"));
        let typed: Fields = [("reason", reason)].into_iter().collect();
        async move {
            // A second cancel would stop its clean-up steps.
            if verb == Verb::Cancel && visit.job(job).await.is_ok_and(|job| job.state == JobState::Stopping) {
                return None;
            }
            verb.action(job).send(visit, &typed, key).await.err().map(|error| (job, error))
        }
    });
    let requests: Vec<_> = requests.collect();
    let outcomes: Vec<_> = stream::iter(requests).buffered(REQUESTS_AT_ONCE).collect().await;
    let failures: Vec<(JobId, ErrorBody)> = outcomes.into_iter().flatten().collect();
    let done = jobs.len() - failures.len();
    let title = match failures.len() {
        0 => format!("{} {}", verb.past(), count(done, "job")),
        _ => format!("{} {} of {}", verb.past(), number(done), count(jobs.len(), "job")),
    };
    let row = |(job, error): &(JobId, ErrorBody)| {
        html! { th scope="row" { (job_link(*job, &job.short())) } td { (sentence(&error.message)) } }
    };
    let main = html! {
        h1 { (title) }
        @if !failures.is_empty() { p.lead { "Reload this page to try the others again. Each job is changed only once." } }
        p.lead { a href=(form.back()) { "Back to the list" } }
        (table("Not done", "Why", failures.iter().map(row).collect()))
    };
    Ok(Page::new("Jobs", title, main))
}

pub(crate) fn is_permitted(visit: &Visit) -> bool {
    Action::Cancel { job: JobId::from_parts(0, 0), seen: None }.is_permitted(visit)
}

fn ids<'t>(texts: impl Iterator<Item = &'t str>) -> Result<Vec<JobId>, ErrorBody> {
    let invalid = |_| ErrorBody::new(ErrorCode::InvalidRequest, "this form has an invalid id of a job");
    let mut ids = texts.map(|text| text.parse().map_err(invalid)).collect::<Result<Vec<JobId>, _>>()?;
    ids.sort_unstable_by_key(|id| std::cmp::Reverse(id.as_u128()));
    ids.dedup();
    if ids.len() > JOBS_MAX {
        return Err(ErrorBody::new(ErrorCode::LimitExceeded, format!("one form can change at most {JOBS_MAX} jobs")));
    }
    Ok(ids)
}

/// The newest jobs that match and are in a state for this verb, and whether there may be more.
async fn matching(visit: &Visit, verb: Verb, mut query: ListQuery) -> Result<(Vec<Candidate>, bool), ErrorBody> {
    let is_shown = |state: &JobState| query.states.is_empty() || query.states.contains(state);
    query.states = JobState::ALL.into_iter().filter(is_shown).filter(|state| verb.suits(*state)).collect();
    let mut found = Vec::new();
    if query.states.is_empty() {
        return Ok((found, false));
    }
    for _ in 0..PAGES_MAX {
        query.limit = u32::try_from(JOBS_MAX - found.len()).ok();
        let page = list(visit, query.clone()).await?;
        // R224: the work of a job that was retried is that of its retry now.
        let open = page.jobs.into_iter().filter(|job| job.retried_by.is_none());
        found.extend(open.map(|job| Candidate {
            is_retried: false,
            is_part: job.step_of.is_some() || job.id.of_task().is_some(),
            id: job.id,
            name: job.name,
            state: job.state,
        }));
        query.cursor = page.next;
        if query.cursor.is_none() || found.len() >= JOBS_MAX {
            break;
        }
    }
    Ok((found, query.cursor.is_some()))
}

fn table(heading: &str, column: &str, rows: Vec<Markup>) -> Markup {
    html! {
        @if !rows.is_empty() {
            section {
                h2 { (heading) }
                (folded(&rows, ROWS_MAX, |rows| html! {
                    table.stack { (columns(&["Job", column])) tbody { @for row in rows { tr { (row) } } } }
                }))
            }
        }
    }
}

impl Verb {
    fn of(fields: &Fields) -> Result<Self, ErrorBody> {
        let verb = [Self::Retry, Self::Cancel].into_iter().find(|verb| fields.text("verb") == Some(verb.name()));
        verb.ok_or_else(|| ErrorBody::new(ErrorCode::InvalidRequest, "`verb` must be retry or cancel"))
    }

    const fn action(self, job: JobId) -> Action {
        match self {
            Self::Retry => Action::Retry { job },
            Self::Cancel => Action::Cancel { job, seen: None },
        }
    }

    fn suits(self, state: JobState) -> bool {
        match self {
            Self::Retry => state.is_ended() && state != JobState::Succeeded,
            Self::Cancel => !state.is_ended(),
        }
    }

    /// Why a job is left out.
    fn objection(self, job: &Candidate) -> Option<&'static str> {
        match self {
            Self::Retry if job.state == JobState::Succeeded => Some("it has succeeded"),
            Self::Retry if !self.suits(job.state) => Some("it has not ended"),
            Self::Retry if job.is_retried => Some("it was retried already"),
            Self::Retry if job.is_part => Some("retry the job that it belongs to, so that later steps run too"),
            Self::Cancel if !self.suits(job.state) => Some("it has ended"),
            Self::Retry | Self::Cancel => None,
        }
    }

    const fn either(self, retry: &'static str, cancel: &'static str) -> &'static str {
        if matches!(self, Self::Retry) { retry } else { cancel }
    }

    const fn name(self) -> &'static str {
        self.either("retry", "cancel")
    }

    const fn title(self) -> &'static str {
        self.either("Retry", "Cancel")
    }

    const fn past(self) -> &'static str {
        self.either("Retried", "Cancelled")
    }

    const fn effect(self) -> &'static str {
        self.either(
            "Each one starts again as a new job, and the old one stays in the list. Steps and tasks that succeeded do not run again.",
            "Each one is stopped with all its steps. A retry can start it again later.",
        )
    }

    const fn rule(self) -> &'static str {
        self.either(
            "Only whole jobs that have failed or were cancelled are retried, and each only once.",
            "Only jobs that have not ended can be cancelled.",
        )
    }
}

impl Candidate {
    fn row(&self, remark: &str) -> Markup {
        html! { th scope="row" { (job_link(self.id, &self.name)) " " small { (self.id.short()) } } td { (remark) } }
    }
}

impl From<JobView> for Candidate {
    fn from(job: JobView) -> Self {
        let is_part = job.step_of.is_some() || job.id.of_task().is_some();
        Self { id: job.id, name: job.name, state: job.state, is_part, is_retried: job.retried_by.is_some() }
    }
}
