//! Roles, names, limits of tokens and the audit log, as their users see them.

use std::path::{Path, PathBuf};

use quorla_cli::local::Settings;
use quorla_client::{AuditQuery, Client, JobRequest, Options, PauseTerms, Profile, Token, TokenRole};
use quorla_tests::command::Shell;
use quorla_tests::http;
use quorla_tests::trial::{Trial, program, settings};
use rocksdb::{DB, IteratorMode};
use serde_json::Value;

const ANN: &str = "ann@example.com";
const DENIED: i32 = 4;
const LIMITED: i32 = 8;

#[tokio::test]
async fn people_do_what_their_role_permits_and_are_shown_by_name() {
    let trial = Trial::start(Settings { voters: Some(1), ..settings(2) }).await;
    let admin = Shell::of(&trial);
    let node = trial.cluster.nodes()[trial.workers().await[0]].name.clone();
    let ann = create(&admin, &["--name", "session", "--role", "operator", "--person", ANN]).await;
    let vera = create(&admin, &["--name", "vera@example.com", "--role", "viewer"]).await;
    let operator = shell_of(&ann);
    let viewer = shell_of(&vera);
    let welcome = client_of(&ann).await.welcome().await.unwrap();
    assert_eq!((welcome.name.as_deref(), welcome.role), (Some(ANN), Some(TokenRole::Operator)));
    assert_eq!(welcome.cluster_name, Some(trial.client.status().await.unwrap().cluster_name));

    operator.exits(0, &["queue", "pause", "default"]).await;
    let job = operator.exits(0, &["job", "submit", "-o", "id", "--", "true"]).await.ids()[0].to_string();
    operator.exits(0, &["node", "drain", &node]).await;
    operator.exits(DENIED, &["node", "leave", &node]).await;
    operator.exits(DENIED, &["token", "create"]).await;
    viewer.exits(DENIED, &["job", "cancel", &job]).await.has(&["role client"]);
    admin.exits(0, &["token", "revoke", "session"]).await;

    let info = viewer.exits(0, &["job", "info", &job]).await;
    info.has(&[&format!("its queue is paused by {ANN}")]);
    assert!(info.stdout.lines().any(|line| line.starts_with("submitted by") && line.ends_with(ANN)), "{info:?}");
    viewer.exits(0, &["node", "info", &node]).await.has(&[&format!("by {ANN}")]);
    let name = trial.client.welcome().await.unwrap().name.unwrap();
    let client = client_of(&vera).await;
    assert_eq!(client.tokens().await.unwrap().pop().unwrap().by_name, Some(name.clone()));
    let rows = client.audit(AuditQuery::default()).await.unwrap().rows.into_iter().rev();
    let told: Vec<String> = rows.map(|row| format!("{} {} {}", row.by_name.unwrap(), row.action, row.target)).collect();
    let expected = [
        format!("{name} token.create session"),
        format!("{name} token.create vera@example.com"),
        format!("{ANN} queue.pause default"),
        format!("{ANN} node.drain {node}"),
        format!("{name} token.revoke session"),
    ];
    assert_eq!(told, expected);
    assert_eq!(viewer.exits(0, &["audit", "list", "--by", ANN, "-o", "id"]).await.stdout, "4\n3\n");

    let address = &trial.cluster.nodes()[trial.position(&node)].ready().unwrap().http;
    let header = format!("authorization: Bearer {vera}\r\n");
    let mut lines = http::follow(address, "/v1/audit?action=token&limit=1&from=4", &header).await.unwrap();
    let page: Value = serde_json::from_str(&lines.next_line().await.unwrap().unwrap()).unwrap();
    assert_eq!((page["rows"][0]["sequence"].as_u64(), page["next"].as_u64()), (Some(2), Some(1)), "{page}");
    trial.stop().await;
}

