//! The columns "image" and "sandbox" of the manual's table of what a job can reach by default (R205).

use std::net::{Ipv4Addr, TcpListener};

use quorla_cli::local::write_image;
use quorla_client::limits::SANDBOX_PROCESSES_DEFAULT;
use quorla_client::{FilesNameChange, ImageName};

use super::{Site, sh};

/// Prints a line for each row of the table that it reaches. Its arguments are the node's directory and a port.
const LOOK: &str = r#"#!/bin/bash
# First, because the script may begin again after a step.
quorla step secret --secret OWN=not-given -- /bin/sh -c true >/dev/null 2>&1 && echo "other secrets"
test -e "$1" && echo "the node's files"
grep -qs 'NEIGHBOUR=[1]' /proc/[0-9]*/environ && echo "other jobs"
grep -qsa 'NEIGHBOU[R]' /proc/[0-9]*/cmdline && echo "their command lines"
test -e /etc/shadow -o -e /home -o -e /run && echo "other files of the machine"
test -w /sys/fs/cgroup/cgroup.procs -o -w /sys/fs/cgroup/memory/cgroup.procs && echo "a writable cgroup"
(exec 3<>"/dev/tcp/127.0.0.1/$2") 2>/dev/null && echo "the node's network"
for path in /tmp /var/tmp /dev/shm; do test -e $path/left && echo "files in $path"; done
for path in /tmp /var/tmp /dev/shm; do echo > $path/left; done 2>/dev/null
cache=${XDG_CACHE_HOME:-$HOME/.cache}
test -e "$cache/left" && echo "a shared cache"
mkdir -p "$cache" && echo > "$cache/left"
quorla job list >/dev/null 2>&1 && echo "the whole API"
grep -q 'Seccomp:.2' /proc/self/status || echo "all system calls"
true
"#;

pub(super) async fn an_image_and_a_sandbox_reach_what_the_manual_says(site: &Site) {
    let client = &site.trial.client;
    let directory = tempfile::tempdir().unwrap();
    write_image(directory.path(), &["/bin/sh", "/bin/bash", "/bin/grep", "/bin/mkdir"], &[]).unwrap();
    let change = FilesNameChange::Set(client.upload(directory.path()).await.unwrap().digest);
    client.change_files_name(&"look:1".parse::<ImageName>().unwrap().files_name(), change, None).await.unwrap();
    let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let neighbour =
        client.submit(sh("echo up; sleep 1000; echo $NEIGHBOUR").env("NEIGHBOUR", "1")).await.unwrap().job_id;
    site.until_printed(neighbour, "up").await;
    site.exits(0, "printf hunter2hunter2 | quorla secret set not-given").await;
    site.write("look", LOOK);
    let look = format!("--files look -- ./look {} {}", site.node_directory(), server.local_addr().unwrap().port());
    let limit = format!("by default {SANDBOX_PROCESSES_DEFAULT}");
    // Each job would find what an earlier one has left.
    for (flags, reached, is_limited) in [
        ("--image look:1", "other secrets\nthe node's network", false),
        ("--image look:1", "other secrets\nthe node's network\na shared cache", false),
        ("--sandbox --network host", "the node's network", true),
        ("--sandbox", "", true),
        ("--sandbox --image look:1", "", true),
    ] {
        let job = site.prints(&format!("quorla job submit {flags} {look}")).await;
        site.exits(0, &format!("quorla job wait {job}")).await;
        assert_eq!(site.prints(&format!("quorla job logs {job}")).await, reached, "{flags}");
        assert_eq!(site.prints(&format!("quorla job info {job}")).await.contains(&limit), is_limited, "{flags}");
    }
    client.cancel(neighbour).await.unwrap();
}
