//! Lists, shows, scales and restarts services, and says where their instances listen.

pub(super) mod gateways;
pub(super) mod http;
pub(super) mod keep;
mod measure;
mod stuck;
pub(super) mod view;

use std::sync::Arc;

use quorla_actors::services::Loads as _;
use quorla_api::{
    ErrorBody, ErrorCode, MoveJobs, ReadLevel, Reply, RestartService, ScaleService, ServiceChanged, ServiceEndpoints,
    ServicePage, ServiceReply, ServiceRequest, ServiceView, check_short_name, limits::DEFINITIONS_LISTED_MAX,
};
use quorla_ledger::{
    Ledger,
    reply::{self, Refusal},
    service::{Service, ServiceCommand, ServiceOutcome, ServiceRefusal},
    step::Requester,
};
use quorla_node_http::front::Caller;
use quorla_node_network::{endpoint::ClientCredential, gossip::Members, inspection::ReportPart};
use tokio::sync::watch;

use crate::{
    handle::LedgerHandle,
    parts::{Parts, inspections::Inspections},
    refuse::unexpected,
    result::ApiResult,
    scope::Scope,
    view::JobViews,
};

use gateways::Gateways;
use view::{PartialSummary, ServiceSnapshot};

/// Answers requests about services.
#[derive(Clone)]
pub(crate) struct ServiceAnswers {
    ledger: LedgerHandle,
    members: watch::Receiver<Members>,
    inspections: Arc<Inspections>,
    views: Arc<JobViews>,
}

