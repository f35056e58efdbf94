//! Answers jobs and tasks from the cache, keeps their results in it, and removes them (R72).

mod equal;
mod key;
mod steps;

use std::sync::Arc;

use self::key::Code;
use crate::{
    apply::{Outcome, transaction::Transaction},
    array,
    cache::{
        ArrayCache, CACHE_BYTES_MAX, CacheCommand, CacheEntry, CacheKey, CacheOwner, CacheSource, CacheStage, CacheUse,
        EXPIRED_ENTRIES_MAX, NO_NODE, Unkept,
    },
    ids::{Epoch, Fence, JobId},
    ledger::Records,
    limits::ITEMS_PER_BLOCK,
    outcome::{AttemptEnd, Deadline, Exit, Tails, Usage},
    record::{AttemptRecord, Course, JobRecord, JobState, Placed},
    reply::{Refusal, Reply},
    spec::JobSpec,
    tables,
    units::{Bytes, Millis},
    version::ERASURES,
};

/// Once a command has copied this many bytes of results, it looks up no more tasks.
const COPIED_BYTES_ENOUGH: usize = 4 << 20;

impl JobSpec {
    /// The cache settings of a new job. A retry always runs.
    fn cache_use(&self, is_retry: bool) -> Option<CacheUse> {
        let time = Millis(self.cache_ms.filter(|ms| *ms > 0)?);
        Some(CacheUse { time, is_forced: self.no_cache || is_retry, stage: CacheStage::Unchecked, unkept: None })
    }

    /// The same for a new array.
    pub(super) fn array_cache(&self, is_retry: bool) -> Option<Box<ArrayCache>> {
        let CacheUse { time, is_forced, .. } = self.cache_use(is_retry)?;
        Some(Box::new(ArrayCache {
            time,
            is_forced,
            digests: None,
            looked_up_to: None,
            is_done: false,
            hits: 0,
            unkept: None,
        }))
    }
}

