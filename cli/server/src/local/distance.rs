//! Delays the datagrams between the nodes of a local cluster, as if they were far apart. Needs no privileges.
//!
//! Each node listens on another address of loopback, and advertises a relay. The relay delays what passes between two nodes, and
//! passes on at once what clients send and get. It neither limits the bandwidth nor drops anything on purpose.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Weak};
use std::time::Duration;

use quorla_client::clock::Stopwatch;

/// Where the nodes listen. Clients send from 127.0.0.1.
const NODES: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 1);
const DATAGRAM_BYTES_MAX: usize = 65_536;
/// Datagrams that are being delayed. Further ones are lost, as in a full network.
const DELAYED_MAX: usize = 65_536;
/// What each socket asks for, so that bursts are not lost. The system may grant less.
const BUFFER_BYTES: usize = 4 << 20;
/// How soon an idle thread notices that the cluster has ended.
const END_NOTICED: Duration = Duration::from_millis(200);

/// The relays of all nodes. Their threads end when this is dropped.
#[derive(Debug)]
pub(super) struct Distance {
    /// The ports of the relays. Each node has the same port on its own address.
    ports: Vec<u16>,
    _line: Arc<SyncSender<Datagram>>,
}

struct Datagram {
    since: Stopwatch,
    socket: Arc<UdpSocket>,
    to: SocketAddr,
    bytes: Vec<u8>,
}

/// The channel into which threads put datagrams. It exists as long as the cluster does.
type Line = Weak<SyncSender<Datagram>>;

impl Distance {
    pub(super) fn start(nodes: usize, round_trip: Duration) -> io::Result<Self> {
        let (line, delayed) = sync_channel(DELAYED_MAX);
        let line = Arc::new(line);
        let mut ports = Vec::new();
        spawn(move || deliver(&delayed, round_trip / 2))?;
        for _ in 0..nodes {
            let front = bind()?;
            let line = Arc::downgrade(&line);
            let port = front.local_addr()?.port();
            spawn(move || relay(&front, (NODES, port).into(), &line))?;
            ports.push(port);
        }
        Ok(Self { ports, _line: line })
    }

    /// The address that a node listens on, and the one that it advertises.
    pub(super) fn addresses(&self, node: usize) -> [String; 2] {
        [NODES, Ipv4Addr::LOCALHOST].map(|host| format!("{host}:{}", self.ports[node]))
    }
}

/// Serves one node. Each sender gets a socket of its own towards the node, so that answers find their way back.
fn relay(front: &Arc<UdpSocket>, node: SocketAddr, line: &Line) {
    let mut backs: HashMap<SocketAddr, Arc<UdpSocket>> = HashMap::new();
    receive(front, line, |sender, bytes| {
        let is_far = sender.ip() == NODES;
        let back = match backs.entry(sender) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let back = bind()?;
                let answers = Arc::clone(&back);
                let front = Arc::clone(front);
                let line = line.clone();
                spawn(move || receive(&answers, &line, |_, bytes| send(&front, sender, bytes, is_far, &line)))?;
                new.insert(back)
            }
        };
        send(back, node, bytes, is_far, line)
    });
}

/// A datagram that can't be passed on is lost, which QUIC repairs.
fn receive(socket: &UdpSocket, line: &Line, mut pass_on: impl FnMut(SocketAddr, &[u8]) -> io::Result<()>) {
    let mut buffer = vec![0; DATAGRAM_BYTES_MAX];
    while line.strong_count() > 0 {
        let _ = socket.recv_from(&mut buffer).and_then(|(length, sender)| pass_on(sender, &buffer[..length]));
    }
}

fn send(socket: &Arc<UdpSocket>, to: SocketAddr, bytes: &[u8], is_far: bool, line: &Line) -> io::Result<()> {
    if !is_far {
        return socket.send_to(bytes, to).map(drop);
    }
    let datagram = Datagram { since: Stopwatch::start(), socket: Arc::clone(socket), to, bytes: bytes.to_vec() };
    let line = line.upgrade().ok_or(io::ErrorKind::BrokenPipe)?;
    line.try_send(datagram).map_err(|_| io::ErrorKind::WouldBlock.into())
}

/// All datagrams have the same delay, so they are due in the order of their arrival.
fn deliver(delayed: &Receiver<Datagram>, delay: Duration) {
    for Datagram { since, socket, to, bytes } in delayed {
        std::thread::sleep(delay.saturating_sub(since.elapsed()));
        let _ = socket.send_to(&bytes, to);
    }
}

fn bind() -> io::Result<Arc<UdpSocket>> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
    socket.set_read_timeout(Some(END_NOTICED))?;
    rustix::net::sockopt::set_socket_recv_buffer_size(&socket, BUFFER_BYTES)?;
    Ok(Arc::new(socket))
}

fn spawn(work: impl FnOnce() + Send + 'static) -> io::Result<()> {
    std::thread::Builder::new().name("distance".to_owned()).spawn(work).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How long it takes until a sender on this host has the answer of a node.
    fn round_trip(from: Ipv4Addr, added: Duration) -> Duration {
        let distance = Distance::start(1, added).unwrap();
        let [own, advertised] = distance.addresses(0);
        let node = UdpSocket::bind(own).unwrap();
        let sender = UdpSocket::bind((from, 0)).unwrap();
        let mut buffer = [0; 4];
        let since = Stopwatch::start();
        sender.send_to(b"ping", &advertised).unwrap();
        let (_, relay) = node.recv_from(&mut buffer).unwrap();
        assert_eq!(&buffer, b"ping");
        node.send_to(b"pong", relay).unwrap();
        let (_, answered_by) = sender.recv_from(&mut buffer).unwrap();
        assert_eq!((&buffer, answered_by.to_string()), (b"pong", advertised));
        since.elapsed()
    }

    #[test]
    fn datagrams_of_nodes_are_delayed_in_both_directions_and_those_of_clients_in_none() {
        // A slow machine can only add to this.
        let added = Duration::from_millis(200);
        assert!(round_trip(NODES, added) >= added);
        round_trip(Ipv4Addr::LOCALHOST, Duration::MAX);
    }
}
