//! `GET /v1/channel`: a WebSocket that carries many requests of the API at once. PROTOCOL.md describes its messages.
//!
//! Each request goes through the same routes and the same check of its token as one over HTTP. Answers are sent as soon
//! as they are ready, in any order, so a wait holds up nothing. This file knows only the routes of workers, which have
//! separate slots (R21).

mod message;

use std::{net::IpAddr, time::Duration};

use axum::{
    Router,
    extract::{Request, State},
    http::HeaderName,
    response::{IntoResponse as _, Response},
    routing::get,
};
use futures::{
    FutureExt as _, SinkExt as _, StreamExt as _,
    future::{BoxFuture, poll_immediate},
    stream::FuturesUnordered,
};
use hyper::{service::Service as _, upgrade::Upgraded};
use hyper_util::{rt::TokioIo, service::TowerToHyperService};
use quorla_api::{
    ErrorBody, ErrorCode, TRACEPARENT_HEADER,
    limits::{REQUEST_BYTES_IN_FLIGHT_MAX, REQUESTS_IN_FLIGHT_MAX},
};
use quorla_client::Token;
use quorla_node_base::tasks::Tasks;
use tokio::time::{Instant, MissedTickBehavior, interval_at};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{
        Error, Message,
        protocol::{CloseFrame, Role, WebSocketConfig, frame::coding::CloseCode},
    },
};

use super::{
    bounds,
    context::RequestContext,
    entry,
    problem::Problem,
    upgrade::{self, Opener},
};

use message::ChannelRequest;

const PATH: &str = "/v1/channel";
/// The Python library of 0.4 sends `traceparent` only if this header names it.
const FIELDS: HeaderName = HeaderName::from_static("quorla-channel-fields");
/// Bytes of one message of a client.
const MESSAGE_BYTES_MAX: usize = 8 << 20;
/// Bytes of answers after which a message is sent, even if more are ready.
const MESSAGE_BYTES_ENOUGH: usize = 256 << 10;
/// The library clears a buffer of this size before each read, and most messages are small.
const READ_BYTES: usize = 16 << 10;
/// Requests of workers in flight on one channel, in addition to the others.
const WORKER_REQUESTS_MAX: usize = 1_024;
/// More than this are in flight only until the refusals of the last message are sent.
const READ_WHILE_AT_MOST: usize = REQUESTS_IN_FLIGHT_MAX + WORKER_REQUESTS_MAX;
/// Keeps load balancers from closing an idle channel, and shows that a client has gone.
const PING_EVERY: Duration = Duration::from_secs(15);
/// When to repeat a request for which the channel has no room.
const FULL_RETRY_AFTER_MS: u64 = 100;
/// RFC 6455, section 5.5.
const CLOSE_REASON_BYTES_MAX: usize = 123;

type Socket = WebSocketStream<TokioIo<Upgraded>>;

/// One open channel.
struct Channel {
    routes: TowerToHyperService<Router>,
    /// The request that opened it.
    asked: RequestContext,
    token: Token,
    from: IpAddr,
    running: FuturesUnordered<BoxFuture<'static, EncodedAnswer>>,
    of_workers: InFlight,
    of_others: InFlight,
}

#[derive(Default)]
struct InFlight {
    requests: usize,
    bytes: usize,
}

struct EncodedAnswer {
    /// The answer, as JSON.
    text: String,
    /// The slot that its request took; `None` if the channel was full.
    place: Option<RequestSlot>,
}

#[derive(Clone, Copy)]
struct RequestSlot {
    is_of_worker: bool,
    bytes: usize,
}

/// The route that opens a channel to these routes.
pub(super) fn router(routes: Router) -> Router {
    Router::new().route(PATH, get(open)).with_state(routes.with_state(()))
}

async fn open(State(routes): State<Router>, request: Request) -> Response {
    let response = upgrade::accept(request, |upgraded, Opener { asked, token, from, tasks }| async move {
        let channel = Channel {
            routes: TowerToHyperService::new(routes),
            asked,
            token,
            from,
            running: FuturesUnordered::new(),
            of_workers: InFlight::default(),
            of_others: InFlight::default(),
        };
        let config = WebSocketConfig::default()
            .read_buffer_size(READ_BYTES)
            .max_message_size(Some(MESSAGE_BYTES_MAX))
            .max_frame_size(Some(MESSAGE_BYTES_MAX));
        let mut socket = WebSocketStream::from_raw_socket(TokioIo::new(upgraded), Role::Server, Some(config)).await;
        if let Err(error) = channel.serve(&mut socket, &tasks).await {
            tracing::debug!(%error, "a channel broke");
        }
    });
    ([(FIELDS, TRACEPARENT_HEADER)], response).into_response()
}

