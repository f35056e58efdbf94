//! Typed look-ups in one view of the tables. Every answer of one request comes from one view.
//!
//! R76: this is where reads are checked. A job, array or worker of a team that the scope does not see is not found, and names are
//! looked up in the scope's team.

mod audit;
pub(super) mod costs;
mod definitions;
mod events;
mod kept_events;
mod teams;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{ControlFlow, Range},
};

use quorla_api::{ErrorBody, ErrorCode, JobId, ListOrder, TeamId, limits::LIST_RECORDS_MAX};
use quorla_consensus::View;
use quorla_ledger::{
    array::{self, ArrayProgress, StoredArray},
    codec,
    ids::{Fence, NodeId, NodeKey},
    key::{FunctionKey, KeyRecord, StateRecord},
    outcome::Tails,
    record::{DepartedRecord, JobRecord, MetaRecord, NodeRecord, Stored},
    spec::JobSpec,
    step::{FailedUndo, RecordedSteps, StepList, StepRecord},
    tables::{self, Table},
};
use serde::de::DeserializeOwned;

use crate::{result::ApiResult, scope::Scope};

/// Stands for the name of a removed team, whose ended jobs are still kept. No team can have this name.
pub(crate) const REMOVED_TEAM: &str = "(removed)";

/// Names of nodes by id, as far as they are known.
pub(crate) type NodeNames = BTreeMap<NodeId, String>;

/// Typed access to one view of the ledger's tables.
pub(super) struct Reading {
    view: View,
    scope: Scope,
}

/// One record in a scan of jobs or arrays.
pub(super) enum ScannedRecord<T> {
    Seen(T),
    /// A record of another team. Only the time in its id is given, so that a long walk can stop there.
    Hidden {
        time_ms: u64,
    },
}

/// An ordered range of ids, from `low` up to but not including `high`.
pub(super) struct Span {
    pub(super) low: u128,
    pub(super) high: Option<u128>,
    pub(super) order: ListOrder,
}

impl Span {
    /// Truncates the span after the id `last`, if there is one.
    pub(super) fn until(&self, last: Option<u128>) -> Self {
        match self.order {
            ListOrder::Newest => Self { low: last.unwrap_or(self.low), ..*self },
            ListOrder::Oldest => Self { high: last.and_then(|last| last.checked_add(1)).or(self.high), ..*self },
        }
    }
}

impl Reading {
    pub(super) const fn new(view: View, scope: Scope) -> Self {
        Self { view, scope }
    }

    pub(super) fn applied_index(&self) -> u64 {
        self.view.applied_index()
    }

    pub(super) fn job(&self, job: JobId) -> ApiResult<Option<JobRecord>> {
        if !job.is_plain() {
            return Ok(self.seen(self.whole(|read| array::task_record(read, job))?, JobRecord::team));
        }
        match self.record(&tables::live(job))? {
            Some(live) => Ok(self.seen(Some(live), JobRecord::team)),
            None => self.ended(job),
        }
    }

    pub(super) fn ended(&self, job: JobId) -> ApiResult<Option<JobRecord>> {
        if job.is_plain() { Ok(self.seen(self.record(&tables::ended(job))?, JobRecord::team)) } else { self.job(job) }
    }

    /// How many tasks an array has. `None` for a job.
    pub(super) fn tasks_of(&self, job: JobId) -> Option<u64> {
        let kept = self.array(job).ok()??;
        Some(kept.record.tasks.into())
    }

    pub(super) fn array(&self, array: JobId) -> ApiResult<Option<StoredArray>> {
        let kept = if array.is_array() { self.whole(|read| array::kept(read, array))? } else { None };
        Ok(self.seen(kept, |kept| kept.record.team()))
    }

    /// A job's specification. For a task, that of its array with the task's item filled in.
    pub(super) fn spec_of(&self, job: JobId) -> ApiResult<Option<JobSpec>> {
        if job.of_task().is_none() {
            return self.spec(job);
        }
        Ok(self.seen(self.whole(|read| array::task_work(read, job))?.map(|(_, spec)| spec), JobSpec::team))
    }

    /// What `{}` stands for in a task.
    pub(super) fn item(&self, kept: &StoredArray, index: u32) -> ApiResult<Option<String>> {
        self.whole(|read| array::item(read, &kept.record, index))
    }

    /// The trace of a job or task.
    pub(super) fn lineage(&self, record: &JobRecord) -> ApiResult<Option<quorla_api::Lineage>> {
        self.whole(|read| record.lineage(read))
    }

