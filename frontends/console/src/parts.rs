//! Small parts of pages: text from users, numbers, states and links.
//!
//! `html!` escapes all text. Text from users is also isolated, so that it can't change the direction of what follows. R228: a long
//! text scrolls and a long list folds, so that nothing is lost.

use maud::{Markup, html};
use quorla_client::{FunctionKey, JobId, JobPhase, JobState, JobSummary, PauseView, json};

use crate::time::Clock;

/// An inline text with more characters gets a box that scrolls.
const LINE_CHARS_MAX: usize = 300;
/// Bytes that are shown of a value that can be downloaded.
pub(crate) const BLOCK_BYTES_MAX: usize = 64 << 10;

/// The words and the class of a job that waits for a budget.
pub(crate) const WAITS_FOR_BUDGET: (&str, &str) = ("waiting for a budget", "held");

/// Text from users, in a line.
pub(crate) fn text(text: &str) -> Markup {
    isolated(text, None)
}

fn isolated(text: &str, direction: Option<&str>) -> Markup {
    let is_long = text.chars().nth(LINE_CHARS_MAX).is_some();
    html! { bdi class=[is_long.then_some("long")] tabindex=[is_long.then_some("0")] dir=[direction] { (text) } }
}

/// Only for a label whose whole text is on the same page, or one link away.
pub(crate) fn cut(text: &str, chars_max: usize) -> String {
    text.char_indices().nth(chars_max).map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

/// A reason that the cluster gives, as a sentence.
pub(crate) fn sentence(reason: &str) -> Markup {
    let mut letters = reason.chars();
    let first = letters.next().map(|first| first.to_ascii_uppercase());
    let whole: String = first.into_iter().chain(letters).collect();
    html! { (isolated(whole.trim_end_matches('.'), Some("ltr"))) "." }
}

/// A value from users, such as a result or a state, in a block. JSON objects and lists are shown as they were written.
pub(crate) fn block(label: &str, bytes: &[u8]) -> Markup {
    html! { pre tabindex="0" role="region" aria-label=(label) { (String::from_utf8_lossy(bytes)) } }
}

/// The same, but of a large value only its beginning, with a link to this address.
pub(crate) fn block_or_download(label: &str, bytes: &[u8], address: &str) -> Markup {
    let end = str::from_utf8(bytes).map_or(BLOCK_BYTES_MAX, |text| text.floor_char_boundary(BLOCK_BYTES_MAX));
    let shown = &bytes[..bytes.len().min(end)];
    html! {
        (block(label, shown))
        @if shown.len() < bytes.len() {
            p { small {
                "The first " (number(shown.len())) " of " (number(bytes.len())) " bytes. " a href=(address) { "Download all of it" }
            } }
        }
    }
}

/// The first `max` items, and the others folded away. `render` draws either part.
pub(crate) fn folded<T>(items: &[T], max: usize, render: impl Fn(&[T]) -> Markup) -> Markup {
    let (first, rest) = items.split_at(items.len().min(max));
    html! { (render(first)) @if !rest.is_empty() { details { summary { (number(rest.len())) " more" } (render(rest)) } } }
}

/// JSON in a block, with one member on each line. Anything else is shown as it is.
pub(crate) fn json_block(label: &str, bytes: &[u8]) -> Markup {
    block(label, json::laid_out(bytes).as_deref().unwrap_or(bytes))
}

/// `1,376`.
pub(crate) fn number(number: impl ToString) -> String {
    let mut digits = number.to_string();
    for at in (1..digits.len()).rev().skip(2).step_by(3) {
        digits.insert(at, ',');
    }
    digits
}

/// `1 job`, `2 jobs`.
pub(crate) fn count(amount: impl ToString, noun: &str) -> String {
    let amount = number(amount);
    format!("{amount} {noun}{}", if amount == "1" { "" } else { "s" })
}

/// The state of a job in words, and the class that gives its colour.
pub(crate) fn state_words(state: JobState, phase: Option<JobPhase>, is_paused: bool) -> (&'static str, &'static str) {
    match (phase, state) {
        _ if is_paused && !matches!(state, JobState::Running | JobState::Stopping) => ("paused", "held"),
        (Some(JobPhase::Asked), _) => (JobPhase::Asked.describe(), "held"),
        (Some(phase), _) => (phase.describe(), "dim"),
        (_, JobState::Running | JobState::Stopping) => (state.as_str(), "running"),
        (_, JobState::Failed) => ("failed", "failed"),
        (_, JobState::DeadlineExceeded) => ("timed out", "failed"),
        (_, JobState::BackingOff) => ("waiting for a retry", "dim"),
        _ => (state.as_str(), "dim"),
    }
}

pub(crate) fn state(job: &JobSummary) -> Markup {
    // Only a budget makes a job back off after an attempt that was stopped.
    let (words, class) = match (job.state, job.outcome) {
        (JobState::BackingOff, Some(quorla_client::AttemptOutcome::Moved)) if !job.paused => WAITS_FOR_BUDGET,
        _ => state_words(job.state, job.phase, job.paused),
    };
    html! { span class=(class) { (words) } }
}

/// When a job began. An array or a run has no attempt, and begins when it is accepted.
pub(crate) fn began_ms(job: &JobSummary) -> Option<u64> {
    let has_no_attempts =
        job.tasks.is_some() || matches!(job.state, JobState::Running | JobState::Succeeded | JobState::Failed);
    job.started_ms.or(has_no_attempts.then_some(job.submitted_ms))
}

/// How long a job's latest attempt took, or has taken so far.
pub(crate) fn took(clock: &Clock, job: &JobSummary) -> Markup {
    clock.took(began_ms(job), job.attempt_ended_ms.or(job.ended_ms))
}

/// `Tom paused reports 41 min ago: “the database is down”.`
pub(crate) fn paused(clock: &Clock, pause: &PauseView, what: &str) -> Markup {
    html! {
        (text(&pause.who())) " " b.held { "paused" } " " (text(what)) " " (clock.since(pause.since_ms)) " ago"
        @if let Some(reason) = &pause.reason { ": “" (text(reason)) "”" } "."
    }
}

pub(crate) fn hidden(name: &str, value: &str) -> Markup {
    html! { input type="hidden" name=(name) value=(value); }
}

/// A row of a list of facts.
pub(crate) fn fact(name: &str, value: impl maud::Render) -> Markup {
    html! { dt { (name) } dd { (value) } }
}

/// The head of a table. A name that begins with `#` is that of a column of numbers.
pub(crate) fn columns(names: &[&str]) -> Markup {
    html! {
        thead {
            tr { @for name in names { th.n[name.starts_with('#')] scope="col" { (name.trim_start_matches('#')) } } }
        }
    }
}

/// A path with a query. Empty values are left out.
pub(crate) fn address(path: &str, query: &[(&str, &str)]) -> String {
    let given: Vec<_> = query.iter().filter(|(_, value)| !value.is_empty()).collect();
    match serde_urlencoded::to_string(given).unwrap_or_default() {
        query if query.is_empty() => path.to_owned(),
        query => format!("{path}?{query}"),
    }
}

pub(crate) fn job_address(job: JobId) -> String {
    format!("/console/job?id={job}")
}

pub(crate) fn job_link(job: JobId, name: &str) -> Markup {
    html! { a href=(job_address(job)) { (name) } }
}

pub(crate) fn queue_link(queue: &str) -> Markup {
    html! { a href=(address("/console/queue", &[("name", queue)])) { (queue) } }
}

pub(crate) fn definition_link(name: &str) -> Markup {
    html! { a href=(address("/console/definition", &[("name", name)])) { (name) } }
}

pub(crate) fn function_link(name: &str, version: Option<&str>) -> Markup {
    html! { a href=(address("/console/function", &[("name", name), ("version", version.unwrap_or_default())])) { (name) } }
}

pub(crate) fn agent_address(of: &FunctionKey) -> String {
    address_for_agent("/console/agent", of)
}

pub(crate) fn address_for_agent(path: &str, of: &FunctionKey) -> String {
    address(path, &[("queue", &of.queue), ("function", &of.function), ("key", &of.key)])
}

/// The link to the next page of a list, if there is one.
pub(crate) fn next_page(words: &str, path: &str, query: &[(&str, &str)], after: Option<&str>) -> Markup {
    html! {
        @if let Some(after) = after {
            p { a rel="next" href=(address(path, &[query, &[("after", after)]].concat())) { (words) } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_from_users_is_escaped_isolated_and_whole() {
        assert_eq!(text("<b a=\"x\">&").0, "<bdi>&lt;b a=&quot;x&quot;&gt;&amp;</bdi>");
        assert_eq!(text(&"ä".repeat(1_000)).0.matches('ä').count(), 1_000);
        let large = vec![b'a'; 1 << 20];
        assert!(block("Prompt", &large).0.len() > large.len());
        let beginning = block_or_download("Result", &large, "/all").0;
        assert!(beginning.len() < BLOCK_BYTES_MAX + 300 && beginning.contains("href=\"/all\""));
    }

    #[test]
    fn the_rest_of_a_long_list_is_folded() {
        let shown = |max| folded(&[1, 2, 3], max, |items| html! { @for item in items { (item) } }).0;
        assert_eq!([shown(3), shown(1)], ["123", "1<details><summary>2 more</summary>23</details>"]);
    }

    #[test]
    fn numbers_have_groups_of_three_digits() {
        assert_eq!([0, 999, 1_000, 123_456, 1_234_567].map(number), ["0", "999", "1,000", "123,456", "1,234,567"]);
    }
}
