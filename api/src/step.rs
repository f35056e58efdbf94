//! Operations on steps: jobs that a running job requests, so that its program can begin again and find their results.

mod local;
mod order;
mod replay;
mod stop;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use local::{LocalStep, LocalStepRun};
pub use order::{OrderRecorded, RecordOrder};
pub use replay::{LeaveOutSteps, RecordedStep, ReplayPage, ReplaySteps, StepsLeftOut};
pub use stop::{
    CHECK_AGAIN, CONTINUE, NextEffect, STOP_PREFIX, USE_RECORDED, is_stop, join_fingerprint, split_fingerprint,
};

use crate::cost::Cost;
use crate::ids::JobId;
use crate::job::{JobRequest, When};
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::question::{AnswerQuestion, Question, QuestionAnswered};
use crate::request::ReadLevel;
use crate::view::{JobSummary, JobView, Tail};

/// A request about steps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StepRequest {
    /// Runs a step, or finds the one that the job requested before.
    Run(Box<RunStep>),
    /// Stops an attempt, so that its job waits for steps without using a slot. The program begins again when they have ended.
    Await(AwaitSteps),
    /// Lists the steps of a job.
    List(StepsQuery),
    /// Answers a question.
    Answer(AnswerQuestion),
    /// Records a step that the program has run in its own process.
    Local(Box<LocalStep>),
    /// Fetches recorded steps in bulk.
    Replay(ReplaySteps),
    /// Says which of them an attempt has not used.
    LeaveOut(LeaveOutSteps),
    /// Records the order in which a program has seen its steps end, and cancels the losers of its races.
    Order(RecordOrder),
    /// Fetches recorded steps with their inputs, for the worker that runs the attempt. It changes nothing.
    ReplayInputs(ReplaySteps),
}

/// A reply to a [`StepRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StepReply {
    /// To `Run`.
    Run(Box<StepRun>),
    /// To `Await`: whether the attempt is being stopped. If not, the steps have ended, and it can continue.
    Await(StepsAwaited),
    /// To `List`.
    List(StepPage),
    /// To `Answer`.
    Answer(QuestionAnswered),
    /// To `Local`.
    Local(Box<LocalStepRun>),
    /// To `Replay`.
    Replay(ReplayPage),
    /// To `LeaveOut`.
    LeaveOut(StepsLeftOut),
    /// To `Order`.
    Order(OrderRecorded),
}

/// A step that a running job requests. The job, the name and the count identify it, so a repeated request finds the
/// same step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunStep {
    /// The id of the step's job, if the step is new.
    pub step_id: JobId,
    /// The job that requests it.
    pub requester: JobId,
    /// The fence of the attempt that requests it.
    pub fence: u64,
    /// How many steps of this name the attempt has requested before.
    pub count: u32,
    /// The job whose directory, user, variables and constraints a command has, unless it names its own.
    pub inherits: Option<JobId>,
    /// What the step does. Its name is that of the step.
    pub job: JobRequest,
    /// Milliseconds after which the server answers, even if the step has not ended; at most `limits::STEP_WAIT_MS_MAX`.
    pub timeout_ms: u64,
    /// Set if the step is a question.
    pub question: Option<Question>,
    /// `End` or `Failure`: the step is only recorded now, and runs when its job ends in that way.
    #[serde(default)]
    pub when: Option<When>,
    /// What undoes the step if it succeeds and its job does not. Its input is set by the cluster.
    #[serde(default)]
    pub undo: Option<Box<JobRequest>>,
    /// Any text by which the program recognises this request in a [`ReplayPage`]; at most `limits::FINGERPRINT_BYTES_MAX`.
    /// What follows an `@` stands for the program's code: other code may add steps before this one.
    #[serde(default)]
    pub fingerprint: Option<String>,
    /// Whether a failure of the step is kept once any task of the program has started another effect.
    #[serde(default)]
    pub keeps_failure: bool,
}

/// The state of a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StepRun {
    /// Its job. With `must_wait`, it may be another job that must end first: the one that it replaces, or that one's undo.
    pub job: JobView,
    /// Standard output, if it has succeeded: the result of a function, what a command printed, or the answer to a question.
    pub output: Option<Tail>,
    /// Whether the attempt should end and let its job wait, because the step has not ended.
    pub must_wait: bool,
    /// Whether the step was recorded before this request.
    #[serde(default)]
    pub replayed: bool,
}

/// Steps that an attempt waits for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AwaitSteps {
    /// The job that requested them.
    pub requester: JobId,
    /// The fence of its attempt.
    pub fence: u64,
    /// The steps, at most `limits::STEPS_AWAITED_MAX`.
    pub steps: Vec<JobId>,
    /// Whether the job continues when one of them has ended, and not only when all have.
    #[serde(default)]
    pub any: bool,
}

