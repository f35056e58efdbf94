//! The texts of rows in the audit log. The table in `apply/policy/` says which commands get one.
//!
//! These texts are stored, so a change needs a new version (R8).

use quorla_api::{DefinitionChange, QueueLimits};

use crate::{
    apply::transaction::Transaction,
    audit::WorkRevocation,
    command::{AnswerQuestion, ChangeState, CreateToken, DrainNode, LabelNode, Request, RetryFrom, StateChange},
    erasure::{BeginErasure, Subject},
    ids::{JobId, NodeId, Principal, TeamId, TokenId},
    ledger::Records,
    spec::JobSpec,
    token::{TokenLimits, Tokens},
    version::QUESTIONS_ERASABLE,
};

/// A command's action, as its row in the audit log describes it.
pub(crate) struct Decision {
    pub(super) by: Option<Principal>,
    pub(super) action: &'static str,
    pub(super) target: String,
    /// Empty ones are left out.
    pub(super) details: Vec<String>,
    pub(super) team: TeamId,
}

/// What a row may say of an open question. Its name is its text, which no erasure could remove from the row.
pub(crate) struct OpenQuestion {
    /// The job that asks it.
    asker: JobId,
    /// Whether its answer is one of a list, and not a text that a person writes.
    has_choices: bool,
}

/// What a row may look up in the ledger, to name the things that a command refers to.
pub(crate) trait AuditNames {
    /// The specification of a job, or of a task's array.
    fn job_spec(&self, job: JobId) -> Option<JobSpec>;
    /// `None` if the job is no question that a program asks people, or [`QUESTIONS_ERASABLE`] is not in use.
    fn open_question(&self, job: JobId) -> Option<OpenQuestion>;
    /// The version that a rollback of a definition restores if it names none.
    fn restored_version(&self, team: TeamId, name: &str) -> Option<u32>;
    /// Empty if the node is unknown.
    fn node_name(&self, node: NodeId) -> &str;
    /// All tokens.
    fn tokens(&self) -> &Tokens;
    /// Empty if the team is unknown.
    fn team_name(&self, team: TeamId) -> &str;
}

impl<R: Records> AuditNames for Transaction<'_, R> {
    fn job_spec(&self, job: JobId) -> Option<JobSpec> {
        self.kept_spec(job)
    }

    fn open_question(&self, job: JobId) -> Option<OpenQuestion> {
        let record = (job.is_plain() && !self.replays_before(QUESTIONS_ERASABLE)).then(|| self.live_job(job))??;
        // R42: a step whose outcome is unknown asks too, but has a name of its own.
        let is_unsettled = record.attempts_made > 0 || record.needs_consent();
        let question = record.question().filter(|question| question.is_for_people() && !is_unsettled)?;
        Some(OpenQuestion { asker: record.step_of()?.job, has_choices: !question.answers.is_empty() })
    }

    fn restored_version(&self, team: TeamId, name: &str) -> Option<u32> {
        self.rollback_default(team, name)
    }

    fn node_name(&self, node: NodeId) -> &str {
        self.node(node).map_or("", |node| &node.record.name)
    }

    fn tokens(&self) -> &Tokens {
        self.hot().trust.tokens()
    }

    fn team_name(&self, team: TeamId) -> &str {
        self.hot().trust.teams().name(team).unwrap_or_default()
    }
}

impl Decision {
    pub(crate) fn new(by: Option<Principal>, action: &'static str, target: impl ToString) -> Self {
        Self { by, action, target: target.to_string(), details: Vec::new(), team: TeamId::DEFAULT }
    }

    pub(crate) fn asked(request: &Request, action: &'static str, target: impl ToString) -> Self {
        Self::new(Some(request.principal), action, target).in_team(request.team)
    }

    pub(crate) const fn in_team(mut self, team: TeamId) -> Self {
        self.team = team;
        self
    }

    pub(crate) fn with(mut self, detail: impl Into<String>) -> Self {
        self.details.push(detail.into());
        self
    }

    pub(crate) fn reason(self, reason: &Option<String>) -> Self {
        self.maybe("reason:", reason.as_ref())
    }

    pub(crate) fn maybe(self, what: &str, value: Option<impl ToString>) -> Self {
        self.with(value.map(|value| format!("{what} {}", value.to_string())).unwrap_or_default())
    }
}

/// The row outlives the job, so it has the job's name and queue. For a question, it has those of the job that asks.
pub(crate) fn job(names: &dyn AuditNames, request: &Request, action: &'static str, id: JobId) -> Decision {
    let (what, named) = names.open_question(id).map_or(("", id), |question| ("a question of ", question.asker));
    let named = names.job_spec(named).map(|spec| format!("{what}{} in queue {}", spec.name, spec.queue));
    Decision::asked(request, action, id).with(named.unwrap_or_default())
}

pub(crate) fn retry(names: &dyn AuditNames, request: &Request, id: JobId) -> Decision {
    job(names, request, "job.retry", id).with(format!("new job {}", request.id))
}

pub(crate) fn retry_from(names: &dyn AuditNames, asked: &RetryFrom) -> Decision {
    retry(names, &asked.request, asked.job)
        .maybe("from step", asked.from.as_ref())
        .with(if asked.input.is_some() { "with another input" } else { "" })
        .with(if asked.options.latest { "on the current version" } else { "" })
        .with(if asked.options.ignore_after { "without its conditions" } else { "" })
        .maybe("with the budget", asked.options.budget.as_ref())
        .maybe("rerunning", asked.options.rerun_failures.then_some("kept failures"))
}

