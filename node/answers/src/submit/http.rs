//! Submits jobs over HTTP: one as JSON, or any number as JSON lines, each answered as soon as it is accepted.
//!
//! Lines are read no faster than jobs are accepted, so a file of any size takes the same memory. Jobs are accepted and
//! answered in the order of the lines.

use axum::{
    body::{Body, BodyDataStream},
    http::StatusCode,
    response::Response,
};
use bytes::{Bytes, BytesMut};
use futures::{FutureExt as _, Stream, StreamExt as _, stream};
use quorla_api::{
    ErrorBody, ErrorCode, JobId, JobRequest, JobView, ReadJobError, ReadLevel, Reply, Request, Submit, Submitted, Wait,
    limits::{RUN_MS_MAX, SUBMIT_MANY_BYTES_TARGET, SUBMIT_MANY_JOBS_MAX, WAIT_MS_MAX},
    retry::TryOutcome,
    text,
};
use quorla_node_http::{
    ask,
    bounds::{LINES, media_type, next_piece, too_large},
    context::RequestContext,
    document::Operation,
    input::{Key, Query, Received, json_body},
    live::{Live, ResponseFormat, line},
    output::{Created, json as written},
    problem::Problem,
    route::{Answer, Input, Output},
};
use serde_json::json;

use crate::{handle::not_tried, refuse::unexpected, result::ApiResult};

/// An accepted job or array: a majority has synced it to disk.
pub(crate) struct Accepted(pub(crate) Submitted);

impl Output for Accepted {
    fn describe(operation: &mut Operation<'_>) {
        Created::<Submitted>::describe(operation);
        let schema = operation.schema::<Submitted>();
        operation.gives(
            StatusCode::OK,
            "A job with this idempotency key, or an equal unique one, was accepted before.",
            ResponseFormat::Json.media_type(),
            schema,
        );
    }

    fn respond(self) -> Response {
        let status = if self.0.existing { StatusCode::OK } else { StatusCode::CREATED };
        written(status, &self.0)
    }
}

/// The body of a submit: one job, or one job per line.
pub(crate) enum SubmitBody {
    One(Box<JobRequest>),
    Lines(Body),
}

impl Input for SubmitBody {
    fn describe(operation: &mut Operation<'_>) {
        let schema = operation.schema::<JobRequest>();
        let lines = json!({ "type": "string", "description": "One job per line.", "x-item": schema });
        operation.takes(ResponseFormat::Json.media_type(), schema, true);
        operation.takes(LINES, lines, true);
    }

    async fn read(asked: &RequestContext, received: &mut Received) -> Answer<Self> {
        if media_type(&received.headers).as_deref() == Some(LINES) {
            return Ok(Self::Lines(received.body()));
        }
        let body = json_body(asked, received).await?;
        read_job(0, &body).map(|job| Self::One(Box::new(job)))
    }
}

/// The response to a submit: one result, or one per line.
pub(crate) enum SubmitResponse {
    One(JobResponse),
    Each(Live),
}

impl Output for SubmitResponse {
    fn describe(operation: &mut Operation<'_>) {
        let [accepted, refused] = [operation.schema::<Submitted>(), operation.schema::<Problem>()];
        let schema =
            json!({ "type": "string", "description": "One line per job.", "x-item": { "anyOf": [accepted, refused] } });
        let words = "The result for each line; or the job that was accepted before with this idempotency key.";
        operation.gives(StatusCode::OK, words, LINES, schema);
        JobResponse::describe(operation);
    }

    fn respond(self) -> Response {
        match self {
            Self::One(called) => called.respond(),
            Self::Each(live) => live.respond(),
        }
    }
}

/// Options for the submit of one job.
#[derive(serde::Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SubmitQuery {
    /// Reply with the job when it ends, or after this many milliseconds (at most 30,000). Not allowed with JSON lines.
    wait_ms: Option<u64>,
    /// The id of the job, if the client has to know it beforehand. Repeating the request with it creates no second job. Not allowed
    /// with JSON lines. Default: a new one.
    id: Option<JobId>,
}

