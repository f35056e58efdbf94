//! What the leader proposes without being asked: assignments, due timers and schedules, the chain's assertion, retention (R7, R14, R24).
//!
//! At most one batch of each kind is in flight. The ledger's `plan` decides the placement, and apply checks it again.
//! This module does not send proposals. Level-triggered: each call looks at the ledger as it is, so a lost wake-up or
//! proposal costs one pause. Time is passed in.

use std::collections::BTreeMap;

use quorla_ledger::{
    audit::AuditCommand,
    cache::CacheCommand,
    command::{Assign, Command, DefinitionCommand},
    cost::CostCommand,
    defect::Defect,
    ids::{Fence, JobId, TeamId},
    kept_event::Topic,
    ledger::Ledger,
    limits::{EXPIRED_JOBS_MAX, EXPIRED_RECORDS_MAX, EXPIRED_TOKENS_MAX, TIMERS_FIRED_MAX},
    plan::{Plan, PlanCursor},
    promise::Promises,
    queues::QueueName,
    record::MetaRecord,
    reply::Reply,
    tables::Table,
    units::Millis,
    version::RETENTION_PROMISED,
};

use ages::{Ages, Sweep};
use eviction::{Eviction, Excess};
use permits::{Permits, Rated};
use retention::{History, Retention};
use schedules::Schedules;
pub use task::Task;

mod ages;
mod eviction;
mod permits;
pub mod retention;
mod schedules;
mod task;

/// Assignments of one round of planning.
const ASSIGNMENTS_MAX: usize = 256;
/// The pause after a plan that placed nothing. Planning is costly: it checks every node for each demand.
const FRUITLESS_PAUSE: Millis = Millis(50);
/// How long retention waits after a scan has found nothing to remove. A large surplus ends the pause early.
const RETENTION_PAUSE: Millis = Millis(5_000);

/// Runs that are advanced together.
const RUNS_ADVANCED_MAX: usize = 128;
/// Arrays whose tasks are looked up together.
const ARRAYS_LOOKED_UP_MAX: usize = 4;
/// Budgets whose waiting jobs are looked at together, and charges of ended jobs that are closed together.
const BUDGETS_RECHECKED_MAX: usize = 8;
/// Deliveries of the cluster's events that are proposed together.
const EVENT_DELIVERIES_MAX: usize = 8;
/// Topics whose waiting steps are looked at together.
const TOPICS_WOKEN_MAX: usize = 16;
const EXPIRIES: [Task; 10] = [
    Task::ExpireJobs,
    Task::ExpireRequests,
    Task::ExpireEvents,
    Task::ExpireArrays,
    Task::ExpireDeliveries,
    Task::ExpireAudit,
    Task::ExpireCache,
    Task::ExpireCosts,
    Task::SweepTeams,
    Task::ExpireKeptEvents,
];

/// A command to propose; its outcome, whichever it is, is told to [`Planner::settled`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// What it is about.
    pub ticket: Ticket,
    /// The command.
    pub command: Command,
}

/// What a proposal is about, to be given back with its outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ticket {
    /// Its kind.
    pub task: Task,
    /// The queue whose permit it takes, if that has a rate.
    pub rated: Option<Rated>,
}

impl Proposal {
    const fn new(task: Task, command: Command) -> Self {
        Self { ticket: Ticket { task, rated: None }, command }
    }
}

/// Decides which assignments, timers and clean-ups the leader proposes. One per leadership.
#[derive(Debug)]
pub struct Planner {
    retention: Retention,
    /// The number of proposals in flight.
    outstanding: BTreeMap<Task, usize>,
    plan_again_at: Millis,
    /// Where the last scan of the queued jobs stopped without placing any.
    plan_from: Option<PlanCursor>,
    permits: Permits,
    schedules: Schedules,
    /// When to scan again, for each kind of history that had nothing to remove.
    retain_again_at: BTreeMap<Task, Millis>,
    asserted_upto: u64,
    /// A removed team that is still to be swept.
    removed: Option<TeamId>,
    /// The shortest retention of a queue or definition.
    own_retention_min: Option<Millis>,
    /// The sweeps through ended jobs and ended arrays.
    sweeps: BTreeMap<Task, Sweep>,
    /// A copy of the ledger's note.
    promises: Promises,
    /// The searches for ended jobs and ended arrays without a promise.
    evictions: BTreeMap<Task, Eviction>,
    /// The last topic whose waiting steps were looked at.
    woken_upto: Option<Topic>,
    defect: Defect,
}

