//! The schedules that functions declare: they follow the deployed code, and not its instances (R174).

use std::collections::BTreeMap;

use quorla_api::{DefinitionChange, Times, UpdatePolicy};
use quorla_ledger::{
    command::{Command, DefinitionCommand, FirstDue},
    definition::{DefinitionRecord, Schedule, Trigger},
    ids::JobId,
    outcome::Exit,
    reply::Reply,
    service::{DefineSchedule, ScheduleChange, ServiceCommand},
    step::Requester,
    tables::Table,
    units::Millis,
};

use super::{ServiceWorld, calls::workers};
use crate::definitions::{each_second, template};

fn each_minute() -> Schedule {
    Schedule { times: Times::EveryMs(60_000), ..each_second() }
}

impl ServiceWorld {
    /// What a node proposes before a worker of this instance registers with this schedule of `review`.
    fn declaration(&self, job: JobId, schedule: Option<&Schedule>) -> Option<Command> {
        let offered = BTreeMap::from([("review".to_owned(), schedule.cloned()), ("lint".to_owned(), None)]);
        let declared = self.ledger.schedules_to_declare(Requester { job, fence: self.fence(job) }, offered)?;
        Some(ServiceCommand::DeclareSchedules(declared).into())
    }

    fn all_declare(&mut self, schedule: Option<&Schedule>) {
        for job in self.starting() {
            if let Some(command) = self.declaration(job, schedule) {
                assert!(matches!(self.run(command), Reply::Service(_)));
            }
        }
        self.all_register();
    }

    /// Does the leader's work, and returns the schedule that `review` has then.
    fn defined_schedule(&mut self) -> Option<Schedule> {
        let now = Millis(self.now);
        for ScheduleChange { team, function, schedule } in self.ledger.schedule_changes(now) {
            let first_due = schedule.clone().map(|schedule| FirstDue { schedule, at: Some(now.after(Millis(1_000))) });
            let template = schedule.map(|schedule| Box::new(template(&function, Some(Trigger::Schedule(schedule)))));
            let command: Command =
                ServiceCommand::DefineSchedule(DefineSchedule { team, function, template, first_due }).into();
            assert!(matches!(self.run(command.clone()), Reply::Service(_)));
            // A former leader may propose it again.
            self.refused(command);
        }
        assert_eq!(self.ledger.schedule_changes(now), []);
        let definitions = self.all::<DefinitionRecord>(Table::Definitions);
        definitions.iter().find(|definition| definition.name == "review")?.schedule().cloned()
    }
}

#[test]
fn a_schedule_follows_the_last_good_version_and_needs_no_instance() {
    let mut cluster = ServiceWorld::of(1);
    cluster.apply_service(workers(1, "a"));
    cluster.all_declare(Some(&each_second()));
    assert_eq!(cluster.defined_schedule(), Some(each_second()));

    let mut watched = workers(1, "fails while it is watched");
    watched.definition.update = Some(UpdatePolicy::default());
    cluster.apply_service(watched);
    let canary = cluster.starting()[0];
    cluster.all_declare(None);
    assert_eq!(cluster.defined_schedule(), Some(each_second()));
    cluster.end(canary, Exit::Signal(11));
    cluster.after(10);
    assert_eq!(cluster.defined_schedule(), Some(each_second()));

    cluster.apply_service(workers(0, "b"));
    cluster.all_declare(Some(&each_minute()));
    cluster.after(30);
    cluster.old_ones_end();
    assert_eq!((cluster.web().ready(), cluster.defined_schedule()), (0, Some(each_minute())));

    cluster.apply_service(workers(1, "c"));
    assert_eq!(cluster.defined_schedule(), Some(each_minute()), "no worker of the new code has registered");
    cluster.all_declare(None);
    cluster.after(10);
    assert_eq!(cluster.defined_schedule(), None);
}

#[test]
fn a_schedule_and_the_definition_of_a_client_never_replace_each_other() {
    let mut cluster = ServiceWorld::of(1);
    cluster.define(template("review", None));
    cluster.apply_service(workers(1, "a"));
    let declaration = cluster.declaration(cluster.instance(1), Some(&each_second())).unwrap();
    assert!(format!("{:?}", cluster.refused(declaration)).contains("a definition has its name"));
    let removal = |cluster: &mut ServiceWorld| -> Command {
        let request = cluster.request();
        DefinitionCommand::Change {
            request,
            name: "review".into(),
            change: DefinitionChange::Remove,
            first_due: None,
            if_version: None,
        }
        .into()
    };
    let command = removal(&mut cluster);
    cluster.run(command);

    cluster.all_declare(Some(&each_second()));
    assert_eq!(cluster.defined_schedule(), Some(each_second()));
    assert!(cluster.declaration(cluster.instance(1), Some(&each_second())).is_none(), "a restart changes nothing");
    for command in [removal(&mut cluster), cluster.application(template("review", None))] {
        assert!(format!("{:?}", cluster.refused(command)).contains("is the schedule of a function"));
    }

    cluster.change(DefinitionChange::Remove);
    assert_eq!(cluster.defined_schedule(), None);
}
