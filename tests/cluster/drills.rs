//! The drills that users run, on a cluster of tests: a leader that comes back after it was given up does no harm.

use quorla_cli::local::{Control, ControlledNode};
use quorla_client::Profile;
use quorla_tests::command::Shell;
use quorla_tests::size::sized;
use quorla_tests::trial::{Trial, settings, with_short_leases};
use serde_json::Value;

#[tokio::test]
async fn a_leader_that_is_frozen_or_cut_off_past_its_lease_costs_nothing() {
    let trial = Trial::start(with_short_leases(settings(3))).await;
    let nodes = trial.cluster.nodes().iter();
    let nodes = nodes.map(|node| ControlledNode { name: node.name.clone(), data_dir: node.data_dir.clone() });
    let control = trial.cluster.directory().join("control.toml");
    Control { pid: std::process::id(), nodes: nodes.collect() }.write(&control).unwrap();
    let shell = Shell::with(&Profile { control: Some(control), ..trial.cluster.profile() });
    // Both drills make the leader unreachable until its lease has expired.
    let harms: &[&str] = sized(&["partition"], &["pause", "partition"]);
    for &harm in harms {
        let output = shell.run(&["drill", harm, "--files", "1000", "-o", "json"]).output().await.unwrap();
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(0), "{harm}: {said}{}", String::from_utf8_lossy(&output.stdout));
        let verdict: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!((&verdict["holds"], &verdict["harm"]), (&Value::Bool(true), &Value::from(harm)), "{verdict}");
    }
    let probes = shell.run(&["job", "list", "--name", "drill-probe", "-o", "id"]).output().await.unwrap();
    assert_eq!(String::from_utf8_lossy(&probes.stdout).lines().count(), harms.len(), "one of each drill");
    trial.stop().await;
}
