//! The registrations that this node is proposing through members, so that a repetition is not sent while the first copy waits.
//!
//! An agent repeats its registration each second, and each try goes to one member after the other. When the members are slow,
//! all nodes that have lost their leases do so at once, which would keep the members from recovering.

use std::sync::{Arc, Mutex, PoisonError, Weak};

/// The registrations that this node is proposing through members at the moment.
#[derive(Default)]
pub(super) struct Proposals(Mutex<Vec<Weak<[u8]>>>);

impl Proposals {
    /// Marks a command as in flight until the result is dropped. `None` if it is in flight already.
    pub(super) fn begin(&self, command: &[u8]) -> Option<Arc<[u8]>> {
        let mut open = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        open.retain(|other| other.strong_count() > 0);
        if open.iter().filter_map(Weak::upgrade).any(|other| *other == *command) {
            return None;
        }
        let proposal: Arc<[u8]> = command.into();
        open.push(Arc::downgrade(&proposal));
        Some(proposal)
    }
}

#[cfg(test)]
mod tests {
    use super::Proposals;

    #[test]
    fn a_command_is_repeated_only_after_its_first_try_has_ended() {
        let proposals = Proposals::default();
        let first = proposals.begin(b"register").unwrap();
        assert!(proposals.begin(b"register").is_none());
        assert!(proposals.begin(b"leave").is_some());
        drop(first);
        assert!(proposals.begin(b"register").is_some());
    }
}
