//! Workers and clients that speak HTTP as PROTOCOL.md says: behind a load balancer, with a token that expires, and over a channel.

use futures::{SinkExt as _, StreamExt as _};
use quorla_client::{JobId, JobRequest, TokenRole, TokenTerms};
use quorla_tests::command::Shell;
use quorla_tests::eventually::{eventually, eventually_holds};
use quorla_tests::http;
use quorla_tests::trial::{Trial, settings, with_short_leases};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::{Message, protocol::Role};

/// Longer than a short lease, so that the call is lost unless the renewals count.
const TOKEN_LIFE_MS: u64 = 6_000;

#[tokio::test]
async fn a_worker_behind_a_load_balancer_outlives_its_token_and_a_channel_carries_requests() {
    let trial = Trial::start(with_short_leases(settings(3))).await;
    a_worker_keeps_its_call_at_any_node_and_after_its_token_has_expired(&trial).await;
    a_channel_answers_in_any_order_and_checks_its_token_for_each_request(&trial).await;
    a_client_can_choose_the_id_of_a_job(&trial).await;
    trial.stop().await;
}

/// Sends each request to the next node.
struct Balancer {
    addresses: Vec<String>,
    authorization: String,
}

impl Balancer {
    async fn with_token(trial: &Trial, name: Option<String>, life_ms: Option<u64>) -> Self {
        let terms = TokenTerms { name, role: TokenRole::Worker, life_ms, replaces: false };
        let (token, _) = trial.client.create_token(terms).await.unwrap();
        let addresses = trial.cluster.nodes().iter().map(|node| node.ready().unwrap().http.clone()).collect();
        Self { addresses, authorization: format!("authorization: Bearer {token}\r\n") }
    }

    async fn post(&mut self, path: &str, body: Value) -> (u16, Value) {
        self.addresses.rotate_left(1);
        let body = body.to_string();
        let answer = http::post(&self.addresses[0], path, &self.authorization, body.as_bytes()).await.unwrap();
        (answer.status, serde_json::from_str(&answer.body).unwrap_or_default())
    }

    async fn channel(&self) -> Channel {
        let mut stream = TcpStream::connect(&self.addresses[0]).await.unwrap();
        let request = format!(
            "GET /v1/channel HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
             sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n{}\r\n",
            self.authorization
        );
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head.push(stream.read_u8().await.unwrap().into());
        }
        assert!(head.starts_with("HTTP/1.1 101"), "{head}");
        Channel(WebSocketStream::from_raw_socket(stream, Role::Client, None).await)
    }
}

struct Channel(WebSocketStream<TcpStream>);

impl Channel {
    /// Sends one message, and returns the next `count` answers in the order of their ids.
    async fn ask(&mut self, requests: Value, count: usize) -> Vec<Value> {
        self.0.send(Message::text(requests.to_string())).await.unwrap();
        let mut answers = Vec::new();
        while answers.len() < count {
            answers.extend(serde_json::from_str::<Vec<Value>>(self.next().await.to_text().unwrap()).unwrap());
        }
        answers.sort_by_key(|answer| answer["id"].as_u64());
        answers
    }

    async fn next(&mut self) -> Message {
        loop {
            let message = self.0.next().await.unwrap().unwrap();
            if !message.is_ping() {
                return message;
            }
        }
    }
}

