//! R124: who may use a secret that names its users. Decided from records alone, whenever an attempt asks for the value.
//!
//! A record names the submitter, but not whether a job's token has sent the request, nor who has requested a step. The node
//! that takes a request checks those.

use quorla_api::{Definition, SecretUsers};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{
    apply::request,
    array::ArrayRecord,
    codec,
    definition::VersionRecord,
    ids::{JobId, NodeKey, Principal, TokenId},
    ledger::{Ledger, Records},
    record::{JobRecord, Stored},
    spec::JobSpec,
    tables,
    token::TokenRole,
    units::Millis,
};

/// How many earlier tries of a run are looked at. Of a longer chain, the oldest of these counts as the first.
const RETRIES_FOLLOWED_MAX: usize = 64;

/// The users of a secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restriction {
    /// The definitions and tokens. Not both lists are empty.
    pub users: SecretUsers,
    /// When they were named.
    pub at: Millis,
    /// The digests of those definitions at that time. Naming a definition approves that content, no matter who applied it.
    pub approved: Vec<[u8; 16]>,
}

/// What the records of jobs and of arrays have in common.
struct Submission {
    principal: Principal,
    at: Millis,
    retry_of: Option<JobId>,
    requester: Option<JobId>,
    /// For a job of a definition: the version.
    version: Option<u32>,
}

impl Restriction {
    /// Whether it names this principal: by the name of its token or certificate, or by its person.
    #[must_use]
    pub fn names_token(&self, ledger: &Ledger, principal: Principal) -> bool {
        let token = ledger.trust().tokens().find(TokenId(principal.0)).map(|token| token.name.as_str());
        self.users.tokens.iter().any(|name| [token, ledger.name_of(principal)].contains(&Some(name.as_str())))
    }

    /// Whether it names this definition.
    #[must_use]
    pub fn names_definition(&self, name: &str) -> bool {
        self.users.definitions.iter().any(|named| named == name)
    }

    /// Whether a definition may use the secret after this principal has applied it.
    #[must_use]
    pub fn allows_change(&self, ledger: &Ledger, definition: &str, by: Principal) -> bool {
        self.names_token(ledger, by) || (self.names_definition(definition) && is_administrator(ledger, by))
    }

    /// Whether a job, task or array that exists may use the secret.
    #[must_use]
    pub fn allows_job(&self, ledger: &Ledger, records: &impl Records, mut job: JobId) -> bool {
        while let Some(submission) = Submission::of(records, job) {
            match submission.requester {
                // The node that took the request has checked its sender against these users.
                Some(_) if submission.at > self.at => return true,
                Some(requester) => job = requester,
                None => {
                    return self.names_token(ledger, submission.principal)
                        || self.allows_definition_of(ledger, records, job);
                }
            }
        }
        false
    }

    /// Whether a job was made from a version of a definition that may use the secret. Who started it does not matter.
    #[must_use]
    pub fn allows_definition_of(&self, ledger: &Ledger, records: &impl Records, job: JobId) -> bool {
        let Some(spec) = read::<JobSpec>(records, &tables::spec(job.whole())) else { return false };
        let Some(origin) = spec.origin.as_ref().filter(|origin| self.names_definition(&origin.definition)) else {
            return false;
        };
        // R170: a retry on another version has none of the earlier run's code.
        let earlier =
            |later: &Submission| Submission::of(records, later.retry_of?).filter(|it| it.version == later.version);
        let tries = std::iter::successors(Submission::of(records, origin.run.unwrap_or(job)), earlier);
        let Some(first) = tries.take(RETRIES_FOLLOWED_MAX).last() else { return false };
        let key = tables::definition_version(spec.team(), &origin.definition, origin.version);
        match read::<VersionRecord>(records, &key) {
            // A run that is older than its version is of a definition that was removed, and then applied again.
            Some(version) if first.at < version.at => false,
            Some(version) => {
                self.allows_change(ledger, &origin.definition, version.by)
                    || self.approved.contains(&digest(&version.template.definition))
            }
            // The version is no longer kept. If it was current under this restriction, it was approved or checked.
            None => first.at > self.at,
        }
    }
}

impl Submission {
    fn of(records: &impl Records, job: JobId) -> Option<Self> {
        if !job.is_plain() {
            let array: ArrayRecord = read(records, &tables::array(job.whole()))?;
            let ArrayRecord { principal, submitted_at: at, retry_of, .. } = array;
            return Some(Self { principal, at, retry_of, requester: None, version: None });
        }
        let record: JobRecord = read(records, &tables::live(job)).or_else(|| read(records, &tables::ended(job)))?;
        let requester = record.step_of().map(|of| of.job);
        let version = record.origin().map(|origin| origin.version);
        Some(Self {
            principal: record.principal,
            at: record.submitted_at,
            retry_of: record.retry_of,
            requester,
            version,
        })
    }
}

/// Identifies the content of a definition, including its name.
pub(crate) fn digest(definition: &Definition) -> [u8; 16] {
    request::digest("approve", &codec::encode(definition))
}

/// Also of a token that was removed. Certificates and the keys of members have that role.
fn is_administrator(ledger: &Ledger, principal: Principal) -> bool {
    let token = ledger.trust().tokens().find(TokenId(principal.0)).map(|token| Some(token.role));
    match token.or_else(|| ledger.hot.principals.find(principal).map(|record| record.role)) {
        Some(role) => role.is_none_or(|role| role == TokenRole::Admin),
        None => ledger.hot.nodes.by_key(&NodeKey(principal.0)).is_some(),
    }
}

fn read<T: DeserializeOwned>(records: &impl Records, key: &[u8]) -> Option<T> {
    codec::decode(&records.read(key)?).map(|Stored::V1(record)| record)
}
