//! Checks that all replicas are equal: compares their content hashes at one applied index (I13).

use quorla_client::{Client, ContentHash, Options};
use quorla_commands::fault::Fault;

use super::target::Target;
use crate::local::LocalCluster;

const HASH_TIMEOUT_MS: u64 = 30_000;

/// Connection options for each node of a cluster that this process started.
pub fn of(cluster: &LocalCluster) -> Vec<Options> {
    cluster.addresses().into_iter().map(|address| cluster.options().pinned_to(address)).collect()
}

/// Connection options for each node of the cluster that a drill runs on.
pub(super) fn of_target(target: &Target<'_>) -> Result<Vec<Options>, Fault> {
    let pinned = |name: String| {
        let address = target.address(&name);
        let address =
            address.ok_or_else(|| Fault::other(format!("ask {name} for its content hash"), "it does not run"))?;
        Ok(target.options().pinned_to(address))
    };
    target.names().into_iter().map(pinned).collect()
}

/// Asks each replica for its hash.
pub async fn content_hashes(client: &Client, replicas: Vec<Options>) -> Result<Vec<ContentHash>, Fault> {
    let index = client.mark_content_hash().await?;
    let mut hashes = Vec::new();
    for options in replicas {
        let pinned = Client::connect(options).await?;
        hashes.push(pinned.content_hash(index, HASH_TIMEOUT_MS).await?);
    }
    Ok(hashes)
}

/// Number of replicas with the same hash and index as the first one.
pub fn equal(hashes: &[ContentHash]) -> usize {
    hashes.iter().filter(|hash| (hash.index, &hash.hash) == (hashes[0].index, &hashes[0].hash)).count()
}
