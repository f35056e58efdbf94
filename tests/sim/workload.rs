//! What clients ask for: small and large jobs, with retries, deadlines, delays, constraints and idempotency keys.
//!
//! It defines the behaviour of a job's process, which is encoded in its command line. Every job can end, because each
//! fits an idle cluster.

use std::collections::BTreeMap;

use quorla_actors::{messages::Work, planning::retention::Retention};
use quorla_api::{PLACEHOLDER, QueueLimits, Rate};
use quorla_ledger::{
    command::Tasks,
    ids::{JobId, TeamId},
    limits::{FUNCTION_LABEL_PREFIX, TASKS_PER_PAGE},
    outcome::Exit,
    spec::{
        Backoff, Constraint, Demand, JobSpec, Kill, LabelRule, Limits, Program, Resources, Restart, RetryPolicy,
        Timeouts,
    },
    units::{Bytes, MilliCpu, Millis},
};

use super::{dice::Dice, messages::Site};

pub(super) mod definitions;

/// The resources of every node.
pub(super) fn capacity() -> Resources {
    Resources { cpu: MilliCpu(4_000), memory: Bytes(1 << 30), slots: 4, ..Resources::default() }
}
const SIGTERM: u8 = 15;
/// The label of nodes that can limit the memory of jobs.
const LIMITS_MEMORY: &str = "quorla.limits.memory";

/// What a process does.
#[derive(Clone, Copy, Debug)]
pub(super) struct Behaviour {
    pub(super) runs_ms: u64,
    /// This many attempts fail before one succeeds. With a memory limit, they fail by exceeding it.
    pub(super) failures: u32,
    /// It ignores the first signal, and ends only when it is killed.
    pub(super) stubborn: bool,
    /// For a task with an item: its index.
    pub(super) index: Option<u32>,
    /// Steps that it requests, one after the other.
    pub(super) steps: u32,
}

impl Behaviour {
    fn drawn(dice: &mut Dice) -> Self {
        let runs_ms = match dice.between(0, 99) {
            0..=5 => dice.between(12_000, 30_000),
            6..=19 => dice.between(2_000, 9_000),
            _ => dice.between(20, 1_500),
        };
        let failures = if dice.chance(300) { u32::try_from(dice.between(1, 4)).expect("few") } else { 0 };
        Self { runs_ms, failures, stubborn: dice.chance(200), index: None, steps: 0 }
    }

    fn command(self) -> Vec<String> {
        let Self { runs_ms, failures, stubborn, steps, .. } = self;
        let words = [runs_ms.to_string(), failures.to_string(), stubborn.to_string(), steps.to_string()];
        std::iter::once("work".to_owned()).chain(words).collect()
    }

    /// The behaviour that a command line asks for, or the input of a call.
    pub(super) fn read(work: &Work) -> Self {
        let input = String::from_utf8_lossy(work.program.stdin.as_bytes());
        let given: Vec<&str> = match work.program.command.len() > 1 {
            true => work.program.command.iter().map(String::as_str).collect(),
            false => input.split(' ').collect(),
        };
        let [_, runs_ms, failures, stubborn, steps] = given[..] else { panic!("not a line of ours: {given:?}") };
        let (runs_ms, index) = match runs_ms.split_once('@') {
            Some((runs_ms, index)) => (runs_ms, Some(index.parse().expect("an index"))),
            None => (runs_ms, None),
        };
        Self {
            index,
            runs_ms: runs_ms.parse().expect("a number"),
            failures: failures.parse().expect("a number"),
            stubborn: stubborn.parse().expect("yes or no"),
            steps: steps.parse().expect("a number"),
        }
    }

    /// How it ends if it is not stopped.
    pub(super) const fn exit(self, attempt: u32, limits: &Limits) -> Exit {
        match (attempt <= self.failures, limits.memory_bytes) {
            (false, _) => Exit::Code(0),
            (true, None) => Exit::Code(3),
            (true, Some(_)) => Exit::OutOfMemory,
        }
    }
}

/// The function that workers offer.
const FUNCTION: &str = "work";

/// Whether the node on this machine acts as a worker. The other nodes are enough for all other jobs.
pub(super) const fn is_worker(site: Site, machines: usize) -> bool {
    machines >= 5 && site.0 + 1 == machines
}

