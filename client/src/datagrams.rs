//! The size of UDP datagrams. Nodes use these settings too; they are not part of this library's interface.

use std::sync::Arc;

use quinn::congestion::CubicConfig;
use quinn::{EndpointConfig, MtuDiscoveryConfig, TransportConfig};

/// The largest UDP payload. quinn hands ten datagrams to the kernel at once, and together they must stay below 64 KiB.
const DATAGRAM_BYTES_MAX: u16 = 6_500;
/// How much a new connection may send before it gets an acknowledgement. quinn's default has room for only one large
/// datagram, and a peer delays the acknowledgement of a single datagram by 25 ms.
const INITIAL_WINDOW_BYTES: u64 = 10 * DATAGRAM_BYTES_MAX as u64;

/// Lets an endpoint receive large datagrams.
pub fn receive_large(endpoint: &mut EndpointConfig) {
    endpoint.max_udp_payload_size(DATAGRAM_BYTES_MAX).expect("QUIC allows this size");
}

/// Lets a connection search for the largest datagram that its network carries (path MTU discovery), and gives it a
/// congestion window with room for several of them.
pub fn send_large(transport: &mut TransportConfig) {
    let mut discovery = MtuDiscoveryConfig::default();
    discovery.upper_bound(DATAGRAM_BYTES_MAX);
    let mut congestion = CubicConfig::default();
    congestion.initial_window(INITIAL_WINDOW_BYTES);
    transport.mtu_discovery_config(Some(discovery)).congestion_controller_factory(Arc::new(congestion));
}
