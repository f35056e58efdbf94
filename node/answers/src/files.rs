//! Answers requests about file sets. The store handles their content; this module checks bounds, and reads and changes
//! names.

pub(super) mod http;
mod names;
mod owner;
pub(super) mod pieces;
mod tar;
mod times;

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use quorla_api::{
    EntriesQuery, EntryKind, EntryPage, ErrorBody, ErrorCode, FileEntry, FilePart, FileRange, FileSet, FileUrl,
    FilesDigest, FilesReply, FilesRequest, Payload, ReadLevel, Reply, SignFileUrl, StoreStatus, VoterFiles,
    limits::{ENTRIES_LISTED_MAX, FILE_URL_MS_MAX, PIECES_ASKED_MAX, PIECES_BYTES_MAX, SET_LIST_BYTES_MAX},
};
use quorla_file_sets::{Entry, Kind, SetPath};
use quorla_ledger::{
    Refusal,
    files::{FilesCommand, FilesHead, FilesRefusal, Owner, Payer, SetRecord, bytes_charged, is_of_team},
    ids::{NodeKey, Principal, TeamId},
    team::{TeamQuota, TeamRefusal},
    units::{Bytes, Millis},
};
use quorla_node_data::files::{Copies, Files, Holder, Survey, url};
use quorla_node_network::trust::Trust;
use tokio::time::Instant;

use super::refuse::bounded;
use crate::{
    About,
    handle::LedgerHandle,
    parts::Parts,
    result::{ApiResult, IndexedResult},
    scope::Scope,
};

/// Digests in one reply to a backup.
const SETS_LISTED_MAX: usize = 65_536;
/// The maximum bytes of paths and targets in a page of entries, not counting its last entry.
const PAGE_BYTES_MAX: usize = 1 << 20;
/// The time over which the pieces of a token with a limit are counted.
const SENT_WINDOW: Duration = Duration::from_secs(3_600);

/// The bytes that tokens with a limit have sent to this node since their last commit. Pieces count for the limit only when their
/// set is committed, so without this such a token could fill the disks.
#[derive(Default)]
pub(super) struct Uncommitted(Mutex<HashMap<Principal, (Instant, u64)>>);

/// Answers requests about file sets.
#[derive(Clone)]
pub(crate) struct FileAnswers {
    ledger: LedgerHandle,
    files: Files,
    uncommitted: Arc<Uncommitted>,
    about: Arc<About>,
    trust: Trust,
}

