//! Runs attempts as processes of the operating system.
//!
//! Two processes share the work. The *node* ([`agent`]) decides what runs, feeds standard input and keeps the tail
//! of both outputs. Its *warden* ([`warden`]), a small child of the node, starts every attempt, is the subreaper of
//! all their descendants, knows the lease deadline, and kills everything when the deadline passes or the node is
//! gone. The two talk over one socket ([`wire`]); the children's ends of the pipes travel over it too, so output
//! never passes through the warden.
//!
//! [`separation`] chooses the user of an attempt, and whether it gets a [`sandbox`]. Without one, it gets the cheaper
//! `enclosure`. The [`firewall`] closes the ports of instances to other teams.
//!
//! This crate knows nothing of jobs, leases as such, the ledger, or the wall clock. Invariants:
//! - an attempt that was reported as ended has left no process behind (as far as the warden may kill it);
//! - no attempt outlives its warden, the node's lease, or the node by more than the time a kill takes;
//! - whatever a job does, the node's memory per attempt is bounded by its tails, standard input and secrets.
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod agent;
pub mod cgroup;
mod children;
mod enclosure;
pub mod environment;
pub mod firewall;
pub mod mask;
pub mod metrics;
mod oom_score;
pub mod outcome;
mod ring;
pub mod sandbox;
pub mod separation;
pub mod spec;
mod sys;
pub mod users;
pub mod warden;
mod wire;
