//! Samples of what clean-up, local steps and shaped failures have added.

use quorla_client::growth::Sample;
use quorla_client::{
    AwaitSteps, JobFailure, JobId, LeaveOutSteps, RecordedStep, ReplayPage, RequestId, StepPage, StepReply,
    StepRequest, StepRun, StepsLeftOut, WorkerRequest,
};
use quorla_ledger::array::TaskRecord;
use quorla_ledger::command::{Request, RequestStep, RetryFrom, StepTerms};
use quorla_ledger::ids::{Fence, Principal, TeamId};
use quorla_ledger::outcome::Tails;
use quorla_ledger::record::{JobExtras, JobState};
use quorla_ledger::step::{Flow, ListNotes, Occasion, Reopening, Requester, StepList, StepMarks, StepRecord};
use quorla_ledger::units::{Bytes, Millis};
use quorla_node::answer::convert;
use serde_json::{from_value, json};

pub(super) fn samples() -> Vec<Box<dyn Sample>> {
    let job = JobId::from_parts(1, 1);
    let run = json!({"Run": {"step_id": job, "requester": job, "fence": 1, "count": 0, "job": {"command": ["a"]},
        "timeout_ms": 0, "when": "end"}});
    let view = json!({"id": job, "name": "a", "command": [], "state": "queued", "queue": "q", "priority": 50, "labels": {},
        "submitted_ms": 1, "attempts_total": 0, "attempts": []});
    let name = String::from("a");
    let input = [0; 16];
    let request = Request { principal: Principal([0; 32]), id: job, key: None, team: TeamId::DEFAULT, trace: None };
    let voided = vec![Reopening { from: 1, fence: Fence(1) }];
    vec![
        Box::new(RetryFrom { from_step: Some(1), ..RetryFrom::new(request, job, 0) }),
        Box::new(StepPage { steps: Vec::new(), next: None, order: Some("a".into()) }),
        Box::new(Flow { repeats_unknown: true, ..Flow::default() }),
        Box::new(StepTerms { keeps_failure: true, ..StepTerms::default() }),
        Box::new(Occasion::Announced),
        Box::new(ListNotes { voided, ..ListNotes::default() }),
        Box::new(StepMarks { is_undone: true, ..StepMarks::default() }),
        Box::new(from_value::<StepRequest>(run).unwrap()),
        Box::new(from_value::<StepRun>(json!({"job": view, "must_wait": false, "replayed": true})).unwrap()),
        Box::new(AwaitSteps { requester: job, fence: 1, steps: Vec::new(), any: true }),
        Box::new(StepRequest::LeaveOut(LeaveOutSteps { requester: job, fence: 1, unused: Vec::new(), before: None })),
        Box::new(WorkerRequest::Renew(RequestId::from_u128(1))),
        Box::new(StepReply::LeaveOut(StepsLeftOut { left_out: Vec::new(), stop: None })),
        Box::new(Tails { failure: Some(Box::new(JobFailure::default())), ..Tails::default() }),
        Box::new(JobExtras { flow: Some(Box::default()), ..JobExtras::default() }),
        Box::new(StepList { holder: job, steps: 1, bytes: Bytes(0), expires: false, notes: Some(Box::default()) }),
        Box::new(ListNotes { order_bytes: Some(1), ..ListNotes::default() }),
        Box::new(ReplayPage { order: Some(String::new()), ..ReplayPage::default() }),
        Box::new(
            from_value::<RecordedStep>(json!({"number": 0, "name": "a", "count": 0, "job": job, "ended_ms": 1}))
                .unwrap(),
        ),
        Box::new(TaskRecord { is_suspect: true, ..TaskRecord::fresh(JobState::Queued { since: Millis(1) }, 1) }),
        Box::new(StepRecord {
            name: name.clone(),
            count: 0,
            input,
            job,
            requester: job,
            failed_attempts: 0,
            marks: Some(StepMarks::default()),
        }),
        Box::new(RequestStep {
            request: Request { principal: Principal([0; 32]), id: job, key: None, team: TeamId::DEFAULT, trace: None },
            requester: Requester { job, fence: Fence(1) },
            name,
            count: 0,
            input,
            spec: convert::spec(super::job()),
            seed: 0,
            question: None,
            terms: Some(Box::default()),
        }),
    ]
}