/// The functions that a worker registers.
pub(super) fn functions() -> BTreeMap<String, String> {
    BTreeMap::from([(format!("{FUNCTION_LABEL_PREFIX}{FUNCTION}"), String::new())])
}

/// A call of the function, with a key.
pub(super) fn call(dice: &mut Dice, now: Millis) -> JobSpec {
    let behaviour = Behaviour { runs_ms: dice.between(20, 1_500), ..Behaviour::drawn(dice) };
    let label = format!("{FUNCTION_LABEL_PREFIX}{FUNCTION}");
    let demand = Demand {
        resources: Resources { slots: 1, ..Resources::default() },
        constraints: vec![Constraint { label, rule: LabelRule::Exists }],
        node: None,
        code: None,
        is_suspect: false,
        team: TeamId::DEFAULT,
    };
    let program = Program { stdin: behaviour.command().join(" ").as_str().into(), ..Program::new([FUNCTION]) };
    sometimes_debounced(JobSpec { program, demand, key: Some(key(dice)), ..plain_spec(dice, now) })
}

/// The state that a call leaves if it succeeds.
pub(super) fn state_left_by(job: JobId) -> Vec<u8> {
    job.0.to_be_bytes().to_vec()
}

fn key(dice: &mut Dice) -> String {
    format!("key-{}", dice.between(1, 2))
}

/// The limits of a queue, in some worlds.
pub(super) fn queue_limits(dice: &mut Dice) -> Option<(String, QueueLimits)> {
    dice.chance(500).then(|| {
        let number = |dice: &mut Dice| u32::try_from(dice.between(2, 4)).expect("small");
        let rate = dice.chance(700).then(|| Rate { starts: number(dice), per_ms: dice.between(1_000, 2_000) });
        let running_max = (rate.is_none() || dice.chance(300)).then(|| number(dice));
        (queue(dice), QueueLimits { rate, running_max, ..QueueLimits::default() })
    })
}

/// The leaders' retention. In some worlds it is so small that jobs are removed all the time.
pub(super) fn retention(dice: &mut Dice) -> Retention {
    if !dice.chance(400) {
        return Retention::default();
    }
    Retention {
        jobs_age_max: Millis(dice.between(5_000, 120_000)),
        jobs_max: dice.between(2, 20),
        arrays_max: dice.between(0, 3),
        events_bytes_max: Bytes(dice.between(1_000, 20_000)),
        audit_bytes_max: Bytes(1_000),
        published_age_max: Millis(20_000),
        published_bytes_max: Bytes(2_000),
        ..Retention::default()
    }
}

/// Labels of the node on a machine: half the machines are in each zone.
pub(super) fn labels_of(site: Site) -> BTreeMap<String, String> {
    let zone = if site.0.is_multiple_of(2) { "even" } else { "odd" };
    let limits = limits_memory(site).then(|| (LIMITS_MEMORY.to_owned(), "cgroup-v2".to_owned()));
    limits.into_iter().chain([("zone".to_owned(), zone.to_owned())]).collect()
}

/// Whether a machine can limit the memory of jobs. Each zone has one that can.
pub(super) const fn limits_memory(site: Site) -> bool {
    site.0 % 4 != 2
}

/// A random job, submitted at ledger time `now`.
pub(super) fn spec(dice: &mut Dice, now: Millis) -> JobSpec {
    let mut spec = plain_spec(dice, now);
    if dice.chance(150) {
        let steps = u32::try_from(dice.between(1, 3)).expect("few");
        spec.program.command = Behaviour { runs_ms: dice.between(20, 500), steps, ..Behaviour::drawn(dice) }.command();
    } else if dice.chance(80) {
        spec.restart = Restart::Never;
        spec.retry.attempts_max = 1;
    }
    spec.key = dice.chance(200).then(|| key(dice));
    if dice.chance(200) {
        // A real node adds the same constraint to a job with a memory limit.
        spec.program.options.limits.memory_bytes = Some(1 << 20);
        spec.demand.constraints.push(Constraint { label: LIMITS_MEMORY.to_owned(), rule: LabelRule::Exists });
    }
    sometimes_debounced(sometimes_cached(spec))
}

