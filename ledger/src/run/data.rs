//! What steps pass to later steps, and how it becomes their tasks, input and files. Reads and writes no records.
//!
//! The run copies results and digests into its plan when a step ends. So retention may remove the step's job, and a retry of the
//! run still has its data.

use std::collections::BTreeSet;

use quorla_api::{
    FilesDigest, FilesFrom, FilesRef, JobFiles, Saved,
    limits::{ITEM_BYTES_MAX, SOURCE_TASKS_MAX, STDIN_BYTES_MAX, STEP_ITEMS_MAX},
    result_as_json, result_items,
};
use serde::{Deserialize, Serialize};

use super::{Flaw, PlannedStep, RunProgress, RunStepState, Skip, StepFault};
use crate::spec::{JobSpec, When};

/// The data that a step takes. Earlier steps are named by their positions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sources {
    /// The items of its tasks, if they are given as a list.
    pub items: Vec<String>,
    /// The step whose result has its items.
    pub tasks: Option<u32>,
    /// The step whose result is its input.
    pub input: Option<u32>,
    /// The steps in whose saved files it starts.
    pub files: Vec<u32>,
}

/// The data that an ended step has left for later ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepOutput {
    /// One for its job, or one for each task that succeeded, in their order.
    pub parts: Vec<Part>,
    /// Set if its results could not be kept. Its files are complete even so.
    pub results_are_lost: bool,
    /// Set if nothing could be kept.
    pub is_lost: bool,
    /// Whether masking has changed a result that a step takes.
    pub is_masked: bool,
}

/// The output of one job or task.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// The index of the task.
    pub index: u32,
    /// Its result, if a step takes that, and it is whole.
    #[serde(with = "serde_bytes")]
    pub result: Vec<u8>,
    /// Whether only the end of the result was recorded.
    pub is_cut: bool,
    /// Its file sets.
    pub saved: Saved,
}

/// Why a step gets no job, although its turn has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hindrance {
    Skip(Skip),
    Fault(StepFault),
}

pub(super) fn place(position: u32) -> usize {
    usize::try_from(position).expect("a plan is short")
}

impl Sources {
    /// The positions of all steps that it names.
    pub(crate) fn all(&self) -> impl Iterator<Item = u32> {
        self.tasks.iter().chain(&self.input).chain(&self.files).copied()
    }

    pub(crate) fn takes_result_of(&self, position: u32) -> bool {
        [self.tasks, self.input].contains(&Some(position))
    }
}

impl PlannedStep {
    /// The file sets in its output.
    pub(crate) fn output_sets(&self) -> impl Iterator<Item = FilesDigest> {
        self.output.iter().flat_map(|output| &output.parts).flat_map(|part| part.saved.sets())
    }

    /// The step at this position with the data of earlier ones filled in. Its items are then in its sources.
    pub(crate) fn filled(plan: &[Self], position: usize, run: &RunProgress) -> Result<Self, Hindrance> {
        let mut step = Self { output: None, ..plan[position].clone() };
        let Some(mut sources) = step.sources.take() else { return Ok(step) };
        let has_succeeded = |source: &u32| run.steps[place(*source)].state == RunStepState::Succeeded;
        let lacks_files = !sources.files.is_empty() && !sources.files.iter().any(has_succeeded);
        let lacks_data = lacks_files || !sources.input.iter().all(has_succeeded);
        // A step that cleans up, or reports a failure, runs with the data that is available.
        if !sources.tasks.iter().all(has_succeeded) || (step.when == When::Success && lacks_data) {
            return Err(Hindrance::Skip(Skip::NoData));
        }
        let fault = |source: u32| move |flaw| Hindrance::Fault(StepFault { source, flaw });
        if let (Some(source), Some(tasks)) = (sources.tasks, &mut step.tasks) {
            sources.items = plan[place(source)].items().map_err(fault(source))?;
            let last = sources.items.len().checked_sub(1).ok_or(Hindrance::Skip(Skip::NoTasks))?;
            tasks.last = u32::try_from(last).expect("the items were counted");
            let own = u32::try_from(position).expect("a plan is short");
            let is_source = plan.iter().flat_map(|later| &later.sources).any(|its| its.all().any(|from| from == own));
            if is_source && tasks.last >= SOURCE_TASKS_MAX {
                return Err(fault(source)(Flaw::TasksAreTooMany));
            }
        }
        if let Some(source) = sources.input {
            plan[place(source)].give_result(&mut step.spec).map_err(fault(source))?;
        }
        let mut given = Vec::new();
        for source in &sources.files {
            let from = plan[place(*source)].give_files(&mut step.spec).map_err(fault(*source))?;
            given.extend(from.map(|from| (*source, from)));
        }
        for (source, from) in &given {
            let ancestors = file_sources(plan, *source);
            let builds_on = given.iter().filter(|(other, _)| ancestors.contains(other)).map(|(_, other)| other.layer);
            step.spec.program.options.files_from.push(FilesFrom { builds_on: builds_on.collect(), ..from.clone() });
        }
        Ok(Self { sources: Some(sources), ..step })
    }

