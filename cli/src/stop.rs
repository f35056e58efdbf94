//! Signals that end a command in the foreground: Ctrl-C, SIGTERM and, for some commands, the closing of their terminal.

mod ignored;

use futures::FutureExt as _;
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::fault::Fault;

/// Listens for these signals from its creation on.
pub struct Stop {
    interrupt: Signal,
    terminate: Signal,
    hangup: Option<Signal>,
}

impl Stop {
    /// Ctrl-C and SIGTERM.
    pub fn new() -> Result<Self, Fault> {
        let interrupt = listen(SignalKind::interrupt())?;
        let terminate = listen(SignalKind::terminate())?;
        Ok(Self { interrupt, terminate, hangup: None })
    }

    /// Also the closing of the terminal (SIGHUP), unless the command was started with `nohup`.
    pub fn or_hangup() -> Result<Self, Fault> {
        let heard = !ignored::is_ignored(SignalKind::hangup());
        let hangup = heard.then(|| listen(SignalKind::hangup())).transpose()?;
        Ok(Self { hangup, ..Self::new()? })
    }

    /// Waits for one of the signals.
    pub async fn asked(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            () = heard(&mut self.hangup) => {}
        }
    }

    /// Whether a signal has arrived since the last look. Does not wait.
    pub fn was_asked(&mut self) -> bool {
        self.asked().now_or_never().is_some()
    }
}

/// Handles a signal from now on.
pub fn listen(kind: SignalKind) -> Result<Signal, Fault> {
    signal(kind).map_err(|error| Fault::other("listen for signals", error))
}

/// Waits for the next signal. Waits forever for `None`.
pub async fn heard(signal: &mut Option<Signal>) {
    match signal {
        Some(signal) => drop(signal.recv().await),
        None => std::future::pending().await,
    }
}
