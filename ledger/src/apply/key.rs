//! Runs jobs with the same key in turn, and stores the state that functions keep for their keys: `ChangeState`.

use crate::{
    apply::{
        Outcome,
        request::{self, DedupResult, Digest},
        transaction::Transaction,
    },
    codec,
    command::{ChangeState, Request, StateChange},
    hot::{
        HotStage,
        keys::{name_of, name_of_workspace},
    },
    ids::{JobId, TeamId},
    key::{FunctionKey, KeyRecord, Message, StateRecord, StateSource},
    ledger::Records,
    limits::{MESSAGES_KEPT, STATE_BYTES_MAX, STATE_VERSIONS_KEPT},
    outcome::{AttemptEnd, Exit, Tails},
    queues::QueueName,
    record::JobRecord,
    reply::{Refusal, Reply},
    spec::JobSpec,
    tables,
    units::to_u64,
};

/// Bytes of one message in the record of a key. They count like a state.
const MESSAGE_BYTES: u64 = 52;

impl<R: Records> Transaction<'_, R> {
    /// Gives a new job the turn of its key, if no other job has it or waits for it.
    pub(crate) fn begin_turn_if_free(&self, record: &mut JobRecord) {
        let is_free = record.key_name().is_some_and(|key| self.hot().keys.is_free(&key));
        if is_free {
            record.set_turn(true);
        }
    }

    /// Gives a job the turn of its key. The job joins the end of the line, so that different keys alternate (R47).
    pub(crate) fn begin_turn(&mut self, mut record: JobRecord) {
        self.meta().order += 1;
        record.order = self.meta().order;
        record.set_turn(true);
        self.save_job(record);
    }

    /// Gives the turn of a key to the next job, if no job has it.
    pub(crate) fn pass_turn(&mut self, key: &str) {
        if let Some(next) = self.hot().keys.next(key) {
            let record = self.live_job(next).expect("R5: a job that waits for its turn is live");
            self.begin_turn(record);
        }
    }

    /// R48: a step can't wait for a key that one of its ancestors holds.
    pub(crate) fn check_key_above(&self, requester: &JobRecord, spec: &JobSpec) -> Result<(), Refusal> {
        let key = match (&spec.program.options.workspace, &spec.key) {
            (Some(name), _) => name_of_workspace(spec.team(), name),
            (None, Some(key)) => name_of(QueueName { team: spec.team(), name: &self.queue_with_defaults(spec) }, key),
            (None, None) => return Ok(()),
        };
        let Some(holder) = self.hot().keys.holder(&key) else { return Ok(()) };
        let mut above = Some(requester.id);
        while let Some(job) = above {
            if job == holder {
                return Err(Refusal::KeyIsHeldAbove { job });
            }
            above = self.live_job(job).and_then(|record| record.parent());
        }
        Ok(())
    }

    /// The holder of the key that a job will need once its delay or backoff has ended.
    pub(crate) fn holder_later(&self, job: JobId) -> Option<JobId> {
        let is_held_up = matches!(self.hot().jobs.get(&job)?.stage, HotStage::Delayed | HotStage::Held);
        let record = is_held_up.then(|| self.live_job(job)).flatten()?;
        record.key().filter(|key| !key.has_turn)?;
        self.hot().keys.holder(&record.key_name()?)
    }

    /// The answer to an earlier call with this idempotency key, if its request record has expired.
    pub(crate) fn known_message(
        &self,
        request: &Request,
        spec: &JobSpec,
        digest: &Digest,
    ) -> Result<DedupResult, Refusal> {
        let name = spec.demand.function().zip(spec.key.as_deref());
        let Some(((function, key), wanted)) = name.zip(request::stored_key(request)) else {
            return Ok(DedupResult::New);
        };
        let name = FunctionKey { team: spec.team(), queue: &spec.queue, function, key };
        let kept = self.key_record(name).unwrap_or_default().messages.into_iter().find(|message| message.key == wanted);
        match kept.or_else(|| self.buried_message(name, &wanted)) {
            None => Ok(DedupResult::New),
            Some(message) if message.digest != *digest => Err(Refusal::KeyConflicts { first: message.job }),
            Some(message) => Ok(DedupResult::Repeated(Reply::Submitted { job: message.job })),
        }
    }

    /// Counts a call of a function with a key.
    pub(crate) fn note_call(&mut self, record: &JobRecord, request: &Request, digest: Digest) {
        let Some(name) = record.function_key() else { return };
        let mut known = self.key_record(name).unwrap_or_default();
        known.calls += 1;
        if let Some(key) = request::stored_key(request) {
            if known.messages.len() == MESSAGES_KEPT {
                known.messages.remove(0);
            } else {
                self.count_state(name.team, MESSAGE_BYTES, u64::saturating_add);
            }
            known.messages.push(Message { job: record.id, key, digest });
        }
        self.put(tables::function_key(name), known);
        self.put_key(tables::keyed_call(name, record.id));
    }

    /// The reverse, when the call is removed.
    pub(crate) fn forget_call(&mut self, record: &JobRecord) {
        let Some(name) = record.function_key() else { return };
        let mut known = self.key_record(name).expect("R5: a kept call is counted");
        known.calls -= 1;
        self.save_key(name, known);
        self.delete(tables::keyed_call(name, record.id));
    }

    /// Checks the new state in the end of an attempt. Result and state share one bound (R49).
    pub(crate) fn judge_state(&mut self, record: &JobRecord, end: &mut AttemptEnd, tails: &Tails) -> Option<Vec<u8>> {
        let state = end.state.take()?;
        record.function_key().filter(|_| end.exit == Exit::Code(0))?;
        let bytes = state.len() + tails.stdout.bytes.len();
        let bytes_max = self.value_bytes_max();
        let message = if bytes > bytes_max {
            format!("its result and state are {bytes} bytes together, and at most {bytes_max} are kept")
        } else if self.meta().state_bytes.0 > STATE_BYTES_MAX {
            let gib = STATE_BYTES_MAX >> 30;
            format!("the states of all keys take {gib} GiB, which is the most: remove some with `quorla agent reset`")
        } else if !self.has_room_for_state(record.team()) {
            "the states of its team take all that one team may have: remove some with `quorla agent reset`".to_owned()
        } else {
            return Some(state);
        };
        end.exit = Exit::OutputFailed { message };
        None
    }

    /// Stores a function's new state, together with the call that set it.
    pub(crate) fn keep_state(&mut self, record: &JobRecord, state: Vec<u8>) {
        let Some(name) = record.function_key() else { return };
        let known = self.key_record(name).expect("R5: a live call is counted");
        self.put_state(name, known, StateSource::Call(record.id), Some(state));
    }

    pub(crate) fn change_state(&mut self, change: ChangeState) -> Outcome {
        let ChangeState { request, queue, function, key, change, if_version } = change;
        let digest = request::digest("state", &codec::encode(&(&queue, &function, &key, change)));
        if let DedupResult::Repeated(reply) = self.admit(&request, &digest)? {
            return Ok(reply);
        }
        let name = FunctionKey { team: request.team, queue: &queue, function: &function, key: &key };
        let known = self.key_record(name).ok_or(Refusal::StateIsUnknown)?;
        known.check_version(if_version)?;
        let source = match change {
            StateChange::Reset => StateSource::Reset(request.principal),
            StateChange::Rollback { to } => StateSource::Rollback { by: request.principal, to },
        };
        let state = match change {
            StateChange::Reset => None,
            StateChange::Rollback { to } => {
                self.read::<StateRecord>(&tables::state(name, to)).ok_or(Refusal::StateIsUnknown)?.state
            }
        };
        if let Some(job) = self.call_under_way(name) {
            return Err(Refusal::StateIsInUse { job });
        }
        if state.is_none() && known.state_bytes.is_none() {
            // The state is empty already, so this reset removes the earlier versions too.
            self.forget_states(name, known);
        } else {
            self.put_state(name, known, source, state);
        }
        self.remember(&request, digest, &Reply::StateChanged);
        Ok(Reply::StateChanged)
    }

    /// A call that has started and not ended.
    fn call_under_way(&self, name: FunctionKey<'_>) -> Option<JobId> {
        let holder = self.live_job(self.hot().keys.holder(&name_of(name.queue_name(), name.key))?)?;
        let has_started = holder.attempts_made > 0 && holder.function_key() == Some(name);
        has_started.then_some(holder.id)
    }

    pub(crate) fn key_record(&self, name: FunctionKey<'_>) -> Option<KeyRecord> {
        self.read(&tables::function_key(name))
    }

    /// Stores the record of a key, or removes it if it is empty.
    fn save_key(&mut self, name: FunctionKey<'_>, record: KeyRecord) {
        match record.calls == 0 && record.version_bytes.is_empty() {
            true => {
                let messages = to_u64(record.messages.len());
                self.count_state(name.team, messages * MESSAGE_BYTES, u64::saturating_sub);
                self.bury_messages(name, &record.messages);
                self.delete(tables::function_key(name));
            }
            false => drop(self.put(tables::function_key(name), record)),
        }
    }

    fn put_state(&mut self, name: FunctionKey<'_>, mut known: KeyRecord, from: StateSource, state: Option<Vec<u8>>) {
        while known.version_bytes.len() >= STATE_VERSIONS_KEPT {
            self.forget_oldest_state(name, &mut known);
        }
        known.version += 1;
        known.changed_at = self.now();
        known.state_bytes = state.as_ref().map(|state| to_u64(state.len()));
        let stored = self.put(tables::state(name, known.version), StateRecord { at: known.changed_at, from, state });
        self.count_state(name.team, stored.0, u64::saturating_add);
        known.version_bytes.push(stored);
        self.put(tables::function_key(name), known);
    }

    pub(crate) fn forget_states(&mut self, name: FunctionKey<'_>, mut known: KeyRecord) {
        while !known.version_bytes.is_empty() {
            self.forget_oldest_state(name, &mut known);
        }
        self.save_key(name, known);
    }

    fn forget_oldest_state(&mut self, name: FunctionKey<'_>, known: &mut KeyRecord) {
        self.delete(tables::state(name, *known.versions().start()));
        self.count_state(name.team, known.version_bytes.remove(0).0, u64::saturating_sub);
    }

    /// Adds bytes to the states of the cluster and of a team, or subtracts them.
    fn count_state(&mut self, team: TeamId, bytes: u64, apply: fn(u64, u64) -> u64) {
        let meta = self.meta();
        meta.state_bytes.0 = apply(meta.state_bytes.0, bytes);
        self.count_for_team(team, |tally| tally.state_bytes = apply(tally.state_bytes, bytes));
    }

    fn has_room_for_state(&mut self, team: TeamId) -> bool {
        let all = self.meta().state_bytes.0;
        let own = || self.hot().teams.part_of(team, all, |tally| tally.state_bytes);
        self.hot().check_part("bytes of states", all, STATE_BYTES_MAX, own).is_ok()
    }
}
