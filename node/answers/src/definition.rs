//! Applies and changes definitions, starts their runs, and publishes events.
//!
//! The first due time of a schedule is computed here, because the ledger knows no calendar (R56).

pub(super) mod declared;
mod due;
pub(super) mod health;
pub(super) mod http;
mod kept_events;
mod pins;
mod refuse;
mod template;
pub(super) mod view;
pub(super) mod warnings;

use std::sync::Arc;

use quorla_api::{
    ApplyDefinition, ChangeDefinition, Definition, DefinitionApplied, DefinitionChange, DefinitionReply,
    DefinitionRequest, ErrorBody, ErrorCode, EventTopic, JobId, Payload, PublishEvent, ReadLevel, Reply, RetryRun,
    Schedule, StartRun, Trigger, check_params, limits::EVENT_BYTES_MAX,
};
use quorla_calendar::Calendar;
use quorla_ledger::{
    Ledger, check_stateless,
    command::{Command, DefinitionCommand, FirstDue, Publish, RetryFrom, StartOptions},
    definition::{DefinitionOutcome, DefinitionRefusal, Template},
    reply::{self, Refusal},
    units::Millis,
    version::{CHANGES_AS_SEEN, OVERLAYS_RECORDED, SANDBOXES_UNTRUSTED},
};
use quorla_node_http::front::Caller;
use quorla_node_network::endpoint::ClientCredential;

use crate::{
    About,
    handle::LedgerHandle,
    model::definition::guard_models,
    parts::{Parts, models::ModelCatalog},
    reading::Reading,
    refuse::{bounded, unexpected},
    result::ApiResult,
    scope::Scope,
    service::{
        gateways::{check_route, check_route_after},
        keep::DependentJobs,
    },
    step::retry::first_repeated,
    submit::{seed, submitted},
};

use pins::Pins;
use warnings::DefinitionStatus;

/// Answers requests about definitions and their runs.
#[derive(Clone)]
pub(crate) struct DefinitionAnswers {
    ledger: LedgerHandle,
    about: Arc<About>,
    models: Arc<ModelCatalog>,
}

