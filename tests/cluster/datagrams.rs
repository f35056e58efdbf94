//! Connections use large datagrams where the network carries them, and fall back to small ones when large ones are lost.

use quorla_client::{Client, JobRequest, JobState};
use quorla_tests::relay::{ETHERNET_BYTES_MAX, Relay};
use quorla_tests::trial::{Trial, settings};

/// Runs a job whose request and record each need several datagrams.
async fn run_large_job(client: &Client) {
    let argument = "x".repeat(30_000);
    let ended = client.run(JobRequest::new(["true", &argument])).await.unwrap();
    assert_eq!(ended.state, JobState::Succeeded);
}

#[tokio::test]
async fn large_datagrams_are_used_until_the_network_loses_them() {
    let trial = Trial::start(settings(1)).await;
    let options = trial.cluster.options();
    let relay = Relay::to(&options.addresses[0]).await;
    let client = Client::connect(options.pinned_to(relay.address())).await.unwrap();
    for _ in 0..20 {
        run_large_job(&client).await;
    }
    assert!(relay.largest().iter().all(|bytes| *bytes > 4 * ETHERNET_BYTES_MAX), "{:?}", relay.largest());

    let handshake_datagrams = relay.handshake_datagrams();
    relay.lose_large();
    run_large_job(&client).await;
    assert!(relay.lost() > 0);
    assert_eq!(relay.handshake_datagrams(), handshake_datagrams, "the client connected again");
    trial.stop().await;
}
