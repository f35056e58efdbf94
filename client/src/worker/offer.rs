//! What a worker offers: functions of any input and result behind one type, with JSON on both sides.

use std::any::Any;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::{AbortRegistration, Abortable, BoxFuture};
use quorla_api::limits::RESULT_BYTES_MAX;
use quorla_api::{CallOutcome, Function, Payload};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::failure::Failure;
use super::job::{Job, Ticket};

type Given = Result<Payload, Failure>;
type Body = dyn Fn(Payload, Ticket) -> BoxFuture<'static, Given> + Send + Sync;

/// A function and its name.
#[derive(Clone)]
pub(super) struct Offer {
    pub(super) function: Function,
    body: Arc<Body>,
}

impl Offer {
    pub(super) fn new<I, O, E, F, A>(function: Function, body: F) -> Self
    where
        I: DeserializeOwned + Send + 'static,
        O: Serialize + 'static,
        E: Into<Failure> + 'static,
        F: Fn(Job<I>) -> A + Send + Sync + 'static,
        A: Future<Output = Result<O, E>> + Send + 'static,
    {
        let body = Arc::new(body);
        let body = move |input, ticket| run::<I, O, E, F, A>(Arc::clone(&body), input, ticket).boxed();
        Self { function, body: Arc::new(body) }
    }

    /// Runs it; whatever happens in there, there is an outcome.
    pub(super) fn call(
        &self,
        input: Payload,
        ticket: Ticket,
        abort: AbortRegistration,
    ) -> impl Future<Output = CallOutcome> + Send + 'static + use<> {
        let running = AssertUnwindSafe(Abortable::new((self.body)(input, ticket), abort));
        async move {
            match running.catch_unwind().await {
                Ok(Ok(Ok(result))) => CallOutcome::Done(result),
                Ok(Ok(Err(failure))) => failure.into_outcome(),
                Ok(Err(_aborted)) => CallOutcome::GivenUp,
                Err(panic) => Failure::with_code(Failure::PANICKED, words_of(panic.as_ref())).into_outcome(),
            }
        }
    }
}

async fn run<I, O, E, F, A>(body: Arc<F>, input: Payload, ticket: Ticket) -> Given
where
    I: DeserializeOwned,
    O: Serialize,
    E: Into<Failure>,
    F: Fn(Job<I>) -> A,
    A: Future<Output = Result<O, E>>,
{
    let input = read(&input)?;
    match body(Job::new(input, ticket)).await {
        Ok(result) => write(&result),
        Err(failure) => Err(failure.into()),
    }
}

fn read<I: DeserializeOwned>(input: &Payload) -> Result<I, Failure> {
    // A job that was submitted without an input has none to write.
    let json = if input.is_empty() { &b"null"[..] } else { input.as_bytes() };
    serde_json::from_slice(json).map_err(|error| Failure::with_code(Failure::UNFIT, format!("read the input: {error}")))
}

fn write<O: Serialize>(result: &O) -> Given {
    let unfit = |why: String| Failure::with_code(Failure::UNFIT, format!("write the result: {why}"));
    let json = serde_json::to_vec(result).map_err(|error| unfit(error.to_string()))?;
    match json.len() {
        0..=RESULT_BYTES_MAX => Ok(json.into()),
        bytes => Err(unfit(format!("it is {bytes} bytes, and RESULT_BYTES_MAX is {RESULT_BYTES_MAX}"))),
    }
}

fn words_of(panic: &(dyn Any + Send)) -> String {
    let words = panic.downcast_ref::<&str>().map(|words| (*words).to_owned());
    let words = words.or_else(|| panic.downcast_ref::<String>().cloned());
    format!("it panicked: {}", words.as_deref().unwrap_or("without a word"))
}
