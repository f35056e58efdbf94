//! Decides when to report that jobs can't be placed, or that a node is idle. Pure: time is passed in.
//!
//! Each event is repeated while its cause lasts, and carries the present state instead of a change. So a reader that misses
//! one, or gets one twice, ends up with the same number of machines.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use quorla_ledger::{
    definition::ClusterEvent,
    ids::{Epoch, NodeId},
    ledger::{Ledger, NodeView},
    limits::EVENT_BYTES_MAX,
    pool::{Pool, PoolCommand, ResourceNeed, Shortage},
    units::Millis,
};
use serde_json::{Value, json};

/// Nodes that one look removes, and nodes that it reports as idle.
const NODES_PER_LOOK_MAX: usize = 32;
/// The bytes of an event that its needs may take. The rest is enough for all pools.
const NEEDS_BYTES_MAX: usize = EVENT_BYTES_MAX * 3 / 4;

/// Decides when to report missing capacity and idle nodes. One for each leadership.
#[derive(Debug)]
pub struct Lookout {
    low_after: Millis,
    /// For each need: since when its jobs have been unplaced at every check.
    short_since: BTreeMap<ResourceNeed, Millis>,
    low_again_at: Millis,
    idle: BTreeMap<(NodeId, Epoch), IdleNode>,
}

/// When a look happens.
#[derive(Clone, Copy, Debug)]
pub struct Moment {
    /// Ledger time.
    pub now: Millis,
    /// The time of the boot clock, which never jumps.
    pub boot: Millis,
}

/// The result of one look.
#[derive(Debug, Default)]
pub struct Findings {
    /// What to propose.
    pub commands: Vec<PoolCommand>,
    /// The pools that have a valid token or a node, by name.
    pub pools: BTreeMap<String, PoolLoad>,
}

/// The figures of one pool.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PoolLoad {
    /// Its nodes that are up, and neither drained nor stopping.
    pub nodes: u64,
    /// The unplaced jobs that more of its nodes could run.
    pub jobs: u64,
}

#[derive(Clone, Copy, Debug)]
struct IdleNode {
    since: Millis,
    report_at: Millis,
}

/// A shortage that is to be reported.
struct LastingShortage {
    need: ResourceNeed,
    shortage: Shortage,
    waited: Millis,
}

impl Lookout {
    /// Creates a lookout that reports jobs once they have been unplaced for this long.
    #[must_use]
    pub const fn new(low_after: Millis) -> Self {
        Self { low_after, short_since: BTreeMap::new(), low_again_at: Millis(0), idle: BTreeMap::new() }
    }

    /// Looks at the ledger. `started_on` are the nodes that were sent an attempt since the last look; it may be over by now.
    pub fn look(&mut self, ledger: &Ledger, moment: Moment, started_on: &BTreeSet<NodeId>) -> Findings {
        let mut pools: BTreeMap<String, PoolLoad> =
            ledger.pools(moment.now).map(|pool| (pool.name.clone(), PoolLoad::default())).collect();
        for record in ledger.nodes().map(|node| node.record()).filter(|record| record.is_in_service()) {
            let Some(Pool { name, .. }) = record.pool() else { continue };
            pools.entry(name.clone()).or_default().nodes += 1;
        }
        let is_read = ledger.has_readers(ClusterEvent::CapacityLow);
        let shortages = if is_read || !pools.is_empty() { ledger.shortages(moment.now) } else { BTreeMap::new() };
        for shortage in shortages.values() {
            shortage.pools.iter().for_each(|pool| pools.entry(pool.clone()).or_default().jobs += shortage.jobs);
        }
        let gone = ledger.nodes().map(|node| node.record()).filter(|record| record.is_gone_for_good(moment.now));
        let mut commands: Vec<PoolCommand> =
            gone.take(NODES_PER_LOOK_MAX).map(|record| PoolCommand::RemoveGone { node: record.id }).collect();
        let lasting = self.lasting(shortages, moment.boot);
        if is_read && !lasting.is_empty() && self.low_again_at <= moment.boot {
            self.low_again_at = moment.boot.after(self.low_after);
            let can_grow: BTreeSet<&str> = ledger.pools(moment.now).map(|pool| pool.name.as_str()).collect();
            let sizes = can_grow.into_iter().map(|name| (name.to_owned(), json!({"nodes": pools[name].nodes})));
            commands.push(PoolCommand::ReportShortage { input: shortage_input(lasting, sizes.collect()) });
        }
        commands.extend(self.idle_nodes(ledger, moment.boot, started_on));
        Findings { commands, pools }
    }

