//! `quorla cluster voters` and `transfer-leader`: the number of voters, and which of them leads.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Args;
use quorla_client::clock::Stopwatch;
use quorla_client::{Client, MemberRole, MemberView, MembersView, Request, SetVoters};

use super::copies;
use super::members::{document, is_working_voter, node_votes, warn_if_changing};
use crate::dev::voters;
use crate::dry_run::DryRun;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::output::{Document, Output, Table, printed};
use crate::session::Session;

const ATTEMPT: &str = "wait for the voters";
const LOOK_EVERY: Duration = Duration::from_millis(200);
/// Between two messages about the file sets that voters lack.
const SAY_EVERY: Duration = Duration::from_secs(10);

pub(super) const EXAMPLES: &str = "Examples:\n  quorla cluster voters              how many vote, and who\n  \
    quorla cluster voters 5 --wait\n  quorla cluster voters 3 --dry-run\n\n\
    3 voters survive the loss of one, 5 the loss of two; each write waits for a majority. More nodes get a vote as \
    soon as they have a complete copy of the ledger; copying starts within half a minute. Nodes that lose their vote \
    continue as learners.\n\n\
    Do not stop a voter until the change is complete, and each voter has all file sets; --wait waits for that, even while \
    nodes are missing. Without COUNT, it waits for the number that is already set: use that before and after you empty \
    the disk of a voter. A timeout, Ctrl-C or a lost quorum ends only the wait: the number stays \
    set.";

pub(super) const TRANSFER_EXAMPLES: &str = "Examples:\n  quorla cluster transfer-leader\n  quorla cluster transfer-leader n2\n\n\
    Writes pause for some milliseconds. Without a name, an up-to-date voter becomes the leader; voters that are \
    drained or short of disk space are chosen last.";

#[derive(Debug, Args)]
pub(crate) struct Voters {
    /// Number of voters: 1, 3 or 5 [default: only show the current number]
    #[arg(value_name = "COUNT", value_parser = voters)]
    voters: Option<u8>,
    /// Wait until the change is complete and each voter has all file sets; the exit code is 7 if --timeout expires first
    #[arg(long, conflicts_with = "dry_run")]
    wait: bool,
    /// Show what would change, and change nothing
    #[arg(long, requires = "voters")]
    dry_run: bool,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key(), requires = "voters")]
    idempotency_key: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct Transfer {
    /// Node that becomes the leader
    #[arg(value_name = "NODE")]
    node: Option<String>,
}

pub(super) async fn run(asked: Voters, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let client = session.connect().await?.client;
    let mut view = match asked.voters {
        Some(voters) if !asked.dry_run => client.set_voters(voters, asked.idempotency_key).await?,
        Some(voters) => {
            let change = SetVoters { request_id: client.draw_request_id(), voters, idempotency_key: None };
            DryRun::of(&client, &Request::SetVoters(change)).await?;
            client.members().await?
        }
        None => client.members().await?,
    };
    let wanted = asked.voters.unwrap_or(view.voters_wanted);
    let voted_before = voting(&view);
    output.say(words(voted_before, wanted.into(), asked.dry_run));
    warn_if_changing(&view, output);
    let missing = usize::from(wanted).saturating_sub(possible_voters(&view));
    if missing > 0 && (asked.wait || asked.voters.is_some()) {
        output.say(format!("warning: there are too few nodes for {wanted} voters; start {missing} more"));
    }
    if asked.wait {
        view = session.patiently(ATTEMPT, wait_for_voters(&client, wanted, output)).await.map_err(with_timeout_hint)?;
        if voting(&view) != voted_before {
            output.say(words(voting(&view), wanted.into(), false));
        }
    }
    for voter in view.members.iter().filter(|member| member.role.votes() && !is_working_voter(member)) {
        output
            .say(format!("warning: the voter {} is down or stalled; check it before you stop another one", voter.node));
    }
    printed(output, &document(&view), Exit::OK)
}

