//! Describes events in words. One table serves both a job's history and the cluster's events.
//!
//! Events carry few details: the description of an outcome comes from the job's record, if the reader has looked it up.

use quorla_api::{AttemptOutcome, AttemptView, EventView, JobId};
use quorla_ledger::{
    disk::DiskLevel,
    event::Event,
    ids,
    outcome::{Deadline, StopCause},
    record::{AttemptRecord, JobRecord, JobState, Pause},
    units::Millis,
};
use quorla_node_base::identity::KeyId;

use crate::{reading::NodeNames, view};

/// An event's kind, subject and detail.
pub(crate) struct EventDescription {
    pub(crate) job: Option<JobId>,
    /// One of [`EventView::KINDS`].
    kind: &'static str,
    node: Option<ids::NodeId>,
    queue: Option<String>,
    fence: Option<ids::Fence>,
    until: Option<Millis>,
    what: EventDetail,
}

/// The source of an event's detail text.
enum EventDetail {
    Nothing,
    /// A fixed text that needs no record.
    Said(String),
    /// A node or worker came or went.
    NodeOrWorker,
    Submitted,
    Ended,
    AttemptEnded,
    Lost,
    Stopping(StopCause),
    Paused,
}

impl EventDescription {
    pub(crate) fn of(event: &Event) -> Self {
        match event {
            Event::JobSubmitted(job) => Self { what: EventDetail::Submitted, ..Self::job("job_submitted", *job) },
            Event::JobQueued(job) => Self::job("job_queued", *job),
            Event::TasksClosed { array, tasks, deadline } => {
                Self { what: EventDetail::Said(closed(*tasks, *deadline)), ..Self::job("tasks_closed", *array) }
            }
            Event::JobEnded(job) => Self { what: EventDetail::Ended, ..Self::job("job_ended", *job) },
            Event::JobBackedOff { job, until } => Self { until: Some(*until), ..Self::job("job_backed_off", *job) },
            Event::JobPaused { job, paused: true } => {
                Self { what: EventDetail::Paused, ..Self::job("job_paused", *job) }
            }
            Event::JobPaused { job, .. } => Self::job("job_resumed", *job),
            Event::AttemptAssigned { job, fence, node } => {
                Self { node: Some(*node), ..Self::attempt("attempt_assigned", *job, *fence) }
            }
            Event::AttemptStopping { job, fence, cause } => {
                Self { what: EventDetail::Stopping(*cause), ..Self::attempt("attempt_stopping", *job, *fence) }
            }
            Event::AttemptEnded { job, fence } => {
                Self { what: EventDetail::AttemptEnded, ..Self::attempt("attempt_ended", *job, *fence) }
            }
            Event::AttemptLost { job, fence } => {
                Self { what: EventDetail::Lost, ..Self::attempt("attempt_lost", *job, *fence) }
            }
            Event::NodeReserved { job, node } => Self { node: Some(*node), ..Self::job("node_reserved", *job) },
            Event::NodeRegistered { node, .. } => Self::node("node_registered", *node, EventDetail::NodeOrWorker),
            Event::NodeLapsed { node, .. } => Self::node("node_lapsed", *node, EventDetail::NodeOrWorker),
            Event::NodeRemoved(node) => Self::node("node_removed", *node, EventDetail::NodeOrWorker),
            Event::NodeDrained { node, draining: true } => Self::node("node_drained", *node, EventDetail::Nothing),
            Event::NodeDrained { node, .. } => Self::node("node_undrained", *node, EventDetail::Nothing),
            Event::NodeLabelled(node) => Self::node("node_labelled", *node, EventDetail::Nothing),
            Event::NodeGuarded { node, level } => {
                Self::node("node_guarded", *node, EventDetail::Said(format!("disk {}", fullness(*level))))
            }
            Event::QueuePaused { queue, paused } => {
                let kind = if *paused { "queue_paused" } else { "queue_resumed" };
                Self { queue: Some(queue.clone()), ..Self::plain(kind, EventDetail::Said(format!("queue {queue}"))) }
            }
            Event::RootStaged(root) => Self::plain("root_staged", key(root.0)),
            Event::RootActivated(root) => Self::plain("root_activated", key(root.0)),
            Event::RootRemoved(root) => Self::plain("root_removed", key(root.0)),
            Event::KeyRevoked(revoked) => Self::plain("key_revoked", key(revoked.0)),
            Event::RunSkipped { definition, reason } => {
                Self::plain("run_skipped", EventDetail::Said(format!("definition {definition}: {}", reason.describe())))
            }
            Event::JobRestarting(job) => Self::job("job_restarting", *job),
            Event::BudgetWarning(warning) => Self::plain("budget_warning", EventDetail::Said(warning.to_string())),
            Event::VotersSet(voters) => Self::plain("voters_set", EventDetail::Said(format!("{voters} voters"))),
        }
    }

