#!/usr/bin/env bash
# `profile.sh PROGRAM COUNTS PROFILE` records how often each function and branch runs under load, for `make package PGO=1`.
# PROGRAM, a `quorla`, and the `quorla-bench` beside it must be built with -Cprofile-generate. Their counts go into the folder
# COUNTS, and are merged into the file PROFILE.
#
# `profile.sh` without arguments prints the path of llvm-profdata, or says how to get it.
set -euo pipefail

# It must be of the LLVM version that `rustc -vV` prints.
profdata=${LLVM_PROFDATA:-$(compgen -G "$(rustc --print sysroot)/lib/rustlib/*/bin/llvm-profdata" || true)}
if ! command -v "$profdata" >/dev/null; then
    echo "profile: llvm-profdata is missing. Run \`rustup component add llvm-tools\`, or name the program in LLVM_PROFDATA" >&2
    exit 1
fi
[ $# != 0 ] || { echo "$profdata"; exit; }

quorla=$1 counts=$2 profile=$3
rm -rf "$counts"
# A process writes its counts when it exits. The work of a node that is killed is missing from the profile.
export LLVM_PROFILE_FILE=$counts/%4m.profraw
"$quorla" demo
for in_flight in 1 64 256; do
    "$quorla-bench" submit --nodes 3 --in-flight "$in_flight" --seconds 5
    "$quorla-bench" noop --nodes 3 --in-flight "$in_flight" --seconds 5
done
# With so few jobs retained, the code that removes old ones is counted, too.
"$quorla-bench" noop --nodes 3 --in-flight 256 --seconds 5 --set retention.jobs=1000
"$quorla-bench" echo --size 2KiB --seconds 5
"$quorla-bench" keys --calls 30000 --keys 1000
"$quorla-bench" process --jobs 30000
"$quorla-bench" array --tasks 5000

"$profdata" merge -o "$profile" "$counts"
rm -rf "$counts"
