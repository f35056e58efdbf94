//! Why there is no certificate, or no step of a rotation.

use quorla_platform::codec::CodecError;
use quorla_platform::transport::TransportError;
use thiserror::Error;

use crate::identity::IdentityError;
use crate::source::NotConfirmed;

/// See the variants; each says what was attempted.
#[derive(Debug, Error)]
pub enum TrustError {
    /// The ledger has no root that signs, as far as this node knows.
    #[error("sign a certificate: this node knows of no root that signs")]
    NoRoot,
    /// This node has no wrapping key of the root that signs.
    #[error("open the root that signs: this node does not keep its wrapping key yet")]
    NotKept,
    /// Nobody who can sign was reached.
    #[error("have a certificate signed: no member of the ledger that can sign was reached{0}")]
    NobodySigns(String),
    /// The certificate is not this one's to ask for.
    #[error("sign a certificate: {0}")]
    Denied(String),
    /// Keys, certificates or their files are not usable.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// What came makes no TLS configuration.
    #[error("take up a certificate: {reason}")]
    Unusable {
        /// Why.
        reason: String,
    },
    /// What is known here may be of the past.
    #[error(transparent)]
    NotConfirmed(#[from] NotConfirmed),
    /// A node was not reached, or was lost on the way.
    #[error("ask another node about trust: {0}")]
    Unreached(#[from] TransportError),
    /// It says something else.
    #[error("understand another node about trust: {0}")]
    Undecodable(#[from] CodecError),
    /// It went without an answer, or with one to something else.
    #[error("ask another node about trust: it gave no answer")]
    Unanswered,
}
