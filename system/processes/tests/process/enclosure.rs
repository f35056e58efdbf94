//! What a job without a sandbox can reach under the default settings (R200 to R204).
//!
//! Each test runs again in namespaces of its own, with a network that has only loopback, and a file that stands for a GPU.

use std::{fs, net::TcpListener, os::unix::fs::PermissionsExt as _, path::Path, process::Command};

use quorla_api::TeamId;
use quorla_processes::{
    agent::{Attempt, Caches, ProcessError, SpecRefusal},
    outcome::Exit,
    separation::SeparationSettings,
    spec::ProcessSpec,
    users::DefaultUser,
};

use super::{
    left_out::{Needs, leave_out},
    setting::{Scratch, Setting, eventually, in_directory, marker, setting_with, shell, shown, text},
};

const SHOP: TeamId = TeamId(1);
const LAB: TeamId = TeamId(2);
const INSIDE: &str = "QUORLA_TEST_IS_INSIDE";
const MACHINE: &str = r#"ip link set lo up; mount -t tmpfs -o mode=755 tmpfs "$0"; cp -a /dev/null /dev/urandom "$0"
    ln -s /proc/self/fd/0 "$0/stdin"; mkdir -m 1777 "$0/shm"; echo gpu > "$0/nvidia0"; chmod 666 "$0/nvidia0"
    mount --bind "$0" /dev; umount "$0"; exec "$@""#;

/// Whether this is the run in the namespaces. If not, makes that run, without these capabilities.
fn is_inside(test: &str, without: &str) -> bool {
    if std::env::var_os(INSIDE).is_some() {
        return true;
    }
    let works = Command::new("unshare").args(["--mount", "--net", "ip", "link"]).output();
    if !works.is_ok_and(|output| output.status.success()) {
        leave_out(Needs::Namespaces, "to give a node a machine of its own");
        return false;
    }
    let devices = Scratch::new();
    let mut command = Command::new("unshare");
    command.args(["--mount", "--net", "sh", "-ec", MACHINE]).arg(devices.path());
    command.args(["setpriv", "--bounding-set", without]).arg(std::env::current_exe().unwrap());
    let output = command.args(["--exact", &format!("process::enclosure::{test}")]).env(INSIDE, "1").output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(printed.contains(" 1 passed"), "{printed}{}", String::from_utf8_lossy(&output.stderr));
    false
}

async fn node() -> Setting {
    setting_with(|settings| {
        settings.default_user = DefaultUser::default();
        settings.separation =
            Some(SeparationSettings { team_uids_from: 2_000_000_000, hidden: Vec::new(), may_be_partial: false });
    })
    .await
}

fn of(team: TeamId, script: &str) -> ProcessSpec {
    ProcessSpec { team, ..shell(script) }
}

async fn printed(node: &Setting, spec: ProcessSpec) -> String {
    let outcome = node.run(spec).await;
    assert_eq!(outcome.exit, Exit::Exited(0), "{}", text(&outcome.stderr));
    text(&outcome.stdout)
}

/// Those of these commands that succeed in a job.
async fn possible(node: &Setting, team: TeamId, commands: &[String]) -> String {
    let each = commands.iter().map(|command| format!("if ({command}) > /dev/null 2>&1; then echo '{command}'; fi\n"));
    printed(node, of(team, &each.collect::<String>())).await
}

/// Starts a job that has a secret in its environment, its directory and its temporary directory. Returns it with its directory.
async fn neighbour(node: &Setting) -> (Attempt, String) {
    let mut spec = shell("echo $SECRET > ${TMPDIR:-/tmp}/note; echo $SECRET > file; exec sleep 1000");
    let directory = node.scratch.join(&format!("fresh/attempt-{}", spec.identity.fence));
    spec.program.env.insert("SECRET".into(), "hidden".into());
    let attempt = node.agent.run(spec).unwrap();
    eventually("it runs", || directory.join("file").exists() && attempt.killer().pid().is_some()).await;
    (attempt, shown(&directory))
}

