//! The version of this program, and the versions of protocols and formats that it supports.
//!
//! It works with nodes and clients from [`quorla_api::version::OLDEST_VERSION`] on, and with the data of every release. Two nodes
//! choose the newest protocol that both speak, and a new kind of command is refused until all nodes know it (R8).

use quorla_ledger::Defect;

/// The format of data directories that it writes.
pub const DATA_FORMAT: u32 = quorla_consensus::directory::FORMAT_VERSION;

/// With this variable, a debug build simulates the next version, so that one build can test upgrades.
const PLAYS_NEXT: &str = "QUORLA_PLAYS_NEXT_VERSION";

/// Application protocols of the node plane, newest first.
const NODE_PROTOCOLS: [&[u8]; 1] = [b"quorla-node/1"];
/// The one that the next version would bring.
const NEXT_NODE_PROTOCOL: &[u8] = b"quorla-node/2";

/// Whether this build simulates the next version.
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

/// The newest version of commands that it knows.
#[must_use]
pub fn command_version() -> u8 {
    build().command_version()
}

/// The protocols that it speaks with other nodes, newest first.
pub fn node_protocols() -> Vec<Vec<u8>> {
    let next = (build() == Defect::NextVersion).then_some(NEXT_NODE_PROTOCOL);
    next.into_iter().chain(NODE_PROTOCOLS).map(<[u8]>::to_vec).collect()
}

/// Whether a handshake chose a protocol of the node plane.
pub fn is_node_protocol(chosen: &[u8]) -> bool {
    chosen.starts_with(b"quorla-node/")
}
