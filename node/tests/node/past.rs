//! A stale replica that knows a removed root, and has no peer to correct it.

use std::{path::Path, sync::Arc};

use quorla_consensus::{Consensus, DataDirectory, FOUNDING_RAFT_ID, GroupId, Identity, Settings, Storage, Tuning};
use quorla_ledger::{
    codec::encode_command,
    command::{Command, FoundCluster},
    defect::Defect,
    ids::{ClusterId, NodeKey, RaftId, StorageId},
};
use quorla_node_base::{
    clock::SystemClock,
    identity::{Authority, CERTIFICATE_LIFE, Custody},
    readiness::Readiness,
};
use quorla_node_network::{
    peers::PeerBook,
    source::Source,
    transport::QuicTransport,
    trust::{Trust, TrustParts},
};
use quorla_platform::transport::memory::MemoryNetwork;

use crate::{
    rig::{Rig, endpoint, job_tokens, soon},
    trust::{certified, trusting},
};

const STORAGES: [StorageId; 2] = [StorageId(1), StorageId(2)];

async fn start(network: &MemoryNetwork, key: [u8; 32], path: &Path, identity: Identity) -> Consensus {
    let directory = DataDirectory::open(path).unwrap();
    directory.adopt(identity).unwrap();
    let (transport, mut incoming) = network.join(key);
    let settings = Settings {
        storage: Storage::open(directory).unwrap(),
        group: GroupId(0),
        node_key: key,
        address: String::new(),
        tuning: Tuning::default(),
        defect: Defect::None,
    };
    let consensus = Consensus::start(settings, Arc::new(transport), Arc::new(SystemClock)).await.unwrap();
    let taker = consensus.clone();
    tokio::spawn(async move {
        while let Some(stream) = incoming.recv().await {
            let consensus = taker.clone();
            // A stream that ends is reopened.
            tokio::spawn(
                async move { consensus.accept(NodeKey(stream.from), stream.channel, stream.duplex).await.ok() },
            );
        }
    });
    consensus
}

fn identity(rig: &Rig, storage: StorageId, raft_id: RaftId) -> Identity {
    Identity { cluster: ClusterId(rig.cluster.cluster.0), storage, raft_id, generation: 0 }
}

/// The first node's replica of a new cluster, whose ledger has the root that the rig began with.
pub(crate) async fn founded(rig: &Rig, network: &MemoryNetwork, directory: &Path) -> Consensus {
    let key = rig.key(0).0;
    let storage = STORAGES[0];
    let cluster = ClusterId(rig.cluster.cluster.0);
    let consensus = start(network, key, &directory.join("n1"), identity(rig, storage, FOUNDING_RAFT_ID)).await;
    let root = Custody::beside(&rig.cluster.nodes[0].files).founding(&rig.node(0).ca[0]).unwrap().unwrap().root;
    let founding = FoundCluster { cluster, root, admin: None, node: NodeKey(key), storage, voters: 3 };
    let mut founding = encode_command(&Command::FoundCluster(founding));
    quorla_ledger::codec::raise_version(&mut founding, quorla_ledger::command::COMMAND_VERSION);
    consensus.found(founding).await.unwrap();
    consensus
}

/// The same, once the other voter is gone.
async fn cut_off(rig: &Rig, directory: &Path) -> Consensus {
    let network = MemoryNetwork::new(7);
    let other = rig.key(1).0;
    let consensus = founded(rig, &network, directory).await;
    let admitted = consensus.admit(NodeKey(other), STORAGES[1], String::new()).await.unwrap().raft_id;
    let second = start(&network, other, &directory.join("n2"), identity(rig, STORAGES[1], admitted)).await;
    while consensus.promote([admitted.0].into()).await.is_err() {
        tokio::task::yield_now().await;
    }
    network.leave(other);
    second.shutdown().await;
    consensus
}

#[tokio::test(flavor = "multi_thread")]
async fn roots_of_the_past_are_neither_trusted_nor_certified_by() {
    let rig = Rig::new();
    let directory = tempfile::tempdir().unwrap();
    let consensus = soon(cut_off(&rig, directory.path())).await;
    let next = Authority::generate(rig.cluster.cluster, SystemClock.wall_ms()).unwrap();
    let today = trusting(&[&next], certified(&next, &rig.node(0)));
    let endpoint = endpoint(today.clone(), "127.0.0.1:0".parse().unwrap());
    let readiness = Readiness::default();
    let trust = Trust::new(TrustParts {
        endpoint: endpoint.clone(),
        jobs: job_tokens(&endpoint),
        transport: QuicTransport::new(endpoint.clone(), PeerBook::default()),
        ledger: Source::Here(consensus.clone()),
        files: rig.cluster.nodes[0].files.clone(),
        certificate_life: CERTIFICATE_LIFE,
        readiness: readiness.clone(),
    });
    let keeping = tokio::spawn(trust.keep());
    let holds = || {
        let now = endpoint.credentials();
        (now.ca, now.chain) == (today.ca.clone(), today.chain.clone())
    };
    soon(async {
        while readiness.warnings().is_empty() && holds() {
            tokio::task::yield_now().await;
        }
    })
    .await;
    assert!(holds(), "it waits until a majority says what is so");
    keeping.abort();
    consensus.shutdown().await;
}
