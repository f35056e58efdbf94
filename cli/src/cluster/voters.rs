//! `quorla cluster voters` and `transfer-leader`: the number of voters, and which of them leads.

use clap::Args;

use super::members::{document, warn_if_changing};
use crate::dev::voters;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::job::key;
use crate::output::{Document, Output, Table, printed};
use crate::session::Session;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla cluster voters              how many vote, and who\n  \
    quorla cluster voters 5\n  quorla cluster voters 3 --dry-run\n\n\
    3 voters survive the loss of one, 5 the loss of two; each write waits for a majority. More nodes get a vote as \
    soon as they have a complete copy of the ledger; copying starts within half a minute. Nodes that lose their vote \
    continue as learners.\n\n\
    The command does not wait for the change. Before you stop a voter, run `quorla cluster voters`: it must show the new \
    number, and must not say that the voters are changing.";

pub(super) const TRANSFER_EXAMPLES: &str = "Examples:\n  quorla cluster transfer-leader\n  quorla cluster transfer-leader n2\n\n\
    Writes pause for some milliseconds. Without a name, an up-to-date voter becomes the leader; voters that are \
    drained or short of disk space are chosen last.";

#[derive(Debug, Args)]
pub(crate) struct Voters {
    /// Number of voters: 1, 3 or 5 [default: only show the current number]
    #[arg(value_name = "COUNT", value_parser = voters)]
    voters: Option<u8>,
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
    let view = match asked.voters {
        Some(voters) if !asked.dry_run => client.set_voters(voters, asked.idempotency_key).await?,
        _ => client.members().await?,
    };
    let wanted = asked.voters.unwrap_or(view.voters_wanted);
    let voting = view.members.iter().filter(|member| member.role.votes()).count();
    output.say(words(voting, wanted.into(), asked.dry_run));
    warn_if_changing(&view, output);
    printed(output, &document(&view), Exit::OK)
}

fn words(voting: usize, wanted: usize, dry_run: bool) -> String {
    let now = if voting == 1 { "1 node votes".to_owned() } else { format!("{voting} nodes vote") };
    let would = if dry_run { "would" } else { "will" };
    match wanted {
        _ if voting == wanted => now,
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
    use super::words;

    #[test]
    fn what_a_number_of_voters_changes_is_said() {
        for (voting, wanted, dry_run, expected) in [
            (1, 1, false, "1 node votes"),
            (3, 5, true, "3 nodes vote; 5 would, as soon as enough nodes have a complete copy of the ledger"),
            (5, 3, false, "5 nodes vote; 2 will lose their vote and continue as learners"),
        ] {
            assert_eq!(words(voting, wanted, dry_run), expected);
        }
    }
}
