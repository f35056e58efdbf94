//! The identity provider whose users may use a route.

use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{RouteCheckResult, is_origin, wrong};
use crate::limits::ROUTE_PROVIDER_BYTES_MAX;

/// An OpenID Connect provider, and the application for which it issues tokens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IdentityProvider {
    /// Its identifier, exactly as the claim `iss` of its tokens has it, such as `https://id.example.com`.
    pub issuer: String,
    /// The id of your client or API, as the claim `aud` has it. Where `aud` identifies no application, `azp` or `client_id` must have it.
    pub audience: String,
}

impl IdentityProvider {
    /// The audience that this provider gives to the access tokens of all its clients: Keycloak and Okta have one.
    #[must_use]
    pub fn shared_audience(&self) -> Option<&'static str> {
        let of_keycloak = self.issuer.contains("/realms/").then_some("account");
        of_keycloak.or_else(|| self.issuer.ends_with("/oauth2/default").then_some("api://default"))
    }

    /// Whether its audience is that one. Such a route admits no user, because it would admit those of all applications.
    #[must_use]
    pub fn has_shared_audience(&self) -> bool {
        self.shared_audience() == Some(self.audience.as_str())
    }

    pub(super) fn check(&self) -> RouteCheckResult {
        let fits = |text: &str| (1..=ROUTE_PROVIDER_BYTES_MAX).contains(&text.len());
        if !fits(&self.issuer) || !is_issuer(&self.issuer) {
            let hint = "Write it as the claim iss of a token has it, such as https://id.example.com. \
                        http:// is only allowed for localhost.";
            return wrong("access", "the issuer of the route is not an HTTPS address", hint);
        }
        if !fits(&self.audience) || self.audience.contains(char::is_control) {
            let hint =
                format!("Write it as the claim aud of a token has it, in 1 to {ROUTE_PROVIDER_BYTES_MAX} bytes.");
            return wrong("access", "the audience of the route is not valid", &hint);
        }
        Ok(())
    }
}

/// Keys that came without TLS could be replaced on their way, and with them anyone could sign tokens.
fn is_issuer(text: &str) -> bool {
    let Some((scheme, rest)) = text.split_once("://") else { return false };
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let host = authority.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
    let host = host.map_or(authority, |(host, _)| host);
    let is_local =
        host == "localhost" || host.trim_matches(['[', ']']).parse().is_ok_and(|at: IpAddr| at.is_loopback());
    (scheme == "https" || (scheme == "http" && is_local))
        && is_origin(&format!("other://{}", authority.to_ascii_lowercase()))
        && path.bytes().all(|byte| byte.is_ascii_graphic() && !b"?#".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_issuer_has_https_or_is_on_this_machine() {
        let valid = "https://a.com https://a.com/ https://A.com:443/realms/x http://localhost:9 http://127.0.0.1 http://[::1]:9/a";
        let invalid = "a.com https:// http://a.com http://localhost.a.com http://localhost@a.com http://localhost:1@a.com \
                       https://a.com?x https://a.com/#x https://a.com/ä ftp://localhost http://a.com/localhost";
        assert_eq!(valid.split(' ').find(|text| !is_issuer(text)), None);
        assert_eq!(invalid.split(' ').find(|text| is_issuer(text)), None);
    }
}
