//! Resolves references to sets. Several sets are joined into a new one, so that all other code deals with one digest.

use std::collections::HashSet;
use std::iter::successors;
use std::sync::Arc;

use quorla_api::limits::TASKS_JOINED_MAX;
use quorla_api::{ErrorBody, ErrorCode, FileSet, FilesCommit, FilesDigest, FilesRef, Saved, Shortfall};
use quorla_file_sets::{Layer, Links, List, Overlap, Piece, Tree};
use quorla_ledger::array::{StoredArray, kept, task_record};
use quorla_ledger::files::{FilesRefusal, NameRecord, OutputRecord, Owner, SetRecord, decode, team_of_job};
use quorla_ledger::ids::{Fence, JobId, TeamId};
use quorla_ledger::record::{JobRecord, JobState};
use quorla_ledger::{Records as _, Refusal, tables};

use crate::cluster::View;
use crate::disk::lock;
use crate::error::{Result, away, unexpected};
use crate::peers::{Ask, Told};
use crate::set::Set;
use crate::store::{Store, Work};

const ATTEMPT: &str = "look up files";
/// Joins whose result a node remembers.
const JOINS_KEPT_MAX: usize = 256;
/// Lists that a join reads before it gives its thread to other work.
const LISTS_AT_ONCE: usize = 256;

impl Store {
    /// The digest that a reference stands for now. A digest is not checked.
    ///
    /// # Errors
    /// As [`Store::info`].
    pub async fn resolve(&self, team: TeamId, set: &FilesRef) -> std::result::Result<FilesDigest, ErrorBody> {
        match set.digest() {
            Some(digest) => Ok(digest),
            None => Ok(self.info(team, set).await?.digest),
        }
    }

    /// The set that a reference stands for now. Names and jobs are those of the team, which also gets a joined set. The caller checks
    /// that the team may use a digest.
    ///
    /// # Errors
    /// `not_found` if there is none; `invalid_request` if sets can't be joined.
    pub async fn info(&self, team: TeamId, set: &FilesRef) -> std::result::Result<FileSet, ErrorBody> {
        match self.ask_holder(Ask::Info(team, set.clone())).await? {
            Told::Set(Some(set)) => Ok(set),
            _ => Err(unexpected()),
        }
    }

    /// The set with the output of an attempt, if that was saved and is still kept.
    ///
    /// # Errors
    /// When the ledger can't be read.
    pub async fn saved_output(&self, job: JobId, fence: Fence) -> std::result::Result<Option<FilesDigest>, ErrorBody> {
        match self.ask_holder(Ask::SavedOutput(job, fence)).await? {
            Told::SavedOutput(digest) => Ok(digest),
            _ => Err(unexpected()),
        }
    }

    /// Asks a node that has the ledger to check a signed URL.
    ///
    /// # Errors
    /// As [`crate::ClusterAccess::check_url`].
    pub async fn check_url(&self, signed: String) -> std::result::Result<(), ErrorBody> {
        self.ask_holder(Ask::CheckUrl(signed)).await.map(drop)
    }

    pub(crate) async fn saved_output_here(&self, job: JobId, fence: Fence) -> Result<Option<FilesDigest>> {
        Ok(OutputRecord::read(&self.0.cluster.view(true).await?, job, fence).map(|output| output.digest))
    }

    pub(crate) async fn info_here(&self, team: TeamId, set: &FilesRef) -> Result<FileSet> {
        let parts = match set {
            FilesRef::Digest(digest) => vec![*digest],
            FilesRef::Joined(digests) => digests.clone(),
            FilesRef::Name { name, version } => {
                let record = NameRecord::read(&self.0.cluster.view(true).await?, team, name);
                vec![record.and_then(|record| Some(record.version(*version)?.digest)).ok_or_else(|| unknown(set))?]
            }
            FilesRef::SavedBy(job) => return self.saved_by(team, *job).await,
        };
        self.one_set(team, parts).await
    }

