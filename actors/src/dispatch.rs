//! Decides which orders the leader sends to each agent, from the ledger's assignments and what the current link has
//! carried (R15).
//!
//! Owns the memory of what was sent, and nothing else: the ledger says what should run, the agent says what it holds.
//! Level-triggered: forgetting all of it costs repeated messages, never a job. A fresh link begins with the full set, which
//! names attempts without carrying them; the agent fetches what it misses.

use std::collections::BTreeMap;

use quorla_ledger::{
    defect::Defect,
    ids::{Epoch, Fence, JobId, NodeId},
    ledger::NodeView,
};

use crate::{
    digest::HeldDigest,
    messages::{Desired, Listed, Order, Stop},
};

/// A message to one agent. For a start the caller adds the specification, or skips it when the job has ended since.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Dispatched {
    /// Start this attempt.
    Start(Order),
    /// Stop this attempt.
    Stop(Stop),
    /// The full set: the agent should run these attempts and no others.
    Desired(Desired),
}

impl Dispatched {
    /// The job that is to run.
    pub fn started(&self) -> Option<JobId> {
        if let Self::Start(order) = self { Some(order.job) } else { None }
    }
}

/// What the ledger assigned to a node's current epoch, read at one index.
#[derive(Clone, Copy, Debug)]
pub struct Assigned<'l> {
    /// The epoch.
    pub epoch: Epoch,
    /// The ledger index of the reading.
    pub as_of: u64,
    /// The attempts, by their fences.
    pub attempts: &'l [Listed],
}

/// The orders that the leader has sent to each agent over its current link.
#[derive(Debug, Default)]
pub struct Dispatch {
    defect: Defect,
    links: BTreeMap<NodeId, DispatchLink>,
}

#[derive(Debug)]
struct DispatchLink {
    epoch: Epoch,
    full_set_due: bool,
    sent: BTreeMap<Fence, SentOrder>,
    /// The attempts that the node had when everything about them was sent.
    settled_at: Option<AttemptsOutline>,
}

/// Changes whenever the attempts of an epoch do, because each new one has the highest fence (I4), and no stop is taken back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct AttemptsOutline {
    attempts: usize,
    stopping: usize,
    newest: Option<Fence>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SentOrder {
    Start,
    Stop,
}

impl Dispatch {
    /// Starts with nothing sent.
    pub const fn new(defect: Defect) -> Self {
        Self { defect, links: BTreeMap::new() }
    }

    /// Notes a new link to the agent of that epoch. Messages on an earlier link may have been lost.
    pub fn link_opened(&mut self, node: NodeId, epoch: Epoch) {
        let forgetful = self.defect.is(Defect::DispatchNeverSentAgain);
        let earlier = self.links.remove(&node).filter(|link| forgetful && link.epoch == epoch);
        let fresh = DispatchLink { epoch, full_set_due: !forgetful, sent: BTreeMap::new(), settled_at: None };
        self.links.insert(node, earlier.unwrap_or(fresh));
    }

    /// The link is gone.
    pub fn link_closed(&mut self, node: NodeId) {
        if !self.defect.is(Defect::DispatchNeverSentAgain) {
            self.links.remove(&node);
        }
    }

    /// The agent's digest differs, or this leader is new to it: the full set goes out next.
    pub fn full_set_wanted(&mut self, node: NodeId) {
        if let Some(link) = self.links.get_mut(&node)
            && !self.defect.is(Defect::DispatchNeverSentAgain)
        {
            link.full_set_due = true;
        }
    }

    /// The agent does not hold these: they are sent again.
    pub fn fetched(&mut self, node: NodeId, epoch: Epoch, fences: &[Fence]) {
        if let Some(link) = self.links.get_mut(&node)
            && link.epoch == epoch
            && !self.defect.is(Defect::DispatchNeverSentAgain)
        {
            link.sent.retain(|fence, _| !fences.contains(fence));
            link.settled_at = None;
        }
    }

