//! One HTTP request about the end of a job, or about a question.
//!
//! It goes only to an allowed host: it uses no proxy, and follows no redirect. The body of the answer is never read, so a
//! client can't use notifications to read from that host. No reason quotes a URL, which may come from a secret.

use std::{error::Error, iter::successors, time::Duration};

use quorla_api::{Diagnosis, Notify, NotifyFormat, notify_receiver};
use quorla_http_client::{ProxyUse, client_builder, retry_after_at};
use quorla_ledger::notification::PendingNotification;
use quorla_node_base::{clock::millis, config::NotifyConfig};
use quorla_node_network::hook::standard;
use reqwest::{Client, Response, StatusCode, header::CONTENT_TYPE};
use tokio::sync::OnceCell;
use url::Url;

use super::message::Message;

/// How long a receiver may take to answer.
pub(super) const TIMEOUT: Duration = Duration::from_secs(15);

pub(super) struct Poster {
    config: NotifyConfig,
    cluster: String,
    pub(super) timeout: Duration,
    /// Built for the first notification, because that loads the system's certificates.
    client: OnceCell<Client>,
}

/// What a try needs besides its record.
#[derive(Default)]
pub(super) struct PostInputs {
    /// The value of the secret that signs, if it is set.
    pub(super) signing: Option<Vec<u8>>,
    /// The value of the job's `notify_secret`, if it has one and that is set.
    pub(super) secret: Option<Vec<u8>>,
    /// The text of the question, if the notification is about one.
    pub(super) question: Option<String>,
    /// Set if the job has failed, and is still kept.
    pub(super) diagnosis: Option<Diagnosis>,
}

/// Why a try has failed.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Failure {
    /// For the job's history.
    pub(super) reason: String,
    /// The delay that the receiver asks for before the next request.
    pub(super) retry_after_ms: Option<u64>,
    /// Whether this was the last try.
    pub(super) is_final: bool,
}

impl Poster {
    pub(super) fn new(config: NotifyConfig, cluster: String) -> Self {
        Self { config, cluster, timeout: TIMEOUT, client: OnceCell::new() }
    }

    /// Makes one try.
    pub(super) async fn post(
        &self,
        pending: &PendingNotification,
        enclosures: &PostInputs,
        now_ms: u64,
    ) -> Result<(), Failure> {
        let notify = pending.notify();
        let secret = secret_text(notify, enclosures.secret.as_deref())?;
        let url = destination(&self.config, notify, secret)?;
        let format = format_of(notify, &url);
        let message = Message {
            record: &pending.job,
            question: enclosures.question.as_deref(),
            diagnosis: enclosures.diagnosis.as_ref(),
            cluster: &self.cluster,
            console: self.config.console_url.as_deref(),
        };
        let body = message.body(format, secret);
        let build = || async { tokio::task::spawn_blocking(client).await.expect("building a client does not panic") };
        let client = self.client.get_or_try_init(build).await.map_err(|error| self.reason(error))?;
        let mut request = client.post(url).timeout(self.timeout).header(CONTENT_TYPE, "application/json");
        // The other receivers check no signature: their URL or key is the credential.
        if format == NotifyFormat::Json {
            let signing = enclosures.signing.as_ref().ok_or_else(|| secret_is_missing(&self.config.secret))?;
            let id = pending.job.id.to_string();
            let timestamp = (now_ms / 1_000).to_string();
            request = request
                .header(standard::SIGNATURE, standard::signature(signing, &id, &timestamp, body.as_bytes()))
                .header(standard::ID, id)
                .header(standard::TIMESTAMP, timestamp);
        }
        verdict(&request.body(body).send().await.map_err(|error| self.reason(error))?, now_ms)
    }

    fn reason(&self, error: reqwest::Error) -> String {
        if error.is_timeout() {
            return format!("the receiver did not answer within {}", humantime::format_duration(self.timeout));
        }
        let error = error.without_url();
        let cause = successors(error.source(), |&cause| cause.source()).last().unwrap_or(&error);
        format!("the request failed: {cause}")
    }
}

impl From<String> for Failure {
    fn from(reason: String) -> Self {
        Self { reason, retry_after_ms: None, is_final: false }
    }
}

/// The allowed URL that a notification goes to. `secret` is the value of its secret, if it has one.
fn destination(config: &NotifyConfig, notify: Notify<'_>, secret: &str) -> Result<Url, String> {
    if let Some(url) = notify.public_url() {
        return config.allowed(url);
    }
    let name = notify.options.secret.as_deref().unwrap_or_default();
    notify_receiver(secret).map_err(|_| format!("the secret {name} is not an HTTP URL without a user name"))?;
    config.allowed(secret)
}

/// Without a choice, the incoming webhooks of Slack and Discord get their format: they refuse any other.
pub(super) fn format_of(notify: Notify<'_>, url: &Url) -> NotifyFormat {
    let path = url.path();
    notify.options.format.unwrap_or(match url.host_str().unwrap_or_default() {
        "hooks.slack.com" | "hooks.slack-gov.com" if path.starts_with("/services/") => NotifyFormat::Slack,
        "discord.com" | "discordapp.com" if path.ends_with("/slack") => NotifyFormat::Slack,
        "discord.com" | "discordapp.com" if path.contains("/webhooks/") => NotifyFormat::Discord,
        _ => NotifyFormat::Json,
    })
}

pub(super) fn secret_is_missing(name: &str) -> String {
    format!("the signing secret is not set: run `quorla secret set {name}`")
}

/// The value of the job's secret, without the line break that files often end with. Empty if the job has none.
fn secret_text<'v>(notify: Notify<'_>, value: Option<&'v [u8]>) -> Result<&'v str, String> {
    let Some(name) = &notify.options.secret else { return Ok("") };
    let value = value.ok_or_else(|| format!("the secret {name} is not set: run `quorla secret set {name}`"))?;
    let text = str::from_utf8(value).map_err(|_| format!("the secret {name} is not text"))?;
    Ok(text.trim_start_matches('\u{feff}').trim())
}

fn verdict(answer: &Response, now_ms: u64) -> Result<(), Failure> {
    let status = answer.status();
    let remark = match status {
        _ if status.is_success() => return Ok(()),
        _ if status.is_redirection() => "; redirects are not followed",
        _ => "",
    };
    Err(Failure {
        reason: format!("the receiver answered {status}{remark}"),
        retry_after_ms: retry_after_at(answer.headers(), now_ms).map(millis),
        is_final: status == StatusCode::GONE,
    })
}

fn client() -> reqwest::Result<Client> {
    let builder = || client_builder(ProxyUse::Never).pool_max_idle_per_host(0);
    builder().build().or_else(|error| {
        tracing::warn!(?error, "notifications over HTTPS will fail: install CA certificates, and restart the node");
        builder().tls_certs_only([]).build()
    })
}
