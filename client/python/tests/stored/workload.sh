#!/usr/bin/env bash
# Fills the log of a node that is then killed: `workload.sh FUNCTION...`, in an empty directory. record.py runs it.
#
# It prefers what goes wrong, is cancelled or is retried, because that is where the effect of commands has changed between
# versions. Each function `version_N` uses what that version of the formats has added. Nothing runs when one returns.
# shellcheck disable=SC2016
set -Eeuo pipefail
trap 'echo "line $LINENO has failed: $BASH_COMMAND" >&2' ERR
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
here=$(dirname "$0")
long=300d

run() { quorla job run "$@"; }
submit() { quorla job submit -o id "$@"; }
fails() { if "$@"; then false; else [ $? != 2 ]; fi; } # Exit code 2 is a wrong command line.
ends() { quorla job wait "$1" || true; }
has() { quorla job info "$1" -o json | tr -d ' \n' | grep "$2" >/dev/null; }
eventually() {
    for _ in $(seq 600); do "$@" && return; sleep 0.2; done
    false
}
runs() { eventually has "$1" '"state":"running"'; }
waits() { eventually has "$1" '"phase":"waiting"'; }
asks() { eventually is_asked "$1" && waits "$2"; }
is_asked() { quorla job list --questions | grep "$1" >/dev/null; }
apply() { cat >definition.toml && quorla apply definition.toml "$@"; }
start_worker() { python3 "$here/$1" "${@:2}" & worker=$!; }
stop_worker() { kill "$worker"; wait "$worker" || true; }

# The node keeps only 100 jobs while this runs.
expiry() {
    if quorla apply --help >/dev/null 2>&1; then
        apply <<<$'name = "early"\ncommand = ["false"]'
        fails quorla definition run early --wait
    fi
    first=$(submit --wait -- true)
    for _ in $(seq 110); do echo '{"name": "filler", "command": ["true"]}'; done >fillers
    submit --from-file fillers --wait
    eventually fails quorla job info "$first"
}

# It is too large for the archive of an encrypted node, which can't be compressed.
large_result() {
    if quorla step --help >/dev/null 2>&1; then
        run -- sh -c 'quorla step large -- sh -c "yes | head -c 300000" | wc -c'
    fi
}

# It removes the log up to its end, so it runs only where the log is not compared with the state.
erasure() {
    run --label customer=globex --cache $long -- echo 'Bob owes 12'
    quorla event publish signed-up --key globex '{"name": "Bob"}'
    quorla forget --label customer=globex --key globex --yes --wait
}

version_1() {
    run --label team=blue --env A=b --idempotency-key key -- sh -c 'echo out; echo err >&2'
    fails run --attempts 2 --backoff 100ms --retry-on 75 -- sh -c 'exit 75'
    fails run --attempts 2 --backoff 100ms --retry-on 75 -- sh -c 'exit 7'
    fails run --attempts 2 --backoff 100ms --retry-on 75 --attempt-timeout 200ms -- sleep 100
    fails run --attempts 2 --backoff 100ms --retry-on 137 -- sh -c 'kill -9 $$'
    fails run --job-timeout 300ms -- sleep 100
    fails run --constraint zone=mars --queue-timeout 100ms -- true
    job=$(submit -- sleep 100)
    runs "$job"
    quorla job cancel "$job" --reason 'not needed'
    ends "$job"
    job=$(submit -- false)
    ends "$job"
    ends "$(quorla job retry "$job" -o id)"

    array=$(quorla array submit -o id --tasks 0-5 --max-running 2 -- sh -c 'test {} -lt 4')
    ends "$array"
    ends "$(quorla array retry "$array" -o id)"
    quorla queue pause batch --reason 'the database is down'
    quorla job cancel "$(quorla array submit -o id --tasks 0-99 --queue batch -- true)"
    quorla job pause "$(submit --queue batch -- true)"
    submit --name delayed --priority 80 --delay $long -- true
    quorla node label n1 rack=7
    quorla node drain n1
    quorla node undrain n1
    quorla token create --name gone --expires $long
    quorla token revoke gone

    start_worker functions.py
    quorla call double 21
    quorla call halve@2 42
    fails quorla call fail 1 --attempts 2 --backoff 100ms
    stop_worker
    job=$(quorla call crash 0 --no-wait -o id)
    for _ in 1 2; do fails python3 "$here/functions.py"; done
    eventually has "$job" '"state":"queued"'
    quorla job cancel "$job"
}

