//! Jobs and arrays that wait for each other, while leaders are killed. `make prove-graph` runs a larger graph.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use quorla_client::JobId;
use quorla_client::limits::{GRAPH_EDGES_MAX, GRAPH_JOBS_MAX};
use quorla_tests::command::Shell;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::gate::Gate;
use quorla_tests::seed::seeded;
use quorla_tests::trial::{Trial, settings, with_short_leases};
use quorla_tests::verdict::all_have_one_result;
use rand::RngExt as _;
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::MissedTickBehavior;

const JOBS: &str = "QUORLA_GRAPH_JOBS";
/// More than one request can have.
const JOBS_DEFAULT: usize = 110;
const KILL_EVERY: Duration = Duration::from_secs(5);
/// Fails unless all its dependencies have left their files. It takes a while, so that kills hit running jobs.
const SCRIPT: &str = r#"for other; do test -e "$other" || exit 9; done; sleep 0.4; : > "$0""#;

/// For each job, the earlier ones that it waits for.
fn random_graph(jobs: usize) -> Vec<BTreeSet<usize>> {
    let mut random = seeded();
    let dependencies = |job: usize| {
        let count = random.random_range(0..=job.min(GRAPH_EDGES_MAX / GRAPH_JOBS_MAX));
        (0..count).map(|_| random.random_range(job.saturating_sub(GRAPH_JOBS_MAX)..job)).collect()
    };
    (0..jobs).map(dependencies).collect()
}

/// Submits one file after another, each twice with the same key. Jobs of earlier files are named by their ids.
async fn submit(shell: &Shell, graph: &[BTreeSet<usize>], directory: &Path) -> Vec<JobId> {
    let mut ids: Vec<JobId> = Vec::new();
    for part in graph.chunks(GRAPH_JOBS_MAX) {
        let named = |other: &usize| ids.get(*other).map_or(json!({"name": other.to_string()}), |id| json!({"job": id}));
        let lines = (ids.len()..).zip(part).map(|(job, others)| {
            let mut command = ["sh", "-c", SCRIPT, &job.to_string()].map(str::to_owned).to_vec();
            command.extend(others.iter().map(usize::to_string));
            let after: Vec<Value> = others.iter().map(named).collect();
            json!({"name": job.to_string(), "command": command, "after": after}).to_string() + "\n"
        });
        let key = format!("from-{}", ids.len());
        let file = directory.join(&key);
        std::fs::write(&file, lines.collect::<String>()).unwrap();
        let [file, directory] = [&*file, directory].map(|path| path.to_str().unwrap());
        let arguments = ["job", "submit", "-C", directory, "--idempotency-key", &key, "--from-file", file];
        let accepted = shell.exits(0, &arguments).await.ids();
        assert_eq!(shell.exits(0, &arguments).await.ids(), accepted);
        ids.extend(accepted);
    }
    ids
}

#[tokio::test]
async fn no_job_of_a_random_graph_starts_before_its_dependencies_while_leaders_are_killed() {
    let graph = random_graph(std::env::var(JOBS).map_or(JOBS_DEFAULT, |jobs| jobs.parse().unwrap()));
    let mut trial = Trial::start(with_short_leases(settings(3))).await;
    let shell = Shell::of(&trial);
    let client = trial.client.clone();
    let directory = tempfile::tempdir().unwrap();
    let (done, mut is_done) = oneshot::channel();
    let working = async {
        let ids = submit(&shell, &graph, directory.path()).await;
        all_have_one_result(&client, &ids).await;
        done.send(()).unwrap();
        ids
    };
    let killing = async {
        eventually_holds("the first job has run", async || directory.path().join("0").exists()).await;
        let mut ticks = tokio::time::interval(KILL_EVERY);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut kills = 0;
        loop {
            tokio::select! {
                biased;
                _ = &mut is_done => return kills,
                _ = ticks.tick() => kills += 1,
            }
            let leader = trial.leader().await;
            trial.node(leader).kill().await.unwrap();
            trial.cluster.restart(leader).await.unwrap();
        }
    };
    let (ids, kills) = tokio::join!(working, killing);
    assert!(ids.len() == graph.len() && kills > 0, "{} jobs, {kills} kills", ids.len());

    let mut ended_ms: Vec<u64> = Vec::new();
    for (id, others) in ids.iter().zip(&graph) {
        let job = client.info(*id).await.unwrap();
        // I10, by the cluster's own record. The script has checked it by the files.
        assert!(others.iter().all(|other| ended_ms[*other] <= job.attempts[0].assigned_ms), "{job:?}");
        ended_ms.push(job.ended_ms.unwrap());
    }
    let edges: usize = graph.iter().map(BTreeSet::len).sum();
    eprintln!(
        "{} jobs, {edges} dependencies, {kills} leaders killed: none started early, each has one result",
        ids.len()
    );
    trial.replicas_agree().await;
    trial.stop().await;
}

#[tokio::test]
async fn an_array_waits_for_a_job_or_is_skipped() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let gate = Gate::closed();
    let first = trial.client.submit(gate.job().name("prepare")).await.unwrap().job_id;
    for (name, after) in [("use", "prepare"), ("undo", "prepare:failure")] {
        shell.exits(0, &["array", "submit", "--name", name, "--after", after, "--tasks", "0-2", "true"]).await;
        shell.exits(0, &["job", "info", name]).await.has(&["waiting for other jobs"]);
    }
    gate.open();
    let array = shell.exits(0, &["job", "wait", "use", "-o", "id"]).await.ids()[0];
    assert!(trial.ended(array.task_at(0)).await.started_ms >= trial.ended(first).await.ended_ms);
    shell.exits(11, &["job", "wait", "undo"]).await.has(&["state\tskipped"]);
    trial.stop().await;
}
