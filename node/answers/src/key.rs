//! Lists and shows functions with keys, which users know as agents, and reads and changes their state.

mod http;

use quorla_api::{
    ChangeState, ErrorBody, ErrorCode, FunctionKey, JobId, KeyPage, KeyReply, KeyRequest, KeySummary, KeyView,
    KeysQuery, ReadLevel, Reply, StateVersion, StateView,
    limits::{
        FUNCTION_BYTES_MAX, KEY_BYTES_MAX, KEY_CALLS_SHOWN_MAX, KEYS_LISTED_MAX, LIST_RECORDS_MAX, QUEUE_BYTES_MAX,
    },
    text,
};
use quorla_ledger::{
    Ledger,
    command::{self, Command, StateChange},
    key::{self, KeyRecord, StateRecord, StateSource},
    version::CHANGES_AS_SEEN,
};
use quorla_node_base::identity::KeyId;
use url::form_urlencoded;

use crate::{
    handle::LedgerHandle,
    parts::Parts,
    reading::Reading,
    refuse::bounded,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    view::{self, list_row},
};

pub(crate) use http::routes;

/// The maximum bytes of a list's cursor. Each byte of its names may be escaped as three.
const PLACE_BYTES_MAX: usize = 3 * (QUEUE_BYTES_MAX + FUNCTION_BYTES_MAX + KEY_BYTES_MAX) + 2;

/// Answers requests about functions with keys, and their state.
#[derive(Clone)]
pub(crate) struct KeyAnswers {
    ledger: LedgerHandle,
}

