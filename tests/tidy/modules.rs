//! Which modules within the node's crates may use which. The compiler would also accept modules that use each other.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::findings::Finding;
use super::source::Source;
use super::tokens::Token;

/// The modules of each crate, from the lowest to the highest. Each may use only those before it; others are free.
const ORDERS: &[(&str, &[&str])] = &[
    ("node/base/src/", &["paths", "clock", "abilities", "store_address", "identity", "config", "directories", "log"]),
    (
        "node/network/src/",
        &[
            "frames",
            "peers",
            "inspection",
            "hook",
            "search",
            "replica",
            "endpoint",
            "transport",
            "gossip",
            "remote",
            "source",
            "link",
            "trust",
        ],
    ),
    ("node/data/src/", &["guard", "files", "output", "recovery", "backup", "attempt_files", "attempt_images"]),
];

/// The crate whose modules may be in any order, as long as they have one.
const ANSWERS: &str = "node/answers/src/";

/// For each module: the other modules that it uses, each with one place where it does.
type Uses<'s> = BTreeMap<&'s str, BTreeMap<&'s str, Finding>>;

/// No listed module uses a higher one, except in tests.
pub(super) fn node_modules_point_down(source: &Source) -> Vec<Finding> {
    let found = ORDERS.iter().find_map(|(folder, order)| Some((source.path.strip_prefix(folder)?, *order)));
    let Some((path, order)) = found else { return Vec::new() };
    let rank = |module: &str| order.iter().position(|name| *name == module);
    let Some(own) = path.split(['/', '.']).next().and_then(rank) else { return Vec::new() };
    let higher = used_by(source, path).into_iter().filter(|(_, name)| rank(name).is_some_and(|other| other > own));
    higher.map(|(index, name)| source.finding("modules", index, format!("{} may not use {name}", order[own]))).collect()
}

/// No top-level module of the answers uses itself through others, except in tests. Reports the uses of the shortest circle.
pub(super) fn answers_have_no_circle(sources: &[Source]) -> Vec<Finding> {
    let files = || sources.iter().filter_map(|source| Some((source, source.path.strip_prefix(ANSWERS)?)));
    let (root, _) = files().find(|(_, path)| *path == "lib.rs").expect("the crate of the answers has a lib.rs");
    let mut uses = Uses::new();
    for (source, path) in files() {
        let own = path.split(['/', '.']).next().unwrap_or_default();
        for (index, name) in used_by(source, path) {
            let used = exported_from(root, name).unwrap_or(name);
            if used != own {
                let finding = source.finding("circle", index, format!("{own} uses {used}, which leads back to it"));
                uses.entry(own).or_default().entry(used).or_insert(finding);
            }
        }
    }
    uses.keys().filter_map(|module| circle_through(module, &uses)).min_by_key(Vec::len).unwrap_or_default()
}

/// The shortest chain of uses that leads from a module back to it.
fn circle_through(start: &str, uses: &Uses<'_>) -> Option<Vec<Finding>> {
    let mut seen = BTreeSet::new();
    let mut open = VecDeque::from([(start, Vec::new())]);
    while let Some((module, chain)) = open.pop_front() {
        for (used, finding) in uses.get(module).into_iter().flatten() {
            let chain: Vec<Finding> = chain.iter().chain([finding]).cloned().collect();
            if *used == start {
                return Some(chain);
            }
            if seen.insert(*used) {
                open.push_back((*used, chain));
            }
        }
    }
    None
}

/// The module from which the root of a crate imports this name.
fn exported_from<'s>(root: &'s Source, name: &str) -> Option<&'s str> {
    let is_imported = |pair: &[Token]| pair[0].text == name && pair[1].text != "::";
    let names =
        |import: &[Token]| import.last().is_some_and(|last| last.text == name) || import.windows(2).any(is_imported);
    root.imports().into_iter().find(|(_, import)| names(import)).map(|(_, import)| import[0].text.as_str())
}

/// The names in the root of its crate that a file uses outside of tests, each with its token. `path` begins at that root.
fn used_by<'s>(source: &'s Source, path: &str) -> Vec<(usize, &'s str)> {
    let up_to_root = ["super", "::"].repeat(path.split('/').count());
    let mut used = Vec::new();
    for root in [["crate", "::"].as_slice(), up_to_root.as_slice()] {
        for index in source.find(root).into_iter().filter(|&index| !source.tokens[index].in_tests) {
            used.extend(used_at(&source.tokens[index + root.len()..]).into_iter().map(|name| (index, name)));
        }
    }
    used
}

/// The modules after `crate::` or its like: one, or several in braces.
fn used_at(tokens: &[Token]) -> Vec<&str> {
    if tokens.first().is_none_or(|first| first.text != "{") {
        return tokens.first().map(|first| first.text.as_str()).into_iter().collect();
    }
    let mut depth = 0_u32;
    let mut used = Vec::new();
    for pair in tokens.windows(2) {
        match pair[0].text.as_str() {
            "{" => depth += 1,
            "}" => depth -= 1,
            _ => {}
        }
        if depth == 0 {
            break;
        }
        if depth == 1 && ["{", ","].contains(&pair[0].text.as_str()) && pair[1].text != "}" {
            used.push(pair[1].text.as_str());
        }
    }
    used
}

#[cfg(test)]
mod tests {
    use super::{ANSWERS, Source, answers_have_no_circle, node_modules_point_down};

    #[test]
    fn a_use_of_a_higher_module_is_found() {
        for (path, text, expected) in [
            ("node/network/src/endpoint/serve.rs", "use crate::transport::duplex;", 1),
            (
                "node/network/src/remote.rs",
                "use crate::{frames::{link, trust}, source::{Source, held}, link::Followers};",
                2,
            ),
            ("node/data/src/files.rs", "fn f() { crate::backup::open() }", 1),
            ("node/network/src/trust/jobs.rs", "use crate::{endpoint::Secret, source::Source};", 0),
            ("node/data/src/files.rs", "#[cfg(test)] mod tests { use crate::backup::Vault; }", 0),
            ("node/base/src/metrics.rs", "use crate::config::Config;", 0),
        ] {
            assert_eq!(node_modules_point_down(&Source::parse(path, text)).len(), expected, "{path}: {text}");
        }
    }

    #[test]
    fn a_circle_is_found_however_its_last_use_is_written() {
        for (path, text, expected) in [
            ("c.rs", "use crate::{d::D, a::A};", 3),
            ("c.rs", "use super::a::A;", 3),
            ("c/part.rs", "fn f() { super::super::b::g() }", 2),
            ("c.rs", "use crate::Exported;", 3),
            ("c/part.rs", "use super::a;", 0),
            ("c/part.rs", "use crate::{c::C, d::a};", 0),
            ("c.rs", "#[cfg(test)] mod tests { use crate::a::A; }", 0),
        ] {
            let others =
                [("lib.rs", "pub use a::{A, Exported};"), ("a.rs", "use crate::b;"), ("b.rs", "use crate::c;")];
            let files = others.into_iter().chain([(path, text)]);
            let sources: Vec<_> = files.map(|(path, text)| Source::parse(&format!("{ANSWERS}{path}"), text)).collect();
            assert_eq!(answers_have_no_circle(&sources).len(), expected, "{path}: {text}");
        }
    }
}
