//! Random choices of tests with real processes. The seed repeats the choices, but not the timing.

use rand::SeedableRng as _;
use rand::rngs::StdRng;

const VARIABLE: &str = "QUORLA_TESTS_SEED";

/// A generator with the seed from the environment, or else a random one. Prints the seed.
///
/// # Panics
/// If the variable is not a number.
#[must_use]
pub fn seeded() -> StdRng {
    let seed =
        std::env::var(VARIABLE).map_or_else(|_| rand::random(), |seed| seed.parse().expect("a seed is a number"));
    eprintln!("{VARIABLE}={seed}");
    StdRng::seed_from_u64(seed)
}
