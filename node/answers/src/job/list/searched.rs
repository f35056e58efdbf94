//! The jobs that a search covers: those of a list, with each array followed by its tasks.

use quorla_api::{JobId, JobSummary, ListQuery, limits::LIST_RECORDS_MAX};
use quorla_ledger::ids::NodeId;

use super::{JobPageSelector, lengths, span, wide};
use crate::{reading::Reading, refuse::bounded, result::ApiResult, view::summary_of};

/// The number of jobs in one batch. It can have as many tasks in addition.
const ROWS: usize = 500;

/// Where a batch begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Start {
    /// After this cursor of the list.
    After(Option<JobId>),
    /// With this job, array or task.
    At(JobId),
    /// After this task.
    AfterTask(JobId),
}

/// Some jobs, in order.
pub(crate) struct Batch {
    pub(crate) jobs: Vec<JobSummary>,
    pub(crate) next: Option<Start>,
    examined: u64,
}

/// Refuses filters that a list would refuse.
pub(crate) fn check(attempt: &str, query: &ListQuery) -> ApiResult<()> {
    bounded(attempt, &lengths(query))
}

pub(crate) fn batch(reading: &Reading, query: &ListQuery, node: Option<NodeId>, start: Start) -> ApiResult<Batch> {
    let wanted = JobPageSelector { reading, query, node, rows: ROWS, opens_arrays: true };
    let mut batch = Batch { jobs: Vec::new(), next: None, examined: 0 };
    if let Start::At(job) = start {
        batch.jobs.extend(summary_of(reading, job)?);
    }
    let (after, task) = match start {
        Start::After(after) => (after, None),
        Start::At(job) | Start::AfterTask(job) => {
            job.of_task().map_or((Some(job), None), |(array, _)| (Some(array), Some(job)))
        }
    };
    if let Some(array) = query.array {
        batch.add_tasks(&wanted, array, task)?;
        return Ok(batch);
    }
    // An array that has expired since the last page has nothing more.
    if let Some(array) = after.filter(|_| !matches!(start, Start::After(_)))
        && reading.array(array)?.is_some()
    {
        batch.add_tasks(&wanted, array, task)?;
    }
    if batch.next.is_none() {
        batch.add_list(&wanted, after)?;
    }
    Ok(batch)
}

impl Batch {
    fn add_list(&mut self, wanted: &JobPageSelector<'_>, after: Option<JobId>) -> ApiResult<()> {
        let page = wanted.page(&span(wanted.query, after))?;
        for row in page.jobs {
            let id = row.id;
            let states = &wanted.query.states;
            let is_wanted =
                !id.is_array() || (wanted.node.is_none() && (states.is_empty() || states.contains(&row.state)));
            self.jobs.extend(is_wanted.then_some(row));
            if id.is_array() {
                self.add_tasks(wanted, id, None)?;
            }
            if self.jobs.len() >= 2 * ROWS || self.examined >= wide(LIST_RECORDS_MAX) {
                self.next.get_or_insert(Start::After(Some(id)));
            }
            if self.next.is_some() {
                return Ok(());
            }
        }
        self.next = super::cursor(page.next.as_deref())?.map(|after| Start::After(Some(after)));
        Ok(())
    }

    fn add_tasks(&mut self, wanted: &JobPageSelector<'_>, array: JobId, after: Option<JobId>) -> ApiResult<()> {
        let page = wanted.tasks(array, after)?;
        self.jobs.extend(page.jobs);
        self.examined += page.examined;
        self.next = super::cursor(page.next.as_deref())?.map(Start::AfterTask);
        Ok(())
    }
}
