//! The functions that a worker offers, with their types erased: JSON in, and JSON out.

use std::any::Any;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::{AbortRegistration, Abortable, BoxFuture};
use quorla_api::json::Finite;
use quorla_api::limits::RESULT_BYTES_MAX;
use quorla_api::{CallOutcome, Function, JobFailure, Payload};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::failure::Failure;
use super::job::{CallContext, Job};

type FunctionResult = Result<Payload, Failure>;
type Body = dyn Fn(Payload, CallContext) -> BoxFuture<'static, FunctionResult> + Send + Sync;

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

    /// Runs the function. Every way in which it can end, including a panic, yields an outcome.
    pub(super) fn call(
        &self,
        input: Payload,
        ticket: CallContext,
        abort: AbortRegistration,
    ) -> impl Future<Output = (CallOutcome, Option<Box<JobFailure>>)> + Send + 'static + use<> {
        let body = Arc::clone(&self.body);
        let current = ticket.clone();
        let whole = async move {
            let files = Arc::clone(&ticket.files);
            let memory = Arc::clone(&ticket.memory);
            let input = files.input(input).await?;
            let result = body(input, ticket).await?;
            files.result(result, memory.changed().map_or(0, |state| state.len())).await
        };
        let running = AssertUnwindSafe(Abortable::new(current.scope(whole), abort));
        async move {
            let failure = match running.catch_unwind().await {
                Ok(Ok(Ok(result))) => return (CallOutcome::Done(result), None),
                Ok(Err(_aborted)) => return (CallOutcome::GivenUp, None),
                Ok(Ok(Err(failure))) => failure,
                Err(panic) => Failure::with_code(Failure::PANICKED, words_of(panic.as_ref())).with_type("panic"),
            };
            let (outcome, shape) = failure.into_parts();
            (outcome, Some(shape))
        }
    }
}

async fn run<I, O, E, F, A>(body: Arc<F>, input: Payload, ticket: CallContext) -> FunctionResult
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
    // A job that was submitted without an input has the input `null`.
    let json = if input.is_empty() { &b"null"[..] } else { input.as_bytes() };
    serde_json::from_slice(json).map_err(|error| Failure::with_code(Failure::UNFIT, format!("read the input: {error}")))
}

pub(crate) fn write<O: Serialize + ?Sized>(result: &O) -> Result<Payload, Failure> {
    serde_json::to_vec(&Finite(result)).map(Payload::from).map_err(|error| unfit_result(&error.to_string()))
}

/// A result that must fit into the ledger, as JSON.
pub(super) fn write_result<O: Serialize + ?Sized>(result: &O) -> Result<Payload, Failure> {
    let json = write(result)?;
    match json.len() {
        0..=RESULT_BYTES_MAX => Ok(json),
        bytes => Err(unfit_result(&format!("it is {bytes} bytes, and RESULT_BYTES_MAX is {RESULT_BYTES_MAX}"))),
    }
}

/// A failure for an unusable result. Another attempt would fail in the same way.
pub(super) fn unfit_result(why: &str) -> Failure {
    Failure::with_code(Failure::UNFIT, format!("write the result: {why}")).without_retry()
}

fn words_of(panic: &(dyn Any + Send)) -> String {
    let words = panic.downcast_ref::<&str>().map(|words| (*words).to_owned());
    let words = words.or_else(|| panic.downcast_ref::<String>().cloned());
    format!("it panicked: {}", words.as_deref().unwrap_or("without a word"))
}
