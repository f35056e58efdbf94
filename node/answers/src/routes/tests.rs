//! Tests the HTTP server as programs see it: real routes and the tokens of a real ledger, with canned replies.

mod documentation;
mod roles;

use std::{sync::LazyLock, time::Duration};

use async_trait::async_trait;
use axum::{
    Router,
    body::{Body, to_bytes},
    http::{HeaderMap, Request as HttpRequest, StatusCode},
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use metrics_exporter_prometheus::PrometheusBuilder;
use quorla_api::{
    ErrorBody, ErrorCode, EventPage, EventsQuery, JobId, OutputPage, OutputPiece, OutputPlace, OutputRecord,
    OutputStream, Reply, Request, Response, Submitted,
};
use quorla_client::Token;
use quorla_ledger::{
    Entry, Ledger,
    batch::{Batch, BatchBuilder},
    codec::encode_command,
    command::{Command, CreateToken, FoundCluster},
    ids::{ClusterId, NodeKey, RootId, StorageId, TokenId},
    memory::MemoryTables,
    token::TokenRole,
    trust::{NewRoot, Trust},
    units::Millis,
};
use quorla_node_base::{metrics::Metrics, readiness::Readiness};
use quorla_node_http::{
    ApiState, Monitoring,
    document::{Documentation, PATHS},
    front::{Backend, Caller, Front},
    routes,
};
use quorla_node_network::{
    endpoint::{ClientPeer, EntryProof, EntryRequest, Refusal},
    hook::{HookOutcome, HookRequest},
    trust::{holder, valid},
};
use serde_json::{Value, json};

use super::nouns;
use crate::permission::{self, tests::ROLES};

static DOCUMENTATION: LazyLock<Documentation> = LazyLock::new(|| Documentation::of(nouns));

/// Tokens are made at time zero.
const NOW: Millis = Millis(10_000);
const EXPIRED: Millis = Millis(1_000);

struct Written(Trust);

#[async_trait]
impl Backend for Written {
    async fn let_in(&self, entrant: EntryRequest) -> Result<ClientPeer, Refusal> {
        let EntryProof::Secret(secret) = entrant.brings else { return Err(Refusal::NoCertificate) };
        let token = valid(&self.0, secret.token(), NOW).ok_or(Refusal::BadToken)?;
        Ok(holder(token, secret))
    }

    fn lets_stay(&self, _: &ClientPeer) -> bool {
        true
    }

    fn time_ms(&self) -> u64 {
        NOW.0
    }

    async fn answer(&self, caller: &Caller, request: Request) -> Response {
        let outcome = permission::check(caller.peer.role, &request).and_then(|()| answer(request));
        Response { applied_index: 1, outcome }
    }

    async fn deliver(&self, _: &HookRequest) -> Result<HookOutcome, ErrorBody> {
        unreachable!("these tests send no webhooks")
    }
}

/// The tokens of a new ledger after these commands, all at time zero.
fn trust_after(commands: Vec<Command>) -> Trust {
    let found = Command::FoundCluster(FoundCluster {
        cluster: ClusterId(1),
        root: NewRoot { id: RootId([1; 32]), certificate: vec![], cross: None, wrapped_key: vec![] },
        admin: None,
        node: NodeKey([1; 32]),
        storage: StorageId(1),
        voters: 3,
    });
    let mut builder = BatchBuilder::default();
    std::iter::once(found).chain(commands).for_each(|command| builder.push(&encode_command(&command)));
    let payload = builder.seal(Millis(0));
    let mut ledger = Ledger::default();
    ledger.apply(&Entry { index: 2, batch: Batch::parse(&payload).unwrap() }, &MemoryTables::default());
    Trust::clone(ledger.trust())
}

fn answer(request: Request) -> Result<Reply, ErrorBody> {
    let attempt = request.describe();
    match request {
        Request::Submit(submit) if submit.job.command == ["refused"] => {
            Err(ErrorBody::new(ErrorCode::LimitExceeded, attempt))
        }
        Request::Submit(submit) => Ok(Reply::Submitted(Submitted { job_id: submit.job_id, existing: false })),
        Request::SubmitMany(submits) => {
            let outcome = |submit: quorla_api::Submit| {
                let submitted = Submitted { job_id: submit.job_id, existing: false };
                answer(Request::Submit(Box::new(submit))).map(|_| submitted)
            };
            Ok(Reply::SubmittedMany(submits.into_iter().map(outcome).collect()))
        }
        Request::Follow(query) if query.job == kept_away() && query.timeout_ms == 0 => {
            Err(ErrorBody::new(ErrorCode::Overloaded, attempt))
        }
        Request::Follow(query) => Ok(Reply::Output(output(query.from))),
        Request::Events(EventsQuery { from: None, .. }) => Ok(Reply::Events(EventPage { events: vec![], next: 8 })),
        Request::Events(query) if query.from == Some(0) => {
            let event = json!({ "sequence": 7, "at_ms": 1, "kind": "job_submitted", "detail": "" });
            Ok(Reply::Events(EventPage { events: vec![serde_json::from_value(event).unwrap()], next: 8 }))
        }
        Request::Events(_) => Err(ErrorBody::new(ErrorCode::EventsCompacted, attempt)),
        _ => Err(ErrorBody::new(ErrorCode::NotFound, attempt)),
    }
}

/// The output of a job that has printed one line and ended.
fn output(from: OutputPlace) -> OutputPage {
    let record = OutputRecord {
        attempt: 1,
        fence: 1,
        sequence: 1,
        at_ms: 1,
        stream: OutputStream::Stdout,
        bytes: "hi\n".into(),
    };
    let job = json!({
        "id": job(), "name": "n", "command": ["true"], "state": "succeeded", "queue": "default", "priority": 50,
        "labels": {}, "submitted_ms": 1, "attempts_total": 1, "attempts": [],
    });
    let pieces = vec![OutputPiece::Record(record), OutputPiece::AttemptEnded { attempt: 1 }];
    let next = OutputPlace::of_attempt(2);
    let pieces = if from < next { pieces } else { Vec::new() };
    OutputPage {
        pieces,
        next,
        caught_up: true,
        ended: Some(serde_json::from_value(job).unwrap()),
        restarts: Vec::new(),
        result: None,
    }
}

fn job() -> JobId {
    JobId::from_parts(1, 2)
}

/// A job whose output is on a node that is temporarily unreachable.
fn kept_away() -> JobId {
    JobId::from_parts(1, 3)
}

/// The port of a node, and tokens of its cluster.
struct Site {
    routes: Router,
    /// One for each of `ROLES`.
    tokens: [Token; 6],
    expired: Token,
    revoked: Token,
}

struct Answered {
    status: StatusCode,
    headers: HeaderMap,
    body: String,
}

impl Site {
    fn new() -> Self {
        let [expired, revoked] = std::array::from_fn(|_| draw());
        let tokens = ROLES.map(|_| draw());
        let create = |token: &Token, name: &str, role, life| {
            let id = TokenId(token.id());
            Command::CreateToken(CreateToken {
                id,
                name: name.into(),
                role,
                by: None,
                life,
                replaces: false,
                person: None,
                limits: Default::default(),
                team: None,
                inputs: false,
                pool: None,
            })
        };
        let mut commands = vec![
            create(&expired, "expired", TokenRole::Admin, Some(EXPIRED)),
            create(&revoked, "revoked", TokenRole::Admin, None),
            Command::RevokeToken { token: TokenId(revoked.id()) },
        ];
        commands.extend(tokens.iter().zip(ROLES).map(|(token, role)| create(token, role.as_str(), role, None)));
        let front = Front::default();
        front.open(Written(trust_after(commands)));
        let operators = Monitoring {
            metrics_path: "/metrics".into(),
            metrics: Metrics::of(PrometheusBuilder::new().build_recorder().handle()),
            readiness: Readiness::default(),
            is_public: true,
        };
        let gateway = ApiState::new(front, 1_000, (100, 10_000), json!({ "node": { "name": "n1" } }));
        Self { routes: routes(operators, gateway, nouns), tokens, expired, revoked }
    }

    fn token(&self, role: TokenRole) -> &Token {
        &self.tokens[ROLES.iter().position(|other| *other == role).unwrap()]
    }

    async fn ask(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> Answered {
        let mut request = HttpRequest::builder().method(method.to_uppercase().as_str()).uri(path);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request.body(Body::from(body.to_owned())).unwrap();
        let answer = TowerToHyperService::new(self.routes.clone()).call(request);
        let answer = tokio::time::timeout(Duration::from_secs(30), answer).await.unwrap().unwrap();
        let (parts, body) = answer.into_parts();
        let body = String::from_utf8(to_bytes(body, usize::MAX).await.unwrap().to_vec()).unwrap();
        Answered { status: parts.status, headers: parts.headers, body }
    }

    /// Sends a request as an administrator.
    async fn call(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> Answered {
        let bearer = bearer(self.token(TokenRole::Admin));
        let headers = [headers, &[("authorization", bearer.as_str())]].concat();
        self.ask(method, path, &headers, body).await
    }
}

impl Answered {
    fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|_| panic!("{} is no JSON", self.body))
    }
}

fn draw() -> Token {
    Token::draw(false, [7; 32], vec!["192.0.2.1:7710".into()], None)
}

fn bearer(token: &Token) -> String {
    format!("Bearer {token}")
}

/// Every method of every path, with something for the part in braces.
fn every_route() -> Vec<(String, String, &'static Value)> {
    let paths = DOCUMENTATION.document()["paths"].as_object().unwrap().iter();
    let routes = paths.flat_map(|(path, methods)| {
        let asked = path.split('/').map(|part| if part.starts_with('{') { "x" } else { part });
        let asked = asked.collect::<Vec<_>>().join("/");
        methods.as_object().unwrap().iter().map(move |(method, route)| (method.clone(), asked.clone(), route))
    });
    // The routes for models have the errors of their formats, and tests with the clients of those.
    routes.filter(|(_, _, route)| route.get("x-format").is_none()).collect()
}

/// The path and the body of the example in the documentation of a route.
fn example(route: &Value) -> (String, String) {
    let shown = route["x-codeSamples"][0]["source"].as_str().unwrap();
    let path = shown.split("$URL").nth(1).unwrap().trim_end_matches('"');
    let path = path.replace("$ID", &job().to_string()).replace("$NAME", "x").replace("$AGENT", "x%2Fy");
    let example = &route["requestBody"]["content"]["application/json"]["example"];
    assert_eq!(example.is_null(), !shown.contains("--json"), "{shown}");
    (path, if example.is_null() { String::new() } else { example.to_string() })
}

#[tokio::test]
async fn no_route_answers_without_a_token_that_is_good() {
    let site = Site::new();
    let bad = [&site.expired, &site.revoked, &draw()].map(bearer);
    let more = ["/docs", "/v1/openapi.json", "/metrics", "/nothing"].map(|path| ("get".to_owned(), path.to_owned()));
    let routes = every_route().into_iter().map(|(method, path, _)| (method, path)).chain(more);
    for (method, path) in routes {
        let shown = bad.iter().map(String::as_str).chain(["Bearer hunter2", "Basic eDp5"]);
        for headers in shown.map(|shown| vec![("authorization", shown)]).chain([vec![]]) {
            let answered = site.ask(&method, &path, &headers, "").await;
            assert_eq!(answered.status, StatusCode::UNAUTHORIZED, "{method} {path} {headers:?}");
            assert_eq!(answered.headers["content-type"], "application/problem+json");
            assert!(answered.headers["www-authenticate"].to_str().unwrap().starts_with("Bearer"));
        }
    }
    assert_eq!(site.ask("get", "/healthz", &[], "").await.status, StatusCode::OK);
}

#[tokio::test]
async fn every_status_of_a_route_is_in_its_documentation() {
    let site = Site::new();
    for (method, path, route) in every_route() {
        for (headers, body) in [
            (vec![], ""),
            (vec![("content-type", "application/json")], "{\"nonsense\": 1}"),
            (vec![("content-type", "text/css")], "a {}"),
        ] {
            let answered = site.call(&method, &path, &headers, body).await;
            let known = &route["responses"][answered.status.as_str()];
            assert!(!known.is_null(), "{method} {path} {body}: {} {}", answered.status, answered.body);
        }
    }
}

#[tokio::test]
async fn what_the_documentation_shows_is_understood() {
    let site = Site::new();
    for (method, _, route) in every_route() {
        let (path, body) = example(route);
        let answered = site.call(&method, &path, &[], &body).await;
        assert!(![400, 415, 422].contains(&answered.status.as_u16()), "{path}: {}", answered.body);
    }
}

#[tokio::test]
async fn a_browser_reads_the_documentation_with_the_token_as_its_password_and_nothing_else() {
    let site = Site::new();
    let basic = format!("Basic {}", STANDARD.encode(format!("anybody:{}", site.token(TokenRole::Client))));
    let basic = [("authorization", basic.as_str())];
    for path in PATHS {
        assert_eq!(site.ask("get", path, &basic, "").await.status, StatusCode::OK, "{path}");
    }
    assert_eq!(site.ask("get", "/v1/jobs", &basic, "").await.status, StatusCode::UNAUTHORIZED);
}

#[tokio::test]
async fn what_is_asked_wrongly_is_told_with_what_is_right() {
    let site = Site::new();
    for (method, path, body, status, expected) in [
        ("get", "/v1/jobs?stat=queued", "", 400, "Did you mean `state`?"),
        ("get", "/v1/jobs?limit=many", "", 400, "limit"),
        ("get", "/v1/jobs?label=a", "", 400, "NAME=VALUE"),
        ("get", "/v1/jobs?queue=%ff", "", 400, "`queue` is not UTF-8"),
        ("get", "/v1/cluster?x=1", "", 400, "there is no `x`"),
        ("post", "/v1/jobs", "{\"command\": [\"true\"], \"prio\": 1}", 400, "did you mean `priority`?"),
        ("put", "/v1/jobs", "{}", 405, "Allow"),
        ("get", "/v1/nothing", "", 404, "not_found"),
    ] {
        let answered = site.call(method, path, &[("content-type", "application/json")], body).await;
        assert_eq!(answered.status.as_u16(), status, "{path}: {}", answered.body);
        assert!(answered.body.contains(expected), "{path}: {}", answered.body);
        assert_eq!(answered.headers.contains_key("allow"), status == 405);
    }
    let answered = site.call("post", "/v1/jobs", &[("content-type", "text/css")], "a {}").await;
    assert_eq!(answered.status, StatusCode::UNSUPPORTED_MEDIA_TYPE);
    let answered = site.call("post", "/v1/jobs", &[("idempotency-key", "")], "{\"command\": [\"true\"]}").await;
    assert_eq!(answered.status, StatusCode::BAD_REQUEST, "the key of everybody who has none");
}

#[tokio::test]
async fn a_call_that_was_accepted_is_told_though_it_can_not_be_waited_for() {
    let answered = Site::new().call("post", "/v1/functions/f/calls?wait_ms=1", &[], "1").await;
    assert_eq!(answered.status, StatusCode::CREATED, "{}", answered.body);
    assert!(answered.json()["job_id"].is_string());
}

#[tokio::test]
async fn lines_are_answered_one_by_one_in_their_order() {
    let site = Site::new();
    let job = |command: &str| format!("{{\"command\": [{command:?}]}}\n");
    let body = [job("true"), "\n".into(), "{\"comand\": []}\n".into(), job("refused"), job("false")].concat();
    let answered = site.call("post", "/v1/jobs", &[("content-type", "application/x-ndjson")], body.trim_end()).await;
    let lines: Vec<Value> = answered.body.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(answered.status, StatusCode::OK);
    assert_eq!(lines.len(), 4, "{lines:?}");
    assert!(lines[0]["job_id"].is_string() && lines[3]["job_id"].is_string(), "{lines:?}");
    assert!(lines[1]["detail"].as_str().unwrap().contains("line 3"), "{lines:?}");
    assert_eq!((&lines[1]["status"], &lines[2]["status"]), (&json!(400), &json!(422)));
}

#[tokio::test]
async fn output_comes_in_the_form_that_is_wanted_and_goes_on_behind_the_last_event() {
    let site = Site::new();
    let path = format!("/v1/jobs/{}/logs", job());
    let lines = site.call("get", &path, &[], "").await;
    assert_eq!(lines.headers["content-type"], "application/x-ndjson");
    assert!(lines.body.starts_with("{\"record\":") && lines.body.lines().count() == 2, "{}", lines.body);
    assert_eq!(site.call("get", &path, &[("accept", "text/plain")], "").await.body, "hi\n");
    let browser = ("accept", "text/event-stream");
    let events = site.call("get", &path, &[browser], "").await.body;
    assert!(events.contains("id: 1.1\ndata: {\"record\":") && events.contains("event: ended\n"), "{events}");
    let last = events.lines().rev().find_map(|line| line.strip_prefix("id: ")).unwrap();
    let over = site.call("get", &path, &[browser, ("last-event-id", last)], "").await;
    assert_eq!(over.status, StatusCode::NO_CONTENT, "{last}");
}

#[tokio::test]
async fn who_follows_waits_for_a_node_that_is_away_and_others_are_told() {
    let site = Site::new();
    let path = format!("/v1/jobs/{}/logs", kept_away());
    assert_eq!(site.call("get", &path, &[], "").await.status, StatusCode::TOO_MANY_REQUESTS);
    let followed = site.call("get", &format!("{path}?follow=true"), &[("accept", "text/plain")], "").await;
    assert_eq!((followed.status, followed.body.as_str()), (StatusCode::OK, "hi\n"));
}

#[tokio::test]
async fn a_reader_that_nothing_has_come_to_yet_knows_where_to_go_on() {
    let events = Site::new().call("get", "/v1/events", &[], "").await.body;
    assert_eq!(events, "retry: 1000\n\nid: 7\n\n");
}

#[tokio::test]
async fn events_that_have_expired_are_gone_and_the_first_that_there_is_is_named() {
    let answered = Site::new().call("get", "/v1/events?from=3", &[], "").await;
    assert_eq!((answered.status, &answered.json()["first"]), (StatusCode::GONE, &json!(7)));
}
