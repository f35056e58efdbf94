//! Prints the output of a job as it arrives: stdout to stdout, stderr to stderr, and gaps as messages.
//!
//! On a terminal only text is printed, unless raw output is requested. Files and pipes get the bytes unchanged. A
//! separate thread writes, so that Ctrl-C works while the reader is slow.

use std::collections::VecDeque;
use std::io::IsTerminal as _;

use quorla_client::amount::size;
use quorla_client::plain::Plain;
use quorla_client::{Client, GapReason, JobId, JobLogs, OutputGap, OutputRecord, OutputStream, Tail};

use super::one_run::OneRun;
use crate::fault::Fault;
use crate::output::{Output, date_with_ms};

/// Options for the output.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PrintOptions {
    /// Print all bytes unchanged, also on a terminal.
    pub(super) raw: bool,
    /// Print in front of each line when the node read it.
    pub(super) timestamps: bool,
    /// Print only this stream.
    pub(super) stream: Option<OutputStream>,
    /// If the recorded end of the output is shown, print only this number of its last lines.
    pub(super) lines_max: Option<usize>,
    /// Only a part of the output was requested, so the rest does not count as missing.
    pub(super) in_part: bool,
}

/// Prints records.
pub(super) struct Printer {
    output: Output,
    look: PrintOptions,
    stdout: StreamPrinter,
    stderr: StreamPrinter,
    missing: Missing,
    /// The attempt whose output was printed last; 0 before the first one.
    attempt: u32,
    /// Set if standard output must be that of one run.
    pub(super) one_run: Option<OneRun>,
}

/// The gaps in the output of an attempt. A job that prints faster than its output is read may have hundreds of them.
/// The first one is reported at once, and the total at the end of the attempt.
#[derive(Debug, Default)]
struct Missing {
    attempt: u32,
    gaps: u64,
    records: u64,
    /// Number of bytes that were printed.
    shown: u64,
}

/// The state of one stream.
struct StreamPrinter {
    plain: Option<Plain>,
    begins_line: bool,
    /// The attempt that wrote last.
    attempt: u32,
}

impl Printer {
    pub(super) fn new(output: Output, look: PrintOptions) -> Self {
        let face = |on_terminal: bool| StreamPrinter {
            plain: (on_terminal && !look.raw).then(Plain::default),
            ..StreamPrinter::default()
        };
        let stdout = face(std::io::stdout().is_terminal());
        let stderr = face(std::io::stderr().is_terminal());
        Self { output, look, stdout, stderr, missing: Missing::default(), attempt: 0, one_run: None }
    }

    pub(super) async fn record(&mut self, record: &OutputRecord) -> Result<(), Fault> {
        self.missing.of(record.attempt).shown += length(record.bytes.len());
        self.turn_to(record.attempt);
        self.bytes(record.stream, record.bytes.as_bytes(), Some((record.attempt, record.at_ms))).await
    }

    /// Marks the beginning of another attempt. In a file, nothing else would separate their outputs.
    fn turn_to(&mut self, attempt: u32) {
        self.one_run.iter_mut().for_each(|run| run.turn_to(attempt));
        let before = std::mem::replace(&mut self.attempt, attempt);
        if before != 0 && before != attempt {
            self.output.say(format!("quorla: the output of attempt {attempt} begins"));
        }
    }

    /// Reports a gap. If the whole output of an attempt is missing, prints the end that is recorded in the ledger.
    /// Returns whether anything is still missing.
    pub(super) async fn gap(&mut self, client: &Client, job: JobId, gap: &OutputGap) -> Result<bool, Fault> {
        if !self.missing.is_news(gap) {
            return Ok(true);
        }
        self.output.say(format!("quorla: {}", words(gap)));
        if gap.from > 1 || gap.until.is_some() || gap.reason == GapReason::AttemptForgotten {
            return Ok(true);
        }
        // If the recorded end can't be read, it is missing, too.
        let Ok(logs) = client.logs(job, Some(gap.attempt)).await else { return Ok(true) };
        self.turn_to(gap.attempt);
        self.tail(OutputStream::Stdout, &logs.stdout).await?;
        self.tail(OutputStream::Stderr, &logs.stderr).await?;
        Ok(!is_whole(&logs))
    }

