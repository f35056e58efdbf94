//! The processes of attempts, as `/proc` shows them. All processes of an attempt have its token, and no others do.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use super::digest;

const TOKEN: &str = "QUORLA_JOB_TOKEN";
const ATTEMPT_DIGEST_BYTES: usize = 16;
/// No chain of parents is followed further.
const ANCESTORS_MAX: usize = 256;

/// Environment variables, by name.
pub(super) type Variables = BTreeMap<String, String>;

/// How a process was started.
pub(super) struct Process {
    pub(super) command: Vec<String>,
    pub(super) variables: Variables,
}

/// A name for this attempt. A restore from a backup can repeat a job's id and fence, but not its token.
pub(super) fn own_attempt() -> Option<String> {
    std::env::var(TOKEN).ok().map(|token| attempt_with(&token))
}

/// The names of the attempts that have a process.
pub(super) fn running_attempts() -> BTreeSet<String> {
    all().filter_map(|process| attempt_of(&variables(process))).collect()
}

pub(super) fn is_alive(process: u32) -> bool {
    Path::new(&format!("/proc/{process}")).try_exists().unwrap_or(true)
}

/// Whether the attempt has a process besides this one and those above it.
pub(super) fn has_company() -> bool {
    let above = ancestors();
    let own = own_attempt();
    all().any(|process| !above.contains(&process) && attempt_of(&variables(process)) == own)
}

/// This process and those of the attempt above it, the outermost one last.
pub(super) fn lineage() -> Vec<Process> {
    let own = own_attempt();
    let all = ancestors().into_iter().map(|id| Process { command: words(id, "cmdline"), variables: variables(id) });
    all.filter(|process| attempt_of(&process.variables) == own).collect()
}

fn attempt_with(token: &str) -> String {
    digest(token.as_bytes(), ATTEMPT_DIGEST_BYTES)
}

fn attempt_of(variables: &Variables) -> Option<String> {
    variables.get(TOKEN).map(|token| attempt_with(token))
}

fn all() -> impl Iterator<Item = u32> {
    fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

fn ancestors() -> Vec<u32> {
    let parent = |process: &u32| -> Option<u32> {
        let status = fs::read(format!("/proc/{process}/status")).ok()?;
        let status = String::from_utf8_lossy(&status);
        status.lines().find_map(|line| line.strip_prefix("PPid:"))?.trim().parse().ok()
    };
    std::iter::successors(Some(std::process::id()), parent).take(ANCESTORS_MAX).collect()
}

fn variables(process: u32) -> Variables {
    let lines = words(process, "environ");
    let pairs = lines.iter().filter_map(|line| line.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Empty if the process has ended, or belongs to another user.
fn words(process: u32, file: &str) -> Vec<String> {
    let bytes = fs::read(format!("/proc/{process}/{file}")).unwrap_or_default();
    String::from_utf8_lossy(&bytes).split_terminator('\0').map(str::to_owned).collect()
}
