//! One request to a model, from its body to its last byte.
//!
//! It finds or submits the request's job, waits for that job's turn, asks the providers, and records the end. The
//! caller gets its last byte only then, so a function that restarts gets the same answer that it has seen.

use std::{
    collections::BTreeMap,
    convert::Infallible,
    sync::{Arc, Mutex, atomic::AtomicBool},
    time::Duration,
};

use quorla_actors::workers::OpenError;
use quorla_api::{
    AskModel, JobId, JobState, JobView, Lineage, ModelEndpoint, ModelHead, ModelProvider, ModelStep, NextEffect,
    ReadLevel, backoff::ExponentialBackoff,
};
use quorla_ledger::{command::StepTerms, step::Requester};
use quorla_models::{Answer, ItemSource, ModelError, Prompt};
use quorla_node_base::metrics;
use quorla_node_http::openai::model_error;
use tokio::time::{Instant, sleep};

use super::{
    ATTEMPT, ModelAnswers,
    caller::{self, CallingJob},
    host::Tries,
    job::{Draft, patiently},
    open::OpenRequest,
    record::Recorder,
    repeats::Series,
    trial,
    workers::{Claim, ModelCall},
};
use crate::{
    parts::models::current_models,
    scope::Scope,
    step::stop::{Clearance, Comparison, has_stops},
    team::team_name,
    worker::not_opened,
};

/// How long a step outlives its caller's connection, so that the library's first retry still finds it. OpenAI's libraries
/// pause for up to 0.5 s at first, and double that up to 8 s.
const RETRY_WITHIN: Duration = Duration::from_secs(2);
const RETRY_WITHIN_MAX: Duration = Duration::from_secs(10);
/// Most jobs get their turn at once. Only the others are watched for an end in the queue.
const TURN_WITHIN: Duration = Duration::from_millis(250);
/// Proxies and load balancers cut a connection that is silent, often after a minute.
const COMMENT_EVERY: Duration = Duration::from_secs(5);
/// Until a provider is asked, a stream begins only after this time, so that the refusal of a budget keeps its status.
const SILENCE_MAX: Duration = Duration::from_secs(20);
const DISCONNECTED: &str = "its caller has disconnected";

type ModelResult<T> = Result<T, ModelError>;

/// An admitted request to a model, while it runs.
struct ModelExchange<'a> {
    answers: &'a ModelAnswers,
    request: &'a OpenRequest,
    scope: Scope,
    prompt: Prompt,
    providers: Vec<ModelProvider>,
    recorder: Recorder,
    /// The input of its job.
    input: Vec<u8>,
    labels: BTreeMap<String, String>,
    calling: Option<CallingJob>,
    /// `None` if it begins a trace.
    trace: Option<Lineage>,
    /// Set while it is a step.
    series: Option<Series>,
    terms: StepTerms,
    /// Whether the program's library compares it with the recorded steps.
    is_tracked: bool,
    retries: u32,
    arrived: Instant,
    /// For the response.
    job: Option<JobId>,
    replayed: bool,
}

/// Answers a request whose body has arrived.
pub(super) async fn run(
    answers: ModelAnswers,
    scope: Scope,
    request: Arc<OpenRequest>,
    asked: AskModel,
    body: Vec<u8>,
) {
    let endpoint = asked.endpoint;
    let erasures = answers.ledger.inspect(|ledger| ledger.meta().erasures.round);
    let mut course = match ModelExchange::admit(&answers, &request, scope, asked, body).await {
        Ok(course) => course,
        Err(error) => return write_error(&request, endpoint, ModelHead::default(), &error),
    };
    let answer = course.answer().await;
    let head = ModelHead { job: course.job, replayed: course.replayed, ..ModelHead::default() };
    let team = team_name(&answers.ledger, course.scope.team);
    metrics::count_model_request(course.prompt.name(), team, course.replayed, answer.as_ref().err());
    match answer {
        Ok(answer) => {
            let source = ItemSource { job: course.job, erasures };
            answers.models.items.remember(course.scope.team, source, &course.prompt, &answer);
            let head = ModelHead { status: 200, is_stream: course.prompt.is_stream(), ..head };
            request.write(head, &answer.rest_for(&course.prompt), true);
        }
        Err(error) => write_error(&request, endpoint, head, &error),
    }
}

