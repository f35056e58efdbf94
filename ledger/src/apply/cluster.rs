//! The cluster itself: its founding, its storages, and the agreement of its replicas.

use crate::{
    Defect,
    apply::{
        Outcome,
        audit::decision::Decision,
        request::{self, DedupResult},
        transaction::Transaction,
        trust,
    },
    codec,
    command::{AdmitStorage, BeginGeneration, FoundCluster, Request},
    event::Event,
    ids::{ChainHash, KeyId, RaftId},
    ledger::{Divergence, Records},
    limits::{STORAGES_MAX, VOTERS_MAX},
    pool::PoolRefusal,
    record::{ClusterRecord, LastRestore, StorageRecord},
    reply::{Refusal, Reply},
    tables::{self, CLUSTER},
    trust::{Root, RootState},
    version::RESTORES_AUDITED,
};

/// The founding storage's Raft id, by definition (R1).
pub(crate) const FOUNDING: RaftId = RaftId(1);

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn found_cluster(&mut self, founding: FoundCluster) -> Outcome {
        if self.exists(&CLUSTER) {
            return Err(Refusal::ClusterIsFounded);
        }
        let FoundCluster { cluster, root, admin, node, storage, voters } = founding;
        trust::check_root(&root)?;
        check_voters(voters)?;
        if self.exists(&tables::storage(storage)) {
            return Err(Refusal::StorageIsTaken);
        }
        let founded_at = self.now();
        let root = Root::new(root, RootState::Active, founded_at);
        self.save_cluster(ClusterRecord {
            cluster,
            roots: vec![root],
            founded_at,
            voters,
            takeover: None,
            last_backup: None,
            data_key: None,
        });
        self.put(tables::storage(storage), StorageRecord { storage, node, raft: FOUNDING });
        self.meta().storages += 1;
        if let Some(admin) = admin {
            self.create_admin_token(admin);
        }
        Ok(Reply::Founded)
    }

    pub(crate) fn set_voters(&mut self, request: &Request, voters: u32) -> Outcome {
        check_voters(voters)?;
        let digest = request::digest("voters", &codec::encode(&voters));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        let mut cluster = self.cluster()?;
        if cluster.voters != voters {
            cluster.voters = voters;
            self.save_cluster(cluster);
            self.emit(Event::VotersSet(voters));
        }
        self.remember(request, digest, &Reply::VotersSet);
        Ok(Reply::VotersSet)
    }

    /// The version in use rises with every command that is not refused, so this one has nothing else to do.
    pub(crate) fn finish_upgrade(&mut self, version: u8) -> Outcome {
        let cluster = self.cluster()?;
        if self.command_version() < version {
            // Only a command that writes a record gets a row in the audit log.
            self.save_cluster(cluster);
        }
        Ok(Reply::Recorded)
    }

    pub(crate) fn admit_storage(&mut self, admission: &AdmitStorage) -> Outcome {
        let key = tables::storage(admission.storage);
        if let Some(known) = self.read::<StorageRecord>(&key) {
            let same = known.node == admission.node;
            return if same { Ok(Reply::StorageAdmitted(known.raft)) } else { Err(Refusal::StorageIsTaken) };
        }
        self.refuse_revoked(KeyId(admission.node.0))?;
        // R89
        let is_in_pool = self.hot().nodes.by_key(&admission.node).is_some_and(|node| node.record.pool.is_some());
        if is_in_pool && !self.hot().defect.is(Defect::PoolNodeGetsStorage) {
            return Err(PoolRefusal::NodeHasNoStorage.into());
        }
        let raft = RaftId(self.meta().index);
        // R1: ids are never reused, and the founding one is taken.
        if self.admitted_storage || raft <= FOUNDING {
            return Err(Refusal::EntryAdmittedAnother);
        }
        if self.meta().storages >= STORAGES_MAX {
            return Err(Refusal::StoragesAreExhausted);
        }
        let AdmitStorage { node, storage } = *admission;
        self.put(key, StorageRecord { storage, node, raft });
        self.meta().storages += 1;
        self.admitted_storage = true;
        self.forget_scrub(&node);
        Ok(Reply::StorageAdmitted(raft))
    }

    pub(crate) fn begin_generation(&mut self, begin: BeginGeneration) -> Outcome {
        let BeginGeneration { node, name, storage, above, root, restored_at } = begin;
        let cluster = self.cluster()?;
        root.as_ref().map_or(Ok(()), trust::check_root)?;
        let admission = AdmitStorage { node, storage };
        if self.exists(&tables::storage(storage)) {
            return self.admit_storage(&admission);
        }
        // R11: all fences from now on are higher than those assigned by lost members, or by other clusters that were
        // started from a copy.
        let generation = self.meta().generation.max(above).checked_add(1).ok_or(Refusal::StoragesAreExhausted)?;
        let admitted = self.admit_storage(&admission)?;
        self.meta().generation = generation;
        if let Some(at) = restored_at {
            self.meta().restore = Some(LastRestore { at, order: self.meta().order, generation });
        }
        self.replace_node(&name, node);
        // The policy table can't express this, because its audit rows are written from an earlier version on.
        if !self.replays_before(RESTORES_AUDITED) {
            let decision = Decision::new(None, "cluster.restore", &name).with(format!("generation {generation}"));
            self.record_decision(decision, &admitted);
        }
        // R98: if a marker applies to the new generation too, its voters record that again.
        if root.is_some() || cluster.takeover.is_some() {
            let roots = root.map_or(cluster.roots, |root| vec![Root::new(root, RootState::Active, self.now())]);
            self.save_cluster(ClusterRecord { roots, takeover: None, ..cluster });
        }
        Ok(admitted)
    }

    pub(crate) fn assert_hash(&mut self, index: u64, hash: ChainHash) -> Reply {
        let (kept, actual) = self.meta().kept_link;
        if kept != index || actual == hash {
            return Reply::HashAgrees;
        }
        self.signals().divergence = Some(Divergence { index, expected: hash, actual });
        Reply::HashDiffers { actual }
    }

    pub(crate) fn mark_content_hash(&mut self) -> Reply {
        self.signals().content_hash_wanted = true;
        Reply::ContentHashMarked { index: self.meta().index }
    }
}

/// R25: an even number of voters tolerates only as many failures as the odd number below it.
pub(crate) const fn check_voters(voters: u32) -> Result<(), Refusal> {
    if voters % 2 == 1 && voters <= VOTERS_MAX { Ok(()) } else { Err(Refusal::VotersAreInvalid) }
}
