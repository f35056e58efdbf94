//! What goes wrong, or has no effect, is said: by runs, dry runs, the list of stuck jobs, events and metrics.

use std::sync::{Arc, Mutex};

use quorla_client::limits::SUBMIT_MANY_JOBS_MAX;
use quorla_client::worker::{Failure, Job, Worker};
use quorla_client::{JobId, JobRequest, TokenLimits, TokenOptions, TokenRole, TokenTerms};
use quorla_tests::command::{Printed, Shell};
use quorla_tests::eventually::eventually_holds;
use quorla_tests::http;
use quorla_tests::size::sized;
use quorla_tests::trial::{Trial, settings, with};
use serde_json::json;

pub(super) async fn applies(shell: &Shell, code: i32, toml: &str, flags: &[&str]) -> Printed {
    let file = tempfile::NamedTempFile::with_suffix(".toml").unwrap();
    std::fs::write(file.path(), toml).unwrap();
    shell.exits(code, &[&["apply", file.path().to_str().unwrap()], flags].concat()).await
}

/// Runs a command line whose words have no spaces.
pub(super) async fn exits(shell: &Shell, code: i32, line: &str) -> Printed {
    shell.exits(code, &line.split(' ').collect::<Vec<_>>()).await
}

async fn token(trial: &Trial, role: TokenRole, limits: TokenLimits) -> String {
    let terms = TokenTerms { name: None, role, life_ms: None, replaces: false };
    let options = TokenOptions { limits, ..TokenOptions::default() };
    trial.client.create_token_with(terms, options).await.unwrap().0.to_string()
}

async fn user(trial: &Trial, role: TokenRole, limits: TokenLimits) -> Shell {
    let shell = Shell::of_nobody();
    shell.exits(0, &["login", &token(trial, role, limits).await, "--profile", "trial"]).await;
    shell
}

async fn user_of_one_queue(trial: &Trial) -> Shell {
    let limits = TokenLimits { queues: vec!["own".into()], live_jobs_max: Some(5), ..TokenLimits::default() };
    user(trial, TokenRole::Client, limits).await
}

#[tokio::test]
async fn a_condition_fails_the_run_if_it_can_not_read_the_result() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    for (script, code, said) in [
        ("echo starting; echo {}", 10, "could not start: the result of check is not JSON"),
        ("seq 30000", 10, "could not start: the result of check is cut"),
        (r#"echo {\"version\": 1.10}"#, 0, "step act\tsucceeded"),
    ] {
        let steps = format!(
            "name = 'gate'\nsteps = [{{ name = 'check', command = ['sh', '-c', '{script}'] }},\n\
             {{ name = 'act', command = ['true'], if = {{ step = 'check', field = 'version', equals = 1.10 }} }}]"
        );
        applies(&shell, 0, &steps, &[]).await;
        exits(&shell, code, "definition run gate --wait").await;
        exits(&shell, 0, "job info gate").await.has(&[said]);
    }
    trial.stop().await;
}

#[tokio::test]
async fn skipped_and_failed_runs_and_restarting_jobs_are_stuck_and_measured() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    exits(&shell, 0, "job submit --name crasher --restart always --backoff 1ms --backoff-max 1ms -- false").await;
    let tick = "name = 'tick'\non.every = '1s'\nkey = 'one'\nrestart = 'always'\ncommand = ['sleep', '600']";
    let applied = applies(&shell, 0, tick, &[]).await;
    applies(&shell, 0, "name = 'gate'\ncommand = ['false']", &[]).await;
    exits(&shell, 10, "definition run gate --wait").await;

    let address = trial.cluster.nodes()[0].ready().unwrap().http.clone();
    eventually_holds("the metrics show all three", async || {
        let metrics = http::get(&address, "/metrics").await.unwrap().body;
        let value = |series: &str| metrics.lines().find_map(|line| line.strip_prefix(series)).unwrap_or(" 0") != " 0";
        let of_definitions =
            [r#"quorla_definition_failed{definition="gate"}"#, r#"quorla_definition_skipped_runs{definition="tick"}"#];
        of_definitions.into_iter().chain(["quorla_jobs_restarting", "quorla_runs_skipped_total"]).all(value)
    })
    .await;
    let stuck = exits(&shell, 0, "job list --stuck").await;
    stuck.has(&["skipped, because an earlier run had not started", "it keeps restarting", "exit code 1", "gate"]);
    exits(&shell, 0, "job history crasher").await.has(&["job_restarting"]);
    applied.has(&["no later one starts"]);
    trial.stop().await;
}

