//! Measures Quorla and NATS JetStream in alternating rounds, and prints the medians as a Markdown table.

mod cluster;
mod connection;
mod load;

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result};
use clap::{Parser, ValueEnum};
use quorla_benches::rates::{bench, per_s, spread};

use cluster::NatsCluster;

/// Compare Quorla with NATS JetStream: three nodes each, with fsync on a majority
#[derive(Parser)]
struct Arguments {
    /// The program quorla
    quorla: PathBuf,
    /// The program nats-server
    nats: PathBuf,
    /// Rounds for each row; each starts both systems with empty disks
    #[arg(long, default_value_t = 9, value_parser = clap::value_parser!(u32).range(1..=99))]
    rounds: u32,
    /// Seconds of load in each round, after one second of warm-up
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=60))]
    seconds: u64,
    /// Numbers of requests in flight
    #[arg(long, default_value = "1,64,256", value_delimiter = ',', value_parser = clap::value_parser!(u32).range(1..=4096))]
    in_flight: Vec<u32>,
    /// Measure only this workload
    #[arg(long)]
    workload: Option<Workload>,
    /// Give Quorla only one node, to show what its replication costs; NATS keeps three servers
    #[arg(long)]
    one_quorla_node: bool,
}

#[derive(Clone, Copy, ValueEnum)]
enum Workload {
    /// Submits of delayed jobs
    Submit,
    /// Calls of a function that does nothing
    Call,
}

fn main() -> Result<()> {
    let arguments = Arguments::parse();
    // Otherwise a wrong path would be noticed only after Quorla's first round.
    let version = Command::new(&arguments.nats).arg("--version").output();
    let version = version.with_context(|| format!("start {}", arguments.nats.display()))?;
    eprint!("{}", String::from_utf8_lossy(&version.stdout));
    let quorla = if arguments.one_quorla_node { "one Quorla node" } else { "Quorla" };
    println!("| workload | in flight | {quorla}/s | NATS/s | Quorla / NATS | lowest and highest round |");
    println!("|---|---|---|---|---|---|");
    for workload in arguments.workload.as_ref().map_or(Workload::value_variants(), std::slice::from_ref) {
        for in_flight in &arguments.in_flight {
            println!("{}", arguments.row(*workload, *in_flight)?);
        }
    }
    Ok(())
}

impl Arguments {
    fn row(&self, workload: Workload, in_flight: u32) -> Result<String> {
        let value = workload.to_possible_value().expect("no workload is hidden");
        let name = value.get_name();
        let mut quorla = Vec::new();
        let mut nats = Vec::new();
        for number in 1..=self.rounds {
            let round = format!("{name}, {in_flight} in flight, round {number} of {}", self.rounds);
            let ours = self.quorla_per_s(workload, in_flight).with_context(|| format!("measure Quorla: {round}"))?;
            let theirs = self.nats_per_s(workload, in_flight).with_context(|| format!("measure NATS: {round}"))?;
            eprintln!("{round}: Quorla {ours:.0}/s, NATS {theirs:.0}/s");
            quorla.push(ours);
            nats.push(theirs);
        }
        let ratios = quorla.iter().zip(&nats).map(|(quorla, nats)| quorla / nats).collect();
        let [lowest, ratio, highest] = spread(ratios);
        let [_, quorla, _] = spread(quorla);
        let [_, nats, _] = spread(nats);
        Ok(format!("| {name} | {in_flight} | {quorla:.0} | {nats:.0} | {ratio:.2} | {lowest:.2}, {highest:.2} |"))
    }

    fn quorla_per_s(&self, workload: Workload, in_flight: u32) -> Result<f64> {
        let name = match workload {
            Workload::Submit => "submit",
            Workload::Call => "noop",
        };
        let mut command = bench(&self.quorla, name, in_flight, self.seconds)?;
        if self.one_quorla_node {
            command.args(["--nodes", "1"]);
        }
        per_s(&command.output().context("start quorla-bench")?)
    }

    fn nats_per_s(&self, workload: Workload, in_flight: u32) -> Result<f64> {
        let mut cluster = NatsCluster::start(&self.nats)?;
        let lasts = Duration::from_secs(self.seconds);
        let measured = match workload {
            Workload::Submit => load::submits(&cluster, in_flight, lasts),
            Workload::Call => load::calls(&cluster, in_flight, lasts),
        };
        measured.inspect_err(|_| cluster.print_diagnostics())
    }
}
