//! Finds the jobs of an erasure, with all that hangs below them, and says which can be removed now.
//!
//! A step is removed only with the job at the top of its tree (R34), so a tree is erased as a whole if any of its jobs matches.
//! The tree of a customer also has the jobs to which its data has passed (R215).

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use super::{Subject, links::Links, read, visit};
use crate::{
    array::{ArrayProgress, ArrayRecord},
    files::OutputRecord,
    history::End,
    ids::{JobId, TeamId},
    kept_event::KeptEntry,
    ledger::Tables,
    named_jobs::NamedJobsRecord,
    outcome::Tails,
    record::{AttemptRecord, Course, JobRecord},
    spec::JobSpec,
    step::{StepList, StepRecord},
    tables::{self, Key, Table},
    units::Millis,
};

/// A node saves output after the end of its attempt. Output that arrived after the erasure would stay in the voters' packs, so a
/// job waits this long for it, if its tails show that there is more.
const LONG_OUTPUT_PATIENCE: Millis = Millis(30_000);
/// The same if the ledger can't tell whether output will be saved.
const OUTPUT_PATIENCE: Millis = Millis(3_000);

/// A job, array or run, and all that is erased with it.
#[derive(Debug, Default)]
pub(super) struct Tree {
    /// Those that a command of their own removes. Each comes before those that are found through it.
    pub(super) roots: Vec<JobId>,
    /// The roots and their steps.
    pub(super) jobs: Vec<JobId>,
    /// How many of the roots are jobs of their own that have got its data.
    pub(super) recipients: usize,
    /// The ends of those that have ended.
    pub(super) ends: Vec<End>,
    /// Whether one of them has not ended.
    pub(super) is_live: bool,
    /// Live roots that are not being stopped, and that no job above them stops.
    pub(super) to_cancel: Vec<JobId>,
    /// Jobs that must end or settle first: its own, and those that get its files.
    pub(super) waits_for: Vec<JobId>,
    /// The keys of the states that its calls have used.
    pub(super) states: Vec<Key>,
    /// The attempts whose cached results have answered its jobs.
    pub(super) answered_by: Vec<JobId>,
}

impl JobRecord {
    /// Whether it is being stopped or cleans up, so that a cancel would be its second one (R61).
    pub(crate) fn is_ending(&self) -> bool {
        self.needs_no_steps() || self.run().is_some_and(|run| run.stop.is_some())
    }
}

impl JobSpec {
    /// The keys by which an erasure finds it: its own or its workspace, and that of the event which has started it.
    pub(crate) fn customer_keys(&self) -> impl Iterator<Item = &str> {
        let of_event = self.origin.as_ref().and_then(|origin| origin.event_key.as_deref());
        self.key_or_workspace().map(String::as_str).into_iter().chain(of_event)
    }
}

/// The state of one search for trees.
struct Search<'t, T> {
    tables: &'t T,
    now: Millis,
    seen: BTreeSet<JobId>,
    /// The retries of arrays, by the array whose items they read.
    borrowers: BTreeMap<JobId, Vec<JobId>>,
    /// A live job for each job that must stay for it (R101).
    users: BTreeMap<JobId, JobId>,
}

/// The trees of a subject, the oldest first.
pub(super) fn trees(tables: &impl Tables, team: TeamId, subject: &Subject, now: Millis) -> Vec<Tree> {
    let (mut tops, links): (BTreeSet<JobId>, Links) = match subject {
        Subject::Jobs(jobs) => {
            let kept = jobs.iter().copied().filter(|job| tables.read(&tables::spec(*job)).is_some());
            (kept.collect(), Links::default())
        }
        Subject::Customer { label, key, .. } => {
            let jobs = matching(tables, team, label.as_ref(), key.as_deref());
            (jobs.into_iter().map(|job| top_of(tables, job)).collect(), Links::find(tables, team))
        }
    };
    tops.extend(trial_runs(tables, team, subject).into_iter().map(|run| top_of(tables, run)));
    let mut search = Search { tables, now, seen: BTreeSet::new(), borrowers: BTreeMap::new(), users: BTreeMap::new() };
    visit(tables, &Table::Arrays.prefix(), |_, array: ArrayRecord| {
        if let Some(owner) = array.items_of.filter(|owner| *owner != array.id) {
            search.borrowers.entry(owner).or_default().push(array.id);
        }
    });
    visit(tables, &Table::NamedJobs.prefix(), |_, named: NamedJobsRecord| {
        search.users.extend(named.jobs.iter().map(|job| (*job, named.by)));
    });
    let tree = |top| {
        let mut tree = Tree::default();
        search.add_root(&mut tree, top);
        search.add_recipients(&mut tree, &links, &tops);
        Some(tree).filter(|tree| !tree.jobs.is_empty())
    };
    tops.iter().copied().filter_map(tree).collect()
}

