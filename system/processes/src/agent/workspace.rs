//! The directory of an attempt that starts with files, or saves some. The node makes and removes it, instead of the warden.
//!
//! R71: the node may be root. It fills a new directory before its user can enter it, and reads it only with the rights of that
//! user.

use std::{
    fs::{DirBuilder, File, Permissions},
    io,
    os::{
        fd::OwnedFd,
        unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _},
    },
    path::{Path, PathBuf},
    sync::OnceLock,
};

use rustix::{
    fs::{Gid, Mode, OFlags, Uid},
    thread::{CapabilitySet, CapabilitySets},
};

use super::{Image, directories};
use crate::{enclosure, sandbox::WORK, separation::Confinement, spec::User};

const DIRECTORY: OFlags = OFlags::RDONLY.union(OFlags::DIRECTORY).union(OFlags::CLOEXEC);

/// The directory of an attempt that starts with files, or saves some. Dropping it removes a directory that it has created,
/// in the background.
#[derive(Debug)]
pub struct Workspace {
    /// The path of the attempt's new directory.
    fresh: PathBuf,
    /// The directory that the job names instead.
    named: Option<PathBuf>,
    /// For a job with the option `workspace`: its directory, which stays after the attempt. `fresh` is then a link to it, by which
    /// its size is measured.
    lasting: Option<PathBuf>,
    user: Option<User>,
    is_sandboxed: bool,
    image: Option<Image>,
    /// Set once it has created a `HOME` beside the directory.
    home: Option<PathBuf>,
    /// Stays open, because the job can rename its directory.
    created: OnceLock<OwnedFd>,
}

impl Workspace {
    pub(super) const fn new(
        fresh: PathBuf,
        named: Option<PathBuf>,
        lasting: Option<PathBuf>,
        confinement: Confinement,
    ) -> Self {
        let Confinement { user, is_sandboxed } = confinement;
        Self { fresh, named, lasting, user, is_sandboxed, image: None, home: None, created: OnceLock::new() }
    }

    /// R210: creates an empty `HOME` beside the directory, so that what tools write there is not saved.
    ///
    /// # Errors
    /// If it can't be created.
    pub fn create_home(&mut self) -> io::Result<()> {
        let home = directories::home_beside(&self.fresh);
        DirBuilder::new().mode(0o700).create(&home)?;
        let home = self.home.insert(home);
        std::os::unix::fs::lchown(home, self.user.map(|user| user.uid), self.user.map(|user| user.gid))
    }

    /// That directory.
    #[must_use]
    pub fn home(&self) -> Option<&Path> {
        self.home.as_deref()
    }

    /// Says that the directory is mounted in this image.
    pub fn mount_in(&mut self, image: Image) {
        self.image = Some(image);
    }

    /// The directory with the files of its image that the job sees beneath its own.
    #[must_use]
    pub fn files_of_image(&self) -> Option<PathBuf> {
        self.image.as_ref()?.files_in_place()
    }

    /// The absolute paths under which the job knows the directory: with and without links. Blocks.
    #[must_use]
    pub fn places(&self) -> Vec<PathBuf> {
        if self.is_sandboxed {
            return vec![self.image.as_ref().map_or(WORK, Image::place).into()];
        }
        let path = self.named.as_ref().or(self.lasting.as_ref()).unwrap_or(&self.fresh);
        path.canonicalize().into_iter().chain([path.clone()]).collect()
    }

    /// The directory that it has created, for use with the node's own rights.
    ///
    /// # Errors
    /// If it has created none.
    pub fn created(&self) -> io::Result<OwnedFd> {
        self.created.get().ok_or(io::ErrorKind::NotFound)?.try_clone()
    }

    /// The directory that stays after the attempt, if its job has the option `workspace`. The caller removes it.
    #[must_use]
    pub fn lasting(&self) -> Option<&Path> {
        self.lasting.as_deref()
    }

    /// The directory with all attempts' new directories.
    #[must_use]
    pub fn base(&self) -> &Path {
        self.fresh.parent().unwrap_or(&self.fresh)
    }

    /// The user and group of the attempt, if they are not the node's.
    #[must_use]
    pub fn owner(&self) -> Option<(u32, u32)> {
        self.user.map(|user| (user.uid, user.gid))
    }

    /// The same as a value.
    pub const fn user(&self) -> Option<User> {
        self.user
    }

