//! Data that released versions stored opens completely: today's program shows all of it as the released one did, and
//! continues with it (R28). The last release can read its own data afterwards, as long as no newer feature was used.
//!
//! Retention would delete most of it after a week, and its certificates end after 90 days. So nodes and commands run with the
//! clock of the day on which it was stored.

mod everything;
mod killed;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::path::Path;

use futures::StreamExt as _;
use openraft::storage::{RaftLogReader as _, RaftStateMachine as _};
use quorla_consensus::stores::{StateStore, open_for_suite, open_group};
use quorla_consensus::{DataDirectory, GroupId, Storage};
use quorla_ledger::tables::Table;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::held_clock::HeldClock;
use quorla_tests::machines::Machines;
use quorla_tests::released::{Release, Shown};
use quorla_tests::trial::program;
use serde_json::{Value, json};

/// Fields whose values change with each query or version. Only their presence is checked.
const OF_THE_MOMENT: &[&str] = &[
    ".address",
    ".applied_index",
    ".command_version",
    ".epoch",
    ".flow",
    ".gateways",
    ".http_address",
    ".node.version",
    ".now_ms",
    ".raft_id",
    ".registered_ms",
    ".rss_bytes",
    ".since",
    ".until",
];
/// Labels with this prefix describe the machine.
const OF_THE_MACHINE: &str = "quorla.";
/// Nodes whose data is kept for later versions have the same resources on every machine.
const NODE: &[&str] = &[
    "--set=node.labels=zone=a",
    "--set=resources.cpu=2",
    "--set=resources.memory=18955152384B",
    "--set=resources.slots=8",
];
/// Tables since version 3 that must have a record. The workload of the killed nodes fills those of requests to models.
const NEWER_TABLES: &[Table] = &[
    Table::Archive,
    Table::Budgets,
    Table::Cached,
    Table::CachedUntil,
    Table::CostSums,
    Table::FailedUndos,
    Table::FileSets,
    Table::FilesCharged,
    Table::FilesHead,
    Table::FilesNames,
    Table::Functions,
    Table::KeptEntries,
    Table::KeptHeads,
    Table::SavedOutputs,
    Table::Services,
    Table::SetTeams,
    Table::Spending,
    Table::TeamTallies,
    Table::Teams,
    Table::Topics,
    Table::Unarchived,
];
const BY_KEY: &str = " by the key ";
const COMMANDS_AT_ONCE: usize = 4;
/// `make stored` sets it to the folder of a new release.
const KEEP_IN: &str = "QUORLA_KEEP_STORED_IN";

type Records = BTreeMap<Vec<u8>, Vec<u8>>;

/// A machine with that node's keys, and everything at that time. `None` where the clock can't be held.
fn machine_of(release: &Release) -> Option<Machines> {
    let clock = HeldClock::at(release.stored_ms() + 60_000)?;
    let mut machines = Machines::empty();
    machines.clock = Some(clock);
    machines.add("n1", "");
    release.unpack("node.tar.gz", machines.directory(0));
    Some(machines)
}

/// Enters with the token that a client had, then as an administrator.
async fn log_in(machines: &Machines, release: &Release) {
    let address = machines.address(0);
    let token = release.file("client.token").display().to_string();
    machines.run(&["login", &token, "--address", &address]).await.done();
    machines.run(&["job", "list"]).await.done();
    log_in_as_administrator(machines).await;
}

async fn log_in_as_administrator(machines: &Machines) {
    let admin = machines.run(&["cluster", "reset-admin-token", "--config", &machines.config(0)]).await.done();
    machines.run(&["login", &admin]).await.done();
}

/// Every command shows at least what it showed then.
async fn all_is_there(machines: &Machines, shown: &Shown) {
    let commands = shown.iter().map(|(command, then)| async move {
        let arguments: Vec<&str> = command.split(' ').chain(["-o", "json"]).collect();
        let now = serde_json::from_str(&machines.run(&arguments).await.done()).unwrap();
        missing(command, then, &now)
    });
    let missing: Vec<String> = futures::stream::iter(commands).buffered(COMMANDS_AT_ONCE).concat().await;
    assert!(missing.is_empty(), "{} shows less than was stored:\n{}", machines.program.display(), missing.join("\n"));
}

