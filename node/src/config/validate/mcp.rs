//! `[mcp]`: what AI assistants may do at `/mcp` without a person, and from which origins.

use quorla_client::Approval;
use url::Url;

use super::Reader;
use crate::config::value;

/// `[mcp]`
#[derive(Clone, PartialEq, Debug)]
pub struct McpConfig {
    /// Which tools need a person's approval.
    pub approval: Approval,
    /// The accepted values of the header `Origin`.
    pub origins: Vec<String>,
}

impl Reader<'_> {
    pub(super) fn mcp(&mut self) -> McpConfig {
        let text = self.text("mcp.approval", "none");
        let approval = Approval::named(&text).unwrap_or_else(|| {
            self.invalid("mcp.approval", format!("{text:?} is not one of none, destructive and changes"));
            Approval::Changes
        });
        let origins = self.optional("mcp.origins", value::list).unwrap_or_default();
        for origin in &origins {
            if !Url::parse(origin).is_ok_and(|url| url.has_host() && is_origin(&url, origin)) {
                self.invalid("mcp.origins", format!("{origin:?} is not an origin such as \"https://example.com\""));
            }
        }
        McpConfig { approval, origins }
    }
}

/// Browsers send an origin without a path, a query or the default port. Another spelling would never match.
fn is_origin(url: &Url, text: &str) -> bool {
    let port = url.port().map(|port| format!(":{port}")).unwrap_or_default();
    text.eq_ignore_ascii_case(&format!("{}://{}{port}", url.scheme(), url.host_str().unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use crate::config::Config;

    #[test]
    fn a_misspelt_approval_or_an_origin_with_a_path_is_refused() {
        for (key, is_valid) in [
            ("approval = 'destructive'", true),
            ("approval = 'all'", false),
            ("origins = ['https://example.com:8443', 'app://desktop']", true),
            ("origins = ['https://example.com/']", false),
            ("origins = ['*']", false),
        ] {
            assert_eq!(Config::parse(&format!("[mcp]\n{key}"), "cluster.toml".as_ref()).is_ok(), is_valid, "{key}");
        }
    }
}
