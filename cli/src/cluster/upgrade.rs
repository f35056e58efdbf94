//! `quorla cluster upgrade`. Its `check` says whether a node can be restarted now, which one is next, and what can't be undone.

mod definitions;
mod ends;
mod finish;
mod libraries;
mod plan;
mod routes;

use clap::Subcommand;
use quorla_client::MembersView;
use quorla_client::version::OLDEST_RELEASE;

use super::{copies, is_working_voter, known};
use crate::Program;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, json};
use crate::session::Session;
use plan::{Build, Plan};

pub(super) const EXAMPLES: &str = "Examples:\n  quorla cluster upgrade check\n  quorla cluster upgrade check -o json\n  \
    quorla cluster upgrade check -o id        # the node to restart next\n\n\
    Run this command with the new program, before each restart; it changes nothing. On the node that it names as next, \
    replace the old program with the new one, and restart the node (systemctl restart quorla). Then run the check \
    again. To go back, do the same with the old program.\n\n\
    Exit code 1 when no node should be restarted now.";

#[derive(Debug, Subcommand)]
pub(crate) enum UpgradeCommand {
    /// Show each node's version, which node can be restarted now, which jobs that stops, and what can't be undone
    #[command(after_help = EXAMPLES)]
    Check,
    /// Turn on all features of the new version; after this, no node can go back
    #[command(after_help = finish::EXAMPLES)]
    Finish {
        /// Show what would change, and change nothing
        #[arg(long)]
        dry_run: bool,
    },
}

pub(super) async fn run(
    command: &UpgradeCommand,
    program: &dyn Program,
    session: &Session,
    output: &Output,
) -> Result<Exit, Fault> {
    match command {
        UpgradeCommand::Check => check(&Build::of(program), session, output).await,
        UpgradeCommand::Finish { dry_run } => finish::run(*dry_run, session, output).await,
    }
}

async fn check(build: &Build, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let client = session.connect().await?.client;
    let status = client.status().await?;
    // Only a leader knows which nodes vote and how far they lag behind.
    let members = match status.leader {
        Some(_) => client.members().await?,
        None => MembersView { voters_wanted: 0, members: Vec::new(), is_changing: false },
    };
    let mut plan = Plan::of(&status, &members, build);
    if status.leader.is_some() {
        let files = client.files_status().await?;
        // The plan knows of the voters that are down.
        let works = |node: &str| members.members.iter().any(|member| member.node == node && is_working_voter(member));
        plan.against.extend(copies::incomplete(&files, works));
        plan.next.take_if(|_| !plan.against.is_empty());
    }
    // A restart with the same program refuses no further library.
    let libraries = if plan.next.is_some() { libraries::too_old(&client).await? } else { Vec::new() };
    plan.next.take_if(|_| !libraries.is_empty());
    plan.against.extend_from_slice(&libraries);
    if let Some(next) = &plan.next {
        if status.needs.command_version < build.command_version {
            plan.refuses = routes::refused(&client).await?;
        }
        plan.ends = ends::on_node(&client, next).await?;
    }
    if plan.against.is_empty() && status.needs.command_version < build.command_version {
        plan.at_next_apply = definitions::changes(&client).await?;
    }
    show(&plan, output)?;
    if plan.against.is_empty() {
        return Ok(Exit::OK);
    }
    let fault = Fault::new(
        Exit::OTHER,
        "restart_is_not_safe",
        format!("a restart is not safe now: {}", plan.against.join("; ")),
    );
    Err(match libraries.is_empty() {
        true => fault.hint("Wait, or look for the cause: quorla doctor"),
        false => fault.hint(format!(
            "This program refuses libraries before {OLDEST_RELEASE}. Apply the service with a newer one, and let the jobs \
             of its old versions end, or move them: quorla service move --help"
        )),
    })
}

/// Prints one JSON document, or a table of the nodes and then the result.
fn show(plan: &Plan, output: &Output) -> Result<(), Fault> {
    let ids = plan.next.iter().cloned().collect();
    if output.is_structured() {
        return output.document(&Document { json: json(plan), table: Table::pairs(), ids });
    }
    let mut nodes = Table::new(["NODE", "ROLE", "RUNS", "LAG", "TO DO"]);
    for step in &plan.nodes {
        let runs = known(step.version.as_ref());
        let lag = known(step.lag);
        nodes.row([step.node.clone(), step.role.to_string(), runs, lag, step.to_do(plan).to_owned()]);
    }
    output.document(&Document { json: json(&plan.nodes), table: nodes, ids })?;
    let mut words = Table::pairs();
    words.pair("this program", &plan.program);
    words.pair("restart now", if plan.against.is_empty() { "safe, one node at a time" } else { "not now" });
    words.maybe("next", plan.next.as_ref());
    for refused in &plan.refuses {
        words.pair("it will refuse", refused);
    }
    for ended in &plan.ends {
        words.pair("restarting it stops", ended);
    }
    for change in &plan.changes {
        words.pair("changes for jobs", change);
    }
    for undoable in &plan.lasting {
        words.pair("can't be undone", undoable);
    }
    for change in &plan.at_next_apply {
        words.pair("at its next apply", change);
    }
    output.raw(b"\n")?;
    output.document(&Document { json: json(plan), table: words, ids: Vec::new() })
}