/// The places where `now` lacks something of `then`, or differs from it. It may have more fields.
fn missing(place: &str, then: &Value, now: &Value) -> Vec<String> {
    match (then, now) {
        (Value::Object(then), Value::Object(now)) => {
            let fields = then.iter().filter(|(name, _)| !name.starts_with(OF_THE_MACHINE));
            let field = |(name, then): (&String, &Value)| {
                let place = format!("{place}.{name}");
                match now.get(name) {
                    // A count that was never stored. `delayed` has the same number.
                    None if name == "pausing" => Vec::new(),
                    None => vec![format!("{place} is gone")],
                    Some(_) if OF_THE_MOMENT.iter().any(|end| place.ends_with(end)) => Vec::new(),
                    Some(now) => missing(&place, then, now),
                }
            };
            fields.flat_map(field).collect()
        }
        (Value::Array(then), Value::Array(now)) if then.len() == now.len() => {
            let items = then.iter().zip(now).enumerate();
            items.flat_map(|(index, (then, now))| missing(&format!("{place}[{index}]"), then, now)).collect()
        }
        // The first release named people by their key. Today's program shows their name.
        (Value::String(then), Value::String(now)) if then.contains(BY_KEY) => {
            let (what, rest) = then.split_once(BY_KEY).unwrap();
            let why = rest.trim_start_matches(|digit: char| digit.is_ascii_hexdigit());
            let is_same = now.starts_with(what) && now.ends_with(why);
            if is_same { Vec::new() } else { vec![format!("{place}: {then} was stored, {now} is shown")] }
        }
        // A warning that was never stored. The step's own job still has `masked`.
        (Value::String(then), Value::Null) if then.starts_with("later steps get its result with ***") => Vec::new(),
        _ if then == now => Vec::new(),
        _ => vec![format!("{place}: {then} was stored, {now} is shown")],
    }
}

#[tokio::test]
async fn a_released_nodes_directory_opens_completely_and_the_last_release_reads_its_own_afterwards() {
    let today = program();
    for release in Release::all() {
        let Some(mut machines) = machine_of(&release) else { return };
        machines.start(0, NODE).await;
        log_in(&machines, &release).await;
        all_is_there(&machines, &release.shown()).await;
        let job = machines.run(&["job", "submit", "-o", "id", "--", "echo", "new"]).await.done();
        machines.run(&["job", "wait", &job]).await.done();

        if release.version() == Release::newest().version()
            && let Some(released) = release.program()
        {
            // The released command line asks today's node, and then today's command line asks the released node.
            machines.program = released;
            all_is_there(&machines, &release.shown()).await;
            machines.stop_node(0).await;
            machines.start(0, NODE).await;
            machines.program.clone_from(&today);
            all_is_there(&machines, &release.shown()).await;
            assert_eq!(machines.run(&["job", "logs", &job]).await.done(), "new");
        }
        machines.stop().await;
    }
}

#[tokio::test]
async fn secrets_definitions_questions_and_the_audit_log_of_a_release_can_still_be_used() {
    let release = Release::named("0.2.0");
    let Some(mut machines) = machine_of(&release) else { return };
    machines.start(0, NODE).await;
    log_in(&machines, &release).await;
    let run = async |arguments: &[&str]| machines.run(arguments).await.done();

    run(&["job", "run", "--secret", "DB=db", "--", "sh", "-c", "test $DB = not-a-real-password"]).await;
    let build = run(&["definition", "run", "build", "7", "--wait", "-o", "id"]).await;
    assert_eq!(run(&["job", "logs", &build]).await, "7");
    run(&["agent", "rollback", "visit/ann", "2"]).await;
    let state: Value = serde_json::from_str(&run(&["agent", "state", "visit/ann"]).await).unwrap();
    assert_eq!(state, json!({ "seen": ["a", "b"] }));
    run(&["job", "answer", "asks", "yes"]).await;
    eventually_holds("the answer has woken the job", async || everything::phase(&machines, "asks").await.is_null())
        .await;
    run(&["audit", "verify"]).await;
    machines.stop().await;
}

