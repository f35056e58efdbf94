//! Random histories of programs that request any kind of step under any name, while people cancel, retry, pause and answer.
//! No command may panic, all jobs must be able to end, and their removal must leave no record and no count behind.

use proptest::{
    collection::vec,
    prelude::{ProptestConfig, any, proptest},
};
use quorla_api::{FunctionDefaults, FunctionDescription};
use quorla_ledger::{
    command::{AwaitSteps, Command, LocalEnd, ReplaySteps, RequestStep, StepKind, StepTerms, Undo},
    ids::JobId,
    outcome::{Exit, RetryAdvice},
    record::{JobRecord, JobState},
    spec::{JobSpec, Restart},
    step::Requester,
    tables::Table,
    version::SEEN_IS_FINAL,
};

use crate::{
    build::{call, labels, plain, slots, worker},
    world::World,
};

/// The choices of one move. Zeros make the plainest one.
struct Dice(u128);

impl Dice {
    fn below(&mut self, bound: usize) -> usize {
        let bound = bound as u128;
        let drawn = self.0 % bound;
        self.0 /= bound;
        drawn as usize
    }

    fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == count - 1
    }

    fn pick<T: Clone>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())].clone()
    }

    fn job(&mut self, world: &World, table: Table, fits: impl Fn(&JobRecord) -> bool) -> Option<JobId> {
        let jobs: Vec<JobId> = world.all::<JobRecord>(table).into_iter().filter(fits).map(|record| record.id).collect();
        (!jobs.is_empty()).then(|| self.pick(&jobs))
    }

    fn spec(&mut self) -> JobSpec {
        let mut spec = self.pick(&[plain(), plain(), call("plain"), call("queued")]);
        spec.key = self.pick(&[None, None, None, None, Some("ann"), Some("bob")]).map(str::to_owned);
        spec.retry.attempts_max = self.pick(&[1, 3]);
        spec.timeouts.job_ms = self.one_in(8).then_some(30);
        spec.labels = labels(self.pick(&[&[][..], &[("a", "b")][..]]));
        if self.one_in(6) {
            (spec.restart, spec.retry.attempts_max) = (Restart::Never, 1);
        }
        spec.debounce_ms = (self.one_in(3) && spec.key.is_some()).then_some(10);
        spec.replace = self.one_in(3) && spec.key.is_some();
        spec.cache_ms = (self.one_in(8) && spec.key.is_none()).then_some(1_000);
        spec
    }

    fn step(&mut self, world: &mut World, job: JobId) -> RequestStep {
        let local = |code| StepKind::Local(Some(Box::new(LocalEnd { code, ..LocalEnd::default() })));
        let others = [StepKind::AtEnd, StepKind::AtFailure, StepKind::Local(None), local(0), local(1)];
        let kind = if self.one_in(2) { self.pick(&others) } else { StepKind::Job };
        let mut asked = world.step(job, self.pick(&["one", "two", "three"]));
        asked.input = [self.pick(&[1, 1, 2]); 16];
        if !matches!(kind, StepKind::Local(_)) {
            asked.question = self.one_in(8).then(Box::default);
            asked.spec = self.spec();
        }
        let undo = self
            .one_in(if kind == StepKind::Local(None) { 1 } else { 3 })
            .then(|| Box::new(Undo { spec: self.spec(), digest: [self.pick(&[1, 1, 2]); 16] }));
        let keeps_failure = self.one_in(3);
        asked.terms =
            (!self.one_in(12)).then(|| Box::new(StepTerms { kind, undo, keeps_failure, ..StepTerms::default() }));
        asked
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, max_shrink_iters: 500, ..ProptestConfig::default() })]

    #[test]
    fn any_history_of_steps_ends_and_leaves_nothing_behind(moves in vec(any::<u128>(), 60..160)) {
        let mut world = if moves[0] % 4 == 0 { World::with_node(6).0 } else { World::that_undoes(6) };
        if moves[0] % 2 == 1 {
            world.use_version(SEEN_IS_FINAL);
        }
        world.run(Command::RegisterNode(worker(1, 1, 6, &[("plain", ""), ("queued", "")])));
        let defaults = FunctionDefaults { queue: Some("other".into()), ..FunctionDefaults::default() };
        world.describe(FunctionDescription::new("queued").defaults(defaults));
        for mut dice in moves.into_iter().map(Dice) {
            if dice.one_in(4) { person_acts(&mut world, &mut dice) } else { program_acts(&mut world, &mut dice) };
        }
        end_all(&mut world);
        world.check_all_is_removed();
    }
}

