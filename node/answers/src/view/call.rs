//! The output of function calls, from the tails that the ledger keeps: the printed text, and a result or a failure
//! message. No node has a separate copy.

use std::mem::take;

use quorla_api::{GapReason, JobView, OutputGap, OutputPiece, OutputRecord, OutputStream, limits::REASON_BYTES_MAX};
use quorla_ledger::{
    outcome::{Exit, Failure, Tail, Tails},
    record::{AttemptRecord, Course, JobRecord, JobState},
    units::{Bytes, Millis},
};

use crate::{reading::Reading, result::ApiResult};

/// Adds the results or failures of a job's calls to its view.
pub(crate) fn complete(reading: &Reading, record: &JobRecord, shown: &mut JobView) -> ApiResult<()> {
    for (attempt, view) in record.attempts.iter().zip(&mut shown.attempts) {
        let Course::Ended { end, .. } = &attempt.course else { continue };
        match end.exit {
            Exit::Code(0) | Exit::GivenUp => {}
            _ => {
                let tails = reading.tails(record.id, attempt.placed.fence)?.unwrap_or_default();
                view.reason = first_line(&tails.stderr);
            }
        }
    }
    let why = shown.attempts.last().and_then(|attempt| attempt.reason.clone());
    match (&record.state, why) {
        (JobState::Succeeded { .. }, _) => {
            if let Some(fence) = record.result_fence() {
                let tails = reading.tails(record.id, fence)?.unwrap_or_default();
                shown.result = (tails.stdout.dropped.0 == 0).then(|| tails.stdout.bytes.into());
            }
        }
        (JobState::Failed { failure: Failure::Attempt(Exit::Code(_)), .. }, Some(why)) => shown.reason = Some(why),
        (JobState::BackingOff { .. }, Some(why)) => {
            shown.reason = Some(format!("attempt {} failed: {why}", record.attempts_made));
        }
        _ => {}
    }
    Ok(())
}

/// The output of a call that has ended, from this sequence on; and why its end is missing, if it is.
pub(crate) fn output(
    reading: &Reading,
    record: &JobRecord,
    attempt: &AttemptRecord,
    from: u64,
) -> ApiResult<(Vec<OutputPiece>, Option<GapReason>)> {
    let (Course::Ended { at, .. } | Course::Lost { at }) = attempt.course else { return Ok((Vec::new(), None)) };
    let tails = reading.tails(record.id, attempt.placed.fence)?.unwrap_or_default();
    Ok(pieces(attempt, at, tails, from))
}

/// The tails of a call as clients see them: printed text is standard error, so that standard output is only the result.
pub(crate) fn shown(attempt: &AttemptRecord, tails: Tails) -> Tails {
    let CallTails { printed, result, message } = CallTails::of(attempt, tails);
    let dropped = Bytes(printed.dropped.0.saturating_add(message.dropped.0));
    Tails { stdout: result, stderr: Tail { bytes: [printed.bytes, message.bytes].concat(), dropped }, failure: None }
}

/// What the ledger keeps of a call that has ended: a result or a message, and not both.
struct CallTails {
    printed: Tail,
    result: Tail,
    message: Tail,
}

impl CallTails {
    fn of(attempt: &AttemptRecord, mut tails: Tails) -> Self {
        let printed = match &attempt.course {
            Course::Ended { end, .. } => take(tails.printed(&end.exit)),
            Course::Open | Course::Lost { .. } => Tail::default(),
        };
        Self { printed, result: tails.stdout, message: tails.stderr }
    }
}

/// The printed text comes first, at sequence 2. Sequence 1 stands for the part of it that is not kept.
fn pieces(attempt: &AttemptRecord, at: Millis, tails: Tails, from: u64) -> (Vec<OutputPiece>, Option<GapReason>) {
    let CallTails { printed, result, message } = CallTails::of(attempt, tails);
    let printed_all = printed.dropped.0 == 0;
    let is_cut = result.dropped.0 + message.dropped.0 > 0;
    let tails = match printed == Tail::default() {
        true => vec![(1, OutputStream::Stdout, result), (2, OutputStream::Stderr, message)],
        false => vec![
            (2, OutputStream::Stderr, printed),
            (3, OutputStream::Stdout, result),
            (3, OutputStream::Stderr, message),
        ],
    };
    let told = tails.into_iter().filter(|(sequence, _, tail)| *sequence >= from && !tail.bytes.is_empty());
    let records = told.map(|(sequence, stream, tail)| {
        let fence = attempt.placed.fence.0;
        let attempt = attempt.number;
        let bytes = tail.bytes.into();
        OutputRecord { attempt, fence, sequence, at_ms: at.0, stream, bytes }
    });
    let records: Vec<OutputRecord> = records.collect();
    let until = records.first().map(|record| record.sequence);
    let gap = OutputGap { attempt: attempt.number, from: 1, until, reason: GapReason::Expired };
    let has_gap = !printed_all && !is_cut && from <= gap.from;
    let pieces =
        has_gap.then_some(OutputPiece::Gap(gap)).into_iter().chain(records.into_iter().map(OutputPiece::Record));
    (pieces.collect(), is_cut.then_some(GapReason::Expired))
}

