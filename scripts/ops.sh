#!/usr/bin/env bash
# The Helm chart, the Compose file and the workflows. Their tools are installed into .tools/ from conda-forge and PyPI.
#
#   ops.sh check                                   checks all three with their own tools
#   ops.sh prove PROGRAM [chart|updates|compose]   runs the first two as processes in namespaces (root)
#   ops.sh chart IMAGE                             packs the chart, with this image as its default
set -euo pipefail
cd "$(dirname "$0")/.."
chart=ops/helm/quorla
version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
export HELM_CACHE_HOME=$place/helm HELM_CONFIG_HOME=$place/helm HELM_DATA_HOME=$place/helm

say() { printf 'ops: %s\n' "$*"; }
die() { say "$*" >&2; exit 1; }

need() { # folder in .tools, packages of conda-forge
    local folder=$PWD/.tools/$1
    shift
    if [ "$(cat "$folder/installed.txt" 2>/dev/null)" != "$*" ]; then
        command -v micromamba >/dev/null || die "micromamba is needed to install $*: https://mamba.readthedocs.io"
        say "installing $* into $folder"
        micromamba create --yes --quiet --prefix "$folder" --channel conda-forge --override-channels "$@"
        echo "$*" > "$folder/installed.txt"
    fi
    PATH=$folder/bin:$PATH
}

need_validator() {
    local venv=.tools/ops-python wanted=kubernetes-validate==1.37.0
    [ "$(cat "$venv/installed.txt" 2>/dev/null)" != "$wanted" ] || return 0
    say "installing $wanted into $venv"
    python3 -m venv "$venv"
    "$venv/bin/pip" install --quiet --disable-pip-version-check "$wanted"
    echo "$wanted" > "$venv/installed.txt"
}

render() { helm template quorla "$chart" --set image.repository=quorla "$@"; }

validate() { # flags of helm
    render "$@" > "$place/rendered.yaml"
    .tools/ops-python/bin/kubernetes-validate --strict --quiet --no-warn "$place/rendered.yaml"
}

refused() { # value, words of the refusal
    ! render --set "$1" > "$place/refusal" 2>&1 || die "the chart accepts $1"
    grep -q "$2" "$place/refusal" || die "$1 is refused for another reason: $(cat "$place/refusal")"
}

voters_run_jobs() { # yes or no, values
    local found=yes warns=no
    render --set "$2" --show-only templates/voters.yaml > "$place/voters.yaml"
    ! grep -qx ' *slots = 0' "$place/voters.yaml" || found=no
    helm install quorla "$chart" --dry-run=client --set "image.repository=quorla,$2" > "$place/notes"
    ! grep -q '^WARNING: the voters run jobs' "$place/notes" || warns=yes
    [ "$found $warns" = "$1 $1" ] || die "with $2, do the voters run jobs? Expected: $1, found: $found, warning: $warns"
}

check_balancers() {
    local cloud
    for cloud in gke eks; do
        # The validator does not know Google's BackendConfig.
        validate --values "$chart/values-$cloud.yaml" --set extraObjects=null
        grep -qF "$(sed -n 's/^ *health_path = "\(.*\)"/\1/p' "$place/rendered.yaml" | grep . || echo 'no path')" "$chart/values-$cloud.yaml" \
            || die "values-$cloud.yaml does not check the gateway's health_path"
    done
    refused service.separate.gateway.port=80 'needs service.gateway'
    refused service.separate.metrics.port=80 metrics
}

