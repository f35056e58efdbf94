#!/usr/bin/env bash
# Builds the program of a release from its commit, for the tests that upgrade a cluster from it: `released.sh [VERSION]`.
# The default is the newest release. Each release is built once, by its own Makefile, as target/released/VERSION/quorla.
set -euo pipefail
cd "$(dirname "$0")/.."

say() { printf 'released: %s\n' "$*"; }
die() { say "$*" >&2; exit 1; }

version=${1:-$(printf '%s\n' tests/released/*/ | cut -d/ -f3 | sort --version-sort | tail -n 1)}
[ -f "tests/released/$version/commit" ] || die "$version is not a release: tests/released/ has a folder for each"
commit=$(cat "tests/released/$version/commit")
folder=$(realpath --canonicalize-missing "${CARGO_TARGET_DIR:-target}/released")
program=$folder/$version/quorla

if [ ! -x "$program" ]; then
    git cat-file -e "$commit^{commit}" 2>/dev/null || die "this clone lacks commit $commit: run git fetch --unshallow"
    say "building $version from commit $commit; this compiles RocksDB and all dependencies"
    sources=$folder/$version/sources
    mkdir -p "$sources"
    git archive "$commit" | tar --extract --directory "$sources"
    # Variables of the calling make must not reach that Makefile, and its build must not replace the current one.
    env -u MAKEFLAGS -u CARGO_TARGET_DIR make --directory "$sources" release
    mv "$sources/target/release/quorla" "$program"
    rm -r "$sources"
fi
say "to include the upgrade tests: export QUORLA_TESTS_RELEASED=$folder"
