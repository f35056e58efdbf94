//! Every command of version 1, with its version byte.

use std::collections::{BTreeMap, BTreeSet};

use quorla_api::{QueueLimits, Rate};
use quorla_ledger::{
    codec::{self, Decoded},
    command::{
        AdmitStorage, AnswerQuestion, Assign, AwaitSteps, BeginGeneration, ChangeState, Command, CreateToken,
        DefinitionCommand, DrainNode, DrainOrder, EndAttempt, FoundCluster, GraphSpec, LabelNode, PutItems,
        RedeemToken, RegisterNode, Request, RequestStep, RevokeKey, StageRoot, StateChange, Submit, SubmitArray,
        SubmitGraph, Tasks,
    },
    disk::DiskLevel,
    ids::{
        BootId, ChainHash, ClusterId, Epoch, Fence, JobId, KeyId, NodeId, NodeKey, Principal, RootId, StorageId,
        TeamId, TokenId,
    },
    notification::NoteTry,
    outcome::{AttemptEnd, Exit, Progress, StartFailure, Tail, Tails, Usage},
    question::{Answer, Question},
    spec::{
        Backoff, Constraint, Demand, JobSpec, Kill, LabelRule, Limits, Program, Resources, RetryPolicy, Timeouts, When,
    },
    step::Requester,
    token::TokenRole,
    trust::NewRoot,
    units::{Bytes, MilliCpu, Millis},
};

use super::{ADVICE, Golden};

/// Adding a command breaks this match: give it a name, a value below, and a line in the file.
fn name(command: &Command) -> &'static str {
    match command {
        Command::FoundCluster(_) => "FoundCluster",
        Command::AdmitStorage(_) => "AdmitStorage",
        Command::RegisterNode(RegisterNode { host: None, .. }) => "RegisterNode",
        Command::RegisterNode(_) => "RegisterWorker",
        Command::LapseNode { .. } => "LapseNode",
        Command::DrainNode(DrainNode { drain: Some(_), .. }) => "DrainNode",
        Command::DrainNode(_) => "UndrainNode",
        Command::Submit(_) => "Submit",
        Command::Retry { .. } => "Retry",
        Command::Cancel { .. } => "Cancel",
        Command::Assign(_) => "Assign",
        Command::EndAttempt(_) => "EndAttempt",
        Command::FireTimers { .. } => "FireTimers",
        Command::ExpireJobs { .. } => "ExpireJobs",
        Command::ExpireRequests { .. } => "ExpireRequests",
        Command::ExpireEvents { .. } => "ExpireEvents",
        Command::AssertHash { .. } => "AssertHash",
        Command::MarkContentHash => "MarkContentHash",
        Command::RetireNode { .. } => "RetireNode",
        Command::SubmitArray(SubmitArray { tasks: Tasks::Range { .. }, .. }) => "SubmitArray",
        Command::SubmitArray(_) => "SubmitArrayOfItems",
        Command::PutItems(_) => "PutItems",
        Command::StopTasks { .. } => "StopTasks",
        Command::ExpireArray { .. } => "ExpireArray",
        Command::ExpireUpload { .. } => "ExpireUpload",
        Command::PauseJob { .. } => "PauseJob",
        Command::PauseQueue { .. } => "PauseQueue",
        Command::GuardNode { .. } => "GuardNode",
        Command::StopDrained { .. } => "StopDrained",
        Command::LabelNode(_) => "LabelNode",
        Command::RemoveNode { .. } => "RemoveNode",
        Command::StageRoot(_) => "StageRoot",
        Command::ActivateRoot { .. } => "ActivateRoot",
        Command::RemoveRoot { .. } => "RemoveRoot",
        Command::RevokeKey(_) => "RevokeKey",
        Command::ExpireRevocations { .. } => "ExpireRevocations",
        Command::BeginGeneration(_) => "BeginGeneration",
        Command::CreateToken(_) => "CreateToken",
        Command::RedeemToken(_) => "RedeemToken",
        Command::RevokeToken { .. } => "RevokeToken",
        Command::ExpireTokens { .. } => "ExpireTokens",
        Command::SetVoters { .. } => "SetVoters",
        Command::FinishUpgrade { .. } => "FinishUpgrade",
        Command::ExpelNode { .. } => "ExpelNode",
        Command::NoteProgress { .. } => "NoteProgress",
        Command::RequestStep(_) => "RequestStep",
        Command::AwaitSteps(_) => "AwaitSteps",
        Command::ReplaySteps(_) => "ReplaySteps",
        Command::RecordOrder(_) => "RecordOrder",
        Command::StopSteps { .. } => "StopSteps",
        Command::AnswerQuestion(_) => "AnswerQuestion",
        Command::ChangeState(_) => "ChangeState",
        Command::LimitQueue { .. } => "LimitQueue",
        Command::Secret(_) => "Secret",
        Command::Files(_) => "Files",
        Command::Function(_) => "Function",
        Command::Cache(_) => "Cache",
        Command::Team(_) => "Team",
        Command::Service(_) => "Service",
        Command::Cost(_) => "Cost",
        Command::Pool(_) => "Pool",
        Command::History(_) => "History",
        Command::Takeover(_) => "Takeover",
        Command::Erasure(_) => "Erasure",
        Command::WrapDataKey(_) => "WrapDataKey",
        Command::Audit(_) => "Audit",
        Command::Definition(_) => "Definition",
        Command::SubmitGraph(_) => "SubmitGraph",
        Command::Notification(_) => "Notification",
    }
}

