//! The retention that a queue or definition names is a promise: no limit removes its jobs early (R167).
//!
//! A changed retention also applies to ended jobs, so apply keeps no sums. The leader measures what is promised when a limit is
//! nearly reached, and notes which teams have used their shares. Apply then refuses their new jobs of that kind.

use std::{cmp::Reverse, collections::BTreeMap};

pub use quorla_api::{Retainer, RetentionLimit, RetentionShare};
use serde::{Deserialize, Serialize};

use crate::{
    array::{ArrayProgress, ArrayRecord},
    definition::DefinitionRecord,
    files::{FilesHead, Needs, read},
    history::{End, kept_bytes},
    ids::{JobId, TeamId},
    ledger::{Ledger, Records, Tables},
    record::{JobRecord, MetaRecord, QueueLimitsRecord},
    spec::JobSpec,
    tables::{self, META, Table},
    team::TeamRecord,
    units::Millis,
};

/// Shares in one note. Those that are exceeded most are in it.
pub const SHARES_MAX: usize = 256;
/// Queues and definitions that one share names.
pub const RETAINERS_MAX: usize = 8;
/// Each limit divided by this is left for the jobs without a promise.
const UNPROMISED_DIVISOR: u64 = 5;
/// A share is noted from this percentage of its use on, so that people hear of it before jobs are refused.
const NOTED_PERCENT: u64 = 90;

/// The retention of one ended job or array.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Promise {
    /// The team of the job.
    pub team: TeamId,
    /// Its definition if that names a retention, and otherwise its queue.
    pub retainer: Retainer,
    /// For how long after its end it is kept.
    pub retention: Millis,
    /// Whether it is an instance of a service or a continuation, which no submit has asked for.
    pub is_automatic: bool,
}

/// What the leader has last measured. The default says that no team is near its share, and is not stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promises {
    /// How much is promised to all teams together, of each limit in `shares`.
    pub kept: Vec<(RetentionLimit, u64)>,
    /// The shares that are used up, or nearly; at most [`SHARES_MAX`].
    pub shares: Vec<(TeamId, RetentionShare)>,
}

/// What is promised of each limit, by team, and then by queue or definition.
#[derive(Default)]
struct Sums(BTreeMap<RetentionLimit, BTreeMap<TeamId, BTreeMap<Retainer, u64>>>);

impl Promise {
    /// The promise of an ended job or array, also if its time is over.
    pub fn read(records: &(impl Records + ?Sized), job: JobId) -> Option<Self> {
        if job.is_plain() {
            let record: JobRecord = read(records, &tables::ended(job))?;
            let definition = record.origin().map(|origin| origin.definition.as_str());
            let is_automatic = record.extras.as_ref().is_some_and(|extras| extras.is_automatic());
            return Some(Self { is_automatic, ..Self::of(records, record.team(), definition, &record.queue)? });
        }
        let record: ArrayRecord = read(records, &tables::array(job))?;
        let origin = record.run.and_then(|_| read::<JobSpec>(records, &tables::spec(job))?.origin);
        Self::of(records, record.team(), origin.as_ref().map(|origin| origin.definition.as_str()), &record.queue)
    }

    /// The same, unless its time is over.
    pub fn at(records: &(impl Records + ?Sized), end: End, now: Millis) -> Option<Self> {
        Self::read(records, end.job).filter(|promise| now <= end.at.after(promise.retention))
    }

    /// The promise that a job of this definition and queue gets.
    pub(crate) fn of(
        records: &(impl Records + ?Sized),
        team: TeamId,
        definition: Option<&str>,
        queue: &str,
    ) -> Option<Self> {
        let promise = |name: &str, is_definition: bool, retention: Option<Millis>| {
            let retention = retention?;
            Some(Self {
                team,
                retainer: Retainer { name: name.to_owned(), is_definition },
                retention,
                is_automatic: false,
            })
        };
        let of_definition = |name: &str| {
            promise(name, true, read::<DefinitionRecord>(records, &tables::definition(team, name))?.retention)
        };
        let of_queue =
            || promise(queue, false, read::<QueueLimitsRecord>(records, &tables::queue_limits(team, queue))?.retention);
        definition.and_then(of_definition).or_else(of_queue)
    }
}

impl Promises {
    /// Reads the last note.
    pub fn read(records: &(impl Records + ?Sized)) -> Self {
        read(records, &Table::Promises.prefix()).unwrap_or_default()
    }

    /// Finds the shares of these limits that are used up, or nearly. If the cluster is near one of the limits, this takes time in
    /// proportion to the size of the ledger.
    pub fn measure(tables: &impl Tables, limits: &[(RetentionLimit, u64)]) -> Self {
        let meta: MetaRecord = read(tables, &META).unwrap_or_default();
        let files = FilesHead::read(tables).files;
        let used = |limit: RetentionLimit| match limit {
            RetentionLimit::Jobs => meta.ended_jobs,
            RetentionLimit::JobsBytes => meta.ended_bytes.0,
            RetentionLimit::Arrays => meta.ended_arrays,
            RetentionLimit::Tasks => meta.ended_tasks,
            RetentionLimit::ArraysBytes => meta.ended_array_bytes.0,
            RetentionLimit::FilesBytes => files.bytes.0,
            RetentionLimit::FileSets => files.sets,
        };
        let mut sums = Sums::default();
        let mut promises = Self::default();
        for &(limit, max) in limits {
            let pool = max - max / UNPROMISED_DIVISOR;
            if is_near(used(limit), pool) {
                sums.count(tables, limit, meta.clock);
                promises.add(tables, limit, pool, &sums);
            }
        }
        promises.shares.sort_by_key(|(_, share)| Reverse(share.used.saturating_mul(100) / share.max.max(1)));
        promises.shares.truncate(SHARES_MAX);
        promises
    }

