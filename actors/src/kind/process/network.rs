//! Serves the sandboxes that have a list of hosts, or the network `cluster` or `public`: each gets a port for the proxy, and one for the
//! cluster, on its own loopback address (R133).

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use futures::future::{self, BoxFuture, FutureExt as _};
use quorla_api::{Network, NetworkUse, program::Program};
use quorla_ledger::{
    ids::Fence,
    outcome::{AttemptEnd, Tails},
};
use quorla_processes::{
    mask::Mask,
    sandbox::{NODE_FETCH, SandboxNetwork},
    spec::ProcessSpec,
};
use quorla_proxy::{JobProxy, Place, Proxy};
use tokio::{io::copy_bidirectional, net::TcpStream};

use crate::kind::{Attempt, Killer};

/// Both are above the ports that Linux gives to outgoing connections, and so seldom used by programs.
const PROXY_PORT: u16 = 61_080;
const CLUSTER_PORT: u16 = 61_081;
/// The ports that the node serves in such a sandbox.
const PORTS: [u16; 2] = [PROXY_PORT, CLUSTER_PORT];
/// The variable with the token of an attempt.
pub const JOB_TOKEN: &str = "QUORLA_JOB_TOKEN";
const NODE_OPTIONS: &str = "NODE_OPTIONS";

/// The node's HTTP API, for sandboxes.
pub trait ClusterPort: fmt::Debug + Send + Sync {
    /// Serves one connection. It takes only requests with this token.
    fn serve(&self, stream: TcpStream, token: Arc<str>, place: Place) -> BoxFuture<'static, ()>;
}

/// What a node serves its sandboxes with.
#[derive(Clone, Debug)]
pub struct NetworkParts {
    /// The way to their hosts.
    pub proxy: Proxy,
    /// The way to the cluster.
    pub cluster: Arc<dyn ClusterPort>,
    /// Where others see what they have done.
    pub running: RunningNetworks,
}

/// The attempts of a node that have such a network. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct RunningNetworks(Arc<Mutex<BTreeMap<Fence, Served>>>);

/// The network of one attempt. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct AttemptNetwork {
    pub(super) served: Served,
    pub(crate) sandbox: Arc<SandboxNetwork>,
}

/// What is behind the ports of one attempt.
#[derive(Clone)]
pub(super) struct Served {
    parts: NetworkParts,
    proxy: JobProxy,
    token: Arc<str>,
    mask: Option<Mask>,
}

/// An attempt whose ports are served while it runs.
struct WithNetwork {
    attempt: Box<dyn Attempt>,
    network: AttemptNetwork,
    listed: Listed,
}

/// Keeps an attempt among the [`RunningNetworks`].
struct Listed(RunningNetworks, Fence);

/// The URL at which such a sandbox reaches the cluster.
#[must_use]
pub fn cluster_url() -> String {
    format!("http://127.0.0.1:{CLUSTER_PORT}")
}

/// The variables by which programs find the proxy. They replace those of the job and its image, which name what it can't reach.
fn variables(program: &Program) -> Vec<(String, String)> {
    let proxy = format!("http://127.0.0.1:{PROXY_PORT}");
    // If the list has `localhost`, that is the node's.
    let is_listed = |name: &&str| *name == "localhost" && program.options.hosts.iter().any(|it| it.host() == *name);
    let own: Vec<&str> = ["localhost", "127.0.0.1", "::1", "0.0.0.0"].into_iter().filter(|it| !is_listed(it)).collect();
    let own = own.join(",");
    let usual = [("HTTP_PROXY", proxy.as_str()), ("HTTPS_PROXY", &proxy), ("NO_PROXY", &own)];
    // Some programs read only the names in upper case, and others only those in lower case.
    let in_both_cases =
        |(name, value): (&str, &str)| [name.to_owned(), name.to_lowercase()].map(|name| (name, value.to_owned()));
    let own_options = program.env.get(NODE_OPTIONS).map_or_default(|own| format!(" {own}"));
    let of_node_js =
        [("NODE_USE_ENV_PROXY", "1".to_owned()), (NODE_OPTIONS, format!("--require={NODE_FETCH}{own_options}"))];
    usual.into_iter().flat_map(in_both_cases).chain(of_node_js.map(|(name, value)| (name.to_owned(), value))).collect()
}

