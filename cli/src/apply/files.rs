//! Finds, reads and checks all files of one `quorla apply`. A mistake in any of them refuses them all.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, IsTerminal as _, Read};
use std::path::{Path, PathBuf};

use quorla_client::codec::encode_body;
use quorla_client::limits::{APPLY_BYTES_MAX, DEFINITION_FILE_BYTES_MAX, DEFINITIONS_MAX};
use quorla_client::{Definition, Error, ErrorBody};
use quorla_definitions::{DefinitionFile, Format, Mistake, Parsed, StepOverrides};

use super::overlays::{FileMistake, Overlay};
use super::{abridged, progress, sets::Paths};
use crate::exit::Exit;
use crate::fault::Fault;
use crate::output::Output;

/// The path that stands for standard input.
pub(super) const STDIN: &str = "-";
/// Files of other tools, which projects have beside their definitions. Any other file must be a definition: one that was left out
/// for its content could be a definition with a misspelt key.
const OF_OTHER_TOOLS: [&str; 16] = [
    "Cargo.toml",
    "biome.json",
    "bunfig.toml",
    "compose.yaml",
    "compose.yml",
    "deno.json",
    "docker-compose.yaml",
    "docker-compose.yml",
    "jsconfig.json",
    "package-lock.json",
    "package.json",
    "pnpm-lock.yaml",
    "pnpm-workspace.yaml",
    "pyproject.toml",
    "ruff.toml",
    "uv.toml",
];

/// A checked definition, and the name of its file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct File {
    pub(super) name: String,
    pub(super) definition: Definition,
    /// The defaults that its steps replace.
    pub(super) overrides: StepOverrides,
    /// The paths in its `files`.
    pub(super) paths: Paths,
    /// Warnings about likely mistakes in these files.
    pub(super) warnings: Vec<String>,
}

pub(super) fn read_all(arguments: &[PathBuf], overlays: &[PathBuf], output: &Output) -> Result<Vec<File>, Fault> {
    if arguments.iter().chain(overlays).filter(|path| *path == Path::new(STDIN)).count() > 1 {
        return Err(Fault::usage("apply definitions: standard input can be read only once").hint("Write - only once."));
    }
    let overlay_paths = expand(overlays, &BTreeSet::new())?;
    // An overlay may be in the directory of the definitions.
    let paths = expand(arguments, &overlay_paths.iter().filter_map(|path| path.canonicalize().ok()).collect())?;
    let mut mistakes = Vec::new();
    let mut overlays = Vec::new();
    for path in &overlay_paths {
        let name = name_of(path);
        match parse(path, output)?.and_then(|keys| Overlay::new(&name, path, keys, paths.len())) {
            Ok(overlay) => overlays.push(overlay),
            Err(mistake) => mistakes.push((name, mistake)),
        }
    }
    let bar = progress(paths.len(), "files read", output);
    let mut files = Vec::new();
    let mut file_of_name = BTreeMap::new();
    let mut bytes = 0;
    for path in bar.wrap_iter(paths.iter()) {
        let parsed = parse(path, output)?.map_err(|mistake| (name_of(path), mistake));
        match parsed.and_then(|keys| read(path, keys, &mut file_of_name, &mut overlays)) {
            Ok(file) => {
                bytes += encode_body(&file.definition).expect("the check of a definition encodes it").len();
                files.push(file);
            }
            Err(mistake) => mistakes.push(mistake),
        }
        if bytes > APPLY_BYTES_MAX {
            return Err(too_much(&format!("{APPLY_BYTES_MAX} bytes of definitions")));
        }
    }
    // A file with a mistake may be the one that an overlay is for.
    if files.len() == paths.len() {
        let names = || file_of_name.keys().map(String::as_str);
        mistakes.extend(overlays.into_iter().filter_map(|overlay| overlay.unmatched(names())));
    }
    refusal(&mistakes, paths.len() + overlay_paths.len()).map_or(Ok(files), Err)
}

/// Refuses the first path that does not exist.
pub(super) fn check_present<'a>(mut paths: impl Iterator<Item = &'a PathBuf>) -> Result<(), Fault> {
    paths.try_for_each(|path| path.metadata().map(drop).map_err(|error| unreadable(&name_of(path), &error)))
}

/// Reads the keys of a definition, and takes its overlays out of the list.
fn read(
    path: &Path,
    mut keys: DefinitionFile,
    file_of_name: &mut BTreeMap<String, String>,
    overlays: &mut Vec<Overlay>,
) -> Result<File, FileMistake> {
    let name = name_of(path);
    let mut paths = Paths::default();
    let parsed = keys.resolve_paths(&mut |text| paths.add(directory_of(path), text)).and_then(|()| keys.read());
    let Parsed { mut definition, name_place, mut overrides } = parsed.map_err(|mistake| (name.clone(), mistake))?;
    if let Some(other) = file_of_name.insert(definition.name.clone(), name.clone()) {
        return Err((name, name_place.wrong(format!("{other} defines {} too; rename or remove one", definition.name))));
    }
    let own: Vec<Overlay> = overlays.extract_if(.., |overlay| overlay.is_for(&definition.name)).collect();
    let mut applied = definition.applied_overlays.clone();
    for overlay in own {
        let recorded = overlay.recorded_name(directory_of(path));
        if !applied.contains(&recorded) {
            applied.push(recorded);
        }
        Parsed { definition, overrides, .. } = overlay.apply(&mut keys, &mut paths)?;
    }
    definition.applied_overlays = applied;
    paths.keep_those_of(&definition);
    Ok(File { name, definition, overrides, paths, warnings: Vec::new() })
}

