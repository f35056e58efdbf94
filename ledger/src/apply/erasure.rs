//! Begins erasures, does the steps that the leader has planned for them, and records which nodes have scrubbed (R131).
//!
//! Apply can't scan, so it trusts the leader with what belongs to an erasure. It checks that the erasure is open, and its team.

use quorla_api::limits::DELETED_JOBS_MAX;

use crate::{
    apply::{
        Outcome,
        request::{self, DedupResult},
        transaction::Transaction,
    },
    cost::{SumKey, SumRecord},
    defect::Defect,
    erasure::{
        BATCHES_NAMED_MAX, BeginErasure, CANCEL_REASON, ErasureCommand, ErasureRecord, ErasureStep, REMOVING_MAX,
        SUMS_MERGED_MAX, Subject, Tombstone, WAITS_NAMED_MAX,
    },
    files::{EXPIRED_SETS_MAX, FilesDigest, SetRecord, SetTeams},
    ids::{JobId, NodeId, NodeKey, TeamId},
    key::{self, FunctionKey, Message},
    ledger::Records,
    limits::{EXPIRED_JOBS_MAX, EXPIRED_KEPT_MAX, EXPIRED_RECORDS_MAX, Limit},
    notification::PendingNotification,
    outcome::StopCause,
    record::{JobRecord, NodeRecord},
    reply::{Refusal, Reply},
    spec::check::{SpecFault, within},
    tables,
    units::{Millis, to_u64},
};

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn dispatch_erasure(&mut self, command: ErasureCommand) -> Outcome {
        check(&command)?;
        match command {
            ErasureCommand::Begin(begin) => self.begin_erasure(begin),
            ErasureCommand::Advance(id, step) => {
                let record = self.read::<ErasureRecord>(&tables::erasure(id));
                let record = record.filter(|record| record.removed.is_none()).ok_or(Refusal::ExpiryIsStale)?;
                self.is_erasing = true;
                let outcome = self.advance_erasure(record, step);
                self.is_erasing = false;
                outcome
            }
            ErasureCommand::NoteScrub { node, round } => self.note_scrub(node, round),
            ErasureCommand::Expire { erasures, tombstones } => {
                let open = |id: &JobId| self.exists(&tables::erasure_subject(*id));
                if erasures.iter().any(open) {
                    return Err(Refusal::ExpiryIsStale);
                }
                erasures.into_iter().for_each(|id| self.delete(tables::erasure(id)));
                tombstones.iter().for_each(|digest| self.delete(tables::tombstone(digest)));
                Ok(Reply::Recorded)
            }
        }
    }

    /// I2: lets the idempotency keys of erased calls outlast the record of their key, which names the customer. These are at most
    /// [`crate::limits::MESSAGES_KEPT`] records for each key, on top of the bound of R8.
    pub(super) fn bury_messages(&mut self, name: FunctionKey<'_>, messages: &[Message]) {
        if !self.is_erasing || self.hot().defect.is(Defect::ErasureForgetsMessages) {
            return;
        }
        for &message in messages {
            self.put_uncounted(tombstone_key(name, &message.key), Tombstone { message, at: self.now() });
        }
    }

    /// The erased call that had this idempotency key.
    pub(super) fn buried_message(&self, name: FunctionKey<'_>, key: &[u8; 16]) -> Option<Message> {
        self.has_erased().then(|| self.read::<Tombstone>(&tombstone_key(name, key)))?.map(|buried| buried.message)
    }

    /// A pending notification has a copy of its job, and outlasts a job that merely expires.
    pub(super) fn erase_notification(&mut self, job: JobId) {
        if let Some(pending) =
            self.is_erasing.then(|| self.read::<PendingNotification>(&tables::notification(job))).flatten()
        {
            self.hot_mut().notifications.remove(&pending);
            self.delete_uncounted(tables::notification(job));
        }
    }

    /// R132: a new member gets the log or a snapshot of a leader that may not have scrubbed yet.
    pub(super) fn forget_scrub(&mut self, node: &NodeKey) {
        if let Some(known) = self.hot().nodes.by_key(node).filter(|known| known.record.scrubbed > 0) {
            let record = NodeRecord { scrubbed: 0, ..known.record.clone() };
            self.save_node(record);
        }
    }

    fn begin_erasure(&mut self, begin: BeginErasure) -> Outcome {
        let BeginErasure { request, asked, subject, counts, archive_batches } = begin;
        if let DedupResult::Repeated(reply) = self.admit(&request, &asked)? {
            return Ok(reply);
        }
        if self.meta().erasures.removing >= REMOVING_MAX {
            return Err(Refusal::ErasuresAreExhausted);
        }
        let id = request.id;
        let record = ErasureRecord {
            id,
            team: request.team,
            by: request.principal,
            began_at: self.now(),
            counts,
            archive_batches,
            waits_for: Vec::new(),
            removed: None,
        };
        self.put(tables::erasure(id), record);
        self.put(tables::erasure_subject(id), subject);
        self.meta().erasures.removing += 1;
        let reply = Reply::ErasureBegun(id);
        self.remember(&request, asked, &reply);
        Ok(reply)
    }

    fn advance_erasure(&mut self, record: ErasureRecord, step: ErasureStep) -> Outcome {
        let team = record.team;
        match step {
            ErasureStep::Cancel(job) => self.cancel_for_erasure(team, job)?,
            ErasureStep::Wait(waits_for) => {
                self.put(tables::erasure(record.id), ErasureRecord { waits_for, ..record });
            }
            ErasureStep::ReleaseSets { seen, sets } => {
                sets.into_iter().for_each(|set| self.release_set(team, seen, set));
            }
            ErasureStep::MergeSums(sums) => {
                sums.into_iter().filter(|sum| sum.team == team).for_each(|sum| self.merge_sum(sum));
            }
            ErasureStep::RemoveJobs(jobs) if jobs.iter().any(|job| self.is_foreign(team, *job)) => {
                return Err(Refusal::JobIsUnknown);
            }
            ErasureStep::RemoveJobs(jobs) => {
                return match jobs[..] {
                    [array] if array.is_array() => self.expire_array(array),
                    _ => self.expire_jobs(&jobs),
                };
            }
            ErasureStep::RemoveState { queue, function, key } => {
                let name = FunctionKey { team, queue: &queue, function: &function, key: &key };
                let known = self.key_record(name).filter(|known| known.calls == 0).ok_or(Refusal::ExpiryIsStale)?;
                self.forget_states(name, known);
            }
            ErasureStep::RemoveName(name) => {
                let key = Some(tables::files_name(team, &name)).filter(|key| self.exists(key));
                self.forget_files_name(team, key.ok_or(Refusal::ExpiryIsStale)?);
            }
            // R74
            ErasureStep::RemoveSets { .. } if self.files_head().is_held(self.now()) => {
                return Err(Refusal::ExpiryIsStale);
            }
            ErasureStep::RemoveSets { seen, sets } => drop(self.expire_sets(seen, &sets)),
            ErasureStep::EraseEvents(numbers) => numbers.into_iter().for_each(|number| self.erase_event(team, number)),
            ErasureStep::Finish => {
                let now = self.now();
                let erasures = &mut self.meta().erasures;
                erasures.removing -= 1;
                erasures.round += 1;
                let removed = Some((now, erasures.round));
                self.delete(tables::erasure_subject(record.id));
                self.put(tables::erasure(record.id), ErasureRecord { removed, waits_for: Vec::new(), ..record });
            }
        }
        Ok(Reply::Recorded)
    }

    /// R61: a second cancel would stop the job's clean-up, so a repetition of this step changes nothing.
    fn cancel_for_erasure(&mut self, team: TeamId, job: JobId) -> Result<(), Refusal> {
        let reason = Some(CANCEL_REASON.to_owned());
        if !self.hot().is_live(job) || self.is_foreign(team, job) {
            return Ok(());
        }
        if job.is_array() {
            return self.cancel_array(job, reason);
        }
        if let Some(record) = self.live_job(job).filter(|record| !record.is_ending()) {
            self.stop_job(JobRecord { cancel_reason: reason, ..record }, StopCause::Cancel);
        }
        Ok(())
    }

    fn release_set(&mut self, team: TeamId, seen: u64, digest: FilesDigest) {
        // R76: another team may have uploaded the same content for a job that it is about to submit.
        let teams = self.read::<SetTeams>(&tables::set_teams(digest));
        let is_shared = teams.is_some_and(|set| set.teams.iter().any(|other| *other != team));
        let set = self.read::<SetRecord>(&tables::file_set(digest));
        if let Some(set) = set.filter(|set| set.stamp <= seen && !is_shared) {
            self.put(tables::file_set(digest), SetRecord { offered_at: Millis(0), ..set });
        }
    }

    fn merge_sum(&mut self, own: SumKey) {
        let Some(sum) = self.read::<SumRecord>(&tables::cost_sum(own)) else { return };
        self.delete(tables::cost_sum(own));
        let key = tables::cost_sum(SumKey { value: [0; 16], ..own });
        let mut shared: SumRecord = self.read(&key).unwrap_or_default();
        shared.cost += sum.cost;
        shared.tally = shared.tally.plus(sum.tally);
        self.put(key, shared);
    }

    fn note_scrub(&mut self, node: NodeId, round: u64) -> Outcome {
        let record = self.node(node)?.record.clone();
        let scrubbed = round.min(self.meta().erasures.round).max(record.scrubbed);
        self.save_node(NodeRecord { scrubbed, ..record });
        let nodes = self.hot().nodes.iter().filter(|node| !node.record.is_worker());
        let of_all = nodes.map(|node| node.record.scrubbed).min().unwrap_or(0);
        let erasures = &mut self.meta().erasures;
        erasures.scrubbed = erasures.scrubbed.max(of_all);
        Ok(Reply::Recorded)
    }
}