    async fn saved_by(&self, team: TeamId, job: JobId) -> Result<FileSet> {
        let view = self.0.cluster.view(true).await?;
        if team_of_job(&view, job) != Some(team) {
            return Err(Refusal::JobIsUnknown.to_error(ATTEMPT));
        }
        // Each task of a later array asks for the same files, so the tasks of an ended array are read only once.
        let ended = view.read(&tables::ended_array(job));
        let key = ended.map(|progress| Piece::of(&[&job.0.to_be_bytes()[..], &progress].concat()).hash.0);
        if let Some(key) = key
            && let Some(set) = self.joined_before(team, key).await
        {
            return Ok(set);
        }
        let (parts, shortfall) = self.reading(move |_| sets_of(&view, job)).await?;
        let set = FileSet { shortfall, ..self.one_set(team, parts).await? };
        key.into_iter().for_each(|key| self.note_joined(key, set));
        Ok(set)
    }

    async fn one_set(&self, team: TeamId, parts: Vec<FilesDigest>) -> Result<FileSet> {
        match parts[..] {
            [digest] => Ok(shown(&self.record(digest).await?)),
            _ => self.join(team, parts).await,
        }
    }

    /// The record of a committed set. Only a set that this replica does not know yet needs a majority.
    pub(crate) async fn record(&self, digest: FilesDigest) -> Result<SetRecord> {
        for is_current in [false, true] {
            let view = self.0.cluster.view(is_current).await?;
            if let Some(record) = SetRecord::read(&view, digest).filter(SetRecord::is_committed) {
                return Ok(record);
            }
        }
        Err(unknown(&digest.into()))
    }

    async fn join(&self, team: TeamId, mut parts: Vec<FilesDigest>) -> Result<FileSet> {
        parts.sort_unstable();
        parts.dedup();
        let key = Piece::of(&parts.iter().flat_map(|digest| digest.0).collect::<Vec<u8>>()).hash.0;
        let _turn = self.turn(Work::Join, key).await;
        if let Some(set) = self.joined_before(team, key).await {
            return Ok(set);
        }
        // With a bucket, the pieces may be on no node. The joined set needs its own copy there.
        let mut pins = Vec::new();
        if self.0.bucket.is_some() {
            for &digest in &parts {
                pins.push(self.fetch(digest).await?);
            }
        }
        let tree = self.merged(&parts).await?;
        let set = self.reading(move |_| tree.into_list(Links::Any).map(|list| Set::of(Arc::new(list)))).await;
        let set = Arc::new(set.map_err(not_joined)?);
        let shared = Arc::clone(&set);
        let _pin = self.0.disk.pin(&set);
        // The other voters fetch the list from here.
        self.writing(move |disk| disk.put(&shared.root_pieces())).await.map_err(crate::error::of_disk)?;
        let FilesCommit::Stored(stored) = self.commit_set(&set, Owner::Cluster(team)).await? else {
            return Err(away("join file sets: some of their pieces can't be reached"));
        };
        self.note_joined(key, stored);
        Ok(stored)
    }

    /// Only one of the lists is in memory at a time.
    async fn merged(&self, parts: &[FilesDigest]) -> Result<Tree> {
        let mut tree = Tree::default();
        for some in parts.chunks(LISTS_AT_ONCE) {
            let some = some.to_vec();
            let adding = self.reading(move |disk| -> Result<(Tree, Vec<FilesDigest>)> {
                let mut elsewhere = Vec::new();
                for digest in some {
                    match disk.load(digest) {
                        Some(set) => add(&mut tree, &set.list)?,
                        None => elsewhere.push(digest),
                    }
                }
                Ok((tree, elsewhere))
            });
            let elsewhere;
            (tree, elsewhere) = adding.await?;
            for digest in elsewhere {
                let list = self.list(digest).await?;
                tree = self.reading(move |_| add(&mut tree, &list).map(|()| tree)).await?;
            }
        }
        Ok(tree)
    }

    /// R68: this answer also keeps the set alive, although no record names it.
    async fn joined_before(&self, team: TeamId, key: [u8; 32]) -> Option<FileSet> {
        let known = lock(&self.0.joined).iter().rfind(|(joined, _)| *joined == key).map(|(_, set)| *set)?;
        Some(FileSet { shortfall: known.shortfall, ..self.offer(team, known.digest, 0).await.ok()?? })
    }

    fn note_joined(&self, key: [u8; 32], set: FileSet) {
        let mut joins = lock(&self.0.joined);
        if joins.len() >= JOINS_KEPT_MAX {
            joins.pop_front();
        }
        joins.push_back((key, set));
    }
}

