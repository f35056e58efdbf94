//! One of everything that a cluster stores, made by commands as users give them, and what commands show of it.

use std::collections::BTreeMap;
use std::process::Command;

use quorla_client::worker::{Failure, Job, Worker};
use quorla_client::{Error, FunctionDefaults, FunctionDescription, Options, Profile, Steps, Token};
use quorla_tests::eventually::eventually_holds;
use quorla_tests::machines::Machines;
use quorla_tests::released::Shown;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tokio::sync::oneshot;

use super::NODE;

/// So long that it does not end while the data are looked at.
const LONG: &str = "300d";
const PIPELINE: &str = r#"
name = "nightly"
on = { schedule = "30 2 29 2 *", timezone = "Europe/Berlin" }
params = { region = "eu" }
retention = "400d"
steps = [
  { name = "fetch", command = ["sh", "-c", "echo $DB"], secrets = { DB = "db" } },
  { name = "transform", command = ["true"], tasks = "0-1" },
  { name = "list", command = ["echo", "a"] },
  { name = "each", command = ["echo", "{}"], tasks_from = "list", cache = "300d" },
  { name = "load", command = ["cat"], input_from = "each" },
]
"#;
const SERVICE: &str = r#"
name = "web"
command = ["sleep", "1000"]
instances = { min = 1, max = 3, requests = 50, spread = "rack" }
health = { command = ["true"] }
update = { watch = "1s", batch = 2 }
route = { host = "web.example.com", rate = "1000/min" }
"#;
/// No request is made to it.
const MODELS: &str = r#"
name = "models"
teams = { "*" = ["smart"] }
models.smart = [{ url = "https://models.invalid/v1", model = "large", secret = "db", price = { input = 3, output = 15 } }]
"#;
const HOOK: &str = r#"
name = "orders"
on = { hook = "shopify", secret = "db", old_secret = "chat", paused = "skip" }
command = ["cat"]
"#;
/// Commands that show the data. Those that show each job are added to them.
const COMMANDS: &[&str] = &[
    "queue list",
    "queue info model",
    "node info n1",
    "token list",
    "secret list",
    "function info poll",
    "definition list",
    "definition info nightly",
    "definition history nightly",
    "agent info double/ann",
    "agent state double/ann",
    "audit list --action secret",
    "audit list --action cluster.takeover",
    "node info p1",
    "queue info shared",
    "definition info orders",
    "definition info models",
    "definition info web",
    "service info web",
    "budget list",
    "cost --by label:customer",
    "team info blue",
    "queue list --team blue",
    "secret list --team blue",
    "definition info nightly --team blue",
    "file list --team blue",
    "file list",
    "file info config",
    "file list job:saves",
    "image list",
    "file list image/tool:1",
    "session list",
    "queue info sync",
    "file info notes",
    "event list",
    // These files contain JSON.
    "file get config@2 level --to -",
    "file get job:saves out/link --to -",
];

/// Creates a cluster on the first machine, logs in as its administrator, and stores it. Gives a client's token.
pub(super) async fn store(machines: &mut Machines) -> String {
    let admin = machines.run(&["cluster", "init", "--config", &machines.config(0)]).await.done();
    let place = machines.directory(0).display().to_string();
    let backup = format!("--set=backup.target={place}/region");
    let archive = format!("--set=archive.target={place}/archive");
    let targets = ["--set=backup.every=1s", &backup, "--set=archive.every=1s", &archive];
    machines.start(0, &[NODE, &targets].concat()).await;
    machines.run(&["login", &admin]).await.done();
    takeover(machines).await;
    machines.run(&["job", "run", "--name", "archived", "--", "true"]).await.done();
    eventually_holds("a job is archived", async || {
        !machines.run(&["job", "list", "--archive", "-o", "id"]).await.stdout.is_empty()
    })
    .await;
    pool(machines).await;
    // Without its target, all later jobs keep waiting for the archive.
    machines.stop_node(0).await;
    machines.start(0, NODE).await;
    work(machines).await
}

