//! Compares the variables and the directory of a script with those of its job, which a step would get (R179).
//!
//! A variable that the script has set may be secret. So only its name is ever shown, and its value is not sent.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use quorla_client::limits::SANDBOX_VARIABLE;
use quorla_client::{JobRequest, JobTerms, JobView, bounded};

use super::processes::{self, Process, Variables};
use crate::fault::Fault;

/// Shells and make set or drop these by themselves, and a job can't set those of the cluster.
const NEVER_COMPARED: &str = "QUORLA* PWD OLDPWD SHLVL _ PS1 PS2 MAKEFLAGS MAKELEVEL MFLAGS MAKE_TERM*";
/// A node may add these, or add to their values.
const FROM_NODES: &str = "PATH HOME LANG USER LOGNAME SHELL PORT TRACEPARENT TRACESTATE XDG_CACHE_HOME npm_config_cache \
    CUDA_* OPENAI_* ANTHROPIC_* HTTP_PROXY HTTPS_PROXY NO_PROXY http_proxy https_proxy no_proxy NODE_OPTIONS \
    NODE_USE_ENV_PROXY TERM COLORTERM NCURSES_NO_UTF8_ACS";
/// The kernel puts an interpreter and one option before the path of a script.
const INTERPRETER_WORDS_MAX: usize = 2;
const SCRIPT_BYTES_MAX: usize = 1 << 20;
/// Where a job starts in a sandbox without an image.
const SANDBOX_DIRECTORY: &str = "/work";

/// Refuses a step if the script has set, changed or removed a variable, and the step says nothing about it.
pub(super) fn check_variables(job: &JobView, name: &str, step: &JobRequest, ignored: &[String]) -> Result<(), Fault> {
    let lineage = processes::lineage();
    let (Some(own), Some(terms)) = (lineage.first(), job.terms.as_deref()) else { return Ok(()) };
    let mut changed = changed(&given(&job.command, terms, &lineage), &own.variables);
    changed.retain(|variable| {
        let is_set = step.env.contains_key(variable) || step.secrets.contains_key(variable);
        !is_set && !is_among(variable, ignored.iter().map(String::as_str))
    });
    let Some(first) = changed.first() else { return Ok(()) };
    let message = format!(
        "run the step {name}: the script has changed variables that the step would not get: {}",
        changed.join(", ")
    );
    Err(Fault::usage(message).hint(format!(
        "Pass each with --env {first}=VALUE, which records the value, or with --secret {first}=NAME. If the step does not \
         need them, add --ignore-env {}.",
        changed.join(",")
    )))
}

/// After a `cd` below the job's working directory, the step runs there too. After any other, it must say where it runs.
pub(super) fn share_directory(job: &JobView, name: &str, step: &mut JobRequest) -> Result<(), Fault> {
    let has_own = step.working_directory.is_some() || step.workspace.is_some() || step.image.is_some();
    if has_own || step.files.iter().any(|files| files.under.is_none()) {
        return Ok(());
    }
    let Some(terms) = job.terms.as_deref() else { return Ok(()) };
    let here = std::env::current_dir().map_err(|error| Fault::other("find the current directory", error))?;
    let start = start_directory(terms, &here);
    if start.as_ref() == Some(&here) {
        return Ok(());
    }
    let is_shared = terms.working_directory.is_some() && !is_in_sandbox() && !step.is_sandboxed();
    let is_below = is_shared && step.files.is_empty() && start.is_some_and(|start| here.starts_with(start));
    if let Some(here) = here.to_str().filter(|_| is_below) {
        step.working_directory = Some(here.to_owned());
        return Ok(());
    }
    let message =
        format!("run the step {name}: the script is in {}, but the step would start elsewhere", here.display());
    Err(Fault::usage(message).hint(
        "Give it a copy of this directory with --files ., or run it in this directory of the node with -C . \
         To start it in the job's directory, go back there first.",
    ))
}

/// The text of the script's file. Empty if the job's command names none.
pub(super) fn text_of_script(job: &JobView) -> Vec<u8> {
    let here = std::env::current_dir().unwrap_or_default();
    let start = job.terms.as_deref().and_then(|terms| start_directory(terms, &here)).unwrap_or(here);
    let paths = job.command.iter().take(INTERPRETER_WORDS_MAX + 1).map(|word| start.join(word));
    let mut files =
        paths.filter(|path| path.is_file()).filter_map(|path| bounded::read_file(path, SCRIPT_BYTES_MAX).ok());
    files.find(|bytes| !bytes.contains(&0)).unwrap_or_default()
}

