//! Which files the versions of a workspace were given, so that no job's files are ignored without its consent (R162).

use quorla_api::{JobFiles, WorkspaceFiles, WorkspaceVersion, program::ProgramOptions};
use serde::{Deserialize, Serialize};

use super::{FilesDigest, NameRecord};

/// The files from which a version of a name, and the later ones, have come.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GivenFiles {
    /// The first of these versions.
    pub version: u32,
    /// The files of the job that has filled or updated the workspace, or the set that was put under the name.
    pub files: Vec<JobFiles>,
}

impl NameRecord {
    /// The files that were last given, as of this version. `None` if an older release has not recorded them.
    #[must_use]
    pub fn given_to(&self, version: u32) -> Option<&[JobFiles]> {
        self.given.iter().rfind(|given| given.version <= version).map(|given| given.files.as_slice())
    }

    /// The same, with the version itself in the place of files that are not recorded.
    #[must_use]
    pub fn last_given(&self, version: WorkspaceVersion) -> Vec<JobFiles> {
        self.given_to(version.version).map_or_else(|| vec![version.digest.into()], <[JobFiles]>::to_vec)
    }

    /// Whether a job with these options has files that count, and that this version was not given.
    #[must_use]
    pub fn lacks_files_of(&self, version: WorkspaceVersion, options: &ProgramOptions) -> bool {
        let mut known = self.last_given(version);
        known.push(version.digest.into());
        options.workspace_files != Some(WorkspaceFiles::Initial)
            && options.files.iter().any(|files| !known.contains(files))
    }

    /// The sets of all files that are recorded. An update compares its files with them.
    pub(crate) fn given_sets(&self) -> impl Iterator<Item = FilesDigest> {
        self.given.iter().flat_map(|given| &given.files).flat_map(JobFiles::digests).copied()
    }

    /// Records the files of the newest version, and forgets those of which no version is kept.
    pub(crate) fn note_given(&mut self, files: Option<Vec<JobFiles>>) {
        let Some((oldest, newest)) = self.versions.first().zip(self.versions.last()) else { return };
        if let Some(files) = files {
            self.given.retain(|given| given.version < newest.version);
            self.given.push(GivenFiles { version: newest.version, files });
        }
        let outdated = self.given.iter().rposition(|given| given.version <= oldest.version).unwrap_or(0);
        self.given.drain(..outdated);
    }
}
