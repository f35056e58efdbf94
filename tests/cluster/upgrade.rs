//! Upgrades to another version and back, one node after the other, under load (R8, R28).
//!
//! Real differences between versions are tested with the last release and this build. For changes that a
//! later version may bring, this build plays the next version: it speaks one more protocol and knows one more version
//! of commands.

mod encrypted;
mod older;
mod work;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use quorla_client::{ErrorCode, JobRequest, PauseTerms};
use quorla_ledger::command::COMMAND_VERSION;
use quorla_tests::command::Shell;
use quorla_tests::disk::lines_with;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::load::Load;
use quorla_tests::released::Release;
use quorla_tests::size::sized;
use quorla_tests::trial::{Trial, program, settings};
use serde_json::Value;
use work::Work;

/// Requests a step that adds a line to a file and prints its secret's length, and then waits for an answer.
const SCRIPT: &str = r#"length=$(quorla step measure --secret DB=db -- sh -c 'echo ran >> "$LOG"; echo ${#DB}')
answer=$(quorla ask Deploy?)
echo "$length $answer ${#DB}""#;

/// What nodes are to run.
#[derive(Clone)]
struct Build {
    program: PathBuf,
    environment: Vec<(String, String)>,
}

impl Build {
    fn of(program: PathBuf) -> Self {
        Self { program, environment: Vec::new() }
    }

    fn own() -> Self {
        Self::of(program())
    }

    fn next() -> Self {
        Self { environment: vec![("QUORLA_PLAYS_NEXT_VERSION".to_owned(), "1".to_owned())], ..Self::own() }
    }

    /// What it says of a restart now: the exit code and the plan.
    async fn plan(&self, trial: &Trial) -> (i32, Value) {
        let shell = Shell::of(trial).with_program(&self.program);
        let mut check = shell.run(&["cluster", "upgrade", "check", "-o", "json"]);
        let output = check.envs(self.environment.clone()).output().await.unwrap();
        (output.status.code().unwrap(), serde_json::from_slice(&output.stdout).unwrap())
    }

    /// Puts it in the place of what a node runs, and restarts the node.
    async fn restart(&self, trial: &mut Trial, position: usize) {
        trial.node(position).stop().await.unwrap();
        trial.node(position).program(self.program.clone());
        trial.node(position).environment(self.environment.clone());
        trial.cluster.restart(position).await.unwrap();
        let name = trial.cluster.nodes()[position].name.clone();
        eventually_holds("everybody knows what it runs", async || {
            let (_, plan) = self.plan(trial).await;
            let nodes = plan["nodes"].as_array().unwrap();
            nodes.iter().any(|node| node["node"] == *name && node["waits"] == false) && agree_on_versions(trial).await
        })
        .await;
    }

    /// Restarts the node that the plan names as next, until none is left, and waits after each until work continues.
    /// Returns the number of restarts.
    async fn roll(&self, trial: &mut Trial, goes_on: impl AsyncFn()) -> usize {
        let mut restarted = 0;
        loop {
            let mut named = None;
            eventually_holds("a restart is safe", async || {
                let (code, plan) = self.plan(trial).await;
                named = plan["next"].as_str().map(str::to_owned);
                code == 0
            })
            .await;
            let Some(name) = named else { return restarted };
            let position = trial.position(&name);
            self.restart(trial, position).await;
            goes_on().await;
            restarted += 1;
        }
    }
}

/// Whether all nodes name the same version for each node. They learn it by gossip, and any of them may answer the next check.
async fn agree_on_versions(trial: &Trial) -> bool {
    let mut opinions = BTreeSet::new();
    for position in 0..trial.cluster.nodes().len() {
        let nodes = trial.pinned(position).await.status().await.unwrap().nodes;
        opinions.insert(nodes.into_iter().map(|node| (node.name, node.version)).collect::<BTreeMap<_, _>>());
    }
    opinions.len() == 1
}

#[tokio::test]
async fn a_released_cluster_is_upgraded_and_goes_back_and_nothing_is_lost() {
    let Some(released) = Release::newest().program() else { return };
    let mut settings = settings(3);
    settings.binary = Some(released.clone());
    let mut trial = Trial::start(settings).await;
    let work = Work::start(&trial, &released);
    work.goes_on().await;
    assert_eq!(Build::own().roll(&mut trial, async || work.goes_on().await).await, 3);
    assert_eq!(Build::of(released).roll(&mut trial, async || work.goes_on().await).await, 3);
    work.comes_to(sized(200, 10_000)).await;
    let jobs = work.stop().await;
    trial.all_have_one_result(&jobs).await;
    trial.replicas_agree().await;
    trial.stop().await;
}

