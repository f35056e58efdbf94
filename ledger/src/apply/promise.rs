//! Stores what the leader has measured of promises, and refuses the new jobs that a team has no share left for (R167).
//!
//! Only a command of version 5 stores a note, so older entries are applied as before.

use crate::{
    apply::transaction::Transaction,
    ids::TeamId,
    ledger::Records,
    promise::{Promise, Promises, RetentionLimit, RetentionShare},
    reply::Reply,
    spec::JobSpec,
    tables::{Key, Table},
    team::TeamRefusal,
};

/// A job or array that is about to be accepted.
#[derive(Clone, Copy)]
pub(super) struct NewWork<'a> {
    pub(super) team: TeamId,
    /// The definition that creates it.
    pub(super) definition: Option<&'a str>,
    pub(super) spec: &'a JobSpec,
    pub(super) is_array: bool,
}

/// The records as an entry has left them so far.
struct Current<'t, 'l, R>(&'t Transaction<'l, R>);

impl<R: Records> Records for Current<'_, '_, R> {
    fn read(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.0.read_bytes(key)
    }
}

impl<'a> NewWork<'a> {
    /// A single job.
    pub(super) fn job(team: TeamId, spec: &'a JobSpec) -> Self {
        Self { team, definition: spec.origin.as_ref().map(|origin| origin.definition.as_str()), spec, is_array: false }
    }
}

impl<R: Records> Transaction<'_, R> {
    pub(super) fn note_promises(&mut self, promises: Promises) -> Reply {
        let key = Key::from(Table::Promises.prefix());
        if promises == Promises::default() {
            self.delete(key);
        } else {
            self.put(key, &promises);
        }
        self.hot_mut().promises = promises;
        Reply::Recorded
    }

    /// Refuses work with a retention that would add to a share which its team has used up. Steps, continuations and instances
    /// are not checked, because they belong to work that was accepted.
    pub(super) fn check_promise(&self, work: NewWork<'_>) -> Result<(), TeamRefusal> {
        let NewWork { team, definition, spec, is_array } = work;
        let mut used_up = self.hot().promises.of(team).filter(|share| share.is_used_up()).peekable();
        if used_up.peek().is_none() {
            return Ok(());
        }
        let Some(promise) = Promise::of(&Current(self), team, definition, &spec.queue) else { return Ok(()) };
        let options = &spec.program.options;
        let adds_to = |share: &&RetentionShare| match share.limit {
            RetentionLimit::Jobs | RetentionLimit::JobsBytes => !is_array,
            RetentionLimit::Arrays | RetentionLimit::Tasks | RetentionLimit::ArraysBytes => is_array,
            // A function or a script does not say beforehand whether it leaves files. Its earlier jobs show that.
            RetentionLimit::FilesBytes | RetentionLimit::FileSets => {
                !options.save.is_empty()
                    || options.sets().next().is_some()
                    || share.retainers.contains(&promise.retainer)
            }
        };
        used_up.find(adds_to).map_or(Ok(()), |share| Err(TeamRefusal::RetentionShareIsUsed(Box::new(share.clone()))))
    }
}
