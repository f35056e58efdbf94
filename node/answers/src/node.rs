//! Shows one node in full, and sets the labels of operators on it.

pub(super) mod drain;
pub(super) mod http;
pub(super) mod leader;
mod list;
mod remove;

use std::sync::Arc;

use quorla_api::{
    JobId, LabelNode, NodeDetail, NodeLabels, NodeQuery, NodeState, ReadLevel, Reply, Resources as Shown,
    RunningAttempt,
    limits::{LIST_ROWS_DEFAULT, LIST_ROWS_MAX},
};
use quorla_ledger::{
    Command, NodeView, command,
    disk::DiskLevel,
    ids::Fence,
    record::{JobState, NodeRecord},
    reply,
    spec::Resources,
};
use quorla_node_data::files::Files;
use quorla_node_network::gossip::Members;
use tokio::sync::watch;

use crate::{
    About,
    handle::LedgerHandle,
    node::drain::unknown_node,
    parts::{Parts, inspections::Inspections, sightings::Sightings},
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    view,
};

use drain::node_asked_for;

/// A node's state according to the hot state.
struct NodeOccupancy {
    record: NodeRecord,
    free: Resources,
    reserved_for: Option<JobId>,
    held: Vec<(Fence, JobId)>,
}

/// Answers requests that list, label, drain or remove nodes.
#[derive(Clone)]
pub(crate) struct NodeAnswers {
    ledger: LedgerHandle,
    members: watch::Receiver<Members>,
    inspections: Arc<Inspections>,
    sightings: Arc<Sightings>,
    about: Arc<About>,
    files: Files,
}

impl NodeAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            members: parts.members.clone(),
            inspections: Arc::clone(&parts.inspections),
            sightings: Arc::clone(&parts.sightings),
            about: Arc::clone(&parts.about),
            files: parts.files.clone(),
        }
    }

    /// Notes when gossip loses nodes, and when leaders change. Never returns.
    pub(crate) async fn note_sightings(&self) {
        tokio::join!(
            self.sightings.follow(self.members.clone()),
            self.sightings.follow_leaders(self.ledger.consensus().status())
        );
        // The other background work continues without gossip.
        std::future::pending::<()>().await;
    }

    pub(super) async fn node_info(&self, scope: Scope, query: NodeQuery) -> IndexedResult {
        let attempt = "look up a node";
        let id = node_asked_for(&self.ledger, attempt, &query.node, query.read).await?;
        let reading = self.ledger.read(scope, attempt, ReadLevel::AtLeast(self.ledger.applied_index())).await?;
        let standing =
            self.ledger.inspect(|ledger| ledger.node(id).map(|node| NodeOccupancy::of(scope, ledger, &node)));
        let standing = standing.ok_or_else(|| unknown_node(attempt, &query.node))?;
        let limit = query.limit.unwrap_or(LIST_ROWS_DEFAULT).clamp(1, LIST_ROWS_MAX);
        let limit = usize::try_from(limit).expect("a bounded number of rows");
        let after = query.after.map_or(Fence(0), Fence);
        let mut rest = standing.held.iter().filter(|(fence, _)| *fence > after);
        let page: Vec<&(Fence, JobId)> = rest.by_ref().take(limit).collect();
        let next = page.last().map(|(fence, _)| fence.0).filter(|_| rest.next().is_some());
        let mut running = Vec::new();
        for (fence, job) in page {
            running.extend(attempt_of(&reading, *fence, *job)?);
        }
        let detail = self.detail(&standing, running, next).await;
        Ok((reading.applied_index(), Reply::Node(Box::new(detail))))
    }

    async fn detail(&self, standing: &NodeOccupancy, running: Vec<RunningAttempt>, next: Option<u64>) -> NodeDetail {
        let NodeOccupancy { record, free, reserved_for, held } = standing;
        let node = self.show_nodes(std::slice::from_ref(record), &self.inspections.all().await).remove(0);
        let state = state(record);
        let takes_some = state == NodeState::Up && record.disk == DiskLevel::Fine && free.slots > 0;
        NodeDetail {
            node,
            now_ms: self.ledger.time().0,
            state,
            epoch: record.epoch.0,
            registered_ms: record.registered_at.0,
            lease: record.up,
            capacity: shown(&record.capacity),
            used: shown(&record.capacity.without(free)),
            free: shown(free),
            fits: takes_some.then(|| shown(free)),
            reserved_for: reserved_for.map(|job| job),
            operator_labels: record.operator_labels.clone(),
            registered_labels: record.labels.clone(),
            attempts: u32::try_from(held.len()).unwrap_or(u32::MAX),
            running,
            next,
        }
    }

    pub(super) async fn label(&self, scope: Scope, asked: LabelNode) -> IndexedResult {
        let attempt = "label a node";
        let LabelNode { request_id, node: name, set, remove, idempotency_key: key } = asked;
        let node = node_asked_for(&self.ledger, attempt, &name, ReadLevel::Linearizable).await?;
        let request = scope.request(request_id, key);
        let command = Command::LabelNode(command::LabelNode { request, node, set, remove });
        let (applied, reply::Reply::NodeLabelled) = self.ledger.write_visibly(attempt, &command).await? else {
            return Err(refuse::unexpected(attempt));
        };
        let labels = self.ledger.inspect(|ledger| {
            let node = ledger.node(node)?;
            let labels = node.labels().clone();
            let operator_labels = node.record().operator_labels.clone();
            Some(NodeLabels { node: node.record().name.clone(), labels, operator_labels })
        });
        Ok((applied, Reply::NodeLabels(labels.ok_or_else(|| unknown_node(attempt, &name))?)))
    }
}

impl NodeOccupancy {
    fn of(scope: Scope, ledger: &quorla_ledger::Ledger, node: &NodeView<'_>) -> Self {
        let is_seen = |job: &JobId| scope.sees_live(ledger, *job);
        Self {
            record: node.record().clone(),
            free: node.free(),
            reserved_for: node.reserved_for().filter(is_seen),
            held: node.held().iter().filter(|(_, job)| is_seen(job)).map(|(fence, job)| (*fence, *job)).collect(),
        }
    }
}

/// `None` if the attempt has ended meanwhile.
fn attempt_of(reading: &Reading, fence: Fence, job: JobId) -> ApiResult<Option<RunningAttempt>> {
    let Some(record) = reading.job(job)? else { return Ok(None) };
    let stopping = match &record.state {
        JobState::Stopping { cause, .. } => Some(view::cause(*cause).to_owned()),
        _ => None,
    };
    let placed = record.state.placed().filter(|placed| placed.fence == fence);
    Ok(placed.map(|placed| RunningAttempt {
        job,
        name: record.name.clone(),
        number: record.attempts_made,
        fence: fence.0,
        since_ms: placed.at.0,
        resources: shown(&record.demand.resources),
        stopping,
    }))
}

fn state(record: &NodeRecord) -> NodeState {
    match &record.drain {
        _ if !record.up => NodeState::Gone,
        _ if record.retiring => NodeState::Stopping,
        Some(drain) if drain.leaves => NodeState::Leaving,
        Some(_) => NodeState::Draining,
        None => NodeState::Up,
    }
}

fn shown(resources: &Resources) -> Shown {
    Shown {
        cpu_milli: u32::try_from(resources.cpu.0).unwrap_or(u32::MAX),
        memory_bytes: resources.memory.0,
        slots: resources.slots,
    }
}
