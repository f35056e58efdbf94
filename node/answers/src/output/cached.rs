//! The output of a command that the cache has answered: that of the attempt which has computed the result.

use quorla_api::GapReason;
use quorla_ledger::record::{AttemptRecord, JobRecord, Placed};
use tokio::time::Instant;

use super::{OutputPageBuilder, PageStep};
use crate::{output::OutputAnswers, parts::waiters::Listener, reading::Reading, result::ApiResult};

impl OutputAnswers {
    /// Short output is in the ledger. Longer output comes from the first job's node, or from the copy that it has saved.
    pub(super) async fn tell_cached(
        &self,
        telling: &mut OutputPageBuilder,
        reading: &Reading,
        (record, attempt): (&JobRecord, &AttemptRecord),
        changed: &mut Listener<'_>,
        deadline: Instant,
    ) -> ApiResult<PageStep> {
        let is_cut = reading.tails(record.id, attempt.placed.fence)?.is_some_and(|tails| tails.is_cut());
        let Some(source) = attempt.cache_source().filter(|_| is_cut) else {
            return telling.tell_cached_tails(reading, record, attempt);
        };
        // Pieces keep the number of this job's attempt, and are looked up under the job and fence of the source.
        let first = AttemptRecord { placed: Placed { fence: source.fence, ..attempt.placed }, ..attempt.clone() };
        telling.query.job = source.job;
        let told = match reading.job(source.job)?.and_then(|mut job| job.attempts.pop()) {
            Some(ran) => {
                let node = reading.node(ran.placed.node)?;
                Some(self.tell_attempt(telling, reading, (&first, node), changed, deadline).await?)
            }
            None => self.tell_saved(telling, &first).await?,
        };
        telling.query.job = record.id;
        match told {
            Some(onward) => Ok(onward),
            None if telling.next.sequence <= 1 => telling.tell_cached_tails(reading, record, attempt),
            None => {
                telling.end_attempt(Some(GapReason::Expired));
                Ok(PageStep::Again)
            }
        }
    }
}
