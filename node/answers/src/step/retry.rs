//! Finds the step from which a program is to be retried.

use quorla_api::{ErrorBody, ErrorCode, JobId, is_stop, names_step};
use quorla_ledger::step::{number_key, step_label};

use crate::{reading::Reading, result::ApiResult};

/// How many steps a hint names.
const NAMED_MAX: usize = 30;

/// The number of the step that `text` names. `None` if the job has requested no steps: it may be a run of a definition.
pub(crate) fn first_repeated(reading: &Reading, attempt: &str, job: JobId, text: &str) -> ApiResult<Option<u32>> {
    let record = if job.is_plain() { reading.job(job)? } else { None };
    let Some(record) = record else { return Ok(None) };
    let list = record.step_list();
    let mut steps = Vec::new();
    for (step, number) in reading.steps_from(list, 0, usize::MAX)?.into_iter().zip(0..) {
        // Undos and stops are in the list, but the program does not request them.
        if !is_stop(&step.name) && reading.record::<u32>(&number_key(list, &step.name, step.count))? == Some(number) {
            steps.push((number, step));
        }
    }
    if steps.is_empty() {
        return Ok(None);
    }
    if let Some(of) = record.step_of() {
        let message = format!("{attempt}: it is a step itself, and the retry of a step keeps none of its own steps");
        let hint = format!("Retry its job from there: quorla job retry {} --from '{}'", of.job.short(), record.name);
        return Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint(hint));
    }
    // A step that is called `plan 2` goes before the second one that is called `plan`.
    let named = steps.iter().filter(|(_, step)| names_step(text, &step.name, step.count));
    if let Some((number, _)) = named.max_by_key(|(_, step)| step.name.len()) {
        return Ok(Some(*number));
    }
    let names: Vec<String> = steps.iter().take(NAMED_MAX).map(|(_, step)| step_label(step)).collect();
    let more = if steps.len() > NAMED_MAX { ", and more" } else { "" };
    Err(ErrorBody::new(ErrorCode::NotFound, format!("{attempt}: the job has not requested a step {text:?}"))
        .hint(format!("Its steps are {}{more}.", names.join(", "))))
}
