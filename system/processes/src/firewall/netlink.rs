//! Sends transactions to nftables; see netlink(7). It knows the framing, and nothing of what the messages mean.

use std::{
    io,
    os::fd::OwnedFd,
    sync::{Mutex, PoisonError},
};

use rustix::{
    io::Errno,
    net::{AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink},
};

const SUBSYSTEM: u8 = 10;
const BATCH_BEGIN: u16 = 16;
const BATCH_END: u16 = 17;
/// A request that creates what is missing, and appends.
const FLAGS: u16 = 0x1 | 0x400 | 0x800;
/// IPv4 and IPv6.
const FAMILY: u8 = 1;
const NESTED: u16 = 0x8000;
const HEADER_BYTES: usize = 16;

/// A connection to nftables.
#[derive(Debug)]
pub(super) struct Socket(Mutex<OwnedFd>);

/// The kind of a change, and its attributes.
pub(super) struct Message(pub(super) u8, pub(super) Attributes);

/// Encoded attributes. Each method appends one with the given number.
#[derive(Default)]
pub(super) struct Attributes(Vec<u8>);

impl Socket {
    pub(super) fn open() -> io::Result<Self> {
        let protocol = Some(netlink::NETFILTER);
        let socket = rustix::net::socket_with(AddressFamily::NETLINK, SocketType::RAW, SocketFlags::CLOEXEC, protocol)?;
        Ok(Self(Mutex::new(socket)))
    }

    /// Makes all of these changes, or none.
    pub(super) fn commit(&self, messages: &[Message]) -> io::Result<()> {
        let mut batch = frame(BATCH_BEGIN, &[]);
        for Message(kind, attributes) in messages {
            batch.extend(frame(u16::from_be_bytes([SUBSYSTEM, *kind]), &attributes.0));
        }
        batch.extend(frame(BATCH_END, &[]));
        let socket = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        rustix::net::send(&*socket, &batch, SendFlags::empty())?;
        // The kernel has worked during that call, and answers only what has failed.
        let mut outcome = Ok(());
        loop {
            let mut answer = [0_u8; HEADER_BYTES + 4];
            match rustix::net::recv(&*socket, &mut answer[..], RecvFlags::DONTWAIT) {
                Err(Errno::AGAIN) => return outcome,
                received => received?,
            };
            let [.., first, second, third, fourth] = answer;
            let errno = -i32::from_ne_bytes([first, second, third, fourth]);
            outcome = outcome.and(Err(io::Error::from_raw_os_error(errno)));
        }
    }
}

impl Attributes {
    pub(super) fn number(self, kind: u16, number: u32) -> Self {
        self.bytes(kind, &number.to_be_bytes())
    }

    pub(super) fn text(self, kind: u16, text: &str) -> Self {
        self.bytes(kind, &[text.as_bytes(), &[0]].concat())
    }

    pub(super) fn nested(self, kind: u16, inner: &Self) -> Self {
        self.bytes(kind | NESTED, &inner.0)
    }

    /// Bytes to compare with a register.
    pub(super) fn value(self, kind: u16, bytes: &[u8]) -> Self {
        self.nested(kind, &Self::default().bytes(1, bytes))
    }

    fn bytes(mut self, kind: u16, bytes: &[u8]) -> Self {
        let length = u16::try_from(4 + bytes.len()).expect("a rule has a few hundred bytes");
        self.0.extend([&length.to_ne_bytes(), &kind.to_ne_bytes(), bytes].concat());
        self.0.resize(self.0.len().next_multiple_of(4), 0);
        self
    }
}

fn frame(kind: u16, attributes: &[u8]) -> Vec<u8> {
    let length = u32::try_from(HEADER_BYTES + 4 + attributes.len()).expect("a rule has a few hundred bytes");
    // The sequence number and the sender stay zero.
    let header = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), &FLAGS.to_ne_bytes(), &[0; 8]].concat();
    [&header[..], &[FAMILY, 0, 0, SUBSYSTEM], attributes].concat()
}
