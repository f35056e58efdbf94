//! One leadership: the pure steps with their links, rounds and proposals. Dropped when it ends.
//!
//! Invariant: nothing of a leadership outlives it but idempotent commands that were already proposed, and a lapse is only
//! ever proposed in its own term (R16).

use std::{collections::BTreeMap, path::Path, sync::Arc, time::Duration};

use quorla_ledger::{
    codec::encode_command,
    command::Command,
    ids::{Epoch, NodeId, NodeKey},
    ledger::Ledger,
    reply::Reply,
    units::Millis,
};
use quorla_platform::{failpoints, transport::Duplex};
use ractor::{ActorProcessingErr, ActorRef};
use tokio::{
    sync::{Semaphore, mpsc},
    task::JoinSet,
    time::Instant,
};

use super::{LinkId, SchedulerMessage, SchedulerSettings, agent_link::AgentLink, orders};
use crate::{
    dispatch::{self, Assigned, Dispatch, Dispatched},
    lease::{LeaseOutput, LeaseTable, Round, is_forgotten},
    link::OUTBOX_MAX,
    messages::{Listed, Renewal, ToAgent, ToLeader},
    metrics,
    planning::{Planner, Proposal, Ticket},
    replica::{Replica, inspect},
    tasks::reap,
};

/// The slots of an outbox that are reserved for acknowledgements.
const OUTBOX_RESERVED: usize = 64;
/// Between two passes over all leases. A busy leader looks after each entry, and each pass may begin a quorum round.
const LEASES_PAUSE: Duration = Duration::from_millis(50);
/// The pause before an unanswered proposal is planned again.
const UNANSWERED_PAUSE: Duration = Duration::from_millis(100);

/// What a leadership is made of.
pub(super) struct LeaderParts {
    pub(super) settings: SchedulerSettings,
    pub(super) replica: Arc<dyn Replica>,
    pub(super) scheduler: ActorRef<SchedulerMessage>,
    pub(super) seats: crate::seats::Seats,
}

/// The scheduler's state while this node leads.
pub(super) struct Leading {
    parts: LeaderParts,
    term: u64,
    table: LeaseTable,
    leases_again_at: Instant,
    dispatch: Dispatch,
    planner: Planner,
    links: BTreeMap<LinkId, Link>,
    link_of: BTreeMap<NodeId, LinkId>,
    link_last: u64,
    tasks: JoinSet<()>,
}

struct Link {
    from: NodeKey,
    outbox: mpsc::Sender<ToAgent>,
    greeted: Option<(NodeId, Epoch)>,
}

/// What a node should run, as the ledger has it now.
struct NodeAssignments {
    /// The node whose links may act for it: itself, or the node that a worker is connected to.
    host: NodeKey,
    epoch: Epoch,
    up: bool,
    as_of: u64,
    attempts: Vec<Listed>,
}

impl Leading {
    pub(super) fn begin(parts: LeaderParts, term: u64) -> Self {
        let SchedulerSettings { lease, retention, defect, .. } = parts.settings;
        let table = LeaseTable::new(lease, parts.replica.boot_time(), defect);
        Self {
            parts,
            term,
            table,
            leases_again_at: Instant::now(),
            dispatch: Dispatch::new(defect),
            planner: Planner::new(retention, defect),
            links: BTreeMap::new(),
            link_of: BTreeMap::new(),
            link_last: 0,
            tasks: JoinSet::new(),
        }
    }

    /// The time until the next check is due, if nothing happens before.
    pub(super) fn looks_again_within(&self, at_most: Duration) -> Duration {
        let now = self.parts.replica.boot_time();
        let wakes_in = self.planner.wakes_at().map(|at| Duration::from_millis(at.since(now).0));
        wakes_in.map_or(at_most, |wakes_in| wakes_in.min(at_most))
    }

    pub(super) const fn term(&self) -> u64 {
        self.term
    }

    pub(super) fn have_all_reported(&self) -> bool {
        self.table.have_all_reported()
    }

