//! A result is not kept if a step of its job has read something that can change, and that the job's key does not cover (R72).
//!
//! The key is made before the job runs, when its steps are not known yet.

use std::collections::BTreeSet;

use crate::{
    apply::transaction::Transaction,
    cache::{CacheUse, Unkept},
    command::{RequestStep, StepKind},
    defect::Defect,
    files::FilesRef,
    ids::JobId,
    ledger::Records,
    limits::FUNCTION_LABEL_PREFIX,
    record::JobExtras,
    spec::JobSpec,
    step::StepList,
    tables,
    version::{CACHE_KEYS_COMPLETE, CACHE_KEYS_WHOLE},
};

/// What a step reads beside the bytes of its request.
#[derive(Default)]
pub(crate) struct StepInputs {
    secrets: BTreeSet<String>,
    /// Whether it reads a set or an image by its name, or the state of a key.
    has_others: bool,
    has_code_on_node: bool,
    /// The function that it calls, unless it names a version.
    function: Option<String>,
}

impl RequestStep {
    /// Inherited sets and images are digests already. What a clean-up reads does not change the result of its job.
    pub(crate) fn inputs(&self) -> StepInputs {
        let Self { spec, terms, question, .. } = self;
        if terms.as_ref().is_some_and(|terms| matches!(terms.kind, StepKind::AtEnd | StepKind::AtFailure)) {
            return StepInputs::default();
        }
        let has_name = spec.program.options.sets().any(|set| matches!(set, FilesRef::Name { .. }));
        let has_state =
            (spec.key.is_some() && spec.demand.calls_function()) || spec.program.options.workspace.is_some();
        let is_local = terms.as_ref().is_some_and(|terms| matches!(terms.kind, StepKind::Local(_)));
        let runs_code = question.is_none() && !is_local && !spec.demand.is_model_request();
        let function = spec.demand.function().filter(|_| runs_code && spec.demand.version().is_none());
        StepInputs {
            secrets: spec.secrets.values().cloned().collect(),
            has_others: has_name || has_state,
            has_code_on_node: runs_code && spec.program.has_code_on_node(),
            function: function.map(str::to_owned),
        }
    }
}

impl<R: Records> Transaction<'_, R> {
    /// Marks the cached jobs above a new step whose keys don't cover its inputs.
    pub(crate) fn note_step_inputs(&mut self, requester: JobId, inputs: &StepInputs) {
        let is_checked = !self.replays_before(CACHE_KEYS_COMPLETE) && !self.hot().defect.is(Defect::StepInputsIgnored);
        let has_other_code = self.has_other_code(requester, inputs);
        let reads_more = has_other_code || inputs.has_others || !inputs.secrets.is_empty();
        let mut next = (is_checked && reads_more).then_some(requester);
        while let Some(mut record) = next.and_then(|job| self.live_job(job)) {
            next = record.step_of().map(|of| of.job);
            let id = record.id;
            let Some(cache) = record.cache_mut().filter(|cache| cache.unkept.is_none()) else { continue };
            if inputs.has_others || !inputs.secrets.is_subset(&self.spec(id).secrets.into_values().collect()) {
                cache.unkept = Some(Unkept::StepInputsUnknown);
                self.save_job(record);
            } else if has_other_code {
                cache.unkept = Some(Unkept::StepCodeUnknown);
                self.save_job(record);
            }
        }
    }

    /// R160: the hash of a worker's code covers all functions that it offers, and no others.
    fn has_other_code(&self, requester: JobId, inputs: &StepInputs) -> bool {
        let is_foreign = |function: &String| {
            let label = format!("{FUNCTION_LABEL_PREFIX}{function}");
            self.place_of_call(requester).is_none_or(|worker| !worker.labels.contains_key(&label))
        };
        !self.replays_before(CACHE_KEYS_WHOLE)
            && (inputs.has_code_on_node || inputs.function.as_ref().is_some_and(is_foreign))
    }

    /// The cache settings of a new job. A retry does not request the steps again that it takes over, so it also takes over what is
    /// known of them. They may have read an earlier version of one of its own secrets.
    pub(crate) fn cache_of_new_job(
        &self,
        spec: &JobSpec,
        extras: Option<&JobExtras>,
        is_retry: bool,
    ) -> Option<CacheUse> {
        let mut cache = spec.cache_use(is_retry)?;
        let list = extras.and_then(|extras| extras.list).filter(|_| !self.replays_before(CACHE_KEYS_COMPLETE));
        if let Some(list) = list.and_then(|list| self.read::<StepList>(&tables::step_list(list))) {
            let former = self.ended_job(list.holder).and_then(|former| former.cache().copied());
            let is_covered = former.is_some_and(|former| {
                !matches!(former.unkept, Some(Unkept::StepInputsUnknown | Unkept::StepCodeUnknown))
            });
            cache.unkept = (!is_covered || !spec.secrets.is_empty()).then_some(Unkept::StepInputsUnknown);
        }
        Some(cache)
    }
}
