//! Uploads over HTTP. The node cuts the body into pieces, and then makes the requests that a Rust client would make.

use std::{
    io::{self, Read},
    sync::Arc,
};

use axum::body::{Body, BodyDataStream};
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use quorla_api::{
    ErrorBody, ErrorCode, FileSet, FilesCommit, FilesReply, FilesRequest, Payload, PieceHash,
    limits::{PIECE_BYTES_MAX, PIECES_ASKED_MAX, PIECES_BYTES_MAX, SET_BYTES_MAX},
};
use quorla_file_sets::{
    Content, Entry, Error, Kind, Layer, Links, List, Overlap, Part, Piece, SetPath, Sink, Times, from_tar, merge,
};
use quorla_node_http::{bounds::next_piece, context::RequestContext, problem::Problem, route::Answer};
use tokio::{
    runtime::Handle,
    sync::{Semaphore, mpsc},
};

use super::http::ask;

/// How many requests with pieces one upload has in flight.
const PUTS_AT_ONCE: usize = 2;

/// Uploads that a node reads at once; the others wait. Each has a thread, and about 10 MiB.
static UPLOADS: Semaphore = Semaphore::const_new(16);

/// How to interpret an uploaded body.
pub(super) struct Upload {
    pub(super) body: Body,
    /// Set if the body is the content of this one file, and not an archive.
    pub(super) file: Option<SetPath>,
    /// The set that it changes.
    pub(super) base: Option<Arc<List>>,
    /// The paths to remove from that set.
    pub(super) remove: Vec<SetPath>,
}

/// The set that a body has become.
struct ReadSet {
    /// The hashes of its list's pieces.
    root: Vec<PieceHash>,
    /// The encoded times of its files.
    times: Option<Vec<u8>>,
}

/// A blocking reader of a body.
struct BlockingBody {
    body: BodyDataStream,
    runtime: Handle,
    rest: Bytes,
    problem: Option<Problem>,
}

/// Stores a body as a set.
pub(super) async fn store(asked: &RequestContext, upload: Upload) -> Answer<FileSet> {
    let _turn = UPLOADS.acquire().await.expect("the semaphore is never closed");
    let base = upload.base.as_ref().map(|base| base.digest());
    let mut base_times = Payload::default();
    if let Some(base) = base
        && let FilesReply::Part(part) = ask(asked, FilesRequest::ReadTimes(base)).await?
    {
        base_times = part.bytes;
    }
    let (batches, mut received) = mpsc::channel(1);
    let runtime = Handle::current();
    let reading = tokio::task::spawn_blocking(move || read(upload, &base_times, runtime, &batches));
    let puts = stream::poll_fn(move |context| received.poll_recv(context)).map(|pieces| put(asked, pieces));
    puts.buffer_unordered(PUTS_AT_ONCE).try_collect::<()>().await?;
    let ReadSet { root, times } = reading.await.expect("reading an archive does not panic")?;
    let mut sent_again = None;
    loop {
        let missing = match ask(asked, FilesRequest::Commit(root.clone())).await? {
            FilesReply::Commit(FilesCommit::Stored(set)) => {
                if let Some(times) = times {
                    ask(asked, FilesRequest::PutTimes { digest: set.digest, times: times.into() }).await?;
                }
                return Ok(set);
            }
            FilesReply::Commit(FilesCommit::Copying) => continue,
            FilesReply::Commit(FilesCommit::Missing(missing)) => missing,
            _ => return Err(Problem::unexpected()),
        };
        // With a bucket, the pieces of the base may be on no node.
        let Some(base) = base.filter(|_| sent_again.replace(missing.clone()).as_ref() != Some(&missing)) else {
            return Err(ErrorBody::new(ErrorCode::NodeIsAway, "upload files: a node has lost some of them").into());
        };
        let mut rest = &missing[..];
        while !rest.is_empty() {
            let pieces = asked.front().files()?.read_pieces(base, rest.to_vec()).await?;
            rest = &rest[pieces.len()..];
            put(asked, pieces.into_iter().map(|piece| Vec::from(piece).into()).collect()).await?;
        }
    }
}

async fn put(asked: &RequestContext, pieces: Vec<Payload>) -> Answer<()> {
    ask(asked, FilesRequest::Put(pieces)).await.map(drop)
}

