//! A job's directory as the job has seen it. In the `WORKDIR` of an image, that is an overlay, whose mount is gone by now.
//!
//! R71: the kernel follows no link here. Links are read and followed name by name, and never out of the directory.

use std::collections::BTreeSet;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;

use rustix::fs::{AtFlags, Dir, FileType, Mode, fgetxattr, openat, readlinkat, statat};
use rustix::io::Errno;

use super::known::FileStatus;
use super::secrets::Secrets;
use crate::error::Error;
use crate::path::{SetPath, components};
use crate::root::{DIRECTORY, Root};
use crate::walk::{file_type, is_whiteout, unreadable};

/// As many links as Linux follows for one path.
const LINKS_FOLLOWED_MAX: usize = 40;
/// An overlay marks a directory that was removed and made again with one of these, depending on who has mounted it.
const OPAQUE: [&str; 2] = ["trusted.overlay.opaque", "user.overlay.opaque"];

/// Reads a job's directory as the job saw it, and follows no link out of it.
#[derive(Debug)]
pub struct JobDirectory {
    /// What the job has written, and then the image's files.
    pub(super) roots: Vec<Root>,
    /// Directories in which the image's files are hidden.
    opaque: BTreeSet<SetPath>,
    /// The absolute paths under which the job knows it.
    places: Vec<PathBuf>,
    pub(super) secrets: Option<Arc<dyn Secrets>>,
}

/// What is at a path.
pub(super) enum Node {
    File {
        /// Its position in [`JobDirectory::roots`].
        root: usize,
        bytes: u64,
        status: FileStatus,
    },
    Link(Vec<u8>),
    Directory(OpenDirectory),
    /// With an article, such as "a socket".
    Special(&'static str),
}

/// A directory, opened in each root that adds to it.
#[derive(Clone)]
pub(super) struct OpenDirectory {
    pub(super) path: Option<SetPath>,
    parts: Rc<Vec<(usize, OwnedFd)>>,
}

/// Where a path leads.
pub(super) enum Destination {
    /// To this node, whose path has no links.
    Node(Option<SetPath>, Node),
    Nothing,
    Outside,
    Loop,
}

/// How a path has led to its destination.
#[derive(Default)]
pub(super) struct Way {
    pub(super) links: Vec<SetPath>,
    /// Whether one of the links is absolute.
    pub(super) is_absolute: bool,
    /// Directories that it has left with `..`.
    pub(super) left: Vec<SetPath>,
    /// The absolute target that has led out of the directory.
    pub(super) outside: Option<Vec<u8>>,
}

impl JobDirectory {
    /// The directory `own`, which the job knows as one of `places`.
    #[must_use]
    pub fn new(own: Root, places: Vec<PathBuf>) -> Self {
        Self { roots: vec![own], opaque: BTreeSet::new(), places, secrets: None }
    }

    /// Keeps the files in which the job has written one of these out of what is saved.
    #[must_use]
    pub fn with_secrets(self, secrets: Option<Arc<dyn Secrets>>) -> Self {
        Self { secrets, ..self }
    }

    /// Adds the files of an image, over which the directory was mounted. Call it with the rights of the overlay's mounter, which
    /// alone can read its marks.
    pub fn over(mut self, image: Root) -> Result<Self, Error> {
        self.roots.push(image);
        self.find_opaque(&self.top()?)?;
        Ok(self)
    }

    pub(super) fn top(&self) -> Result<OpenDirectory, Error> {
        let open = |(position, root): (usize, &Root)| match root.directory(None) {
            Ok(directory) => Ok((position, directory)),
            Err(errno) => Err(root.failed("list", None, errno)),
        };
        let parts = self.roots.iter().enumerate().map(open).collect::<Result<_, Error>>()?;
        Ok(OpenDirectory { path: None, parts: Rc::new(parts) })
    }

    /// The paths that may exist in a directory.
    pub(super) fn children(&self, directory: &OpenDirectory) -> Result<BTreeSet<SetPath>, Error> {
        let mut children = BTreeSet::new();
        for (_, part) in directory.parts.iter() {
            children.extend(paths_in(&self.roots[0], part, directory.path.as_ref())?);
        }
        Ok(children)
    }

