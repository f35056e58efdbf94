//! Samples of what came with promises of retention, and with the refusal of partial files and masked results.

use quorla_client::growth::Sample;
use quorla_client::{FilesDigest, FilesRef, JobFiles, RetentionLimit, RetentionShare, TeamView};
use quorla_ledger::history::HistoryCommand;
use quorla_ledger::promise::Promises;
use quorla_ledger::run::Flaw;
use quorla_ledger::team::TeamRefusal;

pub(super) fn samples() -> Vec<Box<dyn Sample>> {
    let share = RetentionShare { limit: RetentionLimit::Jobs, used: 1, max: 1, retainers: Vec::new() };
    vec![
        Box::new(HistoryCommand::NotePromises(Promises::default())),
        Box::new(TeamRefusal::RetentionShareIsUsed(Box::new(share.clone()))),
        Box::new(TeamView {
            name: "a".to_owned(),
            number: 1,
            settings: Default::default(),
            usage: Default::default(),
            running: 0,
            waiting: 0,
            retention: vec![share],
        }),
        Box::new(JobFiles { set: FilesRef::Digest(FilesDigest([1; 32])), under: None, partial: true }),
        Box::new(Flaw::IsMasked),
    ]
}
