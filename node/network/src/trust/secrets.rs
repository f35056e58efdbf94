//! Encrypts and decrypts secrets. Voters have the wrapping key and do it themselves; other nodes ask one of them (R26).
//!
//! A node without a ledger gets only the secrets of attempts that run on it. Values stay in memory.

mod key;
mod store;

use std::fmt;

use futures::{
    future::BoxFuture,
    stream::{FuturesUnordered, StreamExt as _},
};
use quorla_actors::kind::process::{NoSecrets, SecretVariables, Secrets};
use quorla_api::{SecretValue, TeamId};
use quorla_consensus::{Consensus, Lane, ReadLevel};
use quorla_ledger::{
    Command, Reply,
    codec::encode_command,
    ids::{Fence, JobId, RootId},
    secret::{Sealed, SecretCommand},
    step::Requester,
    trust::NewRoot,
};
use quorla_node_base::identity::KeyId;
use quorla_platform::transport::Peer;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::Trust;
use crate::endpoint::JobPeer;

use key::SecretsKey;
pub use store::SecretStore;

const OTHER_ANSWER: &str = "a voter sent an answer of the wrong kind";

/// Why a secret was not encrypted or decrypted. Sent between nodes, so append-only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum SecretError {
    /// There is no secret with this name.
    #[error("the secret {0} does not exist; create it with `quorla secret set {0}`")]
    Missing(String),
    /// No key of the cluster decrypts the secret with this name.
    #[error("the secret {0} can't be decrypted, because the cluster was restored without its key; set it again")]
    Lost(String),
    /// It may work later, or on another node.
    #[error("{0}")]
    Unavailable(String),
    /// The secret with this name is the key of a provider. All nodes know this variant once there are models.
    #[error(
        "the secret {0} is the key of a provider of models, which nothing else can use; see docs/reference/models.md"
    )]
    OfProvider(String),
    /// The secret with this name is only for those users. All nodes know this variant once a secret is restricted.
    #[error("the secret {0} is only for {1}, and this job is not among them; see docs/reference/secrets.md")]
    Restricted(String, String),
    /// The job has lost its rights (R213). All nodes know this variant by then.
    #[error("the job gets no secrets, because the token that has submitted it is revoked")]
    Revoked,
}

/// A value that is ready for the ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedSecret {
    /// The value, encrypted.
    pub value: Sealed,
    /// Its fingerprint with the active root's key.
    pub fingerprint: [u8; 16],
    /// Its fingerprints with the keys of earlier roots: the request may have been made before a rotation, too.
    pub former_fingerprints: Vec<[u8; 16]>,
}

/// What a node asks a voter. Append-only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum SecretQuestion {
    Seal {
        name: String,
        value: SecretValue,
    },
    Open(String),
    OfAttempt(Requester),
    /// Replaces `Open` for other teams than `default`. All nodes know this variant once there is one.
    OpenInTeam(TeamId, String),
    /// The only question that opens the key of a provider.
    ProviderKey(String),
}

/// The answer to the question with the same name. Append-only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum SecretAnswer {
    Seal(SealedSecret),
    Open(SecretValue),
    OfAttempt(Vec<(String, SecretValue)>),
    /// Replaces `OfAttempt` if a secret was set without masking. All nodes know this variant then.
    PartlyMasked {
        masked: Vec<(String, SecretValue)>,
        unmasked: Vec<(String, SecretValue)>,
    },
}

impl Trust {
    /// Encrypts a value, with a key that a majority of the voters has.
    ///
    /// # Errors
    /// When no such majority is reached.
    pub async fn seal_secret(&self, team: TeamId, name: &str, value: SecretValue) -> Result<SealedSecret, SecretError> {
        let question = SecretQuestion::Seal { name: store::bound_name(team, name), value };
        let SecretAnswer::Seal(sealed) = self.ask_any_key_holder(question).await? else {
            return Err(unavailable(OTHER_ANSWER));
        };
        match self.majority_keeps(sealed.value.root).await {
            true => Ok(sealed),
            false => Err(unavailable("the key for secrets has not reached a majority of the voters yet")),
        }
    }

