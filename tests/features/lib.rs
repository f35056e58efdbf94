//! Empty: this package exists for its dependencies. Its `Cargo.toml` says why.
