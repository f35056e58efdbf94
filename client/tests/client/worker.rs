//! Workers against nodes that misbehave on command: each call is reported once, whatever happens.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use quorla_client::worker::{Failure, Job, Worker};
use quorla_client::{
    Call, CallOutcome, Client, Error, ErrorBody, ErrorCode, JobId, JobState, JobView, OpenWorker, Reply, Request,
    TakeWork, WorkOrder, WorkPage,
};
use tokio::sync::Notify;

use crate::authority::Authority;
use crate::follow::ended;
use crate::renewal::HANGS_AFTER;
use crate::server::{Act, Server, options};

const LEASE_MS: u64 = 60_000;

fn run(fence: u64, function: &str, input: &str) -> WorkOrder {
    let job = JobId::from_u128(fence.into());
    let call = serde_json::json!({"job": job, "fence": fence, "attempt": 1, "function": function, "input": input});
    let call: Call = serde_json::from_value(call).unwrap();
    WorkOrder::Run(Box::new(call))
}

fn work(orders: Vec<WorkOrder>, next: u64) -> Act {
    Act::Reply(Reply::Work(WorkPage { orders, next, lease_ms: LEASE_MS, closing: false }))
}

/// The behaviour of a node without work.
fn idle(request: Request) -> Act {
    match request {
        Request::OpenWorker(_) => work(Vec::new(), 0),
        Request::TakeWork(_) => Act::Silence,
        Request::ReportWork(_) => Act::Reply(Reply::WorkReported),
        Request::CloseWorker(_) => Act::Reply(Reply::WorkerClosed),
        other => panic!("{other:?}"),
    }
}

/// Gives these orders, and notifies once this many ends have arrived.
fn node(orders: Vec<WorkOrder>, ends: usize, rings: &Arc<Notify>) -> impl FnMut(Request) -> Act + Send + use<> {
    let mut come = 0;
    let rings = Arc::clone(rings);
    move |request| match request {
        Request::TakeWork(TakeWork { after: 0, .. }) => work(orders.clone(), 1),
        Request::ReportWork(report) => {
            come += report.ends.len();
            if come >= ends {
                rings.notify_one();
            }
            Act::Reply(Reply::WorkReported)
        }
        other => idle(other),
    }
}

/// Drops the first worker that registers there, once that has these orders.
fn forgetful(orders: Vec<WorkOrder>) -> impl FnMut(Request) -> Act + Send {
    let mut openings = 0;
    let mut orders = Some(orders).filter(|orders| !orders.is_empty());
    move |request| match request {
        Request::OpenWorker(_) => {
            openings += 1;
            work(Vec::new(), 0)
        }
        Request::TakeWork(_) if openings == 1 => match orders.take() {
            Some(orders) => work(orders, 1),
            None => Act::Refuse(ErrorBody::new(ErrorCode::WorkerIsGone, "take work: there is no such worker")),
        },
        other => idle(other),
    }
}

fn worker(authority: &Authority, servers: &[&Server]) -> Worker {
    Worker::new(options(authority, servers)).name("w").slots(2)
}

/// Runs the worker until it is notified.
async fn until(worker: Worker, rings: &Notify) -> Result<(), Error> {
    tokio::time::timeout(HANGS_AFTER, worker.run(rings.notified())).await.expect("it hangs")
}

/// All ends that were reported to a node, by fence.
fn ends(server: &Server) -> Vec<(u64, CallOutcome)> {
    let ends = server.seen().into_iter().flat_map(|request| match request {
        Request::ReportWork(report) => report.ends,
        _ => Vec::new(),
    });
    let mut ends: Vec<_> = ends.map(|end| (end.fence, end.outcome)).collect();
    ends.sort_by_key(|(fence, _)| *fence);
    ends
}

/// The workers that were opened at a node.
fn opened(server: &Server) -> Vec<OpenWorker> {
    let opening = |request| match request {
        Request::OpenWorker(opening) => Some(*opening),
        _ => None,
    };
    server.seen().into_iter().filter_map(opening).collect()
}

