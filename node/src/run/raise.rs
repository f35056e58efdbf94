//! Raises a ledger that uses a version before [`OLDEST_VERSION`], as `quorla cluster upgrade finish` would (R59).
//!
//! Until then no leader begins its work, writes wait, and the node is not ready. So no code outside of the ledger needs to know
//! older versions. The raise does not wait for nodes that are down: they may never come back, as after a restore.

use std::time::Duration;

use quorla_api::version::{OLDEST_RELEASE, OLDEST_VERSION, is_too_old};
use quorla_consensus::{Consensus, Lane, ReadLevel};
use quorla_ledger::{Command, Ledger, codec::encode_command, ids::Principal, reply::Reply};
use quorla_node_base::identity::KeyId;
use quorla_node_network::gossip::{Member, Members};
use tokio::sync::watch;

/// The pause between two tries.
const PAUSE: Duration = Duration::from_millis(250);

/// Returns once the ledger is raised, by this member or another one. The audit log names the key of the member.
pub(super) async fn run(consensus: Consensus, members: watch::Receiver<Members>, own: KeyId) {
    let raise = encode_command(&Command::FinishUpgrade { by: Principal(own.0), version: OLDEST_VERSION });
    let mut told = None;
    while consensus.inspect(Ledger::needs_raise) {
        // A replica that is new, or applies its log again, only seems to need it.
        if consensus.reach(ReadLevel::Linearizable).await.is_ok() && consensus.inspect(Ledger::needs_raise) {
            let running = older_nodes(&members.borrow());
            let obstacle = match running {
                Some(running) => running,
                None => match consensus.propose(Lane::Owner, raise.clone()).await {
                    Ok(Reply::Refused(refusal)) => refusal.to_error("raise it").message,
                    Ok(_) => return tracing::info!(version = OLDEST_VERSION, "the ledger is raised"),
                    Err(error) => error.to_string(),
                },
            };
            if told.as_ref() != Some(&obstacle) {
                tracing::warn!(%obstacle, "the cluster serves once its ledger is raised to version {OLDEST_VERSION}");
                told = Some(obstacle);
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// The reason for `/readyz`. `None` if the ledger is raised.
pub(super) fn why_not_ready(needs_raise: bool, members: &[Member]) -> Option<String> {
    needs_raise
        .then(|| older_nodes(members).unwrap_or_else(|| format!("its ledger is not at version {OLDEST_VERSION} yet")))
}

/// Names the running nodes that would fail at the raise. `None` if there are none.
fn older_nodes(members: &[Member]) -> Option<String> {
    let older = members.iter().filter(|member| is_too_old(&member.version));
    let mut older: Vec<String> = older.map(|member| format!("{} ({})", member.name, member.version)).collect();
    older.sort();
    (!older.is_empty()).then(|| {
        let older = older.join(", ");
        format!("can't work with nodes before {OLDEST_RELEASE}: stop {older}, and start them with this program")
    })
}

#[cfg(test)]
mod tests {
    use super::{KeyId, Member, why_not_ready};

    #[test]
    fn a_node_that_waits_for_the_raise_names_the_older_nodes() {
        let member = |(name, version): (&str, &str)| Member {
            name: name.to_owned(),
            version: version.to_owned(),
            ..Member::of(KeyId([1; 32]))
        };
        let members = [("n4", "0.2.0"), ("n3", "0.3.0"), ("n2", "0.4.0"), ("n1", "0.5.0")].map(member);
        let reason = why_not_ready(true, &members).unwrap();
        assert!(reason.contains("stop n3 (0.3.0), n4 (0.2.0), and start"), "{reason}");
        assert_eq!(why_not_ready(true, &members[2..]).unwrap(), "its ledger is not at version 4 yet");
        assert_eq!(why_not_ready(false, &members), None);
    }
}
