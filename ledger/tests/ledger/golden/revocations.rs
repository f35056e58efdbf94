//! Version 5: revocations that stop the work of a token, or hand it on.

use quorla_ledger::{
    audit::{AuditCommand, WorkRevocation},
    command::Command,
    ids::{Principal, TeamId, TokenId},
    principal::{PrincipalRecord, TokenName},
    token::TokenLimits,
    units::Millis,
};

use super::Golden;

#[test]
fn a_revocation_and_its_record_keep_their_bytes() {
    let mut golden = Golden::read("revocations_v5.hex", include_str!("revocations_v5.hex"));
    let by = Principal([6; 32]);
    let team = TeamId(1);
    let revocation = WorkRevocation {
        by,
        team,
        name: "a".into(),
        tokens: vec![TokenId([7; 32])],
        successor: Some(TokenId([8; 32])),
    };
    golden.check("RevokeWithWork", &Command::from(AuditCommand::RevokeWithWork(Box::new(revocation))));
    let record = PrincipalRecord {
        token: Some(TokenName { name: "n".into(), team: Some(team) }),
        revoked_by: Some(by),
        successor: Some(Principal([8; 32])),
        ..PrincipalRecord::new(Principal([7; 32]), "a".into(), None, TokenLimits::default(), Millis(1))
    };
    golden.check("Principal", &record);
    golden.finish();
}
