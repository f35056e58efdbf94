//! Sends file sets: only the pieces that the cluster lacks, several requests at a time.
//!
//! No answer of the cluster is remembered (R68). An upload that was interrupted continues when it is repeated, because the
//! node still has the pieces that arrived.

use std::collections::{HashMap, HashSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _, stream};
use quorla_api::limits::{PIECE_BYTES_MAX, PIECES_ASKED_MAX, STDIN_BYTES_MAX};
use quorla_api::version::FILE_TIMES;
use quorla_api::{
    ErrorBody, ErrorCode, FileSet, FilesCommit, FilesDigest, FilesReply, FilesRequest, JobRequest, LARGE_INPUT_PATH,
    Payload, PieceHash,
};
use quorla_file_sets::{Entry, Layer, Links, List, Overlap, Piece, Scan, SetPath, Times, batches, merge};

use super::Client;
use super::files::files_for;
use crate::error::Error;
use crate::transfer::{File, Files, Transfer, TransferStage, blocking};

/// Requests with content that are in flight at a time. This bounds the memory of a transfer.
pub(super) const REQUESTS_IN_FLIGHT: usize = 4;

/// How often the missing pieces are sent before the upload fails. A round is repeated if another node answers the commit.
const ROUNDS_MAX: usize = 8;

const COMMIT_PAUSE: Duration = Duration::from_millis(50);

/// Where the pieces of a set come from.
#[derive(Clone)]
enum PieceSource {
    Scan(Arc<Scan>),
    /// The encoded list.
    Memory(Arc<HashMap<PieceHash, Bytes>>),
    /// A set that the cluster has, though perhaps not on the node that receives the upload.
    Stored(FilesDigest),
}

impl Client {
    /// Uploads a directory, or a single file as a directory with only that file. When this returns, the set is on the disks
    /// of a majority.
    ///
    /// It skips `.git`, `.env*`, credentials, and what git or `.quorlaignore` excludes, and logs that. For other rules, a report or
    /// progress, use [`Transfer::scan`] and [`Client::upload_scan`].
    ///
    /// # Errors
    /// [`Error::Files`] if something can't be read, can't be part of a set, or changes meanwhile; [`Error::Refused`] and
    /// [`Error::NotNow`] if the cluster has no room.
    pub async fn upload(&self, path: impl AsRef<Path>) -> Result<Files, Error> {
        let path = path.as_ref().to_owned();
        let transfer = Transfer::default();
        let scan = transfer.scan(&path, true).await?;
        for warning in scan.skipped().warnings() {
            tracing::warn!("{warning}");
        }
        if scan.skipped().count() > 0 {
            tracing::info!(directory = %path.display(), "the upload skips {}", scan.skipped());
        }
        Ok(self.upload_scan(scan, &transfer).await?.digest.into())
    }

    /// Uploads one file.
    ///
    /// # Errors
    /// As [`Client::upload`]; also if its name is not UTF-8.
    pub async fn upload_file(&self, path: impl AsRef<Path>) -> Result<File, Error> {
        let path = path.as_ref().to_owned();
        self.upload_only_file(blocking(move || Scan::of_file(&path, &mut |_| true)).await?).await
    }

    /// Uploads bytes as a file with this name.
    ///
    /// # Errors
    /// As [`Client::upload`].
    pub async fn upload_bytes(&self, name: &str, bytes: impl Into<Vec<u8>>) -> Result<File, Error> {
        let file = (SetPath::new(name)?, Bytes::from(bytes.into()));
        self.upload_only_file(blocking(move || Scan::of_bytes(vec![file])).await?).await
    }

    /// Uploads what was scanned.
    ///
    /// # Errors
    /// As [`Client::upload`].
    pub async fn upload_scan(&self, scan: Arc<Scan>, transfer: &Transfer) -> Result<FileSet, Error> {
        let list = Arc::clone(scan.list());
        let times = scan.times().map(<[u8]>::to_vec);
        let set = self.store(&list, vec![(PieceSource::Scan(scan), list.distinct_pieces())], transfer).await?;
        self.put_times(set.digest, times).await.map(|()| set)
    }

