//! Converts a client's job request into the specification that the ledger stores: with defaults, and in canonical form
//! (R10).
//!
//! Chooses the default name, and turns a function call into a job. It validates nothing: the ledger does.

pub(super) mod function;

use std::path::Path;

use quorla_api::{self as client, text};
use quorla_ledger::{
    spec::{Demand, JobSpec, Kill, Program, Resources},
    units::{Bytes, MilliCpu, Millis},
    version::SANDBOXES_UNTRUSTED,
};
use quorla_node_base::abilities;
use sha2::{Digest as _, Sha256};

/// The specification of a job that is no step, in a cluster that uses this version of commands.
pub(crate) fn new_spec(job: client::JobRequest, version: u8) -> JobSpec {
    let isolation = job.isolation();
    spec_with(job, Some(isolation), version)
}

/// The same for a job with this isolation. R206: before version 5 nothing is added, so that the nodes can still go back.
pub(crate) fn spec_with(job: client::JobRequest, isolation: Option<client::Isolation>, version: u8) -> JobSpec {
    let is_marked = job.function.is_none() && version >= SANDBOXES_UNTRUSTED;
    let names_code_on_node = is_marked && job.names_code_on_node();
    let mut spec = spec(job);
    spec.program.options.isolation = isolation.filter(|_| is_marked);
    spec.program.options.names_code_on_node = names_code_on_node;
    spec
}

/// The ledger's specification of a client's job, without what depends on the cluster's version.
pub fn spec(mut job: client::JobRequest) -> JobSpec {
    let image_name = job.image.as_ref().and_then(|image| image.name()).map(ToString::to_string);
    // `night ` is the queue `night`, so that a pause of one holds for the other.
    let name = match (&job.name, &job.function) {
        (Some(name), _) => text::name(name).to_owned(),
        (None, Some(function)) => function.name.clone(),
        (None, None) => default_name(job.command.first().or(image_name.as_ref())),
    };
    // Libraries name these sets, because they also see an input that is large. Users of curl need not.
    if job.function.is_some() && job.input_sets.is_empty() {
        job.input_sets = client::sets_in(job.stdin.as_bytes());
    }
    let abilities = abilities::needed(&job);
    let calling = job.function.as_ref().map(function::constraint).into_iter().chain(function::reads_files(&job));
    let output_tail_bytes = match job.function {
        // The output of a call is its result, so all of it is kept.
        Some(_) => client::limits::OUTPUT_TAIL_BYTES_MAX,
        None => job.output_tail_bytes,
    };
    let notify_options = job.notify_options().map(Box::new);
    JobSpec {
        name,
        queue: text::name(&job.queue).to_owned(),
        priority: job.priority,
        program: Program::take_from(&mut job),
        demand: Demand {
            resources: resources(job.resources, job.counted_resources),
            constraints: calling.chain(job.constraints).chain(abilities).collect(),
            ..Demand::default()
        },
        retry: job.retry,
        timeouts: job.timeouts,
        not_before_ms: job.not_before_ms,
        kill: Kill { signal: signal(job.kill_signal), grace: Millis(job.kill_grace_ms) },
        output_tail_bytes,
        labels: job.labels,
        restart: job.restart,
        key: job.key,
        after: job.after,
        secrets: job.secrets,
        notify: job.notify,
        notify_options,
        explicit: job.explicit,
        debounce_ms: job.debounce_ms,
        replace: job.replace,
        unique: job.unique,
        context: job.context,
        shared_input: None,
        trial: None,
        cache_ms: job.cache_ms,
        no_cache: job.no_cache,
        budget: job.budget,
        origin: None,
        tty: job.tty,
    }
}

/// The program's file name, reduced to a valid job name.
fn default_name(program: Option<&String>) -> String {
    let file = program.and_then(|program| Path::new(program).file_name()).and_then(|file| file.to_str());
    let mut plain: String = file.unwrap_or("job").chars().map(|c| if c.is_alphanumeric() { c } else { '-' }).collect();
    plain.truncate(plain.floor_char_boundary(client::limits::NAME_BYTES_MAX));
    plain
}

