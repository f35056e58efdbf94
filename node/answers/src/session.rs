//! Serves one stream of a client: reads requests and writes replies in any order, until either side is done.
//!
//! Many requests are in flight at once, and none waits for another. The client library's limits on their number and
//! bytes are enforced here for each connection, by pausing reads (R21). Waits are counted separately, so that they
//! never block submits. A malformed frame ends only its own stream.

mod credit;
mod relayed;

use std::{
    pin::pin,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU16, Ordering},
    },
};

use bytes::Bytes;
use futures::{
    FutureExt as _, StreamExt as _,
    future::BoxFuture,
    stream::{FuturesUnordered, try_unfold},
};
use quorla_actors::sessions::Conversation;
use quorla_api::{
    ErrorBody, ErrorCode, Request, Response,
    codec::{CodecError, decode_body, encode_body_for},
    version::OLDEST_VERSION,
};
use quorla_gateway::Limit;
use quorla_node_base::{audit::Via, metrics};
use quorla_node_http::front::Caller;
use quorla_node_network::endpoint::{
    ClientConnection, ClientCredential, ClientStreamError, ReplyWriter, RequestReader,
};
use tokio::sync::watch;

use crate::{RequestRouter, result::ApiResult};

use credit::{Credit, Share};

pub use relayed::RelayedConversation;

/// An encoded reply, or an error if no frame can hold it.
type Encoded = Result<Bytes, CodecError>;

/// The maximum bytes of replies that are gathered into one write.
const FLUSH_BYTES: usize = 64 * 1_024;

/// A client's connection as a session of the actors. Its streams are served concurrently.
pub struct ClientConversation {
    router: Arc<RequestRouter>,
    connection: ClientConnection,
    /// R115: the client's certificate, if TLS has accepted it by state that may have been old.
    unconfirmed: Option<Vec<u8>>,
}

impl ClientConversation {
    /// A conversation that has not begun.
    pub fn new(router: Arc<RequestRouter>, connection: ClientConnection) -> Self {
        let has_certificate = matches!(connection.peer().shown, ClientCredential::Certificate(_));
        let unconfirmed = (has_certificate && !router.trust().has_caught_up()).then(|| connection.certificate());
        Self { router, connection, unconfirmed }
    }

    async fn serve_streams(self, mut ending: watch::Receiver<bool>) {
        let caller =
            Caller::new(self.connection.peer().clone()).via(Via::Direct("quic", Some(self.connection.address())));
        let mut streams = FuturesUnordered::new();
        let credit = Credit::new();
        let stop = ending.clone();
        loop {
            tokio::select! {
                () = closed(&mut ending) => break,
                Some(()) = streams.next(), if !streams.is_empty() => {}
                stream = self.connection.accept_stream() => match stream {
                    Some((reader, writer)) => {
                        let mut answerer = Answerer::new(&self.router, caller.clone(), credit.clone());
                        answerer.unconfirmed = self.unconfirmed.as_deref();
                        streams.push(serve_logged(answerer, reader, writer, stop.clone()));
                    }
                    None => break,
                },
            }
        }
        while streams.next().await.is_some() {}
    }
}

impl Conversation for ClientConversation {
    fn hold(self: Box<Self>, ending: watch::Receiver<bool>) -> BoxFuture<'static, ()> {
        async move {
            metrics::add_client_sessions(1);
            self.serve_streams(ending).await;
            metrics::add_client_sessions(-1);
        }
        .boxed()
    }
}

/// Answers the requests of one stream, within the connection's limits.
struct Answerer<'d> {
    router: &'d RequestRouter,
    caller: Caller,
    /// The same caller in the team that its first greeting names. Requests fail while that team does not exist.
    greeted: OnceLock<Caller>,
    credit: Credit,
    /// The rate of the caller's token, if its requests are counted here.
    limit: Option<Limit>,
    /// The client's protocol version, from its greeting. Replies contain nothing newer.
    version: AtomicU16,
    /// The certificate that must be checked again before a request is answered, and that check once it has passed.
    unconfirmed: Option<&'d [u8]>,
    confirmed: OnceLock<()>,
}

/// A request that may be in flight, with its shares of the credit.
struct AdmittedRequest {
    id: u64,
    request: ApiResult<Box<Request>>,
    _shares: [Share; 2],
}

async fn serve_logged(
    answerer: Answerer<'_>,
    reader: RequestReader,
    writer: ReplyWriter,
    ending: watch::Receiver<bool>,
) {
    if let Err(error) = serve(&answerer, reader, writer, ending).await {
        tracing::debug!(%error, "a client's stream ended");
    }
}

/// Serves one stream until the client finishes it or it breaks, and answers the requests that came before.
///
/// # Errors
///
/// If the stream breaks, or its bytes are not valid frames.
async fn serve(
    answerer: &Answerer<'_>,
    reader: RequestReader,
    mut writer: ReplyWriter,
    mut ending: watch::Receiver<bool>,
) -> Result<(), ClientStreamError> {
    let mut answers = FuturesUnordered::new();
    // A stream, not a future, so that a partly read request is kept while replies are written.
    let mut requests = pin!(try_unfold(reader, |mut reader| async move {
        Ok::<_, ClientStreamError>(answerer.admit(&mut reader).await?.map(|admitted| (admitted, reader)))
    }));
    let mut closing = pin!(closed(&mut ending));
    let mut reading = true;
    while reading || !answers.is_empty() {
        tokio::select! {
            biased;
            Some(answer) = answers.next(), if !answers.is_empty() => {
                push(&mut writer, answer)?;
                gather(&mut answers, &mut writer)?;
                writer.flush().await?;
            }
            () = &mut closing, if reading => reading = false,
            admitted = requests.next(), if reading => match admitted.transpose()? {
                Some(admitted) => answers.push(answerer.answer(admitted)),
                None => reading = false,
            },
        }
    }
    writer.finish();
    Ok(())
}

