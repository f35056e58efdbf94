//! Finds the services whose files have a copy of a Python library that this program refuses (R60).
//!
//! Jobs stay with the version of a service that they began with, so a new library does not help those that wait. The cluster
//! knows nothing about a library that is installed on a machine, or compiled into a program.

use std::collections::BTreeMap;

use quorla_client::version::is_too_old;
use quorla_client::{Client, Error, ErrorCode, Files};

/// The files that name the version of the library, each with the text before the number. The second is that of 0.1.0.
const VERSION_LINES: [(&str, &str); 2] =
    [("quorla/version.py", "VERSION = \""), ("quorla/transport.py", "AGENT = \"quorla-python/")];

/// One sentence for each version of a service that has such a library, and jobs or instances.
pub(super) async fn too_old(client: &Client) -> Result<Vec<String>, Error> {
    let mut found = Vec::new();
    for (client, of_team) in crate::survey::teams(client).await? {
        found.extend(in_team(&client, &of_team).await?);
    }
    Ok(found)
}

async fn in_team(client: &Client, of_team: &str) -> Result<Vec<String>, Error> {
    let mut found = Vec::new();
    for service in client.services().await? {
        let name = &service.name;
        let with_jobs = client.service(name).await?.versions;
        let mut jobs: BTreeMap<u32, u64> = with_jobs.iter().map(|it| (it.version, it.jobs + it.steps)).collect();
        if service.wanted > 0 {
            jobs.entry(service.version).or_default();
        }
        for (version, jobs) in jobs {
            match old_library(client, name, version).await {
                Ok(Some(release)) => found.push(format!(
                    "version {version} of the service {name}{of_team} has the library {release} (jobs and steps: {jobs})"
                )),
                Ok(None) => {}
                // The version was removed meanwhile.
                Err(Error::Refused(body)) if body.code == ErrorCode::NotFound => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(found)
}

/// The release of the library among the files of this version, if it is too old.
async fn old_library(client: &Client, service: &str, version: u32) -> Result<Option<String>, Error> {
    for layer in client.definition(service, Some(version)).await?.definition.job.files {
        let files = Files::from(client.file_set(layer.set).await?.digest);
        let list = client.file_list(files.digest).await?;
        for entry in list.entries() {
            let names_version = |(file, _): &(&str, &str)| entry.path.as_bytes().ends_with(file.as_bytes());
            let Some((_, start)) = VERSION_LINES.into_iter().find(names_version) else { continue };
            let text = client.read_file(&files.file(entry.path.to_string())).await?;
            let text = String::from_utf8_lossy(&text);
            let release = text.lines().find_map(|line| line.strip_prefix(start)?.strip_suffix('"'));
            if let Some(release) = release.filter(|release| is_too_old(release)) {
                return Ok(Some(release.to_owned()));
            }
        }
    }
    Ok(None)
}
