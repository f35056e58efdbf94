//! Commands that enter a sandbox (R127), and the filter and default limits of sandboxes (R128).

use quorla_client::limits::SANDBOX_PROCESSES_DEFAULT;
use quorla_client::{ExecCommand, JobRequest, Network};
use quorla_tests::children;
use quorla_tests::left_out::{Needs, leave_out};

use super::{Site, sh};

/// All that confines a process, as a text.
const CONFINEMENT: &str =
    "cd /proc/$1; id; ls -l ns | cut -d'>' -f2; cat cgroup limits; grep -E 'Cap|Seccomp|NoNew' status";

pub(super) async fn a_command_is_confined_like_the_program(site: &Site) {
    let client = &site.trial.client;
    let mut job = sh("echo $$ > /tmp/program; echo up; exec sleep 1000").seccomp(true);
    job.limits.open_files = Some(99);
    let job = client.submit(job).await.unwrap().job_id;
    site.until_printed(job, "up").await;
    let of = |process: &str| {
        format!("quorla job exec {job} -- sh -c \"set {process}; \"'{}'", CONFINEMENT.replace('\'', "\""))
    };
    let own = site.prints(&of("self")).await;
    assert_eq!(own, site.prints(&of("\\$(cat /tmp/program)")).await);
    assert!(own.contains("Seccomp:\t2") && own.contains("quorla"), "{own}");
    let descriptors =
        format!("echo in | quorla job exec {job} -- sh -c 'cat /dev/stdin; pwd; ls /proc/self/fd' | xargs");
    assert_eq!(site.prints(&descriptors).await, "in /work 0 1 2 3", "the last one is that of ls");
    site.exits(127, &format!("quorla job exec {job} -- nowhere")).await.has(&["not found in its sandbox"]);
    site.exits(3, &format!("quorla job exec {job} -t -- sh -c 'test -t 0 && : </dev/tty && exit 3'")).await;
    let slow = ExecCommand { timeout_ms: Some(50), ..ExecCommand::new(["sh", "-c", "sleep 1000; true"]) };
    assert_eq!(client.exec(job, slow, b"").await.unwrap().end.exit_code, 124);
    let last = ExecCommand::new(["sh", "-c", "kill $(cat /tmp/program); sleep 1000"]);
    assert_eq!(client.exec(job, last, b"").await.unwrap().end.exit_code, 137);
    site.trial.ended(job).await;
    assert_eq!(children::of_job(job), [0; 0]);
}

pub(super) async fn the_filter_is_an_option_that_steps_keep(site: &Site) {
    // It asks for a personality that makes all readable memory executable.
    for (flags, code) in [
        ("--sandbox", 1),
        ("--network none", 1),
        ("--workspace w", 0),
        ("--seccomp", 1),
        ("--network a.example", 1),
        ("--sandbox --workspace w --seccomp=false", 0),
    ] {
        site.exits(code, &format!("quorla job run {flags} -- setarch -X true")).await;
    }
    let step = "quorla job run --seccomp -- quorla step it --seccomp=false -- grep Seccomp: /proc/self/status";
    assert_eq!(site.prints(step).await, "Seccomp:\t2");
}

pub(super) async fn the_default_limits_can_be_raised(site: &Site) {
    let labels = site.trial.view_of(0).await.labels;
    if !labels.contains_key("quorla.limits.processes") {
        let limit = site.prints("quorla job run --seccomp -- bash -c 'ulimit -u'").await;
        return assert!(limit.parse::<u32>().unwrap() <= SANDBOX_PROCESSES_DEFAULT, "{limit}");
    }
    if !labels.contains_key("quorla.limits.memory") {
        return leave_out(Needs::Cgroup, "the default limit on memory");
    }
    let limits = async |job: JobRequest| {
        let read =
            "cd /sys/fs/cgroup; cat memory.max pids.max memory/memory.limit_in_bytes pids/pids.max 2>/dev/null; true";
        let ended = site.trial.client.run(JobRequest { command: sh(read).command, ..job }).await.unwrap();
        let printed = site.prints(&format!("quorla job logs {}", ended.id)).await;
        <[u64; 2]>::try_from(printed.lines().map(|line| line.parse().unwrap()).collect::<Vec<u64>>()).unwrap()
    };
    let mut job = sh("").sandbox();
    let [memory, processes] = limits(job.clone()).await;
    // The sandbox has three processes of its own.
    assert!(memory <= 4 << 30 && processes == u64::from(SANDBOX_PROCESSES_DEFAULT) + 3, "{memory} {processes}");
    // Without the ports of its node, it has two.
    assert_eq!(limits(sh("").network(Network::None)).await, [memory, processes - 1]);
    job.resources.memory_bytes = memory + (1 << 20);
    assert_eq!(limits(job.clone()).await[0], memory + (1 << 20));
    job.limits.memory_bytes = Some(5 << 30);
    job.limits.processes = Some(5_000);
    assert_eq!(limits(job).await, [5 << 30, 5_003]);
}
