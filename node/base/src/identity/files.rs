//! Keys on disk: the `keys/` directory beside a data directory (R1), and reading them into memory.
//!
//! Directories are made with mode 0700 and files with 0600; a private key that others may read is refused. Files are
//! written under another name, synced and renamed, so that a crash leaves the old ones.

use std::{
    fmt,
    fs::{self, DirBuilder, File, OpenOptions},
    io::{self, Write},
    os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt},
    path::{Path, PathBuf},
    time::Duration,
};

use quorla_api::{
    bounded::{self, SETTINGS_BYTES_MAX},
    text::decode_lossy,
};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};

use super::{Authority, IdentityError, KeyId, PeerCertificate, Role, authority::Issued, pem};

/// The paths of one identity's three files.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeyFiles {
    /// The certificate (PEM).
    pub certificate: PathBuf,
    /// The private key (PEM, mode 0600).
    pub key: PathBuf,
    /// The CA certificates that are trusted (PEM; several while the CA is being rotated).
    pub ca: PathBuf,
}

impl KeyFiles {
    /// The standard names within `directory`: `<role>.crt`, `<role>.key`, `ca.crt`.
    pub fn within(directory: &Path, role: &str) -> Self {
        Self {
            certificate: directory.join(format!("{role}.crt")),
            key: directory.join(format!("{role}.key")),
            ca: directory.join("ca.crt"),
        }
    }

    /// The `keys` directory that belongs to a data directory: beside it, never in it (R1).
    pub fn directory_beside(data_dir: &Path) -> PathBuf {
        data_dir.parent().unwrap_or(Path::new(".")).join("keys")
    }

    /// Whether this file has a certificate that the CA of a Quorla cluster has issued.
    pub(crate) fn is_issued_by_a_cluster(path: &Path) -> bool {
        let Ok(found) = certificates(path) else { return false };
        x509_parser::parse_x509_certificate(&found[0]).is_ok_and(|(_, parsed)| {
            parsed.issuer().iter_organization().any(|name| name.as_str().ok() == Some("quorla"))
        })
    }

    /// Makes a key and a certificate for it, valid for `life` from `now_ms`, and writes both with the CA's certificate.
    pub fn issue(
        &self,
        authority: &Authority,
        (role, name): (Role, &str),
        (now_ms, life): (u64, Duration),
    ) -> Result<KeyId, IdentityError> {
        let issued = authority.issue(role, name, now_ms, life)?;
        self.make_directories()?;
        self.write(&issued, &authority.certificate_pem())?;
        Ok(issued.key)
    }

    /// Makes the directories that the files lie in.
    pub(super) fn make_directories(&self) -> Result<(), IdentityError> {
        let mut directories = [&self.key, &self.certificate, &self.ca].into_iter().filter_map(|file| file.parent());
        directories.try_for_each(private_directory)
    }

    pub(super) fn write(&self, issued: &Issued, ca_pem: &str) -> Result<(), IdentityError> {
        // The certificate is written last, so if it exists, the other files do too.
        write_private(&self.ca, ca_pem)?;
        write_private(&self.key, &issued.key_pem)?;
        write_private(&self.certificate, &issued.certificate_pem)
    }

