//! Searches a text that comes in pieces. It holds two blocks of it at most, however long its lines are.
//!
//! Many lines are searched at once, and only a match is traced back to its line. A line that is longer than a block is searched
//! in parts that overlap, so there a match is only sure to be found if it is shorter than the overlap.

use memchr::{memchr, memchr_iter, memrchr};
use quorla_api::plain::Plain;
use serde::{Deserialize, Serialize};

use crate::{
    line::{Cut, Line},
    pattern::Pattern,
};

/// At most this many bytes are gathered before they are searched.
const BLOCK_BYTES: usize = 64 << 10;
/// The parts of a long line overlap by this many bytes.
const OVERLAP_BYTES: usize = 4 << 10;
/// Begins the sequences that colour a text.
const ESCAPE: u8 = 0x1b;

/// Searches a text that arrives in pieces, with bounded memory.
#[derive(Debug)]
pub struct Scanner<'p> {
    pattern: &'p Pattern,
    /// What has not been searched to the end of its line.
    pending: Vec<u8>,
    /// Where that begins.
    mark: Mark,
    found: Vec<Line>,
    room: usize,
    block_bytes: usize,
    overlap_bytes: usize,
}

/// How far a text has been searched.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// The bytes that need not be fed again, counted from the first one that this scanner got.
    pub bytes: u64,
    /// The lines of the text that have ended before that.
    pub lines: u64,
    /// Whether that is within a line.
    pub within: Within,
}

/// Where a mark is in its line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Within {
    /// At its start.
    #[default]
    Start,
    /// In a long line that has not matched so far.
    Line,
    /// In a long line that has matched.
    Match,
}

impl<'p> Scanner<'p> {
    /// Searches until it has found `room` lines.
    #[must_use]
    pub fn new(pattern: &'p Pattern, room: usize) -> Self {
        Self::resume(pattern, room, Mark::default())
    }

    /// Resumes where another scanner has stopped. It must be fed the bytes that follow that mark.
    #[must_use]
    pub const fn resume(pattern: &'p Pattern, room: usize, mark: Mark) -> Self {
        Self {
            pattern,
            pending: Vec::new(),
            mark: Mark { bytes: 0, ..mark },
            found: Vec::new(),
            room,
            block_bytes: BLOCK_BYTES,
            overlap_bytes: OVERLAP_BYTES,
        }
    }

    /// Takes the next bytes of the text.
    pub fn feed(&mut self, bytes: &[u8]) {
        for block in bytes.chunks(self.block_bytes) {
            if self.is_full() {
                return;
            }
            // Small pieces are gathered, because each search has a fixed cost.
            let rest = if block.len() >= self.block_bytes / 8 { self.search_in_place(block) } else { block };
            self.pending.extend_from_slice(rest);
            if self.pending.len() >= self.block_bytes {
                self.search_pending();
            }
        }
    }

    /// Whether it wants no more of the text.
    #[must_use]
    pub const fn is_full(&self) -> bool {
        self.found.len() >= self.room
    }

    /// Searches all whole lines that it has, and says where the rest begins.
    pub fn mark(&mut self) -> Mark {
        self.search_pending();
        self.mark
    }

    /// The matching lines before the last [`Self::mark`].
    #[must_use]
    pub fn pause(self) -> Vec<Line> {
        self.found
    }

    /// Ends the text, and returns its matching lines.
    #[must_use]
    pub fn finish(mut self) -> Vec<Line> {
        if self.pending.last().is_some_and(|last| *last != b'\n') {
            self.pending.push(b'\n');
        }
        self.search_pending();
        self.found
    }

