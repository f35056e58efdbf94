//! `quorla config`: checks the configuration that a node would read, without starting the node.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use quorla_client::bounded::{self, SETTINGS_BYTES_MAX};
use quorla_client::text;
use quorla_node::backup::BackupKey;
use quorla_node::config::{Config, KeySource, Problems, Sources};
use serde_json::json;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, printed};

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Check a whole configuration, and report all problems at once
    #[command(
        after_help = "Examples:\n  quorla config validate cluster.toml\n  quorla config validate - < cluster.toml"
    )]
    Validate(Validate),
}

#[derive(Debug, Args)]
pub(crate) struct Validate {
    /// Configuration file; `-` reads standard input
    #[arg(default_value = "cluster.toml")]
    file: PathBuf,
    /// Configuration file, given with the same flag as for other commands
    #[arg(long, value_name = "FILE", conflicts_with = "file")]
    config: Option<PathBuf>,
    /// Ignore the QUORLA__SECTION__KEY variables of the environment
    #[arg(long)]
    file_only: bool,
}

/// A key file that the configuration names, and that a node on this machine could not use.
pub(crate) struct UnusableKey {
    /// Why, with the name of the setting.
    pub(crate) reason: String,
    /// Some nodes need no such file, such as those of pools.
    pub(crate) is_missing: bool,
}

pub(crate) fn run(command: &ConfigCommand, output: &Output) -> Result<Exit, Fault> {
    let ConfigCommand::Validate(arguments) = command;
    let file = arguments.config.as_ref().unwrap_or(&arguments.file);
    let name = file.display().to_string();
    match load(file, arguments.file_only)? {
        Ok(mut config) => {
            let keys = unusable_keys(&config);
            config.warnings.extend(keys.into_iter().map(|key| key.reason));
            config.warnings.iter().for_each(|warning| output.say(format!("warning: {warning}")));
            let mut table = Table::pairs();
            table.pair(&name, "ok");
            let json = json!({"file": name, "valid": true, "node": config.node.name, "problems": [], "warnings": config.warnings});
            printed(output, &Document { json, table, ids: vec![config.node.name] }, Exit::OK)
        }
        Err(problems) => report(&name, &problems, output),
    }
}

/// Reads the key files as a node would. Commands, credentials and pipes are left alone, because they may work only for the node.
pub(crate) fn unusable_keys(config: &Config) -> Vec<UnusableKey> {
    let mut found = Vec::new();
    if let Some(path) = &config.backup.key {
        found.extend(unusable_key("backup.key", path, || BackupKey::read(path)));
    }
    if let source @ Some(KeySource::File(path)) = config.encryption.key.as_ref() {
        found.extend(unusable_key("encryption.key", path, || KeySource::keys_of(source)));
    }
    found
}

fn unusable_key<T, E: Display>(name: &str, path: &Path, read: impl FnOnce() -> Result<T, E>) -> Option<UnusableKey> {
    let metadata = path.metadata();
    if metadata.as_ref().is_ok_and(|found| !found.is_file()) {
        return None;
    }
    read().err().map(|error| UnusableKey { reason: format!("{name}: {error}"), is_missing: metadata.is_err() })
}

fn load(file: &Path, file_only: bool) -> Result<Result<Config, Problems>, Fault> {
    if file == Path::new("-") {
        let saved = bounded::read(std::io::stdin(), SETTINGS_BYTES_MAX)
            .map_err(|error| Fault::other("read standard input", error))?;
        let text = text::decode(&saved).map_err(|reason| Fault::usage(format!("read standard input: {reason}")))?;
        return Ok(Config::parse(&text, Path::new("standard input")));
    }
    let file = Some(file.to_owned());
    let sources = match file_only {
        true => Sources { file, ..Sources::default() },
        false => Sources::of_process(file, Vec::new()),
    };
    Ok(Config::load(&sources))
}

fn report(name: &str, problems: &Problems, output: &Output) -> Result<Exit, Fault> {
    let mut table = Table::new(["WHERE", "KEY", "CODE", "PROBLEM"]);
    let mut rows = Vec::new();
    for problem in problems.iter() {
        let key = problem.key.clone().unwrap_or_default();
        let origin = problem.origin.to_string();
        let code = problem.code.as_str();
        rows.push(json!({"origin": origin, "key": problem.key, "code": code, "message": problem.message}));
        table.row([origin, key, code.to_owned(), problem.message.clone()]);
    }
    let ids = problems.iter().filter_map(|problem| problem.key.clone()).collect();
    let count = rows.len();
    output.document(&Document { json: json!({"file": name, "valid": false, "problems": rows}), table, ids })?;
    Err(Fault::new(
        Exit::USAGE,
        "config_invalid",
        format!("validate {name}: it has {count} problem{}", if count == 1 { "" } else { "s" }),
    )
    .hint("The sample cluster.toml documents every key."))
}