/// The text of a question, reduced to a valid job name. A text that had to be changed ends with a digest, so that no
/// two questions share a name.
pub(crate) fn question_name(text: &str) -> String {
    let asked = text.trim().trim_end_matches('?');
    let allowed = |c: char| c.is_alphanumeric() || "._-/: ".contains(c);
    let mut name: String = asked.chars().map(|c| if allowed(c) { c } else { '-' }).collect();
    let digest = Sha256::digest(text);
    let digest = format!("-{:02x}{:02x}{:02x}", digest[0], digest[1], digest[2]);
    if name != asked || name.is_empty() || name.len() > client::limits::NAME_BYTES_MAX {
        name.truncate(name.floor_char_boundary(client::limits::NAME_BYTES_MAX - digest.len()));
        name.push_str(&digest);
    }
    name
}

fn resources(resources: client::Resources, counted_resources: client::CountedResources) -> Resources {
    Resources {
        cpu: MilliCpu(resources.cpu_milli as u64),
        memory: Bytes(resources.memory_bytes),
        slots: resources.slots,
        counted_resources,
    }
}

/// The job's settings other than its command, in the form of a client's request.
pub fn shown_terms(spec: JobSpec) -> client::JobTerms {
    // Every field is named, so that a new one does not compile until it is shown.
    let JobSpec {
        name: _,
        queue: _,
        priority: _,
        labels: _,
        origin: _,
        explicit: _,
        shared_input: _,
        trial: _,
        program,
        demand,
        retry,
        timeouts,
        not_before_ms,
        kill,
        output_tail_bytes,
        restart,
        key,
        after,
        secrets,
        notify,
        notify_options,
        debounce_ms,
        replace,
        unique,
        context,
        cache_ms,
        no_cache,
        budget,
        tty,
    } = spec;
    let notify_options = notify_options.unwrap_or_default();
    client::JobTerms {
        resources: client::Resources {
            cpu_milli: u32::try_from(demand.resources.cpu.0).unwrap_or(u32::MAX),
            memory_bytes: demand.resources.memory.0,
            slots: demand.resources.slots,
        },
        constraints: demand.constraints,
        retry,
        timeouts,
        not_before_ms,
        kill_signal: SIGNALS.into_iter().find(|named| signal(*named) == kill.signal),
        kill_grace_ms: kill.grace.0,
        output_tail_bytes: output_tail_bytes.into(),
        counted_resources: demand.resources.counted_resources,
        restart,
        key,
        after,
        secrets,
        notify,
        notify_format: notify_options.format,
        notify_on: notify_options.on,
        notify_secret: notify_options.secret,
        debounce_ms,
        replace,
        cache_ms,
        no_cache,
        budget,
        tty,
        unique: unique.unwrap_or(false),
        context,
        ..program.into()
    }
}

/// The signals that a client can name.
const SIGNALS: [client::KillSignal; 7] = [
    client::KillSignal::Hup,
    client::KillSignal::Int,
    client::KillSignal::Quit,
    client::KillSignal::Kill,
    client::KillSignal::Usr1,
    client::KillSignal::Usr2,
    client::KillSignal::Term,
];

