//! A call as its function sees it: the input, its identity, progress reports, and the signal to stop.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use quorla_api::json::Finite;
use quorla_api::{Call, EventPublished, JobFiles, JobId, Origin, Payload, Progress, RequestId, ValueLimits};
use serde::Serialize;
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};
use tokio::sync::{OnceCell, watch};

use super::failure::Failure;
use super::large::CallFiles;
use super::memory::Memory;
use super::offer::write_result;
use super::progress::ProgressReports;
use super::writer::Writer;
use crate::client::{Client, PublishTerms};
use crate::steps::Replay;
use crate::token::hex;

tokio::task_local! {
    /// The call that this task runs.
    static CURRENT: CallContext;
}

/// What a function is called with.
#[derive(Debug)]
pub struct Job<I> {
    /// What the caller gave.
    pub input: I,
    pub(crate) ticket: CallContext,
    /// How often this attempt has published each event, by the digest of its name and input.
    published: Mutex<BTreeMap<String, u32>>,
    /// Begins the keys of its events.
    first_job: OnceCell<JobId>,
}

/// A call without its input.
#[derive(Clone, Debug)]
pub(crate) struct CallContext {
    worker: RequestId,
    job: JobId,
    fence: u64,
    attempt: u32,
    array_index: Option<u32>,
    deadline_ms: Option<u64>,
    origin: Option<Arc<Origin>>,
    traceparent: Option<quorla_api::Traceparent>,
    context: Arc<BTreeMap<String, String>>,
    stops: watch::Receiver<bool>,
    words: Arc<ProgressReports>,
    pub(super) memory: Arc<Memory>,
    pub(super) files: Arc<CallFiles>,
    pub(crate) writer: Writer,
    pub(crate) replay: Arc<Replay>,
    pub(super) notes: Arc<CallNotes>,
}

/// What a function has done that decides how its result counts.
#[derive(Debug, Default)]
pub(super) struct CallNotes {
    /// Whether it has learned that it should stop, so that its result may be partial.
    pub(super) has_seen_stop: AtomicBool,
    /// The input of the job that continues this one.
    pub(super) next_input: Mutex<Option<Payload>>,
    /// Its last progress, which is reported with its end.
    pub(super) progress: Mutex<Option<Progress>>,
}

impl<I> Job<I> {
    pub(super) fn new(input: I, ticket: CallContext) -> Self {
        Self { input, ticket, published: Mutex::default(), first_job: OnceCell::new() }
    }

    /// The job that this is an attempt of.
    #[must_use]
    pub const fn id(&self) -> JobId {
        self.ticket.job
    }

    /// The fencing token, higher than that of any earlier attempt. Pass it to the external systems that the call
    /// changes, and let them refuse lower ones: a call that lost its lease may still be running (I4).
    #[must_use]
    pub const fn fence(&self) -> u64 {
        self.ticket.fence
    }

    /// 1 for the job's first attempt.
    #[must_use]
    pub const fn attempt(&self) -> u32 {
        self.ticket.attempt
    }

    /// The parent for the function's own spans, if the job has a trace.
    #[must_use]
    pub const fn traceparent(&self) -> Option<quorla_api::Traceparent> {
        self.ticket.traceparent
    }

    /// The context that the job was submitted with, such as the id of a request. Its steps inherit it.
    #[must_use]
    pub fn context(&self) -> &BTreeMap<String, String> {
        &self.ticket.context
    }

    /// The key of the call, if it has one: calls of a queue with the same key run one at a time, in their order.
    #[must_use]
    pub fn key(&self) -> Option<&str> {
        self.ticket.memory.key.as_deref()
    }

    /// What the function remembers for the key of this call, from the last call that succeeded. The default is that of `S`.
    ///
    /// # Errors
    /// [`Failure::UNFIT`] for a call without a key, and for a state that is not an `S`.
    pub fn state<S: DeserializeOwned + Default>(&self) -> Result<S, Failure> {
        self.ticket.memory.read()
    }

