//! Limits of tokens: queues and names on every path, and quotas that follow from the live jobs (R5).

use quorla_api::{DefinitionChange, QueueLimits, StepTasks};
use quorla_ledger::{
    command::{
        AnswerQuestion, ChangeState, Command, CreateToken, DefinitionCommand, GraphSpec, PutItems, Request,
        RequestStep, RetryFrom, StateChange, SubmitGraph,
    },
    definition::{DefinitionOutcome, NoteRecord, Noted, SkipReason, Template},
    ids::{JobId, TeamId, TokenId},
    outcome::Exit,
    reply::{Refusal, Reply},
    run::PlannedStep,
    spec::{JobSpec, When},
    tables::Table,
    token::{TokenLimits, TokenRefusal, TokenRole},
};

use crate::{
    build::{ALICE, BOB, plain, slots},
    definitions::{reader, template},
    principals::token,
    world::World,
};

fn job(queue: &str, name: &str) -> JobSpec {
    JobSpec { queue: queue.into(), name: name.into(), ..plain() }
}

fn scope() -> TokenLimits {
    TokenLimits { queues: vec!["a".into()], name_prefixes: vec!["ci-".into()], ..TokenLimits::default() }
}

fn jobs_max(max: u64) -> TokenLimits {
    TokenLimits { live_jobs_max: Some(max), ..TokenLimits::default() }
}

fn definition(spec: &JobSpec) -> Template {
    Template { spec: spec.clone(), ..reader(&spec.name, "orders") }
}

impl World {
    /// A world in which Alice, who makes all its requests, has these limits.
    fn limited(limits: TokenLimits) -> Self {
        let mut world = Self::new();
        world.create_token(CreateToken { limits, ..token(ALICE, "alice", TokenRole::Client) });
        world
    }

    fn request_of_bob(&mut self) -> Request {
        Request { principal: BOB, ..self.request() }
    }

    fn submit_as_bob(&mut self, spec: &JobSpec) -> JobId {
        let mut submit = self.submission(spec.clone());
        submit.request.principal = BOB;
        let job = submit.request.id;
        assert_eq!(self.run(Command::Submit(submit)), Reply::Submitted { job });
        job
    }

    fn define_as_bob(&mut self, template: Template) {
        let request = self.request_of_bob();
        let applied = self.run(
            DefinitionCommand::Apply { request, template: Box::new(template), first_due: None, if_version: None }
                .into(),
        );
        assert!(matches!(applied, Reply::Definition(_)), "{applied:?}");
    }

    fn graph(&mut self, specs: Vec<JobSpec>) -> Command {
        let jobs = specs.into_iter().map(|spec| GraphSpec { spec, after: Vec::new() }).collect();
        Command::SubmitGraph(SubmitGraph { request: self.request(), jobs, seed: 0 })
    }

    fn change_of(&mut self, name: &str, change: DefinitionChange) -> Command {
        DefinitionCommand::Change {
            request: self.request(),
            name: name.into(),
            change,
            first_due: None,
            if_version: None,
        }
        .into()
    }

    fn refuse_submit(&mut self, spec: JobSpec) -> Refusal {
        let submit = self.submission(spec);
        self.refused(Command::Submit(submit))
    }

