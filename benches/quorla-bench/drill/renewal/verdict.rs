//! The verdict: how often each certificate was renewed, and whether clients were affected.

use std::collections::BTreeMap;

use quorla_cli::drill::probe::Outages;
use quorla_commands::output::{Document, Table, span};
use serde_json::json;

use super::super::soak::SoakResults;

/// The history of one certificate.
#[derive(Debug, Default)]
pub(super) struct CertificateHistory {
    /// The certificate at the last look.
    last: Option<String>,
    /// Number of renewals.
    pub(super) renewals: u64,
    /// The shortest remaining validity at a renewal, if known.
    least_ms: Option<u64>,
}

pub(super) struct Verdict {
    pub(super) lasts_ms: u64,
    pub(super) life_ms: u64,
    pub(super) watched: BTreeMap<String, CertificateHistory>,
    /// How often clients that should stay connected had to reconnect.
    pub(super) reconnects: u64,
    pub(super) outages: Outages,
    pub(super) told: SoakResults,
    pub(super) elections: u64,
}

impl CertificateHistory {
    pub(super) fn note(&mut self, seen: String, expires_ms: Option<u64>, now_ms: u64) {
        self.renewals += u64::from(self.last.as_ref().is_some_and(|last| *last != seen));
        self.last = Some(seen);
        let left_ms = expires_ms.map(|expires_ms| expires_ms.saturating_sub(now_ms));
        self.least_ms = self.least_ms.into_iter().chain(left_ms).min();
    }
}

impl Verdict {
    /// The required number of renewals: one for each validity that has passed. Nodes renew earlier than that.
    fn renewals_least(&self) -> u64 {
        (self.lasts_ms / self.life_ms).max(1)
    }

    fn holds_for(&self, watched: &CertificateHistory) -> bool {
        watched.renewals >= self.renewals_least() && watched.least_ms != Some(0)
    }

    pub(super) fn holds(&self) -> bool {
        let renewed = !self.watched.is_empty() && self.watched.values().all(|watched| self.holds_for(watched));
        renewed && self.reconnects == 0 && self.told.holds()
    }

    pub(super) fn document(&self) -> Document {
        let mut table = Table::new(["WHAT", "SEEN", "VERDICT"]);
        let mut row = |what: String, seen: String, holds: Option<bool>| {
            let mark = match holds {
                Some(true) => "ok",
                Some(false) => "FAILED",
                None => "",
            };
            table.row([what, seen, mark.to_owned()]);
        };
        for (name, watched) in &self.watched {
            let least = watched.least_ms.map(|least_ms| format!(", at least {} left", span(least_ms)));
            let seen = format!("{} renewals{}", watched.renewals, least.unwrap_or_default());
            row(format!("certificate of {name}"), seen, Some(self.holds_for(watched)));
        }
        row("connections dropped".to_owned(), self.reconnects.to_string(), Some(self.reconnects == 0));
        let rounds = format!("{}, {}", self.told.done.values().sum::<u64>(), self.told.failed);
        row("rounds of load done, failed".to_owned(), rounds, Some(self.told.holds()));
        for fault in &self.told.faults {
            row("wrong".to_owned(), fault.clone(), None);
        }
        let probes = format!("{} ms of {} submits", self.outages.longest_ms, self.outages.accepted);
        row("longest between two accepted submits".to_owned(), probes, None);
        row("elections".to_owned(), self.elections.to_string(), None);
        row(
            "certificate lifetime, duration of the drill".to_owned(),
            format!("{}, {}", span(self.life_ms), span(self.lasts_ms)),
            None,
        );
        let certificates: BTreeMap<&String, _> = self
            .watched
            .iter()
            .map(|(name, watched)| (name, json!({"renewals": watched.renewals, "least_left_ms": watched.least_ms})))
            .collect();
        let json = json!({
            "holds": self.holds(),
            "lasts_ms": self.lasts_ms,
            "life_ms": self.life_ms,
            "certificates": certificates,
            "reconnects": self.reconnects,
            "longest_between_submits_ms": self.outages.longest_ms,
            "elections": self.elections,
            "done": self.told.done,
            "failed": self.told.failed,
            "faults": self.told.faults,
        });
        Document { json, table, ids: Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(change: impl FnOnce(&mut Verdict)) -> bool {
        let mut watched = CertificateHistory::default();
        for round in 0..4_u64 {
            watched.note(round.to_string(), Some(round * 60_000 + 120_000), round * 60_000);
        }
        let mut verdict = Verdict {
            lasts_ms: 240_000,
            life_ms: 120_000,
            watched: BTreeMap::from([("n1".to_owned(), watched)]),
            reconnects: 0,
            outages: Outages { longest_ms: 9, accepted: 9 },
            told: SoakResults::well(),
            elections: 0,
        };
        change(&mut verdict);
        verdict.holds()
    }

    #[test]
    fn it_holds_when_all_were_renewed_and_nobody_noticed() {
        assert!(verdict(|_| {}));
    }

    #[test]
    fn each_thing_that_a_client_notices_spoils_it() {
        assert!(!verdict(|verdict| verdict.reconnects = 1));
        assert!(!verdict(|verdict| verdict.told.failed = 1));
        assert!(!verdict(|verdict| verdict.told.done.clear()), "no load at all");
    }

    #[test]
    fn a_certificate_that_was_not_renewed_or_ended_spoils_it() {
        assert!(!verdict(|verdict| verdict.watched.clear()));
        assert!(!verdict(|verdict| drop(verdict.watched.insert("n2".to_owned(), CertificateHistory::default()))));
        assert!(!verdict(|verdict| {
            let watched = verdict.watched.get_mut("n1").unwrap();
            watched.note("late".to_owned(), Some(1), 2);
        }));
    }
}