#[tokio::test]
async fn whatever_a_function_comes_to_is_reported_as_that() {
    let authority = Authority::new();
    let rings = Arc::new(Notify::new());
    let orders = [("add", "[1,2]"), ("add", "[1,"), ("add", "[]"), ("panic", ""), ("unknown", "")];
    let orders: Vec<_> = (1..).zip(orders).map(|(fence, (function, input))| run(fence, function, input)).collect();
    let server = Server::start(&authority, node(orders, 5, &rings));
    let worker = worker(&authority, &[&server])
        .handle("add", |job: Job<Vec<i64>>| async move {
            job.progress(0.5, "adds");
            if job.input.is_empty() {
                return Err(Failure::with_code(2, "there is nothing to add"));
            }
            Ok(job.input.iter().sum::<i64>())
        })
        .handle("panic", |job: Job<()>| async move {
            assert!(job.is_cancelled(), "on purpose");
            Ok::<_, Failure>(())
        });
    until(worker, &rings).await.unwrap();
    let told = ends(&server).into_iter().map(|(_, outcome)| match outcome {
        CallOutcome::Done(result) => String::from_utf8(result.into_bytes()).unwrap(),
        CallOutcome::Failed { code, message } => format!("{code} {message}"),
        CallOutcome::GivenUp => "given up".to_owned(),
    });
    let expected = ["3", "65 read the input: ", "2 there is nothing", "101 it panicked: on purpose"];
    let told: Vec<String> = told.collect();
    assert!(expected.iter().zip(&told).all(|(expected, told)| told.contains(expected)), "{told:?}");
    assert_eq!(told[4..], ["given up"], "nobody offers it here");
}