/// R238: the runs of trials that have copied from the subject. The jobs that they repeat may be gone.
fn trial_runs(tables: &impl Tables, team: TeamId, subject: &Subject) -> Vec<JobId> {
    let mut runs = Vec::new();
    for table in [Table::Live, Table::Ended] {
        visit(tables, &table.prefix(), |_, job: JobRecord| {
            runs.extend((job.trial_of().is_some() && job.team() == team).then_some(job.id));
        });
    }
    runs.retain(|run| {
        let spec: Option<JobSpec> = read(tables, &tables::spec(*run));
        let Some(sources) = spec.as_ref().and_then(JobSpec::trial_run).map(|run| &run.sources) else { return false };
        match subject {
            Subject::Jobs(jobs) => sources.jobs.iter().any(|job| jobs.contains(job)),
            Subject::Customer { label, key, .. } => {
                label.as_ref().is_some_and(|label| sources.labels.contains(label))
                    || key.as_ref().is_some_and(|key| sources.keys.contains(key))
            }
        }
    });
    runs
}

/// The jobs and arrays that have the label or the key, or have waited for an event with that key.
fn matching(tables: &impl Tables, team: TeamId, label: Option<&(String, String)>, key: Option<&str>) -> Vec<JobId> {
    let mut jobs = key.map(|key| receivers(tables, team, key)).unwrap_or_default();
    visit(tables, &Table::Specs.prefix(), |stored, spec: JobSpec| {
        let Some(job) = tables::job_of_spec(stored).filter(|_| spec.team() == team) else { return };
        let has_label = label.is_some_and(|(name, value)| spec.labels.get(name) == Some(value));
        if (has_label || spec.customer_keys().any(|own| Some(own) == key)) && !is_managed(tables, job) {
            jobs.push(job);
        }
    });
    jobs
}

/// The steps that have waited for an event with this key, and jobs that have received one through a step that may be gone.
fn receivers(tables: &impl Tables, team: TeamId, key: &str) -> Vec<JobId> {
    let mut readers = BTreeSet::new();
    visit(tables, &tables::kept_entries(team), |stored, entry: KeptEntry| {
        if matches!(entry, KeptEntry::Cursor(topic) if topic.key.as_deref() == Some(key)) {
            readers.extend(tables::of_kept_entry(stored).and_then(|(_, reader)| reader));
        }
    });
    let mut jobs = Vec::new();
    for table in [Table::Live, Table::Ended] {
        visit(tables, &table.prefix(), |_, job: JobRecord| {
            let awaits = job.awaited_event().is_some_and(|event| event.topic.key.as_deref() == Some(key));
            // The last job of a chain comes after all its events. So may a job whose predecessor has expired.
            let is_last = job.flow().is_none_or(|flow| flow.continued_as.is_none());
            let has_gap = || {
                let before = job.flow().and_then(|flow| flow.continues);
                before.is_some_and(|before| tables.read(&tables::spec(before)).is_none())
            };
            let has_received =
                readers.contains(&job.event_reader()) && (is_last || has_gap()) && !is_managed(tables, job.id);
            jobs.extend(((awaits || has_received) && job.team() == team).then_some(job.id));
        });
    }
    jobs
}

/// A service would replace its instances for ever. They have their labels from its definition.
fn is_managed(tables: &impl Tables, job: JobId) -> bool {
    read(tables, &tables::live(job)).is_some_and(|job: JobRecord| job.check_unmanaged().is_err())
}

fn top_of(tables: &impl Tables, job: JobId) -> JobId {
    successors(Some(job), |job| above(tables, *job)).last().unwrap_or(job)
}

/// The job or run that this one is a step of, if that is kept.
pub(super) fn above(tables: &impl Tables, job: JobId) -> Option<JobId> {
    let parent = match job.is_array() {
        true => read::<ArrayRecord>(tables, &tables::array(job))?.run?,
        false => {
            let record = record(tables, job)?;
            match record.step_of() {
                Some(of) => read::<StepList>(tables, &tables::step_list(of.list))?.holder,
                None => record.parent()?,
            }
        }
    };
    tables.read(&tables::spec(parent)).map(|_| parent)
}

fn record(tables: &impl Tables, job: JobId) -> Option<JobRecord> {
    read(tables, &tables::ended(job)).or_else(|| read(tables, &tables::live(job)))
}

