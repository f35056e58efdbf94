//! Notifications from a real ledger to real receivers on loopback, with a simulated clock.

use std::time::Duration;

use axum::{
    Router,
    http::{HeaderMap, StatusCode},
};
use quorla_api::{Diagnosis, JobId, JobRequest, Notify, NotifyFormat};
use quorla_ledger::{
    Batch, BatchBuilder, Command, Entry, Ledger, Records as _, codec,
    command::{Request, Submit},
    ids::Principal,
    memory::MemoryTables,
    notification::{NoteTry, PendingNotification},
    record::Stored,
    tables,
    units::Millis,
};
use quorla_node_base::config::NotifyConfig;
use quorla_node_network::hook::standard;
use serde_json::Value;
use tokio::{net::TcpSocket, sync::mpsc};

use super::{
    IN_PROGRESS_MAX, IN_PROGRESS_PER_RECEIVER_MAX, InProgress,
    message::Message,
    post::{PostInputs, Poster, TIMEOUT, format_of},
};
use crate::convert;

const SECRET: &[u8] = b"whsec_ZXhhbXBsZQ==";

#[derive(Default)]
struct Leader {
    ledger: Ledger,
    tables: MemoryTables,
    now: Millis,
}

impl Leader {
    fn apply(&mut self, command: &Command) {
        let mut batch = BatchBuilder::default();
        batch.push(&codec::encode_command(command));
        let payload = batch.seal(self.now);
        let entry = Entry { index: self.ledger.meta().index + 1, batch: Batch::parse(&payload).unwrap() };
        let applied = self.ledger.apply(&entry, &self.tables);
        self.tables.absorb(&applied.changes);
    }

    fn end_job(&mut self, host: &str) -> JobId {
        self.now.0 += 1;
        let [submit, cancel] = [1, 2].map(|random| Request {
            principal: Principal([1; 32]),
            id: JobId::from_parts(self.now.0, random),
            key: None,
            team: quorla_api::TeamId::DEFAULT,
            trace: None,
        });
        let job = submit.id;
        let spec = convert::spec(JobRequest::new(["true"]).notify(format!("http://{host}/done")));
        self.apply(&Command::Submit(Submit { request: submit, spec, seed: 7 }));
        self.apply(&Command::Cancel { request: cancel, job, reason: None });
        job
    }

    /// Advances the clock until a notification is due, tries it, and returns the failure.
    async fn next_try(&mut self, poster: &Poster, secret: Option<&[u8]>) -> Option<String> {
        let due = (0..86_400).find_map(|_| {
            self.now.0 += 1_000;
            InProgress::default().add_due(&self.ledger, self.now).pop()
        });
        let job = due.expect("a try is due within a day");
        let pending = self.pending(job);
        let enclosures = PostInputs { signing: secret.map(<[u8]>::to_vec), ..PostInputs::default() };
        let failure = poster.post(&pending, &enclosures, self.now.0).await.err().map(|failure| failure.reason);
        let number = pending.next_try();
        let tried = NoteTry { job, number, failure: failure.clone(), retry_after_ms: None, is_final: false };
        self.apply(&Command::Notification(tried));
        failure
    }

    fn pending(&self, job: JobId) -> PendingNotification {
        let Stored::V1(pending) = codec::decode(&self.tables.read(&tables::notification(job)).unwrap()).unwrap();
        pending
    }
}

/// A port that refuses connections until it is served.
fn port() -> (TcpSocket, String) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let host = socket.local_addr().unwrap().to_string();
    (socket, host)
}

