//! Finds the ways in which the cluster has passed the data of one job on to another (R215).
//!
//! It knows nothing of steps, which belong to their job, nor of what a program copies by itself. A cached result is no link: it
//! follows from the input of the job that it has answered.

use std::collections::BTreeMap;

use quorla_api::{Cause, ClusterEvent};

use super::visit;
use crate::{
    array::ArrayRecord,
    ids::{JobId, TeamId},
    kept_event::KeptEntry,
    ledger::Tables,
    record::JobRecord,
    spec::JobSpec,
    tables::{self, Table},
};

/// For each job, step or array of a team: those that have got data from it.
#[derive(Default)]
pub(super) struct Links(BTreeMap<JobId, Vec<JobId>>);

impl Links {
    pub(super) fn find(tables: &impl Tables, team: TeamId) -> Self {
        let mut links = Self::default();
        let mut publishers: BTreeMap<u64, JobId> = BTreeMap::new();
        visit(tables, &tables::kept_entries(team), |_, entry: KeptEntry| {
            if let KeptEntry::Event(event) = entry {
                publishers.extend(event.publisher.map(|job| (event.number, job)));
            }
        });
        let publisher = |number: u64| publishers.get(&number).copied();
        for table in [Table::Live, Table::Ended] {
            visit(tables, &table.prefix(), |_, job: JobRecord| {
                if job.team() == team {
                    links.add(job.flow().and_then(|flow| flow.continues), job.id);
                    links.add(job.received_event().and_then(|event| publisher(event.number)), job.id);
                    links.add_retry(job.retry_of, job.id);
                    links.add(job.trial_of(), job.id);
                }
            });
        }
        visit(tables, &Table::Arrays.prefix(), |_, array: ArrayRecord| {
            links.add_retry(array.retry_of.filter(|_| array.team() == team), array.id);
        });
        visit(tables, &Table::Specs.prefix(), |stored, spec: JobSpec| {
            let Some(job) = tables::job_of_spec(stored).filter(|_| spec.team() == team) else { return };
            spec.named_jobs().for_each(|saver| links.add(Some(saver), job));
            links.add(spec.origin.as_ref().and_then(|origin| publisher(origin.event_number?)), job);
            links.add(failed_job(&spec), job);
        });
        links
    }

    pub(super) fn recipients_of(&self, job: JobId) -> &[JobId] {
        self.0.get(&job).map(Vec::as_slice).unwrap_or_default()
    }

    fn add(&mut self, source: Option<JobId>, recipient: JobId) {
        if let Some(source) = source {
            self.0.entry(source.whole()).or_default().push(recipient);
        }
    }

    /// A retry takes over the steps that the earlier job has read, so each of the two leads to the other.
    fn add_retry(&mut self, earlier: Option<JobId>, retry: JobId) {
        if let Some(earlier) = earlier {
            self.add(Some(earlier), retry);
            self.add(Some(retry), earlier);
        }
    }
}

/// The job whose failure has started this run.
fn failed_job(spec: &JobSpec) -> Option<JobId> {
    let cause = &spec.origin.as_ref()?.cause;
    if !matches!(cause, Cause::Event(name) if name == ClusterEvent::JobFailed.as_str()) {
        return None;
    }
    let input = str::from_utf8(spec.program.stdin.as_bytes()).ok()?;
    input.strip_prefix(r#"{"job":""#)?.split_once('"')?.0.parse().ok()
}
