#!/usr/bin/env bash
# Checks and tests the TypeScript library (`test`), with QUORLA_TESTS_PROGRAM. `types` generates its JSON types from the
# OpenAPI document. `build` only compiles it, and `prepare` only installs its packages.
#
# Without Node.js or Python, the parts of `make test` are left out (scripts/needs.sh), and the other actions fail.
set -euo pipefail
cd "$(dirname "$0")/../client/typescript"
what="$1"

leave_out() { # need why
    ../../scripts/needs.sh leave-out "$1" "scripts/typescript.sh $what" "$2" || [ $? = 77 ] || exit 1
    case "$what" in test | prepare) exit 0 ;; *) exit 1 ;; esac
}

../../scripts/needs.sh is-met node || leave_out node "install Node.js 26 or later, and npm"
if ! cmp -s package-lock.json node_modules/installed.json; then
    echo "installing what client/typescript needs, from npm"
    npm ci --ignore-scripts --no-audit --no-fund --loglevel=error || leave_out node "npm could not install the packages"
    cp package-lock.json node_modules/installed.json
fi
[ "$what" != prepare ] || exit 0
PATH=$PWD/node_modules/.bin:$PATH
rm -rf dist build
case "$what" in
    build) tsc -p src ;;
    # The library may already use types that are yet to be generated.
    types) tsc -p src --noCheck && tsc -p tests --noCheck && node build/renew-types.js ;;
    test)
        tsc -p src
        biome check --error-on-warnings .
        tsc -p tests
        # Some tests run the Python library beside this one.
        ../../scripts/python.sh prepare
        export QUORLA_TESTS_PYTHON=$PWD/../../.tools/python-test/bin/python PYTHONDONTWRITEBYTECODE=1
        "$QUORLA_TESTS_PYTHON" -c 'import quorla' || leave_out python "the Python library is not installed"
        # The faults wait most of the time, so the other files run beside them.
        node --test --test-concurrency=3 --test-reporter=spec build/*.test.js
        ;;
esac
