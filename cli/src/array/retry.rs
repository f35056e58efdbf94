//! `quorla array retry`: runs the tasks that did not succeed again, in a new array that refers to the ended one.

use clap::Args;
use serde_json::json;

use super::wait;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::flag::key;
use crate::output::{Document, Output, Table, printed};
use crate::session::Session;

#[derive(Debug, Args)]
pub(crate) struct Retry {
    /// Id of the ended array, a unique prefix of it, its name, or `last`
    #[arg(value_name = "ARRAY")]
    array: String,
    /// Wait until the last task has ended
    #[arg(long)]
    wait: bool,
    /// Idempotency key: a command that is repeated with the same key takes effect once
    #[arg(long, value_name = "KEY", value_parser = key())]
    idempotency_key: Option<String>,
}

pub(super) async fn run(arguments: Retry, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let connected = session.connect().await?;
    let of = connected.job_to_change(&arguments.array).await?;
    let submitted = connected.client.retry_array(of, arguments.idempotency_key).await?;
    let array = submitted.job_id;
    connected.remember(array);
    if arguments.wait {
        output.say(format!("array {array}: retry of {of}"));
        let ended = wait::until_ended(&connected.client, array, output);
        return session.patiently(&format!("wait for array {array}"), ended).await;
    }
    let mut table = Table::pairs();
    table.pair(&array.to_string(), format!("retry of {of}"));
    let json = json!({"array_id": array, "retry_of": of, "existing": submitted.existing});
    printed(&output.of_submitted(), &Document { json, table, ids: vec![array.to_string()] }, Exit::OK)
}
