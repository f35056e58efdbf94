//! Quorla's deterministic state machine: commands in, state and events out.
//!
//! No I/O, clock, randomness, async or threads; time and random bits arrive inside commands. Equal entries give equal
//! state, records, replies and hashes on every replica and in every run (I13).
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod apply;
pub mod array;
pub mod audit;
pub mod batch;
pub mod cache;
mod changes;
pub mod codec;
pub mod command;
pub mod cost;
pub mod debounce;
pub mod defect;
pub mod definition;
pub mod disk;
pub mod encryption;
pub mod erasure;
pub mod event;
pub mod explain;
pub mod extract;
pub mod files;
pub mod function;
pub mod history;
mod hot;
pub mod ids;
pub mod kept_event;
pub mod key;
pub mod ledger;
pub mod limits;
pub mod memory;
pub mod named_jobs;
mod needs;
pub mod notification;
pub mod outcome;
mod place;
pub mod plan;
pub mod pool;
pub mod principal;
pub mod promise;
pub mod question;
pub mod queues;
pub mod record;
pub mod reply;
pub mod run;
pub mod secret;
pub mod service;
pub mod shared_input;
pub mod spec;
pub mod step;
pub mod stuck;
pub mod tables;
pub mod takeover;
pub mod team;
pub mod terminal;
pub mod token;
mod trace;
pub mod trial;
pub mod trust;
pub mod units;
pub mod version;
mod worker;

pub use apply::{erasure::check_subject, policy::check_stateless};
pub use batch::{Batch, BatchBuilder, BatchError};
pub use changes::{Change, Changes};
pub use command::Command;
pub use defect::Defect;
pub use event::Event;
pub use ledger::{Applied, CorruptRecord, Entry, Ledger, NodeView, Records, Signals, Tables};
pub use reply::{Refusal, Rejection, Reply};
