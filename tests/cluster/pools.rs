//! Machines that come and go: they join with one token and a few variables, never get the ledger, and leave without an operator.

use std::fs::File;
use std::path::{Path, PathBuf};

use quorla_cli::local::Ready;
use quorla_client::{AttemptOutcome, Client, Entry, NodeRole, NodeView, TokenRole, TokenTerms};
use quorla_tests::command::Shell;
use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::gate::Gate;
use quorla_tests::trial::{Trial, settings, with_short_leases};
use tokio::process::{Child, Command};

/// The machines of one pool.
struct Cloud {
    shell: Shell,
    token: String,
    disks: tempfile::TempDir,
}

impl Cloud {
    fn data_dir(&self, disk: &str) -> PathBuf {
        self.disks.path().join(disk).join("data")
    }

    /// A command on the machine with this name and disk. Its user has no profile.
    fn on(&self, name: &str, disk: &str, arguments: &[&str]) -> Command {
        let mut command = self.shell.run(arguments);
        command.env("QUORLA_JOIN", &self.token).env("QUORLA__NODE__DATA_DIR", self.data_dir(disk)).envs([
            ("QUORLA__NODE__NAME", name),
            ("QUORLA__NODE__BIND", "127.0.0.1:0"),
            ("QUORLA__HTTP__BIND", "127.0.0.1:0"),
            ("QUORLA__RESOURCES__RUN_AS_DEFAULT", ""),
            ("QUORLA__LEASE__TTL", "3s"),
            ("QUORLA__LEASE__SKEW", "500ms"),
            ("QUORLA__DISK__LOW_BYTES", "1GiB"),
            ("QUORLA__DISK__CRITICAL_BYTES", "512MiB"),
            ("QUORLA__DISK__BALLAST", "0B"),
        ]);
        command
    }

    async fn start(&self, name: &str, disk: &str, trial: &Trial) -> Child {
        let log = self.disks.path().join(format!("{disk}.log"));
        let mut command = self.on(name, disk, &["node", "start", "--set", "node.labels=zone=b"]);
        let mut node = command.stderr(File::create(&log).unwrap()).spawn().unwrap();
        eventually_holds("the node works", async || {
            assert_eq!(node.try_wait().unwrap(), None, "{}", std::fs::read_to_string(&log).unwrap());
            let ready = Ready::read(&self.data_dir(disk)).filter(|ready| Some(ready.pid) == node.id());
            ready.is_some() && listed(trial, name).await.is_some_and(|it| it.role == NodeRole::Worker)
        })
        .await;
        node
    }
}

async fn listed(trial: &Trial, name: &str) -> Option<NodeView> {
    trial.client.nodes().await.unwrap().into_iter().find(|node| node.name == name)
}

async fn storages(trial: &Trial) -> usize {
    trial.client.members().await.unwrap().members.iter().filter(|member| member.storage.is_some()).count()
}

async fn fails(mut command: Command, words: &str) {
    let output = command.output().await.unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && said.contains(words), "{said}");
}

/// The members believe no node of a pool that says that its client has the key of a certificate.
async fn passes_on_only_clients_with_tokens(trial: &Trial, data_dir: &Path) {
    let terms = TokenTerms { name: None, role: TokenRole::Viewer, life_ms: None, replaces: false };
    let (token, _) = trial.client.create_token(terms).await.unwrap();
    let mut options = trial.cluster.options().pinned_to(Ready::read(data_dir).unwrap().quic);
    let mut with_token = options.clone();
    with_token.entry = Entry::Token { token, ca: None };
    Client::connect(with_token).await.unwrap().nodes().await.unwrap();
    options.rules.give_up_after_ms = 1;
    assert!(async { Client::connect(options).await?.nodes().await }.await.is_err());
}

fn files_in(directory: &Path) -> Vec<String> {
    let names = std::fs::read_dir(directory).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    let mut names: Vec<String> = names.filter(|name| !name.starts_with('.')).collect();
    names.sort();
    names
}

