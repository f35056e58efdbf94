//! The command line as a person meets it: `job run` with the job's output, its exit code, its input and Ctrl-C; commands
//! about several jobs; a look that is repeated; results as a program reads them; functions, and what a shell completes.

use std::process::{Output, Stdio};

use quorla_client::worker::{Failure, Job, Worker};
use quorla_client::{JobId, JobRequest, JobState};
use quorla_tests::children;
use quorla_tests::command::{Shell, send_signal};
use quorla_tests::eventually::eventually;
use quorla_tests::trial::{Trial, settings};
use rustix::process::Signal;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};

#[tokio::test]
async fn job_run_is_as_good_as_running_the_command_here() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    prints_what_the_job_prints(&shell).await;
    exits_as_the_job_did(&shell).await;
    pipes_its_input_to_the_job(&shell).await;
    tells_one_attempt_from_the_next(&shell).await;
    waits_no_longer_than_it_is_told(&shell).await;
    says_in_the_end_what_it_waited_for(&shell).await;
    trial.stop().await;
}

async fn run(shell: &Shell, command: &[&str]) -> Output {
    shell.run(&[&["job", "run", "--"], command].concat()).output().await.unwrap()
}

async fn prints_what_the_job_prints(shell: &Shell) {
    let output = run(shell, &["sh", "-c", "echo hi; echo oh >&2"]).await;
    assert_eq!((output.stdout.as_slice(), output.status.code()), (b"hi\n".as_slice(), Some(0)), "{output:?}");
    assert_eq!(String::from_utf8_lossy(&output.stderr), "oh\n");
}

async fn exits_as_the_job_did(shell: &Shell) {
    for (script, code) in [("exit 0", 0), ("exit 7", 7), ("exit 255", 255), ("kill -KILL $$", 137)] {
        assert_eq!(run(shell, &["sh", "-c", script]).await.status.code(), Some(code), "{script}");
    }
    let missing = run(shell, &["no-such-program-anywhere"]).await;
    assert_eq!(missing.status.code(), Some(127), "{missing:?}");
    let not_executable = run(shell, &["/etc/passwd"]).await;
    assert_eq!(not_executable.status.code(), Some(126), "{not_executable:?}");
}

async fn pipes_its_input_to_the_job(shell: &Shell) {
    let counted = |output: &Output| assert_eq!(output.stdout.trim_ascii(), b"100000", "{output:?}");
    counted(&piped(shell, &["job", "run", "--", "wc", "-c"]).await);
    let submitted = piped(shell, &["job", "submit", "--stdin", "--wait", "--", "wc", "-c"]).await;
    assert_eq!(submitted.status.code(), Some(0), "{submitted:?}");
    counted(&shell.run(&["job", "logs", "last"]).output().await.unwrap());
}

async fn piped(shell: &Shell, arguments: &[&str]) -> Output {
    let mut piped = shell.run(arguments).stdin(Stdio::piped()).spawn().unwrap();
    let mut input = piped.stdin.take().unwrap();
    input.write_all(&vec![b'x'; 100_000]).await.unwrap();
    drop(input);
    piped.wait_with_output().await.unwrap()
}

async fn tells_one_attempt_from_the_next(shell: &Shell) {
    let fails_once = "echo $QUORLA_ATTEMPT; exit $((2 - QUORLA_ATTEMPT))";
    let run = async |flags: &[&str], script: &str| {
        let words =
            [["job", "run", "--attempts", "2", "--backoff", "1ms"].as_slice(), flags, &["--", "sh", "-c", script]]
                .concat();
        shell.run(&words).output().await.unwrap()
    };
    let output = run(&[], "seq $QUORLA_ATTEMPT; exit $((2 - QUORLA_ATTEMPT))").await;
    assert_eq!((output.stdout.as_slice(), output.status.code()), (b"1\n2\n".as_slice(), Some(0)), "{output:?}");
    let output = run(&[], fails_once).await;
    assert_eq!((output.stdout.as_slice(), output.status.code()), (b"1\n".as_slice(), Some(125)), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("--all-attempts"), "{output:?}");
    let output = run(&["--all-attempts"], fails_once).await;
    assert_eq!((output.stdout.as_slice(), output.status.code()), (b"1\n2\n".as_slice(), Some(0)), "{output:?}");
    assert_eq!(String::from_utf8_lossy(&output.stderr), "quorla: the output of attempt 2 begins\n");
}

async fn waits_no_longer_than_it_is_told(shell: &Shell) {
    let output = shell.run(&["job", "run", "--timeout", "3s", "--", "sleep", "600"]).output().await.unwrap();
    let words = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(125) && words.contains("code: wait_timed_out"), "{output:?}");
    let cancelled = shell.run(&["job", "cancel", "last"]).output().await.unwrap();
    assert_eq!(cancelled.status.code(), Some(0), "the job goes on: {cancelled:?}");
}