/// `None` if there was nothing to act on.
fn program_acts(world: &mut World, dice: &mut Dice) -> Option<()> {
    let Some(job) = dice.job(world, Table::Live, |job| job.state.placed().is_some()) else {
        return begin(world, dice);
    };
    let requester = Requester { job, fence: world.fence(job) };
    let command = match dice.below(12) {
        0..=5 => Command::RequestStep(Box::new(dice.step(world, job))),
        6..=9 => {
            let mut report =
                world.report(job, dice.pick(&[Exit::Code(0), Exit::Code(0), Exit::Code(1), Exit::GivenUp]));
            report.end.continues = dice.one_in(8) && world.job(job).demand.calls_function();
            report.end.advice = if dice.one_in(8) { RetryAdvice::Never } else { RetryAdvice::ByPolicy };
            report.tails.stdout.bytes = "7".into();
            report.refill = dice.one_in(2);
            Command::EndAttempt(report)
        }
        10 => {
            let step = dice.job(world, Table::Live, |step| step.step_of().is_some_and(|of| of.job == job))?;
            Command::AwaitSteps(AwaitSteps { requester, steps: vec![step], any: dice.one_in(2) })
        }
        _ => Command::ReplaySteps(ReplaySteps { requester, unused: dice.one_in(2).then(|| vec![0]) }),
    };
    world.run(command);
    if dice.one_in(2) {
        lead(world);
    }
    Some(())
}

/// Starts what waits, and a new job or a retry.
fn begin(world: &mut World, dice: &mut Dice) -> Option<()> {
    world.pass(dice.pick(&[10, 10, 10, 60_000]));
    lead(world);
    if dice.one_in(2) {
        let job = dice.job(world, Table::Ended, |job| job.step_of().is_none())?;
        if dice.one_in(3) {
            world.retry_from_step(job, dice.pick(&[0, 1, 2]))
        } else {
            world.retry_job(job)
        };
    } else {
        let submit = world.submission(dice.spec());
        world.run(Command::Submit(submit));
    }
    Some(())
}

fn person_acts(world: &mut World, dice: &mut Dice) -> Option<()> {
    let live = dice.job(world, Table::Live, |_| true);
    let ended = dice.job(world, Table::Ended, |_| true);
    match dice.below(10) {
        0 | 1 => drop(world.cancel(live.or(ended)?)),
        2 => drop(world.retry_job(ended?)),
        3 => drop(world.pause(live?, dice.one_in(2))),
        4 | 5 => {
            let question = dice.job(world, Table::Live, |job| matches!(job.state, JobState::Asked { .. }))?;
            world.answer(question, dice.pick(&["done", "not-done"]));
        }
        6 => drop(world.run(Command::ExpireJobs { jobs: vec![ended?] })),
        7 => _ = world.register(1, slots(6)),
        _ => return begin(world, dice),
    }
    Some(())
}

fn lead(world: &mut World) {
    world.stop_all();
    if world.ledger.next_due().is_some_and(|due| due.0 <= world.now) {
        world.fire_all();
    }
    world.plan_all();
}

/// Cancels all jobs until none is left. Two cancels end any job, once its attempts have ended.
fn end_all(world: &mut World) {
    for _ in 0..20 {
        for JobRecord { id, state, .. } in world.all::<JobRecord>(Table::Live) {
            if matches!(state, JobState::Stopping { .. }) {
                world.end(id, Exit::Signal(15));
            } else if world.job(id).step_of().is_none() {
                world.cancel(id);
            }
        }
        lead(world);
    }
    assert_eq!(world.all::<JobRecord>(Table::Live), []);
}
