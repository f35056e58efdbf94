//! Runs two commands in turns: while one runs, the other one and its children are frozen with SIGSTOP.

use std::fs;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Output};
use std::time::Duration;

use anyhow::{Context as _, Result};
use rustix::process::{Pid, Signal, kill_process};

/// Much shorter than an election timeout. Two turns are no multiple of 100 ms, the period of the usual CPU limits.
const TURN: Duration = Duration::from_millis(57);

/// Runs both commands to their end. They must print less than a pipe holds, because nothing is read before.
pub(crate) fn run([first, second]: [Command; 2]) -> Result<[Output; 2]> {
    let mut players = [start(first)?, start(second)?];
    while players[0].try_wait()?.is_none() || players[1].try_wait()?.is_none() {
        // A command that has ended keeps its turns, or the other one would be faster in its last seconds.
        for [running, waiting] in [[0, 1], [1, 0]] {
            signal(&mut players[waiting], Signal::STOP)?;
            signal(&mut players[running], Signal::CONT)?;
            std::thread::sleep(TURN);
        }
    }
    let [first, second] = players.map(Child::wait_with_output);
    Ok([first?, second?])
}

/// The command gets its own process group. If this program ends early, the kernel then sends SIGHUP and SIGCONT to the
/// frozen command, which stops its cluster. The other one runs to its end.
fn start(mut command: Command) -> Result<Child> {
    command.process_group(0).spawn().with_context(|| format!("start {}", command.get_program().display()))
}

/// Sends the signal to the process and its children, unless it has ended.
fn signal(process: &mut Child, signal: Signal) -> Result<()> {
    if process.try_wait()?.is_none() {
        let pid = Pid::from_child(process);
        kill_process(pid, signal)?;
        for child in children(pid) {
            // A child may have ended since it was listed.
            let _ = kill_process(child, signal);
        }
    }
    Ok(())
}

fn children(parent: Pid) -> Vec<Pid> {
    let threads = fs::read_dir(format!("/proc/{}/task", parent.as_raw_nonzero())).into_iter().flatten().flatten();
    let lists: String = threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok()).collect();
    lists.split_whitespace().filter_map(|pid| Pid::from_raw(pid.parse().ok()?)).collect()
}

#[cfg(test)]
mod tests {
    use std::process::Stdio;

    use super::*;

    /// A command whose child runs until the other command's child has seen it frozen, and has seen that one frozen, too.
    fn watcher(directory: &tempfile::TempDir, own: &str, other: &str) -> Command {
        let child = r#"echo $$ > $0.pid; tries=0
            until [ -e $0.seen ] && [ -e $1.seen ]; do
                [ -s $1.pid ] && grep -qs '^State:.T' /proc/$(cat $1.pid)/status && : > $1.seen
                [ $((tries += 1)) -lt 10000 ] || exit 1
            done"#;
        let mut command = Command::new("sh");
        command.args(["-c", r#"sh -c "$0" $1 $2 && echo $1"#, child, own, other]);
        command.current_dir(directory).stdout(Stdio::piped());
        command
    }

    #[test]
    fn the_child_of_each_command_is_frozen_while_the_other_one_runs() {
        let directory = tempfile::tempdir().unwrap();
        let outputs = run([watcher(&directory, "a", "b"), watcher(&directory, "b", "a")]).unwrap();
        assert_eq!(outputs.map(|output| output.stdout), [b"a\n", b"b\n"]);
    }
}