async fn says_in_the_end_what_it_waited_for(shell: &Shell) {
    let waits = ["--timeout", "1s", "--cpu", "1000", "--", "true"];
    for (command, code) in [(["job", "run"].as_slice(), 125), (&["job", "submit", "--wait"], 7)] {
        let output = shell.run(&[command, &waits].concat()).output().await.unwrap();
        let words = String::from_utf8_lossy(&output.stderr);
        let why = "no node can take it now: too small for its CPU (1); it will wait forever";
        assert!(output.status.code() == Some(code) && words.contains(why), "{words}");
        assert!(words.contains("quorla job cancel ") && !words.contains("longer --timeout"), "{words}");
    }
}

#[tokio::test]
async fn job_run_says_why_its_job_waits() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let mut waiting = shell.run(&["job", "run", "--constraint", "gpu=yes", "--", "true"]).spawn().unwrap();
    let mut lines = BufReader::new(waiting.stderr.take().unwrap()).lines();
    let said = lines.next_line().await.unwrap().unwrap();
    assert!(said.contains("no node can take it now: label gpu does not fit (1)"), "{said}");
    send_signal(waiting.id().unwrap(), Signal::INT);
    assert_eq!(waiting.wait().await.unwrap().code(), Some(130));
    trial.stop().await;
}

#[tokio::test]
async fn control_c_cancels_the_job_and_its_child_is_gone() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let mark = format!("MARK={}", trial.cluster.directory().display());
    let run = ["job", "run", "--env", &mark, "--", "sleep", "600"];
    let waiting = shell.run(&run).spawn().unwrap();
    let of_the_job = || children::having(std::slice::from_ref(&mark));
    eventually("the job's child runs", async || of_the_job().first().copied()).await;

    send_signal(waiting.id().unwrap(), Signal::INT);
    let output = waiting.wait_with_output().await.unwrap();
    assert_eq!(output.status.code(), Some(130), "{output:?}");
    assert_eq!(of_the_job(), Vec::<u32>::new(), "a job that has ended has no child");
    trial.stop().await;
}

async fn submit(trial: &Trial, command: [&str; 2]) -> JobId {
    trial.client.submit(JobRequest::new(command)).await.unwrap().job_id
}

#[tokio::test]
async fn one_job_that_has_ended_keeps_no_other_from_being_cancelled() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let ended = submit(&trial, ["echo", "hi"]).await;
    trial.ended(ended).await;
    let lasting = [submit(&trial, ["sleep", "600"]).await, submit(&trial, ["sleep", "600"]).await];
    let ids = [ended, lasting[0], lasting[1]].map(|job| job.to_string());
    let output = shell.run(&["job", "cancel", &ids[0], &ids[1], &ids[2], "-o", "json"]).output().await.unwrap();
    assert_eq!(output.status.code(), Some(5), "{output:?}");
    let document: Value = serde_json::from_slice(&output.stdout).unwrap();
    let cancelled: Vec<&str> = document.as_array().unwrap().iter().filter_map(|row| row["job_id"].as_str()).collect();
    assert_eq!(cancelled, ids[1..]);
    let words = String::from_utf8_lossy(&output.stderr);
    assert!(words.contains("1 of 3 failed") && words.contains(&ids[0]), "{words}");
    for job in lasting {
        assert_eq!(trial.ended(job).await.state, JobState::Cancelled);
    }
    reads_line_by_line(&shell, &ids[0]).await;
    reads_page_by_page(&shell, &ids).await;
    looks_again(&shell).await;
    gives_its_data_in_every_form(&shell).await;
    completes_what_there_is(&shell, &ended.short()).await;
    trial.stop().await;
}

/// Commands that print data, and what their JSON is: a list, or a field of it.
const DATA: [(&[&str], &str); 16] = [
    (&["cluster", "status"], "nodes"),
    (&["cluster", "members"], "members"),
    (&["cluster", "voters"], "members"),
    (&["cluster", "ca"], "roots"),
    (&["node", "list"], ""),
    (&["node", "info", "n1"], "running"),
    (&["queue", "list"], "queues"),
    (&["worker", "list"], ""),
    (&["token", "list"], ""),
    (&["profile", "list"], ""),
    (&["profile", "show"], "addresses"),
    (&["job", "list"], "jobs"),
    (&["job", "info", "last"], "attempts"),
    (&["job", "explain", "last"], "nodes"),
    (&["job", "history", "last"], "events"),
    (&["top"], "queues"),
];

async fn gives_its_data_in_every_form(shell: &Shell) {
    // There is a `last` from here on.
    assert!(shell.run(&["job", "submit", "--wait", "--", "true"]).output().await.unwrap().status.success());
    for (command, list) in DATA {
        let printed = async |form: &str| {
            let output = shell.run(&[command, &["-o", form]].concat()).output().await.unwrap();
            assert!(output.status.success(), "{command:?} {form}: {output:?}");
            String::from_utf8(output.stdout).unwrap()
        };
        let json: Value = serde_json::from_str(&printed("json").await).unwrap();
        let found = if list.is_empty() { &json } else { &json[list] };
        assert!(found.is_array(), "{command:?}: {json}");
        let yaml: Value = serde_saphyr::from_str(&printed("yaml").await).unwrap();
        assert_eq!(yaml.is_array(), json.is_array(), "{command:?}: {yaml}");
        let lines = printed("jsonl").await;
        assert!(lines.lines().all(|line| serde_json::from_str::<Value>(line).is_ok()), "{command:?}: {lines}");
    }
}

