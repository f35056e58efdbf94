//! The secrets that a job names.

use std::collections::BTreeMap;

use super::JobRequest;
use super::check::{RESERVED_PREFIX, at_most, check_key, invalid};
use crate::limits::{JOB_SECRETS_MAX, SECRET_VARIABLE_BYTES_MAX};
use crate::refusal::ErrorBody;
use crate::secret::check_secret_name;

impl JobRequest {
    /// Gives the program the value of the secret `name` in an environment variable.
    #[must_use]
    pub fn secret(mut self, variable: impl Into<String>, name: impl Into<String>) -> Self {
        self.secrets.insert(variable.into(), name.into());
        self
    }

    /// Checks `secrets`.
    ///
    /// # Errors
    /// `invalid_request` or `limit_exceeded`.
    pub fn check_secrets(&self) -> Result<(), ErrorBody> {
        if self.function.is_some() && !self.secrets.is_empty() {
            let hint = "A function runs within its worker. Start the worker as a job with --secret VARIABLE=NAME.";
            return Err(invalid("secrets are only for commands, and this job is a function", hint));
        }
        check_job_secrets(&self.secrets, &self.env)
    }
}

/// Checks the `secrets` of a job, next to its `env`.
///
/// # Errors
/// `invalid_request` or `limit_exceeded`.
pub fn check_job_secrets(secrets: &BTreeMap<String, String>, env: &BTreeMap<String, String>) -> Result<(), ErrorBody> {
    at_most("secrets", secrets.len(), JOB_SECRETS_MAX)?;
    for (variable, name) in secrets {
        at_most("bytes of a variable's name in secrets", variable.len(), SECRET_VARIABLE_BYTES_MAX)?;
        check_key("in secrets, the variable", variable)?;
        if variable.starts_with(RESERVED_PREFIX) {
            let message = format!("in secrets, the variable {variable} is reserved");
            return Err(invalid(message, "Use a name that does not begin with QUORLA."));
        }
        if env.contains_key(variable) {
            return Err(invalid(
                format!("the variable {variable} is in both env and secrets"),
                "Leave one of them out.",
            ));
        }
        if check_secret_name(name).is_err() {
            // The text is not repeated, because it may be the value.
            let message = format!("in secrets, the variable {variable} is not given a valid name of a secret");
            return Err(invalid(
                message,
                "Give the secret's name, not its value. `quorla secret list` shows the names.",
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mistakes_in_the_secrets_of_a_job_are_named() {
        for (variable, name, words) in [
            ("A=", "db", "no valid name"),
            ("QUORLA_A", "db", "reserved"),
            ("PLAIN", "db", "both env and secrets"),
            ("A", "hunter2!", "name of a secret"),
        ] {
            let mut job = JobRequest::new(["true"]).secret(variable, name);
            job.env.insert("PLAIN".into(), "1".into());
            let message = job.check().unwrap_err().message;
            assert!(message.contains(words) && !message.contains("hunter2"), "{message}");
        }
    }
}
