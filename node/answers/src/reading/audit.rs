//! Reads pages of the audit log. It checks no hash: that is up to the client.

use std::ops::ControlFlow;

use quorla_api::{
    AuditPage, AuditQuery, AuditRow, ListOrder,
    limits::{AUDIT_LISTED_MAX, LIST_RECORDS_MAX},
};
use quorla_ledger::{
    audit::AuditHead,
    tables::{self, Table},
    team::TeamRecord,
};

use super::{Reading, decode, unreadable};
use crate::result::ApiResult;

impl Reading {
    pub(crate) fn audit_page(&self, query: &AuditQuery) -> ApiResult<AuditPage> {
        let AuditHead { anchor, newest, .. } = self.record(&tables::AUDIT_HEAD)?.unwrap_or_default();
        let mut room = query.limit.unwrap_or(AUDIT_LISTED_MAX).clamp(1, AUDIT_LISTED_MAX);
        let mut rows = Vec::new();
        let mut next = None;
        let mut looked = 0;
        let is_seen = self.seen_rows()?;
        let visit = |_: &[u8], value: &[u8]| {
            // To a client that verifies the log, a damaged row is a missing one.
            let Some(row) = decode::<AuditRow>(value) else { return ControlFlow::Continue(()) };
            if room == 0 || looked >= LIST_RECORDS_MAX {
                next = Some(row.sequence);
                return ControlFlow::Break(());
            }
            looked += 1;
            if query.matches(&row) && is_seen(&row) {
                rows.push(row);
                room -= 1;
            }
            ControlFlow::Continue(())
        };
        let prefix = Table::Audit.prefix();
        let walked = match query.order {
            ListOrder::Oldest => self.view.scan_from(&prefix, &tables::audit_row(query.from.unwrap_or(0)), visit),
            ListOrder::Newest => {
                let above = query.from.map(|from| tables::audit_row(from.saturating_add(1)));
                self.view.scan_back(&prefix, above.as_deref(), visit)
            }
        };
        walked.map_err(|error| unreadable(&error))?;
        Ok(AuditPage { rows, next, is_started: true, anchor, newest })
    }

    /// Rows name their team. A removed team may have had the same name, and the rows without one include the cluster's own.
    fn seen_rows(&self) -> ApiResult<impl Fn(&AuditRow) -> bool> {
        let scope = self.scope;
        let team: Option<TeamRecord> = self.record(&tables::team(scope.team))?;
        Ok(move |row: &AuditRow| match &row.team {
            _ if scope.sees_all() => true,
            Some(name) => team.as_ref().is_some_and(|team| team.name == *name && team.at.0 <= row.at_ms),
            None => scope.team.is_default() && !scope.has_team,
        })
    }
}
