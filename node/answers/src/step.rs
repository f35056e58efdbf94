//! Steps: requested by a running job, waited for, and listed. The ledger decides whether a step is new.

pub(super) mod calls;
mod differs;
pub(super) mod http;
mod identity;
mod order;
pub(super) mod question;
pub(super) mod replay;
pub(super) mod retry;
pub(super) mod run;
mod spec;
pub(super) mod stop;

use std::sync::Arc;

use quorla_api::{
    AwaitSteps, ErrorBody, ErrorCode, JobId, ReadLevel, Reply, StepKind, StepPage, StepReply, StepRequest, StepView,
    StepsAwaited, StepsQuery, limits::STEPS_LISTED_MAX,
};
use quorla_ledger::{
    command::{self, Command},
    ids::Fence,
    reply::{self, Refusal},
    step::{Occasion, Requester, StepRecord},
};
use quorla_node_http::front::Caller;
use quorla_node_network::trust::Trust;

use crate::{
    handle::LedgerHandle,
    parts::Parts,
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    view::{JobViews, list_row},
    wait::JobWaits,
};

use question::answer_question;

/// Answers requests about the steps of jobs.
#[derive(Clone)]
pub(crate) struct StepAnswers {
    ledger: LedgerHandle,
    trust: Trust,
    views: Arc<JobViews>,
    waits: Arc<JobWaits>,
}

