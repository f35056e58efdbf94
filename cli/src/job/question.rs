//! `quorla ask`, `quorla job answer`, and `quorla job list --questions`.

use std::time::Duration;

use clap::Args;
use quorla_client::{
    AWAKE, Client, Error, JobId, JobPhase, JobRequest, JobState, JobSummary, JobView, ListQuery, Question,
    words::shell_words,
};
use quorla_definitions::value::span_ms;
use serde_json::json;

use super::{input, outcome::own_failure};
use crate::{
    exit::Exit,
    fault::Fault,
    output::{Document, Output, Table, date, json as to_json, printed},
    script::{Script, ScriptStep},
    session::Session,
};

pub(crate) const ASK_EXAMPLES: &str = "Examples, for a script that runs as a job:\n  \
    answer=$(quorla ask 'Deploy version 2?' --answer yes --answer no --within 2h --otherwise no)\n  \
    quorla step diff -- git diff | quorla ask 'Merge this?' --stdin --by alice\n\n\
    `quorla job list --questions` shows all open questions, and `quorla job answer` answers one. While the script waits, \
    it is stopped and needs no slot. Then it restarts from the top, and gets the answer at once. See `quorla step \
    --help`.\n\n\
    Exit codes: 0 answered, 124 nobody answered in time, 125 this command failed.";

pub(super) const ANSWER_EXAMPLES: &str = "Examples:\n  quorla job answer 3f2k yes\n  quorla job answer release no\n\n\
    The job is a question, or a job that asks one now or later: the command waits for it.";

