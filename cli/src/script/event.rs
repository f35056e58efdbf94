//! The idempotency key of an event that a script publishes. It is the same in each attempt and retry (R152).

use quorla_client::{Client, Error, JobId, Restart};
use serde_json::json;

use super::journal::{self, Fact, Journal};
use super::{REQUEST_DIGEST_BYTES, digest, processes};
use crate::fault::Fault;

/// An event that this attempt has counted.
pub(crate) struct ScriptEvent {
    pub(crate) idempotency_key: String,
    journal: Journal,
    /// The digest of its name, key and input.
    name: String,
    count: u32,
}

impl ScriptEvent {
    /// `None` outside of an attempt, and in a job that always restarts, such as a service: its next attempt does new work.
    pub(crate) async fn count(
        client: &Client,
        job: JobId,
        event: &str,
        key: Option<&str>,
        input: &[u8],
    ) -> Result<Option<Self>, Fault> {
        let fence = std::env::var("QUORLA_FENCE").ok().and_then(|fence| fence.parse::<u64>().ok());
        let Some(fence) = fence.filter(|_| processes::own_attempt().is_some()) else { return Ok(None) };
        match client.info(job).await {
            Ok(view) if view.terms.as_deref().is_some_and(|terms| terms.restart != Restart::Always) => {}
            // A profile may belong to another cluster or team.
            Ok(_) | Err(Error::Refused(_)) => return Ok(None),
            Err(error) => return Err(error.into()),
        }
        let first_job = client.first_job(job, fence).await?;
        let content = json!([event, key, digest(input, REQUEST_DIGEST_BYTES)]).to_string();
        let name = digest(content.as_bytes(), REQUEST_DIGEST_BYTES);
        let journal = Journal::of_attempt()?;
        let locked = journal.lock().await?;
        let taken = journal::taken_counts(&locked.facts(&name));
        let count = (0..u32::MAX).find(|count| !taken.contains(count)).unwrap_or(u32::MAX);
        journal.add([(name.as_str(), Fact::Taken { count, request: String::new(), process: std::process::id() })])?;
        drop(locked);
        journal.remove_ended();
        Ok(Some(Self { idempotency_key: format!("{first_job}-{name}-{count}"), journal, name, count }))
    }

    /// Publishing has failed, so the script's next try gets the same key.
    pub(crate) fn give_back(&self) {
        // The script must get the error of publishing.
        self.journal.add([(self.name.as_str(), Fact::GivenBack { count: self.count })]).ok();
    }
}
