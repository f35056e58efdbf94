//! The headers that a proxy must remove and add: those of one connection, `X-Forwarded-*`, and the id of a request.

use std::borrow::Cow;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

use hyper::header::{CONNECTION, CONTENT_LENGTH, HOST, HeaderMap, HeaderName, HeaderValue, TRANSFER_ENCODING, UPGRADE};
use hyper::{Response, Version};
use ipnet::IpNet;

use crate::credentials::CALLER_PREFIX;

pub(crate) static REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
pub(crate) static FORWARDED_PREFIX: HeaderName = HeaderName::from_static("x-forwarded-prefix");
static FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
static FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");
static FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");

const REQUEST_ID_BYTES_MAX: usize = 128;

/// The address or network of a proxy in front of the gateway, whose `X-Forwarded-*` headers are believed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TrustedProxy(IpNet);

/// The other end of a connection.
pub(crate) struct Peer {
    address: IpAddr,
    text: HeaderValue,
    is_trusted: bool,
    is_tls: bool,
}

impl FromStr for TrustedProxy {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let network = text.parse::<IpNet>().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
        network.map(Self).map_err(|_| format!("{text:?} is not an address or a network, such as \"10.0.0.0/8\""))
    }
}

impl fmt::Display for TrustedProxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Peer {
    pub(crate) fn new(address: IpAddr, is_tls: bool, proxies: &[TrustedProxy]) -> Self {
        let address = address.to_canonical();
        let text = HeaderValue::try_from(address.to_string()).expect("an address is printable");
        Self { address, text, is_trusted: is_among(address, proxies), is_tls }
    }

    /// The nearest sender of a request that is not a trusted proxy.
    pub(crate) fn client(&self, request: &HeaderMap, proxies: &[TrustedProxy]) -> IpAddr {
        let lines = request.get_all(&FORWARDED_FOR).into_iter().rev().map_while(|line| line.to_str().ok());
        let mut earlier = lines.flat_map(|line| line.rsplit(',')).map_while(address_of_hop);
        let client = self.is_trusted.then(|| earlier.find(|hop| !is_among(*hop, proxies)));
        client.flatten().unwrap_or(self.address)
    }

    /// Whether a request came with TLS, from this machine, or from a trusted proxy that has got it with TLS.
    pub(crate) fn is_confidential(&self, request: &HeaderMap) -> bool {
        // A proxy adds its value after any that its client has sent.
        let is_secure = |scheme: &str| scheme.eq_ignore_ascii_case("https") || scheme.eq_ignore_ascii_case("wss");
        self.is_tls
            || self.address.is_loopback()
            || (self.is_trusted && options(request, &FORWARDED_PROTO).last().is_some_and(is_secure))
    }

    /// Removes what a client must not claim, and says where the request came from.
    pub(crate) fn forward(&self, request: &mut HeaderMap) {
        remove_where(request, |name| is_forged(name, self.is_trusted));
        let mut hops: Vec<&[u8]> = request.get_all(&FORWARDED_FOR).iter().map(HeaderValue::as_bytes).collect();
        let chain = if hops.is_empty() {
            self.text.clone()
        } else {
            hops.push(self.text.as_bytes());
            HeaderValue::from_bytes(&hops.join(b", ".as_slice())).expect("each part is a valid value")
        };
        request.insert(&FORWARDED_FOR, chain);
        request.entry(&FORWARDED_PROTO).or_insert(HeaderValue::from_static(if self.is_tls { "https" } else { "http" }));
        if let Some(host) = request.get(HOST).cloned() {
            request.entry(&FORWARDED_HOST).or_insert(host);
        }
    }
}

/// Removes the headers that concern only one connection (RFC 9110, 7.6.1).
pub(crate) fn remove_hop_by_hop(headers: &mut HeaderMap) {
    let is_name =
        |option: &&str| !["keep-alive", "close", "host"].iter().any(|other| option.eq_ignore_ascii_case(other));
    let named: Vec<String> = options(headers, &CONNECTION).filter(is_name).map(str::to_ascii_lowercase).collect();
    for name in named {
        headers.remove(name);
    }
    remove_where(headers, |name| {
        matches!(
            name,
            "connection"
                | "keep-alive"
                | "proxy-authenticate"
                | "proxy-authorization"
                | "proxy-connection"
                | "te"
                | "transfer-encoding"
                | "upgrade"
        )
    });
}

