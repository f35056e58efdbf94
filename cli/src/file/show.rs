//! `quorla file list`, `info` and `url`: the commands that only read.

use std::ffi::OsString;

use clap::Args;
use quorla_client::amount::size;
use quorla_client::files::{Entry, Kind};
use quorla_client::words::who;
use quorla_client::{Client, EntryKind, FileEntry, FileSet, FilesRef, Payload, SignFileUrl, StoreStatus};
use quorla_definitions::value::span_ms;

use super::{PARTIAL_HELP, SetPathArguments, extent, find, find_usable, not_in_set, path_in_set};
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, date, json};
use crate::session::Session;

pub(super) const URL_EXAMPLES: &str = "Examples:\n  quorla file url last out/model.bin\n  \
    quorla file url site --expires 7d\n\n\
    The URL needs no token, so treat it like a password. It stops working when it expires, when your token ends, or when the \
    cluster no longer has the files. A file supports ranges, so `curl -C -` continues a download. A directory is a tar archive.";

#[derive(Debug, Args)]
pub(crate) struct List {
    /// A named set, a digest, or a job [default: list the named sets]
    #[arg(value_name = "SET")]
    set: Option<String>,
    /// A file or directory in the set [default: all of it]
    #[arg(value_name = "PATH_IN_SET")]
    path: Option<OsString>,
    #[arg(long, help = PARTIAL_HELP)]
    partial: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Info {
    /// A named set, a digest, or a job [default: show the storage of the cluster]
    #[arg(value_name = "SET")]
    set: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Url {
    #[command(flatten)]
    within: SetPathArguments,
    /// How long the URL works
    #[arg(long, value_parser = span_ms, default_value = "1h", value_name = "DURATION")]
    expires: u64,
}

pub(super) async fn list(arguments: List, session: &Session, output: &Output) -> Result<Document, Fault> {
    let path = path_in_set(arguments.path.as_deref())?;
    let connected = session.connect().await?;
    let Some(text) = arguments.set else { return names(&connected.client).await };
    let set = find_usable(&connected, &text, arguments.partial, output).await?;
    let list = connected.client.file_list(set.digest).await?;
    let found = match &path {
        Some(path) if list.under(path).is_empty() => return Err(not_in_set(&text, path)),
        Some(path) => list.under(path),
        None => list.entries(),
    };
    Ok(entries(&found.iter().collect::<Vec<_>>(), output))
}

pub(super) async fn info(arguments: Info, session: &Session) -> Result<Document, Fault> {
    let connected = session.connect().await?;
    let Some(text) = arguments.set else {
        return match connected.client.files_status().await.map_err(Fault::from) {
            Err(fault) if fault.exit == Exit::DENIED => {
                Err(fault.hint("The files of your team are in: quorla team info"))
            }
            status => Ok(storage(&status?)),
        };
    };
    let (reference, set) = find(&connected, &text).await?;
    let mut document = Document { json: json(&set), table: set_table(&set), ids: vec![set.digest.to_string()] };
    if let FilesRef::SavedBy(job) = reference {
        document.table.pair("saved by", job);
        document.json["job"] = json(&job);
    } else if let FilesRef::Name { name, .. } = reference {
        let named = connected.client.files_name(&name).await?;
        document.table.pair("name", &name);
        for version in &named.versions {
            let rollback = version.rollback_to.map_or_default(|to| format!(", a rollback to version {to}"));
            let content = extent(version.entries, version.bytes);
            let changed = date(version.changed_ms);
            let words = format!("{content}, {changed}, by {}{rollback}", who(&version.by));
            document.table.pair(&format!("version {}", version.version), words);
        }
        document.json["name"] = json(&name);
        document.json["versions"] = json(&named.versions);
    }
    Ok(document)
}

pub(super) async fn url(arguments: Url, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let path = path_in_set(arguments.within.path.as_deref())?;
    let connected = session.connect().await?;
    let set = find_usable(&connected, &arguments.within.set, arguments.within.partial, output).await?;
    let path = path.map_or_else(Payload::default, |path| path.as_bytes().into());
    let request = SignFileUrl { set: set.digest.into(), path, expires_in_ms: arguments.expires };
    let signed = connected.client.sign_file_url(request).await?;
    if output.is_structured() {
        output.document(&Document { json: json(&signed), table: Table::pairs(), ids: vec![signed.url] })?;
    } else {
        output.line(&signed.url)?;
        output.say(format!("quorla: anyone with this URL can download until {}", date(signed.expires_ms)));
    }
    Ok(Exit::OK)
}

pub(super) fn set_table(set: &FileSet) -> Table {
    let mut table = Table::pairs();
    table.pair("digest", set.digest);
    table.pair("content", extent(set.entries, set.bytes));
    table.pair("stored", date(set.stored_ms));
    table.maybe("warning", set.shortfall);
    table
}

/// A set may be large, so only the table or the JSON is filled.
pub(super) fn entries(entries: &[&Entry], output: &Output) -> Document {
    let mut table = Table::new(["PATH", "KIND", "SIZE"]);
    let mut views = Vec::new();
    for entry in entries {
        let content = entry.content();
        let executable = content.is_some_and(|content| content.executable);
        let (kind, words, target) = match &entry.kind {
            Kind::File(_) => (EntryKind::File, if executable { "executable" } else { "file" }.to_owned(), None),
            Kind::Directory => (EntryKind::Directory, "directory".to_owned(), None),
            Kind::Link(target) => {
                let words = format!("link to {}", String::from_utf8_lossy(target).escape_debug());
                (EntryKind::Link, words, Some(Payload::from(&**target)))
            }
        };
        if output.prints_table() {
            table.row([entry.path.to_string(), words, content.map_or_default(|content| size(content.bytes))]);
            continue;
        }
        let path = entry.path.as_bytes().into();
        let content = content.map(|content| content.digest());
        views.push(FileEntry { path, kind, bytes: entry.bytes(), executable, target, content });
    }
    Document { json: json(&views), table, ids: entries.iter().map(|entry| entry.path.to_string()).collect() }
}

async fn names(client: &Client) -> Result<Document, Fault> {
    let mut page = client.files_names(None).await?;
    let mut names = page.names;
    while page.next.is_some() {
        page = client.files_names(page.next).await?;
        names.append(&mut page.names);
    }
    let mut table = Table::new(["NAME", "VERSION", "FILES", "SIZE", "CHANGED", "BY"]);
    for named in &names {
        let Some(newest) = named.versions.first() else { continue };
        table.row([
            named.name.clone(),
            newest.version.to_string(),
            newest.entries.to_string(),
            size(newest.bytes),
            date(newest.changed_ms),
            who(&newest.by),
        ]);
    }
    Ok(Document { json: json(&names), table, ids: names.into_iter().map(|named| named.name).collect() })
}

fn storage(status: &StoreStatus) -> Document {
    let mut table = Table::pairs();
    table.pair("stored in", status.target.as_deref().unwrap_or("the voters' data directories"));
    table.pair("sets", status.sets);
    table.pair("size", format!("{} of {}", size(status.bytes), size(status.bytes_max)));
    table.pair("saved output", size(status.output_bytes));
    table.maybe("lost sets", status.sets_lost.filter(|sets| *sets > 0));
    let voters = status.voters.iter().map(|voter| ("voter", voter));
    for (role, voter) in voters.chain(status.learners.iter().map(|learner| ("learner", learner))) {
        let copies = match voter.sets_missing {
            None => "no answer".to_owned(),
            Some(0) => "has all sets".to_owned(),
            Some(missing) => format!("sets that it lacks: {missing}"),
        };
        let disk = voter.disk_bytes.map_or_default(|bytes| format!(", {} on disk", size(bytes)));
        let checked = voter.checked_ms.map_or_default(|ms| format!(", checked {}", date(ms)));
        // The only voter has all last copies, which needs no warning.
        let last = voter.last_copies.filter(|sets| *sets > 0 && status.voters.len() + status.learners.len() > 1);
        let last = last.map_or_default(|sets| format!(", last copies: {sets}"));
        table.pair(&format!("{role} {}", voter.node), format!("{copies}{last}{disk}{checked}"));
    }
    Document { json: json(status), table, ids: Vec::new() }
}
