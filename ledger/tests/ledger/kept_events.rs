//! Published events: kept for a time, and got by each job that waits for them once and in order (R102).

use quorla_api::{EventPublished, EventRange, EventTopic, EventsReplayed, Hook, HookScheme, Trigger};
use quorla_ledger::{
    Tables,
    command::{
        AnswerQuestion, Command, CreateToken, DefinitionCommand, Delivery, Publish, RecordOrder, Request, RequestStep,
    },
    definition::DefinitionOutcome,
    erasure::Subject,
    ids::{JobId, TeamId},
    kept_event::{AwaitedEvent, KeptHead, ReplayKept},
    limits::{
        DEDUP_WINDOW, EVENT_READERS_MAX, EVENTS_PASSED_MAX, EXPIRED_RECORDS_MAX, RECEIVERS_WOKEN_AT_ONCE,
        RECEIVERS_WOKEN_MAX,
    },
    outcome::Exit,
    question::Question,
    record::{JobRecord, JobState},
    reply::{Refusal, Reply},
    spec::JobSpec,
    step::Requester,
    tables::{self, Table},
    token::{TokenLimits, TokenRole},
    units::Millis,
    version::{DATA_FOLLOWED, EVENT_RUNS_COUNTED, KEPT_EVENTS, SEEN_IS_FINAL},
};

use crate::{
    build::{BOB, plain},
    costs::of_customer,
    definitions::{reader, template},
    principals::token,
    world::World,
};

impl World {
    /// A world in which Bob's token is limited to the queue `a`.
    fn with_events(slots: u32) -> Self {
        let mut world = Self::with_node(slots).0.at_version(KEPT_EVENTS);
        let limits = TokenLimits { queues: vec!["a".into()], ..TokenLimits::default() };
        world.create_token(CreateToken { limits, ..token(BOB, "bob", TokenRole::Client) });
        world
    }

    fn receive(&mut self, job: JobId, name: &str, key: &str) -> JobId {
        self.receive_within(job, name, key, None)
    }

    fn receive_within(&mut self, job: JobId, name: &str, key: &str, within: Option<Millis>) -> JobId {
        let event = Some(Box::new(AwaitedEvent { topic: EventTopic::new("paid", Some(key)), receipt: None }));
        let question = Some(Box::new(Question { event, within, ..Question::default() }));
        let asked = RequestStep { question, ..self.step(job, name) };
        self.accepted(asked)
    }

    fn pay(&mut self, key: &str, input: &str) -> EventPublished {
        let request = self.request();
        self.pay_with(request, key, input)
    }

    fn pay_as_bob(&mut self, key: &str, input: &str) -> EventPublished {
        let request = Request { principal: BOB, ..self.request() };
        self.pay_with(request, key, input)
    }

    fn pay_with(&mut self, request: Request, key: &str, input: &str) -> EventPublished {
        let key = Some(key.to_owned());
        let publish = Publish { request, event: "paid".into(), input: input.into(), from: None, seed: 0, key };
        match self.run(DefinitionCommand::Publish(publish).into()) {
            Reply::Definition(DefinitionOutcome::Published(published)) => *published,
            other => panic!("not published: {other:?}"),
        }
    }

    fn wake_all(&mut self) {
        for _ in 0..100 {
            let Some(topic) = self.ledger.topics_to_wake(None).next().cloned() else { return };
            self.run(DefinitionCommand::WakeReceivers(topic).into());
        }
        panic!("the pass does not end");
    }

    fn received(&self, step: JobId) -> Option<String> {
        self.job(step).question().unwrap().answer.clone().map(|answer| answer.text)
    }

    fn kept_entries(&self) -> Vec<(u64, Option<JobId>)> {
        let mut entries = Vec::new();
        self.tables.scan(&Table::KeptEntries.prefix(), &mut |key, _| entries.extend(tables::of_kept_entry(key)));
        entries
    }

    fn replay(&mut self, request: Request, numbers: &[u64]) -> EventsReplayed {
        self.replay_with(request, numbers, false)
    }

    fn replay_with(&mut self, request: Request, numbers: &[u64], again: bool) -> EventsReplayed {
        let range = EventRange::default();
        let replay = ReplayKept {
            request,
            name: "late".into(),
            range,
            numbers: numbers.into(),
            next: None,
            last: 9,
            seed: 0,
            again,
        };
        match self.run(DefinitionCommand::ReplayEvents(Box::new(replay)).into()) {
            Reply::Definition(DefinitionOutcome::Replayed(replayed)) => *replayed,
            other => panic!("not replayed: {other:?}"),
        }
    }
}

