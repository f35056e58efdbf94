//! What several tools need to know of a job: its end, its open questions, and the last of its output.

use std::time::Duration;

use quorla_client::plain::Plain;
use quorla_client::{
    ErrorBody, FilesDigest, JobId, JobPhase, JobState, JobView, LARGE_INPUT_PATH, LARGE_RESULT_PATH, LogsQuery, Reply,
    Request, StepKind, StepReply, StepRequest, StepView, StepsQuery, Tail, Wait,
};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::caller::{Caller, READ, ask};
use crate::data::Report;

/// How often a wait looks for questions. The end of a job is seen at once.
const ROUND: Duration = Duration::from_secs(1);
/// Pages of steps that are searched for questions, and how many questions are shown.
const STEP_PAGES_MAX: usize = 16;
pub(crate) const QUESTIONS_MAX: usize = 20;
/// The steps of a program that `explain` shows at once.
const STEPS_SHOWN_MAX: u32 = 40;
/// The end of each stream in the result of a job.
const TAIL_BYTES_MAX: usize = 4 << 10;

/// A job, and the questions that it waits for.
pub(crate) struct Progress {
    pub(crate) job: JobView,
    pub(crate) questions: Vec<JobView>,
}

impl Progress {
    /// Waits until the job has ended or asks a question, at most this long.
    pub(crate) async fn awaited(caller: &Caller, job: JobId, seconds: u64) -> Result<Self, ErrorBody> {
        let until = Instant::now() + Duration::from_secs(seconds);
        let mut job = caller.job(job).await?;
        loop {
            let questions = open_questions(caller, &job).await?;
            let left = until.saturating_duration_since(Instant::now());
            if job.state.is_ended() || !questions.is_empty() || left.is_zero() {
                return Ok(Self { job, questions });
            }
            let timeout_ms = u64::try_from(left.min(ROUND).as_millis()).expect("a round is short") + 1;
            let wait = Request::Wait(Wait { job: job.id, timeout_ms, read: READ });
            job = ask!(caller, wait, Reply::Waited(waited) => *waited);
        }
    }

    pub(crate) fn sentence(&self) -> String {
        let JobView { id, state, .. } = &self.job;
        match (state.is_ended(), self.questions.is_empty()) {
            (true, _) => format!("Job {id} has ended: {state}."),
            (false, true) => format!("Job {id} has not ended: {state}."),
            (false, false) => format!("Job {id} waits for an answer to a question."),
        }
    }

    pub(crate) fn questions(&self) -> Value {
        self.questions.iter().map(question).collect()
    }

    /// Adds the outcome of the job, as both `explain` and the result of `run` show it.
    pub(crate) fn add_outcome(&self, data: &mut Value) {
        let job = &self.job;
        data["steps_total"] = json!((job.steps > 0).then_some(job.steps));
        data["failure"] = json!(job.failure);
        data["left_out_steps"] = json!(job.left_out_steps);
        data["kept_failures"] = json!(job.kept_failures);
        data["has_reused_turns"] = json!(job.has_reused_turns.then_some(true));
        data["continues"] = json!(job.continues);
        data["continued_as"] = json!(job.continued_as);
        data["replaced_by"] = json!(job.replaced_by);
        data["cached_from"] = json!(job.cached_from);
        data["cost"] = json!(job.cost);
        if let Some(progress) = &job.progress {
            data["progress"] = json!(progress);
        }
        let saved = job.saved.as_deref();
        // These are the arguments with which the tool `files` reads them.
        let file = |path: &'static str| move |set: FilesDigest| json!({"set": set, "path": path});
        data["saved_files"] = match saved {
            Some(saved) if !saved.result_sets.is_empty() => json!({"job": job.id}),
            _ => json!(saved.and_then(|saved| saved.files).map(|set| json!({"set": set}))),
        };
        if let Some(workspace) = &job.workspace {
            data["workspace"] = json!(workspace);
        }
        if !job.files_warnings().is_empty() {
            data["files_warnings"] = json!(job.files_warnings());
        }
        data["large_result"] = json!(saved.and_then(|saved| saved.large_result).map(file(LARGE_RESULT_PATH)));
        data["large_input"] = json!(job.terms.as_ref().and_then(|terms| terms.large_input).map(file(LARGE_INPUT_PATH)));
        data["files"] = json!(job.terms.as_ref().map(|terms| &terms.files));
        data["masked"] = json!(job.masked);
    }

