//! What a running node looks at again and again, until it stops: its disks, its connections and its warden.

use std::{sync::Arc, time::Duration};

use quorla_actors::{output::OutputStore, process::agent::ProcessAgent};

use tokio::sync::watch;

use super::base::Base;
use crate::{
    guard::{DirectoryGuard, Guard},
    http::Gate,
};

/// Between two looks at the connections.
const COUNT_EVERY: Duration = Duration::from_secs(5);

impl Base {
    /// Watches the disks, the space that jobs take, the output writer and the warden, and counts the traffic of the connections.
    pub(super) fn watch(&self, guard: Guard, store: Arc<OutputStore>, processes: &ProcessAgent) {
        let output = Arc::clone(&store);
        self.tasks.supervise("output writer", async move { output.writer_ended().await });
        self.tasks.supervise("disk guard", guard.run(store, self.network.readiness.clone()));
        self.tasks.supervise("directory guard", DirectoryGuard::new(processes.directories(), &self.config).run());
        // Returns when the warden is gone, which ends the node with an error of its own.
        let readiness = follow_warden(processes.answers(), self.network.readiness.require("warden"));
        self.tasks.supervise_finite("warden readiness", readiness);
        let (endpoint, metrics) = (self.network.endpoint.clone(), self.network.metrics.clone());
        self.tasks.supervise("traffic metrics", async move {
            let mut pause = tokio::time::interval(COUNT_EVERY);
            loop {
                pause.tick().await;
                endpoint.observe();
                metrics.keep_up();
            }
        });
    }
}

/// Closes the gate while the warden does not answer.
async fn follow_warden(mut answers: watch::Receiver<bool>, gate: Gate) {
    loop {
        match *answers.borrow_and_update() {
            true => gate.open(),
            false => gate.close("does not answer: jobs can't be started or stopped here"),
        }
        if answers.changed().await.is_err() {
            return gate.close("is gone");
        }
    }
}
