//! `quorla node start`: runs a node in the foreground, until it is asked to stop or can't continue.

use std::{
    net::{IpAddr, ToSocketAddrs as _, UdpSocket},
    time::Duration,
};

use clap::Args;
use quorla_client::Token;
use quorla_commands::carried;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::number::whole;
use quorla_commands::stop::{Stop, heard, listen};
use quorla_node::{
    birth::{self, BirthError},
    config::Config,
    readiness::Readiness,
    run::{Node, NodeError, StartOptions, StopWay},
};
use quorla_processes::agent::WardenCommand;
use tokio::signal::unix::SignalKind;

use super::{ending::Ending, open_files, signals::Hangups, supervisor};
use crate::cluster::birth_fault;
use crate::configured::Configured;
use crate::local::{CUT_OFF, NodeEnvironment, Ready, die_with_parent};

#[derive(Debug, Args)]
pub(crate) struct Start {
    #[command(flatten)]
    configured: Configured,
    /// Token to join a cluster with, a file that holds it, or - for standard input; not used if the node already has a
    /// certificate of that cluster
    #[arg(long, env = "QUORLA_JOIN", hide_env_values = true, value_name = "TOKEN|FILE")]
    join: Option<String>,
    /// End when the process with this id ends
    #[arg(long, hide = true, value_name = "PID", value_parser = whole::<u32>)]
    parent: Option<u32>,
}

/// Why a node stops.
enum Cause {
    /// A signal or a notice, which lets its jobs run for this long.
    Asked(Duration),
    ClusterStops,
    Failed(NodeError),
}

impl Start {
    /// Runs the node on its own runtime.
    pub(crate) fn run(self) -> Result<Exit, Fault> {
        self.run_node().map_err(supervisor::report)
    }

    fn run_node(self) -> Result<Exit, Fault> {
        if let Some(parent) = self.parent {
            die_with_parent(parent).map_err(|error| Fault::other("follow the parent process", error))?;
        }
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.enable_all().thread_name("quorla").build();
        let runtime = runtime.map_err(|error| Fault::other("start the runtime", error))?;
        let hangups = runtime.block_on(async { Hangups::hear() })?;
        let flags = match self.configured.overlooked() {
            Some(file) => format!(" --config {file}"),
            None => self.configured.flags(),
        };
        let brought = self.join.as_deref().map(carried::token);
        let addresses: Vec<String> =
            brought.iter().flatten().filter(|token| token.joins).flat_map(|token| token.addresses.clone()).collect();
        let finds_address = self.configured.leaves_open("node.bind") && !addresses.is_empty();
        let mut config = self.configured.load()?;
        if finds_address {
            config.node.bind.set_ip(own_address(&[addresses.as_slice(), &config.cluster.seeds].concat())?);
        }
        let brings_token = brought.is_some();
        let join = brought.map(|brought| token(&config, brought)).transpose()?.flatten();
        if join.is_none() && !birth::has_keys(&config) {
            return Err(no_keys(&flags));
        }
        let log = quorla_node::log::start(&config).map_err(|error| Fault::other("start to log", error))?;
        config.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
        if brings_token && join.is_none() {
            tracing::info!("the token is not used: this node has keys already");
        }
        open_files::raise();
        let readiness = Readiness::default();
        let ended = runtime.block_on(async {
            tokio::select! {
                ended = serve(config, join, addresses, self.parent.is_some(), readiness.clone()) => ended,
                () = supervisor::show_status(&readiness) => unreachable!("it goes on for ever"),
                () = hangups.reopen(log) => unreachable!("it goes on for ever"),
                () = quorla_node::audit::keep_counting() => unreachable!("it goes on for ever"),
            }
        });
        quorla_node::audit::end_window();
        // The process must not wait for the removal of a large directory or for a DNS query.
        runtime.shutdown_background();
        ended
    }
}

/// Explains how to get keys: by creating a cluster or by joining one.
fn no_keys(flags: &str) -> Fault {
    Fault::new(Exit::OTHER, "identity_unusable", "start the node: this node has no keys yet").hint(format!(
        "For the first node of a new cluster: quorla cluster init{flags}\n        \
         For every other node: quorla node start{flags} --join TOKEN (quorla cluster join-token makes one)"
    ))
}

/// The token to join with. `None` if the node does not need one; then it may also be invalid.
fn token(config: &Config, brought: Result<Token, Fault>) -> Result<Option<Token>, Fault> {
    birth::check_joins(config).map_err(birth_fault)?;
    match brought {
        Ok(token) => Ok(Some(token).filter(|token| birth::has_use_for(config, token))),
        Err(_) if birth::has_keys(config) => Ok(None),
        Err(fault) => Err(fault),
    }
}

