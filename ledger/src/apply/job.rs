//! Accepts and cancels jobs: `Submit`, `Cancel`.

use std::{borrow::Cow, mem::replace};

use quorla_api::JobWorkspace;

use crate::{
    apply::{
        Outcome,
        promise::NewWork,
        request::{self, DedupResult},
        transaction::Transaction,
    },
    codec,
    command::{Request, Submit},
    debounce::Replacing,
    defect::Defect,
    event::Event,
    hot::quotas::LiveUsage,
    ids::{JobId, Principal, TeamId},
    key::JobKey,
    ledger::Records,
    limits::{LIVE_BYTES_MAX, LIVE_JOBS_MAX, Limit, RESERVED_LABEL_PREFIX},
    outcome::StopCause,
    record::{JobExtras, JobRecord, JobState, Stored},
    reply::{Refusal, Reply},
    spec::{JobSpec, Restart, check::within},
    tables,
    units::{Bytes, Millis, to_u64},
};

/// The limits on live jobs and on their bytes that apply to new steps.
const ROOM_OF_STEPS: (usize, u64) = (LIVE_JOBS_MAX + LIVE_JOBS_MAX / 10, LIVE_BYTES_MAX + LIVE_BYTES_MAX / 10);

/// The parameters of a new job.
pub(crate) struct NewJob<'a> {
    pub(crate) request: &'a Request,
    /// The owner of the job. A step has the owner of its requester.
    pub(crate) submitter: Principal,
    pub(crate) digest: request::Digest,
    pub(crate) spec: JobSpec,
    /// The specification as it is stored.
    pub(crate) bytes: Vec<u8>,
    pub(crate) seed: u64,
    pub(crate) retry_of: Option<JobId>,
    pub(crate) extras: Option<Box<JobExtras>>,
}

/// When a new job is assigned to a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum AssignTiming {
    /// In this command, if no waiting job could use that slot.
    AtOnce,
    /// Later. Starting a job can touch many records, too many for a command that accepts several jobs (R8).
    ByPlanner,
}

