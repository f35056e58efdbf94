//! The instances of services that run on this node: their ports, whether they take traffic, and their load.
//!
//! ```text
//! kind    starts an attempt as an instance
//! life    one instance from its start to its end: probes, reports, and the order of stopping (R83)
//! health  what probes say about readiness, and when to tell the ledger (R84)
//! answers how it has answered requests (R117)
//! probe   one probe by HTTP, TCP or a command
//! port    free ports
//! cpu     the CPU time of an instance's processes
//! ```
//!
//! This file has what the gateway and the leader ask for. Nothing in it is in the ledger.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard},
    time::Duration,
};

use quorla_api::TeamId;
use quorla_ledger::{
    ids::{Fence, JobId},
    service::{Directory, FailureCounts},
};
use serde::{Deserialize, Serialize};
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};

pub use instance::OpenRequest;
pub use kind::InstanceKind;

use instance::{Instance, Settings};

mod answers;
mod cpu;
mod health;
pub(crate) mod instance;
mod kind;
mod life;
mod port;
mod probe;

/// Between two samples. The leader asks more often, so it sees the peak of each.
const SAMPLE_EVERY: Duration = Duration::from_secs(2);

/// The instances of services on this node. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Instances {
    shared: Arc<InstancesInner>,
}

#[derive(Debug, Default)]
struct InstancesInner {
    running: RwLock<BTreeMap<Fence, Arc<Instance>>>,
    began_to_run: Notify,
    /// Requests that wait at this node's gateway, for each service.
    waiting: Mutex<BTreeMap<(TeamId, String), u32>>,
    began_to_wait: Notify,
}

/// The load of one instance, as its node has measured it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstanceLoad {
    /// The instance.
    pub job: JobId,
    /// Its attempt.
    pub fence: Fence,
    /// CPU time per second, in thousandths of a core. `None` before the second sample.
    pub cpu_milli: Option<u64>,
    /// Requests that are open now.
    pub requests: u32,
    /// The most requests that were open at once in the last seconds, so that short ones count too.
    pub requests_peak: u32,
    /// How its requests have ended since its start.
    #[serde(default)]
    pub tally: FailureCounts,
}

/// An instance of this node that takes traffic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Serving {
    /// The team of its service.
    pub team: TeamId,
    /// Its service.
    pub service: String,
    /// Its job.
    pub job: JobId,
    /// Its attempt.
    pub fence: Fence,
}

/// Requests that wait at a gateway, because their service has no ready instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waiting {
    /// The team of the service.
    pub team: TeamId,
    /// The service.
    pub service: String,
    /// How many.
    pub requests: u32,
}

/// Counts as a waiting request until it is dropped.
#[derive(Debug)]
pub struct WaitingRequest {
    instances: Instances,
    service: (TeamId, String),
}

impl Instances {
    /// Opens a request to an instance of this node. `None` if it is unknown, not ready or stopping.
    ///
    /// R86: the fence names one process, so a port that is used again never gets the traffic of its former owner.
    #[must_use]
    pub fn admit(&self, job: JobId, fence: Fence) -> Option<OpenRequest> {
        self.running().get(&fence).filter(|instance| instance.job == job)?.admit()
    }

    /// Notes that a request waits for an instance of this service. The leader is told, and starts one if there is none.
    #[must_use]
    pub fn wait_for(&self, team: TeamId, service: &str) -> WaitingRequest {
        let service = (team, service.to_owned());
        *self.waiting_requests().entry(service.clone()).or_default() += 1;
        self.shared.began_to_wait.notify_one();
        WaitingRequest { instances: self.clone(), service }
    }

    /// The requests that wait here. Returns once there is one.
    pub async fn waiting(&self) -> Vec<Waiting> {
        loop {
            let waiting: Vec<Waiting> = self
                .waiting_requests()
                .iter()
                .map(|((team, service), requests)| Waiting {
                    team: *team,
                    service: service.clone(),
                    requests: *requests,
                })
                .collect();
            if !waiting.is_empty() {
                return waiting;
            }
            self.shared.began_to_wait.notified().await;
        }
    }

    /// The instances that take traffic, whether the ledger knows that or not.
    #[must_use]
    pub fn serving(&self) -> Vec<Serving> {
        let running = self.running();
        let serving = running.values().filter(|instance| instance.takes_traffic());
        serving.map(|it| Serving { team: it.team, service: it.service.clone(), job: it.job, fence: it.fence }).collect()
    }

