//! Services whose instances keep failing, as rows of the list of what is stuck.

use quorla_api::{StuckGroup, StuckReason, limits::STUCK_GROUPS_MAX, plain::Plain};
use quorla_ledger::{ids::TeamId, service::Service};

use super::view::FailedInstance;
use crate::{reading::Reading, result::ApiResult, service::ServiceAnswers, view::waiting::stuck_group};

struct StuckService {
    team: TeamId,
    row: StuckGroup,
    failed: FailedInstance,
}

impl ServiceAnswers {
    /// Returns up to one more than an answer holds, so that the answer can say that there are more.
    pub(crate) fn stuck_services(&self, reading: &Reading) -> ApiResult<Vec<StuckGroup>> {
        let stuck: Vec<StuckService> = self.ledger.inspect(|ledger| {
            let seen = ledger.all_services().filter(|service| reading.scope().sees(service.record().team));
            seen.filter_map(|service| StuckService::of(&service)).take(STUCK_GROUPS_MAX + 1).collect()
        });
        let rows = stuck.into_iter().map(|StuckService { team, row, failed }| {
            let failure = self.instance_failure(reading, failed)?;
            let last_line = failure.last_lines.last().map(|line| Plain::default().text(line.as_bytes()));
            let why =
                last_line.map_or_else(|| failure.why.clone(), |line| format!("{}; its last line: {line}", failure.why));
            let queue = failure.job.map(|job| reading.job(job)).transpose()?.flatten().map(|job| job.queue);
            Ok(StuckGroup { why, queue: queue.unwrap_or_default(), team: reading.team_name(team), ..row })
        });
        rows.collect()
    }
}

impl StuckService {
    fn of(service: &Service<'_>) -> Option<Self> {
        let record = service.record();
        let trouble = service.stuck()?;
        let row = StuckGroup {
            job: trouble.job,
            name: Some(record.name.clone()),
            since_ms: trouble.at.0,
            ..stuck_group(StuckReason::InstancesKeepFailing, None, "", 1)
        };
        Some(Self { team: record.team, row, failed: FailedInstance::of_stuck(service)? })
    }
}
