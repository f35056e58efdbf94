//! Jobs as rows of a table.

use quorla_client::{AttemptOutcome, Cause, JobPage, JobPhase, JobState, JobSummary};
use serde_json::json;

use crate::output::{Document, Table, date, json, span};

/// A page of jobs, in the given order. JSON output also has the cursor of the next page; with JSON lines, each line is
/// a job.
pub(crate) fn page(page: &JobPage, now_ms: u64, lines: bool) -> Document {
    let ids = page.jobs.iter().map(|job| job.id.to_string()).collect();
    let json = match &page.incomplete {
        _ if lines => json(&page.jobs),
        None => json!({"jobs": json(&page.jobs), "next": page.next, "examined": page.examined}),
        Some(_) => json(page),
    };
    Document { json, table: table(page, now_ms, false), ids }
}

/// On a screen, a job that waits for its steps or for a person says so. Scripts get the state and the outcome of JSON.
pub(super) fn table(page: &JobPage, now_ms: u64, on_screen: bool) -> Table {
    let mut table = Table::new(["ID", "NAME", "STATE", "QUEUE", "PRI", "NODE", "TRIES", "EXIT", "AGE", "RUN"]);
    for job in &page.jobs {
        let waits = matches!(job.phase, Some(JobPhase::Waiting | JobPhase::Asked | JobPhase::Sleeping));
        let is_moved = job.outcome == Some(AttemptOutcome::Moved);
        table.row([
            job.id.short(),
            due(job).map_or_else(|| job.name.clone(), |due| format!("{} ({due})", job.name)),
            if on_screen && waits && !job.paused { "waiting".to_owned() } else { state(job) },
            job.queue.clone(),
            job.priority.to_string(),
            job.node.clone().unwrap_or_else(dash),
            job.tasks.map_or_else(|| job.attempts.to_string(), |tasks| format!("{}/{}", tasks.ended(), tasks.all())),
            ended(job).filter(|_| !(on_screen && is_moved)).unwrap_or_else(dash),
            span(now_ms.saturating_sub(job.submitted_ms)),
            run(job, now_ms),
        ]);
    }
    table.teams(page.jobs.iter().map(|job| &job.team));
    table
}

/// The state of a job, for a column.
pub(crate) fn state(job: &JobSummary) -> String {
    match job.phase {
        Some(JobPhase::Blocked) => "blocked".to_owned(),
        Some(JobPhase::Skipped) => "skipped".to_owned(),
        _ if job.paused => format!("{}, paused", job.state),
        _ => job.state.to_string(),
    }
}

/// The state, and for a job that has steps, what it waits for.
pub(super) fn stands(phase: Option<JobPhase>, state: JobState) -> String {
    phase.map_or(state.as_str(), JobPhase::describe).to_owned()
}

/// The due time of a run in the zone of its schedule, such as `2027-01-31 02:30`.
fn due(job: &JobSummary) -> Option<String> {
    let local = job.due.as_deref()?.get(.."2027-01-31T02:30:00".len())?.replacen('T', " ", 1);
    Some(local.trim_suffix(":00").to_owned())
}

/// What started a run.
pub(crate) fn cause(cause: &Cause) -> String {
    match cause {
        Cause::Manual => "by hand".to_owned(),
        Cause::Schedule { due_ms } => format!("schedule, due {}", date(*due_ms)),
        Cause::Event(name) => format!("event {name}"),
        Cause::Hook { delivery, event } => {
            let event = event.as_ref().map_or_default(|event| format!(" {event}"));
            let delivery = delivery.as_ref().map_or_default(|id| format!(", delivery {id}"));
            format!("hook{event}{delivery}")
        }
    }
}

/// How the latest attempt ended: its exit code, or else the reason.
pub(crate) fn ended(job: &JobSummary) -> Option<String> {
    match (job.exit_code, job.outcome?) {
        (Some(code), _) => Some(code.to_string()),
        (None, AttemptOutcome::Running | AttemptOutcome::Stopping) => None,
        (None, outcome) => Some(outcome.to_string()),
    }
}

/// How long the latest attempt has been running, or ran.
fn run(job: &JobSummary, now_ms: u64) -> String {
    let ran = |started_ms| span(job.attempt_ended_ms.unwrap_or(now_ms).saturating_sub(started_ms));
    job.started_ms.map_or_else(dash, ran)
}

/// The duration of an attempt.
pub(crate) fn took(started_ms: Option<u64>, ended_ms: Option<u64>) -> String {
    match (started_ms, ended_ms) {
        (Some(started), Some(ended)) => span(ended.saturating_sub(started)),
        _ => dash(),
    }
}

fn dash() -> String {
    "-".to_owned()
}

#[cfg(test)]
mod tests {
    use quorla_client::{JobId, JobState};

    use super::{AttemptOutcome, JobPage, JobSummary, ended, page, run};

    fn job(started_ms: Option<u64>, attempt_ended_ms: Option<u64>, ended_ms: Option<u64>) -> JobSummary {
        JobSummary {
            id: JobId::from_parts(1, 1),
            name: "job".into(),
            state: JobState::BackingOff,
            queue: "default".into(),
            priority: 50,
            submitted_ms: 0,
            started_ms,
            attempt_ended_ms,
            ended_ms,
            node: None,
            attempts: 1,
            exit_code: None,
            tasks: None,
            paused: false,
            outcome: None,
            phase: None,
            step_of: None,
            due: None,
            retried_by: None,
            team: None,
        }
    }

    #[test]
    fn only_the_time_in_which_an_attempt_runs_is_shown_as_that() {
        for (job, expected) in [
            (job(None, None, None), "-"),
            (job(Some(1_000), None, None), "9.0s"),
            (job(Some(1_000), Some(3_000), None), "2.0s"),
            (job(Some(1_000), Some(3_000), Some(8_000)), "2.0s"),
        ] {
            assert_eq!(run(&job, 10_000), expected, "{job:?}");
        }
    }

    #[test]
    fn a_row_names_what_ended_an_attempt_without_an_exit_code() {
        for (exit_code, outcome, expected) in [
            (None, None, None),
            (None, Some(AttemptOutcome::Running), None),
            (Some(7), Some(AttemptOutcome::Failed), Some("7")),
            (None, Some(AttemptOutcome::Oom), Some("oom")),
        ] {
            let job = JobSummary { exit_code, outcome, ..job(None, None, None) };
            assert_eq!(ended(&job).as_deref(), expected, "{outcome:?}");
        }
    }

    #[test]
    fn a_document_says_where_the_next_page_begins_and_lines_are_jobs_alone() {
        let first =
            JobPage { jobs: vec![job(None, None, None)], next: Some("x".into()), examined: 1, incomplete: None };
        let document = page(&first, 0, false).json;
        assert_eq!((&document["next"], &document["jobs"][0]["name"]), (&"x".into(), &"job".into()));
        assert_eq!(page(&first, 0, true).json[0]["name"], "job");
    }
}
