//! Tokens are created, admit one node, and are removed.

use proptest::{
    collection::vec,
    prelude::{ProptestConfig, prop_assert, proptest},
};
use quorla_ledger::{
    audit::AuditCommand,
    check_stateless, codec,
    command::{Command, CreateToken, DrainOrder, FoundCluster, RedeemToken, RevokeKey},
    ids::{ClusterId, KeyId, NodeKey, StorageId, TeamId, TokenId},
    limits::{EXPIRED_RECORDS_MAX, Limit, TOKEN_LOGINS_MAX, TOKENS_MAX},
    reply::{Refusal, Reply},
    tables::Table,
    token::{ADMIN, JoinedNode, Token, TokenRole},
    units::Millis,
};

use crate::{
    build::{ALICE, root, slots, worker},
    world::World,
};

const LIFE: Millis = Millis(60_000);

fn create(n: u8, role: TokenRole) -> CreateToken {
    let name = format!("token-{n}");
    CreateToken {
        id: TokenId([n; 32]),
        name,
        role,
        by: Some(ALICE),
        life: Some(LIFE),
        replaces: false,
        person: None,
        limits: Default::default(),
        team: None,
        inputs: false,
        pool: None,
    }
}

fn created(role: TokenRole) -> World {
    let mut world = World::new();
    assert_eq!(world.run(Command::CreateToken(create(1, role))), Reply::TokenCreated);
    world
}

#[test]
fn a_login_stands_for_its_token_until_it_is_closed_or_displaced_or_the_token_ends() {
    let mut world = created(TokenRole::Viewer);
    let token = TokenId([1; 32]);
    let logins: Vec<TokenId> = (100..=200).take(TOKEN_LOGINS_MAX + 1).map(|number| TokenId([number; 32])).collect();
    let valid =
        |world: &World| logins.iter().filter(|login| world.ledger.trust().tokens().behind(**login) == token).count();
    for &login in &logins {
        assert_eq!(world.run(AuditCommand::ChangeLogin { token, login, is_open: true }.into()), Reply::Recorded);
    }
    assert_eq!((valid(&world), world.ledger.trust().tokens().behind(logins[0])), (TOKEN_LOGINS_MAX, logins[0]));
    world.run(AuditCommand::ChangeLogin { token, login: logins[1], is_open: false }.into());
    assert_eq!(valid(&world), TOKEN_LOGINS_MAX - 1);
    world.run(Command::RevokeToken { token });
    assert_eq!(valid(&world), 0);
}

fn redeem(token: u8, node: u8, name: &str) -> Command {
    Command::RedeemToken(RedeemToken { token: TokenId([token; 32]), key: NodeKey([node; 32]), name: name.into() })
}

fn find(world: &World, n: u8) -> Option<Token> {
    world.ledger.trust().tokens().find(TokenId([n; 32])).cloned()
}

#[test]
fn who_founds_a_cluster_with_a_token_is_its_administrator_for_good() {
    let mut world = World::new();
    world.run(Command::FoundCluster(FoundCluster {
        cluster: ClusterId(1),
        root: root(1),
        admin: Some(TokenId([1; 32])),
        node: NodeKey([1; 32]),
        storage: StorageId(1),
        voters: 3,
    }));
    let token = find(&world, 1).unwrap();
    assert_eq!((token.name.as_str(), token.role, token.until), (ADMIN, TokenRole::Admin, None));
}

#[test]
fn a_token_lasts_as_long_as_it_was_made_for() {
    let mut world = created(TokenRole::Client);
    let until = Millis(world.now + LIFE.0);
    assert_eq!(find(&world, 1).unwrap().until, Some(until));
    let expire = Command::ExpireTokens { tokens: vec![TokenId([1; 32])] };
    assert_eq!(world.refused(expire.clone()), Refusal::ExpiryIsStale);
    world.now = until.0;
    assert_eq!(world.ledger.trust().tokens().overdue(until, 9), [TokenId([1; 32])]);
    let twice = Command::ExpireTokens { tokens: vec![TokenId([1; 32]); 2] };
    assert_eq!(world.refused(twice), Refusal::ExpiryIsStale);
    assert_eq!(world.run(expire), Reply::Expired { records: 1 });
    assert_eq!((find(&world, 1), world.count(Table::Tokens)), (None, 0));
    let tokens = vec![TokenId([1; 32]); EXPIRED_RECORDS_MAX + 1];
    assert_eq!(world.refused(Command::ExpireTokens { tokens }), Refusal::CommandIsTooLarge);
}

