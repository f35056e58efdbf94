//! Operations on queues. New ones go here: the request, its reply, and its properties.
//!
//! Each concept has one variant of [`crate::Request`], with an enum of its own, so that an operation has all its parts in one file.

mod limits;

use serde::{Deserialize, Serialize};

pub use limits::{Breaker, ParseBreakerError, ParseRateError, QueueLimits, Rate};
pub(crate) use limits::{rate_unit, rate_unit_ms};

use crate::ids::RequestId;
use crate::limits::LABEL_NAME_BYTES_MAX;
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::request::ReadLevel;
use crate::view::QueueView;

/// A request about queues.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QueueRequest {
    /// Looks up one queue.
    Info {
        /// Its name.
        queue: String,
        /// How fresh the answer must be.
        read: ReadLevel,
    },
    /// Sets the rate and concurrency limits of a queue.
    Limit(LimitQueue),
    /// Sets the label by which a queue is shared fairly.
    Share(ShareQueue),
    /// Sets for how long the ended jobs of a queue are kept.
    Retain(RetainQueue),
}

/// Replaces the limits of a queue. Jobs that are running already are not affected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LimitQueue {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The queue. It need not have any job.
    pub queue: String,
    /// Its limits.
    pub limits: QueueLimits,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

/// Shares a queue by a label: a free slot goes to the value of that label with the fewest running jobs. Its limits
/// stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShareQueue {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The queue. It need not have any job.
    pub queue: String,
    /// The name of the label; none: its jobs start in the order of their priority and age again.
    pub fair_by: Option<String>,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

/// Gives a queue its own retention, which also applies to the jobs that have ended already. Its limits stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetainQueue {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The queue. It need not have any job.
    pub queue: String,
    /// A minute to 400 days, in milliseconds; none: `retention.hot` again.
    pub retention_ms: Option<u64>,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

impl ShareQueue {
    /// What is wrong with the name of such a label, if anything.
    #[must_use]
    pub fn fault(label: &str) -> Option<String> {
        let is_valid =
            (1..=LABEL_NAME_BYTES_MAX).contains(&label.len()) && !label.chars().any(|c| c.is_control() || c == '=');
        (!is_valid).then(|| {
            format!("a queue is shared by the name of a label: 1 to {LABEL_NAME_BYTES_MAX} bytes, without = or a value")
        })
    }
}

/// A reply to a [`QueueRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QueueReply {
    /// The queue, in reply to every request. A queue that has no jobs and is not paused has only zeros.
    Info(Box<QueueView>),
}

impl QueueRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        match self {
            Self::Info { .. } => Operation {
                name: "queue_info",
                attempt: "look up a queue",
                effect: Effect::Repeatable,
                access: Access::Clients,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
            Self::Share(_) => Operation {
                name: "share_queue",
                attempt: "share a queue by a label",
                effect: Effect::Changes,
                access: Access::Clients,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
            Self::Retain(_) => Operation {
                name: "retain_queue",
                attempt: "set the retention of a queue",
                effect: Effect::Changes,
                access: Access::Clients,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
            Self::Limit(_) => Operation {
                name: "limit_queue",
                attempt: "limit a queue",
                effect: Effect::Changes,
                access: Access::Clients,
                answered: Answered::AtOnce,
                reach: Reach::Team,
            },
        }
    }
}
