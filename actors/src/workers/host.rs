//! Host: speaks for the workers that are connected to this node.
//!
//! Supervised by Root; supervises one Agent per open worker. A crash loses the desks, and that of an Agent its own one:
//! their workers open themselves anew, and what they had runs again once its lease is over. No Agent is started again,
//! for a worker has one epoch. Decides when a worker is seen off: after its good-bye, or when it was silent for its
//! whole lease (R16).

use std::{collections::BTreeMap, sync::Arc};

use quorla_ledger::{
    disk::DiskLevel,
    ids::{NodeKey, Principal},
    spec::Resources,
};
use ractor::{Actor, ActorId, ActorProcessingErr, ActorRef, RpcReplyPort, SupervisionEvent};
use ractor_cluster::RactorMessage;
use tokio::{sync::watch, task::JoinSet};

use super::{Opening, WorkerId, Workers, session::WorkerSession};
use crate::{
    agent::{Agent, AgentArguments, AgentMessage, AgentSettings},
    replica::Replica,
    seats::Seats,
    tasks::reap,
};

/// What Host is told.
#[derive(RactorMessage)]
pub(crate) enum HostMessage {
    /// A worker has a desk, and needs an agent.
    Open { opening: Opening, session: Arc<WorkerSession> },
}

/// The actor.
pub(crate) struct Host;

/// What it starts with.
pub(crate) struct HostArguments {
    pub(crate) workers: Workers,
    /// Of this node's own agent: those of workers go by the same.
    pub(crate) settings: AgentSettings,
    pub(crate) replica: Arc<dyn Replica>,
    pub(crate) seats: Seats,
}

/// Its state.
pub(crate) struct HostState {
    arguments: HostArguments,
    agents: BTreeMap<ActorId, WorkerId>,
    /// Each sees one worker off.
    watchers: JoinSet<()>,
}

impl Actor for Host {
    type Msg = HostMessage;
    type State = HostState;
    type Arguments = HostArguments;

    async fn pre_start(
        &self,
        myself: ActorRef<HostMessage>,
        arguments: HostArguments,
    ) -> Result<HostState, ActorProcessingErr> {
        arguments.workers.set_host(Some(myself));
        Ok(HostState { arguments, agents: BTreeMap::new(), watchers: JoinSet::new() })
    }

    async fn handle(
        &self,
        myself: ActorRef<HostMessage>,
        message: HostMessage,
        state: &mut HostState,
    ) -> Result<(), ActorProcessingErr> {
        reap(&mut state.watchers)?;
        let HostMessage::Open { opening, session } = message;
        let id = opening.worker_id();
        let arguments = state.arguments.of_worker(opening, &session);
        let (agent, _) = Agent::spawn_linked(None, Agent, arguments, myself.get_cell()).await?;
        state.agents.insert(agent.get_id(), id);
        session.set_agent(agent.clone());
        state.watchers.spawn(end_epoch_when_done(session, agent));
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        _: ActorRef<HostMessage>,
        event: SupervisionEvent,
        state: &mut HostState,
    ) -> Result<(), ActorProcessingErr> {
        let cell = match event {
            SupervisionEvent::ActorFailed(cell, error) => {
                tracing::error!(%error, "the agent of a worker failed, which opens itself anew");
                cell
            }
            SupervisionEvent::ActorTerminated(cell, ..) => cell,
            _ => return Ok(()),
        };
        if let Some(id) = state.agents.remove(&cell.get_id()) {
            state.arguments.workers.forget(&id);
        }
        reap(&mut state.watchers)
    }

    async fn post_stop(&self, _: ActorRef<HostMessage>, state: &mut HostState) -> Result<(), ActorProcessingErr> {
        state.arguments.workers.set_host(None);
        Ok(())
    }
}

impl HostArguments {
    /// What a worker's agent starts with. What the disk of this node has room for is of no matter to the worker.
    fn of_worker(&self, opening: Opening, session: &Arc<WorkerSession>) -> AgentArguments {
        let Opening { id, owner, name, slots, labels } = opening;
        let key = NodeKey::of_worker(id, &Principal(owner));
        let capacity = Resources { slots, ..Resources::default() };
        let disk = watch::channel(DiskLevel::Fine).1;
        let settings = AgentSettings { key, name, capacity, labels, disk, ..self.settings.clone() };
        let (replica, kind, seats) = (Arc::clone(&self.replica), Arc::clone(session).kind(), self.seats.clone());
        AgentArguments { settings, host: Some(self.settings.key), replica, kind, seats }
    }
}

/// Waits until a worker goes, and has its epoch ended.
async fn end_epoch_when_done(session: Arc<WorkerSession>, agent: ActorRef<AgentMessage>) {
    let leaves = async {
        session.leaves().await;
        // An agent that is gone has nothing left to end.
        let _ = agent.call(AgentMessage::Rest, None).await;
    };
    let end: fn(RpcReplyPort<()>) -> AgentMessage = tokio::select! {
        () = leaves => AgentMessage::Drain,
        () = session.expired() => {
            tracing::debug!("a worker was silent for its whole lease");
            AgentMessage::Abandon
        }
    };
    let _ = agent.call(end, None).await;
}
