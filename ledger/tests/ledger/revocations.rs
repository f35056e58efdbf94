//! A revocation ends the rights of a token's jobs and pauses its triggers, until another token gets them (R213, R214).

use quorla_api::DefinitionChange;
use quorla_ledger::{
    audit::{AuditCommand, WorkRevocation},
    command::{Command, CreateToken, DefinitionCommand, Request},
    definition::Trigger,
    ids::{Principal, TeamId, TokenId},
    reply::{Refusal, Reply},
    token::{TokenLimits, TokenRole},
    units::Millis,
    version::REVOCATIONS_STOP_WORK,
};

use crate::{
    build::{ALICE, BOB, plain},
    definitions::{each_second, reader, template, tick},
    principals::token,
    world::World,
};

const ADMIN: Principal = Principal([77; 32]);
const CAROL: Principal = Principal([78; 32]);

fn revocation(of: Principal, to: Option<Principal>) -> Command {
    let successor = to.map(|to| TokenId(to.0));
    let tokens = vec![TokenId(of.0)];
    let revocation = WorkRevocation { by: ADMIN, team: TeamId::DEFAULT, name: "ci".into(), tokens, successor };
    AuditCommand::RevokeWithWork(Box::new(revocation)).into()
}

/// Alice has the token `ci`, a schedule and a reader of events.
fn world() -> World {
    let (mut world, ..) = World::with_node(1);
    world.use_version(REVOCATIONS_STOP_WORK);
    let limits = TokenLimits { live_jobs_max: Some(100), ..TokenLimits::default() };
    world.create_token(CreateToken { life: Some(Millis(500)), limits, ..token(ALICE, "ci", TokenRole::Client) });
    world.create_token(token(BOB, "ops", TokenRole::Client));
    world.define(template("tick", Some(Trigger::Schedule(each_second()))));
    world.define(reader("ship", "orders"));
    world
}

/// Fires both triggers, and returns how many runs they have had.
fn fire(world: &mut World, second: u64) -> [usize; 2] {
    world.pass(1_000);
    world.run(tick(second));
    let publication = world.publication(None);
    world.run(publication);
    ["tick", "ship"].map(|name| world.runs_of(name).len())
}

#[test]
fn the_work_of_a_revoked_token_stops_until_another_token_gets_it() {
    let mut world = world();
    let job = world.running(plain());
    assert_eq!(world.run(revocation(ALICE, None)), Reply::TokenRevoked);
    assert!(world.ledger.has_lost_rights(job));
    assert!(world.ledger.token_limits(ALICE).is_some());
    assert_eq!(fire(&mut world, 1), [0, 0]);
    let request = world.request();
    let resume = DefinitionCommand::Change {
        request,
        name: "ship".into(),
        change: DefinitionChange::Resume,
        first_due: None,
        if_version: None,
    };
    assert!(matches!(world.refused(resume.into()), Refusal::SpecIsInvalid(_)));

    assert_eq!(world.refused(revocation(ALICE, Some(CAROL))), Refusal::TokenIsUnknown);
    assert_eq!(world.run(revocation(ALICE, Some(BOB))), Reply::TokenRevoked);
    assert!(!world.ledger.has_lost_rights(job));
    assert_eq!(fire(&mut world, 2), [1, 1]);
    assert_eq!(world.job(world.runs_of("tick")[0]).principal, BOB);

    world.run(revocation(BOB, None));
    assert!(world.ledger.has_lost_rights(job), "the successor answers for it");
    assert_eq!(fire(&mut world, 3), [1, 1]);
    world.check_whole();
}

#[test]
fn a_logout_an_expiry_and_a_replacement_stop_nothing_until_the_name_is_revoked() {
    let id = TokenId(ALICE.0);
    let replacement = CreateToken { replaces: true, ..token(CAROL, "ci", TokenRole::Client) };
    let logout = AuditCommand::RevokeToken { by: ADMIN, token: id };
    for removal in [logout.into(), Command::ExpireTokens { tokens: vec![id] }, Command::CreateToken(replacement)] {
        let mut world = world();
        let job = world.running(plain());
        world.pass(600);
        world.run(removal);
        assert_eq!(fire(&mut world, 1), [1, 1]);
        assert!(!world.ledger.has_lost_rights(job));

        let former: Vec<_> = world.ledger.former_tokens(TeamId::DEFAULT, "ci").map(|record| record.principal).collect();
        assert_eq!(former, [ALICE]);
        world.run(revocation(ALICE, None));
        assert!(world.ledger.has_lost_rights(job));
        assert_eq!(fire(&mut world, 2), [1, 1]);
    }
}

#[test]
fn a_definition_of_a_revoked_token_runs_again_for_the_token_that_applies_it() {
    let mut world = world();
    world.run(revocation(ALICE, None));
    let request = Request { principal: BOB, ..world.request() };
    let template = Box::new(reader("ship", "orders"));
    world.run(DefinitionCommand::Apply { request, template, first_due: None, if_version: None }.into());
    assert_eq!(fire(&mut world, 1), [0, 1]);
}
