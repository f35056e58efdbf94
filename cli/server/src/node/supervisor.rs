//! Reports the state of the node to systemd, if `NOTIFY_SOCKET` is set.
//!
//! If a message can't be sent, the node only logs that.

use std::time::Duration;

use quorla_commands::fault::Fault;
use quorla_node::{
    log::report_to_journal,
    readiness::{Readiness, STOPPING},
};
use sd_notify::NotifyState;

const STATUS_EVERY: Duration = Duration::from_millis(500);

/// Reports that the node is ready.
pub(super) fn ready() {
    tell(&[NotifyState::Ready]);
}

/// Reports that the node is stopping on purpose.
pub(super) fn stopping() {
    tell(&[NotifyState::Stopping]);
}

/// Keeps the text in `systemctl status` current. Never returns.
pub(super) async fn show_status(readiness: &Readiness) {
    if std::env::var_os("NOTIFY_SOCKET").is_none() {
        return std::future::pending().await;
    }
    let mut shown = String::new();
    loop {
        let current = status(readiness);
        if current != shown {
            tell(&[NotifyState::Status(&current)]);
            shown = current;
        }
        tokio::time::sleep(STATUS_EVERY).await;
    }
}

/// What `/readyz` says, in one line.
fn status(readiness: &Readiness) -> String {
    let mut reasons: Vec<String> = readiness.reasons().into_iter().map(|reason| reason.text).collect();
    reasons.dedup();
    let state = match reasons.is_empty() {
        true => "ready".to_owned(),
        false if reasons.iter().any(|reason| reason == STOPPING) => STOPPING.to_owned(),
        false => format!("not ready: {}", reasons.join(", ")),
    };
    let warnings: String = readiness.warnings().iter().flat_map(|warning| [". Warning: ", &warning.text]).collect();
    (state + &warnings).replace('\n', " ")
}

/// Gives the reason why the node has ended the priority of an error, if it goes to the journal.
pub(super) fn report(fault: Fault) -> Fault {
    let silent = fault.silent || report_to_journal(&fault.lines().join("\n"));
    Fault { silent, ..fault }
}

/// Reports regularly that this task still runs, for the watchdog. Never returns. Without a watchdog, it reports
/// nothing.
pub(super) async fn keep_alive() {
    let Some(span) = sd_notify::watchdog_enabled() else {
        return std::future::pending().await;
    };
    let mut ticks = tokio::time::interval(half(span));
    loop {
        ticks.tick().await;
        tell(&[NotifyState::Watchdog]);
    }
}

/// Half of the watchdog's timeout, so that one late report is no problem.
fn half(span: Duration) -> Duration {
    (span / 2).max(Duration::from_millis(1))
}

fn tell(states: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(states) {
        tracing::warn!(%error, "the supervisor of this process can't be notified");
    }
}
