//! Ends attempts. Each end is recorded once, under its fence, and only then is the slot free (I3, R11, R18).

use std::collections::BTreeSet;

use crate::{
    apply::{Outcome, limit::AttemptVerdict, transaction::Transaction},
    codec,
    command::EndAttempt,
    defect::Defect,
    event::Event,
    ids::{Fence, JobId, NodeId},
    ledger::Records,
    limits::{LOSSES_OF_SUSPECT, LOST_ATTEMPTS_MAX, Limit, PROGRESS_PERMILLE_MAX, SERVICE_PAUSE_MIN, SERVICE_STEADY},
    outcome::{AttemptEnd, Deadline, Exit, Failure, Progress, RetryAdvice, StartFailure, StopCause, Tail, Tails},
    record::{Course, JobRecord, JobState, Stored},
    reply::{Refusal, Reply},
    spec::{Restart, RetryPolicy},
    step::LOCAL,
    tables,
    units::{Bytes, Millis, to_u64},
    version::{CODES_AS_REPORTED, SUSPECTS},
};

/// The most bytes of the message in an exit.
const MESSAGE_BYTES_MAX: usize = 256;
/// By how much the pause grows after each attempt whose files could not be fetched.
const FILES_PAUSE_MS: u64 = 2_000;

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn end_attempt(&mut self, report: EndAttempt) -> Outcome {
        let EndAttempt { job, fence, end, mut tails, refill, asked } = report;
        let Some(mut record) = self.live_job(job) else {
            return self.ended_job(job).map_or(Err(Refusal::JobIsUnknown), |ended| ended.recorded(fence));
        };
        let Some(placed) = record.state.placed().copied() else {
            return record.recorded(fence);
        };
        // I3, I4: only the current attempt's completion counts.
        if placed.fence != fence && !self.hot().defect.is(Defect::FenceCheckOff) {
            return record.recorded(fence);
        }
        let mut end = end.bounded();
        if let Some((progress, attempt)) = end.progress.take().zip(record.attempts.last_mut()) {
            attempt.progress = Some(progress.bounded());
        }
        self.judge_saved(record.team(), &mut end);
        self.keep_workspace(&mut record, &mut end);
        let state = self.judge_state(&record, &mut end, &tails);
        let counts = record.stop_cause().is_none_or(|cause| cause == StopCause::Drain && !asked);
        if end.continues && end.exit == Exit::Code(0) && counts {
            self.accept_continuation(&mut record, &mut end, &mut tails);
        }
        self.keep_tails(&mut record, placed.fence, tails);
        let at = self.now();
        let exit = end.exit.clone();
        let requester = record.step_of().map(|of| of.job);
        let key = record.key_name();
        if self.has_rate(record.queue_name()) {
            let limits = self.hot_mut().queues.note_end(record.queue_name(), at).expect("it has a rate");
            self.put(tables::queue_limits(record.team(), &record.queue), limits);
        }
        // A drain's deadline passed while the report of this end was in flight, so the attempt's own outcome counts.
        let crossed = !asked && exit != Exit::GivenUp;
        let stopped = record.stop_cause().filter(|cause| *cause != StopCause::Drain || !crossed);
        let is_moved = exit == Exit::GivenUp && self.is_from_leaving_worker(&record, placed.node);
        let stopped = stopped.or(is_moved.then_some(StopCause::Drain));
        record.close_attempt(Course::Ended { at, end, stopped });
        let verdict = record.verdict(stopped, &exit);
        // R235: a change that fails in a trial must not stop the other jobs of the queue.
        let counted = if record.trial_of().is_some() { AttemptVerdict::Unknown } else { verdict };
        self.count_end(record.queue_name(), placed.fence, counted);
        if verdict == AttemptVerdict::Fails {
            self.recount_failures(&mut record, placed.fence);
        }
        self.emit(Event::AttemptEnded { job, fence });
        self.follow(record, stopped, exit, state);
        // Only here is the requester woken at once. A command that ends many attempts leaves that to timers (R29).
        requester.into_iter().for_each(|requester| self.wake(requester));
        self.release_some(job);
        key.into_iter().for_each(|key| self.pass_turn(&key));
        let next = refill.then(|| self.refill(placed.node)).flatten();
        Ok(Reply::AttemptEnded { next })
    }

    /// Whether the job was given up by a worker that is shutting down. That moves the job, as a drain does. A worker
    /// that died gives nothing back: its attempts are lost with its epoch. A job may itself be the reason why workers
    /// leave, so one attempt in sixteen still counts.
    fn is_from_leaving_worker(&self, record: &JobRecord, place: NodeId) -> bool {
        let place = self.hot().nodes.by_id(place).map(|place| &place.record);
        let leaves = place.is_some_and(|place| place.is_worker() && place.retiring);
        leaves && !record.attempts_made.is_multiple_of(LOST_ATTEMPTS_MAX)
    }

    /// Ends every attempt of an epoch that is over, except those that outlive it (R85); their jobs are queued again
    /// with their old rank.
    pub(crate) fn lose_attempts(&mut self, node: NodeId, spared: &BTreeSet<Fence>) {
        let held = &self.hot().nodes.by_id(node).expect("the caller looked").held;
        let lost: Vec<JobId> = held.iter().filter(|(fence, _)| !spared.contains(fence)).map(|(_, job)| *job).collect();
        lost.into_iter().for_each(|job| self.lose_attempt(job));
    }

    pub(crate) fn lose_attempt(&mut self, job: JobId) {
        let mut record = self.live_job(job).expect("R5: a job that holds a place lives");
        let fence = record.place().fence;
        record.close_attempt(Course::Lost { at: self.now() });
        self.emit(Event::AttemptLost { job, fence });
        let stopped = record.stop_cause();
        self.follow(record, stopped, Exit::GivenUp, None);
    }

    /// Decides the next state of a job whose attempt just ended, by itself or because it was stopped. `state` is the
    /// function's new state, which is stored if the job has succeeded.
    fn follow(&mut self, mut record: JobRecord, stopped: Option<StopCause>, exit: Exit, state: Option<Vec<u8>>) {
        let now = self.now();
        let codes =
            if self.replays_before(CODES_AS_REPORTED) { ExitCodeRule::OfPrograms } else { ExitCodeRule::Reported };
        let is_lost = exit == Exit::GivenUp;
        let is_unknown = is_lost || stopped.is_some();
        let loses_node = stopped.map_or(is_lost, |cause| cause == StopCause::Drain);
        record.forget_old_failures(now);
        record.state = match stopped {
            _ if record.instance().is_some() => JobRecord::end_of_instance(now, stopped, exit),
            Some(StopCause::Cancel) => JobState::Cancelled { at: now },
            Some(StopCause::JobTimeout) => JobState::DeadlineExceeded { at: now, deadline: Deadline::Job },
            _ if is_unknown && record.restart() == Restart::Never && !self.hot().defect.is(Defect::NeverRunsAgain) => {
                record.unsettled(now)
            }
            // Its caller was connected to that node, and will send another request.
            _ if loses_node && record.demand.is_model_request() => {
                JobState::Failed { at: now, failure: Failure::Attempt(Exit::GivenUp) }
            }
            _ if loses_node && record.session().is_some_and(|session| !session.resumes) => {
                JobState::Failed { at: now, failure: Failure::SessionLost }
            }
            // Drains and lost nodes are handled below, as for other jobs.
            Some(StopCause::AttemptTimeout) if record.restart() == Restart::Always => record.after_service(now, exit),
            None if record.restart() == Restart::Always && !is_lost => record.after_service(now, exit),
            Some(StopCause::AttemptTimeout) => {
                let retryable = codes == ExitCodeRule::OfPrograms || names(&record.retry, TIMED_OUT);
                record.after_failure(
                    now,
                    retryable,
                    JobState::DeadlineExceeded { at: now, deadline: Deadline::Attempt },
                )
            }
            Some(StopCause::Drain) if self.hot().defect.is(Defect::DrainCostsAttempt) => {
                record.after_exit(now, exit, codes)
            }
            // Neither a failure nor a loss: operators may move a job any number of times. Exit code 0 is no success
            // either, because a process that is asked to stop may exit with 0 before its work is done.
            Some(StopCause::Drain) => JobState::Queued { since: now },
            Some(StopCause::Wait) => self.wait_or_continue(&record),
            None if exit == Exit::OutOfMemory && self.hot().defect.is(Defect::MemoryKillIsALoss) => {
                record.after_loss(now)
            }
            None => record.after_exit(now, exit, codes),
        };
        // R107
        record.demand.is_suspect |= record.losses >= LOSSES_OF_SUSPECT
            && is_lost
            && record.demand.calls_function()
            && !self.replays_before(SUSPECTS);
        if record.called_off().is_some() && !record.state.is_ended() {
            // R62: it was only allowed to finish this attempt.
            record.state = JobState::Cancelled { at: now };
        }
        self.tell_of_next_attempt(&record);
        self.raise_if_restarting(&record);
        let is_kept =
            matches!(record.state, JobState::Succeeded { .. }) || self.hot().defect.is(Defect::StateOfCancelled);
        if let Some(state) = state.filter(|_| is_kept) {
            self.keep_state(&record, state);
        }
        if matches!(record.state, JobState::Succeeded { .. }) {
            self.keep_in_cache(&mut record);
        }
        if stopped.is_none() && is_lost && self.hot().defect.is(Defect::KeyPassesOnLoss) {
            record.set_turn(false);
        }
        self.save_job(record);
    }

    fn tell_of_next_attempt(&mut self, record: &JobRecord) {
        let event = match record.state {
            JobState::Queued { .. } => Event::JobQueued(record.id),
            JobState::BackingOff { until } => Event::JobBackedOff { job: record.id, until },
            _ => return,
        };
        self.emit(event);
    }

    pub(super) fn keep_tails(&mut self, record: &mut JobRecord, fence: Fence, tails: Tails) {
        let failure = tails.failure.map(|failure| Box::new(failure.bounded()));
        let tail_bytes_max = usize::try_from(Limit::OutputTailBytes.max()).expect("a tail fits memory");
        let is_result = record.demand.calls_function() || fence == LOCAL;
        let stdout_bytes_max = if is_result { self.value_bytes_max() } else { tail_bytes_max };
        let stdout = tails.stdout.bounded(stdout_bytes_max);
        let tails = Tails { stdout, stderr: tails.stderr.bounded(tail_bytes_max), failure };
        let tails = self.within_budget(record.id, tails);
        if tails == Tails::default() {
            return;
        }
        let bytes = codec::encode(&Stored::V1(&tails));
        let size = Bytes::of(&bytes);
        record.kept_bytes.0 += size.0;
        self.meta().live_bytes.0 += size.0;
        self.count_tails(record.id, size);
        self.put_bytes(tables::tails(record.id, fence), &bytes);
    }

    /// Records the progress that a running attempt reports. Nothing depends on it, so it raises no event.
    pub(crate) fn note_progress(&mut self, job: JobId, fence: Fence, progress: Progress) -> Outcome {
        let mut record = self.live_job(job).ok_or(Refusal::AttemptIsStale)?;
        // I4: ignores reports from an attempt that was replaced.
        if record.state.placed().is_none_or(|placed| placed.fence != fence) {
            return Err(Refusal::AttemptIsStale);
        }
        let current = record.attempts.last_mut().expect("a placed job has an attempt");
        let progress = Some(progress.bounded());
        if current.progress != progress {
            current.progress = progress;
            self.save_job(record);
        }
        Ok(Reply::ProgressNoted)
    }
}

