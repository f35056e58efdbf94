//! Commands, records and replies of file sets.

use quorla_ledger::{
    command::{Command, Request},
    files::{
        BeginUpload, FilesCommand, FilesDigest, FilesHead, FilesNameChange, FilesOutcome, FilesRef, FilesRefusal,
        NameRecord, NameVersion, OutputRecord, Owner, Saved, SetCount, SetRecord, SetSize,
    },
    ids::{Fence, Principal, TeamId},
    record::Stored,
    tables,
    units::{Bytes, Millis},
};

use super::{Golden, commands::job};

const SET: FilesDigest = FilesDigest([5; 32]);
const BY: Principal = Principal([6; 32]);
const SIZE: SetSize = SetSize { bytes: Bytes(1), stored: Bytes(2), entries: 3 };

#[test]
fn file_sets_keep_their_bytes() {
    let mut golden = Golden::read("files_v3.hex", include_str!("files_v3.hex"));
    let digest = SET;
    let job = job();
    let fence = Fence(4);
    let request = Request { principal: BY, id: job, key: None, team: TeamId::DEFAULT, trace: None };
    let commands = [
        FilesCommand::Keep(TeamId::DEFAULT, digest),
        FilesCommand::Begin(BeginUpload { digest, size: SIZE, owner: Owner::Job(job), bytes_max: Bytes(300) }),
        FilesCommand::Commit { digest, number: 7, owner: Owner::Output { job, fence, is_final: true } },
        FilesCommand::ChangeName { request, name: "a".into(), change: FilesNameChange::Rollback(Some(2)) },
        FilesCommand::Expire { seen: 8, sets: vec![digest] },
        FilesCommand::ExpireOutput(vec![(job, fence)]),
        FilesCommand::Hold(Millis(9)),
        FilesCommand::HoldForSchedule(Millis(9)),
        FilesCommand::KeepFor(TeamId::DEFAULT, digest, Millis(9)),
    ];
    golden.check("Commands", &commands);
    golden.check("Command", &Command::from(FilesCommand::Hold(Millis(9))));
    let at = Millis(9);
    let set = SetRecord {
        digest,
        number: 7,
        size: SIZE,
        charged: Some(BY),
        committed_at: Some(at),
        offered_at: Millis(10),
        stamp: 11,
    };
    let version = NameVersion { version: 2, digest, size: SIZE, at, by: BY, rollback_to: Some(1) };
    let files = SetCount { sets: 3, bytes: Bytes(4) };
    let output = SetCount { sets: 5, bytes: Bytes(6) };
    let head = FilesHead {
        number: 1,
        revision: 2,
        files,
        output,
        names: 7,
        held_until: Millis(8),
        held_for_schedule_until: at,
        holds: Vec::new(),
    };
    golden.check("Set", &Stored::V1(set));
    golden.check("Head", &Stored::V1(head));
    golden.check(
        "Name",
        &Stored::V1(NameRecord {
            name: "a".into(),
            versions: vec![version],
            given: Vec::new(),
            has_separate_home: false,
        }),
    );
    golden.check("Output", &Stored::V1(OutputRecord { job, fence, digest, at, is_final: true }));
    golden.check("Saved", &Saved { files: Some(digest), result_sets: vec![digest], ..Saved::default() });
    golden.check("Named", &FilesOutcome::Named(Box::new(version)));
    let name = FilesRef::Name { name: "a".into(), version: Some(2) };
    golden.check("Refusals", &[FilesRefusal::IsUnknown(name), FilesRefusal::NoEarlierVersion]);
    golden.check("Image", &"a:1".parse::<quorla_api::ImageRef>().unwrap());
    golden.check("Networks", &[quorla_api::Network::Host, quorla_api::Network::None]);
    golden.check("NoSandbox", &quorla_ledger::outcome::StartFailure::Sandbox);
    golden.check_bytes("KeyOfSet", &tables::file_set(digest));
    golden.check_bytes("KeyOfName", &tables::files_name(TeamId::DEFAULT, "a"));
    golden.check_bytes("KeyOfCharged", &tables::files_charged(BY));
    golden.check_bytes("KeyOfOutput", &tables::saved_output(job, fence));
    golden.check_bytes("KeyOfHead", &tables::Table::FilesHead.prefix());
    golden.finish();
}

#[test]
fn removed_files_and_warnings_keep_their_bytes() {
    let mut golden = Golden::read("saves_v4.hex", include_str!("saves_v4.hex"));
    golden.check("SavedWithWarnings", &Saved { removed: Some(SET), warnings: vec!["w".into()], ..Saved::default() });
    let from = quorla_api::FilesFrom { step: "s".into(), layer: 1, removed: vec![SET], builds_on: vec![2] };
    golden.check("FilesFrom", &from);
    golden.finish();
}

#[test]
fn holds_and_notes_of_backups_keep_their_bytes() {
    let mut golden = Golden::read("backups_v4.hex", include_str!("backups_v4.hex"));
    let note = quorla_ledger::files::BackupNote { at: Millis(8), bytes: Bytes(9) };
    golden.check("Commands", &[FilesCommand::HoldForBackup(7, Millis(9)), FilesCommand::NoteBackup(note)]);
    golden.check("Head", &Stored::V1(FilesHead { holds: vec![(7, Millis(9))], ..FilesHead::default() }));
    golden.finish();
}
