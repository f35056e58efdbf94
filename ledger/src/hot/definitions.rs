//! What the leader must find without a scan: due schedules, readers of events, and runs to advance.
//!
//! All of it follows from the records (R5). A schedule takes its name and one time here; its jobs stay on disk.

use std::collections::{BTreeMap, BTreeSet};

use super::retentions::Retentions;
use crate::{
    definition::{DefinitionRecord, Schedule},
    ids::{JobId, TeamId},
    units::Millis,
};

/// An index of due schedules, readers of events, and runs that can advance.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Definitions {
    pub(crate) count: usize,
    /// Bytes of all versions that are kept.
    pub(crate) bytes: u64,
    /// The numbers of the pages of the cluster's events.
    pub(crate) event_pages: BTreeSet<u64>,
    pub(crate) retentions: Retentions,
    /// The number and the bytes of each team's definitions.
    of_teams: BTreeMap<TeamId, (u64, u64)>,
    dues: BTreeSet<(Millis, TeamId, Box<str>)>,
    /// A team, an event, and a definition that reads it.
    readers: BTreeSet<(TeamId, String, String)>,
    /// A team, a service or function, and a definition that needs it.
    needs: BTreeSet<(TeamId, String, String)>,
    /// The schedules of functions by team and name, each with the service that declares it.
    pub(crate) declared: BTreeMap<(TeamId, String), (String, Schedule)>,
    advances: BTreeSet<(Millis, JobId)>,
    advance_at: BTreeMap<JobId, Millis>,
}

impl Definitions {
    pub(crate) fn put(&mut self, record: &DefinitionRecord) {
        self.count += 1;
        self.retentions.add(record.retention);
        self.bytes += record.bytes.0;
        let (count, bytes) = self.of_teams.entry(record.team).or_default();
        *count += 1;
        *bytes += record.bytes.0;
        self.dues.extend(record.next_due.map(|due| (due, record.team, record.name.as_str().into())));
        self.readers.extend(record.event().map(|event| (record.team, event.to_owned(), record.name.clone())));
        self.needs.extend(record.needs.iter().map(|need| (record.team, need.clone(), record.name.clone())));
        if let Some((service, schedule)) = record.declared_by.as_ref().zip(record.schedule()) {
            self.declared.insert((record.team, record.name.clone()), (service.clone(), schedule.clone()));
        }
    }

    pub(crate) fn remove(&mut self, record: &DefinitionRecord) {
        self.count -= 1;
        self.retentions.remove(record.retention);
        self.bytes -= record.bytes.0;
        match self.of_team(record.team) {
            (1, _) => self.of_teams.remove(&record.team),
            (count, bytes) => self.of_teams.insert(record.team, (count - 1, bytes - record.bytes.0)),
        };
        if let Some(due) = record.next_due {
            self.dues.remove(&(due, record.team, record.name.as_str().into()));
        }
        if let Some(event) = record.event() {
            self.readers.remove(&(record.team, event.to_owned(), record.name.clone()));
        }
        if record.declared_by.is_some() {
            self.declared.remove(&(record.team, record.name.clone()));
        }
        for need in &record.needs {
            self.needs.remove(&(record.team, need.clone(), record.name.clone()));
        }
    }

    /// The number and the bytes of a team's definitions.
    pub(crate) fn of_team(&self, team: TeamId) -> (u64, u64) {
        self.of_teams.get(&team).copied().unwrap_or_default()
    }

    pub(crate) fn dues(&self) -> impl Iterator<Item = (Millis, TeamId, &str)> {
        self.dues.iter().map(|(due, team, name)| (*due, *team, &**name))
    }

    /// The definitions that read an event, paused ones included.
    pub(crate) fn readers(&self, team: TeamId, event: &str) -> impl Iterator<Item = &str> {
        let from = self.readers.range((team, event.to_owned(), String::new())..);
        from.take_while(move |(of, read, _)| *of == team && read == event).map(|(.., name)| name.as_str())
    }

    /// The definitions that need a service or function.
    pub(crate) fn needing(&self, team: TeamId, name: &str) -> impl Iterator<Item = &str> {
        let from = self.needs.range((team, name.to_owned(), String::new())..);
        from.take_while(move |(of, need, _)| *of == team && need == name).map(|(.., name)| name.as_str())
    }

    pub(super) fn put_run(&mut self, run: JobId, advance_at: Millis) {
        self.advances.insert((advance_at, run));
        self.advance_at.insert(run, advance_at);
    }

    pub(super) fn remove_run(&mut self, run: JobId) {
        if let Some(at) = self.advance_at.remove(&run) {
            self.advances.remove(&(at, run));
        }
    }

    pub(crate) fn due_runs(&self, now: Millis) -> impl Iterator<Item = JobId> {
        self.advances.iter().take_while(move |(at, _)| *at <= now).map(|(_, run)| *run)
    }
}
