//! A revoked client is shut out at every node, whatever it has open, and stays out over restarts.

use quorla_cli::local::Settings;
use quorla_client::{Client, JobRequest};
use quorla_node::endpoint::Refusal;
use quorla_tests::command::Shell;
use quorla_tests::eventually::eventually;
use quorla_tests::gate::Gate;
use quorla_tests::trial::{Trial, settings};

use super::{client_credentials, is_refused, says_revoked};

const GUEST: &str = "guest";

#[tokio::test]
async fn a_revoked_client_is_shut_out_everywhere_and_others_go_on() {
    // One of them holds no ledger.
    let four = Settings { more_clients: vec![GUEST.to_owned()], voters: Some(3), ..settings(4) };
    let mut trial = Trial::start(four).await;
    let key = client_credentials(&trial, GUEST).own.key.to_string();
    let guests = connect_everywhere(&trial).await;
    let gate = Gate::closed();
    let job = guests[0].submit(gate.job()).await.unwrap().job_id;
    let waiting = tokio::spawn({
        let guest = guests[1].clone();
        async move { guest.wait(job, None).await }
    });

    let revoked = trial.client.revoke_key(&key, Some("left the company".to_owned())).await.unwrap();
    assert_eq!((&revoked.key, revoked.reason.as_deref()), (&key, Some("left the company")));
    let lost = waiting.await.unwrap().unwrap_err();
    assert!(says_revoked(&lost), "who waits is told: {lost:?}");
    for guest in &guests {
        let refused = eventually("its connection is gone", async || guest.status().await.err()).await;
        assert!(says_revoked(&refused), "{refused:?}");
    }
    refused_everywhere(&trial).await;
    assert_eq!(trial.client.authority().await.unwrap().revoked, std::slice::from_ref(&revoked));
    assert_eq!(trial.client.revoke_key(&key, None).await.unwrap(), revoked, "again, the same");

    gate.open();
    trial.all_have_one_result(&[job]).await;
    for position in 0..4 {
        trial.node(position).stop().await.unwrap();
        trial.cluster.restart(position).await.unwrap();
    }
    trial.cluster.wait_formed().await.unwrap();
    refused_everywhere(&trial).await;
    trial.client.run(JobRequest::new(["true"])).await.unwrap();
    trial.replicas_agree().await;
    trial.stop().await;
}

#[tokio::test]
async fn who_may_not_be_revoked_is_told_by_name() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let node = trial.view_of(0).await.key;
    let own = client_credentials(&trial, "dev-client").own.key.to_string();
    for (key, said) in [
        (node.as_str(), "it is the key of the node n1"),
        (own.as_str(), "a client can't revoke its own key"),
        ("abc", "is not a key id"),
    ] {
        let output = shell.run(&["cluster", "revoke", key]).output().await.unwrap();
        let words = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && words.contains(said), "{words}");
    }
    assert_eq!(trial.client.authority().await.unwrap().revoked, []);
    trial.stop().await;
}

/// One at each node.
async fn connect_everywhere(trial: &Trial) -> Vec<Client> {
    let mut guests = Vec::new();
    for address in trial.cluster.addresses() {
        guests.push(Client::connect(trial.cluster.options_for(GUEST).pinned_to(address)).await.unwrap());
    }
    guests
}

async fn refused_everywhere(trial: &Trial) {
    for position in 0..trial.cluster.nodes().len() {
        is_refused(trial, position, &client_credentials(trial, GUEST), Refusal::Revoked).await;
    }
}
