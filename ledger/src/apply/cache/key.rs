//! What makes two jobs equal (R72). A change of these digests makes all entries useless, and needs a new version of commands.

use quorla_api::{Function, ImageRef, Limits, json::canonical_by_content, limits::FUNCTION_LABEL_PREFIX};

use crate::{
    apply::transaction::Transaction,
    cache::CacheKey,
    codec,
    files::{FilesDigest, FilesRef},
    ids::{JobId, NodeId, TeamId},
    ledger::Records,
    record::NodeRecord,
    secret::SecretRecord,
    spec::{Demand, JobSpec},
    tables,
    version::{CACHE_KEYS_COMPLETE, CACHE_KEYS_WHOLE},
};

const CONTEXT: &str = "quorla cache key v1";
/// Sets the keys since [`CACHE_KEYS_WHOLE`] apart from the earlier ones, whose results may be stale.
const CONTEXT_WHOLE: &str = "with trigger and code";

/// Which code a job runs.
#[derive(Clone, Debug, serde::Serialize)]
pub(super) enum Code {
    /// A command. The request identifies it fully.
    Command,
    Version(String),
    Source(String),
}

impl CacheKey {
    pub(super) fn of(parts: &impl serde::Serialize) -> Self {
        Self(blake3::derive_key(CONTEXT, &codec::encode(parts)))
    }

    /// The key of the entry for this request. A task has an item.
    pub(super) fn entry(self, item: Option<&str>, code: &Code) -> Self {
        Self::of(&(self, item, code))
    }
}

impl<R: Records> Transaction<'_, R> {
    /// The digest of what a job would do if it ran now. It leaves out how the job is run: its name, queue, resources
    /// and times.
    pub(crate) fn request_key(&self, spec: JobSpec) -> CacheKey {
        self.request_key_in(self.command_version(), spec)
    }

    /// The same for a command of this version, which may be the ledger's first.
    pub(crate) fn request_key_in(&self, version: u8, spec: JobSpec) -> CacheKey {
        let JobSpec { mut program, demand, secrets, mut origin, output_tail_bytes, .. } = spec;
        program.options.limits = Limits::default();
        if let Some(ImageRef::Pinned { name, .. }) = program.options.image.as_deref_mut() {
            *name = None;
        }
        let mut unfinished = Vec::new();
        for files in &mut program.options.files {
            let FilesRef::SavedBy(job) = files.set else { continue };
            if let Some(saved) = self.only_set_of(job, demand.team) {
                files.set = saved.into();
            }
            // The files of a live array grow with each task that succeeds.
            let array = self.hot().arrays.find(job).filter(|_| version >= CACHE_KEYS_COMPLETE);
            unfinished.extend(array.map(|array| array.progress.counts.succeeded));
        }
        // Which steps have saved its files matters only if one of them has removed some.
        let files_from = &mut program.options.files_from;
        if files_from.iter().all(|from| from.removed.is_empty()) {
            files_from.clear();
        }
        files_from.iter_mut().for_each(|from| from.step.clear());
        if demand.calls_function()
            && let Some(input) = canonical_by_content(program.stdin.as_bytes())
        {
            program.stdin = input.into_bytes().into();
            // The input names them, or their content.
            program.options.input_sets.clear();
        }
        if let Some(origin) = &mut origin {
            origin.definition.clear();
            (origin.version, origin.run, origin.event_number) = (0, None, None);
            // R160: what a job is told of its trigger is in its key.
            if program.options.ignore_trigger || version < CACHE_KEYS_WHOLE {
                origin.forget_trigger();
            }
        }
        // A secret that is removed and set again begins with version 1, but at another time.
        let version_of =
            |name: &str| self.read::<SecretRecord>(&tables::secret(demand.team, name)).map(|it| (it.version, it.at));
        let secrets: Vec<_> = secrets.iter().map(|(variable, name)| (variable, name, version_of(name))).collect();
        let key = CacheKey::of(&(program, demand.constraints, secrets, origin, output_tail_bytes));
        let key = if unfinished.is_empty() { key } else { CacheKey::of(&(key, unfinished)) };
        let key = if version < CACHE_KEYS_WHOLE { key } else { CacheKey::of(&(key, CONTEXT_WHOLE)) };
        if demand.team.is_default() { key } else { CacheKey::of(&(demand.team, key)) }
    }

    /// R160: whether such a job runs code that its key can't cover.
    pub(super) fn has_code_on_node(&self, spec: &JobSpec) -> bool {
        !self.replays_before(CACHE_KEYS_WHOLE) && spec.program.has_code_on_node()
    }

    /// The set that an ended job has saved, unless its result has further files.
    fn only_set_of(&self, job: JobId, team: TeamId) -> Option<FilesDigest> {
        let record = self.ended_job(job).filter(|record| record.team() == team)?;
        let saved = record.attempts.last()?.saved()?;
        saved
            .files
            .filter(|set| self.replays_before(CACHE_KEYS_COMPLETE) || saved.file_sets().all(|other| other == *set))
    }

    /// The code that such a job would run now; `None` if that is not known.
    pub(super) fn code_wanted(&self, demand: &Demand) -> Option<Code> {
        let Some(function) = demand.function() else { return Some(Code::Command) };
        if let Some(version) = demand.version() {
            return Some(Code::Version(version.to_owned()));
        }
        // Workers without descriptions may have newer code than the last description, so the code that workers offer
        // takes precedence.
        let label = format!("{FUNCTION_LABEL_PREFIX}{function}");
        let workers = self.hot().nodes.iter().map(|node| &node.record);
        let offering =
            workers.filter(|worker| worker.up && worker.team == demand.team && worker.labels.contains_key(&label));
        if let Some(newest) = offering.max_by_key(|worker| worker.epoch) {
            let version = Function::versions_in(newest.versions_for(demand)?).next_back()?;
            return self.code_of(newest, function, version);
        }
        let described = self.hot().functions.called(demand)?;
        described.version.clone().map(Code::Version).or_else(|| described.source.clone().map(Code::Source))
    }

    /// The code that an attempt on this node or worker has run; `None` if that is not known.
    pub(super) fn code_run(&self, job: &crate::record::JobRecord, place: NodeId) -> Option<Code> {
        let Some(function) = job.demand.function() else { return Some(Code::Command) };
        let worker = &self.hot().nodes.by_id(place)?.record;
        self.code_of(worker, function, worker.version_for(job)?)
    }

    fn code_of(&self, worker: &NodeRecord, function: &str, version: &str) -> Option<Code> {
        if !version.is_empty() {
            return Some(Code::Version(version.to_owned()));
        }
        if let Some(sources) = &worker.sources {
            return sources.get(function).cloned().map(Code::Source);
        }
        // It has described its functions before it registered. So a later description is that of another worker's code.
        let described =
            self.hot().functions.versions(worker.team, function).iter().find(|known| known.version.is_none())?;
        described.source.clone().filter(|_| described.at <= worker.registered_at).map(Code::Source)
    }
}
