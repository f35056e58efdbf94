//! The entries of a list of allowed hosts, and which hosts they stand for. Names are only compared here, never resolved.

use std::borrow::Cow;
use std::fmt;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use crate::refusal::{ErrorBody, ErrorCode};

/// The ports of an entry that names none.
const DEFAULT_PORTS: [u16; 2] = [443, 80];
/// RFC 1035, section 2.3.4.
const NAME_BYTES_MAX: usize = 253;
const LABEL_BYTES_MAX: usize = 63;
const WILDCARD: &str = "*.";

/// One entry of a list of allowed hosts: `example.com`, `*.example.com` for all names below it, or an address. Each may have a
/// port, as in `example.com:8443`; the default is both 443 and 80.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct AllowedHost {
    /// In lower case, and without a final dot. An IPv6 address has its brackets.
    host: String,
    port: Option<u16>,
}

impl AllowedHost {
    /// The entry for exactly this host and port, as a URL has them. `None` if that is no name or address.
    #[must_use]
    pub fn exactly(host: &str, port: u16) -> Option<Self> {
        let host = canonical(host).ok().filter(|host| !host.starts_with(WILDCARD))?;
        Some(Self { host, port: Some(port) })
    }

    /// Its name, pattern or address, without brackets.
    #[must_use]
    pub fn host(&self) -> &str {
        self.host.trim_matches(['[', ']'])
    }

    /// Whether the list allows all that this entry does.
    #[must_use]
    pub fn is_within(&self, list: &[Self]) -> bool {
        let is_allowed = |port| list.iter().any(|entry| entry.ports().contains(port) && entry.covers(&self.host));
        self.ports().iter().all(is_allowed)
    }

    /// The entry that a user would write to allow this one.
    #[must_use]
    pub fn shortened(&self) -> Self {
        let port = self.port.filter(|port| !DEFAULT_PORTS.contains(port) || is_one_word(&self.host));
        Self { host: self.host.clone(), port }
    }

    fn ports(&self) -> &[u16] {
        if self.port.is_some() { self.port.as_slice() } else { &DEFAULT_PORTS }
    }

    fn covers(&self, host: &str) -> bool {
        self.host.strip_prefix('*').map_or(self.host == host, |suffix| host.ends_with(suffix))
    }
}

impl FromStr for AllowedHost {
    type Err = ErrorBody;

    fn from_str(text: &str) -> Result<Self, ErrorBody> {
        parse(text.trim()).map_err(|why| {
            let shown = &text[..text.floor_char_boundary(NAME_BYTES_MAX)];
            ErrorBody::new(ErrorCode::InvalidRequest, format!("{shown:?} can't be an allowed host: {why}"))
        })
    }
}

impl TryFrom<String> for AllowedHost {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse().map_err(|error: ErrorBody| error.message)
    }
}

impl From<AllowedHost> for String {
    fn from(entry: AllowedHost) -> Self {
        entry.to_string()
    }
}

impl fmt::Display for AllowedHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.host)?;
        self.port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}

impl JsonSchema for AllowedHost {
    fn schema_name() -> Cow<'static, str> {
        "AllowedHost".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "description": "A name, `*.` and a domain, or an address. It may have a port; the default is both 443 and 80.",
            "examples": ["github.com", "*.example.com", "git.example.com:8443"],
        })
    }
}

fn parse(text: &str) -> Result<AllowedHost, &'static str> {
    if text.contains(['/', '@']) {
        return Err("write only the host, such as example.com or example.com:8443, not a URL or a range");
    }
    let (host, port) = match text.rsplit_once(':').filter(|_| !text.ends_with(']')) {
        Some((host, _)) if host.contains(':') && !host.ends_with(']') => {
            return Err("write an IPv6 address in brackets, such as [2001:db8::1]:443");
        }
        Some((host, port)) => (host, Some(port.parse().ok().filter(|port| *port > 0).ok_or("a port is 1 to 65535")?)),
        None => (text, None),
    };
    let host = canonical(host)?;
    // Otherwise a misspelt `none` would be a host.
    if port.is_none() && is_one_word(&host) {
        return Err("a name without a dot needs a port; host, cluster, public and none can't be in a list");
    }
    Ok(AllowedHost { host, port })
}