#[test]
fn made_again_a_token_is_the_one_that_is_there() {
    let mut world = created(TokenRole::Client);
    let before = find(&world, 1);
    world.pass(1_000);
    assert_eq!(world.run(Command::CreateToken(create(1, TokenRole::Client))), Reply::TokenCreated);
    assert_eq!(find(&world, 1), before);
}

#[test]
fn a_name_is_one_tokens_until_another_takes_its_place() {
    let mut world = created(TokenRole::Client);
    let second = CreateToken { name: "token-1".into(), ..create(2, TokenRole::Client) };
    assert_eq!(world.refused(Command::CreateToken(second.clone())), Refusal::TokenNameIsTaken);
    let replacing = Command::CreateToken(CreateToken { replaces: true, ..second });
    assert_eq!(world.run(replacing.clone()), Reply::TokenCreated);
    assert_eq!(world.run(replacing), Reply::TokenCreated, "it takes its own place");
    assert_eq!(find(&world, 1), None);
    assert_eq!(
        world.ledger.trust().tokens().named(TeamId::DEFAULT, "token-1").map(|token| token.id),
        Some(TokenId([2; 32]))
    );
}

#[test]
fn a_revoked_token_is_gone_and_stays_so() {
    let mut world = created(TokenRole::Client);
    let revoke = Command::RevokeToken { token: TokenId([1; 32]) };
    assert_eq!(world.run(revoke.clone()), Reply::TokenRevoked);
    assert_eq!(world.run(revoke), Reply::TokenRevoked);
    assert_eq!(find(&world, 1), None);
}

#[test]
fn a_token_lets_the_first_node_in_and_no_other() {
    let mut world = created(TokenRole::Node);
    assert_eq!(world.run(redeem(1, 2, "n2")), Reply::TokenRedeemed);
    assert_eq!(world.run(redeem(1, 2, "n2")), Reply::TokenRedeemed, "the same key again gets the same answer");
    assert_eq!(world.refused(redeem(1, 3, "n3")), Refusal::TokenIsUsed { node: "n2".into() });
    assert_eq!(world.run(redeem(1, 2, "other")), Reply::TokenRedeemed, "it was given another name before it came");
    let joined = JoinedNode { key: NodeKey([2; 32]), name: "other".into() };
    assert_eq!(find(&world, 1).unwrap().joined, Some(joined));
}

#[test]
fn a_token_that_is_over_or_for_something_else_lets_no_node_in() {
    let mut world = created(TokenRole::Client);
    assert_eq!(world.refused(redeem(1, 2, "n2")), Refusal::TokenIsUnknown);
    assert_eq!(world.refused(redeem(9, 2, "n2")), Refusal::TokenIsUnknown);
    world.run(Command::CreateToken(create(2, TokenRole::Node)));
    world.pass(LIFE.0);
    assert_eq!(world.refused(redeem(2, 2, "n2")), Refusal::TokenIsUnknown, "whether or not it was forgotten yet");
}

#[test]
fn a_node_does_not_come_under_the_name_of_another() {
    let mut world = created(TokenRole::Node);
    world.run(Command::CreateToken(create(2, TokenRole::Node)));
    world.register(5, slots(1));
    assert_eq!(world.refused(redeem(1, 2, "node-5")), Refusal::NodeNameIsTaken);
    assert_eq!(world.run(redeem(1, 5, "node-5")), Reply::TokenRedeemed, "it is its own");
    assert_eq!(world.refused(redeem(2, 6, "node-5")), Refusal::NodeNameIsTaken);
    world.run(Command::CreateToken(create(3, TokenRole::Node)));
    assert_eq!(world.run(redeem(2, 6, "n6")), Reply::TokenRedeemed);
    assert_eq!(world.refused(redeem(3, 7, "n6")), Refusal::NodeNameIsTaken, "one that is about to come has it");
    world.run(Command::RegisterNode(worker(1, 1, 1, &[])));
    assert_eq!(world.run(redeem(3, 7, "worker-1")), Reply::TokenRedeemed, "a worker leaves its name to it");
}

