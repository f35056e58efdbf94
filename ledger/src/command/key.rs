//! Changes of the state that functions keep for their keys.

use serde::{Deserialize, Serialize};

use super::Request;

/// See [`super::Command::ChangeState`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeState {
    /// Who asks.
    pub request: Request,
    /// The queue.
    pub queue: String,
    /// The function.
    pub function: String,
    /// Its key.
    pub key: String,
    /// What to do.
    pub change: StateChange,
    /// The version that must be the newest one.
    #[serde(default)]
    pub if_version: Option<u64>,
}

/// A change of a state by a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StateChange {
    /// The next call begins without a state. If there is none already, its earlier versions are removed.
    Reset,
    /// The next call begins with an earlier version.
    Rollback {
        /// Its number.
        to: u64,
    },
}
