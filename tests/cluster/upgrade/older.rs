//! Upgrades from releases before the last one: all nodes stop, and start again with today's program.
//!
//! Today's library does not talk to such nodes, so their own command line fills them.

use std::path::{Path, PathBuf};

use quorla_client::{Client, JobRequest, JobState, ListQuery, Options, Profile, Token};
use quorla_tests::disk::set_aside;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::machines::Machines;
use quorla_tests::released::Release;
use quorla_tests::trial::program;
use quorla_tests::verdict::replicas_agree;
use quorla_tests::write_ahead_log::{has_stale_bytes, replace_stale_bytes};
use rocksdb::DB;
use serde_json::{Value, json};

const STALE_KEY: &str = "from a client";
const JOBS_KEPT: usize = 150;

/// Voters whose queue `later` is paused, and a user who is logged in as their administrator.
struct Cluster {
    machines: Machines,
    voters: usize,
    admin: Token,
}

impl Cluster {
    /// `None` if the program of this release is missing.
    async fn of(release: &Release, voters: usize) -> Option<Self> {
        let mut machines = Machines::empty();
        machines.program = release.program()?;
        let settings = format!("[cluster]\nexpect = {voters}\n");
        machines.add("n1", &settings);
        let admin = machines.run(&["cluster", "init", "--config", &machines.config(0)]).await.done();
        machines.start(0, &[]).await;
        machines.run(&["login", &admin]).await.done();
        for number in 2..=voters {
            let token = machines.run(&["cluster", "join-token"]).await.done();
            let position = machines.add(&format!("n{number}"), &settings);
            machines.start(position, &["--join", &token]).await;
        }
        eventually_holds("all nodes vote", async || {
            let nodes = machines.run(&["node", "list", "-o", "json"]).await.stdout;
            nodes.matches("\"role\": \"follower\"").count() == voters - 1
        })
        .await;
        machines.run(&["queue", "pause", "later"]).await.done();
        Some(Self { machines, voters, admin: admin.parse().unwrap() })
    }

    async fn run(&self, arguments: &[&str]) -> String {
        self.machines.run(arguments).await.done()
    }

    /// Submits this job so many times, and returns the ids.
    async fn submit(&self, job: &Value, count: usize) -> Vec<String> {
        let file = self.machines.directory(0).join("jobs");
        std::fs::write(&file, format!("{job}\n").repeat(count)).unwrap();
        let ids = self.run(&["job", "submit", "--from-file", file.to_str().unwrap(), "-o", "id"]).await;
        ids.lines().map(str::to_owned).collect()
    }

    async fn stop_nodes(&mut self) {
        for position in 0..self.voters {
            self.machines.stop_node(position).await;
        }
    }

    async fn start_todays_nodes(&mut self) -> Client {
        self.machines.program = program();
        self.machines.start_all(&[]).await;
        Client::connect(self.options()).await.unwrap()
    }

    async fn check_replicas(&self, client: &Client) {
        let pinned = (0..self.voters).map(|position| self.options().pinned_to(self.machines.address(position)));
        replicas_agree(client, pinned.collect()).await;
        for position in 0..self.voters {
            assert_eq!(set_aside(&self.data(position)), Vec::<PathBuf>::new(), "each node has kept its own state");
        }
    }

    fn options(&self) -> Options {
        Options::from(&Profile::of_token(self.admin.clone()))
    }

    fn data(&self, position: usize) -> PathBuf {
        self.machines.directory(position).join("data")
    }
}

#[tokio::test]
async fn an_older_cluster_stops_and_continues_with_todays_program() {
    let last = Release::newest();
    let mut versions = Vec::new();
    for release in Release::all().iter().filter(|release| release.version() != last.version()) {
        let Some(mut cluster) = Cluster::of(release, 3).await else { return };
        let ended = cluster.run(&["job", "submit", "--wait", "-o", "id", "--", "echo", "before"]).await;
        let waiting = cluster.run(&["job", "submit", "--queue", "later", "-o", "id", "--", "echo", "after"]).await;
        cluster.stop_nodes().await;

        let client = cluster.start_todays_nodes().await;
        // Reads are answered before the raise; this write waits for it.
        cluster.run(&["queue", "resume", "later"]).await;
        versions.push(client.status().await.unwrap().needs.command_version);
        cluster.run(&["job", "wait", &waiting]).await;
        assert_eq!(cluster.run(&["job", "logs", &ended]).await, "before");
        assert_eq!(cluster.run(&["job", "logs", &waiting]).await, "after");
        cluster.check_replicas(&client).await;
        cluster.machines.stop().await;
    }
    let is_raised = |version: &u8| *version >= last.command_version();
    assert!(versions.iter().all(is_raised), "a ledger is raised before it serves: {versions:?}");
}

