//! What surrounds every page: its head, the navigation, and the footer that says whether it is live.

use axum::{
    http::StatusCode,
    response::{Html, IntoResponse as _, Response},
};
use maud::{DOCTYPE, Markup, html};
use quorla_client::{ErrorBody, ErrorCode};

use crate::{
    parts::{cut, sentence, text},
    site::{SCRIPT, STYLE},
    visit::Visit,
};

const TITLE_CHARS_MAX: usize = 100;
const SECTIONS: [(&str, &str); 10] = [
    ("Jobs", "/console/jobs"),
    ("Functions", "/console/functions"),
    ("Agents", "/console/agents"),
    ("Queues", "/console/queues"),
    ("Definitions", "/console/definitions"),
    ("Services", "/console/services"),
    ("Files", "/console/files"),
    ("Models", "/console/models"),
    ("Costs", "/console/costs"),
    ("Nodes", "/console/nodes"),
];

/// The content of a page.
#[derive(Default)]
pub(crate) struct Page {
    pub(crate) title: String,
    /// The entry of the navigation that it belongs to, if any.
    pub(crate) section: &'static str,
    pub(crate) main: Markup,
    pub(crate) aside: Option<Markup>,
}

impl Page {
    pub(crate) fn new(section: &'static str, title: impl Into<String>, main: Markup) -> Self {
        Self { title: title.into(), section, main, aside: None }
    }

    pub(crate) fn with_aside(self, aside: Markup) -> Self {
        Self { aside: Some(aside), ..self }
    }

    /// `next_event` is the first event that is newer than the page. Without it, the page is not live.
    pub(crate) fn respond(&self, visit: &Visit, status: StatusCode, next_event: Option<u64>) -> Response {
        let welcome = &visit.welcome;
        let clock = &visit.clock;
        let main = html! { main id="main" { (self.main) } };
        let body = html! {
            a.skip href="#main" { "Skip to content" }
            (self.header(visit))
            @if let Some(done) = &visit.notice { p.notice id="done" { (text(done)) } }
            @if welcome.leader.is_none() {
                p.notice id="no-leader" {
                    "Node " (welcome.node) " knows " b.held {
                        "no leader"
                    } ". This page may be out of date, and nothing can be "
                    "changed until a majority of the voters is back. See the " a href="/console/nodes" { "nodes" } "."
                }
            }
            @if let Some(aside) = &self.aside { div.split id="split" { (main) aside { (aside) } } } @else { (main) }
            footer id="footer" data-now=(clock.now_ms) data-zone=(clock.zone()) data-next-event=[next_event] {
                span id="live" role="status" {
                    @if next_event.is_some() { "Live from node " } @else { "From node " } (welcome.node)
                }
                ", " time { (clock.format(clock.now_ms, "%H:%M:%S")) } " in " (clock.zone())
            }
        };
        let shown = visit.notice.as_ref().map(|_| [crate::notice::removal(&visit.site)]);
        (shown, document(status, &self.title, &crate::team::in_html(visit, body))).into_response()
    }

    fn header(&self, visit: &Visit) -> Markup {
        let current = |section: &str| (section == self.section).then_some("page");
        html! {
            header id="header" {
                a.home href="/" aria-current=[current("Quorla")] { "Quorla" }
                nav aria-label="Pages" {
                    @for (name, path) in SECTIONS { a href=(path) aria-current=[current(name)] { (name) } }
                }
                form role="search" action=(crate::pages::search::PATH) {
                    label.hide for="find" { "Search jobs for a text, or find one by its id" }
                    input id="find" name="q" type="search" placeholder="Search jobs";
                }
                (crate::team::current(visit))
                a.dim href="/console/account" {
                    (text(&cut(visit.name(), 30)))
                    @if let Some(cluster) = &visit.welcome.cluster_name { " on " b { (cluster) } }
                }
            }
        }
    }
}

/// A page for a person who is not logged in.
pub(crate) fn bare(status: StatusCode, title: &str, main: &Markup) -> Response {
    document(status, title, &html! { main id="main" { (main) } })
}

/// The page that says why a request was not done.
pub(crate) fn refused(visit: Option<&Visit>, back: &str, error: &ErrorBody) -> Response {
    let (status, title) = status_of(error);
    let main = html! {
        h1 { (title) }
        p.lead { (sentence(&error.message)) }
        @if error.code == ErrorCode::OutcomeUnknown {
            p.lead { "Reload this page to send the form again. It takes effect only once." }
        } @else if let Some(hint) = &error.hint { p.lead { (text(hint)) } }
        p.lead { a href=(back) { @if back == "/" { "Go to the first page" } @else { "Go back" } } }
    };
    match visit {
        Some(visit) => Page::new("", title, main).respond(visit, status, None),
        None => bare(status, title, &main),
    }
}

/// The status and the title of a page that reports an error.
pub(crate) const fn status_of(error: &ErrorBody) -> (StatusCode, &'static str) {
    match error.code {
        ErrorCode::NotFound => (StatusCode::NOT_FOUND, "Not found"),
        ErrorCode::Denied => (StatusCode::FORBIDDEN, "Not allowed"),
        ErrorCode::OutcomeUnknown => (StatusCode::SERVICE_UNAVAILABLE, "The outcome is unknown"),
        ErrorCode::NoQuorum | ErrorCode::NotLeader | ErrorCode::Overloaded | ErrorCode::ShuttingDown => {
            (StatusCode::SERVICE_UNAVAILABLE, "Not possible now")
        }
        ErrorCode::Internal => (StatusCode::INTERNAL_SERVER_ERROR, "That did not work"),
        _ => (StatusCode::BAD_REQUEST, "That did not work"),
    }
}

fn document(status: StatusCode, title: &str, body: &Markup) -> Response {
    // A title can't isolate text, so it loses the characters that set a direction.
    let title = title.replace(|letter| matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}'), "");
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (cut(&title, TITLE_CHARS_MAX)) " – Quorla" }
                link rel="icon" href="data:,";
                link rel="stylesheet" href=(STYLE);
                script type="module" src=(SCRIPT) {}
            }
            body { (body) }
        }
    };
    (status, Html(page.0)).into_response()
}
