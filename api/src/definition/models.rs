//! Checks the definition that has the models of the cluster.

use super::Definition;
use super::check::{DefinitionCheckResult, DefinitionFault, wrong};
use crate::model::{MODELS_DEFINITION, Models, ModelsFault, ModelsPlace};
use crate::refusal::ErrorBody;

impl Definition {
    /// The definition of a cluster's models.
    #[must_use]
    pub fn of_models(models: Models) -> Self {
        Self { models: Some(Box::new(models)), ..Self::with_steps(MODELS_DEFINITION, Vec::new()) }
    }

    pub(super) fn check_models(&self, models: &Models) -> DefinitionCheckResult {
        if self.name != MODELS_DEFINITION {
            let message = format!("a cluster has one definition with models, and its name is {MODELS_DEFINITION}");
            return wrong("name", message, &format!("Write name = \"{MODELS_DEFINITION}\"."));
        }
        if *self != (Self { applied_overlays: self.applied_overlays.clone(), ..Self::of_models(models.clone()) }) {
            return wrong(
                "models",
                "a definition with models runs nothing",
                "Move the other keys into their own file.",
            );
        }
        models.check().map_err(|ModelsFault { place, error }| {
            let place = match place {
                ModelsPlace::Names => "names".to_owned(),
                ModelsPlace::Name(name) => format!("names[{name:?}]"),
                ModelsPlace::Provider { name, position, field } => format!("names[{name:?}][{position}].{field}"),
                ModelsPlace::Team(team) => format!("teams[{team:?}]"),
            };
            let error = ErrorBody { message: format!("{place}: {}", error.message), ..*error };
            DefinitionFault { step: None, key: Some("models"), error: Box::new(error) }
        })
    }
}
