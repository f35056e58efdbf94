//! Steps that run in this process. Each costs one request, and no slot.

use quorla_api::json::Finite;
use quorla_api::{
    CallOutcome, ErrorBody, ErrorCode, JobId, JobRequest, LocalStep, LocalStepRun, Payload, limits::RESULT_BYTES_MAX,
};
use serde::{Serialize, de::DeserializeOwned};

use super::{
    StepEnd, Steps, patiently,
    replay::{Found, fingerprint},
    result_of, whole,
};
use crate::{
    Error,
    clock::boot_ms,
    worker::{Failure, store_result, write_json},
};

impl Steps {
    /// Runs `work` here and records its result or failure, or returns what is recorded without running it. If this process dies
    /// before the record is made, `work` runs again.
    ///
    /// ```no_run
    /// # async fn example(steps: quorla_client::Steps) -> Result<(), quorla_client::Error> {
    /// let host: String = steps.step("host", async { std::fs::read_to_string("/etc/hostname") }).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Error::CallFailed`] when `work` fails, or its result can't be written as JSON; as [`Steps::call`].
    pub async fn step<O, E>(&self, name: &str, work: impl Future<Output = Result<O, E>>) -> Result<O, Error>
    where
        O: Serialize + DeserializeOwned,
        E: Into<Failure>,
    {
        self.step_with(name, &(), None, work).await
    }

    /// As [`Steps::step`]. `input` is what the work depends on: it is compared like the input of a call, and `undo` gets it as in
    /// [`Steps::run_with_undo`]. If the work of a step with an undo is interrupted, and no later attempt finishes it, the undo
    /// fails, so that a person hears of it.
    ///
    /// # Errors
    /// As [`Steps::step`].
    pub async fn step_with<O, E>(
        &self,
        name: &str,
        input: &(impl Serialize + ?Sized),
        undo: Option<JobRequest>,
        work: impl Future<Output = Result<O, E>>,
    ) -> Result<O, Error>
    where
        O: Serialize + DeserializeOwned,
        E: Into<Failure>,
    {
        let input = serde_json::to_vec(&Finite(input)).map_err(|error| {
            ErrorBody::new(
                ErrorCode::InvalidRequest,
                format!("run the step {name}: its input has no form in JSON: {error}"),
            )
        })?;
        let mut step = self.local(name, input.into(), undo)?;
        if let Some(end) = self.find_local(&step).await? {
            return result_of(name.to_owned(), whole(name, end)?);
        }
        let since_ms = boot_ms();
        let given = work.await.map_err(Into::<Failure>::into).and_then(|result| write_json(&result));
        step.wall_ms = boot_ms().saturating_sub(since_ms);
        let result = self.record(step, given).await?;
        // So that this attempt and later ones get the same value.
        let job = result.0;
        let function = name.to_owned();
        serde_json::from_slice(result.1.as_bytes()).map_err(|source| Error::ForeignResult { function, job, source })
    }

    fn local(&self, name: &str, input: Payload, undo: Option<JobRequest>) -> Result<LocalStep, Error> {
        // A name that the cluster would refuse must not let the work run first.
        JobRequest::new([name]).name(name).check()?;
        let count = self.count(name);
        Ok(LocalStep {
            step_id: self.client.draw_job_id(),
            requester: self.job,
            fence: self.fence,
            name: name.to_owned(),
            count,
            fingerprint: Some(self.with_code(&fingerprint(&("local", name, count, &input, &undo)))),
            input,
            undo: undo.map(Box::new),
            inherits: self.inherits,
            outcome: None,
            failure: None,
            wall_ms: 0,
            saved: None,
        })
    }

    /// How the step has ended before, if that still counts. R62: the request announces a step with an undo.
    async fn find_local(&self, step: &LocalStep) -> Result<Option<StepEnd>, Error> {
        if self.replay.must_ask(&self.client, &step.name, step.count).await? || step.undo.is_some() {
            let found = self.replay.take(&self.client, step.fingerprint.as_deref()).await?;
            if matches!(found, Found::Nothing) {
                self.replay.report_unused(&self.client).await?;
            }
            let end = match found {
                Found::Ended(end) => Some(*end),
                Found::Open | Found::Nothing => self.settle_local(step).await?.1,
            };
            if let Some(end) = end {
                self.pass(end.job.id, true).await;
                self.replay.failures.note(&end.job, &call_of(step));
                return self.with_result(end).await.map(Some);
            }
        }
        self.keep_failures(&call_of(step)).await?;
        self.pass(step.step_id, false).await;
        Ok(None)
    }

    /// Records the result of the work, and returns the job and the result that the cluster has accepted.
    async fn record(&self, mut step: LocalStep, given: Result<Payload, Failure>) -> Result<(JobId, Payload), Error> {
        // The command also has the input, and an undo has it again.
        let room = self.limits.total().saturating_sub(2 * step.input.len()).max(RESULT_BYTES_MAX);
        let stored = match &given {
            Ok(result) => store_result(&self.client, result.clone(), room).await,
            Err(failure) => Err(failure.clone()),
        };
        let result = given.ok().filter(|_| stored.is_ok());
        // The work may have taken longer than an id is valid.
        step.step_id = self.client.draw_job_id();
        match stored {
            Ok((result, saved)) => (step.outcome, step.saved) = (Some(CallOutcome::Done(result)), saved),
            Err(failure) => {
                let (outcome, shape) = failure.into_parts();
                step.outcome = Some(outcome);
                step.failure = Some(shape);
            }
        }
        match (self.settle_local(&step).await?, result) {
            ((_, Some(end)), _) => {
                self.replay.failures.note(&end.job, &call_of(&step));
                whole(&step.name, self.with_result(end).await?).map(|end| (end.job.id, end.output.bytes))
            }
            ((job, None), Some(result)) => Ok((job.unwrap_or(step.step_id), result)),
            ((job, None), None) => {
                // Use the cluster's record, so that this attempt and later ones get the same failure.
                let job = patiently(|| self.client.info(job.unwrap_or(step.step_id))).await?;
                self.replay.failures.note(&job, &call_of(&step));
                Err(Error::call_failed(step.name, job))
            }
        }
    }

    /// Sends the request until no other job must end first. Returns the step's job, and any recorded end that overrides
    /// the one that was sent.
    async fn settle_local(&self, step: &LocalStep) -> Result<(Option<JobId>, Option<StepEnd>), Error> {
        loop {
            let LocalStepRun { step: job, run, .. } = patiently(|| self.client.record_step(step.clone())).await?;
            match run {
                Some(run) if run.must_wait => self.wait_for(vec![run.job.id]).await?,
                run => {
                    return Ok((job, run.map(|run| StepEnd { job: run.job, output: run.output.unwrap_or_default() })));
                }
            }
        }
    }
}

/// It is the same for further tries of a step.
fn call_of(step: &LocalStep) -> String {
    fingerprint(&(&step.name, &step.input))
}
