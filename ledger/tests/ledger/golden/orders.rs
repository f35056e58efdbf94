//! Commands and records of the order of steps, and of calls that may kill their workers.

use quorla_ledger::{
    array::TaskRecord,
    command::{Command, RecordOrder},
    ids::Fence,
    record::JobState,
    reply::Rejection,
    spec::Demand,
    step::{ListNotes, Requester},
    tables,
    units::Millis,
};

use super::{Golden, commands::job};

#[test]
fn orders_and_suspects_keep_their_bytes() {
    let mut golden = Golden::read("orders_v4.hex", include_str!("orders_v4.hex"));
    let requester = Requester { job: job(), fence: Fence(300) };
    let order = RecordOrder { requester, offset: 7, text: "=a ".into(), cancel: vec![job()], keep: Vec::new() };
    golden.check("RecordOrder", &Command::RecordOrder(order));
    golden.check("ListNotes", &ListNotes { order_bytes: Some(300), ..ListNotes::default() });
    golden.check_bytes("StepOrders", &tables::step_order(job(), 0x0102));
    golden.check("Demand", &Demand { is_suspect: true, ..Demand::default() });
    let task = TaskRecord::fresh(JobState::Queued { since: Millis(9) }, 8);
    golden.check("TaskRecord", &TaskRecord { is_suspect: true, ..task });
    golden.check("RunsSuspect", &Rejection::RunsSuspect);
    golden.finish();
}
