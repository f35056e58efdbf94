#!/usr/bin/env bash
# Runs Python in a venv in .tools/, which gets the library and the packages of its tests from PyPI.
#
#   python.sh lint              checks format, lints and types
#   python.sh test              tests the library and the console with the program QUORLA_TESTS_PROGRAM. The slow
#                               tests run only if QUORLA_TESTS_LONG is set
#   python.sh only ARGUMENTS    runs pytest with these arguments
#   python.sh api               tests the HTTP API against its OpenAPI document
#   python.sh laptop REMOTE     times the way from a laptop to two clusters, with the command line without the server
#   python.sh record VERSION    records the formats and the killed nodes of a release
#   python.sh types             generates the JSON types of the library from the OpenAPI document
#   python.sh guides [PAGES]    renews the output that the pages of the manual show
#   python.sh reference         renews the generated pages of the manual
#   python.sh picture           renews the pictures of the console
#   python.sh prepare [api]     only installs the packages of `test`, or those of `api`
#
# Without Python, the parts of `make test` are left out (scripts/needs.sh), and the other actions fail.
set -euo pipefail
cd "$(dirname "$0")/.."
what="$1"
case "$*" in api | "prepare api") extra=api ;; *) extra='test' ;; esac
package="$PWD/client/python"
venv="$PWD/.tools/python-$extra"
python="$venv/bin/python"
picture="$PWD/scripts/picture.py"
agents="$PWD/examples/agents"
pool="$PWD/examples/pool"
ops=("$PWD/tests/ops" "$PWD/tests/proxy" "$PWD/scripts/components.py" "$PWD/scripts/site")
linux="$PWD/tests/linux"

leave_out() {
    scripts/needs.sh leave-out python "scripts/python.sh $what" "$*" || [ $? = 77 ] || exit 1
    case "$what" in lint | test | api | prepare) exit 0 ;; *) exit 1 ;; esac
}

prepare() {
    local have="$venv/installed.toml"
    cmp -s "$package/pyproject.toml" "$have" && return 0
    command -v python3 >/dev/null || leave_out "there is no python3 (Debian's python3 and python3-venv)"
    [ -x "$python" ] && "$python" -m pip --version >/dev/null 2>&1 || python3 -m venv --clear "$venv" >/dev/null \
        || leave_out "python3 makes no venv (Debian's python3-venv)"
    echo "installing client/python and what its tests need into .tools, from PyPI"
    "$python" -m pip install --quiet --disable-pip-version-check --editable "${package}[$extra]" \
        || leave_out "pip could not install it; its words are above"
    cp "$package/pyproject.toml" "$have"
}

# The OpenID Connect provider that logins are tested with, and axe-core for pages. Tests that miss them report that.
prepare_provider() {
    local source="$package/tests/oidc_provider" provider="$PWD/.tools/oidc-provider"
    if ! cmp -s "$source/package-lock.json" "$provider/installed.json"; then
        echo "installing oidc-provider and axe-core into .tools, from npm"
        mkdir -p "$provider"
        cp "$source/package.json" "$source/package-lock.json" "$provider"
        (cd "$provider" && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error) || return 1
        cp "$source/package-lock.json" "$provider/installed.json"
    fi
    export QUORLA_TESTS_OIDC_PROVIDER="$provider"
}

prepare
if [[ "$extra" = test && "$what" =~ ^(test|only|guides|laptop|prepare)$ ]] && scripts/needs.sh is-met node; then
    prepare_provider || echo "npm could not install oidc-provider and axe-core"
fi
# Tests start the library hundreds of times. Each start would compile it, which doubles the time of its import.
[ "$extra" != test ] || "$python" -m compileall -q "$package/src"
# Nothing else is written beside the sources.
export PYTHONDONTWRITEBYTECODE=1 RUFF_NO_CACHE=true
cd "$package"
case "$what" in
    lint)
        "$python" -m ruff format --check --quiet --config pyproject.toml . "$picture" "$agents" "$pool"
        "$python" -m ruff check --quiet --config pyproject.toml . "$picture"
        "$python" -m ruff check --quiet --config pyproject.toml --target-version py311 "$agents" "$pool"
        "$python" -m mypy --cache-dir "$venv/mypy" --no-error-summary src tests "$picture" "$agents" "$pool"
        "$python" -m ruff format --check --quiet --config pyproject.toml "${ops[@]}" "$linux"
        "$python" -m ruff check --quiet --config pyproject.toml --target-version py311 "${ops[@]}" "$linux"
        MYPYPATH=tests "$python" -m mypy --cache-dir "$venv/mypy" --no-error-summary --python-version 3.11 "${ops[@]}"
        "$python" -m mypy --cache-dir "$venv/mypy" --no-error-summary --python-version 3.11 "$linux"
        ;;
    test)
        [ -n "${QUORLA_TESTS_LONG:-}" ] || quick=(-m 'not slow')
        "$python" -m pytest "${quick[@]}" --numprocesses 3 --dist loadfile --no-loadscope-reorder --durations 10
        ;;
    only) "$python" -m pytest "${@:2}" ;;
    prepare) ;;
    api) "$python" tests/api.py ;;
    laptop) "$python" tests/laptop.py "${@:2}" ;;
    record) "$python" tests/record.py "$2" "$QUORLA_TESTS_PROGRAM" ;;
    types) "$python" tests/python_types.py ;;
    guides) "$python" tests/guide.py "${@:2}" ;;
    reference) "$python" tests/reference.py ;;
    picture) "$python" "$picture" "$QUORLA_TESTS_PROGRAM" ../../docs ;;
esac
