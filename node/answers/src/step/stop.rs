//! Stops a program that has left its record, and asks a person what is to happen (R147, R148).
//!
//! A stop is a question among the job's steps. The program waits for it as for any job that must end before its step can begin.

use std::time::Duration;

use quorla_api::{
    CHECK_AGAIN, CONTINUE, ErrorBody, ErrorCode, JobId, JobRequest, NextEffect, Question, ReadLevel, USE_RECORDED,
};
use quorla_ledger::{
    Ledger,
    command::{Command, RequestStep},
    record::JobRecord,
    reply,
    step::{PassedOver, Requester, Stop, step_label},
    version::SEEN_IS_FINAL,
};
use tokio::time::{Instant, sleep};

use super::{differs, question};
use crate::{convert, handle::LedgerHandle, refuse, result::ApiResult, scope::Scope, submit::seed};

/// How long one request waits for the other tasks of its program.
const WAIT: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(100);
/// How many of the steps that were passed over the text of the question names. Its details name more.
const NAMED_MAX: usize = 3;
const OTHER_WAYS: &str = "check-again   The program begins again. Choose it after you have repaired the program.\n\n\
    To give up and run the job's undos, cancel the job.\n";

/// A running attempt, to be compared with what earlier ones have recorded.
#[derive(Clone, Copy)]
pub(crate) struct Comparison<'a> {
    pub(crate) ledger: &'a LedgerHandle,
    pub(crate) scope: Scope,
    /// What the caller attempts, for errors.
    pub(crate) attempt: &'a str,
    pub(crate) requester: Requester,
}

/// Whether an effect may start.
pub(crate) enum Clearance {
    Given,
    /// Other tasks may still be replaying.
    NotYet,
    /// Not before this question has an answer.
    Stop(JobId),
}

