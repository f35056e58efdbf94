//! The failures that drills cause for the leader, and how to end them.

use std::time::Duration;

use quorla_client::clock::Stopwatch;
use quorla_client::{Client, NodeDetail, NodeState};
use quorla_commands::fault::Fault;

use super::kill::Killed;
use super::target::Target;

/// Longer than any lease of a cluster that is used for a drill.
const PATIENCE: Duration = Duration::from_secs(120);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// A failure of the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Harm {
    /// The process is killed, and restarted later.
    Kill,
    /// The process is frozen until its lease has expired, and then continues.
    Pause,
    /// The node and the other nodes can't reach each other until its lease has expired.
    Partition,
}

impl Harm {
    /// The past tense for messages: "killed the leader".
    pub(super) const fn done(self) -> &'static str {
        match self {
            Self::Kill => "killed",
            Self::Pause => "froze",
            Self::Partition => "cut off",
        }
    }

    /// The name in JSON.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Pause => "pause",
            Self::Partition => "partition",
        }
    }

    /// The action in words, for error messages.
    pub(super) const fn attempt(self) -> &'static str {
        match self {
            Self::Kill => "kill the leader",
            Self::Pause => "freeze the leader",
            Self::Partition => "cut the leader off",
        }
    }

    /// Ends the failure, and waits until the node takes part again.
    pub(super) async fn heal(self, target: &mut Target<'_>, client: &Client, hit: &Killed) -> Result<(), Fault> {
        if self == Self::Kill {
            return target.restart(&hit.node).await;
        }
        let is_given_up = |node: &NodeDetail| node.epoch > hit.epoch || node.state == NodeState::Gone;
        until(client, &hit.node, "lose its lease", is_given_up).await?;
        if self == Self::Pause {
            target.thaw(&hit.node).await?;
        }
        let is_back = |node: &NodeDetail| node.epoch > hit.epoch && node.state == NodeState::Up;
        until(client, &hit.node, "rejoin the cluster", is_back).await
    }
}

async fn until(client: &Client, name: &str, what: &str, holds: impl Fn(&NodeDetail) -> bool) -> Result<(), Fault> {
    let since = Stopwatch::start();
    while since.elapsed() < PATIENCE {
        if holds(&client.node(name).await?) {
            return Ok(());
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    Err(Fault::other(format!("wait for {name} to {what}"), format!("it did not within {} s", PATIENCE.as_secs())))
}
