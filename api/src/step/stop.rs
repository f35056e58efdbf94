//! Stops: the questions that the cluster asks when a program has left its record (R147).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The name of each stop begins with this.
pub const STOP_PREFIX: &str = "quorla: ";
/// The answer to a stop that accepts what the program does now. A changed step then runs again.
pub const CONTINUE: &str = "continue";
/// The answer to a stop that gives a changed step its recorded result.
pub const USE_RECORDED: &str = "use-recorded";
/// The answer to a stop that decides nothing: the program begins again, and stops again unless it was repaired.
pub const CHECK_AGAIN: &str = "check-again";

/// In a fingerprint, this separates the request from the code that has made it.
const BEFORE_CODE: char = '@';

/// An effect that a program is about to start, and that no earlier attempt has recorded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NextEffect {
    /// The name of its step.
    pub name: String,
    /// The fingerprint that its request will have.
    #[serde(default)]
    pub fingerprint: Option<String>,
    /// Whether it is a request to a model.
    #[serde(default)]
    pub asks_model: bool,
}

/// Whether the step with this name is a stop, which the program has not requested.
#[must_use]
pub fn is_stop(name: &str) -> bool {
    name.starts_with(STOP_PREFIX)
}

/// The parts of a fingerprint: the one for the request, and the one for the code that has made it.
#[doc(hidden)]
#[must_use]
pub fn split_fingerprint(fingerprint: &str) -> (&str, Option<&str>) {
    fingerprint.rsplit_once(BEFORE_CODE).map_or((fingerprint, None), |(request, code)| (request, Some(code)))
}

/// The fingerprint with these parts.
#[doc(hidden)]
#[must_use]
pub fn join_fingerprint(request: &str, code: Option<&str>) -> String {
    code.map_or_else(|| request.to_owned(), |code| format!("{request}{BEFORE_CODE}{code}"))
}
