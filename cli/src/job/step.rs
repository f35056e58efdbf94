//! `quorla step`: runs a step of the job whose script this is part of, and prints what the step printed.

use std::path::Path;

use clap::Args;
use quorla_client::{
    Error, JobRequest, JobState, StepTerms, When,
    limits::{NAME_BYTES_MAX, OUTPUT_TAIL_BYTES_MAX},
    words::shell_words,
};

use super::{
    here, input,
    outcome::{explain_end, own_failure, warn_of_end},
    request::RequestFlags,
    show,
};
use crate::{
    exit::Exit,
    fault::Fault,
    file::{get, send::Sender},
    output::{Output, printed},
    script::{Script, ScriptStep, patiently},
};

pub(crate) const EXAMPLES: &str = "Examples, for a script that runs as a job:\n  \
    plan=$(quorla step plan -- ./plan.sh)\n  echo \"$plan\" | quorla step build --stdin --attempts 3 -- ./build.sh\n  \
    quorla step bundle --save dist -- npm run build\n  quorla step deploy --files dist=dist -- ./deploy.sh\n  \
    quorla step unlock --when end -- ./unlock.sh\n  quorla step book --undo ./unbook.sh -- ./book.sh\n\n\
    Each `quorla step` is a step of its own, also in a loop. When the script restarts, it prints the recorded output and does \
    not run again. Steps of one name are matched by their command, input and variables, and then by their order, so equal ones \
    can't run at the same time. A failed step runs again in a retry, unless another step has followed it. Only \
    the standard output of a step that succeeded is printed here, and `quorla job logs` shows the rest.\n\n\
    A step is a job of its own. It has the same --files or --working-directory as the script's job, and the same user, \
    variables, secrets, constraints and sandbox. It does not see what the script has written: pass that with --files. It is \
    refused if the script has changed a variable or its directory, and the step would not see that. What it keeps \
    with --save appears in the script's current directory, also after a restart. While a step waits for a free slot, \
    or takes longer than some seconds, the script is stopped so that it needs no slot. It restarts from the top when \
    the step has ended, so put everything that has side effects into steps.\n\n\
    Use --when end in place of `trap ... EXIT`: such a step also runs if the job is cancelled while it waits. These steps \
    and undos run one at a time after the job's last attempt, the last one first. A second cancel stops them.\n\n\
    Exit codes are those of `quorla job run`. Start the script with: quorla job run --files . -- ./release.sh";

const DIRECTORY_HELP: &str = "Working directory, which must exist on the node [default: the --working-directory of the \
    script's job, or else a new directory with its --files; without those, for a program with a relative path, the current \
    directory]";

#[derive(Debug, Args)]
#[command(mut_arg("working_directory", |flag| flag.help(DIRECTORY_HELP)))]
pub(crate) struct Step {
    /// Name of the step
    #[arg(value_name = "NAME")]
    step: String,
    /// Read standard input to its end, and pass it to the step [default: the step has no input]
    #[arg(long)]
    stdin: bool,
    /// Variables that the script has changed and the step does not need, separated by commas: TOKEN,npm_* or *
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    ignore_env: Vec<String>,
    /// Only register the step now; it runs when the job ends (end), or when the job fails or times out (failure)
    #[arg(long, value_parser = occasion, value_name = "end|failure")]
    when: Option<When>,
    /// Shell command that runs if this step succeeds and the job does not; it reads the step's output from standard input
    #[arg(long, conflicts_with = "when", value_name = "COMMAND")]
    undo: Option<String>,
    /// Has no effect: a failure is always kept once another step has followed
    #[arg(long = "keep-failure", hide = true)]
    _keep_failure: bool,
    /// Print the step's output even if the value of a secret in it was replaced with ***
    #[arg(long, conflicts_with = "when")]
    masked: bool,
    /// Program and its arguments
    #[arg(required_unless_present = "image", trailing_var_arg = true, value_name = "COMMAND")]
    command: Vec<String>,
    #[command(flatten)]
    request: RequestFlags,
}

pub(crate) async fn run(arguments: Step, output: &Output) -> Result<Exit, Fault> {
    see_through(arguments, output).await.map_err(own_failure)
}

