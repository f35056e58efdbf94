//! Selects the oldest records that exceed the retention limits (R10, R12, R24).
//!
//! Owns the choice of candidates; apply checks them again and does the removing. Reads a bounded number of records from
//! the old end of a table, never a whole one.

use std::ops::ControlFlow;

use quorla_ledger::{
    audit::{AuditHead, AuditRow},
    cache::{CACHE_BYTES_MAX, CacheKey, EXPIRED_ENTRIES_MAX},
    codec,
    command::{Command, DefinitionCommand},
    cost::{Day, EXPIRED_SUMS_MAX, SumKey},
    event::EventPage,
    history::kept_bytes,
    ids::{JobId, RequestId, TeamId},
    kept_event::{KeptEntry, KeptHead},
    ledger::{Records, Tables},
    limits::{
        AUDIT_AGE, AUDIT_BYTES, DEDUP_RECORDS_MAX, DEDUP_WINDOW, DELIVERY_WINDOW, ENDED_ARRAY_BYTES_MAX,
        ENDED_ARRAYS_MAX, ENDED_BYTES_MAX, ENDED_JOBS_AGE, ENDED_JOBS_MAX, ENDED_TASKS_MAX, EVENTS_AGE_MAX,
        EVENTS_BYTES_MAX, EXPIRED_JOBS_MAX, EXPIRED_KEPT_MAX, EXPIRED_RECORDS_MAX, KEPT_EVENTS_AGE, KEPT_EVENTS_BYTES,
    },
    memory::MemoryTables,
    promise::{Promises, RetentionLimit},
    record::{MetaRecord, Stored},
    tables::{self, Table},
    team::{SWEPT, SWEPT_KEYS_MAX, TeamCommand},
    units::{Bytes, Millis},
};

use super::{Task, eviction::Excess};

/// Jobs that one round removes, in several commands at once: one at a time would be slower than jobs can end.
pub(super) const ROUND_JOBS_MAX: usize = 16 * EXPIRED_JOBS_MAX;
/// The same for requests.
pub(super) const ROUND_REQUESTS_MAX: usize = 4 * EXPIRED_RECORDS_MAX;
/// The same for the published events of one team. A round ends after four times as many.
const ROUND_KEPT_MAX: usize = 8 * EXPIRED_KEPT_MAX;
/// This many jobs beyond the limit end a pause of retention. Otherwise a busy cluster builds up a backlog whose removal slows
/// down other requests.
pub(super) const SURPLUS_JOBS_MAX: u64 = 10 * EXPIRED_JOBS_MAX as u64;
/// The same for requests: one full command.
pub(super) const SURPLUS_REQUESTS_MAX: u64 = EXPIRED_RECORDS_MAX as u64;
/// The same for limits in bytes: several hundred small jobs.
pub(super) const SURPLUS_BYTES_MAX: Bytes = Bytes(256 << 10);

/// Receives the key and the value of each record of a scan.
pub type Visit<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> ControlFlow<()>;

