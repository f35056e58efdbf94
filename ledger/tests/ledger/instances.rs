//! Services with instances: a small cluster that does what the leader decides, and the claims about single instances.

mod calls;
mod changes;
mod needs;
mod scaling;
mod schedules;
mod updates;
mod versions;

use std::ops::{Deref, DerefMut};

use quorla_api::{DefinitionChange, HealthCheck, Instances, Route, UpdatePolicy};
use quorla_ledger::{
    Records as _, codec,
    command::{Command, DefinitionCommand, RegisterNode},
    definition::{Definition, Template},
    ids::{JobId, NodeId, TeamId},
    outcome::Exit,
    record::{JobState, Stored},
    reply::{Refusal, Reply},
    service::{DecisionTime, Duty, InstanceNote, Loads, Service, ServiceCommand, ServiceRefusal, Steering},
    spec::{Backoff, JobSpec, Program},
    tables::{self, Table},
    units::Millis,
};

use crate::{
    build::{labels, registration, slots},
    definitions::{reader, template},
    world::World,
};

pub(crate) struct ServiceWorld {
    world: World,
    steering: Steering,
    loads: Loads,
    all_reported: bool,
}

impl Deref for ServiceWorld {
    type Target = World;

    fn deref(&self) -> &World {
        &self.world
    }
}

impl DerefMut for ServiceWorld {
    fn deref_mut(&mut self) -> &mut World {
        &mut self.world
    }
}

/// The service `web` with this command, whose instances are probed.
pub(crate) fn web(count: u32, command: &str, change: impl FnOnce(&mut Definition)) -> Template {
    let mut template = template("web", None);
    template.definition.job.command = vec![command.to_owned()];
    template.definition.instances = Some(Instances::exactly(count));
    template.definition.health = Some(HealthCheck { tcp: true, ..HealthCheck::default() });
    template.definition.update = Some(UpdatePolicy::default());
    template.spec.program = Program::new([command]);
    template.spec.retry.backoff = Backoff::default();
    change(&mut template.definition);
    template
}

fn routed(definition: &mut Definition) {
    definition.route = Some(Route::default());
}

impl ServiceWorld {
    fn of(nodes: u8) -> Self {
        let mut world = World::new();
        (1..=nodes).for_each(|number| _ = world.register(number, slots(8)));
        Self { world, steering: Steering::default(), loads: Loads::new(), all_reported: true }
    }

    /// With this service, and all its instances ready.
    fn serving(nodes: u8, template: Template) -> Self {
        let mut cluster = Self::of(nodes);
        cluster.apply_service(template);
        cluster.all_start();
        assert_eq!(cluster.web().record().update, None);
        cluster
    }

