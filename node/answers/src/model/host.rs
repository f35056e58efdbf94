//! What the tries of one request need from the node: keys, charges (R90), metrics, and a way to the caller.

use std::sync::{
    Mutex, PoisonError,
    atomic::{AtomicBool, Ordering},
};

use quorla_api::{
    ErrorBody, ErrorCode, JobId, Lineage, ModelHead, Progress, SecretValue, TeamId, limits::REASON_BYTES_MAX,
};
use quorla_ledger::{Ledger, ids::Fence, version::LAST_PROGRESS};
use quorla_models::{Bill, Billed, Charged, ContainerKey, Host, ModelError, Try, TryOutcome, WorstCase};
use quorla_node_base::metrics;
use quorla_node_http::openai::model_error;
use quorla_node_network::trust::SecretError;
use quorla_traces::{Kind, OpenSpan};
use tokio::time::Instant;

use super::{ATTEMPT, ModelAnswers, job::patiently, open::OpenRequest};
use crate::cost::charge::{self, UsageBound, Used, charge, refund};

/// No secret can have this name.
const CONTAINER_KEY: &str = "key of containers\n";

/// The attempt of a request's job.
pub(super) struct Tries<'a> {
    pub(super) answers: &'a ModelAnswers,
    pub(super) request: &'a OpenRequest,
    pub(super) model: &'a str,
    pub(super) job: JobId,
    pub(super) fence: Fence,
    /// The job that makes the request as a plain call.
    pub(super) for_job: Option<JobId>,
    pub(super) team: TeamId,
    /// Who in that team owns the containers that the request gets (R232).
    pub(super) owner: String,
    pub(super) arrived: Instant,
    /// Whether the caller has got an event.
    pub(super) has_events: AtomicBool,
    pub(super) unsettled: Mutex<Option<UnsettledTry>>,
    /// Makes the spans of tries children of that of the job.
    pub(super) lineage: Lineage,
    /// The span of the try in progress.
    pub(super) span: Mutex<Option<OpenSpan>>,
    /// The tries that gave no answer, in words.
    pub(super) failed: Mutex<Vec<String>>,
}

/// A try that is charged, and whose refund is not committed yet.
pub(super) struct UnsettledTry {
    tried: charge::Try,
    used: Used,
}

impl Host for Tries<'_> {
    async fn key(&self, secret: &str) -> Result<Option<SecretValue>, ModelError> {
        let open = || async {
            match self.answers.trust.open_provider_key(secret).await {
                Err(SecretError::Unavailable(why)) => {
                    Err(ErrorBody::new(ErrorCode::NoQuorum, format!("{ATTEMPT}: {why}")))
                }
                opened => Ok(opened.ok()),
            }
        };
        patiently(open).await.map_err(model_error)
    }

    async fn container_keys(&self) -> Result<Vec<ContainerKey>, ModelError> {
        let derive = || async {
            let sealed = self.answers.trust.seal_secret(self.team, CONTAINER_KEY, SecretValue::new(self.owner.clone()));
            sealed.await.map_err(|why| ErrorBody::new(ErrorCode::NoQuorum, format!("{ATTEMPT}: {why}")))
        };
        let sealed = patiently(derive).await.map_err(model_error)?;
        Ok([sealed.fingerprint].into_iter().chain(sealed.former_fingerprints).collect())
    }

    async fn charge(&self, next: Try<'_>, worst: WorstCase) -> Result<Charged, ModelError> {
        let WorstCase { input_tokens, output_tokens, price, reserve } = worst;
        let worst = UsageBound {
            model: self.model.to_owned(),
            price,
            input_tokens,
            output_tokens,
            reserve,
            for_job: self.for_job,
        };
        let charged = charge(&self.answers.ledger, self.in_ledger(next), worst).await.map_err(model_error)?;
        self.replace_unsettled(Some(UnsettledTry { tried: self.in_ledger(next), used: Used::Unknown }));
        let span = self.span_of(next);
        let of_caller = || self.lineage.of_attempt(self.job, self.fence.0, None);
        let traceparent = span.as_ref().map(OpenSpan::traceparent).or_else(of_caller);
        self.replace_span(span);
        Ok(Charged { is_limited: charged.is_limited, traceparent })
    }

    fn note(&self, running: Try<'_>, billed: Billed) {
        let used = used(billed);
        self.replace_unsettled(Some(UnsettledTry { tried: self.in_ledger(running), used }));
    }

    async fn settle(&self, ended: Try<'_>, outcome: TryOutcome, billed: Billed) {
        if let Some(mut open) = self.replace_span(None) {
            open.span.error = (outcome != TryOutcome::Answered).then(|| outcome.as_str().to_owned());
        }
        if outcome != TryOutcome::Answered {
            let words = format!("{} ({})", ended.provider.model, outcome.as_str().replace('_', " "));
            self.failed.lock().unwrap_or_else(PoisonError::into_inner).push(words);
        }
        metrics::count_model_try(self.model, ended.provider, outcome, billed);
        let reports = self.answers.models.catalog.providers.reports();
        reports.iter().filter(|report| report.provider == *ended.provider).for_each(metrics::set_breaker);
        self.note(ended, billed);
        refund(&self.answers.ledger, self.in_ledger(ended), used(billed)).await;
        self.replace_unsettled(None);
    }

    fn pass_on(&self, events: &str) {
        if !self.has_events.swap(true, Ordering::Relaxed) {
            metrics::record_first_event(self.model, self.arrived.elapsed());
        }
        let head = ModelHead { status: 200, is_stream: true, job: Some(self.job), ..ModelHead::default() };
        self.request.write(head, events.as_bytes(), false);
    }
}

