//! The trace of each job (R93). A record has one if its request named a parent, or if it is a step. Any other job begins a trace
//! that is derived from its id. The ledger does not know whether spans are sent.

use quorla_api::{Lineage, limits::TRACED_TASKS_MAX};

use crate::{
    apply::transaction::Transaction,
    array::ArrayRecord,
    codec,
    ledger::Records,
    record::{JobRecord, Stored},
    spec::Restart,
    tables,
    version::TRACES,
};

impl JobRecord {
    /// Its trace. Jobs without an end have none, and neither have the later tasks of a large array. `read` gets a task's array.
    #[must_use]
    pub fn lineage(&self, read: &dyn Fn(&[u8]) -> Option<Vec<u8>>) -> Option<Lineage> {
        if let Some((id, index)) = self.id.of_task() {
            let Stored::V1(array) = codec::decode::<Stored<ArrayRecord>>(&read(&tables::array(id))?)?;
            let is_traced = array.tasks <= TRACED_TASKS_MAX || index.saturating_sub(array.first) < TRACED_TASKS_MAX;
            return is_traced.then(|| array.lineage().below(id));
        }
        let is_endless = self.instance().is_some() || self.restart() == Restart::Always;
        let stored = self.extras.as_ref().and_then(|extras| extras.trace);
        (!is_endless).then(|| stored.unwrap_or_else(|| Lineage::of_root(self.id)))
    }
}

impl ArrayRecord {
    /// Its trace.
    #[must_use]
    pub fn lineage(&self) -> Lineage {
        self.trace.unwrap_or_else(|| Lineage::of_root(self.id))
    }
}

impl<R: Records> Transaction<'_, R> {
    /// The trace of a new step of this job or run. It is stored, because the step may outlive that record or leave its tree.
    pub(crate) fn lineage_below(&self, whole: &JobRecord) -> Option<Lineage> {
        let own = (!self.replays_before(TRACES)).then(|| whole.lineage(&|key| self.read_bytes(key)));
        own.flatten().map(|lineage| lineage.below(whole.id))
    }
}
