//! ractor_cluster between nodes, over a stream of the bulk connection: questions to a node's inspector, and nothing
//! that ownership depends on (R20).
//!
//! A node links with a peer when it has a question for it, and closes the link some time after its last question:
//! linked nodes ping each other every few seconds, which idle nodes must not do. ractor needs a shared secret, and
//! opens a TCP listener that can't be switched off. So the listener is bound to 127.0.0.1 on a port of the system's
//! choice, and the secret is random. Nodes agree on it over their verified streams (the smallest wins), so no other
//! process on the machine can know it. The registry of actors is global, so a process can have only one `ClusterLink`.

mod inspector;
mod load;
mod search;
mod server;
mod stream;

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use futures::FutureExt as _;
use quinn::{RecvStream, SendStream};
use quorla_actors::{instances::Instances, kind::process::Stalls};
use quorla_models::Providers;
use quorla_node_base::{identity::KeyId, tasks::Tasks};
use quorla_platform::transport::Channel;
use serde::de::DeserializeOwned;
use thiserror::Error;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::{
    endpoint::{DialError, Endpoint, PeerAddress, RawStream},
    frames::StreamHeader,
    inspection::{Followers, InspectedGateway, Inspection},
};

use inspector::{About, Question};
use load::LocalLoad;
use server::{COOKIE_BYTES, Cookie, Server};
use stream::LinkStream;

pub use inspector::InspectError;
pub use load::ClusterLoad;

/// The pause between checks whether a new link is established.
const LINKING_PAUSE: Duration = Duration::from_millis(5);
/// How long links stay open after the last question.
const REST_AFTER: Duration = Duration::from_secs(15);
/// How long the exchange of secrets may take.
const GREETING_MAX: Duration = Duration::from_secs(5);
const STOP_MAX: Duration = Duration::from_secs(2);

