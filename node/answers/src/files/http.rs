//! File sets over HTTP.

use axum::{body::Body, http::HeaderMap};
use quorla_api::{
    ChangeFilesName, EntriesQuery, EntryPage, ErrorBody, ErrorCode, FileSet, FileUrl, FilesNameChange, FilesRef,
    FilesReply, FilesRequest, NamedFiles, NamedFilesPage, NamesQuery, Payload, ReadLevel, Reply, Request, SignFileUrl,
    StoreStatus, check_files_name, limits::ENTRIES_LISTED_MAX,
};
use quorla_file_sets::SetPath;
use quorla_node_http::{
    context::RequestContext,
    document::Operation,
    download::{Download, download},
    input::{Json, Key, OptionalJson, PathName, Query, Received},
    output::{Created, Found},
    problem::Problem,
    route::{Answer, DELETE, GET, Input, POST, PUT, Route},
};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;

use super::tar::{self, Upload};

/// Paths that one upload removes from its base.
const REMOVED_MAX: usize = 100;
/// How a client asks for a part of a job's files, over HTTP and in the libraries.
const PARTIAL: &str = "the option `partial` to look them up";

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(POST, "/v1/files", "put_files", "Upload a tar archive, or one file", upload),
        Route::new(GET, "/v1/files/{name}", "get_files", "Look up a set", info),
        Route::new(GET, "/v1/files/{name}/entries", "list_files", "List the files of a set", entries),
        Route::new(GET, "/v1/files/{name}/content", "download_files", "Download a file, or a tar archive", content),
        Route::new(POST, "/v1/files/{name}/url", "sign_file_url", "Create a URL that needs no token", sign)
            .tried_with(r#"{"path": "out/model.bin", "expires_in_ms": 3600000}"#),
        Route::new(POST, "/v1/files/{name}/keep", "keep_files", "Keep a set as if it had just been uploaded", keep),
        Route::new(GET, "/v1/file-names", "list_file_names", "List the named sets", names),
        Route::new(GET, "/v1/file-names/{name}", "get_file_name", "Show the versions of a named set", name),
        Route::new(PUT, "/v1/file-names/{name}", "set_file_name", "Add a version to a named set", set_name)
            .tried_with(r#"{"set": "config@1"}"#),
        Route::new(POST, "/v1/file-names/{name}/rollback", "roll_back_file_name", "Go back to a version", roll_back)
            .tried_with(r#"{"version": 1}"#),
        Route::new(DELETE, "/v1/file-names/{name}", "remove_file_name", "Remove a name with all versions", remove),
        Route::new(GET, "/v1/file-store", "get_file_store", "Show what is stored, and missing copies", status),
    ]
}

pub(super) async fn ask(asked: &RequestContext, request: FilesRequest) -> Answer<FilesReply> {
    match asked.ask(Request::Files(request)).await? {
        Reply::Files(reply) => Ok(reply),
        _ => Err(Problem::unexpected()),
    }
}

/// Sends a request about files, and unwraps the expected variant of the reply.
macro_rules! told {
    ($asked:expr, $request:expr, $reply:path) => {
        match ask($asked, $request).await? {
            $reply(told) => told,
            _ => return Err(Problem::unexpected()),
        }
    };
}
pub(super) use told;

/// The set that the path names.
pub(super) struct SetAt(pub(super) FilesRef);

impl Input for SetAt {
    fn describe(operation: &mut Operation<'_>) {
        operation.segment("A digest, NAME, NAME@VERSION, or job:ID for what a job or array has saved.");
    }

    async fn read(_: &RequestContext, received: &mut Received) -> Answer<Self> {
        Ok(Self(received.segment().parse()?))
    }
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct PartQuery {
    /// Accept the files of a job that has not succeeded, or of only some tasks of an array.
    partial: bool,
}

/// A body to upload, and the parameters that are paths.
struct UploadBody {
    body: Body,
    file: Option<SetPath>,
    remove: Vec<SetPath>,
}

impl Input for UploadBody {
    fn describe(operation: &mut Operation<'_>) {
        operation.path_parameter("file", "The body is no archive, but the content of a file with this path.");
        operation.path_parameter("remove", "Leaves this file or directory of the base out. It can be repeated.");
        for media_type in ["application/x-tar", "application/gzip", "application/octet-stream"] {
            operation.takes(media_type, json!({ "type": "string", "format": "binary" }), true);
        }
    }

    async fn read(_: &RequestContext, received: &mut Received) -> Answer<Self> {
        let named = |written: Vec<u8>| super::path(&written.into())?.ok_or_else(|| Problem::invalid("a path is empty"));
        let file = received.path("file")?.map(named).transpose()?;
        let remove = received.paths("remove").into_iter().map(named).collect::<Answer<Vec<SetPath>>>()?;
        if remove.len() > REMOVED_MAX {
            let message = format!("upload files: at most {REMOVED_MAX} paths can be removed from a base");
            return Err(ErrorBody::new(ErrorCode::LimitExceeded, message).hint("Send the whole directory.").into());
        }
        Ok(Self { body: received.body(), file, remove })
    }
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct UploadQuery {
    /// The set becomes the newest version of this name.
    name: Option<String>,
    /// The body has only what is new or changed, compared with this set.
    base: Option<String>,
}

/// The parameter `under`.
struct UnderParameter(Payload);

impl Input for UnderParameter {
    fn describe(operation: &mut Operation<'_>) {
        operation.path_parameter("under", "Only this file, or what is in this directory.");
    }

    async fn read(_: &RequestContext, received: &mut Received) -> Answer<Self> {
        Ok(Self(received.path("under")?.unwrap_or_default().into()))
    }
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct EntriesPage {
    /// `next` of the previous page.
    from: u32,
    /// The maximum number of entries, up to 1,000.
    #[schemars(range(min = 1, max = 1_000))]
    limit: Option<u32>,
    /// Accept the files of a job that has not succeeded, or of only some tasks of an array.
    partial: bool,
}

/// The part of a set to download.
struct DownloadRequest {
    path: Option<SetPath>,
    headers: HeaderMap,
}

impl Input for DownloadRequest {
    fn describe(operation: &mut Operation<'_>) {
        operation.path_parameter("path", "A file; or a directory, for a tar archive. Default: the whole set.");
        operation.header("Range", "One range of bytes of a file, such as bytes=0-1023.");
    }

    async fn read(_: &RequestContext, received: &mut Received) -> Answer<Self> {
        let path = super::path(&received.path("path")?.unwrap_or_default().into())?;
        Ok(Self { path, headers: received.headers.clone() })
    }
}

/// The target and lifetime of a download URL.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct NewFileUrl {
    /// A file; or a directory, for a tar archive. Default: the whole set.
    path: Payload,
    /// How long the URL works, at most 7 days. Default: an hour.
    expires_in_ms: Option<u64>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct NamesPage {
    /// `next` of the previous page.
    after: Option<String>,
}

/// The new version of a named set.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewFilesVersion {
    /// Its content.
    set: FilesRef,
}

/// The version to restore.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct FilesRollback {
    /// Default: the one before the newest.
    version: Option<u32>,
}

async fn upload(
    asked: RequestContext,
    (sent, Query(query)): (UploadBody, Query<UploadQuery>),
) -> Answer<Created<FileSet>> {
    let UploadBody { body, file, remove } = sent;
    // A token that may not upload is refused before the body is read.
    ask(&asked, FilesRequest::Missing(Vec::new())).await?;
    query.name.as_deref().map(check_files_name).transpose()?;
    let base = match query.base {
        Some(base) => {
            let digest = look_up(&asked, base.parse()?, false).await?.digest;
            // R68: this keeps the base during the upload. It does not matter if this node has no copy yet.
            ask(&asked, FilesRequest::Offer { digest, bytes: 0 }).await?;
            Some(asked.front().files()?.list(digest).await?)
        }
        None if remove.is_empty() => None,
        None => return Err(Problem::invalid("upload files: `remove` needs a `base`")),
    };
    let set = tar::store(&asked, Upload { body, file, base, remove }).await?;
    if let Some(name) = query.name {
        change(asked, name, FilesNameChange::Set(set.digest), None).await?;
    }
    Ok(Created(set))
}

/// R164: refuses a part of a job's files, unless `partial` asks for it.
async fn look_up(asked: &RequestContext, set: FilesRef, partial: bool) -> Answer<FileSet> {
    let found = told!(asked, FilesRequest::Info(set), FilesReply::Info);
    Ok(if partial { found } else { found.whole(PARTIAL)? })
}

async fn info(asked: RequestContext, (SetAt(set), Query(part)): (SetAt, Query<PartQuery>)) -> Answer<Found<FileSet>> {
    Ok(Found(look_up(&asked, set, part.partial).await?))
}

async fn keep(asked: RequestContext, SetAt(set): SetAt) -> Answer<Found<FileSet>> {
    ask(&asked, FilesRequest::Missing(Vec::new())).await?;
    let digest = look_up(&asked, set, false).await?.digest;
    let offered = told!(&asked, FilesRequest::Offer { digest, bytes: 0 }, FilesReply::Offered);
    let missing =
        || ErrorBody::new(ErrorCode::NotFound, format!("this node has no intact copy of the file set {digest}"));
    Ok(Found(offered.ok_or_else(|| missing().hint("Upload it again."))?))
}

async fn entries(
    asked: RequestContext,
    (SetAt(set), UnderParameter(under), Query(page)): (SetAt, UnderParameter, Query<EntriesPage>),
) -> Answer<Found<EntryPage>> {
    let query = EntriesQuery { set, under, from: page.from, limit: page.limit.unwrap_or(ENTRIES_LISTED_MAX) };
    let listed = told!(&asked, FilesRequest::Entries(query), FilesReply::Entries);
    if !page.partial {
        listed.set.whole(PARTIAL)?;
    }
    Ok(Found(listed))
}

async fn content(
    asked: RequestContext,
    (SetAt(set), wanted, Query(part)): (SetAt, DownloadRequest, Query<PartQuery>),
) -> Answer<Download> {
    let set = look_up(&asked, set, part.partial).await?;
    let sender = (asked.caller().who(), &asked.caller().via);
    Ok(download(asked.gateway(), sender, set.digest, wanted.path, &wanted.headers).await?.warned_of(set.shortfall))
}

async fn sign(
    asked: RequestContext,
    (SetAt(set), OptionalJson(url)): (SetAt, OptionalJson<NewFileUrl>),
) -> Answer<Created<FileUrl>> {
    let sign = SignFileUrl { set, path: url.path, expires_in_ms: url.expires_in_ms.unwrap_or(3_600_000) };
    Ok(Created(told!(&asked, FilesRequest::Sign(sign), FilesReply::Url)))
}

async fn names(asked: RequestContext, Query(page): Query<NamesPage>) -> Answer<Found<NamedFilesPage>> {
    let query = NamesQuery { after: page.after, read: ReadLevel::Linearizable };
    Ok(Found(told!(&asked, FilesRequest::Names(query), FilesReply::Names)))
}

async fn name(asked: RequestContext, PathName(name): PathName) -> Answer<Found<NamedFiles>> {
    Ok(Found(told!(&asked, FilesRequest::Name(name), FilesReply::Name)))
}

async fn set_name(
    asked: RequestContext,
    (PathName(name), Json(new), Key(key)): (PathName, Json<NewFilesVersion>, Key),
) -> Answer<Found<NamedFiles>> {
    ask(&asked, FilesRequest::Missing(Vec::new())).await?;
    let digest = look_up(&asked, new.set, false).await?.digest;
    change(asked, name, FilesNameChange::Set(digest), key).await
}

async fn roll_back(
    asked: RequestContext,
    (PathName(name), OptionalJson(to), Key(key)): (PathName, OptionalJson<FilesRollback>, Key),
) -> Answer<Found<NamedFiles>> {
    change(asked, name, FilesNameChange::Rollback(to.version), key).await
}

async fn remove(asked: RequestContext, (PathName(name), Key(key)): (PathName, Key)) -> Answer<Found<NamedFiles>> {
    change(asked, name, FilesNameChange::Remove, key).await
}

async fn change(
    asked: RequestContext,
    name: String,
    change: FilesNameChange,
    key: Option<String>,
) -> Answer<Found<NamedFiles>> {
    let change = ChangeFilesName { request_id: asked.front().draw_request(), name, change, idempotency_key: key };
    Ok(Found(told!(&asked, FilesRequest::ChangeName(change), FilesReply::Name)))
}

async fn status(asked: RequestContext, (): ()) -> Answer<Found<StoreStatus>> {
    Ok(Found(told!(&asked, FilesRequest::Status, FilesReply::Status)))
}
