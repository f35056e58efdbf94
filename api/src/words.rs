//! Words for people that the command line and the console share.

use crate::definition::SkipReason;
use crate::job::Restart;
use crate::refusal::{ErrorBody, ErrorCode};
use crate::secret::MaskedPart;
use crate::view::{GapReason, JobPhase, JobView, PauseView};

/// Characters of a fingerprint that are enough to tell it from others.
const FINGERPRINT_CHARS_SHOWN: usize = 16;

/// The name of a person or token, or the beginning of the fingerprint of a key.
#[must_use]
pub fn who(by: &str) -> String {
    match by.len() > FINGERPRINT_CHARS_SHOWN && by.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        true => format!("the key {}", &by[..FINGERPRINT_CHARS_SHOWN]),
        false => by.to_owned(),
    }
}

/// A command, quoted for a shell.
#[must_use]
pub fn shell_words(command: &[String]) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./:=,+@%".contains(c);
    let quoted = |word: &String| match !word.is_empty() && word.chars().all(plain) {
        true => word.clone(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    };
    command.iter().map(quoted).collect::<Vec<_>>().join(" ")
}

impl PauseView {
    /// Who paused it.
    #[must_use]
    pub fn who(&self) -> String {
        self.by_name.clone().unwrap_or_else(|| who(&self.by))
    }
}

impl JobView {
    /// Whether it is an instance of a service: it has a definition, and is neither a run nor one of its steps.
    #[must_use]
    pub fn is_instance(&self) -> bool {
        let origin = self.origin.as_ref().filter(|origin| origin.run.is_none());
        origin.is_some_and(|origin| self.name.starts_with(&format!("{}/", origin.definition)))
    }

    /// Whether it is the update of a service: of the runs of definitions, only those have neither a program nor steps.
    #[must_use]
    pub fn is_update(&self) -> bool {
        let is_run = self.origin.as_ref().is_some_and(|origin| origin.run.is_none() && origin.definition == self.name);
        is_run && self.command.is_empty() && self.function.is_none() && self.run_steps.is_empty()
    }

    /// Says so if masking has changed its result or its state.
    #[must_use]
    pub fn masking_warning(&self) -> Option<String> {
        let parts = match self.masked[..] {
            [] => return None,
            [MaskedPart::Result] => "result",
            [MaskedPart::State] => "state",
            _ => "result and the state",
        };
        Some(format!(
            "the {parts} of {} contained the value of a secret, which was replaced with ***. If the value is not \
             confidential: quorla secret set NAME --no-mask",
            self.name
        ))
    }

    /// R166: refuses its result if masking has changed that. `option` says how the caller can get it anyway.
    ///
    /// # Errors
    /// `invalid_request`.
    pub fn check_unmasked(&self, option: &str) -> Result<(), ErrorBody> {
        if !self.masked.contains(&MaskedPart::Result) {
            return Ok(());
        }
        let message = format!("read the output of {}: the value of a secret in it was replaced with ***", self.name);
        let hint =
            format!("To take it like that, use {option}. If it is not confidential: quorla secret set NAME --no-mask");
        Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint(hint))
    }

    /// What is wrong with the files that it has got or saved.
    #[must_use]
    pub fn files_warnings(&self) -> &[String] {
        self.saved.as_ref().map_or(&[], |saved| &saved.warnings)
    }

    /// The connections that were refused to its last attempt, each with the option that would allow it.
    #[must_use]
    pub fn refused_connections(&self) -> Vec<String> {
        let used = self.attempts.last().and_then(|attempt| attempt.network.as_ref());
        used.map(|used| used.refusal_lines()).unwrap_or_default()
    }

    /// What the job asks, if it is a question. A job that must not run twice asks whether it has run.
    #[must_use]
    pub fn question_text(&self) -> String {
        let is_question =
            self.attempts_total == 0 && self.terms.as_ref().is_none_or(|terms| terms.restart != Restart::Never);
        if is_question { self.command.concat() } else { format!("done? {}", shell_words(&self.command)) }
    }
}

impl JobPhase {
    /// What a job in this phase does.
    #[must_use]
    pub const fn describe(self) -> &'static str {
        match self {
            Self::Waiting => "waiting for steps",
            Self::Closing => "waiting for its last steps",
            Self::Asked => "waiting for an answer",
            Self::Sleeping => "sleeping",
            Self::Blocked => "waiting for other jobs",
            Self::Skipped => "skipped",
        }
    }
}

impl GapReason {
    /// Why output is missing.
    #[must_use]
    pub const fn describe(self) -> &'static str {
        match self {
            Self::DiskLow => "not recorded: the disk of its node was nearly full",
            Self::Expired => "deleted, because only the newest output is kept",
            Self::EndUnknown => "lost with its node's process or disk",
            Self::NodeIsGone => "its node is gone",
            Self::AttemptForgotten => "the job had too many attempts",
        }
    }
}

impl SkipReason {
    /// Why no run was started.
    #[must_use]
    pub const fn describe(self) -> &'static str {
        match self {
            Self::Missed => "missed during an outage",
            Self::Changed => "the schedule was paused or changed",
            Self::RunIsWaiting => "an earlier run had not started yet",
            Self::EqualJobIsLive => "an equal job had not ended yet",
            Self::ClusterIsFull => "the cluster had reached a limit on jobs or queues",
            Self::Paused => "the definition was paused",
            Self::SignatureIsWrong => "the signature of the webhook was wrong or missing",
            Self::BodyIsTooLarge => "the body of the webhook was too large",
            Self::BodyIsUnfit => "the body of the webhook was no JSON, or had no key for its event",
            Self::PublisherIsLimited => "the token that published the event may not start it",
            Self::QuotaIsUsed => "its team, or the token that applied it, had used up its quota",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::shell_words;

    #[test]
    fn a_command_is_shown_as_a_shell_would_read_it() {
        let command = ["sh", "-c", "echo it's", ""].map(str::to_owned);
        assert_eq!(shell_words(&command), r"sh -c 'echo it'\''s' ''");
    }
}
