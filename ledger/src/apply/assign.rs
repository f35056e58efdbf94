//! Assigns queued jobs to nodes. `Assign`, the fast path and the refill all end here.

use std::cell::LazyCell;

use crate::{
    apply::{Outcome, transaction::Transaction},
    command::Assign,
    defect::Defect,
    event::Event,
    hot::{HotStage, fair::FairSelector, queue::LineHead},
    ids::{Fence, JobId, NodeId},
    ledger::Records,
    limits::{ATTEMPTS_KEPT_MAX, HEADS_SCANNED_MAX, LINES_TURNED_MAX, OVERTAKINGS_MAX, RESERVATIONS_MAX},
    outcome::StopCause,
    place::{Candidate, PlacementRequest, place, reserve},
    queues::QueueName,
    record::{AttemptRecord, Course, JobRecord, JobState, Placed},
    reply::{Assigned, Refusal, Reply},
    spec::Demand,
    tables,
    team::{FairTurn, TeamTally},
    units::Bytes,
    version::SHARES_BY_RESOURCE,
};

impl<R: Records> Transaction<'_, R> {
    /// The planner decided on an older view: everything is checked again.
    pub(crate) fn assign(&mut self, assign: &Assign) -> Outcome {
        if !assign.job.is_plain() {
            return self.assign_task(assign);
        }
        let record = self.live_job(assign.job).ok_or(Refusal::JobIsUnknown)?;
        let is_queued = self.hot().jobs.get(&assign.job).is_some_and(|job| job.stage == HotStage::Queued);
        if !is_queued || !self.limits_allow(assign.job) {
            return Err(Refusal::JobIsNotQueued);
        }
        self.check_place(assign, &record.placement_request())?;
        Ok(self.start_as_planned(record, assign.node))
    }

    /// A job that asks a person instead has changed, but the planner learns only that it has not started.
    pub(super) fn start_as_planned(&mut self, record: JobRecord, node: NodeId) -> Reply {
        self.start_or_ask(record, node).map_or(Reply::Refused(Refusal::JobIsNotQueued), Reply::Assigned)
    }

    pub(crate) fn check_place(&self, assign: &Assign, request: &PlacementRequest<'_>) -> Result<(), Refusal> {
        let place = self.hot().place(assign.node).ok_or(Refusal::NodeIsUnknown)?;
        // Workers run only calls of functions, and nodes run only other jobs.
        if !place.is_for(request.demand) {
            return Err(Refusal::NodeIsUnknown);
        }
        if place.record.epoch != assign.epoch {
            return Err(Refusal::EpochIsStale);
        }
        if !self.hot().fits_quota(request.demand) {
            return Err(Refusal::JobIsNotQueued);
        }
        place.reject(request).map_or(Ok(()), |rejection| Err(Refusal::NodeRejects(rejection)))
    }

    /// Fills a freed slot of a node with the most urgent job that fits. Jobs of queues with a rate are left to the
    /// planner.
    pub(crate) fn refill(&mut self, node: NodeId) -> Option<Assigned> {
        self.load_starts();
        let order = self.meta().order;
        let job = self.next_for(&self.hot().place(node)?, order)?;
        let record = if job.is_array() { Some(self.take_task(job)) } else { self.live_job(job) };
        self.start_or_ask(record.expect("R5: queued jobs live"), node)
    }

    fn next_for(&self, place: &Candidate<'_>, order: u64) -> Option<JobId> {
        let hot = self.hot();
        let takes = |request: &PlacementRequest<'_>| {
            place.takes(request) && (hot.fits_quota(request.demand) || hot.defect.is(Defect::RefillIgnoresQuota))
        };
        // For a team's worker, other teams' lines must not use up the number of lines that are scanned.
        let teams = if place.record.team.is_default() { hot.teams_due() } else { [place.record.team].into() };
        let fits = |head: &LineHead<'_>| takes(&head.placement_request());
        let head = if !hot.replays_before(SHARES_BY_RESOURCE) && teams.len() > 1 {
            let heads =
                teams.into_iter().filter_map(|team| hot.queue.heads_of(team).take(HEADS_SCANNED_MAX).find(fits));
            heads.min_by_key(|head| (!hot.defect.is(Defect::SharesIgnored)).then(|| hot.rank_for(head.demand)))?
        } else {
            teams.into_iter().flat_map(|team| hot.queue.heads_of(team)).take(HEADS_SCANNED_MAX).find(fits)?
        };
        if self.has_rate(head.queue) {
            return None;
        }
        let keeps_place = place.reserved.is_some_and(|(_, job)| job == head.job());
        let fair = hot.queues.fair(head.queue).filter(|_| !keeps_place && !hot.defect.is(Defect::RefillIgnoresTurns));
        let due = fair.and_then(|fair| {
            FairSelector::new(hot, fair, order).take(|request| takes(request).then_some(place.record.id))
        });
        Some(due.map_or(head.job(), |(request, _)| request.job))
    }

    /// Picks a node for a new job, unless a job that waits ahead of it could use that node (R19).
    pub(super) fn fast_path(&self, request: &PlacementRequest<'_>) -> Option<NodeId> {
        let hot = self.hot();
        let node = place(request, hot.places()).filter(|_| hot.fits_quota(request.demand))?;
        let candidate = hot.place(node).expect("a place is on a node");
        let (others, own) = hot.heads_before(request);
        let mut ahead = others.chain(own);
        let wants_it = |head: LineHead<'_>| candidate.takes(&head.placement_request()) && hot.fits_quota(head.demand);
        let is_wanted = ahead.by_ref().take(HEADS_SCANNED_MAX).any(wants_it);
        (!is_wanted && ahead.next().is_none()).then_some(node)
    }

    /// Starts an attempt on a node that has room, with a fence higher than all earlier ones (I4).
    pub(crate) fn start_on(&mut self, mut record: JobRecord, node: NodeId) -> Assigned {
        self.load_starts();
        self.give_late_defaults(&mut record);
        self.win_among_equals(&mut record);
        let request = record.placement_request();
        let [other, own] = self.overtaken_by(&request, record.queue_name(), node);
        let passed = self.passed_in_shared_queue(&record).filter(|job| Some(*job) != own);
        self.count_turn_of_team(&record.demand);
        let epoch = self.hot().nodes.by_id(node).expect("a place is on a node").record.epoch;
        let meta = self.meta();
        meta.fence_sequence += 1;
        let fence = Fence::new(meta.generation, meta.fence_sequence);
        let placed = Placed { fence, node, epoch, at: self.now() };
        record.reserved = None;
        self.choose_workspace_version(&mut record);
        record.attempts_made += 1;
        let resumes = record.attempts.last().is_some_and(|last| self.has_waited(last));
        record.attempts.push(AttemptRecord {
            number: record.attempts_made,
            placed,
            course: Course::Open,
            progress: None,
            resumes,
            budget_met: None,
        });
        self.forget_first_attempt(&mut record);
        record.state = JobState::Running(placed);
        let job = record.id;
        let runs_forever = record.runs_forever();
        self.save_job(record);
        if runs_forever {
            self.release_if_useless(node);
        }
        self.emit(Event::AttemptAssigned { job, fence, node });
        let queue = self.hot().queue_of(job).expect("a job that has just started is live");
        if self.hot().queues.is_held(queue) {
            // It has reached its limit.
            let team = queue.team;
            let name = queue.name.to_owned();
            self.release_reservations_of(QueueName { team, name: &name });
        }
        self.count_turn_of_group(job);
        [other, own, passed].into_iter().flatten().for_each(|overtaken| self.overtake(overtaken));
        self.count_start(job);
        Assigned { job, node, fence }
    }

    /// Releases the reservation of a node that can no longer get room, so that its job can reserve another one.
    fn release_if_useless(&mut self, node: NodeId) {
        let hot = self.hot();
        let line = hot.nodes.by_id(node).and_then(|node| hot.line_of(node.reserved?.1));
        if line.is_some_and(|line| !hot.can_make_room(node, &line.demand)) {
            self.release_reservation(node);
        }
    }

    /// Whether the attempt ended so that its job could wait, and the node or worker that has its output still exists.
    fn has_waited(&self, attempt: &AttemptRecord) -> bool {
        let is_there = || {
            let place = self.hot().nodes.by_id(attempt.placed.node);
            place.is_some_and(|place| place.record.up && place.record.epoch == attempt.placed.epoch)
        };
        matches!(attempt.course, Course::Ended { stopped: Some(StopCause::Wait), .. }) && is_there()
    }

    /// Whether only the planner starts jobs of this queue (R50).
    pub(crate) fn has_rate(&self, queue: QueueName<'_>) -> bool {
        self.hot().queues.rate_of(queue).is_some()
    }

    fn forget_first_attempt(&mut self, record: &mut JobRecord) {
        if record.attempts.len() > ATTEMPTS_KEPT_MAX {
            let first = record.attempts.remove(0);
            let tails = tables::tails(record.id, first.placed.fence);
            if let Some(bytes) = self.read_bytes(&tails) {
                let size = Bytes::of(&bytes);
                record.kept_bytes.0 -= size.0;
                self.meta().live_bytes.0 -= size.0;
                self.uncount_tails(record.id, size);
                self.delete(tails);
            }
        }
    }

    /// The most urgent job ahead of this one that could run on some node, or on a worker if this one runs on a worker.
    /// Considers the job's own team, and the teams that are ahead of it or below their share.
    fn overtaken_by(&self, request: &PlacementRequest<'_>, queue: QueueName<'_>, node: NodeId) -> [Option<JobId>; 2] {
        let hot = self.hot();
        let calls = request.demand.calls_function();
        // No node is reserved for a job that may be waiting for the rate of its queue, or for the end of a suspect.
        let is_rival = |head: &LineHead<'_>| {
            let waits = self.has_rate(head.queue) || hot.is_suspect(&head.placement_request());
            head.demand.calls_function() == calls && !waits && self.could_reserve(head.demand)
        };
        // In a shared queue, a job takes the slot on behalf of a head of that queue, so it does not overtake that head.
        let stands_for = |head: &LineHead<'_>| {
            let is_shared = head.queue == queue && hot.queues.fair(queue).is_some();
            head.job() == request.job
                || is_shared && hot.place(node).is_some_and(|place| place.takes(&head.placement_request()))
        };
        let shares = LazyCell::new(|| hot.active_shares());
        let is_due = |head: &LineHead<'_>| {
            hot.is_below_share(head.demand, *shares) && hot.entitled_job(head.demand.team).is_none()
        };
        let others = hot.heads_of_others(request.demand);
        let others = others.filter(|(head, is_ahead)| *is_ahead || is_due(head)).map(|(head, _)| head);
        let has_node = |job: JobId| hot.nodes.reserving().any(|(_, kept)| kept == job);
        let other = others.take(HEADS_SCANNED_MAX).find(|head| is_rival(head) && !has_node(head.job()));
        let own = hot.queue.heads_of(request.demand.team).take_while(|head| head.rank < request.rank);
        let own = own.take_while(|head| !stands_for(head)).take(HEADS_SCANNED_MAX).find(is_rival);
        [other, own].map(|head| head.map(|head| head.job()))
    }

    /// The job whose turn it is in the shared queue of this one, if that has no room and is passed.
    fn passed_in_shared_queue(&self, record: &JobRecord) -> Option<JobId> {
        let hot = self.hot();
        let queue = record.queue_name();
        let fair =
            hot.queues.fair(queue).filter(|_| !hot.replays_before(SHARES_BY_RESOURCE) && !self.has_rate(queue))?;
        let (job, demand) = fair.next_turn(|demand| self.could_reserve(demand))?;
        let is_passed = *demand != record.demand && !hot.places().any(|place| place.is_free_for(demand));
        is_passed.then_some(job)
    }

    /// Whether a reservation would get such a job started.
    fn could_reserve(&self, demand: &Demand) -> bool {
        self.hot().fits_quota(demand) && self.hot().places().any(|place| place.is_worth_reserving(demand))
    }

    /// Moves a team back among those with the same load. A cluster without teams stores nothing.
    fn count_turn_of_team(&mut self, demand: &Demand) {
        if self.hot().trust.teams().are_used() && !demand.calls_function() {
            let mut account = self.hot().account(demand.team);
            account.start(demand, &mut self.hot().teams.clock());
            let tally = self.hot().teams.tally(demand.team);
            let turn_ends = if self.replays_before(SHARES_BY_RESOURCE) { tally.turn_ends } else { account.turn_ends };
            self.save_tally(TeamTally { turn: account.turn, turn_ends, ..tally });
        }
    }

    /// In a shared queue, sends the group of a job that has just started to the back.
    fn count_turn_of_group(&mut self, started: JobId) {
        let hot = self.hot();
        let Some(fair) = hot.queues.are_limited().then(|| hot.queues.fair(hot.queue_of(started)?)).flatten() else {
            return;
        };
        let group = hot.fair_turn_of(started).group;
        let firsts: Vec<JobId> = fair.firsts(group).take(LINES_TURNED_MAX).collect();
        self.meta().order += 1;
        let turn = Some(FairTurn { group, turn: self.meta().order });
        for job in firsts {
            if job.is_array() {
                self.change_array(job, |progress| progress.fair = turn);
            } else {
                let mut record = self.live_job(job).expect("R5: queued jobs live");
                record.set_fair_turn(turn);
                self.save_job(record);
            }
        }
    }

    /// Picks a node to reserve for this demand, unless the limit on reservations is reached.
    pub(crate) fn node_to_reserve(&self, demand: &Demand) -> Option<NodeId> {
        let kept = self.hot().nodes.reserving().count();
        if kept < RESERVATIONS_MAX { reserve(demand, self.hot().places()) } else { None }
    }

    /// Counts one overtaking. After [`OVERTAKINGS_MAX`], reserves a node for the job if one is available.
    fn overtake(&mut self, job: JobId) {
        if job.is_array() {
            return self.overtake_array(job);
        }
        let mut record = self.live_job(job).expect("R5: queued jobs live");
        if record.reserved.is_some() {
            return;
        }
        let counted = record.overtaken < OVERTAKINGS_MAX;
        record.overtaken = (record.overtaken + 1).min(OVERTAKINGS_MAX);
        if record.overtaken == OVERTAKINGS_MAX {
            record.reserved = self.node_to_reserve(&record.demand);
        }
        if let Some(node) = record.reserved {
            self.emit(Event::NodeReserved { job, node });
        }
        if counted || record.reserved.is_some() {
            self.save_job(record);
        }
    }
}