impl<'a> ModelExchange<'a> {
    async fn admit(
        answers: &'a ModelAnswers,
        request: &'a OpenRequest,
        scope: Scope,
        asked: AskModel,
        body: Vec<u8>,
    ) -> ModelResult<Self> {
        let arrived = Instant::now();
        let body = trial::body_for(&answers.ledger, scope, asked.attempt, body).await?;
        let mut prompt = Prompt::read(asked.endpoint, &body)?;
        prompt.headers = asked.headers;
        prompt.headers.retain(|name, _| asked.endpoint.headers().contains(&name.as_str()));
        let reading =
            patiently(|| answers.ledger.read(scope, ATTEMPT, ReadLevel::Linearizable)).await.map_err(model_error)?;
        let calling =
            asked.attempt.map(|attempt| answers.calling_job(scope, attempt)).transpose().map_err(model_error)?;
        let scope = scope.in_team(calling.as_ref().map_or(scope.team, |calling| calling.team));
        let models = current_models(&answers.models.catalog, &reading).map_err(model_error)?.models;
        let providers = prompt.providers_among(answers.providers_for(scope, &models, prompt.name())?)?;
        let mut labels =
            calling.as_ref().map_or(Ok(BTreeMap::new()), |calling| calling.labels(&reading)).map_err(model_error)?;
        labels.extend(asked.labels);
        let above = calling.as_ref().map_or(Ok(None), |calling| calling.lineage(&reading)).map_err(model_error)?;
        let trace = asked.traceparent.map(Lineage::from).or(above);
        let requester = calling.as_ref().filter(|calling| calling.has_steps).map(|calling| calling.requester);
        let is_tracked = asked.step.is_some();
        let ModelStep { scope: enclosing, fingerprint, is_turn } = asked.step.unwrap_or_default();
        let identified = |body: &[u8]| Recorder::new(asked.endpoint, body, models.private, requester.is_some());
        let whole = identified(&prompt.identity(&body));
        let is_final = answers.ledger.inspect(has_stops);
        // R150: the ledger notes if a turn is reused with another digest. Before version 5, it would refuse that.
        let digest = whole.step_digest().filter(|_| is_turn && is_final).unwrap_or_default();
        let terms = StepTerms { digest, fingerprint, keeps_failure: is_final && !is_tracked, ..StepTerms::default() };
        let recorder = if is_turn { identified(&prompt.turn()) } else { whole }.within(&enclosing);
        let series = requester.zip(recorder.step_digest()).map(|(requester, digest)| Series { requester, digest });
        let input = recorder.input(body);
        let retries = asked.retries;
        Ok(Self {
            answers,
            request,
            scope,
            prompt,
            providers,
            recorder,
            input,
            labels,
            calling,
            trace,
            series,
            terms,
            is_tracked,
            retries,
            arrived,
            job: None,
            replayed: false,
        })
    }

    async fn answer(&mut self) -> ModelResult<Answer> {
        let answers = self.answers;
        let mut is_retry = self.retries > 0;
        self.make_room().await?;
        answers.models.repeats.tidy(|requester| answers.ledger.inspect(|ledger| caller::runs(ledger, requester)));
        loop {
            let id = JobId::from_parts(answers.ledger.time().0, rand::random());
            let claim = answers.models.workers.claim(id);
            let Some(series) = self.series else {
                answers.submit_model_call(self.scope, id, self.draft()).await.map_err(model_error)?;
                return self.ask_providers(id, claim).await;
            };
            let place = answers.models.repeats.place(series, is_retry, &self.request.presence);
            let draft = self.draft();
            if !is_retry
                && answers
                    .has_requested(self.scope, series.requester, &draft.name, place.count)
                    .await
                    .map_err(model_error)?
            {
                continue;
            }
            if !self.is_tracked {
                self.clearance(series.requester, &draft.name, place.count).await?;
            }
            match answers.request_model_step(self.scope, id, draft, series, place.count).await.map_err(model_error)? {
                Some(job) if job == id => return self.ask_providers(id, claim).await,
                Some(job) => {
                    if let Some(recorded) = self.recorded_by(job).await? {
                        (self.job, self.replayed) = (Some(job), true);
                        return recorded;
                    }
                    // That step was cancelled or lost, so the request is the next one of its series.
                    is_retry = false;
                }
                None => {
                    answers.models.repeats.forget(series);
                    self.series = None;
                }
            }
        }
    }

