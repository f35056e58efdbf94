//! The output of an attempt whose node does not have it any more: from the set that it saved, or from the ledger's tails.

use quorla_api::{ErrorBody, ErrorCode, GapReason};
use quorla_ledger::record::{AttemptRecord, Course};
use quorla_node_data::output::saved;
use quorla_output_store::{AttemptKey, Blob, PAGE_BYTES_MAX, Page, Piece, Query, Record, Rest, Stream};

use super::{ATTEMPTED, OutputPageBuilder, PageStep, RETRY_AFTER_MS};
use crate::{output::OutputAnswers, reading::Reading, result::ApiResult};

impl OutputAnswers {
    /// Adds the saved output. `None` if the saved copy has no more, but the attempt may have.
    pub(super) async fn tell_saved(
        &self,
        telling: &mut OutputPageBuilder,
        attempt: &AttemptRecord,
    ) -> ApiResult<Option<PageStep>> {
        let whose = AttemptKey { job: telling.query.job, fence: attempt.placed.fence };
        let page = saved::page(&self.files, whose, telling.query_of(attempt)).await.map_err(|reason| {
            ErrorBody::new(ErrorCode::NodeIsAway, format!("{ATTEMPTED}: read the copy that its node saved: {reason}"))
                .retry_after_ms(RETRY_AFTER_MS)
                .hint("Check the copies of files: quorla doctor")
        })?;
        let Some(page) = page else { return Ok(None) };
        let rest = page.rest;
        let has_advanced = page.next > telling.next.sequence;
        telling.next.sequence = page.next;
        telling.take(attempt, page);
        Ok(match rest {
            Rest::Complete if attempt.course != Course::Open => {
                telling.end_attempt(None);
                Some(PageStep::Again)
            }
            _ if telling.bytes >= PAGE_BYTES_MAX => Some(PageStep::Answer { caught_up: false }),
            _ => has_advanced.then_some(PageStep::Again),
        })
    }
}

impl OutputPageBuilder {
    /// The next query for an attempt's output.
    pub(super) fn query_of(&self, attempt: &AttemptRecord) -> Query {
        Query {
            fence: attempt.placed.fence,
            from: self.next.sequence,
            since_ms: self.query.since_ms,
            stream: self.query.stream.map(super::stream),
        }
    }

    /// Ends an attempt whose node is gone. Short output is not saved, because the ledger has it: each stream in one piece.
    pub(super) fn end_without_node(&mut self, reading: &Reading, attempt: &AttemptRecord) -> ApiResult<()> {
        let tails = reading.tails(self.query.job, attempt.placed.fence)?.unwrap_or_default();
        let is_whole = tails.stdout.dropped.0 == 0 && tails.stderr.dropped.0 == 0;
        let record = reading.job(self.query.job)?;
        // The tails of calls and sessions are not their output.
        let has_tails = record.is_some_and(|record| !record.demand.calls_function() && record.session().is_none());
        let at_ms = match attempt.course {
            Course::Ended { at, .. } if is_whole && has_tails && self.next.sequence == 1 => at.0,
            _ => {
                self.end_attempt(Some(GapReason::NodeIsGone));
                return Ok(());
            }
        };
        let Query { since_ms, stream: only, .. } = self.query_of(attempt);
        let streams = [(Stream::Stdout, tails.stdout.bytes), (Stream::Stderr, tails.stderr.bytes)];
        let records = streams.into_iter().filter(|(_, bytes)| !bytes.is_empty()).zip(1..);
        let records = records.map(|((stream, bytes), sequence)| Record { sequence, at_ms, stream, bytes: Blob(bytes) });
        let wanted = records.filter(|record| at_ms >= since_ms && only.is_none_or(|only| only == record.stream));
        self.take(attempt, Page { pieces: wanted.map(Piece::Record).collect(), next: 3, rest: Rest::Complete });
        self.end_attempt(None);
        Ok(())
    }
}
