//! Records what would otherwise go unnoticed: skipped runs, jobs that keep restarting, and the outcomes of expired runs.

use std::cmp::Reverse;

use quorla_api::limits::RUN_OUTCOMES_KEPT;

use crate::{
    apply::transaction::Transaction,
    definition::{ClusterEvent, DefinitionRecord, RunOutcome, SkipReason},
    event::Event,
    ledger::Records,
    limits::RESTARTING_AFTER,
    record::{JobRecord, JobState},
    spec::Restart,
    tables,
    units::Millis,
    version::DEFINITION_HEALTH,
};

impl<R: Records> Transaction<'_, R> {
    pub(super) fn report_no_run(&mut self, record: &DefinitionRecord, reason: SkipReason) {
        if !self.replays_before(DEFINITION_HEALTH) {
            self.emit_in(record.team, Event::RunSkipped { definition: record.name.clone(), reason });
        }
    }

    /// Raises `quorla.schedule.skipped`. The caller does that only for the first of a series of skipped due times.
    pub(super) fn raise_schedule_skipped(&mut self, record: &DefinitionRecord, due: Millis, reason: SkipReason) {
        let reason = match reason {
            SkipReason::Missed => "missed",
            SkipReason::RunIsWaiting => "run_is_waiting",
            SkipReason::ClusterIsFull => "cluster_is_full",
            SkipReason::QuotaIsUsed => "quota_is_used",
            // These skips were a person's decision, or don't concern a schedule.
            _ => return,
        };
        if !self.replays_before(DEFINITION_HEALTH) && self.is_read(record.team, ClusterEvent::ScheduleSkipped) {
            let definition = &record.name;
            let input = format!(r#"{{"definition":"{definition}","due_ms":{},"reason":"{reason}"}}"#, due.0);
            self.cluster_events.push((record.team, (ClusterEvent::ScheduleSkipped, input)));
        }
    }

    /// After an attempt: raises `quorla.job.restarting`, if the job has begun to count as restarting with it.
    pub(super) fn raise_if_restarting(&mut self, record: &JobRecord) {
        let has_begun = record.restart() == Restart::Always
            && record.failures == RESTARTING_AFTER
            && matches!(record.state, JobState::BackingOff { .. });
        if !has_begun || self.replays_before(DEFINITION_HEALTH) {
            return;
        }
        self.emit(Event::JobRestarting(record.id));
        let definition = record.origin().map(|origin| origin.definition.as_str());
        // R58: a reader that keeps restarting must not start itself.
        let event = ClusterEvent::JobRestarting;
        let is_reader =
            self.hot().definitions.readers(record.team(), event.as_str()).any(|reader| Some(reader) == definition);
        if self.is_read(record.team(), event) && !is_reader {
            // Names have no characters that JSON escapes.
            let definition = definition.map_or_else(|| "null".to_owned(), |name| format!("\"{name}\""));
            let JobRecord { id, name, queue, .. } = record;
            let input = format!(r#"{{"job":"{id}","name":"{name}","queue":"{queue}","definition":{definition}}}"#);
            self.cluster_events.push((record.team(), (event, input)));
        }
    }

    /// Whether the removal of this job also changes the record of a definition.
    pub(super) fn keeps_outcome(&self, job: &JobRecord) -> bool {
        !self.replays_before(DEFINITION_HEALTH) && job.definition().is_some()
    }

    /// Copies the outcome of a run into its definition, before its job is removed.
    pub(super) fn keep_outcome(&mut self, job: &JobRecord) {
        let Some(origin) = job.origin().filter(|_| self.keeps_outcome(job)) else { return };
        let Ok(mut record) = self.definition(job.team(), &origin.definition) else { return };
        let Some(run) = self.read(&tables::run(record.team, &record.name, job.id)) else { return };
        if let JobState::Succeeded { at } = job.state {
            record.succeeded_at = record.succeeded_at.max(Some(at));
        }
        // R131: an outcome has the id of a delivery, and the message of a failure.
        if self.is_erasing {
            return self.save_definition(&record);
        }
        record.outcomes.push(RunOutcome {
            run,
            retry_of: job.retry_of,
            version: origin.version,
            cause: origin.cause.clone(),
            queue: job.queue.clone(),
            priority: job.priority,
            submitted_at: job.submitted_at,
            attempts: job.attempts_made,
            end: job.state.clone(),
        });
        record.outcomes.sort_by_key(|outcome| Reverse(outcome.run.job));
        record.outcomes.truncate(RUN_OUTCOMES_KEPT);
        self.save_definition(&record);
    }
}
