//! The TLS side of a client: its credentials, its trusted CA, and the QUIC parameters that decide how soon a dead
//! server is detected.
//!
//! A server is verified against the cluster's CA under one fixed name: identity is a key, never an address.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use quinn::crypto::rustls::QuicClientConfig;
use quorla_api::bounded::{self, SETTINGS_BYTES_MAX};
use quorla_api::text::decode_lossy;
use rustls::RootCertStore;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::error::SetupError;
use crate::pinned::PinnedCaVerifier;
use crate::token::Token;

/// ALPN of the client plane.
pub const ALPN: &[u8] = b"quorla-client/1";
/// ALPN of the client plane for callers without a client certificate.
pub const ENTRY_ALPN: &[u8] = b"quorla-entry/1";
/// The name that every node's certificate carries.
pub const SERVER_NAME: &str = "quorla-node";
/// A server closes a connection with this code when the certificate's role may not open the client plane.
pub const CLOSED_FOR_ROLE: u32 = 2;
/// A server closes a connection with this code when the certificate is of another cluster or carries no role.
pub const CLOSED_FOR_CLUSTER: u32 = 3;
/// A server closes a connection with this code when the certificate's key was revoked.
pub const CLOSED_FOR_REVOCATION: u32 = 8;
/// A server closes a connection with this code when it does not know the token: it expired, was revoked, or never
/// existed.
pub const CLOSED_FOR_TOKEN: u32 = 9;
/// The largest UDP payload that a node accepts. Connections that send files probe for it: on loopback and with jumbo frames,
/// they then need a quarter of the packets. quinn sends ten datagrams with one system call, which takes less than 64 KiB.
pub const DATAGRAM_BYTES_MAX: u16 = 6_500;

const IDLE_TIMEOUT: Duration = Duration::from_millis(2_000);
pub(crate) const KEEP_ALIVE: Duration = Duration::from_millis(500);
const STREAM_WINDOW_BYTES: u32 = 8 * 1024 * 1024;

/// PEM in memory or in a file.
#[derive(Clone)]
pub enum Pem {
    /// A file, read when the client is set up.
    File(PathBuf),
    /// The bytes.
    Bytes(Vec<u8>),
}

impl std::fmt::Debug for Pem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::File(path) => write!(f, "Pem({})", path.display()),
            Self::Bytes(_) => f.write_str("Pem(in memory)"),
        }
    }
}

/// A client's certificate and key, and the CA that it trusts.
#[derive(Clone, Debug)]
pub struct Credentials {
    /// The cluster's CA certificates.
    pub ca: Pem,
    /// The client's certificate chain.
    pub cert: Pem,
    /// The client's key.
    pub key: Pem,
}

/// The credentials that a client authenticates with.
#[derive(Clone, Debug)]
pub enum Entry {
    /// A client's certificate.
    Certificate(Credentials),
    /// A token.
    Token {
        /// The token.
        token: Token,
        /// The cluster's CA certificates. `None`: the CA whose fingerprint is in the token.
        ca: Option<Pem>,
    },
    /// The certificate of a node that holds the ledger, for an administrator on that machine.
    Member(Credentials),
}

impl From<Credentials> for Entry {
    fn from(credentials: Credentials) -> Self {
        Self::Certificate(credentials)
    }
}

impl Entry {
    /// The source of the CA certificates.
    pub(crate) const fn ca(&self) -> Option<&Pem> {
        match self {
            Self::Certificate(credentials) | Self::Member(credentials) => Some(&credentials.ca),
            Self::Token { ca, .. } => ca.as_ref(),
        }
    }
}

impl Pem {
    /// Reads a file that must hold a certificate.
    fn read_certificates(&self, what: &'static str) -> Result<Vec<u8>, SetupError> {
        self.read(what, |pem| certificates_in(pem).map(drop))
    }

    /// Reads the bytes. A file is checked here, so that the error names it.
    fn read(&self, what: &'static str, check: fn(&[u8]) -> Result<(), String>) -> Result<Vec<u8>, SetupError> {
        let path = match self {
            Self::Bytes(bytes) => return Ok(bytes.clone()),
            Self::File(path) => path,
        };
        let saved = bounded::read_file(path, SETTINGS_BYTES_MAX).map_err(|source| SetupError::Read {
            what,
            path: path.clone(),
            source,
        })?;
        let pem = decode_lossy(&saved).into_bytes();
        match check(&pem) {
            Ok(()) => Ok(pem),
            Err(reason) => Err(SetupError::Malformed { what, path: path.clone(), reason }),
        }
    }
}

/// A client's loaded credentials and trusted CA certificates.
#[derive(Clone)]
pub(crate) struct TlsMaterial {
    /// The CA certificates, PEM. `None`: the CA whose fingerprint is in the token.
    pub(crate) ca: Option<Vec<u8>>,
    shows: ClientProof,
}

#[derive(Clone)]
enum ClientProof {
    /// A certificate and its key, PEM.
    Certificate { cert: Vec<u8>, key: Vec<u8>, alpn: &'static [u8] },
    /// A token, which is sent after the handshake.
    Token(Token),
}

impl TlsMaterial {
    pub(crate) fn read(entry: &Entry) -> Result<Self, SetupError> {
        let ca = entry.ca().map(|ca| ca.read_certificates("the CA's certificate")).transpose()?;
        let (credentials, alpn) = match entry {
            Entry::Token { token, .. } => return Ok(Self { ca, shows: ClientProof::Token(token.clone()) }),
            Entry::Certificate(credentials) => (credentials, ALPN),
            Entry::Member(credentials) => (credentials, ENTRY_ALPN),
        };
        let cert = credentials.cert.read_certificates("the client's certificate")?;
        let key = credentials.key.read("the client's key", |pem| key_in(pem).map(drop))?;
        Ok(Self { ca, shows: ClientProof::Certificate { cert, key, alpn } })
    }