#[tokio::test]
async fn files_the_cache_services_budgets_and_undo_steps_of_a_release_can_still_be_used() {
    let release = Release::named("0.3.0");
    let Some(mut machines) = machine_of(&release) else { return };
    machines.start(0, NODE).await;
    log_in(&machines, &release).await;
    let run = async |arguments: &[&str]| machines.run(arguments).await.done();
    let json = async |arguments: &[&str]| serde_json::from_str::<Value>(&run(arguments).await).unwrap();

    assert_eq!(run(&["job", "run", "--files", "job:saves", "--", "cat", "out/link"]).await, "\"info\"");
    assert!(json(&["job", "input", "large"]).await == everything::large_text(), "the large input is whole");
    assert!(run(&["job", "replay", "recorded"]).await.contains("on the screen"));
    let image = machines.directory(0).join("image");
    run(&["file", "get", "image/tool:1", "--to", image.to_str().unwrap()]).await;
    assert!(std::fs::read_to_string(image.join("layers/0")).unwrap().contains("hello"));

    let cached = run(&["job", "submit", "--cache", "300d", "--wait", "-o", "id", "--", "echo", "cached"]).await;
    assert_ne!(json(&["job", "info", &cached, "-o", "json"]).await["cached_from"], Value::Null);
    // The budget of this label is 5 a month, and 0.25 of it is spent.
    let spend = ["job", "run", "--label", "customer=acme", "--", "quorla", "spend", "4.8"];
    machines.run(&spend).await.refused(8, &[]);

    run(&["service", "scale", "web", "1"]).await;
    eventually_holds("an instance is ready", async || json(&["service", "list", "-o", "json"]).await[0]["ready"] == 1)
        .await;
    run(&["service", "scale", "web", "0"]).await;

    run(&["job", "cancel", "asks"]).await;
    machines.run(&["job", "wait", "asks"]).await.refused(11, &[]);
    for step in ["undo one", "tidy"] {
        run(&["job", "wait", step]).await;
    }
    machines.stop().await;
}

#[tokio::test]
async fn workspaces_kept_events_and_failed_undos_of_a_release_can_still_be_used() {
    let release = Release::named("0.4.0");
    let Some(mut machines) = machine_of(&release) else { return };
    machines.start(0, NODE).await;
    log_in(&machines, &release).await;
    let run = async |arguments: &[&str]| machines.run(arguments).await.done();

    assert_eq!(run(&["job", "run", "--workspace", "notes", "--", "cat", "note"]).await, "kept");
    assert!(run(&["event", "list"]).await.contains("signed-up"));
    let stuck = ["job", "list", "--stuck", "-o", "id"];
    let before = run(&stuck).await;
    run(&["job", "cancel", "undo broken"]).await;
    assert_eq!(run(&stuck).await.lines().count() + 1, before.lines().count());
    machines.stop().await;
}

#[tokio::test]
async fn a_released_token_does_not_gain_the_permission_for_inputs() {
    for release in Release::all() {
        let Some(mut machines) = machine_of(&release) else { return };
        machines.start(0, NODE).await;
        let token = release.file("client.token").display().to_string();
        machines.run(&["login", &token, "--address", &machines.address(0)]).await.done();
        let search = ["job", "search", "--regex", ".", "--in", "input"];
        machines.run(&search).await.refused(3, &["permission for inputs"]);
        log_in(&machines, &release).await;
        machines.run(&search).await.done();
        machines.stop().await;
    }
}

#[tokio::test]
async fn a_released_backup_is_restored_completely() {
    for release in Release::all() {
        let Some(mut machines) = machine_of(&release) else { return };
        std::fs::remove_dir_all(machines.directory(0).join("data")).unwrap();
        release.unpack("backup.tar.gz", machines.directory(0));
        let target = machines.directory(0).join("backup").display().to_string();
        machines.run(&["backup", "verify", &target]).await.done();
        machines.run(&["backup", "drill", &target]).await.done();
        machines.run(&["backup", "restore", &target, "--config", &machines.config(0)]).await.done();
        machines.start(0, NODE).await;
        log_in(&machines, &release).await;
        all_is_there(&machines, &release.shown()).await;
        machines.stop().await;
    }
}

