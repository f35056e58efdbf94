//! Shows progress: a bar on a terminal, otherwise one line per step. Also synchronises the two halves of a drill.

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use quorla_commands::output::Output;
use tokio::sync::watch;

const REDRAW_EVERY: Duration = Duration::from_millis(120);

/// The progress of a drill.
pub struct Progress {
    total: u32,
    ended: AtomicU32,
    first_half_over: AtomicBool,
    killed: watch::Sender<bool>,
    bar: Option<ProgressBar>,
    output: Output,
}

impl Progress {
    /// None of `total` jobs has ended yet.
    pub fn new(total: u32, output: &Output) -> Self {
        let bar = output.draws_progress().then(|| bar(total));
        Self {
            total,
            ended: AtomicU32::new(0),
            first_half_over: AtomicBool::new(false),
            killed: watch::Sender::new(false),
            bar,
            output: *output,
        }
    }

    /// Shows what the drill does now.
    pub fn step(&self, text: &str) {
        match &self.bar {
            Some(bar) => bar.set_message(text.to_owned()),
            None => self.output.say(text),
        }
    }

    /// Counts one ended job.
    pub fn ended(&self) {
        self.ended.fetch_add(1, Ordering::Relaxed);
        if let Some(bar) = &self.bar {
            bar.inc(1);
        }
    }

    /// The number of ended jobs, and of all jobs.
    pub fn count(&self) -> (u32, u32) {
        (self.ended.load(Ordering::Relaxed), self.total)
    }

    /// Marks all jobs of the first half as ended.
    pub(super) fn first_half_is_over(&self) {
        self.first_half_over.store(true, Ordering::Relaxed);
    }

    /// Whether all jobs of the first half have ended.
    pub(super) fn is_first_half_over(&self) -> bool {
        self.first_half_over.load(Ordering::Relaxed)
    }

    /// Marks the failure as done, or as not going to happen.
    pub(super) fn kill_is_over(&self) {
        self.killed.send_replace(true);
    }

    /// Waits until the failure is done.
    pub(super) async fn until_kill_is_over(&self) {
        // The sender is part of `self`, so the channel can't be closed.
        self.killed.subscribe().wait_for(|over| *over).await.ok();
    }

    /// Removes the bar.
    pub fn finish(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

fn bar(total: u32) -> ProgressBar {
    let style = ProgressStyle::with_template("{bar:32} {pos}/{len} jobs  {elapsed}  {msg}")
        .expect("the template is a constant that was tried");
    let bar = ProgressBar::new(u64::from(total)).with_style(style);
    bar.enable_steady_tick(REDRAW_EVERY);
    bar
}