    /// Reports the total of the gaps of an ended attempt.
    pub(super) async fn attempt_ended(&mut self, client: &Client, job: JobId, attempt: u32) {
        let missing = std::mem::take(&mut self.missing);
        if missing.attempt != attempt || missing.gaps == 0 {
            return;
        }
        // The ledger has the end of the output and its total size.
        let logs = if self.look.in_part { None } else { client.logs(job, Some(attempt)).await.ok() };
        let length_of = |tail: &Tail| tail.bytes_omitted + length(tail.bytes.len());
        let printed = logs.map(|logs| length_of(&logs.stdout) + length_of(&logs.stderr));
        self.say_sum(&missing, printed.filter(|printed| *printed > missing.shown));
    }

    /// Reports the total of the gaps of a running attempt, when the command stops following it.
    pub(super) fn left_off(&mut self) {
        let missing = std::mem::take(&mut self.missing);
        self.say_sum(&missing, None);
    }

    fn say_sum(&self, missing: &Missing, printed: Option<u64>) {
        if let Some(sum) = missing.sum(printed) {
            self.output.say(format!("quorla: {sum}"));
        }
    }

    async fn tail(&mut self, stream: OutputStream, tail: &Tail) -> Result<(), Fault> {
        if tail.bytes.is_empty() || self.look.stream.is_some_and(|only| only != stream) {
            return Ok(());
        }
        let bytes = tail.bytes.len();
        let stream_name = stream.as_str();
        self.output.say(format!("quorla: the last {bytes} bytes of its {stream_name} are recorded with the job:"));
        let shown = self.look.lines_max.map_or(tail.bytes.as_bytes(), |max| last_lines(tail.bytes.as_bytes(), max));
        self.bytes(stream, shown, None).await
    }

    pub(super) async fn bytes(
        &mut self,
        stream: OutputStream,
        bytes: &[u8],
        from: Option<(u32, u64)>,
    ) -> Result<(), Fault> {
        let bytes = match (stream, &mut self.one_run) {
            (OutputStream::Stdout, Some(run)) => run.new_part(bytes),
            _ => bytes,
        };
        let face = match stream {
            OutputStream::Stdout => &mut self.stdout,
            OutputStream::Stderr => &mut self.stderr,
        };
        let mut shown = face.plain.as_mut().map_or_else(|| bytes.to_vec(), |plain| plain.text(bytes).into_bytes());
        if let Some((attempt, at_ms)) = from.filter(|_| self.look.timestamps) {
            shown = face.stamped(&shown, attempt, at_ms);
        }
        let output = self.output;
        let write = move || match stream {
            OutputStream::Stdout => output.raw(&shown),
            OutputStream::Stderr => {
                output.raw_stderr(&shown);
                Ok(())
            }
        };
        tokio::task::spawn_blocking(write).await.expect("writing does not panic")
    }
}

impl Missing {
    /// The gaps of this attempt. Starts again if it is another attempt than before.
    fn of(&mut self, attempt: u32) -> &mut Self {
        if self.attempt != attempt {
            *self = Self { attempt, ..Self::default() };
        }
        self
    }

    /// Adds a gap, and returns whether to report it at once.
    fn is_news(&mut self, gap: &OutputGap) -> bool {
        let (Some(until), GapReason::Expired) = (gap.until, gap.reason) else { return true };
        let missing = self.of(gap.attempt);
        missing.gaps += 1;
        missing.records += until.saturating_sub(gap.from);
        missing.gaps == 1
    }

    /// The total of all gaps, compared with the number of printed bytes if that is known. `None` if the first report
    /// was complete.
    fn sum(&self, printed: Option<u64>) -> Option<String> {
        let Self { attempt, gaps, records, shown } = self;
        let places = if *gaps == 1 { "1 place".to_owned() } else { format!("{gaps} places") };
        match printed {
            Some(printed) => {
                let missing = size(printed.saturating_sub(*shown));
                Some(format!(
                    "missing in all: {missing} of the {} that attempt {attempt} printed, in {places}",
                    size(printed)
                ))
            }
            None => (*gaps > 1).then(|| format!("missing in all: {records} records of attempt {attempt}, in {places}")),
        }
    }
}

impl Default for StreamPrinter {
    fn default() -> Self {
        Self { plain: None, begins_line: true, attempt: 0 }
    }
}

