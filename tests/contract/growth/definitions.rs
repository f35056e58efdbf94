//! Samples of what definitions, their runs and their health have gained since release 0.2.0.

use quorla_client::growth::Sample;
use quorla_client::{
    Cause, ClusterEvent, Definition, DefinitionHistory, DefinitionRequest, DefinitionSummary, EventPublished, JobId,
    JobSummary, Origin, ReadLevel, RemoveSecret, SecretChanged, SkipReason, StartRun, StuckReason,
};
use quorla_ledger::command::{DefinitionCommand, Request};
use quorla_ledger::definition::{DefinitionRecord, DefinitionRefusal, Template};
use quorla_ledger::event::Event;
use quorla_ledger::ids::{Principal, TeamId};
use quorla_ledger::run::{PlannedStep, Skip, StepProgress};
use quorla_ledger::units::Millis;

fn read<T: Sample + serde::de::DeserializeOwned + 'static>(json: &str) -> Box<dyn Sample> {
    Box::new(serde_json::from_str::<T>(&json.replace("ID", "\"04hmasw9nf6yy093-01hf7yat00\"")).unwrap())
}

pub(super) fn samples() -> Vec<Box<dyn Sample>> {
    let history = r#"{"runs": [], "notes": [], "expired_runs": [{"version": 1, "cause": "manual", "job": {"id": ID,
        "name": "d", "state": "failed", "queue": "q", "priority": 50, "submitted_ms": 1, "attempts": 1, "paused": false}}]}"#;
    let step = r#"{"state": "failed", "condition_holds": false, "is_stopped": false, "has_run": false,
        "fault": {"source": 0, "flaw": "IsCut"}}"#;
    let request = Request {
        principal: Principal([1; 32]),
        id: JobId::from_parts(1, 1),
        key: None,
        team: TeamId::DEFAULT,
        trace: None,
    };
    let mut samples: Vec<Box<dyn Sample>> = vec![
        Box::new(ClusterEvent::ScheduleSkipped),
        Box::new(SkipReason::PublisherIsLimited),
        read::<quorla_client::DefinitionApplied>(
            r#"{"name": "d", "version": 1, "changed": true, "warnings": [], "update": ID}"#,
        ),
        Box::new(StuckReason::RunsAreSkipped),
        Box::new(Event::JobRestarting(JobId::from_parts(1, 1))),
        Box::new(DefinitionRecord { succeeded_at: Some(Millis(1)), ..DefinitionRecord::default() }),
        Box::new(EventPublished { left_out: vec!["d".into()], ..EventPublished::default() }),
        read::<DefinitionHistory>(history),
        Box::new(quorla_client::RunStepView {
            cost: Some(Box::default()),
            ..serde_json::from_str(r#"{"name": "s", "state": "pending"}"#).unwrap()
        }),
        read::<DefinitionSummary>(r#"{"name": "d", "version": 1, "last_run_is_expired": true}"#),
        read::<RemoveSecret>(r#"{"request_id": ID, "name": "s", "dry_run": true}"#),
        read::<SecretChanged>(r#"{"name": "s", "version": 1, "used_by": ["the definition d"]}"#),
        read::<StepProgress>(step),
        Box::new(Skip::NoData),
        read::<quorla_client::ApplyDefinition>(
            r#"{"request_id": ID, "definition": {"name": "d"}, "dry_run": false, "if_version": 0}"#,
        ),
        Box::new(DefinitionCommand::Apply {
            request: request.clone(),
            template: Box::new(Template {
                definition: Definition::new("d", super::job()),
                spec: super::convert::spec(super::job()),
                plan: Vec::new(),
            }),
            first_due: None,
            if_version: Some(1),
        }),
        Box::new(DefinitionRefusal::VersionDiffers { expected: 1, current: 2 }),
        Box::new(quorla_client::ListQuery { without_steps: true, ..Default::default() }),
        Box::new(PlannedStep {
            output: Some(Box::default()),
            ..PlannedStep::new("s".into(), super::convert::spec(super::job()))
        }),
        Box::new(DefinitionCommand::Start {
            request,
            name: "d".into(),
            input: None,
            seed: 0,
            options: Some(Box::default()),
        }),
    ];
    samples.extend(of_starts());
    samples.extend(of_repeats());
    samples
}

/// What runs a job or an event again, and what tells a person to do so.
fn of_repeats() -> Vec<Box<dyn Sample>> {
    let job = r#"{"id": ID, "name": "a", "command": [], "state": "failed", "queue": "q", "priority": 50, "labels": {},
        "submitted_ms": 1, "attempts_total": 0, "attempts": []}"#;
    let explanation = r#"{"job": JOB, "why": "", "now_ms": 1, "overtaken": 0, "nodes": [], "deadlines": [],
        "diagnosis": {"job": ID}}"#;
    let id = JobId::from_parts(1, 1);
    let by = Principal([1; 32]);
    vec![
        read::<quorla_client::JobExplanation>(&explanation.replace("JOB", job)),
        read::<quorla_client::ChangeDefinition>(
            r#"{"request_id": ID, "name": "d", "change": "Resume", "if_version": 1}"#,
        ),
        read::<quorla_client::ChangeState>(
            r#"{"request_id": ID, "of": {"queue": "q", "function": "f", "key": "k"}, "if_version": 1}"#,
        ),
        Box::new(DefinitionCommand::Change {
            request: Request { principal: by, id, key: None, team: TeamId::DEFAULT, trace: None },
            name: "d".into(),
            change: quorla_client::DefinitionChange::Resume,
            first_due: None,
            if_version: Some(1),
        }),
        Box::new(quorla_client::OverviewRequest::StuckLike { job: id, read: ReadLevel::Stale }),
        Box::new(quorla_client::OverviewReply::StuckLike(vec![id])),
        read::<quorla_client::RetryRun>(r#"{"job_id": ID, "of": ID, "options": {"latest": true}}"#),
        read::<quorla_client::ReplayEvents>(
            r#"{"request_id": ID, "definition": "d", "range": {}, "dry_run": false, "again": true}"#,
        ),
        Box::new(quorla_client::EventsReplayed { handled: vec![1], ..Default::default() }),
        Box::new(quorla_ledger::run::Flaw::ItemWouldBeCode),
        Box::new(quorla_ledger::kept_event::ReplayKept {
            request: Request { principal: by, id, key: None, team: TeamId::DEFAULT, trace: None },
            name: "d".into(),
            range: quorla_client::EventRange::default(),
            numbers: Vec::new(),
            next: None,
            last: 1,
            seed: 0,
            again: true,
        }),
        Box::new(quorla_ledger::kept_event::KeptEvent {
            number: 1,
            topic: quorla_client::EventTopic::new("paid", None),
            position: 0,
            at: Millis(1),
            by,
            limits: None,
            from: None,
            input_bytes: quorla_ledger::units::Bytes(0),
            handled_by: [("d".to_owned(), 1)].into(),
            publisher: None,
            is_erased: true,
        }),
    ]
}

/// What starts a run, and what the run says of that.
fn of_starts() -> Vec<Box<dyn Sample>> {
    vec![
        Box::new(DefinitionRequest::Between {
            name: "d".into(),
            from: "a".into(),
            to: "b".into(),
            read: ReadLevel::Stale,
        }),
        Box::new(Origin {
            timezone: Some("UTC".into()),
            event_key: Some("k".into()),
            ..Origin::new("d", 1, Cause::Manual)
        }),
        Box::new(quorla_client::PublishEvent {
            request_id: quorla_client::RequestId::from_u128(1),
            event: "built".to_owned(),
            input: "".into(),
            from: None,
            idempotency_key: None,
            traceparent: "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01".parse().ok(),
            key: None,
        }),
        Box::new(StartRun {
            due: Some("2027-01-31".into()),
            ..StartRun::new(JobId::from_parts(1, 1), "d".into(), None, None)
        }),
        read::<Definition>(
            r#"{"name": "d", "params": {"a": "b"}, "steps": [{"name": "s", "job": {}, "running_max": 1}]}"#,
        ),
        read::<JobSummary>(
            r#"{"id": ID, "name": "d", "state": "failed", "queue": "q", "priority": 50, "submitted_ms": 1, "attempts": 1,
            "paused": false, "due": "2027-01-31T02:30:00+01:00"}"#,
        ),
    ]
}
