//! Trials and their runs. A run repeats a past call, and must have no effect (R235).
//!
//! Nodes make the runs, and find the recorded results for their steps. The ledger only refuses what could have an effect.

use std::collections::{BTreeMap, BTreeSet};

use quorla_api::TrialPlan;
use serde::{Deserialize, Serialize};

use crate::{
    command::{RequestStep, StepKind},
    ids::JobId,
    record::JobRecord,
    reply::Refusal,
    spec::{JobSpec, Origin, check::SpecFault},
};

/// The label of workers whose library runs no step of a trial's run (R236).
pub const RUNS_TRIALS: &str = "quorla:trials";

/// What the specification of a trial, or of one of its runs, has beside the usual fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TrialTerms {
    /// Of the trial's own job.
    Plan(TrialPlan),
    /// Of a run.
    Run(Box<TrialRun>),
}

/// What a run repeats. Its function is told the key, the state and the origin, but the run has none of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrialRun {
    /// The past job.
    pub of: JobId,
    /// As in [`TrialPlan`].
    pub models: BTreeMap<String, String>,
    /// The key of the past job.
    pub key: Option<String>,
    /// The state that it has started with.
    #[serde(with = "serde_bytes")]
    pub state: Option<Vec<u8>>,
    /// The definition that has created it.
    pub origin: Option<Box<Origin>>,
    /// Whose data the run copies.
    pub sources: TrialSources,
}

/// R238: all by which an erasure finds a past job. It finds the run by the same, also after that job has expired.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrialSources {
    /// The past job, and those above it.
    pub jobs: Vec<JobId>,
    /// Their labels, and those of its steps.
    pub labels: BTreeSet<(String, String)>,
    /// The same for keys.
    pub keys: BTreeSet<String>,
}

/// The part that a job has in a trial.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TrialRole {
    /// It is the trial.
    Trial,
    /// It repeats this job.
    RunOf(JobId),
}

impl TrialSources {
    /// Adds the labels and keys of a job.
    pub fn add(&mut self, record: &JobRecord, spec: &JobSpec) {
        self.labels.extend(spec.labels.clone());
        self.keys.extend(spec.customer_keys().map(str::to_owned));
        self.keys.extend(record.awaited_event().and_then(|event| event.topic.key.clone()));
    }
}

impl JobSpec {
    /// Set if it is a run of a trial.
    #[must_use]
    pub fn trial_run(&self) -> Option<&TrialRun> {
        if let TrialTerms::Run(run) = self.trial.as_deref()? { Some(&**run) } else { None }
    }

    pub(crate) fn trial_role(&self) -> Option<TrialRole> {
        self.trial.as_ref().map(|_| self.trial_run().map_or(TrialRole::Trial, |run| TrialRole::RunOf(run.of)))
    }
}

impl JobRecord {
    /// Its part in a trial, if it has one.
    #[must_use]
    pub fn trial_role(&self) -> Option<TrialRole> {
        self.extras.as_ref()?.trial
    }

    /// The past job that it repeats, if it is a run of a trial.
    #[must_use]
    pub fn trial_of(&self) -> Option<JobId> {
        if let TrialRole::RunOf(job) = self.trial_role()? { Some(job) } else { None }
    }

    /// R235: refuses an effect of this job, if it is a run of a trial.
    pub(crate) fn check_may_have_effect(&self) -> Result<(), Refusal> {
        match self.trial_of() {
            Some(_) => Err(Refusal::SpecIsInvalid(SpecFault::Invalid("a run of a trial has no effects".to_owned()))),
            None => Ok(()),
        }
    }
}

impl RequestStep {
    /// All steps may have one, except requests to models, sleeps, and records that have ended and have no undo.
    pub(crate) fn may_have_effect(&self) -> bool {
        let terms = self.terms.as_deref();
        let has_ended = terms.is_some_and(|terms| matches!(terms.kind, StepKind::Local(Some(_))));
        let is_sleep = self.question.as_ref().is_some_and(|question| question.is_sleep());
        let starts_nothing =
            (has_ended || is_sleep) && self.spec.notify.is_none() && self.spec.notify_options.is_none();
        terms.is_some_and(|terms| terms.undo.is_some()) || !(starts_nothing || self.spec.demand.is_model_request())
    }
}
