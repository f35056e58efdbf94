//! `RequestStep`: finds a step, or accepts a job for it (I17, R33). `KnownStep::verdict` decides; this file does it.

use quorla_api::{join_fingerprint, limits::FINGERPRINT_BYTES_MAX, split_fingerprint};

use super::consent::Past;
use crate::{
    apply::{
        Outcome,
        after::check_waits_for_none,
        job::{AssignTiming, NewJob, check_kind},
        request::{self, DedupResult, Digest},
        transaction::Transaction,
        unique::check_not_unique,
    },
    codec,
    command::{RequestStep, StepKind, StepTerms},
    ids::{Fence, JobId},
    ledger::Records,
    limits::{STEP_DEPTH_MAX, STEPS_MAX},
    record::{JobExtras, JobRecord},
    reply::{Refusal, Reply},
    spec::{
        JobSpec, Restart,
        check::{SpecFault, name},
    },
    step::{
        CleanUp, CleanUpStage, Flow, KnownStep, Occasion, RecordedSteps, Reopening, StepList, StepMarks, StepOf,
        StepOutcome, StepRecord,
        effect::Effect,
        verdict::{Sequel, StepVerdict},
    },
    tables::{self, Key},
    version::{EFFECTS_UNDONE, SEEN_IS_FINAL, STEP_ORDER},
};

/// Why a step was stopped, for its history.
const REPLACED: &str = "its job has requested it with another input";
const WITHOUT_UNDO: &str = "its undo could not be recorded";

