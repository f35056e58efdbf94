//! Checks that today's sources keep what each release promised. `tests/released/` has a folder for each.
//!
//! `client/python/tests/test_released.py` checks the formats, and runs the manual of the last release.

mod config;
mod golden;

use std::path::{Path, PathBuf};

/// The root of the sources.
fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("tests/ lies in the workspace")
}

/// What all releases have in a folder of this name: the files, sorted.
fn files_of_releases(folder: &str) -> Vec<PathBuf> {
    let releases = entries(&root().join("tests/released")).into_iter().filter(|release| release.is_dir());
    let files: Vec<PathBuf> = releases.flat_map(|release| files_below(&release.join(folder))).collect();
    assert!(!files.is_empty(), "no release has {folder}");
    files
}

fn files_below(folder: &Path) -> Vec<PathBuf> {
    let below = entries(folder).into_iter();
    below.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let listed = std::fs::read_dir(folder).into_iter().flatten();
    let mut paths: Vec<PathBuf> = listed.map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths
}
