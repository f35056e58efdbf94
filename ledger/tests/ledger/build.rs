//! Builders of input: a plain specification and small changes to it.

use std::collections::BTreeMap;

use quorla_ledger::{
    command::{COMMAND_VERSION, Command, DrainNode, DrainOrder, RegisterNode, Request},
    ids::{BootId, NodeId, NodeKey, Principal, RootId, TeamId},
    limits::FUNCTION_LABEL_PREFIX,
    outcome::{AttemptEnd, Exit, Usage},
    spec::{Backoff, Constraint, Demand, JobSpec, Kill, LabelRule, Program, Resources, RetryPolicy, Timeouts},
    trust::NewRoot,
    units::{Bytes, MilliCpu, Millis},
};

pub(crate) const ALICE: Principal = Principal([0xa; 32]);
pub(crate) const BOB: Principal = Principal([0xb; 32]);

/// One slot, nothing else, no retry, no timeout.
pub(crate) fn plain() -> JobSpec {
    JobSpec {
        name: "job".into(),
        queue: "default".into(),
        priority: 50,
        program: Program::new(["true"]),
        demand: Demand { resources: slots(1), ..Demand::default() },
        retry: RetryPolicy {
            attempts_max: 1,
            backoff: Backoff::Fixed { delay_ms: 0 },
            jitter_percent: 0,
            retryable_exit_codes: Vec::new(),
        },
        timeouts: Timeouts::default(),
        not_before_ms: None,
        kill: Kill { signal: 15, grace: Millis(5_000) },
        output_tail_bytes: 8_192,
        ..JobSpec::default()
    }
}

/// The plain one with a change.
pub(crate) fn spec(change: impl FnOnce(&mut JobSpec)) -> JobSpec {
    let mut spec = plain();
    change(&mut spec);
    spec
}

/// Allows this many attempts, with this backoff between them.
pub(crate) fn retried(attempts_max: u32, pause_ms: u64) -> JobSpec {
    spec(|spec| {
        spec.retry.attempts_max = attempts_max;
        spec.retry.backoff = Backoff::Fixed { delay_ms: pause_ms };
    })
}

pub(crate) fn wide(count: u32) -> JobSpec {
    spec(|spec| spec.demand.resources = slots(count))
}

pub(crate) fn urgent(priority: u8) -> JobSpec {
    spec(|spec| spec.priority = priority)
}

pub(crate) fn bound_to(label: &str, rule: LabelRule) -> JobSpec {
    spec(|spec| spec.demand.constraints = vec![Constraint { label: label.into(), rule }])
}

pub(crate) fn slots(count: u32) -> Resources {
    Resources { cpu: MilliCpu(0), memory: Bytes(0), slots: count, ..Resources::default() }
}

pub(crate) fn labels(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(label, value)| ((*label).to_owned(), (*value).to_owned())).collect()
}

/// A plain drain of a node, without deadline or reason, or the end of that drain.
pub(crate) fn drain(request: &Request, node: NodeId, draining: bool) -> Command {
    let drain = draining.then(DrainOrder::default);
    Command::DrainNode(DrainNode { request: request.clone(), node, drain })
}

/// The registration of node number `n` in its epoch number `boot`.
pub(crate) fn registration(n: u8, boot: u128, capacity: Resources) -> RegisterNode {
    RegisterNode {
        key: NodeKey([n; 32]),
        name: format!("node-{n}"),
        capacity,
        labels: BTreeMap::new(),
        boot: BootId(boot),
        command_version: COMMAND_VERSION,
        host: None,
        instance: None,
        survivors: Vec::new(),
        team: TeamId::DEFAULT,
        pool_token: None,
        sources: None,
    }
}

/// The registration of worker number `n` of node 1, which takes `count` calls of these functions in these versions.
pub(crate) fn worker(n: u8, boot: u128, count: u32, functions: &[(&str, &str)]) -> RegisterNode {
    let label = |(name, version): &(&str, &str)| (format!("{FUNCTION_LABEL_PREFIX}{name}"), (*version).to_owned());
    RegisterNode {
        key: NodeKey([0x80 + n; 32]),
        name: format!("worker-{n}"),
        labels: functions.iter().map(label).collect(),
        host: Some(NodeKey([1; 32])),
        ..registration(n, boot, slots(count))
    }
}

/// A call of this function, in any version.
pub(crate) fn call(function: &str) -> JobSpec {
    let spec = bound_to(&format!("{FUNCTION_LABEL_PREFIX}{function}"), LabelRule::Exists);
    JobSpec { program: Program::new([function]), ..spec }
}

/// Root number `n`.
pub(crate) fn root(n: u8) -> NewRoot {
    NewRoot { id: RootId([n; 32]), certificate: vec![n], cross: None, wrapped_key: vec![n, n] }
}

pub(crate) fn ended(exit: Exit) -> AttemptEnd {
    AttemptEnd::new(exit, Usage::default())
}
