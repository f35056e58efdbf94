//! The overlays that a definition was made with. Without them, its next version would bring the values of another environment.

use super::Definition;
use super::check::{DefinitionCheckResult, wrong};
use crate::refusal::{ErrorBody, ErrorCode};

impl Definition {
    pub(super) fn check_overlays(&self) -> DefinitionCheckResult {
        if self.applied_overlays.iter().any(|name| name.is_empty() || name.contains(char::is_control)) {
            let message = "the name of an overlay is empty, or has a control character";
            return wrong("applied_overlays", message, "Rename its file.");
        }
        Ok(())
    }

    /// Checks that it was made with all overlays of the version that it replaces.
    ///
    /// # Errors
    /// `invalid_request`.
    #[doc(hidden)]
    pub fn check_keeps_overlays(&self, current: &Self) -> Result<(), ErrorBody> {
        let Some(missing) = current.applied_overlays.iter().find(|name| !self.applied_overlays.contains(name)) else {
            return Ok(());
        };
        let message = format!(
            "apply a definition: {} was applied to this cluster with the overlay {missing}, and would lose its values",
            self.name
        );
        let hint = "Name that file with --overlay. If the overlay no longer applies here, or was renamed, add --drop-overlays \
            (in the API: drop_overlays).";
        Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint(hint))
    }
}

#[cfg(test)]
mod tests {
    use super::Definition;

    #[test]
    fn a_version_may_add_overlays_but_lose_none() {
        let with = |names: &[&str]| Definition {
            applied_overlays: names.iter().map(|name| (*name).to_owned()).collect(),
            ..Definition::with_steps("shop", Vec::new())
        };
        let current = with(&["production/shop.toml"]);
        assert!(current.check_keeps_overlays(&with(&[])).is_ok());
        assert!(with(&["eu.toml", "production/shop.toml"]).check_keeps_overlays(&current).is_ok());
        for next in [with(&[]), with(&["staging/shop.toml"])] {
            let error = next.check_keeps_overlays(&current).unwrap_err();
            assert!(error.message.contains("production/shop.toml"), "{error:?}");
        }
    }
}