    /// The shares of a team that are used up, or nearly.
    pub fn of(&self, team: TeamId) -> impl Iterator<Item = &RetentionShare> {
        self.shares.iter().filter(move |(of, _)| *of == team).map(|(_, share)| share)
    }

    /// Whether a job with this promise stays at a limit. Automatic jobs can't be refused, so they stay only within their team's
    /// share.
    #[must_use]
    pub fn spares(&self, promise: &Promise) -> bool {
        !promise.is_automatic || !self.of(promise.team).any(RetentionShare::is_used_up)
    }

    /// Raises a limit as far as it takes to leave room for the jobs without a promise. Otherwise they would be removed as they end.
    #[must_use]
    pub fn raised(&self, limit: RetentionLimit, max: u64) -> u64 {
        let kept = self.kept.iter().find(|(of, _)| *of == limit).map_or(0, |(_, kept)| *kept);
        max.max(kept.saturating_add(max / UNPROMISED_DIVISOR))
    }

    /// A team may have what the others leave of `pool`, and in any case its part by the weights of those that have promises.
    fn add(&mut self, records: &impl Records, limit: RetentionLimit, pool: u64, sums: &Sums) {
        let Some(teams) = sums.0.get(&limit) else { return };
        let weight = |team: TeamId| {
            read::<TeamRecord>(records, &tables::team(team)).map_or(1, |it| u64::from(it.settings.share))
        };
        let weights: u64 = teams.keys().copied().map(weight).sum();
        let all: u64 = teams.values().flat_map(BTreeMap::values).sum();
        let before = self.shares.len();
        for (team, retainers) in teams {
            let used: u64 = retainers.values().sum();
            let max = (pool.saturating_mul(weight(*team)) / weights).max(pool.saturating_sub(all - used));
            if is_near(used, max) {
                let mut largest: Vec<(&Retainer, &u64)> = retainers.iter().collect();
                largest.sort_by_key(|(_, amount)| Reverse(**amount));
                let retainers = largest.into_iter().take(RETAINERS_MAX).map(|(it, _)| it.clone()).collect();
                self.shares.push((*team, RetentionShare { limit, used, max, retainers }));
            }
        }
        if self.shares.len() > before {
            self.kept.push((limit, all));
        }
    }
}

impl Sums {
    /// Makes the scan that this limit needs, unless an earlier one has counted it too.
    fn count(&mut self, tables: &impl Tables, limit: RetentionLimit, now: Millis) {
        if self.0.contains_key(&limit) {
            return;
        }
        match limit {
            RetentionLimit::Jobs | RetentionLimit::JobsBytes => self.count_jobs(tables, now),
            RetentionLimit::Arrays | RetentionLimit::Tasks | RetentionLimit::ArraysBytes => {
                self.count_arrays(tables, now);
            }
            RetentionLimit::FilesBytes | RetentionLimit::FileSets => {
                for (team, retainer, bytes) in Needs::scan(tables).promised() {
                    self.add(team, retainer, &[(RetentionLimit::FileSets, 1), (RetentionLimit::FilesBytes, bytes.0)]);
                }
            }
        }
    }

    fn count_jobs(&mut self, stored: &impl Tables, now: Millis) {
        stored.scan(&Table::EndedAt.prefix(), &mut |key, _| {
            let Some((at, job)) = tables::job_of_ended_at(key) else { return };
            let Some(Promise { team, retainer, .. }) = Promise::at(stored, End { at, job }, now) else { return };
            self.add(
                team,
                &retainer,
                &[(RetentionLimit::Jobs, 1), (RetentionLimit::JobsBytes, kept_bytes(stored, job))],
            );
        });
    }

    fn count_arrays(&mut self, stored: &impl Tables, now: Millis) {
        stored.scan(&Table::ArrayEndedAt.prefix(), &mut |key, _| {
            let Some((at, job)) = tables::array_of_ended_at(key) else { return };
            let Some(Promise { team, retainer, .. }) = Promise::at(stored, End { at, job }, now) else { return };
            let tasks = read::<ArrayRecord>(stored, &tables::array(job)).map_or(0, |array| u64::from(array.tasks));
            let bytes = read::<ArrayProgress>(stored, &tables::ended_array(job)).map_or(0, |array| array.kept_bytes.0);
            let amounts =
                [(RetentionLimit::Arrays, 1), (RetentionLimit::Tasks, tasks), (RetentionLimit::ArraysBytes, bytes)];
            self.add(team, &retainer, &amounts);
        });
    }

    fn add(&mut self, team: TeamId, retainer: &Retainer, amounts: &[(RetentionLimit, u64)]) {
        for &(limit, amount) in amounts {
            *self.0.entry(limit).or_default().entry(team).or_default().entry(retainer.clone()).or_default() += amount;
        }
    }
}

impl Ledger {
    /// What the leader has last noted about promises.
    #[must_use]
    pub const fn promises(&self) -> &Promises {
        &self.hot.promises
    }
}

const fn is_near(used: u64, max: u64) -> bool {
    used.saturating_mul(100) >= max.saturating_mul(NOTED_PERCENT)
}
