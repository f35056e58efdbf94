//! `quorla completion`: prints a script for the shell. With it, the shell asks this program for completions, and this
//! program asks the cluster for ids of jobs and names of nodes, queues and functions.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::{Arg, ValueHint};
use clap_complete::env::Shells;
use clap_complete::{ArgValueCandidates, ArgValueCompleter, CompleteEnv, CompletionCandidate};
use quorla_client::{
    Client, ClusterEvent, Error, JobSummary, KeysQuery, ListQuery, Options, Profile, ReadLevel, profile,
};
use quorla_definitions::value::function_name;

use crate::arguments::{self, Completion};
use crate::definition::trigger;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::Output;
use crate::session::Session;

pub(crate) const EXAMPLES: &str = "Examples:\n  quorla completion bash > ~/.local/share/bash-completion/completions/quorla\n  \
    quorla completion fish > ~/.config/fish/completions/quorla.fish\n  \
    source <(quorla completion zsh)                                 in ~/.zshrc\n\n\
    The shell also completes job ids, and names of nodes, queues, functions, definitions, files, teams and profiles, if the cluster answers \
    quickly. Print the script again after an upgrade.";

/// With this variable set, this program prints completions instead of running a command.
const VARIABLE: &str = "QUORLA_COMPLETE";
/// How long to wait for the cluster. A user who presses Tab waits no longer.
const ANSWER_MAX: Duration = Duration::from_millis(300);
const JOBS_MAX: u32 = 50;

type Candidates = Vec<CompletionCandidate>;
type Find = fn() -> Candidates;

/// Completions for the value of an argument, by its name in the help.
const KNOWN: [(&str, Find); 17] = [
    ("COST_BY", cost_kinds),
    ("PERIOD", || ["day", "month"].map(CompletionCandidate::new).into()),
    ("SERVICE", || asked(services)),
    ("DEFINITION", || asked(definitions)),
    ("EVENT", || asked(events)),
    ("AGENT", || asked(agents)),
    ("JOB", || asked(jobs)),
    ("ID", || asked(jobs)),
    ("ARRAY", || asked(arrays)),
    ("NODE", || asked(nodes)),
    ("QUEUE", || asked(queues)),
    ("FUNCTION", || asked(functions)),
    ("SET", || asked(sets)),
    ("IMAGE", || asked(images)),
    ("SET_NAME", || asked(set_names)),
    ("TEAM", || in_time(teams())),
    ("PROFILE", profiles),
];

/// Arguments that accept any text, but usually name a file or directory.
const PATHS: [(&str, ValueHint); 3] =
    [("[NAME=]DIR", ValueHint::AnyPath), ("COMMAND", ValueHint::AnyPath), ("PATH", ValueHint::DirPath)];

/// Prints the script for the shell.
pub(crate) fn run(arguments: &Completion, output: &Output) -> Result<Exit, Fault> {
    let shells = Shells::builtins();
    let name = arguments.shell.to_string();
    let shell = shells.completer(&name).expect("every shell that can be named has a script");
    let mut script = Vec::new();
    shell
        .write_registration(VARIABLE, "quorla", "quorla", "quorla", &mut script)
        .map_err(|error| Fault::other("write the script", error))?;
    // Bash completes file names itself if this program has no completions, because it also quotes them.
    let script = String::from_utf8_lossy(&script).replace("-o bashdefault", "-o bashdefault -o default");
    output.raw(script.as_bytes()).map(|()| Exit::OK)
}

/// Prints completions if the shell asked for them, and returns whether it did. Call it before any thread is started,
/// because it changes the environment.
pub(crate) fn completes(tree: impl Fn() -> clap::Command) -> bool {
    let completing = CompleteEnv::with_factory(|| informed(tree())).var(VARIABLE);
    // An error message in the middle of a command line would not help.
    completing.try_complete(std::env::args_os(), std::env::current_dir().ok().as_deref()).unwrap_or(true)
}

/// The command tree, with completions for its arguments.
fn informed(command: clap::Command) -> clap::Command {
    command.mut_args(inform).mut_subcommands(informed)
}

