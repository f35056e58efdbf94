#!/usr/bin/env bash
# Installs what the build needs and the machine lacks, and says what and why. Does nothing, in well under a second, when
# all is there. Everything that is not a Debian package goes to .tools/ in this tree; the machine's own set-up is left as it is.
# `setup.sh program` leaves out what only tests need. `setup.sh strict` fails if it may install a tool of the tests and
# that does not work.
#
# It writes .tools/env.sh, which tells the targets of the Makefile where these tools are, and .tools/rocksdb.sh, with which
# cargo links a RocksDB that is already compiled. Packages and benchmarks don't use the second file.
set -euo pipefail
cd "$(dirname "$0")/.."
mode=${1:-}
tools="$PWD/.tools"
mkdir -p "$tools"

say() { printf 'setup: %s\n' "$*"; }
die() { printf 'setup: %s\n' "$*" >&2; exit 1; }
has() { command -v "$1" >/dev/null 2>&1; }

as_root=()
can_install() {
    has apt-get || return 1
    [ "$(id -u)" = 0 ] && return 0
    has sudo && sudo -n true 2>/dev/null && as_root=(sudo -n)
}

updated=no
refresh_packages() {
    [ "$updated" = yes ] && return 0
    "${as_root[@]}" apt-get -qq update || say "the package lists could not be refreshed; trying with those at hand"
    updated=yes
}

apt_install() { # package...
    "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -qq -y install --no-install-recommends --no-remove "$@" >/dev/null
}

# --- the compilers -----------------------------------------------------------------------------------------------

need_rust() {
    has cargo || die "cargo is missing: install Rust with rustup (https://rustup.rs), then run this again"
}

need_cxx() {
    has gcc && has g++ && return 0
    can_install || die "gcc and g++ are missing (RocksDB is C++) and can't be installed without root: ask for Debian's g++"
    say "installing g++: RocksDB is written in C++ and compiled from source"
    refresh_packages
    apt_install gcc g++ libc6-dev
}

# --- libclang: bindgen reads RocksDB's C header through it ---------------------------------------------------------

system_libclang() {
    compgen -G '/usr/lib/llvm-*/lib/libclang*.so*' >/dev/null && compgen -G '/usr/lib/llvm-*/lib/clang/*/include/stddef.h' >/dev/null
}

wheel_libclang() { compgen -G "$tools/libclang/clang/native/libclang*.so*" >/dev/null; }

need_libclang() {
    [[ -n "${LIBCLANG_PATH:-}" && "$LIBCLANG_PATH" != "$tools"* ]] && return 0
    system_libclang || wheel_libclang && return 0
    if can_install; then
        refresh_packages
        local release
        release=$(apt-cache depends libclang-dev 2>/dev/null | sed -n 's/.*libclang-\([0-9]*\)-dev.*/\1/p' | head -n 1)
        [ -n "$release" ] || release=$(apt-cache search --names-only '^libclang1-[0-9]+$' | sed 's/libclang1-\([0-9]*\).*/\1/' | sort -n | tail -n 1)
        if [ -n "$release" ]; then
            say "installing libclang1-$release and libclang-common-$release-dev: RocksDB's bindings are generated at build time"
            apt_install "libclang1-$release" "libclang-common-$release-dev" && return 0
            say "that failed; falling back to the Python wheel"
        fi
    fi
    has python3 || die "libclang is missing, and neither apt (as root) nor python3 is there to fetch it"
    say "installing the Python wheel libclang into .tools/libclang: RocksDB's bindings are generated at build time, and apt can't be used here"
    python3 -m pip install --quiet --disable-pip-version-check --no-deps --target "$tools/libclang" libclang \
        || die "the wheel could not be installed: install Debian's libclang1 and libclang-common-dev of one release, or set LIBCLANG_PATH"
}

# --- what only makes things quicker or stricter -----------------------------------------------------------------------

want_ccache() {
    has ccache && return 0
    can_install || { say "no ccache and no root to install it: the release build compiles RocksDB a second time"; return 0; }
    say "installing ccache: debug and release then compile RocksDB once, not twice"
    refresh_packages
    apt_install ccache || say "that failed; going on without it"
}

rocksdb=$tools/rocksdb-$(sed -n '/^name = "librocksdb-sys"/{n;s/.*+\(.*\)"/\1/p}' Cargo.lock)

