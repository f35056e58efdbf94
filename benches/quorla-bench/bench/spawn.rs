//! Measures how fast this machine starts processes: `/bin/true`, repeatedly in each of two threads.

use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use quorla_client::clock::Stopwatch;
use quorla_commands::fault::Fault;

/// The program to start, with and without the cluster.
pub(super) const PROGRAM: &str = "/bin/true";

/// Other systems were measured on this number of processors.
const THREADS: u32 = 2;

/// Processes started per second, measured for this long.
pub(super) fn measure(lasts: Duration) -> Result<f64, Fault> {
    let since = Stopwatch::start();
    let counts = thread::scope(|scope| {
        let threads: Vec<_> = (0..THREADS).map(|_| scope.spawn(|| start_until_over(since, lasts))).collect();
        threads.into_iter().map(|thread| thread.join().expect("counting does not panic")).collect::<Vec<_>>()
    });
    let elapsed = since.elapsed();
    let mut started = 0;
    for count in counts {
        started += count.map_err(|error| Fault::other(format!("start {PROGRAM}"), error))?;
    }
    Ok(f64::from(started) / elapsed.as_secs_f64())
}

fn start_until_over(since: Stopwatch, lasts: Duration) -> std::io::Result<u32> {
    let mut started = 0;
    while since.elapsed() < lasts {
        Command::new(PROGRAM).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status()?;
        started += 1;
    }
    Ok(started)
}