impl DefinitionAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone(), about: Arc::clone(&parts.about), models: Arc::clone(&parts.models) }
    }

    pub(super) async fn answer_definition(
        &self,
        caller: &Caller,
        scope: Scope,
        request: DefinitionRequest,
    ) -> ApiResult<(u64, Reply)> {
        let attempt = request.operation().attempt;
        guard_models(&self.ledger, caller, scope, &request).await?;
        guard_answers(attempt, caller, &request)?;
        let reply = match request {
            DefinitionRequest::Apply(asked) => self.apply_definition(attempt, caller, scope, *asked).await,
            DefinitionRequest::Change(asked) => self.change_definition(attempt, caller, scope, asked).await,
            DefinitionRequest::List { after, read } => self.list_definitions(scope, attempt, after, read).await,
            DefinitionRequest::Info { name, version, read } => {
                self.definition_info(scope, attempt, &name, version, read).await
            }
            DefinitionRequest::History { name, before, read } => {
                self.definition_history(scope, attempt, name, before, read).await
            }
            DefinitionRequest::Next { name, count, read } => self.due_times(scope, attempt, &name, count, read).await,
            DefinitionRequest::Between { name, from, to, read } => {
                self.due_between(scope, attempt, &name, [from, to], read).await
            }
            DefinitionRequest::Run(asked) => self.start_run(attempt, scope, asked).await,
            DefinitionRequest::Retry(asked) => self.retry_run(attempt, scope, asked).await,
            DefinitionRequest::Publish(asked) => self.publish(scope, attempt, caller, asked).await,
            DefinitionRequest::KeptEvents(query) => self.list_kept_events(attempt, caller, scope, query).await,
            DefinitionRequest::ReplayEvents(asked) => self.replay_events(attempt, scope, *asked).await,
        };
        Ok((self.ledger.applied_index(), Reply::Definition(reply?)))
    }

    async fn apply_definition(
        &self,
        attempt: &str,
        caller: &Caller,
        scope: Scope,
        asked: ApplyDefinition,
    ) -> ApiResult<DefinitionReply> {
        let ApplyDefinition { request_id, mut definition, dry_run, if_version, drop_overlays, .. } = asked;
        complete_and_check(attempt, &mut definition)?;
        let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        self.check_overlays(&reading, &mut definition, drop_overlays)?;
        let mut template = self.template_of(&mut definition);
        let name = &definition.name;
        let record = reading.definition(name)?.unwrap_or_default();
        let current = reading.definition_version(name, record.version)?;
        for template in current.iter().map(|kept| &kept.template).chain([&*template]).filter(|_| dry_run) {
            let checked = self.ledger.inspect(|ledger| ledger.check_template(scope.principal, template));
            checked.map_err(|refusal| refusal.to_error(attempt))?;
        }
        let sets = Pins::find(&reading, current.as_ref().map(|kept| &kept.template), &template, &asked.pins)?;
        let pinned = sets.digests(&template);
        // An unchanged definition keeps its version, and with it its owner, unless a revocation has paused it.
        let is_revoked =
            |by| record.on.is_some() && self.ledger.inspect(|ledger| ledger.pause_by_revocation(by).is_some());
        let is_same = |kept: &Template| kept.definition == definition && kept.pinned_sets().eq(pinned.iter().copied());
        let owner = current.as_ref().filter(|kept| is_same(&kept.template) && !is_revoked(kept.by)).map(|kept| kept.by);
        let replaces = |kept: &Template| template::is_other_code(kept, &template, &pinned);
        let is_other_code = owner.is_none() && current.as_ref().is_some_and(|kept| replaces(&kept.template));
        let DependentJobs { versions, warning } =
            DependentJobs::after(&self.ledger, &reading, &definition, is_other_code)?;
        let previous = current.map(|kept| kept.template.definition);
        check_route(caller, previous.as_ref().and_then(|previous| previous.route.as_ref()), definition.route.as_ref())?;
        let first_due = self.first_due(attempt, definition.on.as_ref())?;
        let next_due = match record.on == definition.on || record.paused.is_some() {
            true => record.next_due,
            false => first_due.as_ref().and_then(|first| first.at),
        };
        let status =
            DefinitionStatus { is_paused: record.paused.is_some(), next_due, owner: owner.unwrap_or(scope.principal) };
        let warnings = self.definition_warnings(&reading, &definition, status)?.into_iter().chain(warning).collect();
        drop(reading);

        pins::pin(&mut template, &asked.pins);
        let request = scope.request(request_id, asked.idempotency_key);
        let command = Command::from(DefinitionCommand::Apply { request, template, first_due, if_version });
        let (version, changed) = if dry_run {
            record.check_version(if_version).map_err(|refusal| refusal.to_error(attempt))?;
            record.check_not_declared().map_err(|refusal| refusal.to_error(attempt))?;
            self.check_dry_run(attempt, scope, &definition, &command)?;
            (record.version.saturating_add(owner.is_none().into()), owner.is_none())
        } else {
            match self.change_named(attempt, name, command).await? {
                reply::Reply::Definition(DefinitionOutcome::Applied { version, changed }) => (version, changed),
                _ => return Err(unexpected(attempt)),
            }
        };
        Ok(DefinitionReply::Applied(Box::new(DefinitionApplied {
            update: self.update_to(scope, name, version, changed).filter(|_| !dry_run),
            name: definition.name,
            version,
            changed,
            previous: previous.filter(|_| version > record.version),
            next_due_ms: next_due.map(|due| due.0),
            warnings,
            versions,
            pins: sets.next,
            previous_pins: sets.previous,
        })))
    }

    /// Checks of the ledger, for a command that is not proposed.
    fn check_dry_run(&self, attempt: &str, scope: Scope, definition: &Definition, command: &Command) -> ApiResult<()> {
        check_stateless(command).map_err(|refusal| refusal.to_error(attempt))?;
        let Some(route) = &definition.route else { return Ok(()) };
        let checked = self.ledger.inspect(|ledger| ledger.check_route(scope.team, &definition.name, route));
        checked.map_err(|refusal| refusal.to_error(attempt))
    }

    /// R206: before version 5, `host` is the default of a sandbox, and naming it must not end the way back.
    fn template_of(&self, definition: &mut Definition) -> Box<Template> {
        let version = self.ledger.inspect(Ledger::command_version);
        if version < SANDBOXES_UNTRUSTED {
            definition.jobs_mut().for_each(|job| job.names_host_network = false);
        }
        Box::new(template::template(definition, version))
    }

    /// R170: refuses a version that would lose the values of an overlay.
    fn check_overlays(&self, reading: &Reading, definition: &mut Definition, may_drop: bool) -> ApiResult<()> {
        // An `apply` that has worked before an upgrade must not end the way back.
        if self.ledger.inspect(Ledger::command_version) < OVERLAYS_RECORDED {
            definition.applied_overlays.clear();
        }
        let Some(record) = reading.definition(&definition.name)?.filter(|_| !may_drop) else { return Ok(()) };
        let current = reading.definition_version(&record.name, record.version)?;
        current.map_or(Ok(()), |current| definition.check_keeps_overlays(&current.template.definition))
    }

    /// The job that deploys this version of a service, if it is new or still running.
    fn update_to(&self, scope: Scope, name: &str, version: u32, is_new: bool) -> Option<JobId> {
        self.ledger.inspect(|ledger| {
            let last = ledger.service(scope.team, name)?.record().last_update?;
            (last.version == version && (is_new || ledger.is_live(last.job))).then_some(last.job)
        })
    }

    async fn change_definition(
        &self,
        attempt: &str,
        caller: &Caller,
        scope: Scope,
        asked: ChangeDefinition,
    ) -> ApiResult<DefinitionReply> {
        let ChangeDefinition { request_id, name, change, idempotency_key: key, mut if_version } = asked;
        refuse::check_name(attempt, &name)?;
        let before = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        check_route_after(&self.ledger, caller, scope, &before, &name, &change)?;
        let on = trigger_after(&before, &name, &change)?;
        // A click in the console must not end the way back from an upgrade, so until then the node checks the version.
        if self.ledger.inspect(Ledger::command_version) < CHANGES_AS_SEEN {
            let checked = before.definition(&name)?.unwrap_or_default().check_version(if_version.take());
            checked.map_err(|refusal| Refusal::from(refusal).to_error(attempt))?;
        }
        drop(before);
        let first_due = self.first_due(attempt, on.as_ref())?;
        let request = scope.request(request_id, key);
        let command = DefinitionCommand::Change { request, name: name.clone(), change, first_due, if_version };
        self.change_named(attempt, &name, command.into()).await?;
        let reading = self.ledger.read(scope, attempt, ReadLevel::Stale).await?;
        let summary = reading.definition(&name)?.map(|record| self.definition_summary(&reading, record)).transpose()?;
        Ok(DefinitionReply::Changed(summary.map(Box::new)))
    }

    async fn start_run(&self, attempt: &str, scope: Scope, asked: StartRun) -> ApiResult<DefinitionReply> {
        let StartRun { job_id, name, input, idempotency_key: key, params, due, no_cache, large_input, traceparent } =
            asked;
        refuse::check_name(attempt, &name)?;
        check_params(&params)?;
        if input.is_some() && large_input.is_some() {
            let message = format!("{attempt}: it has both an input and large_input");
            return Err(ErrorBody::new(ErrorCode::InvalidRequest, message).hint("Leave one of them out."));
        }
        let due = match due {
            Some(text) => Some(self.named_due(scope, attempt, &name, &text).await?),
            None => None,
        };
        let options = StartOptions { params, due, no_cache, large_input };
        let options = (options != StartOptions::default()).then(|| Box::new(options));
        let request = scope.traced_request(job_id, key, traceparent);
        let input = input.map(Payload::into_bytes);
        let command = DefinitionCommand::Start { request, name: name.clone(), input, seed: seed(), options };
        let reply = self.change_named(attempt, &name, command.into()).await?;
        submitted(attempt, job_id, reply).map(DefinitionReply::Started)
    }

    async fn retry_run(&self, attempt: &str, scope: Scope, asked: RetryRun) -> ApiResult<DefinitionReply> {
        let RetryRun { job_id, of: job, from, input, idempotency_key: key, options } = asked;
        let request = scope.request(job_id, key);
        let input = input.map(Payload::into_bytes);
        let from_step = match from.clone() {
            Some(text) => {
                let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
                let attempt = attempt.to_owned();
                self.ledger.look(move || first_repeated(&reading, &attempt, job, &text)).await?
            }
            None => None,
        };
        let command =
            DefinitionCommand::Retry(RetryFrom { request, job, from, input, seed: seed(), from_step, options });
        let (_, reply) = self.ledger.write(attempt, &command.into()).await?;
        submitted(attempt, job_id, reply).map(DefinitionReply::Started)
    }

    async fn publish(
        &self,
        scope: Scope,
        attempt: &str,
        caller: &Caller,
        asked: PublishEvent,
    ) -> ApiResult<DefinitionReply> {
        let PublishEvent { request_id, event, input, from, idempotency_key, traceparent, key } = asked;
        EventTopic::new(&event, key.as_deref()).check()?;
        let input = input.into_bytes();
        bounded(attempt, &[("size of its input in bytes", input.len(), EVENT_BYTES_MAX)])
            .map_err(|error| error.hint("Store the data elsewhere, and publish where it is."))?;
        let request = scope.traced_request(request_id, idempotency_key, traceparent);
        let publish = Publish { request, event, input, from: from.or_else(|| job_of(caller)), seed: seed(), key };
        let (_, reply) = self.ledger.write(attempt, &DefinitionCommand::Publish(publish).into()).await?;
        match reply {
            reply::Reply::Definition(DefinitionOutcome::Published(runs)) => Ok(DefinitionReply::Published(*runs)),
            _ => Err(unexpected(attempt)),
        }
    }

    /// Proposes a command about the definition with this name, and returns when this node has applied it.
    async fn change_named(&self, attempt: &str, name: &str, command: Command) -> ApiResult<reply::Reply> {
        let change = async {
            match self.ledger.propose(attempt, &command).await? {
                reply::Reply::Refused(Refusal::Definition(DefinitionRefusal::IsUnknown)) => {
                    Err(refuse::unknown(attempt, name))
                }
                reply::Reply::Refused(refusal) => Err(refusal.to_error(attempt)),
                reply => Ok(reply),
            }
        };
        self.ledger.visible_after(attempt, change).await.map(|(_, reply)| reply)
    }

    fn first_due(&self, attempt: &str, on: Option<&Trigger>) -> ApiResult<Option<FirstDue>> {
        let Some(schedule) = on.and_then(Trigger::schedule) else { return Ok(None) };
        let at = calendar(attempt, schedule)?.next_after(self.ledger.time().0).map(Millis);
        Ok(Some(FirstDue { schedule: schedule.clone(), at }))
    }
}

