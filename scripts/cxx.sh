#!/usr/bin/env bash
# The C++ compiler of builds in this tree (.cargo/config.toml). It runs QUORLA_CXX, by default c++, through ccache if that
# is installed, and compiles RocksDB's files in groups. It changes no compiler flags.
#
# RocksDB's build script calls the compiler once for each of 340 files, and most of that time goes into reading the same
# headers. Here the call for the first file of a group compiles the whole group, and the calls for the others write
# empty objects. The groups follow from RocksDB's list of sources alone, so the calls need not be coordinated.
#
# Cargo does not notice changes of this script: run `cargo clean -p librocksdb-sys` after one.
set -euo pipefail
sources=rocksdb_lib_sources.txt # in the folder of the package, where its build script runs
group_files=20

compiler=("${QUORLA_CXX:-c++}")
! command -v ccache >/dev/null || compiler=(ccache "${compiler[@]}")
set -- "${compiler[@]}" "$@"

file=${!#} # the build script names it last
[[ "$file" == rocksdb/*.cc && -r "$sources" ]] || exec "$@"

# The build script compiles its own copy of build_version.cc. compression.cc is compiled alone: it includes a header
# from the folder of the build profile, so ccache can't reuse its object for another profile.
mapfile -t files < <(grep -vxE 'util/(build_version|compression)\.cc' "$sources" | sed 's|^|rocksdb/|')
group=()
for at in "${!files[@]}"; do
    [ "${files[at]}" != "$file" ] || group=("${files[@]:at - at % group_files:group_files}")
done
[ "${#group[@]}" != 0 ] || exec "$@"
[ "$file" = "${group[0]}" ] || exec "${@:1:$#-1}" -x c++ /dev/null

includes=()
for other in "${group[@]:1}"; do includes+=(-include "$other"); done
"$@" "${includes[@]}" && exit

# The group does not compile as one, perhaps after an upgrade of RocksDB: compile each file alone, and link the objects
# into one.
for ((i = 1; i < $#; i++)); do
    next=$((i + 1))
    [ "${!i}" != -o ] || object=${!next}
done
parts=()
for one in "${group[@]}"; do
    part=$object.${#parts[@]}
    "${@:1:$#-1}" "$one" -o "$part"
    parts+=("$part")
done
ld -r -o "$object" "${parts[@]}"
rm "${parts[@]}"