/// Makes the response of an instance independent of the connection on which it came.
pub(crate) fn prepare_response<B>(response: &mut Response<B>) {
    // An instance that speaks HTTP/1.0 must not end the client's connection.
    *response.version_mut() = Version::HTTP_11;
    let headers = response.headers_mut();
    if headers.contains_key(TRANSFER_ENCODING) {
        headers.remove(CONTENT_LENGTH);
    }
    remove_hop_by_hop(headers);
}

/// Other upgrades are ignored: after one to HTTP/2, a client could send any path and any header past the gateway.
pub(crate) fn is_websocket(headers: &HeaderMap) -> bool {
    let has = |name: &HeaderName, option: &str| options(headers, name).any(|other| other.eq_ignore_ascii_case(option));
    has(&UPGRADE, "websocket") && has(&CONNECTION, "upgrade")
}

pub(crate) fn mark_websocket(headers: &mut HeaderMap) {
    headers.insert(CONNECTION, HeaderValue::from_static("Upgrade"));
    headers.insert(UPGRADE, HeaderValue::from_static("websocket"));
}

/// The client's id, if it is short and printable, or else a new one.
pub(crate) fn request_id(request: &HeaderMap) -> HeaderValue {
    let is_usable = |id: &&HeaderValue| {
        (1..=REQUEST_ID_BYTES_MAX).contains(&id.len()) && id.as_bytes().iter().all(u8::is_ascii_graphic)
    };
    let draw = || HeaderValue::try_from(format!("{:032x}", rand::random::<u128>())).expect("digits are printable");
    request.get(&REQUEST_ID).filter(is_usable).cloned().unwrap_or_else(draw)
}

/// The name in a `Host` header, as routes have it: in lower case, and without a port or a final dot.
pub(crate) fn host_name(host: &str) -> Cow<'_, str> {
    let without_port = host.rsplit_once(':').filter(|(_, port)| port.bytes().all(|byte| byte.is_ascii_digit()));
    let name = without_port.map_or(host, |(name, _)| name);
    let name = name.trim_suffix('.');
    if name.bytes().any(|byte| byte.is_ascii_uppercase()) { name.to_ascii_lowercase().into() } else { name.into() }
}

/// The items of a header that is a list.
pub(crate) fn options<'a>(headers: &'a HeaderMap, name: &HeaderName) -> impl Iterator<Item = &'a str> + use<'a> {
    headers
        .get_all(name)
        .into_iter()
        .filter_map(|line| line.to_str().ok())
        .flat_map(|line| line.split(','))
        .map(str::trim)
}

fn remove_where(headers: &mut HeaderMap, is_removed: impl Fn(&str) -> bool) {
    let names: Vec<HeaderName> = headers.keys().filter(|name| is_removed(name.as_str())).cloned().collect();
    for name in names {
        headers.remove(name);
    }
}

/// CGI and WSGI servers give `a_b` and `a-b` the same name, PHP also `a.b`, and some servers every other sign. So all spellings
/// are removed.
fn is_forged(name: &str, is_trusted: bool) -> bool {
    let is_other_sign = |sign: char| sign != '-' && !sign.is_ascii_alphanumeric();
    if name.contains(is_other_sign) {
        return is_forged(&name.replace(is_other_sign, "-"), false);
    }
    let is_of_proxy = name.starts_with("x-forwarded-") || name == "forwarded" || name == "x-real-ip";
    // CGI would turn `Proxy` into the variable HTTP_PROXY.
    name.starts_with(CALLER_PREFIX) || name == "proxy" || (is_of_proxy && !is_trusted)
}

/// Some proxies, such as Azure's Application Gateway, add the client's port.
fn address_of_hop(hop: &str) -> Option<IpAddr> {
    let hop = hop.trim();
    let address = hop.parse::<IpAddr>().or_else(|_| hop.parse::<SocketAddr>().map(|with_port| with_port.ip()));
    address.ok().map(|address| address.to_canonical())
}