    /// Searches the lines that end in this block, and returns the rest. Only the first of them is copied.
    fn search_in_place<'b>(&mut self, block: &'b [u8]) -> &'b [u8] {
        let Some((first, last)) = memchr(b'\n', block).zip(memrchr(b'\n', block)) else { return block };
        self.pending.extend_from_slice(&block[..=first]);
        self.search_pending();
        let lines = &block[first + 1..=last];
        self.search_lines(lines);
        self.mark.bytes += lines.len() as u64;
        &block[last + 1..]
    }

    fn search_pending(&mut self) {
        let mut pending = std::mem::take(&mut self.pending);
        let mut done = memrchr(b'\n', &pending).map_or(0, |end| end + 1);
        self.search_lines(&pending[..done]);
        if pending.len() - done >= self.block_bytes {
            self.search_part(&pending[done..]);
            done = pending.len() - self.overlap_bytes;
        }
        self.mark.bytes += done as u64;
        pending.drain(..done);
        self.pending = pending;
    }

    /// Each of these lines ends with a line feed.
    fn search_lines(&mut self, lines: &[u8]) {
        let mut at = 0;
        // Lines that begin before this position are searched one by one.
        let mut single_until = match self.mark.within {
            _ if self.pattern.needs_single_lines || memchr(ESCAPE, lines).is_some() => lines.len(),
            Within::Start => 0,
            Within::Line | Within::Match => 1,
        };
        while at < lines.len() && !self.is_full() {
            if at >= single_until {
                let found = self.pattern.regex.find_at(lines, at).map_or(lines.len()..lines.len(), |it| it.range());
                let start = memrchr(b'\n', &lines[at..found.start]).map_or(at, |end| at + end + 1);
                self.mark.lines += memchr_iter(b'\n', &lines[at..start]).count() as u64;
                // A class such as `\s` can match across lines. Searching that span again from each line would be quadratic.
                at = start;
                single_until = found.end;
            }
            let Some(length) = memchr(b'\n', &lines[at..]) else { return };
            self.search_line(&lines[at..at + length]);
            at += length + 1;
        }
    }

    /// A whole line, or the last part of a long one.
    fn search_line(&mut self, line: &[u8]) {
        let line = line.trim_suffix(b"\r");
        // People search for what they see, and a colour can begin within that.
        let shown = memchr(ESCAPE, line).map(|_| Plain::default().text(line).replace('\n', " "));
        let line = shown.as_ref().map_or(line, String::as_bytes);
        let within = std::mem::take(&mut self.mark.within);
        self.mark.lines += 1;
        if let Some(found) = self.find_in(line, within) {
            let cut = Cut { before: within == Within::Line, after: false };
            self.found.push(Line::new(self.mark.lines, line, found, cut));
        }
    }

    /// Searches a part of a long line that continues after it.
    fn search_part(&mut self, part: &[u8]) {
        let within = self.mark.within;
        // What matches at the cut may not match with the bytes that follow. The next part has it again.
        let is_sure = |found: &std::ops::Range<usize>| found.start <= part.len() - self.overlap_bytes;
        let found = self.find_in(part, within).filter(is_sure).filter(|_| !self.is_full());
        self.mark.within = if found.is_some() || within == Within::Match { Within::Match } else { Within::Line };
        if let Some(found) = found {
            let cut = Cut { before: within == Within::Line, after: true };
            self.found.push(Line::new(self.mark.lines + 1, part, found, cut));
        }
    }

    fn find_in(&self, bytes: &[u8], within: Within) -> Option<std::ops::Range<usize>> {
        let from = match within {
            Within::Start => 0,
            // The first byte belongs to the part before. It only keeps `^` from matching here.
            Within::Line => bytes.len().min(1),
            Within::Match => return None,
        };
        self.pattern.regex.find_at(bytes, from).map(|found| found.range())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{ProptestConfig, prop};
    use proptest::proptest;
    use proptest::test_runner::RngSeed;
    use quorla_api::SearchPattern;

    use super::*;

    /// Their matches are shorter than the overlap of the test's scanner.
    const EXPRESSIONS: [&str; 9] = ["ab", "^a", "b$", "^$", r"a\sb", "a[^a]{1,3}c", r"\Ab", r"c\z", r"\bab\b"];

    fn pattern(text: &str) -> Pattern {
        Pattern::new(&SearchPattern { text: text.to_owned(), regex: true, ignore_case: false }).unwrap()
    }

    fn small(pattern: &Pattern, mark: Mark) -> Scanner<'_> {
        Scanner { block_bytes: 16, overlap_bytes: 8, ..Scanner::resume(pattern, usize::MAX, mark) }
    }

    /// Feeds the text in pieces, and starts a new scanner wherever it is told to pause.
    fn scanned(pattern: &Pattern, text: &[u8], pieces: &[(usize, bool)]) -> Vec<u64> {
        let mut scanner = small(pattern, Mark::default());
        let mut found = Vec::new();
        let mut base = 0;
        let mut fed = 0;
        for (length, pauses) in pieces {
            let end = text.len().min(fed + length);
            scanner.feed(&text[fed..end]);
            fed = end;
            if *pauses {
                let mark = scanner.mark();
                found.extend(std::mem::replace(&mut scanner, small(pattern, mark)).pause());
                base += usize::try_from(mark.bytes).unwrap();
                fed = base;
            }
        }
        scanner.feed(&text[fed..]);
        found.into_iter().chain(scanner.finish()).map(|line| line.number.unwrap()).collect()
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 2_000, rng_seed: RngSeed::Fixed(94), ..ProptestConfig::default() })]

        #[test]
        fn any_pieces_and_pauses_find_the_lines_that_match_by_themselves(
            expression in prop::sample::select(&EXPRESSIONS[..]),
            text in "([abc ]{0,5}\r?\n|[abc ]{0,12}|c{0,40}){0,12}",
            pieces in prop::collection::vec((1..50_usize, prop::bool::ANY), 0..12),
        ) {
            let pattern = pattern(expression);
            let matching = text.lines().zip(1..).filter(|(line, _)| pattern.regex.is_match(line.as_bytes()));
            let expected: Vec<u64> = matching.map(|(_, number)| number).collect();
            assert_eq!(scanned(&pattern, text.as_bytes(), &pieces), expected, "{expression} in {text:?}");
        }
    }

    #[test]
    fn colours_do_not_interrupt_a_match() {
        let pattern = pattern("^error: disk full$");
        let mut scanner = Scanner::new(&pattern, 2);
        scanner.feed(b"fine\n\x1b[1;31merror\x1b[0m: disk full\r\n");
        let expected = Line { number: Some(2), text: "error: disk full".to_owned(), matched: 0..16 };
        assert_eq!(scanner.finish(), [expected]);
    }

    #[test]
    fn a_line_without_end_takes_bounded_memory_and_a_full_scanner_takes_nothing() {
        let pattern = pattern("needle");
        let mut scanner = Scanner::new(&pattern, 2);
        scanner.feed(&vec![b'x'; 20 * BLOCK_BYTES]);
        assert!(scanner.pending.capacity() <= 4 * BLOCK_BYTES);
        scanner.feed(&b"needle\n".repeat(BLOCK_BYTES));
        assert!(scanner.is_full());
        assert_eq!(scanner.finish().iter().map(|line| line.number).collect::<Vec<_>>(), [Some(1), Some(2)]);
    }
}
