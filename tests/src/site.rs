//! A cluster over machines of its own: each node has its own address on one network, and its own name there.
//!
//! ```text
//! let Some(mut site) = Site::start(3).await else { return };   // where the machine can't, that is said
//! site.client.submit(..)                                       // it knows the machines by their names
//! site.machine(0).node.kill()  ..  site.start_node(0)          // also freeze, thaw, stop
//! site.renumber(0)                                             // another address, for a node that does not run
//! site.deafen(0)  ..  site.heal(0)                             // what other machines say to it is lost
//! site.grow()                                                  // one more machine with a node that joins
//! ```

use std::fmt::Write as _;

use quorla_cli::local::{NodeProcess, credentials};
use quorla_client::clock::wall_ms;
use quorla_client::{Client, NodeRole, Options};
use quorla_node::identity::{DevCluster, write_dev_cluster};

use crate::eventually::eventually_holds;
use crate::network::{Network, Port};
use crate::trial::program;
use crate::verdict;

/// Machines that a site may have: their certificates are made at the beginning.
const MACHINES_MAX: usize = 9;
/// Each machine has a network of its own, and so all of its ports.
const PORT: u16 = 7710;

/// A cluster whose nodes each have their own address and name. Dropped, it kills what runs; its network ends with the test.
pub struct Site {
    /// A patient client, which knows the machines of the beginning by their names.
    pub client: Client,
    /// What nodes are told at their next start.
    pub orders: Orders,
    machines: Vec<Machine>,
    ground: Ground,
}

/// One machine with its node.
pub struct Machine {
    /// The node's process.
    pub node: NodeProcess,
    /// Where it is plugged in.
    pub port: Port,
}

/// What nodes are told when they start.
#[derive(Clone, Debug, Default)]
pub struct Orders {
    /// Whom to ask first; at first the machines of the beginning, by their names.
    pub seeds: Vec<String>,
    /// How many are to vote.
    pub voters: usize,
    /// Variables of their environment, such as `QUORLA__LEASE__TTL`.
    pub environment: Vec<(String, String)>,
}

/// What machines are made of.
struct Ground {
    // Before the directory: what has it open ends first.
    network: Network,
    identities: DevCluster,
    directory: tempfile::TempDir,
}

impl Site {
    /// Starts a cluster of so many machines that all vote. `None` where this machine can't, which is said then.
    ///
    /// # Panics
    /// When it does not form.
    pub async fn start(machines: usize) -> Option<Self> {
        Self::start_told(machines, &[]).await
    }

    /// The same with configuration for all nodes: `LEASE__TTL`, `3s`.
    ///
    /// # Panics
    /// When it does not form.
    pub async fn start_told(machines: usize, told: &[(&str, &str)]) -> Option<Self> {
        let mut ground = Ground::new()?;
        let seeds: Vec<String> = (0..machines).map(|position| named(&name(position))).collect();
        let variable = |(key, value): &(&str, &str)| (format!("QUORLA__{key}"), (*value).to_owned());
        let orders = Orders { seeds, voters: machines, environment: told.iter().map(variable).collect() };
        let mut all: Vec<Machine> = (0..machines).map(|position| ground.plug(position)).collect();
        for (position, machine) in all.iter_mut().enumerate() {
            ground.start_node(machine, position, &orders);
        }
        for machine in &mut all {
            ready(machine).await;
        }
        let client = Client::connect(ground.options(&orders.seeds)).await.expect("a node answers");
        let site = Self { client, orders, machines: all, ground };
        site.all_vote().await;
        Some(site)
    }

    /// One of the machines.
    pub fn machine(&mut self, position: usize) -> &mut Machine {
        &mut self.machines[position]
    }

    /// The position of the machine whose node has this name.
    ///
    /// # Panics
    /// When there is none.
    #[must_use]
    pub fn position(&self, name: &str) -> usize {
        let position = self.machines.iter().position(|machine| machine.node.name == name);
        position.unwrap_or_else(|| panic!("no node {name}"))
    }

    /// Starts the node of a machine and waits until it serves.
    ///
    /// # Panics
    /// When it does not.
    pub async fn start_node(&mut self, position: usize) {
        self.start_nodes(&[position]).await;
    }

    /// Starts the nodes of these machines at the same time and waits until all serve.
    ///
    /// # Panics
    /// When one does not.
    pub async fn start_nodes(&mut self, positions: &[usize]) {
        for position in positions {
            self.ground.start_node(&mut self.machines[*position], *position, &self.orders);
        }
        for position in positions {
            ready(&mut self.machines[*position]).await;
        }
    }

    /// Stops all nodes at the same time, as when the power goes.
    ///
    /// # Panics
    /// When the system refuses.
    pub async fn kill_all(&mut self) {
        for machine in &mut self.machines {
            machine.node.kill().await.expect("a node is killed");
        }
    }

    /// Gives a machine another address, to which its name leads from now on. Its node must not run.
    ///
    /// # Panics
    /// When it does.
    pub fn renumber(&mut self, position: usize) {
        let machine = &mut self.machines[position];
        assert!(!machine.node.runs(), "a node that runs is bound to its address");
        self.ground.network.renumber(&mut machine.port);
    }

    /// What the other machines send to this one is lost from now on. What it sends arrives, and clients still reach it.
    ///
    /// # Panics
    /// When the kernel refuses.
    pub fn deafen(&self, position: usize) {
        self.others(position).for_each(|other| other.lose(&self.machines[position].port));
    }

