//! One request to a collector: OTLP over HTTP, with protobuf. It says whether a failure is worth another try.

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt;
use std::io::Write as _;
use std::iter::successors;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use flate2::{Compression, write::GzEncoder};
use quorla_http_client::{ProxyUse, client_builder, retry_after};
use reqwest::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderName, HeaderValue};
use reqwest::{Certificate, Client, Identity, Url};
use tokio::task::spawn_blocking;

use crate::otlp;

/// The rest of a response is not read.
const RESPONSE_BYTES_MAX: usize = 64 << 10;
const GRPC_PORT: u16 = 4317;
const NOT_GRPC: &str = "port 4317 is usually for gRPC, but Quorla sends OTLP over HTTP: use port 4318";

/// Where spans go, and how.
#[derive(Clone, PartialEq, Eq)]
pub struct CollectorSettings {
    /// The whole URL, which usually ends with `/v1/traces`.
    pub endpoint: Url,
    /// Sent with each request. Their values may be secrets.
    pub headers: BTreeMap<String, String>,
    /// The attributes of the sender, such as `service.name`.
    pub resource: BTreeMap<String, String>,
    /// Whether requests are compressed.
    pub gzip: bool,
    /// How long one request may take.
    pub timeout: Duration,
    /// The file with the CAs to trust, in place of the machine's.
    pub ca: Option<PathBuf>,
    /// The files with the certificate and the key of this client.
    pub identity: Option<(PathBuf, PathBuf)>,
}

/// Why spans did not arrive.
pub(crate) enum Failure {
    /// Another try may work.
    Temporary { reason: String, retry_after: Option<Duration> },
    /// The collector has rejected this number of spans, or with `None` all.
    Refused { reason: String, rejected: Option<usize> },
}

pub(crate) struct Collector {
    settings: CollectorSettings,
    /// Made for the first request. If a file is missing then, the next one tries again.
    client: Option<Client>,
}

/// Whether this can be sent as a header.
#[must_use]
pub fn is_header(name: &str, value: &str) -> bool {
    HeaderName::try_from(name).is_ok() && HeaderValue::from_bytes(value.as_bytes()).is_ok()
}

impl CollectorSettings {
    /// A warning, if the endpoint looks like one for gRPC.
    #[must_use]
    pub fn grpc_warning(&self) -> Option<&'static str> {
        (self.endpoint.port() == Some(GRPC_PORT)).then_some(NOT_GRPC)
    }

    fn client(&self) -> Result<Client, String> {
        let read = |path: &Path| match std::fs::read(path) {
            Ok(saved) => Ok(quorla_api::text::decode_lossy(&saved).into_bytes()),
            Err(error) => Err(format!("read {}: {error}", path.display())),
        };
        let mut builder = client_builder(ProxyUse::Never);
        if let Some(ca) = &self.ca {
            builder = builder.tls_certs_only(Certificate::from_pem_bundle(&read(ca)?).map_err(cause)?);
        } else if self.endpoint.scheme() == "http" {
            // The machine need not have any.
            builder = builder.tls_certs_only([]);
        }
        if let Some((certificate, key)) = &self.identity {
            let both = [read(certificate)?, read(key)?].join(&b'\n');
            builder = builder.identity(Identity::from_pem(&both).map_err(cause)?);
        }
        builder.build().map_err(cause)
    }
}

impl fmt::Debug for CollectorSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CollectorSettings").field("endpoint", &self.endpoint.origin()).finish_non_exhaustive()
    }
}

impl Failure {
    pub(crate) const fn temporary(reason: String) -> Self {
        Self::Temporary { reason, retry_after: None }
    }
}

impl Collector {
    pub(crate) const fn new(settings: CollectorSettings) -> Self {
        Self { settings, client: None }
    }

    pub(crate) async fn body(&self, spans: Vec<Vec<u8>>) -> Bytes {
        let plain = otlp::request(&self.settings.resource, spans);
        if !self.settings.gzip {
            return plain.into();
        }
        let compress = move || {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
            encoder.write_all(&plain).and_then(|()| encoder.finish()).expect("a vector takes all bytes")
        };
        spawn_blocking(compress).await.expect("compressing does not panic").into()
    }

    pub(crate) async fn post(&mut self, body: Bytes) -> Result<(), Failure> {
        let mut request = self.client().await?.post(self.settings.endpoint.clone());
        request =
            self.settings.headers.iter().fold(request, |request, (name, value)| request.header(name, value.as_bytes()));
        if self.settings.gzip {
            request = request.header(CONTENT_ENCODING, "gzip");
        }
        let sent = request.header(CONTENT_TYPE, "application/x-protobuf").body(body).send().await;
        let mut response = sent.map_err(|error| Failure::temporary(self.with_hint(cause(error))))?;
        let status = response.status();
        if !status.is_success() {
            let reason = self.with_hint(format!("it answered with status {status}"));
            // These are the statuses after which OTLP allows another try.
            return Err(match status.as_u16() {
                429 | 502..=504 => Failure::Temporary { reason, retry_after: retry_after(response.headers()) },
                _ => Failure::Refused { reason, rejected: None },
            });
        }
        let mut answer = Vec::new();
        while answer.len() < RESPONSE_BYTES_MAX
            && let Ok(Some(chunk)) = response.chunk().await
        {
            answer.extend_from_slice(&chunk);
        }
        otlp::rejected(&answer).map_or(Ok(()), |(spans, why)| {
            Err(Failure::Refused { reason: format!("it rejected {spans} spans: {why}"), rejected: Some(spans) })
        })
    }

    async fn client(&mut self) -> Result<Client, Failure> {
        if let Some(client) = &self.client {
            return Ok(client.clone());
        }
        let settings = self.settings.clone();
        let built = spawn_blocking(move || settings.client()).await.expect("building a client does not panic");
        Ok(self.client.insert(built.map_err(Failure::temporary)?).clone())
    }

    fn with_hint(&self, reason: String) -> String {
        match self.settings.grpc_warning() {
            Some(hint) => format!("{reason}; {hint}"),
            None => reason,
        }
    }
}

/// The innermost error, which says what has happened. The URL is left out, because it may have a password.
fn cause(error: reqwest::Error) -> String {
    let error = error.without_url();
    successors(error.source(), |&cause| cause.source()).last().unwrap_or(&error).to_string()
}
