//! Calls about definitions, their runs, and the events that start them.

use std::collections::BTreeMap;

use quorla_api::{
    ApplyDefinition, ChangeDefinition, Definition, DefinitionApplied, DefinitionChange, DefinitionHistory,
    DefinitionPage, DefinitionReply, DefinitionRequest, DefinitionSummary, DefinitionView, DueTimes, EventPublished,
    EventRange, EventsReplayed, JobId, KeptEventPage, KeptEventsQuery, LARGE_INPUT_PATH, Payload, PublishEvent,
    ReplayEvents, Reply, Request, RetryOptions, RetryRun, StartRun, Submitted, limits::STDIN_BYTES_MAX,
};

use super::{Client, foreign};
use crate::error::Error;

/// Options of [`Client::apply_definition_with`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ApplyTerms {
    /// Only says what would change.
    pub dry_run: bool,
    /// The version that must be the current one. With 0, the definition must be new.
    pub if_version: Option<u32>,
    /// Accepts the definition although it lacks some `applied_overlays` of the current version.
    pub drop_overlays: bool,
    /// A request that is repeated with the same key takes effect once.
    pub idempotency_key: Option<String>,
}

/// Options of [`Client::replay_events_with`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplayTerms {
    /// Only says which events would get a run.
    pub dry_run: bool,
    /// Also starts a run for events that have one of this definition which is live or has succeeded.
    pub again: bool,
    /// A request that is repeated with the same key takes effect once.
    pub idempotency_key: Option<String>,
}

/// Options of [`Client::start_run_with`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StartTerms {
    /// The input of the run. Default: that of the definition.
    pub input: Option<Payload>,
    /// Values that replace the defaults of the definition's parameters.
    pub params: BTreeMap<String, String>,
    /// The due time that the run stands for: a day or a time, in the schedule's time zone unless it has an offset.
    pub due: Option<String>,
    /// Whether its jobs run even if the cache has their results.
    pub no_cache: bool,
    /// A start that is repeated with the same key takes effect once.
    pub idempotency_key: Option<String>,
}

/// Options of [`Client::retry_with`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RetryTerms {
    /// A step that runs again even if it has succeeded, as do all steps that wait for it.
    pub from: Option<String>,
    /// Another input. It is refused if a step that has had an effect with the old one would be kept.
    pub input: Option<Payload>,
    /// For a run: it gets the current version of its definition, and keeps its due time, parameters and input.
    pub latest: bool,
    /// It starts even if the jobs in its `after` have not ended in the required way.
    pub ignore_after: bool,
    /// A retry that is repeated with the same key takes effect once.
    pub idempotency_key: Option<String>,
    /// Whether steps run again whose failures the job has acted on.
    pub rerun_failures: bool,
    /// Another budget. What the job has spent counts toward it.
    pub budget: Option<quorla_api::Budget>,
}

/// Options of [`Client::publish_with`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PublishTerms {
    /// The job that publishes the event, whose own definition it does not start. Default: the job whose token is used, if any.
    pub from: Option<JobId>,
    /// An event that is repeated with the same idempotency key takes effect once.
    pub idempotency_key: Option<String>,
    /// What the event is about. Steps get it if they wait for its name with this key. Default: none.
    pub key: Option<String>,
    /// Succeeds even if a quota or the token's limits keep the event from some readers.
    pub partial: bool,
}

/// Sends a [`DefinitionRequest`], and extracts the expected kind of reply.
macro_rules! ask_for {
    ($client:expr, $request:expr, $job:expr, $reply:ident) => {{
        let request = Request::Definition($request);
        match $client.ask(&request, $job).await? {
            Reply::Definition(DefinitionReply::$reply(value)) => Ok(value),
            _ => Err(foreign(&request)),
        }
    }};
}

impl Client {
    /// Creates a definition, or a new version of it. If it equals the current version, nothing changes.
    ///
    /// # Errors
    /// [`Error::Refused`] with `invalid_request` or `limit_exceeded`.
    pub async fn apply_definition(
        &self,
        definition: Definition,
        idempotency_key: Option<String>,
    ) -> Result<DefinitionApplied, Error> {
        self.apply_definition_with(definition, ApplyTerms { idempotency_key, ..ApplyTerms::default() }).await
    }

    /// As [`Client::apply_definition`], with options.
    ///
    /// # Errors
    /// As [`Client::replace_definition`].
    pub async fn apply_definition_with(
        &self,
        definition: Definition,
        terms: ApplyTerms,
    ) -> Result<DefinitionApplied, Error> {
        let ApplyTerms { dry_run, if_version, drop_overlays, idempotency_key } = terms;
        let request_id = self.draw_request_id();
        let apply = ApplyDefinition {
            request_id,
            definition,
            dry_run,
            idempotency_key,
            if_version,
            drop_overlays,
            pins: Vec::new(),
        };
        ask_for!(self, DefinitionRequest::Apply(Box::new(apply)), None, Applied).map(|applied| *applied)
    }

