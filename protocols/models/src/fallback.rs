//! Tries the providers of a model until one answers.
//!
//! Each provider gets one try, in their order, before any gets a second one. R91: another try follows any failure that is
//! not the fault of the request, and only while the caller has got nothing; so two answers are never joined.
//! R90: the host charges each try before it is sent, and learns afterwards what it has used.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use quorla_api::backoff::ExponentialBackoff;
use quorla_api::limits::CHARGES_MAX;
use quorla_api::{ModelEndpoint, ModelProvider, SecretValue, Traceparent};
use tokio::time::{Instant, sleep_until};

use crate::answer::Answer;
use crate::breaker::{Admission, millis};
use crate::containers::{ContainerKey, Containers};
use crate::error::{ModelError, shortened};
use crate::exchange::{Exchange, Progress, cause};
use crate::failure::{AccountFault, Failure};
use crate::price::Bill;
use crate::prompt::{BodyTerms, Prompt, WorstCase};
use crate::providers::{Admitted, Providers, TrackedProvider};
use crate::usage::{Reported, Usage};

/// The pauses before retries at a provider that names none. Jitter changes each by up to half.
const BACKOFF: ExponentialBackoff = ExponentialBackoff::from_millis(250, 8_000);
/// If no provider takes a request within this time, the caller is told when to come back.
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// How much of each provider's message is in the error of a request.
const QUOTED_BYTES_MAX: usize = 200;

/// What the node does for one request.
pub trait Host: Sync {
    /// The value of a secret. Without one, the provider is left out. An error ends the request.
    fn key(&self, secret: &str) -> impl Future<Output = Result<Option<SecretValue>, ModelError>> + Send;

    /// The keys of the caller's containers: the current one, and then former ones. An error ends the request.
    fn container_keys(&self) -> impl Future<Output = Result<Vec<ContainerKey>, ModelError>> + Send;

    /// Charges the worst case of a try. An error ends the request.
    fn charge(&self, next: Try<'_>, worst: WorstCase) -> impl Future<Output = Result<Charged, ModelError>> + Send;

    /// Says what that try is billed if the request is cancelled now. At first, that is [`Billed::Unknown`].
    fn note(&self, running: Try<'_>, billed: Billed);

    /// Replaces that charge. Not called for a request that is cancelled meanwhile.
    fn settle(&self, ended: Try<'_>, outcome: TryOutcome, billed: Billed) -> impl Future<Output = ()> + Send;

    /// Passes events of a stream on to the caller.
    fn pass_on(&self, events: &str);
}

/// One try of a request.
#[derive(Clone, Copy, Debug)]
pub struct Try<'a> {
    /// How many tries went before it, at any provider.
    pub number: u32,
    /// Where it goes.
    pub provider: &'a ModelProvider,
}

/// Permission to send a try.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Charged {
    /// Whether a budget applies to it.
    pub is_limited: bool,
    /// The span that the provider's spans belong to.
    pub traceparent: Option<Traceparent>,
}

/// What a provider bills for a try.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Billed {
    /// It has not got the request, or has refused it.
    Nothing,
    /// Anything up to the worst case.
    Unknown,
    /// The input that it has reported, and the worst case of the output.
    AtMost(Bill),
    /// What it has reported.
    Known(Bill),
}

/// How a try has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TryOutcome {
    /// With an answer.
    Answered,
    /// With a status that another try would not change.
    Refused,
    /// With 429.
    RateLimited,
    /// With no answer in time.
    TimedOut,
    /// With 5xx, a fault of the account, or without a whole answer.
    Failed,
}

/// A provider, with the state of one request's tries at it.
struct Candidate {
    known: Arc<TrackedProvider>,
    tries: u32,
    not_before: Instant,
    /// Whether it gets no further try.
    is_out: bool,
    outcome: Option<TryOutcome>,
    /// For the caller, if no provider answers.
    reason: String,
    /// Whether it has refused the `stream_options` that the node adds.
    refuses_stream_options: bool,
}

/// What a try has shown so far.
struct Observed {
    billed: Billed,
    /// Whether a budget applies.
    is_limited: bool,
    has_content: bool,
    /// Whether the caller has got events.
    has_begun: bool,
}

/// One request in progress.
struct FallbackRun<'a, H> {
    providers: &'a Providers,
    prompt: &'a Prompt,
    containers: Containers,
    host: &'a H,
    tries: u32,
    /// The first fault of an account. It is the caller's error if no provider answers.
    account_error: Option<ModelError>,
}