#[tokio::test]
async fn nodes_of_a_pool_only_run_jobs_move_them_in_time_and_are_removed() {
    let trial = Trial::start(with_short_leases(settings(1))).await;
    let admin = Shell::of(&trial);
    // Any other node would be given the ledger at once.
    admin.exits(0, &["cluster", "voters", "3"]).await;
    let create = "cluster join-token --pool spot --name spot --label disk=ssd --allow-label zone --remove-after 1s";
    let token = admin.exits(0, &create.split(' ').collect::<Vec<_>>()).await.stdout.trim().to_owned();
    let cloud = Cloud { shell: Shell::of_nobody(), token, disks: tempfile::tempdir().unwrap() };

    let mut first = cloud.start("a", "a", &trial).await;
    let labels = listed(&trial, "a").await.unwrap().labels;
    assert_eq!(["quorla.pool", "disk", "zone"].map(|label| labels[label].as_str()), ["spot", "ssd", "b"]);
    fails(cloud.on("x", "x", &["node", "start", "--set", "node.labels=disk=gold"]), "does not let it set \"disk\"")
        .await;

    let gate = Gate::closed();
    let mut job = gate.job();
    job.constraints = vec!["quorla.pool=spot".parse().unwrap()];
    // Its grace is longer than the time that the machine has.
    job.command[2].insert_str(0, "trap '' TERM; ");
    job.kill_grace_ms = 3_600_000;
    let job = trial.client.submit(job).await.unwrap().job_id;
    eventually_holds("the job runs", async || gate.began().len() == 1).await;
    admin.exits(0, &["job", "exec", &job.to_string(), "--", "sh", "-c", "echo on $QUORLA_NODE"]).await.has(&["on a\n"]);
    let mut second = cloud.start("b", "b", &trial).await;
    assert_eq!(storages(&trial).await, 1);
    assert_eq!(trial.cluster.client().await.unwrap().welcome().await.unwrap().addresses.len(), 1);
    assert_eq!(files_in(&cloud.disks.path().join("a/keys")), ["ca.crt", "node.crt", "node.key"]);
    passes_on_only_clients_with_tokens(&trial, &cloud.data_dir("a")).await;

    // The job outlives the first notice, and the second one has less time.
    for (within, more) in [("1h", &["--no-wait"][..]), ("2s", &[])] {
        let stop = cloud.on("a", "a", &[&["node", "stop", "--within", within], more].concat()).output().await.unwrap();
        assert!(stop.status.success(), "{stop:?}");
        if !more.is_empty() {
            eventually_holds("it takes no jobs", async || listed(&trial, "a").await.unwrap().stopping).await;
            assert_eq!((gate.began().len(), first.try_wait().unwrap()), (1, None));
        }
    }
    assert!(first.wait().await.unwrap().success());
    fails(cloud.on("a", "a", &["node", "stop"]), "no node is up there").await;
    eventually_holds("the job has moved", async || gate.began().last().is_some_and(|line| line.ends_with(" b"))).await;
    gate.open();
    let outcomes: Vec<_> = trial.ended(job).await.attempts.iter().map(|attempt| attempt.outcome).collect();
    assert_eq!(outcomes, [AttemptOutcome::Moved, AttemptOutcome::Succeeded]);
    eventually_holds("the node is removed", async || listed(&trial, "a").await.is_none()).await;

    // One comes back with its keys. The other is killed, and its name comes back with an empty disk.
    let mut first = cloud.start("a", "a", &trial).await;
    assert!(!listed(&trial, "a").await.unwrap().draining);
    second.kill().await.unwrap();
    let mut second = cloud.start("b", "empty", &trial).await;
    assert_eq!(storages(&trial).await, 1);
    let joins = admin.exits(0, &["audit", "list", "--action", "node.join"]).await.stdout;
    assert_eq!(joins.matches("pool spot").count(), 4, "{joins}");

    admin.exits(0, &["token", "revoke", "spot"]).await;
    admin.exits(0, &["job", "run", "--constraint", "quorla.pool=spot", "--", "true"]).await;
    for (name, disk, node) in [("a", "a", &mut first), ("b", "empty", &mut second)] {
        cloud.on(name, disk, &["node", "stop"]).output().await.unwrap();
        assert!(node.wait().await.unwrap().success());
    }
    eventually("both are removed", async || (trial.client.nodes().await.unwrap().len() == 1).then_some(())).await;
    fails(cloud.on("a", "a", &["node", "start"]), "has expired or was revoked").await;
    trial.stop().await;
}