/// The trigger that a change puts into effect. The ledger refuses the change if there is no such definition or version.
fn trigger_after(reading: &Reading, name: &str, change: &DefinitionChange) -> ApiResult<Option<Trigger>> {
    let Some(record) = reading.definition(name)? else { return Ok(None) };
    Ok(match change {
        DefinitionChange::Resume => record.on,
        DefinitionChange::Rollback { to } => {
            let version = reading.definition_version(name, to.unwrap_or(record.version - 1))?;
            version.and_then(|version| version.template.definition.on)
        }
        DefinitionChange::Pause { .. } | DefinitionChange::Remove => None,
    })
}

fn calendar(attempt: &str, schedule: &Schedule) -> ApiResult<Calendar> {
    Calendar::new(schedule).map_err(|error| ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {error}")))
}

/// R51: a job must not get around its own token by starting a service that answers for it.
fn guard_answers(attempt: &str, caller: &Caller, request: &DefinitionRequest) -> ApiResult<()> {
    let grants = matches!(request, DefinitionRequest::Apply(asked) if asked.definition.answers_questions);
    if !grants || job_of(caller).is_none() {
        return Ok(());
    }
    let message = format!("{attempt}: the token of a job can't apply a definition with `answers_questions`");
    Err(ErrorBody::new(ErrorCode::Denied, message).hint("Use the token of a person, or one of `quorla token create`."))
}

/// The job whose token the caller has presented.
fn job_of(caller: &Caller) -> Option<JobId> {
    if let ClientCredential::Job(job) = &caller.peer.shown { Some(job.requester.job) } else { None }
}

/// Gives a new definition its defaults, and makes the checks that need no state.
fn complete_and_check(attempt: &str, definition: &mut Definition) -> ApiResult<()> {
    if definition.update.is_none() {
        definition.keep_code_by_default();
    }
    let checked = definition.check().and_then(|()| definition.check_new());
    checked.map_err(|fault| refuse::mistake(attempt, definition, fault))?;
    warnings::check_meaning(attempt, definition)
}
