#!/usr/bin/env bash
# Runs the Rust tests, and builds only the packages that are needed for that.
#
#   tests.sh                    all tests
#   tests.sh NAME [OPTION...]   the tests whose names contain NAME. The options are nextest's.
#   tests.sh OPTION...          the tests that these options of nextest select
#
# QUORLA_TESTS_PACKAGES limits the tests to these packages. Without nextest, `cargo test` runs them.
set -euo pipefail
cd "$(dirname "$0")/.."
target=$(realpath -m "${CARGO_TARGET_DIR:-target}")

die() { printf 'tests: %s\n' "$*" >&2; exit 1; }

# Prints the package of each file that is named on standard input.
packages_of_files() {
    xargs -r dirname | sort -u | while read -r folder; do
        until [ -f "$folder/Cargo.toml" ]; do folder=$(dirname "$folder"); done
        sed -n '/^\[package\]/,/^name = /s/^name = "\(.*\)"/\1/p' "$folder/Cargo.toml"
    done | sort -u
}

# Prints the packages in which a module or a function has this text in its name.
packages_that_declare() {
    grep -rlE --include '*.rs' --exclude-dir "${target##*/}" --exclude-dir '.?*' "\b(mod|fn) (r#)?\w*$1" . | packages_of_files || true
}

packages=${QUORLA_TESTS_PACKAGES:-}
if [[ -z "$packages" && "${1:-}" =~ ^[a-z0-9_:]+$ && ( $# = 1 || "$2" = -* ) ]]; then
    # A test's name is its path, so its package declares every part of the path.
    for part in ${1//:/ }; do
        found=$(packages_that_declare "$part")
        packages=$(comm -12 <(echo "${packages:-$found}") <(echo "$found"))
        [ -n "$packages" ] || die "no test has '$1' in its name"
    done
fi

selection=(--workspace)
if [ -n "$packages" ]; then
    # With quorla-features, the dependencies are those that the whole workspace has built already.
    selection=(--package quorla-features)
    for package in $packages; do selection+=(--package "$package"); done
    # These tests start programs, which cargo builds by itself only for the tests of their own packages.
    [[ " ${selection[*]} " != *" quorla-tests "* ]] || cargo build "${selection[@]}" --package=quorla-{cli,remote,benches} \
        --bin=quorla{,-remote,-bench} --test all
fi

# The runner hides the output of tests that pass. A caller that sets this variable prints the file itself.
if [ -z "${QUORLA_TESTS_LEFT_OUT:-}" ]; then
    QUORLA_TESTS_LEFT_OUT=$(mktemp)
    export QUORLA_TESTS_LEFT_OUT
    trap 'sort -u "$QUORLA_TESTS_LEFT_OUT"; rm "$QUORLA_TESTS_LEFT_OUT"' EXIT
fi
if command -v cargo-nextest >/dev/null; then
    # A test that is asked for by its name runs, also if it is one of the slow ones.
    [[ $# = 0 || "$1" = -* ]] || selection+=(--ignore-default-filter)
    # Many tests wait for timeouts of the nodes, so one more than there are processors keeps the machine busy.
    NEXTEST_TEST_THREADS=${NEXTEST_TEST_THREADS:-$(($(nproc) + 1))} cargo nextest run "${selection[@]}" "$@"
else
    # The nearest that cargo has to .config/nextest.toml.
    options=(--test-threads=2)
    [ "${NEXTEST_PROFILE:-}" = long ] || options+=(--skip each_ledger_is_compared)
    [ "${NEXTEST_PROFILE:-}" != sim ] || options+=(--nocapture)
    cargo test "${selection[@]}" --tests "$@" -- "${options[@]}"
fi