/// The result of a request to wait for steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StepsAwaited {
    /// Whether it is being stopped. If not, the steps have ended, and it can continue.
    pub waits: bool,
}

/// Which steps are listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepsQuery {
    /// The job that requested them.
    pub job: JobId,
    /// The number of the first one.
    pub from: u32,
    /// How fresh the answer must be.
    pub read: ReadLevel,
}

/// Steps of a job, in the order in which they were first requested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StepPage {
    /// At most `limits::STEPS_LISTED_MAX`.
    pub steps: Vec<StepView>,
    /// The number of the next one, if there are more.
    pub next: Option<u32>,
    /// On the first page: the order in which the program has seen its steps end, as its library has recorded it.
    #[serde(default)]
    pub order: Option<String>,
}

/// A step of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StepView {
    /// Its number among all steps of the job.
    pub number: u32,
    /// Its name.
    pub name: String,
    /// How many steps of this name came before.
    pub count: u32,
    /// The job that does it. If it ran again, the last one.
    pub job: JobSummary,
    /// How many steps it has itself.
    pub steps: u32,
    /// Where and when it runs.
    #[serde(default)]
    pub kind: StepKind,
    /// For a local step: how long it took, in milliseconds.
    #[serde(default)]
    pub wall_ms: Option<u64>,
    /// What its job has spent, with its own steps.
    #[serde(default)]
    pub cost: Option<Box<Cost>>,
    /// For an undo that has failed or was skipped: whether a retry of it has succeeded since.
    #[serde(default)]
    pub is_mended: bool,
}

/// Where and when a step runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StepKind {
    /// As a job, when it is requested.
    #[default]
    Job,
    /// In the process of the job that has recorded it.
    Local,
    /// When its job ends.
    End,
    /// When its job fails.
    Failure,
    /// To undo another step, when its job does not succeed.
    Undo,
}

impl StepRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        match self {
            Self::Run(step) => Operation {
                name: "wait_step",
                attempt: "run a step",
                effect: Effect::Changes,
                access: Access::Clients,
                answered: Answered::Within { ms: step.timeout_ms, needs_majority: true },
                reach: Reach::Team,
            },
            Self::Await(_) => Operation {
                name: "await_steps",
                attempt: "wait for steps",
                effect: Effect::Changes,
                access: Access::Clients,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
            Self::Local(_) => Operation {
                name: "record_step",
                attempt: "record a step",
                effect: Effect::Changes,
                access: Access::Clients,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
            Self::Replay(_) | Self::ReplayInputs(_) => Operation {
                name: "replay_steps",
                attempt: "fetch recorded steps",
                effect: Effect::Changes,
                access: Access::Clients,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
            Self::LeaveOut(_) => Operation {
                name: "leave_out_steps",
                attempt: "report steps that were left out",
                effect: Effect::Changes,
                access: Access::Clients,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
            Self::Order(_) => Operation {
                name: "record_order",
                attempt: "record the order of steps",
                effect: Effect::Changes,
                access: Access::Clients,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
            Self::Answer(_) => Operation {
                name: "answer_question",
                attempt: "answer a question",
                effect: Effect::Changes,
                access: Access::Clients,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
            Self::List(_) => Operation {
                name: "list_steps",
                attempt: "list steps",
                effect: Effect::Repeatable,
                access: Access::Clients,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
        }
    }
}

/// Whether a person means this step: `plan` is the first one with that name, and `plan 2` or `plan #2` the second.
#[doc(hidden)]
#[must_use]
pub fn names_step(text: &str, name: &str, count: u32) -> bool {
    // A question is recorded without its question mark.
    match text.strip_prefix(name).map(|rest| rest.trim_start_matches('?')) {
        Some("") => count == 0,
        Some(rest) => {
            let number = rest.strip_prefix(" #").or_else(|| rest.strip_prefix(' '));
            number.and_then(|number| number.parse::<u64>().ok()) == Some(u64::from(count) + 1)
        }
        None => false,
    }
}

/// The input of a function that undoes a step: `{"input": ..., "result": ...}`. `input` is JSON already.
#[doc(hidden)]
#[must_use]
pub fn undo_input(input: &[u8], result: &[u8], is_call: bool) -> Vec<u8> {
    [br#"{"input":"#.as_slice(), input, br#","result":"#, &as_json(result, is_call), b"}"].concat()
}

/// The input or output of a step as JSON. That of a command is a string.
#[doc(hidden)]
#[must_use]
pub fn as_json(bytes: &[u8], is_call: bool) -> Vec<u8> {
    match bytes {
        [] if is_call => b"null".to_vec(),
        _ if is_call && serde_json::from_slice::<serde::de::IgnoredAny>(bytes).is_ok() => bytes.to_vec(),
        _ => serde_json::to_vec(&crate::Payload::from(bytes)).expect("a payload has a form in JSON"),
    }
}