impl<T: Tables> Search<'_, T> {
    fn add_root(&mut self, tree: &mut Tree, job: JobId) {
        if !self.seen.contains(&job) && self.tables.read(&tables::spec(job)).is_some() {
            tree.roots.push(job);
            self.add(tree, job);
        }
    }

    /// Adds all that has got data from the tree, directly or not. Those in `tops` have trees of their own.
    fn add_recipients(&mut self, tree: &mut Tree, links: &Links, tops: &BTreeSet<JobId>) {
        let mut next = 0;
        while let Some(&job) = tree.jobs.get(next) {
            next += 1;
            for &recipient in links.recipients_of(job) {
                let top = top_of(self.tables, recipient);
                if !tops.contains(&top) && !is_managed(self.tables, top) {
                    let before = tree.jobs.len();
                    self.add_root(tree, top);
                    tree.recipients += usize::from(tree.jobs.len() > before);
                }
            }
        }
    }

    /// Returns the job that this one has replaced or repeats.
    fn add(&mut self, tree: &mut Tree, job: JobId) -> Option<JobId> {
        self.seen.insert(job);
        tree.jobs.push(job);
        tree.waits_for.extend(self.users.get(&job));
        // A timer gives an overdue job back, and the leader closes the charges of an ended one.
        if [tables::overdue_job(job), tables::open_charge(job)].iter().any(|key| self.tables.read(key).is_some()) {
            tree.waits_for.push(job);
        }
        if job.is_array() {
            self.add_array(tree, job);
            return None;
        }
        let record = record(self.tables, job)?;
        self.note_end(tree, job, record.state.ended_at(), record.is_ending());
        if record.state.ended_at().is_some_and(|at| record.attempts.iter().any(|it| self.may_save(job, it, at))) {
            tree.waits_for.push(job);
        }
        tree.states.extend(record.function_key().map(tables::function_key));
        tree.answered_by.extend(record.attempts.iter().filter_map(AttemptRecord::cached_from));
        self.add_steps(tree, &record);
        for step in record.run().into_iter().flat_map(|run| &run.steps).filter_map(|step| step.job) {
            // A retry names the jobs of the earlier run too.
            if above(self.tables, step) == Some(job) {
                self.add_root(tree, step);
            }
        }
        record.retry_of
    }

    fn add_array(&mut self, tree: &mut Tree, array: JobId) {
        let progress = read::<ArrayProgress>(self.tables, &tables::ended_array(array))
            .or_else(|| read(self.tables, &tables::live_array(array)));
        let Some(progress) = progress else { return };
        self.note_end(tree, array, progress.ended_at(), progress.cancelled);
        if progress.ended_at().is_some_and(|at| self.now < at.after(OUTPUT_PATIENCE)) {
            tree.waits_for.push(array);
        }
        // The items stay as long as a retry reads them.
        for retry in self.borrowers.remove(&array).unwrap_or_default() {
            self.add_root(tree, retry);
        }
    }

    fn add_steps(&mut self, tree: &mut Tree, record: &JobRecord) {
        let Some(list) = record.extras.as_ref().and_then(|extras| extras.list) else { return };
        if read::<StepList>(self.tables, &tables::step_list(list)).is_none_or(|list| list.holder != record.id) {
            return;
        }
        let mut steps = Vec::new();
        visit(self.tables, &tables::steps(list), |_, step: StepRecord| steps.push(step.job));
        for step in steps {
            // The earlier jobs of a step that ran again have left the list, and have its input too.
            let mut former = self.add(tree, step);
            while let Some(job) = former.filter(|job| !self.seen.contains(job)) {
                if self.tables.read(&tables::ended(job)).is_none() {
                    break;
                }
                tree.roots.push(job);
                former = self.add(tree, job);
            }
        }
    }

    fn note_end(&self, tree: &mut Tree, job: JobId, ended_at: Option<Millis>, is_ending: bool) {
        if let Some(at) = ended_at {
            return tree.ends.push(End { at, job });
        }
        tree.is_live = true;
        if above(self.tables, job).is_none() {
            tree.waits_for.push(job);
            tree.to_cancel.extend((!is_ending).then_some(job));
        }
    }

    /// Whether the node of an attempt may still save its output.
    fn may_save(&self, job: JobId, attempt: &AttemptRecord, ended_at: Millis) -> bool {
        let Course::Ended { end, .. } = &attempt.course else { return false };
        let fence = attempt.placed.fence;
        let is_cut = || read::<Tails>(self.tables, &tables::tails(job, fence)).is_some_and(|tails| tails.is_cut());
        let is_recent = |patience: Millis| self.now < ended_at.after(patience);
        end.cached_from.is_none()
            && ((is_recent(OUTPUT_PATIENCE) && end.has_output) || (is_recent(LONG_OUTPUT_PATIENCE) && is_cut()))
            && OutputRecord::read(self.tables, job, fence).is_none_or(|output| !output.is_final)
    }
}
