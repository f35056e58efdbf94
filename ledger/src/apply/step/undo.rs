//! Makes sure that a step which has taken effect is undone, or that a person hears of it (R62).
//!
//! A running step with an undo may finish before it is stopped. An undo that fails, or whose step was interrupted, is listed.

use crate::{
    apply::transaction::Transaction,
    codec,
    defect::Defect,
    ids::JobId,
    ledger::Records,
    limits::{FAILED_UNDOS_NAMED_MAX, UNDO_GRACE},
    record::{JobRecord, JobState, Stored},
    reply::Refusal,
    spec::check::SpecFault,
    step::{CalledOff, CleanUpStage, FailedUndo, Occasion, StepList, StepMarks, StepRecord, effect::Effect},
    tables,
    units::{Bytes, Millis},
    version::{EFFECTS_UNDONE, RETRIES_CONTINUE},
};

impl<R: Records> Transaction<'_, R> {
    /// Lets a running step with an undo finish its attempt. Returns the step if it must be stopped now.
    pub(super) fn let_finish(&mut self, mut step: JobRecord, is_replaced: bool) -> Option<JobRecord> {
        let runs = matches!(step.state, JobState::Running(_)) || step.is_announced();
        let may_finish = !self.replays_before(EFFECTS_UNDONE) && runs && !step.stops_all();
        if !may_finish || !self.has_held_undo(&step) {
            return Some(step);
        }
        if step.called_off().is_none() {
            step.flow_mut().called_off = Some(CalledOff { until: self.now().after(UNDO_GRACE), is_replaced });
            self.save_job(step);
        }
        None
    }

    /// R106: a step that has succeeded, but has lost its race, is undone like one that was allowed to finish.
    pub(super) fn call_off_ended(&mut self, id: JobId, step: JobId) {
        let is_due = |step: &JobRecord| {
            let is_own = step.step_of().is_some_and(|of| of.list == id);
            is_own && step.has_succeeded() && step.called_off().is_none() && self.has_held_undo(step)
        };
        let Some(mut step) = self.ended_job(step).filter(is_due) else { return };
        let before = Bytes::of(&codec::encode(&Stored::V1(&step)));
        step.flow_mut().called_off = Some(CalledOff { until: self.now(), is_replaced: false });
        let added = self.put(tables::ended(step.id), &step).0 - before.0;
        let mut list: StepList = self.read(&tables::step_list(id)).expect("R34: a step is kept with its list");
        list.bytes.0 += added;
        self.put(tables::step_list(id), list);
        self.meta().live_bytes.0 += added;
    }

    fn has_held_undo(&self, step: &JobRecord) -> bool {
        let Some(of) = step.step_of() else { return false };
        let undo = self.step(of.list, of.number).marks.and_then(|marks| marks.undo);
        undo.is_some_and(|undo| self.hot().steps.is_held(of.job, self.step(of.list, undo).job))
    }

    /// The job of the step that this one undoes, if this end of their job calls for that.
    pub(super) fn step_to_undo(&self, undo: &JobRecord, end: &JobState) -> Option<JobRecord> {
        let (Occasion::Undo { step }, of) = (undo.clean_up()?.occasion, undo.step_of()?) else { return None };
        let step = self.step(of.list, step);
        let is_its_undo = step.marks.is_some_and(|marks| marks.undo == Some(of.number) && !marks.is_undone);
        let job = self.ended_job(step.job).filter(|_| is_its_undo)?;
        let has_failed = !matches!(end, JobState::Succeeded { .. });
        let is_due = if job.has_succeeded() {
            let is_own = job.step_of().is_some_and(|its| its.job == of.job);
            has_failed || (is_own && job.called_off().is_some_and(|called_off| !called_off.is_replaced))
        } else if self.hot().defect.is(Defect::FailedStepIsUndone) {
            has_failed
        } else {
            // Its program has got no result, so it does not rely on the effect.
            !self.replays_before(EFFECTS_UNDONE)
                && job.effect() != Effect::None
                && !self.hot().defect.is(Defect::InterruptedStepIsForgotten)
        };
        is_due.then_some(job)
    }

    /// Lists an undo that has failed, and returns its entry. The retry of such an undo is listed in its place, unless it succeeds.
    pub(super) fn note_end_of_undo(&mut self, record: &JobRecord, at: Millis) -> Option<FailedUndo> {
        let failed = match record.flow()?.retried_undo.as_deref() {
            Some(undo) if record.has_succeeded() => {
                // A retry of the step's job must not rely on its result any more.
                self.mark_step_of(undo, |marks| marks.is_undone = true);
                return None;
            }
            Some(undo) => FailedUndo { job: record.id, at, is_unknown: false, ..undo.clone() },
            None => self.failed_undo(record, at)?,
        };
        // R8: at most one for each job that the command ends.
        self.put_uncounted(tables::failed_undo(record.id), &failed);
        Some(failed)
    }

    fn failed_undo(&self, undo: &JobRecord, at: Millis) -> Option<FailedUndo> {
        let has_failed = matches!(undo.state, JobState::Failed { .. } | JobState::DeadlineExceeded { .. });
        (has_failed && !self.replays_before(EFFECTS_UNDONE)).then(|| self.entry_of_undo(undo, at))?
    }

    fn entry_of_undo(&self, undo: &JobRecord, at: Millis) -> Option<FailedUndo> {
        let (Occasion::Undo { step: number }, of) = (undo.clean_up()?.occasion, undo.step_of()?) else { return None };
        let step = self.job_of_step(of.list, number);
        Some(FailedUndo {
            job: undo.id,
            team: undo.team(),
            queue: undo.queue.clone(),
            at,
            step_job: step.id,
            list: of.list,
            number,
            is_unknown: step.effect() == Effect::Unknown,
            step_name: step.name,
        })
    }

    /// What the retry of this ended job undoes, if the job is an undo or the retry of one. R153: only the latest of them is
    /// retried, and only while the step's effect is still there and no program relies on it.
    pub(crate) fn undo_to_retry(&self, former: &JobRecord) -> Result<Option<FailedUndo>, Refusal> {
        let listed: Option<FailedUndo> = self.read(&tables::failed_undo(former.id));
        let retried = former.flow().and_then(|flow| flow.retried_undo.as_deref());
        let own = former.clean_up().filter(|clean_up| matches!(clean_up.occasion, Occasion::Undo { .. }));
        if self.replays_before(RETRIES_CONTINUE) || (retried.is_none() && own.is_none()) {
            return Ok(listed);
        }
        let refuse = |why: String| Err(Refusal::SpecIsInvalid(SpecFault::Invalid(why)));
        let undo = retried.cloned().or_else(|| self.entry_of_undo(former, self.now()));
        let marks = undo.as_ref().and_then(|undo| self.marks_of(undo));
        if former.has_succeeded() || marks.as_ref().is_some_and(|marks| marks.is_undone) {
            return refuse("its step is undone already, and an undo takes effect only once".to_owned());
        }
        let list = undo.as_ref().and_then(|undo| self.read::<StepList>(&tables::step_list(undo.list)));
        if let Some(holder) = list.and_then(|list| self.live_job(list.holder)).filter(|job| !job.needs_no_steps()) {
            return Err(Refusal::RetryIsLive { job: holder.id });
        }
        let is_skipped = own.is_some_and(|own| own.stage == CleanUpStage::Skipped);
        match marks.map(|marks| marks.undo_retry) {
            _ if listed.is_some() => Ok(listed),
            Some(Some(job)) if self.hot().is_live(job) => Err(Refusal::RetryIsLive { job }),
            Some(Some(job)) if job != former.id => {
                refuse(format!("this undo was retried as job {job}; retry that one"))
            }
            Some(_) if !is_skipped => Ok(undo),
            _ => {
                refuse("this undo has nothing to undo: its step had no effect, is still needed, or is gone".to_owned())
            }
        }
    }

    /// Notes the retry that [`Self::undo_to_retry`] has allowed.
    pub(crate) fn note_undo_retry(&mut self, undo: &FailedUndo, retry: JobId) {
        if !self.replays_before(RETRIES_CONTINUE) {
            self.mark_step_of(undo, |marks| marks.undo_retry = Some(retry));
        }
    }

    /// R153: the retry of a job would rely on a step that is being undone.
    pub(super) fn check_no_undo_is_retried(&self, list: &StepList) -> Result<(), Refusal> {
        let failed = list.notes.iter().flat_map(|notes| &notes.failed_undos);
        let mut retries = failed.filter_map(|undo| self.marks_of(undo)?.undo_retry);
        retries.find(|job| self.hot().is_live(*job)).map_or(Ok(()), |job| Err(Refusal::RetryIsLive { job }))
    }

    fn step_of_undo(&self, undo: &FailedUndo) -> Option<StepRecord> {
        self.read::<StepRecord>(&tables::step(undo.list, undo.number)).filter(|step| step.job == undo.step_job)
    }

    fn marks_of(&self, undo: &FailedUndo) -> Option<StepMarks> {
        self.step_of_undo(undo)?.marks
    }

    fn mark_step_of(&mut self, undo: &FailedUndo, mark: impl FnMut(&mut StepMarks)) {
        if let Some(mut step) = self.step_of_undo(undo) {
            step.marks.iter_mut().for_each(mark);
            self.put_uncounted(tables::step(undo.list, undo.number), step);
        }
    }

    /// Removes this job from the list of failed undos. Returns whether it was there.
    pub(crate) fn unlist_undo(&mut self, record: &JobRecord) -> bool {
        let is_undo = record.flow().is_some_and(|flow| flow.clean_up.is_some() || flow.retried_undo.is_some());
        let is_listed = is_undo && self.exists(&tables::failed_undo(record.id));
        if is_listed {
            self.delete_uncounted(tables::failed_undo(record.id));
        }
        is_listed
    }
}

impl StepList {
    pub(super) fn note_failed_undos(&mut self, failed: impl IntoIterator<Item = FailedUndo>) {
        for undo in failed {
            let known = &mut self.notes.get_or_insert_default().failed_undos;
            if known.len() < FAILED_UNDOS_NAMED_MAX {
                known.push(undo);
            }
        }
    }
}