async fn wait_for_voters(client: &Client, wanted: u8, output: &Output) -> Result<MembersView, Fault> {
    let mut said = None::<Stopwatch>;
    loop {
        let mut view = client.members().await?;
        if view.voters_wanted != wanted {
            // A new leader may not have applied the number yet. Unlike the list of members, that of nodes waits until it has.
            client.nodes().await?;
            view = client.members().await?;
        }
        if is_complete(&view, wanted)? {
            let files = client.files_status().await?;
            let incomplete = copies::incomplete(&files, |_| true);
            if incomplete.is_empty() {
                if let Some(lost @ 1..) = files.sets_lost {
                    output.say(format!("warning: no running node has an intact copy of {lost} of the file sets"));
                }
                return Ok(view);
            }
            if said.as_ref().is_none_or(|said| said.elapsed() >= SAY_EVERY) {
                output.say(format!("waiting: {}", incomplete.join("; ")));
                said = Some(Stopwatch::start());
            }
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

/// Whether the change to `wanted` voters is committed. Fails if the cluster no longer aims for that number.
fn is_complete(view: &MembersView, wanted: u8) -> Result<bool, Fault> {
    if view.voters_wanted != wanted {
        let message = format!("{ATTEMPT}: another command has set the number of voters to {}", view.voters_wanted);
        return Err(Fault::new(Exit::CONFLICT, "voters_changed", message)
            .hint("To wait for the new number, run: quorla cluster voters --wait"));
    }
    // R1: a node with a new data directory has the vote of its former one until the new one has caught up.
    let is_new = |member: &MemberView| member.role == MemberRole::Learner && node_votes(&view.members, &member.node);
    Ok(voting(view) == usize::from(wanted) && !view.is_changing && !view.members.iter().any(is_new))
}

fn with_timeout_hint(fault: Fault) -> Fault {
    match fault.exit {
        Exit::WAIT_TIMED_OUT => {
            fault.hint("The number stays set. Check that enough nodes are running: quorla cluster status")
        }
        _ => fault,
    }
}

fn voting(view: &MembersView) -> usize {
    view.members.iter().filter(|member| member.role.votes()).count()
}

/// How many nodes vote, or could get a vote.
fn possible_voters(view: &MembersView) -> usize {
    let possible = view.members.iter().filter(|member| member.role.votes() || (member.up && member.wish.is_none()));
    possible.map(|member| &member.node).collect::<BTreeSet<_>>().len()
}

fn words(voting: usize, wanted: usize, dry_run: bool) -> String {
    let now = if voting == 1 { "1 node votes".to_owned() } else { format!("{voting} nodes vote") };
    let would = if dry_run { "would" } else { "will" };
    match wanted {
        _ if voting == wanted => now,
        _ if voting == wanted + 1 => format!("{now}; 1 {would} lose its vote and continue as a learner"),
        _ if voting > wanted => format!("{now}; {} {would} lose their vote and continue as learners", voting - wanted),
        _ => format!("{now}; {wanted} {would}, as soon as enough nodes have a complete copy of the ledger"),
    }
}

pub(super) async fn transfer(asked: Transfer, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let leader = session.connect().await?.client.transfer_leader(asked.node.as_deref()).await?;
    if let Some(wanted) = asked.node.filter(|wanted| *wanted != leader) {
        output.say(format!("warning: {wanted} did not take over in time, and {leader} was elected; try again"));
    }
    let mut table = Table::pairs();
    table.pair("leader", &leader);
    printed(output, &Document { json: serde_json::json!({ "leader": leader }), table, ids: vec![leader] }, Exit::OK)
}

#[cfg(test)]
mod tests {
    use super::{Exit, MembersView, is_complete, words};

    #[test]
    fn a_wait_ends_when_the_change_is_committed_or_replaced() {
        let voter = serde_json::json!({"node": "n", "role": "voter", "reachable": true, "up": true});
        for (voting, voters_wanted, is_changing, expected) in [
            (3, 3, false, Ok(true)),
            (3, 3, true, Ok(false)),
            (1, 3, false, Ok(false)),
            (5, 3, false, Ok(false)),
            (3, 5, false, Err((Exit::CONFLICT, "voters_changed"))),
        ] {
            let members = vec![serde_json::from_value(voter.clone()).unwrap(); voting];
            let view = MembersView { voters_wanted, members, is_changing };
            assert_eq!(is_complete(&view, 3).map_err(|fault| (fault.exit, fault.code)), expected, "{view:?}");
        }
    }

    #[test]
    fn what_a_number_of_voters_changes_is_said() {
        for (voting, wanted, dry_run, expected) in [
            (1, 1, false, "1 node votes"),
            (3, 5, true, "3 nodes vote; 5 would, as soon as enough nodes have a complete copy of the ledger"),
            (2, 1, false, "2 nodes vote; 1 will lose its vote and continue as a learner"),
            (5, 3, false, "5 nodes vote; 2 will lose their vote and continue as learners"),
        ] {
            assert_eq!(words(voting, wanted, dry_run), expected);
        }
    }
}
