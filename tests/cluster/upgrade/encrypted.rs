//! A released cluster is upgraded, encrypted, rotated and backed up under load, and then restored on empty disks (R130).

use quorla_client::JobRequest;
use quorla_tests::command::Shell;
use quorla_tests::load::Load;
use quorla_tests::released::Release;
use quorla_tests::size::sized;
use quorla_tests::trial::{Trial, settings};

use super::Build;
use super::work::Work;
use crate::cluster::encryption::{COMPLETE, Keys, node_dirs, until_doctor_says, ways, with_key};

#[tokio::test]
async fn a_released_cluster_is_upgraded_encrypted_rotated_and_restored() {
    let Some(released) = Release::newest().program() else { return };
    let mut settings = settings(3);
    settings.binary = Some(released.clone());
    let mut trial = Trial::start(settings).await;
    let shell = Shell::of(&trial);
    let keys = Keys::new();
    let with_keys = |digits| Build { environment: with_key(&keys.file(digits)), ..Build::own() };
    ways::plant(&trial).await;
    assert_markers(&trial, "plain", ways::WAYS.len() - 1).await;
    let work = Work::start(&trial, &released);

    assert_eq!(with_keys("a").roll(&mut trial, async || work.goes_on().await).await, 3);
    shell.exits(0, &["cluster", "upgrade", "finish"]).await;
    until_doctor_says(&trial, COMPLETE).await;
    assert_markers(&trial, "encrypted", 0).await;
    ways::plant_workspace(&trial, 0).await;

    let first = trial.client.status().await.unwrap().encryption_key;
    for position in 0..3 {
        assert_eq!(trial.client.status().await.unwrap().encryption_key, first, "a node lacks the new key");
        with_keys("ba").restart(&mut trial, position).await;
        work.goes_on().await;
    }
    until_doctor_says(&trial, COMPLETE).await;
    assert_ne!(trial.client.status().await.unwrap().encryption_key, first);

    work.comes_to(sized(0, 10_000)).await;
    let place = tempfile::tempdir().unwrap();
    let target = place.path().display().to_string();
    let backup_key = keys.file("f");
    shell.exits(0, &["backup", "create", &target, "--key", &backup_key]).await;
    let jobs = work.stop().await;
    trial.all_have_one_result(&jobs).await;
    trial.replicas_agree().await;
    println!("rotated: {} acknowledged jobs have one result each, and the replicas agree", jobs.len());

    for position in 0..3 {
        trial.node(position).kill().await.unwrap();
        std::fs::remove_dir_all(&trial.cluster.nodes()[position].data_dir).unwrap();
        trial.node(position).environment(with_key(&keys.file("b")));
    }
    let config = trial.cluster.nodes()[0].config.display().to_string();
    let key = format!("encryption.key={}", keys.file("b"));
    let restore = ["backup", "restore", &target, "--key", &backup_key, "--config", &config, "--set", &key];
    print!("{}", shell.exits(0, &restore).await.stdout);
    trial.cluster.restart(0).await.unwrap();
    let load = Load::start(&trial.client, 4, &JobRequest::new(["true"]));
    for position in 1..3 {
        trial.cluster.restart(position).await.unwrap();
    }
    trial.cluster.wait_formed().await.unwrap();
    for position in 0..3 {
        trial.wait_for_gossip(position).await;
    }
    ways::read_back(&trial).await;
    until_doctor_says(&trial, COMPLETE).await;
    load.so_many_more(10).await;
    trial.carried(load).await;
    trial.all_have_one_result(&jobs[..1]).await;
    trial.replicas_agree().await;
    assert_markers(&trial, "restored", 0).await;
    trial.stop().await;
}

async fn assert_markers(trial: &Trial, stage: &str, expected: usize) {
    let found = ways::found(&node_dirs(trial)).await;
    println!("{stage}: the disks have {} markers", found.len());
    assert_eq!(found.len(), expected, "{stage}: {found:?}");
}
