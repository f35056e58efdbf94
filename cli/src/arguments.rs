//! The command tree. The arguments of each command are declared beside its code.

use std::ffi::OsString;

use clap::error::{ContextKind, ErrorKind};
use clap::{ArgMatches, Args, CommandFactory as _, Parser, Subcommand};
use quorla_definitions::value::span_ms;

use crate::agent::AgentCommand;
use crate::apply::Apply;
use crate::array::ArrayCommand;
use crate::audit::AuditCommand;
use crate::cluster::ClusterCommand;
use crate::console::Console;
use crate::definition::DefinitionCommand;
use crate::doctor::Doctor;
use crate::event::EventCommand;
use crate::file::FileCommand;
use crate::function::FunctionCommand;
use crate::image::ImageCommand;
use crate::init::Init;
use crate::job::JobCommand;
use crate::job::call::Call;
use crate::job::question::Ask;
use crate::job::step::Step;
use crate::login::Login;
use crate::mcp::Mcp;
use crate::node::NodeCommand;
use crate::number::with_negative_values;
use crate::output::Form;
use crate::profile::ProfileCommand;
use crate::program::replace_placeholders;
use crate::queue::QueueCommand;
use crate::schedule::ScheduleCommand;
use crate::secret::SecretCommand;
use crate::service::ServiceCommand;
use crate::team::TeamCommand;
use crate::terminal::list::SessionCommand;
use crate::token::TokenCommand;
use crate::without_server::{AnyArguments, AnyVerb};
use crate::worker::WorkerCommand;

/// The heading of options that every command accepts.
const EVERY: &str = "Global options (quorla --help has the details)";

