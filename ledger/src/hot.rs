//! The hot state: an index over the live tables, and nothing else (R5).
//!
//! Every value here is derived from one record by [`Hot::index_job`] or [`Nodes::put`], so that a rebuild from the
//! tables is equal by construction. No cost here grows with the number of queued or ended jobs, beyond a tree's depth.

pub(crate) mod after;
pub(crate) mod arrays;
pub(crate) mod budgets;
mod deadlock;
pub(crate) mod definitions;
mod dense_map;
pub(crate) mod equals;
pub(crate) mod fair;
pub(crate) mod functions;
pub(crate) mod keys;
mod limits;
mod named_jobs;
pub(crate) mod nodes;
pub(crate) mod queue;
pub(crate) mod queues;
pub(crate) mod quotas;
mod receivers;
mod retentions;
mod room;
mod services;
pub(crate) mod shares;
pub(crate) mod steps;
pub(crate) mod teams;
mod timers;
mod unique;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use self::{
    after::Dependents,
    arrays::Arrays,
    definitions::Definitions,
    dense_map::DenseMap,
    equals::Equals,
    functions::Functions,
    keys::Keys,
    nodes::Nodes,
    queue::{Queue, Rank},
    queues::{QueueLine, Queues},
    quotas::Quotas,
    steps::Steps,
    teams::TeamSums,
    timers::{NEVER, Timers},
};

use crate::{
    cache::CacheKey,
    debounce::Debounced,
    defect::Defect,
    ids::{JobId, NodeId, TeamId},
    notification::Notifications,
    outcome::StopCause,
    principal::Principals,
    question::Question,
    queues::{QueueCounts, QueueName},
    record::{JobRecord, JobState, Pause, Placed},
    team::FairTurn,
    trust::Trust,
    units::Millis,
};

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Hot {
    pub(crate) jobs: DenseMap<JobId, HotJob>,
    pub(crate) queues: Queues,
    pub(crate) queue: Queue,
    pub(crate) timers: Timers,
    pub(crate) nodes: Nodes,
    pub(crate) arrays: Arrays,
    pub(crate) steps: Steps,
    pub(crate) receivers: receivers::Receivers,
    pub(crate) keys: Keys,
    pub(crate) functions: Functions,
    pub(crate) debounced: Debounced,
    pub(crate) unique: unique::UniqueJobs,
    pub(crate) equals: Equals,
    pub(crate) dependents: Dependents,
    pub(crate) definitions: Definitions,
    pub(crate) services: services::Services,
    pub(crate) notifications: Notifications,
    /// Questions that wait for a person.
    pub(crate) questions: BTreeSet<JobId>,
    /// Jobs with `restart = always` whose last attempts were all short.
    pub(crate) restarting: BTreeSet<JobId>,
    /// Jobs with a terminal.
    pub(crate) sessions: BTreeSet<JobId>,
    /// Jobs in the stage `Held`.
    pub(crate) paused: BTreeSet<JobId>,
    pub(crate) principals: Principals,
    pub(crate) quotas: Quotas,
    pub(crate) teams: TeamSums,
    /// The positions of jobs in queues that are shared by a label.
    pub(crate) fair_turns: BTreeMap<JobId, FairTurn>,
    /// Groups whose recent starts must be read from the tables, or forgotten. Empty between commands.
    pub(crate) stale_groups: BTreeSet<(TeamId, Arc<str>, u64)>,
    pub(crate) budgets: budgets::Budgets,
    /// Shared with readers. It changes rarely, and is then replaced.
    pub(crate) trust: Arc<Trust>,
    /// The target number of voters.
    pub(crate) voters: u32,
    pub(crate) takeover: Option<crate::takeover::Takeover>,
    pub(crate) encryption_key: Option<crate::encryption::Fingerprint>,
    pub(crate) named_jobs: named_jobs::NamedJobs,
    pub(crate) promises: crate::promise::Promises,
    /// A copy of [`crate::record::MetaRecord::command_version`], for placement.
    pub(crate) command_version: u8,
    pub(crate) defect: Defect,
}

/// What planning, timers and fences need of a live job.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct HotJob {
    pub(crate) line: Arc<QueueLine>,
    pub(crate) rank: Rank,
    pub(crate) stage: HotStage,
    /// The time of its timer, or [`NEVER`].
    due: Millis,
    reserved: Option<NodeId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum HotStage {
    /// Delayed or backing off, or waiting for steps or other jobs.
    Delayed,
    Queued,
    /// Queued but paused, and so in no line.
    Held,
    /// Queued, but behind another job with its key, waiting for the cache, or replaced, and so in no line.
    Behind,
    /// Running or stopping. Has the record, so that ending the attempt needs no read from the tables. That costs about
    /// 1 KiB for each occupied slot of the cluster. It is behind a pointer, because there may be very many waiting
    /// jobs.
    Placed(Arc<JobRecord>),
}

impl Hot {
    /// Whether entries from before this version are being applied again. See [`crate::version`].
    pub(crate) const fn replays_before(&self, version: u8) -> bool {
        self.command_version < version
    }

