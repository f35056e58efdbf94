//! Requests of the client plane over a real ledger and real actors, in one process: workers with their calls, and events.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::{FutureExt as _, future::BoxFuture};
use quorla_actors::{
    kind::{Attempt, Kind},
    membership::MembershipSettings,
    messages::Start,
    root::{Actors, AgentSettings, Ground, RestartBudget, SchedulerSettings, Settings},
    services::NoLoads,
    terminal::Terminals,
};
use quorla_api::{
    Call, CallEnd, CallOutcome, CallOutput, CallProgress, Cancel, ErrorBody, ErrorCode, EventPage, EventsQuery,
    FollowQuery, Function, GapReason, JobId, JobQuery, JobRequest, JobState, JobView, LogsQuery, OpenWorker, OutputGap,
    OutputPiece, OutputPlace, OutputStream, OverviewReply, OverviewRequest, Progress, ReadLevel, Reply, ReportOutput,
    ReportWork, Request, RequestId, StuckReason, Submit, TakeWork, Wait, WorkOrder, limits::PRINTED_BYTES_MAX,
};
use quorla_consensus::{Consensus, Lane};
use quorla_ledger::{
    codec::encode_command,
    command::{COMMAND_VERSION, Command},
    disk::DiskLevel,
    ids::{BootId, NodeKey},
    spec::Resources,
    token::TokenRole,
    units::Millis,
};
use quorla_node_answers::{Attempts, RequestRouter, RouterParts};
use quorla_node_base::{
    clock::SystemClock,
    config::{Config, Sources},
    identity::{CERTIFICATE_LIFE, KeyId},
};
use quorla_node_data::{
    files::{self, Files},
    guard::SubmitGate,
    output::Output,
};
use quorla_node_http::front::Caller;
use quorla_node_network::{
    endpoint::{ClientCredential, ClientPeer},
    gossip::Members,
    inspection::Inspection,
    link::ClusterLink,
    peers::PeerBook,
    replica::ConsensusReplica,
    source::Source,
    terminal::AllTerminals,
    transport::QuicTransport,
    trust::{Trust, TrustParts},
};
use quorla_output_store::{BEHIND_MAX, Bounds, OutputStore};
use quorla_platform::transport::memory::MemoryNetwork;
use tokio::sync::watch;

use crate::{
    past::founded,
    rig::{Rig, about, job_tokens, soon},
};

/// A node that runs no processes.
struct Idle;

impl Kind for Idle {
    fn start(&self, start: Box<Start>, _: &str) -> Box<dyn Attempt> {
        panic!("no job of these tests is a process: {start:?}");
    }

    fn lease_until(&self, _: Millis) {}

    fn running(&self) -> usize {
        0
    }

    fn gone(&self) -> BoxFuture<'static, ()> {
        std::future::pending().boxed()
    }
}

/// The one node of a cluster, as far as its clients see it.
struct Site {
    router: Arc<RequestRouter>,
    consensus: Consensus,
    actors: Actors,
    link: ClusterLink,
    _rig: Rig,
    _directory: tempfile::TempDir,
}

impl Site {
    async fn start() -> Self {
        let rig = Rig::new();
        let directory = tempfile::tempdir().unwrap();
        let consensus = soon(founded(&rig, &MemoryNetwork::new(7), directory.path())).await;
        let endpoint = rig.endpoint(0);
        let transport = QuicTransport::new(endpoint.clone(), PeerBook::default());
        let actors = start_actors(&rig, &consensus, &transport).await;
        let mut applied = consensus.applied();
        while consensus.inspect(|ledger| ledger.nodes().next().is_none()) {
            soon(applied.changed()).await.unwrap();
        }
        let job_bytes_max = 1 << 20;
        let node_bytes_max = 1 << 20;
        let age_max = Millis(60_000);
        let bounds = Bounds { job_bytes_max, node_bytes_max, age_max, behind_max: BEHIND_MAX };
        let store =
            OutputStore::open(&directory.path().join("output"), bounds, Arc::new(SystemClock), Default::default())
                .unwrap();
        let output = Output::new(rig.key(0), 0, Arc::new(store), transport.clone());
        let terminals = Arc::new(AllTerminals::new(rig.key(0), 0, Terminals::default(), transport.clone()));
        let hosts = Arc::new(quorla_node_answers::WorkerHosts::new(0, transport.clone()));
        let trust = Trust::new(TrustParts {
            endpoint: endpoint.clone(),
            jobs: job_tokens(&endpoint),
            transport: transport.clone(),
            ledger: Source::Here(consensus.clone()),
            files: rig.cluster.nodes[0].files.clone(),
            certificate_life: CERTIFICATE_LIFE,
            readiness: quorla_node_base::readiness::Readiness::default(),
        });
        let link = ClusterLink::start(endpoint, Inspection::default()).await.unwrap();
        let members = watch::channel(Members::default()).1;
        let files = open_files(&rig, directory.path(), &consensus, trust.clone(), transport);
        let attempts = Attempts { output, files, terminals, workers: actors.workers(), hosts };
        let parts = RouterParts {
            consensus: consensus.clone(),
            members,
            link: link.clone(),
            attempts,
            room: SubmitGate::default(),
            trust,
            about: about(rig.key(0)),
        };
        let router = RequestRouter::new(parts, &Config::load(&Sources::default()).unwrap());
        tokio::spawn(router.clone().follow());
        Self { router, consensus, actors, link, _rig: rig, _directory: directory }
    }

