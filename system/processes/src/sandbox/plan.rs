//! Everything that a sandbox sees, as the arguments of bubblewrap.
//!
//! bubblewrap follows links when it creates a mount point. So each mount point is on a file system that it has made itself, or
//! is one that the node has checked when it unpacked the image.

use std::{
    ffi::{CString, OsStr},
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
};

use quorla_api::Network;
use serde::{Deserialize, Serialize};

use super::{
    BIN, CACHE, FILES_FD, HOME, INIT, NO_NESTING, PROGRAM_FD, Sandbox, Sandboxes, account_lines,
    machine::{Machine, gpu_devices},
    mounts::Mounts,
    network::{InitLink, NODE_FETCH, NODE_FETCH_SOURCE},
};
use crate::{agent::Image, spec::User, sys::Domain};

const OWN: &str = "/.quorla";
const OWN_PROGRAM: &str = "/.quorla/program";
const OWN_LIBRARIES: &str = "/.quorla/lib";
const OWN_LOADER: &str = "/.quorla/loader";
const NAMESPACES: [&str; 5] =
    ["--unshare-user", "--unshare-pid", "--unshare-ipc", "--unshare-uts", "--unshare-cgroup-try"];
/// Runtimes count processors here.
const PROCESSORS: &str = "/sys/devices/system/cpu";
/// The drivers of GPUs look for their devices here.
const DRIVERS: [&str; 5] = ["/sys/bus", "/sys/class", "/sys/dev", "/sys/devices", "/sys/module"];

/// How the warden makes one sandbox.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Plan {
    /// What its child does first, with the warden's own rights.
    pub(crate) preparations: Vec<Preparation>,
    /// bubblewrap and its arguments.
    pub(crate) command: Vec<CString>,
    /// The content of files that bubblewrap reads from descriptors.
    pub(crate) files: Vec<String>,
    /// The directory in the sandbox in which the program starts.
    pub(crate) directory: String,
    /// Whether the init gets a [link](super::network) to the node, after the descriptors of the files.
    pub(crate) has_link: bool,
    #[serde(skip)]
    pub(crate) link: InitLink,
}

/// One step that the warden's child performs with the warden's own rights, before it executes its program.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Preparation {
    /// Enters a mount namespace of its own, and possibly a user namespace, which lets an ordinary user mount.
    Unshare {
        with_users: bool,
    },
    /// Enters a namespace of its own for the shared memory and queues of System V.
    UnshareIpc,
    Write {
        path: CString,
        text: String,
    },
    /// Creates a directory. Without an owner, it is closed to all but the warden's user.
    Directory {
        path: CString,
        owner: Option<User>,
    },
    /// Creates a directory that everybody may pass through.
    Way {
        path: CString,
    },
    /// Creates a directory of the warden's user and this group, unless it exists.
    Shared {
        path: CString,
        mode: u32,
        group: u32,
    },
    /// Changes the current directory.
    Enter {
        path: CString,
    },
    /// Creates the target, and mounts the source on it. The source may be missing.
    Bind {
        source: CString,
        target: CString,
        is_directory: bool,
    },
    /// Mounts the source on a target that exists.
    Cover {
        source: CString,
        target: CString,
    },
    /// Enters a Landlock domain.
    Restrict(Domain),
    Mount {
        kind: CString,
        target: CString,
        options: CString,
    },
}

/// A plan while it is made.
struct Planner<'a> {
    machine: &'a Machine,
    sandbox: &'a Sandbox<'a>,
    mounts: Mounts,
    command: Vec<CString>,
    files: Vec<String>,
}

impl Sandboxes {
    /// The plan for a sandbox whose program starts in `directory`.
    pub(crate) fn plan(&self, sandbox: &Sandbox<'_>, directory: &str) -> Plan {
        let machine = &self.machine;
        let mounts = Mounts::new(sandbox, machine.may_mount);
        let mut planner =
            Planner { machine, sandbox, mounts, command: vec![c_path(&machine.bubblewrap)], files: Vec::new() };
        planner.add(NAMESPACES);
        planner.add(self.forbids_nesting.then_some(NO_NESTING));
        planner.add((sandbox.network != Network::Host).then_some("--unshare-net"));
        planner.add(["--cap-drop", "ALL", "--die-with-parent", "--as-pid-1"]);
        match sandbox.image {
            Some(image) => planner.show_image(image),
            None => planner.show_system(),
        }
        planner.show_kernel();
        planner.show_cgroups();
        planner.show_name_service();
        planner.show_this_program();
        planner.show_directories();
        planner.add(sandbox.image.is_none().then_some(["--remount-ro", "/"]).into_iter().flatten());
        planner.add(["--chdir", "/", "--"]);
        planner.add(loader(machine));
        planner.add([format!("/proc/self/fd/{PROGRAM_FD}").as_str(), INIT]);
        let has_link = !sandbox.ports.is_empty();
        let link = has_link.then(|| planner.next_descriptor().to_string());
        planner.add(link);
        planner.add(sandbox.ports.iter().map(ToString::to_string));
        let Planner { mounts, command, files, .. } = planner;
        let preparations = mounts.into_preparations();
        Plan { preparations, command, files, directory: directory.to_owned(), has_link, link: InitLink::default() }
    }
}