async fn completes_what_there_is(shell: &Shell, job: &str) {
    for (words, expected) in [(["node", "info", "n"], "n1"), (["job", "info", ""], job)] {
        // A shell is told nothing where the answer would take long.
        eventually("the cluster answers at once", async || {
            let mut asking = shell.run(&[&["--", "quorla"][..], &words].concat());
            let asking = asking.env("QUORLA_COMPLETE", "bash").env("_CLAP_COMPLETE_INDEX", "3");
            let output = asking.output().await.unwrap();
            String::from_utf8(output.stdout).unwrap().lines().find(|line| *line == expected).map(str::to_owned)
        })
        .await;
    }
}

async fn reads_line_by_line(shell: &Shell, job: &str) {
    let output = shell.run(&["job", "history", job, "-o", "jsonl"]).output().await.unwrap();
    let lines: Vec<Value> = output
        .stdout
        .split(|byte| *byte == b'\n')
        .filter(|line| !line.is_empty())
        .map(|line| serde_json::from_slice(line).unwrap())
        .collect();
    assert_eq!(lines[0]["event"]["kind"], "job_submitted", "{lines:?}");
    let ended = lines.iter().find(|line| line["event"]["kind"] == "attempt_ended").unwrap();
    assert_eq!(
        (&ended["event"]["exit_code"], &ended["event"]["detail"]),
        (&0.into(), &"succeeded".into()),
        "{lines:?}"
    );
    assert!(ended["event"]["fence"].is_u64() && ended["event"]["node"].is_string(), "{lines:?}");
    assert_eq!(lines.last().unwrap()["attempt"]["number"], 1, "{lines:?}");
}

async fn reads_page_by_page(shell: &Shell, submitted: &[String]) {
    let mut cursor: Option<String> = None;
    let mut listed = Vec::new();
    for _ in submitted {
        let mut arguments = vec!["job", "list", "-o", "json", "--limit", "1"];
        arguments.extend(cursor.iter().flat_map(|cursor| ["--cursor", cursor]));
        let output = shell.run(&arguments).output().await.unwrap();
        let page: Value = serde_json::from_slice(&output.stdout).unwrap();
        listed.extend(page["jobs"][0]["id"].as_str().map(str::to_owned));
        cursor = page["next"].as_str().map(str::to_owned);
    }
    assert_eq!(cursor, None, "that was all");
    listed.sort();
    let mut expected = submitted.to_vec();
    expected.sort();
    assert_eq!(listed, expected);
}

async fn looks_again(shell: &Shell) {
    for command in [["node", "list"], ["cluster", "status"], ["job", "list"]] {
        let mut watching = shell.run(&[command[0], command[1], "--watch=10ms", "-o", "id"]).spawn().unwrap();
        let mut lines = BufReader::new(watching.stdout.take().unwrap()).lines();
        let mut seen = Vec::new();
        // One look at this cluster has fewer lines than that.
        while seen.len() < 8 {
            seen.push(lines.next_line().await.unwrap().unwrap());
        }
        assert!(seen[1..].contains(&seen[0]), "{command:?}: {seen:?}");
        watching.kill().await.unwrap();
    }
}

#[tokio::test]
async fn a_function_is_called_as_if_it_were_here() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let double = |job: Job<u64>| async move {
        if job.input == 0 { Err(Failure::with_code(7, "there is nothing to double")) } else { Ok(2 * job.input) }
    };
    let (stop, stopped) = tokio::sync::oneshot::channel::<()>();
    let worker = Worker::new(trial.cluster.options()).name("doubler").slots(2).handle("double", double);
    let working = tokio::spawn(worker.run(async {
        stopped.await.ok();
    }));

    let called = shell.run(&["call", "double", "21"]).output().await.unwrap();
    assert_eq!((called.stdout.as_slice(), called.status.code()), (b"42".as_slice(), Some(0)), "{called:?}");
    let failed = shell.run(&["call", "double", "0"]).output().await.unwrap();
    let words = String::from_utf8_lossy(&failed.stderr);
    assert!(failed.status.code() == Some(7) && words.contains("there is nothing to double"), "{failed:?}");
    let mut told = shell.run(&["event", "tail", "--job", "last", "--from", "oldest", "-o", "jsonl"]).spawn().unwrap();
    let mut events = BufReader::new(told.stdout.take().unwrap()).lines();
    let first: Value = serde_json::from_str(&events.next_line().await.unwrap().unwrap()).unwrap();
    assert_eq!(first["kind"], "job_submitted", "{first}");
    told.kill().await.unwrap();
    let workers = shell.run(&["worker", "list"]).output().await.unwrap();
    assert!(String::from_utf8_lossy(&workers.stdout).contains("\ndoubler\topen\tn1\t"), "{workers:?}");

    stop.send(()).unwrap();
    working.await.unwrap().unwrap();
    trial.stop().await;
}
