//! Erasures: what they find, what they wait for, and what stays (R131).

use quorla_ledger::{
    Defect, Records as _, Tables as _,
    audit::AuditRow,
    command::{AdmitStorage, COMMAND_VERSION, Command},
    cost::{CostBy, Expense, SumKey, SumRecord},
    erasure::{
        self, BeginErasure, ERASURES_KEPT, ErasureCommand, ErasureCounts, ErasureRecord, Pass, Preview, REMOVING_MAX,
        Subject,
    },
    files::{FilesCommand, FilesDigest, FilesRef, Owner, SetRecord, decode},
    ids::{JobId, NodeKey, StorageId, TeamId},
    outcome::Exit,
    reply::{Refusal, Reply},
    spec::JobSpec,
    tables::{self, Table},
    units::Millis,
};

use crate::{
    build::{ALICE, plain, slots},
    costs::{money, of_customer},
    world::World,
};

fn acme() -> Subject {
    Subject::Customer { label: Some(("customer".into(), "acme".into())), key: None, cancels: false }
}

fn world() -> World {
    let (mut world, ..) = World::with_node(8);
    world.use_version(COMMAND_VERSION);
    world
}

fn with_files(mut spec: JobSpec, sets: &[FilesRef]) -> JobSpec {
    spec.program.options.files = sets.iter().map(|set| set.clone().into()).collect();
    spec
}

impl World {
    fn erasing(&mut self, subject: Subject) -> Command {
        let counts = self.preview(&subject);
        let begin = BeginErasure { request: self.request(), asked: [1; 16], subject, counts, archive_batches: vec![] };
        ErasureCommand::Begin(begin).into()
    }

    fn preview(&self, subject: &Subject) -> ErasureCounts {
        Preview::of(&self.tables, self.team, subject, Millis(self.now)).counts
    }

    /// Begins an erasure, and does what a leader can do now.
    pub(crate) fn erase(&mut self, subject: Subject) -> ErasureRecord {
        let begin = self.erasing(subject);
        let Reply::ErasureBegun(id) = self.run(begin) else { panic!("refused") };
        self.advance_erasure(id)
    }

    fn advance_erasure(&mut self, id: JobId) -> ErasureRecord {
        loop {
            let record = ErasureRecord::read(&self.tables, id).unwrap();
            let Some(mut pass) = Pass::plan(&self.tables, &record, Millis(self.now), Defect::None) else {
                return record;
            };
            let mut has_advanced = false;
            while let Some(command) = pass.next_command(&self.tables) {
                if !Pass::continues(&self.run(command)) {
                    break;
                }
                has_advanced = true;
            }
            if !has_advanced {
                return record;
            }
        }
    }

    fn succeeded(&mut self, spec: JobSpec) -> JobId {
        let job = self.running(spec);
        self.end(job, Exit::Code(0));
        job
    }

    pub(crate) fn has_text(&self, text: &str) -> bool {
        let has = |bytes: &[u8]| bytes.windows(text.len()).any(|window| window == text.as_bytes());
        let mut is_found = false;
        self.tables.scan(&[], &mut |key, value| is_found |= has(key) || has(value));
        is_found
    }
}

#[test]
fn a_repeated_submit_of_an_erased_job_does_not_run_again() {
    let mut world = world();
    let mut submit = world.submission(of_customer("acme"));
    submit.request.key = Some("order-1".into());
    let job = submit.request.id;
    world.run(Command::Submit(submit.clone()));
    world.end(job, Exit::Code(0));
    assert!(world.erase(Subject::Jobs(vec![job])).removed.is_some());
    assert_eq!(world.run(Command::Submit(submit.clone())), Reply::Submitted { job });
    submit.request.id = world.request().id;
    assert_eq!(world.run(Command::Submit(submit)), Reply::Submitted { job });
    assert!(world.find(job).is_none() && !world.has_text("acme"));
}

