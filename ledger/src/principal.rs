//! What the ledger knows of principals that have no token: holders of certificates, and of tokens that were removed.
//!
//! Jobs and definitions outlive the token that created them. These records keep its name for people, and its rights for the
//! tokens of those jobs (R51). Their number is bounded, and the oldest one makes room for a new one (R24).
//!
//! R213: a revocation changes only these records. Whether a job or definition has lost its rights follows from them, so one command
//! stops any number of jobs and schedules at once, and one hands them to another token (R214).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{
    hot::Hot,
    ids::{JobId, NodeKey, Principal, TeamId, TokenId},
    ledger::Ledger,
    limits::PRINCIPALS_KEPT_MAX,
    record::Pause,
    token::{TokenLimits, TokenRole},
    units::Millis,
};

/// A principal without a token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrincipalRecord {
    /// The digest of its key, or of its token's secret.
    pub principal: Principal,
    /// The name under which it is shown.
    pub name: String,
    /// The role that its token had. `None`: it has a certificate.
    pub role: Option<TokenRole>,
    /// The limits that its token had. They still hold for what its jobs and definitions do.
    pub limits: TokenLimits,
    /// When this record was written.
    pub at: Millis,
    /// How its token was found. `None` for a certificate, and for a token that an older release has removed.
    #[serde(default)]
    pub token: Option<TokenName>,
    /// Who has revoked its token. `None` if that has expired, was replaced, or was a login that has ended.
    #[serde(default)]
    pub revoked_by: Option<Principal>,
    /// The token to which its jobs and definitions were handed.
    #[serde(default)]
    pub successor: Option<Principal>,
}

/// What identifies a token for people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenName {
    /// Its name.
    pub name: String,
    /// The team to which it is confined.
    pub team: Option<TeamId>,
}

/// Each kind has its own bound, so that many logins don't push out the other records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum PrincipalKind {
    Certificate,
    Token,
    LimitedToken,
    Revoked,
}

/// All these records, in memory.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Principals {
    by_id: BTreeMap<Principal, PrincipalRecord>,
    by_age: BTreeMap<PrincipalKind, BTreeSet<(Millis, Principal)>>,
}

impl Ledger {
    /// The name under which a principal is shown, if it is known.
    #[must_use]
    pub fn name_of(&self, principal: Principal) -> Option<&str> {
        self.hot.name_of(principal)
    }

    /// The role of the tokens of a principal's jobs. R51: it permits nothing that the principal's own token does not permit,
    /// or did not when it was removed.
    #[must_use]
    pub fn role_of_jobs(&self, submitter: Principal) -> TokenRole {
        let principals = &self.hot.principals;
        let token = self.hot.trust.tokens().find(TokenId(submitter.0));
        match token.map(|token| Some(token.role)).or_else(|| principals.find(submitter).map(|record| record.role)) {
            Some(None | Some(TokenRole::Admin | TokenRole::Worker)) => TokenRole::Worker,
            Some(Some(_)) => TokenRole::Client,
            // An unknown principal has a certificate, unless its record may have been pushed out.
            None if principals.has_dropped_tokens() => TokenRole::Client,
            None => TokenRole::Worker,
        }
    }

    /// The same for the instances of its services, which may register workers (R79). A worker can offer any function of its
    /// team, so those of a token that is limited to some queues or names may not.
    #[must_use]
    pub fn role_of_instances(&self, submitter: Principal) -> TokenRole {
        let is_known = self.hot.name_of(submitter).is_some();
        match self.hot.limits_of(submitter) {
            Some(limits) if limits.has_scope() => self.role_of_jobs(submitter),
            _ if is_known => TokenRole::Worker,
            _ => self.role_of_jobs(submitter),
        }
    }

    /// The principal that answers for the jobs and definitions of this one: itself, unless they were handed on.
    #[must_use]
    pub fn owner_of(&self, submitter: Principal) -> Principal {
        self.hot.owner_of(submitter)
    }

    /// Whether any token was revoked together with its work. If not, no definition is paused for that.
    #[must_use]
    pub fn has_revocations(&self) -> bool {
        self.hot.principals.has_revocations()
    }

    /// The pause of this principal's triggers, if their owner is revoked.
    #[must_use]
    pub fn pause_by_revocation(&self, applier: Principal) -> Option<Pause> {
        let record = self.hot.revocation_of(applier)?;
        let name = record.token.as_ref().map_or(&record.name, |token| &token.name);
        let reason = Some(format!("its token {name} is revoked"));
        Some(Pause { by: record.revoked_by?, since: record.at, reason })
    }

    /// Whether this running job may no longer use its token or get secrets. The instances of services keep serving.
    #[must_use]
    pub fn has_lost_rights(&self, job: JobId) -> bool {
        self.has_revocations()
            && self
                .running(job)
                .is_some_and(|job| job.instance().is_none() && self.hot.revocation_of(job.principal).is_some())
    }

