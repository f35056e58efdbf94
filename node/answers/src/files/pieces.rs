//! File sets over HTTP, piece by piece: for libraries that hash files themselves, and send only what the cluster lacks.

use axum::{
    http::{StatusCode, header},
    response::{IntoResponse as _, Response},
};
use quorla_api::{
    FileSet, FilesCommit, FilesDigest, FilesRef, FilesReply, FilesRequest, Payload, PieceHash, limits::PIECES_ASKED_MAX,
};
use quorla_node_http::{
    bounds::whole,
    context::RequestContext,
    document::Operation,
    input::{Json, Query, Received},
    output::{Done, Found},
    problem::Problem,
    route::{Answer, GET, Input, Output, POST, PUT, Route},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::http::{SetAt, ask, told};

const BYTES: &str = "application/octet-stream";
const OFFER: &str = r#"{"digest": "5f1c9e0a7b3d42e8a6c1f09b8d7e3a25c4b6d8f0e1a2937465b0c8d9e7f6a1b3", "bytes": 4096}"#;
const HASHES: &str = r#"{"pieces": ["9a4e7c1b0d8f3625e7a9c0b1d2f4386a5c7e9b0d1f2a3c4e5b6d7f8091a2b3c4"]}"#;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(POST, "/v1/file-pieces/offer", "offer_files", "Begin an upload in pieces", offer).tried_with(OFFER),
        Route::new(POST, "/v1/file-pieces/missing", "find_missing_pieces", "Ask which pieces to send", missing)
            .tried_with(HASHES),
        Route::new(POST, "/v1/file-pieces", "put_pieces", "Send pieces", put),
        Route::new(PUT, "/v1/file-pieces", "put_piece", "Send one piece, without its length", put_one),
        Route::new(POST, "/v1/file-pieces/commit", "commit_files", "Store a set by the pieces of its list", commit)
            .tried_with(HASHES),
        Route::new(GET, "/v1/files/{name}/list", "read_file_list", "Read a part of the encoded list of a set", list),
        Route::new(POST, "/v1/files/{name}/pieces", "read_pieces", "Read pieces of a set", read).tried_with(HASHES),
        Route::new(
            PUT,
            "/v1/files/{name}/times",
            "put_file_times",
            "Say when the files of a set were modified",
            put_times,
        ),
        Route::new(
            GET,
            "/v1/files/{name}/times",
            "read_file_times",
            "Read when the files of a set were modified",
            read_times,
        ),
    ]
}

/// A set that a client wants to upload.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct FilesOffer {
    /// The set.
    digest: FilesDigest,
    /// The sum of the sizes of its distinct pieces.
    bytes: u64,
}

/// Pieces, by their hashes.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PieceHashes {
    /// At most 16,384.
    pieces: Vec<PieceHash>,
}

/// The progress of an upload in pieces.
#[derive(Default, Serialize, JsonSchema)]
struct FilesUpload {
    /// The set, once the cluster has it.
    set: Option<FileSet>,
    /// After a commit: the pieces to send before the next one.
    missing: Vec<PieceHash>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct ListPart {
    /// The first byte.
    offset: u64,
}

/// A body with pieces, each after its length as a little-endian u32.
struct Pieces(Vec<Payload>);

impl Input for Pieces {
    fn describe(operation: &mut Operation<'_>) {
        operation.takes(BYTES, json!({ "type": "string", "format": "binary" }), false);
    }

    async fn read(asked: &RequestContext, received: &mut Received) -> Answer<Self> {
        let body = whole(received.body(), asked.body_bytes_max()).await?;
        split(&body).map(Self).ok_or_else(|| {
            let expected = format!("at most {PIECES_ASKED_MAX} pieces, each after its length as a little-endian u32");
            Problem::invalid(format!("read the body: expected {expected}"))
        })
    }
}

/// A body that is taken as it is.
struct RawBody(Payload);

impl Input for RawBody {
    fn describe(operation: &mut Operation<'_>) {
        Pieces::describe(operation);
    }

    async fn read(asked: &RequestContext, received: &mut Received) -> Answer<Self> {
        Ok(Self(Payload::from(&whole(received.body(), asked.body_bytes_max()).await?[..])))
    }
}

/// Content. As with every download, a browser must not show it (R75).
struct RawContent(Vec<u8>);

impl Output for RawContent {
    fn describe(operation: &mut Operation<'_>) {
        operation.gives(StatusCode::OK, "At most 2 MiB.", BYTES, json!({ "type": "string", "format": "binary" }));
    }

