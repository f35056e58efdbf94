//! `quorla definition`: shows, starts and changes stored definitions. `quorla apply` creates them.

mod change;
mod history;
mod list;

use std::collections::BTreeMap;

use clap::{Args, Subcommand};
use quorla_client::{DefinitionView, Payload, StartTerms};

pub(crate) use list::trigger;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::{key, variable};
use crate::job::input;
use crate::job::wait::accepted;
use crate::number::whole;
use crate::output::{Document, Output, Table, date, json};
use crate::session::Session;

const LIST_EXAMPLES: &str = "Examples:\n  quorla definition list\n  quorla definition list -o id\n\n\
    `quorla apply FILE` creates a definition.";
const INFO_EXAMPLES: &str = "Examples:\n  quorla definition info nightly\n  \
    quorla definition info nightly 2 > nightly.toml\n\n\
    The output is a file that `quorla apply` accepts, with the state of the definition in comments.";
const RUN_EXAMPLES: &str = "Examples:\n  quorla definition run nightly --wait\n  \
    quorla definition run invoice '{\"order\": 7}'\n  quorla definition run build @push.json\n  \
    quorla definition run etl --param region=us --due 2027-01-31\n\n\
    This also works while the definition is paused. A run is a job: `quorla job info last` shows its steps, and \
    `quorla job logs last -f` follows their output.";
const SCHEMA_EXAMPLES: &str = "Example:\n  quorla definition schema > definition.schema.json\n\n\
    Name the schema in the first line of a file:\n  #:schema ./definition.schema.json                             (TOML)\n  \
    # yaml-language-server: $schema=./definition.schema.json      (YAML)";

#[derive(Debug, Subcommand)]
pub(crate) enum DefinitionCommand {
    /// List definitions, with their last and next runs
    #[command(after_help = LIST_EXAMPLES)]
    List,
    /// Print a definition as TOML
    #[command(after_help = INFO_EXAMPLES)]
    Info(Info),
    /// List the runs of a definition, skipped ones, and its changes, newest first
    #[command(after_help = history::EXAMPLES)]
    History(history::History),
    /// Start a run now
    #[command(after_help = RUN_EXAMPLES)]
    Run(Run),
    /// Pause a definition: its schedule, webhook or event starts no runs
    #[command(after_help = change::PAUSE_EXAMPLES)]
    Pause(change::Pause),
    /// Resume a paused definition
    #[command(after_help = "Example:\n  quorla definition resume nightly")]
    Resume(change::Target),
    /// Make an earlier version the current one
    #[command(after_help = change::ROLLBACK_EXAMPLES)]
    Rollback(change::Rollback),
    /// Remove a definition with all its versions; its runs continue
    #[command(
        after_help = "Examples:\n  quorla definition remove nightly --dry-run\n  quorla definition remove nightly"
    )]
    Remove(change::Target),
    /// Print the JSON Schema of definition files, with which editors complete and check them
    #[command(after_help = SCHEMA_EXAMPLES)]
    Schema {
        /// Print that of the files for `quorla apply --overlay`
        #[arg(long)]
        overlay: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Info {
    /// Name of the definition
    #[arg(value_name = "DEFINITION")]
    name: String,
    /// Version to print [default: the current one]
    #[arg(value_name = "VERSION", value_parser = whole::<u32>)]
    number: Option<u32>,
}

#[derive(Debug, Args)]
pub(crate) struct Run {
    /// Name of the definition
    #[arg(value_name = "DEFINITION")]
    name: String,
    /// Input of the run: text or JSON, @FILE, or - for standard input [default: that of the definition]
    #[arg(value_name = "INPUT", allow_negative_numbers = true)]
    input: Option<String>,
    #[command(flatten)]
    params: Params,
    /// Run it for this due time: a day, or a time such as 2027-01-31T08:00, in the time zone of its schedule
    #[arg(long, value_name = "DAY")]
    due: Option<String>,
    /// Run steps even if their results are cached, and replace the cached results
    #[arg(long)]
    no_cache: bool,
    /// Wait until the run has ended; the exit code is that of `quorla job wait`. Ctrl-C leaves it running
    #[arg(long)]
    wait: bool,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
}

/// The parameters of a run.
#[derive(Debug, Args)]
pub(crate) struct Params {
    /// Replace the default of one of the definition's params; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = variable)]
    param: Vec<(String, String)>,
}

impl Params {
    pub(crate) fn values(&self) -> Result<BTreeMap<String, String>, Fault> {
        let mut values = BTreeMap::new();
        for (name, value) in &self.param {
            if values.insert(name.clone(), value.clone()).is_some() {
                return Err(Fault::usage(format!("start a run: --param {name} is given twice")).hint("Keep one."));
            }
        }
        Ok(values)
    }
}

pub(crate) async fn run(command: DefinitionCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    match command {
        DefinitionCommand::List => list::run(session, output).await,
        DefinitionCommand::Info(info) => show(&info, session, output).await,
        DefinitionCommand::History(history) => history::run(&history, session, output).await,
        DefinitionCommand::Run(run) => start(run, session, output).await,
        DefinitionCommand::Pause(pause) => change::pause(pause, session, output).await,
        DefinitionCommand::Resume(target) => change::resume(target, session, output).await,
        DefinitionCommand::Rollback(rollback) => change::rollback(rollback, session, output).await,
        DefinitionCommand::Remove(target) => change::remove(target, session, output).await,
        DefinitionCommand::Schema { overlay } => {
            let schema = if overlay { quorla_definitions::overlay_schema() } else { quorla_definitions::schema() };
            output.line(format_args!("{schema:#}")).map(|()| Exit::OK)
        }
    }
}

async fn start(arguments: Run, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let params = arguments.params.values()?;
    let input = input::large(arguments.input.as_deref(), output).await?.map(Payload::from);
    let connected = session.connect().await?;
    let terms = StartTerms {
        input,
        params,
        due: arguments.due,
        no_cache: arguments.no_cache,
        idempotency_key: arguments.idempotency_key,
    };
    let submitted = connected.client.start_run_with(&arguments.name, terms).await?;
    connected.remember(submitted.job_id);
    let started = (submitted.job_id, format!("run of {}", arguments.name), json(&submitted));
    accepted(&connected.client, started, arguments.wait, session, output).await
}

async fn show(arguments: &Info, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let client = session.connect().await?.client;
    let view = client.definition(&arguments.name, arguments.number).await?;
    if output.is_structured() {
        output.document(&Document {
            json: json(&view),
            table: Table::pairs(),
            ids: vec![view.summary.name.clone()],
        })?;
    } else {
        output.raw(
            format!("{}\n{}", comments(&view, client.server_ms()), quorla_definitions::as_toml(&view.definition))
                .as_bytes(),
        )?;
    }
    for warning in &view.warnings {
        output.say(format!("warning: {warning}"));
    }
    Ok(Exit::OK)
}

/// The state of a definition, as comments of a TOML file.
fn comments(view: &DefinitionView, now_ms: u64) -> String {
    let mut table = Table::pairs();
    table.pair("version", format!("{} of {}", view.version, view.summary.version));
    table.pair("applied", format!("{} by {}", date(view.applied_ms), quorla_client::words::who(&view.applied_by)));
    table
        .maybe("declared by", view.declared_by.as_ref().map(|service| format!("the workers of the service {service}")));
    list::add_state(&mut table, &view.summary, now_ms);
    table.cells().iter().map(|row| format!("# {}\n", row.join(": "))).collect()
}