impl JobRecord {
    /// Why the job's attempt is being stopped, if it is.
    pub(crate) const fn stop_cause(&self) -> Option<StopCause> {
        match self.state {
            JobState::Stopping { cause, .. } => Some(cause),
            _ => None,
        }
    }

    /// The reply to a completion whose fence is not the current one.
    fn recorded(&self, fence: Fence) -> Outcome {
        let attempt = self.attempts.iter().find(|attempt| attempt.placed.fence == fence);
        match attempt.map(|attempt| &attempt.course) {
            Some(Course::Ended { .. }) => Ok(Reply::AlreadyRecorded),
            _ => Err(Refusal::AttemptIsStale),
        }
    }

    fn close_attempt(&mut self, course: Course) {
        let current = self.attempts.last_mut().expect("a placed job has an attempt");
        assert_eq!(Some(&current.placed), self.state.placed(), "the last attempt is the current one");
        current.course = course;
    }

    /// R112: only a failure that a retry could repair counts as one of the service behind the queue.
    fn verdict(&self, stopped: Option<StopCause>, exit: &Exit) -> AttemptVerdict {
        let could_retry = || allows(&self.retry, exit, ExitCodeRule::Reported) && self.advice() != RetryAdvice::Never;
        match (stopped, exit) {
            _ if self.instance().is_some() => AttemptVerdict::Unknown,
            (Some(StopCause::AttemptTimeout), _) => AttemptVerdict::Fails,
            (Some(_), _) | (None, Exit::GivenUp | Exit::NotStarted { cause: StartFailure::FilesAreAway, .. }) => {
                AttemptVerdict::Unknown
            }
            (None, Exit::Code(0)) => AttemptVerdict::Works,
            (None, _) if could_retry() => AttemptVerdict::Fails,
            (None, _) => AttemptVerdict::Unknown,
        }
    }

