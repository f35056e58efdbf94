//! Lets a container's published ports reach the nodes in it. They listen on loopback, as HTTP without TLS must, but an engine
//! delivers connections to the container's own address.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::str::FromStr;
use std::time::Duration;

use quorla_commands::fault::Fault;
use tokio::net::{TcpListener, TcpStream};

/// The pause after a failed accept. The process lacks a resource then, so an immediate retry would fail too.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// An address, and the port of loopback that its connections are passed to.
#[derive(Clone, Debug)]
pub(super) struct Relay {
    from: SocketAddr,
    to: u16,
}

impl Relay {
    /// Relays until the process ends.
    pub(super) fn start(&self) -> Result<(), Fault> {
        let listener = std::net::TcpListener::bind(self.from).and_then(|listener| {
            listener.set_nonblocking(true)?;
            TcpListener::from_std(listener)
        });
        let listener = listener.map_err(|error| Fault::other(format!("listen on {}", self.from), error))?;
        let to = self.to;
        tokio::spawn(async move {
            loop {
                match listener.accept().await {
                    Ok((client, _)) => drop(tokio::spawn(pass_on(client, to))),
                    Err(_) => tokio::time::sleep(ACCEPT_PAUSE).await,
                }
            }
        });
        Ok(())
    }
}

impl FromStr for Relay {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let read = |(from, to): (&str, &str)| Some(Self { from: from.parse().ok()?, to: to.parse().ok()? });
        text.split_once('=').and_then(read).ok_or("write an address and a port, such as 0.0.0.0:80=7711")
    }
}

/// After an error, the client sees its connection close.
async fn pass_on(mut client: TcpStream, port: u16) -> io::Result<()> {
    let mut node = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
    client.set_nodelay(true)?;
    node.set_nodelay(true)?;
    tokio::io::copy_bidirectional(&mut client, &mut node).await.map(drop)
}
