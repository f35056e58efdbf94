//! Has RocksDB compare every block of a database with its checksum. That is many times faster than reading all records, because
//! no block is unpacked. The rocksdb crate lacks this call.
#![allow(unsafe_code)]

use std::ffi::CStr;
use std::ptr::null_mut;

use librocksdb_sys as ffi;
use rocksdb::{AsRawPtr as _, DB};

/// Reads all table files. The error is RocksDB's message. Blocks.
pub(super) fn verify(rocks: &DB) -> Result<(), String> {
    let mut error = null_mut();
    // SAFETY: the database stays open during the call, and RocksDB allows other threads to use it meanwhile.
    unsafe { ffi::rocksdb_verify_checksum(rocks.as_raw_ptr(), &raw mut error) };
    if error.is_null() {
        return Ok(());
    }
    // SAFETY: RocksDB has stored a C string there, which is ours to free. It is copied first.
    unsafe {
        let message = CStr::from_ptr(error).to_string_lossy().into_owned();
        ffi::rocksdb_free(error.cast());
        Err(message)
    }
}