impl KeyAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone() }
    }

    pub(super) async fn answer_key(&self, scope: Scope, mut request: KeyRequest) -> IndexedResult {
        let attempt = request.operation().attempt;
        self.fill_in_queue(attempt, scope, &mut request).await?;
        let (applied_index, reply) = match request {
            KeyRequest::List(query) => {
                let (applied_index, page) = self.list_keys(scope, attempt, query).await?;
                (applied_index, KeyReply::List(page))
            }
            KeyRequest::Info { of, read, before } => {
                let (applied_index, view) = self.show_key(scope, attempt, of, before, read).await?;
                (applied_index, KeyReply::Info(Box::new(view)))
            }
            KeyRequest::State { of, version, read } => {
                let (applied_index, view) = self.read_state(scope, attempt, of, version, read).await?;
                (applied_index, KeyReply::State(view))
            }
            KeyRequest::Change(change) => {
                let (applied_index, view) = self.change_state(attempt, scope, change).await?;
                (applied_index, KeyReply::Info(Box::new(view)))
            }
        };
        Ok((applied_index, Reply::Key(reply)))
    }

    /// Finds the queue of an agent, if the request names none.
    async fn fill_in_queue(&self, attempt: &'static str, scope: Scope, request: &mut KeyRequest) -> ApiResult<()> {
        let (of, read) = match request {
            KeyRequest::Info { of, read, .. } | KeyRequest::State { of, read, .. } => (of, *read),
            KeyRequest::Change(change) => (&mut change.of, ReadLevel::Linearizable),
            KeyRequest::List(_) => return Ok(()),
        };
        if !of.queue.is_empty() {
            return Ok(());
        }
        "default".clone_into(&mut of.queue);
        self.ledger.inspect(|ledger| ledger.token_limits(scope.principal).map(|limits| limits.fill_in(&mut of.queue)));
        let usual = known_as(attempt, of.clone())?;
        let reading = self.ledger.read(scope, attempt, read).await?;
        let mut queues = self.ledger.look(move || reading.queues_with(named(scope, &usual))).await?;
        if queues.len() > 1 {
            let message = format!("{attempt}: {}/{} is in several queues: {}", of.function, of.key, queues.join(", "));
            return Err(
                ErrorBody::new(ErrorCode::InvalidRequest, message).hint("Name one of them, with --queue or `queue`.")
            );
        }
        if let Some(only) = queues.pop() {
            of.queue = only;
        }
        Ok(())
    }

    async fn list_keys(&self, scope: Scope, attempt: &'static str, query: KeysQuery) -> IndexedResult<KeyPage> {
        let KeysQuery { queue, function, after, read } = query;
        let lengths = [("queue", &queue, QUEUE_BYTES_MAX), ("cursor", &after, PLACE_BYTES_MAX)];
        bounded(attempt, &lengths.map(|(what, text, max)| (what, text.as_ref().map_or(0, String::len), max)))?;
        let after = after.map(|after| names_in(attempt, &after)).transpose()?;
        let reading = self.ledger.read(scope, attempt, read).await?;
        let applied_index = reading.applied_index();
        let page = self.ledger.look_with(self, move |answers| {
            let is_wanted = |name: &key::FunctionKey<'_>| {
                queue.as_ref().is_none_or(|queue| queue == name.queue)
                    && function.as_ref().is_none_or(|function| function == name.function)
            };
            let after = after.as_ref().map(|after| named(scope, after));
            let (found, next) = reading.keys_after(after, KEYS_LISTED_MAX, is_wanted)?;
            let agents = found.into_iter().map(|(of, record)| answers.summarize(scope, of, &record)).collect();
            Ok(KeyPage { agents, next: next.as_ref().map(place_of) })
        });
        Ok((applied_index, page.await?))
    }

    async fn show_key(
        &self,
        scope: Scope,
        attempt: &'static str,
        of: FunctionKey,
        before: Option<JobId>,
        read: ReadLevel,
    ) -> IndexedResult<KeyView> {
        let of = known_as(attempt, of)?;
        let reading = self.ledger.read(scope, attempt, read).await?;
        let applied_index = reading.applied_index();
        let view = self.ledger.look_with(self, move |answers| {
            let record = reading.key(named(scope, &of))?.ok_or_else(|| unknown(attempt, &of))?;
            let newest = reading.keyed_calls(named(scope, &of), before, KEY_CALLS_SHOWN_MAX)?;
            let version = |number| Ok(reading.state(named(scope, &of), number)?.map(|state| shown(number, &state)));
            let versions: ApiResult<Vec<Option<StateVersion>>> = record.versions().rev().map(version).collect();
            let versions = versions?.into_iter().flatten().collect();
            let names = reading.names_of(newest.iter().filter_map(view::last_node))?;
            let newest = newest.iter().map(|record| list_row(&reading, record, &names)).collect();
            Ok(KeyView { agent: answers.summarize(scope, of, &record), newest, versions })
        });
        Ok((applied_index, view.await?))
    }

    async fn read_state(
        &self,
        scope: Scope,
        attempt: &'static str,
        of: FunctionKey,
        version: Option<u64>,
        read: ReadLevel,
    ) -> IndexedResult<StateView> {
        let of = known_as(attempt, of)?;
        let reading = self.ledger.read(scope, attempt, read).await?;
        let record = reading.key(named(scope, &of))?.ok_or_else(|| unknown(attempt, &of))?;
        let number = version.unwrap_or(record.version);
        let state = reading.state(named(scope, &of), number)?;
        if state.is_none()
            && let Some(version) = version
        {
            let message = format!("{attempt}: there is no version {version} of this state");
            return Err(
                ErrorBody::new(ErrorCode::NotFound, message).hint("`quorla agent info` shows those that are kept.")
            );
        }
        let version = state.as_ref().map(|state| shown(number, state));
        let state = state.and_then(|state| state.state).map(Into::into);
        Ok((reading.applied_index(), StateView { version, state }))
    }

    async fn change_state(&self, attempt: &'static str, scope: Scope, change: ChangeState) -> IndexedResult<KeyView> {
        let ChangeState { request_id, of, to, idempotency_key: key, mut if_version } = change;
        let of = known_as(attempt, of)?;
        // A click in the console must not end the way back from an upgrade, so until then the node checks the version.
        if if_version.is_some() && self.ledger.inspect(Ledger::command_version) < CHANGES_AS_SEEN {
            let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
            let record = reading.key(named(scope, &of))?.ok_or_else(|| unknown(attempt, &of))?;
            record.check_version(if_version.take()).map_err(|refusal| refusal.to_error(attempt))?;
        }
        let FunctionKey { queue, function, key: name } = of.clone();
        let command = Command::ChangeState(command::ChangeState {
            request: scope.request(request_id, key),
            queue,
            function,
            key: name,
            change: to.map_or(StateChange::Reset, |to| StateChange::Rollback { to }),
            if_version,
        });
        let (applied_index, _) = self.ledger.write_visibly(attempt, &command).await?;
        match self.show_key(scope, attempt, of.clone(), None, ReadLevel::AtLeast(applied_index)).await {
            // The change has removed all records of the key.
            Err(error) if error.code == ErrorCode::NotFound => {
                let agent = self.summarize(scope, of, &KeyRecord::default());
                Ok((applied_index, KeyView { agent, newest: Vec::new(), versions: Vec::new() }))
            }
            shown => shown,
        }
    }

    fn summarize(&self, scope: Scope, of: FunctionKey, record: &KeyRecord) -> KeySummary {
        let running: Option<JobId> = self.ledger.inspect(|ledger| ledger.call_with_turn(named(scope, &of)));
        let FunctionKey { queue, function, key } = of;
        KeySummary {
            queue,
            function,
            key,
            running,
            calls: record.calls,
            state_bytes: record.state_bytes,
            changed_ms: (record.version > 0).then_some(record.changed_at.0),
        }
    }
}

/// Keys with their records, and the key after which the next page begins.
type KeysFound = (Vec<(FunctionKey, KeyRecord)>, Option<FunctionKey>);

