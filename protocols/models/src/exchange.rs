//! One try at one provider, over HTTP. Dropping its future closes the connection, which cancels the request there.
//!
//! R92: no reason has the provider's URL, and its key is replaced in everything that it sends back.

use std::borrow::Cow;
use std::error::Error;
use std::iter::successors;
use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::{Stream, StreamExt as _, TryStreamExt as _, stream};
use quorla_api::limits::{MODEL_ANSWER_BYTES_MAX, PROVIDER_TIME_MS_MAX};
use quorla_api::{ModelEndpoint, ModelProvider, Traceparent};
use quorla_http_client::retry_after;
use reqwest::header::{CONTENT_TYPE, HeaderMap};
use reqwest::{Client, RequestBuilder, Response};
use serde_json::Value;
use sse_stream::{Sse, SseByteStream};
use tokio::time::{Instant, timeout_at};

use crate::answer::Answer;
use crate::breaker::millis;
use crate::containers::Containers;
use crate::error::ModelError;
use crate::failure::{Failure, error_in, status_of};
use crate::fallback::TryOutcome;
use crate::fields::{Fields, is_set};
use crate::prompt::Prompt;
use crate::stream::Events;
use crate::usage::{BESIDE_USAGE, Reported};

/// How much of an error's body is read.
const ERROR_BYTES_MAX: usize = 64 * 1024;
/// A shorter key is replaced only in errors. It is a placeholder, such as `none`, and could be a word of an answer.
const KEY_BYTES_MIN: usize = 8;
const HIDDEN: &str = "***";
const DONE: &str = "[DONE]";
/// How long the usage may take after the end of an answer. The caller waits for that end meanwhile.
const USAGE_WITHIN: Duration = Duration::from_secs(10);
/// Anthropic refuses a request without a version.
const ANTHROPIC_VERSION: (&str, &str) = ("anthropic-version", "2023-06-01");

/// What a try needs.
pub(crate) struct Exchange<'a> {
    pub(crate) client: &'a Client,
    pub(crate) provider: &'a ModelProvider,
    pub(crate) key: Option<&'a str>,
    pub(crate) prompt: &'a Prompt,
    pub(crate) containers: &'a Containers,
    pub(crate) traceparent: Option<Traceparent>,
}

/// What a try reports while it runs.
pub(crate) enum Progress<'a> {
    /// The provider has generated something, which it bills.
    Content,
    /// Events for the caller.
    Events(&'a str),
    Usage(Reported),
}

