//! An operator who gives and takes votes, and empties disks, in the middle of other faults.
//!
//! The model of Raft changes its voters in one step. Nodes without a vote keep their replica, as learners do.

use super::digests;
use crate::{agenda::Moment, faults::Relief, invariants::Fact, messages::Site, replica::Disk, world::World};

const VOTERS_MIN: usize = 2;

impl World {
    pub(super) fn change_voters(&mut self, site: Site) {
        let Some(leader) = self.working_leader() else { return };
        if !self.raft.voters.contains(&site) {
            self.raft.voters.insert(site);
        } else if site != leader && self.raft.voters.len() > VOTERS_MIN && !self.has_last_copy(site, leader) {
            self.raft.voters.remove(&site);
            self.machines[site.0].copies.clear();
        } else {
            return;
        }
        self.census.count("voters changed");
        self.tell(&Fact::WentWrong { what: "vote changed", site });
    }

    /// The node starts again without its state and its copies.
    pub(super) fn empty_disk(&mut self, site: Site) {
        if self.working_leader().is_none_or(|leader| self.has_last_copy(site, leader)) {
            return;
        }
        self.census.count("disk emptied");
        self.tell(&Fact::WentWrong { what: "disk emptied", site });
        self.kill_node(site);
        self.machines[site.0].disk = Disk::default();
        self.machines[site.0].copies.clear();
        let span_ms = self.dice.between(200, 3_000);
        self.agenda.set_in(span_ms, Moment::Relief(Relief::Restart(site)));
    }

    /// The leader, if it reaches a majority and has applied the whole log.
    fn working_leader(&self) -> Option<Site> {
        let leader = self.raft.ruler()?;
        let is_current = self.node(leader)?.replica.position == self.raft.log.len();
        (is_current && self.raft.rules(leader) && self.has_majority(leader)).then_some(leader)
    }

    /// Whether this site has the only copy of some file set, which its removal would lose (R110).
    fn has_last_copy(&self, site: Site, leader: Site) -> bool {
        let mut own = digests().filter_map(|digest| self.set_at(leader, digest)).filter(|set| self.has_copy(site, set));
        own.any(|set| !self.sites().any(|other| other != site && self.has_copy(other, &set)))
    }
}
