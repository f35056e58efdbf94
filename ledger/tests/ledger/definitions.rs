//! Definitions: their versions, and one run for each due time, delivery and reader of an event (I12).

use quorla_api::{DefinitionChange, Hook, HookScheme, JobRequest, Missed, Times};
use quorla_ledger::{
    Records as _, Tables as _, codec,
    command::{Command, DefinitionCommand, Delivery, Due, FirstDue, Publish},
    definition::{
        Definition, DefinitionOutcome, DefinitionRecord, DefinitionRefusal, NoteRecord, Noted, RunRecord, Schedule,
        SkipReason, Template, Trigger,
    },
    ids::{JobId, TeamId},
    limits::{DELIVERY_WINDOW, EVENT_READERS_MAX, LIVE_BYTES_MAX, LOST_ATTEMPTS_MAX},
    outcome::Exit,
    record::Stored,
    reply::{Refusal, Reply},
    spec::JobSpec,
    tables::{self, Table},
    units::{Bytes, Millis},
};

use crate::{
    build::{call, plain, slots},
    world::{DAWN, World},
};

pub(crate) fn template(name: &str, on: Option<Trigger>) -> Template {
    let definition = Definition { on, ..Definition::new(name, JobRequest::new(["true"])) };
    Template { definition, spec: JobSpec { name: name.into(), ..plain() }, plan: Vec::new() }
}

pub(crate) fn reader(name: &str, event: &str) -> Template {
    template(name, Some(Trigger::Event(event.into())))
}

pub(crate) const fn each_second() -> Schedule {
    Schedule { times: Times::EveryMs(1_000), timezone: None, missed: Missed::Once }
}

/// The command for the due time of `tick` that is so many seconds after the start.
pub(crate) fn tick(second: u64) -> Command {
    let due = Millis(DAWN + second * 1_000);
    let next = Some(due.after(Millis(1_000)));
    let dues = vec![Due {
        name: "tick".into(),
        version: 1,
        due,
        last_missed: None,
        run: Some(due),
        next,
        team: TeamId::DEFAULT,
    }];
    DefinitionCommand::FireSchedules { dues, seed: 0 }.into()
}

impl World {
    pub(crate) fn application(&mut self, template: Template) -> Command {
        let schedule = template.definition.on.as_ref().and_then(Trigger::schedule).cloned();
        let first_due = schedule.map(|schedule| FirstDue { schedule, at: Some(Millis(self.now + 1_000)) });
        DefinitionCommand::Apply { request: self.request(), template: Box::new(template), first_due, if_version: None }
            .into()
    }

    /// Returns the version.
    pub(crate) fn define(&mut self, template: Template) -> u32 {
        let command = self.application(template);
        match self.run(command) {
            Reply::Definition(DefinitionOutcome::Applied { version, .. }) => version,
            other => panic!("not applied: {other:?}"),
        }
    }

    fn change_definition(&mut self, name: &str, change: DefinitionChange, due: Option<u64>) -> Reply {
        let first_due = due.map(|at| FirstDue { schedule: each_second(), at: Some(Millis(at)) });
        let request = self.request();
        self.run(DefinitionCommand::Change { request, name: name.into(), change, first_due, if_version: None }.into())
    }

    pub(crate) fn publication(&mut self, from: Option<JobId>) -> Command {
        let publish =
            Publish { request: self.request(), event: "orders".into(), input: b"17".into(), from, seed: 0, key: None };
        DefinitionCommand::Publish(publish).into()
    }

    pub(crate) fn runs_of(&self, name: &str) -> Vec<JobId> {
        let all = self.all::<RunRecord>(Table::Runs).into_iter().map(|run| run.job);
        all.filter(|job| self.job(*job).name == name).collect()
    }

    pub(crate) fn input_of(&self, job: JobId) -> String {
        let Stored::V1::<JobSpec>(spec) = codec::decode(&self.tables.read(&tables::spec(job)).unwrap()).unwrap();
        String::from_utf8(spec.program.stdin.into_bytes()).unwrap()
    }

    pub(crate) fn deliver_cluster_events(&mut self) {
        while self.ledger.cluster_event_pages() > 0 {
            self.run(DefinitionCommand::DeliverClusterEvents.into());
        }
    }
}

