//! Reads and decrypts the secrets in one view of the ledger. Does not know which nodes may have them.

use std::{collections::BTreeSet, ops::ControlFlow};

use quorla_api::{MODELS_DEFINITION, SecretValue, TeamId};
use quorla_consensus::{Consensus, View};
use quorla_ledger::{
    codec,
    definition::{DefinitionRecord, VersionRecord},
    ids::{JobId, RootId},
    record::{ClusterRecord, Stored},
    secret::{FormerKey, KeyringRecord, SecretRecord},
    spec::JobSpec,
    tables::{self, Table},
    trust::{NewRoot, RootState},
};
use serde::de::DeserializeOwned;

use super::{SecretError, key::SecretsKey, unavailable};

/// Reads and decrypts the secrets in one view of the ledger.
pub struct SecretStore {
    view: View,
    /// The root that is active in this view.
    pub(super) active: NewRoot,
    pub(super) keyring: KeyringRecord,
}

impl SecretStore {
    /// The secrets in this view.
    ///
    /// # Errors
    /// When the view can't be read, or the cluster is not founded yet.
    pub fn of(view: View) -> Result<Self, SecretError> {
        let cluster: Option<ClusterRecord> = record(&view, &tables::CLUSTER)?;
        let active = cluster.into_iter().flat_map(|cluster| cluster.roots).find(|root| root.state == RootState::Active);
        let active = active.ok_or_else(|| unavailable("the cluster is not founded yet"))?.root;
        let keyring = record(&view, &tables::KEYRING)?.unwrap_or_default();
        Ok(Self { view, active, keyring })
    }

    /// Calls `make` for each secret of a team, in the order of their names. This can block.
    ///
    /// # Errors
    /// When the view can't be read.
    pub fn of_team<T>(&self, team: TeamId, make: impl Fn(SecretRecord) -> T) -> Result<Vec<T>, SecretError> {
        self.each(&Table::Secrets.of_team(team), |owner| owner == team, make)
    }

    fn each<T>(
        &self,
        prefix: &[u8],
        goes_on: impl Fn(TeamId) -> bool,
        make: impl Fn(SecretRecord) -> T,
    ) -> Result<Vec<T>, SecretError> {
        let mut made = Vec::new();
        let scanned = self.view.scan(prefix, |key, bytes| {
            if !goes_on(tables::team_of_key(key).0) {
                return ControlFlow::Break(());
            }
            made.push(decode(bytes).map(&make));
            ControlFlow::Continue(())
        });
        scanned.map_err(unavailable)?;
        made.into_iter().collect()
    }

    /// Whether the cluster was restored without the key of this secret.
    pub fn is_lost(&self, secret: &SecretRecord) -> bool {
        !self.keyring.opens(self.active.id, &secret.value)
    }

    /// The specification that names the secrets of a job. A task has that of its array.
    pub(super) fn spec_of(&self, job: JobId) -> Result<JobSpec, SecretError> {
        let holder = job.whole();
        let spec: Option<JobSpec> = record(&self.view, &tables::spec(holder))?;
        spec.ok_or_else(|| unavailable("the job is not known"))
    }

    pub(super) fn is_masked(&self, team: TeamId, name: &str) -> Result<bool, SecretError> {
        let secret: Option<SecretRecord> = record(&self.view, &tables::secret(team, name))?;
        Ok(secret.is_none_or(|secret| !secret.no_mask))
    }

    /// R124: every value that a job gets passes this check.
    pub(super) fn check_user(
        &self,
        consensus: &Consensus,
        team: TeamId,
        name: &str,
        job: JobId,
    ) -> Result<(), SecretError> {
        let secret: Option<SecretRecord> = record(&self.view, &tables::secret(team, name))?;
        match secret.and_then(|secret| secret.restriction) {
            Some(restriction) if !consensus.inspect(|ledger| restriction.allows_job(ledger, &self.view, job)) => {
                Err(SecretError::Restricted(name.to_owned(), restriction.users.to_string()))
            }
            _ => Ok(()),
        }
    }

    /// R92: jobs, webhooks and notifications get their secrets here, and never the key of a provider.
    pub(super) fn open(&self, active: &SecretsKey, team: TeamId, name: &str) -> Result<SecretValue, SecretError> {
        if team.is_default() && self.is_provider_key(name)? {
            return Err(SecretError::OfProvider(name.to_owned()));
        }
        self.decrypt(active, team, name)
    }

    fn is_provider_key(&self, name: &str) -> Result<bool, SecretError> {
        let definition: Option<DefinitionRecord> =
            record(&self.view, &tables::definition(TeamId::DEFAULT, MODELS_DEFINITION))?;
        let Some(definition) = definition else { return Ok(false) };
        let version: Option<VersionRecord> =
            record(&self.view, &tables::definition_version(TeamId::DEFAULT, MODELS_DEFINITION, definition.version))?;
        let models = version.and_then(|version| version.template.definition.models);
        Ok(models.is_some_and(|models| models.secrets().any(|secret| secret == name)))
    }

    pub(super) fn decrypt(&self, active: &SecretsKey, team: TeamId, name: &str) -> Result<SecretValue, SecretError> {
        let secret: Option<SecretRecord> = record(&self.view, &tables::secret(team, name))?;
        let sealed = secret.ok_or_else(|| SecretError::Missing(name.to_owned()))?.value;
        let value = self.key_of(sealed.root, active).and_then(|key| key.open_value(&bound_name(team, name), &sealed));
        value.ok_or_else(|| SecretError::Lost(name.to_owned()))
    }

    /// All keys that secrets use, encrypted for the next root. This can block.
    pub(super) fn keys_for(&self, active: &SecretsKey, next: &SecretsKey) -> Result<Vec<FormerKey>, SecretError> {
        let mut used =
            BTreeSet::from_iter(self.each(&Table::Secrets.prefix(), |_| true, |secret| secret.value.root)?);
        // Secrets can be set with the active key until the next root takes over.
        used.insert(active.root);
        Ok(used.into_iter().filter_map(|root| self.key_of(root, active)).map(|key| next.seal_key(&key)).collect())
    }

    fn key_of(&self, root: RootId, active: &SecretsKey) -> Option<SecretsKey> {
        if root == active.root { Some(active.clone()) } else { active.open_key(self.keyring.key(root, active.root)?) }
    }
}

/// The text that a value is encrypted under, so that it can't be opened as the secret of another team. No name has a slash.
pub(super) fn bound_name(team: TeamId, name: &str) -> String {
    if team.is_default() { name.to_owned() } else { format!("{}/{name}", team.0) }
}

fn record<T: DeserializeOwned>(view: &View, key: &[u8]) -> Result<Option<T>, SecretError> {
    view.read(key).map_err(unavailable)?.map(|bytes| decode(&bytes)).transpose()
}

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, SecretError> {
    codec::decode(bytes).map(|Stored::V1(record)| record).ok_or_else(|| unavailable("a record is corrupt"))
}
