//! `quorla audit`: lists and verifies the audit log.

use clap::{Args, Subcommand};
use quorla_client::audit_chain::{Broken, Verification};
use quorla_client::words::who;
use quorla_client::{AuditQuery, AuditRow, Client, ListOrder};
use quorla_console::readable_audit_detail;

use crate::exit::Exit;
use crate::fault::Fault;
use crate::number::between;
use crate::output::{Document, Output, Table, date, json, printed};
use crate::session::{Connected, Session};

const LIST_EXAMPLES: &str = "Examples:\n  quorla audit list\n  quorla audit list --by ann@example.com --action token\n  \
    quorla audit list --all -o jsonl";
const VERIFY_EXAMPLES: &str = "Example:\n  quorla audit verify\n\n\
    Keep the hash that it prints outside of the cluster, and pass it to a later run with --against. That also shows \
    whether the whole chain was replaced. Exits with 1 if the log is not intact.";
const START_EXAMPLES: &str = "Example:\n  quorla audit start\n\n\
    Every cluster writes its audit log, so this command changes nothing.";

#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// List who did what and when, the newest first
    #[command(after_help = LIST_EXAMPLES)]
    List(List),
    /// Check that no row was changed or removed, and print the newest hash
    #[command(after_help = VERIFY_EXAMPLES)]
    Verify {
        /// Also check that this hash, printed by an earlier run, is still in the chain
        #[arg(long, value_name = "HASH", value_parser = hash)]
        against: Option<String>,
    },
    /// Confirm that the cluster writes its audit log
    #[command(after_help = START_EXAMPLES)]
    Start {
        /// Has no effect
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct List {
    /// Only rows of this person, token or key
    #[arg(long, value_name = "NAME")]
    by: Option<String>,
    /// Only actions that begin with this text, such as token or job.cancel
    #[arg(long, value_name = "TEXT")]
    action: Option<String>,
    /// Only targets that begin with this text: an id or a name
    #[arg(long, value_name = "TEXT")]
    target: Option<String>,
    /// Show at most this many rows
    #[arg(long, default_value_t = 50, value_name = "N", value_parser = between(1, u32::MAX))]
    limit: u32,
    /// Show all rows
    #[arg(long, conflicts_with = "limit")]
    all: bool,
}

pub(crate) async fn run(command: AuditCommand, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let Connected { client, profile, .. } = session.connect().await?;
    let document = match command {
        AuditCommand::List(arguments) => list(arguments, &client, output).await?,
        AuditCommand::Verify { against } => verify(against, &client).await?,
        AuditCommand::Start { dry_run: _ } => {
            client.audit(AuditQuery { limit: Some(1), ..AuditQuery::default() }).await?;
            output.say(format!("quorla: the audit log was already started (profile {profile})"));
            let mut table = Table::pairs();
            table.pair("started", "yes");
            Document { json: serde_json::json!({ "is_started": true }), table, ids: Vec::new() }
        }
    };
    printed(output, &document, Exit::OK)
}

async fn list(arguments: List, client: &Client, output: &Output) -> Result<Document, Fault> {
    let List { by, action, target, limit, all } = arguments;
    let mut query = AuditQuery { by, action, target, limit: (!all).then_some(limit), ..AuditQuery::default() };
    let mut rows = Vec::new();
    loop {
        let page = client.audit(query.clone()).await?;
        query.limit = query.limit.map(|left| left.saturating_sub(page.rows.len().try_into().unwrap_or(u32::MAX)));
        query.from = page.next;
        rows.extend(page.rows);
        if query.from.is_none() {
            return Ok(document(&rows, output));
        }
        if query.limit == Some(0) {
            output.say("quorla: there are older rows; --limit or --all shows more");
            return Ok(document(&rows, output));
        }
    }
}

async fn verify(against: Option<String>, client: &Client) -> Result<Document, Fault> {
    let broken = |why: Broken| {
        Fault::new(Exit::OTHER, "audit_broken", format!("verify the audit log: {why}"))
            .hint("Compare it with the log on the other voters, and in a backup.")
    };
    if client.welcome().await?.team.is_some() {
        return Err(Fault::new(
            Exit::DENIED,
            "denied",
            "verify the audit log: a team sees only its own rows of the chain",
        )
        .hint("Verify it with a token that sees all teams, and without --team."));
    }
    let mut query = AuditQuery { order: ListOrder::Oldest, ..AuditQuery::default() };
    let mut page = client.audit(query.clone()).await?;
    let mut verification = Verification::new(&page, against);
    while let Some(next) = verification.check(&page).map_err(broken)? {
        query.from = Some(next);
        page = client.audit(query.clone()).await?;
    }
    let verified = verification.finish().map_err(broken)?;
    let mut table = Table::pairs();
    table.pair("intact rows", verified.rows);
    table.pair("newest row", verified.newest.sequence);
    table.pair("newest hash", &verified.newest.hash);
    table.maybe("given hash", verified.noted_at.map(|sequence| format!("matches row {sequence}")));
    Ok(Document { json: json(&verified), table, ids: vec![verified.newest.hash] })
}

fn hash(text: &str) -> Result<String, String> {
    match text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        true => Ok(text.to_ascii_lowercase()),
        false => Err("a hash has 64 hexadecimal digits".to_owned()),
    }
}

fn document(rows: &[AuditRow], output: &Output) -> Document {
    let mut table = Table::new(["ROW", "TIME", "BY", "ACTION", "TARGET", "DETAIL"]);
    for row in rows {
        let by = row.by_name.clone().or_else(|| row.by.as_deref().map(who));
        table.row([
            row.sequence.to_string(),
            date(row.at_ms),
            by.unwrap_or_else(|| "(the cluster)".to_owned()),
            row.action.clone(),
            row.target.clone(),
            if output.on_screen() { readable_audit_detail(&row.detail) } else { row.detail.clone() },
        ]);
    }
    table.teams(rows.iter().map(|row| &row.team));
    Document { json: json(&rows), table, ids: rows.iter().map(|row| row.sequence.to_string()).collect() }
}
