//! The tests of this package, in one binary so that they are linked once. `sim/` and `tidy/` are separate.
//!
//! Each module is a kind of test. `cluster` starts real processes, and the nextest configuration selects it by this name.
//! `contract` checks that crates which do not depend on each other agree. `released` checks that today's sources agree with
//! those of released versions.
#![allow(clippy::unwrap_used, reason = "all of this is test code: a panic is a red test with its line")]

mod cluster;
mod contract;
mod released;
