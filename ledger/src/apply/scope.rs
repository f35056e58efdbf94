//! The limits of tokens: which jobs a principal may submit and change, and how many it may have live.
//!
//! They are checked here, and not where requests arrive, so that they cover every path and the tokens of jobs (R51),
//! and so that requests to different nodes can't exceed a quota together. A reference to something that does not exist
//! passes, and the command itself refuses it.

use std::iter::successors;

use quorla_api::DefinitionChange;

use crate::{
    apply::{policy::Sender, transaction::Transaction},
    codec,
    command::{GraphSpec, Request, RequestStep, StepKind},
    defect::Defect,
    definition::{Template, VersionRecord},
    hot::quotas::LiveUsage,
    ids::{JobId, Principal, TeamId},
    kept_event::KeptEvent,
    ledger::{Ledger, Records},
    reply::Refusal,
    run::PlannedStep,
    spec::JobSpec,
    tables,
    token::{TokenLimits, TokenRefusal},
    units::Bytes,
    version::READERS_LEFT_OUT,
};

/// Steps may take a submitter to this multiple of its quota, because the jobs that request them can't end without (R44).
pub(super) const STEPS_QUOTA_FACTOR: u64 = 2;

/// What a client's command reaches, and so which queues and names its token must cover.
#[derive(Clone, Copy)]
pub(crate) enum Reach<'c> {
    /// A new job or array.
    Spec(&'c JobSpec),
    /// New jobs that are accepted together.
    Graph(&'c [GraphSpec]),
    /// A new step of a running job.
    Step(&'c RequestStep),
    /// A new job with the specification of this one.
    Retry(JobId),
    /// An existing job, array or task.
    Job(JobId),
    /// The running attempt of this job.
    Attempt(JobId),
    /// The states of a function.
    Function { queue: &'c str, name: &'c str },
    /// All jobs of a queue.
    Queue(&'c str),
    /// A new version of a definition, and the one that it replaces.
    Template(&'c Template),
    /// The current version of the definition with this name.
    Definition(&'c str),
    /// The same, and for a rollback also the version that it restores.
    DefinitionChange(&'c str, &'c DefinitionChange),
    /// All definitions that read this event.
    Event(&'c str),
    /// The file set with this name. Jobs of any queue can use it.
    FilesName(&'c str),
    /// Something of the request's team that has neither a queue nor a job's name.
    Team,
    /// The teams themselves. No token of a team reaches them.
    Cluster,
}

/// A principal whose token has limits.
struct Scope<'l> {
    principal: Principal,
    team: TeamId,
    limits: &'l TokenLimits,
}

impl<R: Records> Transaction<'_, R> {
    /// Refuses a command that reaches beyond the queues and names of its principal's token.
    pub(super) fn check_scope(&self, sender: &Sender<'_>) -> Result<(), TokenRefusal> {
        let Sender::Client(&Request { principal, team, .. }, reach) = *sender else { return Ok(()) };
        let Some(limits) = self.hot().limits_of(principal) else { return Ok(()) };
        let scope = Scope { principal, team, limits };
        let check_current = |name: &str| self.check_version(&scope, name, |current| current);
        match reach {
            Reach::Step(step) => self.check_step(&scope, step),
            Reach::Team | Reach::Cluster => Ok(()),
            _ if !limits.has_scope() => Ok(()),
            Reach::Spec(spec) => self.check_new_job(&scope, spec),
            Reach::Graph(jobs) => jobs.iter().try_for_each(|job| self.check_new_job(&scope, &job.spec)),
            Reach::Retry(job) => self.check_retry(&scope, job),
            Reach::Job(job) | Reach::Attempt(job) => self.check_job(&scope, job),
            Reach::Function { queue, name } => scope.queue(queue).and_then(|()| scope.name(name)),
            Reach::Queue(queue) => scope.whole_queue(queue),
            Reach::Template(template) => {
                scope.template(template)?;
                check_current(&template.definition.name)
            }
            Reach::DefinitionChange(name, DefinitionChange::Rollback { to }) => {
                check_current(name)?;
                self.check_version(&scope, name, |_| to.or_else(|| self.rollback_default(team, name)).unwrap_or(0))
            }
            Reach::Definition(name) | Reach::DefinitionChange(name, _) => check_current(name),
            Reach::FilesName(name) => scope.files_name(name),
            // The right to publish an event does not depend on its readers: see `may_start_reader`.
            Reach::Event(_) if !self.replays_before(READERS_LEFT_OUT) => Ok(()),
            Reach::Event(event) => self.hot().definitions.readers(team, event).try_for_each(check_current),
        }
    }

    /// Whether an event of this principal starts a definition that reads it. A token with limits starts only what it could start
    /// by hand, unless the event is its own: then the event's name begins with one of its prefixes.
    pub(super) fn may_start_reader(&self, request: &Request, event: &str, reader: &str) -> bool {
        let Request { principal, team, .. } = *request;
        let Some(limits) = self.limits_of_event(principal, event) else { return true };
        self.check_version(&Scope { principal, team, limits }, reader, |current| current).is_ok()
    }

    /// The limits that apply to an event of this principal, if any do.
    pub(super) fn limits_of_event(&self, principal: Principal, event: &str) -> Option<&TokenLimits> {
        let is_own = |limits: &TokenLimits| !limits.name_prefixes.is_empty() && limits.covers_name(event);
        self.hot().limits_of(principal).filter(|limits| limits.has_scope() && !is_own(limits))
    }

    /// R102: whether an event may end this step. Its publisher must have been allowed to answer the step, were it a question.
    pub(super) fn may_wake(&self, team: TeamId, event: &KeptEvent, step: JobId) -> bool {
        let limits = event.limits.as_ref().filter(|_| !self.hot().defect.is(Defect::EventLimitsUnchecked));
        !event.is_erased
            && limits.is_none_or(|limits| self.check_job(&Scope { principal: event.by, team, limits }, step).is_ok())
    }

    /// Refuses what would take a submitter beyond its quota. Returns whether it has one.
    pub(super) fn check_quota(&self, submitter: Principal, added: LiveUsage, is_step: bool) -> Result<bool, Refusal> {
        let Some(limits) = self.hot().limits_of(submitter).filter(|limits| limits.has_quota()) else {
            return Ok(false);
        };
        let live = self.hot().usage_of(submitter);
        let exceeded = |max: Option<u64>, live: u64, added: u64| {
            let max = max?.saturating_mul(if is_step { STEPS_QUOTA_FACTOR } else { 1 });
            (added > 0 && live + added > max).then_some(max)
        };
        if let Some(max) = exceeded(limits.live_jobs_max, live.jobs, added.jobs) {
            return Err(TokenRefusal::JobsExceedQuota { live: live.jobs, added: added.jobs, max }.into());
        }
        if let Some(max) = exceeded(limits.live_bytes_max, live.bytes, added.bytes) {
            return Err(TokenRefusal::BytesExceedQuota { live: live.bytes, added: added.bytes, max }.into());
        }
        Ok(true)
    }

    /// Refuses a run with a step that exceeds the submitter's quota by itself: the run would wait for it for ever (I16).
    pub(super) fn check_plan_fits_quota(&self, submitter: Principal, plan: &[PlannedStep]) -> Result<(), TokenRefusal> {
        let Some(limits) = self.hot().limits_of(submitter) else { return Ok(()) };
        for step in plan {
            let added = step.tasks.as_ref().map_or(1, |tasks| u64::from(tasks.last.saturating_sub(tasks.first)) + 1);
            if let Some(max) = limits.live_jobs_max.filter(|max| added > *max) {
                return Err(TokenRefusal::JobsExceedQuota { live: self.hot().usage_of(submitter).jobs, added, max });
            }
            let added = Bytes::of(&codec::encode(&step.spec)).0;
            if let Some(max) = limits.live_bytes_max.filter(|max| added > *max) {
                return Err(TokenRefusal::BytesExceedQuota { live: self.hot().usage_of(submitter).bytes, added, max });
            }
        }
        Ok(())
    }

    /// A call may get its queue from its function.
    fn check_new_job(&self, scope: &Scope<'_>, spec: &JobSpec) -> Result<(), TokenRefusal> {
        scope.queue(&self.queue_with_defaults(spec)).and_then(|()| scope.name(&spec.name))?;
        scope.workspace(spec)
    }

    /// A step belongs to the job at the top of its tree, and a task to its array.
    fn check_job(&self, scope: &Scope<'_>, job: JobId) -> Result<(), TokenRefusal> {
        let record = |job: JobId| job.is_plain().then(|| self.live_job(job).or_else(|| self.ended_job(job))).flatten();
        match successors(record(job), |step| record(step.step_of()?.job)).last() {
            Some(top) if top.principal == scope.principal => Ok(()),
            Some(top) => scope.queue(&top.queue).and_then(|()| scope.name(&top.name)),
            None => self.kept_spec(job).map_or(Ok(()), |spec| scope.spec(&spec)),
        }
    }

    /// A step acts for the submitter of its requester, so in another principal's job it would escape all limits. Its
    /// name is not checked, and questions and local steps run in no queue.
    fn check_step(&self, scope: &Scope<'_>, step: &RequestStep) -> Result<(), TokenRefusal> {
        self.check_job(scope, step.requester.job)?;
        if self.live_job(step.requester.job).is_some_and(|requester| requester.principal != scope.principal) {
            return Err(TokenRefusal::RequesterIsOfAnother);
        }
        let terms = step.terms.as_deref();
        if let Some(undo) = terms.and_then(|terms| terms.undo.as_ref()) {
            scope.queue(&self.queue_with_defaults(&undo.spec)).and_then(|()| scope.workspace(&undo.spec))?;
        }
        scope.workspace(&step.spec)?;
        let is_local = terms.is_some_and(|terms| matches!(terms.kind, StepKind::Local(_)));
        if step.question.is_some() || is_local { Ok(()) } else { scope.queue(&self.queue_with_defaults(&step.spec)) }
    }

    /// A retry is a new job, so its queue and name are checked like those of a submit.
    fn check_retry(&self, scope: &Scope<'_>, job: JobId) -> Result<(), TokenRefusal> {
        self.kept_spec(job).map_or(Ok(()), |spec| self.check_new_job(scope, &spec))?;
        scope.plan(&self.read::<Vec<PlannedStep>>(&tables::run_plan(job)).unwrap_or_default())
    }

    /// Checks the version of a definition that `which` chooses, given the current one.
    fn check_version(&self, scope: &Scope<'_>, name: &str, which: impl Fn(u32) -> u32) -> Result<(), TokenRefusal> {
        let Ok(record) = self.definition(scope.team, name) else { return Ok(()) };
        let version: Option<VersionRecord> =
            self.read(&tables::definition_version(scope.team, name, which(record.version)));
        version.map_or(Ok(()), |version| scope.template(&version.template))
    }

    /// The specification of a job, or of a task's array.
    pub(super) fn kept_spec(&self, job: JobId) -> Option<JobSpec> {
        self.read(&tables::spec(job.whole()))
    }
}

impl Ledger {
    /// The limits of a principal's token, if it has any.
    #[must_use]
    pub fn token_limits(&self, principal: Principal) -> Option<&TokenLimits> {
        self.hot.limits_of(principal)
    }

    /// Checks a version of a definition against the queues and names of a principal's token, as applying or replacing it does.
    ///
    /// # Errors
    /// The refusal that such a command would get.
    pub fn check_template(&self, principal: Principal, template: &Template) -> Result<(), Refusal> {
        let Some(limits) = self.hot.limits_of(principal) else { return Ok(()) };
        Scope { principal, team: template.spec.team(), limits }.template(template).map_err(Refusal::from)
    }

    /// Whether a principal may make a running job wait for its steps. That command does not name its sender, so the
    /// node checks it. A token with limits may not for a job that does not run here: it could start before the command
    /// is applied.
    #[must_use]
    pub fn may_suspend(&self, principal: Principal, team: TeamId, job: JobId) -> bool {
        let is_limited = self.hot.limits_of(principal).is_some();
        self.team_of(job).is_none_or(|own| own == team)
            && (!is_limited || self.running(job).is_some_and(|record| record.principal == principal))
    }
}

/// Whether a version of a definition is within these limits.
pub(crate) fn covers(principal: Principal, limits: &TokenLimits, template: &Template) -> bool {
    Scope { principal, team: template.spec.team(), limits }.template(template).is_ok()
}

impl Scope<'_> {
    fn queue(&self, queue: &str) -> Result<(), TokenRefusal> {
        match self.limits.covers_queue(queue) {
            true => Ok(()),
            false => Err(TokenRefusal::QueueIsOutside { queue: queue.to_owned(), queues: self.limits.queues.clone() }),
        }
    }

    fn name(&self, name: &str) -> Result<(), TokenRefusal> {
        match self.limits.covers_name(name) {
            true => Ok(()),
            false => {
                Err(TokenRefusal::NameIsOutside { name: name.to_owned(), prefixes: self.limits.name_prefixes.clone() })
            }
        }
    }

    fn whole_queue(&self, queue: &str) -> Result<(), TokenRefusal> {
        self.queue(queue)?;
        if self.limits.name_prefixes.is_empty() { Ok(()) } else { Err(TokenRefusal::QueueIsShared) }
    }

    fn spec(&self, spec: &JobSpec) -> Result<(), TokenRefusal> {
        self.queue(&spec.queue).and_then(|()| self.name(&spec.name)).and_then(|()| self.workspace(spec))
    }

    /// Jobs of any queue can use a named set, so a limit on queues covers none.
    fn files_name(&self, name: &str) -> Result<(), TokenRefusal> {
        if self.limits.has_scope() && self.limits.name_prefixes.is_empty() {
            return Err(TokenRefusal::FilesNameIsShared { name: name.to_owned() });
        }
        self.name(name)
    }

    /// A job changes its workspace, so it needs the same right as `file put`.
    fn workspace(&self, spec: &JobSpec) -> Result<(), TokenRefusal> {
        spec.program.options.workspace.as_ref().map_or(Ok(()), |name| self.files_name(name))
    }

    fn plan(&self, plan: &[PlannedStep]) -> Result<(), TokenRefusal> {
        plan.iter().try_for_each(|step| self.queue(&step.spec.queue).and_then(|()| self.workspace(&step.spec)))
    }

    fn template(&self, template: &Template) -> Result<(), TokenRefusal> {
        self.name(&template.definition.name)?;
        self.spec(&template.spec).and_then(|()| self.plan(&template.plan))
    }
}