impl Planner {
    /// A planner that has proposed nothing.
    pub fn new(retention: Retention, defect: Defect) -> Self {
        Self {
            retention,
            outstanding: BTreeMap::new(),
            plan_again_at: Millis(0),
            plan_from: None,
            permits: Permits::new(defect),
            schedules: Schedules::default(),
            retain_again_at: BTreeMap::new(),
            asserted_upto: 0,
            removed: None,
            own_retention_min: None,
            sweeps: BTreeMap::new(),
            promises: Promises::default(),
            evictions: BTreeMap::new(),
            woken_upto: None,
            defect,
        }
    }

    /// The proposals that the ledger's current state calls for. Called after a wake-up and on every tick. `now` is
    /// ledger time, and `boot` is the boot clock, which never jumps.
    pub fn plan(&mut self, ledger: &Ledger, now: Millis, boot: Millis) -> Vec<Proposal> {
        let mut proposals = Vec::new();
        if self.is_idle(Task::FireTimers) && ledger.next_due().is_some_and(|due| due <= now) {
            let command = Command::FireTimers { upto: now, max: TIMERS_FIRED_MAX };
            proposals.push(Proposal::new(Task::FireTimers, command));
        }
        if self.is_idle(Task::StopTasks)
            && let Some(array) = ledger.array_to_stop()
        {
            proposals.push(Proposal::new(Task::StopTasks, Command::StopTasks { array }));
        }
        if self.is_idle(Task::StopSteps)
            && let Some(requester) = ledger.job_to_stop_steps_of()
        {
            proposals.push(Proposal::new(Task::StopSteps, Command::StopSteps { requester }));
        }
        if self.is_idle(Task::StopDrained)
            && let Some(node) = ledger.node_to_clear(now)
        {
            proposals.push(Proposal::new(Task::StopDrained, Command::StopDrained { node }));
        }
        if self.is_idle(Task::ExpireUploads)
            && let Some(upload) = ledger.upload_to_expire(now)
        {
            proposals.push(Proposal::new(Task::ExpireUploads, Command::ExpireUpload { upload }));
        }
        if self.is_idle(Task::ExpireRevocations) {
            let keys = ledger.trust().overdue(now, EXPIRED_RECORDS_MAX);
            let command = (!keys.is_empty()).then_some(Command::ExpireRevocations { keys });
            proposals.extend(command.map(|command| Proposal::new(Task::ExpireRevocations, command)));
        }
        if self.is_idle(Task::ExpireTokens) {
            let tokens = ledger.tokens_to_expire(now, EXPIRED_TOKENS_MAX);
            let command = (!tokens.is_empty()).then_some(Command::ExpireTokens { tokens });
            proposals.extend(command.map(|command| Proposal::new(Task::ExpireTokens, command)));
        }
        if self.is_idle(Task::FireSchedules) {
            self.schedules.select(ledger, now);
        }
        if self.is_idle(Task::AdvanceRuns) {
            let advance = |run| Proposal::new(Task::AdvanceRuns, DefinitionCommand::AdvanceRun { run }.into());
            proposals.extend(ledger.due_runs(now).take(RUNS_ADVANCED_MAX).map(advance));
        }
        if self.is_idle(Task::DeliverClusterEvents) {
            let deliver = |_| Proposal::new(Task::DeliverClusterEvents, DefinitionCommand::DeliverClusterEvents.into());
            proposals.extend((0..ledger.cluster_event_pages().min(EVENT_DELIVERIES_MAX)).map(deliver));
        }
        if self.is_idle(Task::LookUpTasks) {
            let look_up = |array| Proposal::new(Task::LookUpTasks, Command::Cache(CacheCommand::LookUpTasks { array }));
            proposals.extend(ledger.arrays_to_look_up().take(ARRAYS_LOOKED_UP_MAX).map(look_up));
        }
        if self.is_idle(Task::ResumeForBudgets) {
            let budgets = ledger.budgets_to_recheck().take(BUDGETS_RECHECKED_MAX).cloned();
            proposals.extend(budgets.map(|id| Proposal::new(Task::ResumeForBudgets, CostCommand::Resume(id).into())));
            let refunds = ledger.lost_refunds().take(BUDGETS_RECHECKED_MAX);
            proposals.extend(refunds.map(|refund| Proposal::new(Task::ResumeForBudgets, refund.into())));
        }
        proposals.extend(self.passes_over_receivers(ledger));
        proposals.extend(self.assignments(ledger, boot));
        proposals.extend(self.assertion(ledger.meta()));
        self.removed = ledger.trust().teams().removed().next();
        self.own_retention_min = ledger.own_retention_min();
        if self.promises != *ledger.promises() {
            self.promises.clone_from(ledger.promises());
        }
        self.end_retention_pauses(ledger.meta());
        self.sent(proposals)
    }

