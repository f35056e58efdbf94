#!/usr/bin/env bash
# What tests can need of a machine. The tests of all languages call this script when they can't run.
#
#   needs.sh list                      every need, and whether this machine meets it
#   needs.sh met                       the needs that this machine meets, as a value for QUORLA_TESTS_EXPECT
#   needs.sh is-met NEED               succeeds if this machine meets NEED
#   needs.sh leave-out NEED TEST WHY   reports that TEST is left out, and exits with 77
#   needs.sh require NEED TEST         the same, unless this machine meets NEED
#
# If QUORLA_TESTS_EXPECT names the need, the exit code is 1 instead of 77, and the test fails. Reports are printed, and
# appended to the file QUORLA_TESTS_LEFT_OUT.
#
# The probes use no code of Quorla. So if Quorla wrongly finds that the machine lacks something, a test fails.
set -euo pipefail
cd "$(dirname "$0")/.."
PATH=$PWD/.tools/bin:$PATH

# Each need has a function `probe_NEED` below.
declare -A needs=(
    [cargo-deny]='cargo-deny (cargo install --locked cargo-deny)'
    [cgroup]='cgroups for CPU, memory and processes that this user may create'
    [chromium]='Chromium'
    [clock]='x86-64, and a kernel that lets a process change its vDSO'
    [curl]='curl 7.82 or later'
    [dpkg]='dpkg-deb'
    [firefox]='Firefox as firefox-esr'
    [git]='git'
    [history]='a git history with the commits of all releases'
    [images]='umoci, skopeo and docker-registry'
    [namespaces]='mount and PID namespaces, as root or in a user namespace'
    [network]='root, network namespaces and iproute2'
    [nginx]='nginx'
    [node]='Node.js 26 or later, and npm'
    [prometheus]='prometheus and promtool'
    [python]='Python 3.11 or later, with venv'
    [python3.14]='Python 3.14 or later as python3'
    [released]='the programs of all releases in QUORLA_TESTS_RELEASED (make released)'
    [root]='root, with permission to switch users'
    [sandbox]='bubblewrap, and user namespaces'
    [seaweedfs]='SeaweedFS (weed), and curl 7.82 or later'
    [systemd]='systemd-analyze'
    [tmux]='tmux, vim, less and htop'
)

has() { for program; do command -v "$program" || return; done; }

probe_cargo-deny() { has cargo-deny; }
probe_chromium() { has chromium; }
probe_curl() { [[ $(curl --help all) == *--json* ]]; }
probe_dpkg() { has dpkg-deb; }
probe_firefox() { has firefox-esr; }
probe_git() { has git; }
probe_images() { has umoci skopeo docker-registry; }
probe_network() { probe_root && has nsenter && unshare --net ip link add probe type veth; }
probe_nginx() { PATH=$PATH:/usr/sbin nginx -v; }
probe_node() { has npm && node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)'; }
probe_prometheus() { has prometheus promtool; }
probe_python() { python3 -c 'import ensurepip, sys; sys.exit(sys.version_info < (3, 11))'; }
probe_python3.14() { python3 -c 'import sys; sys.exit(sys.version_info < (3, 14))'; }
probe_root() { [ "$EUID" = 0 ] && setpriv --reuid 65534 --regid 65534 --clear-groups true; }
probe_sandbox() { bwrap --unshare-user --unshare-pid --ro-bind / / --proc /proc true; }
probe_seaweedfs() { has weed && probe_curl; }
probe_systemd() { has systemd-analyze; }
probe_tmux() { has tmux vim less htop; }

probe_cgroup() {
    local controller top own
    for controller in cpu memory pids; do
        top=/sys/fs/cgroup/$controller
        own=$(sed -En "s/^[0-9]+:([^:]*,)?$controller(,[^:]*)?://p" /proc/self/cgroup)
        if [ -z "$own" ]; then # Version 2
            top=/sys/fs/cgroup
            own=$(sed -n 's/^0:://p' /proc/self/cgroup)
            grep -w "$controller" "$top$own/cgroup.subtree_control" || return
        fi
        mkdir "$top$own/quorla-probe-$$" && rmdir "$top$own/quorla-probe-$$" && [ -w "$top" ] || return
    done
}

# Overwrites the first byte of this shell's vDSO with the value that it already has.
probe_clock() {
    local shell=$BASHPID start
    start=$(sed -n 's/-.*\[vdso\]$//p' "/proc/$shell/maps")
    [ "$(uname -m)" = x86_64 ] && [ -n "$start" ] || return
    { dd bs=1 count=1 seek=$((16#$start)) conv=notrunc <<<$'\177'; } 1<>"/proc/$shell/mem"
}

probe_history() {
    for release in tests/released/*/; do git cat-file -e "$(cat "$release/commit")" || return; done
}

probe_namespaces() {
    local as_root=()
    [ "$EUID" = 0 ] || as_root=(--map-root-user)
    unshare "${as_root[@]}" --pid --fork --mount-proc mount -t tmpfs none /tmp
}

probe_released() {
    for release in tests/released/*/; do "${QUORLA_TESTS_RELEASED:-}/$(basename "$release")/quorla" --version || return; done
}

die() { printf 'needs: %s\n' "$*" >&2; exit 1; }
names() { printf '%s\n' "${!needs[@]}" | sort; }
check_name() { [ -n "${needs[$1]:-}" ] || die "'$1' is not one of: $(names | xargs)"; }
is_met() { "probe_$1" >/dev/null 2>&1; }

leave_out() { # need test why
    local line="$2 needs $1: ${3//$'\n'/ }"
    [[ " ${expected[*]} " != *" $1 "* ]] || die "$line. QUORLA_TESTS_EXPECT says that this machine meets that need"
    echo "left out: $line" | tee -a "${QUORLA_TESTS_LEFT_OUT:-/dev/null}"
    exit 77
}

IFS=', ' read -ra expected <<<"${QUORLA_TESTS_EXPECT:-}"
for need in "${expected[@]}"; do check_name "$need"; done
case "${1:-}" in
    list)
        for need in $(names); do
            printf '%-11s %-8s %s\n' "$need" "$(is_met "$need" && echo met || echo missing)" "${needs[$need]}"
        done
        ;;
    met) for need in $(names); do ! is_met "$need" || echo "$need"; done | paste -sd, ;;
    is-met) check_name "$2" && is_met "$2" ;;
    leave-out) check_name "$2" && leave_out "$2" "$3" "$4" ;;
    require) check_name "$2" && { is_met "$2" || leave_out "$2" "$3" "${needs[$2]}"; } ;;
    *) die "usage: needs.sh list | met | is-met NEED | leave-out NEED TEST WHY | require NEED TEST" ;;
esac
