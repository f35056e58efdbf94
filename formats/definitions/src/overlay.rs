//! Overlays: a second file whose keys replace those of a definition file, such as the settings of production.
//!
//! The two are merged before any key is read, so an overlay has the keys and the checks of a definition. The first file must be
//! valid on its own. A mistake in the result is therefore always one of the overlay.

use std::collections::BTreeSet;

use quorla_api::{FilesDigest, nearest};

use crate::keys::{self, FLAGS};
use crate::mistake::{KeyLocation, Mistake, shortened};
use crate::read::{Parsed, read_tree, texts};
use crate::syntax::{self, Format};
use crate::tree::{Entry, Kind, Node};

/// The key of an overlay that lists the keys to remove.
pub(crate) const UNSET: &str = "unset";
/// The key of an overlay that lists the names which the definition does not have.
pub(crate) const ADD: &str = "add";
/// The key of a definition that lists the overlays which it was made with.
pub(crate) const APPLIED_OVERLAYS: &str = "applied_overlays";

/// Tables whose names users choose, beside those of a job such as `env`.
const NAMED_BY_USERS: [&str; 3] = ["params", "models", "teams"];

/// A definition file or an overlay whose syntax is valid. Its keys are not checked yet.
#[derive(Clone, Debug)]
pub struct DefinitionFile(Node);

impl DefinitionFile {
    /// Without a format, the content decides.
    ///
    /// # Errors
    /// The first mistake of syntax.
    pub fn parse(saved: &[u8], format: Option<Format>) -> Result<Self, Mistake> {
        syntax::parse(saved, format).map(Self)
    }

    /// The value of `name`, and its location.
    ///
    /// # Errors
    /// If it is not text.
    pub fn name(&self) -> Result<Option<(String, KeyLocation)>, Mistake> {
        Entry::root(&self.0).find("name").map(|name| Ok((name.text()?, name.place))).transpose()
    }

    /// Replaces the paths in `files`. `resolve` gives the digest that stands for each, or the reason why it has none.
    ///
    /// # Errors
    /// The first path that is refused.
    pub fn resolve_paths(
        &mut self,
        resolve: &mut dyn FnMut(&str) -> Result<FilesDigest, String>,
    ) -> Result<(), Mistake> {
        crate::files::replace_paths(&mut self.0, resolve)
    }

    /// Reads and checks the keys.
    ///
    /// # Errors
    /// The first mistake that is found.
    pub fn read(&self) -> Result<Parsed, Mistake> {
        read_tree(&self.0)
    }

    /// Replaces keys with those of an overlay, and reads the result.
    ///
    /// # Errors
    /// The first mistake that is found. Its line is one of the overlay, or [`KeyLocation::BELOW_OVERLAY`].
    pub fn overlay(&mut self, overlay: &Self) -> Result<Parsed, Mistake> {
        let overlay = Entry::root(&overlay.0);
        // Called for its error message. Otherwise a list or a text would replace the whole file.
        overlay.entries()?;
        let before = self.0.clone();
        forget_lines(&mut self.0);
        for path in overlay.find(UNSET).iter().flat_map(Entry::items) {
            if !remove(&mut self.0, &path.text()?) {
                return Err(path.place.wrong(format!("the definition has no key {:?}", shortened(&path.text()?))));
            }
        }
        merge(&mut self.0, &overlay, true)?;
        remove(&mut self.0, UNSET);
        remove(&mut self.0, ADD);
        let added = texts(&overlay, ADD)?;
        let mut set = Vec::new();
        check_names(&overlay, "", &[&before], &added, &mut set)?;
        for path in overlay.find(ADD).iter().flat_map(Entry::items) {
            if !set.contains(&path.text()?) {
                return Err(path.place.wrong(format!("this overlay sets no name {:?}", shortened(&path.text()?))));
            }
        }
        self.read()
    }
}

fn forget_lines(node: &mut Node) {
    node.line = KeyLocation::BELOW_OVERLAY;
    match &mut node.kind {
        Kind::Null | Kind::Text(_) | Kind::Literal { .. } => {}
        Kind::List(items) => items.iter_mut().for_each(forget_lines),
        Kind::Table(pairs) => pairs.iter_mut().for_each(|(_, value)| forget_lines(value)),
    }
}

/// Removes a key such as `env.DEBUG` or `steps.fetch.timeout`, and returns whether it was there. Names may contain dots.
fn remove(node: &mut Node, path: &str) -> bool {
    let below = |name: &str| path.strip_prefix(name)?.strip_prefix('.');
    match &mut node.kind {
        Kind::Null | Kind::Text(_) | Kind::Literal { .. } => false,
        Kind::Table(pairs) => {
            pairs.extract_if(.., |(key, _)| key == path).count() > 0
                || pairs.iter_mut().any(|(key, value)| below(key).is_some_and(|rest| remove(value, rest)))
        }
        Kind::List(steps) => {
            steps.extract_if(.., |step| name_of(step) == Some(path)).count() > 0
                || steps.iter_mut().any(|step| name_of(step).and_then(below).is_some_and(|rest| remove(step, rest)))
        }
    }
}