pub(crate) fn shown(record: &SetRecord) -> FileSet {
    FileSet {
        digest: record.digest,
        bytes: record.size.bytes.0,
        entries: record.size.entries,
        stored_ms: record.committed_at.unwrap_or(record.offered_at).0,
        shortfall: None,
    }
}

fn add(tree: &mut Tree, list: &List) -> Result<()> {
    tree.add(Layer { list, under: None }, Overlap::Refuse).map_err(not_joined)
}

fn not_joined(error: quorla_file_sets::Error) -> ErrorBody {
    let refusal = ErrorBody::new(ErrorCode::InvalidRequest, format!("join the files of several tasks: {error}"));
    match error {
        quorla_file_sets::Error::Conflict(_) => {
            refusal.hint("Let each task save its files under names of its own, for example with $QUORLA_ARRAY_INDEX.")
        }
        _ => refusal,
    }
}

/// The sets that a job, or the tasks of an array, have saved. Never empty. Also says why they may be incomplete (R164).
fn sets_of(view: &View, job: JobId) -> Result<(Vec<FilesDigest>, Option<Shortfall>)> {
    let read = |key: &[u8]| view.read(key);
    let files = |record: &JobRecord| record.saved().into_iter().flat_map(Saved::file_sets).collect::<Vec<_>>();
    let has_succeeded = |record: &JobRecord| matches!(record.state, JobState::Succeeded { .. });
    let has_warnings = |record: &JobRecord| record.saved().is_some_and(|saved| !saved.warnings.is_empty());
    let mut sets = HashSet::new();
    let mut shortfall = Shortfall::default();
    if job.is_array() {
        // A retry has only the tasks that it repeats. The others have succeeded in an earlier array.
        let earlier = |array: &StoredArray| kept(&read, array.record.retry_of?);
        let arrays: Vec<StoredArray> = successors(kept(&read, job), earlier).collect();
        let own = &arrays.first().ok_or_else(|| Refusal::JobIsUnknown.to_error(ATTEMPT))?.record;
        let started = own.first..arrays.iter().map(|array| array.progress.next).fold(own.first, u32::max);
        if started.len() > TASKS_JOINED_MAX {
            let message = format!("{ATTEMPT}: the files of at most {TASKS_JOINED_MAX} tasks can be joined");
            return Err(ErrorBody::new(ErrorCode::LimitExceeded, message).hint("Ask for those of single tasks."));
        }
        shortfall.tasks = own.last - own.first + 1;
        shortfall.not_succeeded = shortfall.tasks;
        for index in started.rev() {
            let of_array = |array: &StoredArray| task_record(&read, array.record.id.task_at(index));
            let Some(task) = arrays.iter().filter_map(of_array).find(has_succeeded) else { continue };
            sets.extend(files(&task));
            shortfall.not_succeeded = shortfall.not_succeeded.saturating_sub(1);
            if has_warnings(&task) {
                shortfall.with_warnings += 1;
                shortfall.first_with_warnings = index;
            }
        }
    } else {
        let record = match job.is_plain() {
            true => read(&tables::ended(job)).or_else(|| read(&tables::live(job))).map(|record| decode(&record)),
            false => task_record(&read, job),
        };
        let record: JobRecord = record.ok_or_else(|| Refusal::JobIsUnknown.to_error(ATTEMPT))?;
        sets.extend(files(&record));
        shortfall.not_succeeded = u32::from(!has_succeeded(&record));
        shortfall.with_warnings = u32::from(has_succeeded(&record) && has_warnings(&record));
    }
    if sets.is_empty() {
        let error = ErrorBody::new(ErrorCode::NotFound, format!("{ATTEMPT}: the job {job} has saved no files"));
        return Err(error.hint(
            "A job saves the paths in `--save` when it ends. Another job can wait for that with --after. \
             For a run, name a step: RUN/STEP. For a workspace, use its name.",
        ));
    }
    let falls_short = shortfall.not_succeeded > 0 || shortfall.with_warnings > 0;
    Ok((sets.into_iter().collect(), falls_short.then_some(shortfall)))
}

fn unknown(set: &FilesRef) -> ErrorBody {
    Refusal::from(FilesRefusal::IsUnknown(set.clone())).to_error(ATTEMPT)
}