    /// Lets it hear the others again.
    ///
    /// # Panics
    /// When the kernel refuses.
    pub fn heal(&self, position: usize) {
        self.others(position).for_each(|other| other.find(&self.machines[position].port));
    }

    fn others(&self, position: usize) -> impl Iterator<Item = &Port> {
        let others = self.machines.iter().enumerate().filter(move |(other, _)| *other != position);
        others.map(|(_, machine)| &machine.port)
    }

    /// The position of the machine whose node leads.
    ///
    /// # Panics
    /// When the cluster does not say.
    pub async fn leader(&self) -> usize {
        let status = self.client.status().await.expect("the cluster answers");
        self.position(&status.leader.expect("a cluster has a leader"))
    }

    /// One more machine with a node that joins; gives its position.
    ///
    /// # Panics
    /// When it does not, or there are no more machines.
    pub async fn grow(&mut self) -> usize {
        let position = self.machines.len();
        self.machines.push(self.ground.plug(position));
        self.start_node(position).await;
        position
    }

    /// The address of a machine's node.
    #[must_use]
    pub fn address(&self, position: usize) -> String {
        address(&self.machines[position].port)
    }

    /// Options for a client of exactly this node.
    #[must_use]
    pub fn options_of(&self, position: usize) -> Options {
        let address = self.address(position);
        self.ground.options(std::slice::from_ref(&address)).pinned_to(address)
    }

    /// Waits until as many nodes vote as were told to and one of them leads, and no change of that is on its way: until it is
    /// done, those are needed who voted before.
    pub async fn all_vote(&self) {
        eventually_holds("the nodes vote", async || {
            let Ok(status) = self.client.status().await else { return false };
            let votes = |role| matches!(role, NodeRole::Leader | NodeRole::Follower);
            let voters = status.nodes.iter().filter(|node| votes(node.role)).count();
            let is_settled = self.client.members().await.is_ok_and(|view| !view.is_changing);
            status.leader.is_some() && voters == self.orders.voters && is_settled
        })
        .await;
    }

    /// The replicas of all nodes that hold the ledger have the same content (I13).
    ///
    /// # Panics
    /// When they have not.
    pub async fn replicas_agree(&self) {
        let nodes = self.client.nodes().await.expect("the cluster answers");
        let holders = nodes.iter().filter(|node| !matches!(node.role, NodeRole::Worker | NodeRole::Gone));
        let options = holders.map(|node| self.options_of(self.position(&node.name))).collect();
        verdict::replicas_agree(&self.client, options).await;
    }

    /// Stops all nodes that run, in order.
    ///
    /// # Panics
    /// When one does not stop by itself.
    pub async fn stop(mut self) {
        for node in self.machines.iter_mut().map(|machine| &mut machine.node) {
            if node.runs() {
                node.stop_with_cluster().await.unwrap_or_else(|fault| panic!("stop a node: {fault:?}"));
            }
        }
    }
}

impl Ground {
    fn new() -> Option<Self> {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let network = Network::new(directory.path())?;
        let names: Vec<String> = (0..MACHINES_MAX).map(name).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let identities = write_dev_cluster(directory.path(), &names, &["client"], wall_ms());
        Some(Self { network, identities: identities.expect("certificates are made"), directory })
    }

    fn plug(&mut self, position: usize) -> Machine {
        let member = &self.identities.nodes[position];
        let port = self.network.plug(&member.name);
        let binary = port.program(&program(), self.directory.path());
        Machine { node: NodeProcess::new(&member.name, &member.directory, binary), port }
    }

    /// The first machine's node founds the cluster, for it has what that takes in its keys.
    fn start_node(&self, machine: &mut Machine, position: usize, orders: &Orders) {
        let Orders { seeds, voters, environment } = orders;
        let node = &mut machine.node;
        let keys = &self.identities.nodes[position].files;
        let mut text = format!("[node]\nname = {:?}\nbind = {:?}\n", node.name, address(&machine.port));
        let more = [
            format!("data_dir = {:?}\nstop_deadline = \"0s\"", node.data_dir),
            format!("[cluster]\nseeds = {seeds:?}\nexpect = {voters}"),
            format!("[transport]\ncert = {:?}\nkey = {:?}\nca = {:?}", keys.certificate, keys.key, keys.ca),
            "[http]\nbind = \"127.0.0.1:0\"\n[resources]\nslots = 4\nrun_as_default = \"\"".to_owned(),
            "[disk]\nlow_bytes = \"1GiB\"\ncritical_bytes = \"512MiB\"\nballast = \"0B\"".to_owned(),
            "[log]\nfilter = \"info,openraft=error,ractor_cluster=warn\"".to_owned(),
        ];
        more.iter().for_each(|section| writeln!(text, "{section}").expect("a string takes text"));
        std::fs::write(&node.config, text).expect("a configuration is written");
        node.environment(environment.clone());
        node.start().unwrap_or_else(|fault| panic!("start a node: {fault:?}"));
    }

    fn options(&self, addresses: &[String]) -> Options {
        Options::new(addresses.to_vec(), credentials(&self.identities.clients[0].files))
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.machines.iter().for_each(|machine| crate::trial::show_log(&machine.node.name, &machine.node.log));
        }
    }
}

async fn ready(machine: &mut Machine) {
    machine.node.wait_ready().await.unwrap_or_else(|fault| panic!("a node serves: {fault:?}"));
}

fn name(position: usize) -> String {
    format!("n{}", position + 1)
}

fn named(name: &str) -> String {
    format!("{name}:{PORT}")
}

fn address(port: &Port) -> String {
    format!("{}:{PORT}", port.address())
}
