//! Replaces the values of secrets in a stream of output, however the stream is cut into writes.
//!
//! Only bytes that could be the beginning of a value are held back. A value is also recognised in the encodings that
//! `forms` lists.

mod forms;

use std::{collections::BTreeMap, fmt, sync::Arc};

use aho_corasick::{AhoCorasick, AhoCorasickKind};
use quorla_api::SecretValue;

/// Stands for one value, or for several that overlap.
const REPLACEMENT: &[u8] = b"***";
/// Lines of a value are also masked alone if they have this many bytes. Shorter ones, such as `}`, are common in other output.
const LINE_BYTES_MIN: usize = 16;

/// The masking of one stream. A clone made before the first write serves another stream.
#[derive(Clone)]
pub struct Mask {
    /// The texts to hide, sorted.
    patterns: Arc<[Vec<u8>]>,
    searcher: AhoCorasick,
    /// For each pattern: whether it is a value as it is, or as JSON has it.
    is_plain: Arc<[bool]>,
    has_replaced: bool,
    /// The end of the stream so far, which could be the beginning of a pattern.
    held: Vec<u8>,
    /// Bytes at the start of `held` that belong to a match which is replaced already.
    replaced_bytes: usize,
}

impl Mask {
    /// `None` if there is nothing to hide.
    pub fn new<'v>(values: impl Iterator<Item = &'v SecretValue>) -> Option<Self> {
        Self::of_forms(values, |_, _| true)
    }

    /// Finds only whole values of at least this length. `None` if there are none. Parts don't count: files of libraries have
    /// `-----BEGIN PRIVATE KEY-----` too.
    pub fn of_whole<'v>(values: impl Iterator<Item = &'v SecretValue>, bytes_min: usize) -> Option<Self> {
        Self::of_forms(values, |value, form| value.len() >= bytes_min && form.len() >= value.len())
    }

    /// `counts` gets a value and one of its forms.
    fn of_forms<'v>(
        values: impl Iterator<Item = &'v SecretValue>,
        counts: impl Fn(&str, &str) -> bool,
    ) -> Option<Self> {
        let mut found: BTreeMap<Vec<u8>, bool> = BTreeMap::new();
        // Shells drop the blanks around a value, and many programs change or escape its line breaks.
        for value in values.map(|value| value.expose().trim()).filter(|value| !value.is_empty()) {
            let lines = value.lines().map(str::trim).filter(|line| line.len() >= LINE_BYTES_MIN);
            let json = forms::in_json(value);
            let plain = lines.chain([value, json.as_str()]).filter(|plain| counts(value, plain));
            found.extend(plain.map(|plain| (Vec::from(plain), true)));
            for form in forms::encoded(value).into_iter().filter(|form| counts(value, form)) {
                found.entry(form.into_bytes()).or_insert(false);
            }
        }
        if found.is_empty() {
            return None;
        }
        let (patterns, is_plain): (Vec<Vec<u8>>, Vec<bool>) = found.into_iter().unzip();
        // The default, a DFA, would take up to 1 KiB for each byte of a value.
        let searcher = AhoCorasick::builder().kind(Some(AhoCorasickKind::ContiguousNFA)).build(&patterns);
        let searcher = searcher.expect("the secrets of a job are far below the bounds of the automaton");
        Some(Self {
            patterns: patterns.into(),
            searcher,
            is_plain: is_plain.into(),
            has_replaced: false,
            held: Vec::new(),
            replaced_bytes: 0,
        })
    }

    /// Takes the next bytes of the stream, and returns what can be shown now.
    pub fn push(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.held.extend_from_slice(bytes);
        let mut starts = self.held.len().saturating_sub(self.searcher.max_pattern_len())..self.held.len();
        let undecided = starts.find(|start| self.begins_longer_pattern(&self.held[*start..]));
        self.release(undecided.unwrap_or(self.held.len()))
    }

    /// Ends the stream, and returns the rest.
    pub fn finish(mut self) -> Vec<u8> {
        self.flush()
    }

    /// Whether anything in the stream was replaced so far.
    pub const fn has_replaced(&self) -> bool {
        self.has_replaced
    }

    /// Whether the end of the stream so far could be the beginning of a value.
    pub const fn holds_back(&self) -> bool {
        !self.held.is_empty()
    }

    /// Returns the bytes that are held back. A value that begins in them and ends later is not recognised.
    pub fn flush(&mut self) -> Vec<u8> {
        self.release(self.held.len())
    }

    /// Masks bytes that are complete. `None` if they contain no secret.
    pub fn apply(&self, bytes: &[u8]) -> Option<Vec<u8>> {
        self.searcher.is_match(bytes).then(|| Self { held: bytes.to_vec(), replaced_bytes: 0, ..self.clone() }.finish())
    }

    /// Masks a text that is complete.
    pub fn hide_in(&self, text: &mut String) {
        if let Some(masked) = self.apply(text.as_bytes()) {
            *text = String::from_utf8_lossy(&masked).into_owned();
        }
    }

    /// Whether the bytes contain a secret of at least this length, as it is or in JSON.
    pub fn finds(&self, bytes: &[u8], secret_bytes_min: usize) -> bool {
        let mut found = self.searcher.find_overlapping_iter(bytes);
        found.any(|found| found.len() >= secret_bytes_min && self.is_plain[found.pattern().as_usize()])
    }

    /// Whether the bytes contain a secret in any of its forms.
    pub fn is_in(&self, bytes: &[u8]) -> bool {
        self.searcher.is_match(bytes)
    }

    /// The length of the longest form.
    pub fn form_bytes_max(&self) -> usize {
        self.searcher.max_pattern_len()
    }

    fn begins_longer_pattern(&self, bytes: &[u8]) -> bool {
        let next = self.patterns.partition_point(|pattern| pattern.as_slice() <= bytes);
        self.patterns.get(next).is_some_and(|pattern| pattern.starts_with(bytes))
    }

    /// Masks and removes the held bytes before `end`. Every match that starts there is complete.
    fn release(&mut self, end: usize) -> Vec<u8> {
        let mut matches: Vec<(usize, usize)> = Vec::new();
        // Matches come in the order of their ends, so each can overlap only the last ones.
        for found in self.searcher.find_overlapping_iter(&self.held).filter(|found| found.start() < end) {
            let mut start = found.start();
            while let Some((earlier, _)) = matches.pop_if(|(_, until)| *until > start) {
                start = start.min(earlier);
            }
            matches.push((start, found.end()));
        }
        self.has_replaced |= !matches.is_empty();
        let mut shown = Vec::with_capacity(end);
        let mut done = self.replaced_bytes;
        for (start, until) in matches {
            if start >= done {
                shown.extend_from_slice(&self.held[done..start]);
                shown.extend_from_slice(REPLACEMENT);
            }
            done = done.max(until);
        }
        shown.extend_from_slice(&self.held[done.min(end)..end]);
        self.replaced_bytes = done.saturating_sub(end);
        self.held.drain(..end);
        shown
    }
}