impl Providers {
    /// The answer of the first of these providers that gives one. Dropping the future cancels the request.
    ///
    /// # Errors
    /// When a provider or the host refuses the request, when all providers fail, or when a stream breaks.
    pub async fn answer(
        &self,
        prompt: &Prompt,
        providers: &[ModelProvider],
        host: &impl Host,
    ) -> Result<Answer, ModelError> {
        let may_have_containers = prompt.size().is_unbounded || !prompt.size().containers.is_empty();
        let keys = if may_have_containers { host.container_keys().await? } else { Vec::new() };
        let (containers, providers) = Containers::of(prompt, keys, providers)?;
        let mut candidates: Vec<Candidate> =
            providers.iter().map(|provider| Candidate::new(self.known(provider))).collect();
        if prompt.endpoint() == ModelEndpoint::Embeddings {
            leave_out_other_vectors(&mut candidates);
        }
        let mut course = FallbackRun { providers: self, prompt, containers, host, tries: 0, account_error: None };
        while course.tries < CHARGES_MAX {
            let now = Instant::now();
            let mut order: Vec<&mut Candidate> = candidates.iter_mut().filter(|candidate| !candidate.is_out).collect();
            order.sort_by_key(|candidate| candidate.tries);
            if let Some((admitted, candidate)) = order.into_iter().find_map(|next| Some((next.admit(now)?, next))) {
                if let Some(answer) = course.try_at(candidate, admitted).await? {
                    return Ok(answer);
                }
                continue;
            }
            let next =
                candidates.iter().filter(|candidate| !candidate.is_out).map(|candidate| candidate.not_before).min();
            match next.filter(|next| *next <= now + PAUSE_MAX) {
                Some(next) => sleep_until(next).await,
                None => break,
            }
        }
        Err(course.account_error.unwrap_or_else(|| all_failed(prompt, &candidates)))
    }
}

impl TryOutcome {
    /// Its name in metrics.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Answered => "answered",
            Self::Refused => "refused",
            Self::RateLimited => "rate_limited",
            Self::TimedOut => "timed_out",
            Self::Failed => "failed",
        }
    }
}

