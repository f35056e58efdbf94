//! The Rust client library of Quorla.
//!
//! [`Client`] connects to any node over QUIC, moves to the leader, and retries requests with the same ids where that is
//! safe. Given a URL, it uses a WebSocket instead. Every call ends in one of three ways: done, refused, or unknown ([`Error`]).
//!
//! A job is a command, which a node runs, or a call of a function, which a worker program runs. [`worker`] explains how
//! to write such a program, and [`Client::call`] calls its functions.
//!
//! [`Client::upload`] sends a directory to the cluster. The [`Files`] that it returns is the directory of a job
//! ([`JobRequest::files`]), or a value in the input or result of a function.
//!
//! With a later release, structs that the cluster returns may get new fields, and enums new
//! variants: match with `..` and `_`. [`JobState`] gets no new variants.
//!
//! ```no_run
//! # async fn example() -> Result<(), quorla_client::Error> {
//! use quorla_client::{Client, JobRequest, Options};
//!
//! let client = Client::connect(Options::from_env()?).await?;
//! let submitted = client.submit(JobRequest::new(["sleep", "1"]).idempotency_key("nap")).await?;
//! let job = client.wait(submitted.job_id, Some(10_000)).await?;
//! assert!(job.state.is_ended());
//! # Ok(())
//! # }
//! ```
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod addresses;
mod array;
mod client;
pub mod clock;
mod connection;
mod error;
pub mod find;
mod identity;
mod keeper;
mod options;
mod pinned;
pub mod profile;
mod stall;
mod steps;
mod tls;
mod token;
mod transfer;
pub mod worker;

pub use array::{ArrayRequest, TaskItems};
pub use client::{
    Anthropic, ApplyTerms, Client, DrainTerms, EraseTerms, Events, Exec, ExecResult, Follow, FollowFrom, Followed,
    OpenAi, PauseTerms, PublishTerms, RemovalTerms, ReplayTerms, RetryTerms, StartTerms, TokenOptions, TokenTerms,
    Typist, Watcher, item_pieces,
};
pub use error::{Error, SetupError};
pub use options::Options;
pub use profile::Profile;
pub use quorla_api::*;
pub use quorla_file_sets as files;
pub use stall::{OnStall, Stall};
pub use steps::{Done, StepEnd, StepTerms, Steps};
pub use tls::{
    ALPN, CLOSED_FOR_CLUSTER, CLOSED_FOR_REVOCATION, CLOSED_FOR_ROLE, CLOSED_FOR_TOKEN, Credentials,
    DATAGRAM_BYTES_MAX, ENTRY_ALPN, Entry, Pem, SERVER_NAME,
};
pub use token::{ParseTokenError, Token};
pub use transfer::{File, Files, Transfer, TransferStage, TransferState};
