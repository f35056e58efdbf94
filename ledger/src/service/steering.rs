//! What the leader proposes for all services. It does no I/O and reads no clock: an actor, or the simulation, calls it.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Advance, CountReason, Duty, Loads, ServiceCommand, ServiceId, canary::Comparison, load::Backlog,
    next::ServiceContext, scaling::Scaler,
};
use crate::{command::Command, ids::JobId, ledger::Ledger, units::Millis};

/// When a decision is made.
#[derive(Clone, Copy, Debug)]
pub struct DecisionTime {
    /// Ledger time.
    pub now: Millis,
    /// Whether every node has reported to this leader, or has lapsed. Until then, nothing fails for lack of a report
    /// (R81).
    pub all_reported: bool,
}

/// Decides which instances of services the leader starts and stops. One for each leadership.
#[derive(Debug, Default)]
pub struct Steering {
    scalers: BTreeMap<ServiceId, Scaler>,
    comparisons: BTreeMap<ServiceId, Comparison>,
    /// The instances of old code that have nothing to do, and since when.
    idle_since: BTreeMap<JobId, Millis>,
    /// When it was first called.
    since: Option<Millis>,
}

impl Steering {
    /// At most one command for each service. Call it after changes of the ledger, and several times a second.
    ///
    /// Takes time in proportion to the instances and lines of queued jobs. Idle services are not looked at.
    pub fn commands(&mut self, ledger: &Ledger, moment: DecisionTime, loads: &Loads) -> Vec<Command> {
        let led_since = *self.since.get_or_insert(moment.now);
        if !ledger.has_services() {
            self.scalers.clear();
            return Vec::new();
        }
        let backlog = Backlog::of(ledger);
        let requested = loads.iter().filter(|(_, load)| load.waiting > 0).map(|(id, _)| *id);
        let due: BTreeSet<ServiceId> =
            ledger.hot.services.active().chain(backlog.services()).chain(requested).collect();
        let mut former = std::mem::take(&mut self.scalers);
        let mut compared = std::mem::take(&mut self.comparisons);
        let were_idle = std::mem::take(&mut self.idle_since);
        let mut commands = Vec::new();
        for service in due.into_iter().filter_map(|id| ledger.service_by_id(id)) {
            let record = service.record;
            let load = loads.get(&service.record.id);
            let mut resize = None;
            if record.scales() && !service.is_stopped() {
                let mut scaler = former.remove(&record.id).unwrap_or_else(|| Scaler::new(moment.now));
                resize = scaler.sample(service, backlog.jobs_of(service), load, moment);
                self.scalers.insert(record.id, scaler);
            }
            let kept = service.instances().filter(|live| live.duty() == Duty::Kept);
            for live in kept.filter(|live| live.calls == 0 && backlog.pinned(live.code()) == 0) {
                self.idle_since.insert(live.job.id, were_idle.get(&live.job.id).copied().unwrap_or(moment.now));
            }
            let comparison = Comparison::continued(compared.remove(&record.id), service, load);
            self.comparisons.extend(comparison.map(|comparison| (record.id, comparison)));
            let look = || ServiceContext {
                service,
                live: service.instances().collect(),
                moment,
                led_since,
                load,
                comparison: self.comparisons.get(&record.id),
                backlog: &backlog,
                idle_since: &self.idle_since,
            };
            let changes = resize.map_or_else(|| look().changes(), |resize| vec![resize]);
            if !changes.is_empty() {
                commands.push(
                    ServiceCommand::Advance(Advance { service: record.id, revision: record.revision, changes }).into(),
                );
            }
        }
        commands
    }

    /// What the newest sample of a service's load has shown, if the service scales and is not idle.
    #[must_use]
    pub fn load_reason(&self, service: ServiceId) -> Option<CountReason> {
        self.scalers.get(&service)?.reason()
    }
}