#[test]
fn costs_stay_without_the_label_and_one_audit_row_has_only_numbers() {
    let mut world = world();
    for customer in ["acme", "zinc"] {
        let job = world.running(of_customer(customer));
        world.spend(job, "2");
        world.end(job, Exit::Code(0));
    }
    assert_eq!(world.erase(acme()).counts, ErasureCounts { jobs: 1, cost_sums: 2, ..ErasureCounts::default() });
    assert!(!world.has_text("acme") && world.has_text("zinc"));
    let amount = |key| decode::<SumRecord>(&world.tables.read(&tables::cost_sum(key)).unwrap()).cost.amount;
    assert_eq!(amount(SumKey::total(world.today(), TeamId::DEFAULT)), money("4"));
    assert_eq!(amount(SumKey::shared(world.today(), TeamId::DEFAULT, &CostBy::Label("customer".into()))), money("2"));
    let rows = world.all::<AuditRow>(Table::Audit);
    assert_eq!(rows.iter().map(|row| (&*row.action, &*row.detail)).collect::<Vec<_>>(), [("forget", "jobs 1")]);
}

#[test]
fn the_name_of_a_paid_service_is_erased_unless_others_have_paid_for_it_too() {
    let mut world = world();
    let mut paying = |customer: &str, services: &[&str]| {
        let job = world.running(of_customer(customer));
        for service in services {
            let expense = world.expense(job, Expense::new(money("1"), *service));
            world.run(expense);
        }
        world.end(job, Exit::Code(0));
        job
    };
    let expired = paying("acme", &["search", "call-ann"]);
    let [first, second] = [(); 2].map(|()| paying("zinc", &["search", "call-bob"]));
    paying("zinc", &["search"]);
    world.run(Command::ExpireJobs { jobs: vec![expired] });
    world.erase(acme());
    world.erase(Subject::Jobs(vec![first]));
    assert_eq!(["call-ann", "call-bob"].map(|text| world.has_text(text)), [false, true]);
    world.erase(Subject::Jobs(vec![second]));
    assert_eq!(["search", "call-bob"].map(|text| world.has_text(text)), [true, false]);
    let other = tables::cost_sum(SumKey::shared(world.today(), TeamId::DEFAULT, &CostBy::Model));
    assert_eq!(decode::<SumRecord>(&world.tables.read(&other).unwrap()).cost.amount, money("3"));
}

#[test]
fn the_run_that_a_failure_has_started_belongs_to_the_failed_job() {
    let mut world = world();
    world.define(crate::definitions::reader("alert", "quorla.job.failed"));
    let job = world.running(JobSpec { name: "bill-acme".into(), ..of_customer("acme") });
    world.end(job, Exit::Code(1));
    world.deliver_cluster_events();
    let counts = world.preview(&acme());
    assert_eq!((counts.jobs, counts.steps), (2, 0));
}

#[test]
fn only_sets_that_nothing_else_needs_are_removed_and_not_during_a_backup() {
    let mut world = world();
    let [own, shared, unused] = [1, 2, 3].map(|number| FilesDigest([number; 32]));
    (1..=3).for_each(|number| world.upload_set(number, Owner::Client(ALICE, TeamId::DEFAULT)));
    world.succeeded(with_files(of_customer("acme"), &[own.into()]));
    world.succeeded(with_files(of_customer("acme"), &[shared.into()]));
    world.succeeded(with_files(of_customer("zinc"), &[shared.into()]));
    world.run(FilesCommand::HoldForBackup(1, Millis(1_000)).into());
    let erasure = world.erase(acme());
    assert_eq!((erasure.counts.file_sets, erasure.removed), (1, None));
    world.pass(1_001);
    assert!(world.advance_erasure(erasure.id).removed.is_some());
    assert_eq!([own, shared, unused].map(|set| SetRecord::read(&world.tables, set).is_some()), [false, true, true]);
}

#[test]
fn a_job_that_gets_the_files_of_a_customer_is_erased_after_its_end() {
    let mut world = world();
    let [named, other] = [(); 2].map(|()| world.succeeded(of_customer("acme")));
    let user = world.running(with_files(plain(), &[FilesRef::SavedBy(named)]));
    let erasure = world.erase(acme());
    assert_eq!((erasure.waits_for, erasure.removed), (vec![user], None));
    assert!(world.find(named).is_some() && world.find(other).is_none());
    world.end(user, Exit::Code(0));
    assert!(world.advance_erasure(erasure.id).removed.is_some());
    assert!(world.find(named).is_none() && world.find(user).is_none());
}

