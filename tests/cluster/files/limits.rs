//! What bounds files: the disks (R73), the limits of tokens and of the cluster, and the size of the jobs' caches.

use std::path::Path;

use quorla_tests::disk::lines_with;
use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::small_disk::{leave_free, with_small_disk};
use quorla_tests::trial::{Trial, settings, with};

use super::{User, metric, mounted, until_missing};

#[tokio::test]
async fn a_full_disk_refuses_uploads_and_delays_a_handover_while_the_ledger_works() {
    let small_disks = |place: &Path| with_small_disk(place, "*", "files", 64);
    let Some((mut trial, user)) = mounted(settings(3), small_disks).await else { return };
    let leave = |positions: &[usize], mebibytes| {
        positions.iter().for_each(|position| leave_free(&trial.cluster.nodes()[*position], "files", mebibytes));
    };
    user.exits(0, "head -c 3000000 /dev/urandom > old; quorla file put old --name kept").await;
    until_missing(&trial, 0).await;

    // The level *low* begins at a tenth of the disk. This upload is only refused when some of it has arrived.
    leave(&[0, 1, 2], 10);
    let content: Vec<u8> = (1..=5).flat_map(|piece| vec![piece; 1 << 20]).collect();
    let first = trial.impatient(0).await;
    assert_eq!(first.upload_bytes("new", content.clone()).await.unwrap_err().code(), "disk_is_low");
    leave(&[0], 40);
    leave(&[1, 2], 0);
    assert_eq!(first.upload_bytes("new", content.clone()).await.unwrap_err().code(), "disk_is_low", "R65");
    leave(&[0], 0);
    user.exits(0, "quorla job run --files kept -- test -s old; quorla file get kept old --to - | cmp old").await;

    // R69: the only voter has a set for which its successors have no room.
    user.exits(0, "quorla cluster voters 1 --wait").await;
    let voter = trial.leader().await;
    let others = [(voter + 1) % 3, (voter + 2) % 3];
    leave(&[voter], 40);
    let new = trial.pinned(voter).await.upload_bytes("new", content.clone()).await.unwrap();
    let leaves = format!("quorla node leave {}", trial.cluster.nodes()[voter].name);
    let waits = || trial.cluster.nodes().iter().map(|node| lines_with(&node.log, "keeps its vote")).sum::<usize>();
    let before = waits();
    user.exits(0, &leaves).await;
    eventually_holds("the voter waits", async || waits() > before + 1).await;
    eventually_holds("the metric shows it", async || metric(&trial, others[0], "quorla_file_sets_missing").await == 1)
        .await;
    user.exits(0, "quorla doctor || true").await.has(&["lacks 1 of the file sets"]);
    leave(&others, 40);
    user.exits(0, &format!("{leaves} --wait")).await;
    trial.node(voter).kill().await.unwrap();
    assert!(trial.pinned(others[0]).await.read_file(&new).await.unwrap() == content);
    trial.stop().await;
}

#[tokio::test]
async fn tokens_the_cluster_and_the_caches_of_jobs_have_limits() {
    let mut settings = settings(1);
    for (key, value) in [
        ("RETENTION__FILES_BYTES", "1MiB"),
        ("RETENTION__UNUSED_FILES", "4s"),
        ("LIMITS__CACHE_DIRECTORIES", "1MiB"),
        ("DISK__CHECK_EVERY", "100ms"),
    ] {
        settings = with(settings, &format!("QUORLA__{key}"), value);
    }
    let trial = Trial::start(settings).await;
    let user = User::new(&trial, tempfile::tempdir().unwrap());
    let saves = "quorla job run --save out -- sh -c 'head -c 400000 /dev/urandom > out'";
    let jobs =
        user.exits(0, &format!("quorla job run -- true; {saves}; {saves}; quorla job list --oldest -o id")).await.ids();

    let limited = "export QUORLA_TOKEN=$(quorla token create --files-bytes-max 100KiB); unset QUORLA_PROFILE";
    let script = format!("{limited}; seq 9 > small; quorla file put small; seq 30000 > large; quorla file put large");
    user.exits(8, &script).await.has(&["quota_exceeded", "--files-bytes-max"]);
    user.exits(125, &format!("{limited}; quorla job run --save out -- sh -c 'seq 30000 > out'"))
        .await
        .has(&["this token has used"]);
    the_cache_directory_stays_until_it_is_too_large(&user).await;

    let refused = trial.client.upload_bytes("large", vec![1; (1 << 20) + 1]).await.unwrap_err();
    assert_eq!(refused.code(), "limit_exceeded", "{refused}");
    assert!(!trial.knows_nothing_of(jobs[1]).await, "no job expires for a set that can't fit");
    eventually("an old job makes room", async || trial.client.upload_bytes("new", vec![1; 400_000]).await.ok()).await;
    for (job, is_gone) in jobs.into_iter().zip([false, true, false]) {
        assert_eq!(trial.knows_nothing_of(job).await, is_gone, "only the oldest job with files expires");
    }
    trial.stop().await;
}

