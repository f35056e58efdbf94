//! The failover workload: kills the leader repeatedly under a steady load of submits, and measures how long no submit
//! is accepted. At the end, it measures how soon a job of a killed leader starts again.

use std::time::Duration;

use quorla_commands::fault::Fault;
use quorla_commands::output::{Output, span};

use super::load::{Load, Shape};
use super::measured::Measured;
use super::submit::{jobs_left, report, submit, tomorrow};
use super::takeover;
use crate::drill::probe::Probe;
use crate::figures::{Amount, Bound};
use crate::latencies::Latencies;
use crate::local::LocalCluster;

/// Pause between the recovery of the cluster and the next kill.
const SETTLES: Duration = Duration::from_secs(2);
/// The load leaves room for this many jobs, because measuring the pauses and the takeover needs some, too.
const JOBS_RESERVED: u64 = 100;
/// Goals for the time without an accepted submit: the median of all kills, and the longest.
const PAUSE_P50_MS_GOAL: f64 = 1_000.0;
const PAUSE_MS_GOAL: f64 = 3_000.0;
/// Goal for the next attempt of a killed leader's job. By default an election takes up to 1 s, and a lease with its
/// margin for clock drift 11 s. 2 s are left for the start.
const TAKEOVER_MS_GOAL: f64 = 14_000.0;

pub(super) async fn measure(
    cluster: &mut LocalCluster,
    kills: u32,
    rate: u32,
    output: &Output,
) -> Result<Measured, Fault> {
    let client = cluster.client().await?;
    let of_load = client.clone();
    let job = tomorrow(&client);
    let jobs_max = jobs_left(&client).await?.saturating_sub(JOBS_RESERVED);
    let load = Load::start(Shape::Open(rate), jobs_max, move || submit(of_load.clone(), job.clone()));
    let mut pauses = Latencies::new();
    let mut pauses_ms = Vec::new();
    for _ in (0..kills).take_while(|_| load.has_calls_left()) {
        let probe = Probe::start(client.clone());
        tokio::time::sleep(SETTLES).await;
        let leader = cluster.replace_leader().await?;
        cluster.wait_formed().await?;
        let pause_ms = probe.stop().await?.longest_ms;
        // A pause counts only if the load lasted until its end.
        if !load.has_calls_left() {
            break;
        }
        output.say(format!("killed the leader {leader}: no submit was accepted for {}", span(pause_ms)));
        pauses.record(Duration::from_millis(pause_ms));
        pauses_ms.push(pause_ms);
    }
    let seen = load.stop().await?;
    let mut measured = report("failover", &seen, !pauses_ms.is_empty())?;
    let taken_over = takeover::measure(cluster).await?;
    let figures = &mut measured.figures;
    figures.tell("kills", "kills measured", Amount::of(pauses_ms.len()));
    let goal = Some(Bound::AtMost(Amount::Ms(PAUSE_P50_MS_GOAL)));
    figures.aim("pause_p50_ms", "without an accepted submit after a kill, p50", Amount::Ms(pauses.ms(0.5)), goal);
    let goal = Some(Bound::AtMost(Amount::Ms(PAUSE_MS_GOAL)));
    figures.aim("pause_max_ms", "without an accepted submit after a kill, longest", Amount::Ms(pauses.ms(1.0)), goal);
    figures.field("pauses_ms", pauses_ms);
    let took = Amount::Ms(taken_over.as_secs_f64() * 1_000.0);
    let goal = Some(Bound::AtMost(Amount::Ms(TAKEOVER_MS_GOAL)));
    figures.aim("takeover_ms", "until a job of a killed leader started again", took, goal);
    figures.spread("", "submit latency, from its scheduled time", &seen.whole, None);
    Ok(measured)
}
