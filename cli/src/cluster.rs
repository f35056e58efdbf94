//! `quorla cluster`.

mod admission;
mod authority;
mod copies;
mod members;
mod revoke;
mod rotate;
mod upgrade;
mod voters;

use clap::Subcommand;
use quorla_client::{Client, ClusterStatus, DrainView, GPU, NodeDisk, NodeRole, NodeView};

use crate::Program;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, date, json, span};
use crate::session::Session;
use crate::watch::Watch;
use crate::without_server::{AnyArguments, refuse};

pub(crate) use members::{is_working_voter, node_votes, spare_voters};

/// How long the status waits for the voters' file sets.
const FILES_WAIT: std::time::Duration = std::time::Duration::from_secs(3);

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Create a cluster; the node of this machine is its first one
    Init(AnyArguments),
    /// Create a join token for one node, or for any number of nodes of a pool
    #[command(name = "join-token", after_help = admission::JOIN_EXAMPLES)]
    JoinToken(admission::JoinToken),
    /// Replace the administrator's token, on the machine of a node that stores the cluster's data
    #[command(name = "reset-admin-token")]
    ResetAdminToken(AnyArguments),
    /// Show leader, term, applied indexes, lag, slots and memory; works without a quorum
    #[command(
        after_help = "Examples:\n  quorla cluster status\n  quorla cluster status --watch\n  quorla cluster status -o json\n\n\
                            For the other nodes, APPLIED is the last entry that they have stored. It and LAG can be a \
                            quarter of a second old, so under load they may not match the row of the node that answers.\n\n\
                            Exit code 6 when no leader is known."
    )]
    Status(Watch),
    /// Show the nodes that replicate the cluster's data: role, storage, lag, and planned changes
    #[command(after_help = members::EXAMPLES)]
    Members(Watch),
    /// Show or set the number of voters: the nodes that elect the leader and confirm each write
    #[command(after_help = voters::EXAMPLES)]
    Voters(voters::Voters),
    /// Transfer leadership to another voter
    #[command(after_help = voters::TRANSFER_EXAMPLES)]
    TransferLeader(voters::Transfer),
    /// Show the cluster's root certificates, which nodes use them until when, and revoked keys
    #[command(after_help = "Examples:\n  quorla cluster ca\n  quorla cluster ca -o json")]
    Ca,
    /// Replace the cluster's root certificate without interruption
    #[command(name = "rotate-ca", after_help = rotate::EXAMPLES)]
    RotateCa(rotate::Rotate),
    /// Revoke a client's key on every node, and close its connections
    #[command(after_help = revoke::EXAMPLES)]
    Revoke(revoke::Revoke),
    /// Upgrade the nodes to another version, one at a time
    #[command(subcommand)]
    Upgrade(upgrade::UpgradeCommand),
    /// Recover a cluster that has permanently lost a majority of its voters; first reports what may be lost
    Recover(AnyArguments),
}

pub(crate) async fn run(
    command: ClusterCommand,
    program: &dyn Program,
    session: &Session,
    output: &Output,
) -> Result<Exit, Fault> {
    match command {
        ClusterCommand::Init(_) => refuse("cluster init"),
        ClusterCommand::JoinToken(asked) => admission::join_token(asked, session, output).await,
        ClusterCommand::ResetAdminToken(_) => refuse("cluster reset-admin-token"),
        ClusterCommand::Status(watch) => {
            let connected = session.connect().await?;
            watch.run(output, async |output: &Output| status(&connected.client, output).await).await
        }
        ClusterCommand::Members(watch) => members::run(&watch, session, output).await,
        ClusterCommand::Voters(asked) => voters::run(asked, session, output).await,
        ClusterCommand::TransferLeader(asked) => voters::transfer(asked, session, output).await,
        ClusterCommand::Ca => authority::run(session, output).await,
        ClusterCommand::RotateCa(rotate) => rotate::run(rotate, session, output).await,
        ClusterCommand::Revoke(revoke) => revoke::run(revoke, program, session, output).await,
        ClusterCommand::Upgrade(upgrade) => upgrade::run(&upgrade, program, session, output).await,
        ClusterCommand::Recover(_) => refuse("cluster recover"),
    }
}

async fn status(client: &Client, output: &Output) -> Result<Exit, Fault> {
    let status = client.status().await?;
    let incomplete = incomplete_voters(client, &status).await;
    output.screen()?;
    if output.is_structured() {
        let mut json = json(&status);
        json["files_incomplete"] = incomplete.into();
        output.document(&Document { json, table: Table::pairs(), ids: vec![status.cluster_id.clone()] })?;
    } else {
        let mut summary = summary(&status);
        for words in incomplete {
            summary.table.pair("not complete", words);
        }
        output.document(&summary)?;
        let table = node_rows(&status.nodes);
        output.raw(b"\n")?;
        output.document(&Document { json: json(&status.nodes), table, ids: Vec::new() })?;
    }
    Ok(if status.leader.is_some() { Exit::OK } else { Exit::UNAVAILABLE })
}

