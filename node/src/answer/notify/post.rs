//! One signed HTTP request about the end of a job.
//!
//! It goes only to an allowed host: it uses no proxy, and follows no redirect. The body of the answer is never read, so a
//! client can't use notifications to read from that host.

use std::error::Error;
use std::iter::successors;
use std::time::{Duration, UNIX_EPOCH};

use quorla_client::JobPhase;
use quorla_ledger::notification::PendingNotification;
use quorla_ledger::record::JobRecord;
use reqwest::{Client, header::CONTENT_TYPE, redirect::Policy};
use serde_json::json;
use tokio::sync::OnceCell;

use crate::answer::job::view::{self, NodeNames};
use crate::config::NotifyConfig;
use crate::hook::standard;

/// How long a receiver may take to answer.
pub(super) const TIMEOUT: Duration = Duration::from_secs(15);

pub(super) struct Poster {
    config: NotifyConfig,
    pub(super) timeout: Duration,
    /// Built for the first notification, because that loads the system's certificates.
    client: OnceCell<Client>,
}

impl Poster {
    pub(super) fn new(config: NotifyConfig) -> Self {
        Self { config, timeout: TIMEOUT, client: OnceCell::new() }
    }

    /// Makes one try. The error is the reason for the job's history.
    pub(super) async fn post(
        &self,
        pending: &PendingNotification,
        secret: Option<&[u8]>,
        now_ms: u64,
    ) -> Result<(), String> {
        let url = self.config.allowed(pending.url())?;
        let secret = secret.ok_or_else(|| secret_is_missing(&self.config.secret))?;
        let build = || async { tokio::task::spawn_blocking(client).await.expect("building a client does not panic") };
        let client = self.client.get_or_try_init(build).await.map_err(|error| self.reason(error))?;
        let id = pending.job.id.to_string();
        let timestamp = (now_ms / 1_000).to_string();
        let body = body(&pending.job);
        let request = client
            .post(url)
            .timeout(self.timeout)
            .header(CONTENT_TYPE, "application/json")
            .header(standard::SIGNATURE, standard::signature(secret, &id, &timestamp, body.as_bytes()))
            .header(standard::ID, id)
            .header(standard::TIMESTAMP, timestamp)
            .body(body);
        match request.send().await.map_err(|error| self.reason(error))?.status() {
            status if status.is_success() => Ok(()),
            status if status.is_redirection() => {
                Err(format!("the receiver answered {status}; redirects are not followed"))
            }
            status => Err(format!("the receiver answered {status}")),
        }
    }

    fn reason(&self, error: reqwest::Error) -> String {
        if error.is_timeout() {
            return format!("the receiver did not answer within {}", humantime::format_duration(self.timeout));
        }
        // The reason is logged, and the URL may contain a token.
        let error = error.without_url();
        let cause = successors(error.source(), |&cause| cause.source()).last().unwrap_or(&error);
        format!("the request failed: {cause}")
    }
}

pub(super) fn secret_is_missing(name: &str) -> String {
    format!("the signing secret is not set: run `quorla secret set {name}`")
}

fn client() -> reqwest::Result<Client> {
    let agent = concat!("quorla/", env!("CARGO_PKG_VERSION"));
    let builder = || Client::builder().no_proxy().pool_max_idle_per_host(0).redirect(Policy::none()).user_agent(agent);
    builder().build().or_else(|error| {
        tracing::warn!(?error, "notifications over HTTPS will fail: install CA certificates, and restart the node");
        builder().tls_certs_only([]).build()
    })
}

/// Depends only on the record, so every try has the same body.
fn body(record: &JobRecord) -> String {
    let job = view::job(record, None, &NodeNames::new());
    let ended = UNIX_EPOCH + Duration::from_millis(job.ended_ms.unwrap_or_default());
    let body = json!({
        "type": "job.ended",
        "timestamp": humantime::format_rfc3339_millis(ended).to_string(),
        "data": {
            "id": job.id,
            "name": job.name,
            "queue": job.queue,
            "state": job.state,
            "skipped": job.phase == Some(JobPhase::Skipped),
            "reason": job.reason,
            "exit_code": job.attempts.last().and_then(|attempt| attempt.exit_code),
            "attempts_total": job.attempts_total,
            "submitted_ms": job.submitted_ms,
            "ended_ms": job.ended_ms,
            "retry_of": job.retry_of,
            "origin": record.extras.as_ref().and_then(|extras| extras.origin.as_ref()),
        },
    });
    body.to_string()
}
