//! The command tree. The arguments of each command are declared beside its code.

use crate::function::FunctionCommand;
use std::ffi::OsString;

use clap::error::{ContextKind, ErrorKind};
use clap::{Args, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use quorla_definitions::value::span_ms;

use crate::agent::AgentCommand;
use crate::apply::Apply;
use crate::array::ArrayCommand;
use crate::audit::AuditCommand;
use crate::backup::BackupCommand;
use crate::bench::BenchCommand;
use crate::cluster::ClusterCommand;
use crate::config::ConfigCommand;
use crate::console::Console;
use crate::definition::DefinitionCommand;
use crate::demo::Demo;
use crate::dev::Dev;
use crate::doctor::Doctor;
use crate::drill::DrillCommand;
use crate::event::EventCommand;
use crate::file::FileCommand;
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
use crate::queue::QueueCommand;
use crate::schedule::ScheduleCommand;
use crate::secret::SecretCommand;
use crate::service::ServiceCommand;
use crate::team::TeamCommand;
use crate::terminal::list::SessionCommand;
use crate::token::TokenCommand;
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
                  (`quorla dev` while it runs, `quorla login`, `quorla profile use`)\n  \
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
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run a cluster on this machine until Ctrl-C
    Dev(Dev),
    /// Write a small Python or TypeScript project: a function with steps, and its test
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
    #[command(subcommand, after_help = crate::backup::TARGETS)]
    Backup(BackupCommand),
    /// Check this machine and the cluster for problems, and suggest fixes
    #[command(after_help = crate::doctor::EXAMPLES)]
    Doctor(Doctor),
    /// Check a configuration file
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Test how the dev cluster survives the loss of its leader under load
    #[command(subcommand)]
    Drill(DrillCommand),
    /// Start three nodes, kill the leader while jobs run, and check that no job is lost
    Demo(Demo),
    /// Measure the performance of a temporary cluster
    #[command(subcommand, hide = true, after_help = crate::bench::SHAPE)]
    Bench(BenchCommand),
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

impl Cli {
    /// Parses a command line. Its first word is the name of the program.
    pub(crate) fn read(words: impl IntoIterator<Item = impl Into<OsString>>) -> Result<Self, clap::Error> {
        let words: Vec<OsString> = words.into_iter().map(Into::into).collect();
        let matches = with_negative_values(Self::command()).try_get_matches_from(&words);
        Self::from_arg_matches_mut(&mut matches.map_err(|error| negative_value_error(&words, &error).unwrap_or(error))?)
    }
}

/// clap takes the `-5s` of `--delay -5s` for the unknown flag `-5`. This parses the words again with `--delay=-5s`, and returns
/// the error about an invalid value. `None` if there is no such word, or no such error.
fn negative_value_error(words: &[OsString], error: &clap::Error) -> Option<clap::Error> {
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
    Cli::command().try_get_matches_from(words).err().filter(|error| error.kind() == ErrorKind::ValueValidation)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::Cli;

    /// This command and all below it.
    pub(super) fn all(command: &clap::Command) -> Vec<&clap::Command> {
        let below = command.get_subcommands().filter(|below| below.get_name() != "help");
        std::iter::once(command).chain(below.flat_map(all)).collect()
    }

    fn help(command: &clap::Command) -> String {
        command.get_after_help().map(ToString::to_string).unwrap_or_default()
    }

    /// The words of the first command in a line, split as a shell does. Text after two blanks is an explanation for
    /// people.
    pub(super) fn words(line: &str) -> Vec<String> {
        let mut words = vec![String::new()];
        let mut is_quoted = false;
        for letter in line.split("  ").next().unwrap_or_default().chars() {
            match letter {
                '\'' => is_quoted = !is_quoted,
                '|' | ';' | '<' | '>' | '&' | '#' if !is_quoted => break,
                ' ' if !is_quoted => words.push(String::new()),
                letter => words.last_mut().unwrap().push(letter),
            }
        }
        words.retain(|word| !word.is_empty());
        words
    }

    /// All example command lines in the help of all commands.
    pub(super) fn examples() -> Vec<String> {
        let root = Cli::command();
        let helps: Vec<String> = all(&root).into_iter().map(help).collect();
        let lines = helps.iter().flat_map(|help| help.lines()).map(str::trim);
        lines.filter(|line| line.starts_with("quorla ")).map(str::to_owned).collect()
    }

    #[test]
    fn every_command_has_examples_and_takes_the_form_of_its_output() {
        let mut root = Cli::command();
        root.build();
        for command in all(&root).into_iter().filter(|command| !command.has_subcommands()) {
            let name = command.get_bin_name().unwrap_or_default();
            assert!(help(command).contains("Example"), "{name} has no example in its help");
            assert!(command.get_arguments().any(|argument| argument.get_id() == "output"), "{name} takes no -o");
        }
    }

    /// Each command line must be refused with an error that contains the advice beside it.
    fn check_refused(rows: &[(&str, &str)]) {
        for (line, advice) in rows {
            let said = Cli::read(words(line)).unwrap_err().to_string();
            assert!(said.contains(advice), "{line}: {said}");
        }
    }

    #[test]
    fn a_negative_number_is_a_value_only_where_a_number_is_expected() {
        check_refused(&[
            ("quorla job submit --priority -1 -- true", "write a whole number from 0 to 100"),
            ("quorla job logs 3f2k --tail -5", "write a whole number without a sign, such as 3"),
            ("quorla definition info nightly -1", "write a whole number without a sign, such as 3"),
            ("quorla job submit --name -1 -- true", "unexpected argument '-1'"),
        ]);
    }

    #[test]
    fn a_negative_value_with_a_unit_gets_the_advice_of_its_option() {
        check_refused(&[
            ("quorla job submit --delay -5s -- true", "\"-5s\" is not a duration"),
            ("quorla job submit --memory -10GiB -- true", "\"-10GiB\" is not a size"),
            ("quorla job list --since -1h", "write an age (90s, 2h)"),
            ("quorla job submit --wait -5s -- true", "unexpected argument '-5'"),
            ("quorla job submit --memory=1GiB -1 -- true", "unexpected argument '-1'"),
            ("quorla job submit -p5 -1 -- true", "unexpected argument '-1'"),
            ("quorla job submit --delay --wait -- true", "a value is required for '--delay"),
        ]);
    }

    #[test]
    fn mistyped_numbers_get_advice_instead_of_a_rust_error() {
        let rust_error = "many".parse::<u8>().unwrap_err().to_string();
        let root = Cli::command();
        for command in all(&root) {
            for argument in command.get_arguments() {
                let alone = clap::Arg::new("value").value_parser(argument.get_value_parser().clone());
                let read = clap::Command::new("quorla").arg(alone).try_get_matches_from(["quorla", "many"]);
                let said = read.err().map(|error| error.to_string()).unwrap_or_default();
                assert!(!said.contains(&rust_error), "{} of {}: {said}", argument.get_id(), command.get_name());
            }
        }
    }

    #[test]
    fn help_leaves_out_the_measuring_tools() {
        let mut root = Cli::command();
        let drill = root.find_subcommand_mut("drill").unwrap().render_help().to_string();
        assert!(drill.contains("  kill-leader ") && !root.render_help().to_string().contains("  bench "));
        for tool in ["soak", "renewal", "overload", "workers"] {
            assert!(!drill.contains(&format!("  {tool} ")), "{drill}");
        }
    }

    #[test]
    fn every_example_is_a_line_that_can_be_typed() {
        for example in examples() {
            let read = Cli::read(words(&example));
            assert!(read.is_ok(), "{example}: {}", read.unwrap_err());
        }
    }
}