    /// Sets what the function remembers for this key. It counts once the call has succeeded. It may have
    /// `limits::VALUE_BYTES_MAX` bytes, and can't contain [`crate::Files`] or a [`crate::File`].
    ///
    /// # Errors
    /// [`Failure::UNFIT`] for a call without a key, and for a value that can't be written as JSON.
    pub fn set_state<S: Serialize + ?Sized>(&self, state: &S) -> Result<(), Failure> {
        self.ticket.memory.write(state)
    }

    /// The worker's client, for example to download the [`crate::Files`] of the input, or to upload those of the result.
    #[must_use]
    pub fn client(&self) -> &Client {
        &self.ticket.files.client
    }

    /// The file sets that the job was submitted with, such as the `files` of its definition. Its steps start in them.
    #[must_use]
    pub fn files(&self) -> &[JobFiles] {
        &self.ticket.files.given
    }

    /// Which of these sets earlier steps of its run have saved, and what those steps have removed. This library joins no sets, so
    /// it is up to the function to leave that out.
    #[must_use]
    pub fn files_from(&self) -> &[quorla_api::FilesFrom] {
        &self.ticket.files.given_from
    }

    /// The parameters of its run, if it is a job of a definition.
    #[must_use]
    pub fn params(&self) -> &BTreeMap<String, String> {
        static NONE: BTreeMap<String, String> = BTreeMap::new();
        self.ticket.origin.as_ref().map_or(&NONE, |origin| &origin.params)
    }

    /// For a step with `when = "failure"` or `"end"`: the steps before it that have failed.
    #[must_use]
    pub fn failed_steps(&self) -> &[String] {
        self.ticket.origin.as_ref().map_or(&[], |origin| &origin.failed_steps)
    }

    /// The due time that its run stands for, in milliseconds since 1970.
    #[must_use]
    pub fn due_ms(&self) -> Option<u64> {
        self.ticket.origin.as_ref()?.due_ms()
    }

    /// The index of a task of an array.
    #[must_use]
    pub const fn array_index(&self) -> Option<u32> {
        self.ticket.array_index
    }

    /// When its time is up, in milliseconds since 1970.
    #[must_use]
    pub const fn deadline_ms(&self) -> Option<u64> {
        self.ticket.deadline_ms
    }

