//! The responses that the gateway gives itself: problem documents (RFC 9457), in the form that the HTTP API uses.

use std::time::Duration;

use bytes::Bytes;
use hyper::header::{CONTENT_TYPE, HeaderValue, RETRY_AFTER, WWW_AUTHENTICATE};
use hyper::{Response, StatusCode};
use quorla_api::RequestRate;
use quorla_oidc::UserRefusal;
use serde_json::json;

use crate::cluster::Denial;
use crate::download::Download;
use crate::metrics;
use crate::serve::HEADER_BYTES_MAX;

const PROBLEM_JSON: &str = "application/problem+json";
const SOON: Duration = Duration::from_secs(1);
/// The time for which the node counts the invalid tokens of an address.
const GUESSES_ARE_COUNTED: Duration = Duration::from_secs(60);

/// Why a request got no response from an instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Problem {
    Invalid(&'static str),
    Starting,
    /// Also for the service of another team (R76).
    NoRoute,
    NoService,
    NoTls,
    NoToken,
    NotAJob,
    Token(Denial),
    NoUserToken,
    User(UserRefusal),
    ViewerOnlyReads,
    RateIsExceeded {
        of: &'static str,
        rate: RequestRate,
        wait: Duration,
    },
    TooManyOpen,
    BodyIsTooLarge {
        bytes_max: u64,
    },
    BodyIsStalled,
    HeadIsTooLarge(StatusCode),
    Paused,
    NoInstance,
    Stopping,
    NotListening,
    Broken,
    TimedOut,
}

/// The parts of a problem document.
struct Document {
    status: u16,
    code: &'static str,
    detail: String,
    hint: Option<&'static str>,
    retry_after: Option<Duration>,
}

impl Problem {
    pub(crate) fn into_response(self) -> Response<Download> {
        self.into_text().map(Download::own)
    }

    /// The whole response, as the last one of its connection.
    pub(crate) fn into_last_bytes(self) -> Bytes {
        let (head, body) = self.into_text().into_parts();
        let headers = format!("content-type: {PROBLEM_JSON}\r\nconnection: close\r\ncontent-length: {}", body.len());
        format!("HTTP/1.1 {}\r\n{headers}\r\n\r\n{body}", head.status).into()
    }

