//! Records and reads the order in which a program has seen its steps end (R106), and the failures that it has acted on (R149).

use quorla_api::{OrderRecorded, ReadLevel, RecordOrder};
use quorla_ledger::{
    command::{self, Command},
    ids::Fence,
    record::JobRecord,
    step::{ORDER_PAGE_BYTES, Requester},
    tables,
};

use crate::{
    reading::Reading,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    step::{StepAnswers, stop::has_stops},
};

impl StepAnswers {
    pub(super) async fn record_order(
        &self,
        attempt: &str,
        scope: Scope,
        order: RecordOrder,
    ) -> IndexedResult<OrderRecorded> {
        let RecordOrder { requester: job, fence, offset, text, cancel, required: _, mut keep } = order;
        self.check_may_suspend(attempt, scope, job).await?;
        let requester = Requester { job, fence: Fence(fence) };
        // R59: a library must not finish an upgrade.
        if !keep.is_empty() && !self.ledger.inspect(has_stops) {
            self.ledger.reach(attempt, ReadLevel::Linearizable).await?;
            keep.retain(|_| self.ledger.inspect(has_stops));
        }
        let command = Command::RecordOrder(command::RecordOrder { requester, offset, text, cancel, keep });
        let change = async {
            self.ledger.change(attempt, &command).await?;
            ApiResult::Ok(OrderRecorded { recorded: true })
        };
        self.ledger.applied_after(change).await
    }
}

/// The order of a job's steps. `None` if they began before nodes kept one.
pub(crate) fn order_of(reading: &Reading, requester: &JobRecord) -> ApiResult<Option<String>> {
    let Some(length) = reading.list_of(requester)?.and_then(|list| list.order_bytes()) else { return Ok(None) };
    let page = |page| reading.record::<String>(&tables::step_order(requester.step_list(), page));
    (0..length.div_ceil(ORDER_PAGE_BYTES)).map(page).collect()
}
