#!/usr/bin/env bash
# Runs tests/linux/, which installs the Debian package in virtual machines. It needs root, and uses sudo for that.
#
#   DEB       the package to test. Default: a package of PROGRAM, or else that of `make package`
#   PROGRAM   an optimised program; dev builds are too slow under emulation
#   REMOTE    the command line without the server. Default: that of `make package`, or else of `make remote`
#   DEBIAN    versions of Debian ("13 12")
#   TEST      only tests that match this expression of pytest's -k
#
# tests/linux/vm.sh has further variables, such as VM_CACHE.
set -euo pipefail
cd "$(dirname "$0")/.."
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT

die() { printf 'linux: %s\n' "$*" >&2; exit 1; }

[ "$(uname -m)" = x86_64 ] || die "the virtual machines are x86-64, and so must be the package and this machine"
for tool in buildah debootstrap dpkg-deb mke2fs qemu-img qemu-system-x86_64 ss ssh; do
    PATH=$PATH:/usr/sbin command -v "$tool" > /dev/null || die "$tool is missing: apt-get install buildah debian-archive-keyring" \
        "debootstrap e2fsprogs iproute2 openssh-client qemu-system-x86 qemu-utils"
done
scripts/python.sh prepare

if [ -n "${DEB:-}" ]; then
    package=$DEB
elif [ -n "${PROGRAM:-}" ]; then
    scripts/package.sh debian "$PROGRAM" "$place"
    package=$(echo "$place"/quorla_*.deb)
else
    scripts/package.sh
    package=$(echo "${CARGO_TARGET_DIR:-target}"/package/quorla_*_amd64.deb)
    REMOTE=${REMOTE:-${CARGO_TARGET_DIR:-target}/package/remote/quorla}
fi

pytest=("$PWD/.tools/python-test/bin/python" -B -m pytest tests/linux --deb="$package" --debian="${DEBIAN:-13 12}" -k "${TEST:-}")
# Some tests run the Rust tests in the machine. They are compiled only if one of those is selected.
if [[ $("${pytest[@]}" --collect-only) == *test_rust.py* ]]; then
    scripts/setup.sh
    # shellcheck disable=SC1091
    source .tools/env.sh
    source .tools/rocksdb.sh
    cargo build --workspace --bins --tests --message-format json-render-diagnostics > "$place/built"
    pytest+=(--built="$place/built")
fi
if [[ $("${pytest[@]}" --collect-only) == *test_dev_* ]]; then
    [ -n "${REMOTE:-}" ] || scripts/remote.sh build
    pytest+=(--remote="${REMOTE:-${CARGO_TARGET_DIR:-target}/remote/quorla}")
fi
if [ "$EUID" = 0 ]; then "${pytest[@]}"; else sudo --preserve-env=VM_ACCEL,VM_CACHE,VM_CORES,VM_MINUTES "${pytest[@]}"; fi
