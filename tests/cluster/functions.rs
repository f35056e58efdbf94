//! Functions of workers on real clusters: jobs like any other, with one result each, whoever dies.

use std::sync::Arc;

use quorla_client::worker::{Failure, Job, Worker};
use quorla_client::{Backoff, Error, JobRequest, JobState, Options, Progress};
use quorla_tests::command::Shell;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::trial::{Trial, results, settings, with};
use serde_json::Value;
use tokio::sync::{Notify, oneshot};

const WORKER: &str = "of-tests";

/// A worker in this process. Its function `half` waits for the gate when half of it is done.
fn worker(options: Options, gate: &Arc<Notify>) -> Worker {
    let gate = Arc::clone(gate);
    Worker::new(options)
        .name(WORKER)
        .slots(4)
        .handle("double", |job: Job<u64>| async move { Ok::<_, Failure>(job.input * 2) })
        .handle("attempt", |job: Job<u32>| async move {
            if job.attempt() < job.input { Err(Failure::with_code(7, "not yet")) } else { Ok(job.attempt()) }
        })
        .handle("half", move |job: Job<()>| {
            let gate = Arc::clone(&gate);
            async move {
                job.progress(0.5, "half");
                gate.notified().await;
                job.progress(1.0, job.context().get("request").cloned().unwrap_or_default());
                Ok::<_, Failure>(())
            }
        })
        .handle("endless", |job: Job<()>| async move {
            job.cancelled().await;
            Ok::<_, Failure>(())
        })
}

async fn a_call_gives_its_result_or_why_there_is_none(trial: &Trial) {
    assert_eq!(trial.client.call::<u64>("double", &21).await.unwrap(), 42);
    let failed =
        trial.client.call::<u32>("attempt", &2).await.expect_err("the first attempt fails, and is the only one");
    assert!(matches!(&failed, Error::CallFailed { reason, .. } if reason.contains("not yet")), "{failed}");
    let retried = JobRequest::call("attempt", &2).unwrap().retries(2, Backoff::Fixed { delay_ms: 1 });
    let ended = trial.client.run(retried).await.unwrap();
    assert_eq!(
        (ended.state, results(&ended), ended.attempts[0].exit_code),
        (JobState::Succeeded, 1, Some(7)),
        "{ended:?}"
    );
    assert_eq!(ended.result.as_ref().map(|result| result.as_bytes()), Some(&b"2"[..]), "{ended:?}");
}

async fn a_unique_call_gets_its_context_and_shows_how_far_it_is(trial: &Trial, gate: &Notify) {
    let call = |request: &str| JobRequest::call("half", &()).unwrap().unique().context("request", request);
    let job = trial.client.submit(call("first")).await.unwrap().job_id;
    let half = Progress { permille: Some(500), message: "half".to_owned() };
    eventually_holds("its progress is seen", async || {
        trial.client.info(job).await.unwrap().progress.as_ref() == Some(&half)
    })
    .await;
    let dropped = trial.client.submit(call("second")).await.unwrap();
    assert_eq!((dropped.job_id, dropped.existing), (job, true));
    gate.notify_one();
    let ended = trial.ended(job).await;
    let last = Progress { permille: Some(1_000), message: "first".to_owned() };
    assert_eq!((ended.state, ended.progress), (JobState::Succeeded, Some(last)));
}

async fn a_cancelled_call_is_asked_to_stop(trial: &Trial) {
    let job = trial.client.submit(JobRequest::call("endless", &()).unwrap()).await.unwrap().job_id;
    trial.running(job).await;
    trial.client.cancel(job).await.unwrap();
    assert_eq!(trial.ended(job).await.state, JobState::Cancelled);
}

#[tokio::test]
async fn a_call_is_a_job_like_any_other() {
    let trial = Trial::start(settings(3)).await;
    let gate = Arc::new(Notify::new());
    let (stop, stopped) = oneshot::channel::<()>();
    let worker = worker(trial.cluster.options(), &gate);
    let until = async {
        stopped.await.ok();
    };
    let claims = async {
        a_call_gives_its_result_or_why_there_is_none(&trial).await;
        a_unique_call_gets_its_context_and_shows_how_far_it_is(&trial, &gate).await;
        a_cancelled_call_is_asked_to_stop(&trial).await;
        let workers = trial.client.workers().await.unwrap();
        assert_eq!(workers.iter().map(|worker| worker.name.as_str()).collect::<Vec<_>>(), [WORKER]);
        drop(stop);
        Ok::<_, Error>(())
    };
    tokio::try_join!(worker.run(until), claims).unwrap();
    assert!(trial.client.workers().await.unwrap().is_empty(), "it said good-bye");
    trial.replicas_agree().await;
    trial.stop().await;
}

#[tokio::test]
async fn a_call_that_a_dead_node_has_for_a_living_worker_does_not_wait_for_its_lease() {
    // None ends while somebody waits for this test.
    let mut trial = Trial::start(with(settings(3), "QUORLA__LEASE__TTL", "1h")).await;
    let worker = worker(trial.cluster.options(), &Arc::default());
    let (stop, stopped) = oneshot::channel::<()>();
    let until = async {
        stopped.await.ok();
    };
    let claims = async {
        assert_eq!(trial.client.call::<u64>("double", &1).await.unwrap(), 2);
        let host = trial.client.workers().await.unwrap()[0].node.clone();
        let position = trial.position(&host);
        trial.node(position).kill().await.unwrap();
        // The ledger gives it to the worker that it knows, whose node is dead.
        assert_eq!(trial.client.call::<u64>("double", &21).await.unwrap(), 42);
        drop(stop);
        Ok::<_, Error>(())
    };
    tokio::try_join!(worker.run(until), claims).unwrap();
    trial.stop().await;
}

#[tokio::test]
async fn calls_have_one_result_each_though_a_worker_and_the_leader_die() {
    let drill = ["workers", "--jobs", "1000", "--set", "lease.ttl=3s", "--set", "lease.skew=500ms", "-o", "json"];
    let output = Shell::of_nobody().with_bench().run(&drill).output().await.unwrap();
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(0), "{said}{}", String::from_utf8_lossy(&output.stdout));
    let verdict: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((&verdict["holds"], &verdict["one_result"]), (&Value::Bool(true), &Value::from(1_001)), "{verdict}");
}
