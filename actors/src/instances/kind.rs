//! Runs attempts as processes, and gives those that are instances a port, their variables and a [`Life`].

use std::sync::Arc;

use futures::future::BoxFuture;
use quorla_ledger::{
    ids::NodeKey,
    outcome::{AttemptEnd, Exit, StartFailure, Usage},
    units::Millis,
};
use quorla_processes::agent::ProcessAgent;
use tokio::sync::watch;

use super::{Instances, instance::Instance, life::Life, port::Port};
use crate::{
    kind::{
        Attempt, Kind,
        process::{NeverStarted, Processes},
    },
    messages::Start,
    replica::Replica,
    terminal::Terminals,
};

/// The limit of open files of an instance whose definition names none.
const OPEN_FILES: u32 = 1 << 20;

/// Starts attempts as processes, and gives instances of services their port and probes.
pub struct InstanceKind {
    processes: Processes,
    around: Arc<InstanceContext>,
}

/// What all instances of a node use.
pub(super) struct InstanceContext {
    pub(super) instances: Instances,
    pub(super) agent: Arc<ProcessAgent>,
    pub(super) replica: Arc<dyn Replica>,
    pub(super) key: NodeKey,
    /// Set once the node's process is about to end.
    pub(super) is_hurried: watch::Sender<bool>,
}

impl InstanceKind {
    /// For the node with this key.
    pub fn new(processes: Processes, instances: Instances, replica: Arc<dyn Replica>, key: NodeKey) -> Self {
        let processes = processes.with_instances(instances.clone());
        let around =
            InstanceContext { instances, agent: processes.agent(), replica, key, is_hurried: watch::Sender::default() };
        Self { processes, around: Arc::new(around) }
    }
}

impl Kind for InstanceKind {
    fn start(&self, mut start: Box<Start>, node: &str) -> Box<dyn Attempt> {
        let Some(terms) = start.work.instance.clone() else { return self.processes.start(start, node) };
        let separation = self.around.agent.abilities().separation();
        let port = match Port::reserve(start.order.fence.0).and_then(|port| port.only_for(start.work.team, separation))
        {
            Ok(port) => port,
            Err(error) => {
                let exit =
                    Exit::NotStarted { cause: StartFailure::Machine, message: format!("find a free port: {error}") };
                return Box::new(NeverStarted { end: Some(AttemptEnd::new(exit, Usage::default())) });
            }
        };
        let variables = [
            ("PORT", port.number.to_string()),
            ("QUORLA_SERVICE", terms.service.clone()),
            ("QUORLA_INSTANCE", terms.number.to_string()),
            ("QUORLA_SERVICE_VERSION", terms.version.to_string()),
        ];
        start.work.program.env.extend(variables.map(|(name, value)| (name.to_owned(), value)));
        // Each connection is a file, and the soft limit of jobs is far below what gateways admit. The warden lowers this to
        // the node's hard limit.
        start.work.program.options.limits.open_files.get_or_insert(OPEN_FILES);
        let instance = Instance::new(start.order.job, start.order.fence, port.number, start.work.team, &terms);
        Box::new(Life::begin(Arc::clone(&self.around), instance, terms, port, || self.processes.start(start, node)))
    }

    fn lease_until(&self, boot_time: Millis) {
        self.processes.lease_until(boot_time);
    }

    fn running(&self) -> usize {
        self.processes.running()
    }

    fn gone(&self) -> BoxFuture<'static, ()> {
        self.processes.gone()
    }

    fn terminals(&self) -> Terminals {
        self.processes.terminals()
    }

    fn hurry(&self) {
        self.around.is_hurried.send_replace(true);
    }
}
