//! The last calls of an agent as a conversation: what each was given, and what it has answered.

use futures::future::join_all;
use maud::{Markup, html};
use quorla_client::{ErrorBody, ErrorCode, JobId, JobState, JobValue, JobView, StateVersion, json};

use crate::{
    action::{Action, seen::state_change},
    pages::job::values,
    parts::{cut, job_link, number, state_words, text},
    visit::Visit,
};

/// The page of a call has the rest.
const MESSAGE_CHARS_MAX: usize = 2_000;
/// A longer value is cut anyway, so it is not worth parsing.
const PARSED_BYTES_MAX: usize = 64 << 10;

/// `calls` are in their order, and `kept` is the number of all calls. What people did to the state is among `versions`.
pub(super) async fn section(
    visit: &Visit,
    calls: &[&JobView],
    kept: u64,
    versions: &[StateVersion],
) -> Result<Markup, ErrorBody> {
    let inputs = join_all(calls.iter().map(|call| values::input(visit, call.id))).await;
    let mut turns = Vec::new();
    for (call, input) in calls.iter().zip(inputs) {
        match input {
            // It has expired meanwhile.
            Err(error) if error.code == ErrorCode::NotFound => {}
            input => turns.push((call, input?)),
        }
    }
    let began_ms = |call: &JobView| call.started_ms.or(call.ended_ms).unwrap_or(u64::MAX);
    let since_ms = turns.first().map_or(0, |(call, _)| began_ms(call));
    let mut changes =
        versions.iter().rev().filter(|version| version.job.is_none() && version.at_ms >= since_ms).peekable();
    let mut items = Vec::new();
    for (call, input) in &turns {
        while let Some(version) = changes.next_if(|version| version.at_ms < began_ms(call)) {
            items.push(change(visit, version));
        }
        items.push(turn(visit, call, input.as_ref()));
    }
    items.extend(changes.map(|version| change(visit, version)));
    Ok(html! {
        @if !turns.is_empty() {
            section id="calls" {
                h2 { "Conversation" }
                @if kept > turns.len() as u64 { p { small { (turns.len()) " of " (number(kept)) " calls, the newest last." } } }
                @if turns.iter().any(|(_, input)| input.is_none()) {
                    p.dim { "Without the permission for inputs, you see only what the agent has answered to others." }
                }
                ol.conversation { @for item in &items { (item) } }
            }
        }
    })
}

fn change(visit: &Visit, version: &StateVersion) -> Markup {
    html! { li.held id={ "change-" (version.version) } { (state_change(version)) " at " (visit.clock.at(version.at_ms)) "." } }
}

fn turn(visit: &Visit, call: &JobView, input: Option<&JobValue>) -> Markup {
    let (words, class) = state_words(call.state, call.phase, call.paused.is_some());
    let is_large = call.saved.as_ref().is_some_and(|saved| saved.large_result.is_some());
    html! {
        li id=(call.id.to_string()) {
            small {
                @if let Some(by) = &call.submitted_by { (text(by)) ", " } (visit.clock.at(call.submitted_ms)) ", call "
                (job_link(call.id, &call.id.short()))
                @if call.ended_ms.is_some() && call.started_ms.is_some() { ", took " (visit.clock.took(call.started_ms, call.ended_ms)) }
            }
            @if let Some(input) = input {
                div.asked {
                    span.hide { "Input: " }
                    @if let Some(value) = &input.value { (message(call.id, value.as_bytes())) } @else { (job_link(call.id, "A large input")) }
                }
            }
            div.answered {
                span.hide { "Result: " }
                @match &call.result {
                    _ if is_large => (job_link(call.id, "A large result")),
                    Some(result) if call.state == JobState::Succeeded => (message(call.id, result.as_bytes())),
                    _ => {
                        b class=(class) { (words) }
                        @if let Some(reason) = &call.reason { ": “" (text(reason)) "”" }
                        @if let Some(retry) = call.retried_by { " It was " (job_link(retry, "retried")) "." }
                        @else if call.state.is_ended() && call.state != JobState::Succeeded {
                            div.row { (Action::Retry { job: call.id }.button(visit, "Retry", false)) }
                        }
                    }
                }
            }
        }
    }
}

/// A string is shown as its text, and other JSON with one member on each line.
fn message(call: JobId, bytes: &[u8]) -> Markup {
    let bytes = &bytes[..bytes.len().min(PARSED_BYTES_MAX)];
    let words = serde_json::from_slice::<String>(bytes).ok();
    let is_code = words.is_none();
    let whole = words
        .unwrap_or_else(|| String::from_utf8_lossy(json::laid_out(bytes).as_deref().unwrap_or(bytes)).into_owned());
    let shown = cut(&whole, MESSAGE_CHARS_MAX);
    html! {
        @if is_code { code { bdi { (shown) } } } @else { bdi { (shown) } }
        @if shown != whole { " " (job_link(call, "Read all of it")) }
    }
}
