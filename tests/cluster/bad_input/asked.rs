//! Commands that ask for something that can't be.

use std::ffi::OsStr;
use std::net::UdpSocket;
use std::os::unix::ffi::OsStrExt as _;

use quorla_client::limits::{LABELS_MAX, STDIN_BYTES_MAX};
use quorla_tests::command::Shell;
use quorla_tests::trial::{Trial, settings};

use super::said::Said;

/// A cluster of one node, and a person at a terminal.
struct Terminal {
    trial: Trial,
    shell: Shell,
}

impl Terminal {
    async fn open() -> Self {
        let trial = Trial::start(settings(1)).await;
        Self { shell: Shell::of(&trial), trial }
    }

    async fn run(&self, arguments: &[&str]) -> Said {
        self.run_with(arguments, b"").await
    }

    async fn run_with(&self, arguments: &[&str], stdin: &[u8]) -> Said {
        Said::by(&mut self.shell.run(arguments), stdin).await
    }

    /// Submits a job and gives its id, which is all that a script is told.
    async fn submit(&self, arguments: &[&str]) -> String {
        self.run(&[&["job", "submit"], arguments].concat()).await.done().to_owned()
    }

    async fn jobs(&self) -> Vec<String> {
        let listed = self.run(&["job", "list", "-o", "id"]).await;
        listed.done().lines().map(str::to_owned).collect()
    }
}

#[tokio::test]
async fn what_is_asked_wrongly_is_refused_with_its_code_and_nothing_is_submitted() {
    let terminal = Terminal::open().await;
    let job = terminal.submit(&["--", "true"]).await;
    wrong_flags(&terminal).await;
    wrong_lines(&terminal).await;
    too_much(&terminal).await;
    unknown_jobs(&terminal, &job).await;
    assert_eq!(terminal.jobs().await, [job]);
    terminal.trial.stop().await;
}

async fn wrong_flags(terminal: &Terminal) {
    let rows: [(&[&str], &[&str]); 6] = [
        (&["--attempt-timeout", "5parsecs"], &["5parsecs", "250ms, 3s, 10m, 2h or 7d"]),
        (&["--job-timeout", "5"], &["\"5\" is not a duration"]),
        (&["--memory", "5KB"], &["\"5KB\" is not a size", "did you mean 5KiB?"]),
        (&["--cpu", "many"], &["\"many\" is not a number of CPUs"]),
        (&["--priority", "101"], &["write a whole number from 0 to 100"]),
        (&["--label", "a"], &["name=value"]),
    ];
    for (flags, words) in rows {
        let arguments = [&["job", "submit"], flags, &["--", "true"]].concat();
        terminal.run(&arguments).await.refused(2, "usage", words);
    }
    terminal.run(&["job", "list", "--state", "runing"]).await.refused(2, "usage", &["similar value exists: 'running'"]);
    terminal.run(&["job", "frobnicate"]).await.refused(2, "usage", &["frobnicate"]);
}

