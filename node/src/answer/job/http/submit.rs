//! Jobs that are submitted: one as JSON, or any number as lines, each answered as soon as it is accepted.
//!
//! Lines are read no faster than jobs are accepted, so that a file of any size takes the same memory. Answers come in
//! the order of the lines.

use axum::body::{Body, BodyDataStream};
use axum::http::StatusCode;
use axum::response::Response;
use bytes::{Bytes, BytesMut};
use futures::{Stream, StreamExt as _, stream};
use quorla_client::{ErrorBody, ErrorCode, JobRequest, ReadJobError, Reply, Request, Submit, Submitted, text};
use serde_json::json;

use crate::http::{
    asked::{Asked, ask},
    bounds::{LINES, media_type, next_piece, too_large},
    document::Operation,
    input::{Key, Received, json_body},
    live::{Form, Live, line},
    output::{Made, json as written},
    problem::Problem,
    route::{Answer, Input, Output},
};

/// Jobs of one request on their way at once: enough for one entry after another, and little memory if they are large.
const AT_ONCE_MAX: usize = 64;
/// Answers that are written together, where they are ready.
const TOGETHER_MAX: usize = 64;

/// A job or an array that was accepted: on fsynced disk on a majority.
pub(crate) struct Accepted(pub(crate) Submitted);

impl Output for Accepted {
    fn describe(operation: &mut Operation<'_>) {
        Made::<Submitted>::describe(operation);
        let schema = operation.schema::<Submitted>();
        operation.gives(
            StatusCode::OK,
            "A job with this idempotency key was accepted before.",
            Form::Json.media_type(),
            schema,
        );
    }

    fn respond(self) -> Response {
        let status = if self.0.existing { StatusCode::OK } else { StatusCode::CREATED };
        written(status, &self.0)
    }
}

/// What is to be submitted.
pub(super) enum Jobs {
    One(Box<JobRequest>),
    Lines(Body),
}

impl Input for Jobs {
    fn describe(operation: &mut Operation<'_>) {
        let schema = operation.schema::<JobRequest>();
        let lines = json!({ "type": "string", "description": "One job per line.", "x-item": schema });
        operation.takes(Form::Json.media_type(), schema, true);
        operation.takes(LINES, lines, true);
    }

    async fn read(asked: &Asked, received: &mut Received) -> Answer<Self> {
        if media_type(&received.headers).as_deref() == Some(LINES) {
            return Ok(Self::Lines(received.body()));
        }
        let body = json_body(asked, received).await?;
        read_job(0, &body).map(|job| Self::One(Box::new(job)))
    }
}

/// What became of it.
pub(super) enum Taken {
    One(Accepted),
    Each(Live),
}

impl Output for Taken {
    fn describe(operation: &mut Operation<'_>) {
        let [accepted, refused] = [operation.schema::<Submitted>(), operation.schema::<Problem>()];
        let schema =
            json!({ "type": "string", "description": "One line per job.", "x-item": { "anyOf": [accepted, refused] } });
        let words = "The result for each line; or the job that was accepted before with this idempotency key.";
        operation.gives(StatusCode::OK, words, LINES, schema);
        Accepted::describe(operation);
    }

    fn respond(self) -> Response {
        match self {
            Self::One(accepted) => accepted.respond(),
            Self::Each(live) => live.respond(),
        }
    }
}

pub(super) async fn submit(asked: Asked, (Key(key), jobs): (Key, Jobs)) -> Answer<Taken> {
    match jobs {
        Jobs::One(job) => submit_one(&asked, key, *job).await.map(|submitted| Taken::One(Accepted(submitted))),
        Jobs::Lines(_) if key.is_some() => {
            Err(Problem::invalid("submit jobs: Idempotency-Key is for one job; each line has its own idempotency_key"))
        }
        Jobs::Lines(body) => submit_lines(asked, body).await.map(Taken::Each),
    }
}

/// Submits a job under a new id. `key`, from the header, is used if the job has no idempotency key of its own.
pub(crate) async fn submit_one(asked: &Asked, key: Option<String>, mut job: JobRequest) -> Answer<Submitted> {
    job.idempotency_key = job.idempotency_key.or(key);
    let submit = Submit { job_id: asked.front().draw_job(), job };
    Ok(ask!(asked, Request::Submit(Box::new(submit)), Reply::Submitted))
}

async fn submit_lines(asked: Asked, body: Body) -> Answer<Live> {
    let mut lines = Box::pin(lines(body, asked.body_bytes_max()));
    // Before the answer begins: a client may wait for a word before it sends anything.
    let first = lines.next().await.ok_or_else(|| Problem::invalid("submit jobs: the body has no lines"))??;
    let answers = stream::iter([Ok(first)]).chain(lines).map(move |read| {
        let asked = asked.clone();
        async move {
            let submitted = match read.and_then(|(before, text)| read_job(before, &text)) {
                Ok(job) => submit_one(&asked, None, job).await,
                Err(problem) => Err(problem),
            };
            submitted.map_or_else(|problem| line(&problem), |submitted| line(&submitted))
        }
    });
    let together = answers.buffered(AT_ONCE_MAX).ready_chunks(TOGETHER_MAX);
    Ok(Live::new(Form::Lines, Bytes::new(), together.map(|answers| Ok(Bytes::from(answers.concat())))))
}

/// A body that is read line by line.
struct Lines {
    pieces: BodyDataStream,
    read: BytesMut,
    /// Bytes of it without the end of a line.
    searched: usize,
    /// Lines before the next one.
    before: usize,
    line_bytes_max: u64,
    is_over: bool,
}

/// Lines that are not empty, each with the number of those before it. A body that breaks off is the last of them.
fn lines(body: Body, line_bytes_max: u64) -> impl Stream<Item = Answer<(usize, Bytes)>> + Send {
    let (read, searched, before, is_over) = Default::default();
    let lines = Lines { pieces: body.into_data_stream(), read, searched, before, line_bytes_max, is_over };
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

/// A job from JSON, with the place and the nearest name of what is wrong in it.
fn read_job(lines_before: usize, text: &[u8]) -> Answer<JobRequest> {
    let line = text::line(lines_before + 1, text);
    let text = line.map_err(|reason| Problem::invalid(format!("read a job from JSON: {reason}")))?;
    JobRequest::from_json_after(lines_before, text).map_err(|error| {
        let code = match error {
            ReadJobError::UnknownField { .. } => ErrorCode::UnknownField,
            ReadJobError::Malformed { .. } => ErrorCode::InvalidRequest,
        };
        ErrorBody::new(code, error.to_string()).into()
    })
}
