//! Shows what a job was submitted with: the fields that differ from the defaults, and the resources that it reserves.

use quorla_client::amount::size;
use quorla_client::limits::{SANDBOX_MEMORY_BYTES_DEFAULT, SANDBOX_PROCESSES_DEFAULT};
use quorla_client::{
    After, Backoff, JobRequest, JobTerms, KillSignal, NotifyFormat, NotifyOn, Restart, RetryPolicy, When,
};

use crate::output::{Table, date, span};

/// Adds these rows to the table of the job.
pub(super) fn add_to(table: &mut Table, terms: &JobTerms) {
    let usual = JobRequest::new([""]);
    for (name, value) in &terms.env {
        table.pair("env", format!("{name}={value}"));
    }
    for (variable, name) in &terms.secrets {
        table.pair("secret", format!("{variable}={name}"));
    }
    for (name, value) in &terms.context {
        table.pair("context", format!("{name}={value}"));
    }
    table.maybe("directory", terms.working_directory.as_ref());
    for files in &terms.files {
        let under = files.under.as_ref().map_or_default(|under| format!("{under}="));
        match &files.set {
            quorla_client::FilesRef::Joined(sets) => table.pair("files", format!("{under}{} sets, joined", sets.len())),
            set => table.pair("files", format!("{under}{set}")),
        }
    }
    let choice = quorla_client::WorkspaceFiles::NAMES.iter().find(|(_, choice)| Some(*choice) == terms.workspace_files);
    table.maybe("workspace files", choice.map(|(name, _)| *name));
    table.maybe("saves", (!terms.save.is_empty()).then(|| quorla_client::words::shell_words(&terms.save)));
    table.maybe("input", terms.large_input.map(|set| format!("large: quorla file get {set}")));
    table.maybe("stdin", (terms.stdin_bytes > 0).then(|| size(terms.stdin_bytes)));
    table.pair("reserves", occupied(terms));
    add_limits(table, terms);
    for constraint in &terms.constraints {
        table.pair("constraint", constraint);
    }
    table.maybe("key", terms.key.as_ref());
    table.maybe("debounce", terms.debounce_ms.map(span));
    table.maybe("replace", terms.replace.then_some("yes"));
    table.maybe("unique", terms.unique.then_some("yes"));
    table.maybe("cache", terms.cache_ms.map(span));
    table.maybe("no cache", terms.no_cache.then_some("yes"));
    table.maybe("ignore trigger", terms.ignore_trigger.then_some("yes"));
    table.maybe("budget", terms.budget.as_ref());
    for After { job, when } in &terms.after {
        let how = if *when == When::Success { String::new() } else { format!(" ({when})") };
        table.pair("after", format!("{job}{how}"));
    }
    table.maybe("notify", terms.notify.as_ref());
    table.maybe("notify secret", terms.notify_secret.as_ref());
    let format = NotifyFormat::NAMES.iter().find(|(_, format)| Some(*format) == terms.notify_format);
    table.maybe("notify format", format.map(|(name, _)| name));
    let on = NotifyOn::NAMES.iter().filter(|(_, on)| terms.notify_on.contains(on)).map(|(name, _)| *name);
    table.maybe("notify on", Some(on.collect::<Vec<_>>().join(", ")).filter(|names| !names.is_empty()));
    if let Some(tty) = &terms.tty {
        let recorded = if tty.record { ", recorded" } else { "" };
        table.pair("terminal", format!("ends when idle for {}{recorded}", span(tty.idle_timeout_ms)));
        table.maybe("resume", (!tty.resume.is_empty()).then(|| quorla_client::words::shell_words(&tty.resume)));
    }
    table.maybe("restart", (terms.restart != Restart::OnFailure).then_some(terms.restart.as_str()));
    table.maybe("retry", (terms.retry != usual.retry).then(|| retry(&terms.retry)));
    let timeouts = &terms.timeouts;
    table.maybe("queue timeout", timeouts.queue_ms.map(span));
    table.maybe("attempt timeout", timeouts.attempt_ms.map(span));
    table.maybe("job timeout", timeouts.job_ms.map(span));
    table.maybe("not before", terms.not_before_ms.map(date));
    if terms.kill_signal != Some(usual.kill_signal) || terms.kill_grace_ms != usual.kill_grace_ms {
        let signal = terms.kill_signal.map_or("another signal", KillSignal::as_str);
        table.pair("stopped by", format!("{signal}, SIGKILL {} later", span(terms.kill_grace_ms)));
    }
    if terms.output_tail_bytes != u64::from(usual.output_tail_bytes) {
        table.pair("output kept", format!("{} of each stream", size(terms.output_tail_bytes)));
    }
}