impl Tries<'_> {
    /// Settles a try that was cancelled. R90: this comes before the end of the job, after which its worst case would stay.
    pub(super) async fn close(self) {
        self.replace_span(None);
        if let Some(UnsettledTry { tried, used }) = self.replace_unsettled(None) {
            refund(&self.answers.ledger, tried, used).await;
        }
    }

    /// R227: the last progress of a request that was answered only after other tries. R59: it must not finish an upgrade.
    pub(super) fn earlier_failures(&self) -> Option<Box<Progress>> {
        let failed = self.failed.lock().unwrap_or_else(PoisonError::into_inner).join(", ");
        if failed.is_empty() || self.answers.ledger.inspect(Ledger::command_version) < LAST_PROGRESS {
            return None;
        }
        let mut message = format!("Tries without an answer came first: {failed}.");
        message.truncate(message.floor_char_boundary(REASON_BYTES_MAX));
        Some(Box::new(Progress { permille: None, message }))
    }

    /// Whether a try is charged and has not ended.
    pub(super) fn is_asking(&self) -> bool {
        self.unsettled.lock().unwrap_or_else(PoisonError::into_inner).is_some()
    }

    const fn in_ledger(&self, tried: Try<'_>) -> charge::Try {
        charge::Try { job: self.job, fence: self.fence, number: tried.number }
    }

    /// Tokens are only in the span of the job, so that tools don't count them twice.
    fn span_of(&self, tried: Try<'_>) -> Option<OpenSpan> {
        let name = format!("try {}", tried.provider.model);
        let mut open = self.answers.about.tracer.as_ref()?.open(Some(self.lineage), name, Kind::Client);
        let url = url::Url::parse(&tried.provider.url).ok();
        open.span.maybe("server.address", url.as_ref().and_then(|url| url.host_str()));
        open.span.maybe("server.port", url.as_ref().and_then(|url| url.port_or_known_default()).map(i64::from));
        open.span.set("quorla.provider.model", tried.provider.model.as_str());
        open.span.error = Some("cancelled".to_owned());
        Some(open)
    }

    fn replace_span(&self, next: Option<OpenSpan>) -> Option<OpenSpan> {
        std::mem::replace(&mut *self.span.lock().unwrap_or_else(PoisonError::into_inner), next)
    }

    fn replace_unsettled(&self, next: Option<UnsettledTry>) -> Option<UnsettledTry> {
        std::mem::replace(&mut *self.unsettled.lock().unwrap_or_else(PoisonError::into_inner), next)
    }
}

const fn used(billed: Billed) -> Used {
    match billed {
        Billed::Nothing => Used::Nothing,
        Billed::Unknown => Used::Unknown,
        Billed::Known(Bill { usage, amount, is_guess: false }) => {
            Used::Known { amount, input_tokens: usage.all_input_tokens(), output_tokens: usage.all_output_tokens() }
        }
        Billed::AtMost(Bill { usage, amount, .. }) | Billed::Known(Bill { usage, amount, is_guess: true }) => {
            Used::AtMost { amount, input_tokens: usage.all_input_tokens(), output_tokens: usage.all_output_tokens() }
        }
    }
}
