//! What agents and the leader say to each other over the agent channel, one ordered link per agent.
//!
//! This module has only the wire types: `lease` handles renewals, and `dispatch` and `holdings` handle orders. Every
//! message may be lost, repeated or reordered (R15). So each names its epoch, and each order of the leader also names
//! the ledger index at which it was read, which reveals late ones. The enums are append-only.

use std::collections::BTreeMap;

use quorla_ledger::{
    command::EndAttempt,
    ids::{Epoch, Fence, JobId, NodeId},
    outcome::StopCause,
    service::InstanceTerms,
    spec::{CountedResources, JobSpec, Kill, Program, Tty},
    units::Millis,
};
use serde::{Deserialize, Serialize};

use crate::digest::HeldDigest;

/// From an agent to the leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ToLeader {
    /// Asks for more time. The first message of every link, which names the agent.
    Renew(Renewal),
    /// How an attempt ended; repeated until [`ToAgent::Recorded`].
    Report(Box<EndAttempt>),
    /// Asks for the start of attempts that a full set named and the agent does not hold.
    Fetch {
        /// The agent's epoch.
        epoch: Epoch,
        /// The attempts.
        fences: Vec<Fence>,
    },
    /// These attempts have started. Said only of jobs of queues with a rate.
    Started {
        /// The attempts.
        fences: Vec<Fence>,
    },
}

/// From the leader to an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ToAgent {
    /// The renewal with this sequence was acknowledged behind a quorum round (R16).
    Acknowledged {
        /// The epoch that was renewed.
        epoch: Epoch,
        /// The renewal's sequence.
        sequence: u64,
    },
    /// The epoch lapsed or was replaced. Its attempts must stop, and the node registers again.
    EpochIsOver {
        /// That epoch.
        epoch: Epoch,
    },
    /// An attempt to run.
    Start(Box<Start>),
    /// An attempt to stop.
    Stop(Stop),
    /// All that should run.
    Desired(Desired),
    /// The ledger has recorded the end of this attempt, or no longer needs it.
    Recorded {
        /// The attempt.
        fence: Fence,
        /// An index at which the ledger had it.
        as_of: u64,
    },
    /// The peer is not the leader. The agent must find the leader.
    NotLeader,
}

/// An agent's request for more time (R16).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Renewal {
    /// The node.
    pub node: NodeId,
    /// Its epoch.
    pub epoch: Epoch,
    /// Rises with each renewal of the epoch.
    pub sequence: u64,
    /// What it holds.
    pub digest: HeldDigest,
}

/// Which attempt an order is about, and how current the order is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// The epoch that the attempt was assigned to.
    pub epoch: Epoch,
    /// The ledger index at which the leader read this.
    pub as_of: u64,
    /// The job.
    pub job: JobId,
    /// The attempt.
    pub fence: Fence,
}

/// An attempt to run, with all that an executor needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Start {
    /// The attempt, and how current the order is.
    pub order: Order,
    /// 1 for the job's first attempt.
    pub number: u32,
    /// When its time is up, in ledger time: the attempt's or the job's timeout, whichever is first.
    pub deadline: Option<Millis>,
    /// What to run.
    pub work: Work,
}

/// The part of a specification that an executor needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Work {
    /// What it runs, and how.
    pub program: Program,
    /// How it is killed.
    pub kill: Kill,
    /// Bytes of each output stream to keep.
    pub output_tail_bytes: u32,
    /// For a task of an array, and for a job that repeats one: its index.
    pub array_index: Option<u32>,
    /// Counted resources that it takes.
    #[serde(default)]
    pub counted_resources: CountedResources,
    /// Its key, if it has one.
    #[serde(default)]
    pub key: Option<String>,
    /// What the function remembers for this key.
    #[serde(default, with = "serde_bytes")]
    pub state: Option<Vec<u8>>,
    /// The steps that the job has waited for, if this attempt continues after that.
    #[serde(default)]
    pub awaited: Vec<JobId>,
    /// Whether the leader wants to hear of its start, because its queue has a rate.
    #[serde(default)]
    pub is_rated: bool,
    /// Whether the job names secrets. Its node asks a voter for them.
    #[serde(default)]
    pub has_secrets: bool,
    /// Its terminal, if it is a session.
    #[serde(default)]
    pub tty: Option<Box<Tty>>,
    /// Whether the job has recorded steps that it can fetch in bulk.
    #[serde(default)]
    pub has_steps: bool,
    /// For a call of a definition: what its function is told about the run.
    #[serde(default)]
    pub origin: Option<Box<quorla_api::Origin>>,
    /// Set if the job is an instance of a service.
    #[serde(default)]
    pub instance: Option<Box<InstanceTerms>>,
    /// The team of its job.
    #[serde(default)]
    pub team: quorla_api::TeamId,
    /// The parent for the spans of its program.
    #[serde(default)]
    pub traceparent: Option<quorla_api::Traceparent>,
    /// The version of the function to run, if its worker offers several.
    #[serde(default)]
    pub version: Option<String>,
    /// The version of its workspace in which it starts, in the place of its files.
    #[serde(default)]
    pub workspace_start: Option<quorla_api::FilesDigest>,
    /// The memory that it reserves, if that can raise its default limit (R128); otherwise 0.
    #[serde(default)]
    pub reserved_memory_bytes: u64,
    /// For a call: how large its result and state may be.
    #[serde(default)]
    pub value_limits: Option<quorla_api::ValueLimits>,
    /// For a call: its context.
    #[serde(default)]
    pub context: BTreeMap<String, String>,
    /// Whether the ledger has the times of the files that it gets and saves (R161).
    #[serde(default)]
    pub has_file_times: bool,
    /// The files that its workspace was last given, if its own differ from them (R162).
    #[serde(default)]
    pub workspace_given: Option<Vec<quorla_api::JobFiles>>,
    /// Whether its `HOME` is beside its directory, because all of that is saved (R210).
    #[serde(default)]
    pub has_separate_home: bool,
    /// Whether it is a run of a trial. Its key, state and origin are then those of the past job (R235).
    #[serde(default)]
    pub is_trial: bool,
}

