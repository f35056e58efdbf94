//! Makes the hot state from a database that was just opened. Meanwhile a second thread reads all of it: opening looks at
//! only a few blocks, and damage must be known before the state is used (R2).

use std::cell::OnceCell;
use std::ops::ControlFlow;
use std::sync::Arc;

use quorla_ledger::{Ledger, Records, Tables};
use rocksdb::{DB, Direction};

use super::last_keys::LastKeys;
use super::walk::{Span, walk};
use super::{Hot, StateDb, StateError, StateOptions};
use crate::keys::{self, GroupId};
use crate::log_store::read_all;

/// Tables that may be damaged. The ledger's traits return no errors, so the first one is kept; later reads find nothing.
struct Unchecked<'a> {
    rocks: &'a DB,
    group: GroupId,
    failed: OnceCell<rocksdb::Error>,
}

/// The hot state of a database that is not written meanwhile. Blocks.
pub(super) fn rebuild(options: &StateOptions, database: Arc<StateDb>) -> Result<Hot, StateError> {
    let applied = database.applied(options.group)?;
    let (ledger, last_keys) = std::thread::scope(|scope| {
        let checking = std::thread::Builder::new().spawn_scoped(scope, || check(database.rocks(), options.group));
        let checking = checking.map_err(StateError::io("check", database.path()))?;
        let ledger = match applied.log_id {
            Some(_) => read_ledger(options, &database),
            None => Ok(Ledger::founding(options.defect)),
        };
        let checked = checking.join().expect("reading does not panic");
        let last_keys = checked.map_err(StateError::rocks("open", database.path()))?;
        Ok::<_, StateError>((ledger?, last_keys))
    })?;
    Ok(Hot { ledger, last_keys, applied: applied.log_id, membership: applied.membership, database })
}

fn check(rocks: &DB, group: GroupId) -> Result<LastKeys, rocksdb::Error> {
    let mut last_keys = LastKeys::default();
    read_all(rocks, |key, _| keys::ledger(group, key).into_iter().for_each(|key| last_keys.note(key)))?;
    Ok(last_keys)
}

fn read_ledger(options: &StateOptions, database: &StateDb) -> Result<Ledger, StateError> {
    let path = database.path().to_path_buf();
    let tables = Unchecked { rocks: database.rocks(), group: options.group, failed: OnceCell::new() };
    // Before anything else of it is read: a newer state is not damaged, and must not be taken for that.
    let (found, known) = (Ledger::command_version_of(&tables).unwrap_or(0), options.defect.command_version());
    if found > known {
        return Err(StateError::NewerCommands { path, found, known });
    }
    let ledger = Ledger::rebuild_with(&tables, options.defect);
    match tables.failed.into_inner() {
        Some(error) => Err(StateError::rocks("open", &path)(error)),
        None => ledger.map_err(|error| StateError::Ledger { path, reason: error.to_string() }),
    }
}

impl Unchecked<'_> {
    fn unless_failed<T>(&self, read: impl FnOnce() -> Result<T, rocksdb::Error>) -> Option<T> {
        if self.failed.get().is_some() {
            return None;
        }
        read().map_err(|error| self.failed.set(error)).ok()
    }
}

impl Records for Unchecked<'_> {
    fn read(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.unless_failed(|| self.rocks.get(keys::state(self.group, key)))?
    }
}

impl Tables for Unchecked<'_> {
    fn scan(&self, prefix: &[u8], visit: &mut dyn FnMut(&[u8], &[u8])) {
        let Some(mut options) = Span::of(prefix).options(self.group) else { return };
        options.fill_cache(false);
        self.unless_failed(|| {
            walk(self.rocks.raw_iterator_opt(options), Direction::Forward, |key, value| {
                visit(key, value);
                ControlFlow::Continue(())
            })
        });
    }
}
