//! Workers: users' programs that run functions. In the ledger a worker is like a node, with its own epoch, lease and
//! attempts. It is connected through a node, and is removed when its epoch ends.
//!
//! This file tells workers from nodes, and calls from other jobs. `place.rs` decides which gets which.

use std::collections::{BTreeMap, BTreeSet};

use quorla_api::{
    Function, FunctionDescription,
    limits::{FUNCTION_BYTES_MAX, FUNCTIONS_MAX, WORKER_FINISH_MS_MAX},
};

use crate::{
    command::RegisterNode,
    ids::{NodeKey, Principal, TokenId},
    ledger::Ledger,
    limits::{FUNCTION_LABEL_PREFIX, Limit, RESERVED_LABEL_PREFIX},
    record::{JobRecord, NodeRecord},
    spec::{
        Constraint, Demand, JobSpec, LabelRule,
        check::{self, SpecFault},
        input::READS_FILES,
    },
    token::{Token, TokenRole},
    units::{Millis, to_u64},
};

impl NodeRecord {
    /// Whether it is a worker, and not a node.
    #[must_use]
    pub const fn is_worker(&self) -> bool {
        self.host.is_some()
    }

    /// R105: the version of its function that this worker runs for a call. Empty stands for no version.
    ///
    /// A call that names none continues on the one that it began with, and otherwise gets the newest.
    pub(crate) fn version_for(&self, call: &JobRecord) -> Option<&str> {
        let offered = self.versions_for(&call.demand)?;
        let extras = call.extras.as_deref();
        // Older releases have recorded no version. A retry is a new call, although it has steps.
        let has_begun = call.retry_of.is_none() && extras.is_some_and(|extras| extras.list.is_some());
        let begun = extras.and_then(|extras| extras.function_version.as_deref()).or(has_begun.then_some(""));
        let wanted = call.demand.version().or(begun);
        let mut versions = Function::versions_in(offered);
        let exact = Function::versions_in(offered).find(|version| Some(*version) == wanted);
        // Code without a version is older than any with one.
        exact.or_else(|| if wanted == Some("") { versions.next() } else { versions.next_back() })
    }

    /// Its label for the function that such a job calls.
    pub(crate) fn versions_for(&self, demand: &Demand) -> Option<&str> {
        self.labels.get(&demand.call()?.label).map(String::as_str)
    }
}

/// Whether these descriptions include several versions of one function.
pub(crate) fn describes_several_versions(functions: &[FunctionDescription]) -> bool {
    functions.iter().map(|function| &function.name).collect::<BTreeSet<_>>().len() < functions.len()
}

/// Whether a worker with these labels offers several versions of one function.
pub(crate) fn offers_several_versions(labels: &BTreeMap<String, String>) -> bool {
    labels.iter().any(|(label, versions)| names_function(label) && versions.contains(Function::VERSIONS_SEPARATOR))
}

impl Ledger {
    /// The version that the worker of a running call must be told, because it offers several.
    #[must_use]
    pub fn version_to_run(&self, call: &JobRecord) -> Option<String> {
        let worker = &self.hot.nodes.by_id(call.state.placed()?.node)?.record;
        worker.versions_for(&call.demand).filter(|versions| versions.contains(Function::VERSIONS_SEPARATOR))?;
        worker.version_for(call).filter(|version| !version.is_empty()).map(str::to_owned)
    }

    /// Whether this attempt of a call runs on a worker of this principal.
    #[must_use]
    pub fn runs_attempt(&self, principal: &Principal, attempt: crate::step::Requester) -> bool {
        let placed = self.running(attempt.job).and_then(|job| job.state.placed().map(|it| (it.fence, it.node)));
        let worker = placed.filter(|(fence, _)| *fence == attempt.fence).and_then(|(_, id)| self.hot.nodes.by_id(id));
        worker.is_some_and(|worker| worker.record.key.owner() == NodeKey(principal.0).owner())
    }

    /// At most `max` expired tokens that can be removed. One whose workers are still registered stays for a while, so that they can
    /// report their calls.
    #[must_use]
    pub fn tokens_to_expire(&self, now: Millis, max: usize) -> Vec<TokenId> {
        let tokens = self.trust().tokens();
        let is_finishing = |id: &TokenId| {
            let key = NodeKey(id.0);
            tokens.find(*id).is_some_and(|token| token.may_finish(now))
                && self.workers().any(|worker| worker.record().key.owner() == key.owner())
        };
        tokens.overdue(now, usize::MAX).into_iter().filter(|id| !is_finishing(id)).take(max).collect()
    }
}

