//! Steps that wait for a time.

use std::time::Duration;

use quorla_api::{AWAKE, JobRequest, Question};

use super::{StepTerms, Steps, replay::SLEEP, request_fingerprint};
use crate::Error;

impl Steps {
    /// Lets the job wait for a time, for which it needs no slot, also over weeks and restarts. `quorla job answer JOB now` ends
    /// it earlier.
    ///
    /// # Errors
    /// As [`Steps::run`].
    pub async fn sleep(&self, time: Duration) -> Result<(), Error> {
        let job = JobRequest::new([SLEEP]);
        let question = Some(question(time));
        let request = |count| request_fingerprint(count, &job, question.as_ref(), &StepTerms::default());
        let count = self.replay.count_of_sleep(&self.client, self.count(SLEEP), self.code.as_deref(), request).await?;
        match count {
            Some(count) => self.answer_to(SLEEP, count, job, question).await.map(drop),
            None => Ok(()),
        }
    }

    /// The same for a sleep that is known by its name, also if new code changes its time.
    ///
    /// # Errors
    /// As [`Steps::run`].
    pub async fn sleep_as(&self, name: &str, time: Duration) -> Result<(), Error> {
        let name = format!("{SLEEP} {name}");
        let job = JobRequest::new([SLEEP]).name(&name);
        self.answer_to(&name, self.count(&name), job, Some(question(time))).await.map(drop)
    }
}

fn question(time: Duration) -> Question {
    Question {
        answers: vec![AWAKE.to_owned()],
        within_ms: Some(u64::try_from(time.as_millis()).unwrap_or(u64::MAX)),
        otherwise: Some(AWAKE.to_owned()),
        ..Question::default()
    }
}
