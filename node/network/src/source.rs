//! The ledger as this node reaches it: its own replica, or the extract that a member sends.
//!
//! This serves what every node does, with or without a ledger: trust, readiness and metrics. Code that needs the whole
//! ledger, or changes it for clients, uses the consensus directly.

use quorla_actors::replica::Replica;
use quorla_consensus::{Consensus, GroupId, Lane, ReadLevel, Status};
use quorla_ledger::{Command, Ledger, Reply, codec::encode_command, erasure::Belongings, units::Millis};
use quorla_node_base::identity::KeyId;
use tokio::sync::watch;

use crate::remote::{self, NotConfirmed, RemoteLedger};

/// The ledger on this node: a replica, or the extract that a member sends. Clones share it.
#[derive(Clone)]
pub enum Source {
    /// This node holds the ledger.
    Here(Consensus),
    /// This node holds no ledger, or held none when it started.
    There(RemoteLedger),
}

impl Source {
    /// This node's own replica, if it has one.
    pub fn held(&self) -> Option<&Consensus> {
        match self {
            Self::Here(consensus) => Some(consensus),
            Self::There(remote) => remote.held(),
        }
    }

    /// Reads the ledger, or this node's extract of it. `look` must be short.
    pub fn inspect<T>(&self, look: impl FnOnce(&Ledger) -> T) -> T {
        match self {
            Self::Here(consensus) => consensus.inspect(look),
            Self::There(remote) => remote.look(look),
        }
    }

    /// The members and the leader of the Raft group.
    pub fn status(&self) -> watch::Receiver<Status> {
        match self {
            Self::Here(consensus) => consensus.status(),
            Self::There(remote) => remote.status(),
        }
    }

    /// Changes when the ledger may have changed.
    pub fn applied(&self) -> watch::Receiver<u64> {
        match self {
            Self::Here(consensus) => consensus.applied(),
            Self::There(remote) => remote.heard(),
        }
    }

    /// Ledger time, as well as it is known here.
    pub fn ledger_time(&self) -> Millis {
        match self {
            Self::Here(consensus) => consensus.ledger_time(),
            Self::There(remote) => remote.time(),
        }
    }

    /// Nearly the same, without waiting for the ledger.
    pub fn clock_time(&self) -> Millis {
        self.held().map_or_else(|| self.ledger_time(), Consensus::clock_time)
    }

    /// The group.
    pub fn group(&self) -> GroupId {
        match self {
            Self::Here(consensus) => consensus.group(),
            Self::There(remote) => remote.group(),
        }
    }

    /// Whether the node with this key holds the ledger.
    pub fn is_member(&self, key: &KeyId) -> bool {
        let status = self.status();
        let status = status.borrow();
        status.members().any(|peer| peer.node_key == key.0)
    }

    /// Proposes a command about this node itself. `None` if its outcome is unknown.
    pub async fn report(&self, command: &Command) -> Option<Reply> {
        match self {
            Self::Here(consensus) => consensus.propose(Lane::Owner, encode_command(command)).await.ok(),
            Self::There(remote) => Replica::propose(remote, encode_command(command)).await.ok(),
        }
    }

    /// Those of these jobs and sets of which the ledger has no record.
    ///
    /// # Errors
    /// When no majority answered in time.
    pub async fn unknown(&self, asked: Belongings) -> Result<Belongings, NotConfirmed> {
        match self {
            Self::Here(consensus) => remote::unknown(consensus, asked).await,
            Self::There(remote) => remote.ask_for_unknown(asked).await,
        }
    }

    /// Waits until this node's view has everything that was committed before this call.
    ///
    /// # Errors
    /// When no majority answered in time.
    pub async fn confirm(&self) -> Result<(), NotConfirmed> {
        let consensus = match self {
            Self::Here(consensus) => consensus,
            Self::There(remote) => match remote.held() {
                Some(consensus) => consensus,
                None => return remote.confirm().await,
            },
        };
        let read = consensus.read(ReadLevel::Linearizable).await;
        read.map(drop).map_err(|error| NotConfirmed(error.to_string()))
    }
}