    /// The result of `run`, `retry` and their tasks. A job that has ended without success is an error.
    pub(crate) async fn report(&self, caller: &Caller) -> Report {
        let job = &self.job;
        let attempt = job.attempts.last();
        let mut data = json!({
            "id": job.id, "name": job.name, "state": job.state, "reason": job.reason, "node": job.node,
            "exit_code": attempt.and_then(|attempt| attempt.exit_code), "tasks": job.tasks, "result": job.result,
            "questions": self.questions(),
        });
        // `explain` lists the steps of a program. Here they would crowd out its result.
        data["steps"] = run_steps(job);
        if !job.masked.is_empty() {
            data["masked"] = json!(job.masked);
        }
        self.add_outcome(&mut data);
        if !job.state.is_ended() {
            return Report::new(format!("{} Follow it with explain or output.", self.sentence()), data);
        }
        if attempt.is_some() && job.result.is_none() {
            data["output"] = tails(caller, job.id).await.unwrap_or_else(|error| json!({"missing": error.message}));
        }
        Report { sentence: self.sentence(), data, is_error: job.state != JobState::Succeeded }
    }
}

/// A job that is a question.
pub(crate) fn question(job: &JobView) -> Value {
    let mut data = job.question.as_ref().map_or_else(|| json!({}), |question| json!(question));
    data["id"] = json!(job.id);
    data["text"] = job.question_text().into();
    data["asked_by"] = json!(job.step_of);
    data
}

/// The steps of a run, or those that a program has requested: from this number on, or else the last ones.
pub(crate) async fn steps(caller: &Caller, job: &JobView, from: Option<u32>) -> Result<Value, ErrorBody> {
    if job.steps == 0 || !job.run_steps.is_empty() {
        return Ok(run_steps(job));
    }
    let query = StepsQuery { job: job.id, from: from.unwrap_or(job.steps.saturating_sub(STEPS_SHOWN_MAX)), read: READ };
    let page = ask!(caller, Request::Step(StepRequest::List(query)), Reply::Step(StepReply::List(page)) => page);
    Ok(page.steps.iter().take_while(|step| step.number - query.from < STEPS_SHOWN_MAX).map(program_step).collect())
}

fn program_step(step: &StepView) -> Value {
    let job = &step.job;
    json!({
        "number": step.number, "name": step.name, "id": job.id, "state": job.state, "phase": job.phase,
        "exit_code": job.exit_code.filter(|code| *code != 0), "attempts": (job.attempts > 1).then_some(job.attempts),
        "kind": (step.kind != StepKind::Job).then_some(step.kind), "steps_total": (step.steps > 0).then_some(step.steps),
        "cost": step.cost.as_ref().map(|cost| cost.amount),
    })
}

/// The steps of a run of a definition.
fn run_steps(job: &JobView) -> Value {
    let steps = job.run_steps.iter().map(|step| {
        json!({"name": step.name, "state": step.state, "reason": step.reason, "id": step.job.as_ref().map(|job| job.id)})
    });
    steps.collect()
}

/// The end of both streams of the latest attempt.
pub(crate) async fn tails(caller: &Caller, job: JobId) -> Result<Value, ErrorBody> {
    let logs = ask!(caller, Request::Logs(LogsQuery { job, attempt: None, read: READ }), Reply::Logs(logs) => logs);
    let mut data = json!({});
    for (name, Tail { bytes, bytes_omitted }) in [("stdout", logs.stdout), ("stderr", logs.stderr)] {
        let text = Plain::default().text(bytes.as_bytes());
        let start = text.ceil_char_boundary(text.len().saturating_sub(TAIL_BYTES_MAX));
        data[name] = text[start..].into();
        if start > 0 || bytes_omitted > 0 {
            data[format!("{name}_is_cut")] = true.into();
        }
    }
    Ok(data)
}

/// The job itself if it is an open question, or else those among its steps and their steps.
pub(crate) async fn open_questions(caller: &Caller, job: &JobView) -> Result<Vec<JobView>, ErrorBody> {
    if job.phase == Some(JobPhase::Asked) {
        return Ok(vec![job.clone()]);
    }
    let mut questions = Vec::new();
    if job.state.is_ended() || (job.steps == 0 && job.run_steps.is_empty()) {
        return Ok(questions);
    }
    let mut unread = vec![StepsQuery { job: job.id, from: 0, read: READ }];
    for _ in 0..STEP_PAGES_MAX {
        let Some(query) = unread.pop() else { break };
        let page = ask!(caller, Request::Step(StepRequest::List(query)), Reply::Step(StepReply::List(page)) => page);
        unread.extend(page.next.map(|from| StepsQuery { from, ..query }));
        for step in page.steps.iter().map(|step| &step.job) {
            if step.phase == Some(JobPhase::Asked) && questions.len() < QUESTIONS_MAX {
                questions.push(caller.job(step.id).await?);
            } else if step.phase == Some(JobPhase::Waiting) {
                unread.push(StepsQuery { job: step.id, from: 0, read: READ });
            }
        }
    }
    Ok(questions)
}