    /// Indexes a live job, which must not be indexed yet.
    pub(crate) fn index_job(&mut self, record: JobRecord) {
        if let Some(stage) = HotStage::of_waiting(&record) {
            return self.index_in_stage(&record, stage);
        }
        let record = Arc::new(record);
        self.index_in_stage(&record, HotStage::Placed(Arc::clone(&record)));
    }

    fn index_in_stage(&mut self, record: &JobRecord, stage: HotStage) {
        let line = self.queues.intern(&record.queue, &record.demand);
        let rank = Rank::of(record);
        self.fair_turns.extend(record.fair_turn().map(|turn| (record.id, turn)));
        self.teams.put_job(record);
        match &stage {
            // A task has no entry of its own in the queue: its array has one.
            HotStage::Queued if !record.id.is_plain() => self.requeue_task(record.id, true),
            HotStage::Queued => {
                self.queue.insert(rank, record.id, &line, self.queues.is_held(line.queue_name()));
                if let Some(fair) = self.queues.fair_mut(line.queue_name()) {
                    let turn = record.fair_turn().unwrap_or_default();
                    fair.join(&line, rank, record.id, turn);
                    if !self.defect.is(Defect::StartsForgotten) {
                        self.lane_changed(&line, turn.group);
                    }
                }
            }
            HotStage::Placed(record) => {
                let share = self.holds_place(record).then_some(&line.demand.resources);
                self.nodes.take(record.place(), record.id, record.stop_cause(), share);
                self.count_attempt(record.id, &line, u64::saturating_add);
            }
            HotStage::Held => drop(self.paused.insert(record.id)),
            HotStage::Delayed if record.asks_a_person() => drop(self.questions.insert(record.id)),
            HotStage::Delayed | HotStage::Behind => {}
        }
        if let Some(node) = record.reserved {
            self.nodes.reserve(node, rank, record.id);
        }
        let due = record.due().unwrap_or(NEVER);
        self.timers.insert(due, record.id);
        let job = HotJob { line, rank, stage, due, reserved: record.reserved };
        if record.id.is_plain() {
            self.queues.count(record.queue_name(), QueueCounts::of_job(&job));
        }
        let previous = self.jobs.insert(record.id, job);
        assert!(previous.is_none(), "R5: a job is indexed once");
        self.services.put_job(record);
        self.budgets.put_job(record);
        if record.extras.is_some() {
            let requester = self.steps.put(record);
            let own = (!self.defect.is(Defect::WaitMissesEnd)).then_some(record.id);
            requester.into_iter().chain(own).for_each(|job| self.settle_steps(job));
            self.keys.put(record);
            self.receivers.put(record);
            let key = self.keys.name(record.id);
            key.into_iter().for_each(|key| self.settle_key(&key));
            self.index_dependent(record);
            self.quotas.put(record);
            self.debounced.put(record);
            self.unique.put(record);
            let equals = self.equals.put(record);
            self.settle_equals(equals);
            self.restarting.extend(record.has_restarted_often().then_some(record.id));
            self.sessions.extend(record.session().map(|_| record.id));
            if let Some(at) = record.run().and_then(|run| run.advance_at) {
                self.definitions.put_run(record.id, at);
            }
        }
    }

    /// After a change of a job or its steps, sets the job's timer so that it continues at once if it can. With a timer,
    /// a command that ends many steps touches none of the jobs that wait for them (R29).
    fn settle_steps(&mut self, id: JobId) {
        if let Some(due) = self.steps.settle(id, self.defect) {
            self.set_due(id, due);
        }
    }

    /// If the key is free, sets the timer of its next job so that it gets its turn at once.
    fn settle_key(&mut self, key: &str) {
        for (id, due) in self.keys.dues(key) {
            self.set_due(id, due);
        }
    }

    /// If no equal job runs any more, sets the timers of the waiting ones so that they are looked up again.
    fn settle_equals(&mut self, request: Option<CacheKey>) {
        let request = request.filter(|_| !self.defect.is(Defect::EqualJobsForgotten));
        for (id, due) in request.map(|request| self.equals.dues(request)).unwrap_or_default() {
            self.set_due(id, due);
        }
    }

    fn set_due(&mut self, id: JobId, due: Option<Millis>) {
        let job = self.jobs.value_mut(&id).expect("R5: a job that waits is live");
        let due = due.unwrap_or(NEVER);
        self.timers.replace(job.due, due, id);
        job.due = due;
    }

