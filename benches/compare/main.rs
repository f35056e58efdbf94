//! Measures two builds of Quorla in short turns, and prints the ratios of their rates as a Markdown table.

mod turns;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use clap::Parser;
use quorla_benches::rates::{self, bench, per_s, spread};

/// Compare the speed of two builds of Quorla
///
/// Each build runs its own cluster, under the load of the `quorla-bench` beside this program. They take turns of 57 ms, and
/// the other one is frozen meanwhile. So a change of the machine's speed affects both alike.
#[derive(Parser)]
#[command(name = "compare")]
struct Arguments {
    /// Path of the `quorla` binary before the change
    before: PathBuf,
    /// Path of the `quorla` binary after the change
    after: PathBuf,
    /// Rounds for each row; each starts two new clusters
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=99))]
    rounds: u32,
    /// Seconds of load in each round, after one second of warm-up
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u64).range(1..=60))]
    seconds: u64,
    /// Numbers of requests in flight
    #[arg(long, default_value = "1,64,256", value_delimiter = ',', value_parser = clap::value_parser!(u32).range(1..=4096))]
    in_flight: Vec<u32>,
    /// Give the second build an encryption key, and compare uploads too
    #[arg(long)]
    encrypted: bool,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments = Arguments::parse();
    println!("| workload | in flight | after / before | lowest and highest round |");
    println!("|---|---|---|---|");
    for workload in ["submit", "noop"] {
        for in_flight in &arguments.in_flight {
            let command = |quorla: &Path| bench(quorla, workload, *in_flight, arguments.seconds);
            println!("{}", arguments.row(workload, *in_flight, command).await?);
        }
    }
    if arguments.encrypted {
        println!("{}", arguments.row("upload", 1, upload).await?);
    }
    Ok(())
}

/// The rate of the workload `files` is that of its upload, so its other parts are as small as they can be.
fn upload(quorla: &Path) -> Result<Command> {
    let mut command = rates::workload(quorla, "files")?;
    command.args(["--size", "512MiB", "--project-files", "1", "--tasks", "1"]);
    Ok(command)
}

impl Arguments {
    async fn row(&self, workload: &str, in_flight: u32, command: impl Fn(&Path) -> Result<Command>) -> Result<String> {
        let mut ratios = Vec::new();
        for round in 1..=self.rounds {
            eprintln!("{workload}, {in_flight} in flight: round {round} of {}", self.rounds);
            let mut commands = [command(&self.before)?, command(&self.after)?];
            commands[1].args(self.encrypted.then_some("--encrypted"));
            let [before, after] = turns::run(commands).await?;
            ratios.push(per_s(&after)? / per_s(&before)?);
        }
        let [lowest, ratio, highest] = spread(ratios);
        Ok(format!("| {workload} | {in_flight} | {ratio:.2} | {lowest:.2}, {highest:.2} |"))
    }
}
