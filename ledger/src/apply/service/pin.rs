//! Pins a call that has begun, and its steps, to the code that it began with. Its recorded steps may mean nothing to
//! other code.
//!
//! Only the record of a job has the code, and never its specification: a retry is a new call.

use crate::{
    apply::transaction::Transaction,
    defect::Defect,
    ids::JobId,
    ledger::Records,
    limits::CALLS_UNPINNED_MAX,
    record::{JobRecord, NodeRecord},
    service::{Code, ServiceRecord, WorkerOf},
    version::FUNCTION_VERSIONS,
};

impl<R: Records> Transaction<'_, R> {
    /// Ties a running call to the version of its function, and to the code of its worker if that is an instance's. Returns
    /// whether that has changed its record.
    pub(crate) fn pin_call(&self, call: &mut JobRecord) -> bool {
        let moved = || self.code_after(self.place_of_call(call.id)?.instance?.code);
        let code = self.worker_of(call.id).map(|of| of.code).or_else(moved);
        self.pin_version(call) | (std::mem::replace(&mut call.demand.code, code) != code)
    }

    fn pin_version(&self, call: &mut JobRecord) -> bool {
        if self.replays_before(FUNCTION_VERSIONS) || call.demand.version().is_some() {
            return false;
        }
        let Some(version) = self.place_of_call(call.id).and_then(|worker| worker.version_for(call)) else {
            return false;
        };
        let pinned = &mut call.extras.get_or_insert_default().function_version;
        pinned.replace(version.to_owned()).as_deref() != Some(version)
    }

    /// Ties a new step to the code of its requester, if that code has the step's function.
    pub(crate) fn pin_step(&self, step: &mut JobRecord) {
        let Some(of) = step.step_of().filter(|_| step.demand.calls_function()).and_then(|of| self.worker_of(of.job))
        else {
            return;
        };
        let hot = self.hot();
        if !hot
            .nodes
            .workers_of(of.job)
            .filter_map(|worker| hot.place(worker.record.id))
            .any(|worker| worker.is_for(&step.demand) && worker.suits(&step.demand))
        {
            return;
        }
        step.demand.code = Some(of.code);
        // R72: the key of a cached result has the newest source of the function, which this is not.
        if hot.services.find(of.code.service).is_some_and(|service| service.target.code != of.code) {
            step.extras.iter_mut().for_each(|extras| extras.cache = None);
        }
    }

    /// R29: a bounded number at a time.
    pub(super) fn unpin_calls(&mut self, code: Code) {
        let calls: Vec<JobId> = self.hot().services.pinned(code).take(CALLS_UNPINNED_MAX).collect();
        let next = self.code_after(code);
        for call in calls {
            let mut record = self.live_job(call).expect("R5: a pinned call is live");
            record.demand.code = next;
            self.save_job(record);
        }
    }

    /// R105: the code that calls are tied to when this one is no longer kept. So no later update moves them again.
    fn code_after(&self, code: Code) -> Option<Code> {
        let stays = |service: &&ServiceRecord| !service.is_removed && service.target.policy.keep_until_done;
        let service = self.hot().services.find(code.service).filter(stays)?;
        // The code of an unfinished update may never start, and its calls would wait for ever.
        let proven = service.good.as_ref().filter(|good| service.falls_back_to(good.code)).unwrap_or(&service.target);
        (!service.runs(code)).then_some(proven.code)
    }

    pub(crate) fn place_of_call(&self, call: JobId) -> Option<&NodeRecord> {
        let hot = self.hot();
        Some(&hot.nodes.by_id(hot.jobs.get(&call)?.stage.record()?.place().node)?.record)
    }

    /// The instance whose worker runs this call, if its code still gets instances.
    fn worker_of(&self, call: JobId) -> Option<WorkerOf> {
        let hot = self.hot();
        if hot.services.is_empty() || hot.defect.is(Defect::CallsChangeCode) {
            return None;
        }
        let of = self.place_of_call(call)?.instance?;
        hot.services.find(of.code.service)?.runs(of.code).then_some(of)
    }
}
