//! Scans one view of the tables for the file sets that records name, and says what can be removed (R67, R73).
//!
//! Every kind of record that has digests must be listed in [`Needs::scan`]. Otherwise its sets expire.

use std::collections::{BTreeMap, BTreeSet};

use quorla_api::growth::Growth;
use serde::de::DeserializeOwned;

use super::{
    EXPIRED_SETS_MAX, FilesCommand, FilesDigest, FilesHead, NameRecord, OUTPUT_SETS_MAX, OutputRecord, Saved, SetCount,
    SetRecord, SetTeams, decode, read,
};
use crate::{
    array::{ArrayProgress, ArrayRecord, TaskRecord},
    cache::{CacheCommand, CacheEntry, CacheKey, EXPIRED_ENTRIES_MAX},
    command::Command,
    definition::VersionRecord,
    history::End,
    ids::{Fence, JobId, Principal, TeamId},
    ledger::{Records, Tables},
    limits::EXPIRED_JOBS_MAX,
    named_jobs::NamedJobsRecord,
    promise::{Promise, Promises, Retainer},
    record::{AttemptRecord, JobRecord, MetaRecord},
    run::PlannedStep,
    spec::JobSpec,
    tables::{self, META, Table},
    units::{Bytes, Millis},
    version::{FILES, RETENTION_PROMISED},
};

/// The end time used for a job that has not ended.
const NEVER: Millis = Millis(u64::MAX);

/// Which sets the records of one view need.
#[derive(Debug, Default)]
pub struct Needs {
    /// The index of the view.
    seen: u64,
    /// Its time.
    now: Millis,
    /// `None` while the ledger uses a version in which a retention is no promise.
    promises: Option<Promises>,
    /// The sets of ended jobs with a promise, for each team (R167).
    promised: BTreeMap<(TeamId, FilesDigest), Retainer>,
    head: FilesHead,
    sets: Vec<SetRecord>,
    /// For each set that is named: when the last job ended that names it.
    until: BTreeMap<FilesDigest, Millis>,
    /// Ended jobs and arrays that name sets themselves or through their steps, by their ends.
    ended: BTreeSet<(Millis, JobId)>,
    /// Jobs and arrays that live jobs name (R101).
    named_jobs: BTreeSet<JobId>,
    /// Cached results that name sets: when they were stored, when they expire, and their keys.
    cached: BTreeSet<(Millis, Millis, CacheKey)>,
    /// Saved output of jobs and cached results that are kept, newest first.
    outputs: Vec<OutputRecord>,
    /// Saved output of jobs that are gone.
    orphans: Vec<(JobId, Fence)>,
}

/// Ended jobs and arrays whose removal makes room for other files.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Surplus {
    /// Oldest first.
    pub jobs: Vec<JobId>,
    /// Cached results that are as old, with the times at which they expire.
    pub cached: Vec<(Millis, CacheKey)>,
}

/// Whose limit a set counts for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Payer {
    /// Each team that has it.
    Team(TeamId),
    /// Its first uploader.
    Token(Principal),
}

/// The sets that count for a limit, by what keeps them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// Names, definitions, jobs that have not ended, and jobs with a promise.
    pub in_use: Bytes,
    /// Only ended jobs and cached results.
    pub of_ended_jobs: Bytes,
    /// Only their recent upload, or a signed URL.
    pub unused: Bytes,
    /// The latest [`SetRecord::offered_at`] of the unused ones.
    pub last_offered_at: Millis,
}

