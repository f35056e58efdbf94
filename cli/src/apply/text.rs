//! Reads definitions and jobs that come as text and not as files, for the MCP server.

use quorla_client::{Definition, ErrorBody, JobRequest};
use quorla_mcp::Files;
use serde_json::Value;

use super::mistake::Mistake;
use super::settings::Settings;
use super::syntax::{self, Format};
use super::tree::Entry;
use super::{as_toml, changes, read};

pub(crate) const FILES: Files = Files {
    definition,
    job,
    toml: as_toml,
    changes: |previous, next| changes::between(previous, next).iter().map(ToString::to_string).collect(),
};

fn definition(text: &str) -> Result<Definition, ErrorBody> {
    let parsed = read::definition(text.as_bytes(), None);
    let refused = |mistake: Mistake| ErrorBody::new(mistake.code, format!("read the definition: {mistake}"));
    parsed.map(|parsed| parsed.definition).map_err(refused)
}

fn job(keys: &Value) -> Result<JobRequest, ErrorBody> {
    let read = || {
        let root = syntax::parse(keys.to_string().as_bytes(), Some(Format::Json))?;
        Settings::default().read(&Entry::root(&root), &[])?.job()
    };
    // The caller has not written these lines, so their numbers are left out.
    read().map_err(|Mistake { place, reason, code }| {
        let key = place.filter(|place| !place.key.is_empty()).map(|place| format!("{}: ", place.key));
        ErrorBody::new(code, format!("read the job: {}{reason}", key.unwrap_or_default()))
    })
}
