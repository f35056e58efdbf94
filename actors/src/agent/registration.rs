//! Registers an Agent for an epoch: builds the request, and handles each possible answer.

use std::sync::Arc;

use quorla_ledger::{
    codec::encode_command,
    command::{Command, RegisterNode},
    ids::BootId,
    reply::{Refusal, Reply},
};
use ractor::ActorRef;

use super::{AgentArguments, AgentMessage, AgentSettings, AgentState};
use crate::{
    holdings::Output,
    replica::{Unanswered, inspect},
};

impl AgentState {
    /// Asks for an epoch. Does nothing while attempts of a previous Agent are still being killed; it is called again
    /// later.
    pub(super) fn register(&mut self, myself: &ActorRef<AgentMessage>, boot: BootId) {
        if self.arguments.kind.running() > 0 {
            return;
        }
        let command = encode_command(&Command::RegisterNode(self.registration(boot)));
        let agent = myself.clone();
        let replica = Arc::clone(&self.arguments.replica);
        self.tasks.spawn(async move {
            let answer = replica.propose(command).await;
            let _ = agent.cast(AgentMessage::Registered { boot, answer });
        });
    }

    fn registration(&self, boot: BootId) -> RegisterNode {
        let AgentSettings { key, name, capacity, labels, command_version, pool_token, .. } =
            self.arguments.settings.clone();
        let AgentArguments { host, team, instance, .. } = self.arguments;
        let sources = self.arguments.sources.clone();
        let survivors = self.holdings.survivors();
        RegisterNode {
            key,
            name,
            capacity,
            labels,
            boot,
            command_version,
            host,
            team,
            instance,
            survivors,
            pool_token,
            sources,
        }
    }

    pub(super) fn registered(&mut self, boot: BootId, answer: Result<Reply, Unanswered>) -> Vec<Output> {
        let name = &self.arguments.settings.name;
        match answer {
            Ok(Reply::NodeRegistered { node, epoch }) => {
                tracing::info!(%name, node = node.0, epoch = epoch.0, "an epoch begins");
                self.holdings.registered(boot, node, epoch, self.arguments.replica.boot_time())
            }
            // A worker is told why, and comes back as another one.
            Ok(Reply::Refused(refusal)) if self.arguments.host.is_some() => {
                self.arguments.kind.turned_away(refusal);
                self.holdings.drain()
            }
            // Asking again would not help, so the node exits.
            Ok(Reply::Refused(refusal @ Refusal::Pool(_))) => {
                let _ = self.arguments.seats.refusal.set(refusal);
                Vec::new()
            }
            Ok(Reply::Refused(Refusal::EpochIsStale)) => {
                let now = self.arguments.replica.boot_time();
                self.holdings.registration_is_stale(boot, self.latest_boot().unwrap_or(boot), now)
            }
            Ok(Reply::Refused(Refusal::NodeNameIsTaken)) => {
                tracing::error!(%name, "another node has this node's name");
                Vec::new()
            }
            Ok(Reply::Refused(Refusal::NodeIsOutdated { needed })) => {
                tracing::error!(needed, "the cluster uses commands that this program does not know: upgrade this node");
                Vec::new()
            }
            Ok(reply) => {
                tracing::error!(?reply, "the node was not registered");
                Vec::new()
            }
            Err(_) => Vec::new(),
        }
    }

    /// The newest boot id of this node that its own replica knows.
    fn latest_boot(&self) -> Option<BootId> {
        let key = self.arguments.settings.key;
        inspect(&*self.arguments.replica, |ledger| ledger.node_by_key(&key).map(|node| node.record().boot))
    }
}
