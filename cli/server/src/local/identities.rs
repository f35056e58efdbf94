//! Creates the keys and certificates of a local cluster, or finds them if its directory is used again.
//!
//! Only the nodes' data shows whether the cluster was created. Before that, nothing depends on the keys, so after an
//! interrupted start all of them are created again.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use quorla_client::clock::wall_ms;
use quorla_client::{Credentials, Pem};
use quorla_commands::dev::NODES_MAX;
use quorla_commands::fault::Fault;
use quorla_node::directories::claim_local;
use quorla_node::identity::{CERTIFICATE_LIFE, KeyFiles, write_dev_cluster_for};

use super::settings::Settings;

const CLIENT: &str = "dev-client";

/// The keys of a local cluster.
#[derive(Clone, Debug)]
pub(super) struct Identities {
    pub(super) nodes: Vec<Member>,
    pub(super) client: KeyFiles,
}

/// A node's name and directory.
#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) name: String,
    pub(super) directory: PathBuf,
    pub(super) files: KeyFiles,
}

impl Identities {
    pub(super) fn make_or_find(root: &Path, settings: &Settings) -> Result<Self, Fault> {
        let names: Vec<String> = (1..=settings.nodes).map(node_name).collect();
        let nodes = names.iter().map(|name| (name.as_str(), "node"));
        let clients = settings.more_clients.iter().map(String::as_str).chain([CLIENT]).map(|name| (name, "client"));
        let is_new = !was_founded(root)?;
        for (name, role) in nodes.chain(clients).filter(|(name, _)| is_new || root.join(name).is_dir()) {
            let directory = root.join(name);
            claim_local(&directory, &KeyFiles::within(&directory.join("keys"), role)).map_err(|error| {
                Fault::other("start a cluster", error).hint("Name a new or empty directory with --data-dir.")
            })?;
        }
        if is_new {
            let nodes: Vec<&str> = names.iter().map(String::as_str).collect();
            let clients: Vec<&str> =
                [CLIENT].into_iter().chain(settings.more_clients.iter().map(String::as_str)).collect();
            let life = settings.certificate_life.unwrap_or(CERTIFICATE_LIFE);
            write_dev_cluster_for(life, root, &nodes, &clients, wall_ms())
                .map_err(|error| Fault::other("make the cluster's certificates", error))?;
        }
        let member = |name: String| {
            let directory = root.join(&name);
            let files = KeyFiles::within(&directory.join("keys"), "node");
            Member { name, directory, files }
        };
        let nodes: Vec<Member> = names.into_iter().map(member).collect();
        if let Some(missing) = nodes.iter().find(|node| is_missing(&node.files.key)) {
            let message = format!("start the cluster in {}: it has no node {}", root.display(), missing.name);
            return Err(Fault::usage(message).hint("Start it with as many nodes as before, or elsewhere."));
        }
        Ok(Self { nodes, client: client_files(root, CLIENT) })
    }
}

/// The files of a client with this name.
pub(super) fn client_files(root: &Path, name: &str) -> KeyFiles {
    KeyFiles::within(&root.join(name).join("keys"), "client")
}

/// Connection options for a client with these files.
#[must_use]
pub fn credentials(files: &KeyFiles) -> Credentials {
    Credentials {
        ca: Pem::File(files.ca.clone()),
        cert: Pem::File(files.certificate.clone()),
        key: Pem::File(files.key.clone()),
    }
}

/// Whether any node in this directory has stored data, including data that was set aside.
fn was_founded(root: &Path) -> Result<bool, Fault> {
    let members = std::fs::read_dir(root)
        .map_err(|error| Fault::other(format!("look for a cluster in {}", root.display()), error))?;
    Ok(members.flatten().any(|member| has_data(&member.path())))
}

/// The number of nodes that the cluster in this directory was created with. `None` if there is no cluster.
pub(crate) fn created_nodes(root: &Path) -> Option<u8> {
    let created = (1..=NODES_MAX).rev().find(|number| root.join(node_name(usize::from(*number))).is_dir());
    created.filter(|_| was_founded(root).unwrap_or(false))
}

/// A directory that can't be read is not a node of this user.
fn has_data(member: &Path) -> bool {
    let mut storages = std::fs::read_dir(member).into_iter().flatten().flatten();
    storages.any(|storage| !is_missing(&storage.path().join("identity")))
}

fn node_name(number: usize) -> String {
    format!("n{number}")
}

/// False if the file can't be checked, for example without permission: it may exist, and must not be replaced.
fn is_missing(path: &Path) -> bool {
    path.metadata().is_err_and(|error| matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::{Fault, Identities, Path, Settings, created_nodes};

    fn make_or_find(root: &Path, nodes: usize) -> Result<Identities, Fault> {
        Identities::make_or_find(root, &Settings { nodes, ..Settings::default() })
    }

    #[test]
    fn an_interrupted_first_start_is_begun_anew() {
        let root = tempfile::tempdir().unwrap();
        // This is the state after a process was killed before the first node had its keys.
        fs::create_dir_all(root.path().join("n1/keys")).unwrap();
        let made = make_or_find(root.path(), 3).unwrap();
        let certificate = fs::read(&made.nodes[0].files.certificate).unwrap();
        // This is the state after a process was killed before the first node had stored data.
        fs::create_dir_all(root.path().join("n1/data")).unwrap();
        assert_eq!(created_nodes(root.path()), None);
        let anew = make_or_find(root.path(), 3).unwrap();
        assert_ne!(fs::read(&anew.nodes[0].files.certificate).unwrap(), certificate);
    }

    #[test]
    fn a_cluster_that_was_founded_is_never_founded_again() {
        for storage in ["n1/data", "n3/data", "n1/data.refused-1"] {
            let root = tempfile::tempdir().unwrap();
            let made = make_or_find(root.path(), 3).unwrap();
            let certificate = fs::read(&made.nodes[0].files.certificate).unwrap();
            fs::create_dir_all(root.path().join(storage)).unwrap();
            fs::write(root.path().join(storage).join("identity"), "x").unwrap();
            let found = make_or_find(root.path(), 3).unwrap();
            assert_eq!(fs::read(&found.nodes[0].files.certificate).unwrap(), certificate, "{storage}");
            assert_eq!(created_nodes(root.path()), Some(3), "nodes without the ledger count, too");
            assert!(make_or_find(root.path(), 4).is_err(), "it has no fourth node");
        }
    }

    #[test]
    fn a_folder_of_the_user_does_not_become_a_node() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join("n2")).unwrap();
        fs::write(root.path().join("n2/cluster.toml"), "the user's").unwrap();
        assert!(make_or_find(root.path(), 3).unwrap_err().message.contains("cluster.toml"));
        assert_eq!(fs::read_dir(root.path().join("n2")).unwrap().count(), 1);
    }
}