    async fn stop(self) {
        self.router.close();
        self.actors.stop(Duration::from_secs(5)).await;
        self.consensus.shutdown().await;
        self.link.stop().await;
    }

    async fn ask(&self, caller: &Caller, request: Request) -> Result<Reply, ErrorBody> {
        soon(self.router.answer(caller, Box::new(request), |response| response.outcome)).await
    }

    async fn submit(&self, caller: &Caller, job: JobRequest) -> JobId {
        let job_id = JobId::from_parts(SystemClock.wall_ms(), rand::random());
        let submitted = self.ask(caller, Request::Submit(Box::new(Submit { job_id, job }))).await.unwrap();
        assert!(matches!(submitted, Reply::Submitted(_)), "{submitted:?}");
        job_id
    }

    async fn job(&self, caller: &Caller, job: JobId) -> JobView {
        let query = JobQuery { job, read: ReadLevel::Linearizable };
        let Ok(Reply::Job(job)) = self.ask(caller, Request::Info(query)).await else { panic!("{job} is known") };
        *job
    }

    async fn ended(&self, caller: &Caller, job: JobId) -> JobView {
        let wait = Wait { job, timeout_ms: 30_000, read: ReadLevel::Linearizable };
        let Ok(Reply::Waited(job)) = self.ask(caller, Request::Wait(wait)).await else { panic!("{job} is known") };
        assert!(job.state.is_ended(), "{job:?}");
        *job
    }

    /// The next call that a worker is given.
    async fn call(&self, caller: &Caller, worker: RequestId) -> Call {
        let mut after = 0;
        loop {
            let asked = TakeWork { worker, after, timeout_ms: 10_000 };
            let Ok(Reply::Work(page)) = self.ask(caller, Request::TakeWork(asked)).await else { panic!("it works") };
            after = page.next;
            if let Some(WorkOrder::Run(call)) = page.orders.into_iter().next() {
                return *call;
            }
        }
    }

    async fn report(&self, caller: &Caller, worker: RequestId, call: &Call, outcome: CallOutcome) {
        let ends = vec![CallEnd { wall_ms: 1, ..CallEnd::new(call.job, call.fence, outcome) }];
        let report = ReportWork { worker, ends, progress: Vec::new(), keeps: None };
        assert_eq!(self.ask(caller, Request::ReportWork(report)).await, Ok(Reply::WorkReported));
    }

    async fn print(&self, caller: &Caller, worker: RequestId, said: CallOutput) -> Result<Reply, ErrorBody> {
        self.ask(caller, Request::ReportOutput(ReportOutput { worker, output: vec![said] })).await
    }

    /// All output of a job that has ended.
    async fn output(&self, caller: &Caller, job: JobId) -> Vec<OutputPiece> {
        let query = FollowQuery {
            job,
            from: OutputPlace::START,
            attempt: None,
            stream: None,
            since_ms: 0,
            timeout_ms: 0,
            read: ReadLevel::Linearizable,
        };
        match self.ask(caller, Request::Follow(query)).await {
            Ok(Reply::Output(page)) if page.ended.is_some() => page.pieces,
            other => panic!("no output: {other:?}"),
        }
    }

    async fn events(&self, from: u64, timeout_ms: u64) -> Result<EventPage, ErrorBody> {
        let query = EventsQuery { from: Some(from), limit: None, timeout_ms, read: ReadLevel::Linearizable };
        match self.ask(&caller(1), Request::Events(query)).await? {
            Reply::Events(page) => Ok(page),
            other => panic!("no events: {other:?}"),
        }
    }
}

