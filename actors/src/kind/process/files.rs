//! The files of an attempt: what it needs from the node's store, and how saving decides its end (R70).

use std::{fmt, os::fd::OwnedFd, sync::Arc, time::Duration};

use futures::future::BoxFuture;
use quorla_api::{FilesDigest, JobFiles, Saved, SecretValue, program::ProgramOptions};
use quorla_ledger::{
    ids::{Fence, JobId, TeamId},
    outcome::{AttemptEnd, Exit, StartFailure, Tails},
};
use quorla_processes::agent::Workspace;

/// Begins the line that [`conclude`] adds to the tail of stderr.
const NOT_SAVED: &str = "quorla: its files could not be saved: ";

/// Where attempts get their files, and leave them. Dropping a future stops its work.
pub trait AttemptFiles: fmt::Debug + Send + Sync {
    /// Creates the workspace with the sets in `files`.
    fn lay_out<'a>(
        &'a self,
        wanted: WantedFiles<'a>,
        workspace: Arc<Workspace>,
    ) -> BoxFuture<'a, Result<LaidOut, NoFiles>>;

    /// How often a session saves its workspace.
    fn save_workspace_every(&self) -> Duration;
}

/// Saves the files of one attempt, and knows with which it has started. Dropping a future stops its work.
pub trait Saver: Send + Sync {
    /// R211: from now on, files in which the attempt has written one of these values are left out.
    fn leave_out(&mut self, secrets: &[(String, SecretValue)]);

    /// Stores these paths of the workspace as a set, or says why not.
    fn save<'a>(
        &'a self,
        job: JobId,
        paths: &'a [String],
        workspace: Arc<Workspace>,
    ) -> BoxFuture<'a, Result<SavedPaths, String>>;

    /// Stores the whole directory of an attempt that has ended, as the next version of its job's `workspace`.
    fn save_workspace(&self, job: JobId, directory: Arc<Workspace>) -> BoxFuture<'_, Result<SavedWorkspace, String>>;

    /// The same for an attempt that runs with this main process, which is frozen meanwhile. It also records the version.
    fn save_running_workspace(
        &self,
        job: JobId,
        fence: Fence,
        pid: u32,
        directory: Arc<Workspace>,
    ) -> BoxFuture<'_, Result<(), String>>;
}

/// The files that an attempt needs.
#[derive(Clone, Copy, Debug)]
pub struct WantedFiles<'a> {
    /// Its job.
    pub job: JobId,
    /// The attempt.
    pub fence: Fence,
    /// The team whose names and jobs its sets refer to.
    pub team: TeamId,
    /// Its sets, and the paths that it saves.
    pub options: &'a ProgramOptions,
    /// Whether the ledger has the times of files (R161).
    pub has_times: bool,
    /// Set if its files update its workspace.
    pub update: Option<WorkspaceUpdate<'a>>,
}

/// The workspace over which an attempt lays its changed files (R162).
#[derive(Clone, Copy, Debug)]
pub struct WorkspaceUpdate<'a> {
    /// Its version.
    pub version: FilesDigest,
    /// The files that it was last given.
    pub before: &'a [JobFiles],
}

/// What an attempt has got besides its directory.
pub struct LaidOut {
    /// The file with the `large_input`, if there is one.
    pub input: Option<OwnedFd>,
    /// Saves its files.
    pub saver: Box<dyn Saver>,
}

/// Why an attempt did not get its files, with a message for users.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoFiles {
    /// Another attempt would fail in the same way.
    Unusable(String),
    /// It may work later, or on another node.
    Unavailable(String),
}

/// What was saved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedPaths {
    /// The sets and the warnings. It has no `files` if no path exists.
    pub saved: Saved,
    /// Why the set lacks content. That fails an attempt that has succeeded.
    pub faults: Vec<String>,
}

/// What was stored of a job's `workspace`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedWorkspace {
    /// The set.
    pub digest: FilesDigest,
    /// Why it lacks content. That fails an attempt that has succeeded.
    pub fault: Option<String>,
    /// What the job's user should know about it.
    pub warnings: Vec<String>,
}

impl From<NoFiles> for Exit {
    fn from(why: NoFiles) -> Self {
        match why {
            NoFiles::Unusable(message) => Self::NotStarted { cause: StartFailure::Files, message },
            NoFiles::Unavailable(message) => Self::NotStarted { cause: StartFailure::FilesAreAway, message },
        }
    }
}

impl From<std::io::Error> for NoFiles {
    fn from(error: std::io::Error) -> Self {
        Self::Unavailable(format!("prepare its directory: {error}"))
    }
}

