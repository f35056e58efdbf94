//! Accepts arrays: new ones, retries of ended ones, and steps of runs. `array_end.rs` ends them.

use quorla_api::check_items_stay_text;

use crate::{
    apply::{
        Outcome,
        job::check_kind,
        promise::NewWork,
        request::{self, DedupResult, OwnRequest},
        retry::Repetition,
        transaction::Transaction,
        unique::check_not_unique,
    },
    array::{self, ArrayProgress, ArrayRecord, ArrayState, StoredArray, TaskCounts, TaskPage},
    codec,
    command::{Request, SubmitArray, Tasks},
    event::Event,
    hot::quotas::LiveUsage,
    ids::JobId,
    ledger::Records,
    limits::{ITEMS_PER_BLOCK, Limit},
    record::Stored,
    reply::{Refusal, Reply},
    run::StepTasks,
    spec::{
        JobSpec,
        check::{SpecFault, within},
    },
    tables,
    units::{Bytes, Millis},
    version::KEEPS_RETRIED_ARRAYS,
};

/// The parameters of a new array.
struct NewArray<'a> {
    request: &'a Request,
    digest: request::Digest,
    spec: JobSpec,
    seed: u64,
    retry_of: Option<JobId>,
    first: u32,
    last: u32,
    tasks: u32,
    running_max: Option<u32>,
    items_of: Option<JobId>,
    item_bytes_max: u32,
    /// Bytes of the items that the array takes over. They are already counted as live.
    item_bytes: Bytes,
    holed: bool,
}

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn submit_array(&mut self, submit: &SubmitArray) -> Outcome {
        check(submit)?;
        let SubmitArray { request, spec, tasks, running_max, seed } = submit;
        let digest = request::digest("array", &codec::encode(&(spec.as_digested(), tasks, running_max)));
        if let DedupResult::Repeated(reply) = self.admit(request, &digest)? {
            self.give_up_upload(request);
            return Ok(reply);
        }
        self.check_after(spec)?;
        self.check_tasks_may_restart(spec)?;
        let (first, last, upload) = match tasks {
            Tasks::Range { first, last } => (*first, *last, None),
            Tasks::Items { count, digest } => (0, count - 1, Some(self.complete_upload(request, *count, digest)?)),
        };
        let item_bytes_max = upload.as_ref().map_or_else(|| digits(last), |upload| upload.item_bytes_max);
        check_widest(spec, item_bytes_max).map_err(Refusal::SpecIsInvalid)?;
        // R168
        check_items_stay_text(&spec.program.command, upload.as_ref().and_then(|upload| upload.special_item))
            .map_err(|error| Refusal::SpecIsInvalid(SpecFault::Invalid(error.message)))?;
        let new = NewArray {
            request,
            digest,
            spec: spec.clone(),
            seed: *seed,
            retry_of: None,
            first,
            last,
            tasks: last - first + 1,
            running_max: *running_max,
            items_of: upload.as_ref().map(|upload| upload.id),
            item_bytes_max,
            item_bytes: upload.as_ref().map_or(Bytes(0), |upload| upload.bytes),
            holed: false,
        };
        let reply = self.accept_array(new)?;
        if let Some(upload) = upload {
            self.delete(tables::upload(upload.id));
            self.hot_mut().arrays.remove_upload(upload.id);
        }
        Ok(reply)
    }

    /// Accepts a new array with the unsuccessful tasks of an ended array.
    pub(super) fn retry_array(&mut self, again: Repetition<'_>) -> Outcome {
        let Repetition { request, digest, of, spec, seed, .. } = again;
        let StoredArray { record, progress } = self.stored_array(of).ok_or(Refusal::JobIsUnknown)?;
        let tasks = progress.counts.unsucceeded();
        if tasks == 0 {
            return Err(Refusal::NothingToRetry);
        }
        check_widest(&spec, record.item_bytes_max).map_err(Refusal::SpecIsInvalid)?;
        let ArrayRecord { first, last, running_max, items_of, item_bytes_max, .. } = record;
        let reply = self.accept_array(NewArray {
            request,
            digest,
            spec,
            seed,
            retry_of: Some(of),
            first,
            last,
            tasks,
            running_max,
            items_of,
            item_bytes_max,
            item_bytes: Bytes(0),
            holed: true,
        })?;
        for page in record.pages() {
            let holes = self.holes_of_retry(&record, &progress, page);
            self.put(tables::holes(request.id, page), holes);
        }
        if let Some(owner) = items_of {
            self.lend_items(owner, |borrowers| borrowers + 1);
        }
        Ok(reply)
    }

    /// Accepts the array of a step. Without items, its tasks get their indices.
    pub(super) fn accept_tasks(
        &mut self,
        own: &OwnRequest,
        spec: JobSpec,
        tasks: StepTasks,
        items: &[String],
    ) -> Outcome {
        let StepTasks { first, last, running_max } = tasks;
        let id = own.request.id;
        let blocks = (0..).zip(items.chunks(usize::try_from(ITEMS_PER_BLOCK).expect("a block fits memory")));
        let item_bytes = Bytes(blocks.clone().map(|(block, items)| self.put(tables::items(id, block), items).0).sum());
        self.meta().live_bytes.0 += item_bytes.0;
        let accepted = self.accept_array(NewArray {
            request: &own.request,
            digest: own.digest,
            spec,
            seed: own.seed,
            retry_of: None,
            first,
            last,
            tasks: last - first + 1,
            running_max,
            items_of: (!items.is_empty()).then_some(id),
            item_bytes_max: widest_item(last, items),
            item_bytes,
            holed: false,
        });
        if accepted.is_err() {
            blocks.for_each(|(block, _)| self.delete(tables::items(id, block)));
            self.meta().live_bytes.0 -= item_bytes.0;
        }
        accepted
    }

    fn accept_array(&mut self, mut new: NewArray<'_>) -> Outcome {
        new.spec.demand.team = new.request.team;
        self.give_defaults_to_tasks(&mut new.spec);
        self.follow_team_rules(&mut new.spec)?;
        // The checks use the size before file sets are pinned, which is the size that callers know.
        let unpinned = Bytes::of(&codec::encode(&Stored::V1(&new.spec)));
        self.pin_files(&mut new.spec);
        let NewArray { request, spec, .. } = &new;
        let id = request.id;
        let now = self.now();
        let bytes = codec::encode(&Stored::V1(spec));
        let size = Bytes::of(&bytes);
        self.check_room(id, spec, unpinned, spec.is_step_of_run())?;
        let added = LiveUsage { jobs: new.tasks.into(), bytes: unpinned.0 };
        self.check_room_of_team(request.team, added, spec.is_step_of_run())?;
        self.check_quota(request.principal, added, spec.is_step_of_run())?;
        self.hot().admit_array(request.team, new.tasks)?;
        if !spec.is_step_of_run() {
            self.check_promise(NewWork { is_array: true, ..NewWork::job(request.team, spec) })?;
        }
        // R164: the files of a retry include those of the tasks that it does not repeat.
        let may_save = !spec.program.options.save.is_empty() || spec.demand.calls_function();
        let repeated = new.retry_of.filter(|_| may_save && !self.replays_before(KEEPS_RETRIED_ARRAYS));
        self.keep_named_jobs(id, request.team, spec.named_jobs().chain(repeated));
        self.meta().live_bytes.0 += size.0;
        self.meta().order += 1;
        let order = self.meta().order;
        let first_event = self.emit(Event::JobSubmitted(id));
        let after = spec.after.clone();
        let not_before_ms = spec.not_before_ms;
        let state = ArrayState::Blocked { since: now };
        let fair = self.hot().first_turn(spec);
        let progress = ArrayProgress { fair, ..ArrayProgress::fresh(&new, state, Bytes(size.0 + new.item_bytes.0)) };
        let runs_once = self.tasks_run_once(spec);
        let request = new.request;
        let digest = new.digest;
        self.link_retry(new.retry_of, id);
        let record = new.record(order, now, first_event, runs_once);
        self.put(tables::array(id), &record);
        self.put_bytes(tables::spec(id), &bytes);
        self.hot_mut().put_array(record, progress);
        self.open_array(id, after, not_before_ms);
        let reply = Reply::Submitted { job: id };
        self.remember(request, digest, &reply);
        Ok(reply)
    }

    /// The tasks of one page that a retry leaves out.
    fn holes_of_retry(&self, record: &ArrayRecord, progress: &ArrayProgress, number: u32) -> TaskPage {
        let unsucceeded: Option<TaskPage> = self.read(&tables::unsucceeded(record.id, number));
        let holes: Option<TaskPage> = progress.holed.then(|| self.read(&tables::holes(record.id, number))).flatten();
        let has = |page: &Option<TaskPage>, index| page.as_ref().is_some_and(|page| page.has(index));
        let closed_from = progress.closed.map_or(u32::MAX, |_| progress.next);
        let mut left_out = TaskPage::default();
        for index in TaskPage::indices(number) {
            let closed = index >= closed_from && !has(&holes, index);
            if !record.covers(index) || !(closed || has(&unsucceeded, index)) {
                left_out.mark(index);
            }
        }
        left_out
    }

    pub(crate) fn stored_array(&self, id: JobId) -> Option<StoredArray> {
        array::kept(&|key| self.read_bytes(key), id)
    }
}