#[tokio::test]
async fn one_of_everything_is_there_after_a_restart_and_after_a_restore() {
    let mut machines = Machines::empty();
    machines.add("n1", "");
    let client = everything::store(&mut machines).await;
    let shown = everything::show(&machines).await;
    let target = machines.directory(0).join("backup").display().to_string();
    machines.run(&["backup", "create", &target]).await.done();
    machines.stop_node(0).await;
    if let Some(folder) = std::env::var_os(KEEP_IN) {
        Release::of(folder.into()).keep(machines.directory(0), &client, shown.clone());
    }
    machines.start(0, NODE).await;
    all_is_there(&machines, &shown).await;
    machines.stop_node(0).await;
    assert_eq!(empty_tables(&machines.directory(0).join("data")), []);

    std::fs::remove_dir_all(machines.directory(0).join("data")).unwrap();
    machines.run(&["backup", "restore", &target, "--config", &machines.config(0)]).await.done();
    machines.start(0, NODE).await;
    all_is_there(&machines, &shown).await;
    machines.stop().await;
}

/// The effect of a command must not change either: members of a cluster may apply it with different versions (I13).
#[tokio::test]
async fn commands_of_a_released_log_leave_the_records_that_they_left_then() {
    for release in Release::all() {
        for (archive, data) in [("node.tar.gz", "data"), ("killed.tar.gz", "reopened")] {
            let place = tempfile::tempdir().unwrap();
            release.unpack(archive, place.path());
            let storage = Storage::open(DataDirectory::open(&place.path().join(data)).unwrap()).unwrap();
            let (mut log, stored) = open_group(&storage, GroupId(0)).unwrap();
            let applied = *stored.applied().borrow();
            let entries = log.try_get_log_entries(0..=applied).await.unwrap();
            assert_eq!(entries.len() as u64, applied + 1, "the log is whole");

            let (_, mut again) = open_for_suite(&place.path().join("again")).unwrap();
            again.apply(futures::stream::iter(entries.into_iter().map(|entry| Ok((entry, None))))).await.unwrap();
            let differences = differences(&records(&stored), &records(&again));
            assert!(differences.is_empty(), "{archive} of {}:\n{}", release.version(), differences.join("\n"));
        }
    }
}

/// A line for each key whose records differ. Its first character names the table.
fn differences(then: &Records, now: &Records) -> Vec<String> {
    let keys: BTreeSet<&Vec<u8>> = then.keys().chain(now.keys()).collect();
    let text = |record: Option<&Vec<u8>>| record.map_or_else(|| "none".to_owned(), |it| it.escape_ascii().to_string());
    let line = |key: &Vec<u8>| {
        format!("{}\n  then {}\n  now  {}", key.escape_ascii(), text(then.get(key)), text(now.get(key)))
    };
    keys.into_iter().filter(|key| then.get(*key) != now.get(*key)).map(line).collect()
}

/// Those of [`NEWER_TABLES`] that have no record in the directory of a stopped node.
fn empty_tables(data: &Path) -> Vec<Table> {
    let storage = Storage::open(DataDirectory::open(data).unwrap()).unwrap();
    let (_, state) = open_group(&storage, GroupId(0)).unwrap();
    let records = records(&state);
    let is_empty = |table: &Table| !records.keys().any(|key| key.starts_with(&table.prefix()));
    NEWER_TABLES.iter().copied().filter(is_empty).collect()
}

fn records(state: &StateStore) -> Records {
    let mut records = BTreeMap::new();
    let add = |key: &[u8], value: &[u8]| {
        records.insert(key.to_vec(), value.to_vec());
        ControlFlow::Continue(())
    };
    state.view().unwrap().scan(&[], add).unwrap();
    records
}