impl Reading {
    /// The queue in `usual` if it has this agent, or else all that have it. It reads one key of each queue.
    fn queues_with(&self, usual: key::FunctionKey<'_>) -> ApiResult<Vec<String>> {
        if self.key(usual)?.is_some() {
            return Ok(vec![usual.queue.to_owned()]);
        }
        let mut found = Vec::new();
        let mut from = String::new();
        for _ in 0..LIST_RECORDS_MAX {
            let mut next = None;
            self.function_keys(Some(key::FunctionKey { queue: &from, ..usual }), |name, _| {
                next = Some(name.queue.to_owned());
                false
            })?;
            let Some(queue) = next else { break };
            // No name has a control character, so this comes after all keys of the queue, and before the next queue.
            from = format!("{queue}\u{1}");
            if self.key(key::FunctionKey { queue: &queue, ..usual })?.is_some() {
                found.push(queue);
            }
        }
        Ok(found)
    }

    /// The matching keys after the given one. Reads a bounded number, and returns where to continue.
    fn keys_after(
        &self,
        after: Option<key::FunctionKey<'_>>,
        max: usize,
        is_wanted: impl Fn(&key::FunctionKey<'_>) -> bool,
    ) -> ApiResult<KeysFound> {
        let mut found = Vec::new();
        let mut last = None;
        let is_cut = self.function_keys(after, |name, record| {
            last = Some(owned(&name));
            if is_wanted(&name) {
                found.push((owned(&name), record));
            }
            found.len() < max
        })?;
        Ok((found, last.filter(|_| is_cut)))
    }
}

fn named(scope: Scope, of: &FunctionKey) -> key::FunctionKey<'_> {
    key::FunctionKey { team: scope.team, queue: &of.queue, function: &of.function, key: &of.key }
}

fn owned(name: &key::FunctionKey<'_>) -> FunctionKey {
    FunctionKey { queue: name.queue.to_owned(), function: name.function.to_owned(), key: name.key.to_owned() }
}

/// Checks the key, and normalizes its queue name as for jobs.
fn known_as(attempt: &str, of: FunctionKey) -> ApiResult<FunctionKey> {
    bounded(attempt, &[("queue", of.queue.len(), QUEUE_BYTES_MAX), ("key", of.key.len(), KEY_BYTES_MAX)])?;
    if [&of.queue, &of.function, &of.key].into_iter().any(|name| name.contains('\0')) {
        return Err(unknown(attempt, &of));
    }
    Ok(FunctionKey { queue: text::name(&of.queue).to_owned(), ..of })
}

fn unknown(attempt: &str, of: &FunctionKey) -> ErrorBody {
    let FunctionKey { queue, function, key } = of;
    let message = format!("{attempt}: no call of {function} with the key {key:?} is known in the queue {queue}");
    ErrorBody::new(ErrorCode::NotFound, message).hint("`quorla agent list` shows functions with keys.")
}

fn shown(version: u64, record: &StateRecord) -> StateVersion {
    let StateRecord { at, from, state } = record;
    let bytes = state.as_ref().map(|state| u64::try_from(state.len()).expect("a length fits 64 bits"));
    let (job, by, rollback_to) = match from {
        StateSource::Call(job) => (Some(*job), None, None),
        StateSource::Reset(by) => (None, Some(by), None),
        StateSource::Rollback { by, to } => (None, Some(by), Some(*to)),
    };
    StateVersion {
        version,
        at_ms: at.0,
        bytes,
        job,
        by: by.map(|by| KeyId(by.0).to_string()),
        rollback_to,
        by_name: None,
    }
}

/// The cursor of a page that ends with this key.
fn place_of(of: &FunctionKey) -> String {
    let parts = [&of.queue, &of.function, &of.key];
    parts.map(|part| form_urlencoded::byte_serialize(part.as_bytes()).collect::<String>()).join("/")
}

fn names_in(attempt: &str, place: &str) -> ApiResult<FunctionKey> {
    let parts: Vec<String> = place.split('/').map(decoded).collect();
    match <[String; 3]>::try_from(parts) {
        Ok([queue, function, key]) => Ok(FunctionKey { queue, function, key }),
        Err(_) => Err(ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {place:?} is not a valid cursor"))
            .hint("Use `next` of the previous page.")),
    }
}

fn decoded(part: &str) -> String {
    let query = format!("={part}");
    form_urlencoded::parse(query.as_bytes()).next().map_or_default(|(_, value)| value.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_in_the_list_names_any_key() {
        for key in ["ann", "a/b c+d%&=", "Gr\u{f6}\u{df}e"] {
            let of = FunctionKey { queue: "a/b".to_owned(), function: "chat".to_owned(), key: key.to_owned() };
            assert_eq!(names_in("list agents", &place_of(&of)), Ok(of));
        }
        assert!(names_in("list agents", "ann").is_err());
    }
}