/// The variables with which the node has started the job.
fn given(command: &[String], terms: &JobTerms, lineage: &[Process]) -> Variables {
    if let Some(first) = lineage.iter().find(|process| runs(process, command)) {
        return first.variables.clone();
    }
    // The first process has replaced itself, as `sh -c` does with its last command, and may have changed them before.
    let is_from_node = |name: &str| is_among(name, FROM_NODES.split(' '));
    let mut given = lineage.last().map(|process| process.variables.clone()).unwrap_or_default();
    given.retain(|name, _| terms.image.is_some() || terms.secrets.contains_key(name) || is_from_node(name));
    given.extend(terms.env.clone().into_iter().filter(|(name, _)| !is_from_node(name)));
    given
}

/// Whether the process was started with this command, or is the interpreter of that.
fn runs(process: &Process, command: &[String]) -> bool {
    let before = process.command.len().checked_sub(command.len()).filter(|words| *words <= INTERPRETER_WORDS_MAX);
    let found = before.and_then(|before| process.command[before..].split_first());
    found.zip(command.split_first()).is_some_and(|((program, arguments), (wanted, wanted_arguments))| {
        Path::new(program).file_name() == Path::new(wanted).file_name() && arguments == wanted_arguments
    })
}

/// The names of the variables that differ. Shells drop those with other characters, and export functions under them.
fn changed(given: &Variables, own: &Variables) -> Vec<String> {
    let names: BTreeSet<&String> = given.keys().chain(own.keys()).collect();
    let is_plain = |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    let compared = names.into_iter().filter(|name| is_plain(name) && !is_among(name, NEVER_COMPARED.split(' ')));
    compared.filter(|name| given.get(*name) != own.get(*name)).cloned().collect()
}

/// A pattern is a name, or the beginning of names with a `*` after it.
fn is_among<'a>(name: &str, mut patterns: impl Iterator<Item = &'a str>) -> bool {
    patterns.any(|pattern| pattern.strip_suffix('*').map_or(pattern == name, |start| name.starts_with(start)))
}

/// The directory in which the job has started. `None` if that is neither named nor above this one.
fn start_directory(terms: &JobTerms, here: &Path) -> Option<PathBuf> {
    if let Some(named) = &terms.working_directory {
        return std::fs::canonicalize(named).ok();
    }
    if terms.image.is_some() {
        // Only the image names it. The job's files are mounted there, and a shell sets `OLDPWD` when it leaves.
        let has_stayed = std::env::var_os("OLDPWD").is_none_or(|before| Path::new(&before) == here);
        let device = |path: &Path| std::fs::metadata(path).map(|found| found.dev()).ok();
        let is_mounted = |path: &&Path| has_stayed || path.parent().is_none_or(|parent| device(parent) != device(path));
        return here.ancestors().find(is_mounted).map(Path::to_owned);
    }
    if is_in_sandbox() {
        return Some(SANDBOX_DIRECTORY.into());
    }
    let own = format!("attempt-{}", std::env::var("QUORLA_FENCE").unwrap_or_default());
    let is_workspace =
        |path: &Path| terms.workspace.is_some() && path.parent().is_some_and(|it| it.ends_with("workspaces"));
    here.ancestors().find(|path| path.ends_with(&own) || is_workspace(path)).map(Path::to_owned)
}

fn is_in_sandbox() -> bool {
    std::env::var_os(SANDBOX_VARIABLE).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split_whitespace().map(str::to_owned).collect()
    }

    fn variables(text: &str) -> Variables {
        let pairs = text.split_whitespace().filter_map(|pair| pair.split_once('='));
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    /// The job `./run.sh` has `DB=production` and a secret in `KEY`. `above` is the process that has started `quorla step`.
    fn check(above: Option<(&str, &str)>, own: &str, expected: &str) {
        let terms = JobTerms { env: variables("DB=production"), secrets: variables("KEY=key"), ..JobTerms::default() };
        let all = [("quorla step a -- true", own)].into_iter().chain(above);
        let lineage: Vec<Process> =
            all.map(|(command, with)| Process { command: words(command), variables: variables(with) }).collect();
        assert_eq!(changed(&given(&words("./run.sh"), &terms, &lineage), &variables(own)), words(expected), "{own}");
    }

    #[test]
    fn variables_that_the_script_has_set_changed_or_removed_are_found() {
        let script = Some(("/bin/sh -e ./run.sh", "DB=production KEY=1 OF_NODE=1"));
        check(script, "DB=production KEY=1 OF_NODE=1 PWD=/ _=x QUORLA_OUTPUT=json BASH_FUNC_f%%=x", "");
        check(script, "DB=staging KEY=2 OF_NODE=1 NEW=1", "DB KEY NEW");
        check(script, "KEY=1 OF_NODE=1", "DB");
    }

    #[test]
    fn they_are_also_found_if_the_script_has_replaced_itself() {
        check(None, "DB=production KEY=1 HOME=/work", "");
        check(None, "DB=staging KEY=1 NEW=1", "DB NEW");
        check(Some(("sh ./other.sh", "DB=staging KEY=1")), "DB=staging KEY=2", "DB KEY");
    }
}
