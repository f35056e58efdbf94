//! Scripts that clean up, and whose steps change or are left out.

use std::collections::BTreeSet;

use quorla_client::{JobId, JobPhase, JobRequest, JobState};
use quorla_tests::command::Shell;
use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::trial::{Trial, settings};

use super::{script, times};

async fn said(trial: &Trial, job: JobId) -> String {
    let logs = trial.client.logs(job, None).await.unwrap();
    String::from_utf8([logs.stdout.bytes.as_bytes(), logs.stderr.bytes.as_bytes()].concat()).unwrap()
}

#[tokio::test]
async fn a_script_cleans_up_after_a_cancel_and_is_told_what_a_step_would_not_get() {
    let trial = Trial::start(settings(1)).await;
    let directory = tempfile::tempdir().unwrap();
    let shell = Shell::of(&trial);
    let log = directory.path().join("log");
    let lines = r#"quorla step tidy --when end -- sh -c 'echo tidy >> "$LOG"; exit 1'
        quorla step alarm --when failure -- sh -c 'echo alarm >> "$LOG"'
        quorla step book --undo 'echo "unbook $(cat)" >> "$LOG"' -- echo 17
        quorla ask 'Pay?'"#;
    let job = trial.client.submit(script(&log, lines)).await.unwrap().job_id;
    eventually_holds("it waits", async || trial.client.info(job).await.unwrap().phase == Some(JobPhase::Waiting)).await;
    let held = ["it waits for 1 of its steps", "runs when its job ends", "runs if its job does not succeed"];
    shell.exits(0, &["job", "info", &job.to_string()]).await.has(&held);
    shell.exits(0, &["job", "cancel", &job.to_string()]).await;
    let view = trial.ended(job).await;
    let done = std::fs::read_to_string(&log).unwrap().replace("script\n", "");
    assert_eq!((view.state, done.as_str()), (JobState::Cancelled, "unbook 17\ntidy\n"));
    shell.exits(0, &["job", "info", &job.to_string()]).await.has(&["its clean-up step tidy failed", "skipped"]);

    let lines = r#"DB=staging quorla step migrate -- true || true
        (cd /; quorla step read -- true) || true
        echo 1 | quorla step piped -- cat
        echo 1 | while read -r line; do quorla step looped -- true; done"#;
    let job = trial.client.submit(script(&log, lines)).await.unwrap().job_id;
    trial.ended(job).await;
    let told = said(&trial, job).await;
    for words in ["would not get: DB", "step read: the script is in /,", "step piped: standard input"] {
        assert!(told.contains(words), "{words}: {told}");
    }
    assert!(!told.contains("looped") && !told.contains("staging"), "{told}");

    let lines = r#"test -e "$LOG.once" || { quorla step first-only -- true; touch "$LOG.once"; exit 1; }"#;
    let mut job = script(&log, lines).retries(2, quorla_client::Backoff::Fixed { delay_ms: 0 });
    job.labels.insert("customer".into(), "acme".into());
    let job = trial.client.submit(job).await.unwrap().job_id;
    trial.ended(job).await;
    assert_eq!(trial.client.info(job).await.unwrap().left_out_steps, ["first-only"]);
    shell.exits(0, &["job", "info", &job.to_string()]).await.has(&["left out"]);
    let step = trial.client.steps(job, 0).await.unwrap().steps[0].job.id;
    assert_eq!(trial.client.info(step).await.unwrap().labels["customer"], "acme");

    let refused = String::from_utf8(shell.run(&["ask", "Now?"]).output().await.unwrap().stderr).unwrap();
    assert!(refused.contains("ask a question") && !refused.contains("step"), "{refused}");
    trial.stop().await;
}

/// Waits until the job has an open question whose name has these words, and answers it.
async fn answer(trial: &Trial, job: JobId, words: &str, answer: &str) {
    let question = eventually(words, async || {
        let steps = trial.client.steps(job, 0).await.unwrap().steps;
        let asked = steps.iter().find(|step| step.job.phase == Some(JobPhase::Asked) && step.name.contains(words));
        let waits = trial.client.info(job).await.unwrap().phase == Some(JobPhase::Waiting);
        asked.filter(|_| waits).map(|step| step.job.id)
    })
    .await;
    trial.client.answer(question, answer).await.unwrap();
}

