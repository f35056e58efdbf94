//! The client: cheap to clone and safe to share. It keeps one connection, and retries requests where that is safe.
//!
//! This file sets it up. The calls are in the files beside it, grouped by subject.

mod archive;
mod arrays;
mod ask;
mod audit;
mod beside;
mod bulk;
mod cluster;
mod copy;
mod costs;
mod definitions;
mod descriptions;
mod download;
mod erasures;
mod events;
mod exec;
mod files;
mod follow;
mod functions;
mod job_url;
mod jobs;
mod keys;
mod members;
mod models;
mod pages;
mod patience;
mod queues;
mod retried;
mod search;
mod secrets;
mod services;
mod steps;
mod submit;
mod teams;
mod terminals;
mod tokens;
mod trials;
mod trust;
mod upload;

pub use arrays::item_pieces;
pub use cluster::DrainTerms;
pub use definitions::{ApplyTerms, PublishTerms, ReplayTerms, RetryTerms, StartTerms};
pub use erasures::EraseTerms;
pub use events::Events;
pub use exec::{Exec, ExecResult};
pub use follow::{Follow, FollowFrom, Followed};
pub(crate) use functions::calling;
pub use members::RemovalTerms;
pub use models::{Anthropic, OpenAi};
pub use queues::PauseTerms;
pub use terminals::{Typist, Watcher};
pub use tokens::{TokenOptions, TokenTerms};

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use quorla_api::limits::RETRY_MS_MAX;
use quorla_api::{ErrorBody, JobId, ReadLevel, Request, RequestId, Traceparent, Welcome};

use crate::clock::{Stopwatch, wall_ms};
use crate::connection::{Connection, Dialer};
use crate::error::Error;
use crate::identity::Identity;
use crate::keeper::Keeper;
use crate::options::Options;
use crate::retry::{RetryRules, Route, Step, Tries, TryOutcome};
use crate::tls::Entry;
use trust::CertificateKeeper;

/// A client of one cluster.
///
/// ```no_run
/// # async fn example() -> Result<(), quorla_client::Error> {
/// use quorla_client::{Client, JobRequest, Options};
///
/// let client = Client::connect(Options::from_env()?).await?;
/// let job = client.run(JobRequest::new(["echo", "hi"])).await?;
/// println!("{} {}", job.id, job.state);
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Client {
    inner: Arc<Inner>,
    read: ReadLevel,
    /// Whether jobs are read from the archive.
    reads_archive: bool,
    traceparent: Option<Traceparent>,
    /// Its task stops when the last clone is dropped.
    certificate: Option<Arc<CertificateKeeper>>,
}

#[derive(Debug)]
struct Inner {
    keeper: Keeper,
    identity: Arc<Identity>,
    options: Options,
    applied_index: AtomicU64,
    /// Whether the cluster has accepted a request that can change it.
    has_changed: AtomicBool,
    /// The client for the content of files, once it is needed.
    content: OnceLock<Client>,
}

impl Client {
    /// Connects to any of the addresses and from there to the leader.
    ///
    /// # Errors
    /// [`Error::Setup`] when the options make no client, [`Error::HandshakeRefused`] when client and server do not
    /// trust each other, [`Error::Unavailable`] when no server answers in time.
    pub async fn connect(options: Options) -> Result<Self, Error> {
        Self::connect_noting(options, &mut None).await
    }

    /// Connects like [`Client::connect`], but gives up after `timeout_ms` at the latest, even in the middle of a try.
    ///
    /// # Errors
    /// As [`Client::connect`]. After the timeout, the error says why the last finished try has failed.
    pub async fn connect_within(options: Options, timeout_ms: u64) -> Result<Self, Error> {
        let addresses = options.addresses.join(", ");
        let mut last_failure = None;
        let connecting = Self::connect_noting(options, &mut last_failure);
        let connected = tokio::time::timeout(Duration::from_millis(timeout_ms), connecting).await;
        connected.unwrap_or_else(|_| {
            let reason = format!("none answered within {timeout_ms} ms");
            let silence = Error::Unavailable { attempted: "connect", addresses, reason, has_failed_handshake: false };
            Err(last_failure.unwrap_or(silence))
        })
    }

