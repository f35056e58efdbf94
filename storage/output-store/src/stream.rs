//! Reads one stream of an attempt straight through, for a search: from this node's segments, or from a saved copy.
//!
//! Blocks. Unlike a follower, it delays no job and waits for nothing. A position is valid in both the original and the
//! copy.

use std::io;

use serde::{Deserialize, Serialize};

use super::{
    index::{AttemptKey, Segment},
    page::Open,
    record::Stream,
    saved::{self, OpenSaved},
    segment::Reader,
    store::OutputStore,
};

/// A byte of a stream. The default is its beginning.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StreamPlace {
    /// The first sequence of a segment.
    pub segment: u64,
    /// Bytes of the stream from the start of that segment on.
    pub bytes: u64,
}

/// Reads one output stream of an attempt from start to end, for a search.
pub struct StreamReader<'o> {
    whose: AttemptKey,
    stream: Stream,
    open: Open<'o>,
    /// The segments that were not opened yet, the last one first.
    unopened: Vec<u64>,
    reader: Option<Reader>,
    /// The segments that were opened, each with the bytes of the stream that were read before it.
    opened: Vec<(u64, u64)>,
    read: u64,
    /// Bytes before the position at which it began.
    skipped: u64,
    next_sequence: u64,
    has_gap: bool,
    is_cut_off: bool,
}

