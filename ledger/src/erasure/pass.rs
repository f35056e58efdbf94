//! One pass of the leader over an erasure: what one view of the tables has left of it, and the commands that remove that.
//!
//! R131: a pass keeps no state in the ledger. It removes each record before the one through which it was found, so the next pass
//! finds the rest, wherever this one was cut off. Only a pass that finds nothing finishes the erasure.

use std::collections::{BTreeSet, VecDeque};

use quorla_api::limits::COST_DAYS_KEPT;

use super::{
    ErasureCommand, ErasureCounts, ErasureRecord, ErasureStep, SUMS_MERGED_MAX, Subject, WAITS_NAMED_MAX,
    files::Without,
    jobs::{self, Tree},
    read, visit,
};
use crate::{
    cache::{CacheCommand, CacheEntry, CacheKey, EXPIRED_ENTRIES_MAX},
    command::{Command, DefinitionCommand},
    cost::{CostBy, Day, SumKey, SumRecord},
    defect::Defect,
    files::{EXPIRED_SETS_MAX, FilesCommand, FilesDigest, Needs, OutputRecord},
    history::{ArchiveHead, End},
    ids::{Fence, JobId, TeamId},
    kept_event::KeptEntry,
    key::KeyRecord,
    ledger::{Records, Tables},
    limits::{EXPIRED_JOBS_MAX, EXPIRED_KEPT_MAX},
    record::MetaRecord,
    reply::Reply,
    tables::{self, Key, META, Table},
    units::{Millis, to_u64},
};

/// The records that an erasure has yet to remove, and the commands that remove them.
#[derive(Debug)]
pub struct Pass {
    erasure: JobId,
    /// They come before the removal of jobs.
    commands: VecDeque<Command>,
    /// The jobs and arrays that are still to be removed, in this order.
    roots: VecDeque<JobId>,
}

/// What an erasure would remove.
#[derive(Debug)]
pub struct Preview {
    /// The numbers, but for the archive's batches.
    pub counts: ErasureCounts,
    /// The first jobs that it would wait for.
    pub waits_for: Vec<JobId>,
    /// The ends of its jobs that the archive has, or is about to get.
    pub archived: Vec<End>,
}

/// The records beside jobs that an erasure removes.
#[derive(Default)]
struct Others {
    cached: Vec<(Millis, CacheKey)>,
    outputs: Vec<(JobId, Fence)>,
    sums: Vec<SumKey>,
    /// Events, and the cursors that follow them.
    entries: Vec<(u64, Option<JobId>)>,
    /// The steps that remove states and names.
    steps: Vec<ErasureStep>,
    /// The keys of the cached results, states and names.
    keys: BTreeSet<Key>,
    sets: Vec<FilesDigest>,
}

impl Preview {
    /// Takes time in proportion to the size of the ledger.
    pub fn of(tables: &impl Tables, team: TeamId, subject: &Subject, now: Millis) -> Self {
        let trees = jobs::trees(tables, team, subject, now);
        let others = Others::find(tables, team, subject, &trees, true, now);
        let states = others.steps.iter().filter(|step| matches!(step, ErasureStep::RemoveState { .. })).count();
        let used: BTreeSet<&Key> = trees.iter().flat_map(|tree| &tree.states).collect();
        let kept = used.into_iter().filter(|key| !others.keys.contains(*key) && has_state(tables, key));
        let keyed = others.entries.iter().filter(|(_, reader)| reader.is_none()).count();
        let counts = ErasureCounts {
            jobs: to_u64(trees.iter().map(|tree| 1 + tree.recipients).sum()),
            live_jobs: to_u64(trees.iter().filter(|tree| tree.is_live).count()),
            steps: to_u64(trees.iter().map(|tree| tree.jobs.len() - 1 - tree.recipients).sum()),
            cached_results: to_u64(others.cached.len()),
            events: to_u64(keyed + published_events(tables, team, subject, &trees).len()),
            states: to_u64(states),
            file_names: to_u64(others.steps.len() - states),
            file_sets: to_u64(others.sets.len()),
            cost_sums: to_u64(others.sums.len()),
            states_kept: to_u64(kept.count()),
            archive_batches: 0,
        };
        let has_archive = ArchiveHead::read(tables).is_some_and(|head| head.backfill.is_none());
        let ends = trees.iter().flat_map(|tree| tree.ends.iter().copied());
        let archived = ends.filter(|end| has_archive && tables.read(&tables::unarchived(*end)).is_none()).collect();
        let mut live_first: Vec<&Tree> = trees.iter().collect();
        live_first.sort_by_key(|tree| !tree.is_live);
        Self { counts, waits_for: waits_for(live_first), archived }
    }

