//! Retention: commands remove records that exceed a limit of age, number or size, in bounded batches and identically on
//! every replica (R24).

use crate::{
    apply::{Outcome, transaction::Transaction},
    codec,
    defect::Defect,
    event::EventPage,
    history::End,
    ids::JobId,
    ledger::Records,
    limits::{DEDUP_RECORDS_MAX, DEDUP_WINDOW, EXPIRED_JOBS_MAX, EXPIRED_RECORDS_MAX},
    record::{JobRecord, RequestRecord, Stored},
    reply::{Refusal, Reply},
    step::{LOCAL, StepList},
    tables,
    units::{Bytes, Millis, to_u64},
    version::RETRIES_CONTINUE,
};

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn expire_jobs(&mut self, jobs: &[JobId]) -> Outcome {
        if jobs.len() > EXPIRED_JOBS_MAX {
            return Err(Refusal::CommandIsTooLarge);
        }
        let read = |job: &JobId| if job.is_plain() { self.read(&tables::ended(*job)) } else { None };
        let ended = jobs.iter().map(read).collect::<Option<Vec<JobRecord>>>().ok_or(Refusal::ExpiryIsStale)?;
        let are_steps = ended.iter().any(|record| record.step_of().is_some());
        // A job that other jobs wait for is kept until they have been told how it ended.
        if jobs.iter().any(|job| self.hot().dependents.has_any(*job))
            || has_repetition(jobs)
            || (are_steps && !self.hot().defect.is(Defect::StepExpiresAlone))
        {
            return Err(Refusal::ExpiryIsStale);
        }
        if self.hot().defect.is(Defect::ExpiryForgotten) {
            return Ok(expired(jobs.len()));
        }
        // A job with steps is removed in parts: the next command continues.
        let forget = |removed: usize, record: &JobRecord| {
            let records = self.forget_tree(record, EXPIRED_JOBS_MAX.saturating_sub(removed));
            // R8: a run with steps of a program would otherwise touch one record too many.
            let has_list = record.extras.as_ref().is_some_and(|extras| extras.list.is_some());
            removed + records + usize::from(records > 0 && has_list && self.keeps_outcome(record))
        };
        Ok(expired(ended.iter().fold(0, forget)))
    }

    pub(crate) fn expire_requests(&mut self, requests: &[JobId]) -> Outcome {
        if requests.len() > EXPIRED_RECORDS_MAX {
            return Err(Refusal::CommandIsTooLarge);
        }
        let Some(&last) = requests.last() else {
            return Ok(expired(0));
        };
        let too_old = Millis(last.time_ms()).after(DEDUP_WINDOW) < self.now();
        let too_many = self.meta().requests > DEDUP_RECORDS_MAX;
        if !requests.is_sorted_by(|one, next| one < next) || !(too_old || too_many) {
            return Err(Refusal::ExpiryIsStale);
        }
        let records: Option<Vec<RequestRecord>> = requests.iter().map(|id| self.read(&tables::request(*id))).collect();
        let mut forgotten = 0;
        let mut renewed = 0;
        for (request, record) in requests.iter().zip(records.ok_or(Refusal::ExpiryIsStale)?) {
            // R8: a renewal writes as much as a removal. The leader proposes the rest again.
            if forgotten + renewed >= EXPIRED_RECORDS_MAX {
                break;
            }
            self.forget_request(*request, &record);
            forgotten += 1;
            // R10: renewals must not keep the number of requests above its limit.
            if !too_many && record.kept_for.is_some_and(|job| self.may_begin_again(job)) {
                self.renew_request(*request, &record);
                renewed += 1;
            }
        }
        let meta = self.meta();
        meta.request_horizon = meta.request_horizon.max(Some(last));
        Ok(expired(forgotten))
    }

    /// R152: whether this job or its latest retry lives, or is kept after an end without success.
    fn may_begin_again(&self, job: JobId) -> bool {
        if self.replays_before(RETRIES_CONTINUE) || !job.is_plain() {
            return self.hot().is_live(job);
        }
        let latest = self.read::<StepList>(&tables::step_list(job)).map_or(job, |list| list.holder);
        self.hot().is_live(latest) || self.ended_job(latest).is_some_and(|record| !record.has_succeeded())
    }

    pub(crate) fn expire_events(&mut self, pages: &[u64]) -> Outcome {
        if pages.len() > EXPIRED_RECORDS_MAX {
            return Err(Refusal::CommandIsTooLarge);
        }
        // I14: pages are removed in order and without gaps, so the horizon alone tells which events are left.
        let mut first = self.meta().event_first;
        let mut bytes = 0;
        for &page in pages {
            let stored: Option<EventPage> = (page == first).then(|| self.read(&tables::event_page(page))).flatten();
            let stored = stored.ok_or(Refusal::ExpiryIsStale)?;
            first += to_u64(stored.events.len());
            bytes += Bytes::of(&codec::encode(&Stored::V1(&stored))).0;
        }
        pages.iter().for_each(|page| self.delete(tables::event_page(*page)));
        let meta = self.meta();
        meta.event_first = first;
        meta.event_bytes.0 -= bytes;
        Ok(expired(pages.len()))
    }

    /// Returns how many jobs this counts as in an expiry: one with a key, a notification or parts has more records.
    pub(crate) fn forget_job(&mut self, record: &JobRecord) -> usize {
        let weight = 1 + usize::from(record.key().is_some() || record.notify().is_some()) + self.release_parts(record);
        let job = record.id;
        let at = record.state.ended_at().expect("an ended job's record says when");
        let bytes = Bytes::of(&codec::encode(&Stored::V1(record)));
        self.delete(tables::ended(job));
        self.delete(tables::spec(job));
        self.forget_unarchived(End { at, job });
        self.forget_call(record);
        self.forget_notification(record);
        self.erase_notification(job);
        self.forget_run(record);
        self.unlink_retry(record.retry_of, job);
        self.forget_spending(record.team(), job);
        for attempt in &record.attempts {
            self.delete(tables::tails(job, attempt.placed.fence));
        }
        self.unlist_undo(record);
        if record.has_result_of_its_own() {
            self.delete(tables::tails(job, LOCAL));
        }
        if record.step_of().is_some() && self.hot().defect.is(Defect::StepExpiresAlone) {
            self.delete(tables::ended_at(at, job));
            return weight;
        }
        // A step was counted with its requester.
        if record.step_of().is_none() {
            self.delete(tables::ended_at(at, job));
            self.meta().ended_jobs -= 1;
        }
        self.meta().ended_bytes.0 -= bytes.0 + record.kept_bytes.0;
        weight
    }

    fn forget_request(&mut self, request: JobId, record: &RequestRecord) {
        self.delete(tables::request(request));
        if let Some(digest) = &record.key {
            self.delete(tables::idempotency_key(digest));
        }
        self.meta().requests -= 1;
    }
}

fn has_repetition(jobs: &[JobId]) -> bool {
    let mut sorted = jobs.to_vec();
    sorted.sort_unstable();
    sorted.windows(2).any(|pair| pair[0] == pair[1])
}

fn expired(records: usize) -> Reply {
    Reply::Expired { records: u32::try_from(records).expect("bounded above") }
}
