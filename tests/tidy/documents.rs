//! References lead somewhere: cited rules are defined, and the links and source paths in Markdown files exist.
//!
//! Does not follow links to other sites, and reads only as much Markdown as these pages use.

use std::collections::{BTreeMap, BTreeSet};

use super::findings::Finding;

/// Defines each invariant and rule in a table row that starts with its number.
const RULES: &str = "docs/internals/RULES.md";

/// The files that references may name. Paths are relative to the root of the tree.
pub(super) struct Files {
    /// Every file and folder.
    paths: BTreeSet<String>,
    texts: BTreeMap<String, String>,
}

impl Files {
    /// Takes the paths of all files, and the contents of the text files among them.
    pub(super) fn new(files: &[String], texts: Vec<(String, String)>) -> Self {
        let folders = files.iter().flat_map(|file| file.match_indices('/').map(|(end, _)| file[..end].to_owned()));
        Self { paths: folders.chain(files.iter().cloned()).collect(), texts: texts.into_iter().collect() }
    }

    /// The text files to check. The files of a release never change, so they are left out.
    fn checked(&self) -> impl Iterator<Item = (&str, &str)> {
        let texts = self.texts.iter().map(|(path, text)| (path.as_str(), text.as_str()));
        texts.filter(|(path, _)| !super::tree::is_released(path))
    }

    fn pages(&self) -> impl Iterator<Item = (&str, &str)> {
        self.checked().filter(|(path, _)| has_extension(path, "md"))
    }

    /// Why a link on `page` is broken; `None` if it works.
    fn link_problem(&self, page: &str, link: &str) -> Option<String> {
        let (file, anchor) = link.split_once('#').map_or((link, None), |(file, anchor)| (file, Some(anchor)));
        let target = if file.is_empty() { Some(page.to_owned()) } else { resolve(page, file) };
        let Some(target) = target.filter(|target| self.paths.contains(target)) else {
            return Some(format!("the link to {link} names no file or folder"));
        };
        let anchor = anchor?;
        let is_heading = self.texts.get(&target).is_some_and(|text| anchors(text).any(|known| known == anchor));
        (!is_heading).then(|| format!("{target} has no heading #{anchor}"))
    }

    /// Whether this inline code looks like a path of the tree, and is none. A Rust file may be named by the end of its path.
    fn is_missing_source(&self, code: &str) -> bool {
        let is_path = code.chars().all(|letter| letter.is_ascii_alphanumeric() || "/._-".contains(letter));
        let has_placeholder = code.split('/').any(|part| part == "VERSION");
        let is_from_root = code.split_once('/').is_some_and(|(first, _)| self.paths.contains(first));
        let is_rust_file = has_extension(code, "rs");
        if !is_path || has_placeholder || !(is_from_root || is_rust_file) {
            return false;
        }
        let ending = format!("/{code}");
        let is_shortened = is_rust_file && self.paths.iter().any(|path| path.ends_with(&ending));
        !self.paths.contains(code.trim_end_matches('/')) && !is_shortened
    }
}

/// Every invariant and rule that any file cites has a row in [`RULES`].
pub(super) fn cited_rules_are_defined(files: &Files) -> Vec<Finding> {
    let rows = files.texts.get(RULES).into_iter().flat_map(|text| text.lines());
    let defined: BTreeSet<&str> = rows.filter_map(|row| Some(row.strip_prefix("| ")?.split_once(" |")?.0)).collect();
    let mut found = Vec::new();
    for (path, text) in files.checked() {
        for (index, line) in text.lines().enumerate() {
            let undefined = citations(line).filter(|cited| !defined.contains(cited));
            let finding = |cited| Finding::new("undefined-rule", path, index + 1, format!("define {cited} in {RULES}"));
            found.extend(undefined.map(finding));
        }
    }
    found
}

/// Every relative link of a Markdown file names a file or folder, and its anchor a heading there.
pub(super) fn links_lead_somewhere(files: &Files) -> Vec<Finding> {
    let mut found = Vec::new();
    for (page, text) in files.pages() {
        for (number, line) in prose(text) {
            let outside_code = line.split('`').step_by(2);
            let links =
                outside_code.flat_map(|part| part.split("](").skip(1)).filter_map(|rest| rest.split(')').next());
            let problems = links.filter(|link| !link.contains(':')).filter_map(|link| files.link_problem(page, link));
            found.extend(problems.map(|what| Finding::new("link", page, number, what)));
        }
    }
    found
}

