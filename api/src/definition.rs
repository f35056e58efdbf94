//! Definitions: named descriptions of jobs, which a schedule, a webhook, an event or a person starts.
//!
//! Each start creates a *run*. The run of one command or function is that job. A run with steps is a job without a program,
//! which starts a job or an array for each step.

mod check;
mod condition;
mod data;
mod kind;
mod models;
mod needs;
mod overlays;
mod request;
mod trigger;
mod view;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use check::{DefinitionFault, check_short_name};
pub use condition::{Condition, ResultTest};
pub use data::{check_params, param_variable, result_as_json, result_items};
#[doc(hidden)]
pub use kind::DefinitionKindRef;
pub use request::{
    ApplyDefinition, ChangeDefinition, DefinitionChange, DefinitionReply, DefinitionRequest, PublishEvent,
    RetryOptions, RetryRun, StartRun,
};
pub use trigger::{ClusterEvent, Hook, HookOptions, HookScheme, Missed, Schedule, Times, Trigger, WhilePaused};
pub use view::{
    Cause, DefinitionApplied, DefinitionHistory, DefinitionKind, DefinitionNote, DefinitionPage, DefinitionSummary,
    DefinitionView, DueTime, DueTimes, EventPublished, EventRun, Noted, Origin, RunStepState, RunStepView, RunSummary,
    SetPin, SkipReason,
};

use crate::job::{JobRequest, When};
use crate::model::Models;
use crate::route::Route;
use crate::service::{HealthCheck, Instances, UpdatePolicy};

/// A named description of a job, or of several steps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Definition {
    /// Its name, which is also the name of its runs: letters, digits and `. _ -`.
    pub name: String,
    /// What starts it. Default: it is only started by hand.
    #[serde(default)]
    pub on: Option<Trigger>,
    /// The job of each run; `stdin` is the input of runs that have none. With steps, it has no command, and can only set
    /// `queue`, `priority`, `key`, `labels`, `stdin`, `notify` and `timeouts.job_ms`, for the run as a whole.
    #[serde(default = "without_program")]
    pub job: JobRequest,
    /// Its steps, at most 100. Default: none.
    #[serde(default)]
    pub steps: Vec<DefinitionStep>,
    /// Further settings, if a webhook starts it.
    #[serde(default)]
    pub hook_options: HookOptions,
    /// Its parameters, with their defaults. Commands find `region` in `QUORLA_PARAM_REGION`. Default: none.
    #[serde(default)]
    pub params: BTreeMap<String, String>,
    /// Makes it a service, which keeps this many jobs running. Default: it is not a service.
    #[serde(default)]
    pub instances: Option<Instances>,
    /// For a service: when an instance is ready.
    #[serde(default)]
    pub health: Option<HealthCheck>,
    /// For a service: how a new version replaces the instances. Default: one at a time.
    #[serde(default)]
    pub update: Option<UpdatePolicy>,
    /// For a service: the requests that the gateway sends to it. Default: only those of jobs of its team.
    #[serde(default)]
    pub route: Option<Route>,
    /// For a service: the number of running instances never exceeds the wanted number, even during an update or an
    /// outage. Default: false.
    #[serde(default)]
    pub exclusive: bool,
    /// The language models of the cluster, in place of a job. Only in the definition `models`. Default: none.
    #[serde(default)]
    pub models: Option<Box<Models>>,
    /// For how many milliseconds its ended runs and their steps are kept: a minute to 400 days. Default: as their queue says.
    #[serde(default)]
    pub retention_ms: Option<u64>,
    /// For a service: the tokens of its instances may answer the questions that programs of its team ask. Default: false.
    #[serde(default)]
    pub answers_questions: bool,
    /// Services and functions that its programs call. Applying it warns of a missing one, and so does removing that one. Default: none.
    #[serde(default)]
    pub needs: Vec<String>,
    /// The overlays that it was made with, as `quorla apply --overlay` records them. A version that lacks one of them is refused.
    /// Default: none.
    #[serde(default)]
    pub applied_overlays: Vec<String>,
}