impl NewArray<'_> {
    fn record(self, order: u64, now: Millis, first_event: u64, runs_once: bool) -> ArrayRecord {
        let Self { request, spec, .. } = self;
        ArrayRecord {
            id: request.id,
            principal: request.principal,
            name: spec.name,
            queue: spec.queue,
            priority: spec.priority,
            order,
            demand: spec.demand,
            retry: spec.retry,
            timeouts: spec.timeouts,
            seed: self.seed,
            submitted_at: now,
            first_event,
            retry_of: self.retry_of,
            first: self.first,
            last: self.last,
            tasks: self.tasks,
            running_max: self.running_max,
            items_of: self.items_of,
            item_bytes_max: self.item_bytes_max,
            run: spec.origin.and_then(|origin| origin.run),
            trace: request.trace,
            runs_once,
        }
    }
}

impl ArrayProgress {
    fn fresh(new: &NewArray<'_>, state: ArrayState, kept_bytes: Bytes) -> Self {
        Self {
            id: new.request.id,
            state,
            next: new.first,
            holed: new.holed,
            counts: TaskCounts { waiting: new.tasks, ..TaskCounts::default() },
            closed: None,
            cancelled: false,
            stop_from: None,
            cancel_reason: None,
            overtaken: 0,
            reserved: None,
            kept_bytes,
            tail_bytes: Bytes(0),
            borrowers: 0,
            paused: None,
            after: Vec::new(),
            unmet: None,
            cache: new.spec.array_cache(new.retry_of.is_some()),
            fair: None,
        }
    }
}