    /// The current value of a secret. Only for nodes that hold the ledger.
    ///
    /// # Errors
    /// See [`SecretError`].
    pub async fn open_secret(&self, team: TeamId, name: &str) -> Result<SecretValue, SecretError> {
        let name = name.to_owned();
        let question =
            if team.is_default() { SecretQuestion::Open(name) } else { SecretQuestion::OpenInTeam(team, name) };
        match self.ask_any_key_holder(question).await? {
            SecretAnswer::Open(value) => Ok(value),
            _ => Err(unavailable(OTHER_ANSWER)),
        }
    }

    /// The current value of a secret that the models name. Only for nodes that hold the ledger, after a linearizable read.
    pub async fn open_provider_key(&self, name: &str) -> Result<SecretValue, SecretError> {
        match self.ask_any_key_holder(SecretQuestion::ProviderKey(name.to_owned())).await? {
            SecretAnswer::Open(value) => Ok(value),
            _ => Err(unavailable(OTHER_ANSWER)),
        }
    }

    /// Answers the node with this key, which may be this one.
    pub(super) async fn answer_secret(
        &self,
        from: KeyId,
        question: &SecretQuestion,
    ) -> Result<SecretAnswer, SecretError> {
        let consensus = self.source().held().ok_or_else(|| unavailable("no voter is known"))?;
        let store = match question {
            // A request to a model has begun with a linearizable read on this node. Another one would delay its first token.
            SecretQuestion::ProviderKey(_) if from == self.shared.key => {
                SecretStore::of(consensus.read(ReadLevel::Stale).await.map_err(unavailable)?)?
            }
            _ => current(consensus).await?,
        };
        let may_ask = match question {
            SecretQuestion::Seal { .. }
            | SecretQuestion::Open(_)
            | SecretQuestion::OpenInTeam(..)
            | SecretQuestion::ProviderKey(_) => self.is_member(&from),
            SecretQuestion::OfAttempt(attempt) => {
                self.job_client(JobPeer::new(*attempt, Vec::new()), Some(from)).await.is_some()
            }
        };
        if !may_ask {
            return Err(unavailable("a node gets only the secrets of attempts that run on it"));
        }
        let key = self.secrets_key(&store.active).await?;
        match question {
            SecretQuestion::Seal { name, value } => {
                let former = store.keyring.keys.iter().filter_map(|former| key.open_key(former));
                Ok(SecretAnswer::Seal(SealedSecret {
                    value: key.seal_value(name, value),
                    fingerprint: key.fingerprint(name, value),
                    former_fingerprints: former.map(|key| key.fingerprint(name, value)).collect(),
                }))
            }
            SecretQuestion::Open(name) => store.open(&key, TeamId::DEFAULT, name).map(SecretAnswer::Open),
            SecretQuestion::OpenInTeam(team, name) => store.open(&key, *team, name).map(SecretAnswer::Open),
            SecretQuestion::ProviderKey(name) => store.decrypt(&key, TeamId::DEFAULT, name).map(SecretAnswer::Open),
            SecretQuestion::OfAttempt(attempt) => {
                if consensus.inspect(|ledger| ledger.has_lost_rights(attempt.job)) {
                    return Err(SecretError::Revoked);
                }
                let mut masked = Vec::new();
                let mut unmasked = Vec::new();
                // R76: a job gets only secrets of its own team.
                let spec = store.spec_of(attempt.job)?;
                let team = spec.team();
                for (variable, name) in spec.secrets {
                    store.check_user(consensus, team, &name, attempt.job)?;
                    let list = if store.is_masked(team, &name)? { &mut masked } else { &mut unmasked };
                    list.push((variable, store.open(&key, team, &name)?));
                }
                Ok(match unmasked.is_empty() {
                    true => SecretAnswer::OfAttempt(masked),
                    false => SecretAnswer::PartlyMasked { masked, unmasked },
                })
            }
        }
    }