/// A step of a definition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DefinitionStep {
    /// Its name: letters, digits and `. _ -`. Its job is named `DEFINITION/STEP`.
    pub name: String,
    /// What it runs. Without `stdin`, it gets the input of the run.
    pub job: JobRequest,
    /// Makes it an array. Default: it is one job.
    #[serde(default)]
    pub tasks: Option<StepTasks>,
    /// Earlier steps that it waits for, besides those whose data it takes. Default: all earlier steps.
    #[serde(default)]
    pub after: Option<Vec<String>>,
    /// `success`: it runs if no step that it waits for, directly or not, has failed. `failure`: if one has. `end`: in any case,
    /// even if the run is cancelled. Default: `success`.
    #[serde(default)]
    pub when: When,
    /// It runs only if this is true of the result of a step that it waits for. Default: no condition.
    #[serde(default, rename = "if")]
    pub condition: Option<Condition>,
    /// Earlier steps in whose saved files it starts. Default: none.
    #[serde(default)]
    pub files_from: Vec<String>,
    /// The earlier step whose result is its input. Default: none.
    #[serde(default)]
    pub input_from: Option<String>,
    /// Makes it an array with one task for each line of the result of this earlier step. Default: none.
    #[serde(default)]
    pub tasks_from: Option<String>,
    /// Makes it an array with one task for each of these texts. Default: none.
    #[serde(default)]
    pub items: Vec<String>,
    /// With `items` or `tasks_from`: tasks that may run at once. Default: no limit.
    #[serde(default)]
    pub running_max: Option<u32>,
}

/// The tasks of a step: one for each index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StepTasks {
    /// The first index.
    pub first: u32,
    /// The last index.
    pub last: u32,
    /// Tasks that may run at once. Default: no limit.
    #[serde(default)]
    pub running_max: Option<u32>,
}

impl Definition {
    /// A definition of one job, which is started by hand.
    #[must_use]
    pub fn new(name: impl Into<String>, job: JobRequest) -> Self {
        Self {
            name: name.into(),
            on: None,
            job,
            steps: Vec::new(),
            hook_options: HookOptions::default(),
            params: BTreeMap::new(),
            instances: None,
            health: None,
            update: None,
            route: None,
            exclusive: false,
            models: None,
            retention_ms: None,
            answers_questions: false,
            needs: Vec::new(),
            applied_overlays: Vec::new(),
        }
    }

    /// A definition with steps, which is started by hand.
    #[must_use]
    pub fn with_steps(name: impl Into<String>, steps: Vec<DefinitionStep>) -> Self {
        Self { steps, ..Self::new(name, without_program()) }
    }

    /// Sets what starts it.
    #[must_use]
    pub fn on(mut self, trigger: Trigger) -> Self {
        self.on = Some(trigger);
        self
    }

    /// Its own job, and those of its steps.
    pub fn jobs(&self) -> impl Iterator<Item = &JobRequest> {
        std::iter::once(&self.job).chain(self.steps.iter().map(|step| &step.job))
    }

    /// The same, to change them.
    pub fn jobs_mut(&mut self) -> impl Iterator<Item = &mut JobRequest> {
        std::iter::once(&mut self.job).chain(self.steps.iter_mut().map(|step| &mut step.job))
    }
}

impl DefinitionStep {
    /// A step that runs after all earlier ones, if none of them has failed.
    #[must_use]
    pub fn new(name: impl Into<String>, job: JobRequest) -> Self {
        Self {
            name: name.into(),
            job,
            tasks: None,
            after: None,
            when: When::Success,
            condition: None,
            files_from: Vec::new(),
            input_from: None,
            tasks_from: None,
            items: Vec::new(),
            running_max: None,
        }
    }
}

fn without_program() -> JobRequest {
    JobRequest::new(Vec::<String>::new())
}
