//! `--overlay`: files whose keys replace those of definitions. Each must find its definition, by name.

use std::path::{Path, PathBuf};

use quorla_client::nearest;
use quorla_definitions::{DefinitionFile, KeyLocation, Mistake, Parsed};

use super::files::{STDIN, directory_of};
use super::sets::Paths;

/// A mistake, and the name of its file.
pub(super) type FileMistake = (String, Mistake);

/// An overlay that has not been applied yet.
pub(super) struct Overlay {
    /// The name of its file.
    name: String,
    /// Its own paths are relative to the directory of this one.
    path: PathBuf,
    keys: DefinitionFile,
    /// The name of its definition, and where it has that.
    target: Option<(String, KeyLocation)>,
}

impl Overlay {
    /// It may leave out `name` only if the command has one definition.
    pub(super) fn new(name: &str, path: &Path, keys: DefinitionFile, definitions: usize) -> Result<Self, Mistake> {
        let target = keys.name()?;
        if target.is_none() && definitions > 1 {
            return Err(Mistake::of_file("`name` is missing: it says which of the definitions this overlay changes"));
        }
        Ok(Self { name: name.to_owned(), path: path.to_owned(), keys, target })
    }

    pub(super) fn is_for(&self, definition: &str) -> bool {
        self.target.as_ref().is_none_or(|(name, _)| name == definition)
    }

    /// The name under which the cluster remembers it: its path from the nearest directory that also has the definition. That is
    /// the same in every copy of a project, wherever the command runs.
    pub(super) fn recorded_name(&self, definition_directory: &Path) -> String {
        if self.path == Path::new(STDIN) {
            return self.name.clone();
        }
        let whole = |directory: &Path| Path::new(".").join(directory).canonicalize().unwrap_or_default();
        let own = whole(directory_of(&self.path));
        let shared = own.iter().zip(&whole(definition_directory)).take_while(|(one, other)| one == other).count();
        own.iter().skip(shared).chain(self.path.file_name()).collect::<PathBuf>().display().to_string()
    }

    /// Changes the file, and adds the overlay's paths to those of the file.
    pub(super) fn apply(mut self, file: &mut DefinitionFile, paths: &mut Paths) -> Result<Parsed, FileMistake> {
        let resolved = self.keys.resolve_paths(&mut |text| paths.add(directory_of(&self.path), text));
        let parsed = resolved.and_then(|()| file.overlay(&self.keys));
        parsed.map_err(|mistake| (self.name, mistake))
    }

    /// The mistake of an overlay that is for none of these definitions.
    pub(super) fn unmatched<'a>(self, definitions: impl Iterator<Item = &'a str>) -> Option<FileMistake> {
        let (name, place) = self.target?;
        let advice = nearest(&name, definitions).map_or_default(|meant| format!("; did you mean `{meant}`?"));
        Some((self.name, place.wrong(format!("no definition of this command is named {name:?}{advice}"))))
    }
}
