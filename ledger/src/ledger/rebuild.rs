//! The hot state from the tables (R5).

use std::sync::Arc;

use super::{CorruptRecord, Ledger, Tables};
use crate::{
    array::{ArrayProgress, TaskRecord, UploadRecord},
    codec,
    cost::{OpenCharge, Recheck},
    defect::Defect,
    definition::ClusterEventPage,
    hot::Hot,
    kept_event::TopicPass,
    queues::QueueName,
    record::{ClusterRecord, DepartedRecord, JobRecord, NodeRecord, QueueRecord, Stored},
    tables::{self, CLUSTER, META, Table},
    token::Token,
    trust::{Revocation, Trust},
};

impl Ledger {
    /// The ledger that these tables describe; reads live tables only, never history.
    ///
    /// # Errors
    /// A record that cannot be decoded.
    pub fn rebuild(tables: &impl Tables) -> Result<Self, CorruptRecord> {
        Self::rebuild_with(tables, Defect::None)
    }

    /// The same with a planted bug.
    ///
    /// # Errors
    /// A record that cannot be decoded.
    pub fn rebuild_with(tables: &impl Tables, defect: Defect) -> Result<Self, CorruptRecord> {
        let mut ledger = Self::founding(defect);
        if let Some(bytes) = tables.read(&META) {
            let Stored::V1(meta) = codec::decode(&bytes).ok_or_else(|| CorruptRecord { key: META.to_vec() })?;
            ledger.meta = meta;
            ledger.hot.command_version = ledger.meta.command_version;
        }
        let mut trust = Trust::default();
        if let Some(bytes) = tables.read(&CLUSTER) {
            let Stored::V1(ClusterRecord { roots, voters, takeover, data_key, .. }) =
                codec::decode(&bytes).ok_or_else(|| CorruptRecord { key: CLUSTER.to_vec() })?;
            trust.put_roots(roots);
            ledger.hot.voters = voters;
            ledger.hot.takeover = takeover;
            ledger.hot.encryption_key = data_key.map(|wrapped| wrapped.by);
        }
        visit(tables, Table::Revocations, |record: Revocation| trust.put(record))?;
        visit(tables, Table::Tokens, |token: Token| trust.tokens_mut().put(token))?;
        visit(tables, Table::Teams, |team| trust.teams_mut().put(team))?;
        ledger.hot.trust = Arc::new(trust);
        visit(tables, Table::TeamTallies, |tally| ledger.hot.teams.put_tally(tally))?;
        visit(tables, Table::SetTeams, |set| ledger.hot.teams.count_set(&set, u64::saturating_add))?;
        visit(tables, Table::Principals, |record| ledger.hot.principals.put(record))?;
        visit(tables, Table::Nodes, |record: NodeRecord| ledger.hot.nodes.put(record))?;
        visit(tables, Table::Departed, |record: DepartedRecord| ledger.hot.nodes.depart(record))?;
        visit(tables, Table::Queues, |QueueRecord { name, pause, team }| {
            ledger.hot.pause_queue(QueueName { team, name: &name }, Some(pause));
        })?;
        visit(tables, Table::QueueLimits, |record| ledger.hot.limit_queue(record))?;
        visit_arrays(tables, &mut ledger.hot)?;
        visit(tables, Table::Live, |record: JobRecord| ledger.hot.index_job(record))?;
        visit_tasks(tables, &mut ledger.hot)?;
        ledger.hot.settle_queues();
        visit_starts(tables, &mut ledger.hot)?;
        ledger.hot.release_all_dependents();
        visit(tables, Table::NamedJobs, |record| ledger.hot.named_jobs.put(record))?;
        visit(tables, Table::OverdueJobs, |record| ledger.hot.named_jobs.put_overdue(record))?;
        visit(tables, Table::Promises, |promises| ledger.hot.promises = promises)?;
        visit(tables, Table::Uploads, |record: UploadRecord| ledger.hot.arrays.put_upload(record))?;
        let definitions = &mut ledger.hot.definitions;
        visit(tables, Table::Definitions, |record| definitions.put(&record))?;
        visit(tables, Table::ClusterEvents, |page: ClusterEventPage| definitions.event_pages.extend([page.number]))?;
        visit(tables, Table::Functions, |record| ledger.hot.functions.put(record))?;
        visit(tables, Table::Services, |record| ledger.hot.services.put(record))?;
        visit(tables, Table::Notifications, |pending| ledger.hot.notifications.insert(&pending))?;
        let passes = &mut ledger.hot.receivers.passes;
        visit(tables, Table::TopicPasses, |pass: TopicPass| passes.extend([(pass.topic.clone(), pass)]))?;
        let budgets = &mut ledger.hot.budgets;
        visit(tables, Table::Budgets, |record| budgets.put(record))?;
        visit(tables, Table::BudgetRechecks, |recheck: Recheck| budgets.rechecks.extend([recheck.id]))?;
        budgets.has_costs = tables.read(&tables::HAS_COSTS).is_some();
        visit(tables, Table::OpenCharges, |open: OpenCharge| budgets.open_charges.extend([(open.attempt.job, open)]))?;
        let charged = ledger.hot.budgets.open_charges.keys().copied();
        ledger.hot.budgets.lost_charges = charged.filter(|job| !ledger.hot.is_live(*job)).collect();
        Ok(ledger)
    }
}