/// A takeover that was undone: a cluster that stays stopped could not show that it continues with its data.
async fn takeover(machines: &mut Machines) {
    let target = machines.directory(0).join("region").display().to_string();
    let west = machines.add("west", "");
    let is_stopped = async || machines.run(&["cluster", "status"]).await.done().contains("taken over");
    eventually_holds("there is a backup", async || {
        machines.run(&["backup", "take-over", &target, "--dry-run"]).await.code == Some(0)
    })
    .await;
    machines.run(&["backup", "take-over", &target, "--new-ca", "--config", &machines.config(west)]).await.done();
    eventually_holds("the cluster is stopped", async || is_stopped().await).await;
    machines.run(&["backup", "undo-take-over", &target]).await.done();
    eventually_holds("it continues", async || !is_stopped().await).await;
}

/// A reusable token, and a node that has joined with it and is gone.
async fn pool(machines: &mut Machines) {
    let labels = ["--label", "kind=spot", "--allow-label", "machine"];
    let create = ["cluster", "join-token", "--pool", "spot", "--remove-after", "30d", "--expires", LONG];
    let token = machines.run(&[&create[..], &labels].concat()).await.done();
    let node = machines.add("p1", "");
    machines.start(node, &[&NODE[1..], &["--join", &token]].concat()).await;
    machines.run(&["job", "run", "--constraint", "kind=spot", "--", "true"]).await.done();
    machines.stop_node(node).await;
}

async fn work(machines: &Machines) -> String {
    let run = async |arguments: &[&str]| machines.run(arguments).await.done();
    let submit = async |arguments: &[&str]| run(&[&["job", "submit", "-o", "id"], arguments].concat()).await;
    run(&["node", "label", "n1", "rack=7"]).await;
    let script = "echo out; echo err >&2";
    run(&["job", "run", "--label", "team=blue", "--env", "A=b", "-C", "/tmp", "--", "sh", "-c", script]).await;
    run(&["job", "run", "--idempotency-key", "key", "--open-file-limit", "64", "--", "echo", "keyed"]).await;
    let fails = ["job", "run", "--attempts", "3", "--backoff", "100ms", "--", "sh", "-c", "exit 7"];
    assert_eq!(machines.run(&fails).await.code, Some(7));
    submit(&["--name", "delayed", "--queue", "reports", "--priority", "80", "--delay", LONG, "--", "true"]).await;
    submit(&["--name", "nowhere", "--constraint", "zone=mars", "--job-timeout", LONG, "--", "true"]).await;
    let stopped = submit(&["--name", "stopped", "--", "sleep", "100"]).await;
    run(&["job", "cancel", &stopped, "--reason", "not needed"]).await;
    machines.run(&["job", "wait", &stopped]).await.refused(11, &[]);

    run(&["queue", "pause", "batch", "--reason", "the database is down"]).await;
    let held = submit(&["--name", "held", "--queue", "batch", "--", "true"]).await;
    run(&["job", "pause", &held, "--reason", "wait for Monday"]).await;
    for _ in 0..2 {
        run(&["job", "run", "--cache", LONG, "--", "echo", "cached"]).await;
        submit(&["--name", "debounced", "--key", "page", "--debounce", LONG, "--", "true"]).await;
    }
    arrays(machines).await;
    calls(machines).await;
    definitions(machines).await;
    files(machines).await;
    image(machines).await;
    large_input(machines).await;
    sessions(machines).await;
    team(machines).await;
    service(machines).await;
    costs(machines).await;
    options(machines).await;
    kept_things(machines).await;

    let script = "quorla step tidy --when end -- true; quorla step one --undo true -- true; quorla ask Deploy?";
    let asks = submit(&["--name", "asks", "--", "sh", "-ec", script]).await;
    submit(&["--name", "behind", "--after", &asks, "--", "true"]).await;
    eventually_holds("the script waits for an answer", async || {
        !run(&["job", "list", "--questions", "-o", "id"]).await.is_empty() && phase(machines, &asks).await == "waiting"
    })
    .await;
    run(&["queue", "set", "model", "--rate", "5/s", "--running", "2"]).await;
    run(&["token", "create", "--name", "team-a", "--queue", "a", "--live-jobs-max", "10", "--expires", LONG]).await;
    run(&["token", "create", "--role", "client", "--expires", LONG]).await
}

