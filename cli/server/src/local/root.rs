//! The directory of a local cluster: a temporary one, or one that the user named.

use std::path::{Path, PathBuf};

use quorla_commands::fault::Fault;
use tempfile::TempDir;

/// A cluster's directory. A temporary one is removed on drop.
#[derive(Debug)]
pub(super) enum Root {
    Temporary(TempDir),
    Given(PathBuf),
}

impl Root {
    /// Uses the given directory, and creates it if necessary. With `None`, it creates a temporary one.
    pub(super) fn create(given: Option<&Path>) -> Result<Self, Fault> {
        let Some(path) = given else {
            let created = tempfile::Builder::new().prefix("quorla-").tempdir();
            return created.map(Self::Temporary).map_err(|error| Fault::other("create a temporary directory", error));
        };
        let created = std::fs::create_dir_all(path).and_then(|()| path.canonicalize());
        created.map(Self::Given).map_err(|error| Fault::other(format!("use the directory {}", path.display()), error))
    }

    pub(super) fn path(&self) -> &Path {
        match self {
            Self::Temporary(directory) => directory.path(),
            Self::Given(path) => path,
        }
    }

    /// Removes a temporary directory. Unlike a drop, it reports a failure.
    pub(super) fn close(self) -> Result<(), Fault> {
        match self {
            Self::Temporary(directory) => {
                directory.close().map_err(|error| Fault::other("remove the cluster's directory", error))
            }
            Self::Given(_) => Ok(()),
        }
    }
}
