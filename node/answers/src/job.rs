//! Looks up one job, and reads its history. The modules below list and explain jobs, change many, and sign URLs.

pub(super) mod bulk;
pub(super) mod explain;
pub(super) mod http;
pub(super) mod list;
pub(super) mod stalled;
pub(super) mod url;

use std::{ops::ControlFlow, sync::Arc};

use quorla_api::{EventView, JobHistory, JobQuery, JobView, Reply, limits::HISTORY_EVENTS_MAX};
use quorla_ledger::{
    event::Event,
    ids::{Fence, NodeKey},
    record::JobRecord,
};

use crate::{
    event::told::EventDescription,
    handle::LedgerHandle,
    parts::{Parts, inspections::Inspections},
    people::{name_of, submitter_name},
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    step::replay,
    view::{self, JobViews},
};

/// Answers requests that read, list or explain jobs.
#[derive(Clone)]
pub(crate) struct JobAnswers {
    ledger: LedgerHandle,
    inspections: Arc<Inspections>,
    views: Arc<JobViews>,
}

impl JobAnswers {
    pub(crate) fn new(parts: &Parts, views: &Arc<JobViews>) -> Self {
        Self { ledger: parts.ledger.clone(), inspections: Arc::clone(&parts.inspections), views: Arc::clone(views) }
    }

    pub(super) async fn info(&self, scope: Scope, query: JobQuery) -> IndexedResult {
        let reading = self.ledger.read(scope, "look up a job", query.read).await?;
        let mut shown = self.views.show(&reading, query.job, None, "look up a job")?;
        shown.submitted_by = submitter_name(&self.ledger, &reading, query.job)?;
        let applied_index = reading.applied_index();
        let running = running_with_hosts(&reading, &shown)?;
        self.add_left_out(reading, &mut shown).await?;
        // Until an attempt has ended, only its node knows its traffic.
        if let Some(((node, fence), attempt)) = running.zip(shown.attempts.last_mut()) {
            attempt.network = self.inspections.load().of_network(node, fence).await.map(Box::new);
        }
        Ok((applied_index, Reply::Job(Box::new(shown))))
    }

    /// Adds the steps that the last attempt left out, and the failures that are kept. This reads every step, so it is done
    /// only when a user asks for the job.
    async fn add_left_out(&self, reading: Reading, shown: &mut JobView) -> ApiResult<()> {
        if replay::is_incomplete(shown) {
            let mut view = shown.clone();
            *shown = self.ledger.look(move || replay::complete(&reading, &mut view).map(|()| view)).await?;
        }
        Ok(())
    }

    pub(super) async fn history(&self, scope: Scope, query: JobQuery) -> IndexedResult {
        let attempt = "read a job's history";
        let reading = self.ledger.read(scope, attempt, query.read).await?;
        let applied_index = reading.applied_index();
        let told = self.ledger.look_with(self, move |answers| {
            let record = reading.job(query.job)?.ok_or_else(|| refuse::no_record(attempt, query.job))?;
            let mut job = answers.views.show_record(&reading, &record)?;
            job.submitted_by = Some(name_of(&answers.ledger, record.principal));
            let (events, whole) = events(&reading, &record)?;
            let had_none = !record.id.is_plain() && record.attempts_made == 0;
            let begins = events.first().is_some_and(|event| event.sequence == record.first_event);
            let incomplete = !(had_none || whole && begins);
            Ok(JobHistory { job, events, incomplete, notification: reading.notification(&record)? })
        });
        Ok((applied_index, Reply::History(Box::new(told.await?))))
    }
}

/// The job's events, and whether none is missing at the end.
fn events(reading: &Reading, record: &JobRecord) -> ApiResult<(Vec<EventView>, bool)> {
    let mut found = Vec::new();
    let mut full = false;
    let whole = reading.events_from(record.first_event, |page| {
        for (index, (sequence, event)) in (page.first..).zip(&page.events).enumerate() {
            // Another team may have a queue with the same name.
            let told = EventDescription::of_job(event, record).filter(|_| page.team_of(index) == record.team());
            let Some(told) = told else { continue };
            full = found.len() >= usize::try_from(HISTORY_EVENTS_MAX).expect("a page fits memory");
            if full {
                return ControlFlow::Break(());
            }
            found.push((sequence, page.at.0, told));
            if matches!(event, Event::JobEnded(_)) {
                return ControlFlow::Break(());
            }
        }
        ControlFlow::Continue(())
    })?;
    let named = found.iter().filter_map(|(_, _, told)| told.node_of(None));
    let names = reading.names_of(named.chain(view::nodes_of(record)))?;
    let team = reading.team_name(record.team());
    let show = |(sequence, at_ms, told): (u64, u64, EventDescription)| EventView {
        team: team.clone(),
        ..told.show(sequence, at_ms, Some(record), &names)
    };
    Ok((found.into_iter().map(show).collect(), whole && !full))
}

/// The node and the attempt of a job that runs behind the proxy of its node.
fn running_with_hosts(reading: &Reading, shown: &JobView) -> ApiResult<Option<(NodeKey, Fence)>> {
    if shown.terms.as_ref().is_none_or(|terms| !terms.network.has_proxy()) {
        return Ok(None);
    }
    let Some(record) = reading.job(shown.id)? else { return Ok(None) };
    let Some(placed) = record.state.placed() else { return Ok(None) };
    Ok(reading.node(placed.node)?.map(|node| (node.key, placed.fence)))
}
