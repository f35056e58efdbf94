//! `quorla file get`: downloads as `cp -r` copies, but overwrites nothing unless it is told to.

use std::io::{BufWriter, ErrorKind, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use quorla_client::files::{self, Entry, Links, List, Root, SetPath, Source, compare, to_tar};
use quorla_client::{Client, Error, Files, FilesDigest, REMOVED_PATH, Saved, Transfer};
use serde_json::json;

use super::bar::showing;
use super::{SetPathArguments, extent, find_usable, not_in_set, path_in_set};
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table};
use crate::session::Session;
use crate::stop::Stop;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla file get last out/model.bin             writes ./model.bin\n  \
    quorla file get last out                       writes the directory ./out\n  \
    quorla file get config@3 --to /etc/shop        writes all files of the set into that directory\n  \
    quorla file get last report.md --to - | less\n  quorla file get last --to - | tar -t\n\n\
    Files that are here already and equal are not downloaded again, so an interrupted download continues with the next file. \
    If one differs, nothing is written without --force. Other files in the directory stay.\n\n\
    The files of an array are those of all its tasks, also after a retry. A step of a run is RUN/STEP, such as last/extract.";

/// How long an interrupted download may take to remove its incomplete file.
const CLEAN_UP_MAX: Duration = Duration::from_secs(2);

/// Maximum number of existing files that an error names.
const NAMED_MAX: usize = 10;

#[derive(Debug, Args)]
pub(crate) struct Get {
    #[command(flatten)]
    within: SetPathArguments,
    /// Where to write; - is standard output, where a directory is a tar archive [default: the last component of the
    /// path, in the current directory]
    #[arg(long, value_name = "PATH")]
    to: Option<PathBuf>,
    /// Overwrite local files that differ
    #[arg(short, long)]
    force: bool,
}

/// What to download.
#[derive(Debug)]
enum DownloadSelection {
    File(Entry),
    /// The content of a directory.
    Directory(List),
}

pub(super) async fn run(arguments: Get, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Get { within, to, force } = arguments;
    let path = path_in_set(within.path.as_deref())?;
    let connected = session.connect().await?;
    let set = find_usable(&connected, &within.set, within.partial, output).await?;
    let list = connected.client.file_list(set.digest).await?;
    let is_workspace = list.has_attributes() || list.check_links().is_err();
    let links = if is_workspace { Links::Any } else { Links::Inside };
    let wanted = match &path {
        None => DownloadSelection::Directory(list),
        Some(path) => select(&list, path).ok_or_else(|| not_in_set(&within.set, path))?,
    };
    if let (Some(path), DownloadSelection::Directory(list)) = (&path, &wanted)
        && !is_workspace
        && to.as_deref() != Some(Path::new("-"))
        && let Err(files::Error::Link { path: link, target, .. }) = list.check_links()
    {
        let message = format!("download files: the link \"{link}\" to \"{target}\" leads out of \"{path}\"");
        return Err(Fault::new(Exit::USAGE, "invalid_request", message)
            .hint("Download a directory further up, or get a tar archive with --to -."));
    }
    let download = Download { client: &connected.client, digest: set.digest, links, output };
    if to.as_deref() == Some(Path::new("-")) {
        return download.print(wanted).await.map(|()| Exit::OK);
    }
    let is_place_chosen = to.is_some();
    let DownloadPlan { directory, list, shown } = place(wanted, path.as_ref(), to).map_err(Error::from)?;
    // An earlier download may have made that link.
    if is_workspace && !is_place_chosen && directory.is_symlink() {
        return Err(Error::from(files::Error::NotDirectory(directory.to_string_lossy().into_owned())).into());
    }
    if let Err(files::Error::Link { path: link, target, .. }) = list.check_links() {
        output.say(format!("quorla: warning: some links lead out of these files, such as \"{link}\" to \"{target}\""));
    }
    let entries = list.entries().len();
    let bytes = list.bytes();
    if !force {
        refuse_to_replace(&directory, &list)?;
    }
    if !download.write_until_stopped(list, directory).await? {
        return Ok(Exit::INTERRUPTED);
    }
    let shown = shown.to_string_lossy().into_owned();
    if output.is_structured() {
        let json = json!({"digest": set.digest, "path": shown, "entries": entries, "bytes": bytes});
        output.document(&Document { json, table: Table::pairs(), ids: vec![shown] })?;
    } else {
        output.say(format!("quorla: wrote {shown} ({})", extent(entries, bytes)));
    }
    Ok(Exit::OK)
}

/// Writes what a step has saved into the current directory, and replaces what differs. Files that the step has removed are removed
/// here too, unless they have been changed.
pub(crate) async fn here(client: &Client, saved: &Saved, output: &Output) -> Result<(), Error> {
    let Some(digest) = saved.files else { return Ok(()) };
    let list = client.file_list(digest).await?;
    if let Some(removed) = saved.removed {
        let removed = List::decode(&client.read_file(&Files::from(removed).file(REMOVED_PATH)).await?)?;
        for path in files::job::remove(&Root::open(Path::new("."))?, &removed)? {
            output.say(format!("quorla: warning: the step has removed {path}, but it differs here, and stays"));
        }
    }
    Download { client, digest, links: Links::Inside, output }.write(list, ".".into(), &Transfer::default()).await
}

