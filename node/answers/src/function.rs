//! Stores, lists and removes the descriptions of functions. Lists also have the functions that workers offer without one.

mod calls;
mod http;

use std::collections::BTreeMap;

use quorla_api::{
    ErrorBody, ErrorCode, FunctionDescription, FunctionPage, FunctionQuery, FunctionReply, FunctionRequest,
    FunctionSummary, FunctionVersion, FunctionView, FunctionsDescribed, FunctionsQuery, ReadLevel, RemoveFunction,
    Reply, TeamId,
    limits::{FUNCTION_LABEL_PREFIX, FUNCTIONS_DESCRIBED_MAX, FUNCTIONS_LISTED_MAX},
};
use quorla_ledger::{
    Ledger,
    command::Command,
    function::{FunctionCommand, FunctionRecord},
    tables,
};
use quorla_node_http::front::Caller;

use crate::{
    handle::LedgerHandle,
    parts::Parts,
    reading::Reading,
    refuse::bounded,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    service::is_old_instance,
};

pub(super) use http::routes;

/// Answers requests about the descriptions of functions.
#[derive(Clone)]
pub(crate) struct FunctionAnswers {
    ledger: LedgerHandle,
}

impl FunctionAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone() }
    }

    pub(super) async fn answer_function(
        &self,
        caller: &Caller,
        scope: Scope,
        request: FunctionRequest,
    ) -> IndexedResult {
        let attempt = request.operation().attempt;
        let (applied_index, reply) = match request {
            FunctionRequest::List(query) => self.list_functions(scope, attempt, query).await?,
            FunctionRequest::Info(query) => self.function_info(scope, attempt, query).await?,
            FunctionRequest::Describe(functions) => {
                let describe = async {
                    if !is_old_instance(&self.ledger, caller) {
                        self.describe_functions(scope, attempt, functions).await?;
                    }
                    Ok(FunctionReply::Described(FunctionsDescribed { stored: true }))
                };
                self.ledger.applied_after(describe).await?
            }
            FunctionRequest::Remove(RemoveFunction { request_id, name, version }) => {
                let request = scope.request(request_id, None);
                let remove = Command::Function(FunctionCommand::Remove { request, name, version });
                let (applied_index, _) = self.ledger.write(attempt, &remove).await?;
                (applied_index, FunctionReply::Removed)
            }
        };
        Ok((applied_index, Reply::Function(reply)))
    }

    async fn describe_functions(
        &self,
        scope: Scope,
        attempt: &str,
        functions: Vec<FunctionDescription>,
    ) -> ApiResult<()> {
        bounded(attempt, &[("number of functions", functions.len(), FUNCTIONS_DESCRIBED_MAX)])
            .map_err(|error| error.hint("Describe them in several requests."))?;
        for function in &functions {
            function
                .check()
                .map_err(|error| ErrorBody { message: format!("{attempt}: {}", error.message), ..error })?;
        }
        let reading = self.ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
        // Each start of a worker repeats its descriptions. R108: the ledger counts those without a version.
        let mut changed: Vec<FunctionDescription> = Vec::new();
        for function in functions {
            // A later version in the list is stored again, so that it stays the newest.
            let follows_change = changed.iter().any(|earlier| earlier.name == function.name);
            let stored = reading.function(&function.name, function.version.as_deref())?;
            let is_counted = function.version.is_none();
            let differs = stored.is_none_or(|stored| stored.function != function);
            changed.extend((is_counted || follows_change || differs).then_some(function));
        }
        if !changed.is_empty() {
            self.ledger.change(attempt, &Command::Function(FunctionCommand::Describe(scope.team, changed))).await?;
        }
        Ok(())
    }

    async fn list_functions(&self, scope: Scope, attempt: &str, query: FunctionsQuery) -> IndexedResult<FunctionReply> {
        let reading = self.ledger.read(scope, attempt, query.read).await?;
        let applied_index = reading.applied_index();
        let page = self.ledger.look_with(self, move |answers| {
            let mut functions = answers.ledger.inspect(|ledger| summaries(ledger, scope.team, query.after.as_deref()));
            let has_more = functions.len() > FUNCTIONS_LISTED_MAX;
            functions.truncate(FUNCTIONS_LISTED_MAX);
            for summary in &mut functions {
                let newest = reading.function(&summary.name, summary.versions.first().and_then(Option::as_deref))?;
                let text = newest.and_then(|newest| newest.function.description);
                summary.description = text.and_then(|text| Some(text.trim().lines().next()?.to_owned()));
            }
            let next = functions.last().filter(|_| has_more).map(|last| last.name.clone());
            Ok::<_, ErrorBody>(FunctionPage { functions, next })
        });
        Ok((applied_index, FunctionReply::List(page.await?)))
    }

    async fn function_info(&self, scope: Scope, attempt: &str, query: FunctionQuery) -> IndexedResult<FunctionReply> {
        let FunctionQuery { name, read } = query;
        let reading = self.ledger.read(scope, attempt, read).await?;
        let label = format!("{FUNCTION_LABEL_PREFIX}{name}");
        let (described, mut workers) = self.ledger.inspect(|ledger| {
            let offering = workers_of(ledger, scope.team).filter(|worker| worker.labels().contains_key(&label));
            (
                ledger.function_versions(scope.team, &name),
                offering.map(|worker| worker.record().name.clone()).collect::<Vec<_>>(),
            )
        });
        workers.sort();
        let mut versions = Vec::new();
        for version in described {
            let stored = reading.function(&name, version.as_deref())?;
            versions
                .extend(stored.map(|stored| FunctionVersion { function: stored.function, described_ms: stored.at.0 }));
        }
        if versions.is_empty() && workers.is_empty() {
            let message = format!("{attempt}: no worker has described {name:?}, and none offers it");
            return Err(ErrorBody::new(ErrorCode::NotFound, message).hint("`quorla function list` shows the names."));
        }
        Ok((reading.applied_index(), FunctionReply::Info(Box::new(FunctionView { name, workers, versions }))))
    }
}

