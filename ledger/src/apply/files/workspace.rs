//! Workspaces: chooses the version in which a job starts, and records what it has saved (R145).
//!
//! The name of a workspace is its job's key, so no other job writes a version meanwhile. A job adds at most one, and one more
//! if it updates the files of the workspace (R162).

use quorla_api::{JobFiles, JobWorkspace, WorkspaceFiles, WorkspaceVersion};

use crate::{
    apply::{Outcome, transaction::Transaction},
    defect::Defect,
    files::{FilesDigest, FilesOutcome, FilesRefusal, NameRecord, NameVersion},
    hot::keys::name_of_workspace,
    ids::{Fence, JobId, TeamId},
    ledger::Records,
    outcome::{AttemptEnd, Exit},
    record::JobRecord,
    reply::{Refusal, Reply},
    spec::{JobSpec, Restart},
    tables,
    version::GIVEN_FILES,
};

impl<R: Records> Transaction<'_, R> {
    /// Refuses a job whose new workspace could not be saved, before it does its work.
    pub(crate) fn check_room_for_workspace(&self, team: TeamId, spec: &JobSpec) -> Result<(), Refusal> {
        match &spec.program.options.workspace {
            Some(name) if !self.exists(&tables::files_name(team, name)) => self.check_room_for_name(team),
            _ => Ok(()),
        }
    }

    /// R162: refuses a job whose files would be ignored. A job ahead of it may still give the same files, so its node decides then.
    pub(crate) fn check_files_for_workspace(&self, team: TeamId, spec: &JobSpec) -> Result<(), Refusal> {
        let options = &spec.program.options;
        let is_checked = options.workspace_files.is_none() && !self.replays_before(GIVEN_FILES);
        let Some(name) = options.workspace.as_ref().filter(|_| is_checked && !options.files.is_empty()) else {
            return Ok(());
        };
        let named = self.name_record(team, name);
        let Some(newest) = named.version(None).map(shown) else { return Ok(()) };
        let is_decided_later = named.given_to(newest.version).is_some()
            && self.hot().keys.holder(&name_of_workspace(team, name)).is_some();
        let mut pinned = spec.clone();
        pinned.demand.team = team;
        self.pin_files(&mut pinned);
        if !is_decided_later && named.lacks_files_of(newest, &pinned.program.options) {
            return Err(FilesRefusal::WorkspaceHasOtherFiles.into());
        }
        Ok(())
    }

    /// Refuses to change a name in which a job has started: that job's save would bury the change.
    pub(super) fn check_workspace_is_free(&self, team: TeamId, name: &str) -> Result<(), FilesRefusal> {
        let holder = self.hot().keys.holder(&name_of_workspace(team, name)).and_then(|job| self.live_job(job));
        match holder.filter(|holder| holder.attempts_made > 0) {
            Some(holder) => Err(FilesRefusal::WorkspaceIsInUse { job: holder.id }),
            None => Ok(()),
        }
    }

    /// Chooses the version for the attempt that is about to start.
    pub(crate) fn choose_workspace_version(&self, record: &mut JobRecord) {
        let Some(workspace) = record.workspace() else { return };
        let start = if record.attempts_made == 0 || self.hot().defect.is(Defect::AttemptStartsInNewest) {
            self.first_version(record, workspace)
        } else if record.session().is_some() || record.restart() == Restart::Always {
            // These have no recorded steps, and continue their own work.
            workspace.saved.or(workspace.start)
        } else {
            return;
        };
        record.workspace_mut().into_iter().for_each(|workspace| workspace.start = start);
    }

    /// The newest version. A retry that takes over recorded steps starts where they began, unless that would drop later work.
    fn first_version(&self, record: &JobRecord, workspace: &JobWorkspace) -> Option<WorkspaceVersion> {
        let named: NameRecord = self.read(&tables::files_name(record.team(), &workspace.name))?;
        let newest = named.version(None).map(shown);
        let has_steps = record.extras.as_ref().is_some_and(|extras| extras.list.is_some());
        let former = record.retry_of.filter(|_| has_steps).and_then(|former| self.ended_job(former));
        match former.as_ref().and_then(JobRecord::workspace).filter(|former| former.saved == newest) {
            Some(JobWorkspace { start: None, .. }) => None,
            Some(JobWorkspace { start: Some(start), .. }) => named.version(Some(start.version)).map(shown).or(newest),
            None => newest,
        }
    }

    /// Records the save of an attempt that still runs.
    pub(super) fn save_running_workspace(&mut self, job: JobId, fence: Fence, digest: FilesDigest) -> Outcome {
        let mut record = self.live_job(job).ok_or(Refusal::AttemptIsStale)?;
        // R145: an attempt that was lost may still be saving.
        let is_current = record.state.placed().is_some_and(|placed| placed.fence == fence);
        if !is_current && !self.hot().defect.is(Defect::StaleAttemptSavesWorkspace) {
            return Err(Refusal::AttemptIsStale);
        }
        let version = self.write_workspace(&mut record, digest)?;
        self.save_job(record);
        Ok(Reply::Files(FilesOutcome::Named(Box::new(version))))
    }

    /// R162: the update is a version of its own, so that the job's steps and later attempts start in it too.
    pub(super) fn update_workspace(&mut self, job: JobId, fence: Fence, digest: FilesDigest) -> Outcome {
        let is_current = |record: &JobRecord| record.state.placed().is_some_and(|placed| placed.fence == fence);
        let mut record = self.live_job(job).filter(is_current).ok_or(Refusal::AttemptIsStale)?;
        let team = record.team();
        let by = record.principal;
        let workspace = record.workspace_mut().ok_or(Refusal::AttemptIsStale)?;
        let set = self.committed(team, &digest.into())?;
        let mut named = self.name_record(team, &workspace.name);
        let start = match named.versions.pop_if(|newest| newest.digest == digest) {
            Some(same) => same,
            None => {
                let version = self.next_version(team, &named)?;
                NameVersion { version, digest, size: set.size, at: self.now(), by, rollback_to: None }
            }
        };
        let given = self.spec(job).program.options.files;
        self.add_files_version(team, named, start, Some(given));
        workspace.start = Some(shown(&start));
        self.save_job(record);
        Ok(Reply::Files(FilesOutcome::Named(Box::new(start))))
    }

    /// Records the save at the end of the current attempt. That end can't be refused, so a failure becomes its exit (R70).
    pub(crate) fn keep_workspace(&mut self, record: &mut JobRecord, end: &mut AttemptEnd) {
        let Some(digest) = end.workspace.take() else { return };
        if let Err(refusal) = self.write_workspace(record, *digest)
            && end.exit != Exit::GivenUp
        {
            // The words of a refusal may change between releases, and all replicas must store the same.
            let message = if matches!(refusal, Refusal::Files(FilesRefusal::IsUnknown(_))) {
                format!("the cluster has no file set {digest}")
            } else {
                "there is no room for another named set; remove some with `quorla file remove`".to_owned()
            };
            end.exit = Exit::SaveFailed { message };
        }
    }

    /// Adds the job's version, or replaces the one that it has added before.
    fn write_workspace(&mut self, record: &mut JobRecord, digest: FilesDigest) -> Result<NameVersion, Refusal> {
        let team = record.team();
        let by = record.principal;
        let job = record.id;
        let workspace = record.workspace_mut().ok_or(Refusal::AttemptIsStale)?;
        let set = self.committed(team, &digest.into())?;
        let mut named = self.name_record(team, &workspace.name);
        let newest = named.version(None).copied();
        if let Some(same) = newest.filter(|newest| newest.digest == digest) {
            return Ok(same);
        }
        let version = match newest.filter(|newest| workspace.saved == Some(shown(newest))) {
            Some(own) => {
                named.versions.pop();
                own.version
            }
            None => self.next_version(team, &named)?,
        };
        let added = NameVersion { version, digest, size: set.size, at: self.now(), by, rollback_to: None };
        let given = self.files_given_by(job, workspace, &named);
        self.add_files_version(team, named, added, given);
        workspace.saved = Some(shown(&added));
        Ok(added)
    }

    /// The files of a job that has filled its workspace. A workspace of an older release counts as filled by the next job with files.
    fn files_given_by(&self, job: JobId, workspace: &JobWorkspace, named: &NameRecord) -> Option<Vec<JobFiles>> {
        if workspace.start.is_some() && !named.given.is_empty() {
            return None;
        }
        let options = self.spec(job).program.options;
        let counts = !options.files.is_empty() && options.workspace_files != Some(WorkspaceFiles::Initial);
        (workspace.start.is_none() || counts).then_some(options.files)
    }
}

impl JobRecord {
    /// Its workspace, if it has one.
    #[must_use]
    pub fn workspace(&self) -> Option<&JobWorkspace> {
        self.extras.as_ref()?.workspace.as_deref()
    }

    /// The set in which its attempts start, in the place of its files.
    #[must_use]
    pub fn workspace_start(&self) -> Option<FilesDigest> {
        Some(self.workspace()?.start?.digest)
    }

    fn workspace_mut(&mut self) -> Option<&mut JobWorkspace> {
        self.extras.as_mut()?.workspace.as_deref_mut()
    }
}

const fn shown(version: &NameVersion) -> WorkspaceVersion {
    WorkspaceVersion { version: version.version, digest: version.digest }
}
