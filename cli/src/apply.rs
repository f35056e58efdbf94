//! `quorla apply`: creates or updates definitions from files. All files are checked before the first one is sent.

mod files;
mod overlays;
mod sets;
mod snapshot;
#[cfg(test)]
mod tests;
mod watch;

use std::cell::Cell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::Args;
use futures::{StreamExt as _, stream};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use quorla_client::limits::{APPLY_IN_FLIGHT_MAX, IDEMPOTENCY_KEY_BYTES_MAX, SHORT_NAME_BYTES_MAX};
use quorla_client::{ApplyTerms, Client, Definition, DefinitionApplied, DefinitionKindRef, Error, ErrorCode, Trigger};
use quorla_definitions::{Change, applied_changes};
use serde_json::{Value, json};

use crate::exit::Exit;
use crate::fault::Fault;
use crate::file::send::Sender;
use crate::job::here::is_place;
use crate::number::whole;
use crate::output::{Document, Output, Table, date};
use crate::service::show::{jobs_and_steps, kept_until};
use crate::service::updates::{self, AwaitedService};
use crate::session::{Connected, Session};
use files::File;

pub(crate) const EXAMPLES: &str = r#"Examples:
  quorla apply nightly.toml
  quorla apply definitions/ --dry-run
  quorla apply web.toml worker.toml --wait
  quorla apply service.toml --watch
  quorla apply service.toml --overlay production.toml --profile production
  cat build.yaml | quorla apply -

A definition in TOML; YAML and JSON have the same keys:
  name = "nightly"
  on = { schedule = "30 2 * * *", timezone = "Europe/Berlin" }
  files = "."
  steps = [
    { name = "fetch", command = ["./fetch.sh"], save = ["raw"], attempts = 3, timeout = "10m" },
    { name = "transform", command = ["./transform.sh", "{}"], files_from = "fetch", tasks = "0-19" },
    { name = "clean-up", command = ["./clean-up.sh"], when = "end" },
  ]

Instead of steps, a file can have one command or function. `on` can also be { every = "5m" },
{ at = "2030-01-31T08:00" }, { hook = "github", secret = "NAME" } or { event = "NAME" }. The keys of a job are the
flags of `quorla job submit`, with _ for -. docs/reference/definition-keys.md lists all keys. `files = "."` sends the
directory of the file along, as part of the version.

With `instances`, a definition is a service: see `quorla service --help`.

An overlay has the keys that differ in one environment. Tables are merged, steps are matched by name, and other
values are replaced. `unset = ["on", "env.DEBUG"]` removes keys, and `add = ["env.DSN"]` declares names that
the definition lacks. Once a definition was applied with an overlay, that cluster refuses it without.

If any file has a mistake, nothing is applied. An unchanged definition keeps its version."#;

/// Maximum number of mistakes, failures or warnings to print. The others are only counted.
const LINES_PRINTED_MAX: usize = 20;

#[derive(Debug, Args)]
pub(crate) struct Apply {
    /// TOML, YAML or JSON files with one definition each, or directories with such files; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// File whose keys replace those of the definition with its name, or a directory of such files; can be repeated
    #[arg(long, value_name = "FILE")]
    overlay: Vec<PathBuf>,
    /// Apply although an overlay of the current version is missing
    #[arg(long)]
    drop_overlays: bool,
    /// Apply although a step keeps its own value of a variable whose default changes
    #[arg(long)]
    keep_step_values: bool,
    /// Apply again at each change, and print the output of services; on `quorla dev` without the canary's wait
    #[arg(long, conflicts_with_all = ["dry_run", "if_version", "idempotency_key"])]
    watch: bool,
    /// Show what would change, key by key, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Wait until services are updated, and show the progress; exit code 10 after a rollback
    #[arg(long, conflicts_with = "dry_run")]
    wait: bool,
    /// Apply only if this is the definition's current version; 0: only if it does not exist yet
    #[arg(long, value_name = "VERSION", value_parser = whole::<u32>, conflicts_with = "dry_run")]
    if_version: Option<u32>,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key_prefix)]
    idempotency_key: Option<String>,
}

/// A file, and the cluster's answer to it.
struct AppliedFile<'a> {
    file: &'a File,
    answer: DefinitionApplied,
    /// The team that it belongs to, unless that is `default`.
    team: Option<String>,
}

pub(crate) async fn run(apply: Apply, session: &Session, output: &Output) -> Result<Exit, Fault> {
    if apply.watch {
        return watch::run(&apply, session, output).await;
    }
    let files = files::read_all(&apply.files, &apply.overlay, output)?;
    let connected = session.connect().await?;
    let services = apply_files(files, &apply, &connected, output).await?;
    if apply.wait {
        updates::wait(&connected.client, &services, session, output).await?;
    }
    Ok(Exit::OK)
}