    /// Removes a job from all indexes.
    pub(crate) fn unindex_job(&mut self, id: JobId) {
        let Some(job) = self.jobs.remove(&id) else {
            return;
        };
        if id.is_plain() {
            self.queues.uncount(job.line.queue_name(), QueueCounts::of_job(&job));
        }
        match job.stage {
            HotStage::Queued if !id.is_plain() => self.requeue_task(id, false),
            HotStage::Queued => {
                self.queue.remove(job.rank, &job.line);
                if let Some(fair) = self.queues.fair_mut(job.line.queue_name()) {
                    let group = self.fair_turns.get(&id).copied().unwrap_or_default().group;
                    fair.leave(&job.line, job.rank, group);
                    self.lane_changed(&job.line, group);
                }
            }
            HotStage::Placed(record) => {
                let share = self.holds_place(&record).then_some(&job.line.demand.resources);
                self.nodes.give_back(record.place(), share);
                self.count_attempt(id, &job.line, u64::saturating_sub);
            }
            HotStage::Held => drop(self.paused.remove(&id)),
            HotStage::Delayed => drop(self.questions.remove(&id)),
            HotStage::Behind => {}
        }
        if let Some(node) = job.reserved {
            self.nodes.release(node);
        }
        self.services.remove_job(id, job.line.demand.code);
        self.timers.remove(job.due, id);
        self.fair_turns.remove(&id);
        self.teams.remove_job(id, job.line.demand.team);
        self.queues.release(job.line);
        self.dependents.remove(id);
        self.definitions.remove_run(id);
        self.quotas.remove(id);
        self.debounced.remove(id);
        self.unique.remove(id);
        self.receivers.remove(id);
        self.budgets.remove_job(id);
        let equals = self.equals.remove(id);
        self.settle_equals(equals);
        self.restarting.remove(&id);
        self.sessions.remove(&id);
        if let Some(requester) = self.steps.remove(id) {
            self.settle_steps(requester);
        }
        if let Some(key) = self.keys.remove(id) {
            self.settle_key(&key);
        }
    }

    /// Pauses or resumes a queue.
    pub(crate) fn pause_queue(&mut self, queue: QueueName<'_>, pause: Option<Pause>) {
        self.queues.change_entry(queue, |queue| queue.pause = pause);
        self.settle_queue(queue);
    }

    /// After all jobs are indexed: finds the queues that have reached their limit.
    pub(crate) fn settle_queues(&mut self) {
        let limited = self.queues.iter().filter(|(_, queue)| !queue.limits.is_empty());
        let limited: Vec<_> = limited.map(|(queue, _)| (queue.team, queue.name.to_owned())).collect();
        limited.iter().for_each(|(team, name)| self.settle_queue(QueueName { team: *team, name }));
    }

    /// Call after jobs of this queue have changed, because the number that run decides whether more may start.
    pub(crate) fn jobs_changed(&mut self, queue: QueueName<'_>) {
        if self.queues.are_limited() {
            self.settle_queue(queue);
        }
    }

    /// The same for the queue of this live job, task or array.
    pub(crate) fn live_job_changed(&mut self, id: JobId) {
        if self.queues.are_limited() {
            let line = self.line_of(id).expect("the job is live");
            let team = line.demand.team;
            let name = Arc::clone(&line.queue);
            self.settle_queue(QueueName { team, name: &name });
        }
    }

    /// Hides the lines of a queue from the planner, or shows them again, if that has changed. The cost depends on the
    /// number of lines, not of jobs.
    fn settle_queue(&mut self, queue: QueueName<'_>) {
        if self.queues.settle(queue) {
            self.choose_heads(queue);
        }
    }

    /// The queue of a live job, task or array.
    pub(crate) fn queue_of(&self, id: JobId) -> Option<QueueName<'_>> {
        self.line_of(id).map(QueueLine::queue_name)
    }

    /// The line of a live job, task or array.
    pub(crate) fn line_of(&self, id: JobId) -> Option<&QueueLine> {
        let of_array = || self.arrays.find(id.whole()).map(|array| &*array.line);
        if id.is_plain() { self.jobs.get(&id).map(|job| &*job.line) } else { of_array() }
    }

    /// R18: a stopping attempt keeps its slot until it has ended.
    fn holds_place(&self, record: &JobRecord) -> bool {
        !(record.stop_cause() == Some(StopCause::Cancel) && self.defect.is(Defect::SlotFreedAtCancel))
    }
}

impl HotStage {
    /// `None` for a job that is running or stopping.
    fn of_waiting(record: &JobRecord) -> Option<Self> {
        match &record.state {
            JobState::Queued { .. } if record.awaits_replacement() => Some(Self::Behind),
            JobState::Queued { .. } if record.paused.is_some() => Some(Self::Held),
            JobState::Queued { .. } if record.waits_for_turn() || record.awaits_cache() => Some(Self::Behind),
            JobState::Queued { .. } => Some(Self::Queued),
            JobState::Running(_) | JobState::Stopping { .. } => None,
            _ => Some(Self::Delayed),
        }
    }

    /// The record of a job that is running or stopping.
    pub(crate) fn record(&self) -> Option<&Arc<JobRecord>> {
        if let Self::Placed(record) = self { Some(record) } else { None }
    }
}

impl JobRecord {
    fn asks_a_person(&self) -> bool {
        matches!(self.state, JobState::Asked { .. }) && self.question().is_none_or(Question::is_for_people)
    }

    /// Where it runs.
    ///
    /// # Panics
    /// For a job that neither runs nor stops.
    pub(crate) const fn place(&self) -> &Placed {
        self.state.placed().expect("what is in this stage has a place")
    }
}
