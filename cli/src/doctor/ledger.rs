//! The checks that need a leader. Without one, each would wait for its timeout.

use quorla_client::clock::wall_ms;
use quorla_client::{Client, ClusterStatus};

use super::finding::Finding;

/// A check is left out if the caller's role may not make its request.
pub(super) async fn findings(client: &Client, status: &ClusterStatus) -> Vec<Finding> {
    let mut found = super::zones::of_services(client, status).await;
    if let Ok(files) = client.files_status().await {
        found.extend(super::files::findings(&files));
    }
    found.extend(super::services::findings(client).await);
    if let Ok(teams) = client.teams().await {
        found.extend(super::teams::finding(&teams, &status.nodes));
        found.extend(super::teams::of_retention(&teams));
    }
    found.extend(super::sandboxes::finding(client).await.ok().flatten());
    if let Ok(tokens) = client.tokens().await {
        found.extend(super::pools::findings(&tokens, &status.nodes, wall_ms()));
    }
    if let Ok(archive) = client.archive_status().await {
        found.extend(super::archive::findings(&archive, client.server_ms()));
    }
    found
}