    /// As [`Client::apply_definition`], but only if `version` is the current one. With 0, the definition must be new.
    ///
    /// # Errors
    /// Also [`Error::Refused`] with `definition_changed`.
    pub async fn replace_definition(
        &self,
        definition: Definition,
        version: u32,
        idempotency_key: Option<String>,
    ) -> Result<DefinitionApplied, Error> {
        let terms = ApplyTerms { if_version: Some(version), idempotency_key, ..ApplyTerms::default() };
        self.apply_definition_with(definition, terms).await
    }

    /// Says what [`Client::apply_definition`] would do, and changes nothing.
    ///
    /// # Errors
    /// As [`Client::apply_definition`].
    pub async fn check_definition(&self, definition: Definition) -> Result<DefinitionApplied, Error> {
        self.apply_definition_with(definition, ApplyTerms { dry_run: true, ..ApplyTerms::default() }).await
    }

    /// Pauses, resumes, rolls back or removes a definition. Returns its new state; `None` if it was removed.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` if there is no such definition or version.
    pub async fn change_definition(
        &self,
        name: &str,
        change: DefinitionChange,
        idempotency_key: Option<String>,
    ) -> Result<Option<DefinitionSummary>, Error> {
        self.change_definition_at(name, change, None, idempotency_key).await
    }

    /// As [`Client::change_definition`], but only if `if_version`, where given, is the current version.
    ///
    /// # Errors
    /// Also [`Error::Refused`] with `definition_changed`.
    pub async fn change_definition_at(
        &self,
        name: &str,
        change: DefinitionChange,
        if_version: Option<u32>,
        idempotency_key: Option<String>,
    ) -> Result<Option<DefinitionSummary>, Error> {
        let request_id = self.draw_request_id();
        let change = ChangeDefinition { request_id, name: name.to_owned(), change, idempotency_key, if_version };
        let changed = ask_for!(self, DefinitionRequest::Change(change), None, Changed)?;
        Ok(changed.map(|summary| *summary))
    }

    /// A page of definitions, sorted by name. `after` is the `next` of the previous page.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if there is no quorum to read with.
    pub async fn definitions(&self, after: Option<String>) -> Result<DefinitionPage, Error> {
        ask_for!(self, DefinitionRequest::List { after, read: self.read }, None, List)
    }

    /// A definition in full: its current version, or an earlier one.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` if there is no such definition or version.
    pub async fn definition(&self, name: &str, version: Option<u32>) -> Result<DefinitionView, Error> {
        let request = DefinitionRequest::Info { name: name.to_owned(), version, read: self.read };
        ask_for!(self, request, None, Info).map(|view| *view)
    }

    /// A page of the runs of a definition, and what else happened to it. `before` is the `next` of the previous page.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` if there is no such definition.
    pub async fn definition_history(&self, name: &str, before: Option<JobId>) -> Result<DefinitionHistory, Error> {
        ask_for!(self, DefinitionRequest::History { name: name.to_owned(), before, read: self.read }, None, History)
    }

    /// The next due times of a definition, at most `limits::DUE_TIMES_MAX`.
    ///
    /// # Errors
    /// [`Error::Refused`] if there is no such definition, or it has no schedule.
    pub async fn due_times(&self, name: &str, count: u32) -> Result<DueTimes, Error> {
        ask_for!(self, DefinitionRequest::Next { name: name.to_owned(), count, read: self.read }, None, Next)
    }

    /// The due times of a definition from one day or time to another, both included.
    ///
    /// # Errors
    /// As [`Client::due_times`]; [`Error::Refused`] if there are more than `limits::DUE_TIMES_MAX`.
    pub async fn due_times_between(&self, name: &str, from: &str, to: &str) -> Result<DueTimes, Error> {
        let [name, from, to] = [name, from, to].map(str::to_owned);
        ask_for!(self, DefinitionRequest::Between { name, from, to, read: self.read }, None, Next)
    }

    /// Starts a definition, with this input or its own. The run is a job, so [`Client::wait`] waits for it.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found` if there is no such definition; as [`Client::submit`].
    pub async fn start_run(
        &self,
        name: &str,
        input: Option<Payload>,
        idempotency_key: Option<String>,
    ) -> Result<Submitted, Error> {
        self.start_run_with(name, StartTerms { input, idempotency_key, ..StartTerms::default() }).await
    }

