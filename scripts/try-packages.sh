#!/usr/bin/env bash
# Installs each package of target/package/ in a clean directory, and has it run a cluster, a job and a Python worker.
set -euo pipefail
cd "$(dirname "$0")/.."
out=$(realpath "${CARGO_TARGET_DIR:-target}")/package
place=$(mktemp -d)
dev=
end() {
    [ -z "$dev" ] || { kill -INT "$dev" && wait "$dev" || true; }
    rm -rf "$place"
}
trap end EXIT

say() { printf 'try: %s\n' "$*"; }

cat > "$place/worker.py" <<'WORKER'
import quorla

worker = quorla.Worker(quorla.Client.from_env())

@worker.function
def double(value, job):
    return 2 * value

worker.run()
WORKER

try() { # name, folder of the installed package, path of the program in it
    local name=$1 program=$2/$3 python=$place/venv/bin/python
    grep -rq --include THIRD-PARTY-LICENSES '^==> .*/rocksdb/LICENSE.leveldb$' "$2" \
        || { say "$name: the licences of the libraries are missing"; exit 1; }
    export XDG_STATE_HOME=$place/$name-state
    cd "$place"
    "$program" dev --data-dir "$place/$name-data" > "$place/$name.log" 2>&1 &
    dev=$!
    [ "$("$program" job run -- echo hi)" = hi ]
    "$python" worker.py &
    local worker=$!
    [ "$("$program" call double 21)" = 42 ]
    kill "$worker" && wait "$worker"
    kill -INT "$dev" && wait "$dev"
    dev=
    say "$name: $("$program" --version) ran a cluster, a job and a worker in Python"
}

python3 -m venv "$place/venv"
"$place/venv/bin/pip" install --quiet --disable-pip-version-check "$out"/quorla-*.whl
try wheel "$place/venv" bin/quorla

mkdir "$place/archive"
tar -C "$place/archive" --strip-components 1 -xzf "$out"/quorla-*.tar.gz
try archive "$place/archive" quorla

if command -v dpkg-deb >/dev/null; then
    dpkg-deb -x "$out"/quorla_*.deb "$place/debian"
    try debian "$place/debian" usr/bin/quorla
fi
