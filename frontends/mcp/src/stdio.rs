//! The stdio transport: one message on each line. Requests are answered concurrently, so that a wait blocks no other.

use std::collections::HashMap;
use std::io;
use std::pin::pin;
use std::sync::Arc;

use futures::stream::{self, AbortHandle, BoxStream, SelectAll, Stream, StreamExt as _};
use quorla_client::text;
use quorla_console::ClusterConnection;
use serde_json::Value;
use tokio::io::{AsyncBufRead, AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _};
use tokio::io::{AsyncWrite, AsyncWriteExt as _, BufReader};

use crate::Settings;
use crate::message::{CANCELLED, Client, Failure, INTERNAL_ERROR, INVALID_REQUEST, Message, MessageOrBatch, Request};
use crate::server::{Server, batched};

/// The longest line; the same as the default for an HTTP body.
pub(crate) const LINE_BYTES_MAX: u64 = 4 << 20;
/// Further requests are refused and not left unread, because the next line may be an approval that one of these waits for.
const REQUESTS_MAX: usize = 128;

enum Line {
    Whole(Vec<u8>),
    TooLong,
}

struct Connection {
    server: Arc<Server>,
    cluster: Arc<dyn ClusterConnection>,
    /// Set by `initialize`.
    initialized: Option<Client>,
    /// The requests in progress, by the JSON of their ids.
    aborts: HashMap<String, AbortHandle>,
    outgoing: SelectAll<BoxStream<'static, Value>>,
}

/// Serves one client until its input ends and all its requests are answered.
///
/// # Errors
/// If the input can't be read, or the output can't be written.
pub async fn serve(
    cluster: Arc<dyn ClusterConnection>,
    settings: Settings,
    input: impl AsyncRead + Unpin,
    mut output: impl AsyncWrite + Unpin,
) -> io::Result<()> {
    let mut connection = Connection {
        server: Server::new(settings),
        cluster,
        initialized: None,
        aborts: HashMap::new(),
        outgoing: SelectAll::new(),
    };
    let mut lines = pin!(lines(BufReader::new(input)));
    let mut is_open = true;
    while is_open || !connection.outgoing.is_empty() {
        let message = tokio::select! {
            biased;
            message = connection.outgoing.next(), if !connection.outgoing.is_empty() => {
                message.inspect(|message| connection.sent(message))
            }
            line = lines.next(), if is_open => match line {
                Some(line) => connection.receive(line?),
                None => {
                    is_open = false;
                    connection.server.waiting.close();
                    None
                }
            },
        };
        if let Some(message) = message {
            output.write_all(format!("{message}\n").as_bytes()).await?;
            output.flush().await?;
        }
    }
    Ok(())
}

impl Connection {
    /// Returns an error response if the line is refused.
    fn receive(&mut self, line: Line) -> Option<Value> {
        let Line::Whole(line) = line else {
            let message = format!("read the message: a line may have at most {LINE_BYTES_MAX} bytes");
            return Some(Failure::new(INVALID_REQUEST, message).without_id());
        };
        if text::utf8(1, &line).is_ok_and(|line| line.trim_ascii().is_empty()) {
            return None;
        }
        match MessageOrBatch::parse(&line, self.initialized.is_some_and(Client::has_batches)) {
            Ok(MessageOrBatch::One(message)) => match self.accept(message) {
                Ok(messages) => self.outgoing.extend(messages),
                Err(response) => return Some(response),
            },
            Ok(MessageOrBatch::Batch(members)) => {
                let members = members.into_iter().filter_map(|member| {
                    let accepted = member.and_then(|message| self.accept(message));
                    accepted.unwrap_or_else(|response| Some(stream::iter([response]).boxed()))
                });
                let responses = batched(members.collect());
                self.outgoing.push(stream::once(responses).filter_map(std::future::ready).boxed());
            }
            Err(response) => return Some(response),
        }
        None
    }

    /// Returns the messages to send if it is a request. The error is the response to a request that is refused.
    fn accept(&mut self, message: Message) -> Result<Option<BoxStream<'static, Value>>, Value> {
        match message {
            Message::Request(request) => {
                let id = request.id.clone();
                return self.begin(request).map(Some).map_err(|failure| failure.response(&id));
            }
            Message::Notification { method, params } if method == CANCELLED => {
                if let Some(request) = self.aborts.remove(&params["requestId"].to_string()) {
                    request.abort();
                }
            }
            Message::Notification { .. } => {}
            Message::Response { id, result } => {
                self.server.waiting.deliver(&id, result);
            }
        }
        Ok(None)
    }

    fn begin(&mut self, request: Request) -> Result<BoxStream<'static, Value>, Failure> {
        let client = request.client(self.initialized)?;
        let id = request.id.to_string();
        if self.aborts.contains_key(&id) {
            return Err(Failure::new(INVALID_REQUEST, "a request with this id is in progress"));
        }
        if self.aborts.len() >= REQUESTS_MAX {
            return Err(Failure::new(
                INTERNAL_ERROR,
                format!("{REQUESTS_MAX} requests are in progress; repeat it later"),
            ));
        }
        if request.method == "initialize" {
            self.initialized = Some(client);
        }
        let (messages, abort) = self.server.messages(Arc::clone(&self.cluster), client, request);
        self.aborts.insert(id, abort);
        Ok(messages)
    }

    fn sent(&mut self, message: &Value) {
        let members = message.as_array().map_or(std::slice::from_ref(message), Vec::as_slice);
        for response in members.iter().filter(|member| member.get("method").is_none()) {
            self.aborts.remove(&response["id"].to_string());
        }
    }
}

/// As a stream, a line that is half read survives a `select!`.
fn lines(input: impl AsyncBufRead + Unpin) -> impl Stream<Item = io::Result<Line>> {
    stream::try_unfold(input, |mut input| async move { Ok(line(&mut input).await?.map(|line| (line, input))) })
}

/// The rest of a line that is too long is read and dropped, so that the next line is understood.
async fn line(input: &mut (impl AsyncBufRead + Unpin)) -> io::Result<Option<Line>> {
    let mut is_too_long = false;
    loop {
        let mut bytes = Vec::new();
        let mut limited = (&mut *input).take(LINE_BYTES_MAX + 1);
        limited.read_until(b'\n', &mut bytes).await?;
        if limited.limit() == 0 && !bytes.ends_with(b"\n") {
            is_too_long = true;
        } else if is_too_long {
            return Ok(Some(Line::TooLong));
        } else {
            return Ok((!bytes.is_empty()).then_some(Line::Whole(bytes)));
        }
    }
}