    /// Durably replaces the certificate with another one for the same key. The node's own certificate comes first in
    /// `chain`.
    pub fn replace_certificate(&self, chain: &[CertificateDer<'_>]) -> Result<(), IdentityError> {
        write_private(&self.certificate, &chain.iter().map(|der| pem(der)).collect::<String>())
    }

    /// Durably replaces the trusted CAs.
    pub fn replace_ca(&self, ca: &[CertificateDer<'_>]) -> Result<(), IdentityError> {
        write_private(&self.ca, &ca.iter().map(|der| pem(der)).collect::<String>())
    }
}

/// The key that a certificate file (PEM) certifies.
pub fn key_of_certificate(path: &Path) -> Result<KeyId, IdentityError> {
    PeerCertificate::parse(&certificates(path)?[0]).map(|certificate| certificate.key)
}

/// An identity in memory, ready for TLS. The private key is never printed.
pub struct Credentials {
    /// The certificate chain, own certificate first.
    pub chain: Vec<CertificateDer<'static>>,
    /// The private key.
    pub key: PrivateKeyDer<'static>,
    /// Trusted CA certificates.
    pub ca: Vec<CertificateDer<'static>>,
    /// What the own certificate says.
    pub own: PeerCertificate,
}

impl Credentials {
    /// Reads the three files, and checks that key and certificate belong together.
    pub fn load(files: &KeyFiles) -> Result<Self, IdentityError> {
        refuse_readable_key(&files.key)?;
        let chain = certificates(&files.certificate)?;
        let ca = certificates(&files.ca)?;
        let pem = read(&files.key)?;
        let key = PrivateKeyDer::from_pem_slice(&pem).map_err(|source| not_pem(&files.key, "private key", source))?;
        let own = PeerCertificate::parse(&chain[0])?;
        let signer = rustls::crypto::aws_lc_rs::sign::any_supported_type(&key).ok();
        let spki = signer.as_ref().and_then(|signer| signer.public_key());
        if spki.is_none_or(|spki| KeyId::of_spki(&spki) != own.key) {
            return Err(IdentityError::KeyMismatch { certificate: files.certificate.clone(), key: files.key.clone() });
        }
        Ok(Self { chain, key, ca, own })
    }
}

impl Clone for Credentials {
    fn clone(&self) -> Self {
        Self { chain: self.chain.clone(), key: self.key.clone_key(), ca: self.ca.clone(), own: self.own.clone() }
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").field("own", &self.own).finish_non_exhaustive()
    }
}

/// Makes `directory` and its parents with mode 0700; an existing one keeps its mode.
pub(super) fn private_directory(directory: &Path) -> Result<(), IdentityError> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(directory)
        .map_err(|source| file_error("create", directory, source))
}

/// Writes `text` durably to `path` with mode 0600.
pub(super) fn write_private(path: &Path, text: &str) -> Result<(), IdentityError> {
    let unfinished = crate::paths::with_suffix(path, ".quorla-new");
    let written = write_synced(&unfinished, text).and_then(|()| fs::rename(&unfinished, path));
    let synced = written.and_then(|()| match path.parent() {
        Some(directory) => File::open(directory)?.sync_all(),
        None => Ok(()),
    });
    synced.map_err(|source| file_error("write", path, source))
}

fn write_synced(path: &Path, text: &str) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

/// Whether the file exists. An error must not count as a missing file, which would be created again.
pub(super) fn is_there(path: &Path) -> Result<bool, IdentityError> {
    path.try_exists().map_err(|source| file_error("look for", path, source))
}

/// Reads a file that must be private; `None` if it does not exist.
pub fn read_private(path: &Path) -> Result<Option<Vec<u8>>, IdentityError> {
    if !is_there(path)? {
        return Ok(None);
    }
    refuse_readable_key(path)?;
    read(path).map(Some)
}

fn refuse_readable_key(path: &Path) -> Result<(), IdentityError> {
    let metadata = fs::metadata(path).map_err(|source| file_error("read", path, source))?;
    let mode = metadata.permissions().mode() & 0o777;
    if mode & 0o077 == 0 {
        return Ok(());
    }
    Err(IdentityError::KeyIsReadableByOthers { path: path.to_owned(), mode })
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, IdentityError> {
    let pem = read(path)?;
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&pem).collect();
    let found = found.map_err(|source| not_pem(path, "certificate", source))?;
    if found.is_empty() {
        return Err(not_pem(path, "certificate", rustls::pki_types::pem::Error::NoItemsFound));
    }
    Ok(found)
}

/// Reads a file of text as UTF-8 without byte-order marks, which would hide a certificate.
fn read(path: &Path) -> Result<Vec<u8>, IdentityError> {
    let saved = bounded::read_file(path, SETTINGS_BYTES_MAX).map_err(|source| file_error("read", path, source))?;
    Ok(decode_lossy(&saved).into_bytes())
}

fn not_pem(path: &Path, what: &'static str, source: rustls::pki_types::pem::Error) -> IdentityError {
    IdentityError::NotPem { path: path.to_owned(), what, source }
}

pub(super) fn file_error(attempt: &'static str, path: &Path, source: io::Error) -> IdentityError {
    IdentityError::File { attempt, path: path.to_owned(), source }
}
