//! Checks encryption at rest: what it waits for, and whether plain data is left.

use quorla_client::limits::POOL_LABEL;
use quorla_client::{ClusterStatus, NodeRole, NodeView};

use super::finding::{Finding, of_few};

const CHECK: &str = "encryption";

/// Empty if no node has a key.
pub(super) fn findings(status: &ClusterStatus) -> Vec<Finding> {
    let used = status.encryption_key.as_deref();
    let Some(new) = status.nodes.iter().filter_map(wanted_key).find(|wanted| Some(*wanted) != used) else {
        return used.map_or_default(|used| left(status, used));
    };
    let change = match used {
        None => format!("is off until all nodes have the key {new}"),
        Some(used) => format!("uses the key {used} until all nodes have {new} first"),
    };
    let lacks = |node: &&NodeView| !node.labels.contains_key(POOL_LABEL) && wanted_key(node) != Some(new);
    let waits = |node: &NodeView| match node.role {
        NodeRole::Gone => {
            Finding::warning(CHECK, format!("{change}; {} is gone", node.name), "start it with that key, or remove it")
        }
        _ => Finding::warning(
            CHECK,
            format!("{change}; {} does not", node.name),
            "set its encryption.key, and restart it",
        ),
    };
    let found = of_few(status.nodes.iter().filter(lacks).map(waits));
    if !found.is_empty() {
        return found;
    }
    vec![Finding::warning(CHECK, format!("is about to use the key {new}"), "wait a few seconds")]
}

fn wanted_key(node: &NodeView) -> Option<&str> {
    node.encryption.as_ref()?.wanted_key.as_deref()
}

/// What is still readable without the key that the cluster uses.
fn left(status: &ClusterStatus, used: &str) -> Vec<Finding> {
    let of_node = |node: &NodeView| {
        let name = &node.name;
        match node.encryption.as_ref().filter(|said| said.used_key.as_deref() == Some(used)) {
            // Its key has ended with its process.
            _ if node.role == NodeRole::Gone && node.labels.contains_key(POOL_LABEL) => None,
            Some(said) if said.left.is_empty() => None,
            Some(said) => Some(Finding::warning(
                CHECK,
                format!("not yet protected by the key {used} on {name}: {}", said.left.join("; ")),
                "if this stays, see that node's log",
            )),
            None => Some(Finding::warning(
                CHECK,
                format!("{name} has not said whether it has plain data"),
                "ask again; if it is down, start it, or remove it and wipe its disk",
            )),
        }
    };
    let mut found = of_few(status.nodes.iter().filter_map(of_node));
    // Only the leader looks into the bucket.
    if found.is_empty() && status.leader.is_some() {
        found.push(Finding::ok(CHECK, format!("key {used}: no plain data is left, and no node needs another key")));
    }
    found
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn said(wanted: &str, used: Option<&str>, left: &[&str]) -> Value {
        json!({ "wanted_key": wanted, "used_key": used, "left": left })
    }

    /// What is found if the cluster uses this key and version, and n1 and n2 say this.
    fn found(used: Option<&str>, version: u8, [first, second]: [Value; 2]) -> String {
        let node = |name, encryption| {
            json!({
                "name": name, "key": "", "role": "follower", "slots_used": 0, "slots_total": 1, "cpu_milli_total": 1,
                "memory_bytes_total": 1, "reachable": true, "draining": false, "labels": {}, "disk": "fine",
                "command_version": 4, "encryption": encryption
            })
        };
        let status = json!({
            "cluster_id": "c", "cluster_name": "c", "answered_by": "n1", "term": 1, "leader": "n1", "applied_index": 1,
            "jobs_live": 0, "nodes": [node("n1", first), node("n2", second)],
            "needs": { "command_version": version, "data_format": 6 }, "encryption_key": used
        });
        let found = findings(&serde_json::from_value(status).unwrap());
        found.into_iter().map(|finding| finding.found).collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn nothing_is_called_encrypted_before_every_node_has_said_so() {
        let off = || said("a", None, &[]);
        let done = || said("a", Some("a"), &[]);
        for (used, version, nodes, expected) in [
            (None, 4, [Value::Null, Value::Null], ""),
            (None, 4, [off(), Value::Null], "is off until all nodes have the key a; n2 does not"),
            (None, 4, [off(), off()], "is about to use the key a"),
            (Some("a"), 4, [done(), off()], "n2 has not said whether it has plain data"),
            (Some("a"), 4, [done(), Value::Null], "n2 has not said whether it has plain data"),
            (Some("a"), 4, [done(), said("a", Some("a"), &["x"])], "not yet protected by the key a on n2: x"),
            (Some("a"), 4, [done(), done()], "key a: no plain data is left, and no node needs another key"),
            (
                Some("a"),
                4,
                [said("b", Some("a"), &[]), done()],
                "uses the key a until all nodes have b first; n2 does not",
            ),
            (
                Some("b"),
                4,
                [said("b", Some("b"), &[]), said("b", Some("a"), &[])],
                "n2 has not said whether it has plain data",
            ),
        ] {
            assert_eq!(found(used, version, nodes), expected);
        }
    }
}
