//! Fields that only some jobs have, such as steps, a question or a key. They take no room in other jobs.

use serde::{Deserialize, Serialize};

use crate::{
    cache::CacheUse,
    debounce::Debounce,
    definition::Origin,
    ids::JobId,
    key::JobKey,
    question::Question,
    run::RunProgress,
    service::ServicePart,
    spec::{After, NotifyOptions, Restart},
    step::{Flow, StepOf},
    team::FairTurn,
    terminal::SessionRecord,
};

/// The fields of a job's record that only some jobs have.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobExtras {
    /// Set if it is a step.
    pub step_of: Option<StepOf>,
    /// The list of the steps that it requested: named after the first job that used it.
    pub list: Option<JobId>,
    /// Attempts that failed. After each of them, failed steps run again (R36).
    pub failed_attempts: u32,
    /// Steps that it waits for. It continues when all of them have ended.
    pub awaited: Vec<JobId>,
    /// Set if it is a question.
    pub question: Option<Box<Question>>,
    /// Its restart policy (R42).
    pub restart: Restart,
    /// Jobs of its queue with the same key run one at a time.
    pub key: Option<JobKey>,
    /// Jobs and arrays that must end before it starts, without those that have ended in the required way.
    pub after: Vec<After>,
    /// The one that ended in another way: this job was skipped.
    pub unmet: Option<After>,
    /// The definition that created it.
    pub origin: Option<Box<Origin>>,
    /// Set if it is a run with steps.
    pub run: Option<Box<RunProgress>>,
    /// The URL to which its end is posted.
    pub notify: Option<String>,
    /// Whether it counts towards a quota of its submitter's token.
    #[serde(default)]
    pub is_counted: bool,
    /// Set if it has a terminal.
    #[serde(default)]
    pub session: Option<SessionRecord>,
    /// Set if it is debounced.
    #[serde(default)]
    pub debounce: Option<Debounce>,
    /// When and how it notifies, if that differs from the default.
    #[serde(default)]
    pub notify_options: Option<Box<NotifyOptions>>,
    /// Its part in clean-up, fallbacks and continuations.
    #[serde(default)]
    pub flow: Option<Box<Flow>>,
    /// Set if it has a cache time.
    #[serde(default)]
    pub cache: Option<Box<CacheUse>>,
    /// Set if its queue is shared by a label.
    #[serde(default)]
    pub fair: Option<FairTurn>,
    /// Set if it belongs to a service.
    #[serde(default)]
    pub service: Option<ServicePart>,
    /// Set if it has a parent in a trace.
    #[serde(default)]
    pub trace: Option<quorla_api::Lineage>,
    /// For a call that names no version: the one that has requested its steps. Empty if that had none.
    #[serde(default)]
    pub function_version: Option<String>,
    /// Set if it has a workspace. Its `key` then has the same name.
    #[serde(default)]
    pub workspace: Option<Box<quorla_api::JobWorkspace>>,
    /// How many of `failed_attempts` were only requests that had to wait for a budget.
    #[serde(default)]
    pub budget_waits: u32,
    /// Set if it is unique: the digest that equal jobs have (R172).
    #[serde(default)]
    pub unique: Option<[u8; 16]>,
    /// The generation of the last restore after which a person has let it run (R154).
    #[serde(default)]
    pub settled_in: u16,
    /// Set if it is a trial, or a run of one (R235).
    #[serde(default)]
    pub trial: Option<crate::trial::TrialRole>,
}

impl JobExtras {
    /// A run, a question and an update start no process.
    pub(crate) fn has_process(&self) -> bool {
        self.run.is_none() && self.question.is_none() && !self.is_of_update()
    }

    /// Whether the job belongs to a service or continues another job, so that no submit has asked for it.
    pub(crate) fn is_automatic(&self) -> bool {
        self.service.is_some() || self.flow.as_ref().is_some_and(|flow| flow.continues.is_some())
    }

    fn is_of_update(&self) -> bool {
        matches!(self.service, Some(ServicePart::Update(_) | ServicePart::Question(_)))
    }

    /// Whether the job is a part of work that was accepted before, so that it finds room when new jobs don't (R44).
    pub(crate) fn is_under_way(&self) -> bool {
        self.step_of.is_some() || self.is_of_update() || self.flow.as_ref().is_some_and(|flow| flow.continues.is_some())
    }
}
