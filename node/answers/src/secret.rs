//! Sets, lists and removes secrets. A value is encrypted before it is proposed, and no answer contains one.

pub(super) mod guard;
pub(super) mod hide;
mod http;
pub(super) mod users;

use std::sync::Arc;

use quorla_api::{
    ErrorBody, ErrorCode, ReadLevel, RemoveSecret, Reply, RestrictSecret, SecretChanged, SecretList, SecretReply,
    SecretRequest, SecretUsers, SecretView, SetSecret, TeamId, check_secret_name,
};
use quorla_ledger::{
    command::Command,
    ids::Principal,
    reply::{self, Refusal},
    secret::{SecretCommand, SecretOutcome, SecretRecord, SecretRefusal},
    tables,
};
use quorla_node_base::identity::KeyId;
use quorla_node_network::trust::{SealedSecret, SecretError, SecretStore, Trust};

use crate::{
    About,
    handle::{LedgerHandle, wanted},
    parts::{
        Parts,
        models::{ModelCatalog, current_models},
    },
    people::name_of,
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
};

pub(crate) use http::routes;

/// Answers requests that set, list or remove secrets.
#[derive(Clone)]
pub(crate) struct SecretAnswers {
    ledger: LedgerHandle,
    about: Arc<About>,
    trust: Trust,
    models: Arc<ModelCatalog>,
}

impl SecretAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            about: Arc::clone(&parts.about),
            trust: parts.trust.clone(),
            models: Arc::clone(&parts.models),
        }
    }

    pub(super) async fn answer_secret(&self, scope: Scope, request: SecretRequest) -> IndexedResult {
        let attempt = request.operation().attempt;
        let (applied_index, changed) = match request {
            SecretRequest::List(read) => return self.list_secrets(scope, attempt, read).await,
            SecretRequest::Set(set) => self.ledger.applied_after(self.set_secret(attempt, scope, set)).await?,
            SecretRequest::Restrict(restrict) => {
                self.ledger.applied_after(self.restrict_secret(attempt, scope, restrict)).await?
            }
            SecretRequest::Remove(remove) => {
                self.ledger.applied_after(self.remove_secret(attempt, scope, remove)).await?
            }
        };
        Ok((applied_index, Reply::Secret(SecretReply::Changed(changed))))
    }

    async fn set_secret(&self, attempt: &str, scope: Scope, set: SetSecret) -> ApiResult<SecretChanged> {
        let SetSecret { request_id, name, value, idempotency_key: key, no_mask, allow } = set;
        self.ledger.refuse_after_takeover(attempt)?;
        check_secret_name(&name)?;
        value.check()?;
        allow.iter().try_for_each(SecretUsers::check)?;
        guard_provider_key(&self.ledger, &self.models, scope, attempt, &name).await?;
        let sealed = self.trust.seal_secret(scope.team, &name, value).await.map_err(|error| failed(attempt, &error))?;
        let SealedSecret { value, mut fingerprint, mut former_fingerprints } = sealed;
        let request = scope.request(request_id, key);
        loop {
            let set = SecretCommand::Set {
                request: request.clone(),
                name: name.clone(),
                value: value.clone(),
                fingerprint,
                no_mask,
                allow: allow.clone(),
            };
            match (self.ledger.propose(attempt, &Command::Secret(set)).await?, former_fingerprints.pop()) {
                // R10: a request that is repeated after a rotation of the CA is still the same one.
                (reply::Reply::Refused(Refusal::KeyConflicts { .. }), Some(former)) => fingerprint = former,
                (reply, _) => return changed(attempt, name, scope.principal, &reply),
            }
        }
    }

    async fn restrict_secret(&self, attempt: &str, scope: Scope, asked: RestrictSecret) -> ApiResult<SecretChanged> {
        let RestrictSecret { request_id, name, allow, idempotency_key } = asked;
        check_secret_name(&name)?;
        allow.check()?;
        guard_provider_key(&self.ledger, &self.models, scope, attempt, &name).await?;
        let request = scope.request(request_id, idempotency_key);
        let command = Command::Secret(SecretCommand::Restrict { request, name: name.clone(), allow });
        changed(attempt, name, scope.principal, &self.ledger.propose(attempt, &command).await?)
    }

    async fn remove_secret(&self, attempt: &str, scope: Scope, remove: RemoveSecret) -> ApiResult<SecretChanged> {
        let RemoveSecret { request_id, name, idempotency_key: key, dry_run } = remove;
        check_secret_name(&name)?;
        guard_provider_key(&self.ledger, &self.models, scope, attempt, &name).await?;
        let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        let secret: Option<SecretRecord> = reading.record(&tables::secret(scope.team, &name))?;
        let sought = name.clone();
        let mut used_by = self.ledger.look(move || users::users(&reading.in_team(scope.team), &sought)).await?;
        let notify = &self.about.notify;
        if name == notify.secret && !notify.hosts.is_empty() {
            used_by.insert(0, "signed notifications".to_owned());
        }
        if dry_run {
            let secret = secret.ok_or_else(|| Refusal::Secret(SecretRefusal::IsUnknown).to_error(attempt))?;
            return Ok(SecretChanged { name, version: secret.version, used_by });
        }
        let request = scope.request(request_id, key);
        let command = Command::Secret(SecretCommand::Remove { request, name: name.clone() });
        let removed = changed(attempt, name, scope.principal, &self.ledger.propose(attempt, &command).await?)?;
        Ok(SecretChanged { used_by, ..removed })
    }

    async fn list_secrets(&self, scope: Scope, attempt: &str, read: ReadLevel) -> IndexedResult {
        let view =
            self.ledger.consensus().read(wanted(read)).await.map_err(|error| self.ledger.not_read(attempt, &error))?;
        let applied_index = view.applied_index();
        let listed = self.ledger.look_with(self, move |answers| {
            let store = SecretStore::of(view)?;
            store.of_team(scope.team, |secret| SecretView {
                lost: store.is_lost(&secret),
                name: secret.name,
                version: secret.version,
                no_mask: secret.no_mask,
                allow: secret.restriction.map(|restriction| restriction.users),
                changed_ms: secret.at.0,
                by: name_of(&answers.ledger, secret.by),
            })
        });
        let secrets = listed.await.map_err(|error| failed(attempt, &error))?;
        Ok((applied_index, Reply::Secret(SecretReply::List(SecretList { secrets }))))
    }
}

