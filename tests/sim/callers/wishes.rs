//! Chooses the next request of a client program, based on its answers so far.

use quorla_api::{DefinitionChange, QueueLimits};
use quorla_ledger::{
    Refusal, Reply,
    command::{DefinitionCommand, DrainOrder, Request, RetryFrom, Tasks},
    ids::{JobId, NodeId, TeamId},
    spec::{After, JobSpec, When},
    units::Millis,
};

use super::super::{
    invariants::Outcome,
    messages::{Caller, ClientRequest, PauseTarget},
    workload,
    world::World,
};

mod definitions;

/// In the calm phase, a node is undrained once no delayed request can drain it again, and after its drain deadline was
/// checked.
pub(in super::super) const UNDRAIN_AFTER_MS: u64 = 16_000;

/// The requests that a client has yet to make, and what it remembers of earlier ones.
#[derive(Debug, Default)]
pub(in super::super) struct Wishes {
    /// Jobs still to submit.
    submits: u64,
    /// Other requests in between.
    others: u64,
    /// The jobs that were submitted with an idempotency key, with success or an unknown outcome.
    keyed: Vec<(String, JobSpec)>,
    /// Jobs whose submit was acknowledged.
    jobs: Vec<JobId>,
    /// Nodes that it drained and must undrain.
    drained: Vec<NodeId>,
    /// Jobs and queues that it paused and must resume.
    paused: Vec<PauseTarget>,
    /// Pauses with an unknown outcome. Such a request may take effect late, so only a resume in the calm phase is
    /// final.
    perhaps_paused: Vec<PauseTarget>,
    keys_drawn: u64,
    /// A queue to limit, before anything else.
    limits: Option<(String, QueueLimits)>,
    /// Acknowledged uploads that it has not made an array of yet: their ids and tasks.
    uploads: Vec<(JobId, Tasks)>,
    /// Definitions that it has yet to apply.
    to_apply: Vec<&'static str>,
    /// Set for the client that uses definitions, until it has removed its schedule.
    has_schedule: bool,
    /// Set for the client that submits trips, and cancels and retries them.
    has_trips: bool,
    /// Set for the client that submits long jobs, and then drains a node until the calm.
    has_long_jobs: bool,
    /// Set for the clients of a mixed world that act in a team.
    team: Option<TeamId>,
}

impl Wishes {
    pub(in super::super) fn new(submits: u64, others: u64, limits: Option<(String, QueueLimits)>) -> Self {
        Self { submits, others, limits, ..Self::default() }
    }

    pub(in super::super) fn with_trips() -> Self {
        Self { submits: 12, has_trips: true, ..Self::default() }
    }

    pub(in super::super) fn with_long_jobs() -> Self {
        Self { submits: 8, has_long_jobs: true, ..Self::default() }
    }

    pub(in super::super) fn of_team(team: TeamId) -> Self {
        Self { submits: 20, team: Some(team), ..Self::default() }
    }

    pub(in super::super) const fn is_empty(&self) -> bool {
        self.submits == 0
            && !self.has_schedule
            && self.drained.is_empty()
            && self.paused.is_empty()
            && self.perhaps_paused.is_empty()
    }
}

