//! Running jobs that stall at their memory limit. Only their nodes know, so they are asked.

use quorla_actors::kind::process::Stall;
use quorla_api::{ReadLevel, Stuck, StuckGroup, StuckReason, amount::size, limits::STUCK_GROUPS_MAX};
use quorla_ledger::record::{JobRecord, JobState};

use crate::{handle::LedgerHandle, parts::inspections::Inspections, result::ApiResult, scope::Scope};

/// How many stalled attempts one answer looks up.
const LOOKED_UP_MAX: usize = 1_000;

/// Why a running job with a memory limit makes little progress, if that is so.
pub(super) async fn why_stalled(inspections: &Inspections, record: &JobRecord) -> Option<String> {
    let stalls = inspections.stalls().await;
    stalls.iter().find(|stall| is_current(stall, record)).map(words)
}

/// Adds a group for each queue and limit.
pub(crate) async fn add_stalled(
    ledger: &LedgerHandle,
    inspections: &Inspections,
    scope: Scope,
    stuck: &mut Stuck,
) -> ApiResult<()> {
    let mut stalls = inspections.stalls().await;
    if stalls.is_empty() {
        return Ok(());
    }
    stalls.sort_by_key(|stall| std::cmp::Reverse(stall.for_ms));
    let reading = ledger.read(scope, "list the jobs that are stuck", ReadLevel::Stale).await?;
    for stall in stalls.iter().take(LOOKED_UP_MAX) {
        let Some(record) = reading.job(stall.job)?.filter(|record| is_current(stall, record)) else { continue };
        let why = words(stall);
        let team = reading.team_name(record.team());
        match stuck
            .groups
            .iter_mut()
            .find(|group| group.team == team && group.queue == record.queue && group.why == why)
        {
            Some(group) => group.jobs += 1,
            None => stuck.groups.push(StuckGroup {
                reason: StuckReason::StallsAtMemoryLimit,
                why,
                jobs: 1,
                job: Some(record.id),
                name: Some(record.name),
                queue: record.queue,
                since_ms: stuck.now_ms.saturating_sub(stall.for_ms),
                paused: None,
                step: None,
                command: None,
                team,
            }),
        }
    }
    stuck.groups.sort_by_key(|group| group.since_ms);
    stuck.more |= stalls.len() > LOOKED_UP_MAX || stuck.groups.len() > STUCK_GROUPS_MAX;
    stuck.groups.truncate(STUCK_GROUPS_MAX);
    Ok(())
}

fn is_current(stall: &Stall, record: &JobRecord) -> bool {
    matches!(&record.state, JobState::Running(placed) if placed.fence == stall.fence)
}

fn words(stall: &Stall) -> String {
    let limit = size(stall.limit_bytes);
    format!("it stalls at its memory limit of {limit}, and reads the same pages from the disk again and again")
}
