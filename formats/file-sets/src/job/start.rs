//! Joins the sets that a job starts with. Earlier steps of its run have saved some of them, and may have removed files (R104).

use std::collections::BTreeMap;
use std::sync::Arc;

use quorla_api::limits::SET_LIST_BYTES_MAX;
use quorla_api::{FilesFrom, REMOVED_PATH};

use super::{parents, some_of};
use crate::archive::write_content;
use crate::entry::{Entry, Kind, Source};
use crate::error::Error;
use crate::links::Links;
use crate::list::List;
use crate::merge::{Layer, Overlap, merge};
use crate::path::SetPath;

/// One of the sets in a job's `files`.
#[derive(Debug)]
pub struct Given<'a> {
    /// The set.
    pub list: &'a Arc<List>,
    /// Its subdirectory.
    pub under: Option<&'a SetPath>,
    /// The step that has saved it.
    pub from: Option<&'a FilesFrom>,
    /// What that step has removed.
    pub removed: Vec<List>,
}

/// The files with which a job starts.
#[derive(Debug)]
pub struct Start {
    /// What its directory gets.
    pub list: Arc<List>,
    /// The same with what earlier steps have removed. So it stays removed for the steps after this job, too.
    pub with_removed: Arc<List>,
}

/// The paths about which two steps disagree, by the positions of these steps.
type Conflicts = BTreeMap<(usize, usize), Vec<SetPath>>;

/// Reads the list in a set of [`Saved::removed`](quorla_api::Saved::removed).
pub fn read_removed(set: &List, source: Source<'_>) -> Result<List, Error> {
    let entry = set.find(REMOVED_PATH.as_bytes()).filter(|entry| entry.bytes() <= SET_LIST_BYTES_MAX as u64);
    let mut encoded = Vec::new();
    write_content(entry.ok_or(Error::InvalidList("it does not name removed files"))?, source, &mut encoded)?;
    List::decode(&encoded)
}

/// Joins the sets. Where several have a path, the last one counts, unless two steps contradict each other (R165).
pub fn start(sets: &[Given<'_>]) -> Result<Start, Error> {
    if let [Given { list, under: None, removed, .. }] = sets
        && removed.is_empty()
    {
        return Ok(Start { list: Arc::clone(list), with_removed: Arc::clone(list) });
    }
    let mut changed = Conflicts::new();
    let kept = without_removed(sets, &mut changed)?;
    let joined = |lists: &[Arc<List>], links| {
        // A subdirectory whose files are all removed does not come back as an empty one.
        let layers = lists.iter().zip(sets).filter(|(list, set)| !list.entries().is_empty() || *list == set.list);
        let layers: Vec<Layer<'_>> = layers.map(|(list, set)| Layer { list, under: set.under }).collect();
        merge(&layers, Overlap::LaterWins, links).map(Arc::new)
    };
    // The links of a workspace may lead anywhere.
    let links = if sets.iter().any(|set| set.list.has_attributes()) { Links::Any } else { Links::Inside };
    let list = joined(&kept, links)?;
    let with_removed = match sets.iter().all(|set| set.removed.is_empty()) {
        true => Arc::clone(&list),
        false => joined(&sets.iter().map(|set| Arc::clone(set.list)).collect::<Vec<_>>(), Links::Any)?,
    };
    let name = |position: usize| sets[position].from.map_or("", |from| from.step.as_str());
    if let Some(((earlier, later), paths)) = replaced(sets, &kept, &list).pop_first() {
        let [earlier, later] = [earlier, later].map(name);
        let what = format!("the steps {earlier} and {later} have saved different files");
        return Err(Error::StepsDisagree { what, paths: some_of(&paths) });
    }
    if let Some(((remover, changer), paths)) = changed.pop_first() {
        let [remover, changer] = [remover, changer].map(name);
        let what = format!("the step {changer} has changed files that {remover} has removed");
        return Err(Error::StepsDisagree { what, paths: some_of(&paths) });
    }
    Ok(Start { list, with_removed })
}

/// Whether the step of the set `later` has started with the files of the set at this position, directly or not.
fn builds_on(later: &Given<'_>, position: usize) -> bool {
    later.from.is_some_and(|from| from.builds_on.iter().any(|earlier| *earlier as usize == position))
}

/// The list of each set. A file that one step has removed, and another one has changed beside it, is noted.
fn without_removed(sets: &[Given<'_>], changed: &mut Conflicts) -> Result<Vec<Arc<List>>, Error> {
    let mut lists: Vec<Arc<List>> = sets.iter().map(|set| Arc::clone(set.list)).collect();
    for (remover_at, remover) in sets.iter().enumerate().filter(|(_, set)| !set.removed.is_empty()) {
        let removed: BTreeMap<&SetPath, &Kind> =
            remover.removed.iter().flat_map(List::entries).map(|entry| (&entry.path, &entry.kind)).collect();
        for (position, set) in sets.iter().enumerate() {
            let is_own = set.from.is_none();
            if builds_on(set, remover_at) || (is_own && position > remover_at) {
                continue;
            }
            let is_older = is_own || builds_on(remover, position);
            let mut kept = Vec::new();
            for entry in lists[position].entries() {
                let path = SetPath::child(set.under, entry.path.as_bytes())?;
                match removed.get(&path) {
                    Some(kind) if is_older || **kind == entry.kind => continue,
                    Some(_) => changed.entry((remover_at, position)).or_default().push(path),
                    None => {}
                }
                kept.push(entry.clone());
            }
            lists[position] = Arc::new(List::of_checked(kept));
        }
    }
    Ok(lists)
}

/// Files of steps that the job does not get, because a step that has not seen them has saved others.
fn replaced(sets: &[Given<'_>], kept: &[Arc<List>], joined: &List) -> Conflicts {
    let mut conflicts = Conflicts::new();
    for position in (0..sets.len()).filter(|position| sets[*position].from.is_some()) {
        let is_lost = |entry: &&Entry| entry.kind != Kind::Directory && joined.get(&entry.path) != Some(*entry);
        for Entry { path, .. } in kept[position].entries().iter().filter(is_lost) {
            let covers = |later: &usize| {
                let is_file = |above: SetPath| kept[*later].get(&above).is_some_and(|it| it.kind != Kind::Directory);
                sets[*later].under.is_none() && (!kept[*later].under(path).is_empty() || parents(path).any(is_file))
            };
            if let Some(later) = (position + 1..sets.len()).rfind(covers)
                && sets[later].from.is_some()
                && !builds_on(&sets[later], position)
            {
                conflicts.entry((position, later)).or_default().push(path.clone());
            }
        }
    }
    conflicts
}
