//! Questions and their answers.

use quorla_api::{
    AWAKE, AnswerQuestion, DONE, ErrorBody, ErrorCode, JobId, NOT_DONE, Question, QuestionAnswered, ReadLevel, Reply,
    Request, Restart, StepReply, StepRequest, is_stop,
};
use quorla_ledger::{
    command::{self, Command},
    ids::TokenId,
    kept_event::AwaitedEvent,
    question as ledger,
    record::{JobRecord, JobState},
    reply::{self, Refusal},
    units::Millis,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    front::Caller,
    input::{Json, Key},
    output::Found,
    problem::Problem,
    route::{Answer, POST, Route},
};
use quorla_node_network::{endpoint::ClientCredential, trust::Trust};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    handle::LedgerHandle,
    job_at::JobAt,
    people::name_of,
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    view::array::asking_tasks,
};

/// Jobs below the named one that are searched for its question.
const JOBS_SEARCHED_MAX: usize = 20_000;
/// Questions that a refusal names.
const NAMED_MAX: usize = 10;

/// Converts a question to the ledger's form.
pub(crate) fn kept(question: Question) -> Box<ledger::Question> {
    let Question { answers, within_ms, otherwise, answered_by, event } = question;
    let event = event.map(|topic| Box::new(AwaitedEvent { topic, receipt: None }));
    Box::new(ledger::Question { answers, within: within_ms.map(Millis), otherwise, answered_by, answer: None, event })
}

pub(crate) async fn answer_question(
    ledger: &LedgerHandle,
    trust: &Trust,
    scope: Scope,
    attempt: &str,
    caller: &Caller,
    given: AnswerQuestion,
) -> IndexedResult<QuestionAnswered> {
    let AnswerQuestion { request_id, job, answer, idempotency_key: key } = given;
    let reading = ledger.read(scope, attempt, ReadLevel::Linearizable).await?;
    check_job_token(&reading, attempt, caller)?;
    let named = reading.job(job)?.ok_or_else(|| refuse::unknown_job(attempt, job))?;
    let wakes = answer == AWAKE;
    let (newest, open) = ledger.look_with(ledger, move |ledger| open_questions(ledger, &reading, named, wakes)).await?;
    // Without exactly one question, the ledger still knows whether this request repeats one that had it (R10).
    let asked = if let [only] = open.as_slice() { only } else { &newest };
    check_who_answers(trust, attempt, caller, asked)?;
    let command = Command::AnswerQuestion(command::AnswerQuestion {
        request: scope.request(request_id, key),
        job: asked.id,
        answer: answer.clone(),
        above: Some(job).filter(|job| *job != asked.id),
    });
    let change = async {
        match ledger.propose(attempt, &command).await? {
            reply::Reply::Answered => Ok(QuestionAnswered { job_id: job, answer }),
            reply::Reply::Refused(Refusal::JobAsksNothing) if open.len() > 1 => Err(several(attempt, job, &open)),
            reply::Reply::Refused(refusal @ Refusal::JobHasEnded(_)) => {
                Err(too_late(ledger, scope, attempt, caller, asked.id).await.unwrap_or_else(|| {
                    refusal
                        .to_error(attempt)
                        .hint("It needs no answer any more. `quorla job info` shows how it has ended.")
                }))
            }
            reply::Reply::Refused(refusal) => Err(refusal.to_error(attempt)),
            _ => Err(refuse::unexpected(attempt)),
        }
    };
    ledger.visible_after(attempt, change).await
}

/// The refusal of a second answer, which says who gave the first. `None` if the job has ended without an answer.
async fn too_late(
    ledger: &LedgerHandle,
    scope: Scope,
    attempt: &str,
    caller: &Caller,
    job: JobId,
) -> Option<ErrorBody> {
    let reading = ledger.read(scope, attempt, ReadLevel::Linearizable).await.ok()?;
    let record = reading.job(job).ok()??;
    let question = record.question()?;
    let answer = question.answer.as_ref()?;
    // A freely written answer may be long, and the holder of a signed URL is not told the names of people.
    let text = if question.answers.contains(&answer.text) { format!(" with {:?}", answer.text) } else { String::new() };
    let by = match answer.by {
        None => ", by its default".to_owned(),
        Some(_) if matches!(caller.peer.shown, ClientCredential::JobUrl(_)) => String::new(),
        Some(by) => format!(", by {}", quorla_api::words::who(&name_of(ledger, by))),
    };
    let error = ErrorBody::new(ErrorCode::JobHasEnded, format!("{attempt}: it was answered already{text}{by}"));
    Some(error.hint("The first answer counts, and yours has changed nothing."))
}

