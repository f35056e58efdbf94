//! How much work a test does: a little in `make test`, and more in `make test-long`. Its claim is the same in both.

/// The first value, or the second one if `QUORLA_TESTS_LONG` is set.
pub fn sized<T>(short: T, long: T) -> T {
    if std::env::var_os("QUORLA_TESTS_LONG").is_some() { long } else { short }
}