    /// Replaces the certificate with another one for the same key.
    pub(crate) fn replace_certificate(&mut self, chain: &[u8]) {
        if let ClientProof::Certificate { cert, .. } = &mut self.shows {
            *cert = chain.to_vec();
        }
    }

    /// The client's certificate, PEM.
    pub(crate) fn certificate(&self) -> Option<&[u8]> {
        match &self.shows {
            ClientProof::Certificate { cert, .. } => Some(cert),
            ClientProof::Token(_) => None,
        }
    }

    /// The secret to send after the handshake.
    pub(crate) const fn secret(&self) -> Option<[u8; 32]> {
        match &self.shows {
            ClientProof::Token(token) => Some(*token.secret()),
            ClientProof::Certificate { .. } => None,
        }
    }

    /// The configuration for new connections.
    pub(crate) fn client_config(&self) -> Result<quinn::ClientConfig, SetupError> {
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let tls = rustls::ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(unusable)?;
        let tls = match (&self.ca, &self.shows) {
            (None, ClientProof::Token(token)) => {
                let pinned = PinnedCaVerifier::new(token.authority, provider);
                tls.dangerous().with_custom_certificate_verifier(Arc::new(pinned))
            }
            (ca, _) => tls.with_root_certificates(roots(ca.as_deref().unwrap_or_default())?),
        };
        let mut tls = match &self.shows {
            ClientProof::Certificate { cert, key: pem, .. } => tls
                .with_client_auth_cert(certificates(cert, "the client's certificate")?, key(pem)?)
                .map_err(unusable)?,
            ClientProof::Token(_) => tls.with_no_client_auth(),
        };
        tls.alpn_protocols = vec![match &self.shows {
            ClientProof::Certificate { alpn, .. } => alpn.to_vec(),
            ClientProof::Token(_) => ENTRY_ALPN.to_vec(),
        }];
        let quic = QuicClientConfig::try_from(tls).map_err(unusable)?;
        let mut config = quinn::ClientConfig::new(Arc::new(quic));
        config.transport_config(Arc::new(transport()));
        Ok(config)
    }

    /// Whether these are the CAs that are trusted already, however they are written.
    pub(crate) fn trusts_exactly(&self, ca: &[u8]) -> bool {
        let known = self.ca.as_deref().unwrap_or_default();
        let [known, asked] = [known, ca].map(|pem| certificates(pem, "the CA's certificate").unwrap_or_default());
        known.len() == asked.len() && asked.iter().all(|one| known.contains(one))
    }
}

fn transport() -> quinn::TransportConfig {
    let mut transport = quinn::TransportConfig::default();
    let idle = IDLE_TIMEOUT.try_into().expect("two seconds are a valid QUIC idle timeout");
    transport.max_idle_timeout(Some(idle));
    transport.keep_alive_interval(Some(KEEP_ALIVE));
    transport.stream_receive_window(STREAM_WINDOW_BYTES.into());
    transport.max_concurrent_uni_streams(0_u32.into());
    transport
}

/// The settings of the connection for the content of files.
pub(crate) fn content_transport() -> quinn::TransportConfig {
    let mut discovery = quinn::MtuDiscoveryConfig::default();
    discovery.upper_bound(DATAGRAM_BYTES_MAX);
    let mut transport = transport();
    transport.mtu_discovery_config(Some(discovery));
    transport
}

fn roots(pem: &[u8]) -> Result<RootCertStore, SetupError> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(pem, "the CA's certificate")? {
        roots.add(certificate).map_err(unusable)?;
    }
    Ok(roots)
}

fn certificates(pem: &[u8], what: &'static str) -> Result<Vec<CertificateDer<'static>>, SetupError> {
    certificates_in(pem).map_err(|reason| SetupError::Tls { reason: format!("{what}: {reason}") })
}

fn certificates_in(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    match certificates {
        Ok(certificates) if certificates.is_empty() => Err("it holds no certificate".to_owned()),
        certificates => certificates.map_err(|error| error.to_string()),
    }
}

fn key(pem: &[u8]) -> Result<PrivateKeyDer<'static>, SetupError> {
    key_in(pem).map_err(|reason| SetupError::Tls { reason: format!("the client's key: {reason}") })
}

fn key_in(pem: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    PrivateKeyDer::from_pem_slice(pem).map_err(|error| error.to_string())
}

fn unusable(error: impl std::fmt::Display) -> SetupError {
    SetupError::Tls { reason: error.to_string() }
}

#[cfg(test)]
mod tests {
    use super::{Credentials, Entry, Pem, TlsMaterial};

    #[test]
    fn a_certificate_is_read_after_byte_order_marks_and_a_file_without_one_is_named() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("ca.crt");
        let one = "\u{feff}-----BEGIN CERTIFICATE-----\r\nAAAA\r\n-----END CERTIFICATE-----\r\n";
        let key = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";
        let [cert, key] = [one, key].map(|pem| Pem::Bytes(pem.trim_start_matches('\u{feff}').into()));
        let entry = Entry::from(Credentials { ca: Pem::File(path.clone()), cert, key });
        std::fs::write(&path, one.repeat(2)).unwrap();
        let ca = TlsMaterial::read(&entry).unwrap().ca.unwrap();
        assert_eq!(super::certificates(&ca, "the CA's certificate").unwrap().len(), 2);
        std::fs::write(&path, "nothing").unwrap();
        let error = TlsMaterial::read(&entry).err().unwrap().to_string();
        assert!(error.contains("ca.crt"), "{error}");
    }
}
