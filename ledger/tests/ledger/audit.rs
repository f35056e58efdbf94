//! The audit log: which commands get a row, from when on, and that a changed or missing row is found.

use quorla_api::{DefinitionChange, QueueLimits};
use quorla_ledger::{
    audit::{self, AuditCommand, AuditHead, AuditPage, AuditRow, Broken, Verification, Verified},
    codec,
    command::{Command, CreateToken, DefinitionCommand},
    ids::TokenId,
    record::Stored,
    reply::{Refusal, Reply},
    tables::{self, Table},
    token::TokenRole,
};

use crate::{
    build::{ALICE, BOB, plain, slots},
    definitions::template,
    principals::token,
    world::World,
};

impl World {
    pub(crate) fn rows(&self) -> Vec<AuditRow> {
        self.all(Table::Audit)
    }

    /// Verifies the stored rows as a client does, in pages of two.
    fn verify(&self, noted: Option<&str>) -> Result<Verified, Broken> {
        let AuditHead { anchor, newest, .. } = self.all(Table::AuditHead).remove(0);
        let page = |from: u64| {
            let mut rows: Vec<AuditRow> = self.rows().into_iter().filter(|row| row.sequence >= from).take(3).collect();
            let next = (rows.len() == 3).then(|| rows.remove(2).sequence);
            AuditPage { rows, next, is_started: true, anchor: anchor.clone(), newest: newest.clone() }
        };
        let mut verification = Verification::new(&page(0), noted.map(str::to_owned));
        let mut from = 0;
        while let Some(next) = verification.check(&page(from))? {
            from = next;
        }
        verification.finish()
    }

    fn store_row(&mut self, row: &AuditRow) {
        self.tables.put(&tables::audit_row(row.sequence), codec::encode(&Stored::V1(row)));
    }
}

/// A world with five rows.
fn audited() -> World {
    let mut world = World::new();
    world.start_audit();
    for paused in [true, false, true, false] {
        world.pause_queue("q", paused);
    }
    world
}

#[test]
fn nothing_new_is_stored_before_the_first_command_of_the_new_version() {
    let (mut world, node, _) = World::with_node(1);
    world.create_token(token(ALICE, "ann", TokenRole::Client));
    world.drain(node, true);
    world.run(Command::RevokeToken { token: TokenId(ALICE.0) });
    assert_eq!([Table::Audit, Table::AuditHead, Table::Principals].map(|table| world.count(table)), [0; 3]);
    let drained_by = |world: &World| world.ledger.node(node).unwrap().record().drain.as_ref().unwrap().by;
    assert_eq!((world.ledger.command_version(), drained_by(&world)), (1, None));

    world.create_token(token(BOB, "bob", TokenRole::Viewer));
    assert_eq!(world.rows()[0].action, "token.create", "that command has the first row");
    world.drain(node, false);
    world.drain(node, true);
    assert_eq!((world.rows().len(), drained_by(&world)), (3, Some(ALICE)));
}