/// Why there is no link.
#[derive(Debug, Error)]
pub enum LinkError {
    /// An actor did not start.
    #[error("start the link's actors: {0}")]
    Start(#[from] ractor::SpawnErr),
    /// The peer could not be reached.
    #[error("link: {0}")]
    Dial(#[from] DialError),
    /// The stream broke before both sides agreed.
    #[error("link: the greeting failed: {reason}")]
    Greeting {
        /// Why.
        reason: String,
    },
}

/// The links of this node. Clones share them.
#[derive(Clone)]
pub struct ClusterLink {
    shared: Arc<LinkState>,
}

struct LinkState {
    endpoint: Endpoint,
    server: tokio::sync::Mutex<Server>,
    inspector: ractor::ActorRef<inspector::InspectorMessage>,
    about: About,
    stalls: Stalls,
    load: LocalLoad,
    providers: Providers,
    asked: Notify,
    /// Ends the links that this node has dialled. Later links get a new token.
    dialled: Mutex<CancellationToken>,
    tasks: Tasks,
}

impl ClusterLink {
    /// Starts the inspector, and accepts links from peers. Call it once in a process.
    pub async fn start(endpoint: Endpoint, about: Inspection) -> Result<Self, LinkError> {
        let own = endpoint.own().key;
        let stalls = Stalls::default();
        let load = LocalLoad::default();
        let providers = Providers::default();
        let about = About::new(about, stalls.clone(), load.clone(), providers.clone());
        let (inspector, inspecting) = inspector::start(own, about.clone()).await?;
        let shared = Arc::new(LinkState {
            endpoint: endpoint.clone(),
            server: tokio::sync::Mutex::new(Server::new(own)),
            inspector,
            about,
            stalls,
            load,
            providers,
            asked: Notify::new(),
            dialled: Mutex::default(),
            tasks: Tasks::default(),
        });
        let link = Self { shared };
        let taker = link.clone();
        endpoint.routes().to_links(move |stream| taker.take(stream));
        link.shared.tasks.supervise("node inspector", inspecting.map(drop));
        link.shared.tasks.supervise("idle link cleanup", link.clone().rest());
        Ok(link)
    }

    /// What this node says about itself now.
    pub fn describe(&self) -> Inspection {
        inspector::describe(&self.shared.about)
    }

    /// The stalls of this node, which it tells peers that ask.
    pub fn stalls(&self) -> &Stalls {
        &self.shared.stalls
    }

    /// What this node knows of the providers of models, which it tells peers that ask.
    pub fn providers(&self) -> &Providers {
        &self.shared.providers
    }

    /// The instances of services on this node, whose load it tells peers that ask.
    pub fn instances(&self) -> &Instances {
        &self.shared.load.instances
    }

    /// The attempts on this node that have a list of hosts, whose traffic it tells peers that ask.
    pub fn networks(&self) -> &quorla_actors::kind::process::RunningNetworks {
        &self.shared.load.networks
    }

    /// How far this node is with encryption at rest, which it tells peers that ask.
    pub fn encryption(&self) -> &tokio::sync::watch::Sender<Option<quorla_api::NodeEncryption>> {
        &self.shared.load.encryption
    }

    /// Lets peers ask about this node's gateway.
    pub fn tell_of(&self, gateway: impl InspectedGateway + 'static) {
        self.shared.load.gateway.get_or_init(|| Box::new(gateway));
    }

    /// Asks a peer about itself, and links with it first if necessary. There is a timeout, because a link may be dead
    /// without that being noticed yet.
    pub async fn inspect(&self, peer: &PeerAddress, within: Duration) -> Result<Inspection, InspectError> {
        self.ask(peer, &Question::About, within).await
    }

    /// The followers of this node.
    pub fn followers(&self) -> &Followers {
        &self.shared.load.followers
    }

    /// Asks a member for the descriptions of its followers.
    pub async fn followers_of(
        &self,
        member: &PeerAddress,
        within: Duration,
    ) -> Result<Vec<(KeyId, Inspection)>, InspectError> {
        let by_key: BTreeMap<String, Inspection> = self.ask(member, &Question::Followers, within).await?;
        Ok(by_key.into_iter().filter_map(|(key, description)| Some((KeyId::parse(&key)?, description))).collect())
    }

    async fn ask<T: DeserializeOwned>(
        &self,
        peer: &PeerAddress,
        question: &Question,
        within: Duration,
    ) -> Result<T, InspectError> {
        self.shared.asked.notify_one();
        let asking = async {
            loop {
                if let Some(inspector) = inspector::of(peer.key) {
                    return inspector::ask(&inspector, question, within).await;
                }
                let link = self.begin(peer).await?;
                // A link that ends before it is established met another secret than the agreed one, and is started
                // again.
                while inspector::of(peer.key).is_none() && !link.is_cancelled() {
                    tokio::time::sleep(LINKING_PAUSE).await;
                }
            }
        };
        tokio::time::timeout(within, asking).await.unwrap_or(Err(InspectError::TimedOut(within)))
    }

    /// Ends all links and stops the actors.
    pub async fn stop(&self) {
        self.shared.tasks.stop();
        let stopped = async {
            self.shared.server.lock().await.stop().await;
            // An actor that is gone already needs no stop.
            let _ = self.shared.inspector.stop_and_wait(None, None).await;
            self.shared.tasks.wait().await;
        };
        if tokio::time::timeout(STOP_MAX, stopped).await.is_err() {
            tracing::warn!("the cluster link did not stop in time");
        }
    }

    /// Closes the links that this node dialled, some time after the last question. Never returns.
    async fn rest(self) {
        loop {
            self.shared.asked.notified().await;
            while tokio::time::timeout(REST_AFTER, self.shared.asked.notified()).await.is_ok() {}
            std::mem::take(&mut *self.lock_dialled()).cancel();
        }
    }

    /// Starts a link with a peer, even if the caller is dropped. The returned token is cancelled when the link has
    /// ended.
    async fn begin(&self, peer: &PeerAddress) -> Result<CancellationToken, LinkError> {
        let link = self.clone();
        let peer = peer.clone();
        let connecting = async move { link.connect(&peer).await };
        let tasks = &self.shared.tasks;
        match tasks.spawn_for_request(tasks.until_stopped(connecting)).await {
            Ok(Some(begun)) => begun,
            Ok(None) | Err(_) => Err(LinkError::Greeting { reason: "the node stops".to_owned() }),
        }
    }

    async fn connect(&self, peer: &PeerAddress) -> Result<CancellationToken, LinkError> {
        let connection = self.shared.endpoint.connect(peer, Channel::LINK.traffic()).await?;
        let (mut send, recv) = connection.open_bi().await.map_err(|error| greeting(&error))?;
        let header = StreamHeader { group: 0, channel: Channel::LINK.number() };
        send.write_all(&header.encode()).await.map_err(|error| greeting(&error))?;
        // Only an asking node generates a secret. If all nodes had one, they would need several rounds to agree.
        self.shared.server.lock().await.begin().await?;
        let link = self.lock_dialled().child_token();
        self.join(peer.key, (send, recv), link.clone(), false).await?;
        Ok(link)
    }

    /// Takes a stream that a peer dialled.
    fn take(&self, stream: RawStream) {
        let link = self.clone();
        self.shared.tasks.spawn_for_request(async move {
            let RawStream { from, send, recv } = stream;
            if let Err(error) = link.join(from.key, (send, recv), CancellationToken::new(), true).await {
                tracing::debug!(peer = %from.name, %error, "link not joined");
            }
        });
    }

    /// Agrees on the secret and hands the stream to ractor, until `link` is cancelled.
    async fn join(
        &self,
        peer: KeyId,
        (mut send, mut recv): (SendStream, RecvStream),
        link: CancellationToken,
        accepted: bool,
    ) -> Result<(), LinkError> {
        let own = self.shared.server.lock().await.cookie();
        let exchange = exchange(&mut send, &mut recv, own);
        let theirs = tokio::time::timeout(GREETING_MAX, exchange)
            .await
            .map_err(|_| LinkError::Greeting { reason: "no answer in time".to_owned() })??;
        let mut server = self.shared.server.lock().await;
        server.adopt(theirs).await?;
        server.open(LinkStream::new(send, recv, peer, link), accepted);
        Ok(())
    }

    fn lock_dialled(&self) -> std::sync::MutexGuard<'_, CancellationToken> {
        self.shared.dialled.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn exchange(send: &mut SendStream, recv: &mut RecvStream, own: Cookie) -> Result<Cookie, LinkError> {
    send.write_all(&own.0).await.map_err(|error| greeting(&error))?;
    let mut theirs = [0; COOKIE_BYTES];
    recv.read_exact(&mut theirs).await.map_err(|error| greeting(&error))?;
    Ok(Cookie(theirs))
}

fn greeting(error: &impl std::error::Error) -> LinkError {
    LinkError::Greeting { reason: error.to_string() }
}
