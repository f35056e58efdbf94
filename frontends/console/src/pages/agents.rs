//! The list of agents, which are functions with a key, and the page of one with its conversation and its state.

mod conversation;
mod state;

use maud::{Markup, html};
use quorla_client::{
    ErrorBody, FunctionKey, JobId, JobView, KeyReply, KeyRequest, KeySummary, KeyView, KeysQuery, Reply, Request,
    amount::size, limits::KEY_CALLS_SHOWN_MAX,
};

use super::output::Output;
use crate::{
    layout::Page,
    parts::{
        address, agent_address, columns, count, fact, job_address, job_link, next_page, number, queue_link, sentence,
        state_words, text,
    },
    site::Fields,
    visit::{READ, Visit, ask},
};

const CALLS_SHOWN_MAX: usize = 20;

pub(super) async fn list(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let function = query.text("function").unwrap_or_default();
    let asked = KeysQuery { queue: None, function: query.owned("function"), after: query.owned("after"), read: READ };
    let page = ask!(visit, Request::Key(KeyRequest::List(asked)), Reply::Key(KeyReply::List(page)) => page);
    let main = html! {
        h1 { "Agents" @if !function.is_empty() { " of " (text(function)) } }
        p.lead {
            "An agent is a function with a key. Its calls run one at a time, and it can keep state between them."
            @if page.agents.is_empty() && page.next.is_none() {
                " There are none: " code { "quorla call FUNCTION --key KEY" } " makes one."
            }
        }
        @if !page.agents.is_empty() {
            table.stack {
                (columns(&["Key", "Function", "Queue", "Now", "#Calls", "#State", "#Changed"]))
                tbody { @for agent in &page.agents { (row(visit, agent)) } }
            }
        }
        (next_page("Next agents", "/console/agents", &[("function", function)], page.next.as_deref()))
    };
    Ok(Page::new("Agents", "Agents", main))
}

pub(super) async fn page(visit: &Visit, query: &Fields) -> Result<Page, ErrorBody> {
    let of = query.agent()?;
    let view = info(visit, &of, None).await?;
    let request = Request::Key(KeyRequest::State { of: of.clone(), version: None, read: READ });
    let state = ask!(visit, request, Reply::Key(KeyReply::State(state)) => state);
    let live = view.newest.iter().filter(|call| !call.state.is_ended());
    let inbox: Vec<_> = live.rev().filter(|call| Some(call.id) != view.agent.running).collect();
    let current =
        visit.jobs(view.agent.running.or(inbox.first().map(|call| call.id)).into_iter().collect()).await?.pop();
    let output = match &current {
        Some(call) => Output::read(visit, call, query).await?,
        None => None,
    };
    let (words, class) =
        current.as_ref().map_or(("idle", "dim"), |call| state_words(call.state, call.phase, call.paused.is_some()));
    // Only the newest calls are listed, so older ones may wait, too.
    let is_cut = view.newest.len() == KEY_CALLS_SHOWN_MAX && view.newest.iter().all(|call| !call.state.is_ended());
    let conversation = calls(visit, &of, &view, current.as_ref(), query.optional("before")?).await?;
    let name = format!("{} {}", of.function, of.key);
    let main = html! {
        h1 { (text(&name)) " is " span class=[(class != "dim").then_some(class)] { (words) } }
        p.lead {
            @if let Some(call) = &current {
                @if view.agent.running.is_some() { "Its " (job_link(call.id, "current call")) }
                @else { "A " (job_link(call.id, "waiting call")) }
                " was submitted " (visit.clock.since(call.submitted_ms)) " ago. "
                @if let Some(reason) = &call.reason { (sentence(reason)) }
            } @else { "No calls are waiting." }
        }
        (conversation)
        @if let Some(output) = &output { (output.section(&html! { "Output" })) }
        section id="state" { h2 { "State" } (state::section(visit, &of, &view.versions, &state)) }
    };
    let aside = html! {
        @if !inbox.is_empty() {
            section id="inbox" {
                h2 { @if is_cut { "At least " } (count(inbox.len(), "call")) " in the inbox" }
                dl {
                    @for call in &inbox {
                        dt { (job_link(call.id, &call.id.short())) } dd { (visit.clock.since(call.submitted_ms)) }
                    }
                }
            }
        }
        section id="facts" {
            h2 { "This agent" }
            dl {
                (fact("Function", text(&of.function)))
                (fact("Key", text(&of.key)))
                (fact("Queue", queue_link(&of.queue)))
                (fact("Calls that are kept", number(view.agent.calls)))
            }
        }
    };
    Ok(Page::new("Agents", name, main).with_aside(aside))
}