    fn web(&self) -> Service<'_> {
        self.ledger.service(TeamId::DEFAULT, "web").unwrap()
    }

    /// Returns the job of the update.
    fn apply_service(&mut self, template: Template) -> JobId {
        self.define(template);
        self.settle();
        self.web().record().last_update.unwrap().job
    }

    fn change(&mut self, change: DefinitionChange) -> Reply {
        let request = self.request();
        let reply = self.run(
            DefinitionCommand::Change { request, name: "web".into(), change, first_due: None, if_version: None }.into(),
        );
        self.settle();
        reply
    }

    fn decide(&mut self) -> Vec<Command> {
        let moment = DecisionTime { now: Millis(self.now), all_reported: self.all_reported };
        self.steering.commands(&self.world.ledger, moment, &self.loads)
    }

    /// Does all that the leader decides at this time. None of it may be refused, or the leader would propose it for ever.
    fn settle(&mut self) {
        loop {
            self.plan_all();
            let commands = self.decide();
            if commands.is_empty() {
                return;
            }
            commands.into_iter().for_each(|command| assert!(matches!(self.run(command), Reply::Service(_))));
        }
    }

    fn after(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.pass(1_000);
            self.settle();
        }
    }

    fn note(&mut self, job: JobId, is_ready: bool) {
        let node = self.node_of(job);
        let fence = self.fence(job);
        let why = if is_ready { "" } else { "status 500" };
        let note = InstanceNote { node, job, fence, port: Some(20_000), is_ready, why: why.to_owned() };
        assert!(matches!(self.run(ServiceCommand::Note(note).into()), Reply::Service(_)));
    }

    /// The instances that run and have never been ready.
    fn starting(&self) -> Vec<JobId> {
        let all = self.web().instances().filter(|live| live.node.is_some() && !live.duty().is_leaving());
        all.filter(|live| live.instance.first_ready_at.is_none()).map(|live| live.job.id).collect()
    }

    fn all_start(&mut self) {
        self.starting().into_iter().for_each(|job| self.note(job, true));
        self.settle();
    }

    /// Lets withdrawn instances be stopped, and end.
    fn old_ones_end(&mut self) {
        self.after(1);
        let all = self.ledger.active_services().flat_map(|service| service.instances());
        let stopping: Vec<JobId> =
            all.filter(|live| matches!(live.job.state, JobState::Stopping { .. })).map(|live| live.job.id).collect();
        stopping.into_iter().for_each(|job| self.end(job, Exit::Signal(15)));
        self.settle();
    }

    /// The versions of the instances that take requests, in order.
    fn versions(&self) -> Vec<u32> {
        let mut versions: Vec<u32> = self.web().endpoints().iter().map(|endpoint| endpoint.version).collect();
        versions.sort_unstable();
        versions
    }

    fn nodes(&self) -> Vec<u32> {
        let mut nodes: Vec<u32> = self.web().endpoints().iter().map(|endpoint| endpoint.node.0).collect();
        nodes.sort_unstable();
        nodes
    }

    /// The instance with this number that takes work, or else the newest one.
    fn instance(&self, number: u32) -> JobId {
        let named = self.web().instances().filter(|live| live.instance.terms.number == number);
        named.max_by_key(|live| (live.duty() == Duty::Serving, live.job.order)).unwrap().job.id
    }

    fn command_of(&self, job: JobId) -> Vec<String> {
        let Stored::V1::<JobSpec>(spec) = codec::decode(&self.tables.read(&tables::spec(job)).unwrap()).unwrap();
        spec.program.command
    }

    fn duty(&self, job: JobId) -> Duty {
        self.job(job).instance().unwrap().duty
    }
}

#[test]
fn instances_are_numbered_jobs_that_spread_over_nodes_or_a_label() {
    let cluster = ServiceWorld::serving(3, web(3, "a", |_| {}));
    assert_eq!(cluster.nodes(), [1, 2, 3]);
    assert_eq!(cluster.job(cluster.instance(2)).name, "web/2");
    assert_eq!(cluster.runs_of("web").len(), 1, "the history has the update, and no instance");

    for (spread, nodes) in [(None, [1, 2, 4, 4]), (Some("rack"), [1, 1, 2, 3]), (Some("unused"), [1, 2, 3, 4])] {
        let mut cluster = ServiceWorld::of(0);
        for (number, zone, rack) in [(1, "a", "x"), (2, "a", "y"), (3, "a", "y"), (4, "b", "y")] {
            cluster.run(Command::RegisterNode(RegisterNode {
                labels: labels(&[("zone", zone), ("rack", rack)]),
                ..registration(number, 1, slots(8))
            }));
        }
        cluster.apply_service(web(4, "a", |web| web.instances.as_mut().unwrap().spread = spread.map(Into::into)));
        cluster.all_start();
        assert_eq!(cluster.nodes(), nodes, "{spread:?}");
    }
}