#[test]
fn the_earlier_job_of_a_step_that_ran_again_is_deleted_with_its_job() {
    let mut world = world();
    let job = world.running(crate::build::retried(2, 0));
    for exit in [Exit::Code(1), Exit::Code(0)] {
        let step = world.request_step(job, "charge");
        world.plan_all();
        world.end(step, exit.clone());
        world.end(job, exit);
        world.fire_all();
        world.plan_all();
    }
    assert_eq!(world.count(Table::Ended), 3);
    assert_eq!(world.erase(Subject::Jobs(vec![job])).counts.steps, 2);
    assert_eq!(world.count(Table::Specs), 0);
    world.check_whole();
}

#[test]
fn a_cached_result_is_found_after_its_job_has_expired() {
    let mut world = world();
    let job = world.ask_cache(JobSpec { cache_ms: Some(9_000), ..of_customer("acme") });
    world.end(job, Exit::Code(0));
    world.run(Command::ExpireJobs { jobs: vec![job] });
    assert_eq!(world.erase(acme()).counts.cached_results, 1);
    assert_eq!(world.count(Table::Cached), 0);
}

#[test]
fn an_erasure_leaves_the_same_label_of_another_team() {
    let mut world = world();
    world.team = world.create_team("red");
    let theirs = world.submit(of_customer("acme"));
    world.cancel(theirs);
    world.team = TeamId::DEFAULT;
    assert_eq!(world.erase(acme()).counts, ErasureCounts::default());
    assert_eq!(world.erase(Subject::Jobs(vec![theirs])).removed, None);
    assert!(world.find(theirs).is_some());
}

#[test]
fn an_erasure_is_done_when_every_node_has_scrubbed_and_stays_so_when_another_joins() {
    let (mut world, first, _) = World::with_node(1);
    let (second, _) = world.register(2, slots(1));
    let (_, round) = world.erase(acme()).removed.unwrap();
    for (node, behind) in [(first, vec!["node-2"]), (second, vec![])] {
        world.run(ErasureCommand::NoteScrub { node, round }.into());
        assert_eq!(world.ledger.nodes_to_scrub(round), behind);
    }
    world.register(3, slots(1));
    assert!(world.ledger.nodes_to_scrub(round).is_empty());
    world.check_whole();
}

#[test]
fn a_node_that_becomes_a_member_must_scrub_again() {
    let (mut world, ..) = World::with_node(1);
    let (node, _) = world.register(2, slots(1));
    let (_, round) = world.erase(acme()).removed.unwrap();
    world.run(ErasureCommand::NoteScrub { node, round }.into());
    assert_eq!(world.ledger.nodes_to_scrub(round), ["node-1"]);
    world.run(Command::AdmitStorage(AdmitStorage { node: NodeKey([2; 32]), storage: StorageId(7) }));
    assert_eq!(world.ledger.nodes_to_scrub(round), ["node-1", "node-2"]);
}

#[test]
fn open_and_finished_erasures_are_bounded() {
    let mut world = world();
    let first = world.erase(acme());
    let finished = world.tables.read(&tables::erasure(first.id)).unwrap();
    for _ in 0..ERASURES_KEPT {
        let id = world.request().id;
        world.tables.put(&tables::erasure(id), finished.clone());
    }
    world.run(erasure::expiry(&world.tables, Millis(world.now)).unwrap());
    assert_eq!(
        (ErasureRecord::read(&world.tables, first.id), erasure::expiry(&world.tables, Millis(world.now))),
        (None, None)
    );
    for _ in 0..REMOVING_MAX {
        let begin = world.erasing(acme());
        world.run(begin);
    }
    let begin = world.erasing(acme());
    assert_eq!(world.refused(begin), Refusal::ErasuresAreExhausted);
}
