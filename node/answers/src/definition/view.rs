//! Lists and shows definitions, their history and their next due times.

use std::iter::successors;

use quorla_api::{
    DefinitionHistory, DefinitionKind, DefinitionNote, DefinitionPage, DefinitionReply, DefinitionSummary,
    DefinitionView, DueTimes, JobId, JobSummary, MODELS_DEFINITION, PauseView, ReadLevel, RunSummary,
    limits::{DEFINITIONS_LISTED_MAX, DUE_TIMES_MAX, SHORT_NAME_BYTES_MAX},
};
use quorla_ledger::{
    Ledger,
    definition::{DefinitionRecord, DefinitionRefusal, NoteRecord, RunOutcome, RunRecord},
    outcome::{Exit, Failure},
    record::{JobState, Pause},
};

use super::{calendar, refuse, warnings::DefinitionStatus};
use crate::{
    definition::DefinitionAnswers,
    people::{known_name, name_of},
    reading::Reading,
    refuse::bounded,
    result::ApiResult,
    scope::Scope,
    view::{self, list_row, summary_of, waiting::shown_pause},
};

impl DefinitionAnswers {
    pub(super) async fn list_definitions(
        &self,
        scope: Scope,
        attempt: &str,
        after: Option<String>,
        read: ReadLevel,
    ) -> ApiResult<DefinitionReply> {
        let after = after.unwrap_or_default();
        bounded(attempt, &[("length of `after`", after.len(), SHORT_NAME_BYTES_MAX)])?;
        let reading = self.ledger.read(scope, attempt, read).await?;
        let page = self.ledger.look_with(self, move |answers| {
            let mut records = reading.definitions_after(&after, DEFINITIONS_LISTED_MAX + 1)?;
            let next = cut_page(&mut records).map(|last| last.name.clone());
            let summaries = records.into_iter().map(|record| answers.definition_summary(&reading, record));
            Ok(DefinitionReply::List(DefinitionPage { definitions: summaries.collect::<ApiResult<_>>()?, next }))
        });
        page.await
    }

    pub(super) async fn definition_info(
        &self,
        scope: Scope,
        attempt: &str,
        name: &str,
        version: Option<u32>,
        read: ReadLevel,
    ) -> ApiResult<DefinitionReply> {
        let (reading, record) = self.read_definition(scope, attempt, name, read).await?;
        let version = version.unwrap_or(record.version);
        let unknown = || DefinitionRefusal::VersionIsUnknown.to_error(attempt);
        let kept = reading.definition_version(name, version)?.ok_or_else(unknown)?;
        let has_old_sandbox = kept.template.has_old_sandbox();
        let definition = kept.template.definition;
        let warnings = match version == record.version {
            true => self.definition_warnings(
                &reading,
                &definition,
                DefinitionStatus {
                    is_paused: self.pause_of(&reading, &record)?.is_some(),
                    next_due: record.next_due,
                    owner: kept.by,
                },
            )?,
            false => Vec::new(),
        };
        Ok(DefinitionReply::Info(Box::new(DefinitionView {
            declared_by: record.declared_by.clone(),
            has_old_sandbox,
            summary: self.definition_summary(&reading, record)?,
            version,
            applied_ms: kept.at.0,
            applied_by: name_of(&self.ledger, kept.by),
            definition,
            warnings,
            needed_by: self.ledger.inspect(|ledger| ledger.needed_by(scope.team, name)),
        })))
    }

    pub(super) async fn definition_history(
        &self,
        scope: Scope,
        attempt: &str,
        name: String,
        before: Option<JobId>,
        read: ReadLevel,
    ) -> ApiResult<DefinitionReply> {
        let (reading, record) = self.read_definition(scope, attempt, &name, read).await?;
        let page = self.ledger.look_with(self, move |answers| {
            let mut runs = reading.runs(&name, before, DEFINITIONS_LISTED_MAX + 1)?;
            let next = cut_page(&mut runs).map(|last| last.job);
            let runs =
                runs.into_iter().filter_map(|run| run_summary(&reading, run).transpose()).collect::<ApiResult<_>>()?;
            let notes = if before.is_none() { reading.notes(&name)? } else { Vec::new() };
            let shown = |NoteRecord { at, by, count, what }| DefinitionNote {
                at_ms: at.0,
                by: by.map(|by| name_of(&answers.ledger, by)),
                count,
                what,
            };
            Ok(DefinitionReply::History(DefinitionHistory {
                runs,
                notes: notes.into_iter().map(shown).collect(),
                next,
                expired_runs: record
                    .outcomes
                    .iter()
                    .filter(|_| next.is_none())
                    .map(|it| expired_run(&reading, &name, it))
                    .collect(),
            }))
        });
        page.await
    }

    pub(super) async fn due_times(
        &self,
        scope: Scope,
        attempt: &str,
        name: &str,
        count: u32,
        read: ReadLevel,
    ) -> ApiResult<DefinitionReply> {
        let [count, count_max] = [count, DUE_TIMES_MAX].map(|count| usize::try_from(count).expect("32 bits fit"));
        bounded(attempt, &[("count", count, count_max)])?;
        let (_, record) = self.read_definition(scope, attempt, name, read).await?;
        let schedule = record.schedule().ok_or_else(|| refuse::no_schedule(attempt, name))?;
        let calendar = calendar(attempt, schedule)?;
        let now = self.ledger.time();
        let times = self.ledger.look(move || {
            let first =
                if record.paused.is_some() { calendar.next_after(now.0) } else { record.next_due.map(|due| due.0) };
            let times =
                successors(first, |due| calendar.next_after(*due)).take(count).map(|due| calendar.describe(due));
            DueTimes { timezone: calendar.timezone().to_owned(), times: times.collect() }
        });
        Ok(DefinitionReply::Next(times.await))
    }

