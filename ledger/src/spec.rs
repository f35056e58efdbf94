//! The specification of a job, with every field present and defaults already filled in.
//!
//! Its encoding is the canonical form of a client's request, which the idempotency hash covers and the ledger stores
//! (R10). Knows nothing of JSON or of how a client leaves fields out.

pub mod check;
pub mod input;
mod layout;
mod sandbox;

use std::{
    borrow::Cow,
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

pub use quorla_api::{
    After, Backoff, CallSetting, Constraint, CountedResources, LabelRule, Limits, NotifyOptions, Origin, Restart,
    RetryPolicy, Timeouts, Tty, When,
    program::{Program, ProgramOptions},
};
use serde::{Deserialize, Serialize};

use crate::{
    ids::{NodeId, TeamId},
    units::{Bytes, MilliCpu, Millis},
};

/// A job as its submitter wants it.
///
/// `spec/layout.rs` encodes the fields that are skipped here, in front of the others. The default has no options, and is
/// not valid until it has a name, a queue and a program.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct JobSpec {
    /// Its display name, which need not be unique.
    #[serde(skip)]
    pub name: String,
    /// The queue that it waits in.
    #[serde(skip)]
    pub queue: String,
    /// 0 to 100; higher goes first.
    #[serde(skip)]
    pub priority: u8,
    /// What it runs, and how.
    #[serde(skip)]
    pub program: Program,
    /// What it needs of a node.
    #[serde(skip)]
    pub demand: Demand,
    /// When it is retried after a failure.
    pub retry: RetryPolicy,
    /// How long it may take.
    pub timeouts: Timeouts,
    /// It must not be queued before this ledger time, in milliseconds.
    pub not_before_ms: Option<u64>,
    /// How a running attempt is ended.
    pub kill: Kill,
    /// Bytes of each output stream that are kept in the ledger.
    pub output_tail_bytes: u32,
    /// The submitter's own labels.
    pub labels: BTreeMap<String, String>,
    /// Its restart policy.
    #[serde(default)]
    pub restart: Restart,
    /// Jobs of its queue with the same key run one at a time.
    #[serde(default)]
    pub key: Option<String>,
    /// Jobs and arrays that must end before it starts.
    #[serde(default)]
    pub after: Vec<After>,
    /// Variables whose values are secrets, with the names of these secrets.
    #[serde(default)]
    pub secrets: BTreeMap<String, String>,
    /// The URL to which its end is posted.
    #[serde(default)]
    pub notify: Option<String>,
    /// The definition that created it. Only the ledger sets this.
    #[serde(default)]
    pub origin: Option<Box<Origin>>,
    /// Its terminal, if it is a session.
    #[serde(default)]
    pub tty: Option<Box<Tty>>,
    /// Settings that keep their usual values, whatever the defaults of its function are.
    #[serde(default)]
    pub explicit: BTreeSet<CallSetting>,
    /// How long it waits for a later job with its key to replace it.
    #[serde(default)]
    pub debounce_ms: Option<u64>,
    /// When and how it notifies, if that differs from the default.
    #[serde(default)]
    pub notify_options: Option<Box<NotifyOptions>>,
    /// The maximum age of a cached result that may answer it, and how long its own result is kept (R72). 0 is the same
    /// as `None`.
    #[serde(default)]
    pub cache_ms: Option<u64>,
    /// Whether it runs even if there is such a result.
    #[serde(default)]
    pub no_cache: bool,
    /// The most that it and its descendants may spend (R90).
    #[serde(default)]
    pub budget: Option<Box<quorla_api::Budget>>,
    /// Whether it cancels the job that holds its key (R113).
    #[serde(default)]
    pub replace: bool,
    /// The beginning of its input, if it shares that with other jobs. Only requests to models have it.
    #[serde(default)]
    pub shared_input: Option<Box<crate::shared_input::SharedInput>>,
    /// Whether it is dropped while an equal job is live (R172). `None`: as its function says.
    #[serde(default)]
    pub unique: Option<bool>,
    /// Texts for its function and its steps. No digest covers them (R173).
    #[serde(default)]
    pub context: BTreeMap<String, String>,
    /// Set if it is a trial, or a run of one (R235). Only nodes set this.
    #[serde(default)]
    pub trial: Option<Box<crate::trial::TrialTerms>>,
}

/// What a job needs of a node: jobs with equal demands are interchangeable for placement.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Demand {
    /// Taken from the node while the attempt runs.
    pub resources: Resources,
    /// All must hold for the node's labels.
    pub constraints: Vec<Constraint>,
    /// The one node that has the files of the job, if there is only one.
    #[serde(default)]
    pub node: Option<NodeId>,
    /// The team of the job. The ledger sets it to that of the request.
    #[serde(default)]
    pub team: TeamId,
    /// The code of a service on which this call has begun, or its requester has. Only records of jobs have it.
    #[serde(default)]
    pub code: Option<crate::service::Code>,
    /// Whether this call was lost with so many workers that it may be what kills them (R107). Only records of jobs have it.
    #[serde(default)]
    pub is_suspect: bool,
}

/// An amount of resources: a node's capacity or a job's share.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename = "NodeResources")]
pub struct Resources {
    /// CPU time.
    pub cpu: MilliCpu,
    /// Memory.
    pub memory: Bytes,
    /// Slots.
    pub slots: u32,
    /// Resources that are counted in whole numbers, such as GPUs.
    #[serde(default)]
    pub counted_resources: CountedResources,
}