impl Reading {
    pub(crate) fn function(&self, name: &str, version: Option<&str>) -> ApiResult<Option<FunctionRecord>> {
        self.record(&tables::function(self.team(), name, version))
    }
}

fn workers_of(ledger: &Ledger, team: TeamId) -> impl Iterator<Item = quorla_ledger::NodeView<'_>> {
    ledger.workers().filter(move |worker| worker.record().team == team)
}

/// The first functions after this name, without their descriptions: up to one more than a page holds.
fn summaries(ledger: &Ledger, team: TeamId, after: Option<&str>) -> Vec<FunctionSummary> {
    let summary = |name: &str| FunctionSummary {
        name: name.to_owned(),
        versions: ledger.function_versions(team, name),
        description: None,
        workers: 0,
    };
    let described = ledger.function_names(team, after).take(FUNCTIONS_LISTED_MAX + 1);
    let mut found: BTreeMap<&str, FunctionSummary> = described.map(|name| (name, summary(name))).collect();
    for worker in workers_of(ledger, team) {
        let labels = worker.labels().iter();
        let offered = labels.filter_map(|(label, version)| Some((label.strip_prefix(FUNCTION_LABEL_PREFIX)?, version)));
        let later = offered.filter(|(name, _)| after.is_none_or(|after| *name > after));
        for (name, versions) in later.take(FUNCTIONS_LISTED_MAX + 1) {
            let function = found.entry(name).or_insert_with(|| summary(name));
            function.workers += 1;
            for version in quorla_api::Function::versions_in(versions).rev() {
                let version = (!version.is_empty()).then(|| version.to_owned());
                if !function.versions.contains(&version) {
                    function.versions.push(version);
                }
            }
        }
    }
    found.into_values().take(FUNCTIONS_LISTED_MAX + 1).collect()
}