pub(crate) async fn submit(
    asked: RequestContext,
    (Query(how), Key(key), jobs): (Query<SubmitQuery>, Key, SubmitBody),
) -> Answer<SubmitResponse> {
    match jobs {
        SubmitBody::One(job) => {
            let job_id = how.id.unwrap_or_else(|| asked.front().draw_job());
            JobResponse::submit(&asked, key, Submit { job_id, job: *job }, how.wait_ms).await.map(SubmitResponse::One)
        }
        SubmitBody::Lines(_) if how.id.is_some() => Err(Problem::invalid("submit jobs: id is for one job")),
        SubmitBody::Lines(_) if how.wait_ms.is_some() => Err(Problem::invalid("submit jobs: wait_ms is for one job")),
        SubmitBody::Lines(_) if key.is_some() => {
            Err(Problem::invalid("submit jobs: Idempotency-Key is for one job; each line has its own idempotency_key"))
        }
        SubmitBody::Lines(body) => submit_lines(asked, body).await.map(SubmitResponse::Each),
    }
}

/// Submits a job under a new id. `key`, from the header, is used if the job has no idempotency key of its own.
pub(crate) async fn submit_one(asked: &RequestContext, key: Option<String>, mut job: JobRequest) -> Answer<Submitted> {
    job.idempotency_key = job.idempotency_key.or(key);
    let submit = Submit { job_id: asked.front().draw_job(), job };
    Ok(ask!(asked, Request::Submit(Box::new(submit)), Reply::Submitted))
}

async fn submit_lines(asked: RequestContext, body: Body) -> Answer<Live> {
    let mut lines = Box::pin(lines(body, asked.body_bytes_max()));
    // Read before the response begins: a client may wait for the server's go-ahead before it sends the body.
    let first = lines.next().await.ok_or_else(|| Problem::invalid("submit jobs: the body has no lines"))??;
    let lines = stream::iter([Ok(first)]).chain(lines).fuse();
    let answers =
        stream::unfold((lines, OrderedSubmitter { asked, must_repeat: false }), |(mut lines, mut order)| async move {
            let mut next = Some(lines.next().await?);
            let mut jobs = Vec::new();
            let mut bytes = 0;
            while let Some(read) = next {
                bytes += read.as_ref().map_or(0, |(_, text)| text.len());
                jobs.push(read.and_then(|(before, text)| read_job(before, &text)));
                let has_room = jobs.len() < SUBMIT_MANY_JOBS_MAX && bytes < SUBMIT_MANY_BYTES_TARGET;
                next = if has_room { lines.next().now_or_never().flatten() } else { None };
            }
            let answers = order.submit(jobs).await;
            Some((Ok(answers), (lines, order)))
        });
    Ok(Live::new(ResponseFormat::Lines, Bytes::new(), answers))
}

/// Submits the lines of one request, one batch after another.
struct OrderedSubmitter {
    asked: RequestContext,
    /// Whether the client has to repeat a job with a key. Later jobs with keys must not overtake it.
    must_repeat: bool,
}

