//! Commands that tests propose, and what they look for afterwards.

use std::collections::BTreeMap;

use quorla_ledger::codec::encode_command;
use quorla_ledger::command::{Command, FoundCluster, RegisterNode};
use quorla_ledger::ids::{BootId, ClusterId, NodeKey, Principal, RootId, StorageId, TeamId};
use quorla_ledger::spec::Resources;
use quorla_ledger::trust::NewRoot;
use quorla_ledger::units::{Bytes, MilliCpu};

pub const CLUSTER: ClusterId = ClusterId(0xC1);
/// The version that registered nodes know. The leader refuses newer commands before they reach the log.
const NODE_COMMAND_VERSION: u8 = 1;

pub fn found(node: [u8; 32], storage: StorageId) -> Vec<u8> {
    let root = NewRoot { id: RootId([1; 32]), certificate: vec![1], cross: None, wrapped_key: Vec::new() };
    let founding = FoundCluster { cluster: CLUSTER, root, admin: None, node: NodeKey(node), storage, voters: 3 };
    encode_command(&Command::FoundCluster(founding))
}

/// Registers the test's own node number `number`: each number is one durable record.
pub fn register(number: u64) -> Vec<u8> {
    let capacity = Resources { cpu: MilliCpu(1_000), memory: Bytes(1 << 30), slots: 1, ..Resources::default() };
    encode_command(&Command::RegisterNode(RegisterNode {
        key: key_of(number),
        name: format!("node-{number}"),
        capacity,
        labels: BTreeMap::new(),
        boot: BootId(u128::from(number)),
        command_version: NODE_COMMAND_VERSION,
        host: None,
        instance: None,
        survivors: Vec::new(),
        team: TeamId::DEFAULT,
        pool_token: None,
        sources: None,
    }))
}

/// Raises the ledger to the oldest supported version.
pub fn raise() -> Vec<u8> {
    encode_command(&Command::FinishUpgrade { by: Principal([1; 32]), version: quorla_api::version::OLDEST_VERSION })
}

pub fn key_of(number: u64) -> NodeKey {
    let mut key = [0xAA; 32];
    key[..8].copy_from_slice(&number.to_be_bytes());
    NodeKey(key)
}

/// Changes nothing but the log: for tests that need many bytes or entries.
pub fn noise(bytes: usize) -> Vec<u8> {
    let mut command = vec![0; bytes.max(2)];
    command[0] = NODE_COMMAND_VERSION;
    command[1] = 0xFF;
    command
}