async fn a_worker_keeps_its_call_at_any_node_and_after_its_token_has_expired(trial: &Trial) {
    // On a busy machine, a token may expire before its worker has the call, or a node may count the worker's node as lost. Each
    // worker has a function of its own, so that those which were left behind can't take the call.
    let (mut nodes, job, worker, fence) = eventually("a worker has the call", async || {
        let id = trial.client.draw_request_id();
        let name = format!("w{id}");
        let job = trial.client.submit(JobRequest::call(name.as_str(), &21).unwrap()).await.unwrap().job_id;
        let mut nodes = Balancer::with_token(trial, None, Some(TOKEN_LIFE_MS)).await;
        nodes.post("/v1/workers", json!({"worker": id, "name": name, "slots": 1, "functions": [{"name": name}]})).await;
        let worker = format!("/v1/workers/{id}");
        let (_, page) = nodes.post(&format!("{worker}/work"), json!({"after": 0, "timeout_ms": 10_000})).await;
        Some((nodes, job, worker, page["orders"][0]["run"]["fence"].as_u64()?))
    })
    .await;
    let mut refusals = 0;
    eventually_holds("all nodes refuse the token for anything else", async || {
        let (status, page) = nodes.post(&format!("{worker}/renew"), json!({})).await;
        assert_eq!(status, 200, "{page}");
        if page["closing"] == true {
            let (status, _) = nodes.post("/v1/jobs", json!({"command": ["true"]})).await;
            refusals = if status == 401 { refusals + 1 } else { 0 };
        }
        refusals == 3
    })
    .await;
    let report = json!({"ends": [{"job": job, "fence": fence, "outcome": {"done": "42"}}]});
    assert_eq!(nodes.post(&format!("{worker}/reports"), report).await, (204, Value::Null));
    assert_eq!(trial.ended(job).await.result.unwrap().as_bytes(), b"42");
}

async fn a_client_can_choose_the_id_of_a_job(trial: &Trial) {
    let mut nodes = Balancer::with_token(trial, None, None).await;
    let id = trial.client.draw_job_id();
    let path = format!("/v1/jobs?id={id}");
    for _ in 0..2 {
        assert_eq!(
            nodes.post(&path, json!({"command": ["true"]})).await,
            (201, json!({"job_id": id, "existing": false}))
        );
    }
    assert_eq!(nodes.post(&path, json!({"command": ["false"]})).await.0, 409);
    let old = JobId::from_parts(id.time_ms() - 25 * 60 * 60 * 1_000, 1);
    let (_, refusal) = nodes.post(&format!("/v1/jobs?id={old}"), json!({"command": ["true"]})).await;
    assert!(refusal.to_string().contains("submit_is_too_old"), "{refusal}");
}

async fn a_channel_answers_in_any_order_and_checks_its_token_for_each_request(trial: &Trial) {
    let mut channel = Balancer::with_token(trial, Some("shop".into()), None).await.channel().await;
    let job = trial.client.submit(JobRequest::call("later", &()).unwrap()).await.unwrap().job_id;
    let submit = |id| json!({"id": id, "path": "/v1/jobs?wait_ms=30000", "key": "k", "body": {"command": ["true"]}});
    let read = |id, path: &str| json!({"id": id, "method": "GET", "path": path});
    let wait = read(1, &format!("/v1/jobs/{job}/wait?timeout_ms=30000"));
    let requests = json!([wait, submit(2), submit(3), read(4, "/v1/audit"), read(5, "/v1/nothing")]);
    let answers = channel.ask(requests, 4).await;
    assert_eq!(answers.iter().map(|it| it["status"].clone()).collect::<Vec<_>>(), [200, 200, 403, 404], "{answers:?}");
    assert_eq!(answers[0]["body"]["state"], "succeeded");
    assert_eq!(answers[0]["body"]["id"], answers[1]["body"]["id"], "they have the same key");
    let answers = channel.ask(json!([{"id": 6, "path": format!("/v1/jobs/{job}/cancel")}]), 2).await;
    assert_eq!((&answers[0]["id"], &answers[0]["body"]["state"]), (&json!(1), &json!("cancelled")));

    Shell::of(trial).exits(0, &["token", "revoke", "shop"]).await;
    let is_refused = async || channel.ask(json!([read(7, "/v1/jobs")]), 1).await[0]["status"] == 401;
    eventually_holds("the open channel refuses the revoked token", is_refused).await;
    channel.ask(json!("no list"), 0).await;
    let Message::Close(Some(frame)) = channel.next().await else { panic!("the channel stays open") };
    assert_eq!(u16::from(frame.code), 1007);
}
