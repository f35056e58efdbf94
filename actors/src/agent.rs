//! The Agent manages the attempts of one node or worker. Every node runs one, and one more for each connected worker.
//!
//! Root supervises it, or Host if it is a worker's. It has no children. A crash loses the holdings: its executors end
//! too, which kills their attempts. After a restart it registers a new epoch, which ends the attempts that the ledger
//! still had on this node (R15). A worker's Agent is not restarted. All decisions are made by `holdings`.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use quorla_ledger::{
    codec::encode_command,
    disk::DiskLevel,
    ids::{BootId, Fence, NodeKey, TeamId},
    ledger::Ledger,
    outcome::{AttemptEnd, Tails},
    reply::Reply,
    step::Requester,
    units::Millis,
};
use ractor::{Actor, ActorProcessingErr, ActorRef, RpcReplyPort};
use ractor_cluster::RactorMessage;
use tokio::{
    sync::{OwnedSemaphorePermit, mpsc, watch},
    task::JoinSet,
    time::Instant,
};

use crate::{
    bell::Bell,
    guard::Guard,
    holdings::{Holdings, Output},
    kind::{Killer, Kind},
    messages::{Desired, Start, ToAgent, ToLeader},
    metrics,
    replica::{Replica, Unanswered, inspect},
    seats::Seats,
    tasks::{kill_on_panic, reap},
};

use executor::{Executing, Executor};
pub use settings::AgentSettings;

pub(crate) mod ending;
mod executor;
mod keeper;
mod registration;
mod settings;

/// How often a worker's Agent polls the ledger while it waits to become idle. It is not woken for each entry.
const REST_LOOK: Millis = Millis(100);

/// What an Agent is told.
#[derive(Debug, RactorMessage)]
pub(crate) enum AgentMessage {
    /// Something may have changed.
    Look,
    /// A link to a leader was opened.
    LinkOpened { link: u64, outbox: mpsc::Sender<ToLeader> },
    /// The link was closed.
    LinkLost { link: u64 },
    /// A message from the leader. Dropping the permit makes room for the next one.
    Heard { message: ToAgent, permit: OwnedSemaphorePermit },
    /// A registration was answered.
    Registered { boot: BootId, answer: Result<Reply, Unanswered> },
    /// An attempt is gone.
    Exited { fence: Fence, end: AttemptEnd, tails: Tails },
    /// Like `Exited`, for a call that its worker gave back a moment ago.
    GivenBack { fence: Fence, end: AttemptEnd, tails: Tails },
    /// No attempt can run here any more. This one, if named, ended together with all others.
    Gone(Option<Fence>),
    /// Stops accepting attempts. Answered when none is running any more.
    Rest(RpcReplyPort<()>),
    /// Moves the running attempts elsewhere. Answered when the ledger has recorded that.
    Yield(RpcReplyPort<()>),
    /// Stops all attempts gracefully. Answered when none is left.
    Drain(RpcReplyPort<()>),
    /// Ends the grace period of a drain. Answered like `Drain`, but not at all if no attempt is running.
    Force(RpcReplyPort<()>),
    /// Ends the epoch, because its worker is gone with all its attempts. Answered when the epoch is over.
    Abandon(RpcReplyPort<()>),
    /// The kind has room for these attempts, which it did not admit before.
    Fetch(Vec<Fence>),
    /// These attempts have started, and their queues have a rate limit.
    Started(Vec<Fence>),
    /// The ledger has recorded that this node ended its own epoch.
    Left,
}

/// The actor.
pub(crate) struct Agent;

/// What it starts with.
#[derive(Clone)]
pub(crate) struct AgentArguments {
    pub(crate) settings: AgentSettings,
    /// For a worker's Agent: the node that the worker is connected to.
    pub(crate) host: Option<NodeKey>,
    /// The team of a worker. Nodes have `default`.
    pub(crate) team: TeamId,
    /// The instance of a service that this worker belongs to.
    pub(crate) instance: Option<Requester>,
    /// The hashes of a worker's code, by function.
    pub(crate) sources: Option<BTreeMap<String, String>>,
    pub(crate) replica: Arc<dyn Replica>,
    pub(crate) kind: Arc<dyn Kind>,
    pub(crate) seats: Seats,
}

