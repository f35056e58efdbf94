//! What applying a service means for the jobs that have begun on its versions.

use quorla_api::{Definition, ServiceVersion, UpdatePolicy, amount::exact_span};
use quorla_ledger::{
    record::{JobRecord, JobState},
    service::Keeping,
    units::Millis,
};

use crate::{handle::LedgerHandle, reading::Reading, result::ApiResult};

/// Calls that are read for the warning, and the steps of each.
const CALLS_READ_MAX: usize = 500;
const STEPS_READ_MAX: usize = 8;

/// The jobs that depend on the versions of a service.
#[derive(Default)]
pub(crate) struct DependentJobs {
    pub(crate) versions: Vec<ServiceVersion>,
    /// Set if some wait for longer than their version is kept.
    pub(crate) warning: Option<String>,
}

impl DependentJobs {
    /// As they are once this definition is applied. `is_other_code` says whether it replaces the instances.
    pub(crate) fn after(
        ledger: &LedgerHandle,
        reading: &Reading,
        definition: &Definition,
        is_other_code: bool,
    ) -> ApiResult<Self> {
        let policy = definition.update.clone().unwrap_or_default();
        let policy = UpdatePolicy { stop_first: policy.stop_first || definition.exclusive, ..policy };
        let keeping = Keeping { policy, replaced_at: is_other_code.then(|| ledger.time()) };
        let found = ledger.inspect(|ledger| {
            let service = ledger.service(reading.team(), &definition.name)?;
            let calls: Vec<_> = service.calls_to_be_moved(&keeping).take(CALLS_READ_MAX).collect();
            Some((service.versions(&keeping), calls))
        });
        let Some((versions, calls)) = found.filter(|_| definition.is_service()) else { return Ok(Self::default()) };
        let mut late = 0;
        for (call, end) in &calls {
            late += usize::from(reading.job(*call)?.map_or(Ok(false), |call| outlasts(reading, &call, *end))?);
        }
        let least = if calls.len() == CALLS_READ_MAX { "at least " } else { "" };
        let jobs = format!("{least}{late} waiting job{}", if late == 1 { "" } else { "s" });
        let warning = (late > 0).then(|| match keeping.policy.stop_first {
            true => format!("{jobs} will continue on the new code, because old instances stop first"),
            false => format!(
                "{jobs} may outlast `keep` ({}), and would then continue on the new code; \
                 leave `keep` out, and they stay on their version",
                exact_span(keeping.policy.keep_ms)
            ),
        });
        Ok(Self { versions, warning })
    }
}

/// Whether a call waits for something that need not come before this time: an answer, a later time, or a person's resume.
fn outlasts(reading: &Reading, call: &JobRecord, end: Millis) -> ApiResult<bool> {
    let awaited = call.extras.iter().filter(|_| call.state.placed().is_none()).flat_map(|extras| &extras.awaited);
    for step in awaited.take(STEPS_READ_MAX) {
        if reading.job(*step)?.is_some_and(|step| is_held_beyond(&step, end)) {
            return Ok(true);
        }
    }
    Ok(is_held_beyond(call, end))
}

fn is_held_beyond(job: &JobRecord, end: Millis) -> bool {
    match job.state {
        JobState::Asked { since } => {
            job.question().and_then(|question| question.within).is_none_or(|within| since.after(within) > end)
        }
        JobState::Delayed { until } | JobState::BackingOff { until } => until > end,
        _ => job.paused.is_some() && !job.state.is_ended(),
    }
}
