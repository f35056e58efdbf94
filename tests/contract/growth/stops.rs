//! Samples of what came with stops, kept failures, and retries that continue their jobs.

use quorla_client::growth::Sample;
use quorla_client::{
    ChangeJobs, JobChange, JobId, LeaveOutSteps, ListQuery, NextEffect, ReceivedEvent, RecordOrder, RequestId,
    StepsLeftOut,
};
use quorla_ledger::command::{self, BeginGeneration};
use quorla_ledger::cost::{JobSpending, Spenders, SumRecord};
use quorla_ledger::erasure::ErasureStep;
use quorla_ledger::ids::{Fence, NodeKey, StorageId};
use quorla_ledger::kept_event::EventReceipt;
use quorla_ledger::step::Requester;
use quorla_ledger::units::Millis;

pub(super) fn samples() -> Vec<Box<dyn Sample>> {
    let job = JobId::from_parts(1, 1);
    let requester = Requester { job, fence: Fence(1) };
    let event = Some(ReceivedEvent { at_ms: 1, number: 1 });
    vec![
        Box::new(LeaveOutSteps { requester: job, fence: 1, unused: Vec::new(), before: Some(NextEffect::default()) }),
        Box::new(quorla_client::FunctionDescription { trials: true, ..quorla_client::FunctionDescription::new("f") }),
        Box::new(StepsLeftOut { left_out: Vec::new(), stop: Some(job) }),
        Box::new(RecordOrder {
            requester: job,
            fence: 1,
            offset: 0,
            text: String::new(),
            cancel: Vec::new(),
            required: false,
            keep: vec![job],
        }),
        Box::new(command::RecordOrder {
            requester,
            offset: 0,
            text: String::new(),
            cancel: Vec::new(),
            keep: vec![job],
        }),
        Box::new(ChangeJobs {
            request_id: RequestId::from_u128(1),
            change: JobChange::Retry,
            filter: ListQuery::default(),
            dry_run: false,
            idempotency_key: None,
            rerun_failures: true,
        }),
        Box::new(EventReceipt { reader: job, position: 1, is_given_back: false, event }),
        Box::new(JobSpending { passed_to: Some(job), ..JobSpending::default() }),
        Box::new(SumRecord {
            spenders: Some(Spenders { common: Vec::new(), jobs: vec![job] }),
            ..SumRecord::default()
        }),
        Box::new(ErasureStep::EraseEvents(vec![1])),
        Box::new(BeginGeneration {
            node: NodeKey([1; 32]),
            name: "a".to_owned(),
            storage: StorageId(1),
            above: 0,
            root: None,
            restored_at: Some(Millis(1)),
        }),
    ]
}
