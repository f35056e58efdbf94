//! The job of a request to a model: its specification, its submission as a step or a plain call, and the wait for its end.

use std::{collections::BTreeMap, time::Duration};

use quorla_api::{
    Cancel, ErrorCode, Function, JobId, JobRequest, JobView, MODEL_FUNCTION, MODEL_QUEUE, Payload, ReadLevel, Reply,
    RequestId, Wait, limits::MODEL_QUEUE_MS_MAX,
};
use quorla_ledger::{
    command::{self, Command, RequestStep, StepTerms},
    reply::{self, Refusal},
    shared_input::PartDigest,
    spec::JobSpec,
    step::{Requester, StepRecord, number_key},
    tables,
};
use quorla_node_http::front::{EarlierTries, passes};
use tokio::time::{Instant, sleep};

use super::{ATTEMPT, parts, repeats::Series};
use crate::{convert, model::ModelAnswers, refuse, result::ApiResult, scope::Scope, submit::seed};

/// How long a request waits for a leader.
const PATIENCE: Duration = Duration::from_secs(15);
const PAUSE: Duration = Duration::from_millis(100);
/// How long one wait for the end of a job lasts.
const WAIT_MS: u64 = 5_000;

/// What the job of a request is made from.
pub(super) struct Draft<'a> {
    pub(super) name: String,
    /// What the ledger keeps of the prompt.
    pub(super) input: &'a [u8],
    pub(super) labels: BTreeMap<String, String>,
    /// `None` if it begins a trace.
    pub(super) trace: Option<quorla_api::Lineage>,
    /// For a step.
    pub(super) terms: StepTerms,
}

impl ModelAnswers {
    /// Submits a plain call.
    pub(super) async fn submit_model_call(&self, scope: Scope, id: JobId, mut draft: Draft<'_>) -> ApiResult<()> {
        // The caller does not choose this name, so without the prefix a token that is limited to some names could not
        // make the request.
        let prefix = self.ledger.inspect(|ledger| ledger.token_limits(scope.principal)?.name_prefixes.first().cloned());
        draft.name.insert_str(0, &prefix.unwrap_or_default());
        let request = command::Request { trace: draft.trace, ..scope.request(id, None) };
        let submit = |spec| Command::Submit(command::Submit { request: request.clone(), spec, seed: seed() });
        match self.propose_model_job(scope, &draft, submit).await? {
            reply::Reply::Refused(refusal) => Err(refusal.to_error(ATTEMPT)),
            _ => Ok(()),
        }
    }

    /// Requests a step, and returns its job: `id` if the step is new. `None` if the requester can have no more steps.
    pub(super) async fn request_model_step(
        &self,
        scope: Scope,
        id: JobId,
        draft: Draft<'_>,
        series: Series,
        count: u32,
    ) -> ApiResult<Option<JobId>> {
        let request = command::Request { trace: draft.trace, ..scope.request(id, None) };
        let command = |spec: JobSpec| {
            Command::RequestStep(Box::new(RequestStep {
                request: request.clone(),
                requester: series.requester,
                name: spec.name.clone(),
                count,
                input: series.digest,
                spec,
                seed: seed(),
                question: None,
                terms: Some(Box::new(draft.terms.clone())),
            }))
        };
        match self.propose_model_job(scope, &draft, command).await? {
            reply::Reply::Submitted { job } => Ok(Some(job)),
            reply::Reply::Refused(Refusal::StepsAreExhausted | Refusal::StepIsTooDeep) => Ok(None),
            reply::Reply::Refused(refusal) => Err(refusal.to_error(ATTEMPT)),
            _ => Err(refuse::unexpected(ATTEMPT)),
        }
    }

    /// Whether the attempt has requested this step already. That happens at another node, behind a load balancer.
    pub(super) async fn has_requested(
        &self,
        scope: Scope,
        requester: Requester,
        name: &str,
        count: u32,
    ) -> ApiResult<bool> {
        let reading = self.ledger.read(scope, ATTEMPT, ReadLevel::Stale).await?;
        let list = self.ledger.inspect(|ledger| ledger.running(requester.job).map(|record| record.step_list()));
        let Some(list) = list else { return Ok(false) };
        let Some(number) = reading.record::<u32>(&number_key(list, name, count))? else { return Ok(false) };
        let step: Option<StepRecord> = reading.record(&tables::step(list, number))?;
        Ok(step.and_then(|step| step.marks).is_some_and(|marks| marks.fence == requester.fence))
    }

