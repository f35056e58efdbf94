//! Makes a small image from programs of this machine, for benchmarks and tests.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::process::Command;

use quorla_images::{CONFIG_PATH, Config, Platform};

/// Writes the files of an image's set into `directory`. The image has these programs with their libraries, and these texts.
///
/// # Errors
/// If a program can't be read, `ldd` is missing, or the directory can't be written.
pub fn write_image(directory: &Path, programs: &[&str], texts: &[(&str, &str)]) -> io::Result<()> {
    let listed = Command::new("ldd").args(programs).output()?;
    let listed = String::from_utf8_lossy(&listed.stdout);
    let libraries = listed.split_whitespace().filter(|word| word.starts_with('/') && !word.ends_with(':'));
    fs::create_dir_all(directory.join("layers"))?;
    let mut layer = tar::Builder::new(File::create(directory.join("layers/0"))?);
    layer.sparse(false);
    for path in libraries.chain(programs.iter().copied()).collect::<BTreeSet<_>>() {
        layer.append_path_with_name(path, path.trim_start_matches('/'))?;
    }
    for (path, text) in texts {
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        header.set_mode(0o755);
        header.set_mtime(0);
        layer.append_data(&mut header, path.trim_start_matches('/'), text.as_bytes())?;
    }
    let bytes = layer.into_inner()?.metadata()?.len();
    let platform = Platform::of_this_machine().to_string();
    let architecture = platform.split('/').nth(1).unwrap_or_default().to_owned();
    let config = Config { architecture, layers: 1, bytes, ..Config::default() };
    fs::write(directory.join(CONFIG_PATH), serde_json::to_vec(&config)?)
}