impl Work {
    /// The bytes of its input, its state and its context.
    pub(crate) fn input_bytes(&self) -> usize {
        self.program.stdin.len() + self.state.as_ref().map_or(0, Vec::len) + quorla_api::context_bytes(&self.context)
    }
}

impl From<JobSpec> for Work {
    fn from(spec: JobSpec) -> Self {
        let has_default_limit = spec.program.options.has_default_limits();
        let is_call = spec.demand.calls_function();
        Self {
            program: spec.program,
            kill: spec.kill,
            output_tail_bytes: spec.output_tail_bytes,
            array_index: None,
            counted_resources: spec.demand.resources.counted_resources,
            key: spec.key,
            state: None,
            awaited: Vec::new(),
            is_rated: false,
            has_secrets: !spec.secrets.is_empty(),
            tty: spec.tty,
            has_steps: false,
            origin: None,
            team: spec.demand.team,
            instance: None,
            traceparent: None,
            version: None,
            workspace_start: None,
            reserved_memory_bytes: if has_default_limit { spec.demand.resources.memory.0 } else { 0 },
            value_limits: None,
            context: if is_call { spec.context } else { BTreeMap::new() },
            has_file_times: false,
            workspace_given: None,
            has_separate_home: false,
            is_trial: false,
        }
    }
}

/// An attempt to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stop {
    /// The attempt, and how current the order is.
    pub order: Order,
    /// The reason.
    pub cause: StopCause,
}

/// Everything that the ledger assigned to an epoch, at one index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Desired {
    /// The epoch.
    pub epoch: Epoch,
    /// The ledger index at which the leader read this.
    pub as_of: u64,
    /// The attempts; at most [`quorla_ledger::limits::NODE_SLOTS_MAX`].
    pub attempts: Vec<Listed>,
}

/// One attempt of a full set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listed {
    /// The job.
    pub job: JobId,
    /// The attempt.
    pub fence: Fence,
    /// Why it is to be stopped, if it is.
    pub stop: Option<StopCause>,
}

#[cfg(test)]
mod tests {
    use quorla_ledger::codec;

    use super::*;

    #[test]
    fn work_has_the_bytes_that_released_nodes_send_and_read() {
        let fields: [&[u8]; 9] = [
            &[1, 2, b's', b'h'],     // command
            &[1, 1, b'A', 1, b'1'],  // env
            &[1, 1, b'/'],           // working_directory
            &[1, 255],               // stdin
            &[1, 10, 0, 0, 0, 0, 0], // limits
            &[1, 1, b'u'],           // run_as
            &[15, 9],                // kill
            &[7],                    // output_tail_bytes
            &[1, 3],                 // array_index
        ];
        let mut program = Program::new(["sh"]);
        program.env.insert("A".into(), "1".into());
        program.working_directory = Some("/".into());
        program.stdin = vec![255].into();
        program.options.limits.cpu_milli = Some(10);
        program.options.run_as = Some("u".into());
        let work: Work = codec::decode(&fields.concat()).unwrap();
        assert_eq!(work.program, program);
        assert_eq!(work.kill, Kill { signal: 15, grace: Millis(9) });
        assert_eq!((work.output_tail_bytes, work.array_index), (7, Some(3)));
        assert_eq!(codec::encode(&work), fields.concat());
    }
}
