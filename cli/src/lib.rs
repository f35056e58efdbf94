//! The commands of Quorla that need no server: they send requests and display the results. It also compiles for macOS.
//!
//! ```text
//! arguments  the command tree          exit, fault  how a command ends
//! output     table, plain, json, ...   session      profile, client, `last`
//! job, array, file, definition, schedule, worker, event, queue, node, cluster, token, profile    one module per noun
//! apply      finds definition files, and sends what `quorla-definitions` reads from them
//! terminal   sessions: attaches to them, replays and lists them
//! top        the cluster on one screen
//! program    what each program adds: `quorla` in `cli/server/`, and `quorla-remote` in `cli/remote/`
//! ```
//!
//! The public modules are those that the programs use for their own commands.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod agent;
mod apply;
pub mod arguments;
mod array;
mod audit;
mod budget;
pub mod carried;
mod cluster;
mod completion;
pub mod confirm;
mod console;
mod cost;
mod definition;
pub mod dev;
pub mod doctor;
mod dry_run;
mod erasure;
mod event;
pub mod exit;
pub mod fault;
mod file;
pub mod flag;
mod function;
mod image;
mod init;
mod job;
pub mod login;
mod mcp;
mod meant;
mod model;
mod node;
pub mod number;
pub mod output;
mod profile;
mod program;
mod queue;
mod schedule;
mod script;
mod secret;
mod service;
pub mod session;
mod stall;
pub mod starting;
pub mod stop;
mod survey;
mod team;
mod terminal;
pub mod token;
mod top;
mod version;
mod watch;
mod without_server;
mod worker;

use std::process::ExitCode;

use clap::FromArgMatches as _;
use clap::error::{ContextKind, ContextValue, ErrorKind};

pub use program::Program;

use arguments::{Cli, Command};
use exit::Exit;
use fault::Fault;
use output::Output;
use session::Session;
use without_server::refuse;

/// Runs the command line of this process. Call it before any thread is started.
pub fn main(program: &'static dyn Program) -> ExitCode {
    let added = program.commands();
    let tree = || arguments::tree(&added);
    if completion::completes(tree) {
        return Exit::OK.into();
    }
    let read = arguments::read(tree, std::env::args_os()).and_then(|matches| {
        let cli = Cli::from_arg_matches(&matches)?;
        let command =
            if program::is_among(&added, &matches) { None } else { Some(Command::from_arg_matches(&matches)?) };
        Ok((cli, command, matches))
    });
    let (cli, command, matches) = match read {
        Ok(read) => read,
        Err(error) => {
            let arguments = std::env::args_os().skip(1).map(|argument| argument.to_string_lossy().into_owned());
            return usage(error, &tree(), arguments);
        }
    };
    let output = Output::new(cli.output);
    let session = Session::new(cli.profile, cli.timeout).in_team(cli.team);
    output.end(match command {
        Some(command) => run(command, program, &session, &output),
        None => program.run(&matches, &session, &output),
    })
}

/// Prints the message of clap. Help and version are no errors.
fn usage(mut error: clap::Error, tree: &clap::Command, arguments: impl Iterator<Item = String>) -> ExitCode {
    let words = noun_and_verb(arguments);
    if error.kind() == ErrorKind::UnknownArgument && words.get(1).is_some_and(|verb| verb == "retry") {
        let repeats = "a retry repeats the job as it was; to change its options, submit a new job";
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![repeats.into()]));
    }
    if words.first().is_some_and(|noun| noun == "call")
        && error.get(ContextKind::InvalidArg).is_some_and(|flag| flag.to_string() == "--secret")
    {
        let tip = "a function runs within its worker; start the worker as a job with --secret";
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    if error.kind() == ErrorKind::UnknownArgument
        && let Some(flag) =
            error.get(ContextKind::InvalidArg).and_then(|typed| meant::flag(tree, &words, &typed.to_string()))
    {
        error.insert(ContextKind::SuggestedArg, ContextValue::String(format!("--{flag}")));
        error.remove(ContextKind::Usage);
    }
    if error.kind() == ErrorKind::InvalidSubcommand
        && let Some(whole) = meant::meant(tree, &words)
    {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![whole.into()]));
    }
    error.print().ok();
    if error.use_stderr() {
        // If a subcommand is missing, the help is sufficient, without an error code.
        if error.kind() != ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
            Output::new(None).say("  code: usage");
        }
        // `job run`, `job exec`, `call`, `step` and `ask` exit with the code of the job, so their own failures have a different one.
        let runs = words == ["job", "run"]
            || words == ["job", "exec"]
            || words.first().is_some_and(|word| ["call", "step", "ask"].contains(&word.as_str()));
        if runs { Exit::RUN_FAILED.into() } else { Exit::USAGE.into() }
    } else {
        Exit::OK.into()
    }
}

