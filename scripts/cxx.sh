#!/usr/bin/env bash
# Runs a C++ compiler, `cxx.sh ccache g++ ARGUMENTS...`, but compiles RocksDB's files in groups: the busy ones for
# speed, and the others for size.
#
# RocksDB's build script calls the compiler once for each of 340 files, and most of that time goes into reading the same
# headers. Here the call for the first file of a group compiles the whole group, and the calls for the others write
# empty objects. The groups follow from RocksDB's list of sources alone, so the calls need not be coordinated.
#
# Cargo does not notice changes of this script or of crc32c.cc. After changing them, run `cargo clean -p librocksdb-sys`,
# both with and without `--release`, and delete target/package/build.
set -euo pipefail
sources=rocksdb_lib_sources.txt # in the folder of the package, where its build script runs

# Two groups hold the files that are busy in profiles of `quorla bench noop` and `quorla bench growth`. Each name is the
# end of a path, without `.cc`. Check the names after an upgrade of RocksDB: a name that matches no file is ignored.
#
# These files run for each record that is written, flushed or compacted. Calls between them can be inlined.
per_record=(arena block block_based_table_builder block_based_table_iterator block_builder builder coding
    compaction_iterator compaction_job compaction_merging_iterator compaction_outputs comparator concurrent_arena
    crc32c_arm64 dbformat dynamic_bloom filter_policy flush_block_policy full_filter_block hash index_builder memtable
    meta_blocks output_validator random range_del_aggregator skiplistrep slice sst_partitioner status
    subcompaction_state table_properties_collector version_edit write_batch xxhash)
# These run for look-ups, scans and batches of writes.
per_request=(arena_wrapped_db_iter block_based_table_reader block_fetcher c column_family db_impl db_impl_write db_iter
    get_context log_writer lru_cache merging_iterator table/format table_cache version_set writable_file_writer
    write_thread)
# All other files are compiled for size, in groups of this many.
group_files=20

file=${!#} # the build script names it last
[[ "$file" == rocksdb/*.cc && -r "$sources" ]] || exec "$@"

# Quorla does not read RocksDB's per-thread performance counters. No other library replaces its functions, so they may
# be inlined. Run-time type information is left out, as in RocksDB's own release builds.
set -- "${@:1:$#-1}" -DNPERF_CONTEXT -DNIOSTATS_CONTEXT -fno-semantic-interposition -fno-rtti "$file"

[ "$file" != rocksdb/util/crc32c.cc ] || exec "${@:1:$#-1}" "${0%/*}/crc32c.cc"

# The build script compiles its own copy of build_version.cc. compression.cc is compiled alone: it includes a header
# from the folder of the build profile, so ccache can't reuse its object for another profile.
files=$(grep -vxE 'util/(build_version|compression|crc32c)\.cc' "$sources" | sed 's|^|rocksdb/|')
grep -qxF "$file" <<<"$files" || exec "$@"

# Prints a regular expression for the paths with these names.
pattern() { local IFS='|'; echo "/($*)\.cc$"; }

if [[ "$file" =~ $(pattern "${per_record[@]}") ]]; then
    mapfile -t group < <(grep -E "$(pattern "${per_record[@]}")" <<<"$files")
    # With its default limits, GCC does not even inline the assignment of a `Status` in a group of this size.
    flags=(--param=inline-unit-growth=400 --param=large-function-growth=400 --param=max-inline-insns-auto=100)
elif [[ "$file" =~ $(pattern "${per_request[@]}") ]]; then
    mapfile -t group < <(grep -E "$(pattern "${per_request[@]}")" <<<"$files")
    flags=()
else
    mapfile -t others < <(grep -vE "$(pattern "${per_record[@]}" "${per_request[@]}")" <<<"$files")
    for at in "${!others[@]}"; do [ "${others[at]}" = "$file" ] && break; done
    group=("${others[@]:at - at % group_files:group_files}")
    flags=(-Os)
    # The linker keeps one copy of each function from a header, so the busy files may call this group's copies of the
    # string functions. With -Os alone, those would copy with `rep movsb`, which is slow for short strings.
    [ "$HOSTTYPE" != x86_64 ] || flags+=(-mstringop-strategy=libcall)
fi
[ "$file" = "${group[0]}" ] || exec "${@:1:$#-1}" -x c++ /dev/null
set -- "${@:1:$#-1}" "${flags[@]}" "$file"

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