    /// Stores the keys of all secrets encrypted with the staged root's key, so that they stay readable after the
    /// rotation. Without secrets nothing is proposed.
    pub(super) async fn hand_over_keys(&self, consensus: &Consensus, staged: &NewRoot) -> Result<(), SecretError> {
        let store = current(consensus).await?;
        if store.keyring.secrets == 0 {
            return Ok(());
        }
        let active = self.secrets_key(&store.active).await?;
        let next = self.secrets_key(staged).await?;
        let keys = tokio::task::spawn_blocking(move || store.keys_for(&active, &next)).await.map_err(unavailable)??;
        let command = Command::Secret(SecretCommand::HandOverKeys(keys));
        match consensus.propose(Lane::Owner, encode_command(&command)).await.map_err(unavailable)? {
            Reply::Refused(refusal) => Err(unavailable(format!("the ledger refuses the keys: {refusal:?}"))),
            _ => Ok(()),
        }
    }

    /// Tries this node, then the others. The leader is the first of them, because it is the most likely to be up.
    async fn ask_any_key_holder(&self, question: SecretQuestion) -> Result<SecretAnswer, SecretError> {
        let mut answer = self.answer_secret(self.shared.key, &question).await;
        let leader = self.source().status().borrow().leader.as_ref().map(|leader| leader.node_key);
        let mut key_holders = self.other_key_holders();
        key_holders.sort_by_key(|peer| Some(peer.node_key) != leader);
        for peer in key_holders {
            if !matches!(answer, Err(SecretError::Unavailable(_))) {
                break;
            }
            answer =
                self.ask_about_secret(&peer, question.clone()).await.unwrap_or_else(|error| Err(unavailable(error)));
        }
        answer
    }

    /// Whether a majority of the voters has this root's wrapping key. A new voter fetches it a moment after its
    /// promotion; until then, the loss of one node could make a secret unreadable.
    async fn majority_keeps(&self, root: RootId) -> bool {
        let voters = self.source().status().borrow().voters.clone();
        let mut needed = voters.len() / 2 + 1;
        let mut asked: FuturesUnordered<_> = voters.into_iter().map(|voter| self.keeps(voter, root)).collect();
        while needed > 0
            && let Some(keeps) = asked.next().await
        {
            needed -= usize::from(keeps);
        }
        needed == 0
    }

    async fn keeps(&self, voter: Peer, root: RootId) -> bool {
        match voter.node_key == self.shared.key.0 {
            true => self.root_status().await.keeps.contains(&root),
            false => self.ask_root_status(&voter).await.is_ok_and(|shown| shown.keeps.contains(&root)),
        }
    }

    async fn secrets_key(&self, root: &NewRoot) -> Result<SecretsKey, SecretError> {
        let (wrapping, _) =
            self.unwrap_root(root).await.ok_or_else(|| unavailable("no node with the wrapping key was reached"))?;
        Ok(SecretsKey::of(root.id, &wrapping))
    }
}

impl Secrets for Trust {
    fn fetch(&self, job: JobId, fence: Fence) -> BoxFuture<'_, Result<SecretVariables, NoSecrets>> {
        Box::pin(async move {
            match self.ask_any_key_holder(SecretQuestion::OfAttempt(Requester { job, fence })).await {
                Ok(SecretAnswer::OfAttempt(masked)) => Ok(SecretVariables { masked, unmasked: Vec::new() }),
                Ok(SecretAnswer::PartlyMasked { masked, unmasked }) => Ok(SecretVariables { masked, unmasked }),
                Ok(_) => Err(NoSecrets::Unavailable(OTHER_ANSWER.to_owned())),
                Err(SecretError::Unavailable(reason)) => Err(NoSecrets::Unavailable(reason)),
                Err(
                    error @ (SecretError::Missing(_)
                    | SecretError::Lost(_)
                    | SecretError::OfProvider(_)
                    | SecretError::Restricted(..)
                    | SecretError::Revoked),
                ) => Err(NoSecrets::Missing(error.to_string())),
            }
        })
    }
}

impl fmt::Debug for Trust {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Trust")
    }
}

/// The read is linearizable, so a value is never handed out after its replacement or removal was acknowledged.
async fn current(consensus: &Consensus) -> Result<SecretStore, SecretError> {
    SecretStore::of(consensus.read(ReadLevel::Linearizable).await.map_err(unavailable)?)
}

fn unavailable(reason: impl fmt::Display) -> SecretError {
    SecretError::Unavailable(reason.to_string())
}
