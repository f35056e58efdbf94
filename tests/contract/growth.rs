//! What requests, replies, commands and records have gained since the first release.

mod definitions;
mod kept_events;
mod limits;
mod models;
mod networks;
mod pages;
mod promises;
mod services;
mod steps;
mod stops;
mod teams;

use quorla_actors::messages::{ToLeader, Work};
use quorla_client::{
    ArrayView, AttemptView, Call, CallEnd, CountedResources, CreateToken, DrainView, ErrorCode, JobHistory, JobId,
    JobRequest, JobSummary, JobView, OutputPage, OutputPlace, PauseView, QueueRequest, QueueView, ReadLevel, Reply,
    Request, Restart, RevokedKey, TokenLimits, TokenRole, TokenView, Welcome, codec::GROWTH, growth::Sample,
};
use quorla_ledger::{
    array::{ArrayProgress, ArrayRecord},
    command::{self, Command},
    extract::Extract,
    ids::{Fence, NodeId, Principal, TeamId, TokenId},
    outcome::{AttemptEnd, Exit, StopCause, Usage},
    record::{AttemptRecord, Drain, JobRecord, MetaRecord, Stored},
    reply::{Refusal, Rejection},
    spec::{Demand, Lack, Resources, check::SpecFault},
    step::Requester,
    token::Token,
    trust::Trust,
    units::{Bytes, Millis},
};
use quorla_node::answer::convert;
use quorla_output_store::Stream;

fn gpu() -> CountedResources {
    "gpu=1".parse().unwrap()
}

fn job() -> JobRequest {
    JobRequest { counted_resources: gpu(), ..JobRequest::new(["true"]) }
}

#[test]
fn each_row_of_the_table_is_about_a_type_that_an_older_version_can_read() {
    let terms = convert::shown_terms(convert::spec(job()));
    let lack = Lack::Counted { name: "gpu".to_owned(), missing: 1 };
    let resources = Resources { counted_resources: gpu(), ..Resources::default() };
    let queue = QueueView { delayed: 1, ..QueueView::idle("a") };
    let extract = Extract::of(&Trust::default(), None, 2);
    let node = node();
    let work = Work::from(convert::spec(job()));
    let show = QueueRequest::Info { queue: "a".to_owned(), read: ReadLevel::Stale };
    let request = Request::Queue(show);
    let reply = Reply::OutputReported;
    let job = job();
    let steps = steps();
    let command = command();
    let mut samples: Vec<&dyn Sample> =
        vec![&job, &terms, &lack, &resources, &queue, &extract, &node, &work, &request, &reply, &command];
    let keys = keys();
    let people = people();
    let files = files();
    samples.extend(steps.iter().chain(&keys).chain(&people).chain(&files).map(|sample| &**sample));
    let webhooks = webhooks();
    samples.extend(webhooks.iter().map(|sample| &**sample));
    let secrets = secrets();
    samples.extend(secrets.iter().map(|sample| &**sample));
    let definitions = definitions::samples();
    samples.extend(definitions.iter().map(|sample| &**sample));
    let clean_up = steps::samples();
    samples.extend(clean_up.iter().map(|sample| &**sample));
    let teams: Vec<_> = teams::samples().into_iter().chain(networks::samples()).collect();
    samples.extend(teams.iter().map(|sample| &**sample));
    let services = services::samples();
    samples.extend(services.iter().map(|sample| &**sample));
    let takeovers = takeovers();
    samples.extend(takeovers.iter().map(|sample| &**sample));
    let kept_events = kept_events::samples();
    samples.extend(kept_events.iter().map(|sample| &**sample));
    let models = models::samples();
    samples.extend(models.iter().map(|sample| &**sample));
    let cached = cached();
    samples.extend(cached.iter().map(|sample| &**sample));
    let promises: Vec<_> = promises::samples().into_iter().chain(stops::samples()).collect();
    samples.extend(promises.iter().map(|sample| &**sample));
    let limits: Vec<_> = limits::samples().into_iter().chain(pages::samples()).collect();
    samples.extend(limits.iter().map(|sample| &**sample));
    let wrong = GROWTH.check(&samples);
    assert_eq!(wrong, [""; 0]);
}

