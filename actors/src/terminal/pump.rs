//! Reads what the program of a session writes, hides secrets in it, and passes it to the screen and to the recording.

use std::{panic::AssertUnwindSafe, path::Path, pin::pin, sync::Arc, time::Duration};

use futures::FutureExt as _;
use quorla_api::Tty;
use quorla_output_store::{Recorder, Stream};
use quorla_platform::failpoints;
use quorla_processes::mask::Mask;
use tokio::time::{Instant, sleep, sleep_until};

use super::{
    actor::{BUSY_MAX, TerminalMessage},
    cast::Cast,
    handle::Terminal,
    pty::{Pty, read, read_now},
};

/// The kernel returns no more than this from one read of a terminal.
const READ_BYTES: usize = 4 << 10;
/// Reads after the end: more than a terminal holds, so that a process that survived and still writes delays nothing.
const LAST_READS_MAX: usize = 64;
/// How long output is held back because it may be the beginning of a secret. It could also be the echo of a keystroke.
pub(crate) const HELD_MAX: Duration = Duration::from_millis(25);

/// What the node could not do, if the terminal fails.
const FAILED: &str = "keep its terminal, because of a bug in Quorla; the log of the node has the details";

/// Passes the output of a session's program, with secrets masked, to its screen and its recording. The terminal ends when
/// this is dropped.
pub(crate) struct Pump {
    pty: Arc<Pty>,
    terminal: Terminal,
    idle_timeout: Duration,
    mask: Option<Mask>,
    recording: Option<Recording>,
    /// The time spent drawing since the last rest.
    busy: Duration,
}

struct Recording {
    recorder: Recorder,
    cast: Cast,
    since: Instant,
}

impl Pump {
    pub(super) fn new(pty: Arc<Pty>, terminal: Terminal, tty: &Tty, mask: Option<Mask>) -> Self {
        Self {
            pty,
            terminal,
            idle_timeout: Duration::from_millis(tty.idle_timeout_ms),
            mask,
            recording: None,
            busy: Duration::ZERO,
        }
    }

    /// Runs until the processes have `ended`, and all their output is drawn. Calls `on_idle` once if the idle timeout passes.
    ///
    /// # Errors
    /// Why the recording could not be written. Or that the terminal has failed; then the processes may still run.
    pub(crate) async fn run(
        mut self,
        recorder: Option<Recorder>,
        ended: impl Future<Output = ()>,
        on_idle: impl FnOnce(),
    ) -> Result<(), String> {
        self.recording = recorder.map(|recorder| Recording { recorder, cast: Cast::default(), since: Instant::now() });
        let terminal = self.terminal.clone();
        let has_failed = tokio::select! {
            pumped = AssertUnwindSafe(self.pump(ended, on_idle)).catch_unwind() => pumped.is_err(),
            _ = terminal.until(|_| false) => true,
        };
        if has_failed {
            terminal.tell(TerminalMessage::Fail);
        }
        let recorded = match self.recording.take() {
            Some(recording) => recording.recorder.finish().await,
            None => Ok(()),
        };
        if has_failed { Err(FAILED.to_owned()) } else { recorded }
    }

    async fn pump(&mut self, ended: impl Future<Output = ()>, on_idle: impl FnOnce()) {
        let mut size = self.terminal.status().size;
        let header = Cast::header(size);
        self.record(|_, _| header).await;
        let mut ended = pin!(ended);
        let mut on_idle = Some(on_idle);
        let mut bytes = vec![0; READ_BYTES];
        loop {
            let idle_at = self.terminal.status().active_at + self.idle_timeout;
            tokio::select! {
                biased;
                () = &mut ended => break,
                Some(status) = self.terminal.until(move |status| status.size != size) => {
                    size = status.size;
                    self.record(|_, at| Cast::resize(at, size)).await;
                }
                length = read(self.pty.output(), &mut bytes) => self.take(&bytes[..length]).await,
                () = sleep(HELD_MAX), if self.mask.as_ref().is_some_and(Mask::holds_back) => self.release().await,
                () = sleep_until(idle_at), if on_idle.is_some() => {
                    let has_passed = self.terminal.status().active_at.elapsed() >= self.idle_timeout;
                    if let Some(on_idle) = on_idle.take_if(|_| has_passed) {
                        on_idle();
                    }
                }
            }
        }
        for _ in 0..LAST_READS_MAX {
            let Some(length) = read_now(self.pty.output(), &mut bytes) else { break };
            self.take(&bytes[..length]).await;
        }
        self.release().await;
    }

    async fn take(&mut self, bytes: &[u8]) {
        if failpoints::check("terminal.read", Path::new("")).is_err() {
            return;
        }
        let masked = self.mask.as_mut().map(|mask| mask.push(bytes));
        self.pass_on(masked.as_deref().unwrap_or(bytes)).await;
    }

    async fn release(&mut self) {
        let held = self.mask.as_mut().map(Mask::flush).unwrap_or_default();
        self.pass_on(&held).await;
    }

    async fn pass_on(&mut self, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        let mut rest = bytes;
        while !rest.is_empty() {
            let Some(drawn) = self.terminal.ask(|reply| TerminalMessage::Draw(rest.to_vec(), reply)).await else {
                break;
            };
            rest = &rest[drawn.bytes..];
            self.busy += drawn.took;
            // The work is the node's, outside of the job's CPU limit. So a program that writes without a pause is slowed down
            // to a third of a core.
            if self.busy > BUSY_MAX {
                sleep(2 * std::mem::take(&mut self.busy)).await;
            }
        }
        self.record(|cast, at| cast.output(at, bytes)).await;
    }

    async fn record(&mut self, line: impl FnOnce(&mut Cast, Duration) -> Vec<u8>) {
        if let Some(Recording { recorder, cast, since }) = &mut self.recording {
            recorder.push(Stream::Stdout, line(cast, since.elapsed())).await;
        }
    }
}

impl Drop for Pump {
    fn drop(&mut self) {
        self.terminal.tell(TerminalMessage::End);
    }
}
