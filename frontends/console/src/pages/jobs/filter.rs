//! Which jobs a list shows: the fields of its address, the request that they stand for, and the form that sets them.

use std::collections::BTreeMap;

use maud::{Markup, html};
use quorla_client::{ErrorBody, ErrorCode, JobId, JobState, ListQuery};
use quorla_definitions::value::span_ms;

use super::PATH;
use crate::{
    parts::{address, hidden, job_link, text},
    site::Fields,
    time::Clock,
};

const NAMES: [&str; 12] =
    ["state", "find", "queue", "label", "function", "node", "array", "within", "since", "until", "zone", "steps"];
/// What `state` can be.
const STATES: [(&str, &[JobState]); 6] = [
    ("", &[]),
    ("running", &[JobState::Running, JobState::Stopping]),
    ("waiting", &[JobState::Queued, JobState::Delayed, JobState::BackingOff]),
    ("failed", &[JobState::Failed, JobState::DeadlineExceeded]),
    ("succeeded", &[JobState::Succeeded]),
    ("cancelled", &[JobState::Cancelled]),
];
/// The choices for `within`. An address can have any duration.
const PERIODS: [(&str, &str); 6] = [
    ("", "at any time"),
    ("15m", "in the last 15 minutes"),
    ("1h", "in the last hour"),
    ("24h", "in the last 24 hours"),
    ("7d", "in the last 7 days"),
    ("30d", "in the last 30 days"),
];

/// The filter of a job list, read from the fields of its address.
#[derive(Clone, Copy)]
pub(crate) struct Filter<'f>(&'f Fields);

impl<'f> Filter<'f> {
    pub(crate) const fn of(query: &'f Fields) -> Self {
        Self(query)
    }

    /// # Errors
    /// A field can't be read.
    pub(crate) fn query(self, clock: &Clock) -> Result<ListQuery, ErrorBody> {
        let invalid = |message: String| ErrorBody::new(ErrorCode::InvalidRequest, message);
        let given = |name| Some(self.value(name)).filter(|value| !value.is_empty());
        let zone = self.zone(clock);
        let clock = &clock.in_zone(zone).ok_or_else(|| invalid(format!("{zone:?} is not a time zone")))?;
        let time = |name| {
            let wrong = |text| invalid(format!("{text:?} is not a time such as 2027-01-31T08:00"));
            given(name).map(|text| clock.read(text).ok_or_else(|| wrong(text))).transpose()
        };
        let state = self.value("state");
        let states = STATES.iter().find(|(name, _)| *name == state);
        let within = given("within").map(span_ms).transpose().map_err(invalid)?;
        Ok(ListQuery {
            states: states.ok_or_else(|| invalid(format!("{state:?} is not a state of this list")))?.1.to_vec(),
            name_prefix: given("find").map(str::to_owned),
            queue: given("queue").map(str::to_owned),
            labels: given("label").map(labels).transpose().map_err(invalid)?.unwrap_or_default(),
            function: given("function").map(str::to_owned),
            node: given("node").map(str::to_owned),
            array: self.0.optional("array")?,
            since_ms: time("since")?.max(within.map(|ms| clock.now_ms.saturating_sub(ms))),
            until_ms: time("until")?,
            without_steps: self.hides_steps(),
            ..ListQuery::default()
        })
    }

    pub(super) fn hides_steps(self) -> bool {
        self.value("steps").is_empty() && self.array().is_none()
    }

    pub(super) fn array(self) -> Option<JobId> {
        self.0.optional("array").ok().flatten()
    }

    pub(crate) fn pairs(self) -> [(&'static str, &'f str); NAMES.len()] {
        NAMES.map(|name| (name, self.value(name)))
    }

    /// The address of the list, with another value for one field.
    pub(super) fn address_with(self, name: &str, value: &str) -> String {
        address(PATH, &self.pairs().map(|(own, former)| (own, if own == name { value } else { former })))
    }

    /// Such as `Failed jobs`.
    pub(super) fn title(self) -> String {
        let state = STATES[1..].iter().map(|(name, _)| *name).find(|name| *name == self.value("state"));
        let mut title = format!("{} {}", state.unwrap_or("all"), if self.array().is_some() { "tasks" } else { "jobs" });
        title[..1].make_ascii_uppercase();
        title
    }

    pub(super) fn heading(self) -> Markup {
        let phrases = [("queue", " in ", ""), ("node", " on ", ""), ("find", " whose name begins with “", "”")];
        html! {
            (self.title())
            @if let Some(array) = self.array() { " of " (job_link(array, &array.short())) }
            @for (name, before, after) in phrases {
                @if !self.value(name).is_empty() { (before) (text(self.value(name))) (after) }
            }
        }
    }

    pub(super) fn states(self) -> Markup {
        html! {
            p.row.tabs id="states" {
                @for (name, _) in STATES {
                    a href=(self.address_with("state", name)) aria-current=[(name == self.value("state")).then_some("true")] {
                        (if name.is_empty() { "all" } else { name })
                    }
                }
            }
        }
    }