#[tokio::test]
async fn a_missing_day_is_named_and_repeated_on_the_corrected_script_which_keeps_its_overlay() {
    let trial = Trial::start(settings(1)).await;
    let shell = Shell::of(&trial);
    let yearly = |script: &str| {
        format!("name = 'yearly'\non.schedule = '0 0 25 12 *'\nenv.DB = 'test'\ncommand = ['sh', '-c', '{script}']")
    };
    let overlay = tempfile::NamedTempFile::with_suffix(".toml").unwrap();
    std::fs::write(overlay.path(), "env.DB = 'live'").unwrap();
    let with_overlay = ["--overlay", overlay.path().to_str().unwrap()];
    applies(&shell, 0, &yearly("echo no rows >&2; test $QUORLA_DUE_DATE != 2020-12-25"), &with_overlay).await;
    let failed = exits(&shell, 0, "definition run yearly --due 2020-12-25 -o id").await.ids()[0];
    trial.ended(failed).await;
    exits(&shell, 0, "definition run yearly --due 2021-12-25 --wait").await;

    let corrected = yearly("echo $QUORLA_DUE_DATE $DB");
    applies(&shell, 2, &corrected, &[]).await.has(&["would lose its values", "--drop-overlays"]);
    applies(&shell, 0, &corrected, &with_overlay).await;
    let repeat = format!("job retry {} --latest", failed.short());
    exits(&shell, 0, "job list --stuck").await.has(&["2020-12-25", &repeat]);
    exits(&shell, 0, &format!("job explain {failed}")).await.has(&["2020-12-25", "error\tno rows", &repeat]);
    exits(&shell, 0, &format!("{repeat} --wait")).await;
    exits(&shell, 0, "job logs last").await.has(&["2020-12-25 live"]);
    assert_eq!(trial.client.stuck().await.unwrap().groups, []);
    applies(&shell, 0, &corrected, &["--drop-overlays"]).await.has(&["updated"]);
    trial.stop().await;
}