/// Stored records, oldest first.
pub trait History: Records {
    /// Visits the records of a table in key order, until told to stop.
    fn scan_oldest(&self, table: Table, visit: Visit<'_>);

    /// The same for the keys with this prefix.
    fn scan_prefix(&self, prefix: &[u8], visit: Visit<'_>);

    /// The same from a key of the table on.
    fn scan_from(&self, table: Table, from: &[u8], visit: Visit<'_>) {
        self.scan_oldest(table, &mut |key, value| {
            if key < from { ControlFlow::Continue(()) } else { visit(key, value) }
        });
    }
}

/// The retention limits. Requests have no setting: clients and apply both rely on their fixed window (R10).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// Ended jobs and arrays by age.
    pub jobs_age_max: Millis,
    /// Ended jobs by number.
    pub jobs_max: u64,
    /// Ended jobs by bytes of records, specifications and tails.
    pub jobs_bytes_max: Bytes,
    /// Ended arrays by number.
    pub arrays_max: u64,
    /// Ended arrays by the number of their tasks.
    pub tasks_max: u64,
    /// Ended arrays by bytes of all that is stored of them.
    pub arrays_bytes_max: Bytes,
    /// Events by age.
    pub events_age_max: Millis,
    /// Events by bytes.
    pub events_bytes_max: Bytes,
    /// Rows of the audit log by age.
    pub audit_age_max: Millis,
    /// Rows of the audit log by bytes.
    pub audit_bytes_max: Bytes,
    /// Published events by age.
    pub published_age_max: Millis,
    /// Published events by bytes, of all teams together.
    pub published_bytes_max: Bytes,
}

impl Default for Retention {
    fn default() -> Self {
        Self {
            jobs_age_max: ENDED_JOBS_AGE,
            jobs_max: ENDED_JOBS_MAX,
            jobs_bytes_max: Bytes(ENDED_BYTES_MAX),
            arrays_max: ENDED_ARRAYS_MAX,
            tasks_max: ENDED_TASKS_MAX,
            arrays_bytes_max: Bytes(ENDED_ARRAY_BYTES_MAX),
            events_age_max: EVENTS_AGE_MAX,
            events_bytes_max: Bytes(EVENTS_BYTES_MAX),
            audit_age_max: AUDIT_AGE,
            audit_bytes_max: Bytes(AUDIT_BYTES),
            published_age_max: KEPT_EVENTS_AGE,
            published_bytes_max: Bytes(KEPT_EVENTS_BYTES),
        }
    }
}

impl Retention {
    /// The tasks that have a large surplus to remove. Only jobs, requests and events come fast enough for that.
    pub(super) fn far_behind(&self, meta: &MetaRecord) -> impl Iterator<Item = Task> + use<> {
        let Surplus { jobs, job_bytes, requests, event_bytes } = self.surplus(meta);
        let tasks = [
            (jobs >= SURPLUS_JOBS_MAX || job_bytes >= SURPLUS_BYTES_MAX).then_some(Task::ExpireJobs),
            (requests >= SURPLUS_REQUESTS_MAX).then_some(Task::ExpireRequests),
            (event_bytes >= SURPLUS_BYTES_MAX).then_some(Task::ExpireEvents),
        ];
        tasks.into_iter().flatten()
    }

    /// Ended jobs to remove, oldest end first: those beyond a limit of number or size, and all that ended before a time.
    pub(super) fn jobs(&self, meta: &MetaRecord, history: &dyn History, before: Millis) -> Vec<JobId> {
        let Surplus { jobs: mut surplus, job_bytes: Bytes(mut surplus_bytes), .. } = self.surplus(meta);
        select(history, Table::EndedAt, ROUND_JOBS_MAX, |key, _| {
            let (at, job) = tables::job_of_ended_at(key)?;
            let is_due = surplus > 0 || surplus_bytes > 0 || at < before;
            surplus = surplus.saturating_sub(1);
            if surplus_bytes > 0 {
                surplus_bytes = surplus_bytes.saturating_sub(kept_bytes(history, job));
            }
            is_due.then_some(job)
        })
    }

    /// The next ended array to remove, oldest end first. It is removed with all its tasks. If another array reads its items, it
    /// stays until that array is removed.
    pub(super) fn array(&self, meta: &MetaRecord, history: &dyn History, before: Millis) -> Option<JobId> {
        let surplus = self.excess_of_arrays(meta).count > 0;
        let (at, array) = select(history, Table::ArrayEndedAt, 1, |key, _| tables::array_of_ended_at(key)).pop()?;
        (surplus || at < before).then_some(array)
    }

    /// How many ended jobs, and bytes of them, are beyond the limits.
    pub(super) const fn excess_of_jobs(&self, meta: &MetaRecord) -> Excess {
        let Surplus { jobs, job_bytes, .. } = self.surplus(meta);
        Excess { table: Table::EndedAt, count: jobs, bytes: job_bytes.0 }
    }

    /// One array, if any limit of arrays is exceeded.
    pub(super) fn excess_of_arrays(&self, meta: &MetaRecord) -> Excess {
        let is_exceeded = meta.ended_arrays > self.arrays_max
            || meta.ended_tasks > self.tasks_max
            || meta.ended_array_bytes > self.arrays_bytes_max;
        Excess { table: Table::ArrayEndedAt, count: is_exceeded.into(), bytes: 0 }
    }

