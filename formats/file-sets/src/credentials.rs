//! The files in which tools keep credentials. Uploads skip them, and saves name them.
//!
//! The libraries for Python and TypeScript have the same list; `client/python/tests/ignored.py` tries it on all three.

use std::path::Path;

/// As seen from `HOME`. Some are directories.
const KNOWN: [&str; 26] = [
    ".aws/credentials",
    ".aws/sso/cache",
    ".azure/msal_token_cache.json",
    ".cache/huggingface/token",
    ".cargo/credentials",
    ".cargo/credentials.toml",
    ".claude/.credentials.json",
    ".codex/auth.json",
    ".config/containers/auth.json",
    ".config/gcloud/application_default_credentials.json",
    ".config/gcloud/credentials.db",
    ".config/gh/hosts.yml",
    ".config/git/credentials",
    ".config/rclone/rclone.conf",
    ".docker/config.json",
    ".gem/credentials",
    ".git-credentials",
    ".gnupg",
    ".kube/config",
    ".my.cnf",
    ".netrc",
    ".pgpass",
    ".pypirc",
    ".ssh",
    ".terraform.d/credentials.tfrc.json",
    ".vault-token",
];

/// Whether this path ends with that of such a file or directory.
pub(crate) fn is_known(path: &Path) -> bool {
    KNOWN.iter().any(|known| path.ends_with(known))
}

/// Whether an `.npmrc` has a token or password itself. Many projects have one with only settings, or with `${NPM_TOKEN}`.
pub(crate) fn has_npm_login(text: &str) -> bool {
    let is_login = |key: &str| ["_auth", "_authToken", "_password"].iter().any(|end| key.trim_end().ends_with(end));
    let mut settings = text.lines().filter_map(|line| line.split_once('='));
    settings.any(|(key, value)| is_login(key) && !value.trim().is_empty() && !value.contains("${"))
}
