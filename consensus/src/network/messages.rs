//! The messages of the vote channel that openraft's types can't express in the released format.
//!
//! Nodes of two versions work together, so the bytes must not change with openraft. The tests compare the bytes of these
//! messages, and of those for which openraft's types are sent.

use openraft::raft::{AppendError, AppendResult, VoteRequest};
use quorla_platform::transport::{TransportError, broken};
use serde::{Deserialize, Serialize};

use crate::types::{LogId, TypeConfig, Vote};

/// A request for a vote or a pre-vote.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct VoteQuestion {
    vote: Vote,
    last_log_id: Option<LogId>,
    /// Whether the leader has asked the candidate to take over.
    is_hand_over: bool,
}

impl VoteQuestion {
    pub(crate) fn of(request: &VoteRequest<TypeConfig>) -> Self {
        let VoteRequest { vote, last_log_id, leadership_transfer_from } = *request;
        Self { vote, last_log_id, is_hand_over: leadership_transfer_from.is_some() }
    }

    /// The request for a voter whose current vote is `own_vote`.
    ///
    /// openraft ignores its leader's lease only if that leader hands over. The message does not name the leader, so every
    /// hand-over counts as coming from the voter's own. That is safe because no read relies on the lease (R13).
    pub(super) fn into_request(self, own_vote: Vote) -> VoteRequest<TypeConfig> {
        let Self { vote, last_log_id, is_hand_over } = self;
        VoteRequest { vote, last_log_id, leadership_transfer_from: is_hand_over.then_some(own_vote) }
    }
}

/// The answer to a request without entries.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(super) enum HeartbeatAnswer {
    Accepted,
    /// No node sends this. It keeps the numbers of the following variants.
    AcceptedUpTo(Option<LogId>),
    Conflict,
    HigherVote(Vote),
}

impl HeartbeatAnswer {
    pub(super) const fn of(result: &AppendResult<TypeConfig>) -> Self {
        match result {
            Ok(_) => Self::Accepted,
            Err(AppendError::Conflict { .. }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(*vote),
        }
    }

    /// The result of the heartbeat that named `previous` as the follower's last entry.
    pub(super) fn into_result(self, previous: Option<LogId>) -> Result<AppendResult<TypeConfig>, TransportError> {
        match (self, previous) {
            (Self::Accepted, _) => Ok(Ok(previous)),
            (Self::Conflict, Some(log_id)) => Ok(Err(AppendError::Conflict { log_id, hint: None })),
            (Self::HigherVote(vote), _) => Ok(Err(AppendError::HigherVote(vote))),
            (Self::AcceptedUpTo(_), _) | (Self::Conflict, None) => Err(broken("its answer does not fit the heartbeat")),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Debug;

    use openraft::raft::{
        StreamAppendError, StreamAppendResult, TransferLeaderError, TransferLeaderRequest, TransferLeaderResponse,
        VoteResponse,
    };
    use serde::de::DeserializeOwned;

    use quorla_platform::codec;

    use super::*;
    use crate::types::LeaderId;

    const VOTE: Vote = Vote { leader_id: LeaderId { term: 5, node_id: 6 }, committed: false };
    const LEADERS_VOTE: Vote = Vote { leader_id: LeaderId { term: 4, node_id: 3 }, committed: true };
    const LOG_ID: LogId = LogId { leader_id: LEADERS_VOTE.leader_id, index: 9 };

    #[track_caller]
    fn check<T: Serialize + DeserializeOwned + PartialEq + Debug>(message: &T, bytes: &[u8]) {
        assert_eq!(codec::encode(message).unwrap(), bytes);
        assert_eq!(codec::decode::<T>(bytes).unwrap(), *message);
    }

    #[test]
    fn votes_have_their_released_bytes() {
        for (leadership_transfer_from, flag) in [(None, 0), (Some(LEADERS_VOTE), 1)] {
            let request = VoteRequest { vote: VOTE, last_log_id: Some(LOG_ID), leadership_transfer_from };
            let question = VoteQuestion::of(&request);
            check(&question, &[5, 6, 0, 1, 4, 3, 9, flag]);
            assert_eq!(question.into_request(LEADERS_VOTE), request);
        }
        check(&VoteResponse::<TypeConfig>::new(VOTE, Some(LOG_ID), true), &[5, 6, 0, 1, 1, 4, 3, 9]);
    }

    #[test]
    fn answers_to_heartbeats_have_their_released_bytes() {
        for (result, bytes) in [
            (Ok(Some(LOG_ID)), &[0][..]),
            (Err(AppendError::Conflict { log_id: LOG_ID, hint: None }), &[2]),
            (Err(AppendError::HigherVote(VOTE)), &[3, 5, 6, 0]),
        ] {
            let answer = HeartbeatAnswer::of(&result);
            check(&answer, bytes);
            assert_eq!(answer.into_result(Some(LOG_ID)).unwrap(), result);
        }
    }

    #[test]
    fn a_conflict_with_a_heartbeat_that_names_no_entry_is_an_error() {
        assert!(HeartbeatAnswer::Conflict.into_result(None).is_err());
    }

    #[test]
    fn answers_to_entries_have_their_released_bytes() {
        type Answer = StreamAppendResult<TypeConfig>;
        check::<Answer>(&Ok(Some(LOG_ID)), &[0, 1, 4, 3, 9]);
        check::<Answer>(&Err(StreamAppendError::Conflict(LOG_ID)), &[1, 0, 4, 3, 9]);
        check::<Answer>(&Err(StreamAppendError::HigherVote(VOTE)), &[1, 1, 5, 6, 0]);
    }

    #[test]
    fn hand_overs_have_their_released_bytes() {
        type Answer = TransferLeaderResponse<TypeConfig>;
        check(&TransferLeaderRequest::<TypeConfig>::new(LEADERS_VOTE, 6, Some(LOG_ID)), &[4, 3, 1, 6, 1, 4, 3, 9]);
        check::<Answer>(&Ok(()), &[0]);
        let changed = TransferLeaderError::VoteChanged { expected: LEADERS_VOTE, actual: VOTE };
        check::<Answer>(&Err(changed), &[1, 0, 4, 3, 1, 5, 6, 0]);
        let behind = TransferLeaderError::LogNotFlushed { expected: Some(LOG_ID), actual: None };
        check::<Answer>(&Err(behind), &[1, 1, 1, 4, 3, 9, 0]);
    }
}
