//! What a command and its client have sent each other. Each stream is counted in bytes, so a repeated exchange changes nothing.
//!
//! Output is kept until the client's offset has passed it. Pure.

use quorla_api::{ExecEnd, ExecInput, ExecOffsets, ExecOutput, WindowSize, limits::EXEC_BYTES_MAX};

/// The end is told only with this little output, because that is kept for a while afterwards.
const LAST_BYTES_MAX: usize = 16 * 1024;

/// The input and output of one `job exec` command, with how far each side has read.
#[derive(Default)]
pub(super) struct State {
    /// The input that the command has not got yet.
    pub(super) stdin: Window,
    pub(super) stdin_ends: bool,
    /// Standard output and standard error.
    pub(super) printed: [Window; 2],
    pub(super) size: Option<WindowSize>,
    pub(super) is_stopped: bool,
    pub(super) end: Option<ExecEnd>,
    turn: u64,
}

/// The part of a stream that has not been passed on.
#[derive(Default)]
pub(super) struct Window {
    offset: u64,
    pub(super) bytes: Vec<u8>,
}

impl Window {
    pub(super) fn is_full(&self) -> bool {
        self.bytes.len() >= EXEC_BYTES_MAX
    }

    pub(super) fn pass(&mut self, bytes: usize) {
        self.bytes.drain(..bytes);
        self.bytes.shrink_to(LAST_BYTES_MAX);
        self.offset += length(bytes);
    }

    fn end(&self) -> u64 {
        self.offset + length(self.bytes.len())
    }

    fn index(&self, offset: u64) -> Option<usize> {
        usize::try_from(offset.checked_sub(self.offset)?).ok().filter(|index| *index <= self.bytes.len())
    }
}

impl State {
    /// Drops the output that the client has. Returns the number of this exchange; `None` if an offset is wrong, as in a request
    /// that a later one has overtaken.
    pub(super) fn begin_exchange(&mut self, input: &ExecInput) -> Option<u64> {
        if input.offsets.stdin > self.stdin.end() {
            return None;
        }
        if !input.write_only {
            let [stdout, stderr] = self.indexes(input.offsets)?;
            self.printed[0].pass(stdout);
            self.printed[1].pass(stderr);
            self.turn += 1;
        }
        self.size = input.size.or(self.size);
        self.is_stopped |= input.stop;
        Some(self.turn)
    }

    pub(super) const fn turn(&self) -> u64 {
        self.turn
    }

    /// Takes as much new input as there is room for. Returns whether that has changed anything.
    pub(super) fn take_input(&mut self, input: &ExecInput) -> bool {
        let done = usize::try_from(self.stdin.end() - input.offsets.stdin).unwrap_or(usize::MAX);
        let fresh = input.stdin.as_bytes().get(done..).unwrap_or_default();
        // Nothing will read it, and the client must not wait for that.
        if self.stdin_ends || self.end.is_some() {
            self.stdin.offset += length(fresh.len());
            return false;
        }
        let taken = &fresh[..fresh.len().min(EXEC_BYTES_MAX.saturating_sub(self.stdin.bytes.len()))];
        self.stdin.bytes.extend(taken);
        self.stdin_ends = input.stdin_ends && self.has_taken(input);
        !taken.is_empty() || self.stdin_ends
    }

    pub(super) fn has_taken(&self, input: &ExecInput) -> bool {
        self.stdin.end() - input.offsets.stdin >= length(input.stdin.len())
    }

    pub(super) fn has_news(&self) -> bool {
        self.end.is_some() || self.printed.iter().any(|window| !window.bytes.is_empty())
    }

    /// Whether it has ended, and little of it is left.
    pub(super) fn is_over(&self) -> bool {
        self.end.is_some() && self.printed.iter().map(|window| window.bytes.len()).sum::<usize>() <= LAST_BYTES_MAX
    }

