//! Makes a set from the paths that a job saves (R104).
//!
//! The job's work is done, so one entry that a set can't have must not cost all others: it is left out and named. If content is
//! lost with it, that is a fault (R165). A link stays a link if its target is saved too, and is otherwise replaced by that target.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::io::ErrorKind;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use quorla_api::REMOVED_PATH;

use super::directory::{Destination, JobDirectory, Node};
use super::secrets::{self, FileToSave};
use super::{credentials, parents, some_of};
use crate::entry::{Content, Entry, Kind};
use crate::error::Error;
use crate::links::relative;
use crate::list::{List, Tally};
use crate::path::{SetPath, shown};
use crate::read::FileToHash;
use crate::scan::Scan;
use crate::times::Times;

const OUTSIDE: &str = "outside of the job's directory";
const NOWHERE: &str = "which does not exist";
/// A link to one of these, or to a file below it, leads to nothing that a job has made.
const SYSTEM_PATHS: [&str; 10] =
    ["/bin", "/dev/null", "/dev/stderr", "/dev/stdout", "/etc", "/lib", "/lib64", "/nix", "/sbin", "/usr"];
/// Marks a virtual environment of Python, whose `bin` has links to an interpreter that may be anywhere.
const VIRTUAL_ENVIRONMENT: &[u8] = b"pyvenv.cfg";

/// What a job has saved.
#[derive(Debug)]
pub struct Saving {
    /// The set.
    pub scan: Scan,
    /// The set for [`Saved::removed`](quorla_api::Saved::removed), if the job has removed files.
    pub removed: Option<Scan>,
    /// Why the set lacks content: named paths of which nothing is saved, and files in them that could not be read or have a secret.
    pub faults: Vec<String>,
    /// What the job's user should know about the set.
    pub warnings: Vec<String>,
}

struct Saver<'a> {
    directory: &'a JobDirectory,
    /// Empty for the whole directory.
    named: &'a [SetPath],
    /// Files have no hashes yet.
    entries: Vec<Entry>,
    tally: Tally,
    /// The root and path of each file that is not at its own path in the first root.
    elsewhere: BTreeMap<SetPath, (usize, SetPath)>,
    /// Links that are still to be decided.
    links: Vec<Link>,
    /// Directories that are saved under another path: their real path, and that one.
    copies: BTreeMap<SetPath, SetPath>,
    /// What a set can't have, and has no content of the job.
    left_out: Vec<(SetPath, String)>,
    /// What is left out although it may have content of the job.
    lost: Vec<(SetPath, String)>,
    with_secrets: Vec<SetPath>,
    /// Paths that are left out although they exist. They do not count as removed.
    unread: BTreeSet<SetPath>,
    dangling: Vec<SetPath>,
    progress: &'a mut dyn FnMut(u64) -> bool,
}

struct Link {
    /// Its path in the set.
    at: SetPath,
    /// Its path in the directory.
    real: SetPath,
    target: Vec<u8>,
}

/// Lists and hashes the `named` paths, or everything if there are none. `given` has the files that the job was given.
/// `progress` is as for [`scan`](crate::scan()).
pub fn save(
    directory: &JobDirectory,
    named: &[SetPath],
    given: &List,
    progress: &mut dyn FnMut(u64) -> bool,
) -> Result<Saving, Error> {
    let mut saver = Saver {
        directory,
        named,
        entries: Vec::new(),
        tally: Tally::default(),
        elsewhere: BTreeMap::new(),
        links: Vec::new(),
        copies: BTreeMap::new(),
        left_out: Vec::new(),
        lost: Vec::new(),
        with_secrets: Vec::new(),
        unread: BTreeSet::new(),
        dangling: Vec::new(),
        progress,
    };
    let mut faults = saver.add_named()?;
    while let Some(link) = saver.links.pop() {
        let at = link.at.clone();
        saver.decide(link).or_else(|error| saver.leave_out(at, error))?;
    }
    let times = saver.hash(given)?;
    let list = saver.take_list()?;
    let is_removed = |entry: &&Entry| saver.is_removed(entry, &list);
    let removed = List::of_checked(given.entries().iter().filter(is_removed).cloned().collect());
    let removed = match removed.entries() {
        [] => None,
        _ => Some(Scan::of_bytes(vec![(SetPath::new(REMOVED_PATH)?, removed.encode().into())])?),
    };
    faults.extend(
        with_reasons(&mut saver.lost).map(|lost| format!("these must be readable copies, or be removed: {lost}")),
    );
    faults.extend(secrets::fault(&mut saver.with_secrets));
    let mut warnings = saver.warnings();
    let scan = Scan::gathered(list, directory.roots.clone(), saver.elsewhere).with_times(&times);
    warnings.extend(credentials::warning(&scan, given));
    Ok(Saving { scan, removed, faults, warnings })
}

