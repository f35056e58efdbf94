//! `[gateway]`: where the gateway listens, and which proxies it trusts.

use std::{net::SocketAddr, time::Duration};

use quorla_gateway::TrustedProxy;

use super::{DAY, Reader};
use crate::config::{TlsFiles, value};

/// `[gateway]`
#[derive(Clone, PartialEq, Debug)]
pub struct GatewayConfig {
    /// Its TCP address. `None`: a port on loopback, which is opened when the first route exists.
    pub bind: Option<SocketAddr>,
    /// Its certificate and key. `None`: plain HTTP.
    pub files: Option<TlsFiles>,
    /// The proxies whose `X-Forwarded-*` headers are kept.
    pub trusted_proxies: Vec<TrustedProxy>,
    /// Whether `tls_ends_at` says that all requests come through a proxy that ends TLS.
    pub is_behind_tls_proxy: bool,
    /// Connections at once. `None`: as many as the limit of open files allows, up to a default.
    pub connections: Option<u32>,
    /// The path at which the gateway answers the health checks of load balancers.
    pub health_path: Option<String>,
    /// How long an idle connection stays open.
    pub keep_alive: Duration,
    /// How long it accepts requests after the node is asked to stop. `node.stop_deadline` limits this time.
    pub stop_delay: Duration,
}

impl Reader<'_> {
    pub(super) fn gateway(&mut self) -> GatewayConfig {
        let address = |raw: &value::Raw| value::text(raw).ok()?.parse::<SocketAddr>().ok();
        let mut trusted_proxies = Vec::new();
        for text in self.optional("gateway.trusted_proxies", value::list).unwrap_or_default() {
            match text.parse() {
                Ok(proxy) => trusted_proxies.push(proxy),
                Err(why) => self.invalid("gateway.trusted_proxies", why),
            }
        }
        let bind = self.optional("gateway.bind", |raw| address(raw).ok_or("an address such as \"0.0.0.0:443\""));
        let is_public = bind.is_some_and(|address| !address.ip().is_loopback());
        let health_path = self.optional("gateway.health_path", value::text).filter(|path| !path.is_empty());
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/-_.".contains(&byte);
        if let Some(path) = health_path.as_ref().filter(|path| !path.starts_with('/') || !path.bytes().all(is_plain)) {
            self.invalid("gateway.health_path", format!("{path:?} is not a path such as \"/.quorla/ready\""));
        }
        let tls_ends_at = self.text("gateway.tls_ends_at", "node");
        if !["node", "proxy"].contains(&tls_ends_at.as_str()) {
            self.invalid("gateway.tls_ends_at", format!("{tls_ends_at:?} is neither node nor proxy"));
        }
        GatewayConfig {
            is_behind_tls_proxy: tls_ends_at == "proxy",
            bind,
            health_path,
            // The default is longer than the 60 s of common load balancers, so that they close a connection first.
            keep_alive: self.duration("gateway.keep_alive", "75s", Duration::from_secs(1)..=DAY),
            stop_delay: self.duration("gateway.stop_delay", if is_public { "5s" } else { "0s" }, Duration::ZERO..=DAY),
            files: self.tls_files("gateway.cert", "gateway.key", "gateway.tls_min"),
            trusted_proxies,
            connections: self.optional_count("gateway.connections", 1..=1_000_000),
        }
    }
}
