//! `quorla job list --stuck`: the rows of the console's first page.

use quorla_client::{Client, StuckGroup, StuckReason, words::shell_words};

use crate::{
    exit::Exit,
    fault::Fault,
    output::{Document, Output, Table, json, printed, span},
};

pub(super) async fn show(client: &Client, output: &Output) -> Result<Exit, Fault> {
    let stuck = client.stuck().await?;
    let mut table = Table::new(["JOB", "STUCK FOR", "WHY", "WHAT HELPS"]);
    for group in &stuck.groups {
        table.row([group.what(), span(stuck.now_ms.saturating_sub(group.since_ms)), group.why.clone(), help(group)]);
    }
    table.teams(stuck.groups.iter().map(|group| &group.team));
    let ids = stuck.groups.iter().filter_map(|group| group.job).map(|job| job.to_string()).collect();
    let json = if output.is_lines() { json(&stuck.groups) } else { json(&stuck) };
    output.screen()?;
    let exit = printed(output, &Document { json, table, ids }, Exit::OK)?;
    if stuck.more {
        output.say("there may be more reasons than are shown");
    } else if stuck.groups.is_empty() {
        output.say("nothing is stuck");
    }
    Ok(exit)
}

fn help(group: &StuckGroup) -> String {
    let job = group.job.map(|job| job.short()).unwrap_or_default();
    let name = group.name.as_deref().unwrap_or_default();
    let help = match group.reason {
        _ if let Some(command) = &group.command => command.clone(),
        StuckReason::QueueIsPaused => {
            format!("quorla queue resume {}", shell_words(std::slice::from_ref(&group.queue)))
        }
        StuckReason::BreakerHasTripped => format!(
            "fix what its jobs fail on; to start them at once: quorla queue resume {}",
            shell_words(std::slice::from_ref(&group.queue))
        ),
        StuckReason::JobIsPaused => format!("quorla job resume {job}"),
        StuckReason::RunFailed if group.job.is_none() => format!("quorla definition run {name}"),
        StuckReason::RunsAreSkipped if group.job.is_none() => {
            format!("raise the limit; see quorla definition info {name}")
        }
        StuckReason::RunsAreSkipped => format!("let the waiting run start, or cancel it; see quorla job explain {job}"),
        StuckReason::KeepsRestarting => format!("see why it ends: quorla job logs {job}"),
        StuckReason::InstancesKeepFailing => format!("apply a version that works; see quorla service info {name}"),
        StuckReason::RunFailed => format!("quorla job retry {job}"),
        StuckReason::StallsAtMemoryLimit => {
            format!("quorla job cancel {job}, and submit it with a higher --memory-limit")
        }
        StuckReason::UndoFailed => format!("undo it: quorla job retry {job}; or leave it: quorla job cancel {job}"),
        StuckReason::DoesNotStop => "restart that worker; one with `processes` ends such calls itself".to_owned(),
        StuckReason::NoWorker => "start a worker".to_owned(),
        StuckReason::NoNode => format!("provide a node that fits, or cancel it; see quorla job explain {job}"),
    };
    // Names mean something only within their team.
    let team = group.team.as_ref().filter(|_| help.contains("quorla ") && !help.contains("quorla job "));
    team.map_or_else(|| help.clone(), |team| format!("{help} --team {team}"))
}