    /// Does all work that the ledger's current state calls for.
    pub(super) async fn look(&mut self) -> Result<(), ActorProcessingErr> {
        reap(&mut self.tasks)?;
        if Instant::now() >= self.leases_again_at {
            self.leases_again_at = Instant::now() + LEASES_PAUSE;
            self.observe();
            let lapses = self.table.tick(self.parts.replica.boot_time());
            self.perform(lapses);
            // All renewals since the last pass share a round. Otherwise, many nodes would cause rounds without a pause.
            self.begin_round();
        }
        let nodes: Vec<NodeId> = inspect(&*self.parts.replica, |ledger| {
            ledger.places().filter(|node| !self.dispatch.is_settled(node)).map(|node| node.record().id).collect()
        });
        self.settle(&nodes).await;
        self.plan().await;
        Ok(())
    }

    pub(super) fn accept(&mut self, from: NodeKey, duplex: Duplex, heard: &Arc<Semaphore>) {
        self.link_last += 1;
        let link = LinkId(self.link_last);
        let (outbox, outgoing) = mpsc::channel(OUTBOX_MAX);
        let task = AgentLink {
            link,
            scheduler: self.parts.scheduler.clone(),
            replica: Arc::clone(&self.parts.replica),
            seats: self.parts.seats.clone(),
            heard: Arc::clone(heard),
            outbox: outbox.downgrade(),
        };
        self.tasks.spawn(task.serve(duplex, outgoing));
        self.links.insert(link, Link { from, outbox, greeted: None });
        self.count_links();
    }

    pub(super) fn lost(&mut self, link: LinkId) {
        let Some(lost) = self.links.remove(&link) else { return };
        if let Some((node, _)) = lost.greeted
            && self.link_of.get(&node) == Some(&link)
        {
            self.link_of.remove(&node);
            self.dispatch.link_closed(node);
        }
        self.count_links();
    }

    pub(super) async fn heard(&mut self, link: LinkId, message: ToLeader) -> Result<(), ActorProcessingErr> {
        match message {
            ToLeader::Renew(renewal) => self.renew(link, &renewal).await,
            ToLeader::Fetch { epoch, fences } => {
                if let Some((node, _)) = self.links.get(&link).and_then(|link| link.greeted) {
                    self.dispatch.fetched(node, epoch, &fences);
                    self.settle(&[node]).await;
                }
            }
            ToLeader::Started { fences } => {
                let replica = Arc::clone(&self.parts.replica);
                let boot = replica.boot_time();
                inspect(&*replica, |ledger| self.planner.started(&fences, ledger, boot));
            }
            ToLeader::Report(_) => {} // The link proposes these itself.
        }
        Ok(())
    }

    pub(super) fn round_ended(&mut self, round: Round, answered: bool) {
        if answered {
            let acknowledgements = self.table.round_completed(round);
            self.perform(acknowledgements);
        } else {
            self.table.round_failed(round);
        }
    }

    pub(super) async fn settled(&mut self, ticket: &Ticket, reply: Option<&Reply>) -> Result<(), ActorProcessingErr> {
        self.planner.settled(ticket, reply);
        // Nothing of this kind is proposed before the last answer, and renewals wait behind each of these messages.
        if self.planner.is_idle(ticket.task) {
            self.plan().await;
        }
        Ok(())
    }

    async fn renew(&mut self, link: LinkId, renewal: &Renewal) {
        let node = renewal.node;
        let (place, is_forgotten) =
            inspect(&*self.parts.replica, |ledger| (place(ledger, node), is_forgotten(ledger, renewal)));
        if is_forgotten && let Some(link) = self.links.get(&link) {
            // If the outbox is full, the agent is told after its next renewal.
            let _ = link.outbox.try_send(ToAgent::EpochIsOver { epoch: renewal.epoch });
        }
        let Some(place) = place else { return };
        let Some(from) = self.links.get(&link).map(|link| link.from) else { return };
        if place.host != from {
            tracing::warn!(node = node.0, "a renewal came over another node's link");
            return;
        }
        self.greet(link, node, renewal.epoch);
        let desired = dispatch::digest_of(&place.attempts);
        let now = self.parts.replica.boot_time();
        self.table.observe_one(node, place.epoch, place.up, now);
        let outputs = self.table.renewal(renewal, desired, now);
        self.perform(outputs);
        self.settle(&[node]).await;
    }