/// The start of a message, cut to fit into a reason.
fn first_line(message: &Tail) -> Option<String> {
    let text = String::from_utf8_lossy(&message.bytes);
    let line = text.lines().map(str::trim).find(|line| !line.is_empty())?;
    Some(line[..line.floor_char_boundary(REASON_BYTES_MAX)].to_owned())
}

#[cfg(test)]
mod tests {
    use quorla_ledger::{
        ids::{Epoch, Fence, NodeId},
        outcome::{AttemptEnd, Usage},
        record::Placed,
    };

    use super::*;

    #[test]
    fn a_reason_is_the_first_line_of_a_message() {
        let long = "\u{e4}".repeat(REASON_BYTES_MAX);
        for (message, reason) in [
            ("", None),
            ("\n\n", None),
            ("no such image\nTraceback: ..", Some("no such image")),
            ("\n  no such image  ", Some("no such image")),
            (long.as_str(), Some(&long[..REASON_BYTES_MAX])),
        ] {
            assert_eq!(first_line(&tail(message, 0)).as_deref(), reason, "{message:?}");
        }
    }

    fn tail(text: &str, dropped: u64) -> Tail {
        Tail { bytes: text.into(), dropped: Bytes(dropped) }
    }

    fn ended(exit: Exit) -> AttemptRecord {
        let placed = Placed { fence: Fence(7), node: NodeId(1), epoch: Epoch(1), at: Millis(1) };
        let end = AttemptEnd::new(exit, Usage::default());
        let course = Course::Ended { at: Millis(9), end, stopped: None };
        AttemptRecord { number: 1, placed, course, progress: None, resumes: false, budget_met: None }
    }

    /// Pieces in short form: `2 stderr text`, `gap 1 to 2`, and `missing` for a missing end.
    fn told(exit: &Exit, (printed, end): (Tail, Tail), from: u64) -> Vec<String> {
        let mut tails = match exit {
            Exit::Code(0) => Tails { stdout: end, ..Tails::default() },
            _ => Tails { stderr: end, ..Tails::default() },
        };
        *tails.printed(exit) = printed;
        let (pieces, missing) = pieces(&ended(exit.clone()), Millis(9), tails, from);
        let short = |piece| match piece {
            OutputPiece::Record(OutputRecord { sequence, stream, bytes, .. }) => {
                format!("{sequence} {} {}", stream.as_str(), String::from_utf8_lossy(bytes.as_bytes()))
            }
            OutputPiece::Gap(OutputGap { from, until, .. }) => format!("gap {from} to {until:?}"),
            OutputPiece::AttemptEnded { .. } => "ended".to_owned(),
        };
        pieces.into_iter().map(short).chain(missing.map(|_| "missing".to_owned())).collect()
    }

    #[test]
    fn what_a_call_printed_comes_before_its_end_and_is_never_standard_output() {
        let done = Exit::Code(0);
        let failed = Exit::Code(3);
        let nothing = || tail("", 0);
        let check = |exit: &Exit, tails, from, expected: &[&str]| assert_eq!(told(exit, tails, from), expected);
        check(&done, (nothing(), tail("42", 0)), 1, &["1 stdout 42"]);
        check(&failed, (nothing(), tail("no", 0)), 1, &["2 stderr no"]);
        check(&done, (tail("hi", 0), tail("42", 0)), 1, &["2 stderr hi", "3 stdout 42"]);
        check(&failed, (tail("hi", 0), tail("no", 0)), 1, &["2 stderr hi", "3 stderr no"]);
        check(&Exit::GivenUp, (tail("hi", 0), nothing()), 1, &["2 stderr hi"]);
        check(&done, (tail("hi", 0), tail("42", 0)), 3, &["3 stdout 42"]);
    }

    #[test]
    fn what_is_not_kept_of_a_call_is_a_gap_where_it_was() {
        let done = Exit::Code(0);
        let nothing = || tail("", 0);
        let check = |tails, from, expected: &[&str]| assert_eq!(told(&done, tails, from), expected);
        check((tail("hi", 5), tail("42", 0)), 1, &["gap 1 to Some(2)", "2 stderr hi", "3 stdout 42"]);
        check((tail("hi", 5), tail("42", 0)), 2, &["2 stderr hi", "3 stdout 42"]);
        check((tail("", 5), tail("42", 0)), 1, &["gap 1 to Some(3)", "3 stdout 42"]);
        check((tail("", 5), nothing()), 1, &["gap 1 to None"]);
        check((tail("", 5), tail("", 2)), 1, &["missing"]);
    }

    #[test]
    fn the_recorded_end_of_standard_output_is_the_result_alone() {
        let tails = Tails { stdout: tail("hi ", 5), stderr: tail("no", 0), failure: None };
        let failed = shown(&ended(Exit::Code(1)), tails);
        assert_eq!(failed, Tails { stdout: tail("", 0), stderr: tail("hi no", 5), failure: None });
        let tails = Tails { stdout: tail("42", 0), stderr: tail("hi", 5), failure: None };
        assert_eq!(shown(&ended(Exit::Code(0)), tails.clone()), tails);
    }
}
