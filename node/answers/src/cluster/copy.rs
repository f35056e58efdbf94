//! Copies of the ledger for backups that are made elsewhere. A copy is kept until two newer ones are requested, or
//! until no backup runs any more. It has all that was erased since it was made, so this node can't scrub while it is kept (R217).

use std::{
    collections::{HashMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use quorla_api::{
    CopyPiece, CopyQuery, ErrorBody, ErrorCode, FilesRequest, LedgerCopy, ReadLevel, Reply,
    limits::COPY_PIECE_BYTES_MAX,
};
use quorla_consensus::succession;
use quorla_node_data::backup::describe_copy;
use tokio::time::Instant;

use crate::{About, handle::LedgerHandle, parts::Parts, result::IndexedResult, scope::Scope};

const COPIES_MAX: usize = 2;
/// A backup that has neither renewed its hold on the file sets nor read its copy for this long is gone.
const SILENCE_MAX: Duration = Duration::from_secs(2 * 60);
/// The interval between checks for abandoned copies.
const LOOK_EVERY: Duration = Duration::from_secs(10);

/// The newest copies. Each holds disk space that the ledger itself may have freed.
pub(crate) struct Copies<C = succession::LedgerCopy> {
    kept: Mutex<VecDeque<RetainedCopy<C>>>,
    /// When each running backup has last renewed its hold at this node.
    backups: Mutex<HashMap<u64, Instant>>,
}

struct RetainedCopy<C> {
    id: u64,
    copy: C,
    read_at: Instant,
}

/// Answers requests for copies of the ledger.
#[derive(Clone)]
pub(crate) struct CopyAnswers {
    ledger: LedgerHandle,
    about: Arc<About>,
    copies: Arc<Copies>,
}

impl<C> Default for Copies<C> {
    fn default() -> Self {
        Self { kept: Mutex::default(), backups: Mutex::default() }
    }
}

impl<C: Clone> Copies<C> {
    fn keep(&self, id: u64, copy: C, now: Instant) {
        let mut kept = self.kept();
        kept.push_back(RetainedCopy { id, copy, read_at: now });
        while kept.len() > COPIES_MAX {
            kept.pop_front();
        }
    }

    fn find(&self, id: u64, now: Instant) -> Option<C> {
        let mut kept = self.kept();
        let found = kept.iter_mut().find(|kept| kept.id == id)?;
        found.read_at = now;
        Some(found.copy.clone())
    }

    /// A backup holds the file sets before it asks for its copy, and ends that hold last.
    fn note_hold(&self, backup: u64, holds: bool, now: Instant) {
        let mut backups = self.running_backups(now);
        if holds {
            backups.insert(backup, now);
        } else if backups.remove(&backup).is_some() && backups.is_empty() {
            self.kept().clear();
        }
    }

    fn drop_unread(&self, now: Instant) {
        let backups = self.running_backups(now);
        self.kept().retain(|kept| !backups.is_empty() || now.duration_since(kept.read_at) < SILENCE_MAX);
    }

    fn running_backups(&self, now: Instant) -> MutexGuard<'_, HashMap<u64, Instant>> {
        let mut backups = self.backups.lock().unwrap_or_else(PoisonError::into_inner);
        backups.retain(|_, renewed| now.duration_since(*renewed) < SILENCE_MAX);
        backups
    }

    /// Drops copies that are no longer read. Never returns.
    pub(crate) async fn tidy(&self) {
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            self.drop_unread(Instant::now());
        }
    }

    fn kept(&self) -> MutexGuard<'_, VecDeque<RetainedCopy<C>>> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl CopyAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone(), about: Arc::clone(&parts.about), copies: Arc::default() }
    }

    /// Drops the copies that are no longer read. Never returns.
    pub(crate) async fn drop_unread(&self) {
        self.copies.tidy().await;
    }

    /// Learns from a request about file sets which backups run.
    pub(crate) fn follow_backups(&self, request: &FilesRequest) {
        if let FilesRequest::HoldForBackup { backup, holds } = *request {
            self.copies.note_hold(backup, holds, Instant::now());
        }
    }

    pub(crate) async fn copy_ledger(&self) -> IndexedResult {
        let failed = |error: &dyn std::fmt::Display| {
            ErrorBody::new(ErrorCode::Internal, format!("copy the ledger: {error}"))
                .hint("Look at the disk of that node (space, health), or ask another one.")
        };
        // The copy includes every write that was acknowledged before this request.
        self.ledger.read(Scope::NODE, "copy the ledger", ReadLevel::Linearizable).await?;
        let copy = self.ledger.consensus().copy_ledger().await.map_err(|error| failed(&error))?;
        let (of, files) =
            describe_copy(self.ledger.consensus(), &copy, &self.about.node).map_err(|error| failed(&error))?;
        // Random, so that no other node, and no later process on this one, has the same id.
        let id = rand::random();
        let index = of.index;
        let view = LedgerCopy { id, of, files };
        self.copies.keep(id, copy, Instant::now());
        Ok((index, Reply::LedgerCopy(Box::new(view))))
    }

    pub(crate) async fn read_copy(&self, query: CopyQuery) -> IndexedResult {
        let CopyQuery { copy, file, offset, bytes } = query;
        let node = &self.about.node;
        let gone = || {
            ErrorBody::new(ErrorCode::NotFound, format!("read a copy of the ledger: {node} does not have it"))
                .hint("Start a new copy: this one can't be continued.")
        };
        let copy = self.copies.find(copy, Instant::now()).ok_or_else(gone)?;
        let read = move || copy.read(&file, offset, bytes.min(COPY_PIECE_BYTES_MAX));
        let read = tokio::task::spawn_blocking(read).await.expect("reading a file does not panic");
        let content = read.map_err(|_| gone())?;
        Ok((self.ledger.applied_index(), Reply::CopyPiece(CopyPiece { content: content.into() })))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_goes_when_two_are_newer_or_nobody_reads_it() {
        let copies = Copies::default();
        let begin = Instant::now();
        let at = |seconds| begin + Duration::from_secs(seconds);
        for id in 1..=3 {
            copies.keep(id, "copy", begin);
        }
        assert_eq!((copies.find(1, begin), copies.find(2, at(100))), (None, Some("copy")));
        copies.drop_unread(at(120));
        assert_eq!((copies.find(3, at(120)), copies.find(2, at(130))), (None, Some("copy")));
        copies.drop_unread(at(250));
        assert_eq!(copies.find(2, at(250)), None);
    }

    #[test]
    fn a_copy_goes_when_the_last_backup_ends_or_falls_silent() {
        let copies = Copies::default();
        let begin = Instant::now();
        let at = |seconds| begin + Duration::from_secs(seconds);
        copies.keep(1, "copy", begin);
        (1..=2).for_each(|backup| copies.note_hold(backup, true, at(500)));
        copies.drop_unread(at(510));
        copies.note_hold(1, false, at(520));
        assert_eq!(copies.kept().len(), 1, "another backup runs");
        copies.note_hold(2, false, at(530));
        assert_eq!(copies.kept().len(), 0);
        copies.note_hold(3, true, at(600));
        copies.keep(2, "copy", at(600));
        copies.drop_unread(at(720));
        assert_eq!(copies.kept().len(), 0);
    }
}
