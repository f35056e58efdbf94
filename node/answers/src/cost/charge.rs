//! R90 for the node that asks a provider: the charge before each try, and the refund after it.
//!
//! Both commands are idempotent, and are retried across a change of leader. If the outcome of a charge stays unknown,
//! the try does not start.

use std::time::Duration;

use quorla_api::{ErrorBody, JobId, Money, Price, TryOutcome, backoff::ExponentialBackoff};
use quorla_ledger::{
    Command, Refusal, Reply,
    cost::{Charge, CostCommand, CostOutcome, CostRefusal},
    ids::Fence,
    step::Requester,
};
use tokio::time::{Instant, sleep};

use crate::{handle::LedgerHandle, result::ApiResult};

pub(crate) use quorla_ledger::cost::Used;

use crate::refuse;
use quorla_node_base::metrics;

const ATTEMPT: &str = "ask a model";
/// For how long a command is repeated while the cluster has no leader, or is overloaded.
const REPEATED_FOR: Duration = Duration::from_secs(30);
/// How long a charge waits for the refunds of other requests, if only their worst-case charges block it.
const PATIENCE: Duration = Duration::from_secs(10);
const BACKOFF: ExponentialBackoff = ExponentialBackoff::from_millis(25, 1_000);

/// One try of a request at a provider.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Try {
    /// The job of the request.
    pub(crate) job: JobId,
    /// Its running attempt.
    pub(crate) fence: Fence,
    /// Counts the tries of that attempt from 0.
    pub(crate) number: u32,
}

/// The most that a try can use.
#[derive(Clone, Debug)]
pub(crate) struct UsageBound {
    /// The model's name in the request.
    pub(crate) model: String,
    /// The provider's price. Without one, any budget refuses the try.
    pub(crate) price: Option<Price>,
    pub(crate) input_tokens: u64,
    pub(crate) output_tokens: u64,
    /// What it can cost beside these tokens.
    pub(crate) reserve: Money,
    /// The calling job, if the request is not one of its steps.
    pub(crate) for_job: Option<JobId>,
}

/// A successful charge: the try may begin.
#[derive(Clone, Copy, Debug)]
pub(crate) struct GrantedCharge {
    /// Whether a budget applies, so that the provider must be given the maximum of output tokens.
    pub(crate) is_limited: bool,
}

/// Charges the worst case of a try. If a budget has no room and says `wait`, the calling job is being stopped.
///
/// # Errors `budget_exceeded`, `attempt_is_over`, or the cluster was unavailable for too long.
pub(crate) async fn charge(ledger: &LedgerHandle, tried: Try, worst: UsageBound) -> ApiResult<GrantedCharge> {
    let UsageBound { model, price, input_tokens, output_tokens, reserve, for_job } = worst;
    let mut charge = Charge {
        attempt: Requester { job: tried.job, fence: tried.fence },
        number: tried.number,
        model,
        amount: price.map(|price| price.of(input_tokens, output_tokens) + reserve),
        input_tokens,
        output_tokens,
        for_job,
        is_patient: true,
    };
    let since = Instant::now();
    let mut pause = BACKOFF.first;
    loop {
        match propose_again(ledger, &CostCommand::Charge(charge.clone()).into()).await? {
            Reply::Cost(CostOutcome::Charged { is_limited }) => return Ok(GrantedCharge { is_limited }),
            Reply::Cost(CostOutcome::Met(met)) => {
                metrics::count_budget_refusal();
                return Err(met.to_error(ATTEMPT, ledger.time().0));
            }
            Reply::Refused(Refusal::Cost(CostRefusal::IsReserved)) => wait(&mut pause).await,
            Reply::Refused(refusal) => return Err(refusal.to_error(ATTEMPT)),
            _ => return Err(refuse::unexpected(ATTEMPT)),
        }
        charge.is_patient = since.elapsed() < PATIENCE;
    }
}

/// Replaces the worst case of a try with what it has used. If that fails, the worst case stays.
pub(crate) async fn refund(ledger: &LedgerHandle, tried: Try, used: Used) {
    let Try { job, fence, number } = tried;
    let refund = CostCommand::Refund { attempt: Requester { job, fence }, number, used };
    let error = match propose_again(ledger, &refund.into()).await {
        Ok(Reply::Refused(refusal)) => refusal.to_error(ATTEMPT),
        Ok(_) => return,
        Err(error) => error,
    };
    tracing::warn!(%job, %error, "a request to a model stays charged with its worst case");
}

async fn propose_again(ledger: &LedgerHandle, command: &Command) -> ApiResult<Reply> {
    let since = Instant::now();
    let mut pause = BACKOFF.first;
    loop {
        let is_final = |error: &ErrorBody| matches!(error.outcome(), TryOutcome::Refused { .. });
        match ledger.propose(ATTEMPT, command).await {
            Err(error) if !is_final(&error) && since.elapsed() < REPEATED_FOR => wait(&mut pause).await,
            outcome => return outcome,
        }
    }
}

async fn wait(pause: &mut Duration) {
    sleep(*pause).await;
    *pause = BACKOFF.after(*pause);
}