async fn arrays(machines: &Machines) {
    let submit = async |arguments: &[&str]| machines.run(&[&["array", "submit", "-o", "id"], arguments].concat()).await;
    let failing = submit(&["--tasks", "0-19", "--wait", "--", "sh", "-c", "test {} -lt 15"]).await;
    let failing = failing.stdout.trim();
    machines.run(&["array", "retry", failing, "--wait"]).await.refused(10, &[]);
    let items = machines.directory(0).join("items");
    std::fs::write(&items, "a\nb c\ndé\n").unwrap();
    submit(&["--from-file", &items.display().to_string(), "--wait", "--", "echo", "{}"]).await.done();
    submit(&["--tasks", "0-99", "--max-running", "8", "--queue", "batch", "--", "true"]).await.done();
}

/// A secret, and a definition with a run that has used it.
async fn definitions(machines: &Machines) {
    machines.run(&["secret", "set", "db", "--file", &write(machines, "db", "not-a-real-password")]).await.done();
    machines.run(&["apply", &write(machines, "nightly.toml", PIPELINE)]).await.done();
    machines.run(&["definition", "run", "nightly", "--param", "region=us", "--wait"]).await.done();
}

/// A service whose update has succeeded. It is scaled to zero, because a running instance would not outlast its node.
async fn service(machines: &Machines) {
    let run = async |arguments: &[&str]| machines.run(arguments).await.done();
    run(&["apply", &write(machines, "web.toml", SERVICE), "--wait"]).await;
    run(&["service", "scale", "web", "0"]).await;
    machines.run(&["job", "wait", "web/1"]).await.refused(11, &[]);
}

/// Models, budgets, what a job has spent, and a job whose budget had no room.
async fn costs(machines: &Machines) {
    let run = async |arguments: &[&str]| machines.run(arguments).await.done();
    run(&["apply", &write(machines, "models.toml", MODELS)]).await;
    run(&["budget", "set", "--label", "customer=acme", "5/month"]).await;
    run(&["budget", "set", "--queue", "reviews", "20/month:wait"]).await;
    let spend = ["--", "quorla", "spend", "0.25", "--on", "search"];
    run(&[&["job", "run", "--label", "customer=acme", "--budget", "1"], &spend[..]].concat()).await;
    machines.run(&[&["job", "run", "--budget", "0.1"], &spend[..]].concat()).await.refused(8, &[]);
}

