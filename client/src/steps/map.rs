//! Many calls of one function at the same time.

use futures::{StreamExt as _, TryStreamExt as _, stream};
use quorla_api::{Function, JobRequest, RunStep, limits::STEPS_AWAITED_MAX};
use serde::{Serialize, de::DeserializeOwned};

use super::{StepStatus, StepTerms, Steps, result_of, whole};
use crate::{Error, client::calling};

/// Requests that are in flight at a time.
const REQUESTS_MAX: usize = 64;

impl Steps {
    /// Calls a function with each input, at the same time as far as slots are free. When all calls have ended, returns their
    /// results and failures in the order of the inputs. Collect them into a `Result` to fail at the first failure.
    ///
    /// # Errors
    /// [`Error::Refused`] as [`Steps::run`].
    pub async fn map<I: Serialize, O: DeserializeOwned>(
        &self,
        function: impl Into<Function>,
        inputs: impl IntoIterator<Item = I>,
    ) -> Result<Vec<Result<O, Error>>, Error> {
        let function = function.into();
        let call = |input: I| calling(function.clone(), &input).map(|(name, job)| (self.count(&name), job.name(name)));
        let calls = inputs.into_iter().map(call).collect::<Result<Vec<(u32, JobRequest)>, Error>>()?;
        let mut steps = Vec::with_capacity(calls.len());
        for (count, job) in calls {
            steps.push(self.request(count, self.with_input(job).await?, None, StepTerms::default()));
        }
        let ends = self.finish_all(&steps).await?;
        steps.iter().zip(&ends).for_each(|(step, end)| self.note_end(step, end));
        let result = |end| result_of(function.name.clone(), whole(&function.name, end)?);
        Ok(ends.into_iter().map(result).collect())
    }

    async fn finish_all(&self, steps: &[RunStep]) -> Result<Vec<super::StepEnd>, Error> {
        // All are requested before the job waits for any.
        let begun = stream::iter(steps.to_vec()).map(|step| self.begin(RunStep { timeout_ms: 0, ..step }));
        let begun: Vec<StepStatus> = begun.buffered(REQUESTS_MAX).try_collect().await?;
        let mut open: Vec<Option<_>> = begun.iter().map(StepStatus::awaited).collect();
        let mut ends = Vec::with_capacity(steps.len());
        for (index, (step, mut asked)) in steps.iter().zip(begun).enumerate() {
            loop {
                if let StepStatus::Ended(end) = asked {
                    ends.push(self.with_result(*end).await?);
                    break;
                }
                asked = self.ask_once(step.clone()).await?;
                open[index] = asked.awaited();
                if open[index].is_some() {
                    self.wait_for(open[index..].iter().flatten().copied().take(STEPS_AWAITED_MAX).collect()).await?;
                }
            }
        }
        Ok(ends)
    }
}
