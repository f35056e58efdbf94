//! A client that runs short jobs, one after the other, and retries as long as necessary. Their duration shows how an
//! overload affects others, and how soon everything is as fast as before.

use std::time::Duration;

use quorla_cli::results::has_one_result;
use quorla_client::clock::Stopwatch;
use quorla_client::{Client, JobRequest};
use quorla_commands::fault::Fault;
use tokio::sync::watch;
use tokio::task::JoinHandle;

const PAUSE: Duration = Duration::from_millis(25);
/// Number of consecutive jobs to compare, so that one slow job does not count as an overload.
const WINDOW: usize = 20;
/// A duration is normal if it is at most twice the usual one, plus this: other work on the machine makes such a
/// difference.
const SLACK_MS: u64 = 10;

/// One job. Times are in milliseconds since the drill began.
#[derive(Clone, Copy, Debug)]
pub(super) struct Round {
    pub(super) began_ms: u64,
    pub(super) ended_ms: u64,
    pub(super) succeeded: bool,
}

/// Runs short jobs until it is stopped.
pub(super) struct Rounds {
    task: JoinHandle<Vec<Round>>,
    stop: watch::Sender<bool>,
}

impl Rounds {
    pub(super) fn start(client: Client, since: Stopwatch) -> Self {
        let (stop, stopped) = watch::channel(false);
        Self { task: tokio::spawn(go_round(client, since, stopped)), stop }
    }

    pub(super) async fn stop(self) -> Result<Vec<Round>, Fault> {
        self.stop.send_replace(true);
        self.task.await.map_err(|error| Fault::other("run short jobs", error))
    }
}

async fn go_round(client: Client, since: Stopwatch, stopped: watch::Receiver<bool>) -> Vec<Round> {
    let mut rounds = Vec::new();
    while !*stopped.borrow() {
        let began_ms = since.elapsed_ms();
        let ended = client.run(JobRequest::new(["true"]).queue("drill")).await;
        let succeeded = ended.is_ok_and(|job| has_one_result(&job));
        rounds.push(Round { began_ms, ended_ms: since.elapsed_ms(), succeeded });
        tokio::time::sleep(PAUSE).await;
    }
    rounds
}

impl Round {
    const fn took_ms(&self) -> u64 {
        self.ended_ms.saturating_sub(self.began_ms)
    }
}

/// The median duration of the jobs that ended before this time.
pub(super) fn usual_ms(rounds: &[Round], before_ms: u64) -> u64 {
    median_ms(rounds.iter().filter(|round| round.ended_ms < before_ms))
}

/// Time from this moment until jobs were as fast as usual again. `None` if they never were.
pub(super) fn normal_after_ms(rounds: &[Round], moment_ms: u64, usual_ms: u64) -> Option<u64> {
    let is_normal = |took_ms: u64| took_ms <= usual_ms * 2 + SLACK_MS;
    let later: Vec<Round> = rounds.iter().filter(|round| round.ended_ms > moment_ms).copied().collect();
    let mut windows = later.windows(WINDOW);
    let first = windows.find(|window| is_normal(window[0].took_ms()) && is_normal(median_ms(window.iter())))?;
    Some(first[0].began_ms.saturating_sub(moment_ms))
}

fn median_ms<'a>(rounds: impl Iterator<Item = &'a Round>) -> u64 {
    let mut took_ms: Vec<u64> = rounds.map(Round::took_ms).collect();
    took_ms.sort_unstable();
    took_ms.get(took_ms.len() / 2).copied().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Jobs with these durations, one after the other, starting at this time.
    fn rounds(mut at_ms: u64, took_ms: impl IntoIterator<Item = u64>) -> Vec<Round> {
        let round = |took_ms| {
            let began_ms = at_ms;
            at_ms += took_ms;
            Round { began_ms, ended_ms: at_ms, succeeded: true }
        };
        took_ms.into_iter().map(round).collect()
    }

    #[test]
    fn it_is_normal_again_when_the_last_slow_job_is_over() {
        let quiet = rounds(0, [20; 50]);
        assert_eq!(usual_ms(&quiet, 1_001), 20);
        let after = rounds(1_000, [400, 300].into_iter().chain([20; 30]));
        assert_eq!(normal_after_ms(&after, 1_100, 20), Some(600));
        let with_an_outlier = rounds(1_000, (0..40).map(|number| if number == 9 { 900 } else { 20 }));
        assert_eq!(normal_after_ms(&with_an_outlier, 1_010, 20), Some(0));
        assert_eq!(normal_after_ms(&rounds(1_000, [400; 40]), 1_000, 20), None);
    }
}