impl Needs {
    /// Reads all records that can name sets. It takes time in proportion to the size of the ledger.
    pub fn scan(tables: &impl Tables) -> Self {
        let MetaRecord { index: seen, clock: now, command_version, .. } = read(tables, &META).unwrap_or_default();
        let promises = (command_version >= RETENTION_PROMISED).then(|| Promises::read(tables));
        let mut needs = Self { seen, now, promises, head: FilesHead::read(tables), ..Self::default() };
        visit(tables, Table::FileSets, false, |_, set| needs.sets.push(set));
        if needs.sets.is_empty() {
            return needs;
        }
        visit(tables, Table::NamedJobs, false, |_, record: NamedJobsRecord| needs.named_jobs.extend(record.jobs));
        visit(tables, Table::Specs, true, |key, spec: JobSpec| {
            needs.of_job(tables, tables::job_of_spec(key), digests(&spec).collect());
        });
        for table in [Table::Live, Table::Ended] {
            visit(tables, table, true, |_, job: JobRecord| {
                let mut sets = saved(&job.attempts);
                // R145: only its name keeps the versions of a workspace, so that ended jobs don't hold them all.
                sets.extend(job.workspace_start().filter(|_| !job.state.is_ended()));
                sets.extend(job.flow().and_then(|flow| flow.saved.as_deref()).into_iter().flat_map(Saved::sets));
                needs.of_job(tables, Some(job.id), sets);
            });
        }
        for table in [Table::LiveTasks, Table::EndedTasks] {
            visit(tables, table, true, |key, task: TaskRecord| {
                let array = job_in(key).and_then(JobId::of_task).map(|(array, _)| array);
                needs.of_job(tables, array, saved(&task.attempts));
            });
        }
        visit(tables, Table::RunPlans, true, |key, plan: Vec<PlannedStep>| {
            needs.of_job(
                tables,
                job_in(key),
                plan.iter().flat_map(|step| digests(&step.spec).chain(step.output_sets())).collect(),
            );
        });
        visit(tables, Table::DefinitionVersions, true, |_, version: VersionRecord| {
            let steps = version.template.plan.iter().flat_map(|step| digests(&step.spec));
            digests(&version.template.spec).chain(steps).for_each(|set| needs.note(set, NEVER));
        });
        let mut cached_outputs = BTreeSet::new();
        visit(tables, Table::Cached, false, |key, entry: CacheEntry| {
            cached_outputs.extend(entry.tails.is_cut().then_some((entry.source.job, entry.source.fence)));
            let (Some(saved), Ok(key)) = (entry.saved, key[1..].try_into()) else { return };
            saved.sets().for_each(|set| needs.note(set, entry.at));
            needs.cached.insert((entry.at, entry.until, CacheKey(key)));
        });
        visit(tables, Table::FilesNames, false, |_, name: NameRecord| {
            name.versions.iter().for_each(|version| needs.note(version.digest, NEVER));
            name.given_sets().for_each(|set| needs.note(set, NEVER));
        });
        visit(tables, Table::SavedOutputs, false, |_, output: OutputRecord| {
            let owner = output.job.whole();
            match tables.read(&tables::spec(owner)) {
                Some(_) => needs.outputs.push(output),
                None if cached_outputs.contains(&(output.job, output.fence)) => needs.outputs.push(output),
                None => needs.orphans.push((output.job, output.fence)),
            }
            needs.note(output.digest, NEVER);
        });
        needs.outputs.sort_by_key(|output| std::cmp::Reverse(output.at));
        needs
    }

    /// Whether a record names this set.
    #[must_use]
    pub fn names(&self, set: FilesDigest) -> bool {
        self.until.contains_key(&set)
    }

    /// The index of the view, and the sets that nothing names there and that were last offered before this time.
    #[must_use]
    pub fn unused(&self, offered_before: Millis) -> (u64, Vec<FilesDigest>) {
        // The command that commits output also names it, so it needs no time for a submit to follow.
        let is_old = |set: &SetRecord| set.offered_at < offered_before || (set.charged.is_none() && set.is_committed());
        let unused = self.sets.iter().filter(|set| !self.names(set.digest) && is_old(set));
        (self.seen, unused.map(|set| set.digest).collect())
    }

