//! The binary `quorla-bench`: the workloads and drills that only developers need. Its nodes are processes of the real `quorla`.
#![cfg_attr(test, allow(clippy::unwrap_used))]

// The clients and light nodes in this process are measured too, so they get the allocator of `quorla`.
#[path = "../../cli/server/src/allocator.rs"]
mod allocator;
mod bench;
mod drill;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::on_runtime;
use quorla_commands::output::{Form, Output};

/// Measure a temporary cluster of Quorla, or test it under load
#[derive(Debug, Parser)]
#[command(name = "quorla-bench", after_help = quorla_cli::bench::SHAPE)]
struct Arguments {
    /// The program of the nodes [default: the `quorla` beside this one]
    #[arg(long, global = true, value_name = "PATH")]
    program: Option<PathBuf>,
    /// Output format
    #[arg(short, long, global = true, value_enum, hide_possible_values = true, value_name = "FORMAT")]
    output: Option<Form>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    #[command(flatten)]
    OfQuorla(quorla_cli::bench::BenchCommand),
    #[command(flatten)]
    Bench(bench::BenchCommand),
    #[command(flatten)]
    Drill(drill::DrillCommand),
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let output = Output::new(arguments.output);
    output.end(on_runtime(run(&arguments, &output)))
}

async fn run(arguments: &Arguments, output: &Output) -> Result<Exit, Fault> {
    let program = match &arguments.program {
        Some(program) => std::path::absolute(program),
        None => std::env::current_exe().map(|own| own.with_file_name("quorla")),
    };
    let program = program.map_err(|error| Fault::other("find the program of the nodes", error))?;
    match &arguments.command {
        Command::OfQuorla(command) => quorla_cli::bench::run(command, Some(&program), output).await,
        Command::Bench(command) => bench::run(command, &program, output).await,
        Command::Drill(command) => drill::run(command, &program, output).await,
    }
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory as _, Parser as _};

    use super::Arguments;

    #[test]
    fn every_command_has_examples_that_can_be_typed() {
        for command in Arguments::command().get_subcommands() {
            let help = command.get_after_help().unwrap().to_string().replace("quorla bench", "quorla-bench");
            let examples: Vec<&str> = help.lines().filter(|line| line.starts_with("  quorla-bench ")).collect();
            assert!(!examples.is_empty(), "{} has no example", command.get_name());
            for example in examples {
                let read = Arguments::try_parse_from(example.split_whitespace());
                assert!(read.is_ok(), "{example}: {}", read.unwrap_err());
            }
        }
    }
}
