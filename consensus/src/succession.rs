//! Disaster recovery: restarts a cluster from one copy of its ledger, after a majority of its members, or all, are lost
//! for good (R11).
//!
//! The copy becomes the state of a new storage with an empty log, which is the only voter of the next *generation*. Its
//! indexes begin far beyond any that a member may have appended, and beyond those of earlier recoveries from the same
//! copy. So no Raft id is used twice (R1), and no client waits for an index that is gone. Frames carry the generation,
//! and remaining members of the former one are refused. The copy may come from a survivor or from a backup; this module
//! does not know which.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use openraft::EntryPayload;
use openraft::storage::RaftLogStorage;
use quorla_ledger::batch::BatchBuilder;
use quorla_ledger::codec::{self, encode_command};
use quorla_ledger::command::{BeginGeneration, Command};
use quorla_ledger::defect::Defect;
use quorla_ledger::ids::{ClusterId, NodeKey, RaftId, StorageId};
use quorla_ledger::ledger::NodeView;
use quorla_ledger::limits::BATCH_COMMANDS_MAX;
use quorla_ledger::record::{ClusterRecord, Stored};
use quorla_ledger::tables::CLUSTER;
use quorla_ledger::trust::NewRoot;
use quorla_ledger::units::Millis;
use quorla_ledger::version::NEVER_ALWAYS_ASKS;
use quorla_ledger::{Ledger, Records};
use quorla_platform::transport::Peer;
use quorla_sealing::NodeKeys;

use crate::directory::{DataDirectory, Identity};
use crate::error::StartError;
use crate::keys::GroupId;
use crate::log_store::LogStore;
use crate::state_store::{ContentHash, Manifest, StateOptions, StateStore, place};
use crate::storage::Storage;
use crate::types::{Entry, LeaderId, LogId, Member, Membership, Payload, Vote};

mod ask;
mod copy;
mod remains;

pub use ask::{Asked, ask_end};
pub use copy::{CopyFile, LedgerCopy};
pub use remains::{Reach, Remains};

/// The distance between the first indexes of two generations: thirty years at a thousand entries a second.
const GENERATION_INDEXES: u64 = 1_000_000_000_000;
/// The only group so far.
const GROUP: GroupId = GroupId(0);

/// The node that begins the next generation.
#[derive(Debug, Clone)]
pub struct Successor {
    /// Its key.
    pub node: NodeKey,
    /// Its name. It gets this name even if the ledger has it for another key.
    pub name: String,
    /// Where others find it; a hint.
    pub address: String,
    /// Its new storage.
    pub storage: StorageId,
    /// The highest generation that is known to have begun, apart from the copy's; 0 if there is none. Two recoveries
    /// from equal copies differ only in this.
    pub above: u16,
    /// The root of a new CA, if the keys of the former one are lost.
    pub root: Option<NewRoot>,
    /// Whether the attempts that run in the copy count as lost at once, as in a backup. Otherwise their leases must expire (I5).
    pub ends_attempts: bool,
    /// The time of this machine.
    pub now: Millis,
}

/// A copy of a ledger in its new data directory, before the next generation has begun.
pub struct Inheritance {
    directory: DataDirectory,
    state: StateStore,
}

impl Inheritance {
    /// Puts the copy, a directory with a manifest, into `target`, which has to be empty. On one file system its tables are
    /// linked. Blocks.
    ///
    /// # Errors
    /// When a file of the copy is missing or damaged, `target` holds something, or it can't be written.
    pub fn place(copy: &Path, target: &Path, keys: &NodeKeys) -> Result<Self, StartError> {
        let missing = || StartError::Damaged { path: copy.to_path_buf(), reason: "it has no manifest".to_owned() };
        let manifest = Manifest::read(copy)?.ok_or_else(missing)?;
        manifest.verify(copy)?;
        let directory = DataDirectory::open_with(target, keys)?;
        let is_there = |name| target.join(name).try_exists().map_err(StartError::io("look into", target));
        if directory.identity().is_some() || is_there("state")? || is_there("log")? {
            return Err(StartError::NotEmpty { path: target.to_path_buf() });
        }
        let options =
            StateOptions { operator: keys.operator().clone(), ..StateOptions::alone(target, GROUP, Defect::None) };
        place(copy, &manifest, &options.directory)?;
        Ok(Self { directory, state: StateStore::open(options)? })
    }

    /// The hash of everything in it, as `MarkContentHash` computes it (R14). Blocks.
    ///
    /// # Errors
    /// When it can't be read.
    pub fn content(&self) -> Result<ContentHash, StartError> {
        Ok(self.state.hash_content()?)
    }

    /// Looks at the ledger.
    pub fn inspect<T>(&self, look: impl FnOnce(&Ledger) -> T) -> T {
        self.state.inspect(look)
    }

    /// The voters when the copy was made.
    pub fn voters(&self) -> Vec<Peer> {
        remains::voters(&self.state.membership())
    }

    /// Applies what a log holds beyond the copy.
    fn replay(&self, entry: Entry) -> Result<(), StartError> {
        let applied = self.state.shared().apply(entry, None);
        applied.map_err(StartError::io("apply an entry to the copy in", self.directory.path()))
    }

