//! Starts clusters of real node processes on this machine, for `dev`, `drill`, `demo`, `bench` and the tests.
//!
//! Every node is `quorla node start --config FILE --parent PID` in its own process group. It selects free ports, writes
//! them to `ready.toml` in its data directory, and ends with the process that started it.

mod cluster;
mod control;
mod distance;
mod environment;
mod frozen;
mod identities;
mod image;
mod layout;
mod metrics;
mod parent;
mod process;
mod ready;
mod root;
mod scope;
mod settings;
pub mod usage;
mod watch;

pub use cluster::{LocalCluster, NodeEnd};
pub use control::{Control, ControlledNode};
pub use environment::NodeEnvironment;
pub use frozen::Frozen;
pub(crate) use identities::created_nodes;
pub use identities::credentials;
pub use image::write_image;
pub use parent::die_with_parent;
pub use process::{CUT_OFF, NodeProcess};
pub use ready::Ready;
pub use settings::{Ports, Settings};
