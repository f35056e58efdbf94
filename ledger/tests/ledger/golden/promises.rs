//! Promises of retention, and what came with the refusal of partial files and masked results.

use quorla_api::{FilesRef, JobFiles};
use quorla_ledger::{
    command::Command,
    history::HistoryCommand,
    ids::TeamId,
    promise::{Promises, Retainer, RetentionLimit, RetentionShare},
    run::Flaw,
    tables::Table,
    team::TeamRefusal,
};

use super::Golden;

#[test]
fn promises_keep_their_bytes() {
    let mut golden = Golden::read("promises_v5.hex", include_str!("promises_v5.hex"));
    let retainers = vec![Retainer { name: "q".into(), is_definition: true }];
    let share = RetentionShare { limit: RetentionLimit::FilesBytes, used: 2, max: 1, retainers };
    let promises = Promises { kept: vec![(RetentionLimit::Jobs, 3)], shares: vec![(TeamId(1), share.clone())] };
    golden.check("Record", &promises);
    golden.check("Command", &Command::from(HistoryCommand::NotePromises(promises)));
    golden.check("Refusal", &TeamRefusal::RetentionShareIsUsed(Box::new(share)));
    golden.check_bytes("Key", &Table::Promises.prefix());
    golden.check("Flaw", &Flaw::IsMasked);
    let set: FilesRef = "a".parse().unwrap();
    golden.check("Files", &JobFiles { set, under: None, partial: true });
    golden.finish();
}
