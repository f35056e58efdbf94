//! The text of the editor after one request, and what is known about it. Nothing here asks the cluster.
//!
//! Each field comes with the value that the page has shown in it. Only fields that differ from that are written, so the text and
//! the fields can be edited in turn.

use std::collections::{BTreeMap, BTreeSet};

use quorla_client::Definition;
use quorla_definitions::{After, Draft, Format, Mistake, StepOverrides, as_file, read_definition};

use super::{
    Op,
    fields::{self, AFTER, KIND, NAME, RUN, TYPED, WAS},
};
use crate::{site::Fields, time::Clock};

/// The editor's text with its parsed form, selection and problems.
pub(super) struct Sheet {
    pub(super) text: String,
    /// The definition, as `quorla apply` reads the text.
    pub(super) checked: Result<Definition, Mistake>,
    /// The defaults of the text that its steps replace.
    pub(super) overrides: StepOverrides,
    /// The text, if fields can change it.
    pub(super) draft: Option<Draft>,
    /// The step whose form is shown. `None`: that of the whole definition.
    pub(super) selected: Option<String>,
    /// Fields that keep what the person has typed, by their ids.
    pub(super) typed: BTreeMap<String, TypedField>,
    /// Why the operation was not done.
    pub(super) refusal: Option<String>,
    /// The id of the element with which the person continues.
    pub(super) focus: Option<String>,
    /// The drawable part of a draft that has a mistake.
    pub(super) sketch: Option<Definition>,
}

pub(super) struct TypedField {
    pub(super) value: String,
    /// Set if it was not written.
    pub(super) problem: Option<Problem>,
}

pub(super) struct Problem {
    pub(super) why: String,
    /// The value that the text still has.
    pub(super) was: String,
}

/// A draft while a request changes it.
struct Editing {
    draft: Draft,
    selected: Option<String>,
    typed: BTreeMap<String, TypedField>,
    refusal: Option<String>,
    focus: Option<String>,
}

impl Sheet {
    pub(super) fn of(text: String, selected: Option<String>) -> Self {
        let parsed = read_definition(text.as_bytes(), None);
        let overrides = parsed.as_ref().map(|parsed| &parsed.overrides).ok().cloned().unwrap_or_default();
        let checked = parsed.map(|parsed| parsed.definition);
        let draft = Draft::parse(&text).ok();
        let sketch = draft.as_ref().filter(|_| checked.is_err()).map(Draft::sketch);
        // While the text can't be parsed, the selection is kept.
        let selected = selected.filter(|step| draft.as_ref().is_none_or(|draft| draft.names().contains(step)));
        Self { text, checked, overrides, draft, selected, typed: BTreeMap::new(), refusal: None, focus: None, sketch }
    }

    pub(super) fn edited(form: &Fields, mut op: Op, clock: &Clock) -> Self {
        let text = lines(form, "text");
        let selected = form.owned("selected");
        let draft = match (Draft::parse(&text), &op) {
            (_, Op::Restore) => return Self { focus: Some("review".to_owned()), ..Self::of(text, selected) },
            (Ok(draft), _) => draft,
            (Err(_), Op::Convert) => return Self::of(text, None).converted(),
            (Err(_), _) => return Self::of(text, selected),
        };
        let before = draft.to_string();
        let mut editing = Editing { draft, selected, typed: BTreeMap::new(), refusal: None, focus: None };
        editing.write_fields(form, &mut op, clock);
        let unwritten = editing.typed.iter().find(|(_, typed)| typed.problem.is_some()).map(|(id, _)| id.clone());
        match (unwritten, op) {
            (_, Op::Check) => {}
            (Some(id), op) if !matches!(op, Op::Remove(_)) => {
                editing.refusal = Some("correct the marked field first".to_owned());
                editing.focus = Some(fields::element_id(&id));
            }
            (_, op) => {
                editing.typed.clear();
                editing.refusal = editing.perform(op).err().or(editing.refusal.take());
            }
        }
        let Editing { draft, selected, typed, refusal, focus } = editing;
        // The library may write an unchanged text a little differently, which would move the caret of the person who types it.
        let text = Some(draft.to_string()).filter(|after| *after != before).unwrap_or(text);
        let mut sheet = Self { typed, refusal, focus, ..Self::of(text, selected.clone()) };
        if sheet.selected != selected {
            if sheet.has_problems() {
                sheet.refusal = Some("the step is no longer in the text, so its fields were not written".to_owned());
            }
            sheet.typed.clear();
        }
        sheet
    }

    /// The definition to draw, which is only a sketch while it has a mistake.
    pub(super) fn shown(&self) -> Option<&Definition> {
        self.checked.as_ref().ok().or(self.sketch.as_ref())
    }

    pub(super) fn file_name(&self) -> String {
        super::file_name(self.shown().map_or("", |shown| shown.name.as_str()), &self.text)
    }

    pub(super) fn wrong_line(&self) -> Option<usize> {
        Some(self.checked.as_ref().err()?.place.as_ref()?.line)
    }

    pub(super) fn has_problems(&self) -> bool {
        self.typed.values().any(|typed| typed.problem.is_some())
    }

    fn converted(self) -> Self {
        let text = self.checked.as_ref().ok().and_then(as_file).filter(|text| Format::of_text(text) == Format::Toml);
        match text {
            Some(text) => Self { focus: Some(fields::element_id(NAME)), ..Self::of(text, None) },
            None => Self { refusal: Some("TOML can't say exactly what this text says".to_owned()), ..self },
        }
    }
}

