//! What a new call needs of the description of its function, so that it reads no record. Texts and schemas stay on disk.

use std::{cmp::Reverse, collections::BTreeMap, ops::Bound};

use quorla_api::FunctionDefaults;

use crate::{
    function::FunctionRecord,
    ids::TeamId,
    spec::Demand,
    units::{Bytes, Millis},
};

/// The settings of each function that a new call needs.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Functions {
    /// The versions of each function, the newest first.
    by_team: BTreeMap<TeamId, BTreeMap<String, Vec<HotFunction>>>,
    /// Bytes of all records.
    bytes: u64,
}

/// One version of a function.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct HotFunction {
    pub(crate) version: Option<String>,
    pub(crate) number: u64,
    pub(crate) bytes: Bytes,
    /// The hash of its source code.
    pub(crate) source: Option<String>,
    /// When it was stored or last changed.
    pub(crate) at: Millis,
    /// `None` if it has none.
    pub(crate) defaults: Option<Box<FunctionDefaults>>,
}

impl Functions {
    /// Adds a version, or replaces it.
    pub(crate) fn put(&mut self, record: FunctionRecord) {
        let bytes = record.bytes();
        let FunctionRecord { function, number, at, team } = record;
        self.remove(team, &function.name, function.version.as_deref());
        self.bytes += bytes.0;
        let defaults = Some(function.defaults).filter(|defaults| *defaults != FunctionDefaults::default());
        let versions = self.by_team.entry(team).or_default().entry(function.name).or_default();
        let defaults = defaults.map(Box::new);
        versions.push(HotFunction { version: function.version, number, bytes, source: function.source, at, defaults });
        versions.sort_by_key(|known| Reverse(known.number));
    }

    pub(crate) fn remove(&mut self, team: TeamId, name: &str, version: Option<&str>) {
        let Some(by_name) = self.by_team.get_mut(&team) else { return };
        let Some(versions) = by_name.get_mut(name) else { return };
        if let Some(position) = versions.iter().position(|known| known.version.as_deref() == version) {
            self.bytes -= versions.remove(position).bytes.0;
        }
        if versions.is_empty() {
            by_name.remove(name);
        }
        if by_name.is_empty() {
            self.by_team.remove(&team);
        }
    }

    /// The newest first.
    pub(crate) fn versions(&self, team: TeamId, name: &str) -> &[HotFunction] {
        self.by_team.get(&team).and_then(|by_name| by_name.get(name)).map_or(&[], Vec::as_slice)
    }

    /// The version that a job calls: the one that it names, or else the newest.
    pub(crate) fn called(&self, demand: &Demand) -> Option<&HotFunction> {
        let mut versions = self.versions(demand.team, demand.function()?).iter();
        versions.find(|known| demand.version().is_none_or(|version| known.version.as_deref() == Some(version)))
    }

    pub(crate) fn names(&self, team: TeamId, after: Option<&str>) -> impl Iterator<Item = &str> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        let names = self.by_team.get(&team).map(|by_name| by_name.range::<str, _>((from, Bound::Unbounded)));
        names.into_iter().flatten().map(|(name, _)| name.as_str())
    }

    pub(crate) fn len(&self) -> usize {
        self.by_team.values().map(BTreeMap::len).sum()
    }

    /// The bytes of a team's records.
    pub(crate) fn bytes_of(&self, team: TeamId) -> u64 {
        self.by_team.get(&team).into_iter().flat_map(BTreeMap::values).flatten().map(|known| known.bytes.0).sum()
    }

    pub(crate) const fn bytes(&self) -> u64 {
        self.bytes
    }
}
