//! The unpacked images of a node: one copy for each image and user, kept between jobs and across restarts.
//!
//! A copy belongs to the user whose jobs run in it, because they could not write to their layer otherwise. It is in a directory
//! that only the node can enter, and jobs see it only as the lower part of an overlay. It gets its name when it is complete and
//! on disk, and is never removed while an attempt has it.

mod furnish;

use std::{
    collections::HashMap,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use quorla_api::FilesDigest;
use quorla_platform::{
    claim::{MARK, claim},
    gauge::float,
};
use serde::{Deserialize, Serialize};
use tokio::sync::OwnedMutexGuard;

use super::{directories, room};
use crate::{metrics, sandbox::WORK, spec::User};
pub use furnish::FurnishError;

const PURPOSE: &str = "the unpacked images of jobs";
const ROOT: &str = "root";
const LAYOUT: &str = "layout.json";
/// Ends the name of a copy that is being unpacked or removed.
const PARTIAL: &str = "partial";

/// The unpacked images of a node, one copy for each image and user.
#[derive(Debug)]
pub struct Images {
    base: PathBuf,
    state: Mutex<State>,
}

/// An unpacked image, for as long as an attempt uses it.
#[derive(Clone, Debug)]
pub struct Image(Arc<Unpacked>, FilesInPlace);

/// Whether the job sees the files that the image has where its directory is mounted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FilesInPlace {
    Shown,
    Hidden,
}

/// The result of looking up an image.
#[derive(Debug)]
pub enum Lookup {
    /// It is there.
    Found(Image),
    /// The caller must unpack it. Others who look for it wait meanwhile.
    Missing(Vacancy),
}

/// The right to unpack one image for one user.
#[derive(Debug)]
pub struct Vacancy {
    directory: PathBuf,
    user: Option<User>,
    image: OwnedMutexGuard<Option<Image>>,
}

#[derive(Debug, Default)]
struct State {
    /// By the name of the copy's directory.
    slots: HashMap<String, Slot>,
    /// Counts the lookups.
    uses: u64,
}

#[derive(Clone, Debug, Default)]
struct Slot {
    /// Locked while the copy is unpacked or removed.
    image: Arc<tokio::sync::Mutex<Option<Image>>>,
    last_use: u64,
}

#[derive(Debug)]
struct Unpacked {
    root: PathBuf,
    layout: Layout,
    bytes: u64,
}

/// What a sandbox must know of a root file system.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Layout {
    /// Where the job's directory is mounted. The path has no links.
    place: String,
    /// Whether that is the image's `WORKDIR`.
    is_workdir: bool,
    /// Whether the image has files there.
    has_files_in_place: bool,
    has_home: bool,
    has_bash: bool,
}

/// The file beside a root file system.
#[derive(Serialize, Deserialize)]
struct Stored {
    layout: Layout,
    bytes: u64,
}

impl Images {
    /// Finds the copies that an earlier process left in this directory. It is created for the first one. Blocks.
    ///
    /// # Errors
    /// If the directory has other content.
    pub fn open(base: &Path) -> io::Result<Self> {
        let mut state = State::default();
        if base.try_exists()? {
            claim(base, PURPOSE, false).map_err(io::Error::other)?;
            for entry in fs::read_dir(base)? {
                let entry = entry?;
                let Some(name) = entry.file_name().into_string().ok().filter(|name| !name.starts_with(MARK)) else {
                    continue;
                };
                // What is partial or damaged gets an empty slot, and so the next trim removes it.
                let image = Image::read(&entry.path()).filter(|_| !name.ends_with(PARTIAL));
                let name = name.split('.').next().unwrap_or_default().to_owned();
                state.slots.insert(name, Slot { image: Arc::new(image.into()), last_use: 0 });
            }
        }
        Ok(Self { base: base.to_owned(), state: Mutex::new(state) })
    }

    /// The directory with all of them.
    #[must_use]
    pub fn base(&self) -> &Path {
        &self.base
    }

    /// The copy of an image for this user; `None` is the node's own. Waits while another caller unpacks it.
    pub async fn find(&self, digest: FilesDigest, user: Option<User>) -> Lookup {
        let User { uid, gid } = user.unwrap_or_else(User::of_this_process);
        let name = format!("{digest}-{uid}-{gid}");
        let directory = self.base.join(&name);
        let image = self.note_use(name).lock_owned().await;
        match image.clone() {
            Some(image) => Lookup::Found(image),
            None => Lookup::Missing(Vacancy { directory, user, image }),
        }
    }