/// Options of secrets, definitions, queues, tokens and jobs that nothing else here has. These jobs never start.
async fn options(machines: &Machines) {
    let run = async |arguments: &[&str]| machines.run(arguments).await.done();
    run(&["secret", "set", "chat", "--no-mask", "--file", &write(machines, "chat", "https://chat.invalid/")]).await;
    run(&["apply", &write(machines, "orders.toml", HOOK)]).await;
    run(&["queue", "set", "shared", "--fair-by", "customer", "--retention", "400d"]).await;
    run(&["token", "create", "--name", "app", "--rate", "1000/min", "--inputs", "--expires", LONG]).await;
    let job = ["job", "submit", "--queue", "shared", "--label", "customer=acme", "--delay", LONG];
    let sandbox = ["--sandbox", "--network", "none"];
    let notify = ["--openai", "--notify-secret", "chat", "--notify-format", "slack", "--notify-on", "failure"];
    let array = ["array", "submit", "--queue", "batch", "--tasks", "0-1"];
    let trace = [("TRACEPARENT", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")];
    for command in [[&job[..], &sandbox].concat(), [&job[..], &notify].concat(), array.to_vec()] {
        machines.run_with(&[&command[..], &["--", "true"]].concat(), &trace).await.done();
    }
}

/// A workspace, a kept event, an undo that has failed, a job that replaces others, and limits of a secret and of customers.
async fn kept_things(machines: &Machines) {
    let run = async |arguments: &[&str]| machines.run(arguments).await.done();
    run(&["job", "run", "--workspace", "notes", "--", "sh", "-c", "echo kept > note"]).await;
    run(&["event", "publish", "signed-up", "--key", "acme", "{\"name\":\"Ann\"}"]).await;
    let script = "quorla step broken --undo false -- true; exit 7";
    machines.run(&["job", "run", "--", "sh", "-ec", script]).await.refused(7, &[]);
    run(&["job", "submit", "--files", "job:saves", "--key", "main", "--replace", "--delay", LONG, "--", "true"]).await;
    run(&[
        "secret",
        "set",
        "deploy",
        "--allow-definition",
        "nightly",
        "--file",
        &write(machines, "deploy", "not-a-key"),
    ])
    .await;
    let limits = ["--fair-by", "shop", "--running-each", "2", "--rate-each", "2/s", "--breaker", "5/30s"];
    run(&[&["queue", "set", "sync"], &limits[..]].concat()).await;
}

/// Writes a file on the first machine, and gives its path.
fn write(machines: &Machines, name: &str, text: &str) -> String {
    let path = machines.directory(0).join(name);
    std::fs::write(&path, text).unwrap();
    path.display().to_string()
}

/// A named set with versions, a job that has started in it and saved a file, its saved output, and a token with a limit.
async fn files(machines: &Machines) {
    let run = async |arguments: &[&str]| machines.run(arguments).await.done();
    let level = machines.directory(0).join("level");
    for content in ["\"info\"", "\"debug\""] {
        std::fs::write(&level, content).unwrap();
        run(&["file", "put", level.to_str().unwrap(), "--name", "config"]).await;
    }
    run(&["file", "rollback", "config"]).await;
    let script = "mkdir -p out/empty; cp etc/level out; ln -s level out/link; seq 2500";
    run(&["job", "run", "--name", "saves", "--files", "etc=set:config", "--save", "out", "--", "sh", "-ec", script])
        .await;
    eventually_holds("its output is saved", async || {
        serde_json::from_str::<Value>(&run(&["file", "info", "-o", "json"]).await).unwrap()["output_bytes"] != 0
    })
    .await;
    run(&["token", "create", "--name", "uploads", "--files-bytes-max", "1GiB", "--expires", LONG]).await;
}

/// An image of one layer, and a job that needs it. The job never starts, because not every machine can run images.
async fn image(machines: &Machines) {
    let directory = machines.directory(0).join("image");
    std::fs::create_dir(&directory).unwrap();
    write(machines, "image/greeting", "hello");
    let tar =
        Command::new("tar").args(["--create", "--file", "layer.tar", "greeting"]).current_dir(&directory).status();
    assert!(tar.unwrap().success());
    let digest = Sha256::digest(std::fs::read(directory.join("layer.tar")).unwrap());
    let digest: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
    let config = json!({
        "os": "linux",
        "architecture": "amd64",
        "config": { "Env": ["LANG=C"] },
        "rootfs": { "type": "layers", "diff_ids": [format!("sha256:{digest}")] },
    });
    write(machines, "image/config.json", &config.to_string());
    let manifest = json!([{ "Config": "config.json", "RepoTags": ["tool:1"], "Layers": ["layer.tar"] }]);
    write(machines, "image/manifest.json", &manifest.to_string());
    machines.run(&["image", "import", directory.to_str().unwrap()]).await.done();
    let submit = ["job", "submit", "--name", "contained", "--image", "tool:1", "--delay", LONG, "--", "true"];
    machines.run(&submit).await.done();
}

/// Text that is too large for the ledger, so that it becomes a file set. It compresses well, which keeps the archives small.
pub(super) fn large_text() -> String {
    "large ".repeat(200_000)
}

/// A call with a large input, which no worker runs.
async fn large_input(machines: &Machines) {
    let input = format!("@{}", write(machines, "large.json", &json!(large_text()).to_string()));
    machines.run(&["call", "later", &input, "--name", "large", "--no-wait"]).await.done();
}

/// A session that has ended with a recording, and one that has not started: a running one would not outlast its node.
async fn sessions(machines: &Machines) {
    let submit = async |arguments: &[&str]| machines.run(&[&["job", "submit", "--tty"], arguments].concat()).await;
    submit(&["--name", "recorded", "--record", "--wait", "--", "echo", "on the screen"]).await.done();
    submit(&["--name", "editor", "--idle-timeout", "8h", "--resume", "sh", "--delay", LONG, "--", "sh"]).await.done();
}

/// A team with settings, and things of its own under names that `default` has too.
async fn team(machines: &Machines) {
    let run = async |arguments: &[&str]| machines.run(&[&["--team", "blue"], arguments].concat()).await.done();
    let file = |name: &str| machines.directory(0).join(name).display().to_string();
    run(&["team", "create", "blue", "--share", "2", "--slots-max", "4", "--nodes", "rack=7", "--group", "eng"]).await;
    run(&["token", "create", "--name", "uploads", "--role", "admin", "--expires", LONG]).await;
    run(&["secret", "set", "db", "--file", &file("db")]).await;
    run(&["apply", &file("nightly.toml")]).await;
    run(&["file", "put", &file("level"), "--name", "config"]).await;
    run(&["queue", "pause", "batch"]).await;
    run(&["job", "submit", "--name", "held", "--queue", "batch", "--", "true"]).await;
}

/// The field `phase` of a job.
pub(super) async fn phase(machines: &Machines, job: &str) -> Value {
    let mut view: Value =
        serde_json::from_str(&machines.run(&["job", "info", job, "-o", "json"]).await.done()).unwrap();
    view["phase"].take()
}

/// A call with a result and a state, a call that failed, a described function that loops, and a call that no worker runs.
async fn calls(machines: &Machines) {
    let token = machines.run(&["token", "create", "--role", "worker", "--expires", LONG]).await.done();
    let profile = Profile::of_token(token.parse::<Token>().unwrap());
    let defaults = FunctionDefaults { priority: Some(70), ..FunctionDefaults::default() };
    let worker = Worker::new(Options::from(&profile))
        .name("worker")
        .describe(FunctionDescription::new("poll").description("Polls.").schemas::<u64, u64>().defaults(defaults))
        .handle("poll", |job: Job<u64>| async move {
            if job.input > 0 {
                job.continue_as(&0)?;
            }
            let steps = Steps::of(job.client().clone(), &job);
            Ok::<u64, Failure>(steps.step("look", async { Ok::<_, Failure>(7) }).await?)
        })
        .handle("double", |job: Job<u64>| async move {
            job.set_state(&job.input)?;
            Ok::<_, Failure>(job.input * 2)
        })
        .handle("fail", |_: Job<u64>| async move { Err::<(), _>(Failure::with_code(7, "no")) });
    let (stop, stopped) = oneshot::channel::<()>();
    let until = async {
        stopped.await.ok();
    };
    let called = async {
        assert_eq!(machines.run(&["call", "double", "21", "--key", "ann"]).await.done(), "42");
        assert_eq!(machines.run(&["call", "poll", "1"]).await.done(), "7");
        machines.run(&["call", "fail", "1"]).await.refused(7, &["no"]);
        machines.run(&["call", "later", "{\"a\":1}", "--no-wait"]).await.done();
        drop(stop);
        Ok::<_, Error>(())
    };
    tokio::try_join!(worker.run(until), called).unwrap();
}

/// Looks at all of it.
pub(super) async fn show(machines: &Machines) -> Shown {
    let mut shown = Shown::new();
    let mut show = async |command: &str| {
        let arguments: Vec<&str> = command.split(' ').chain(["-o", "json"]).collect();
        let value: Value = serde_json::from_str(&machines.run(&arguments).await.done()).unwrap();
        shown.insert(command.to_owned(), value.clone());
        value
    };
    for command in COMMANDS {
        show(command).await;
    }
    let jobs = rows(&show("job list").await).len();
    // Later jobs come after these.
    let oldest = format!("job list --oldest --limit {jobs}");
    for job in rows(&show(&oldest).await) {
        let id = job["id"].as_str().unwrap();
        show(&format!("job info {id}")).await;
        let mut with_attempts = vec![job.clone()];
        if job["tasks"].is_object() {
            show(&format!("array status {id}")).await;
            // One task of each state.
            let tasks = rows(&show(&format!("job list --array {id}")).await);
            let by_state: BTreeMap<_, _> = tasks.into_iter().map(|task| (task["state"].to_string(), task)).collect();
            with_attempts = by_state.into_values().collect();
        }
        for ran in with_attempts.iter().filter(|row| row["attempts"] != 0) {
            let id = ran["id"].as_str().unwrap();
            show(&format!("job history {id}")).await;
            show(&format!("job logs {id}")).await;
        }
    }
    shown.remove("job list");
    // With later jobs, the list gets a next page.
    shown[&oldest].as_object_mut().unwrap().retain(|field, _| field == "jobs");
    shown
}

fn rows(list: &Value) -> Vec<Value> {
    list["jobs"].as_array().unwrap().clone()
}