fn rich_program() -> Program {
    let mut program = Program::new(["sh", "-c", "exit 7"]);
    program.env = BTreeMap::from([("A".into(), "1".into()), ("B".into(), String::new())]);
    program.working_directory = Some("/tmp".into());
    program.stdin = vec![0, 255, 1].into();
    program.options.limits = Limits {
        cpu_milli: Some(1_500),
        memory_bytes: Some(1 << 30),
        processes: Some(64),
        open_files: Some(256),
        file_bytes: Some(1 << 20),
        core_bytes: Some(0),
    };
    program.options.run_as = Some("web".into());
    program
}

pub(super) fn rich_spec() -> JobSpec {
    let text = |text: &str| text.to_owned();
    let constraint = |label: &str, rule| Constraint { label: text(label), rule };
    JobSpec {
        name: text("name"),
        queue: text("queue"),
        priority: 77,
        program: rich_program(),
        demand: Demand {
            resources: rich_resources(),
            constraints: vec![
                constraint("is", LabelRule::Equals(text("a"))),
                constraint("not", LabelRule::NotEquals(text("b"))),
                constraint("in", LabelRule::In(vec![text("c"), text("d")])),
                constraint("exists", LabelRule::Exists),
            ],
            node: None,
            code: None,
            is_suspect: false,
            team: TeamId::DEFAULT,
        },
        retry: RetryPolicy {
            attempts_max: 5,
            backoff: Backoff::Exponential { base_ms: 100, delay_ms_max: 60_000 },
            jitter_percent: 20,
            retryable_exit_codes: vec![1, 255],
        },
        timeouts: Timeouts { queue_ms: Some(1), attempt_ms: None, job_ms: Some(300_000) },
        not_before_ms: Some(1_700_000_000_000),
        kill: Kill { signal: 15, grace: Millis(5_000) },
        output_tail_bytes: 8_192,
        labels: BTreeMap::from([(text("team"), text("x"))]),
        ..JobSpec::default()
    }
}

pub(super) fn rich_resources() -> Resources {
    Resources { cpu: MilliCpu(1_500), memory: Bytes(1 << 33), slots: 2, ..Resources::default() }
}

pub(super) fn job() -> JobId {
    JobId::from_parts(1_700_000_000_000, 0x0123_4567_89ab_cdef_0123)
}

fn request(key: Option<&str>) -> Request {
    Request {
        principal: Principal([0xaa; 32]),
        id: job(),
        key: key.map(Into::into),
        team: TeamId::DEFAULT,
        trace: None,
    }
}

