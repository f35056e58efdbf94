//! A pipeline that fails, is retried and is cancelled, with scripts that record what runs.

use std::collections::BTreeSet;
use std::fs;

use quorla_client::JobId;
use quorla_tests::command::Shell;
use quorla_tests::eventually::eventually;
use quorla_tests::program_file::write_program;
use quorla_tests::seed::seeded;
use quorla_tests::trial::{Trial, settings, with_short_leases};
use rand::RngExt as _;

use super::apply;

/// Each step and task records its start, waits while `NAME.hold` exists, and fails if `NAME.fail` does.
const SCRIPT: &str = r#"#!/bin/sh
cd "${0%/*}"
name="$(basename "$0" .sh)$1"
echo "$name $QUORLA_JOB_ID $QUORLA_NODE" >> "$QUORLA_RUN"
while [ -e "$name.hold" ]; do sleep 0.05; done
echo "$name$(cat)"
[ ! -e "$name.fail" ]
"#;

struct Nightly {
    trial: Trial,
    shell: Shell,
    directory: tempfile::TempDir,
}

enum Victim {
    Leader,
    /// The node that runs the step.
    Node,
}

impl Nightly {
    async fn start(nodes: usize) -> Self {
        let trial = Trial::start(with_short_leases(settings(nodes))).await;
        let shell = Shell::of(&trial);
        let directory = tempfile::tempdir().unwrap();
        for step in ["fetch", "transform", "report", "clean-up"] {
            write_program(directory.path().join(format!("{step}.sh")), SCRIPT);
        }
        apply(&shell, &include_str!("nightly.toml").replace("/srv", directory.path().to_str().unwrap())).await;
        // The test may run at 02:30.
        shell.exits(0, &["definition", "pause", "nightly"]).await;
        Self { trial, shell, directory }
    }

    fn set(&self, name: &str, mark: &str) {
        fs::write(self.directory.path().join(format!("{name}.{mark}")), "").unwrap();
    }

    fn clear(&self, name: &str, mark: &str) {
        fs::remove_file(self.directory.path().join(format!("{name}.{mark}"))).unwrap();
    }

    /// Name, job and node of each attempt in this run.
    fn attempts(&self, run: JobId) -> Vec<[String; 3]> {
        let text = fs::read_to_string(self.directory.path().join(run.to_string())).unwrap_or_default();
        text.lines().filter_map(|line| line.split(' ').map(str::to_owned).collect::<Vec<_>>().try_into().ok()).collect()
    }

    /// The names of the jobs of this run, in the order of their first start. An attempt that is lost starts again.
    fn ran(&self, run: JobId) -> Vec<String> {
        let mut jobs = BTreeSet::new();
        self.attempts(run).into_iter().filter_map(|[name, job, _]| jobs.insert(job).then_some(name)).collect()
    }

    /// Waits until this step or task has started, and returns its node.
    async fn reaches(&self, run: JobId, name: &str) -> usize {
        let attempt = async || self.attempts(run).into_iter().rfind(|[started, ..]| started == name);
        let [.., node] = eventually(&format!("{name} starts"), attempt).await;
        self.trial.position(&node)
    }

    /// Kills a node while this step is held, then lets the step continue and starts the node again.
    async fn kill_during(&mut self, run: JobId, name: &str, victim: Victim) {
        let node = self.reaches(run, name).await;
        let position = match victim {
            Victim::Leader => self.trial.leader().await,
            Victim::Node => node,
        };
        self.trial.node(position).kill().await.unwrap();
        self.clear(name, "hold");
        self.trial.cluster.restart(position).await.unwrap();
    }
}

fn tasks() -> impl Iterator<Item = String> {
    (0..20).map(|index| format!("transform{index}"))
}