    /// Whether [`Self::plan`] stopped early to limit how long it holds the ledger, and should be called again at once.
    pub const fn goes_on(&self) -> bool {
        self.plan_from.is_some()
    }

    /// Whether [`Self::plan`] has found schedules for [`Self::fire_schedules`].
    pub const fn schedules_are_due(&self) -> bool {
        self.schedules.are_due()
    }

    /// The commands for those schedules. `history` is a view at least as new as the ledger in which they were found.
    pub fn fire_schedules(&mut self, history: &dyn History, now: Millis) -> Vec<Proposal> {
        let commands = self.schedules.commands(history, now);
        self.sent(commands.into_iter().map(|command| Proposal::new(Task::FireSchedules, command)).collect())
    }

    /// Whether [`Self::retain`] would look at some history now.
    pub fn retention_is_due(&self, now: Millis) -> bool {
        EXPIRIES.iter().any(|task| self.expiry_is_due(*task, now))
    }

    /// The proposals that remove old records, oldest first. `history` is a view at least as new as `meta`. Each kind of
    /// record proceeds independently, so a backlog of one does not delay the others.
    pub fn retain(&mut self, meta: &MetaRecord, history: &dyn History, now: Millis) -> Vec<Proposal> {
        let mut proposals = Vec::new();
        for task in EXPIRIES {
            if !self.expiry_is_due(task, now) {
                continue;
            }
            let commands = self.expiries(task, meta, history, now);
            if commands.is_empty() {
                let sweeps_at = self.sweeps.get(&task).and_then(Sweep::continues_at);
                let searches_at = self.evictions.get(&task).and_then(Eviction::continues_at);
                self.retain_again_at.insert(task, searches_at.or(sweeps_at).unwrap_or(now.after(RETENTION_PAUSE)));
            }
            proposals.extend(commands.into_iter().map(|command| Proposal::new(task, command)));
        }
        self.sent(proposals)
    }

    /// Notes that a proposal was answered, refused or lost. The next plan sees what is still needed.
    pub fn settled(&mut self, Ticket { task, rated }: &Ticket, reply: Option<&Reply>) {
        if let Some(rated) = rated {
            let attempt = if let Some(Reply::Assigned(attempt)) = reply { Some(*attempt) } else { None };
            self.permits.answered(rated, attempt);
        }
        if let Some(left) = self.outstanding.get_mut(task) {
            *left -= 1;
            if *left == 0 {
                self.outstanding.remove(task);
            }
        }
    }

    /// Nodes have reported the start of these attempts.
    pub fn started(&mut self, fences: &[Fence], ledger: &Ledger, boot: Millis) {
        self.permits.started(fences, ledger, boot);
    }

