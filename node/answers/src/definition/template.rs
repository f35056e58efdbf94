//! Converts a checked definition into the jobs that the ledger stores for it.

use quorla_api::{
    Definition, DefinitionKindRef, DefinitionStep, FilesDigest, JobRequest, PLACEHOLDER, limits::OUTPUT_TAIL_BYTES_MAX,
};
use quorla_ledger::{
    definition::Template,
    run::{PlannedStep, Sources},
    spec::JobSpec,
    version::SANDBOXES_UNTRUSTED,
};

use crate::convert;

/// `version` is that of the commands which the cluster uses.
pub(super) fn template(definition: &Definition, version: u8) -> Template {
    let mut job = definition.job.clone().name(&definition.name);
    match definition.kind() {
        DefinitionKindRef::Job(_) | DefinitionKindRef::Service(_) => {}
        // Every specification has a command. This one never runs, and is not shown.
        DefinitionKindRef::Pipeline(_) | DefinitionKindRef::Models(_) | DefinitionKindRef::Publisher(_) => {
            job.command = vec![definition.name.clone()]
        }
    }
    let plan = definition.steps.iter().zip(definition.awaited()).map(|(step, awaited)| PlannedStep {
        name: step.name.clone(),
        spec: spec_of(definition, step, version),
        tasks: step.indices(),
        awaited: awaited.into_iter().map(|position| 1_u128 << position).sum(),
        when: step.when,
        condition: step.condition.clone(),
        sources: Some(sources(definition, step)).filter(|sources| *sources != Sources::default()).map(Box::new),
        output: None,
    });
    Template { definition: definition.clone(), spec: convert::new_spec(job, version), plan: plan.collect() }
}

fn sources(definition: &Definition, step: &DefinitionStep) -> Sources {
    let position =
        |name: &String| (0..).zip(&definition.steps).find(|(_, other)| other.name == *name).map(|(at, _)| at);
    Sources {
        items: step.items.clone(),
        tasks: step.tasks_from.as_ref().and_then(position),
        input: step.input_from.as_ref().and_then(position),
        files: step.files_from.iter().filter_map(position).collect(),
    }
}

fn spec_of(definition: &Definition, step: &DefinitionStep, version: u8) -> JobSpec {
    let mut job: JobRequest = step.job.clone().name(format!("{}/{}", definition.name, step.name));
    let tested = definition.steps.iter().flat_map(|other| &other.condition).map(|condition| &condition.step);
    let taken = definition.steps.iter().flat_map(|other| other.input_from.iter().chain(&other.tasks_from));
    if tested.chain(taken).any(|name| *name == step.name) {
        job.output_tail_bytes = OUTPUT_TAIL_BYTES_MAX;
    }
    // Each call gets its index or item. It can't get the input of the run, because every `{}` in there would be replaced.
    if step.indices().is_some() && job.function.is_some() && job.stdin.is_empty() {
        job = job.stdin(format!("\"{PLACEHOLDER}\"").as_str());
    }
    convert::new_spec(job, version)
}

/// Whether a new version replaces the instances of the stored one. `pinned` are the digests of its sets.
pub(super) fn is_other_code(stored: &Template, new: &Template, pinned: &[FilesDigest]) -> bool {
    // The names in the stored job are replaced by digests, so it is built again for the comparison.
    let version = if stored.has_old_sandbox() { SANDBOXES_UNTRUSTED - 1 } else { SANDBOXES_UNTRUSTED };
    !template(&stored.definition, version).has_code_of(new) || stored.pinned_sets().ne(pinned.iter().copied())
}
