//! A cluster of node processes in one directory.

use std::path::Path;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use quorla_client::clock::Stopwatch;
use quorla_client::{Client, Options, Profile};
use quorla_commands::fault::Fault;

use super::distance::Distance;
use super::frozen::Frozen;
use super::identities::{Identities, client_files, credentials};
use super::layout::{ANY_PORT, NodeLayout};
use super::process::NodeProcess;
use super::ready::Ready;
use super::root::Root;
use super::settings::{Settings, has_all_voters};
use super::watch::Watch;

const FORMED_TIMEOUT: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_millis(20);
/// Interval of the messages about nodes that have not stopped yet.
const TOLD_EVERY: Duration = Duration::from_secs(2);

/// A running cluster. Dropping it kills all running nodes and removes a temporary directory.
#[derive(Debug)]
pub struct LocalCluster {
    // Declared before the directory, so that the processes are killed before it is removed.
    nodes: Vec<NodeProcess>,
    identities: Identities,
    settings: Settings,
    /// The cluster's own number of voters, once it has formed.
    voters_wanted: Option<u8>,
    watch: Watch,
    distance: Option<Distance>,
    root: Root,
}

/// A node process that has ended by itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeEnd {
    /// Index of the node in [`LocalCluster::nodes`].
    pub position: usize,
    /// Its process id.
    pub pid: u32,
    /// How it ended, in words.
    pub how: String,
}

impl LocalCluster {
    /// Starts a cluster, and waits until all its nodes are ready and it has formed.
    ///
    /// # Errors
    /// If a node does not start, with the end of its log.
    pub async fn start(settings: Settings) -> Result<Self, Fault> {
        let started = Self::start_unless(settings, std::future::pending()).await?;
        Ok(started.expect("nothing interrupts this start"))
    }

    /// Like [`LocalCluster::start`], but returns `None` if `interrupted` completes first.
    pub(crate) async fn start_unless(
        settings: Settings,
        interrupted: impl Future<Output = ()>,
    ) -> Result<Option<Self>, Fault> {
        let watch = Watch::new(settings.directory.is_none());
        Self::start_watched(settings, watch, interrupted).await
    }

    async fn start_watched(
        settings: Settings,
        watch: Watch,
        interrupted: impl Future<Output = ()>,
    ) -> Result<Option<Self>, Fault> {
        let mut cluster = Self::prepare(settings, watch.clone())?;
        let not_started = tokio::select! {
            () = interrupted => Ok(None),
            formed = watch.guard(cluster.form()) => match formed {
                Ok(()) => return Ok(Some(cluster)),
                Err(fault) => Err(fault),
            },
        };
        // Unlike a drop, this waits for the end of each node, so that none creates a file while the directory is removed.
        cluster.kill_all().await?;
        not_started
    }

    /// Starts an empty cluster with the same settings in a new subdirectory. Its files are removed only with this cluster's,
    /// because removing them would slow the disk down. This cluster's watch also notices a crash in the new one.
    pub async fn start_another(&self) -> Result<Self, Fault> {
        let directory = tempfile::Builder::new().prefix("new-").tempdir_in(self.directory());
        let directory = directory.map_err(|error| Fault::other("create a directory for a new cluster", error))?;
        let settings = Settings { directory: Some(directory.keep()), ..self.settings.clone() };
        let started = Self::start_watched(settings, self.watch(), std::future::pending()).await?;
        Ok(started.expect("nothing interrupts this start"))
    }

    /// The watch that notices a crash of any node.
    pub(crate) fn watch(&self) -> Watch {
        self.watch.clone()
    }