#[test]
fn the_name_of_a_node_that_left_is_free_for_the_next_one() {
    let mut world = created(TokenRole::Node);
    world.run(Command::CreateToken(create(2, TokenRole::Node)));
    assert_eq!(world.run(redeem(1, 5, "node-5")), Reply::TokenRedeemed);
    let (node, _) = world.register(5, slots(1));
    assert_eq!(world.refused(redeem(2, 6, "node-5")), Refusal::NodeNameIsTaken);
    world.order(node, DrainOrder { leaves: true, ..DrainOrder::default() });
    world.lapse(node);
    world.run(Command::RemoveNode { node });
    assert_eq!((find(&world, 1), world.count(Table::Tokens)), (None, 1), "it let that node in, and no other");
    assert_eq!(world.run(redeem(2, 6, "node-5")), Reply::TokenRedeemed);
}

#[test]
fn a_revoked_key_joins_by_no_token() {
    let mut world = created(TokenRole::Node);
    let until = Millis(world.now + 500);
    world.run(Command::RevokeKey(RevokeKey { key: KeyId([2; 32]), by: None, reason: None, until }));
    assert_eq!(world.refused(redeem(1, 2, "n2")), Refusal::KeyIsRevoked);
}

#[test]
fn tokens_are_bounded_in_number_name_and_time() {
    let mut world = World::new();
    for n in 0..TOKENS_MAX {
        let mut id = [7; 32];
        id[..8].copy_from_slice(&(n as u64).to_be_bytes());
        let create = CreateToken { id: TokenId(id), name: format!("t{n}"), ..create(0, TokenRole::Client) };
        world.apply_bytes(&[codec::encode_command(&Command::CreateToken(create))]);
    }
    assert_eq!(world.refused(Command::CreateToken(create(1, TokenRole::Client))), Refusal::TokensAreExhausted);
    let replacing = CreateToken { name: "t1".into(), replaces: true, ..create(1, TokenRole::Client) };
    assert_eq!(world.run(Command::CreateToken(replacing)), Reply::TokenCreated, "it needs no further place");
    let long = "x".repeat(Limit::NameBytes.max() as usize + 1);
    let life = Some(Millis(Limit::SpanMs.max() + 1));
    for create in [
        CreateToken { name: long, ..create(2, TokenRole::Client) },
        CreateToken { life, ..create(2, TokenRole::Client) },
    ] {
        let command = Command::CreateToken(create);
        assert!(matches!(check_stateless(&command), Err(Refusal::SpecIsInvalid(_))));
        assert!(matches!(world.refused(command), Refusal::SpecIsInvalid(_)));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// `World` compares the hot state and the tables after each command, and checks that a refusal changes nothing.
    #[test]
    fn in_whichever_order_they_come_a_token_lets_one_key_in(ops in vec((0..5_u8, 1..4_u8, 1..4_u8), 1..60)) {
        let mut world = World::new();
        let mut let_in = std::collections::BTreeMap::new();
        for (op, token, node) in ops {
            let command = match op {
                0 => Command::CreateToken(CreateToken { replaces: true, ..create(token, TokenRole::Node) }),
                1 => redeem(token, node, &format!("n{node}")),
                2 => Command::RevokeToken { token: TokenId([token; 32]) },
                3 => Command::ExpireTokens { tokens: world.ledger.trust().tokens().overdue(Millis(world.now), 9) },
                _ => {
                    world.pass(u64::from(node) * 20_000);
                    continue;
                }
            };
            match world.run(command) {
                Reply::TokenRedeemed => prop_assert!(*let_in.entry(token).or_insert(node) == node),
                Reply::TokenRevoked | Reply::Expired { .. } | Reply::TokenCreated => {
                    let known = |token: &u8| find(&world, *token).is_some();
                    let_in.retain(|token, _| known(token));
                }
                _ => {}
            }
        }
    }
}
