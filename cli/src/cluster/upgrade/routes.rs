//! Finds the routes whose requests this program would refuse (R218, R219).
//!
//! It sees the addresses of the gateways, but not which proxies they trust. So it informs, and never holds a restart up.

use quorla_client::{Client, Error, GatewayView, IdentityProvider, Route, RouteAccess};
use url::{Host, Url};

/// One sentence for each such service and reason.
pub(super) async fn refused(client: &Client) -> Result<Vec<String>, Error> {
    let mut found = Vec::new();
    for (client, of_team) in crate::survey::teams(client).await? {
        found.extend(in_team(&client, &of_team).await?);
    }
    Ok(found)
}

async fn in_team(client: &Client, of_team: &str) -> Result<Vec<String>, Error> {
    let mut found = Vec::new();
    for service in client.services().await?.into_iter().filter(|service| service.route.is_some()) {
        let name = &service.name;
        let Some(route) = client.definition(name, None).await?.definition.route else { continue };
        let gateways = client.service(name).await?.gateways;
        found.extend(reasons(&route, &gateways).into_iter().map(|why| format!("requests to {name}{of_team} {why}")));
    }
    Ok(found)
}

fn reasons(route: &Route, gateways: &[GatewayView]) -> Vec<String> {
    let mut reasons = Vec::new();
    if route.provider.as_ref().is_some_and(IdentityProvider::has_shared_audience) {
        reasons.push("until its audience is the id of its client, and not the one that all clients share".to_owned());
    }
    let plain = gateways.iter().find(|gateway| is_plain_for_others(&gateway.url));
    if let Some(GatewayView { url, .. }) = plain.filter(|_| route.access == RouteAccess::Token) {
        reasons.push(format!(
            "at {url}, unless a proxy ends TLS, and gateway.trusted_proxies or gateway.tls_ends_at says so"
        ));
    }
    reasons
}

fn is_plain_for_others(url: &str) -> bool {
    let is_local = |host: Host<&str>| match host {
        Host::Domain(name) => name == "localhost",
        Host::Ipv4(address) => address.is_loopback(),
        Host::Ipv6(address) => address.is_loopback(),
    };
    Url::parse(url).is_ok_and(|url| url.scheme() == "http" && !url.host().is_some_and(is_local))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_over_plain_http_and_shared_audiences_are_named() {
        let for_users = |audience: &str| {
            let provider = IdentityProvider { issuer: "https://a.com/realms/r".into(), audience: audience.into() };
            Route { provider: Some(provider), ..Route::default() }
        };
        for (route, url, expected) in [
            (Route::default(), "http://10.0.0.1:80", 1),
            (Route::default(), "http://[::1]:80", 0),
            (Route { access: RouteAccess::Public, ..Route::default() }, "http://n1:80", 0),
            (for_users("chat"), "https://n1:443", 0),
            (for_users("account"), "http://n1:80", 2),
        ] {
            let gateways = [GatewayView { node: "n1".into(), url: url.into() }];
            assert_eq!(reasons(&route, &gateways).len(), expected, "{url}");
        }
    }
}