impl World {
    pub(super) fn wish(&mut self, caller: Caller) -> Option<ClientRequest> {
        let now = self.agenda.now();
        let calm = self.calm_since.is_some_and(|calm| now.since(calm).0 >= UNDRAIN_AFTER_MS);
        let wishes = &mut self.callers[caller.0].wishes;
        if let Some((queue, limits)) = wishes.limits.take() {
            self.census.count("queue limited");
            return Some(ClientRequest::Limit { request: self.request(caller, None), queue, limits });
        }
        let wishes = &mut self.callers[caller.0].wishes;
        if let Some(node) = wishes.drained.last().copied()
            && (calm || (!wishes.has_long_jobs && self.dice.chance(300)))
        {
            return Some(self.wish_drain(caller, node, None));
        }
        let wishes = &self.callers[caller.0].wishes;
        let perhaps = wishes.perhaps_paused.last().filter(|_| calm);
        if let Some(what) = perhaps.or(wishes.paused.last()).cloned()
            && (calm || self.dice.chance(200))
        {
            return Some(self.wish_pause(caller, what, false));
        }
        let wishes = &mut self.callers[caller.0].wishes;
        if wishes.others > 0 && self.dice.chance(450) {
            wishes.others -= 1;
            if let Some(request) = self.wish_other(caller) {
                return Some(request);
            }
        }
        let wishes = &mut self.callers[caller.0].wishes;
        if wishes.has_schedule && calm {
            wishes.submits = 0;
            return Some(self.wish_end_of_schedule(caller));
        }
        if wishes.submits == 0 {
            return None;
        }
        wishes.submits -= 1;
        if wishes.has_schedule {
            return Some(self.wish_about_definitions(caller));
        }
        if let Some(team) = wishes.team {
            let request = Request { team, ..self.request(caller, None) };
            return Some(self.wish_of_team(request));
        }
        if wishes.has_trips {
            return Some(self.wish_about_trips(caller));
        }
        if wishes.has_long_jobs {
            return Some(self.wish_about_long_jobs(caller));
        }
        if let Some((upload, tasks)) = wishes.uploads.pop() {
            return Some(self.wish_array_of(caller, upload, tasks));
        }
        Some(if self.dice.chance(100) { self.wish_array(caller) } else { self.wish_submit(caller) })
    }

    fn wish_about_trips(&mut self, caller: Caller) -> ClientRequest {
        let request = self.request(caller, None);
        let jobs = &self.callers[caller.0].wishes.jobs;
        match (self.dice.between(0, 9), jobs.last().copied(), self.dice.pick(jobs)) {
            (0..=2, Some(job), _) => ClientRequest::Cancel { request, job },
            (3 | 4, _, Some(job)) => ClientRequest::Retry { request, job },
            (5, _, Some(job)) => {
                let (from, from_step) = (Some("use".to_owned()), Some(2));
                let retry = RetryFrom { from, from_step, ..RetryFrom::new(request.clone(), job, 0) };
                ClientRequest::Definition { request, command: Box::new(DefinitionCommand::Retry(retry)) }
            }
            _ => ClientRequest::Submit { request, spec: Box::new(workload::trip(&mut self.dice, self.agenda.now())) },
        }
    }

    fn wish_about_long_jobs(&mut self, caller: Caller) -> ClientRequest {
        if self.callers[caller.0].wishes.submits == 0 && self.calm_since.is_none() {
            let node = self.any_node();
            let deadline = Some(Millis(1_000));
            return self.wish_drain(caller, node, Some(DrainOrder { deadline, ..DrainOrder::default() }));
        }
        let spec = Box::new(workload::long_job(&mut self.dice, self.agenda.now()));
        ClientRequest::Submit { request: self.request(caller, None), spec }
    }

    fn any_node(&mut self) -> NodeId {
        let nodes = u64::try_from(self.machines.len()).expect("few machines");
        NodeId(u32::try_from(self.dice.between(1, nodes)).expect("few machines"))
    }

    fn wish_submit(&mut self, caller: Caller) -> ClientRequest {
        let now = self.agenda.now();
        let wishes = &mut self.callers[caller.0].wishes;
        let again = if wishes.keyed.is_empty() || !self.dice.chance(150) {
            None
        } else {
            let nth = self.dice.index(wishes.keyed.len());
            Some(wishes.keyed[nth].clone())
        };
        let (key, spec) = match again {
            Some((key, _)) if self.dice.chance(300) => {
                self.census.count("key used for another job");
                (Some(key), workload::spec(&mut self.dice, now))
            }
            Some((key, spec)) => {
                self.census.count("key used again for the same job");
                (Some(key), spec)
            }
            None => {
                let key = self.dice.chance(400).then(|| self.draw_key(caller));
                let has_workers = self.sites().any(|site| workload::is_worker(site, self.machines.len()));
                let spec = match has_workers && self.dice.chance(300) {
                    true => {
                        self.census.count("call submitted");
                        workload::call(&mut self.dice, now)
                    }
                    false => JobSpec { after: self.wish_after(caller), ..workload::spec(&mut self.dice, now) },
                };
                (key, spec)
            }
        };
        let request = self.request(caller, key);
        ClientRequest::Submit { request, spec: Box::new(spec) }
    }

