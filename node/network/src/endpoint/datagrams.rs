//! A UDP socket for quinn that is normally polled only for readability.
//!
//! quinn's own socket is also polled for writability. The kernel signals that after every datagram that it sends, which
//! would wake the control thread needlessly. This socket waits for writability only after a send has found the buffer
//! full.
#![allow(unsafe_code)]

use std::fmt;
use std::io::{self, IoSliceMut};
use std::net::{SocketAddr, UdpSocket};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};

use quinn::udp::{RecvMeta, Transmit, UdpSocketState};
use quinn::{AsyncUdpSocket, UdpPoller};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// A UDP socket for quinn that does not wake its thread after each send.
#[derive(Debug)]
pub(super) struct Datagrams {
    socket: AsyncFd<UdpSocket>,
    state: UdpSocketState,
    /// Whether the last send found the buffer full.
    is_full: AtomicBool,
}

impl Datagrams {
    /// Takes a socket over. Call it within the runtime that incoming datagrams should wake.
    pub(super) fn new(socket: UdpSocket) -> io::Result<Self> {
        let state = UdpSocketState::new((&socket).into())?;
        Ok(Self { socket: watch(socket, Interest::READABLE)?, state, is_full: AtomicBool::new(false) })
    }

    /// Resolves once the socket is writable again.
    async fn has_room(self: Arc<Self>) -> io::Result<()> {
        // Duplicates the descriptor, because a runtime can register each one only once.
        let watched = watch(self.socket.get_ref().try_clone()?, Interest::WRITABLE)?;
        let _ = watched.writable().await?;
        self.is_full.store(false, Ordering::Relaxed);
        Ok(())
    }
}

impl AsyncUdpSocket for Datagrams {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Box::pin(WritablePoller { datagrams: self, waiting: None })
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        let sent = self.state.send(self.socket.get_ref().into(), transmit);
        if sent.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock) {
            self.is_full.store(true, Ordering::Relaxed);
        }
        sent
    }

    fn poll_recv(
        &self,
        context: &mut Context<'_>,
        buffers: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        loop {
            let mut arrived = ready!(self.socket.poll_read_ready(context))?;
            // Errors refer to datagrams that were sent earlier, and do not affect the next receive.
            if let Ok(Ok(count)) = arrived.try_io(|socket| self.state.recv(socket.get_ref().into(), buffers, meta)) {
                return Poll::Ready(Ok(count));
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.get_ref().local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.state.max_gso_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.state.gro_segments()
    }

    fn may_fragment(&self) -> bool {
        self.state.may_fragment()
    }
}

type Waiting = Pin<Box<dyn Future<Output = io::Result<()>> + Send + Sync>>;

/// Polls the socket for writability, for one connection.
struct WritablePoller {
    datagrams: Arc<Datagrams>,
    waiting: Option<Waiting>,
}

impl UdpPoller for WritablePoller {
    fn poll_writable(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Self { datagrams, waiting } = self.get_mut();
        if waiting.is_none() && !datagrams.is_full.load(Ordering::Relaxed) {
            return Poll::Ready(Ok(()));
        }
        let has_room = waiting.get_or_insert_with(|| Box::pin(Arc::clone(datagrams).has_room()));
        let found = ready!(has_room.as_mut().poll(context));
        *waiting = None;
        Poll::Ready(found)
    }
}

impl fmt::Debug for WritablePoller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Room").field("datagrams", &self.datagrams).finish_non_exhaustive()
    }
}

fn watch(socket: UdpSocket, interest: Interest) -> io::Result<AsyncFd<UdpSocket>> {
    // SAFETY: the `AsyncFd` owns the socket, and never exposes it to code that could close or replace it.
    let watched = unsafe { AsyncFd::register_with_interest(socket, interest) };
    watched.map_err(io::Error::from)
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use super::*;

    #[tokio::test]
    async fn whoever_found_no_room_hears_of_some() {
        let datagrams = Arc::new(Datagrams::new(UdpSocket::bind("127.0.0.1:0").unwrap()).unwrap());
        let mut room = Arc::clone(&datagrams).create_io_poller();
        for is_full in [false, true, true] {
            datagrams.is_full.store(is_full, Ordering::Relaxed);
            poll_fn(|context| room.as_mut().poll_writable(context)).await.unwrap();
            assert!(!datagrams.is_full.load(Ordering::Relaxed));
        }
    }
}
