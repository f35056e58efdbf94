//! Checks of the node on this machine, based on its configuration: disk, keys, data format, and what the node reports
//! while it runs.

use std::io::Write as _;
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::time::Duration;

use quorla_client::bounded::{self, SETTINGS_BYTES_MAX};
use quorla_client::clock::wall_ms;
use quorla_commands::doctor::{Finding, MIXED_UP, PUT_BACK};
use quorla_commands::output::span;
use quorla_node::config::{Config, Sources};
use quorla_node::guard;
use quorla_node::identity::Credentials;
use quorla_node::run::{Misplaced, misplaced};
use serde_json::Value;

use super::environment;
use crate::bench::measure_disk;
use crate::config::{UnusableKey, unusable_keys};
use crate::local::{NodeEnvironment, Ready};

/// Appends with fdatasync per second, below which the cluster is slow: each accepted batch of jobs waits for one.
const SYNCS_PER_S_MIN: u64 = 200;
const DISK_LOOK: Duration = Duration::from_secs(1);
/// How long to wait for the node. On the same machine, it answers at once.
const ANSWER_MAX: Duration = Duration::from_secs(2);

/// Runs all checks. Blocks while it measures the disk.
pub(super) fn findings(file: &Path) -> Vec<Finding> {
    let config = match Config::load(&Sources::of_process(Some(file.to_owned()), Vec::new())) {
        Ok(config) => config,
        Err(problems) => {
            let found = format!("{} can't be used", file.display());
            return vec![Finding::problem(
                "configuration",
                found,
                format!("quorla config validate {}: {problems}", file.display()).trim_end(),
            )];
        }
    };
    let running = running(&config.node.data_dir);
    // The node's variables and flags may override the file.
    let in_force = running.as_ref().and_then(|node| {
        let overrides = node.settings.clone().into_iter().collect();
        Config::load(&Sources::of_process(Some(file.to_owned()), overrides)).ok()
    });
    let config = in_force.unwrap_or(config);
    let mut found = vec![Finding::ok("configuration", format!("{} is valid", file.display()))];
    found.extend(match said(&config) {
        Some(said) => readiness(&said),
        None if config.http.files.is_some() && port(&config).is_some() => {
            vec![Finding::ok("node", "it answers over TLS; /readyz says whether it is ready")]
        }
        None => vec![Finding::warning("node", "it does not run", "start it, unless it is stopped on purpose")],
    });
    found.extend(data_directory(&config));
    found.push(certificate(&config));
    found.extend(unusable_keys(&config).into_iter().map(key_file));
    found.extend(running.map_or_else(|| environment::of_shell(Some(&config)), |node| environment::of_node(&node)));
    let place = nearest(&config.node.data_dir);
    found.extend(rooms(place, &config));
    found.push(speed(place));
    found
}

/// What the node that runs with this directory has found at its start. The file outlives its node, and the lock does not.
fn running(data_dir: &Path) -> Option<NodeEnvironment> {
    crate::node::holder(data_dir).ok()??;
    Ready::read(data_dir)?.environment
}

/// Reports a data directory that belongs to another node or is a copy: the node does not vote with it.
fn data_directory(config: &Config) -> Option<Finding> {
    match misplaced(config)? {
        Misplaced::OfAnotherNode(owner) => Some(Finding::problem(
            MIXED_UP,
            format!("{} belongs to {owner}, not to {}", config.node.data_dir.display(), config.node.name),
            PUT_BACK,
        )),
        Misplaced::Copy => Some(Finding::warning(
            "data directory",
            format!("{} is a copy, and the node does not vote with a copy", config.node.data_dir.display()),
            "nothing, if a majority of the other voters runs: it gets the data from them; otherwise quorla node accept-copy",
        )),
    }
}

/// Connects to the node's HTTP port. `None` if the node does not run.
fn port(config: &Config) -> Option<TcpStream> {
    let address: SocketAddr = match config.http.bind {
        // The system chose the port, and the node has written it to its data directory.
        bind if bind.port() == 0 => Ready::read(&config.node.data_dir)?.http.parse().ok()?,
        bind => bind,
    };
    TcpStream::connect_timeout(&address, ANSWER_MAX).ok()
}

/// The answer of `/readyz`. `None` if nothing answers in plain text.
fn said(config: &Config) -> Option<Value> {
    let mut stream = port(config)?;
    stream.set_read_timeout(Some(ANSWER_MAX)).ok()?;
    stream.write_all(b"GET /readyz HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n").ok()?;
    let answer = String::from_utf8(bounded::read(stream, SETTINGS_BYTES_MAX).ok()?).ok()?;
    serde_json::from_str(answer.split_once("\r\n\r\n")?.1).ok()
}

/// Why the node is not ready, and its warnings.
fn readiness(said: &Value) -> Vec<Finding> {
    let mut found: Vec<Finding> =
        told(said, "reasons").map(|(found, remedy)| Finding::problem("node", found, remedy)).collect();
    if found.is_empty() {
        found.push(Finding::ok("node", "it serves"));
    }
    found.extend(told(said, "warnings").map(|(found, remedy)| Finding::warning("node", found, remedy)));
    found
}

/// Splits each text into problem and remedy. The node separates them with a semicolon.
fn told<'s>(said: &'s Value, list: &str) -> impl Iterator<Item = (&'s str, &'s str)> {
    let texts = said[list].as_array().into_iter().flatten().filter_map(|one| one["reason"].as_str());
    texts.map(|text| text.split_once("; ").unwrap_or((text, "read its log if this persists")))
}

