#!/usr/bin/env bash
# Builds packages in target/package/: a Python wheel with the program and the client, npm packages, a Debian package, a tarball,
# a list of the program's components, and the program and the licences as single files, which ops/container/Containerfile copies.
# A second tarball has the command line without the server.
#
# With micromamba, the program is compiled by conda-forge's gcc against glibc 2.28 and runs on every Linux distribution
# since 2018. Without micromamba it is compiled by this machine's gcc and needs this machine's glibc or a newer one.
#
# With PGO=1, the program is built twice: the first one records a profile under load, which guides the compiler for the second.
#
# `package.sh debian PROGRAM DIRECTORY` builds only a Debian package for tests, from a program that is already compiled.
# `package.sh macos PROGRAM MACHINE` packs the command line without the server, which was compiled on a Mac.
set -euo pipefail
cd "$(dirname "$0")/.."
oldest_glibc=2.28
machine=$(uname -m)
triple=$machine-unknown-linux-gnu
out=$(realpath -m "${CARGO_TARGET_DIR:-target}")/package
licences=$out/THIRD-PARTY-LICENSES
toolchain=$PWD/.tools/portable
version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)

# Panic messages and logs name source files. In packages, they get the neutral paths.
own_paths=("$PWD" "${CARGO_HOME:-$HOME/.cargo}" "$(rustc --print sysroot)" "$out")
neutral_paths=(quorla cargo rust build)

say() { printf 'package: %s\n' "$*"; }
die() { printf 'package: %s\n' "$*" >&2; exit 1; }

[[ "$(printf %s "${own_paths[@]}")" != *[[:space:]]* ]] || die "build scripts can't handle the spaces in one of these paths: ${own_paths[*]}"

case $machine in
    x86_64) conda=64 debian=amd64 ;;
    # jemalloc refuses to run on a kernel with larger pages than it was built for, and some ARM kernels use 64 KiB.
    aarch64) conda=aarch64 debian=arm64; export JEMALLOC_SYS_WITH_LG_PAGE=16 ;;
    *) die "packages are built for x86_64 and aarch64, and this machine is $machine" ;;
esac

# --- the program -----------------------------------------------------------------------------------------------------

# Sets `tools`, the prefix of the compiler's programs.
find_compiler() {
    tools=$toolchain/bin/$machine-conda-linux-gnu-
    [ -x "${tools}c++" ] && return 0
    local conda_tool
    if ! conda_tool=$(command -v micromamba || command -v mamba || command -v conda); then
        tools=
        say "micromamba is not installed: the packages will need the glibc of this machine"
        return 0
    fi
    say "installing conda-forge's gcc and glibc $oldest_glibc into .tools/portable (700 MB)"
    "$conda_tool" create --yes --quiet --prefix "$toolchain" --channel conda-forge --override-channels \
        "gxx_linux-$conda=13" "sysroot_linux-$conda=$oldest_glibc"
}