version_2() {
    echo not-a-real-password | quorla secret set db
    ends "$(submit --secret DB=db -- sh -c 'echo $DB')"
    fails run --attempts 2 --backoff 100ms --retry-on 75 --attempt-timeout 200ms -- sleep 100
    job=$(submit -- false)
    submit --wait --after "$job:failure" -- true
    fails submit --wait --after "$job" -- true
    submit --after "$job:end" --delay $long -- true
    quorla queue set limited --rate 50/s --running 1
    quorla array submit --tasks 0-2 --queue limited --wait -- true
    job=$(submit --restart always --backoff 100ms --backoff-max 100ms -- false)
    eventually has "$job" '"number":7'
    quorla job cancel "$job"
    ends "$job"
    pipelines
    scripts

    start_worker functions.py
    for word in a b; do quorla call chat "\"$word\"" --key ann; done
    asks 'Publish' "$(quorla call review 2 --name review --no-wait -o id)"
    stop_worker
    # A secret names the file, because a test puts it in another place.
    printf %s "$EFFECTS" | quorla secret set effects
    script='effect() { quorla step "$1" --secret EFFECTS=effects -- sh -ec "echo $2 >>\$EFFECTS; echo 42"; }
        built=$(effect build build)
        answer=$(quorla ask Deploy?)
        effect deploy "deploy-$built-$answer"'
    asks Deploy "$(submit --name script -- sh -ec "$script")"
}

pipelines() {
    apply <<'END'
name = "nightly"
on = { event = "night" }
steps = [
  { name = "fetch", command = ["sh", "-c", "echo no json $DB"], secrets = { DB = "db" } },
  { name = "tested", command = ["true"], after = "fetch", if = { step = "fetch", field = "ok", equals = true } },
  { name = "program", command = ["sh", "-ec", "quorla step pay --restart never -- true; false"], after = [] },
  { name = "each", command = ["true"], tasks = "0-1", after = [] },
  { name = "report", command = ["true"], when = "failure" },
  { name = "tidy", command = ["true"], when = "end" },
]
END
    job=$(quorla event publish night 7 -o id)
    ends "$job"
    ends "$(quorla job retry "$job" -o id)"
    quorla event publish unread 8 || true
    apply <<<$'name = "reader"\non = { event = "limited" }\ncommand = ["true"]'
    QUORLA_TOKEN=$(quorla token create --queue other) quorla event publish limited 9 || true
    apply <<<$'name = "hook"\non = { hook = "gitlab", secret = "db" }\nfunction = "nobody"'
    for token in not-a-real-password wrong wrong; do
        curl -s "$QUORLA_URL/hooks/hook" -H "X-Gitlab-Token: $token" --data a=1
    done
    apply <<<$'name = "tick"\non = { every = "1s" }\nkey = "tick"\nqueue = "batch"\ncommand = ["true"]'
    eventually sh -c 'quorla definition history tick | grep -i skip'
    quorla definition pause tick
}

scripts() {
    job=$(submit --attempts 2 --backoff 100ms -- sh -ec 'quorla step one -- true; quorla step two -- false')
    ends "$job"
    fails quorla job retry "$job" --wait
    run --attempts 2 --backoff 100ms --job-timeout 15s -- \
        sh -c 'quorla step "step-$QUORLA_ATTEMPT" -- true; [ $QUORLA_ATTEMPT = 3 ]' || true
    job=$(submit -- quorla ask 'Your address?')
    asks address "$job"
    quorla job answer "$job" '1 Main Street'
    quorla job wait "$job"
    job=$(submit -- quorla ask Cancelled?)
    asks Cancelled "$job"
    quorla job cancel "$job"
    ends "$job"
    run -- quorla ask Late? --within 100ms --otherwise no
}