/// Its state.
pub(crate) struct AgentState {
    arguments: AgentArguments,
    bell: Bell,
    tasks: JoinSet<()>,
    holdings: Holdings,
    link: Option<(u64, mpsc::Sender<ToLeader>)>,
    executing: BTreeMap<Fence, Executing>,
    resting: Vec<RpcReplyPort<()>>,
    /// Whether this node or worker has retired, so that the ledger assigns it no more jobs.
    retired: watch::Sender<bool>,
    draining: Option<Draining>,
    guard: Guard,
    /// Started attempts that were not reported to the leader yet.
    begun: Vec<Fence>,
}

struct Draining {
    /// The caller that waits for the end of the epoch. `None` if it ends because no attempt can run here any more.
    reply: Option<RpcReplyPort<()>>,
    /// Whether the epoch ends only after the running attempts.
    waits: bool,
    leaving: bool,
}

impl Actor for Agent {
    type Msg = AgentMessage;
    type State = AgentState;
    type Arguments = AgentArguments;

    async fn pre_start(
        &self,
        myself: ActorRef<AgentMessage>,
        arguments: AgentArguments,
    ) -> Result<AgentState, ActorProcessingErr> {
        let bell = Bell::default();
        let mut tasks = JoinSet::new();
        let boot = (arguments.settings.draw_boot_id)();
        let now = arguments.replica.boot_time();
        let (holdings, outputs) = Holdings::begin(arguments.settings.lease, boot, now);
        let is_worker = arguments.host.is_some();
        let holdings = if is_worker { holdings.for_one_epoch() } else { holdings };
        let agent = myself.clone();
        let replica = Arc::clone(&arguments.replica);
        let ring = move || agent.cast(AgentMessage::Look).is_ok();
        // There may be hundreds of workers, and their Agents don't need to be woken for ledger entries.
        let waking = bell.clone().watch(Arc::clone(&replica), move |_| !is_worker, ring);
        tasks.spawn(kill_on_panic(myself.get_cell(), waking));
        let speaker = arguments.host.unwrap_or(arguments.settings.key);
        tasks.spawn(keeper::keep(myself.clone(), replica, arguments.seats.clone(), speaker));
        tasks.spawn(follow_disk(myself.clone(), arguments.settings.disk.clone()));
        tasks.spawn(ending::follow_kind(myself.clone(), arguments.kind.gone()));
        let mut state = AgentState {
            arguments,
            bell,
            tasks,
            holdings,
            link: None,
            executing: BTreeMap::new(),
            resting: Vec::new(),
            retired: watch::Sender::default(),
            draining: None,
            guard: Guard::default(),
            begun: Vec::new(),
        };
        state.perform(&myself, outputs);
        state.ring_when_due(now);
        Ok(state)
    }

