//! Teams: each has its own names, none reaches the jobs of another, and a removed one leaves nothing behind (R76, R77).

use quorla_api::{
    FunctionDescription, MODEL_FUNCTION,
    limits::{ONE_TEAM_LABEL, SANDBOX_LABEL, TEAMS_LABEL},
};
use quorla_ledger::{
    Tables as _,
    audit::{AuditCommand, AuditRow},
    command::{AnswerQuestion, Command, CreateToken, RegisterNode, Request, Submit},
    explain::WaitReason,
    files::{
        BeginUpload, FilesCommand, FilesDigest, FilesNameChange, FilesRef, FilesRefusal, Owner, SetSize, is_of_team,
    },
    function::FunctionCommand,
    ids::{JobId, NodeId, Principal, TeamId, TokenId},
    limits::QUEUES_PAUSED_MAX,
    outcome::Exit,
    record::JobState,
    reply::{Refusal, Rejection, Reply},
    spec::{After, JobSpec, When},
    tables::Table,
    team::{SWEPT, SWEPT_KEYS_MAX, TeamCommand, TeamQuota, TeamRefusal, TeamSetting, TeamSettings},
    token::{TokenLimits, TokenRole},
    units::Bytes,
};

use crate::{
    build::{ALICE, call, labels, plain, registration, slots, spec, worker},
    definitions::{reader, template},
    secrets::{self, founded},
    world::World,
};

pub(crate) const RED: TeamId = TeamId(1);
pub(crate) const BLUE: TeamId = TeamId(2);
const SET: FilesDigest = FilesDigest([1; 32]);

impl World {
    /// Red, blue, and a node of so many slots that keeps them apart.
    pub(crate) fn with_teams(count: u32) -> Self {
        let mut world = founded();
        assert_eq!([world.create_team("red"), world.create_team("blue")], [RED, BLUE]);
        world.add_node(1, count, &[(TEAMS_LABEL, "users")]);
        world
    }

    pub(crate) fn add_node(&mut self, n: u8, count: u32, own: &[(&str, &str)]) -> NodeId {
        let mut node = RegisterNode { labels: labels(own), ..registration(n, 1, slots(count)) };
        node.capacity.cpu.0 = 8_000;
        let Reply::NodeRegistered { node, .. } = self.run(Command::RegisterNode(node)) else { panic!("refused") };
        node
    }

    pub(crate) const fn of(&mut self, team: TeamId) -> &mut Self {
        self.team = team;
        self
    }

    pub(crate) fn set_team(&mut self, team: TeamId, change: TeamSetting) {
        let request = self.of(TeamId::DEFAULT).request();
        assert_eq!(self.run(TeamCommand::Set { request, team, changes: vec![change] }.into()), Reply::Team(team));
    }

    pub(crate) fn refused_job(&mut self, spec: JobSpec) -> Refusal {
        let submit = self.submission(spec);
        self.refused(Command::Submit(submit))
    }

    pub(crate) fn create_team(&mut self, name: &str) -> TeamId {
        let create =
            TeamCommand::Create { request: self.request(), name: name.into(), settings: TeamSettings::default() };
        let Reply::Team(team) = self.run(create.into()) else { panic!("not created") };
        team
    }

    fn removal(&mut self, name: &str) -> Command {
        TeamCommand::Remove { request: self.of(TeamId::DEFAULT).request(), name: name.into() }.into()
    }

    fn open_in(&mut self, team: TeamId, n: u8, function: &str) -> NodeId {
        let worker = RegisterNode { team, name: "worker".into(), ..worker(n, 1, 2, &[(function, "")]) };
        let Reply::NodeRegistered { node, .. } = self.run(Command::RegisterNode(worker)) else { panic!("refused") };
        node
    }
}

fn token(n: u8, team: Option<TeamId>, by: Option<Principal>) -> Command {
    Command::CreateToken(CreateToken {
        id: TokenId([n; 32]),
        name: "ci".into(),
        role: TokenRole::Admin,
        by,
        life: None,
        replaces: true,
        person: None,
        limits: TokenLimits::default(),
        team,
        inputs: false,
        pool: None,
    })
}

