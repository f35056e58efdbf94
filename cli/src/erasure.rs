//! `quorla forget` and `quorla job delete`: count, ask, erase, and wait.

use std::time::Duration;

use clap::{ArgGroup, Args};
use quorla_client::words::who;
use quorla_client::{Client, EraseTerms, Erasure, ErasureCounts, ErasureState, ErasureTarget, JobId};

use crate::confirm::confirm_deletion;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::{key, label};
use crate::job::filters::Selection;
use crate::output::{Document, Output, Table, date, json, printed};
use crate::session::{Connected, Session};

pub(crate) const FORGET_EXAMPLES: &str = "Examples:\n  quorla forget --label customer=acme --key acme --dry-run\n  \
    quorla forget --label customer=acme --key acme --cancel --yes --wait\n  quorla forget --status\n\n\
    Erases what has the label or the key, in one team: jobs with their steps, inputs, results and output, cached results, kept \
    events, states, and files that nothing else needs. Costs stay, without the label. Backups and the archive keep their copies.";
pub(crate) const DELETE_EXAMPLES: &str = "Examples:\n  quorla job delete 3f2k\n  \
    quorla job delete --queue imports --state failed --until 7d --dry-run\n\n\
    A job is erased with its steps, input, result, output, and the files that nothing else needs. Filters leave out jobs that \
    have not ended. Backups and the archive keep their copies.";

const LOOK_EVERY: Duration = Duration::from_millis(200);
/// After this long, the command says what it waits for.
const SILENCE_MAX: Duration = Duration::from_secs(2);

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("what").args(["label", "key", "status"]).required(true).multiple(true)))]
pub(crate) struct Forget {
    /// Erase the jobs with this label
    #[arg(long, value_name = "NAME=VALUE", value_parser = label)]
    label: Option<(String, String)>,
    /// Erase the jobs, states and events with this key, and the file set with this name
    #[arg(long, value_parser = key())]
    key: Option<String>,
    /// Cancel those jobs that have not ended
    #[arg(long)]
    cancel: bool,
    /// List the erasures and how far they are, or show the one with this id
    #[arg(long, value_name = "ERASURE", num_args = 0..=1, conflicts_with_all = ["label", "key", "cancel", "dry_run", "yes"])]
    #[allow(clippy::option_option, reason = "that is how clap tells a flag without a value from no flag")]
    status: Option<Option<JobId>>,
    #[command(flatten)]
    manner: Manner,
}

#[derive(Debug, Args)]
pub(crate) struct Delete {
    /// Ids of jobs, unique prefixes of them, their names, or `last`
    #[arg(value_name = "JOB")]
    jobs: Vec<String>,
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    manner: Manner,
}

#[derive(Debug, Args)]
struct Manner {
    /// Show what would be erased, and erase nothing
    #[arg(long)]
    dry_run: bool,
    /// Erase without asking
    #[arg(short, long)]
    yes: bool,
    /// Also wait until every node has removed the bytes from its disk
    #[arg(long, conflicts_with = "dry_run")]
    wait: bool,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
}

pub(crate) async fn forget(arguments: Forget, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Forget { label, key, cancel, status, manner } = arguments;
    let connected = session.connect_to_wait().await?;
    let client = &connected.client;
    let document = match status {
        Some(None) => list(&client.erasures().await?),
        Some(Some(id)) if manner.wait => document(&awaited(client, id, true, session, output).await?),
        Some(Some(id)) => document(&client.erasure(id).await?),
        None => {
            let label = label.map(|(name, value)| format!("{name}={value}"));
            let target = ErasureTarget::Forget(quorla_client::Forget { label, key, cancel });
            return erase(target, manner, &connected, session, output).await;
        }
    };
    printed(output, &document, Exit::OK)
}

pub(crate) async fn delete(arguments: Delete, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Delete { jobs, selection, manner } = arguments;
    selection.check("delete jobs")?;
    if jobs.is_empty() == selection.is_empty() {
        return Err(Fault::usage("delete jobs: name either jobs, or filters such as --queue or --label"));
    }
    let connected = session.connect_to_wait().await?;
    let mut ids = Vec::new();
    for text in &jobs {
        ids.push(connected.job_to_change(text).await?);
    }
    let now_ms = connected.client.server_ms();
    let mut filter = selection.query(now_ms);
    if !manner.yes && !manner.dry_run {
        // Jobs that are submitted while the question is open have not been counted.
        filter.until_ms.get_or_insert(now_ms);
    }
    let target = if ids.is_empty() { ErasureTarget::Matching(filter) } else { ErasureTarget::Jobs(ids) };
    erase(target, manner, &connected, session, output).await
}