    fn after_exit(&mut self, now: Millis, exit: Exit, codes: ExitCodeRule) -> JobState {
        match exit {
            Exit::Code(0) => JobState::Succeeded { at: now },
            Exit::GivenUp => self.after_loss(now),
            // R70: the program has not run, so this is no failure, and `restart = never` allows another attempt.
            Exit::NotStarted { cause: StartFailure::FilesAreAway, .. } => {
                self.losses += 1;
                match self.losses >= LOST_ATTEMPTS_MAX {
                    true => JobState::Failed { at: now, failure: Failure::Attempt(exit) },
                    false => JobState::BackingOff { until: now.after(Millis(FILES_PAUSE_MS * u64::from(self.losses))) },
                }
            }
            exit => {
                let retryable = allows(&self.retry, &exit, codes);
                self.after_failure(now, retryable, JobState::Failed { at: now, failure: Failure::Attempt(exit) })
            }
        }
    }

    /// R43: resets the failures of a service that has run for long enough.
    fn forget_old_failures(&mut self, now: Millis) {
        let since = self.attempts.last().map_or(now, |attempt| attempt.placed.at);
        if self.restart() == Restart::Always && now.since(since) >= SERVICE_STEADY {
            (self.failures, self.losses) = (0, 0);
        }
    }