impl Exchange<'_> {
    /// Sends the body, and reads the answer.
    pub(crate) async fn run(&self, body: Vec<u8>, mut report: impl FnMut(Progress<'_>)) -> Result<Answer, Failure> {
        let timeout = Duration::from_millis(self.provider.timeout_ms);
        let deadline = Instant::now() + timeout;
        let response = timeout_at(deadline, self.send(body)).await.map_err(|_| Failure::TimedOut(timeout))??;
        let media_type = response.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let is_stream = self.prompt.is_stream() && !media_type.contains("json");
        if let Some(assembly) = self.prompt.format().assembly(self.prompt.size().results).filter(|_| is_stream) {
            let mut events = Events::new(assembly, self.prompt.wants_usage());
            return match self.read_events(response, deadline, &mut events, &mut report).await {
                // Only the usage can be missing.
                Err(Failure::Broken(_) | Failure::TimedOut(_)) if events.is_whole() => events.into_answer(),
                read => read.and_then(|()| events.into_answer()),
            };
        }
        timeout_at(deadline, self.read_whole(response, report)).await.map_err(|_| Failure::TimedOut(timeout))?
    }

    fn request(&self) -> RequestBuilder {
        let Self { client, provider, key, prompt, traceparent, .. } = self;
        let mut headers = prompt.headers.clone();
        headers.extend(traceparent.map(|parent| ("traceparent".to_owned(), parent.to_string())));
        if prompt.endpoint().is_anthropic() {
            headers.entry(ANTHROPIC_VERSION.0.to_owned()).or_insert_with(|| ANTHROPIC_VERSION.1.to_owned());
            // Servers of this format read the key either here or as a bearer token.
            headers.extend(key.map(|key| ("x-api-key".to_owned(), key.to_owned())));
        }
        let request = client.post(url_of(provider, prompt.endpoint())).header(CONTENT_TYPE, "application/json");
        let request =
            headers.into_iter().fold(request, |request, (name, value)| request.header(name, value.into_bytes()));
        key.iter().fold(request, RequestBuilder::bearer_auth)
    }

    async fn send(&self, body: Vec<u8>) -> Result<Response, Failure> {
        let sent = self.request().body(body).send().await;
        let mut response = sent.map_err(|error| match error.is_connect() || error.is_builder() {
            true => Failure::Unreachable(cause(error)),
            false => Failure::Broken(cause(error)),
        })?;
        if response.status().is_success() {
            return Ok(response);
        }
        let mut body = Vec::new();
        while let Some(bytes) = response.chunk().await.ok().flatten().filter(|_| body.len() < ERROR_BYTES_MAX) {
            body.extend_from_slice(&bytes);
        }
        let mut error = self.error(response.status().as_u16(), &String::from_utf8_lossy(&body));
        error.retry_after_ms = retry_after_ms(response.headers());
        Err(Failure::Status(error))
    }

    async fn read_whole(&self, response: Response, mut report: impl FnMut(Progress<'_>)) -> Result<Answer, Failure> {
        let mut body = Vec::new();
        let mut chunks = pin!(chunks(response));
        while let Some(bytes) = chunks.try_next().await? {
            body.extend_from_slice(&bytes);
        }
        let text = self.without_key(String::from_utf8(body).map_err(|_| Failure::Unreadable)?);
        let text = self.containers.signed(self.provider, text);
        let fields: Fields = serde_json::from_str(&text).map_err(|_| Failure::Unreadable)?;
        let mut usage = fields.value("usage").as_object().cloned().unwrap_or_default();
        usage.extend(BESIDE_USAGE.into_iter().filter(|it| fields.has(it)).map(|it| (it.to_owned(), fields.value(it))));
        if let Some(reported) = Reported::read(&usage.into(), self.prompt.has_output(), true) {
            report(Progress::Usage(reported));
        }
        let format = self.prompt.format();
        let suits_caller = !self.prompt.is_stream() || format.as_events(text.as_bytes(), false).is_some();
        let has_error = is_set(&fields.value("error"));
        if suits_caller && !has_error && format.is_complete(&fields, self.prompt.size().results) {
            return Ok(Answer::whole(text));
        }
        let said: Value = serde_json::from_str(&text).unwrap_or_default();
        Err(error_in(&said).map_or(Failure::Incomplete, |error| self.error_in_answer(error, false)))
    }

    /// Returns when the stream has ended, in whatever way. `first_by` is the end of the provider's `timeout`.
    async fn read_events(
        &self,
        response: Response,
        first_by: Instant,
        events: &mut Events,
        report: &mut impl FnMut(Progress<'_>),
    ) -> Result<(), Failure> {
        let idle = Duration::from_millis(self.provider.idle_timeout_ms);
        let began = Instant::now();
        // Any byte is a sign of life, also one of a comment.
        let alive_ms = AtomicU64::new(0);
        let chunks = chunks(response).map_ok(|bytes| {
            alive_ms.store(millis(began.elapsed()), Ordering::Relaxed);
            bytes
        });
        let mut incoming = pin!(SseByteStream::new(chunks));
        let mut last_event: Option<Instant> = None;
        loop {
            let idle_at = began + Duration::from_millis(alive_ms.load(Ordering::Relaxed)) + idle;
            // Comments alone don't extend `timeout`: some providers send them while a request only waits in their queue.
            let (deadline, waited) = match last_event {
                Some(at) if events.is_whole() => (at + USAGE_WITHIN.min(idle), idle),
                Some(_) if events.has_content() || idle_at > first_by => (idle_at, idle),
                _ => (first_by, Duration::from_millis(self.provider.timeout_ms)),
            };
            if deadline <= Instant::now() {
                return Err(Failure::TimedOut(waited));
            }
            let Ok(next) = timeout_at(deadline, incoming.next()).await else { continue };
            let Some(Sse { event: name, data, .. }) = next.transpose().map_err(unreadable)? else {
                return Ok(());
            };
            let Some(data) = data.filter(|data| !data.trim().is_empty()) else { continue };
            last_event = Some(Instant::now());
            let is_done = data.trim() == DONE;
            let added = self.add(events, name.as_deref(), data);
            if let Some(reported) = events.reported() {
                report(Progress::Usage(reported));
            }
            added?;
            if events.has_content() {
                report(Progress::Content);
            }
            match events.take_released() {
                "" => {}
                released => report(Progress::Events(released)),
            }
            if is_done || events.has_ended() {
                return Ok(());
            }
        }
    }

    fn add(&self, events: &mut Events, name: Option<&str>, data: String) -> Result<(), Failure> {
        if data.trim() == DONE {
            events.add_done();
            return Ok(());
        }
        let data = self.containers.signed(self.provider, self.without_key(data));
        let event = serde_json::from_str(&data).ok().filter(Value::is_object).ok_or(Failure::Unreadable)?;
        if let Some(error) = error_in(&event).or((name == Some("error")).then_some(&event)) {
            events.add_error(&event);
            return Err(self.error_in_answer(error, events.has_content()));
        }
        events.add(name, &data, event);
        Ok(())
    }

    fn error_in_answer(&self, error: &Value, has_content: bool) -> Failure {
        let said = error.to_string();
        let status = status_of(error).map(|status| Failure::Status(self.error(status, &said)));
        // R230: a refusal is one also in the middle of an answer.
        let status = status.filter(|failure| !has_content || failure.outcome() == TryOutcome::Refused);
        status.unwrap_or_else(|| Failure::ErrorInAnswer(self.error(502, &said)))
    }

    fn error(&self, status: u16, body: &str) -> ModelError {
        // As serde writes it, so that no other escape hides the key.
        let body = serde_json::from_str::<Value>(body).map_or(Cow::Borrowed(body), |json| json.to_string().into());
        let body = self.key.map_or_else(|| body.to_string(), |key| body.replace(key, HIDDEN));
        ModelError::of_provider(status, &body)
    }

    fn without_key(&self, text: String) -> String {
        match self.key.filter(|key| key.len() >= KEY_BYTES_MIN && text.contains(key)) {
            Some(key) => text.replace(key, HIDDEN),
            None => text,
        }
    }
}

/// A query, such as Azure's `api-version`, stays at the end.
fn url_of(provider: &ModelProvider, endpoint: ModelEndpoint) -> String {
    let (base, query) = provider.url.split_at(provider.url.find('?').unwrap_or(provider.url.len()));
    format!("{}/{}{query}", base.trim_end_matches('/'), endpoint.path())
}

/// The body, within its bound.
fn chunks(response: Response) -> impl Stream<Item = Result<Bytes, Failure>> {
    stream::try_unfold((response, MODEL_ANSWER_BYTES_MAX), |(mut response, bytes_left)| async move {
        let Some(bytes) = response.chunk().await.map_err(|error| Failure::Broken(cause(error)))? else {
            return Ok(None);
        };
        let bytes_left = bytes_left.checked_sub(bytes.len()).ok_or(Failure::TooLarge)?;
        Ok(Some((bytes, (response, bytes_left))))
    })
}

fn unreadable(error: sse_stream::Error) -> Failure {
    match error {
        sse_stream::Error::Body(error) => error.downcast().map_or(Failure::Unreadable, |failure| *failure),
        // Such as the line `error: …` of older versions of llama.cpp, after which they still send `[DONE]`.
        sse_stream::Error::UnknownField => {
            Failure::Broken("it sent an error, or another line that is no event".to_owned())
        }
        _ => Failure::Unreadable,
    }
}

pub(crate) fn cause(error: reqwest::Error) -> String {
    let error = error.without_url();
    successors(error.source(), |&cause| cause.source()).last().unwrap_or(&error).to_string()
}

/// From `Retry-After`, in seconds or as a date, or from OpenAI's more exact `Retry-After-Ms`.
fn retry_after_ms(headers: &HeaderMap) -> Option<u64> {
    let exact = || {
        let ms: f64 = headers.get("retry-after-ms")?.to_str().ok()?.trim().parse().ok()?;
        Duration::try_from_secs_f64(ms / 1_000.0).ok()
    };
    let pause = exact().or_else(|| retry_after(headers))?;
    Some(millis(pause).min(PROVIDER_TIME_MS_MAX))
}

#[cfg(test)]
mod tests {
    use reqwest::header::{HeaderName, HeaderValue};

    use super::*;

    #[test]
    fn retry_after_is_read_in_each_of_its_forms() {
        let date = ("retry-after", "Thu, 01 Jan 1970 00:00:09 GMT");
        for (headers, expected) in [
            (&[("retry-after", "2")][..], Some(2_000)),
            (&[("retry-after", "0.5")], Some(500)),
            (&[("retry-after", "2"), ("retry-after-ms", "1250")], Some(1_250)),
            (&[date], None),
            (&[date, ("date", "Thu, 01 Jan 1970 00:00:05 GMT")], Some(4_000)),
            (&[("retry-after", "999999999")], Some(PROVIDER_TIME_MS_MAX)),
            (&[("retry-after", "-1")], None),
            (&[("retry-after", "NaN")], None),
            (&[], None),
        ] {
            let header = |&(name, value): &(&'static str, &'static str)| {
                (HeaderName::from_static(name), HeaderValue::from_static(value))
            };
            assert_eq!(retry_after_ms(&headers.iter().map(header).collect()), expected, "{headers:?}");
        }
    }

    #[test]
    fn the_path_of_an_endpoint_goes_before_the_query() {
        let provider = ModelProvider { url: "https://a/v1/?api-version=2".to_owned(), ..ModelProvider::default() };
        assert_eq!(url_of(&provider, ModelEndpoint::Embeddings), "https://a/v1/embeddings?api-version=2");
    }
}