fn add_limits(table: &mut Table, terms: &JobTerms) {
    let limits = &terms.limits;
    table.maybe("CPU limit", limits.cpu_milli.map(|milli| format!("{milli}m")));
    for (row, bytes) in [
        ("memory limit", limits.memory_bytes),
        ("file size limit", limits.file_bytes),
        ("core size limit", limits.core_bytes),
    ] {
        table.maybe(row, bytes.map(size));
    }
    table.maybe("process limit", limits.processes);
    table.maybe("open file limit", limits.open_files);
    table.maybe("runs as", terms.run_as.as_ref());
    table.maybe("sandbox", terms.sandbox.then(|| format!("network {}", terms.network.text(&terms.hosts))));
    table.maybe("may call", Some(terms.allow_functions.join(", ")).filter(|names| !names.is_empty()));
    table.maybe("image", terms.image.as_ref());
    table.maybe("seccomp", terms.seccomp.map(|is_on| if is_on { "yes" } else { "no" }));
    if terms.has_default_limits() {
        let memory = size(SANDBOX_MEMORY_BYTES_DEFAULT.max(terms.resources.memory_bytes));
        let memory = format!("by default up to {memory}, on a node with cgroups; --memory-limit raises it");
        table.maybe("memory limit", limits.memory_bytes.is_none().then_some(memory));
        table.maybe(
            "process limit",
            limits.processes.is_none().then(|| format!("by default {SANDBOX_PROCESSES_DEFAULT}")),
        );
    }
    table.maybe("openai", terms.openai.then_some("yes"));
    table.maybe("anthropic", terms.anthropic.then_some("yes"));
}

fn occupied(terms: &JobTerms) -> String {
    let resources = &terms.resources;
    let mut parts = vec![match resources.slots {
        1 => "1 slot".to_owned(),
        slots => format!("{slots} slots"),
    }];
    if resources.cpu_milli > 0 {
        parts.push(format!("{}m CPU", resources.cpu_milli));
    }
    if resources.memory_bytes > 0 {
        parts.push(format!("{} of memory", size(resources.memory_bytes)));
    }
    parts.extend(terms.counted_resources.iter().map(|(name, amount)| format!("{amount} {name}")));
    parts.join(", ")
}

pub(crate) fn retry(policy: &RetryPolicy) -> String {
    let backoff = match policy.backoff {
        Backoff::Fixed { delay_ms } => format!("every {}", span(delay_ms)),
        Backoff::Exponential { base_ms, delay_ms_max } => {
            format!("after {}, doubled each time, at most {}", span(base_ms), span(delay_ms_max))
        }
    };
    let mut text = format!("{} attempts, {backoff}, with a jitter of {} %", policy.attempts_max, policy.jitter_percent);
    if !policy.retryable_exit_codes.is_empty() {
        let codes: Vec<String> = policy.retryable_exit_codes.iter().map(u8::to_string).collect();
        text.push_str(&format!(", on exit code {} only", codes.join(", ")));
    }
    text
}

#[cfg(test)]
mod tests {
    use quorla_client::{Backoff, JobId, JobTerms, KillSignal, Limits, Resources, Restart, RetryPolicy, Timeouts};

