//! The TLS certificate of a port. Its files are reloaded periodically, so a renewal applies to new connections.

use std::{
    io,
    path::{Path, PathBuf},
    sync::{Arc, PoisonError, RwLock},
    time::Duration,
};

use quorla_api::{
    bounded::{self, SETTINGS_BYTES_MAX},
    text::decode_lossy,
};
use quorla_node_base::config::{TlsFiles, TlsVersion};
use rustls::{
    ServerConfig,
    pki_types::{
        CertificateDer, PrivateKeyDer,
        pem::{Error as PemError, PemObject as _},
    },
    version::{TLS12, TLS13},
};
use thiserror::Error;
use tokio_rustls::TlsAcceptor;

/// Why a certificate can't be used.
#[derive(Debug, Error)]
pub enum CertificateError {
    /// A file can't be read.
    #[error("read {path}: {source}")]
    File {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// A file does not contain the expected PEM item.
    #[error("read {path}: {source}")]
    Pem {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        source: PemError,
    },
    /// Certificate and key do not match, or are of an unsupported type.
    #[error("use the certificate with its key: {0}")]
    Unusable(#[from] rustls::Error),
}

/// See the module.
pub(crate) struct Certificate {
    files: TlsFiles,
    current: RwLock<LoadedCertificate>,
}

struct LoadedCertificate {
    /// What the files held.
    pem: [Vec<u8>; 2],
    config: Arc<ServerConfig>,
}

impl Certificate {
    /// Reads the certificate and its key. Blocks.
    pub(crate) fn load(files: TlsFiles) -> Result<Self, CertificateError> {
        let current = RwLock::new(LoadedCertificate::of(&files, pem(&files)?)?);
        Ok(Self { files, current })
    }

    /// Reads the files again after each pause. Never returns.
    pub(crate) async fn keep_current(self: Arc<Self>, pause: Duration) {
        loop {
            tokio::time::sleep(pause).await;
            let certificate = Arc::clone(&self);
            let looked = tokio::task::spawn_blocking(move || certificate.look_again()).await;
            looked.expect("reading two files does not panic");
        }
    }

    /// Reloads the files if they have changed. If they can't be used, keeps the current certificate. Blocks.
    fn look_again(&self) {
        let changed = pem(&self.files).and_then(|pem| {
            let is_same = self.current.read().unwrap_or_else(PoisonError::into_inner).pem == pem;
            if is_same { Ok(None) } else { LoadedCertificate::of(&self.files, pem).map(Some) }
        });
        match changed {
            Ok(None) => {}
            Ok(Some(current)) => {
                *self.current.write().unwrap_or_else(PoisonError::into_inner) = current;
                tracing::info!(path = %self.files.certificate.display(), "http shows another certificate");
            }
            Err(error) => tracing::warn!(%error, "http shows its former certificate"),
        }
    }

    pub(crate) fn acceptor(&self) -> TlsAcceptor {
        Arc::clone(&self.current.read().unwrap_or_else(PoisonError::into_inner).config).into()
    }
}

impl LoadedCertificate {
    fn of(files: &TlsFiles, pem: [Vec<u8>; 2]) -> Result<Self, CertificateError> {
        let not_pem = |path: &Path, source| CertificateError::Pem { path: path.to_owned(), source };
        let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&pem[0]).collect();
        let chain = chain.map_err(|source| not_pem(&files.certificate, source))?;
        if chain.is_empty() {
            return Err(not_pem(&files.certificate, PemError::NoItemsFound));
        }
        let key = PrivateKeyDer::from_pem_slice(&pem[1]).map_err(|source| not_pem(&files.key, source))?;
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let versions: &[_] = match files.version_min {
            TlsVersion::V1_2 => &[&TLS13, &TLS12],
            TlsVersion::V1_3 => &[&TLS13],
        };
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(versions)?
            .with_no_client_auth()
            .with_single_cert(chain, key)?;
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Self { pem, config: Arc::new(config) })
    }
}

