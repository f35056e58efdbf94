//! Begins, commits, names and removes file sets, and checks those that other commands carry (R65 to R68, R70).

mod teams;
mod workspace;

use quorla_api::{
    JobFiles, Payload,
    limits::{FILE_SETS_MAX, FILES_VERSIONS_MAX, SET_BYTES_MAX, SET_TIMES_BYTES_MAX, SETS_REFERRED_MAX},
};

use crate::{
    apply::{
        Outcome,
        request::{self, DedupResult},
        transaction::Transaction,
    },
    array::ArrayRecord,
    codec,
    command::Request,
    defect::Defect,
    files::{
        BeginUpload, EXPIRED_SETS_MAX, FilesCommand, FilesDigest, FilesHead, FilesNameChange, FilesOutcome, FilesRef,
        FilesRefusal, HOLD_MAX, HOLDS_MAX, NameRecord, NameVersion, OutputRecord, Owner, SetCount, SetRecord, SetTimes,
    },
    ids::{Fence, JobId, Principal, TeamId},
    ledger::Records,
    outcome::{AttemptEnd, Exit},
    record::ClusterRecord,
    reply::{Refusal, Reply},
    service::Watched,
    spec::{JobSpec, check::SpecFault},
    tables::{self, Key, Table},
    units::{Bytes, Millis},
    version::{GIVEN_FILES, KEEPS_NAMED_JOBS, SEPARATE_HOME},
};

