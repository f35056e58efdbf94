//! Signs the URLs of jobs, and refuses every request of their holders that a URL does not allow (R119).
//!
//! The key is derived from the one for secrets, so every voter has it, and no backup does.

use std::{sync::Arc, time::Duration};

use quorla_api::{
    ErrorBody, ErrorCode, JOB_URL_PREFIX, JobId, JobUrl, JobUrlReply, JobUrlRequest, OpenQuestion, ReadLevel, Reply,
    Request, SecretValue, SignJobUrl, StepRequest, TeamId, ValuePart, limits::JOB_URL_MS_MAX,
};
use quorla_ledger::{
    ids::{KeyId, TokenId},
    record::JobRecord,
    units::Millis,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    front::Caller,
    input::OptionalJson,
    output::Created,
    problem::Problem,
    route::{Answer, POST, Route},
};
use quorla_node_network::{
    endpoint::ClientCredential,
    job_url::{GrantEnd, JobGrant, SignedGrant},
    trust::{Trust, valid},
};
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::{sync::Mutex, time::Instant};

use crate::{
    about::About,
    handle::LedgerHandle,
    job_at::JobAt,
    parts::Parts,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    service::instance_of,
    step::question,
    view::JobViews,
};

/// No secret can have this name, so no other keyed hash gives the key.
const PURPOSE: &str = "signed URL of a job\n";
/// How long the keys are used before they are derived again. They change when the CA is rotated.
const KEYS_LIFE: Duration = Duration::from_secs(60);
/// The same after a signature that they don't fit. Anyone can send one, and deriving keys needs a majority.
const KEYS_LIFE_MIN: Duration = Duration::from_secs(1);
const EXPIRES_IN_MS: u64 = 3_600_000;
/// Open questions that a URL shows at once.
const QUESTIONS_MAX: usize = 10;

/// The current key, and then former ones.
type Keys = Arc<[[u8; 32]]>;

/// Answers requests about the signed URLs of jobs.
pub(crate) struct JobUrlAnswers {
    ledger: LedgerHandle,
    trust: Trust,
    about: Arc<About>,
    views: Arc<JobViews>,
    keys: Mutex<Option<(Instant, Keys)>>,
}

