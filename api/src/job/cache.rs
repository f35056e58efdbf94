//! Which code the key of a cached result can't cover (R160).

use super::JobRequest;
use super::check::invalid;
use super::program::Program;
use crate::refusal::ErrorBody;

/// Programs in these directories belong to the node's system, like those that are found on the `PATH`.
const SYSTEM: [&str; 3] = ["/usr/", "/bin/", "/sbin/"];
/// These run the program that follows their options. Their names may end with a version. The ledger does not read this list,
/// so it may change.
const RUNNERS: &str = "sh bash dash zsh ksh fish source . exec env nice nohup timeout python pypy uv run node deno bun tsx \
    ruby perl php lua Rscript julia java pwsh";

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

    /// Whether its command names code on a node's disk, also after an interpreter. Its node records this for the ledger.
    #[doc(hidden)]
    #[must_use]
    pub fn names_code_on_node(&self) -> bool {
        code_on_node(&self.command, None).is_some()
    }
}

impl Program {
    /// Whether it runs code from a node's disk. The ledger calls this, so its result must never change (R8).
    #[must_use]
    pub fn has_code_on_node(&self) -> bool {
        let is_plain = self.working_directory.is_some() || self.command.first().is_some_and(|word| is_own(word));
        !self.options.sandbox && (is_plain || self.options.names_code_on_node)
    }
}

/// Whether it is a path on the node that does not belong to its system.
fn is_own(program: &str) -> bool {
    program.starts_with('/') && !SYSTEM.iter().any(|system| program.starts_with(system))
}

/// The directory or program on the node, for a job without a sandbox.
fn code_on_node<'a>(command: &'a [String], working_directory: Option<&'a str>) -> Option<&'a str> {
    let is_runner = |word: &str| {
        let name = word.rsplit('/').next().unwrap_or(word);
        let plain = name.trim_end_matches(|it: char| it.is_ascii_digit() || it == '.');
        RUNNERS.split(' ').any(|runner| runner == name || runner == plain)
    };
    let is_option = |word: &str| word.starts_with(|it: char| it == '-' || it.is_ascii_digit()) || word.contains('=');
    let mut words = command.iter().flat_map(|word| word.split_whitespace());
    working_directory.or_else(|| {
        words.find(|word| is_own(word) || !(is_runner(word) || is_option(word))).filter(|word| is_own(word))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_code_that_the_key_covers_can_be_cached() {
        let job = |program: &str| JobRequest::new(program.split(' ')).cache_ms(1);
        let in_directory = |job: JobRequest| JobRequest { working_directory: Some("/srv".into()), ..job };
        for (mut job, is_known) in [
            (job("./s.sh"), true),
            (job("/usr/bin/convert"), true),
            (job("/srv/s.sh").sandbox(), true),
            (job("sh s.sh /data/in"), true),
            (job("wc -l /data/in"), true),
            (job("/srv/s.sh"), false),
            (job("sh /srv/s.sh"), false),
            (job("/usr/bin/env A=1 python3.14 -u /srv/s.py"), false),
            (JobRequest::new(["bash", "-ec", "/srv/s.sh 1"]).cache_ms(1), false),
            (in_directory(job("make")), false),
        ] {
            assert_eq!(job.check_cached_code().is_ok(), is_known, "{job:?}");
            assert_eq!(job.clone().cache_ms(0).check_cached_code(), Ok(()));
            let names_code_on_node = job.names_code_on_node();
            let mut program = Program::take_from(&mut job);
            program.options.names_code_on_node = names_code_on_node;
            assert_eq!(program.has_code_on_node(), !is_known);
        }
    }
}