impl<R: Records> Transaction<'_, R> {
    pub(crate) fn dispatch_cache(&mut self, command: CacheCommand) -> Outcome {
        check(&command)?;
        match command {
            CacheCommand::LookUpTasks { array } => self.look_up_tasks(array)?,
            CacheCommand::Expire(entries) => entries.into_iter().for_each(|(until, key)| self.forget_entry(until, key)),
        }
        Ok(Reply::CacheChanged)
    }

    /// Lets a job run even if there is a result. R31: a job without a cache time keeps its bytes.
    pub(super) fn bypass_cache(&self, spec: &mut JobSpec) {
        let of_function = || self.hot().functions.called(&spec.demand)?.defaults.as_ref()?.cache_ms;
        spec.no_cache |= spec.cache_ms.or_else(of_function).is_some();
    }

    /// Answers a job that could start, or lets it wait for an equal one, or lets it run.
    pub(super) fn look_up(&mut self, mut record: JobRecord) {
        let CacheUse { time, is_forced, .. } = *record.cache().expect("the caller looked");
        let spec = self.spec(record.id);
        let is_forced = is_forced || self.has_code_on_node(&spec);
        let request = self.request_key(spec);
        let code = self.code_wanted(&record.demand).filter(|_| !is_forced);
        if let Some(entry) = code.and_then(|code| self.fresh_entry(request.entry(None, &code), time)) {
            return self.answer_from(record, entry);
        }
        record.set_cache_stage(self.stage_among_equals(&record, request, is_forced));
        if record.due().is_some_and(|due| due <= self.now()) {
            record.state = JobState::DeadlineExceeded { at: self.now(), deadline: Deadline::Queue };
        }
        self.save_job(record);
    }

    /// Keeps the result of a job or task whose last attempt has just succeeded, if it has a cache time.
    pub(super) fn keep_in_cache(&mut self, record: &mut JobRecord) {
        if let Some(&CacheUse { time, stage: CacheStage::Runs(request), unkept: None, .. }) = record.cache() {
            let unkept = self.keep_result(record, (record.id, request), None, time).err();
            record.cache_mut().expect("just seen").unkept = unkept;
        }
        let Some((id, index)) = record.id.of_task() else { return };
        let array = self.hot().arrays.find(id).expect("R5: a live task's array lives");
        let Some(&ArrayCache { time, digests: Some((request, _)), .. }) = array.progress.cache.as_deref() else {
            return;
        };
        let item = array::item(&|key| self.read_bytes(key), &array.record, index).expect("a task has an item");
        if let Err(why) = self.keep_result(record, (id, request), Some(&item), time) {
            self.change_cache(id, |cache| cache.unkept = Some(why));
        }
    }

    /// `asked` is the job or array that has the specification, and the digest of its request when it was looked up.
    fn keep_result(
        &mut self,
        record: &JobRecord,
        asked: (JobId, CacheKey),
        item: Option<&str>,
        time: Millis,
    ) -> Result<(), Unkept> {
        let attempt = record.attempts.last().expect("an attempt has succeeded");
        // A function that continues as a new job has no result yet.
        let Course::Ended { end: end @ AttemptEnd { continues: false, .. }, .. } = &attempt.course else {
            return Ok(());
        };
        let code = self.code_run(record, attempt.placed.node).ok_or(Unkept::CodeIsUnknown)?;
        let spec = self.spec(asked.0);
        if self.has_code_on_node(&spec) {
            return Err(Unkept::CodeIsOnNode);
        }
        let tails: Tails = self.read(&tables::tails(record.id, attempt.placed.fence)).unwrap_or_default();
        if item.is_some() && spec.output_tail_bytes > 0 && tails.stdout.bytes.is_empty() && tails.stdout.dropped.0 > 0 {
            return Err(Unkept::OutputIsLost);
        }
        let keys: Vec<String> = spec.customer_keys().map(str::to_owned).collect();
        let has_owner = !self.replays_before(ERASURES) && !(spec.labels.is_empty() && keys.is_empty());
        let owner = has_owner.then(|| Box::new(CacheOwner { team: spec.team(), labels: spec.labels.clone(), keys }));
        if self.request_key(spec) != asked.1 {
            return Err(Unkept::InputsChanged);
        }
        let key = asked.1.entry(item, &code);
        let at = self.now();
        let former = self.read::<CacheEntry>(&tables::cached(key)).map(|former| former.until);
        match former {
            Some(until) => self.forget_entry(until, key),
            None if self.meta().cache_bytes.0 >= 2 * CACHE_BYTES_MAX => return Err(Unkept::CacheIsFull),
            None => {}
        }
        let until = at.after(time).max(former.unwrap_or_default());
        let source = CacheSource { job: record.id, fence: attempt.placed.fence };
        let entry = CacheEntry { source, at, until, tails, saved: end.saved.clone(), masked: end.masked, owner };
        let bytes = self.put(tables::cached(key), entry);
        self.put(tables::cached_until(until, key), bytes);
        self.meta().cache_bytes.0 += bytes.0;
        Ok(())
    }

    fn forget_entry(&mut self, until: Millis, key: CacheKey) {
        let Some(bytes) = self.read::<Bytes>(&tables::cached_until(until, key)) else { return };
        self.delete(tables::cached_until(until, key));
        self.delete(tables::cached(key));
        self.meta().cache_bytes.0 -= bytes.0;
    }

    fn fresh_entry(&self, key: CacheKey, time: Millis) -> Option<CacheEntry> {
        let is_fresh = |entry: &CacheEntry| self.now() < entry.until.min(entry.at.after(time));
        self.read(&tables::cached(key)).filter(is_fresh)
    }

    /// Ends a job or task with a synthetic attempt that has no duration and no node, so that readers of results and
    /// files find them as usual.
    fn answer_from(&mut self, mut record: JobRecord, entry: CacheEntry) {
        let CacheEntry { source, tails, saved, masked, .. } = entry;
        let at = self.now();
        let meta = self.meta();
        meta.fence_sequence += 1;
        let fence = Fence::new(meta.generation, meta.fence_sequence);
        let end = AttemptEnd {
            saved,
            masked,
            cached_from: Some(Box::new(source)),
            ..AttemptEnd::new(Exit::Code(0), Usage::default())
        };
        let placed = Placed { fence, node: NO_NODE, epoch: Epoch(0), at };
        let course = Course::Ended { at, end, stopped: None };
        record.attempts_made = 1;
        record.attempts =
            vec![AttemptRecord { number: 1, placed, course, progress: None, resumes: false, budget_met: None }];
        record.state = JobState::Succeeded { at };
        self.keep_tails(&mut record, fence, tails);
        self.save_job(record);
    }

    /// The first command for an array only notes its digests, so that it can wait for an equal array.
    fn look_up_tasks(&mut self, id: JobId) -> Result<(), Refusal> {
        let array = self.hot().arrays.find(id).ok_or(Refusal::JobIsUnknown)?;
        let cache = array.progress.cache.as_deref().filter(|_| array.progress.awaits_cache());
        let cache = *cache.filter(|_| self.hot().equal_array(id).is_none()).ok_or(Refusal::JobIsNotQueued)?;
        let record = Arc::clone(&array.record);
        let from = cache.looked_up_to.unwrap_or(record.first);
        let block = record.items_of.map(|owner| tables::items(owner, from / ITEMS_PER_BLOCK));
        let items: Option<Vec<String>> = block.and_then(|block| self.read(&block));
        let Some((request, _)) = cache.digests else {
            let request = self.request_key(self.spec(id));
            let all = CacheKey::of(&(request, record.first, record.last, record.tasks, items));
            self.change_cache(id, |cache| cache.digests = Some((request, all)));
            return Ok(());
        };
        let is_same = self.request_key(self.spec(id)) == request;
        let code: Option<Code> = self.code_wanted(&record.demand).filter(|_| !cache.is_forced);
        if !is_same {
            // A secret has changed while it waited. None of its tasks has started yet.
            self.change_cache(id, |cache| cache.digests = None);
            return Ok(());
        }
        let mut next = from;
        let mut copied = 0;
        let mut hits = 0;
        let last = record.last.min(from - from % ITEMS_PER_BLOCK + (ITEMS_PER_BLOCK - 1));
        while let Some(code) = code.as_ref().filter(|_| next <= last && copied < COPIED_BYTES_ENOUGH) {
            let listed = items.as_ref().and_then(|items| items.get(usize::try_from(next % ITEMS_PER_BLOCK).ok()?));
            let item = listed.cloned().unwrap_or_else(|| next.to_string());
            if let Some(entry) = self.fresh_entry(request.entry(Some(&item), code), cache.time)
                && let Some(task) = self.waiting_task(id.task_at(next))
            {
                copied += entry.tails.stdout.bytes.len() + entry.tails.stderr.bytes.len();
                hits += 1;
                self.answer_from(task, entry);
            }
            next += 1;
        }
        let is_done = code.is_none() || next > record.last;
        self.change_cache(id, |cache| {
            (cache.looked_up_to, cache.is_done, cache.hits) = (Some(next), is_done, cache.hits + hits);
        });
        Ok(())
    }

    fn change_cache(&mut self, array: JobId, change: impl FnOnce(&mut ArrayCache)) {
        self.change_array(array, |progress| change(progress.cache.as_mut().expect("the caller looked")));
    }
}

/// The checks that need no state.
pub(crate) fn check(command: &CacheCommand) -> Result<(), Refusal> {
    match command {
        CacheCommand::Expire(entries) if entries.len() > EXPIRED_ENTRIES_MAX => Err(Refusal::CommandIsTooLarge),
        CacheCommand::Expire(_) | CacheCommand::LookUpTasks { .. } => Ok(()),
    }
}
