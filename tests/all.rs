//! The integration tests of the workspace, except the simulation, in one binary: one link instead of many.
//!
//! Each module is a kind of test, and the nextest configuration selects by these names:
//! `tidy` reads the tree, `cluster` starts real processes, `contract` checks that crates which do not depend on each
//! other agree, and `released` that today's sources agree with those of released versions.
#![allow(clippy::unwrap_used, reason = "all of this is test code: a panic is a red test with its line")]

mod cluster;
mod contract;
mod released;
mod tidy;
