//! Decides which code a worker has, when it registers (R108).
//!
//! The libraries name their hashes in the registration. Other workers may only describe their functions just before, and nothing
//! tells whose description is whose. So descriptions are counted until as many workers have registered. If those of that time differ,
//! the code of these workers is unknown, and nothing is cached from them.

use std::collections::BTreeMap;

use quorla_api::{Function, FunctionDescription};

use crate::{
    apply::transaction::Transaction,
    command::RegisterNode,
    defect::Defect,
    function::SourceNotice,
    ids::TeamId,
    ledger::Records,
    limits::{FUNCTION_LABEL_PREFIX, SOURCE_NOTICE_AGE},
    service::WorkerOf,
    tables,
    version::WORKER_SOURCES,
};

impl<R: Records> Transaction<'_, R> {
    /// Counts a description, also one that changes nothing.
    pub(super) fn note_source(&mut self, team: TeamId, name: &str, source: Option<String>) {
        let mut notice = SourceNotice { source, at: self.now(), pending: 1, other_at: None };
        if let Some(former) = self.recent_notice(team, name) {
            notice.pending = former.pending.saturating_add(1);
            notice.other_at = if former.source == notice.source { former.other_at } else { Some(former.at) };
        }
        self.put_uncounted(tables::source_notice(team, name), notice);
    }

    /// The names and hashes of those descriptions that are counted.
    pub(super) fn sources_in(&self, functions: &[FunctionDescription]) -> Vec<(String, Option<String>)> {
        let counted =
            functions.iter().filter(|function| function.version.is_none() && !self.replays_before(WORKER_SOURCES));
        counted.map(|function| (function.name.clone(), function.source.clone())).collect()
    }

    /// The hashes for the record of a worker that is accepted.
    pub(super) fn sources_of(
        &mut self,
        registration: &mut RegisterNode,
        instance: Option<WorkerOf>,
    ) -> Option<BTreeMap<String, String>> {
        let own = registration.sources.take();
        if registration.host.is_none() || self.replays_before(WORKER_SOURCES) {
            return own;
        }
        let mut described = BTreeMap::new();
        // The descriptions of an instance with old code are not stored.
        let is_target =
            |of: WorkerOf| self.hot().services.find(of.code.service).is_some_and(|it| it.target.code == of.code);
        if instance.is_none_or(is_target) {
            let unversioned =
                registration.labels.iter().filter(|(_, versions)| Function::versions_in(versions).any(str::is_empty));
            for name in unversioned.filter_map(|(label, _)| label.strip_prefix(FUNCTION_LABEL_PREFIX)) {
                described.extend(self.take_source(registration.team, name).map(|source| (name.to_owned(), source)));
            }
        }
        Some(own.unwrap_or(described))
    }

    /// Counts a registration. Returns the hash that its worker must have described.
    fn take_source(&mut self, team: TeamId, name: &str) -> Option<String> {
        let Some(mut notice) = self.recent_notice(team, name) else {
            let versions = self.hot().functions.versions(team, name);
            return versions.iter().find(|known| known.version.is_none())?.source.clone();
        };
        notice.pending -= 1;
        match notice.pending {
            0 => self.delete_uncounted(tables::source_notice(team, name)),
            _ => self.put_uncounted(tables::source_notice(team, name), &notice),
        }
        let is_ambiguous = notice.other_at.is_some_and(|at| self.now().since(at) < SOURCE_NOTICE_AGE);
        notice.source.filter(|_| !is_ambiguous || self.hot().defect.is(Defect::LastSourceWins))
    }

    fn recent_notice(&self, team: TeamId, name: &str) -> Option<SourceNotice> {
        let is_recent = |notice: &SourceNotice| self.now().since(notice.at) < SOURCE_NOTICE_AGE;
        self.read(&tables::source_notice(team, name)).filter(is_recent)
    }
}