#[tokio::test]
async fn each_request_of_a_script_is_a_step_and_a_replay_finds_it_or_stops() {
    let trial = Trial::start(settings(1)).await;
    let directory = tempfile::tempdir().unwrap();
    let log = directory.path().join("log");
    let lines = r#"note='echo "$0$DB" >> "$LOG"; echo "$0$DB"'
        for round in 1 2; do quorla step tick -- sh -c "$note" tick > /dev/null; done
        test -e "$LOG.both" && order='b a' || order='a b'
        for item in $order; do test "$(quorla step item -- sh -c "$note" $item)" = $item; done
        touch "$LOG.both"
        DB=x TOKEN=1 quorla step own --env DB=x --ignore-env TOKEN -- sh -c "$note" db > /dev/null
        quorla step card -- sh -c "$note; exit 1" card || quorla step invoice -- sh -c "$note" invoice > /dev/null
        echo "$(quorla ask Deploy?) $(quorla ask Deploy?)"
        test -e "$LOG.failed" || { touch "$LOG.failed"; exit 1; }"#;
    let job = script(&log, lines).retries(2, quorla_client::Backoff::Fixed { delay_ms: 0 });
    let job = trial.client.submit(job).await.unwrap().job_id;
    answer(&trial, job, "Deploy", "yes").await;
    answer(&trial, job, "Deploy", "no").await;
    let state = trial.ended(job).await.state;
    let told = said(&trial, job).await;
    assert!(state == JobState::Succeeded && told.starts_with("yes no\n"), "{told}");
    assert_eq!(["tick", "a", "b", "dbx", "card", "invoice"].map(|line| times(&log, line)), [2, 1, 1, 1, 1, 1]);

    let lines = r#"test -e "$LOG.asked" || quorla step left -- true
        test -e "$LOG.asked" && amount=2 || amount=1
        quorla step pay -- sh -c 'echo pay >> "$LOG"; echo $0' $amount
        touch "$LOG.asked"; quorla ask Go? > /dev/null
        quorla step right -- sh -c 'echo right >> "$LOG"'"#;
    let job = trial.client.submit(script(&log, lines)).await.unwrap().job_id;
    answer(&trial, job, "Go", "yes").await;
    answer(&trial, job, "changed step", "use-recorded").await;
    assert_eq!(times(&log, "right"), 0);
    answer(&trial, job, "passed over", "continue").await;
    assert_eq!((trial.ended(job).await.state, times(&log, "pay"), times(&log, "right")), (JobState::Succeeded, 1, 1));
    assert!(said(&trial, job).await.starts_with("1\n"));

    let file = directory.path().join("pay.sh");
    let write = |name: &str, end: &str| {
        let lines = format!(
            r#"for round in 1 2; do quorla event publish paid 7 -o json | grep -o '"number": *[0-9]*' >> "$LOG.events"; done
            quorla step {name} -- sh -c 'echo charge >> "$LOG"'
            {end}"#
        );
        std::fs::write(&file, lines).unwrap();
    };
    write("charge", "exit 1");
    let job = JobRequest::new(["sh", "-e", file.to_str().unwrap()]).env("LOG", log.to_str().unwrap());
    let job = trial.client.submit(job).await.unwrap().job_id;
    trial.ended(job).await;
    write("renamed", "true");
    let job = trial.client.retry(job, None).await.unwrap().job_id;
    answer(&trial, job, "passed over", "continue").await;
    assert_eq!((trial.ended(job).await.state, times(&log, "charge")), (JobState::Succeeded, 2));
    let events = std::fs::read_to_string(directory.path().join("log.events")).unwrap();
    assert_eq!(events.lines().collect::<BTreeSet<_>>().len(), 2, "{events}");
    trial.stop().await;
}