async fn erase(
    target: ErasureTarget,
    manner: Manner,
    Connected { client, profile, .. }: &Connected,
    session: &Session,
    output: &Output,
) -> Result<Exit, Fault> {
    let Manner { dry_run, yes, wait, idempotency_key } = manner;
    let team = client.welcome().await?.team;
    let place = team.map_or_else(|| format!("profile {profile}"), |team| format!("team {team}, profile {profile}"));
    if dry_run || !yes {
        let planned = client.erase(target.clone(), EraseTerms { dry_run: true, idempotency_key: None }).await?;
        let is_refused = planned.counts.live_jobs > 0 && matches!(&target, ErasureTarget::Forget(it) if !it.cancel);
        if dry_run || (planned.counts.jobs == 0 && !matches!(target, ErasureTarget::Forget(_))) {
            output.say(format!("quorla: nothing is erased ({place})"));
            if is_refused {
                output.say("quorla: some of these jobs have not ended; without --cancel, the command is refused");
            }
            return printed(output, &document(&planned), Exit::OK);
        }
        output.say(table(&planned).render(true, false).trim_end());
        if is_refused {
            return Err(Fault::new(
                Exit::CONFLICT,
                "job_has_not_ended",
                "forget data: some of these jobs have not ended",
            )
            .hint("Wait for their end, or add --cancel."));
        }
        confirm_deletion(output, "erase data", &format!("Erase it ({place})?"))?;
    }
    let begun = client.erase(target, EraseTerms { dry_run: false, idempotency_key }).await?;
    let id = begun.id.ok_or_else(|| Fault::other("erase data", "the answer has no id"))?;
    let erasure = awaited(client, id, wait, session, output).await?;
    if erasure.state != ErasureState::Done {
        output.say(format!(
            "quorla: the nodes now remove the bytes from their disks: quorla forget --status {id} --wait"
        ));
    }
    printed(output, &document(&erasure), Exit::OK)
}

/// Waits until the data is gone from the ledger, or also from the disks.
async fn awaited(
    client: &Client,
    id: JobId,
    disks: bool,
    session: &Session,
    output: &Output,
) -> Result<Erasure, Fault> {
    let mut slept = Duration::ZERO;
    let mut said = String::new();
    let wait = async {
        loop {
            let erasure = client.erasure(id).await?;
            let what = match erasure.state {
                ErasureState::Removing if erasure.waits_for.is_empty() => {
                    "the leader, or for a running backup".to_owned()
                }
                ErasureState::Removing => format!("the end of {}", short_ids(&erasure.waits_for)),
                ErasureState::Scrubbing if disks => format!("the disks of {}", erasure.nodes.join(", ")),
                _ => return Ok::<_, Fault>(erasure),
            };
            if slept > SILENCE_MAX && what != said {
                output.say(format!("quorla: erasure {id} waits for {what}; it continues without this command"));
                said = what;
            }
            tokio::time::sleep(LOOK_EVERY).await;
            slept += LOOK_EVERY;
        }
    };
    session.patiently("erase data", wait).await
}

fn document(erasure: &Erasure) -> Document {
    Document { json: json(erasure), table: table(erasure), ids: erasure.id.iter().map(ToString::to_string).collect() }
}

fn table(erasure: &Erasure) -> Table {
    let Erasure { id, state, counts, waits_for, nodes, archive_batches, backups_until_ms, .. } = erasure;
    let ErasureCounts { jobs, live_jobs, states_kept, .. } = *counts;
    let mut table = Table::pairs();
    table.maybe("erasure", id.map(|id| format!("{id} ({})", state.as_str())));
    table.pair(
        "jobs",
        if live_jobs > 0 { format!("{jobs}, of which {live_jobs} had not ended") } else { jobs.to_string() },
    );
    for (name, count) in [
        ("steps", counts.steps),
        ("cached results", counts.cached_results),
        ("events", counts.events),
        ("states", counts.states),
        ("named file sets", counts.file_names),
        ("file sets", counts.file_sets),
        ("costs made anonymous", counts.cost_sums),
    ] {
        table.maybe(name, (count > 0).then_some(count));
    }
    table.maybe(
        "states that stay",
        (states_kept > 0).then(|| format!("{states_kept}; `quorla forget --key` erases one")),
    );
    table.maybe("waits for", (!waits_for.is_empty()).then(|| short_ids(waits_for)));
    table.maybe("still on the disks of", (!nodes.is_empty()).then(|| nodes.join(", ")));
    let scheduled = backups_until_ms.map(|ms| format!("scheduled ones keep it until {}; others", date(ms)));
    table.pair("backups", format!("{} keep it until you remove them", scheduled.as_deref().unwrap_or("earlier ones")));
    for batch in archive_batches {
        table.pair("stays in the archive", batch);
    }
    let unnamed = counts.archive_batches.saturating_sub(archive_batches.len() as u64);
    table.maybe("stays in the archive", (unnamed > 0).then(|| format!("and in {unnamed} more batches")));
    table
}

fn list(erasures: &[Erasure]) -> Document {
    let mut table = Table::new(["ID", "STATE", "BEGAN", "BY", "JOBS", "WAITS FOR"]);
    let mut ids = Vec::new();
    for erasure in erasures {
        let id = erasure.id.map(|id| id.to_string()).unwrap_or_default();
        let waits_for = if erasure.nodes.is_empty() { short_ids(&erasure.waits_for) } else { erasure.nodes.join(", ") };
        let state = erasure.state.as_str().to_owned();
        table.row([
            id.clone(),
            state,
            date(erasure.began_ms),
            who(&erasure.by),
            erasure.counts.jobs.to_string(),
            waits_for,
        ]);
        ids.push(id);
    }
    Document { json: json(&erasures), table, ids }
}

fn short_ids(jobs: &[JobId]) -> String {
    jobs.iter().map(|job| job.short()).collect::<Vec<_>>().join(", ")
}
