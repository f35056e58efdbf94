//! Answers to questions.

use quorla_api::NOT_DONE;

use crate::{
    apply::{
        Outcome,
        request::{self, DedupResult},
        transaction::Transaction,
    },
    codec,
    command::AnswerQuestion,
    event::Event,
    ledger::Records,
    outcome::Deadline,
    question::Answer,
    record::{JobRecord, JobState},
    reply::{Refusal, Reply},
};

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn answer(&mut self, given: AnswerQuestion) -> Outcome {
        let AnswerQuestion { request, job, answer, above } = given;
        let digest = request::digest("answer", &codec::encode(&(above.unwrap_or(job), &answer)));
        if let DedupResult::Repeated(reply) = self.admit(&request, &digest)? {
            return Ok(reply);
        }
        let Some(mut record) = self.live_job(job) else {
            let ended = self.ended_job(job).ok_or(Refusal::JobIsUnknown)?;
            return Err(Refusal::JobHasEnded(ended.state));
        };
        // R52: the default counts from the deadline on, even if nothing has applied it yet.
        let now = self.now();
        let is_over = record.due().is_some_and(|due| due <= self.now());
        match record.question_mut() {
            None => return Err(Refusal::JobAsksNothing),
            Some(question) if question.event.is_some() => return Err(Refusal::JobAsksNothing),
            Some(_) if is_over => return Err(Refusal::AnswerIsTooLate),
            Some(question) => {
                question.allows(&answer)?;
                question.answer = Some(Answer { text: answer, by: Some(request.principal) });
            }
        }
        record.state = JobState::Succeeded { at: now };
        let is_settled = record.attempts_made > 0 || record.needs_consent() || !job.is_plain();
        if let Some(steps) = record.extras.as_mut().filter(|_| is_settled) {
            // R42: the question was whether the job has done its work. The job keeps what it printed as its output.
            let question = steps.question.take();
            if question.and_then(|question| question.answer).is_some_and(|answer| answer.text == NOT_DONE) {
                // R154
                steps.settled_in = self.meta().restore.map_or(0, |restore| restore.generation);
                record.state = JobState::Queued { since: now };
                self.emit(Event::JobQueued(job));
            }
        }
        self.save_job(record);
        self.remember(&request, digest, &Reply::Answered);
        Ok(Reply::Answered)
    }

    /// Ends a question that was not answered in time.
    pub(crate) fn answer_by_default(&mut self, mut record: JobRecord) {
        let at = self.now();
        let question = record.question_mut().expect("the caller looked");
        question.answer = question.otherwise.clone().map(|text| Answer { text, by: None });
        record.state = match question.answer {
            Some(_) => JobState::Succeeded { at },
            None => JobState::DeadlineExceeded { at, deadline: Deadline::Job },
        };
        self.save_job(record);
    }
}
