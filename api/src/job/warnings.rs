//! Settings of a valid job that have no effect, or that keep it from ever succeeding.

use super::{Backoff, JobRequest, Restart, Timeouts};

const SHELL: &str = r#"["sh", "-c", "..."]"#;

impl JobRequest {
    /// What is probably a mistake in this job, although the cluster accepts it. Names are those of definition files.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let Timeouts { queue_ms, attempt_ms, job_ms } = self.timeouts;
        let timeouts = [("queue_timeout", queue_ms), ("attempt_timeout", attempt_ms), ("job_timeout", job_ms)];
        let mut found = Vec::new();
        for (name, ms) in timeouts {
            if ms == Some(0) {
                found.push(format!("`{name}` is 0, so the time is up at once; for no limit, leave it out"));
            } else if job_ms.is_some_and(|whole| whole > 0 && ms > Some(whole)) {
                found.push(format!("`{name}` has no effect, because `job_timeout` is shorter"));
            }
        }
        found.extend(self.retry_warning().map(str::to_owned));
        found.extend(self.program_warning().or_else(|| self.shell_syntax()));
        found.extend(self.files_warning());
        if self.hosts.iter().any(|entry| ["127.0.0.1", "::1"].contains(&entry.host())) {
            found.push("`network` has the sandbox's own address; for a port of its node, write localhost:PORT".into());
        }
        found
    }

    /// Names a word that only a shell would interpret. The program gets it as text, and may succeed with it.
    #[must_use]
    pub fn shell_syntax(&self) -> Option<String> {
        self.operator_warning().or_else(|| self.variable_warning())
    }

    fn retry_warning(&self) -> Option<&'static str> {
        let retry = &self.retry;
        let is_service = self.restart == Restart::Always;
        let is_retried = retry.attempts_max > 1;
        let has_codes = !retry.retryable_exit_codes.is_empty();
        if is_service {
            return (is_retried || has_codes)
                .then_some("`attempts` and `retry_on` have no effect with `restart = always`, which never gives up");
        }
        if !is_retried && (has_codes || retry.backoff != Backoff::default()) {
            return Some(
                "`backoff` and `retry_on` have no effect, because there is only one attempt; raise `attempts`",
            );
        }
        let (Backoff::Fixed { delay_ms } | Backoff::Exponential { base_ms: delay_ms, .. }) = retry.backoff;
        if is_retried && self.timeouts.job_ms.is_some_and(|whole| (1..delay_ms).contains(&whole)) {
            return Some("`backoff` is longer than `job_timeout`, which leaves no time for a second attempt");
        }
        retry.retryable_exit_codes.contains(&0).then_some("`retry_on` has 0, but a success is never retried")
    }

    fn files_warning(&self) -> Option<String> {
        let pattern = self.save.iter().find(|path| path.contains('*'))?;
        Some(format!("`save` takes {pattern:?} as a path, not as a pattern; name a directory"))
    }

    /// No shell reads a command, so its words are neither split nor interpreted.
    fn program_warning(&self) -> Option<String> {
        let program = self.command.first()?;
        // A path may have spaces, but hardly in a first component that is not a directory.
        let is_line = program.split('/').next().is_some_and(|first| first.contains(char::is_whitespace));
        (is_line || program.contains(" -")).then(|| {
            format!("{program:?} is taken as the name of a program; list its words one by one, or use {SHELL}")
        })
    }

    fn operator_warning(&self) -> Option<String> {
        let (program, arguments) = self.command.split_first()?;
        let operator = arguments.iter().find(|word| ["&&", "||", ">>", "2>&1"].contains(&word.as_str()))?;
        (program != "ssh")
            .then(|| format!("`{operator}` is passed to {program:?} as an argument; for a shell, use {SHELL}"))
    }

    /// Variables are replaced neither in a command nor in `env`.
    fn variable_warning(&self) -> Option<String> {
        let extends_itself = |name: &str, value: &str| value.split(':').any(|part| variable_in(part) == Some(name));
        if let Some((name, _)) = self.env.iter().find(|(name, value)| extends_itself(name, value)) {
            return Some(format!("${name} is not replaced in `env`; write the whole value"));
        }
        let is_set = |name: &&str| {
            name.starts_with("QUORLA_") || self.env.contains_key(*name) || self.secrets.contains_key(*name)
        };
        // A script is for its shell to read.
        let words = self.command.iter().take_while(|word| *word != "-c");
        let values =
            words.filter(|word| !word.contains(char::is_whitespace)).filter_map(|word| word.rsplit('=').next());
        let name = values.filter_map(variable_in).find(is_set)?;
        Some(format!("${name} is not replaced in `command`; for a shell, use {SHELL}"))
    }
}

/// The name in `$NAME` or `${NAME}`.
fn variable_in(word: &str) -> Option<&str> {
    let name = word.strip_prefix('$')?;
    Some(name.strip_circumfix('{', '}').unwrap_or(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_without_effect_are_named() {
        let check = |change: &dyn Fn(&mut JobRequest), expected: &str| {
            let mut job = JobRequest::new(["true"]);
            change(&mut job);
            let said = job.warnings().join("\n");
            assert!(said.contains(expected) && said.is_empty() == expected.is_empty(), "{expected}: {said}");
        };
        check(&|_| (), "");
        check(&|job| job.timeouts.attempt_ms = Some(0), "`attempt_timeout` is 0");
        check(&|job| job.timeouts.job_ms = Some(0), "`job_timeout` is 0");
        check(&|job| job.timeouts = Timeouts { queue_ms: None, attempt_ms: Some(9), job_ms: Some(5) }, "is shorter");
        check(&|job| job.timeouts = Timeouts { queue_ms: None, attempt_ms: Some(5), job_ms: Some(5) }, "");
        check(&|job| job.retry.retryable_exit_codes = vec![75], "only one attempt");
        check(&|job| job.retry.backoff = Backoff::Fixed { delay_ms: 5 }, "only one attempt");
        check(&|job| *job = job.clone().retries(3, Backoff::Fixed { delay_ms: 5 }), "");
        check(
            &|job| *job = JobRequest { restart: Restart::Always, ..job.clone() }.retries(3, job.retry.backoff),
            "never",
        );
        check(&|job| job.command = vec!["echo hi".into()], "name of a program");
        check(&|job| job.command = vec!["/bin/ls -l".into()], "name of a program");
        check(&|job| job.command = vec!["/opt/my tools/run".into()], "");
        check(&|job| job.command = vec!["make".into(), "&&".into(), "ls".into()], "`&&` is passed");
        check(&|job| job.command.push("--day=${QUORLA_DUE_DATE}".into()), "$QUORLA_DUE_DATE is not replaced");
        check(&|job| *job = JobRequest::new(["psql", "$DSN"]).secret("DSN", "db"), "$DSN is not replaced");
        check(&|job| *job = JobRequest::new(["sh", "-c", "$RUN"]).secret("RUN", "line"), "");
        check(&|job| *job = JobRequest::new(["awk", "$NF"]), "");
        check(&|job| job.env = [("PATH".into(), "/opt/bin:$PATH".into())].into(), "$PATH is not replaced in `env`");
        check(&|job| job.save = vec!["out/*.bin".into()], "not as a pattern");
        let slow = |job: &mut JobRequest| {
            *job = job.clone().retries(3, Backoff::Fixed { delay_ms: 9 });
            job.timeouts.job_ms = Some(5);
        };
        check(&slow, "no time for a second attempt");
    }
}