    /// R148: returns when the request may be made. If the program stops instead, its caller gets no answer.
    async fn clearance(&self, requester: Requester, name: &str, count: u32) -> ModelResult<()> {
        let comparison = Comparison { ledger: &self.answers.ledger, scope: self.scope, attempt: ATTEMPT, requester };
        let next = NextEffect { name: name.to_owned(), fingerprint: None, asks_model: true };
        let cleared = async {
            loop {
                match patiently(|| comparison.before_step(&next, count)).await.map_err(model_error)? {
                    Clearance::Given => return ModelResult::Ok(()),
                    Clearance::NotYet => {}
                    Clearance::Stop(stop) => {
                        if self.answers.suspend_for(requester, stop).await.map_err(model_error)? {
                            std::future::pending::<()>().await;
                        }
                    }
                }
            }
        };
        // Usually this takes no time, and the step is then requested even if its caller has left.
        let gone = async {
            sleep(RETRY_WITHIN).await;
            self.request.presence.gone(Duration::ZERO).await;
        };
        tokio::select! {
            cleared = cleared => cleared,
            () = gone => Err(cancelled(DISCONNECTED)),
        }
    }

    async fn make_room(&self) -> ModelResult<()> {
        let ModelAnswers { models, workers, ledger, about, .. } = self.answers;
        let open = || async {
            let opened = models.workers.make_room(models.open.count(), workers, ledger, about).await;
            if opened == Err(OpenError::Closing) && self.series.is_some() {
                // The node is stopping, and will move the calling job. An error would make it fail instead.
                tokio::select! {
                    () = self.request.presence.gone(Duration::ZERO) => {}
                    () = self.answers.ledger.closed() => {}
                }
            }
            opened.map_err(|error| not_opened(&self.answers.ledger, ATTEMPT, &error))
        };
        patiently(open).await.map_err(model_error)
    }

