//! The content of the files workload, and its floor: hashing, writing and syncing copies without a cluster.

use std::fs::File;
use std::hash::{BuildHasher as _, RandomState};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use quorla_cli::figures::per_s;
use quorla_client::clock::Stopwatch;
use quorla_client::files::Piece;
use quorla_commands::fault::Fault;

pub(in crate::bench) const MIB: u64 = 1 << 20;
const BLOCK_BYTES: usize = 1 << 20;

/// The floor writes at most this much for each copy: more takes longer, and gives the same rate.
const FLOOR_MIB_MAX: u64 = 1024;

/// Blocks that all differ, also from those of earlier runs, so that none is deduplicated.
struct Blocks {
    block: Vec<u8>,
    random: RandomState,
    count: u64,
}

impl Blocks {
    fn new(bytes: usize) -> Self {
        let random = RandomState::new();
        let block = (0..bytes / 8).flat_map(|word| random.hash_one(word).to_le_bytes()).collect();
        Self { block, random, count: 0 }
    }

    fn another(&mut self) -> &[u8] {
        self.count += 1;
        self.block[..8].copy_from_slice(&self.random.hash_one(self.count).to_le_bytes());
        &self.block
    }
}

/// MiB per second at which this machine hashes, writes and syncs this number of copies, each in its own thread.
pub(in crate::bench) fn floor(directory: &Path, mebibytes: u64, copies: u8) -> Result<f64, Fault> {
    let failed = |error| Fault::other(format!("write and sync files in {}", directory.display()), error);
    let mebibytes = mebibytes.min(FLOOR_MIB_MAX);
    let mut writers = Vec::new();
    for _ in 0..copies {
        writers.push((tempfile::tempfile_in(directory).map_err(failed)?, Blocks::new(BLOCK_BYTES)));
    }
    let copy = |(file, blocks): &mut (File, Blocks)| {
        for _ in 0..mebibytes {
            let block = blocks.another();
            std::hint::black_box(Piece::of(block));
            file.write_all(block)?;
        }
        file.sync_data()
    };
    let since = Stopwatch::start();
    let written: io::Result<()> = std::thread::scope(|scope| {
        let threads: Vec<_> = writers.iter_mut().map(|writer| scope.spawn(move || copy(writer))).collect();
        threads.into_iter().try_for_each(|thread| thread.join().expect("writing a file does not panic"))
    });
    written.map(|()| per_s(mebibytes, since.elapsed())).map_err(failed)
}

/// Writes a large file. It is synced, so that the disk has nothing else to do during the upload.
pub(in crate::bench) async fn write(path: &Path, bytes: u64) -> Result<(), Fault> {
    on_thread(path.to_owned(), move |path| {
        let mut file = File::create(path)?;
        let mut blocks = Blocks::new(BLOCK_BYTES);
        (0..bytes / MIB).try_for_each(|_| file.write_all(blocks.another()))?;
        file.sync_data()
    })
    .await
}

/// Writes small files, a hundred into each directory: `0/0`, `0/1`, and so on.
pub(in crate::bench) async fn write_small(directory: &Path, files: u64, bytes: u64) -> Result<(), Fault> {
    on_thread(directory.to_owned(), move |directory| {
        let mut blocks = Blocks::new(usize::try_from(bytes).expect("the files are small"));
        (0..files).try_for_each(|number| {
            let parent = directory.join((number / 100).to_string());
            std::fs::create_dir_all(&parent)?;
            std::fs::write(parent.join(number.to_string()), blocks.another())
        })
    })
    .await
}

async fn on_thread(path: PathBuf, work: impl FnOnce(&Path) -> io::Result<()> + Send + 'static) -> Result<(), Fault> {
    let attempted = format!("write {}", path.display());
    let done = tokio::task::spawn_blocking(move || work(&path)).await;
    done.map_err(io::Error::other).and_then(|done| done).map_err(|error| Fault::other(attempted, error))
}
