//! Jobs in images. The images have a few programs of this machine, but not the libraries that `quorla` needs.

use std::fs;

use quorla_cli::local::write_image;
use quorla_client::{FilesNameChange, ImageName};
use quorla_tests::eventually::eventually_holds;
use quorla_tests::http;
use serde_json::{Value, json};

use super::Site;

const PROGRAMS: [&str; 10] = [
    "/bin/ln",
    "/bin/mkdir",
    "/bin/mv",
    "/bin/sh",
    "/bin/cat",
    "/bin/rm",
    "/bin/sleep",
    "/bin/ls",
    "/usr/bin/env",
    "/usr/bin/setsid",
];

/// Stores an image with these texts, and these changes of its settings.
async fn add(site: &Site, name: &str, texts: &[(&str, &str)], settings: Value) {
    let client = &site.trial.client;
    let directory = tempfile::tempdir().unwrap();
    write_image(directory.path(), &PROGRAMS, texts).unwrap();
    let path = directory.path().join("image.json");
    let mut config: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    config.as_object_mut().unwrap().extend(settings.as_object().unwrap().clone());
    fs::write(path, config.to_string()).unwrap();
    let change = FilesNameChange::Set(client.upload(directory.path()).await.unwrap().digest);
    client.change_files_name(&name.parse::<ImageName>().unwrap().files_name(), change, None).await.unwrap();
}

pub(super) async fn each_job_has_a_layer_of_its_own(site: &Site) {
    add(site, "tool:1", &[("/etc/version", "1\n"), ("/etc/old", "")], json!({})).await;
    site.write(
        "change",
        "#!/bin/sh -e\ncat /etc/version; echo 2 > /etc/version; rm /etc/old; echo > /new; ! ls /usr/lib/os-release\n",
    );
    let script = "quorla array submit --tasks 0-3 --image tool:1 --files change --wait -- ./change >/dev/null
        quorla job run --image tool:1 -- sh -c 'pwd; cat /etc/version /etc/old; test ! -e /new'";
    assert_eq!(site.prints(script).await, "/\n1");
    let metrics = http::get(&site.trial.cluster.nodes()[0].ready().unwrap().http, "/metrics").await.unwrap().body;
    assert!(metrics.contains("quorla_images_unpacked_total 1\n"), "{metrics}");
    let work = format!("{}/work", site.node_directory());
    let is_layer = |entry: fs::DirEntry| entry.path().extension().is_some_and(|end| end == "layer");
    eventually_holds("the layers are removed", async || !fs::read_dir(&work).unwrap().flatten().any(is_layer)).await;
}

pub(super) async fn the_settings_of_the_image_apply(site: &Site) {
    let main = "#!/bin/sh\necho \"$PWD $WHO $MODE $*\"; cat given 2>/dev/null; echo made > out; rm -f stale\n";
    let settings = json!({
        "env": ["WHO=image", "MODE=image", "PATH=/bin"], "entrypoint": ["./main"], "cmd": ["usual"], "workdir": "/app",
    });
    add(site, "app:1", &[("/app/main", main), ("/app/stale", "")], settings).await;
    site.write("given", "seven\n");
    let script = "quorla job run --image app:1
        quorla job run --image app:1 --env MODE=job --files given --save . -- other
        quorla file get last --to saved >/dev/null; ls saved
        quorla job run --image tool:1 -C /etc -- cat version
        quorla job run --image tool:1 -- sh -ec 'quorla step same -- cat /etc/version; quorla step app --image app:1'";
    let expected = "/app image image usual\n/app image job other\nseven\ngiven\nmain\nout\n1\n";
    let printed = site.prints(script).await;
    assert!(printed.starts_with(expected) && printed.ends_with("1\n/app image image usual"), "{printed}");
    let processor = format!("quorla.sandbox.images={}", std::env::consts::ARCH);
    let script = format!(
        "quorla job run --image tool:1 --constraint {processor} -- quorla step inner -- sh -c 'echo $QUORLA_JOB_ID'"
    );
    site.exits(0, &format!("quorla job info $({script})")).await.has(&[&processor]);
}

