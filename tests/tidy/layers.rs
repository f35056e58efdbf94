//! The layers: which of our crates may see which, and which foreign ones each must do without. The same arrows as in
//! ARCHITECTURE.md; a new one needs a line there.

use std::collections::BTreeSet;

use super::findings::Finding;
use super::graph::Graph;

/// One layer: the workspace crates it may name, the foreign crates it may not name, and those it may not reach at all.
struct Layer {
    name: &'static str,
    sees: &'static [&'static str],
    may_not_name: &'static [&'static str],
    may_not_reach: &'static [&'static str],
}

const HTTP: &[&str] = &["axum", "hyper", "reqwest", "quinn", "ractor", "ractor_cluster"];

/// What needs a C++ compiler or libclang, works only on Linux, or takes long to compile.
const SERVER_ONLY: &[&str] = &[
    "librocksdb-sys",
    "bindgen",
    "tikv-jemalloc-sys",
    "sd-notify",
    "syscalls",
    "inotify",
    "openraft",
    "ractor",
    "object_store",
    "quorla-ledger",
    "quorla-processes",
];

const LAYERS: &[Layer] = &[
    Layer {
        name: "quorla-api",
        sees: &[],
        may_not_name: &[],
        may_not_reach: &["tokio", "rand", "openraft", "rocksdb", "quinn", "tracing", "futures", "libc", "rustix"],
    },
    Layer { name: "quorla-calendar", sees: &["quorla-api"], may_not_name: &[], may_not_reach: &["tokio", "rocksdb"] },
    Layer {
        name: "quorla-definitions",
        sees: &["quorla-api", "quorla-calendar"],
        may_not_name: &[],
        may_not_reach: &["tokio", "rocksdb", "clap"],
    },
    Layer {
        name: "quorla-file-sets",
        sees: &["quorla-api"],
        may_not_name: &[],
        may_not_reach: &["tokio", "rocksdb", "quinn", "axum", "reqwest"],
    },
    Layer {
        name: "quorla-images",
        sees: &["quorla-api", "quorla-http-client"],
        may_not_name: &[],
        may_not_reach: &["rocksdb", "openraft", "quinn", "ractor", "axum"],
    },
    Layer { name: "quorla-terminal", sees: &["quorla-api"], may_not_name: &[], may_not_reach: &["tokio", "rocksdb"] },
    Layer { name: "quorla-search", sees: &["quorla-api"], may_not_name: &[], may_not_reach: &["tokio", "rocksdb"] },
    Layer {
        name: "quorla-http-client",
        sees: &[],
        may_not_name: &[],
        may_not_reach: &["rocksdb", "openraft", "ractor", "axum"],
    },
    Layer { name: "quorla-proxy", sees: &["quorla-api"], may_not_name: &[], may_not_reach: &["rocksdb", "axum"] },
    Layer {
        name: "quorla-websocket",
        sees: &["quorla-http-client"],
        may_not_name: &[],
        may_not_reach: &["rocksdb", "openraft", "ractor", "axum"],
    },
    Layer {
        name: "quorla-oidc",
        sees: &["quorla-http-client"],
        may_not_name: &[],
        may_not_reach: &["rocksdb", "openraft", "ractor", "axum"],
    },
    Layer {
        name: "quorla-models",
        sees: &["quorla-api", "quorla-http-client"],
        may_not_name: &[],
        may_not_reach: &["rocksdb", "openraft", "ractor", "axum", "quorla-ledger"],
    },
    Layer {
        name: "quorla-ledger",
        sees: &["quorla-api"],
        may_not_name: &[],
        may_not_reach: &[
            "tokio", "rand", "openraft", "rocksdb", "quinn", "tracing", "futures", "chrono", "libc", "rustix",
        ],
    },
    Layer {
        name: "quorla-platform",
        sees: &["quorla-api"],
        may_not_name: &[],
        may_not_reach: &["rocksdb", "openraft", "quinn", "ractor", "axum"],
    },
    Layer { name: "quorla-sealing", sees: &["quorla-ledger"], may_not_name: &[], may_not_reach: &["tokio", "rocksdb"] },
    Layer {
        name: "quorla-file-store",
        sees: &["quorla-api", "quorla-file-sets", "quorla-ledger", "quorla-platform", "quorla-sealing"],
        may_not_name: &["bincode"],
        may_not_reach: &["rocksdb", "openraft", "quinn", "ractor", "axum"],
    },
    Layer {
        name: "quorla-job-archive",
        sees: &["quorla-api", "quorla-ledger", "quorla-search"],
        may_not_name: &["bincode"],
        may_not_reach: &["rocksdb", "openraft", "quinn", "ractor", "axum"],
    },
    Layer {
        name: "quorla-consensus",
        sees: &["quorla-api", "quorla-ledger", "quorla-platform", "quorla-sealing"],
        may_not_name: &["bincode"],
        may_not_reach: HTTP,
    },
    Layer {
        name: "quorla-output-store",
        sees: &["quorla-ledger", "quorla-platform", "quorla-sealing"],
        may_not_name: &["bincode"],
        may_not_reach: &["rocksdb", "openraft", "quinn", "ractor", "axum"],
    },
    Layer {
        name: "quorla-processes",
        sees: &["quorla-api", "quorla-ledger", "quorla-output-store", "quorla-platform"],
        may_not_name: &["bincode"],
        may_not_reach: &["rocksdb", "openraft", "quinn", "ractor", "axum"],
    },
    Layer {
        name: "quorla-actors",
        sees: &[
            "quorla-api",
            "quorla-calendar",
            "quorla-ledger",
            "quorla-output-store",
            "quorla-platform",
            "quorla-processes",
            "quorla-proxy",
            "quorla-terminal",
        ],
        may_not_name: &["rocksdb", "openraft", "bincode"],
        may_not_reach: &["rocksdb", "openraft", "quinn", "axum"],
    },
    Layer {
        name: "quorla-client",
        sees: &["quorla-api", "quorla-file-sets", "quorla-websocket"],
        may_not_name: &[],
        may_not_reach: &["rocksdb", "openraft", "ractor", "axum", "quorla-ledger"],
    },
    Layer {
        name: "quorla-traces",
        sees: &["quorla-api", "quorla-http-client", "quorla-models"],
        may_not_name: &[],
        may_not_reach: &["rocksdb", "openraft", "ractor", "axum", "quorla-ledger"],
    },
    Layer {
        name: "quorla-gateway",
        sees: &["quorla-api", "quorla-oidc", "quorla-traces"],
        may_not_name: &["bincode"],
        may_not_reach: &["rocksdb", "openraft", "quinn", "ractor", "axum", "quorla-ledger"],
    },
    Layer {
        name: "quorla-console",
        sees: &["quorla-calendar", "quorla-definitions", "quorla-client", "quorla-http-client", "quorla-oidc"],
        may_not_name: &["quinn", "bincode"],
        may_not_reach: &["rocksdb", "openraft", "ractor", "quorla-ledger"],
    },
    Layer {
        name: "quorla-mcp",
        sees: &["quorla-definitions", "quorla-client", "quorla-console"],
        may_not_name: &["quinn", "bincode"],
        may_not_reach: &["rocksdb", "openraft", "ractor", "quorla-ledger"],
    },
    Layer {
        name: "quorla-node-base",
        sees: &[
            "quorla-actors",
            "quorla-api",
            "quorla-client",
            "quorla-consensus",
            "quorla-file-store",
            "quorla-gateway",
            "quorla-ledger",
            "quorla-models",
            "quorla-output-store",
            "quorla-platform",
            "quorla-processes",
            "quorla-proxy",
            "quorla-sealing",
            "quorla-traces",
        ],
        may_not_name: &["quinn", "axum", "rocksdb", "openraft", "bincode"],
        may_not_reach: &[],
    },
    Layer {
        name: "quorla-node-network",
        sees: &[
            "quorla-actors",
            "quorla-api",
            "quorla-client",
            "quorla-consensus",
            "quorla-gateway",
            "quorla-ledger",
            "quorla-models",
            "quorla-node-base",
            "quorla-output-store",
            "quorla-platform",
            "quorla-processes",
            "quorla-search",
        ],
        may_not_name: &["axum", "rocksdb", "openraft", "bincode"],
        may_not_reach: &[],
    },
    Layer {
        name: "quorla-node-data",
        sees: &[
            "quorla-actors",
            "quorla-api",
            "quorla-client",
            "quorla-consensus",
            "quorla-file-sets",
            "quorla-file-store",
            "quorla-images",
            "quorla-ledger",
            "quorla-node-base",
            "quorla-node-network",
            "quorla-output-store",
            "quorla-platform",
            "quorla-processes",
            "quorla-sealing",
        ],
        may_not_name: &["quinn", "axum", "rocksdb", "openraft", "bincode"],
        may_not_reach: &[],
    },
    Layer {
        name: "quorla-node-http",
        sees: &[
            "quorla-actors",
            "quorla-api",
            "quorla-client",
            "quorla-file-sets",
            "quorla-gateway",
            "quorla-ledger",
            "quorla-models",
            "quorla-node-base",
            "quorla-node-data",
            "quorla-node-network",
            "quorla-platform",
            "quorla-proxy",
            "quorla-traces",
            "quorla-websocket",
        ],
        may_not_name: &["quinn", "rocksdb", "openraft", "bincode"],
        may_not_reach: &[],
    },
    Layer {
        name: "quorla-node-answers",
        sees: &[
            "quorla-actors",
            "quorla-api",
            "quorla-calendar",
            "quorla-client",
            "quorla-consensus",
            "quorla-file-sets",
            "quorla-gateway",
            "quorla-http-client",
            "quorla-job-archive",
            "quorla-ledger",
            "quorla-models",
            "quorla-node-base",
            "quorla-node-data",
            "quorla-node-http",
            "quorla-node-network",
            "quorla-output-store",
            "quorla-platform",
            "quorla-processes",
            "quorla-search",
            "quorla-traces",
        ],
        may_not_name: &["quinn", "rocksdb", "openraft", "bincode"],
        may_not_reach: &[],
    },
    Layer {
        name: "quorla-node",
        sees: &[
            "quorla-actors",
            "quorla-api",
            "quorla-client",
            "quorla-consensus",
            "quorla-ledger",
            "quorla-node-answers",
            "quorla-node-base",
            "quorla-node-data",
            "quorla-node-http",
            "quorla-node-network",
            "quorla-output-store",
            "quorla-platform",
            "quorla-processes",
            "quorla-proxy",
            "quorla-sealing",
            "quorla-traces",
        ],
        may_not_name: &["rocksdb", "openraft", "bincode"],
        may_not_reach: &[],
    },
    Layer { name: "quorla-client-sources", sees: &[], may_not_name: &[], may_not_reach: &[] },
    Layer {
        name: "quorla-commands",
        sees: &[
            "quorla-client-sources",
            "quorla-definitions",
            "quorla-client",
            "quorla-console",
            "quorla-images",
            "quorla-mcp",
            "quorla-terminal",
            "quorla-websocket",
        ],
        may_not_name: &["quinn", "bincode"],
        may_not_reach: SERVER_ONLY,
    },
    Layer {
        name: "quorla-remote",
        sees: &["quorla-client", "quorla-commands"],
        may_not_name: &["quinn", "bincode"],
        may_not_reach: SERVER_ONLY,
    },
    Layer {
        name: "quorla-cli",
        sees: &[
            "quorla-commands",
            "quorla-definitions",
            "quorla-client",
            "quorla-console",
            "quorla-images",
            "quorla-mcp",
            "quorla-node",
            "quorla-processes",
        ],
        may_not_name: &["quinn", "rocksdb", "openraft", "bincode"],
        may_not_reach: &[],
    },
    Layer {
        name: "quorla-sim",
        sees: &["quorla-api", "quorla-ledger", "quorla-calendar", "quorla-job-archive", "quorla-actors"],
        may_not_name: &[],
        may_not_reach: &[],
    },
];