/// Every path of the tree that a Markdown file names in inline code exists.
pub(super) fn named_sources_exist(files: &Files) -> Vec<Finding> {
    let mut found = Vec::new();
    for (page, text) in files.pages() {
        for (number, line) in prose(text) {
            let missing = line.split('`').skip(1).step_by(2).filter(|code| files.is_missing_source(code));
            found.extend(missing.map(|code| Finding::new("source-path", page, number, format!("there is no {code}"))));
        }
    }
    found
}

/// Words such as `I3` and `R16`, except the variants of enums, which follow `::`.
fn citations(line: &str) -> impl Iterator<Item = &str> {
    let words = line.split(|letter: char| !letter.is_alphanumeric() && !"_:".contains(letter));
    words.map(|word| word.trim_end_matches(':')).filter(|word| {
        let number = word.strip_prefix(['I', 'R']).unwrap_or_default();
        (1..=3).contains(&number.len())
            && !number.starts_with('0')
            && number.bytes().all(|digit| digit.is_ascii_digit())
    })
}

/// The lines outside of fenced code blocks, with their numbers.
fn prose(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut in_block = false;
    (1..).zip(text.lines()).filter(move |(_, line)| {
        let is_fence = line.trim_start().starts_with("```");
        in_block ^= is_fence;
        !in_block && !is_fence
    })
}

/// The anchors of a page's headings, as GitHub derives them.
fn anchors(text: &str) -> impl Iterator<Item = String> {
    prose(text).filter(|(_, line)| line.starts_with('#')).map(|(_, heading)| {
        let words = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        words.chars().filter(|letter| letter.is_alphanumeric() || "-_".contains(*letter)).collect()
    })
}

/// The path from the root that a link on `page` names; `None` if it leaves the tree.
fn resolve(page: &str, link: &str) -> Option<String> {
    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in link.split('/').filter(|part| !["", "."].contains(part)) {
        if part == ".." {
            parts.pop()?;
        } else {
            parts.push(part);
        }
    }
    Some(parts.join("/"))
}

fn has_extension(path: &str, extension: &str) -> bool {
    path.rsplit_once('.').is_some_and(|(name, last)| !name.is_empty() && last == extension)
}

#[cfg(test)]
mod tests {
    use super::{Files, Finding, RULES, cited_rules_are_defined, links_lead_somewhere, named_sources_exist};

    /// The number of findings in a small tree whose `docs/PAGE.md` has this text.
    fn count(check: fn(&Files) -> Vec<Finding>, page: &str) -> usize {
        let texts = [
            ("docs/PAGE.md", page),
            ("README.md", "## `/readyz` says: no\n```sh\n# comment\n```\n"),
            (RULES, "| R1 | a rule that mentions nothing |\n| I1 | an invariant |\n"),
            ("node/src/run/base.rs", ""),
            ("tests/released/0.1.0/NOTES.md", "R2 [a](gone.md) `node/gone`"),
        ];
        let paths: Vec<String> = texts.iter().map(|(path, _)| *path).chain(["docs/a.png"]).map(str::to_owned).collect();
        check(&Files::new(&paths, texts.map(|(path, text)| (path.to_owned(), text.to_owned())).into())).len()
    }

    #[test]
    fn undefined_rules_are_found() {
        for (text, expected) in [("(R1, I1)", 0), ("// I2: why", 1), ("R1-R10", 1), ("Kind::I16 R2D2 R R_2 R0", 0)] {
            assert_eq!(count(cited_rules_are_defined, text), expected, "{text}");
        }
    }

    #[test]
    fn broken_links_are_found() {
        for (text, expected) in [
            ("[a](../README.md#readyz-says-no) ![b](a.png) [c](internals/) [d](https://example.org/x#y)", 0),
            ("# Own heading\n[a](#own-heading)", 0),
            ("`[a](gone.md)`\n```\n[a](gone.md)\n```", 0),
            ("[a](README.md) [`b`](../../README.md)", 2),
            ("[a](../README.md#comment) [b](#gone) [c](a.png#x)", 3),
        ] {
            assert_eq!(count(links_lead_somewhere, text), expected, "{text}");
        }
    }

    #[test]
    fn missing_source_paths_are_found() {
        for (text, expected) in [
            ("`node/src/run/base.rs` `node/src/` `node/src` `run/base.rs` `base.rs`", 0),
            ("`keys/` `5/s` `/v1/jobs` `node/src/*/http.rs` `tests/released/VERSION` `.rs`", 0),
            ("`node/src/gone.rs` `node/gone/` `ase.rs` `moved/src/base.rs`", 4),
        ] {
            assert_eq!(count(named_sources_exist, text), expected, "{text}");
        }
    }
}