    /// Creates the directory, lets `fill` write into it, and gives it to its user. Does nothing if the job names a directory.
    /// A [lasting](Self::lasting) directory may exist already. Blocks.
    ///
    /// # Errors
    /// Those of `fill` and of the file system.
    pub fn create<E: From<io::Error>>(&self, fill: impl FnOnce(OwnedFd) -> Result<(), E>) -> Result<(), E> {
        if self.named.is_some() {
            return Ok(());
        }
        let opened = self.make().inspect_err(|_| directories::remove(&self.fresh))?;
        let directory = self.created.get_or_init(|| opened);
        fill(directory.try_clone()?)?;
        if let Some(User { uid, gid }) = self.user {
            rustix::fs::fchown(directory, Some(Uid::from_raw(uid)), Some(Gid::from_raw(gid)))
                .map_err(io::Error::from)?;
        }
        Ok(())
    }

    fn make(&self) -> io::Result<OwnedFd> {
        let open = |path: &Path| rustix::fs::open(path, DIRECTORY | OFlags::NOFOLLOW, Mode::empty());
        let Some(lasting) = &self.lasting else {
            rustix::fs::mkdir(&self.fresh, Mode::RWXU)?;
            return Ok(open(&self.fresh)?);
        };
        DirBuilder::new().recursive(true).mode(0o700).create(lasting)?;
        let all = lasting.parent().unwrap_or(lasting);
        std::fs::set_permissions(all, Permissions::from_mode(directories::WORK_MODE))?;
        std::os::unix::fs::symlink(lasting, &self.fresh)?;
        let directory = open(lasting)?;
        rustix::fs::fchmod(&directory, Mode::RWXU)?;
        Ok(directory)
    }

    /// A file without a name on the same disk, for the attempt's standard input. Blocks.
    ///
    /// # Errors
    /// If it can't be created.
    pub fn input_file(&self) -> io::Result<File> {
        let path = self.fresh.with_extension("input");
        let file = File::options().read(true).write(true).create_new(true).mode(0o600).open(&path)?;
        std::fs::remove_file(path)?;
        // Its user may open it again, as /dev/stdin.
        std::os::unix::fs::fchown(&file, self.user.map(|user| user.uid), None)?;
        Ok(file)
    }

    /// Calls `read` with the open directory, on a thread that has only the rights of the attempt's user. Blocks.
    ///
    /// # Errors
    /// If the directory can't be opened with these rights.
    pub fn read_as_its_user<T: Send>(&self, read: impl FnOnce(OwnedFd) -> T + Send) -> io::Result<T> {
        let open_and_read = || -> io::Result<T> {
            Ok(read(match self.created.get() {
                Some(directory) => directory.try_clone()?,
                None => rustix::fs::open(self.named.as_ref().unwrap_or(&self.fresh), DIRECTORY, Mode::empty())?,
            }))
        };
        let Some(user) = self.user else { return open_and_read() };
        let dumpable = rustix::process::dumpable_behavior()?;
        std::thread::scope(|scope| {
            let reading = std::thread::Builder::new().spawn_scoped(scope, || {
                // R201: the directory that a job names could be, or lead to, that of another job of its user.
                if self.named.is_some() && !user.is_privileged() {
                    enclosure::hide_from_this_thread(self.base())?;
                }
                limit_thread_to(user)?;
                // A change of user turns this off for the whole process, which could then not read all of /proc/self.
                let _ = rustix::process::set_dumpable_behavior(dumpable);
                open_and_read()
            });
            reading?.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }

    /// Removes the directory now, if it was created and does not last. Blocks.
    pub fn remove(mut self) {
        self.take_created().iter().for_each(|path| directories::remove(path));
    }

    fn take_created(&mut self) -> Vec<PathBuf> {
        let fresh = self.created.take().map(|_| std::mem::take(&mut self.fresh));
        fresh.into_iter().chain(self.home.take()).collect()
    }
}

impl Drop for Workspace {
    fn drop(&mut self) {
        // Without a runtime the node is ending, and its next start removes the directory.
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        for path in self.take_created() {
            drop(runtime.spawn_blocking(move || directories::remove(&path)));
        }
    }
}

/// The real ids stay the node's, so that the user can't send signals to this thread.
fn limit_thread_to(user: User) -> io::Result<()> {
    rustix::thread::set_thread_groups(&[])?;
    rustix::thread::set_thread_res_gid(None, Gid::from_raw(user.gid), None)?;
    rustix::thread::set_thread_res_uid(None, Uid::from_raw(user.uid), None)?;
    if user.uid != 0 {
        // A node that is not root, but has capabilities, would keep them.
        let sets = rustix::thread::capabilities(None)?;
        rustix::thread::set_capabilities(None, CapabilitySets { effective: CapabilitySet::empty(), ..sets })?;
    }
    Ok(())
}