/// The position of a step's new job in the list of steps.
struct StepSlot {
    number: u32,
    /// The job that it replaces there.
    former: Option<KnownStep>,
    /// Whether it starts without the steps of that job.
    is_afresh: bool,
    /// Whether no step had this name and count before.
    is_first: bool,
}

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn request_step(&mut self, asked: RequestStep) -> Outcome {
        check(&asked)?;
        let digest = request::digest("step", &codec::encode(&(asked.requester, &asked.name, asked.count, asked.input)));
        if let DedupResult::Repeated(reply) = self.admit(&asked.request, &digest)? {
            return Ok(reply);
        }
        let requester = self.requester_of(&asked)?;
        if asked.may_have_effect() {
            requester.check_may_have_effect()?;
        }
        if requester.restart() != Restart::OnFailure || requester.session().is_some() {
            return Err(Refusal::RequesterCannotHaveSteps);
        }
        let list = self.list_of(&requester);
        let number: Option<u32> = self.read(&index(&requester, &asked));
        let Some(mut known) = number.map(|number| self.known_step(requester.step_list(), number)) else {
            let slot = StepSlot { number: list.steps, former: None, is_afresh: false, is_first: true };
            return self.begin_step(requester, asked, digest, slot);
        };
        let sequel = self.sequel(&requester, &known, &asked);
        if let Some(marks) = known.step.marks.as_mut().filter(|_| sequel.as_ref().is_some_and(|it| it.is_acted_on)) {
            marks.kept_failure = Some(known.job.id);
        }
        let mut verdict = known.verdict(&requester, &list, &asked, sequel.as_ref(), self.hot().defect);
        if !self.replays_before(EFFECTS_UNDONE) {
            verdict = known.with_effects(verdict, &requester, &asked);
        }
        let wait_for = |job: JobId| Ok(Reply::Step(StepOutcome::MustWait { job }));
        let slot = match verdict {
            StepVerdict::Stands if known.job.is_announced() && known.job.is_held_for_end() => {
                return self.continue_announced(&requester, asked, known);
            }
            StepVerdict::Stands => return self.confirm_step(&requester, asked, known),
            StepVerdict::Differs => return Err(Refusal::StepDiffers { step: known.job.id }),
            StepVerdict::WaitsFor(job) => return wait_for(job),
            StepVerdict::StopsFirst => {
                let job = known.job.id;
                self.call_off(known.job, REPLACED, true);
                return wait_for(job);
            }
            StepVerdict::IsUndoneFirst => {
                let undo = known.undo.expect("the verdict names it");
                let job = undo.id;
                self.release(undo, Some(&known.job));
                return wait_for(job);
            }
            StepVerdict::StaysBeside => {
                StepSlot { number: list.steps, former: None, is_afresh: false, is_first: false }
            }
            // Only a job that has ended can be replaced.
            StepVerdict::RunsAgain | StepVerdict::RunsAfresh if !known.job.state.is_ended() => {
                return wait_for(known.job.id);
            }
            StepVerdict::RunsAgain | StepVerdict::RunsAfresh => {
                // A local step has ended before it could take over any steps.
                let is_local = asked.terms.as_ref().is_some_and(|terms| matches!(terms.kind, StepKind::Local(_)));
                let is_afresh = verdict == StepVerdict::RunsAfresh || is_local;
                StepSlot { number: known.number, former: Some(known), is_afresh, is_first: false }
            }
        };
        self.begin_step(requester, asked, digest, slot)
    }

    /// `None` before version 5.
    fn sequel(&self, requester: &JobRecord, known: &KnownStep, asked: &RequestStep) -> Option<Sequel> {
        if self.replays_before(SEEN_IS_FINAL) {
            return None;
        }
        let read = |key: &[u8]| self.read_bytes(key);
        let steps = RecordedSteps::of(&read, requester)?;
        Some(Sequel {
            is_acted_on: steps.is_acted_on(known, asked.terms.as_ref().is_some_and(|terms| terms.keeps_failure)),
            has_later_try: steps.has_later_try(known),
            answer: steps.stop_for_change(known.job.id).answer().map(str::to_owned),
        })
    }

    /// Answers with the job that a step has, and notes that this attempt has requested it.
    pub(super) fn confirm_step(&mut self, requester: &JobRecord, asked: RequestStep, known: KnownStep) -> Outcome {
        // R147: a changed step that keeps its result keeps its undo too.
        let keeps_undo = known.step.input != asked.input && known.has_held_undo();
        let KnownStep { number, mut step, job, undo: former_undo } = known;
        if let Some(terms) = asked.terms {
            let StepTerms { digest, fingerprint, undo, keeps_failure, .. } = *terms;
            let before = step.marks.clone();
            let mut undo_number = before.as_ref().and_then(|marks| marks.undo);
            if let Some(undo) = undo.filter(|_| !keeps_undo) {
                undo_number = Some(self.arm_undo(requester, number, undo_number, *undo, asked.seed)?);
            }
            step.marks = Some(StepMarks {
                terms: digest,
                fingerprint: fingerprint.map(|new| self.with_recorded_code(new, before.as_ref())),
                fence: asked.requester.fence,
                undo: undo_number,
                is_clean_up: job.clean_up().is_some() && !job.is_announced(),
                order_bytes: before.as_ref().map_or(0, |marks| marks.order_bytes),
                kept_failure: before.as_ref().and_then(|marks| marks.kept_failure),
                keeps_failure: keeps_failure && !self.replays_before(SEEN_IS_FINAL),
                ..StepMarks::default()
            });
            // R62: a retry relies on the step again, so it no longer matters that its undo has failed.
            let is_earlier = |undo: &JobRecord| undo.step_of().is_some_and(|of| of.job != requester.id);
            if let Some(undo) = former_undo.filter(|undo| job.has_succeeded() && is_earlier(undo)) {
                self.unlist_undo(&undo);
            }
            let is_other_turn = |marks: &StepMarks| ![digest, [0; 16]].contains(&marks.terms);
            if job.demand.is_model_request() && before.as_ref().is_some_and(is_other_turn) {
                let mut list = self.list_of(requester);
                list.notes.get_or_insert_default().has_reused_turns = true;
                self.put(tables::step_list(requester.step_list()), list);
            }
            if step.marks != before {
                self.put(tables::step(requester.step_list(), number), step);
            }
        }
        self.follow_requester(job.id, asked.spec.demand.node);
        // R151: its event may have come, and wait for a pass. The program must know before it decides a race.
        if !self.replays_before(SEEN_IS_FINAL) && job.awaited_event().is_some() {
            self.begin_receive(job.id);
        }
        Ok(Reply::Submitted { job: job.id })
    }

    /// R148: a step keeps the mark of the code that has first requested it.
    fn with_recorded_code(&self, fingerprint: String, before: Option<&StepMarks>) -> String {
        if self.replays_before(SEEN_IS_FINAL) {
            return fingerprint;
        }
        let code = before.and_then(|marks| split_fingerprint(marks.fingerprint.as_deref()?).1);
        join_fingerprint(split_fingerprint(&fingerprint).0, code)
    }

    /// Accepts a step, and tells the cached jobs above it what it reads.
    fn begin_step(&mut self, requester: JobRecord, asked: RequestStep, digest: Digest, slot: StepSlot) -> Outcome {
        let job = requester.id;
        let inputs = asked.inputs();
        let reply = self.accept_step(requester, asked, digest, slot)?;
        self.note_step_inputs(job, &inputs);
        Ok(reply)
    }

    fn accept_step(&mut self, mut requester: JobRecord, asked: RequestStep, digest: Digest, slot: StepSlot) -> Outcome {
        let id = requester.step_list();
        let index = index(&requester, &asked);
        let RequestStep { request, requester: attempt, name, count, input, mut spec, seed, question, mut terms } =
            asked;
        self.check_slot(&requester, &slot, &spec, terms.as_deref())?;
        let kind = terms.as_mut().map(|terms| std::mem::take(&mut terms.kind));
        let undo = terms.as_mut().and_then(|terms| terms.undo.take());
        if matches!(kind, Some(StepKind::Local(None))) && (undo.is_none() || self.replays_before(EFFECTS_UNDONE)) {
            return Ok(Reply::Step(StepOutcome::MustRun));
        }
        let has_labels = kind.as_ref().map(|_| self.inherit_labels(&requester, attempt.fence, &mut spec));
        let past = self.past(&requester, &slot, (&name, count), &spec);
        let flow = kind.as_ref().map(|kind| Box::new(slot.flow(&requester, kind, question.is_some(), past.as_ref())));
        let is_clean_up = matches!(kind, Some(StepKind::AtEnd | StepKind::AtFailure));
        let list = slot.list_taken_over();
        let trace = self.lineage_below(&requester);
        let extras = JobExtras { question, flow, list, trace, ..step_extras(&requester, slot.number) };
        // R51: the holder of the job's token acts for its submitter.
        let submitter = requester.principal;
        let retry_of = slot.former.as_ref().map(|former| former.job.id);
        let new =
            NewJob { submitter, retry_of, extras: Some(Box::new(extras)), ..NewJob::new(&request, digest, spec, seed) };
        let reply = match kind {
            Some(StepKind::Local(end)) => self.accept_local(&requester, new, end)?,
            _ => self.accept(new, AssignTiming::AtOnce)?,
        };
        past.and_then(|past| past.result_of).iter().for_each(|earlier| self.copy_result(request.id, earlier));
        // A step that has ended at once has changed the list.
        let mut list = self.list_of(&requester);
        if list.steps == 0 && !self.replays_before(STEP_ORDER) {
            list.notes.get_or_insert_default().order_bytes.get_or_insert(0);
        }
        list.steps = list.steps.max(slot.number + 1);
        if let Some(has_labels) = has_labels {
            list.notes_of(attempt.fence).has_labels = Some(has_labels);
        }
        let inherited = slot.marks(&list);
        let former_undo = slot.former.as_ref().and_then(|former| former.step.marks.as_ref()?.undo);
        match slot.former {
            Some(former) => self.replace_step(&mut list, former.job, (!slot.is_afresh).then_some(request.id)),
            None => drop(self.put(index, slot.number)),
        }
        self.put(tables::step_list(id), list);
        let armed = undo.map(|undo| self.arm_undo(&requester, slot.number, former_undo, *undo, seed));
        let undo = armed.as_ref().and_then(|armed| armed.as_ref().ok().copied());
        let marks = terms.map(|terms| StepMarks {
            terms: terms.digest,
            fingerprint: terms.fingerprint,
            fence: attempt.fence,
            undo,
            is_clean_up,
            keeps_failure: terms.keeps_failure && !self.replays_before(SEEN_IS_FINAL),
            ..inherited
        });
        let failed_attempts = requester.extras.as_ref().map_or(0, |extras| extras.failed_attempts);
        let record =
            StepRecord { name, count, input, job: request.id, requester: requester.id, failed_attempts, marks };
        self.put(tables::step(id, slot.number), record);
        // Older commands always wrote the record, and all replicas must write the same ones (R14).
        if self.pin_call(&mut requester) | requester.note_step(slot.is_first) || has_labels.is_none() {
            self.save_job(requester);
        }
        self.begin_receive(request.id);
        let Some(Err(refusal)) = armed else { return Ok(reply) };
        // `check_slot` has found room for both, so this is rare. R62: the step must not run without its undo.
        self.live_job(request.id).into_iter().for_each(|step| self.stop_step_for(step, WITHOUT_UNDO));
        Ok(Reply::Refused(refusal))
    }

    fn past(&self, requester: &JobRecord, slot: &StepSlot, (name, count): (&str, u32), spec: &JobSpec) -> Option<Past> {
        (!self.replays_before(EFFECTS_UNDONE)).then(|| match &slot.former {
            Some(former) => self.past_in_list(former, slot.is_afresh),
            None => self.past_in_earlier_runs(requester, name, count, spec),
        })
    }

    fn check_slot(
        &self,
        requester: &JobRecord,
        slot: &StepSlot,
        spec: &JobSpec,
        terms: Option<&StepTerms>,
    ) -> Result<(), Refusal> {
        if slot.number >= STEPS_MAX {
            return Err(Refusal::StepsAreExhausted);
        }
        if depth_below(requester) > STEP_DEPTH_MAX {
            return Err(Refusal::StepIsTooDeep);
        }
        self.check_key_above(requester, spec)?;
        let Some(undo) = terms.and_then(|terms| terms.undo.as_deref()) else { return Ok(()) };
        if slot.former.is_none() && slot.number + 1 >= STEPS_MAX {
            return Err(Refusal::StepsAreExhausted);
        }
        self.check_key_above(requester, &undo.spec)?;
        self.check_room_for_steps(requester, &[spec, &undo.spec])
    }

    /// Adds the labels and the context of a job to those of its step. Returns whether the job has any.
    pub(super) fn inherit_labels(&self, requester: &JobRecord, fence: Fence, spec: &mut JobSpec) -> bool {
        // Most jobs have none, and their specification, which may be large, is read once for each attempt.
        let notes = self.list_of(requester).notes.filter(|notes| notes.fence == fence);
        if notes.and_then(|notes| notes.has_labels) == Some(false) {
            return false;
        }
        let JobSpec { mut labels, mut context, .. } = self.spec(requester.id);
        let has_labels = !labels.is_empty() || !context.is_empty();
        labels.append(&mut spec.labels);
        spec.labels = labels;
        context.append(&mut spec.context);
        spec.context = context;
        has_labels
    }

    pub(super) fn known_step(&self, list: JobId, number: u32) -> KnownStep {
        let step = self.step(list, number);
        let undo = step.marks.as_ref().and_then(|marks| marks.undo).map(|undo| self.job_of_step(list, undo));
        let job = self.job_of_step(list, number);
        KnownStep { number, step, job, undo }
    }

    pub(super) fn list_of(&self, requester: &JobRecord) -> StepList {
        self.read(&tables::step_list(requester.step_list())).unwrap_or_else(|| StepList::new(requester.id))
    }
}