/// The upload numbers of a generation begin at a multiple of this, so that a restored cluster reuses no number of the
/// lost one.
const GENERATION_SHIFT: u32 = 40;

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn dispatch_files(&mut self, command: FilesCommand) -> Outcome {
        check(&command)?;
        match command {
            FilesCommand::Keep(team, digest) => {
                let set = self.committed(team, &digest.into())?;
                Ok(self.offer(set))
            }
            FilesCommand::KeepFor(team, digest, span) => {
                let set = self.committed(team, &digest.into())?;
                let offered_at = set.offered_at.max(self.now().after(span));
                Ok(self.offer(SetRecord { offered_at, ..set }))
            }
            FilesCommand::Begin(begin) => self.begin_upload(begin),
            FilesCommand::Commit { digest, number, owner } => self.commit_upload(digest, number, owner),
            FilesCommand::ChangeName { request, name, change } => self.change_files_name(&request, name, change),
            FilesCommand::Expire { seen, sets } => Ok(self.expire_sets(seen, &sets)),
            FilesCommand::ExpireOutput(attempts) => {
                attempts.iter().for_each(|(job, fence)| self.delete(tables::saved_output(*job, *fence)));
                Ok(Reply::Expired { records: u32::try_from(attempts.len()).expect("bounded above") })
            }
            FilesCommand::HoldForSchedule(span) => {
                let until = self.now().after(span.min(HOLD_MAX));
                self.change_head(|head| head.held_for_schedule_until = until);
                Ok(Reply::Recorded)
            }
            FilesCommand::Hold(span) => {
                let until = self.now().after(span.min(HOLD_MAX));
                self.change_head(|head| head.held_until = head.held_until.max(until));
                Ok(Reply::Recorded)
            }
            FilesCommand::HoldForBackup(backup, span) => Ok(self.hold_for_backup(backup, span)),
            FilesCommand::SaveWorkspace { job, fence, digest } => self.save_running_workspace(job, fence, digest),
            FilesCommand::UpdateWorkspace { job, fence, digest } => self.update_workspace(job, fence, digest),
            FilesCommand::NoteTimes(team, digest, times) => self.note_times(team, digest, times),
            FilesCommand::NoteBackup(note) => {
                let cluster = self.cluster()?;
                self.save_cluster(ClusterRecord { last_backup: Some(note), ..cluster });
                Ok(Reply::Recorded)
            }
        }
    }

    /// R161: each team has its own times, so that none can change what the jobs of another one build.
    fn note_times(&mut self, team: TeamId, digest: FilesDigest, times: Payload) -> Outcome {
        self.committed(team, &digest.into())?;
        let SetTimes(mut all) = self.read(&tables::set_times(digest)).unwrap_or_default();
        all.retain(|(other, _)| *other != team && self.is_set_of(*other, digest));
        all.push((team, times));
        self.put(tables::set_times(digest), SetTimes(all));
        Ok(Reply::Recorded)
    }

    /// R74: renews or ends the hold of one backup.
    fn hold_for_backup(&mut self, backup: u64, span: Millis) -> Reply {
        let now = self.now();
        let until = now.after(span.min(HOLD_MAX));
        let ends_others = self.hot().defect.is(Defect::BackupEndsOtherHolds);
        self.change_head(|head| {
            head.holds.retain(|(other, until)| *other != backup && *until > now && !ends_others);
            if head.holds.len() >= HOLDS_MAX {
                head.held_until = head.held_until.max(until);
            } else if until > now {
                head.holds.push((backup, until));
            }
        });
        Reply::Recorded
    }

    /// Whether this set is committed, and belongs to the team.
    pub(crate) fn has_set(&self, team: TeamId, digest: FilesDigest) -> bool {
        self.committed(team, &digest.into()).is_ok()
    }

    /// R65: refuses sets that are not committed, unless the request has been answered before.
    ///
    /// What a job has saved is looked up when an attempt starts. So a submission is refused only if its team has no such job. Steps
    /// and definitions are not refused for that, because they are requested again after that job may have expired.
    pub(super) fn check_sets(&self, team: TeamId, sets: &[FilesRef], request: Option<&Request>) -> Result<(), Refusal> {
        // R101: an array whose removal has begun would give only a part of its files.
        let is_whole = |job: JobId| {
            let array = job.whole();
            job.is_plain() || self.replays_before(KEEPS_NAMED_JOBS) || self.stored_array(array).is_some()
        };
        let has_job = |job: JobId| self.kept_spec(job).is_some_and(|spec| spec.team() == team) && is_whole(job);
        let check_set = |set: &FilesRef| match set {
            FilesRef::SavedBy(job) if request.is_none() || has_job(*job) => Ok(()),
            _ => self.committed(team, set).map(drop),
        };
        let Err(refusal) = sets.iter().try_for_each(check_set) else { return Ok(()) };
        let is_known = |request: &Request| {
            let key = request::stored_key(request);
            self.exists(&tables::request(request.id))
                || key.is_some_and(|key| self.exists(&tables::idempotency_key(&key)))
        };
        let is_accepted = request.is_some_and(is_known) || self.hot().defect.is(Defect::FilesUnchecked);
        if is_accepted { Ok(()) } else { Err(refusal.into()) }
    }

    /// R67: an expiry that was planned before this entry must not remove these sets.
    pub(crate) fn stamp_sets(&mut self, sets: impl IntoIterator<Item = FilesDigest>) {
        let stamp = self.meta().index;
        for digest in sets {
            if let Some(set) = self.set_record(digest).filter(|set| set.stamp != stamp) {
                self.put_uncounted(tables::file_set(digest), SetRecord { stamp, ..set });
            }
        }
    }

    /// R70: fails an attempt if a set that it saved is missing. Its end can't be refused, because its slot must be
    /// freed.
    pub(crate) fn judge_saved(&mut self, team: TeamId, end: &mut AttemptEnd) {
        let Some(mut saved) = end.saved.take() else { return };
        saved.bound_warnings();
        let message = if saved.result_sets.len() > SETS_REFERRED_MAX {
            format!("its result refers to more than {SETS_REFERRED_MAX} file sets")
        } else if let Some(missing) = saved.sets().find(|set| !self.has_set(team, *set)) {
            format!("the cluster has no file set {missing}")
        } else {
            self.stamp_sets(saved.sets());
            end.saved = Some(saved);
            return;
        };
        if end.exit != Exit::GivenUp {
            end.exit = Exit::SaveFailed { message };
        }
    }

    /// Replaces names of sets with their digests, so that all attempts of a job get the same files. Returns whether there were any.
    /// A name that is gone stays, and the job fails when it starts.
    pub(crate) fn pin_files(&self, spec: &mut JobSpec) -> bool {
        let mut is_changed = self.pin_image(spec);
        let team = spec.team();
        for files in &mut spec.program.options.files {
            if matches!(files.set, FilesRef::Name { .. })
                && let Ok(set) = self.committed(team, &files.set)
            {
                files.set = set.digest.into();
                is_changed = true;
            }
        }
        is_changed
    }

    /// The same for its image. It keeps the name for people to read.
    pub(crate) fn pin_image(&self, spec: &mut JobSpec) -> bool {
        let Some(image) = spec.program.options.image.as_deref_mut().filter(|image| image.digest().is_none()) else {
            return false;
        };
        let Ok(set) = self.committed(spec.demand.team, &image.set()) else { return false };
        *image = quorla_api::ImageRef::Pinned { name: image.name().cloned(), digest: set.digest };
        true
    }

    /// Lets a run keep the sets to which its input refers, and returns them. Unknown ones are no reason to refuse an event.
    pub(super) fn name_sets_in_input(&self, run: &mut JobSpec) -> Vec<FilesDigest> {
        let referred = quorla_api::sets_in(run.program.stdin.as_bytes()).into_iter().take(SETS_REFERRED_MAX);
        let sets: Vec<FilesDigest> = referred.filter(|set| self.has_set(run.team(), *set)).collect();
        if !sets.is_empty() {
            run.set_input_sets(sets.clone());
        }
        sets
    }

    fn begin_upload(&mut self, begin: BeginUpload) -> Outcome {
        let BeginUpload { digest, size, owner, bytes_max } = begin;
        let charged = self.payer(owner)?;
        if let Some(set) = self.set_record(digest) {
            self.check_files_of_team(owner, digest, size.stored)?;
            self.give_set(&set, owner);
            if set.is_committed() {
                self.note_output(digest, owner);
            }
            return Ok(self.offer(set));
        }
        let head = self.files_head();
        let added = size.stored;
        let SetCount { sets, bytes: used } = if charged.is_some() { head.files } else { head.output };
        if sets >= FILE_SETS_MAX {
            return Err(FilesRefusal::SetsAreExhausted.into());
        }
        if let Some(principal) = charged
            && let Some(max) = self.hot().limits_of(principal).and_then(|limits| limits.files_bytes_max).map(Bytes)
            && self.charged(principal).0 + added.0 > max.0
        {
            return Err(FilesRefusal::ExceedsQuota { used: self.charged(principal), added, max }.into());
        }
        self.check_files_of_team(owner, digest, added)?;
        if used.0 + added.0 > bytes_max.0 {
            return Err(FilesRefusal::ClusterIsFull { used, added, max: bytes_max }.into());
        }
        // R66
        let step = u64::from(!self.hot().defect.is(Defect::UploadNumberReused));
        let number = head.number.max(u64::from(self.meta().generation) << GENERATION_SHIFT) + step;
        let set = SetRecord { digest, number, size, charged, committed_at: None, offered_at: self.now(), stamp: 0 };
        self.give_set(&set, owner);
        self.change_head(|head| head.number = number);
        self.count_set(&set, |count, change| count + change);
        Ok(self.offer(set))
    }

    fn commit_upload(&mut self, digest: FilesDigest, number: u64, owner: Owner) -> Outcome {
        // The voters may have deleted what they had stored under the number of an upload that has expired.
        let set = self.set_record(digest).filter(|set| set.number == number || set.is_committed());
        let mut set = set.ok_or(FilesRefusal::UploadIsStale)?;
        if !set.is_committed() {
            set.committed_at = Some(self.now());
            self.change_head(|head| head.revision += 1);
        }
        self.give_set(&set, owner);
        self.note_output(digest, owner);
        Ok(self.offer(set))
    }

    /// R68: stores the record as one that was just offered.
    fn offer(&mut self, set: SetRecord) -> Reply {
        let set = SetRecord { offered_at: set.offered_at.max(self.now()), stamp: self.meta().index, ..set };
        self.put(tables::file_set(set.digest), set);
        Reply::Files(FilesOutcome::Set(Box::new(set)))
    }

    fn note_output(&mut self, digest: FilesDigest, owner: Owner) {
        let Owner::Output { job, fence, is_final } = owner else { return };
        if is_final || !self.has_final_output(job, fence) {
            self.put(tables::saved_output(job, fence), OutputRecord { job, fence, digest, at: self.now(), is_final });
        }
    }

    fn has_final_output(&self, job: JobId, fence: Fence) -> bool {
        self.read::<OutputRecord>(&tables::saved_output(job, fence)).is_some_and(|output| output.is_final)
    }

    fn payer(&self, owner: Owner) -> Result<Option<Principal>, Refusal> {
        let job = match owner {
            Owner::Client(principal, _) => return Ok(Some(principal)),
            Owner::Cluster(_) => return Ok(Some(Principal([0; 32]))),
            Owner::Output { .. } => return Ok(None),
            Owner::Job(job) => job.whole(),
        };
        let submitter = match job.is_array() {
            true => self.read::<ArrayRecord>(&tables::array(job)).map(|array| array.principal),
            false => self.live_job(job).or_else(|| self.ended_job(job)).map(|job| job.principal),
        };
        submitter.map(Some).ok_or(Refusal::JobIsUnknown)
    }

    fn change_files_name(&mut self, request: &Request, name: String, change: FilesNameChange) -> Outcome {
        let digest = request::digest("name files", &codec::encode(&(&name, change)));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        self.check_workspace_is_free(request.team, &name)?;
        let record = self.name_record(request.team, &name);
        let newest = record.version(None).copied();
        let unknown = |version| FilesRefusal::IsUnknown(FilesRef::Name { name: name.clone(), version });
        let (set, rollback_to) = match change {
            FilesNameChange::Set(set) => (self.committed(request.team, &set.into())?, None),
            FilesNameChange::Rollback(to) => {
                let before = newest.ok_or_else(|| unknown(None))?.version - 1;
                let to = to.or(Some(before).filter(|before| *before > 0)).ok_or(FilesRefusal::NoEarlierVersion)?;
                let earlier = record.version(Some(to)).ok_or_else(|| unknown(Some(to)))?;
                (self.committed(request.team, &earlier.digest.into())?, Some(to))
            }
            FilesNameChange::Remove => {
                let newest = newest.ok_or_else(|| unknown(None))?;
                self.forget_files_name(request.team, tables::files_name(request.team, &name));
                return Ok(self.answer_name(request, digest, newest));
            }
        };
        // R162: a rollback also takes back the files that later versions were given.
        let given = rollback_to
            .and_then(|to| record.given_to(to))
            .map_or_else(|| vec![set.digest.into()], <[JobFiles]>::to_vec);
        if let Some(same) = newest.filter(|newest| newest.digest == set.digest) {
            return Ok(self.answer_name(request, digest, same));
        }
        let added = NameVersion {
            version: self.next_version(request.team, &record)?,
            digest: set.digest,
            size: set.size,
            at: self.now(),
            by: request.principal,
            rollback_to,
        };
        self.add_files_version(request.team, record, added, Some(given));
        Ok(self.answer_name(request, digest, added))
    }

    /// It has no versions if the name is new.
    fn name_record(&self, team: TeamId, name: &str) -> NameRecord {
        let has_separate_home = !self.replays_before(SEPARATE_HOME);
        let new = || NameRecord { name: name.to_owned(), versions: Vec::new(), given: Vec::new(), has_separate_home };
        self.read(&tables::files_name(team, name)).unwrap_or_else(new)
    }

    /// The number of the version that the caller is about to add. A new name is counted, if there is room for it.
    fn next_version(&mut self, team: TeamId, record: &NameRecord) -> Result<u32, Refusal> {
        match record.version(None) {
            Some(newest) => Ok(newest.version.saturating_add(1)),
            None => self.count_files_name(team).map(|()| 1),
        }
    }

    /// Without `given`, the version has come from the same files as the one before.
    fn add_files_version(
        &mut self,
        team: TeamId,
        mut record: NameRecord,
        added: NameVersion,
        given: Option<Vec<JobFiles>>,
    ) {
        record.versions.push(added);
        record.versions.drain(..record.versions.len().saturating_sub(FILES_VERSIONS_MAX));
        if !self.replays_before(GIVEN_FILES) {
            record.note_given(given);
        }
        self.put(tables::files_name(team, &record.name), &record);
        self.stamp_sets([added.digest]);
        self.note_change(team, &Watched::Set(record.name), false);
    }

    fn answer_name(&mut self, request: &Request, digest: request::Digest, version: NameVersion) -> Reply {
        let reply = Reply::Files(FilesOutcome::Named(Box::new(version)));
        self.remember(request, digest, &reply);
        reply
    }

    pub(super) fn expire_sets(&mut self, seen: u64, sets: &[FilesDigest]) -> Reply {
        let mut records = 0;
        if self.files_head().is_held(self.now()) {
            return Reply::Expired { records };
        }
        let ignores_stamps = self.hot().defect.is(Defect::ExpiryIgnoresStamps);
        for &digest in sets {
            // R67
            let Some(set) = self.set_record(digest).filter(|set| set.stamp <= seen || ignores_stamps) else { continue };
            self.delete(tables::file_set(digest));
            self.forget_set_teams(digest);
            if self.exists(&tables::set_times(digest)) {
                self.delete_uncounted(tables::set_times(digest));
            }
            self.count_set(&set, |count, change| count - change);
            records += 1;
        }
        Reply::Expired { records }
    }

    /// Adds a set to the sums of the cluster and of the principal that it counts for, or subtracts it.
    fn count_set(&mut self, set: &SetRecord, apply: fn(u64, u64) -> u64) {
        self.change_head(|head| {
            let count = if set.charged.is_some() { &mut head.files } else { &mut head.output };
            *count = SetCount { sets: apply(count.sets, 1), bytes: Bytes(apply(count.bytes.0, set.size.stored.0)) };
            head.revision += 1;
        });
        let Some(principal) = set.charged else { return };
        match apply(self.charged(principal).0, set.size.stored.0) {
            0 => self.delete(tables::files_charged(principal)),
            bytes => {
                self.put(tables::files_charged(principal), Bytes(bytes));
            }
        }
    }

    fn committed(&self, team: TeamId, set: &FilesRef) -> Result<SetRecord, FilesRefusal> {
        let digest = match set {
            FilesRef::Digest(digest) => Some(*digest),
            FilesRef::Name { name, version } => self
                .read::<NameRecord>(&tables::files_name(team, name))
                .and_then(|record| record.version(*version).map(|version| version.digest)),
            FilesRef::SavedBy(_) | FilesRef::Joined(_) => None,
        };
        let record = digest.and_then(|digest| self.set_record(digest)).filter(|set| self.is_set_of(team, set.digest));
        record.filter(SetRecord::is_committed).ok_or_else(|| FilesRefusal::IsUnknown(set.clone()))
    }

    fn set_record(&self, digest: FilesDigest) -> Option<SetRecord> {
        self.read(&tables::file_set(digest))
    }

    fn charged(&self, principal: Principal) -> Bytes {
        self.read(&tables::files_charged(principal)).unwrap_or_default()
    }

    pub(super) fn files_head(&self) -> FilesHead {
        self.read(&Table::FilesHead.prefix()).unwrap_or_default()
    }

    fn change_head(&mut self, change: impl FnOnce(&mut FilesHead)) {
        let mut head = self.files_head();
        change(&mut head);
        self.put(Key::from(Table::FilesHead.prefix()), head);
    }
}