    /// Runs a ledger function that reads several records, and returns any read error.
    fn whole<T>(&self, look: impl FnOnce(&dyn Fn(&[u8]) -> Option<Vec<u8>>) -> T) -> ApiResult<T> {
        let failed = std::cell::Cell::new(None);
        let found = look(&|key| match self.view.read(key) {
            Ok(bytes) => bytes,
            Err(error) => {
                failed.set(Some(unreadable(&error)));
                None
            }
        });
        failed.take().map_or(Ok(found), Err)
    }

    pub(super) fn spec(&self, job: JobId) -> ApiResult<Option<JobSpec>> {
        Ok(self.seen(self.record(&tables::spec(job))?, JobSpec::team))
    }

    /// Takes the whole input out of a specification, with the parts that it shares with other jobs.
    pub(super) fn take_input(&self, spec: &mut JobSpec) -> ApiResult<quorla_api::Payload> {
        let rest = std::mem::take(&mut spec.program.stdin);
        let Some(shared) = spec.shared_input.take() else { return Ok(rest) };
        let mut input = Vec::new();
        for part in &shared.parts {
            let content: Option<quorla_api::Payload> = self.record(&tables::input_part(spec.team(), &part.digest))?;
            input.extend_from_slice(content.ok_or_else(|| unreadable(&"a part of an input is missing"))?.as_bytes());
        }
        input.extend_from_slice(rest.as_bytes());
        Ok(input.into())
    }

    pub(super) fn tails(&self, job: JobId, fence: Fence) -> ApiResult<Option<Tails>> {
        self.record(&tables::tails(job, fence))
    }

    /// Sequence of the first event after this view.
    pub(super) fn event_next(&self) -> ApiResult<u64> {
        Ok(self.events_kept()?.end)
    }

    /// Sequences of the events that have not expired.
    pub(super) fn events_kept(&self) -> ApiResult<Range<u64>> {
        let meta = self.record::<MetaRecord>(&tables::META)?.unwrap_or_default();
        Ok(meta.event_first..meta.event_next)
    }

    pub(super) fn nodes(&self) -> ApiResult<Vec<NodeRecord>> {
        self.places(|record| !record.is_worker())
    }

    pub(super) fn workers(&self) -> ApiResult<Vec<NodeRecord>> {
        self.places(|record| record.is_worker() && self.scope.sees(record.team))
    }

    fn places(&self, is_wanted: impl Fn(&NodeRecord) -> bool) -> ApiResult<Vec<NodeRecord>> {
        let mut places = Vec::new();
        self.scan(&Table::Nodes.prefix(), |_, value| {
            places.extend(decode::<NodeRecord>(value).filter(&is_wanted));
            ControlFlow::Continue(())
        })?;
        Ok(places)
    }

    pub(super) fn node(&self, node: NodeId) -> ApiResult<Option<NodeRecord>> {
        self.record(&tables::node(node))
    }

    /// The known names of these nodes and workers, including those that have left.
    pub(super) fn names_of(&self, nodes: impl Iterator<Item = NodeId>) -> ApiResult<NodeNames> {
        let mut names = NodeNames::new();
        for node in nodes.collect::<BTreeSet<_>>() {
            names.extend(self.known(node)?.map(|(name, _)| (node, name)));
        }
        Ok(names)
    }

    /// Whether this is a worker, or was one that is still known.
    pub(super) fn is_worker(&self, node: NodeId) -> ApiResult<bool> {
        Ok(self.known(node)?.is_some_and(|(_, host)| host.is_some()))
    }

    /// The node that a worker is, or was, connected to.
    pub(super) fn host_of(&self, worker: NodeId) -> ApiResult<Option<NodeKey>> {
        Ok(self.known(worker)?.and_then(|(_, host)| host))
    }

    /// The name of a node or worker, and a worker's host node.
    fn known(&self, node: NodeId) -> ApiResult<Option<(String, Option<NodeKey>)>> {
        if let Some(record) = self.node(node)? {
            return Ok(Some((record.name, record.host)));
        }
        let departed = self.record::<DepartedRecord>(&tables::departed(node))?;
        Ok(departed.map(|record| (record.name, record.host)))
    }

