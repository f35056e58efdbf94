//! Encryption at rest: what users gave and jobs produced is on no disk in plain form, and only the right key opens it (R129, R130).

pub(super) mod ways;

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use quorla_cli::local::Settings;
use quorla_tests::command::Shell;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::machines::Machines;
use quorla_tests::marker;
use quorla_tests::trial::{Trial, settings, with, with_short_leases};
use tempfile::TempDir;

use crate::cluster::files::bucket::serve_bucket;

const KEY: &str = "QUORLA__ENCRYPTION__KEY";
pub(super) const COMPLETE: &str = "no plain data is left";

/// Files with the operator's keys.
pub(super) struct Keys(TempDir);

impl Keys {
    pub(super) fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// The path of a file with one key for each of these digits.
    pub(super) fn file(&self, digits: &str) -> String {
        let path = self.0.path().join(digits);
        fs::write(&path, digits.chars().map(|digit| digit.to_string().repeat(64) + "\n").collect::<String>()).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        path.display().to_string()
    }
}

/// The environment of a node whose `encryption.key` is this.
pub(super) fn with_key(source: &str) -> Vec<(String, String)> {
    vec![(KEY.to_owned(), source.to_owned())]
}

/// Prints each change of what it says about encryption.
pub(super) async fn until_doctor_says(trial: &Trial, words: &str) {
    let shell = Shell::of(trial);
    let mut former = String::new();
    eventually_holds(&format!("doctor says {words:?}"), async || {
        let all = String::from_utf8(shell.run(&["doctor"]).output().await.unwrap().stdout).unwrap();
        let said: String = all.split_inclusive('\n').filter(|line| line.starts_with("encryption")).collect();
        if said != former {
            print!("{said}");
            former = said;
        }
        former.contains(words)
    })
    .await;
}

/// Each has a node's data directory, the directories of its jobs, and its log.
pub(super) fn node_dirs(trial: &Trial) -> Vec<PathBuf> {
    trial.cluster.nodes().iter().map(|node| node.data_dir.parent().unwrap().to_owned()).collect()
}

async fn restart(trial: &mut Trial, position: usize, environment: Vec<(String, String)>) {
    trial.node(position).kill().await.unwrap();
    trial.node(position).environment(environment);
    trial.cluster.restart(position).await.unwrap();
}

/// All files below a directory, with their content.
fn content(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let below = |path: PathBuf| match path.is_dir() {
        true => content(&path),
        false => BTreeMap::from([(path.clone(), fs::read(path).unwrap_or_default())]),
    };
    fs::read_dir(directory).unwrap().flat_map(|entry| below(entry.unwrap().path())).collect()
}

async fn refuses(shell: &Shell, arguments: &[&str], code: &str) {
    let output = shell.run(arguments).output().await.unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && said.contains(code), "{arguments:?}: {said}");
}

#[tokio::test]
async fn every_marker_is_found_without_a_key_and_none_after_it_is_turned_on() {
    let keys = Keys::new();
    let bucket = tempfile::tempdir().unwrap();
    let (to_bucket, _server) = serve_bucket(bucket.path()).await;
    let mut trial = Trial::start(Settings { voters: Some(1), environment: to_bucket.clone(), ..settings(2) }).await;
    let (voter, worker) = (trial.leader().await, trial.workers().await[0]);
    let places = [node_dirs(&trial), vec![bucket.path().to_owned()]].concat();
    ways::plant(&trial).await;

    // RocksDB compresses the state into files when it stops, and the log when it starts.
    trial.node(voter).stop().await.unwrap();
    trial.node(voter).environment([to_bucket, with_key(&keys.file("a"))].concat());
    trial.cluster.restart(voter).await.unwrap();
    until_doctor_says(&trial, "is off until all nodes have the key").await;
    // After the restart, which removes the copies of workspaces.
    ways::plant_workspace(&trial, voter).await;
    let found = ways::found(&places).await;
    assert_eq!(found.iter().map(|(way, _)| *way).collect::<Vec<_>>(), ways::WAYS);
    for store in ["log/", "state/", ".sst", ".blob", "output/", "sets/quorla/", "workspaces/"] {
        assert!(found.iter().flat_map(|(_, files)| files).any(|file| file.contains(store)), "{store}: {found:?}");
    }

    restart(&mut trial, worker, with_key(&format!("command:cat {}", keys.file("a")))).await;
    until_doctor_says(&trial, COMPLETE).await;
    assert_eq!(ways::found(&places).await, []);
    ways::read_back(&trial).await;

    trial.node(voter).kill().await.unwrap();
    fs::remove_dir_all(trial.cluster.nodes()[voter].data_dir.join("files")).unwrap();
    trial.cluster.restart(voter).await.unwrap();
    ways::read_back(&trial).await;
    assert_eq!(ways::found(&places).await, [], "what comes from the bucket is sealed again");
    trial.stop().await;
}

