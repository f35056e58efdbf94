//! The versions that the command line needs too, also where it is built without the server.

/// The format of data directories that this version writes, and the newest one that it reads. Raised with every change to what
/// is stored, also while nothing is released: what an older build wrote is then refused by name and not misread.
pub const DATA_FORMAT: u32 = 6;

/// The oldest version of the protocol and of commands that other nodes and clients may have. Older ones are refused, and a ledger
/// that uses an older one is raised before it serves (R59, R60). Stored data of every version stays readable.
pub const OLDEST_VERSION: u8 = 4;

/// From this version on, nodes take the times of a set's files (R161).
pub const FILE_TIMES: u8 = 5;

/// The first release with [`OLDEST_VERSION`].
pub const OLDEST_RELEASE: &str = "0.4.0";

/// Whether a program of this release, such as `0.3.1`, is older than [`OLDEST_RELEASE`]. False if the text names no release.
#[must_use]
pub fn is_too_old(release: &str) -> bool {
    let major_and_minor = |release: &str| {
        let mut numbers = release.split('.').map(str::parse::<u32>);
        Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
    };
    major_and_minor(release).is_some_and(|found| Some(found) < major_and_minor(OLDEST_RELEASE))
}

#[cfg(test)]
mod tests {
    use super::is_too_old;

    #[test]
    fn releases_are_compared_by_number() {
        for old in ["0.1.0", "0.3.12", "0.3.0+next"] {
            assert!(is_too_old(old), "{old}");
        }
        for other in ["0.4.0", "0.5.0+next", "0.10.0", "1.0.0", "", "0", "main"] {
            assert!(!is_too_old(other), "{other}");
        }
    }
}
