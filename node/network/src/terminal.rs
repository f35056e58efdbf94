//! Reaches the terminals of sessions and the commands of `job exec` wherever they are: on this node, or on another one, with one
//! stream for each question.

use std::time::Duration;

use quorla_actors::terminal::{TerminalAnswer, TerminalQuestion, Terminals};
use quorla_node_base::identity::KeyId;
use quorla_platform::transport::{
    Duplex, Peer,
    question::{self, IfAbandoned},
};
use tokio::sync::Semaphore;

use crate::transport::QuicTransport;

/// Questions to other nodes at once. Each takes one of the 1,024 streams of a connection that also carries the log. Watchers
/// hold theirs nearly all the time, so they are counted apart, and can't keep anyone from typing.
const WATCHES_MAX: usize = 256;
const EXECS_MAX: usize = 256;
const OTHERS_MAX: usize = 128;
/// A node answers within this time, in addition to the time that it may wait for a change.
const ANSWER_MAX: Duration = Duration::from_millis(1_500);

/// Why a node gave no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unanswered {
    /// It can't be reached.
    Unreached,
    /// This node has too many questions open.
    TooMany,
}

/// Reaches the terminals of sessions and of `job exec` on any node.
pub struct AllTerminals {
    own: KeyId,
    group: u16,
    here: Terminals,
    transport: QuicTransport,
    watches: Semaphore,
    execs: Semaphore,
    others: Semaphore,
}

impl AllTerminals {
    /// The terminals of the node with this key, and those of the others.
    pub fn new(own: KeyId, group: u16, here: Terminals, transport: QuicTransport) -> Self {
        Self {
            own,
            group,
            here,
            transport,
            watches: Semaphore::new(WATCHES_MAX),
            execs: Semaphore::new(EXECS_MAX),
            others: Semaphore::new(OTHERS_MAX),
        }
    }

    /// The terminals on this node.
    pub const fn here(&self) -> &Terminals {
        &self.here
    }

    /// Asks a node.
    ///
    /// # Errors
    /// When it gives no answer in time.
    pub async fn ask(&self, node: KeyId, question: TerminalQuestion) -> Result<TerminalAnswer, Unanswered> {
        if node == self.own {
            return Ok(self.here.answer(question).await);
        }
        let (places, within_ms) = match &question {
            TerminalQuestion::Watch { within_ms, .. } => (&self.watches, *within_ms),
            TerminalQuestion::Exec(question) => (&self.execs, question.within_ms()),
            TerminalQuestion::List | TerminalQuestion::Type { .. } | TerminalQuestion::TypeUnlessTaking { .. } => {
                (&self.others, 0)
            }
        };
        let _place = places.try_acquire().map_err(|_| Unanswered::TooMany)?;
        let peer = Peer { raft_id: 0, node_key: node.0, address: String::new() };
        let within = Duration::from_millis(within_ms) + ANSWER_MAX;
        question::ask(&self.transport, &peer, self.group, &question, within).await.map_err(|_| Unanswered::Unreached)
    }

    /// Answers one question of another node. If the stream breaks, that node asks again.
    pub async fn serve(&self, duplex: Duplex) -> Option<()> {
        question::serve(duplex, IfAbandoned::Cancel, |question| self.here.answer(question)).await.ok()
    }
}