/// Runs jobs on a cluster of Linux machines. No accepted job is lost when a machine dies.
#[derive(Debug, Parser)]
#[command(
    name = "quorla",
    version,
    propagate_version = true,
    arg_required_else_help = true,
    after_help = "First steps:\n  quorla dev --nodes 3           three real node processes on this machine\n  \
                  quorla job run -- echo hi      run a command, and print its output\n  \
                  quorla drill kill-leader       kill the leader under load, and check that no job is lost\n\n\
                  Defaults of the global options:\n  \
                  --profile   QUORLA_PROFILE, else the cluster that was started or chosen last\n              \
                  (`quorla dev`, `quorla login`, `quorla profile use`)\n  \
                  --team      QUORLA_TEAM, else the team of your token\n  \
        --output    QUORLA_OUTPUT, else a table on a terminal, tab-separated in a pipe\n  \
                  --timeout   5s to connect, then 30s for each answer; no limit for commands that wait\n\n\
                  Exit codes: 0 ok, 1 other failure, 2 usage, 3 not found, 4 denied, 5 conflict, 6 unreachable or no \
                  quorum, 7 wait timed out, 8 over a limit, 9 outcome unknown, 10 job failed, 11 job cancelled, \
                  12 deadline passed, 130 interrupted. `job run`, `call` and `step` pass the job's own code through, \
                  and exit with 125 if they fail themselves."
)]
pub(crate) struct Cli {
    /// Profile of the cluster to use
    #[arg(long, global = true, env = "QUORLA_PROFILE", hide_env = true, value_name = "PROFILE", help_heading = EVERY)]
    pub(crate) profile: Option<String>,
    /// Team to act in, for users with access to all teams
    #[arg(long, global = true, env = "QUORLA_TEAM", hide_env = true, value_name = "TEAM", help_heading = EVERY)]
    pub(crate) team: Option<String>,
    /// Output format: table, json, jsonl, yaml, csv, or id (ids only)
    #[arg(short, long, global = true, env = "QUORLA_OUTPUT", hide_env = true, value_enum, hide_possible_values = true,
          value_name = "FORMAT", help_heading = EVERY)]
    pub(crate) output: Option<Form>,
    /// How long to retry or wait: 500ms, 30s, 10m
    #[arg(long, global = true, value_parser = span_ms, value_name = "DURATION", help_heading = EVERY)]
    pub(crate) timeout: Option<u64>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run a cluster on this machine until Ctrl-C
    Dev(AnyArguments),
    /// Write a small project: a function with steps in Python or TypeScript, or a chat
    Init(Init),
    /// Submit, watch and manage jobs
    #[command(subcommand)]
    Job(Box<JobCommand>),
    /// Call a function of a worker, wait, and print its result
    #[command(after_help = crate::job::call::EXAMPLES)]
    Call(Box<Call>),
    /// In a script that runs as a job: run a command once, even if the script restarts
    #[command(after_help = crate::job::step::EXAMPLES)]
    Step(Box<Step>),
    /// In a script that runs as a job: ask a person a question, and print the answer
    #[command(after_help = crate::job::question::ASK_EXAMPLES)]
    Ask(Ask),
    /// In a script that runs as a job: record what it pays for a service, within its budgets
    #[command(after_help = crate::cost::SPEND_EXAMPLES)]
    Spend(crate::cost::Spend),
    /// Run one command as many tasks, and follow their progress
    #[command(subcommand)]
    Array(ArrayCommand),
    /// Upload and download files: code and data for jobs, and the files that jobs saved
    #[command(subcommand, after_help = crate::file::ABOUT_SETS)]
    File(FileCommand),
    /// Import, pull, list and remove container images, in which jobs can run
    #[command(subcommand, after_help = crate::image::ABOUT_IMAGES)]
    Image(ImageCommand),
    /// Create or update definitions from TOML, YAML or JSON files
    #[command(after_help = crate::apply::EXAMPLES)]
    Apply(Apply),
    /// List, start, pause and roll back definitions: pipelines, schedules, webhooks, event triggers
    #[command(subcommand)]
    Definition(DefinitionCommand),
    /// List, inspect, scale and restart services: workers and web servers that keep running
    #[command(subcommand, after_help = crate::service::ABOUT)]
    Service(ServiceCommand),
    /// Show when a definition runs next
    #[command(subcommand)]
    Schedule(ScheduleCommand),
    /// Start, list, label and drain nodes
    #[command(subcommand)]
    Node(NodeCommand),
    /// List, limit, pause and resume queues
    #[command(subcommand)]
    Queue(QueueCommand),
    /// List and inspect agents: functions that keep state for each key
    #[command(subcommand)]
    Agent(AgentCommand),
    /// List and inspect functions: their descriptions, schemas and defaults
    #[command(subcommand)]
    Function(FunctionCommand),
    /// List the language models and the health of their providers
    #[command(subcommand)]
    Model(crate::model::ModelCommand),
    /// Sum up what jobs have spent on models and other services
    #[command(after_help = crate::cost::EXAMPLES)]
    Cost(crate::cost::Costs),
    /// Set, list and remove budgets, which limit what jobs may spend
    #[command(subcommand)]
    Budget(crate::budget::BudgetCommand),
    /// List the workers: programs that run functions
    #[command(subcommand)]
    Worker(WorkerCommand),
    /// List the sessions: jobs with a terminal
    #[command(subcommand)]
    Session(SessionCommand),
    /// Publish, receive, list and replay events, and follow the cluster's own
    #[command(subcommand)]
    Event(EventCommand),
    /// Watch nodes, queues, running jobs and workers on one screen
    #[command(after_help = crate::top::EXAMPLES)]
    Top,
    /// Open the web console of a cluster through a local port
    #[command(after_help = crate::console::EXAMPLES)]
    Console(Console),
    /// Give an AI assistant access to the cluster: run an MCP server on standard input and output
    #[command(after_help = crate::mcp::EXAMPLES)]
    Mcp(Mcp),
    /// Create, inspect and upgrade a cluster; manage its members and certificates
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Create, list and revoke access tokens for people and programs
    #[command(subcommand)]
    Token(TokenCommand),
    /// Create teams that share the cluster, and set their quotas and shares
    #[command(subcommand, after_help = crate::team::ABOUT)]
    Team(TeamCommand),
    /// List who did what and when, and verify that log
    #[command(subcommand)]
    Audit(AuditCommand),
    /// Erase the data of a customer: all that has a label or a key
    #[command(after_help = crate::erasure::FORGET_EXAMPLES)]
    Forget(crate::erasure::Forget),
    /// Set, list and remove secrets, which jobs and webhooks use by name
    #[command(subcommand)]
    Secret(SecretCommand),
    /// Log in to a cluster, in a browser or with a token; later commands use that cluster
    #[command(after_help = crate::login::EXAMPLES)]
    Login(Login),
    /// List the clusters that you are logged in to, and choose one
    #[command(subcommand)]
    Profile(ProfileCommand),
    /// Back up the cluster's data, verify backups, and restore a cluster from one
    #[command(subcommand)]
    Backup(AnyVerb),
    /// Check this machine and the cluster for problems, and suggest fixes
    #[command(after_help = crate::doctor::EXAMPLES)]
    Doctor(Doctor),
    /// Check a configuration file
    #[command(subcommand)]
    Config(AnyVerb),
    /// Test how the dev cluster survives the loss of its leader under load
    #[command(subcommand)]
    Drill(AnyVerb),
    /// Start three nodes, kill the leader while jobs run, and check that no job is lost
    Demo(AnyArguments),
    /// Measure the performance of a temporary cluster
    #[command(subcommand, hide = true)]
    Bench(AnyVerb),
    /// Print the completion script for a shell
    #[command(after_help = crate::completion::EXAMPLES)]
    Completion(Completion),
    /// Print the version
    #[command(after_help = "Examples:\n  quorla version\n  quorla version -o json")]
    Version,
}