    /// A service restarts after any exit, unless it would repeat on every node or its function advises against it.
    fn after_service(&mut self, now: Millis, exit: Exit) -> JobState {
        let is_final = matches!(exit, Exit::NotStarted { cause: StartFailure::Limit | StartFailure::User, .. });
        self.failures = self.failures.saturating_add(1);
        if is_final || self.advice() == RetryAdvice::Never {
            return JobState::Failed { at: now, failure: Failure::Attempt(exit) };
        }
        JobState::BackingOff { until: now.after(self.backoff().max(SERVICE_PAUSE_MIN)) }
    }

    fn after_loss(&mut self, now: Millis) -> JobState {
        self.losses += 1;
        if self.losses >= LOST_ATTEMPTS_MAX && !self.id.is_plain() {
            // Its next timer ends it, because losing a node may touch only one record per task (R8).
            return JobState::BackingOff { until: now };
        }
        if self.losses >= LOST_ATTEMPTS_MAX {
            return JobState::Failed { at: now, failure: Failure::LostTooOften };
        }
        JobState::Queued { since: now }
    }

    fn after_failure(&mut self, now: Millis, retryable: bool, last: JobState) -> JobState {
        self.failures += 1;
        if let Some(steps) = &mut self.extras {
            steps.failed_attempts += 1;
        }
        if !retryable || self.advice() == RetryAdvice::Never || self.failures >= self.retry.attempts_max {
            return last;
        }
        self.pause_before_next(now)
    }

    /// The function's advice about retrying, if its last attempt ended by itself.
    fn advice(&self) -> RetryAdvice {
        match self.attempts.last().map(|attempt| &attempt.course) {
            Some(Course::Ended { end, stopped: None, .. }) => end.advice,
            _ => RetryAdvice::ByPolicy,
        }
    }

    fn pause_before_next(&self, now: Millis) -> JobState {
        let until = now.after(self.backoff());
        if until > now { JobState::BackingOff { until } } else { JobState::Queued { since: now } }
    }

