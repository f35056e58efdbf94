//! Output that the ledger has: that of function calls, and of commands that the cache has answered.

use quorla_api::{FollowQuery, GapReason, OutputGap, OutputPiece, OutputPlace, OutputRecord, OutputStream};
use quorla_ledger::record::{AttemptRecord, Course, JobRecord};

use super::{OutputPageBuilder, PageStep, writes::may_have_written};
use crate::{reading::Reading, result::ApiResult, view::call};

impl OutputPageBuilder {
    /// Adds the output of a call. No node has more of it, so there is no waiting once the call has ended.
    pub(super) fn tell_call(
        &mut self,
        reading: &Reading,
        record: &JobRecord,
        attempt: &AttemptRecord,
    ) -> ApiResult<PageStep> {
        if attempt.course == Course::Open {
            return Ok(PageStep::Wait);
        }
        let (mut pieces, missing) = call::output(reading, record, attempt, self.next.sequence)?;
        let is_before = |other: &AttemptRecord| attempt.resumes && other.number < attempt.number;
        if record.attempts.iter().any(|other| is_before(other) && may_have_written(other)) {
            // The call wrote output before it waited for a step, so its result is not part of its output.
            pieces.retain(|piece| result_at(piece).is_none());
        }
        self.last = self.wanted(pieces);
        self.result = self.last.iter().find_map(result_at);
        self.end_attempt(missing);
        Ok(PageStep::Again)
    }

    /// Adds the recorded end of the output of the job whose result this one has taken. Sequence 1 stands for what was
    /// not recorded.
    pub(super) fn tell_cached_tails(
        &mut self,
        reading: &Reading,
        record: &JobRecord,
        attempt: &AttemptRecord,
    ) -> ApiResult<PageStep> {
        let FollowQuery { stream: wanted, since_ms, .. } = self.query;
        let number = attempt.number;
        let fence = attempt.placed.fence;
        let at_ms = attempt.placed.at.0;
        let tails = reading.tails(record.id, fence)?.unwrap_or_default();
        let tails = [(OutputStream::Stdout, tails.stdout), (OutputStream::Stderr, tails.stderr)].into_iter();
        let tails: Vec<_> =
            tails.filter(|(stream, _)| at_ms >= since_ms && wanted.is_none_or(|it| it == *stream)).collect();
        let is_cut = tails.iter().any(|(_, tail)| tail.dropped.0 > 0);
        if is_cut && self.next.sequence <= 1 {
            let gap = OutputGap { attempt: number, from: 1, until: Some(2), reason: GapReason::Expired };
            self.last.push(OutputPiece::Gap(gap));
        }
        let tails = tails.into_iter().filter(|(_, tail)| !tail.bytes.is_empty());
        for (sequence, (stream, tail)) in (1 + u64::from(is_cut)..).zip(tails) {
            let bytes = tail.bytes.into();
            let output = OutputRecord { attempt: number, fence: fence.0, sequence, at_ms, stream, bytes };
            self.last.extend((sequence >= self.next.sequence).then_some(OutputPiece::Record(output)));
        }
        self.end_attempt(None);
        Ok(PageStep::Again)
    }

    /// Filters the ledger's output of a call by the query.
    pub(super) fn wanted(&self, pieces: Vec<OutputPiece>) -> Vec<OutputPiece> {
        let FollowQuery { stream, since_ms, .. } = self.query;
        let is_wanted = |piece: &OutputPiece| match piece {
            OutputPiece::Record(it) => it.at_ms >= since_ms && stream.is_none_or(|stream| stream == it.stream),
            // The gap is in the printed text, which is standard error.
            _ => stream != Some(OutputStream::Stdout),
        };
        pieces.into_iter().filter(is_wanted).collect()
    }
}

/// The position of this piece, if it is the result of the call.
fn result_at(piece: &OutputPiece) -> Option<OutputPlace> {
    let OutputPiece::Record(record) = piece else { return None };
    (record.stream == OutputStream::Stdout).then(|| record.place())
}