fn expiry(entries: &[(u64, Option<JobId>)]) -> Command {
    DefinitionCommand::ExpireKeptEvents { team: TeamId::DEFAULT, entries: entries.into() }.into()
}

#[test]
fn each_job_gets_the_events_of_its_key_in_order_whether_they_come_before_or_after_it_asks() {
    let mut world = World::with_events(2);
    let [one, other] = [(); 2].map(|()| world.running(plain()));
    world.pay("B", "0");
    world.pay("A", "1");
    let steps = ["a", "b", "c"].map(|name| world.receive(one, name, "A"));
    assert_eq!(steps.map(|step| world.received(step)), [Some("1".into()), None, None]);
    assert_eq!(world.ledger.open_questions().len(), 0, "no person is asked");
    assert_eq!(world.answer(steps[1], "5"), Reply::Refused(Refusal::JobAsksNothing));
    world.wait(one, &[steps[1]]);
    assert_eq!(world.pay("A", "2").waiting, 2);
    assert_eq!(steps.map(|step| world.received(step)), [Some("1".into()), Some("2".into()), None]);
    world.fire_all();
    assert!(world.is_queued(one));
    let late = world.receive(other, "a", "A");
    assert_eq!(world.received(late).as_deref(), Some("1"));
}

#[test]
fn an_event_reaches_more_steps_than_one_command_may_touch_besides_all_its_readers() {
    let mut world = World::with_events(160);
    (0..EVENT_READERS_MAX).for_each(|number| _ = world.define(reader(&format!("r{number}"), "paid")));
    let wait = |_| {
        let job = world.running(plain());
        world.receive_within(job, "a", "A", Some(Millis(10)))
    };
    let steps: Vec<JobId> = (0..RECEIVERS_WOKEN_AT_ONCE + RECEIVERS_WOKEN_MAX + 1).map(wait).collect();
    assert_eq!(world.pay("A", "1").runs.len(), EVENT_READERS_MAX);
    let woken = |world: &World| steps.iter().filter(|step| world.received(**step).is_some()).count();
    assert_eq!(woken(&world), RECEIVERS_WOKEN_AT_ONCE);
    // The event has come in time, however late the pass is.
    world.pass(100);
    world.fire(100);
    world.wake_all();
    assert_eq!(woken(&world), steps.len());
}

#[test]
fn a_step_that_was_cancelled_or_is_overdue_uses_no_event() {
    let mut world = World::with_events(1);
    let job = world.running(plain());
    let cancelled = world.receive(job, "a", "A");
    let overdue = world.receive_within(job, "b", "A", Some(Millis(10)));
    world.cancel(cancelled);
    world.pass(11);
    world.pay("A", "1");
    assert!(matches!(world.state(overdue), JobState::DeadlineExceeded { .. }), "R52");
    let next = world.receive(job, "c", "A");
    assert_eq!(world.received(next).as_deref(), Some("1"));
}

#[test]
fn the_loser_of_a_race_gives_its_event_back_once() {
    let mut world = World::with_events(1);
    let job = world.running(plain());
    _ = ["1", "2"].map(|input| world.pay("A", input));
    let loser = world.receive(job, "a", "A");
    let requester = Requester { job, fence: world.fence(job) };
    let lose = Command::RecordOrder(RecordOrder {
        requester,
        offset: 0,
        text: String::new(),
        cancel: vec![loser],
        keep: Vec::new(),
    });
    let got = ["b", "c"].map(|name| {
        world.run(lose.clone());
        let step = world.receive(job, name, "A");
        world.received(step).unwrap()
    });
    assert_eq!(got, ["1", "2"]);
}

#[test]
fn continuations_and_their_retries_go_on_after_the_last_event() {
    let mut world = World::with_events(1);
    let mut job = world.running(plain());
    _ = ["1", "2", "3"].map(|input| world.pay("A", input));
    let first = world.receive(job, "a", "A");
    for _ in 0..2 {
        let mut report = world.report(job, Exit::Code(0));
        report.end.continues = true;
        world.run(Command::EndAttempt(report));
        world.fire_all();
        world.plan_all();
        job = world.job(job).flow().unwrap().continued_as.unwrap();
    }
    world.cancel(job);
    world.end(job, Exit::Signal(15));
    let retry = world.retried(job);
    let second = world.receive(retry, "a", "A");
    assert_eq!([first, second].map(|step| world.received(step).unwrap()), ["1", "2"]);
}

