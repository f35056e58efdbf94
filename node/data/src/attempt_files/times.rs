//! Fetches the times of the files that an attempt gets (R161). The tasks of an array ask only once on each node.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, PoisonError},
};

use quorla_actors::kind::process::{NoFiles, WantedFiles};
use quorla_api::{FilesDigest, Payload};
use quorla_file_sets::List;
use quorla_ledger::ids::JobId;

use super::patiently;
use crate::files::Files;

/// How many answers are remembered. Each has at most 1 MiB.
const REMEMBERED_MAX: usize = 16;

/// The times that the last arrays have got, oldest first.
#[derive(Default)]
pub(super) struct RecentTimes(Mutex<VecDeque<Remembered>>);

struct Remembered {
    array: JobId,
    set: FilesDigest,
    times: Arc<Payload>,
}

impl RecentTimes {
    /// The encoded times of one of an attempt's sets; empty if it has none, or if they can't matter.
    pub(super) async fn of(
        &self,
        files: &Files,
        wanted: WantedFiles<'_>,
        list: &List,
    ) -> Result<Arc<Payload>, NoFiles> {
        let is_alone = wanted.options.files.len() == 1 && list.entries().len() < 2;
        if !wanted.has_times || is_alone || list.has_attributes() {
            return Ok(Arc::default());
        }
        let set = list.digest();
        let array = wanted.job.of_task().map(|(array, _)| array);
        if let Some(times) = array.and_then(|array| self.find(array, set)) {
            return Ok(times);
        }
        let times = Arc::new(patiently(|| files.times(wanted.team, set)).await?);
        if let Some(array) = array {
            self.remember(Remembered { array, set, times: Arc::clone(&times) });
        }
        Ok(times)
    }

    fn find(&self, array: JobId, set: FilesDigest) -> Option<Arc<Payload>> {
        let recent = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        recent.iter().find(|known| known.array == array && known.set == set).map(|known| Arc::clone(&known.times))
    }

    fn remember(&self, answer: Remembered) {
        let mut recent = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        recent.retain(|known| known.array != answer.array || known.set != answer.set);
        if recent.len() >= REMEMBERED_MAX {
            recent.pop_front();
        }
        recent.push_back(answer);
    }
}