#[test]
fn a_job_of_another_team_is_refused_like_one_that_never_was() {
    let mut world = World::with_teams(4);
    let ended = world.of(RED).running(plain());
    world.end(ended, Exit::Code(1));
    let running = world.running(plain());
    let array = world.submit_array(plain(), 9);
    let step = world.step(running, "a");
    let never = |job: JobId| JobId(job.0 ^ 1 << 60);
    for team in [BLUE, TeamId::DEFAULT] {
        for own in [ended, running, array, array.task_at(3)] {
            let refusals = [own, never(own)].map(|job| {
                let request = world.of(team).request();
                let retry =
                    if job.is_array() { world.submission_of_array(plain(), 1).request } else { request.clone() };
                let mut step = step.clone();
                (step.request, step.requester.job) = (request.clone(), job);
                let waits = spec(|spec| spec.after = vec![After { job, when: When::End }]);
                let reads = spec(|spec| spec.program.options.files = vec![FilesRef::SavedBy(job).into()]);
                let commands = [
                    Command::Cancel { request: request.clone(), job, reason: None },
                    Command::Retry { request: retry, job, seed: 0 },
                    Command::AnswerQuestion(AnswerQuestion {
                        request: request.clone(),
                        job,
                        answer: "yes".into(),
                        above: None,
                    }),
                    Command::RequestStep(Box::new(step)),
                    Command::Submit(Submit { request: request.clone(), spec: waits, seed: 0 }),
                    Command::Submit(Submit { request: request.clone(), spec: reads, seed: 0 }),
                    Command::PauseJob {
                        request,
                        job: job.of_task().map_or(job, |(array, _)| array),
                        paused: true,
                        reason: None,
                    },
                ];
                commands.map(|command| format!("{:?}", world.refused(command)).replace(&job.to_string(), "ID"))
            });
            assert_eq!(refusals[0], refusals[1], "{own}");
        }
    }
    assert!(!world.ledger.may_suspend(ALICE, BLUE, running) && world.ledger.may_suspend(ALICE, RED, running));
    let step = world.of(RED).request_step(running, "a");
    assert_eq!(world.job(step).team(), RED);
    world.submit(spec(|spec| spec.program.options.files = vec![FilesRef::SavedBy(ended).into()]));
}

#[test]
fn two_teams_use_the_same_names_without_meeting() {
    let mut world = World::with_teams(16);
    let keyed = spec(|spec| spec.key = Some("k".into()));
    let debounced = JobSpec { debounce_ms: Some(500), ..keyed.clone() };
    let mut waiting = Vec::new();
    for team in [RED, BLUE, TeamId::DEFAULT] {
        world.of(team).running(keyed.clone());
        waiting.push(world.submit(debounced.clone()));
        let request = Request { key: Some("once".into()), ..world.request() };
        let job = request.id;
        assert_eq!(world.run(Command::Submit(Submit { request, spec: plain(), seed: 0 })), Reply::Submitted { job });
        assert_eq!(world.define(reader("reader", "orders")), 1);
        let publication = world.publication(None);
        world.run(publication);
        assert_eq!(world.runs_of("reader").into_iter().filter(|run| world.job(*run).team() == team).count(), 1);
        let cached = world.ask_cache(JobSpec { cache_ms: Some(9_000), ..plain() });
        world.plan_all();
        world.end(cached, Exit::Code(0));
        world.pause_queue("default", true);
        secrets::set(&mut world, "db", 1);
    }
    assert!(waiting.iter().all(|job| world.job(*job).replaced_by().is_none()));
    assert_eq!([Table::Secrets, Table::Queues, Table::Cached, Table::Runs].map(|table| world.count(table)), [3; 4]);
}

#[test]
fn a_failed_job_starts_only_the_readers_of_its_team_and_its_events_and_rows_name_that() {
    let mut world = World::with_teams(4);
    for team in [RED, BLUE] {
        world.of(team).define(reader("alarm", "quorla.job.failed"));
    }
    let first = world.pages().len();
    let job = world.running(plain());
    world.end(job, Exit::Code(1));
    world.pause_queue("bulk", true);
    world.run(quorla_ledger::command::DefinitionCommand::DeliverClusterEvents.into());
    assert_eq!(world.runs_of("alarm").iter().map(|run| world.job(*run).team()).collect::<Vec<_>>(), [BLUE]);
    for page in &world.pages()[first..] {
        assert_eq!(page.teams, vec![BLUE; page.events.len()], "{page:?}");
    }
    let row = world.all::<AuditRow>(Table::Audit).pop().unwrap();
    assert_eq!((row.team.as_deref(), row.detail.as_str()), (Some("blue"), "team blue"));
}