fn inform(argument: Arg) -> Arg {
    let is_called = |name: &str| argument.get_value_names().is_some_and(|names| names.iter().any(|own| own == name));
    if let Some((_, candidates)) = KNOWN.iter().find(|(name, _)| is_called(name)) {
        return argument.add(ArgValueCandidates::new(*candidates));
    }
    if is_called("PATH_IN_SET") {
        return argument.add(ArgValueCompleter::new(paths_in_set));
    }
    let is_bash = std::env::var_os(VARIABLE).is_some_and(|shell| shell == "bash");
    match PATHS.iter().find(|(name, _)| is_called(name)) {
        Some((_, hint)) if !is_bash && argument.get_value_hint() == ValueHint::Unknown => argument.value_hint(*hint),
        _ => argument,
    }
}

/// Completions from the cluster. Empty if it does not answer in time.
fn asked<F: Future<Output = Result<Candidates, Error>>>(question: impl FnOnce(Client) -> F) -> Candidates {
    in_time(async { question(connect(team()).await?).await })
}

fn in_time<E>(asking: impl Future<Output = Result<Candidates, E>>) -> Candidates {
    let Ok(runtime) = tokio::runtime::Builder::new_current_thread().enable_all().build() else { return Vec::new() };
    // A timer can only be created inside the runtime.
    let answer = runtime.block_on(async { tokio::time::timeout(ANSWER_MAX, asking).await });
    runtime.shutdown_background();
    answer.ok().and_then(Result::ok).unwrap_or_default()
}

async fn connect(team: Option<String>) -> Result<Client, Error> {
    let profile = Profile::named_or_default(profile_of(words()).as_deref())?;
    let options = Options { keeps_certificate: false, read: ReadLevel::Stale, team, ..Options::from(&profile) };
    Client::connect(options).await
}

/// The incomplete command line.
fn words() -> impl Iterator<Item = String> {
    std::env::args_os().skip_while(|word| word != "--").skip(1).map(|word| word.to_string_lossy().into_owned())
}

/// The profile that the incomplete command line names.
fn profile_of(words: impl Iterator<Item = String>) -> Option<String> {
    value_of("--profile", words)
}

/// The team that the command line names, or else the team from the environment.
fn team() -> Option<String> {
    value_of("--team", words()).or_else(|| std::env::var("QUORLA_TEAM").ok()).filter(|team| !team.is_empty())
}

fn value_of(flag: &str, mut words: impl Iterator<Item = String>) -> Option<String> {
    let word = words.find(|word| word.starts_with(flag))?;
    word.strip_prefix(flag)?.strip_prefix('=').map(str::to_owned).or_else(|| words.next())
}

fn candidate(value: impl Into<std::ffi::OsString>, help: String) -> CompletionCandidate {
    CompletionCandidate::new(value).help(Some(help.into()))
}

async fn newest(client: Client, wanted: fn(&JobSummary) -> bool) -> Result<Candidates, Error> {
    let page = client.list(ListQuery { limit: Some(JOBS_MAX), ..ListQuery::default() }).await?;
    let known = page.jobs.iter().filter(|job| wanted(job));
    let known = known.map(|job| candidate(job.id.short(), format!("{}, {}", job.name, job.state)));
    Ok(std::iter::once(candidate("last", "the last job submitted from here".to_owned())).chain(known).collect())
}

async fn jobs(client: Client) -> Result<Candidates, Error> {
    newest(client, |_| true).await
}

async fn arrays(client: Client) -> Result<Candidates, Error> {
    newest(client, |job| job.id.is_array()).await
}

async fn set_names(client: Client) -> Result<Candidates, Error> {
    Ok(client.files_names(None).await?.names.into_iter().map(|named| CompletionCandidate::new(named.name)).collect())
}

async fn images(client: Client) -> Result<Candidates, Error> {
    Ok(client.images().await?.iter().map(|image| CompletionCandidate::new(&image.name)).collect())
}