fn open_files(
    rig: &Rig,
    directory: &std::path::Path,
    consensus: &Consensus,
    trust: Trust,
    transport: QuicTransport,
) -> Files {
    let overrides = vec![("node.data_dir".to_owned(), directory.display().to_string())];
    let config = Config::load(&Sources { overrides, ..Sources::default() }).unwrap();
    let own = quorla_platform::transport::Peer { raft_id: 0, node_key: rig.key(0).0, address: String::new() };
    let source = Source::Here(consensus.clone());
    files::open(
        &config,
        files::FileStoreParts { own, source, trust, transport, bucket: None, sealer: Default::default() },
    )
    .unwrap()
}

async fn start_actors(rig: &Rig, consensus: &Consensus, transport: &QuicTransport) -> Actors {
    let replica = ConsensusReplica::new(consensus.clone(), Arc::new(transport.clone()), Arc::new(SystemClock));
    let replica = Arc::new(replica);
    let draw_boot_id = || BootId((u128::from(SystemClock.wall_ms()) << 64) | u128::from(rand::random::<u64>()));
    let agent = AgentSettings {
        key: NodeKey(rig.key(0).0),
        name: "n1".to_owned(),
        capacity: Resources { slots: 1, ..Resources::default() },
        labels: BTreeMap::new(),
        command_version: COMMAND_VERSION,
        lease: quorla_actors::lease::LeaseTerms::default(),
        disk: watch::channel(DiskLevel::Fine).1,
        draw_boot_id: Arc::new(draw_boot_id),
        pool_token: None,
    };
    let membership = MembershipSettings { nodes_expected: 1, replace_every: Duration::from_secs(60) };
    let scheduler = SchedulerSettings::default();
    let restarts = RestartBudget::default();
    let ground =
        Ground { replica: Arc::clone(&replica) as _, group: replica, kind: Arc::new(Idle), loads: Arc::new(NoLoads) };
    let capacity_low_after = quorla_actors::pools::CAPACITY_LOW_AFTER;
    Actors::start(Settings { agent, scheduler, membership, restarts, capacity_low_after }, ground).await.unwrap()
}

/// A caller with a token for workers.
fn caller(number: u8) -> Caller {
    let key = [number; 32];
    let peer = ClientPeer {
        principal: KeyId(key),
        name: String::new(),
        role: TokenRole::Worker,
        shown: ClientCredential::Member,
        team: None,
    };
    Caller::new(peer)
}

