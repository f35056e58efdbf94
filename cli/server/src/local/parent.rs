//! Ends a child process when its parent ends, in whatever way.

use rustix::process::{Pid, Signal, getppid, set_parent_process_death_signal};

/// Asks the kernel to kill this process when the thread that started it ends. Call this first.
///
/// # Errors
/// If the kernel refuses, or if the parent has already ended.
pub fn die_with_parent(parent: u32) -> std::io::Result<()> {
    set_parent_process_death_signal(Some(Signal::KILL))?;
    // The parent may have ended before the call.
    let expected = i32::try_from(parent).ok().and_then(Pid::from_raw);
    if expected.is_none() || getppid() != expected {
        return Err(std::io::Error::other(format!("the parent process {parent} is gone")));
    }
    Ok(())
}