    /// The job or run with which this step is removed. `None` if it is no step, or that is gone.
    pub fn removed_with(tables: &impl Tables, job: JobId) -> Option<JobId> {
        std::iter::successors(jobs::above(tables, job), |job| jobs::above(tables, *job)).last()
    }
}

impl Pass {
    /// `None` if the erasure is finished. Takes time in proportion to the size of the ledger.
    pub fn plan(tables: &impl Tables, erasure: &ErasureRecord, now: Millis, defect: Defect) -> Option<Self> {
        let &ErasureRecord { id, team, .. } = erasure;
        let subject: Subject = read(tables, &tables::erasure_subject(id))?;
        let mut pass = Self { erasure: id, commands: VecDeque::new(), roots: VecDeque::new() };
        let trees = jobs::trees(tables, team, &subject, now);
        let (ready, mut waiting): (Vec<Tree>, Vec<Tree>) =
            trees.into_iter().partition(|tree| !tree.is_live && tree.waits_for.is_empty());
        if defect.is(Defect::ErasureSkipsLiveJobs) {
            waiting.clear();
        }
        let waits_for = waits_for(&waiting);
        if waits_for != erasure.waits_for {
            pass.push(ErasureStep::Wait(waits_for));
        }
        if matches!(subject, Subject::Customer { cancels: true, .. }) {
            waiting.iter().flat_map(|tree| &tree.to_cancel).for_each(|job| pass.push(ErasureStep::Cancel(*job)));
        }
        // What has the key itself comes last, because a live call would write its state again.
        let has_no_jobs = ready.is_empty() && waiting.is_empty();
        if ready.is_empty() && !has_no_jobs {
            return Some(pass);
        }
        // R215: a job can get such an event until it is erased. The next pass finds that job, because the publisher is still there.
        let events = published_events(tables, team, &subject, &ready);
        if !events.is_empty() {
            events.chunks(EXPIRED_KEPT_MAX).for_each(|events| pass.push(ErasureStep::EraseEvents(events.to_vec())));
            return Some(pass);
        }
        pass.push_all(tables, team, Others::find(tables, team, &subject, &ready, has_no_jobs, now));
        for tree in ready {
            match defect.is(Defect::ErasureBeginsAtTop) {
                true => pass.roots.extend(tree.roots),
                false => pass.roots.extend(tree.roots.into_iter().rev()),
            }
        }
        if has_no_jobs && pass.commands.is_empty() {
            // This covers the sets that were released, and all saved output that was replaced or has lost its job.
            let (seen, sets) = Needs::scan(tables).unused(Millis(1));
            sets.chunks(EXPIRED_SETS_MAX)
                .for_each(|sets| pass.push(ErasureStep::RemoveSets { seen, sets: sets.to_vec() }));
            pass.push(ErasureStep::Finish);
        }
        Some(pass)
    }

    /// The next command. `records` must have the changes of the previous one, which must have [succeeded](Self::continues).
    pub fn next_command(&mut self, records: &impl Records) -> Option<Command> {
        if let Some(command) = self.commands.pop_front() {
            return Some(command);
        }
        // A job with many steps, and an array, take several commands.
        let is_left = |job: &JobId| records.read(&tables::spec(*job)).is_some();
        self.roots.drain(..self.roots.iter().position(is_left).unwrap_or(self.roots.len()));
        let first = *self.roots.front()?;
        let plain = self.roots.iter().copied().take_while(|job| job.is_plain()).take(EXPIRED_JOBS_MAX).filter(is_left);
        let jobs = if first.is_array() { vec![first] } else { plain.collect() };
        Some(ErasureCommand::Advance(self.erasure, ErasureStep::RemoveJobs(jobs)).into())
    }

    /// Whether the pass may continue after this reply. Otherwise the ledger has changed, and the next pass must look again.
    #[must_use]
    pub const fn continues(reply: &Reply) -> bool {
        !matches!(reply, Reply::Refused(_) | Reply::Expired { records: 0 })
    }

    fn push(&mut self, step: ErasureStep) {
        self.commands.push_back(ErasureCommand::Advance(self.erasure, step).into());
    }

