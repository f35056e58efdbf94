//! Decides which due times of schedules get a run, and which were missed (R56).
//!
//! Works in two steps, so that no record is read and no calendar is computed while the ledger is locked.

use std::collections::BTreeMap;

use quorla_api::{Missed, Schedule};
use quorla_calendar::{Calendar, CalendarError};
use quorla_ledger::{
    codec,
    command::{Command, DefinitionCommand, Due},
    definition::DefinitionRecord,
    ids::TeamId,
    ledger::{Ledger, Records},
    limits::RUNS_STARTED_MAX,
    record::Stored,
    tables,
    units::Millis,
};

/// A due time counts as missed only if the leader is later than this. A change of the leader or a restart is no outage.
const MISSED_AFTER: Millis = Millis(60_000);
/// Commands that are proposed together.
const COMMANDS_MAX: usize = 8;
/// How long schedules that can't be read are left out, before they are tried and reported again.
const UNREADABLE_PAUSE: Millis = Millis(600_000);

/// Turns the due times of schedules into runs, or records them as missed.
#[derive(Debug, Default)]
pub(super) struct Schedules {
    /// Due times and names that the first step has found.
    selected: Vec<(Millis, TeamId, String)>,
    /// Schedules that this program can't read, with their due times. A newer version may know their time zone, so they stay due.
    unreadable: BTreeMap<(TeamId, String), Millis>,
    read_again_at: Millis,
}

impl Schedules {
    /// The first step: copies the names of the earliest schedules that are due.
    pub(super) fn select(&mut self, ledger: &Ledger, now: Millis) {
        if self.read_again_at <= now {
            self.unreadable.clear();
            self.read_again_at = now.after(UNREADABLE_PAUSE);
        }
        let due = ledger.due_schedules().take_while(|(due, ..)| *due <= now);
        let readable = due.filter(|(due, team, name)| self.unreadable.get(&(*team, (*name).to_owned())) != Some(due));
        let selected = readable.take(COMMANDS_MAX * RUNS_STARTED_MAX);
        self.selected = selected.map(|(due, team, name)| (due, team, name.to_owned())).collect();
    }

    pub(super) const fn are_due(&self) -> bool {
        !self.selected.is_empty()
    }

    /// The second step: the commands for the selected schedules.
    pub(super) fn commands(&mut self, records: &dyn Records, now: Millis) -> Vec<Command> {
        let mut dues = Vec::new();
        // Schedules that are due together mostly have the same times.
        let mut decided = BTreeMap::new();
        for (due, team, name) in std::mem::take(&mut self.selected) {
            let record = records.read(&tables::definition(team, &name));
            let record = record.and_then(|bytes| codec::decode::<Stored<DefinitionRecord>>(&bytes));
            // It may have been removed or changed since the first step.
            let Some(Stored::V1(record)) = record else { continue };
            let Some(schedule) = record.schedule().filter(|_| record.next_due == Some(due)) else { continue };
            match &*decided.entry((due, schedule.clone())).or_insert_with(|| decide(schedule, due, now)) {
                &Ok(Decision { last_missed, run, next }) => {
                    dues.push(Due { name, version: record.version, due, last_missed, run, next, team });
                }
                Err(error) => {
                    tracing::error!(definition = name, %error, "a schedule can't be read and starts no runs");
                    self.unreadable.insert((team, name), due);
                }
            }
        }
        let command =
            |(dues, seed): (&[Due], u64)| DefinitionCommand::FireSchedules { dues: dues.to_vec(), seed }.into();
        dues.chunks(RUNS_STARTED_MAX).zip(now.0..).map(command).collect()
    }
}

/// The fields of [`Due`] that depend only on the schedule and the time.
struct Decision {
    last_missed: Option<Millis>,
    run: Option<Millis>,
    next: Option<Millis>,
}

fn decide(schedule: &Schedule, due: Millis, now: Millis) -> Result<Decision, CalendarError> {
    let calendar = Calendar::new(schedule)?;
    let is_missed = |due| now.since(due) > MISSED_AFTER;
    let mut before_last = None;
    let mut last = due;
    let mut next = calendar.following(due.0);
    // After an outage, one command covers all due times up to now. Otherwise each has its own command.
    if let Some(second) = next.filter(|second| is_missed(due) && *second <= now.0) {
        last = Millis(calendar.last_between(second, now.0));
        before_last = Some(if last.0 == second { due } else { Millis(calendar.last_between(second, last.0 - 1)) });
        next = calendar.next_after(last.0);
    }
    let next = next.map(Millis);
    Ok(match schedule.missed {
        Missed::Skip if is_missed(last) => Decision { last_missed: Some(last), run: None, next },
        Missed::Skip | Missed::Once => Decision { last_missed: before_last, run: Some(last), next },
    })
}
