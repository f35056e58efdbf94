//! Updates of services, and their rollbacks (R81, R82).

use quorla_api::{DefinitionChange, IdentityProvider, Route, RouteAccess, UpdatePolicy};
use quorla_ledger::{
    command::DefinitionCommand,
    definition::{DefinitionRecord, DefinitionRefusal, Template},
    files::{FilesCommand, FilesDigest, FilesNameChange, FilesRef, Owner},
    ids::{JobId, TeamId},
    limits::DEFINITION_VERSIONS_KEPT,
    notification::PendingNotification,
    outcome::{Exit, Failure},
    record::JobState,
    reply::Reply,
    service::{FailureCounts, Load, ServiceCommand, ServiceOutcome, ServiceRefusal, Steering, UpdateStage, WorkKind},
    spec::JobSpec,
    tables::Table,
    units::Millis,
    version::CHANGES_AS_SEEN,
};

use super::{ServiceWorld, web};
use crate::{build::ALICE, definitions::reader};

fn updated(count: u32, command: &str, policy: UpdatePolicy) -> Template {
    web(count, command, |web| web.update = Some(policy))
}

impl ServiceWorld {
    fn why_failed(&self, update: JobId) -> String {
        let JobState::Failed { failure: Failure::Update { why }, .. } = self.state(update) else {
            panic!("{:?}", self.state(update))
        };
        why
    }

    fn progress(&self) -> String {
        self.web().progress(Millis(self.now)).unwrap()
    }

    /// Takes an update with the usual policy to its end.
    pub(super) fn roll_out(&mut self, template: Template) {
        let update = self.apply_service(template);
        while !self.state(update).is_ended() {
            self.all_start();
            self.after(10);
        }
        assert!(self.job(update).has_succeeded());
        self.old_ones_end();
    }
}

#[test]
fn a_rolling_update_watches_its_first_instance_and_keeps_the_capacity() {
    let mut cluster = ServiceWorld::serving(3, web(3, "a", |_| {}));
    let update = cluster.apply_service(web(3, "b", |_| {}));
    assert_eq!(cluster.progress(), "version 2: 0 of the first 1 ready; web/1 is being prepared by its node");
    cluster.all_start();
    cluster.after(9);
    assert_eq!(
        (cluster.versions(), cluster.progress()),
        (vec![1, 1, 1, 2], "version 2: 1 ready, and watched for another 1s".into())
    );
    cluster.after(1);
    for expected in [[1, 1, 2], [1, 2, 2]] {
        assert_eq!((cluster.versions(), cluster.starting().len()), (expected.to_vec(), 1));
        cluster.all_start();
    }
    assert_eq!((cluster.versions(), cluster.nodes()), (vec![2, 2, 2], vec![1, 2, 3]));
    assert!(cluster.job(update).has_succeeded());
}

#[test]
fn a_canary_is_compared_with_the_old_version_over_the_same_time() {
    // The old instance has served 1,000 calls before the update. Then each of the two gets 50.
    for (failed_before, old_failed, new_failed, is_promoted) in
        [(0, 0, 50, false), (0, 50, 50, true), (900, 0, 40, false), (0, 0, 5, true)]
    {
        let mut cluster = ServiceWorld::serving(1, web(1, "a", |_| {}));
        let old = (cluster.instance(1), WorkKind::Calls);
        let update = cluster.apply_service(web(1, "b", |_| {}));
        let new = (cluster.starting()[0], WorkKind::Calls);
        cluster.all_start();
        let before = FailureCounts { ended: 1_000, failed: failed_before };
        let during = |failed| FailureCounts { ended: 50, failed };
        for tallies in [vec![(old, before)], vec![(old, before + during(old_failed)), (new, during(new_failed))]] {
            let load = Load { tallies: tallies.into_iter().collect(), ..Load::default() };
            cluster.loads = [(cluster.web().record().id, load)].into();
            cluster.after(5);
        }
        assert_eq!(cluster.job(update).has_succeeded(), is_promoted);
        if !is_promoted {
            let why = "of 50 calls to the canary failed, and 0 of 50 to version 1; rolled back to version 1";
            assert_eq!(cluster.why_failed(update), format!("{new_failed} {why}"));
        }
    }
}

