//! Reads what the program of a session writes, hides secrets in it, and passes it to the screen and to the recording.

use std::{pin::pin, sync::Arc, time::Duration};

use quorla_api::Tty;
use tokio::time::{Instant, sleep, sleep_until};

use super::{cast::Cast, pty::Pty, shared::Terminal};
use crate::{
    output::{Recorder, Stream},
    process::mask::Mask,
};

/// The kernel returns no more than this from one read of a terminal.
const READ_BYTES: usize = 4 << 10;
/// Drawn in one go. A few bytes can ask for much work, such as repeating a character 65,535 times.
const TURN_BYTES: usize = 64;
/// After this much drawing, the pump rests twice as long. The work is the node's, outside of the job's CPU limit, so a
/// program that writes without a pause is slowed down to a third of a core.
const BUSY_MAX: Duration = Duration::from_millis(2);
/// Reads after the end: more than a terminal holds, so that a process that survived and still writes delays nothing.
const LAST_READS_MAX: usize = 64;
/// How long output is held back because it may be the beginning of a secret. It could also be the echo of a keystroke.
const HELD_MAX: Duration = Duration::from_millis(25);

/// See the module. The terminal ends when this is dropped.
pub(crate) struct Pump {
    pty: Arc<Pty>,
    terminal: Arc<Terminal>,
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
    pub(super) fn new(pty: Arc<Pty>, terminal: Arc<Terminal>, tty: &Tty, mask: Option<Mask>) -> Self {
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
    /// Why the recording could not be written.
    pub(crate) async fn run(
        mut self,
        recorder: Option<Recorder>,
        ended: impl Future<Output = ()>,
        on_idle: impl FnOnce(),
    ) -> Result<(), String> {
        self.recording = recorder.map(|recorder| Recording { recorder, cast: Cast::default(), since: Instant::now() });
        let header = Cast::header(self.terminal.size());
        self.record(|_, _| header).await;
        let mut ended = pin!(ended);
        let mut on_idle = Some(on_idle);
        let mut bytes = vec![0; READ_BYTES];
        loop {
            let idle_at = self.terminal.active_at() + self.idle_timeout;
            tokio::select! {
                biased;
                () = &mut ended => break,
                () = self.terminal.resized.notified() => {
                    let size = self.terminal.size();
                    self.record(|_, at| Cast::resize(at, size)).await;
                }
                length = self.pty.read(&mut bytes) => self.take(&bytes[..length]).await,
                () = sleep(HELD_MAX), if self.mask.as_ref().is_some_and(Mask::holds_back) => self.release().await,
                () = sleep_until(idle_at), if on_idle.is_some() => {
                    let has_passed = self.terminal.active_at().elapsed() >= self.idle_timeout;
                    if let Some(on_idle) = on_idle.take_if(|_| has_passed) {
                        on_idle();
                    }
                }
            }
        }
        for _ in 0..LAST_READS_MAX {
            let Some(length) = self.pty.read_now(&mut bytes) else { break };
            self.take(&bytes[..length]).await;
        }
        self.release().await;
        match self.recording.take() {
            Some(recording) => recording.recorder.finish().await,
            None => Ok(()),
        }
    }

    async fn take(&mut self, bytes: &[u8]) {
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
        for turn in bytes.chunks(TURN_BYTES) {
            let since = Instant::now();
            let answers = self.terminal.draw(turn);
            if !answers.is_empty() {
                self.pty.write_now(&answers);
            }
            self.busy += since.elapsed();
            if self.busy > BUSY_MAX {
                self.terminal.show();
                sleep(2 * std::mem::take(&mut self.busy)).await;
            }
        }
        self.terminal.show();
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
        self.terminal.end();
    }
}
