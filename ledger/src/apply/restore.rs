//! R154: after a restore, a job with `restart = never` asks a person before it starts, if it may have run since the backup.
//!
//! The restore touches no job. Each is judged when it is about to get a slot.

use std::iter::successors;

use crate::{
    apply::transaction::Transaction,
    ids::{JobId, NodeId},
    ledger::Records,
    record::{JobRecord, LastRestore},
    reply::Assigned,
    spec::Restart,
    units::Millis,
};

impl<R: Records> Transaction<'_, R> {
    /// Starts an attempt on a node that has room, unless the job must ask first.
    pub(super) fn start_or_ask(&mut self, mut record: JobRecord, node: NodeId) -> Option<Assigned> {
        let Some(restore) = self.meta().restore else { return Some(self.start_on(record, node)) };
        self.give_late_defaults(&mut record);
        if !self.may_have_run(&record, restore) {
            return Some(self.start_on(record, node));
        }
        if record.id.is_plain() && record.attempts_made == 0 {
            record.flow_mut().needs_consent = true;
        }
        record.reserved = None;
        record.state = record.unsettled(self.now());
        self.save_job(record);
        None
    }

    /// Whether it, or the program or run that it belongs to, is in the backup, or stands for a due time before the restore.
    fn may_have_run(&self, record: &JobRecord, restore: LastRestore) -> bool {
        if record.restart() != Restart::Never || record.settled_in() == restore.generation {
            return false;
        }
        let is_restored = |job: &JobRecord| {
            // The default due time of a run says nothing about an earlier start.
            let origin = job.origin().filter(|origin| origin.default_due_ms.is_none());
            let due = origin.and_then(|origin| origin.due_ms()).map(Millis);
            let is_due = || self.spec(job.id.whole()).not_before_ms.is_none_or(|ms| Millis(ms) <= restore.at);
            (job.order <= restore.order && is_due()) || due.is_some_and(|due| due <= restore.at)
        };
        let above = |job: &JobRecord| self.live_job(self.parent_of(job)?);
        successors(Some(record.clone()), above).any(|job| is_restored(&job))
    }

    fn parent_of(&self, job: &JobRecord) -> Option<JobId> {
        job.parent().or_else(|| self.hot().arrays.find(job.id.of_task()?.0)?.record.run)
    }
}
