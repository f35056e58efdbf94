//! Scripts that are cancelled in the middle of a step, retried from a step, and exported.

use quorla_client::{JobId, JobPhase, JobState, StepKind, StepView};
use quorla_tests::command::Shell;
use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::trial::{Trial, settings};
use serde_json::{Value, json};

use super::{script, times};

async fn step_where(trial: &Trial, job: JobId, fits: impl Fn(&StepView) -> bool) -> JobId {
    eventually("there is such a step", async || {
        trial.client.steps(job, 0).await.unwrap().steps.iter().find(|step| fits(step)).map(|step| step.job.id)
    })
    .await
}

#[tokio::test]
async fn a_booking_in_progress_is_undone_after_a_cancel_and_a_failed_undo_is_reported() {
    let trial = Trial::start(settings(1)).await;
    let directory = tempfile::tempdir().unwrap();
    let shell = Shell::of(&trial);
    let log = directory.path().join("log");
    let lines = r#"quorla step book --undo 'echo "unbook $(cat)" >> "$LOG"; test -e "$LOG.fixed"' -- \
        sh -c 'echo book >> "$LOG"; until test -e "$LOG.go"; do sleep 0.05; done; echo 17'"#;
    let job = trial.client.submit(script(&log, lines)).await.unwrap().job_id;
    eventually_holds("the booking has begun", async || times(&log, "book") == 1).await;
    shell.exits(0, &["job", "cancel", &job.to_string()]).await;
    let book = step_where(&trial, job, |step| step.kind == StepKind::Job).await;
    eventually_holds("the booking is no longer needed", async || {
        trial.client.info(book).await.unwrap().reason.is_some()
    })
    .await;
    std::fs::write(log.with_extension("go"), "").unwrap();
    let view = trial.ended(job).await;
    assert_eq!((view.state, times(&log, "unbook 17")), (JobState::Cancelled, 1));
    let undo = step_where(&trial, job, |step| step.kind == StepKind::Undo).await;
    let message = view.failure.unwrap().message;
    assert!(message.ends_with(&format!("the undo of the step book failed, see job {undo}")), "{message}");
    let help = format!("quorla job retry {}", undo.short());
    shell.exits(0, &["job", "list", "--stuck"]).await.has(&["the undo of the step book failed", &help]);
    std::fs::write(log.with_extension("fixed"), "").unwrap();
    shell.exits(0, &["job", "retry", &undo.to_string(), "--wait"]).await;
    assert_eq!((times(&log, "unbook 17"), trial.client.stuck().await.unwrap().groups), (2, vec![]));
    let reason = trial.client.info(job).await.unwrap().reason.unwrap();
    assert!(reason.ends_with("the step book was undone later, by a retry of its undo"), "{reason}");
    assert_eq!(step_where(&trial, job, |step| step.is_mended).await, undo);

    let lines = r#"quorla step hold --attempt-timeout 50ms --undo 'echo release >> "$LOG"' -- sleep 600"#;
    let job = trial.client.submit(script(&log, lines)).await.unwrap().job_id;
    assert!(trial.ended(job).await.failure.unwrap().message.contains("it is unknown whether it has taken effect"));
    let undo = trial.client.stuck().await.unwrap().groups[0].job.unwrap();
    shell.exits(0, &["job", "cancel", &undo.to_string()]).await;
    assert_eq!((times(&log, "release"), trial.client.stuck().await.unwrap().groups), (0, vec![]));
    trial.stop().await;
}

#[tokio::test]
async fn a_failure_that_a_script_has_acted_on_is_not_run_again_by_a_retry() {
    let trial = Trial::start(settings(1)).await;
    let directory = tempfile::tempdir().unwrap();
    let log = directory.path().join("log");
    let lines = r#"quorla step kept -- sh -c 'echo kept >> "$LOG"; exit 7' || echo "code $?" >> "$LOG"
        quorla step plain -- sh -c 'echo plain >> "$LOG"; test -e "$LOG.fixed"'"#;
    let job = trial.client.submit(script(&log, lines)).await.unwrap().job_id;
    assert_eq!(trial.ended(job).await.state, JobState::Failed);
    let codes = times(&log, "code 7");
    std::fs::write(log.with_extension("fixed"), "").unwrap();
    Shell::of(&trial)
        .exits(0, &["job", "retry", &job.to_string(), "--wait"])
        .await
        .has(&["acted on the failure of kept"]);
    assert_eq!((times(&log, "kept"), times(&log, "plain")), (1, 2));
    assert!(times(&log, "code 7") > codes, "the retry gets the recorded exit code");
    trial.stop().await;
}