impl ServiceAnswers {
    pub(crate) fn new(parts: &Parts, views: &Arc<JobViews>) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            members: parts.members.clone(),
            inspections: Arc::clone(&parts.inspections),
            views: Arc::clone(views),
        }
    }

    pub(super) async fn answer_service(&self, scope: Scope, request: ServiceRequest) -> ApiResult<(u64, Reply)> {
        let attempt = request.operation().attempt;
        let reply = match request {
            ServiceRequest::List { after, read } => self.list_services(scope, attempt, after, read).await,
            ServiceRequest::Info { name, read } => self.service_info(scope, attempt, &name, read).await,
            ServiceRequest::Endpoints { name, read } => self.service_endpoints(scope, attempt, name, read).await,
            ServiceRequest::Requests { name, errors, read } => {
                self.service_requests(scope, attempt, &name, errors, read).await
            }
            ServiceRequest::Scale(ScaleService { request_id, name, instances: count, idempotency_key }) => {
                let request = scope.request(request_id, idempotency_key);
                self.change_service(scope, attempt, &name, ServiceCommand::Scale { request, name: name.clone(), count })
                    .await
            }
            ServiceRequest::Restart(RestartService { request_id, name, idempotency_key }) => {
                let request = scope.request(request_id, idempotency_key);
                self.change_service(scope, attempt, &name, ServiceCommand::Restart { request, name: name.clone() })
                    .await
            }
            ServiceRequest::Move(MoveJobs { request_id, name, version, idempotency_key }) => {
                let request = scope.request(request_id, idempotency_key);
                let command = ServiceCommand::Move { request, name: name.clone(), version };
                self.change_service(scope, attempt, &name, command).await
            }
        };
        Ok((self.ledger.applied_index(), Reply::Service(reply?)))
    }

    async fn list_services(
        &self,
        scope: Scope,
        attempt: &str,
        after: Option<String>,
        read: ReadLevel,
    ) -> ApiResult<ServiceReply> {
        self.ledger.reach(attempt, read).await?;
        let now = self.ledger.time();
        let mut found: Vec<PartialSummary> = self.ledger.inspect(|ledger| {
            let services = ledger.services(scope.team, after.as_deref()).take(DEFINITIONS_LISTED_MAX + 1);
            services.map(|service| PartialSummary::of(&service, now)).collect()
        });
        let has_more = found.len() > DEFINITIONS_LISTED_MAX;
        found.truncate(DEFINITIONS_LISTED_MAX);
        let reading = self.ledger.read(scope, attempt, ReadLevel::Stale).await?;
        let summaries =
            move |answers: &Self| found.into_iter().map(|one| answers.service_summary(&reading, one)).collect();
        let services: ApiResult<Vec<_>> = self.ledger.look_with(self, summaries).await;
        let services = services?;
        let next = services.last().filter(|_| has_more).map(|last| last.name.clone());
        Ok(ServiceReply::List(ServicePage { services, next }))
    }

    async fn service_info(&self, scope: Scope, attempt: &str, name: &str, read: ReadLevel) -> ApiResult<ServiceReply> {
        self.ledger.reach(attempt, read).await?;
        let now = self.ledger.time();
        let hosts = self.hosts_of_nodes();
        let ServiceSnapshot {
            standing,
            good_version,
            rollback_version,
            why,
            mut instances,
            endpoints,
            nodes,
            failed,
            versions,
        } = self.inspect_service(scope, attempt, name, |service| ServiceSnapshot::of(service, &hosts, now))?;
        let others = self.inspections.load();
        let (loads, reports) =
            tokio::join!(others.of_instances(nodes), self.inspections.gateways(scope.team, name, ReportPart::Counts));
        let Gateways { addresses: gateways, traffic } = Gateways::of(&reports);
        for load in loads {
            if let Some(instance) = instances.iter_mut().find(|instance| instance.job == load.job) {
                instance.cpu_milli = load.cpu_milli;
                instance.requests = Some(load.requests);
            }
        }
        let reading = self.ledger.read(scope, attempt, ReadLevel::Stale).await?;
        let summary = self.service_summary(&reading, standing)?;
        let failure = failed.map(|failed| self.instance_failure(&reading, failed)).transpose()?;
        let created_ms = reading.definition_version(name, 1)?.map(|first| first.at.0);
        let traffic_gaps = match summary.route {
            Some(_) => gateways::traffic_gaps(&self.ledger, &reports, created_ms),
            None => Vec::new(),
        };
        Ok(ServiceReply::Info(Box::new(ServiceView {
            summary,
            good_version,
            rollback_version,
            why,
            instances,
            endpoints,
            failure,
            gateways,
            traffic,
            versions,
            traffic_gaps,
        })))
    }

    async fn service_endpoints(
        &self,
        scope: Scope,
        attempt: &str,
        name: Option<String>,
        read: ReadLevel,
    ) -> ApiResult<ServiceReply> {
        self.ledger.reach(attempt, read).await?;
        let hosts = self.hosts_of_nodes();
        let endpoints = |service: &Service<'_>| ServiceEndpoints {
            service: service.record().name.clone(),
            endpoints: view::addresses(service, &hosts),
        };
        Ok(ServiceReply::Endpoints(match name {
            Some(name) => vec![self.inspect_service(scope, attempt, &name, endpoints)?],
            None => {
                self.ledger.inspect(|ledger| ledger.services(scope.team, None).map(|one| endpoints(&one)).collect())
            }
        }))
    }

    async fn service_requests(
        &self,
        scope: Scope,
        attempt: &str,
        name: &str,
        only_errors: bool,
        read: ReadLevel,
    ) -> ApiResult<ServiceReply> {
        self.ledger.reach(attempt, read).await?;
        self.inspect_service(scope, attempt, name, |_| ())?;
        let part = if only_errors { ReportPart::Errors } else { ReportPart::Requests };
        Ok(ServiceReply::Requests(gateways::latest_requests(self.inspections.gateways(scope.team, name, part).await)))
    }

    async fn change_service(
        &self,
        scope: Scope,
        attempt: &str,
        name: &str,
        command: ServiceCommand,
    ) -> ApiResult<ServiceReply> {
        self.ledger.reach(attempt, ReadLevel::Linearizable).await?;
        self.inspect_service(scope, attempt, name, |_| ())?;
        let change = async {
            match self.ledger.propose(attempt, &command.into()).await? {
                reply::Reply::Service(ServiceOutcome::Done) => Ok(None),
                reply::Reply::Service(ServiceOutcome::Updating(job)) => Ok(Some(job)),
                reply::Reply::Refused(Refusal::Service(ServiceRefusal::IsUnknown)) => Err(unknown(attempt, name)),
                reply::Reply::Refused(refusal) => Err(refusal.to_error(attempt)),
                _ => Err(unexpected(attempt)),
            }
        };
        let (_, update) = self.ledger.visible_after(attempt, change).await?;
        let now = self.ledger.time();
        let standing = self.inspect_service(scope, attempt, name, |service| PartialSummary::of(service, now))?;
        let service = self.service_summary(&self.ledger.read(scope, attempt, ReadLevel::Stale).await?, standing)?;
        Ok(ServiceReply::Changed(ServiceChanged { service, update }))
    }

    /// Looks at a service of the caller's team.
    fn inspect_service<T>(
        &self,
        scope: Scope,
        attempt: &str,
        name: &str,
        look: impl FnOnce(&Service<'_>) -> T,
    ) -> ApiResult<T> {
        check_short_name("a service", name)?;
        let seen = self.ledger.inspect(|ledger| ledger.service(scope.team, name).map(|service| look(&service)));
        seen.ok_or_else(|| unknown(attempt, name))
    }
}

/// The instance of a service whose token the caller has presented.
pub(super) fn instance_of(ledger: &LedgerHandle, caller: &Caller) -> Option<Requester> {
    let ClientCredential::Job(job) = &caller.peer.shown else { return None };
    let is_instance = |ledger: &Ledger| ledger.running(job.requester.job).is_some_and(|job| job.instance().is_some());
    ledger.inspect(is_instance).then_some(job.requester)
}

/// Whether the caller is an instance of an old version. Its descriptions of functions must not replace the newer ones.
pub(super) fn is_old_instance(ledger: &LedgerHandle, caller: &Caller) -> bool {
    let ClientCredential::Job(job) = &caller.peer.shown else { return false };
    ledger.inspect(|ledger| ledger.is_old_instance(job.requester.job))
}

fn unknown(attempt: &str, name: &str) -> ErrorBody {
    ErrorBody::new(ErrorCode::NotFound, format!("{attempt}: there is no service {name:?}"))
        .hint("`quorla service list` shows the names. A service is a definition with `instances`.")
}
