//! Pipelines, events and schedules on three nodes, through the command line.

mod data;
mod nightly;
mod noticed;
mod warned;

use quorla_client::Cause;
use quorla_client::worker::{Failure, Job, Worker};
use quorla_tests::command::Shell;
use quorla_tests::eventually::eventually;
use quorla_tests::trial::{Trial, settings};

async fn apply(shell: &Shell, toml: &str) {
    let file = tempfile::NamedTempFile::with_suffix(".toml").unwrap();
    std::fs::write(file.path(), toml).unwrap();
    shell.exits(0, &["apply", file.path().to_str().unwrap()]).await;
}

#[tokio::test]
async fn failed_events_are_delivered_again_to_that_reader_only() {
    let trial = Trial::start(settings(3)).await;
    let shell = Shell::of(&trial);
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().display();
    let read = |name| std::fs::read_to_string(directory.path().join(name)).unwrap_or_default();
    shell.exits(0, &["event", "publish", "orders", "0"]).await.has(&["no definition reads the event orders"]);
    for (name, check) in [("invoice", "test -e mended"), ("ship", "true")] {
        let command = format!("['sh', '-ec', 'cd {path}; {check}; cat >> {name}']");
        apply(&shell, &format!("name = '{name}'\nkey = '{name}'\non.event = 'orders'\ncommand = {command}")).await;
    }
    for order in ["1", "2", "3"] {
        for run in shell.exits(0, &["event", "publish", "orders", order]).await.ids() {
            trial.ended(run).await;
        }
    }
    assert_eq!(["invoice", "ship"].map(read), ["", "123"]);

    std::fs::write(directory.path().join("mended"), "").unwrap();
    let retry =
        async |flag| shell.exits(0, &["job", "retry", "--definition", "invoice", "--state", "failed", flag]).await;
    assert_eq!(retry("--dry-run").await.stdout.matches("would be retried").count(), 3);
    retry("--wait").await.has(&["retried runs: 3"]);
    retry("--wait").await.has(&["no runs left to retry"]);
    assert_eq!(["invoice", "ship"].map(read), ["123", "123"]);
    shell.exits(0, &["definition", "history", "invoice"]).await.has(&["event orders, retry of", "retried by"]);

    shell.exits(0, &["definition", "pause", "ship"]).await;
    shell.exits(0, &["event", "publish", "orders", "4"]).await.has(&["ship is paused"]);
    shell.exits(0, &["job", "wait", "last"]).await;
    shell.exits(0, &["job", "retry", "last", "--input", "5", "--wait"]).await;
    shell.exits(0, &["definition", "run", "ship", "6", "--wait"]).await;
    assert_eq!(["invoice", "ship"].map(read), ["12345", "1236"]);
    trial.replicas_agree().await;
    trial.stop().await;
}

#[tokio::test]
async fn the_wait_for_a_run_says_which_step_has_no_worker() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    apply(&shell, "name = 'shop'\nsteps = [{ name = 'pack', function = 'pack' }]").await;
    let waited = shell.exits(7, &["definition", "run", "shop", "--wait", "--timeout", "3s"]).await;
    waited.has(&["step shop/pack waits: no worker offers the function pack"]);
    trial.stop().await;
}

#[tokio::test]
async fn a_function_publishes_once_over_its_attempts_and_retries_and_does_not_start_itself() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    apply(&shell, "name = 'relay'\non.event = 'news'\nfunction = 'relay'\nattempts = 2").await;
    apply(&shell, "name = 'archive'\non.event = 'news'\ncommand = ['cat']").await;
    let worker = Worker::new(trial.cluster.options()).handle("relay", async |job: Job<u32>| {
        job.publish("news", &job.input).await?;
        job.publish("news", &job.input).await?;
        Err::<(), _>(Failure::new("not yet"))
    });
    let run = trial.client.start_run("relay", Some("7".into()), None).await.unwrap().job_id;
    let runs = async |name: &str| trial.client.definition_history(name, None).await.unwrap().runs.len();
    let retried = async {
        assert_eq!(trial.ended(run).await.attempts.len(), 2);
        assert_eq!((runs("relay").await, runs("archive").await), (1, 2));
        trial.ended(trial.client.retry(run, None).await.unwrap().job_id).await;
    };
    worker.run(retried).await.unwrap();
    assert_eq!(runs("archive").await, 2);
    assert_eq!(shell.exits(0, &["job", "logs", "archive", "-f"]).await.stdout, "7");
    trial.stop().await;
}

#[tokio::test]
async fn a_schedule_tells_runs_their_due_time_and_can_be_paused_rolled_back_and_removed() {
    let trial = Trial::start(settings(3)).await;
    let shell = Shell::of(&trial);
    let tick = |line: &str| {
        let command = "['sh', '-c', 'date -d $QUORLA_DUE +%s000']";
        format!("name = 'tick'\non = {{ schedule = '{line}', timezone = 'Europe/Berlin' }}\ncommand = {command}")
    };
    apply(&shell, &tick("* * * * * *")).await;
    let history = async || trial.client.definition_history("tick", None).await.unwrap().runs;
    for run in eventually("it runs twice", async || Some(history().await).filter(|runs| runs.len() >= 2)).await {
        let printed = shell.exits(0, &["job", "logs", "-f", &run.job.id.to_string()]).await;
        assert_eq!(run.cause, Cause::Schedule { due_ms: printed.stdout.trim().parse().unwrap() });
    }

    shell.exits(0, &["definition", "pause", "tick", "--reason", "too often"]).await;
    shell.exits(0, &["definition", "list"]).await.has(&["tick\t1\tschedule * * * * * * (Europe/Berlin)\tpaused"]);
    apply(&shell, &tick("30 2 * * *")).await;
    let year = shell.exits(0, &["schedule", "next", "tick", "--count", "372"]).await;
    year.has(&["02:30:00+01:00", "01:30:00Z", "02:30:00+02:00", "00:30:00Z", "tick is paused"]);
    let remarks = year.stdout.lines().skip(1).filter(|row| !row.ends_with("\t-")).count();
    assert!((2..10).contains(&remarks), "the clocks change twice a year: {}", year.stdout);

    let shown = shell.exits(0, &["definition", "info", "tick"]).await;
    shown.has(&["# reason: too often", "30 2 * * *"]);
    apply(&shell, &shown.stdout).await;
    shell.exits(0, &["definition", "rollback", "tick", "--dry-run"]).await.has(&["from version 2 to 1"]);
    shell.exits(0, &["definition", "rollback", "tick"]).await.has(&["version\t3"]);
    shell.exits(0, &["definition", "info", "tick", "2"]).await.has(&["# version: 2 of 3"]);
    shell.exits(0, &["definition", "resume", "tick"]).await.has(&["state\tactive", "next run"]);
    shell.exits(0, &["definition", "history", "tick"]).await.has(&["a rollback to 1", "resumed", "schedule, due"]);
    shell.exits(0, &["definition", "remove", "tick"]).await;
    shell.exits(3, &["definition", "run", "tick"]).await;
    trial.replicas_agree().await;
    trial.stop().await;
}
