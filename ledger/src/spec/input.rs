//! The input of a job that the ledger makes itself: bytes, or a file set if they are too many.

use quorla_api::{Constraint, FilesDigest, LabelRule};

use super::JobSpec;

/// The label of workers that understand calls with files. Stored jobs name it, so it lacks the reserved prefix for good.
pub const READS_FILES: &str = "quorla:reads-files";

impl JobSpec {
    /// Sets its standard input, in place of a large one. A function gets JSON even if there is no input.
    pub(crate) fn set_input(&mut self, input: Vec<u8>) {
        let options = &mut self.program.options;
        let has_other_files = !options.files.is_empty() || !options.input_sets.is_empty();
        if !input.is_empty() && options.large_input.take().is_some() && !has_other_files {
            self.demand.constraints.retain(|constraint| constraint.label != READS_FILES);
        }
        let needs_null = input.is_empty() && self.demand.calls_function() && options.large_input.is_none();
        self.program.stdin = if needs_null { "null".into() } else { input.into() };
    }

    /// Makes the file `input` of this set its input.
    pub(crate) fn set_large_input(&mut self, digest: FilesDigest) {
        self.program.stdin = Default::default();
        self.program.options.large_input = Some(digest);
        self.need_files();
    }

    /// Names the sets to which its input refers, so that they don't expire.
    pub(crate) fn set_input_sets(&mut self, sets: Vec<FilesDigest>) {
        if !sets.is_empty() {
            self.need_files();
        }
        self.program.options.input_sets = sets;
    }

    /// Keeps a call from workers that don't understand files.
    pub(crate) fn need_files(&mut self) {
        let is_missing = self.demand.constraints.iter().all(|constraint| constraint.label != READS_FILES);
        if self.demand.calls_function() && is_missing {
            self.demand.constraints.push(Constraint { label: READS_FILES.to_owned(), rule: LabelRule::Exists });
        }
    }
}