/// The pause before checking again a job that has asked no question yet.
const LOOK_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub(crate) struct Ask {
    /// Question; each time that the script gets here, it asks again
    #[arg(value_name = "QUESTION")]
    text: String,
    /// Allowed answer; repeatable [default: any answer]
    #[arg(long = "answer", value_name = "ANSWER")]
    answers: Vec<String>,
    /// How long to wait for an answer: 30m, 2d [default: no limit]
    #[arg(long, value_parser = span_ms, value_name = "DURATION")]
    within: Option<u64>,
    /// Answer to use when that time has passed [default: the command fails]
    #[arg(long, requires = "within", value_name = "ANSWER")]
    otherwise: Option<String>,
    /// Name of a token whose holder may answer; repeatable [default: everyone who may submit jobs]
    #[arg(long, value_name = "TOKEN", value_parser = crate::flag::item)]
    by: Vec<String>,
    /// Read standard input to its end, and show it with the question
    #[arg(long)]
    stdin: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Answer {
    /// Id of the question or of the job that asks, a unique prefix of it, its name, or `last`
    #[arg(value_name = "JOB")]
    job: String,
    /// Answer
    #[arg(value_name = "ANSWER")]
    answer: String,
}

pub(crate) async fn ask(arguments: Ask, output: &Output) -> Result<Exit, Fault> {
    let asking = async {
        let Ask { text, answers, within, otherwise, by, stdin } = arguments;
        if let Some(otherwise) = &otherwise {
            check_allowed(otherwise, &answers)?;
        }
        let question = Question { answers, within_ms: within, otherwise, answered_by: by, event: None };
        if std::env::var_os("QUORLA_JOB_TOKEN").is_none() {
            return Err(Fault::usage(
                "ask a question: only a script that runs as a job can ask, and wait for the answer",
            )
            .hint("Start the script as a job: quorla job run -- PROGRAM"));
        }
        let details = input::if_asked(stdin, "ask", output).await?;
        let step = ScriptStep::question(JobRequest::new([&text]).stdin(details), question);
        let script = Script::from_env().await?;
        let answer = match script.finish(step).await? {
            Err(Error::CallFailed { state: JobState::DeadlineExceeded, .. }) => {
                let message = format!("ask {text:?}: nobody answered in time");
                return Err(Fault::new(Exit::RUN_DEADLINE, "deadline_exceeded", message)
                    .hint("Use --otherwise to set a default answer."));
            }
            end => String::from_utf8_lossy(end?.output.bytes.as_bytes()).into_owned(),
        };
        if output.is_structured() {
            let json = serde_json::json!({"answer": answer});
            return printed(output, &Document { json, table: Table::pairs(), ids: vec![answer] }, Exit::OK);
        }
        output.raw(format!("{answer}\n").as_bytes())?;
        Ok(Exit::OK)
    };
    asking.await.map_err(|fault| if fault.exit == Exit::RUN_DEADLINE { fault } else { own_failure(fault) })
}

pub(super) async fn answer(arguments: Answer, session: &Session, output: &Output) -> Result<Exit, Fault> {
    let connected = session.connect().await?;
    let job = connected.job_to_change(&arguments.job).await?;
    let finding =
        session.patiently("wait for a question", find(&connected.client, job, &arguments.answer, output)).await;
    let found = finding.map_err(|fault| match fault.code {
        "wait_timed_out" => fault.hint("No answer was given."),
        _ => fault,
    })?;
    check_allowed(&arguments.answer, found.question.as_deref().map_or(&[], |question| &question.answers))?;
    let answered = connected.client.answer(found.id, arguments.answer).await?;
    let mut table = Table::pairs();
    table.pair("question", found.question_text());
    table.pair("answer", &answered.answer);
    printed(output, &Document { json: to_json(&answered), table, ids: vec![found.id.to_string()] }, Exit::OK)
}

/// Finds the open question to answer: the job itself, or a question that the job asks.
async fn find(client: &Client, mut job: JobId, answer: &str, output: &Output) -> Result<JobView, Fault> {
    let mut told = false;
    loop {
        let view = client.info(job).await?;
        if let Some(next) = view.continued_as {
            job = next;
            continue;
        }
        if let Some(question) = &view.question {
            return match question.answer.as_ref().filter(|_| view.state.is_ended()) {
                None => Ok(view),
                Some(given) => {
                    let message = format!("answer a question: it has the answer {given:?} already");
                    Err(Fault::new(Exit::CONFLICT, "job_has_ended", message))
                }
            };
        }
        let mut open = open_questions(client, &view, answer).await?;
        match open.len() {
            1 => return Ok(open.swap_remove(0)),
            0 if view.state.is_ended() => {
                let message = format!("answer a question: job {job} has ended, and asks nothing");
                return Err(Fault::new(Exit::CONFLICT, "job_has_ended", message));
            }
            0 if !std::mem::replace(&mut told, true) => {
                output.say(format!("job {job} has no open question; waiting for the next one"));
            }
            0 => {}
            several => {
                let fault = Fault::usage(format!("answer a question: job {job} asks {several} questions"));
                let details = open.iter().map(|open| format!("{}  {}", open.id, open.question_text())).collect();
                return Err(Fault { details, ..fault.hint("Give the id of one of them.") });
            }
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
}

fn check_allowed(answer: &String, allowed: &[String]) -> Result<(), Fault> {
    if allowed.is_empty() || allowed.contains(answer) {
        return Ok(());
    }
    let message = format!("answer a question: {answer:?} is not allowed");
    Err(Fault::usage(message).hint(format!("Allowed answers: {}", shell_words(allowed))))
}

/// The open questions below a job. If the answer is `AWAKE` and there are sleeping steps, those instead.
async fn open_questions(client: &Client, job: &JobView, answer: &str) -> Result<Vec<JobView>, Error> {
    let mut live: Vec<JobSummary> = job.run_steps.iter().filter_map(|step| step.job.clone()).collect();
    let mut unread: Vec<JobId> =
        live.iter().filter(|step| !step.state.is_ended()).map(|step| step.id).chain([job.id]).collect();
    while let Some(above) = unread.pop() {
        let mut from = above.is_plain().then_some(0);
        while let Some(number) = from {
            let page = client.steps(above, number).await?;
            for step in page.steps.into_iter().filter(|step| !step.job.state.is_ended()) {
                unread.extend((step.steps > 0).then_some(step.job.id));
                live.push(step.job);
            }
            from = page.next;
        }
    }
    let wakes = answer == AWAKE && live.iter().any(|step| step.phase == Some(JobPhase::Sleeping));
    let wanted = if wakes { JobPhase::Sleeping } else { JobPhase::Asked };
    let mut open = Vec::new();
    for step in live.iter().filter(|step| step.phase == Some(wanted)) {
        open.push(client.info(step.id).await?);
    }
    let arrays: Vec<JobId> = live.iter().map(|step| step.id).chain([job.id]).filter(|id| id.is_array()).collect();
    if !arrays.is_empty() && !wakes {
        for task in asking_tasks(client).await?.into_iter().filter(|task| arrays.contains(&task.whole())) {
            open.push(client.info(task).await?);
        }
    }
    Ok(open)
}

/// The tasks that ask whether they have run. Lists of jobs only show their arrays.
async fn asking_tasks(client: &Client) -> Result<Vec<JobId>, Error> {
    Ok(client.open_questions().await?.oldest.into_iter().filter(|job| !job.is_plain()).collect())
}

/// The open questions among the jobs of a query, at most `limit`.
pub(super) async fn list(client: &Client, mut query: ListQuery, limit: usize) -> Result<Document, Error> {
    let tasks = asking_tasks(client).await?;
    query.states = vec![JobState::Queued];
    if !tasks.is_empty() {
        query.states.extend([JobState::Running, JobState::BackingOff]);
    }
    let mut questions = Vec::new();
    loop {
        let page = client.list(query.clone()).await?;
        let mut asking: Vec<JobId> =
            page.jobs.iter().filter(|job| job.phase == Some(JobPhase::Asked)).map(|job| job.id).collect();
        asking.extend(tasks.iter().filter(|task| page.jobs.iter().any(|job| job.id == task.whole())));
        for job in asking {
            if questions.len() < limit {
                questions.push(client.info(job).await?);
            }
        }
        if page.next.is_none() || questions.len() >= limit {
            return Ok(document(&questions));
        }
        query.cursor = page.next;
    }
}

fn document(questions: &[JobView]) -> Document {
    let mut table = Table::new(["ID", "QUESTION", "ANSWERS", "UNTIL", "ASKED BY"]);
    for job in questions {
        let question = job.question.as_deref();
        let answers = question.map(|question| shell_words(&question.answers)).filter(|answers| !answers.is_empty());
        let until = question.and_then(|question| question.until_ms).map(date);
        let asked_by = job.step_of.map(|job| job.short());
        let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
        table.row([
            job.id.short(),
            job.question_text(),
            answers.unwrap_or_else(|| "any".to_owned()),
            or_dash(until),
            or_dash(asked_by),
        ]);
    }
    Document {
        json: json!({"jobs": to_json(&questions)}),
        table,
        ids: questions.iter().map(|job| job.id.to_string()).collect(),
    }
}
