//! Records of steps that were called off, of undos that have failed, of retries from a step, and of requests that a job repeats.

use quorla_ledger::{
    command::{RetryFrom, StepTerms},
    ids::{Fence, Principal, TeamId},
    record::{JobExtras, RequestRecord, Stored},
    reply::Reply,
    step::{CalledOff, EarlierSteps, FailedUndo, Occasion, Reopening},
    tables,
    units::Millis,
};

use super::{Golden, commands::job, definitions::request};

#[test]
fn failed_undos_and_retries_from_a_step_keep_their_bytes() {
    let mut golden = Golden::read("undos_v4.hex", include_str!("undos_v4.hex"));
    let failed = FailedUndo {
        job: job(),
        team: TeamId::DEFAULT,
        queue: "q".into(),
        at: Millis(300),
        step_name: "book".into(),
        step_job: job(),
        list: job(),
        number: 7,
        is_unknown: true,
    };
    golden.check("FailedUndo", &failed);
    golden.check_bytes("KeyOfFailedUndo", &tables::failed_undo(job()));
    golden.check("CalledOff", &CalledOff { until: Millis(300), is_replaced: true });
    golden.check("EarlierSteps", &EarlierSteps { list: Some(job()), is_complete: true });
    golden.check("Announced", &Occasion::Announced);
    golden.check("Voided", &vec![Reopening { from: 7, fence: Fence(300) }]);
    let from = Some("a".to_owned());
    golden.check("RetryFrom", &RetryFrom { from, from_step: Some(2), ..RetryFrom::new(request(), job(), 7) });
    let request = RequestRecord {
        principal: Principal([5; 32]),
        digest: [6; 16],
        key: Some([7; 16]),
        reply: Reply::Cancelled,
        kept_for: Some(job()),
    };
    golden.check("RequestKeptForJob", &Stored::V1(request));
    golden.check("KeepsFailure", &StepTerms { keeps_failure: true, ..StepTerms::default() });
    golden.check("BudgetWaits", &JobExtras { budget_waits: 3, ..JobExtras::default() });
    golden.finish();
}
