//! What a request for a step carries.

use serde::{Deserialize, Serialize};

use super::Request;
use crate::{
    files::Saved, ids::JobId, outcome::Tails, question::Question, spec::JobSpec, step::Requester, units::Millis,
};

/// See [`super::Command::RequestStep`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestStep {
    /// Who asks. Its id is the step's, if the step is new.
    pub request: Request,
    /// The attempt that requests the step. Only the current one of its job may (R39).
    pub requester: Requester,
    /// The name of the step, as a job's.
    pub name: String,
    /// How many steps of this name the attempt has requested before.
    pub count: u32,
    /// Digest of what the step is to do.
    #[serde(with = "serde_bytes")]
    pub input: [u8; 16],
    /// The job that does it.
    pub spec: JobSpec,
    /// Random bits of the proposer, for jitter.
    pub seed: u64,
    /// Set if it is a question: then it runs nothing.
    pub question: Option<Box<Question>>,
    /// What version 3 has added. Nodes set it for every step once that version is in use.
    #[serde(default)]
    pub terms: Option<Box<StepTerms>>,
}

/// See [`RequestStep::terms`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepTerms {
    /// Digest of the other settings that make it a different step, besides its command, input and key. For a request
    /// to a model: of what may change in it (R150).
    #[serde(with = "serde_bytes")]
    pub digest: [u8; 16],
    /// The text by which the program recognises its request.
    pub fingerprint: Option<String>,
    /// When and where it runs.
    pub kind: StepKind,
    /// What undoes it (R62).
    pub undo: Option<Box<Undo>>,
    /// Whether any later effect keeps a failure of the step, for programs whose tasks are not known (R149). It is not part of
    /// the digest.
    #[serde(default)]
    pub keeps_failure: bool,
}

/// When and where a step runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum StepKind {
    /// Now, as a job.
    #[default]
    Job,
    /// When its requester ends (R61).
    AtEnd,
    /// When its requester fails or takes too long (R61).
    AtFailure,
    /// In its requester's process, with this end (R64). Without one, the program asks whether to run it; from version 4
    /// on, that also announces a step with an undo (R62).
    Local(Option<Box<LocalEnd>>),
}

/// How a step has ended in its requester's process.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalEnd {
    /// 0 for a result, or the code of its failure.
    pub code: u8,
    /// Its result or failure, as for a call.
    pub tails: Tails,
    /// How long it took.
    pub wall: Millis,
    /// The file sets of its result.
    pub saved: Option<Box<Saved>>,
}

/// The job that undoes a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Undo {
    /// For a function, its input is the step's input as JSON; the result is added when it starts.
    pub spec: JobSpec,
    /// Digest of what it is to do.
    #[serde(with = "serde_bytes")]
    pub digest: [u8; 16],
}

/// See [`super::Command::ReplaySteps`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplaySteps {
    /// The attempt.
    pub requester: Requester,
    /// `None` when it fetches the steps. When its program has ended: the numbers of those that it has not used.
    pub unused: Option<Vec<u32>>,
}

/// See [`super::Command::RecordOrder`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "RecordOrderCommand")]
pub struct RecordOrder {
    /// The attempt.
    pub requester: Requester,
    /// The length of the order before this text.
    pub offset: u32,
    /// What is appended. The ledger does not read it.
    pub text: String,
    /// Steps of its job that have lost a race.
    pub cancel: Vec<JobId>,
    /// Steps of its job whose failures the program has acted on (R149).
    #[serde(default)]
    pub keep: Vec<JobId>,
}

/// See [`super::Command::AnswerQuestion`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "AnswerQuestionCommand")]
pub struct AnswerQuestion {
    /// Who answers.
    pub request: Request,
    /// The job that is the question.
    pub job: JobId,
    /// The answer, at most [`crate::limits::ANSWER_BYTES_MAX`].
    pub answer: String,
    /// The job that the client has named, if that is one above the question. A repeated request is compared by this, so it
    /// never answers the next question of that job (R10).
    #[serde(default)]
    pub above: Option<JobId>,
}

/// See [`super::Command::AwaitSteps`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AwaitSteps {
    /// The attempt.
    pub requester: Requester,
    /// Steps of its job, at most [`crate::limits::STEPS_AWAITED_MAX`]. The job runs again when they have ended.
    pub steps: Vec<JobId>,
    /// Whether the end of one of them is enough.
    #[serde(default)]
    pub any: bool,
}
