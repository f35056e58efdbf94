#!/bin/sh
# A script as it can be written for this release: it goes by exit codes, error codes, variables and output.
set -eu

# Runs a command that must end with this exit code, and say this error code (- for none).
exits() {
    expected="$1 $2"
    shift 2
    code=0
    said=$("$@" 2>&1 >/dev/null </dev/null) || code=$?
    found="$code $(echo "$said" | sed -n 's/^  code: //p')"
    [ "${found% }" = "${expected% -}" ] || { echo "$*: expected $expected, found $found"; echo "$said"; exit 1; }
}

# Compares two texts.
is() {
    [ "$1" = "$2" ] || { echo "expected $2, found $1"; exit 1; }
}

# `job run` exits as its job did.
exits 0 - quorla job run -- true
exits 7 - quorla job run -- sh -c 'exit 7'
exits 137 - quorla job run -- sh -c 'kill -KILL $$'
exits 126 - quorla job run -- /etc/passwd
exits 127 - quorla job run -- no-such-program-anywhere
exits 124 - quorla job run --attempt-timeout 100ms -- sleep 60
exits 125 usage quorla job run --frobnicate

# Other commands have the same codes for the same reasons.
job=$(quorla job submit --idempotency-key once -- true)
exits 0 - quorla job wait "$job"
exits 2 usage quorla job frobnicate
exits 3 not_found quorla job info 0123456789abcdef-0123456789
exits 5 idempotency_conflict quorla job submit --idempotency-key once -- false
exits 5 job_has_ended quorla job cancel "$job"
exits 8 limit_exceeded quorla job submit --label "long=$(printf '%01000d' 0)" -- true
exits 10 - quorla job submit --wait -- false
exits 12 - quorla job submit --wait --job-timeout 100ms -- sleep 60
lasting=$(quorla job submit -- sleep 60)
exits 7 wait_timed_out quorla job wait --timeout 100ms "$lasting"
exits 5 job_has_not_ended quorla job retry "$lasting"
quorla job cancel "$lasting" >/dev/null
exits 11 - quorla job wait "$lasting"

# Variables lead to a cluster, and say how.
token=$(quorla token create --role client 2>/dev/null)
exits 0 - env QUORLA_PROFILE=dev quorla job list
exits 0 - env QUORLA_TOKEN="$token" quorla job list
exits 4 denied env QUORLA_TOKEN="$token" quorla token list
exits 6 no_profile env QUORLA_PROFILE=no-such-profile quorla job list
exits 1 setup env QUORLA_CA_CERT=/no/such/file quorla job list
is "$(QUORLA_OUTPUT=id quorla job info "$job")" "$job"
address=$(quorla profile show | sed -n 's/^address\t//p' | head -n 1)
is "$(QUORLA_ADDR=$address,$address quorla profile show | grep -c "^address")" 2

is "$(QUORLA_COMPLETE=fish quorla -- quorla job lis | cut -f 1)" list

# A job knows what it is.
# shellcheck disable=SC2016
is "$(quorla job run --attempts 2 --backoff 1ms -- sh -c 'echo $QUORLA_ATTEMPT; [ $QUORLA_ATTEMPT = 2 ]' 2>/dev/null)" "1
2"

# Output is for programs where it is no terminal.
is "$(quorla job info "$job" | sed -n 's/^state\t//p')" succeeded
is "$(quorla job list --label a=b -o jsonl)" ""
