//! I12: each due time has one run or one recorded skip, in order, and a schedule keeps up while nothing goes wrong.
//!
//! Computes due times by addition, without the calendar. Faults here are too short to count as outages, so none may be missed.

use std::collections::BTreeSet;

use quorla_api::{Cause, DefinitionChange, Noted, Schedule, SkipReason, Times};
use quorla_ledger::{
    command::{DefinitionCommand, FirstDue},
    units::Millis,
};

use super::{Committed, Fact, Invariant};
use crate::workload::definitions::SCHEDULE;

/// How far a schedule may be behind when it is removed, long after the last fault.
const LAG_MS_MAX: u64 = 3_000;

/// Checks I12, as stated at the top of this file. A world has one schedule.
#[derive(Debug, Default)]
pub(super) struct OneRunPerDueTime {
    schedule: Option<Schedule>,
    is_paused: bool,
    /// The current series, and those that the current entry has ended.
    series: Vec<Series>,
    settled: BTreeSet<u64>,
}

/// The due times between two changes of the schedule.
#[derive(Debug)]
struct Series {
    next_ms: u64,
    interval_ms: u64,
    is_over: bool,
}

impl Invariant for OneRunPerDueTime {
    fn name(&self) -> &'static str {
        "I12"
    }

    fn hear(&mut self, fact: &Fact<'_>) -> Result<(), String> {
        let Fact::Committed(committed) = fact else { return Ok(()) };
        committed.definition_commands.iter().try_for_each(|(command, _)| self.follow(command))?;
        for due_ms in settled_by(committed)? {
            if !self.settled.insert(due_ms) {
                return Err(format!("the due time {due_ms} has a second run or skip"));
            }
            match self.series.iter_mut().rfind(|series| series.next_ms == due_ms) {
                Some(series) => series.next_ms += series.interval_ms,
                None => return Err(format!("{due_ms} has a run or skip, but is not next in {:?}", self.series)),
            }
        }
        self.series.retain(|series| !series.is_over);
        Ok(())
    }
}

impl OneRunPerDueTime {
    fn follow(&mut self, command: &DefinitionCommand) -> Result<(), String> {
        match command {
            DefinitionCommand::Apply { first_due: Some(first), .. }
                if self.schedule.as_ref() != Some(&first.schedule) =>
            {
                self.schedule = Some(first.schedule.clone());
                self.restart(Some(first));
            }
            DefinitionCommand::Change { name, change, first_due, request, .. } if name == SCHEDULE => {
                let lags = |series: &&Series| series.next_ms + LAG_MS_MAX < request.id.time_ms();
                if let (DefinitionChange::Remove, Some(series)) = (change, self.series.iter().find(lags)) {
                    return Err(format!("the due time {} has neither a run nor a skip", series.next_ms));
                }
                let is_paused = *change != DefinitionChange::Resume;
                if is_paused != self.is_paused {
                    self.is_paused = is_paused;
                    self.restart(first_due.as_ref());
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn restart(&mut self, first: Option<&FirstDue>) {
        self.series.iter_mut().for_each(|series| series.is_over = true);
        let Some(FirstDue { schedule, at }) = first.filter(|_| !self.is_paused) else { return };
        let interval_ms = match &schedule.times {
            Times::EveryMs(interval_ms) => *interval_ms,
            Times::Cron(line) => line.trim_matches(['*', '/', ' ']).parse::<u64>().expect("a step of seconds") * 1_000,
            Times::At(_) => unreachable!("the workload has no single times"),
        };
        self.series.extend(at.map(|Millis(next_ms)| Series { next_ms, interval_ms, is_over: false }));
    }
}

/// The due times that got a run or a skip in this entry.
fn settled_by(committed: &Committed) -> Result<Vec<u64>, String> {
    let mut dues = Vec::new();
    for (record, origin) in committed.new_runs() {
        let Cause::Schedule { due_ms } = origin.cause else { continue };
        if record.submitted_at.0 < due_ms {
            return Err(format!("{} was started before its due time", record.id));
        }
        dues.push(due_ms);
    }
    for (_, note) in &committed.notes {
        match note.what {
            Noted::Skipped { last_due_ms, reason: SkipReason::RunIsWaiting | SkipReason::Changed, .. } => {
                dues.push(last_due_ms)
            }
            Noted::Skipped { .. } => return Err(format!("nothing explains {note:?}")),
            _ => {}
        }
    }
    dues.sort_unstable();
    Ok(dues)
}