/// Named sets, and the jobs that may have saved files.
async fn sets(client: Client) -> Result<Candidates, Error> {
    let (names, jobs) = tokio::try_join!(set_names(client.clone()), newest(client, |job| job.state.is_ended()))?;
    Ok(names.into_iter().chain(jobs).collect())
}

/// The paths in the set that the command line names before them.
fn paths_in_set(typed: &std::ffi::OsStr) -> Candidates {
    let named = || {
        let parsed =
            arguments::tree(&clap::Command::default()).ignore_errors(true).try_get_matches_from(words()).ok()?;
        parsed.subcommand()?.1.subcommand()?.1.try_get_one::<String>("set").ok()?.cloned()
    };
    let Some(set) = named() else { return Vec::new() };
    in_time::<Fault>(async {
        let connected = Session::new(profile_of(words()), None).in_team(team()).connect_to_look().await?;
        let paths = crate::file::paths_like(&connected, &set, &typed.to_string_lossy()).await?;
        Ok(paths.into_iter().map(CompletionCandidate::new).collect())
    })
}

async fn nodes(client: Client) -> Result<Candidates, Error> {
    let nodes = client.nodes().await?;
    Ok(nodes.into_iter().map(|node| candidate(node.name, node.role.to_string())).collect())
}

async fn queues(client: Client) -> Result<Candidates, Error> {
    let queues = client.queues(None).await?.queues;
    Ok(queues.into_iter().map(|queue| candidate(queue.name, format!("{} waiting", queue.waiting))).collect())
}

async fn agents(client: Client) -> Result<Candidates, Error> {
    let agents = client.agents(KeysQuery::default()).await?.agents;
    Ok(agents.into_iter().map(|agent| candidate(format!("{}/{}", agent.function, agent.key), agent.queue)).collect())
}

async fn definitions(client: Client) -> Result<Candidates, Error> {
    let definitions = client.definitions(None).await?.definitions;
    Ok(definitions.into_iter().map(|one| candidate(one.name.clone(), trigger(&one))).collect())
}

async fn services(client: Client) -> Result<Candidates, Error> {
    let services = client.services().await?;
    Ok(services.into_iter().map(|service| candidate(service.name, service.state.as_str().to_owned())).collect())
}

/// The events that trigger definitions and that users can publish.
async fn events(client: Client) -> Result<Candidates, Error> {
    let definitions = client.definitions(None).await?.definitions;
    let names: BTreeSet<&str> = definitions.iter().filter_map(|one| one.on.as_ref()?.event()).collect();
    Ok(names.into_iter().filter(|name| !name.starts_with(ClusterEvent::PREFIX)).map(CompletionCandidate::new).collect())
}

async fn functions(client: Client) -> Result<Candidates, Error> {
    let workers = client.workers().await?;
    let mut names: Vec<String> = workers.iter().flat_map(|worker| worker.functions.iter().map(function_name)).collect();
    names.extend(client.functions().await?.into_iter().map(|function| function.name));
    names.sort();
    names.dedup();
    Ok(names.into_iter().map(CompletionCandidate::new).collect())
}

/// Connects without a team, because the word after `--team` is still incomplete.
async fn teams() -> Result<Candidates, Error> {
    let teams = connect(None).await?.teams().await?;
    Ok(teams.into_iter().map(|team| CompletionCandidate::new(team.name)).collect())
}

fn cost_kinds() -> Candidates {
    let plain = quorla_client::CostBy::PLAIN.map(|by| by.to_string());
    plain.into_iter().chain(["label:".to_owned()]).map(CompletionCandidate::new).collect()
}

fn profiles() -> Candidates {
    Profile::names(&profile::directory()).into_iter().map(CompletionCandidate::new).collect()
}

#[cfg(test)]
mod tests {
    use super::profile_of;

    #[test]
    fn the_line_that_is_completed_says_which_cluster_is_asked() {
        let profile = |words: &str| profile_of(words.split(' ').map(str::to_owned));
        assert_eq!(profile("quorla --profile staging job info").as_deref(), Some("staging"));
        assert_eq!(profile("quorla job --profile=staging info").as_deref(), Some("staging"));
        assert_eq!(profile("quorla job info"), None);
    }
}