impl<'a> NewJob<'a> {
    /// A job that belongs to the request's principal, and is neither a retry nor a step.
    pub(crate) fn new(request: &'a Request, digest: request::Digest, spec: JobSpec, seed: u64) -> Self {
        let bytes = codec::encode(&Stored::V1(&spec));
        Self { request, submitter: request.principal, digest, spec, bytes, seed, retry_of: None, extras: None }
    }
}

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn submit(&mut self, submit: Submit) -> Outcome {
        let Submit { request, mut spec, seed } = submit;
        check_kind(request.id.is_plain())?;
        spec.check().map_err(Refusal::SpecIsInvalid)?;
        let bytes = codec::encode(&Stored::V1(&spec));
        let digest = match spec.as_digested() {
            Cow::Borrowed(_) => self.submit_digest(&bytes, seed),
            Cow::Owned(covered) => self.submit_digest(&codec::encode(&Stored::V1(covered)), seed),
        };
        if let DedupResult::Repeated(reply) = self.admit(&request, &digest)? {
            return Ok(reply);
        }
        // R10: the digest is that of the request, so a change of the defaults is no conflict.
        self.give_defaults(&mut spec);
        if let DedupResult::Repeated(reply) = self.known_message(&request, &spec, &digest)? {
            return Ok(reply);
        }
        if let Some(job) = self.equal_job(&spec) {
            // R10: a repetition gets this job too, even after its end.
            let reply = Reply::Submitted { job };
            self.remember(&request, digest, &reply);
            return Ok(reply);
        }
        self.check_after(&spec)?;
        self.check_room_for_workspace(request.team, &spec)?;
        self.check_files_for_workspace(request.team, &spec)?;
        let submitter = request.principal;
        let request = &request;
        self.accept(
            NewJob { request, submitter, digest, spec, bytes, seed, retry_of: None, extras: None },
            AssignTiming::AtOnce,
        )
    }

    pub(crate) fn cancel(&mut self, request: &Request, job: JobId, reason: Option<String>) -> Outcome {
        check_reason(reason.as_deref())?;
        let digest = request::digest("cancel", &codec::encode(&(job, &reason)));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            return Ok(reply);
        }
        if job.is_array() {
            self.cancel_array(job, reason)?;
        } else {
            let live = self.live_job(job).or_else(|| self.waiting_task(job)).or_else(|| self.live_continuation(job));
            let Some(mut record) = live else {
                let ended = self.ended_job(job).ok_or(Refusal::JobIsUnknown)?;
                // R62: that is how a person says that a failed undo needs no retry.
                if !self.unlist_undo(&ended) {
                    return Err(Refusal::JobHasEnded(ended.state));
                }
                self.remember(request, digest, &Reply::Cancelled);
                return Ok(Reply::Cancelled);
            };
            record.cancel_reason = reason;
            self.cancel_next(&record);
            self.stop_job(record, StopCause::Cancel);
        }
        self.remember(request, digest, &Reply::Cancelled);
        Ok(Reply::Cancelled)
    }

    /// Ends a waiting job, or stops the attempt of a running one. A job that is already stopping keeps its first cause,
    /// unless that cause ends only the attempt.
    pub(crate) fn stop_job(&mut self, mut record: JobRecord, cause: StopCause) {
        let since = self.now();
        let is_counted = self.count_stop(&mut record, cause);
        match record.state {
            JobState::Running(placed)
            | JobState::Stopping {
                placed,
                cause: StopCause::AttemptTimeout | StopCause::Drain | StopCause::Wait,
                ..
            } => {
                record.state = JobState::Stopping { placed, cause, since };
                self.emit(Event::AttemptStopping { job: record.id, fence: placed.fence, cause });
            }
            JobState::Stopping { .. } | JobState::Closing { .. } if is_counted => {}
            JobState::Stopping { .. } | JobState::Closing { .. } => return,
            JobState::RunningSteps { .. } if record.run().is_some() => {
                let run = record.run_mut().expect("checked above");
                run.stops_all = run.stop.is_some();
                run.stop.get_or_insert(cause);
                run.advance_at = Some(since);
                self.stop_clean_up_of_run(run);
            }
            _ => record.end_waiting(cause, since),
        }
        self.save_job(record);
    }

    pub(crate) fn accept(&mut self, new: NewJob<'_>, placement: AssignTiming) -> Outcome {
        let NewJob { request, submitter, digest, mut spec, mut bytes, seed, retry_of, extras } = new;
        let is_moved = replace(&mut spec.demand.team, request.team) != request.team;
        let has_process = extras.as_ref().is_none_or(|extras| extras.has_process());
        let new_parts = self.take_new_parts(&mut spec)?;
        let is_changed = is_moved | !new_parts.is_empty() | self.give_defaults(&mut spec);
        let extras = self.with_unique_digest(&mut spec, extras);
        if is_changed | (has_process && self.follow_team_rules(&mut spec)?) {
            bytes = codec::encode(&Stored::V1(&spec));
        }
        let replacing = Replacing::of(&spec, extras.as_deref()).filter(|_| retry_of.is_none());
        let job = request.id;
        let is_step = spec.is_step_of_run() || extras.as_deref().is_some_and(JobExtras::is_under_way);
        let shared_bytes = spec.shared_input.as_ref().map_or(0, |shared| u64::from(shared.bytes));
        let size = Bytes(Bytes::of(&bytes).0 + shared_bytes);
        self.check_room(job, &spec, size, is_step)?;
        if !is_step && !extras.as_deref().is_some_and(JobExtras::is_automatic) {
            self.check_promise(NewWork::job(request.team, &spec))?;
        }
        self.check_room_of_team(request.team, LiveUsage { jobs: 1, bytes: size.0 }, is_step)?;
        let is_counted = self.check_quota(submitter, LiveUsage { jobs: 1, bytes: size.0 }, is_step)?;
        // Only after the checks, which callers may have made with the same size.
        if self.pin_files(&mut spec) {
            bytes = codec::encode(&Stored::V1(&spec));
        }
        let size = Bytes(Bytes::of(&bytes).0 + shared_bytes);
        self.hold_parts(&spec, &new_parts);
        let session = spec.tty.as_ref().map(|tty| self.hot().new_session(tty, submitter));
        self.keep_named_jobs(job, request.team, spec.named_jobs());
        let cache = self.cache_of_new_job(&spec, extras.as_deref(), retry_of.is_some());
        let fair = self.hot().first_turn(&spec);
        let mut record = JobRecord::fresh(request, spec, extras, seed, self.now());
        record.set_fair_turn(fair);
        if self.hot().defect.is(Defect::AbilityForgotten) {
            record.demand.constraints.retain(|constraint| !constraint.label.starts_with(RESERVED_LABEL_PREFIX));
        }
        record.principal = submitter;
        record.retry_of = retry_of;
        if is_counted {
            record.extras.get_or_insert_default().is_counted = true;
        }
        if session.is_some() {
            record.extras.get_or_insert_default().session = session;
        }
        // Runs and questions have no result of their own, and a clean-up step runs for its side effects.
        if cache.is_some() && record.run().is_none() && record.question().is_none() && record.clean_up().is_none() {
            record.extras.get_or_insert_default().cache = cache.map(Box::new);
        }
        self.pin_step(&mut record);
        record.kept_bytes = size;
        self.meta().live_bytes.0 += size.0;
        self.meta().order += 1;
        record.order = self.meta().order;
        record.first_event = self.emit(Event::JobSubmitted(job));
        self.put_bytes(tables::spec(job), &bytes);
        self.note_call(&record, request, digest);
        self.list_run(&record);
        self.link_retry(retry_of, job);
        if let Some(replacing) = replacing {
            self.replace_earlier(&mut record, replacing);
        }
        self.start_or_queue(record, placement);
        let reply = Reply::Submitted { job };
        self.remember(request, digest, &reply);
        Ok(reply)
    }

    /// Steps are still accepted when new jobs are not, because they let other jobs end (R44).
    pub(crate) fn check_room(&self, job: JobId, spec: &JobSpec, bytes: Bytes, is_step: bool) -> Result<(), Refusal> {
        assert!(!self.hot().jobs.contains_key(&job), "R10: an id is remembered, or beyond the horizon");
        self.check_delay(spec)?;
        let (jobs_max, bytes_max) = if is_step { ROOM_OF_STEPS } else { (LIVE_JOBS_MAX, LIVE_BYTES_MAX) };
        if self.hot().jobs.len() >= jobs_max || self.live_bytes().0 + bytes.0 > bytes_max {
            return Err(Refusal::LedgerIsFull);
        }
        self.hot().admit_lines(spec.team(), &[spec])
    }

    /// Whether there is room for all these jobs, which take at most so many bytes together.
    pub(crate) fn check_room_for_all(&self, team: TeamId, specs: &[&JobSpec], bytes: u64) -> Result<(), Refusal> {
        specs.iter().try_for_each(|spec| self.check_delay(spec))?;
        if self.hot().jobs.len() + specs.len() > LIVE_JOBS_MAX || self.live_bytes().0 + bytes > LIVE_BYTES_MAX {
            return Err(Refusal::LedgerIsFull);
        }
        self.check_room_of_team(team, LiveUsage { jobs: to_u64(specs.len()), bytes }, false)?;
        self.hot().admit_lines(team, specs)
    }

    /// The same for a step and its undo.
    pub(super) fn check_room_for_steps(&self, requester: &JobRecord, specs: &[&JobSpec]) -> Result<(), Refusal> {
        specs.iter().try_for_each(|spec| self.check_delay(spec))?;
        let bytes = specs.iter().map(|spec| Bytes::of(&codec::encode(&Stored::V1(spec))).0).sum();
        self.check_room_for_ended(Bytes(bytes))?;
        if self.hot().jobs.len() + specs.len() > ROOM_OF_STEPS.0 {
            return Err(Refusal::LedgerIsFull);
        }
        let added = LiveUsage { jobs: to_u64(specs.len()), bytes };
        self.check_quota(requester.principal, added, true)?;
        self.check_room_of_team(requester.team(), added, true)?;
        specs.iter().try_for_each(|spec| self.check_team_rules(spec))?;
        self.hot().admit_lines(requester.team(), specs)
    }

    /// Ended steps count as live bytes until their job has ended.
    pub(super) fn check_room_for_ended(&self, bytes: Bytes) -> Result<(), Refusal> {
        if self.live_bytes().0 + bytes.0 > ROOM_OF_STEPS.1 { Err(Refusal::LedgerIsFull) } else { Ok(()) }
    }

    fn check_delay(&self, spec: &JobSpec) -> Result<(), Refusal> {
        let delay = spec.not_before_ms.map_or(Millis(0), |until| Millis(until).since(self.now()));
        within(Limit::SpanMs, delay.0).map_err(Refusal::SpecIsInvalid)
    }

    pub(super) fn start_or_queue(&mut self, mut record: JobRecord, placement: AssignTiming) {
        if record.is_held_for_end() {
            // R61
            record.state = JobState::Blocked { since: self.now() };
            return self.save_job(record);
        }
        if record.needs_consent() {
            // R63
            record.state = record.unsettled(self.now());
            return self.save_job(record);
        }
        if record.question().is_some() {
            record.state = JobState::Asked { since: self.now() };
            self.notify_of_question(&mut record);
            return self.save_job(record);
        }
        if record.updated_service().is_some() {
            record.state = JobState::RunningSteps { since: self.now() };
            return self.save_job(record);
        }
        let Some(mut record) = self.pass_dependencies(record) else { return };
        if matches!(record.state, JobState::Delayed { .. }) {
            return self.save_job(record);
        }
        if record.paused.is_none() {
            self.begin_turn_if_free(&mut record);
        }
        let forgotten = self.hot().defect.is(Defect::PausedQueueStarts);
        let may_start = forgotten || !self.hot().queues.is_held(record.queue_name());
        let may_start = may_start
            && placement == AssignTiming::AtOnce
            && record.paused.is_none()
            && record.replaced_by().is_none()
            && !record.waits_for_turn()
            && !record.awaits_cache()
            && !self.has_rate(record.queue_name())
            && self.group_has_room(record.queue_name(), record.fair_turn().unwrap_or_default().group);
        match may_start.then(|| self.fast_path(&record.placement_request())).flatten() {
            Some(node) => {
                self.start_or_ask(record, node);
            }
            None => {
                record.state = JobState::Queued { since: self.now() };
                self.emit(Event::JobQueued(record.id));
                self.save_job(record);
            }
        }
    }

    fn submit_digest(&self, canonical: &[u8], seed: u64) -> request::Digest {
        let digest = request::digest("submit", canonical);
        if !self.hot().defect.is(Defect::DigestWithJitter) {
            return digest;
        }
        request::digest("submit", &[digest.as_slice(), &seed.to_le_bytes()].concat())
    }
}

