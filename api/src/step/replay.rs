//! The recorded steps of a job in bulk, so that a program which begins again needs no request for each.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::NextEffect;
use crate::ids::JobId;
use crate::payload::Payload;
use crate::question::ReceivedEvent;
use crate::view::JobView;

/// Asks for recorded steps. From then on, they count as requested by this attempt, except those in [`LeaveOutSteps`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplaySteps {
    /// The job that requested them.
    pub requester: JobId,
    /// The fence of its attempt.
    pub fence: u64,
    /// The number of the first one.
    pub from: u32,
    /// Whether steps that have not failed come with their jobs, too.
    pub with_views: bool,
}

/// Recorded steps, in the order in which they were first requested.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReplayPage {
    /// At most `limits::STEPS_REPLAYED_MAX`.
    pub steps: Vec<RecordedStep>,
    /// The number of the next one, if there may be more.
    pub next: Option<u32>,
    /// On the first page: the order that the program has recorded. Null if its steps began before nodes kept one.
    #[serde(default)]
    pub order: Option<String>,
    /// The job that has begun these steps: this one, or the first one that it retries.
    #[serde(default)]
    pub first_job: Option<JobId>,
}

/// A step that was requested before.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RecordedStep {
    /// Its number among all steps of the job.
    pub number: u32,
    /// Its name.
    pub name: String,
    /// How many steps of this name came before.
    pub count: u32,
    /// Its job.
    pub job: JobId,
    /// The fingerprint of its request. A request with the same one needn't be sent. Null if the step must be requested anyway.
    pub fingerprint: Option<String>,
    /// All of its standard output, if it has a fingerprint and has succeeded.
    pub output: Option<Payload>,
    /// Its job, if it has a fingerprint and has ended without success.
    pub failed: Option<Box<JobView>>,
    /// Its job, if it has a fingerprint, has not failed, and `with_views` was set.
    pub view: Option<Box<JobView>>,
    /// The fingerprint of its request, even if the step must be requested anyway.
    pub requested: Option<String>,
    /// When it ended, in milliseconds since 1970.
    #[serde(default)]
    pub ended_ms: Option<u64>,
    /// Its input, if that was asked for, and is not a file set.
    #[serde(default)]
    pub input: Option<Payload>,
    /// Whether it was undone, or a person has asked to repeat it. It runs afresh when it is requested.
    #[serde(default)]
    pub is_void: bool,
    /// The event that it has received.
    #[serde(default)]
    pub received: Option<ReceivedEvent>,
}

/// Says which recorded steps an attempt has not used: before a new effect, and when its program has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaveOutSteps {
    /// The job that requested them.
    pub requester: JobId,
    /// The fence of its attempt.
    pub fence: u64,
    /// The numbers of the steps that it did not take from a [`ReplayPage`].
    pub unused: Vec<u32>,
    /// Set if all tasks have replayed as far as they can, and one is about to start this effect.
    #[serde(default)]
    pub before: Option<NextEffect>,
}

/// Recorded steps that an attempt has not requested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StepsLeftOut {
    /// Their names, such as `pay`, or `pay #2` for the second one of that name; at most `limits::STEPS_LEFT_OUT_SHOWN`.
    pub left_out: Vec<String>,
    /// Set if the effect must not start. The program waits for this question, and then asks again.
    #[serde(default)]
    pub stop: Option<JobId>,
}
