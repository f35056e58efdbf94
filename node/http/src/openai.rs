//! The routes of OpenAI and Anthropic that ask models, and the list of models. Errors have their shape here.
//!
//! Like other handlers, these only translate: a body becomes `Ask`, the response comes from `Read`, and the end of the
//! connection becomes `Leave`. The same routes beneath a job's attempt make the request a step of that job.

use std::{
    collections::{BTreeMap, HashMap},
    io,
};

use axum::{
    Router,
    body::Body,
    extract::{Extension, Path, Request as HttpRequest},
    http::{HeaderMap, HeaderValue, StatusCode, header},
    middleware::{Next, from_fn, from_fn_with_state},
    response::{IntoResponse as _, Response},
    routing::{any, get, post},
};
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use percent_encoding::percent_decode_str;
use quorla_api::{
    AskModel, CallingAttempt, ErrorBody, ModelEndpoint, ModelHead, ModelList, ModelPage, ModelPart, ModelReply,
    ModelRequest, ModelStep, ReadLevel, ReadModel, Reply, Request, RequestId,
    limits::{FOLLOW_MS_MAX, MODEL_PART_BYTES_MAX, MODEL_REQUEST_BYTES_MAX},
};
use quorla_models::ModelError;
use quorla_node_base::tasks::Tasks;
use serde_json::{Value, json};

use super::{
    api, bounds,
    context::{ApiState, RequestContext},
    entry, output,
    problem::Problem,
    route::Answer,
};
use crate::ask;

/// Anthropic's clients add `/v1` to their base URL.
const BASES: [&str; 3] = ["/v1", "/v1/jobs/{id}/attempts/{fence}", "/v1/jobs/{id}/attempts/{fence}/v1"];
/// Routes that programs are likely to try.
const NOT_OFFERED: [&str; 3] = ["completions", "responses/{*stored}", "messages/batches"];

/// Where Anthropic's clients send their key.
pub(super) const API_KEY: &str = "x-api-key";
const LABELS: &str = "quorla-labels";
const STEP: &str = "quorla-step";
const REPLAYED: &str = "quorla-replayed";
/// The libraries of OpenAI and of Anthropic show these as the id of the request.
const JOB: [&str; 2] = ["x-request-id", "request-id"];
/// They send the first, and obey the second.
const RETRIES: &str = "x-stainless-retry-count";
const SHOULD_RETRY: &str = "x-should-retry";

type Parameters = Path<HashMap<String, String>>;

/// The caller's side of one request. Dropping it tells the node that has the request.
struct ModelResponseReader {
    asked: RequestContext,
    endpoint: ModelEndpoint,
    id: RequestId,
    read_bytes: u64,
    has_answer: bool,
}

pub(super) fn router(gateway: &ApiState) -> Router {
    let mut router = Router::new();
    for base in BASES {
        for endpoint in ModelEndpoint::ALL {
            let handler = move |Extension(asked), Path(parameters): Parameters, request| {
                complete(asked, endpoint, parameters, request)
            };
            router = router.route(&format!("{base}/{}", endpoint.path()), post(handler));
        }
        router =
            NOT_OFFERED.iter().fold(router, |router, path| router.route(&format!("{base}/{path}"), any(not_offered)));
        router = router
            .route(&format!("{base}/responses"), get(no_websocket))
            .route(&format!("{base}/models"), get(models))
            .route(&format!("{base}/models/{{*name}}"), get(models));
    }
    let guarded = router
        .method_not_allowed_fallback(api::wrong_method)
        .route_layer(from_fn_with_state(gateway.clone(), entry::admit));
    guarded.route_layer(from_fn(as_clients_expect))
}

/// Whether this path asks a model. Such a request has bounds of its own for its body and its time.
pub(super) fn asks_model(path: &str) -> bool {
    endpoint_of(path).is_some()
}

fn endpoint_of(path: &str) -> Option<ModelEndpoint> {
    let is_base = |base: &str| {
        matches!(
            base.split('/').collect::<Vec<_>>()[..],
            ["", "v1", ""] | ["", "v1", "jobs", _, "attempts", _, ""] | ["", "v1", "jobs", _, "attempts", _, "v1", ""]
        )
    };
    ModelEndpoint::ALL.into_iter().find(|endpoint| path.strip_suffix(endpoint.path()).is_some_and(is_base))
}

/// A refusal of the cluster as the clients of models read it.
pub fn model_error(error: ErrorBody) -> ModelError {
    Problem::from(error).into()
}

