//! Which of several equal jobs runs (R72).
//!
//! Equal jobs may differ in queue, resources and priority, so one may be able to start while another can't. Each line therefore has
//! one of them in the queue. The first one to start runs, and all others wait for it.

use crate::{
    apply::transaction::Transaction,
    cache::{CacheKey, CacheStage},
    defect::Defect,
    ids::JobId,
    ledger::Records,
    limits::EQUAL_LINES_MAX,
    record::JobRecord,
    version::EQUAL_JOBS_COMPETE,
};

impl<R: Records> Transaction<'_, R> {
    /// The stage of a job for which there is no result.
    pub(super) fn stage_among_equals(&self, record: &JobRecord, request: CacheKey, is_forced: bool) -> CacheStage {
        let hot = self.hot();
        let may_wait = !is_forced && !hot.defect.is(Defect::EqualJobsRunTwice);
        if may_wait && hot.equals.running(request).is_some() {
            return CacheStage::Waits(request);
        }
        if self.replays_before(EQUAL_JOBS_COMPETE) || hot.defect.is(Defect::WaitsForAnyEqualJob) {
            return CacheStage::Runs(request);
        }
        let group = record.fair_turn().map(|turn| turn.group);
        let line =
            CacheKey::of(&(request, &record.queue, &record.demand, record.priority, record.has_begun_steps(), group));
        let ahead = hot.equals.running(line).map(|_| line);
        let last = || hot.equals.competing(request).nth(EQUAL_LINES_MAX - 1).map(|(_, line)| line);
        ahead.or_else(last).filter(|_| may_wait).map_or(CacheStage::Competes { request, line }, CacheStage::Waits)
    }

    /// Makes a job that is about to start the one that runs, and takes the equal ones out of the queue.
    pub(crate) fn win_among_equals(&mut self, record: &mut JobRecord) {
        let Some(CacheStage::Competes { request, .. }) = record.cache().map(|cache| cache.stage) else { return };
        record.set_cache_stage(CacheStage::Runs(request));
        if self.hot().defect.is(Defect::EqualJobsRunTwice) {
            return;
        }
        let others = self.hot().equals.competing(request).map(|(job, _)| job).filter(|job| *job != record.id);
        for job in others.collect::<Vec<JobId>>() {
            let mut other = self.live_job(job).expect("R5: a job that competes is live");
            other.reserved = None;
            other.set_cache_stage(CacheStage::Waits(request));
            self.save_job(other);
        }
    }
}