/// How an attempt is stopped early: first with the signal, and by force after the grace period.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kill {
    /// The first signal's number.
    pub signal: u8,
    /// From the signal to force.
    pub grace: Millis,
}

/// What is missing, and by how much.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lack {
    /// Milli-CPU.
    Cpu(u64),
    /// Bytes of memory.
    Memory(u64),
    /// Slots.
    Slots(u64),
    /// A counted resource.
    Counted {
        /// Which.
        name: String,
        /// How many.
        missing: u32,
    },
}

impl JobSpec {
    /// R173: what the digest of its request covers. A repeated request usually has another context. R206: it also lacks what its
    /// node has added, so that a request of version 0.4 can be repeated.
    pub(crate) fn as_digested(&self) -> Cow<'_, Self> {
        if self.context.is_empty() && self.program.options.isolation.is_none() {
            return Cow::Borrowed(self);
        }
        let mut covered = Self { context: BTreeMap::new(), ..self.clone() };
        covered.program.options.isolation = None;
        covered.program.options.names_code_on_node = false;
        Cow::Owned(covered)
    }

    /// Whether it is dropped while an equal job is live.
    #[must_use]
    pub const fn is_unique(&self) -> bool {
        matches!(self.unique, Some(true))
    }
}

impl Demand {
    /// The first constraint that a node with these labels fails. `None` if it satisfies all of them.
    pub fn unmet<'d>(&'d self, labels: &BTreeMap<String, String>) -> Option<&'d Constraint> {
        self.constraints.iter().find(|constraint| !constraint.holds(labels))
    }
}

impl Resources {
    /// Whether `share` can be taken from this.
    pub fn holds(&self, share: &Self) -> bool {
        share.cpu <= self.cpu
            && share.memory <= self.memory
            && share.slots <= self.slots
            && self.counted_resources.lack(&share.counted_resources).is_none()
    }

    /// What is left after `share` is taken; taking more than there is is a bug (I7).
    #[must_use]
    pub fn without(&self, share: &Self) -> Self {
        assert!(self.holds(share), "I7: a node is never over-allocated");
        Self {
            cpu: MilliCpu(self.cpu.0 - share.cpu.0),
            memory: Bytes(self.memory.0 - share.memory.0),
            slots: self.slots - share.slots,
            counted_resources: self.counted_resources.without(&share.counted_resources),
        }
    }

    /// What is there after `share` is given back.
    #[must_use]
    pub fn with(&self, share: &Self) -> Self {
        Self {
            cpu: MilliCpu(self.cpu.0 + share.cpu.0),
            memory: Bytes(self.memory.0 + share.memory.0),
            slots: self.slots + share.slots,
            counted_resources: self.counted_resources.with(&share.counted_resources),
        }
    }
    /// The first resource of which this has too little for `share`.
    #[must_use]
    pub fn lack(&self, share: &Self) -> Option<Lack> {
        if share.cpu > self.cpu {
            Some(Lack::Cpu(share.cpu.0 - self.cpu.0))
        } else if share.memory > self.memory {
            Some(Lack::Memory(share.memory.0 - self.memory.0))
        } else if share.slots > self.slots {
            Some(Lack::Slots(u64::from(share.slots - self.slots)))
        } else {
            let lack = self.counted_resources.lack(&share.counted_resources);
            lack.map(|(name, missing)| Lack::Counted { name: name.to_owned(), missing })
        }
    }

    /// How much of a node is left after `share` is taken from its free resources, in thousandths of `capacity`, summed
    /// over CPU, memory and slots. A node with counted resources that the share does not use comes last, so that they
    /// stay free for other jobs.
    pub(crate) fn leftover(&self, share: &Self, capacity: &Self) -> (Reverse<usize>, u64) {
        let unused = capacity.counted_resources.unused(&share.counted_resources);
        let left = permille(self.cpu.0 - share.cpu.0, capacity.cpu.0)
            + permille(self.memory.0 - share.memory.0, capacity.memory.0)
            + permille(u64::from(self.slots - share.slots), u64::from(capacity.slots));
        (Reverse(unused), left)
    }

    /// The largest fraction that `share` takes of any resource of a node with this capacity, expressed in that node's
    /// slots.
    pub(crate) fn slots_blocked_by(&self, share: &Self) -> u64 {
        let part = permille(share.cpu.0, self.cpu.0).max(permille(share.memory.0, self.memory.0));
        (part.min(1_000) * u64::from(self.slots)).div_ceil(1_000).max(share.slots.into())
    }

    /// How much of `share` this lacks: thousandths of it, summed over CPU, memory and slots.
    pub(crate) fn missing(&self, share: &Self) -> u64 {
        permille(share.cpu.0.saturating_sub(self.cpu.0), share.cpu.0)
            + permille(share.memory.0.saturating_sub(self.memory.0), share.memory.0)
            + permille(u64::from(share.slots.saturating_sub(self.slots)), u64::from(share.slots))
    }
}

fn permille(part: u64, whole: u64) -> u64 {
    if whole == 0 { 0 } else { u64::try_from(u128::from(part) * 1_000 / u128::from(whole)).unwrap_or(u64::MAX) }
}
