//! Finds the secrets of a job in the files that it has written, while they are hashed (R211).
//!
//! It does not know the values, or in which forms they count. No file is changed: one with a secret is left out as a whole.

use std::fmt;

use super::directory::JobDirectory;
use super::some_of;
use crate::entry::{Content, Entry};
use crate::error::Error;
use crate::path::SetPath;
use crate::read::FileToHash;

/// The secrets of a job.
pub trait Secrets: fmt::Debug + Send + Sync {
    /// Whether these bytes contain one of them.
    fn are_in(&self, bytes: &[u8]) -> bool;

    /// The length of the longest text that [`Self::are_in`] looks for.
    fn bytes_max(&self) -> usize;
}

/// A file of a job's directory that is about to be saved.
pub(super) struct FileToSave<'a> {
    pub(super) file: FileToHash<'a>,
    /// Its position in [`JobDirectory::roots`].
    pub(super) root: usize,
    /// What the job was given at its path.
    pub(super) given: Option<&'a Entry>,
}

impl JobDirectory {
    /// Hashes a file. `None` if the job has written it, and it contains a secret.
    pub(super) fn content_without_secrets(
        &self,
        FileToSave { file, root, given }: &FileToSave<'_>,
        buffer: &mut Vec<u8>,
        progress: &mut dyn FnMut(u64) -> bool,
    ) -> Result<Option<Content>, Error> {
        let Some(secrets) = self.secrets.as_deref().filter(|_| *root == 0) else {
            return file.content(buffer, progress).map(Some);
        };
        let overlap = secrets.bytes_max();
        let mut is_found = false;
        // The end of one piece and the start of the next, for a value that lies in both.
        let mut border: Vec<u8> = Vec::new();
        let content = file.content_shown_to(buffer, progress, &mut |piece| {
            border.extend_from_slice(&piece[..piece.len().min(overlap)]);
            is_found = is_found || secrets.are_in(&border) || secrets.are_in(piece);
            border = piece[piece.len().saturating_sub(overlap)..].to_vec();
        })?;
        let is_given = given.and_then(Entry::content).is_some_and(|given| given.has_bytes_of(&content));
        Ok((is_given || !is_found).then_some(content))
    }
}

/// Why these files are not saved. `None` if there are none.
pub(super) fn fault(paths: &mut [SetPath]) -> Option<String> {
    paths.sort();
    (!paths.is_empty()).then(|| format!("these contain the value of a secret, and are left out: {}", some_of(&*paths)))
}
