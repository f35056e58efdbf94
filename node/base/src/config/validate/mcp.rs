//! `[mcp]`: what AI assistants may do at `/mcp` without a person, and from which origins.

use quorla_api::Approval;

use super::Reader;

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
        let text = self.text("mcp.approval", "answers");
        let approval = Approval::named(&text).unwrap_or_else(|| {
            self.invalid("mcp.approval", format!("{text:?} is not one of none, answers, destructive and changes"));
            Approval::Changes
        });
        McpConfig { approval, origins: self.origins("mcp.origins") }
    }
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
