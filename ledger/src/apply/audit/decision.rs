//! Which commands get a row in the audit log, and what it says.
//!
//! Submissions get none: the job's record says who submitted it. These texts are stored, so a change needs a new version (R8).

use quorla_api::DefinitionChange;

use super::{Decision, hex};
use crate::{
    apply::transaction::Transaction,
    audit::AuditCommand,
    command::{ChangeState, Command, CreateToken, DefinitionCommand, DrainNode, LabelNode, Request, StateChange},
    ids::{JobId, NodeId, Principal, TokenId},
    ledger::Records,
    secret::SecretCommand,
    token::TokenLimits,
};

impl<R: Records> Transaction<'_, R> {
    /// Describes a command before it is applied, while everything that it removes still has a name.
    pub(in crate::apply) fn decision(&self, command: &Command) -> Option<Decision> {
        Some(match command {
            Command::Cancel { request, job, reason } => self.about_job(request, "job.cancel", *job).said(reason),
            Command::Retry { request, job, .. } => self.retry_of(request, *job),
            Command::PauseJob { request, job, paused, reason } => {
                self.about_job(request, if *paused { "job.pause" } else { "job.resume" }, *job).said(reason)
            }
            Command::AnswerQuestion(given) => {
                self.about_job(&given.request, "job.answer", given.job).with(format!("answer: {}", given.answer))
            }
            Command::PauseQueue { request, queue, paused, reason } => {
                asked(request, if *paused { "queue.pause" } else { "queue.resume" }, queue).said(reason)
            }
            Command::LimitQueue { request, queue, limits } => asked(request, "queue.set", queue)
                .maybe("running max", limits.running_max)
                .maybe("rate", limits.rate)
                .with(if limits.is_empty() { "no limits" } else { "" }),
            Command::Definition(command) => return self.about_definition(command),
            Command::ChangeState(change) => about_state(change),
            Command::Secret(SecretCommand::Set { request, name, .. }) => asked(request, "secret.set", name),
            Command::Secret(SecretCommand::Remove { request, name }) => asked(request, "secret.remove", name),
            Command::DrainNode(drain) => self.about_drain(drain),
            Command::LabelNode(label) => self.about_labels(label),
            Command::ExpelNode { request, node, reason, force } => asked(request, "node.remove", self.node_name(*node))
                .with(if *force { "forced" } else { "" })
                .said(reason),
            Command::SetVoters { request, voters } => asked(request, "cluster.voters", voters),
            Command::RedeemToken(redeem) => new(Some(Principal(redeem.token.0)), "node.join", &redeem.name),
            Command::CreateToken(create) => self.about_new_token(create),
            Command::RevokeToken { token } => self.revocation_of(None, *token),
            Command::RevokeKey(revoke) => new(revoke.by, "key.revoke", hex(&revoke.key.0)).said(&revoke.reason),
            Command::StageRoot(stage) => asked(&stage.request, "ca.rotate", hex(&stage.root.id.0)),
            Command::ActivateRoot { root } => new(None, "ca.activate", hex(&root.0)),
            Command::RemoveRoot { root } => new(None, "ca.remove", hex(&root.0)),
            Command::Audit(AuditCommand::Start { by }) => new(Some(*by), "audit.start", "cluster"),
            Command::Audit(AuditCommand::RevokeToken { by, token }) => self.revocation_of(Some(*by), *token),
            Command::Audit(AuditCommand::AbortRotation { by, root }) => new(Some(*by), "ca.abort", hex(&root.0)),
            _ => return None,
        })
    }

    /// The row outlives the job, so it has the job's name and queue.
    fn about_job(&self, request: &Request, action: &'static str, job: JobId) -> Decision {
        let named = self.kept_spec(job).map(|spec| format!("{} in queue {}", spec.name, spec.queue));
        asked(request, action, job).with(named.unwrap_or_default())
    }

    fn retry_of(&self, request: &Request, job: JobId) -> Decision {
        self.about_job(request, "job.retry", job).with(format!("new job {}", request.id))
    }

    fn about_definition(&self, command: &DefinitionCommand) -> Option<Decision> {
        Some(match command {
            DefinitionCommand::Apply { request, template, .. } => {
                asked(request, "definition.apply", &template.definition.name)
            }
            DefinitionCommand::Change { request, name, change, .. } => match change {
                DefinitionChange::Pause { reason } => asked(request, "definition.pause", name).said(reason),
                DefinitionChange::Resume => asked(request, "definition.resume", name),
                DefinitionChange::Rollback { to } => {
                    let previous = self.definition(name).ok().map(|record| record.version - 1);
                    asked(request, "definition.rollback", name).maybe("to version", to.or(previous))
                }
                DefinitionChange::Remove => asked(request, "definition.remove", name),
            },
            DefinitionCommand::Retry(retry) => self
                .retry_of(&retry.request, retry.job)
                .maybe("from step", retry.from.as_ref())
                .with(if retry.input.is_some() { "with another input" } else { "" }),
            _ => return None,
        })
    }

    fn about_drain(&self, DrainNode { request, node, drain }: &DrainNode) -> Decision {
        let Some(order) = drain else { return asked(request, "node.undrain", self.node_name(*node)) };
        asked(request, if order.leaves { "node.leave" } else { "node.drain" }, self.node_name(*node))
            .maybe("deadline", order.deadline.map(|span| format!("{} ms", span.0)))
            .said(&order.reason)
    }

    fn about_labels(&self, LabelNode { request, node, set, remove }: &LabelNode) -> Decision {
        let set = set.iter().map(|(label, value)| format!("{label}={value}"));
        let changes = set.chain(remove.iter().map(|label| format!("without {label}")));
        changes.fold(asked(request, "node.label", self.node_name(*node)), Decision::with)
    }

    fn about_new_token(&self, create: &CreateToken) -> Decision {
        let replaces = self.hot().trust.tokens().named(&create.name).is_some();
        let TokenLimits { queues, name_prefixes, live_jobs_max, live_bytes_max } = &create.limits;
        new(create.by, "token.create", &create.name)
            .with(format!("role {}", create.role))
            .maybe("for", create.person.as_ref())
            .maybe("valid for", create.life.map(|life| format!("{} ms", life.0)))
            .maybe("queues", Some(queues.join(", ")).filter(|queues| !queues.is_empty()))
            .maybe("name prefixes", Some(name_prefixes.join(", ")).filter(|prefixes| !prefixes.is_empty()))
            .maybe("live jobs max", *live_jobs_max)
            .maybe("live bytes max", *live_bytes_max)
            .with(if replaces { "replaces the token of this name" } else { "" })
    }

    fn revocation_of(&self, by: Option<Principal>, token: TokenId) -> Decision {
        let token = self.hot().trust.tokens().find(token);
        new(by, "token.revoke", token.map_or("", |token| &token.name))
            .maybe("for", token.and_then(|token| token.person.as_ref()))
    }

    fn node_name(&self, node: NodeId) -> &str {
        self.node(node).map_or("", |node| &node.record.name)
    }
}

impl Decision {
    fn with(mut self, detail: impl Into<String>) -> Self {
        self.details.push(detail.into());
        self
    }

    fn maybe(self, what: &str, value: Option<impl ToString>) -> Self {
        self.with(value.map(|value| format!("{what} {}", value.to_string())).unwrap_or_default())
    }

    fn said(self, reason: &Option<String>) -> Self {
        self.maybe("reason:", reason.as_ref())
    }
}

fn about_state(ChangeState { request, queue, function, key, change }: &ChangeState) -> Decision {
    let (action, to) = match change {
        StateChange::Reset => ("agent.reset", None),
        StateChange::Rollback { to } => ("agent.rollback", Some(to)),
    };
    asked(request, action, format!("{function}/{key}")).with(format!("in queue {queue}")).maybe("to version", to)
}

fn asked(request: &Request, action: &'static str, target: impl ToString) -> Decision {
    new(Some(request.principal), action, target)
}

fn new(by: Option<Principal>, action: &'static str, target: impl ToString) -> Decision {
    Decision { by, action, target: target.to_string(), details: Vec::new() }
}