#[tokio::test]
async fn a_waiting_script_and_the_work_of_both_versions_outlast_an_upgrade_that_is_finished() {
    let release = Release::newest();
    let Some(released) = release.program() else { return };
    let mut settings = settings(3);
    settings.binary = Some(released.clone());
    let mut trial = Trial::start(settings).await;
    let shell = Shell::of(&trial).with_program(&released);
    let directory = tempfile::tempdir().unwrap();
    let [secret, log] = ["secret", "log"].map(|name| directory.path().join(name).display().to_string());
    std::fs::write(&secret, "twelve bytes").unwrap();
    shell.exits(0, &["secret", "set", "db", "--file", &secret]).await;
    let variable = format!("LOG={log}");
    let submit = ["job", "submit", "-o", "id", "--secret", "DB=db", "--env", &variable, "--", "sh", "-ec", SCRIPT];
    let job = shell.exits(0, &submit).await.ids()[0];
    eventually_holds("the script asks", async || {
        !shell.exits(0, &["job", "list", "--questions", "-o", "id"]).await.ids().is_empty()
    })
    .await;

    let work = Work::start(&trial, &released);
    assert_eq!(Build::own().roll(&mut trial, async || work.goes_on().await).await, 3);

    shell.exits(0, &["job", "answer", &job.to_string(), "yes"]).await;
    shell.exits(0, &["job", "wait", &job.to_string()]).await;
    assert_eq!(shell.exits(0, &["job", "logs", &job.to_string()]).await.stdout, "12 yes 12\n");
    assert_eq!(std::fs::read_to_string(log).unwrap(), "ran\n");

    finish(&trial, release.command_version()).await;
    work.goes_on().await;
    work.comes_to(sized(0, 10_000)).await;
    let jobs = work.stop().await;
    trial.all_have_one_result(&jobs).await;
    trial.replicas_agree().await;
    trial.stop().await;
}

/// R59: nothing so far has ended the way back. Only finishing the upgrade does.
/// A cluster whose release has today's version of the formats has nothing to finish.
async fn finish(trial: &Trial, released_version: u8) {
    let is_older = released_version < COMMAND_VERSION;
    let admin = Shell::of(trial);
    let used = async || trial.client.status().await.unwrap().needs.command_version;
    let doctor = admin.run(&["doctor"]).output().await.unwrap();
    let reminds = String::from_utf8_lossy(&doctor.stdout).contains("quorla cluster upgrade finish");
    assert_eq!(reminds, is_older, "{doctor:?}");
    admin.exits(0, &["cluster", "upgrade", "finish", "--dry-run"]).await;
    assert_eq!(used().await, released_version);
    admin.exits(0, &["cluster", "upgrade", "finish"]).await;
    assert_eq!(used().await, COMMAND_VERSION);
    if is_older {
        admin.exits(0, &["audit", "list"]).await.has(&["cluster.upgrade"]);
    }
}

#[tokio::test]
async fn three_nodes_roll_to_the_next_version_and_back_and_nothing_is_lost() {
    let mut trial = Trial::start(settings(3)).await;
    let load = Load::start(&trial.client, sized(4, 12), &JobRequest::new(["sh", "-c", "sleep 0.1; echo done"]));
    load.so_many_more(20).await;
    for build in [Build::next(), Build::own()] {
        assert_eq!(build.roll(&mut trial, async || load.so_many_more(10).await).await, 3);
    }
    trial.carried(load).await;
    trial.replicas_agree().await;
    trial.stop().await;
}

#[tokio::test]
async fn what_is_new_waits_for_all_nodes_and_from_its_first_use_on_none_goes_back() {
    let own = Build::own();
    let next = Build::next();
    let mut trial = Trial::start(settings(3)).await;
    assert_eq!(trial.client.status().await.unwrap().needs.command_version, COMMAND_VERSION, "R59: from the start");
    next.restart(&mut trial, 0).await;
    next.restart(&mut trial, 1).await;
    let refused = trial.pinned(0).await.finish_upgrade().await.expect_err("one node has the older version");
    assert!(refused.to_string().contains("n3 runs an older version"), "{refused}");
    let refused =
        trial.pinned(0).await.pause_queue("new", PauseTerms::default()).await.expect_err("one node would not know it");
    assert_eq!(refused.code(), ErrorCode::VersionUnsupported.as_str(), "{refused}");
    assert!(refused.to_string().contains("n3 runs an older version"), "{refused}");

    next.restart(&mut trial, 2).await;
    let pinned = trial.pinned(0).await;
    eventually_holds("all know it", async || pinned.pause_queue("new", PauseTerms::default()).await.is_ok()).await;
    eventually_holds("no way leads back", async || {
        let (code, plan) = own.plan(&trial).await;
        code == 1 && plan["next"] == Value::Null && plan["against"].to_string().contains("can't go back")
    })
    .await;
    trial.node(2).stop().await.unwrap();
    trial.node(2).environment(Vec::new());
    trial.node(2).start().unwrap();
    trial.node(2).wait_ready().await.expect_err("it can't read what the next version left");
    let node = &trial.cluster.nodes()[2];
    assert!(lines_with(&node.log, "upgrade") > 0, "it says what to do");
    assert_eq!(quorla_tests::disk::set_aside(&node.data_dir), Vec::<PathBuf>::new(), "it is not damaged");

    next.restart(&mut trial, 2).await;
    trial.replicas_agree().await;
    trial.stop().await;
}
