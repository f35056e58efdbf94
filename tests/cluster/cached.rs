//! Cached results are never stale and hold up no job, and a waiting job keeps the job whose files it needs (R72, R101, R108).

use quorla_cli::local::Settings;
use quorla_client::{FunctionDescription, JobId, JobRequest, JobState, RequestId};
use quorla_tests::command::Shell;
use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::http;
use quorla_tests::trial::{Trial, settings, with};
use serde_json::{Value, json};

const DAY_MS: u64 = 86_400_000;

async fn submit(shell: &Shell, line: &str) -> JobId {
    let arguments: Vec<&str> = ["job", "submit", "-o", "id"].into_iter().chain(line.split(' ')).collect();
    shell.exits(0, &arguments).await.ids()[0]
}

#[tokio::test]
async fn a_waiting_job_keeps_the_job_whose_files_it_gets() {
    let trial = Trial::start(with(settings(1), "QUORLA__RETENTION__JOBS", "100")).await;
    let shell = Shell::of(&trial);
    shell.exits(0, &["queue", "pause", "later"]).await;
    let first = submit(&shell, "--save out -- touch out").await;
    let second = submit(&shell, &format!("--queue later --after {first} --files job:{first} -- cat out")).await;
    trial.ended(first).await;
    let younger = trial.client.run(JobRequest::new(["true"])).await.unwrap().id;
    for _ in 0..100 {
        trial.client.run(JobRequest::new(["true"])).await.unwrap();
    }
    eventually_holds("retention has passed it", async || trial.client.info(younger).await.is_err()).await;
    shell.exits(0, &["queue", "resume", "later"]).await;
    let ended = trial.ended(second).await;
    assert_eq!(ended.state, JobState::Succeeded, "{:?}", ended.reason);
    eventually_holds("it expires afterwards", async || trial.client.info(first).await.is_err()).await;
    trial.stop().await;
}

#[tokio::test]
async fn a_cached_script_runs_again_if_its_steps_use_a_secret_or_a_named_set() {
    let trial = Trial::start(Settings { slots: Some(2), ..settings(1) }).await;
    let shell = Shell::of(&trial);
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("value");
    for value in ["one", "second"] {
        std::fs::write(&file, value.repeat(4)).unwrap();
        shell.exits(0, &["file", "put", directory.path().to_str().unwrap(), "--name", "config"]).await;
        shell.exits(0, &["secret", "set", "db", "--file", file.to_str().unwrap()]).await;
        for step in ["--files set:config -- sh -c 'wc -c < value'", "--secret KEY=db -- sh -c 'echo ${#KEY}'"] {
            let script = format!("quorla step read {step}");
            let length = (4 * value.len()).to_string();
            shell.exits(0, &["job", "run", "--cache", "1d", "--", "sh", "-c", &script]).await.has(&[&length]);
        }
    }
    trial.stop().await;
}

#[tokio::test]
async fn a_cached_job_passes_an_equal_one_that_cant_start() {
    let trial = Trial::start(Settings { slots: Some(2), ..settings(1) }).await;
    let shell = Shell::of(&trial);
    shell.exits(0, &["queue", "pause", "later"]).await;
    let mut stuck = Vec::new();
    for flags in ["--slots 3", "--slots 3", "--queue later"] {
        stuck.push(submit(&shell, &format!("--cache 1d {flags} -- true")).await);
    }
    let why = eventually("it is looked up", async || {
        Some(trial.client.explain(stuck[1]).await.unwrap().why).filter(|why| why.contains("the equal job"))
    })
    .await;
    let job = submit(&shell, "--cache 1d -- true").await;
    assert_eq!(trial.ended(job).await.cached_from, None);
    for other in stuck {
        assert_eq!(trial.ended(other).await.cached_from, Some(job));
    }
    assert!(why.contains("which waits too: no node can take it now"), "{why}");
    trial.stop().await;
}

/// A worker without a library: it describes its function, and registers without a hash.
#[tokio::test]
async fn nothing_is_cached_from_an_older_worker_that_starts_together_with_other_code() {
    let trial = Trial::start(settings(1)).await;
    for source in ["old", "new"] {
        let function = FunctionDescription { source: Some(source.into()), ..FunctionDescription::new("review") };
        trial.client.describe_functions(&[function]).await.unwrap();
    }
    let terms = quorla_client::TokenTerms {
        name: None,
        role: quorla_client::TokenRole::Worker,
        life_ms: None,
        replaces: false,
    };
    let authorization = format!("authorization: Bearer {}\r\n", trial.client.create_token(terms).await.unwrap().0);
    let address = trial.cluster.nodes()[0].ready().unwrap().http.clone();
    let post = async |path: &str, body: Value| {
        let answer = http::post(&address, path, &authorization, body.to_string().as_bytes()).await.unwrap();
        assert!(answer.status < 300, "{}", answer.body);
        serde_json::from_str::<Value>(&answer.body).unwrap_or_default()
    };
    let job = trial.client.submit(JobRequest::call("review", &1).unwrap().cache_ms(DAY_MS)).await.unwrap().job_id;
    let worker = RequestId::from_u128(job.0 ^ (1 << 30));
    post("/v1/workers", json!({"worker": worker, "name": "old", "slots": 1, "functions": [{"name": "review"}]})).await;
    let page = post(&format!("/v1/workers/{worker}/work"), json!({"after": 0, "timeout_ms": 10_000})).await;
    let end = json!({"job": job, "fence": page["orders"][0]["run"]["fence"], "outcome": {"done": "\"of old code\""}});
    post(&format!("/v1/workers/{worker}/reports"), json!({"ends": [end]})).await;
    let why = trial.ended(job).await.not_cached;
    assert!(why.as_ref().is_some_and(|why| why.contains("hash")), "{why:?}");
    trial.stop().await;
}