#[test]
fn all_at_once_starts_beside_the_old_instances_and_stop_first_makes_room() {
    let mut cluster = ServiceWorld::serving(1, web(2, "a", |_| {}));
    cluster.apply_service(updated(2, "b", UpdatePolicy { all_at_once: true, ..UpdatePolicy::default() }));
    cluster.all_start();
    assert_eq!(cluster.versions(), [1, 1, 2, 2]);
    cluster.after(10);
    cluster.old_ones_end();

    cluster.apply_service(updated(2, "c", UpdatePolicy { stop_first: true, watch_ms: 0, ..UpdatePolicy::default() }));
    for expected in [2, 3] {
        assert_eq!((cluster.versions(), cluster.starting().len()), (vec![expected], 0));
        cluster.old_ones_end();
        cluster.all_start();
    }
    assert_eq!(cluster.versions(), [3, 3]);
}

#[test]
fn a_version_that_fails_is_rolled_back_and_the_old_instances_stay() {
    let mut cluster = ServiceWorld::serving(1, web(2, "a", |_| {}));
    cluster.define(reader("alarm", "quorla.service.rolled_back"));
    let old = [cluster.instance(1), cluster.instance(2)];

    let update = cluster.apply_service(web(2, "fails while it is watched", |_| {}));
    let canary = cluster.starting()[0];
    cluster.all_start();
    cluster.end(canary, Exit::Signal(11));
    cluster.settle();
    assert_eq!(cluster.why_failed(update), "web/1 was killed by signal 11; rolled back to version 1");
    assert_eq!(cluster.web().record().last_update.unwrap().failed_instance, Some(canary));
    let row = cluster.rows().pop().unwrap();
    assert_eq!((row.by, row.action.as_str()), (None, "definition.rollback"));
    assert_eq!(row.detail, "to version 1; the update to version 2 has failed");

    let update = cluster.apply_service(web(2, "fails at once", |_| {}));
    for _ in 0..3 {
        let canary = cluster.starting()[0];
        cluster.end(canary, Exit::Code(1));
        cluster.after(2);
    }
    assert_eq!(cluster.why_failed(update), "web/1 exited with code 1; rolled back to version 3");

    assert_eq!((cluster.versions(), [cluster.instance(1), cluster.instance(2)]), (vec![1, 1], old));
    let definitions: Vec<DefinitionRecord> = cluster.all(Table::Definitions);
    assert_eq!((definitions[1].version, cluster.web().record().update.clone()), (5, None));
    cluster.deliver_cluster_events();
    assert_eq!(cluster.runs_of("alarm").len(), 2);
}

#[test]
fn the_deadline_includes_waiting_for_a_node_but_not_an_outage() {
    let mut cluster = ServiceWorld::serving(1, web(8, "a", |_| {}));
    let policy = UpdatePolicy { deadline_ms: 20_000, ..UpdatePolicy::default() };
    let update = cluster.apply_service(updated(8, "b", policy));
    cluster.after(5);
    cluster.pass(60_000);
    cluster.steering = Steering::default();
    cluster.after(20);
    assert!(!cluster.state(update).is_ended());
    cluster.after(1);
    assert!(
        cluster
            .why_failed(update)
            .starts_with("no further instance became ready within 20s; web/1 is waiting for a node")
    );
    assert_eq!(cluster.web().instances().count(), 8);
}

#[test]
fn with_ask_a_person_promotes_the_canary_or_rolls_it_back() {
    for (answer, versions) in [("yes", [2, 2, 2]), ("no", [1, 1, 1])] {
        let mut cluster = ServiceWorld::serving(1, web(3, "a", |_| {}));
        let policy =
            UpdatePolicy { canary: Some(2), ask: true, watch_ms: 0, deadline_ms: 5_000, ..UpdatePolicy::default() };
        let update = cluster.apply_service(updated(3, "b", policy));
        cluster.all_start();
        cluster.after(10);
        let UpdateStage::Asking { question } = cluster.web().record().update.as_ref().unwrap().stage else {
            panic!("it asks")
        };
        assert!(cluster.ledger.open_questions().eq([question]) && cluster.versions() == [1, 1, 1, 2, 2]);
        assert_eq!(cluster.answer(question, answer), Reply::Answered);
        cluster.settle();
        cluster.all_start();
        assert_eq!((cluster.versions(), cluster.job(update).has_succeeded()), (versions.to_vec(), answer == "yes"));
    }
}