#[tokio::test]
async fn a_cluster_of_the_last_release_whose_upgrade_was_never_finished_is_upgraded_node_by_node() {
    let last = Release::newest();
    let Some(released) = last.program() else { return };
    let Some(mut cluster) = Cluster::of(&Release::named("0.3.0"), 3).await else { return };
    let waiting = cluster.run(&["job", "submit", "--queue", "later", "-o", "id", "--", "true"]).await;
    cluster.stop_nodes().await;
    cluster.machines.program = released;
    cluster.machines.start_all(&[]).await;

    cluster.machines.program = program();
    for position in (0..3).rev() {
        cluster.machines.stop_node(position).await;
        cluster.machines.start(position, &[]).await;
        cluster.run(&["job", "run", "--constraint", &format!("machine=n{}", position + 1), "--", "true"]).await;
    }
    let client = Client::connect(cluster.options()).await.unwrap();
    let version = client.status().await.unwrap().needs.command_version;
    cluster.run(&["queue", "resume", "later"]).await;
    cluster.run(&["job", "wait", &waiting]).await;
    cluster.check_replicas(&client).await;
    cluster.machines.stop().await;
    assert!(version >= last.command_version(), "a ledger is raised before it serves: {version}");
}

#[tokio::test]
async fn an_older_command_line_and_an_older_node_are_refused_with_a_message() {
    let Some(mut cluster) = Cluster::of(&Release::named("0.3.0"), 1).await else { return };
    let older = std::mem::replace(&mut cluster.machines.program, program());
    let of_older_node = cluster.machines.run(&["job", "list"]).await;
    cluster.stop_nodes().await;
    cluster.start_todays_nodes().await;
    cluster.machines.program = older;
    let of_older_client = cluster.machines.run(&["job", "list"]).await;
    cluster.machines.stop().await;
    for said in [of_older_node, of_older_client] {
        assert!(said.code != Some(0) && said.stderr.contains("older than"), "{said:?}");
    }
}

#[tokio::test]
async fn a_released_state_with_range_deletions_is_read() {
    let Some(mut cluster) = Cluster::of(&Release::named("0.2.0"), 3).await else { return };
    let never_starts = json!({ "command": ["true"], "queue": "later", "timeouts": { "job_ms": 1 } });
    cluster.submit(&never_starts, 2_000).await;
    eventually_holds("all have ended", async || {
        cluster.run(&["job", "list", "--state", "queued", "-o", "id"]).await.is_empty()
    })
    .await;
    // Stopping flushes the jobs to a file, so that only the later range deletions hide them.
    cluster.stop_nodes().await;
    cluster.machines.start_all(&[&format!("--set=retention.jobs={JOBS_KEPT}")]).await;
    eventually_holds("the oldest jobs are removed", async || {
        cluster.run(&["job", "list", "--limit", "1000", "-o", "id"]).await.lines().count() <= JOBS_KEPT
    })
    .await;
    cluster.stop_nodes().await;
    // A follower that serves no reads collects its changes, and so has enough deletions for a range.
    assert!((0..3).any(|position| range_deletions(&cluster.data(position)) > 0), "a node has written range deletions");

    let client = cluster.start_todays_nodes().await;
    cluster.check_replicas(&client).await;
    let page = client.list(ListQuery { limit: Some(1_000), ..ListQuery::default() }).await.unwrap();
    assert!(page.next.is_none() && page.jobs.len() <= JOBS_KEPT, "{} jobs", page.jobs.len());
    cluster.machines.stop().await;
}

/// The number of range deletions in the files of a stopped node's state.
fn range_deletions(data: &Path) -> u64 {
    let state = crate::cluster::retention::generation(&data.join("state/0"));
    let database = DB::open_for_read_only(&rocksdb::Options::default(), state, false).unwrap();
    let properties = database.property_value("rocksdb.aggregated-table-properties").unwrap().unwrap();
    properties.split("; ").find_map(|property| property.strip_prefix("# range deletions=")).unwrap().parse().unwrap()
}

/// Release 0.2.0 reuses the write-ahead files of its log, so `kill -9` leaves stale bytes after the last record.
#[tokio::test]
async fn a_reused_log_of_a_release_opens_with_all_that_was_acknowledged_and_nothing_else() {
    let Some(mut cluster) = Cluster::of(&Release::named("0.2.0"), 1).await else { return };
    let rocks = cluster.data(0).join("log/rocks");
    let waits = |stdin: String| json!({ "command": ["cat"], "queue": "later", "stdin": stdin });
    let mut jobs = Vec::new();
    while !has_stale_bytes(&rocks) {
        assert!(jobs.len() < 400, "the release reuses no file");
        jobs.extend(cluster.submit(&waits("x".repeat(1_000_000)), 4).await);
    }
    jobs.extend(cluster.submit(&waits(String::new()), 1).await);
    cluster.machines.kill_node(0).await;
    assert!(has_stale_bytes(&rocks));
    let other = tempfile::tempdir().unwrap();
    DB::open_default(other.path()).unwrap().put(STALE_KEY, "").unwrap();
    replace_stale_bytes(&rocks, other.path());

    for _ in 0..2 {
        let client = cluster.start_todays_nodes().await;
        for job in &jobs {
            client.info(job.parse().unwrap()).await.unwrap();
        }
        let new = client.run(JobRequest::new(["true"])).await.unwrap();
        assert_eq!(new.state, JobState::Succeeded);
        jobs.push(new.id.to_string());
        assert!(!has_stale_bytes(&rocks));
        cluster.stop_nodes().await;
    }
    let log = DB::open_for_read_only(&rocksdb::Options::default(), &rocks, false).unwrap();
    assert_eq!(log.get(STALE_KEY).unwrap(), None, "stale bytes were read as a record");
}