impl StepSlot {
    /// `past` is set from version 4 on.
    fn flow(&self, requester: &JobRecord, kind: &StepKind, is_question: bool, past: Option<&Past>) -> Flow {
        let fence = requester.place().fence;
        let held = |occasion| CleanUp { occasion, stage: CleanUpStage::Held };
        let failed = self.former.as_ref().map(|former| &former.job).filter(|former| !former.has_succeeded());
        // R62: its new result may change all steps after it.
        let undone = self.former.as_ref().filter(|former| former.is_undone());
        let after_undone = undone.map(|_| Reopening { from: self.number + 1, fence });
        let reopens = failed.filter(|former| former.clean_up().is_none()).map(|former| {
            let flow = former.flow().cloned().unwrap_or_default();
            let from = flow.steps_at_failure.unwrap_or(0).max(self.number + 1);
            Reopening { from: flow.reopens.map_or(from, |earlier| earlier.from.min(from)), fence }
        });
        let is_repeated = || self.is_afresh && self.former.as_ref().is_some_and(KnownStep::must_not_run_twice);
        let is_repeated = past.map_or_else(is_repeated, |past| past.needs_consent);
        let is_unknown = |former: &KnownStep| former.has_held_undo() && former.job.effect() == Effect::Unknown;
        Flow {
            clean_up: match kind {
                StepKind::AtEnd => Some(held(Occasion::End)),
                StepKind::AtFailure => Some(held(Occasion::Failure)),
                StepKind::Local(None) => Some(held(Occasion::Announced)),
                StepKind::Job | StepKind::Local(Some(_)) => None,
            },
            reopens: after_undone.or(reopens),
            needs_consent: is_repeated && *kind == StepKind::Job && !is_question,
            repeats_unknown: past.is_some() && self.former.as_ref().is_some_and(is_unknown),
            // Each end of a job has a clean-up of its own.
            earlier_steps: past
                .and_then(|past| past.steps)
                .filter(|_| !matches!(kind, StepKind::AtEnd | StepKind::AtFailure)),
            reruns_before: self.list_taken_over().and_then(|_| requester.reruns_before()),
            ..Flow::default()
        }
    }

