//! Commands, records and replies of the audit log, and of tokens with persons and limits.

use quorla_ledger::{
    audit::{self, AuditCommand, AuditHead, AuditLink, AuditRow},
    command::{Command, CreateToken},
    ids::{Principal, RootId, TokenId},
    principal::PrincipalRecord,
    record::{Drain, Stored},
    reply::{Refusal, Reply},
    tables,
    token::{Token, TokenLimits, TokenRefusal, TokenRole},
    units::{Bytes, Millis},
};

use super::Golden;

#[test]
fn the_audit_log_and_the_limits_of_tokens_keep_their_bytes() {
    let mut golden = Golden::read("audit_v2.hex", include_str!("audit_v2.hex"));
    let by = Principal([6; 32]);
    let id = TokenId([7; 32]);
    let at = Millis(9);
    let commands = [
        AuditCommand::Start { by },
        AuditCommand::Expire { last: 300 },
        AuditCommand::Introduce { principal: by, name: "dev".into() },
        AuditCommand::RevokeToken { by, token: id },
        AuditCommand::AbortRotation { by, root: RootId([2; 32]) },
    ];
    golden.check("Commands", &commands.map(Command::Audit));
    let [action, target, detail, hash] = ["job.cancel", "t", "d", "h"].map(str::to_owned);
    let row = AuditRow {
        sequence: 300,
        at_ms: 9,
        by: Some("ab".into()),
        by_name: None,
        action,
        target,
        detail,
        hash,
        team: None,
    };
    golden.check("Row", &Stored::V1(row.clone()));
    assert_eq!(audit::hash("00", &row), blake3::hash(b"2:00,3:300,1:9,2:ab,0:,10:job.cancel,1:t,1:d,").to_string());
    let [anchor, newest] = [(1, "a"), (300, "n")].map(|(sequence, hash)| AuditLink { sequence, hash: hash.into() });
    golden.check("Head", &Stored::V1(AuditHead { anchor, newest, bytes: Bytes(7) }));
    golden.check_bytes("KeyOfRow", &tables::audit_row(300));
    golden.check_bytes("KeyOfHead", &tables::AUDIT_HEAD);
    golden.check_bytes("KeyOfPrincipal", &tables::principal(by));
    golden.check("Recorded", &Reply::Recorded);
    let drain = Drain { since: at, until: None, reason: None, leaves: false, shrinks: false, by: Some(by) };
    golden.check("Drain", &drain);
    check_tokens(&mut golden, by, id, at);
    golden.finish();
}

fn check_tokens(golden: &mut Golden, by: Principal, id: TokenId, at: Millis) {
    let queues = vec!["q".to_owned()];
    let name_prefixes = vec!["p".to_owned()];
    let limits = TokenLimits {
        queues,
        name_prefixes,
        live_jobs_max: Some(1),
        live_bytes_max: Some(300),
        ..TokenLimits::default()
    };
    let name = "t".to_owned();
    let role = TokenRole::Operator;
    let person = Some("ann".to_owned());
    let token = Token {
        id,
        name,
        role,
        by: Some(by),
        at,
        until: None,
        joined: None,
        person,
        limits,
        team: None,
        inputs: false,
        pool: None,
        logins: Vec::new(),
    };
    golden.check("Token", &Stored::V1(token.clone()));
    let Token { name, person, limits, .. } = token;
    let former = PrincipalRecord::new(by, name.clone(), Some(role), limits.clone(), at);
    golden.check("Principal", &Stored::V1(former));
    let create = CreateToken {
        id,
        name,
        role,
        by: None,
        life: None,
        replaces: false,
        person,
        limits,
        team: None,
        inputs: false,
        pool: None,
    };
    golden.check("CreateToken", &Command::CreateToken(create));
    let refusals = [
        TokenRefusal::PersonIsInvalid,
        TokenRefusal::LimitsAreInvalid,
        TokenRefusal::RoleHasNoLimits,
        TokenRefusal::QueueIsOutside { queue: "b".into(), queues: vec!["a".into()] },
        TokenRefusal::NameIsOutside { name: "n".into(), prefixes: vec!["p".into()] },
        TokenRefusal::QueueIsShared,
        TokenRefusal::JobsExceedQuota { live: 1, added: 2, max: 3 },
        TokenRefusal::BytesExceedQuota { live: 1, added: 2, max: 3 },
    ];
    golden.check("Refusals", &refusals.map(Refusal::Token));
}
