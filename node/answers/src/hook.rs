//! Verifies a webhook with the secrets of its definition, and starts the run or publishes the event. It is accepted
//! only once a majority has that.

mod event;
mod notes;

use std::sync::Arc;

use quorla_api::{
    DEFAULT_TEAM, ErrorBody, ErrorCode, FilesDigest, HookScheme, LARGE_INPUT_PATH, Lineage, Payload, ReadLevel,
    SkipReason, TRACEPARENT_HEADER, TeamId, Traceparent, Trigger, WhilePaused, form,
    limits::{KEY_BYTES_MAX, STDIN_BYTES_MAX},
};
use quorla_file_sets::{Scan, SetPath};
use quorla_ledger::{
    command::{Command, DefinitionCommand, Delivery},
    definition::{DefinitionRefusal, VersionRecord},
    files::Owner,
    reply::{Refusal, Reply},
};
use quorla_node_base::clock::SystemClock;
use quorla_node_data::files::Files;
use quorla_node_network::{
    hook::{ATTEMPT, HookOutcome, HookRequest, scheme::Content},
    trust::Trust,
};

use crate::{handle::LedgerHandle, parts::Parts, result::ApiResult, scope::Scope, secret::secret_value};

pub(super) use notes::RecentNotes;

/// Verifies webhooks, and starts their runs.
#[derive(Clone)]
pub(crate) struct HookAnswers {
    ledger: LedgerHandle,
    files: Files,
    trust: Trust,
    hook_notes: Arc<RecentNotes>,
}

