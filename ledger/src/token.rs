//! Tokens: credentials for callers without a certificate. Only their digests are stored; the holders keep the secrets.
//!
//! Owns the records and their index. It stores the role of a token, but does not decide what a role may do.

use std::collections::{BTreeMap, BTreeSet};

pub use quorla_api::{TokenLimits, TokenRole};
use serde::{Deserialize, Serialize};

use crate::{
    ids::{NodeKey, Principal, TeamId, TokenId},
    pool::Pool,
    reply::Refusal,
    units::Millis,
};

/// The name of the token that an administrator is given when the cluster is made.
pub const ADMIN: &str = "admin";

/// A token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    /// The digest of its secret.
    pub id: TokenId,
    /// Its display name, which is unique within a team.
    pub name: String,
    /// What its holder may do.
    pub role: TokenRole,
    /// Who created it. `None` if it was created with the cluster, or by a node.
    pub by: Option<Principal>,
    /// When it was created.
    pub at: Millis,
    /// When it expires. `None`: it is valid until it is revoked.
    pub until: Option<Millis>,
    /// The node that was certified for it.
    pub joined: Option<JoinedNode>,
    /// The person who holds it.
    #[serde(default)]
    pub person: Option<String>,
    /// What limits its holder beyond its role.
    #[serde(default)]
    pub limits: TokenLimits,
    /// The team to which it is confined. Without one, it acts in `default` unless its holder chooses another.
    #[serde(default)]
    pub team: Option<TeamId>,
    /// Whether its holder may read and search the inputs of all jobs that it sees.
    #[serde(default)]
    pub inputs: bool,
    /// Set if it is a reusable join token.
    #[serde(default)]
    pub pool: Option<Box<Pool>>,
    /// The digests of the secrets that stand for it in browsers, the oldest first (R223).
    #[serde(default)]
    pub logins: Vec<TokenId>,
}

/// The one node to which a token is bound once it was redeemed (R27).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinedNode {
    /// Its key.
    pub key: NodeKey,
    /// The name in its certificate.
    pub name: String,
}

/// All tokens, in memory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tokens {
    by_id: BTreeMap<TokenId, Token>,
    by_name: BTreeMap<(TeamId, String), TokenId>,
    by_login: BTreeMap<TokenId, TokenId>,
    ends: BTreeSet<(Millis, TokenId)>,
    /// Those that have limits. Most clusters have none, and a submit then costs no search.
    limited: BTreeSet<TokenId>,
}

/// Why a command about a token, or of its holder, is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TokenRefusal {
    /// The person is empty, too long, or has a control character.
    PersonIsInvalid,
    /// The limits have too many queues or prefixes, or a quota of zero.
    LimitsAreInvalid,
    /// Only tokens with the role client can have limits.
    RoleHasNoLimits,
    /// The token is limited to other queues.
    QueueIsOutside {
        /// The queue.
        queue: String,
        /// Those of the token.
        queues: Vec<String>,
    },
    /// The token is limited to other names.
    NameIsOutside {
        /// The name of the job, definition or function.
        name: String,
        /// The prefixes of the token.
        prefixes: Vec<String>,
    },
    /// The token is limited to some names, and a change of a queue affects jobs with any name.
    QueueIsShared,
    /// The submitter would have more live jobs than its quota.
    JobsExceedQuota {
        /// How many it has.
        live: u64,
        /// How many the command adds.
        added: u64,
        /// How many it may have.
        max: u64,
    },
    /// The submitter's live jobs would take more bytes than its quota.
    BytesExceedQuota {
        /// How many they take.
        live: u64,
        /// How many the command adds.
        added: u64,
        /// How many they may take.
        max: u64,
    },
    /// The token has limits, and the job that the step is for has another submitter.
    RequesterIsOfAnother,
    /// The token is limited to queues and has no names of its own, so it must not change a named file set.
    FilesNameIsShared {
        /// The name.
        name: String,
    },
}

impl Token {
    /// The name under which its holder is shown.
    #[must_use]
    pub fn holder_name(&self) -> &str {
        self.person.as_ref().unwrap_or(&self.name)
    }

    /// Whether it has expired.
    #[must_use]
    pub fn is_over(&self, now: Millis) -> bool {
        self.until.is_some_and(|until| until <= now)
    }
}

impl From<TokenRefusal> for Refusal {
    fn from(refusal: TokenRefusal) -> Self {
        Self::Token(refusal)
    }
}

impl Tokens {
    /// The token with this digest.
    #[must_use]
    pub fn find(&self, id: TokenId) -> Option<&Token> {
        self.by_id.get(&id)
    }

    /// The id of the token for which a secret with this digest stands: that of a login's token, or else the digest itself.
    #[must_use]
    pub fn behind(&self, digest: TokenId) -> TokenId {
        self.by_login.get(&digest).copied().filter(|_| !self.by_id.contains_key(&digest)).unwrap_or(digest)
    }

    /// The token of a team with this name. Tokens without a team have their names in `default`.
    #[must_use]
    pub fn named(&self, team: TeamId, name: &str) -> Option<&Token> {
        self.by_name.get(&(team, name.to_owned())).and_then(|id| self.by_id.get(id))
    }

    /// All of them, by team and name.
    pub fn iter(&self) -> impl Iterator<Item = &Token> {
        self.by_name.values().filter_map(|id| self.by_id.get(id))
    }

    /// At most `max` expired tokens, the longest overdue first.
    #[must_use]
    pub fn overdue(&self, now: Millis, max: usize) -> Vec<TokenId> {
        self.ends.iter().take_while(|(until, _)| *until <= now).take(max).map(|(_, id)| *id).collect()
    }

    pub(crate) fn limits_of(&self, id: TokenId) -> Option<&TokenLimits> {
        self.limited.get(&id).and_then(|id| self.by_id.get(id)).map(|token| &token.limits)
    }

    pub(crate) fn has_login(&self, login: TokenId) -> bool {
        self.by_login.contains_key(&login)
    }

    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(crate) fn put(&mut self, token: Token) {
        self.forget(token.id);
        self.limited.extend((!token.limits.is_empty()).then_some(token.id));
        self.ends.extend(token.until.map(|until| (until, token.id)));
        self.by_name.insert((token.team.unwrap_or_default(), token.name.clone()), token.id);
        self.by_login.extend(token.logins.iter().map(|login| (*login, token.id)));
        self.by_id.insert(token.id, token);
    }

    pub(crate) fn forget(&mut self, id: TokenId) {
        let Some(former) = self.by_id.remove(&id) else { return };
        self.by_name.remove(&(former.team.unwrap_or_default(), former.name));
        self.limited.remove(&id);
        for login in &former.logins {
            self.by_login.remove(login);
        }
        if let Some(until) = former.until {
            self.ends.remove(&(until, id));
        }
    }
}