#[tokio::test]
async fn a_new_cluster_never_stores_a_marker_and_only_its_key_opens_it() {
    let keys = Keys::new();
    let mut trial = Trial::start(with(settings(1), KEY, &keys.file("a"))).await;
    let places = node_dirs(&trial);
    let data_dir = trial.cluster.nodes()[0].data_dir.clone();
    ways::plant_workspace(&trial, 0).await;
    ways::plant(&trial).await;
    let work_dir = places[0].join("work");
    eventually_holds("no job has left its directory", async || marker::find(&work_dir, "of-a-customer").is_empty())
        .await;
    trial.node(0).kill().await.unwrap();
    assert_eq!(ways::found(&places).await, []);

    let before = content(&data_dir);
    let config = trial.cluster.nodes()[0].config.display().to_string();
    let start = ["node", "start", "--config", &config];
    let shell = Shell::of_nobody();
    refuses(&shell, &start, "encryption_key_missing").await;
    for (source, code) in
        [(keys.file("b"), "encryption_key_wrong"), ("command:false".into(), "encryption_key_unusable")]
    {
        refuses(&shell, &[&start[..], &["--set", &format!("encryption.key={source}")]].concat(), code).await;
    }
    assert!(content(&data_dir) == before, "a refused start changes nothing");

    // The rotation compacts the state and the log.
    keys.file("ba");
    let credentials = ("CREDENTIALS_DIRECTORY".to_owned(), keys.0.path().display().to_string());
    restart(&mut trial, 0, [with_key("credential:ba"), vec![credentials]].concat()).await;
    until_doctor_says(&trial, COMPLETE).await;
    restart(&mut trial, 0, with_key(&keys.file("b"))).await;
    ways::read_back(&trial).await;
    ways::plant_workspace(&trial, 0).await;
    trial.node(0).stop().await.unwrap();
    assert_eq!(ways::found(&places).await, []);
    let former = format!("encryption.key={}", keys.file("a"));
    refuses(&shell, &[&start[..], &["--set", &former]].concat(), "encryption_key_wrong").await;
}

