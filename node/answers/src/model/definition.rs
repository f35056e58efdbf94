//! The definition `models`: who may change it (R92), what it warns of, and which of its names a team may use.

use quorla_api::{
    ANY_MODEL_OR_TEAM, DEFAULT_TEAM, DefinitionChange, DefinitionRequest, ErrorBody, ErrorCode, MODELS_DEFINITION,
    ModelProvider, Models, ReadLevel, TokenRole, nearest,
};
use quorla_models::ModelError;
use quorla_node_http::front::Caller;

use crate::{
    handle::LedgerHandle,
    model::ModelAnswers,
    parts::models::{ModelCatalog, current, current_models},
    reading::Reading,
    result::ApiResult,
    scope::Scope,
    secret::users::users,
    team::team_name,
};

/// How many bytes of an unknown name an error quotes.
const NAME_SHOWN_BYTES_MAX: usize = 200;

impl ModelAnswers {
    /// To a team that may not use a name, that name does not exist.
    pub(super) fn providers_for(
        &self,
        scope: Scope,
        models: &Models,
        name: &str,
    ) -> Result<Vec<ModelProvider>, ModelError> {
        let team = team_name(&self.ledger, scope.team).unwrap_or_else(|| DEFAULT_TEAM.to_owned());
        if let Some(providers) = models.names.get(name).filter(|_| models.allows(&team, name)) {
            return Ok(providers.clone());
        }
        let name = &name[..name.floor_char_boundary(NAME_SHOWN_BYTES_MAX)];
        let allowed: Vec<&str> =
            models.names.keys().map(String::as_str).filter(|name| models.allows(&team, name)).collect();
        let hint = match nearest(name, allowed.iter().copied()) {
            Some(meant) => format!("Did you mean {meant:?}?"),
            None if allowed.is_empty() => {
                "It has none: an administrator defines and allows them; see docs/reference/models.md.".to_owned()
            }
            None => format!("It has {}.", allowed.join(", ")),
        };
        Err(ModelError::new(404, "model_not_found", format!("the team {team} has no model {name:?}. {hint}")))
    }
}

/// Refuses to change the definition with the models, unless an administrator of the cluster asks; and to run or pause it.
pub(crate) async fn guard_models(
    ledger: &LedgerHandle,
    caller: &Caller,
    scope: Scope,
    request: &DefinitionRequest,
) -> ApiResult<()> {
    let (name, next, needs_runs) = match request {
        DefinitionRequest::Apply(asked) => (&asked.definition.name, Some(&asked.definition), false),
        DefinitionRequest::Change(asked) => (&asked.name, None, matches!(asked.change, DefinitionChange::Pause { .. })),
        DefinitionRequest::Run(asked) => (&asked.name, None, true),
        _ => return Ok(()),
    };
    if name != MODELS_DEFINITION {
        return Ok(());
    }
    let attempt = request.operation().attempt;
    let current = current(&ledger.read(scope, attempt, ReadLevel::Linearizable).await?, scope.team)?;
    let had_models = current.map(|current| current.template.definition.has_models());
    let gets_models = next.map(|next| next.has_models());
    let refuse = |code, why: &str, hint: &str| Err(ErrorBody::new(code, format!("{attempt}: {why}")).hint(hint));
    if had_models != Some(true) && gets_models != Some(true) {
        Ok(())
    } else if needs_runs {
        let hint = "`quorla model list` shows them, and `quorla queue pause models` holds requests.";
        refuse(ErrorCode::InvalidRequest, "it has models, and no runs", hint)
    } else if caller.peer.role != TokenRole::Admin || scope.has_team {
        refuse(ErrorCode::Denied, "only an administrator of the cluster can change its models", "Ask one.")
    } else if !scope.team.is_default() {
        let hint = "Leave the team out. The key `teams` says which teams may use them.";
        refuse(ErrorCode::InvalidRequest, "models belong to the whole cluster", hint)
    } else if had_models.zip(gets_models).is_some_and(|(had, gets)| had != gets) {
        let why = "a definition with models and one with a job can't replace each other";
        refuse(ErrorCode::InvalidRequest, why, "Remove it first: quorla definition remove models")
    } else {
        Ok(())
    }
}

/// Warnings about valid models that will not work as they seem to. Missing secrets are reported as for any definition.
pub(crate) fn model_warnings(
    ledger: &LedgerHandle,
    catalog: &ModelCatalog,
    reading: &Reading,
    models: &Models,
) -> ApiResult<Vec<String>> {
    let mut warnings = Vec::new();
    let is_unknown =
        |team: &&String| *team != ANY_MODEL_OR_TEAM && ledger.inspect(|ledger| ledger.team_named(team).is_none());
    warnings.extend(models.teams.keys().filter(is_unknown).map(|team| format!("there is no team {team} yet")));
    for (name, providers) in &models.names {
        let unpriced = providers.iter().filter(|provider| provider.price.is_none());
        warnings.extend(
            unpriced.map(|provider| format!("{} of {name} has no price, so budgets refuse it", provider.model)),
        );
    }
    let before = current_models(catalog, reading)?.models;
    let mut new: Vec<&str> = models.secrets().filter(|secret| before.secrets().all(|known| known != *secret)).collect();
    new.sort_unstable();
    new.dedup();
    for secret in new {
        let users = users(reading, secret)?;
        if !users.is_empty() {
            warnings.push(format!("the secret {secret} is now only for models, and {} can't use it", users.join(", ")));
        }
    }
    Ok(warnings)
}