async fn check_node_and_neighbour_are_out_of_reach(node: &Setting) {
    let (attempt, directory) = neighbour(node).await;
    let pid = attempt.killer().pid().unwrap();
    let key = node.scratch.join("key");
    fs::write(&key, "key").unwrap();
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
    let mut commands = vec![
        format!("cat {}", key.display()),
        format!("cat /proc/{}/environ", std::process::id()),
        format!("kill -0 {}", node.agent.warden_pid()),
        "find /sys/fs/cgroup -maxdepth 4 -name cgroup.procs -writable | grep .".to_owned(),
        format!("ls {directory}"),
        format!("cat {directory}/file"),
        format!("touch {directory}/new"),
        format!("cat {directory}.layer/tmp/note"),
        "grep gpu /dev/nvidia0".to_owned(),
    ];
    commands.extend(["environ", "maps", "cwd/file", "root/etc/passwd"].map(|file| format!("cat /proc/{pid}/{file}")));
    commands.push(format!("exec < /proc/{pid}/mem"));
    assert_eq!(possible(node, TeamId::DEFAULT, &commands).await, "");

    let name = Path::new(&directory).file_name().unwrap();
    for way in [Path::new(&directory), &Path::new("/proc/self/cwd").join(name)] {
        let spec = in_directory(way, shell("cat file"));
        assert_eq!(text(&node.run(spec).await.stdout), "");
    }
    let saving = in_directory(Path::new(&directory), shell("true"));
    let workspace = node.agent.workspace(saving.identity.fence, TeamId::DEFAULT, &saving.program).unwrap();
    assert!(workspace.read_as_its_user(drop).is_err(), "the node would save its files");

    // A health check shares the temporary directory of its instance.
    let check = ProcessSpec { directory_of: Some(attempt.fence()), ..shell("cat file ${TMPDIR:-/tmp}/note") };
    assert_eq!(printed(node, check).await, "hidden\nhidden\n");
    drop(attempt);
    eventually("its temporary files are gone", || !Path::new(&format!("{directory}.layer")).exists()).await;
}

async fn check_ordinary_work(node: &Setting) {
    let user = node.agent.abilities().check(TeamId::DEFAULT, &shell("").program.options).unwrap().user;
    let cache = Caches::open(&node.scratch.join("fresh/cache")).unwrap().of(user, None).unwrap();
    let script = format!(
        r#"set -e; id -u; cat /dev/nvidia0 /dev/stdin; mkdir a; echo own > "$PWD/a/file"; ln a/file .; cat "$(mktemp)" file
        cat /proc/self/environ /etc/passwd > /dev/null; cd {}; echo warm >> log; cat log"#,
        cache.path().display()
    );
    for log in ["warm\n", "warm\nwarm\n"] {
        let spec = ProcessSpec { cache: Some(cache.path().to_owned()), has_gpus: true, ..shell(&script) };
        let input = node.agent.workspace(spec.identity.fence, TeamId::DEFAULT, &spec.program).unwrap().input_file();
        let spec = ProcessSpec { stdin_file: Some(std::sync::Arc::new(input.unwrap().into())), ..spec };
        assert_eq!(printed(node, spec).await, format!("65534\ngpu\nown\n{log}"));
    }
    let named = node.scratch.join("named");
    fs::create_dir(&named).unwrap();
    fs::set_permissions(&named, fs::Permissions::from_mode(0o777)).unwrap();
    let spec = in_directory(&named, shell("touch made"));
    let workspace = node.agent.workspace(spec.identity.fence, TeamId::DEFAULT, &spec.program).unwrap();
    printed(node, spec).await;
    assert!(workspace.read_as_its_user(|_| fs::read(named.join("made")).is_ok()).unwrap());
}

