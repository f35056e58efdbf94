//! The workspace of a job: a named file set in which it starts, and which it saves as the next version (R145).

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::JobRequest;
use super::check::invalid;
use super::program::ProgramOptions;
use crate::files::{FilesDigest, check_files_name};
use crate::image::ImageName;
use crate::refusal::ErrorBody;
use crate::view::JobView;

/// What a job has done with its workspace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobWorkspace {
    /// The name of the file set.
    pub name: String,
    /// The version in which it has started. None before its first attempt, and if it has started in its `files`.
    pub start: Option<WorkspaceVersion>,
    /// The version that it has added. None before its first save, and if it has changed nothing.
    pub saved: Option<WorkspaceVersion>,
}

/// A version of a workspace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WorkspaceVersion {
    /// 1 for the first.
    pub version: u32,
    /// Its content.
    pub digest: FilesDigest,
}

/// What the `files` of a job do if its workspace exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum WorkspaceFiles {
    /// Those that have changed since files were last given are laid over the workspace. Nothing is removed.
    Update,
    /// Nothing: they only fill a new workspace.
    Initial,
}

impl WorkspaceFiles {
    /// Each choice with its name.
    pub const NAMES: &[(&str, Self)] = &[("update", Self::Update), ("initial", Self::Initial)];
}

impl fmt::Display for JobWorkspace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        self.start.map_or(Ok(()), |start| write!(f, ", started in version {}", start.version))?;
        self.saved.map_or(Ok(()), |saved| write!(f, ", saved as version {}", saved.version))
    }
}

impl JobRequest {
    /// Lets it start in the newest version of this named file set, and save its directory as the next one.
    #[must_use]
    pub fn workspace(mut self, name: impl Into<String>) -> Self {
        self.workspace = Some(name.into());
        self
    }

    /// Says what its files do if its workspace exists.
    #[must_use]
    pub fn workspace_files(mut self, choice: WorkspaceFiles) -> Self {
        self.workspace_files = Some(choice);
        self
    }

    /// Whether its directory has files when it starts.
    #[doc(hidden)]
    #[must_use]
    pub const fn starts_with_files(&self) -> bool {
        !self.files.is_empty() || self.workspace.is_some()
    }

    pub(crate) const fn has_key_or_workspace(&self) -> bool {
        self.key.is_some() || self.workspace.is_some()
    }

    pub(super) fn check_workspace(&self) -> Result<(), ErrorBody> {
        if self.workspace.is_some() && self.key.is_some() {
            return Err(invalid(KEY_AND_WORKSPACE, "Leave out the key: jobs of one workspace run one at a time."));
        }
        Ok(())
    }
}

impl JobView {
    /// Whether its directory has files when it starts.
    #[doc(hidden)]
    #[must_use]
    pub fn starts_with_files(&self) -> bool {
        self.workspace.is_some() || self.terms.as_ref().is_some_and(|terms| !terms.files.is_empty())
    }
}

impl ProgramOptions {
    /// Puts a version of its workspace in the place of its files.
    pub fn start_in(&mut self, version: FilesDigest) {
        self.files = vec![version.into()];
        self.files_from.clear();
    }
}

/// Why a job with both is refused.
#[doc(hidden)]
pub const KEY_AND_WORKSPACE: &str = "it has a key and a workspace, but the name of its workspace is its key";

/// Why a job is refused that would not get its files (R162).
#[doc(hidden)]
pub const OTHER_FILES: &str = "its files differ from those that its workspace was last given";
/// What to do about that.
#[doc(hidden)]
pub const OTHER_FILES_HINT: &str = "Add `--workspace-files update` to lay the changed files over the workspace, or \
    `--workspace-files initial` to leave it as it is. In a definition or library, that is `workspace_files`.";

/// Why this can't be the name of a workspace. `None` if it can.
pub(super) fn name_fault(name: &str) -> Option<String> {
    let of_image = ImageName::of_files_name(name).map(|_| format!("the workspace {name:?} has the name of an image"));
    of_image.or_else(|| check_files_name(name).err().map(|error| format!("workspace: {}", error.message)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_workspace_is_a_key_and_is_refused_with_what_does_not_fit() {
        let job = || JobRequest::new(["true"]).workspace("issue-17");
        assert_eq!(job().replace().debounce_ms(1).save("out").check(), Ok(()));
        for (job, reason) in [
            (job().key("k"), "is its key"),
            (job().cache_ms(1), "cache time"),
            (job().workspace("issue-17@3"), "can't be the name"),
            (job().workspace("../up"), "can't be the name"),
            (job().workspace("last"), "would mean a job"),
            (JobRequest { working_directory: Some("/srv".into()), ..job() }, "working_directory"),
            (JobRequest::call("f", &1).unwrap().workspace("w"), "only for commands"),
        ] {
            let refused = job.check().unwrap_err();
            assert!(refused.message.contains(reason), "{refused}");
        }
    }
}
