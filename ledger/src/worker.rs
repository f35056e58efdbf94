//! Workers: programs of users that run functions. In the ledger a worker is a place to work like a node, with an epoch, a
//! lease and attempts of its own; a node speaks for it, and it is forgotten with its epoch.
//!
//! Owns what tells both kinds of places and jobs apart. Refuses to know who gets which: that is `place`'s.

use std::collections::BTreeMap;

use crate::{
    limits::{FUNCTION_LABEL_PREFIX, RESERVED_LABEL_PREFIX},
    record::NodeRecord,
    spec::{Constraint, Demand, JobSpec, LabelRule, check::SpecFault},
};

impl NodeRecord {
    /// Whether it is a worker, and no node.
    #[must_use]
    pub const fn is_worker(&self) -> bool {
        self.host.is_some()
    }
}

impl Demand {
    /// The name of the function that such a job calls.
    #[must_use]
    pub fn function(&self) -> Option<&str> {
        self.call().and_then(|call| call.label.strip_prefix(FUNCTION_LABEL_PREFIX))
    }

    /// Whether such a job calls a function.
    #[must_use]
    pub fn calls_function(&self) -> bool {
        self.call().is_some()
    }

    /// Whether who has these labels offers the function, in any version. Who wants none misses none.
    pub(crate) fn is_offered(&self, labels: &BTreeMap<String, String>) -> bool {
        self.call().is_none_or(|call| labels.contains_key(&call.label))
    }

    fn call(&self) -> Option<&Constraint> {
        self.constraints.iter().find(|constraint| names_function(&constraint.label))
    }
}

impl JobSpec {
    /// A call has one constraint for its function, present or of a version, and no command but its name.
    pub(crate) fn check_function(&self) -> Result<(), SpecFault> {
        let Some(function) = self.demand.function() else { return Ok(()) };
        let calls = self.demand.constraints.iter().filter(|constraint| names_function(&constraint.label));
        let tests: Vec<&LabelRule> = calls.map(|call| &call.rule).collect();
        let is_call = matches!(tests.as_slice(), [LabelRule::Exists | LabelRule::Equals(_)])
            && self.program.command == [function];
        if is_call { Ok(()) } else { Err(SpecFault::FunctionIsInvalid(function.to_owned())) }
    }
}

/// Checks what a worker says of itself: of the labels that only nodes set, it has its functions alone.
pub(crate) fn check_labels(labels: &BTreeMap<String, String>) -> Result<(), SpecFault> {
    let mut reserved = labels.keys().filter(|label| label.starts_with(RESERVED_LABEL_PREFIX));
    let foreign = reserved.find(|label| !names_function(label));
    foreign.map_or(Ok(()), |label| Err(SpecFault::LabelIsReserved(label.clone())))
}

fn names_function(label: &str) -> bool {
    label.starts_with(FUNCTION_LABEL_PREFIX)
}
