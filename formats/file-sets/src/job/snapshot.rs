//! Makes a version of a workspace from a job's directory: with every link, and with the times and permissions of its files.
//!
//! As in a save (R104), what a set can't have is left out and named. Files that are known and unchanged are not read.

use std::collections::{BTreeMap, HashMap};
use std::io::ErrorKind;
use std::sync::Arc;

use super::directory::{JobDirectory, Node, OpenDirectory};
use super::known::{FileStatus, Known, trusted_before_ns};
use super::secrets::{self, FileToSave};
use super::{credentials, parents, some_of};
use crate::entry::{Content, Entry, Kind, NANOSECONDS};
use crate::error::Error;
use crate::list::{List, Tally};
use crate::path::SetPath;
use crate::read::FileToHash;
use crate::scan::Scan;

/// A page of a mapped file changes the file's times only with its first write after the kernel has written it back, which takes up
/// to 35 seconds by default.
const WRITE_BACK_NS: i64 = 60 * NANOSECONDS;

/// The state of the job's processes at a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Processes {
    /// They have ended.
    Ended,
    /// They may write afterwards.
    Alive,
}

/// A version of a workspace.
#[derive(Debug)]
pub struct Snapshot {
    /// The set.
    pub scan: Scan,
    /// For the next snapshot of this directory.
    pub known: Known,
    /// The pieces of the files that were not known.
    pub pieces_read: usize,
    /// Names the files that are left out because they have a secret.
    pub fault: Option<String>,
    /// What the job's user should know about the set.
    pub warnings: Vec<String>,
}

struct Walk<'a> {
    directory: &'a JobDirectory,
    known: &'a Known,
    trusted_before_ns: i64,
    entries: Vec<Entry>,
    statuses: HashMap<SetPath, FileStatus>,
    tally: Tally,
    /// The files that only the image has.
    elsewhere: BTreeMap<SetPath, (usize, SetPath)>,
    left_out: Vec<String>,
    with_secrets: Vec<SetPath>,
    pieces_read: usize,
    buffer: Vec<u8>,
    progress: &'a mut dyn FnMut(u64) -> bool,
}

/// Lists the whole directory, and hashes the files that have changed. `progress` is as for [`scan`](crate::scan()).
pub fn snapshot(
    directory: &JobDirectory,
    known: &Known,
    processes: Processes,
    progress: &mut dyn FnMut(u64) -> bool,
) -> Result<Snapshot, Error> {
    let margin_ns = if processes == Processes::Alive { WRITE_BACK_NS } else { 0 };
    let mut walk = Walk {
        directory,
        known,
        trusted_before_ns: trusted_before_ns(&directory.roots[0]).saturating_sub(margin_ns),
        entries: Vec::new(),
        statuses: HashMap::new(),
        tally: Tally::default(),
        elsewhere: BTreeMap::new(),
        left_out: Vec::new(),
        with_secrets: Vec::new(),
        pieces_read: 0,
        buffer: Vec::new(),
        progress,
    };
    walk.children(&directory.top()?)?;
    let Walk { entries, statuses, elsewhere, left_out, mut with_secrets, pieces_read, .. } = walk;
    let scan = Scan::gathered(List::new(entries)?, directory.roots.clone(), elsewhere);
    let not_saved = (!left_out.is_empty()).then(|| format!("not saved in its workspace: {}", some_of(&left_out)));
    let warnings = not_saved.into_iter().chain(credentials::warning(&scan, known.list())).collect();
    let known = Known::new(Arc::clone(scan.list()), |entry| statuses.get(&entry.path).copied());
    Ok(Snapshot { scan, known, pieces_read, fault: secrets::fault(&mut with_secrets), warnings })
}

impl Walk<'_> {
    /// The recursion is bounded, because a path that is too deep is refused.
    fn children(&mut self, parent: &OpenDirectory) -> Result<(), Error> {
        for path in self.directory.children(parent)? {
            let why = match self.add(parent, &path) {
                Err(Error::Io { cause, .. }) if cause.kind() == ErrorKind::PermissionDenied => {
                    "the job's user can't read it"
                }
                Err(Error::Path { .. }) => "the paths in it are too long or too deep",
                Err(Error::Special { what, .. }) => what,
                Err(error) => return Err(error),
                Ok(()) => continue,
            };
            self.left_out.push(format!("{path} ({why})"));
        }
        Ok(())
    }

    fn add(&mut self, parent: &OpenDirectory, path: &SetPath) -> Result<(), Error> {
        if !(self.progress)(0) {
            return Err(Error::Stopped);
        }
        let kind = match self.directory.child(parent, path)? {
            None => return Ok(()),
            Some(Node::Special(what)) => return Err(Error::Special { path: path.to_string(), what }),
            Some(Node::Link(target)) => Kind::Link(self.portable(path, target).into()),
            Some(Node::File { root, status, .. }) => {
                let Some(content) = self.content(path, root, status)? else {
                    self.with_secrets.push(path.clone());
                    return Ok(());
                };
                Kind::File(content)
            }
            Some(Node::Directory(directory)) => {
                let before = self.entries.len();
                self.children(&directory)?;
                if self.entries.len() > before {
                    return Ok(());
                }
                Kind::Directory
            }
        };
        self.tally.add(path, &kind)?;
        self.entries.push(Entry { path: path.clone(), kind });
        Ok(())
    }

    /// An absolute link into the directory becomes relative, because the next job or a download may have it elsewhere.
    fn portable(&self, link: &SetPath, target: Vec<u8>) -> Vec<u8> {
        let Some(inside) = self.directory.inside(&target) else { return target };
        let mut names: Vec<&[u8]> = parents(link).map(|_| b"..".as_slice()).collect();
        names.push(if inside.is_empty() { b".".as_slice() } else { inside.as_slice() });
        names.join(&b'/')
    }

    /// `None` if it has a secret.
    fn content(&mut self, path: &SetPath, root: usize, status: FileStatus) -> Result<Option<Content>, Error> {
        let known = self.known.content(path, status).cloned();
        if root > 0 {
            self.elsewhere.insert(path.clone(), (root, path.clone()));
        } else if known.is_some() || status.changed_ns < self.trusted_before_ns {
            self.statuses.insert(path.clone(), status);
        }
        let content = match known {
            Some(content) => Some(content),
            None => {
                let file = FileToHash::open(&self.directory.roots[root], path)?;
                let file = FileToSave { file, root, given: self.known.list().get(path) };
                let content = self.directory.content_without_secrets(&file, &mut self.buffer, self.progress)?;
                self.pieces_read += content.as_ref().map_or(0, |content| content.hashes.len());
                content
            }
        };
        Ok(content.map(|content| Content { attributes: Some(status.attributes), ..content }))
    }
}