    /// The shortages that have lasted long enough. The largest comes first.
    fn lasting(&mut self, shortages: BTreeMap<ResourceNeed, Shortage>, boot: Millis) -> Vec<LastingShortage> {
        self.short_since.retain(|need, _| shortages.contains_key(need));
        let mut lasting = Vec::new();
        for (need, shortage) in shortages {
            let waited = boot.since(*self.short_since.entry(need.clone()).or_insert(boot));
            if waited >= self.low_after {
                lasting.push(LastingShortage { need, shortage, waited });
            }
        }
        lasting.sort_by_key(|it| Reverse(it.shortage.jobs));
        lasting
    }

    fn idle_nodes(&mut self, ledger: &Ledger, boot: Millis, started_on: &BTreeSet<NodeId>) -> Vec<PoolCommand> {
        let known = std::mem::take(&mut self.idle);
        let is_read = ledger.has_readers(ClusterEvent::NodeIdle);
        let mut commands = Vec::new();
        for node in ledger.nodes().filter(|node| node.record().is_in_service() && node.held().is_empty()) {
            let record = node.record();
            let Some(pool) = record.pool() else { continue };
            let key = (record.id, record.epoch);
            let next = boot.after(Millis(pool.idle_after_ms));
            let idle = known.get(&key).filter(|_| !started_on.contains(&record.id)).copied();
            let mut idle = idle.unwrap_or(IdleNode { since: boot, report_at: next });
            if is_read && idle.report_at <= boot && commands.len() < NODES_PER_LOOK_MAX {
                idle.report_at = next;
                let input = idle_input(&node, pool, boot.since(idle.since));
                commands.push(PoolCommand::ReportIdle { node: record.id, epoch: record.epoch, input });
            }
            self.idle.insert(key, idle);
        }
        commands
    }
}

fn shortage_input(lasting: Vec<LastingShortage>, pools: serde_json::Map<String, Value>) -> String {
    let all = lasting.len();
    let jobs: u64 = lasting.iter().map(|it| it.shortage.jobs).sum();
    let needs = lasting.into_iter().map(
        |LastingShortage { need: ResourceNeed { resources, constraints }, shortage, waited }| {
            json!({
                "jobs": shortage.jobs,
                "waited_ms": waited.0,
                "slots": resources.slots,
                "cpu_milli": resources.cpu.0,
                "memory_bytes": resources.memory.0,
                "resources": resources.counted_resources.iter().collect::<BTreeMap<_, _>>(),
                "constraints": constraints.iter().map(ToString::to_string).collect::<Vec<_>>(),
                "pools": shortage.pools,
            })
        },
    );
    let mut bytes = 0;
    let fits = |need: &Value| {
        bytes += need.to_string().len() + 1;
        bytes <= NEEDS_BYTES_MAX
    };
    let needs: Vec<Value> = needs.take_while(fits).collect();
    json!({"jobs": jobs, "needs_left_out": all - needs.len(), "needs": needs, "pools": pools}).to_string()
}

fn idle_input(node: &NodeView<'_>, pool: &Pool, idle: Millis) -> String {
    json!({"node": node.record().name, "pool": pool.name, "idle_ms": idle.0, "labels": node.labels()}).to_string()
}