#[test]
fn decisions_get_one_row_each_with_the_name_that_outlives_the_token() {
    let mut world = World::new();
    let person = Some("ann@example.com".to_owned());
    world.create_token(CreateToken { person, ..token(ALICE, "session", TokenRole::Operator) });
    let job = world.submit(plain());
    world.pause(job, true);
    let cancel = Command::Cancel { request: world.request(), job, reason: Some("wrong\ninput".into()) };
    world.apply(&[cancel.clone(), cancel]);
    let too_late = Command::Cancel { request: world.request(), job, reason: None };
    world.refused(too_late);
    let retry = world.request();
    world.run(Command::Retry { request: retry.clone(), job, seed: 0 });
    let request = world.request();
    let limits = QueueLimits { running_max: Some(2), rate: None, ..QueueLimits::default() };
    world.run(Command::LimitQueue { request, queue: "q".into(), limits });
    world.define(template("nightly", None));
    world.define(template("nightly", None));
    let request = world.request();
    let change = DefinitionChange::Remove;
    world.run(
        DefinitionCommand::Change { request, name: "nightly".into(), change, first_due: None, if_version: None }.into(),
    );
    let (node, _) = world.register(1, slots(1));
    world.drain(node, true);
    world.run(AuditCommand::RevokeToken { by: ALICE, token: TokenId(ALICE.0) }.into());

    let rows = world.rows();
    let told: Vec<String> = rows.iter().map(|row| format!("{} {} [{}]", row.action, row.target, row.detail)).collect();
    assert_eq!(
        told,
        [
            "token.create session [role operator; for ann@example.com]".to_owned(),
            format!("job.pause {job} [job in queue default]"),
            format!("job.cancel {job} [job in queue default; reason: wrong input]"),
            format!("job.retry {job} [job in queue default; new job {}]", retry.id),
            "queue.set q [running max 2]".to_owned(),
            "definition.apply nightly [version 1]".to_owned(),
            "definition.remove nightly []".to_owned(),
            "node.drain node-1 []".to_owned(),
            "token.revoke session [for ann@example.com]".to_owned(),
        ]
    );
    assert!(rows[1..].iter().all(|row| row.by_name.as_deref() == Some("ann@example.com") && row.at_ms == world.now));
    assert_eq!(world.verify(None).unwrap().rows, 9);
}

#[test]
fn a_changed_row_is_found() {
    let changes: [fn(&mut AuditRow); 7] = [
        |row| row.at_ms += 1,
        |row| row.by = None,
        |row| row.by_name = Some("bob".into()),
        |row| row.action.push('x'),
        |row| row.detail = std::mem::take(&mut row.target),
        |row| row.detail.push('x'),
        |row| row.hash.replace_range(..8, "00000000"),
    ];
    for (change, position) in changes.into_iter().flat_map(|change| [(change, 0), (change, 2), (change, 4)]) {
        let mut world = audited();
        let mut row = world.rows().remove(position);
        change(&mut row);
        world.store_row(&row);
        assert_eq!(world.verify(None), Err(Broken::RowIsChanged(row.sequence)), "{row:?}");
    }
}

#[test]
fn a_missing_row_is_found() {
    for sequence in 1..=5 {
        let mut world = audited();
        world.tables.delete(&tables::audit_row(sequence));
        assert_eq!(world.verify(None), Err(Broken::RowIsMissing(sequence)));
    }
}

#[test]
fn a_rewritten_chain_is_found_by_a_hash_that_was_noted() {
    let mut world = audited();
    let noted = world.verify(None).unwrap().newest.hash;
    world.pause_queue("q", true);
    assert_eq!(world.verify(Some(&noted)).unwrap().noted_at, Some(5));

    let mut head = AuditHead::default();
    for mut row in world.rows() {
        row.by_name = Some("bob".into());
        row.hash = audit::hash(&head.newest.hash, &row);
        world.store_row(&row);
        (head.newest.sequence, head.newest.hash) = (row.sequence, row.hash);
    }
    world.tables.put(&tables::AUDIT_HEAD, codec::encode(&Stored::V1(head)));
    assert!(world.verify(None).is_ok());
    assert_eq!(world.verify(Some(&noted)), Err(Broken::HashIsUnknown));
}

#[test]
fn the_chain_continues_from_an_anchor_after_retention() {
    let mut world = audited();
    let third = world.rows().remove(2).hash;
    assert_eq!(world.run(AuditCommand::Expire { last: 3 }.into()), Reply::Expired { records: 3 });
    for last in [3, 6] {
        assert_eq!(world.refused(AuditCommand::Expire { last }.into()), Refusal::ExpiryIsStale);
    }
    let verified = world.verify(Some(&third)).unwrap();
    assert_eq!((verified.rows, verified.noted_at), (2, Some(3)));
    world.run(AuditCommand::Expire { last: 5 }.into());
    assert_eq!(world.all::<AuditHead>(Table::AuditHead)[0].bytes.0, 0);
    world.start_audit();
    world.pause_queue("q", true);
    assert_eq!(world.verify(None).map(|verified| (verified.rows, verified.newest.sequence)), Ok((1, 6)));
}
