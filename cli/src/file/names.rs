//! `quorla file put`, `remove` and `rollback`: the commands that change the cluster's file sets.

use clap::Args;
use quorla_client::{
    ChangeFilesName, Client, Error, FilesNameChange, FilesRequest, FilesVersion, NamedFiles, Request, check_files_name,
};
use serde_json::json;

use super::send::{FileFlags, Sender};
use super::source::{self, Source};
use super::{PARTIAL_HELP, extent};
use crate::dry_run::DryRun;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::number::between;
use crate::output::{Document, Output, Table, json, printed};
use crate::session::Session;

pub(super) const PUT_EXAMPLES: &str = "Examples:\n  quorla file put ./etc --name config\n  \
    quorla job run --files . --files etc=config -- ./check.sh\n  \
    quorla file put job:last --name model                 keep what a job has saved\n  \
    quorla file put . data=/srv/input.csv --dry-run\n\n\
    Only content that the cluster lacks is sent, so an interrupted upload continues when you repeat it. Each put with other \
    content adds a version to the name, and the last 10 are kept. A set without a name expires after an hour, unless a job \
    uses it.\n\n\
    .git, .env*, credentials, and files that git or .quorlaignore excludes are skipped. A line !NAME in .quorlaignore sends \
    NAME anyway.\n\n\
    If the output is not a terminal and no format was chosen, it is only the digest.";

#[derive(Debug, Args)]
pub(crate) struct Put {
    /// Directory, file, named set or job:JOB; NAME= puts it into a subdirectory. Several sources are merged into one
    /// set; in a conflict, the last one wins
    #[arg(required = true, value_name = "[NAME=]DIR", value_parser = source::parser())]
    sources: Vec<Source>,
    /// Keep the set under this name, as its newest version
    #[arg(short, long, value_name = "SET_NAME", value_parser = name)]
    name: Option<String>,
    /// Also upload .git, .env*, credentials, and files that git or .quorlaignore excludes
    #[arg(long)]
    no_ignore: bool,
    #[arg(long, help = PARTIAL_HELP)]
    partial: bool,
    /// List the local files that would be part of the set, and send nothing
    #[arg(long)]
    dry_run: bool,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct SetNameArguments {
    /// Name of the set
    #[arg(value_name = "SET_NAME", value_parser = name)]
    name: String,
    /// Show what would change, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Rollback {
    #[command(flatten)]
    named: SetNameArguments,
    /// Version to go back to [default: the one before the newest]
    #[arg(id = "to", value_name = "VERSION", value_parser = between(1, u32::MAX))]
    to: Option<u32>,
}

fn name(text: &str) -> Result<String, String> {
    check_files_name(text).map(|()| text.to_owned()).map_err(|error| error.message)
}

pub(super) async fn put(arguments: Put, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Put { sources, name, no_ignore, partial, dry_run, idempotency_key } = arguments;
    let files = FileFlags::new(sources, no_ignore, partial);
    if dry_run {
        if let Some(name) = &name {
            // The files have no digest in the cluster yet, and all changes of a name need the same permission.
            check(&session.connect().await?.client, name, FilesNameChange::Remove).await?;
        }
        let list = files.local_list(output).await?;
        let entries: Vec<_> = list.entries().iter().collect();
        output.document(&super::show::entries(&entries, output))?;
        output.say(format!("quorla: {}; nothing was sent", extent(entries.len(), list.bytes())));
        return Ok(Exit::OK);
    }
    let connected = session.connect().await?;
    let digest = files.joined(Sender::new(&connected, output)).await?;
    let client = &connected.client;
    let document = if let Some(name) = name {
        let named = client.change_files_name(&name, FilesNameChange::Set(digest), idempotency_key).await?;
        let version = newest(&named)?;
        output.say(format!(
            "quorla: these files are version {} of {name} (profile {})",
            version.version, connected.profile
        ));
        shown(&name, version)
    } else {
        let set = client.file_set(digest.into()).await?;
        Document { json: json(&set), table: super::show::set_table(&set), ids: vec![digest.to_string()] }
    };
    printed(&output.of_submitted(), &document, Exit::OK)
}

pub(super) async fn remove(arguments: SetNameArguments, session: &Session, output: &Output) -> Result<Document, Fault> {
    let SetNameArguments { name, dry_run, idempotency_key } = arguments;
    let connected = session.connect().await?;
    let (named, is) = if dry_run {
        check(&connected.client, &name, FilesNameChange::Remove).await?;
        (connected.client.files_name(&name).await?, "would be")
    } else {
        (connected.client.change_files_name(&name, FilesNameChange::Remove, idempotency_key).await?, "is")
    };
    output.say(format!("quorla: the name {name} {is} removed, with all its versions (profile {})", connected.profile));
    Ok(shown(&name, newest(&named)?))
}

pub(super) async fn rollback(arguments: Rollback, session: &Session, output: &Output) -> Result<Document, Fault> {
    let Rollback { named: SetNameArguments { name, dry_run, idempotency_key }, to } = arguments;
    let connected = session.connect().await?;
    let client = &connected.client;
    let profile = &connected.profile;
    if !dry_run {
        let named = client.change_files_name(&name, FilesNameChange::Rollback(to), idempotency_key).await?;
        let version = newest(&named)?;
        let from = version.rollback_to.or(to).unwrap_or(version.version);
        output.say(format!("quorla: {name} has the files of version {from} again (profile {profile})"));
        return Ok(shown(&name, version));
    }
    check(client, &name, FilesNameChange::Rollback(to)).await?;
    let versions = client.files_name(&name).await?.versions;
    let found = to.map_or(versions.get(1), |to| versions.iter().find(|version| version.version == to));
    let Some(version) = found else {
        return Err(Fault::new(Exit::NOT_FOUND, "not_found", format!("roll back {name}: it has no such version"))
            .hint(format!("See its versions: quorla file info {name}")));
    };
    output.say(format!("quorla: {name} would have the files of version {} again (profile {profile})", version.version));
    Ok(shown(&name, version))
}

/// Refuses a dry run if the change would be refused.
pub(crate) async fn check(client: &Client, name: &str, change: FilesNameChange) -> Result<(), Error> {
    let change =
        ChangeFilesName { request_id: client.draw_request_id(), name: name.to_owned(), change, idempotency_key: None };
    DryRun::of(client, &Request::Files(FilesRequest::ChangeName(change))).await?.covers_files_name(name)
}

pub(crate) fn newest(named: &NamedFiles) -> Result<&FilesVersion, Error> {
    named.versions.first().ok_or(Error::ForeignReply { attempted: "look up a named file set" })
}

fn shown(name: &str, version: &FilesVersion) -> Document {
    let mut table = Table::pairs();
    table.pair("name", name);
    table.pair("version", version.version);
    table.pair("digest", version.digest);
    table.pair("content", extent(version.entries, version.bytes));
    let mut fields = json(version);
    fields["name"] = json!(name);
    Document { json: fields, table, ids: vec![version.digest.to_string()] }
}
