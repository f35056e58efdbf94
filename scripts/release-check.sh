#!/usr/bin/env bash
# What must hold before a release is published: its number, its changelog, its packages, and the promises of
# CONTRIBUTING.md. Goes on after a failed check, but not after a failed setup or build of the tests. Publishes nothing.
#
# It builds the programs of earlier releases, unless QUORLA_TESTS_RELEASED names a directory with them.
set -euo pipefail
cd "$(dirname "$0")/.."
version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)
packages=${CARGO_TARGET_DIR:-target}/package
wrong=0
export QUORLA_TESTS_BEGAN=$EPOCHSECONDS

say() { printf 'release: %s\n' "$*"; }
object() { say "NOT READY: $*"; wrong=1; }

[ -z "$(git status --porcelain)" ] || object "there are changes that are not committed"
grep -q "^## \[$version\] - 20[0-9-]*$" CHANGELOG.md || object "CHANGELOG.md has no section '## [$version] - DATE'"
! sed -n '/^## \[Unreleased\]/,/^## \[[0-9]/p' CHANGELOG.md | grep '^- ' >/dev/null \
    || object "CHANGELOG.md has changes under Unreleased: move them below [$version]"
! git tag --list "v$version" | grep -q . || object "the tag v$version exists: raise the version"

scripts/setup.sh strict
QUORLA_TESTS_EXPECT=released,history,python,node,dpkg,$(scripts/needs.sh met)${QUORLA_TESTS_EXPECT:+,$QUORLA_TESTS_EXPECT}
export QUORLA_TESTS_EXPECT
if [ -z "${QUORLA_TESTS_RELEASED:-}" ]; then
    for release in tests/released/*/; do scripts/released.sh "$(basename "$release")"; done
    QUORLA_TESTS_RELEASED=${CARGO_TARGET_DIR:-target}/released
fi
QUORLA_TESTS_RELEASED=$(realpath "$QUORLA_TESTS_RELEASED")
export QUORLA_TESTS_RELEASED
# A missing program ends the check now, and not after hours.
scripts/needs.sh require released 'make release-check'

# As in .ci/run, these make a clean build faster.
export CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=0
export RUSTC_WORKSPACE_WRAPPER=$PWD/scripts/lint-and-compile.sh
scripts/stages.sh long test-ops package try-packages \
    "prove-linux DEB=$packages/quorla_${version}_amd64.deb REMOTE=$packages/remote/quorla" </dev/null \
    || object "a stage has failed"

[ "$wrong" = 0 ] || exit 1
say "$version is ready. docs/internals/RELEASING.md has the next steps"