/// A link stands for the file or directory to which it leads.
fn select(list: &List, path: &SetPath) -> Option<DownloadSelection> {
    match list.resolve(path) {
        Some(file) if file.content().is_some() => Some(DownloadSelection::File(file.clone())),
        _ if list.is_directory(path) => Some(DownloadSelection::Directory(list.inside(path))),
        _ => list.get(path).cloned().map(DownloadSelection::File),
    }
}

/// What to write into which directory.
struct DownloadPlan {
    directory: PathBuf,
    list: List,
    /// The file or directory, for the user.
    shown: PathBuf,
}

fn place(
    wanted: DownloadSelection,
    asked: Option<&SetPath>,
    to: Option<PathBuf>,
) -> Result<DownloadPlan, files::Error> {
    let name = asked.and_then(|asked| asked.as_path().file_name()).map_or(Path::new("."), Path::new);
    let file = match wanted {
        DownloadSelection::File(file) => file,
        DownloadSelection::Directory(list) => {
            let directory = to.unwrap_or_else(|| name.to_owned());
            return Ok(DownloadPlan { shown: directory.clone(), directory, list });
        }
    };
    let shown = match to {
        Some(to) if to.is_dir() || to.as_os_str().as_encoded_bytes().ends_with(b"/") => to.join(name),
        Some(to) => to,
        None => name.to_owned(),
    };
    // A device, such as /dev/stdout or /dev/null, must not be replaced by a file.
    if shown.metadata().is_ok_and(|existing| !existing.is_file()) {
        return Err(files::Error::NotFile(shown.to_string_lossy().into_owned()));
    }
    let path = SetPath::new(shown.file_name().unwrap_or_default().as_encoded_bytes())?;
    let directory = shown.parent().filter(|parent| !parent.is_empty()).unwrap_or(Path::new(".")).to_owned();
    Ok(DownloadPlan { directory, list: List::new(vec![Entry { path, ..file }])?, shown })
}

fn refuse_to_replace(directory: &Path, list: &List) -> Result<(), Fault> {
    let root = match Root::open(directory) {
        Err(files::Error::Io { cause, .. }) if cause.kind() == ErrorKind::NotFound => return Ok(()),
        opened => opened.map_err(Error::from)?,
    };
    let different = compare(&root, list).map_err(Error::from)?.different;
    if different.is_empty() {
        return Ok(());
    }
    let message = format!("download files: these exist in {} and differ, so nothing was written", directory.display());
    let mut fault = Fault::new(Exit::CONFLICT, "file_exists", message);
    fault.details = different.iter().take(NAMED_MAX).map(SetPath::to_string).collect();
    if different.len() > NAMED_MAX {
        fault.details.push(format!("and {} more", different.len() - NAMED_MAX));
    }
    Err(fault.hint("Replace them with --force, or write elsewhere with --to PATH."))
}

struct Download<'a> {
    client: &'a Client,
    digest: FilesDigest,
    links: Links,
    output: &'a Output,
}

impl Download<'_> {
    async fn write(&self, list: List, directory: PathBuf, transfer: &Transfer) -> Result<(), Error> {
        let writing = self.client.download_list_with(self.digest, list, directory, self.links, transfer);
        showing(transfer, "files", self.output, writing).await
    }

    /// Returns whether the download finished before a signal stopped it.
    async fn write_until_stopped(&self, list: List, directory: PathBuf) -> Result<bool, Fault> {
        let mut stop = Stop::new()?;
        let transfer = Transfer::default();
        let writing = self.write(list, directory, &transfer);
        tokio::pin!(writing);
        tokio::select! {
            written = &mut writing => return Ok(written.map(|()| true)?),
            () = stop.asked() => transfer.stop(),
        }
        tokio::time::timeout(CLEAN_UP_MAX, writing).await.ok();
        Ok(false)
    }

    async fn print(&self, wanted: DownloadSelection) -> Result<(), Fault> {
        let transfer = Transfer::default();
        let stdout = BufWriter::with_capacity(64 * 1024, std::io::stdout());
        let printed = match wanted {
            DownloadSelection::File(file) if file.content().is_none() => {
                return Err(Error::from(files::Error::NotFile(file.path.to_string())).into());
            }
            DownloadSelection::File(file) => {
                self.client.copy_file(self.digest, file, stdout, &transfer).await.map(drop)
            }
            DownloadSelection::Directory(_) if std::io::stdout().is_terminal() => {
                return Err(Fault::usage(
                    "download files: a directory is printed as a tar archive, but not to a terminal",
                )
                .hint("Pipe it into `tar -x`, or redirect it to a file."));
            }
            DownloadSelection::Directory(list) => {
                let pack = move |list: &List, source: Source<'_>| to_tar(list, source, stdout);
                self.client.with_pieces(self.digest, list, &transfer, pack).await
            }
        };
        match printed {
            Err(Error::Files(files::Error::Source(cause))) if cause.kind() == ErrorKind::BrokenPipe => {
                Err(Fault::nobody_reads())
            }
            printed => Ok(printed?),
        }
    }
}