    pub(super) fn definition_summary(
        &self,
        reading: &Reading,
        record: DefinitionRecord,
    ) -> ApiResult<DefinitionSummary> {
        let (last_run, last_run_is_expired) = match newest_run(reading, &record)? {
            Some(NewestRun::Kept(job)) => (summary_of(reading, job)?, false),
            Some(NewestRun::Expired(outcome)) => (Some(expired_run(reading, &record.name, outcome).job), true),
            None => (None, false),
        };
        let paused = self.pause_of(reading, &record)?;
        let next_due_ms = record.next_due.filter(|_| paused.is_none()).map(|due| due.0);
        Ok(DefinitionSummary {
            kind: self.kind_of(reading, &record)?,
            name: record.name,
            version: record.version,
            on: record.on,
            paused: paused.map(|pause| PauseView {
                by: name_of(&self.ledger, pause.by),
                by_name: known_name(&self.ledger, pause.by),
                ..shown_pause(&pause)
            }),
            next_due_ms,
            last_run,
            last_run_is_expired,
        })
    }

    /// R213: the trigger of a revoked token is paused too.
    fn pause_of(&self, reading: &Reading, record: &DefinitionRecord) -> ApiResult<Option<Pause>> {
        if record.paused.is_some() || record.on.is_none() || !self.ledger.inspect(Ledger::has_revocations) {
            return Ok(record.paused.clone());
        }
        let current = reading.definition_version(&record.name, record.version)?;
        Ok(current.and_then(|current| self.ledger.inspect(|ledger| ledger.pause_by_revocation(current.by))))
    }

    /// Reads no version of an ordinary definition, because a list has hundreds of them.
    fn kind_of(&self, reading: &Reading, record: &DefinitionRecord) -> ApiResult<DefinitionKind> {
        if self.ledger.inspect(|ledger| ledger.service(record.team, &record.name).is_some()) {
            return Ok(DefinitionKind::Service);
        }
        let has_models = record.name == MODELS_DEFINITION
            && reading
                .definition_version(&record.name, record.version)?
                .is_some_and(|kept| kept.template.definition.has_models());
        Ok(if has_models { DefinitionKind::Models } else { DefinitionKind::Job })
    }

    pub(super) async fn read_definition(
        &self,
        scope: Scope,
        attempt: &str,
        name: &str,
        read: ReadLevel,
    ) -> ApiResult<(Reading, DefinitionRecord)> {
        refuse::check_name(attempt, name)?;
        let reading = self.ledger.read(scope, attempt, read).await?;
        let record = reading.definition(name)?.ok_or_else(|| refuse::unknown(attempt, name))?;
        Ok((reading, record))
    }
}

/// The newest run of a definition.
pub(crate) enum NewestRun<'r> {
    Kept(JobId),
    Expired(&'r RunOutcome),
}

pub(crate) fn newest_run<'r>(reading: &Reading, record: &'r DefinitionRecord) -> ApiResult<Option<NewestRun<'r>>> {
    let kept = reading.runs(&record.name, None, 1)?.pop().map(|run| run.job);
    let expired = record.outcomes.first().filter(|outcome| Some(outcome.run.job) > kept);
    Ok(expired.map(NewestRun::Expired).or(kept.map(NewestRun::Kept)))
}

fn expired_run(reading: &Reading, name: &str, outcome: &RunOutcome) -> RunSummary {
    let job = JobSummary {
        id: outcome.run.job,
        name: name.to_owned(),
        state: view::state(&outcome.end),
        queue: outcome.queue.clone(),
        priority: outcome.priority,
        submitted_ms: outcome.submitted_at.0,
        started_ms: None,
        attempt_ended_ms: None,
        ended_ms: outcome.end.ended_at().map(|at| at.0),
        node: None,
        attempts: outcome.attempts,
        exit_code: match outcome.end {
            JobState::Failed { failure: Failure::Attempt(Exit::Code(code)), .. } => Some(code.into()),
            _ => None,
        },
        tasks: None,
        paused: false,
        outcome: None,
        phase: None,
        step_of: None,
        due: None,
        retried_by: outcome.run.retried_by,
        team: reading.team_name(reading.team()),
    };
    let RunOutcome { run, retry_of, version, cause, .. } = outcome;
    RunSummary { job, version: *version, cause: cause.clone(), retry_of: *retry_of, retried_by: run.retried_by }
}

/// Cuts rows to one page, and returns the last one if there were more.
fn cut_page<T>(rows: &mut Vec<T>) -> Option<&T> {
    let has_more = rows.len() > DEFINITIONS_LISTED_MAX;
    rows.truncate(DEFINITIONS_LISTED_MAX);
    rows.last().filter(|_| has_more)
}

fn run_summary(reading: &Reading, run: RunRecord) -> ApiResult<Option<RunSummary>> {
    let Some(record) = reading.job(run.job)? else { return Ok(None) };
    let names = reading.names_of(view::last_node(&record).into_iter())?;
    Ok(record.origin().map(|origin| RunSummary {
        job: list_row(reading, &record, &names),
        version: origin.version,
        cause: origin.cause.clone(),
        retry_of: record.retry_of,
        retried_by: run.retried_by,
    }))
}
