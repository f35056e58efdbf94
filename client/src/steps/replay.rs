//! The recorded steps of one attempt's job, fetched in bulk, and which of them the attempt has used.
//!
//! The cluster counts fetched steps as requested. So an attempt that leaves its record says which it has not used, and asks for
//! each step from then on. The cluster can then tell whether it has passed one over (R148).

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU32, Ordering},
    },
};

use quorla_api::{JobId, LeaveOutSteps, RecordedStep, ReplaySteps, Tail, split_fingerprint};
use serde::Serialize;
use sha2::{Digest as _, Sha256};
use tokio::sync::OnceCell;

use super::{StepEnd, failures::Failures, patiently};
use crate::{Client, Error, token::hex};

/// The name of sleeps that have none of their own.
pub(super) const SLEEP: &str = "sleep";
/// A program that is not a call does not know whether it has recorded steps. It fetches them in bulk after this many
/// were replayed.
const REPLAYED_ENOUGH: u32 = 32;
/// The length of a request's part of a fingerprint. Older ones are longer, and begin with the same text.
const REQUEST_CHARS: usize = 48;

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
    /// Set once the cluster knows which steps are unused.
    reported: OnceCell<()>,
    pub(super) failures: Failures,
}

#[derive(Debug, Default)]
struct RecordedSteps {
    /// The name and count of each.
    names: HashSet<(String, u32)>,
    /// Those that the program has not requested yet, by their request.
    numbers: HashMap<String, u32>,
    /// Those that were not used yet, with their end if they need no request.
    unused: BTreeMap<u32, Option<StepEnd>>,
    /// The sleeps without a name that were not used yet, by their count.
    sleeps: BTreeMap<u32, RecordedSleep>,
    /// The lowest count that no sleep has.
    next_sleep: u32,
}

#[derive(Debug)]
struct RecordedSleep {
    number: u32,
    request: String,
    code: Option<String>,
    has_ended: bool,
}

/// What the recorded steps say about a request.
pub(super) enum Found {
    /// It needs no request.
    Ended(Box<StepEnd>),
    /// It is recorded, and only the cluster can say more.
    Open,
    Nothing,
}

impl Replay {
    pub(crate) fn new(job: JobId, fence: u64, has_steps: Option<bool>) -> Self {
        Self {
            job,
            fence,
            has_steps,
            replayed: AtomicU32::new(0),
            recorded: OnceCell::new(),
            reported: OnceCell::new(),
            failures: Failures::default(),
        }
    }

    /// Uses the step with this fingerprint.
    pub(super) async fn take(&self, client: &Client, fingerprint: Option<&str>) -> Result<Found, Error> {
        let is_worth = || self.recorded.initialized() || self.replayed.load(Ordering::Relaxed) >= REPLAYED_ENOUGH;
        if !self.has_steps.unwrap_or_else(is_worth) {
            return Ok(Found::Nothing);
        }
        let mut recorded = self.recorded(client).await?;
        let number = recorded.numbers.remove(request_of(fingerprint.unwrap_or_default()));
        Ok(match number.map(|number| recorded.unused.remove(&number).flatten()) {
            Some(Some(end)) => Found::Ended(Box::new(end)),
            Some(None) => Found::Open,
            None => Found::Nothing,
        })
    }

    /// Whether a step in this process must ask before it runs: it is recorded, or others are that it may pass over.
    pub(super) async fn must_ask(&self, client: &Client, name: &str, count: u32) -> Result<bool, Error> {
        if self.has_steps == Some(false) {
            return Ok(false);
        }
        let recorded = self.recorded(client).await?;
        Ok(!recorded.numbers.is_empty() || recorded.names.contains(&(name.to_owned(), count)))
    }

    /// R155: the count of a sleep without a name, of which the attempt has had `before`. `None` if the program has slept here
    /// before, with other code. `request` gives the fingerprint for a count.
    pub(super) async fn count_of_sleep(
        &self,
        client: &Client,
        before: u32,
        code: Option<&str>,
        request: impl Fn(u32) -> String,
    ) -> Result<Option<u32>, Error> {
        if self.has_steps == Some(false) {
            return Ok(Some(before));
        }
        Ok(self.recorded(client).await?.count_of_sleep(code, request))
    }

    pub(super) fn note_replayed(&self) {
        self.replayed.fetch_add(1, Ordering::Relaxed);
    }

    /// Before a new effect: lets the cluster compare the attempt with the recorded steps, if some are unused.
    pub(super) async fn report_unused(&self, client: &Client) -> Result<(), Error> {
        let Some(recorded) = self.recorded.get().filter(|recorded| !lock(recorded).unused.is_empty()) else {
            return Ok(());
        };
        let report = || async move {
            let told = self.told(lock(recorded).give_up_ends());
            patiently(|| client.leave_out_steps(told.clone())).await.map(drop)
        };
        self.reported.get_or_try_init(report).await.map(drop)
    }

    /// The same before effects that this library does not see.
    pub(super) async fn report_now(&self, client: &Client) -> Result<(), Error> {
        if self.has_steps != Some(false) {
            drop(self.recorded(client).await?);
        }
        self.report_unused(client).await
    }