impl Channel {
    /// Serves until the client closes the channel, or the node stops. While a client reads nothing, its requests stand still,
    /// so their answers don't pile up.
    async fn serve(mut self, socket: &mut Socket, tasks: &Tasks) -> Result<(), Error> {
        let mut pings = interval_at(Instant::now() + PING_EVERY, PING_EVERY);
        pings.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut stopping = std::pin::pin!(tasks.stopping());
        let (code, mut reason) = loop {
            tokio::select! {
                Some(first) = self.running.next() => socket.send(self.answers(first).await).await?,
                received = socket.next(), if self.running.len() <= READ_WHILE_AT_MOST => match received {
                    Some(Ok(Message::Text(text))) => {
                        if let Err(error) = message::read(&text).map(|requests| self.begin_all(requests)) {
                            break (CloseCode::Invalid, format!("read a list of requests: {error}"));
                        }
                    }
                    Some(Ok(Message::Binary(_))) => break (CloseCode::Unsupported, "send JSON as text".to_owned()),
                    Some(Ok(_)) => {}
                    Some(Err(Error::Capacity(_))) => {
                        break (CloseCode::Size, format!("a message may have at most {MESSAGE_BYTES_MAX} bytes"));
                    }
                    Some(Err(error)) => return Err(error),
                    None => return Ok(()),
                },
                _ = pings.tick() => socket.send(Message::Ping(Default::default())).await?,
                () = &mut stopping => {
                    while let Some(first) = self.running.next().await {
                        socket.send(self.answers(first).await).await?;
                    }
                    break (CloseCode::Away, "the node is stopping".to_owned());
                }
            }
        };
        reason.truncate(reason.floor_char_boundary(CLOSE_REASON_BYTES_MAX));
        socket.close(Some(CloseFrame { code, reason: reason.into() })).await
    }

    fn begin_all(&mut self, requests: Vec<ChannelRequest<'_>>) {
        for inner in requests {
            let id = inner.id;
            let is_of_worker = inner.path.starts_with(entry::WORKERS);
            let place = RequestSlot { is_of_worker, bytes: inner.bytes() };
            let place = self.take(place).then_some(place);
            let request = place.ok_or_else(full).and_then(|_| inner.into_request());
            let routes = self.routes.clone();
            let asked = self.asked.clone();
            let token = self.token.clone();
            let from = self.from;
            let answering = async move {
                let mut request = request?;
                let asked = entry::let_in_again(&asked, &token, from, is_of_worker).await?.in_span(request.headers());
                request.extensions_mut().insert(asked);
                let Ok(response) = bounds::in_time(routes.call(request)).await?;
                Ok::<_, Problem>(response)
            };
            let answered = async move {
                let response = answering.await.unwrap_or_else(|problem| problem.into_response());
                EncodedAnswer { text: message::answer(id, response).await, place }
            };
            self.running.push(answered.boxed());
        }
    }

    /// One message with this answer and all others that are ready.
    async fn answers(&mut self, first: EncodedAnswer) -> Message {
        let mut text = String::new();
        let mut next = Some(first);
        while let Some(answered) = next.take() {
            text.push(if text.is_empty() { '[' } else { ',' });
            text.push_str(&answered.text);
            if let Some(place) = answered.place {
                let in_flight = self.in_flight(place);
                in_flight.requests -= 1;
                in_flight.bytes -= place.bytes;
            }
            if text.len() < MESSAGE_BYTES_ENOUGH {
                next = poll_immediate(self.running.next()).await.flatten();
            }
        }
        text.push(']');
        Message::text(text)
    }

    /// Takes a slot. Returns false if the channel is full.
    fn take(&mut self, place: RequestSlot) -> bool {
        let requests_max = if place.is_of_worker { WORKER_REQUESTS_MAX } else { REQUESTS_IN_FLIGHT_MAX };
        let in_flight = self.in_flight(place);
        let fits = in_flight.requests < requests_max && in_flight.bytes + place.bytes <= REQUEST_BYTES_IN_FLIGHT_MAX;
        if fits {
            in_flight.requests += 1;
            in_flight.bytes += place.bytes;
        }
        fits
    }

    const fn in_flight(&mut self, place: RequestSlot) -> &mut InFlight {
        if place.is_of_worker { &mut self.of_workers } else { &mut self.of_others }
    }
}

fn full() -> Problem {
    let mib = REQUEST_BYTES_IN_FLIGHT_MAX >> 20;
    let message =
        format!("this channel has {REQUESTS_IN_FLIGHT_MAX} requests or {mib} MiB in flight, which is the limit");
    let error = ErrorBody::new(ErrorCode::Overloaded, message).retry_after_ms(FULL_RETRY_AFTER_MS);
    error.hint("Wait for some answers, or open another channel.").into()
}