    async fn handle(
        &self,
        myself: ActorRef<AgentMessage>,
        message: AgentMessage,
        state: &mut AgentState,
    ) -> Result<(), ActorProcessingErr> {
        reap(&mut state.tasks)?;
        let now = state.arguments.replica.boot_time();
        let outputs = match message {
            AgentMessage::Look => {
                state.look();
                state.holdings.tick(now)
            }
            AgentMessage::LinkOpened { link, outbox } => {
                state.link = Some((link, outbox));
                state.report_all_begun();
                state.holdings.link_opened(now)
            }
            AgentMessage::LinkLost { link } => {
                state.link.take_if(|(open, _)| *open == link);
                Vec::new()
            }
            AgentMessage::Heard { message, permit: _permit } => state.heard(&myself, message),
            AgentMessage::Registered { boot, answer } => {
                let outputs = state.registered(boot, answer);
                state.guard();
                outputs
            }
            AgentMessage::Exited { fence, end, tails } => state.exited(&myself, fence, (end, tails), now),
            AgentMessage::Gone(attempt) => {
                state.gone(attempt);
                Vec::new()
            }
            AgentMessage::GivenBack { fence, end, tails } => state.holdings.exited(fence, end, tails, now),
            AgentMessage::Rest(reply) => {
                state.rest(reply);
                Vec::new()
            }
            AgentMessage::Yield(reply) => {
                state.yield_all(reply);
                Vec::new()
            }
            AgentMessage::Drain(reply) => state.drain(reply),
            AgentMessage::Force(reply) => state.force(reply),
            AgentMessage::Abandon(reply) => {
                state.end(reply, false);
                Vec::new()
            }
            AgentMessage::Fetch(fences) => {
                state.fetch(fences);
                Vec::new()
            }
            AgentMessage::Started(fences) => {
                state.report_begun(fences);
                Vec::new()
            }
            AgentMessage::Left => {
                state.left(&myself);
                return Ok(());
            }
        };
        state.perform(&myself, outputs);
        state.answer_when_idle();
        state.leave_when_empty(&myself);
        state.end_with_epoch(&myself);
        state.ring_when_due(now);
        Ok(())
    }
}

impl AgentState {
    /// Compares what the ledger has with what the node has.
    fn look(&mut self) {
        self.bell.answer();
        self.guard();
    }

    fn heard(&mut self, myself: &ActorRef<AgentMessage>, message: ToAgent) -> Vec<Output> {
        let now = self.arguments.replica.boot_time();
        match message {
            ToAgent::Acknowledged { epoch, sequence } => {
                self.holdings.acknowledged(epoch, sequence, now).into_iter().collect()
            }
            ToAgent::EpochIsOver { epoch } => self.holdings.epoch_is_over(epoch, now),
            ToAgent::Start(start) if !self.arguments.kind.admits(&start) => Vec::new(),
            ToAgent::Start(start) => match self.holdings.start(start.order, now) {
                Some(Output::Spawn(_)) => {
                    self.execute(myself, start);
                    Vec::new()
                }
                output => output.into_iter().collect(),
            },
            ToAgent::Stop(stop) => self.holdings.stop(&stop, now).into_iter().collect(),
            ToAgent::Desired(desired) => self.desired(&desired, now),
            ToAgent::Recorded { fence, as_of } => {
                self.holdings.recorded(fence, as_of);
                self.arguments.kind.recorded(fence);
                Vec::new()
            }
            ToAgent::NotLeader => Vec::new(),
        }
    }

    /// An ended attempt that the full set no longer lists is recorded, even if the acknowledgement was lost.
    fn desired(&mut self, desired: &Desired, now: Millis) -> Vec<Output> {
        let unrecorded: BTreeSet<Fence> = self.holdings.unrecorded().collect();
        let outputs = self.holdings.desired(desired, now);
        let left: BTreeSet<Fence> = self.holdings.unrecorded().collect();
        unrecorded.difference(&left).for_each(|fence| self.arguments.kind.recorded(*fence));
        outputs
    }

    /// Starts the attempt and gives it to an Executor.
    fn execute(&mut self, myself: &ActorRef<AgentMessage>, start: Box<Start>) {
        let AgentArguments { settings, kind, host, .. } = &self.arguments;
        let order = start.order;
        let node = settings.name.clone();
        // A worker's session reports the start itself, when the worker has the call.
        let is_reported = start.work.is_rated && host.is_none();
        if start.work.instance.as_ref().is_some_and(|instance| instance.outlives_lease) {
            self.holdings.spare(order.fence);
        }
        let trace = start.work.traceparent.map(|parent| parent.trace);
        let attempt = kind.start(start, &node);
        let killer: Arc<dyn Killer> = Arc::from(attempt.killer());
        let former = self.executing.insert(order.fence, Executing::new(Arc::clone(&killer)));
        assert!(former.is_none(), "holdings spawn a fence once");
        let executor =
            Executor { order, node, attempt, killer, agent: myself.clone(), trace, is_quiet: host.is_some() };
        self.tasks.spawn(executor.run());
        if is_reported {
            self.report_begun([order.fence]);
        }
        ::metrics::counter!(metrics::ATTEMPTS_STARTED).increment(1);
    }