    /// Begins the next generation here. Afterwards, the directory opens as a cluster of one node. Blocks, except while
    /// it waits for the log's writer.
    ///
    /// # Errors
    /// When the ledger has no cluster, or refuses this node, or the directory can't be written.
    pub async fn begin(self, successor: Successor) -> Result<Identity, StartError> {
        let Self { directory, state } = self;
        let former = state.applied_log_id();
        let path = directory.path().to_path_buf();
        let refused = || StartError::NoSuccession { path: path.clone() };
        let before = state.inspect(|ledger| ledger.meta().generation);
        let generation = before.max(successor.above).checked_add(1).ok_or_else(refused)?;
        // R1: each recovery from the same copy gets its own range of indexes.
        let blocks = (former.map_or(0, |last| last.index) / GENERATION_INDEXES + 1).max(u64::from(generation));
        let index = blocks * GENERATION_INDEXES;
        let leader = LeaderId { term: former.map_or(0, |last| last.leader_id.term) + 1, node_id: index };
        let write_error = || StartError::io("begin a new generation in", &path);
        let storage = successor.storage;
        let commands = first_entry(&successor, leader, state.inspect(Ledger::command_version));
        let members = members_entry(successor.clone(), leader);
        let mut last_log_id = members.log_id;
        for entry in [commands, members] {
            state.shared().apply(entry, None).map_err(write_error())?;
        }
        if state.inspect(|ledger| ledger.meta().generation) != generation {
            return Err(refused());
        }
        for commands in state.inspect(|ledger| ends_of_epochs(ledger, &successor)).chunks(BATCH_COMMANDS_MAX) {
            last_log_id.index += 1;
            state.shared().apply(entry_of(commands, successor.now, last_log_id), None).map_err(write_error())?;
        }
        let cluster = cluster_of(&state, &path)?;
        state.flush()?;
        drop(state);
        let identity = Identity { cluster, storage, raft_id: RaftId(index), generation };
        directory.adopt(identity)?;
        let storage = Storage::open(directory)?;
        let begun = begin_log(&storage, leader, last_log_id).await;
        begun.map_err(write_error())?;
        storage.directory().note_started()?;
        storage.close();
        Ok(identity)
    }
}

/// The entry that begins the generation in the ledger. Ledger time continues from the copy's, which uses this version.
fn first_entry(successor: &Successor, leader_id: LeaderId, version: u8) -> Entry {
    let Successor { node, name, storage, above, root, .. } = successor.clone();
    // R59: a restore is not the first command of a version.
    let restored_at = (successor.ends_attempts && version >= NEVER_ALWAYS_ASKS).then_some(successor.now);
    let begin = BeginGeneration { node, name, storage, above, root, restored_at };
    entry_of(&[Command::BeginGeneration(begin)], Millis(0), LogId { leader_id, index: leader_id.node_id })
}

/// Ends the epochs that the copy has. Otherwise their nodes would get jobs for the time of one lease, although most are gone.
/// A node that still runs registers again. All retire first, so that the jobs of one are not given to the next.
fn ends_of_epochs(ledger: &Ledger, successor: &Successor) -> Vec<Command> {
    let may_end = |place: &NodeView<'_>| {
        successor.ends_attempts || place.held().is_empty() || place.record().key == successor.node
    };
    let records = ledger.places().filter(may_end).map(|place| place.record()).filter(|record| record.up);
    let epochs: Vec<_> = records.map(|record| (record.id, record.epoch)).collect();
    let retirements = epochs.iter().map(|&(node, epoch)| Command::RetireNode { node, epoch });
    retirements.chain(epochs.iter().map(|&(node, epoch)| Command::LapseNode { node, epoch })).collect()
}

fn entry_of(commands: &[Command], time: Millis, log_id: LogId) -> Entry {
    let mut batch = BatchBuilder::default();
    commands.iter().for_each(|command| batch.push(&encode_command(command)));
    Entry { log_id, payload: EntryPayload::Normal(Payload(Bytes::from(batch.seal(time)))) }
}

/// The entry that makes the new storage the only voter.
fn members_entry(successor: Successor, leader_id: LeaderId) -> Entry {
    let raft_id = leader_id.node_id;
    let member = Member { node_key: successor.node.0, address: successor.address };
    let membership = Membership::new(vec![BTreeSet::from([raft_id])], BTreeMap::from([(raft_id, member)]));
    let membership = membership.expect("its one voter is a member");
    Entry { log_id: LogId { leader_id, index: raft_id + 1 }, payload: EntryPayload::Membership(membership) }
}

fn cluster_of(state: &StateStore, path: &Path) -> Result<ClusterId, StartError> {
    let view = state.view().map_err(|error| StartError::io("read the state in", path)(io::Error::other(error)))?;
    match Records::read(&view, &CLUSTER).and_then(|bytes| codec::decode(&bytes)) {
        Some(Stored::V1(ClusterRecord { cluster, .. })) => Ok(cluster),
        None => Err(StartError::NoSuccession { path: path.to_path_buf() }),
    }
}

/// Writes the log as that of a restarting leader. It has no entries, because all of them are in the state.
async fn begin_log(storage: &Storage, leader: LeaderId, last: LogId) -> io::Result<()> {
    let mut log = LogStore::new(Arc::clone(storage.log()), GROUP, 0)?;
    log.save_vote(&Vote::new_committed(leader.term, leader.node_id)).await?;
    log.purge(last).await
}
