//! What a program finds in a sandbox without an image.

use std::net::TcpListener;

use quorla_client::{AttemptOutcome, JobRequest, Keyboard, Tty, Watched, Watcher, WindowSize};
use quorla_tests::eventually::eventually_holds;
use quorla_tests::left_out::{Needs, leave_out};

use super::{Site, sh};

/// Prints a line for each thing of the node that it finds. Its arguments are the node's directory and a port.
const SEARCH: &str = r#"#!/bin/bash
test -e "$1" && echo "the node's directory"
grep -qs 'NEIGHBOUR=[1]' /proc/[0-9]*/environ && echo "another job's process"
grep -qsa 'quorla.warde[n]' /proc/[0-9]*/cmdline && echo "the warden"
(exec 3<>"/dev/tcp/127.0.0.1/$2") 2>/dev/null && echo "a server on loopback"
test -n "$QUORLA_JOB_TOKEN" && echo "a token"
test -e /etc/shadow -o -e /home -o -e /run && echo "other files"
test -w /usr/bin && echo "a writable /usr"
grep -q 'CapEff:.*[1-9a-f]$' /proc/self/status && echo "capabilities"
true
"#;

/// A sandbox sees only its image or `/usr`, its directory and its own processes (R78).
pub(super) async fn nothing_of_the_node_is_found(site: &Site) {
    let client = &site.trial.client;
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let neighbour = client.submit(sh("echo up; sleep 1000").env("NEIGHBOUR", "1")).await.unwrap().job_id;
    site.until_printed(neighbour, "up").await;
    site.write("search", SEARCH);
    let search =
        format!("--files search -- ./search {} {}", site.node_directory(), server.local_addr().unwrap().port());
    let outside = site.exits(0, &format!("quorla job run {search}")).await;
    outside.has(&["node's directory", "another job's process", "the warden", "loopback", "a token", "other files"]);
    assert_eq!(site.prints(&format!("quorla job run --sandbox {search}")).await, "a token");
    let on_host = site.prints(&format!("quorla job run --sandbox --network host {search}")).await;
    assert_eq!(on_host, "a server on loopback\na token");
    assert_eq!(site.prints(&format!("quorla job run --network none {search}")).await, "");
    let outside_id = site.prints("quorla job run --sandbox -- sh -c 'touch /tmp/a; stat -c %u /usr /tmp/a'").await;
    assert!(outside_id.lines().all(|id| id != "0"), "root is not mapped: {outside_id}");
    site.exits(1, "quorla job run --sandbox -- test -e /tmp/a").await;
    site.exits(0, "quorla job run --network none -- sh -c 'getent hosts $(uname -n)'").await.has(&["127.0.0.1"]);
    client.cancel(neighbour).await.unwrap();
}

/// An exit code and a signal are reported as they are without a sandbox (R80).
pub(super) async fn ends_are_told_apart(site: &Site) {
    for job in [sh("exit 137"), sh("kill -9 $$"), sh("kill -TERM $$"), sh("exit 1"), JobRequest::new(["nowhere"])] {
        let mut ends = Vec::new();
        for job in [job.clone(), job.sandbox()] {
            let ended = site.trial.client.run(job).await.unwrap();
            ends.push((ended.attempts[0].outcome, ended.attempts[0].signal, ended.attempts[0].exit_code));
        }
        assert_eq!(ends[0], ends[1]);
    }
    site.exits(127, "quorla job run --sandbox -- nowhere").await.has(&["not found in its sandbox"]);
    site.exits(126, "quorla job run --sandbox -- /usr").await;
    site.exits(125, "quorla job run --sandbox -C /tmp -- true").await.has(&["sees no directory of the node"]);
}

/// The sandbox's first process passes signals on to the program (R80).
pub(super) async fn a_stopped_program_gets_its_signal_and_its_grace(site: &Site) {
    let client = &site.trial.client;
    let script = "trap 'sleep 0.2; echo tidied; exit 3' TERM; echo up; while :; do sleep 0.05; done";
    let polite = JobRequest { kill_grace_ms: 600_000, ..sh(script).sandbox() };
    let stubborn = JobRequest { kill_grace_ms: 50, ..sh("trap '' TERM; echo up; sleep 1000").sandbox() };
    for (job, printed, signal) in [(polite, "up\ntidied", None), (stubborn, "up", Some(9))] {
        let job = client.submit(job).await.unwrap().job_id;
        site.until_printed(job, "up").await;
        client.cancel(job).await.unwrap();
        let attempt = site.trial.ended(job).await.attempts.remove(0);
        assert_eq!((attempt.outcome, attempt.signal), (AttemptOutcome::Cancelled, signal));
        assert_eq!(site.prints(&format!("quorla job logs {job}")).await, printed);
    }
}

