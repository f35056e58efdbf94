//! Reads the models of the cluster, and keeps the state of their providers in line with them.

use std::sync::atomic::{AtomicU64, Ordering};

use quorla_api::{MODELS_DEFINITION, Models, ProviderHealth, TeamId};
use quorla_ledger::{
    definition::{DefinitionRecord, VersionRecord},
    tables,
};
use quorla_models::{ProviderReport, Providers};
use quorla_node_base::metrics;

use crate::{reading::Reading, result::ApiResult};

/// The providers of models, as this node has found them.
pub(crate) struct ModelCatalog {
    pub(crate) providers: Providers,
    /// The time of the applied models that `providers` was last compared with.
    applied_ms: AtomicU64,
}

impl ModelCatalog {
    pub(super) fn new(providers: Providers) -> Self {
        Self { providers, applied_ms: AtomicU64::default() }
    }
}

/// The models of the cluster. Empty if it has none.
#[derive(Default)]
pub(crate) struct AppliedModels {
    pub(crate) models: Models,
    pub(crate) at_ms: u64,
}

pub(crate) fn current_models(catalog: &ModelCatalog, reading: &Reading) -> ApiResult<AppliedModels> {
    let version = current(reading, TeamId::DEFAULT)?;
    let applied = version
        .and_then(|version| Some(AppliedModels { at_ms: version.at.0, models: *version.template.definition.models? }));
    let applied = applied.unwrap_or_default();
    if catalog.applied_ms.fetch_max(applied.at_ms, Ordering::Relaxed) < applied.at_ms {
        forget_former_providers(catalog, &applied.models);
    }
    Ok(applied)
}

fn forget_former_providers(catalog: &ModelCatalog, models: &Models) {
    let providers = &catalog.providers;
    // A gauge can't be removed, and must not keep saying that a breaker is open.
    for report in providers.reports() {
        metrics::set_breaker(&ProviderReport { health: ProviderHealth::default(), ..report });
    }
    providers.keep_only(models);
    providers.reports().iter().for_each(metrics::set_breaker);
}

/// R76: all teams use the models, so this reads past the caller's team.
pub(crate) fn current(reading: &Reading, team: TeamId) -> ApiResult<Option<VersionRecord>> {
    let record: Option<DefinitionRecord> = reading.record(&tables::definition(team, MODELS_DEFINITION))?;
    record
        .map_or(Ok(None), |record| reading.record(&tables::definition_version(team, MODELS_DEFINITION, record.version)))
}