/// Uploads and sends the files, and prints the results. Returns the services among them.
async fn apply_files(
    mut files: Vec<File>,
    apply: &Apply,
    connected: &Connected,
    output: &Output,
) -> Result<Vec<AwaitedService>, Fault> {
    let welcome = connected.client.welcome().await?;
    let team = welcome.team.filter(|team| team != quorla_client::DEFAULT_TEAM);
    // The cluster would fill in the queue too, but then the changes shown would differ from the changes it makes.
    if let Some(limits) = welcome.limits {
        files.iter_mut().flat_map(|file| file.definition.jobs_mut()).for_each(|job| limits.fill_in(&mut job.queue));
    }
    if !apply.keep_step_values {
        check_overrides(&connected.client, &files).await?;
    }
    sets::fill(&mut files, (!apply.dry_run).then(|| Sender::new(connected, output)), output).await?;
    let answers = send(&connected.client, &files, apply, output).await;
    let unsent = files.len() - answers.len();
    let mut applied = Vec::new();
    let mut failed = Vec::new();
    for (file, answer) in files.iter().zip(answers) {
        match answer {
            Ok(answer) => applied.push(AppliedFile { file, answer, team: team.clone() }),
            Err(error) => failed.push(((files.len() > 1).then(|| file.name.clone()), Fault::from(error))),
        }
    }
    drop_warnings_of_needs_met(&mut applied);
    print(&applied, apply.dry_run, output)?;
    if apply.dry_run {
        output.say(format!("nothing was changed in the cluster of the profile {}", connected.profile));
    }
    let services: Vec<AwaitedService> = applied.iter().filter_map(AppliedFile::service).collect();
    services.iter().rev().find_map(|service| service.update).into_iter().for_each(|update| connected.remember(update));
    let Some(mut fault) = Fault::of_many("apply definitions", files.len(), failed) else { return Ok(services) };
    fault.details = abridged(fault.details);
    fault.details.extend((unsent > 0).then(|| format!("not sent: {unsent}; it is safe to repeat the command")));
    Err(fault)
}

