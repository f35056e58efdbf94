//! Functions in Rust that undo, fall back, record local steps and go on as new jobs; also while workers and leaders die.

use std::sync::{Arc, Mutex};

use quorla_client::worker::{Failure, Job, Worker};
use quorla_client::{
    Backoff, Client, Done, Error, JobPhase, JobRequest, JobState, PauseTerms, Question, RetryTerms, Steps, When,
};
use quorla_tests::eventually::eventually_holds;
use quorla_tests::http;
use quorla_tests::size::sized;
use quorla_tests::trial::{Trial, settings, with_short_leases};
use serde_json::json;
use tokio::task::JoinHandle;

/// What the functions have done, in order.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<String>>>);

impl Log {
    /// Notes something, and returns how often it has happened now.
    fn note(&self, what: impl Into<String>) -> usize {
        let what = what.into();
        self.0.lock().unwrap().push(what.clone());
        self.times(&what)
    }

    fn times(&self, what: &str) -> usize {
        self.0.lock().unwrap().iter().filter(|noted| *noted == what).count()
    }
}

/// Adds a function that gets the steps of its call and the log.
fn offer<I, O, A>(worker: Worker, name: &str, with: &(Client, Log), body: fn(Job<I>, Steps, Log) -> A) -> Worker
where
    I: serde::de::DeserializeOwned + Send + 'static,
    O: serde::Serialize + 'static,
    A: Future<Output = Result<O, Failure>> + Send + 'static,
{
    let (client, log) = with.clone();
    worker.handle(name, move |job: Job<I>| {
        let steps = Steps::new(client.clone(), job.id(), job.fence());
        body(job, steps, log.clone())
    })
}

/// Aborting the task is a kill: the worker says nothing more.
fn start(worker: Worker) -> JoinHandle<Result<(), Error>> {
    tokio::spawn(worker.slots(8).run(std::future::pending()))
}

fn travel_agency(trial: &Trial, log: &Log) -> JoinHandle<Result<(), Error>> {
    let worker = Worker::new(trial.cluster.options());
    let with = (trial.client.clone(), log.clone());
    let worker = offer(worker, "model", &with, |_: Job<()>, _, log| async move {
        if log.note("model") == 1 { Err(Failure::new("overloaded")) } else { Ok("LIS") }
    });
    let worker = offer(worker, "book", &with, |job: Job<String>, _, log| async move {
        Ok(format!("{}-{}", job.input, log.note(format!("book {}", job.input))))
    });
    let worker = offer(worker, "unbook", &with, |job: Job<Done<String, String>>, _, log| async move {
        if log.note(format!("unbook {} {}", job.input.input, job.input.result)) == 1 && job.input.input == "LIS" {
            // Until its worker is killed.
            std::future::pending::<()>().await;
        }
        Ok(())
    });
    let worker = offer(worker, "tidy", &with, |_: Job<()>, _, log| async move { Ok(log.note("tidy")) });
    start(offer(worker, "trip", &with, |_: Job<()>, steps, log| async move {
        steps.run_when(When::End, "tidy", JobRequest::call("tidy", &())?).await?;
        let place: String = steps.call("model", &()).await.unwrap_or_else(|_| "fallback".to_owned());
        let booking: String = steps.call_with_undo("book", &place, "unbook").await?;
        if place == "fallback" {
            return Err(Failure::new("the fallback is no good"));
        }
        if log.times("tidy") == 1 {
            steps.ask("Pay?", Question::default()).await?;
        }
        Ok(booking)
    }))
}