#[tokio::test]
async fn a_retry_runs_the_failed_task_and_what_follows_while_nodes_are_killed() {
    let mut random = seeded();
    let mut nightly = Nightly::start(3).await;
    let task = format!("transform{}", random.random_range(0..20));
    let mut held = vec!["fetch", &task, "clean-up"];
    held.remove(random.random_range(0..held.len()));
    let victims = if random.random() { [Victim::Leader, Victim::Node] } else { [Victim::Node, Victim::Leader] };
    held.iter().for_each(|name| nightly.set(name, "hold"));
    nightly.set("transform7", "fail");
    let run = nightly.shell.exits(0, &["definition", "run", "nightly"]).await.ids()[0];
    for (name, victim) in held.into_iter().zip(victims) {
        nightly.kill_during(run, name, victim).await;
    }
    let ended = nightly.shell.exits(10, &["job", "wait", "nightly"]).await;
    ended.has(&["nightly, version 1", "step transform\tfailed, 19 of 20 tasks succeeded", "step report\tskipped ("]);
    assert!(!ended.stdout.contains("reserves"), "a run needs no slot: {ended:?}");
    let ran = nightly.ran(run);
    assert!(ran.len() == 22 && ran[0] == "fetch" && ran[21] == "clean-up", "{ran:?}");
    assert!(tasks().all(|task| ran.contains(&task)), "{ran:?}");

    let expected = ["transform7", "report", "clean-up"];
    let held = expected[random.random_range(0..expected.len())];
    nightly.clear("transform7", "fail");
    nightly.set(held, "hold");
    let retry = nightly.shell.exits(0, &["job", "retry", "nightly"]).await.ids()[0];
    nightly.kill_during(retry, held, if random.random() { Victim::Leader } else { Victim::Node }).await;
    nightly.shell.exits(0, &["job", "wait", "nightly"]).await;
    assert_eq!(nightly.ran(retry), expected);
    assert_eq!(nightly.ran(run), ran);
    nightly.trial.replicas_agree().await;
    nightly.trial.stop().await;
}

#[tokio::test]
async fn a_run_is_followed_retried_from_a_step_and_cancelled_like_a_job() {
    let nightly = Nightly::start(1).await;
    let shell = &nightly.shell;
    nightly.set("fetch", "hold");
    let run = shell.exits(0, &["definition", "run", "nightly", "!"]).await.ids()[0];
    let (followed, ()) = tokio::join!(shell.exits(0, &["job", "logs", "nightly", "-f"]), async {
        nightly.reaches(run, "fetch").await;
        shell.exits(0, &["job", "info", "last"]).await.has(&["step fetch\trunning", "step report\tpending"]);
        shell.exits(3, &["job", "logs", "last/report"]).await.has(&["this step has no job: it waits for fetch"]);
        nightly.clear("fetch", "hold");
    });
    let all: String = tasks().map(|task| task + "!\n").collect();
    assert_eq!(followed.stdout, format!("fetch!\n{all}report!\nclean-up!\n"));
    followed.has(&["quorla: step nightly/transform/19"]);
    for (name, expected) in
        [("nightly/fetch", "fetch!\n"), ("nightly/transform", &all), ("last/transform/7", "transform7!\n")]
    {
        assert_eq!(shell.exits(0, &["job", "logs", name]).await.stdout, expected);
    }
    shell.exits(0, &["job", "logs", "nightly", "-o", "json"]).await.has(&["\"nightly/report\"", "transform3!"]);

    shell.exits(3, &["job", "retry", "nightly", "--from", "reprot", "--dry-run"]).await;
    let retry = ["job", "retry", "nightly", "--from", "report", "--wait", "-o", "id"];
    assert_eq!(nightly.ran(shell.exits(0, &retry).await.ids()[0]), ["report", "clean-up"]);
    assert_eq!(shell.exits(0, &["job", "logs", "nightly/report"]).await.stdout, "report!\n");

    nightly.set("fetch", "hold");
    nightly.set("clean-up", "hold");
    let run = shell.exits(0, &["definition", "run", "nightly"]).await.ids()[0];
    nightly.reaches(run, "fetch").await;
    shell.exits(0, &["job", "cancel", "nightly"]).await.has(&["cancelled twice"]);
    nightly.reaches(run, "clean-up").await;
    shell.exits(0, &["job", "cancel", "nightly"]).await;
    shell.exits(11, &["job", "wait", "nightly"]).await.has(&["step clean-up\tcancelled"]);
    assert_eq!(nightly.ran(run), ["fetch", "clean-up"]);
    nightly.trial.stop().await;
}
