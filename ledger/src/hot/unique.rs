//! The live jobs that are unique, by their digests (R172). All of it follows from their records.

use std::collections::{BTreeMap, BTreeSet};

use crate::{ids::JobId, record::JobRecord};

/// An index of the jobs for which equal ones are dropped. Several can have one digest, because a retry is never dropped.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct UniqueJobs {
    jobs: BTreeSet<([u8; 16], JobId)>,
    digests: BTreeMap<JobId, [u8; 16]>,
}

impl UniqueJobs {
    /// Indexes a live job, unless it is ending: it would not do the work of a call that is dropped for it.
    pub(super) fn put(&mut self, record: &JobRecord) {
        if let Some(digest) =
            record.extras.as_ref().and_then(|extras| extras.unique).filter(|_| !record.is_winding_down())
        {
            self.jobs.insert((digest, record.id));
            self.digests.insert(record.id, digest);
        }
    }

    pub(super) fn remove(&mut self, id: JobId) {
        if let Some(digest) = self.digests.remove(&id) {
            self.jobs.remove(&(digest, id));
        }
    }

    /// The oldest job with this digest.
    pub(crate) fn live(&self, digest: [u8; 16]) -> Option<JobId> {
        self.jobs.range((digest, JobId(0))..=(digest, JobId(u128::MAX))).next().map(|(_, job)| *job)
    }
}
