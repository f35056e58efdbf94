//! From a host that a program names to a connection (R133).
//!
//! A name that is not on the list is not even looked up, because a lookup can carry data out. A listed one is looked up once, and
//! only the checked addresses of that answer are dialled, so a second answer can't lead elsewhere.

use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use quorla_api::{AllowedHost, HostRefusal};
use socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::job::JobProxy;
use crate::meter::Metered;
use crate::metrics;
use crate::problem::Problem;
use crate::ranges;

/// For the lookup and the connection together.
const DIAL_MAX: Duration = Duration::from_secs(30);
/// RFC 8305: the next address is tried after this time, while the earlier ones are still waited for.
const NEXT_ADDRESS_AFTER: Duration = Duration::from_millis(250);
/// Addresses of one name that are tried.
const ADDRESSES_MAX: usize = 8;
/// A connection to a host that has vanished would otherwise count for ever.
const PROBE_AFTER: Duration = Duration::from_secs(60);

pub(crate) async fn dial(job: &JobProxy, host: &AllowedHost, port: u16) -> Result<Metered, Problem> {
    let meter = &job.shared.meter;
    if !job.shared.may_name(host) {
        return Err(meter.refuse(Some(host), HostRefusal::NotListed, None));
    }
    meter.check_bytes(host)?;
    let failed = |why: String| {
        metrics::count_failure();
        Problem::Failed(host.clone(), why)
    };
    let dialling = async {
        let found = look_up(job, host.host()).await.map_err(|error| failed(error.to_string()))?;
        let allowed = allowed_among(&found, job.shared.allowed_ranges());
        if allowed.is_empty() {
            let address = found.first().map(|address| ranges::destination(*address).to_string());
            return Err(meter.refuse(Some(host), HostRefusal::PrivateAddress, address));
        }
        connect(allowed, port).await.map_err(|error| failed(error.to_string()))
    };
    let stream = timeout(DIAL_MAX, dialling).await.map_err(|_| failed(format!("no answer within {DIAL_MAX:?}")))??;
    // The connection also works without these.
    let _ = stream.set_nodelay(true);
    let _ = SockRef::from(&stream).set_tcp_keepalive(&TcpKeepalive::new().with_time(PROBE_AFTER));
    Ok(meter.count(stream, host.clone()))
}

/// A lookup holds a thread until it ends, even if no one waits for it any more. So that thread keeps the permits.
async fn look_up(job: &JobProxy, name: &str) -> io::Result<Vec<IpAddr>> {
    if let Ok(address) = name.parse::<IpAddr>() {
        return Ok(vec![address]);
    }
    let of_job = Arc::clone(&job.shared.lookups).acquire_owned().await.map_err(io::Error::other)?;
    let of_node = Arc::clone(&job.shared.node.lookups).acquire_owned().await.map_err(io::Error::other)?;
    let name = name.to_owned();
    let lookup = move || -> io::Result<Vec<IpAddr>> {
        let _permits = [of_job, of_node];
        Ok((name.as_str(), 0).to_socket_addrs()?.map(|address| address.ip()).collect())
    };
    tokio::task::spawn_blocking(lookup).await.map_err(io::Error::other)?
}

/// The addresses to try. The two families take turns, so that a broken one costs little time.
fn allowed_among(found: &[IpAddr], ranges: &[ranges::AddressRange]) -> Vec<IpAddr> {
    let allowed = found.iter().copied().filter(|address| ranges::is_allowed(*address, ranges));
    let (first, other): (Vec<IpAddr>, Vec<IpAddr>) = allowed.partition(|it| it.is_ipv4() == found[0].is_ipv4());
    let in_turns = (0..ADDRESSES_MAX).flat_map(|at| [first.get(at), other.get(at)]);
    in_turns.flatten().copied().take(ADDRESSES_MAX).collect()
}

async fn connect(addresses: Vec<IpAddr>, port: u16) -> io::Result<TcpStream> {
    let mut untried = addresses.into_iter();
    let mut tries = FuturesUnordered::new();
    let mut failure = io::Error::from(io::ErrorKind::NotFound);
    loop {
        if let Some(address) = untried.next() {
            tries.push(TcpStream::connect(SocketAddr::new(address, port)));
        }
        match timeout(NEXT_ADDRESS_AFTER, tries.next()).await {
            Ok(Some(Ok(stream))) => return Ok(stream),
            Ok(Some(Err(error))) => failure = error,
            Ok(None) => return Err(failure),
            Err(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_a_mixed_answer_only_the_public_addresses_are_tried() {
        let parse = |all: &str| all.split(' ').map(|address| address.parse().unwrap()).collect::<Vec<IpAddr>>();
        let found = parse("2606:4700::1 2606:4700::2 ::1 10.0.0.1 1.1.1.1");
        assert_eq!(allowed_among(&found, &[]), parse("2606:4700::1 1.1.1.1 2606:4700::2"));
    }
}
