//! Measures Quorla and NATS JetStream in alternating rounds, and prints the medians as a Markdown table.

mod cluster;
mod connection;
mod load;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result};
use clap::Parser;
use quorla_benches::rates::{bench, per_s, spread};

use cluster::Cluster;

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
}

/// A workload: its name in `quorla bench`, and the same load for NATS.
type Workload = (&'static str, fn(&Cluster, u32, Duration) -> Result<f64>);

const WORKLOADS: [Workload; 2] = [("submit", load::submits), ("noop", load::calls)];

fn main() -> Result<()> {
    let arguments = Arguments::parse();
    println!("| workload | in flight | Quorla/s | NATS/s | Quorla / NATS | lowest and highest round |");
    println!("|---|---|---|---|---|---|");
    for workload in WORKLOADS {
        for in_flight in &arguments.in_flight {
            println!("{}", arguments.row(workload, *in_flight)?);
        }
    }
    Ok(())
}

impl Arguments {
    fn row(&self, (name, load): Workload, in_flight: u32) -> Result<String> {
        let (mut quorla, mut nats) = (Vec::new(), Vec::new());
        for round in 1..=self.rounds {
            let output = bench(&self.quorla, name, in_flight, self.seconds).output();
            quorla.push(per_s(&output.with_context(|| format!("start {}", self.quorla.display()))?)?);
            nats.push(load(&Cluster::start(&self.nats)?, in_flight, Duration::from_secs(self.seconds))?);
            eprintln!("{name}, {in_flight} in flight: round {round} of {}", self.rounds);
        }
        let ratios = quorla.iter().zip(&nats).map(|(quorla, nats)| quorla / nats).collect();
        let ([lowest, ratio, highest], [_, quorla, _], [_, nats, _]) = (spread(ratios), spread(quorla), spread(nats));
        Ok(format!("| {name} | {in_flight} | {quorla:.0} | {nats:.0} | {ratio:.2} | {lowest:.2}, {highest:.2} |"))
    }
}
