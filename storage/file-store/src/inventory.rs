//! What a member knows of the bucket. It copies to it what only its own disk has, and the leader deletes what has expired (R66).
//!
//! Each request to a bucket costs money. So the whole bucket is listed only at the start and once a day. In between, a member
//! asks only about the sets that are new on its disk, or were missing.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use quorla_api::FilesDigest;
use quorla_ledger::files::{FilesHead, SetRecord};
use tokio::time::Instant;

use crate::bucket::{Bucket, Upload};
use crate::cluster::View;
use crate::disk::{Disk, lock};
use crate::error::Result;
use crate::expiry::records;
use crate::store::Store;

/// The longest time between two listings, unless `files.check_every` is shorter.
const LIST_EVERY: Duration = Duration::from_secs(24 * 3_600);
/// Missing sets that are asked about one by one. For more, a listing is quicker.
const ASKED_MAX: usize = 64;

/// The content of the bucket, as far as this member knows it.
#[derive(Default)]
pub(crate) struct Inventory {
    /// When the bucket was last listed.
    listed: Option<Instant>,
    /// The uploads that may have objects in the bucket, by set and number.
    uploads: HashMap<FilesDigest, HashMap<u64, State>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// It was begun after the last listing. Whoever commits it writes it to the bucket, unless that node has no bucket yet.
    Unchecked,
    Intact,
    Missing,
}

impl Inventory {
    pub(crate) fn note(&mut self, (digest, number): Upload, is_intact: bool) {
        self.uploads.entry(digest).or_default().insert(number, if is_intact { State::Intact } else { State::Missing });
    }

    /// Whether the bucket is known to have this set, so that a copy on the disk is only a cache.
    pub(crate) fn has(&self, digest: FilesDigest) -> bool {
        let newest = self.uploads.get(&digest).and_then(|uploads| uploads.iter().max_by_key(|(number, _)| **number));
        newest.is_some_and(|(_, state)| *state == State::Intact)
    }

    pub(crate) const fn is_listed(&self) -> bool {
        self.listed.is_some()
    }

    /// Whether the bucket lacks a committed set, or may lack one that is on this node's disk.
    pub(crate) fn lacks(&self, set: &SetRecord, disk: &Disk) -> bool {
        match self.state(set) {
            State::Unchecked => disk.has(set.digest),
            State::Intact => false,
            State::Missing => true,
        }
    }

    fn state(&self, set: &SetRecord) -> State {
        self.uploads.get(&set.digest).and_then(|uploads| uploads.get(&set.number)).copied().unwrap_or(State::Unchecked)
    }

    fn add(&mut self, (digest, number): Upload) {
        self.uploads.entry(digest).or_default().entry(number).or_insert(State::Unchecked);
    }

    fn forget(&mut self, (digest, number): Upload) {
        let uploads = self.uploads.entry(digest).or_default();
        uploads.remove(&number);
        if uploads.is_empty() {
            self.uploads.remove(&digest);
        }
    }

    fn all(&self) -> Vec<Upload> {
        self.uploads.iter().flat_map(|(digest, uploads)| uploads.keys().map(|number| (*digest, *number))).collect()
    }
}

impl Store {
    /// Whether it is time to list the whole bucket.
    pub(crate) fn is_listing_due(&self) -> bool {
        let every = LIST_EVERY.min(self.0.settings.check_every);
        self.0.bucket.is_some() && lock(&self.0.inventory).listed.is_none_or(|at| at.elapsed() >= every)
    }

    /// Copies sets to the bucket that it lacks and this node has, as after a restore. Returns how many the bucket still lacks.
    pub(crate) async fn maintain_bucket(&self, bucket: &Bucket, view: View) -> Result<u64> {
        let shared = view.clone();
        let mut sets = self.reading(move |_| records(&shared)).await;
        sets.iter().for_each(|set| lock(&self.0.inventory).add((set.digest, set.number)));
        sets.retain(SetRecord::is_committed);
        self.take_stock(bucket, &sets).await?;
        sets.retain(|set| lock(&self.0.inventory).state(set) == State::Missing);
        let (here, elsewhere): (Vec<SetRecord>, Vec<SetRecord>) =
            sets.into_iter().partition(|set| self.0.disk.has(set.digest));
        self.0.backlog.send_replace(here.len() as u64);
        // One set that can't be copied must not hold up the others for ever.
        let mut failure = None;
        for record in here {
            let copy = async { bucket.write(self, &self.open(record.digest).await?.0, record.number).await };
            match copy.await {
                Ok(()) => self.0.backlog.send_modify(|sets| *sets -= 1),
                Err(error) if failure.is_some() => return Err(error),
                Err(error) => failure = Some(error),
            }
        }
        let uploads = lock(&self.0.inventory).all();
        for upload in self.reading(move |_| expired(&view, uploads)).await {
            // If the leader dies first, the next one finds the objects in its listing.
            if self.0.cluster.members().leads {
                bucket.delete(upload).await?;
            }
            lock(&self.0.inventory).forget(upload);
        }
        failure.map_or(Ok(elsewhere.len() as u64), Err)
    }

    /// Deletes all objects of the sets that the ledger has dropped. It lists the bucket, because this node may never have seen them.
    pub(crate) async fn scrub_bucket(&self, bucket: &Bucket) -> Result<()> {
        let uploads: Vec<Upload> = bucket.bytes_by_upload().await?.into_keys().collect();
        let view = self.0.cluster.view(true).await?;
        for upload in self.reading(move |_| expired(&view, uploads)).await {
            bucket.delete(upload).await?;
        }
        Ok(())
    }

    /// Finds out which of these committed sets the bucket lacks.
    async fn take_stock(&self, bucket: &Bucket, sets: &[SetRecord]) -> Result<()> {
        let damaged: HashSet<Upload> = bucket.damaged().await?;
        let state = |set: &SetRecord| lock(&self.0.inventory).state(set);
        let note = |set: &SetRecord, is_intact| lock(&self.0.inventory).note((set.digest, set.number), is_intact);
        if self.is_listing_due() || sets.iter().filter(|set| state(set) == State::Missing).count() > ASKED_MAX {
            let bytes = bucket.bytes_by_upload().await?;
            bytes.keys().for_each(|upload| lock(&self.0.inventory).add(*upload));
            for set in sets {
                let upload = (set.digest, set.number);
                note(set, bytes.get(&upload) >= Some(&set.size.stored.0) && !damaged.contains(&upload));
            }
            lock(&self.0.inventory).listed = Some(Instant::now());
        } else {
            for set in sets {
                let upload = (set.digest, set.number);
                match state(set) {
                    _ if damaged.contains(&upload) => note(set, false),
                    State::Missing => note(set, bucket.has(set).await?),
                    // The list is written last.
                    State::Unchecked if self.0.disk.has(set.digest) => {
                        note(set, bucket.has_list(upload).await?);
                    }
                    State::Unchecked | State::Intact => {}
                }
            }
        }
        damaged.into_iter().for_each(|upload| lock(&self.0.inventory).add(upload));
        Ok(())
    }
}

/// R66 for a bucket, where each upload has objects of its own.
pub(crate) fn expired(view: &View, mut uploads: Vec<Upload>) -> Vec<Upload> {
    let head = FilesHead::read(view);
    uploads.retain(|(digest, number)| {
        head.lets_delete(*number, SetRecord::read(view, *digest).filter(|set| set.number == *number).as_ref())
    });
    uploads
}
