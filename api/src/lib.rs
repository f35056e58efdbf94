//! The types of Quorla's API: what programs ask a cluster for, what it answers, and every bound of both.
//!
//! [`Request`] and [`Reply`] are plain values with one binary encoding ([`codec`]) and a JSON form. [`Operation`]
//! declares the properties of each request. This crate does no I/O (except for [`bounded`]) and knows nothing of how a
//! cluster works, so everything can use it: the client library, nodes, and the command line. Programs get its types
//! from `quorla_client`.
#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod amount;
mod approval;
mod archive;
mod audit;
// For the ledger and the command line; not part of the client's stable interface.
#[doc(hidden)]
pub mod audit_chain;
// For the other crates of Quorla; no part of the client's stable interface.
#[doc(hidden)]
pub mod backoff;
pub mod bounded;
mod bulk;
pub mod codec;
mod cost;
mod definition;
mod erasure;
mod exec;
mod failure;
mod files;
// For the ledger and the node; not part of the client's stable interface.
#[doc(hidden)]
pub mod form;
mod function;
mod graph;
pub mod growth;
mod ids;
mod image;
mod job;
mod job_url;
pub mod json;
mod kept_event;
mod key;
pub mod limits;
mod model;
mod operation;
mod overview;
mod payload;
pub mod plain;
mod pool;
mod question;
mod queue;
mod refusal;
mod reply;
mod request;
mod retention;
pub mod retry;
mod role;
mod route;
mod schema;
mod search;
mod secret;
mod service;
mod service_request;
mod step;
mod suggest;
mod team;
mod terminal;
pub mod text;
mod token_limits;
mod trace;
mod trial;
mod value;
// For the server and the command line; not part of the client's stable interface.
#[doc(hidden)]
pub mod version;
mod view;
pub mod words;

pub use approval::Approval;
pub use archive::*;
pub use audit::*;
pub use bulk::*;
pub use cost::*;
pub use definition::*;
pub use erasure::*;
pub use exec::*;
pub use failure::*;
pub use files::*;
pub use function::*;
pub use graph::*;
pub use ids::*;
pub use image::ImageName;
pub use job::*;
pub use job_url::*;
pub use json::JsonText;
pub use kept_event::*;
pub use key::*;
pub use model::*;
pub use operation::*;
pub use overview::*;
pub use payload::*;
pub use pool::*;
pub use question::*;
pub use queue::*;
pub use refusal::*;
pub use reply::*;
pub use request::*;
pub use retention::*;
pub use role::*;
pub use route::*;
pub use search::*;
pub use secret::*;
pub use service::*;
pub use service_request::*;
pub use step::*;
pub use suggest::nearest;
pub use team::*;
pub use terminal::*;
pub use token_limits::*;
pub use trace::*;
pub use trial::*;
pub use value::*;
pub use view::*;
