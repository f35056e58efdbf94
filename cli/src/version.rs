//! `quorla version`.

use serde_json::json;

use crate::Program;
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::{Document, Output, Table, printed};

pub(crate) fn run(program: &dyn Program, output: &Output) -> Result<Exit, Fault> {
    let version = program.version();
    let protocol = quorla_client::PROTOCOL_VERSION;
    let mut table = Table::pairs();
    let format = quorla_client::version::DATA_FORMAT;
    table.pair("quorla", &version);
    table.pair("client protocol", protocol);
    table.pair("data format", format);
    table.maybe("server", (!program.has_server()).then_some("not included"));
    let json = json!({"version": version, "client_protocol": protocol, "data_format": format});
    printed(output, &Document { json, table, ids: vec![version] }, Exit::OK)
}