/// Debounces one in three jobs with a key, half of them without a delay.
fn sometimes_debounced(spec: JobSpec) -> JobSpec {
    let draw = spec.kill.grace.0;
    JobSpec { debounce_ms: (draw.is_multiple_of(3) && spec.key.is_some()).then_some(draw % 2 * draw), ..spec }
}

/// Gives one job in five a cache time, and one of only two programs, so that many jobs are equal.
fn sometimes_cached(mut spec: JobSpec) -> JobSpec {
    let draw = spec.kill.grace.0;
    if draw.is_multiple_of(5) && spec.key.is_none() {
        let (runs_ms, failures) = if draw.is_multiple_of(2) { (1_500, 0) } else { (700, 1) };
        spec.program.command = Behaviour { runs_ms, failures, stubborn: false, index: None, steps: 0 }.command();
        (spec.cache_ms, spec.no_cache) = (Some(draw * 20), draw.is_multiple_of(11));
    }
    spec
}

/// A step of a job. Some request one themselves.
pub(super) fn step_spec(dice: &mut Dice, now: Millis) -> JobSpec {
    let behaviour = Behaviour::drawn(dice);
    let steps = u32::from(dice.chance(150));
    let command = Behaviour { runs_ms: behaviour.runs_ms.min(4_000), steps, ..behaviour }.command();
    sometimes_cached(JobSpec { program: Program::new(command), not_before_ms: None, ..plain_spec(dice, now) })
}

/// A program with clean-up steps and a fallback. It fails never, once or always.
pub(super) fn trip(dice: &mut Dice, now: Millis) -> JobSpec {
    let behaviour = Behaviour { failures: [0, 1, 1, 99][dice.index(4)], steps: 1, ..Behaviour::drawn(dice) };
    let mut spec = short_step(dice, now, false);
    (spec.name, spec.program, spec.retry.attempts_max) =
        (super::trips::TRIP.to_owned(), Program::new(behaviour.command()), 2);
    spec.timeouts.job_ms = dice.chance(150).then(|| dice.between(1_000, 8_000));
    JobSpec { key: dice.chance(100).then(|| key(dice)), ..spec }
}

/// A step of such a program.
pub(super) fn short_step(dice: &mut Dice, now: Millis, fails: bool) -> JobSpec {
    let behaviour =
        Behaviour { runs_ms: dice.between(20, 400), failures: 99 * u32::from(fails), ..Behaviour::drawn(dice) };
    JobSpec {
        program: Program::new(behaviour.command()),
        demand: Demand { resources: Resources { slots: 1, ..Resources::default() }, ..Demand::default() },
        retry: RetryPolicy { attempts_max: 1, retryable_exit_codes: Vec::new(), ..retry(dice) },
        timeouts: Timeouts::default(),
        not_before_ms: None,
        ..plain_spec(dice, now)
    }
}

/// A job that outlasts the phase with faults.
pub(super) fn long_job(dice: &mut Dice, now: Millis) -> JobSpec {
    let behaviour = Behaviour { runs_ms: dice.between(42_000, 56_000), failures: 0, ..Behaviour::drawn(dice) };
    JobSpec { program: Program::new(behaviour.command()), ..short_step(dice, now, false) }
}

pub(super) fn plain_spec(dice: &mut Dice, now: Millis) -> JobSpec {
    JobSpec {
        name: "simulated".to_owned(),
        queue: queue(dice),
        priority: u8::try_from(dice.between(0, 3) * 10).expect("small"),
        program: Program::new(Behaviour::drawn(dice).command()),
        demand: demand(dice),
        retry: retry(dice),
        timeouts: timeouts(dice),
        not_before_ms: dice.chance(120).then(|| now.0 + dice.between(500, 8_000)),
        kill: Kill { signal: SIGTERM, grace: Millis(dice.between(50, 1_500)) },
        output_tail_bytes: 8 * 1_024,
        ..JobSpec::default()
    }
}

/// The job of an array's tasks. It is short, because the tasks may run one at a time.
pub(super) fn spec_of_tasks(dice: &mut Dice, now: Millis) -> JobSpec {
    let runs_ms = dice.between(20, 2_500);
    let failures = if dice.chance(300) { 1 } else { 0 };
    let command = Behaviour { runs_ms, failures, stubborn: dice.chance(300), index: None, steps: 0 }.command();
    task_spec(command, dice, now)
}