/// The closest existing parent of the directory, or the directory itself.
fn nearest(data_dir: &Path) -> &Path {
    data_dir.ancestors().find(|path| path.is_dir()).unwrap_or(Path::new("."))
}

fn rooms(place: &Path, config: &Config) -> Vec<Finding> {
    let of_one = |(file_system, consequence): (guard::FileSystem, Option<&'static str>)| {
        let space = file_system.space;
        let part = file_system.part.name();
        let found = format!("{} GiB of {} GiB are free for {part}", space.free >> 30, space.total >> 30);
        match consequence {
            None => Finding::ok("disk space", found),
            Some(consequence) => Finding::problem(
                "disk space",
                found,
                format!("free some space: {consequence}; the thresholds are under [disk] in cluster.toml"),
            ),
        }
    };
    guard::look_once(place, &config.disk).into_iter().map(of_one).collect()
}

fn speed(place: &Path) -> Finding {
    match measure_disk(place, DISK_LOOK) {
        Ok(per_s) => synced(per_s.into()),
        Err(fault) => {
            Finding::problem("disk speed", fault.message, format!("let the node's user write to {}", place.display()))
        }
    }
}

fn synced(per_s: u64) -> Finding {
    let found = format!("{per_s} appends of 4 KiB with fdatasync a second");
    match per_s {
        SYNCS_PER_S_MIN.. => Finding::ok("disk speed", found),
        _ => Finding::warning(
            "disk speed",
            found,
            "put data_dir on a disk that syncs faster: each accepted batch of jobs waits for it",
        ),
    }
}

fn key_file(key: UnusableKey) -> Finding {
    if key.is_missing {
        Finding::warning("key file", key.reason, "copy the key to this machine, unless its node belongs to a pool")
    } else {
        Finding::problem("key file", key.reason, "the file must have the key, mode 0600, and the node's user as owner")
    }
}

fn certificate(config: &Config) -> Finding {
    match Credentials::load(&config.transport.files) {
        Ok(credentials) => {
            let own = credentials.own;
            let now_s = i64::try_from(wall_ms() / 1_000).unwrap_or(i64::MAX);
            life(own.not_after_s, own.life, now_s)
        }
        Err(error) => {
            Finding::problem("certificate", error.to_string(), "restore the files of keys/, or join the cluster again")
        }
    }
}

/// Checks the remaining validity. Certificates are renewed when a third of it is left.
fn life(not_after_s: i64, life: Duration, now_s: i64) -> Finding {
    let left_s = not_after_s - now_s;
    let words = |seconds: i64| span(u64::try_from(seconds).unwrap_or(0).saturating_mul(1_000));
    if left_s <= 0 {
        let remedy =
            "the other nodes refuse it: join again, `quorla node start --join` with a token from `cluster join-token`";
        return Finding::problem("certificate", format!("it expired {} ago", words(-left_s)), remedy);
    }
    let found = format!("it is valid for {}", words(left_s));
    let sixth_s = i64::try_from(life.as_secs() / 6).unwrap_or(i64::MAX);
    match left_s {
        left_s if left_s < sixth_s => {
            Finding::warning("certificate", found, "it should have been renewed by now: read the node's log")
        }
        _ => Finding::ok("certificate", found),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorla_commands::doctor::State;

    #[test]
    fn certificates_are_told_by_what_is_left() {
        const DAY_S: i64 = 86_400;
        let whole = Duration::from_secs(90 * 86_400);
        for (left_s, state) in [(-5, State::Problem), (0, State::Problem), (5, State::Warning), (60 * DAY_S, State::Ok)]
        {
            assert_eq!(life(1_000_000_000 + left_s, whole, 1_000_000_000).state, state, "{left_s}");
        }
    }

    #[test]
    fn a_node_that_does_not_serve_is_a_problem_in_its_own_words() {
        let reason = |text: &str| serde_json::json!([{ "component": "consensus", "reason": text }]);
        let states = |said: &Value| readiness(said).iter().map(|finding| finding.state).collect::<Vec<_>>();
        assert_eq!(states(&serde_json::json!({ "reasons": [], "warnings": [] })), [State::Ok]);
        assert_eq!(
            states(&serde_json::json!({ "reasons": [], "warnings": reason("a clock is off; set it") })),
            [State::Ok, State::Warning]
        );
        let removed = serde_json::json!({ "reasons": reason("this node was removed; join again"), "warnings": [] });
        let found = readiness(&removed);
        let told = (found[0].state, found[0].found.as_str(), found[0].remedy.as_deref());
        assert_eq!((found.len(), told), (1, (State::Problem, "this node was removed", Some("join again"))));
    }

    #[test]
    fn a_slow_disk_is_told() {
        assert_eq!([synced(50).state, synced(SYNCS_PER_S_MIN).state], [State::Warning, State::Ok]);
    }

    #[test]
    fn a_directory_that_is_still_to_be_made_is_looked_at_where_it_will_be() {
        let root = tempfile::tempdir().unwrap();
        assert_eq!(nearest(&root.path().join("a/b")), root.path());
    }

    #[test]
    fn a_configuration_with_faults_is_a_problem() {
        let root = tempfile::tempdir().unwrap();
        let file = root.path().join("cluster.toml");
        std::fs::write(&file, "[node]\ncolour = 1\n").unwrap();
        let found = findings(&file);
        assert_eq!((found.len(), found[0].state), (1, State::Problem));
    }
}