/// These look at everything, and nothing looks at them.
const ON_TOP: &[&str] = &["quorla-tests", "quorla-features", "quorla-tidy", "quorla-benches"];

/// Every edge of the workspace is one that the layers allow.
pub(super) fn edges_point_down(graph: &Graph) -> Vec<Finding> {
    let known: BTreeSet<&str> = LAYERS.iter().map(|layer| layer.name).chain(ON_TOP.iter().copied()).collect();
    let strangers = graph.members.iter().filter(|member| !known.contains(member.as_str()));
    let strangers =
        strangers.map(|member| told(member, "is no layer: give it its place in tests/tidy/layers.rs".to_owned()));
    strangers.chain(LAYERS.iter().flat_map(|layer| layer_holds(graph, layer))).collect()
}

fn layer_holds(graph: &Graph, layer: &Layer) -> Vec<Finding> {
    let Some(own) = graph.crates.get(layer.name) else {
        return vec![told(layer.name, "is a layer without a crate".to_owned())];
    };
    let named: BTreeSet<&str> = own.links.iter().chain(&own.other).map(String::as_str).collect();
    let upwards = named.iter().filter(|name| graph.members.contains(**name) && !layer.sees.contains(name));
    let foreign = layer.may_not_name.iter().filter(|name| named.contains(*name));
    let reached = graph.links_at_any_depth(layer.name);
    let deep = layer.may_not_reach.iter().filter(|name| reached.contains(**name));
    upwards
        .map(|name| told(layer.name, format!("may not see {name}")))
        .chain(foreign.map(|name| told(layer.name, format!("may not name {name}"))))
        .chain(deep.map(|name| told(layer.name, format!("may not reach {name}, not even through another crate"))))
        .collect()
}