#[tokio::test]
async fn a_script_that_leaves_its_record_stops_until_a_person_decides() {
    let trial = Trial::start(settings(1)).await;
    let directory = tempfile::tempdir().unwrap();
    let shell = Shell::of(&trial);
    let log = directory.path().join("log");
    let lines = r#"order=$(cat "$LOG.order")
        quorla step charge -- sh -c 'echo charge >> "$LOG"' "$order"
        quorla step "mail-$order" -- sh -c 'echo mail >> "$LOG"'
        quorla ask 'Ship?'"#;
    std::fs::write(log.with_extension("order"), "7").unwrap();
    let job = trial.client.submit(script(&log, lines)).await.unwrap().job_id;
    let ship = step_where(&trial, job, |step| step.name == "Ship").await;
    eventually_holds("it waits", async || trial.client.info(job).await.unwrap().phase == Some(JobPhase::Waiting)).await;
    std::fs::write(log.with_extension("order"), "8").unwrap();
    trial.client.answer(ship, "yes").await.unwrap();
    for (why, answer) in
        [("The step charge differs", "use-recorded"), ("passed over recorded steps: mail-7", "continue")]
    {
        let says = async || trial.client.info(job).await.unwrap().reason.is_some_and(|reason| reason.contains(why));
        eventually_holds("it has stopped", says).await;
        assert_eq!(["charge", "mail"].map(|line| times(&log, line)), [1, 1]);
        shell.exits(0, &["job", "answer", &job.to_string(), answer]).await;
    }
    assert_eq!(trial.ended(job).await.state, JobState::Succeeded);
    assert_eq!(["charge", "mail"].map(|line| times(&log, line)), [1, 2]);
    trial.stop().await;
}

#[tokio::test]
async fn a_script_is_retried_from_a_step_without_paying_twice_and_is_exported() {
    let trial = Trial::start(settings(1)).await;
    let directory = tempfile::tempdir().unwrap();
    let shell = Shell::of(&trial);
    let log = directory.path().join("log");
    let lines = r#"quorla step plan -- sh -c 'echo plan >> "$LOG"'
        quorla step build -- sh -c 'echo build >> "$LOG"'
        receipt=$(quorla step pay --restart never -- sh -c 'echo pay >> "$LOG"; echo 42')
        echo "$receipt" | quorla step mail --stdin -- cat"#;
    let mut request = script(&log, lines);
    request.env.insert("PASSWORD".into(), "hunter2".into());
    let job = trial.client.submit(request).await.unwrap().job_id;
    trial.ended(job).await;
    let id = job.to_string();
    shell.exits(0, &["job", "retry", &id, "--from", "build 1", "--dry-run"]).await;
    let refused = shell.run(&["job", "retry", &id, "--from", "build 2"]).output().await.unwrap().stderr;
    assert!(String::from_utf8(refused).unwrap().contains("Its steps are plan, build, pay, mail."));
    let retry = shell.exits(0, &["job", "retry", &id, "--from", "build", "-o", "id"]).await.ids()[0];
    let pay = step_where(&trial, retry, |step| step.job.phase == Some(JobPhase::Asked)).await;
    shell.exits(0, &["job", "info", &pay.to_string()]).await.has(&["with the earlier result"]);
    shell.exits(0, &["job", "answer", &retry.to_string(), "done"]).await;
    assert_eq!(trial.ended(retry).await.state, JobState::Succeeded);
    assert_eq!(["plan", "build", "pay"].map(|line| times(&log, line)), [1, 2, 1]);

    let exported = shell.run(&["job", "export", &retry.to_string()]).output().await.unwrap().stdout;
    assert!(!String::from_utf8_lossy(&exported).contains("hunter2"));
    let exported: Value = serde_json::from_slice(&exported).unwrap();
    let step = |number: usize, field: &str| exported["job"]["steps"][number][field].clone();
    assert_eq!([step(2, "name"), step(2, "result"), step(3, "input")], [json!("pay"), json!("42\n"), json!("42\n")]);
    trial.stop().await;
}
