//! `quorla file`: uploads, downloads, lists and names file sets.

mod bar;
pub(crate) mod get;
pub(crate) mod names;
pub(crate) mod send;
mod show;
mod source;

use std::collections::BTreeSet;

use clap::{Args, Subcommand};
use quorla_client::files::SetPath;
use quorla_client::limits::ENTRIES_LISTED_MAX;
use quorla_client::{
    Client, EntriesQuery, Error, ErrorCode, FileSet, FilesRef, JobId, JobState, JobView, check_files_name,
};

use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Output, printed};
use crate::session::{Connected, Session};

pub(crate) const ABOUT_SETS: &str = "A file set is a directory that the cluster stores, and that never changes. Jobs start in \
    sets (--files) and make them (--save).\n\n\
    A SET is a name (config, or config@3 for a version), a digest, or a job (last, its id, a prefix of that, or its name), \
    which stands for the files that it saved. If a set and a job have the same name, the set is meant: write job:NAME for \
    the job.";

/// Marks a name as that of a job.
const JOB: &str = "job:";
/// Marks a name as that of a set.
const SET: &str = "set:";
const PARTIAL_HELP: &str = "Accept the files of a job that has not succeeded, or of only some tasks of an array";

#[derive(Debug, Subcommand)]
pub(crate) enum FileCommand {
    /// Download a file, a directory, or all files of a set or job
    #[command(after_help = get::EXAMPLES)]
    Get(get::Get),
    /// Upload a directory or a file, and optionally give it a name
    #[command(after_help = names::PUT_EXAMPLES)]
    Put(names::Put),
    /// List the named sets, or the files of one set or job
    #[command(after_help = "Examples:\n  quorla file list\n  quorla file list last\n  quorla file list config@2 nginx")]
    List(show::List),
    /// Show a set and its versions, or how much the cluster stores
    #[command(after_help = "Examples:\n  quorla file info config\n  quorla file info last -o json\n  quorla file info")]
    Info(show::Info),
    /// Print a download URL that works for anyone until it expires
    #[command(after_help = show::URL_EXAMPLES)]
    Url(show::Url),
    /// Remove a name with all its versions; jobs that use its files keep them
    #[command(after_help = "Examples:\n  quorla file remove config --dry-run\n  quorla file remove config")]
    Remove(names::SetNameArguments),
    /// Roll a named set back to the files of an earlier version, which become a new version
    #[command(after_help = "Examples:\n  quorla file rollback config\n  quorla file rollback config 3")]
    Rollback(names::Rollback),
}

/// A set, or a file or directory in it.
#[derive(Debug, Args)]
struct SetPathArguments {
    /// A named set, a digest, or a job: last, its id, a prefix of that, or its name
    #[arg(value_name = "SET")]
    set: String,
    /// A file or directory in the set [default: all of it]
    #[arg(value_name = "PATH_IN_SET")]
    path: Option<std::ffi::OsString>,
    #[arg(long, help = PARTIAL_HELP)]
    partial: bool,
}

pub(crate) async fn run(command: FileCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let document = match command {
        FileCommand::Get(arguments) => return get::run(arguments, session, output).await,
        FileCommand::Url(arguments) => return show::url(arguments, session, output).await,
        FileCommand::Put(arguments) => return names::put(arguments, session, output).await,
        FileCommand::List(arguments) => show::list(arguments, session, output).await?,
        FileCommand::Info(arguments) => show::info(arguments, session).await?,
        FileCommand::Remove(arguments) => names::remove(arguments, session, output).await?,
        FileCommand::Rollback(arguments) => names::rollback(arguments, session, output).await?,
    };
    printed(output, &document, Exit::OK)
}

/// Reads a path inside of a set. `None` is the whole set.
fn path_in_set(typed: Option<&std::ffi::OsStr>) -> Result<Option<SetPath>, Fault> {
    let parsed = SetPath::parse(typed.unwrap_or_default().as_encoded_bytes());
    parsed.map_err(|error| Fault::usage(error.to_string()).hint("Write the path as `quorla file list SET` shows it."))
}