fn told(name: &str, what: String) -> Finding {
    Finding::new("layers", name, 0, what)
}

#[cfg(test)]
mod tests {
    use super::{Graph, LAYERS, ON_TOP, edges_point_down};

    /// The allowed edges, all of them, and a foreign crate that everyone may use.
    fn sound() -> Graph {
        let mut graph = Graph::default();
        for name in LAYERS.iter().map(|layer| layer.name).chain(ON_TOP.iter().copied()) {
            graph.members.insert(name.to_owned());
            graph.crates.entry(name.to_owned()).or_default();
        }
        for layer in LAYERS {
            layer.sees.iter().for_each(|seen| link(&mut graph, layer.name, seen));
            link(&mut graph, layer.name, "serde");
        }
        graph
    }

    fn link(graph: &mut Graph, from: &str, to: &str) {
        graph.crates.entry(to.to_owned()).or_default();
        graph.crates.entry(from.to_owned()).or_default().links.insert(to.to_owned());
    }

    #[test]
    fn the_allowed_edges_pass() {
        assert!(edges_point_down(&sound()).is_empty());
    }

    #[test]
    fn a_forbidden_edge_is_found() {
        for (from, to) in [
            ("quorla-ledger", "tokio"),
            ("quorla-ledger", "quorla-consensus"),
            ("quorla-consensus", "quorla-actors"),
            ("quorla-consensus", "quinn"),
            ("quorla-platform", "quorla-ledger"),
            ("quorla-actors", "quorla-consensus"),
            ("quorla-actors", "rocksdb"),
            ("quorla-client", "quorla-ledger"),
            ("quorla-cli", "quinn"),
            ("quorla-remote", "quorla-node"),
            ("quorla-commands", "quorla-node"),
            ("quorla-images", "syscalls"),
            ("quorla-cli", "quorla-ledger"),
        ] {
            let mut graph = sound();
            link(&mut graph, from, to);
            assert!(!edges_point_down(&graph).is_empty(), "{from} -> {to}");
        }
    }

    #[test]
    fn a_forbidden_crate_behind_another_is_found() {
        let mut graph = sound();
        link(&mut graph, "quorla-sealing", "innocent");
        link(&mut graph, "innocent", "tokio");
        assert_eq!(edges_point_down(&graph).len(), 1);
    }

    #[test]
    fn what_only_tests_use_is_not_reached() {
        let mut graph = sound();
        graph.crates.entry("rand".to_owned()).or_default();
        graph.crates.entry("quorla-ledger".to_owned()).or_default().other.insert("rand".to_owned());
        assert!(edges_point_down(&graph).is_empty());
    }

    #[test]
    fn a_new_crate_needs_a_place() {
        let mut graph = sound();
        graph.members.insert("quorla-extras".to_owned());
        graph.crates.entry("quorla-extras".to_owned()).or_default();
        assert_eq!(edges_point_down(&graph).len(), 1);
    }
}