    /// Chooses the jobs that a new job waits for. Some of them may have ended already.
    fn wish_after(&mut self, caller: Caller) -> Vec<After> {
        let jobs = &self.callers[caller.0].wishes.jobs;
        let known: Vec<JobId> = jobs.iter().rev().copied().filter(|job| job.of_task().is_none()).take(3).collect();
        if known.is_empty() || !self.dice.chance(250) {
            return Vec::new();
        }
        self.census.count("job after others");
        let mut after = Vec::new();
        for job in known {
            if after.is_empty() || self.dice.chance(400) {
                let when = [When::Success, When::Failure, When::End, When::End][self.dice.index(4)];
                after.push(After { job, when });
            }
        }
        after
    }

    fn wish_array(&mut self, caller: Caller) -> ClientRequest {
        let now = self.agenda.now();
        let spec = Box::new(workload::spec_of_tasks(&mut self.dice, now));
        let request = self.request_of_array(caller);
        if self.dice.chance(300) {
            return ClientRequest::PutItems { request, items: workload::items(&mut self.dice) };
        }
        let (tasks, running_max) = workload::tasks(&mut self.dice);
        ClientRequest::SubmitArray { request, spec, tasks, running_max }
    }

    fn wish_array_of(&mut self, caller: Caller, upload: JobId, tasks: Tasks) -> ClientRequest {
        let now = self.agenda.now();
        let spec = Box::new(workload::spec_of_items(&mut self.dice, now));
        let request = Request { id: upload, ..self.request(caller, None) };
        ClientRequest::SubmitArray { request, spec, tasks, running_max: None }
    }

    fn wish_other(&mut self, caller: Caller) -> Option<ClientRequest> {
        let job = self.dice.pick(&self.callers[caller.0].wishes.jobs);
        // For an array, half of the time choose one of its tasks.
        let job = match job {
            Some(array) if array.is_array() && self.dice.chance(500) => {
                Some(array.task_at(workload::index(&mut self.dice)))
            }
            job => job,
        };
        match (self.dice.between(0, 12), job) {
            (0..=3, Some(job)) => Some(ClientRequest::Read { job }),
            (4..=6, Some(job)) => {
                let key = self.dice.chance(200).then(|| self.draw_key(caller));
                Some(ClientRequest::Cancel { request: self.request(caller, key), job })
            }
            (7..=8, Some(job)) if job.is_array() => {
                Some(ClientRequest::Retry { request: self.request_of_array(caller), job })
            }
            (7..=8, Some(job)) => Some(ClientRequest::Retry { request: self.request(caller, None), job }),
            (9, _) if self.calm_since.is_none() => {
                let node = self.any_node();
                let deadline = self.dice.chance(600).then(|| Millis(self.dice.between(0, 3_000)));
                Some(self.wish_drain(caller, node, Some(DrainOrder { deadline, ..DrainOrder::default() })))
            }
            (10..=11, Some(job)) if self.calm_since.is_none() && job.of_task().is_none() => {
                Some(self.wish_pause(caller, PauseTarget::Job(job), true))
            }
            (12, _) if self.calm_since.is_none() => {
                let queue = workload::queue(&mut self.dice);
                Some(self.wish_pause(caller, PauseTarget::Queue(queue), true))
            }
            _ => None,
        }
    }

