//! Runs a benchmark, a drill or the demo on a cluster of its own, which is stopped at the end, also after Ctrl-C.

use tokio::signal::unix::{Signal, SignalKind};

use crate::fault::Fault;
use crate::local::{Cluster, Settings};
use crate::output::Output;
use crate::stop::listen;

/// A cluster that has not started yet. From its creation on, Ctrl-C no longer ends the process at once, so that
/// temporary files are removed.
pub(crate) struct OwnCluster {
    settings: Settings,
    interrupts: Signal,
}

impl OwnCluster {
    pub(crate) fn new(settings: Settings) -> Result<Self, Fault> {
        Ok(Self { settings, interrupts: listen(SignalKind::interrupt())? })
    }

    /// Starts the cluster, runs `work` on it, and stops it. Returns `None` after Ctrl-C.
    pub(crate) async fn run<T>(
        self,
        output: &Output,
        work: impl AsyncFnOnce(&mut Cluster) -> Result<T, Fault>,
    ) -> Result<Option<T>, Fault> {
        let Self { settings, mut interrupts } = self;
        output.say(format!("starting {} node processes", settings.nodes));
        let Some(mut cluster) = Cluster::start_unless(settings, interrupts.recv()).await? else { return Ok(None) };
        let result = tokio::select! {
            result = work(&mut cluster) => Some(result),
            _ = interrupts.recv() => None,
        };
        // The result is valid even if a node does not stop in time.
        if let Err(fault) = cluster.stop().await {
            output.fault(&fault);
        }
        result.transpose()
    }
}