    use super::{After, Table, When, add_to};

    fn usual() -> JobTerms {
        JobTerms {
            kill_signal: Some(KillSignal::Term),
            kill_grace_ms: 10_000,
            output_tail_bytes: 8 * 1024,
            ..JobTerms::default()
        }
    }

    fn rows(terms: &JobTerms) -> String {
        let mut table = Table::pairs();
        add_to(&mut table, terms);
        table.render(false, false)
    }

    #[test]
    fn what_was_not_set_is_not_shown() {
        assert_eq!(rows(&usual()), "reserves\t1 slot\n");
    }

    fn terms_with_many_settings() -> JobTerms {
        JobTerms {
            env: [("A".to_owned(), "b c".to_owned())].into(),
            working_directory: Some("/srv".into()),
            stdin_bytes: 3,
            resources: Resources { cpu_milli: 500, memory_bytes: 1_024, slots: 2 },
            limits: Limits {
                cpu_milli: Some(250),
                memory_bytes: Some(4_096),
                processes: Some(7),
                open_files: Some(8),
                file_bytes: Some(9),
                core_bytes: Some(0),
            },
            run_as: Some("web".into()),
            constraints: vec!["zone in (a, b)".parse().unwrap()],
            retry: RetryPolicy {
                attempts_max: 3,
                backoff: Backoff::Fixed { delay_ms: 2_000 },
                retryable_exit_codes: vec![7, 8],
                ..RetryPolicy::default()
            },
            timeouts: Timeouts { queue_ms: Some(1_000), attempt_ms: Some(60_000), job_ms: Some(3_600_000) },
            not_before_ms: Some(0),
            kill_signal: Some(KillSignal::Int),
            kill_grace_ms: 500,
            output_tail_bytes: 100,
            counted_resources: "gpu=3".parse().unwrap(),
            restart: Restart::Never,
            key: Some("ann".into()),
            after: vec![After { job: JobId::from_parts(1, 1), when: When::Failure }],
            secrets: Default::default(),
            notify: None,
            notify_format: None,
            notify_on: Default::default(),
            notify_secret: None,
            debounce_ms: None,
            replace: false,
            cache_ms: None,
            no_cache: false,
            budget: None,
            tty: None,
            files: Vec::new(),
            save: Vec::new(),
            large_input: None,
            input_sets: Vec::new(),
            sandbox: false,
            network: Default::default(),
            image: None,
            openai: false,
            anthropic: false,
            hosts: Vec::new(),
            allow_functions: Vec::new(),
            workspace: None,
            seccomp: None,
            unique: false,
            context: Default::default(),
            ignore_trigger: false,
            workspace_files: None,
            isolation: None,
        }
    }

    #[test]
    fn everything_that_was_set_is_shown() {
        let shown = rows(&terms_with_many_settings());
        for row in [
            "env\tA=b c\n",
            "directory\t/srv\n",
            "stdin\t3 B\n",
            "reserves\t2 slots, 500m CPU, 1 KiB of memory, 3 gpu\n",
            "CPU limit\t250m\nmemory limit\t4 KiB\nfile size limit\t9 B\ncore size limit\t0 B\n",
            "process limit\t7\nopen file limit\t8\nruns as\tweb\n",
            "constraint\tzone in (a, b)\n",
            "key\tann\nafter\t0000000000000001-0000000001 (failure)\nrestart\tnever\n",
            "retry\t3 attempts, every 2.0s, with a jitter of 20 %, on exit code 7, 8 only\n",
            "queue timeout\t1.0s\nattempt timeout\t1m00s\njob timeout\t1h00m\n",
            "not before\t1970-01-01 00:00:00+00:00\n",
            "stopped by\tSIGINT, SIGKILL 500ms later\n",
            "output kept\t100 B of each stream\n",
        ] {
            assert!(shown.contains(row), "{row} in {shown}");
        }
    }
}
