//! Commands, records and keys of published events.

use quorla_api::{EventRange, EventTopic, EventsReplayed, ReplayedEvent};
use quorla_ledger::{
    command::{Command, DefinitionCommand, Request},
    definition::DefinitionOutcome,
    ids::{JobId, Principal, TeamId},
    kept_event::{
        AwaitedEvent, EventReceipt, KeptEntry, KeptEvent, KeptHead, ReceiverPlace, ReplayKept, Topic, TopicCursor,
        TopicPass, TopicSpan,
    },
    tables,
    token::TokenLimits,
    units::{Bytes, Millis},
};

use super::Golden;

#[test]
fn kept_events_keep_their_bytes() {
    let mut golden = Golden::read("kept_events_v4.hex", include_str!("kept_events_v4.hex"));
    let job = JobId::from_parts(1, 2);
    let by = Principal([1; 32]);
    let team = TeamId(3);
    let of = EventTopic::new("paid", Some("A"));
    let topic = Topic { team, of: of.clone() };
    let request = Request { principal: by, id: job, key: None, team, trace: None };
    let range = EventRange { key: Some("A".into()), first: Some(4), until_ms: Some(5), ..EventRange::default() };
    let replay = ReplayKept {
        request,
        name: "d".into(),
        range: range.clone(),
        numbers: vec![4],
        next: Some(6),
        last: 7,
        seed: 8,
        again: false,
    };
    golden.check("Replay", &replay);
    golden.check(
        "Pass",
        &TopicPass {
            topic: topic.clone(),
            after: Some(ReceiverPlace { requester: job, order: 4, step: job }),
            repeats: true,
        },
    );
    let commands = [
        DefinitionCommand::ReplayEvents(Box::new(replay)),
        DefinitionCommand::WakeReceivers(topic.clone()),
        DefinitionCommand::ExpireKeptEvents { team, entries: vec![(4, None), (4, Some(job))] },
    ];
    golden.check("Commands", &commands.map(Command::from).to_vec());
    let runs = vec![ReplayedEvent { number: 4, job_id: Some(job) }];
    let replayed = EventsReplayed { runs, left_out: vec![5], next: Some(range), handled: Vec::new() };
    golden.check("Replayed", &DefinitionOutcome::Replayed(Box::new(replayed)));
    let limits = Some(TokenLimits { queues: vec!["q".into()], ..TokenLimits::default() });
    let event = KeptEvent {
        number: 4,
        topic: of.clone(),
        position: 2,
        at: Millis(5),
        by,
        limits,
        from: Some("d".into()),
        input_bytes: Bytes(6),
        handled_by: [].into(),
        publisher: None,
        is_erased: false,
    };
    golden.check("Entries", &vec![KeptEntry::Event(Box::new(event)), KeptEntry::Cursor(of.clone())]);
    golden.check("Head", &KeptHead { team, last: 4, bytes: Bytes(5) });
    golden.check("Span", &TopicSpan { first: 2, next: 3 });
    golden.check("Cursor", &TopicCursor { next: 3, number: 4, returned: [2].into() });
    let receipt = Some(EventReceipt { reader: job, position: 2, is_given_back: true, event: None });
    golden.check("Awaited", &AwaitedEvent { topic: of, receipt });
    for (name, key) in [
        ("KeyOfSpan", tables::topic_span(&topic)),
        ("KeyOfPosition", tables::topic_position(&topic, 2)),
        ("KeyOfInput", tables::kept_input(&topic, 2)),
        ("KeyOfCursor", tables::topic_cursor(&topic, job)),
        ("KeyOfPass", tables::topic_pass(&topic)),
        ("KeyOfHead", tables::kept_head(team)),
        ("KeyOfEntry", tables::kept_entry(team, 4, Some(job))),
    ] {
        golden.check_bytes(name, &key);
    }
    golden.finish();
}
