//! Keeps jobs from filling the disk with their fresh working directories (R22).
//!
//! Each directory has a size limit. In addition, when the disk gets low, attempts are ended whose directories have
//! grown since it last had room, the largest first, until enough is free or being removed. This happens long before the
//! node's own writes fail. Measuring means walking the directories, which is costly, so it is done more often as space
//! gets scarcer.

use std::{collections::BTreeMap, io, time::Duration};

use quorla_ledger::{disk::DiskLevel, limits::NODE_SLOTS_MAX};
use quorla_node_base::config::Config;
use quorla_processes::agent::{Directories, DirectoryUsage};
use tokio::time::Instant;

use super::{
    level::{Space, Thresholds},
    measure,
};

/// The most bytes that all jobs together are expected to write in a second.
const WRITTEN_A_SECOND: u64 = 1 << 30;
/// The pause between walks on a disk with much free space.
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// While there is room, the pause after a walk is this many times as long as the walk. On a low disk it is as long as
/// the walk.
const PAUSE_FACTOR: u32 = 10;

/// Ends attempts whose working directories exceed their limit, or fill the disk.
pub struct DirectoryGuard {
    directories: Directories,
    rule: DirectoryLimits,
    check_every: Duration,
    level: DiskLevel,
    /// The sizes of the directories when the disk was not low, by fence.
    before: BTreeMap<u64, u64>,
}

/// When the next walk may begin.
#[derive(Clone, Copy, Debug)]
struct WalkSchedule {
    /// If the disk is low.
    low: Instant,
    /// If it is not.
    fine: Instant,
}

#[derive(Clone, Copy, Debug)]
struct DirectoryLimits {
    thresholds: Thresholds,
    bytes_max: u64,
}

impl DirectoryGuard {
    /// Guards these directories.
    pub const fn new(directories: Directories, config: &Config) -> Self {
        Self {
            directories,
            rule: DirectoryLimits {
                thresholds: Thresholds::of(&config.disk),
                bytes_max: config.limits.directory_per_job_bytes,
            },
            check_every: config.disk.check_every,
            level: DiskLevel::Fine,
            before: BTreeMap::new(),
        }
    }

    /// Checks the directories while any attempt runs, until it is dropped.
    pub async fn run(mut self) {
        let now = Instant::now();
        let mut pace = WalkSchedule { low: now, fine: now };
        loop {
            self.directories.in_use().await;
            tokio::time::sleep(self.check_every).await;
            let since = Instant::now();
            let look = move || {
                let looked = self.look(pace, since);
                (self, looked)
            };
            let looked = tokio::task::spawn_blocking(look).await.expect("a look at directories does not panic");
            self = looked.0;
            match looked.1 {
                Ok(Some(room)) => pace = WalkSchedule::after(since, since.elapsed(), room),
                Ok(None) => {}
                Err(error) => tracing::warn!(%error, "what working directories take can't be seen"),
            }
        }
    }

    /// Walks the directories if that is due, and returns the free space above the low level. Blocks.
    fn look(&mut self, pace: WalkSchedule, now: Instant) -> io::Result<Option<u64>> {
        let space = measure::space_at(self.directories.base())?;
        self.level = self.rule.thresholds.level(self.level, space);
        if !pace.allows(self.level, now) {
            return Ok(None);
        }
        let taken = self.directories.taken(self.rule.bytes_max)?;
        if self.level == DiskLevel::Fine {
            self.before = taken.iter().map(|it| (it.fence, it.bytes)).collect();
        }
        for (fence, why) in self.rule.ends(&taken, &self.before, self.level, space) {
            tracing::warn!(fence, why, "an attempt takes too much of the disk and is killed");
            self.directories.end(fence, why);
        }
        Ok(Some(space.free.saturating_sub(self.rule.thresholds.low.of(space.total))))
    }
}

impl WalkSchedule {
    /// The schedule after a walk that took this long and found this much free space.
    fn after(since: Instant, walk: Duration, room: u64) -> Self {
        Self { low: since + 2 * walk, fine: since + pause_after(room, walk) }
    }

    fn allows(self, level: DiskLevel, now: Instant) -> bool {
        let next = if level == DiskLevel::Fine { self.fine } else { self.low };
        now >= next
    }
}