/// Refuses all files if one changes a default that a step does not get. Few files need a request for that.
async fn check_overrides(client: &Client, files: &[File]) -> Result<(), Error> {
    for File { definition, overrides, .. } in files.iter().filter(|file| !file.overrides.is_empty()) {
        match client.definition(&definition.name, None).await {
            Ok(current) => overrides.check(&current.definition, definition)?,
            Err(Error::Refused(refusal)) if refusal.code == ErrorCode::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// The answers, in the order of the files. Stops early if the cluster does not answer, because each of the remaining files
/// would wait for the timeout again.
async fn send(
    client: &Client,
    files: &[File],
    apply: &Apply,
    output: &Output,
) -> Vec<Result<DefinitionApplied, Error>> {
    let bar = progress(files.len(), if apply.dry_run { "compared" } else { "applied" }, output);
    let is_answering = Cell::new(true);
    let send_one = async |File { definition, .. }: &File| {
        let key = apply.idempotency_key.as_ref().map(|key| format!("{key}/{}", definition.name));
        let terms = ApplyTerms {
            dry_run: apply.dry_run,
            if_version: apply.if_version,
            drop_overlays: apply.drop_overlays,
            idempotency_key: key.filter(|_| !apply.dry_run),
        };
        let answer = client.apply_definition_with(definition.clone(), terms).await;
        if !matches!(answer, Ok(_) | Err(Error::Refused(_))) {
            is_answering.set(false);
        }
        bar.inc(1);
        answer
    };
    let requests = files.iter().take_while(|_| is_answering.get()).map(send_one);
    stream::iter(requests).buffered(APPLY_IN_FLIGHT_MAX).collect().await
}

/// The files of one command are sent together, so the cluster may not have known yet that one provides what another needs.
fn drop_warnings_of_needs_met(applied: &mut [AppliedFile<'_>]) {
    let services = applied.iter().filter(|one| one.file.definition.is_service());
    let mistaken: BTreeSet<String> = services.map(|one| Definition::unmet_need(&one.answer.name)).collect();
    applied.iter_mut().for_each(|one| one.answer.warnings.retain(|warning| !mistaken.contains(warning)));
}

fn print(applied: &[AppliedFile<'_>], dry_run: bool, output: &Output) -> Result<(), Fault> {
    if dry_run && !output.is_structured() {
        applied.iter().try_for_each(|one| output.line(one.plan(output)))?;
    } else if !applied.is_empty() {
        let mut table = Table::new(["NAME", "VERSION", "RESULT", "NEXT RUN"]);
        for one in applied {
            table.row([
                one.answer.name.clone(),
                one.answer.version.to_string(),
                one.result().into(),
                one.next_run(output),
            ]);
        }
        let json = applied.iter().filter(|_| output.is_structured()).map(|one| one.json(dry_run)).collect();
        output.document(&Document { json, table, ids: applied.iter().map(|one| one.answer.name.clone()).collect() })?;
    }
    let warnings = applied.iter().flat_map(|one| one.warnings().map(|text| format!("{}: {text}", one.file.name)));
    for warning in abridged(warnings.collect()) {
        output.say(format!("warning: {warning}"));
    }
    Ok(())
}

impl AppliedFile<'_> {
    const fn result(&self) -> &'static str {
        match self.answer {
            DefinitionApplied { changed: false, .. } => "unchanged",
            DefinitionApplied { version: 1, .. } => "created",
            DefinitionApplied { .. } => "updated",
        }
    }

    fn service(&self) -> Option<AwaitedService> {
        self.file
            .definition
            .is_service()
            .then(|| AwaitedService { service: self.answer.name.clone(), update: self.answer.update })
    }

    fn next_run(&self, output: &Output) -> String {
        match &self.file.definition.on {
            None => match self.file.definition.kind() {
                DefinitionKindRef::Job(_) | DefinitionKindRef::Pipeline(_) | DefinitionKindRef::Publisher(_) => {
                    "by hand".to_owned()
                }
                DefinitionKindRef::Service(_) => "as a service".to_owned(),
                DefinitionKindRef::Models(_) if output.on_screen() => "none".to_owned(),
                DefinitionKindRef::Models(_) => "never: it has models".to_owned(),
            },
            Some(Trigger::Schedule(_)) => self.answer.next_due_ms.map_or_else(|| "none".to_owned(), date),
            Some(Trigger::Hook(_)) => format!(
                "on POST /hooks/{}{}",
                self.team.as_ref().map_or_default(|team| format!("{team}/")),
                self.answer.name
            ),
            Some(Trigger::Event(name)) => format!("on event {name}"),
        }
    }

    fn changes(&self) -> Vec<Change> {
        applied_changes(&self.answer, &self.file.definition)
    }

    fn warnings(&self) -> impl Iterator<Item = String> {
        self.answer.warnings.iter().chain(&self.file.warnings).cloned().chain(relative_program(&self.file.definition))
    }

    /// What a dry run prints.
    fn plan(&self, output: &Output) -> String {
        let DefinitionApplied { name, version, changed, .. } = &self.answer;
        let would = if *changed { "would be " } else { "" };
        let heading =
            format!("{name}: {would}{}, version {version}, next run: {}", self.result(), self.next_run(output));
        let jobs = self.answer.versions.iter().map(|one| {
            let kept = if one.version == *version { String::new() } else { format!(", kept {}", kept_until(one)) };
            format!("\n  version {} has {}{kept}", one.version, jobs_and_steps(one.jobs, one.steps))
        });
        let changes = self.changes();
        std::iter::once(heading).chain(changes.iter().map(|change| format!("\n  {change}"))).chain(jobs).collect()
    }

    fn json(&self, dry_run: bool) -> Value {
        json!({
            "file": self.file.name,
            "name": self.answer.name,
            "version": self.answer.version,
            "changed": self.answer.changed,
            "changes": self.changes().iter().map(Change::json).collect::<Value>(),
            "next_due_ms": self.answer.next_due_ms,
            "update": self.answer.update,
            "versions": self.answer.versions,
            "warnings": self.warnings().collect::<Value>(),
            "dry_run": dry_run,
        })
    }
}

/// A warning about a program such as `./build.sh`. `job submit` would run it in the current directory, but a file must mean
/// the same wherever it is applied from.
fn relative_program(definition: &Definition) -> Option<String> {
    let steps = definition.steps.iter().filter(|step| step.files_from.is_empty()).map(|step| &step.job);
    let jobs = steps.chain([&definition.job]).filter(|job| job.working_directory.is_none() && !job.starts_with_files());
    let program = jobs.filter_map(|job| job.command.first()).find(|program| is_place(Path::new(program)))?;
    Some(format!(
        "{program} won't be found, because jobs start in an empty directory; set `files = \".\"` or `working_directory`"
    ))
}

/// Reads an idempotency key that leaves room for a slash and the name of a definition.
fn key_prefix(text: &str) -> Result<String, String> {
    let bytes_max = IDEMPOTENCY_KEY_BYTES_MAX - 1 - SHORT_NAME_BYTES_MAX;
    if (1..=bytes_max).contains(&text.len()) { Ok(text.to_owned()) } else { Err(format!("use 1 to {bytes_max} bytes")) }
}

/// A progress bar that disappears when it is dropped. It is hidden for a few files, and without a terminal.
fn progress(total: usize, what: &'static str, output: &Output) -> ProgressBar {
    if total <= APPLY_IN_FLIGHT_MAX || !output.draws_progress() || output.is_watched() {
        return ProgressBar::hidden();
    }
    let style = ProgressStyle::with_template("{bar:32} {pos}/{len} {msg}  {elapsed}").expect("the template is valid");
    let bar = ProgressBar::new(u64::try_from(total).unwrap_or(u64::MAX));
    bar.with_style(style).with_message(what).with_finish(ProgressFinish::AndClear)
}

fn abridged(mut lines: Vec<String>) -> Vec<String> {
    let more = lines.len().saturating_sub(LINES_PRINTED_MAX);
    lines.truncate(LINES_PRINTED_MAX);
    lines.extend((more > 0).then(|| format!("and {more} more")));
    lines
}