/// Finds the set that a user means by this text, also if it is only a part of what a job should have made.
async fn find(connected: &Connected, text: &str) -> Result<(FilesRef, FileSet), Fault> {
    let client = &connected.client;
    let reference = match (text.strip_prefix(JOB), text.strip_prefix(SET)) {
        (Some(job), _) => FilesRef::SavedBy(connected.job(job).await?),
        (_, Some(set)) => set.parse().map_err(Error::from)?,
        _ if is_job(client, text).await? => match connected.job(text).await {
            Err(fault) if fault.exit == Exit::NOT_FOUND && check_files_name(text).is_ok() => {
                let message = format!("find the files {text:?}: there is no such named set, and no such job");
                return Err(Fault { message, ..fault }.hint("See what exists: quorla file list, quorla job list"));
            }
            job => FilesRef::SavedBy(job?),
        },
        _ => text.parse().map_err(Error::from)?,
    };
    let set = client.partial_file_set(reference.clone()).await?;
    Ok((reference, set))
}

/// The same, but a part is refused unless `partial` asks for it.
async fn find_usable(connected: &Connected, text: &str, partial: bool, output: &Output) -> Result<FileSet, Fault> {
    usable(text, find(connected, text).await?.1, partial, output)
}

/// R164: refuses a part of a job's files, unless `partial` asks for it.
fn usable(text: &str, set: FileSet, partial: bool, output: &Output) -> Result<FileSet, Fault> {
    if !partial {
        set.whole("--partial").map_err(Error::from)?;
    }
    if let Some(shortfall) = set.shortfall {
        output.say(format!("quorla: {text}: {shortfall}"));
    }
    Ok(set)
}

/// The arguments with which `file get` and `file list` take what this job has saved.
pub(crate) fn set_of(job: &JobView) -> String {
    let flag = if job.state == JobState::Succeeded { "" } else { " --partial" };
    format!("{}{flag}", job.id.short())
}

/// For completion: the files and directories of a set that are next to or below this partial path.
pub(crate) async fn paths_like(connected: &Connected, set: &str, typed: &str) -> Result<BTreeSet<String>, Fault> {
    let directory = &typed[..typed.rfind('/').map_or(0, |slash| slash + 1)];
    let set = find(connected, set).await?.1.digest.into();
    let query = EntriesQuery { set, under: directory.into(), from: 0, limit: ENTRIES_LISTED_MAX };
    let entries = connected.client.file_entries(query).await?.entries;
    let paths = entries.iter().filter_map(|entry| str::from_utf8(entry.path.as_bytes()).ok());
    let up_to_directory = |path: &str| {
        let end = path.strip_prefix(typed)?.find('/').map_or(path.len(), |slash| typed.len() + slash + 1);
        Some(path[..end].to_owned())
    };
    Ok(paths.filter_map(up_to_directory).collect())
}

/// Whether the text can only mean a job.
async fn is_job(client: &Client, text: &str) -> Result<bool, Error> {
    match text.parse() {
        Ok(FilesRef::Name { name, version: None }) => match client.files_name(&name).await {
            Err(Error::Refused(body)) if body.code == ErrorCode::NotFound => Ok(true),
            // A job with a list of hosts may read the sets that it was given, but not their other versions.
            Err(Error::Refused(body)) if body.code == ErrorCode::Denied => Ok(text.parse::<JobId>().is_ok()),
            named => named.map(|_| false),
        },
        Ok(_) => Ok(false),
        Err(_) => Ok(true),
    }
}

fn not_in_set(set: &str, path: &SetPath) -> Fault {
    Fault::new(Exit::NOT_FOUND, "not_found", format!("find \"{path}\" in {set}: there is no such file or directory"))
        .hint(format!("See its files: quorla file list {set}"))
}

/// For example `3 files, 1.2 MiB`.
fn extent(entries: impl TryInto<u64>, bytes: u64) -> String {
    let size = quorla_client::amount::size(bytes);
    match entries.try_into().unwrap_or(u64::MAX) {
        1 => format!("1 file, {size}"),
        entries => format!("{entries} files, {size}"),
    }
}