    /// The marks that the new job takes over from the one that it replaces.
    fn marks(&self, list: &StepList) -> StepMarks {
        let former = self.former.as_ref().filter(|former| !list.is_void(self.number, &former.step));
        let marks = former.and_then(|former| former.step.marks.as_ref());
        StepMarks {
            order_bytes: marks.map_or(list.order_bytes().unwrap_or(0), |marks| marks.order_bytes),
            // R149: what the program did after the last failure is still recorded, so the next one is kept too.
            kept_failure: marks.and_then(|marks| marks.kept_failure),
            ..StepMarks::default()
        }
    }

    fn list_taken_over(&self) -> Option<JobId> {
        self.former.as_ref().filter(|_| !self.is_afresh)?.job.extras.as_ref()?.list
    }
}

impl JobRecord {
    /// Notes that it has requested a step. Returns whether that has changed it.
    fn note_step(&mut self, is_first: bool) -> bool {
        let list = self.step_list();
        let had_list = self.extras.get_or_insert_default().list.replace(list).is_some();
        // R43: an attempt that makes progress resets the counts of consecutive failures and losses.
        let is_reset = is_first && (self.failures, self.losses) != (0, 0);
        if is_reset {
            (self.failures, self.losses) = (0, 0);
            self.demand.is_suspect = false;
        }
        is_reset || !had_list
    }
}