impl JobUrlAnswers {
    pub(crate) fn new(parts: &Parts, views: &Arc<JobViews>) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            trust: parts.trust.clone(),
            about: Arc::clone(&parts.about),
            views: Arc::clone(views),
            keys: Mutex::default(),
        }
    }

    pub(crate) async fn answer_job_url(&self, caller: &Caller, scope: Scope, request: JobUrlRequest) -> IndexedResult {
        let attempt = request.operation().attempt;
        let reply = match request {
            JobUrlRequest::Sign(asked) => JobUrlReply::Signed(self.sign(caller, scope, attempt, asked).await?),
            JobUrlRequest::Questions(job) => JobUrlReply::Questions(self.questions(scope, attempt, job).await?),
        };
        Ok((self.ledger.applied_index(), Reply::JobUrl(reply)))
    }

    /// Checks the URL with which a request was made, and that it allows the request. New requests are refused until they
    /// are listed here.
    pub(crate) async fn admit(&self, signed: &SignedGrant, scope: Scope, request: &Request) -> ApiResult<()> {
        let attempt = request.describe();
        let denied = |why: &str| Err(ErrorBody::new(ErrorCode::Denied, format!("{attempt}: {why}")));
        let grant = &signed.grant;
        if !self.fits(attempt, signed, KEYS_LIFE).await? && !self.fits(attempt, signed, KEYS_LIFE_MIN).await? {
            return denied("the URL has no valid signature");
        }
        if grant.expires_ms <= self.ledger.time().0 {
            return denied("the URL has expired");
        }
        if !self.trust.has_caught_up() || !self.signer_stays(grant) {
            // R115: this node may just have started. Or the token was created a moment ago.
            self.ledger.reach(attempt, ReadLevel::Linearizable).await?;
            if !self.signer_stays(grant) {
                return denied("the token that signed the URL was revoked, or has expired");
            }
        }
        let is_allowed = match request {
            // A node without a ledger greets before each request that it passes on.
            Request::Hello(_) => true,
            Request::Follow(query) => query.job == grant.job,
            Request::Value(query) => query.job == grant.job && query.part == ValuePart::Result,
            Request::Cancel(cancel) => grant.cancel && cancel.job == grant.job,
            Request::JobUrl(JobUrlRequest::Questions(job)) => grant.answer && *job == grant.job,
            Request::Step(StepRequest::Answer(given)) if grant.answer && given.job != grant.job => {
                self.questions(scope, attempt, grant.job).await?.iter().any(|open| open.id == given.job)
            }
            Request::Step(StepRequest::Answer(_)) => grant.answer,
            _ => false,
        };
        if is_allowed { Ok(()) } else { denied("the URL does not allow that") }
    }

    async fn sign(&self, caller: &Caller, scope: Scope, attempt: &str, asked: SignJobUrl) -> ApiResult<JobUrl> {
        let SignJobUrl { job, expires_in_ms, cancel, answer } = asked;
        if !(1..=JOB_URL_MS_MAX).contains(&expires_in_ms) {
            let message = format!("{attempt}: it must expire within 7 days, and not at once");
            return Err(ErrorBody::new(ErrorCode::LimitExceeded, message));
        }
        let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        let team = reading.job(job)?.ok_or_else(|| refuse::no_record(attempt, job))?.team();
        if answer {
            // R51: or a job could answer its own question through the URL.
            question::check_job_token(&reading, attempt, caller)?;
        }
        drop(reading);
        let signer = scope.principal.0;
        let is_known = self.trust.ledger().tokens().find(TokenId(signer)).is_some();
        let ends_with = match &caller.peer.shown {
            _ if instance_of(&self.ledger, caller).is_some() => GrantEnd::Nothing,
            ClientCredential::Token(_) => GrantEnd::Token,
            _ if is_known => GrantEnd::Token,
            _ => GrantEnd::Key,
        };
        let expires_ms = self.ledger.time().after(Millis(expires_in_ms)).0;
        let grant = JobGrant { job, team, expires_ms, cancel, answer, signer, ends_with };
        let signature = blake3::keyed_hash(&self.keys(attempt, KEYS_LIFE).await?[0], &grant.bytes()).into();
        let path = format!("{JOB_URL_PREFIX}{}", SignedGrant { grant, signature }.text());
        Ok(JobUrl { url: format!("{}{path}", self.about.http_url), path, expires_ms })
    }

    async fn questions(&self, scope: Scope, attempt: &str, job: JobId) -> ApiResult<Vec<OpenQuestion>> {
        let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        let named = reading.job(job)?.ok_or_else(|| refuse::unknown_job(attempt, job))?;
        let views = Arc::clone(&self.views);
        let find = move |ledger: &LedgerHandle| -> ApiResult<Vec<OpenQuestion>> {
            let (_, mut open) = question::open_questions(ledger, &reading, named, false)?;
            open.retain(question::is_open_to_programs);
            open.sort_by_key(|record| (record.submitted_at, record.id));
            let shown = |record: &JobRecord| -> ApiResult<OpenQuestion> {
                let view = views.show_record(&reading, record)?;
                let asked = view.question.expect("only questions are open");
                let text = view.command.into_iter().next().unwrap_or_default();
                Ok(OpenQuestion {
                    id: view.id,
                    text,
                    answers: asked.answers,
                    details: asked.details,
                    until_ms: asked.until_ms,
                })
            };
            open.iter().take(QUESTIONS_MAX).map(shown).collect()
        };
        self.ledger.look_with(&self.ledger, find).await
    }

    fn signer_stays(&self, grant: &JobGrant) -> bool {
        match grant.ends_with {
            GrantEnd::Token => valid(&self.trust.ledger(), TokenId(grant.signer), self.ledger.time()).is_some(),
            GrantEnd::Key => !self.trust.ledger().is_revoked(KeyId(grant.signer)),
            GrantEnd::Nothing => true,
        }
    }

    async fn fits(&self, attempt: &str, signed: &SignedGrant, keys_age_max: Duration) -> ApiResult<bool> {
        let bytes = signed.grant.bytes();
        // A `Hash` is compared in constant time.
        let is_signer = |key: &[u8; 32]| blake3::keyed_hash(key, &bytes) == signed.signature;
        Ok(self.keys(attempt, keys_age_max).await?.iter().any(is_signer))
    }

    async fn keys(&self, attempt: &str, age_max: Duration) -> ApiResult<Keys> {
        let mut known = self.keys.lock().await;
        if let Some((_, keys)) = known.as_ref().filter(|(at, _)| at.elapsed() < age_max) {
            return Ok(Arc::clone(keys));
        }
        let sealed = self.trust.seal_secret(TeamId::DEFAULT, PURPOSE, SecretValue::new(String::new())).await;
        let sealed = sealed.map_err(|error| ErrorBody::new(ErrorCode::NoQuorum, format!("{attempt}: {error}")))?;
        let all = std::iter::once(sealed.fingerprint).chain(sealed.former_fingerprints);
        let keys: Keys = all.map(|fingerprint| blake3::derive_key(PURPOSE, &fingerprint)).collect();
        *known = Some((Instant::now(), Arc::clone(&keys)));
        Ok(keys)
    }
}

pub(super) fn route() -> Route {
    Route::new(POST, "/v1/jobs/{id}/url", "sign_job_url", "Create a URL that follows a job without a token", sign)
        .tried_with(r#"{"cancel": true}"#)
}

/// What the URL allows.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct NewJobUrl {
    /// How long it works, at most 7 days. Default: an hour.
    expires_in_ms: Option<u64>,
    /// Whether it can also cancel the job. Default: false.
    cancel: bool,
    /// Whether it can also answer what the job asks. Default: false.
    answer: bool,
}

async fn sign(
    asked: RequestContext,
    (JobAt(job), OptionalJson(NewJobUrl { expires_in_ms, cancel, answer })): (JobAt, OptionalJson<NewJobUrl>),
) -> Answer<Created<JobUrl>> {
    let sign = SignJobUrl { job, expires_in_ms: expires_in_ms.unwrap_or(EXPIRES_IN_MS), cancel, answer };
    match ask!(asked, Request::JobUrl(JobUrlRequest::Sign(sign)), Reply::JobUrl) {
        JobUrlReply::Signed(url) => Ok(Created(url)),
        JobUrlReply::Questions(_) => Err(Problem::unexpected()),
    }
}
