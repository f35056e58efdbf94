//! Joins the standard output of a job's attempts, so that a file or pipe gets that of one whole run (R180).
//!
//! Bytes are passed on as they arrive. A later attempt must first print again all that was passed on, and only its further bytes
//! follow. They are compared by a digest, so the output is not kept.

use sha2::{Digest as _, Sha256};

#[derive(Default)]
pub(super) struct OneRun {
    attempt: u32,
    /// What was passed on.
    written: Hashed,
    /// As much of that as this attempt has printed again, until it is known to be equal.
    repeated: Option<Hashed>,
}

#[derive(Default)]
struct Hashed {
    bytes: usize,
    hash: Sha256,
}

impl OneRun {
    /// Notes that an attempt has begun, even if it prints nothing.
    pub(super) fn turn_to(&mut self, attempt: u32) {
        if attempt > self.attempt {
            self.attempt = attempt;
            self.repeated = (self.written.bytes > 0).then(Hashed::default);
        }
    }

    /// The part of the current attempt's next bytes that is to be passed on.
    pub(super) fn new_part<'a>(&mut self, mut bytes: &'a [u8]) -> &'a [u8] {
        if let Some(repeated) = &mut self.repeated {
            let (known, rest) = bytes.split_at(bytes.len().min(self.written.bytes - repeated.bytes));
            repeated.add(known);
            if repeated.bytes < self.written.bytes
                || repeated.hash.clone().finalize() != self.written.hash.clone().finalize()
            {
                return &[];
            }
            self.repeated = None;
            bytes = rest;
        }
        self.written.add(bytes);
        bytes
    }

    /// The current attempt, if what was passed on is not its output.
    pub(super) fn differing_attempt(&self) -> Option<u32> {
        self.repeated.as_ref().map(|_| self.attempt)
    }
}

impl Hashed {
    fn add(&mut self, bytes: &[u8]) {
        self.bytes += bytes.len();
        self.hash.update(bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::OneRun;

    /// Attempts are separated by commas, and their writes by spaces.
    fn check(attempts: &str, expected: &str, differing: Option<u32>) {
        let mut run = OneRun::default();
        let mut written = Vec::new();
        for (writes, attempt) in attempts.split(',').zip(1..) {
            run.turn_to(attempt);
            for write in writes.split_whitespace() {
                written.extend_from_slice(run.new_part(write.as_bytes()));
            }
        }
        assert_eq!((written.as_slice(), run.differing_attempt()), (expected.as_bytes(), differing), "{attempts}");
    }

    #[test]
    fn what_a_later_attempt_prints_again_is_left_out() {
        check("ab c", "abc", None);
        check("ab c, a bcd e", "abcde", None);
        check(", ab, ab,, abc", "abc", None);
        check("ab, xyz, abc", "abc", None);
    }

    #[test]
    fn a_last_attempt_that_prints_something_else_or_less_is_reported() {
        check("ab, ax y z", "ab", Some(2));
        check("ab, a", "ab", Some(2));
        check("ab, ab,", "ab", Some(3));
    }
}
