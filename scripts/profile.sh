#!/usr/bin/env bash
# Writes benches/release.profdata.gz anew: how often each function and branch of the program runs under load. By that,
# `make release` has the compiler inline and place code. It is a hint and no more: what was changed since is compiled as
# if there was none.
#
# A build that counts, five minutes of load, and the counts put together.
set -euo pipefail
cd "$(dirname "$0")/.."
scripts/setup.sh program
source .tools/env.sh
target=$(realpath "${CARGO_TARGET_DIR:-target}")/profiling
counts=$target/counts
quorla=$target/release/quorla

say() { printf 'profile: %s\n' "$*"; }

# LLVM_PROFDATA can name another copy, of the LLVM version that `rustc -vV` prints.
profdata=${LLVM_PROFDATA:-}
if [ -z "$profdata" ]; then
    say "adding llvm-tools to the Rust toolchain: llvm-profdata puts the counts together"
    rustup component add llvm-tools
    profdata=$(compgen -G "$(rustc --print sysroot)/lib/rustlib/*/bin/llvm-profdata")
fi

# The same call as in `make release`, so that functions have the same names. The counters are placed before link-time
# optimisation, so that slow step is left out.
RUSTC_WRAPPER=$PWD/scripts/stable-symbols.sh RUSTFLAGS="-Cprofile-generate=$counts" CARGO_TARGET_DIR=$target \
    CARGO_PROFILE_RELEASE_LTO=false cargo build --workspace --release --bins
# Build scripts and macros were counted, too.
rm -rf "$counts"

# A process writes its counts when it exits. The work of a node that is killed is missing from the profile.
export LLVM_PROFILE_FILE=$counts/others/%4m.profraw
"$quorla" demo
for in_flight in 1 64 256; do "$quorla" bench submit --nodes 3 --in-flight "$in_flight" --seconds 10; done
for in_flight in 1 64 256; do "$quorla" bench noop --nodes 3 --in-flight "$in_flight" --seconds 10; done
"$quorla" bench echo --size 2KiB --seconds 10
"$quorla" bench keys --calls 30000 --keys 1000
LLVM_PROFILE_FILE=$counts/process/%4m.profraw "$quorla" bench process --jobs 30000
"$quorla" bench wait
# It takes the default of a million jobs to reach the limits of retention, so that its code is counted, too.
"$quorla" bench growth
"$quorla" bench array --tasks 5000

# The compiler inlines freely only in hot code. With `bench growth` in the profile, a line needs about 400,000 runs to count as
# hot. 30,000 processes with a weight of 20 exceed that.
inputs=("$counts/others" "--weighted-input=20,$counts/process")

# Functions of which nothing ran 10,000 times make no difference, and are three quarters of the file.
often='
    BEGIN { RS = ""; ORS = "\n\n" }
    {
        most = 0; is_count = 0; lines = split($0, line, "\n")
        for (i = 1; i <= lines; i++)
            if (line[i] ~ /^#/) is_count = (line[i] == "# Counter Values:")
            else if (is_count && line[i] + 0 > most) most = line[i] + 0
    }
    NR == 1 || most >= 10000'
"$profdata" merge --text --sparse "${inputs[@]}" | awk "$often" > "$counts/often.txt"
"$profdata" merge -o "$counts/often.profdata" "$counts/often.txt"
gzip -9 -n -c "$counts/often.profdata" > benches/release.profdata.gz
rm -rf "$target"
say "benches/release.profdata.gz is written; what it gives: make bench BENCH='bench noop'"
