#!/usr/bin/env bash
# Runs a C++ compiler, `cxx.sh ccache g++ ARGUMENTS...`, but compiles RocksDB's files twenty at a time.
#
# RocksDB's build script calls the compiler once for each of 340 files, and most of that time goes into reading the same
# headers. Here the call for the first file of a group compiles the whole group, and the calls for the others write
# empty objects. The groups follow from RocksDB's list of sources alone, so the calls need not be coordinated.
set -euo pipefail
group_files=20
sources=rocksdb_lib_sources.txt # in the folder of the package, where its build script runs

file=${!#} # the build script names it last
[[ "$file" == rocksdb/*.cc && -r "$sources" ]] || exec "$@"

# Quorla does not read RocksDB's per-thread performance counters. No other library replaces its functions, so they may be inlined.
set -- "${@:1:$#-1}" -DNPERF_CONTEXT -DNIOSTATS_CONTEXT -fno-semantic-interposition "$file"

# compression.cc is compiled alone: it includes a header from the folder of the build profile, so ccache can't reuse its
# object for another profile.
mapfile -t files < <(grep -vxE 'util/(build_version|compression)\.cc' "$sources")
files=("${files[@]/#/rocksdb/}")
for at in "${!files[@]}"; do [ "${files[at]}" = "$file" ] && break; done
[ "${files[at]}" = "$file" ] || exec "$@"
((at % group_files == 0)) || exec "${@:1:$#-1}" -x c++ /dev/null

group=("${files[@]:at:group_files}")
# These groups take next to no time under load, so they are compiled for size.
case "${group[*]}" in
    *io_posix.cc* | *trace_replay.cc* | rocksdb/utilities/*) set -- "${@:1:$#-1}" -Os "$file" ;;
esac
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
