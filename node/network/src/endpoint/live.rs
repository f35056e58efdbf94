//! The endpoint's certificate and trusted roots, which can be replaced while it runs. Each handshake uses the current
//! ones.
//!
//! Open connections are not affected, except those of revoked keys, which the endpoint closes. This module adapts the
//! credentials to rustls, and does not know where they come from.

use std::{
    collections::BTreeSet,
    fmt,
    sync::{Arc, PoisonError, RwLock},
};

use quorla_client::ENTRY_ALPN;
use quorla_node_base::identity::{Credentials, KeyId, PeerCertificate};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, RootCertStore, SignatureScheme,
    client::{WebPkiServerVerifier, danger::HandshakeSignatureValid},
    crypto::CryptoProvider,
    pki_types::{CertificateDer, UnixTime},
    server::{
        ClientHello, ResolvesServerCert, WebPkiClientVerifier,
        danger::{ClientCertVerified, ClientCertVerifier},
    },
    sign::CertifiedKey,
};

use super::EndpointError;

/// The endpoint's certificate and trusted roots, which can be replaced while it runs. Clones share it.
#[derive(Clone)]
pub(super) struct LiveIdentity {
    provider: Arc<CryptoProvider>,
    current: Arc<RwLock<Arc<TlsIdentity>>>,
}

/// The credentials and verifiers at one moment.
pub(super) struct TlsIdentity {
    pub(super) credentials: Credentials,
    certified: Arc<CertifiedKey>,
    /// The certificate followed by all trusted CAs, for clients that know a CA only by its fingerprint.
    introduced: Arc<CertifiedKey>,
    /// Verifies the peers that this node dials.
    pub(super) servers: Arc<WebPkiServerVerifier>,
    /// Verifies the peers that dial this node.
    clients: Arc<dyn ClientCertVerifier>,
    revoked: Arc<BTreeSet<KeyId>>,
}

impl LiveIdentity {
    pub(super) fn new(credentials: Credentials) -> Result<Self, EndpointError> {
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let current = TlsIdentity::build(&provider, credentials, Arc::default())?;
        Ok(Self { provider, current: Arc::new(RwLock::new(Arc::new(current))) })
    }

    pub(super) fn provider(&self) -> Arc<CryptoProvider> {
        Arc::clone(&self.provider)
    }

    pub(super) fn current(&self) -> Arc<TlsIdentity> {
        Arc::clone(&self.current.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Uses these credentials from now on.
    pub(super) fn replace(&self, credentials: Credentials) -> Result<(), EndpointError> {
        let mut current = self.current.write().unwrap_or_else(PoisonError::into_inner);
        *current = Arc::new(TlsIdentity::build(&self.provider, credentials, Arc::clone(&current.revoked))?);
        Ok(())
    }

    /// Refuses exactly these keys from now on.
    pub(super) fn revoke(&self, revoked: BTreeSet<KeyId>) {
        let mut current = self.current.write().unwrap_or_else(PoisonError::into_inner);
        let TlsIdentity { credentials, certified, introduced, servers, clients, .. } = &**current;
        *current = Arc::new(TlsIdentity {
            credentials: credentials.clone(),
            certified: Arc::clone(certified),
            introduced: Arc::clone(introduced),
            servers: Arc::clone(servers),
            clients: Arc::clone(clients),
            revoked: Arc::new(revoked),
        });
    }

    pub(super) fn is_revoked(&self, key: &KeyId) -> bool {
        self.current().revoked.contains(key)
    }
}

impl TlsIdentity {
    fn build(
        provider: &Arc<CryptoProvider>,
        credentials: Credentials,
        revoked: Arc<BTreeSet<KeyId>>,
    ) -> Result<Self, EndpointError> {
        let mut roots = RootCertStore::empty();
        for ca in &credentials.ca {
            roots.add(ca.clone())?;
        }
        let roots = Arc::new(roots);
        let certified = CertifiedKey::from_der(credentials.chain.clone(), credentials.key.clone_key(), provider)?;
        let introduction = credentials.chain.iter().chain(&credentials.ca).cloned().collect();
        Ok(Self {
            introduced: Arc::new(CertifiedKey::new(introduction, Arc::clone(&certified.key))),
            certified: Arc::new(certified),
            servers: WebPkiServerVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(provider)).build()?,
            clients: WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(provider)).build()?,
            credentials,
            revoked,
        })
    }

    /// Refuses a revoked key, regardless of its certificate's issuer. An unparsable certificate is refused later, with
    /// a reason.
    pub(super) fn refuse_revoked(&self, certificate: &CertificateDer<'_>) -> Result<(), rustls::Error> {
        match PeerCertificate::parse(certificate) {
            Ok(peer) if self.revoked.contains(&peer.key) => {
                Err(rustls::Error::InvalidCertificate(CertificateError::Revoked))
            }
            _ => Ok(()),
        }
    }
}

impl fmt::Debug for LiveIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LiveIdentity").field("own", &self.current().credentials.own).finish_non_exhaustive()
    }
}

impl ResolvesServerCert for LiveIdentity {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let current = self.current();
        let enters = hello.alpn().is_some_and(|mut offered| offered.any(|alpn| alpn == ENTRY_ALPN));
        Some(Arc::clone(if enters { &current.introduced } else { &current.certified }))
    }
}

/// Verifies the nodes and clients that dial this node, with the current roots.
impl ClientCertVerifier for LiveIdentity {
    /// A client without a certificate may have a token. On the other planes it is refused after the handshake.
    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        // No hints, because roots change: the peer presents the certificate that it has.
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        let current = self.current();
        let verified = current.clients.verify_client_cert(end_entity, intermediates, now)?;
        current.refuse_revoked(end_entity)?;
        Ok(verified)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.current().clients.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.current().clients.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.current().clients.supported_verify_schemes()
    }
}