fn visit<T: serde::de::DeserializeOwned>(
    tables: &impl Tables,
    table: Table,
    mut take: impl FnMut(T),
) -> Result<(), CorruptRecord> {
    let mut corrupt = None;
    tables.scan(&table.prefix(), &mut |key, value| match codec::decode(value) {
        Some(Stored::V1(record)) => take(record),
        None => corrupt = Some(CorruptRecord { key: key.to_vec() }),
    });
    corrupt.map_or(Ok(()), Err)
}

fn visit_arrays(tables: &impl Tables, hot: &mut Hot) -> Result<(), CorruptRecord> {
    let mut live: Vec<ArrayProgress> = Vec::new();
    visit(tables, Table::LiveArrays, |progress| live.push(progress))?;
    for progress in live {
        let key = tables::array(progress.id);
        let record = tables.read(&key).and_then(|bytes| codec::decode(&bytes));
        let Some(Stored::V1(record)) = record else { return Err(CorruptRecord { key: key.to_vec() }) };
        hot.put_array(record, progress);
    }
    Ok(())
}

/// Reads the recent starts of the groups that have waiting jobs.
fn visit_starts(tables: &impl Tables, hot: &mut Hot) -> Result<(), CorruptRecord> {
    for (team, name, group) in std::mem::take(&mut hot.stale_groups) {
        let queue = QueueName { team, name: &name };
        let key = tables::group_starts(queue, group);
        let Some(bytes) = tables.read(&key) else { continue };
        let Stored::V1(starts) = codec::decode(&bytes).ok_or_else(|| CorruptRecord { key: key.to_vec() })?;
        hot.set_starts(queue, group, starts);
    }
    Ok(())
}

fn visit_tasks(tables: &impl Tables, hot: &mut Hot) -> Result<(), CorruptRecord> {
    let mut corrupt = None;
    tables.scan(&Table::LiveTasks.prefix(), &mut |key, value| {
        let task = tables::task_of_live(key).and_then(|task| {
            let (array, index) = task.of_task()?;
            let Stored::V1(stored) = codec::decode::<Stored<TaskRecord>>(value)?;
            Some(hot.arrays.find(array)?.record.task(index, stored))
        });
        match task {
            Some(record) => hot.index_job(record),
            None => corrupt = Some(CorruptRecord { key: key.to_vec() }),
        }
    });
    corrupt.map_or(Ok(()), Err)
}
