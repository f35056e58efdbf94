//! `[mcp]`: what AI assistants may do at `/mcp` without a person, and from which origins.

use url::Url;

use super::Reader;
use crate::config::value;

/// `[mcp]`
#[derive(Clone, PartialEq, Debug)]
pub struct McpConfig {
    /// Which tools need a person's approval.
    pub approval: McpApproval,
    /// The accepted values of the header `Origin`.
    pub origins: Vec<String>,
}

/// Which tools need a person's approval.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum McpApproval {
    /// No tool.
    None,
    /// The tools that change or end something that exists.
    Destructive,
    /// All tools that change something.
    Changes,
}

impl McpApproval {
    pub(in crate::config) const fn as_str(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Destructive => "destructive",
            Self::Changes => "changes",
        }
    }
}

impl Reader<'_> {
    pub(super) fn mcp(&mut self) -> McpConfig {
        let text = self.text("mcp.approval", "none");
        let known = [McpApproval::None, McpApproval::Destructive, McpApproval::Changes];
        let approval = known.into_iter().find(|approval| approval.as_str() == text).unwrap_or_else(|| {
            self.invalid("mcp.approval", format!("{text:?} is not one of none, destructive and changes"));
            McpApproval::Changes
        });
        let origins = self.optional("mcp.origins", value::list).unwrap_or_default();
        for origin in &origins {
            if !Url::parse(origin).is_ok_and(|url| url.has_host() && url.path().len() <= 1 && !origin.ends_with('/')) {
                self.invalid("mcp.origins", format!("{origin:?} is not an origin such as \"https://example.com\""));
            }
        }
        McpConfig { approval, origins }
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