impl DirectoryLimits {
    /// The attempts to end, each with the reason.
    fn ends(
        &self,
        taken: &[DirectoryUsage],
        before: &BTreeMap<u64, u64>,
        level: DiskLevel,
        space: Space,
    ) -> Vec<(u64, String)> {
        let (running, leaving): (Vec<&DirectoryUsage>, Vec<&DirectoryUsage>) = taken.iter().partition(|it| it.runs);
        let max = in_words(self.bytes_max);
        let why = format!("its working directory took more than {max} (limits.directory_per_job)");
        let over = running.iter().filter(|it| it.bytes > self.bytes_max);
        let over: Vec<(u64, String)> = over.map(|it| (it.fence, why.clone())).collect();
        let coming = leaving.iter().fold(space.free, |free, it| free.saturating_add(it.bytes));
        let enough = self.thresholds.level(level, Space { free: coming, ..space }) == DiskLevel::Fine;
        if enough || !over.is_empty() {
            return over;
        }
        // With less than this each, even the largest number of attempts can't fill the space that must stay free.
        let share = self.thresholds.low.of(space.total) / NODE_SLOTS_MAX;
        let has_grown = |it: &DirectoryUsage| it.bytes > before.get(&it.fence).copied().unwrap_or(0);
        let largest = running.into_iter().filter(|it| it.bytes >= share && has_grown(it)).max_by_key(|it| it.bytes);
        let ends = largest.map(|it| {
            let size = in_words(it.bytes);
            (it.fence, format!("its working directory took {size}, the most of all when its node's disk got low"))
        });
        ends.into_iter().collect()
    }
}

/// The time in which the fastest jobs could use up all free space.
fn pause_after(room: u64, walk: Duration) -> Duration {
    Duration::from_secs(room / WRITTEN_A_SECOND).min(PAUSE_MAX).max(walk * PAUSE_FACTOR)
}

fn in_words(bytes: u64) -> String {
    format!("{} MiB", bytes >> 20)
}

#[cfg(test)]
mod tests {
    use super::super::level::Threshold;
    use super::*;

    const MIB: u64 = 1 << 20;
    /// Of a disk of 1,000 MiB, 160 are to stay free, and a directory may take 500.
    const RULE: DirectoryLimits = DirectoryLimits {
        thresholds: Thresholds {
            low: Threshold { percent: 50, bytes: 160 * MIB },
            critical: Threshold { percent: 25, bytes: 80 * MIB },
        },
        bytes_max: 500 * MIB,
    };

    /// The attempts that are ended, given running and ended attempts with these sizes in MiB. The first has fence 0.
    fn check(free: u64, taken: &[(u64, bool)], before: &[u64], expected: &[u64]) {
        let taken =
            taken.iter().zip(0..).map(|((mib, runs), fence)| DirectoryUsage { fence, bytes: mib * MIB, runs: *runs });
        let taken: Vec<DirectoryUsage> = taken.collect();
        let before = (0..).zip(before.iter().map(|mib| mib * MIB)).collect();
        let space = Space { free: free * MIB, total: 1_000 * MIB };
        let level = RULE.thresholds.level(DiskLevel::Fine, space);
        let ends: Vec<u64> = RULE.ends(&taken, &before, level, space).into_iter().map(|(fence, _)| fence).collect();
        assert_eq!(ends, expected, "{free} MiB are free, {taken:?}");
    }

    #[test]
    fn whoever_is_over_the_bound_ends_however_much_is_free() {
        check(400, &[(500, true), (501, true), (3, true), (501, false)], &[], &[1]);
        check(100, &[(501, true), (400, true), (501, true)], &[], &[0, 2]);
    }

    #[test]
    fn on_a_low_disk_the_largest_ends_first_until_enough_is_coming() {
        check(160, &[(300, true), (400, true)], &[], &[]);
        check(159, &[(300, true), (400, true)], &[], &[1]);
        check(159, &[(300, true), (400, false)], &[], &[]);
        check(100, &[(300, true), (10, false)], &[], &[0]);
    }

    #[test]
    fn who_did_not_make_the_disk_low_goes_on() {
        check(100, &[(400, true), (300, true)], &[400, 299], &[1]);
        check(100, &[(0, true), (400, true)], &[0, 400], &[]);
    }

    #[test]
    fn on_a_low_disk_at_most_half_of_the_time_is_spent_walking() {
        let since = Instant::now();
        let pace = WalkSchedule::after(since, Duration::from_secs(4), 0);
        for (level, seconds, allowed) in [
            (DiskLevel::Low, 7, false),
            (DiskLevel::Critical, 7, false),
            (DiskLevel::Low, 8, true),
            (DiskLevel::Fine, 39, false),
            (DiskLevel::Fine, 40, true),
        ] {
            assert_eq!(pace.allows(level, since + Duration::from_secs(seconds)), allowed, "{level:?}, {seconds} s");
        }
    }

    #[test]
    fn walks_are_rarer_the_more_room_there_is_and_the_longer_they_take() {
        let second = Duration::from_secs(1);
        let no_time = Duration::ZERO;
        for (room, walk, pause) in [(0, no_time, 0), (5 << 30, no_time, 5), (1 << 50, no_time, 30), (0, second, 10)] {
            assert_eq!(pause_after(room, walk), pause * second, "{room} {walk:?}");
        }
    }
}
