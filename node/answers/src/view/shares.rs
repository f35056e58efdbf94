//! How fair shares affect a queued job, in words. They name no other team, and no other value of a label.

use quorla_api::GPU;
use quorla_ledger::{
    Ledger,
    explain::WaitReason,
    ids::JobId,
    limits::OVERTAKINGS_MAX,
    reply::Rejection,
    team::{Fairness, GroupFairness, Resource, TeamFairness, TeamQuota},
};

/// A suffix for the reason why a job waits. Empty unless the job competes with others for the next free slot.
pub(super) fn words(ledger: &Ledger, job: JobId, waiting: &WaitReason) -> String {
    let is_busy = |rejection: &Rejection| matches!(rejection, Rejection::TooBusy(_) | Rejection::Reserved { .. });
    let waits_for_place = match waiting {
        WaitReason::Place(rejections) if rejections.iter().any(|(_, rejection)| is_busy(rejection)) => true,
        WaitReason::QueueLimit(_) | WaitReason::Rate(_) | WaitReason::TeamQuota { .. } => false,
        _ => return String::new(),
    };
    let Fairness { team, group } = ledger.fairness_of(job);
    let parts = [team.filter(|_| waits_for_place).map(of_team), group.map(of_group)];
    parts.into_iter().flatten().map(|part| format!("; {part}")).collect()
}

fn of_team(fairness: TeamFairness<'_>) -> String {
    let TeamFairness { resource, needs, used, share, is_behind, is_below_share } = fairness;
    let amount = |amount: u64| match resource {
        Resource::Slots => TeamQuota::Slots.amount(amount),
        Resource::Cpu => TeamQuota::Cpu.amount(amount),
        Resource::Memory => TeamQuota::Memory.amount(amount),
        Resource::Counted(GPU) => TeamQuota::Gpus.amount(amount),
        Resource::Counted(name) => format!("{amount} of {name}"),
    };
    let next = match (resource, is_behind) {
        (Resource::Slots, true) => "the next free slot goes to a team that is further below its share",
        (_, true) => "a team that is further below its share goes first",
        (Resource::Slots, false) if needs == 1 => "the next free slot goes to it",
        (_, false) => "it goes before other teams once a node has room",
    };
    let passing = match (needs > 1, is_below_share) {
        (false, _) => String::new(),
        (true, true) => format!("; after {OVERTAKINGS_MAX} other jobs have passed it, a node is kept free for it"),
        (true, false) => "; smaller jobs can pass it while its team is not below its share".to_owned(),
    };
    format!("its team uses {} and has a fair share of {}, so {next}{passing}", amount(used), amount(share))
}

fn of_group(GroupFairness { label, has_value, slots, is_behind }: GroupFairness) -> String {
    let whose = if has_value { "with its value" } else { "without a value" };
    let next = if is_behind { "another value has" } else { "they have" };
    let slots = TeamQuota::Slots.amount(slots);
    format!("its queue is shared fairly by the label {label}: jobs {whose} use {slots}, and {next} the next turn")
}
