//! Functions as the ledger knows them: labels of workers that offer them, and a constraint of jobs that call them.
//!
//! This module translates in both directions, and checks what a worker may offer. The ledger decides where a call runs.

use std::collections::BTreeMap;

use quorla_api::{
    ErrorBody, ErrorCode, Function,
    limits::{FUNCTION_VERSIONS_KEPT, FUNCTIONS_MAX, LABEL_VALUE_BYTES_MAX, LABELS_MAX},
};
use quorla_ledger::{
    limits::{FUNCTION_LABEL_PREFIX, RESERVED_LABEL_PREFIX},
    spec::{Constraint, Demand, LabelRule, input::READS_FILES},
    trial::RUNS_TRIALS,
};

use crate::{refuse::bounded, result::ApiResult};

type Labels = BTreeMap<String, String>;

/// The constraint of a call that only a worker that reads files can run.
pub(crate) fn reads_files(job: &quorla_api::JobRequest) -> Option<Constraint> {
    let has_files = job.large_input.is_some() || !job.files.is_empty() || !job.input_sets.is_empty();
    let needs = job.function.is_some() && has_files;
    needs.then(|| Constraint { label: READS_FILES.to_owned(), rule: LabelRule::Exists })
}

/// Adds the label that such calls need.
pub(crate) fn note_reads_files(labels: &mut Labels) {
    labels.insert(READS_FILES.to_owned(), String::new());
}

/// The constraint of a job that calls this function.
pub(crate) fn constraint(function: &Function) -> Constraint {
    let rule = function.version.clone().map_or(LabelRule::Exists, LabelRule::Equals);
    Constraint { label: format!("{FUNCTION_LABEL_PREFIX}{}", function.name), rule }
}

/// The function that a job with this demand calls.
pub(crate) fn called(demand: &Demand) -> Option<Function> {
    demand.constraints.iter().find_map(|constraint| {
        let name = constraint.label.strip_prefix(FUNCTION_LABEL_PREFIX)?.to_owned();
        let version = match &constraint.rule {
            LabelRule::Equals(version) => Some(version.clone()),
            _ => None,
        };
        Some(Function { name, version })
    })
}

/// What a worker registers: its functions and its own labels, within their bounds.
pub(crate) fn registered(attempt: &str, functions: Vec<Function>, own: Labels) -> ApiResult<Labels> {
    bounded(attempt, &[("number of functions", functions.len(), FUNCTIONS_MAX)])
        .map_err(|error| error.hint("Let another worker offer the others."))?;
    bounded(attempt, &[("number of labels", own.len(), LABELS_MAX)]).map_err(|error| error.hint("Use fewer."))?;
    let invalid = |why: String| ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempt}: {why}"));
    if functions.is_empty() {
        return Err(invalid("it offers no function".to_owned()).hint("Name at least one."));
    }
    if let Some(label) = own.keys().find(|label| label.starts_with(RESERVED_LABEL_PREFIX)) {
        return Err(invalid(format!("the label {label:?} is reserved for Quorla")).hint("Use another name."));
    }
    let mut labels = own;
    for function in functions {
        if let Some(fault) = function.fault() {
            return Err(invalid(fault).hint("Give it another name."));
        }
        let Function { name, version } = function;
        let version = version.unwrap_or_default();
        let label = format!("{FUNCTION_LABEL_PREFIX}{name}");
        let Some(versions) = labels.get_mut(&label) else {
            labels.insert(label, version);
            continue;
        };
        if Function::versions_in(versions).any(|offered| offered == version) {
            return Err(invalid(format!("it offers {name} twice")).hint("Give each a version of its own."));
        }
        versions.push(Function::VERSIONS_SEPARATOR);
        versions.push_str(&version);
        let count = Function::versions_in(versions).count();
        let sizes = [
            ("number of versions of one function", count, FUNCTION_VERSIONS_KEPT),
            ("length of all versions of one function", versions.len(), LABEL_VALUE_BYTES_MAX),
        ];
        bounded(attempt, &sizes).map_err(|error| error.hint(format!("Offer fewer or shorter versions of {name}.")))?;
    }
    Ok(labels)
}

/// What a worker with these labels offers, and the labels that are its own.
pub(crate) fn offered(labels: Labels) -> (Vec<Function>, Labels) {
    let (functions, own): (Labels, Labels) = labels
        .into_iter()
        .filter(|(label, _)| label != READS_FILES && label != RUNS_TRIALS)
        .partition(|(label, _)| label.starts_with(FUNCTION_LABEL_PREFIX));
    let functions = functions.iter().flat_map(|(label, versions)| {
        Function::versions_in(versions).map(|version| Function {
            name: label[FUNCTION_LABEL_PREFIX.len()..].to_owned(),
            version: (!version.is_empty()).then(|| version.to_owned()),
        })
    });
    (functions.collect(), own)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn function(name: &str, version: Option<&str>) -> Function {
        Function { name: name.to_owned(), version: version.map(str::to_owned) }
    }

    #[test]
    fn a_worker_takes_the_calls_of_what_it_offers() {
        let offers = vec![function("resize", Some("12")), function("resize", Some("2")), function("scan", None)];
        let own = Labels::from([("gpu".to_owned(), "a100".to_owned())]);
        let labels = registered("open a worker", offers.clone(), own.clone()).unwrap();
        for (wanted, is_met) in [
            (function("resize", None), true),
            (function("resize", Some("2")), true),
            (function("resize", Some("12")), true),
            (function("resize", Some("1")), false),
            (function("scan", Some("1")), false),
            (function("rotate", None), false),
        ] {
            let demand = Demand { constraints: vec![constraint(&wanted)], ..Demand::default() };
            assert_eq!(demand.unmet(&labels).is_none(), is_met, "{wanted:?}");
            assert_eq!(called(&demand), Some(wanted));
        }
        assert_eq!(offered(labels), (offers, own));
        assert_eq!(called(&Demand::default()), None);
    }

    #[test]
    fn a_call_with_files_in_its_input_needs_a_worker_that_reads_them() {
        let mut call = quorla_api::JobRequest::call("scan", &()).unwrap();
        assert_eq!(reads_files(&call), None);
        call.input_sets.push("7".repeat(64).parse().unwrap());
        assert!(reads_files(&call).is_some());
    }

    #[test]
    fn what_no_worker_may_offer_is_refused_by_name() {
        let many = |count: usize| (0..count).map(|n| function(&format!("f{n}"), None)).collect::<Vec<_>>();
        let own = |label: &str| Labels::from([(label.to_owned(), String::new())]);
        for (functions, labels, why) in [
            (many(0), Labels::new(), "no function"),
            (many(FUNCTIONS_MAX + 1), Labels::new(), "number of functions"),
            (many(1), own("quorla.limits.cpu"), "reserved for Quorla"),
            (vec![function("a b", None)], Labels::new(), "\"a b\""),
            (vec![function("a", Some(""))], Labels::new(), "version"),
            (vec![function("a", Some("1")), function("a", Some("1"))], Labels::new(), "twice"),
            (vec![function("a", None), function("a", None)], Labels::new(), "twice"),
            ((0..11).map(|n| function("a", Some(&n.to_string()))).collect(), Labels::new(), "number of versions"),
        ] {
            let refused = registered("open a worker", functions, labels).unwrap_err();
            assert!(refused.message.contains(why), "{refused:?}");
        }
    }
}
