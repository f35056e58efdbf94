//! Runs with steps: their plan, their progress, and which step may start next. Reads and writes no records.
//!
//! A run is a job without a program. Its plan is stored when it is accepted, and a step gets its job when it may start (R55).

mod data;

pub(crate) use data::Hindrance;
pub use data::{Part, Sources, StepOutput};
pub use quorla_api::{Condition, RunStepState, StepTasks};
use serde::{Deserialize, Serialize};

use crate::{
    definition::DefinitionRefusal,
    ids::JobId,
    ledger::Ledger,
    limits::GRAPH_JOBS_MAX,
    outcome::{Deadline, Failure, StopCause},
    record::{JobRecord, JobState},
    spec::{JobSpec, Restart, When},
    units::Millis,
};

const _: () = assert!(GRAPH_JOBS_MAX <= u128::BITS as usize, "a set of steps has one bit for each");

/// A step in the plan of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedStep {
    /// Its name.
    pub name: String,
    /// Its job. Without standard input, it gets that of the run.
    pub spec: JobSpec,
    /// Set if it is an array.
    pub tasks: Option<StepTasks>,
    /// The earlier steps that it waits for, directly or not: one bit for each position.
    pub awaited: u128,
    /// How they must end.
    pub when: When,
    /// What must be true of the result of one of them.
    pub condition: Option<Condition>,
    /// Where its items, input and files come from, if not from its specification.
    #[serde(default)]
    pub sources: Option<Box<Sources>>,
    /// Set once it has ended, if a later step takes its data.
    #[serde(default)]
    pub output: Option<Box<StepOutput>>,
}

/// The progress of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunProgress {
    /// In the order of the plan.
    pub steps: Vec<StepProgress>,
    /// Why it is being stopped. Steps with `when = "end"` still run.
    pub stop: Option<StopCause>,
    /// Whether it was cancelled while it was being stopped: then those steps are stopped, too.
    pub stops_all: bool,
    /// When the leader should advance it. `None` while there is nothing to do.
    pub advance_at: Option<Millis>,
}

/// The progress of a step of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepProgress {
    /// Its state.
    pub state: RunStepState,
    /// Its job or array. For a step that has not started: that of an earlier run, which it will continue.
    pub job: Option<JobId>,
    /// Whether its condition is known to be true.
    pub condition_holds: bool,
    /// Whether the run has cancelled its job.
    pub is_stopped: bool,
    /// Whether its job has ended after at least one attempt.
    pub has_run: bool,
    /// Why it was skipped.
    pub skipped: Option<Skip>,
    /// Set if it can't use the result of another step. It then fails without a job, unless it is skipped for another reason.
    #[serde(default)]
    pub fault: Option<StepFault>,
}

/// Why a step can't use the result of another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepFault {
    /// The position of that other step.
    pub source: u32,
    /// What is wrong with its result.
    pub flaw: Flaw,
}

/// What is wrong with the result of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Flaw {
    /// It is too long for the ledger, which has only its end.
    IsCut,
    /// A field of it is tested, and it is not JSON.
    IsNoJson,
    /// It has to be text, and is not UTF-8.
    IsNoText,
    /// Tasks are made from it, and its function returned neither a list nor text.
    IsNoList,
    /// One of its items is too long for a task, or has a zero byte.
    ItemIsUnfit,
    /// It has more items or tasks than a step may have or take, or than the quota allows.
    TasksAreTooMany,
    /// It is more than a run keeps, or than a job may be given.
    IsTooLarge,
    /// Masking has replaced the value of a secret in it (R166).
    IsMasked,
    /// An item would become code in the step's script. The source of this fault is the step itself.
    ItemWouldBeCode,
}

/// Why a step did not run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Skip {
    /// The run was cancelled, or took too long.
    RunStopped,
    /// A step that it waits for has failed, or was cancelled.
    EarlierFailed,
    /// It runs only after a failure, and there was none.
    NoneFailed,
    /// Its condition is false.
    ConditionIsFalse,
    /// The result that its tasks are made from is empty.
    NoTasks,
    /// A step whose data it needs has left none, because it was skipped or did not succeed.
    NoData,
}