async fn info(visit: &Visit, of: &FunctionKey, before: Option<JobId>) -> Result<KeyView, ErrorBody> {
    let request = Request::Key(KeyRequest::Info { of: of.clone(), read: READ, before });
    Ok(ask!(visit, request, Reply::Key(KeyReply::Info(view)) => *view))
}

/// One page of the conversation, the links to the others, and the questions of the current call.
async fn calls(
    visit: &Visit,
    of: &FunctionKey,
    view: &KeyView,
    current: Option<&JobView>,
    before: Option<JobId>,
) -> Result<Markup, ErrorBody> {
    let listed = match before {
        Some(_) => info(visit, of, before).await?.newest,
        None => view.newest.clone(),
    };
    // On the first page, the calls that wait are in the inbox.
    let shown = listed.iter().filter(|call| before.is_some() || call.state.is_ended());
    let mut shown: Vec<JobId> = shown.map(|call| call.id).collect();
    let earlier = match shown.len() > CALLS_SHOWN_MAX {
        true => Some(shown[CALLS_SHOWN_MAX - 1]),
        false => listed.last().map(|call| call.id).filter(|_| listed.len() == KEY_CALLS_SHOWN_MAX),
    };
    shown.truncate(CALLS_SHOWN_MAX);
    let shown = visit.jobs(shown).await?;
    let calls: Vec<&JobView> = shown.iter().rev().chain(current.filter(|_| before.is_none())).collect();
    let until_ms = before.and(shown.first()).and_then(|call| call.ended_ms).unwrap_or(u64::MAX);
    let versions = &view.versions[view.versions.partition_point(|version| version.at_ms > until_ms)..];
    let conversation = conversation::section(visit, &calls, view.agent.calls, versions).await?;
    let questions = match current {
        Some(call) => super::job::open_questions(visit, call).await?,
        None => html! {},
    };
    Ok(html! {
        (questions)
        (conversation)
        @if earlier.is_some() || before.is_some() {
            p.row id="other-calls" {
                @if let Some(call) = earlier { a href={ (agent_address(of)) "&before=" (call.to_string()) } { "Earlier calls" } }
                @if before.is_some() { a href=(agent_address(of)) { "Latest calls" } }
            }
        }
    })
}

fn row(visit: &Visit, agent: &KeySummary) -> Markup {
    let of = FunctionKey { queue: agent.queue.clone(), function: agent.function.clone(), key: agent.key.clone() };
    html! {
        tr id=(agent_address(&of)) {
            th scope="row" { a href=(agent_address(&of)) { (agent.key) } }
            td data-label="Function" {
                a href=(address("/console/agents", &[("function", &agent.function)])) { (agent.function) }
            }
            td data-label="Queue" { (queue_link(&agent.queue)) }
            td.top {
                @if let Some(call) = agent.running { a.running href=(job_address(call)) { "in a call" } }
                @else { span.dim { "idle" } }
            }
            td.n data-label="Calls" { (number(agent.calls)) }
            td.n data-label="State" { (agent.state_bytes.map_or_else(|| "–".to_owned(), size)) }
            td.n data-label="Changed" {
                @if let Some(changed) = agent.changed_ms { (visit.clock.at(changed)) } @else { "–" }
            }
        }
    }
}