    /// The step whose result the one at this position takes, if masking has changed that result.
    pub(crate) fn masked_source(plan: &[Self], position: usize) -> Option<u32> {
        let sources = plan[position].sources.as_ref()?;
        let is_masked = |source: &u32| plan[place(*source)].output.as_ref().is_some_and(|output| output.is_masked);
        sources.tasks.into_iter().chain(sources.input).find(is_masked)
    }

    fn parts(&self) -> Result<&[Part], Flaw> {
        match &self.output {
            Some(output) if output.is_lost => Err(Flaw::IsTooLarge),
            Some(output) => Ok(&output.parts),
            None => Ok(&[]),
        }
    }

    /// The whole result of each part.
    fn results(&self) -> Result<Vec<&[u8]>, Flaw> {
        if self.output.as_ref().is_some_and(|output| output.results_are_lost) {
            return Err(Flaw::IsTooLarge);
        }
        let parts = self.parts()?;
        match parts.iter().any(|part| part.is_cut || part.saved.large_result.is_some()) {
            true => Err(Flaw::IsCut),
            false => Ok(parts.iter().map(|part| part.result.as_slice()).collect()),
        }
    }

    fn items(&self) -> Result<Vec<String>, Flaw> {
        let mut items = Vec::new();
        for result in self.results()? {
            items.extend(result_items(text(result)?, self.spec.demand.calls_function()).ok_or(Flaw::IsNoList)?);
        }
        if items.iter().any(|item| item.len() > ITEM_BYTES_MAX || item.contains('\0')) {
            return Err(Flaw::ItemIsUnfit);
        }
        if items.len() > STEP_ITEMS_MAX { Err(Flaw::TasksAreTooMany) } else { Ok(items) }
    }

    /// Commands pass bytes to each other. If either step is a function, the data is JSON, and the results of tasks form
    /// a list.
    fn give_result(&self, spec: &mut JobSpec) -> Result<(), Flaw> {
        let parts = self.parts()?;
        let sets: BTreeSet<FilesDigest> = parts.iter().flat_map(|part| sets_in_result(&self.spec, part)).collect();
        spec.set_input_sets(spec.program.options.input_sets.iter().copied().chain(sets).collect());
        if let ([part], None) = (parts, self.tasks)
            && let Some(large) = part.saved.large_result
        {
            spec.set_large_input(large);
            return Ok(());
        }
        let results = self.results()?;
        if !spec.demand.calls_function() && !self.spec.demand.calls_function() {
            spec.set_input(results.concat());
            return Ok(());
        }
        let values = results
            .into_iter()
            .map(|result| text(result).map(result_as_json))
            .collect::<Result<Vec<_>, _>>()?
            .join(",");
        spec.set_input(if self.tasks.is_some() { format!("[{values}]") } else { values }.into_bytes());
        Ok(())
    }

    /// Adds its files to a later step, and describes them if it has any.
    fn give_files(&self, spec: &mut JobSpec) -> Result<Option<FilesFrom>, Flaw> {
        let sets: BTreeSet<FilesDigest> = self.parts()?.iter().flat_map(|part| part.saved.file_sets()).collect();
        let set = match sets.first() {
            None => return Ok(None),
            Some(only) if sets.len() == 1 => FilesRef::Digest(*only),
            Some(_) if sets.len() * size_of::<FilesDigest>() > STDIN_BYTES_MAX => return Err(Flaw::IsTooLarge),
            Some(_) => FilesRef::Joined(sets.into_iter().collect()),
        };
        let layer = u32::try_from(spec.program.options.files.len()).expect("a job has few sets");
        spec.program.options.files.push(JobFiles::from(set));
        spec.need_files();
        let removed: BTreeSet<FilesDigest> = self.parts()?.iter().filter_map(|part| part.saved.removed).collect();
        Ok(Some(FilesFrom { step: self.name.clone(), layer, removed: Vec::from_iter(removed), builds_on: Vec::new() }))
    }
}

/// The steps from which this one takes files, directly or through others. Sources come earlier in the plan.
fn file_sources(plan: &[PlannedStep], position: u32) -> BTreeSet<u32> {
    let mut found = BTreeSet::from([position]);
    for step in (0..=position).rev() {
        if found.contains(&step) {
            found.extend(plan[place(step)].sources.iter().flat_map(|sources| &sources.files));
        }
    }
    found.remove(&position);
    found
}

/// The sets that a function's result refers to. They must be kept for the step that gets that result.
fn sets_in_result(spec: &JobSpec, part: &Part) -> Vec<FilesDigest> {
    let returned = part.saved.files.filter(|_| spec.demand.calls_function());
    returned.into_iter().chain(part.saved.result_sets.iter().copied()).collect()
}

fn text(result: &[u8]) -> Result<&str, Flaw> {
    std::str::from_utf8(result).map_err(|_| Flaw::IsNoText)
}
