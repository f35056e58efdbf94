//! The client against a real QUIC server that speaks the protocol and misbehaves on command.

#![allow(clippy::unwrap_used)]

mod authority;
mod events;
mod follow;
mod frames;
mod golden;
mod outcomes;
mod pipelining;
mod redirects;
mod renewal;
mod server;
mod trust;
mod worker;
