//! The archive with real nodes: in a bucket across a kill of the leader, and in directories that nodes do not share (R95).
//!
//! `tests/contract/archive.rs` has a year on a simulated clock, and `client/python/tests/test_archive.py` reads it with DuckDB.

use std::collections::BTreeSet;
use std::fs;

use quorla_cli::local::Settings;
use quorla_client::{ArchiveStatus, ArrayRequest, Client, JobId, JobRequest, Profile, TokenRole, TokenTerms};
use quorla_tests::command::Shell;
use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::trial::{Trial, settings, with};
use rustix::fs::{CWD, RenameFlags, renameat_with};

use super::files::bucket::serve_bucket;

/// Prints more than fits into one file of the archive, and fails at its first attempt.
const NOISY: &str = "seq 400000; echo the disk is full >&2; [ $QUORLA_ATTEMPT = 2 ]";

pub(super) fn archiving(settings: Settings, target: &str) -> Settings {
    with(with(settings, "QUORLA__ARCHIVE__TARGET", target), "QUORLA__ARCHIVE__EVERY", "1s")
}

/// The status once all ended jobs are archived.
pub(super) async fn caught_up(client: &Client) -> ArchiveStatus {
    let is_done = |status: &ArchiveStatus| status.leads && status.jobs > 0 && status.waiting == 0;
    eventually("the archive has caught up", async || client.archive_status().await.ok().filter(is_done)).await
}

/// Jobs that end without a process.
async fn cancelled(client: &Client, count: usize) -> Vec<JobId> {
    let mut never = JobRequest::new(["true"]);
    never.constraints.push("no=node".parse().unwrap());
    let jobs: Vec<JobId> =
        client.submit_many(vec![never; count]).await.into_iter().map(|job| job.unwrap().job_id).collect();
    futures::future::try_join_all(jobs.iter().map(|job| client.cancel(*job))).await.unwrap();
    jobs
}

#[tokio::test]
async fn jobs_that_have_left_the_ledger_are_read_from_a_bucket_after_a_kill_of_the_leader() {
    let directory = tempfile::tempdir().unwrap();
    let (mut environment, _server) = serve_bucket(directory.path()).await;
    environment.retain(|(name, _)| !name.starts_with("QUORLA__"));
    let few = with(Settings { environment, ..settings(3) }, "QUORLA__RETENTION__JOBS", "100");
    let mut trial = Trial::start(archiving(few, "s3://sets/history")).await;
    let user = Shell::of(&trial);
    let client = trial.client.clone();
    let submit = ["job", "submit", "-o", "id", "--name", "noisy", "--attempts", "2", "--", "sh", "-c", NOISY];
    let noisy = user.exits(0, &submit).await.ids()[0];
    let mut secretive = JobRequest::new(["true"]);
    secretive.stdin = "order 4711".into();
    let secretive = client.run(secretive).await.unwrap().id;
    let array =
        client.submit_array(ArrayRequest::range(JobRequest::new(["echo", "task {}"]), 0, 2)).await.unwrap().job_id;
    trial.ended(noisy).await;
    trial.ended(array).await;
    caught_up(&client).await;

    let mut all = vec![noisy, secretive, array];
    for round in 0..3 {
        all.extend(cancelled(&client, 40).await);
        if round == 0 {
            let leader = trial.leader().await;
            trial.node(leader).kill().await.unwrap();
        }
        caught_up(&client).await;
    }
    eventually_holds("the first jobs have left the ledger", async || client.info(secretive).await.is_err()).await;
    eventually_holds("so has the one with output", async || client.info(noisy).await.is_err()).await;

    let listed = user.exits(0, &["job", "list", "--archive", "--limit", "1000", "-o", "id"]).await.ids();
    assert_eq!((listed.len(), BTreeSet::from_iter(listed)), (all.len(), BTreeSet::from_iter(all)));
    user.exits(3, &["job", "info", &noisy.to_string()]).await.has(&["--archive"]);
    user.exits(0, &["job", "info", &noisy.short(), "--archive"]).await.has(&["attempt 1", "exit code 1", "succeeded"]);
    let printed = user.exits(0, &["job", "logs", "noisy", "--archive", "--attempt", "1"]).await;
    assert!(printed.stdout == (1..=400_000).map(|line| format!("{line}\n")).collect::<String>(), "the output differs");
    printed.has(&["the disk is full"]);
    user.exits(0, &["job", "logs", &format!("{}/2", array.short()), "--archive"]).await.has(&["task 2"]);
    let found = user.exits(0, &["job", "search", "-e", "^399999$|disk is", "--archive"]).await;
    found.has(&["attempt 1 stdout:399999", "attempt 1 stderr:1", "attempt 2 stdout:399999"]);
    inputs_need_the_permission(&client, &user, secretive).await;
    trial.stop().await;
}

