//! Lists the models with the health of their providers, and shows what was recorded of a request.

use std::collections::BTreeSet;

use quorla_api::{
    BreakerState, DEFAULT_TEAM, ErrorBody, ErrorCode, JobId, ModelList, ModelProvider, ModelReply, ModelRequest,
    ModelTranscript, ModelView, Models, NotRecorded, ProviderHealth, ProviderView, ReadLevel, Recorded, Reply, Request,
    limits::STDIN_BYTES_MAX,
};
use quorla_models::{Answer as ModelAnswer, ProviderReport};
use quorla_node_http::{
    ask,
    context::RequestContext,
    output::Found,
    problem::Problem,
    route::{Answer, GET, Route},
};

use super::record::{Placeholder, kept_answer};
use crate::{
    model::ModelAnswers, parts::models::current_models, refuse, result::ApiResult, scope::Scope, team::team_name,
    value::input_access,
};

/// What one node has seen of the providers.
struct NodeReports {
    node: String,
    reports: Vec<ProviderReport>,
}

/// The routes that ask models are in `http::openai`.
pub(crate) fn routes() -> Vec<Route> {
    vec![Route::new(
        GET,
        "/v1/providers",
        "list_providers",
        "List the models, with the health of their providers",
        list,
    )]
}

async fn list(asked: RequestContext, (): ()) -> Answer<Found<ModelList>> {
    let request = ModelRequest::List { with_health: true, read: ReadLevel::Linearizable };
    match ask!(asked, Request::Model(request), Reply::Model) {
        ModelReply::List(list) => Ok(Found(list)),
        _ => Err(Problem::unexpected()),
    }
}

impl ModelAnswers {
    pub(super) async fn list_models(
        &self,
        attempt: &str,
        scope: Scope,
        with_health: bool,
        read: ReadLevel,
    ) -> ApiResult<ModelList> {
        let reading = self.ledger.read(scope, attempt, read).await?;
        let applied = current_models(&self.models.catalog, &reading)?;
        let models = &applied.models;
        let team = team_name(&self.ledger, scope.team).unwrap_or_else(|| DEFAULT_TEAM.to_owned());
        let nodes = if with_health && !models.names.is_empty() { self.provider_reports().await } else { Vec::new() };
        let mut shown = Vec::new();
        for (name, providers) in models.names.iter().filter(|(name, _)| scope.sees_all() || models.allows(&team, name))
        {
            let providers = providers.iter().map(|provider| view(provider, &nodes));
            // R76: counts and errors reveal other teams' requests.
            let providers = providers.map(|view| if scope.has_team { for_team(view) } else { view }).collect();
            let teams = if scope.sees_all() { teams_of(models, name) } else { Vec::new() };
            shown.push(ModelView { name: name.clone(), teams, providers });
        }
        Ok(ModelList { models: shown, changed_ms: applied.at_ms, base_url: format!("{}/v1", self.about.http_url) })
    }

    pub(super) async fn show_model_request(
        &self,
        attempt: &str,
        caller: &quorla_node_http::front::Caller,
        scope: Scope,
        job: JobId,
    ) -> ApiResult<ModelTranscript> {
        let reading = self.ledger.read(scope, attempt, ReadLevel::Stale).await?;
        let record = reading.job(job)?.ok_or_else(|| refuse::unknown_job(attempt, job))?;
        if !record.demand.is_model_request() {
            return Err(ErrorBody::new(
                ErrorCode::InvalidRequest,
                format!("{attempt}: the job {job} is no such request"),
            ));
        }
        let prompt = match reading.spec(job)? {
            Some(mut spec) if input_access(&self.ledger, caller).covers(&reading, job)? => {
                recorded(reading.take_input(&mut spec)?.into_bytes())
            }
            _ => Recorded::Missing(NotRecorded::Withheld),
        };
        let shown = self.views.show_record(&reading, &record)?;
        drop(reading);
        let answer = kept_answer(&self.files, &shown, 2 * STDIN_BYTES_MAX).await?;
        let is_cut = answer.len() == 2 * STDIN_BYTES_MAX;
        let answer = if is_cut { answer } else { ModelAnswer::body_in(answer) };
        Ok(ModelTranscript { prompt, answer: record.has_succeeded().then(|| recorded(answer)) })
    }

    async fn provider_reports(&self) -> Vec<NodeReports> {
        let others = self.inspections.all().await;
        let others =
            others.values().map(|node| NodeReports { node: node.name.clone(), reports: node.providers.clone() });
        others
            .chain([NodeReports { node: self.about.node.clone(), reports: self.models.catalog.providers.reports() }])
            .collect()
    }
}

fn recorded(kept: Vec<u8>) -> Recorded {
    match Placeholder::read(&kept) {
        Some(placeholder) => Recorded::Missing(placeholder.not_recorded),
        None if kept.len() > STDIN_BYTES_MAX => Recorded::Missing(NotRecorded::TooLarge),
        None => Recorded::Json(kept.into()),
    }
}

fn teams_of(models: &Models, name: &str) -> Vec<String> {
    let teams: BTreeSet<&str> = models.teams.keys().map(String::as_str).chain([DEFAULT_TEAM]).collect();
    teams.into_iter().filter(|team| models.allows(team, name)).map(str::to_owned).collect()
}

fn view(provider: &ModelProvider, nodes: &[NodeReports]) -> ProviderView {
    let mut all = ProviderHealth::default();
    let mut open_on = Vec::new();
    for NodeReports { node, reports } in nodes {
        let Some(ProviderReport { health, .. }) = reports.iter().find(|report| report.provider == *provider) else {
            continue;
        };
        open_on.extend((health.breaker != BreakerState::Closed).then(|| node.clone()));
        all = ProviderHealth {
            breaker: all.breaker.max(health.breaker),
            retry_in_ms: all.retry_in_ms.max(health.retry_in_ms),
            tries: all.tries + health.tries,
            failures: all.failures + health.failures,
            last_error: all.last_error.or_else(|| health.last_error.clone()),
        };
    }
    open_on.sort();
    ProviderView {
        url: Some(provider.url.clone()),
        model: provider.model.clone(),
        price: provider.price,
        health: all,
        open_on,
        format: provider.format.clone(),
    }
}

fn for_team(view: ProviderView) -> ProviderView {
    let ProviderHealth { breaker, retry_in_ms, .. } = view.health;
    ProviderView { url: None, health: ProviderHealth { breaker, retry_in_ms, ..ProviderHealth::default() }, ..view }
}