impl Comparison<'_> {
    /// R148, for a step with this count whose program does not say when its tasks have replayed as far as they can.
    pub(crate) async fn before_step(self, next: &NextEffect, count: u32) -> ApiResult<Clearance> {
        let until = Instant::now() + WAIT;
        // This replica may lack requests of the attempt, so it can only tell that none is missing.
        let mut level = ReadLevel::Stale;
        loop {
            let Some(passed) = self.passed_over(level, next, Some(count)).await? else { return Ok(Clearance::Given) };
            if std::mem::replace(&mut level, ReadLevel::Linearizable) == ReadLevel::Stale {
                continue;
            }
            if passed.expected_by <= self.ledger.time() {
                return self.ask_about_passed(passed, next).await.map(Clearance::Stop);
            }
            if Instant::now() >= until {
                return Ok(Clearance::NotYet);
            }
            sleep(PAUSE).await;
        }
    }

    /// As [`Self::before_step`], and returns the stop. A client repeats the request until there is a decision.
    pub(super) async fn stop_before_step(self, next: &NextEffect, count: u32) -> ApiResult<Option<JobId>> {
        match self.before_step(next, count).await? {
            Clearance::Given => Ok(None),
            Clearance::Stop(stop) => Ok(Some(stop)),
            Clearance::NotYet => {
                let message = format!("{}: the program has not requested all recorded steps yet", self.attempt);
                Err(ErrorBody::new(ErrorCode::Overloaded, message).hint("Repeat the request.").retry_after_ms(100))
            }
        }
    }

    /// R148, for a program that has just reported its unused steps.
    pub(super) async fn stop_after_report(self, next: &NextEffect) -> ApiResult<Option<JobId>> {
        match self.passed_over(ReadLevel::Linearizable, next, None).await? {
            Some(passed) => self.ask_about_passed(passed, next).await.map(Some),
            None => Ok(None),
        }
    }

    /// R147: the stop for a request that differs from the step with this job. If no answer could help, the refusal.
    pub(super) async fn stop_for_change(self, step: JobId, asked: &RequestStep) -> ApiResult<JobId> {
        let reading = self.ledger.read(self.scope, self.attempt, ReadLevel::Linearizable).await?;
        let differences = differs::of(&reading, step, asked)?;
        let requester = reading.job(self.requester.job)?.filter(|_| self.ledger.inspect(has_stops));
        let found = requester.map_or(Ok(None), |requester| {
            reading.recorded_steps(&requester, |all| {
                Some((all.find(&asked.name, asked.count)?, all.stop_for_change(step)))
            })
        });
        drop(reading);
        // An attempt that contradicts itself would do so again.
        let found = found?
            .flatten()
            .filter(|(known, _)| known.step.marks.as_ref().is_none_or(|marks| marks.fence != self.requester.fence));
        let Some((known, stop)) = found else {
            return Err(differs::refusal(self.attempt, step, &asked.name, &differences));
        };
        let name = step_label(&known.step);
        let how = differences.first().map_or_default(|first| format!(": {first}"));
        let text = format!("The step {name} differs from the recorded one{how}");
        let details = format!(
            "The program has begun again, and requests the step {name} in another way than job {step} has recorded it.\n\n{}\
             continue      The step runs as it is now. If the recorded one has an undo, that runs first.\n\
             use-recorded  Nothing runs, and the program gets the recorded outcome.\n{OTHER_WAYS}",
            paragraph(&differences)
        );
        self.ask(stop, (text, details), &[CONTINUE, USE_RECORDED, CHECK_AGAIN]).await
    }

    /// With a `count`, nothing is passed over if the step itself is recorded.
    async fn passed_over(
        self,
        level: ReadLevel,
        next: &NextEffect,
        count: Option<u32>,
    ) -> ApiResult<Option<PassedOver>> {
        let Some(record) = self.replaying().await? else { return Ok(None) };
        let reading = self.ledger.read(self.scope, self.attempt, level).await?;
        if reading.list_of(&record)?.is_none_or(|list| list.is_all_used(self.requester.fence)) {
            return Ok(None);
        }
        if let Some(count) = count
            && reading.recorded_steps(&record, |all| all.find(&next.name, count))?.flatten().is_some()
        {
            return Ok(None);
        }
        let next = next.clone();
        let look = move || reading.recorded_steps(&record, |all| all.passed_over(&record, &next));
        Ok(self.ledger.look(look).await?.flatten())
    }

    /// The job of the attempt, if earlier attempts may have recorded steps. The ledger refuses attempts that are over.
    async fn replaying(self) -> ApiResult<Option<JobRecord>> {
        let Requester { job, fence } = self.requester;
        let is_own = |record: &JobRecord| record.state.placed().is_some_and(|placed| placed.fence == fence);
        if !self.ledger.inspect(|ledger| ledger.running(job).is_some_and(|record| is_own(record))) {
            self.ledger.reach(self.attempt, ReadLevel::Linearizable).await?;
        }
        Ok(self.ledger.inspect(|ledger| {
            let record = ledger.running(job).filter(|record| is_own(record) && record.team() == self.scope.team)?;
            let has_begun_again = record.attempts_made > 1 || record.step_list() != job;
            (has_begun_again && has_stops(ledger)).then(|| JobRecord::clone(record))
        }))
    }

    async fn ask_about_passed(self, passed: PassedOver, next: &NextEffect) -> ApiResult<JobId> {
        let PassedOver { steps, stop, .. } = passed;
        let effect =
            if next.asks_model { "ask a model anew".to_owned() } else { format!("start the step {}", next.name) };
        let more = if steps.len() > NAMED_MAX { ", and more" } else { "" };
        let named = steps[..steps.len().min(NAMED_MAX)].join(", ");
        let text = format!("The program is about to {effect}, but has passed over recorded steps: {named}{more}");
        let details = format!(
            "The program has begun again, and has taken another way than before. It has not requested these steps again:\n\n{}\
             continue      The program goes on. What these steps have done stays.\n{OTHER_WAYS}",
            paragraph(&steps)
        );
        self.ask(stop, (text, details), &[CONTINUE, CHECK_AGAIN]).await
    }

    /// Tasks that stop at the same time get the same question. One that has just been answered is returned too.
    async fn ask(self, stop: Stop, (text, details): (String, String), answers: &[&str]) -> ApiResult<JobId> {
        if let Some(asked) = stop.standing() {
            return Ok(asked);
        }
        let answers = answers.iter().map(|answer| (*answer).to_owned()).collect();
        let command = Command::RequestStep(Box::new(RequestStep {
            request: self.scope.request(JobId::from_parts(self.ledger.time().0, rand::random()), None),
            requester: self.requester,
            spec: convert::spec(JobRequest::new([text]).name(&stop.name).stdin(details.as_str())),
            name: stop.name,
            count: stop.count,
            input: [0; 16],
            seed: seed(),
            question: Some(question::kept(Question { answers, ..Question::default() })),
            terms: Some(Box::default()),
        }));
        match self.ledger.write_visibly(self.attempt, &command).await?.1 {
            reply::Reply::Submitted { job } => Ok(job),
            _ => Err(refuse::unexpected(self.attempt)),
        }
    }
}

/// Whether the cluster uses a version that has stops and kept failures.
pub(crate) const fn has_stops(ledger: &Ledger) -> bool {
    ledger.command_version() >= SEEN_IS_FINAL
}

fn paragraph(lines: &[String]) -> String {
    let all: String = lines.iter().flat_map(|line| ["  ", line.as_str(), "\n"]).collect();
    if all.is_empty() { all } else { all + "\n" }
}
