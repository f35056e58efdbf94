//! The Executor follows one attempt from its start until all its processes are gone. It is a task of the Agent, and not
//! an actor: workers run thousands of calls a second.
//!
//! It ends with the Agent, which drops the attempt and thereby kills it. If the Executor itself fails, the attempt is
//! killed and reported as given up once it is gone, so that the job runs elsewhere.

use std::{panic::AssertUnwindSafe, sync::Arc, time::Duration};

use futures::FutureExt;
use quorla_ledger::outcome::{AttemptEnd, Exit, Tails};
use ractor::ActorRef;
use tracing::Instrument;

use super::AgentMessage;
use crate::{
    holdings::KillHow,
    kind::{Attempt, Killer},
    messages::Order,
    metrics,
};

/// The pause between two checks whether a killed attempt is gone.
const ORPHAN_PAUSE: Duration = Duration::from_millis(10);

/// The task that follows one attempt from its start until all its processes are gone.
pub(super) struct Executor {
    pub(super) order: Order,
    /// The name of the node or worker.
    pub(super) node: String,
    pub(super) attempt: Box<dyn Attempt>,
    pub(super) killer: Arc<dyn Killer>,
    pub(super) agent: ActorRef<AgentMessage>,
    pub(super) trace: Option<quorla_api::TraceId>,
    /// Whether to log this attempt only at debug level, because there are very many like it.
    pub(super) is_quiet: bool,
}

/// The Agent's handle of an attempt that may be alive. The attempt counts as running while this exists.
pub(super) struct Executing {
    killer: Arc<dyn Killer>,
}

impl Executor {
    /// Waits for the end of the attempt, and reports it to the Agent.
    pub(super) async fn run(self) {
        let Order { job, fence, .. } = self.order;
        let node = self.node.as_str();
        let trace_id = self.trace.map(tracing::field::display);
        let span = match self.is_quiet {
            true => tracing::debug_span!("attempt", %job, fence = fence.0, node, trace_id),
            false => tracing::info_span!("attempt", %job, fence = fence.0, node, trace_id),
        };
        self.supervise_attempt().instrument(span).await;
    }

    async fn supervise_attempt(self) {
        let Self { order, attempt, killer, agent, is_quiet, .. } = self;
        if !is_quiet {
            tracing::info!("the attempt starts");
        }
        let waited = AssertUnwindSafe(attempt.wait()).catch_unwind().await;
        let (end, tails) = match waited {
            Ok(Some(ended)) => ended,
            Ok(None) => {
                tracing::info!("the attempt ended together with the warden");
                return drop(agent.cast(AgentMessage::Gone(Some(order.fence))));
            }
            Err(_) => (end_orphan(&*killer).await, Tails::default()),
        };
        match is_quiet {
            true => tracing::debug!(exit = ?end.exit, "the attempt ended"),
            false => tracing::info!(exit = ?end.exit, "the attempt ended"),
        }
        ::metrics::counter!(metrics::ATTEMPTS_ENDED, "outcome" => outcome(&end.exit)).increment(1);
        // An Agent that has stopped needs no report.
        let _ = agent.cast(AgentMessage::Exited { fence: order.fence, end, tails });
    }
}

impl Executing {
    pub(super) fn new(killer: Arc<dyn Killer>) -> Self {
        ::metrics::gauge!(metrics::ATTEMPTS_RUNNING).increment(1.0);
        Self { killer }
    }

    pub(super) fn kill(&self, how: KillHow) {
        self.killer.kill(how);
    }
}

impl Drop for Executing {
    fn drop(&mut self) {
        ::metrics::gauge!(metrics::ATTEMPTS_RUNNING).decrement(1.0);
    }
}

/// Ends an attempt whose wait failed; returns once it is gone.
async fn end_orphan(killer: &dyn Killer) -> AttemptEnd {
    tracing::error!("an executor failed, its attempt is killed");
    killer.kill(KillHow::Now);
    while killer.is_alive() {
        tokio::time::sleep(ORPHAN_PAUSE).await;
    }
    AttemptEnd::given_up()
}

const fn outcome(exit: &Exit) -> &'static str {
    match exit {
        Exit::Code(0) => "ok",
        Exit::Code(_) => "failed",
        Exit::Signal(_) => "signal",
        Exit::NotStarted { .. } => "not_started",
        Exit::GivenUp => "given_up",
        Exit::OutputFailed { .. } => "output_failed",
        Exit::SaveFailed { .. } => "save_failed",
        Exit::OutOfMemory => "oom",
        Exit::DirectoryFull { .. } => "directory_full",
        Exit::Idle => "idle",
    }
}
