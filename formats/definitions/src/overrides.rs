//! The variables of a file's top that single steps replace. A stored definition no longer says which values were defaults, so
//! only the reader of a file can tell that a new default will not reach a step.

use quorla_api::{Definition, ErrorBody, ErrorCode};

/// The names of steps, each with a variable that both the step and the top of the file set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StepOverrides(pub(crate) Vec<(String, String)>);

/// What a step gets in a variable.
#[derive(PartialEq)]
struct VariableSource<'d> {
    text: Option<&'d String>,
    secret: Option<&'d String>,
}

impl StepOverrides {
    /// Whether no step replaces a variable.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Checks that no step keeps its value of a variable whose default changes. `next` is the definition of this file.
    ///
    /// # Errors
    /// `invalid_request`, with the first such step.
    pub fn check(&self, previous: &Definition, next: &Definition) -> Result<(), ErrorBody> {
        for (step, variable) in &self.0 {
            let own = source(next, step, variable);
            let has_changed_default = |other: &String| {
                let (before, now) = (source(previous, other, variable), source(next, other, variable));
                let inherits = !self.0.iter().any(|(name, its)| name == other && its == variable);
                inherits && before.is_some() && before != now && now != own
            };
            if source(previous, step, variable) == own && next.steps.iter().any(|it| has_changed_default(&it.name)) {
                let message = format!(
                    "apply a definition: the default of {variable} changes in {}, but the step {step} would keep its own value",
                    next.name
                );
                let hint = "Change or remove the value of that step too. If it is to stay, add --keep-step-values.";
                return Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint(hint));
            }
        }
        Ok(())
    }
}

/// `None` if there is no such step.
fn source<'d>(definition: &'d Definition, step: &str, variable: &str) -> Option<VariableSource<'d>> {
    let job = &definition.steps.iter().find(|it| it.name == step)?.job;
    Some(VariableSource { text: job.env.get(variable), secret: job.secrets.get(variable) })
}
