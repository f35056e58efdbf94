//! What sandboxes get of their machine. It is looked up once, when the node starts.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use crate::{
    environment::PATH_DEFAULT,
    sys::{self, Libraries},
    users,
};

/// The directories of programs and libraries. On most systems, all but the first are links into it.
const SYSTEM: [&str; 7] = ["/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64", "/libx32"];
/// What programs in `/usr` need of `/etc`. None of it is secret.
const CONFIGURATION: [&str; 18] = [
    "/etc/alternatives",
    "/etc/ca-certificates/extracted",
    "/etc/crypto-policies",
    "/etc/fonts",
    "/etc/ld.so.cache",
    "/etc/localtime",
    "/etc/mime.types",
    "/etc/nsswitch.conf",
    "/etc/os-release",
    "/etc/pki/ca-trust",
    "/etc/pki/tls/cert.pem",
    "/etc/pki/tls/certs",
    "/etc/protocols",
    "/etc/services",
    "/etc/ssl/cert.pem",
    "/etc/ssl/certs",
    "/etc/ssl/openssl.cnf",
    "/etc/terminfo",
];
/// Java does not start without its directory in `/etc`, whose name has its version.
const JAVA: &str = "java";

/// The parts of this machine that sandboxes get.
#[derive(Debug)]
pub(super) struct Machine {
    pub(super) bubblewrap: PathBuf,
    /// The read-only files and directories of a sandbox without an image.
    pub(super) shared: Vec<PathBuf>,
    /// Its symbolic links, and their targets.
    pub(super) links: Vec<(PathBuf, PathBuf)>,
    /// The node's own directories among the shared ones.
    pub(super) hidden: Vec<PathBuf>,
    /// The file of this program.
    pub(super) program: PathBuf,
    /// What this program needs to run in an image that has other libraries, or none.
    pub(super) libraries: Libraries,
    /// Whether this process may mount without a user namespace.
    pub(super) may_mount: bool,
}

impl Machine {
    pub(super) fn find(own_directories: &[PathBuf]) -> Result<Self, String> {
        let bubblewrap = bubblewrap().ok_or("bubblewrap is not installed; install the package bubblewrap")?;
        let program = std::env::current_exe().map_err(|error| format!("find the file of this program: {error}"))?;
        let mut shared = Vec::new();
        let mut links = Vec::new();
        for path in SYSTEM.map(PathBuf::from) {
            match fs::read_link(&path) {
                Ok(target) => links.push((path, target)),
                Err(_) => shared.push(path),
            }
        }
        shared.extend(CONFIGURATION.map(PathBuf::from));
        shared.extend(entries_of(Path::new("/etc"), |name| name.starts_with(JAVA)));
        shared.retain(|path| path.try_exists().unwrap_or(false));
        let own = own_directories.iter().filter_map(|path| fs::canonicalize(path).ok());
        let hidden = own.filter(|own| shared.iter().any(|shared| own.starts_with(shared))).collect();
        Ok(Self {
            bubblewrap,
            shared,
            links,
            hidden,
            program,
            libraries: sys::libraries(),
            may_mount: users::may_mount(),
        })
    }
}

/// The device files of GPUs. They are looked up for each attempt, because drivers create some at their first use.
pub(super) fn gpu_devices(devices: &Path) -> Vec<PathBuf> {
    entries_of(devices, |name| name.starts_with("nvidia") || name == "kfd" || name == "dri")
}

fn entries_of(directory: &Path, is_wanted: impl Fn(&str) -> bool) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let wanted = entries.filter(|entry| entry.file_name().to_str().is_some_and(&is_wanted));
    let mut paths: Vec<PathBuf> = wanted.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

fn bubblewrap() -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let directories = std::env::split_paths(&path).chain(std::env::split_paths(PATH_DEFAULT));
    let is_program =
        |file: &PathBuf| file.metadata().is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0);
    directories.filter(|directory| directory.is_absolute()).map(|directory| directory.join("bwrap")).find(is_program)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_devices_of_gpus_are_passed_on() {
        let devices = tempfile::tempdir().unwrap();
        for name in ["nvidia0", "nvidiactl", "nvme0", "kfd", "kmsg", "dri", "sda"] {
            fs::write(devices.path().join(name), "").unwrap();
        }
        let expected = ["dri", "kfd", "nvidia0", "nvidiactl"].map(|name| devices.path().join(name));
        assert_eq!(gpu_devices(devices.path()), expected);
    }
}
