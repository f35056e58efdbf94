//! Undos that have failed, as rows of the list of what is stuck.

use std::collections::BTreeMap;

use quorla_api::{JobId, StuckGroup, StuckReason, limits::STUCK_JOBS_LISTED_MAX};

use crate::{
    reading::Reading,
    result::ApiResult,
    view::{failure::not_undone, waiting::stuck_group},
};

/// Failed undos that are counted.
const COUNTED_MAX: usize = 10_000;

/// One group for each queue and name of a step. Also returns whether there may be more.
pub(super) fn failed_undos(reading: &Reading) -> ApiResult<(Vec<StuckGroup>, bool)> {
    let mut undos = reading.failed_undos(COUNTED_MAX)?;
    let is_cut = undos.len() == COUNTED_MAX;
    undos.sort_by_key(|undo| undo.at);
    let mut groups = BTreeMap::new();
    for undo in &undos {
        let oldest = || StuckGroup {
            job: Some(undo.job),
            name: Some(undo.step_name.clone()),
            since_ms: undo.at.0,
            why: not_undone(undo),
            step: Some(undo.step_name.clone()),
            ..stuck_group(StuckReason::UndoFailed, reading.team_name(undo.team), &undo.queue, 0)
        };
        groups.entry((undo.team, &undo.queue, &undo.step_name, undo.is_unknown)).or_insert_with(oldest).jobs += 1;
    }
    Ok((groups.into_values().collect(), is_cut))
}

/// The failed undos of one group with this one.
pub(super) fn failed_like(reading: &Reading, job: JobId) -> ApiResult<Vec<JobId>> {
    let undos = reading.failed_undos(COUNTED_MAX)?;
    let Some(own) = undos.iter().find(|undo| undo.job == job) else { return Ok(Vec::new()) };
    let group = (own.team, &own.queue, &own.step_name, own.is_unknown);
    let alike = undos.iter().filter(|undo| (undo.team, &undo.queue, &undo.step_name, undo.is_unknown) == group);
    Ok(alike.map(|undo| undo.job).take(STUCK_JOBS_LISTED_MAX).collect())
}