    /// Describes the event if it concerns this job or its queue; otherwise `None`.
    pub(crate) fn of_job(event: &Event, record: &JobRecord) -> Option<Self> {
        let told = Self::of(event);
        let is_about_it = told.job == Some(record.id) || told.queue.as_ref() == Some(&record.queue);
        is_about_it.then_some(told)
    }

    /// The job whose record is needed, to find the attempt or the outcome.
    pub(super) fn recorded_job(&self) -> Option<JobId> {
        self.job.filter(|_| self.fence.is_some() || matches!(self.what, EventDetail::Ended))
    }

    /// The node that came or went, which may be a worker.
    pub(crate) fn place(&self) -> Option<ids::NodeId> {
        self.node.filter(|_| matches!(self.what, EventDetail::NodeOrWorker))
    }

    /// Marks that node as a worker.
    pub(super) fn is_of_worker(&mut self) {
        self.what = EventDetail::Said("a worker".to_owned());
    }

    /// The node that it names, with or without the job's record.
    pub(crate) fn node_of(&self, record: Option<&JobRecord>) -> Option<ids::NodeId> {
        self.node.or_else(|| self.attempt_of(record).map(|attempt| attempt.placed.node))
    }

    /// Builds the client's view. Without the job's record, the details that need it are left out.
    pub(crate) fn show(self, sequence: u64, at_ms: u64, record: Option<&JobRecord>, names: &NodeNames) -> EventView {
        debug_assert!(EventView::KINDS.contains(&self.kind), "clients can ask for {}", self.kind);
        let attempt = match self.what {
            EventDetail::Ended => {
                record.filter(|record| ended_by_itself(&record.state)).and_then(|it| it.attempts.last())
            }
            _ => self.attempt_of(record),
        };
        let shown = record.zip(attempt).map(|(record, attempt)| view::attempt(attempt, &record.state, names));
        let ended = shown.filter(|_| matches!(self.what, EventDetail::Ended | EventDetail::AttemptEnded));
        let node = self.node_of(record);
        EventView {
            sequence,
            at_ms,
            kind: self.kind.to_owned(),
            attempt: self.attempt_of(record).map(|attempt| attempt.number),
            node: node.and_then(|node| names.get(&node).cloned()),
            fence: self.fence.map(|fence| fence.0),
            exit_code: ended.as_ref().and_then(|ended| ended.exit_code),
            until_ms: self.until.map(|until| until.0),
            detail: self.what.words(at_ms, record, ended.as_ref()),
            job: self.job,
            queue: self.queue,
            team: None,
        }
    }

    fn attempt_of<'r>(&self, record: Option<&'r JobRecord>) -> Option<&'r AttemptRecord> {
        let fence = self.fence?;
        record?.attempts.iter().find(|attempt| attempt.placed.fence == fence)
    }

    const fn plain(kind: &'static str, what: EventDetail) -> Self {
        Self { job: None, kind, node: None, queue: None, fence: None, until: None, what }
    }

    fn job(kind: &'static str, job: JobId) -> Self {
        Self { job: Some(job), ..Self::plain(kind, EventDetail::Nothing) }
    }

    fn attempt(kind: &'static str, job: JobId, fence: ids::Fence) -> Self {
        Self { fence: Some(fence), ..Self::job(kind, job) }
    }

    fn node(kind: &'static str, node: ids::NodeId, what: EventDetail) -> Self {
        Self { node: Some(node), ..Self::plain(kind, what) }
    }
}

