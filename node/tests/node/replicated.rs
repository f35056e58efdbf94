//! The actors over the real consensus: three storages on disk, one memory network, leadership as Raft has it.

use std::{collections::BTreeMap, path::Path, sync::Arc, time::Duration};

use quorla_actors::{
    lease::LeaseTerms,
    membership::MembershipSettings,
    replica::{Leader, Replica},
    root::{Actors, AgentSettings, Ground, RestartBudget, SchedulerSettings, Settings},
    services::NoLoads,
};
use quorla_consensus::{
    Consensus, DataDirectory, FOUNDING_RAFT_ID, GroupId, Identity, Lane, ReadLevel, Storage, Tuning, View,
    request_admission,
};
use quorla_ledger::{
    Command, Reply,
    codec::{self, encode_command},
    command::{COMMAND_VERSION, FoundCluster, Request, Submit},
    defect::Defect,
    disk::DiskLevel,
    ids::{BootId, ClusterId, JobId, NodeKey, Principal, RootId, StorageId},
    outcome::Exit,
    record::{JobRecord, JobState, Stored},
    spec::Resources,
    tables,
    trust::NewRoot,
    units::{Bytes, MilliCpu},
};
use quorla_node_base::clock::SystemClock;
use quorla_node_network::replica::ConsensusReplica;
use quorla_platform::{
    Clock,
    transport::{
        Channel, Peer, Transport,
        memory::{Incoming, MemoryNetwork},
    },
};
use tempfile::TempDir;
use tokio::{
    sync::{mpsc, watch},
    task::JoinSet,
};

use crate::scripted::{Scripted, spec};

const CLUSTER: ClusterId = ClusterId(7);
/// How long a node may take to stop; long enough that no attempt is killed.
const DRAIN: Duration = Duration::from_secs(20);

struct Node {
    consensus: Consensus,
    replica: Arc<ConsensusReplica>,
    actors: Option<Actors>,
    kind: Scripted,
    _serving: JoinSet<()>,
}

/// A node that founds the group, or asks its founder to be admitted.
async fn node(network: &MemoryNetwork, number: u8, path: &Path, founder: Option<&Node>) -> Node {
    let key = [number; 32];
    let (transport, incoming) = network.join(key);
    let transport: Arc<dyn Transport> = Arc::new(transport);
    let storage = StorageId(u128::from(number));
    let directory = DataDirectory::open(path).unwrap();
    let raft_id = match founder {
        None => FOUNDING_RAFT_ID,
        Some(_) => {
            let member = Peer { raft_id: 1, node_key: [1; 32], address: String::new() };
            request_admission(&*transport, &member, GroupId(0), storage, String::new(), None).await.unwrap().raft_id
        }
    };
    directory.adopt(Identity { cluster: CLUSTER, storage, raft_id, generation: 0 }).unwrap();
    let opened = Storage::open(directory).unwrap();
    let settings = quorla_consensus::Settings {
        storage: opened,
        group: GroupId(0),
        node_key: key,
        address: String::new(),
        tuning: Tuning::default(),
        defect: Defect::None,
    };
    let clock: Arc<dyn Clock> = Arc::new(SystemClock);
    let consensus = Consensus::start(settings, Arc::clone(&transport), Arc::clone(&clock)).await.unwrap();
    if founder.is_none() {
        let root = NewRoot { id: RootId([1; 32]), certificate: Vec::new(), cross: None, wrapped_key: Vec::new() };
        let found = FoundCluster { cluster: CLUSTER, root, admin: None, node: NodeKey(key), storage, voters: 3 };
        let mut found = encode_command(&Command::FoundCluster(found));
        codec::raise_version(&mut found, COMMAND_VERSION);
        assert_eq!(consensus.found(found).await.unwrap(), Reply::Founded);
    }
    let replica = Arc::new(ConsensusReplica::new(consensus.clone(), transport, clock));
    let kind = Scripted::default();
    let ground = Ground {
        replica: Arc::clone(&replica) as _,
        group: Arc::clone(&replica) as _,
        kind: Arc::new(kind.clone()),
        loads: Arc::new(NoLoads),
    };
    let actors = Actors::start(actor_settings(number), ground).await.unwrap();
    let mut serving = JoinSet::new();
    serving.spawn(serve(incoming, consensus.clone(), actors.door()));
    Node { consensus, replica, actors: Some(actors), kind, _serving: serving }
}