/// The next action of a run for one of its steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StepAction {
    Start,
    Skip(Skip),
    Fail,
    Stop(JobId),
}

impl PlannedStep {
    /// A single job that waits for no other step.
    #[must_use]
    pub const fn new(name: String, spec: JobSpec) -> Self {
        Self { name, spec, tasks: None, awaited: 0, when: When::Success, condition: None, sources: None, output: None }
    }

    /// Whether it has no input of its own, and takes none from another step.
    pub(crate) fn takes_input_of_run(&self) -> bool {
        let program = &self.spec.program;
        let has_source = self.sources.as_ref().is_some_and(|sources| sources.input.is_some());
        program.stdin.is_empty() && program.options.large_input.is_none() && !has_source
    }

    /// Whether it waits for the step at this position.
    #[must_use]
    pub const fn awaits(&self, position: usize) -> bool {
        self.awaited >> position & 1 == 1
    }
}

impl StepProgress {
    const PENDING: Self = Self {
        state: RunStepState::Pending,
        job: None,
        condition_holds: false,
        is_stopped: false,
        has_run: false,
        skipped: None,
        fault: None,
    };

    /// Whether nothing more happens to it in this run.
    #[must_use]
    pub const fn is_ended(&self) -> bool {
        !matches!(self.state, RunStepState::Pending | RunStepState::Started)
    }

    /// Whether it has failed, or was cancelled.
    #[must_use]
    pub const fn went_wrong(&self) -> bool {
        matches!(self.state, RunStepState::Failed | RunStepState::Cancelled)
    }

    /// Its job, until the run has seen it end.
    pub(crate) fn started(&self) -> Option<JobId> {
        self.job.filter(|_| self.state == RunStepState::Started)
    }
}

impl RunProgress {
    pub(crate) fn fresh(plan: &[PlannedStep]) -> Self {
        Self { steps: vec![StepProgress::PENDING; plan.len()], ..Self::default() }
    }

    /// What to do about the step at this position, if anything.
    pub(crate) fn next(&self, position: usize, planned: &PlannedStep) -> Option<StepAction> {
        let step = &self.steps[position];
        let is_unwanted = self.stops_all || (self.stop.is_some() && planned.when != When::End);
        if step.state != RunStepState::Pending {
            return step.started().filter(|_| is_unwanted && !step.is_stopped).map(StepAction::Stop);
        }
        if is_unwanted {
            return Some(StepAction::Skip(Skip::RunStopped));
        }
        let awaited = || (0..position).filter(|other| planned.awaits(*other)).map(|other| &self.steps[other]);
        // I10: nothing is decided before all of them have ended.
        awaited().all(StepProgress::is_ended).then(|| match planned.when {
            When::Success if awaited().any(StepProgress::went_wrong) => StepAction::Skip(Skip::EarlierFailed),
            When::Failure if !awaited().any(|other| other.state == RunStepState::Failed) => {
                StepAction::Skip(Skip::NoneFailed)
            }
            _ if step.fault.is_some() => StepAction::Fail,
            _ if planned.condition.is_some() && !step.condition_holds => StepAction::Skip(Skip::ConditionIsFalse),
            _ => StepAction::Start,
        })
    }

    /// The end of the run, if all its steps have ended.
    pub(crate) fn end(&self, plan: &[PlannedStep], at: Millis) -> Option<JobState> {
        let failed = self.steps.iter().position(|step| step.state == RunStepState::Failed);
        self.steps.iter().all(StepProgress::is_ended).then(|| match (self.stop, failed) {
            (Some(StopCause::JobTimeout), _) => JobState::DeadlineExceeded { at, deadline: Deadline::Job },
            (Some(_), _) => JobState::Cancelled { at },
            (None, Some(step)) => JobState::Failed { at, failure: Failure::Step { name: plan[step].name.clone() } },
            (None, None) if self.steps.iter().any(StepProgress::went_wrong) => JobState::Cancelled { at },
            (None, None) => JobState::Succeeded { at },
        })
    }