    /// Whether [`Self::settle`] has nothing to do for a node. It is called for all nodes in each pass, so it reads no
    /// attempts.
    pub fn is_settled(&self, node: &NodeView<'_>) -> bool {
        let record = node.record();
        let held = node.held();
        let newest = held.last_key_value().map(|(fence, _)| *fence);
        let outline = AttemptsOutline { attempts: held.len(), stopping: node.stopping().len(), newest };
        self.has_sent(record.id, record.epoch, outline)
    }

    fn has_sent(&self, node: NodeId, epoch: Epoch, outline: AttemptsOutline) -> bool {
        let link = self.links.get(&node).filter(|link| link.epoch == epoch);
        link.is_none_or(|link| !link.full_set_due && link.settled_at == Some(outline))
    }

    /// The messages to send to a node now, at most `room`. A later call returns the rest.
    pub fn settle(&mut self, node: NodeId, assigned: Assigned<'_>, room: usize) -> Vec<Dispatched> {
        let link = self.links.get_mut(&node).filter(|link| link.epoch == assigned.epoch);
        match link {
            Some(link) if room > 0 && link.full_set_due => vec![link.full_set(assigned)],
            Some(link) => link.changes(assigned, room),
            None => Vec::new(),
        }
    }
}

/// The attempts that the ledger assigned to a node, ordered by fence. The input of `settle` and of the digest.
pub fn listed(node: &NodeView<'_>) -> Vec<Listed> {
    let stopping = node.stopping();
    let listed = |(fence, job): (&Fence, &_)| Listed { job: *job, fence: *fence, stop: stopping.get(fence).copied() };
    node.held().iter().map(listed).collect()
}

/// The digest that a renewal has when its agent holds exactly these.
pub fn digest_of(attempts: &[Listed]) -> HeldDigest {
    HeldDigest::of(attempts.iter().map(|listed| (listed.fence, listed.stop.is_some())))
}

impl DispatchLink {
    fn full_set(&mut self, assigned: Assigned<'_>) -> Dispatched {
        self.full_set_due = false;
        self.settled_at = Some(AttemptsOutline::of(assigned.attempts));
        self.sent = assigned.attempts.iter().map(|listed| (listed.fence, SentOrder::of(listed))).collect();
        let Assigned { epoch, as_of, attempts } = assigned;
        Dispatched::Desired(Desired { epoch, as_of, attempts: attempts.to_vec() })
    }

    fn changes(&mut self, assigned: Assigned<'_>, room: usize) -> Vec<Dispatched> {
        let attempts = assigned.attempts;
        self.sent.retain(|fence, _| attempts.binary_search_by_key(fence, |listed| listed.fence).is_ok());
        let unsent = attempts.iter().filter(|listed| self.sent.get(&listed.fence) != Some(&SentOrder::of(listed)));
        let messages: Vec<_> = unsent.take(room).map(|listed| message(&assigned, listed)).collect();
        self.settled_at = (messages.len() < room).then(|| AttemptsOutline::of(attempts));
        for message in &messages {
            match message {
                Dispatched::Start(order) => self.sent.insert(order.fence, SentOrder::Start),
                Dispatched::Stop(stop) => self.sent.insert(stop.order.fence, SentOrder::Stop),
                Dispatched::Desired(_) => None,
            };
        }
        messages
    }
}

impl AttemptsOutline {
    fn of(attempts: &[Listed]) -> Self {
        let stopping = attempts.iter().filter(|listed| listed.stop.is_some()).count();
        Self { attempts: attempts.len(), stopping, newest: attempts.last().map(|listed| listed.fence) }
    }
}

impl SentOrder {
    const fn of(listed: &Listed) -> Self {
        if listed.stop.is_some() { Self::Stop } else { Self::Start }
    }
}

const fn message(assigned: &Assigned<'_>, listed: &Listed) -> Dispatched {
    let Listed { job, fence, stop } = *listed;
    let order = Order { epoch: assigned.epoch, as_of: assigned.as_of, job, fence };
    match stop {
        Some(cause) => Dispatched::Stop(Stop { order, cause }),
        None => Dispatched::Start(order),
    }
}

#[cfg(test)]
mod tests;