fn every() -> Vec<Command> {
    let end = AttemptEnd {
        exit: Exit::NotStarted { cause: StartFailure::WorkingDir, message: "no".into() },
        usage: Usage { wall: Millis(1), user: Millis(2), system: Millis(3), rss_max: Bytes(4) },
        state: None,
        has_output: false,
        masked: Default::default(),
        saved: None,
        advice: Default::default(),
        continues: false,
        cached_from: None,
        network: None,
        workspace: None,
        progress: None,
    };
    let tails =
        Tails { stdout: Tail { bytes: b"out".to_vec(), dropped: Bytes(300) }, stderr: Tail::default(), failure: None };
    vec![
        Command::FoundCluster(FoundCluster {
            cluster: ClusterId(1 << 100),
            root: root(None),
            admin: Some(TokenId([7; 32])),
            node: NodeKey([1; 32]),
            storage: StorageId(2),
            voters: 3,
        }),
        Command::AdmitStorage(AdmitStorage { node: NodeKey([2; 32]), storage: StorageId(u128::MAX) }),
        Command::RegisterNode(registration(None)),
        Command::RegisterNode(registration(Some(NodeKey([9; 32])))),
        Command::LapseNode { node: NodeId(3), epoch: Epoch(300) },
        Command::DrainNode(DrainNode { request: request(None), node: NodeId(3), drain: Some(order()) }),
        Command::DrainNode(DrainNode { request: request(None), node: NodeId(3), drain: None }),
        Command::Submit(Submit { request: request(Some("key")), spec: rich_spec(), seed: u64::MAX }),
        Command::Retry { request: request(None), job: JobId(7), seed: 8 },
        Command::Cancel { request: request(None), job: job(), reason: Some("why".into()) },
        Command::Assign(Assign { job: job(), node: NodeId(3), epoch: Epoch(300) }),
        Command::EndAttempt(EndAttempt { job: job(), fence: Fence::new(1, 2), end, tails, refill: true, asked: false }),
        Command::FireTimers { upto: Millis(1_700_000_000_000), max: 240 },
        Command::ExpireJobs { jobs: vec![job(), JobId(1)] },
        Command::ExpireRequests { requests: vec![job()] },
        Command::ExpireEvents { pages: vec![0, 300] },
        Command::AssertHash { index: 512, hash: ChainHash([4; 32]) },
        Command::MarkContentHash,
        Command::RetireNode { node: NodeId(3), epoch: Epoch(300) },
        Command::SubmitArray(array(Tasks::Range { first: 5, last: 300 }, Some(9))),
        Command::SubmitArray(array(Tasks::Items { count: 300, digest: [6; 16] }, None)),
        Command::PutItems(PutItems {
            principal: Principal([7; 32]),
            upload: job(),
            first: 256,
            items: vec!["one".into(), String::new()],
            team: TeamId::DEFAULT,
        }),
        Command::StopTasks { array: job() },
        Command::ExpireArray { array: job() },
        Command::ExpireUpload { upload: job() },
        Command::PauseJob { request: request(None), job: JobId(7), paused: true, reason: Some("why".into()) },
        Command::PauseQueue { request: request(Some("key")), queue: "queue".into(), paused: false, reason: None },
        Command::GuardNode { node: NodeId(3), epoch: Epoch(300), level: DiskLevel::Low },
        Command::StopDrained { node: NodeId(3) },
        Command::LabelNode(LabelNode {
            request: request(None),
            node: NodeId(3),
            set: BTreeMap::from([("zone".into(), "eu".into())]),
            remove: BTreeSet::from(["rack".into()]),
        }),
        Command::RemoveNode { node: NodeId(3) },
        Command::NoteProgress { job: job(), fence: Fence::new(1, 2), progress: progress() },
    ]
}

pub(super) fn question() -> Question {
    Question {
        answers: vec!["yes".into(), "no".into()],
        within: Some(Millis(300)),
        otherwise: Some("no".into()),
        answered_by: vec!["ops".into()],
        answer: Some(Answer { text: "yes".into(), by: Some(Principal([6; 32])) }),
        event: None,
    }
}

pub(super) fn queue_limits() -> QueueLimits {
    QueueLimits { rate: Some(Rate { starts: 5, per_ms: 1_000 }), running_max: Some(300), ..QueueLimits::default() }
}