    /// Where a retry of this ended run begins. The step `from` starts over in any case; with `is_whole`, all steps do.
    ///
    /// A step that has succeeded is reused, unless it runs at every end, or waits for `from` or for a step that went
    /// wrong. A step that went wrong by itself continues: an array repeats only the tasks that did not succeed. A step
    /// whose result another one could not use runs again.
    pub(crate) fn retried(
        &self,
        plan: &[PlannedStep],
        from: Option<usize>,
        is_whole: bool,
    ) -> Result<Self, DefinitionRefusal> {
        let mut retry = Self::fresh(plan);
        let forced = from.map_or(0, |from| 1_u128 << from);
        let unusable =
            self.steps.iter().filter_map(|step| step.fault).fold(0, |all, fault| all | 1_u128 << fault.source);
        let mut redone = if is_whole { u128::MAX } else { forced | unusable };
        for (position, (planned, former)) in plan.iter().zip(&self.steps).enumerate() {
            let with_awaited = planned.awaited | 1 << position;
            let starts_over = with_awaited & redone != 0 || planned.when == When::End;
            if former.state == RunStepState::Succeeded && !starts_over {
                retry.steps[position] = *former;
                continue;
            }
            let is_permitted = with_awaited & forced != 0 || planned.when != When::Success;
            if former.has_run && planned.spec.restart == Restart::Never && !is_permitted {
                // If another step is named, this one keeps its end. So several such steps can be retried one after the other.
                from.ok_or_else(|| DefinitionRefusal::StepHasRun { step: planned.name.clone() })?;
                retry.steps[position] = *former;
                continue;
            }
            redone |= u128::from(former.went_wrong()) << position;
            let source = planned.condition.as_ref().and_then(|on| plan.iter().position(|other| other.name == on.step));
            let source_stands = source.is_some_and(|source| retry.steps[source].is_ended());
            retry.steps[position] = StepProgress {
                job: former.job.filter(|_| !starts_over),
                condition_holds: former.condition_holds && source_stands,
                fault: former.fault.filter(|fault| retry.steps[data::place(fault.source)].is_ended()),
                ..StepProgress::PENDING
            };
        }
        Ok(retry)
    }
}

impl JobRecord {
    /// Its progress, if it is a run with steps.
    #[must_use]
    pub fn run(&self) -> Option<&RunProgress> {
        self.extras.as_ref()?.run.as_deref()
    }

    pub(crate) fn run_mut(&mut self) -> Option<&mut RunProgress> {
        self.extras.as_mut()?.run.as_deref_mut()
    }

    /// Whether this live job has had an attempt, or runs its steps.
    pub(crate) const fn has_started(&self) -> bool {
        self.attempts_made > 0 || matches!(self.state, JobState::RunningSteps { .. })
    }

    /// This run in the state `RunningSteps`, if it is queued, not paused, and not waiting for its key.
    pub(crate) fn begun(&self, now: Millis) -> Option<Self> {
        self.run()?;
        let is_ready = matches!(self.state, JobState::Queued { .. }) && self.paused.is_none() && !self.waits_for_turn();
        let mut begun = is_ready.then(|| Self { state: JobState::RunningSteps { since: now }, ..self.clone() })?;
        begun.advance_at(now);
        Some(begun)
    }

    /// Asks the leader to advance it, if it is a run that has begun.
    pub(crate) fn advance_at(&mut self, at: Millis) {
        let has_started = self.has_started();
        if let Some(run) = self.run_mut().filter(|_| has_started) {
            run.advance_at = Some(at);
        }
    }
}

impl Ledger {
    /// Runs that have a step to start, stop or skip, or that can end.
    pub fn due_runs(&self, now: Millis) -> impl Iterator<Item = JobId> {
        self.hot.definitions.due_runs(now.max(self.clock()))
    }
}
