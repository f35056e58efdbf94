//! The recorded steps of one attempt's job, fetched in bulk, and which of them the attempt has used.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU32, Ordering},
    },
};

use quorla_api::{JobId, LeaveOutSteps, ReplaySteps, Tail};
use serde::Serialize;
use sha2::{Digest as _, Sha256};
use tokio::sync::OnceCell;

use super::{StepEnd, patiently};
use crate::{Client, Error, token::hex};

/// A program that is not a call does not know whether it has recorded steps. It fetches them in bulk after this many
/// were replayed.
const REPLAYED_ENOUGH: u32 = 32;

/// The replay state of one attempt.
#[derive(Debug)]
pub(crate) struct Replay {
    job: JobId,
    fence: u64,
    /// Whether the job had steps when the attempt began, if that is known.
    has_steps: Option<bool>,
    /// Steps that were found by a request each.
    replayed: AtomicU32,
    recorded: OnceCell<Mutex<RecordedSteps>>,
}

#[derive(Debug, Default)]
struct RecordedSteps {
    /// The name and count of each.
    names: HashSet<(String, u32)>,
    numbers: HashMap<String, u32>,
    /// Those that were not used yet, with their end if they need no request.
    unused: BTreeMap<u32, Option<StepEnd>>,
}

impl Replay {
    pub(crate) fn new(job: JobId, fence: u64, has_steps: Option<bool>) -> Self {
        Self { job, fence, has_steps, replayed: AtomicU32::new(0), recorded: OnceCell::new() }
    }

    /// The end of the step with this fingerprint, if it needs no request.
    pub(super) async fn take(&self, client: &Client, fingerprint: &str) -> Result<Option<StepEnd>, Error> {
        let is_worth = || self.recorded.initialized() || self.replayed.load(Ordering::Relaxed) >= REPLAYED_ENOUGH;
        if !self.has_steps.unwrap_or_else(is_worth) {
            return Ok(None);
        }
        let mut recorded = self.recorded(client).await?;
        let number = recorded.numbers.remove(fingerprint);
        Ok(number.and_then(|number| recorded.unused.remove(&number)).flatten())
    }

    /// Whether an earlier attempt has requested a step with this name and count.
    pub(super) async fn knows(&self, client: &Client, name: &str, count: u32) -> Result<bool, Error> {
        if self.has_steps == Some(false) {
            return Ok(false);
        }
        Ok(self.recorded(client).await?.names.contains(&(name.to_owned(), count)))
    }

    pub(super) fn note_replayed(&self) {
        self.replayed.fetch_add(1, Ordering::Relaxed);
    }

    /// Tells the cluster which steps were not used, and warns of those that were not requested either.
    pub(crate) async fn close(&self, client: &Client) -> Result<Vec<String>, Error> {
        let unused: Option<Vec<u32>> =
            self.recorded.get().map(|recorded| lock(recorded).unused.keys().copied().collect());
        if unused.as_ref().map_or(self.has_steps == Some(false), Vec::is_empty) {
            return Ok(Vec::new());
        }
        let told = LeaveOutSteps { requester: self.job, fence: self.fence, unused: unused.unwrap_or_default() };
        let left_out = client.leave_out_steps(told).await?;
        if !left_out.is_empty() {
            let job = self.job;
            let steps = left_out.join(", ");
            tracing::warn!(%job, "this attempt has left out steps that an earlier one requested: {steps}");
        }
        Ok(left_out)
    }

    async fn recorded(&self, client: &Client) -> Result<MutexGuard<'_, RecordedSteps>, Error> {
        self.recorded.get_or_try_init(|| self.fetch(client)).await.map(lock)
    }

    async fn fetch(&self, client: &Client) -> Result<Mutex<RecordedSteps>, Error> {
        let mut recorded = RecordedSteps::default();
        let mut next = Some(0);
        while let Some(from) = next {
            let asked = ReplaySteps { requester: self.job, fence: self.fence, from, with_views: true };
            let page = patiently(|| client.replay_steps(asked)).await?;
            next = page.next;
            for step in page.steps {
                let output = Tail { bytes: step.output.unwrap_or_default(), bytes_omitted: 0 };
                let end = step.failed.or(step.view).map(|job| StepEnd { job: *job, output });
                recorded.numbers.extend(step.fingerprint.map(|fingerprint| (fingerprint, step.number)));
                recorded.names.insert((step.name, step.count));
                recorded.unused.insert(step.number, end);
            }
        }
        Ok(Mutex::new(recorded))
    }
}

/// The hash by which a request is recognised among the recorded steps.
pub(super) fn fingerprint(request: &impl Serialize) -> String {
    hex(&Sha256::digest(serde_json::to_vec(request).expect("requests have a form in JSON")))
}

fn lock(recorded: &Mutex<RecordedSteps>) -> MutexGuard<'_, RecordedSteps> {
    recorded.lock().unwrap_or_else(PoisonError::into_inner)
}
