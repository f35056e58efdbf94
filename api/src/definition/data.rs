//! The data that steps take from earlier steps, and the parameters of a definition.

use std::collections::BTreeMap;

use serde_json::{Value, value::RawValue};

use super::check::{DefinitionCheckResult, at, earlier_names, wrong};
use super::{DefinitionStep, StepTasks};
use crate::job::{check_items_stay_text, first_special_item};
use crate::limits::{ITEM_BYTES_MAX, JOB_FILES_MAX, PARAMS_BYTES_MAX, PARAMS_MAX, SOURCE_TASKS_MAX, STEP_ITEMS_MAX};
use crate::refusal::{ErrorBody, ErrorCode};

/// The environment variable of a parameter: `QUORLA_PARAM_DRY_RUN` for `dry-run`.
#[must_use]
pub fn param_variable(name: &str) -> String {
    format!("QUORLA_PARAM_{}", name.to_ascii_uppercase().replace('-', "_"))
}

/// Checks the parameters of a definition or of a run. The ledger calls this, so its result must never change (R8).
///
/// # Errors
/// `invalid_request` or `limit_exceeded`.
pub fn check_params(params: &BTreeMap<String, String>) -> Result<(), ErrorBody> {
    let bytes: usize = params.iter().map(|(name, value)| name.len() + value.len()).sum();
    if params.len() > PARAMS_MAX || bytes > PARAMS_BYTES_MAX {
        let message = format!("there can be at most {PARAMS_MAX} parameters, with {PARAMS_BYTES_MAX} bytes together");
        return Err(ErrorBody::new(ErrorCode::LimitExceeded, message).hint("Pass larger data as input or as files."));
    }
    let mut variables = BTreeMap::new();
    for (name, value) in params {
        let is_word = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
        let message = if name.is_empty() || !is_word {
            format!("{name:?} can't be the name of a parameter; use a-z A-Z 0-9 _ -")
        } else if value.contains('\0') {
            format!("the parameter {name} contains a zero byte")
        } else if let Some(other) = variables.insert(param_variable(name), name) {
            format!("the parameters {other} and {name} would both be {}", param_variable(name))
        } else {
            continue;
        };
        return Err(ErrorBody::new(ErrorCode::InvalidRequest, message));
    }
    Ok(())
}

/// The items that a result names: its lines that are not blank, or the elements of a function's list. An element that
/// is not a string stays JSON. `None` if a function returned neither a list nor a string. The ledger calls this (R8).
#[must_use]
pub fn result_items(result: &str, is_of_function: bool) -> Option<Vec<String>> {
    let lines = |text: &str| text.lines().filter(|line| !line.trim().is_empty()).map(str::to_owned).collect();
    if !is_of_function {
        return Some(lines(result));
    }
    if let Ok(text) = serde_json::from_str::<String>(result) {
        return Some(lines(&text));
    }
    let elements: Vec<&RawValue> = serde_json::from_str(result).ok()?;
    let item = |element: &RawValue| serde_json::from_str(element.get()).unwrap_or_else(|_| element.get().to_owned());
    Some(elements.into_iter().map(item).collect())
}

/// A result as input of a function. JSON stays as it is. Other text becomes a string, without the line break at its end. The ledger
/// calls this (R8).
#[must_use]
pub fn result_as_json(result: &str) -> String {
    let text = result.trim_end_matches(['\r', '\n']);
    match serde_json::from_str::<&RawValue>(text) {
        Ok(_) => text.to_owned(),
        Err(_) if text.is_empty() => "null".to_owned(),
        Err(_) => Value::from(text).to_string(),
    }
}

impl DefinitionStep {
    /// The indices of its tasks, if it is an array. With `tasks_from`, only the first one is known before the run.
    #[must_use]
    pub fn indices(&self) -> Option<StepTasks> {
        let last = u32::try_from(self.items.len().saturating_sub(1)).unwrap_or(u32::MAX);
        let has_items = self.tasks_from.is_some() || !self.items.is_empty();
        self.tasks.or_else(|| has_items.then_some(StepTasks { first: 0, last, running_max: self.running_max }))
    }