    /// Every way for Alice to submit such a job, or to change one of Bob's.
    fn paths(&mut self, spec: &JobSpec) -> Vec<Command> {
        self.register(1, slots(8));
        let running = self.submit_as_bob(spec);
        let name = spec.name.clone();
        self.define_as_bob(definition(spec));
        let step = RequestStep { spec: job("a", "any"), ..self.step(running, "step") };
        let state = ChangeState {
            request: self.request(),
            queue: spec.queue.clone(),
            function: name.clone(),
            key: "k".into(),
            change: StateChange::Reset,
            if_version: None,
        };
        let retry = RetryFrom::new(self.request(), running, 0);
        vec![
            Command::Submit(self.submission(spec.clone())),
            Command::SubmitArray(self.submission_of_array(spec.clone(), 2)),
            self.graph(vec![job("a", "ci-first"), spec.clone()]),
            Command::RequestStep(Box::new(step)),
            Command::PauseJob { request: self.request(), job: running, paused: true, reason: None },
            Command::AnswerQuestion(AnswerQuestion {
                request: self.request(),
                job: running,
                answer: "yes".into(),
                above: None,
            }),
            Command::Cancel { request: self.request(), job: running, reason: None },
            Command::Retry { request: self.request(), job: running, seed: 0 },
            DefinitionCommand::Retry(retry).into(),
            Command::ChangeState(state),
            DefinitionCommand::Start {
                request: self.request(),
                name: name.clone(),
                input: None,
                seed: 0,
                options: None,
            }
            .into(),
            self.publication(None),
            self.application(definition(&job("a", &name))),
            self.change_of(&name, DefinitionChange::Remove),
        ]
    }
}

#[test]
fn every_path_is_limited_to_the_queues_and_names_of_the_token_also_after_its_removal() {
    let queue = TokenRefusal::QueueIsOutside { queue: "b".into(), queues: scope().queues };
    let name = TokenRefusal::NameIsOutside { name: "web".into(), prefixes: scope().name_prefixes };
    for (spec, expected) in [(job("b", "ci-x"), queue), (job("a", "web"), name)] {
        for is_revoked in [false, true] {
            let mut world = World::limited(scope());
            if is_revoked {
                world.run(Command::RevokeToken { token: TokenId(ALICE.0) });
            }
            for command in world.paths(&spec) {
                assert_eq!(world.refused(command.clone()), Refusal::Token(expected.clone()), "{command:?}");
            }
        }
    }
    let mut world = World::limited(scope());
    for command in world.paths(&job("a", "ci-x")) {
        let is_refused = matches!(world.run(command.clone()), Reply::Refused(Refusal::Token(_)));
        assert_eq!(is_refused, matches!(command, Command::RequestStep(_)), "{command:?}");
    }
}

#[test]
fn a_token_with_only_a_quota_adds_no_step_to_the_job_of_another() {
    let mut world = World::limited(jobs_max(1));
    world.register(1, slots(8));
    let other = world.submit_as_bob(&plain());
    let step = Command::RequestStep(Box::new(world.step(other, "step")));
    assert_eq!(world.refused(step), Refusal::Token(TokenRefusal::RequesterIsOfAnother));
    assert!(!world.ledger.may_suspend(ALICE, TeamId::DEFAULT, other));
}

#[test]
fn a_token_with_limits_may_not_suspend_a_job_that_could_start_meanwhile() {
    let mut world = World::limited(jobs_max(1));
    let queued = world.submit_as_bob(&plain());
    assert!(world.ledger.running(queued).is_none());
    assert!(!world.ledger.may_suspend(ALICE, TeamId::DEFAULT, queued));
}

#[test]
fn a_run_is_refused_if_one_of_its_steps_could_never_start() {
    let mut world = World::limited(jobs_max(10));
    let mut plan = crate::runs::in_order(&["wide"]);
    plan[0].tasks = Some(StepTasks { first: 0, last: 10, running_max: None });
    world.define(Template { plan, ..template("d", None) });
    let start =
        DefinitionCommand::Start { request: world.request(), name: "d".into(), input: None, seed: 0, options: None };
    assert_eq!(
        world.refused(start.into()),
        Refusal::Token(TokenRefusal::JobsExceedQuota { live: 0, added: 11, max: 10 })
    );
}

