//! The output that calls write while they run. It is kept on the node that their worker is connected to.

use std::time::Duration;

use quorla_api::{GapReason, OutputPiece, OutputPlace, OutputStream};
use quorla_ledger::{
    record::{AttemptRecord, Course, JobRecord, NodeRecord},
    units::Millis,
};
use tokio::time::{Instant, timeout_at};

use super::{OutputPageBuilder, PageStep};
use crate::{output::OutputAnswers, parts::waiters::Listener, reading::Reading, result::ApiResult, view::call};

/// The interval between checks whether a running call has begun to write. Most never do, and no node announces it.
const LOOK_PAUSE: Duration = Duration::from_millis(200);

/// After its job has ended, a call closes its output within this time.
const ENDS_WITHIN: Millis = Millis(30_000);

/// A call's printed text and failure are in the ledger. They follow its written output, from this sequence on.
const PRINTED_FROM: u64 = 1 << 40;

fn printed(reading: &Reading, record: &JobRecord, attempt: &AttemptRecord, from: u64) -> ApiResult<Vec<OutputPiece>> {
    let from = from.saturating_sub(PRINTED_FROM).max(1);
    let (mut pieces, _) = call::output(reading, record, attempt, from)?;
    // The result of a call that writes is no part of its output.
    pieces.retain(|piece| matches!(piece, OutputPiece::Record(record) if record.stream == OutputStream::Stderr));
    for piece in &mut pieces {
        if let OutputPiece::Record(record) = piece {
            record.sequence += PRINTED_FROM;
        }
    }
    Ok(pieces)
}

/// Whether a node may have output that this attempt of a call has written.
pub(super) const fn may_have_written(attempt: &AttemptRecord) -> bool {
    match &attempt.course {
        Course::Open => true,
        Course::Ended { end, .. } => end.has_output,
        Course::Lost { .. } => false,
    }
}

impl OutputAnswers {
    pub(super) async fn tell_writes(
        &self,
        telling: &mut OutputPageBuilder,
        reading: &Reading,
        (record, attempt): (&JobRecord, &AttemptRecord),
        changed: &mut Listener<'_>,
        deadline: Instant,
    ) -> ApiResult<PageStep> {
        let is_first = telling.next.sequence == 1;
        let told = telling.pieces.len();
        telling.last = telling.wanted(printed(reading, record, attempt, telling.next.sequence)?);
        let host = self.host_of(reading, attempt)?;
        let onward = self.tell_attempt(telling, reading, (attempt, host), changed, deadline).await?;
        if is_first && attempt.number > 1 && !attempt.resumes && telling.has_records_since(told) {
            telling.restarts.push(OutputPlace::of_attempt(attempt.number));
        }
        match onward {
            // The worker is alive, but has not closed the output in time.
            PageStep::Answer { caught_up: true }
                if telling.pieces.len() == told
                    && self.is_long_over(record)
                    && telling.next.attempt == attempt.number =>
            {
                telling.end_attempt(Some(GapReason::EndUnknown));
                Ok(PageStep::Again)
            }
            PageStep::Wait if telling.pieces.is_empty() && Instant::now() < deadline => {
                let until = deadline.min(Instant::now() + LOOK_PAUSE);
                // Read again after a change or the timeout.
                let _ = timeout_at(until, changed.changed()).await;
                Ok(PageStep::Again)
            }
            onward => Ok(onward),
        }
    }

    fn is_long_over(&self, record: &JobRecord) -> bool {
        record.state.ended_at().is_some_and(|at| self.ledger.time().since(at) > ENDS_WITHIN)
    }

    /// The node that the call's worker is, or was, connected to.
    fn host_of(&self, reading: &Reading, attempt: &AttemptRecord) -> ApiResult<Option<NodeRecord>> {
        let host = reading.host_of(attempt.placed.node)?;
        Ok(host
            .and_then(|host| self.ledger.inspect(|ledger| ledger.node_by_key(&host).map(|node| node.record().clone()))))
    }
}