    /// Lets the attempt wait for a stop without a slot. Returns false if the stop has an answer already.
    pub(super) async fn suspend_for(&self, requester: Requester, stop: JobId) -> ApiResult<bool> {
        let command = Command::AwaitSteps(command::AwaitSteps { requester, steps: vec![stop], any: false });
        match patiently(|| self.ledger.propose(ATTEMPT, &command)).await? {
            reply::Reply::Refused(Refusal::StepsHaveEnded) => Ok(false),
            reply::Reply::Refused(refusal) => Err(refusal.to_error(ATTEMPT)),
            _ => Ok(true),
        }
    }

    /// The job after its end, or after some seconds.
    pub(super) async fn wait_for_model_job(&self, scope: Scope, job: JobId) -> ApiResult<JobView> {
        let wait = || self.waits.wait(scope, Wait { job, timeout_ms: WAIT_MS, read: ReadLevel::Linearizable });
        match patiently(wait).await? {
            (_, Reply::Waited(shown)) => Ok(*shown),
            _ => Err(refuse::unexpected(ATTEMPT)),
        }
    }

    pub(super) async fn cancel_model_job(&self, scope: Scope, job: JobId, reason: &str) {
        let request_id = RequestId::from_parts(self.ledger.time().0, rand::random());
        let cancel = || {
            self.job_changes
                .cancel(scope, Cancel { request_id, job, reason: Some(reason.to_owned()), idempotency_key: None })
        };
        if let Err(error) = patiently(cancel).await
            && error.code != ErrorCode::JobHasEnded
        {
            tracing::debug!(%job, error = error.message, "a request to a model was not cancelled, and will fail");
        }
    }

    /// Proposes a job without the parts of its prompt that the ledger has; or with all, if one of those has just expired.
    async fn propose_model_job(
        &self,
        scope: Scope,
        draft: &Draft<'_>,
        command_of: impl Fn(JobSpec) -> Command,
    ) -> ApiResult<reply::Reply> {
        let reading = self.ledger.read(scope, ATTEMPT, ReadLevel::Stale).await?;
        let is_stored =
            |digest: &PartDigest| matches!(reading.record::<u64>(&tables::part_users(scope.team, digest)), Ok(Some(_)));
        let command = command_of(self.model_spec(draft, is_stored));
        drop(reading);
        match patiently(|| self.ledger.propose(ATTEMPT, &command)).await? {
            reply::Reply::Refused(Refusal::InputPartIsUnknown) => {
                let command = command_of(self.model_spec(draft, |_| false));
                patiently(|| self.ledger.propose(ATTEMPT, &command)).await
            }
            reply => Ok(reply),
        }
    }

    fn model_spec(&self, draft: &Draft<'_>, is_stored: impl Fn(&PartDigest) -> bool) -> JobSpec {
        let mut job = JobRequest::new(Vec::<String>::new()).name(&draft.name);
        job.function = Some(Function::named(MODEL_FUNCTION).version(&self.about.node));
        MODEL_QUEUE.clone_into(&mut job.queue);
        job.labels = draft.labels.clone();
        job.timeouts.queue_ms = Some(MODEL_QUEUE_MS_MAX);
        let mut spec = convert::spec(job);
        // Only now, so that nothing in a prompt is taken for a reference to files.
        let (shared, rest) = parts::split(draft.input, is_stored);
        spec.shared_input = shared;
        spec.program.stdin = Payload::from(rest);
        spec
    }
}

/// Retries a request that an election left unanswered. R9: `once` uses the same ids each time.
pub(super) async fn patiently<T, F>(once: impl Fn() -> F) -> ApiResult<T>
where
    F: Future<Output = ApiResult<T>>,
{
    let until = Instant::now() + PATIENCE;
    let mut earlier = EarlierTries::default();
    loop {
        match once().await {
            Err(error) if passes(error.code) && Instant::now() < until => earlier.add(error),
            Err(mut error) => {
                earlier.correct(&mut error);
                return Err(error);
            }
            answer => return answer,
        }
        sleep(PAUSE).await;
    }
}