    /// What is at `path`, which is directly in `parent`.
    pub(super) fn child(&self, parent: &OpenDirectory, path: &SetPath) -> Result<Option<Node>, Error> {
        let failed = |errno: Errno| unreadable(&self.roots[0], path, errno);
        let mut parts = Vec::new();
        for (root, part) in parent.parts.iter() {
            let stat = match statat(part, path.name(), AtFlags::SYMLINK_NOFOLLOW) {
                Err(Errno::NOENT) => continue,
                stat => stat.map_err(failed)?,
            };
            let node = match file_type(&stat) {
                FileType::Directory => {
                    parts.push((*root, openat(part, path.name(), DIRECTORY, Mode::empty()).map_err(failed)?));
                    if self.opaque.contains(path) {
                        break;
                    }
                    continue;
                }
                _ if is_whiteout(&stat) || !parts.is_empty() => break,
                FileType::RegularFile => {
                    Node::File { root: *root, bytes: stat.st_size.cast_unsigned(), status: FileStatus::of(&stat) }
                }
                FileType::Symlink => {
                    Node::Link(readlinkat(part, path.name(), Vec::new()).map_err(failed)?.into_bytes())
                }
                FileType::Fifo => Node::Special("a named pipe"),
                FileType::Socket => Node::Special("a socket"),
                FileType::CharacterDevice | FileType::BlockDevice | FileType::Unknown => Node::Special("a device"),
            };
            return Ok(Some(node));
        }
        let directory = OpenDirectory { path: Some(path.clone()), parts: Rc::new(parts) };
        Ok((!directory.parts.is_empty()).then_some(Node::Directory(directory)))
    }

    /// Follows a path as the kernel would have for the job.
    pub(super) fn follow(&self, path: &SetPath) -> Result<(Destination, Way), Error> {
        let mut way = Way::default();
        let mut here = self.top()?;
        let mut above: Vec<OpenDirectory> = Vec::new();
        let mut ahead: Vec<Vec<u8>> = components(path.as_bytes()).rev().map(<[u8]>::to_vec).collect();
        while let Some(name) = ahead.pop() {
            if name.is_empty() || name == b"." {
                continue;
            }
            if name == b".." {
                let Some(parent) = above.pop() else { return Ok((Destination::Outside, way)) };
                way.left.extend(std::mem::replace(&mut here, parent).path);
                continue;
            }
            let Ok(next) = SetPath::child(here.path.as_ref(), &name) else { return Ok((Destination::Nothing, way)) };
            match self.child(&here, &next)? {
                Some(Node::Directory(directory)) => above.push(std::mem::replace(&mut here, directory)),
                Some(Node::Link(_)) if way.links.len() == LINKS_FOLLOWED_MAX => return Ok((Destination::Loop, way)),
                Some(Node::Link(mut target)) => {
                    way.links.push(next);
                    if target.starts_with(b"/") {
                        way.is_absolute = true;
                        let Some(inside) = self.inside(&target) else {
                            return Ok((Destination::Outside, Way { outside: Some(target), ..way }));
                        };
                        target = inside;
                        above.clear();
                        here = self.top()?;
                    }
                    ahead.extend(components(&target).rev().map(<[u8]>::to_vec));
                }
                Some(node) if ahead.is_empty() => return Ok((Destination::Node(Some(next), node), way)),
                Some(_) | None => return Ok((Destination::Nothing, way)),
            }
        }
        Ok((Destination::Node(here.path.clone(), Node::Directory(here)), way))
    }

    /// An absolute path as seen from this directory, if it begins with that.
    pub(super) fn inside(&self, absolute: &[u8]) -> Option<Vec<u8>> {
        let absolute = Path::new(std::ffi::OsStr::from_bytes(absolute));
        let inside = self.places.iter().find_map(|place| absolute.strip_prefix(place).ok())?;
        Some(inside.as_os_str().as_bytes().to_vec())
    }

    /// Only directories that both roots have need a mark. The recursion is bounded, because a path that is too deep is refused.
    fn find_opaque(&mut self, directory: &OpenDirectory) -> Result<(), Error> {
        for path in self.children(directory)? {
            // An error counts only if that directory is saved, which then meets it again.
            let Ok(Some(Node::Directory(child))) = self.child(directory, &path) else { continue };
            let [(_, own), _] = child.parts.as_slice() else { continue };
            let is_marked = |name: &&str| {
                let mut value = [0_u8; 1];
                fgetxattr(own, *name, &mut value[..]).is_ok() && value == *b"y"
            };
            if OPAQUE.iter().any(is_marked) {
                self.opaque.insert(path);
            } else {
                self.find_opaque(&child)?;
            }
        }
        Ok(())
    }
}

/// The paths of the entries of an open directory, which is at `path` below `root`.
pub(super) fn paths_in(root: &Root, directory: &OwnedFd, path: Option<&SetPath>) -> Result<Vec<SetPath>, Error> {
    let failed = |errno: Errno| root.failed("list", path, errno);
    let mut paths = Vec::new();
    for found in Dir::read_from(directory).map_err(failed)? {
        let found = found.map_err(failed)?;
        let name = found.file_name().to_bytes();
        if name != b"." && name != b".." {
            paths.push(SetPath::child(path, name)?);
        }
    }
    Ok(paths)
}