/// The stateless checks of an array's submission.
pub(crate) fn check(submit: &SubmitArray) -> Result<(), Refusal> {
    check_kind(submit.request.id.is_array())?;
    submit.spec.check().map_err(Refusal::SpecIsInvalid)?;
    check_tasks(&submit.spec, &submit.tasks, submit.running_max)
}

/// The same for the array of a step, whose specification is checked already.
pub(super) fn check_range(
    spec: &JobSpec,
    StepTasks { first, last, running_max }: StepTasks,
    items: &[String],
) -> Result<(), Refusal> {
    check_tasks(spec, &Tasks::Range { first, last }, running_max)?;
    check_widest(spec, widest_item(last, items)).map_err(Refusal::SpecIsInvalid)
}

fn check_tasks(spec: &JobSpec, tasks: &Tasks, running_max: Option<u32>) -> Result<(), Refusal> {
    check_not_unique("an array", spec)?;
    let (is_empty, end) = match *tasks {
        Tasks::Range { first, last } => (first > last, u64::from(last) + 1),
        Tasks::Items { count, .. } => (count == 0, u64::from(count)),
    };
    let fault = if is_empty {
        Some(SpecFault::TasksAreEmpty)
    } else if spec.notifies().is_some() {
        // R8: losing a node can end 160 arrays in one command, which has no room for one more record per array.
        Some(SpecFault::ArrayNotifies)
    } else if spec.tty.is_some() {
        Some(SpecFault::TtyIsInvalid)
    } else if spec.program.options.workspace.is_some() {
        Some(SpecFault::Invalid("an array can't have a workspace; submit each task as a job".to_owned()))
    } else if running_max == Some(0) {
        Some(SpecFault::RunningIsZero)
    } else {
        within(Limit::Tasks, end).err()
    };
    fault.map_or(Ok(()), |fault| Err(Refusal::SpecIsInvalid(fault)))
}

/// Whether every task stays within the bounds of a job, whatever its item.
pub(super) fn check_widest(spec: &JobSpec, item_bytes_max: u32) -> Result<(), SpecFault> {
    match spec.demand.calls_function() {
        true => within(Limit::StdinBytes, array::widest_input(spec.program.stdin.as_bytes(), item_bytes_max)),
        false => within(Limit::ArgumentBytes, array::widest(&spec.program.command, item_bytes_max)),
    }
}

/// Bytes of the longest item or, without items, of the last index.
fn widest_item(last: u32, items: &[String]) -> u32 {
    let longest = items.iter().map(String::len).max();
    longest.map_or_else(|| digits(last), |bytes| u32::try_from(bytes).unwrap_or(u32::MAX))
}

/// The number of decimal digits of an index.
fn digits(index: u32) -> u32 {
    index.checked_ilog10().unwrap_or(0) + 1
}
