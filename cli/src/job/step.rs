//! `quorla step`: runs a step of the job whose script this is part of, and prints what the step printed.

use std::path::Path;

use clap::Args;
use quorla_client::{JobRequest, JobState, Steps, limits::OUTPUT_TAIL_BYTES_MAX};

use super::{
    input,
    outcome::{explain_end, own_failure},
    request::RequestFlags,
    show,
};
use crate::{exit::Exit, fault::Fault, output::Output};

pub(crate) const EXAMPLES: &str = "Examples, for a script that runs as a job:\n  \
    plan=$(quorla step plan -- /srv/plan.sh)\n  echo \"$plan\" | quorla step build --stdin --attempts 3 -- /srv/build.sh\n\n\
    A step runs once. A repeated step with the same name and command prints the recorded output and does not run \
    again, even after the script has restarted. So use each name for one step only. A step may print up to 64 KiB; \
    only the standard output of a step that succeeded is printed here, and `quorla job logs` shows the rest.\n\n\
    A step is a job of its own. It has the same --working-directory as the script's job, and the same user, variables, \
    secrets and constraints. A program with a relative path makes it run on the same node. While a step waits for a free slot, \
    or takes longer than some seconds, the script is stopped so that it needs no slot. It restarts from the top when \
    the step has ended, so put everything that has side effects into steps.\n\n\
    Exit codes are those of `quorla job run`. Start the script with: quorla job run -- /srv/release.sh";

const DIRECTORY_HELP: &str = "Working directory, which must exist on the node [default: the --working-directory of the \
    script's job, or else a new, empty directory; for a program with a relative path, the current directory]";

#[derive(Debug, Args)]
#[command(mut_arg("working_directory", |flag| flag.help(DIRECTORY_HELP)))]
pub(crate) struct Step {
    /// Name of the step; it must be unique within the script
    #[arg(value_name = "NAME")]
    step: String,
    /// Read standard input to its end, and pass it to the step [default: the step has no input]
    #[arg(long)]
    stdin: bool,
    /// Program and its arguments
    #[arg(required = true, trailing_var_arg = true, value_name = "COMMAND")]
    command: Vec<String>,
    #[command(flatten)]
    request: RequestFlags,
}

pub(crate) async fn run(arguments: Step, output: &Output) -> Result<Exit, Fault> {
    see_through(arguments, output).await.map_err(own_failure)
}

async fn see_through(arguments: Step, output: &Output) -> Result<Exit, Fault> {
    let Step { step, stdin, command, request } = arguments;
    if request.is_named() {
        return Err(Fault::usage("run a step: its name comes first, and its job has the same name")
            .hint("Leave out --name and --idempotency-key."));
    }
    let stdin = if stdin { input::read(output, None).await? } else { Vec::new() };
    let steps = Steps::from_env().await?;
    let mut job = JobRequest::new(command).stdin(stdin);
    job.output_tail_bytes = OUTPUT_TAIL_BYTES_MAX;
    let job = request.apply(job, quorla_client::clock::wall_ms())?;
    check_directory(job.working_directory.as_deref())?;
    let end = steps.finish(&step, 0, job).await?;
    if output.is_structured() {
        return output.document(&show::document(&end.job)).map(|()| Exit::of_run(&end.job));
    }
    if end.output.bytes_omitted > 0 {
        let message = format!(
            "print the output of the step {step}: the step succeeded, but only its last {} bytes are kept",
            end.output.bytes.len()
        );
        return Err(Fault::new(Exit::LIMITED, "limit_exceeded", message)
            .hint("Print at most 64 KiB: `sh -c '... > /dev/null'` drops the rest, or write it to a file that every node can read."));
    }
    output.raw(end.output.bytes.as_bytes())?;
    if end.job.state != JobState::Succeeded {
        let why = explain_end(&end.job).unwrap_or_else(|| end.job.state.to_string());
        output.say(format!("quorla: step {step}: {why}; see quorla job logs {}", end.job.id));
    }
    Ok(Exit::of_run(&end.job))
}

/// The directory that an attempt is given goes with it, and a step may outlast the attempt.
fn check_directory(directory: Option<&str>) -> Result<(), Fault> {
    let own = format!("attempt-{}", std::env::var("QUORLA_FENCE").unwrap_or_default());
    let mut parts = directory.map(Path::new).into_iter().flat_map(Path::components);
    if !parts.any(|part| part.as_os_str() == own.as_str()) {
        return Ok(());
    }
    Err(Fault::usage("run a step: its program is in the directory of this attempt, which is deleted with it")
        .hint("Name the program by an absolute path, or start the script with --working-directory DIR."))
}