    /// Visits the arrays of one table whose ids are in `span`, in order, until `visit` breaks.
    pub(super) fn arrays_within(
        &self,
        table: Table,
        span: &Span,
        mut visit: impl FnMut(StoredArray) -> ControlFlow<()>,
    ) -> ApiResult<()> {
        self.walk_arrays(table, span, |met| {
            if let ScannedRecord::Seen(kept) = met { visit(kept) } else { ControlFlow::Continue(()) }
        })
    }

    /// As [`Self::arrays_within`], but also reports the arrays of other teams, so that the caller can bound the scan.
    pub(super) fn walk_arrays(
        &self,
        table: Table,
        span: &Span,
        mut visit: impl FnMut(ScannedRecord<StoredArray>) -> ControlFlow<()>,
    ) -> ApiResult<()> {
        let mut failed = None;
        self.within(table, span, |value| {
            let Some(progress) = decode::<ArrayProgress>(value) else { return ControlFlow::Continue(()) };
            match self.array(progress.id) {
                Ok(kept) => {
                    visit(kept.map_or(ScannedRecord::Hidden { time_ms: progress.id.time_ms() }, ScannedRecord::Seen))
                }
                Err(error) => {
                    failed = Some(error);
                    ControlFlow::Break(())
                }
            }
        })?;
        failed.map_or(Ok(()), Err)
    }

    /// How many steps a job has requested, those of the jobs that it retries included.
    pub(super) fn steps_of(&self, record: &JobRecord) -> ApiResult<u32> {
        Ok(self.list_of(record)?.map_or(0, |list| list.steps))
    }

    /// The head of the list of these steps.
    pub(super) fn list_of(&self, record: &JobRecord) -> ApiResult<Option<StepList>> {
        let list = record.extras.as_ref().and_then(|steps| steps.list);
        list.map_or(Ok(None), |list| self.record(&tables::step_list(list)))
    }