impl StreamPrinter {
    /// Adds the time in front of each line that begins in these bytes. Another attempt always begins a new line.
    fn stamped(&mut self, bytes: &[u8], attempt: u32, at_ms: u64) -> Vec<u8> {
        let stamp = format!("{} ", date_with_ms(at_ms));
        let mut stamped = Vec::with_capacity(bytes.len() + stamp.len() + 1);
        if std::mem::replace(&mut self.attempt, attempt) != attempt && !self.begins_line {
            stamped.push(b'\n');
            self.begins_line = true;
        }
        for line in bytes.split_inclusive(|byte| *byte == b'\n') {
            if self.begins_line {
                stamped.extend_from_slice(stamp.as_bytes());
            }
            stamped.extend_from_slice(line);
            self.begins_line = line.ends_with(b"\n");
        }
        stamped
    }
}

/// Whether the recorded ends are the whole output of an attempt. For a lost attempt, nothing is recorded.
fn is_whole(logs: &JobLogs) -> bool {
    let tails = [&logs.stdout, &logs.stderr];
    tails.iter().any(|tail| !tail.bytes.is_empty()) && tails.iter().all(|tail| tail.bytes_omitted == 0)
}

fn length(bytes: usize) -> u64 {
    u64::try_from(bytes).expect("a length fits 64 bits")
}

/// The last lines of a text. An unfinished last line counts.
fn last_lines(bytes: &[u8], lines_max: usize) -> &[u8] {
    let lines = bytes.split_inclusive(|byte| *byte == b'\n').count();
    let skipped = bytes.split_inclusive(|byte| *byte == b'\n').take(lines.saturating_sub(lines_max));
    &bytes[skipped.map(<[u8]>::len).sum()..]
}

fn words(gap: &OutputGap) -> String {
    let OutputGap { attempt, from, until, reason } = *gap;
    let which = match until {
        Some(until) => format!("records {from} to {} of attempt {attempt}", until.saturating_sub(1)),
        None if from > 1 => format!("all output of attempt {attempt} after record {}", from - 1),
        None => format!("all output of attempt {attempt}"),
    };
    format!("missing: {which} ({})", reason.describe())
}

/// Maximum size of the records that are held back for the last lines.
const LAST_BYTES_MAX: usize = 64 << 20;

/// Collects the last lines until all output was read.
#[derive(Debug)]
pub(super) struct LastLines {
    lines_max: usize,
    records: VecDeque<OutputRecord>,
    newlines: usize,
    bytes: usize,
}

impl LastLines {
    pub(super) const fn new(lines_max: usize) -> Self {
        Self { lines_max, records: VecDeque::new(), newlines: 0, bytes: 0 }
    }

    pub(super) fn push(&mut self, record: OutputRecord) {
        self.newlines += newlines(&record);
        self.bytes += record.bytes.len();
        self.records.push_back(record);
        while let Some(first) = self.records.front()
            && (self.newlines - newlines(first) > self.lines_max || self.bytes > LAST_BYTES_MAX)
        {
            self.newlines -= newlines(first);
            self.bytes -= first.bytes.len();
            self.records.pop_front();
        }
    }

    /// The records of the last lines. The first one is cut at the start of its line.
    pub(super) fn take(&mut self) -> Vec<OutputRecord> {
        let open_line = self.records.back().is_some_and(|last| !last.bytes.as_bytes().ends_with(b"\n"));
        let mut excess = (self.newlines + usize::from(open_line)).saturating_sub(self.lines_max);
        let mut kept: Vec<OutputRecord> = std::mem::take(&mut self.records).into();
        (self.newlines, self.bytes) = (0, 0);
        if self.lines_max == 0 {
            return Vec::new();
        }
        for record in &mut kept {
            let bytes = record.bytes.as_bytes();
            let ends = bytes.iter().enumerate().filter(|(_, byte)| **byte == b'\n').map(|(at, _)| at + 1);
            let ends: Vec<usize> = ends.take(excess).collect();
            let Some(last) = excess.checked_sub(1) else { break };
            let cut = ends.get(last).copied().unwrap_or(bytes.len());
            excess -= ends.len();
            record.bytes = bytes[cut..].into();
        }
        kept.retain(|record| !record.bytes.is_empty());
        kept
    }
}