/// Those about steps.
fn about_steps() -> Vec<Command> {
    let requester = Requester { job: JobId(7), fence: Fence::new(1, 2) };
    vec![
        Command::RequestStep(Box::new(RequestStep {
            request: request(None),
            requester,
            name: "plan".into(),
            count: 300,
            input: [6; 16],
            spec: rich_spec(),
            seed: 4,
            question: Some(Box::new(question())),
            terms: None,
        })),
        Command::AwaitSteps(AwaitSteps { requester, steps: vec![job()], any: false }),
        Command::StopSteps { requester: job() },
        Command::AnswerQuestion(AnswerQuestion {
            request: request(None),
            job: job(),
            answer: "yes".into(),
            above: None,
        }),
        Command::ChangeState(ChangeState {
            request: request(None),
            queue: "queue".into(),
            function: "chat".into(),
            key: "ann".into(),
            change: StateChange::Rollback { to: 300 },
            if_version: None,
        }),
        Command::LimitQueue { request: request(None), queue: "queue".into(), limits: queue_limits() },
        DefinitionCommand::AdvanceRun { run: job() }.into(),
        Command::SubmitGraph(SubmitGraph {
            request: request(None),
            jobs: vec![GraphSpec { spec: rich_spec(), after: vec![(3, When::End)] }],
            seed: 7,
        }),
        Command::Notification(NoteTry {
            job: job(),
            number: 2,
            failure: Some("refused".into()),
            retry_after_ms: None,
            is_final: false,
        }),
    ]
}

fn registration(host: Option<NodeKey>) -> RegisterNode {
    RegisterNode {
        key: NodeKey([3; 32]),
        name: "node-3".into(),
        capacity: rich_resources(),
        labels: BTreeMap::from([("zone".into(), "eu".into())]),
        boot: BootId(9),
        command_version: 1,
        host,
        instance: None,
        survivors: Vec::new(),
        team: TeamId::DEFAULT,
        pool_token: None,
        sources: None,
    }
}

pub(super) fn progress() -> Progress {
    Progress { permille: Some(500), message: "half".into() }
}

/// Those about trust.
fn about_trust() -> Vec<Command> {
    vec![
        Command::StageRoot(StageRoot {
            request: request(None),
            root: root(Some(vec![0x31])),
            overlap: Millis(86_400_000),
        }),
        Command::ActivateRoot { root: RootId([8; 32]) },
        Command::RemoveRoot { root: RootId([9; 32]) },
        Command::RevokeKey(RevokeKey {
            key: KeyId([5; 32]),
            by: Some(Principal([6; 32])),
            reason: Some("lost".into()),
            until: Millis(1_700_000_000_000),
        }),
        Command::ExpireRevocations { keys: vec![KeyId([5; 32])] },
        Command::BeginGeneration(BeginGeneration {
            node: NodeKey([2; 32]),
            name: "node-2".into(),
            storage: StorageId(u128::MAX),
            above: 3,
            root: Some(root(None)),
            restored_at: None,
        }),
        Command::CreateToken(CreateToken {
            person: None,
            limits: Default::default(),
            id: TokenId([7; 32]),
            name: "ci".into(),
            role: TokenRole::Client,
            by: Some(Principal([6; 32])),
            life: Some(Millis(86_400_000)),
            replaces: true,
            team: None,
            inputs: false,
            pool: None,
        }),
        Command::RedeemToken(RedeemToken { token: TokenId([7; 32]), key: NodeKey([3; 32]), name: "node-3".into() }),
        Command::RevokeToken { token: TokenId([7; 32]) },
        Command::ExpireTokens { tokens: vec![TokenId([7; 32])] },
        Command::SetVoters { request: request(None), voters: 5 },
        Command::ExpelNode { request: request(None), node: NodeId(3), reason: Some("burnt".into()), force: true },
    ]
}

pub(super) fn root(cross: Option<Vec<u8>>) -> NewRoot {
    NewRoot { id: RootId([8; 32]), certificate: vec![0x30, 0x82], cross, wrapped_key: vec![0xff, 0x01] }
}

fn order() -> DrainOrder {
    DrainOrder { deadline: Some(Millis(600_000)), reason: Some("new disks".into()), leaves: true, shrinks: false }
}

fn array(tasks: Tasks, running_max: Option<u32>) -> SubmitArray {
    SubmitArray { request: request(None), spec: rich_spec(), tasks, running_max, seed: 4 }
}

#[test]
fn commands_keep_their_bytes() {
    let mut golden = Golden::read("commands_v1.hex", include_str!("commands_v1.hex"));
    for command in every().into_iter().chain(about_steps()).chain(about_trust()) {
        let name = name(&command);
        let bytes = golden.lines.get(name).cloned();
        golden.check_bytes(name, &codec::encode_command(&command));
        let Some(bytes) = bytes else { continue };
        assert_eq!(codec::decode_command(&bytes), Decoded::Command(command), "{name}: {ADVICE}");
    }
    golden.finish();
}
