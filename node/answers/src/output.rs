//! A job's output, a page at a time, from the nodes that ran its attempts.
//!
//! Stateless: a page says where the next one begins, so any node can continue where another stopped. The ledger knows
//! the attempts, and whether one can still write. The node that ran an attempt has its output, and a saved copy is the
//! fallback. Output that none of them has is reported as a gap, but only once it is certain that waiting will not bring
//! it back. The results of function calls are in the ledger itself.

mod attempt;
mod cached;
mod calls;
pub(super) mod http;
pub(super) mod logs;
mod saved;
mod writes;

use std::{sync::Arc, time::Duration};

use quorla_api::{
    ErrorBody, ErrorCode, FollowQuery, GapReason, JobId, OutputGap, OutputPage, OutputPiece, OutputPlace, OutputRecord,
    OutputStream, ReadLevel, Reply, limits::WAIT_MS_MAX,
};
use quorla_ledger::record::{AttemptRecord, Course, JobRecord};
use quorla_node_data::{
    files::Files,
    output::{NotRead, Output},
};
use quorla_output_store::{PAGE_BYTES_MAX, Page, Piece, RECORD_COST, Stream};
use tokio::time::{Instant, timeout_at};

use crate::{
    handle::LedgerHandle,
    parts::{Parts, waiters::JobWaiters},
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    view::JobViews,
};

use writes::may_have_written;

const ATTEMPTED: &str = "follow a job's output";
/// How long a client waits before it asks again for output on an unreachable node.
const RETRY_AFTER_MS: u64 = 500;

/// Builds one page of output.
struct OutputPageBuilder {
    query: FollowQuery,
    pieces: Vec<OutputPiece>,
    bytes: usize,
    next: OutputPlace,
    /// Where the output of a call starts over.
    restarts: Vec<OutputPlace>,
    /// The piece that is the result of a call.
    result: Option<OutputPlace>,
    /// The ledger's part of an attempt's output. It is added after all of the node's part.
    last: Vec<OutputPiece>,
}

/// What comes next in the output.
enum NextOutput<'r> {
    /// Output of this attempt.
    Attempt(&'r AttemptRecord),
    /// Nothing yet: the job must change first.
    Change,
    /// The output is complete.
    Over,
}

/// The next step in building a page.
enum PageStep {
    /// Reply with the page as it is.
    Answer { caught_up: bool },
    /// Wait for the job's next change in the ledger, unless the page already has pieces.
    Wait,
    /// Read again.
    Again,
}

/// Answers requests for the output of jobs.
#[derive(Clone)]
pub(crate) struct OutputAnswers {
    ledger: LedgerHandle,
    output: Output,
    files: Files,
    ended: Arc<JobWaiters>,
    views: Arc<JobViews>,
}

