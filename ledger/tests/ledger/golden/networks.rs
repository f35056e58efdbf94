//! Lists of allowed hosts in jobs and teams, and the traffic of an attempt.

use quorla_api::{AllowedHost, HostRefusal, JobRequest, NetworkUse, RefusedHost, program::ProgramOptions};
use quorla_ledger::{
    outcome::AttemptEnd,
    team::{TeamRefusal, TeamSetting, TeamSettings},
};

use super::Golden;

#[test]
fn lists_of_hosts_keep_their_bytes() {
    let mut golden = Golden::read("networks_v4.hex", include_str!("networks_v4.hex"));
    let host: AllowedHost = "*.a.example:22".parse().unwrap();
    golden.check("Options", &ProgramOptions::of(&JobRequest::new(["true"]).hosts([host.clone()]).allow_function("f")));
    let network = Some(vec![host.clone()]);
    let settings = TeamSettings { network: network.clone(), ..TeamSettings::default() };
    golden.check("Team", &(settings, TeamSetting::Network(network), TeamRefusal::HostIsNotAllowed(host)));
    let refused = HostRefusal::ALL.map(|reason| RefusedHost { host: "h".into(), reason, address: None, count: 5 });
    let used = NetworkUse { connections: 1, sent_bytes: 2, received_bytes: 3, refusals: 4, refused: refused.to_vec() };
    golden.check("End", &AttemptEnd { network: Some(Box::new(used)), ..AttemptEnd::given_up() });
    golden.finish();
}

#[test]
fn isolations_and_the_network_public_keep_their_bytes() {
    use quorla_api::{Isolation, Network};

    let mut golden = Golden::read("networks_v5.hex", include_str!("networks_v5.hex"));
    golden.check("Isolation", &vec![Isolation::Trusted, Isolation::Untrusted, Isolation::UntrustedOnHost]);
    golden.check("Public", &Network::Public);
    golden.finish();
}