impl OutputStore {
    /// Gives `read` a stream from this position on. `None` if none of the attempt's output is kept here. Blocks.
    pub fn read_stream<T>(
        &self,
        whose: AttemptKey,
        stream: Stream,
        from: StreamPlace,
        read: impl FnOnce(StreamReader<'_>) -> T,
    ) -> Option<T> {
        let firsts = self.shared.state().index.firsts(whose);
        let open = |segment: &Segment, offset| self.shared.reader(segment, offset);
        (!firsts.is_empty()).then(|| read(StreamReader::new(whose, stream, from, firsts, &open)))
    }
}

impl<'o> StreamReader<'o> {
    /// Gives `read` a stream of the copy that has files with these names.
    pub fn of_saved<T>(
        whose: AttemptKey,
        stream: Stream,
        from: StreamPlace,
        (names, open): (&[String], OpenSaved<'_>),
        read: impl FnOnce(StreamReader<'_>) -> T,
    ) -> T {
        let open = |segment: &Segment, offset| {
            Reader::over(whose.fence, offset, |offset| open(&saved::name(segment.first), offset))
        };
        read(StreamReader::new(whose, stream, from, saved::firsts(names), &open))
    }

    fn new(whose: AttemptKey, stream: Stream, from: StreamPlace, firsts: Vec<u64>, open: Open<'o>) -> Self {
        let unopened: Vec<u64> = firsts.into_iter().rev().filter(|first| *first >= from.segment).collect();
        Self {
            whose,
            stream,
            open,
            skipped: if unopened.last() == Some(&from.segment) { from.bytes } else { 0 },
            unopened,
            reader: None,
            opened: Vec::new(),
            read: 0,
            next_sequence: from.segment.max(1),
            has_gap: false,
            is_cut_off: false,
        }
    }

    /// The bytes of the next record; none of them if it is of the other stream. `None` at the end of what is kept.
    ///
    /// # Errors
    /// If a file can't be read.
    pub fn read(&mut self) -> io::Result<Option<&[u8]>> {
        let Some(head) = self.reader.as_mut().map_or(Ok(None), Reader::advance)? else { return self.open_next() };
        self.has_gap |= head.sequence != self.next_sequence;
        let Some(stream) = head.stream else { return Ok(None) };
        self.next_sequence = head.sequence + 1;
        let bytes: &[u8] = match &self.reader {
            Some(reader) if stream == self.stream => reader.bytes(),
            _ => &[],
        };
        let skip = usize::try_from(self.skipped.saturating_sub(self.read)).unwrap_or(usize::MAX);
        self.read += bytes.len() as u64;
        Ok(Some(&bytes[skip.min(bytes.len())..]))
    }

    fn open_next(&mut self) -> io::Result<Option<&[u8]>> {
        let Some(first) = self.unopened.pop() else {
            self.is_cut_off = true;
            return Ok(None);
        };
        self.has_gap |= first != self.next_sequence;
        self.reader = match (self.open)(&Segment { whose: self.whose, first }, None) {
            // It was the oldest, and has expired meanwhile.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.has_gap = true;
                self.skipped = self.skipped.min(self.read);
                None
            }
            opened => Some(opened?),
        };
        self.opened.push((first, self.read));
        Ok(Some(&[]))
    }

    /// The position after this many of the bytes that it has returned.
    #[must_use]
    pub fn place_after(&self, returned: u64) -> StreamPlace {
        let read = self.skipped + returned;
        let (segment, before) = self.opened.iter().rfind(|(_, before)| *before <= read).copied().unwrap_or_default();
        StreamPlace { segment, bytes: read - before }
    }

    /// Whether records were missing so far: they have expired, or were not written because the disk was nearly full.
    #[must_use]
    pub const fn has_gap(&self) -> bool {
        self.has_gap
    }

    /// Whether it has read all that is kept, and that had no end: the attempt still runs, or its last records were lost.
    #[must_use]
    pub const fn is_cut_off(&self) -> bool {
        self.is_cut_off
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, Read};

    use quorla_ledger::ids::{Fence, JobId};

    use super::super::record::{self, HEADER};
    use super::*;

    const WHOSE: AttemptKey = AttemptKey { job: JobId(1), fence: Fence(7) };
    /// Two of them make a segment.
    const RECORDS: [(Stream, &str); 6] = [
        (Stream::Stdout, "ab"),
        (Stream::Stderr, "!"),
        (Stream::Stderr, "!"),
        (Stream::Stderr, "!"),
        (Stream::Stdout, "cde"),
        (Stream::Stdout, "f"),
    ];

    fn open(name: &str, offset: u64) -> io::Result<Box<dyn Read>> {
        let first = u64::from_str_radix(name, 16).unwrap();
        let mut bytes = HEADER.to_vec();
        for ((stream, text), sequence) in RECORDS.into_iter().zip(1..).filter(|(_, at)| (first..first + 2).contains(at))
        {
            bytes.extend(record::prefix(WHOSE.fence, stream, sequence, 0, text.as_bytes()));
            bytes.extend(text.bytes());
        }
        let mut file = Cursor::new(bytes);
        file.set_position(offset);
        Ok(Box::new(file))
    }

    /// The bytes that are read, the position after each of them, and whether any were missing.
    fn read(firsts: &[u64], from: StreamPlace) -> (String, Vec<StreamPlace>, bool) {
        let names: Vec<String> = firsts.iter().copied().map(saved::name).collect();
        StreamReader::of_saved(WHOSE, Stream::Stdout, from, (&names, &open), |mut reader| {
            let bytes: Vec<u8> = std::iter::from_fn(|| reader.read().unwrap().map(<[u8]>::to_vec)).flatten().collect();
            assert!(reader.is_cut_off(), "these segments have no end");
            let places = (0..=bytes.len() as u64).map(|returned| reader.place_after(returned)).collect();
            (String::from_utf8(bytes).unwrap(), places, reader.has_gap())
        })
    }

    #[test]
    fn a_stream_goes_on_at_every_place_and_tells_of_what_has_expired() {
        let (all, places, has_gap) = read(&[1, 3, 5], StreamPlace::default());
        assert_eq!((all.as_str(), has_gap), ("abcdef", false));
        for (at, place) in places.iter().enumerate() {
            assert_eq!(read(&[1, 3, 5], *place), (all[at..].to_owned(), places[at..].to_vec(), false));
        }
        let (rest, _, has_gap) = read(&[3, 5], places[1]);
        assert_eq!((rest.as_str(), has_gap), ("cdef", true));
    }
}