#[test]
fn one_on_every_node_follows_the_nodes_and_is_updated_node_by_node() {
    let everywhere = |command| web(1, command, |web| web.instances.as_mut().unwrap().every_node = true);
    let mut cluster = ServiceWorld::serving(2, everywhere("a"));
    cluster.register(3, slots(8));
    cluster.drain(NodeId(1), true);
    cluster.settle();
    cluster.all_start();
    assert_eq!(cluster.nodes(), [2, 3]);

    cluster.apply_service(everywhere("b"));
    cluster.all_start();
    assert_eq!((cluster.nodes(), cluster.versions()), (vec![2, 2, 3], vec![1, 1, 2]));
    cluster.after(10);
    cluster.all_start();
    assert_eq!((cluster.nodes(), cluster.versions()), (vec![2, 3], vec![2, 2]));
}

#[test]
fn an_instance_that_keeps_failing_backs_off_and_makes_its_service_stuck() {
    let mut cluster = ServiceWorld::serving(1, web(1, "a", |_| {}));
    cluster.define(reader("alarm", "quorla.service.stuck"));
    for delay in [1, 2, 4, 8, 16] {
        assert_eq!(cluster.web().stuck(), None);
        let failed = cluster.instance(1);
        cluster.end(failed, Exit::Code(3));
        cluster.after(delay - 1);
        assert_eq!((cluster.starting().len(), cluster.web().record().troubles[0].job), (0, Some(failed)));
        cluster.after(1);
        assert_eq!(cluster.starting().len(), 1);
    }
    assert_eq!(cluster.web().stuck().unwrap().why, "exited with code 3");
    cluster.deliver_cluster_events();
    let [alarm] = cluster.runs_of("alarm")[..] else { panic!("one event") };
    assert!(cluster.input_of(alarm).ends_with(r#""why":"exited with code 3"}"#));

    cluster.all_start();
    cluster.after(30);
    assert_eq!(cluster.web().stuck(), None);
}

#[test]
fn an_instance_that_fails_its_health_check_gets_no_requests_and_is_replaced() {
    let mut cluster = ServiceWorld::serving(1, web(2, "a", |_| {}));
    let sick = cluster.instance(1);
    let before = cluster.ledger.directory_version();
    cluster.note(sick, false);
    assert!(cluster.versions().len() == 1 && cluster.ledger.directory_version() > before);

    cluster.all_reported = false;
    cluster.after(10);
    assert_eq!(cluster.duty(sick), Duty::Serving, "R81: its node may not have reached the new leader yet");
    cluster.all_reported = true;
    cluster.after(2);
    assert_eq!(cluster.job(sick).cancel_reason.unwrap(), "it fails its health check: status 500");
    assert_eq!(cluster.starting(), [cluster.instance(1)]);
}

#[test]
fn a_drain_starts_the_replacement_first() {
    let mut cluster = ServiceWorld::serving(3, web(2, "a", |_| {}));
    let old = cluster.instance(1);
    cluster.drain(NodeId(1), true);
    cluster.after(5);
    assert_eq!(cluster.nodes(), [1, 2]);
    cluster.all_start();
    assert_eq!(cluster.nodes(), [2, 3]);
    assert!(matches!(cluster.state(old), JobState::Running(_)), "R83: gateways hear of it before the signal");
    cluster.old_ones_end();
    assert!(matches!(cluster.state(old), JobState::Cancelled { .. }));
}

#[test]
fn an_instance_with_a_route_outlives_the_lease_and_is_adopted_by_the_next_epoch() {
    let mut cluster = ServiceWorld::serving(1, web(2, "a", routed));
    let survivor = cluster.instance(1);
    let gone = cluster.instance(2);
    let fence = cluster.fence(survivor);
    cluster.lapse(NodeId(1));
    cluster.after(120);
    assert!(cluster.web().endpoints().iter().map(|endpoint| endpoint.is_cut_off).eq([true, true]));

    cluster.run(Command::RegisterNode(RegisterNode { survivors: vec![fence], ..registration(1, 99, slots(8)) }));
    let epoch = cluster.ledger.node(NodeId(1)).unwrap().record().epoch;
    assert!(cluster.state(survivor).placed().is_some_and(|placed| (placed.fence, placed.epoch) == (fence, epoch)));
    assert!(cluster.state(gone).is_ended() && cluster.web().ready() == 1);
    cluster.settle();
    cluster.all_start();
    cluster.old_ones_end();
    assert_eq!((cluster.web().instances().count(), cluster.instance(1)), (2, survivor));
}

#[test]
fn an_instance_without_a_lease_is_given_up_when_another_job_has_replaced_it() {
    let mut cluster = ServiceWorld::serving(2, web(1, "a", routed));
    let old = cluster.instance(1);
    let note = InstanceNote {
        node: NodeId(1),
        job: old,
        fence: cluster.fence(old),
        port: None,
        is_ready: true,
        why: String::new(),
    };
    cluster.lapse(NodeId(1));
    cluster.settle();
    assert!(!cluster.state(old).is_ended());
    cluster.all_start();
    assert!(cluster.state(old).is_ended() && cluster.nodes() == [2]);
    assert_eq!(cluster.refused(ServiceCommand::Note(note).into()), Refusal::AttemptIsStale);
}

#[test]
fn an_exclusive_service_never_has_more_instances_than_it_wants() {
    let exclusive = |command| web(1, command, |web| (web.exclusive, web.route) = (true, Some(Route::default())));
    let mut cluster = ServiceWorld::serving(2, exclusive("a"));
    let first = cluster.instance(1);
    cluster.lapse(NodeId(1));
    assert!(cluster.state(first).is_ended(), "R17");
    cluster.settle();
    cluster.all_start();

    cluster.apply_service(exclusive("b"));
    cluster.after(5);
    assert_eq!((cluster.web().instances().count(), cluster.starting().len()), (1, 0));
    cluster.old_ones_end();
    cluster.all_start();
    assert_eq!(cluster.versions(), [2]);
}

#[test]
fn a_paused_service_has_no_instances_and_a_removed_one_leaves_nothing() {
    let mut cluster = ServiceWorld::serving(1, web(2, "a", routed));
    cluster.change(DefinitionChange::Pause { reason: None });
    cluster.old_ones_end();
    assert!(cluster.ledger.active_services().next().is_none() && cluster.ledger.directory().services[0].is_stopped);
    cluster.change(DefinitionChange::Resume);
    cluster.all_start();
    assert_eq!(cluster.versions(), [1, 1]);

    let update = cluster.apply_service(web(2, "b", routed));
    cluster.change(DefinitionChange::Remove);
    assert!(
        matches!(cluster.state(update), JobState::Cancelled { .. }) && cluster.ledger.directory().services.is_empty()
    );
    cluster.old_ones_end();
    assert_eq!(
        (cluster.count(Table::Services), cluster.count(Table::DefinitionVersions), cluster.ledger.live_jobs()),
        (0, 0, 0)
    );
}

#[test]
fn what_does_not_fit_a_service_is_refused() {
    let mut cluster = ServiceWorld::serving(1, web(1, "a", routed));
    let rival = cluster.application(web(1, "a", |web| (web.name, web.route) = ("api".into(), Some(Route::default()))));
    assert_eq!(cluster.refused(rival), ServiceRefusal::RouteIsTaken { by: Some("web".into()) }.into());
    let run = DefinitionCommand::Start {
        request: cluster.request(),
        name: "web".into(),
        input: None,
        seed: 0,
        options: None,
    };
    assert_eq!(cluster.refused(run.into()), ServiceRefusal::HasNoRuns.into());
    let instance = cluster.instance(1);
    let update = cluster.web().record().last_update.unwrap().job;
    let managed = Reply::Refused(ServiceRefusal::JobIsManaged.into());
    assert_eq!([cluster.pause(instance, true), cluster.retry_job(update)], [managed.clone(), managed]);
    assert_eq!(
        cluster.change(DefinitionChange::Rollback { to: None }),
        Reply::Refused(ServiceRefusal::NoGoodVersion.into())
    );
}