#[tokio::test]
async fn a_limited_token_and_its_jobs_keep_to_the_limits_also_after_it_is_revoked() {
    let trial = Trial::start(settings(1)).await;
    let admin = Shell::of(&trial);
    let token = create(&admin, &["--name", "ci", "--queue", "a", "--name-prefix", "ci-", "--live-jobs-max", "2"]).await;
    admin.exits(0, &["token", "list"]).await.has(&["queues a; names ci-*; 2 live jobs"]);
    let user = shell_of(&token);
    let submit = |queue, name| ["job", "submit", "--queue", queue, "--name", name, "--", "sleep", "600"];
    user.exits(DENIED, &submit("b", "ci-x")).await.has(&["limited to the queues a"]);
    user.exits(DENIED, &submit("a", "web")).await.has(&["names that begin with ci-"]);
    let client = client_of(&token).await;
    let batch = client.submit_many(vec![JobRequest::new(["true"]).queue("b").name("ci-x")]).await;
    assert!(format!("{batch:?}").contains("limited to the queues a"), "{batch:?}");

    let gate = trial.cluster.directory().join("gate");
    let script = format!(
        "until [ -e {gate:?} ]; do sleep 0.02; done
        for queue in b a; do {:?} job submit --queue $queue --name ci-y -- true >/dev/null 2>&1; echo $?; done",
        program()
    );
    let job = client.submit(JobRequest::new(["sh", "-c", &script]).queue("a").name("ci-x")).await.unwrap().job_id;
    user.exits(0, &submit("a", "ci-second")).await;
    user.exits(LIMITED, &submit("a", "ci-third")).await.has(&["2 live jobs (live_jobs_max)", "quota_exceeded"]);
    create(&admin, &["--name", "unlimited"]).await;
    admin.exits(0, &["token", "revoke", "ci", "--transfer-to", "unlimited"]).await;
    std::fs::write(&gate, "").unwrap();
    trial.ended(job).await;
    assert_eq!(admin.exits(0, &["job", "logs", &job.to_string()]).await.stdout, format!("{DENIED}\n{LIMITED}\n"));
    admin.exits(0, &["job", "cancel", "ci-second"]).await;
    trial.stop().await;
}

#[tokio::test]
async fn verify_finds_a_row_that_was_changed_on_disk() {
    let mut trial = Trial::start(settings(1)).await;
    let admin = Shell::of(&trial);
    trial.client.start_audit().await.unwrap();
    // More than one page.
    for number in 0..260 {
        let terms = PauseTerms { reason: Some(format!("reason {number}.")), ..PauseTerms::default() };
        trial.client.pause_queue("q", terms).await.unwrap();
    }
    let noted = admin.exits(0, &["audit", "verify", "-o", "id"]).await.stdout;
    admin.exits(0, &["queue", "resume", "q"]).await;
    admin.exits(0, &["audit", "verify", "--against", noted.trim()]).await.has(&["matches row 261", "262"]);
    admin.exits(1, &["audit", "verify", "--against", &"1".repeat(64)]).await.has(&["no row has the given hash"]);
    assert_eq!(admin.exits(0, &["audit", "list", "--all", "-o", "id"]).await.stdout.lines().count(), 262);

    trial.node(0).stop().await.unwrap();
    assert!(replace_in_databases(&trial.cluster.nodes()[0].data_dir, b"reason: reason 255.", b"reason: nothing...."));
    trial.cluster.restart(0).await.unwrap();
    Shell::of(&trial).exits(1, &["audit", "verify"]).await.has(&["row 257 was changed"]);
    trial.stop().await;
}

async fn create(admin: &Shell, flags: &[&str]) -> Token {
    admin.exits(0, &[&["token", "create"], flags].concat()).await.stdout.trim().parse().unwrap()
}

fn shell_of(token: &Token) -> Shell {
    Shell::with(&Profile::of_token(token.clone()))
}

async fn client_of(token: &Token) -> Client {
    Client::connect(Options::from(&Profile::of_token(token.clone()))).await.unwrap()
}

/// Replaces bytes in the records of the databases below a directory. Returns whether it found them.
fn replace_in_databases(directory: &Path, old: &[u8], new: &[u8]) -> bool {
    let options = rocksdb::Options::default();
    let position = |value: &[u8]| value.windows(old.len()).position(|window| window == old);
    if let Ok(families) = DB::list_cf(&options, directory) {
        let database = DB::open_cf_for_read_only(&options, directory, &families, false).unwrap();
        let mut records = database.iterator(IteratorMode::Start).map(Result::unwrap);
        let Some((key, mut value)) = records.find(|(_, value)| position(value).is_some()) else { return false };
        let at = position(&value).unwrap();
        value[at..at + old.len()].copy_from_slice(new);
        let database = DB::open(&options, directory).unwrap();
        return database.put(key, value).and_then(|()| database.flush()).is_ok();
    }
    let below: Vec<PathBuf> = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect();
    below.iter().filter(|path| path.is_dir() && replace_in_databases(path, old, new)).count() > 0
}
