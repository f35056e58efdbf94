//! Operations on functions: what workers say about them, which the cluster keeps after the workers have gone.

mod defaults;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use defaults::{CallSetting, FunctionDefaults};

use crate::ids::RequestId;
use crate::job::Function;
use crate::json::JsonText;
use crate::limits::{DESCRIPTION_BYTES_MAX, FUNCTION_BYTES_MAX, SCHEMA_BYTES_MAX};
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::refusal::{ErrorBody, ErrorCode};
use crate::request::ReadLevel;

/// A request about functions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FunctionRequest {
    /// Stores descriptions, at most `limits::FUNCTIONS_DESCRIBED_MAX`. Repeating it changes nothing.
    Describe(Vec<FunctionDescription>),
    /// Lists the functions that are described, or that a worker offers.
    List(FunctionsQuery),
    /// Shows one function.
    Info(FunctionQuery),
    /// Removes descriptions. Workers and calls are not affected, but new calls get no defaults from them.
    Remove(RemoveFunction),
}

/// A reply to a [`FunctionRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FunctionReply {
    /// To `Describe`.
    Described(FunctionsDescribed),
    /// To `List`.
    List(FunctionPage),
    /// To `Info`.
    Info(Box<FunctionView>),
    /// To `Remove`.
    Removed,
}

/// What a worker says about one of its functions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FunctionDescription {
    /// Its name.
    pub name: String,
    /// Its version. The schemas of a version can't change.
    #[serde(default)]
    pub version: Option<String>,
    /// What it does, for people and assistants; at most 4 KiB.
    #[serde(default)]
    pub description: Option<String>,
    /// The JSON Schema of its input; at most 32 KiB. The cluster shows it, and does not check inputs against it.
    #[serde(default)]
    pub input_schema: Option<JsonText>,
    /// The JSON Schema of its result; at most 32 KiB.
    #[serde(default)]
    pub result_schema: Option<JsonText>,
    /// A hash of its source and of all code that it can call; at most 128 bytes.
    #[serde(default)]
    pub source: Option<String>,
    /// Settings for all calls that don't have their own.
    #[serde(default)]
    pub defaults: FunctionDefaults,
    /// Whether its past calls may run again in trials. Its code outside of steps must then have no effects.
    #[serde(default)]
    pub trials: bool,
}

/// The result of storing descriptions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FunctionsDescribed {
    /// Whether the descriptions were accepted: always true.
    pub stored: bool,
}

/// Which functions are listed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FunctionsQuery {
    /// `next` of the previous page.
    pub after: Option<String>,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

/// Which function is shown.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FunctionQuery {
    /// Its name.
    pub name: String,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

/// See [`FunctionRequest::Remove`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoveFunction {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The name of the function.
    pub name: String,
    /// The version to remove; `None` removes all.
    pub version: Option<String>,
}

/// Functions, by name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FunctionPage {
    /// At most 200.
    pub functions: Vec<FunctionSummary>,
    /// The `after` of the next page, if there is one.
    pub next: Option<String>,
}

/// A function as a row of a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FunctionSummary {
    /// Its name.
    pub name: String,
    /// The versions that are described, the newest first, and then others that workers offer. Null stands for no version.
    pub versions: Vec<Option<String>>,
    /// The first line of the newest description.
    pub description: Option<String>,
    /// How many workers offer it now.
    pub workers: u32,
}

/// A function in full.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FunctionView {
    /// Its name.
    pub name: String,
    /// The names of the workers that offer it now.
    pub workers: Vec<String>,
    /// Its descriptions, the newest first. Calls that name no version get the defaults of the first one.
    pub versions: Vec<FunctionVersion>,
}

/// One stored description.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FunctionVersion {
    /// The description.
    pub function: FunctionDescription,
    /// When it was stored or last changed, in milliseconds since 1970.
    pub described_ms: u64,
}

impl FunctionRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        let (name, attempt, effect, access) = match self {
            Self::Describe(_) => ("describe_functions", "describe functions", Effect::Changes, Access::Workers),
            Self::List(_) => ("list_functions", "list the functions", Effect::Repeatable, Access::Clients),
            Self::Info(_) => ("function_info", "look up a function", Effect::Repeatable, Access::Clients),
            Self::Remove(_) => ("remove_function", "remove a function", Effect::Changes, Access::Operators),
        };
        Operation { name, attempt, effect, access, answered: Answered::AtOnce, reach: Reach::Team }
    }
}