    pub(super) fn form(self, clock: &Clock) -> Markup {
        let kept = ["state", "array"].map(|name| (name, self.value(name)));
        html! {
            form.filters id="filters" action=(PATH) aria-label="Filters" {
                @for (name, value) in kept { @if !value.is_empty() { (hidden(name, value)) } }
                (self.fields(clock))
                div.row {
                    button { "Filter" }
                    @if self.array().is_none() {
                        label.tick { input type="checkbox" name="steps" value="1" checked[!self.hides_steps()]; "Show steps" }
                    }
                    @if self.has_any(&["find", "queue", "label", "function", "node", "within", "since", "until", "steps"]) {
                        a href=(address(PATH, &kept)) { "Clear" }
                    }
                }
            }
        }
    }

    /// The fields that the form of a search has, too.
    pub(crate) fn fields(self, clock: &Clock) -> Markup {
        let field = |name: &str, label: &str, kind: &str, example: Option<&str>| {
            html! { label { span { (label) } input type=(kind) name=(name) value=(self.value(name)) placeholder=[example]; } }
        };
        let within = self.value("within");
        html! {
            div.fields {
                (field("queue", "Queue", "text", None))
                (field("label", "Label", "text", Some("name=value")))
                (field("function", "Function", "text", None))
                label {
                    span { "Submitted" }
                    select name="within" {
                        @for (value, words) in PERIODS { option value=(value) selected[value == within] { (words) } }
                        @if PERIODS.iter().all(|(value, _)| *value != within) {
                            option value=(within) selected { "in the last " (within) }
                        }
                    }
                }
            }
            details open[self.has_any(&["find", "node", "since", "until"])] {
                summary { "More filters" }
                div.fields {
                    (field("find", "Name begins with", "text", None))
                    (field("node", "Node", "text", None))
                    (field("since", "From", "datetime-local", None))
                    (field("until", "Until", "datetime-local", None))
                }
                (hidden("zone", self.zone(clock)))
                small { "Times are in " (text(self.zone(clock))) "." }
            }
        }
    }

    /// For a form without the links of [`Self::states`].
    pub(crate) fn state_field(self) -> Markup {
        html! {
            label {
                span { "State" }
                select name="state" {
                    @for (name, _) in STATES {
                        option value=(name) selected[name == self.value("state")] { (if name.is_empty() { "any" } else { name }) }
                    }
                }
            }
        }
    }

    /// R227: an address with times names their zone, so that it means the same in every browser.
    fn zone<'z>(self, clock: &'z Clock) -> &'z str
    where
        'f: 'z,
    {
        if self.has_any(&["since", "until"]) && self.has_any(&["zone"]) { self.value("zone") } else { clock.zone() }
    }

    fn has_any(self, names: &[&str]) -> bool {
        names.iter().any(|name| !self.value(name).is_empty())
    }

    fn value(self, name: &str) -> &'f str {
        self.0.text(name).unwrap_or_default().trim()
    }
}

/// `a=1, b=2` is two labels. In `customer=Acme, Inc.`, the comma is part of the value.
fn labels(text: &str) -> Result<BTreeMap<String, String>, String> {
    let pair = |text: &str| text.split_once('=').map(|(name, value)| (name.trim().to_owned(), value.trim().to_owned()));
    let pairs = text.split(',').map(pair).collect::<Option<Vec<_>>>().or_else(|| pair(text).map(|one| vec![one]));
    let pairs = pairs.ok_or_else(|| format!("write the label {text:?} as NAME=VALUE"))?;
    let count = pairs.len();
    let labels: BTreeMap<String, String> = pairs.into_iter().collect();
    if labels.len() == count { Ok(labels) } else { Err("a job has only one value for each label".to_owned()) }
}

#[cfg(test)]
mod tests {
    use jiff::tz::TimeZone;

    use super::*;

    #[test]
    fn filters_are_read_as_people_type_them() {
        let clock = Clock::new(1_700_000_000_000, TimeZone::get("Asia/Tokyo").unwrap());
        let read = |query: &str| Filter::of(&Fields::parse(query.as_bytes())).query(&clock);
        let labels = |query| read(query).unwrap().labels.into_iter().collect::<Vec<_>>();
        assert_eq!(labels("label=a%3D1,+b%3D2"), [("a".into(), "1".into()), ("b".into(), "2".into())]);
        assert_eq!(labels("label=c%3DAcme,+Inc."), [("c".into(), "Acme, Inc.".into())]);
        let times = read("within=1h&since=2023-11-15T05:00&until=2023-11-15T07:13").unwrap();
        assert_eq!((times.since_ms, times.until_ms), (Some(1_699_996_400_000), Some(1_699_999_980_000)));
        assert_eq!(read("until=2023-11-14T22:13&zone=UTC").unwrap().until_ms, times.until_ms);
        assert!(times.without_steps && !read("steps=1").unwrap().without_steps);
        for wrong in
            ["label=a", "label=a%3D1,a%3D2", "since=soon", "within=x", "state=lost", "since=2023-11-15T05:00&zone=Mars"]
        {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
