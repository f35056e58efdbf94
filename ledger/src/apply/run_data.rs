//! Keeps the data of ended steps in the plan of their run, and checks a step that is given such data.

use std::collections::BTreeMap;

use quorla_api::{
    check_items_stay_text, first_special_item,
    limits::{RUN_DATA_BYTES_MAX, STDIN_BYTES_MAX},
};

use crate::{
    apply::{array::check_widest, transaction::Transaction},
    array::TaskRecord,
    codec,
    ids::JobId,
    ledger::Records,
    outcome::Tails,
    record::{AttemptRecord, Course, JobRecord, JobState, Stored},
    run::{Flaw, Hindrance, Part, PlannedStep, RunProgress, Skip, StepFault, StepOutput},
    tables,
    units::Bytes,
    version::{FILES_ACCOUNTED, ITEMS_STAY_TEXT, MASKED_RESULTS_REFUSED},
};

impl<R: Records> Transaction<'_, R> {
    /// Copies the data that later steps need from an ended step into the plan. Returns whether they need any.
    pub(super) fn keep_output(&self, plan: &mut [PlannedStep], position: usize, job: JobId) -> bool {
        let own = u32::try_from(position).expect("a plan is short");
        let takers = || plan.iter().flat_map(|later| &later.sources);
        if !takers().any(|sources| sources.all().any(|source| source == own)) {
            return false;
        }
        let needs_results = takers().any(|sources| sources.takes_result_of(own));
        // An array that continues an earlier one has only the tasks that had not succeeded.
        let mut output = plan[position].output.take().unwrap_or_default();
        let mut parts: BTreeMap<u32, Part> = output.parts.drain(..).map(|part| (part.index, part)).collect();
        let mut bytes: usize = parts.values().map(|part| part.result.len()).sum();
        for (job, attempt) in self.last_attempts(job) {
            let index = job.of_task().map_or(0, |(_, index)| index);
            let mut part = Part { index, saved: attempt.saved().cloned().unwrap_or_default(), ..Part::default() };
            part.saved.warnings.clear();
            if needs_results && bytes <= STDIN_BYTES_MAX {
                let stdout = self.read::<Tails>(&tables::tails(job, attempt.placed.fence)).unwrap_or_default().stdout;
                output.is_masked |= matches!(&attempt.course, Course::Ended { end, .. } if end.masked.result);
                part.is_cut = stdout.dropped.0 > 0;
                part.result = if part.is_cut { Vec::new() } else { stdout.bytes };
            }
            bytes += part.result.len();
            bytes -= parts.insert(index, part).map_or(0, |former| former.result.len());
        }
        output.parts = parts.into_values().collect();
        output.results_are_lost |= bytes > STDIN_BYTES_MAX;
        if output.results_are_lost {
            output.parts.iter_mut().for_each(|part| part.result.clear());
        }
        let all = plan.iter().flat_map(|step| &step.output).chain([&output]);
        if all.map(|output| codec::encode(output).len()).sum::<usize>() > RUN_DATA_BYTES_MAX {
            *output = StepOutput { is_lost: true, ..StepOutput::default() };
        }
        plan[position].output = Some(output);
        true
    }

    /// Stores the changed plan of a live run, whose record the caller saves.
    pub(super) fn replace_plan(&mut self, record: &mut JobRecord, plan: &[PlannedStep]) {
        let key = || tables::run_plan(record.id);
        let former = Bytes::of(&self.read_bytes(&key()).expect("a plan is kept with its run"));
        let bytes = codec::encode(&Stored::V1(&plan));
        self.put_bytes(key(), &bytes);
        record.kept_bytes.0 = record.kept_bytes.0 + Bytes::of(&bytes).0 - former.0;
        self.meta().live_bytes.0 = self.meta().live_bytes.0 + Bytes::of(&bytes).0 - former.0;
    }

    /// A step with its data. One that could never be accepted has a fault, because its run would wait for ever (I16).
    pub(super) fn filled_step(
        &self,
        record: &JobRecord,
        plan: &[PlannedStep],
        position: usize,
        run: &RunProgress,
    ) -> Result<PlannedStep, Hindrance> {
        let masked =
            PlannedStep::masked_source(plan, position).filter(|_| !self.replays_before(MASKED_RESULTS_REFUSED));
        let mut step = match (PlannedStep::filled(plan, position, run), masked) {
            // R166: a step that lacks the data of another source is skipped, as it would be anyway.
            (Err(Hindrance::Skip(Skip::NoData)), _) => return Err(Hindrance::Skip(Skip::NoData)),
            (_, Some(source)) => return Err(Hindrance::Fault(StepFault { source, flaw: Flaw::IsMasked })),
            (filled, None) => filled?,
        };
        if self.replays_before(FILES_ACCOUNTED) {
            step.spec.program.options.files_from.clear();
        }
        let Some(sources) = &step.sources else { return Ok(step) };
        // R168
        let special = first_special_item(&sources.items).filter(|_| !self.replays_before(ITEMS_STAY_TEXT));
        if check_items_stay_text(&step.spec.program.command, special).is_err() {
            // The fault is in this step's own command, so a retry keeps the step that has named the items.
            let source = u32::try_from(position).expect("a plan is short");
            return Err(Hindrance::Fault(StepFault { source, flaw: Flaw::ItemWouldBeCode }));
        }
        let Some(source) = sources.all().next() else { return Ok(step) };
        let longest = sources.items.iter().map(String::len).max().unwrap_or(0);
        let longest = u32::try_from(longest).expect("an item is bounded");
        let fits_quota = self.check_plan_fits_quota(record.principal, std::slice::from_ref(&step)).is_ok()
            && self.check_tasks_fit_team(&step).is_ok();
        let fault = if step.spec.check().is_err() {
            StepFault { source: sources.input.unwrap_or(source), flaw: Flaw::IsTooLarge }
        } else if sources.tasks.is_some() && check_widest(&step.spec, longest).is_err() {
            StepFault { source, flaw: Flaw::ItemIsUnfit }
        } else if !fits_quota {
            StepFault { source, flaw: if sources.tasks.is_some() { Flaw::TasksAreTooMany } else { Flaw::IsTooLarge } }
        } else {
            return Ok(step);
        };
        Err(Hindrance::Fault(fault))
    }

    /// The last attempt of an ended job, or of each task that succeeded.
    fn last_attempts(&self, job: JobId) -> Vec<(JobId, AttemptRecord)> {
        let Some(array) = job.is_array().then(|| self.stored_array(job)).flatten() else {
            let record = job.is_plain().then(|| self.ended_job(job)).flatten();
            return record.and_then(|mut record| Some((job, record.attempts.pop()?))).into_iter().collect();
        };
        let of_task = |index| {
            let task = job.task_at(index);
            let mut record: TaskRecord = self.read(&tables::ended_task(task))?;
            matches!(record.state, JobState::Succeeded { .. }).then_some((task, record.attempts.pop()?))
        };
        (array.record.first..=array.record.last).filter_map(of_task).collect()
    }
}