    /// The steps whose data it takes, each with the key that names it.
    pub fn sources(&self) -> impl Iterator<Item = (&'static str, &String)> {
        let files = self.files_from.iter().map(|name| ("files_from", name));
        let input = self.input_from.iter().map(|name| ("input_from", name));
        files.chain(input).chain(self.tasks_from.iter().map(|name| ("tasks_from", name)))
    }

    pub(super) fn check_data(&self, earlier: &[Self]) -> DefinitionCheckResult {
        for (key, name) in self.sources() {
            let Some(source) = earlier.iter().find(|other| other.name == *name) else {
                return wrong(key, format!("no earlier step is named {name:?}"), &earlier_names(earlier));
            };
            if key == "files_from" && source.job.function.is_none() && source.job.save.is_empty() {
                return wrong(key, format!("{name} saves no files"), &format!("Add `save` to the step {name}."));
            }
            if source.indices().is_some_and(|tasks| tasks.last - tasks.first >= SOURCE_TASKS_MAX) {
                let message = format!("{name} has more than {SOURCE_TASKS_MAX} tasks, too many to pass their data on");
                return wrong(key, message, "Let each task do more of the work.");
            }
        }
        let job = &self.job;
        if !self.files_from.is_empty() && job.working_directory.is_some() {
            let message = "files are only copied into a fresh directory";
            return wrong("files_from", message, "Leave `working_directory` out.");
        }
        if self.files_from.len() + job.files.len() > JOB_FILES_MAX {
            return wrong("files_from", format!("a step can have at most {JOB_FILES_MAX} file sets"), "Name fewer.");
        }
        if self.input_from.is_some() && (!job.stdin.is_empty() || job.large_input.is_some()) {
            return wrong("input_from", "this step has an `input` of its own", "Keep one of them.");
        }
        if self.input_from.is_some() && job.function.is_some() && self.indices().is_some() {
            let message = "each task of a function gets its item as input";
            return wrong("input_from", message, "Use `tasks_from` alone, or pass the rest with `files_from`.");
        }
        self.check_items()
    }

    fn check_items(&self) -> DefinitionCheckResult {
        let kinds = [self.tasks.is_some(), !self.items.is_empty(), self.tasks_from.is_some()];
        if kinds.into_iter().filter(|is_set| *is_set).count() > 1 {
            return wrong("tasks", "the tasks of this step are given twice", "Keep a range, a list or `tasks_from`.");
        }
        if self.running_max.is_some() && self.items.is_empty() && self.tasks_from.is_none() {
            return wrong("running_max", "it limits the tasks of `items` or `tasks_from`", "Leave it out.");
        }
        if self.items.len() > STEP_ITEMS_MAX {
            return wrong("tasks", format!("a list can have at most {STEP_ITEMS_MAX} tasks"), "Use a range.");
        }
        if let Err(error) = check_items_stay_text(&self.job.command, first_special_item(&self.items)) {
            return Err(at(Some("tasks"))(error));
        }
        match self.items.iter().position(|item| item.len() > ITEM_BYTES_MAX || item.contains('\0')) {
            Some(index) => {
                let message = format!("task {index} has a zero byte, or more than {ITEM_BYTES_MAX} bytes");
                wrong("tasks", message, "Pass such data in files.")
            }
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_become_items_and_json() {
        assert_eq!(result_items("a b\r\n\n  \n[1]", false).unwrap(), ["a b", "[1]"]);
        let list = r#"["a\nb", 12345678901234567890123, {"b": 1, "a": 2}]"#;
        assert_eq!(result_items(list, true).unwrap(), ["a\nb", "12345678901234567890123", r#"{"b": 1, "a": 2}"#]);
        assert_eq!(result_items(r#""a\nb""#, true).unwrap(), ["a", "b"]);
        assert_eq!(result_items("null", true), None);
        for (result, json) in [("{\"a\": 1}\n", "{\"a\": 1}"), ("3 \"rows\"\n", r#""3 \"rows\"""#), ("\n", "null")] {
            assert_eq!(result_as_json(result), json);
        }
    }
}