#[test]
fn a_worker_gets_only_the_calls_of_its_team_but_that_for_models_gets_all() {
    let mut world = World::with_teams(1);
    let red = world.open_in(RED, 1, "f");
    let job = world.of(BLUE).queued(call("f"));
    assert_eq!(world.ledger.why_waiting(job, &world.tables), Some(WaitReason::Place(Vec::new())));
    assert_eq!(world.assign(job, red), Reply::Refused(Refusal::NodeIsUnknown));
    let blue = world.open_in(BLUE, 2, "f");
    world.plan_all();
    assert_eq!(world.node_of(job), blue);
    world.open_in(TeamId::DEFAULT, 3, MODEL_FUNCTION);
    world.of(RED).running(call(MODEL_FUNCTION));
}

#[test]
fn a_node_with_sandboxes_takes_no_team_if_it_says_that_it_serves_one() {
    let mut world = founded();
    world.use_version(quorla_ledger::version::NODES_OF_ONE_TEAM);
    world.create_team("red");
    let node = world.add_node(1, 4, &[(SANDBOX_LABEL, "bubblewrap"), (ONE_TEAM_LABEL, "default")]);
    let job = world.of(RED).queued(plain());
    let rejections = vec![(node, Rejection::TeamsAreNotSeparated)];
    assert_eq!(world.ledger.why_waiting(job, &world.tables), Some(WaitReason::Place(rejections)));
    world.of(TeamId::DEFAULT).running(plain());
}

#[test]
fn a_team_runs_only_on_nodes_that_separate_teams_and_that_it_is_bound_to() {
    let mut world = founded();
    world.create_team("red");
    let open = world.add_node(1, 4, &[("pool", "ml")]);
    let shared = world.add_node(2, 4, &[(TEAMS_LABEL, "users")]);
    world.set_team(RED, TeamSetting::Nodes(vec!["pool=ml".parse().unwrap()]));
    let job = world.of(RED).queued(plain());
    let bound = Rejection::TeamIsBound { constraint: "pool=ml".into() };
    let rejections = vec![(open, Rejection::TeamsAreNotSeparated), (shared, bound)];
    assert_eq!(world.ledger.why_waiting(job, &world.tables), Some(WaitReason::Place(rejections)));
    world.set_team(RED, TeamSetting::Nodes(Vec::new()));
    world.plan_all();
    assert_eq!(world.node_of(job), shared);
    let as_web = spec(|spec| spec.program.options.run_as = Some("web".into()));
    assert_eq!(world.of(RED).refused_job(as_web), TeamRefusal::UserIsFixed.into());
}

#[test]
fn a_team_that_must_use_sandboxes_gets_one_for_each_command() {
    let mut world = World::with_teams(4);
    let before = world.of(RED).running(plain());
    world.set_team(RED, TeamSetting::Sandbox(true));
    let step = world.of(RED).request_step(before, "a");
    let job = world.queued(plain());
    let array = world.submit_array(plain(), 2);
    assert!(
        [world.job(step).demand, world.job(job).demand, world.array(array).record.demand]
            .iter()
            .all(|it| it.is_sandboxed())
    );
    let in_directory = spec(|spec| spec.program.working_directory = Some("/srv".into()));
    assert!(matches!(world.refused_job(in_directory.clone()), Refusal::SpecIsInvalid(_)));
    let application =
        world.application(quorla_ledger::definition::Template { spec: in_directory, ..template("t", None) });
    assert!(matches!(world.refused(application), Refusal::SpecIsInvalid(_)));
    world.of(BLUE).running(plain());
}

#[test]
fn the_list_of_a_team_bounds_its_sandboxes_and_no_other_jobs() {
    use quorla_api::{AllowedHost, Network};

    let host = |text: &str| text.parse::<AllowedHost>().unwrap();
    let sandboxed = |network, hosts: &[&str]| {
        spec(|spec| {
            spec.require_sandbox().unwrap();
            spec.program.options.network = network;
            spec.program.options.hosts = hosts.iter().map(|text| host(text)).collect();
        })
    };
    let mut world = World::with_teams(4);
    world.set_team(RED, TeamSetting::Network(Some(vec![host("*.a.example")])));
    for (asked, network, hosts) in [
        (sandboxed(Network::Host, &[]), Network::Cluster, vec![host("*.a.example")]),
        (sandboxed(Network::Cluster, &["x.a.example"]), Network::Cluster, vec![host("x.a.example")]),
        (sandboxed(Network::None, &[]), Network::None, Vec::new()),
        (plain(), Network::Host, Vec::new()),
    ] {
        let job = world.of(RED).submit(asked);
        let stored = quorla_ledger::Records::read(&world.tables, &quorla_ledger::tables::spec(job)).unwrap();
        let options = quorla_ledger::files::decode::<JobSpec>(&stored).program.options;
        assert_eq!((options.network, options.hosts), (network, hosts));
    }
    let wider = sandboxed(Network::Cluster, &["x.a.example", "b.example"]);
    assert_eq!(world.refused_job(wider.clone()), TeamRefusal::HostIsNotAllowed(host("b.example")).into());
    world.of(BLUE).queued(wider);
}