impl OrderedSubmitter {
    /// Returns one line for each job.
    async fn submit(&mut self, jobs: Vec<Answer<JobRequest>>) -> Bytes {
        let mut ids: Vec<JobId> = jobs.iter().map(|_| self.asked.front().draw_job()).collect();
        ids.sort_unstable();
        let mut submits = Vec::new();
        // For each line: why it is not sent, or whether its job has a key.
        let mut sent: Vec<Answer<bool>> = Vec::new();
        for (job, job_id) in jobs.into_iter().zip(ids) {
            sent.push(job.and_then(|job| {
                let has_key = job.key.is_some() || job.workspace.is_some();
                if has_key && self.must_repeat {
                    return Err(not_tried("submit a job").into());
                }
                submits.push(Submit { job_id, job });
                Ok(has_key)
            }));
        }
        let mut outcomes = self.outcomes(submits).await.into_iter();
        let mut answers = Vec::new();
        for sent in sent {
            let outcome = sent.and_then(|has_key| {
                let outcome = outcomes.next().ok_or_else(Problem::unexpected)?;
                self.must_repeat |= has_key && outcome.as_ref().is_err_and(|error| !is_final(error));
                outcome.map_err(Problem::from)
            });
            answers.push(outcome.map_or_else(|problem| line(&problem), |submitted| line(&submitted)));
        }
        Bytes::from(answers.concat())
    }

    async fn outcomes(&self, submits: Vec<Submit>) -> Vec<ApiResult<Submitted>> {
        if submits.is_empty() {
            return Vec::new();
        }
        match self.ask(submits.clone()).await {
            // One job can be the reason, for example if it contains a secret. The others are still accepted.
            Err(error) if is_final(&error) && submits.len() > 1 => {
                let mut each = Vec::new();
                for submit in submits {
                    each.extend(self.ask(vec![submit]).await.unwrap_or_else(|error| vec![Err(error)]));
                }
                each
            }
            outcomes => outcomes.unwrap_or_else(|error| vec![Err(error); submits.len()]),
        }
    }

    async fn ask(&self, submits: Vec<Submit>) -> ApiResult<Vec<ApiResult<Submitted>>> {
        match self.asked.answer(Request::SubmitMany(submits)).await? {
            Reply::SubmittedMany(outcomes) => Ok(outcomes),
            _ => Err(unexpected("submit jobs")),
        }
    }
}

/// Whether clients give up after this error.
fn is_final(error: &ErrorBody) -> bool {
    matches!(error.outcome(), TryOutcome::Refused { .. })
}

/// A body that is read line by line.
struct Lines {
    pieces: BodyDataStream,
    read: BytesMut,
    /// How many bytes of `read` are known to contain no line break.
    searched: usize,
    /// How many lines precede the next one.
    before: usize,
    line_bytes_max: u64,
    is_over: bool,
}

/// The non-empty lines, each with the number of lines before it. If the body breaks off, the error is the last item.
fn lines(body: Body, line_bytes_max: u64) -> impl Stream<Item = Answer<(usize, Bytes)>> + Send {
    let lines = Lines {
        pieces: body.into_data_stream(),
        read: BytesMut::new(),
        searched: 0,
        before: 0,
        line_bytes_max,
        is_over: false,
    };
    stream::unfold(lines, |mut lines| async move {
        let next = lines.next().await.transpose()?;
        if next.is_err() {
            lines.is_over = true;
            lines.read.clear();
        }
        Some((next, lines))
    })
}

impl Lines {
    async fn next(&mut self) -> Answer<Option<(usize, Bytes)>> {
        loop {
            let end = self.read[self.searched..].iter().position(|byte| *byte == b'\n');
            let begun = std::mem::take(&mut self.searched);
            let text = match end {
                Some(end) => self.read.split_to(begun + end + 1),
                None if self.is_over => self.read.split(),
                None => {
                    let searched = self.read.len();
                    self.read_more().await?;
                    self.searched = searched;
                    continue;
                }
            };
            if !text.trim_ascii().is_empty() {
                self.before += 1;
                return Ok(Some((self.before - 1, text.freeze())));
            }
            if end.is_none() {
                return Ok(None);
            }
            self.before += 1;
        }
    }

    async fn read_more(&mut self) -> Answer<()> {
        if u64::try_from(self.read.len()).unwrap_or(u64::MAX) > self.line_bytes_max {
            return Err(too_large("line", self.line_bytes_max));
        }
        match next_piece(&mut self.pieces).await? {
            Some(piece) => self.read.extend_from_slice(&piece),
            None => self.is_over = true,
        }
        Ok(())
    }
}

