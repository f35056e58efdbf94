//! The file in which the processes of one attempt note which steps they have taken (R178).
//!
//! It holds digests and numbers, and no later attempt reads it. It lies outside of the job's directory, which may be saved or shared.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use quorla_client::clock::wall_ms;
use serde::{Deserialize, Serialize};

use super::processes;
use crate::fault::Fault;

/// Not `TMPDIR`, which a script may change between its steps.
const PLACES: [&str; 2] = ["/tmp", "/dev/shm"];
/// A journal without a process is removed when it has not changed for this long.
const KEPT_SECONDS: u64 = 3_600;
const LOCK_PAUSE: Duration = Duration::from_millis(5);

pub(super) struct Journal {
    path: PathBuf,
}

/// The content of a journal. While it exists, no other process takes a step.
pub(super) struct Locked {
    _file: File,
    text: String,
}

/// What a line says about the steps of one name.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Fact {
    /// All recorded steps are in the journal.
    Began { code: Option<String> },
    /// An earlier attempt has requested this step.
    Recorded { count: u32, request: String, code: Option<String> },
    /// A process of this attempt requests it.
    Taken { count: u32, request: String, process: u32 },
    /// That process has its end.
    Ended { count: u32 },
    /// That process has failed, so the script has not seen the step.
    GivenBack { count: u32 },
    /// A request has taken a recorded step that is not equal to it.
    Changed,
}

/// Which step a request stands for.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Choice {
    Count(u32),
    /// It is this recorded step in a changed form, unless another process takes that.
    Perhaps(u32),
    /// An equal request has not ended.
    OpenAlready,
}

impl Journal {
    pub(super) fn of_attempt() -> Result<Self, Fault> {
        let attempt = processes::own_attempt().unwrap_or_default();
        let paths: Vec<PathBuf> = PLACES.into_iter().filter_map(own_directory).map(|it| it.join(&attempt)).collect();
        let path = paths.iter().find(|path| path.try_exists().unwrap_or(true)).or(paths.first()).ok_or_else(|| {
            Fault::other("count the steps of this script", "neither /tmp nor /dev/shm can be written")
                .hint("Let the job's user write to one of them.")
        })?;
        Ok(Self { path: path.clone() })
    }

    pub(super) async fn lock(&self) -> Result<Locked, Fault> {
        let mut file = self.open()?;
        loop {
            match file.try_lock() {
                Ok(()) => break,
                Err(TryLockError::WouldBlock) => tokio::time::sleep(LOCK_PAUSE).await,
                Err(TryLockError::Error(error)) => return Err(self.fault(&error)),
            }
        }
        let mut text = String::new();
        file.read_to_string(&mut text).map_err(|error| self.fault(&error))?;
        Ok(Locked { _file: file, text })
    }

    /// Appends facts, each about a name. A line feed comes first, so that a write that was cut short spoils no later one.
    pub(super) fn add<'a>(&self, facts: impl IntoIterator<Item = (&'a str, Fact)>) -> Result<(), Fault> {
        let lines: Vec<String> =
            facts.into_iter().map(|(name, it)| format!("\n{name} {}", serde_json::json!(it))).collect();
        self.open()?.write_all(lines.concat().as_bytes()).map_err(|error| self.fault(&error))
    }

    /// Removes the journals of attempts that have ended. No process of an attempt knows that it is the last one.
    pub(super) fn remove_ended(&self) {
        let Some(entries) = self.path.parent().and_then(|directory| fs::read_dir(directory).ok()) else { return };
        let is_old = |file: fs::Metadata| file.mtime().unsigned_abs() + KEPT_SECONDS < wall_ms() / 1_000;
        let old: Vec<_> = entries.flatten().filter(|entry| entry.metadata().is_ok_and(is_old)).collect();
        if old.is_empty() {
            return;
        }
        let running = processes::running_attempts();
        for entry in old.iter().filter(|entry| entry.file_name().to_str().is_some_and(|it| !running.contains(it))) {
            // The next attempt tries again.
            fs::remove_file(entry.path()).ok();
        }
    }

    fn open(&self) -> Result<File, Fault> {
        File::options().read(true).append(true).create(true).open(&self.path).map_err(|error| self.fault(&error))
    }

    fn fault(&self, error: &io::Error) -> Fault {
        Fault::other(format!("count the steps of this script in {}", self.path.display()), error)
    }
}

impl Locked {
    /// The facts about a name, oldest first.
    pub(super) fn facts(&self, name: &str) -> Vec<Fact> {
        let lines = self.text.lines().filter_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        lines.filter_map(|line| serde_json::from_str(line).ok()).collect()
    }

    /// The code that has recorded a step with this request, under any name, if no process has taken that step.
    pub(super) fn code_of_unused(&self, own: &str) -> Option<String> {
        self.text.lines().filter(|line| line.contains(own)).find_map(|line| {
            let (name, fact) = line.split_once(' ')?;
            let Ok(Fact::Recorded { count, request, code }) = serde_json::from_str::<Fact>(fact) else { return None };
            code.filter(|_| request == own && !taken_counts(&self.facts(name)).contains(&count))
        })
    }
}