    /// Sets come first, because they are found through all the others.
    fn push_all(&mut self, records: &impl Records, team: TeamId, others: Others) {
        let Others { cached, outputs, sums, entries, steps, sets, .. } = others;
        let seen = read::<MetaRecord>(records, &META).map_or(0, |meta| meta.index);
        sets.chunks(EXPIRED_SETS_MAX)
            .for_each(|sets| self.push(ErasureStep::ReleaseSets { seen, sets: sets.to_vec() }));
        sums.chunks(SUMS_MERGED_MAX).for_each(|sums| self.push(ErasureStep::MergeSums(sums.to_vec())));
        steps.into_iter().for_each(|step| self.push(step));
        let cached =
            cached.chunks(EXPIRED_ENTRIES_MAX).map(|cached| Command::Cache(CacheCommand::Expire(cached.to_vec())));
        let outputs = outputs.chunks(EXPIRED_SETS_MAX).map(|outputs| FilesCommand::ExpireOutput(outputs.to_vec()));
        let entries = entries.chunks(EXPIRED_KEPT_MAX);
        let entries = entries.map(|entries| DefinitionCommand::ExpireKeptEvents { team, entries: entries.to_vec() });
        self.commands.extend(cached.chain(outputs.map(Command::from)).chain(entries.map(Command::from)));
    }
}

impl Others {
    /// Finds what belongs to these trees, and `with_own` also what has the label or the key itself.
    fn find(
        tables: &impl Tables,
        team: TeamId,
        subject: &Subject,
        trees: &[Tree],
        with_own: bool,
        now: Millis,
    ) -> Self {
        let (label, key) = match subject {
            Subject::Customer { label, key, .. } if with_own => (label.as_ref(), key.as_deref()),
            _ => (None, None),
        };
        let jobs: BTreeSet<JobId> = trees.iter().flat_map(|tree| tree.jobs.iter().copied()).collect();
        let sources: BTreeSet<JobId> = trees.iter().flat_map(|tree| tree.answered_by.iter().copied()).collect();
        let mut others = Self::default();
        let mut cached_jobs = BTreeSet::new();
        visit(tables, &Table::Cached.prefix(), |stored, entry: CacheEntry| {
            let job = entry.source.job;
            let is_own = entry.owner.is_some_and(|of| {
                let has_label = label.is_some_and(|(name, value)| of.labels.get(name) == Some(value));
                of.team == team && (has_label || of.keys.iter().any(|own| Some(own.as_str()) == key))
            });
            if is_own || jobs.contains(&job.whole()) || sources.contains(&job) {
                others.cached.extend(stored.last_chunk().map(|digest| (entry.until, CacheKey(*digest))));
                others.keys.insert(Key::from(stored));
                cached_jobs.insert(job);
            }
        });
        visit(tables, &Table::SavedOutputs.prefix(), |stored, OutputRecord { job, fence, .. }| {
            let is_only_cached = || cached_jobs.contains(&job) && tables.read(&tables::spec(job.whole())).is_none();
            if jobs.contains(&job.whole()) || is_only_cached() {
                others.outputs.push((job, fence));
                others.keys.insert(Key::from(stored));
            }
        });
        others.find_sums(tables, team, trees, (label, key), Day::at(now.0));
        others.find_service_sums(tables, team, &jobs, (label, key), Day::at(now.0));
        if let Some(key) = key {
            others.find_by_key(tables, team, key);
        }
        others.sets = Without { tables, jobs: &jobs, keys: &others.keys }.freed_sets();
        others
    }

    fn find_sums(
        &mut self,
        records: &impl Records,
        team: TeamId,
        trees: &[Tree],
        (label, key): (Option<&(String, String)>, Option<&str>),
        today: Day,
    ) {
        let oldest = Day(today.0.saturating_sub(COST_DAYS_KEPT + 1));
        let mut add = |first: Day, by: &CostBy, value: &str| {
            let unreported = matches!(by, CostBy::Label(_)).then(|| SumKey::unreported(today, team, by, value));
            let kinds = [SumKey::of(today, team, by, value)].into_iter().chain(unreported);
            let sums = kinds.flat_map(|sum| first.max(oldest).to(today).map(move |day| SumKey { day, ..sum }));
            self.sums.extend(sums.filter(|sum| records.read(&tables::cost_sum(*sum)).is_some()));
        };
        label.into_iter().for_each(|(name, value)| add(oldest, &CostBy::Label(name.clone()), value));
        key.into_iter().for_each(|key| add(oldest, &CostBy::Key, key));
        // The sum of a job has its name. The time in an id may be a little ahead.
        for job in trees.iter().flat_map(|tree| &tree.roots) {
            if records.read(&tables::spending(*job)).is_some() {
                add(Day(Day::at(job.time_ms()).0.saturating_sub(1)), &CostBy::Job, &job.to_string());
            }
        }
    }