/// Signal numbers of Linux.
const fn signal(signal: client::KillSignal) -> u8 {
    match signal {
        client::KillSignal::Hup => 1,
        client::KillSignal::Int => 2,
        client::KillSignal::Quit => 3,
        client::KillSignal::Kill => 9,
        client::KillSignal::Usr1 => 10,
        client::KillSignal::Usr2 => 12,
        client::KillSignal::Term => 15,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sandbox_is_untrusted_only_once_the_cluster_uses_version_5() {
        let job = || client::JobRequest::new(["sh", "/srv/s.sh"]).sandbox();
        assert_eq!(new_spec(job(), SANDBOXES_UNTRUSTED - 1), spec(job()));
        let options = new_spec(job(), SANDBOXES_UNTRUSTED).program.options;
        assert!(options.is_untrusted() && options.names_code_on_node);
    }

    #[test]
    fn different_questions_have_different_names() {
        assert_eq!(question_name("Deploy version 2?"), "Deploy version 2");
        let long = "x".repeat(200);
        let names = ["Deploy 1,2?", "Deploy 1;2?", &long, &format!("{long}y"), "?"].map(question_name);
        assert!(names.iter().all(|name| quorla_ledger::spec::check::name(name).is_ok()), "{names:?}");
        assert_eq!(std::collections::BTreeSet::from(names).len(), 5);
    }

    #[test]
    fn a_job_that_says_nothing_but_its_command_passes_the_ledgers_check() {
        let wide = "\u{4e2d}".repeat(64);
        for program in ["true", "/usr/bin/env", "./weird name!", "/", &wide] {
            let spec = spec(client::JobRequest::new([program]));
            assert_eq!(spec.check(), Ok(()), "{program}");
        }
    }

    #[test]
    fn a_call_is_a_job_that_its_workers_find_by_a_label_and_whose_result_is_kept_whole() {
        let job = client::JobRequest::call("resize.v2", &7).unwrap().version("2");
        let spec = spec(job);
        assert_eq!(spec.check(), Ok(()));
        assert_eq!(spec.name, "resize.v2");
        assert_eq!(spec.program, Program { stdin: "7".into(), ..Program::new(["resize.v2"]) });
        assert!(spec.demand.calls_function());
        assert_eq!(usize::try_from(spec.output_tail_bytes), Ok(client::limits::RESULT_BYTES_MAX));
    }

    #[test]
    fn a_call_whose_input_refers_to_files_keeps_them_and_needs_a_worker_that_reads_them() {
        let digest = client::FilesDigest([1; 32]);
        let mut job = client::JobRequest::call("resize", &7).unwrap();
        job.stdin = format!(r#"{{"$files": "{digest}"}}"#).into_bytes().into();
        let spec = spec(job);
        assert_eq!(spec.program.options.input_sets, [digest]);
        assert!(spec.demand.constraints.iter().any(|needed| needed.label == quorla_ledger::spec::input::READS_FILES));
    }

    #[test]
    fn the_terms_of_a_job_are_shown_as_they_were_given() {
        let mut job = client::JobRequest::new(["cat"]).stdin(vec![0; 3]).env("A", "b");
        job.constraints = vec!["zone in (a, b)".parse().unwrap(), "gpu exists".parse().unwrap()];
        job.resources = client::Resources { cpu_milli: 500, memory_bytes: 1 << 20, slots: 2 };
        job.retry.backoff = client::Backoff::Fixed { delay_ms: 7 };
        job.retry.retryable_exit_codes = vec![75];
        job.timeouts.attempt_ms = Some(9);
        job.limits = client::Limits { open_files: Some(4), core_bytes: Some(1), ..client::Limits::default() };
        job.kill_signal = client::KillSignal::Usr2;
        let shown = shown_terms(spec(job.clone()));
        assert_eq!((shown.env, shown.stdin_bytes, shown.resources), (job.env, 3, job.resources));
        assert_eq!((shown.constraints, shown.retry, shown.timeouts), (job.constraints, job.retry, job.timeouts));
        assert_eq!((shown.limits, shown.run_as), (job.limits, None));
        assert_eq!((shown.kill_signal, shown.kill_grace_ms), (Some(job.kill_signal), job.kill_grace_ms));
    }

    #[test]
    fn the_same_job_in_two_encodings_is_the_same_specification() {
        let from_json: client::JobRequest = serde_json::from_str(r#"{"command": ["true"], "priority": 50}"#).unwrap();
        assert_eq!(spec(from_json), spec(client::JobRequest::new(["true"])));
    }
}