    /// The backoff after the latest failure. Jitter comes from the submission's random bits, so that it is the same on
    /// every replica.
    fn backoff(&self) -> Millis {
        if let RetryAdvice::After(pause) = self.advice() {
            return pause.min(Millis(Limit::SpanMs.max()));
        }
        let pause = self.retry.backoff.pause_ms(self.failures);
        let width = u128::from(pause) * u128::from(self.retry.jitter_percent) / 100;
        let draw = u128::from(split_mix(self.seed.wrapping_add(u64::from(self.failures))));
        let jittered = u128::from(pause) - width + draw % (2 * width + 1);
        Millis(u64::try_from(jittered).expect("at most twice a bounded span"))
    }
}

/// Whether a policy retries an attempt that ended like this.
fn allows(policy: &RetryPolicy, exit: &Exit, codes: ExitCodeRule) -> bool {
    match exit {
        // A retry does not help if the node can't enforce a limit, or does not know the user.
        Exit::NotStarted { cause: StartFailure::Limit | StartFailure::User, .. } => false,
        exit if codes == ExitCodeRule::Reported => names(policy, reported(exit)),
        Exit::Code(code) => names(policy, *code),
        _ => policy.retryable_exit_codes.is_empty(),
    }
}

/// Whether a policy retries this exit code. An empty list retries every code.
fn names(policy: &RetryPolicy, code: u8) -> bool {
    policy.retryable_exit_codes.is_empty() || policy.retryable_exit_codes.contains(&code)
}

/// What a policy's exit codes are compared with.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ExitCodeRule {
    /// The code that `quorla job run` would end with.
    Reported,
    /// Only the exit code of a program that ended by itself, as before [`CODES_AS_REPORTED`].
    OfPrograms,
}

/// Exit code of a timeout, as in `timeout(1)`.
const TIMED_OUT: u8 = 124;
/// Exit code of a failure that has no code of its own.
const FAILED: u8 = 125;

/// The exit code that clients report for an attempt that ended this way. It follows the conventions of shells.
const fn reported(exit: &Exit) -> u8 {
    match exit {
        Exit::Code(code) => *code,
        Exit::Signal(signal) => signal.saturating_add(128),
        // Both are killed with SIGKILL.
        Exit::OutOfMemory | Exit::DirectoryFull { .. } => 137,
        Exit::NotStarted { cause: StartFailure::NotFound, .. } => 127,
        Exit::NotStarted { .. } => 126,
        Exit::Idle => TIMED_OUT,
        Exit::GivenUp | Exit::OutputFailed { .. } | Exit::SaveFailed { .. } => FAILED,
    }
}

impl AttemptEnd {
    /// Truncates an agent's report to its bounds. It is never refused, because the slot must be freed.
    fn bounded(mut self) -> Self {
        self.cached_from = None;
        self.network.iter_mut().for_each(|used| used.bound());
        if let Exit::NotStarted { message, .. }
        | Exit::OutputFailed { message }
        | Exit::DirectoryFull { message }
        | Exit::SaveFailed { message } = &mut self.exit
        {
            message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
        }
        self
    }
}

impl Tail {
    /// Keeps at most the last `bytes_max` bytes.
    fn bounded(mut self, bytes_max: usize) -> Self {
        let over = self.bytes.len().saturating_sub(bytes_max);
        self.bytes.drain(..over);
        self.dropped = Bytes(self.dropped.0.saturating_add(to_u64(over)));
        self
    }
}

impl Progress {
    /// Truncates the message, like all reports from agents, so that a long message does not lose the whole report.
    fn bounded(mut self) -> Self {
        let max = usize::try_from(Limit::ReasonBytes.max()).expect("a word fits memory");
        self.message.truncate(self.message.floor_char_boundary(max));
        self.permille = self.permille.map(|permille| permille.min(PROGRESS_PERMILLE_MAX));
        self
    }
}

/// SplitMix64 (Steele, Lea, Flood: "Fast splittable pseudorandom number generators", OOPSLA 2014).
const fn split_mix(seed: u64) -> u64 {
    let mut bits = seed.wrapping_add(0x9e37_79b9_7f4a_7c15);
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}