#[test]
fn a_step_that_is_replaced_gets_its_event_again() {
    let mut world = World::with_events(1);
    let job = world.running(plain());
    _ = ["1", "2"].map(|input| world.pay("A", input));
    world.receive(job, "a", "A");
    world.cancel(job);
    world.end(job, Exit::Signal(15));
    let retry = world.retried(job);
    // A retry may give a step another input.
    let other = RequestStep { input: [2; 16], question: Some(Box::default()), ..world.step(retry, "a") };
    world.accepted(other);
    let steps = ["b", "c"].map(|name| world.receive(retry, name, "A"));
    assert_eq!(steps.map(|step| world.received(step).unwrap()), ["1", "2"]);
}

#[test]
fn events_of_a_limited_token_wake_only_jobs_within_its_limits_and_hide_no_others() {
    let mut world = World::with_events(3);
    let within = world.running(JobSpec { queue: "a".into(), ..plain() });
    let [early, late] = [(); 2].map(|()| world.running(plain()));
    let steps = [within, early].map(|job| world.receive(job, "a", "A"));
    assert!(world.pay_as_bob("A", "0").leaves_steps_out);
    (0..2 * EVENTS_PASSED_MAX).for_each(|_| drop(world.pay_as_bob("A", "0")));
    world.wake_all();
    assert_eq!(steps.map(|step| world.received(step)), [Some("0".into()), None]);
    world.pay("A", "1");
    let after = world.receive(late, "a", "A");
    world.wake_all();
    assert_eq!([steps[1], after].map(|step| world.received(step).unwrap()), ["1", "1"]);
}

#[test]
fn an_event_wakes_no_job_of_another_team() {
    let mut world = World::with_events(1);
    let job = world.running(plain());
    let step = world.receive(job, "a", "A");
    let team = world.create_team("red");
    let request = Request { team, ..world.request() };
    let published = world.pay_with(request, "A", "1");
    assert_eq!((published.number, published.waiting, world.received(step)), (Some(1), 0, None));
}

#[test]
fn expiry_leaves_nothing_and_a_cursor_outlives_its_events() {
    let mut world = World::with_events(1);
    let job = world.running(plain());
    _ = ["1", "2"].map(|input| world.pay("A", input));
    _ = ["a", "b"].map(|name| world.receive(job, name, "A"));
    let entries = world.kept_entries();
    assert_eq!(entries, [(1, None), (2, None), (2, Some(job))]);
    assert_eq!(world.refused(expiry(&entries[1..])), Refusal::ExpiryIsStale);
    world.run(expiry(&entries[..2]));
    world.pay("A", "3");
    let third = world.receive(job, "c", "A");
    assert_eq!(world.received(third).as_deref(), Some("3"));
    let mut with_key = 0;
    world.tables.scan(&tables::kept_with_key(TeamId::DEFAULT, "A"), &mut |_, _| with_key += 1);
    assert_eq!(with_key, world.count(Table::Topics), "one prefix has all that is kept about a key");
    world.run(expiry(&world.kept_entries()));
    assert_eq!(world.count(Table::Topics) + world.count(Table::KeptEntries), 0);
    assert_eq!(world.all::<KeptHead>(Table::KeptHeads), [KeptHead { last: 3, ..KeptHead::default() }]);
}

#[test]
fn an_event_without_a_key_is_kept_only_once_the_version_is_in_use() {
    for (version, kept) in [(KEPT_EVENTS - 1, 0), (KEPT_EVENTS, 1)] {
        let mut world = World::new().at_version(version);
        let publish = world.publication(None);
        world.run(publish.clone());
        world.run(publish);
        assert_eq!(world.count(Table::KeptEntries), kept);
    }
}

#[test]
fn a_replay_starts_what_the_event_could_have_started_and_takes_effect_once() {
    let mut world = World::with_events(0);
    world.pay("A", "1");
    world.pay_as_bob("A", "2");
    world.pay("B", "3");
    world.define(reader("late", "paid"));
    let request = world.request();
    let replayed = world.replay(request.clone(), &[1, 2, 3]);
    let inputs: Vec<String> = replayed.runs.iter().map(|run| world.input_of(run.job_id.unwrap())).collect();
    assert_eq!((inputs, &replayed.left_out), (vec!["1".to_owned(), "3".to_owned()], &vec![2]));
    world.pay("A", "4");
    assert_eq!(world.replay(request, &[1, 2, 3, 4]), replayed);
    assert_eq!(world.runs_of("late").len(), 3);
}

