//! The editor's form for the selected step, or for the definition as a whole.

use maud::{Markup, html};
use quorla_calendar::Calendar;
use quorla_client::{Definition, Times, Trigger};
use quorla_definitions::{Draft, Setting, links};

use super::{
    Op,
    fields::{self, AFTER, EXPECTED, Field, Form, KIND, NAME, RUN, TEST, TESTED, TRIGGER, TYPED, WAS},
    sheet::Sheet,
};
use crate::{
    parts::{hidden, sentence, text},
    time::Clock,
};

const DUE_TIMES: usize = 5;
const DATA: &[&str] = &[
    "input",
    "input_from",
    "tasks",
    "tasks_from",
    "max_running",
    "save",
    "files_from",
    "workspace",
    "workspace_files",
];
const OF_RUNS: &[&str] = &["input", "params", "key", "job_timeout", "notify"];
/// Steps take these from the top of the file.
const LIMITS: &[&str] = &["attempts", "timeout", "queue", "cpu", "memory", "image", "files"];
const VARIABLES: &[&str] = &["env", "secrets"];
/// Keys that have fields outside of the groups.
const ALWAYS_SHOWN: &[&str] = &["name", "command", "function", "after", "when", "if", "on", "steps"];

pub(super) struct Inspector<'s> {
    pub(super) sheet: &'s Sheet,
    pub(super) draft: &'s Draft,
    pub(super) shown: &'s Definition,
    pub(super) clock: &'s Clock,
}