/// Whether an attempt with these options needs a workspace.
pub(super) const fn are_used(options: &ProgramOptions) -> bool {
    options.starts_with_files() || !options.save.is_empty() || options.large_input.is_some() || options.image.is_some()
}

/// Whether the program has run and left a directory that can be saved. The files of a failed program may explain its
/// failure.
pub(super) const fn saves_after(exit: &Exit) -> bool {
    matches!(exit, Exit::Code(_) | Exit::Signal(_) | Exit::OutOfMemory | Exit::Idle)
}

/// Adds the result of saving to the end of an attempt. A failed attempt keeps its own reason.
pub(super) fn conclude(end: &mut AttemptEnd, tails: &mut Tails, saved: Result<SavedPaths, String>) {
    let has_succeeded = end.exit == Exit::Code(0);
    match saved {
        Ok(SavedPaths { saved, faults }) => {
            end.saved = (saved != Saved::default()).then(|| Box::new(saved));
            if !has_succeeded {
                warn(end, faults.into_iter().map(|fault| format!("not saved: {fault}")));
            } else if !faults.is_empty() {
                end.exit = Exit::SaveFailed { message: faults.join("; ") };
            }
        }
        Err(message) if has_succeeded => end.exit = Exit::SaveFailed { message },
        Err(message) => {
            tracing::warn!(message, "the files of a failed attempt are not saved");
            tails.stderr.bytes.extend(format!("{NOT_SAVED}{message}\n").bytes());
        }
    }
}

/// The same for its `workspace`.
pub(super) fn conclude_workspace(end: &mut AttemptEnd, saved: Result<SavedWorkspace, String>) {
    match saved {
        Ok(SavedWorkspace { digest, fault, warnings }) => {
            end.workspace = Some(Box::new(digest));
            match fault {
                Some(message) if end.exit == Exit::Code(0) => end.exit = Exit::SaveFailed { message },
                fault => warn(end, fault.map(|fault| format!("not saved in its workspace: {fault}"))),
            }
            warn(end, warnings);
        }
        Err(message) if end.exit == Exit::Code(0) => end.exit = Exit::SaveFailed { message },
        Err(message) => warn(end, [format!("its workspace is not saved: {message}")]),
    }
}

/// Adds warnings about its files to the end of an attempt.
fn warn(end: &mut AttemptEnd, warnings: impl IntoIterator<Item = String>) {
    for warning in warnings {
        end.saved.get_or_insert_default().warnings.push(warning);
    }
    end.saved.iter_mut().for_each(|saved| saved.bound_warnings());
}

/// Takes the line out of the tails that says what an attempt has not saved. The recorded output had ended by then.
pub fn take_not_saved(tails: &mut Tails) -> Option<Vec<u8>> {
    let stderr = &mut tails.stderr.bytes;
    let at = stderr.windows(NOT_SAVED.len()).rposition(|text| text == NOT_SAVED.as_bytes())?;
    (!stderr[at..stderr.len() - 1].contains(&b'\n')).then(|| stderr.split_off(at))
}

#[cfg(test)]
mod tests {
    use quorla_api::FilesDigest;
    use quorla_ledger::outcome::Usage;

    use super::*;

    #[test]
    fn saving_fails_only_an_attempt_that_had_succeeded() {
        let set = || Saved { files: Some(FilesDigest([7; 32])), ..Saved::default() };
        let lacks = || Ok(SavedPaths { saved: set(), faults: vec!["the job has not created out".to_owned()] });
        let failed = |message: &str| Exit::SaveFailed { message: message.to_owned() };
        for (exit, saved, expected, is_saved) in [
            (Exit::Code(0), Ok(SavedPaths { saved: set(), faults: Vec::new() }), Exit::Code(0), true),
            (Exit::Code(0), lacks(), failed("the job has not created out"), true),
            (Exit::Code(3), lacks(), Exit::Code(3), true),
            (Exit::Code(0), Err("no room".to_owned()), failed("no room"), false),
            (Exit::Signal(9), Err("no room".to_owned()), Exit::Signal(9), false),
        ] {
            let mut end = AttemptEnd::new(exit, Usage::default());
            let mut tails = Tails::default();
            conclude(&mut end, &mut tails, saved);
            assert_eq!(take_not_saved(&mut tails).is_some(), expected == Exit::Signal(9));
            assert!(tails.stderr.bytes.is_empty());
            assert_eq!((end.exit, end.saved.is_some()), (expected, is_saved));
        }
    }
}