    /// Keeps the error of each failed try in `last_failure`, for a caller that stops waiting.
    async fn connect_noting(mut options: Options, last_failure: &mut Option<Error>) -> Result<Self, Error> {
        if options.url().is_some() {
            // The nodes' own addresses may be out of reach. The CA is that of the URL, and the cluster's must not replace it.
            options.follow_leader = false;
            options.keeps_certificate = false;
        }
        let identity = Arc::new(Identity::new(options.entry.clone())?);
        let dialer = Dialer::new(Arc::clone(&identity), options.hello())?;
        let keeper = Keeper::start(dialer, &options);
        let read = options.read;
        let rules = RetryRules { give_up_after_ms: options.connect_timeout_ms, ..options.rules };
        // A node renews its own certificate files.
        let keeps = options.keeps_certificate && !matches!(options.entry, Entry::Member(_));
        let mut client = Self::new(keeper, identity, options, read);
        client.first_connection(rules, last_failure).await?;
        client.certificate = keeps.then(|| Arc::new(CertificateKeeper::start(&client)));
        Ok(client)
    }

    fn new(keeper: Keeper, identity: Arc<Identity>, options: Options, read: ReadLevel) -> Self {
        let traceparent = options.traceparent;
        let inner = Inner {
            keeper,
            identity,
            options,
            applied_index: AtomicU64::new(0),
            has_changed: AtomicBool::new(false),
            content: OnceLock::new(),
        };
        Self { inner: Arc::new(inner), read, traceparent, reads_archive: false, certificate: None }
    }

    /// Whether the cluster has accepted a request of this client, or of a clone, that can change it.
    #[doc(hidden)]
    #[must_use]
    pub fn has_sent_change(&self) -> bool {
        self.inner.has_changed.load(Ordering::Relaxed)
    }

    /// A clone of this client whose reads have this freshness.
    #[must_use]
    pub fn reading(&self, read: ReadLevel) -> Self {
        Self { read, ..self.clone() }
    }

    /// The same client, whose jobs, runs and events are children of this span. With `None`, each begins a trace.
    #[must_use]
    pub fn in_span(&self, traceparent: Option<Traceparent>) -> Self {
        Self { traceparent, ..self.clone() }
    }

    /// A client of the same cluster that acts in this team, with a connection of its own.
    ///
    /// # Errors
    /// As [`Client::connect`]; and [`Error::Refused`] with `not_found` if the caller sees no such team.
    pub async fn in_team(&self, team: &str) -> Result<Self, Error> {
        let options =
            Options { addresses: self.addresses(), traceparent: self.traceparent, ..self.inner.options.clone() }
                .in_team(team);
        let identity = Arc::clone(&self.inner.identity);
        let keeper = Keeper::start(Dialer::new(Arc::clone(&identity), options.hello())?, &options);
        let certificate = self.certificate.clone();
        let reads_archive = self.reads_archive;
        let client = Self { certificate, reads_archive, ..Self::new(keeper, identity, options, self.read) };
        client.welcome().await.map(|_| client)
    }

    /// The highest applied index that any reply carried (R13): a read `AtLeast` it sees what this client has seen.
    #[must_use]
    pub fn applied_index(&self) -> u64 {
        self.inner.applied_index.load(Ordering::Relaxed)
    }

    /// The read level for a follow-up read: at least the applied index of the earlier reply (R13).
    fn read_on(&self) -> ReadLevel {
        match self.read {
            ReadLevel::Linearizable => ReadLevel::AtLeast(self.applied_index()),
            level => level,
        }
    }

    /// How many connections this client has opened so far. It is 1 as long as the first one holds.
    #[must_use]
    pub fn connects(&self) -> u64 {
        self.inner.keeper.connects()
    }