#[test]
fn a_replay_leaves_out_the_events_whose_run_is_live_or_has_succeeded() {
    let mut world = World::with_events(9).at_version(EVENT_RUNS_COUNTED);
    world.pay("A", "before the definition");
    world.define(reader("late", "paid"));
    let [succeeded, failed, retried, _live] = ["2", "3", "4", "5"].map(|input| world.pay("A", input).runs[0].job_id);
    world.plan_all();
    for (run, code) in [(succeeded, 0), (failed, 1), (retried, 1)] {
        world.end(run, Exit::Code(code));
    }
    world.retried(retried);
    world.expire_ended(|run| run.id == succeeded);
    let mut replay = |again| {
        let request = world.request();
        let replayed = world.replay_with(request, &[1, 2, 3, 4, 5], again);
        (replayed.runs.iter().map(|run| run.number).collect::<Vec<_>>(), replayed.handled)
    };
    assert_eq!(replay(false), (vec![1, 3], vec![2, 4, 5]));
    assert_eq!(replay(false), (vec![], vec![1, 2, 3, 4, 5]));
    assert_eq!(replay(true), (vec![1, 2, 3, 4, 5], vec![]));
}

#[test]
fn an_erasure_finds_the_replayed_and_retried_runs_of_an_event_that_has_expired() {
    let mut world = World::with_events(0);
    world.pay("acme", "same");
    world.pay("zinc", "same");
    world.define(reader("late", "paid"));
    world.pass(5);
    let request = world.request();
    let runs: Vec<JobId> = world.replay(request, &[1, 2]).runs.iter().map(|run| run.job_id.unwrap()).collect();
    world.cancel(runs[0]);
    let retry = world.retried(runs[0]);
    world.run(expiry(&world.kept_entries()));
    let erasure = world.erase(Subject::Customer { label: None, key: Some("acme".into()), cancels: true });
    assert_eq!((erasure.counts.jobs, erasure.removed.is_some()), (2, true));
    assert_eq!([runs[0], retry, runs[1]].map(|run| world.find(run).is_some()), [false, false, true]);
    assert!(!world.has_text("acme"));
}

#[test]
fn an_erasure_follows_an_event_into_continuations_also_if_its_receiver_has_expired() {
    for expires in [false, true] {
        let mut world = World::with_events(1);
        let mut chain = vec![world.running(plain())];
        world.pay("acme", "1");
        for link in 0..3 {
            let job = chain[link];
            if link == 1 {
                world.receive(job, "a", "acme");
            }
            let mut report = world.report(job, Exit::Code(0));
            report.end.continues = true;
            world.run(Command::EndAttempt(report));
            world.fire_all();
            world.plan_all();
            chain.push(world.job(job).flow().unwrap().continued_as.unwrap());
        }
        world.end(chain[3], Exit::Code(0));
        if expires {
            world.run(Command::ExpireJobs { jobs: vec![chain[1]] });
        }
        world.pass(60_000);
        let erasure = world.erase(Subject::Customer { label: None, key: Some("acme".into()), cancels: false });
        assert!(erasure.removed.is_some());
        let kept: Vec<bool> = chain.iter().map(|job| world.find(*job).is_some()).collect();
        assert_eq!(kept, [true, false, false, false], "expires: {expires}");
    }
}

#[test]
fn an_erasure_follows_the_events_that_its_jobs_have_published() {
    let mut world = World::with_events(4).at_version(DATA_FOLLOWED);
    world.define(reader("mail", "paid"));
    let [publisher, receiver, late] = [of_customer("acme"), plain(), plain()].map(|spec| world.running(spec));
    let request = world.request();
    let key = Some("A".to_owned());
    let publish =
        Publish { request, event: "paid".into(), input: "Ann Smith".into(), from: Some(publisher), seed: 0, key };
    world.run(DefinitionCommand::Publish(publish).into());
    world.plan_all();
    world.receive(receiver, "a", "A");
    let run = world.all::<JobRecord>(Table::Live).iter().find(|job| job.origin().is_some()).unwrap().id;
    for job in [publisher, receiver, run] {
        world.end(job, Exit::Code(0));
    }
    world.pass(60_000);
    let label = Some(("customer".into(), "acme".into()));
    let erasure = world.erase(Subject::Customer { label, key: None, cancels: false });
    assert_eq!((erasure.counts.jobs, erasure.counts.events, erasure.removed.is_some()), (3, 1, true));
    assert!(!world.has_text("Ann Smith"));
    world.pay("A", "2");
    let step = world.receive(late, "a", "A");
    assert_eq!(world.received(step).unwrap(), "2", "the erased event wakes no step");
    world.check_whole();
}