#[test]
fn an_untrusted_sandbox_gets_the_network_cluster_or_the_list_of_its_team() {
    use quorla_api::{AllowedHost, Isolation, Network};

    let sandboxed = |isolation, network| {
        spec(|spec| {
            spec.require_sandbox().unwrap();
            spec.program.options.isolation = isolation;
            spec.program.options.network = network;
        })
    };
    let list: Vec<AllowedHost> = vec!["a.example".parse().unwrap()];
    let mut world = World::with_teams(4);
    world.set_team(RED, TeamSetting::Network(Some(list.clone())));
    for (team, isolation, expected) in [
        (BLUE, None, (Network::Host, Vec::new())),
        (BLUE, Some(Isolation::Trusted), (Network::Host, Vec::new())),
        (BLUE, Some(Isolation::UntrustedOnHost), (Network::Host, Vec::new())),
        (BLUE, Some(Isolation::Untrusted), (Network::Cluster, Vec::new())),
        (RED, Some(Isolation::Untrusted), (Network::Cluster, list.clone())),
        (RED, Some(Isolation::UntrustedOnHost), (Network::Cluster, list)),
    ] {
        let job = world.of(team).submit(sandboxed(isolation, Network::Host));
        let stored = quorla_ledger::Records::read(&world.tables, &quorla_ledger::tables::spec(job)).unwrap();
        let options = quorla_ledger::files::decode::<JobSpec>(&stored).program.options;
        assert_eq!((options.network, options.hosts), expected, "{isolation:?}");
    }
    let public = sandboxed(Some(Isolation::Untrusted), Network::Public);
    assert!(matches!(world.of(RED).refused_job(public.clone()), Refusal::SpecIsInvalid(_)));
    world.of(BLUE).submit(public);
}

#[test]
fn a_digest_gives_no_access_and_a_set_counts_for_each_team_that_has_it() {
    let mut world = World::with_teams(4);
    world.upload_set(1, Owner::Client(ALICE, RED));
    let with_set = spec(|spec| spec.program.options.files = vec![SET.into()]);
    let unknown: Refusal = FilesRefusal::IsUnknown(SET.into()).into();
    for team in [BLUE, TeamId::DEFAULT] {
        assert_eq!(world.of(team).refused_job(with_set.clone()), unknown);
        assert_eq!(world.refused(FilesCommand::Keep(team, SET).into()), unknown);
        let name =
            FilesCommand::ChangeName { request: world.request(), name: "a".into(), change: FilesNameChange::Set(SET) };
        assert_eq!(world.refused(name.into()), unknown);
        assert!(!is_of_team(&world.tables, SET, team));
    }
    world.set_team(BLUE, TeamSetting::Quota(TeamQuota::Files, Some(15)));
    world.upload_set(1, Owner::Client(ALICE, BLUE));
    let used = |world: &World| {
        [TeamId::DEFAULT, RED, BLUE].map(|team| world.ledger.team_usage(team, &world.tables).files_bytes)
    };
    assert_eq!(used(&world), [0, 10, 10]);
    let size = SetSize { stored: Bytes(10), ..SetSize::default() };
    let second =
        BeginUpload { digest: FilesDigest([2; 32]), size, owner: Owner::Client(ALICE, BLUE), bytes_max: Bytes(99) };
    let full = TeamRefusal::QuotaIsUsed { quota: TeamQuota::Files, used: 10, added: 10, max: 15 };
    assert_eq!(world.refused(FilesCommand::Begin(second).into()), full.into());
    assert_eq!((world.expire_sets(0), used(&world), world.count(Table::SetTeams)), (Vec::new(), [0; 3], 0));
}

