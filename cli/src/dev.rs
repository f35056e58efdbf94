//! What `quorla dev` has in both programs: its flags, its profile and its greeting.
//!
//! The full program runs nodes as child processes. The one without the server runs a container, and in it the full `quorla dev`.

use std::path::{Path, PathBuf};

use clap::Args;
use quorla_client::{Profile, Token, limits::VOTERS_MAX, profile};

use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::assignment;
use crate::login::write_private;
use crate::number::{between, whole};
use crate::output::Output;
use crate::session::Session;

/// Maximum number of nodes in a local cluster.
pub const NODES_MAX: u8 = 7;
/// With `--port`, the gateway of each node is this far above its port.
pub const GATEWAY_OFFSET: u16 = 100;
/// In a container, standard output is only one line, which begins with this and ends with the administrator's token.
pub const READY: &str = "ready ";

/// The flags of `quorla dev`.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  quorla dev\n  quorla dev --nodes 3\n  quorla dev --port 8080 --data-dir ./cluster\n  \
                        quorla dev --nodes 5 --voters 3 --set retention.logs=10m\n\n\
                        With --data-dir, a cluster keeps its ports and flags; flags that you give replace the kept ones. \
                        --voters applies only to a new cluster.\n\n\
                        Ctrl-C stops the cluster. Kill a node by its process id to see the others continue; SIGUSR1 to \
                        this process restarts nodes that have ended."
)]
pub struct Dev<R: Args> {
    /// Number of nodes, 1 to 7 [default: 1]
    #[arg(long, value_parser = between(1, NODES_MAX))]
    pub nodes: Option<u8>,
    /// Port of the first node, for HTTP and QUIC; further nodes get the next ones [default: any free ports]
    #[arg(long, value_parser = between(1, u16::MAX))]
    pub port: Option<u16>,
    /// Store the cluster in this directory, or continue the one that is already there [default: a temporary directory]
    #[arg(long, value_name = "PATH")]
    pub data_dir: Option<PathBuf>,
    /// Slots of each node (0: the nodes run no jobs); a job uses one by default
    #[arg(long, value_parser = whole::<u32>)]
    pub slots: Option<u32>,
    /// Number of voters of a new cluster: 1, 3 or 5 [default: as many as the nodes allow]
    #[arg(long, value_parser = voters)]
    pub voters: Option<u8>,
    /// Set a configuration key of every node: retention.jobs=1000; repeatable
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = assignment)]
    pub overrides: Vec<(String, String)>,
    /// Log level or filter of the nodes [default: info]
    #[arg(long, value_name = "FILTER")]
    pub log_filter: Option<String>,
    /// Do not use the flags of earlier runs in this --data-dir; the jobs stay
    #[arg(long, requires = "data_dir")]
    pub forget_settings: bool,
    /// The flags that only one of the programs has.
    #[command(flatten)]
    pub runner: R,
}

/// Reads a number of voters: 1, 3 or 5.
pub(crate) fn voters(text: &str) -> Result<u8, String> {
    match text.parse::<u8>() {
        Ok(voters @ 1..=VOTERS_MAX) if !voters.is_multiple_of(2) => Ok(voters),
        Ok(voters @ 1..=VOTERS_MAX) => Err(format!(
            "write 1, 3 or {VOTERS_MAX}: {voters} voters tolerate only as many failures as a cluster with {}",
            voters - 1
        )),
        _ => Err(format!("write 1, 3 or {VOTERS_MAX}")),
    }
}

/// Files through which others find the cluster: a profile for commands, and a token for HTTP clients. Removed on drop.
pub struct Signposts {
    profile: PathBuf,
    /// The file with the token.
    pub token: PathBuf,
}

/// The profile always has the same name, so that it is clear which one to remove.
pub fn refuse_other_profile(session: &Session) -> Result<(), Fault> {
    match session.asked_for() {
        Some(name) if name != profile::DEV_PROFILE => {
            let message = format!("start a dev cluster: its profile is always {}, not {name}", profile::DEV_PROFILE);
            Err(Fault::usage(message).hint("Leave out --profile, and unset QUORLA_PROFILE."))
        }
        _ => Ok(()),
    }
}

/// A user can run only one dev cluster, because a second one would replace the profile of the first.
pub fn refuse_second() -> Result<(), Fault> {
    match Profile::read(&profile::directory(), profile::DEV_PROFILE) {
        Err(_) => Ok(()),
        Ok(Profile { pid, .. }) => {
            let (why, hint) = match pid {
                Some(pid) => (format!("one runs already (process {pid})"), "Use it, or stop it with Ctrl-C."),
                None => (
                    "its profile would replace your login with the name dev".to_owned(),
                    "Log in with another --profile, and then run: quorla profile remove dev",
                ),
            };
            Err(Fault::new(Exit::CONFLICT, "dev_is_running", format!("start a dev cluster: {why}")).hint(hint))
        }
    }
}

impl Signposts {
    /// Writes the profile, and makes it the default.
    pub fn of_profile(written: &Profile) -> Result<Self, Fault> {
        let directory = profile::directory();
        let path = written.write(&directory, profile::DEV_PROFILE).map_err(quorla_client::Error::from)?;
        let signposts = Self { token: path.with_extension("token"), profile: path };
        Profile::choose(&directory, profile::DEV_PROFILE).map_err(quorla_client::Error::from)?;
        Ok(signposts)
    }

    /// An administrator's token grants nothing new: the user who can read the file can also read the profile.
    pub fn write_token(&self, token: &Token) -> Result<(), Fault> {
        write_private(&self.token, &token.to_string())
            .map_err(|error| Fault::other(format!("write {}", self.token.display()), error))
    }
}

/// What a cluster tells its user once it runs.
pub struct Greeting<'a> {
    /// The URL of the HTTP API and the console.
    pub http: &'a str,
    /// The URL of the gateway.
    pub gateway: &'a str,
    /// A directory or a container.
    pub place: String,
    /// A command to try.
    pub suggestion: &'a str,
}

impl Greeting<'_> {
    /// Prints it on stdout.
    pub fn print(&self, token: &Token, token_file: &Path, output: &Output) -> Result<(), Fault> {
        let Self { http, gateway, place, suggestion } = self;
        output.line(format_args!(
            "Quorla runs at {http} in {place}\n\nOpen the console:\n  {}\n\nTry, in another terminal:\n  quorla job run -- echo hi\n  \
             quorla cluster status\n  {suggestion}\n\nOr over HTTP, as {http}/docs describes it:\n  \
             curl -H \"Authorization: Bearer $(cat '{}')\" {http}/v1/jobs\n\n\
             The gateway serves the routes of services at {gateway}\n\nCtrl-C stops it.",
            quorla_console::login_link(http, &token.to_string()),
            token_file.display(),
        ))
    }
}

impl Drop for Signposts {
    fn drop(&mut self) {
        // If the profile stays, its process id shows that it is outdated. The token is useless without the cluster.
        std::fs::remove_file(&self.profile).ok();
        std::fs::remove_file(&self.token).ok();
    }
}

#[cfg(test)]
mod tests {
    use super::voters;

    #[test]
    fn only_an_even_number_of_voters_is_refused_with_a_reason() {
        assert_eq!(["1", "3", "5"].map(voters), [Ok(1), Ok(3), Ok(5)]);
        assert_eq!(
            voters("4").unwrap_err(),
            "write 1, 3 or 5: 4 voters tolerate only as many failures as a cluster with 3"
        );
        for text in ["0", "-1", "7", "three"] {
            assert_eq!(voters(text).unwrap_err(), "write 1, 3 or 5", "{text}");
        }
    }
}