impl<H: Host> FallbackRun<'_, H> {
    /// `None` if another try may follow.
    async fn try_at(
        &mut self,
        candidate: &mut Candidate,
        mut admitted: Admitted,
    ) -> Result<Option<Answer>, ModelError> {
        let known = Arc::clone(&admitted.known);
        let provider = &known.provider;
        let mut key = None;
        if let Some(secret) = &provider.secret {
            key = self.host.key(secret).await?;
            if key.is_none() {
                (candidate.is_out, candidate.reason) = (true, format!("has no key: the secret {secret} is not set"));
                known.breaker().note_error(candidate.reason.clone());
                return Ok(None);
            }
        }
        let client = self.providers.client().await.map_err(|error| {
            ModelError::new(500, "internal", format!("this node can't make HTTP requests: {}", cause(error)))
        })?;
        let this = Try { number: self.tries, provider };
        let worst = self.prompt.worst_case(provider);
        let Charged { is_limited, traceparent } = self.host.charge(this, worst).await?;
        if is_limited && let Err(error) = self.prompt.check_under_budget(provider) {
            self.host.settle(this, TryOutcome::Refused, Billed::Nothing).await;
            return Err(error);
        }
        self.tries += 1;
        known.breaker().note_sent();
        let key = key.as_ref().map(|key| key.expose().trim());
        let exchange =
            Exchange { client, provider, key, prompt: self.prompt, containers: &self.containers, traceparent };
        let adds_usage = self.prompt.lacks_usage() && !candidate.refuses_stream_options;
        let body = self.containers.unsigned(self.prompt.body_for(provider, BodyTerms { is_limited, adds_usage }));
        let billed = if worst.input_tokens == 0 { Billed::Nothing } else { Billed::Unknown };
        let mut seen = Observed { billed, is_limited, has_content: false, has_begun: false };
        let ended = exchange.run(body, |progress| self.observe(this, &mut admitted, &mut seen, progress)).await;
        let failure = match ended {
            Ok(answer) => {
                admitted.note_alive();
                known.breaker().note_success();
                known.refuses_stream_options.fetch_or(candidate.refuses_stream_options, Ordering::Relaxed);
                warn_of_cost(provider, worst, &seen);
                let billed = if self.prompt.format().is_unbilled(&answer.body) { Billed::Nothing } else { seen.billed };
                self.host.settle(this, TryOutcome::Answered, billed).await;
                return Ok(Some(answer));
            }
            Err(failure) => failure,
        };
        let verdict = if adds_usage && failure.refuses_stream_options() {
            // It is the next in turn again, since this does not count as one of its tries.
            candidate.refuses_stream_options = true;
            Ok(())
        } else if let Some((fault, error)) = failure.account_fault().zip(failure.error()) {
            admitted.note_alive();
            self.note_account_fault(candidate, fault, error);
            Ok(())
        } else {
            candidate.judge(&failure, admitted, seen.has_begun)
        };
        let is_free = failure.is_free() && !seen.has_content && !matches!(seen.billed, Billed::Known(_));
        self.host.settle(this, failure.outcome(), if is_free { Billed::Nothing } else { seen.billed }).await;
        verdict.map(|()| None)
    }

    fn observe(&self, this: Try<'_>, admitted: &mut Admitted, seen: &mut Observed, progress: Progress<'_>) {
        match progress {
            Progress::Content => seen.has_content = true,
            Progress::Events(events) => {
                seen.has_begun = true;
                admitted.note_alive();
                self.host.pass_on(events);
            }
            Progress::Usage(reported) => {
                seen.billed = match reported.is_final {
                    true => Billed::Known(Bill::of(this.provider, &reported, seen.is_limited)),
                    false if reported.usage.input_tokens == 0 => Billed::Unknown,
                    false => Billed::AtMost(self.with_worst_rest(this.provider, reported, seen.is_limited)),
                };
                self.host.note(this, seen.billed);
            }
        }
    }

    /// The input that is reported, and the worst case of all else.
    fn with_worst_rest(&self, provider: &ModelProvider, reported: Reported, is_limited: bool) -> Bill {
        let worst = self.prompt.worst_case(provider);
        let output_tokens = worst.output_tokens.max(reported.usage.output_tokens);
        let audio_output_tokens = if self.prompt.size().wants_audio { output_tokens } else { 0 };
        let usage = Usage { output_tokens, audio_output_tokens, ..reported.usage };
        let bill = Bill::of(provider, &Reported { usage, ..reported }, is_limited);
        Bill { amount: bill.amount + worst.reserve, ..bill }
    }

    /// Another try there would get the same. The breaker stays closed, because a request can provoke such a status, and
    /// the provider may serve other routes.
    fn note_account_fault(&mut self, candidate: &mut Candidate, fault: AccountFault, error: &ModelError) {
        let provider = &candidate.known.provider;
        let reason = format!("{fault} (status {})", error.status);
        candidate.known.breaker().note_error(reason.clone());
        let may_lack_route = self.prompt.endpoint() == ModelEndpoint::Responses && provider.format.is_empty();
        self.account_error.get_or_insert_with(|| match error.status {
            // The provider's message may contain a part of the key.
            300..=399 | 401 | 403 => {
                let message = format!("{} {reason}. An administrator must correct the models.", provider.model);
                ModelError::new(502, "provider_misconfigured", message)
            }
            404 | 405 if may_lack_route && error.code() != Some("model_not_found") => {
                let said = shortened(error.message(), QUOTED_BYTES_MAX);
                self.prompt.wrong_format(&format!(" ({} answered {}: {said})", provider.model, error.status))
            }
            _ => error.clone(),
        });
        candidate.is_out = true;
    }
}

impl Candidate {
    fn new(known: Arc<TrackedProvider>) -> Self {
        let refuses_stream_options = known.refuses_stream_options.load(Ordering::Relaxed);
        Self {
            known,
            tries: 0,
            not_before: Instant::now(),
            is_out: false,
            outcome: None,
            reason: "was not tried".to_owned(),
            refuses_stream_options,
        }
    }

