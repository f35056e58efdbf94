//! Lists the published events that are kept, and finds those that a definition is to get again (R102).

use quorla_api::{
    DefinitionReply, ErrorBody, ErrorCode, EventRange, EventsReplayed, KeptEventPage, KeptEventView, KeptEventsQuery,
    ReadLevel, ReplayEvents, ReplayedEvent, check_short_name,
    limits::{EVENTS_REPLAYED_MAX, KEPT_EVENTS_LISTED_MAX, KEY_BYTES_MAX},
};
use quorla_ledger::{
    command::DefinitionCommand,
    definition::{DefinitionOutcome, Template},
    kept_event::{KeptEvent, ReplayKept},
    reply,
};
use quorla_node_http::front::Caller;

use super::{DefinitionAnswers, refuse};
use crate::{
    people::name_of,
    refuse::{bounded, unexpected},
    result::ApiResult,
    scope::Scope,
    submit::seed,
    value::reads_all_inputs,
};

impl DefinitionAnswers {
    pub(super) async fn list_kept_events(
        &self,
        attempt: &str,
        caller: &Caller,
        scope: Scope,
        query: KeptEventsQuery,
    ) -> ApiResult<DefinitionReply> {
        let KeptEventsQuery { range, read } = query;
        check(attempt, &range)?;
        let reads_all = reads_all_inputs(&self.ledger, caller);
        let reading = self.ledger.read(scope, attempt, read).await?;
        let page = self.ledger.look_with(self, move |answers| -> ApiResult<KeptEventPage> {
            let found = reading.newest_events(&range, KEPT_EVENTS_LISTED_MAX)?;
            let mut events = Vec::new();
            for event in found.events {
                let input =
                    if reads_all || event.by == scope.principal { reading.input_of_event(&event)? } else { None };
                events.push(KeptEventView {
                    number: event.number,
                    event: event.topic.name,
                    key: event.topic.key,
                    at_ms: event.at.0,
                    by: name_of(&answers.ledger, event.by),
                    input_bytes: event.input_bytes.0,
                    input,
                });
            }
            Ok(KeptEventPage { events, next: found.next })
        });
        page.await.map(DefinitionReply::KeptEvents)
    }

    pub(super) async fn replay_events(
        &self,
        attempt: &str,
        scope: Scope,
        asked: ReplayEvents,
    ) -> ApiResult<DefinitionReply> {
        let ReplayEvents { request_id, definition: name, range, dry_run, idempotency_key, again } = asked;
        refuse::check_name(attempt, &name)?;
        check(attempt, &range)?;
        let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        let record = reading.definition(&name)?.ok_or_else(|| refuse::unknown(attempt, &name))?;
        let version =
            reading.definition_version(&name, record.version)?.ok_or_else(|| refuse::unknown(attempt, &name))?;
        let Some(event) = record.event().filter(|read| range.event.as_deref().is_none_or(|asked| asked == *read))
        else {
            let why = record
                .event()
                .map_or_else(|| "reads no event".to_owned(), |read| format!("reads only the event {read}"));
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {name} {why}"))
                .hint("A definition gets the event that it names: on = { event = \"orders\" }"));
        };
        // Events that are published from now on reach the definition by themselves.
        let last = range.last.unwrap_or(u64::MAX).min(reading.last_event()?);
        let wanted = EventRange { event: Some(event.to_owned()), last: Some(last), ..range.clone() };
        let found = self.ledger.look(move || reading.oldest_events(&wanted, EVENTS_REPLAYED_MAX)).await?;
        if dry_run {
            let checked = self.ledger.inspect(|ledger| ledger.check_template(scope.principal, &version.template));
            checked.map_err(|refusal| refusal.to_error(attempt))?;
            let next = found.next.map(|next| EventRange { first: Some(next), last: Some(last), ..range });
            return Ok(DefinitionReply::Replayed(Box::new(tried(&found.events, &version.template, again, next))));
        }
        let numbers = found.events.iter().map(|event| event.number).collect();
        let request = scope.request(request_id, idempotency_key);
        let replay =
            ReplayKept { request, name: name.clone(), range, numbers, next: found.next, last, seed: seed(), again };
        match self.change_named(attempt, &name, DefinitionCommand::ReplayEvents(Box::new(replay)).into()).await? {
            reply::Reply::Definition(DefinitionOutcome::Replayed(replayed)) => Ok(DefinitionReply::Replayed(replayed)),
            _ => Err(unexpected(attempt)),
        }
    }
}

/// What a replay would do.
fn tried(events: &[KeptEvent], template: &Template, again: bool, next: Option<EventRange>) -> EventsReplayed {
    let (allowed, left_out): (Vec<&KeptEvent>, Vec<_>) = events.iter().partition(|event| event.may_start(template));
    let (handled, started): (Vec<&KeptEvent>, Vec<_>) =
        allowed.into_iter().partition(|event| !again && event.handled_by.contains_key(&template.definition.name));
    EventsReplayed {
        runs: started.iter().map(|event| ReplayedEvent { number: event.number, job_id: None }).collect(),
        left_out: left_out.iter().map(|event| event.number).collect(),
        next,
        handled: handled.iter().map(|event| event.number).collect(),
    }
}

fn check(attempt: &str, range: &EventRange) -> ApiResult<()> {
    range.event.iter().try_for_each(|event| check_short_name("an event", event))?;
    if range.first.zip(range.last).is_some_and(|(first, last)| first > last) {
        let error = ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: the first number is above the last"));
        return Err(error.hint("Write the lower number first."));
    }
    bounded(attempt, &[("length of the key", range.key.as_ref().map_or(0, String::len), KEY_BYTES_MAX)])
}