async fn complete(
    asked: RequestContext,
    endpoint: ModelEndpoint,
    parameters: HashMap<String, String>,
    request: HttpRequest,
) -> Answer<Response> {
    let attempt = calling_attempt(&parameters)?;
    let labels = labels(request.headers())?;
    let step = step(request.headers())?;
    let retries = request.headers().get(RETRIES).and_then(|count| count.to_str().ok()?.parse().ok()).unwrap_or(0);
    let headers = passed_headers(endpoint, request.headers());
    let bytes_max = u64::try_from(MODEL_REQUEST_BYTES_MAX).expect("the limit fits 64 bits");
    let body = bounds::whole(request.into_body(), bytes_max).await.map_err(Problem::without_hint)?;
    let id = asked.front().draw_request();
    let mut reader = ModelResponseReader { id, asked, endpoint, read_bytes: 0, has_answer: false };
    let part = reader.send_all_but_last(body).await?;
    let traceparent = reader.asked.traceparent;
    let request = AskModel { part, endpoint, attempt, retries, labels, traceparent, headers, step };
    reader.ask(ModelRequest::Ask(Box::new(request))).await?;
    loop {
        let page = reader.next().await?;
        let Some(head) = page.head else { continue };
        let first = Bytes::from(page.bytes.into_bytes());
        return Ok(respond(head, if page.is_last { first.into() } else { reader.into_body(first, head.is_stream) }));
    }
}

async fn models(Extension(asked): Extension<RequestContext>, Path(parameters): Parameters) -> Answer<Response> {
    let ModelReply::List(ModelList { models, changed_ms, .. }) = ask!(
        asked,
        Request::Model(ModelRequest::List { with_health: false, read: ReadLevel::Linearizable }),
        Reply::Model
    ) else {
        return Err(Problem::unexpected());
    };
    // With the fields of both OpenAI and Anthropic.
    let shown = |name: &str| {
        json!({"id": name, "object": "model", "created": changed_ms / 1_000, "owned_by": "quorla", "type": "model",
            "display_name": name})
    };
    let body = match parameters.get("name") {
        None => {
            let data: Value = models.iter().map(|model| shown(&model.name)).collect();
            json!({"object": "list", "data": data, "has_more": false})
        }
        Some(name) if models.iter().any(|model| model.name == *name) => shown(name),
        Some(name) => {
            return Err(Problem::new(StatusCode::NOT_FOUND, "model_not_found", format!("there is no model {name:?}")));
        }
    };
    Ok(output::json(StatusCode::OK, &body))
}

async fn not_offered() -> Problem {
    Problem::new(StatusCode::NOT_FOUND, "not_found", "Quorla does not offer this route")
        .hint("It has chat completions, Responses, embeddings and Anthropic's messages, and providers store nothing.")
}

/// At this status, Codex changes to plain HTTP at once.
async fn no_websocket() -> Problem {
    Problem::new(StatusCode::UPGRADE_REQUIRED, "no_websocket", "Quorla does not offer Responses over WebSocket")
        .hint("Use POST.")
}

/// Takes a token from Anthropic's header too, and gives errors the shape of the route's format.
async fn as_clients_expect(mut request: HttpRequest, next: Next) -> Response {
    let endpoint = endpoint_of(request.uri().path()).unwrap_or(ModelEndpoint::Chat);
    let key = request.headers().get(API_KEY).and_then(|key| key.to_str().ok());
    let key = key.filter(|_| entry::token(request.headers(), false).is_err());
    if let Some(bearer) = key.and_then(|key| HeaderValue::try_from(format!("Bearer {key}")).ok()) {
        request.headers_mut().insert(header::AUTHORIZATION, bearer);
    }
    let mut response = next.run(request).await;
    let Some(problem) = response.extensions_mut().remove::<Problem>() else { return response };
    let error = ModelError::from(problem);
    let (mut parts, _) = response.into_parts();
    parts.headers.remove(header::CONTENT_LENGTH);
    parts.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Response::from_parts(parts, error.body(endpoint).into())
}

fn respond(head: ModelHead, body: Body) -> Response {
    let status = StatusCode::from_u16(head.status).unwrap_or(StatusCode::BAD_GATEWAY);
    let media_type = if head.is_stream { "text/event-stream" } else { "application/json" };
    let mut response =
        (status, [(header::CONTENT_TYPE, media_type), (header::CACHE_CONTROL, "no-store")], body).into_response();
    let headers = [
        (JOB[0], head.job.map(|job| job.to_string())),
        (JOB[1], head.job.map(|job| job.to_string())),
        (REPLAYED, head.replayed.then(|| true.to_string())),
        (SHOULD_RETRY, (!status.is_success()).then(|| head.should_retry.to_string())),
        ("retry-after", head.retry_after_ms.map(|ms| ms.div_ceil(1_000).max(1).to_string())),
        // nginx would otherwise hold the events back.
        ("x-accel-buffering", head.is_stream.then(|| "no".to_owned())),
    ];
    for (name, value) in headers {
        if let Some(value) = value.and_then(|value| HeaderValue::try_from(value).ok()) {
            response.headers_mut().insert(name, value);
        }
    }
    response
}

fn calling_attempt(parameters: &HashMap<String, String>) -> Answer<Option<CallingAttempt>> {
    let Some((job, fence)) = parameters.get("id").zip(parameters.get("fence")) else { return Ok(None) };
    match (job.parse(), fence.parse()) {
        (Ok(job), Ok(fence)) => Ok(Some(CallingAttempt { job, fence })),
        _ => {
            Err(Problem::invalid("ask a model: the path must have the whole id of a job, and the fence of its attempt"))
        }
    }
}

