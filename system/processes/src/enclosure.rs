//! What keeps an attempt without a sandbox from other attempts, also from those of its own user (R201, R203, R204).
//!
//! A Landlock domain hides their processes. Where the node may mount, a mount namespace hides their directories and the GPUs, and
//! has private temporary directories. Elsewhere the domain hides the first two, and `TMPDIR` names a private directory.
//!
//! This module runs in the node, and only says what the warden's child must do.

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::CString,
    io,
    path::{Path, PathBuf},
};

use crate::{
    sandbox::{Preparation, c_path, reopen},
    spec::User,
    sys::{self, Domain, Landlock, STANDARD_INPUT},
};

/// They are one directory on the disk, because files in memory would need a limit.
const TEMPORARY: [&str; 2] = ["/tmp", "/var/tmp"];
const SHARED_MEMORY: &str = "/dev/shm";
/// The name of the private temporary directory, in the attempt's layer.
const OWN_TEMPORARY: &str = "tmp";

/// What this machine offers for enclosures.
#[derive(Debug, Default)]
pub(super) struct Enclosures {
    pub(super) landlock: Option<Landlock>,
    pub(super) may_mount: bool,
    /// The directory with those of all attempts, as the node names it.
    base: PathBuf,
    /// The same without links.
    real_base: PathBuf,
    program: PathBuf,
    /// Those of [`TEMPORARY`] and [`SHARED_MEMORY`] that this machine has.
    temporary: BTreeSet<PathBuf>,
    gpus: Vec<PathBuf>,
}

/// The enclosure of one attempt.
#[derive(Debug, Clone, Copy)]
pub(super) struct Enclosure<'a> {
    pub(super) user: User,
    /// Its working directory. If its job has named one in a temporary directory of the machine, that stays visible.
    pub(super) directory: &'a Path,
    pub(super) is_named: bool,
    /// The other directories below the base that it gets.
    pub(super) others: &'a [&'a Path],
    /// A directory to create for its temporary files.
    pub(super) layer: &'a Path,
    pub(super) has_gpus: bool,
}

impl Enclosures {
    /// Tests this machine. Blocks.
    pub(super) fn test(base: &Path, program: &Path) -> Self {
        let trial = [Preparation::Unshare { with_users: false }, Preparation::UnshareIpc, in_memory(base, c"")];
        let temporary = TEMPORARY.into_iter().chain([SHARED_MEMORY]);
        Self {
            landlock: Landlock::find(),
            may_mount: sys::try_in_a_thread(&trial),
            base: base.to_owned(),
            real_base: real(base),
            program: program.to_owned(),
            temporary: temporary.filter_map(|path| Path::new(path).canonicalize().ok()).collect(),
            gpus: gpus(),
        }
    }

    /// What `TMPDIR` must be, if `/tmp` is not private.
    pub(super) fn temporary_directory(&self, layer: &Path) -> Option<PathBuf> {
        (!self.may_mount).then(|| layer.join(OWN_TEMPORARY))
    }

    /// What the warden's child does, beginning with the `passage`. A guest of the attempt repeats it.
    pub(super) fn prepare(&self, enclosure: &Enclosure<'_>, passage: Vec<Preparation>) -> Vec<Preparation> {
        let below_base = |path: &Path| Some(self.real_base.join(path.strip_prefix(&self.base).ok()?));
        let own = [enclosure.directory].into_iter().filter(|_| !enclosure.is_named);
        let own: Vec<PathBuf> = own.chain(enclosure.others.iter().copied()).filter_map(below_base).collect();
        let temporary = enclosure.layer.join(OWN_TEMPORARY);
        let gpus = if enclosure.has_gpus { &[][..] } else { &self.gpus };
        let mut preparations = vec![
            Preparation::Shared { path: c_path(enclosure.layer), mode: 0o710, group: enclosure.user.gid },
            // It is the node's and sticky, so the job can't replace the mount points in it with links.
            Preparation::Shared { path: c_path(&temporary), mode: 0o1777, group: enclosure.user.gid },
        ];
        if !self.may_mount {
            let hidden: Vec<&Path> = gpus.iter().chain([&self.real_base]).map(PathBuf::as_path).collect();
            let allowed = own.iter().chain([&temporary]).map(c_path).chain([STANDARD_INPUT.into()]).collect();
            preparations
                .extend(self.landlock.map(|landlock| Preparation::Restrict(domain(landlock, &hidden, allowed))));
            return preparations;
        }
        preparations.extend(passage.is_empty().then_some(Preparation::Unshare { with_users: false }));
        preparations.extend(passage);
        preparations.push(Preparation::UnshareIpc);
        let is_wanted = |shared: &&PathBuf| enclosure.is_named && enclosure.directory.starts_with(shared);
        for shared in self.temporary.iter().filter(|shared| !is_wanted(shared)) {
            let cover = match shared.starts_with("/dev") {
                true => in_memory(shared, c"mode=1777"),
                false => Preparation::Cover { source: c_path(&temporary), target: c_path(shared) },
            };
            let kept = [&self.real_base, &self.program].into_iter().filter(|path| path.starts_with(shared));
            preparations.extend(reopen(shared, cover, &kept.cloned().collect::<Vec<_>>()));
        }
        preparations.extend(reopen(&self.real_base, in_memory(&self.real_base, c"mode=0711"), &own));
        // Otherwise a job could name a directory below `/proc/self/cwd`, which is still the covered base.
        preparations.push(Preparation::Enter { path: c"/".into() });
        let without = |gpu: &PathBuf| Preparation::Cover { source: c"/dev/null".into(), target: c_path(gpu) };
        preparations.extend(gpus.iter().map(without));
        preparations.extend(self.landlock.map(|landlock| Preparation::Restrict(domain(landlock, &[], Vec::new()))));
        preparations
    }
}

/// Hides the directories of all attempts from the calling thread, for good, if this kernel can.
pub(super) fn hide_from_this_thread(base: &Path) -> io::Result<()> {
    let Some(landlock) = Landlock::find() else { return Ok(()) };
    rustix::thread::set_no_new_privs(true)?;
    Ok(domain(landlock, &[&real(base)], Vec::new()).enter()?)
}

fn domain(landlock: Landlock, hidden: &[&Path], allowed: Vec<CString>) -> Domain {
    let mut above_hidden: BTreeMap<CString, Vec<CString>> = BTreeMap::new();
    for path in hidden.iter().flat_map(|path| path.ancestors()) {
        if let Some((directory, name)) = path.parent().zip(path.file_name()) {
            above_hidden.entry(c_path(directory)).or_default().push(c_path(name));
        }
    }
    Domain { landlock, above_hidden: above_hidden.into_iter().collect(), allowed }
}

fn in_memory(target: &Path, options: &std::ffi::CStr) -> Preparation {
    Preparation::Mount { kind: c"tmpfs".into(), target: c_path(target), options: options.into() }
}

fn real(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

/// The devices without which nothing runs on a GPU: one for each of NVIDIA's, and one for all of AMD's.
fn gpus() -> Vec<PathBuf> {
    let is_numbered = |name: &str| name.strip_prefix("nvidia").is_some_and(|number| number.parse::<u32>().is_ok());
    let devices = std::fs::read_dir("/dev").into_iter().flatten().flatten();
    let gpus =
        devices.filter(|device| device.file_name().to_str().is_some_and(|name| name == "kfd" || is_numbered(name)));
    gpus.map(|device| device.path()).collect()
}