#[test]
fn the_route_of_new_code_waits_for_its_promotion_unless_it_ends_the_access_of_outsiders() {
    let routed = |command, path: &str, who: &str| {
        let access = if who == "anyone" { RouteAccess::Public } else { RouteAccess::Token };
        let provider = who.strip_prefix("users of ").map(|audience| IdentityProvider {
            issuer: "https://id.example.com".to_owned(),
            audience: audience.to_owned(),
        });
        web(1, command, |web| web.route = Some(Route { path: path.to_owned(), access, provider, ..Route::default() }))
    };
    let path = |cluster: &ServiceWorld| cluster.ledger.directory().services[0].route.clone().unwrap().path;
    for (before, command, after, at_first) in [
        ("team", "b", "anyone", "/old"),
        ("team", "a", "team", "/new"),
        ("anyone", "b", "team", "/new"),
        ("anyone", "b", "users of a", "/new"),
        ("users of a", "b", "users of a", "/old"),
        ("users of a", "b", "users of b", "/new"),
        ("users of a", "b", "team", "/new"),
    ] {
        let mut cluster = ServiceWorld::serving(1, routed("a", "/old", before));
        cluster.apply_service(routed(command, "/new", after));
        cluster.all_start();
        assert_eq!(path(&cluster), at_first, "{before:?} to {after:?}");
        cluster.after(10);
        assert_eq!(path(&cluster), "/new");
    }
}

#[test]
fn a_newer_apply_replaces_an_update_and_a_cancel_rolls_it_back() {
    let mut cluster = ServiceWorld::serving(1, web(2, "a", |_| {}));
    let replaced =
        cluster.apply_service(updated(2, "b", UpdatePolicy { ask: true, watch_ms: 0, ..UpdatePolicy::default() }));
    cluster.all_start();
    let newer = cluster.apply_service(web(2, "c", |_| {}));
    assert!(matches!(cluster.state(replaced), JobState::Cancelled { .. }));
    assert_eq!((cluster.versions(), cluster.ledger.open_questions().len()), (vec![1, 1], 0));
    cluster.all_start();
    cluster.cancel(newer);
    cluster.settle();
    assert_eq!((cluster.versions(), cluster.web().record().target.version), (vec![1, 1], 4));
}

#[test]
fn a_rollback_goes_at_once_to_the_last_good_version_however_old_that_is() {
    let mut cluster = ServiceWorld::serving(1, web(2, "a", |_| {}));
    cluster.roll_out(web(2, "b", |_| {}));
    for _ in 0..DEFINITION_VERSIONS_KEPT {
        let update = cluster.apply_service(web(2, "bad", |_| {}));
        cluster.cancel(update);
        cluster.settle();
        cluster.old_ones_end();
    }
    cluster.change(DefinitionChange::Rollback { to: None });
    assert_eq!(cluster.starting().len(), 2);
    cluster.all_start();
    assert_eq!(cluster.web().record().update, None, "it is not watched");
    assert_eq!(cluster.command_of(cluster.instance(1)), ["a"]);

    cluster.roll_out(web(2, "c", |_| {}));
    cluster.define(web(2, "d", |_| {}));
    assert_eq!(cluster.count(Table::DefinitionVersions), DEFINITION_VERSIONS_KEPT as usize);
}

#[test]
fn a_second_rollback_never_returns_to_the_version_that_the_first_has_left() {
    let mut cluster = ServiceWorld::serving(1, web(1, "a", |_| {}));
    cluster.change_counters(|meta| meta.command_version = CHANGES_AS_SEEN);
    cluster.roll_out(web(1, "broken", |_| {}));
    let roll_back = |cluster: &mut ServiceWorld, if_version| {
        let request = cluster.request();
        let change = DefinitionChange::Rollback { to: None };
        cluster
            .run(DefinitionCommand::Change { request, name: "web".into(), change, first_due: None, if_version }.into())
    };
    assert!(matches!(roll_back(&mut cluster, Some(2)), Reply::Definition(_)));
    let differs = DefinitionRefusal::VersionDiffers { expected: 2, current: 3 };
    assert_eq!(roll_back(&mut cluster, Some(2)), Reply::Refused(differs.into()));
    assert_eq!(roll_back(&mut cluster, None), Reply::Refused(ServiceRefusal::NoGoodVersion.into()), "while it runs");
    cluster.settle();
    cluster.all_start();
    assert_eq!(cluster.web().record().update, None);
    assert_eq!(roll_back(&mut cluster, None), Reply::Refused(ServiceRefusal::NoGoodVersion.into()));
}

