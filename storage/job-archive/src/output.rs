//! The line of a piece of output. Like the line of a job, it is a public format, and has all columns.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use quorla_api::text::{continuing_bytes, unfinished_bytes};
use quorla_api::{GapReason, JobId, OutputGap, OutputPage, OutputPiece, OutputPlace, OutputRecord, OutputStream};
use serde::{Deserialize, Serialize};

use crate::names::{time_ms, time_text};

/// What a line costs beside its text, roughly.
const LINE_BYTES: usize = 200;

/// The line of a piece of output in the archive. docs/reference/history.md describes the columns.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct OutputLine {
    /// The first column, so that a reader can pass the lines of other jobs without parsing them.
    pub(crate) job: JobId,
    pub(crate) attempt: u32,
    sequence: u64,
    pub(crate) kind: Kind,
    #[serde(with = "crate::blank")]
    stream: Option<OutputStream>,
    time: Option<String>,
    #[serde(with = "crate::blank")]
    text: Option<String>,
    /// The exact bytes, if they differ from the text.
    #[serde(with = "crate::blank")]
    base64: Option<String>,
    fence: Option<u64>,
    #[serde(with = "crate::blank")]
    missing: Option<GapReason>,
    missing_until: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Kind {
    /// The job has printed it.
    Text,
    /// The result of a call that has printed nothing.
    Result,
    /// The output of a call starts over.
    Restart,
    /// Output is missing.
    Gap,
}

/// Moves a character that two pieces share into the text of the second, so that joined texts are whole.
#[derive(Default)]
pub(crate) struct Characters {
    attempt: u32,
    /// For standard output and standard error: the first bytes of a character. `None` after a gap, which may have them.
    begun: [Option<Vec<u8>>; 2],
}

impl Characters {
    /// Sets the text of a job's next line. The line keeps its exact bytes.
    pub(crate) fn mend(&mut self, line: &mut OutputLine) {
        if std::mem::replace(&mut self.attempt, line.attempt) != line.attempt || line.kind != Kind::Text {
            self.begun = std::array::from_fn(|_| (line.kind != Kind::Gap).then(Vec::new));
        }
        let (Some(stream), Some(exact)) = (line.stream, line.exact()) else { return };
        let begun = &mut self.begun[usize::from(stream == OutputStream::Stderr)];
        let mut bytes = match begun.take() {
            Some(begun) => [begun.as_slice(), exact.as_slice()].concat(),
            None => exact[continuing_bytes(&exact)..].to_vec(),
        };
        *begun = Some(bytes.split_off(bytes.len() - unfinished_bytes(&bytes)));
        let text = String::from_utf8_lossy(&bytes).into_owned();
        line.base64 = (text.as_bytes() != exact).then(|| STANDARD.encode(&exact));
        line.text = Some(text);
    }
}

impl OutputLine {
    /// The lines of a page, in order.
    pub(crate) fn of_page(job: JobId, page: &OutputPage) -> Vec<Self> {
        let restarts = page.restarts.iter().map(|place| Self::empty(job, *place, Kind::Restart));
        let pieces = page.pieces.iter().filter_map(|piece| match piece {
            OutputPiece::Record(record) => Some(Self::of_record(job, record, page.result == Some(record.place()))),
            OutputPiece::Gap(gap) => Some(Self::of_gap(job, *gap)),
            OutputPiece::AttemptEnded { .. } => None,
        });
        let mut lines: Vec<Self> = restarts.chain(pieces).collect();
        lines.sort_by_key(Self::place);
        lines
    }

    pub(crate) fn of_gap(job: JobId, OutputGap { attempt, from, until, reason }: OutputGap) -> Self {
        let empty = Self::empty(job, OutputPlace { attempt, sequence: from }, Kind::Gap);
        Self { missing: Some(reason), missing_until: until, ..empty }
    }

    fn of_record(job: JobId, record: &OutputRecord, is_result: bool) -> Self {
        let bytes = record.bytes.as_bytes();
        let text = String::from_utf8_lossy(bytes).into_owned();
        Self {
            stream: Some(record.stream),
            time: Some(time_text(record.at_ms)),
            base64: (text.as_bytes() != bytes).then(|| STANDARD.encode(bytes)),
            text: Some(text),
            fence: Some(record.fence),
            ..Self::empty(job, record.place(), if is_result { Kind::Result } else { Kind::Text })
        }
    }

    const fn empty(job: JobId, OutputPlace { attempt, sequence }: OutputPlace, kind: Kind) -> Self {
        Self {
            job,
            attempt,
            sequence,
            kind,
            stream: None,
            time: None,
            text: None,
            base64: None,
            fence: None,
            missing: None,
            missing_until: None,
        }
    }

    /// Its position in the order of lines. A gap has the position at which it ends.
    pub(crate) fn place(&self) -> OutputPlace {
        let sequence = match self.kind {
            Kind::Gap => self.missing_until.map_or(u64::MAX, |until| until.saturating_sub(1)),
            Kind::Text | Kind::Result | Kind::Restart => self.sequence,
        };
        OutputPlace { attempt: self.attempt, sequence }
    }

    /// About the bytes that it takes before compression.
    pub(crate) fn bytes(&self) -> usize {
        LINE_BYTES + [&self.text, &self.base64].into_iter().flatten().map(String::len).sum::<usize>()
    }

    /// `None` for a restart, and for a line that lacks a column of its kind.
    pub(crate) fn into_piece(self) -> Option<OutputPiece> {
        let Self { attempt, sequence, .. } = self;
        if self.kind == Kind::Gap {
            let gap = OutputGap { attempt, from: sequence, until: self.missing_until, reason: self.missing? };
            return Some(OutputPiece::Gap(gap));
        }
        let bytes = self.exact()?;
        Some(OutputPiece::Record(OutputRecord {
            attempt,
            fence: self.fence?,
            sequence,
            at_ms: time_ms(&self.time?)?,
            stream: self.stream?,
            bytes: bytes.into(),
        }))
    }

    fn exact(&self) -> Option<Vec<u8>> {
        match &self.base64 {
            Some(exact) => STANDARD.decode(exact).ok(),
            None => Some(self.text.clone().unwrap_or_default().into_bytes()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_texts_of_a_stream_join_to_whole_characters_and_the_bytes_stay() {
        let printed = "a€😀é, 日本".as_bytes();
        let job: JobId = "0123456789abcdef-0123456789".parse().unwrap();
        for piece_bytes in 1..8 {
            let mut characters = Characters::default();
            let mut joined = [String::new(), String::new()];
            for (bytes, sequence) in printed.chunks(piece_bytes).zip(0..) {
                for (stream, joined) in [OutputStream::Stdout, OutputStream::Stderr].into_iter().zip(&mut joined) {
                    let record = OutputRecord { attempt: 1, fence: 1, sequence, at_ms: 0, stream, bytes: bytes.into() };
                    let mut line = OutputLine::of_record(job, &record, false);
                    characters.mend(&mut line);
                    let read: OutputLine = serde_json::from_str(&serde_json::to_string(&line).unwrap()).unwrap();
                    joined.push_str(read.text.as_deref().unwrap_or_default());
                    assert_eq!(read.into_piece(), Some(OutputPiece::Record(record)));
                }
            }
            assert_eq!(joined.map(String::into_bytes), [printed, printed], "pieces of {piece_bytes}");
        }
    }
}