#[test]
fn a_delivery_that_comes_twice_is_one_event_and_no_run() {
    let mut world = World::with_events(0);
    let mut hook = template("stripe", Some(Trigger::Hook(Hook { scheme: HookScheme::Stripe, secret: "s".into() })));
    hook.definition.hook_options.publish = Some("paid".into());
    world.define(hook);
    let delivery = Delivery {
        name: "stripe".into(),
        id: Some("1".into()),
        event: None,
        input: b"7".into(),
        seed: 0,
        large_input: None,
        team: TeamId::DEFAULT,
        trace: None,
        publishes: Some(EventTopic::new("paid", Some("A"))),
    };
    for _ in 0..2 {
        assert_eq!(
            world.run(DefinitionCommand::Deliver(delivery.clone()).into()),
            Reply::Definition(DefinitionOutcome::Done)
        );
    }
    assert_eq!((world.count(Table::KeptEntries), world.count(Table::Live)), (1, 0));
    world.refused(DefinitionCommand::Deliver(Delivery { id: None, publishes: None, ..delivery }).into());
}

#[test]
fn a_repeated_answer_to_a_job_does_not_answer_its_next_question() {
    let mut world = World::with_events(1);
    let job = world.running(plain());
    let questions = ["a", "b"].map(|name| {
        let asked = RequestStep { question: Some(Box::default()), ..world.step(job, name) };
        world.accepted(asked)
    });
    let request = world.request();
    for (found, above) in [(questions[0], Some(job)), (job, None), (questions[1], Some(job))] {
        let given = AnswerQuestion { request: request.clone(), job: found, answer: "yes".into(), above };
        assert_eq!(world.run(Command::AnswerQuestion(given)), Reply::Answered);
    }
    assert_eq!(questions.map(|question| world.received(question)), [Some("yes".into()), None]);
}

#[test]
fn what_a_job_has_published_is_not_published_again_while_it_lives() {
    let mut world = World::with_events(1);
    let job = world.running(plain());
    let publish = |world: &mut World, count: usize| {
        let request = Request { key: Some(count.to_string()), ..world.request() };
        let publish = Publish { request, event: "paid".into(), input: Vec::new(), from: Some(job), seed: 0, key: None };
        world.run(DefinitionCommand::Publish(publish).into())
    };
    let pass_a_day = |world: &mut World| {
        world.pass(DEDUP_WINDOW.0 + 1);
        loop {
            let mut requests = Vec::new();
            world.tables.scan(&Table::Requests.prefix(), &mut |key, _| requests.extend(tables::request_of(key)));
            requests.retain(|request| request.time_ms() + DEDUP_WINDOW.0 < world.now);
            requests.truncate(EXPIRED_RECORDS_MAX);
            if requests.is_empty() {
                return;
            }
            assert!(matches!(world.run(Command::ExpireRequests { requests }), Reply::Expired { .. }));
        }
    };
    let first: Vec<Reply> = (0..EXPIRED_RECORDS_MAX).map(|count| publish(&mut world, count)).collect();
    for _ in 0..2 {
        pass_a_day(&mut world);
    }
    for count in [0, EXPIRED_RECORDS_MAX - 1] {
        assert_eq!(publish(&mut world, count), first[count]);
    }
    world.end(job, Exit::Code(0));
    pass_a_day(&mut world);
    assert_eq!([world.count(Table::Requests), world.count(Table::Keys)], [0, 0]);
}

#[test]
fn a_step_knows_when_its_event_was_published_so_that_the_earlier_one_wins_a_race() {
    let mut world = World::with_events(9).at_version(SEEN_IS_FINAL);
    world.pay("early", "1");
    world.pay("late", "2");
    world.pass(5);
    let job = world.running(plain());
    let [late, early] = ["late", "early"].map(|key| {
        let step = world.receive(job, key, key);
        world.job(step).received_event().map(|event| (event.at_ms, event.number)).unwrap()
    });
    assert!(early < late && late.0 < world.now, "{early:?} {late:?}");
}