    /// The commands that remove what nothing needs: sets that were last offered before `offered_before`, and saved output whose job
    /// is gone, or which is older than the newest `output_bytes_max`. The sets of that output go after the next scan.
    #[must_use]
    pub fn expiry(&self, offered_before: Millis, output_bytes_max: Bytes) -> Vec<Command> {
        let (seen, unused) = self.unused(offered_before);
        let mut outputs = self.orphans.clone();
        let mut counted = BTreeSet::new();
        let mut bytes = 0;
        for (output, count) in self.outputs.iter().zip(1..) {
            if counted.insert(output.digest) {
                bytes += self.set(output.digest).map_or(0, |set| set.size.stored.0);
            }
            if bytes > output_bytes_max.0 || count > OUTPUT_SETS_MAX {
                outputs.push((output.job, output.fence));
            }
        }
        let sets = unused.chunks(EXPIRED_SETS_MAX).map(|sets| FilesCommand::Expire { seen, sets: sets.to_vec() });
        let outputs = outputs.chunks(EXPIRED_SETS_MAX).map(|outputs| FilesCommand::ExpireOutput(outputs.to_vec()));
        sets.chain(outputs).map(Command::from).collect()
    }

    /// R73: the oldest ended jobs with files that must go, so that at most `max` is left. `None` if removing all of them
    /// would not be enough: then none is removed in vain. The caller waits for the holds of backups.
    #[must_use]
    pub fn surplus(&self, max: SetCount, offered_before: Millis) -> Option<Surplus> {
        let mut removable: Vec<(Option<Millis>, u64)> = self.removable(offered_before).collect();
        removable.sort_unstable();
        let mut removable = removable.into_iter();
        let mut left = self.head.files;
        let mut last_end = None;
        while !left.is_within(max) {
            let (until, bytes) = removable.next()?;
            left = left.without(bytes);
            last_end = until;
        }
        let jobs = self.ended.iter().take_while(|(end, _)| Some(*end) <= last_end).map(|(_, job)| *job);
        let cached = self.cached.iter().take_while(|(at, ..)| Some(*at) <= last_end).map(|(_, end, key)| (*end, *key));
        Some(Surplus { jobs: jobs.collect(), cached: cached.collect() })
    }

    /// R167: the sets that ended jobs with a promise keep, each with its team, its queue or definition, and its size.
    pub fn promised(&self) -> impl Iterator<Item = (TeamId, &Retainer, Bytes)> {
        self.promised.iter().filter_map(|((team, set), retainer)| Some((*team, retainer, self.set(*set)?.size.stored)))
    }

    /// What is left if all ended jobs without a promise are removed.
    #[must_use]
    pub fn least(&self, offered_before: Millis) -> SetCount {
        self.removable(offered_before).fold(self.head.files, |left, (_, bytes)| left.without(bytes))
    }

    /// What keeps the sets of each team and token. `records` is the view that was scanned.
    pub fn usage(&self, records: &impl Records) -> BTreeMap<Payer, Usage> {
        let mut all = BTreeMap::<Payer, Usage>::new();
        for set in &self.sets {
            let Some(principal) = set.charged else { continue };
            let teams = read::<SetTeams>(records, &tables::set_teams(set.digest));
            let teams = teams.map_or_else(|| vec![TeamId::DEFAULT], |set| set.teams);
            for payer in teams.into_iter().map(Payer::Team).chain([Payer::Token(principal)]) {
                let usage = all.entry(payer).or_default();
                let part = match self.until.get(&set.digest) {
                    Some(&NEVER) => &mut usage.in_use,
                    Some(_) => &mut usage.of_ended_jobs,
                    None => {
                        usage.last_offered_at = usage.last_offered_at.max(set.offered_at);
                        &mut usage.unused
                    }
                };
                part.0 += set.size.stored.0;
            }
        }
        all
    }

    /// The sets that only ended jobs need, or nothing does: the end of the last such job, and the set's size.
    fn removable(&self, offered_before: Millis) -> impl Iterator<Item = (Option<Millis>, u64)> {
        let old = self.sets.iter().filter(move |set| set.charged.is_some() && set.offered_at < offered_before);
        let old = old.map(|set| (self.until.get(&set.digest).copied(), set.size.stored.0));
        old.filter(|(until, _)| *until != Some(NEVER))
    }

    fn set(&self, digest: FilesDigest) -> Option<&SetRecord> {
        self.sets.binary_search_by_key(&digest, |set| set.digest).ok().map(|at| &self.sets[at])
    }

