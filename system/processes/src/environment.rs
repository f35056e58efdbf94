//! The environment of an attempt: clean, built from nothing.
//!
//! It holds what the job names, three defaults that the job may replace, and the reserved variables, which it may
//! not. Nothing of the node's own environment passes, so none of its `QUORLA*` settings or secrets can. Last in `PATH` is the
//! directory of the node's own program, so that every job finds `quorla`.

use std::{collections::BTreeMap, os::unix::ffi::OsStrExt as _, path::Path, sync::LazyLock};

use super::spec::Identity;

const PATH: &str = "PATH";
/// `PATH` of an attempt whose job names none.
pub const PATH_DEFAULT: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// `LANG` of an attempt whose job names none.
pub const LANG_DEFAULT: &str = "C.UTF-8";
/// The variable by which the warden recognises a descendant that left its session.
pub(super) const FENCE: &str = "QUORLA_FENCE";
/// Variables that only the agent sets; a job's own value for one of them is dropped.
pub const RESERVED: [&str; 6] =
    ["QUORLA_JOB_ID", "QUORLA_ATTEMPT", FENCE, "QUORLA_ARRAY_INDEX", "QUORLA_DEADLINE", "QUORLA_NODE"];

/// `NAME=value` for every variable, each name once. `home` is the default of `HOME`.
/// `own` is the directory in which the program finds `quorla`.
pub(super) fn environment(
    identity: &Identity,
    named: &BTreeMap<String, String>,
    home: &Path,
    own: Option<&str>,
) -> Vec<Vec<u8>> {
    let mut variables: Vec<Vec<u8>> = identity_variables(identity);
    for (name, value) in named.iter().filter(|(name, _)| !RESERVED.contains(&name.as_str())) {
        let value = if name == PATH { with_own(value, own) } else { value.clone() };
        variables.push(variable(name, value.as_bytes()));
    }
    let path = with_own(PATH_DEFAULT, own);
    let home = home.as_os_str().as_bytes();
    for (name, value) in [(PATH, path.as_bytes()), ("HOME", home), ("LANG", LANG_DEFAULT.as_bytes())] {
        if !named.contains_key(name) {
            variables.push(variable(name, value));
        }
    }
    variables
}

/// The directory of this program, if it can be in a `PATH`.
pub fn own_directory() -> Option<&'static str> {
    static OWN: LazyLock<Option<String>> = LazyLock::new(|| {
        let program = std::env::current_exe().ok()?;
        let directory = program.parent()?.to_str()?;
        Some(directory.to_owned()).filter(|directory| !directory.contains(':'))
    });
    OWN.as_deref()
}

/// Appends the directory of this program to a `PATH`.
fn with_own(path: &str, own: Option<&str>) -> String {
    match own {
        Some(own) if !path.split(':').any(|directory| directory == own) => format!("{path}:{own}"),
        _ => path.to_owned(),
    }
}

fn identity_variables(identity: &Identity) -> Vec<Vec<u8>> {
    let optional = |name, value: Option<u64>| value.map(|value| variable(name, value.to_string().as_bytes()));
    let mut variables = vec![
        variable("QUORLA_JOB_ID", identity.job_id.as_bytes()),
        variable("QUORLA_ATTEMPT", identity.attempt.to_string().as_bytes()),
        variable(FENCE, identity.fence.to_string().as_bytes()),
        variable("QUORLA_NODE", identity.node.as_bytes()),
    ];
    variables.extend(optional("QUORLA_ARRAY_INDEX", identity.array_index));
    variables.extend(optional("QUORLA_DEADLINE", identity.deadline_unix_ms));
    variables
}

fn variable(name: &str, value: &[u8]) -> Vec<u8> {
    [name.as_bytes(), b"=", value].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(named: &[(&str, &str)], present: &[&str], absent: &[&str]) {
        let identity = Identity {
            job_id: "j".into(),
            attempt: 1,
            fence: 7,
            array_index: None,
            deadline_unix_ms: None,
            node: "n".into(),
        };
        let named: BTreeMap<_, _> = named.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
        let built = environment(&identity, &named, Path::new("/work"), None);
        let lines: Vec<String> = built.into_iter().map(|line| String::from_utf8(line).unwrap()).collect();
        for wanted in present {
            assert_eq!(lines.iter().filter(|line| line == wanted).count(), 1, "{wanted} in {lines:?}");
        }
        for unwanted in absent {
            assert!(!lines.iter().any(|line| line.starts_with(unwanted)), "{unwanted} in {lines:?}");
        }
    }

    #[test]
    fn reserved_variables_win_and_defaults_yield() {
        check(&[], &["HOME=/work", "LANG=C.UTF-8", "QUORLA_FENCE=7"], &["QUORLA_ARRAY_INDEX", "QUORLA_DEADLINE"]);
        check(&[("QUORLA_FENCE", "9"), ("QUORLA_ARRAY_INDEX", "1")], &["QUORLA_FENCE=7"], &["QUORLA_ARRAY_INDEX"]);
        check(&[("HOME", "/x"), ("A", "1")], &["HOME=/x", "A=1"], &["HOME=/work"]);
    }
}