impl Editing {
    fn write_fields(&mut self, form: &Fields, op: &mut Op, clock: &Clock) {
        let typed = |id: &str| lines(form, &format!("{TYPED}{id}"));
        let was = |id: &str| lines(form, &format!("{WAS}{id}"));
        let ids: BTreeSet<&str> = form.with_prefix(TYPED).chain(form.with_prefix(WAS)).map(|(id, _)| id).collect();
        let mut changed: Vec<&str> = ids.into_iter().filter(|id| typed(id) != was(id)).take(fields::MAX).collect();
        // These two fields describe one value together.
        if changed.iter().any(|id| [KIND, RUN].contains(id)) {
            changed.retain(|id| ![KIND, RUN].contains(id));
            changed.push(RUN);
        }
        changed.sort_by_key(|id| fields::rank(id, &typed(id)));
        for id in changed {
            let step = self.selected.clone();
            let written = fields::write(&mut self.draft, step.as_deref(), id, &typed, clock);
            if id.starts_with(AFTER) {
                // A checkbox is reset to the value in the text.
                self.refusal = written.err().or(self.refusal.take());
                continue;
            }
            if let (NAME, Ok(()), Some(former)) = (id, &written, &step) {
                let name = typed(id).trim().to_owned();
                op.follow_rename(former, &name);
                self.selected = Some(name);
            }
            if id == RUN {
                self.typed.insert(KIND.to_owned(), TypedField { value: typed(KIND), problem: None });
            }
            // A program that was not written is sent again, also if only its kind has changed.
            let former = if id == RUN { "(not written)".to_owned() } else { was(id) };
            let problem = written.err().map(|why| Problem { why, was: former });
            self.typed.insert(id.to_owned(), TypedField { value: typed(id), problem });
        }
    }

    fn perform(&mut self, op: Op) -> Result<(), String> {
        let after = match &op {
            Op::Add(Some(step)) => After::Step(step),
            Op::Add(None) => After::Nothing,
            Op::Append => After::All,
            Op::Select(step) => {
                self.selected.clone_from(step);
                return Ok(());
            }
            Op::Remove(step) => {
                self.draft.remove_step(step)?;
                self.focus = Some("add".to_owned());
                return Ok(());
            }
            Op::Connect(from, to) => return self.draft.connect(from, to),
            Op::Disconnect(from, to) => return self.draft.disconnect(from, to),
            Op::Check
            | Op::Restore
            | Op::Convert
            | Op::Download
            | Op::Review
            | Op::Rebase
            | Op::TakeNewest
            | Op::Apply
            | Op::ApplyAnyway => return Ok(()),
        };
        let name = self.draft.add_step(after)?;
        self.draft.set(Some(&name), "command", serde_json::json!(["sh", "-c", "echo hello"]))?;
        (self.selected, self.focus) = (Some(name), Some(fields::element_id(NAME)));
        Ok(())
    }
}

impl Op {
    /// A button names a step as it was called before the request.
    fn follow_rename(&mut self, former: &str, name: &str) {
        let steps = match self {
            Self::Select(Some(step)) | Self::Add(Some(step)) | Self::Remove(step) => vec![step],
            Self::Connect(from, to) | Self::Disconnect(from, to) => vec![from, to],
            _ => Vec::new(),
        };
        steps.into_iter().filter(|step| *step == former).for_each(|step| name.clone_into(step));
    }
}

/// A field's text. Browsers send each line end as two characters.
fn lines(form: &Fields, name: &str) -> String {
    form.text(name).unwrap_or_default().replace("\r\n", "\n")
}

#[cfg(test)]
mod tests {
    use jiff::tz::TimeZone;

    use super::*;

    const TEXT: &str =
        "name = \"d\"\n\n[[steps]]\nname = \"a\" # first\ncommand = [\"ls\", \"-l\"]\nkill_grace = \"3s\"\n";

    fn edited(text: &str, fields: &[(&str, &str)], op: Op) -> Sheet {
        let all = [("text", text), ("selected", "a")].into_iter().chain(fields.iter().copied());
        let form: Fields = all.map(|(name, value)| (name, Some(value))).collect();
        Sheet::edited(&form, op, &Clock::new(0, TimeZone::UTC))
    }

    #[test]
    fn only_fields_that_were_changed_are_written() {
        let stale = [("f.kind", "program"), ("was.kind", "program"), ("f.run", "pwd"), ("was.run", "pwd")];
        let fields = [&stale[..], &[("f.attempts", "3"), ("f.name", "b"), ("was.name", "a")]].concat();
        let sheet = edited(TEXT, &fields, Op::Select(Some("a".into())));
        assert_eq!(sheet.text, format!("{}attempts = 3\n", TEXT.replace("\"a\"", "\"b\"")));
        assert_eq!(sheet.selected.as_deref(), Some("b"));
    }

    #[test]
    fn a_field_that_cannot_be_written_keeps_its_value_and_stops_the_operation() {
        for (id, value) in [("run", "ls | wc"), ("run", "ls #all"), ("run", "echo 'a"), ("name", "a b"), ("env", "A")] {
            let name = format!("f.{id}");
            let sheet = edited(TEXT, &[("f.kind", "program"), ("was.kind", "program"), (&name, value)], Op::Append);
            assert_eq!((sheet.text.as_str(), sheet.typed[id].value.as_str()), (TEXT, value));
            assert!(sheet.has_problems() && sheet.refusal.is_some(), "{value}");
        }
    }
}