/// Opens a worker that doubles.
async fn open(site: &Site, caller: &Caller) -> RequestId {
    let worker = RequestId::from_parts(SystemClock.wall_ms(), 1);
    let opening = OpenWorker {
        worker,
        name: "doubler".to_owned(),
        functions: vec![Function::named("double")],
        slots: 1,
        labels: BTreeMap::new(),
        reads_files: false,
        runs_trials: false,
        sources: None,
        schedules: BTreeMap::new(),
    };
    let Ok(Reply::Work(page)) = site.ask(caller, Request::OpenWorker(Box::new(opening))).await else {
        panic!("it opens");
    };
    assert!(page.orders.is_empty() && page.lease_ms > 0 && !page.closing, "{page:?}");
    worker
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_before_the_oldest_version_is_refused_at_its_greeting() {
    let site = Site::start().await;
    let me = caller(1);
    let oldest = u16::from(quorla_api::version::OLDEST_VERSION);
    let hello = |version| Request::Hello(quorla_api::Hello { version, agent: "test".to_owned(), team: None });
    let refused = site.ask(&me, hello(oldest - 1)).await.unwrap_err();
    assert!(refused.code == ErrorCode::VersionUnsupported && refused.message.contains("older than 0.4.0"), "{refused}");
    assert!(matches!(site.ask(&me, hello(oldest)).await, Ok(Reply::Welcome(_))));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_takes_a_call_and_its_job_has_the_result() {
    let site = Site::start().await;
    let me = caller(1);
    let job = site.submit(&me, JobRequest::call("double", &21).unwrap()).await;
    let waits = site.job(&me, job).await.reason.unwrap();
    assert!(waits.contains("no worker offers the function double"), "{waits}");
    let worker = open(&site, &me).await;
    let call = site.call(&me, worker).await;
    assert_eq!((call.job, call.function.as_str(), call.input.as_bytes()), (job, "double", &b"21"[..]));

    // Another caller can't end the call, even if it knows the id.
    site.report(&caller(2), worker, &call, CallOutcome::Done("0".into())).await;
    let progress = Progress { permille: Some(500), message: "half".to_owned() };
    let said = CallProgress { job, fence: call.fence, progress: progress.clone() };
    let report = ReportWork { worker, ends: Vec::new(), progress: vec![said], keeps: None };
    site.ask(&me, Request::ReportWork(report)).await.unwrap();
    let noted = async {
        while site.job(&me, job).await.attempts[0].progress.as_ref() != Some(&progress) {
            tokio::task::yield_now().await;
        }
    };
    soon(noted).await;

    site.report(&me, worker, &call, CallOutcome::Done("42".into())).await;
    let ended = site.ended(&me, job).await;
    assert_eq!((ended.state, ended.node.as_deref()), (JobState::Succeeded, Some("doubler")));
    assert_eq!((ended.function, ended.result), (Some(Function::named("double")), Some("42".into())));
    let output = site.output(&me, job).await;
    let [OutputPiece::Record(record), OutputPiece::AttemptEnded { attempt: 1 }] = output.as_slice() else {
        panic!("{output:?}");
    };
    assert_eq!((record.sequence, record.bytes.as_bytes()), (1, &b"42"[..]));

    let failing = site.submit(&me, JobRequest::call("double", "x").unwrap()).await;
    let call = site.call(&me, worker).await;
    let outcome = CallOutcome::Failed { code: 3, message: "no number\nat line 1".to_owned() };
    site.report(&me, worker, &call, outcome).await;
    let ended = site.ended(&me, failing).await;
    assert_eq!((ended.state, ended.reason.as_deref()), (JobState::Failed, Some("no number")));
    assert_eq!((ended.attempts[0].exit_code, ended.result), (Some(3), None));
    tells_nodes_and_workers_apart(&site, &me).await;
    site.stop().await;
}

async fn tells_nodes_and_workers_apart(site: &Site, me: &Caller) {
    let Ok(Reply::Workers(workers)) = site.ask(me, Request::Workers(ReadLevel::Linearizable)).await else {
        panic!("workers are listed");
    };
    let [worker] = workers.as_slice() else { panic!("{workers:?}") };
    assert_eq!((worker.name.as_str(), worker.node.as_str(), worker.slots), ("doubler", "n1", 1));
    assert_eq!(worker.functions, [Function::named("double")]);
    let Ok(Reply::Nodes(nodes)) = site.ask(me, Request::Nodes(ReadLevel::Linearizable)).await else {
        panic!("nodes are listed");
    };
    assert_eq!(nodes.iter().map(|node| node.name.as_str()).collect::<Vec<_>>(), ["n1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_that_outlives_its_grace_is_stuck_until_its_worker_reports_its_end() {
    let site = Site::start().await;
    let me = caller(1);
    let worker = open(&site, &me).await;
    let job = site.submit(&me, JobRequest { kill_grace_ms: 1, ..JobRequest::call("double", &21).unwrap() }).await;
    let call = site.call(&me, worker).await;
    let request_id = RequestId::from_parts(SystemClock.wall_ms(), 2);
    site.ask(&me, Request::Cancel(Cancel { request_id, job, reason: None, idempotency_key: None })).await.unwrap();
    let stuck = async || match site.ask(&me, Request::Overview(OverviewRequest::Stuck(ReadLevel::Linearizable))).await {
        Ok(Reply::Overview(OverviewReply::Stuck(stuck))) => stuck.groups,
        other => panic!("no list: {other:?}"),
    };
    let shown = async {
        let mut after = 0;
        loop {
            // This renews the lease.
            let asked = TakeWork { worker, after, timeout_ms: 100 };
            let Ok(Reply::Work(page)) = site.ask(&me, Request::TakeWork(asked)).await else { panic!("it works") };
            after = page.next;
            if let Some(group) = stuck().await.pop() {
                return group;
            }
        }
    };
    let group = soon(shown).await;
    assert_eq!((group.reason, group.job, group.name.as_deref()), (StuckReason::DoesNotStop, Some(job), Some("double")));
    assert!(group.why.ends_with("the worker doubler"), "{}", group.why);
    assert_eq!(site.job(&me, job).await.state, JobState::Stopping);

    site.report(&me, worker, &call, CallOutcome::GivenUp).await;
    assert_eq!(site.ended(&me, job).await.state, JobState::Cancelled);
    assert!(stuck().await.is_empty());
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_call_printed_is_shown_before_its_result() {
    let site = Site::start().await;
    let me = caller(1);
    let worker = open(&site, &me).await;
    let job = site.submit(&me, JobRequest::call("double", &21).unwrap()).await;
    let call = site.call(&me, worker).await;
    let said = |text: &str| CallOutput { job, fence: call.fence, text: text.to_owned(), bytes_omitted: 7 };
    let refused = site.print(&caller(2), worker, said("of another client")).await.unwrap_err();
    assert_eq!(refused.code, ErrorCode::WorkerIsGone);
    let kept = "\u{e4}".repeat(PRINTED_BYTES_MAX / 2 - 1) + "x";
    for output in [
        said("replaced"),
        said(&format!("\u{e4}{kept}")),
        CallOutput { job: JobId::from_u128(1), ..said("of another job") },
        CallOutput { fence: call.fence + 1, ..said("of another attempt") },
    ] {
        assert_eq!(site.print(&me, worker, output).await, Ok(Reply::OutputReported));
    }
    site.report(&me, worker, &call, CallOutcome::Done("42".into())).await;
    assert_eq!(site.ended(&me, job).await.result, Some("42".into()));

    let output = site.output(&me, job).await;
    let [OutputPiece::Gap(gap), OutputPiece::Record(printed), OutputPiece::Record(result), _] = output.as_slice()
    else {
        panic!("{output:?}");
    };
    assert_eq!(*gap, OutputGap { attempt: 1, from: 1, until: Some(2), reason: GapReason::Expired });
    assert_eq!((printed.sequence, printed.stream), (2, OutputStream::Stderr));
    assert!(printed.bytes.as_bytes() == kept.as_bytes(), "the end that fits, of whole characters");
    assert_eq!((result.stream, result.bytes.as_bytes()), (OutputStream::Stdout, &b"42"[..]));
    let query = LogsQuery { job, attempt: None, read: ReadLevel::Linearizable };
    let Ok(Reply::Logs(logs)) = site.ask(&me, Request::Logs(query)).await else { panic!("it is recorded") };
    assert_eq!((logs.stdout.bytes.as_bytes(), logs.stderr.bytes_omitted), (&b"42"[..], 7 + 2));
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn events_follow_without_a_gap_and_those_that_expired_are_refused() {
    let site = Site::start().await;
    let me = caller(1);
    let oldest = site.events(0, 0).await.unwrap();
    assert!(oldest.events.iter().map(|event| event.sequence).eq(0..oldest.next), "{oldest:?}");
    assert!(oldest.events.iter().any(|event| event.kind == "node_registered"), "{oldest:?}");

    let following = async {
        let mut from = oldest.next;
        loop {
            let page = site.events(from, 30_000).await.unwrap();
            assert!(page.events.iter().map(|event| event.sequence).eq(from..page.next), "{page:?}");
            from = page.next;
            if let Some(event) = page.events.into_iter().find(|event| event.kind == "job_submitted") {
                return event;
            }
        }
    };
    let (event, job) = tokio::join!(following, site.submit(&me, JobRequest::call("nobodys", &1).unwrap()));
    assert_eq!(event.job, Some(job));
    for _ in 0..2 {
        site.submit(&me, JobRequest::call("nobodys", &1).unwrap()).await;
    }

    let first = async || site.events(0, 0).await.unwrap().events[0].sequence;
    for _ in 0..2 {
        let expire = encode_command(&Command::ExpireEvents { pages: vec![first().await] });
        let reply = site.consensus.propose(Lane::Owner, expire).await.unwrap();
        assert_eq!(reply, quorla_ledger::Reply::Expired { records: 1 });
    }
    let horizon = first().await;
    let refused = site.events(1, 0).await.unwrap_err();
    assert_eq!(refused.code, ErrorCode::EventsCompacted);
    assert!(refused.message.contains(&format!("is {horizon}")), "{refused:?}");
    assert_eq!(site.events(horizon, 0).await.unwrap().events[0].sequence, horizon);
    site.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_that_is_repeated_with_a_later_start_shows_the_start_of_its_job() {
    let site = Site::start().await;
    let me = caller(1);
    let start_ms = SystemClock.wall_ms() + 3_600_000;
    for asked_ms in [start_ms, start_ms + 1_000] {
        let idempotency_key = Some("nightly".to_owned());
        let job = JobRequest { not_before_ms: Some(asked_ms), idempotency_key, ..JobRequest::new(["true"]) };
        let job_id = JobId::from_parts(SystemClock.wall_ms(), rand::random());
        let reply = site.ask(&me, Request::Run(Box::new(Submit { job_id, job }))).await;
        let Ok(Reply::Waited(shown)) = reply else { panic!("{reply:?}") };
        assert_eq!(shown.terms.unwrap().not_before_ms, Some(start_ms));
    }
    site.stop().await;
}
