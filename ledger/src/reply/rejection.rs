//! Why a node or worker does not take a job.

use serde::{Deserialize, Serialize};

use crate::{ids::JobId, spec::Lack};

/// Why a node cannot take a job now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Rejection {
    /// Its lease lapsed; it has no epoch.
    NodeIsDown,
    /// It takes nothing new.
    NodeIsDraining,
    /// A constraint on its labels does not hold.
    LabelsDiffer {
        /// The label.
        label: String,
    },
    /// Even when idle, it would not have enough CPU, memory or slots.
    TooSmall(Lack),
    /// It has too little left.
    TooBusy(Lack),
    /// It is kept free for a job that was overtaken too often.
    Reserved {
        /// That job.
        by: JobId,
    },
    /// Its disk is short of room (R22).
    DiskIsLow,
    /// The files of the job are on another node.
    OtherFiles,
    /// It can't keep teams apart, so it takes only jobs of `default` (R77).
    TeamsAreNotSeparated,
    /// The team of the job is bound to other nodes.
    TeamIsBound {
        /// The team's constraint that does not hold, as users write it.
        constraint: String,
    },
    /// The worker has other code than the call needs.
    OtherCode,
    /// Another cluster has taken over from this one, so no node takes any job (R98).
    TakenOver,
    /// The call was lost with several workers, and this worker runs another such call (R107).
    RunsSuspect,
}
