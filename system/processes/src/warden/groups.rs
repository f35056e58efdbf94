//! The control groups of attempts, made and taken back.
//!
//! Making and removing a group costs as much as running `/bin/true`. So the group of a short attempt without limits is kept for
//! the next one.

use std::io;

use quorla_api::{Limits, limits::PROCESSES_LIMIT_MAX};

use super::Spawn;
use crate::{
    cgroup::{Cgroups, Controller, Group},
    sandbox::OWN_PROCESSES,
};

/// Spares kept for later; as many as attempts are likely to run at once.
const SPARES_MAX: usize = 64;
/// A longer attempt may have left much memory in its group, such as cached files, which would count against the next one.
const SHORT_MS: u64 = 1_000;

pub(super) struct Groups {
    /// Where they are made, as the node found it.
    cgroups: Cgroups,
    spares: Vec<Group>,
    named: u64,
}

impl Groups {
    pub(super) const fn new(cgroups: Cgroups) -> Self {
        Self { cgroups, spares: Vec::new(), named: 0 }
    }

    /// An attempt that demands no limit runs without a group if none can be made.
    pub(super) fn take(&mut self, spawn: &Spawn) -> io::Result<Option<Group>> {
        if is_limited(spawn) {
            return Group::make(&self.cgroups, &spawn.fence.to_string(), &limits(spawn)).map(Some);
        }
        if Controller::ALL.into_iter().all(|controller| self.cgroups.place(controller).is_err()) {
            return Ok(None);
        }
        // The plan of a sandbox names the group by its fence.
        if spawn.sandbox.is_some() {
            return Ok(Group::make(&self.cgroups, &spawn.fence.to_string(), &Limits::default()).ok());
        }
        Ok(self.spares.pop().or_else(|| {
            self.named += 1;
            // The warden of a killed node may still be removing its own.
            let name = format!("unlimited-{}-{}", std::process::id(), self.named);
            Group::make(&self.cgroups, &name, &Limits::default()).ok().map(Group::reusable)
        }))
    }

    /// Takes the group of an attempt that has exited by itself. Returns it if the caller must remove it.
    pub(super) fn give_back(&mut self, group: Group, ran_ms: u64) -> Option<Group> {
        if ran_ms > SHORT_MS || self.spares.len() >= SPARES_MAX || !group.can_be_reused() {
            return Some(group);
        }
        self.spares.push(group);
        None
    }

    pub(super) fn remove_spares(&mut self) {
        for spare in self.spares.drain(..) {
            spare.remove();
        }
    }
}

/// Whether it demands a limit that needs a group.
pub(super) fn is_limited(spawn: &Spawn) -> bool {
    Controller::ALL.into_iter().any(|controller| controller.is_demanded(&spawn.options.limits))
}

fn limits(spawn: &Spawn) -> Limits {
    // The init serves a link with a thread.
    let own = spawn.sandbox.as_ref().map_or(0, |plan| OWN_PROCESSES + u32::from(plan.has_link));
    let with_own = |limit: u32| Some(limit + own).filter(|sum| u64::from(*sum) <= PROCESSES_LIMIT_MAX).unwrap_or(limit);
    Limits { processes: spawn.options.limits.processes.map(with_own), ..spawn.options.limits }
}
