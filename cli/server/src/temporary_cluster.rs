//! Runs a benchmark, a drill or the demo on a temporary cluster, which is stopped at the end, also after Ctrl-C.

use quorla_commands::fault::Fault;
use quorla_commands::output::Output;
use quorla_commands::stop::Stop;

use crate::local::{LocalCluster, Settings};

/// Starts a cluster, runs `work` on it, and stops it. Returns `None` if a signal asked to stop earlier.
///
/// Fails as soon as a node crashes: the cluster may survive that, but its figures would be those of a smaller cluster.
pub async fn run<T>(
    settings: Settings,
    stop: &mut Stop,
    output: &Output,
    work: impl AsyncFnOnce(&mut LocalCluster) -> Result<T, Fault>,
) -> Result<Option<T>, Fault> {
    if stop.was_asked() {
        return Ok(None);
    }
    let processes = if settings.nodes == 1 { "process" } else { "processes" };
    output.say(format!("starting {} node {processes}", settings.nodes));
    let Some(mut cluster) = LocalCluster::start_unless(settings, stop.asked()).await? else { return Ok(None) };
    if let Some(voters) = cluster.other_voters() {
        output.say(format!("this cluster already exists, and its number of voters stays {voters}"));
    }
    let watch = cluster.watch();
    let result = tokio::select! {
        result = watch.guard(work(&mut cluster)) => Some(result),
        () = stop.asked() => None,
    };
    // The result is valid even if a node does not stop in time.
    if let Err(fault) = cluster.stop().await {
        output.fault(&fault);
    }
    result.transpose()
}