impl EventDetail {
    fn words(self, at_ms: u64, record: Option<&JobRecord>, ended: Option<&AttemptView>) -> String {
        match (self, record) {
            (Self::Said(words), _) => words,
            (Self::Stopping(cause), _) => stopping(cause, record),
            (Self::Lost, _) => "its node's lease ran out, or its node process ended".to_owned(),
            (Self::Submitted, Some(record)) => format!("queue {}, priority {}", record.queue, record.priority),
            (Self::Ended, Some(record)) => with(&view::state(&record.state).to_string(), view::reason(record)),
            (Self::Paused, Some(record)) => paused_at(at_ms, record.paused.as_ref()),
            (Self::AttemptEnded, _) => ended.map_or_default(|ended| {
                let signal = ended.signal.map(|signal| format!("signal {signal}"));
                with(outcome(ended.outcome), ended.reason.clone().or(signal))
            }),
            (Self::Nothing | Self::NodeOrWorker | Self::Submitted | Self::Ended | Self::Paused, _) => String::new(),
        }
    }
}

fn key(key: [u8; 32]) -> EventDetail {
    EventDetail::Said(KeyId(key).to_string())
}

/// Whether the job's outcome is that of its last attempt.
const fn ended_by_itself(state: &JobState) -> bool {
    matches!(state, JobState::Succeeded { .. } | JobState::Failed { .. })
}

fn closed(tasks: u32, deadline: Option<Deadline>) -> String {
    let were = if tasks == 1 { "was" } else { "were" };
    let tasks = view::tasks(tasks);
    match deadline {
        Some(_) => format!("{tasks} that never started took too long"),
        None => format!("{tasks} that never started {were} cancelled"),
    }
}

const fn fullness(level: DiskLevel) -> &'static str {
    match level {
        DiskLevel::Fine => "fine",
        DiskLevel::Low => "low",
        DiskLevel::Critical => "critical",
    }
}

fn with(words: &str, reason: Option<String>) -> String {
    reason.map_or_else(|| words.to_owned(), |reason| format!("{words}: {reason}"))
}

const fn outcome(outcome: AttemptOutcome) -> &'static str {
    match outcome {
        // A live node reported this, so the attempt was not lost with its node.
        AttemptOutcome::Lost => "given up",
        other => other.as_str(),
    }
}

/// The reason of the pause that began at this time. Empty if that pause is over, because its reason is not kept.
fn paused_at(at_ms: u64, pause: Option<&Pause>) -> String {
    pause.filter(|pause| pause.since.0 == at_ms).and_then(|pause| pause.reason.clone()).unwrap_or_default()
}