impl Inspector<'_> {
    pub(super) fn render(&self) -> Markup {
        match self.shown.steps.iter().position(|step| Some(step.name.as_str()) == self.step()) {
            Some(position) => self.of_step(position),
            None => self.of_definition(),
        }
    }

    fn step(&self) -> Option<&str> {
        self.sheet.selected.as_deref()
    }

    fn has(&self, key: &str) -> bool {
        self.draft.setting(self.step(), key) != Setting::Missing
    }

    fn of_step(&self, position: usize) -> Markup {
        let name = &self.shown.steps[position].name;
        let groups = [("Data and tasks", DATA), ("Attempts and resources", LIMITS), ("Environment", VARIABLES)];
        html! {
            div.head id="inspector-head" {
                h2 id="inspector-heading" { "Step " (text(name)) }
                button id="remove" name="op" value=(Op::Remove(name.clone()).value()) { "Remove" }
            }
            div.body id="step-fields" {
                (self.fields(&[NAME, KIND, RUN]))
                @if self.shown.steps.len() > 1 {
                    (self.sources(position))
                    (self.fields(&["when", TESTED]))
                    @if self.has("if") { div.nested id="condition" { (self.fields(&["if.field", TEST, EXPECTED])) } }
                }
                (self.groups(&groups))
            }
        }
    }

    fn of_definition(&self) -> Markup {
        let has_steps = !self.shown.steps.is_empty();
        let limits = if has_steps { "Defaults of the steps" } else { "Attempts and resources" };
        let groups = [("Each run", OF_RUNS), (limits, LIMITS), ("Environment", VARIABLES)];
        html! {
            div.head id="inspector-head" { h2 id="inspector-heading" { "Definition" } }
            div.body id="definition-fields" {
                (self.fields(&[NAME]))
                @if self.has("models") { (self.groups(&[])) }
                @else if self.has("instances") { (self.fields(&[KIND, RUN])) (self.groups(&groups[1..])) }
                @else {
                    (self.trigger())
                    @if !has_steps { (self.fields(&[KIND, RUN])) }
                    (self.groups(&groups))
                }
            }
        }
    }

    fn trigger(&self) -> Markup {
        let ids: &[&str] = match fields::find(TRIGGER).and_then(|field| field.value(self.draft, None)).as_deref() {
            Some("schedule") => &["on.schedule", "on.timezone", "on.missed"],
            Some("every") => &["on.every", "on.missed"],
            Some("at") => &["on.at", "on.timezone", "on.missed"],
            Some("event") => &["on.event"],
            Some("hook") => &["on.hook", "on.secret"],
            _ => &[],
        };
        html! {
            (self.fields(&[TRIGGER]))
            @if !ids.is_empty() { div.nested id="trigger" { (self.fields(ids)) (self.due_times()) } }
        }
    }

    fn due_times(&self) -> Markup {
        let Some(schedule) = self.shown.on.as_ref().and_then(Trigger::schedule) else { return html! {} };
        let Ok(calendar) = Calendar::new(schedule) else { return html! {} };
        let times = std::iter::successors(calendar.next_after(self.clock.now_ms), |due| calendar.next_after(*due));
        let times: Vec<u64> = times.take(DUE_TIMES).collect();
        let has_seconds = times.iter().any(|due| due % 60_000 >= 1_000);
        let pattern = if has_seconds { "%a %-d %b %Y, %H:%M:%S" } else { "%a %-d %b %Y, %H:%M" };
        html! {
            div.due id="due" {
                h3 { "Next times, in " (self.clock.zone()) }
                @if times.is_empty() { p.held { "There are none: that time has passed." } }
                @else {
                    ol { @for due in times {
                        li {
                            (self.clock.format(due, pattern))
                            @if let Some(remark) = calendar.describe(due).remark { br; span.held { (sentence(&remark)) } }
                        }
                    } }
                }
                @if matches!(schedule.times, Times::EveryMs(_)) { p.dim { "A new interval counts from when it is applied." } }
                @for warning in quorla_calendar::warnings(schedule) { p.held { (sentence(&warning)) } }
            }
        }
    }

    /// A checkbox for each step that this one could wait for.
    fn sources(&self, position: usize) -> Markup {
        let steps = &self.shown.steps;
        let awaited = self.shown.awaited();
        let linked = &links(self.shown)[position];
        let others = (0..steps.len()).filter(|other| *other != position && !awaited[*other].contains(&position));
        let others: Vec<usize> = others.collect();
        html! {
            fieldset.field id="sources" {
                legend { "Waits for" }
                @if others.is_empty() { p.dim { "Nothing: all other steps wait for it." } }
                div.ticks { @for other in others {
                    @let id = format!("{AFTER}{}", steps[other].name);
                    @let is_linked = linked.contains(&other);
                    label.tick id={ "tick-" (steps[other].name) } {
                        input type="checkbox" id=(fields::element_id(&id)) name={ (TYPED) (id) } checked[is_linked];
                        (text(&steps[other].name))
                        (hidden(&format!("{WAS}{id}"), if is_linked { "on" } else { "" }))
                    }
                } }
            }
        }
    }

    /// Fields that are folded away, and the names of the keys that have no field.
    fn groups(&self, groups: &[(&str, &[&str])]) -> Markup {
        let is_shown = |key: &str| ALWAYS_SHOWN.contains(&key) || groups.iter().any(|(_, ids)| ids.contains(&key));
        let others: Vec<String> = self.draft.keys(self.step()).into_iter().filter(|key| !is_shown(key)).collect();
        let has_problem = |id: &&str| self.sheet.typed.get(*id).is_some_and(|typed| typed.problem.is_some());
        html! {
            @for (title, ids) in groups {
                @let set = ids.iter().filter(|id| self.has(id)).count();
                details id={ "group-" (ids[0]) } open[ids.iter().any(has_problem)] {
                    summary { (title) @if set > 0 { " " small { (set) " set" } } }
                    (self.fields(ids))
                }
            }
            @if !others.is_empty() { p.others id="others" { "Only in the text: " code { (text(&others.join(", "))) } } }
        }
    }

    fn fields(&self, ids: &[&str]) -> Markup {
        html! { @for id in ids { (self.field(fields::find(id).expect("each field is in the table"))) } }
    }

    fn field(&self, field: &Field) -> Markup {
        let element = fields::element_id(field.id);
        let typed = self.sheet.typed.get(field.id);
        let problem = typed.and_then(|typed| typed.problem.as_ref());
        let value = typed.map(|typed| typed.value.clone()).or_else(|| field.value(self.draft, self.step()));
        html! {
            div.field id={ "of-" (element) } {
                label for=(element) { (self.label(field)) }
                @if let Some(value) = &value {
                    (self.control(field, value, problem.is_some()))
                    (hidden(&format!("{WAS}{}", field.id), problem.map_or(value.as_str(), |problem| problem.was.as_str())))
                } @else { input id=(element) disabled placeholder="Change it in the text"; }
                @if let Some(problem) = problem { p.failed id={ "why-" (element) } role="alert" { (sentence(&problem.why)) } }
            }
        }
    }

    fn label(&self, field: &Field) -> &'static str {
        let kind = || {
            let typed = self.sheet.typed.get(KIND).map(|typed| typed.value.clone());
            typed.or_else(|| fields::find(KIND)?.value(self.draft, self.step()))
        };
        match (field.id == RUN).then(kind).flatten().as_deref() {
            Some("script") => "Script",
            Some("function") => "Function, as NAME or NAME@VERSION",
            _ => field.label,
        }
    }

    fn control(&self, field: &Field, value: &str, is_wrong: bool) -> Markup {
        let id = fields::element_id(field.id);
        let name = format!("{TYPED}{}", field.id);
        let invalid = is_wrong.then_some("true");
        let why = is_wrong.then(|| format!("why-{id}"));
        let inherited = self.step().filter(|_| LIMITS.contains(&field.id)).and_then(|_| field.value(self.draft, None));
        let example = inherited.filter(|value| !value.is_empty()).unwrap_or_else(|| field.example.to_owned());
        let choices: Vec<(&str, &str)> = match field.form {
            Form::Choice(choices) => choices.to_vec(),
            Form::Step => {
                [("", field.example)].into_iter().chain(self.usable(field).map(|name| (name, name))).collect()
            }
            _ => Vec::new(),
        };
        html! {
            @if !choices.is_empty() {
                select id=(id) name=(name) aria-invalid=[invalid] aria-describedby=[why] {
                    @for (choice, words) in &choices { option value=(choice) selected[*choice == value] { (words) } }
                    @if choices.iter().all(|(choice, _)| *choice != value) { option value=(value) selected { (value) } }
                }
            } @else if matches!(field.form, Form::Text | Form::Pairs) {
                // Browsers drop the first line end.
                textarea id=(id) name=(name) rows="2" placeholder=(example) spellcheck="false" autocapitalize="off"
                    aria-invalid=[invalid] aria-describedby=[why] { "\n" (value) }
            } @else {
                input id=(id) name=(name) value=(value) placeholder=(example) spellcheck="false" autocapitalize="off"
                    aria-invalid=[invalid] aria-describedby=[why];
            }
        }
    }

    /// The steps that a field can name: for a condition those that the step waits for, and else the earlier ones.
    fn usable(&self, field: &Field) -> impl Iterator<Item = &str> {
        let steps = &self.shown.steps;
        let position = steps.iter().position(|step| Some(step.name.as_str()) == self.step()).unwrap_or(0);
        let usable: Vec<usize> = match field.id {
            TESTED => self.shown.awaited().into_iter().nth(position).into_iter().flatten().collect(),
            _ => (0..position).collect(),
        };
        usable.into_iter().map(|other| steps[other].name.as_str())
    }
}