/// Sends the pieces of the files and of the list in batches.
fn read(
    upload: Upload,
    base_times: &Payload,
    runtime: Handle,
    batches: &mpsc::Sender<Vec<Payload>>,
) -> Answer<ReadSet> {
    let Upload { body, file, base, remove } = upload;
    let mut reader = BlockingBody { body: body.into_data_stream(), runtime, rest: Bytes::new(), problem: None };
    let mut batch = Vec::new();
    let mut bytes = 0;
    let mut sink = |_: Piece, content: &[u8]| -> io::Result<()> {
        if bytes + content.len() > PIECES_BYTES_MAX || batch.len() == PIECES_ASKED_MAX {
            batches.blocking_send(std::mem::take(&mut batch)).map_err(|_| io::ErrorKind::BrokenPipe)?;
            bytes = 0;
        }
        bytes += content.len();
        batch.push(Payload::from(content));
        Ok(())
    };
    let sent = match file {
        Some(path) => one_file(path, &mut reader, &mut sink).map(|list| (list, Times::default())),
        None => from_tar(&mut reader, Links::Inside, &mut sink),
    };
    let set = sent.and_then(|(list, times)| {
        let times = base.as_deref().map_or(times, |base| times_over(base, base_times, &list));
        let list = over(base.as_deref(), &remove, list)?;
        let encoded = list.encode();
        let send = |content: &[u8]| {
            let piece = Piece::of(content);
            sink(piece, content).map(|()| piece.hash).map_err(Error::Source)
        };
        let root = encoded.chunks(PIECE_BYTES_MAX).map(send).collect::<Result<Vec<PieceHash>, Error>>()?;
        Ok(ReadSet { root, times: times.encode(&list) })
    });
    let set = set.map_err(|error| reader.problem.take().unwrap_or_else(|| refused(&error)))?;
    batches.blocking_send(batch).map_err(|_| Problem::unexpected())?;
    Ok(set)
}

/// R161: the changes have no times, and so are newer than the base. If that has none, all its files are equally old.
fn times_over(base: &List, base_times: &Payload, changes: &List) -> Times {
    let mut times = Times::default();
    let layer = Layer { list: base, under: None };
    if !times.add(layer, base_times.as_bytes()) {
        times.add(layer, &vec![0; base.entries().iter().filter_map(Entry::content).count()]);
    }
    times.add(Layer { list: changes, under: None }, &[]);
    times
}

fn one_file(path: SetPath, reader: &mut BlockingBody, sink: Sink<'_>) -> Result<List, Error> {
    let mut hashes = Vec::new();
    let mut bytes = 0;
    let mut buffer = Vec::new();
    loop {
        buffer.clear();
        if reader.by_ref().take(PIECE_BYTES_MAX as u64).read_to_end(&mut buffer).map_err(Error::Source)? == 0 {
            let content = Content { executable: false, bytes, hashes: hashes.into(), attributes: None };
            return List::new(vec![Entry { path, kind: Kind::File(content) }]);
        }
        let content = Content::of(&buffer);
        bytes += content.bytes;
        if bytes > SET_BYTES_MAX {
            return Err(Error::TooManyBytes);
        }
        hashes.extend_from_slice(&content.hashes);
        if let Some(Part::Stored { piece, .. }) = content.parts(0..content.bytes).next() {
            sink(piece, &buffer).map_err(Error::Source)?;
        }
    }
}

/// The base without some paths, and with these files on top.
fn over(base: Option<&List>, remove: &[SetPath], changes: List) -> Result<List, Error> {
    let Some(base) = base else { return Ok(changes) };
    let stays = |entry: &&Entry| !remove.iter().any(|removed| entry.path.starts_with(removed));
    let rest = List::new(base.entries().iter().filter(stays).cloned().collect())?;
    merge(
        &[Layer { list: &rest, under: None }, Layer { list: &changes, under: None }],
        Overlap::LaterWins,
        Links::Inside,
    )
}

fn refused(error: &Error) -> Problem {
    let code = match error {
        Error::TooManyFiles | Error::TooManyBytes | Error::ListTooLong => ErrorCode::LimitExceeded,
        _ => ErrorCode::InvalidRequest,
    };
    ErrorBody::new(code, format!("upload files: {error}")).into()
}

impl Read for BlockingBody {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.rest.is_empty() {
            match self.runtime.block_on(next_piece(&mut self.body)) {
                Ok(Some(piece)) => self.rest = piece,
                Ok(None) => return Ok(0),
                Err(problem) => return Err(io::Error::other(self.problem.insert(problem).clone())),
            }
        }
        let count = buffer.len().min(self.rest.len());
        buffer[..count].copy_from_slice(&self.rest.split_to(count));
        Ok(count)
    }
}
