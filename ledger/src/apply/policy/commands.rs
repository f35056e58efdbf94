//! The table of commands. The texts of audit rows are stored, so a change of one needs a new version (R8).

use quorla_api::TeamSetting;

use super::{Policy, Sender, audited, checked, client, keyed};
use crate::{
    apply::{
        array,
        audit::{
            decision::{self, Decision},
            hex,
        },
        cache, cluster, cost, definition, drain, erasure, files, function, graph, history,
        job::check_reason,
        label, limit, node, pause, pool,
        request::check_key,
        scope::Reach,
        secret, service, step, takeover, team, token, trust, upload,
    },
    audit::AuditCommand,
    cache::CacheCommand,
    command::{Command, DefinitionCommand, Request},
    cost::CostCommand,
    erasure::ErasureCommand,
    files::{FilesCommand, FilesNameChange},
    function::FunctionCommand,
    history::HistoryCommand,
    ids::Principal,
    reply::Refusal,
    secret::SecretCommand,
    service::ServiceCommand,
    team::TeamCommand,
};

impl Command {
    /// How this command is checked, audited and limited.
    pub(crate) fn policy(&self) -> Policy<'_> {
        match self {
            Self::Submit(submit) => Policy {
                check: keyed(&submit.request, move || submit.spec.check().map_err(Refusal::SpecIsInvalid)),
                audit: None,
                sender: client(&submit.request, Reach::Spec(&submit.spec)),
                adds_work: true,
            },
            Self::SubmitArray(submit) => Policy {
                check: keyed(&submit.request, move || array::check(submit)),
                audit: None,
                sender: client(&submit.request, Reach::Spec(&submit.spec)),
                adds_work: true,
            },
            // Items have no queue before their array is submitted. They count toward the quota.
            Self::PutItems(put) => Policy {
                check: checked(move || upload::check(put)),
                audit: None,
                sender: Sender::InTeam(put.team),
                adds_work: true,
            },
            Self::SubmitGraph(submit) => Policy {
                check: checked(move || graph::check(submit)),
                audit: None,
                sender: client(&submit.request, Reach::Graph(&submit.jobs)),
                adds_work: true,
            },
            Self::Retry { request, job, .. } => Policy {
                check: checked(move || check_key(request)),
                audit: audited(move |names| decision::retry(names, request, *job)),
                sender: client(request, Reach::Retry(*job)),
                adds_work: true,
            },
            Self::Cancel { request, job, reason } => Policy {
                check: keyed(request, move || check_reason(reason.as_deref())),
                audit: audited(move |names| decision::job(names, request, "job.cancel", *job).reason(reason)),
                sender: client(request, Reach::Job(*job)),
                adds_work: false,
            },
            Self::PauseJob { request, job, paused, reason } => Policy {
                check: checked(move || pause::check_job(request, *job, reason.as_deref())),
                audit: audited(move |names| {
                    decision::job(names, request, if *paused { "job.pause" } else { "job.resume" }, *job).reason(reason)
                }),
                sender: client(request, Reach::Job(*job)),
                adds_work: false,
            },

            // A job can't end without its steps, so they are accepted while disks are full.
            Self::RequestStep(asked) => Policy {
                check: checked(move || step::check(asked)),
                audit: None,
                sender: client(&asked.request, Reach::Step(asked)),
                adds_work: false,
            },
            // The command does not name its sender, so the node checks the limits with `Ledger::may_suspend`.
            Self::AwaitSteps(awaited) => Policy {
                check: checked(move || step::check_awaited(awaited)),
                audit: None,
                sender: Sender::Unlimited,
                adds_work: false,
            },
            // The node checks it in the same way.
            Self::ReplaySteps(replay) => Policy {
                check: checked(move || step::check_replay(replay)),
                audit: None,
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::RecordOrder(order) => Policy {
                check: checked(move || step::check_order(order)),
                audit: None,
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::AnswerQuestion(given) => Policy {
                check: checked(move || check_key(&given.request)),
                audit: audited(move |names| decision::answer(names, given)),
                sender: client(&given.request, Reach::Job(given.job)),
                adds_work: false,
            },
            Self::ChangeState(change) => Policy {
                check: checked(move || check_key(&change.request)),
                audit: audited(move |_| decision::state(change)),
                sender: client(&change.request, Reach::Function { queue: &change.queue, name: &change.function }),
                adds_work: false,
            },

            Self::PauseQueue { request, queue, paused, reason } => Policy {
                check: checked(move || pause::check_queue(request, queue, reason.as_deref())),
                audit: audited(move |_| {
                    Decision::asked(request, if *paused { "queue.pause" } else { "queue.resume" }, queue).reason(reason)
                }),
                sender: client(request, Reach::Queue(queue)),
                adds_work: false,
            },
            Self::LimitQueue { request, queue, limits } => Policy {
                check: checked(move || limit::check(request, queue, limits)),
                audit: audited(move |_| decision::queue_limits(request, queue, limits)),
                sender: client(request, Reach::Queue(queue)),
                adds_work: false,
            },

            Self::Definition(command) => command.policy(),
            Self::Files(command) => command.policy(),
            Self::Function(command) => command.policy(),
            Self::Cache(command) => command.policy(),
            Self::Service(command) => command.policy(),
            Self::Cost(command) => command.policy(),
            Self::Team(command) => command.policy(),
            Self::History(command) => command.policy(),
            Self::Erasure(command) => command.policy(),

            Self::Secret(command @ SecretCommand::Set { request, name, allow, .. }) => Policy {
                check: checked(move || secret::check(command)),
                audit: audited(move |_| Decision::asked(request, "secret.set", name).maybe("for", allow.as_ref())),
                sender: client(request, Reach::Team),
                adds_work: false,
            },
            Self::Secret(command @ SecretCommand::Remove { request, name }) => Policy {
                check: checked(move || secret::check(command)),
                audit: audited(move |_| Decision::asked(request, "secret.remove", name)),
                sender: client(request, Reach::Team),
                adds_work: false,
            },
            Self::Secret(command @ SecretCommand::Restrict { request, name, allow }) => Policy {
                check: checked(move || secret::check(command)),
                audit: audited(move |_| Decision::asked(request, "secret.restrict", name).maybe("for", Some(allow))),
                sender: client(request, Reach::Team),
                adds_work: false,
            },
            Self::Secret(command @ SecretCommand::HandOverKeys(_)) => Policy {
                check: checked(move || secret::check(command)),
                audit: None,
                sender: Sender::Unlimited,
                adds_work: false,
            },

            Self::RegisterNode(registration) => Policy {
                check: checked(move || node::check(registration).map_err(Refusal::SpecIsInvalid)),
                audit: None,
                sender: Sender::NodeWithKey(registration.key),
                adds_work: false,
            },
            Self::GuardNode { node, .. }
            | Self::RetireNode { node, .. }
            | Self::StopDrained { node }
            | Self::LapseNode { node, .. } => {
                Policy { check: None, audit: None, sender: Sender::Node(*node), adds_work: false }
            }
            Self::Pool(command) => Policy {
                check: checked(move || pool::check(command)),
                audit: None,
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::DrainNode(asked) => Policy {
                check: keyed(&asked.request, move || drain::check(asked)),
                audit: audited(move |names| decision::drain(names, asked)),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::LabelNode(asked) => Policy {
                check: keyed(&asked.request, move || label::check(asked)),
                audit: audited(move |names| decision::labels(names, asked)),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::ExpelNode { request, node, reason, force } => Policy {
                check: keyed(request, move || check_reason(reason.as_deref())),
                audit: audited(move |names| {
                    Decision::asked(request, "node.remove", names.node_name(*node))
                        .with(if *force { "forced" } else { "" })
                        .reason(reason)
                }),
                sender: Sender::Unlimited,
                adds_work: false,
            },

            Self::FoundCluster(founding) => Policy {
                check: checked(move || {
                    cluster::check_voters(founding.voters).and_then(|()| trust::check_root(&founding.root))
                }),
                audit: None,
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::SetVoters { request, voters } => Policy {
                check: keyed(request, move || cluster::check_voters(*voters)),
                audit: audited(move |_| Decision::asked(request, "cluster.voters", voters)),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::Takeover(command) => Policy {
                check: checked(move || takeover::check(command)),
                audit: audited(move |_| takeover::decision(command)),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::WrapDataKey(wrapped) => Policy {
                check: None,
                audit: audited(move |_| Decision::new(None, "cluster.encrypt", format!("key {}", wrapped.by))),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::FinishUpgrade { by, version } => Policy {
                check: None,
                audit: audited(move |_| Decision::new(Some(*by), "cluster.upgrade", format!("version {version}"))),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::Audit(AuditCommand::Start { by }) => Policy {
                check: None,
                audit: audited(move |_| Decision::new(Some(*by), "audit.start", "cluster")),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            // The node has checked who may type. The row is all that this command writes, so it writes that itself.
            Self::Audit(AuditCommand::TakeKeyboard { team, .. } | AuditCommand::Exec { team, .. }) => {
                Policy { check: None, audit: None, sender: Sender::InTeam(*team), adds_work: false }
            }

            Self::CreateToken(create) => Policy {
                check: checked(move || token::check(create)),
                audit: audited(move |names| decision::new_token(names, create)),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::RedeemToken(redeem) => Policy {
                check: None,
                audit: audited(move |_| Decision::new(Some(Principal(redeem.token.0)), "node.join", &redeem.name)),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::RevokeToken { token } => Policy {
                check: None,
                audit: audited(move |names| decision::revoked_token(names, None, *token)),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::Audit(AuditCommand::RevokeToken { by, token }) => Policy {
                check: None,
                audit: audited(move |names| decision::revoked_token(names, Some(*by), *token)),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::Audit(AuditCommand::RevokeWithWork(revocation)) => Policy {
                check: None,
                audit: audited(move |names| decision::revoked_with_work(names, revocation)),
                sender: Sender::Unlimited,
                adds_work: false,
            },

            Self::RevokeKey(revoke) => Policy {
                check: checked(move || check_reason(revoke.reason.as_deref())),
                audit: audited(move |_| {
                    Decision::new(revoke.by, "key.revoke", hex(&revoke.key.0)).reason(&revoke.reason)
                }),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::StageRoot(stage) => Policy {
                check: checked(move || trust::check_stage(stage)),
                audit: audited(move |_| Decision::asked(&stage.request, "ca.rotate", hex(&stage.root.id.0))),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::ActivateRoot { root } => Policy {
                check: None,
                audit: audited(move |_| Decision::new(None, "ca.activate", hex(&root.0))),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::RemoveRoot { root } => Policy {
                check: None,
                audit: audited(move |_| Decision::new(None, "ca.remove", hex(&root.0))),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            Self::Audit(AuditCommand::AbortRotation { by, root }) => Policy {
                check: None,
                audit: audited(move |_| Decision::new(Some(*by), "ca.abort", hex(&root.0))),
                sender: Sender::Unlimited,
                adds_work: false,
            },
            // The node names the sender's own token, and a login can do only what that token can.
            Self::Audit(AuditCommand::ChangeLogin { .. }) => {
                Policy { check: None, audit: None, sender: Sender::Unlimited, adds_work: false }
            }
            // Administrators request it to compare the replicas. It changes no record, so it is no decision.
            Self::MarkContentHash => Policy { check: None, audit: None, sender: Sender::Unlimited, adds_work: false },

            // The cluster's own bookkeeping. A command that a user asks for needs a row of its own.
            Self::Assign(_)
            | Self::EndAttempt(_)
            | Self::NoteProgress { .. }
            | Self::FireTimers { .. }
            | Self::StopTasks { .. }
            | Self::StopSteps { .. }
            | Self::Notification(_)
            | Self::AdmitStorage(_)
            | Self::BeginGeneration(_)
            | Self::RemoveNode { .. }
            | Self::AssertHash { .. }
            | Self::ExpireJobs { .. }
            | Self::ExpireRequests { .. }
            | Self::ExpireEvents { .. }
            | Self::ExpireArray { .. }
            | Self::ExpireUpload { .. }
            | Self::ExpireRevocations { .. }
            | Self::ExpireTokens { .. }
            | Self::Audit(AuditCommand::Expire { .. } | AuditCommand::Introduce { .. }) => {
                Policy { check: None, audit: None, sender: Sender::Unlimited, adds_work: false }
            }
        }
    }
}

impl DefinitionCommand {
    fn policy(&self) -> Policy<'_> {
        let check = checked(move || definition::check(self));
        match self {
            Self::Apply { request, template, .. } => Policy {
                check,
                audit: audited(move |_| Decision::asked(request, "definition.apply", &template.definition.name)),
                sender: client(request, Reach::Template(template)),
                adds_work: true,
            },
            Self::Change { request, name, change, .. } => Policy {
                check,
                audit: audited(move |names| decision::definition_change(names, request, name, change)),
                sender: client(request, Reach::DefinitionChange(name, change)),
                adds_work: false,
            },
            Self::Start { request, name, .. } => {
                Policy { check, audit: None, sender: client(request, Reach::Definition(name)), adds_work: true }
            }
            Self::Retry(retry) => Policy {
                check,
                audit: audited(move |names| decision::retry_from(names, retry)),
                sender: client(&retry.request, Reach::Retry(retry.job)),
                adds_work: true,
            },
            Self::Publish(publish) => Policy {
                check,
                audit: None,
                sender: client(&publish.request, Reach::Event(&publish.event)),
                adds_work: true,
            },
            Self::ReplayEvents(replay) => Policy {
                check,
                audit: audited(move |_| {
                    let asked = Decision::asked(&replay.request, "event.replay", &replay.name);
                    asked.maybe("from", replay.numbers.first()).maybe("to", replay.numbers.last())
                }),
                sender: client(&replay.request, Reach::Definition(&replay.name)),
                adds_work: true,
            },
            // A webhook has a signature instead of a token. Its run counts toward the quota of the definition's owner.
            Self::Deliver(delivery) => {
                Policy { check, audit: None, sender: Sender::InTeam(delivery.team), adds_work: true }
            }
            // The cluster's own bookkeeping.
            Self::NoteDropped { .. }
            | Self::FireSchedules { .. }
            | Self::AdvanceRun { .. }
            | Self::DeliverClusterEvents
            | Self::WakeReceivers(_)
            | Self::ExpireKeptEvents { .. }
            | Self::ExpireDeliveries { .. } => {
                Policy { check, audit: None, sender: Sender::Unlimited, adds_work: false }
            }
        }
    }
}

impl FilesCommand {
    fn policy(&self) -> Policy<'_> {
        let check = checked(move || files::check(self));
        match self {
            Self::ChangeName { request, name, change } => Policy {
                check,
                audit: audited(move |_| match change {
                    FilesNameChange::Set(digest) => Decision::asked(request, "file.put", name).with(digest.to_string()),
                    FilesNameChange::Rollback(to) => Decision::asked(request, "file.rollback", name).maybe("to", *to),
                    FilesNameChange::Remove => Decision::asked(request, "file.remove", name),
                }),
                sender: client(request, Reach::FilesName(name)),
                adds_work: false,
            },
            // A set has no queue or name. `Begin` checks its owner's limit, and the store checks the disks.
            Self::Keep(..)
            | Self::KeepFor(..)
            | Self::Begin(_)
            | Self::Commit { .. }
            | Self::Expire { .. }
            | Self::ExpireOutput(_)
            | Self::HoldForSchedule(_)
            | Self::HoldForBackup(..)
            | Self::NoteBackup(_)
            | Self::SaveWorkspace { .. }
            | Self::UpdateWorkspace { .. }
            | Self::NoteTimes(..)
            | Self::Hold(_) => Policy { check, audit: None, sender: Sender::Unlimited, adds_work: false },
        }
    }
}

impl FunctionCommand {
    /// Only workers and operators send these commands, and their tokens have no limits.
    fn policy(&self) -> Policy<'_> {
        let audit = match self {
            Self::Describe(..) => None,
            Self::Remove { request, name, version } => audited(move |_| {
                let target = version.as_ref().map_or_else(|| name.clone(), |version| format!("{name}@{version}"));
                Decision::asked(request, "function.remove", target)
            }),
        };
        let sender = match self {
            Self::Describe(team, _) => Sender::InTeam(*team),
            Self::Remove { request, .. } => client(request, Reach::Team),
        };
        Policy { check: checked(move || function::check(self)), audit, sender, adds_work: false }
    }
}

impl CacheCommand {
    /// Only the leader sends these commands.
    fn policy(&self) -> Policy<'_> {
        Policy { check: checked(move || cache::check(self)), audit: None, sender: Sender::Unlimited, adds_work: false }
    }
}

impl TeamCommand {
    fn policy(&self) -> Policy<'_> {
        let (audit, sender) = match self {
            Self::Create { request, name, settings } => (
                audited(move |_| team_decision(request, "team.create", name, &settings.changes())),
                client(request, Reach::Cluster),
            ),
            Self::Set { request, team, changes } => (
                audited(move |names| {
                    team_decision(request, "team.set", names.team_name(*team), changes).in_team(*team)
                }),
                client(request, Reach::Cluster),
            ),
            Self::Remove { request, name } => {
                (audited(move |_| team_decision(request, "team.remove", name, &[])), client(request, Reach::Cluster))
            }
            Self::ShareQueue { request, queue, fair_by } => (
                audited(move |_| {
                    let shared = fair_by.as_ref().map_or_else(|| "not shared".to_owned(), |by| format!("fair by {by}"));
                    Decision::asked(request, "queue.set", queue).with(shared)
                }),
                client(request, Reach::Queue(queue)),
            ),
            Self::Sweep { .. } => (None, Sender::Unlimited),
        };
        Policy { check: checked(move || team::check(self)), audit, sender, adds_work: false }
    }
}

/// The row does not depend on the team in which the administrator acts.
fn team_decision(request: &Request, action: &'static str, team: &str, changes: &[TeamSetting]) -> Decision {
    let details = changes.iter().map(TeamSetting::to_string);
    details.fold(Decision::new(Some(request.principal), action, team), Decision::with)
}

impl CostCommand {
    fn policy(&self) -> Policy<'_> {
        match self {
            Self::Spend { request, attempt, .. } => Policy {
                check: keyed(request, move || cost::check(self)),
                audit: None,
                sender: client(request, Reach::Attempt(attempt.job)),
                adds_work: false,
            },
            Self::SetBudget { request, scope, budget } => Policy {
                check: keyed(request, move || cost::check(self)),
                audit: audited(move |_| Decision::asked(request, "budget.set", scope).with(budget.to_string())),
                sender: client(request, Reach::Team),
                adds_work: false,
            },
            Self::RemoveBudget { request, scope, period } => Policy {
                check: keyed(request, move || cost::check(self)),
                audit: audited(move |_| {
                    Decision::asked(request, "budget.remove", scope)
                        .maybe("period", period.map(|period| period.as_str()))
                }),
                sender: client(request, Reach::Team),
                adds_work: false,
            },
            // No request of a client becomes one of these: a job could refund its own charges.
            Self::Charge(_) | Self::Refund { .. } | Self::Resume(_) | Self::ExpireSums(_) => Policy {
                check: checked(move || cost::check(self)),
                audit: None,
                sender: Sender::Unlimited,
                adds_work: false,
            },
        }
    }
}

impl ServiceCommand {
    fn policy(&self) -> Policy<'_> {
        let check = checked(move || service::check(self));
        match self {
            // The leader's own work.
            Self::Advance(_) => Policy { check, audit: None, sender: Sender::Unlimited, adds_work: false },
            Self::Note(note) => Policy { check, audit: None, sender: Sender::Node(note.node), adds_work: false },
            // The node has checked that the worker has the token of this instance. Tokens with limits can't have workers.
            Self::DeclareSchedules(_) => Policy { check, audit: None, sender: Sender::Unlimited, adds_work: false },
            Self::DefineSchedule(asked) => Policy {
                check,
                audit: audited(move |_| {
                    let action = if asked.template.is_some() { "definition.apply" } else { "definition.remove" };
                    Decision::new(None, action, &asked.function).in_team(asked.team).with("the schedule of a function")
                }),
                sender: Sender::InTeam(asked.team),
                adds_work: false,
            },
            Self::Scale { request, name, count } => Policy {
                check,
                audit: audited(move |_| {
                    let count = count.map_or_else(|| "as defined".to_owned(), |count| format!("{count} instances"));
                    Decision::asked(request, "service.scale", name).with(count)
                }),
                sender: client(request, Reach::Definition(name)),
                // It is also how a service is stopped.
                adds_work: false,
            },
            Self::Restart { request, name } => Policy {
                check,
                audit: audited(move |_| Decision::asked(request, "service.restart", name)),
                sender: client(request, Reach::Definition(name)),
                adds_work: true,
            },
            Self::Move { request, name, version } => Policy {
                check,
                audit: audited(move |_| {
                    let from = version.map_or_else(|| "all old versions".to_owned(), |old| format!("version {old}"));
                    Decision::asked(request, "service.move", name).with(from)
                }),
                sender: client(request, Reach::Definition(name)),
                adds_work: false,
            },
        }
    }
}

impl HistoryCommand {
    fn policy(&self) -> Policy<'_> {
        let (audit, sender) = match self {
            Self::RetainQueue { request, queue, retention } => (
                audited(move |_| {
                    let kept =
                        retention.map_or_else(|| "none".to_owned(), |kept| quorla_api::amount::exact_span(kept.0));
                    Decision::asked(request, "queue.set", queue).with(format!("retention {kept}"))
                }),
                client(request, Reach::Queue(queue)),
            ),
            // Only the leader sends these.
            Self::Switch { .. }
            | Self::Backfill { .. }
            | Self::Plan { .. }
            | Self::Commit { .. }
            | Self::NotePromises(_) => (None, Sender::Unlimited),
        };
        Policy { check: checked(move || history::check(self)), audit, sender, adds_work: false }
    }
}

impl ErasureCommand {
    fn policy(&self) -> Policy<'_> {
        let (audit, sender) = match self {
            Self::Begin(begin) => (audited(move |_| decision::erasure(begin)), client(&begin.request, Reach::Team)),
            Self::NoteScrub { node, .. } => (None, Sender::Node(*node)),
            // Only the leader sends these.
            Self::Advance(..) | Self::Expire { .. } => (None, Sender::Unlimited),
        };
        Policy { check: checked(move || erasure::check(self)), audit, sender, adds_work: false }
    }
}
