#!/usr/bin/env bash
# Runs the Rust compiler for cargo (RUSTC_WRAPPER), so that the names of functions depend only on their crate's name.
#
# The compiler finds a function in its profile (benches/release.profdata.gz) by name. Cargo puts a hash of all dependencies and
# their features into each name, so one new dependency would make the profile useless for every crate above it.
set -euo pipefail
arguments=()
for argument in "$@"; do
    if [[ "$argument" == metadata=* ]]; then
        # One program can have two incompatible versions of a dependency, such as 1.x and 2.x, or 0.9 and 0.10.
        version=$CARGO_PKG_VERSION_MAJOR
        [ "$version" != 0 ] || version=0.$CARGO_PKG_VERSION_MINOR
        [ "$version" != 0.0 ] || version=$CARGO_PKG_VERSION
        [ -z "${CARGO_PRIMARY_PACKAGE:-}" ] || version=own
        argument=metadata=$CARGO_PKG_NAME-$version
    fi
    arguments+=("$argument")
done
exec "${arguments[@]}"
