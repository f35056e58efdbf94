//! `quorla function`: shows and removes the descriptions that workers have registered for their functions.

use clap::{Args, Subcommand};
use quorla_client::{
    Client, Function, FunctionDefaults, FunctionRequest, FunctionSummary, FunctionVersion, FunctionView, JsonText,
    RemoveFunction, Request,
};
use quorla_definitions::value::{function, function_name};

use crate::dry_run::DryRun;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::job::terms::retry;
use crate::output::{Document, Output, Table, date, json, printed, span};
use crate::session::{Connected, Session};

const REMOVE_EXAMPLES: &str = "Examples:\n  quorla function remove resize\n  quorla function remove resize@2\n\n\
    Workers and existing calls are not affected, but new calls get no defaults from it. A worker that starts describes \
    its functions again.";

#[derive(Debug, Subcommand)]
pub(crate) enum FunctionCommand {
    /// List the functions, including those that have no worker any more
    #[command(after_help = "Examples:\n  quorla function list\n  quorla function list -o json")]
    List,
    /// Show the description, schemas and defaults of a function, and its workers
    #[command(after_help = "Examples:\n  quorla function info resize\n  quorla function info resize@2 -o json")]
    Info(FunctionSelector),
    /// Remove the description, schemas and defaults of a function
    #[command(after_help = REMOVE_EXAMPLES)]
    Remove(Remove),
}

#[derive(Debug, Args)]
pub(crate) struct FunctionSelector {
    /// The function; NAME@VERSION means that version only
    #[arg(value_name = "FUNCTION", value_parser = function)]
    function: Function,
}

#[derive(Debug, Args)]
pub(crate) struct Remove {
    #[command(flatten)]
    named: FunctionSelector,
    /// Show what would be removed, and change nothing
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn run(command: FunctionCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Connected { client, profile, .. } = session.connect().await?;
    let document = match command {
        FunctionCommand::List => {
            let functions = client.functions().await?;
            if functions.is_empty() && output.on_screen() {
                output.say("quorla: there are no functions; `quorla worker list --help` shows how to write one");
            }
            rows(&functions)
        }
        FunctionCommand::Info(FunctionSelector { function }) => shown(&find(&client, &function).await?),
        FunctionCommand::Remove(Remove { named: FunctionSelector { function }, dry_run }) => {
            let remove = RemoveFunction {
                request_id: client.draw_request_id(),
                name: function.name.clone(),
                version: function.version.clone(),
            };
            DryRun::of(&client, &Request::Function(FunctionRequest::Remove(remove))).await?;
            let removed = find(&client, &function).await?;
            if !dry_run {
                client.remove_function(&function.name, function.version.as_deref()).await?;
            }
            let name = function_name(&function);
            let is = if dry_run { "would be" } else { "is" };
            output.say(format!("quorla: the description of {name} {is} removed (profile {profile})"));
            shown(&removed)
        }
    };
    printed(output, &document, Exit::OK)
}

/// The function, with only the version that is named.
async fn find(client: &Client, function: &Function) -> Result<FunctionView, Fault> {
    let mut found = client.function(&function.name).await?;
    if function.version.is_some() {
        found.versions.retain(|known| known.function.version == function.version);
        if found.versions.is_empty() {
            let message = format!("look up a function: no worker has described {}", function_name(function));
            let hint = format!("`quorla function info {}` shows its versions.", function.name);
            return Err(Fault::new(Exit::NOT_FOUND, "not_found", message).hint(hint));
        }
    }
    Ok(found)
}

fn rows(functions: &[FunctionSummary]) -> Document {
    let mut table = Table::new(["NAME", "VERSIONS", "WORKERS", "DESCRIPTION"]);
    for function in functions {
        let versions: Vec<&str> = function.versions.iter().map(|version| version.as_deref().unwrap_or("-")).collect();
        let description = function.description.clone().unwrap_or_default();
        table.row([function.name.clone(), versions.join(", "), function.workers.to_string(), description]);
    }
    Document { json: json(&functions), table, ids: functions.iter().map(|function| function.name.clone()).collect() }
}

fn shown(view: &FunctionView) -> Document {
    let mut table = Table::pairs();
    table.pair("function", &view.name);
    table.pair("workers", if view.workers.is_empty() { "none".to_owned() } else { view.workers.join(", ") });
    for FunctionVersion { function, described_ms } in &view.versions {
        table.pair("version", function.version.as_deref().unwrap_or("none"));
        table.pair("described", date(*described_ms));
        for (number, line) in function.description.iter().flat_map(|text| text.lines()).enumerate() {
            table.pair(if number == 0 { "description" } else { "" }, line);
        }
        table.maybe("input schema", function.input_schema.as_ref().map(JsonText::as_str));
        table.maybe("result schema", function.result_schema.as_ref().map(JsonText::as_str));
        add_defaults(&mut table, &function.defaults);
    }
    Document { json: json(view), table, ids: vec![view.name.clone()] }
}

fn add_defaults(table: &mut Table, defaults: &FunctionDefaults) {
    let timeouts = defaults.timeouts.unwrap_or_default();
    table.maybe("queue", defaults.queue.as_ref());
    table.maybe("priority", defaults.priority);
    table.maybe("retry", defaults.retry.as_ref().map(retry));
    table.maybe("restart", defaults.restart.map(|restart| restart.as_str()));
    table.maybe("queue timeout", timeouts.queue_ms.map(span));
    table.maybe("attempt timeout", timeouts.attempt_ms.map(span));
    table.maybe("job timeout", timeouts.job_ms.map(span));
    table.maybe("kill grace", defaults.kill_grace_ms.map(span));
    table.maybe("debounce", defaults.debounce_ms.map(span));
    table.maybe("unique", defaults.unique.then_some("yes"));
    table.maybe("cache", defaults.cache_ms.map(span));
    table.maybe("budget", defaults.budget);
    for (name, value) in &defaults.labels {
        table.pair("label", format!("{name}={value}"));
    }
}