#[test]
fn versions_and_notes_are_bounded_and_go_with_their_definition() {
    let mut world = World::new();
    for version in 1..=120 {
        let template = reader("mail", &format!("event-{version}"));
        assert_eq!([world.define(template.clone()), world.define(template)], [version; 2]);
    }
    assert_eq!([Table::DefinitionVersions, Table::DefinitionNotes].map(|table| world.count(table)), [10, 100]);
    let too_old = world.change_definition("mail", DefinitionChange::Rollback { to: Some(110) }, None);
    assert_eq!(too_old, Reply::Refused(DefinitionRefusal::VersionIsUnknown.into()));
    world.change_definition("mail", DefinitionChange::Rollback { to: None }, None);
    let record = world.all::<DefinitionRecord>(Table::Definitions).remove(0);
    assert_eq!((record.version, record.event()), (121, Some("event-119")));
    world.change_definition("mail", DefinitionChange::Remove, None);
    assert_eq!(
        [Table::Definitions, Table::DefinitionVersions, Table::DefinitionNotes].map(|table| world.count(table)),
        [0; 3]
    );
}

#[test]
fn of_two_changes_to_one_version_only_the_first_is_stored() {
    let mut world = World::new();
    let mut replace = |version: u32, event: &str| -> Command {
        let request = world.request();
        let template = Box::new(reader("mail", event));
        DefinitionCommand::Apply { request, template, first_due: None, if_version: Some(version) }.into()
    };
    let [new, also_new, first, second] = [replace(0, "a"), replace(0, "b"), replace(1, "c"), replace(1, "d")];
    let stored = |version| Reply::Definition(DefinitionOutcome::Applied { version, changed: true });
    let refused = |expected, current| Reply::Refused(DefinitionRefusal::VersionDiffers { expected, current }.into());
    // The first change is sent again, as after a lost reply.
    let replies = [new, also_new, first.clone(), second, first].map(|command| world.run(command));
    assert_eq!(replies, [stored(1), refused(0, 1), stored(2), refused(1, 2), stored(2)]);
}

#[test]
fn a_due_time_has_one_run_and_only_one_run_waits() {
    let (mut world, ..) = World::with_node(1);
    world.define(template("tick", Some(Trigger::Schedule(each_second()))));
    world.run(tick(1));
    assert_eq!(world.runs_of("tick"), [], "it is not due yet");
    for second in 1..=5 {
        world.pass(1_000);
        world.run(tick(second));
        world.plan_all();
        world.run(tick(second));
    }
    assert_eq!(world.runs_of("tick").len(), 2, "one runs, and one waits");
    let note = world.all::<NoteRecord>(Table::DefinitionNotes).pop().unwrap();
    let skipped =
        Noted::Skipped { first_due_ms: DAWN + 3_000, last_due_ms: DAWN + 5_000, reason: SkipReason::RunIsWaiting };
    assert_eq!((note.count, note.what), (3, skipped));
}

#[test]
fn a_resumed_schedule_does_not_repeat_a_due_time() {
    let mut world = World::new();
    world.define(template("tick", Some(Trigger::Schedule(each_second()))));
    world.pass(1_000);
    world.run(tick(1));
    world.change_definition("tick", DefinitionChange::Pause { reason: None }, None);
    assert_eq!(world.ledger.due_schedules().count(), 0);
    for stale in [Some(DAWN + 1_000), None] {
        assert_eq!(
            world.change_definition("tick", DefinitionChange::Resume, stale),
            Reply::Refused(DefinitionRefusal::HasChanged.into())
        );
    }
    world.change_definition("tick", DefinitionChange::Resume, Some(DAWN + 9_000));
    assert_eq!(world.ledger.due_schedules().collect::<Vec<_>>(), [(Millis(DAWN + 9_000), TeamId::DEFAULT, "tick")]);
}

#[test]
fn a_delivery_is_one_job_for_seven_days_and_no_client_can_take_its_id() {
    let mut world = World::new();
    world.define(template("build", Some(Trigger::Hook(Hook { scheme: HookScheme::Github, secret: "s".into() }))));
    let delivery = Delivery {
        large_input: None,
        name: "build".into(),
        id: Some("1".into()),
        event: None,
        input: b"push".into(),
        seed: 0,
        team: TeamId::DEFAULT,
        trace: None,
        publishes: None,
    };
    let deliver = Command::from(DefinitionCommand::Deliver(delivery));
    let Reply::Submitted { job } = world.run(deliver.clone()) else { panic!("not delivered") };
    assert_eq!(world.input_of(job), "push");
    let mut submit = world.submission(plain());
    submit.request.id = job;
    assert_eq!(world.refused(Command::Submit(submit)), Refusal::KeyConflicts { first: job });

    let mut deliveries = Vec::new();
    world.tables.scan(&Table::DeliveredAt.prefix(), &mut |key, _| deliveries.extend(tables::delivery_of(key)));
    let expire = Command::from(DefinitionCommand::ExpireDeliveries { deliveries });
    world.pass(DELIVERY_WINDOW.0);
    assert_eq!(world.refused(expire.clone()), Refusal::ExpiryIsStale);
    assert_eq!(world.run(deliver.clone()), Reply::Submitted { job });
    world.pass(1);
    world.apply(&[expire, deliver]);
    assert_eq!(world.runs_of("build").len(), 2);
}