impl fmt::Debug for Mask {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Mask")
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::{ProptestConfig, prop_assert_eq, proptest};
    use proptest::test_runner::RngSeed;

    use super::*;

    const SEED: u64 = 0x5ec2e7;

    fn mask(values: &[impl AsRef<str>]) -> Mask {
        let values: Vec<SecretValue> = values.iter().map(|value| SecretValue::new(value.as_ref())).collect();
        Mask::new(values.iter()).unwrap()
    }

    /// `expected` has what is shown after each write, and then at the end.
    fn check(values: &[&str], writes: &[&str], expected: &[&str]) {
        let mut mask = mask(values);
        let mut shown: Vec<Vec<u8>> = writes.iter().map(|write| mask.push(write.as_bytes())).collect();
        shown.push(mask.finish());
        assert_eq!(shown.iter().map(|bytes| String::from_utf8_lossy(bytes)).collect::<Vec<_>>(), expected);
    }

    /// Masks a whole text by trying every value at every position.
    fn masked_at_once(values: &[String], text: &str) -> String {
        let mut shown = String::new();
        let mut hidden_until = 0;
        for at in 0..text.len() {
            let longest = values.iter().filter(|value| text[at..].starts_with(*value)).map(String::len).max();
            if at >= hidden_until {
                shown.push_str(longest.map_or(&text[at..=at], |_| "***"));
            }
            hidden_until = hidden_until.max(at + longest.unwrap_or(0));
        }
        shown
    }

    #[test]
    fn only_the_possible_beginning_of_a_value_is_held_back() {
        check(&["hunter2"], &["is hun", "ter2", " ok"], &["is ", "***", " ok", ""]);
        check(&["hunter2"], &["hun", "gry hunt"], &["", "hungry ", "hunt"]);
        check(&["abc", "abcdef"], &["abc"], &["", "***"]);
        check(&["abcd", "cdef"], &["abcd", "ef."], &["***", ".", ""]);
    }

    #[test]
    fn a_value_is_masked_with_other_line_breaks_too() {
        check(&["hunter2\n"], &["[hunter2]"], &["[***]", ""]);
        let value = "{\n  0123456789abcdef\n}\n";
        check(&[value], &[value, "{ 0123456789abcdef }"], &["***\n", "{ *** }", ""]);
    }

    #[test]
    fn a_value_is_masked_inside_a_json_string() {
        let mask = mask(&["a\"b\\c\nd"]);
        assert_eq!(mask.apply(br#"{"p":"a\"b\\c\nd"}"#).unwrap(), br#"{"p":"***"}"#);
        assert_eq!(mask.apply(b"abcd"), None);
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 1_000, rng_seed: RngSeed::Fixed(SEED), ..ProptestConfig::default() })]

        #[test]
        fn the_cuts_between_writes_do_not_matter(values in vec("[ab]{1,6}", 1..4), writes in vec("[ab]{0,6}c?", 0..12)) {
            let mut mask = mask(&values);
            let mut text = String::new();
            let mut shown = Vec::new();
            for write in &writes {
                text.push_str(write);
                shown.extend(mask.push(write.as_bytes()));
                let beginnings = values.iter().flat_map(|value| (0..value.len()).map(|bytes| &value[..bytes]));
                let needed = beginnings.filter(|beginning| text.ends_with(beginning)).map(str::len).max();
                prop_assert_eq!(Some(mask.held.len()), needed, "seed {}", SEED);
            }
            shown.extend(mask.finish());
            prop_assert_eq!(String::from_utf8(shown).unwrap(), masked_at_once(&values, &text), "seed {}", SEED);
        }
    }
}
