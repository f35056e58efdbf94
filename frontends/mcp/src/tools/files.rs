//! The tool `files`: lists named sets and the files of a set, and reads a file in portions.

use quorla_client::files::SetPath;
use quorla_client::{
    EntriesQuery, EntryKind, EntryPage, ErrorBody, FileRange, FilesDigest, FilesRef, FilesReply, FilesRequest,
    NamesQuery, Reply, Request,
};
use serde_json::{Value, json};

use super::{CURSOR, Call, Effect, Outcome, Tool};
use crate::arguments::{Kind, optional};
use crate::caller::{Caller, READ, ask, invalid};
use crate::data::{self, Report};

/// Rows of one result.
const LISTED_MAX: u32 = 50;
/// The size of a portion after escaping. It is below the bound of a result, so that nothing before the cursor is cut.
const PORTION_BYTES: usize = data::BYTES_MAX / 2;
const MORE: &str = " There is more: pass `next` as cursor.";

pub(super) const FILES: Tool = Tool {
    name: "files",
    description: "List the files of a job or file set, or read one as text, 12 KB a call. Without both, list the named sets.",
    effect: Effect::Reads,
    parameters: &[
        optional("job", Kind::Text, "Id, unique prefix of an id, or name"),
        optional("set", Kind::Text, "Digest, NAME or NAME@VERSION"),
        optional("path", Kind::Text, "A file to read, or a directory to list"),
        optional("partial", Kind::Flag, ""),
        CURSOR,
    ],
    perform: |call| Box::pin(files(call)),
};

async fn files(call: &Call<'_>) -> Outcome {
    let Call { caller, arguments, .. } = call;
    if ["job", "set", "path"].iter().all(|name| arguments.value(name).is_null()) {
        return names(caller, arguments.text("cursor")).await;
    }
    let source = arguments.one_of(&["job", "set"])?;
    // A cursor has the digest, because a name can mean another set by the next call.
    let (set, position) = match arguments.text("cursor") {
        Some(cursor) => read_cursor(&cursor).ok_or_else(|| invalid("`cursor` must be `next` of an earlier result"))?,
        None if source == "job" => (FilesRef::SavedBy(caller.resolve(arguments.required("job"), false).await?), 0),
        None => (arguments.required("set").parse::<FilesRef>()?, 0),
    };
    let path =
        SetPath::parse(arguments.text("path").unwrap_or_default()).map_err(|error| invalid(error.to_string()))?;
    let path = path.as_ref().map_or(&[][..], SetPath::as_bytes);
    let first = entries(caller, set, path, 0).await?;
    if !arguments.flag("partial") {
        first.set.whole("the argument `partial`")?;
    }
    let digest = first.set.digest;
    let mut report = match &first.entries[..] {
        [entry] if entry.path.as_bytes() == path && entry.kind != EntryKind::Directory => {
            read(caller, digest, path, position).await?
        }
        _ if position == 0 => listing(&first),
        _ => listing(&entries(caller, digest.into(), path, u32::try_from(position).unwrap_or(u32::MAX)).await?),
    };
    if let Some(shortfall) = first.set.shortfall {
        report.data["warning"] = json!(shortfall.to_string());
    }
    Ok(report.result())
}

fn read_cursor(cursor: &str) -> Option<(FilesRef, u64)> {
    let (digest, position) = cursor.split_once(':')?;
    Some((FilesRef::Digest(digest.parse().ok()?), position.parse().ok()?))
}

async fn entries(caller: &Caller, set: FilesRef, under: &[u8], from: u32) -> Result<EntryPage, ErrorBody> {
    let request =
        Request::Files(FilesRequest::Entries(EntriesQuery { set, under: under.into(), from, limit: LISTED_MAX }));
    Ok(ask!(caller, request, Reply::Files(FilesReply::Entries(page)) => page))
}

fn listing(page: &EntryPage) -> Report {
    let rows = page.entries.iter().map(|entry| match entry.kind {
        EntryKind::File => json!({"path": entry.path, "bytes": entry.bytes}),
        kind => json!({"path": entry.path, "kind": kind, "target": entry.target}),
    });
    let next = page.next.map(|next| format!("{}:{next}", page.set.digest));
    let more = if next.is_some() { MORE } else { "" };
    let data = json!({"set": page.set.digest, "files": rows.collect::<Value>(), "next": next});
    Report::new(format!("The whole set has {} files with {} bytes.{more}", page.set.entries, page.set.bytes), data)
}

async fn read(caller: &Caller, digest: FilesDigest, path: &[u8], offset: u64) -> Result<Report, ErrorBody> {
    let bytes_max = u32::try_from(PORTION_BYTES).expect("a portion is small");
    let request = Request::Files(FilesRequest::ReadFile(FileRange { digest, path: path.into(), offset, bytes_max }));
    let part = ask!(caller, request, Reply::Files(FilesReply::Part(part)) => part);
    let total = part.total_bytes;
    let text = portion(part.bytes.as_bytes());
    if text.is_empty() && !part.bytes.is_empty() {
        let sentence = format!("The file has {total} bytes, and is not text at byte {offset}. A job can convert it.");
        return Ok(Report { sentence, data: json!({"set": digest}), is_error: true });
    }
    let end = offset + text.len() as u64;
    let next = (end < total).then(|| format!("{digest}:{end}"));
    let more = if next.is_some() { MORE } else { "" };
    Ok(Report::new(format!("Bytes {offset} to {end} of {total}.{more}"), json!({"text": text, "next": next})))
}

/// The text at the beginning of some bytes, as much as fits into a result.
fn portion(bytes: &[u8]) -> &str {
    let valid = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    let mut text = valid.split('\0').next().unwrap_or_default();
    while data::escaped(&json!(text)).len() > PORTION_BYTES {
        text = &text[..text.floor_char_boundary(text.len() * 7 / 8)];
    }
    text
}

async fn names(caller: &Caller, after: Option<String>) -> Outcome {
    let request = Request::Files(FilesRequest::Names(NamesQuery { after, read: READ }));
    let mut page = ask!(caller, request, Reply::Files(FilesReply::Names(page)) => page);
    if page.names.len() > LISTED_MAX as usize {
        page.names.truncate(LISTED_MAX as usize);
        page.next = page.names.last().map(|last| last.name.clone());
    }
    let rows = page.names.iter().filter_map(|named| {
        let newest = named.versions.first()?;
        Some(json!({
            "name": named.name, "version": newest.version, "files": newest.entries, "bytes": newest.bytes,
            "changed_ms": newest.changed_ms,
        }))
    });
    let more = if page.next.is_some() { MORE } else { "" };
    let data = json!({"sets": rows.collect::<Value>(), "next": page.next});
    Ok(Report::new(format!("Named file sets: {}.{more}", page.names.len()), data).result())
}
