//! Starts the worker processes of a drill, with credentials for its cluster. They end when the value that holds them is
//! dropped.

use std::ffi::OsStr;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use quorla_cli::local::{LocalCluster, NodeProcess, Ready};
use quorla_client::{Client, Error, TokenRole, TokenTerms};
use quorla_commands::fault::Fault;
use tokio::process::{Child, Command};

const PROFILE: &str = "drill";
const PYTHON_WORKER: &str = include_str!("crew/mark.py");

/// Starts workers.
pub(super) struct Crew {
    /// The directory for the profile, the record and the logs of the workers.
    directory: PathBuf,
    /// The HTTP addresses of the nodes, for workers that speak HTTP.
    urls: String,
}

impl Crew {
    /// Writes a profile of this cluster into its directory.
    pub(super) fn of(cluster: &LocalCluster) -> Result<Self, Fault> {
        let directory = cluster.directory().join("crew");
        let profiles = directory.join("quorla").join("profiles");
        cluster.profile().write(&profiles, PROFILE).map_err(Error::from)?;
        let ready = cluster.nodes().iter().filter_map(NodeProcess::ready);
        let urls = ready.map(Ready::url).collect::<Vec<_>>().join(",");
        Ok(Self { directory, urls })
    }

    /// The file that each of their calls adds a line to.
    pub(super) fn record(&self) -> PathBuf {
        self.directory.join("record")
    }

    /// Starts a worker that runs this program.
    pub(super) fn start(&self, name: &str) -> Result<Child, Fault> {
        let program = std::env::current_exe().map_err(|error| Fault::other("find this program", error))?;
        let mut command = self.command(program, name)?;
        command.args(["mark-worker", "--name", name, "--record"]).arg(self.record());
        command.args(["--parent", &std::process::id().to_string()]).stdin(Stdio::null());
        command.env("XDG_STATE_HOME", &self.directory).env("QUORLA_PROFILE", PROFILE);
        spawn(command, name)
    }

    /// Starts a worker in Python with a token. `package` is the directory that contains the package `quorla`.
    pub(super) async fn start_python(&self, name: &str, package: &Path, client: &Client) -> Result<Child, Fault> {
        let terms = TokenTerms { name: None, role: TokenRole::Worker, life_ms: None, replaces: false };
        let (token, _) = client.create_token(terms).await?;
        let mut command = self.command("python3", name)?;
        command.args(["-B", "-c", PYTHON_WORKER, name]).arg(self.record()).stdin(Stdio::piped());
        command.env("PYTHONPATH", package).env("QUORLA_URL", &self.urls).env("QUORLA_TOKEN", token.to_string());
        spawn(command, name)
    }

    /// A command that does not inherit settings for another cluster, and writes its messages to a file.
    fn command(&self, program: impl AsRef<OsStr>, name: &str) -> Result<Command, Fault> {
        let path = self.directory.join(format!("{name}.log"));
        let log = File::options().create(true).append(true).open(&path);
        let log = log.map_err(|error| Fault::other(format!("open {}", path.display()), error))?;
        let mut command = Command::new(program);
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("QUORLA")) {
            command.env_remove(name);
        }
        // The worker gets its own process group, so Ctrl-C reaches only the drill, which then ends the workers.
        command.stdout(Stdio::null()).stderr(log).process_group(0).kill_on_drop(true);
        Ok(command)
    }
}

fn spawn(mut command: Command, name: &str) -> Result<Child, Fault> {
    command.spawn().map_err(|error| Fault::other(format!("start the worker {name}"), error))
}
