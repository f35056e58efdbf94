//! Unique jobs: a submit or a due time creates no job while an equal one is live (R172).

use crate::{
    apply::{
        request::{self, Digest},
        transaction::Transaction,
    },
    codec,
    ids::JobId,
    ledger::Records,
    record::JobExtras,
    reply::Refusal,
    spec::{JobSpec, check::SpecFault},
    version::CACHE_KEYS_WHOLE,
};

impl<R: Records> Transaction<'_, R> {
    /// The live job that takes the place of a new one. `spec` has the defaults of its function.
    pub(super) fn equal_job(&self, spec: &JobSpec) -> Option<JobId> {
        self.hot().unique.live(self.unique_digest(spec)?)
    }

    /// The extras of a new job, with its digest if it is unique. A continuation keeps the digest of its first job.
    pub(super) fn with_unique_digest(
        &self,
        spec: &mut JobSpec,
        mut extras: Option<Box<JobExtras>>,
    ) -> Option<Box<JobExtras>> {
        if spec.is_unique() && (spec.is_step_of_run() || extras.as_ref().is_some_and(|extras| extras.step_of.is_some()))
        {
            // That was the default of its function. A step may be held or cancelled by its job, so no caller may depend on it.
            spec.unique = None;
        }
        if let Some(digest) = self.unique_digest(spec) {
            let extras = extras.get_or_insert_default();
            extras.unique = extras.unique.or(Some(digest));
        }
        extras
    }

    fn unique_digest(&self, spec: &JobSpec) -> Option<Digest> {
        if !spec.is_unique() {
            return None;
        }
        let key = spec.key_or_workspace();
        let content = key.is_none().then(|| {
            // As it is stored, so that a retry equals a new submit. A job that its team may not run is refused later.
            let mut stored = spec.clone();
            self.follow_team_rules(&mut stored).ok();
            self.pin_files(&mut stored);
            // A scheduled run equals a call from anywhere else.
            let params = stored.origin.take().map(|origin| origin.params).unwrap_or_default();
            (self.request_key_in(CACHE_KEYS_WHOLE, stored), params)
        });
        let covered = (spec.team(), &spec.queue, &spec.name, spec.demand.function(), key, content);
        Some(request::digest("unique", &codec::encode(&covered)))
    }
}

/// Refuses `unique` for a job that must be created in any case, such as "a step".
pub(super) fn check_not_unique(what: &str, spec: &JobSpec) -> Result<(), Refusal> {
    if !spec.is_unique() {
        return Ok(());
    }
    let why = format!("{what} can't be unique; submit it as a job of its own");
    Err(Refusal::SpecIsInvalid(SpecFault::Invalid(why)))
}