    /// Resolves when the call should stop: the job was cancelled or timed out, the worker is shutting down, or the
    /// cluster has been silent for so long that the call will run elsewhere. A function that does not return soon after
    /// is aborted at its next `await`. A function that can simply be dropped need not check this. Once a function has
    /// seen this signal, its result does not count: the call runs again, unless the job was cancelled or timed out.
    pub fn cancelled(&self) -> impl Future<Output = ()> + Send + 'static + use<I> {
        let mut stops = self.ticket.stops.clone();
        let notes = Arc::clone(&self.ticket.notes);
        async move {
            // If the sender is dropped, the call is over too.
            stops.wait_for(|stops| *stops).await.ok();
            notes.has_seen_stop.store(true, Ordering::Relaxed);
        }
    }

    /// Whether the call should stop.
    #[must_use]
    pub fn is_cancelled(&self) -> bool {
        let stops = *self.ticket.stops.borrow();
        self.ticket.notes.has_seen_stop.fetch_or(stops, Ordering::Relaxed);
        stops
    }

    /// Makes the function continue as a new job with this input, once it has returned `Ok`. That job has the same
    /// settings and no steps yet, so an endless loop never meets the limit of steps. [`Client::call`] returns the
    /// result of the last such job.
    ///
    /// # Errors
    /// [`Failure::UNFIT`] if the input can't be written as JSON, or more than `limits::RESULT_BYTES_MAX` bytes.
    pub fn continue_as(&self, input: &(impl Serialize + ?Sized)) -> Result<(), Failure> {
        *self.ticket.notes.next_input.lock().unwrap_or_else(PoisonError::into_inner) = Some(write_result(input)?);
        Ok(())
    }

    /// Adds to the output of the job. Clients that follow it get this at once.
    pub async fn write(&self, output: impl AsRef<[u8]> + Send + Sync) {
        self.ticket.writer.write(output.as_ref()).await;
    }

    /// Publishes an event with this input as JSON. It does not start the definition that created this job. If the function
    /// begins again or is retried, and repeats the event with the same input, that has no effect, also days later.
    ///
    /// # Errors
    /// [`Failure::UNFIT`] if the input can't be written as JSON; as [`Client::publish`].
    pub async fn publish(&self, event: &str, input: &(impl Serialize + ?Sized)) -> Result<EventPublished, Failure> {
        self.publish_with_key(event, None, input).await
    }

    /// The same with a key, for the steps that wait for it.
    ///
    /// # Errors
    /// As [`Job::publish`].
    pub async fn publish_with_key(
        &self,
        event: &str,
        key: Option<&str>,
        input: &(impl Serialize + ?Sized),
    ) -> Result<EventPublished, Failure> {
        let unfit =
            |error| Failure::with_code(Failure::UNFIT, format!("write the input of the event {event}: {error}"));
        let mut input = serde_json::to_value(Finite(input)).map_err(unfit)?;
        // The order of a hash map differs between attempts.
        input.sort_all_objects();
        let input = input.to_string();
        let topic = key.map_or_else(|| event.to_owned(), |key| format!("{event}\n{key}"));
        let own = self.next_key(&topic, &input);
        let client = self.ticket.writer.client();
        let (job, fence) = (self.id(), self.fence());
        let first_job = self.first_job.get_or_try_init(|| client.first_job(job, fence)).await?;
        let idempotency_key = Some(format!("{first_job}-{own}"));
        let terms =
            PublishTerms { from: Some(self.id()), idempotency_key, key: key.map(str::to_owned), partial: false };
        Ok(client.publish_with(event, input.into_bytes(), terms).await?)
    }

    /// The end of the idempotency key of an event, which is the same in each attempt and retry.
    fn next_key(&self, event: &str, input: &str) -> String {
        let digest = hex(&Sha256::digest(format!("{event} {input}")));
        let mut published = self.published.lock().unwrap_or_else(PoisonError::into_inner);
        let count = published.entry(digest.clone()).or_default();
        *count += 1;
        format!("{digest}-{count}")
    }

    /// Reports the progress of the call: the fraction that is done, from 0 to 1 (NaN if unknown), and a message of at
    /// most `limits::REASON_BYTES_MAX`. It is cheap: only the last report of each second is sent. The job keeps the
    /// very last one after its end.
    pub fn progress(&self, share: f64, message: impl Into<String>) {
        let CallContext { worker, job, fence, words, notes, .. } = &self.ticket;
        let progress = words.say(*worker, (*job, *fence), share, message.into());
        *notes.progress.lock().unwrap_or_else(PoisonError::into_inner) = Some(progress);
    }
}

impl CallContext {
    pub(super) fn new(
        worker: RequestId,
        call: &Call,
        stops: watch::Receiver<bool>,
        words: Arc<ProgressReports>,
        client: Client,
        home: Client,
    ) -> Self {
        let Call { job, fence, attempt, array_index, deadline_ms, .. } = *call;
        let memory = Arc::new(Memory::new(call.key.clone(), call.state.clone()));
        let files = Arc::new(CallFiles::new(home.in_span(call.traceparent), call));
        let writer = Writer::new(client, worker, call);
        let replay = Arc::new(Replay::new(job, fence, Some(call.has_steps)));
        Self {
            worker,
            job,
            origin: call.origin.clone().map(Arc::from),
            traceparent: call.traceparent,
            context: Arc::new(call.context.clone()),
            fence,
            attempt,
            array_index,
            deadline_ms,
            stops,
            words,
            memory,
            files,
            writer,
            replay,
            notes: Arc::default(),
        }
    }

    pub(crate) fn value_limits(&self) -> ValueLimits {
        self.files.limits
    }

    /// Lets [`CallContext::current`] find this call while `running` is polled.
    pub(super) fn scope<F: Future>(self, running: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, running)
    }

    /// The call that this task runs, if it is this attempt.
    pub(crate) fn current(job: JobId, fence: u64) -> Option<Self> {
        CURRENT.try_with(Self::clone).ok().filter(|ticket| (ticket.job, ticket.fence) == (job, fence))
    }
}
