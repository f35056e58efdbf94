//! Measures how soon a job starts again after its node died, which was also the leader. A client follows the job's
//! output for that.

use std::time::Duration;

use futures::StreamExt as _;
use quorla_client::clock::Stopwatch;
use quorla_client::{Client, FollowFrom, Followed, JobId, JobRequest, JobState};
use quorla_commands::fault::Fault;

use crate::local::LocalCluster;

/// The first attempt sleeps until its node is killed.
const SCRIPT: &str = "echo $QUORLA_ATTEMPT; [ $QUORLA_ATTEMPT -gt 1 ] || exec sleep 3600";
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// Kills a leader that runs a job. Returns the time until the first output of the job's next attempt.
pub(super) async fn measure(cluster: &mut LocalCluster) -> Result<Duration, Fault> {
    let client = cluster.client().await?;
    let leader = cluster.leader().await?;
    let (job, others) = run_on(&client, &cluster.nodes()[leader].name).await?;
    let mut output = client.follow(job, FollowFrom::default());
    let fault = |why: &str| Fault::other(format!("follow job {job}"), why);
    let since = Stopwatch::start();
    cluster.node(leader).kill().await?;
    loop {
        match output.next().await.ok_or_else(|| fault("it ended without another attempt"))? {
            Ok(Followed::Record(record)) if record.attempt > 1 => break,
            Ok(_) => {}
            Err(error) if error.passes() => {}
            Err(error) => return Err(error.into()),
        }
    }
    let took = since.elapsed();
    for other in others {
        client.cancel(other).await?;
    }
    cluster.restart(leader).await?;
    Ok(took)
}

/// Submits jobs until one runs on this node. Returns it and the others, which run elsewhere.
async fn run_on(client: &Client, node: &str) -> Result<(JobId, Vec<JobId>), Fault> {
    let mut elsewhere = Vec::new();
    loop {
        let job = client.submit(JobRequest::new(["sh", "-c", SCRIPT])).await?.job_id;
        let view = loop {
            let view = client.info(job).await?;
            if view.state == JobState::Running {
                break view;
            }
            tokio::time::sleep(LOOK_EVERY).await;
        };
        if view.node.as_deref() == Some(node) {
            return Ok((job, elsewhere));
        }
        elsewhere.push(job);
    }
}