    /// R116: gives each instance the current settings of its service. Those of a removed service keep the last ones.
    pub fn follow(&self, directory: &Directory) {
        for instance in self.running().values() {
            let own = (instance.team, &instance.service);
            let Ok(at) = directory.services.binary_search_by_key(&own, |it| (it.team, &it.name)) else { continue };
            let service = &directory.services[at];
            instance.settings.send_if_modified(|known| {
                let current = Settings::of(service.draining.unwrap_or(known.draining), service.route.as_ref());
                std::mem::replace(known, current) != current
            });
        }
    }

    /// The load of each instance.
    #[must_use]
    pub fn loads(&self) -> Vec<InstanceLoad> {
        self.running().values().map(|instance| instance.load()).collect()
    }

    /// Samples the load of the instances, while there are any. Never returns.
    pub async fn keep_sampling(self) {
        loop {
            let all: Vec<Arc<Instance>> = self.running().values().cloned().collect();
            if all.is_empty() {
                self.shared.began_to_run.notified().await;
                continue;
            }
            let started: Vec<_> = all.into_iter().filter_map(|instance| Some((instance.pid()?, instance))).collect();
            let mains: Vec<u32> = started.iter().map(|(pid, _)| *pid).collect();
            // Without an answer, the runtime is shutting down.
            let used = tokio::task::spawn_blocking(move || cpu::used_by(&mains)).await.unwrap_or_default();
            let now = Instant::now();
            started.into_iter().zip(used).for_each(|((_, instance), used)| instance.sample(used, now));
            sleep(SAMPLE_EVERY).await;
        }
    }

    /// The instance that this attempt is, if it is one.
    pub(crate) fn of_attempt(&self, fence: Fence) -> Option<Arc<Instance>> {
        self.running().get(&fence).cloned()
    }

    fn insert(&self, instance: Arc<Instance>) {
        self.shared.running.write().unwrap_or_else(PoisonError::into_inner).insert(instance.fence, instance);
        self.shared.began_to_run.notify_one();
    }

    fn remove(&self, fence: Fence) {
        self.shared.running.write().unwrap_or_else(PoisonError::into_inner).remove(&fence);
    }

    fn running(&self) -> RwLockReadGuard<'_, BTreeMap<Fence, Arc<Instance>>> {
        self.shared.running.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn waiting_requests(&self) -> MutexGuard<'_, BTreeMap<(TeamId, String), u32>> {
        self.shared.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for WaitingRequest {
    fn drop(&mut self) {
        let mut waiting = self.instances.waiting_requests();
        match waiting.get_mut(&self.service) {
            Some(requests) if *requests > 1 => *requests -= 1,
            _ => drop(waiting.remove(&self.service)),
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn a_stopping_instance_admits_nothing_and_is_idle_after_its_last_request() {
        let instances = Instances::default();
        let instance = Arc::new(Instance::new(JobId(1), Fence(7), 20_000, TeamId::DEFAULT, &health::tests::terms()));
        instances.insert(Arc::clone(&instance));
        assert!(instances.admit(JobId(1), Fence(7)).is_none(), "it is not ready");
        instance.set_traffic(true);
        assert!(instances.admit(JobId(2), Fence(7)).is_none() && instances.admit(JobId(1), Fence(8)).is_none());
        let mut open = instances.admit(JobId(1), Fence(7)).unwrap();

        instance.set_traffic(false);
        assert!(instances.admit(JobId(1), Fence(7)).is_none());
        let mut idle = Box::pin(instance.idle());
        let mut only_streams = Box::pin(instance.only_streams());
        assert!((&mut only_streams).now_or_never().is_none());
        open.note_response(false, true);
        assert!(only_streams.now_or_never().is_some() && (&mut idle).now_or_never().is_none());
        drop(open);
        assert!(idle.now_or_never().is_some());
        let load = instances.loads()[0];
        assert_eq!((load.requests, load.requests_peak), (0, 1));
    }

    #[test]
    fn waiting_requests_are_counted_until_they_are_dropped() {
        let instances = Instances::default();
        let [first, second] = [(); 2].map(|()| instances.wait_for(TeamId::default(), "web"));
        let counts = || instances.waiting().now_or_never().map(|waiting| waiting[0].requests);
        assert_eq!(counts(), Some(2));
        drop(first);
        assert_eq!(counts(), Some(1));
        drop(second);
        assert_eq!(counts(), None);
    }
}