async fn wrong_lines(terminal: &Terminal) {
    let good = r#"{"command": ["true"]}"#;
    let rows: [(&str, &str, &[&str]); 5] = [
        (
            r#"{"command": ["true"], "prioritty": 3}"#,
            "unknown_field",
            &["line 2, column 33: unknown field `prioritty`; did you mean `priority`?"],
        ),
        (r#"{"command": ["true"]"#, "invalid_request", &["line 2, column 20"]),
        (r#"["true"]"#, "invalid_request", &["line 2, column 1: a job is an object, not a list"]),
        (r#"{"command": []}"#, "invalid_request", &["line 2: ", "the command is empty"]),
        (
            r#"{"command": ["true"], "retry": {"attempts_max": 0}}"#,
            "invalid_request",
            &["line 2: ", "attempts_max is 0"],
        ),
    ];
    for (wrong, code, words) in rows {
        let lines = format!("{good}\n{wrong}\n{good}\n");
        let said = terminal.run_with(&["job", "submit", "--from-file", "-"], lines.as_bytes()).await;
        said.refused(2, code, words);
        said.refused(2, code, &["1 line is wrong, and nothing was submitted"]);
    }
    let missing = terminal.run(&["job", "submit", "--from-file", "/nowhere/jobs"]).await;
    missing.refused(1, "local_failure", &["open /nowhere/jobs: No such file"]);
}

async fn too_much(terminal: &Terminal) {
    let labels: Vec<String> = (0..=LABELS_MAX).map(|number| format!("--label=l{number}=v")).collect();
    let labels: Vec<&str> = labels.iter().map(String::as_str).collect();
    let many = [&["job", "submit"], labels.as_slice(), &["--", "true"]].concat();
    terminal.run(&many).await.refused(8, "limit_exceeded", &["labels", &LABELS_MAX.to_string()]);

    let input = vec![b'1'; STDIN_BYTES_MAX + 1];
    let said = terminal.run_with(&["event", "publish", "large", "-"], &input).await;
    said.refused(8, "limit_exceeded", &["stdin bytes", &STDIN_BYTES_MAX.to_string()]);
}

async fn unknown_jobs(terminal: &Terminal, job: &str) {
    for verb in ["info", "wait", "cancel", "retry", "logs", "history"] {
        let absent = terminal.run(&["job", verb, "zzzzzzzzzzzz"]).await;
        absent.refused(3, "not_found", &["zzzzzzzzzzzz", "quorla job list"]);
    }
    let absent = terminal.run(&["job", "logs", job, "--attempt", "7"]).await;
    absent.refused(3, "not_found", &["no attempt 7", "quorla job history"]);
}

#[tokio::test]
async fn every_outcome_has_the_exit_code_of_the_table() {
    let terminal = Terminal::open().await;
    let slow = terminal.submit(&["--", "sleep", "600"]).await;
    let waited = terminal.run(&["job", "wait", &slow, "--timeout", "1ms"]).await;
    waited.refused(7, "wait_timed_out", &[&slow, "within 1 ms"]);
    terminal.run(&["job", "retry", &slow]).await.refused(5, "job_has_not_ended", &["Cancel it first"]);
    terminal.run(&["job", "cancel", &slow]).await.done();
    assert_eq!(terminal.run(&["job", "wait", &slow]).await.exit, 11);
    terminal.run(&["job", "cancel", &slow]).await.refused(5, "job_has_ended", &["has been cancelled"]);

    let failing = terminal.submit(&["--", "false"]).await;
    assert_eq!(terminal.run(&["job", "wait", &failing]).await.exit, 10);
    let late = terminal.submit(&["--job-timeout", "1ms", "--", "sleep", "600"]).await;
    assert_eq!(terminal.run(&["job", "wait", &late]).await.exit, 12);
    let shown = terminal.run(&["job", "info", &late]).await;
    assert!(shown.done().contains("it took longer than its job timeout of 1 ms"), "{shown:?}");
    let fine = terminal.submit(&["--idempotency-key", "once", "--", "true"]).await;
    assert_eq!(terminal.run(&["job", "wait", &fine]).await.exit, 0);
    assert_eq!(terminal.run(&["job", "wait", &fine, &late, &failing]).await.exit, 12, "the first that did not succeed");

    assert_eq!(terminal.submit(&["--idempotency-key", "once", "--", "true"]).await, fine);
    let other = terminal.run(&["job", "submit", "--idempotency-key", "once", "--", "false"]).await;
    other.refused(5, "idempotency_conflict", &[&fine, "Use another key"]);
    let other = terminal.run(&["job", "run", "--idempotency-key", "once", "--", "false"]).await;
    other.refused(125, "idempotency_conflict", &[&fine]);
    ambiguous_prefix(&terminal).await;
    terminal.trial.stop().await;
}

#[tokio::test]
async fn a_name_means_the_newest_job_that_has_it_unless_a_change_could_hit_another() {
    let terminal = Terminal::open().await;
    let id = async |text: &str| terminal.run(&["job", "info", text, "-o", "id"]).await.done().trim().to_owned();
    let ended = terminal.submit(&["--name", "build", "--", "true"]).await;
    assert_eq!(terminal.run(&["job", "wait", "build"]).await.exit, 0);
    assert_eq!(id("build").await, ended);
    let first = terminal.submit(&["--name", "build", "--", "sleep", "600"]).await;
    terminal.submit(&["--name", "building", "--", "true"]).await;
    assert_eq!(id("build").await, first);
    let second = terminal.submit(&["--name", "build", "--", "sleep", "600"]).await;
    assert_eq!(id("build").await, second);
    terminal.run(&["job", "cancel", "build"]).await.refused(2, "prefix_ambiguous", &[&first, &second, "Give the id"]);
    terminal.run(&["job", "cancel", &first]).await.done();
    assert_eq!(terminal.run(&["job", "wait", &first]).await.exit, 11);
    terminal.run(&["job", "cancel", "build"]).await.done();
    assert_eq!(terminal.run(&["job", "wait", "build"]).await.exit, 11, "the other one");

    let array =
        terminal.run(&["array", "submit", "--name", "a/b", "--tasks", "0-1", "--", "true"]).await.done().to_owned();
    assert_eq!(id("a/b/1").await, format!("{}/1", array.trim()));

    let prefix = &ended[..10];
    terminal.submit(&["--name", prefix, "--", "sleep", "600"]).await;
    assert_eq!(id(prefix).await, ended, "an id comes before a name");
    terminal.run(&["job", "retry", prefix]).await.refused(2, "prefix_ambiguous", &[&ended]);
    terminal.trial.stop().await;
}

#[tokio::test]
async fn a_text_that_fits_two_jobs_is_refused() {
    let terminal = Terminal::open().await;
    let unrelated = terminal.submit(&["--", "sleep", "600"]).await;
    let word = &unrelated[..6];
    let named = terminal.submit(&["--name", word, "--", "true"]).await;
    assert_eq!(terminal.run(&["job", "wait", &named]).await.exit, 0);
    for verb in ["cancel", "pause", "retry", "info", "logs", "wait"] {
        terminal.run(&["job", verb, word]).await.refused(2, "prefix_ambiguous", &[&unrelated, &named]);
    }
    terminal.run(&["job", "info", &format!("{word}/step")]).await.refused(2, "prefix_ambiguous", &[&named]);
    terminal.run(&["job", "submit", "--after", word, "--", "true"]).await.refused(2, "prefix_ambiguous", &[&named]);
    terminal.run(&["file", "list", word]).await.refused(2, "prefix_ambiguous", &[&named]);
    assert_eq!(terminal.run(&["job", "info", &unrelated[..7], "-o", "id"]).await.done().trim(), unrelated);

    // Only an array has tasks, so this is a name alone.
    let name = format!("{}/1", &unrelated[..7]);
    let numbered = terminal.submit(&["--name", &name, "--", "true"]).await;
    assert_eq!(terminal.run(&["job", "info", &name, "-o", "id"]).await.done().trim(), numbered);
    let array = terminal.run(&["array", "submit", "--name", "web", "--tasks", "0-1", "--", "sleep", "600"]).await;
    let instance = terminal.submit(&["--name", "web/1", "--", "true"]).await;
    terminal.run(&["job", "cancel", "web/1"]).await.refused(2, "prefix_ambiguous", &[array.done().trim(), &instance]);
    terminal.trial.stop().await;
}

#[tokio::test]
async fn a_job_starts_after_another_one_or_is_skipped_and_says_so() {
    let terminal = Terminal::open().await;
    let directory = tempfile::tempdir().unwrap();
    let submit = async |after: &str| terminal.submit(&["--after", after, "--", "true"]).await;
    let end = directory.path().join("end");
    let fails = format!("until test -e {}; do sleep 0.05; done; exit 3", end.display());
    let build = terminal.submit(&["--name", "build", "--", "sh", "-c", &fails]).await;
    let [install, tell, clean_up] = [submit("build").await, submit("build:failure").await, submit("build:end").await];
    let explained = terminal.run(&["job", "explain", &install]).await;
    assert!(explained.done().contains(&format!("it waits until job {build} has succeeded")), "{explained:?}");
    std::fs::write(end, "").unwrap();
    for (job, exit) in [(&install, 11), (&tell, 0), (&clean_up, 0)] {
        assert_eq!(terminal.run(&["job", "wait", job]).await.exit, exit);
    }
    let shown = terminal.run(&["job", "info", &install]).await;
    let why = format!("it was skipped, because job {build} did not succeed");
    assert!(shown.done().contains("skipped") && shown.done().contains(&why), "{shown:?}");
    let retried = terminal.run(&["job", "retry", &install]).await;
    assert!(retried.exit == 2 && format!("{retried:?}").contains("--ignore-after"), "{retried:?}");
    assert_eq!(terminal.run(&["job", "retry", "--ignore-after", &install]).await.exit, 0);
    let unknown = "0123456789abcdef-0123456789";
    let refused = terminal.run(&["job", "submit", "--after", unknown, "--", "true"]).await;
    refused.refused(3, "not_found", &[unknown]);
    terminal.trial.stop().await;
}

/// Thirty-three ids begin with thirty-two letters.
async fn ambiguous_prefix(terminal: &Terminal) {
    let lines = "{\"command\": [\"true\"]}\n".repeat(33);
    terminal.run_with(&["job", "submit", "--from-file", "-"], lines.as_bytes()).await.done();
    let jobs = terminal.jobs().await;
    let sharing = |letter: char| jobs.iter().filter(move |job| job.starts_with(letter)).collect::<Vec<_>>();
    let letter = jobs.iter().filter_map(|job| job.chars().next()).find(|letter| sharing(*letter).len() > 1).unwrap();
    let said = terminal.run(&["job", "info", &letter.to_string()]).await;
    said.refused(2, "prefix_ambiguous", &["jobs begin with it", "Give more characters"]);
    let listed = |job: &&String| said.stderr.lines().any(|line| line.trim_start().starts_with(job.as_str()));
    assert!(sharing(letter).iter().filter(|job| listed(job)).count() > 1, "candidates: {said:?}");
    let whole = sharing(letter)[0];
    assert!(terminal.run(&["job", "info", whole]).await.done().contains(whole.as_str()));
}

#[tokio::test]
async fn a_cluster_that_can_not_be_reached_or_trusted_is_told_apart() {
    let terminal = Terminal::open().await;
    // It is bound and never answers.
    let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
    let nobody = silent.local_addr().unwrap().to_string();
    let said = Said::by(terminal.shell.run(&["job", "list"]).env("QUORLA_ADDR", &nobody), b"").await;
    said.refused(6, "unavailable", &[&nobody]);

    let strangers = tempfile::tempdir().unwrap();
    let now_ms = quorla_client::clock::wall_ms();
    let foreign = quorla_node::identity::write_dev_cluster(strangers.path(), &["n1"], &["me"], now_ms).unwrap();
    let ca = &foreign.clients[0].files.ca;
    let said = Said::by(terminal.shell.run(&["job", "list"]).env("QUORLA_CA_CERT", ca), b"").await;
    said.refused(4, "handshake_refused", &["UnknownIssuer", "ask for a new token"]);
    let said = Said::by(terminal.shell.run(&["job", "list"]).env("QUORLA_CA_CERT", "/nowhere/ca.crt"), b"").await;
    said.refused(1, "setup", &["/nowhere/ca.crt", "QUORLA_CA_CERT"]);

    let said = Said::by(terminal.shell.run(&["job", "list"]).env("QUORLA_PROFILE", "nobodys"), b"").await;
    said.refused(6, "no_profile", &["there is no profile nobodys", "quorla dev"]);
    // Left out, it would lead to the cluster of the profile.
    let latin = OsStr::from_bytes(b"caf\xe9:4000");
    let said = Said::by(terminal.shell.run(&["job", "list"]).env("QUORLA_ADDR", latin), b"").await;
    said.refused(6, "no_profile", &["QUORLA_ADDR is not UTF-8"]);
    terminal.trial.stop().await;
}