    /// Freezes all nodes until the result is dropped.
    pub fn freeze(&self) -> Result<Frozen<'_>, Fault> {
        Frozen::new(&self.nodes)
    }

    async fn kill_all(&mut self) -> Result<(), Fault> {
        for node in &mut self.nodes {
            node.kill().await?;
        }
        Ok(())
    }

    async fn form(&mut self) -> Result<(), Fault> {
        if self.settings.wants_cgroups && super::scope::is_available().await {
            self.nodes.iter_mut().for_each(|node| node.has_scope = true);
        }
        self.start_all().await?;
        self.keep_ports()?;
        self.voters_wanted = Some(self.wait_formed().await?);
        Ok(())
    }

    fn prepare(settings: Settings, watch: Watch) -> Result<Self, Fault> {
        settings.check_overrides()?;
        settings.check_names()?;
        let root = Root::create(settings.directory.as_deref())?;
        let binary = match &settings.binary {
            Some(binary) => binary.clone(),
            None => std::env::current_exe().map_err(|error| Fault::other("find this program", error))?,
        };
        let identities = Identities::make_or_find(root.path(), &settings)?;
        let process = |member: &super::identities::Member| {
            let name = settings.node_name().unwrap_or(&member.name);
            let mut process = NodeProcess::new(name, &member.directory, binary.clone());
            process.environment(settings.environment.clone());
            process.set_watch(watch.clone());
            process.overrides(settings.overrides.clone());
            process
        };
        let nodes = identities.nodes.iter().map(process).collect();
        let distance = settings.round_trip.map(|round_trip| Distance::start(settings.nodes, round_trip));
        let distance = distance.transpose().map_err(|error| Fault::other("start the relays between nodes", error))?;
        Ok(Self { nodes, identities, settings, voters_wanted: None, watch, distance, root })
    }

    /// The first node creates the cluster. The others start at the same time, with the first one as their seed.
    async fn start_all(&mut self) -> Result<(), Fault> {
        self.configure_first(0, Vec::new())?;
        self.nodes[0].accept_copy()?;
        self.nodes[0].start()?;
        let seed = self.nodes[0].wait_ready().await?.quic.clone();
        for node in 1..self.nodes.len() {
            self.configure_first(node, vec![seed.clone()])?;
            self.nodes[node].accept_copy()?;
            self.nodes[node].start()?;
        }
        let others = self.nodes[1..].iter_mut().map(NodeProcess::wait_ready);
        futures::future::try_join_all(others).await.map(drop)
    }

    /// Writes the selected ports into the configuration files, so that a restarted node has the same addresses.
    fn keep_ports(&self) -> Result<(), Fault> {
        for (position, node) in self.nodes.iter().enumerate() {
            let ready = node.ready().expect("every node is ready before ports are kept");
            let seeds = self.addresses().into_iter().filter(|address| *address != ready.quic).collect();
            self.configure(position, &ready.quic, &ready.http, seeds)?;
        }
        Ok(())
    }

    fn configure_first(&self, node: usize, seeds: Vec<String>) -> Result<(), Fault> {
        match self.settings.ports.get(node).copied().flatten() {
            Some(ports) => self.configure(node, &ports.quic.to_string(), &ports.http.to_string(), seeds),
            None => self.configure(node, ANY_PORT, ANY_PORT, seeds),
        }
    }

    fn configure(&self, node: usize, quic: &str, http: &str, seeds: Vec<String>) -> Result<(), Fault> {
        let wanted = self.settings.gateways.get(node).map(ToString::to_string);
        let selected = self.nodes[node].ready().and_then(|ready| ready.gateway_address());
        let relayed = self.distance.as_ref().map(|distance| distance.addresses(node));
        let layout = NodeLayout {
            member: &self.identities.nodes[node],
            quic: relayed.as_ref().map_or(quic, |[own, _]| own),
            advertise: relayed.as_ref().map(|[_, relay]| relay.as_str()),
            http,
            gateway: wanted.as_deref().map(|wanted| selected.unwrap_or(wanted)),
            seeds,
            voters: self.settings.voters(),
            slots: self.settings.slots,
            log_filter: &self.settings.log_filter,
            certificate_life: self.settings.certificate_life,
        };
        let process = &self.nodes[node];
        let attempted = || format!("write {}", process.config.display());
        let text = layout.text(&process.data_dir) + &self.settings.configuration;
        std::fs::write(&process.config, text).map_err(|error| Fault::other(attempted(), error))
    }

    /// Waits until one node leads, all other voters follow it, and no node counts as gone. Returns the number of
    /// voters that the cluster wants.
    ///
    /// # Errors
    /// If that takes longer than a minute.
    pub async fn wait_formed(&self) -> Result<u8, Fault> {
        let client = self.client().await?;
        let since = Stopwatch::start();
        loop {
            let mut status = client.status().await?;
            // Nodes of pools join and leave on their own.
            status.nodes.retain(|node| !node.labels.contains_key(quorla_client::limits::POOL_LABEL));
            let roles: Vec<_> = status.nodes.iter().map(|node| node.role).collect();
            // An existing cluster keeps its number of voters, whatever the settings say.
            if status.leader.is_some()
                && self.settings.is_complete(&roles)
                && let Ok(members) = client.members().await
                && !members.is_changing
                && has_all_voters(&roles, members.voters_wanted)
            {
                return Ok(members.voters_wanted);
            }
            if since.elapsed() > FORMED_TIMEOUT {
                return Err(self.settings.not_formed(status.nodes.iter().map(|node| (node.name.as_str(), node.role))));
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// The cluster's number of voters at its start, if that differs from the settings. An existing cluster keeps its own.
    pub(crate) fn other_voters(&self) -> Option<u8> {
        self.voters_wanted.filter(|wanted| usize::from(*wanted) != self.settings.voters())
    }

    /// The nodes, in the order of their names.
    #[must_use]
    pub fn nodes(&self) -> &[NodeProcess] {
        &self.nodes
    }

    /// One node.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn node(&mut self, position: usize) -> &mut NodeProcess {
        &mut self.nodes[position]
    }

    /// The index of the node with this name in [`LocalCluster::nodes`].
    #[must_use]
    pub fn position(&self, name: &str) -> Option<usize> {
        self.nodes.iter().position(|node| node.name == name)
    }

    /// The cluster's directory.
    #[must_use]
    pub fn directory(&self) -> &Path {
        self.root.path()
    }

    /// The client addresses of all nodes that have been ready.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        self.nodes.iter().filter_map(|node| node.ready()).map(|ready| ready.quic.clone()).collect()
    }

    /// Connection options for a client of this cluster.
    #[must_use]
    pub fn options(&self) -> Options {
        Options::new(self.addresses(), credentials(&self.identities.client))
    }

    /// Connection options for one of the additional clients.
    #[must_use]
    pub fn options_for(&self, client: &str) -> Options {
        Options::new(self.addresses(), credentials(&client_files(self.directory(), client)))
    }

    /// The profile of this cluster. It is valid as long as this process runs.
    #[must_use]
    pub fn profile(&self) -> Profile {
        let client = &self.identities.client;
        let http = self.nodes.first().and_then(NodeProcess::ready).map(Ready::url);
        Profile {
            addresses: self.addresses(),
            ca: Some(client.ca.clone()),
            cert: Some(client.certificate.clone()),
            key: Some(client.key.clone()),
            token: None,
            http,
            pid: Some(std::process::id()),
            control: None,
        }
    }

    /// Connects a client that knows all nodes.
    ///
    /// # Errors
    /// If no node answers.
    pub async fn client(&self) -> Result<Client, Fault> {
        Ok(Client::connect(self.options()).await?)
    }

    /// The index of the leader. Waits until all nodes that answer name the same one, and it runs.
    ///
    /// # Errors
    /// If there is none within a minute.
    pub async fn leader(&self) -> Result<usize, Fault> {
        let client = self.client().await?;
        let since = Stopwatch::start();
        while since.elapsed() < FORMED_TIMEOUT {
            let name = client.status().await?.leader;
            let position = name.and_then(|name| self.position(&name));
            let running = |position: &usize| self.nodes[*position].pid().is_some();
            if let Some(position) = position.filter(running) {
                return Ok(position);
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
        Err(Fault::other("find the leader", "none within a minute"))
    }

    /// Starts an ended node, and waits until it is ready. If its port is in use by now, it gets another one.
    ///
    /// # Errors
    /// If it does not start.
    pub async fn restart(&mut self, position: usize) -> Result<(), Fault> {
        self.nodes[position].kill().await?;
        let had = self.nodes[position].ready().cloned();
        self.nodes[position].start()?;
        if self.nodes[position].wait_ready().await.is_ok() {
            return Ok(());
        }
        self.nodes[position].kill().await?;
        let own = had.map(|ready| ready.quic);
        let seeds = self.addresses().into_iter().filter(|address| Some(address) != own.as_ref()).collect();
        self.configure(position, ANY_PORT, ANY_PORT, seeds)?;
        self.nodes[position].start()?;
        self.nodes[position].wait_ready().await.map(|_| ())
    }

    /// Kills the leader as a power cut would, and restarts it. Returns its name when it is ready.
    pub async fn replace_leader(&mut self) -> Result<String, Fault> {
        let leader = self.leader().await?;
        self.node(leader).kill().await?;
        self.restart(leader).await?;
        Ok(self.nodes()[leader].name.clone())
    }

    /// Waits until a node ends by itself. Can be cancelled safely.
    pub async fn next_end(&mut self) -> NodeEnd {
        let ends = self.nodes.iter_mut().enumerate().map(|(position, node)| {
            Box::pin(async move {
                let (pid, ended) = node.ended().await;
                let how = ended.map_or_else(|error| error.to_string(), |status| status.to_string());
                NodeEnd { position, pid, how }
            })
        });
        // A cluster has at least one node.
        futures::future::select_all(ends).await.0
    }

    /// Starts one of the ended nodes, and returns its index. `None` if all nodes run.
    ///
    /// # Errors
    /// If it does not start.
    pub async fn restart_one_ended(&mut self) -> Result<Option<usize>, Fault> {
        let Some(ended) = self.nodes.iter_mut().position(|node| !node.runs()) else { return Ok(None) };
        self.restart(ended).await.map(|()| Some(ended))
    }

    /// Stops every node and removes a temporary directory.
    ///
    /// # Errors
    /// The first failure. All other nodes are stopped anyway.
    pub async fn stop(self) -> Result<(), Fault> {
        self.stop_telling(|_| {}).await
    }

    /// Like [`LocalCluster::stop`]. Regularly reports the names of the nodes that have not stopped yet.
    ///
    /// # Errors
    /// Like [`LocalCluster::stop`].
    pub async fn stop_telling(mut self, waits_for: impl Fn(&[&str])) -> Result<(), Fault> {
        let mut left: Vec<String> = self.nodes.iter().map(|node| node.name.clone()).collect();
        let mut stops: FuturesUnordered<_> = self
            .nodes
            .iter_mut()
            .map(|node| async move {
                let stopped = node.stop_with_cluster().await;
                (node.name.clone(), stopped)
            })
            .collect();
        let mut stopped = Vec::new();
        let mut told = tokio::time::interval_at(tokio::time::Instant::now() + TOLD_EVERY, TOLD_EVERY);
        while !left.is_empty() {
            tokio::select! {
                Some((name, outcome)) = stops.next() => {
                    left.retain(|one| *one != name);
                    stopped.push(outcome);
                }
                _ = told.tick() => waits_for(&left.iter().map(String::as_str).collect::<Vec<_>>()),
            }
        }
        drop(stops);
        stopped.into_iter().chain([self.root.close()]).collect()
    }
}