/// The first words of an invalid command line, without global flags.
fn noun_and_verb(mut arguments: impl Iterator<Item = String>) -> Vec<String> {
    let mut words = Vec::new();
    while let Some(argument) = arguments.next().filter(|_| words.len() < 2) {
        match argument.as_str() {
            "--profile" | "--team" | "-o" | "--output" | "--timeout" => drop(arguments.next()),
            flag if flag.starts_with('-') => {}
            _ => words.push(argument),
        }
    }
    words
}

fn run(command: Command, program: &'static dyn Program, session: &Session, output: &Output) -> Result<Exit, Fault> {
    match command {
        Command::Completion(shell) => completion::run(&shell, output),
        Command::Init(arguments) => init::run(&arguments, output),
        Command::Version => version::run(program, output),
        Command::Job(command) => on_runtime(session.settling(job::run(*command, session, output))),
        Command::Call(call) => on_runtime(session.settling(job::call::run(*call, session, output))),
        Command::Step(step) => on_runtime(job::step::run(*step, output)),
        Command::Ask(ask) => on_runtime(job::question::ask(ask, output)),
        Command::Spend(spend) => on_runtime(cost::spend(spend)),
        Command::Cost(costs) => on_runtime(session.settling(cost::run(costs, session, output))),
        Command::Budget(command) => on_runtime(session.settling(budget::run(command, session, output))),
        Command::Agent(command) => on_runtime(session.settling(agent::run(command, session, output))),
        Command::Worker(command) => on_runtime(session.settling(worker::run(&command, session, output))),
        Command::Service(command) => on_runtime(session.settling(service::run(command, session, output))),
        Command::Model(command) => on_runtime(session.settling(model::run(command, session, output))),
        Command::Function(command) => on_runtime(session.settling(function::run(command, session, output))),
        Command::Session(command) => on_runtime(session.settling(terminal::list::run(&command, session, output))),
        Command::Event(command) => on_runtime(session.settling(event::run(command, session, output))),
        Command::Apply(apply) => on_runtime(session.settling(apply::run(apply, session, output))),
        Command::Definition(command) => on_runtime(session.settling(definition::run(command, session, output))),
        Command::Schedule(command) => on_runtime(session.settling(schedule::run(command, session, output))),
        Command::File(command) => on_runtime(session.settling(file::run(command, session, output))),
        Command::Image(command) => on_runtime(session.settling(image::run(command, session, output))),
        Command::Top => on_runtime(session.settling(top::run(session, output))),
        Command::Console(arguments) => on_runtime(session.settling(console::run(&arguments, session, output))),
        Command::Mcp(arguments) => on_runtime(session.settling(mcp::run(&arguments, session))),
        Command::Profile(command) => profile::run(command, session, output),
        Command::Array(command) => on_runtime(session.settling(array::run(command, session, output))),
        Command::Node(command) => on_runtime(session.settling(node::run(command, session, output))),
        Command::Queue(command) => on_runtime(session.settling(queue::run(command, session, output))),
        Command::Cluster(command) => on_runtime(session.settling(cluster::run(command, program, session, output))),
        Command::Secret(command) => on_runtime(session.settling(secret::run(command, session, output))),
        Command::Token(command) => on_runtime(session.settling(token::run(command, session, output))),
        Command::Team(command) => on_runtime(session.settling(team::run(command, session, output))),
        Command::Forget(forget) => on_runtime(session.settling(erasure::forget(forget, session, output))),
        Command::Audit(command) => on_runtime(session.settling(audit::run(command, session, output))),
        Command::Login(login) => on_runtime(login::run(login, session, output)),
        Command::Doctor(doctor) => on_runtime(session.settling(doctor::run(doctor, program, session, output))),
        Command::Backup(_) => refuse("backup"),
        Command::Bench(_) => refuse("bench"),
        Command::Config(_) => refuse("config"),
        Command::Demo(_) => refuse("demo"),
        Command::Dev(_) => refuse("dev"),
        Command::Drill(_) => refuse("drill"),
    }
}

/// Runs on one thread: that starts faster, and child processes need a parent thread that does not end before them.
pub fn on_runtime(work: impl Future<Output = Result<Exit, Fault>>) -> Result<Exit, Fault> {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_all().build().map_err(|error| Fault::other("start the runtime", error))?;
    let result = runtime.block_on(work);
    // Standard input may still be open, and must not keep the process from ending.
    runtime.shutdown_background();
    result
}
