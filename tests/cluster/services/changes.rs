//! What a service depends on: the services that it needs, and the sets and secrets whose change updates it.

use quorla_client::Client;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::trial::Trial;

use super::{User, settled, with_gateways};

fn idle(name: &str, more: &str) -> String {
    format!("name = '{name}'\ncommand = ['sleep', '600']\ninstances = 0\n{more}")
}

async fn has_version(client: &Client, version: u32) {
    eventually_holds("it has the version", async || client.definition("app", None).await.unwrap().version == version)
        .await;
    settled(client, "app", 1).await;
}

#[tokio::test]
async fn apply_and_remove_warn_of_what_a_definition_needs() {
    let trial = Trial::start(with_gateways(1)).await;
    let user = User::of(&trial);
    let both = [idle("documentation", "needs = ['scanner']"), idle("scanner", "")];
    assert!(!user.applies(0, &both, &["--dry-run"]).await.stderr.contains("warning"));
    user.applies(0, &both[..1], &[]).await.has(&["warning", "it needs scanner, but no such service is running"]);
    assert!(!user.applies(0, &both, &[]).await.stderr.contains("warning"));
    assert_eq!(trial.client.definition("documentation", None).await.unwrap().warnings, [""; 0]);
    let remove = ["definition", "remove", "scanner", "--dry-run"];
    for words in [&remove[..], &remove[..3]] {
        user.shell.exits(0, words).await.has(&["warning: scanner is needed by documentation"]);
    }
    user.shell
        .exits(0, &["definition", "info", "documentation"])
        .await
        .has(&["it needs scanner", "needs = [\"scanner\"]"]);
    trial.stop().await;
}

#[tokio::test]
async fn an_old_python_library_is_refused_and_the_upgrade_check_names_the_service_that_has_it() {
    let trial = Trial::start(with_gateways(1)).await;
    let address = trial.cluster.nodes()[0].ready().unwrap().http.clone();
    let ask = async |release: &str| {
        let agent = format!("user-agent: quorla-python/{release}\r\n");
        quorla_tests::http::fetch_with(&address, "/v1/jobs", &agent).await.unwrap()
    };
    assert!(ask("0.3.0").await.body.contains("the library 0.3.0 is older than 0.4.0"));
    assert_eq!(ask("0.4.0").await.status, 401, "it only lacks a token");

    let user = User::of(&trial);
    let project = user.directory.path().join("project");
    std::fs::create_dir_all(project.join("vendor/quorla")).unwrap();
    let app =
        "name = 'app'\ninstances = 1\ncommand = ['sleep', '600']\nfiles = ['./project']\nupdate = { watch = '0s' }";
    for (version, release, is_safe) in [(1, "0.3.0", false), (2, "0.4.0", true)] {
        std::fs::write(project.join("vendor/quorla/version.py"), format!("VERSION = \"{release}\"\n")).unwrap();
        user.applies(0, &[app.to_owned()], &[]).await;
        has_version(&trial.client, version).await;
        // The check is that of a newer program.
        let mut check = user.shell.run(&["cluster", "upgrade", "check"]);
        let checked = check.env("QUORLA_PLAYS_NEXT_VERSION", "1").output().await.unwrap();
        let names_it =
            String::from_utf8_lossy(&checked.stderr).contains("version 1 of the service app has the library 0.3.0");
        assert_eq!((checked.status.success(), names_it), (is_safe, !is_safe), "{checked:?}");
    }
    trial.stop().await;
}

#[tokio::test]
async fn a_changed_set_or_secret_updates_a_service_and_a_bad_one_is_rolled_back_once() {
    let trial = Trial::start(with_gateways(1)).await;
    let client = &trial.client;
    let user = User::of(&trial);
    let flags = tempfile::tempdir().unwrap();
    let put = async |text: &str| {
        std::fs::write(flags.path().join("flags"), text).unwrap();
        user.shell.exits(0, &["file", "put", flags.path().to_str().unwrap(), "--name", "flags"]).await;
    };
    let seen = user.directory.path().join("seen");
    put("one").await;
    client.set_secret("key", "first-key", None).await.unwrap();
    let app = format!(
        r#"name = "app"
command = ["sh", "-c", "! grep -q bad flags && echo $(cat flags) $KEY >> {} && touch up && exec sleep 600"]
files = "set:flags"
secrets = {{ KEY = "key" }}
instances = 1
health = {{ command = ["test", "-e", "up"], every = "200ms" }}
update = {{ on_change = true, watch = "0s" }}
backoff = "1ms""#,
        seen.display()
    );
    user.applies(0, &[app], &["--wait"]).await;
    put("two").await;
    has_version(client, 2).await;
    put("bad").await;
    has_version(client, 4).await;
    client.set_secret("key", "second-key", None).await.unwrap();
    let lines = || std::fs::read_to_string(&seen).unwrap();
    eventually_holds("an instance has the new secret", async || lines().contains("second-key")).await;
    has_version(client, 4).await;
    assert_eq!(lines(), "one first-key\ntwo first-key\ntwo second-key\n");
    trial.stop().await;
}