async fn check_temporary_files_are_private(node: &Setting) {
    let files = ["/tmp", "/var/tmp", "/dev/shm"].map(|directory| format!("{directory}/{}", marker()));
    printed(node, of(SHOP, &format!("touch {0} && chmod 644 {0}", files.join(" ")))).await;
    for team in [SHOP, LAB, TeamId::DEFAULT] {
        assert_eq!(possible(node, team, &files.each_ref().map(|file| format!("cat {file}"))).await, "");
    }
    assert!(!files.iter().any(|file| Path::new(file).exists()));
    printed(node, of(SHOP, "ipcmk --shmem 4096")).await;
    assert_eq!(printed(node, of(LAB, "wc -l < /proc/sysvipc/shm")).await, "1\n");
}

async fn check_ports_are_closed(node: &Setting) {
    let servers = [(); 3].map(|()| TcpListener::bind("0.0.0.0:0").unwrap());
    let [of_shop, of_default, database] = servers.each_ref().map(|server| server.local_addr().unwrap().port());
    let separation = node.agent.abilities().separation();
    let closed = [(of_shop, SHOP), (of_default, TeamId::DEFAULT)].map(|(port, team)| separation.close_port(port, team));
    let closed = closed.map(Result::unwrap);
    let connect = |port| format!("bash -c \": <> /dev/tcp/127.0.0.1/{port}\"");
    let all = [of_shop, of_default, database].map(connect);
    let lines = |ports: &[u16]| ports.iter().map(|port| connect(*port) + "\n").collect::<String>();
    assert_eq!(possible(node, SHOP, &all).await, lines(&[of_shop, database]));
    assert_eq!(possible(node, LAB, &all).await, lines(&[database]));
    assert_eq!(possible(node, TeamId::DEFAULT, &all).await, lines(&[of_default, database]));
    std::net::TcpStream::connect(("127.0.0.1", of_shop)).expect("the gateway connects");

    let other_machine = format!(
        "ip link add near type veth peer name far netns $PPID; ip address add 10.77.0.2/24 dev near; ip link set near up
        nsenter --net --target $PPID sh -c 'ip address add 10.77.0.1/24 dev far; ip link set far up'
        for port in {of_shop} {database}; do if (: <> /dev/tcp/10.77.0.1/$port); then echo $port; fi; done"
    );
    let reached = Command::new("unshare").args(["--net", "bash", "-ec", &other_machine]).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&reached.stdout), format!("{database}\n"), "{reached:?}");
    drop(closed);
    assert_eq!(possible(node, LAB, &all).await, lines(&[of_shop, of_default, database]));
}

#[tokio::test]
async fn a_job_of_a_root_node_reaches_only_what_is_its_own() {
    if !is_inside("a_job_of_a_root_node_reaches_only_what_is_its_own", "-mknod") {
        return;
    }
    let node = node().await;
    assert_eq!(node.agent.abilities().separation().what_teams_share(), None);
    check_node_and_neighbour_are_out_of_reach(&node).await;
    check_ordinary_work(&node).await;
    check_temporary_files_are_private(&node).await;
    check_ports_are_closed(&node).await;
}

#[tokio::test]
async fn a_node_in_a_container_keeps_jobs_apart_and_serves_one_team() {
    if !is_inside("a_node_in_a_container_keeps_jobs_apart_and_serves_one_team", "-sys_admin,-net_admin,-sys_ptrace") {
        return;
    }
    let node = node().await;
    check_node_and_neighbour_are_out_of_reach(&node).await;
    check_ordinary_work(&node).await;
    assert!(matches!(node.agent.run(of(SHOP, "true")), Err(ProcessError::Refused(SpecRefusal::TeamsWouldShare(_)))));
}

#[tokio::test]
async fn a_node_that_can_neither_change_users_nor_make_sandboxes_runs_nothing() {
    if !is_inside("a_node_that_can_neither_change_users_nor_make_sandboxes_runs_nothing", "-setuid") {
        return;
    }
    let node = node().await;
    assert!(node.agent.abilities().separation().why_no_jobs().is_some());
    assert!(matches!(node.agent.run(shell("true")), Err(ProcessError::Refused(SpecRefusal::SandboxIsUnavailable(_)))));
}