    fn respond(self) -> Response {
        let headers = [
            (header::CONTENT_TYPE, BYTES),
            (header::CONTENT_DISPOSITION, "attachment"),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        ];
        (headers, self.0).into_response()
    }
}

async fn offer(
    asked: RequestContext,
    Json(FilesOffer { digest, bytes }): Json<FilesOffer>,
) -> Answer<Found<FilesUpload>> {
    let set = told!(&asked, FilesRequest::Offer { digest, bytes }, FilesReply::Offered);
    Ok(Found(FilesUpload { set, missing: Vec::new() }))
}

async fn missing(asked: RequestContext, Json(hashes): Json<PieceHashes>) -> Answer<Found<PieceHashes>> {
    Ok(Found(PieceHashes { pieces: told!(&asked, FilesRequest::Missing(hashes.pieces), FilesReply::Missing) }))
}

async fn put(asked: RequestContext, Pieces(pieces): Pieces) -> Answer<Done> {
    ask(&asked, FilesRequest::Put(pieces)).await.map(|_| Done)
}

/// With its length, a full piece would exceed the 1 MiB that nginx lets pass by default.
async fn put_one(asked: RequestContext, RawBody(piece): RawBody) -> Answer<Done> {
    let pieces = if piece.is_empty() { Vec::new() } else { vec![piece] };
    put(asked, Pieces(pieces)).await
}

async fn commit(asked: RequestContext, Json(list): Json<PieceHashes>) -> Answer<Found<FilesUpload>> {
    Ok(Found(match told!(&asked, FilesRequest::Commit(list.pieces), FilesReply::Commit) {
        FilesCommit::Stored(set) => FilesUpload { set: Some(set), missing: Vec::new() },
        FilesCommit::Missing(missing) => FilesUpload { set: None, missing },
        FilesCommit::Copying => FilesUpload::default(),
    }))
}

async fn list(
    asked: RequestContext,
    (SetAt(set), Query(ListPart { offset })): (SetAt, Query<ListPart>),
) -> Answer<RawContent> {
    let digest = digest_of(&asked, set).await?;
    Ok(RawContent(told!(&asked, FilesRequest::ReadList { digest, offset }, FilesReply::Part).bytes.into_bytes()))
}

async fn read(
    asked: RequestContext,
    (SetAt(set), Json(PieceHashes { pieces })): (SetAt, Json<PieceHashes>),
) -> Answer<RawContent> {
    let digest = digest_of(&asked, set).await?;
    let read = told!(&asked, FilesRequest::ReadPieces { digest, pieces }, FilesReply::Pieces);
    Ok(RawContent(read.iter().map(Payload::as_bytes).collect::<Vec<_>>().concat()))
}

async fn put_times(asked: RequestContext, (SetAt(set), RawBody(times)): (SetAt, RawBody)) -> Answer<Done> {
    // A token that may not upload is refused before a name is looked up.
    ask(&asked, FilesRequest::Missing(Vec::new())).await?;
    let digest = digest_of(&asked, set).await?;
    ask(&asked, FilesRequest::PutTimes { digest, times }).await.map(|_| Done)
}

async fn read_times(asked: RequestContext, SetAt(set): SetAt) -> Answer<RawContent> {
    let digest = digest_of(&asked, set).await?;
    Ok(RawContent(told!(&asked, FilesRequest::ReadTimes(digest), FilesReply::Part).bytes.into_bytes()))
}

async fn digest_of(asked: &RequestContext, set: FilesRef) -> Answer<FilesDigest> {
    match set.digest() {
        Some(digest) => Ok(digest),
        None => Ok(told!(asked, FilesRequest::Info(set), FilesReply::Info).digest),
    }
}

fn split(mut body: &[u8]) -> Option<Vec<Payload>> {
    let mut pieces = Vec::new();
    while !body.is_empty() && pieces.len() < PIECES_ASKED_MAX {
        let (length, rest) = body.split_first_chunk()?;
        let (piece, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
        pieces.push(Payload::from(piece));
        body = rest;
    }
    body.is_empty().then_some(pieces)
}

#[cfg(test)]
mod tests {
    use super::{PIECES_ASKED_MAX, split};

    #[test]
    fn a_body_is_read_only_if_it_ends_with_a_piece() {
        let body = b"\x02\0\0\0ab\x01\0\0\0c";
        let whole: Vec<usize> = (0..=body.len()).filter(|end| split(&body[..*end]).is_some()).collect();
        assert_eq!(whole, [0, 6, 11]);
        assert_eq!(split(body).unwrap()[1].as_bytes(), b"c");
        assert!(split(&body[6..].repeat(PIECES_ASKED_MAX)).is_some());
        assert!(split(&body[6..].repeat(PIECES_ASKED_MAX + 1)).is_none());
    }
}
