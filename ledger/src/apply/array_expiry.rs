//! Removes an ended array in stages: its tasks, then its items, and last the array's own records (R8, R24).
//!
//! The current stage is stored in the array's progress, so a new leader continues the removal. An array is kept while
//! other arrays read its items.

use crate::{
    apply::{Outcome, transaction::Transaction},
    array::{ArrayProgress, ArrayRecord, ArrayState, ExpiryStep, TaskRecord},
    history::End,
    ids::JobId,
    ledger::Records,
    limits::{ARRAY_EXPIRY_RECORDS_MAX, ITEMS_PER_BLOCK},
    reply::{Refusal, Reply},
    tables,
    units::Millis,
};

/// The most records that one task has: its own and those of its output.
const TASK_RECORDS_MAX: usize = crate::limits::ATTEMPTS_KEPT_MAX + 1;

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn expire_array(&mut self, id: JobId) -> Outcome {
        let key = tables::ended_array(id);
        let mut progress: ArrayProgress = self.read(&key).ok_or(Refusal::ExpiryIsStale)?;
        if progress.borrowers > 0 || self.hot().dependents.has_any(id) {
            return Err(Refusal::ExpiryIsStale);
        }
        if self.hot().named_jobs.is_named(id) && !matches!(progress.state, ArrayState::Expiring { .. }) {
            self.set_array_aside(id);
            return Ok(Reply::Expired { records: 0 });
        }
        let record: ArrayRecord = self.read(&tables::array(id)).expect("an array's record goes last");
        let at = progress.ended_at().expect("an array of this table has ended");
        let step = match progress.state {
            ArrayState::Expiring { step, .. } => step,
            _ => ExpiryStep::Tasks(record.first),
        };
        let before = self.records_touched();
        let next = match step {
            ExpiryStep::Tasks(from) => Some(self.forget_tasks(&record, from)),
            ExpiryStep::Items(from) => Some(self.forget_items(&record, from)),
            ExpiryStep::Rest => None,
        };
        match next {
            Some(step) => {
                progress.state = ArrayState::Expiring { at, step };
                self.put(key, &progress);
            }
            None => self.forget_array(&record, &progress, at),
        }
        let records = self.records_touched() - before;
        Ok(Reply::Expired { records: u32::try_from(records).expect("bounded by R8") })
    }

    /// Visits a bounded number of task indices, whether or not they have a record.
    fn forget_tasks(&mut self, record: &ArrayRecord, from: u32) -> ExpiryStep {
        let before = self.records_touched();
        let looked = u32::try_from(ARRAY_EXPIRY_RECORDS_MAX).expect("a small bound");
        for index in from..=record.last {
            let full = self.records_touched() - before > ARRAY_EXPIRY_RECORDS_MAX - TASK_RECORDS_MAX;
            if full || index - from >= looked {
                return ExpiryStep::Tasks(index);
            }
            let task = record.id.task_at(index);
            let key = tables::ended_task(task);
            let Some(stored) = self.read::<TaskRecord>(&key) else { continue };
            for attempt in &stored.attempts {
                self.delete(tables::tails(task, attempt.placed.fence));
            }
            self.forget_spending(record.team(), task);
            self.forget_unarchived(End { at: stored.state.ended_at().expect("the task has ended"), job: task });
            self.delete(key);
        }
        ExpiryStep::Items(0)
    }

    fn forget_items(&mut self, record: &ArrayRecord, from: u32) -> ExpiryStep {
        if record.items_of != Some(record.id) {
            return ExpiryStep::Rest;
        }
        let blocks = record.last / ITEMS_PER_BLOCK + 1;
        let most = u32::try_from(ARRAY_EXPIRY_RECORDS_MAX).expect("a small bound");
        let upto = blocks.min(from + most);
        (from..upto).for_each(|block| self.delete(tables::items(record.id, block)));
        if upto == blocks { ExpiryStep::Rest } else { ExpiryStep::Items(upto) }
    }

    fn forget_array(&mut self, record: &ArrayRecord, progress: &ArrayProgress, at: Millis) {
        let id = record.id;
        for page in record.pages() {
            self.delete(tables::holes(id, page));
            self.delete(tables::unsucceeded(id, page));
        }
        self.delete(tables::array(id));
        self.delete(tables::ended_array(id));
        self.delete(tables::array_ended_at(at, id));
        self.delete(tables::spec(id));
        self.forget_unarchived(End { at, job: id });
        self.forget_spending(record.team(), id);
        self.unlink_retry(record.retry_of, id);
        if let Some(owner) = record.items_of.filter(|owner| *owner != id) {
            self.lend_items(owner, |borrowers| borrowers - 1);
        }
        self.discount_ended_array(record.tasks, progress);
    }
}