/// Types of the ledger that have the same names as some of the API.
fn command() -> (Command, quorla_ledger::reply::Reply) {
    let request = command::Request {
        principal: Principal([0; 32]),
        id: JobId::from_parts(1, 1),
        key: None,
        team: TeamId::DEFAULT,
        trace: None,
    };
    let submit = command::Submit { request, spec: convert::spec(job()), seed: 0 };
    (Command::Submit(submit), quorla_ledger::reply::Reply::PauseIsSet)
}

/// What came with steps.
fn steps() -> Vec<Box<dyn Sample>> {
    let waiting_job = r#"{"id": "04hmasw9nf6yy093-01hf7yat00", "name": "plan", "command": ["true"], "state": "queued",
        "queue": "default", "priority": 50, "labels": {}, "submitted_ms": 1, "attempts_total": 0, "attempts": [],
        "phase": "waiting", "steps": 3}"#;
    let summary = r#"{"id": "04hmasw9nf6yy093-01hf7yat00", "name": "plan", "state": "queued", "queue": "default",
        "priority": 50, "submitted_ms": 1, "attempts": 0, "paused": false, "phase": "waiting"}"#;
    let view: JobView = serde_json::from_str(waiting_job).unwrap();
    let summary: JobSummary = serde_json::from_str(summary).unwrap();
    let notification = serde_json::from_str(r#"{"state": "dropped", "tries": []}"#).unwrap();
    let step = serde_json::json!({"number": 0, "name": "a", "count": 0, "job": summary, "steps": 0, "kind": "undo"});
    let requester = Requester { job: JobId::from_parts(1, 1), fence: Fence(1) };
    vec![
        Box::new(convert::spec(JobRequest { restart: Restart::Never, ..job() })),
        Box::new(JobHistory { job: view.clone(), events: vec![], incomplete: false, notification }),
        Box::new(view),
        Box::new(summary),
        Box::new(serde_json::from_value::<quorla_client::StepView>(step).unwrap()),
        Box::new(kept::<JobRecord>("JobWaiting ")),
        Box::new(Command::AwaitSteps(command::AwaitSteps { requester, steps: vec![], any: false })),
        Box::new(Demand { node: Some(NodeId(1)), ..Demand::default() }),
        Box::new(ErrorCode::AttemptIsOver),
        Box::new(Refusal::AfterIsUnknown { job: JobId::from_parts(1, 1) }),
        Box::new(Rejection::OtherFiles),
        Box::new(StopCause::Wait),
        Box::new(Exit::Idle),
        Box::new(quorla_ledger::outcome::StartFailure::Secret),
        Box::new(quorla_ledger::reply::Reply::StepsAwaited),
    ]
}

/// What came with keys, states, limits of queues, live output and definitions.
fn keys() -> Vec<Box<dyn Sample>> {
    let call = r#"{"job": "04hmasw9nf6yy093-01hf7yat00", "fence": 1, "attempt": 1, "function": "chat", "input": "1", "key": "ann"}"#;
    let end = r#"{"job": "04hmasw9nf6yy093-01hf7yat00", "fence": 1, "outcome": "given_up", "state": "{}"}"#;
    let view = r#"{"number": 2, "fence": 1, "node": "n1", "outcome": "running", "assigned_ms": 1, "resumes": true}"#;
    let call: Call = serde_json::from_str(call).unwrap();
    let end: CallEnd = serde_json::from_str(end).unwrap();
    let view: AttemptView = serde_json::from_str(view).unwrap();
    let pieces = vec![];
    let next = OutputPlace::START;
    let restarts = vec![OutputPlace::START];
    let attempt = kept::<JobRecord>("JobWaiting ").attempts.remove(0);
    vec![
        Box::new(call),
        Box::new(end),
        Box::new(view),
        Box::new(OutputPage { pieces, next, caught_up: true, ended: None, restarts, result: None }),
        Box::new(AttemptRecord { resumes: true, ..attempt }),
        Box::new(AttemptEnd { has_output: true, ..AttemptEnd::new(Exit::Code(0), Usage::default()) }),
        Box::new(MetaRecord { state_bytes: Bytes(1), ..kept("Meta ") }),
        Box::new(SpecFault::AfterIsInvalid),
        Box::new(ToLeader::Started { fences: vec![Fence(1)] }),
        Box::new(Stream::Restart),
        Box::new(kept::<JobRecord>("JobFailedByStep ")),
        Box::new(kept::<ArrayProgress>("ProgressBlocked ")),
        Box::new(kept::<ArrayRecord>("ArrayOfRun ")),
    ]
}