pub(crate) fn answer(names: &dyn AuditNames, given: &AnswerQuestion) -> Decision {
    let is_chosen = names.open_question(given.job).is_none_or(|question| question.has_choices);
    job(names, &given.request, "job.answer", given.job).maybe("answer:", is_chosen.then_some(&given.answer))
}

pub(crate) fn state(ChangeState { request, queue, function, key, change }: &ChangeState) -> Decision {
    let (action, to) = match change {
        StateChange::Reset => ("agent.reset", None),
        StateChange::Rollback { to } => ("agent.rollback", Some(to)),
    };
    Decision::asked(request, action, format!("{function}/{key}"))
        .with(format!("in queue {queue}"))
        .maybe("to version", to)
}

/// The row has neither the label nor the key, because it can never be erased.
pub(crate) fn erasure(BeginErasure { request, subject, counts, .. }: &BeginErasure) -> Decision {
    let (action, job) = match subject {
        Subject::Jobs(jobs) => ("job.delete", jobs.first().filter(|_| jobs.len() == 1)),
        Subject::Customer { .. } => ("forget", None),
    };
    let counts = [
        ("jobs", counts.jobs),
        ("steps", counts.steps),
        ("cached results", counts.cached_results),
        ("events", counts.events),
        ("states", counts.states),
        ("file sets", counts.file_sets),
    ];
    let decision = Decision::asked(request, action, request.id).maybe("job", job);
    counts.into_iter().fold(decision, |decision, (what, count)| decision.maybe(what, (count > 0).then_some(count)))
}

pub(crate) fn queue_limits(request: &Request, queue: &str, limits: &QueueLimits) -> Decision {
    Decision::asked(request, "queue.set", queue)
        .maybe("running max", limits.running_max)
        .maybe("rate", limits.rate)
        .maybe("running each", limits.running_each)
        .maybe("rate each", limits.rate_each)
        .maybe("breaker", limits.breaker)
        .with(if limits.is_empty() { "no limits" } else { "" })
}

pub(crate) fn definition_change(
    names: &dyn AuditNames,
    request: &Request,
    name: &str,
    change: &DefinitionChange,
) -> Decision {
    match change {
        DefinitionChange::Pause { reason } => Decision::asked(request, "definition.pause", name).reason(reason),
        DefinitionChange::Resume => Decision::asked(request, "definition.resume", name),
        DefinitionChange::Rollback { to } => {
            let previous = names.restored_version(request.team, name);
            Decision::asked(request, "definition.rollback", name).maybe("to version", to.or(previous))
        }
        DefinitionChange::Remove => Decision::asked(request, "definition.remove", name),
    }
}

pub(crate) fn drain(names: &dyn AuditNames, DrainNode { request, node, drain }: &DrainNode) -> Decision {
    let Some(order) = drain else { return Decision::asked(request, "node.undrain", names.node_name(*node)) };
    Decision::asked(request, if order.leaves { "node.leave" } else { "node.drain" }, names.node_name(*node))
        .maybe("deadline", order.deadline.map(|span| format!("{} ms", span.0)))
        .reason(&order.reason)
}

pub(crate) fn labels(names: &dyn AuditNames, LabelNode { request, node, set, remove }: &LabelNode) -> Decision {
    let set = set.iter().map(|(label, value)| format!("{label}={value}"));
    let changes = set.chain(remove.iter().map(|label| format!("without {label}")));
    changes.fold(Decision::asked(request, "node.label", names.node_name(*node)), Decision::with)
}

pub(crate) fn new_token(names: &dyn AuditNames, create: &CreateToken) -> Decision {
    let replaces = names.tokens().named(create.team.unwrap_or_default(), &create.name).is_some();
    let TokenLimits { queues, name_prefixes, live_jobs_max, live_bytes_max, files_bytes_max, rate } = &create.limits;
    Decision::new(create.by, "token.create", &create.name)
        .in_team(create.team.unwrap_or_default())
        .with(format!("role {}", create.role))
        .maybe("for", create.person.as_ref())
        .maybe("valid for", create.life.map(|life| format!("{} ms", life.0)))
        .maybe("queues", Some(queues.join(", ")).filter(|queues| !queues.is_empty()))
        .maybe("name prefixes", Some(name_prefixes.join(", ")).filter(|prefixes| !prefixes.is_empty()))
        .maybe("live jobs max", *live_jobs_max)
        .maybe("live bytes max", *live_bytes_max)
        .maybe("files bytes max", *files_bytes_max)
        .maybe("rate", *rate)
        .with(create.pool.as_ref().map(ToString::to_string).unwrap_or_default())
        .with(if create.inputs { "reads inputs" } else { "" })
        .with(if replaces { "replaces the token of this name" } else { "" })
}

pub(crate) fn revoked_token(names: &dyn AuditNames, by: Option<Principal>, token: TokenId) -> Decision {
    let token = names.tokens().find(token);
    Decision::new(by, "token.revoke", token.map_or("", |token| &token.name))
        .in_team(token.and_then(|token| token.team).unwrap_or_default())
        .maybe("for", token.and_then(|token| token.person.as_ref()))
}

pub(crate) fn revoked_with_work(names: &dyn AuditNames, revocation: &WorkRevocation) -> Decision {
    let tokens = names.tokens();
    let valid = revocation.tokens.iter().find_map(|id| tokens.find(*id));
    let successor = revocation.successor.and_then(|id| tokens.find(id));
    Decision::new(Some(revocation.by), "token.revoke", &revocation.name)
        .in_team(revocation.team)
        .maybe("for", valid.and_then(|token| token.person.as_ref()))
        .maybe("its work goes to", successor.map(|token| &token.name))
}