fn tombstone_key(name: FunctionKey<'_>, key: &[u8; 16]) -> tables::Key {
    tables::tombstone(&request::digest("tombstone", &[tables::function_key(name).as_slice(), key].concat()))
}

/// The checks that need no state.
pub(crate) fn check(command: &ErasureCommand) -> Result<(), Refusal> {
    let (count, max) = match command {
        ErasureCommand::Begin(begin) => {
            request::check_key(&begin.request)?;
            check_subject(&begin.subject)?;
            (begin.archive_batches.len(), BATCHES_NAMED_MAX)
        }
        ErasureCommand::Advance(_, ErasureStep::Wait(jobs)) => (jobs.len(), WAITS_NAMED_MAX),
        ErasureCommand::Advance(_, ErasureStep::ReleaseSets { sets, .. } | ErasureStep::RemoveSets { sets, .. }) => {
            (sets.len(), EXPIRED_SETS_MAX)
        }
        ErasureCommand::Advance(_, ErasureStep::MergeSums(sums)) => (sums.len(), SUMS_MERGED_MAX),
        ErasureCommand::Advance(_, ErasureStep::RemoveJobs(jobs)) => (jobs.len(), EXPIRED_JOBS_MAX),
        ErasureCommand::Advance(_, ErasureStep::EraseEvents(numbers)) => (numbers.len(), EXPIRED_KEPT_MAX),
        ErasureCommand::Expire { erasures, tombstones } => (erasures.len() + tombstones.len(), EXPIRED_RECORDS_MAX),
        ErasureCommand::Advance(..) | ErasureCommand::NoteScrub { .. } => return Ok(()),
    };
    if count <= max { Ok(()) } else { Err(Refusal::CommandIsTooLarge) }
}

/// Checks the bounds of a subject.
///
/// # Errors
/// The refusal that an erasure of it would get.
pub fn check_subject(subject: &Subject) -> Result<(), Refusal> {
    let checked = match subject {
        Subject::Jobs(jobs) if jobs.len() > DELETED_JOBS_MAX => return Err(Refusal::CommandIsTooLarge),
        Subject::Jobs(_) => Ok(()),
        Subject::Customer { label: None, key: None, .. } => {
            Err(SpecFault::Invalid("it names neither a label nor a key".to_owned()))
        }
        Subject::Customer { label, key, .. } => {
            let longest = label.as_ref().map_or(0, |(name, value)| name.len().max(value.len()));
            within(Limit::LabelBytes, to_u64(longest)).and_then(|()| key.as_deref().map_or(Ok(()), key::check))
        }
    };
    checked.map_err(Refusal::SpecIsInvalid)
}