/// The last continuation of a job, and the open questions below it. If `wakes`, its sleeps count too, and come first.
pub(crate) fn open_questions(
    ledger: &LedgerHandle,
    reading: &Reading,
    mut job: JobRecord,
    wakes: bool,
) -> ApiResult<(JobRecord, Vec<JobRecord>)> {
    while let Some(next) = job.flow().and_then(|flow| flow.continued_as).map_or(Ok(None), |next| reading.job(next))? {
        job = next;
    }
    let mut open = Vec::new();
    let mut unread = vec![job.clone()];
    for _ in 0..JOBS_SEARCHED_MAX {
        let Some(above) = unread.pop() else { break };
        if matches!(above.state, JobState::Asked { .. }) {
            open.push(above);
            continue;
        }
        let mut steps: Vec<JobId> = ledger.inspect(|ledger| ledger.live_steps_of(above.id).collect());
        steps.extend(above.run().into_iter().flat_map(|run| &run.steps).filter_map(|step| step.job));
        let arrays: Vec<JobId> = steps.extract_if(.., |step| step.is_array()).collect();
        steps.extend(arrays.into_iter().flat_map(|array| asking_tasks(ledger, array)));
        for step in steps {
            unread.extend(reading.job(step)?.filter(|step| !step.state.is_ended()));
        }
    }
    if !unread.is_empty() {
        let message = format!("answer a question: job {} has too many live steps to search", job.id);
        return Err(ErrorBody::new(ErrorCode::LimitExceeded, message).hint("Give the id of the question."));
    }
    let is_sleep = |job: &JobRecord| job.question().is_some_and(ledger::Question::is_sleep);
    let wakes = wakes && open.iter().any(is_sleep);
    open.retain(|job| if wakes { is_sleep(job) } else { job.question().is_some_and(ledger::Question::is_for_people) });
    Ok((job, open))
}

fn several(attempt: &str, job: JobId, open: &[JobRecord]) -> ErrorBody {
    let named: Vec<String> = open.iter().take(NAMED_MAX).map(|open| format!("{} ({})", open.id, open.name)).collect();
    ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: job {job} asks {} questions", open.len()))
        .hint(format!("Give the id of one of them: {}", named.join(", ")))
}

/// R51: a program must not answer its own question, unless a person has said so in the definition of its service.
pub(crate) fn check_job_token(reading: &Reading, attempt: &str, caller: &Caller) -> ApiResult<()> {
    let ClientCredential::Job(peer) = &caller.peer.shown else { return Ok(()) };
    let own = reading.job(peer.requester.job)?;
    let service = own.as_ref().and_then(JobRecord::instance).map(|instance| instance.terms.service.as_str());
    let record = service.map_or(Ok(None), |name| reading.definition(name))?;
    let version = record.map_or(Ok(None), |record| reading.definition_version(&record.name, record.version))?;
    if version.is_some_and(|version| version.template.definition.answers_questions) {
        return Ok(());
    }
    let error = ErrorBody::new(ErrorCode::Denied, format!("{attempt}: the token of a job can't do that"));
    Err(error.hint("The instances of a service can, if its definition has answers_questions = true."))
}

/// Only this layer knows the names of tokens.
fn check_who_answers(trust: &Trust, attempt: &str, caller: &Caller, record: &JobRecord) -> ApiResult<()> {
    let denied = |why: String| Err(ErrorBody::new(ErrorCode::Denied, format!("{attempt}: {why}")));
    // The holder of a signed URL may do no more than the service that has signed it.
    let is_job = matches!(caller.peer.shown, ClientCredential::Job(_) | ClientCredential::JobUrl(_));
    if is_job && record.question().is_none() {
        // The ledger will find nothing to answer, unless the outcome of this job becomes unknown meanwhile (R42).
        let may_ask = record.restart() == Restart::Never;
        return if may_ask {
            denied("only a person can say whether this job has done its work".to_owned())
        } else {
            Ok(())
        };
    }
    let Some(asked) = record.question() else { return Ok(()) };
    let token = trust.ledger().tokens().find(TokenId(caller.principal.0)).map(|token| token.name.clone());
    // A job acts for its submitter, but has neither the token nor the name of that person.
    let is_caller = |name: &String| !is_job && (*name == caller.peer.name || Some(name) == token.as_ref());
    if !asked.answered_by.is_empty() && !asked.answered_by.iter().any(is_caller) {
        return denied(format!("only holders of these tokens may: {}", asked.answered_by.join(", ")));
    }
    // R51
    if is_job && !is_open_to_programs(record) {
        return denied("a service or a signed URL can only answer what a program asks with `ask`".to_owned());
    }
    Ok(())
}

/// Whether it is a question of `ask` that names no one who must answer it. Only a person settles an unknown outcome (R103),
/// or a stop (R147).
pub(crate) fn is_open_to_programs(record: &JobRecord) -> bool {
    let is_of_program = record.step_of().is_some() && record.attempts_made == 0 && !record.needs_consent();
    is_of_program
        && !is_stop(&record.name)
        && record
            .question()
            .is_some_and(|asked| !asked.is_sleep() && asked.answered_by.is_empty() && asked.answers != [DONE, NOT_DONE])
}

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(
            POST,
            "/v1/jobs/{id}/answer",
            "answer_question",
            "Answer a question, or the one that a job asks",
            answer,
        )
        .tried_with(r#"{"answer": "yes"}"#),
    ]
}

/// The answer to a question.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Given {
    /// One of the answers that the question allows.
    answer: String,
}

async fn answer(
    asked: RequestContext,
    (JobAt(job), Json(given), Key(key)): (JobAt, Json<Given>, Key),
) -> Answer<Found<QuestionAnswered>> {
    let request_id = asked.front().draw_request();
    let given = AnswerQuestion { request_id, job, answer: given.answer, idempotency_key: key };
    match ask!(asked, Request::Step(StepRequest::Answer(given)), Reply::Step) {
        StepReply::Answer(answered) => Ok(Found(answered)),
        _ => Err(Problem::unexpected()),
    }
}