want_rocksdb() {
    [ -d "$rocksdb/link" ] && return 0
    has micromamba || { say "no micromamba to install RocksDB with: it is compiled, which takes about 13 minutes more"; return 0; }
    [ -e "$rocksdb-failed" ] && { say "RocksDB could not be installed, and is compiled (rm .tools/${rocksdb##*/}-failed to try again)"; return 0; }
    say "installing RocksDB from conda-forge into .tools/${rocksdb##*/}, so that it need not be compiled"
    install_rocksdb && return 0
    touch "$rocksdb-failed"
    say "that failed; RocksDB is compiled"
}

# All is linked statically, so the program also runs for other users, in sandboxes, and without this tree.
install_rocksdb() {
    local platform=linux-64 link=$rocksdb/link.new crate
    [ "$(uname -m)" = x86_64 ] || platform=linux-$(uname -m)
    rm -rf "$rocksdb"
    micromamba create --yes --quiet --prefix "$rocksdb" --channel conda-forge --override-channels \
        "rocksdb=${rocksdb##*-}=*_default" "libstdcxx-devel_$platform" zstd-static zlib || return
    mkdir "$link" && cp "$rocksdb/lib/librocksdb.a" "$link" || return
    # conda-forge has no static Snappy. The crate has the source of an earlier one, which lacks one overload.
    crate=$(cargo metadata --locked --format-version 1 | grep -o '"[^"]*/librocksdb-sys-[^"/]*/Cargo.toml' | cut -c2-) || return
    crate=$(dirname "$crate")
    g++ -O1 -DNDEBUG -fPIC -r -I "$crate" -o "$link/snappy.o" "$crate"/snappy/snappy{,-sinksource}.cc -x c++ - <<<'
        #include "snappy/snappy.h"
        namespace snappy { size_t Compress(Source* in, Sink* out) { return Compress(in, out, {}); } }' || return
    # The crate links only RocksDB and `stdc++`. A linker script with that name adds what this RocksDB needs.
    printf 'INPUT("%s")\n' "$rocksdb/link/snappy.o" "$rocksdb"/lib/lib{zstd,bz2,z}.a "$rocksdb"/lib/gcc/*/*/libstdc++.a \
        >"$link/libstdc++.so"
    mv "$link" "$rocksdb/link"
}

go_on_without() { # what
    [ "$mode" != strict ] || die "$1 could not be installed"
    say "that failed; going on without $1"
}

want_for_tests() { # programs packages what-is-tested-with-them
    local programs packages
    read -ra programs <<<"$1"
    read -ra packages <<<"$2"
    # Debian keeps `ip` in sbin, which ordinary users don't have on their PATH.
    PATH=$PATH:/usr/sbin hash "${programs[@]}" 2>/dev/null && return 0
    can_install || { say "no root to install $2: $3 are not tested"; return 0; }
    say "installing $2 to test $3"
    refresh_packages
    apt_install "${packages[@]}" || go_on_without "$2"
}

want_python() {
    python3 -c 'import ensurepip' 2>/dev/null && return 0
    can_install || { say "no root to install python3-venv: the libraries and the console are not tested"; return 0; }
    say "installing python3-venv to test the libraries and the console"
    refresh_packages
    apt_install python3 python3-venv || go_on_without python3-venv
}

want_nextest() {
    has cargo-nextest || [ -x "$tools/bin/cargo-nextest" ] && return 0
    [ -e "$tools/nextest-failed" ] && { say "cargo-nextest could not be installed: tests run under cargo test (rm .tools/nextest-failed to try again)"; return 0; }
    say "installing cargo-nextest into .tools/bin (some minutes, once): each test runs in its own process, with a guard against hanging"
    cargo install --quiet --locked --root "$tools" cargo-nextest && return 0
    touch "$tools/nextest-failed"
    say "that failed; tests run under cargo test, without time limits and process groups"
}

# For programs whose package would start a server if it were installed.
want_unpacked() { # programs package what-is-tested-with-them
    local programs failed="$tools/$2-failed"
    read -ra programs <<<"$1"
    PATH=$PATH:$tools/bin hash "${programs[@]}" 2>/dev/null && return 0
    [[ -e "$failed" && "$mode" != strict ]] && { say "$2 could not be fetched: $3 are not tested (rm .tools/$2-failed to try again)"; return 0; }
    has apt-get && has dpkg-deb || { say "no $2, and no apt to fetch it with: $3 are not tested"; return 0; }
    say "unpacking Debian's package $2 into .tools/bin to test $3"
    unpack "$2" "${programs[@]}" && return 0
    can_install && refresh_packages && unpack "$2" "${programs[@]}" && return 0
    touch "$failed"
    # Without root, the package lists may be too old.
    if can_install; then go_on_without "$2"; else say "that failed; $3 are not tested"; fi
}