#[test]
fn a_first_version_that_fails_keeps_trying_and_becomes_good_when_it_works() {
    let mut cluster = ServiceWorld::of(0);
    let update = cluster.apply_service(updated(1, "a", UpdatePolicy { deadline_ms: 2_000, ..UpdatePolicy::default() }));
    cluster.after(2);
    assert!(!cluster.why_failed(update).contains("rolled back"));
    cluster.register(1, crate::build::slots(1));
    cluster.settle();
    cluster.all_start();
    assert_eq!(cluster.web().record().good.as_ref().map(|good| good.version), Some(1));
}

#[test]
fn a_new_count_replaces_no_instance_and_a_restart_replaces_all() {
    let mut cluster = ServiceWorld::serving(1, web(1, "a", |_| {}));
    let first = cluster.instance(1);
    cluster.roll_out(web(2, "a", |_| {}));
    assert_eq!((cluster.versions(), cluster.instance(1)), (vec![1, 2], first));

    let restart = ServiceCommand::Restart { request: cluster.request(), name: "web".into() };
    let reply = cluster.run(restart.clone().into());
    assert_eq!(cluster.run(restart.into()), reply);
    let Reply::Service(ServiceOutcome::Updating(update)) = reply else { panic!("{reply:?}") };
    for _ in 0..3 {
        cluster.after(10);
        cluster.all_start();
    }
    assert!(cluster.job(update).has_succeeded() && cluster.versions() == [2, 2] && cluster.instance(1) != first);
}

#[test]
fn a_decision_is_checked_again_when_it_is_applied() {
    let mut cluster = ServiceWorld::serving(1, web(2, "a", |_| {}));
    cluster.define(updated(2, "b", UpdatePolicy { watch_ms: 0, ..UpdatePolicy::default() }));
    let start = cluster.decide().remove(0);
    cluster.run(start.clone());
    assert_eq!(cluster.refused(start), ServiceRefusal::HasChanged.into(), "a former leader's copy");

    let canary = cluster.starting()[0];
    cluster.note(canary, true);
    let promote = cluster.decide().remove(0);
    cluster.run(promote);
    let withdraw = cluster.decide().remove(0);
    cluster.note(canary, false);
    cluster.run(withdraw);
    assert_eq!(cluster.versions(), [1, 1]);
}

#[test]
fn a_named_set_changes_the_files_of_instances_only_by_an_update() {
    let put = |cluster: &mut ServiceWorld, number: u8| {
        cluster.upload_set(number, Owner::Client(ALICE, TeamId::DEFAULT));
        let request = cluster.request();
        let change = FilesNameChange::Set(FilesDigest([number; 32]));
        cluster.run(FilesCommand::ChangeName { request, name: "config".into(), change }.into());
    };
    let mut template = web(1, "a", |_| {});
    template.spec.program.options.files = vec![FilesRef::Name { name: "config".into(), version: None }.into()];
    let mut cluster = ServiceWorld::of(1);
    put(&mut cluster, 1);
    cluster.roll_out(template.clone());
    assert_eq!(cluster.define(template.clone()), 1);

    put(&mut cluster, 2);
    let crashed = cluster.instance(1);
    cluster.end(crashed, Exit::Code(1));
    cluster.after(2);
    let specs: Vec<JobSpec> = cluster.all(Table::Specs);
    let sets: Vec<_> =
        specs.iter().flat_map(|spec| &spec.program.options.files).map(|files| files.set.digest()).collect();
    assert_eq!(sets, [Some(FilesDigest([1; 32])); 2]);
    assert_eq!(cluster.define(template), 2);
}

#[test]
fn updates_and_rollbacks_notify_of_their_ends_and_instances_do_not() {
    let notifying = |command| {
        let mut template = web(1, command, |_| {});
        template.spec.notify = Some("https://a.example/done".to_owned());
        template
    };
    let mut cluster = ServiceWorld::serving(1, notifying("a"));
    cluster.apply_service(notifying("b"));
    let canary = cluster.starting()[0];
    cluster.all_start();
    cluster.end(canary, Exit::Code(1));
    cluster.settle();
    let mut pending: Vec<PendingNotification> = cluster.all(Table::Notifications);
    pending.sort_by_key(|told| told.job.order);
    let ends: Vec<_> = pending.iter().map(|told| (told.job.name.as_str(), told.job.has_succeeded())).collect();
    assert_eq!(ends, [("web", true), ("web", false), ("web", true)]);
}
