//! Calls about sessions: jobs with a terminal.

use quorla_api::{
    JobId, Keyboard, Keystrokes, Reply, Request, RequestId, ScreenQuery, SessionList, TerminalReply, TerminalRequest,
    Watched, WindowSize, limits::KEYSTROKES_BYTES_MAX,
};

use super::{Client, foreign};
use crate::error::Error;

/// Watches the screen of a session. It continues on another node if its own one fails.
#[derive(Debug)]
pub struct Watcher {
    client: Client,
    query: ScreenQuery,
}

/// Types in one attempt of a session. Each keystroke arrives once and in order, also if requests must be repeated.
#[derive(Debug)]
pub struct Typist {
    client: Client,
    job: JobId,
    viewer: RequestId,
    attempt: u32,
    /// The number of bytes before `unsent`.
    offset: u64,
    unsent: Vec<u8>,
}

impl Client {
    /// The sessions that have not ended.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn sessions(&self) -> Result<SessionList, Error> {
        let request = Request::Terminal(TerminalRequest::List(self.read));
        match self.ask(&request, None).await? {
            Reply::Terminal(TerminalReply::List(list)) => Ok(list),
            _ => Err(foreign(&request)),
        }
    }

    /// Attaches to a session: a job that was submitted with [`JobRequest::tty`](quorla_api::JobRequest::tty).
    #[must_use]
    pub fn attach(&self, job: JobId) -> Watcher {
        let query = ScreenQuery { job, viewer: self.draw_request_id(), attempt: 0, version: 0, read: self.read };
        Watcher { client: self.clone(), query }
    }
}

impl Watcher {
    /// Waits for the next change, for at most `limits::SCREEN_WAIT_MS`. Cancelling it loses nothing.
    ///
    /// # Errors
    /// [`Error::Refused`] if the job is unknown or has no terminal. After other errors, it can be called again.
    pub async fn next(&mut self) -> Result<Watched, Error> {
        let request = Request::Terminal(TerminalRequest::Watch(self.query));
        let Reply::Terminal(TerminalReply::Watch(watched)) = self.client.ask(&request, None).await? else {
            return Err(foreign(&request));
        };
        self.query.read = self.client.read_on();
        if let Watched::Screen(screen) = &watched {
            self.query.attempt = screen.attempt;
            self.query.version = screen.version;
        }
        Ok(watched)
    }

    /// The keyboard for the attempt of the last screen. Create one for each attempt.
    #[must_use]
    pub fn typist(&self) -> Typist {
        let ScreenQuery { job, viewer, attempt, .. } = self.query;
        Typist { client: self.client.clone(), job, viewer, attempt, offset: 0, unsent: Vec::new() }
    }
}

impl Typist {
    /// Adds keystrokes for the next [`Self::send`].
    pub fn push(&mut self, keys: &[u8]) {
        self.unsent.extend(keys);
    }

    /// Whether there are keystrokes that the session may not have.
    #[must_use]
    pub fn has_unsent(&self) -> bool {
        !self.unsent.is_empty()
    }

    /// Sends the keystrokes and the size of the window. Returns whether this viewer has the keyboard; if not, its keystrokes
    /// are dropped. Cancelling it loses nothing.
    ///
    /// # Errors
    /// [`Error::Refused`] with `denied` if the caller may only watch. After other errors, it can be called again.
    pub async fn send(&mut self, keyboard: Keyboard, size: WindowSize) -> Result<bool, Error> {
        loop {
            let keys = &self.unsent[..self.unsent.len().min(KEYSTROKES_BYTES_MAX)];
            let request = Request::Terminal(TerminalRequest::Type(Keystrokes {
                job: self.job,
                viewer: self.viewer,
                attempt: self.attempt,
                offset: self.offset,
                keys: keys.into(),
                size,
                keyboard,
                read: self.client.read_on(),
            }));
            let Reply::Terminal(TerminalReply::Type(typed)) = self.client.ask(&request, None).await? else {
                return Err(foreign(&request));
            };
            let done = usize::try_from(typed.offset.saturating_sub(self.offset)).unwrap_or(usize::MAX);
            self.unsent.drain(..done.min(self.unsent.len()));
            self.offset = self.offset.max(typed.offset);
            if self.unsent.is_empty() {
                return Ok(typed.has_keyboard);
            }
        }
    }
}
