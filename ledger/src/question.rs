//! Questions: steps that run no program, and end when a person answers, an event comes, or their time expires.

use quorla_api::{AWAKE, DONE, NOT_DONE};
use serde::{Deserialize, Serialize};

use crate::{
    ids::Principal,
    kept_event::AwaitedEvent,
    limits::{ANSWER_BYTES_MAX, ANSWERS_MAX, Limit},
    record::{JobRecord, JobState},
    reply::Refusal,
    spec::{
        Restart,
        check::{SpecFault, within},
    },
    units::Millis,
};

/// The settings and the answer of a question. Its text is the command of its job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "RecordedQuestion")]
pub struct Question {
    /// The answers that are allowed; none: any.
    pub answers: Vec<String>,
    /// After this time it can no longer be answered.
    pub within: Option<Millis>,
    /// The default answer after that time. `None`: the question ends without an answer.
    pub otherwise: Option<String>,
    /// The names of the tokens whose holders may answer. If empty, anyone who may submit jobs can answer. The node that
    /// receives the answer checks this.
    pub answered_by: Vec<String>,
    /// The answer.
    pub answer: Option<Answer>,
    /// Set if an event answers it, and no person (R102).
    #[serde(default)]
    pub event: Option<Box<AwaitedEvent>>,
}

/// An answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// Its text.
    pub text: String,
    /// Who gave it. `None` if it is the default, because no answer came in time.
    pub by: Option<Principal>,
}

impl Question {
    /// Asks whether a job that must not run twice has done its work.
    pub(crate) fn whether_done() -> Box<Self> {
        Box::new(Self { answers: vec![DONE.to_owned(), NOT_DONE.to_owned()], ..Self::default() })
    }

    /// Whether it is a sleep, which only its timer answers.
    #[must_use]
    pub fn is_sleep(&self) -> bool {
        self.answers == [AWAKE]
    }

    /// Whether it waits for a person, and not for a time or an event.
    #[must_use]
    pub fn is_for_people(&self) -> bool {
        !self.is_sleep() && self.event.is_none()
    }

    /// Checks it against its bounds, and the default against the allowed answers.
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        let is_small = |text: &String| text.len() <= ANSWER_BYTES_MAX;
        if self.answers.len().max(self.answered_by.len()) > ANSWERS_MAX || !self.answers.iter().all(is_small) {
            return Err(Refusal::CommandIsTooLarge);
        }
        if let Some(event) = &self.event {
            crate::apply::kept_event::check_topic(&event.topic)?;
            if !self.answers.is_empty() || !self.answered_by.is_empty() {
                let why = "a step that waits for an event has no `answers` and no `answered_by`";
                return Err(Refusal::SpecIsInvalid(SpecFault::Invalid(why.to_owned())));
            }
        }
        within(Limit::SpanMs, self.within.unwrap_or_default().0).map_err(Refusal::SpecIsInvalid)?;
        self.otherwise.as_ref().map_or(Ok(()), |answer| self.allows(answer))
    }

    /// Whether this may be the answer.
    pub(crate) fn allows(&self, answer: &String) -> Result<(), Refusal> {
        let is_one = self.answers.is_empty() || self.answers.contains(answer);
        if is_one && answer.len() <= ANSWER_BYTES_MAX { Ok(()) } else { Err(Refusal::AnswerIsNotAllowed) }
    }
}

impl JobRecord {
    /// The question, if the job is one.
    #[must_use]
    pub fn question(&self) -> Option<&Question> {
        self.extras.as_ref()?.question.as_deref()
    }

    /// Its restart policy.
    #[must_use]
    pub fn restart(&self) -> Restart {
        self.extras.as_ref().map_or(Restart::OnFailure, |extras| extras.restart)
    }

    /// R42: it is unknown whether the job has done its work, so it waits until a person decides.
    pub(crate) fn unsettled(&mut self, since: Millis) -> JobState {
        self.extras.get_or_insert_default().question = Some(Question::whether_done());
        JobState::Asked { since }
    }

    /// See [`crate::record::JobExtras::settled_in`].
    #[must_use]
    pub fn settled_in(&self) -> u16 {
        self.extras.as_ref().map_or(0, |extras| extras.settled_in)
    }

    pub(crate) fn question_mut(&mut self) -> Option<&mut Question> {
        self.extras.as_mut()?.question.as_deref_mut()
    }
}
