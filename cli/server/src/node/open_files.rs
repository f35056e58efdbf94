//! Raises the soft limit of open files of a node.
//!
//! Most shells have a soft limit of 1,024, and a much higher hard limit. With so few files, a large ledger is slow, because it
//! closes and reopens its files. Jobs do not inherit the raised limit: the warden sets theirs.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Enough to keep 8,192 files of each database open, which hold tens of gigabytes.
const WANTED: u64 = 65_536;

/// The soft limit that a node would have if this process started it. `None` is no limit.
pub(crate) fn limit() -> Option<u64> {
    raised(getrlimit(Resource::Nofile)).current
}

/// Must be called before the node starts, because its databases and its HTTP server read the limit only once.
pub fn raise() {
    if let Err(error) = setrlimit(Resource::Nofile, raised(getrlimit(Resource::Nofile))) {
        tracing::warn!(%error, "the limit of open files can't be raised, so a large ledger may be slow");
    }
}

fn raised(Rlimit { current, maximum }: Rlimit) -> Rlimit {
    let allowed = maximum.map_or(WANTED, |maximum| maximum.min(WANTED));
    Rlimit { current: current.map(|current| current.max(allowed)), maximum }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_soft_limit_rises_within_the_hard_one_and_never_falls() {
        for (current, maximum, expected) in [
            (Some(1_024), Some(524_288), Some(WANTED)),
            (Some(1_024), None, Some(WANTED)),
            (Some(1_024), Some(4_096), Some(4_096)),
            (Some(100_000), Some(524_288), Some(100_000)),
            (None, None, None),
        ] {
            assert_eq!(raised(Rlimit { current, maximum }), Rlimit { current: expected, maximum });
        }
    }
}
