//! Limits for each customer, breakers and `--replace` on a real node, as the command line shows them.

use quorla_client::{Client, JobId, JobState, QueueLimits};
use quorla_tests::command::Shell;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::trial::{Trial, settings};

async fn run(shell: &Shell, line: &str) -> quorla_tests::command::Printed {
    shell.exits(0, &line.split(' ').collect::<Vec<_>>()).await
}

async fn submit(shell: &Shell, flags: &str, command: &str) -> JobId {
    run(shell, &format!("job submit -o id {flags} -- {command}")).await.ids()[0]
}

async fn reaches(client: &Client, job: JobId, state: JobState) {
    eventually_holds(&format!("it is {state:?}"), async || client.info(job).await.unwrap().state == state).await;
}

async fn explains(shell: &Shell, job: JobId, words: &str) {
    run(shell, &format!("job explain {job}")).await.has(&[words]);
}

#[tokio::test]
async fn a_customer_at_its_limit_waits_and_the_others_pass() {
    let trial = Trial::start(quorla_cli::local::Settings { slots: Some(8), ..settings(1) }).await;
    let client = &trial.client;
    let shell = &Shell::of(&trial);
    shell.exits(2, &["queue", "set", "sync", "--running-each", "1"]).await.has(&["--fair-by LABEL"]);
    run(shell, "queue set sync --fair-by shop --running 100 --running-each 1 --rate-each 2/d").await.has(&["2/d"]);
    let mut jobs = Vec::new();
    for shop in ["a", "a", "a", "b"] {
        jobs.push(submit(shell, &format!("--queue sync --label shop={shop}"), "sleep 600").await);
    }
    reaches(client, jobs[3], JobState::Running).await;
    explains(shell, jobs[1], "with its value of the label shop have reached their limit of 1 running at once").await;
    client.cancel(jobs[0]).await.unwrap();
    reaches(client, jobs[1], JobState::Running).await;
    client.cancel(jobs[1]).await.unwrap();
    reaches(client, jobs[1], JobState::Cancelled).await;
    explains(shell, jobs[2], "with its value of the label shop have reached their rate of 2/d").await;
    let array = run(shell, "array submit -o id --queue sync --label shop=a --tasks 0-9 -- true").await.ids()[0];
    explains(shell, array, "have reached their rate of 2/d").await;
    run(shell, "queue set sync --running-each none --rate-each 5/s").await;
    reaches(client, array, JobState::Succeeded).await;
    trial.stop().await;
}

#[tokio::test]
async fn a_breaker_saves_the_waiting_jobs_and_a_try_that_succeeds_starts_them() {
    let trial = Trial::start(settings(1)).await;
    let client = &trial.client;
    let shell = &Shell::of(&trial);
    run(shell, "queue set mail --breaker 2/1h").await.has(&["2/1h"]);
    run(shell, "queue set quick --breaker 2/1s").await;
    for queue in ["mail", "quick"] {
        let failing = submit(shell, &format!("--queue {queue} --attempts 2 --backoff 1ms"), "false").await;
        reaches(client, failing, JobState::Failed).await;
    }
    let held = submit(shell, "--queue mail", "true").await;
    explains(shell, held, "the breaker of its queue has tripped after 2 failures in a row: it tries one job every 1h")
        .await;
    run(shell, "queue info mail").await.has(&["tripped"]);
    run(shell, "job list --stuck").await.has(&["has tripped after 2 failures", "quorla queue resume mail"]);
    let tried = submit(shell, "--queue quick", "true").await;
    reaches(client, tried, JobState::Succeeded).await;
    assert_eq!(client.queue("quick").await.unwrap().tripped, None);
    assert_eq!(client.info(held).await.unwrap().state, JobState::Queued);
    assert_eq!(run(shell, "queue resume mail").await.stderr, "");
    reaches(client, held, JobState::Succeeded).await;
    trial.stop().await;
}

#[tokio::test]
async fn limits_that_a_command_does_not_name_are_kept() {
    let trial = Trial::start(settings(1)).await;
    let shell = &Shell::of(&trial);
    run(shell, "queue set sync --fair-by shop --rate 9/s --running-each 2 --rate-each 2/s --breaker 5/30s").await;
    let before = trial.client.queue("sync").await.unwrap().limits;
    run(shell, "queue set sync --rate none --running 3").await;
    let after = trial.client.queue("sync").await.unwrap().limits;
    assert_eq!(after, QueueLimits { rate: None, running_max: Some(3), ..before });
    run(shell, "queue set sync --breaker none").await;
    assert_eq!(trial.client.queue("sync").await.unwrap().limits, QueueLimits { breaker: None, ..after });
    trial.stop().await;
}

#[tokio::test]
async fn a_job_with_replace_stops_the_running_one_of_its_key() {
    let trial = Trial::start(settings(1)).await;
    let client = &trial.client;
    let shell = &Shell::of(&trial);
    let first = submit(shell, "--key main", "sleep 600").await;
    reaches(client, first, JobState::Running).await;
    let second = submit(shell, "--key main --replace", "sleep 0").await;
    reaches(client, second, JobState::Succeeded).await;
    let first = client.info(first).await.unwrap();
    assert_eq!((first.state, first.replaced_by), (JobState::Cancelled, Some(second)));
    shell.exits(2, &["job", "submit", "--replace", "--", "true"]).await.has(&["Add a key"]);
    trial.stop().await;
}
