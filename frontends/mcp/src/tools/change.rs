//! The tools that change a job or a queue: `answer`, `cancel` and `pause`.

use quorla_client::{AnswerQuestion, Cancel, PauseJob, PauseQueue, Reply, Request, StepReply, StepRequest};
use serde_json::{Value, json};

use super::{Call, Effect, JOB, KEY, Outcome, Tool, identity};
use crate::arguments::{Kind, Parameter, optional, required};
use crate::caller::{invalid, unexpected};
use crate::data::Report;
use crate::job::open_questions;

const REASON: Parameter = optional("reason", Kind::Text, "Why; shown to other users");

pub(super) const ANSWER: Tool = Tool {
    name: "answer",
    description: "Answer a question that a job asks. The first answer is final. Questions are meant for people: answer \
                  only what your user has decided.",
    effect: Effect::Answers,
    parameters: &[
        required("question", Kind::Text, "Id of the question, from explain or overview"),
        required("answer", Kind::Text, ""),
        KEY,
    ],
    perform: |call| Box::pin(answer(call)),
};

pub(super) const CANCEL: Tool = Tool {
    name: "cancel",
    description: "Stop a job, with all its steps or tasks.",
    effect: Effect::Destroys,
    parameters: &[JOB, REASON, KEY],
    perform: |call| Box::pin(cancel(call)),
};

pub(super) const PAUSE: Tool = Tool {
    name: "pause",
    description: "Pause or resume one job or one queue. While paused, nothing new starts; running attempts continue.",
    effect: Effect::Destroys,
    parameters: &[
        optional("job", Kind::Text, ""),
        optional("queue", Kind::Text, ""),
        optional("resume", Kind::Flag, ""),
        REASON,
        KEY,
    ],
    perform: |call| Box::pin(pause(call)),
};

/// The job that asks is not accepted in place of its question: a repeated call could answer its next question.
async fn answer(call: &Call<'_>) -> Outcome {
    let Call { caller, arguments, .. } = call;
    let asked = caller.job(caller.resolve(arguments.required("question"), true).await?).await?;
    if asked.question.is_none() {
        let open: Vec<String> = open_questions(caller, &asked).await?.iter().map(|open| open.id.to_string()).collect();
        let hint = match open.is_empty() {
            true => "It has no open question either.".to_owned(),
            false => format!("Its open questions are: {}", open.join(", ")),
        };
        return Err(invalid(format!("answer a question: job {} is not a question", asked.id)).hint(hint).into());
    }
    let request = Request::Step(StepRequest::Answer(AnswerQuestion {
        request_id: caller.draw_request_id(),
        job: asked.id,
        answer: arguments.required("answer").to_owned(),
        idempotency_key: call.key(),
    }));
    let mut target = json!({"id": asked.id, "question": asked.question_text(), "asked_by": asked.step_of});
    if let Some(details) = asked.question.as_ref().and_then(|question| question.details.as_ref()) {
        target["details"] = String::from_utf8_lossy(details.as_bytes()).into();
    }
    let Reply::Step(StepReply::Answer(answered)) = call.change(request, target).await? else {
        return Err(unexpected().into());
    };
    Ok(Report::new(format!("Question {} is answered.", asked.id), json!(answered)).result())
}

async fn cancel(call: &Call<'_>) -> Outcome {
    let job = call.target().await?;
    let request = Request::Cancel(Cancel {
        request_id: call.caller.draw_request_id(),
        job: job.id,
        reason: call.arguments.text("reason"),
        idempotency_key: call.key(),
    });
    let Reply::Cancelled(cancelled) = call.change(request, identity(&job)).await? else {
        return Err(unexpected().into());
    };
    Ok(Report::new(format!("Job {} is {}.", job.id, cancelled.state), json!(cancelled)).result())
}

async fn pause(call: &Call<'_>) -> Outcome {
    let request_id = call.caller.draw_request_id();
    let paused = !call.arguments.flag("resume");
    let reason = call.arguments.text("reason");
    let idempotency_key = call.key();
    let reply = if call.arguments.one_of(&["job", "queue"])? == "job" {
        let job = call.target().await?;
        let pause = PauseJob { request_id, job: job.id, paused, reason, idempotency_key };
        call.change(Request::PauseJob(pause), identity(&job)).await?
    } else {
        let queue = call.arguments.required("queue").to_owned();
        let pause = PauseQueue { request_id, queue, paused, reason, idempotency_key };
        call.change(Request::PauseQueue(pause), Value::Null).await?
    };
    let data = match reply {
        Reply::Paused(job) => json!(job),
        Reply::QueuePaused(queue) => json!(queue),
        _ => return Err(unexpected().into()),
    };
    Ok(Report::new(if paused { "It is paused." } else { "It is resumed." }, data).result())
}