/// The checks that need no state.
pub(crate) fn check(command: &FilesCommand) -> Result<(), Refusal> {
    let fits = match command {
        FilesCommand::ChangeName { request, name, .. } => {
            request::check_key(request)?;
            return quorla_api::check_files_name(name)
                .map_err(|error| Refusal::SpecIsInvalid(SpecFault::Invalid(error.message)));
        }
        FilesCommand::Begin(begin) => begin.size.stored.0 <= 2 * SET_BYTES_MAX,
        FilesCommand::Expire { sets, .. } => sets.len() <= EXPIRED_SETS_MAX,
        FilesCommand::ExpireOutput(attempts) => attempts.len() <= EXPIRED_SETS_MAX,
        FilesCommand::KeepFor(.., span) => span.0 <= quorla_api::limits::FILE_URL_MS_MAX,
        FilesCommand::NoteTimes(.., times) => times.len() <= SET_TIMES_BYTES_MAX,
        FilesCommand::Keep(..)
        | FilesCommand::Commit { .. }
        | FilesCommand::Hold(_)
        | FilesCommand::HoldForBackup(..)
        | FilesCommand::NoteBackup(_)
        | FilesCommand::SaveWorkspace { .. }
        | FilesCommand::UpdateWorkspace { .. }
        | FilesCommand::HoldForSchedule(_) => true,
    };
    if fits { Ok(()) } else { Err(Refusal::CommandIsTooLarge) }
}