    /// Removes copies that no attempt uses, the one that was used longest ago first, until the rest fits. Blocks, maybe for seconds.
    pub fn trim(&self, bytes_max: u64) {
        let mut slots: Vec<(String, Slot)> = self.state().slots.clone().into_iter().collect();
        slots.sort_by_key(|(_, slot)| slot.last_use);
        let size = |slot: &Slot| Some(slot.image.try_lock().ok()?.as_ref()?.0.bytes);
        let mut bytes: u64 = slots.iter().filter_map(|(_, slot)| size(slot)).sum();
        for (name, slot) in slots {
            let Ok(mut held) = slot.image.try_lock() else { continue };
            if held.as_ref().is_some_and(|image| bytes <= bytes_max || Arc::strong_count(&image.0) > 1) {
                continue;
            }
            if let Some(image) = held.take() {
                tracing::info!(name, "an unpacked image is removed, because the images take too much room");
                bytes = bytes.saturating_sub(image.0.bytes);
            }
            discard(&self.base.join(name));
        }
        let is_known = |slot: &Slot| Arc::strong_count(&slot.image) > 1 || size(slot).is_some();
        self.state().slots.retain(|_, slot| is_known(slot));
        ::metrics::gauge!(metrics::IMAGE_BYTES).set(float(bytes));
    }

