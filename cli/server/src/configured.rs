//! The flags `--config` and `--set`, for commands that need the configuration of this machine's node, or start nodes.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::Args;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::flag::assignment;
use quorla_node::config::{Config, Sources};

/// The usual name of the file.
const USUAL_FILE: &str = "cluster.toml";

#[derive(Debug, Args)]
pub(crate) struct Configured {
    /// Configuration file
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Set a configuration key, instead of the value in the file or environment: node.name=n2; repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = assignment)]
    overrides: Vec<(String, String)>,
}

/// The flag `--set` of a command that starts several nodes.
#[derive(Debug, Args)]
pub struct EveryNode {
    /// Set a configuration key of every node: retention.jobs=1000; repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = assignment)]
    pub overrides: Vec<(String, String)>,
}

impl Configured {
    /// The flag for this configuration file, to suggest further commands with.
    pub(crate) fn flags(&self) -> String {
        self.config.as_ref().map_or_default(|config| format!(" --config {}", config.display()))
    }

    /// The same flags, for another run of this program.
    pub(crate) fn arguments(&self) -> Vec<OsString> {
        let file = self.config.iter().flat_map(|file| [OsString::from("--config"), file.into()]);
        file.chain(self.overrides.iter().map(|(key, value)| format!("--set={key}={value}").into())).collect()
    }

    /// Whether neither `--config` nor `--set` was given.
    pub(crate) fn is_usual(&self) -> bool {
        self.config.is_none() && self.overrides.is_empty()
    }

    /// The file in the current directory that was probably meant, if no configuration was named.
    pub(crate) fn overlooked(&self) -> Option<&'static str> {
        Some(USUAL_FILE).filter(|file| self.is_usual() && Path::new(file).is_file())
    }

    /// Whether a key has its default because there is no file, and no variable or flag sets it.
    pub(crate) fn leaves_open(&self, key: &str) -> bool {
        let variable = format!("QUORLA__{}", key.replace('.', "__").to_uppercase());
        let is_set = std::env::var_os(variable).is_some() || self.overrides.iter().any(|(set, _)| set == key);
        self.config.is_none() && !is_set
    }

    pub(crate) fn load(self) -> Result<Config, Fault> {
        Config::load(&Sources::of_process(self.config, self.overrides)).map_err(|problems| {
            Fault::new(Exit::USAGE, "config_invalid", problems.to_string().trim_end().to_owned())
                .hint("`quorla config validate` checks a file without starting a node.")
        })
    }
}
