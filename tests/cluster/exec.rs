//! Commands inside running jobs without a sandbox (R127), through another node than theirs.

use quorla_cli::local::Settings;
use quorla_client::limits::EXECS_PER_ATTEMPT_MAX;
use quorla_client::{
    AuditQuery, Client, Error, Exec, ExecCommand, ExecEnd, JobId, JobRequest, Options, Profile, Token, WindowSize,
};
use quorla_tests::children;
use quorla_tests::command::Shell;
use quorla_tests::eventually::eventually_holds;
use quorla_tests::trial::{Trial, settings, with_short_leases};
use tokio::io::AsyncWriteExt as _;

const FAILED: i32 = 125;

fn sh(script: &str) -> ExecCommand {
    ExecCommand::new(["sh", "-c", script])
}

/// One node with the ledger, and the position of one without.
async fn start() -> (Trial, usize) {
    let trial = Trial::start(with_short_leases(Settings { voters: Some(1), ..settings(2) })).await;
    let worker = trial.workers().await[0];
    let label = [("far".to_owned(), "yes".to_owned())].into();
    trial.client.label_node(&trial.cluster.nodes()[worker].name, label, [].into(), None).await.unwrap();
    (trial, worker)
}

async fn sleeper(client: &Client, job: JobRequest) -> JobId {
    let constraints = vec!["far=yes".parse().unwrap()];
    let job = JobRequest { command: vec!["sleep".into(), "1000".into()], constraints, ..job };
    client.submit(job).await.unwrap().job_id
}

/// Reads until the command has printed this.
async fn until_printed(exec: &mut Exec, text: &str) {
    let mut printed = String::new();
    while !printed.contains(text) {
        let output = exec.next().await.unwrap();
        printed += &String::from_utf8_lossy(output.stdout.as_bytes());
        assert!(output.end.is_none() || printed.contains(text), "{text:?} is not in {printed:?}: {output:?}");
    }
}

async fn end_of(exec: &mut Exec) -> Result<ExecEnd, Error> {
    loop {
        if let Some(end) = exec.next().await?.end {
            return Ok(end);
        }
    }
}

/// A command that runs until it is killed, with a child in a session of its own.
async fn stubborn(client: &Client, job: JobId) -> Exec {
    let command = sh("trap '' TERM HUP; setsid sleep 1000 & echo up; sleep 1000");
    let mut exec = client.open_exec(job, command, |_| {}).await.unwrap();
    until_printed(&mut exec, "up").await;
    exec
}

#[tokio::test]
async fn a_command_has_the_surroundings_of_its_job_and_passes_its_streams() {
    let (trial, worker) = start().await;
    let shell = Shell::of_node(&trial, worker);
    let mut set = shell.run(&["secret", "set", "db"]).stdin(std::process::Stdio::piped()).spawn().unwrap();
    set.stdin.take().unwrap().write_all(b"hunter2hunter2").await.unwrap();
    assert!(set.wait().await.unwrap().success());
    let job = sleeper(&trial.client, JobRequest::new([""]).env("A", "1").env("B", "1").secret("DB", "db")).await;
    let id = job.to_string();

    let script = "mkdir sub; echo $A$B $QUORLA_JOB_ID ${#DB}; printf hunter2; sleep 0.1; echo hunter2; echo $DB >/dev/stderr; exit 7";
    let printed = shell.exits(7, &["job", "exec", &id, "-e", "B=2", "--", "sh", "-c", script]).await;
    assert_eq!((printed.stdout, printed.stderr.as_str()), (format!("12 {id} 14\n***\n"), "***\n"));
    shell.exits(0, &["job", "exec", &id, "-C", "sub", "--", "pwd"]).await.has(&["/sub\n"]);
    shell.exits(126, &["job", "exec", &id, "-C", "none", "--", "pwd"]).await.has(&["working directory"]);
    shell.exits(127, &["job", "exec", &id, "--", "nowhere", "hunter2hunter2"]).await.has(&["not found"]);
    let row = trial.client.audit(AuditQuery::default()).await.unwrap().rows.remove(0);
    assert_eq!((row.action.as_str(), row.target.as_str()), ("job.exec", id.as_str()));
    assert_eq!(row.detail, "sleep, attempt 1: nowhere '***'");

    let bytes: Vec<u8> = (0..=250).cycle().take(1 << 20).collect();
    assert!(trial.client.exec(job, ExecCommand::new(["cat"]), &bytes).await.unwrap().stdout == bytes);
    assert_eq!(trial.client.exec(job, ExecCommand::new(["head", "-c2"]), &bytes).await.unwrap().stdout, [0, 1]);
    let groups =
        async |process: &str| trial.client.exec(job, sh(&format!("cat /proc/{process}/cgroup")), b"").await.unwrap();
    assert_eq!(groups("self").await, groups(&children::of_job(job)[0].to_string()).await);
    let slow = ExecCommand { timeout_ms: Some(50), ..sh("sleep 1000; true") };
    assert_eq!(trial.client.exec(job, slow, b"").await.unwrap().end.exit_code, 124);
    eventually_holds("its child has ended too", async || children::of_job(job).len() == 1).await;

    let tty = ExecCommand { tty: Some(WindowSize::default()), ..ExecCommand::new(["sh", "-i"]) };
    let mut exec = trial.client.open_exec(job, tty, |_| {}).await.unwrap();
    exec.resize(WindowSize { columns: 91, rows: 17 });
    for (keys, shown) in
        [("stty size; echo $DB; sleep 1000\n", "17 91\r\n***\r\n"), ("\x03", "^C"), ("echo $TERM\n", "xterm")]
    {
        exec.push(keys.as_bytes());
        until_printed(&mut exec, shown).await;
    }
    exec.end_input();
    assert_eq!(end_of(&mut exec).await.unwrap(), ExecEnd { exit_code: 0, reason: None });
    trial.client.cancel(job).await.unwrap();
    trial.stop().await;
}