    /// The answer to an exchange. `None` if its output is no longer kept.
    pub(super) fn output(&self, input: &ExecInput) -> Option<ExecOutput> {
        let from = input.offsets;
        if input.write_only {
            return Some(ExecOutput {
                offsets: ExecOffsets { stdin: self.stdin.end(), ..from },
                ..ExecOutput::default()
            });
        }
        let indexes = self.indexes(from)?;
        let [stdout, stderr] = [0, 1].map(|stream| {
            let rest = &self.printed[stream].bytes[indexes[stream]..];
            &rest[..rest.len().min(EXEC_BYTES_MAX)]
        });
        let offsets = ExecOffsets {
            stdin: self.stdin.end(),
            stdout: from.stdout + length(stdout.len()),
            stderr: from.stderr + length(stderr.len()),
        };
        let end = self.end.clone().filter(|_| self.is_over());
        Some(ExecOutput { offsets, stdout: stdout.into(), stderr: stderr.into(), end })
    }

    fn indexes(&self, offsets: ExecOffsets) -> Option<[usize; 2]> {
        Some([self.printed[0].index(offsets.stdout)?, self.printed[1].index(offsets.stderr)?])
    }
}

fn length(bytes: usize) -> u64 {
    u64::try_from(bytes).expect("a length fits 64 bits")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{any, proptest};
    use quorla_api::RequestId;

    use super::*;

    fn input(offsets: ExecOffsets, stdin: &[u8], stdin_ends: bool) -> ExecInput {
        ExecInput {
            exec: RequestId::from_u128(1),
            offsets,
            stdin: stdin.into(),
            stdin_ends,
            size: None,
            stop: false,
            write_only: false,
        }
    }

    /// The command is `cat`, which copies this many bytes between two exchanges.
    fn copy(state: &mut State, bytes: usize) {
        let bytes = bytes.min(state.stdin.bytes.len());
        if !state.printed[0].is_full() {
            state.printed[0].bytes.extend(&state.stdin.bytes[..bytes]);
            state.stdin.pass(bytes);
        }
        if state.stdin_ends && state.stdin.bytes.is_empty() {
            state.end = Some(ExecEnd { exit_code: 0, reason: None });
        }
    }

    proptest! {
        #![proptest_config(proptest::test_runner::Config::with_cases(24))]
        #[test]
        fn each_byte_arrives_once_whichever_answers_are_lost(
            bytes in 0..3 * EXEC_BYTES_MAX,
            turns in proptest::collection::vec((any::<bool>(), 0..2 * EXEC_BYTES_MAX), 0..12),
        ) {
            let sent: Vec<u8> = (0..=250).cycle().take(bytes).collect();
            let mut state = State::default();
            let mut offsets = ExecOffsets::default();
            let mut received: Vec<u8> = Vec::new();
            for (is_lost, copied) in turns.into_iter().chain(std::iter::repeat((false, EXEC_BYTES_MAX))) {
                let rest = &sent[usize::try_from(offsets.stdin).unwrap()..];
                let input = input(offsets, &rest[..rest.len().min(EXEC_BYTES_MAX)], rest.len() <= EXEC_BYTES_MAX);
                state.begin_exchange(&input).unwrap();
                state.take_input(&input);
                copy(&mut state, copied);
                let output = state.output(&input).unwrap();
                if !is_lost {
                    offsets = output.offsets;
                    received.extend(output.stdout.as_bytes());
                    if output.end.is_some() {
                        break;
                    }
                }
            }
            assert!(received == sent);
        }
    }

    #[test]
    fn an_offset_that_would_skip_or_repeat_bytes_is_refused() {
        let mut state = State::default();
        state.printed[0].bytes.extend(b"abc");
        let at = |stdin, stdout| input(ExecOffsets { stdin, stdout, stderr: 0 }, b"", false);
        let turns = [at(0, 2), at(0, 1), at(0, 4), at(1, 2), at(0, 3)].map(|input| state.begin_exchange(&input));
        assert_eq!(turns, [Some(1), None, None, None, Some(2)]);
    }
}
