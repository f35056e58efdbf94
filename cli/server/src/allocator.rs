//! The memory allocator of the binary. RocksDB uses it, too, through the feature `override_allocator_on_supported_platforms`.
#![allow(unsafe_code)]

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// jemalloc's settings, which jobs do not inherit. They keep an idle node small:
///
/// - `narenas:1` and `oversize_threshold:0`: all threads and sizes share one arena. An arena returns free memory to the
///   kernel only while it is in use, so the arenas of idle threads would keep theirs.
/// - `thp:never`: the heap gets no transparent huge pages.
// SAFETY: jemalloc reads this symbol as a pointer to a C string, and its own definition of it is weak.
#[unsafe(export_name = "malloc_conf")]
static SETTINGS: &[u8; 41] = b"narenas:1,oversize_threshold:0,thp:never\0";