/// Decides from the facts about its name which step a request stands for.
pub(super) fn choose(facts: &[Fact], own: &str, is_alive: impl Fn(u32) -> bool) -> Choice {
    let mut recorded = BTreeMap::<u32, bool>::new();
    let mut taken = BTreeSet::<u32>::new();
    let mut open = BTreeMap::<u32, u32>::new();
    let mut has_changed = false;
    for fact in facts {
        match fact {
            Fact::Began { .. } => {}
            Fact::Recorded { count, request, .. } => recorded.extend([(*count, request == own)]),
            Fact::Taken { count, request, process } => {
                taken.insert(*count);
                open.extend((request == own).then_some((*count, *process)));
            }
            Fact::Ended { count } => {
                open.remove(count);
            }
            Fact::GivenBack { count } => {
                taken.remove(count);
                open.remove(count);
            }
            Fact::Changed => has_changed = true,
        }
    }
    if open.into_values().any(is_alive) {
        return Choice::OpenAlready;
    }
    recorded.retain(|count, _| !taken.contains(count));
    if let Some((count, _)) = recorded.iter().find(|(_, is_equal)| **is_equal) {
        return Choice::Count(*count);
    }
    match recorded.into_keys().next() {
        // One wait is enough for a loop in which each step has changed.
        Some(count) if has_changed => Choice::Count(count),
        Some(count) => Choice::Perhaps(count),
        // It fills no gap, because a replay takes equal steps in the order of their counts.
        None => Choice::Count(taken.last().map_or(0, |last| last.saturating_add(1))),
    }
}

/// The counts that were taken, and not given back.
pub(super) fn taken_counts(facts: &[Fact]) -> BTreeSet<u32> {
    let mut taken = BTreeSet::new();
    for fact in facts {
        if let Fact::Taken { count, .. } = fact {
            taken.insert(*count);
        } else if let Fact::GivenBack { count } = fact {
            taken.remove(count);
        }
    }
    taken
}

/// The directory of this user's journals in a place, if no other user can write to it.
fn own_directory(place: &str) -> Option<PathBuf> {
    let user = rustix::process::geteuid().as_raw();
    let directory = Path::new(place).join(format!(".quorla-scripts-{user}"));
    // It usually exists.
    DirBuilder::new().mode(0o700).create(&directory).ok();
    let found = fs::symlink_metadata(&directory).ok()?;
    (found.is_dir() && found.uid() == user && found.mode() & 0o022 == 0).then_some(directory)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALIVE: u32 = 1;
    const KILLED: u32 = 2;

    fn recorded(requests: &[&str]) -> Vec<Fact> {
        requests
            .iter()
            .zip(0..)
            .map(|(request, count)| Fact::Recorded { count, request: (*request).to_owned(), code: None })
            .collect()
    }

    fn taken(count: u32, request: &str, process: u32) -> Fact {
        Fact::Taken { count, request: request.to_owned(), process }
    }

    fn choice(facts: &[Fact], request: &str) -> Choice {
        choose(facts, request, |process| process == ALIVE)
    }

    #[test]
    fn a_request_takes_the_first_equal_step_that_is_unused_or_a_new_one() {
        let mut facts = recorded(&["a", "b", "a"]);
        for (request, count) in [("b", 1), ("a", 0), ("a", 2), ("a", 3), ("c", 4)] {
            assert_eq!(choice(&facts, request), Choice::Count(count), "{request}");
            facts.extend([taken(count, request, ALIVE), Fact::Ended { count }]);
        }
    }

    #[test]
    fn only_an_equal_request_that_is_still_open_is_refused() {
        assert_eq!(choice(&[taken(0, "a", ALIVE)], "a"), Choice::OpenAlready);
        assert_eq!(choice(&[taken(0, "a", ALIVE)], "b"), Choice::Count(1));
        assert_eq!(choice(&[taken(2, "a", KILLED)], "a"), Choice::Count(3));
    }

    #[test]
    fn a_request_without_an_equal_is_new_only_if_all_recorded_steps_are_taken() {
        let mut facts = recorded(&["a", "b"]);
        assert_eq!(choice(&facts, "c"), Choice::Perhaps(0));
        facts.extend([taken(0, "a", ALIVE), taken(1, "b", ALIVE)]);
        assert_eq!(choice(&facts, "c"), Choice::Count(2));
        facts.push(Fact::GivenBack { count: 1 });
        assert_eq!([choice(&facts, "b"), choice(&facts, "c")], [Choice::Count(1), Choice::Perhaps(1)]);
        facts.push(Fact::Changed);
        assert_eq!(choice(&facts, "c"), Choice::Count(1));
    }

    #[tokio::test]
    async fn a_renamed_step_is_found_until_its_record_is_taken() {
        let directory = tempfile::tempdir().unwrap();
        let journal = Journal { path: directory.path().join("new") };
        journal.add([("pay", Fact::Recorded { count: 0, request: "a".into(), code: Some("old".into()) })]).unwrap();
        let found = async |request: &str| journal.lock().await.unwrap().code_of_unused(request);
        assert_eq!(found("a").await.as_deref(), Some("old"));
        assert_eq!(found("c").await, None);
        journal.add([("pay", taken(0, "a", ALIVE))]).unwrap();
        assert_eq!(found("a").await, None);
        journal.add([("pay", Fact::GivenBack { count: 0 })]).unwrap();
        assert_eq!(found("a").await.as_deref(), Some("old"));
    }

    #[tokio::test]
    async fn a_write_that_was_cut_short_spoils_no_other_and_only_old_journals_are_removed() {
        let directory = tempfile::tempdir().unwrap();
        let journal = Journal { path: directory.path().join("new") };
        fs::write(&journal.path, "\nname {\"Tak").unwrap();
        journal.add([("name", taken(0, "a", ALIVE)), ("names", Fact::Ended { count: 0 })]).unwrap();
        assert_eq!(choice(&journal.lock().await.unwrap().facts("name"), "a"), Choice::OpenAlready);
        let old = directory.path().join("old");
        File::create(&old).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        journal.remove_ended();
        assert!(journal.path.exists() && !old.exists());
    }
}