/// The extras of a new step of this job.
pub(super) fn step_extras(requester: &JobRecord, number: u32) -> JobExtras {
    let step_of = StepOf { job: requester.id, list: requester.step_list(), number, depth: depth_below(requester) };
    JobExtras { step_of: Some(step_of), ..JobExtras::default() }
}

fn depth_below(requester: &JobRecord) -> u8 {
    requester.step_of().map_or(0, |of| of.depth) + 1
}

/// The key under which the number of a step is stored.
fn index(requester: &JobRecord, asked: &RequestStep) -> Key {
    crate::step::number_key(requester.step_list(), &asked.name, asked.count)
}

/// The stateless checks of a request for a step.
pub(crate) fn check(asked: &RequestStep) -> Result<(), Refusal> {
    request::check_key(&asked.request)?;
    check_kind(asked.request.id.is_plain())?;
    name(&asked.name).map_err(Refusal::SpecIsInvalid)?;
    asked.question.as_ref().map_or(Ok(()), |question| question.check())?;
    check_spec(&asked.spec)?;
    let Some(terms) = &asked.terms else { return Ok(()) };
    let invalid = |why: String| Err(Refusal::SpecIsInvalid(SpecFault::Invalid(why)));
    let is_clean_up = matches!(terms.kind, StepKind::AtEnd | StepKind::AtFailure);
    if terms.fingerprint.as_ref().is_some_and(|fingerprint| fingerprint.len() > FINGERPRINT_BYTES_MAX) {
        return invalid(format!("a fingerprint has at most {FINGERPRINT_BYTES_MAX} bytes"));
    }
    if asked.question.is_some() && terms.kind != StepKind::Job {
        return invalid("a question can't have `when`; ask it in a step that has".to_owned());
    }
    if is_clean_up && terms.undo.is_some() {
        return invalid("a step with `when` can't have an undo".to_owned());
    }
    let undo = terms.undo.as_ref().map(|undo| &undo.spec);
    if undo.into_iter().chain(is_clean_up.then_some(&asked.spec)).any(|spec| spec.restart == Restart::Always) {
        return invalid("a clean-up step with `restart: always` would never let its job end".to_owned());
    }
    undo.map_or(Ok(()), check_spec)
}

fn check_spec(spec: &JobSpec) -> Result<(), Refusal> {
    check_waits_for_none(spec)?;
    check_not_unique("a step", spec)?;
    if spec.tty.is_some() {
        return Err(Refusal::SpecIsInvalid(SpecFault::TtyIsInvalid));
    }
    spec.check().map_err(Refusal::SpecIsInvalid)
}
