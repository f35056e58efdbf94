//! The commands and records of erasures.

use quorla_ledger::{
    command::{Command, Request},
    cost::{Day, Spenders, SumKey, SumRecord},
    erasure::{BeginErasure, ErasureCommand, ErasureCounts, ErasureRecord, ErasureStep, Subject, Tombstone},
    files::FilesDigest,
    ids::{JobId, NodeId, Principal, TeamId},
    key::Message,
    tables,
    units::Millis,
};

use super::Golden;

#[test]
fn erasures_keep_their_bytes() {
    let mut golden = Golden::read("erasures_v4.hex", include_str!("erasures_v4.hex"));
    let id = JobId(1);
    let by = Principal([2; 32]);
    let counts = ErasureCounts { jobs: 3, archive_batches: 1, ..ErasureCounts::default() };
    let archive_batches = vec!["a".to_owned()];
    let customer = Subject::Customer { label: Some(("b".into(), "c".into())), key: Some("d".into()), cancels: true };
    golden.check("Subjects", &vec![Subject::Jobs(vec![id]), customer.clone()]);
    let request = Request { principal: by, id, key: None, team: TeamId::DEFAULT, trace: None };
    let begin =
        BeginErasure { request, asked: [4; 16], subject: customer, counts, archive_batches: archive_batches.clone() };
    let commands = [
        ErasureCommand::Begin(begin),
        ErasureCommand::Advance(id, ErasureStep::Finish),
        ErasureCommand::NoteScrub { node: NodeId(5), round: 6 },
        ErasureCommand::Expire { erasures: vec![id], tombstones: vec![[7; 16]] },
    ];
    // The numbers of the outer variants are pinned by the table of growth.
    golden.check("Commands", &commands.to_vec());
    assert_eq!(quorla_ledger::codec::encode_command(&Command::from(commands[1].clone()))[0], 4);
    let sets = vec![FilesDigest([8; 32])];
    let steps = vec![
        ErasureStep::Cancel(id),
        ErasureStep::Wait(vec![id]),
        ErasureStep::ReleaseSets { seen: 9, sets: sets.clone() },
        ErasureStep::MergeSums(vec![SumKey::head(Day(10), TeamId::DEFAULT)]),
        ErasureStep::RemoveJobs(vec![id]),
        ErasureStep::RemoveState { queue: "e".into(), function: "f".into(), key: "g".into() },
        ErasureStep::RemoveName("h".into()),
        ErasureStep::RemoveSets { seen: 11, sets },
    ];
    golden.check("Steps", &steps);
    let removed = Some((Millis(13), 14));
    let team = TeamId::DEFAULT;
    let record =
        ErasureRecord { id, team, by, began_at: Millis(12), counts, archive_batches, waits_for: vec![id], removed };
    golden.check("ErasureRecord", &record);
    golden.check(
        "Tombstone",
        &Tombstone { message: Message { job: id, key: [15; 16], digest: [16; 16] }, at: Millis(17) },
    );
    golden.check_bytes(
        "Keys",
        &[tables::erasure(id), tables::erasure_subject(id), tables::tombstone(&[18; 16])].concat(),
    );
    golden.finish();
}

#[test]
fn what_follows_the_data_of_a_customer_keeps_its_bytes() {
    let mut golden = Golden::read("erasures_v5.hex", include_str!("erasures_v5.hex"));
    golden.check("EraseEvents", &ErasureStep::EraseEvents(vec![4]));
    let spenders = Some(Spenders { common: Vec::new(), jobs: vec![JobId(2)] });
    golden.check("SumRecord", &SumRecord { spenders, ..SumRecord::default() });
    golden.finish();
}
