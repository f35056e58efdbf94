//! Shows a run with steps: how far each step is, and what the run waits for (I16).

use quorla_api::{
    ITEM_WOULD_BE_CODE, JobState as Shown, JobView, RunStepState, RunStepView,
    limits::{ITEM_BYTES_MAX, RESULT_BYTES_MAX, RUN_DATA_BYTES_MAX, SOURCE_TASKS_MAX, STDIN_BYTES_MAX, STEP_ITEMS_MAX},
};
use quorla_ledger::{
    outcome::{Failure, StopCause},
    record::{JobRecord, JobState},
    run::{Condition, Flaw, PlannedStep, RunProgress, Skip, StepFault, StepProgress},
};

use crate::{
    reading::Reading,
    result::ApiResult,
    view::{add_warnings, files_warnings, summary_of, waiting::paused_words},
};

/// How many steps a reason names.
const NAMED_MAX: usize = 3;

/// Adds the steps to the view of a job, if it is a run that has some. `pauser` is the name of the user who paused it.
pub(crate) fn complete(
    reading: &Reading,
    record: &JobRecord,
    pauser: Option<&str>,
    shown: &mut JobView,
) -> ApiResult<()> {
    let Some(run) = record.run() else { return Ok(()) };
    let plan = reading.run_plan(record.id)?;
    shown.command.clear();
    for (planned, step) in plan.iter().zip(&run.steps) {
        // A run that ends before it begins leaves its steps as they are.
        let is_left_out = record.state.is_ended() && !step.is_ended();
        let state = if is_left_out { RunStepState::Skipped } else { step.state };
        let job = step.job.filter(|_| !matches!(state, RunStepState::Pending | RunStepState::Skipped));
        let job = job.map_or(Ok(None), |job| summary_of(reading, job))?;
        let is_earlier = job.as_ref().is_some_and(|job| job.submitted_ms < record.submitted_at.0);
        let reason = match is_left_out {
            true => Some("the run ended before it began".to_owned()),
            false if is_earlier => Some("its result is from an earlier run".to_owned()),
            false => why_no_job(run, &plan, planned, step),
        };
        let cost = job.as_ref().map_or(Ok(None), |job| reading.cost_of(job.id))?;
        let takes_files = planned.sources.iter().any(|sources| !sources.files.is_empty());
        let options = &planned.spec.program.options;
        if let Some(job) =
            job.as_ref().filter(|_| takes_files || options.starts_with_files() || !options.save.is_empty())
        {
            let warnings = files_warnings(reading, job.id)?;
            add_warnings(shown, warnings.into_iter().map(|warning| format!("step {}: {warning}", planned.name)));
        }
        shown.run_steps.push(RunStepView { name: planned.name.clone(), state, reason, job, cost });
    }
    if matches!(record.state, JobState::RunningSteps { .. }) {
        shown.reason = Some(why_running(record, run, pauser, &shown.run_steps));
    } else if let JobState::Failed { failure: Failure::Step { name }, .. } = &record.state {
        let step = plan.iter().zip(&run.steps).find(|(planned, _)| planned.name == *name);
        if let Some(fault) = step.and_then(|(_, step)| step.fault) {
            shown.reason = Some(format!("its step {name} could not start: {}", unusable(&plan, fault)));
        }
    } else if shown.state == Shown::Cancelled && run.stop.is_none() && shown.reason.is_none() {
        let cancelled = shown.run_steps.iter().find(|step| step.state == RunStepState::Cancelled);
        shown.reason = cancelled.map(|step| format!("its step {} was cancelled", step.name));
    }
    Ok(())
}

