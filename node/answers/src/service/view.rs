//! Services as clients see them: first what the ledger has in memory, then what the records of their jobs add.

use std::collections::{BTreeMap, BTreeSet};

use quorla_api::{
    InstanceAddress, InstanceFailure, InstanceState, InstanceView, JobId, JobState, ServiceState, ServiceSummary,
    ServiceVersion, UpdateView,
};
use quorla_ledger::{
    ids::NodeKey,
    outcome::Tail,
    service::{Duty, LiveInstance, Service, UpdateJob, UpdateStage},
    units::Millis,
};

use crate::{reading::Reading, result::ApiResult, service::ServiceAnswers};

/// Lines that are shown of each stream of a failed instance.
const LINES_MAX: usize = 10;
/// Characters that are shown of each line.
const LINE_CHARS_MAX: usize = 300;

/// The host that each node advertises.
pub(super) type Hosts = BTreeMap<NodeKey, String>;

/// A summary that still lacks its update.
pub(super) struct PartialSummary {
    summary: ServiceSummary,
    last_update: Option<UpdateJob>,
    /// Set while that update runs.
    progress: Option<String>,
    question: Option<JobId>,
    ready_of_target: u32,
}

/// All that the hot state has about a service.
pub(super) struct ServiceSnapshot {
    pub(super) standing: PartialSummary,
    pub(super) good_version: Option<u32>,
    pub(super) rollback_version: Option<u32>,
    pub(super) why: String,
    pub(super) instances: Vec<InstanceView>,
    pub(super) endpoints: Vec<InstanceAddress>,
    /// The nodes that can report the load of the instances.
    pub(super) nodes: BTreeSet<NodeKey>,
    pub(super) failed: Option<FailedInstance>,
    pub(super) versions: Vec<ServiceVersion>,
}

/// An instance that has failed.
pub(super) struct FailedInstance {
    pub(super) job: Option<JobId>,
    /// `None` if only its job knows.
    pub(super) why: Option<String>,
}

impl PartialSummary {
    pub(super) fn of(service: &Service<'_>, now: Millis) -> Self {
        let record = service.record();
        let summary = ServiceSummary {
            name: record.name.clone(),
            version: record.target.version,
            state: state(service),
            wanted: service.wanted(),
            ready: service.ready(),
            route: record.route().map(ToString::to_string),
            update: None,
        };
        Self {
            summary,
            last_update: record.last_update,
            progress: service.progress(now),
            question: record.update.as_ref().and_then(|update| match update.stage {
                UpdateStage::Asking { question } => Some(question),
                UpdateStage::Canary | UpdateStage::Rest => None,
            }),
            ready_of_target: service.ready_of_target(),
        }
    }
}

impl ServiceSnapshot {
    pub(super) fn of(service: &Service<'_>, hosts: &Hosts, now: Millis) -> Self {
        let record = service.record();
        let mut instances: Vec<InstanceView> = service.instances().map(|live| instance(&live)).collect();
        instances.sort_by_key(|instance| (instance.number, instance.version, instance.job));
        let of_update = record.last_update.and_then(|update| update.failed_instance);
        Self {
            standing: PartialSummary::of(service, now),
            good_version: record.good.as_ref().map(|good| good.version),
            rollback_version: record.rollback_version().filter(|_| !record.is_rolling_back()),
            why: service.why(),
            versions: service.versions(&service.keeping()),
            instances,
            endpoints: addresses(service, hosts),
            nodes: service.instances().filter_map(|live| live.node).map(|node| node.key).collect(),
            failed: FailedInstance::of_stuck(service)
                .or_else(|| of_update.map(|job| FailedInstance { job: Some(job), why: None })),
        }
    }
}

impl FailedInstance {
    /// The last failure of a service that is stuck.
    pub(super) fn of_stuck(service: &Service<'_>) -> Option<Self> {
        let trouble = service.stuck()?;
        let name = &service.record().name;
        let number = trouble.number;
        let failures = trouble.failures;
        let failed = format!("{name}/{number} has failed {failures} times in a row; the last time it {}", trouble.why);
        let why = match service.record().version_of(trouble.code).filter(|_| !is_stuck_itself(service)) {
            Some(old) => format!("jobs wait for version {old} (quorla service move {name} {old}), where {failed}"),
            None => failed,
        };
        Some(Self { job: trouble.job, why: Some(why) })
    }
}

impl ServiceAnswers {
    pub(super) fn service_summary(&self, reading: &Reading, standing: PartialSummary) -> ApiResult<ServiceSummary> {
        let PartialSummary { summary, last_update, progress, question, ready_of_target: ready } = standing;
        let Some(UpdateJob { job, version, is_rollback, .. }) = last_update else { return Ok(summary) };
        let (state, progress) = match progress {
            Some(progress) => (JobState::Running, progress),
            None => {
                // Retention may have removed the job.
                let Some(record) = reading.job(job)? else { return Ok(summary) };
                let ended = self.views.show_record(reading, &record)?;
                (ended.state, ended.reason.unwrap_or_else(|| ended.state.to_string()))
            }
        };
        Ok(ServiceSummary {
            update: Some(UpdateView { job, state, version, is_rollback, ready, progress, question }),
            ..summary
        })
    }