impl Planner<'_> {
    fn show_image(&mut self, image: &Image) {
        let upper = self.mounts.upper(self.sandbox.layer);
        let root = self.mounts.overlay(&[image.root()], &upper, self.sandbox.layer);
        self.mount("--bind", root, "/");
    }

    fn show_system(&mut self) {
        let machine = self.machine;
        machine.shared.iter().for_each(|path| self.mount("--ro-bind-try", path, path));
        machine.links.iter().for_each(|(path, target)| self.mount("--symlink", target, path));
        machine.hidden.iter().for_each(|path| self.add([Path::new("--tmpfs"), path]));
        self.add(["--perms", "1777", "--tmpfs", "/tmp", "--symlink", "/tmp", "/var/tmp"]);
        let [user, group] = account_lines(self.sandbox.ids(), self.sandbox.home_inside(None));
        self.create("/etc/passwd", "0644", user);
        self.create("/etc/group", "0644", group);
    }

    fn show_kernel(&mut self) {
        self.add(["--proc", "/proc", "--dev", "/dev", "--tmpfs", "/sys"]);
        if !self.sandbox.has_gpus {
            return self.mount("--ro-bind-try", PROCESSORS, PROCESSORS);
        }
        DRIVERS.into_iter().for_each(|path| self.mount("--ro-bind-try", path, path));
        gpu_devices(Path::new("/dev")).iter().for_each(|path| self.mount("--dev-bind-try", path, path));
    }

    /// They are the roots of its cgroup namespace, so programs find their limits as in a container.
    fn show_cgroups(&mut self) {
        let cgroups = self.sandbox.cgroups;
        for (directory, place) in cgroups {
            match cgroups.iter().find(|(other, _)| other == directory).filter(|(_, first)| first != place) {
                Some((_, first)) => self.mount("--symlink", first, place),
                None => {
                    let source = self.mounts.directory(directory);
                    self.mount("--ro-bind-try", source, place);
                }
            }
        }
    }

    fn show_name_service(&mut self) {
        match self.sandbox.network {
            Network::Host => {
                ["/etc/hosts", "/etc/resolv.conf"].into_iter().for_each(|path| self.mount("--ro-bind-try", path, path))
            }
            Network::None | Network::Cluster | Network::Public => {
                // Java, MPI and others look up the name of their own host when they start.
                let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
                self.create("/etc/hosts", "0644", format!("127.0.0.1 localhost {host}\n::1 localhost\n"));
            }
        }
    }

    /// This program with its own libraries, so that the init and `quorla step` run in any image.
    fn show_this_program(&mut self) {
        let machine = self.machine;
        self.add(["--tmpfs", OWN]);
        let libraries = machine.libraries.others.iter();
        let libraries = libraries.filter_map(|path| Some((path, Path::new(OWN_LIBRARIES).join(path.file_name()?))));
        let loader_file = machine.libraries.loader.iter().map(|path| (path, PathBuf::from(OWN_LOADER)));
        for (path, target) in libraries.chain(loader_file).chain([(&machine.program, PathBuf::from(OWN_PROGRAM))]) {
            let source = self.mounts.file(path);
            self.mount("--ro-bind-try", source, target);
        }
        let words: Vec<&str> = loader(machine).chain([OWN_PROGRAM]).collect();
        self.create(&format!("{BIN}/quorla"), "0755", format!("#!/bin/sh\nexec {} \"$@\"\n", words.join(" ")));
        if self.sandbox.network.has_proxy() {
            self.create(NODE_FETCH, "0644", NODE_FETCH_SOURCE.to_owned());
        }
    }

    fn show_directories(&mut self) {
        let Sandbox { directory, is_guest, layer, image, cache, .. } = *self.sandbox;
        let source = match image.and_then(Image::files_in_place) {
            None => self.mounts.directory(directory),
            // Two overlays must not write to one directory.
            Some(below) if is_guest => {
                let upper = self.mounts.upper(layer);
                self.mounts.overlay(&[directory, &below], &upper, layer)
            }
            // The program sees the image's files beside its own, and what it writes lands in the job's directory.
            Some(below) => self.mounts.overlay(&[&below], directory, layer),
        };
        self.mount("--bind", source, self.sandbox.place());
        if let Some(cache) = cache {
            let source = self.mounts.directory(cache);
            self.mount("--bind", source, CACHE);
        }
        if let Some(home) = self.sandbox.home {
            let source = self.mounts.directory(home);
            self.mount("--bind", source, HOME);
        }
    }

    fn create(&mut self, path: &str, mode: &str, content: String) {
        let descriptor = self.next_descriptor();
        self.add(["--perms", mode, "--file", &descriptor.to_string(), path]);
        self.files.push(content);
    }

    fn next_descriptor(&self) -> i32 {
        (FILES_FD..).nth(self.files.len()).expect("there are few files")
    }

    fn mount(&mut self, option: &str, source: impl AsRef<OsStr>, target: impl AsRef<OsStr>) {
        self.add([option.as_ref(), source.as_ref(), target.as_ref()]);
    }

    fn add(&mut self, words: impl IntoIterator<Item = impl AsRef<OsStr>>) {
        self.command.extend(words.into_iter().map(c_path));
    }
}

/// The words before the path of this program, which start it with its own libraries. None if it is linked statically.
fn loader(machine: &Machine) -> impl Iterator<Item = &'static str> + use<> {
    machine.libraries.loader.as_ref().map(|_| [OWN_LOADER, "--library-path", OWN_LIBRARIES]).into_iter().flatten()
}

pub(crate) fn c_path(path: impl AsRef<OsStr>) -> CString {
    CString::new(path.as_ref().as_bytes()).expect("a path has no NUL byte")
}