/// Parses a job from JSON. An error has the position of the mistake, and the most similar valid name.
fn read_job(lines_before: usize, text: &[u8]) -> Answer<JobRequest> {
    let line = text::utf8(lines_before + 1, text);
    let text = line.map_err(|reason| Problem::invalid(format!("read a job from JSON: {reason}")))?;
    JobRequest::from_json_after(lines_before, &text).map_err(|error| {
        let code = match error {
            ReadJobError::UnknownField { .. } => ErrorCode::UnknownField,
            ReadJobError::Malformed { .. } => ErrorCode::InvalidRequest,
        };
        ErrorBody::new(code, error.to_string()).into()
    })
}

/// The response to a submit or call that may wait for the job's end.
pub(crate) enum JobResponse {
    Accepted(Accepted),
    Ended(Box<JobView>),
    Runs(Box<JobView>),
}

impl JobResponse {
    /// Submits a job, and waits for it if the caller wants that. `key` is used if the job has no idempotency key of its own.
    pub(crate) async fn submit(
        asked: &RequestContext,
        key: Option<String>,
        mut submit: Submit,
        wait_ms: Option<u64>,
    ) -> Answer<Self> {
        submit.job.idempotency_key = submit.job.idempotency_key.or(key);
        let Some(rest_ms) = wait_ms.and_then(|wait_ms| wait_ms.checked_sub(RUN_MS_MAX)) else {
            let submitted = ask!(asked, Request::Submit(Box::new(submit)), Reply::Submitted);
            return Ok(Self::after(asked, submitted, wait_ms).await);
        };
        // Submit and wait in one request. For a short job, this saves the round trip to a majority that a separate wait
        // begins with.
        let job_id = submit.job_id;
        let submitted = match asked.ask(Request::Run(Box::new(submit))).await? {
            Reply::Waited(job) if job.state.is_ended() => return Ok(Self::Ended(job)),
            Reply::Waited(job) => Submitted { job_id: job.id, existing: job.id != job_id },
            Reply::Submitted(submitted) => submitted,
            _ => return Err(Problem::unexpected()),
        };
        Ok(Self::after(asked, submitted, Some(rest_ms)).await)
    }

    /// Waits for an accepted job, if the caller wants that.
    pub(crate) async fn after(asked: &RequestContext, submitted: Submitted, wait_ms: Option<u64>) -> Self {
        let Some(timeout_ms) = wait_ms else { return Self::Accepted(Accepted(submitted)) };
        let wait =
            Wait { job: submitted.job_id, timeout_ms: timeout_ms.min(WAIT_MS_MAX), read: ReadLevel::Linearizable };
        match asked.ask(Request::Wait(wait)).await {
            Ok(Reply::Waited(job)) if job.state.is_ended() => Self::Ended(job),
            Ok(Reply::Waited(job)) => Self::Runs(job),
            // After an error, the caller would try again, and the job would run twice.
            _ => Self::Accepted(Accepted(submitted)),
        }
    }
}

impl Output for JobResponse {
    fn describe(operation: &mut Operation<'_>) {
        let [submitted, job] = [operation.schema::<Submitted>(), operation.schema::<JobView>()];
        let json = ResponseFormat::Json.media_type();
        operation.gives(StatusCode::CREATED, "It is accepted.", json, submitted.clone());
        let either = json!({ "anyOf": [job, submitted] });
        operation.gives(StatusCode::OK, "The job, which has ended; or one that was accepted before.", json, either);
        operation.gives(StatusCode::ACCEPTED, "The job, which has not ended within the time.", json, job);
    }

    fn respond(self) -> Response {
        match self {
            Self::Accepted(accepted) => accepted.respond(),
            Self::Ended(job) => written(StatusCode::OK, &job),
            Self::Runs(job) => written(StatusCode::ACCEPTED, &job),
        }
    }
}