/// The address of this machine on its route to one of these nodes. No packet is sent to them.
fn own_address(nodes: &[String]) -> Result<IpAddr, Fault> {
    let found = nodes.iter().filter_map(|node| node.to_socket_addrs().ok()).flatten().find_map(|node| {
        let socket = UdpSocket::bind(if node.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
        socket.connect(node).ok()?;
        Some(socket.local_addr().ok()?.ip())
    });
    found.ok_or_else(|| {
        Fault::other("find the address of this machine", format!("it has no route to {}", nodes.join(", ")))
            .hint("Start the node when the network is up. If the cluster has moved, set QUORLA__CLUSTER__SEEDS.")
    })
}

/// `seeds` are the addresses in the token, also if the node has joined with it before.
async fn serve(
    mut config: Config,
    join: Option<Token>,
    seeds: Vec<String>,
    is_local: bool,
    readiness: Readiness,
) -> Result<Exit, Fault> {
    let mut stop = Stop::new()?;
    let mut together = listen(SignalKind::quit())?;
    // Drills can isolate nodes of local clusters only.
    let mut cut_off = is_local.then(|| listen(SignalKind::from_raw(CUT_OFF.as_raw()))).transpose()?;
    if let Some(token) = join {
        let joined = tokio::select! {
            joined = birth::join(&config, &token) => joined,
            () = stop.asked() => return Ok(Exit::INTERRUPTED),
        };
        match joined {
            Ok(()) => tracing::info!(name = %config.node.name, "the cluster has certified this node"),
            // An outdated token in the environment or a file must not keep a node from starting.
            Err(BirthError::NotLetIn(error)) if birth::is_certified(&config) => {
                tracing::warn!(%error, "the token is not valid; this node continues with the certificate that it has");
            }
            Err(error) => return Err(birth_fault(error)),
        }
    }
    config.cluster.seeds.extend(seeds);
    let options = StartOptions { warden: WardenCommand::this_program(), console: crate::console::routes, readiness };
    let mut node = tokio::select! {
        started = Node::start(config.clone(), options) => started.map_err(fault)?,
        () = stop.asked() => return Ok(Exit::INTERRUPTED),
        _ = together.recv() => return Ok(Exit::INTERRUPTED),
    };
    let mut ending = Ending::accept(stop, &config.node.data_dir, config.node.stop_deadline)?;
    tell(&node, &config)?;
    supervisor::ready();
    let cause = loop {
        tokio::select! {
            patience = ending.asked() => break Cause::Asked(patience),
            _ = together.recv() => break Cause::ClusterStops,
            failure = node.failed() => break Cause::Failed(failure),
            () = heard(&mut cut_off) => node.cut_off(),
            () = supervisor::keep_alive() => unreachable!("it goes on for ever"),
        }
    };
    stop_node(node, cause, ending).await
}

async fn stop_node(node: Node, cause: Cause, mut ending: Ending) -> Result<Exit, Fault> {
    supervisor::stopping();
    match &cause {
        Cause::Asked(patience) => tokio::select! {
            () = node.rest(*patience) => {}
            () = supervisor::keep_alive() => {}
            () = ending.shortened() => node.rest(Duration::ZERO).await,
        },
        Cause::ClusterStops => {}
        Cause::Failed(failure) => tracing::error!(%failure, "the node stops"),
    }
    let way = match cause {
        Cause::ClusterStops => StopWay::WithCluster,
        Cause::Asked(_) | Cause::Failed(_) => ending.time_left().map_or(StopWay::Alone, StopWay::AloneWithin),
    };
    tokio::select! {
        () = node.stop(way) => {}
        () = supervisor::keep_alive() => {}
        () = ending.interrupted() => tracing::warn!("a second signal has interrupted the graceful shutdown"),
    }
    match cause {
        Cause::Failed(failure) => Err(fault(failure)),
        Cause::Asked(_) | Cause::ClusterStops => Ok(Exit::OK),
    }
}

/// Writes the node's addresses and process id for the process that started it, and its environment for `quorla doctor`.
fn tell(node: &Node, config: &Config) -> Result<(), Fault> {
    let data_dir = &config.node.data_dir;
    let environment = NodeEnvironment::of_running(config, node.abilities());
    environment.closed_directory.iter().for_each(|warning| tracing::warn!("{warning}"));
    let listening = node.listening();
    let ready = Ready {
        name: listening.name.clone(),
        pid: std::process::id(),
        quic: listening.quic.clone(),
        http: listening.http.clone(),
        is_https: config.http.files.is_some(),
        gateway: listening.gateway.clone(),
        environment: Some(environment),
    };
    ready.write(data_dir).map_err(|error| Fault::other(format!("write to {}", data_dir.display()), error))
}

pub(super) fn fault(error: NodeError) -> Fault {
    Fault { hint: error.hint().map(str::to_owned), ..Fault::new(Exit::OTHER, error.code(), chain(&error)) }
}

/// The error with its causes, without repetitions.
fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let words = error.to_string();
        if !text.contains(&words) {
            text = format!("{text}: {words}");
        }
        cause = error.source();
    }
    text
}
