#!/usr/bin/env bash
# Runs the stages of `make test`, which are targets of the Makefile. Only a failed setup or build stops it early. Its last
# lines show the result and the time of each stage, and the tests that were left out.
#
#   stages.sh                    the stages of `make test`
#   stages.sh long [STAGE...]    the same with the tests of `test-long`, and with these stages after the build.
#                                A stage is a target and its variables, such as 'prove-linux DEBIAN=13'
#
# QUORLA_TESTS_BEGAN, in seconds since 1970, adds the time that the caller has spent to the stage `setup`.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
case "${1:-}" in
    '') stages=(deny tests test-python test-typescript) ;;
    long) stages=("${@:2}" deny test-long) ;;
    *) echo 'usage: stages.sh [long [STAGE...]]' >&2; exit 1 ;;
esac
stages+=(doctest test-api)
records=$(mktemp -d) || exit
began=${QUORLA_TESTS_BEGAN:-$EPOCHSECONDS}
export QUORLA_TESTS_LEFT_OUT=$records/left-out
touch "$records/stages" "$QUORLA_TESTS_LEFT_OUT"

row() { printf '%-16s %-7s %3d:%02d%s\n' "$1" "$2" $(($3 / 60)) $(($3 % 60)) "${4:+  $4}"; }

stage() { # target [variable...]; `since` and `note` may be set for its row
    local start=${since:-$EPOCHSECONDS} result=ok earlier
    # An earlier stage does not run again as a prerequisite of this one.
    mapfile -t earlier < <(awk '{ print "--old-file=" $1 }' "$records/stages")
    make "${earlier[@]}" "$@" || result=FAILED
    row "$1" "$result" $((EPOCHSECONDS - start)) "${note:-}" >>"$records/stages"
    [ "$result" = ok ]
}

report() {
    printf '\n--- stages (minutes:seconds)\n'
    cat "$records/stages"
    row total '' $((EPOCHSECONDS - began))
    printf '\n--- tests that were left out\n'
    sort -u "$QUORLA_TESTS_LEFT_OUT" | grep . || echo none
    rm -r "$records"
}
trap report EXIT

# These stages get the processor time that the build leaves unused, and enough besides to end before it.
beside_the_build() {
    renice --priority 5 "$BASHPID" >/dev/null
    for target in test-packages lint-python; do note='beside the build' stage "$target"; done
}

since=$began stage setup || exit
stage fmt-check
# The pipe carries nothing. It runs both sides at once, and Ctrl-C stops both, which it would not do after `&`.
beside_the_build >"$records/output" 2>&1 | { stage clippy; stage build; }
built=${PIPESTATUS[1]}
cat "$records/output"
[ "$built" = 0 ] || exit 1
for one in "${stages[@]}"; do
    read -ra words <<<"$one"
    stage "${words[@]}"
done
! grep -q FAILED "$records/stages"