#[tokio::test]
async fn a_node_joins_only_with_the_key_and_a_node_of_a_pool_needs_none() {
    let keys = Keys::new();
    let keyed = format!("[encryption]\nkey = {:?}\n", keys.file("a"));
    let mut machines = Machines::empty();
    let [first, second, spot] =
        [("n1", keyed.as_str()), ("n2", ""), ("p1", "")].map(|(name, more)| machines.add(name, more));
    let admin = machines.run(&["cluster", "init", "--config", &machines.config(first)]).await.done();
    machines.start(first, &[]).await;
    machines.run(&["login", &admin]).await.done();

    let token = machines.run(&["cluster", "join-token"]).await.done();
    let refused = machines.run(&["node", "start", "--config", &machines.config(second), "--join", &token]).await;
    assert!(refused.code != Some(0) && refused.stderr.contains("encryption_key_missing"), "{refused:?}");
    machines.start(second, &["--set", &format!("encryption.key={}", keys.file("a"))]).await;

    let token = machines.run(&["cluster", "join-token", "--pool", "spot", "--allow-label", "machine"]).await.done();
    machines.start(spot, &["--join", &token]).await;
    let upload = machines.directory(first).join("upload");
    fs::write(&upload, "upload-of-a-customer").unwrap();
    for node in ["machine=n2", "machine=p1"] {
        let run = ["job", "run", "--constraint", node, "--files", upload.to_str().unwrap(), "--", "cat", "upload"];
        assert_eq!(machines.run(&run).await.done(), "upload-of-a-customer");
    }
    eventually_holds("all is sealed", async || machines.run(&["doctor"]).await.stdout.contains(COMPLETE)).await;
    let data_dirs = [first, second, spot].map(|machine| machines.directory(machine).join("data"));
    assert_eq!(ways::found(&data_dirs).await, []);
    assert_eq!(marker::find(machines.directory(spot), "quorla-data-key 1"), [""; 0], "it stores no key");

    machines.stop_node(spot).await;
    machines.start(spot, &[]).await;
    let run = ["job", "run", "--constraint", "machine=p1", "--files", upload.to_str().unwrap(), "--", "cat", "upload"];
    assert_eq!(machines.run(&run).await.done(), "upload-of-a-customer", "it fetches what it can't open any more");
    machines.stop().await;
}

#[tokio::test]
async fn recovery_drill_and_takeover_need_the_key_and_work_with_it() {
    let keys = Keys::new();
    let key = keys.file("a");
    let set_key = format!("encryption.key={key}");
    let mut trial = Trial::start(with(with_short_leases(settings(3)), KEY, &key)).await;
    let shell = Shell::of(&trial);
    let upload = trial.client.upload_bytes("upload", "upload-of-a-customer").await.unwrap().digest.to_string();
    shell.exits(0, &["job", "run", "--name", "reads", "--files", &upload, "--", "cat", "upload"]).await;
    trial.replicas_agree().await;
    for position in 0..3 {
        trial.node(position).kill().await.unwrap();
    }

    let config = trial.cluster.nodes()[0].config.display().to_string();
    let recover = ["cluster", "recover", "--config", &config, "--confirm"];
    refuses(&shell, &recover, "encryption_key_missing").await;
    let other = trial.cluster.nodes()[1].data_dir.display().to_string();
    shell.exits(0, &[&recover[..], &["--set", &set_key, "--copy", &other]].concat()).await;
    trial.cluster.restart(0).await.unwrap();
    shell.exits(0, &["job", "run", "--files", &upload, "--", "cat", "upload"]).await.has(&["upload-of-a-customer"]);

    let place = tempfile::tempdir().unwrap();
    let target = place.path().display().to_string();
    let backup_key = keys.file("f");
    shell.exits(2, &["backup", "create", &target]).await.has(&["--plain"]);
    shell.exits(0, &["backup", "create", &target, "--key", &backup_key]).await;
    let drill = ["backup", "drill", &target, "--key", &backup_key];
    refuses(&shell, &drill, "encryption_key_missing").await;
    shell.exits(0, &[&drill[..], &["--encryption-key", &key]].concat()).await;

    let mut west = Machines::empty();
    let machine = west.add("west", "");
    let west_config = west.config(machine);
    let take_over = ["backup", "take-over", &target, "--key", &backup_key, "--new-ca", "--config", &west_config];
    refuses(&shell, &take_over, "encryption_key_missing").await;
    shell.exits(0, &[&take_over[..], &["--set", &set_key]].concat()).await;
    west.start(machine, &["--set", &set_key]).await;
    let admin = west.run(&["cluster", "reset-admin-token", "--config", &west_config]).await.done();
    west.run(&["login", &admin]).await.done();
    assert_eq!(west.run(&["job", "logs", "reads"]).await.done(), "upload-of-a-customer");
    assert_eq!(west.run(&["file", "get", &upload, "upload", "--to", "-"]).await.done(), "upload-of-a-customer");
    let places = [node_dirs(&trial), vec![place.path().to_owned(), west.directory(machine).join("data")]].concat();
    assert_eq!(ways::found(&places).await, []);
    west.stop().await;
    trial.stop().await;
}