#[test]
fn a_teams_token_acts_only_in_its_team() {
    let mut world = World::with_teams(4);
    let admin = Principal([1; 32]);
    for (n, team) in [(1, Some(RED)), (2, Some(BLUE)), (3, None)] {
        assert_eq!(world.run(token(n, team, None)), Reply::TokenCreated, "the same name in each team");
    }
    let unknown: Refusal = TeamRefusal::IsUnknown.into();
    for team in [Some(BLUE), None] {
        assert_eq!(world.refused(token(9, team, Some(admin))), unknown);
        let request = Request { principal: admin, ..world.of(team.unwrap_or_default()).request() };
        assert_eq!(world.refused(Command::Submit(Submit { request, spec: plain(), seed: 0 })), unknown);
    }
    let request = Request { principal: admin, ..world.of(RED).request() };
    assert_eq!(
        world.refused(TeamCommand::Set { request, team: RED, changes: vec![TeamSetting::Share(9)] }.into()),
        unknown
    );
    world.add_node(7, 1, &[]);
    // The ids of the cluster itself, of other tokens, and of a node.
    for n in [0, 2, 3, 7] {
        assert!(matches!(world.refused(token(n, Some(RED), Some(admin))), Refusal::SpecIsInvalid(_)), "{n}");
    }
    for n in [2, 3, 1] {
        world.run(AuditCommand::RevokeToken { by: admin, token: TokenId([n; 32]) }.into());
        assert_eq!(world.ledger.trust().tokens().find(TokenId([n; 32])).is_none(), n == 1);
    }
}

#[test]
fn one_team_leaves_room_for_others_in_a_bound_that_they_share() {
    let mut world = World::with_teams(1);
    let mut pause = |team, number: usize| {
        let pause = Command::PauseQueue {
            request: world.of(team).request(),
            queue: format!("q{number}"),
            paused: true,
            reason: None,
        };
        world.apply_bytes(&[quorla_ledger::codec::encode_command(&pause)]).replies.remove(0)
    };
    let taken = (0..QUEUES_PAUSED_MAX).take_while(|number| pause(RED, *number) == Reply::PauseIsSet).count();
    assert_eq!(taken, 205, "four times what is left");
    assert_eq!(pause(RED, taken), Reply::Refused(TeamRefusal::RestIsForOthers { what: "paused queues".into() }.into()));
    assert_eq!(pause(BLUE, 0), Reply::PauseIsSet);
}

#[test]
fn a_removed_team_leaves_nothing_and_its_name_inherits_nothing() {
    let mut world = World::with_teams(1);
    world.run(token(1, Some(RED), None));
    world.open_in(RED, 1, "chat");
    world.run(Command::Function(FunctionCommand::Describe(RED, vec![FunctionDescription::new("chat")])));
    world.upload_set(1, Owner::Client(ALICE, RED));
    let request = world.of(RED).request();
    world.run(FilesCommand::ChangeName { request, name: "a".into(), change: FilesNameChange::Set(SET) }.into());
    secrets::set(&mut world, "db", 1);
    world.limit(None, Some(3));
    world.pause_queue("bulk", true);
    let job = world.running(JobSpec { key: Some("ann".into()), ..call("chat") });
    let removal = world.removal("red");
    assert_eq!(world.refused(removal.clone()), TeamRefusal::IsInUse { jobs: 1, definitions: 0 }.into());
    world.answer_call(job, Exit::Code(0), 1, b"state");
    assert_eq!(world.run(removal.clone()), Reply::Team(RED));
    assert!(world.ledger.trust().tokens().find(TokenId([1; 32])).is_none());
    assert_eq!(world.of(RED).refused_job(plain()), TeamRefusal::IsUnknown.into());
    assert_eq!(world.of(TeamId::DEFAULT).create_team("red"), TeamId(3));
    assert_eq!(world.run(removal), Reply::Team(RED), "R10: a repeated removal spares the new team");
    let left = |world: &World| {
        let mut keys = Vec::new();
        SWEPT
            .iter()
            .for_each(|table| world.tables.scan(&table.of_team(RED), &mut |key, _| keys.push(key.to_vec().into())));
        keys
    };
    assert!((6..SWEPT_KEYS_MAX).contains(&left(&world).len()));
    for _ in 0..2 {
        assert_eq!(world.run(TeamCommand::Sweep { team: RED, keys: left(&world) }.into()), Reply::Team(RED));
    }
    assert_eq!((left(&world).len(), world.ledger.trust().teams().removed().count()), (0, 0));
    assert!(matches!(world.state(job), JobState::Succeeded { .. }));
    world.run(Command::ExpireJobs { jobs: vec![job] });
    assert_eq!((world.ledger.meta().state_bytes, world.count(Table::FunctionKeys)), (Bytes(0), 0));
    assert_eq!(world.refused(TeamCommand::Sweep { team: BLUE, keys: Vec::new() }.into()), Refusal::ExpiryIsStale);
    let removal = world.removal("default");
    assert_eq!(world.refused(removal), TeamRefusal::IsDefault.into());
}