    /// The addresses of nodes, to start the next client with: first the one that answered last, then those that the
    /// cluster lists, then others that this client was given or has learned. A pinned client returns what it was given.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        self.inner.keeper.addresses().known()
    }

    /// Generates a job id from the server's clock.
    #[must_use]
    pub fn draw_job_id(&self) -> JobId {
        JobId::from_parts(self.server_ms(), rand::random())
    }

    /// New job ids with the same time, in rising order, so that jobs submitted together are listed in their order.
    #[must_use]
    pub fn draw_job_ids(&self, count: usize) -> Vec<JobId> {
        let now_ms = self.server_ms();
        let mut ids: Vec<JobId> = (0..count).map(|_| JobId::from_parts(now_ms, rand::random())).collect();
        ids.sort_unstable_by_key(|id| id.as_u128());
        ids
    }

    /// Generates an array id from the server's clock.
    #[must_use]
    pub fn draw_array_id(&self) -> JobId {
        JobId::array_from_parts(self.server_ms(), rand::random())
    }

    /// Generates a request id from the server's clock.
    #[must_use]
    pub fn draw_request_id(&self) -> RequestId {
        RequestId::from_parts(self.server_ms(), rand::random())
    }

    /// The server's time in milliseconds since 1970, as far as this machine can tell.
    #[must_use]
    pub fn server_ms(&self) -> u64 {
        wall_ms().saturating_add_signed(self.inner.keeper.clock_offset_ms())
    }

    /// The greeting of the connected server. Reconnects if necessary.
    ///
    /// # Errors
    /// [`Error::Unavailable`] or [`Error::HandshakeRefused`].
    pub async fn welcome(&self) -> Result<Welcome, Error> {
        let rules = self.inner.options.rules;
        self.first_connection(rules, &mut None).await.map(|connection| connection.welcome.clone())
    }

    async fn first_connection(
        &self,
        rules: RetryRules,
        last_failure: &mut Option<Error>,
    ) -> Result<Arc<Connection>, Error> {
        let mut tries = Tries::new(rules, false);
        let since = Stopwatch::start();
        loop {
            let error = match self.inner.keeper.connection(None, Route::Same).await {
                Ok(connection) => return Ok(connection),
                Err(error) => error,
            };
            if let Some(error) = error.rejection() {
                return Err(error);
            }
            let unavailable = || error.unavailable("connect", &self.inner.options.addresses);
            *last_failure = Some(unavailable());
            match tries.next(TryOutcome::<String>::NotSent, since.elapsed_ms(), rand::random()) {
                Step::Retry { after_ms, .. } => tokio::time::sleep(Duration::from_millis(after_ms)).await,
                _ => return Err(unavailable()),
            }
        }
    }

    /// The URL of a path that a node has signed. A client that uses a URL may not reach the node at its own address.
    fn reachable_url(&self, of_node: String, path: &str) -> String {
        self.inner.options.url().map_or(of_node, |url| format!("{url}{path}"))
    }

    fn unavailable(&self, attempted: &'static str, reason: String) -> Error {
        let addresses = self.inner.options.addresses.join(", ");
        Error::Unavailable { attempted, addresses, reason, has_failed_handshake: false }
    }

    fn rules(&self) -> RetryRules {
        let rules = self.inner.options.rules;
        RetryRules { give_up_after_ms: rules.give_up_after_ms.min(RETRY_MS_MAX), ..rules }
    }
}

/// The reason, without the attempted action: the enclosing error names that itself.
fn words(attempted: &str, reason: Result<ErrorBody, String>) -> String {
    let text = reason.map_or_else(|text| text, |body| body.to_string());
    let why = text.strip_prefix(attempted).and_then(|rest| rest.strip_prefix(": "));
    why.map(str::to_owned).unwrap_or(text)
}

fn foreign(request: &Request) -> Error {
    Error::ForeignReply { attempted: request.describe() }
}

/// Sends a request, and extracts the expected kind of reply.
macro_rules! call_for {
    ($client:expr, $request:expr, $job:expr, $reply:path) => {{
        let request = $request;
        match $client.ask(&request, $job).await? {
            $reply(value) => Ok(value),
            _ => Err($crate::client::foreign(&request)),
        }
    }};
}
use call_for;