version_3() {
    TRACEPARENT=00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01 run -- quorla step traced -- true
    mkdir project
    echo hello >project/input
    quorla file put project --name project
    saves=$(submit --wait --files project --save out -- sh -c 'mkdir out; cp input out')
    submit --files "job:$saves" --delay $long -- true
    run -- sh -ec 'quorla step a --save a -- touch a; quorla step b --save b -- touch b'
    apply <<'END'
name = "build"
steps = [
  { name = "make", command = ["sh", "-c", "echo a | tee made"], save = ["made"] },
  { name = "each", command = ["echo", "{}"], tasks_from = "make", cache = "300d" },
  { name = "check", command = ["cat", "made"], files_from = ["make"] },
]
END
    quorla definition run build --wait
    caches
    undos
    teams

    quorla budget set --label customer=acme 1/month
    quorla budget set --queue reviews 0.1/month:wait
    run --label customer=acme -- quorla spend 0.25 --on search
    fails run --budget 0.1 -- quorla spend 0.25
    job=$(submit --queue reviews -- sh -ec 'quorla step first -- true; quorla spend 0.25')
    eventually sh -c "quorla job explain $job | grep -i budget"
    quorla budget set --queue reviews 5/month:wait
    ends "$job"
    printf 'name = "models"\n[[models.smart]]\nurl = "%s"\nmodel = "gpt-4"\nprice = { input = 30, output = 60 }\n' "$PROVIDER" | apply
    request='{"model": "smart", "messages": [{"role": "system", "content": "'$(seq -s ' ' 600)'"}, {"role": "user", "content": "Hi"}]}'
    for _ in 1 2; do
        run --openai -- sh -c 'curl -fs "$OPENAI_BASE_URL/chat/completions" -H "Authorization: Bearer $OPENAI_API_KEY" --json "$0"' "$request"
    done

    late=$(quorla call late 1 --no-wait -o id)
    start_worker functions.py late
    quorla job wait "$late"
    quorla call poll 2
    fails quorla call trip 1
    quorla call double 4 --cache $long
    stop_worker
    for version in 1 2; do
        printf 'name = "web"\ncommand = ["sleep", "100%s"]\ninstances = 1\nupdate = { watch = "1s" }\n' $version | apply --wait
    done
    quorla service scale web 0
    eventually fails sh -c 'quorla job list --state running -o id | grep .'
}

caches() {
    for _ in 1 2; do
        run --cache $long --label customer=acme -- echo cached
        run --cache $long -- quorla step secret --secret DB=db -- true
        submit --name debounced --key page --debounce $long -- true
    done
    submit --cache $long --queue batch -- echo equal
    submit --cache $long --delay $long -- echo equal
    first=$(submit --cache $long -- sleep 1)
    quorla job wait "$(submit --cache $long -- sleep 1)" "$first"
}

undos() {
    job=$(submit -- sh -ec 'quorla step tidy --when end -- true; quorla step book --undo true -- true
        quorla step bad --undo false -- true; quorla step pay --restart never -- true; false')
    ends "$job"
    ends "$(quorla job retry "$job" -o id)"
    job=$(submit -- quorla step interrupted --undo true -- sh -c "touch $PWD/begun; sleep 3")
    eventually test -e begun
    quorla job cancel "$job"
    ends "$job"
    fails run -- quorla step slow --undo true --attempt-timeout 200ms -- sleep 100
    job=$(submit -- sh -ec "quorla step forever --when end -- sh -c 'touch $PWD/cleans; sleep 100'; quorla ask Twice?")
    asks Twice "$job"
    quorla job cancel "$job"
    eventually test -e cleans
    quorla job cancel "$job"
    ends "$job"
}

teams() {
    quorla team create blue --share 2
    quorla queue set shared --fair-by customer
    quorla node drain n1
    arrays=()
    for customer in a b; do
        arrays+=("$(quorla array submit -o id --tasks 0-3 --slots 3 --queue shared --label customer=$customer -- true)")
    done
    blue=$(quorla --team blue array submit -o id --tasks 0-5 --cpu 1 -- true)
    quorla node undrain n1
    quorla job wait "${arrays[@]}"
    quorla --team blue job wait "$blue"
}

version_4() {
    quorla queue set sync --fair-by shop --running-each 2 --rate-each 20/s --breaker 2/30s
    for _ in 1 2; do fails run --queue sync --label shop=a -- false; done
    job=$(submit --name main --key main -- sleep 100)
    runs "$job"
    submit --wait --name main --key main --replace -- true
    for _ in 1 2; do run --workspace notes -- sh -c 'echo note >>notes'; done
    run -- sh -c 'quorla step kept --keep-failure -- false || true'
    echo not-a-real-key | quorla secret set deploy --allow-definition nightly
    quorla event publish signed-up --key acme '{"name": "Ann"}'

    OPENAI_API_KEY=unused start_worker waiting.py
    waits "$(quorla call checkout '"A-17"' --name race --no-wait -o id)"
    eventually grep -q charge "$EFFECTS"
    asks send_mail "$(quorla call support '"Tell Ann where order 7 is."' --key ann --name agent --no-wait -o id)"
    waits race
    stop_worker
}

for part; do "$part"; done