check() {
    need_validator
    if [ "$(grep -cxE "(version|appVersion): $version" "$chart/Chart.yaml")" != 2 ] \
        || ! grep -qF "quorla:$version}" ops/compose/compose.yaml; then
        die "$chart/Chart.yaml and ops/compose/compose.yaml must name version $version"
    fi
    helm lint --strict --quiet "$chart" --values tests/ops/values.yaml --set createCluster=true
    validate --set createCluster=true --values tests/ops/values.yaml
    validate --set createCluster=true,voters.replicas=1,pools.workers=null
    validate --set ipv6=true,nodes.privileged=true,pools.workers.replicas=null,voters.replicas=5
    validate
    ! grep -qE 'cluster init|kind: (Job|Role)' "$place/rendered.yaml" || die "the chart creates a cluster unasked (R25)"
    refused image.repository= 'set image.repository'
    render --set nodes.config.retention.hot=null,nodes.config.backup=null,nodes.config.node.labels.rack=null > "$place/removed.yaml"
    ! grep -F '= null' "$place/removed.yaml" || die "a key that was removed is written to cluster.toml"
    refused voters.replicas=2 replicas
    refused voters.replica=3 replica
    refused nodes.replicas=3 replicas
    refused pools.Large.replicas=1 Large
    refused nodes.config.node.bind=x "can't be set"
    voters_run_jobs no pools.workers.replicas=2
    voters_run_jobs no pools.workers.replicas=null
    voters_run_jobs no nodes.config.resources.slots=4
    voters_run_jobs yes voters.config.resources.slots=4
    voters_run_jobs yes voters.config.resources.slots=null
    voters_run_jobs yes pools.workers.replicas=0
    voters_run_jobs yes pools.workers=null
    check_balancers
    docker-compose --file ops/compose/compose.yaml --profile create config --quiet
    [ "$(docker-compose --file ops/compose/compose.yaml config --services | sort | xargs)" = 'n1 n2 n3' ] \
        || die "\`docker compose up\` must start only the nodes (R25)"
    actionlint .github/workflows/*.yml
    shellcheck "$chart"/files/*.sh tests/linux/vm.sh ops/debian/{postinst,prerm} scripts/{ops,image,linux,remote,checksums,draft-release}.sh
    say "the chart, the Compose file and the workflows are valid"
}

prove() { # program, subjects
    local program=$1 python subjects=("${@:2}")
    [ $# -gt 1 ] || subjects=(compose chart updates)
    [ "$(id -u)" = 0 ] || die "this makes network namespaces, so it needs root"
    for tool in bwrap curl ip nsenter openssl setpriv; do
        command -v "$tool" >/dev/null || die "$tool is missing: apt-get install bubblewrap curl iproute2 openssl util-linux"
    done
    python=$(python3 -c 'import sys; print(sys.executable)')
    need kubernetes kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16
    for subject in "${subjects[@]}"; do
        say "$subject"
        if [ "$subject" = updates ]; then
            scripts/needs.sh require history "the chart's updates" || { [ $? = 77 ] && continue; exit 1; }
        fi
        env -i PATH="$PATH" HOME="$place" TMPDIR="$place" \
            unshare --net --mount --pid --fork --kill-child --mount-proc "$python" -B tests/ops/main.py "$subject" "$program"
    done
}

pack() { # image
    local out=${CARGO_TARGET_DIR:-target}/package
    [[ "$1" =~ ^[a-z0-9.:/_-]+$ && "${1##*/}" != *:* ]] || die "$1 is not the name of an image, in lower case and without a tag"
    cp -r "$chart" LICENSE "$place/"
    mv "$place/LICENSE" "$place/quorla/"
    sed -i "s|^  repository: \"\"|  repository: \"$1\"|" "$place/quorla/values.yaml"
    helm package "$place/quorla" --destination "$place" > /dev/null
    mkdir -p "$out"
    # The npm package has Helm's usual name, and `npm install ./quorla-*.tgz` must not find this file.
    mv "$place/quorla-$version.tgz" "$out/chart-quorla-$version.tgz"
    sed "s|localhost/quorla:|$1:|" ops/compose/compose.yaml > "$out/compose.yaml"
    say "chart-quorla-$version.tgz and compose.yaml are in $out"
}

need ops kubernetes-helm=4.2.0 docker-compose=5.5.1 actionlint=1.7.12 shellcheck=0.11.0
case ${1:-} in
    check) check ;;
    prove) prove "${@:2}" ;;
    chart) pack "$2" ;;
    *) die "usage: ops.sh check | prove PROGRAM [chart|updates|compose] | chart IMAGE" ;;
esac
