//! A small file in the data directory, in which a node writes its process id and addresses when it is ready.
//!
//! A node removes the old file when it starts. The new one is written atomically.

use std::path::{Path, PathBuf};

use quorla_client::bounded::{self, SETTINGS_BYTES_MAX};
use serde::{Deserialize, Serialize};

use super::NodeEnvironment;

const FILE: &str = "ready.toml";

/// A node that is ready.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ready {
    /// The node's name.
    pub name: String,
    /// Its process id.
    pub pid: u32,
    /// Address of its QUIC endpoint, for nodes and clients: `127.0.0.1:41234`.
    pub quic: String,
    /// Address of its HTTP server.
    pub http: String,
    /// Whether that server has a certificate.
    #[serde(default)]
    pub is_https: bool,
    /// URL of its gateway, if that has a configured address.
    #[serde(default)]
    pub gateway: Option<String>,
    /// What it has found at its start. Releases before 0.4.0 do not write it.
    #[serde(default)]
    pub environment: Option<NodeEnvironment>,
}

impl Ready {
    /// URL of its HTTP server.
    #[must_use]
    pub fn url(&self) -> String {
        format!("{}://{}", if self.is_https { "https" } else { "http" }, self.http)
    }

    /// Address of its gateway, as in a configuration.
    #[must_use]
    pub fn gateway_address(&self) -> Option<&str> {
        self.gateway.as_deref()?.split_once("://").map(|(_, address)| address)
    }

    /// Writes the file.
    ///
    /// # Errors
    /// If it can't be written.
    pub fn write(&self, data_dir: &Path) -> std::io::Result<()> {
        let text = toml::to_string(self).expect("addresses, a name and a number are TOML");
        let beside = data_dir.join("ready.toml.new");
        std::fs::write(&beside, text)?;
        std::fs::rename(beside, path(data_dir))
    }

    /// Reads the file. `None` if there is none.
    #[must_use]
    pub fn read(data_dir: &Path) -> Option<Self> {
        toml::from_str(&bounded::read_text(path(data_dir), SETTINGS_BYTES_MAX).ok()?).ok()
    }

    /// Removes the file of an earlier process.
    ///
    /// # Errors
    /// If there is a file that can't be removed.
    pub fn clear(data_dir: &Path) -> std::io::Result<()> {
        match std::fs::remove_file(path(data_dir)) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

fn path(data_dir: &Path) -> PathBuf {
    data_dir.join(FILE)
}

#[cfg(test)]
mod tests {
    use super::Ready;

    #[test]
    fn what_is_told_is_read_until_it_is_taken_back() {
        let directory = tempfile::tempdir().unwrap();
        let quic = "127.0.0.1:1".to_owned();
        let ready = Ready {
            name: "n1".into(),
            pid: 7,
            quic,
            http: "127.0.0.1:2".into(),
            is_https: true,
            gateway: None,
            environment: None,
        };
        ready.write(directory.path()).unwrap();
        assert_eq!(Ready::read(directory.path()), Some(ready));
        Ready::clear(directory.path()).unwrap();
        Ready::clear(directory.path()).unwrap();
        assert_eq!(Ready::read(directory.path()), None);
    }
}