    fn perform(&mut self, myself: &ActorRef<AgentMessage>, outputs: Vec<Output>) {
        for output in outputs {
            match output {
                Output::Register { boot } => self.register(myself, boot),
                Output::SendRenewal(renewal) => {
                    self.send(ToLeader::Renew(renewal));
                    self.report_begun([]);
                }
                Output::LeaseUntil(until) => self.arguments.kind.lease_until(until),
                Output::Spawn(_) => unreachable!("a start is executed where it is heard"),
                Output::Kill { fence, how } => self.kill(fence, how),
                Output::Report(report) => self.send(ToLeader::Report(report)),
                Output::Fetch { mut fences, .. } => {
                    fences.retain(|fence| !self.arguments.kind.asks_later_for(*fence));
                    self.fetch(fences);
                }
            }
        }
    }

    /// Asks the leader to send the start orders of these attempts.
    fn fetch(&self, fences: Vec<Fence>) {
        if let Some((_, epoch)) = self.holdings.tenure().filter(|_| !fences.is_empty()) {
            self.send(ToLeader::Fetch { epoch, fences });
        }
    }

    /// Reports all starts again, because a new leader knows none.
    fn report_all_begun(&mut self) {
        let begun = self.holdings.running().filter(|fence| self.arguments.kind.has_begun(*fence));
        let fences: Vec<Fence> = begun.collect();
        self.report_begun(fences);
    }

    /// Reports started attempts to the leader. If the outbox is full, they are sent with the next renewal.
    fn report_begun(&mut self, fences: impl IntoIterator<Item = Fence>) {
        self.begun.extend(fences);
        if !self.begun.is_empty() && self.has_sent(ToLeader::Started { fences: self.begun.clone() }) {
            self.begun.clear();
        }
    }

    /// Proposes the disk level if the ledger has another one. A lost proposal is repeated at the next check.
    fn guard(&mut self) {
        let replica = Arc::clone(&self.arguments.replica);
        let key = self.arguments.settings.key;
        let level = *self.arguments.settings.disk.borrow();
        let now = replica.boot_time();
        let recorded = |ledger: &Ledger| ledger.node_by_key(&key).map(|node| (node.record().epoch, node.record().disk));
        let command = self.guard.look(self.holdings.tenure(), level, now, || inspect(&*replica, recorded));
        let Some(command) = command else { return };
        tracing::warn!(?level, "this node's disk usage level changed");
        self.tasks.spawn(async move {
            if replica.propose(encode_command(&command)).await.is_err() {
                tracing::debug!(?level, "the report of the disk usage level got no answer");
            }
        });
    }

    /// Sets the bell to the next deadline.
    fn ring_when_due(&self, now: Millis) {
        let rest = (!self.resting.is_empty()).then(|| now.after(REST_LOOK));
        let due = [self.holdings.wakes_at(), self.guard.wakes_at(), rest].into_iter().flatten().min();
        self.bell.ring_at(due.map(|at| Instant::now() + Duration::from_millis(at.0.saturating_sub(now.0))));
    }

    /// Messages are hints: one that doesn't fit into the outbox is repeated later.
    fn send(&self, message: ToLeader) {
        if !self.has_sent(message) {
            tracing::debug!("the link to the leader is full or gone");
        }
    }

    fn has_sent(&self, message: ToLeader) -> bool {
        self.link.as_ref().is_some_and(|(_, outbox)| outbox.try_send(message).is_ok())
    }
}

/// Wakes the Agent whenever the disk level changes.
async fn follow_disk(agent: ActorRef<AgentMessage>, mut disk: watch::Receiver<DiskLevel>) {
    while disk.changed().await.is_ok() && agent.cast(AgentMessage::Look).is_ok() {}
}
