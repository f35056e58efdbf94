//! Input for the micro benches: a ledger in memory, with nodes, and batches of commands to apply to it.
//!
//! What a whole cluster does is measured by `quorla-bench`, with real processes; [`rates`] runs that.

pub mod rates;

use std::collections::BTreeMap;

use quorla_ledger::{
    Batch, BatchBuilder, Command, Defect, Entry, Ledger, Reply,
    codec::encode_command,
    command::{EndAttempt, RegisterNode, Request, Submit},
    ids::{BootId, JobId, NodeKey, Principal, TeamId},
    limits::NODE_SLOTS_MAX,
    memory::MemoryTables,
    outcome::{AttemptEnd, Exit, Tails, Usage},
    spec::{Backoff, Demand, JobSpec, Kill, Program, Resources, RetryPolicy, Timeouts},
    units::{Bytes, MilliCpu, Millis},
};

/// Slots of each node.
#[expect(clippy::cast_possible_truncation, reason = "a node has some hundreds of slots")]
const SLOTS: u32 = NODE_SLOTS_MAX as u32;
/// The time of every command.
const NOW: Millis = Millis(1_700_000_000_000);

/// A ledger over tables in memory.
pub struct LedgerBench {
    ledger: Ledger,
    tables: MemoryTables,
    index: u64,
    jobs: u128,
}

impl LedgerBench {
    /// A ledger with this many nodes, each with as many slots as a node may have.
    ///
    /// # Panics
    /// When one is refused.
    #[must_use]
    pub fn with_nodes(nodes: u8) -> Self {
        let mut bench =
            Self { ledger: Ledger::founding(Defect::None), tables: MemoryTables::default(), index: 1, jobs: 0 };
        let registrations: Vec<Command> = (0..nodes).map(registration).collect();
        let replies = bench.apply(&bench.entry(&registrations));
        assert!(replies.iter().all(|reply| matches!(reply, Reply::NodeRegistered { .. })), "{replies:?}");
        bench
    }

    /// The encoded payload of an entry with these commands.
    #[must_use]
    pub fn entry(&self, commands: &[Command]) -> Vec<u8> {
        let mut builder = BatchBuilder::default();
        commands.iter().for_each(|command| builder.push(&encode_command(command)));
        builder.seal(NOW)
    }

    /// Submit commands for this number of new jobs.
    pub fn submits(&mut self, jobs: usize) -> Vec<Command> {
        (0..jobs)
            .map(|_| {
                self.jobs += 1;
                let id = JobId::from_parts(NOW.0, self.jobs);
                let request =
                    Request { principal: Principal([1; 32]), id, key: None, team: TeamId::DEFAULT, trace: None };
                Command::Submit(Submit { request, spec: spec(), seed: 7 })
            })
            .collect()
    }

    /// Commands that end the running attempts, each of which makes room for the next.
    #[must_use]
    pub fn ends(&self, most: usize) -> Vec<Command> {
        let held = self.ledger.nodes().flat_map(|node| node.held().iter());
        let end = |(fence, job): (&_, &_)| {
            let end = AttemptEnd::new(Exit::Code(0), Usage::default());
            Command::EndAttempt(EndAttempt {
                job: *job,
                fence: *fence,
                end,
                tails: Tails::default(),
                refill: true,
                asked: false,
            })
        };
        held.take(most).map(end).collect()
    }

    /// Applies one entry and stores what it changed.
    pub fn apply(&mut self, payload: &[u8]) -> Vec<Reply> {
        self.index += 1;
        let batch = Batch::parse(payload).expect("it was built here");
        let applied = self.ledger.apply(&Entry { index: self.index, batch }, &self.tables);
        self.tables.absorb(&applied.changes);
        applied.replies
    }

    /// How many assignments the planner finds, at most `max`.
    #[must_use]
    pub fn plan(&self, max: usize) -> usize {
        self.ledger.plan(max).len()
    }
}

fn registration(node: u8) -> Command {
    Command::RegisterNode(RegisterNode {
        key: NodeKey([node; 32]),
        name: format!("n{node}"),
        capacity: Resources { cpu: MilliCpu(64_000), memory: Bytes(1 << 40), slots: SLOTS, ..Resources::default() },
        labels: BTreeMap::new(),
        boot: BootId(1),
        command_version: 1,
        host: None,
        instance: None,
        survivors: Vec::new(),
        team: TeamId::DEFAULT,
        pool_token: None,
        sources: None,
    })
}

fn spec() -> JobSpec {
    JobSpec {
        name: "true".to_owned(),
        queue: "default".to_owned(),
        priority: 50,
        program: Program::new(["/bin/true"]),
        demand: Demand {
            resources: Resources { slots: 1, ..Resources::default() },
            constraints: Vec::new(),
            node: None,
            code: None,
            is_suspect: false,
            team: TeamId::DEFAULT,
        },
        retry: RetryPolicy {
            attempts_max: 1,
            backoff: Backoff::Fixed { delay_ms: 1_000 },
            jitter_percent: 20,
            retryable_exit_codes: Vec::new(),
        },
        timeouts: Timeouts::default(),
        not_before_ms: None,
        kill: Kill { signal: 15, grace: Millis(10_000) },
        output_tail_bytes: 8_192,
        ..JobSpec::default()
    }
}