    fn draft(&self) -> Draft<'_> {
        let mut name = format!("model/{}", self.prompt.name());
        if let Some(series) = self.series {
            name = format!("{name}/{:016x}", u128::from_be_bytes(series.digest) >> 64);
        }
        Draft { name, input: &self.input, labels: self.labels.clone(), trace: self.trace, terms: self.terms.clone() }
    }

    /// The response of an earlier request, once its job has ended.
    async fn recorded_by(&self, job: JobId) -> ModelResult<Option<ModelResult<Answer>>> {
        let ended = tokio::select! {
            ended = self.end_of(job) => ended?,
            () = self.request.presence.gone(self.grace()) => return Err(cancelled(DISCONNECTED)),
            never = self.keep_alive(job, true, || false) => match never {},
        };
        self.recorder.replay(&self.answers.files, &ended).await.map_err(model_error)
    }

    async fn ask_providers(&mut self, job: JobId, claim: Claim) -> ModelResult<Answer> {
        self.job = Some(job);
        let mut call = self.turn(job, claim).await?;
        let resolved = self.resolve_items().await;
        let tries = Tries {
            answers: self.answers,
            request: self.request,
            model: self.prompt.name(),
            job,
            fence: call.fence,
            for_job: self.calling.as_ref().filter(|_| self.series.is_none()).map(|calling| calling.requester.job),
            team: self.scope.team,
            owner: self.owner(),
            arrived: self.arrived,
            has_events: AtomicBool::default(),
            unsettled: Mutex::default(),
            lineage: self.trace.unwrap_or_else(|| Lineage::of_root(job)).below(job),
            span: Mutex::default(),
            failed: Mutex::default(),
        };
        let asked = async {
            resolved?;
            self.answers.models.catalog.providers.answer(&self.prompt, &self.providers, &tries).await
        };
        // R91: if another branch wins, the first is dropped, which closes the connection to the provider.
        let ended = tokio::select! {
            answer = asked => Ok(answer),
            () = call.stopped() => Err(self.stopped()),
            () = self.abandoned() => Err(self.cancel(job).await),
            never = self.keep_alive(job, false, || tries.is_asking()) => match never {},
        };
        call.progress = tries.earlier_failures().filter(|_| matches!(ended, Ok(Ok(_))));
        tries.close().await;
        let mut answer = ended?;
        if let Err(error) = &mut answer {
            error.is_in_stream = self.request.has_begun();
        }
        let end = match &answer {
            Ok(answer) => self.recorder.answered(&self.answers.files, &call, answer, self.series.is_some()).await,
            Err(error) => self.recorder.failed(error),
        };
        call.end(end).await;
        answer
    }

    /// R217: once an erasure has begun, an item is used only while its job is kept. Until then, it may outlast that job's retention.
    async fn resolve_items(&mut self) -> ModelResult<()> {
        let answers = self.answers;
        let erasures = answers.ledger.inspect(|ledger| ledger.meta().erasures);
        let reading = answers.ledger.read(self.scope, ATTEMPT, ReadLevel::Stale).await.map_err(model_error)?;
        let is_erased = |source: ItemSource| {
            (erasures.removing > 0 || erasures.round != source.erasures)
                && source.job.is_none_or(|job| !matches!(reading.job(job), Ok(Some(_))))
        };
        answers.models.items.resolve(self.scope.team, &mut self.prompt, is_erased)
    }

    /// R233: sends comments to a caller that waits for a stream. They are no content, so fallbacks stay possible.
    async fn keep_alive(&self, job: JobId, replayed: bool, is_asking: impl Fn() -> bool) -> Infallible {
        if !self.prompt.is_stream() {
            return std::future::pending().await;
        }
        let head = ModelHead { status: 200, is_stream: true, job: Some(job), replayed, ..ModelHead::default() };
        loop {
            sleep(COMMENT_EVERY).await;
            if is_asking() || self.arrived.elapsed() >= SILENCE_MAX {
                // After an empty line, OpenAI's client for Go before 3.43 reads an event without data, and fails.
                self.request.write(head, b": waiting\n", false);
            }
        }
    }

    /// Who owns the containers that the request gets: the calling job, or else the token.
    fn owner(&self) -> String {
        let of_token = || format!("token {}", blake3::Hash::from_bytes(self.scope.principal.0));
        self.calling.as_ref().map_or_else(of_token, |calling| calling.owner.clone())
    }

    /// Waits until the limits of its queue let the job start.
    async fn turn(&self, job: JobId, mut claim: Claim) -> ModelResult<ModelCall> {
        let ended = async {
            sleep(TURN_WITHIN).await;
            self.end_of(job).await
        };
        let ended = tokio::select! {
            biased;
            call = claim.call() => return Ok(call),
            ended = ended => ended?,
            () = self.abandoned() => return Err(self.cancel(job).await),
            never = self.keep_alive(job, false, || false) => match never {},
        };
        let reason = ended.reason.unwrap_or_else(|| ended.state.as_str().to_owned());
        Err(match ended.state {
            JobState::Cancelled => cancelled(&reason),
            _ => ModelError::new(503, "not_started", format!("the request has not started: {reason}")),
        })
    }

    async fn end_of(&self, job: JobId) -> ModelResult<JobView> {
        loop {
            let shown = self.answers.wait_for_model_job(self.scope, job).await.map_err(model_error)?;
            if shown.state.is_ended() {
                return Ok(shown);
            }
            // Its worker may have been lost with a lease.
            self.make_room().await?;
        }
    }

    /// Resolves when no caller will read the answer.
    async fn abandoned(&self) {
        self.request.presence.gone(Duration::ZERO).await;
        self.request.presence.gone(self.grace()).await;
        if let Some(series) = self.series
            && self.answers.will_begin_again(series.requester).await
        {
            // The answer is paid for, and the job will find it. If the job ends instead, the ledger stops its steps.
            std::future::pending::<()>().await;
        }
    }

    /// Libraries repeat no request whose stream has begun.
    fn grace(&self) -> Duration {
        match self.series.is_some() && !self.request.has_begun() {
            true => ExponentialBackoff { first: RETRY_WITHIN, max: RETRY_WITHIN_MAX }.pause(self.retries),
            false => Duration::ZERO,
        }
    }

    async fn cancel(&self, job: JobId) -> ModelError {
        self.answers.cancel_model_job(self.scope, job, DISCONNECTED).await;
        cancelled(DISCONNECTED)
    }

    fn stopped(&self) -> ModelError {
        match self.answers.workers.is_closing() {
            true => model_error(self.answers.ledger.shutting_down(ATTEMPT)),
            false => cancelled("its job was stopped"),
        }
    }
}

fn cancelled(reason: &str) -> ModelError {
    ModelError::new(409, "cancelled", format!("the request was cancelled: {reason}"))
}

/// R91: a stream that has begun ends with the error. R233: so does its replay.
fn write_error(request: &OpenRequest, endpoint: ModelEndpoint, head: ModelHead, error: &ModelError) {
    if request.has_begun() || error.is_in_stream {
        let head = ModelHead { status: 200, is_stream: true, ..head };
        return request.write(head, error.event(endpoint).as_bytes(), true);
    }
    let head = ModelHead {
        status: error.status,
        should_retry: error.should_retry,
        retry_after_ms: error.retry_after_ms,
        ..head
    };
    request.write(head, error.body(endpoint).as_bytes(), true);
}
