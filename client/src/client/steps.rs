//! Calls about steps, one request each. [`crate::Steps`] puts them together.

use quorla_api::{
    AnswerQuestion, AwaitSteps, JobId, LeaveOutSteps, LocalStep, LocalStepRun, QuestionAnswered, RecordOrder,
    ReplayPage, ReplaySteps, Reply, Request, RunStep, StepPage, StepReply, StepRequest, StepRun, StepsQuery,
};

use super::{Client, foreign};
use crate::error::Error;

impl Client {
    /// The steps that a job has requested, from this number on, as fresh as this client's reads are.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` when there is no such job.
    pub async fn steps(&self, job: JobId, from: u32) -> Result<StepPage, Error> {
        let request = StepRequest::List(StepsQuery { job, from, read: self.read });
        match self.ask_of_steps(request).await? {
            (_, StepReply::List(page)) => Ok(page),
            (request, _) => Err(foreign(&request)),
        }
    }

    /// Answers a question, or the only open question below a job or its continuation.
    ///
    /// # Errors
    /// [`Error::Refused`] with `invalid_request` for an answer that the question does not allow, `job_has_ended` when
    /// it is answered already, and `denied` when the caller may not answer it.
    pub async fn answer(&self, job: JobId, answer: impl Into<String>) -> Result<QuestionAnswered, Error> {
        let request_id = self.draw_request_id();
        let answer = answer.into();
        let given = AnswerQuestion { request_id, job, answer, idempotency_key: None };
        match self.ask_of_steps(StepRequest::Answer(given)).await? {
            (_, StepReply::Answer(answered)) => Ok(answered),
            (request, _) => Err(foreign(&request)),
        }
    }

    pub(crate) async fn run_step(&self, step: RunStep) -> Result<StepRun, Error> {
        match self.ask_of_steps(StepRequest::Run(Box::new(step))).await? {
            (_, StepReply::Run(run)) => Ok(*run),
            (request, _) => Err(foreign(&request)),
        }
    }

    pub(crate) async fn record_step(&self, step: LocalStep) -> Result<LocalStepRun, Error> {
        match self.ask_of_steps(StepRequest::Local(Box::new(step))).await? {
            (_, StepReply::Local(run)) => Ok(*run),
            (request, _) => Err(foreign(&request)),
        }
    }

    pub(crate) async fn replay_steps(&self, asked: ReplaySteps) -> Result<ReplayPage, Error> {
        match self.ask_of_steps(StepRequest::Replay(asked)).await? {
            (_, StepReply::Replay(page)) => Ok(page),
            (request, _) => Err(foreign(&request)),
        }
    }

    pub(crate) async fn leave_out_steps(&self, told: LeaveOutSteps) -> Result<Vec<String>, Error> {
        match self.ask_of_steps(StepRequest::LeaveOut(told)).await? {
            (_, StepReply::LeaveOut(steps)) => Ok(steps.left_out),
            (request, _) => Err(foreign(&request)),
        }
    }

    pub(crate) async fn record_order(&self, order: RecordOrder) -> Result<(), Error> {
        self.ask_of_steps(StepRequest::Order(order)).await.map(drop)
    }

    /// Whether the attempt is being stopped.
    pub(crate) async fn await_steps(&self, awaited: AwaitSteps) -> Result<bool, Error> {
        match self.ask_of_steps(StepRequest::Await(awaited)).await? {
            (_, StepReply::Await(awaited)) => Ok(awaited.waits),
            (request, _) => Err(foreign(&request)),
        }
    }

    async fn ask_of_steps(&self, request: StepRequest) -> Result<(Request, StepReply), Error> {
        let request = Request::Step(request);
        match self.ask(&request, None).await? {
            Reply::Step(reply) => Ok((request, reply)),
            _ => Err(foreign(&request)),
        }
    }
}