#[test]
fn an_event_starts_all_its_readers_or_none() {
    let mut world = World::new();
    for number in 0..EVENT_READERS_MAX {
        let spec = JobSpec { key: Some(number.to_string()), ..call("handle") };
        world.define(Template { spec, ..reader(&number.to_string(), "orders") });
    }
    let one_more = world.application(reader("late", "orders"));
    assert_eq!(world.refused(one_more), DefinitionRefusal::ReadersAreExhausted.into());
    let publish = world.publication(None);
    world.change_counters(|meta| meta.live_bytes = Bytes(LIVE_BYTES_MAX - 1_000));
    assert_eq!(world.refused(publish.clone()), Refusal::LedgerIsFull);
    world.change_counters(|meta| meta.live_bytes = Bytes(0));
    assert_eq!(world.run(publish.clone()), world.run(publish));
    assert_eq!(world.ledger.live_jobs(), EVENT_READERS_MAX);
}

#[test]
fn an_event_starts_neither_paused_readers_nor_its_publisher() {
    let mut world = World::new();
    for name in ["mail", "paused", "ship"] {
        world.define(reader(name, "orders"));
    }
    world.change_definition("paused", DefinitionChange::Pause { reason: None }, None);
    let publish = world.publication(None);
    world.run(publish);
    let publish = world.publication(Some(world.runs_of("mail")[0]));
    world.run(publish);
    assert_eq!(["mail", "paused", "ship"].map(|name| world.runs_of(name).len()), [1, 0, 2]);
    let notes = world.all::<NoteRecord>(Table::DefinitionNotes);
    assert!(notes.iter().any(|note| note.count == 2 && note.what == Noted::Dropped(SkipReason::Paused)));
}

#[test]
fn readers_of_failures_do_not_start_each_other() {
    let (mut world, ..) = World::with_node(9);
    world.define(reader("page", "quorla.job.failed"));
    world.define(reader("mail", "quorla.job.failed"));
    let job = world.running(plain());
    world.end(job, Exit::Code(1));
    world.deliver_cluster_events();
    world.plan_all();
    let page = world.runs_of("page")[0];
    let told = format!(r#"{{"job":"{job}","name":"job","queue":"default","state":"failed","definition":null}}"#);
    assert_eq!(world.input_of(page), told);
    world.end(page, Exit::Code(1));
    world.deliver_cluster_events();
    assert_eq!(world.count(Table::Runs), 2);
}

#[test]
fn a_lost_node_raises_an_event_for_itself_and_for_each_job_that_fails_with_it() {
    let (mut world, node, _) = World::with_node(160);
    world.define(reader("failed", "quorla.job.failed"));
    world.define(reader("lost", "quorla.node.lost"));
    let submits: Vec<Command> = (0..160).map(|_| Command::Submit(world.submission(plain()))).collect();
    world.apply(&submits);
    for _ in 1..LOST_ATTEMPTS_MAX {
        world.register(1, slots(160));
        world.apply(&world.ledger.plan(256).into_iter().map(Command::Assign).collect::<Vec<_>>());
    }
    world.lapse(node);
    world.deliver_cluster_events();
    assert_eq!(["failed", "lost"].map(|name| world.runs_of(name).len()), [160, 1]);
    assert_eq!(world.input_of(world.runs_of("lost")[0]), r#"{"node":"node-1"}"#);
}

#[test]
fn a_pause_records_the_due_time_that_it_drops() {
    let mut world = World::new();
    world.define(template("tick", Some(Trigger::Schedule(each_second()))));
    world.pass(1_000);
    world.change_definition("tick", DefinitionChange::Pause { reason: None }, None);
    let skipped = Noted::Skipped { first_due_ms: world.now, last_due_ms: world.now, reason: SkipReason::Changed };
    assert_eq!(world.all::<NoteRecord>(Table::DefinitionNotes)[1].what, skipped);
}

#[test]
fn an_unknown_definition_is_reported_before_a_conflict_of_keys() {
    let mut world = World::new();
    let submit = world.submission(call("plan"));
    let start = DefinitionCommand::Start {
        request: submit.request.clone(),
        name: "plan".into(),
        input: None,
        seed: 0,
        options: None,
    };
    world.run(Command::Submit(submit));
    assert_eq!(world.refused(start.into()), DefinitionRefusal::IsUnknown.into());
}