    /// Looks at the steps of a job. `None` if it has none.
    pub(super) fn recorded_steps<T>(
        &self,
        record: &JobRecord,
        look: impl FnOnce(&RecordedSteps<'_>) -> T,
    ) -> ApiResult<Option<T>> {
        self.whole(|read| RecordedSteps::of(read, record).map(|steps| look(&steps)))
    }

    /// The steps in a list from this number on, at most `max`.
    pub(super) fn steps_from(&self, list: JobId, from: u32, max: usize) -> ApiResult<Vec<StepRecord>> {
        let mut steps = Vec::new();
        let walked = self.view.scan_from(&tables::steps(list), &tables::step(list, from), collect(&mut steps, max));
        walked.map(|()| steps).map_err(|error| unreadable(&error))
    }

    /// Undos that have failed, at most `max`.
    pub(super) fn failed_undos(&self, max: usize) -> ApiResult<Vec<FailedUndo>> {
        let mut undos = Vec::new();
        self.scan(&Table::FailedUndos.prefix(), |_, value| {
            undos.extend(decode::<FailedUndo>(value).filter(|undo| self.scope().sees(undo.team)));
            if undos.len() < max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        Ok(undos)
    }

    /// The record of a function's key.
    pub(super) fn key(&self, name: FunctionKey<'_>) -> ApiResult<Option<KeyRecord>> {
        self.record(&tables::function_key(name))
    }

    /// A version of the state of a function for a key.
    pub(super) fn state(&self, name: FunctionKey<'_>, version: u64) -> ApiResult<Option<StateRecord>> {
        self.record(&tables::state(name, version))
    }

    /// The newest calls with a key.
    pub(super) fn keyed_calls(
        &self,
        name: FunctionKey<'_>,
        before: Option<JobId>,
        max: usize,
    ) -> ApiResult<Vec<JobRecord>> {
        let below = before.map(|job| tables::keyed_call(name, job));
        let mut calls: Vec<JobId> = Vec::new();
        let walked = self.view.scan_back(&tables::keyed_calls(name), below.as_deref(), |key, _| {
            calls.extend(tables::job_of_keyed_call(key));
            if calls.len() < max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        walked.map_err(|error| unreadable(&error))?;
        let records: ApiResult<Vec<Option<JobRecord>>> = calls.into_iter().map(|job| self.job(job)).collect();
        Ok(records?.into_iter().flatten().collect())
    }

    /// Visits the keys of functions in order, after the given one, until `visit` returns false. True if there may be
    /// more.
    pub(super) fn function_keys(
        &self,
        after: Option<FunctionKey<'_>>,
        mut visit: impl FnMut(FunctionKey<'_>, KeyRecord) -> bool,
    ) -> ApiResult<bool> {
        let prefix = Table::FunctionKeys.of_team(self.team());
        let after = after.map(tables::function_key);
        let mut looked = 0;
        let mut is_cut = false;
        let from = after.as_deref().unwrap_or(&prefix);
        self.scan_names(Table::FunctionKeys, from, |key, value| {
            let found = tables::function_key_of(key).zip(decode::<KeyRecord>(value));
            let Some((name, record)) = found.filter(|_| after.as_deref() != Some(key)) else {
                return ControlFlow::Continue(());
            };
            looked += 1;
            is_cut = !visit(name, record) || looked >= LIST_RECORDS_MAX;
            if is_cut { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        Ok(is_cut)
    }

    /// Visits the jobs of one table whose ids are in `span`, in order, until `visit` breaks.
    pub(super) fn jobs_within(
        &self,
        table: Table,
        span: &Span,
        mut visit: impl FnMut(JobRecord) -> ControlFlow<()>,
    ) -> ApiResult<()> {
        self.walk_jobs(table, span, |met| {
            if let ScannedRecord::Seen(job) = met { visit(job) } else { ControlFlow::Continue(()) }
        })
    }

    /// As [`Self::jobs_within`], but also reports the jobs of other teams, so that the caller can bound the scan.
    pub(super) fn walk_jobs(
        &self,
        table: Table,
        span: &Span,
        mut visit: impl FnMut(ScannedRecord<JobRecord>) -> ControlFlow<()>,
    ) -> ApiResult<()> {
        self.within(table, span, |value| match decode::<JobRecord>(value) {
            Some(job) if self.scope.sees(job.team()) => visit(ScannedRecord::Seen(job)),
            Some(job) => visit(ScannedRecord::Hidden { time_ms: job.id.time_ms() }),
            None => ControlFlow::Continue(()),
        })
    }

    fn within(&self, table: Table, span: &Span, mut visit: impl FnMut(&[u8]) -> ControlFlow<()>) -> ApiResult<()> {
        let key = |id: u128| [table.prefix().as_slice(), &id.to_be_bytes()].concat();
        let low = (span.low > 0).then(|| key(span.low));
        let high = span.high.map(key);
        let is_reverse = span.order == ListOrder::Newest;
        let walked =
            self.view.scan_between(table, low.as_deref(), high.as_deref(), is_reverse, |_, value| visit(value));
        walked.map_err(|error| unreadable(&error))
    }

    /// Ids whose random part begins with these bits, in the order of their text.
    pub(super) fn ids_from(&self, from: &[u8], mut visit: impl FnMut(JobId) -> ControlFlow<()>) -> ApiResult<()> {
        let prefix = Table::Specs.prefix();
        let from = [prefix.as_slice(), from].concat();
        let walked = self
            .view
            .scan_from(&prefix, &from, |key, _| tables::job_of_spec(key).map_or(ControlFlow::Continue(()), &mut visit));
        walked.map_err(|error| unreadable(&error))
    }

    /// The record, unless it belongs to a team that the scope does not see.
    fn seen<T>(&self, record: Option<T>, team: impl FnOnce(&T) -> TeamId) -> Option<T> {
        record.filter(|record| self.scope.sees(team(record)))
    }

    fn scan(&self, prefix: &[u8], visit: impl FnMut(&[u8], &[u8]) -> ControlFlow<()>) -> ApiResult<()> {
        self.view.scan(prefix, visit).map_err(|error| unreadable(&error))
    }

    /// Any record, without a check. Its key must have [`Self::team`], or the id of a job that was found.
    pub(super) fn record<T: DeserializeOwned>(&self, key: &[u8]) -> ApiResult<Option<T>> {
        let bytes = self.view.read(key).map_err(|error| unreadable(&error))?;
        bytes.map(|bytes| decode(&bytes).ok_or_else(|| unreadable(&"a record is corrupt"))).transpose()
    }
}

/// Takes the records of a scan until there are `max`.
fn collect<T: DeserializeOwned>(found: &mut Vec<T>, max: usize) -> impl FnMut(&[u8], &[u8]) -> ControlFlow<()> {
    move |_, value| {
        found.extend(decode::<T>(value));
        if found.len() < max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    }
}

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    codec::decode(bytes).map(|Stored::V1(record)| record)
}

fn unreadable(why: &impl std::fmt::Display) -> ErrorBody {
    ErrorBody::new(ErrorCode::Internal, format!("read the node's state: {why}")).hint("Ask another node.")
}