fn is_among(address: IpAddr, proxies: &[TrustedProxy]) -> bool {
    proxies.iter().any(|proxy| proxy.0.contains(&address))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(lines: &[(&'static str, &str)]) -> HeaderMap {
        lines.iter().map(|(name, value)| (HeaderName::from_static(name), value.parse().unwrap())).collect()
    }

    #[test]
    fn plain_http_is_confidential_only_from_this_machine_or_after_tls_at_a_trusted_proxy() {
        let proxies: [TrustedProxy; 1] = ["10.0.0.0/8".parse().unwrap()];
        for (from, is_tls, scheme, expected) in [
            ("192.0.2.1", true, "http", true),
            ("192.0.2.1", false, "https", false),
            ("::ffff:127.0.0.1", false, "http", true),
            ("10.0.0.1", false, "https", true),
            ("10.0.0.1", false, "https, http", false),
        ] {
            let mut request = HeaderMap::new();
            request.insert(&FORWARDED_PROTO, HeaderValue::from_static(scheme));
            let peer = Peer::new(from.parse().unwrap(), is_tls, &proxies);
            assert_eq!(peer.is_confidential(&request), expected, "{from} {scheme}");
        }
    }

    #[test]
    fn only_a_trusted_proxy_says_where_a_request_came_from() {
        let proxies = ["10.0.0.0/8".parse().unwrap(), "::1".parse().unwrap()];
        let sent = headers(&[
            ("x-forwarded-for", "192.0.2.1, 192.0.2.2, 10.0.0.2"),
            ("x-forwarded-proto", "https"),
            ("x_forwarded_host", "forged"),
            ("quorla-caller", "forged"),
            ("quorla_caller_team", "forged"),
            ("quorla.caller", "forged"),
            ("quorla~caller_role", "forged"),
            ("x.forwarded.for", "forged"),
        ]);
        for (from, client, chain, protocol) in [
            ("::ffff:10.0.0.1", "192.0.2.2", "192.0.2.1, 192.0.2.2, 10.0.0.2, 10.0.0.1", "https"),
            ("192.0.2.9", "192.0.2.9", "192.0.2.9", "http"),
        ] {
            let peer = Peer::new(from.parse().unwrap(), false, &proxies);
            let mut request = sent.clone();
            assert_eq!(peer.client(&request, &proxies).to_string(), client);
            peer.forward(&mut request);
            assert_eq!(request, headers(&[("x-forwarded-for", chain), ("x-forwarded-proto", protocol)]));
        }
    }

    #[test]
    fn a_proxy_may_name_an_address_with_a_port() {
        let proxies = ["10.0.0.0/8".parse().unwrap()];
        let peer = Peer::new("10.0.0.1".parse().unwrap(), false, &proxies);
        for (chain, client) in [
            ("192.0.2.1:50000", "192.0.2.1"),
            ("[2001:db8::1]:50000, 10.0.0.2:443", "2001:db8::1"),
            ("2001:db8::1:80", "2001:db8::1:80"),
            ("192.0.2.1, ::ffff:10.0.0.2", "192.0.2.1"),
            ("192.0.2.1, unknown", "10.0.0.1"),
        ] {
            let request = headers(&[("x-forwarded-for", chain)]);
            assert_eq!(peer.client(&request, &proxies).to_string(), client, "{chain}");
        }
    }

    #[test]
    fn headers_of_one_connection_are_removed_but_never_the_host() {
        let mut request =
            headers(&[("connection", "X-Own, Host,, a b"), ("x-own", "1"), ("te", "gzip"), ("host", "a"), ("b", "2")]);
        remove_hop_by_hop(&mut request);
        assert_eq!(request, headers(&[("host", "a"), ("b", "2")]));
    }

    #[test]
    fn a_host_has_one_spelling() {
        for (host, name) in [("A.com.:80", "a.com"), ("a.com", "a.com"), ("[::1]:80", "[::1]"), ("[::1]", "[::1]")] {
            assert_eq!(host_name(host), name);
        }
    }
}
