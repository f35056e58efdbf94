//! What this program is as far as versions go, in one place: its own, and what it speaks and reads.
//!
//! Nodes of two versions that follow each other work together: of the protocols that both speak the newest is chosen with the
//! handshake, and commands that an older one does not know wait (R8). The bytes for versions in frames below that are checked only.

use quorla_ledger::Defect;

/// The format of data directories that it writes.
pub const DATA_FORMAT: u32 = quorla_consensus::directory::FORMAT_VERSION;

/// The version of commands that brought sessions.
pub const SESSIONS: u8 = quorla_ledger::version::SESSIONS;

/// Set for a debug build, it plays the version that follows this one: so upgrades are tested with one build.
const PLAYS_NEXT: &str = "QUORLA_PLAYS_NEXT_VERSION";

/// Application protocols of the node plane, newest first.
const NODE_PROTOCOLS: [&[u8]; 1] = [b"quorla-node/1"];
/// The one that the next version would bring.
const NEXT_NODE_PROTOCOL: &[u8] = b"quorla-node/2";

/// This build: itself, or the one that it plays.
#[must_use]
pub fn build() -> Defect {
    let plays_next = cfg!(debug_assertions) && std::env::var_os(PLAYS_NEXT).is_some();
    if plays_next { Defect::NextVersion } else { Defect::None }
}

/// The program's version.
#[must_use]
pub fn program() -> String {
    let next = if build() == Defect::NextVersion { "+next" } else { "" };
    format!("{}{next}", env!("CARGO_PKG_VERSION"))
}

/// The protocols that it speaks with other nodes, newest first.
pub(crate) fn node_protocols() -> Vec<Vec<u8>> {
    let next = (build() == Defect::NextVersion).then_some(NEXT_NODE_PROTOCOL);
    next.into_iter().chain(NODE_PROTOCOLS).map(<[u8]>::to_vec).collect()
}

/// Whether a handshake chose one of them.
pub(crate) fn is_node_protocol(chosen: &[u8]) -> bool {
    chosen.starts_with(b"quorla-node/")
}