#[test]
fn steps_tasks_and_earlier_versions_are_no_way_out() {
    let mut world = World::limited(scope());
    world.register(1, slots(8));
    let is_outside = |refusal| matches!(refusal, Refusal::Token(TokenRefusal::QueueIsOutside { .. }));
    let own = world.running(job("a", "ci-x"));
    let other = world.submit_as_bob(&job("b", "ci-x"));
    let elsewhere = world.step(own, "step");
    assert!(is_outside(world.refused(Command::RequestStep(Box::new(elsewhere)))));
    assert!(
        world.ledger.may_suspend(ALICE, TeamId::DEFAULT, own)
            && !world.ledger.may_suspend(ALICE, TeamId::DEFAULT, other)
    );

    let mut array = world.submission_of_array(job("b", "ci-x"), 2);
    array.request.principal = BOB;
    let array = world.accept_array(array);
    for job in [array, array.task_at(1)] {
        let request = world.request();
        assert!(is_outside(world.refused(Command::Cancel { request, job, reason: None })));
    }

    let spec = job("b", "ci-d/s");
    let step = PlannedStep {
        name: "s".into(),
        spec,
        tasks: None,
        awaited: 0,
        when: When::Success,
        condition: None,
        sources: None,
        output: None,
    };
    let with_step = Template { plan: vec![step], ..definition(&job("a", "ci-d")) };
    let apply = world.application(with_step.clone());
    assert!(is_outside(world.refused(apply)));
    world.define_as_bob(with_step);
    world.define_as_bob(Template { spec: job("a", "ci-d"), ..template("ci-d", None) });
    let rollback = world.change_of("ci-d", DefinitionChange::Rollback { to: None });
    assert!(is_outside(world.refused(rollback)));
}

#[test]
fn a_queue_is_changed_only_by_a_token_that_covers_all_its_jobs() {
    let by_queue = TokenLimits { name_prefixes: Vec::new(), ..scope() };
    for (limits, queue, is_allowed) in [(by_queue.clone(), "a", true), (by_queue, "b", false), (scope(), "a", false)] {
        let mut world = World::limited(limits);
        let request = world.request();
        let limits = QueueLimits { running_max: Some(1), rate: None, ..QueueLimits::default() };
        for reply in
            [world.pause_queue(queue, true), world.run(Command::LimitQueue { request, queue: queue.into(), limits })]
        {
            assert_eq!(!matches!(reply, Reply::Refused(Refusal::Token(_))), is_allowed, "{queue}: {reply:?}");
        }
    }
}

#[test]
fn the_quota_counts_live_jobs_and_tasks_on_every_path() {
    let mut world = World::limited(jobs_max(4));
    let exceeded = |live, added| Refusal::Token(TokenRefusal::JobsExceedQuota { live, added, max: 4 });
    let first = world.submission(plain());
    world.run(Command::Submit(first.clone()));
    let array = world.submission_of_array(plain(), 4);
    let graph = world.graph(vec![plain(); 4]);
    assert_eq!(world.refused(Command::SubmitArray(array)), exceeded(1, 4));
    assert_eq!(world.refused(graph), exceeded(1, 4));
    let array = world.submit_array(plain(), 3);
    assert_eq!(world.refuse_submit(plain()), exceeded(4, 1));
    assert_eq!(world.run(Command::Submit(first.clone())), Reply::Submitted { job: first.request.id }, "R10");
    let of_bob = world.submit_as_bob(&plain());
    assert_eq!(world.job(of_bob).extras, None, "jobs without a quota take no more room");

    world.cancel(array.task_at(0));
    world.cancel(first.request.id);
    world.submit(plain());
    world.submit(plain());
    let request = world.request();
    assert_eq!(world.refused(Command::Retry { request, job: first.request.id, seed: 0 }), exceeded(4, 1));
}

