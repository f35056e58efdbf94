//! The result of one check, and what to do about it.

use serde::Serialize;

/// Maximum number of nodes that one check names.
const NODES_NAMED_MAX: usize = 10;

/// How serious a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// Nothing to do.
    Ok,
    /// It works, but worse than it could, or not for long.
    Warning,
    /// Something does not work, or is about to stop.
    Problem,
}

impl State {
    pub(super) const fn as_str(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Warning => "warning",
            Self::Problem => "PROBLEM",
        }
    }
}

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The name of the check.
    pub check: &'static str,
    /// How serious it is.
    pub state: State,
    /// What the check has found.
    pub found: String,
    /// What to do; `None` if all is well.
    pub remedy: Option<String>,
}

/// Limits the per-node findings of one check: keeps the most serious ones, and adds one finding that counts the rest.
pub(super) fn of_few(findings: impl Iterator<Item = Finding>) -> Vec<Finding> {
    let mut findings: Vec<Finding> = findings.collect();
    if findings.len() > NODES_NAMED_MAX + 1 {
        findings.sort_by_key(|finding| std::cmp::Reverse(finding.state));
        let found = format!("{} more nodes; see quorla node list", findings.len() - NODES_NAMED_MAX);
        findings.truncate(NODES_NAMED_MAX + 1);
        findings[NODES_NAMED_MAX].found = found;
    }
    findings
}

impl Finding {
    /// A check that has passed.
    pub fn ok(check: &'static str, found: impl Into<String>) -> Self {
        Self { check, state: State::Ok, found: found.into(), remedy: None }
    }

    /// A finding of [`State::Warning`].
    pub fn warning(check: &'static str, found: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { state: State::Warning, remedy: Some(remedy.into()), ..Self::ok(check, found) }
    }

    /// A finding of [`State::Problem`].
    pub fn problem(check: &'static str, found: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { state: State::Problem, remedy: Some(remedy.into()), ..Self::ok(check, found) }
    }
}