    fn of_job(&mut self, records: &impl Records, job: Option<JobId>, sets: Vec<FilesDigest>) {
        if sets.is_empty() {
            return;
        }
        let ended = job.filter(|job| !self.named_jobs.contains(job)).and_then(|job| removed_with(records, job));
        let mut ended = ended.filter(|(_, top)| !self.named_jobs.contains(top));
        // R167
        if let (Some(promises), Some((at, job))) = (&self.promises, ended)
            && let Some(promise) = Promise::at(records, End { at, job }, self.now)
        {
            self.promised.extend(sets.iter().map(|set| ((promise.team, *set), promise.retainer.clone())));
            ended = ended.filter(|_| !promises.spares(&promise));
        }
        self.ended.extend(ended);
        sets.into_iter().for_each(|set| self.note(set, ended.map_or(NEVER, |(end, _)| end)));
    }

    fn note(&mut self, set: FilesDigest, until: Millis) {
        let known = self.until.entry(set).or_default();
        *known = until.max(*known);
    }
}

impl Surplus {
    /// The next command that removes some of what these records still have. Jobs with many steps, and arrays, take several.
    pub fn next_command(&mut self, records: &impl Records) -> Option<Command> {
        if !self.cached.is_empty() {
            let entries = self.cached.split_off(self.cached.len().saturating_sub(EXPIRED_ENTRIES_MAX));
            return Some(Command::Cache(CacheCommand::Expire(entries)));
        }
        let is_left = |job: &JobId| {
            records.read(&tables::spec(*job)).is_some() && records.read(&tables::overdue_job(*job)).is_none()
        };
        self.jobs.drain(..self.jobs.iter().position(is_left).unwrap_or(self.jobs.len()));
        let first = *self.jobs.first()?;
        if first.is_array() {
            return Some(Command::ExpireArray { array: first });
        }
        let jobs = self.jobs.iter().copied().take_while(|job| job.is_plain()).take(EXPIRED_JOBS_MAX).filter(is_left);
        Some(Command::ExpireJobs { jobs: jobs.collect() })
    }
}

/// The ended job or array with which this one is removed, and its end. `None` while it, its requester or its run is live.
fn removed_with(records: &impl Records, mut job: JobId) -> Option<(Millis, JobId)> {
    let has_ended = |run: Option<JobId>| run.is_none_or(|run| records.read(&tables::live(run)).is_none());
    if job.is_array() {
        let end = read::<ArrayProgress>(records, &tables::ended_array(job))?.ended_at()?;
        let run = read::<ArrayRecord>(records, &tables::array(job))?.run;
        // An array whose items a retry reads has no entry there, and can't be removed yet.
        return (has_ended(run) && records.read(&tables::array_ended_at(end, job)).is_some()).then_some((end, job));
    }
    loop {
        let record: JobRecord = read(records, &tables::ended(job))?;
        let Some(of) = record.step_of() else {
            return record.state.ended_at().filter(|_| has_ended(record.parent())).map(|end| (end, job));
        };
        job = read::<crate::step::StepList>(records, &tables::step_list(of.list))?.holder;
    }
}

fn digests(spec: &JobSpec) -> impl Iterator<Item = FilesDigest> + '_ {
    spec.program.options.sets().filter_map(|set| set.digest())
}

fn saved(attempts: &[AttemptRecord]) -> Vec<FilesDigest> {
    attempts.iter().filter_map(AttemptRecord::saved).flat_map(Saved::sets).collect()
}

/// The job in a key that has nothing else after its table.
fn job_in(key: &[u8]) -> Option<JobId> {
    Some(JobId(u128::from_be_bytes(key.get(1..)?.try_into().ok()?)))
}

/// With `only_young`, skips records that an older version could have written: they have no digests.
fn visit<T: DeserializeOwned>(tables: &impl Tables, table: Table, only_young: bool, mut each: impl FnMut(&[u8], T)) {
    tables.scan(&table.prefix(), &mut |key, value| {
        if !only_young || (Growth::is_later(value) && value.get(1) >= Some(&FILES)) {
            each(key, decode(value));
        }
    });
}