unpack() { # package program...; needs no root
    local package="$tools/$1"
    rm -rf "$package" && mkdir -p "$package" "$tools/bin"
    (cd "$package" && apt-get -qq -o APT::Sandbox::User="$(id -un)" download "$1") 2>/dev/null \
        && dpkg-deb --extract "$package/$1"_*.deb "$package" \
        && (cd "$package/usr" && { cd bin 2>/dev/null || cd sbin; } && mv "${@:2}" "$tools/bin") \
        && rm -r "$package"
}

want_seaweedfs() {
    has weed || [ -x "$tools/bin/weed" ] && return 0
    has micromamba || { say "no micromamba to install SeaweedFS with: S3 is tested only against a stand-in"; return 0; }
    [[ -e "$tools/seaweedfs-failed" && "$mode" != strict ]] && { say "SeaweedFS could not be installed (rm .tools/seaweedfs-failed to try again)"; return 0; }
    say "installing SeaweedFS from conda-forge into .tools/seaweedfs to test files and backups in a real S3 server"
    micromamba create --yes --quiet --prefix "$tools/seaweedfs" --channel conda-forge --override-channels 'seaweedfs>=4.18' \
        && mkdir -p "$tools/bin" && ln -sf ../seaweedfs/bin/weed "$tools/bin/weed" && return 0
    touch "$tools/seaweedfs-failed"
    go_on_without SeaweedFS
}

# --- the environment of every build ---------------------------------------------------------------------------------------

environment() {
    echo "# Written by scripts/setup.sh; sourced by the targets of the Makefile."
    # For the libraries in C. Cargo does not rebuild anything when PATH changes.
    [ -d /usr/lib/ccache ] && echo 'export PATH="/usr/lib/ccache:$PATH"'
    # A shell that has sourced env.sh already carries our own LIBCLANG_PATH; only a foreign one is left to its owner.
    if [[ "${LIBCLANG_PATH:-$tools}" == "$tools"* ]] && ! system_libclang && wheel_libclang; then
        echo "export LIBCLANG_PATH=\"$tools/libclang/clang/native\""
        echo "export BINDGEN_EXTRA_CLANG_ARGS=\"-I$(gcc -print-file-name=include)\""
    fi
    [ -d "$tools/bin" ] && echo "export PATH=\"$tools/bin:\$PATH\""
    return 0
}

rocksdb_environment() {
    echo "# Written by scripts/setup.sh; sourced for the demo and the tests."
    [ ! -d "$rocksdb/link" ] || echo "export ROCKSDB_LIB_DIR=\"$rocksdb/link\" ROCKSDB_STATIC=1"
}

# Several calls of make may run this at the same time.
write() { # file function
    "$2" >"$1.$$"
    cmp -s "$1.$$" "$1" && rm "$1.$$" || mv "$1.$$" "$1"
}

need_rust
need_cxx
need_libclang
want_ccache
want_rocksdb
if [ "$mode" != program ]; then
    want_nextest
    want_python
    want_for_tests xz xz-utils 'upgrades from the released programs'
    want_for_tests chromium 'chromium fonts-liberation' 'the pages of the console'
    want_for_tests 'tmux vim less htop' 'tmux vim less htop' 'sessions in a real terminal'
    want_for_tests bwrap bubblewrap 'sandboxes'
    # A sandbox does not see a Python in a home directory.
    PATH=/usr/bin:/usr/sbin want_for_tests python3 python3 'servers in sandboxes'
    want_for_tests 'skopeo umoci' 'skopeo umoci' 'images'
    want_for_tests ip iproute2 'nodes with their own addresses'
    want_for_tests 'curl openssl' 'curl openssl' 'the examples of the HTTP API, and TLS'
    want_for_tests systemd-analyze systemd 'the settings of the systemd unit'
    want_unpacked nginx nginx 'large values behind a proxy'
    want_unpacked 'prometheus promtool' prometheus 'the alert rules and service discovery'
    want_unpacked docker-registry docker-registry 'pulls of images'
    want_seaweedfs
fi
write "$tools/env.sh" environment
write "$tools/rocksdb.sh" rocksdb_environment