async fn inputs_need_the_permission(client: &Client, admin: &Shell, job: JobId) {
    let terms = TokenTerms { name: Some("guest".to_owned()), role: TokenRole::Viewer, life_ms: None, replaces: false };
    let viewer = Shell::with(&Profile::of_token(client.create_token(terms).await.unwrap().0));
    let id = job.to_string();
    let input = ["job", "input", &id, "--archive"];
    let search = ["job", "search", "order 4711", "--archive"];
    admin.exits(0, &input).await.has(&["order 4711"]);
    admin.exits(0, &search).await.has(&[&id]);
    viewer.exits(4, &input).await.has(&["permission for inputs"]);
    viewer.exits(3, &search).await.has(&["left out 1 input"]);
    assert!(!viewer.exits(0, &["job", "info", &id, "--archive", "-o", "json"]).await.stdout.contains("order 4711"));
}

#[tokio::test]
async fn directories_that_are_not_shared_and_a_gap_are_named_and_copies_join_them() {
    let directory = tempfile::tempdir().unwrap();
    let place = |node: usize| directory.path().join(node.to_string());
    let mut trial = Trial::start(Settings { slots: Some(0), ..settings(3) }).await;
    let user = Shell::of(&trial);
    let client = trial.client.clone();
    let mut all = cancelled(&client, 3).await;
    user.exits(2, &["job", "list", "--archive"]).await.has(&["has no archive.target"]);
    for node in 0..3 {
        let own = archiving(with(settings(3), "QUORLA__RETENTION__JOBS", "100"), place(node).to_str().unwrap());
        trial.node(node).stop().await.unwrap();
        trial.node(node).environment(own.environment);
        trial.cluster.restart(node).await.unwrap();
    }
    assert_eq!(caught_up(&client).await.jobs, 3, "jobs that had ended before are archived too");

    // A node that has not written so far.
    let other = (0..3).find(|node| written(&place(*node)).is_empty()).unwrap();
    let name = trial.cluster.nodes()[other].name.clone();
    user.exits(0, &["cluster", "transfer-leader", &name]).await;
    let user = Shell::of_node(&trial, other);
    let client = trial.pinned(other).await;
    all.extend(cancelled(&client, 2).await);
    caught_up(&client).await;
    let list = ["job", "list", "--archive", "--oldest", "-o", "id"];
    let listed = user.exits(1, &list).await;
    listed.has(&["lacks what", "wrote as leader", "add --partial"]);
    assert_eq!(listed.ids().len(), 2);
    user.exits(1, &["doctor"]).await.has(&["wrote as leader", "one shared directory"]);

    for from in (0..3).filter(|node| *node != other).map(place) {
        for file in written(&from) {
            let copy = place(other).join(file.strip_prefix(&from).unwrap());
            fs::create_dir_all(copy.parent().unwrap()).and_then(|()| fs::copy(file, copy)).unwrap();
        }
    }
    let listed = user.exits(0, &list).await;
    assert_eq!((BTreeSet::from_iter(listed.ids()), &*listed.stderr), (BTreeSet::from_iter(all), ""));

    let away = directory.path().join("away");
    fs::write(&away, "no directory").unwrap();
    let swap = || renameat_with(CWD, place(other), CWD, &away, RenameFlags::EXCHANGE).unwrap();
    swap();
    cancelled(&client, 130).await;
    let lost = async || client.archive_status().await.unwrap().gap.filter(|gap| gap.jobs > 0);
    user.exits(1, &["doctor"]).await.has(&["can't open its archive.target", "ended jobs wait"]);
    eventually_holds("retention has removed some", async || {
        let all = client.list(quorla_client::ListQuery { limit: Some(1_000), ..Default::default() }).await.unwrap();
        all.jobs.len() == 100
    })
    .await;
    swap();
    assert_eq!((caught_up(&client).await.jobs, lost().await.map(|gap| gap.jobs)), (105, Some(30)));
    user.exits(1, &list).await.has(&["were removed before they were archived"]);
    user.exits(0, &[&list[..], &["--partial"]].concat()).await;
    user.exits(1, &["job", "search", "absent", "--archive"]).await.has(&["add --partial"]);
    let address = trial.cluster.nodes()[other].ready().unwrap().http.clone();
    eventually_holds("the metrics have the gap", async || {
        quorla_tests::http::get(&address, "/metrics").await.unwrap().body.contains("\nquorla_archive_jobs_lost 30\n")
    })
    .await;
    trial.stop().await;
}

/// The files beneath a directory.
fn written(directory: &std::path::Path) -> Vec<std::path::PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().map(|entry| entry.unwrap().path());
    entries.flat_map(|path| if path.is_dir() { written(&path) } else { vec![path] }).collect()
}