    fn into_text(self) -> Response<String> {
        let Document { status, code, detail, hint, retry_after } = self.document();
        metrics::count_refusal(code);
        let mut body = json!({
            "type": format!("urn:quorla:error:{code}"),
            "title": code.replace('_', " "),
            "status": status,
            "detail": detail,
            "code": code,
        });
        let mut response = Response::builder().status(status).header(CONTENT_TYPE, PROBLEM_JSON);
        if let Some(hint) = hint {
            body["hint"] = json!(hint);
        }
        if let Some(wait) = retry_after {
            let ms = u64::try_from(wait.as_millis()).unwrap_or(u64::MAX).max(1);
            body["retry_after_ms"] = json!(ms);
            response = response.header(RETRY_AFTER, ms.div_ceil(1_000));
        }
        if status == StatusCode::UNAUTHORIZED {
            response = response.header(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer realm=\"quorla\""));
        }
        response.body(format!("{body}\n")).expect("the status and the headers are valid")
    }

    pub(crate) fn code(&self) -> &'static str {
        self.clone().document().code
    }

    fn document(self) -> Document {
        const SEND_TOKEN: &str = "Send it with the request: Authorization: Bearer quorla-token_...";
        const LOOK: &str = "`quorla service info` shows its instances, and `quorla job logs` their output.";
        let new = |status: u16, code: &'static str, detail: &str| Document {
            status,
            code,
            detail: detail.to_owned(),
            hint: None,
            retry_after: None,
        };
        match self {
            Self::Invalid(why) => new(400, "invalid_request", why),
            Self::Starting => new(503, "starting", "this gateway does not know its routes yet").retry_after(SOON),
            Self::NoRoute => new(404, "not_found", "no route matches this host and path")
                .hint("`quorla service list` shows the routes. The header Host must have the route's host."),
            Self::NoService => new(404, "not_found", "the team of this job has no service with this name")
                .hint("Use $QUORLA_GATEWAY_URL/NAME/ with a name from `quorla service list`."),
            Self::NoTls => new(403, "tls_required", "this route needs a token, and the request came without TLS").hint(
                "Use HTTPS. On the node, set gateway.cert and gateway.key, or gateway.tls_ends_at = \"proxy\" if a proxy ends TLS.",
            ),
            Self::NoToken => new(401, "unauthorized", "the request has no token").hint(SEND_TOKEN),
            Self::NotAJob => new(401, "unauthorized", "this address belongs to no job that runs on this node")
                .hint("Use $QUORLA_GATEWAY_URL/NAME/. It works only while its job runs."),
            Self::Token(Denial::Invalid(why)) => new(401, "unauthorized", &why).hint(SEND_TOKEN),
            Self::Token(Denial::TooManyGuesses) => {
                new(429, "overloaded", "too many invalid tokens came from this address")
                    .retry_after(GUESSES_ARE_COUNTED)
            }
            Self::Token(Denial::Unavailable) => {
                new(503, "no_quorum", "this node does not know the token, and can't ask the ledger").retry_after(SOON)
            }
            Self::NoUserToken => new(401, "unauthorized", "the request has no token of the route's identity provider")
                .hint("Log in there, and send the JWT with the request: Authorization: Bearer eyJ..."),
            Self::User(UserRefusal::Token(fault)) => new(401, "unauthorized", &format!("the token {fault}")),
            Self::User(UserRefusal::Provider(error)) => {
                new(503, "provider_failed", &format!("the keys of the identity provider can't be fetched: {error}"))
                    .retry_after(SOON)
            }
            Self::ViewerOnlyReads => new(403, "denied", "a token with the role viewer can only send GET and HEAD"),
            Self::RateIsExceeded { of, rate, wait } => {
                new(429, "overloaded", &format!("the {of} has used up its rate of {rate}")).retry_after(wait)
            }
            Self::TooManyOpen => {
                new(503, "overloaded", "the service has as many open requests as `route.max_requests` allows")
                    .retry_after(SOON)
            }
            Self::BodyIsTooLarge { bytes_max } => {
                new(413, "limit_exceeded", &format!("the body has more than {bytes_max} bytes (`route.max_body`)"))
            }
            Self::BodyIsStalled => new(408, "timed_out", "the body made no progress within `route.idle_timeout`"),
            Self::HeadIsTooLarge(status) => {
                let detail =
                    format!("the request has more than 100 headers, or {HEADER_BYTES_MAX} bytes before its body");
                new(status.as_u16(), "limit_exceeded", &detail).hint("In a browser, delete the cookies of this site.")
            }
            Self::Paused => new(503, "no_instance", "the service is paused, or scaled to 0 by hand").hint(LOOK),
            Self::NoInstance => new(503, "no_instance", "the service had no ready instance within `route.wait`")
                .hint(LOOK)
                .retry_after(SOON),
            Self::Stopping => {
                new(503, "no_instance", "the service has no ready instance, and this node stops").retry_after(SOON)
            }
            Self::NotListening => new(502, "instance_failed", "the instances of the service refuse connections")
                .hint("An instance must listen on 127.0.0.1:$PORT."),
            Self::Broken => new(502, "instance_failed", "the instance gave no valid response").hint(LOOK),
            Self::TimedOut => new(504, "timed_out", "the instance did not respond within `route.timeout`"),
        }
    }
}

impl Document {
    fn hint(self, hint: &'static str) -> Self {
        Self { hint: Some(hint), ..self }
    }

    fn retry_after(self, wait: Duration) -> Self {
        Self { retry_after: Some(wait), ..self }
    }
}