    /// R167: these limits, raised where promises would leave no room for other jobs.
    pub(super) fn beside(self, promises: &Promises) -> Self {
        Self {
            jobs_max: promises.raised(RetentionLimit::Jobs, self.jobs_max),
            jobs_bytes_max: Bytes(promises.raised(RetentionLimit::JobsBytes, self.jobs_bytes_max.0)),
            arrays_max: promises.raised(RetentionLimit::Arrays, self.arrays_max),
            tasks_max: promises.raised(RetentionLimit::Tasks, self.tasks_max),
            arrays_bytes_max: Bytes(promises.raised(RetentionLimit::ArraysBytes, self.arrays_bytes_max.0)),
            ..self
        }
    }

    /// Requests to forget, oldest first.
    pub(super) fn requests(&self, meta: &MetaRecord, history: &dyn History, now: Millis) -> Vec<RequestId> {
        let mut surplus = self.surplus(meta).requests;
        select(history, Table::Requests, ROUND_REQUESTS_MAX, |key, _| {
            let request = tables::request_of(key)?;
            let is_due = surplus > 0 || Millis(request.time_ms()).after(DEDUP_WINDOW) < now;
            surplus = surplus.saturating_sub(1);
            is_due.then_some(request)
        })
    }

    /// Pages of events to remove, oldest first.
    pub(super) fn event_pages(&self, meta: &MetaRecord, history: &dyn History, now: Millis) -> Vec<u64> {
        let mut surplus_bytes = self.surplus(meta).event_bytes.0;
        select(history, Table::Events, EXPIRED_RECORDS_MAX, |_, value| {
            let Stored::V1(page) = codec::decode::<Stored<EventPage>>(value)?;
            let is_due = surplus_bytes > 0 || page.at.after(self.events_age_max) < now;
            surplus_bytes = surplus_bytes.saturating_sub(Bytes::of(value).0);
            is_due.then_some(page.first)
        })
    }

    /// The sequence of the last row of the audit log to remove.
    pub(super) fn audit_rows(&self, history: &dyn History, now: Millis) -> Option<u64> {
        let Stored::V1(head) = codec::decode::<Stored<AuditHead>>(&history.read(&tables::AUDIT_HEAD)?)?;
        let mut surplus_bytes = head.bytes.0.saturating_sub(self.audit_bytes_max.0);
        let mut rows = select(history, Table::Audit, EXPIRED_RECORDS_MAX, |_, value| {
            let Stored::V1(row) = codec::decode::<Stored<AuditRow>>(value)?;
            let is_due = surplus_bytes > 0 || Millis(row.at_ms).after(self.audit_age_max) < now;
            surplus_bytes = surplus_bytes.saturating_sub(Bytes::of(value).0);
            is_due.then_some(row.sequence)
        });
        rows.pop()
    }

    /// The commands that remove published events: the old ones, and while all take too much, the oldest of the team that keeps
    /// most. So one team can't push out the events of another (R102).
    pub(super) fn kept_events(&self, history: &dyn History, now: Millis) -> Vec<Command> {
        let heads = select(history, Table::KeptHeads, usize::MAX, |_, value| {
            codec::decode::<Stored<KeptHead>>(value).map(|Stored::V1(head)| head)
        });
        let surplus = heads.iter().map(|head| head.bytes.0).sum::<u64>().saturating_sub(self.published_bytes_max.0);
        let largest = heads.iter().max_by_key(|head| head.bytes).map(|head| head.team);
        let mut commands = Vec::new();
        for &KeptHead { team, .. } in heads.iter().filter(|head| head.bytes.0 > 0) {
            let mut surplus = if largest == Some(team) { surplus } else { 0 };
            let mut entries = Vec::new();
            history.scan_prefix(&tables::kept_entries(team), &mut |key, value| {
                let Some(Stored::V1(entry)) = codec::decode::<Stored<KeptEntry>>(value) else {
                    return ControlFlow::Break(());
                };
                let is_young =
                    matches!(&entry, KeptEntry::Event(event) if event.at.after(self.published_age_max) >= now);
                if (is_young && surplus == 0) || entries.len() == ROUND_KEPT_MAX {
                    return ControlFlow::Break(());
                }
                surplus = surplus.saturating_sub(entry.bytes().0);
                entries.extend(tables::of_kept_entry(key));
                ControlFlow::Continue(())
            });
            let expire =
                |entries: &[_]| Command::from(DefinitionCommand::ExpireKeptEvents { team, entries: entries.to_vec() });
            commands.extend(entries.chunks(EXPIRED_KEPT_MAX).map(expire));
            if commands.len() * EXPIRED_KEPT_MAX >= 4 * ROUND_KEPT_MAX {
                break;
            }
        }
        commands
    }

