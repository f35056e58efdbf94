//! Samples of what came with promises of retention, with the refusal of partial files and masked results, and with revocations that stop work.

use quorla_client::growth::Sample;
use quorla_client::{
    FilesDigest, FilesRef, JobFiles, RetentionLimit, RetentionShare, RevokeToken, TeamView, TokenLimits,
};
use quorla_ledger::history::HistoryCommand;
use quorla_ledger::ids::Principal;
use quorla_ledger::principal::PrincipalRecord;
use quorla_ledger::promise::Promises;
use quorla_ledger::run::Flaw;
use quorla_ledger::team::TeamRefusal;
use quorla_ledger::units::Millis;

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
        Box::new(RevokeToken { dry_run: true, ..RevokeToken::default() }),
        Box::new(PrincipalRecord {
            successor: Some(Principal([2; 32])),
            ..PrincipalRecord::new(Principal([1; 32]), "a".to_owned(), None, TokenLimits::default(), Millis(1))
        }),
    ]
}
