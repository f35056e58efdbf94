//! What `quorla dev --data-dir` remembers between its runs: its flags, and the ports of its nodes.

use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::path::{Path, PathBuf};

use quorla_client::bounded::{self, SETTINGS_BYTES_MAX};
use quorla_commands::dev::GATEWAY_OFFSET;
use quorla_commands::exit::Exit;
use quorla_commands::fault::Fault;
use quorla_commands::login::write_private;
use quorla_commands::output::Output;
use quorla_node::config::Config;
use serde::{Deserialize, Serialize};

use crate::local::Ports;

/// The flags of a run. `None` is a flag that was not given.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Flags {
    pub(super) nodes: Option<u8>,
    pub(super) port: Option<u16>,
    pub(super) slots: Option<u32>,
    pub(super) log_filter: Option<String>,
    pub(super) set: Vec<(String, String)>,
}

impl Flags {
    /// The flags of the last run in this directory.
    pub(super) fn read(directory: &Path) -> Result<Self, Fault> {
        let path = file(directory);
        let failed = |reason: String| {
            Fault::other(format!("read {}", path.display()), reason).hint("Run again with --forget-settings.")
        };
        match bounded::read_text(&path, SETTINGS_BYTES_MAX) {
            Ok(text) => toml::from_str(&text).map_err(|error| failed(error.message().to_owned())),
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Ok(Self::default()),
            Err(error) => Err(failed(error.to_string())),
        }
    }

    pub(super) fn write(&self, directory: &Path) -> Result<(), Fault> {
        let path = file(directory);
        let text = toml::to_string(self).expect("numbers and texts are TOML");
        write_private(&path, &text).map_err(|error| Fault::other(format!("write {}", path.display()), error))
    }

    /// Merges these flags with the earlier ones. These take precedence.
    pub(super) fn over(&self, mut earlier: Self) -> Self {
        earlier.set.retain(|(key, _)| self.set.iter().all(|(new, _)| new != key));
        Self {
            nodes: self.nodes.or(earlier.nodes),
            port: self.port.or(earlier.port),
            slots: self.slots.or(earlier.slots),
            log_filter: self.log_filter.clone().or(earlier.log_filter),
            set: [earlier.set, self.set.clone()].concat(),
        }
    }

    /// The flags that `given` lacks, as they are typed.
    pub(super) fn beyond(&self, given: &Self) -> Vec<String> {
        let mut flags = Vec::new();
        flags.extend(self.nodes.filter(|_| given.nodes.is_none()).map(|nodes| format!("--nodes {nodes}")));
        flags.extend(self.port.filter(|_| given.port.is_none()).map(|port| format!("--port {port}")));
        flags.extend(self.slots.filter(|_| given.slots.is_none()).map(|slots| format!("--slots {slots}")));
        let filter = self.log_filter.as_ref().filter(|_| given.log_filter.is_none());
        flags.extend(filter.map(|filter| format!("--log-filter {filter}")));
        let set = self.set.iter().filter(|pair| !given.set.contains(pair));
        flags.extend(set.map(|(key, value)| format!("--set {key}={value}")));
        flags
    }
}

/// The ports from `first` on, one for each node: TCP for HTTP, and UDP for QUIC.
pub(super) fn ports_from(first: u16, nodes: u8) -> Result<Vec<Option<Ports>>, Fault> {
    let of_node = |node| {
        let too_high = || Fault::usage(format!("start a cluster: {nodes} nodes do not fit above port {first}"));
        let port = first.checked_add(u16::from(node)).ok_or_else(too_high)?;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let ports = Ports { quic: address, http: address };
        check_free(ports).map(|()| Some(ports)).map_err(|error| {
            Fault::new(Exit::CONFLICT, "port_in_use", format!("start a cluster: use port {port}: {error}"))
                .hint("Stop the program that has it, or choose another one with --port.")
        })
    };
    (0..nodes).map(of_node).collect()
}

/// The ports that the nodes had in their last run, where those are still free.
pub(super) fn former_ports(directory: &Path, nodes: u8, output: &Output) -> Vec<Option<Ports>> {
    let of_node = |number| {
        let config = former_config(directory, number)?;
        let ports = Ports { quic: config.node.bind, http: config.http.bind };
        let free = check_free(ports).inspect_err(|error| {
            output.say(format!("n{number} gets new ports: {} or {}: {error}", ports.http, ports.quic));
        });
        free.ok().map(|()| ports)
    };
    (1..=nodes).map(of_node).collect()
}

/// The addresses of the gateways: 100 above the nodes' ports if those are chosen, or else as in their last run. Port 0 where
/// that one is taken.
pub(super) fn gateways(first: Option<u16>, directory: Option<&Path>, nodes: u8) -> Vec<SocketAddr> {
    let on = |port: u16| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let of_node = |number: u8| {
        let wanted = match first {
            Some(first) => first.checked_add(GATEWAY_OFFSET + u16::from(number - 1)).map(on),
            None => directory.and_then(|directory| former_config(directory, number)?.gateway.bind),
        };
        wanted.filter(|address| TcpListener::bind(address).is_ok()).unwrap_or(on(0))
    };
    (1..=nodes).map(of_node).collect()
}

fn former_config(directory: &Path, number: u8) -> Option<Config> {
    let path = directory.join(format!("n{number}/cluster.toml"));
    Config::parse(&bounded::read_text(&path, SETTINGS_BYTES_MAX).ok()?, &path).ok()
}

fn check_free(ports: Ports) -> std::io::Result<()> {
    TcpListener::bind(ports.http).and(UdpSocket::bind(ports.quic)).map(drop)
}

/// It is in the directory of the first node, which the cluster has claimed.
fn file(directory: &Path) -> PathBuf {
    directory.join("n1/dev.toml")
}