    /// Joins stored sets into a new one, each in its subdirectory if it has one. Where they have the same path, the last one
    /// counts. Their content is not sent again.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found`; [`Error::Files`] if the result is not a valid set.
    pub async fn merge_files(&self, sets: &[(FilesDigest, Option<SetPath>)]) -> Result<FileSet, Error> {
        let mut lists = Vec::new();
        for (digest, _) in sets {
            lists.push(self.file_list(*digest).await?);
        }
        let layers: Vec<Layer<'_>> =
            lists.iter().zip(sets).map(|(list, (_, under))| Layer { list, under: under.as_ref() }).collect();
        let merged = merge(&layers, Overlap::LaterWins, Links::Inside)?;
        let mut unplaced: HashSet<Piece> = merged.pieces().collect();
        let mut origins = Vec::new();
        for list in &lists {
            origins.push((
                PieceSource::Stored(list.digest()),
                list.pieces().filter(|piece| unplaced.remove(piece)).collect(),
            ));
        }
        let set = self.store(&merged, origins, &Transfer::default()).await?;
        let mut times = Times::default();
        for layer in layers {
            let read = self.about_times(FilesRequest::ReadTimes(layer.list.digest())).await?;
            times.add(layer, if let Some(FilesReply::Part(part)) = &read { part.bytes.as_bytes() } else { &[] });
        }
        self.put_times(set.digest, times.encode(&merged)).await.map(|()| set)
    }

    /// R161: they are sent with each upload, because equal content may have other times.
    async fn put_times(&self, digest: FilesDigest, times: Option<Vec<u8>>) -> Result<(), Error> {
        let Some(times) = times else { return Ok(()) };
        self.about_times(FilesRequest::PutTimes { digest, times: times.into() }).await.map(drop)
    }

