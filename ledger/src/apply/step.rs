//! Steps: requested by a running job, stopped when it needs none any more, removed with it.
//!
//! A step is accepted once, however often its program begins again (I17). A job ends after its steps have ended (R35); who
//! ends many jobs touches none of those that requested them (R29).

use std::collections::BTreeSet;

use crate::{
    apply::{
        Outcome,
        after::check_waits_for_none,
        job::{NewJob, Placement, check_kind},
        request::{self, Digest, Seen},
        transaction::Transaction,
    },
    codec,
    command::{AwaitSteps, RequestStep},
    defect::Defect,
    ids::{JobId, NodeId},
    ledger::Records,
    limits::{STEP_DEPTH_MAX, STEPS_AWAITED_MAX, STEPS_MAX, STEPS_STOPPED_MAX},
    outcome::StopCause,
    record::{JobExtras, JobRecord, JobState, Stored},
    reply::{Refusal, Reply},
    spec::{
        Restart,
        check::{SpecFault, name},
    },
    step::{Requester, StepList, StepOf, StepRecord},
    tables,
    units::{Bytes, Millis},
};

/// Why a step was stopped, for its history.
const REQUESTER_ENDED: &str = "the job that requested it has ended";

/// What becomes of a step that was requested before.
enum Known {
    /// It stands: its job is the answer.
    Stands,
    /// It failed in an earlier attempt, or a retry changed it: it runs again.
    RunsAgain,
    /// The program has changed what it is to do.
    Differs,
}

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn request_step(&mut self, asked: RequestStep) -> Outcome {
        check(&asked)?;
        let RequestStep { request, requester, name, count, input, spec, seed, question } = asked;
        let digest = request::digest("step", &codec::encode(&(requester, &name, count, input)));
        if let Seen::Before(reply) = self.admit(&request, &digest)? {
            return Ok(reply);
        }
        let mut requester = self.requester(requester)?;
        if requester.restart() != Restart::OnFailure || requester.session().is_some() {
            return Err(Refusal::RequesterCannotHaveSteps);
        }
        let id = requester.step_list();
        let fresh = StepList { holder: requester.id, steps: 0, bytes: Bytes(0), expires: false };
        let list: StepList = self.read(&tables::step_list(id)).unwrap_or(fresh);
        let index = tables::step_number(id, &request::digest(&name, &count.to_le_bytes()));
        let number: Option<u32> = self.read(&index);
        let known: Option<StepRecord> = number.map(|number| self.step(id, number));
        match known.as_ref().map(|step| (step.job, self.judge(&requester, step, &input))) {
            Some((job, Known::Stands)) => {
                self.follow_requester(job, spec.demand.node);
                return Ok(Reply::Submitted { job });
            }
            Some((step, Known::Differs)) => return Err(Refusal::StepDiffers { step }),
            Some((_, Known::RunsAgain)) | None => {}
        }
        let former = known.map(|step| self.ended_job(step.job).expect("R34: a step is kept as long as its list"));
        let number = number.unwrap_or(list.steps);
        let depth = requester.step_of().map_or(0, |of| of.depth) + 1;
        if number >= STEPS_MAX {
            return Err(Refusal::StepsAreExhausted);
        }
        if depth > STEP_DEPTH_MAX {
            return Err(Refusal::StepIsTooDeep);
        }
        self.check_key_above(&requester, &spec)?;
        let step_of = Some(StepOf { job: requester.id, list: id, number, depth });
        let taken_over = former.as_ref().and_then(|former| former.extras.as_ref()?.list);
        let extras = Some(Box::new(JobExtras { step_of, list: taken_over, question, ..JobExtras::default() }));
        // R51: whoever holds the job's token acts for its submitter.
        let submitter = requester.principal;
        let retry_of = former.as_ref().map(|former| former.id);
        let new = NewJob { submitter, retry_of, extras, ..NewJob::new(&request, digest, spec, seed) };
        let reply = self.accept(new, Placement::AtOnce)?;
        let (mut list, is_new) = (list, former.is_none());
        list.steps = list.steps.max(number + 1);
        if let Some(former) = former {
            self.replace_step(&mut list, former, request.id);
        } else {
            self.put(index, number);
        }
        self.put(tables::step_list(id), list);
        let own = requester.extras.get_or_insert_default();
        own.list = Some(id);
        let (job, failed_attempts) = (request.id, own.failed_attempts);
        let record = StepRecord { name, count, input, job, requester: requester.id, failed_attempts };
        self.put(tables::step(id, number), record);
        // R43: an attempt that gets on is no longer one of a row that failed or was lost.
        if is_new {
            (requester.failures, requester.losses) = (0, 0);
        }
        self.save_job(requester);
        Ok(reply)
    }

    /// Stops some of the steps of a job that needs none any more. Steps of theirs follow by commands of their own.
    pub(crate) fn stop_steps(&mut self, requester: JobId) -> Outcome {
        let steps: Vec<JobId> = self.hot().steps.unstopped(requester).take(STEPS_STOPPED_MAX).collect();
        if steps.is_empty() {
            return Err(Refusal::ArrayIsNotStopping);
        }
        for &step in &steps {
            let mut record = self.live_job(step).expect("R5: an unstopped step is live");
            record.cancel_reason = Some(REQUESTER_ENDED.to_owned());
            self.call_off(record, StopCause::Cancel);
        }
        let more = self.hot().steps.unstopped(requester).next().is_some();
        Ok(Reply::TasksStopped { tasks: u32::try_from(steps.len()).expect("bounded above"), more })
    }

    /// Stops an attempt whose job waits. If the steps have ended meanwhile, it may go on: it has missed nothing (R38).
    pub(crate) fn await_steps(&mut self, awaited: &AwaitSteps) -> Outcome {
        check_awaited(awaited)?;
        let AwaitSteps { requester: Requester { job, fence }, steps } = awaited;
        let stops = |state: &JobState| matches!(state, JobState::Stopping { placed, cause: StopCause::Wait, .. } if placed.fence == *fence);
        if self.live_job(*job).is_some_and(|record| stops(&record.state)) {
            return Ok(Reply::StepsAwaited);
        }
        let mut record = self.requester(awaited.requester)?;
        let live: Vec<JobId> = steps.iter().copied().filter(|step| self.hot().steps.is_live(*job, *step)).collect();
        if let Some(step) = self.hot().find_deadlock(*job, &live, |job| self.holder_later(job)) {
            return Err(Refusal::StepWaitsForRequester { step });
        }
        let own = record.extras.as_mut().filter(|_| !live.is_empty()).ok_or(Refusal::StepsHaveEnded)?;
        own.awaited = live;
        self.call_off(record, StopCause::Wait);
        Ok(Reply::StepsAwaited)
    }

    /// What follows an attempt that was stopped for its job to wait.
    pub(crate) fn wait_or_continue(&self, record: &JobRecord) -> JobState {
        let (since, awaited) = (self.now(), record.extras.as_ref().map_or(&[][..], |steps| &steps.awaited));
        match self.hot().steps.any_lives(record.id, awaited) || self.hot().defect.is(Defect::WaitMissesEnd) {
            true => JobState::Waiting { since },
            false => JobState::Queued { since },
        }
    }

    /// Lets a job continue, or end, that waited for a step which has just ended.
    pub(crate) fn wake(&mut self, requester: JobId) {
        let is_due = self.hot().timers.contains(Millis(0), requester);
        if let Some(record) = is_due.then(|| self.live_job(requester)).flatten() {
            self.fire(record);
        }
    }

    /// The list that the retry of an ended job takes over, if it has one.
    pub(crate) fn list_to_take_over(&self, job: JobId) -> Result<Option<JobId>, Refusal> {
        let ended = self.ended_job(job).filter(|record| record.step_of().is_none());
        let Some(id) = ended.and_then(|record| record.extras?.list) else { return Ok(None) };
        let Some(list) = self.read::<StepList>(&tables::step_list(id)) else { return Ok(None) };
        match self.hot().jobs.contains_key(&list.holder) {
            // Some of its steps are gone, and would run again.
            _ if list.expires => Err(Refusal::JobIsUnknown),
            true => Err(Refusal::RetryIsLive { job: list.holder }),
            false => Ok(Some(id)),
        }
    }

    /// Gives the steps of an ended job to its retry, which is live.
    pub(crate) fn take_over(&mut self, id: JobId, holder: JobId) {
        let list: StepList = self.read(&tables::step_list(id)).expect("the caller looked");
        let meta = self.meta();
        meta.ended_bytes.0 -= list.bytes.0;
        meta.live_bytes.0 += list.bytes.0;
        self.put(tables::step_list(id), StepList { holder, ..list });
    }

    /// Counts a job that has ended, of which so many bytes are stored: a step with its requester, and any other job as one that
    /// retention removes (R34).
    pub(crate) fn count_ended(&mut self, record: &JobRecord, at: Millis, stored: Bytes) {
        let requested = self.steps_held_by(record).map_or(0, |(_, list)| list.bytes.0);
        let kept = record.kept_bytes.0 + requested;
        if let Some(of) = record.step_of() {
            let mut list: StepList =
                self.read(&tables::step_list(of.list)).expect("R34: a list is kept with its steps");
            list.bytes.0 += kept + stored.0;
            self.put(tables::step_list(of.list), list);
            self.meta().live_bytes.0 += stored.0;
            if self.hot().defect.is(Defect::StepExpiresAlone) {
                self.put_key(tables::ended_at(at, record.id));
            }
            return;
        }
        self.put_key(tables::ended_at(at, record.id));
        let meta = self.meta();
        meta.live_bytes.0 -= kept;
        meta.ended_jobs += 1;
        meta.ended_bytes.0 += kept + stored.0;
    }

    /// Removes an ended job and its steps, the last ones first. Returns how many jobs it removed of the `max` that it may; one with
    /// a key or a notification counts twice, because it has more records.
    pub(crate) fn forget_tree(&mut self, top: &JobRecord, max: usize) -> usize {
        if let Some((id, list)) = self.steps_held_by(top).filter(|(_, list)| max > 0 && !list.expires) {
            self.put(tables::step_list(id), StepList { expires: true, ..list });
        }
        let mut removed = 0;
        while removed < max {
            let Some((id, list, step)) = self.last_step_below(top) else {
                self.forget_job(top);
                return removed + 1 + usize::from(top.key().is_some() || top.notify().is_some());
            };
            let number = list.steps - 1;
            let StepRecord { name, count, .. } = self.step(id, number);
            self.delete(tables::step(id, number));
            self.delete(tables::step_number(id, &request::digest(&name, &count.to_le_bytes())));
            match number {
                0 => self.delete(tables::step_list(id)),
                steps => drop(self.put(tables::step_list(id), StepList { steps, ..list })),
            }
            self.forget_job(&step);
            removed += 1 + usize::from(step.key().is_some() || step.notify().is_some());
        }
        removed
    }

    /// The last step of the last step, and so on.
    fn last_step_below(&self, top: &JobRecord) -> Option<(JobId, StepList, JobRecord)> {
        let mut last: Option<(JobId, StepList, JobRecord)> = None;
        while let Some((id, list)) = self.steps_held_by(last.as_ref().map_or(top, |(_, _, step)| step)) {
            let step = self.step(id, list.steps - 1).job;
            last = Some((id, list, self.ended_job(step).expect("R35: a job ends after its steps")));
        }
        last
    }

    /// The list of steps that goes with a job.
    fn steps_held_by(&self, record: &JobRecord) -> Option<(JobId, StepList)> {
        let id = record.extras.as_ref()?.list?;
        let list: StepList = self.read(&tables::step_list(id))?;
        (list.holder == record.id).then_some((id, list))
    }

    fn step(&self, list: JobId, number: u32) -> StepRecord {
        self.read(&tables::step(list, number)).expect("R34: steps are numbered without a gap")
    }

    /// R39, R45: only the attempt that runs requests steps.
    fn requester(&self, asked: Requester) -> Result<JobRecord, Refusal> {
        if !asked.job.is_plain() {
            return Err(Refusal::TaskHasNoSteps);
        }
        let running = self.live_job(asked.job).filter(|record| match &record.state {
            JobState::Running(placed) => placed.fence == asked.fence,
            JobState::Stopping { placed, .. } if self.hot().defect.is(Defect::StepOfStoppedJob) => {
                placed.fence == asked.fence
            }
            _ => false,
        });
        running.ok_or(Refusal::AttemptIsStale)
    }

    /// A step that needs the files of one node follows its requester to another one, if it does not run yet.
    fn follow_requester(&mut self, step: JobId, node: Option<NodeId>) {
        let queued = self.live_job(step).filter(|record| matches!(record.state, JobState::Queued { .. }));
        if let Some(mut record) = queued.filter(|record| record.demand.node.is_some() && record.demand.node != node) {
            record.demand.node = node;
            self.save_job(record);
        }
    }

    fn judge(&self, requester: &JobRecord, step: &StepRecord, input: &Digest) -> Known {
        let failed_attempts = requester.extras.as_ref().map_or(0, |steps| steps.failed_attempts);
        let (is_retry, is_same) = (step.requester != requester.id, step.input == *input);
        let is_earlier = is_retry || step.failed_attempts != failed_attempts;
        let has_failed = || {
            let ended = self.ended_job(step.job);
            ended.is_some_and(|record| {
                let may_run = record.restart() != Restart::Never || record.attempts_made == 0;
                may_run && !matches!(record.state, JobState::Succeeded { .. })
            })
        };
        match is_earlier && (has_failed() || is_retry && !is_same) {
            true => Known::RunsAgain,
            false if is_same => Known::Stands,
            false => Known::Differs,
        }
    }

    /// Takes the job that did a step before out of the tree. It stays as one that ended by itself.
    fn replace_step(&mut self, list: &mut StepList, mut former: JobRecord, by: JobId) {
        let stored = Bytes::of(&codec::encode(&Stored::V1(&former))).0 + former.kept_bytes.0;
        if let Some((id, own)) = self.steps_held_by(&former) {
            list.bytes.0 -= own.bytes.0;
            self.put(tables::step_list(id), StepList { holder: by, ..own });
        }
        list.bytes.0 -= stored;
        // A question stays one, which nobody can retry. Calls are counted by their key until they are removed.
        former.extras =
            former.extras.filter(|extras| extras.question.is_some() || extras.key.is_some()).map(|mut extras| {
                (extras.step_of, extras.list) = (None, None);
                extras
            });
        let bytes = self.put(tables::ended(former.id), &former).0 + former.kept_bytes.0;
        let at = former.state.ended_at().expect("the caller looked");
        self.put_key(tables::ended_at(at, former.id));
        let meta = self.meta();
        meta.live_bytes.0 -= stored;
        meta.ended_jobs += 1;
        meta.ended_bytes.0 += bytes;
    }
}

/// Everything about a request for a step that needs no state.
pub(crate) fn check(asked: &RequestStep) -> Result<(), Refusal> {
    request::check_key(&asked.request)?;
    check_kind(asked.request.id.is_plain())?;
    name(&asked.name).map_err(Refusal::SpecIsInvalid)?;
    asked.question.as_ref().map_or(Ok(()), |question| question.check())?;
    check_waits_for_none(&asked.spec)?;
    if asked.spec.tty.is_some() {
        return Err(Refusal::SpecIsInvalid(SpecFault::TtyIsInvalid));
    }
    asked.spec.check().map_err(Refusal::SpecIsInvalid)
}

/// The same of a wait. Each step counts once.
pub(crate) fn check_awaited(awaited: &AwaitSteps) -> Result<(), Refusal> {
    let steps: BTreeSet<&JobId> = awaited.steps.iter().collect();
    let fits = awaited.steps.len() <= STEPS_AWAITED_MAX && steps.len() == awaited.steps.len();
    if fits { Ok(()) } else { Err(Refusal::CommandIsTooLarge) }
}
