//! Free TCP ports for instances.
//!
//! An instance may take minutes to bind its port, and other nodes on the machine must not give it away meanwhile. So a port is
//! reserved by binding an abstract Unix socket with its number. Such names are per network namespace, like ports, and the
//! kernel frees them when a node dies.

use std::{
    io,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
    ops::Range,
    os::{linux::net::SocketAddrExt as _, unix::net},
};

use quorla_api::TeamId;
use quorla_processes::{firewall::ClosedPort, separation::Separation};
use tokio::net::TcpSocket;

/// Below the ports that Linux gives to outgoing connections by default, which could otherwise take one first (R86).
const PORTS: Range<u16> = 20_000..30_000;
const EPHEMERAL_RANGE: &str = "/proc/sys/net/ipv4/ip_local_port_range";
const PRIVILEGED_END: u16 = 1_024;
/// If fewer ports are below the ephemeral range, the usual ones are used in spite of it.
const PORTS_MIN: usize = 1_000;

/// A port that no other instance on this machine gets until this is dropped.
#[derive(Debug)]
pub(super) struct Port {
    pub(super) number: u16,
    /// It is dropped first, so that the next instance with this port keeps its own rule.
    _closed: Option<ClosedPort>,
    _reservation: net::UnixDatagram,
}

impl Port {
    /// Reserves a port that nothing is bound to. The seed decides where the search begins, so that a port is seldom used
    /// twice in a row.
    pub(super) fn reserve(seed: u64) -> io::Result<Self> {
        let ports = below(std::fs::read_to_string(EPHEMERAL_RANGE).ok().as_deref());
        let first = usize::try_from(seed % u64::from(ports.end - ports.start)).expect("an offset among ports fits");
        for number in ports.clone().cycle().skip(first).take(ports.len()) {
            match Self::take(number) {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
                taken => return taken,
            }
        }
        Err(io::Error::other(format!("all ports from {} to {} are in use", ports.start, ports.end - 1)))
    }

    /// R202: lets no job of another team connect to it.
    pub(super) fn only_for(self, team: TeamId, separation: &Separation) -> io::Result<Self> {
        Ok(Self { _closed: separation.close_port(self.number, team)?, ..self })
    }

    fn take(number: u16) -> io::Result<Self> {
        let name = net::SocketAddr::from_abstract_name(format!("quorla/port/{number}"))?;
        let reservation = net::UnixDatagram::bind_addr(&name)?;
        // Without SO_REUSEADDR, because the instance may not set it either.
        TcpSocket::new_v4()?.bind(SocketAddr::from((Ipv4Addr::UNSPECIFIED, number)))?;
        match TcpSocket::new_v6().and_then(|socket| socket.bind(SocketAddr::from((Ipv6Addr::UNSPECIFIED, number)))) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => Err(error),
            // Any other error means that the machine has no IPv6.
            _ => Ok(Self { number, _closed: None, _reservation: reservation }),
        }
    }
}

/// The ports to use on a machine with this ephemeral range.
fn below(ephemeral: Option<&str>) -> Range<u16> {
    let first = ephemeral.and_then(|range| range.split_ascii_whitespace().next()?.parse::<u16>().ok());
    let end = first.map_or(PORTS.end, |first| first.min(PORTS.end));
    let ports = end.saturating_sub(PORTS.end - PORTS.start).max(PRIVILEGED_END)..end;
    if ports.len() < PORTS_MIN { PORTS } else { ports }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn ports_are_below_the_ephemeral_range_if_there_is_room() {
        for (ephemeral, ports) in [
            ("32768\t60999\n", PORTS),
            ("15000 65000", 5_000..15_000),
            ("9000 65000", 1_024..9_000),
            ("1024 65535", PORTS),
        ] {
            assert_eq!(below(Some(ephemeral)), ports, "{ephemeral}");
        }
    }

    #[test]
    fn a_port_that_is_reserved_or_bound_is_not_given_again() {
        let seed = u64::from(std::process::id());
        let first = Port::reserve(seed).unwrap();
        let number = first.number;
        assert_ne!(Port::reserve(seed).unwrap().number, number);
        let _server = TcpListener::bind((Ipv4Addr::LOCALHOST, number)).unwrap();
        drop(first);
        assert_ne!(Port::reserve(seed).unwrap().number, number);
    }
}
