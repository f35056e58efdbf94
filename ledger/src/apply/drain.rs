//! Drains nodes, returns them to service, and removes them once they have left. A drain is stored in the node's record,
//! so it survives changes of leader and epoch. The leader proposes the commands that follow from it.

use crate::{
    apply::{
        Outcome, job,
        request::{self, DedupResult},
        transaction::Transaction,
    },
    codec,
    command::{DrainNode, DrainOrder, Request, RevokeKey},
    event::Event,
    ids::{JobId, KeyId, NodeId, Principal},
    ledger::Records,
    limits::{Limit, REVOKED_FOR_MAX},
    outcome::StopCause,
    record::{DepartedRecord, Drain, NodeRecord},
    reply::{Refusal, Reply},
    spec::check::within,
    tables,
    units::Millis,
    version::RECORDS_PEOPLE,
};

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn drain_node(&mut self, asked: DrainNode) -> Outcome {
        check(&asked)?;
        let DrainNode { request, node, drain } = asked;
        let digest = request::digest("drain", &codec::encode(&(node, &drain)));
        if let DedupResult::Repeated(reply) = self.admit(&request, &digest)? {
            return Ok(reply);
        }
        let mut record = self.node(node)?.record.clone();
        let by = (!self.replays_before(RECORDS_PEOPLE)).then_some(request.principal);
        let drain = drain.map(|order| Drain::ordered(record.drain.as_ref(), order, by, self.now()));
        if record.drain != drain {
            let draining = drain.is_some();
            record.drain = drain;
            self.release_reservation(node);
            self.save_node(record);
            self.emit(Event::NodeDrained { node, draining });
        }
        self.remember(&request, digest, &Reply::NodeDrained);
        Ok(Reply::NodeDrained)
    }

    /// Stops all attempts on a node whose drain deadline has passed, or whose epoch is about to end. The node's slots
    /// bound their number.
    pub(crate) fn stop_drained(&mut self, node: NodeId) -> Outcome {
        let now = self.now();
        let view = self.node(node)?;
        let is_due = view.record.retiring || view.record.deadline().is_some_and(|until| until <= now);
        if !is_due || !view.runs() {
            return Err(Refusal::DrainIsNotDue);
        }
        let runs = view.held.iter().filter(|(fence, _)| !view.stopping.contains_key(fence));
        let runs: Vec<JobId> = runs.map(|(_, job)| *job).collect();
        for &job in &runs {
            let record = self.live_job(job).expect("R5: a job that holds a place lives");
            self.stop_job(record, StopCause::Drain);
        }
        Ok(Reply::DrainedStopped { attempts: u32::try_from(runs.len()).expect("bounded by a node's slots") })
    }

    /// Expels a node that can't leave by itself: it loses its vote, and its key is refused from this entry on. I5: if
    /// the node is up, it keeps its attempts until its lease has expired.
    pub(crate) fn expel_node(
        &mut self,
        request: &Request,
        node: NodeId,
        reason: Option<String>,
        force: bool,
    ) -> Outcome {
        job::check_reason(reason.as_deref())?;
        let digest = request::digest("expel", &codec::encode(&(node, &reason, force)));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        let mut record = self.node(node)?.record.clone();
        if record.up && !force {
            return Err(Refusal::NodeIsUp);
        }
        let key = KeyId(record.key.0);
        let by = Some(request.principal);
        let until = self.now().after(REVOKED_FOR_MAX);
        self.revoke_key(RevokeKey { key, by, reason: reason.clone(), until })?;
        let order = DrainOrder { deadline: None, reason, leaves: true, shrinks: true };
        let by = by.filter(|_| !self.replays_before(RECORDS_PEOPLE));
        record.drain = Some(Drain::ordered(record.drain.as_ref(), order, by, self.now()));
        self.release_reservation(node);
        self.save_node(record);
        self.emit(Event::NodeDrained { node, draining: true });
        self.remember(request, digest, &Reply::NodeExpelled);
        Ok(Reply::NodeExpelled)
    }

    /// Removes a node that has left, and keeps only its name and its drain. The outcomes of its attempts stay with
    /// their jobs.
    pub(crate) fn remove_node(&mut self, node: NodeId) -> Outcome {
        if !self.node(node)?.record.has_left() {
            return Err(Refusal::NodeHasNotLeft);
        }
        self.forget_node(node);
        Ok(Reply::NodeRemoved)
    }

    /// Removes a node or worker whose epoch is over. If a node comes back, its drain still applies.
    pub(crate) fn forget_node(&mut self, node: NodeId) {
        // R85: instances may have outlived its lease.
        self.lose_attempts(node, &Default::default());
        let at = self.now();
        let NodeRecord { key, name, drain, host, team, retiring, pool, .. } =
            self.node(node).expect("the caller looked").record.clone();
        // A machine of a pool that was shut down is started again only in order to work.
        let drain = drain.filter(|_| !(retiring && pool.is_some()));
        let drain =
            drain.unwrap_or(Drain { since: at, until: None, reason: None, leaves: true, shrinks: false, by: None });
        let departed = DepartedRecord { id: node, key, name, at, drain, host, team };
        // Its join token would otherwise keep other nodes from using its name.
        self.forget_tokens_of(departed.key);
        self.delete(tables::node(node));
        self.put(tables::departed(node), &departed);
        self.hot_mut().nodes.remove(node);
        self.hot_mut().nodes.depart(departed);
        if let Some(forgotten) = self.hot_mut().nodes.forget_departed() {
            self.delete(tables::departed(forgotten));
        }
        self.emit(Event::NodeRemoved(node));
    }
}

impl Drain {
    /// The drain that results from applying an order at `now`. `former` is the node's current drain, if any.
    fn ordered(former: Option<&Self>, order: DrainOrder, by: Option<Principal>, now: Millis) -> Self {
        let DrainOrder { deadline, reason, leaves, shrinks } = order;
        Self {
            since: former.map_or(now, |former| former.since),
            until: deadline.map(|span| now.after(span)).or(former.and_then(|former| former.until)),
            reason: reason.or(former.and_then(|former| former.reason.clone())),
            leaves: leaves || former.is_some_and(|former| former.leaves),
            shrinks: shrinks || former.is_some_and(|former| former.shrinks),
            by: former.map_or(by, |former| former.by),
        }
    }
}

/// The stateless checks of a drain.
pub(crate) fn check(asked: &DrainNode) -> Result<(), Refusal> {
    let Some(order) = &asked.drain else { return Ok(()) };
    job::check_reason(order.reason.as_deref())?;
    let span = order.deadline.map_or(0, |Millis(span)| span);
    within(Limit::SpanMs, span).map_err(Refusal::SpecIsInvalid)
}
