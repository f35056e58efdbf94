//! Work of every kind for a cluster of two versions: commands, calls of a function, and arrays. Both programs ask for it, and a
//! worker of each runs the calls.

use std::collections::HashSet;
use std::fmt::Debug;
use std::path::Path;
use std::sync::Arc;

use quorla_client::{ArrayRequest, JobId, JobRequest};
use quorla_tests::command::Shell;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::load::{Caller, Load};
use quorla_tests::size::sized;
use quorla_tests::trial::Trial;
use serde_json::json;
use tokio::process::Child;

/// Commands, calls and arrays for a cluster of two versions. Its workers end with it.
pub(super) struct Work {
    commands: Load,
    calls: Load,
    arrays: Load,
    arrays_of_program: Load<String>,
    workers: [Worker; 2],
    record: tempfile::NamedTempFile,
}

/// `mark-worker` of `quorla-bench`, or of a released `quorla drill`: each call of its function adds a line to a file.
struct Worker {
    name: &'static str,
    process: Child,
    _shell: Shell,
}

/// A released program that has arrays run.
#[derive(Clone)]
struct Program(Arc<Shell>);

impl Work {
    /// Begins all of it, with a program of another version beside this one.
    pub(super) fn start(trial: &Trial, other: &Path) -> Self {
        let client = &trial.client;
        let record = tempfile::NamedTempFile::new().unwrap();
        let own = quorla_tests::trial::program();
        let workers = [("today", own.as_path()), ("other", other)];
        let call = JobRequest::call("mark", &json!({ "lasts_ms": 1 })).unwrap();
        let array = ArrayRequest::range(JobRequest::new(["true"]), 0, tasks_of_array() - 1);
        Self {
            commands: Load::start(client, 4, &JobRequest::new(["sh", "-c", "sleep 0.1; echo done"])),
            calls: Load::start(client, sized(4, 16), &call),
            arrays: Load::by(1, &(client.clone(), array)),
            arrays_of_program: Load::by(1, &Program(Arc::new(Shell::of(trial).with_program(other)))),
            workers: workers.map(|(name, program)| Worker::start(trial, name, program, record.path())),
            record,
        }
    }

    /// Waits until more of every kind is acknowledged than now.
    pub(super) async fn goes_on(&self) {
        self.commands.so_many_more(5).await;
        self.calls.so_many_more(20).await;
        self.arrays.so_many_more(1).await;
        self.arrays_of_program.so_many_more(1).await;
    }

    /// Waits until this many jobs are acknowledged, tasks of arrays included.
    pub(super) async fn comes_to(&self, jobs: usize) {
        let arrays = || self.arrays.count() + self.arrays_of_program.count();
        let count = || self.commands.count() + self.calls.count() + arrays() * tasks_of_array() as usize;
        eventually_holds("enough is acknowledged", async || count() >= jobs).await;
    }

    /// Ends it, and gives every acknowledged job and task. No call failed, and both workers had a part.
    pub(super) async fn stop(self) -> Vec<JobId> {
        let mut jobs = patient(self.commands.stop().await);
        let calls = patient(self.calls.stop().await);
        let arrays = [patient(self.arrays.stop().await), patient(self.arrays_of_program.stop().await)].concat();
        jobs.extend(arrays.iter().flat_map(|array| (0..tasks_of_array()).map(|index| array.task(index).unwrap())));

        let record = std::fs::read_to_string(self.record.path()).unwrap();
        let marks: HashSet<&str> = record.lines().collect();
        assert!(marks.len() == record.lines().count() && marks.len() >= calls.len(), "an attempt ran once");
        for mut worker in self.workers {
            assert!(marks.iter().any(|mark| mark.ends_with(worker.name)), "{} ran no call", worker.name);
            worker.process.kill().await.unwrap();
        }
        [jobs, calls].concat()
    }
}

impl Worker {
    fn start(trial: &Trial, name: &'static str, program: &Path, record: &Path) -> Self {
        let shell = Shell::of(trial).with_program(program);
        let is_own = program == quorla_tests::trial::program();
        let shell = if is_own { shell.with_bench() } else { shell };
        let mut command = shell.run(if is_own { &["mark-worker"] } else { &["drill", "mark-worker"] });
        let process = command.args(["--name", name, "--record"]).arg(record).spawn().unwrap();
        Self { name, process, _shell: shell }
    }
}

impl Program {
    async fn run(&self, arguments: &[&str]) -> Result<String, String> {
        let output = self.0.run(arguments).output().await.unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
        if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
    }
}

impl Caller for Program {
    type Error = String;

    async fn submit(&self) -> Result<JobId, String> {
        let tasks = format!("0-{}", tasks_of_array() - 1);
        let id = self.run(&["array", "submit", "--tasks", &tasks, "-o", "id", "--", "true"]).await?;
        id.parse().map_err(|_| id)
    }

    async fn wait(&self, work: JobId) -> Result<(), String> {
        self.run(&["job", "wait", &work.to_string()]).await.map(drop)
    }
}

/// What was acknowledged by a load all of whose calls gave what they were for.
fn patient<E: Debug>((acknowledged, errors): (Vec<JobId>, Vec<E>)) -> Vec<JobId> {
    assert!(errors.is_empty(), "a patient client gets through: {errors:?}");
    acknowledged
}

/// Each restart of a node waits for two more arrays.
fn tasks_of_array() -> u32 {
    sized(5, 25)
}
