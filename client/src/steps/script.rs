//! Steps of scripts. Each is requested by a process of its own, so the command line counts them and knows their fingerprints (R178).

use quorla_api::{EventTopic, JobRequest, LeaveOutSteps, Question, RecordedStep, ReplayPage, ReplaySteps, RunStep};

use super::{StepEnd, StepTerms, Steps, patiently, whole};
use crate::Error;

impl Steps {
    /// All recorded steps in one page, without their output. The attempt must still request each one that `is_own`.
    ///
    /// # Errors
    /// [`Error::Refused`] as [`Steps::run`].
    #[doc(hidden)]
    pub async fn recorded_for_script(&self, is_own: fn(&RecordedStep) -> bool) -> Result<ReplayPage, Error> {
        let mut all = ReplayPage::default();
        let mut next = Some(0);
        while let Some(from) = next {
            let asked = ReplaySteps { requester: self.job, fence: self.fence, from, with_views: false };
            let page = patiently(|| self.client.replay_steps(asked)).await?;
            next = page.next;
            all.order = all.order.or(page.order);
            all.steps.extend(page.steps.into_iter().map(|step| RecordedStep { output: None, failed: None, ..step }));
        }
        let unused: Vec<u32> = all.steps.iter().filter(|step| is_own(step)).map(|step| step.number).collect();
        if !unused.is_empty() {
            let told = LeaveOutSteps { requester: self.job, fence: self.fence, unused, before: None };
            patiently(|| self.client.leave_out_steps(told.clone())).await?;
        }
        Ok(all)
    }

    /// As [`Steps::finish_with`], for a job that has its name, or for a question. The cluster finds out by itself which failures
    /// the script has acted on.
    ///
    /// # Errors
    /// [`Error::Refused`] as [`Steps::run`], and [`Error::CallFailed`] for a question that got no answer.
    #[doc(hidden)]
    pub async fn finish_for_script(
        &self,
        count: u32,
        fingerprint: String,
        job: JobRequest,
        question: Option<Question>,
        terms: StepTerms,
    ) -> Result<StepEnd, Error> {
        question.iter().filter_map(|question| question.event.as_ref()).try_for_each(EventTopic::check)?;
        let text = question.as_ref().map(|_| job.command.concat());
        let job = if text.is_some() { job } else { self.with_input(job).await? };
        let step = self.request(count, job, question, terms);
        let end = self.see_through(RunStep { fingerprint: Some(fingerprint), keeps_failure: true, ..step }).await?;
        match text {
            Some(text) => whole(&text, end),
            None => Ok(end),
        }
    }
}
