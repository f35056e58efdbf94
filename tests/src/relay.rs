//! A relay of datagrams between one client and one node, which can lose large ones, or all that the node sends.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use tokio::net::UdpSocket;
use tokio::task::JoinSet;

const DATAGRAM_BYTES_MAX: usize = 65_536;
/// This bit is set in the first byte of a QUIC packet that belongs to a handshake.
const LONG_HEADER: u8 = 0x80;
/// The largest UDP payload on Ethernet without jumbo frames.
pub const ETHERNET_BYTES_MAX: usize = 1_472;

/// See the module. It ends when it is dropped.
pub struct Relay {
    address: SocketAddr,
    path: Arc<Path>,
    _tasks: JoinSet<()>,
}

/// What the relay loses, and what it has seen.
#[derive(Default)]
struct Path {
    loses_replies: AtomicBool,
    loses_large: AtomicBool,
    lost: AtomicU64,
    handshake_datagrams: AtomicU64,
    largest_request: AtomicUsize,
    largest_reply: AtomicUsize,
}

impl Path {
    /// Notes a datagram, and says whether it gets through.
    fn carries(&self, datagram: &[u8], is_reply: bool) -> bool {
        let bytes = datagram.len();
        let is_handshake = datagram.first().is_some_and(|first| first & LONG_HEADER != 0);
        self.handshake_datagrams.fetch_add(u64::from(is_handshake), Ordering::SeqCst);
        let largest = if is_reply { &self.largest_reply } else { &self.largest_request };
        largest.fetch_max(bytes, Ordering::SeqCst);
        let is_lost = is_reply && self.loses_replies.load(Ordering::SeqCst)
            || bytes > ETHERNET_BYTES_MAX && self.loses_large.load(Ordering::SeqCst);
        self.lost.fetch_add(u64::from(is_lost), Ordering::SeqCst);
        !is_lost
    }
}

impl Relay {
    /// A relay to that address, which loses nothing yet. Each client behind it gets a port of its own towards the node.
    ///
    /// # Panics
    /// When there is no socket.
    pub async fn to(node: &str) -> Self {
        let node: SocketAddr = node.parse().expect("a node tells an address");
        let front = Arc::new(UdpSocket::bind("127.0.0.1:0").await.expect("a socket"));
        let address = front.local_addr().expect("a bound socket has an address");
        let path = Arc::default();
        let mut tasks = JoinSet::new();
        tasks.spawn(forward(front, node, Arc::clone(&path)));
        Self { address, path, _tasks: tasks }
    }

    /// Where clients connect to.
    #[must_use]
    pub fn address(&self) -> String {
        self.address.to_string()
    }

    /// Whether what the node says is lost from now on.
    pub fn lose_replies(&self, losing: bool) {
        self.path.loses_replies.store(losing, Ordering::SeqCst);
    }

    /// From now on, datagrams larger than [`ETHERNET_BYTES_MAX`] are lost.
    pub fn lose_large(&self) {
        self.path.loses_large.store(true, Ordering::SeqCst);
    }

    /// The size of the largest datagram from a client, and of the largest from the node.
    #[must_use]
    pub fn largest(&self) -> [usize; 2] {
        [&self.path.largest_request, &self.path.largest_reply].map(|largest| largest.load(Ordering::SeqCst))
    }

    /// Datagrams of handshakes so far. Each new connection adds some.
    #[must_use]
    pub fn handshake_datagrams(&self) -> u64 {
        self.path.handshake_datagrams.load(Ordering::SeqCst)
    }

    /// Datagrams lost so far.
    #[must_use]
    pub fn lost(&self) -> u64 {
        self.path.lost.load(Ordering::SeqCst)
    }
}

async fn forward(front: Arc<UdpSocket>, node: SocketAddr, path: Arc<Path>) {
    let mut backs: Vec<(SocketAddr, Arc<UdpSocket>)> = Vec::new();
    let mut replies = JoinSet::new();
    let mut datagram = vec![0; DATAGRAM_BYTES_MAX];
    // The client and the node bear losses, so a failed send is one.
    while let Ok((length, client)) = front.recv_from(&mut datagram).await {
        let known = backs.iter().find(|(of, _)| *of == client).map(|(_, back)| Arc::clone(back));
        let back = match known {
            Some(back) => back,
            None => {
                let back = Arc::new(UdpSocket::bind("127.0.0.1:0").await.expect("a socket"));
                let to = (Arc::clone(&front), client);
                replies.spawn(reply(Arc::clone(&back), to, Arc::clone(&path)));
                backs.push((client, Arc::clone(&back)));
                back
            }
        };
        if path.carries(&datagram[..length], false) {
            back.send_to(&datagram[..length], node).await.ok();
        }
    }
}

async fn reply(back: Arc<UdpSocket>, (front, client): (Arc<UdpSocket>, SocketAddr), path: Arc<Path>) {
    let mut datagram = vec![0; DATAGRAM_BYTES_MAX];
    while let Ok((length, _)) = back.recv_from(&mut datagram).await {
        if path.carries(&datagram[..length], true) {
            front.send_to(&datagram[..length], client).await.ok();
        }
    }
}
