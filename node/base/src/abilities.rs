//! The limits that a node can enforce on jobs, as labels that it registers, and the constraints by which a job finds
//! such a node.
//!
//! So a job whose limit some nodes can't enforce waits for one that can, and `explain` names the label that is missing.

use std::collections::BTreeMap;

use quorla_api::{
    JobRequest,
    limits::{self, IMAGES_LABEL, ONE_TEAM_LABEL, SANDBOX_LABEL, TEAMS_LABEL},
};
use quorla_ledger::spec::{Constraint, LabelRule};
use quorla_processes::{agent::Abilities, cgroup::Controller, separation::Separation, users::Users};

/// Labels with this prefix are set by the node itself.
pub(crate) use quorla_ledger::limits::RESERVED_LABEL_PREFIX as PREFIX;
/// The most labels for limits and users. A configuration must leave room for them.
pub(crate) const LABELS_MAX: usize = 5;

const RUN_AS: &str = "quorla.run-as";
/// Permission to switch users does not include root, so that has its own label.
const RUN_AS_ROOT: &str = "quorla.run-as-root";

/// Adds the labels of a node with these abilities to those of its configuration.
pub fn with_labels(mut configured: BTreeMap<String, String>, abilities: &Abilities) -> BTreeMap<String, String> {
    configured.extend(labels(abilities));
    for (label, value) in separation_labels(abilities.separation()) {
        // The configured labels may leave no room.
        if configured.len() < limits::LABELS_MAX {
            configured.insert(label.to_owned(), value.to_owned());
        } else {
            tracing::warn!(label, "node.labels leaves no room for this label, so jobs that need it don't run here");
        }
    }
    configured
}

/// R77, R78: how it keeps teams apart, and which sandboxes it makes.
fn separation_labels(separation: &Separation) -> impl Iterator<Item = (&'static str, &'static str)> + use<> {
    let sandboxes = separation.sandboxes().ok();
    let teams = separation.team_uids().ok().map(|_| "users").or(sandboxes.map(|_| "sandboxes"));
    let images = sandboxes.filter(|sandboxes| sandboxes.why_no_images().is_none()).map(|_| std::env::consts::ARCH);
    let teams = match separation.why_one_team() {
        None => (TEAMS_LABEL, teams),
        Some(_) => (ONE_TEAM_LABEL, sandboxes.map(|_| "default")),
    };
    let all = [teams, (SANDBOX_LABEL, sandboxes.map(|_| "bubblewrap")), (IMAGES_LABEL, images)];
    all.into_iter().filter_map(|(label, value)| Some((label, value?)))
}

fn labels(abilities: &Abilities) -> BTreeMap<String, String> {
    let limits = [Controller::Cpu, Controller::Memory, Controller::Processes].into_iter().filter_map(|controller| {
        let version = abilities.limits(controller)?;
        Some((limit(controller).to_owned(), format!("cgroup-{}", version.as_str())))
    });
    let whom = match abilities.users() {
        Users::AnyButRoot => "any",
        Users::Listed(_) => "listed",
    };
    let users = abilities.changes_users().then(|| (RUN_AS.to_owned(), whom.to_owned()));
    let root = abilities.changes_to_root().then(|| (RUN_AS_ROOT.to_owned(), "allowed".to_owned()));
    limits.chain(users).chain(root).collect()
}

/// The labels that a job needs on its node. Every node can enforce the other limits.
pub fn needed(job: &JobRequest) -> impl Iterator<Item = Constraint> + use<> {
    let limits = &job.limits;
    let labels = [
        limits.cpu_milli.map(|_| limit(Controller::Cpu)),
        limits.memory_bytes.map(|_| limit(Controller::Memory)),
        limits.processes.map(|_| limit(Controller::Processes)),
        job.run_as.as_ref().map(|_| if job.runs_as_root() { RUN_AS_ROOT } else { RUN_AS }),
        job.is_sandboxed().then_some(if job.image.is_some() { IMAGES_LABEL } else { SANDBOX_LABEL }),
    ];
    let constraint = |label: &str| Constraint { label: label.to_owned(), rule: LabelRule::Exists };
    labels.into_iter().flatten().map(constraint)
}

const fn limit(controller: Controller) -> &'static str {
    match controller {
        Controller::Cpu => "quorla.limits.cpu",
        Controller::Memory => "quorla.limits.memory",
        Controller::Processes => "quorla.limits.processes",
    }
}

#[cfg(test)]
mod tests {
    use quorla_api::{Limits, Network};

    use super::*;

    fn job(limits: Limits, run_as: Option<&str>) -> JobRequest {
        JobRequest { limits, run_as: run_as.map(Into::into), ..JobRequest::new(["true"]) }
    }

    #[test]
    fn a_sandbox_and_an_image_need_a_node_that_has_made_one() {
        let plain = || JobRequest::new(["true"]);
        let jobs = [plain().sandbox(), plain().network(Network::None), plain().image("python".parse().unwrap())];
        let labels = jobs.map(|job| needed(&job).map(|constraint| constraint.label).collect::<String>());
        assert_eq!(labels, [SANDBOX_LABEL, SANDBOX_LABEL, IMAGES_LABEL]);
    }

    #[test]
    fn only_limits_of_all_processes_and_users_need_an_able_node() {
        let each = Limits { open_files: Some(9), file_bytes: Some(9), core_bytes: Some(9), ..Limits::default() };
        assert_eq!(needed(&job(each, None)).count(), 0);
        let all = Limits { cpu_milli: Some(9), memory_bytes: Some(9), processes: Some(9), ..each };
        let labels: Vec<String> = needed(&job(all, Some("web"))).map(|constraint| constraint.label).collect();
        assert_eq!(labels, ["quorla.limits.cpu", "quorla.limits.memory", "quorla.limits.processes", "quorla.run-as"]);
        assert!(labels.len() < LABELS_MAX && labels.iter().all(|label| label.starts_with(PREFIX)));
    }

    #[test]
    fn who_demands_root_needs_a_node_that_allows_it() {
        for (user, label) in [
            ("root", RUN_AS_ROOT),
            ("0:0", RUN_AS_ROOT),
            ("00:1000", RUN_AS_ROOT),
            ("1000:0", RUN_AS),
            ("toor", RUN_AS),
            ("4294967295:0", RUN_AS),
        ] {
            let needed: Vec<Constraint> = needed(&job(Limits::default(), Some(user))).collect();
            assert_eq!(needed, [Constraint { label: label.to_owned(), rule: LabelRule::Exists }], "{user}");
        }
    }
}