impl FunctionDescription {
    /// A description that has only a name, and perhaps a version.
    #[must_use]
    pub fn new(function: impl Into<Function>) -> Self {
        let Function { name, version } = function.into();
        Self { name, version, ..Self::default() }
    }

    /// Its name and version.
    #[must_use]
    pub fn function(&self) -> Function {
        Function { name: self.name.clone(), version: self.version.clone() }
    }

    /// Says what the function does.
    #[must_use]
    pub fn description(mut self, text: impl Into<String>) -> Self {
        self.description = Some(text.into());
        self
    }

    /// Adds the schemas of the types of its input and its result.
    #[must_use]
    pub fn schemas<I: JsonSchema, O: JsonSchema>(mut self) -> Self {
        self.input_schema = Some(schemars::schema_for!(I).into());
        self.result_schema = Some(schemars::schema_for!(O).into());
        self
    }

    /// Sets the defaults of its calls.
    #[must_use]
    pub fn defaults(mut self, defaults: FunctionDefaults) -> Self {
        self.defaults = defaults;
        self
    }

    /// Checks every bound.
    ///
    /// # Errors
    /// `invalid_request` or `limit_exceeded`, with the name of the function.
    pub fn check(&self) -> Result<(), ErrorBody> {
        if let Some(fault) = self.function().fault() {
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, fault).hint("Give it another name."));
        }
        let refusal = |code, why: &str| ErrorBody::new(code, format!("the function {}: {why}", self.name));
        let schemas = [("input_schema", &self.input_schema), ("result_schema", &self.result_schema)];
        let schemas = schemas.map(|(field, schema)| (field, schema.as_ref().map(JsonText::as_str), SCHEMA_BYTES_MAX));
        let texts = [
            ("description", self.description.as_deref(), DESCRIPTION_BYTES_MAX),
            ("source", self.source.as_deref(), FUNCTION_BYTES_MAX),
        ];
        for (field, text, max) in texts.into_iter().chain(schemas) {
            if let Some(bytes) = text.map(str::len).filter(|bytes| *bytes > max) {
                let why = format!("its {field} has {bytes} bytes, and the limit is {max}");
                return Err(refusal(ErrorCode::LimitExceeded, &why).hint("Shorten it, or leave it out."));
            }
        }
        for (field, text, _) in schemas {
            if text.is_some_and(|text| !matches!(serde_json::from_str(text), Ok(Value::Object(_) | Value::Bool(_)))) {
                let why = format!("its {field} is not a JSON Schema");
                return Err(refusal(ErrorCode::InvalidRequest, &why).hint("A schema is an object, or true or false."));
            }
        }
        self.defaults.check().map_err(|error| {
            let why = error.message.trim_prefix("submit a job: ");
            let message = refusal(error.code, &format!("in its defaults, {why}")).message;
            ErrorBody { message, ..error }
        })
    }
}

impl From<Function> for FunctionDescription {
    fn from(function: Function) -> Self {
        Self::new(function)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_description_is_refused_with_its_function_and_field() {
        let long = "x".repeat(SCHEMA_BYTES_MAX);
        for (fields, why) in [
            (format!(r#""description": "{long}""#), "description has 32768 bytes"),
            (format!(r#""input_schema": {{"title": "{long}"}}"#), "input_schema has"),
            (r#""result_schema": "integer""#.to_owned(), "result_schema is not a JSON Schema"),
            (r#""defaults": {"priority": 101}"#.to_owned(), "in its defaults, priority"),
            (r#""defaults": {"restart": "always"}"#.to_owned(), "restart"),
            (r#""defaults": {"restart": "never", "retry": {"attempts_max": 2}}"#.to_owned(), "only one attempt"),
        ] {
            let read: FunctionDescription = serde_json::from_str(&format!(r#"{{"name": "book", {fields}}}"#)).unwrap();
            let message = read.check().unwrap_err().message;
            assert!(message.starts_with("the function book: ") && message.contains(why), "{message}");
        }
        assert_eq!(FunctionDescription::new("book").schemas::<Function, u8>().check(), Ok(()));
    }
}