impl FileAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            files: parts.files.clone(),
            uncommitted: Arc::default(),
            about: Arc::clone(&parts.about),
            trust: parts.trust.clone(),
        }
    }

    pub(super) async fn answer_files(&self, scope: Scope, request: FilesRequest) -> IndexedResult {
        let attempt = request.operation().attempt;
        let files = &self.files;
        let by = scope.principal;
        if matches!(
            request,
            FilesRequest::Offer { .. } | FilesRequest::Put(_) | FilesRequest::Commit(_) | FilesRequest::ChangeName(_)
        ) {
            self.ledger.refuse_after_takeover(attempt)?;
        }
        let reply = match request {
            FilesRequest::Offer { digest, bytes } => FilesReply::Offered(self.offer_files(scope, digest, bytes).await?),
            FilesRequest::Missing(hashes) => {
                bounded(attempt, &[("number of pieces", hashes.len(), PIECES_ASKED_MAX)])?;
                FilesReply::Missing(files.missing(scope.team, hashes).await?)
            }
            FilesRequest::Put(pieces) => {
                self.admit_pieces(scope, pieces.iter().map(|piece| piece.len() as u64).sum())?;
                files.put_pieces(scope.team, pieces).await.map(|()| FilesReply::Put)?
            }
            FilesRequest::Commit(root) => FilesReply::Commit(files.commit(root, Owner::Client(by, scope.team)).await?),
            FilesRequest::PutTimes { digest, times } => {
                self.put_times(scope, digest, times).await.map(|()| FilesReply::Put)?
            }
            FilesRequest::ReadTimes(digest) => FilesReply::Part(self.read_times(scope, digest).await?),
            FilesRequest::Info(set) => FilesReply::Info(self.file_set(scope, &set).await?),
            FilesRequest::ReadList { digest, offset } => {
                self.file_set(scope, &digest.into()).await?;
                FilesReply::Part(files.read_list(digest, offset).await?)
            }
            FilesRequest::ReadPieces { digest, pieces } => {
                bounded(attempt, &[("number of pieces", pieces.len(), PIECES_ASKED_MAX)])?;
                self.file_set(scope, &digest.into()).await?;
                let read = files.read_pieces_for_client(digest, pieces).await?;
                FilesReply::Pieces(read.into_iter().map(|piece| Vec::from(piece).into()).collect())
            }
            FilesRequest::Entries(query) => FilesReply::Entries(self.file_entries(scope, query).await?),
            FilesRequest::ReadFile(range) => FilesReply::Part(self.read_file(scope, range).await?),
            FilesRequest::ChangeName(change) => FilesReply::Name(self.change_files_name(scope, change).await?),
            FilesRequest::Name(name) => FilesReply::Name(self.files_name(scope, name).await?),
            FilesRequest::Names(query) => FilesReply::Names(self.files_names(scope, query).await?),
            FilesRequest::Sign(asked) => FilesReply::Url(self.sign_file_url(scope, asked).await?),
            FilesRequest::Status => FilesReply::Status(self.files_status().await?),
            FilesRequest::Hold => FilesReply::Held(files.hold(Holder::Unknown, true).await?),
            FilesRequest::HoldForBackup { backup, holds } => {
                FilesReply::Held(files.hold(Holder::Backup(backup), holds).await?)
            }
            FilesRequest::Sets { after } => {
                let sets = files.all_sets().await?.into_iter().filter(|set| Some(*set) > after);
                FilesReply::Sets(sets.take(SETS_LISTED_MAX).collect())
            }
        };
        if matches!(reply, FilesReply::Commit(quorla_api::FilesCommit::Stored(_))) {
            self.uncommitted.0.lock().unwrap_or_else(PoisonError::into_inner).remove(&by);
        }
        Ok((self.ledger.applied_index(), Reply::Files(reply)))
    }

    async fn offer_files(&self, scope: Scope, digest: FilesDigest, bytes: u64) -> ApiResult<Option<FileSet>> {
        let attempt = "upload files";
        let by = scope.principal;
        if let Some(max) = self.files_bytes_max(by) {
            let view = self.ledger.consensus().read(quorla_consensus::ReadLevel::Linearizable).await;
            let view = view.map_err(|error| self.ledger.not_read(attempt, &error))?;
            let used = bytes_charged(&view, by);
            if used.0.saturating_add(bytes) > max && !is_of_team(&view, digest, scope.team) {
                let refusal = FilesRefusal::ExceedsQuota { used, added: Bytes(bytes), max: Bytes(max) };
                return Err(self.files.explain_quota(Refusal::from(refusal).to_error(attempt), Payer::Token(by)).await);
            }
        }
        if let Some(max) = self.team_files_bytes_max(scope.team) {
            let view = self.ledger.consensus().read(quorla_consensus::ReadLevel::Linearizable).await;
            let view = view.map_err(|error| self.ledger.not_read(attempt, &error))?;
            let used = self.ledger.inspect(|ledger| ledger.team_usage(scope.team, &view).files_bytes);
            let has_it = SetRecord::read(&view, digest).is_some() && is_of_team(&view, digest, scope.team);
            if used.saturating_add(bytes) > max && !has_it {
                let refusal = TeamRefusal::QuotaIsUsed { quota: TeamQuota::Files, used, added: bytes, max };
                let refusal = Refusal::from(refusal).to_error(attempt);
                return Err(self.files.explain_quota(refusal, Payer::Team(scope.team)).await);
            }
        }
        self.files.offer(scope.team, digest, bytes).await
    }

    fn admit_pieces(&self, scope: Scope, bytes: u64) -> ApiResult<()> {
        let attempt = "upload files";
        let by = scope.principal;
        let limits = [self.files_bytes_max(by), self.team_files_bytes_max(scope.team)];
        let Some(max) = limits.into_iter().flatten().min() else { return Ok(()) };
        let mut all = self.uncommitted.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|_, (since, _)| since.elapsed() < SENT_WINDOW);
        let (_, sent) = all.entry(by).or_insert_with(|| (Instant::now(), 0));
        // Requests are repeated after a lost connection, so the bound is generous.
        if *sent + bytes > max.saturating_mul(2).saturating_add(SET_LIST_BYTES_MAX as u64) {
            let refusal = FilesRefusal::ExceedsQuota { used: Bytes(*sent), added: Bytes(bytes), max: Bytes(max) };
            return Err(Refusal::from(refusal).to_error(attempt));
        }
        *sent += bytes;
        Ok(())
    }

    fn files_bytes_max(&self, of: Principal) -> Option<u64> {
        self.ledger.inspect(|ledger| ledger.files_bytes_max(of))
    }

    fn team_files_bytes_max(&self, team: TeamId) -> Option<u64> {
        self.ledger.inspect(|ledger| ledger.trust().teams().find(team)?.settings.quotas.files_bytes_max)
    }

    async fn file_entries(&self, scope: Scope, query: EntriesQuery) -> ApiResult<EntryPage> {
        let EntriesQuery { set, under, from, limit } = query;
        let set = self.file_set(scope, &set).await?;
        let list = self.files.list(set.digest).await?;
        let under = path(&under)?;
        let all = under.as_ref().map_or(list.entries(), |under| list.under(under));
        if let Some(under) = under.filter(|_| all.is_empty()) {
            return Err(no_path(set.digest, &under));
        }
        let mut entries = Vec::new();
        let mut bytes = 0;
        for entry in all.iter().skip(from as usize).take(limit.clamp(1, ENTRIES_LISTED_MAX) as usize).map(shown_entry) {
            bytes += entry.path.len() + entry.target.as_ref().map_or(0, Payload::len);
            entries.push(entry);
            if bytes > PAGE_BYTES_MAX {
                break;
            }
        }
        let next = Some(from as usize + entries.len()).filter(|next| *next < all.len());
        Ok(EntryPage { set, entries, next: next.and_then(|next| u32::try_from(next).ok()) })
    }

    async fn read_file(&self, scope: Scope, range: FileRange) -> ApiResult<FilePart> {
        let FileRange { digest, path: asked, offset, bytes_max } = range;
        self.file_set(scope, &digest.into()).await?;
        let list = self.files.list(digest).await?;
        let asked =
            path(&asked)?.ok_or_else(|| ErrorBody::new(ErrorCode::InvalidRequest, "read a file: name its path"))?;
        let bytes = self.files.read_range(digest, &asked, offset, PIECES_BYTES_MAX.min(bytes_max as usize)).await?;
        Ok(FilePart { bytes: bytes.into(), total_bytes: list.resolve(&asked).map_or(0, Entry::bytes) })
    }

    async fn sign_file_url(&self, scope: Scope, asked: SignFileUrl) -> ApiResult<FileUrl> {
        let attempt = "create a URL for files";
        let SignFileUrl { set, path: asked, expires_in_ms } = asked;
        if !(1..=FILE_URL_MS_MAX).contains(&expires_in_ms) {
            let message = format!("{attempt}: it must expire within 7 days, and not at once");
            return Err(ErrorBody::new(ErrorCode::LimitExceeded, message));
        }
        let (team, found) = self.owned_file_set(scope, &set).await?;
        let digest = found.whole("their digest")?.digest;
        let list = self.files.list(digest).await?;
        let asked = path(&asked)?;
        if let Some(asked) = asked.as_ref().filter(|asked| list.resolve(asked).is_none() && !list.is_directory(asked)) {
            return Err(no_path(digest, asked));
        }
        let expires = self.ledger.time().after(Millis(expires_in_ms));
        self.ledger.change(attempt, &FilesCommand::KeepFor(team, digest, Millis(expires_in_ms)).into()).await?;
        let path = url::sign(&self.trust, digest, asked.as_ref(), expires, scope.principal).await?;
        Ok(FileUrl { url: format!("{}{path}", self.about.http_url), path, expires_ms: expires.0 })
    }

    async fn files_status(&self) -> ApiResult<StoreStatus> {
        let attempt = "read the status of files";
        self.ledger.reach(attempt, ReadLevel::Linearizable).await?;
        let view = self.ledger.consensus().read(quorla_consensus::ReadLevel::Stale).await;
        let head = FilesHead::read(&view.map_err(|error| self.ledger.not_read(attempt, &error))?);
        let Survey { members, sets_lost } = self.ledger.survey(&self.files).await;
        let [voters, learners] = [true, false].map(|votes| {
            let members = members.iter().filter(|member| member.votes == votes);
            let mut shown: Vec<VoterFiles> = members.map(|member| self.show_copies(member)).collect();
            shown.sort_by(|one, other| one.node.cmp(&other.node));
            shown
        });
        let settings = self.files.settings();
        Ok(StoreStatus {
            sets: head.files.sets,
            bytes: head.files.bytes.0,
            bytes_max: settings.files_bytes,
            output_bytes: head.output.bytes.0,
            target: settings.target.clone(),
            voters,
            sets_lost,
            learners,
        })
    }

    fn show_copies(&self, copies: &Copies) -> VoterFiles {
        let Copies { peer, report, last_copies, .. } = copies;
        let key = NodeKey(peer.node_key);
        let name = self.ledger.inspect(|ledger| ledger.node_by_key(&key).map(|node| node.record().name.clone()));
        VoterFiles {
            node: name.unwrap_or_else(|| peer.address.clone()),
            last_copies: *last_copies,
            sets_missing: report.map(|report| report.sets_missing),
            disk_bytes: report.map(|report| report.disk_bytes),
            checked_ms: report.and_then(|report| report.checked_ms),
        }
    }
}

fn path(written: &Payload) -> ApiResult<Option<SetPath>> {
    SetPath::parse(written.as_bytes()).map_err(|error| ErrorBody::new(ErrorCode::InvalidRequest, error.to_string()))
}

fn no_path(digest: FilesDigest, path: &SetPath) -> ErrorBody {
    ErrorBody::new(ErrorCode::NotFound, format!("the file set {digest} has nothing at \"{path}\""))
        .hint(format!("See its files: quorla file list {digest}"))
}

fn shown_entry(entry: &Entry) -> FileEntry {
    let (kind, target) = match &entry.kind {
        Kind::File(_) => (EntryKind::File, None),
        Kind::Link(target) => (EntryKind::Link, Some(Payload::from(&target[..]))),
        Kind::Directory => (EntryKind::Directory, None),
    };
    FileEntry {
        path: entry.path.as_bytes().into(),
        kind,
        bytes: entry.bytes(),
        executable: entry.content().is_some_and(|content| content.executable),
        target,
        content: entry.content().map(quorla_file_sets::Content::digest),
    }
}
