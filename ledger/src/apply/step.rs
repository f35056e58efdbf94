//! Steps: a running job requests them, they are stopped when it no longer needs them, and they are removed with it.
//!
//! A step is accepted once, however often its program restarts (I17). A job ends after its steps have ended (R35). A
//! command that ends many jobs touches none of their requesters (R29).

mod clean_up;
mod consent;
mod local;
mod order;
mod request;
mod undo;

use std::collections::BTreeSet;

pub(crate) use self::{order::check_order, request::check};
use crate::{
    apply::{Outcome, request::digest, transaction::Transaction},
    codec,
    command::{AwaitSteps, ReplaySteps, RequestStep, StepKind, StepTerms},
    defect::Defect,
    hot::steps::Chore,
    ids::{Fence, JobId, NodeId},
    ledger::Records,
    limits::{STEPS_AWAITED_MAX, STEPS_MAX, STEPS_STOPPED_MAX},
    outcome::StopCause,
    record::{JobExtras, JobRecord, JobState, Stored},
    reply::{Refusal, Reply},
    spec::check::SpecFault,
    step::{Reopening, Requester, StepList, StepRecord},
    tables,
    units::{Bytes, Millis},
    version::{CLEAN_UP, EFFECTS_UNDONE, SEEN_IS_FINAL, SKIPS_ARE_NO_PROGRESS},
};

/// Why a step was stopped, for its history.
const REQUESTER_ENDED: &str = "the job that requested it has ended";
const CANCELLED_TWICE: &str = "the job that requested it was cancelled a second time";
/// Steps that the end of a failed attempt reads to find a skipped one (R8). They are spread over the list, so a program that
/// skips more steps in each attempt is found in a long list too.
const STEPS_SAMPLED_MAX: u32 = 128;

