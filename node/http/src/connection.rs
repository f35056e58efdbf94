//! `GET /v1/connection`: a WebSocket that carries the frames of the QUIC protocol, for clients that can't use UDP.
//!
//! Each request is checked and answered like one over HTTP, so any node can answer it, and a revoked token stops at once.
//! Such clients speak version 4 or later.

use std::{net::IpAddr, pin::pin};

use axum::{Router, extract::Request as HttpRequest, response::Response as HttpResponse, routing::get};
use bytes::{Bytes, BytesMut};
use futures::{FutureExt as _, StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use hyper_util::rt::TokioIo;
use quorla_api::{
    ErrorBody, ErrorCode, PROTOCOL_VERSION, Request, Response,
    codec::{CodecError, decode_body, encode_body_for, put_frame, take_frame},
    limits::{REQUEST_BYTES_IN_FLIGHT_MAX, REQUESTS_IN_FLIGHT_MAX, WAITS_IN_FLIGHT_MAX},
};
use quorla_client::Token;
use quorla_node_base::{metrics, tasks::Tasks};
use quorla_websocket::{PATH, Pipe, Side, carry};

use super::{
    context::RequestContext,
    entry,
    upgrade::{self, Opener},
};

/// Bytes of replies after which they are sent, even if more are ready.
const REPLY_BYTES_ENOUGH: usize = 64 << 10;

/// One open connection.
struct Connection {
    /// The request that opened it. From the first greeting on, it has that greeting's team.
    asked: RequestContext,
    token: Token,
    from: IpAddr,
    /// The client's protocol version, once it has greeted.
    version: Option<u16>,
    running: FuturesUnordered<BoxFuture<'static, Answered>>,
    request_bytes: usize,
}

struct Answered {
    id: u64,
    request_bytes: usize,
    response: Response,
}

pub(super) fn router() -> Router {
    Router::new().route(PATH, get(open))
}

async fn open(request: HttpRequest) -> HttpResponse {
    upgrade::accept(request, |upgraded, Opener { asked, token, from, tasks }| async move {
        let connection =
            Connection { asked, token, from, version: None, running: FuturesUnordered::new(), request_bytes: 0 };
        let (pipe, carrying) = carry(TokioIo::new(upgraded), Side::Server);
        let mut carrying = pin!(carrying);
        metrics::add_client_sessions(1);
        let reason = tokio::select! {
            reason = &mut carrying => reason,
            served = connection.serve(pipe, &tasks) => match served {
                Ok(()) => carrying.await,
                Err(error) => error.to_string(),
            },
        };
        metrics::add_client_sessions(-1);
        tracing::debug!(reason, "a client's connection ended");
    })
}

impl Connection {
    /// Serves until the client leaves, or the node stops and has answered what it has read.
    async fn serve(mut self, mut pipe: Pipe, tasks: &Tasks) -> Result<(), CodecError> {
        let mut received = BytesMut::new();
        let mut stopping = pin!(tasks.stopping());
        let mut is_reading = true;
        while is_reading || !self.running.is_empty() {
            tokio::select! {
                Some(first) = self.running.next() => {
                    if pipe.outgoing.send(self.replies(first)?).await.is_err() {
                        break;
                    }
                }
                bytes = pipe.incoming.recv(), if is_reading && self.has_room() => {
                    let Some(bytes) = bytes else { break };
                    received.extend_from_slice(&bytes);
                    while let Some((id, body)) = take_frame(&mut received)? {
                        self.begin(id, &body);
                    }
                }
                () = &mut stopping, if is_reading => is_reading = false,
            }
        }
        Ok(())
    }

    /// R21: the client library stays within these limits by itself. Other clients are slowed down.
    fn has_room(&self) -> bool {
        self.running.len() < REQUESTS_IN_FLIGHT_MAX + WAITS_IN_FLIGHT_MAX
            && self.request_bytes < REQUEST_BYTES_IN_FLIGHT_MAX
    }

    fn begin(&mut self, id: u64, body: &[u8]) {
        let request = decode_body::<Request>(body).map_err(|error| {
            ErrorBody::new(ErrorCode::MalformedFrame, format!("read a request: {error}"))
                .hint("The client's library may be newer than this node.")
        });
        if let (Ok(Request::Hello(hello)), None) = (&request, self.version) {
            self.version = Some(hello.version);
            self.asked = self.asked.clone().in_team(hello.team.as_deref());
        }
        let opener = self.asked.clone();
        let token = self.token.clone();
        let from = self.from;
        let answering = async move {
            let request = request?;
            let asked = match &request {
                // It does not count for the token's rate.
                Request::Hello(_) => opener,
                _ => entry::let_in_again(&opener, &token, from, request.worker().is_some())
                    .await
                    .map_err(super::problem::Problem::into_refusal)?,
            };
            Ok(asked.respond_once(request).await)
        };
        let request_bytes = body.len();
        self.request_bytes += request_bytes;
        let answered = move |response: Result<Response, ErrorBody>| Answered {
            id,
            request_bytes,
            response: response.unwrap_or_else(|error| Response { applied_index: 0, outcome: Err(error) }),
        };
        self.running.push(answering.map(answered).boxed());
    }

    /// The frames of this answer, and of the others that are ready.
    fn replies(&mut self, first: Answered) -> Result<Bytes, CodecError> {
        let version = self.version.unwrap_or(PROTOCOL_VERSION);
        let mut frames = BytesMut::new();
        let mut next = Some(first);
        while let Some(Answered { id, request_bytes, response }) = next.take() {
            self.request_bytes -= request_bytes;
            let response = response.readable_in(version);
            let body = encode_body_for(version, &response).or_else(|error| {
                let error = ErrorBody::new(ErrorCode::FrameTooLarge, format!("answer a request: {error}"));
                let outcome = Err(error.hint("Ask for fewer rows."));
                encode_body_for(version, &Response { applied_index: response.applied_index, outcome })
            })?;
            put_frame(&mut frames, id, &body)?;
            if frames.len() < REPLY_BYTES_ENOUGH {
                next = self.running.next().now_or_never().flatten();
            }
        }
        Ok(frames.freeze())
    }
}