    /// R216: the sums of paid services on which only the erased jobs, or only jobs with the label or the key, have spent.
    fn find_service_sums(
        &mut self,
        tables: &impl Tables,
        team: TeamId,
        jobs: &BTreeSet<JobId>,
        (label, key): (Option<&(String, String)>, Option<&str>),
        today: Day,
    ) {
        let of_label = label.map(|(name, value)| SumKey::of(today, team, &CostBy::Label(name.clone()), value));
        let of_key = key.map(|key| SumKey::of(today, team, &CostBy::Key, key));
        let is_gone = |job: &JobId| jobs.contains(job) || tables.read(&tables::spec(*job)).is_none();
        for day in Day(today.0.saturating_sub(COST_DAYS_KEPT + 1)).to(today) {
            let shared = SumKey::shared(day, team, &CostBy::Model);
            let first = tables::cost_sum(shared);
            visit(tables, &first[..first.len() - shared.value.len()], |stored, sum: SumRecord| {
                let Some(spenders) = sum.spenders else { return };
                let mut own = of_label.into_iter().chain(of_key);
                let is_own = own.any(|own| spenders.common.contains(&SumKey { day, ..own }));
                let is_of_jobs = spenders.has_all_jobs()
                    && spenders.jobs.iter().any(|job| jobs.contains(job))
                    && spenders.jobs.iter().all(is_gone);
                self.sums.extend(tables::of_cost_sum(stored).filter(|_| is_own || is_of_jobs));
            });
        }
    }

    fn find_by_key(&mut self, tables: &impl Tables, team: TeamId, key: &str) {
        tables.scan(&Table::FunctionKeys.of_team(team), &mut |stored, _| {
            let name = tables::function_key_of(stored).filter(|name| name.team == team && name.key == key);
            if let Some(name) = name.filter(|_| has_state(tables, stored)) {
                let [queue, function, key] = [name.queue, name.function, key].map(str::to_owned);
                self.steps.push(ErasureStep::RemoveState { queue, function, key });
                self.keys.insert(Key::from(stored));
            }
        });
        visit(tables, &tables::kept_entries(team), |stored, entry: KeptEntry| {
            let topic = match &entry {
                KeptEntry::Event(event) => &event.topic,
                KeptEntry::Cursor(topic) => topic,
            };
            self.entries.extend(tables::of_kept_entry(stored).filter(|_| topic.key.as_deref() == Some(key)));
        });
        // A workspace is a named file set whose name is the key of its jobs.
        let name = tables::files_name(team, key);
        if tables.read(&name).is_some() {
            self.steps.push(ErasureStep::RemoveName(key.to_owned()));
            self.keys.insert(name);
        }
    }
}

/// The kept events that a customer's jobs have published, and that still have their inputs. Those with its key are removed whole.
fn published_events(tables: &impl Tables, team: TeamId, subject: &Subject, trees: &[Tree]) -> Vec<u64> {
    let Subject::Customer { key, .. } = subject else { return Vec::new() };
    let jobs: BTreeSet<JobId> = trees.iter().flat_map(|tree| tree.jobs.iter().copied()).collect();
    let mut numbers = Vec::new();
    visit(tables, &tables::kept_entries(team), |_, entry: KeptEntry| {
        let KeptEntry::Event(event) = entry else { return };
        let has_key = key.is_some() && event.topic.key == *key;
        if !event.is_erased && !has_key && event.publisher.is_some_and(|job| jobs.contains(&job.whole())) {
            numbers.push(event.number);
        }
    });
    numbers
}

fn has_state(records: &impl Records, key: &[u8]) -> bool {
    read::<KeyRecord>(records, key).is_some_and(|known| !known.version_bytes.is_empty())
}

fn waits_for<'t>(trees: impl IntoIterator<Item = &'t Tree>) -> Vec<JobId> {
    let mut seen = BTreeSet::new();
    let jobs = trees.into_iter().flat_map(|tree| tree.waits_for.iter().copied());
    jobs.filter(|job| seen.insert(*job)).take(WAITS_NAMED_MAX).collect()
}
