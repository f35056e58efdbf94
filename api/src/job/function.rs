//! Jobs that call functions of workers. A worker is a program that connects to the cluster, offers functions, and runs
//! their calls.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::JobRequest;
use crate::limits::{FUNCTION_BYTES_MAX, OUTPUT_TAIL_BYTES_MAX};

/// A function, as jobs name it and workers offer it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Function {
    /// Its name: letters, digits and `. _ -`.
    pub name: String,
    /// Its version, written in the same way. A job without one takes any.
    #[serde(default)]
    pub version: Option<String>,
}

impl Function {
    /// Separates the versions that one worker offers, in the label of the function. No version contains it.
    pub const VERSIONS_SEPARATOR: char = ',';

    /// The versions in a worker's label for a function, the newest last. An empty one stands for no version.
    pub fn versions_in(label: &str) -> impl DoubleEndedIterator<Item = &str> {
        label.split(Self::VERSIONS_SEPARATOR)
    }

    /// The function of this name, whatever its version.
    #[must_use]
    pub fn named(name: impl Into<String>) -> Self {
        Self { name: name.into(), version: None }
    }

    /// This version of it.
    #[must_use]
    pub fn version(mut self, version: impl Into<String>) -> Self {
        self.version = Some(version.into());
        self
    }

    /// What is wrong with its name or version, if anything.
    #[must_use]
    pub fn fault(&self) -> Option<String> {
        let words = [("name", Some(&self.name)), ("version", self.version.as_ref())];
        let wrong = words.into_iter().find_map(|(what, text)| Some((what, text.filter(|text| !is_word(text))?)));
        wrong.map(|(what, text)| {
            format!("{text:?} is not a {what} of a function: use 1 to {FUNCTION_BYTES_MAX} letters, digits and . _ -")
        })
    }
}

fn is_word(text: &str) -> bool {
    let fits = (1..=FUNCTION_BYTES_MAX).contains(&text.len());
    fits && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

impl From<&str> for Function {
    fn from(name: &str) -> Self {
        Self::named(name)
    }
}

impl From<String> for Function {
    fn from(name: String) -> Self {
        Self::named(name)
    }
}

impl JobRequest {
    /// A job that is a call of a function, with this input as JSON and every default.
    ///
    /// # Errors
    /// When the input has no form in JSON.
    ///
    /// ```
    /// # use quorla_api as quorla_client;
    /// use quorla_client::JobRequest;
    ///
    /// let job = JobRequest::call("resize", &("cat.png", 64)).unwrap().priority(70);
    /// assert_eq!(job.stdin.as_bytes(), br#"["cat.png",64]"#);
    /// ```
    pub fn call<I: Serialize + ?Sized>(function: impl Into<String>, input: &I) -> Result<Self, serde_json::Error> {
        let input = serde_json::to_vec(&crate::json::Finite(input))?;
        let mut job = Self::new(Vec::<String>::new()).stdin(input);
        job.function = Some(Function::named(function));
        job.output_tail_bytes = OUTPUT_TAIL_BYTES_MAX;
        Ok(job)
    }

    /// Requires this version of its function.
    #[must_use]
    pub fn version(mut self, version: impl Into<String>) -> Self {
        if let Some(function) = &mut self.function {
            function.version = Some(version.into());
        }
        self
    }
}
