//! Notes which jobs a live job names, sets those aside when retention comes to them, and gives them back to it (R101).
//!
//! These records come on top of the bound of R8: each is written with a job that the command accepts, ends or is asked to remove.

use std::{collections::BTreeSet, iter::successors};

use crate::{
    apply::transaction::Transaction,
    codec,
    defect::Defect,
    files::FilesRef,
    ids::{JobId, TeamId},
    ledger::Records,
    named_jobs::{NamedJobsRecord, OverdueRecord},
    record::{JobRecord, Stored},
    spec::JobSpec,
    step::StepList,
    tables,
    units::Bytes,
    version::{KEEPS_NAMED_JOBS, KEEPS_RETRIED_ARRAYS},
};

/// How many retries of an array are followed back to keep the files of their tasks.
const EARLIER_ARRAYS_MAX: usize = 32;

impl JobSpec {
    /// The jobs whose saved files it gets.
    pub(crate) fn named_jobs(&self) -> impl Iterator<Item = JobId> {
        let files = self.program.options.files.iter();
        files.filter_map(|files| if let FilesRef::SavedBy(job) = files.set { Some(job) } else { None })
    }
}

impl<R: Records> Transaction<'_, R> {
    /// Keeps these jobs, tasks or arrays of a team until the job or array `by` has ended.
    pub(super) fn keep_named_jobs(&mut self, by: JobId, team: TeamId, named: impl Iterator<Item = JobId>) {
        if self.replays_before(KEEPS_NAMED_JOBS) || self.hot().defect.is(Defect::NamedJobExpires) {
            return;
        }
        let named = named.filter(|job| !self.is_foreign(team, *job));
        let named = named.flat_map(|job| self.earlier_arrays(job).chain([job.whole()]));
        let mut jobs: BTreeSet<JobId> = named.flat_map(|job| [job, self.removed_with(job)]).collect();
        if jobs.is_empty() {
            return;
        }
        jobs.extend(self.hot().named_jobs.named_by(by));
        let record = NamedJobsRecord { by, jobs: jobs.into_iter().collect() };
        self.put_uncounted(tables::named_jobs(by), &record);
        self.hot_mut().named_jobs.put(record);
    }

    /// After the end of a job or an array.
    pub(super) fn release_named_jobs(&mut self, by: JobId) {
        if self.hot_mut().named_jobs.remove(by) {
            self.delete_uncounted(tables::named_jobs(by));
        }
    }

    /// Takes an ended job away from retention, because a live job names it or its step `named`.
    pub(super) fn set_job_aside(&mut self, record: &JobRecord, named: JobId) {
        let at = record.state.ended_at().expect("only ended jobs expire");
        let bytes = Bytes(Bytes::of(&codec::encode(&Stored::V1(record))).0 + record.kept_bytes.0);
        self.delete_uncounted(tables::ended_at(at, record.id));
        let meta = self.meta();
        meta.ended_jobs -= 1;
        meta.ended_bytes.0 -= bytes.0;
        self.note_overdue(OverdueRecord { job: record.id, named, bytes });
    }

    /// The same for an array.
    pub(super) fn set_array_aside(&mut self, array: JobId) {
        self.lend_items(array, |borrowers| borrowers + 1);
        self.note_overdue(OverdueRecord { job: array, named: array, bytes: Bytes(0) });
    }

    /// Gives at most `max` overdue jobs that are no longer named back to retention. Returns how many.
    pub(super) fn return_overdue(&mut self, max: usize) -> usize {
        for returned in 0..max {
            let Some(OverdueRecord { job, bytes, .. }) = self.hot_mut().named_jobs.take_released() else {
                return returned;
            };
            self.delete(tables::overdue_job(job));
            if job.is_array() {
                self.lend_items(job, |borrowers| borrowers - 1);
                continue;
            }
            let at = self.ended_job(job).and_then(|record| record.state.ended_at());
            self.put_key(tables::ended_at(at.expect("R101: an overdue job is kept"), job));
            let meta = self.meta();
            meta.ended_jobs += 1;
            meta.ended_bytes.0 += bytes.0;
        }
        max
    }

    fn note_overdue(&mut self, record: OverdueRecord) {
        self.put_uncounted(tables::overdue_job(record.job), record);
        self.hot_mut().named_jobs.put_overdue(record);
    }

    /// R164: the arrays that this one repeats, and that have the files of its other tasks.
    fn earlier_arrays(&self, job: JobId) -> impl Iterator<Item = JobId> {
        let earlier = move |array: &JobId| self.stored_array(*array)?.record.retry_of;
        let array = (job.is_array() && !self.replays_before(KEEPS_RETRIED_ARRAYS)).then_some(job);
        successors(array, earlier).skip(1).take(EARLIER_ARRAYS_MAX)
    }

    /// The job itself, or for a step the job at the top of its tree (R34).
    fn removed_with(&self, job: JobId) -> JobId {
        let holder = |job: &JobId| {
            let record = job.is_plain().then(|| self.live_job(*job).or_else(|| self.ended_job(*job)))??;
            Some(self.read::<StepList>(&tables::step_list(record.step_of()?.list))?.holder)
        };
        successors(Some(job), holder).last().unwrap_or(job)
    }
}