/// The same for an array whose items give each task's duration and index.
pub(super) fn spec_of_items(dice: &mut Dice, now: Millis) -> JobSpec {
    let mut task = task_spec(spec_of_tasks(dice, now).program.command, dice, now);
    task.program.command[1] = PLACEHOLDER.to_owned();
    task
}

fn task_spec(command: Vec<String>, dice: &mut Dice, now: Millis) -> JobSpec {
    let mut task = JobSpec { key: None, debounce_ms: None, restart: Restart::OnFailure, ..spec(dice, now) };
    if task.cache_ms.is_none() {
        task.program.command = command;
    }
    task
}

/// The items of a future array.
pub(super) fn items(dice: &mut Dice) -> Vec<String> {
    (0..=dice.between(0, LAST_INDEX_MAX)).map(|index| format!("{}@{index}", dice.between(20, 2_500))).collect()
}

/// Maximum distance between an array's first and last index.
const LAST_INDEX_MAX: u64 = 6;
/// An offset of the indexes at which an array's task marks span two pages.
const SHIFT: u32 = TASKS_PER_PAGE - 3;

/// Which tasks an array has, and how many may run at once.
pub(super) fn tasks(dice: &mut Dice) -> (Tasks, Option<u32>) {
    let first = dice.between(0, 2);
    let shift = if dice.chance(200) { SHIFT } else { 0 };
    let [first, last] =
        [first, dice.between(first, LAST_INDEX_MAX)].map(|index| shift + u32::try_from(index).expect("small"));
    let running_max = dice.chance(600).then(|| if dice.chance(700) { 1 } else { 2 });
    (Tasks::Range { first, last }, running_max)
}

/// A random task index for a request.
pub(super) fn index(dice: &mut Dice) -> u32 {
    let shift = if dice.chance(200) { SHIFT } else { 0 };
    shift + u32::try_from(dice.between(0, LAST_INDEX_MAX)).expect("small")
}

/// One of the queues that jobs are spread over.
pub(super) fn queue(dice: &mut Dice) -> String {
    if dice.chance(600) { "default".to_owned() } else { format!("queue-{}", dice.between(1, 2)) }
}

fn demand(dice: &mut Dice) -> Demand {
    let resources = if dice.chance(120) {
        capacity()
    } else {
        let slots = u32::try_from(dice.between(1, 2)).expect("small");
        Resources { cpu: MilliCpu(dice.between(1, 15) * 100), memory: Bytes(1 << 20), slots, ..Resources::default() }
    };
    let rule = dice.chance(150).then(|| match dice.between(0, 3) {
        0 => LabelRule::Equals("even".to_owned()),
        1 => LabelRule::NotEquals("even".to_owned()),
        2 => LabelRule::In(vec!["odd".to_owned(), "none".to_owned()]),
        _ => LabelRule::Exists,
    });
    let constraints = rule.into_iter().map(|rule| Constraint { label: "zone".to_owned(), rule }).collect();
    Demand { resources, constraints, ..Demand::default() }
}

fn retry(dice: &mut Dice) -> RetryPolicy {
    let base_ms = dice.between(0, 800);
    let backoff = match dice.chance(500) {
        true => Backoff::Fixed { delay_ms: base_ms },
        false => Backoff::Exponential { base_ms, delay_ms_max: 4_000 },
    };
    RetryPolicy {
        attempts_max: u32::try_from(dice.between(1, 5)).expect("small"),
        backoff,
        jitter_percent: u8::try_from(dice.between(0, 100)).expect("a percentage"),
        retryable_exit_codes: if dice.chance(200) { vec![3, 4] } else { Vec::new() },
    }
}

fn timeouts(dice: &mut Dice) -> Timeouts {
    Timeouts {
        queue_ms: dice.chance(60).then(|| dice.between(10_000, 60_000)),
        attempt_ms: dice.chance(200).then(|| dice.between(500, 6_000)),
        job_ms: dice.chance(80).then(|| dice.between(10_000, 90_000)),
    }
}
