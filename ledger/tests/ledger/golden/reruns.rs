//! What keeps a retry or a replay from running another thing than was meant.

use quorla_api::{EventRange, EventTopic, EventsReplayed, RetryOptions};
use quorla_ledger::{
    command::RetryFrom,
    definition::{Cause, Origin},
    ids::{JobId, Principal},
    kept_event::{KeptEvent, ReplayKept},
    run::{Flaw, StepFault},
    tables,
    units::{Bytes, Millis},
};

use super::{Golden, commands::job, definitions::request};

#[test]
fn options_of_retries_and_handled_events_keep_their_bytes() {
    let mut golden = Golden::read("reruns_v5.hex", include_str!("reruns_v5.hex"));
    let options = RetryOptions { latest: true, ignore_after: false, rerun_failures: true, budget: None };
    golden.check("RetryFrom", &RetryFrom { options, ..RetryFrom::new(request(), job(), 7) });
    golden.check_bytes("KeyOfRetry", &tables::newest_retry(job()));
    let origin = Origin { event_number: Some(4), default_due_ms: Some(9), ..Origin::new("d", 2, Cause::Manual) };
    golden.check("Origin", &origin);
    golden.check("StepFault", &StepFault { source: 1, flaw: Flaw::ItemWouldBeCode });
    let replay = ReplayKept {
        request: request(),
        name: "d".into(),
        range: EventRange::default(),
        numbers: vec![4],
        next: None,
        last: 7,
        seed: 8,
        again: true,
    };
    golden.check("Replay", &replay);
    golden.check("Replayed", &EventsReplayed { handled: vec![4], ..EventsReplayed::default() });
    let event = KeptEvent {
        number: 4,
        topic: EventTopic::new("paid", None),
        position: 2,
        at: Millis(5),
        by: Principal([1; 32]),
        limits: None,
        from: None,
        input_bytes: Bytes(6),
        handled_by: [("d".to_owned(), 2)].into(),
        publisher: Some(JobId(7)),
        is_erased: true,
    };
    golden.check("Event", &event);
    golden.finish();
}