impl<R: Records> Transaction<'_, R> {
    /// Stops some steps of a job that no longer needs them, or else advances its clean-up. Later commands stop the
    /// steps of those steps.
    pub(crate) fn stop_steps(&mut self, requester: JobId) -> Outcome {
        let chore = self.hot().steps.chore(requester, self.hot().defect).ok_or(Refusal::ArrayIsNotStopping)?;
        let steps: Vec<JobId> = self.hot().steps.to_be_stopped(requester, chore).take(STEPS_STOPPED_MAX).collect();
        for &step in &steps {
            let record = self.live_job(step).expect("R5: an unstopped step is live");
            match chore {
                Chore::StopAll => self.stop_wholly(record, CANCELLED_TWICE),
                Chore::Stop | Chore::CleanUp => self.stop_step_for(record, REQUESTER_ENDED),
            }
        }
        let changed = if chore == Chore::CleanUp { self.advance_clean_up(requester) } else { steps.len() };
        let more = self.hot().steps.chore(requester, self.hot().defect).is_some();
        Ok(Reply::TasksStopped { tasks: u32::try_from(changed).expect("bounded above"), more })
    }

    /// Stops a step whose result its job no longer wants.
    fn stop_step_for(&mut self, step: JobRecord, reason: &str) {
        self.call_off(step, reason, false);
    }

    fn call_off(&mut self, step: JobRecord, reason: &str, is_replaced: bool) {
        if !step.needs_no_steps()
            && let Some(step) =
                self.let_finish(JobRecord { cancel_reason: Some(reason.to_owned()), ..step }, is_replaced)
        {
            self.stop_job(step, StopCause::Cancel);
        }
    }

    /// Notes that an attempt has fetched the recorded steps, or which of them it has not used.
    pub(crate) fn replay_steps(&mut self, replay: ReplaySteps) -> Outcome {
        check_replay(&replay)?;
        let requester = self.requester(replay.requester)?;
        let mut list = self.list_of(&requester);
        let notes = list.notes_of(replay.requester.fence);
        if replay.unused.is_some() == notes.unused.is_some() {
            notes.unused = replay.unused.or_else(|| Some(Vec::new()));
            if list.steps > 0 {
                self.put(tables::step_list(requester.step_list()), list);
            }
        }
        Ok(Reply::Recorded)
    }

    /// R43: counts all failures of a job again if its failed attempt has skipped a recorded step. Such a program may request
    /// other steps in each attempt, as an agent does whose prompt changes, and would be retried without end.
    pub(crate) fn recount_failures(&self, record: &mut JobRecord, fence: Fence) {
        let all = record.extras.as_ref().map_or(0, |extras| extras.failed_attempts - extras.budget_waits);
        if record.failures < all && !self.replays_before(SKIPS_ARE_NO_PROGRESS) && self.has_skipped_step(record, fence)
        {
            record.failures = all;
        }
    }

    /// Whether the attempt has left out a step, and has reached a later one. So an attempt that fails early has skipped none.
    fn has_skipped_step(&self, record: &JobRecord, fence: Fence) -> bool {
        let list = self.list_of(record);
        let is_left_out = |number: u32| {
            let step = self.step(record.step_list(), number);
            let is_stop = quorla_api::is_stop(&step.name) && !self.replays_before(SEEN_IS_FINAL);
            let marks = step.marks.as_ref().filter(|marks| !marks.is_clean_up && !is_stop)?;
            // An attempt that times out reports no unused steps, but it must request each one that has no fingerprint.
            Some(list.is_left_out(number, &step, fence) || (marks.fingerprint.is_none() && marks.fence != fence))
        };
        let stride = usize::try_from(list.steps.div_ceil(STEPS_SAMPLED_MAX).max(1)).expect("steps are bounded");
        let mut last_first = (0..list.steps).rev().step_by(stride).filter_map(is_left_out);
        let has_reached_one = last_first.any(|is_left_out| !is_left_out);
        has_reached_one && last_first.any(|is_left_out| is_left_out)
    }

    /// Stops an attempt so that its job can wait for steps. If the steps have ended meanwhile, the attempt may
    /// continue, because it has missed nothing (R38).
    pub(crate) fn await_steps(&mut self, awaited: &AwaitSteps) -> Outcome {
        check_awaited(awaited)?;
        let AwaitSteps { requester: Requester { job, fence }, steps, any } = awaited;
        let stops = |state: &JobState| matches!(state, JobState::Stopping { placed, cause: StopCause::Wait, .. } if placed.fence == *fence);
        if self.live_job(*job).is_some_and(|record| stops(&record.state)) {
            return Ok(Reply::StepsAwaited);
        }
        let mut record = self.requester(awaited.requester)?;
        let live: Vec<JobId> = steps.iter().copied().filter(|step| self.hot().steps.is_live(*job, *step)).collect();
        if let Some(step) = live.iter().find(|step| self.hot().steps.is_held(*job, **step)) {
            let why = format!("the step {step} runs when this job has ended, so the job can't wait for it");
            return Err(Refusal::SpecIsInvalid(SpecFault::Invalid(why)));
        }
        if *any && live.len() < steps.len() {
            return Err(Refusal::StepsHaveEnded);
        }
        let counts_closing = !self.replays_before(CLEAN_UP);
        if let Some(step) = self.hot().find_deadlock(*job, &live, counts_closing, |job| self.holder_later(job)) {
            return Err(Refusal::StepWaitsForRequester { step });
        }
        let own = record.extras.as_mut().filter(|_| !live.is_empty()).ok_or(Refusal::StepsHaveEnded)?;
        own.awaited = live;
        if *any != record.awaits_any() {
            record.flow_mut().awaits_any = *any;
        }
        self.pin_call(&mut record);
        self.stop_job(record, StopCause::Wait);
        Ok(Reply::StepsAwaited)
    }

    /// The next state of a job whose attempt was stopped so that it could wait.
    pub(crate) fn wait_or_continue(&self, record: &JobRecord) -> JobState {
        if let Some(until_ms) = record.awaited_budget().and_then(|met| met.until_ms) {
            return JobState::BackingOff { until: Millis(until_ms) };
        }
        let since = self.now();
        let awaited = record.extras.as_ref().map_or(&[][..], |steps| &steps.awaited);
        match self.hot().steps.must_wait(record.id, awaited, record.awaits_any())
            || self.hot().defect.is(Defect::WaitMissesEnd)
        {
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
            false => self.check_no_undo_is_retried(&list).map(|()| Some(id)),
        }
    }

    /// Gives the steps of an ended job to its retry, which is live. Attempts with this fence or a later one run the steps from
    /// `void.from` on afresh.
    pub(crate) fn take_over(&mut self, id: JobId, holder: JobId, void: Option<Reopening>) {
        let mut list: StepList = self.read(&tables::step_list(id)).expect("the caller looked");
        if let Some(void) = void {
            self.forget_order_since(id, &mut list, void.from);
            list.void(void);
        }
        let meta = self.meta();
        meta.ended_bytes.0 -= list.bytes.0;
        meta.live_bytes.0 += list.bytes.0;
        self.put(tables::step_list(id), list.given_to(holder));
    }

    /// Counts an ended job and its stored bytes. A step counts for its requester, and any other job counts for
    /// retention (R34).
    pub(crate) fn count_ended(&mut self, record: &JobRecord, at: Millis, stored: Bytes) {
        let own = self.steps_held_by(record).map(|(_, list)| list);
        let kept = record.kept_bytes.0 + own.as_ref().map_or(0, |list| list.bytes.0);
        let failed_undo = self.note_end_of_undo(record, at);
        if let Some(of) = record.step_of() {
            // The first step of a list may end in the command that accepts it.
            let mut list = self.read(&tables::step_list(of.list)).unwrap_or_else(|| StepList::new(of.job));
            self.note_end_in(&mut list, record);
            list.note_failed_undos(own.and_then(|own| own.notes).into_iter().flat_map(|notes| notes.failed_undos));
            list.note_failed_undos(failed_undo);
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

    /// R63: lets a step that ends without success remember which steps were requested before that.
    pub(crate) fn note_failed_step(&self, record: &mut JobRecord) {
        let list = record.step_of().filter(|_| record.flow().is_some() && !record.has_succeeded()).map(|of| of.list);
        if let Some(list) = list.and_then(|list| self.read::<StepList>(&tables::step_list(list))) {
            record.flow_mut().steps_at_failure = Some(list.steps);
        }
    }

    fn note_end_in(&self, list: &mut StepList, step: &JobRecord) {
        let Some(flow) = step.flow() else { return };
        if let Some(reopening) = flow.reopens.filter(|_| step.has_succeeded())
            && !self.hot().defect.is(Defect::FallbackIsFinal)
        {
            list.reopen(reopening);
        }
        if flow.clean_up.is_some() && matches!(step.state, JobState::Failed { .. } | JobState::DeadlineExceeded { .. })
        {
            list.notes.get_or_insert_default().failed_clean_up.get_or_insert_with(|| step.name.clone());
        }
    }

    /// Removes an ended job and its steps, the last ones first. Returns how many jobs it removed of the `max` that it may, as
    /// `forget_job` counts them.
    pub(crate) fn forget_tree(&mut self, top: &JobRecord, max: usize) -> usize {
        if self.exists(&tables::overdue_job(top.id)) {
            return 0;
        }
        if self.hot().named_jobs.is_named(top.id) {
            self.set_job_aside(top, top.id);
            return 0;
        }
        if let Some((id, list)) = self.steps_held_by(top).filter(|(_, list)| max > 0 && !list.expires) {
            self.put(tables::step_list(id), StepList { expires: true, ..list });
        }
        let mut removed = 0;
        while removed < max {
            let Some((id, list, step)) = self.last_step_below(top) else {
                return removed + self.forget_job(top);
            };
            let Some(step) = step else {
                self.forget_end_of_order(id, list);
                removed += 1;
                continue;
            };
            // R101: the step was named while it belonged to an earlier job, which this one has retried.
            if self.hot().named_jobs.is_named(step.id) {
                self.set_job_aside(top, step.id);
                break;
            }
            let number = list.steps - 1;
            let StepRecord { name, count, .. } = self.step(id, number);
            self.delete(tables::step(id, number));
            self.delete(tables::step_number(id, &digest(&name, &count.to_le_bytes())));
            match number {
                0 if list.order_bytes().unwrap_or(0) == 0 => self.delete(tables::step_list(id)),
                steps => drop(self.put(tables::step_list(id), StepList { steps, ..list })),
            }
            removed += self.forget_job(&step);
        }
        removed
    }

    /// The last step of the last step, and so on; or the list there, if only its order is left.
    fn last_step_below(&self, top: &JobRecord) -> Option<(JobId, StepList, Option<JobRecord>)> {
        let mut last: Option<(JobId, StepList, JobRecord)> = None;
        while let Some((id, list)) = self.steps_held_by(last.as_ref().map_or(top, |(_, _, step)| step)) {
            if list.steps == 0 {
                return Some((id, list, None));
            }
            let step = self.step(id, list.steps - 1).job;
            last = Some((id, list, self.ended_job(step).expect("R35: a job ends after its steps")));
        }
        last.map(|(id, list, step)| (id, list, Some(step)))
    }

    /// The list of steps that is removed with a job.
    fn steps_held_by(&self, record: &JobRecord) -> Option<(JobId, StepList)> {
        let id = record.extras.as_ref()?.list?;
        let list: StepList = self.read(&tables::step_list(id))?;
        (list.holder == record.id).then_some((id, list))
    }

    fn step(&self, list: JobId, number: u32) -> StepRecord {
        self.read(&tables::step(list, number)).expect("R34: steps are numbered without a gap")
    }

    fn job_of_step(&self, list: JobId, number: u32) -> JobRecord {
        let job = self.step(list, number).job;
        self.live_job(job).or_else(|| self.ended_job(job)).expect("R34: a step is kept as long as its list")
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

    /// R62: a step with an undo that has run in a program's process is recorded even if that attempt is being stopped.
    fn requester_of(&self, asked: &RequestStep) -> Result<JobRecord, Refusal> {
        let has_effect = |terms: &StepTerms| terms.undo.is_some() && matches!(terms.kind, StepKind::Local(Some(_)));
        self.requester(asked.requester).or_else(|refusal| {
            let is_late = asked.requester.job.is_plain() && asked.terms.as_deref().is_some_and(has_effect);
            let record =
                (is_late && !self.replays_before(EFFECTS_UNDONE)).then(|| self.live_job(asked.requester.job)).flatten();
            let is_current =
                |record: &JobRecord| record.state.placed().is_some_and(|it| it.fence == asked.requester.fence);
            record.filter(is_current).ok_or(refusal)
        })
    }

    /// A step that needs the files of one node follows its requester to another one, if it does not run yet.
    fn follow_requester(&mut self, step: JobId, node: Option<NodeId>) {
        let waits = |record: &JobRecord| matches!(record.state, JobState::Queued { .. }) || record.is_held_for_end();
        let waiting = self.live_job(step).filter(waits);
        if let Some(mut record) = waiting.filter(|record| record.demand.node.is_some() && record.demand.node != node) {
            record.demand.node = node;
            self.save_job(record);
        }
    }

    /// Detaches a step's previous job from the tree, and keeps it as a standalone ended job. Its own steps go to
    /// `heir`, or else stay with it.
    fn replace_step(&mut self, list: &mut StepList, mut former: JobRecord, heir: Option<JobId>) {
        // R102
        self.give_back_event(former.id);
        let stored = Bytes::of(&codec::encode(&Stored::V1(&former))).0 + former.kept_bytes.0;
        let mut below = 0;
        if let Some((id, own)) = self.steps_held_by(&former) {
            list.bytes.0 -= own.bytes.0;
            match heir {
                Some(holder) => drop(self.put(tables::step_list(id), own.given_to(holder))),
                None => below = own.bytes.0,
            }
        }
        list.bytes.0 -= stored;
        // A question stays a question, so that it can't be retried. Calls are counted by their key until they are
        // removed.
        let is_kept = |extras: &JobExtras| {
            extras.question.is_some() || extras.key.is_some() || extras.flow.is_some() || heir.is_none()
        };
        former.extras = former.extras.filter(|extras| is_kept(extras)).map(|mut extras| {
            (extras.step_of, extras.list) = (None, extras.list.filter(|_| heir.is_none()));
            extras
        });
        let bytes = self.put(tables::ended(former.id), &former).0 + former.kept_bytes.0;
        let at = former.state.ended_at().expect("the caller looked");
        self.put_key(tables::ended_at(at, former.id));
        let meta = self.meta();
        meta.live_bytes.0 -= stored + below;
        meta.ended_jobs += 1;
        meta.ended_bytes.0 += bytes + below;
    }
}

/// The stateless checks of a replay.
pub(crate) fn check_replay(replay: &ReplaySteps) -> Result<(), Refusal> {
    let unused = replay.unused.as_deref().unwrap_or_default();
    let fits = unused.is_sorted_by(|one, next| one < next) && unused.last().is_none_or(|last| *last < STEPS_MAX);
    if fits { Ok(()) } else { Err(Refusal::CommandIsTooLarge) }
}

/// The stateless checks of a wait. Each step counts once.
pub(crate) fn check_awaited(awaited: &AwaitSteps) -> Result<(), Refusal> {
    let steps: BTreeSet<&JobId> = awaited.steps.iter().collect();
    let fits = awaited.steps.len() <= STEPS_AWAITED_MAX && steps.len() == awaited.steps.len();
    if fits { Ok(()) } else { Err(Refusal::CommandIsTooLarge) }
}
