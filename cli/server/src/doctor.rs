//! The checks of `quorla doctor` for this machine and its node.

mod environment;
mod machine;
mod node;

use std::path::Path;

use quorla_commands::doctor::Finding;

/// Without a configuration file, it checks what a node would find if this shell started it.
pub(crate) fn findings(config: Option<&Path>) -> Vec<Finding> {
    let mut found = machine::findings();
    found.extend(config.map_or_else(|| environment::of_shell(None), node::findings));
    found
}