async fn see_through(arguments: Step, output: &Output) -> Result<Exit, Fault> {
    let Step { step, stdin, ignore_env, when, undo, masked, command, request, .. } = arguments;
    if request.is_named() {
        return Err(Fault::usage("run a step: its name comes first, and its job has the same name")
            .hint("Leave out --name and --idempotency-key."));
    }
    let script = Script::from_env().await?;
    let steps = &script.steps;
    let inherits_files = script.job.starts_with_files();
    let stdin = input::if_asked(stdin, &format!("step {step}"), output).await?;
    let mut job = JobRequest::new(command).stdin(stdin);
    job.output_tail_bytes = OUTPUT_TAIL_BYTES_MAX;
    let files = request.files.clone();
    let names_directory = request.names_directory();
    let mut job = request.apply(job, quorla_client::clock::wall_ms())?;
    if let Err(fault) = check_directory(job.working_directory.as_deref()) {
        if names_directory || !inherits_files {
            return Err(fault);
        }
        job.working_directory = None;
    }
    script.share_surroundings(&step, &mut job, &ignore_env)?;
    patiently(async || files.fill(vec![&mut job], Sender::in_job(steps.client(), output)).await).await?;
    super::advice::warn(&job, output);
    let undo = undo.map(|undo| undo_of(&step, &job, &undo, inherits_files)).transpose()?;
    let end =
        script.finish(ScriptStep { job: job.name(&step), question: None, terms: StepTerms { when, undo } }).await??;
    if when.is_some() {
        return if output.is_structured() {
            printed(output, &show::document(&end.job, output), Exit::OK)
        } else {
            Ok(Exit::OK)
        };
    }
    warn_of_end(&end.job, output);
    if let Some(saved) = end.job.saved.as_deref() {
        patiently(async || Ok(get::here(steps.client(), saved, output).await?)).await?;
    }
    if output.is_structured() {
        return output.document(&show::document(&end.job, output)).map(|()| Exit::of_run(&end.job));
    }
    if end.output.bytes_omitted > 0 {
        let message = format!(
            "print the output of the step {step}: the step succeeded, but only its last {} bytes are kept",
            end.output.bytes.len()
        );
        return Err(
            Fault::new(Exit::LIMITED, "limit_exceeded", message).hint("Let it write to a file, and add --save FILE.")
        );
    }
    if !masked && end.job.state == JobState::Succeeded {
        end.job.check_unmasked("--masked").map_err(Error::from)?;
    }
    output.raw(end.output.bytes.as_bytes())?;
    if end.job.state != JobState::Succeeded {
        let why = explain_end(&end.job).unwrap_or_else(|| end.job.state.to_string());
        output.say(format!("quorla: step {step}: {why}; see quorla job logs {}", end.job.id));
    }
    Ok(Exit::of_run(&end.job))
}

fn occasion(text: &str) -> Result<When, &'static str> {
    text.parse().ok().filter(|when| *when != When::Success).ok_or("write end or failure")
}

/// The undo of a step has the same options. Plain words run without a shell, so that a relative program is found as for a step.
fn undo_of(name: &str, step: &JobRequest, undo: &str, inherits_files: bool) -> Result<JobRequest, Fault> {
    let words: Vec<String> = undo.split_whitespace().map(str::to_owned).collect();
    if words.is_empty() {
        return Err(Fault::usage("run a step: its --undo is empty").hint("Name a command, or leave it out."));
    }
    let is_plain = words[0].contains('/') && !words[0].contains('=') && shell_words(&words) == undo;
    let command = if is_plain { words } else { ["/bin/sh", "-c", undo].map(str::to_owned).into() };
    let mut name = format!("undo {name}");
    name.truncate(name.floor_char_boundary(NAME_BYTES_MAX));
    let mut undo = JobRequest { command, not_before_ms: None, save: Vec::new(), ..step.clone() }.name(name).stdin("");
    if undo.files.is_empty() && !inherits_files {
        here::resolve(&mut undo);
    }
    check_directory(undo.working_directory.as_deref()).map(|()| undo)
}

/// Refuses a step in the attempt's directory: that is deleted with the attempt, and a step may run for longer.
fn check_directory(directory: Option<&str>) -> Result<(), Fault> {
    let own = format!("attempt-{}", std::env::var("QUORLA_FENCE").unwrap_or_default());
    let mut parts = directory.map(Path::new).into_iter().flat_map(Path::components);
    if !parts.any(|part| part.as_os_str() == own.as_str()) {
        return Ok(());
    }
    Err(Fault::usage("run a step: its program is in the directory of this attempt, which is deleted with it")
        .hint("Start the script with --files DIR, which its steps inherit, or give the step its own --files."))
}
