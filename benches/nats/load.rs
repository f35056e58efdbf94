//! The workloads `submit` and `noop` of `quorla-bench`, for NATS. Each returns its rate per second.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use serde_json::json;

use crate::cluster::NatsCluster;
use crate::connection::{Connection, Message};

const BODY: [u8; 200] = [b'x'; 200];
const WARM_UP: Duration = Duration::from_secs(1);

/// Publishes to a stream. A submit is done when it is acknowledged.
pub(crate) fn submits(cluster: &NatsCluster, in_flight: u32, lasts: Duration) -> Result<f64> {
    let caller = Connection::open(cluster.stream("jobs")?, &["caller.stored"])?;
    closed_loop(caller, "caller.stored", in_flight, lasts)
}

/// Publishes calls to a stream, which a worker answers in another one. A call is done when the caller has read a result.
pub(crate) fn calls(cluster: &NatsCluster, in_flight: u32, lasts: Duration) -> Result<f64> {
    let jobs_port = cluster.stream("jobs")?;
    let results_port = cluster.stream("results")?;
    cluster.consumer("jobs", json!({"ack_policy": "explicit", "max_ack_pending": -1}))?;
    let reader =
        json!({"ack_policy": "none", "deliver_subject": "caller.result", "num_replicas": 1, "mem_storage": true});
    cluster.consumer("results", reader)?;
    let caller = Connection::open(jobs_port, &["caller.stored", "caller.result"])?;
    let worker = Connection::open(results_port, &["worker.>"])?;
    // The worker ends with its connection. If it fails earlier, the caller gets no result, and fails too.
    let working = std::thread::spawn(move || work(worker));
    let measured = closed_loop(caller, "results", in_flight, lasts);
    if measured.is_err()
        && working.is_finished()
        && let Ok(Err(error)) = working.join()
    {
        return measured.context(format!("the worker has stopped, too: {error:#}"));
    }
    measured
}

/// Takes calls. Writes a result for each, and acknowledges the call when the result is stored.
fn work(mut worker: Connection) -> Result<()> {
    worker.publish("$JS.API.CONSUMER.MSG.NEXT.jobs.reader", "worker.call", br#"{"batch": 100000000}"#)?;
    loop {
        let message = worker.receive()?;
        match message.subject.strip_prefix("worker.stored.") {
            Some(call) => check_stored(&message).and_then(|()| worker.publish(call, "", b"+ACK"))?,
            None => worker.publish("results", &format!("worker.stored.{}", message.reply), b"null")?,
        }
    }
}

/// Keeps this number of jobs in flight: publishes another one for each message with the subject `done`.
fn closed_loop(mut caller: Connection, done: &str, in_flight: u32, lasts: Duration) -> Result<f64> {
    let publish = |caller: &mut Connection| caller.publish("jobs", "caller.stored", &BODY);
    (0..in_flight).try_for_each(|_| publish(&mut caller))?;
    let mut run = |lasts: Duration| {
        let since = Instant::now();
        let mut count = 0_u32;
        while since.elapsed() < lasts {
            let message = caller.receive()?;
            if message.subject == "caller.stored" {
                check_stored(&message)?;
            }
            if message.subject == done {
                count += 1;
                publish(&mut caller)?;
            }
        }
        Ok(f64::from(count) / since.elapsed().as_secs_f64())
    };
    run(WARM_UP).and_then(|_| run(lasts))
}

fn check_stored(acknowledgement: &Message) -> Result<()> {
    let body = &acknowledgement.body;
    ensure!(body.starts_with(br#"{"stream""#), "NATS did not store a message: {}", String::from_utf8_lossy(body));
    Ok(())
}