/// What came with roles, names and limits of tokens.
fn people() -> Vec<Box<dyn Sample>> {
    fn read<T: Sample + serde::de::DeserializeOwned + 'static>(json: &str) -> Box<dyn Sample> {
        Box::new(serde_json::from_str::<T>(json).unwrap())
    }
    let array = r#"{"id": "04hmasw9nf6yy093-01hf7yat00", "name": "a", "command": [], "state": "queued", "queue": "q",
        "priority": 50, "labels": {}, "first": 0, "last": 0, "has_items": false, "submitted_ms": 1, "now_ms": 1,
        "tasks": {"queued": 1, "running": 0, "stopping": 0, "backing_off": 0, "succeeded": 0, "failed": 0,
        "cancelled": 0, "deadline_exceeded": 0}, "submitted_by": "ann"}"#;
    let welcome = r#"{"version": 2, "cluster_id": "c", "node": "n", "principal": "p", "server_time_ms": 1,
        "is_leader": true, "addresses": [], "name": "ann", "role": "viewer", "cluster_name": "c"}"#;
    let by = Some(Principal([1; 32]));
    let person = Some("ann".to_owned());
    vec![
        read::<ArrayView>(array),
        read::<Welcome>(welcome),
        read::<quorla_client::Hello>(r#"{"version": 2, "agent": "a", "team": "red"}"#),
        read::<quorla_client::WorkerView>(
            r#"{"name": "w", "node": "n", "functions": [], "slots": 1, "running": 0, "since_ms": 1, "closing": false,
            "labels": {}, "team": "red"}"#,
        ),
        read::<quorla_client::StuckGroup>(
            r#"{"reason": "runs_are_skipped", "why": "", "jobs": 1, "queue": "q", "since_ms": 1, "team": "red"}"#,
        ),
        read::<quorla_client::EventView>(r#"{"sequence": 1, "at_ms": 1, "kind": "k", "detail": "", "team": "red"}"#),
        read::<quorla_client::SessionView>(
            r#"{"id": "04hmasw9nf6yy093-01hf7yat00", "name": "s", "state": "queued", "submitted_by": "ann",
            "submitted_ms": 1, "resumes": false, "team": "red"}"#,
        ),
        read::<CreateToken>(r#"{"id": "ab", "role": "client", "replaces": false, "limits": {"queues": ["q"]}}"#),
        read::<TokenView>(r#"{"name": "t", "role": "client", "since_ms": 1, "person": "ann"}"#),
        read::<PauseView>(r#"{"by": "ab", "since_ms": 1, "by_name": "ann"}"#),
        read::<RevokedKey>(r#"{"key": "ab", "since_ms": 1, "by_name": "ann"}"#),
        read::<DrainView>(r#"{"since_ms": 1, "leaves": false, "by": "ann"}"#),
        Box::new(quorla_ledger::audit::AuditCommand::TakeKeyboard {
            by: Principal([1; 32]),
            team: TeamId::DEFAULT,
            job: JobId::from_parts(1, 1),
            from: None,
        }),
        Box::new(TokenRole::Viewer),
        Box::new(Drain { since: Millis(1), until: None, reason: None, leaves: false, shrinks: false, by }),
        Box::new(Token {
            id: TokenId([1; 32]),
            name: "t".to_owned(),
            role: TokenRole::Client,
            by,
            at: Millis(1),
            until: None,
            joined: None,
            person,
            limits: TokenLimits::default(),
            team: None,
            inputs: false,
            pool: None,
            logins: vec![TokenId([2; 32])],
        }),
    ]
}

/// What came with takeovers, and with encryption.
fn takeovers() -> Vec<Box<dyn Sample>> {
    let status = r#"{"cluster_id": "c", "cluster_name": "c", "answered_by": "n", "term": 1, "applied_index": 1,
        "jobs_live": 0, "nodes": [], "needs": {"command_version": 3, "data_format": 1},
        "takeover": {"node": "west", "generation": 1, "at_ms": 1}}"#;
    let storage = quorla_ledger::ids::StorageId(1);
    let takeover = quorla_ledger::takeover::Takeover { generation: 1, storage, node: "west".to_owned(), at: Millis(1) };
    vec![
        Box::new(serde_json::from_str::<quorla_client::ClusterStatus>(status).unwrap()),
        Box::new(
            serde_json::from_str::<quorla_consensus::AdmitRequest>(r#"{"storage": 1, "address": "a", "key": 1}"#)
                .unwrap(),
        ),
        Box::new(quorla_ledger::record::ClusterRecord { takeover: Some(takeover), ..kept("Cluster ") }),
    ]
}

/// What the cache and fair shares have gained.
fn cached() -> Vec<Box<dyn Sample>> {
    use quorla_ledger::{
        cache::{CacheEntry, CacheKey, CacheOwner, CacheSource, CacheStage, Unkept},
        team::{TeamTally, TurnEnds},
    };
    let worker =
        r#"{"worker": "04hmasw9nf6yy093-01hf7yat00", "name": "w", "functions": [], "slots": 1, "sources": {}}"#;
    vec![
        Box::new(CacheStage::Competes { request: CacheKey([1; 32]), line: CacheKey([2; 32]) }),
        Box::new(Unkept::StepInputsUnknown),
        Box::new(CacheEntry {
            source: CacheSource { job: JobId::from_parts(1, 1), fence: Fence(1) },
            at: Millis(1),
            until: Millis(2),
            tails: quorla_ledger::outcome::Tails::default(),
            saved: None,
            masked: quorla_ledger::outcome::Masked::default(),
            owner: Some(Box::new(CacheOwner { team: TeamId::DEFAULT, labels: [].into(), keys: Vec::new() })),
        }),
        Box::new(TeamTally { turn_ends: TurnEnds { cpu: 1, ..TurnEnds::default() }, ..TeamTally::default() }),
        Box::new(serde_json::from_str::<quorla_client::OpenWorker>(worker).unwrap()),
    ]
}

/// What came with file sets.
fn files() -> Vec<Box<dyn Sample>> {
    let worker =
        r#"{"worker": "04hmasw9nf6yy093-01hf7yat00", "name": "w", "functions": [], "slots": 1, "reads_files": true}"#;
    let status = r#"{"sets": 1, "bytes": 1, "bytes_max": 1, "output_bytes": 0, "sets_lost": 0,
        "voters": [{"node": "n1", "last_copies": 1}]}"#;
    let status: quorla_client::StoreStatus = serde_json::from_str(status).unwrap();
    vec![
        Box::new(status.voters[0].clone()),
        Box::new(status),
        Box::new(quorla_client::FilesRequest::HoldForBackup { backup: 1, holds: true }),
        Box::new(quorla_ledger::files::FilesCommand::HoldForBackup(1, Millis(1))),
        Box::new(quorla_ledger::files::FilesRefusal::WorkspaceIsInUse { job: JobId(1) }),
        Box::new(quorla_ledger::files::NameRecord {
            name: "w".to_owned(),
            versions: Vec::new(),
            given: vec![quorla_ledger::files::GivenFiles { version: 1, files: Vec::new() }],
            has_separate_home: true,
        }),
        Box::new(quorla_ledger::files::FilesHead { holds: vec![(1, Millis(1))], ..Default::default() }),
        Box::new(convert::spec(job().save("out")).program.options),
        Box::new(quorla_ledger::token::TokenRefusal::FilesNameIsShared { name: "a".to_owned() }),
        Box::new(quorla_client::Saved { warnings: vec!["w".to_owned()], ..quorla_client::Saved::default() }),
        Box::new(quorla_client::FileSet {
            digest: quorla_client::FilesDigest([1; 32]),
            bytes: 1,
            entries: 1,
            stored_ms: 1,
            shortfall: Some(quorla_client::Shortfall::default()),
        }),
        Box::new(TokenLimits { files_bytes_max: Some(1), ..TokenLimits::default() }),
        Box::new(serde_json::from_str::<quorla_client::OpenWorker>(worker).unwrap()),
    ]
}

/// What webhooks and notifications have gained.
fn webhooks() -> Vec<Box<dyn Sample>> {
    let request = r#"{"name": "n", "headers": {}, "body": "b", "default_id": "i", "compressed": "c"}"#;
    let definition = r#"{"name": "d", "hook_options": {"paused": "skip"}}"#;
    let tried = r#"{"job": "04hmasw9nf6yy093-01hf7yat00", "number": 1, "failure": "gone", "is_final": true}"#;
    let reason = quorla_client::SkipReason::SignatureIsWrong;
    vec![
        Box::new(serde_json::from_str::<quorla_node::hook::HookRequest>(request).unwrap()),
        Box::new(serde_json::from_str::<quorla_client::Definition>(definition).unwrap()),
        Box::new(quorla_node::hook::HookOutcome::Skipped { is_silent: false }),
        Box::new(quorla_client::HookScheme::Shopify),
        Box::new(command::Delivery {
            name: "d".to_owned(),
            id: None,
            event: None,
            input: Vec::new(),
            seed: 0,
            large_input: Some(quorla_client::FilesDigest([1; 32])),
            team: TeamId::DEFAULT,
            trace: None,
            publishes: None,
        }),
        Box::new(serde_json::from_str::<quorla_ledger::notification::NoteTry>(tried).unwrap()),
        Box::new(command::DefinitionCommand::NoteDropped {
            name: "d".to_owned(),
            reason,
            more: 1,
            team: TeamId::DEFAULT,
        }),
    ]
}

/// A record, from the bytes that the ledger's own tests keep.
fn kept<T: serde::de::DeserializeOwned>(name: &str) -> T {
    let kept = concat!(
        include_str!("../../ledger/tests/ledger/golden/records_v1.hex"),
        include_str!("../../ledger/tests/ledger/golden/arrays_v1.hex")
    );
    let digits = kept.lines().find_map(|line| line.strip_prefix(name)).unwrap();
    let pairs = digits.as_bytes().chunks(2).map(|pair| std::str::from_utf8(pair).unwrap());
    let bytes: Vec<u8> = pairs.map(|pair| u8::from_str_radix(pair, 16).unwrap()).collect();
    let Stored::V1(record) = quorla_ledger::codec::decode(&bytes).unwrap();
    record
}

/// A node in a list, as JSON: it has many fields.
fn node() -> quorla_client::NodeView {
    let json = r#"{"name": "n1", "key": "k", "role": "leader", "raft_id": 1, "address": null, "http_address": null,
        "applied_index": 1, "lag": 0, "slots_used": 0, "slots_total": 1, "cpu_milli_total": 1, "memory_bytes_total": 1,
        "reachable": true, "unreachable_ms": null, "draining": false, "labels": {}, "rss_bytes": null, "version": null,
        "disk": "fine", "drain": null, "command_version": 2, "counted_resources": {"gpu": 2},
        "counted_resources_free": {"gpu": 1}, "stopping": true}"#;
    serde_json::from_str(json).unwrap()
}

#[test]
fn a_job_that_uses_nothing_new_is_sent_as_before_and_another_one_is_refused_by_an_older_server() {
    let version = |job: &JobRequest| GROWTH.encode(job, &mut Vec::new()).unwrap();
    assert_eq!((version(&JobRequest::new(["true"])), version(&job())), (1, 2));
}

/// What came with secrets that are not masked.
fn secrets() -> Vec<Box<dyn Sample>> {
    use quorla_client::SecretUsers;
    use quorla_ledger::secret::{Sealed, SecretCommand, SecretRecord};

    let id = JobId::from_parts(1, 1);
    let by = Principal([0; 32]);
    let name = || "db".to_owned();
    let request = command::Request { principal: by, id, key: None, team: TeamId::DEFAULT, trace: None };
    let sealed = Sealed { root: quorla_ledger::ids::RootId([0; 32]), bytes: Vec::new() };
    let set = r#"{"request_id": "04hmasw9nf6yy093-01hf7yat00", "name": "db", "value": "v", "no_mask": true}"#;
    let view = r#"{"name": "db", "version": 1, "changed_ms": 1, "by": "ann", "lost": false, "no_mask": true}"#;
    let restrict = r#"{"Restrict": {"request_id": "04hmasw9nf6yy093-01hf7yat00", "name": "db", "allow": {}}}"#;
    vec![
        Box::new(SecretCommand::Restrict { request: request.clone(), name: name(), allow: SecretUsers::default() }),
        Box::new(SecretCommand::Set {
            request,
            name: name(),
            value: sealed.clone(),
            fingerprint: [0; 16],
            no_mask: true,
            allow: None,
        }),
        Box::new(SecretRecord {
            name: name(),
            value: sealed,
            version: 1,
            at: Millis(1),
            by,
            no_mask: true,
            restriction: None,
        }),
        Box::new(serde_json::from_str::<quorla_client::SecretRequest>(restrict).unwrap()),
        Box::new(serde_json::from_str::<quorla_client::SetSecret>(set).unwrap()),
        Box::new(serde_json::from_str::<quorla_client::SecretView>(view).unwrap()),
    ]
}