fn passed_headers(endpoint: ModelEndpoint, headers: &HeaderMap) -> BTreeMap<String, String> {
    let joined = |name: &&str| {
        let lines: Vec<&str> = headers.get_all(*name).iter().filter_map(|line| line.to_str().ok()).collect();
        (!lines.is_empty()).then(|| ((*name).to_owned(), lines.join(",")))
    };
    endpoint.headers().iter().filter_map(joined).collect()
}

/// From `Quorla-Step: {"scope": "", "fingerprint": "9f@3c", "is_turn": true}`.
fn step(headers: &HeaderMap) -> Answer<Option<ModelStep>> {
    let read = headers.get(STEP).map(|json| serde_json::from_slice(json.as_bytes())).transpose();
    read.map_err(|error| Problem::invalid(format!("ask a model: the header Quorla-Step is invalid: {error}")))
}

/// From `Quorla-Labels: customer=acme, plan=pro`. Names and values may be percent-encoded.
fn labels(headers: &HeaderMap) -> Answer<BTreeMap<String, String>> {
    let wrong =
        || Problem::invalid("ask a model: write the header Quorla-Labels as NAME=VALUE, with commas between labels");
    let decoded = |text: &str| percent_decode_str(text.trim()).decode_utf8().map(String::from).map_err(|_| wrong());
    let mut labels = BTreeMap::new();
    for line in headers.get_all(LABELS) {
        for label in std::str::from_utf8(line.as_bytes())
            .map_err(|_| wrong())?
            .split(',')
            .filter(|label| !label.trim().is_empty())
        {
            let (name, value) = label.split_once('=').ok_or_else(wrong)?;
            labels.insert(decoded(name)?, decoded(value)?);
        }
    }
    Ok(labels)
}

impl ModelResponseReader {
    async fn ask(&self, request: ModelRequest) -> Answer<ModelReply> {
        Ok(ask!(self.asked, Request::Model(request), Reply::Model))
    }

    async fn send_all_but_last(&self, mut body: Bytes) -> Answer<ModelPart> {
        let mut from = 0;
        loop {
            let bytes = body.split_to(body.len().min(MODEL_PART_BYTES_MAX));
            let part = ModelPart { id: self.id, from, bytes: bytes.to_vec().into() };
            if body.is_empty() {
                return Ok(part);
            }
            from += u64::try_from(bytes.len()).expect("a length fits 64 bits");
            self.ask(ModelRequest::Send(part)).await?;
        }
    }

    async fn next(&mut self) -> Answer<ModelPage> {
        let read = ReadModel { id: self.id, from: self.read_bytes, timeout_ms: FOLLOW_MS_MAX };
        let ModelReply::Page(page) = self.ask(ModelRequest::Read(read)).await? else {
            return Err(Problem::unexpected());
        };
        self.read_bytes += u64::try_from(page.bytes.len()).expect("a length fits 64 bits");
        self.has_answer = page.is_last;
        Ok(page)
    }

    /// If the rest can't be read, a stream ends with an error, and any other response is broken off.
    fn into_body(self, first: Bytes, is_stream: bool) -> Body {
        let rest = stream::unfold(Some(self), move |reader| async move {
            let mut reader = reader?;
            Some(match reader.next().await {
                Ok(page) => (Ok(Bytes::from(page.bytes.into_bytes())), (!page.is_last).then_some(reader)),
                Err(problem) if is_stream => (Ok(ModelError::from(problem).event(reader.endpoint).into()), None),
                Err(problem) => (Err(io::Error::other(problem)), None),
            })
        });
        Body::from_stream(stream::iter([Ok(first)]).chain(rest))
    }
}

impl Drop for ModelResponseReader {
    fn drop(&mut self) {
        let asked = self.asked.clone();
        let leave = Request::Model(ModelRequest::Leave { id: self.id, has_answer: self.has_answer });
        // If this gets lost, the node notices that the response is no longer read.
        Tasks::default().spawn_for_request(async move { drop(asked.answer(leave).await) });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_requests_to_models_escape_the_usual_bounds() {
        for path in [
            "/v1/chat/completions",
            "/v1/embeddings",
            "/v1/jobs/a%2F1/attempts/7/embeddings",
            "/v1/jobs/a/attempts/7/v1/messages/count_tokens",
        ] {
            assert!(asks_model(path), "{path}");
        }
        for path in ["/v1/models", "/v1/functions/embeddings", "/v1/myembeddings", "/hooks/embeddings"] {
            assert!(!asks_model(path), "{path}");
        }
    }

    #[test]
    fn labels_are_read_from_their_header() {
        let read = |line: &'static str| {
            let headers =
                HeaderMap::from_iter([(header::HeaderName::from_static(LABELS), HeaderValue::from_static(line))]);
            labels(&headers).ok().map(|labels| json!(labels))
        };
        assert_eq!(read("customer=a%2Cb , plan=x=y,"), Some(json!({"customer": "a,b", "plan": "x=y"})));
        assert_eq!([read("customer"), read("a=%ff")], [None, None]);
    }
}
