//! The cache directories that jobs find in `XDG_CACHE_HOME`: one for each user that jobs run as, kept between jobs.
//! The sandboxes of each team share another one, so that they can't plant code for jobs outside.
//!
//! A package manager breaks if single files of its cache vanish, so a cache is only removed as a whole. It is *retired* first:
//! later jobs get a new one, and it goes when the last job that has it has ended.

use std::{
    collections::BTreeMap,
    fs::{self, DirBuilder, Permissions},
    io,
    os::unix::fs::{DirBuilderExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use quorla_api::TeamId;
use quorla_platform::{claim::claim, gauge::float};

use super::{directories, room};
use crate::{metrics, spec::User};

/// The cache directories that jobs find in `XDG_CACHE_HOME`.
#[derive(Debug)]
pub struct Caches {
    base: PathBuf,
    state: Mutex<State>,
}

/// A cache, for as long as an attempt uses it.
#[derive(Clone, Debug)]
pub struct Cache(Arc<PathBuf>);

/// How much all caches together may take.
#[derive(Clone, Copy, Debug)]
pub struct CacheBounds {
    /// Above this, caches are retired, the one that was used longest ago first.
    pub bytes_max: u64,
    /// Above this, retired caches are removed although jobs still use them.
    pub in_use_bytes_max: u64,
}

#[derive(Debug, Default)]
struct State {
    /// By owner and generation. The directory is named after both.
    all: BTreeMap<(Owner, u64), CacheDirectory>,
    /// Counts the caches that were given out.
    uses: u64,
    /// Whether a job may have written since the last count.
    is_stale: bool,
    next_generation: u64,
}

/// The owner of a cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Owner {
    uid: u32,
    /// The team whose sandboxes share it. They may have the same user as other jobs.
    sandboxes_of: Option<u32>,
}

#[derive(Debug)]
struct CacheDirectory {
    cache: Cache,
    last_use: u64,
    is_retired: bool,
}

impl Cache {
    /// Its path.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl CacheDirectory {
    fn is_in_use(&self) -> bool {
        Arc::strong_count(&self.cache.0) > 1
    }
}

impl Caches {
    /// Claims the directory, and finds the caches that an earlier process left in it. Blocks.
    ///
    /// # Errors
    /// If it has other content, or can't be written.
    pub fn open(base: &Path) -> io::Result<Self> {
        let base = std::path::absolute(base)?;
        claim(&base, "the caches of jobs", false).map_err(io::Error::other)?;
        fs::set_permissions(&base, Permissions::from_mode(directories::WORK_MODE))?;
        let mut state = State { is_stale: true, ..State::default() };
        for entry in fs::read_dir(&base)? {
            let path = entry?.path();
            let Some((key, is_retired)) = key_of(&path) else { continue };
            state.next_generation = state.next_generation.max(key.1.saturating_add(1));
            state.all.insert(key, CacheDirectory { cache: Cache(Arc::new(path)), last_use: 0, is_retired });
        }
        let mut newer_user = None;
        for ((user, _), kept) in state.all.iter_mut().rev() {
            kept.is_retired |= newer_user.replace(*user) == Some(*user);
        }
        Ok(Self { base, state: Mutex::new(state) })
    }

    /// The directory with all of them.
    #[must_use]
    pub fn base(&self) -> &Path {
        &self.base
    }

    /// The cache of this user; `None` is the node's own. In a sandbox, also the team counts. It is created at its first use.
    ///
    /// # Errors
    /// If it can't be created.
    pub fn of(&self, user: Option<User>, sandbox_of: Option<TeamId>) -> io::Result<Cache> {
        let uid = user.map_or_else(|| rustix::process::geteuid().as_raw(), |user| user.uid);
        let owner = Owner { uid, sandboxes_of: sandbox_of.map(|team| team.0) };
        let mut state = self.state();
        state.uses += 1;
        state.is_stale = true;
        let last_use = state.uses;
        let generation = state.next_generation;
        let mut of_user = state.all.range_mut((owner, 0)..=(owner, u64::MAX));
        if let Some((_, kept)) = of_user.find(|(_, kept)| !kept.is_retired) {
            kept.last_use = last_use;
            return Ok(kept.cache.clone());
        }
        state.next_generation += 1;
        let team = owner.sandboxes_of.map(|team| format!("{SANDBOXES}{team}")).unwrap_or_default();
        let path = self.base.join(format!("{uid}{team}-{generation}"));
        DirBuilder::new().mode(0o700).create(&path)?;
        if let Some(user) = user {
            std::os::unix::fs::lchown(&path, Some(user.uid), Some(user.gid))
                .inspect_err(|_| directories::remove(&path))?;
        }
        let cache = Cache(Arc::new(path));
        state.all.insert((owner, generation), CacheDirectory { cache: cache.clone(), last_use, is_retired: false });
        Ok(cache)
    }

    /// Counts the caches if a job may have written to them, and retires and removes what is too much. Blocks, maybe for seconds.
    pub fn trim(&self, bounds: CacheBounds) {
        let mut state = self.state();
        let is_in_use = state.all.values().any(CacheDirectory::is_in_use);
        if !std::mem::replace(&mut state.is_stale, is_in_use) && bounds.bytes_max > 0 {
            return;
        }
        let paths: Vec<_> = state.all.iter().map(|(key, kept)| (*key, kept.cache.path().to_owned())).collect();
        drop(state);
        let sizes: BTreeMap<_, _> =
            paths.into_iter().map(|(key, path)| (key, room::count(path, u64::MAX >> 16))).collect();
        let doomed = self.state().choose(&sizes, bounds);
        let mut bytes: u64 = sizes.values().sum();
        for (key, path) in doomed {
            tracing::info!(path = %path.display(), "a cache of jobs is removed, because the caches take too much room");
            bytes -= sizes[&key];
            // Under this name, a start after a crash does not take half a cache for a whole one.
            let retired = path.with_extension(RETIRED);
            directories::remove(if fs::rename(&path, &retired).is_ok() { &retired } else { &path });
        }
        ::metrics::gauge!(metrics::CACHE_BYTES).set(float(bytes));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Retires caches, and returns those to remove now.
    fn choose(&mut self, sizes: &BTreeMap<(Owner, u64), u64>, bounds: CacheBounds) -> Vec<((Owner, u64), PathBuf)> {
        let mut counted: Vec<_> =
            self.all.iter_mut().filter_map(|(key, kept)| Some((*key, kept, *sizes.get(key)?))).collect();
        // The newest stay, as far as they fit.
        counted.sort_by_key(|(_, kept, _)| std::cmp::Reverse(kept.last_use));
        let mut staying = 0;
        for (_, kept, bytes) in counted.iter_mut().filter(|(_, kept, _)| !kept.is_retired) {
            kept.is_retired = staying + *bytes > bounds.bytes_max;
            staying += if kept.is_retired { 0 } else { *bytes };
        }
        let mut doomed = Vec::new();
        for (key, kept, bytes) in counted.into_iter().filter(|(_, kept, _)| kept.is_retired) {
            match kept.is_in_use() && (bytes == 0 || staying + bytes <= bounds.in_use_bytes_max) {
                true => staying += bytes,
                false => doomed.push((key, kept.cache.path().to_owned())),
            }
        }
        // One that is still in use stays known, because its job may create it again.
        self.all.retain(|key, kept| kept.is_in_use() || doomed.iter().all(|(gone, _)| gone != key));
        doomed
    }
}

/// Ends the name of a cache that is being removed.
const RETIRED: &str = "old";
/// Is between the user id and the team in the name of a cache of sandboxes.
const SANDBOXES: char = 's';

/// The owner and generation in a cache's name, and whether it was being removed.
fn key_of(path: &Path) -> Option<((Owner, u64), bool)> {
    let (owner, generation) = path.file_stem()?.to_str()?.split_once('-')?;
    let owner = match owner.split_once(SANDBOXES) {
        Some((uid, team)) => Owner { uid: uid.parse().ok()?, sandboxes_of: Some(team.parse().ok()?) },
        None => Owner { uid: owner.parse().ok()?, sandboxes_of: None },
    };
    let is_retired = path.extension().is_some_and(|extension| extension == RETIRED);
    let key = (owner, generation.parse().ok()?);
    (is_retired || path.extension().is_none()).then_some((key, is_retired))
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOUNDS: CacheBounds = CacheBounds { bytes_max: 1 << 20, in_use_bytes_max: 2 << 20 };

    fn fill(cache: &Cache, name: &str) {
        fs::write(cache.path().join(name), vec![1; 700 << 10]).unwrap();
    }

    #[test]
    fn a_cache_outlasts_jobs_and_the_node_until_it_is_too_large_and_unused() {
        let base = tempfile::tempdir().unwrap();
        fill(&Caches::open(base.path()).unwrap().of(None, None).unwrap(), "wheel");
        let caches = Caches::open(base.path()).unwrap();
        caches.trim(BOUNDS);
        let running = caches.of(None, None).unwrap();
        let path = running.path().to_owned();
        assert!(path.join("wheel").exists());

        fill(&running, "more");
        caches.trim(BOUNDS);
        assert!(path.join("wheel").exists(), "its job still runs");
        let next = caches.of(None, None).unwrap();
        assert_ne!(next.path(), path);
        drop(running);
        caches.trim(BOUNDS);
        assert!(!path.exists() && next.path().exists());
    }

    #[test]
    fn the_sandboxes_of_each_team_have_a_cache_of_their_own() {
        let base = tempfile::tempdir().unwrap();
        let owners = [None, Some(TeamId::DEFAULT), Some(TeamId(7))];
        let paths = |caches: Caches| owners.map(|team| caches.of(None, team).unwrap().path().to_owned());
        let first = paths(Caches::open(base.path()).unwrap());
        assert_eq!(std::collections::BTreeSet::from(first.clone()).len(), owners.len());
        assert_eq!(paths(Caches::open(base.path()).unwrap()), first, "also after a restart");
    }

    #[test]
    fn a_job_that_keeps_filling_its_cache_loses_it() {
        let base = tempfile::tempdir().unwrap();
        let caches = Caches::open(base.path()).unwrap();
        let running = caches.of(None, None).unwrap();
        for _ in 0..2 {
            fs::create_dir_all(running.path()).unwrap();
            ["a", "b", "c", "d"].into_iter().for_each(|name| fill(&running, name));
            caches.trim(BOUNDS);
            assert_eq!(fs::read_dir(base.path()).unwrap().count(), 1, "only the mark is left");
        }
    }
}
