//! Calls that still run after their grace period, as rows of the list of what is stuck (R175).

use std::collections::BTreeMap;

use quorla_api::{JobId, StuckGroup, StuckReason};
use quorla_ledger::units::Millis;

use crate::{overview::OverviewAnswers, reading::Reading, result::ApiResult, view::waiting::stuck_group};

/// Calls whose specifications are read, the oldest first.
const READ_MAX: usize = 500;
/// The time for the order to stop and for the report of the end, beyond the grace period.
const MESSAGES: Millis = Millis(1_000);

impl OverviewAnswers {
    /// One group for each queue and function. Also returns whether there may be more.
    pub(super) fn hung_calls(&self, reading: &Reading) -> ApiResult<(Vec<StuckGroup>, bool)> {
        let now = self.ledger.time();
        let mut stopping: Vec<(Millis, JobId)> = self.ledger.inspect(|ledger| {
            let seen = ledger.stopping_calls().filter(|(_, call)| reading.scope().sees(call.team()));
            seen.filter(|(since, _)| now.since(*since) > MESSAGES).map(|(since, call)| (since, call.id)).collect()
        });
        stopping.sort_unstable();
        let mut groups = BTreeMap::new();
        for &(since, id) in stopping.iter().take(READ_MAX) {
            let (Some(record), Some(spec)) = (reading.job(id)?, reading.spec_of(id)?) else { continue };
            let late_from = since.after(spec.kill.grace);
            let Some(placed) = record.state.placed().filter(|_| now.since(late_from) > MESSAGES) else { continue };
            let worker = self.ledger.inspect(|ledger| Some(ledger.node(placed.node)?.record().name.clone()));
            let Some(worker) = worker else { continue };
            let function = record.demand.function().map(str::to_owned);
            let oldest = || StuckGroup {
                job: Some(id),
                name: function.clone(),
                since_ms: late_from.0,
                why: format!("it was asked to stop, and still runs in the worker {worker}"),
                ..stuck_group(StuckReason::DoesNotStop, reading.team_name(record.team()), &record.queue, 0)
            };
            groups.entry((record.team(), record.queue.clone(), function.clone())).or_insert_with(oldest).jobs += 1;
        }
        Ok((groups.into_values().collect(), stopping.len() > READ_MAX))
    }
}