    /// When more jobs of a queue with a rate may start, by the boot clock.
    pub fn wakes_at(&self) -> Option<Millis> {
        self.permits.next_free_at()
    }

    /// Topics take turns, so that those with endless events don't keep the others waiting.
    fn passes_over_receivers(&mut self, ledger: &Ledger) -> Vec<Proposal> {
        if !self.is_idle(Task::WakeReceivers) {
            return Vec::new();
        }
        let topics: Vec<Topic> =
            ledger.topics_to_wake(self.woken_upto.as_ref()).take(TOPICS_WOKEN_MAX).cloned().collect();
        self.woken_upto = topics.last().cloned();
        let wake = |topic| Proposal::new(Task::WakeReceivers, DefinitionCommand::WakeReceivers(topic).into());
        topics.into_iter().map(wake).collect()
    }

    fn assignments(&mut self, ledger: &Ledger, boot: Millis) -> Vec<Proposal> {
        self.permits.observe(ledger, boot);
        let pauses = boot < self.plan_again_at && !self.goes_on();
        if pauses || !self.is_idle(Task::Assign) || !ledger.has_lines() {
            self.plan_from = None;
            return Vec::new();
        }
        let permits = &self.permits;
        let left = |queue: QueueName<'_>, rate| permits.left(&queue.into(), rate);
        let Plan { assignments, next } = ledger.plan_some(ASSIGNMENTS_MAX, self.plan_from.take(), &left);
        self.plan_from = next;
        if assignments.is_empty() && next.is_none() {
            let pause = boot.after(FRUITLESS_PAUSE);
            self.plan_again_at = self.wakes_at().map_or(pause, |free_at| pause.min(free_at));
        }
        assignments.into_iter().map(|assign| self.assignment(assign, ledger)).collect()
    }

    fn assignment(&mut self, assign: Assign, ledger: &Ledger) -> Proposal {
        let queue = ledger.queue_of(assign.job);
        let rated = queue
            .and_then(|queue| Some(Rated { queue: queue.into(), rate: ledger.queue_rate(queue.team, queue.name)? }));
        if let Some(rated) = &rated {
            self.permits.propose(&rated.queue);
        }
        Proposal { ticket: Ticket { task: Task::Assign, rated }, command: Command::Assign(assign) }
    }

    /// Each kept link of the chain is compared once per leadership.
    fn assertion(&mut self, meta: &MetaRecord) -> Option<Proposal> {
        let (index, hash) = meta.kept_link;
        if index <= self.asserted_upto || !self.is_idle(Task::AssertHash) {
            return None;
        }
        self.asserted_upto = index;
        Some(Proposal::new(Task::AssertHash, Command::AssertHash { index, hash }))
    }