#[tokio::test]
async fn undos_and_fallbacks_hold_over_kills_of_the_worker_and_the_leader() {
    let mut trial = Trial::start(with_short_leases(settings(3))).await;
    let log = Log::default();
    let worker = travel_agency(&trial, &log);
    let trip = JobRequest::call("trip", &()).unwrap().retries(2, Backoff::Fixed { delay_ms: 0 });
    let first = trial.client.submit(trip).await.unwrap().job_id;
    assert_eq!((trial.ended(first).await.state, log.times("model")), (JobState::Failed, 1), "each attempt falls back");
    assert_eq!(trial.client.info(first).await.unwrap().kept_failures, ["model"]);
    let terms = RetryTerms { rerun_failures: true, ..RetryTerms::default() };
    let job = trial.client.retry_with(first, terms).await.unwrap().job_id;
    let asks = async || {
        let is_waiting = trial.client.info(job).await.unwrap().phase == Some(JobPhase::Waiting);
        is_waiting && trial.client.steps(job, 0).await.unwrap().steps.iter().any(|step| step.name == "Pay")
    };
    eventually_holds("the retry has booked and waits", asks).await;
    trial.client.cancel(job).await.unwrap();
    eventually_holds("the undo runs", async || log.times("unbook LIS LIS-1") == 1).await;
    worker.abort();
    let leader = trial.leader().await;
    trial.node(leader).kill().await.unwrap();
    let worker = travel_agency(&trial, &log);
    assert_eq!(trial.ended(job).await.state, JobState::Cancelled);
    let expected =
        ["model", "book fallback", "unbook fallback fallback-1", "tidy", "model", "book LIS", "unbook LIS LIS-1"];
    assert_eq!(*log.0.lock().unwrap(), [&expected[..], &["unbook LIS LIS-1", "tidy"]].concat());

    let retry = trial.client.retry(job, None).await.unwrap().job_id;
    let view = trial.ended(retry).await;
    assert_eq!(view.result.unwrap().as_bytes(), br#""LIS-2""#, "what was undone is booked again");
    assert_eq!([log.times("model"), log.times("tidy"), log.times("unbook LIS LIS-2")], [2, 3, 0]);
    assert_eq!(trial.client.info(retry).await.unwrap().left_out_steps, ["Pay"]);
    worker.abort();
    trial.cluster.restart(leader).await.unwrap();
    trial.replicas_agree().await;
    trial.stop().await;
}

#[tokio::test]
async fn a_person_hears_of_a_local_step_with_an_undo_whose_worker_has_died() {
    let trial = Trial::start(with_short_leases(settings(1))).await;
    let log = Log::default();
    let with = (trial.client.clone(), log.clone());
    let worker = offer(Worker::new(trial.cluster.options()), "trip", &with, |_: Job<()>, steps, log| async move {
        for place in ["LIS", "OSL"] {
            let book = async {
                if log.note("book") == 2 {
                    // Until its worker is killed.
                    std::future::pending::<()>().await;
                }
                Ok::<_, Failure>(())
            };
            steps.step_with(place, &(), Some(JobRequest::new(["true"])), book).await?;
        }
        Ok(())
    });
    let worker = start(worker);
    let job = trial.client.submit(JobRequest::call("trip", &()).unwrap()).await.unwrap().job_id;
    eventually_holds("the second booking has begun", async || log.times("book") == 2).await;
    worker.abort();
    trial.client.cancel(job).await.unwrap();
    let message = trial.ended(job).await.failure.unwrap().message;
    assert!(message.contains("the step OSL was interrupted and not undone"), "{message}");
    assert!(!message.contains("LIS was interrupted"), "{message}");
    let address = trial.cluster.nodes()[0].ready().unwrap().http.clone();
    eventually_holds("the metric counts it", async || {
        http::get(&address, "/metrics").await.unwrap().body.contains("\nquorla_undos_failed 1\n")
    })
    .await;
    trial.stop().await;
}

fn shop(trial: &Trial, log: &Log) -> JoinHandle<Result<(), Error>> {
    let worker = Worker::new(trial.cluster.options());
    let with = (trial.client.clone(), log.clone());
    let worker = offer(worker, "nest", &with, |job: Job<u32>, steps, log| async move {
        if job.input > 0 {
            return Ok(steps.call::<u32>("nest", &(job.input - 1)).await?);
        }
        log.note("declined");
        Err(Failure::with_code(42, "declined").with_type("Card").with_details(&json!({"card": 4242})).without_retry())
    });
    let worker = offer(worker, "half", &with, |job: Job<u32>, _, _| async move {
        if job.input.is_multiple_of(2) { Ok(job.input / 2) } else { Err(Failure::new("odd")) }
    });
    let worker = offer(worker, "halves", &with, |job: Job<Vec<u32>>, steps, _| async move {
        let halves = steps.map::<u32, u32>("half", job.input).await?;
        Ok(halves
            .into_iter()
            .map(|half| half.map_err(|error| error.failure().unwrap().message.clone()))
            .collect::<Vec<_>>())
    });
    let worker = offer(worker, "countdown", &with, |job: Job<u32>, steps, log| async move {
        let seen: usize = steps.step("tick", async { Ok::<_, Failure>(log.note("tick")) }).await?;
        if job.input > 0 {
            job.continue_as(&(job.input - 1))?;
        }
        Ok(seen)
    });
    start(offer(worker, "sum", &with, |job: Job<u32>, steps, log| async move {
        let mut sum = 0;
        job.write("before ").await;
        for number in 0..job.input {
            let work = async { Ok::<_, Failure>(if number == 0 { log.note("first") } else { 1 }) };
            sum += steps.step("number", work).await?;
        }
        let failed =
            steps.step::<(), _>("fails", async { Err(Failure::with_code(7, log.note("fails").to_string())) }).await;
        steps.ask("Go on?", Question::default()).await?;
        job.write("after").await;
        Ok((sum, failed.unwrap_err().failure().map(|failure| (failure.code, failure.message.clone()))))
    }))
}

#[tokio::test]
async fn failures_keep_their_shape_and_recorded_steps_are_replayed() {
    let trial = Trial::start(settings(1)).await;
    let log = Log::default();
    let client = &trial.client;
    let worker = shop(&trial, &log);
    let nest = JobRequest::call("nest", &6).unwrap().retries(3, Backoff::Fixed { delay_ms: 0 });
    let failure = client.run(nest).await.unwrap().failure.unwrap();
    assert_eq!((failure.r#type.as_str(), failure.message.as_str(), failure.code), ("Card", "declined", 42));
    assert_eq!((failure.details.unwrap().as_bytes(), log.times("declined")), (&br#"{"card":4242}"#[..], 1));
    assert_eq!(client.info(failure.job.unwrap()).await.unwrap().steps, 0, "it names the innermost step");

    let halves: Vec<Result<u32, String>> = client.call("halves", &[4, 3, 2]).await.unwrap();
    assert_eq!(halves, [Ok(2), Err("odd".to_owned()), Ok(1)]);
    assert_eq!(client.call::<usize>("countdown", &2).await.unwrap(), 3, "each job has steps of its own");

    let endless = client.submit(JobRequest::call("countdown", &u32::MAX).unwrap()).await.unwrap().job_id;
    eventually_holds("it has gone on many times", async || log.times("tick") > 300).await;
    let paused = client.pause_job(endless, PauseTerms::default()).await.unwrap();
    assert_ne!(paused.job_id, endless, "a pause reaches the newest job");
    let newest = client.cancel(endless).await.unwrap().job_id;
    assert_eq!(trial.ended(newest).await.state, JobState::Cancelled);

    let count = sized(50, 5_000);
    let job = client.submit(JobRequest::call("sum", &count).unwrap()).await.unwrap().job_id;
    eventually_holds("it waits", async || client.info(job).await.unwrap().phase == Some(JobPhase::Waiting)).await;
    let question = client.steps(job, count + 1).await.unwrap().steps[0].job.id;
    client.answer(question, "yes").await.unwrap();
    let result = trial.ended(job).await.result.unwrap();
    assert_eq!(result.as_bytes(), json!([count, [7, "1"]]).to_string().as_bytes());
    assert_eq!(client.info(job).await.unwrap().left_out_steps, [""; 0]);
    quorla_tests::command::Shell::of(&trial)
        .exits(0, &["job", "logs", &job.to_string()])
        .await
        .has(&["before ", "after"]);
    worker.abort();
    trial.stop().await;
}

#[tokio::test]
async fn one_worker_offers_two_versions_of_a_function() {
    let trial = Trial::start(settings(1)).await;
    let worker = ["1", "2"].into_iter().fold(Worker::new(trial.cluster.options()), |worker, version| {
        let function = quorla_client::Function::named("which").version(version);
        worker.handle(function, move |_: Job<()>| async move { Ok::<_, Failure>(version) })
    });
    let worker = start(worker);
    let any = || JobRequest::call("which", &()).unwrap();
    for (call, expected) in [(any().version("1"), r#""1""#), (any().version("2"), r#""2""#), (any(), r#""2""#)] {
        let job = trial.client.submit(call).await.unwrap().job_id;
        assert_eq!(trial.ended(job).await.result.unwrap().as_bytes(), expected.as_bytes());
    }
    worker.abort();
    trial.stop().await;
}
