//! Tokens as they are shown: never their secrets.

use serde::{Deserialize, Serialize};

use crate::pool::Pool;
use crate::role::TokenRole;
use crate::token_limits::TokenLimits;

/// A token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenView {
    /// Its name.
    pub name: String,
    /// What its holder may do.
    pub role: TokenRole,
    /// When it was created, in milliseconds since 1970.
    pub since_ms: u64,
    /// When it expires, in milliseconds since 1970. `None`: valid until it is revoked.
    pub until_ms: Option<u64>,
    /// Who created it, as in `Welcome`. `None`: it was created with the cluster, or locally on one of its nodes.
    pub by: Option<String>,
    /// The node that has joined with it.
    pub node: Option<String>,
    /// The person who holds it.
    #[serde(default)]
    pub person: Option<String>,
    /// The name of the creator's key or token, if the cluster knows it.
    #[serde(default)]
    pub by_name: Option<String>,
    /// Restrictions on its holder, in addition to its role.
    #[serde(default)]
    pub limits: TokenLimits,
    /// The team that it is confined to.
    #[serde(default)]
    pub team: Option<String>,
    /// Whether its holder may read and search the inputs of all jobs that it sees.
    #[serde(default)]
    pub inputs: bool,
    /// Set if it is a reusable join token.
    #[serde(default)]
    pub pool: Option<Box<Pool>>,
}

/// A new token, with the other parts that its text needs besides the secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreatedToken {
    /// The token.
    pub token: TokenView,
    /// SHA-256 of the certificate of the CA that signs, in hexadecimal.
    pub authority: String,
    /// Addresses of the cluster's nodes.
    pub addresses: Vec<String>,
}

/// The jobs and definitions that a token answers for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenWork {
    /// Jobs and arrays that have not ended, without steps and the instances of services.
    pub jobs: WorkNames,
    /// Definitions with a schedule, an event or a webhook.
    pub triggers: WorkNames,
    /// Services.
    pub services: WorkNames,
    /// Whether a revocation can stop or transfer them. It can't before `quorla cluster upgrade finish`.
    pub is_revocable: bool,
}

/// One kind of a token's work.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkNames {
    /// How many there are.
    pub count: u64,
    /// The names of the first few.
    pub names: Vec<String>,
}
