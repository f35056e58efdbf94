//! The HTTP port of a node: health, readiness and metrics for operators, and the API for programs.
//!
//! ```text
//! server       connections: their number, TLS, headers and timeouts
//!   certificate  the TLS certificate, reloaded when it is renewed
//!   bounds       the time and body limits of one request
//!   stall        aborts connections that are no longer read
//!   encoding     decodes compressed bodies
//!   sandbox      the same routes for a sandbox without a network of its own
//! entry        authenticates the requests to all routes that are not public
//!   share        the request limits of one token
//!   team         the team that a request chooses
//!   context      an authenticated request, and the state that routes share
//! route        derives a route and its documentation from the types of a handler
//!   input, output, live, problem   the inputs and outputs of handlers
//!   document, wording, page        OpenAPI, for programs and for people
//! api          the router of the API
//! channel      many requests of the API at once, over one WebSocket
//! connection   the frames of the QUIC protocol, over a WebSocket
//! upgrade      the handshake of both
//! cors         lets web pages of other origins use the API
//! visitor      lets the console ask the cluster; its pages are in the crate `quorla-console`
//! download     files and archives, also at signed URLs
//! job_url      the signed URLs of jobs, which the gateway serves too
//! scrape       metrics, and who may see the names in them
//! openai       the routes for models, in the formats of OpenAI and Anthropic
//!   model_document  their part of OpenAPI
//! hook         webhooks, which have a signature instead of a token
//! front        passes requests to the part of the node that answers them
//! gateway      the ports and routes of the gateway to services
//! ```
//!
//! The routes of the API are in `quorla-node-answers`, with the concepts that they are about. This crate knows none of
//! them.
//!
//! `/healthz` reports that the process answers. `/readyz` reports whether it serves, with all reasons why not and all
//! warnings. Both are public. So are metrics if only this machine can reach the port, or on the port of `metrics.bind`.
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod api;
pub mod bounds;
mod certificate;
mod channel;
mod connection;
pub mod context;
pub mod cors;
pub mod document;
pub mod download;
mod encoding;
mod entry;
pub mod front;
pub mod gateway;
mod hook;
pub mod input;
pub mod job_url;
pub mod live;
mod model_document;
pub mod openai;
pub mod output;
mod page;
pub mod problem;
pub mod route;
mod sandbox;
mod scrape;
mod server;
mod share;
mod stall;
mod team;
mod upgrade;
mod visitor;
mod wording;

use axum::{
    Router, extract::State, http::StatusCode, middleware::from_fn_with_state, response::Response, routing::get,
};
use quorla_node_base::{
    metrics::Metrics,
    readiness::{Readiness, Reason},
};
use serde_json::{Value, json};

use api::RouteGroup;

pub use certificate::CertificateError;
pub use context::ApiState;
pub use server::{HttpError, HttpServer, HttpSettings};
pub use visitor::is_session_name;
pub use visitor::{ConsoleGate, Visitor};

/// The state of the routes for health, readiness and metrics.
pub struct Monitoring {
    /// The path of the metrics.
    pub metrics_path: String,
    /// The metrics recorder.
    pub metrics: Metrics,
    /// Whether the node serves.
    pub readiness: Readiness,
    /// Whether other machines can reach the port. Then metrics require a token.
    pub is_public: bool,
}

/// Everything that the port answers. `nouns` gives the routes of the API.
pub fn routes(operators: Monitoring, gateway: ApiState, nouns: fn() -> Vec<RouteGroup>) -> Router {
    let Monitoring { metrics_path, metrics, readiness, is_public } = operators;
    let open = probes(readiness)
        .merge(hook::router(&gateway))
        .merge(openai::router(&gateway))
        .merge(download::router(&gateway));
    let metrics = Router::new().route(&metrics_path, get(scrape::serve).with_state((gateway.clone(), metrics)));
    let api = api::router(nouns);
    let api = api.clone().merge(channel::router(api.method_not_allowed_fallback(api::wrong_method)));
    let api = api.merge(connection::router());
    let (open, guarded) = match is_public {
        true => (open, api.merge(metrics)),
        false => (open.merge(metrics), api),
    };
    let guarded = guarded.method_not_allowed_fallback(api::wrong_method);
    guarded.layer(from_fn_with_state(gateway, entry::admit)).merge(open)
}

/// Everything that the port of `metrics.bind` answers.
pub fn monitoring_routes(operators: &Monitoring, gateway: &ApiState) -> Router {
    let metrics = get(scrape::serve_plain).with_state((gateway.clone(), operators.metrics.clone()));
    probes(operators.readiness.clone()).route(&operators.metrics_path, metrics)
}

fn probes(readiness: Readiness) -> Router {
    Router::new().route("/healthz", get(health)).route("/readyz", get(ready).with_state(readiness))
}

async fn health() -> Response {
    output::json(StatusCode::OK, &json!({ "healthy": true }))
}

async fn ready(State(readiness): State<Readiness>) -> Response {
    let reasons = readiness.reasons();
    let status = if reasons.is_empty() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let body = json!({
        "ready": reasons.is_empty(),
        "reasons": listed(&reasons),
        "warnings": listed(&readiness.warnings()),
    });
    output::json(status, &body)
}

fn listed(reasons: &[Reason]) -> Vec<Value> {
    reasons.iter().map(|reason| json!({ "component": reason.component, "reason": reason.text })).collect()
}

#[cfg(test)]
mod tests;