fn newlines(record: &OutputRecord) -> usize {
    record.bytes.as_bytes().iter().filter(|byte| **byte == b'\n').count()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::prop;
    use proptest::proptest;

    use super::*;

    #[test]
    fn of_a_recorded_end_the_last_lines_are_shown() {
        let text = b"one\ntwo\nthree";
        for (lines_max, shown) in [(0, &b""[..]), (1, b"three"), (2, b"two\nthree"), (9, text)] {
            assert_eq!(last_lines(text, lines_max), shown, "{lines_max}");
        }
        assert_eq!(last_lines(b"one\ntwo\n", 1), b"two\n");
    }

    fn record(text: &str) -> OutputRecord {
        OutputRecord { attempt: 1, fence: 1, sequence: 1, at_ms: 0, stream: OutputStream::Stdout, bytes: text.into() }
    }

    fn last(lines_max: usize, parts: &[String]) -> String {
        let mut last = LastLines::new(lines_max);
        parts.iter().filter(|part| !part.is_empty()).for_each(|part| last.push(record(part)));
        last.take().iter().map(|record| String::from_utf8_lossy(record.bytes.as_bytes()).into_owned()).collect()
    }

    proptest! {
        #[test]
        fn the_last_lines_are_those_of_the_whole(parts in prop::collection::vec("[ab\n]{0,6}", 0..8), lines in 0_usize..5) {
            let whole = parts.concat();
            let all: Vec<&str> = whole.split_inclusive('\n').collect();
            let expected = all[all.len().saturating_sub(lines)..].concat();
            assert_eq!(last(lines, &parts), expected, "{parts:?}");
        }
    }

    #[test]
    fn each_line_has_one_time_however_it_is_cut() {
        let mut face = StreamPrinter::default();
        let mut shown = face.stamped(b"one\ntw", 1, 1_007);
        shown.extend(face.stamped(b"o\nthree", 1, 2_000));
        let expected =
            "1970-01-01 00:00:01.007+00:00 one\n1970-01-01 00:00:01.007+00:00 two\n1970-01-01 00:00:02.000+00:00 three";
        assert_eq!(String::from_utf8(shown).unwrap(), expected);
    }

    #[test]
    fn an_attempt_begins_a_line_of_its_own() {
        let mut face = StreamPrinter::default();
        let shown = [(1, &b"a"[..]), (2, b"b\n"), (3, b"c")].map(|(attempt, text)| face.stamped(text, attempt, 0));
        let expected =
            "1970-01-01 00:00:00.000+00:00 a\n1970-01-01 00:00:00.000+00:00 b\n1970-01-01 00:00:00.000+00:00 c";
        assert_eq!(String::from_utf8(shown.concat()).unwrap(), expected);
    }

    #[test]
    fn many_gaps_are_told_once_and_summed_up_in_bytes() {
        let gap = |attempt, from| OutputGap { attempt, from, until: Some(from + 5), reason: GapReason::Expired };
        let mut missing = Missing::default();
        let told = [gap(1, 1), gap(1, 9), gap(1, 20)].map(|gap| missing.is_news(&gap));
        assert_eq!(told, [true, false, false]);
        missing.of(1).shown = 1 << 20;
        let expected = "missing in all: 3 MiB of the 4 MiB that attempt 1 printed, in 3 places";
        assert_eq!(missing.sum(Some(4 << 20)).as_deref(), Some(expected));
        assert_eq!(missing.sum(None).as_deref(), Some("missing in all: 15 records of attempt 1, in 3 places"));
        assert!(missing.is_news(&gap(2, 1)), "another attempt is told anew");
        assert_eq!(missing.sum(None), None, "one gap has said it");
        assert!(missing.is_news(&OutputGap { until: None, ..gap(2, 9) }), "an end that is missing is always told");
    }

    #[test]
    fn a_recorded_end_is_the_whole_where_nothing_went_before_it() {
        let check = |text: &str, bytes_omitted, expected| {
            let stdout = Tail { bytes: text.into(), bytes_omitted };
            let logs =
                JobLogs { job: JobId::from_parts(1, 1), attempt: 1, ended: true, stdout, stderr: Tail::default() };
            assert_eq!(is_whole(&logs), expected, "{text:?} {bytes_omitted}");
        };
        check("hi", 0, true);
        check("hi", 1, false);
        check("", 0, false);
    }

    #[test]
    fn a_gap_says_what_is_missing_and_why() {
        let gap = OutputGap { attempt: 2, from: 3, until: Some(9), reason: GapReason::Expired };
        assert_eq!(
            words(&gap),
            "missing: records 3 to 8 of attempt 2 (deleted, because only the newest output is kept)"
        );
    }
}