async fn serve(mut incoming: mpsc::Receiver<Incoming>, consensus: Consensus, door: quorla_actors::root::Door) {
    let mut streams = JoinSet::new();
    while let Some(Incoming { from, channel, duplex, .. }) = incoming.recv().await {
        if channel == Channel::AGENT {
            door.accept(NodeKey(from), duplex);
        } else {
            let consensus = consensus.clone();
            streams.spawn(async move {
                // A broken stream is opened again by whoever needs it.
                let _ = consensus.accept(NodeKey(from), channel, duplex).await;
            });
        }
    }
}

fn actor_settings(number: u8) -> Settings {
    let agent = AgentSettings {
        key: NodeKey([number; 32]),
        name: format!("node-{number}"),
        capacity: Resources { cpu: MilliCpu(1_000), memory: Bytes(1_000), slots: 1, ..Resources::default() },
        labels: BTreeMap::new(),
        command_version: COMMAND_VERSION,
        lease: LeaseTerms::default(),
        disk: watch::channel(DiskLevel::Fine).1,
        draw_boot_id: Arc::new(move || BootId(u128::from(number) << 64)),
        pool_token: None,
    };
    let membership = MembershipSettings { nodes_expected: 3, replace_every: Duration::from_secs(60) };
    Settings {
        agent,
        scheduler: SchedulerSettings::default(),
        membership,
        restarts: RestartBudget::default(),
        capacity_low_after: quorla_actors::pools::CAPACITY_LOW_AFTER,
    }
}

impl Node {
    async fn submit(&self, number: u128) -> JobId {
        let id = JobId::from_parts(self.consensus.ledger_time().0, number);
        let request = Request { principal: Principal([0; 32]), id, key: None, team: Default::default(), trace: None };
        let command = Command::Submit(Submit { request, spec: spec("program"), seed: 0 });
        let reply = self.consensus.propose(Lane::Client, encode_command(&command)).await.unwrap();
        assert_eq!(reply, Reply::Submitted { job: id });
        id
    }

    /// Waits until the job has ended.
    async fn ended(&self, job: JobId) -> JobRecord {
        let mut applied = self.consensus.applied();
        loop {
            applied.borrow_and_update();
            let view: View = self.consensus.read(ReadLevel::Stale).await.unwrap();
            if let Some(bytes) = view.read(&tables::ended(job)).unwrap() {
                let Stored::V1(record) = codec::decode(&bytes).unwrap();
                return record;
            }
            applied.changed().await.unwrap();
        }
    }

    async fn leads(&self) {
        self.replica.leadership().wait_for(|leadership| leadership.leader == Leader::Here).await.unwrap();
    }

    async fn up(&self, count: usize) {
        let mut applied = self.consensus.applied();
        while self.consensus.inspect(|ledger| ledger.nodes().filter(|node| node.record().up).count()) != count {
            applied.changed().await.unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_become_voters_and_run_jobs_through_a_change_of_leader() {
    let disk = TempDir::new().unwrap();
    let network = MemoryNetwork::new(1);
    let mut one = node(&network, 1, &disk.path().join("one"), None).await;
    let mut two = node(&network, 2, &disk.path().join("two"), Some(&one)).await;
    let mut three = node(&network, 3, &disk.path().join("three"), Some(&one)).await;
    one.up(3).await;
    one.leads().await;
    one.consensus.status().wait_for(|status| status.voters.len() == 3 && !status.is_joint).await.unwrap();
    let jobs = [one.submit(1).await, one.submit(2).await, one.submit(3).await];
    let attempts = [one.kind.until(|_| true).await, two.kind.until(|_| true).await, three.kind.until(|_| true).await];
    assert_eq!(attempts.each_ref().map(|attempt| attempt.node.as_str()), ["node-1", "node-2", "node-3"]);
    let second = two.consensus.status().borrow().raft_id;
    one.consensus.hand_over(|peer| (peer.raft_id == second).then_some(())).await.unwrap();
    two.leads().await;
    for (node, attempt) in [&one, &two, &three].into_iter().zip(attempts) {
        node.kind.finish(attempt.start.order.fence, Exit::Code(0));
    }
    for job in jobs {
        let record = one.ended(job).await;
        assert!(matches!(record.state, JobState::Succeeded { .. }), "{:?}", record.state);
        assert_eq!(record.attempts_made, 1);
    }
    for (left, node) in [(2, &mut one), (1, &mut three), (0, &mut two)] {
        node.actors.take().unwrap().stop(DRAIN).await;
        node.up(left).await;
    }
    for node in [one, two, three] {
        node.consensus.shutdown().await;
    }
}