    fn note_use(&self, name: String) -> Arc<tokio::sync::Mutex<Option<Image>>> {
        let mut state = self.state();
        state.uses += 1;
        let last_use = state.uses;
        let slot = state.slots.entry(name).or_default();
        slot.last_use = last_use;
        Arc::clone(&slot.image)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Vacancy {
    /// Makes the copy. `unpack` gets a directory for its own files, which stay with the copy, and the empty root file system in
    /// it. It returns the image's `WORKDIR`. Blocks.
    ///
    /// # Errors
    /// Those of `unpack` and of the file system, and if no sandbox can be made of the image.
    pub fn fill<E: From<FurnishError>>(
        mut self,
        unpack: impl FnOnce(&Path, &Path) -> Result<Option<PathBuf>, E>,
    ) -> Result<Image, E> {
        let partial = self.directory.with_extension(PARTIAL);
        let made = self.begin(&partial).map_err(FurnishError::Io).map_err(E::from).and_then(|root| {
            let workdir = unpack(&partial, &root)?;
            let layout = furnish::furnish(&root, workdir.as_deref(), self.user)?;
            Ok(self.finish(&partial, layout).map_err(FurnishError::Io)?)
        });
        let image = made.inspect_err(|_| discard(&self.directory))?;
        ::metrics::counter!(metrics::IMAGES_UNPACKED).increment(1);
        Ok(self.image.insert(image).clone())
    }

    fn begin(&self, partial: &Path) -> io::Result<PathBuf> {
        claim(partial.parent().unwrap_or(partial), PURPOSE, false).map_err(io::Error::other)?;
        discard(&self.directory);
        let root = partial.join(ROOT);
        fs::create_dir_all(&root).map(|()| root)
    }

    fn finish(&self, partial: &Path, layout: Layout) -> io::Result<Image> {
        let stored = Stored { layout, bytes: room::count(partial.to_owned(), u64::MAX >> 16) };
        fs::write(partial.join(LAYOUT), serde_json::to_vec(&stored)?)?;
        // Otherwise a copy could have its name and empty files after a power failure.
        rustix::fs::syncfs(File::open(partial)?)?;
        fs::rename(partial, &self.directory)?;
        Ok(Image::new(&self.directory, stored))
    }
}

impl Image {
    /// The directory with the files that were left for it when it was unpacked.
    #[must_use]
    pub fn directory(&self) -> &Path {
        self.0.root.parent().unwrap_or(&self.0.root)
    }

    /// An image without files, in this empty directory.
    pub(crate) fn empty(root: &Path) -> Self {
        let layout = Layout { place: WORK.to_owned(), ..Layout::default() };
        Self(Arc::new(Unpacked { root: root.to_owned(), layout, bytes: 0 }), FilesInPlace::Shown)
    }

    /// Its root file system. Nothing in it can be trusted.
    #[must_use]
    pub fn root(&self) -> &Path {
        &self.0.root
    }

    /// Where the program finds the job's directory.
    pub(crate) fn place(&self) -> &str {
        &self.0.layout.place
    }

    /// The directory on the node with the image's files at that mount point, unless it is empty.
    pub(crate) fn files_in_place(&self) -> Option<PathBuf> {
        (self.0.layout.has_files_in_place && self.1 == FilesInPlace::Shown)
            .then(|| self.root().join(self.place().trim_start_matches('/')))
    }

    /// The same image without its files at that mount point.
    #[must_use]
    pub fn without_files_in_place(self) -> Self {
        Self(self.0, FilesInPlace::Hidden)
    }

    /// Where a program starts: in the image's `WORKDIR`, which is `/` by default. There, a job would not find its files.
    pub(super) fn start(&self, uses_files: bool) -> &str {
        if self.0.layout.is_workdir || uses_files { self.place() } else { "/" }
    }

    /// The default of `HOME`. Most images are built as root, and have installed things into its home.
    pub(super) fn home(&self) -> &str {
        if self.0.layout.has_home { furnish::HOME } else { self.place() }
    }

    pub(super) fn has_bash(&self) -> bool {
        self.0.layout.has_bash
    }

    fn new(directory: &Path, Stored { layout, bytes }: Stored) -> Self {
        Self(Arc::new(Unpacked { root: directory.join(ROOT), layout, bytes }), FilesInPlace::Shown)
    }

    fn read(directory: &Path) -> Option<Self> {
        let stored = serde_json::from_slice(&fs::read(directory.join(LAYOUT)).ok()?).ok()?;
        Some(Self::new(directory, stored))
    }
}

/// Removes a copy and what is left of an earlier one. Under the other name, half a copy is never taken for a whole one.
fn discard(directory: &Path) {
    let partial = directory.with_extension(PARTIAL);
    directories::remove(&partial);
    if fs::rename(directory, &partial).is_ok() {
        directories::remove(&partial);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    const BYTES: usize = 1 << 20;

    fn look(images: &Images, number: u8) -> Option<Lookup> {
        images.find(FilesDigest([number; 32]), None).now_or_never()
    }

    fn unpack(images: &Images, number: u8) -> Image {
        let Some(Lookup::Missing(vacancy)) = look(images, number) else { panic!("{number} is there already") };
        let write = |_: &Path, root: &Path| fs::write(root.join("file"), vec![number; BYTES]).map(|()| None);
        vacancy.fill(|own, root| write(own, root).map_err(FurnishError::Io)).unwrap()
    }

    fn has(images: &Images, number: u8) -> bool {
        matches!(look(images, number), Some(Lookup::Found(image)) if image.root().join("file").exists())
    }

    #[test]
    fn an_image_is_unpacked_once_and_outlasts_the_node() {
        let directory = tempfile::tempdir().unwrap();
        let base = directory.path().join("images");
        let images = Images::open(&base).unwrap();
        let Some(Lookup::Missing(first)) = look(&images, 1) else { panic!("it is new") };
        assert!(look(&images, 1).is_none(), "a second job waits for the first one");
        let failed = first.fill(|_, _| Err(FurnishError::Io(io::ErrorKind::StorageFull.into())));
        assert!(failed.is_err() && fs::read_dir(&base).unwrap().count() == 1, "only the mark is left");
        unpack(&images, 1);
        let interrupted = unpack(&images, 2).directory().to_owned();
        fs::rename(&interrupted, interrupted.with_extension(PARTIAL)).unwrap();

        let images = Images::open(&base).unwrap();
        images.trim(u64::MAX);
        assert_eq!(fs::read_dir(&base).unwrap().count(), 2);
        assert_eq!([has(&images, 1), has(&images, 2)], [true, false]);
    }

    #[test]
    fn the_image_that_was_used_longest_ago_goes_first_and_none_that_is_in_use() {
        let directory = tempfile::tempdir().unwrap();
        let images = Images::open(&directory.path().join("images")).unwrap();
        let running = unpack(&images, 1);
        [2, 3].into_iter().for_each(|number| drop(unpack(&images, number)));
        assert!(has(&images, 2));
        images.trim(5 << 19);
        assert_eq!([1, 2, 3].map(|number| has(&images, number)), [true, true, false]);
        drop(running);
        images.trim(0);
        assert_eq!(fs::read_dir(images.base()).unwrap().count(), 1);
    }
}