impl Token {
    /// Whether it has expired so recently that its workers may still finish their calls.
    #[must_use]
    pub fn may_finish(&self, now: Millis) -> bool {
        let is_recent = |until: Millis| until <= now && now.since(until).0 < WORKER_FINISH_MS_MAX;
        matches!(self.role, TokenRole::Worker | TokenRole::Admin) && self.until.is_some_and(is_recent)
    }
}

impl Demand {
    /// The name of the function that such a job calls.
    #[must_use]
    pub fn function(&self) -> Option<&str> {
        self.call().and_then(|call| call.label.strip_prefix(FUNCTION_LABEL_PREFIX))
    }

    /// The version of the function that such a job calls, if it takes only one.
    #[must_use]
    pub fn version(&self) -> Option<&str> {
        if let LabelRule::Equals(version) = &self.call()?.rule { Some(version) } else { None }
    }

    /// Whether such a job calls a function.
    #[must_use]
    pub fn calls_function(&self) -> bool {
        self.call().is_some()
    }

    /// Whether such a job is a request to a model. Only the workers inside of nodes take these, for all teams.
    #[must_use]
    pub fn is_model_request(&self) -> bool {
        self.function() == Some(quorla_api::MODEL_FUNCTION)
    }

    /// Whether a worker with these labels offers the function, in any version. True if the demand calls no function.
    pub(crate) fn is_offered(&self, labels: &BTreeMap<String, String>) -> bool {
        self.call().is_none_or(|call| labels.contains_key(&call.label))
    }

    fn call(&self) -> Option<&Constraint> {
        self.constraints.iter().find(|constraint| names_function(&constraint.label))
    }
}

impl JobSpec {
    /// A call has one constraint for its function, which requires any version or a given one. Its command is only the
    /// function's name.
    pub(crate) fn check_function(&self) -> Result<(), SpecFault> {
        let Some(function) = self.demand.function() else { return Ok(()) };
        let calls = self.demand.constraints.iter().filter(|constraint| names_function(&constraint.label));
        let tests: Vec<&LabelRule> = calls.map(|call| &call.rule).collect();
        let is_call = matches!(tests.as_slice(), [LabelRule::Exists | LabelRule::Equals(_)])
            && self.program.command == [function];
        if is_call { Ok(()) } else { Err(SpecFault::FunctionIsInvalid(function.to_owned())) }
    }
}

/// Checks the labels of a worker. Of the reserved labels, it may have only those of its functions.
pub(crate) fn check_labels(labels: &BTreeMap<String, String>) -> Result<(), SpecFault> {
    let functions = labels.keys().filter(|label| names_function(label)).count();
    if functions > FUNCTIONS_MAX {
        return Err(SpecFault::Invalid(format!("it offers {functions} functions, and the limit is {FUNCTIONS_MAX}")));
    }
    let own = labels.len() - functions - usize::from(labels.contains_key(READS_FILES));
    check::within(Limit::Labels, to_u64(own))?;
    check::each_label(labels)?;
    let mut reserved = labels.keys().filter(|label| label.starts_with(RESERVED_LABEL_PREFIX));
    let foreign = reserved.find(|label| !names_function(label));
    foreign.map_or(Ok(()), |label| Err(SpecFault::LabelIsReserved(label.clone())))
}

/// Checks that each hash is short, and belongs to a function that is offered.
pub(crate) fn check_sources(registration: &RegisterNode) -> Result<(), SpecFault> {
    for (name, source) in registration.sources.iter().flatten() {
        if !registration.labels.contains_key(&format!("{FUNCTION_LABEL_PREFIX}{name}")) {
            return Err(SpecFault::Invalid(format!("its `sources` name {name:?}, which it does not offer")));
        }
        if source.len() > FUNCTION_BYTES_MAX {
            return Err(SpecFault::Invalid(format!("the source of {name} has more than {FUNCTION_BYTES_MAX} bytes")));
        }
    }
    Ok(())
}

fn names_function(label: &str) -> bool {
    label.starts_with(FUNCTION_LABEL_PREFIX)
}