impl OutputAnswers {
    pub(crate) fn new(parts: &Parts, views: &Arc<JobViews>) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            output: parts.output.clone(),
            files: parts.files.clone(),
            ended: Arc::clone(&parts.ended),
            views: Arc::clone(views),
        }
    }

    pub(super) async fn follow_output(&self, scope: Scope, query: FollowQuery) -> IndexedResult {
        let deadline = Instant::now() + Duration::from_millis(query.timeout_ms.min(WAIT_MS_MAX));
        let mut changed = self.ended.listen_to_changes(query.job);
        let mut reading = self.ledger.read(scope, ATTEMPTED, query.read).await?;
        let mut telling = OutputPageBuilder {
            query,
            pieces: Vec::new(),
            bytes: 0,
            next: query.from,
            restarts: Vec::new(),
            result: None,
            last: Vec::new(),
        };
        loop {
            if telling.pieces.is_empty() && self.ledger.is_closing() {
                return Err(self.ledger.shutting_down(ATTEMPTED));
            }
            let record = reading.job(query.job)?.ok_or_else(|| refuse::no_record(ATTEMPTED, query.job))?;
            let step = match telling.want(&record)? {
                _ if telling.bytes >= PAGE_BYTES_MAX => PageStep::Answer { caught_up: false },
                NextOutput::Over => {
                    let view = self.views.show_record(&reading, &record)?;
                    return Ok((reading.applied_index(), telling.answer(true, Some(Box::new(view)))));
                }
                NextOutput::Change => PageStep::Wait,
                NextOutput::Attempt(attempt) if attempt.cached_from().is_some() && !record.demand.calls_function() => {
                    Box::pin(self.tell_cached(&mut telling, &reading, (&record, attempt), &mut changed, deadline))
                        .await?
                }
                NextOutput::Attempt(attempt) if record.demand.calls_function() && !may_have_written(attempt) => {
                    telling.tell_call(&reading, &record, attempt)?
                }
                NextOutput::Attempt(attempt) if record.demand.calls_function() => {
                    self.tell_writes(&mut telling, &reading, (&record, attempt), &mut changed, deadline).await?
                }
                NextOutput::Attempt(attempt) => {
                    let node = reading.node(attempt.placed.node)?;
                    self.tell_attempt(&mut telling, &reading, (attempt, node), &mut changed, deadline).await?
                }
            };
            match step {
                PageStep::Answer { caught_up } => {
                    return Ok((reading.applied_index(), telling.answer(caught_up, None)));
                }
                PageStep::Wait
                    if !telling.pieces.is_empty() || timeout_at(deadline, changed.changed()).await.is_err() =>
                {
                    return Ok((reading.applied_index(), telling.answer(true, None)));
                }
                PageStep::Wait | PageStep::Again => {
                    reading = self.ledger.read(scope, ATTEMPTED, ReadLevel::Stale).await?
                }
            }
        }
    }
}

impl OutputPageBuilder {
    /// What comes next. Attempts that the ledger has forgotten are added as gaps.
    fn want<'r>(&mut self, record: &'r JobRecord) -> ApiResult<NextOutput<'r>> {
        if let Some(only) = self.query.attempt
            && record.state.is_ended()
            && (only == 0 || only > record.attempts_made)
        {
            return Err(refuse::unknown_attempt(self.query.job, only, record.attempts_made));
        }
        self.next.attempt = self.next.attempt.max(1);
        self.next.sequence = self.next.sequence.max(1);
        loop {
            let number = self.next.attempt;
            if self.query.attempt.is_some_and(|only| number > only) {
                return Ok(NextOutput::Over);
            }
            if let Some(attempt) = record.attempts.iter().find(|attempt| attempt.number == number) {
                return Ok(NextOutput::Attempt(attempt));
            }
            if number > record.attempts_made {
                return Ok(if record.state.is_ended() { NextOutput::Over } else { NextOutput::Change });
            }
            self.end_attempt(Some(GapReason::AttemptForgotten));
        }
    }

    fn take(&mut self, attempt: &AttemptRecord, page: Page) {
        for piece in page.pieces {
            let piece = match piece {
                Piece::Record(record) if record.stream == Stream::Restart => {
                    self.restarts.push(OutputPlace { attempt: attempt.number, sequence: record.sequence });
                    continue;
                }
                Piece::Record(record) => {
                    self.bytes += record.bytes.0.len() + RECORD_COST;
                    OutputPiece::Record(OutputRecord {
                        attempt: attempt.number,
                        fence: attempt.placed.fence.0,
                        sequence: record.sequence,
                        at_ms: record.at_ms,
                        stream: shown(record.stream),
                        bytes: record.bytes.0.into(),
                    })
                }
                Piece::Gap { from, until } => gap(attempt, from, until, GapReason::Expired),
                Piece::Withheld { from, until } => gap(attempt, from, until, GapReason::DiskLow),
            };
            self.pieces.push(piece);
        }
    }

    /// Ends the attempt's output. `missing` is the reason if its end is missing.
    fn end_attempt(&mut self, missing: Option<GapReason>) {
        let OutputPlace { attempt, sequence } = self.next;
        for piece in std::mem::take(&mut self.last) {
            if let OutputPiece::Record(output) = &piece {
                self.bytes += output.bytes.len() + RECORD_COST;
            }
            self.pieces.push(piece);
        }
        if let Some(reason) = missing {
            self.pieces.push(OutputPiece::Gap(OutputGap { attempt, from: sequence, until: None, reason }));
        }
        self.pieces.push(OutputPiece::AttemptEnded { attempt });
        self.next = OutputPlace::of_attempt(attempt.saturating_add(1));
    }

    /// Whether any piece after the first `pieces` is a record of output.
    fn has_records_since(&self, pieces: usize) -> bool {
        self.pieces[pieces..].iter().any(|piece| matches!(piece, OutputPiece::Record(_)))
    }

    fn answer(self, caught_up: bool, ended: Option<Box<quorla_api::JobView>>) -> Reply {
        let gaps = self.pieces.iter().filter(|piece| matches!(piece, OutputPiece::Gap(_))).count();
        if gaps > 0 {
            let gaps = u64::try_from(gaps).unwrap_or(u64::MAX);
            ::metrics::counter!(quorla_output_store::metrics::OUTPUT_GAPS).increment(gaps);
        }
        let Self { pieces, next, restarts, result, .. } = self;
        Reply::Output(OutputPage { pieces, next, caught_up, ended, restarts, result })
    }
}