    /// Tells the cluster which steps were not used, and warns of those that were not requested either.
    pub(crate) async fn close(&self, client: &Client) -> Result<Vec<String>, Error> {
        let unused: Option<Vec<u32>> =
            self.recorded.get().map(|recorded| lock(recorded).unused.keys().copied().collect());
        if unused.as_ref().map_or(self.has_steps == Some(false), Vec::is_empty) {
            return Ok(Vec::new());
        }
        let left_out = client.leave_out_steps(self.told(unused.unwrap_or_default())).await?;
        if !left_out.is_empty() {
            let job = self.job;
            let steps = left_out.join(", ");
            tracing::warn!(%job, "this attempt has left out steps that an earlier one requested: {steps}");
        }
        Ok(left_out)
    }

    const fn told(&self, unused: Vec<u32>) -> LeaveOutSteps {
        LeaveOutSteps { requester: self.job, fence: self.fence, unused, before: None }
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
            page.steps.into_iter().for_each(|step| recorded.add(step));
        }
        Ok(Mutex::new(recorded))
    }
}

impl RecordedSteps {
    fn add(&mut self, step: RecordedStep) {
        let requested = step.requested.or(step.fingerprint);
        if step.name == SLEEP {
            let fingerprint = requested.as_deref().unwrap_or_default();
            let sleep = RecordedSleep {
                number: step.number,
                request: request_of(fingerprint).to_owned(),
                code: split_fingerprint(fingerprint).1.map(str::to_owned),
                has_ended: step.ended_ms.is_some() && !step.is_void,
            };
            self.sleeps.insert(step.count, sleep);
            self.next_sleep = self.next_sleep.max(step.count.saturating_add(1));
        }
        let output = Tail { bytes: step.output.unwrap_or_default(), bytes_omitted: 0 };
        self.unused.insert(step.number, step.failed.or(step.view).map(|job| StepEnd { job: *job, output }));
        self.numbers.extend(requested.map(|fingerprint| (request_of(&fingerprint).to_owned(), step.number)));
        self.names.insert((step.name, step.count));
    }

    /// Makes each unused step need a request, and returns their numbers.
    fn give_up_ends(&mut self) -> Vec<u32> {
        self.unused.values_mut().for_each(|end| *end = None);
        self.unused.keys().copied().collect()
    }

    fn count_of_sleep(&mut self, code: Option<&str>, request: impl Fn(u32) -> String) -> Option<u32> {
        let first = |fits: &dyn Fn(u32, &RecordedSleep) -> bool| {
            self.sleeps.iter().find(|(count, sleep)| fits(**count, sleep)).map(|(count, _)| *count)
        };
        // The same code may compute another time in each attempt.
        let found = first(&|count, sleep| sleep.request == request(count))
            .or_else(|| first(&|_, sleep| sleep.code.is_none() || sleep.code.as_deref() == code));
        if let Some(count) = found {
            let sleep = self.sleeps.remove(&count)?;
            if sleep.request != request(count) {
                self.numbers.remove(&sleep.request);
                self.numbers.insert(request(count), sleep.number);
            }
            return found;
        }
        let is_sleep = |number: u32| self.sleeps.values().any(|sleep| sleep.number == number);
        let went_on = |after: u32| self.numbers.values().any(|number| *number > after && !is_sleep(*number));
        if self.sleeps.values().find(|sleep| sleep.has_ended).is_some_and(|sleep| went_on(sleep.number)) {
            return None;
        }
        self.next_sleep += 1;
        Some(self.next_sleep - 1)
    }
}

/// The hash by which a request is recognised among the recorded steps.
pub(super) fn fingerprint(request: &impl Serialize) -> String {
    let mut hash = hex(&Sha256::digest(serde_json::to_vec(request).expect("requests have a form in JSON")));
    hash.truncate(REQUEST_CHARS);
    hash
}

fn request_of(fingerprint: &str) -> &str {
    let request = split_fingerprint(fingerprint).0;
    request.get(..REQUEST_CHARS).unwrap_or(request)
}

fn lock(recorded: &Mutex<RecordedSteps>) -> MutexGuard<'_, RecordedSteps> {
    recorded.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Ended steps of the code `old`, each with its name and its request.
    fn recorded(steps: &[(&str, &str)]) -> RecordedSteps {
        let mut recorded = RecordedSteps::default();
        for (number, (name, request)) in steps.iter().enumerate() {
            let count = steps[..number].iter().filter(|(other, _)| other == name).count();
            let step = serde_json::json!({
                "number": number, "name": name, "count": count, "job": JobId::from_parts(1, 1),
                "requested": format!("{request}/{count}@old"), "ended_ms": 1,
            });
            recorded.add(serde_json::from_value(step).unwrap());
        }
        recorded
    }

    fn sleep(recorded: &mut RecordedSteps, code: &str, time: &str) -> Option<u32> {
        recorded.count_of_sleep(Some(code), |count| format!("{time}/{count}"))
    }

    #[test]
    fn a_sleep_that_new_code_adds_takes_no_record_of_another() {
        let mut steps = recorded(&[(SLEEP, "30d")]);
        assert_eq!(["100ms", "30d", "30d"].map(|time| sleep(&mut steps, "new", time)), [Some(1), Some(0), Some(2)]);
    }

    #[test]
    fn a_sleep_with_a_computed_time_is_not_repeated() {
        let mut steps = recorded(&[(SLEEP, "9h"), ("mail", "ann"), (SLEEP, "8h")]);
        assert_eq!(sleep(&mut steps, "new", "1h"), None);
        assert_eq!(["1h", "2h", "3h"].map(|time| sleep(&mut steps, "old", time)), [Some(0), Some(1), Some(2)]);
    }
}