#[tokio::test]
async fn calls_that_came_ahead_wait_for_a_slot() {
    let authority = Authority::new();
    let rings = Arc::new(Notify::new());
    let server = Server::start(&authority, node((1..=4).map(|fence| run(fence, "look", "")).collect(), 4, &rings));
    let running = Arc::new(AtomicUsize::new(0));
    let most = Arc::new(AtomicUsize::new(0));
    let highest = Arc::clone(&most);
    let worker = worker(&authority, &[&server]).handle("look", move |_: Job<()>| {
        let running = Arc::clone(&running);
        let most = Arc::clone(&most);
        async move {
            most.fetch_max(running.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
            // Give every call that could start the chance to.
            for _ in 0..100 {
                tokio::task::yield_now().await;
            }
            running.fetch_sub(1, Ordering::SeqCst);
            Ok::<_, Failure>(())
        }
    });
    until(worker, &rings).await.unwrap();
    assert_eq!((opened(&server)[0].slots, highest.load(Ordering::SeqCst)), (4, 2));
}

#[tokio::test]
async fn a_result_is_reported_again_when_its_report_is_lost() {
    let authority = Authority::new();
    let rings = Arc::new(Notify::new());
    let mut rest = node(vec![run(1, "count", "")], 1, &rings);
    let mut is_lost = false;
    let server = Server::start(&authority, move |request| match request {
        Request::ReportWork(_) if !std::mem::replace(&mut is_lost, true) => Act::Disconnect,
        other => rest(other),
    });
    let runs = AtomicUsize::new(0);
    let worker = worker(&authority, &[&server]).handle("count", move |_: Job<()>| {
        let run = runs.fetch_add(1, Ordering::SeqCst) + 1;
        async move { Ok::<_, Failure>(run) }
    });
    until(worker, &rings).await.unwrap();
    assert_eq!(ends(&server), [(1, CallOutcome::Done("1".into())), (1, CallOutcome::Done("1".into()))]);
    assert_eq!(opened(&server).len(), 1, "the node knows the worker still");
}

#[tokio::test]
async fn what_a_lost_answer_said_is_asked_for_at_once() {
    let authority = Authority::new();
    let rings = Arc::new(Notify::new());
    let rung = Arc::clone(&rings);
    let server = Server::start(&authority, move |request| match request {
        Request::TakeWork(TakeWork { timeout_ms: 0, .. }) => {
            rung.notify_one();
            work(Vec::new(), 0)
        }
        Request::TakeWork(_) => Act::Disconnect,
        other => idle(other),
    });
    let worker = worker(&authority, &[&server]).handle("a", |_: Job<()>| async { Ok::<_, Failure>(()) });
    until(worker, &rings).await.unwrap();
    assert_eq!(opened(&server).len(), 1, "the node is not lost");
}

#[tokio::test]
async fn a_call_whose_lease_is_over_is_ended_and_never_said_to_be_done() {
    let authority = Authority::new();
    let rings = Arc::new(Notify::new());
    let mut rest = node(vec![run(1, "wait", "")], 1, &rings);
    let server = Server::start(&authority, move |request| match request {
        // A node without a majority extends no lease.
        Request::TakeWork(TakeWork { after: 1, .. }) => {
            Act::Reply(Reply::Work(WorkPage { next: 2, lease_ms: 1, ..WorkPage::default() }))
        }
        other => rest(other),
    });
    let worker = worker(&authority, &[&server]).handle("wait", |_: Job<()>| async {
        std::future::pending::<()>().await;
        Ok::<_, Failure>(())
    });
    until(worker, &rings).await.unwrap();
    assert_eq!(ends(&server), [(1, CallOutcome::GivenUp)]);
}

#[tokio::test]
async fn a_call_that_is_to_stop_is_told_and_may_still_say_how_it_ended() {
    let authority = Authority::new();
    let rings = Arc::new(Notify::new());
    let mut rest = node(vec![run(1, "wait", "")], 1, &rings);
    let server = Server::start(&authority, move |request| match request {
        Request::TakeWork(TakeWork { after: 1, .. }) => work(vec![WorkOrder::Stop { fence: 1, grace_ms: LEASE_MS }], 2),
        other => rest(other),
    });
    let worker = worker(&authority, &[&server]).handle("wait", |job: Job<()>| async move {
        job.cancelled().await;
        assert!(job.is_cancelled());
        Err::<(), _>(Failure::new("at row 7"))
    });
    until(worker, &rings).await.unwrap();
    assert_eq!(ends(&server), [(1, CallOutcome::Failed { code: 1, message: "at row 7".to_owned() })]);
}

#[tokio::test]
async fn a_node_that_closes_is_left_for_another_and_has_the_ends_of_its_calls() {
    let authority = Authority::new();
    let rings = Arc::new(Notify::new());
    let openings = Arc::new(AtomicUsize::new(0));
    let elsewhere = Arc::new(Notify::new());
    let start = || {
        let openings = Arc::clone(&openings);
        let elsewhere = Arc::clone(&elsewhere);
        let mut rest = node(Vec::new(), 1, &rings);
        let mut closes = false;
        Server::start(&authority, move |request| match request {
            Request::OpenWorker(_) if closes => Act::Refuse(ErrorBody::new(ErrorCode::ShuttingDown, "it is stopping")),
            Request::OpenWorker(_) => {
                closes = openings.fetch_add(1, Ordering::SeqCst) == 0;
                if !closes {
                    elsewhere.notify_one();
                }
                work(Vec::new(), 0)
            }
            Request::TakeWork(TakeWork { after: 0, .. }) if closes => {
                let orders = vec![run(1, "wait", "")];
                Act::Reply(Reply::Work(WorkPage { orders, next: 1, lease_ms: LEASE_MS, closing: true }))
            }
            Request::TakeWork(_) => Act::Silence,
            other => rest(other),
        })
    };
    let one = start();
    let other = start();
    let worker = worker(&authority, &[&one, &other]).handle("wait", {
        let elsewhere = Arc::clone(&elsewhere);
        move |_: Job<()>| {
            let elsewhere = Arc::clone(&elsewhere);
            async move {
                elsewhere.notified().await;
                Ok::<_, Failure>(())
            }
        }
    });
    until(worker, &rings).await.unwrap();
    let (left, entered) = if ends(&one).is_empty() { (&other, &one) } else { (&one, &other) };
    assert_eq!(ends(left), [(1, CallOutcome::Done("null".into()))]);
    let before = &opened(left)[0];
    let after = &opened(entered)[0];
    assert_ne!(before.worker, after.worker);
    assert!(before.name == "w" && after.name.starts_with("w."), "{} and {}", before.name, after.name);
}

#[tokio::test]
async fn of_a_worker_whose_node_is_lost_another_hears_what_it_still_has() {
    let authority = Authority::new();
    let rings = Arc::new(Notify::new());
    let mut rest = forgetful(vec![run(1, "wait", "")]);
    let rung = Arc::clone(&rings);
    let server = Server::start(&authority, move |request| {
        if matches!(&request, Request::ReportWork(report) if report.keeps.is_some()) {
            rung.notify_one();
        }
        rest(request)
    });
    let worker = worker(&authority, &[&server]).handle("wait", |job: Job<()>| async move {
        job.cancelled().await;
        Ok::<_, Failure>(())
    });
    until(worker.drain_within(Duration::ZERO), &rings).await.unwrap();
    let reports = server.seen().into_iter().filter_map(|request| match request {
        Request::ReportWork(report) => report.keeps.map(|keeps| (report.worker, keeps)),
        _ => None,
    });
    assert_eq!(reports.collect::<Vec<_>>(), [(opened(&server)[0].worker, vec![1])]);
}

#[tokio::test]
async fn a_worker_that_has_nothing_ends_though_no_node_is_left() {
    let authority = Authority::new();
    let rings = Arc::new(Notify::new());
    let mut openings = 0;
    let rung = Arc::clone(&rings);
    let server = Server::start(&authority, move |request| match request {
        Request::OpenWorker(_) if openings == 0 => {
            openings += 1;
            work(Vec::new(), 0)
        }
        Request::TakeWork(_) => Act::Refuse(ErrorBody::new(ErrorCode::WorkerIsGone, "take work: it is gone")),
        Request::ReportWork(_) => {
            rung.notify_one();
            Act::Refuse(ErrorBody::new(ErrorCode::Internal, "report work: it is broken"))
        }
        _ => Act::Refuse(ErrorBody::new(ErrorCode::ShuttingDown, "it is stopping")),
    });
    let worker = worker(&authority, &[&server]).handle("a", |_: Job<()>| async { Ok::<_, Failure>(()) });
    until(worker.drain_within(HANGS_AFTER * 10), &rings).await.unwrap();
}

#[tokio::test]
async fn whoever_is_warned_that_the_node_is_lost_hears_that_the_worker_is_open_again() {
    let authority = Authority::new();
    let rings = Arc::new(Notify::new());
    let mut rest = forgetful(Vec::new());
    let rung = Arc::clone(&rings);
    let server = Server::start(&authority, move |request| {
        let act = rest(request);
        // The new registration polls for work.
        if matches!(act, Act::Silence) {
            rung.notify_one();
        }
        act
    });
    let log = tempfile::NamedTempFile::new().unwrap();
    let writer = Arc::new(log.reopen().unwrap());
    let warnings = tracing_subscriber::fmt().with_max_level(tracing::Level::WARN).with_writer(writer).with_ansi(false);
    let _here = tracing::subscriber::set_default(warnings.finish());
    let worker = worker(&authority, &[&server]).handle("a", |_: Job<()>| async { Ok::<_, Failure>(()) });
    until(worker, &rings).await.unwrap();
    let told = std::fs::read_to_string(log.path()).unwrap();
    let lines: Vec<&str> = told.lines().collect();
    assert!(lines.len() == 2 && lines[0].contains("the node is lost"), "{told}");
    assert!(lines[1].contains("the worker w.") && lines[1].contains(" is open"), "{told}");
}

#[tokio::test]
async fn a_function_with_slots_of_its_own_is_a_worker_of_its_own() {
    let authority = Authority::new();
    let rings = Arc::new(Notify::new());
    let mut openings = 0;
    let rung = Arc::clone(&rings);
    let server = Server::start(&authority, move |request| {
        openings += usize::from(matches!(request, Request::OpenWorker(_)));
        match openings {
            // First the name is taken, then the refused worker tries again.
            1 => return Act::Refuse(ErrorBody::new(ErrorCode::InvalidRequest, "another node has this name")),
            3 => rung.notify_one(),
            _ => {}
        }
        idle(request)
    });
    let nothing = |_: Job<()>| async { Ok::<_, Failure>(()) };
    let worker = worker(&authority, &[&server]).ahead(0).handle("a", nothing).handle_with("b", 7, nothing);
    until(worker, &rings).await.unwrap();
    let mut opened = opened(&server);
    let refused = opened.remove(0);
    opened.sort_by_key(|opening| opening.slots);
    let told: Vec<_> = opened.iter().map(|opening| (opening.functions[0].name.as_str(), opening.slots)).collect();
    assert_eq!(told, [("a", 2), ("b", 7)]);
    let again = opened.iter().find(|opening| opening.functions == refused.functions).unwrap();
    assert!(again.name.starts_with(&format!("{}.", refused.name)), "{}", again.name);
}

#[tokio::test]
async fn a_worker_that_may_not_be_ends_with_the_reason() {
    let authority = Authority::new();
    let rings = Notify::new();
    let denied = || ErrorBody::new(ErrorCode::Denied, "open a worker: the token is for clients");
    let server = Server::start(&authority, move |_| Act::Refuse(denied()));
    let nothing = |_: Job<()>| async { Ok::<_, Failure>(()) };
    let refused = until(worker(&authority, &[&server]).handle("a", nothing), &rings).await.unwrap_err();
    assert_eq!(refused.code(), "denied");
    assert_eq!(until(worker(&authority, &[&server]), &rings).await.unwrap_err().code(), "invalid_request");
}

#[tokio::test]
async fn a_call_is_a_job_and_gives_the_result_of_its_function() {
    let authority = Authority::new();
    let mut states = [JobState::Succeeded, JobState::Succeeded, JobState::Failed].into_iter();
    let server = Server::start(&authority, move |request| match request {
        Request::Run(submit) => {
            assert_eq!((submit.job.function, submit.job.stdin), (Some("add".into()), "[1,2]".into()));
            let state = states.next().unwrap();
            let view = *ended();
            let reason = Some("there is no more paper".into());
            let result = Some("3".into());
            Act::Reply(Reply::Waited(Box::new(JobView { state, reason, result, ..view })))
        }
        other => panic!("{other:?}"),
    });
    let client = Client::connect(options(&authority, &[&server])).await.unwrap();
    assert_eq!(client.call::<i64>("add", &[1, 2]).await.unwrap(), 3);
    let foreign = client.call::<String>("add", &[1, 2]).await.unwrap_err();
    assert_eq!(foreign.code(), "foreign_result");
    let failed = client.call::<i64>("add", &[1, 2]).await.unwrap_err();
    assert!(failed.code() == "call_failed" && failed.to_string().contains("no more paper"), "{failed}");
}