/// A file that can't be read ends the command. One with a mistake is reported together with the others.
fn parse(path: &Path, output: &Output) -> Result<Result<DefinitionFile, Mistake>, Fault> {
    let saved = content(path, output).map_err(|error| unreadable(&name_of(path), &error))?;
    Ok(DefinitionFile::parse(&saved, Format::of_path(path)))
}

fn name_of(path: &Path) -> String {
    if path == Path::new(STDIN) { "standard input".to_owned() } else { path.display().to_string() }
}

pub(super) fn directory_of(path: &Path) -> &Path {
    path.parent().unwrap_or_else(|| Path::new(""))
}

/// Replaces each directory with its definition files, except those whose canonical paths are in `left_out`.
fn expand(arguments: &[PathBuf], left_out: &BTreeSet<PathBuf>) -> Result<Vec<PathBuf>, Fault> {
    let mut paths = Vec::new();
    for path in arguments {
        let name = path.display().to_string();
        let found = match path != Path::new(STDIN) && path.is_dir() {
            true => list(path, left_out).map_err(|error| unreadable(&name, &error))?,
            false => vec![path.clone()],
        };
        if found.is_empty() {
            let message = format!("apply definitions: the directory {name} has no .toml, .yaml, .yml or .json files");
            return Err(Fault::usage(message).hint("Subdirectories are not read: name each of them."));
        }
        paths.extend(found);
        if paths.len() > DEFINITIONS_MAX {
            return Err(too_much(&format!("{DEFINITIONS_MAX} files")));
        }
    }
    Ok(paths)
}

fn list(directory: &Path, left_out: &BTreeSet<PathBuf>) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in std::fs::read_dir(directory)? {
        let path = entry?.path();
        let is_hidden = path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
        // A broken link stays in the list, so that it is reported.
        let is_special = || path.metadata().is_ok_and(|metadata| !metadata.is_file());
        let is_left_out = || !left_out.is_empty() && path.canonicalize().is_ok_and(|path| left_out.contains(&path));
        if Format::of_path(&path).is_some() && !is_hidden && !is_of_other_tool(&path) && !is_special() && !is_left_out()
        {
            paths.push(path);
        }
        if paths.len() > DEFINITIONS_MAX {
            break;
        }
    }
    paths.sort();
    Ok(paths)
}

fn is_of_other_tool(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    OF_OTHER_TOOLS.contains(&name) || name.starts_with("tsconfig.") || name.ends_with(".schema.json")
}

/// Reads at most one byte more than a file may have.
fn content(path: &Path, output: &Output) -> io::Result<Vec<u8>> {
    let is_stdin = path == Path::new(STDIN);
    if is_stdin && io::stdin().is_terminal() {
        output.say("quorla: reading a definition from standard input; end it with Ctrl-D");
    }
    let reader: Box<dyn Read> = if is_stdin { Box::new(io::stdin()) } else { Box::new(std::fs::File::open(path)?) };
    let bound = u64::try_from(DEFINITION_FILE_BYTES_MAX).expect("the size of a file fits 64 bits");
    let mut saved = Vec::new();
    reader.take(bound + 1).read_to_end(&mut saved)?;
    Ok(saved)
}

fn unreadable(name: &str, error: &io::Error) -> Fault {
    Fault::other(format!("read {name}"), error).hint("Check the path and its permissions. Nothing was applied.")
}

fn too_much(limit: &str) -> Fault {
    let message = format!("apply definitions: there are more than {limit}, and nothing was applied");
    Fault::new(Exit::LIMITED, "limit_exceeded", message).hint("Apply fewer files at a time.")
}

/// The first mistake decides about the code and the exit code. `None` without mistakes.
fn refusal(mistakes: &[FileMistake], total: usize) -> Option<Fault> {
    let (_, first) = mistakes.first()?;
    let which = match mistakes.len() {
        _ if total == 1 => "the file has a mistake".to_owned(),
        1 => format!("1 of {total} files has a mistake"),
        count => format!("{count} of {total} files have mistakes"),
    };
    let refusal = ErrorBody::new(first.code, format!("apply definitions: {which}, and nothing was applied"));
    let details = abridged(mistakes.iter().map(|(name, mistake)| format!("{name}: {mistake}")).collect());
    let fault = Fault { details, ..Error::from(refusal).into() };
    Some(fault.hint("`quorla apply --help` has an example, and docs/reference/definition-keys.md lists all keys."))
}