    /// The link is this agent's from now on; a former one is closed.
    fn greet(&mut self, link: LinkId, node: NodeId, epoch: Epoch) {
        let Some(entry) = self.links.get_mut(&link) else { return };
        if entry.greeted == Some((node, epoch)) {
            return;
        }
        entry.greeted = Some((node, epoch));
        if let Some(former) = self.link_of.insert(node, link).filter(|former| *former != link) {
            self.links.remove(&former);
        }
        self.dispatch.link_opened(node, epoch);
    }

    fn observe(&mut self) {
        let table = &mut self.table;
        let now = self.parts.replica.boot_time();
        inspect(&*self.parts.replica, |ledger| {
            let places = ledger.places().map(|place| place.record());
            table.observe(places.map(|record| (record.id, record.epoch, record.up)), now);
        });
    }

    fn begin_round(&mut self) {
        let Some(round) = self.table.begin_round() else { return };
        let term = self.term;
        let scheduler = self.parts.scheduler.clone();
        let replica = Arc::clone(&self.parts.replica);
        self.tasks.spawn(async move {
            let answered = replica.quorum_round().await;
            if !answered {
                tokio::time::sleep(UNANSWERED_PAUSE).await;
            }
            let _ = scheduler.cast(SchedulerMessage::RoundEnded { term, round, answered });
        });
    }

    fn perform(&mut self, outputs: Vec<LeaseOutput>) {
        for output in outputs {
            match output {
                LeaseOutput::Acknowledge { node, epoch, sequence } => {
                    self.send(node, ToAgent::Acknowledged { epoch, sequence });
                }
                LeaseOutput::SendDesired { node } => self.dispatch.full_set_wanted(node),
                LeaseOutput::EpochIsOver { node, epoch } => self.send(node, ToAgent::EpochIsOver { epoch }),
                LeaseOutput::Lapse { node, epoch } => self.lapse(node, epoch),
            }
        }
    }

    fn lapse(&mut self, node: NodeId, epoch: Epoch) {
        let name = inspect(&*self.parts.replica, |ledger| Some(ledger.node(node)?.record().name.clone()));
        tracing::warn!(name, node = node.0, epoch = epoch.0, "a node's lease ran out");
        ::metrics::counter!(metrics::LAPSES_DECIDED).increment(1);
        let term = self.term;
        let replica = Arc::clone(&self.parts.replica);
        self.tasks.spawn(async move {
            let command = encode_command(&Command::LapseNode { node, epoch });
            if replica.propose_in_term(term, command).await.is_err() {
                tracing::debug!(node = node.0, "the request to expire a node's lease got no answer");
            }
        });
    }

    /// Sends what these nodes should run and have not been sent.
    async fn settle(&mut self, nodes: &[NodeId]) {
        if nodes.is_empty() {
            return;
        }
        let mut due = Vec::new();
        let mut as_of = 0;
        // One inspection for all: each may have to wait for an entry that is being applied.
        let places: Vec<(NodeId, NodeAssignments)> = inspect(&*self.parts.replica, |ledger| {
            nodes.iter().filter_map(|node| Some((*node, place(ledger, *node)?))).collect()
        });
        for (node, place) in places {
            let room = self.outbox(node).map_or(0, |outbox| outbox.capacity().saturating_sub(OUTBOX_RESERVED));
            let assigned = Assigned { epoch: place.epoch, as_of: place.as_of, attempts: &place.attempts };
            let messages = self.dispatch.settle(node, assigned, room);
            as_of = as_of.max(place.as_of);
            due.extend(messages.into_iter().map(|message| (node, message)));
        }
        self.send_orders(due, as_of).await;
    }

