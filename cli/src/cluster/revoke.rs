//! `quorla cluster revoke`: revokes the key of a client on every node.

use std::path::Path;

use clap::Args;
use quorla_client::RevokedKey;

use crate::Program;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, date, json, printed};
use crate::session::Session;

pub(super) const EXAMPLES: &str = "Examples:\n  quorla cluster revoke client.crt --reason 'laptop lost'\n  \
    quorla cluster revoke 0f3a… --reason 'laptop lost'\n\n\
    Name the key by a file with a certificate for it, or by the SHA-256 of the public key in 64 hexadecimal digits. It \
    is refused until no certificate for it can be valid any more; its owner needs a new key. To revoke the key of a \
    node, use `quorla node remove`.";

#[derive(Debug, Args)]
pub(crate) struct Revoke {
    /// Key, or a file with a certificate for it
    #[arg(value_name = "KEY|FILE")]
    key: String,
    /// Reason, shown by `cluster ca`
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
}

pub(super) async fn run(
    revoke: Revoke,
    program: &dyn Program,
    session: &Session,
    output: &Output,
) -> Result<Exit, Fault> {
    let key = key_of(revoke.key, program)?;
    let revoked = session.connect().await?.client.revoke_key(&key, revoke.reason).await?;
    printed(output, &document(&revoked), Exit::OK)
}

/// Reads the key from a certificate, if the text names a file and is not a key itself.
fn key_of(text: String, program: &dyn Program) -> Result<String, Fault> {
    let path = Path::new(&text);
    let is_key = text.len() == 64 && text.bytes().all(|digit| digit.is_ascii_hexdigit());
    if is_key || matches!(path.try_exists(), Ok(false)) {
        return Ok(text);
    }
    program.key_of_certificate(path).map_err(|error| Fault::usage(format!("revoke a key: {error}")))
}

fn document(revoked: &RevokedKey) -> Document {
    let mut table = Table::pairs();
    table.pair("refused key", &revoked.key);
    table.pair("since", date(revoked.since_ms));
    table.maybe("why", revoked.reason.as_ref());
    Document { json: json(revoked), table, ids: vec![revoked.key.clone()] }
}