#[test]
fn the_quota_of_bytes_counts_jobs_and_uploads() {
    let mut world = World::limited(TokenLimits { live_bytes_max: Some(3_000), ..TokenLimits::default() });
    let is_exceeded = |refusal| matches!(refusal, Refusal::Token(TokenRefusal::BytesExceedQuota { max: 3_000, .. }));
    let mut large = plain();
    large.program.stdin = vec![0; 2_000].into();
    let first = world.submit(large.clone());
    assert!(is_exceeded(world.refuse_submit(large.clone())));
    let upload = world.submission_of_array(plain(), 1).request.id;
    let put = Command::PutItems(PutItems {
        principal: ALICE,
        upload,
        first: 0,
        items: vec!["x".repeat(1_500)],
        team: TeamId::DEFAULT,
    });
    assert!(is_exceeded(world.refused(put.clone())));
    world.cancel(first);
    assert!(matches!(world.run(put), Reply::ItemsPut { .. }));
    assert!(is_exceeded(world.refuse_submit(large)));
}

#[test]
fn steps_count_for_the_submitter_and_may_double_its_quota() {
    let mut world = World::limited(jobs_max(1));
    world.register(1, slots(4));
    let job = world.running(plain());
    let step = world.request_step(job, "first");
    let by_worker = RequestStep { request: world.request_of_bob(), ..world.step(job, "second") };
    let refusal = world.refused(Command::RequestStep(Box::new(by_worker.clone())));
    assert_eq!(refusal, Refusal::Token(TokenRefusal::JobsExceedQuota { live: 2, added: 1, max: 2 }));
    world.end(step, Exit::Code(0));
    world.accepted(by_worker);
}

#[test]
fn an_event_skips_the_reader_whose_owner_has_used_up_its_quota() {
    let mut world = World::limited(jobs_max(1));
    world.define(reader("of-alice", "orders"));
    world.define_as_bob(reader("of-bob", "orders"));
    world.submit(plain());
    let publish = world.publication(None);
    let Reply::Definition(DefinitionOutcome::Published(published)) = world.run(publish) else { panic!("refused") };
    assert_eq!(published.runs.iter().map(|run| run.definition.as_str()).collect::<Vec<_>>(), ["of-bob"]);
    let notes: Vec<NoteRecord> = world.all(Table::DefinitionNotes);
    assert!(notes.iter().any(|note| note.what == Noted::Dropped(SkipReason::QuotaIsUsed)), "{notes:?}");
}

#[test]
fn who_reads_an_event_does_not_decide_who_may_publish_it() {
    for (prefix, started, left_out) in [("ci-", vec!["ci-own"], vec!["other"]), ("or", vec!["ci-own", "other"], vec![])]
    {
        let mut world = World::limited(TokenLimits { name_prefixes: vec!["ci-".into(), prefix.into()], ..scope() });
        world.define(definition(&job("a", "ci-own")));
        world.define_as_bob(definition(&job("b", "other")));
        let mut world = world.at_version(3);
        let publish = world.publication(None);
        let Reply::Definition(DefinitionOutcome::Published(published)) = world.run(publish) else { panic!("refused") };
        assert_eq!(published.runs.iter().map(|run| run.definition.as_str()).collect::<Vec<_>>(), started);
        assert_eq!(published.left_out, left_out);
        let notes: Vec<NoteRecord> = world.all(Table::DefinitionNotes);
        let noted = notes.iter().filter(|note| note.what == Noted::Dropped(SkipReason::PublisherIsLimited));
        assert_eq!(noted.count(), left_out.len());
    }
}

#[test]
fn only_clients_have_limits_and_those_are_bounded() {
    let many = TokenLimits { queues: vec!["q".into(); 9], ..TokenLimits::default() };
    for (role, limits, expected) in [
        (TokenRole::Worker, scope(), TokenRefusal::RoleHasNoLimits),
        (TokenRole::Admin, jobs_max(1), TokenRefusal::RoleHasNoLimits),
        (TokenRole::Client, jobs_max(0), TokenRefusal::LimitsAreInvalid),
        (TokenRole::Client, many, TokenRefusal::LimitsAreInvalid),
    ] {
        let create = Command::CreateToken(CreateToken { limits, ..token(ALICE, "t", role) });
        assert_eq!(World::new().refused(create), Refusal::Token(expected));
    }
}