fn why_no_job(run: &RunProgress, plan: &[PlannedStep], planned: &PlannedStep, step: &StepProgress) -> Option<String> {
    let awaited = |is_meant: fn(&StepProgress) -> bool| {
        let meant = (0..plan.len()).filter(|other| planned.awaits(*other) && is_meant(&run.steps[*other]));
        listed(&meant.map(|other| plan[other].name.clone()).collect::<Vec<_>>())
    };
    Some(match step.skipped {
        None if step.state == RunStepState::Pending => format!("it waits for {}", awaited(|other| !other.is_ended())?),
        None => return step.fault.filter(|_| step.state == RunStepState::Failed).map(|fault| unusable(plan, fault)),
        Some(Skip::RunStopped) => format!("the run {}", stopped(run)?),
        Some(Skip::EarlierFailed) => format!("{} did not succeed", awaited(StepProgress::went_wrong)?),
        Some(Skip::NoTasks) => format!(
            "the result of {} has no lines, so there are no tasks",
            name_at(plan, planned.sources.as_ref()?.tasks?)
        ),
        Some(Skip::NoData) => "the step that it takes its data from was skipped, or did not succeed".to_owned(),
        Some(Skip::NoneFailed) => "it runs only after a failure".to_owned(),
        Some(Skip::ConditionIsFalse) => match planned.condition.as_ref()? {
            Condition { step, field: None, .. } => format!("its condition on {step} is false"),
            Condition { step, field: Some(field), .. } => {
                format!("its condition on {step} is false, or the result has no field {field}")
            }
        },
    })
}

fn name_at(plan: &[PlannedStep], position: u32) -> &str {
    usize::try_from(position).ok().and_then(|position| plan.get(position)).map_or("", |step| step.name.as_str())
}

pub(super) fn unusable(plan: &[PlannedStep], StepFault { source, flaw }: StepFault) -> String {
    let name = name_at(plan, source);
    let why = match flaw {
        Flaw::ItemWouldBeCode => return format!("one of its items {ITEM_WOULD_BE_CODE}"),
        Flaw::IsCut => format!("is cut, because it is longer than {} KiB", RESULT_BYTES_MAX >> 10),
        Flaw::IsNoJson => "is not JSON; print other messages to standard error".to_owned(),
        Flaw::IsNoText => "is not UTF-8; pass such data with `save` and `files_from`".to_owned(),
        Flaw::IsNoList => "is neither a list nor text, so it names no tasks".to_owned(),
        Flaw::ItemIsUnfit => {
            format!("has a line with a zero byte, or one that is too long for a task (at most {ITEM_BYTES_MAX} bytes)")
        }
        Flaw::TasksAreTooMany => format!(
            "names too many tasks: at most {STEP_ITEMS_MAX}, or {SOURCE_TASKS_MAX} if their data is passed on, and no more than the quota"
        ),
        Flaw::IsTooLarge => format!(
            "is too large to pass on: at most {} MiB for a step, {} MiB for a run, and no more than the quota",
            STDIN_BYTES_MAX >> 20,
            RUN_DATA_BYTES_MAX >> 20
        ),
        Flaw::IsMasked => {
            "has *** in place of a secret; if the value is not confidential: quorla secret set NAME --no-mask"
                .to_owned()
        }
    };
    format!("the result of {name} {why}")
}

fn why_running(record: &JobRecord, run: &RunProgress, pauser: Option<&str>, steps: &[RunStepView]) -> String {
    let live = steps.iter().flat_map(|step| &step.job).filter(|job| !job.state.is_ended());
    let live = listed(&live.map(|job| format!("{} ({})", job.name, job.state)).collect::<Vec<_>>());
    match (stopped(run), &record.paused, live) {
        (Some(stopped), _, Some(live)) => format!("it {stopped}, and waits for {live}"),
        (None, Some(pause), _) => format!("it starts no more steps, because it {}", paused_words(pause, pauser)),
        (None, None, Some(live)) => format!("it waits for {live}"),
        _ => "it continues as soon as the cluster has room for its next step".to_owned(),
    }
}

fn stopped(run: &RunProgress) -> Option<&'static str> {
    run.stop.map(|cause| if cause == StopCause::JobTimeout { "took too long" } else { "was cancelled" })
}

fn listed(names: &[String]) -> Option<String> {
    match names.len() {
        0 => None,
        1..=NAMED_MAX => Some(names.join(", ")),
        all => Some(format!("{} and {} more", names[..NAMED_MAX].join(", "), all - NAMED_MAX)),
    }
}
