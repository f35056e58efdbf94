//! What the restart of a node would end: its sessions and long-running jobs. Processes never outlive their node (R17).

use quorla_client::{Client, SessionView, limits::SLOTS_MAX, words::who};

use crate::fault::Fault;
use crate::output::span;

/// Younger jobs lose little if they start again.
const LONG_MS: u64 = 60_000;

/// One line for each.
pub(super) async fn on_node(client: &Client, name: &str) -> Result<Vec<String>, Fault> {
    let mut sessions = client.sessions().await?.sessions;
    sessions.retain(|session| session.node.as_deref() == Some(name));
    let mut ends: Vec<String> = sessions.iter().map(of_session).collect();
    for job in client.node_page(name, None, Some(SLOTS_MAX)).await?.running {
        let ran_ms = client.server_ms().saturating_sub(job.since_ms);
        if ran_ms >= LONG_MS && sessions.iter().all(|session| session.id != job.job) {
            ends.push(format!("job {} ({}), which has run for {}", job.name, job.job.short(), span(ran_ms)));
        }
    }
    Ok(ends)
}

fn of_session(session: &SessionView) -> String {
    let fate = if session.resumes { "its resume command then runs" } else { "it has no resume command" };
    format!("session {} ({}) of {}; {fate}", session.name, session.id.short(), who(&session.submitted_by))
}
