//! Counts what one attempt does through the proxy, and bounds its bytes.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use quorla_api::{AllowedHost, HostRefusal, NetworkUse, RefusedHost};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::Instant;

use crate::metrics::{self, ByteCounters};
use crate::problem::Problem;

/// The bound is for an hour, so that it also suits a service that runs for months.
const HOUR: Duration = Duration::from_secs(3_600);

/// Counts the traffic of one attempt through the proxy, and limits its bytes.
#[derive(Debug)]
pub(crate) struct Meter {
    bytes_per_hour: u64,
    counters: ByteCounters,
    counts: Mutex<Counts>,
}

#[derive(Debug)]
struct Counts {
    used: NetworkUse,
    hour_began: Instant,
    /// The bytes in both directions before this hour.
    earlier_bytes: u64,
}

/// A connection to a host. It breaks when the attempt has used up its bytes.
pub(crate) struct Metered {
    stream: TcpStream,
    host: AllowedHost,
    meter: Arc<Meter>,
}

impl Meter {
    pub(crate) fn new(bytes_per_hour: u64) -> Self {
        let counts = Counts { used: NetworkUse::default(), hour_began: Instant::now(), earlier_bytes: 0 };
        Self { bytes_per_hour, counters: metrics::byte_counters(), counts: Mutex::new(counts) }
    }

    pub(crate) fn used(&self) -> NetworkUse {
        self.counts().used.clone()
    }

    /// Records a refusal, and returns what the program is told. That lacks the address, which is the node's business.
    pub(crate) fn refuse(&self, host: Option<&AllowedHost>, reason: HostRefusal, address: Option<String>) -> Problem {
        metrics::count_refusal(reason);
        let host = host.map(|host| host.shortened().to_string()).unwrap_or_default();
        let refused = RefusedHost { host, reason, address: None, count: 1 };
        self.counts().used.note(RefusedHost { address, ..refused.clone() });
        Problem::Refused(refused)
    }

    pub(crate) fn check_bytes(&self, host: &AllowedHost) -> Result<(), Problem> {
        let has_room = self.counts().bytes_of_hour(Instant::now()) < self.bytes_per_hour;
        if has_room { Ok(()) } else { Err(self.refuse(Some(host), HostRefusal::TooManyBytes, None)) }
    }

    pub(crate) fn count(self: &Arc<Self>, stream: TcpStream, host: AllowedHost) -> Metered {
        metrics::count_connection();
        self.counts().used.connections += 1;
        Metered { stream, host, meter: Arc::clone(self) }
    }

    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Counts {
    fn bytes_of_hour(&mut self, now: Instant) -> u64 {
        let all = self.used.sent_bytes + self.used.received_bytes;
        if now - self.hour_began >= HOUR {
            self.hour_began = now;
            self.earlier_bytes = all;
        }
        all - self.earlier_bytes
    }
}

impl Metered {
    fn check(&self) -> io::Result<()> {
        self.meter.check_bytes(&self.host).map_err(|problem| io::Error::other(problem.to_string()))
    }
}

impl AsyncRead for Metered {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.check()?;
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buffer))?;
        let bytes = (buffer.filled().len() - before) as u64;
        self.meter.counters.received.increment(bytes);
        self.meter.counts().used.received_bytes += bytes;
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Metered {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.check()?;
        let written = ready!(Pin::new(&mut self.stream).poll_write(cx, bytes))?;
        self.meter.counters.sent.increment(written as u64);
        self.meter.counts().used.sent_bytes += written as u64;
        Poll::Ready(Ok(written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_hour_has_its_own_bytes() {
        let began = Instant::now();
        let mut counts = Counts { used: NetworkUse::default(), hour_began: began, earlier_bytes: 0 };
        counts.used.received_bytes = 100;
        assert_eq!([HOUR / 2, HOUR].map(|later| counts.bytes_of_hour(began + later)), [100, 0]);
        counts.used.sent_bytes = 7;
        assert_eq!(counts.bytes_of_hour(began + HOUR + HOUR / 2), 7);
    }
}