/// The error for output that can't be read from this node.
fn not_read(name: &str, why: &NotRead) -> ErrorBody {
    let error = |code, message| ErrorBody::new(code, format!("{ATTEMPTED}: {message}"));
    match why {
        NotRead::Unreached(reason) => {
            error(ErrorCode::NodeIsAway, format!("{name}, which ran it, can't be reached: {reason}"))
                .retry_after_ms(RETRY_AFTER_MS)
                .hint("Check whether it is up: quorla node list")
        }
        NotRead::TooMany => error(ErrorCode::Overloaded, why.to_string())
            .retry_after_ms(RETRY_AFTER_MS)
            .hint("Ask another node, or follow fewer jobs at once."),
        NotRead::Unreadable(reason) => {
            error(ErrorCode::Internal, format!("{name}, which ran it, can't read it: {reason}"))
                .hint("Look at that node's disk.")
        }
    }
}

const fn gap(attempt: &AttemptRecord, from: u64, until: u64, reason: GapReason) -> OutputPiece {
    OutputPiece::Gap(OutputGap { attempt: attempt.number, from, until: Some(until), reason })
}

/// Why a node has no output of an ended attempt. `None` if the attempt printed nothing.
fn missing_of(reading: &Reading, job: JobId, attempt: &AttemptRecord) -> ApiResult<Option<GapReason>> {
    if matches!(attempt.course, Course::Lost { .. }) {
        return Ok(Some(GapReason::EndUnknown));
    }
    let mut tails = reading.tails(job, attempt.placed.fence)?.unwrap_or_default();
    quorla_actors::kind::process::take_not_saved(&mut tails);
    let printed = [tails.stdout, tails.stderr].iter().any(|tail| !tail.bytes.is_empty() || tail.dropped.0 > 0);
    Ok(printed.then_some(GapReason::Expired))
}

const fn stream(stream: OutputStream) -> Stream {
    match stream {
        OutputStream::Stdout => Stream::Stdout,
        OutputStream::Stderr => Stream::Stderr,
    }
}

const fn shown(stream: Stream) -> OutputStream {
    match stream {
        Stream::Stdout | Stream::Restart => OutputStream::Stdout,
        Stream::Stderr => OutputStream::Stderr,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_that_is_not_read_now_is_told_with_its_node() {
        for (why, code, passes) in [
            (NotRead::Unreached("it does not answer".to_owned()), ErrorCode::NodeIsAway, true),
            (NotRead::TooMany, ErrorCode::Overloaded, true),
            (NotRead::Unreadable("it is damaged".to_owned()), ErrorCode::Internal, false),
        ] {
            let error = not_read("n2", &why);
            assert_eq!((error.code, error.retry_after_ms.is_some()), (code, passes), "{error}");
            assert!(error.message.contains(&why.to_string()), "{error}");
            assert!(error.message.contains("n2, which ran it") || code == ErrorCode::Overloaded, "{error}");
        }
    }
}
