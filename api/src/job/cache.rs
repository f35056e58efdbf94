//! Which code the key of a cached result can't cover (R160).

use super::JobRequest;
use super::check::invalid;
use super::program::Program;
use crate::refusal::ErrorBody;

/// Programs in these directories belong to the node's system, like those that are found on the `PATH`.
const SYSTEM: [&str; 3] = ["/usr/", "/bin/", "/sbin/"];

impl JobRequest {
    /// Checks that a job with a cache time has no code on a node's disk. Only new jobs and definitions are checked: stored ones, and
    /// the steps of programs that are under way, run without the cache.
    ///
    /// # Errors
    /// `invalid_request`.
    pub fn check_cached_code(&self) -> Result<(), ErrorBody> {
        let is_checked = self.cache_ms.is_some_and(|ms| ms > 0) && !self.is_sandboxed();
        let Some(path) = code_on_node(&self.command, self.working_directory.as_deref()).filter(|_| is_checked) else {
            return Ok(());
        };
        Err(invalid(
            format!("it has a cache time, but the cache can't notice changes of {path} on a node"),
            "Send its code with --files, or `files` in a definition or library; or leave out the cache time.",
        ))
    }
}

impl Program {
    /// Whether it runs code from a node's disk. The ledger calls this, so its result must never change (R8).
    #[must_use]
    pub fn has_code_on_node(&self) -> bool {
        !self.options.sandbox && code_on_node(&self.command, self.working_directory.as_deref()).is_some()
    }
}

/// The directory or program on the node, for a job without a sandbox.
fn code_on_node<'a>(command: &'a [String], working_directory: Option<&'a str>) -> Option<&'a str> {
    let is_own = |program: &&str| program.starts_with('/') && !SYSTEM.iter().any(|system| program.starts_with(system));
    working_directory.or_else(|| command.first().map(String::as_str).filter(is_own))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_code_that_the_key_covers_can_be_cached() {
        let job = |program: &str| JobRequest::new([program]).cache_ms(1);
        let in_directory = |job: JobRequest| JobRequest { working_directory: Some("/srv".into()), ..job };
        for (mut job, is_known) in [
            (job("./s.sh"), true),
            (job("/usr/bin/convert"), true),
            (job("/work/s.sh").sandbox(), true),
            (job("/srv/s.sh"), false),
            (in_directory(job("make")), false),
        ] {
            assert_eq!(job.check_cached_code().is_ok(), is_known, "{job:?}");
            assert_eq!(job.clone().cache_ms(0).check_cached_code(), Ok(()));
            assert_eq!(Program::take_from(&mut job).has_code_on_node(), !is_known);
        }
    }
}
