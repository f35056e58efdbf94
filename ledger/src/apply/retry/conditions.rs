//! R169: a retry keeps the `after` of a job that has never passed it. The jobs that it names may have been retried since, so each
//! retry leaves a link to itself.

use std::iter::successors;

use crate::{
    apply::transaction::Transaction,
    ids::JobId,
    ledger::Records,
    reply::Refusal,
    spec::{After, JobSpec, When, check::SpecFault},
    step::CleanUpStage,
    tables,
    version::RETRIES_KEEP_CONDITIONS,
};

/// How many retries of one job are looked at.
const RETRIES_FOLLOWED_MAX: usize = 64;

impl<R: Records> Transaction<'_, R> {
    /// Notes that a new job or array is the newest retry of another. The link comes on top of the bound of R8, once for each job.
    pub(crate) fn link_retry(&mut self, of: Option<JobId>, retry: JobId) {
        if let Some(of) = of.filter(|_| !self.replays_before(RETRIES_KEEP_CONDITIONS)) {
            self.put_uncounted(tables::newest_retry(of), retry);
        }
    }

    /// When a retry is removed.
    pub(crate) fn unlink_retry(&mut self, of: Option<JobId>, retry: JobId) {
        if let Some(of) = of.filter(|of| self.newest_retry(*of) == Some(retry)) {
            self.delete_uncounted(tables::newest_retry(of));
        }
    }

    /// The jobs that the retry of an ended job must still wait for. Fails if it could only be skipped again.
    pub(super) fn conditions_of_retry(&self, job: JobId, spec: &JobSpec) -> Result<Vec<After>, Refusal> {
        if self.replays_before(RETRIES_KEEP_CONDITIONS) {
            return Ok(Vec::new());
        }
        let clean_up = job.is_plain().then(|| self.ended_job(job)).flatten().and_then(|record| record.clean_up());
        // R62: an undo that is listed waits for just this decision of a person.
        if clean_up.is_some_and(|it| it.stage == CleanUpStage::Skipped) && !self.exists(&tables::failed_undo(job)) {
            return Err(unmet(
                "it cleans up after a failure or undoes a step, and was skipped because there was no need",
            ));
        }
        if spec.after.is_empty() {
            return Ok(Vec::new());
        }
        let mut open = Vec::new();
        for condition in self.conditions_not_passed(job, spec) {
            let awaited = self.still_awaited(condition)?.filter(|after| !open.contains(after));
            open.extend(awaited);
        }
        self.check_room_for_dependencies(open.len()).map(|()| open)
    }

    /// A job that was skipped has not kept which of its conditions were met, so all count.
    fn conditions_not_passed(&self, job: JobId, spec: &JobSpec) -> Vec<After> {
        let known = match job.is_plain() {
            true => self.ended_job(job).and_then(|record| record.extras).map(|extras| (extras.unmet, extras.after)),
            false => self.stored_array(job.whole()).map(|array| (array.progress.unmet, array.progress.after)),
        };
        known.map_or_default(|(skipped_for, open)| if skipped_for.is_some() { spec.after.clone() } else { open })
    }

    /// `None` if the job, or one of its retries, has ended in the required way.
    fn still_awaited(&self, condition: After) -> Result<Option<After>, Refusal> {
        let mut newest = condition.job;
        for job in successors(Some(condition.job), |job| self.newest_retry(*job)).take(RETRIES_FOLLOWED_MAX) {
            let after = After { job, ..condition };
            if self.hot().is_live(job) {
                return Ok(Some(after));
            }
            if self.is_met(after) {
                return Ok(None);
            }
            newest = job;
        }
        let why = match condition.when {
            _ if self.kept_spec(newest).is_none() => {
                format!("it runs only after job {newest}, which is no longer kept")
            }
            When::Failure => format!("it runs only if job {newest} fails, and that has not failed"),
            When::Success | When::End => {
                format!(
                    "it runs only if job {newest} succeeds, so retry that first: quorla job retry {}",
                    newest.short()
                )
            }
        };
        Err(unmet(&why))
    }

    pub(super) fn newest_retry(&self, of: JobId) -> Option<JobId> {
        self.read(&tables::newest_retry(of))
    }
}

fn unmet(why: &str) -> Refusal {
    Refusal::SpecIsInvalid(SpecFault::Invalid(format!("{why}; to run it anyway, add --ignore-after")))
}
