//! When a running node stops: signals and the notices of `quorla node stop` say how long its jobs may still run.
//!
//! Each of them can only shorten that time. A machine that shuts down often sends both, in either order.

use std::fs::File;
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use quorla_client::bounded;
use quorla_commands::fault::Fault;
use quorla_commands::stop::{Stop, listen};
use rustix::fs::{FlockOperation, fcntl_lock};
use tokio::signal::unix::{Signal, SignalKind};
use tokio::time::{Instant, sleep_until};

/// The node holds a lock on this file while it accepts notices.
pub(super) const LOCK_FILE: &str = "stop.lock";
/// This file holds the milliseconds that the node has left. If it is empty, `node.stop_deadline` applies.
pub(super) const NOTICE_FILE: &str = "stop.notice";
/// The longest time that jobs can get, as for `node.stop_deadline`.
pub(super) const WITHIN_MAX: Duration = Duration::from_secs(86_400);
/// What a node needs after its jobs were told to move: their grace period, saving their output, and ending its epoch.
const WIND_DOWN: Duration = Duration::from_secs(15);
const NOTICE_BYTES_MAX: usize = 64;

/// Receives the signals and notices that ask a node to stop.
pub(super) struct Ending {
    signals: Stop,
    notices: Signal,
    data_dir: PathBuf,
    plan: Plan,
    /// The kernel releases the lock when the process ends.
    _lock: File,
}

/// A request to stop.
#[derive(Clone, Copy, Debug)]
enum Request {
    Signal,
    /// With the time until the machine ends, if the notice names one.
    Notice(Option<Duration>),
}

/// The combined effect of the stop requests so far.
struct Plan {
    stop_deadline: Duration,
    was_signalled: bool,
    jobs_move_at: Option<Instant>,
    machine_ends_at: Option<Instant>,
}

impl Ending {
    /// Accepts notices from now on. The caller owns the data directory.
    pub(super) fn accept(signals: Stop, data_dir: &Path, stop_deadline: Duration) -> Result<Self, Fault> {
        let notices = listen(SignalKind::user_defined2())?;
        // It was meant for an earlier process.
        take_notice(data_dir);
        let lock = lock(data_dir).map_err(|error| Fault::other(format!("write to {}", data_dir.display()), error))?;
        Ok(Self { signals, notices, data_dir: data_dir.to_owned(), plan: Plan::new(stop_deadline), _lock: lock })
    }

    /// Waits for the next request, and returns how long jobs may still run. SIGUSR2 without a notice is ignored.
    pub(super) async fn asked(&mut self) -> Duration {
        loop {
            let request = tokio::select! {
                () = self.signals.asked() => Some(Request::Signal),
                _ = self.notices.recv() => take_notice(&self.data_dir),
            };
            if let Some(request) = request {
                return self.plan.add(request, Instant::now());
            }
        }
    }

    /// Resolves when further requests have shortened the time of the jobs, and that time is over.
    pub(super) async fn shortened(&mut self) {
        let planned = self.plan.jobs_move_at;
        loop {
            let earlier = self.plan.jobs_move_at.filter(|at| Some(*at) != planned);
            tokio::select! {
                () = sleep_until(earlier.unwrap_or_else(Instant::now)), if earlier.is_some() => return,
                _ = self.asked() => {}
            }
        }
    }

    /// The time until the machine ends, if a notice has named one.
    pub(super) fn time_left(&self) -> Option<Duration> {
        self.plan.machine_ends_at.map(|at| at.saturating_duration_since(Instant::now()))
    }

    /// Resolves at a signal that aborts a hanging shutdown. The first signal after a notice does not count: it only
    /// means that the machine shuts down.
    pub(super) async fn interrupted(&mut self) {
        if self.plan.jobs_move_at.is_some() && !self.plan.was_signalled {
            self.signals.asked().await;
        }
        self.signals.asked().await;
    }
}

impl Plan {
    const fn new(stop_deadline: Duration) -> Self {
        Self { stop_deadline, was_signalled: false, jobs_move_at: None, machine_ends_at: None }
    }

    /// Returns how long jobs may still run.
    fn add(&mut self, request: Request, now: Instant) -> Duration {
        let patience = match request {
            Request::Signal if self.was_signalled => Duration::ZERO,
            Request::Signal => {
                self.was_signalled = true;
                self.stop_deadline
            }
            Request::Notice(None) => self.stop_deadline,
            Request::Notice(Some(within)) => {
                advance(&mut self.machine_ends_at, now + within);
                within.saturating_sub(WIND_DOWN.min(within / 2))
            }
        };
        advance(&mut self.jobs_move_at, now + patience).saturating_duration_since(now)
    }
}

/// Moves `time` to `to`, unless it is already earlier. Returns the result.
fn advance(time: &mut Option<Instant>, to: Instant) -> Instant {
    let earliest = time.map_or(to, |former| former.min(to));
    *time = Some(earliest);
    earliest
}

fn lock(data_dir: &Path) -> io::Result<File> {
    let file = File::options().write(true).create(true).truncate(false).mode(0o600).open(data_dir.join(LOCK_FILE))?;
    fcntl_lock(&file, FlockOperation::NonBlockingLockExclusive)?;
    Ok(file)
}

fn take_notice(data_dir: &Path) -> Option<Request> {
    let path = data_dir.join(NOTICE_FILE);
    let text = bounded::read_text(&path, NOTICE_BYTES_MAX).ok();
    let _ = std::fs::remove_file(path);
    Some(Request::Notice(text?.parse().ok().map(|ms| Duration::from_millis(ms).min(WITHIN_MAX))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jobs_get_the_time_that_the_node_does_not_need_and_later_requests_only_shorten_it() {
        let within = |seconds| Request::Notice(Some(Duration::from_secs(seconds)));
        for (requests, jobs_get) in [
            (vec![within(0)], 0),
            (vec![within(10)], 5),
            (vec![within(120)], 105),
            (vec![Request::Notice(None)], 30),
            (vec![within(120), within(30)], 15),
            (vec![within(30), within(120)], 15),
            (vec![within(30), Request::Signal], 15),
            (vec![Request::Signal, within(30)], 15),
            (vec![within(120), Request::Signal], 30),
            (vec![Request::Signal, Request::Signal], 0),
        ] {
            let mut plan = Plan::new(Duration::from_secs(30));
            let now = Instant::now();
            let times: Vec<u64> = requests.iter().map(|request| plan.add(*request, now).as_secs()).collect();
            assert_eq!(times.last(), Some(&jobs_get), "{requests:?}");
        }
    }
}