pub(super) async fn a_directory_is_saved_as_the_job_saw_it(site: &Site) {
    let texts = ["a", "b", "gone", "old/c", "deep/d"].map(|name| format!("/app/site/{name}"));
    let texts: Vec<(&str, &str)> = texts.iter().map(|path| (path.as_str(), "image\n")).collect();
    add(site, "site:1", &texts, json!({"workdir": "/app"})).await;
    let script = "quorla job run --image site:1 --save site -- sh -ec 'cd site; echo job > a; rm -r gone old; mkdir old
            echo job > old/e; mv deep moved; ln -s /app/site/b link'
        echo $(quorla file list last -o id); quorla file get last site >/dev/null; cat site/a site/link site/moved/d";
    assert_eq!(site.prints(script).await, "site/a site/b site/link site/moved/d site/old/e\njob\nimage\nimage");
}

pub(super) async fn the_home_is_that_of_the_user_of_the_image(site: &Site) {
    let passwd = "root:x:0:0::/:/bin/sh\napp:x:1000:1000::/srv/app:/bin/sh\n";
    let texts = [("/etc/passwd", passwd), ("/srv/app/.profile", "")];
    for (settings, home) in [
        (json!({"user": "app"}), "/srv/app"),
        (json!({"user": "1000:1000"}), "/srv/app"),
        (json!({"user": "app", "env": ["HOME=/tmp"]}), "/tmp"),
    ] {
        add(site, "user:1", &texts, settings).await;
        assert_eq!(site.prints("quorla job run --image user:1 -- sh -c 'echo $HOME'").await, home);
    }
}

pub(super) async fn a_name_is_resolved_once(site: &Site) {
    add(site, "moving", &[("/etc/version", "old\n")], json!({})).await;
    site.write("show.toml", "name = 'show'\nimage = 'moving'\ncommand = ['cat', '/etc/version']\n");
    let once = "quorla job submit --queue held --idempotency-key once --image moving -- cat /etc/version";
    let cached = "quorla job run --cache 1h --image moving -- cat /etc/version";
    site.exits(0, "quorla queue pause held; quorla apply show.toml").await;
    let job = site.prints(once).await;
    assert_eq!(site.prints(cached).await, "old");

    add(site, "moving", &[("/etc/version", "new\n")], json!({})).await;
    assert_eq!(site.prints(once).await, job);
    assert_eq!(site.prints(cached).await, "new");
    let run = "quorla job logs -f $(quorla definition run show -o id)";
    assert_eq!(
        site.prints(&format!("quorla queue resume held >/dev/null; quorla job logs -f {job}; {run}")).await,
        "old\nold"
    );
    site.exits(0, &format!("quorla job info {job}")).await.has(&["moving:latest@"]);
    for (flags, changed) in [("--dry-run", true), ("", true), ("--dry-run", false), ("", false)] {
        let applied = site.prints(&format!("quorla apply show.toml {flags} -o json")).await;
        assert!(applied.replace(' ', "").contains(&format!(r#""changed":{changed}"#)), "{applied}");
    }
    assert_eq!(site.prints(run).await, "new");
}

pub(super) async fn what_can_not_run_is_refused(site: &Site) {
    add(site, "foreign", &[], json!({"architecture": "s390x"})).await;
    add(site, "huge", &[], json!({"bytes": 1_u64 << 45})).await;
    for (code, flags, said) in [
        (125, "--image unknown -- true", "no image unknown:latest"),
        (126, "--image foreign -- true", "built for \"s390x\""),
        (126, "--image huge -- true", "limits.images"),
        (126, "--image tool:1", "needs a command"),
        (126, "--image $(quorla file put given) -- true", "not an image"),
    ] {
        site.exits(code, &format!("quorla job run {flags}")).await.has(&[said]);
    }
}

/// Workspaces also work in an image (R145), but the steps of a sandboxed job have none (R79).
pub(super) async fn a_workspace_begins_with_the_files_of_the_image_and_no_step_chooses_one(site: &Site) {
    add(site, "repo:1", &[("/repo/kept", ""), ("/repo/removed", "")], json!({"workdir": "/repo"})).await;
    let script = "quorla job run --image repo:1 --workspace w -- sh -ec 'rm removed; ln -s /bin/sh shell'
        quorla job run --image repo:1 --workspace w -- ./shell -ec 'echo > new; ls'
        quorla job run --sandbox --workspace w -- sh -ec 'pwd; rm new; ls'";
    assert_eq!(site.prints(script).await, "kept\nnew\nshell\n/work\nkept\nshell");
    let script = "! quorla job run --sandbox -- quorla step s --workspace w -- true";
    site.exits(0, script).await.has(&["can't choose a workspace"]);
}