/// The current value of a secret; `None` if it is not set, or was lost in a restore.
pub(super) async fn secret_value(trust: &Trust, team: TeamId, name: &str) -> ApiResult<Option<Vec<u8>>> {
    match trust.open_secret(team, name).await {
        Ok(value) => Ok(Some(value.expose().into())),
        Err(SecretError::Missing(_) | SecretError::Lost(_) | SecretError::OfProvider(_)) => Ok(None),
        Err(error) => Err(failed("read a secret", &error)),
    }
}

impl Reading {
    /// Whether there is a secret with this name.
    pub(super) fn has_secret(&self, name: &str) -> ApiResult<bool> {
        Ok(self.record::<SecretRecord>(&tables::secret(self.team(), name))?.is_some())
    }
}

fn changed(attempt: &str, name: String, by: Principal, reply: &reply::Reply) -> ApiResult<SecretChanged> {
    match reply {
        reply::Reply::Secret(SecretOutcome::Changed { version }) => {
            tracing::info!(name, version, by = %KeyId(by.0), request = attempt, "a secret has changed");
            Ok(SecretChanged { name, version: *version, used_by: Vec::new() })
        }
        reply::Reply::Refused(refusal) => Err(refusal.to_error(attempt)),
        _ => Err(refuse::unexpected(attempt)),
    }
}

fn failed(attempt: &str, error: &SecretError) -> ErrorBody {
    let message = format!("{attempt}: {error}");
    match error {
        SecretError::Missing(_) | SecretError::Lost(_) => ErrorBody::new(ErrorCode::NotFound, message),
        SecretError::OfProvider(_) | SecretError::Restricted(..) | SecretError::Revoked => {
            ErrorBody::new(ErrorCode::Denied, message)
        }
        SecretError::Unavailable(_) => {
            ErrorBody::new(ErrorCode::NoQuorum, message).hint("See which voters answer: quorla cluster status")
        }
    }
}

/// R92: the keys of providers are secrets of `default`, but serve all teams. So a token of that team can't change them.
async fn guard_provider_key(
    ledger: &LedgerHandle,
    catalog: &ModelCatalog,
    scope: Scope,
    attempt: &str,
    name: &str,
) -> ApiResult<()> {
    if !scope.has_team || !scope.team.is_default() {
        return Ok(());
    }
    let reading = ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
    let models = current_models(catalog, &reading)?.models;
    if models.secrets().all(|secret| secret != name) {
        return Ok(());
    }
    let message = format!("{attempt}: only an administrator of the cluster can change the key of a provider");
    Err(ErrorBody::new(ErrorCode::Denied, message).hint("Ask one."))
}