    pub(super) fn instance_failure(
        &self,
        reading: &Reading,
        FailedInstance { job, why }: FailedInstance,
    ) -> ApiResult<InstanceFailure> {
        let Some(record) = job.map(|job| reading.job(job)).transpose()?.flatten() else {
            let why = why.unwrap_or_else(|| "its job is no longer kept".to_owned());
            return Ok(InstanceFailure { job, why, last_lines: Vec::new() });
        };
        let tails = match record.attempts.last() {
            Some(attempt) => reading.tails(record.id, attempt.placed.fence)?.unwrap_or_default(),
            None => Default::default(),
        };
        let shown = self.views.show_record(reading, &record)?;
        // Until the instance is stopped, only its record has the reason.
        let reason = shown.reason.or_else(|| record.cancel_reason.clone()).unwrap_or_else(|| shown.state.to_string());
        let why = why.unwrap_or_else(|| format!("{}: {reason}", shown.name));
        Ok(InstanceFailure { job, why, last_lines: [last_lines(&tails.stdout), last_lines(&tails.stderr)].concat() })
    }

    pub(super) fn hosts_of_nodes(&self) -> Hosts {
        let members = self.members.borrow();
        members
            .iter()
            .filter_map(|member| Some((NodeKey(member.key.0), member.address.rsplit_once(':')?.0.to_owned())))
            .collect()
    }
}

/// Where the ready instances listen, by number. Those of nodes that gossip does not know are left out.
pub(super) fn addresses(service: &Service<'_>, hosts: &Hosts) -> Vec<InstanceAddress> {
    let names: BTreeMap<NodeKey, &str> =
        service.instances().filter_map(|live| live.node).map(|node| (node.key, node.name.as_str())).collect();
    let mut endpoints = service.endpoints();
    // R85: an instance whose node has lost its lease is the last choice.
    if endpoints.iter().any(|endpoint| !endpoint.is_cut_off) {
        endpoints.retain(|endpoint| !endpoint.is_cut_off);
    }
    endpoints.sort_by_key(|endpoint| (endpoint.number, endpoint.version));
    let addresses = endpoints.into_iter().filter_map(|endpoint| {
        Some(InstanceAddress {
            address: format!("{}:{}", hosts.get(&endpoint.node_key)?, endpoint.port),
            instance: endpoint.number,
            job: endpoint.job,
            version: endpoint.version,
            node: (*names.get(&endpoint.node_key)?).to_owned(),
        })
    });
    addresses.collect()
}

fn state(service: &Service<'_>) -> ServiceState {
    match service.wanted() {
        _ if is_stuck_itself(service) => ServiceState::Stuck,
        _ if service.record().update.is_some() => ServiceState::Updating,
        0 => ServiceState::Idle,
        wanted if service.ready() < wanted => ServiceState::Starting,
        _ => ServiceState::Ready,
    }
}

/// Whether its current code keeps failing, and not only an old one.
fn is_stuck_itself(service: &Service<'_>) -> bool {
    service.stuck().is_some_and(|trouble| trouble.code == service.record().target.code)
}

fn instance(live: &LiveInstance<'_>) -> InstanceView {
    let placed = live.job.state.placed();
    let state = match live.duty() {
        Duty::Leaving { .. } => InstanceState::Stopping,
        _ if placed.is_none() => InstanceState::Pending,
        _ if live.node.is_some_and(|node| !node.up) => InstanceState::CutOff,
        _ if !live.is_ready() && live.instance.first_ready_at.is_some() => InstanceState::Unhealthy,
        _ if !live.is_ready() => InstanceState::Starting,
        Duty::Kept => InstanceState::Kept,
        Duty::Serving => InstanceState::Ready,
    };
    InstanceView {
        number: live.instance.terms.number,
        job: live.job.id,
        version: live.instance.terms.version,
        state,
        why: Some(live.instance.why.clone()).filter(|why| !why.is_empty()),
        node: live.node.map(|node| node.name.clone()),
        port: live.instance.port,
        started_ms: placed.map(|placed| placed.at.0),
        cpu_milli: None,
        requests: None,
        calls: (live.workers > 0).then_some(live.calls),
    }
}

fn last_lines(tail: &Tail) -> Vec<String> {
    let text = String::from_utf8_lossy(&tail.bytes);
    let lines = text.lines().rev().filter(|line| !line.trim().is_empty()).take(LINES_MAX);
    let cut = |line: &str| match line.char_indices().nth(LINE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    };
    let mut lines: Vec<String> = lines.map(cut).collect();
    lines.reverse();
    lines
}
