//! The outbox of a session: numbered orders, kept until the worker acknowledges them, so that a lost reply can be sent
//! again.
//!
//! Pure. Tracks which orders were sent, and knows nothing of leases and results. The worker's slots bound its length,
//! because each call has at most one order to run it and one to stop it. The backlog bounds the size of the inputs.

use std::collections::BTreeMap;

use quorla_ledger::{ids::Fence, units::Millis};

use crate::messages::Start;

/// The most orders in one reply: as many as a worker can have slots.
const PAGE_ORDERS_MAX: usize = 160;

/// An order to a worker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SessionOrder {
    /// Run this call.
    Run(Box<Start>),
    /// Stop this call.
    Stop {
        /// The call.
        fence: Fence,
        /// How long the call has until the worker stops it by force, if it can.
        grace: Millis,
    },
}

/// The unacknowledged orders of one session.
#[derive(Debug, Default)]
pub(super) struct Outbox {
    orders: BTreeMap<u64, SessionOrder>,
    /// The number of the newest order.
    last: u64,
    /// The number of the newest order that was sent.
    sent: u64,
    /// The worker has acknowledged all orders up to this number.
    acknowledged: u64,
}

impl Outbox {
    /// Adds an order to run a call.
    pub(super) fn run(&mut self, start: Box<Start>) {
        self.put(SessionOrder::Run(start));
    }

    /// Adds an order to stop a call, in place of any earlier one. Returns false if the order to run it was never sent:
    /// then that order is withdrawn, and there is nothing to stop.
    pub(super) fn stop(&mut self, fence: Fence, grace: Millis) -> bool {
        if self.orders.range(self.sent + 1..).any(|(_, order)| order.runs(fence)) {
            self.forget(fence);
            return false;
        }
        self.orders.retain(|_, order| order.runs(fence) || order.fence() != fence);
        self.put(SessionOrder::Stop { fence, grace });
        true
    }

    /// Removes all orders for this call.
    pub(super) fn forget(&mut self, fence: Fence) {
        self.orders.retain(|_, order| order.fence() != fence);
    }

    /// Removes all orders.
    pub(super) fn clear(&mut self) {
        self.orders.clear();
    }

    /// Removes and returns the orders up to `upto`. Orders that were never sent can't be acknowledged.
    pub(super) fn acknowledge(&mut self, upto: u64) -> Vec<SessionOrder> {
        let upto = upto.min(self.sent);
        self.acknowledged = self.acknowledged.max(upto);
        let mut acknowledged = Vec::new();
        while let Some(order) = self.orders.first_entry().filter(|order| *order.key() <= upto) {
            acknowledged.push(order.remove());
        }
        acknowledged
    }

    /// The oldest unacknowledged orders, and the number that acknowledges them. Marks them as sent.
    pub(super) fn page(&mut self) -> (Vec<SessionOrder>, u64) {
        let page = || self.orders.iter().take(PAGE_ORDERS_MAX);
        let orders = page().map(|(_, order)| order.clone()).collect();
        let next = page().next_back();
        let next = next.map_or(self.acknowledged, |(number, _)| *number);
        self.sent = self.sent.max(next);
        (orders, next)
    }

    /// Whether the order to run this call is unacknowledged.
    pub(super) fn has_to_run(&self, fence: Fence) -> bool {
        self.orders.values().any(|order| order.runs(fence))
    }

    /// The bytes of inputs and states in unacknowledged orders.
    pub(super) fn input_bytes(&self) -> usize {
        self.orders.values().map(SessionOrder::input_bytes).sum()
    }

    /// Whether all orders are acknowledged.
    pub(super) fn is_empty(&self) -> bool {
        self.orders.is_empty()
    }

    fn put(&mut self, order: SessionOrder) {
        self.last += 1;
        self.orders.insert(self.last, order);
    }
}

impl SessionOrder {
    fn fence(&self) -> Fence {
        match self {
            Self::Run(start) => start.order.fence,
            Self::Stop { fence, .. } => *fence,
        }
    }

    fn runs(&self, fence: Fence) -> bool {
        matches!(self, Self::Run(start) if start.order.fence == fence)
    }

