//! Memory that is shared with the children: one word per open spawn, in which a child reports where it failed. So a
//! spawn needs no pipe. After a successful exec, the job can't reach this memory.

use std::{
    io, ptr,
    sync::atomic::{AtomicU32, Ordering},
};

use crate::wire::Stage;

/// Spawns whose outcome is open at any one time; the shared memory takes 4 bytes for each that was ever needed.
pub(crate) const SLOTS_MAX: u32 = 64 * 1024;

/// Shared memory in which each new child process reports the step at which its start failed.
pub(crate) struct Slots {
    words: &'static [AtomicU32],
    free: Vec<u32>,
    used: u32,
}

impl Slots {
    pub(crate) fn new() -> io::Result<Self> {
        let count = usize::try_from(SLOTS_MAX).expect("64 Ki fits");
        // SAFETY: a fresh anonymous mapping of exactly that many zeroed words, never unmapped, and page-aligned;
        // zero is a valid AtomicU32, and all access to it is atomic.
        let words = unsafe {
            let access = libc::PROT_READ | libc::PROT_WRITE;
            let kind = libc::MAP_SHARED | libc::MAP_ANONYMOUS;
            let memory = libc::mmap(ptr::null_mut(), count * size_of::<AtomicU32>(), access, kind, -1, 0);
            if memory == libc::MAP_FAILED {
                return Err(io::Error::last_os_error());
            }
            std::slice::from_raw_parts(memory.cast::<AtomicU32>(), count)
        };
        Ok(Self { words, free: Vec::new(), used: 0 })
    }

    pub(crate) fn claim(&mut self) -> Option<u32> {
        let slot = self.free.pop().or_else(|| {
            (self.used < SLOTS_MAX).then(|| {
                self.used += 1;
                self.used - 1
            })
        })?;
        self.word(slot).store(0, Ordering::Relaxed);
        Some(slot)
    }

    /// Gives the slot back and says where the child failed, if it did before its exec.
    pub(crate) fn release(&mut self, slot: u32) -> Option<(Stage, i32)> {
        let word = self.word(slot).load(Ordering::Acquire);
        self.free.push(slot);
        let stage = Stage::from_raw(word >> 16)?;
        Some((stage, i32::try_from(word & 0xFFFF).expect("16 bits fit")))
    }

    pub(super) fn word(&self, slot: u32) -> &'static AtomicU32 {
        &self.words[usize::try_from(slot).expect("a slot is below 64 Ki")]
    }
}

/// Called by a child to report where it failed.
pub(super) fn tell(word: &AtomicU32, stage: Stage, errno: i32) {
    let errno = u32::try_from(errno).unwrap_or(0) & 0xFFFF;
    word.store((stage as u32) << 16 | errno, Ordering::Release);
}
