//! Gives each node of `quorla dev` a cgroup of its own. In that of a login, which has other processes, it could not limit jobs.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use quorla_processes::cgroup::Allowance;
use tokio::process::Command;

/// How long systemd may take to answer.
const TRIAL_MAX: Duration = Duration::from_secs(10);

/// Whether systemd delegates a cgroup of version 2 to this user, and a node would escape no limit of this process there.
pub(super) async fn is_available() -> bool {
    if !Path::new("/sys/fs/cgroup/cgroup.controllers").try_exists().unwrap_or(false) {
        return false;
    }
    let mut trial = command(Path::new("cat"));
    trial.arg("/proc/self/cgroup").stdin(Stdio::null()).kill_on_drop(true);
    let Ok(Ok(tried)) = tokio::time::timeout(TRIAL_MAX, trial.output()).await else { return false };
    tried.status.success() && Allowance::of_process(&String::from_utf8_lossy(&tried.stdout)) == Allowance::of_node(None)
}

/// Runs a program in a new scope. `systemd-run` becomes the program, which so keeps its process id, parent and environment.
pub(super) fn command(program: &Path) -> Command {
    let mut command = Command::new("systemd-run");
    command.args((!rustix::process::geteuid().is_root()).then_some("--user"));
    command.args(["--scope", "--quiet", "--collect", "--no-ask-password", "--description=Node of quorla dev"]);
    command.args(["--property=Delegate=yes", "--property=TasksMax=infinity", "--"]).arg(program);
    command
}