    const fn surplus(&self, meta: &MetaRecord) -> Surplus {
        Surplus {
            jobs: meta.ended_jobs.saturating_sub(self.jobs_max),
            job_bytes: Bytes(meta.ended_bytes.0.saturating_sub(self.jobs_bytes_max.0)),
            requests: meta.requests.saturating_sub(DEDUP_RECORDS_MAX),
            event_bytes: Bytes(meta.event_bytes.0.saturating_sub(self.events_bytes_max.0)),
        }
    }
}

/// How much the ledger holds beyond each limit.
struct Surplus {
    jobs: u64,
    job_bytes: Bytes,
    requests: u64,
    event_bytes: Bytes,
}

/// Maps the oldest records of a table with `pick`. Stops at the first `None`, or after `max` records (at least 1).
fn select<T>(
    history: &dyn History,
    table: Table,
    max: usize,
    mut pick: impl FnMut(&[u8], &[u8]) -> Option<T>,
) -> Vec<T> {
    let mut selected = Vec::new();
    history.scan_oldest(table, &mut |key, value| {
        let Some(picked) = pick(key, value) else { return ControlFlow::Break(()) };
        selected.push(picked);
        if selected.len() < max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    selected
}

/// Deliveries to webhooks to forget, oldest first (R32).
pub(super) fn deliveries(history: &dyn History, now: Millis) -> Vec<(Millis, [u8; 16])> {
    select(history, Table::DeliveredAt, EXPIRED_RECORDS_MAX, |key, _| {
        tables::delivery_of(key).filter(|(at, _)| at.after(DELIVERY_WINDOW) < now)
    })
}

/// Cached results to remove: those that have expired, and those that would expire next while there are too many (R72).
pub(super) fn cached(meta: &MetaRecord, history: &dyn History, now: Millis) -> Vec<(Millis, CacheKey)> {
    let mut surplus_bytes = meta.cache_bytes.0.saturating_sub(CACHE_BYTES_MAX);
    select(history, Table::CachedUntil, EXPIRED_ENTRIES_MAX, |key, value| {
        let (until, key) = tables::of_cached_until(key)?;
        let Stored::V1(Bytes(bytes)) = codec::decode(value)?;
        let is_due = surplus_bytes > 0 || until <= now;
        surplus_bytes = surplus_bytes.saturating_sub(bytes);
        is_due.then_some((until, key))
    })
}

/// Sums of costs to remove, oldest first (R90).
pub(super) fn cost_sums(history: &dyn History, now: Millis) -> Vec<SumKey> {
    select(history, Table::CostSums, EXPIRED_SUMS_MAX, |key, _| {
        tables::of_cost_sum(key).filter(|sum| sum.has_expired(Day::at(now.0)))
    })
}

/// The command that removes the next records of a removed team.
pub(super) fn sweep(history: &dyn History, team: TeamId) -> Command {
    let mut keys = Vec::new();
    for table in SWEPT {
        history.scan_prefix(&table.of_team(team), &mut |key, _| {
            if keys.len() == SWEPT_KEYS_MAX {
                return ControlFlow::Break(());
            }
            keys.push(key.to_vec().into());
            ControlFlow::Continue(())
        });
    }
    TeamCommand::Sweep { team, keys }.into()
}

impl History for MemoryTables {
    fn scan_oldest(&self, table: Table, visit: Visit<'_>) {
        self.scan_prefix(&table.prefix(), visit);
    }

    fn scan_prefix(&self, prefix: &[u8], visit: Visit<'_>) {
        let mut continues = true;
        self.scan(prefix, &mut |key, value| continues = continues && visit(key, value).is_continue());
    }
}