impl Saver<'_> {
    /// Returns why some of them are not saved.
    fn add_named(&mut self) -> Result<Vec<String>, Error> {
        if self.named.is_empty() {
            self.add(None, None, Node::Directory(self.directory.top()?))?;
        }
        let mut named = self.named.to_vec();
        named.sort();
        named.dedup();
        let mut faults = Vec::new();
        let mut missing = Vec::new();
        let mut added: Option<&SetPath> = None;
        for path in &named {
            let (destination, way) = self.directory.follow(path)?;
            let fault = match destination {
                Destination::Nothing if !way.links.contains(path) => {
                    missing.push(path.to_string());
                    continue;
                }
                Destination::Nothing => "is a link to something that does not exist".to_owned(),
                Destination::Outside => format!("leads {OUTSIDE}; save a copy"),
                Destination::Loop => "leads through a loop of links".to_owned(),
                Destination::Node(_, Node::Special(what)) => format!("is {what}"),
                Destination::Node(..) if added.is_some_and(|above| path.starts_with(above)) => continue,
                Destination::Node(real, node) => {
                    added = Some(path);
                    if way.links.is_empty() {
                        self.add(Some(path), real.as_ref(), node)?;
                    } else {
                        self.add_through_link(path)?;
                    }
                    continue;
                }
            };
            faults.push(format!("\"{path}\" {fault}"));
        }
        faults.extend((!missing.is_empty()).then(|| format!("the job has not created {}", missing.join(", "))));
        Ok(faults)
    }

    /// Adds a named path that is a link, or is beneath one.
    fn add_through_link(&mut self, path: &SetPath) -> Result<(), Error> {
        let changed = || Error::Changed(path.to_string());
        let parent = match path.parent().map(|parent| self.directory.follow(&parent)).transpose()? {
            None => self.directory.top()?,
            Some((Destination::Node(_, Node::Directory(parent)), _)) => parent,
            Some(_) => return Err(changed()),
        };
        let real = SetPath::child(parent.path.as_ref(), path.name())?;
        let node = self.directory.child(&parent, &real)?.ok_or_else(changed)?;
        if matches!(node, Node::Directory(_)) && real != *path {
            self.copies.insert(real.clone(), path.clone());
        }
        self.add(Some(path), Some(&real), node)
    }

    /// Adds what is at `real` to the set, at `at`. The recursion is bounded, because a path that is too deep is refused.
    fn add(&mut self, at: Option<&SetPath>, real: Option<&SetPath>, node: Node) -> Result<(), Error> {
        if !(self.progress)(0) {
            return Err(Error::Stopped);
        }
        match (node, at.cloned().zip(real.cloned())) {
            (Node::Directory(directory), _) => {
                let before = self.entries.len();
                for child in self.directory.children(&directory)? {
                    let place = SetPath::child(at, child.name())?;
                    let added = match self.directory.child(&directory, &child) {
                        Ok(Some(node)) => self.add(Some(&place), Some(&child), node),
                        found => found.map(drop),
                    };
                    added.or_else(|error| self.leave_out(place, error))?;
                }
                if let Some(at) = at.filter(|_| self.entries.len() == before) {
                    self.push(at.clone(), Kind::Directory)?;
                }
            }
            (Node::File { root, bytes, .. }, Some((at, real))) => {
                if root > 0 || at != real {
                    self.elsewhere.insert(at.clone(), (root, real));
                }
                self.push(at, Kind::File(Content::unread(bytes)))?;
            }
            (Node::Link(target), Some((at, real))) => {
                self.tally.add(&at, &Kind::Link(target.as_slice().into()))?;
                self.links.push(Link { at, real, target });
            }
            (Node::Special(what), Some((at, _))) => self.left_out.push((at, what.to_owned())),
            (_, None) => {}
        }
        Ok(())
    }

    /// Names a path that can't be saved. Returns the error if it is about more than this path, or if the user has named that.
    fn leave_out(&mut self, path: SetPath, error: Error) -> Result<(), Error> {
        let why = match &error {
            _ if self.named.contains(&path) => return Err(error),
            Error::Io { cause, .. } if cause.kind() == ErrorKind::PermissionDenied => "the job's user can't read it",
            Error::Path { .. } => "the paths in it are too long or too deep",
            _ => return Err(error),
        };
        self.lost.push((path.clone(), why.to_owned()));
        self.unread.insert(path);
        Ok(())
    }

    fn push(&mut self, path: SetPath, kind: Kind) -> Result<(), Error> {
        self.tally.add(&path, &kind)?;
        self.entries.push(Entry { path, kind });
        Ok(())
    }

    /// Keeps a link, points it to where its target is in the set, replaces it with its target, or leaves it out.
    fn decide(&mut self, link: Link) -> Result<(), Error> {
        let Link { at, real, target } = link;
        let (destination, way) = self.directory.follow(&real)?;
        // Whether the same target leads the same way in the set.
        let is_plain = at == real
            && !way.is_absolute
            && way.links.iter().all(|link| self.is_saved(link))
            && way.left.iter().all(|directory| self.is_saved(directory) || at.starts_with(directory));
        let why = match destination {
            Destination::Outside if way.outside.as_deref().is_some_and(is_of_system) => OUTSIDE.to_owned(),
            Destination::Outside if self.is_interpreter(&real)? => OUTSIDE.to_owned(),
            Destination::Outside => {
                self.lost.push((at, format!("a link to {}, {OUTSIDE}", shown(&target))));
                return Ok(());
            }
            Destination::Loop => "in a loop".to_owned(),
            Destination::Node(_, Node::Special(what)) => format!("which is {what}"),
            Destination::Nothing if !is_plain => NOWHERE.to_owned(),
            Destination::Nothing => {
                self.dangling.push(at.clone());
                self.entries.push(Entry { path: at, kind: Kind::Link(target.into()) });
                return Ok(());
            }
            Destination::Node(end, node) => {
                let target = match self.place_in_set(end.as_ref(), &at, &real)? {
                    Some(place) if is_plain && place == end => target,
                    Some(place) => relative(&at, place.as_ref()),
                    None => {
                        if let (Node::Directory(_), Some(end)) = (&node, &end) {
                            self.copies.insert(end.clone(), at.clone());
                        }
                        return self.add(Some(&at), end.as_ref(), node);
                    }
                };
                self.entries.push(Entry { path: at, kind: Kind::Link(target.into()) });
                return Ok(());
            }
        };
        self.left_out.push((at, format!("a link to {}, {why}", shown(&target))));
        Ok(())
    }

    /// Whether this link is in the directory `bin` of a virtual environment.
    fn is_interpreter(&self, link: &SetPath) -> Result<bool, Error> {
        let Some(programs) = link.parent().filter(|parent| parent.name() == b"bin") else { return Ok(false) };
        let mark = SetPath::child(programs.parent().as_ref(), VIRTUAL_ENVIRONMENT)?;
        Ok(matches!(self.directory.follow(&mark)?.0, Destination::Node(..)))
    }

    /// Where the set has `end`, the destination of a link. The inner `None` is the root. A link to a directory above itself is
    /// no reason to copy that. Any other directory is copied only once, so loops end.
    fn place_in_set(
        &self,
        end: Option<&SetPath>,
        at: &SetPath,
        real: &SetPath,
    ) -> Result<Option<Option<SetPath>>, Error> {
        let Some(end) = end else { return Ok(Some(None)) };
        if self.is_saved(end) || (at == real && at.starts_with(end)) {
            return Ok(Some(Some(end.clone())));
        }
        for above in std::iter::once(end.clone()).chain(parents(end)) {
            if let Some(copy) = self.copies.get(&above) {
                let place = end.relative_to(&above).map_or_else(|| Ok(copy.clone()), |rest| copy.join(&rest))?;
                return Ok(Some(Some(place)));
            }
        }
        Ok(None)
    }

    fn is_saved(&self, path: &SetPath) -> bool {
        self.named.is_empty() || self.named.iter().any(|named| path.starts_with(named))
    }

    /// Whether the job has removed an entry that it was given, or has made a directory with files in the place of a file.
    fn is_removed(&self, given: &Entry, saved: &List) -> bool {
        let path = &given.path;
        let is_gone =
            if given.kind == Kind::Directory { saved.under(path).is_empty() } else { saved.get(path).is_none() };
        is_gone
            && self.is_saved(path)
            && !std::iter::once(path.clone()).chain(parents(path)).any(|path| self.unread.contains(&path))
    }

    fn hash(&mut self, given: &List) -> Result<Times, Error> {
        let mut buffer = Vec::new();
        let mut times = Times::default();
        for mut entry in std::mem::take(&mut self.entries) {
            if let Kind::File(content) = &mut entry.kind {
                let path = &entry.path;
                let (root, real) = self.elsewhere.get(path).map_or((0, path), |(root, real)| (*root, real));
                let file = FileToHash::open(&self.directory.roots[root], real);
                let file = file.inspect(|file| times.note_file(path.clone(), &file.metadata));
                let file = file.map(|file| FileToSave { file, root, given: given.get(path) });
                match file.and_then(|file| self.directory.content_without_secrets(&file, &mut buffer, self.progress)) {
                    Ok(Some(hashed)) => *content = hashed,
                    Ok(None) => {
                        self.entries.extend(path.parent().map(|path| Entry { path, kind: Kind::Directory }));
                        self.unread.insert(path.clone());
                        self.with_secrets.push(path.clone());
                        continue;
                    }
                    Err(error) => {
                        self.entries.extend(path.parent().map(|path| Entry { path, kind: Kind::Directory }));
                        self.leave_out(entry.path, error)?;
                        continue;
                    }
                }
            }
            self.entries.push(entry);
        }
        Ok(times)
    }

    /// A link whose target does not exist can still leave the set, as `gone/../../x` does. No job could start with it.
    fn take_list(&mut self) -> Result<List, Error> {
        let mut list = List::new(std::mem::take(&mut self.entries))?;
        loop {
            let is_fit = |entry: &&Entry| !matches!(entry.kind, Kind::Link(_)) || list.follow(&entry.path).is_ok();
            let (fit, unfit): (Vec<&Entry>, Vec<&Entry>) = list.entries().iter().partition(is_fit);
            if unfit.is_empty() {
                break;
            }
            self.left_out.extend(unfit.iter().map(|link| (link.path.clone(), "a link that leaves the set".to_owned())));
            list = List::of_checked(fit.into_iter().cloned().collect());
        }
        self.dangling.retain(|link| list.get(link).is_some());
        Ok(list)
    }

    fn warnings(&mut self) -> Vec<String> {
        self.dangling.sort();
        let mut warnings = Vec::new();
        warnings.extend(with_reasons(&mut self.left_out).map(|left_out| format!("not saved: {left_out}")));
        if !self.dangling.is_empty() {
            warnings.push(format!("saved, but links to something that does not exist: {}", some_of(&self.dangling)));
        }
        warnings
    }
}

fn is_of_system(target: &[u8]) -> bool {
    SYSTEM_PATHS.iter().any(|system| Path::new(OsStr::from_bytes(target)).starts_with(system))
}

/// For example `a (a socket), b (a named pipe)`. `None` if there are no paths.
fn with_reasons(paths: &mut [(SetPath, String)]) -> Option<String> {
    paths.sort();
    let named: Vec<String> = paths.iter().map(|(path, why)| format!("{path} ({why})")).collect();
    (!named.is_empty()).then(|| some_of(&named))
}
