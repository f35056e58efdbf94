//! The gateway's part of requests about services: its addresses, counts and log, and who may open a route to outsiders.

use std::collections::BTreeMap;

use quorla_api::{
    DefinitionChange, ErrorBody, ErrorCode, GatewayView, LoggedRequest, Route, TokenRole, TrafficGap, TrafficMinute,
    limits::SERVICE_REQUESTS_KEPT,
};
use quorla_gateway::{MINUTES_KEPT, Minute};
use quorla_node_base::clock::SystemClock;
use quorla_node_http::front::Caller;
use quorla_node_network::inspection::GatewayReport;

use crate::{handle::LedgerHandle, reading::Reading, result::ApiResult, scope::Scope};

const MINUTE_MS: u64 = 60_000;
const GAPS_MAX: usize = 10;

/// The gateways that have answered, and the sums of their counts.
pub(super) struct Gateways {
    pub(super) addresses: Vec<GatewayView>,
    pub(super) traffic: Vec<TrafficMinute>,
}

impl Gateways {
    /// `reports` are by the name of the node.
    pub(super) fn of(reports: &BTreeMap<String, GatewayReport>) -> Self {
        let now = SystemClock.wall_ms() / MINUTE_MS;
        let mut sums: BTreeMap<u64, Minute> = BTreeMap::new();
        let minutes = reports.values().flat_map(|report| &report.minutes);
        for minute in minutes.filter(|one| one.number + MINUTES_KEPT > now) {
            sums.entry(minute.number).or_default().add(minute);
        }
        let shown = |(number, sum): (u64, Minute)| TrafficMinute {
            start_ms: number * MINUTE_MS,
            succeeded: sum.succeeded,
            refused: sum.refused,
            failed: sum.failed,
            p50_us: sum.percentile_us(50),
            p99_us: sum.percentile_us(99),
        };
        let address = |(node, report): (&String, &GatewayReport)| {
            Some(GatewayView { node: node.clone(), url: report.url.clone()? })
        };
        Self { addresses: reports.iter().filter_map(address).collect(), traffic: sums.into_iter().map(shown).collect() }
    }
}

/// R227: the gateways that have not counted all of the last hour. `created_ms` is when the service was first applied, if known.
pub(super) fn traffic_gaps(
    ledger: &LedgerHandle,
    reports: &BTreeMap<String, GatewayReport>,
    created_ms: Option<u64>,
) -> Vec<TrafficGap> {
    let from_ms = SystemClock.wall_ms().saturating_sub(MINUTES_KEPT * MINUTE_MS).max(created_ms.unwrap_or(0));
    let nodes: Vec<String> = ledger.inspect(|ledger| ledger.nodes().map(|node| node.record().name.clone()).collect());
    let gap = |node: String| match reports.get(&node) {
        None => Some(TrafficGap { node, until_ms: None }),
        Some(report) if report.started_ms > Some(from_ms) => Some(TrafficGap { node, until_ms: report.started_ms }),
        Some(_) => None,
    };
    nodes.into_iter().filter_map(gap).take(GAPS_MAX).collect()
}

/// The latest requests of all gateways together, the oldest first. `reports` are by the name of the node.
pub(super) fn latest_requests(reports: BTreeMap<String, GatewayReport>) -> Vec<LoggedRequest> {
    let mut requests = Vec::new();
    for (node, report) in reports {
        requests.extend(report.requests.into_iter().map(|request| LoggedRequest { node: node.clone(), ..request }));
    }
    requests.sort_by_key(|request| request.at_ms);
    requests.split_off(requests.len().saturating_sub(SERVICE_REQUESTS_KEPT))
}

/// R87 for a rollback, which applies an earlier version again.
pub(crate) fn check_route_after(
    ledger: &LedgerHandle,
    caller: &Caller,
    scope: Scope,
    reading: &Reading,
    name: &str,
    change: &DefinitionChange,
) -> ApiResult<()> {
    let (DefinitionChange::Rollback { to }, Some(record)) = (change, reading.definition(name)?) else {
        return Ok(());
    };
    let last_good = ledger.inspect(|ledger| ledger.service(scope.team, name)?.record().rollback_version());
    let route = |version: u32| -> ApiResult<Option<Route>> {
        Ok(reading.definition_version(name, version)?.and_then(|kept| kept.template.definition.route))
    };
    let wanted = route(to.or(last_good).unwrap_or(record.version.saturating_sub(1)))?;
    check_route(caller, route(record.version)?.as_ref(), wanted.as_ref())
}

/// R87: only an administrator of the cluster opens a route to outsiders, or changes such a route. Others may update its service.
pub(crate) fn check_route(caller: &Caller, current: Option<&Route>, wanted: Option<&Route>) -> ApiResult<()> {
    let is_administrator = caller.peer.role == TokenRole::Admin && caller.peer.team.is_none();
    match wanted.filter(|route| route.admits_outsiders() && !is_administrator && current != wanted) {
        None => Ok(()),
        Some(route) => {
            let opened = if route.provider.is_some() { "open to the users of a provider" } else { "public" };
            let message =
                format!("only an administrator of the cluster can make the route {route} {opened}, or change it");
            let hint = "Use access = \"token\", or ask one to apply it. After that, you can apply versions with the same route.";
            Err(ErrorBody::new(ErrorCode::Denied, message).hint(hint))
        }
    }
}