#[tokio::test]
async fn a_failed_run_is_still_shown_after_retention_has_removed_it() {
    let trial = Trial::start(with(settings(1), "QUORLA__RETENTION__JOBS", "100")).await;
    let shell = Shell::of(&trial);
    applies(&shell, 0, "name = 'monthly'\ncommand = ['false']", &[]).await;
    let run = trial.client.start_run("monthly", None, None).await.unwrap().job_id;
    trial.ended(run).await;
    let expired = JobRequest {
        timeouts: serde_json::from_str(r#"{"queue_ms": 1}"#).unwrap(),
        ..JobRequest::call("f", &0).unwrap()
    };
    trial.client.submit_many(vec![expired; 110]).await;
    eventually_holds("the run is removed", async || trial.client.info(run).await.is_err()).await;
    exits(&shell, 0, "definition list").await.has(&[&format!("{} failed", run.short())]);
    exits(&shell, 0, "definition history monthly").await.has(&["failed", "its job has expired"]);
    exits(&shell, 0, "job list --stuck").await.has(&["quorla definition run monthly"]);
    trial.stop().await;
}

#[tokio::test]
async fn dry_runs_are_refused_like_real_requests() {
    let trial = Trial::start(settings(1)).await;
    let admin = Shell::of(&trial);
    let limited = user_of_one_queue(&trial).await;
    let viewer = user(&trial, TokenRole::Viewer, TokenLimits::default()).await;
    let other = "name = 'other'\non.event = 'news'\ncommand = ['true']";
    applies(&admin, 0, other, &[]).await;
    let ended = trial.client.run(JobRequest::new(["true"])).await.unwrap().id;
    let live = exits(&admin, 0, "job submit --delay 1h -- true").await.ids()[0];
    for shell in [&viewer, &limited] {
        applies(shell, 4, other, &["--dry-run"]).await.has(&["denied"]);
        let lines = format!(
            "job cancel {live}|job pause {live}|job retry {ended}|queue pause default|queue set default --running 1|\
             definition remove other|secret remove db|node drain n1|cluster voters 3|cluster rotate-ca|\
             file put Cargo.toml --name config|file remove config|file rollback config|function remove resize"
        );
        for line in lines.split('|') {
            exits(shell, 4, &format!("{line} --dry-run")).await.has(&["denied"]);
        }
    }
    for line in [format!("job cancel {ended}"), format!("job retry {live}")] {
        let real = admin.run(&line.split(' ').collect::<Vec<_>>()).output().await.unwrap().status.code().unwrap();
        exits(&admin, real, &format!("{line} --dry-run")).await.has(&["code: job_has_"]);
    }
    trial.stop().await;
}

#[tokio::test]
async fn a_token_with_one_queue_need_not_name_it() {
    let trial = Trial::start(settings(1)).await;
    let limited = user_of_one_queue(&trial).await;
    let job = exits(&limited, 0, "job submit -- true").await.ids()[0];
    assert_eq!(trial.ended(job).await.queue, "own");
    applies(&limited, 0, "name = 'wide'\ntasks = '0-9'\ncommand = ['true']", &[]).await.has(&["no run can start"]);
    trial.stop().await;
}

#[tokio::test]
async fn a_limited_token_publishes_an_event_whoever_reads_it() {
    let trial = Trial::start(settings(1)).await;
    let limited = user_of_one_queue(&trial).await;
    let limits = TokenLimits { queues: vec!["other".into()], ..TokenLimits::default() };
    let other = user(&trial, TokenRole::Client, limits).await;
    applies(&other, 0, "name = 'other'\nqueue = 'other'\non.event = 'news'\ncommand = ['true']", &[]).await;
    applies(&limited, 0, "name = 'mine'\nqueue = 'own'\non.event = 'news'\ncommand = ['true']", &[]).await;
    let published = exits(&limited, 1, "event publish news").await;
    published.has(&["other does not get this event", "add --partial"]);
    exits(&limited, 0, "event publish news --partial").await;
    assert_eq!(trial.ended(published.ids()[0]).await.name, "mine");
    trial.stop().await;
}

#[tokio::test]
async fn many_calls_with_one_key_run_in_the_order_of_their_list() {
    // More than one batch, also in the short run.
    let calls = u32::try_from(SUBMIT_MANY_JOBS_MAX).unwrap() * sized(1, 2) + 10;
    let trial = Trial::start(settings(1)).await;
    let call = |number: u32| JobRequest::call("note", &number).unwrap().key("one");
    let line = |number: u32| json!({"function": {"name": "note"}, "stdin": number.to_string(), "key": "one"});
    let lines: String = (0..calls).map(|number| line(number).to_string() + "\n").collect();
    let token = token(&trial, TokenRole::Client, TokenLimits::default()).await;
    let headers = format!("authorization: Bearer {token}\r\ncontent-type: application/x-ndjson\r\n");
    let address = trial.cluster.nodes()[0].ready().unwrap().http.clone();
    let answer = http::post(&address, "/v1/jobs", &headers, lines.as_bytes()).await.unwrap();
    assert!(answer.status == 200 && !answer.body.contains("error"), "{}", answer.body);
    let last: JobId = trial.client.submit_many((calls..2 * calls).map(call)).await.pop().unwrap().unwrap().job_id;

    let seen = Arc::new(Mutex::new(Vec::new()));
    let noted = Arc::clone(&seen);
    let worker = Worker::new(trial.cluster.options()).handle("note", move |job: Job<u32>| {
        noted.lock().unwrap().push(job.input);
        async { Ok::<_, Failure>(()) }
    });
    worker.run(async { drop(trial.client.wait(last, None).await.unwrap()) }).await.unwrap();
    assert_eq!(*seen.lock().unwrap(), (0..2 * calls).collect::<Vec<_>>());
    trial.stop().await;
}