/// The status must also work without a quorum, and for the tokens of teams, which may not ask about all files.
async fn incomplete_voters(client: &Client, status: &ClusterStatus) -> Vec<String> {
    if status.leader.is_none() {
        return Vec::new();
    }
    let is_reachable = |name: &str| status.nodes.iter().any(|node| node.name == name && node.reachable);
    match tokio::time::timeout(FILES_WAIT, client.files_status()).await {
        Ok(Ok(files)) => copies::incomplete(&files, is_reachable),
        Ok(Err(_)) => Vec::new(),
        Err(_) => vec!["the voters have not said in time which file sets they have".to_owned()],
    }
}

fn summary(status: &ClusterStatus) -> Document {
    let mut table = Table::pairs();
    table.pair("cluster", format!("{} ({})", status.cluster_name, status.cluster_id));
    table.pair("leader", status.leader.as_deref().unwrap_or("none is known"));
    table.pair("term", status.term);
    table.pair("applied", format!("{} on {}", status.applied_index, status.answered_by));
    table.maybe("content hash", status.content_hash.as_ref().map(|hash| format!("{} at {}", hash.hash, hash.index)));
    table.pair("jobs not ended", status.jobs_live);
    table.maybe("encryption key", status.encryption_key.as_ref());
    table.maybe("taken over", status.takeover.as_ref().map(takeover_words));
    Document { json: json(status), table, ids: Vec::new() }
}

/// Describes which cluster has taken over, and what that means for this one.
pub(crate) fn takeover_words(takeover: &quorla_client::TakeoverView) -> String {
    let quorla_client::TakeoverView { node, generation, .. } = takeover;
    let at = date(takeover.at_ms);
    format!("by {node} at {at} (generation {generation}); this cluster accepts and starts no jobs")
}

/// Nodes as rows of a table.
pub(crate) fn node_rows(nodes: &[NodeView]) -> Table {
    let header = ["NAME", "ROLE", "RAFT ID", "ADDRESS", "APPLIED", "LAG", "SLOTS", "RSS", "VERSION"];
    let mut table = Table::new(header);
    for node in nodes {
        table.row([
            node.name.clone(),
            role(node),
            known(node.raft_id),
            known(node.address.as_ref()),
            known(node.applied_index),
            known(node.lag),
            format!("{}/{}", node.slots_used, node.slots_total),
            known(node.rss_bytes.map(|bytes| format!("{} MiB", bytes >> 20))),
            known(node.version.as_ref()),
        ]);
    }
    let gpus = |node: &NodeView| {
        let all = node.counted_resources.of(GPU);
        (all > 0).then(|| format!("{}/{all}", all.saturating_sub(node.counted_resources_free.of(GPU))))
    };
    // Last, so that scripts find the other columns in their places.
    if nodes.iter().any(|node| gpus(node).is_some()) {
        table.column("GPUS", nodes.iter().map(|node| known(gpus(node))));
    }
    table
}

/// The node's role, and what is unusual: a shutdown, a drain, a full disk, or no contact. A node that is gone is not also
/// shown as unreachable.
fn role(node: &NodeView) -> String {
    let mut words = node.role.to_string();
    if node.stopping {
        words.push_str(", stopping");
    }
    if let Some(drain) = &node.drain {
        words.push_str(&format!(", {}", drain_words(drain)));
    }
    if let Some(disk) = disk_words(node.disk) {
        words.push_str(&format!(", disk {disk}"));
    }
    if let Some(unreachable) = unreachable(node).filter(|_| node.role != NodeRole::Gone) {
        words.push_str(&format!(", {unreachable}"));
    }
    words
}

/// When gossip noticed that the node does not answer, some seconds after its last message. `None` if it answers.
pub(crate) fn unreachable(node: &NodeView) -> Option<String> {
    // After its start, the answering node needs two rounds of gossip to see the others.
    let since = node.unreachable_ms.map_or_else(|| "not seen yet".to_owned(), |ms| format!("noticed {} ago", span(ms)));
    (!node.reachable).then(|| format!("unreachable (gossip), {since}"))
}

/// Describes a disk with little free space. `None` if there is enough.
pub(crate) const fn disk_words(disk: NodeDisk) -> Option<&'static str> {
    match disk {
        NodeDisk::Fine => None,
        NodeDisk::Low => Some("low"),
        NodeDisk::Critical => Some("nearly full"),
    }
}

/// `draining since …, running jobs may stay until …: why`.
pub(crate) fn drain_words(drain: &DrainView) -> String {
    let mut words = format!("{} since {}", if drain.leaves { "leaving" } else { "draining" }, date(drain.since_ms));
    if let Some(by) = &drain.by {
        words.push_str(&format!(" by {}", quorla_client::words::who(by)));
    }
    if let Some(until_ms) = drain.until_ms {
        words.push_str(&format!(", running jobs may stay until {}", date(until_ms)));
    }
    if let Some(reason) = &drain.reason {
        words.push_str(&format!(": {reason}"));
    }
    words
}

fn known(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}
