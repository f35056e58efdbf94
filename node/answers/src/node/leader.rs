//! Refuses requests that only the leader can answer, and hands the leadership to another voter.

use quorla_actors::membership::Members;
use quorla_api::{ErrorBody, ErrorCode};
use quorla_consensus::{HandOverError, Status};
use quorla_ledger::ids::NodeKey;
use quorla_node_network::replica::{drawbacks, members_in, members_seen};
use quorla_platform::transport::Peer;

use crate::{
    handle::{LedgerHandle, NO_LEADER, NO_LEADER_HINT},
    result::ApiResult,
};

/// Makes another voter the leader: the given one, or else the one with the best rank.
pub(crate) async fn hand_over(ledger: &LedgerHandle, attempt: &str, to: Option<(&str, NodeKey)>) -> ApiResult<Peer> {
    let is_allowed = |voter: &Peer| to.is_none_or(|(_, chosen)| chosen.0 == voter.node_key);
    let rank = |voter: &Peer| is_allowed(voter).then(|| drawbacks(ledger.consensus(), voter));
    ledger.consensus().hand_over(rank).await.map_err(|error| match error {
        HandOverError::NotLeader => not_leading(ledger, attempt),
        HandOverError::NobodyFits => {
            let who = to.map_or_else(|| "no other node can".to_owned(), |(name, _)| format!("{name} can't"));
            ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {who} lead now"))
                .hint("Only a voter that answers and is up to date can take over: quorla cluster members")
        }
        HandOverError::NotTaken => ErrorBody::new(ErrorCode::OutcomeUnknown, format!("{attempt}: {error}"))
            .hint("See who leads: quorla cluster status"),
    })
}

/// The members. Fails unless this node leads.
pub(crate) fn leading(ledger: &LedgerHandle, attempt: &str) -> ApiResult<Members> {
    members_seen(ledger.consensus()).ok_or_else(|| not_leading(ledger, attempt))
}

/// As [`leading`], according to `status`.
pub(crate) fn leading_in(ledger: &LedgerHandle, attempt: &str, status: &Status) -> ApiResult<Members> {
    members_in(ledger.consensus(), status).ok_or_else(|| not_leading(ledger, attempt))
}

pub(crate) fn not_leading(ledger: &LedgerHandle, attempt: &str) -> ErrorBody {
    match ledger.leader_address() {
        Some(leader) => ErrorBody::new(ErrorCode::NotLeader, format!("{attempt}: another node leads"))
            .hint("Ask that one.")
            .leader(Some(leader)),
        None => ErrorBody::new(ErrorCode::NoQuorum, format!("{attempt}: {NO_LEADER}")).hint(NO_LEADER_HINT),
    }
}