fn read(body: &Bytes) -> ApiResult<Box<Request>> {
    decode_body(body).map_err(|error| {
        ErrorBody::new(ErrorCode::MalformedFrame, format!("read a request: {error}"))
            .hint("The client's library may be newer than this node.")
    })
}

impl<'d> Answerer<'d> {
    fn new(router: &'d RequestRouter, caller: Caller, credit: Credit) -> Self {
        let limit = router.trust().limit_of(&caller.peer);
        Self {
            router,
            caller,
            greeted: OnceLock::new(),
            credit,
            limit,
            version: AtomicU16::new(OLDEST_VERSION.into()),
            unconfirmed: None,
            confirmed: OnceLock::new(),
        }
    }

    /// R115: until then, the client is only told the status, which says why there is no majority.
    async fn confirm(&self, certificate: &[u8], request: &Request) -> ApiResult<()> {
        if matches!(request, Request::Hello(_) | Request::Status) {
            return Ok(());
        }
        let attempt = request.describe();
        match self.router.trust().confirm_client(certificate.to_vec()).await {
            Ok(true) => _ = self.confirmed.set(()),
            Ok(false) => {
                return Err(ErrorBody::new(ErrorCode::Denied, format!("{attempt}: the certificate was revoked")));
            }
            Err(_) => {
                let message = format!("{attempt}: this node has reached no majority since its start");
                return Err(
                    ErrorBody::new(ErrorCode::NoQuorum, message).hint("`quorla cluster status` shows the nodes.")
                );
            }
        }
        Ok(())
    }

    /// The next request of a stream, once the connection has the credit for it; its bytes are counted before they are read.
    async fn admit(&self, reader: &mut RequestReader) -> Result<Option<AdmittedRequest>, ClientStreamError> {
        let Some(bytes) = reader.body_bytes().await? else { return Ok(None) };
        let bytes = self.credit.bytes(bytes).await;
        let Some((id, body)) = reader.next().await? else { return Ok(None) };
        let request = read(&body);
        if let Ok(Request::Hello(hello)) = request.as_deref() {
            self.version.store(hello.version, Ordering::Relaxed);
            self.greeted.get_or_init(|| self.caller.clone().in_team(hello.team.as_deref()));
        }
        let turn = self.credit.turn(request.as_deref().ok()).await;
        Ok(Some(AdmittedRequest { id, request, _shares: [bytes, turn] }))
    }

    async fn answer(&self, admitted: AdmittedRequest) -> (u64, Encoded) {
        let version = self.version.load(Ordering::Relaxed);
        let mut request = admitted.request;
        if let Some(certificate) = self.unconfirmed.filter(|_| self.confirmed.get().is_none())
            && let Ok(asked) = &request
            && let Err(refusal) = Box::pin(self.confirm(certificate, asked)).await
        {
            self.router.audit_refusal(&self.caller, asked, &refusal);
            request = Err(refusal);
        }
        if let Some(limit) = &self.limit
            && !matches!(request.as_deref(), Ok(Request::Hello(_)))
            && let Err(refusal) = Box::pin(self.router.trust().count(limit)).await
        {
            request.iter().for_each(|asked| self.router.audit_refusal(&self.caller, asked, &refusal));
            request = Err(refusal);
        }
        let caller = self.greeted.get().unwrap_or(&self.caller);
        let body = match request {
            Ok(request) => {
                self.router.answer(caller, request, |response| encode(version, &response.readable_in(version))).await
            }
            Err(error) => encode(version, &Response { applied_index: 0, outcome: Err(error) }),
        };
        (admitted.id, body)
    }
}

/// Resolves when the node stops accepting requests.
async fn closed(ending: &mut watch::Receiver<bool>) {
    // An error means that the sender is gone, which also counts as closed.
    let _ = ending.wait_for(|ending| *ending).await;
}

/// Adds all other replies that are ready now.
fn gather(
    answers: &mut FuturesUnordered<impl Future<Output = (u64, Encoded)>>,
    writer: &mut ReplyWriter,
) -> Result<(), ClientStreamError> {
    while writer.queued_bytes() < FLUSH_BYTES
        && let Some(Some(answer)) = answers.next().now_or_never()
    {
        push(writer, answer)?;
    }
    Ok(())
}

fn push(writer: &mut ReplyWriter, (id, body): (u64, Encoded)) -> Result<(), ClientStreamError> {
    writer.push(id, &body?)
}

fn encode(version: u16, response: &Response) -> Encoded {
    encode_body_for(version, response).or_else(|error| {
        let outcome =
            Err(ErrorBody::new(ErrorCode::FrameTooLarge, format!("answer a request: {error}"))
                .hint("Ask for fewer rows."));
        encode_body_for(version, &Response { applied_index: response.applied_index, outcome })
    })
}