pub(super) async fn files_secrets_and_limits_work(site: &Site) {
    site.write("data.txt", "seven\n");
    let script = r#"printf hunter2hunter2 | quorla secret set db >/dev/null
        echo piped | quorla job run --sandbox --files data.txt --save out --masked --secret DB=db --open-file-limit 19 -- sh -c '
            cat data.txt /dev/stdin > out; echo "$DB ${#DB} $(ulimit -n) $(whoami)"'
        quorla file get last out --to -"#;
    assert_eq!(site.prints(script).await, "*** 14 19 quorla\nseven\npiped");
    let home_of_account = "quorla job run --sandbox --save . -- sh -ec 'touch ~quorla/key; ls ~; ls'";
    assert_eq!(site.prints(home_of_account).await, "key", "it is in HOME, and not in what is saved");
    let labels = site.trial.view_of(0).await.labels;
    if labels.contains_key("quorla.limits.memory") && labels.contains_key("quorla.limits.processes") {
        site.exits(0, "quorla job run --sandbox --process-limit 1 -- true").await;
        site.exits(2, "quorla job run --sandbox --process-limit 1 -- sh -c '/bin/true; /bin/true'").await;
        site.exits(137, "quorla job run --sandbox --memory-limit 64MiB -- tail /dev/zero").await.has(&["memory"]);
        let limit = "cd /sys/fs/cgroup; for f in memory.max memory/memory.limit_in_bytes; do cat $f && ! echo 1G > $f && exit; done";
        let seen = site.exits(0, &format!("quorla job run --sandbox --memory-limit 64MiB -- sh -c '{limit}'")).await;
        seen.has(&["67108864", "Read-only file system"]);
    } else {
        leave_out(Needs::Cgroup, "limits of memory and processes in a sandbox");
    }
}

pub(super) async fn a_shell_has_its_terminal(site: &Site) {
    let client = &site.trial.client;
    let job = client.submit(JobRequest::new(["sh", "-i"]).env("PS1", "ready:").tty(Tty::default()).sandbox());
    let job = job.await.unwrap().job_id;
    let mut watcher = client.attach(job);
    until_shown(&mut watcher, "ready:").await;
    let mut typist = watcher.typist();
    typist.send(Keyboard::Take, WindowSize::default()).await.unwrap();
    for (keys, shown) in [("(tty -s && echo b$((6 * 7)); exec sleep 1000)\n", "b42"), ("\x03", "ready:")] {
        typist.push(keys.as_bytes());
        typist.send(Keyboard::Use, WindowSize::default()).await.unwrap();
        until_shown(&mut watcher, shown).await;
    }
    typist.push(b"exit 5\n");
    // The session may end before the reply is sent.
    typist.send(Keyboard::Use, WindowSize::default()).await.ok();
    assert_eq!(site.trial.ended(job).await.attempts[0].exit_code, Some(5), "Ctrl-C has ended only the shell's child");
}

/// A sandboxed job can't submit jobs, and its steps inherit its sandbox (R79). One that asks for its own gets nothing (R207).
pub(super) async fn the_token_allows_only_steps_which_stay_inside(site: &Site) {
    let other = site.prints("quorla job submit -- true").await;
    site.write("look", "#!/bin/sh\necho \"$1 $QUORLA_SANDBOX ${#DB}\" | tee saved\n");
    let script = format!(
        r#"#!/bin/sh -e
quorla step first --save saved -- ./look inherited
cat saved
quorla step second --network none -- sh -c 'echo asked $QUORLA_SANDBOX ${{#DB}} $WHO $(ls look script 2>/dev/null)'
for asked in "job submit -- true" "job info {other}" "job list" "file put look --name planted" "event publish go"; do
    quorla $asked 2>&1 | grep -c 'a job in a sandbox can only'
done
"#
    );
    site.write("script", &script);
    let printed = site.prints("quorla job run --sandbox --secret DB=db --env WHO=ann --files . -- ./script").await;
    assert!(printed.ends_with("inherited 1 14\ninherited 1 14\nasked 1 0\n1\n1\n1\n1\n1"), "{printed}");
    site.exits(125, "quorla job run --network none -- quorla step a -- true").await.has(&["has no token"]);
    site.exits(0, "quorla job run --constraint quorla.sandbox=bubblewrap -- quorla job list").await;
}

async fn until_shown(watcher: &mut Watcher, text: &str) {
    eventually_holds(&format!("a line is {text}"), async || {
        let Watched::Screen(screen) = watcher.next().await.unwrap() else { return false };
        screen.text().lines().any(|line| line.trim() == text)
    })
    .await;
}