/// The warden also owns the processes of `job exec` (R17).
#[tokio::test]
async fn what_a_command_leaves_running_ends_with_the_attempt_or_the_lease() {
    let (mut trial, worker) = start().await;
    let client = trial.client.clone();
    let job = sleeper(&client, JobRequest::new([""])).await;
    let server = client.exec(job, sh("sleep 1000 >/dev/null 2>&1 & echo $!"), b"").await.unwrap().stdout;
    let is_alive = sh(&format!("sleep 0.1; grep -q sleep /proc/{}/cmdline", String::from_utf8(server).unwrap().trim()));
    assert_eq!(client.exec(job, is_alive, b"").await.unwrap().end.exit_code, 0);
    let mut running = stubborn(&client, job).await;
    for _ in 1..EXECS_PER_ATTEMPT_MAX {
        client.open_exec(job, sh("touch never"), |_| {}).await.unwrap();
    }
    assert_eq!(client.exec(job, sh("true"), b"").await.unwrap_err().code(), "limit_exceeded");
    client.cancel(job).await.unwrap();
    trial.ended(job).await;
    assert_eq!(children::of_job(job), [0; 0]);
    assert_eq!(end_of(&mut running).await.unwrap().reason.unwrap(), "it has ended with the attempt of its job");
    assert_eq!(client.exec(job, sh("true"), b"").await.unwrap_err().code(), "job_has_ended");

    let job = sleeper(&client, JobRequest::new([""])).await;
    let mut running = stubborn(&client, job).await;
    trial.node(worker).freeze().unwrap();
    eventually_holds("the warden has killed it all", async || children::of_job(job).is_empty()).await;
    assert_eq!(end_of(&mut running).await.unwrap_err().code(), "attempt_is_over");
    trial.node(worker).thaw().unwrap();
    client.cancel(job).await.unwrap();
    trial.stop().await;
}

#[tokio::test]
async fn only_the_author_of_a_job_and_administrators_may_enter_it() {
    let trial = Trial::start(settings(1)).await;
    let admin = Shell::of(&trial);
    let user = async |flags: &str| {
        let arguments: Vec<&str> = ["token", "create"].into_iter().chain(flags.split(' ')).collect();
        let token: Token = admin.exits(0, &arguments).await.stdout.trim().parse().unwrap();
        Profile::of_token(token)
    };
    let ann = Shell::with(&user("--name ann --role client --person ann").await);
    let anns_laptop = Shell::with(&user("--name laptop --role client --person ann").await);
    let bobs_profile = user("--name bob --role operator").await;
    let bob = Shell::with(&bobs_profile);
    let viewer = Shell::with(&user("--name vera --role viewer --person ann").await);
    let enters = async |shell: &Shell, code, job: &str| shell.exits(code, &["job", "exec", job, "--", "true"]).await;

    let job = ann.exits(0, &["job", "submit", "-o", "id", "--", "sleep", "1000"]).await.ids()[0].to_string();
    for shell in [&ann, &anns_laptop, &admin] {
        enters(shell, 0, &job).await;
    }
    enters(&bob, FAILED, &job).await.has(&["only ann", "denied"]);
    enters(&viewer, FAILED, &job).await.has(&["denied"]);
    ann.exits(FAILED, &["job", "run", "--", "quorla", "job", "exec", &job, "--", "true"]).await.has(&["its own steps"]);
    let cached = ann.exits(0, &["job", "submit", "-o", "id", "--cache", "1h", "--", "sleep", "1000"]).await.ids()[0];
    enters(&ann, FAILED, &cached.to_string()).await.has(&["goes into the cache"]);

    let directory = tempfile::tempdir().unwrap();
    for (name, more) in [("task", ""), ("web", "instances = 1")] {
        let file = directory.path().join(format!("{name}.toml"));
        std::fs::write(&file, format!("name = '{name}'\ncommand = ['sleep', '1000']\n{more}")).unwrap();
        ann.exits(0, &["apply", file.to_str().unwrap(), "--wait"]).await;
    }
    let bobs_client = Client::connect(Options::from(&bobs_profile)).await.unwrap();
    let run = bobs_client.start_run("task", None, None).await.unwrap().job_id.to_string();
    for job in [run.as_str(), "web/1"] {
        enters(&ann, 0, job).await;
        enters(&bob, FAILED, job).await.has(&["only ann"]);
    }
    enters(&admin, FAILED, "web").await.has(&["one of its instances"]);
    trial.stop().await;
}