/// The one spelling of a name, a pattern or an address.
fn canonical(host: &str) -> Result<String, &'static str> {
    if let Some(address) = host.strip_circumfix('[', ']') {
        return address.parse::<Ipv6Addr>().map(|address| format!("[{address}]")).map_err(|_| "it is no IPv6 address");
    }
    if host.parse::<Ipv4Addr>().is_ok() {
        return Ok(host.to_owned());
    }
    let host = host.trim_suffix('.');
    let name = host.trim_prefix(WILDCARD);
    let is_label = |label: &str| {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        (1..=LABEL_BYTES_MAX).contains(&label.len()) && label.bytes().all(is_plain)
    };
    if name.contains('*') {
        Err("`*` stands only before a domain, as in *.example.com")
    } else if !name.is_ascii() {
        Err("write an international name in its ASCII form, which begins with xn--")
    } else if name.len() > NAME_BYTES_MAX || !name.split('.').all(is_label) {
        Err("write a name such as example.com, with commas between names")
    } else if name.rsplit('.').next().is_some_and(|last| last.starts_with(|first: char| first.is_ascii_digit())) {
        // Resolvers read 0x7f.1 and 2130706433 as addresses.
        Err("write an IPv4 address as four decimal numbers")
    } else {
        Ok(host.to_ascii_lowercase())
    }
}

fn is_one_word(host: &str) -> bool {
    !host.contains(['.', ':'])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop_assert, prop_assert_eq, proptest};

    use super::AllowedHost;

    fn is_within(entry: &str, list: &str) -> bool {
        let list: Vec<AllowedHost> = list.split(',').map(|entry| entry.parse().unwrap()).collect();
        entry.parse::<AllowedHost>().unwrap().is_within(&list)
    }

    #[test]
    fn a_list_allows_only_its_own_names_and_ports() {
        for (entry, list, expected) in [
            ("GitHub.com.:443", "github.com", true),
            ("github.com:80", "github.com", true),
            ("github.com:22", "github.com", false),
            ("github.com:443", "github.com:22", false),
            ("github.com", "github.com:443", false),
            ("github.com", "github.com:443,github.com:80", true),
            ("api.github.com", "github.com", false),
            ("a.b.example.com", "*.example.com", true),
            ("example.com", "*.example.com", false),
            ("notexample.com", "*.example.com", false),
            ("a.example.com.other.org", "*.example.com", false),
            ("*.a.example.com", "*.example.com", true),
            ("*.example.com", "*.a.example.com,a.example.com", false),
            ("[2001:DB8:0::1]:443", "[2001:db8::1]", true),
            ("192.0.2.1:5432", "192.0.2.1:5432", true),
        ] {
            assert_eq!(is_within(entry, list), expected, "{entry} in {list}");
        }
    }

    #[test]
    fn a_wrong_entry_is_refused_with_what_to_write() {
        for (text, expected) in [
            ("https://github.com/", "not a URL"),
            ("192.0.2.0/24", "or a range"),
            ("*", "only before a domain"),
            ("a.*.com", "only before a domain"),
            ("nnoe", "needs a port"),
            ("a.com:0", "1 to 65535"),
            ("a.com:https", "1 to 65535"),
            ("a.com b.com", "commas"),
            ("", "such as example.com"),
            ("b\u{fc}cher.example", "xn--"),
            ("2001:db8::1", "brackets"),
            ("0x7f.1", "four decimal numbers"),
            ("*.2.1", "four decimal numbers"),
        ] {
            let error = text.parse::<AllowedHost>().unwrap_err();
            assert!(error.message.contains(expected), "{text}: {error}");
        }
        assert_eq!(AllowedHost::exactly("*.example.com", 443), None);
    }

    proptest! {
        #[test]
        fn an_entry_survives_its_text_and_its_short_form_allows_it(text in r"(\*\.|\[)?[aB1.:]{0,8}\]?(:(443|8|0))?") {
            if let Ok(entry) = text.parse::<AllowedHost>() {
                prop_assert_eq!(entry.to_string().parse::<AllowedHost>().ok(), Some(entry.clone()));
                let short: AllowedHost = entry.shortened().to_string().parse().unwrap();
                prop_assert!(entry.is_within(&[short]));
            }
        }
    }
}