#[tokio::test]
async fn a_retention_that_fills_the_store_fails_no_save_and_then_refuses_its_own_jobs() {
    let trial = Trial::start(with(settings(1), "QUORLA__RETENTION__FILES_BYTES", "1MiB")).await;
    let user = User::new(&trial, tempfile::tempdir().unwrap());
    let saves = |queue: &str, bytes: u32| {
        format!("quorla job run --queue {queue} --save out -- sh -c 'head -c {bytes} /dev/urandom > out'")
    };
    user.exits(0, &format!("quorla queue set models --retention 180d; {0}; {0}", saves("models", 600_000))).await;
    eventually_holds("the share is noted as used up", async || {
        trial.client.teams().await.unwrap()[0].retention.iter().any(|share| share.is_used_up())
    })
    .await;
    user.exits(125, &saves("models", 1)).await.has(&["most for the queue models", "retention.files_bytes"]);
    user.exits(0, &saves("other", 100_000)).await;
    user.exits(1, "quorla doctor").await.has(&["the retentions of the team default keep", "more are refused"]);
    trial.stop().await;
}

#[tokio::test]
async fn a_backup_ends_its_hold_on_a_full_store() {
    let settings =
        with(with(settings(1), "QUORLA__RETENTION__FILES_BYTES", "1MiB"), "QUORLA__RETENTION__UNUSED_FILES", "2s");
    let trial = Trial::start(settings).await;
    let user = User::new(&trial, tempfile::tempdir().unwrap());
    let saves = "quorla job run --save out -- sh -c 'head -c 600000 /dev/urandom > out'";
    user.exits(0, saves).await;
    let younger = trial.client.upload_bytes("a", "unused").await.unwrap().digest;
    eventually_holds("the saved set is old", async || trial.client.file_set(younger.into()).await.is_err()).await;
    user.exits(0, &format!("quorla backup create ../backup; {saves}")).await;
    trial.stop().await;
}

#[tokio::test]
async fn a_full_quota_says_what_fills_it() {
    let trial = Trial::start(settings(1)).await;
    let user = User::new(&trial, tempfile::tempdir().unwrap());
    let put = "head -c 60000 /dev/urandom > a; quorla file put a --team red";
    let refused = user.exits(8, &format!("quorla team create red --files-bytes-max 100KiB; {put}; {put}")).await;
    refused.has(&["are recent uploads that no name or job uses, and expire within 60 min"]);
    assert!(!refused.stderr.contains("file remove"), "{}", refused.stderr);
    trial.stop().await;
}

async fn the_cache_directory_stays_until_it_is_too_large(user: &User) {
    let in_cache = async |script: &str| {
        user.prints(&format!("quorla job run -- sh -ec 'cd \"${{XDG_CACHE_HOME:?}}\"; {script}'")).await
    };
    let cache = in_cache("echo wheel > package; pwd").await;
    assert_eq!(in_cache("cat package; head -c 1500000 /dev/urandom > large").await, "wheel");
    eventually_holds("the cache is removed", async || !Path::new(&cache).exists()).await;
    assert_eq!(in_cache("touch new; ls").await, "new");
}
