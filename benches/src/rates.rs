//! Runs `quorla-bench` for the programs that compare rates: `beside-nats` and `compare`.

use std::path::Path;
use std::process::{Command, Output, Stdio};

use anyhow::{Context as _, Result, ensure};

/// The command that measures a workload on three nodes of the program `quorla`. Its output is captured.
///
/// # Errors
/// If this program can't find its own directory, where `quorla-bench` is too.
pub fn workload(quorla: &Path, name: &str) -> Result<Command> {
    let own = std::env::current_exe().context("find this program")?;
    let mut command = Command::new(own.with_file_name("quorla-bench"));
    command.args([name, "-o", "json", "--program"]).arg(quorla);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    Ok(command)
}

/// Like [`workload`], with a steady load.
///
/// # Errors
/// As for [`workload`].
pub fn bench(quorla: &Path, name: &str, in_flight: u32, seconds: u64) -> Result<Command> {
    let mut command = workload(quorla, name)?;
    command.args(["--in-flight", &in_flight.to_string(), "--seconds", &seconds.to_string()]);
    Ok(command)
}

/// The rate per second that such a command has printed.
///
/// # Errors
/// If the command has failed, or printed no rate.
pub fn per_s(output: &Output) -> Result<f64> {
    let printed = || String::from_utf8_lossy(&[output.stdout.as_slice(), &output.stderr].concat()).into_owned();
    ensure!(output.status.success(), "quorla-bench failed ({}):\n{}", output.status, printed());
    let figures: Option<serde_json::Value> = serde_json::from_slice(&output.stdout).ok();
    figures.and_then(|figures| figures["per_s"].as_f64()).context("quorla-bench printed no rate")
}

/// The lowest value, the median, and the highest.
///
/// # Panics
/// If there are no values.
pub fn spread(mut values: Vec<f64>) -> [f64; 3] {
    values.sort_by(f64::total_cmp);
    [values[0], values[values.len() / 2], values[values.len() - 1]]
}
