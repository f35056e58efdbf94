//! An attempt that can't start yet, because its secrets must be fetched or the node has too many open files. It is tried
//! again until it starts.
//!
//! If it were given up at once, the job would be assigned here again within milliseconds, and fail as lost too often
//! before any file was closed.

use std::{
    ops::ControlFlow,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures::{FutureExt, future::BoxFuture};
use quorla_api::SecretValue;
use quorla_ledger::outcome::{AttemptEnd, Exit, StartFailure, Tails, Usage};
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};

use super::{Attempt, KillHow, Killer, NoSecrets, Processes};
use crate::messages::Start;

/// Pause between two attempts to start it.
const PAUSE: Duration = Duration::from_millis(100);
/// Half a minute. Then it is given up, so that the job may run elsewhere.
const TRIES_MAX: u32 = 300;
/// Pause between two requests for its secrets.
const FETCH_PAUSE: Duration = Duration::from_millis(500);
/// If no voter has sent its secrets by then, it is given up, too.
const FETCH_MAX: Duration = Duration::from_secs(30);

/// See the module.
pub(super) struct Postponed {
    processes: Processes,
    start: Box<Start>,
    node: String,
    life: Life,
}

/// Ends the attempt, whether or not it has started.
#[derive(Clone, Default)]
struct Life {
    stage: Arc<Mutex<Stage>>,
    killed: Arc<Notify>,
}

#[derive(Default)]
enum Stage {
    #[default]
    Waits,
    Started(Box<dyn Killer>),
    Killed,
}

impl Attempt for Postponed {
    fn killer(&self) -> Box<dyn Killer> {
        Box::new(self.life.clone())
    }

    fn wait(self: Box<Self>) -> BoxFuture<'static, Option<(AttemptEnd, Tails)>> {
        async move {
            let fetched = tokio::select! {
                fetched = self.fetch_secrets() => fetched,
                () = self.life.killed.notified() => Err(Exit::GivenUp),
            };
            let secrets = match fetched {
                Ok(secrets) => secrets,
                Err(exit) => {
                    *self.life.stage() = Stage::Killed;
                    return Some((AttemptEnd::new(exit, Usage::default()), Tails::default()));
                }
            };
            for _ in 0..TRIES_MAX {
                match self.start(&secrets) {
                    ControlFlow::Continue(()) => sleep(PAUSE).await,
                    ControlFlow::Break(None) => break,
                    ControlFlow::Break(Some(attempt)) => return attempt.wait().await,
                }
            }
            Some((AttemptEnd::given_up(), Tails::default()))
        }
        .boxed()
    }
}

impl Postponed {
    pub(super) fn new(processes: Processes, start: Box<Start>, node: &str) -> Self {
        Self { processes, start, node: node.to_owned(), life: Life::default() }
    }

    /// The job's secrets, or how the attempt ends without them.
    async fn fetch_secrets(&self) -> Result<Vec<(String, SecretValue)>, Exit> {
        if !self.start.work.has_secrets {
            return Ok(Vec::new());
        }
        let until = Instant::now() + FETCH_MAX;
        loop {
            match self.processes.secrets.fetch(self.start.order.job, self.start.order.fence).await {
                Ok(secrets) => return Ok(secrets),
                Err(NoSecrets::Missing(message)) => {
                    return Err(Exit::NotStarted { cause: StartFailure::Secret, message });
                }
                Err(NoSecrets::Unavailable(reason)) if Instant::now() >= until => {
                    tracing::warn!(reason, "the attempt is given up, because its secrets can't be fetched");
                    return Err(Exit::GivenUp);
                }
                Err(NoSecrets::Unavailable(_)) => sleep(FETCH_PAUSE).await,
            }
        }
    }

    /// Tries to start the attempt. Breaks with the attempt once it has started, and with `None` if it was killed
    /// before.
    fn start(&self, secrets: &[(String, SecretValue)]) -> ControlFlow<Option<Box<dyn Attempt>>> {
        let mut stage = self.life.stage();
        if matches!(*stage, Stage::Killed) {
            return ControlFlow::Break(None);
        }
        let Ok(attempt) = self.processes.run(&self.start, &self.node, secrets) else {
            return ControlFlow::Continue(());
        };
        *stage = Stage::Started(attempt.killer());
        ControlFlow::Break(Some(attempt))
    }
}

impl Life {
    fn stage(&self) -> MutexGuard<'_, Stage> {
        self.stage.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Killer for Life {
    fn kill(&self, how: KillHow) {
        let mut stage = self.stage();
        match &*stage {
            Stage::Started(killer) => killer.kill(how),
            Stage::Waits | Stage::Killed => {
                *stage = Stage::Killed;
                self.killed.notify_one();
            }
        }
    }

    fn is_alive(&self) -> bool {
        match &*self.stage() {
            Stage::Waits => true,
            Stage::Started(killer) => killer.is_alive(),
            Stage::Killed => false,
        }
    }
}
