//! Measures the disk: appends 4 KiB to a file and calls `fdatasync`, repeatedly.

use std::io::Write as _;
use std::path::Path;
use std::time::Duration;

use quorla_client::clock::Stopwatch;
use quorla_commands::fault::Fault;

const BLOCK: [u8; 4096] = [0x5a; 4096];

/// Appends with fdatasync per second, measured for this long. Removes the file afterwards.
pub(crate) fn measure(directory: &Path, lasts: Duration) -> Result<u32, Fault> {
    let measured = append_and_sync(directory, lasts);
    measured.map_err(|error| Fault::other(format!("append and fdatasync in {}", directory.display()), error))
}

fn append_and_sync(directory: &Path, lasts: Duration) -> std::io::Result<u32> {
    let temporary = tempfile::Builder::new().prefix("fdatasync-").append(true).tempfile_in(directory)?;
    let mut file = temporary.as_file();
    let since = Stopwatch::start();
    let mut synced = 0_u128;
    while since.elapsed() < lasts {
        file.write_all(&BLOCK)?;
        file.sync_data()?;
        synced += 1;
    }
    let micros = since.elapsed().as_micros().max(1);
    Ok(u32::try_from(synced * 1_000_000 / micros).unwrap_or(u32::MAX))
}
