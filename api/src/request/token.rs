//! Requests about tokens, and the join request of a node that has no certificate yet.

use serde::{Deserialize, Serialize};

use crate::payload::Payload;
use crate::pool::Pool;
use crate::role::TokenRole;
use crate::token_limits::TokenLimits;

/// Create a token. The client generates the secret, and sends only its hash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateToken {
    /// SHA-256 of its secret, in hexadecimal. A repeated request with the same id yields the same token.
    pub id: String,
    /// Its name. `None`: the server chooses one.
    pub name: Option<String>,
    /// What its holder may do.
    pub role: TokenRole,
    /// Its lifetime in milliseconds. `None`: valid until it is revoked.
    pub life_ms: Option<u64>,
    /// Whether it replaces an existing token with the same name.
    pub replaces: bool,
    /// The person who holds it, such as an e-mail address. It is shown instead of the token's name, and several tokens can
    /// have the same. At most `limits::PERSON_BYTES_MAX`, without control characters.
    #[serde(default)]
    pub person: Option<String>,
    /// Restrictions on its holder, in addition to its role.
    #[serde(default)]
    pub limits: TokenLimits,
    /// Whether its holder may read and search the inputs of all jobs that it sees.
    #[serde(default)]
    pub inputs: bool,
    /// Set if it is a reusable join token.
    #[serde(default)]
    pub pool: Option<Box<Pool>>,
}

/// Revoke a token, close its connections, and end the rights of its jobs and definitions. That includes the work of expired and replaced
/// tokens with this name or person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevokeToken {
    /// The token's name.
    pub name: String,
    /// Whether its jobs and definitions keep their rights, as after a logout.
    #[serde(default)]
    pub keeps_work: bool,
    /// The name of a token that gets its jobs and definitions, which then keep their rights.
    #[serde(default)]
    pub transfer_to: Option<String>,
    /// Whether nothing is changed. The reply is then `TokenWork`.
    #[serde(default)]
    pub dry_run: bool,
}

/// Begins or ends a login to the console: a second secret that stands for the caller's token (R223).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LoginRequest {
    /// Begins the login whose secret has this SHA-256, in hexadecimal.
    Open(String),
    /// Ends the login with whose secret this request is made.
    Close,
}

/// Issue a certificate for a node. Needs a join token. A repeated request with the same key gets the same answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Join {
    /// The node's public key, as a SubjectPublicKeyInfo.
    pub public_key: Payload,
    /// The node's name.
    pub name: String,
}