# Compiles the program as `cargo build --release` does, but with the C++ library linked in and without this machine's paths.
compile() { # further flags for rustc
    local target=${triple//-/_} cache= flags=("$@") c_flags=()
    local cc=${tools:+${tools}cc} cxx=${tools:+${tools}c++}
    cc=${cc:-gcc} cxx=${cxx:-g++}
    command -v ccache >/dev/null && cache="ccache "
    # The linker takes the first C++ library that it finds: in this folder there is only the static one.
    mkdir -p "$out/static"
    ln -sf "$(realpath "$("$cxx" -print-file-name=libstdc++.a)")" "$out/static/libstdc++.a"
    flags+=("-Lnative=$out/static" -Clink-arg=-static-libgcc)
    for at in "${!own_paths[@]}"; do
        flags+=("--remap-path-prefix=${own_paths[at]}=${neutral_paths[at]}")
        c_flags+=("-ffile-prefix-map=${own_paths[at]}=${neutral_paths[at]}")
    done
    # Each build names the same packages: other features would change the names of functions, which a profile must match.
    # With --target, build scripts and macros are compiled without these flags. Clippy as a wrapper would optimise less.
    env -u RUSTC_WORKSPACE_WRAPPER "CC_$target=$cache$cc" "CXX_$target=$PWD/scripts/cxx.sh" QUORLA_CXX="$cxx" "CFLAGS_$target=${c_flags[*]}" \
        "AR_$target=${tools}ar" "CARGO_TARGET_${target^^}_LINKER=$cc" \
        CARGO_ENCODED_RUSTFLAGS="$(IFS=$'\x1f'; echo "${flags[*]}")" \
        cargo build --locked --release --package=quorla-{cli,remote,benches} --bin=quorla{,-remote} ${also:+"--bin=$also"} \
        --target "$triple" --target-dir "$out/build"
}

build() {
    local program=$out/build/$triple/release/quorla
    if [ "${PGO:-0}" = 0 ]; then
        compile
    else
        scripts/profile.sh >/dev/null
        also=quorla-bench compile "-Cprofile-generate=$out/counts"
        # Cargo notices a new profile only by its name.
        local profile=$out/build/$(date +%s).profdata
        scripts/profile.sh "$program" "$out/counts" "$profile"
        compile "-Cprofile-use=$profile"
    fi
    "${tools}strip" -o "$out/quorla" "$program"
    for path in "${own_paths[@]}"; do
        # A path such as /src is a part of many others.
        [[ "$path" != /*/* ]] || ! grep -qF "$path/" "$out/quorla" || die "the program contains $path, a path of this machine"
    done
    find_glibc
    say "the program needs glibc $glibc, and these libraries: $("${tools}objdump" -p "$out/quorla" | awk '/NEEDED/ {printf "%s ", $2}')"
}

# Sets `glibc`, the oldest version that the program runs with.
find_glibc() {
    glibc=$("${tools}objdump" -T "$out/quorla" | grep -o 'GLIBC_[0-9.]*' | sort -uV | tail -n 1)
    glibc=${glibc#GLIBC_}
}

# --- the packages ----------------------------------------------------------------------------------------------------

wheel() { # program, licences, platform
    QUORLA_PACKAGE_PROGRAM=$1 QUORLA_PACKAGE_LICENCES=$2 QUORLA_PACKAGE_PLATFORM=$3 \
        python3 -m pip wheel --quiet --disable-pip-version-check --no-deps --wheel-dir "$out" client/python
}

npm_packages() { # program, licences, and the system and processor if they are not this machine's
    command -v npm >/dev/null || { say "left out: the npm packages need Node.js and npm"; return 0; }
    scripts/npm-packages.sh "$1" "$2" "$out" "${@:3}"
}

# Copies the manual and every file that it links to. They keep their places in the repository, so that the links work.
copy_manual() { # directory
    mkdir -p "$1"
    tar -c --exclude __pycache__ --exclude node_modules --exclude '.?*' \
        {README,ARCHITECTURE,CHANGELOG,CONTRIBUTING,PROTOCOL,RELIABILITY,SECURITY}.md LICENSE cluster.toml docs examples ops benches/*.md \
        client/{python,typescript}/README.md client/examples client/tests/client/golden client/python/tests/test_behaviour.py \
        client/typescript/tests/behaviour.test.ts api/src/{codec/table,limits,reply,request}.rs | tar -x --no-same-owner -C "$1"
    chmod -R u=rwX,go=rX "$1"
}

archive() { # program, licences, name
    local name=$3
    rm -rf "${out:?}/$name"
    copy_manual "$out/$name"
    cp "$1" "$2" "$out/$name/"
    tar -C "$out" --owner 0 --group 0 -czf "$out/$name.tar.gz" "$name"
    rm -rf "${out:?}/$name"
}

# The tarball of the command line without the server. Its program and licences stay in $out/remote.
remote_archive() { # program, target, name
    install -D -m 755 "$1" "$out/remote/quorla"
    scripts/licences.sh quorla-remote "$2" > "$out/remote/THIRD-PARTY-LICENSES"
    python3 -B scripts/components.py quorla-remote "$2" > "$out/$3.cdx.json"
    archive "$out"/remote/{quorla,THIRD-PARTY-LICENSES} "$3"
}

macos_packages() { # program, machine
    case $2 in
        aarch64) local apple=arm64 node=arm64 ;;
        x86_64) local apple=x86_64 node=x64 ;;
        *) die "the machine is aarch64 or x86_64" ;;
    esac
    remote_archive "$1" "$2-apple-darwin" "quorla-$version-macos-$2"
    wheel "$out"/remote/{quorla,THIRD-PARTY-LICENSES} "macosx_11_0_$apple"
    npm_packages "$out"/remote/{quorla,THIRD-PARTY-LICENSES} darwin "$node"
}

debian_package() {
    command -v dpkg-deb >/dev/null || { say "left out: the Debian package needs dpkg-deb"; return 0; }
    local root=$out/debian
    rm -rf "$root" "$out"/quorla_*_"$debian".deb
    install -D -m 755 "$out/quorla" "$root/usr/bin/quorla"
    install -D -m 644 ops/debian/cluster.toml "$root/etc/quorla/cluster.toml"
    copy_manual "$root/usr/share/doc/quorla"
    install -D -m 644 LICENSE "$root/usr/share/doc/quorla/copyright"
    install -D -m 644 "$licences" -t "$root/usr/share/doc/quorla/"
    install -D -m 644 ops/logrotate/quorla "$root/etc/logrotate.d/quorla"
    install -D -m 644 ops/sysctl/30-quorla.conf -t "$root/usr/lib/sysctl.d/"
    install -D -m 644 ops/apparmor/quorla "$root/usr/share/quorla/apparmor-profile"
    install -d -m 750 "$root/var/log/quorla"
    mkdir -p "$root/lib/systemd/system" "$root/usr/share/bash-completion/completions" "$root/DEBIAN"
    sed 's|/usr/local/bin/|/usr/bin/|; /^# A Quorla node/,/^$/d' ops/systemd/quorla.service > "$root/lib/systemd/system/quorla.service"
    "$out/quorla" completion bash > "$root/usr/share/bash-completion/completions/quorla"
    install -m 755 ops/debian/postinst ops/debian/prerm "$root/DEBIAN/"
    printf '/etc/quorla/cluster.toml\n/etc/logrotate.d/quorla\n' > "$root/DEBIAN/conffiles"
    cat > "$root/DEBIAN/control" <<CONTROL
Package: quorla
Version: $version
Architecture: $debian
Maintainer: The Quorla developers
Section: admin
Priority: optional
Installed-Size: $(du -sk "$root" | cut -f1)
Depends: libc6 (>= $glibc), libgcc-s1 | libgcc1
Recommends: bubblewrap, ca-certificates
Description: job cluster in one binary, without a database
 Every node is the same program: all run jobs, a few also keep the job ledger,
 replicated by Raft on fsynced storage.
CONTROL
    dpkg-deb --root-owner-group --build "$root" "$out/quorla_${version}_$debian.deb" >/dev/null
    rm -rf "$root"
}

if [ "${1:-}" = debian ]; then
    out=$(realpath "$3") tools='' licences=LICENSE
    strip -o "$out/quorla" "$2"
    find_glibc
    DPKG_DEB_COMPRESSOR_TYPE=none debian_package
    exit
fi

if [ "${1:-}" = macos ]; then
    macos_packages "$2" "$3"
    exit
fi

scripts/setup.sh program
source .tools/env.sh
find_compiler
# conda-forge's gcc would add its own folder to the program's search path for libraries.
[ -z "$tools" ] || sed -i 's/-rpath [^ }]*//' "$("${tools}cc" -print-file-name=specs)"
build
scripts/licences.sh > "$licences"
cp LICENSE "$out/"
python3 -B scripts/components.py quorla-cli "$triple" > "$out/quorla-$version-linux-$machine.cdx.json"
rm -f "$out"/quorla-*.{whl,tgz} "$out"/quorla-*-linux-"$machine".tar.gz
wheel "$out/quorla" "$licences" "manylinux_${glibc/./_}_$machine"
npm_packages "$out/quorla" "$licences"
archive "$out/quorla" "$licences" "quorla-$version-linux-$machine"
"${tools}strip" -o "$out/build/quorla-remote" "$out/build/$triple/release/quorla-remote"
remote_archive "$out/build/quorla-remote" "$triple" "quorla-remote-$version-linux-$machine"
debian_package
ls -l "$out" | awk '/quorla[-_]/ {printf "package: %s, %d MB\n", $NF, $5 / 1e6}'
say "they are in $out"