impl NetworkParts {
    /// Gives the ports and their variables to a process that has its token and its secrets.
    pub(super) fn provide(&self, spec: &mut ProcessSpec) -> Served {
        let variables = variables(&spec.program);
        spec.program.env.extend(variables);
        spec.ports = PORTS.to_vec();
        let hosts = spec.program.options.hosts.clone();
        let is_public = spec.program.options.network == Network::Public;
        Served {
            parts: self.clone(),
            proxy: if is_public { self.proxy.for_public(hosts) } else { self.proxy.for_job(hosts) },
            token: spec.program.env.get(JOB_TOKEN).map_or("", String::as_str).into(),
            mask: Mask::new(spec.secrets.iter().map(|(_, value)| value)),
        }
    }
}

impl RunningNetworks {
    /// What this attempt has done so far.
    #[must_use]
    pub fn used_by(&self, fence: Fence) -> Option<NetworkUse> {
        self.lock().get(&fence).map(Served::used)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Fence, Served>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl AttemptNetwork {
    /// Serves the ports while the attempt runs, and adds the traffic to its end.
    pub(super) fn serve_beside(self, attempt: Box<dyn Attempt>, fence: Fence) -> Box<dyn Attempt> {
        let running = self.served.parts.running.clone();
        running.lock().insert(fence, self.served.clone());
        Box::new(WithNetwork { attempt, network: self, listed: Listed(running, fence) })
    }

    /// Serves the ports of a sandbox: its own, or that of a health command. A further port leads to the same port of the attempt.
    pub(crate) async fn serve(&self, sandbox: &SandboxNetwork) -> ! {
        let listeners = sandbox.listeners().await;
        let listeners = listeners.inspect_err(|error| tracing::debug!(%error, "a sandbox has sent no listeners"));
        let mut listeners = listeners.unwrap_or_default().into_iter();
        let Served { parts, proxy, token, .. } = self.served.clone();
        let to_cluster = move |stream, place| parts.cluster.serve(stream, Arc::clone(&token), place);
        let own = Arc::clone(&self.sandbox);
        let to_attempt = move |stream, place| pass_on(stream, Arc::clone(&own), place);
        let mut ports = vec![future::pending().boxed()];
        ports.extend(listeners.next().map(|listener| proxy.clone().serve(listener).boxed()));
        ports.extend(listeners.next().map(|listener| proxy.clone().accept(listener, to_cluster).boxed()));
        ports.extend(listeners.next().map(|listener| proxy.accept(listener, to_attempt).boxed()));
        future::select_all(ports).await.0
    }
}

impl Served {
    /// The name of a host may be a secret of the job.
    fn used(&self) -> NetworkUse {
        let mut used = self.proxy.used();
        if let Some(mask) = &self.mask {
            used.refused.iter_mut().for_each(|refused| mask.hide_in(&mut refused.host));
        }
        used
    }
}

impl fmt::Debug for Served {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Served")
    }
}

impl Attempt for WithNetwork {
    fn killer(&self) -> Box<dyn Killer> {
        self.attempt.killer()
    }

    fn wait(self: Box<Self>) -> BoxFuture<'static, Option<(AttemptEnd, Tails)>> {
        let Self { attempt, network, listed } = *self;
        async move {
            let _listed = listed;
            let (end, tails) = tokio::select! {
                ended = attempt.wait() => ended?,
                never = network.serve(&network.sandbox) => match never {},
            };
            Some((AttemptEnd { network: Some(Box::new(network.served.used())), ..end }, tails))
        }
        .boxed()
    }
}

impl Drop for Listed {
    fn drop(&mut self) {
        let Self(running, fence) = self;
        running.lock().remove(fence);
    }
}

async fn pass_on(mut stream: TcpStream, attempt: Arc<SandboxNetwork>, _place: Place) {
    if let Ok(own) = stream.local_addr()
        && let Ok(mut onward) = attempt.connect(own.port()).await
    {
        // After a failure, both sides see their connection end.
        let _ = copy_bidirectional(&mut stream, &mut onward).await;
    }
}
