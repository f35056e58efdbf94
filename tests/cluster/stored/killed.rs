//! Nodes of releases that were killed. The state has no write-ahead log, so today's program applies their log again.
//!
//! `client/python/tests/record.py` has recorded them, and `client/python/tests/test_released.py` finishes their programs.

use quorla_consensus::stores::open_group;
use quorla_consensus::{DataDirectory, GroupId, Storage};
use quorla_tests::held_clock::HeldClock;
use quorla_tests::machines::Machines;
use quorla_tests::released::{Release, Shown, read_shown, shown_at_ms};

use super::{NODE, all_is_there, log_in_as_administrator};

const ENCRYPTED: &str = "encrypted.tar.gz";

/// A machine with the files of this archive, and what commands showed before the kill. `None` where the clock can't be held.
fn machine_with(release: &Release, archive: &str) -> Option<(Machines, Shown)> {
    let mut machines = Machines::empty();
    machines.add("n1", "");
    release.unpack(archive, machines.directory(0));
    let shown = read_shown(&machines.directory(0).join("shown.json"));
    machines.clock = Some(HeldClock::at(shown_at_ms(&shown) + 60_000)?);
    Some((machines, shown))
}

async fn check_node(machines: &mut Machines, shown: &Shown, more: &[&str]) {
    machines.start(0, &[NODE, more].concat()).await;
    log_in_as_administrator(machines).await;
    all_is_there(machines, shown).await;
    machines.run(&["job", "run", "--", "true"]).await.done();
    machines.stop_node(0).await;
}

#[tokio::test]
async fn the_state_of_a_killed_node_lacks_most_of_its_log() {
    for release in Release::all() {
        let place = tempfile::tempdir().unwrap();
        release.unpack("killed.tar.gz", place.path());
        let [killed, reopened] = ["data", "reopened"].map(|data| {
            let storage = Storage::open(DataDirectory::open(&place.path().join(data)).unwrap()).unwrap();
            *open_group(&storage, GroupId(0)).unwrap().1.applied().borrow()
        });
        assert!(killed < reopened / 2, "{}: {killed} of {reopened} entries are applied", release.version());
    }
}

#[tokio::test]
async fn a_killed_node_of_a_release_shows_what_it_showed_before() {
    for release in Release::all() {
        let Some((mut machines, shown)) = machine_with(&release, "killed.tar.gz") else { return };
        check_node(&mut machines, &shown, &[]).await;
    }
}

#[tokio::test]
async fn an_encrypted_node_of_a_release_and_its_backup_open_with_their_key() {
    let releases: Vec<Release> = Release::all().into_iter().filter(|one| one.file(ENCRYPTED).exists()).collect();
    assert!(!releases.is_empty());
    for release in releases {
        let Some((mut machines, shown)) = machine_with(&release, ENCRYPTED) else { return };
        let [key, backup] = ["key", "backup"].map(|name| machines.directory(0).join(name).display().to_string());
        let config = machines.config(0);
        let refused = machines.run(&["node", "start", "--config", &config]).await;
        assert!(refused.code != Some(0) && refused.stderr.contains("encryption.key"), "{refused:?}");
        let with_key = format!("--set=encryption.key={key}");
        check_node(&mut machines, &shown, &[&with_key]).await;

        std::fs::remove_dir_all(machines.directory(0).join("data")).unwrap();
        machines.run(&["backup", "restore", &backup, "--key", &key, "--config", &config, &with_key]).await.done();
        check_node(&mut machines, &shown, &[&with_key]).await;
    }
}