fn stopping(cause: StopCause, record: Option<&JobRecord>) -> String {
    match cause {
        StopCause::Cancel => with("cancelled", record.and_then(|record| record.cancel_reason.clone())),
        other => view::cause(other).to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use quorla_ledger::{
        ids::{Epoch, Fence, NodeId, Principal, RootId},
        units::Millis,
    };

    use super::*;

    fn shown(event: &Event) -> EventView {
        let names = NodeNames::from([(NodeId(2), "n2".to_owned())]);
        EventDescription::of(event).show(5, 9, None, &names)
    }

    #[test]
    fn a_pause_that_is_over_does_not_borrow_the_reason_of_todays() {
        let today = Pause { by: Principal([0; 32]), since: Millis(9), reason: Some("new disks".into()) };
        for (at_ms, pause, told) in [(9, Some(&today), "new disks"), (5, Some(&today), ""), (5, None, "")] {
            assert_eq!(paused_at(at_ms, pause), told);
        }
    }

    #[test]
    fn every_kind_that_clients_can_ask_for_is_told() {
        let job = JobId(7);
        let fence = Fence(1);
        let node = NodeId(2);
        let epoch = Epoch(3);
        let root = RootId([4; 32]);
        let either = [true, false].into_iter().flat_map(|is_so| {
            [
                Event::JobPaused { job, paused: is_so },
                Event::QueuePaused { queue: "q".into(), paused: is_so },
                Event::NodeDrained { node, draining: is_so },
            ]
        });
        let events = [
            Event::JobSubmitted(job),
            Event::JobQueued(job),
            Event::JobEnded(job),
            Event::JobBackedOff { job, until: Millis(5) },
            Event::TasksClosed { array: job, tasks: 1, deadline: None },
            Event::AttemptAssigned { job, fence, node },
            Event::AttemptStopping { job, fence, cause: StopCause::Cancel },
            Event::AttemptEnded { job, fence },
            Event::AttemptLost { job, fence },
            Event::NodeReserved { job, node },
            Event::NodeRegistered { node, epoch },
            Event::NodeLapsed { node, epoch },
            Event::NodeRemoved(node),
            Event::NodeLabelled(node),
            Event::NodeGuarded { node, level: DiskLevel::Fine },
            Event::RootStaged(root),
            Event::RootActivated(root),
            Event::RootRemoved(root),
            Event::KeyRevoked(ids::KeyId([5; 32])),
            Event::VotersSet(3),
            Event::RunSkipped { definition: "d".into(), reason: quorla_api::SkipReason::Missed },
            Event::JobRestarting(job),
            Event::BudgetWarning(Box::new(quorla_api::BudgetWarning {
                scope: quorla_api::BudgetScope::Team,
                budget: "5/day".parse().unwrap(),
                spent: quorla_api::Money::whole(4),
            })),
        ];
        let told: BTreeSet<String> = events.into_iter().chain(either).map(|event| shown(&event).kind).collect();
        let known: BTreeSet<String> = EventView::KINDS.iter().map(|kind| (*kind).to_owned()).collect();
        assert_eq!(told, known);
    }

    #[test]
    fn events_of_a_job_name_it_and_its_attempt() {
        let job = JobId(7);
        let fence = Fence(1);
        let node = NodeId(2);
        for (event, kind, fence, node) in [
            (Event::JobSubmitted(job), "job_submitted", None, None),
            (Event::AttemptAssigned { job, fence, node }, "attempt_assigned", Some(1), Some("n2")),
            (Event::JobBackedOff { job, until: Millis(5) }, "job_backed_off", None, None),
            (Event::AttemptLost { job, fence }, "attempt_lost", Some(1), None),
        ] {
            let shown = shown(&event);
            assert_eq!((shown.job, shown.kind.as_str()), (Some(JobId::from_u128(7)), kind));
            assert_eq!((shown.fence, shown.node.as_deref()), (fence, node), "{kind}");
        }
    }

    #[test]
    fn events_of_the_cluster_say_what_changed_without_any_record() {
        let node = NodeId(2);
        for (event, kind, node, detail) in [
            (Event::NodeDrained { node, draining: true }, "node_drained", Some("n2"), ""),
            (Event::NodeGuarded { node, level: DiskLevel::Low }, "node_guarded", Some("n2"), "disk low"),
            (Event::QueuePaused { queue: "q".into(), paused: false }, "queue_resumed", None, "queue q"),
            (Event::RootStaged(RootId([0xab; 32])), "root_staged", None, "ab"),
            (Event::VotersSet(3), "voters_set", None, "3 voters"),
        ] {
            let shown = shown(&event);
            assert_eq!((shown.kind.as_str(), shown.node.as_deref(), shown.job), (kind, node, None));
            assert!(shown.detail.starts_with(detail) && shown.detail.is_empty() == detail.is_empty(), "{shown:?}");
        }
    }
}