#[derive(Debug, Args)]
pub(crate) struct Completion {
    /// The shell
    #[arg(value_enum)]
    pub(crate) shell: clap_complete::Shell,
}

/// All commands, with those that a program has added: see [`crate::Program::commands`].
pub fn tree(added: &clap::Command) -> clap::Command {
    replace_placeholders(Command::augment_subcommands(Cli::command()).subcommand_required(true), added)
}

/// Parses a command line. Its first word is the name of the program.
pub fn read(
    tree: impl Fn() -> clap::Command,
    words: impl IntoIterator<Item = impl Into<OsString>>,
) -> Result<ArgMatches, clap::Error> {
    let words: Vec<OsString> = words.into_iter().map(Into::into).collect();
    let matches = with_negative_values(tree()).try_get_matches_from(&words);
    matches.map_err(|error| negative_value_error(tree(), &words, &error).unwrap_or(error))
}

/// clap takes the `-5s` of `--delay -5s` for the unknown flag `-5`. This parses the words again with `--delay=-5s`, and returns
/// the error about an invalid value. `None` if there is no such word, or no such error.
fn negative_value_error(tree: clap::Command, words: &[OsString], error: &clap::Error) -> Option<clap::Error> {
    let unknown =
        error.get(ContextKind::InvalidArg).filter(|_| error.kind() == ErrorKind::UnknownArgument)?.to_string();
    if !matches!(unknown.as_bytes(), [b'-', b'0'..=b'9']) {
        return None;
    }
    let (at, joined) = words.windows(2).enumerate().find_map(|(at, pair)| {
        let option = pair[0].to_str()?;
        let value = pair[1].to_str()?;
        let lacks_value = (option.starts_with("--") && !option.contains('=')) || matches!(option.as_bytes(), [b'-', _]);
        (lacks_value && value.starts_with(&unknown)).then(|| (at, format!("{option}={value}")))
    })?;
    let words = [&words[..at], &[joined.into()], &words[at + 2..]].concat();
    tree.try_get_matches_from(words).err().filter(|error| error.kind() == ErrorKind::ValueValidation)
}
