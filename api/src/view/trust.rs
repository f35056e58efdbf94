//! Whom the cluster trusts: the roots of its certificates, and the keys that it refuses.

use serde::{Deserialize, Serialize};

/// What a client is told about its own certificate, and whom to trust.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trusted {
    /// The certificates of all roots, PEM.
    pub roots_pem: String,
    /// When the caller's certificate ends, in milliseconds since 1970; none: it showed none that is renewed.
    pub expires_ms: Option<u64>,
    /// In how many milliseconds it is to be renewed; 0: now.
    pub renew_in_ms: Option<u64>,
    /// In how many milliseconds to ask again.
    pub ask_again_ms: u64,
}

/// A certificate that was made anew.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The certificate and what goes with it, PEM.
    pub chain_pem: String,
    /// The certificates of all roots, PEM.
    pub roots_pem: String,
    /// When it ends, in milliseconds since 1970.
    pub expires_ms: u64,
}

/// What a root of the cluster's certificates is for. All of them are trusted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RootState {
    /// It signs nothing yet.
    Staged,
    /// It signs.
    Active,
    /// It signs nothing any more.
    Retiring,
}

impl RootState {
    /// The stable text, as in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Staged => "staged",
            Self::Active => "active",
            Self::Retiring => "retiring",
        }
    }
}

/// A root of the cluster's certificates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RootView {
    /// SHA-256 of its certificate, in hexadecimal.
    pub fingerprint: String,
    /// What it is for.
    pub state: RootState,
    /// Since when, in milliseconds since 1970.
    pub since_ms: u64,
    /// When its certificate ends, in milliseconds since 1970.
    pub expires_ms: u64,
    /// Of one that retires: until when it is trusted at least, in milliseconds since 1970.
    pub until_ms: Option<u64>,
}

/// A node's certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeCertificate {
    /// The node's name.
    pub node: String,
    /// The root that signed it.
    pub root: Option<String>,
    /// When it ends, in milliseconds since 1970; none: the node did not answer.
    pub expires_ms: Option<u64>,
    /// What a rotation waits for at this node.
    pub waits: Option<String>,
}

/// A key that is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevokedKey {
    /// SHA-256 of the public key, in hexadecimal.
    pub key: String,
    /// Since when, in milliseconds since 1970.
    pub since_ms: u64,
    /// The key that asked; none: the cluster itself, of a node that was removed.
    pub by: Option<String>,
    /// Why.
    pub reason: Option<String>,
    /// The name of that key or token, if the cluster knows it.
    #[serde(default)]
    pub by_name: Option<String>,
}

/// The roots of the cluster's certificates, who has which, and which keys are refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuthorityView {
    /// The roots, oldest first.
    pub roots: Vec<RootView>,
    /// Nodes whose lease holds, and voters, by name.
    pub nodes: Vec<NodeCertificate>,
    /// Keys that are refused, by key.
    pub revoked: Vec<RevokedKey>,
}

impl AuthorityView {
    /// Whether a root is on its way in or out.
    #[must_use]
    pub fn is_rotating(&self) -> bool {
        self.roots.iter().any(|root| root.state != RootState::Active)
    }
}