/// Whether an id is of the kind that the request is about.
pub(crate) const fn check_kind(fits: bool) -> Result<(), Refusal> {
    if fits { Ok(()) } else { Err(Refusal::IdIsOfAnotherKind) }
}

/// Checks the reason given with a cancellation.
pub(crate) fn check_reason(reason: Option<&str>) -> Result<(), Refusal> {
    within(Limit::ReasonBytes, to_u64(reason.map_or(0, str::len))).map_err(Refusal::SpecIsInvalid)
}

impl JobSpec {
    pub(super) fn is_step_of_run(&self) -> bool {
        self.origin.as_ref().is_some_and(|origin| origin.run.is_some())
    }
}

impl JobRecord {
    pub(super) fn fresh(
        request: &Request,
        spec: JobSpec,
        mut extras: Option<Box<JobExtras>>,
        seed: u64,
        now: Millis,
    ) -> Self {
        if spec.restart != Restart::OnFailure {
            extras.get_or_insert_default().restart = spec.restart;
        }
        if let Some(role) = spec.trial_role() {
            extras.get_or_insert_default().trial = Some(role);
        }
        if let Some(name) = spec.key_or_workspace().cloned() {
            extras.get_or_insert_default().key = Some(JobKey { name, has_turn: false });
        }
        if let Some(name) = spec.program.options.workspace {
            extras.get_or_insert_default().workspace = Some(Box::new(JobWorkspace { name, start: None, saved: None }));
        }
        if request.trace.is_some() {
            extras.get_or_insert_default().trace = request.trace;
        }
        if !spec.after.is_empty() {
            extras.get_or_insert_default().after = spec.after;
        }
        if spec.origin.is_some() || spec.notify.is_some() || spec.notify_options.is_some() {
            let extras = extras.get_or_insert_default();
            extras.origin = spec.origin;
            extras.notify = spec.notify;
            extras.notify_options = spec.notify_options;
        }
        let state = match spec.not_before_ms.map(Millis) {
            Some(until) if until > now => JobState::Delayed { until },
            _ => JobState::Queued { since: now },
        };
        Self {
            id: request.id,
            principal: request.principal,
            name: spec.name,
            queue: spec.queue,
            priority: spec.priority,
            order: 0,
            demand: spec.demand,
            retry: spec.retry,
            timeouts: spec.timeouts,
            seed,
            submitted_at: now,
            first_event: 0,
            retry_of: None,
            state,
            attempts: Vec::new(),
            attempts_made: 0,
            failures: 0,
            losses: 0,
            overtaken: 0,
            reserved: None,
            cancel_reason: None,
            kept_bytes: Bytes(0),
            paused: None,
            extras,
        }
    }
}