    fn input_bytes(&self) -> usize {
        match self {
            Self::Run(start) => start.work.input_bytes(),
            Self::Stop { .. } => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use quorla_ledger::{
        ids::{Epoch, JobId},
        spec::{Kill, Program},
    };

    use super::*;
    use crate::messages::{Order, Work};

    fn start(fence: u64) -> Box<Start> {
        let order = Order { epoch: Epoch(1), as_of: 1, job: JobId(u128::from(fence)), fence: Fence(fence) };
        let work = Work {
            program: Program { stdin: vec![0; 3].into(), ..Program::new(["resize"]) },
            kill: Kill { signal: 15, grace: Millis(1_000) },
            output_tail_bytes: 0,
            array_index: None,
            counted_resources: Default::default(),
            key: None,
            state: None,
            team: Default::default(),
            awaited: Vec::new(),
            is_rated: false,
            has_secrets: false,
            tty: None,
            has_steps: false,
            origin: None,
            instance: None,
            traceparent: None,
            version: None,
            workspace_start: None,
            reserved_memory_bytes: 0,
            value_limits: None,
            context: Default::default(),
            has_file_times: false,
            workspace_given: None,
            has_separate_home: false,
            is_trial: false,
        };
        Box::new(Start { order, number: 1, deadline: None, work })
    }

    fn outbox(calls: &[u64]) -> Outbox {
        let mut outbox = Outbox::default();
        calls.iter().for_each(|fence| outbox.run(start(*fence)));
        outbox
    }

    /// A page in short: `run 1`, `stop 1 in 0`, then `next`.
    fn page(outbox: &mut Outbox) -> (Vec<String>, u64) {
        let (orders, next) = outbox.page();
        let short = |order: SessionOrder| match order {
            SessionOrder::Run(start) => format!("run {}", start.order.fence.0),
            SessionOrder::Stop { fence, grace } => format!("stop {} in {}", fence.0, grace.0),
        };
        (orders.into_iter().map(short).collect(), next)
    }

    fn expected(orders: &[&str], next: u64) -> (Vec<String>, u64) {
        (orders.iter().map(|order| (*order).to_owned()).collect(), next)
    }

    #[test]
    fn orders_are_sent_until_they_are_acknowledged() {
        let mut outbox = outbox(&[1, 2]);
        assert_eq!(page(&mut outbox), expected(&["run 1", "run 2"], 2));
        assert_eq!(page(&mut outbox), expected(&["run 1", "run 2"], 2), "the reply was lost");
        assert_eq!(outbox.input_bytes(), 6, "so they are kept");
        outbox.run(start(3));
        assert_eq!(outbox.acknowledge(9).len(), 2, "an unsent order can't be acknowledged");
        assert_eq!(page(&mut outbox), expected(&["run 3"], 3));
        outbox.acknowledge(3);
        assert_eq!(page(&mut outbox), expected(&[], 3));
        assert_eq!((outbox.is_empty(), outbox.input_bytes()), (true, 0));
    }

    #[test]
    fn an_unsent_call_is_withdrawn_and_a_sent_one_is_stopped() {
        let mut outbox = outbox(&[1]);
        outbox.page();
        outbox.run(start(2));
        assert!(!outbox.stop(Fence(2), Millis(7)));
        assert!(outbox.stop(Fence(1), Millis(7)));
        assert_eq!(page(&mut outbox), expected(&["run 1", "stop 1 in 7"], 3), "the start may have got lost");
        assert!(outbox.stop(Fence(1), Millis(0)));
        assert_eq!(page(&mut outbox), expected(&["run 1", "stop 1 in 0"], 4), "the later stop replaces the earlier");
        let stopped: Vec<Fence> =
            outbox.acknowledge(4).iter().filter(|order| !order.runs(Fence(1))).map(SessionOrder::fence).collect();
        assert_eq!(stopped, [Fence(1)]);
    }

    #[test]
    fn a_call_that_ended_has_no_more_orders() {
        let mut outbox = outbox(&[1, 2]);
        outbox.page();
        outbox.stop(Fence(1), Millis(7));
        outbox.forget(Fence(1));
        assert_eq!(page(&mut outbox), expected(&["run 2"], 2));
    }

    #[test]
    fn pages_are_bounded() {
        let mut outbox = Outbox::default();
        (0..200).for_each(|fence| outbox.run(start(fence)));
        assert_eq!(outbox.page().0.len(), PAGE_ORDERS_MAX);
        outbox.acknowledge(160);
        assert_eq!(outbox.page().0.len(), 40);
    }
}