    /// As [`Client::start_run`], with other parameters, or for a due time.
    ///
    /// # Errors
    /// As [`Client::start_run`]; [`Error::Refused`] if the definition has no such parameter, or the time can't be read.
    pub async fn start_run_with(&self, name: &str, terms: StartTerms) -> Result<Submitted, Error> {
        let StartTerms { mut input, params, due, no_cache, idempotency_key } = terms;
        let mut large_input = None;
        if input.as_ref().is_some_and(|input| input.len() > STDIN_BYTES_MAX) {
            let bytes = input.take().unwrap_or_default().into_bytes();
            large_input = Some(Box::pin(self.upload_bytes(LARGE_INPUT_PATH, bytes)).await?.digest);
        }
        let job_id = self.draw_job_id();
        let name = name.to_owned();
        let start =
            StartRun { job_id, name, input, idempotency_key, params, due, no_cache, large_input, traceparent: None };
        ask_for!(self, DefinitionRequest::Run(start), Some(job_id), Started)
    }

    /// As [`Client::retry`], from a step of a run, with another input, or on the current version of a definition.
    ///
    /// # Errors
    /// As [`Client::retry`]; [`Error::Refused`] if the job has no such step.
    pub async fn retry_with(&self, of: JobId, terms: RetryTerms) -> Result<Submitted, Error> {
        let RetryTerms { from, input, latest, ignore_after, idempotency_key, rerun_failures, budget } = terms;
        let options = RetryOptions { latest, ignore_after, rerun_failures, budget };
        if from.is_none() && input.is_none() && options == RetryOptions::default() {
            return self.retry(of, idempotency_key).await;
        }
        let job_id = if of.is_array() { self.draw_array_id() } else { self.draw_job_id() };
        let retry = RetryRun { job_id, of, from, input, idempotency_key, options };
        ask_for!(self, DefinitionRequest::Retry(retry), Some(job_id), Started)
    }

    /// Starts a run with this input for each definition that reads the event. The event is kept for a time, for the steps
    /// that wait for it.
    ///
    /// # Errors
    /// [`Error::Refused`] with `limit_exceeded` if the input is above `limits::EVENT_BYTES_MAX`; [`Error::EventMissed`]
    /// if some readers did not get it; as [`Client::submit`].
    pub async fn publish(&self, event: &str, input: impl Into<Payload>) -> Result<EventPublished, Error> {
        self.publish_with(event, input, PublishTerms::default()).await
    }

    /// As [`Client::publish`], with options.
    ///
    /// # Errors
    /// As [`Client::publish`].
    pub async fn publish_with(
        &self,
        event: &str,
        input: impl Into<Payload>,
        terms: PublishTerms,
    ) -> Result<EventPublished, Error> {
        let PublishTerms { from, idempotency_key, key, partial } = terms;
        let request_id = self.draw_request_id();
        let publish = PublishEvent {
            request_id,
            event: event.to_owned(),
            input: input.into(),
            from,
            idempotency_key,
            traceparent: None,
            key,
        };
        let published: Result<EventPublished, Error> =
            ask_for!(self, DefinitionRequest::Publish(publish), None, Published);
        let published = published?;
        let is_missed =
            published.leaves_steps_out || !published.left_out.is_empty() || !published.over_quota.is_empty();
        if is_missed && !partial {
            return Err(Error::EventMissed { event: event.to_owned(), published: Box::new(published) });
        }
        Ok(published)
    }

    /// A page of the published events that are kept, the newest first. Its `next` is the `last` of the next range.
    ///
    /// # Errors
    /// [`Error::Refused`] with `invalid_request` for a name that no event can have.
    pub async fn kept_events(&self, range: EventRange) -> Result<KeptEventPage, Error> {
        ask_for!(self, DefinitionRequest::KeptEvents(KeptEventsQuery { range, read: self.read }), None, KeptEvents)
    }

    /// Starts a run of a definition for each of the oldest kept events of a range that it reads, and has not handled. `next` of
    /// the reply is the rest of the range, which needs another idempotency key.
    ///
    /// # Errors
    /// [`Error::Refused`] with `invalid_request` if the definition does not read such events; as [`Client::submit`].
    pub async fn replay_events(
        &self,
        definition: &str,
        range: EventRange,
        dry_run: bool,
        idempotency_key: Option<String>,
    ) -> Result<EventsReplayed, Error> {
        self.replay_events_with(definition, range, ReplayTerms { dry_run, again: false, idempotency_key }).await
    }

    /// As [`Client::replay_events`], with options.
    ///
    /// # Errors
    /// As [`Client::replay_events`].
    pub async fn replay_events_with(
        &self,
        definition: &str,
        range: EventRange,
        terms: ReplayTerms,
    ) -> Result<EventsReplayed, Error> {
        let ReplayTerms { dry_run, again, idempotency_key } = terms;
        let request_id = self.draw_request_id();
        let replay =
            ReplayEvents { request_id, definition: definition.to_owned(), range, dry_run, idempotency_key, again };
        ask_for!(self, DefinitionRequest::ReplayEvents(Box::new(replay)), None, Replayed).map(|replayed| *replayed)
    }
}
