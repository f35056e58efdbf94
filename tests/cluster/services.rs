//! Services on real nodes. This file has what their tests share: definition files, and requests and calls without a pause.

mod changes;
mod commands;
mod draining;
mod health;
mod outage;
mod prometheus;
mod restart;
mod scaling;
mod schedules;
mod servers;
mod stopping;
mod updates;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use quorla_cli::local::Settings;
use quorla_client::{Client, InstanceState, JobRequest, JobState, ServiceState, ServiceView};
use quorla_tests::command::{Printed, Shell};
use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::http;
use quorla_tests::trial::{Trial, settings, with, with_short_leases};
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::task::JoinSet;

const INSTANCE: &str = env!("CARGO_BIN_EXE_instance");
const QUICK_UPDATE: &str = r#"update = { watch = "0s" }"#;

/// Nodes with room for old and new instances, each with a gateway on a port of its own.
fn with_gateways(nodes: usize) -> Settings {
    with(with_short_leases(Settings { slots: Some(16), ..settings(nodes) }), "QUORLA__GATEWAY__BIND", "127.0.0.1:0")
}

/// A web service that answers with this word. `more` has further keys.
fn web(word: &str, more: &str) -> String {
    format!(
        r#"name = "web"
command = ["{INSTANCE}", "{word}"]
health = {{ path = "/health", every = "200ms" }}
route = {{ host = "x", access = "public" }}
{more}"#
    )
}

/// The same with more keys in its route.
fn web_with_route(word: &str, route: &str, more: &str) -> String {
    web(word, more).replace("access =", &format!("{route}, access ="))
}

/// A service whose workers answer calls of `say` with this word.
fn workers(word: &str, more: &str) -> String {
    format!(
        "name = \"workers\"\ncommand = [\"{INSTANCE}\", \"{word}\", \"--worker\"]\nhealth = {{ worker = true }}\n{more}"
    )
}

/// A user with a directory for definition files.
struct User {
    shell: Shell,
    directory: TempDir,
}

impl User {
    fn of(trial: &Trial) -> Self {
        Self { shell: Shell::of(trial), directory: tempfile::tempdir().unwrap() }
    }

    /// `quorla apply` with a file for each text, and these flags.
    async fn applies(&self, code: i32, texts: &[String], flags: &[&str]) -> Printed {
        let write = |(number, text)| {
            let path = self.directory.path().join(format!("{number}.toml"));
            std::fs::write(&path, text).unwrap();
            path.display().to_string()
        };
        let paths: Vec<String> = texts.iter().enumerate().map(write).collect();
        let files = paths.iter().map(String::as_str);
        self.shell
            .exits(code, &["apply"].into_iter().chain(files).chain(flags.iter().copied()).collect::<Vec<_>>())
            .await
    }
}

/// Waits until a service has exactly so many instances, and all are ready.
async fn settled(client: &Client, name: &str, count: usize) -> ServiceView {
    eventually(&format!("{name} has {count} ready instances and no others"), async || {
        let service = client.service(name).await.ok()?;
        let are_ready = service.instances.iter().all(|instance| instance.state == InstanceState::Ready);
        let is_settled = matches!(service.summary.state, ServiceState::Ready | ServiceState::Idle);
        (is_settled && are_ready && service.instances.len() == count).then_some(service)
    })
    .await
}

/// The address of a node's gateway, once it answers for `web`.
async fn gateway_of(trial: &Trial, position: usize) -> String {
    let node = &trial.cluster.nodes()[position].name;
    eventually("the gateway has the route", async || {
        let service = trial.client.service("web").await.ok()?;
        let url = &service.gateways.iter().find(|gateway| gateway.node == *node)?.url;
        let address = url.trim_start_matches("http://").trim_end_matches('/').to_owned();
        (http::get(&address, "/health").await?.status == 200).then_some(address)
    })
    .await
}

/// Requests and calls, each followed by the next, until [`Traffic::lost_nothing`].
#[derive(Default)]
struct Traffic {
    senders: JoinSet<()>,
    is_over: watch::Sender<bool>,
    outcomes: Arc<Mutex<Vec<Result<String, String>>>>,
}

impl Traffic {
    /// Short requests, and slow ones that are open whenever an instance is stopped.
    fn request_at(&mut self, gateway: &str) {
        for path in ["/", "/", "/slow", "/slow"] {
            let gateway = gateway.to_owned();
            self.repeat(move || {
                let gateway = gateway.clone();
                async move {
                    // A POST is never repeated once it has been delivered.
                    match http::post(&gateway, path, "", b"").await {
                        Some(answer) if answer.status == 200 => Ok(answer.body),
                        answer => Err(format!("{gateway}: {:?}", answer.map(|answer| (answer.status, answer.body)))),
                    }
                }
            });
        }
    }

    /// Short and slow calls. One that needs a second attempt counts as lost.
    fn call_with(&mut self, client: &Client) {
        for work_ms in [50_u64, 2_000, 2_000] {
            let client = client.clone();
            self.repeat(move || {
                let client = client.clone();
                async move {
                    let job = client.submit(JobRequest::call("say", &work_ms).unwrap()).await.unwrap().job_id;
                    match client.wait(job, None).await.unwrap() {
                        job if job.state == JobState::Succeeded && job.attempts_total == 1 => {
                            Ok(serde_json::from_slice(job.result.unwrap().as_bytes()).unwrap())
                        }
                        job => Err(format!("{:?}", job.attempts)),
                    }
                }
            });
        }
    }

    fn repeat<F: Future<Output = Result<String, String>> + Send>(&mut self, send: impl Fn() -> F + Send + 'static) {
        let is_over = self.is_over.subscribe();
        let outcomes = Arc::clone(&self.outcomes);
        self.senders.spawn(async move {
            while !*is_over.borrow() {
                let outcome = send().await;
                let has_failed = outcome.is_err();
                outcomes.lock().unwrap().push(outcome);
                if has_failed {
                    return;
                }
            }
        });
    }

    /// Waits for new answers with each of these words.
    async fn hears(&self, words: &[&str]) {
        let from = self.outcomes.lock().unwrap().len();
        eventually_holds(&format!("{words:?} are answered"), async || {
            let outcomes = self.outcomes.lock().unwrap();
            let answers = outcomes.iter().map(|outcome| outcome.as_deref().expect("nothing is lost"));
            let heard: BTreeSet<&str> = answers.skip(from).collect();
            words.iter().all(|word| heard.contains(word))
        })
        .await;
    }

    async fn lost_nothing(self) {
        self.is_over.send_replace(true);
        self.senders.join_all().await;
        let outcomes = self.outcomes.lock().unwrap();
        let lost: Vec<_> = outcomes.iter().filter(|outcome| outcome.is_err()).collect();
        assert!(lost.is_empty() && !outcomes.is_empty(), "of {}: {lost:?}", outcomes.len());
    }
}
