//! Sandboxes (R78, R80). An attempt in one has three processes:
//!
//! 1. bubblewrap, the warden's child. It makes the namespaces and mounts, and waits.
//! 2. The *init*, this program again, as process 1 of the sandbox. It passes signals on, and reports how the program ended.
//! 3. The job's program, which starts as it would outside.
//!
//! This module runs in the node, and turns a [`Sandbox`] into a [`Plan`] for the warden. Nothing that a job chooses reaches
//! bubblewrap, which runs outside: the init reads the command and the environment from a descriptor.

mod machine;
mod mounts;
mod namespaces;
pub(super) mod network;
mod passage;
mod plan;
mod wall;

use std::path::{Path, PathBuf};

use quorla_api::{Network, program::ProgramOptions};

use super::agent::{Image, directories};
use super::spec::User;
use super::warden;
use super::wire::Spawn;
use machine::Machine;
pub use network::{NODE_FETCH, SandboxNetwork};
pub(super) use passage::{ClosedDirectory, passage, reopen};
pub(super) use plan::{Plan, Preparation, c_path};
pub(super) use wall::Wall;

/// The variable that tells a program that it is in a sandbox.
pub const VARIABLE: &str = quorla_api::limits::SANDBOX_VARIABLE;
/// The first argument with which this program is started as the init.
pub const INIT: &str = "sandbox-init";
/// Where a sandbox has the cache directory.
pub const CACHE: &str = "/.quorla/cache";
/// Where it has a `HOME` that is not saved.
const HOME: &str = "/.quorla/home";
/// Where it has the job's directory, unless its image names another place.
pub(super) const WORK: &str = "/work";
/// Where it has the command `quorla`.
pub(super) const BIN: &str = "/.quorla/bin";
/// The name of its user.
pub(super) const USER_NAME: &str = "quorla";
/// The processes that it has besides those of the job.
pub(super) const OWN_PROCESSES: u32 = 2;

/// The descriptor from which the init reads what to run.
pub(super) const SPAWN_FD: i32 = 3;
/// The one to which it writes its notices.
pub(super) const NOTICES_FD: i32 = 4;
/// The one from which it is executed. So it is the warden's program, even if an upgrade has replaced the file.
const PROGRAM_FD: i32 = 5;
/// The socket on which the warden asks it to start guests.
pub(super) const GUESTS_FD: i32 = 6;
/// The first of those with the [`Plan::files`].
const FILES_FD: i32 = 7;

/// bubblewrap has this option from version 0.8 on.
const NO_NESTING: &str = "--disable-userns";

/// What a node needs to make sandboxes, and what its test has shown.
#[derive(Debug)]
pub struct Sandboxes {
    machine: Machine,
    /// Whether programs can be kept from making user namespaces, in which they would have capabilities.
    forbids_nesting: bool,
    why_no_images: Option<String>,
}

/// The sandbox of one attempt.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sandbox<'a> {
    /// `None`: the node's own user.
    pub(super) user: Option<User>,
    /// The job's directory on the node.
    pub(super) directory: &'a Path,
    /// Whether that directory belongs to another attempt, which runs.
    pub(super) is_guest: bool,
    /// A directory to create for what the program changes in its image.
    pub(super) layer: &'a Path,
    pub(super) image: Option<&'a Image>,
    pub(super) network: Network,
    /// The ports on its loopback address that the node serves.
    pub(super) ports: &'a [u16],
    pub(super) cache: Option<&'a Path>,
    /// A directory on the node that replaces the job's as `HOME`.
    pub(super) home: Option<&'a Path>,
    pub(super) has_gpus: bool,
    /// The directories of its cgroups, each with its place in the sandbox.
    pub(super) cgroups: &'a [(PathBuf, &'a Path)],
}

impl Sandboxes {
    /// Makes a sandbox without an image, and one with. Blocks.
    pub(super) fn test(hidden: &[PathBuf], directory: &Path, user: Option<User>) -> Result<Self, String> {
        let mut found = Self { machine: Machine::find(hidden)?, forbids_nesting: true, why_no_images: None };
        // What works with an image works without one, so most nodes need one trial.
        let Err(why) = found.try_with_any_version(directory, user, true) else { return Ok(found) };
        found.try_with_any_version(directory, user, false).map_err(|why| namespaces::explain(&why).unwrap_or(why))?;
        // A node that may not mount makes a user namespace for the overlay. A profile for bubblewrap alone does not allow that.
        let explained = user.is_none().then(|| namespaces::explain(&why)).flatten();
        let usual = || format!("{why}; images need Linux 5.11, and a work directory that is no overlay itself");
        found.why_no_images = Some(explained.unwrap_or_else(usual));
        Ok(found)
    }

    /// The path of bubblewrap.
    #[must_use]
    pub fn bubblewrap(&self) -> &Path {
        &self.machine.bubblewrap
    }

    /// Why they can't have images. `None` if they can.
    #[must_use]
    pub fn why_no_images(&self) -> Option<&str> {
        self.why_no_images.as_deref()
    }

    /// Tries again without [`NO_NESTING`] if bubblewrap is too old for it.
    fn try_with_any_version(&mut self, base: &Path, user: Option<User>, has_image: bool) -> Result<(), String> {
        match self.try_one(base, user, has_image) {
            Err(why) if why.contains(NO_NESTING) => {
                self.forbids_nesting = false;
                self.try_one(base, user, has_image)
            }
            tried => tried,
        }
    }

    fn try_one(&self, base: &Path, user: Option<User>, has_image: bool) -> Result<(), String> {
        let directory = directories::of_attempt(base, 0);
        let layer = directories::layer_of(base, 0);
        let image = Image::empty(&directory);
        let sandbox = Sandbox {
            user,
            directory: &directory,
            is_guest: false,
            layer: &layer,
            image: has_image.then_some(&image),
            network: Network::None,
            ports: &[],
            cache: None,
            home: None,
            has_gpus: false,
            cgroups: &[],
        };
        let remove = || [&layer, &directory].into_iter().for_each(|path| directories::remove(path));
        remove();
        let tried = warden::try_sandbox(Spawn {
            fence: 0,
            directory: directory.as_os_str().as_encoded_bytes().to_vec(),
            fresh: true,
            is_prepared: false,
            outlives_lease: false,
            arguments: Vec::new(),
            environment: Vec::new(),
            options: ProgramOptions::default(),
            user,
            passage: Vec::new(),
            sandbox: Some(Box::new(self.plan(&sandbox, WORK))),
            wall: Wall::default(),
            host: None,
        });
        remove();
        tried
    }
}

impl Sandbox<'_> {
    /// Where the program finds the job's directory.
    pub(super) fn place(&self) -> &str {
        self.image.map_or(WORK, Image::place)
    }

    /// The default of `HOME`. That of an image stays, unless it is the job's directory.
    pub(super) fn home_inside<'s>(&'s self, of_image: Option<&'s str>) -> &'s str {
        let own = if self.home.is_some() { HOME } else { self.place() };
        of_image.filter(|home| *home != self.place()).unwrap_or(own)
    }

    /// The user and group of its processes.
    fn ids(&self) -> User {
        self.user.unwrap_or_else(User::of_this_process)
    }
}

/// The lines of `/etc/passwd` and `/etc/group` for the user of a sandbox. Java and ssh take `home` from there, and ignore `HOME`.
pub(super) fn account_lines(User { uid, gid }: User, home: &str) -> [String; 2] {
    [format!("{USER_NAME}:x:{uid}:{gid}::{home}:/bin/sh\n"), format!("{USER_NAME}:x:{gid}:\n")]
}