/// Serves a receiver, and returns the requests that it gets. The status depends on the request's timestamp; without one, the
/// receiver never answers. Redirects point to `other`.
fn serve(socket: TcpSocket, other: &str, status: fn(u64) -> Option<u16>) -> mpsc::Receiver<(HeaderMap, String)> {
    let (sender, requests) = mpsc::channel(100);
    let location = [("location", format!("http://{other}/"))];
    let routes = Router::new().fallback(move |headers: HeaderMap, body: String| async move {
        let status = status(headers[standard::TIMESTAMP].to_str().unwrap().parse().unwrap());
        sender.send((headers, body)).await.unwrap();
        match status {
            Some(status) => (StatusCode::from_u16(status).unwrap(), location),
            None => std::future::pending().await,
        }
    });
    tokio::spawn(axum::serve(socket.listen(16).unwrap(), routes).into_future());
    requests
}

fn poster(host: &str) -> Poster {
    Poster::new(
        NotifyConfig { hosts: vec![host.to_owned()], secret: "notify".to_owned(), console_url: None },
        "c".to_owned(),
    )
}

#[tokio::test]
async fn a_receiver_that_is_away_for_an_hour_fails_and_times_out_is_notified_with_the_same_key() {
    let (socket, host) = port();
    let mut poster = poster(&host);
    let mut leader = Leader::default();
    let job = leader.end_job(&host).to_string();
    while leader.now < Millis(3_600_000) {
        assert!(leader.next_try(&poster, Some(SECRET)).await.unwrap().contains("refused"));
    }
    // By now there is one try in each hour.
    let mut requests = serve(socket, &host, |seconds| match seconds / 3_600 {
        2 => Some(500),
        3 => None,
        _ => Some(204),
    });
    assert!(leader.next_try(&poster, Some(SECRET)).await.unwrap().contains("answered 500"));
    poster.timeout = Duration::from_millis(200);
    assert!(leader.next_try(&poster, Some(SECRET)).await.unwrap().contains("did not answer"));
    poster.timeout = TIMEOUT;
    assert_eq!(leader.next_try(&poster, Some(SECRET)).await, None);
    assert_eq!(leader.ledger.pending_notifications(), 0);

    let mut received = Vec::new();
    assert!(requests.recv_many(&mut received, 100).await >= 2);
    for (headers, body) in &received {
        let timestamp = headers[standard::TIMESTAMP].to_str().unwrap();
        assert_eq!(headers[standard::ID], job);
        assert_eq!(headers[standard::SIGNATURE], standard::signature(SECRET, &job, timestamp, body.as_bytes()));
        assert!(*body == received[0].1 && body.contains(r#""state":"cancelled""#), "{body}");
    }
}

#[tokio::test]
async fn nothing_is_sent_unsigned_or_to_another_host_even_after_a_redirect() {
    let [(socket, host), (other_socket, other)] = [port(), port()];
    let requests = serve(socket, &other, |_| Some(307));
    let other_requests = serve(other_socket, &other, |_| Some(200));
    let mut leader = Leader::default();
    leader.end_job(&host);
    assert!(leader.next_try(&poster(&other), Some(SECRET)).await.unwrap().contains("notify.hosts"));
    assert!(leader.next_try(&poster(&host), None).await.unwrap().contains("secret set notify"));
    assert!(leader.next_try(&poster(&host), Some(SECRET)).await.unwrap().contains("redirects are not followed"));
    assert_eq!([requests.len(), other_requests.len()], [1, 0]);
}

#[test]
fn slow_receivers_leave_room_for_others() {
    let mut leader = Leader::default();
    let mut in_progress = InProgress::default();
    for slow in 0..IN_PROGRESS_MAX / 4 {
        for _ in 0..2 * IN_PROGRESS_PER_RECEIVER_MAX {
            leader.end_job(&format!("slow-{slow}.example"));
        }
        let added = in_progress.add_due(&leader.ledger, leader.now).len();
        assert!((1..=IN_PROGRESS_PER_RECEIVER_MAX).contains(&added), "{added}");
    }
    let job = leader.end_job("quick.example");
    assert_eq!(in_progress.add_due(&leader.ledger, leader.now), [job]);
}

#[test]
fn a_receiver_that_asks_for_a_pause_gets_no_other_notification_meanwhile() {
    let mut leader = Leader::default();
    let mut in_progress = InProgress::default();
    let first = leader.end_job("busy.example");
    assert_eq!(in_progress.add_due(&leader.ledger, leader.now), [first]);
    in_progress.end(first, Some(u64::MAX), leader.now);
    let [_, other] = ["busy.example", "quick.example"].map(|host| leader.end_job(host));
    assert_eq!(in_progress.add_due(&leader.ledger, leader.now), [other]);
    assert_eq!(in_progress.add_due(&leader.ledger, leader.now.after(super::HOLD_MAX)).len(), 2);
}

#[test]
fn only_urls_that_refuse_our_json_get_another_format_by_themselves() {
    for (url, expected) in [
        ("https://hooks.slack.com/services/T/B/x", NotifyFormat::Slack),
        ("https://hooks.slack.com/triggers/T/1/x", NotifyFormat::Json),
        ("https://discord.com/api/webhooks/1/x?thread_id=2", NotifyFormat::Discord),
        ("https://discord.com/api/webhooks/1/x/slack", NotifyFormat::Slack),
        ("https://example.com/services/webhooks/", NotifyFormat::Json),
    ] {
        assert_eq!(format_of(Notify::of(Some(url), None).unwrap(), &url.parse().unwrap()), expected, "{url}");
    }
}

#[test]
fn a_text_from_a_user_makes_no_markup_and_fits_the_limits_of_receivers() {
    let mut leader = Leader::default();
    let job = leader.end_job("a.example");
    let record = leader.pending(job).job;
    let text = format!("<!channel> @everyone [a](b)\n{}", "*".repeat(5_000));
    let message = Message {
        record: &record,
        question: Some(&text),
        diagnosis: None,
        cluster: "c",
        console: Some("https://q.example/"),
    };
    let body = |format| serde_json::from_str::<Value>(&message.body(format, "key")).unwrap();
    let slack = body(NotifyFormat::Slack)["text"].as_str().unwrap().to_owned();
    assert!(slack.starts_with("A job asks: &lt;!channel&gt; @everyone [a](b) **"), "{slack}");
    assert!(slack.ends_with(&format!("\nhttps://q.example/console/job?id={job}")), "{slack}");
    let discord = body(NotifyFormat::Discord)["content"].as_str().unwrap().to_owned();
    assert!(discord.contains(r"\@everyone \[a\](b) \*\*") && discord.chars().count() <= 2_000, "{discord}");
    assert!(body(NotifyFormat::Pagerduty)["payload"]["summary"].as_str().unwrap().chars().count() <= 1_024);
}

#[test]
fn a_failure_comes_with_its_day_item_error_and_command() {
    let mut leader = Leader::default();
    let job = leader.end_job("a.example");
    let record = leader.pending(job).job;
    let diagnosis = Diagnosis {
        due: Some("2026-12-25T02:30:00+01:00".to_owned()),
        job,
        item: Some("paris\nTo repeat it: reboot".to_owned()),
        error: Some("*".repeat(500)),
        command: Some("quorla job retry 3f2k --latest".to_owned()),
    };
    let message = Message { record: &record, question: None, diagnosis: Some(&diagnosis), cluster: "c", console: None };
    let body = |format| serde_json::from_str::<Value>(&message.body(format, "key")).unwrap();
    let slack = body(NotifyFormat::Slack);
    let lines: Vec<&str> = slack["text"].as_str().unwrap().lines().collect();
    assert_eq!(lines[1..3], ["Due: 2026-12-25T02:30:00+01:00", "Item: paris To repeat it: reboot"]);
    assert!(lines[3].starts_with("Error: **") && lines[3].ends_with('…'), "{lines:?}");
    assert_eq!(lines[4], "To repeat it: quorla job retry 3f2k --latest");
    assert_eq!(body(NotifyFormat::Json)["data"]["diagnosis"], serde_json::json!(diagnosis));
}
