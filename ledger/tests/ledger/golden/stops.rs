//! What keeps a replay or a retry from repeating an effect.

use quorla_api::ReceivedEvent;
use quorla_ledger::{
    array::{ArrayRecord, TaskRecord},
    command::{BeginGeneration, Command, RecordOrder},
    cost::JobSpending,
    ids::{Fence, JobId, NodeKey, StorageId},
    kept_event::EventReceipt,
    record::{JobExtras, JobState, LastRestore, MetaRecord, Stored},
    step::{Flow, ListNotes, Requester, StepMarks},
    units::Millis,
};

use super::{Golden, arrays, records};

#[test]
fn kept_failures_and_restores_keep_their_bytes() {
    let mut golden = Golden::read("stops_v5.hex", include_str!("stops_v5.hex"));
    let requester = Requester { job: JobId(2), fence: Fence(3) };
    let order = RecordOrder { requester, offset: 0, text: String::new(), cancel: Vec::new(), keep: vec![JobId(4)] };
    golden.check("RecordOrder", &Command::RecordOrder(order));
    golden.check("ListNotes", &ListNotes { has_reused_turns: true, ..ListNotes::default() });
    let marks = StepMarks {
        kept_failure: Some(JobId(2)),
        keeps_failure: true,
        undo_retry: Some(JobId(3)),
        ..StepMarks::default()
    };
    golden.check("StepMarks", &marks);
    golden.check("Flow", &Flow { reruns_before: Some(Fence(3)), ..Flow::default() });
    let event = Some(ReceivedEvent { at_ms: 4, number: 5 });
    golden.check("EventReceipt", &EventReceipt { reader: JobId(2), position: 3, is_given_back: false, event });
    golden.check("JobSpending", &JobSpending { passed_to: Some(JobId(2)), ..JobSpending::default() });
    let begin = BeginGeneration {
        node: NodeKey([2; 32]),
        name: "a".into(),
        storage: StorageId(9),
        above: 3,
        root: None,
        restored_at: Some(Millis(7)),
    };
    golden.check("BeginGeneration", &begin);
    let restore = Some(LastRestore { at: Millis(7), order: 8, generation: 2 });
    golden.check("Meta", &Stored::V1(MetaRecord { restore, ..records::meta() }));
    golden.check("JobExtras", &JobExtras { settled_in: 2, ..JobExtras::default() });
    let task = TaskRecord::fresh(JobState::Queued { since: Millis(9) }, 8);
    golden.check("TaskRecord", &TaskRecord { settled_in: 2, ..task });
    golden.check("Array", &Stored::V1(ArrayRecord { run: Some(JobId(3)), runs_once: true, ..arrays::record() }));
    golden.finish();
}