impl StepAnswers {
    pub(crate) fn new(parts: &Parts, views: &Arc<JobViews>, waits: &Arc<JobWaits>) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            trust: parts.trust.clone(),
            views: Arc::clone(views),
            waits: Arc::clone(waits),
        }
    }

    pub(super) async fn answer_step(&self, caller: &Caller, scope: Scope, request: StepRequest) -> IndexedResult {
        let attempt = request.operation().attempt;
        let (applied_index, reply) = match request {
            StepRequest::Run(step) => {
                let (applied_index, run) = self.run_step(attempt, scope, *step).await?;
                (applied_index, StepReply::Run(Box::new(run)))
            }
            StepRequest::Local(step) => {
                let (applied_index, run) = self.record_step(attempt, scope, *step).await?;
                (applied_index, StepReply::Local(Box::new(run)))
            }
            StepRequest::Replay(asked) => {
                let (applied_index, page) = self.replay_steps(attempt, scope, asked).await?;
                (applied_index, StepReply::Replay(page))
            }
            StepRequest::ReplayInputs(asked) => {
                let (applied_index, page) = self.replay_inputs(attempt, scope, asked).await?;
                (applied_index, StepReply::Replay(page))
            }
            StepRequest::LeaveOut(told) => {
                let (applied_index, left_out) = self.leave_out_steps(attempt, scope, told).await?;
                (applied_index, StepReply::LeaveOut(left_out))
            }
            StepRequest::Order(order) => {
                let (applied_index, recorded) = self.record_order(attempt, scope, order).await?;
                (applied_index, StepReply::Order(recorded))
            }
            StepRequest::Await(awaited) => {
                let (applied_index, awaited) = self.await_steps(attempt, scope, awaited).await?;
                (applied_index, StepReply::Await(awaited))
            }
            StepRequest::List(query) => {
                let (applied_index, page) = self.list_steps(scope, attempt, query).await?;
                (applied_index, StepReply::List(page))
            }
            StepRequest::Answer(given) => {
                let (applied_index, answered) =
                    answer_question(&self.ledger, &self.trust, scope, attempt, caller, given).await?;
                (applied_index, StepReply::Answer(answered))
            }
        };
        Ok((applied_index, Reply::Step(reply)))
    }

    async fn await_steps(&self, attempt: &str, scope: Scope, awaited: AwaitSteps) -> IndexedResult<StepsAwaited> {
        let AwaitSteps { requester, fence, steps, any } = awaited;
        let any = any && steps.len() > 1;
        self.check_may_suspend(attempt, scope, requester).await?;
        let requester = Requester { job: requester, fence: Fence(fence) };
        let command = Command::AwaitSteps(command::AwaitSteps { requester, steps, any });
        let change = async {
            match self.ledger.propose(attempt, &command).await? {
                reply::Reply::StepsAwaited => Ok(true),
                reply::Reply::Refused(Refusal::StepsHaveEnded) => Ok(false),
                reply::Reply::Refused(refusal) => Err(refusal.to_error(attempt)),
                _ => Err(refuse::unexpected(attempt)),
            }
        };
        let (applied_index, waits) = self.ledger.applied_after(change).await?;
        Ok((applied_index, StepsAwaited { waits }))
    }

    async fn check_may_suspend(&self, attempt: &str, scope: Scope, job: JobId) -> ApiResult<()> {
        if self.ledger.inspect(|ledger| ledger.may_suspend(scope.principal, scope.team, job)) {
            return Ok(());
        }
        // This replica may not know yet that the job runs.
        self.ledger.reach(attempt, ReadLevel::Linearizable).await?;
        self.ledger.inspect(|ledger| match ledger.running(job).filter(|record| record.team() == scope.team) {
            None => Err(Refusal::AttemptIsStale.to_error(attempt)),
            Some(_) if ledger.may_suspend(scope.principal, scope.team, job) => Ok(()),
            Some(_) => {
                let message = format!("{attempt}: a token with limits can only suspend jobs that it has submitted");
                Err(ErrorBody::new(ErrorCode::Denied, message))
            }
        })
    }

    async fn list_steps(&self, scope: Scope, attempt: &'static str, query: StepsQuery) -> IndexedResult<StepPage> {
        let reading = self.ledger.read(scope, attempt, query.read).await?;
        let applied_index = reading.applied_index();
        let page = self.ledger.look(move || {
            let record = reading.job(query.job)?.ok_or_else(|| refuse::unknown_job(attempt, query.job))?;
            let mut steps = reading.steps_from(record.step_list(), query.from, STEPS_LISTED_MAX + 1)?;
            let more = steps.len() > STEPS_LISTED_MAX;
            steps.truncate(STEPS_LISTED_MAX);
            let shown: ApiResult<Vec<_>> =
                (query.from..).zip(steps).map(|(number, step)| shown(&reading, number, step)).collect();
            let steps = shown?;
            let next = steps.last().filter(|_| more).map(|last| last.number + 1);
            let order = if query.from == 0 { order::order_of(&reading, &record)? } else { None };
            Ok(StepPage { steps, next, order: order.filter(|order| !order.is_empty()) })
        });
        Ok((applied_index, page.await?))
    }
}

pub(super) fn shown(reading: &Reading, number: u32, step: StepRecord) -> ApiResult<StepView> {
    let record = reading.job(step.job)?.ok_or_else(|| refuse::unknown_job("list steps", step.job))?;
    let names = reading.names_of(record.attempts.last().map(|attempt| attempt.placed.node).into_iter())?;
    let job = list_row(reading, &record, &names);
    let steps = reading.steps_of(&record)?;
    let wall_ms = record.flow().and_then(|flow| flow.local).map(|took| took.0);
    let kind = match record.clean_up().map(|clean_up| clean_up.occasion) {
        Some(Occasion::End) => StepKind::End,
        Some(Occasion::Failure) => StepKind::Failure,
        Some(Occasion::Undo { .. }) => StepKind::Undo,
        Some(Occasion::Announced) => StepKind::Local,
        None if record.is_local() => StepKind::Local,
        None => StepKind::Job,
    };
    Ok(StepView {
        number,
        name: step.name,
        count: step.count,
        job,
        steps,
        kind,
        wall_ms,
        cost: reading.cost_of(step.job)?,
        is_mended: crate::view::failure::is_mended(reading, &record)?,
    })
}