    fn wish_drain(&mut self, caller: Caller, node: NodeId, drain: Option<DrainOrder>) -> ClientRequest {
        ClientRequest::Drain { request: self.request(caller, None), node, drain }
    }

    fn wish_pause(&mut self, caller: Caller, what: PauseTarget, paused: bool) -> ClientRequest {
        ClientRequest::Pause { request: self.request(caller, None), what, paused }
    }

    fn request(&mut self, caller: Caller, key: Option<String>) -> Request {
        let id = self.draw_id();
        Request { principal: self.callers[caller.0].principal, id, key, team: TeamId::DEFAULT, trace: None }
    }

    fn request_of_array(&mut self, caller: Caller) -> Request {
        let request = self.request(caller, None);
        Request { id: JobId::array_from_parts(request.id.time_ms(), self.dice.wide_bits()), ..request }
    }

    fn draw_key(&mut self, caller: Caller) -> String {
        let wishes = &mut self.callers[caller.0].wishes;
        wishes.keys_drawn += 1;
        format!("key-{}-{}", caller.0, wishes.keys_drawn)
    }

    /// Updates the program's state with an outcome.
    pub(super) fn remember(&mut self, caller: Caller, request: &ClientRequest, outcome: &Outcome) {
        let now = self.agenda.now();
        let calm = self.calm_since.is_some_and(|calm| now.since(calm).0 >= UNDRAIN_AFTER_MS);
        let wishes = &mut self.callers[caller.0].wishes;
        let unsettled = matches!(outcome, Outcome::Unknown);
        if let (ClientRequest::Pause { what, paused: true, .. }, Outcome::Done(_)) = (request, outcome) {
            self.census.count(if matches!(what, PauseTarget::Job(_)) { "job paused" } else { "queue paused" });
        }
        match (request, outcome) {
            // A worker that is gone need not be undrained.
            (
                ClientRequest::Drain { node, drain: None, .. },
                Outcome::Done(_) | Outcome::Refused(Refusal::NodeIsUnknown),
            ) => {
                wishes.drained.retain(|drained| drained != node);
            }
            (ClientRequest::Drain { node, drain: Some(_), .. }, Outcome::Done(_) | Outcome::Unknown) => {
                wishes.drained.push(*node);
            }
            // A job that has ended or was removed need not be resumed.
            (
                ClientRequest::Pause { what, paused: false, .. },
                Outcome::Done(_) | Outcome::Refused(Refusal::JobHasEnded(_) | Refusal::JobIsUnknown),
            ) => {
                wishes.paused.retain(|paused| paused != what);
                wishes.perhaps_paused.retain(|paused| paused != what || !calm);
            }
            (ClientRequest::Pause { what, paused: true, .. }, Outcome::Done(_)) => wishes.paused.push(what.clone()),
            (ClientRequest::Pause { what, paused: true, .. }, Outcome::Unknown) => {
                wishes.perhaps_paused.push(what.clone());
            }
            (ClientRequest::Definition { command, .. }, Outcome::Done(_) | Outcome::Refused(_))
                if matches!(**command, DefinitionCommand::Change { change: DefinitionChange::Remove, .. }) =>
            {
                wishes.has_schedule = false;
            }
            (_, Outcome::Done(Reply::GraphSubmitted { jobs })) => wishes.jobs.extend(jobs),
            (_, Outcome::Done(Reply::Submitted { job })) => wishes.jobs.push(*job),
            (ClientRequest::PutItems { request, .. }, Outcome::Done(Reply::ItemsPut { items: count, digest })) => {
                wishes.uploads.push((request.id, Tasks::Items { count: *count, digest: *digest }));
            }
            _ => {}
        }
        if let ClientRequest::Submit { request, spec } = request
            && let Some(key) = &request.key
            && (unsettled || matches!(outcome, Outcome::Done(_)))
        {
            wishes.keyed.push((key.clone(), (**spec).clone()));
        }
    }
}