    /// `None` from a node that knows no times. The command line is upgraded before the nodes, and may move to an older one.
    fn about_times(&self, request: FilesRequest) -> BoxFuture<'_, Result<Option<FilesReply>, Error>> {
        let is_older =
            move || self.inner.keeper.server_version().is_some_and(|version| version < u16::from(FILE_TIMES));
        Box::pin(async move {
            if is_older() {
                return Ok(None);
            }
            match self.ask_of_files(request, Some).await {
                Err(_) if is_older() => Ok(None),
                reply => reply.map(Some),
            }
        })
    }

    /// Names the sets to which the input of a function refers, and turns an input that is too large for the ledger into a
    /// set. With a node that knows no files, such a job stays as it is, and its check refuses it.
    pub(crate) async fn attach_input(&self, job: &mut JobRequest) -> Result<(), Error> {
        if job.function.is_some() && job.input_sets.is_empty() {
            job.input_sets = quorla_api::sets_in(job.stdin.as_bytes());
        }
        if job.stdin.len() > STDIN_BYTES_MAX && job.large_input.is_none() {
            self.upload_input(job).await?;
        }
        Ok(())
    }

    /// Boxed, so that the futures of ordinary submits stay small.
    fn upload_input<'a>(&'a self, job: &'a mut JobRequest) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async move {
            let input = std::mem::take(&mut job.stdin).into_bytes();
            job.check()?;
            job.large_input = Some(self.upload_bytes(LARGE_INPUT_PATH, input).await?.digest);
            Ok(())
        })
    }

    async fn upload_only_file(&self, scan: Scan) -> Result<File, Error> {
        let file = as_file(scan.list().digest(), &scan.list().entries()[0])?;
        self.upload_scan(Arc::new(scan), &Transfer::default()).await.map(|_| file)
    }

    fn store<'a>(
        &'a self,
        list: &'a List,
        mut origins: Vec<(PieceSource, Vec<Piece>)>,
        transfer: &'a Transfer,
    ) -> BoxFuture<'a, Result<FileSet, Error>> {
        Box::pin(async move {
            let bytes = origins.iter().map(|(_, pieces)| bytes_of(pieces)).sum();
            let offer = FilesRequest::Offer { digest: list.digest(), bytes };
            if let Some(set) = files_for!(self, offer, FilesReply::Offered)? {
                return Ok(set);
            }
            let (origin, pieces) = cut(list);
            let commit: Vec<PieceHash> = hashes_of(&pieces);
            origins.push((origin, pieces));
            let content = self.for_content()?;
            for _ in 0..ROUNDS_MAX {
                content.send_missing(&origins, transfer).await?;
                transfer.begin(TransferStage::Storing, 0);
                if let Some(set) = content.commit(&commit, transfer).await? {
                    return Ok(set);
                }
            }
            Err(self.unavailable("upload files", format!("pieces were still missing after {ROUNDS_MAX} rounds")))
        })
    }

    async fn send_missing(&self, origins: &[(PieceSource, Vec<Piece>)], transfer: &Transfer) -> Result<(), Error> {
        let mut sending: Vec<BoxFuture<'_, Result<(), Error>>> = Vec::new();
        let mut total_bytes = 0;
        for (origin, pieces) in origins {
            for asked in pieces.chunks(PIECES_ASKED_MAX) {
                let missing = files_for!(self, FilesRequest::Missing(hashes_of(asked)), FilesReply::Missing)?;
                let mut missing: HashSet<PieceHash> = missing.into_iter().collect();
                for batch in batches(asked.iter().copied().filter(|piece| missing.remove(&piece.hash))) {
                    total_bytes += bytes_of(&batch);
                    // The inner box is allocated only when its turn comes.
                    sending.push(async move { self.send(origin.clone(), batch, transfer).await }.boxed());
                }
            }
        }
        transfer.begin(TransferStage::Sending, total_bytes);
        stream::iter(sending).buffer_unordered(REQUESTS_IN_FLIGHT).try_collect::<()>().boxed().await
    }

    fn send<'a>(
        &'a self,
        origin: PieceSource,
        batch: Vec<Piece>,
        transfer: &'a Transfer,
    ) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async move {
            let bytes = bytes_of(&batch);
            let pieces: Vec<Payload> = match origin {
                PieceSource::Scan(scan) => {
                    let read = move |piece: Piece| scan.read(piece.hash).map(|bytes| Payload::from(Vec::from(bytes)));
                    blocking(move || batch.into_iter().map(read).collect()).await?
                }
                PieceSource::Memory(pieces) => batch.iter().map(|piece| Payload::from(&*pieces[&piece.hash])).collect(),
                PieceSource::Stored(digest) => self.read_batch(digest, batch).await?,
            };
            self.ask_of_files(FilesRequest::Put(pieces), |reply| (reply == FilesReply::Put).then_some(())).await?;
            transfer.moved(bytes)
        })
    }

    /// `None` if the node lacks pieces.
    async fn commit(&self, list: &[PieceHash], transfer: &Transfer) -> Result<Option<FileSet>, Error> {
        loop {
            match files_for!(self, FilesRequest::Commit(list.to_vec()), FilesReply::Commit)? {
                FilesCommit::Stored(set) => return Ok(Some(set)),
                FilesCommit::Missing(_) => return Ok(None),
                FilesCommit::Copying => transfer.moved(0)?,
            }
            tokio::time::sleep(COMMIT_PAUSE).await;
        }
    }
}

/// The value for a file of this set.
pub(super) fn as_file(digest: FilesDigest, entry: &Entry) -> Result<File, Error> {
    let refuse =
        |why: &str| ErrorBody::new(ErrorCode::InvalidRequest, format!("use \"{}\" as a File: {why}", entry.path));
    let content = entry.content().ok_or_else(|| refuse("it is no file"))?;
    let path = std::str::from_utf8(entry.path.as_bytes())
        .map_err(|_| refuse("its path is not UTF-8, which JSON needs; pass its directory as Files"))?;
    Ok(File { digest, path: path.to_owned(), bytes: Some(content.bytes), content: Some(content.digest()) })
}

pub(super) fn bytes_of(pieces: &[Piece]) -> u64 {
    pieces.iter().map(|piece| u64::from(piece.bytes)).sum()
}

pub(super) fn hashes_of(pieces: &[Piece]) -> Vec<PieceHash> {
    pieces.iter().map(|piece| piece.hash).collect()
}

/// The encoded list travels in pieces, as files do.
fn cut(list: &List) -> (PieceSource, Vec<Piece>) {
    let encoded = Bytes::from(list.encode());
    let pieces: Vec<Piece> = encoded.chunks(PIECE_BYTES_MAX).map(Piece::of).collect();
    let parts = pieces.iter().zip(encoded.chunks(PIECE_BYTES_MAX));
    let by_hash = parts.map(|(piece, part)| (piece.hash, encoded.slice_ref(part))).collect();
    (PieceSource::Memory(Arc::new(by_hash)), pieces)
}