impl HookAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            files: parts.files.clone(),
            trust: parts.trust.clone(),
            hook_notes: Arc::default(),
        }
    }

    pub(crate) async fn deliver(&self, request: HookRequest) -> ApiResult<HookOutcome> {
        if self.ledger.is_closing() {
            return Err(self.ledger.shutting_down(ATTEMPT));
        }
        let (team, version) = self.hooked_version(&request).await?.ok_or_else(unknown)?;
        let definition = &version.template.definition;
        let Some(Trigger::Hook(hook)) = &definition.on else { return Err(unknown()) };
        let mut secrets = Vec::new();
        for name in [Some(&hook.secret), definition.hook_options.old_secret.as_ref()].into_iter().flatten() {
            secrets.extend(secret_value(&self.trust, team, name).await?.filter(|secret| !secret.is_empty()));
        }
        if secrets.is_empty() {
            return Ok(HookOutcome::SecretIsMissing);
        }
        let is_large = request.body.as_ref().is_some_and(|body| body.len() > STDIN_BYTES_MAX);
        let scheme = hook.scheme;
        let verify = move || (request.verify_with_any(scheme, &secrets, SystemClock.wall_ms()), request);
        let (content, request) = match is_large {
            true => tokio::task::spawn_blocking(verify).await.expect("verifying does not panic"),
            false => verify(),
        };
        match content {
            Err(why) => {
                self.note_refused(team, request.name, SkipReason::SignatureIsWrong).await;
                Ok(HookOutcome::Unverified(why))
            }
            Ok(Content::Test(text)) => Ok(HookOutcome::Tested(text)),
            Ok(Content::TooLarge) => {
                self.note_refused(team, request.name, SkipReason::BodyIsTooLarge).await;
                Ok(HookOutcome::BodyIsTooLarge)
            }
            Ok(Content::Delivery { id, event }) => {
                let trace = Self::trace_of_sender(&request);
                let HookRequest { name, body, default_id, .. } = request;
                let input = body.map(Payload::into_bytes).expect("a verified delivery has a body");
                let id = id.or(Some(default_id));
                let seed = rand::random();
                let mut delivery =
                    Delivery { name, id, event, input, seed, large_input: None, team, trace, publishes: None };
                check(&delivery)?;
                if let Some(event) = &definition.hook_options.publish {
                    let key_from = definition.hook_options.key_from.as_deref();
                    if let Err((reason, error)) = event::convert(&mut delivery, event, key_from) {
                        self.note_refused(team, delivery.name, reason).await;
                        return Err(error);
                    }
                } else if is_large {
                    self.move_body_to_files(&mut delivery, &version).await?;
                }
                self.propose_delivery(delivery, hook.scheme, definition.hook_options.paused).await
            }
        }
    }

    /// As W3C requires, an invalid header counts as none.
    fn trace_of_sender(request: &HookRequest) -> Option<Lineage> {
        let parent: Traceparent = request.headers.get(TRACEPARENT_HEADER)?.parse().ok()?;
        Some(parent.into())
    }

    /// The current version of the definition that a request is for, and its team.
    async fn hooked_version(&self, request: &HookRequest) -> ApiResult<Option<(TeamId, VersionRecord)>> {
        self.ledger.wait_for_raise(ATTEMPT).await?;
        let reading = self.ledger.read(Scope::NODE, ATTEMPT, ReadLevel::Linearizable).await?;
        let name = request.team.as_deref().unwrap_or(DEFAULT_TEAM);
        let Some(team) = self.ledger.inspect(|ledger| ledger.team_named(name)) else { return Ok(None) };
        let reading = reading.in_team(team);
        let Some(record) = reading.definition(&request.name)? else { return Ok(None) };
        Ok(reading.definition_version(&record.name, record.version)?.map(|version| (team, version)))
    }

    async fn move_body_to_files(&self, delivery: &mut Delivery, version: &VersionRecord) -> ApiResult<()> {
        match self.store_body(std::mem::take(&mut delivery.input), version).await {
            Ok(digest) => delivery.large_input = Some(digest),
            Err(error) => {
                self.note_lack_of_room(delivery.team, delivery.name.clone(), error.code).await;
                return Err(error);
            }
        }
        Ok(())
    }

    async fn note_lack_of_room(&self, team: TeamId, name: String, code: ErrorCode) {
        match code {
            ErrorCode::Overloaded | ErrorCode::LimitExceeded => {
                self.note_refused(team, name, SkipReason::ClusterIsFull).await
            }
            ErrorCode::QuotaExceeded => self.note_refused(team, name, SkipReason::QuotaIsUsed).await,
            _ => {}
        }
    }

    async fn propose_delivery(
        &self,
        delivery: Delivery,
        scheme: HookScheme,
        paused: WhilePaused,
    ) -> ApiResult<HookOutcome> {
        let team = delivery.team;
        let name = delivery.name.clone();
        let is_silent = scheme == HookScheme::Slack;
        let published = delivery.publishes.clone().map(|topic| HookOutcome::Published { topic, is_silent });
        match self.ledger.propose(ATTEMPT, &Command::Definition(Box::new(DefinitionCommand::Deliver(delivery)))).await?
        {
            Reply::Submitted { job } => Ok(HookOutcome::Accepted { job, is_silent }),
            Reply::Refused(Refusal::Definition(DefinitionRefusal::IsPaused)) => {
                self.note_refused(team, name, SkipReason::Paused).await;
                Ok(match paused {
                    WhilePaused::Refuse => HookOutcome::Paused,
                    WhilePaused::Skip => HookOutcome::Skipped { is_silent },
                })
            }
            Reply::Refused(refusal) => {
                let error = refusal.to_error(ATTEMPT);
                self.note_lack_of_room(team, name, error.code).await;
                Err(error)
            }
            other => published.filter(|_| matches!(other, Reply::Definition(_))).ok_or_else(|| {
                ErrorBody::new(ErrorCode::Internal, format!("{ATTEMPT}: the ledger answered {other:?}"))
            }),
        }
    }

    /// The set counts for the token that applied the definition, as the run does.
    async fn store_body(&self, body: Vec<u8>, version: &VersionRecord) -> ApiResult<FilesDigest> {
        // The ledger gives each function its own JSON of a small form. A run has only one large input, so it is converted
        // here, unless a command needs the bytes.
        let mut jobs = version.template.definition.jobs();
        let has_command = jobs.any(|job| !job.command.is_empty() && job.stdin.is_empty());
        let scanned = tokio::task::spawn_blocking(move || {
            let json = if has_command { None } else { form::as_json(&body) };
            Scan::of_bytes(vec![(SetPath::new(LARGE_INPUT_PATH)?, json.map_or(body, String::into_bytes).into())])
        });
        let scan = scanned.await.expect("hashing does not panic");
        let scan = scan.map_err(|error| ErrorBody::new(ErrorCode::Internal, format!("{ATTEMPT}: {error}")))?;
        self.files.put(Arc::new(scan), Owner::Client(version.by, version.template.spec.team())).await
    }
}

fn check(delivery: &Delivery) -> ApiResult<()> {
    let is_invalid = |text: &String| !(1..=KEY_BYTES_MAX).contains(&text.len()) || text.contains(char::is_control);
    if delivery.id.iter().chain(&delivery.event).any(is_invalid) {
        let error = ErrorBody::new(ErrorCode::InvalidRequest, format!("{ATTEMPT}: its id or event is invalid"));
        return Err(error.hint(format!("Use 1 to {KEY_BYTES_MAX} bytes without control characters.")));
    }
    Ok(())
}

fn unknown() -> ErrorBody {
    ErrorBody::new(ErrorCode::NotFound, format!("{ATTEMPT}: no definition with a webhook has this name"))
        .hint("`quorla definition list` shows the names.")
}
