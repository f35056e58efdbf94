//! The options of a program: their declaration, their check, and whether steps inherit them.
//!
//! Specifications, messages between nodes and requests to the warden hold the struct as a whole. Each function here names
//! every field, so the compiler lists what a new one needs.

use serde::{Deserialize, Serialize};

use super::check::{self, ProgramFault};
use crate::job::{JobRequest, Limits};

/// How a program is run. Each field has the same name in [`JobRequest`] and in [`JobTerms`](crate::JobTerms).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProgramOptions {
    /// Limits that the kernel enforces.
    pub limits: Limits,
    /// The user that it runs as: a name of the node's `/etc/passwd`, or `uid:gid`. `None`: the node's default.
    pub run_as: Option<String>,
}

impl ProgramOptions {
    /// The options of a request.
    #[must_use]
    pub fn of(job: &JobRequest) -> Self {
        Self { limits: job.limits, run_as: job.run_as.clone() }
    }

    /// Checks every option. Clients and the ledger both call this, so its result for a released value must never change.
    ///
    /// # Errors
    /// The first fault found.
    pub fn check(&self) -> Result<(), ProgramFault> {
        let Self { limits, run_as } = self;
        check::limits(limits)?;
        run_as.as_deref().map_or(Ok(()), check::user)
    }

    /// Fills in what a step leaves out from these options, which are those of the job that requests it.
    pub fn pass_to_step(self, step: &mut JobRequest) {
        let Self { limits: _, run_as } = self;
        step.run_as = step.run_as.take().or(run_as);
    }

    /// The name of the first option that is set, and that a call of a function can't have.
    pub(crate) fn only_for_commands(&self) -> Option<&'static str> {
        let Self { limits, run_as } = self;
        let options = [("limits", *limits != Limits::default()), ("run_as", run_as.is_some())];
        options.into_iter().find_map(|(name, is_set)| is_set.then_some(name))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::job::program::Program;
    use crate::view::JobTerms;

    fn job() -> JobRequest {
        let limits = Limits { open_files: Some(9), ..Limits::default() };
        JobRequest { limits, run_as: Some("web".into()), ..JobRequest::new(["true"]) }
    }

    #[test]
    fn each_option_keeps_its_name_and_value_from_the_request_to_the_terms() {
        let program = Program::take_from(&mut job());
        let Value::Object(options) = json!(program.options) else { panic!("options are an object in JSON") };
        let request = json!(job());
        let terms = json!(JobTerms::from(program));
        for (name, value) in &options {
            assert_eq!(request.get(name), Some(value), "{name} in the request");
            assert_eq!(terms.get(name), Some(value), "{name} in the terms");
        }
    }

    #[test]
    fn a_step_inherits_the_user_unless_it_names_one_and_inherits_no_limits() {
        for (own, expected) in [(None, "web"), (Some("db"), "db")] {
            let mut step = JobRequest { run_as: own.map(Into::into), ..JobRequest::new(["true"]) };
            ProgramOptions::of(&job()).pass_to_step(&mut step);
            assert_eq!(step, JobRequest { run_as: Some(expected.into()), ..JobRequest::new(["true"]) });
        }
    }
}
