//! The job that makes a request to a model, and whether the request is a step of it.

use std::collections::BTreeMap;

use quorla_api::{CallingAttempt, ErrorBody, ErrorCode, ReadLevel, Restart, TeamId};
use quorla_ledger::{
    Ledger, Refusal,
    ids::Fence,
    record::{JobRecord, JobState},
    step::Requester,
};
use quorla_node_http::front::Caller;
use quorla_node_network::endpoint::ClientCredential;

use super::ATTEMPT;
use crate::{model::ModelAnswers, reading::Reading, result::ApiResult, scope::Scope};

/// A running attempt that makes a request.
#[derive(Clone)]
pub(super) struct CallingJob {
    pub(super) requester: Requester,
    pub(super) team: TeamId,
    /// Tasks, sessions, instances and jobs that must not run twice can't begin again, so they make plain calls.
    pub(super) has_steps: bool,
    /// R232: its key, or else the job with its retries, which get its recorded answers.
    pub(super) owner: String,
}

/// The attempt whose token the caller has presented.
pub(super) fn of_token(caller: &Caller) -> Option<CallingAttempt> {
    let ClientCredential::Job(job) = &caller.peer.shown else { return None };
    Some(CallingAttempt { job: job.requester.job, fence: job.requester.fence.0 })
}

/// Whether this attempt runs, and is not being stopped.
pub(super) fn runs(ledger: &Ledger, requester: Requester) -> bool {
    ledger.running(requester.job).is_some_and(|record| is_current(record, requester))
}

impl CallingJob {
    /// The trace that its requests are in.
    pub(super) fn lineage(&self, reading: &Reading) -> ApiResult<Option<quorla_api::Lineage>> {
        let job = self.requester.job;
        Ok(crate::trace::lineage_of(reading, job)?.map(|lineage| lineage.below(job)))
    }

    /// The labels that a plain call gets from it. A step inherits them in the ledger.
    pub(super) fn labels(&self, reading: &Reading) -> ApiResult<BTreeMap<String, String>> {
        let job = self.requester.job;
        Ok(reading.spec(job.whole())?.map(|spec| spec.labels).unwrap_or_default())
    }
}

impl ModelAnswers {
    /// Checks that the attempt runs, and that the caller may act for it. This replica must be up to date.
    pub(super) fn calling_job(&self, scope: Scope, attempt: CallingAttempt) -> ApiResult<CallingJob> {
        let requester = Requester { job: attempt.job, fence: Fence(attempt.fence) };
        self.ledger.inspect(|ledger| {
            let record =
                ledger.running(attempt.job).filter(|record| scope.sees(record.team()) && is_current(record, requester));
            let record = record.ok_or_else(|| Refusal::AttemptIsStale.to_error(ATTEMPT))?;
            if !ledger.may_suspend(scope.principal, record.team(), attempt.job) {
                let message = format!("{ATTEMPT}: a token with limits can only ask for jobs that it has submitted");
                return Err(ErrorBody::new(ErrorCode::Denied, message));
            }
            let begins_again =
                record.restart() == Restart::OnFailure && record.session().is_none() && record.instance().is_none();
            let owner =
                record.key().map_or_else(|| format!("job {}", record.step_list()), |key| format!("key {}", key.name));
            Ok(CallingJob { requester, team: record.team(), has_steps: attempt.job.is_plain() && begins_again, owner })
        })
    }

    /// Whether the attempt is over or being stopped, while its job lives on and will ask for the same step again.
    pub(super) async fn will_begin_again(&self, requester: Requester) -> bool {
        // Without a majority, this replica's state must suffice.
        drop(self.ledger.reach(ATTEMPT, ReadLevel::Linearizable).await);
        self.ledger.inspect(|ledger| ledger.is_live(requester.job) && !runs(ledger, requester))
    }
}

fn is_current(record: &JobRecord, requester: Requester) -> bool {
    matches!(&record.state, JobState::Running(placed) if placed.fence == requester.fence)
}
