//! Answers the requests of clients. Each concept has a module with one struct, such as `QueueAnswers`, which holds only the
//! parts that it needs. Its HTTP routes are in the module, or in `http` beneath it. Other concepts call its plain
//! functions, or hold its struct. No modules use each other in a circle, which the tidy test checks: what two concepts
//! need of each other goes into one of the last two groups below.
//!
//! ```text
//! router      checks a request, and hands it to its concept
//! session     the QUIC streams of clients: requests in, replies out
//! http_backend takes requests that come over HTTP, also on a node without the ledger
//! routes      lists the HTTP routes of all concepts
//!
//! job, step, function, key, definition, service, array, queue, node, worker, event, output, terminal,
//! cluster, trust, secret, audit, files, team, cost     the concepts of the API
//! exec        commands inside running jobs, and who may run them
//! model       requests to language models, which this node sends to their providers
//! search      finds a text in jobs, and asks the nodes that have their output
//! trial       runs past calls again without effects, and compares them
//! value       inputs and results, and who may read inputs
//! overview    what is stuck, open questions, and the last hour
//! archive     ended jobs beyond their retention: reads and writes them
//! erasure     deletes jobs, and forgets the data of a customer
//! hook        verifies webhooks, and starts their runs
//! notify      posts the ends of jobs
//! trace       builds the spans of jobs
//!
//! submit      submits, cancels, retries and pauses jobs
//! wait        waits for the end of a job
//! view        shows a job of any kind, and says why it waits
//! convert     turns a client's job into the ledger's specification, and back
//! job_at      finds the job that an HTTP path names
//!
//! parts       what the concepts are built from, and the state that they share
//! handle      reads and writes the ledger
//! permission  checks the role of the client
//! scope       the team in which a request is made, and what its sender may see
//! sandboxed   what the token of a job in a sandbox allows
//! reading     reads records from one view of the ledger, and leaves out those of other teams
//! people      puts names into replies
//! refuse      errors that several concepts share
//! result      the two result types of answers
//! ```
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod about;
mod archive;
mod array;
mod audit;
mod cluster;
pub mod convert;
mod cost;
mod definition;
mod encryption;
mod erasure;
mod event;
mod exec;
mod files;
mod function;
mod handle;
mod hook;
mod http_backend;
mod job;
mod job_at;
mod key;
mod model;
mod node;
mod notify;
mod output;
mod overview;
mod own_queue;
mod parts;
mod people;
mod permission;
mod queue;
mod reading;
mod refuse;
mod result;
mod router;
mod routes;
mod sandboxed;
mod scope;
mod search;
mod secret;
mod service;
pub mod session;
mod step;
mod submit;
mod team;
mod terminal;
mod trace;
mod trial;
mod trust;
mod value;
mod view;
mod wait;
mod worker;

pub use about::About;
pub use http_backend::HttpBackend;
pub use parts::{Attempts, RouterParts, hosts::WorkerHosts};
pub use router::RequestRouter;
pub use routes::nouns;
