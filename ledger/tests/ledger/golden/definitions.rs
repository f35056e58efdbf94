//! Commands, replies and records of definitions and their runs.

use quorla_api::{DefinitionChange, EventRun, ResultTest};
use quorla_ledger::{
    command::{DefinitionCommand, Delivery, Due, FirstDue, Publish, Request, RetryFrom},
    definition::{
        Cause, ClusterEvent, ClusterEventPage, DefinitionOutcome, DefinitionRecord, DefinitionRefusal, EventPublished,
        NoteRecord, Noted, Origin, RunRecord, SkipReason, Template, Trigger, VersionRecord,
    },
    ids::TeamId,
    outcome::StopCause,
    record::{Pause, Stored},
    run::{Condition, RunProgress, RunStepState, Skip, StepProgress, StepTasks},
    units::{Bytes, Millis},
};

use super::{Golden, commands::job};
use crate::{
    build::ALICE,
    definitions::{each_second, template},
    runs::in_order,
};

#[test]
fn definitions_keep_their_bytes() {
    let mut golden = Golden::read("definitions_v2.hex", include_str!("definitions_v2.hex"));
    golden.check("Commands", &commands());
    check_replies(&mut golden);
    check_records(&mut golden);
    golden.finish();
}

#[test]
fn conditional_versions_keep_their_bytes() {
    let mut golden = Golden::read("definitions_v3.hex", include_str!("definitions_v3.hex"));
    let template = Box::new(template("d", None));
    let apply = DefinitionCommand::Apply { request: request(), template, first_due: None, if_version: Some(2) };
    golden.check("Apply", &apply);
    golden.check("VersionDiffers", &DefinitionRefusal::VersionDiffers { expected: 2, current: 3 });
    golden.finish();
}

pub(super) fn origin() -> Origin {
    Origin { run: Some(job()), ..Origin::new("d", 2, Cause::Schedule { due_ms: 9 }) }
}

pub(super) fn progress() -> RunProgress {
    let step = StepProgress {
        state: RunStepState::Skipped,
        job: Some(job()),
        condition_holds: true,
        is_stopped: false,
        has_run: true,
        skipped: Some(Skip::ConditionIsFalse),
        fault: None,
    };
    RunProgress { steps: vec![step], stop: Some(StopCause::Cancel), stops_all: true, advance_at: Some(Millis(9)) }
}

fn pipeline() -> Template {
    let mut plan = in_order(&["a", "b"]);
    plan[1].tasks = Some(StepTasks { first: 1, last: 300, running_max: Some(2) });
    plan[1].condition =
        Some(Condition { step: "a".into(), field: Some("f".into()), test: ResultTest::Contains("x".into()) });
    Template { plan, ..template("d", Some(Trigger::Schedule(each_second()))) }
}

pub(super) fn request() -> Request {
    Request { principal: ALICE, id: job(), key: None, team: TeamId::DEFAULT, trace: None }
}

fn commands() -> Vec<DefinitionCommand> {
    let first_due = Some(FirstDue { schedule: each_second(), at: Some(Millis(9)) });
    let change = DefinitionChange::Rollback { to: Some(3) };
    let due = Due {
        name: "d".into(),
        version: 2,
        due: Millis(3),
        last_missed: Some(Millis(4)),
        run: Some(Millis(5)),
        next: None,
        team: TeamId::DEFAULT,
    };
    vec![
        DefinitionCommand::Apply { request: request(), template: Box::new(pipeline()), first_due, if_version: None },
        DefinitionCommand::Change { request: request(), name: "d".into(), change, first_due: None, if_version: None },
        DefinitionCommand::Start { request: request(), name: "d".into(), input: Some(vec![1]), seed: 7, options: None },
        DefinitionCommand::Retry(RetryFrom { from: Some("a".into()), ..RetryFrom::new(request(), job(), 7) }),
        DefinitionCommand::Publish(Publish {
            request: request(),
            event: "e".into(),
            input: vec![1],
            from: None,
            seed: 7,
            key: None,
        }),
        DefinitionCommand::Deliver(Delivery {
            large_input: None,
            name: "d".into(),
            id: Some("i".into()),
            event: None,
            input: vec![1],
            seed: 7,
            team: TeamId::DEFAULT,
            trace: None,
            publishes: None,
        }),
        DefinitionCommand::NoteDropped {
            name: "d".into(),
            reason: SkipReason::BodyIsTooLarge,
            more: 0,
            team: TeamId::DEFAULT,
        },
        DefinitionCommand::FireSchedules { dues: vec![due], seed: 7 },
        DefinitionCommand::AdvanceRun { run: job() },
        DefinitionCommand::DeliverClusterEvents,
        DefinitionCommand::ExpireDeliveries { deliveries: vec![(Millis(9), [5; 16])] },
    ]
}

fn check_replies(golden: &mut Golden) {
    let published =
        EventPublished { runs: vec![EventRun { definition: "d".into(), job_id: job() }], ..EventPublished::default() };
    let applied = DefinitionOutcome::Applied { version: 2, changed: true };
    golden.check("Outcomes", &[applied, DefinitionOutcome::Published(Box::new(published)), DefinitionOutcome::Done]);
    let refusals = [
        DefinitionRefusal::IsUnknown,
        DefinitionRefusal::IsPaused,
        DefinitionRefusal::IsInvalid,
        DefinitionRefusal::HasChanged,
        DefinitionRefusal::VersionIsUnknown,
        DefinitionRefusal::AreExhausted,
        DefinitionRefusal::ReadersAreExhausted,
        DefinitionRefusal::StepIsUnknown { steps: vec!["a".into()] },
        DefinitionRefusal::StepHasRun { step: "a".into() },
    ];
    golden.check("Refusals", &refusals);
    golden.check("RunWasRetried", &DefinitionRefusal::RunWasRetried { by: quorla_api::JobId(3) });
}

fn check_records(golden: &mut Golden) {
    let record = DefinitionRecord {
        name: "d".into(),
        version: 2,
        on: Some(Trigger::Event("e".into())),
        paused: Some(Pause { by: ALICE, since: Millis(3), reason: None }),
        next_due: Some(Millis(5)),
        last_due: Some(Millis(4)),
        last_scheduled: Some(job()),
        notes: 6,
        bytes: Bytes(300),
        ..DefinitionRecord::default()
    };
    golden.check("Definition", &Stored::V1(record));
    golden.check("Version", &Stored::V1(VersionRecord { at: Millis(9), by: ALICE, template: pipeline() }));
    let notes = [
        Noted::Applied { version: 2, rollback_to: Some(1) },
        Noted::Paused,
        Noted::Resumed,
        Noted::Skipped { first_due_ms: 3, last_due_ms: 4, reason: SkipReason::RunIsWaiting },
        Noted::Dropped(SkipReason::Paused),
    ];
    golden.check("Notes", &notes.map(|what| Stored::V1(NoteRecord { at: Millis(9), by: None, count: 2, what })));
    golden.check(
        "Causes",
        &[Cause::Manual, Cause::Hook { delivery: Some("i".into()), event: None }, Cause::Event("e".into())],
    );
    golden.check("Run", &Stored::V1(RunRecord { job: job(), retried_by: Some(job()) }));
    let events = [ClusterEvent::JobFailed, ClusterEvent::NodeLost].map(|event| (event, "{}".to_owned())).to_vec();
    golden.check("ClusterEvents", &Stored::V1(ClusterEventPage { number: 300, events, teams: Vec::new() }));
}