    async fn send_orders(&mut self, due: Vec<(NodeId, Dispatched)>, as_of: u64) {
        if due.is_empty() {
            return;
        }
        let replica = Arc::clone(&self.parts.replica);
        let Some(view) = replica.view(as_of).await else { return };
        let sampler = self.parts.settings.sampler;
        let running = inspect(&*replica, |ledger| {
            let job = |(_, dispatched): &(_, Dispatched)| {
                let record = Arc::clone(ledger.running(dispatched.started()?)?);
                let is_rated = ledger.queue_rate(record.team(), &record.queue).is_some();
                let version = ledger.version_to_run(&record);
                Some(orders::RunningJob { record, is_rated, sampler, version })
            };
            due.iter().map(job).collect::<Vec<_>>()
        });
        for ((node, dispatched), job) in due.into_iter().zip(running) {
            // A failpoint between committing an assignment and sending it. If armed, it ends the process or drops the
            // message.
            let is_start = matches!(dispatched, Dispatched::Start(_));
            if is_start && failpoints::check("dispatch.start", Path::new("")).is_err() {
                continue;
            }
            if is_start {
                self.parts.seats.note_start(node);
            }
            if let Some(message) = orders::message(dispatched, job, &*view) {
                self.send(node, message);
            }
        }
    }

    async fn plan(&mut self) {
        let replica = Arc::clone(&self.parts.replica);
        let now = replica.ledger_time();
        let boot = replica.boot_time();
        let mut proposals = inspect(&*replica, |ledger| self.planner.plan(ledger, now, boot));
        // Each look holds the ledger for a bounded time; apply gets its turn in between.
        while self.planner.goes_on() {
            tokio::task::yield_now().await;
            proposals.extend(inspect(&*replica, |ledger| self.planner.plan(ledger, now, boot)));
        }
        if self.planner.schedules_are_due() || self.planner.retention_is_due(now) {
            let meta = inspect(&*replica, |ledger| ledger.meta().clone());
            if let Some(view) = replica.view(meta.index).await {
                proposals.extend(self.planner.fire_schedules(&*view, now));
                proposals.extend(self.planner.retain(&meta, &*view, now));
            }
        }
        proposals.into_iter().for_each(|proposal| self.propose(proposal));
    }

    fn propose(&mut self, proposal: Proposal) {
        let Proposal { ticket, command } = proposal;
        let term = self.term;
        let scheduler = self.parts.scheduler.clone();
        let replica = Arc::clone(&self.parts.replica);
        self.tasks.spawn(async move {
            let answer = replica.propose(encode_command(&command)).await;
            if let Err(unanswered) = &answer {
                ::metrics::counter!(metrics::PROPOSALS_UNANSWERED).increment(1);
                let pause = unanswered.retry_after.map(|Millis(pause)| Duration::from_millis(pause));
                tokio::time::sleep(pause.unwrap_or(UNANSWERED_PAUSE)).await;
            }
            let _ = scheduler.cast(SchedulerMessage::Settled { term, ticket, reply: answer.ok() });
        });
    }

    fn outbox(&self, node: NodeId) -> Option<&mpsc::Sender<ToAgent>> {
        self.links.get(self.link_of.get(&node)?).map(|link| &link.outbox)
    }

    /// Sends a message, or closes a link that is too slow for it: the next one begins with the full set.
    fn send(&mut self, node: NodeId, message: ToAgent) {
        let slow = self.outbox(node).is_some_and(|outbox| outbox.try_send(message).is_err());
        if slow && let Some(link) = self.link_of.get(&node).copied() {
            tracing::warn!(node = node.0, "an agent's link is too slow and is closed");
            self.lost(link);
        }
    }

    fn count_links(&self) {
        let links = u32::try_from(self.links.len()).unwrap_or(u32::MAX);
        ::metrics::gauge!(metrics::AGENT_LINKS).set(f64::from(links));
    }
}

fn place(ledger: &Ledger, node: NodeId) -> Option<NodeAssignments> {
    let view = ledger.node(node)?;
    let record = view.record();
    Some(NodeAssignments {
        host: record.host.unwrap_or(record.key),
        epoch: record.epoch,
        up: record.up,
        as_of: ledger.meta().index,
        attempts: dispatch::listed(&view),
    })
}