    /// The removed tokens of a team that had this name or person, and that still answer for their work.
    pub fn former_tokens<'l>(&'l self, team: TeamId, name: &'l str) -> impl Iterator<Item = &'l PrincipalRecord> {
        self.hot.principals.by_id.values().filter(move |record| {
            let fits = |token: &TokenName| {
                token.team.unwrap_or_default() == team && (token.name == name || record.name == name)
            };
            record.successor.is_none() && record.token.as_ref().is_some_and(fits)
        })
    }

    /// How large the file sets of a principal may be, if its token limits that.
    #[must_use]
    pub fn files_bytes_max(&self, principal: Principal) -> Option<u64> {
        self.hot.limits_of(principal)?.files_bytes_max
    }
}

impl Hot {
    /// The limits of a principal's token, also after its removal. `None` if it has none.
    pub(crate) fn limits_of(&self, principal: Principal) -> Option<&TokenLimits> {
        let former = || {
            let may_have =
                |all: &&Principals| all.by_age.contains_key(&PrincipalKind::LimitedToken) || all.has_revocations();
            let principals = Some(&self.principals).filter(may_have)?;
            Some(&principals.find(principal)?.limits).filter(|limits| !limits.is_empty())
        };
        self.trust.tokens().limits_of(TokenId(principal.0)).or_else(former)
    }

    /// See [`Ledger::owner_of`]. A successor was a valid token when it was named, so the chain has no circle.
    pub(crate) fn owner_of(&self, submitter: Principal) -> Principal {
        let chain = std::iter::successors(Some(submitter), |principal| self.removed(*principal)?.successor);
        chain.take(PRINCIPALS_KEPT_MAX).last().unwrap_or(submitter)
    }

    /// The record of the owner of this principal's work, if that is revoked.
    pub(crate) fn revocation_of(&self, submitter: Principal) -> Option<&PrincipalRecord> {
        self.removed(self.owner_of(submitter)).filter(|record| record.revoked_by.is_some())
    }

    /// An administrator may have created a token with the same secret again.
    fn removed(&self, principal: Principal) -> Option<&PrincipalRecord> {
        self.principals.find(principal).filter(|_| self.trust.tokens().find(TokenId(principal.0)).is_none())
    }

    pub(crate) fn name_of(&self, principal: Principal) -> Option<&str> {
        let token = self.trust.tokens().find(TokenId(principal.0)).map(|token| token.holder_name());
        let recorded = || self.principals.find(principal).map(|record| record.name.as_str());
        token.or_else(recorded).or_else(|| Some(self.nodes.by_key(&NodeKey(principal.0))?.record.name.as_str()))
    }
}

impl Principals {
    pub(crate) fn find(&self, principal: Principal) -> Option<&PrincipalRecord> {
        self.by_id.get(&principal)
    }

    /// The record that must go before this one is added.
    pub(crate) fn displaced_by(&self, record: &PrincipalRecord) -> Option<Principal> {
        let kept = self.by_age.get(&record.kind()).filter(|kept| kept.len() >= PRINCIPALS_KEPT_MAX)?;
        kept.first().map(|(_, principal)| *principal)
    }

    pub(crate) fn put(&mut self, record: PrincipalRecord) {
        self.forget(record.principal);
        self.by_age.entry(record.kind()).or_default().insert((record.at, record.principal));
        self.by_id.insert(record.principal, record);
    }

    pub(crate) fn forget(&mut self, principal: Principal) {
        let Some(former) = self.by_id.remove(&principal) else { return };
        self.by_age.entry(former.kind()).or_default().remove(&(former.at, principal));
        // R5: a rebuild has no empty sets.
        self.by_age.retain(|_, kept| !kept.is_empty());
    }

    pub(crate) fn has_revocations(&self) -> bool {
        self.by_age.contains_key(&PrincipalKind::Revoked)
    }

    fn has_dropped_tokens(&self) -> bool {
        self.by_age.iter().any(|(kind, kept)| *kind != PrincipalKind::Certificate && kept.len() >= PRINCIPALS_KEPT_MAX)
    }
}

impl PrincipalRecord {
    /// One that is neither revoked nor found by the name of a token.
    #[must_use]
    pub const fn new(
        principal: Principal,
        name: String,
        role: Option<TokenRole>,
        limits: TokenLimits,
        at: Millis,
    ) -> Self {
        Self { principal, name, role, limits, at, token: None, revoked_by: None, successor: None }
    }

    fn kind(&self) -> PrincipalKind {
        match self.role {
            None => PrincipalKind::Certificate,
            Some(_) if self.revoked_by.is_some() => PrincipalKind::Revoked,
            Some(_) if self.limits.is_empty() => PrincipalKind::Token,
            Some(_) => PrincipalKind::LimitedToken,
        }
    }
}