    fn admit(&mut self, now: Instant) -> Option<Admitted> {
        if self.not_before > now {
            return None;
        }
        let refused = match self.known.admit(now) {
            Ok(admitted) => return Some(admitted),
            Err(refused) => refused,
        };
        match refused {
            Admission::HeldUntil(until) => {
                self.not_before = until;
                if self.tries == 0 {
                    (self.outcome, self.reason) = (Some(TryOutcome::RateLimited), "has asked for a pause".to_owned());
                }
            }
            Admission::OpenUntil(until) => {
                (self.is_out, self.not_before) = (true, until);
                if self.tries == 0 {
                    "has failed too often, and its breaker is open".clone_into(&mut self.reason);
                }
            }
            Admission::Yes | Admission::Trial => unreachable!("these are admitted"),
        }
        None
    }

    /// Notes a failure here and in the breaker. An error ends the request.
    fn judge(&mut self, failure: &Failure, mut admitted: Admitted, has_begun: bool) -> Result<(), ModelError> {
        let model = &self.known.provider.model;
        if let (Failure::Status(error), TryOutcome::Refused) = (failure, failure.outcome()) {
            admitted.note_alive();
            return Err(error.clone());
        }
        let asked = failure.error().and_then(|error| error.retry_after_ms).map(Duration::from_millis);
        if asked.is_some() && failure.outcome() == TryOutcome::RateLimited {
            // It works, and has named its own pause. Parallel requests would open the breaker for much longer.
            self.known.breaker().note_error(failure.to_string());
        } else {
            admitted.note_failure(&failure.to_string());
        }
        let said = failure.error().map(|error| format!(": {}", shortened(error.message(), QUOTED_BYTES_MAX)));
        self.reason = format!("{failure}{}", said.unwrap_or_default());
        if has_begun {
            return Err(ModelError::new(
                502,
                "stream_broken",
                format!("the stream is incomplete: {model} {}", self.reason),
            ));
        }
        let backoff = BACKOFF.pause(self.tries).mul_f64(rand::random_range(0.5..1.5));
        self.not_before = Instant::now() + asked.unwrap_or(backoff);
        if asked.is_some() {
            self.known.breaker().hold_until(self.not_before);
        }
        self.tries += 1;
        self.is_out = self.tries > self.known.provider.retries || matches!(failure, Failure::TooLarge);
        self.outcome = Some(failure.outcome());
        Ok(())
    }
}

fn warn_of_cost(provider: &ModelProvider, worst: WorstCase, seen: &Observed) {
    let Billed::Known(bill) = seen.billed else { return };
    let charged = worst.price.unwrap_or_default().of(worst.input_tokens, worst.output_tokens) + worst.reserve;
    if bill.is_guess {
        let hint = "add `price_above`, `tier_prices` or the prices of tools";
        tracing::warn!(model = provider.model, "the cost of an answer is estimated: {hint}");
    } else if seen.is_limited && bill.amount > charged {
        let hint = "raise `reasoning_reserve` or `tool_reserve`";
        tracing::warn!(model = provider.model, "an answer costs more than its worst case: {hint}");
    }
}

/// Vectors of different models can't be compared, and nothing in an answer would show that.
fn leave_out_other_vectors(candidates: &mut [Candidate]) {
    let Some((first, others)) = candidates.split_first_mut() else { return };
    for other in others {
        let ModelProvider { model, same_embeddings, .. } = &other.known.provider;
        if *model != first.known.provider.model && !same_embeddings {
            other.is_out = true;
            "is another model, and lacks `same_embeddings = true`".clone_into(&mut other.reason);
        }
    }
}

fn all_failed(prompt: &Prompt, candidates: &[Candidate]) -> ModelError {
    let outcomes: Vec<TryOutcome> = candidates.iter().filter_map(|candidate| candidate.outcome).collect();
    let are_all = |outcome| outcomes.iter().all(|other| *other == outcome);
    let (status, code) = match () {
        () if outcomes.is_empty() => (503, "providers_unavailable"),
        () if are_all(TryOutcome::RateLimited) => (429, "rate_limit_exceeded"),
        () if are_all(TryOutcome::TimedOut) => (504, "providers_timed_out"),
        () => (502, "providers_failed"),
    };
    let reason = |candidate: &Candidate| format!("{} {}", candidate.known.provider.model, candidate.reason);
    let reasons: Vec<String> = candidates.iter().map(reason).collect();
    let mut error =
        ModelError::new(status, code, format!("no provider of {} answered: {}", prompt.name(), reasons.join("; ")));
    let now = Instant::now();
    let later = candidates.iter().map(|candidate| candidate.not_before).filter(|at| *at > now).min();
    error.retry_after_ms = later.map(|at| millis(at - now));
    error
}
