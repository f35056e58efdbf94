//! Generates job ids. Many jobs that are submitted in quick succession, a *burst*, get ids that are neighbours as text.
//!
//! The ledger sorts job specifications by that text, so that a prefix finds them. RocksDB inserts and reads neighbouring keys
//! faster than scattered ones. Only the speed depends on this: a cluster accepts ids in any order.

use quorla_api::JobId;

/// A longer pause between two ids ends a burst.
const PAUSE_MS_MAX: u64 = 100;
/// The first ids of a burst are all random, so that two or three characters tell a few jobs apart.
const RANDOM_IDS: u32 = 100;
/// Mask of the 60 bits after the first four characters. They are always random, which makes it unlikely that the ids of two
/// clients collide, or that a mistyped id of eight characters names another job.
const ALWAYS_RANDOM: u128 = (1 << 60) - 1;

/// The job ids of one submitter. In a long burst, their first four characters are a counter.
#[derive(Debug, Default)]
pub struct JobIds {
    last: Option<JobId>,
    /// The number of ids in this burst so far.
    burst_ids: u32,
}

impl JobIds {
    /// A new id with this time, in milliseconds of the server's clock.
    pub fn draw(&mut self, time_ms: u64) -> JobId {
        self.draw_with(time_ms, rand::random())
    }

    fn draw_with(&mut self, time_ms: u64, random: u128) -> JobId {
        let previous = self.last.filter(|last| last.time_ms().abs_diff(time_ms) <= PAUSE_MS_MAX);
        self.burst_ids = previous.map_or(1, |_| self.burst_ids.saturating_add(1));
        let bits = match previous.filter(|_| self.burst_ids > RANDOM_IDS) {
            // The 1 carries into the counter. If the counter overflows, `from_parts` drops the extra bit.
            Some(previous) => (previous.random() | ALWAYS_RANDOM) + 1 + (random & ALWAYS_RANDOM),
            None => random,
        };
        *self.last.insert(JobId::from_parts(time_ms, bits))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Draws [`RANDOM_IDS`] ids at time 0 from the random bits `first`, and then one for each row: its time, its random bits,
    /// and the expected text before the dash.
    fn check(first: &str, rows: &[(u64, &str, &str)]) {
        let mut ids = JobIds::default();
        let bits = |text: &str| format!("{text}-0000000000").parse::<JobId>().unwrap().random();
        for (time_ms, random, expected) in (0..RANDOM_IDS).map(|_| (0, first, first)).chain(rows.iter().copied()) {
            let id = ids.draw_with(time_ms, bits(random));
            assert_eq!((id.time_ms(), id.random()), (time_ms, bits(expected)), "{id} is not {expected}");
        }
    }

    #[test]
    fn the_first_four_characters_count_up_in_a_long_burst() {
        let rows = [
            (0, "bbbbzzzzzzzzzzzz", "123zzzzzzzzzzzzz"),
            (100, "cccc000000000000", "1240000000000000"),
            (99, "dddddddddddddddd", "1241dddddddddddd"),
        ];
        check("123yaaaaaaaaaaaa", &rows);
    }

    #[test]
    fn ids_after_a_pause_are_all_random_again() {
        check("aaaaaaaaaaaaaaaa", &[(101, "bbbbbbbbbbbbbbbb", "bbbbbbbbbbbbbbbb"); 2]);
    }

    #[test]
    fn the_counter_wraps_without_setting_the_array_bit() {
        check("fzzzaaaaaaaaaaaa", &[(0, "bbbbbbbbbbbbbbbb", "0000bbbbbbbbbbbb")]);
    }
}
