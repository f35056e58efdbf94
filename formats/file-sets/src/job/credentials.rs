//! Finds the files in which tools keep credentials. A job saves them if its `HOME` is its directory.

use super::some_of;
use crate::credentials;
use crate::entry::Entry;
use crate::list::List;
use crate::path::SetPath;
use crate::scan::Scan;

/// Settings that often have a token.
const SETTINGS: [&str; 3] = [".config/git/config", ".gitconfig", ".npmrc"];
/// Installed packages have such files too, without credentials of the job's user.
const PACKAGES: [&str; 2] = ["node_modules", "site-packages"];

/// The warning, if the job has written or changed such files.
pub(super) fn warning(scan: &Scan, given: &List) -> Option<String> {
    let is_found = |entry: &&Entry| may_have_credentials(scan, entry) && given.get(&entry.path) != Some(*entry);
    let found: Vec<&SetPath> = scan.list().entries().iter().filter(is_found).map(|entry| &entry.path).collect();
    (!found.is_empty()).then(|| {
        format!(
            "saved files may contain credentials, which all who can read the job can download; remove them before the job \
             ends, or save fewer paths: {}",
            some_of(&found)
        )
    })
}

fn may_have_credentials(scan: &Scan, entry: &Entry) -> bool {
    let path = entry.path.as_path();
    let name = entry.path.name();
    let is_key = name.starts_with(b"id_")
        && !name.ends_with(b".pub")
        && path.parent().is_some_and(|parent| parent.ends_with(".ssh"));
    let is_known = || credentials::is_known(path) || SETTINGS.iter().any(|settings| path.ends_with(settings));
    // Every clone has this file, so its content decides.
    let is_clone_with_password = || {
        let first = entry.pieces().next().filter(|_| path.ends_with(".git/config"));
        first
            .and_then(|piece| scan.read(piece.hash).ok())
            .is_some_and(|text| has_password(&String::from_utf8_lossy(&text)))
    };
    entry.bytes() > 0
        && (is_key || is_known() || is_clone_with_password())
        && !path.iter().any(|name| PACKAGES.iter().any(|packages| name == *packages))
}

/// Whether git's configuration has a URL with a token or password, or a header for its requests.
fn has_password(config: &str) -> bool {
    let has_user = |after: &str| after.split(['/', '\n']).next().is_some_and(|host| host.contains('@'));
    config.to_ascii_lowercase().contains("extraheader")
        || ["http://", "https://"].iter().any(|scheme| config.split(scheme).skip(1).any(has_user))
}