fn pem(files: &TlsFiles) -> Result<[Vec<u8>; 2], CertificateError> {
    let read = |path: &Path| match bounded::read_file(path, SETTINGS_BYTES_MAX) {
        Ok(saved) => Ok(decode_lossy(&saved).into_bytes()),
        Err(source) => Err(CertificateError::File { path: path.to_owned(), source }),
    };
    Ok([read(&files.certificate)?, read(&files.key)?])
}

#[cfg(test)]
mod tests {
    use std::fs;

    use axum::Router;
    use axum::routing::get;
    use rustls::pki_types::ServerName;
    use rustls::{ClientConfig, RootCertStore};
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};
    use tokio::net::TcpStream;
    use tokio_rustls::TlsConnector;

    use super::*;
    use crate::{HttpServer, HttpSettings};

    /// Puts another certificate into the files.
    fn renew(files: &TlsFiles) -> CertificateDer<'static> {
        let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        fs::write(&files.certificate, made.cert.pem()).unwrap();
        fs::write(&files.key, made.signing_key.serialize_pem()).unwrap();
        made.cert.der().clone()
    }

    fn files(directory: &Path) -> TlsFiles {
        TlsFiles {
            certificate: directory.join("http.crt"),
            key: directory.join("http.key"),
            version_min: TlsVersion::V1_2,
        }
    }

    /// A client that trusts this certificate and no other.
    fn client(trusts: &CertificateDer<'static>) -> TlsConnector {
        let mut roots = RootCertStore::empty();
        roots.add(trusts.clone()).unwrap();
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
        TlsConnector::from(Arc::new(config.with_root_certificates(roots).with_no_client_auth()))
    }

    async fn is_shown(certificate: &Certificate, expected: &CertificateDer<'static>) -> bool {
        let (near, far) = duplex(16 * 1_024);
        let acceptor = certificate.acceptor();
        let client = client(expected);
        let name = ServerName::try_from("localhost").unwrap();
        let (connected, _) = tokio::join!(client.connect(name, near), acceptor.accept(far));
        connected.is_ok()
    }

    #[tokio::test]
    async fn a_renewed_certificate_is_shown_and_one_that_is_damaged_is_not() {
        let directory = tempfile::tempdir().unwrap();
        let files = files(directory.path());
        let former = renew(&files);
        let certificate = Certificate::load(files.clone()).unwrap();
        assert!(is_shown(&certificate, &former).await);
        let renewed = renew(&files);
        certificate.look_again();
        assert!(is_shown(&certificate, &renewed).await && !is_shown(&certificate, &former).await);
        fs::write(&files.key, "nothing").unwrap();
        certificate.look_again();
        assert!(is_shown(&certificate, &renewed).await);
    }

    #[test]
    fn files_are_read_after_a_byte_order_mark_and_one_without_a_certificate_is_named() {
        let directory = tempfile::tempdir().unwrap();
        let files = files(directory.path());
        renew(&files);
        for path in [&files.certificate, &files.key] {
            let text = fs::read_to_string(path).unwrap();
            fs::write(path, format!("\u{feff}{text}")).unwrap();
        }
        assert!(Certificate::load(files.clone()).is_ok());
        fs::write(&files.certificate, "nothing").unwrap();
        let error = Certificate::load(files).err().unwrap().to_string();
        assert!(error.contains("http.crt"), "{error}");
    }

    #[tokio::test]
    async fn the_port_speaks_tls_where_it_has_a_certificate() {
        let directory = tempfile::tempdir().unwrap();
        let files = files(directory.path());
        let shown = renew(&files);
        let settings = HttpSettings { bind: "127.0.0.1:0".parse().unwrap(), body_bytes_max: 100, files: Some(files) };
        let routes = Router::new().route("/", get(|| async { "hello" }));
        let server = HttpServer::start(&settings, routes).await.unwrap();
        let stream = TcpStream::connect(server.local_addr()).await.unwrap();
        let mut stream = client(&shown).connect(ServerName::try_from("localhost").unwrap(), stream).await.unwrap();
        stream.write_all(b"GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await.unwrap();
        let mut reply = String::new();
        // It does not matter whether the server shuts TLS down cleanly.
        let _ = stream.read_to_string(&mut reply).await;
        assert!(reply.starts_with("HTTP/1.1 200") && reply.ends_with("hello"), "{reply}");
        server.stop().await;
    }
}