    /// The commands that remove what is oldest of one kind. For jobs and requests, several go at once; each has its own
    /// records, and the horizon of requests only moves forward, so their order does not matter.
    fn expiries(&mut self, task: Task, meta: &MetaRecord, history: &dyn History, now: Millis) -> Vec<Command> {
        let retention = self.retention.beside(&self.promises);
        match task {
            Task::ExpireJobs => {
                let ages = Ages::new(self, history, now);
                let evicted = self.evict(task, retention.excess_of_jobs(meta), meta, history, now);
                let mut jobs = evicted.unwrap_or_else(|| retention.jobs(meta, history, ages.all_before()));
                let sweep = self.sweeps.entry(task).or_default();
                let mut swept = sweep.next(&ages, history, Table::EndedAt, retention::ROUND_JOBS_MAX);
                swept.retain(|job| !jobs.contains(job));
                jobs.extend(swept);
                let each = jobs.chunks(EXPIRED_JOBS_MAX);
                each.map(|jobs| Command::ExpireJobs { jobs: jobs.to_vec() }).collect()
            }
            Task::ExpireRequests => {
                let requests = retention.requests(meta, history, now);
                let each = requests.chunks(EXPIRED_RECORDS_MAX);
                each.map(|requests| Command::ExpireRequests { requests: requests.to_vec() }).collect()
            }
            Task::ExpireEvents => {
                let pages = retention.event_pages(meta, history, now);
                if pages.is_empty() { Vec::new() } else { vec![Command::ExpireEvents { pages }] }
            }
            Task::ExpireArrays => {
                let ages = Ages::new(self, history, now);
                let evicted = self.evict(task, retention.excess_of_arrays(meta), meta, history, now);
                let oldest =
                    evicted.map_or_else(|| retention.array(meta, history, ages.all_before()), |mut it| it.pop());
                let sweep = self.sweeps.entry(task).or_default();
                let swept = || sweep.next(&ages, history, Table::ArrayEndedAt, 1).pop();
                oldest.or_else(swept).map(|array| Command::ExpireArray { array }).into_iter().collect()
            }
            Task::ExpireDeliveries => {
                let deliveries = retention::deliveries(history, now);
                let command = (!deliveries.is_empty()).then_some(DefinitionCommand::ExpireDeliveries { deliveries });
                command.into_iter().map(Command::from).collect()
            }
            Task::ExpireAudit => {
                let last = retention.audit_rows(history, now);
                last.map(|last| AuditCommand::Expire { last }.into()).into_iter().collect()
            }
            Task::ExpireCache => {
                let entries = retention::cached(meta, history, now);
                if entries.is_empty() { Vec::new() } else { vec![Command::Cache(CacheCommand::Expire(entries))] }
            }
            Task::ExpireCosts => {
                let sums = retention::cost_sums(history, now);
                if sums.is_empty() { Vec::new() } else { vec![CostCommand::ExpireSums(sums).into()] }
            }
            Task::ExpireKeptEvents => retention.kept_events(history, now),
            Task::SweepTeams => self.removed.iter().map(|team| retention::sweep(history, *team)).collect(),
            Task::FireSchedules | Task::AdvanceRuns | Task::DeliverClusterEvents => Vec::new(),
            Task::Assign | Task::FireTimers | Task::AssertHash | Task::ResumeForBudgets => Vec::new(),
            Task::StopTasks | Task::StopSteps | Task::ExpireUploads | Task::StopDrained => Vec::new(),
            Task::ExpireRevocations | Task::ExpireTokens | Task::LookUpTasks | Task::WakeReceivers => Vec::new(),
        }
    }

    /// R167: the jobs or arrays without a promise that make up an excess. `None` if there are no promises, so that the oldest go.
    fn evict(
        &mut self,
        task: Task,
        excess: Excess,
        meta: &MetaRecord,
        history: &dyn History,
        now: Millis,
    ) -> Option<Vec<JobId>> {
        if self.own_retention_min.is_none() || meta.command_version < RETENTION_PROMISED {
            self.evictions.clear();
            return None;
        }
        Some(self.evictions.entry(task).or_default().next(history, &self.promises, excess, now))
    }

    /// Resumes the tasks that have a large surplus. [`Self::retention_is_due`] can't see that itself, because it has no ledger.
    fn end_retention_pauses(&mut self, meta: &MetaRecord) {
        let sweep = self.removed.map(|_| Task::SweepTeams);
        self.retention
            .beside(&self.promises)
            .far_behind(meta)
            .chain(sweep)
            .for_each(|task| _ = self.retain_again_at.remove(&task));
    }

    fn expiry_is_due(&self, task: Task, now: Millis) -> bool {
        self.is_idle(task) && self.retain_again_at.get(&task).is_none_or(|again_at| *again_at <= now)
    }

    /// Whether no proposal of this kind is in flight.
    pub fn is_idle(&self, task: Task) -> bool {
        !self.outstanding.contains_key(&task)
    }

    fn sent(&mut self, proposals: Vec<Proposal>) -> Vec<Proposal> {
        for proposal in &proposals {
            *self.outstanding.entry(proposal.ticket.task).or_default() += 1;
        }
        proposals
    }
}

#[cfg(test)]
mod tests;
