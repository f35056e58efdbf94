//! Decides when to report this node's disk level to the ledger (R22). Pure.
//!
//! Level-triggered: it compares the level in the node's own replica with the measured one, so a later check corrects a
//! lost or late command. It knows neither how the disk is measured nor the thresholds.

use quorla_ledger::{
    command::Command,
    disk::DiskLevel,
    ids::{Epoch, NodeId},
    units::Millis,
};

/// The pause between two checks of the same level. By then, an answered command is in the node's own replica.
const PAUSE: Millis = Millis(1_000);

/// Decides when this node reports its disk level to the ledger.
#[derive(Debug, Default)]
pub struct Guard {
    looked_for: Option<(Epoch, DiskLevel)>,
    again_at: Millis,
    /// Whether another check is needed, because the last one proposed a command or came too early.
    looks_again: bool,
}

impl Guard {
    /// The command to propose, if any. Calls `recorded` at most once per second and change.
    pub fn look(
        &mut self,
        tenure: Option<(NodeId, Epoch)>,
        level: DiskLevel,
        now: Millis,
        recorded: impl FnOnce() -> Option<(Epoch, DiskLevel)>,
    ) -> Option<Command> {
        self.looks_again = false;
        let (node, epoch) = tenure?;
        if self.looked_for == Some((epoch, level)) && now < self.again_at {
            self.looks_again = true;
            return None;
        }
        (self.looked_for, self.again_at) = (Some((epoch, level)), now.after(PAUSE));
        self.looks_again = recorded().is_some_and(|(known, told)| known == epoch && told != level);
        self.looks_again.then_some(Command::GuardNode { node, epoch, level })
    }

    /// When another look is due, if nothing changes until then.
    pub fn wakes_at(&self) -> Option<Millis> {
        self.looks_again.then_some(self.again_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TENURE: Option<(NodeId, Epoch)> = Some((NodeId(1), Epoch(2)));

    fn told(guard: &mut Guard, level: DiskLevel, now: u64, recorded: (u64, DiskLevel)) -> bool {
        let command = guard.look(TENURE, level, Millis(now), || Some((Epoch(recorded.0), recorded.1)));
        let expected = Command::GuardNode { node: NodeId(1), epoch: Epoch(2), level };
        assert!(command.as_ref().is_none_or(|command| *command == expected), "{command:?}");
        command.is_some()
    }

    #[test]
    fn a_level_is_told_until_the_ledger_has_it() {
        let mut guard = Guard::default();
        let fine = DiskLevel::Fine;
        let low = DiskLevel::Low;
        assert!(told(&mut guard, low, 0, (2, fine)), "at once");
        assert!(!told(&mut guard, low, 999, (2, fine)), "it is on its way");
        assert_eq!(guard.wakes_at(), Some(Millis(1_000)));
        assert!(told(&mut guard, low, 1_000, (2, fine)), "it was lost");
        assert_eq!(guard.wakes_at(), Some(Millis(2_000)));
        assert!(!told(&mut guard, low, 2_000, (2, low)), "it is there");
        assert_eq!(guard.wakes_at(), None, "the next change of the ledger is heard of");
        assert!(told(&mut guard, fine, 2_001, (2, low)), "a change waits for nothing");
        assert!(told(&mut guard, fine, 3_001, (2, low)), "a late copy of what was told before is put right");
    }

    #[test]
    fn nothing_is_told_without_an_epoch_that_the_replica_knows() {
        let mut guard = Guard::default();
        assert!(!told(&mut guard, DiskLevel::Low, 0, (1, DiskLevel::Fine)));
        assert_eq!(guard.look(None, DiskLevel::Low, Millis(9_000), || None), None);
        assert_eq!(guard.wakes_at(), None);
    }
}