/// Tables are merged key by key, and any other value is replaced. `is_part`: they are the top of a file, or a step.
fn merge(old: &mut Node, new: &Entry<'_>, is_part: bool) -> Result<(), Mistake> {
    let (Kind::Table(pairs), true) = (&mut old.kind, new.is_table()) else {
        *old = new.node.clone();
        return Ok(());
    };
    let mut added = Vec::new();
    for entry in new.entries()? {
        match pairs.iter_mut().find(|(key, _)| key == entry.name) {
            None => added.push((entry.name.to_owned(), entry.node.clone())),
            Some((_, Node { kind: Kind::List(steps), .. })) if is_part && entry.name == "steps" => {
                merge_steps(steps, &entry)?;
            }
            // An input is data, in which a misspelt key could not be noticed.
            Some((_, input)) if is_part && entry.name == "input" => *input = entry.node.clone(),
            Some((_, value)) => merge(value, &entry, false)?,
        }
    }
    pairs.extend(added);
    old.line = new.node.line;
    Ok(())
}

fn merge_steps(old: &mut [Node], new: &Entry<'_>) -> Result<(), Mistake> {
    if !matches!(&new.node.kind, Kind::List(steps) if !steps.is_empty()) {
        return Err(new.expected("a list of the steps to change, each with its `name`"));
    }
    let mut changed = BTreeSet::new();
    for step in new.items() {
        let name = step.require("name", "the step to change")?;
        let text = name.text()?;
        let Some(position) = old.iter().position(|step| name_of(step) == Some(text.as_str())) else {
            return Err(not_in_definition(&name.place, &text, old.iter().filter_map(name_of), None));
        };
        if !changed.insert(position) {
            return Err(name.place.wrong("the overlay has this step twice; keep one"));
        }
        merge(&mut old[position], &step, true)?;
    }
    Ok(())
}

/// Refuses names that the definition does not have, such as a misspelt variable: the old value would silently stay in use.
/// `known` are the same table of the definition, and those that it takes defaults from. `added` are the paths in `add`. `set` gets
/// the paths of all names, which begin with `prefix`.
fn check_names(
    part: &Entry<'_>,
    prefix: &str,
    known: &[&Node],
    added: &[String],
    set: &mut Vec<String>,
) -> Result<(), Mistake> {
    for table in part.entries()? {
        if table.name == "steps" {
            for step in table.items() {
                let Some(name) = name_of(step.node) else { continue };
                let Some(old) = known.iter().find_map(|top| step_named(top, name)) else { continue };
                check_names(
                    &table.child(name, step.node),
                    &format!("steps.{name}."),
                    &[known, &[old]].concat(),
                    added,
                    set,
                )?;
            }
        } else if let Some(kind) = kind_of_names(table.name).filter(|_| table.is_table()) {
            let tables = known.iter().flat_map(|part| pairs(part)).filter(|(key, _)| kind_of_names(key) == Some(kind));
            let names: BTreeSet<&str> =
                tables.flat_map(|(_, table)| pairs(table)).map(|(name, _)| name.as_str()).collect();
            for entry in table.entries()? {
                let path = format!("{prefix}{}.{}", table.name, entry.name);
                if !names.contains(entry.name) && !added.contains(&path) {
                    return Err(not_in_definition(&entry.place, entry.name, names.iter().copied(), Some(&path)));
                }
                set.push(path);
            }
        }
    }
    Ok(())
}

/// For a table whose names users choose: a word that all tables with the same names share. `secrets` sets variables, like `env`.
fn kind_of_names(key: &str) -> Option<&str> {
    match FLAGS.iter().find(|flag| flag.key == key).map_or(key, |flag| flag.field) {
        "secrets" => Some("env"),
        field if NAMED_BY_USERS.contains(&field) => Some(field),
        field => keys::members(field).filter(Vec::is_empty).map(|_| field),
    }
}

/// `path` is set if `add` can declare the name.
fn not_in_definition<'a>(
    place: &KeyLocation,
    name: &str,
    known: impl Iterator<Item = &'a str>,
    path: Option<&str>,
) -> Mistake {
    let name = shortened(name);
    let advice = match (nearest(&name, known), path) {
        (Some(meant), None) => format!("did you mean `{meant}`?"),
        (Some(meant), Some(path)) => format!("did you mean `{meant}`? If it is new, write add = [{path:?}]"),
        (None, Some(path)) => format!("if it is new, write add = [{path:?}]"),
        (None, None) => "an overlay adds no steps, so add it there first".to_owned(),
    };
    place.wrong(format!("the definition has no {name:?}; {advice}"))
}

fn pairs(node: &Node) -> &[(String, Node)] {
    if let Kind::Table(pairs) = &node.kind { pairs } else { &[] }
}

fn step_named<'a>(top: &'a Node, name: &str) -> Option<&'a Node> {
    let Kind::List(steps) = &top.find("steps")?.kind else { return None };
    steps.iter().find(|step| name_of(step) == Some(name))
}

fn name_of(step: &Node) -> Option<&str> {
    step.find("name")?.text()
}
