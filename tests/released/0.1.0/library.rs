//! Everything that was public in `quorla-client`, used once. `make surface` wrote this, and nobody edits it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{error, fmt, hash, str};

use bytes::{Bytes, BytesMut};
use futures::Stream;
use quorla_client::amount::{self};
use quorla_client::clock::{self, Stopwatch};
use quorla_client::codec::{self, CodecError};
use quorla_client::limits::{self};
use quorla_client::profile::{self, Profile as _};
use quorla_client::retry::{self, GiveUp, RetryRules, Route, Step, Tries, TryOutcome};
use quorla_client::worker::{self, Failure, Job, Worker};
use quorla_client::{
    ALPN, ArrayRequest, ArrayView, AttemptOutcome, AttemptView, AuthorityView, Backoff, CLOSED_FOR_CLUSTER,
    CLOSED_FOR_REVOCATION, CLOSED_FOR_ROLE, CLOSED_FOR_TOKEN, Call, CallEnd, CallOutcome, CallProgress, Cancel,
    Cancelled, Certificate, Client, ClusterStatus, Constraint, ContentHash, ContentHashQuery, CopiedLedger, CopyFile,
    CopyPiece, CopyQuery, CreateToken, CreatedToken, Credentials, DrainNode, DrainTerms, DrainView, ENTRY_ALPN, Entry,
    Error, ErrorBody, ErrorCode, EventPage, EventView, Events, EventsQuery, Follow, FollowFrom, FollowQuery, Followed,
    Function, GapReason, Hello, ItemsPut, JobDeadline, JobExplanation, JobHistory, JobId, JobLogs, JobPage, JobQuery,
    JobRequest, JobState, JobSummary, JobTerms, JobTimeout, JobView, JobsAhead, Join, KillSignal, LabelNode, LabelRule,
    LedgerCopy, Limits, ListOrder, ListQuery, LogsQuery, MemberRole, MemberView, MemberWish, MembersView, Needs,
    NodeCertificate, NodeDetail, NodeDisk, NodeLabels, NodeQuery, NodeRejection, NodeRole, NodeState, NodeView,
    NodeWait, NodeWork, OnStall, OpenWorker, Options, OutputGap, OutputPage, OutputPiece, OutputPlace, OutputRecord,
    OutputStream, PROTOCOL_VERSION, PROTOCOL_VERSION_MIN, ParseConstraintError, ParseJobIdError, ParseRequestIdError,
    ParseTokenError, PauseJob, PauseQueue, PauseTerms, PauseView, Paused, Payload, Pem, Place, PrefixMatch,
    PrefixQuery, Profile, Progress, PutItems, QueueFlow, QueuePage, QueueView, QueuesQuery, ReadJobError, ReadLevel,
    RejectionReason, Removal, RemovalTerms, RemoveNode, Reply, ReportWork, Request, RequestId, Resources, Response,
    Retry, RetryPolicy, RevokeKey, RevokeToken, RevokedKey, RootState, RootView, RotateAuthority, RunningAttempt,
    SERVER_NAME, ScarceResource, SetVoters, SetupError, Shortage, Stall, Submit, SubmitArray, Submitted, Tail,
    TakeWork, TaskCounts, TaskItems, TaskSet, Timeouts, Token, TokenRole, TokenTerms, TokenView, Trusted, Usage, Wait,
    Welcome, WorkOrder, WorkPage, WorkerView, canonical_prefix, item_pieces, nearest,
};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
fn call_amount_span_ms(a0: &str) -> Option<u64> {
    amount::span_ms(a0)
}
fn call_amount_size_bytes(a0: &str) -> Option<u64> {
    amount::size_bytes(a0)
}
fn call_amount_size(a0: u64) -> String {
    amount::size(a0)
}
fn call_item_pieces(a0: Vec<String>) -> Vec<Vec<String>> {
    item_pieces(a0)
}
fn call_clock_boot_ms() -> u64 {
    clock::boot_ms()
}
fn call_clock_wall_ms() -> u64 {
    clock::wall_ms()
}
fn call_codec_encode_body<T: Serialize>(a0: &T) -> Result<Bytes, CodecError> {
    codec::encode_body(a0)
}
fn call_codec_decode_body<T: DeserializeOwned>(a0: &[u8]) -> Result<T, CodecError> {
    codec::decode_body(a0)
}
fn call_codec_put_frame(a0: &mut BytesMut, a1: u64, a2: &[u8]) -> Result<(), CodecError> {
    codec::put_frame(a0, a1, a2)
}
fn call_codec_take_frame(a0: &mut BytesMut) -> Result<Option<(u64, Bytes)>, CodecError> {
    codec::take_frame(a0)
}
fn call_canonical_prefix(a0: &str) -> Option<String> {
    canonical_prefix(a0)
}
const _: u32 = limits::FRAME_BYTES_MAX;
const _: () = assert!(limits::FRAME_BYTES_MAX >= 4 * 1024 * 1024);
const _: usize = limits::FRAME_HEADER_BYTES;
const _: usize = limits::STDIN_BYTES_MAX;
const _: () = assert!(limits::STDIN_BYTES_MAX >= 1024 * 1024);
const _: usize = limits::NAME_BYTES_MAX;
const _: () = assert!(limits::NAME_BYTES_MAX >= 128);
const _: usize = limits::QUEUE_BYTES_MAX;
const _: () = assert!(limits::QUEUE_BYTES_MAX >= 128);
const _: usize = limits::COMMAND_WORDS_MAX;
const _: () = assert!(limits::COMMAND_WORDS_MAX >= 1024);
const _: usize = limits::COMMAND_BYTES_MAX;
const _: () = assert!(limits::COMMAND_BYTES_MAX >= 256 * 1024);
const _: usize = limits::ENV_COUNT_MAX;
const _: () = assert!(limits::ENV_COUNT_MAX >= 256);
const _: usize = limits::ENV_BYTES_MAX;
const _: () = assert!(limits::ENV_BYTES_MAX >= 256 * 1024);
const _: usize = limits::WORKING_DIRECTORY_BYTES_MAX;
const _: () = assert!(limits::WORKING_DIRECTORY_BYTES_MAX >= 4096);
const _: usize = limits::LABELS_MAX;
const _: () = assert!(limits::LABELS_MAX >= 32);
const _: usize = limits::LABEL_NAME_BYTES_MAX;
const _: () = assert!(limits::LABEL_NAME_BYTES_MAX >= 256);
const _: usize = limits::LABEL_VALUE_BYTES_MAX;
const _: () = assert!(limits::LABEL_VALUE_BYTES_MAX >= 256);
const _: usize = limits::CONSTRAINTS_MAX;
const _: () = assert!(limits::CONSTRAINTS_MAX >= 16);
const _: usize = limits::CONSTRAINT_VALUES_MAX;
const _: () = assert!(limits::CONSTRAINT_VALUES_MAX >= 64);
const _: usize = limits::CONSTRAINT_BYTES_MAX;
const _: () = assert!(limits::CONSTRAINT_BYTES_MAX >= 4096);
const _: u8 = limits::VOTERS_MAX;
const _: () = assert!(limits::VOTERS_MAX >= 5);
const _: u32 = limits::SLOTS_MAX;
const _: () = assert!(limits::SLOTS_MAX >= 160);
const _: usize = limits::CALLS_KEPT_MAX;
const _: () = assert!(limits::CALLS_KEPT_MAX >= 1_600);
const _: u8 = limits::PRIORITY_MAX;
const _: () = assert!(limits::PRIORITY_MAX >= 100);
const _: u32 = limits::ATTEMPTS_MAX;
const _: () = assert!(limits::ATTEMPTS_MAX >= 100);
const _: usize = limits::RETRYABLE_EXIT_CODES_MAX;
const _: () = assert!(limits::RETRYABLE_EXIT_CODES_MAX >= 64);
const _: u8 = limits::JITTER_PERCENT_MAX;
const _: () = assert!(limits::JITTER_PERCENT_MAX >= 100);
const _: u64 = limits::SPAN_MS_MAX;
const _: () = assert!(limits::SPAN_MS_MAX >= 366 * 24 * 60 * 60 * 1000);
const _: u32 = limits::OUTPUT_TAIL_BYTES_DEFAULT;
const _: u32 = limits::OUTPUT_TAIL_BYTES_MAX;
const _: () = assert!(limits::OUTPUT_TAIL_BYTES_MAX >= 64 * 1024);
const _: u64 = limits::CPU_LIMIT_MILLI_MAX;
const _: () = assert!(limits::CPU_LIMIT_MILLI_MAX >= 1_000_000);
const _: u64 = limits::CPU_LIMIT_MILLI_MIN;
const _: () = assert!(limits::CPU_LIMIT_MILLI_MIN <= 10);
const _: u64 = limits::MEMORY_LIMIT_BYTES_MIN;
const _: () = assert!(limits::MEMORY_LIMIT_BYTES_MIN <= 1024 * 1024);
const _: u64 = limits::LIMIT_BYTES_MAX;
const _: () = assert!(limits::LIMIT_BYTES_MAX >= 1 << 50);
const _: u64 = limits::PROCESSES_LIMIT_MAX;
const _: () = assert!(limits::PROCESSES_LIMIT_MAX >= 4_194_304);
const _: u64 = limits::OPEN_FILES_LIMIT_MAX;
const _: () = assert!(limits::OPEN_FILES_LIMIT_MAX >= 1_048_576);
const _: u64 = limits::OPEN_FILES_LIMIT_MIN;
const _: () = assert!(limits::OPEN_FILES_LIMIT_MIN <= 4);
const _: usize = limits::USER_BYTES_MAX;
const _: () = assert!(limits::USER_BYTES_MAX >= 64);
const _: usize = limits::IDEMPOTENCY_KEY_BYTES_MAX;
const _: () = assert!(limits::IDEMPOTENCY_KEY_BYTES_MAX >= 256);
const _: usize = limits::REASON_BYTES_MAX;
const _: () = assert!(limits::REASON_BYTES_MAX >= 256);
const _: u32 = limits::ARRAY_TASKS_MAX;
const _: () = assert!(limits::ARRAY_TASKS_MAX >= 1_000_000);
const _: usize = limits::ITEM_BYTES_MAX;
const _: () = assert!(limits::ITEM_BYTES_MAX >= 4096);
const _: usize = limits::ITEMS_BYTES_MAX;
const _: () = assert!(limits::ITEMS_BYTES_MAX >= 64 * 1024 * 1024);
const _: usize = limits::ITEMS_PER_BLOCK;
const _: usize = limits::PUT_ITEMS_MAX;
const _: () = assert!(limits::PUT_ITEMS_MAX >= 8192);
const _: usize = limits::PUT_ITEMS_BYTES_MAX;
const _: () = assert!(limits::PUT_ITEMS_BYTES_MAX >= 1024 * 1024);
const _: usize = limits::FUNCTIONS_MAX;
const _: () = assert!(limits::FUNCTIONS_MAX >= 24);
const _: usize = limits::FUNCTION_BYTES_MAX;
const _: () = assert!(limits::FUNCTION_BYTES_MAX >= 128);
const _: usize = limits::RESULT_BYTES_MAX;
const _: () = assert!(limits::RESULT_BYTES_MAX >= 64 * 1024);
const _: u64 = limits::WORK_MS_MAX;
const _: () = assert!(limits::WORK_MS_MAX >= 30_000);
const _: usize = limits::SUBMIT_MANY_JOBS_MAX;
const _: () = assert!(limits::SUBMIT_MANY_JOBS_MAX >= 256);
const _: usize = limits::SUBMIT_MANY_BYTES_TARGET;
const _: usize = limits::SUBMIT_MANY_IN_FLIGHT_MAX;
const _: () = assert!(limits::SUBMIT_MANY_IN_FLIGHT_MAX >= 8);
const _: u32 = limits::LIST_ROWS_MAX;
const _: () = assert!(limits::LIST_ROWS_MAX >= 1000);
const _: u32 = limits::LIST_ROWS_DEFAULT;
const _: usize = limits::LIST_RECORDS_MAX;
const _: () = assert!(limits::LIST_RECORDS_MAX >= 20_000);
const _: usize = limits::LIST_LABELS_MAX;
const _: () = assert!(limits::LIST_LABELS_MAX >= 8);
const _: usize = limits::QUEUES_LISTED_MAX;
const _: () = assert!(limits::QUEUES_LISTED_MAX >= 256);
const _: u64 = limits::QUEUE_FLOW_MS;
const _: u32 = limits::PREFIX_CANDIDATES_MAX;
const _: () = assert!(limits::PREFIX_CANDIDATES_MAX >= 10);
const _: u32 = limits::HISTORY_EVENTS_MAX;
const _: () = assert!(limits::HISTORY_EVENTS_MAX >= 1000);
const _: u64 = limits::COPY_PIECE_BYTES_MAX;
const _: () = assert!(limits::COPY_PIECE_BYTES_MAX >= 1024 * 1024);
const _: u64 = limits::WAIT_MS_MAX;
const _: () = assert!(limits::WAIT_MS_MAX >= 30_000);
const _: u64 = limits::RUN_MS_MAX;
const _: () = assert!(limits::RUN_MS_MAX >= 200);
const _: usize = limits::RUN_BYTES_MAX;
const _: u64 = limits::FOLLOW_MS_MAX;
const _: () = assert!(limits::FOLLOW_MS_MAX >= 10_000);
const _: usize = limits::REQUESTS_IN_FLIGHT_MAX;
const _: () = assert!(limits::REQUESTS_IN_FLIGHT_MAX >= 4096);
const _: usize = limits::WAITS_IN_FLIGHT_MAX;
const _: () = assert!(limits::WAITS_IN_FLIGHT_MAX >= 16_384);
const _: usize = limits::REQUEST_BYTES_IN_FLIGHT_MAX;
const _: () = assert!(limits::REQUEST_BYTES_IN_FLIGHT_MAX >= 32 * 1024 * 1024);
const _: usize = limits::ADDRESSES_MAX;
const _: () = assert!(limits::ADDRESSES_MAX >= 32);
const _: usize = limits::ADDRESSES_TOLD_MAX;
const _: () = assert!(limits::ADDRESSES_TOLD_MAX >= 16);
const _: u64 = limits::DEDUP_WINDOW_MS;
const _: u64 = limits::RETRY_MS_MAX;
const _: &str = profile::DEV_PROFILE;
const _: &str = profile::DEFAULT_PROFILE;
const _: &str = profile::OF_ENVIRONMENT;
fn call_profile_directory() -> PathBuf {
    profile::directory()
}
fn call_profile_state_directory() -> PathBuf {
    profile::state_directory()
}
const _: u16 = PROTOCOL_VERSION;
const _: u16 = PROTOCOL_VERSION_MIN;
const _: () = assert!(PROTOCOL_VERSION_MIN <= 1);
fn call_nearest<'a>(a0: &str, a1: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    nearest(a0, a1)
}
const _: &[u8] = ALPN;
const _: &[u8] = ENTRY_ALPN;
const _: &str = SERVER_NAME;
const _: u32 = CLOSED_FOR_ROLE;
const _: u32 = CLOSED_FOR_CLUSTER;
const _: u32 = CLOSED_FOR_REVOCATION;
const _: u32 = CLOSED_FOR_TOKEN;
fn read_array_request(it: &ArrayRequest) {
    let _: &JobRequest = &it.job;
    let _: &TaskItems = &it.tasks;
    let _: &Option<u32> = &it.running_max;
}
fn make_array_request(it: ArrayRequest, job: JobRequest, tasks: TaskItems, running_max: Option<u32>) -> ArrayRequest {
    ArrayRequest { job, tasks, running_max, ..it }
}
fn use_array_request()
where
    ArrayRequest: Clone + fmt::Debug + PartialEq + Eq,
{
}
const fn call_array_request_range(a0: JobRequest, a1: u32, a2: u32) -> ArrayRequest {
    ArrayRequest::range(a0, a1, a2)
}
fn call_array_request_items<I: Into<String>>(a0: JobRequest, a1: impl IntoIterator<Item = I>) -> ArrayRequest {
    ArrayRequest::items(a0, a1)
}
const fn call_array_request_running_max(a0: ArrayRequest, a1: u32) -> ArrayRequest {
    ArrayRequest::running_max(a0, a1)
}
fn call_array_request_check(a0: &ArrayRequest) -> Result<(), ErrorBody> {
    ArrayRequest::check(a0)
}
fn read_array_view(it: &ArrayView) {
    let _: &JobId = &it.id;
    let _: &String = &it.name;
    let _: &Vec<String> = &it.command;
    let _: &JobState = &it.state;
    let _: &Option<u64> = &it.until_ms;
    let _: &Option<String> = &it.reason;
    let _: &String = &it.queue;
    let _: &u8 = &it.priority;
    let _: &BTreeMap<String, String> = &it.labels;
    let _: &Option<JobId> = &it.retry_of;
    let _: &u32 = &it.first;
    let _: &u32 = &it.last;
    let _: &bool = &it.has_items;
    let _: &Option<u32> = &it.running_max;
    let _: &TaskCounts = &it.tasks;
    let _: &u64 = &it.submitted_ms;
    let _: &Option<u64> = &it.ended_ms;
    let _: &u64 = &it.now_ms;
    let _: &Option<PauseView> = &it.paused;
}
fn use_array_view()
where
    ArrayView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_attempt_outcome(it: &AttemptOutcome) {
    match it {
        AttemptOutcome::Running => {}
        AttemptOutcome::Stopping => {}
        AttemptOutcome::Succeeded => {}
        AttemptOutcome::Failed => {}
        AttemptOutcome::Signalled => {}
        AttemptOutcome::NotStarted => {}
        AttemptOutcome::TimedOut => {}
        AttemptOutcome::Cancelled => {}
        AttemptOutcome::Lost => {}
        AttemptOutcome::OutputFailed => {}
        AttemptOutcome::Oom => {}
        AttemptOutcome::Moved => {}
        AttemptOutcome::DirectoryFull => {}
        _ => {}
    }
}
fn use_attempt_outcome()
where
    AttemptOutcome: Clone
        + Copy
        + fmt::Debug
        + PartialEq
        + Eq
        + hash::Hash
        + Serialize
        + DeserializeOwned
        + JsonSchema
        + fmt::Display,
{
}
const fn call_attempt_outcome_as_str(a0: AttemptOutcome) -> &'static str {
    AttemptOutcome::as_str(a0)
}
fn read_attempt_view(it: &AttemptView) {
    let _: &u32 = &it.number;
    let _: &u64 = &it.fence;
    let _: &String = &it.node;
    let _: &AttemptOutcome = &it.outcome;
    let _: &Option<i32> = &it.exit_code;
    let _: &Option<i32> = &it.signal;
    let _: &Option<String> = &it.reason;
    let _: &u64 = &it.assigned_ms;
    let _: &Option<u64> = &it.ended_ms;
    let _: &Option<Usage> = &it.usage;
    let _: &Option<Progress> = &it.progress;
}
fn use_attempt_view()
where
    AttemptView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_authority_view(it: &AuthorityView) {
    let _: &Vec<RootView> = &it.roots;
    let _: &Vec<NodeCertificate> = &it.nodes;
    let _: &Vec<RevokedKey> = &it.revoked;
}
fn use_authority_view()
where
    AuthorityView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn call_authority_view_is_rotating(a0: &AuthorityView) -> bool {
    AuthorityView::is_rotating(a0)
}
fn read_backoff(it: &Backoff) {
    match it {
        Backoff::Fixed { delay_ms, .. } => {
            let _: &u64 = delay_ms;
        }
        Backoff::Exponential { base_ms, delay_ms_max, .. } => {
            let _: &u64 = base_ms;
            let _: &u64 = delay_ms_max;
        }
        _ => {}
    }
}
fn use_backoff()
where
    Backoff: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema + Default,
{
}
fn read_call(it: &Call) {
    let _: &JobId = &it.job;
    let _: &u64 = &it.fence;
    let _: &u32 = &it.attempt;
    let _: &String = &it.function;
    let _: &Payload = &it.input;
    let _: &Option<u64> = &it.deadline_ms;
    let _: &Option<u32> = &it.array_index;
}
fn use_call()
where
    Call: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_call_end(it: &CallEnd) {
    let _: &JobId = &it.job;
    let _: &u64 = &it.fence;
    let _: &CallOutcome = &it.outcome;
    let _: &u64 = &it.wall_ms;
}
fn use_call_end()
where
    CallEnd: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_call_outcome(it: &CallOutcome) {
    match it {
        CallOutcome::Done(a0) => {
            let _: &Payload = a0;
        }
        CallOutcome::Failed { code, message, .. } => {
            let _: &u8 = code;
            let _: &String = message;
        }
        CallOutcome::GivenUp => {}
        _ => {}
    }
}
fn use_call_outcome()
where
    CallOutcome: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_call_progress(it: &CallProgress) {
    let _: &JobId = &it.job;
    let _: &u64 = &it.fence;
    let _: &Progress = &it.progress;
}
fn use_call_progress()
where
    CallProgress: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_cancel(it: &Cancel) {
    let _: &RequestId = &it.request_id;
    let _: &JobId = &it.job;
    let _: &Option<String> = &it.reason;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_cancel()
where
    Cancel: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_cancelled(it: &Cancelled) {
    let _: &JobId = &it.job_id;
    let _: &JobState = &it.state;
}
fn use_cancelled()
where
    Cancelled: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_certificate(it: &Certificate) {
    let _: &String = &it.chain_pem;
    let _: &String = &it.roots_pem;
    let _: &u64 = &it.expires_ms;
}
fn use_certificate()
where
    Certificate: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn use_client()
where
    Client: Clone + fmt::Debug,
{
}
async fn call_client_submit_array(a0: &Client, a1: ArrayRequest) -> Result<Submitted, Error> {
    Client::submit_array(a0, a1).await
}
async fn call_client_submit_array_as(a0: &Client, a1: JobId, a2: ArrayRequest) -> Result<Submitted, Error> {
    Client::submit_array_as(a0, a1, a2).await
}
async fn call_client_array_status(a0: &Client, a1: JobId) -> Result<ArrayView, Error> {
    Client::array_status(a0, a1).await
}
async fn call_client_cancel_array(a0: &Client, a1: JobId, a2: Option<String>) -> Result<Cancelled, Error> {
    Client::cancel_array(a0, a1, a2).await
}
async fn call_client_retry_array(a0: &Client, a1: JobId, a2: Option<String>) -> Result<Submitted, Error> {
    Client::retry_array(a0, a1, a2).await
}
async fn call_client_nodes(a0: &Client) -> Result<Vec<NodeView>, Error> {
    Client::nodes(a0).await
}
async fn call_client_status(a0: &Client) -> Result<ClusterStatus, Error> {
    Client::status(a0).await
}
async fn call_client_drain_node(a0: &Client, a1: &str, a2: Option<String>) -> Result<NodeWork, Error> {
    Client::drain_node(a0, a1, a2).await
}
async fn call_client_drain_node_on(
    a0: &Client,
    a1: &str,
    a2: DrainTerms,
    a3: Option<String>,
) -> Result<NodeWork, Error> {
    Client::drain_node_on(a0, a1, a2, a3).await
}
async fn call_client_undrain_node(a0: &Client, a1: &str, a2: Option<String>) -> Result<NodeWork, Error> {
    Client::undrain_node(a0, a1, a2).await
}
async fn call_client_node(a0: &Client, a1: &str) -> Result<NodeDetail, Error> {
    Client::node(a0, a1).await
}
async fn call_client_node_page(a0: &Client, a1: &str, a2: Option<u64>, a3: Option<u32>) -> Result<NodeDetail, Error> {
    Client::node_page(a0, a1, a2, a3).await
}
async fn call_client_label_node(
    a0: &Client,
    a1: &str,
    a2: BTreeMap<String, String>,
    a3: BTreeSet<String>,
    a4: Option<String>,
) -> Result<NodeLabels, Error> {
    Client::label_node(a0, a1, a2, a3, a4).await
}
async fn call_client_node_work(a0: &Client, a1: &str) -> Result<NodeWork, Error> {
    Client::node_work(a0, a1).await
}
async fn call_client_wait_for_drained(a0: &Client, a1: &str, a2: Option<u64>) -> Result<NodeWork, Error> {
    Client::wait_for_drained(a0, a1, a2).await
}
async fn call_client_mark_content_hash(a0: &Client) -> Result<u64, Error> {
    Client::mark_content_hash(a0).await
}
async fn call_client_content_hash(a0: &Client, a1: u64, a2: u64) -> Result<ContentHash, Error> {
    Client::content_hash(a0, a1, a2).await
}
async fn call_client_copy_ledger(a0: &Client) -> Result<LedgerCopy, Error> {
    Client::copy_ledger(a0).await
}
async fn call_client_read_copy(a0: &Client, a1: CopyQuery) -> Result<Vec<u8>, Error> {
    Client::read_copy(a0, a1).await
}
fn call_client_events(a0: &Client, a1: Option<u64>) -> Events {
    Client::events(a0, a1)
}
async fn call_client_events_page(a0: &Client, a1: EventsQuery) -> Result<EventPage, Error> {
    Client::events_page(a0, a1).await
}
fn call_client_follow(a0: &Client, a1: JobId, a2: FollowFrom) -> Follow {
    Client::follow(a0, a1, a2)
}
async fn call_client_output(a0: &Client, a1: FollowQuery) -> Result<OutputPage, Error> {
    Client::output(a0, a1).await
}
async fn call_client_call<O: DeserializeOwned>(
    a0: &Client,
    a1: impl Into<Function>,
    a2: &(impl Serialize + ?Sized),
) -> Result<O, Error> {
    Client::call(a0, a1, a2).await
}
async fn call_client_workers(a0: &Client) -> Result<Vec<WorkerView>, Error> {
    Client::workers(a0).await
}
async fn call_client_wait(a0: &Client, a1: JobId, a2: Option<u64>) -> Result<JobView, Error> {
    Client::wait(a0, a1, a2).await
}
async fn call_client_info(a0: &Client, a1: JobId) -> Result<JobView, Error> {
    Client::info(a0, a1).await
}
async fn call_client_explain(a0: &Client, a1: JobId) -> Result<JobExplanation, Error> {
    Client::explain(a0, a1).await
}
async fn call_client_list(a0: &Client, a1: ListQuery) -> Result<JobPage, Error> {
    Client::list(a0, a1).await
}
async fn call_client_resolve(a0: &Client, a1: &str) -> Result<JobId, Error> {
    Client::resolve(a0, a1).await
}
async fn call_client_cancel(a0: &Client, a1: JobId) -> Result<Cancelled, Error> {
    Client::cancel(a0, a1).await
}
async fn call_client_cancel_with(
    a0: &Client,
    a1: JobId,
    a2: Option<String>,
    a3: Option<String>,
) -> Result<Cancelled, Error> {
    Client::cancel_with(a0, a1, a2, a3).await
}
async fn call_client_retry(a0: &Client, a1: JobId, a2: Option<String>) -> Result<Submitted, Error> {
    Client::retry(a0, a1, a2).await
}
async fn call_client_history(a0: &Client, a1: JobId) -> Result<JobHistory, Error> {
    Client::history(a0, a1).await
}
async fn call_client_logs(a0: &Client, a1: JobId, a2: Option<u32>) -> Result<JobLogs, Error> {
    Client::logs(a0, a1, a2).await
}
async fn call_client_members(a0: &Client) -> Result<MembersView, Error> {
    Client::members(a0).await
}
async fn call_client_set_voters(a0: &Client, a1: u8, a2: Option<String>) -> Result<MembersView, Error> {
    Client::set_voters(a0, a1, a2).await
}
async fn call_client_transfer_leader(a0: &Client, a1: Option<&str>) -> Result<String, Error> {
    Client::transfer_leader(a0, a1).await
}
async fn call_client_remove_node(
    a0: &Client,
    a1: &str,
    a2: RemovalTerms,
    a3: Option<String>,
) -> Result<Removal, Error> {
    Client::remove_node(a0, a1, a2, a3).await
}
async fn call_client_pause_job(a0: &Client, a1: JobId, a2: PauseTerms) -> Result<Paused, Error> {
    Client::pause_job(a0, a1, a2).await
}
async fn call_client_resume_job(a0: &Client, a1: JobId, a2: PauseTerms) -> Result<Paused, Error> {
    Client::resume_job(a0, a1, a2).await
}
async fn call_client_pause_queue(a0: &Client, a1: &str, a2: PauseTerms) -> Result<QueueView, Error> {
    Client::pause_queue(a0, a1, a2).await
}
async fn call_client_resume_queue(a0: &Client, a1: &str, a2: PauseTerms) -> Result<QueueView, Error> {
    Client::resume_queue(a0, a1, a2).await
}
async fn call_client_queues(a0: &Client, a1: Option<String>) -> Result<QueuePage, Error> {
    Client::queues(a0, a1).await
}
async fn call_client_queue(a0: &Client, a1: &str) -> Result<QueueView, Error> {
    Client::queue(a0, a1).await
}
async fn call_client_submit(a0: &Client, a1: JobRequest) -> Result<Submitted, Error> {
    Client::submit(a0, a1).await
}
async fn call_client_submit_as(a0: &Client, a1: JobId, a2: JobRequest) -> Result<Submitted, Error> {
    Client::submit_as(a0, a1, a2).await
}
async fn call_client_submit_many(
    a0: &Client,
    a1: impl IntoIterator<Item = JobRequest>,
) -> Vec<Result<Submitted, Error>> {
    Client::submit_many(a0, a1).await
}
async fn call_client_submit_many_as(
    a0: &Client,
    a1: impl IntoIterator<Item = Submit>,
) -> Vec<Result<Submitted, Error>> {
    Client::submit_many_as(a0, a1).await
}
async fn call_client_run(a0: &Client, a1: JobRequest) -> Result<JobView, Error> {
    Client::run(a0, a1).await
}
async fn call_client_create_token(a0: &Client, a1: TokenTerms) -> Result<(Token, TokenView), Error> {
    Client::create_token(a0, a1).await
}
async fn call_client_roots(a0: &Client) -> Result<String, Error> {
    Client::roots(a0).await
}
async fn call_client_tokens(a0: &Client) -> Result<Vec<TokenView>, Error> {
    Client::tokens(a0).await
}
async fn call_client_revoke_token(a0: &Client, a1: &str) -> Result<TokenView, Error> {
    Client::revoke_token(a0, a1).await
}
async fn call_client_join(a0: &Client, a1: Vec<u8>, a2: &str) -> Result<Certificate, Error> {
    Client::join(a0, a1, a2).await
}
async fn call_client_finish_renewal(a0: &Client) {
    Client::finish_renewal(a0).await
}
async fn call_client_authority(a0: &Client) -> Result<AuthorityView, Error> {
    Client::authority(a0).await
}
async fn call_client_rotate_authority(a0: &Client, a1: u64, a2: Option<String>) -> Result<AuthorityView, Error> {
    Client::rotate_authority(a0, a1, a2).await
}
async fn call_client_abort_rotation(a0: &Client) -> Result<AuthorityView, Error> {
    Client::abort_rotation(a0).await
}
async fn call_client_revoke_key(a0: &Client, a1: &str, a2: Option<String>) -> Result<RevokedKey, Error> {
    Client::revoke_key(a0, a1, a2).await
}
async fn call_client_connect(a0: Options) -> Result<Client, Error> {
    Client::connect(a0).await
}
fn call_client_reading(a0: &Client, a1: ReadLevel) -> Client {
    Client::reading(a0, a1)
}
fn call_client_applied_index(a0: &Client) -> u64 {
    Client::applied_index(a0)
}
fn call_client_connects(a0: &Client) -> u64 {
    Client::connects(a0)
}
fn call_client_addresses(a0: &Client) -> Vec<String> {
    Client::addresses(a0)
}
fn call_client_draw_job_id(a0: &Client) -> JobId {
    Client::draw_job_id(a0)
}
fn call_client_draw_job_ids(a0: &Client, a1: usize) -> Vec<JobId> {
    Client::draw_job_ids(a0, a1)
}
fn call_client_draw_array_id(a0: &Client) -> JobId {
    Client::draw_array_id(a0)
}
fn call_client_draw_request_id(a0: &Client) -> RequestId {
    Client::draw_request_id(a0)
}
fn call_client_server_ms(a0: &Client) -> u64 {
    Client::server_ms(a0)
}
async fn call_client_welcome(a0: &Client) -> Result<Welcome, Error> {
    Client::welcome(a0).await
}
fn read_cluster_status(it: &ClusterStatus) {
    let _: &String = &it.cluster_id;
    let _: &String = &it.cluster_name;
    let _: &String = &it.answered_by;
    let _: &u64 = &it.term;
    let _: &Option<String> = &it.leader;
    let _: &u64 = &it.applied_index;
    let _: &Option<ContentHash> = &it.content_hash;
    let _: &u64 = &it.jobs_live;
    let _: &Vec<NodeView> = &it.nodes;
    let _: &Needs = &it.needs;
}
fn use_cluster_status()
where
    ClusterStatus: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_codec_error(it: &CodecError) {
    match it {
        CodecError::FrameTooLarge { bytes, .. } => {
            let _: &u64 = bytes;
        }
        CodecError::Malformed(a0) => {
            let _: &bincode::error::DecodeError = a0;
        }
        CodecError::TrailingBytes { bytes, .. } => {
            let _: &usize = bytes;
        }
        CodecError::Unencodable(a0) => {
            let _: &bincode::error::EncodeError = a0;
        }
        _ => {}
    }
}
fn use_codec_error()
where
    CodecError: fmt::Debug + error::Error,
{
}
fn read_constraint(it: &Constraint) {
    let _: &String = &it.label;
    let _: &LabelRule = &it.rule;
}
fn use_constraint()
where
    Constraint:
        Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema + str::FromStr + fmt::Display,
{
}
fn read_content_hash(it: &ContentHash) {
    let _: &String = &it.node;
    let _: &u64 = &it.index;
    let _: &String = &it.hash;
}
fn use_content_hash()
where
    ContentHash: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_content_hash_query(it: &ContentHashQuery) {
    let _: &u64 = &it.index;
    let _: &u64 = &it.timeout_ms;
}
fn use_content_hash_query()
where
    ContentHashQuery: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_copied_ledger(it: &CopiedLedger) {
    let _: &String = &it.cluster;
    let _: &u16 = &it.generation;
    let _: &String = &it.node;
    let _: &String = &it.version;
    let _: &u32 = &it.data_format;
    let _: &u64 = &it.index;
    let _: &String = &it.content_hash;
    let _: &u64 = &it.records;
}
fn use_copied_ledger()
where
    CopiedLedger: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_copy_file(it: &CopyFile) {
    let _: &String = &it.name;
    let _: &u64 = &it.bytes;
    let _: &[u8; 32] = &it.hash;
}
fn use_copy_file()
where
    CopyFile: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_copy_piece(it: &CopyPiece) {
    let _: &Payload = &it.content;
}
fn use_copy_piece()
where
    CopyPiece: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_copy_query(it: &CopyQuery) {
    let _: &u64 = &it.copy;
    let _: &String = &it.file;
    let _: &u64 = &it.offset;
    let _: &u64 = &it.bytes;
}
fn make_copy_query(copy: u64, file: String, offset: u64, bytes: u64) -> CopyQuery {
    CopyQuery { copy, file, offset, bytes }
}
fn use_copy_query()
where
    CopyQuery: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_create_token(it: &CreateToken) {
    let _: &String = &it.id;
    let _: &Option<String> = &it.name;
    let _: &TokenRole = &it.role;
    let _: &Option<u64> = &it.life_ms;
    let _: &bool = &it.replaces;
}
fn use_create_token()
where
    CreateToken: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_created_token(it: &CreatedToken) {
    let _: &TokenView = &it.token;
    let _: &String = &it.authority;
    let _: &Vec<String> = &it.addresses;
}
fn use_created_token()
where
    CreatedToken: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_credentials(it: &Credentials) {
    let _: &Pem = &it.ca;
    let _: &Pem = &it.cert;
    let _: &Pem = &it.key;
}
fn use_credentials()
where
    Credentials: Clone + fmt::Debug,
{
}
fn read_drain_node(it: &DrainNode) {
    let _: &RequestId = &it.request_id;
    let _: &String = &it.node;
    let _: &bool = &it.draining;
    let _: &Option<String> = &it.idempotency_key;
    let _: &Option<u64> = &it.deadline_ms;
    let _: &Option<String> = &it.reason;
    let _: &bool = &it.leaves;
    let _: &bool = &it.shrinks;
}
fn use_drain_node()
where
    DrainNode: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_drain_terms(it: &DrainTerms) {
    let _: &Option<u64> = &it.deadline_ms;
    let _: &Option<String> = &it.reason;
    let _: &bool = &it.leaves;
    let _: &bool = &it.shrinks;
}
fn make_drain_terms(
    it: DrainTerms,
    deadline_ms: Option<u64>,
    reason: Option<String>,
    leaves: bool,
    shrinks: bool,
) -> DrainTerms {
    DrainTerms { deadline_ms, reason, leaves, shrinks, ..it }
}
fn use_drain_terms()
where
    DrainTerms: Clone + fmt::Debug + Default + PartialEq + Eq,
{
}
fn read_drain_view(it: &DrainView) {
    let _: &u64 = &it.since_ms;
    let _: &Option<u64> = &it.until_ms;
    let _: &Option<String> = &it.reason;
    let _: &bool = &it.leaves;
}
fn use_drain_view()
where
    DrainView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_entry(it: &Entry) {
    match it {
        Entry::Certificate(a0) => {
            let _: &Credentials = a0;
        }
        Entry::Token { token, ca, .. } => {
            let _: &Token = token;
            let _: &Option<Pem> = ca;
        }
        Entry::Member(a0) => {
            let _: &Credentials = a0;
        }
        _ => {}
    }
}
fn use_entry()
where
    Entry: Clone + fmt::Debug + From<Credentials>,
{
}
fn read_error(it: &Error) {
    match it {
        Error::Refused(a0) => {
            let _: &Box<ErrorBody> = a0;
        }
        Error::OutcomeUnknown { attempted, reason, job, .. } => {
            let _: &&'static str = attempted;
            let _: &String = reason;
            let _: &Option<JobId> = job;
        }
        Error::NotNow(a0) => {
            let _: &Box<ErrorBody> = a0;
        }
        Error::HandshakeRefused { reason, .. } => {
            let _: &String = reason;
        }
        Error::Unavailable { attempted, addresses, reason, .. } => {
            let _: &&'static str = attempted;
            let _: &String = addresses;
            let _: &String = reason;
        }
        Error::WaitTimedOut { job, timeout_ms, .. } => {
            let _: &JobId = job;
            let _: &u64 = timeout_ms;
        }
        Error::NodeWaitTimedOut { node, attempts, timeout_ms, .. } => {
            let _: &String = node;
            let _: &Option<u32> = attempts;
            let _: &u64 = timeout_ms;
        }
        Error::NodeUndrained { node, .. } => {
            let _: &String = node;
        }
        Error::PrefixAmbiguous { prefix, candidates, more, .. } => {
            let _: &String = prefix;
            let _: &Vec<JobSummary> = candidates;
            let _: &bool = more;
        }
        Error::CallFailed { function, job, state, reason, .. } => {
            let _: &String = function;
            let _: &JobId = job;
            let _: &JobState = state;
            let _: &String = reason;
        }
        Error::ForeignResult { function, job, source, .. } => {
            let _: &String = function;
            let _: &JobId = job;
            let _: &serde_json::Error = source;
        }
        Error::ReadJob(a0) => {
            let _: &ReadJobError = a0;
        }
        Error::Setup(a0) => {
            let _: &SetupError = a0;
        }
        Error::ForeignReply { attempted, .. } => {
            let _: &&'static str = attempted;
        }
        _ => {}
    }
}
fn use_error()
where
    Error: fmt::Debug + error::Error + From<ErrorBody> + From<ReadJobError> + From<SetupError>,
{
}
const fn call_error_passes(a0: &Error) -> bool {
    Error::passes(a0)
}
fn call_error_code(a0: &Error) -> &'static str {
    Error::code(a0)
}
fn call_error_hint(a0: &Error) -> Option<String> {
    Error::hint(a0)
}
fn read_error_body(it: &ErrorBody) {
    let _: &ErrorCode = &it.code;
    let _: &String = &it.message;
    let _: &Option<String> = &it.hint;
    let _: &Option<u64> = &it.retry_after_ms;
    let _: &Option<String> = &it.leader;
}
fn use_error_body()
where
    ErrorBody: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + fmt::Display,
{
}
fn call_error_body_new(a0: ErrorCode, a1: impl Into<String>) -> ErrorBody {
    ErrorBody::new(a0, a1)
}
fn call_error_body_hint(a0: ErrorBody, a1: impl Into<String>) -> ErrorBody {
    ErrorBody::hint(a0, a1)
}
fn call_error_body_retry_after_ms(a0: ErrorBody, a1: u64) -> ErrorBody {
    ErrorBody::retry_after_ms(a0, a1)
}
fn call_error_body_outcome(a0: &ErrorBody) -> TryOutcome<String> {
    ErrorBody::outcome(a0)
}
fn call_error_body_leader(a0: ErrorBody, a1: Option<String>) -> ErrorBody {
    ErrorBody::leader(a0, a1)
}
fn read_error_code(it: &ErrorCode) {
    match it {
        ErrorCode::InvalidRequest => {}
        ErrorCode::UnknownField => {}
        ErrorCode::LimitExceeded => {}
        ErrorCode::NotFound => {}
        ErrorCode::PrefixAmbiguous => {}
        ErrorCode::IdempotencyConflict => {}
        ErrorCode::SubmitIsTooOld => {}
        ErrorCode::RequestIsFromTheFuture => {}
        ErrorCode::JobHasEnded => {}
        ErrorCode::JobHasNotEnded => {}
        ErrorCode::Denied => {}
        ErrorCode::Overloaded => {}
        ErrorCode::DiskIsLow => {}
        ErrorCode::NotLeader => {}
        ErrorCode::NoQuorum => {}
        ErrorCode::ShuttingDown => {}
        ErrorCode::OutcomeUnknown => {}
        ErrorCode::VersionUnsupported => {}
        ErrorCode::MalformedFrame => {}
        ErrorCode::FrameTooLarge => {}
        ErrorCode::EventsCompacted => {}
        ErrorCode::Internal => {}
        ErrorCode::NodeVotes => {}
        ErrorCode::NodeIsUp => {}
        ErrorCode::WorkerIsGone => {}
        ErrorCode::NodeIsAway => {}
        _ => {}
    }
}
fn use_error_code()
where
    ErrorCode: Clone + Copy + fmt::Debug + PartialEq + Eq + hash::Hash + Serialize + DeserializeOwned + fmt::Display,
{
}
const fn call_error_code_as_str(a0: ErrorCode) -> &'static str {
    ErrorCode::as_str(a0)
}
const fn call_error_code_settles_earlier_copies(a0: ErrorCode) -> bool {
    ErrorCode::settles_earlier_copies(a0)
}
fn read_event_page(it: &EventPage) {
    let _: &Vec<EventView> = &it.events;
    let _: &u64 = &it.next;
}
fn use_event_page()
where
    EventPage: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_event_view(it: &EventView) {
    let _: &u64 = &it.sequence;
    let _: &u64 = &it.at_ms;
    let _: &String = &it.kind;
    let _: &Option<u32> = &it.attempt;
    let _: &Option<String> = &it.node;
    let _: &Option<u64> = &it.fence;
    let _: &Option<i32> = &it.exit_code;
    let _: &Option<u64> = &it.until_ms;
    let _: &String = &it.detail;
    let _: &Option<JobId> = &it.job;
    let _: &Option<String> = &it.queue;
}
fn use_event_view()
where
    EventView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
const _: &'static [&'static str] = EventView::KINDS;
fn use_events()
where
    Events: Stream + fmt::Debug,
{
}
fn call_events_next_sequence(a0: &Events) -> Option<u64> {
    Events::next_sequence(a0)
}
fn read_events_query(it: &EventsQuery) {
    let _: &Option<u64> = &it.from;
    let _: &Option<u32> = &it.limit;
    let _: &u64 = &it.timeout_ms;
    let _: &ReadLevel = &it.read;
}
fn make_events_query(from: Option<u64>, limit: Option<u32>, timeout_ms: u64, read: ReadLevel) -> EventsQuery {
    EventsQuery { from, limit, timeout_ms, read }
}
fn use_events_query()
where
    EventsQuery: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_failure(it: &Failure) {
    let _: &u8 = &it.code;
    let _: &String = &it.message;
}
fn use_failure()
where
    Failure: Clone + fmt::Debug + PartialEq + Eq + fmt::Display,
{
}
const _: u8 = Failure::OTHER;
const _: u8 = Failure::UNFIT;
const _: u8 = Failure::PANICKED;
fn call_failure_new(a0: impl Into<String>) -> Failure {
    Failure::new(a0)
}
fn call_failure_with_code(a0: u8, a1: impl Into<String>) -> Failure {
    Failure::with_code(a0, a1)
}
fn use_follow()
where
    Follow: Stream + fmt::Debug,
{
}
const fn call_follow_place(a0: &Follow) -> OutputPlace {
    Follow::place(a0)
}
fn read_follow_from(it: &FollowFrom) {
    let _: &OutputPlace = &it.place;
    let _: &Option<u32> = &it.attempt;
    let _: &Option<OutputStream> = &it.stream;
    let _: &u64 = &it.since_ms;
}
fn make_follow_from(
    it: FollowFrom,
    place: OutputPlace,
    attempt: Option<u32>,
    stream: Option<OutputStream>,
    since_ms: u64,
) -> FollowFrom {
    FollowFrom { place, attempt, stream, since_ms, ..it }
}
fn use_follow_from()
where
    FollowFrom: Clone + Copy + fmt::Debug + Default + PartialEq + Eq,
{
}
fn read_follow_query(it: &FollowQuery) {
    let _: &JobId = &it.job;
    let _: &OutputPlace = &it.from;
    let _: &Option<u32> = &it.attempt;
    let _: &Option<OutputStream> = &it.stream;
    let _: &u64 = &it.since_ms;
    let _: &u64 = &it.timeout_ms;
    let _: &ReadLevel = &it.read;
}
fn make_follow_query(
    job: JobId,
    from: OutputPlace,
    attempt: Option<u32>,
    stream: Option<OutputStream>,
    since_ms: u64,
    timeout_ms: u64,
    read: ReadLevel,
) -> FollowQuery {
    FollowQuery { job, from, attempt, stream, since_ms, timeout_ms, read }
}
fn use_follow_query()
where
    FollowQuery: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_followed(it: &Followed) {
    match it {
        Followed::Record(a0) => {
            let _: &OutputRecord = a0;
        }
        Followed::Gap(a0) => {
            let _: &OutputGap = a0;
        }
        Followed::AttemptEnded { attempt, .. } => {
            let _: &u32 = attempt;
        }
        Followed::CaughtUp => {}
        Followed::Ended(a0) => {
            let _: &Box<JobView> = a0;
        }
        _ => {}
    }
}
fn use_followed()
where
    Followed: Clone + fmt::Debug + PartialEq + Eq,
{
}
fn read_function(it: &Function) {
    let _: &String = &it.name;
    let _: &Option<String> = &it.version;
}
fn make_function(it: Function, name: String, version: Option<String>) -> Function {
    Function { name, version, ..it }
}
fn use_function()
where
    Function: Clone
        + fmt::Debug
        + PartialEq
        + Eq
        + PartialOrd
        + Ord
        + hash::Hash
        + Serialize
        + DeserializeOwned
        + JsonSchema
        + From<&'static str>
        + From<String>,
{
}
fn call_function_named(a0: impl Into<String>) -> Function {
    Function::named(a0)
}
fn call_function_version(a0: Function, a1: impl Into<String>) -> Function {
    Function::version(a0, a1)
}
fn call_function_fault(a0: &Function) -> Option<String> {
    Function::fault(a0)
}
fn read_gap_reason(it: &GapReason) {
    match it {
        GapReason::Expired => {}
        GapReason::EndUnknown => {}
        GapReason::NodeIsGone => {}
        GapReason::AttemptForgotten => {}
        GapReason::DiskLow => {}
        _ => {}
    }
}
fn use_gap_reason()
where
    GapReason: Clone + Copy + fmt::Debug + PartialEq + Eq + hash::Hash + Serialize + DeserializeOwned + JsonSchema,
{
}
const fn call_gap_reason_as_str(a0: GapReason) -> &'static str {
    GapReason::as_str(a0)
}
fn read_give_up(it: &GiveUp) {
    match it {
        GiveUp::Refused => {}
        GiveUp::Unreachable => {}
        GiveUp::NotNow => {}
        GiveUp::Unknown => {}
        _ => {}
    }
}
fn use_give_up()
where
    GiveUp: Clone + Copy + fmt::Debug + PartialEq + Eq,
{
}
fn read_hello(it: &Hello) {
    let _: &u16 = &it.version;
    let _: &String = &it.agent;
}
fn use_hello()
where
    Hello: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_items_put(it: &ItemsPut) {
    let _: &u32 = &it.items;
    let _: &[u8; 16] = &it.digest;
}
fn use_items_put()
where
    ItemsPut: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_job<I>(it: &Job<I>) {
    let _: &I = &it.input;
}
const fn call_job_id<I>(a0: &Job<I>) -> JobId {
    Job::id(a0)
}
const fn call_job_fence<I>(a0: &Job<I>) -> u64 {
    Job::fence(a0)
}
const fn call_job_attempt<I>(a0: &Job<I>) -> u32 {
    Job::attempt(a0)
}
const fn call_job_array_index<I>(a0: &Job<I>) -> Option<u32> {
    Job::array_index(a0)
}
const fn call_job_deadline_ms<I>(a0: &Job<I>) -> Option<u64> {
    Job::deadline_ms(a0)
}
fn call_job_cancelled<I>(a0: &Job<I>) -> impl Future<Output = ()> + Send + 'static + use<I> {
    Job::cancelled(a0)
}
fn call_job_is_cancelled<I>(a0: &Job<I>) -> bool {
    Job::is_cancelled(a0)
}
fn call_job_progress<I>(a0: &Job<I>, a1: f64, a2: impl Into<String>) {
    Job::progress(a0, a1, a2)
}
fn read_job_deadline(it: &JobDeadline) {
    let _: &JobTimeout = &it.timeout;
    let _: &u64 = &it.at_ms;
}
fn use_job_deadline()
where
    JobDeadline: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_job_explanation(it: &JobExplanation) {
    let _: &JobView = &it.job;
    let _: &String = &it.why;
    let _: &u64 = &it.now_ms;
    let _: &Option<u64> = &it.since_ms;
    let _: &Option<JobsAhead> = &it.ahead;
    let _: &u32 = &it.overtaken;
    let _: &Option<String> = &it.reserved_node;
    let _: &Vec<NodeRejection> = &it.nodes;
    let _: &Vec<JobDeadline> = &it.deadlines;
    let _: &Option<PauseView> = &it.queue_paused;
}
fn use_job_explanation()
where
    JobExplanation: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_job_history(it: &JobHistory) {
    let _: &JobView = &it.job;
    let _: &Vec<EventView> = &it.events;
    let _: &bool = &it.incomplete;
}
fn use_job_history()
where
    JobHistory: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn use_job_id()
where
    JobId: Clone
        + Copy
        + PartialEq
        + Eq
        + PartialOrd
        + Ord
        + hash::Hash
        + fmt::Display
        + fmt::Debug
        + str::FromStr
        + JsonSchema,
{
}
const fn call_job_id_from_parts(a0: u64, a1: u128) -> JobId {
    JobId::from_parts(a0, a1)
}
const fn call_job_id_array_from_parts(a0: u64, a1: u128) -> JobId {
    JobId::array_from_parts(a0, a1)
}
const fn call_job_id_is_array(a0: JobId) -> bool {
    JobId::is_array(a0)
}
fn call_job_id_task(a0: JobId, a1: u32) -> Option<JobId> {
    JobId::task(a0, a1)
}
fn call_job_id_of_task(a0: JobId) -> Option<(JobId, u32)> {
    JobId::of_task(a0)
}
const fn call_job_id_from_u128(a0: u128) -> JobId {
    JobId::from_u128(a0)
}
const fn call_job_id_as_u128(a0: JobId) -> u128 {
    JobId::as_u128(a0)
}
fn call_job_id_time_ms(a0: JobId) -> u64 {
    JobId::time_ms(a0)
}
fn call_job_id_short(a0: JobId) -> String {
    JobId::short(a0)
}
fn read_job_logs(it: &JobLogs) {
    let _: &JobId = &it.job;
    let _: &u32 = &it.attempt;
    let _: &bool = &it.ended;
    let _: &Tail = &it.stdout;
    let _: &Tail = &it.stderr;
}
fn use_job_logs()
where
    JobLogs: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_job_page(it: &JobPage) {
    let _: &Vec<JobSummary> = &it.jobs;
    let _: &Option<String> = &it.next;
    let _: &u64 = &it.examined;
}
fn use_job_page()
where
    JobPage: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_job_query(it: &JobQuery) {
    let _: &JobId = &it.job;
    let _: &ReadLevel = &it.read;
}
fn use_job_query()
where
    JobQuery: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_job_request(it: &JobRequest) {
    let _: &Vec<String> = &it.command;
    let _: &Option<String> = &it.name;
    let _: &String = &it.queue;
    let _: &u8 = &it.priority;
    let _: &BTreeMap<String, String> = &it.env;
    let _: &Option<String> = &it.working_directory;
    let _: &Payload = &it.stdin;
    let _: &Resources = &it.resources;
    let _: &Limits = &it.limits;
    let _: &Option<String> = &it.run_as;
    let _: &Vec<Constraint> = &it.constraints;
    let _: &RetryPolicy = &it.retry;
    let _: &Timeouts = &it.timeouts;
    let _: &Option<u64> = &it.not_before_ms;
    let _: &KillSignal = &it.kill_signal;
    let _: &u64 = &it.kill_grace_ms;
    let _: &u32 = &it.output_tail_bytes;
    let _: &BTreeMap<String, String> = &it.labels;
    let _: &Option<String> = &it.idempotency_key;
    let _: &Option<Function> = &it.function;
}
fn make_job_request(
    it: JobRequest,
    command: Vec<String>,
    name: Option<String>,
    queue: String,
    priority: u8,
    env: BTreeMap<String, String>,
    working_directory: Option<String>,
    stdin: Payload,
    resources: Resources,
    limits: Limits,
    run_as: Option<String>,
    constraints: Vec<Constraint>,
    retry: RetryPolicy,
    timeouts: Timeouts,
    not_before_ms: Option<u64>,
    kill_signal: KillSignal,
    kill_grace_ms: u64,
    output_tail_bytes: u32,
    labels: BTreeMap<String, String>,
    idempotency_key: Option<String>,
    function: Option<Function>,
) -> JobRequest {
    JobRequest {
        command,
        name,
        queue,
        priority,
        env,
        working_directory,
        stdin,
        resources,
        limits,
        run_as,
        constraints,
        retry,
        timeouts,
        not_before_ms,
        kill_signal,
        kill_grace_ms,
        output_tail_bytes,
        labels,
        idempotency_key,
        function,
        ..it
    }
}
fn use_job_request()
where
    JobRequest: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn call_job_request_check(a0: &JobRequest) -> Result<(), ErrorBody> {
    JobRequest::check(a0)
}
fn call_job_request_call<I: Serialize + ?Sized>(
    a0: impl Into<String>,
    a1: &I,
) -> Result<JobRequest, serde_json::Error> {
    JobRequest::call(a0, a1)
}
fn call_job_request_version(a0: JobRequest, a1: impl Into<String>) -> JobRequest {
    JobRequest::version(a0, a1)
}
fn call_job_request_from_json(a0: &str) -> Result<JobRequest, ReadJobError> {
    JobRequest::from_json(a0)
}
fn call_job_request_from_json_after(a0: usize, a1: &str) -> Result<JobRequest, ReadJobError> {
    JobRequest::from_json_after(a0, a1)
}
fn call_job_request_new<W: Into<String>>(a0: impl IntoIterator<Item = W>) -> JobRequest {
    JobRequest::new(a0)
}
fn call_job_request_name(a0: JobRequest, a1: impl Into<String>) -> JobRequest {
    JobRequest::name(a0, a1)
}
fn call_job_request_queue(a0: JobRequest, a1: impl Into<String>) -> JobRequest {
    JobRequest::queue(a0, a1)
}
fn call_job_request_priority(a0: JobRequest, a1: u8) -> JobRequest {
    JobRequest::priority(a0, a1)
}
fn call_job_request_env(a0: JobRequest, a1: impl Into<String>, a2: impl Into<String>) -> JobRequest {
    JobRequest::env(a0, a1, a2)
}
fn call_job_request_stdin(a0: JobRequest, a1: impl Into<Payload>) -> JobRequest {
    JobRequest::stdin(a0, a1)
}
fn call_job_request_retries(a0: JobRequest, a1: u32, a2: Backoff) -> JobRequest {
    JobRequest::retries(a0, a1, a2)
}
fn call_job_request_idempotency_key(a0: JobRequest, a1: impl Into<String>) -> JobRequest {
    JobRequest::idempotency_key(a0, a1)
}
fn read_job_state(it: &JobState) {
    match it {
        JobState::Delayed => {}
        JobState::Queued => {}
        JobState::Running => {}
        JobState::Stopping => {}
        JobState::BackingOff => {}
        JobState::Succeeded => {}
        JobState::Failed => {}
        JobState::Cancelled => {}
        JobState::DeadlineExceeded => {}
        _ => {}
    }
}
fn use_job_state()
where
    JobState: Clone
        + Copy
        + fmt::Debug
        + PartialEq
        + Eq
        + hash::Hash
        + PartialOrd
        + Ord
        + Serialize
        + DeserializeOwned
        + JsonSchema
        + fmt::Display,
{
}
const _: [JobState; 9] = JobState::ALL;
const fn call_job_state_is_ended(a0: JobState) -> bool {
    JobState::is_ended(a0)
}
const fn call_job_state_as_str(a0: JobState) -> &'static str {
    JobState::as_str(a0)
}
fn read_job_summary(it: &JobSummary) {
    let _: &JobId = &it.id;
    let _: &String = &it.name;
    let _: &JobState = &it.state;
    let _: &String = &it.queue;
    let _: &u8 = &it.priority;
    let _: &u64 = &it.submitted_ms;
    let _: &Option<u64> = &it.started_ms;
    let _: &Option<u64> = &it.attempt_ended_ms;
    let _: &Option<u64> = &it.ended_ms;
    let _: &Option<String> = &it.node;
    let _: &u32 = &it.attempts;
    let _: &Option<i32> = &it.exit_code;
    let _: &Option<TaskCounts> = &it.tasks;
    let _: &bool = &it.paused;
    let _: &Option<AttemptOutcome> = &it.outcome;
}
fn use_job_summary()
where
    JobSummary: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_job_terms(it: &JobTerms) {
    let _: &BTreeMap<String, String> = &it.env;
    let _: &Option<String> = &it.working_directory;
    let _: &u64 = &it.stdin_bytes;
    let _: &Resources = &it.resources;
    let _: &Limits = &it.limits;
    let _: &Option<String> = &it.run_as;
    let _: &Vec<Constraint> = &it.constraints;
    let _: &RetryPolicy = &it.retry;
    let _: &Timeouts = &it.timeouts;
    let _: &Option<u64> = &it.not_before_ms;
    let _: &Option<KillSignal> = &it.kill_signal;
    let _: &u64 = &it.kill_grace_ms;
    let _: &u64 = &it.output_tail_bytes;
}
fn use_job_terms()
where
    JobTerms: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_job_timeout(it: &JobTimeout) {
    match it {
        JobTimeout::Queue => {}
        JobTimeout::Attempt => {}
        JobTimeout::Job => {}
        _ => {}
    }
}
fn use_job_timeout()
where
    JobTimeout: Clone
        + Copy
        + fmt::Debug
        + PartialEq
        + Eq
        + hash::Hash
        + Serialize
        + DeserializeOwned
        + JsonSchema
        + fmt::Display,
{
}
fn read_job_view(it: &JobView) {
    let _: &JobId = &it.id;
    let _: &String = &it.name;
    let _: &Vec<String> = &it.command;
    let _: &JobState = &it.state;
    let _: &Option<u64> = &it.until_ms;
    let _: &Option<String> = &it.reason;
    let _: &String = &it.queue;
    let _: &u8 = &it.priority;
    let _: &BTreeMap<String, String> = &it.labels;
    let _: &Option<Box<JobTerms>> = &it.terms;
    let _: &Option<JobId> = &it.retry_of;
    let _: &u64 = &it.submitted_ms;
    let _: &Option<u64> = &it.started_ms;
    let _: &Option<u64> = &it.ended_ms;
    let _: &Option<String> = &it.node;
    let _: &u32 = &it.attempts_total;
    let _: &Vec<AttemptView> = &it.attempts;
    let _: &Option<TaskCounts> = &it.tasks;
    let _: &Option<PauseView> = &it.paused;
    let _: &Option<Function> = &it.function;
    let _: &Option<Payload> = &it.result;
}
fn use_job_view()
where
    JobView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_jobs_ahead(it: &JobsAhead) {
    let _: &u32 = &it.jobs;
    let _: &bool = &it.more;
}
fn use_jobs_ahead()
where
    JobsAhead: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema + fmt::Display,
{
}
fn read_join(it: &Join) {
    let _: &Payload = &it.public_key;
    let _: &String = &it.name;
}
fn use_join()
where
    Join: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_kill_signal(it: &KillSignal) {
    match it {
        KillSignal::Term => {}
        KillSignal::Int => {}
        KillSignal::Hup => {}
        KillSignal::Quit => {}
        KillSignal::Usr1 => {}
        KillSignal::Usr2 => {}
        KillSignal::Kill => {}
        _ => {}
    }
}
fn use_kill_signal()
where
    KillSignal: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
const fn call_kill_signal_as_str(a0: KillSignal) -> &'static str {
    KillSignal::as_str(a0)
}
fn read_label_node(it: &LabelNode) {
    let _: &RequestId = &it.request_id;
    let _: &String = &it.node;
    let _: &BTreeMap<String, String> = &it.set;
    let _: &BTreeSet<String> = &it.remove;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_label_node()
where
    LabelNode: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_label_rule(it: &LabelRule) {
    match it {
        LabelRule::Equals(a0) => {
            let _: &String = a0;
        }
        LabelRule::NotEquals(a0) => {
            let _: &String = a0;
        }
        LabelRule::In(a0) => {
            let _: &Vec<String> = a0;
        }
        LabelRule::Exists => {}
        _ => {}
    }
}
fn use_label_rule()
where
    LabelRule: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_ledger_copy(it: &LedgerCopy) {
    let _: &u64 = &it.id;
    let _: &CopiedLedger = &it.of;
    let _: &Vec<CopyFile> = &it.files;
}
fn use_ledger_copy()
where
    LedgerCopy: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_limits(it: &Limits) {
    let _: &Option<u32> = &it.cpu_milli;
    let _: &Option<u64> = &it.memory_bytes;
    let _: &Option<u32> = &it.processes;
    let _: &Option<u32> = &it.open_files;
    let _: &Option<u64> = &it.file_bytes;
    let _: &Option<u64> = &it.core_bytes;
}
fn use_limits()
where
    Limits: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_list_order(it: &ListOrder) {
    match it {
        ListOrder::Newest => {}
        ListOrder::Oldest => {}
        _ => {}
    }
}
fn use_list_order()
where
    ListOrder: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_list_query(it: &ListQuery) {
    let _: &Vec<JobState> = &it.states;
    let _: &Option<String> = &it.queue;
    let _: &Option<String> = &it.name_prefix;
    let _: &Option<u32> = &it.limit;
    let _: &Option<String> = &it.cursor;
    let _: &Option<JobId> = &it.array;
    let _: &ReadLevel = &it.read;
    let _: &BTreeMap<String, String> = &it.labels;
    let _: &Option<u64> = &it.since_ms;
    let _: &Option<u64> = &it.until_ms;
    let _: &Option<String> = &it.node;
    let _: &ListOrder = &it.order;
}
fn make_list_query(
    it: ListQuery,
    states: Vec<JobState>,
    queue: Option<String>,
    name_prefix: Option<String>,
    limit: Option<u32>,
    cursor: Option<String>,
    array: Option<JobId>,
    read: ReadLevel,
    labels: BTreeMap<String, String>,
    since_ms: Option<u64>,
    until_ms: Option<u64>,
    node: Option<String>,
    order: ListOrder,
) -> ListQuery {
    ListQuery { states, queue, name_prefix, limit, cursor, array, read, labels, since_ms, until_ms, node, order, ..it }
}
fn use_list_query()
where
    ListQuery: Clone + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_logs_query(it: &LogsQuery) {
    let _: &JobId = &it.job;
    let _: &Option<u32> = &it.attempt;
    let _: &ReadLevel = &it.read;
}
fn use_logs_query()
where
    LogsQuery: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_member_role(it: &MemberRole) {
    match it {
        MemberRole::Leader => {}
        MemberRole::Voter => {}
        MemberRole::Learner => {}
        MemberRole::Worker => {}
        _ => {}
    }
}
fn use_member_role()
where
    MemberRole: Clone
        + Copy
        + fmt::Debug
        + PartialEq
        + Eq
        + hash::Hash
        + Serialize
        + DeserializeOwned
        + JsonSchema
        + fmt::Display,
{
}
const fn call_member_role_as_str(a0: MemberRole) -> &'static str {
    MemberRole::as_str(a0)
}
fn read_member_view(it: &MemberView) {
    let _: &String = &it.node;
    let _: &MemberRole = &it.role;
    let _: &Option<u64> = &it.storage;
    let _: &Option<u64> = &it.lag;
    let _: &Option<u64> = &it.stalled_ms;
    let _: &bool = &it.reachable;
    let _: &bool = &it.up;
    let _: &Option<MemberWish> = &it.wish;
}
fn use_member_view()
where
    MemberView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_member_wish(it: &MemberWish) {
    match it {
        MemberWish::Leaves => {}
        MemberWish::Replaced => {}
        _ => {}
    }
}
fn use_member_wish()
where
    MemberWish: Clone + Copy + fmt::Debug + PartialEq + Eq + hash::Hash + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_members_view(it: &MembersView) {
    let _: &u8 = &it.voters_wanted;
    let _: &Vec<MemberView> = &it.members;
    let _: &bool = &it.is_changing;
}
fn use_members_view()
where
    MembersView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_needs(it: &Needs) {
    let _: &u8 = &it.command_version;
    let _: &u32 = &it.data_format;
}
fn use_needs()
where
    Needs: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_node_certificate(it: &NodeCertificate) {
    let _: &String = &it.node;
    let _: &Option<String> = &it.root;
    let _: &Option<u64> = &it.expires_ms;
    let _: &Option<String> = &it.waits;
}
fn use_node_certificate()
where
    NodeCertificate: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_node_detail(it: &NodeDetail) {
    let _: &NodeView = &it.node;
    let _: &u64 = &it.now_ms;
    let _: &NodeState = &it.state;
    let _: &u64 = &it.epoch;
    let _: &u64 = &it.registered_ms;
    let _: &bool = &it.lease;
    let _: &Resources = &it.capacity;
    let _: &Resources = &it.used;
    let _: &Resources = &it.free;
    let _: &Option<Resources> = &it.fits;
    let _: &Option<JobId> = &it.reserved_for;
    let _: &BTreeMap<String, String> = &it.operator_labels;
    let _: &BTreeMap<String, String> = &it.registered_labels;
    let _: &u32 = &it.attempts;
    let _: &Vec<RunningAttempt> = &it.running;
    let _: &Option<u64> = &it.next;
}
fn use_node_detail()
where
    NodeDetail: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_node_disk(it: &NodeDisk) {
    match it {
        NodeDisk::Fine => {}
        NodeDisk::Low => {}
        NodeDisk::Critical => {}
        _ => {}
    }
}
fn use_node_disk()
where
    NodeDisk:
        Clone + Copy + fmt::Debug + Default + PartialEq + Eq + hash::Hash + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_node_labels(it: &NodeLabels) {
    let _: &String = &it.node;
    let _: &BTreeMap<String, String> = &it.labels;
    let _: &BTreeMap<String, String> = &it.operator_labels;
}
fn use_node_labels()
where
    NodeLabels: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_node_query(it: &NodeQuery) {
    let _: &String = &it.node;
    let _: &Option<u64> = &it.after;
    let _: &Option<u32> = &it.limit;
    let _: &ReadLevel = &it.read;
}
fn use_node_query()
where
    NodeQuery: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_node_rejection(it: &NodeRejection) {
    let _: &String = &it.node;
    let _: &RejectionReason = &it.reason;
    let _: &Option<Shortage> = &it.shortage;
    let _: &Option<String> = &it.constraint;
    let _: &Option<JobId> = &it.reserved_for;
    let _: &String = &it.detail;
}
fn use_node_rejection()
where
    NodeRejection: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_node_role(it: &NodeRole) {
    match it {
        NodeRole::Leader => {}
        NodeRole::Follower => {}
        NodeRole::Candidate => {}
        NodeRole::Learner => {}
        NodeRole::Worker => {}
        NodeRole::Gone => {}
        _ => {}
    }
}
fn use_node_role()
where
    NodeRole: Clone
        + Copy
        + fmt::Debug
        + PartialEq
        + Eq
        + hash::Hash
        + Serialize
        + DeserializeOwned
        + JsonSchema
        + fmt::Display,
{
}
fn read_node_state(it: &NodeState) {
    match it {
        NodeState::Up => {}
        NodeState::Draining => {}
        NodeState::Leaving => {}
        NodeState::Stopping => {}
        NodeState::Gone => {}
        _ => {}
    }
}
fn use_node_state()
where
    NodeState: Clone
        + Copy
        + fmt::Debug
        + PartialEq
        + Eq
        + hash::Hash
        + Serialize
        + DeserializeOwned
        + JsonSchema
        + fmt::Display,
{
}
const fn call_node_state_as_str(a0: NodeState) -> &'static str {
    NodeState::as_str(a0)
}
fn read_node_view(it: &NodeView) {
    let _: &String = &it.name;
    let _: &String = &it.key;
    let _: &NodeRole = &it.role;
    let _: &Option<u64> = &it.raft_id;
    let _: &Option<String> = &it.address;
    let _: &Option<String> = &it.http_address;
    let _: &Option<u64> = &it.applied_index;
    let _: &Option<u64> = &it.lag;
    let _: &u32 = &it.slots_used;
    let _: &u32 = &it.slots_total;
    let _: &u32 = &it.cpu_milli_total;
    let _: &u64 = &it.memory_bytes_total;
    let _: &bool = &it.reachable;
    let _: &Option<u64> = &it.unreachable_ms;
    let _: &bool = &it.draining;
    let _: &BTreeMap<String, String> = &it.labels;
    let _: &Option<u64> = &it.rss_bytes;
    let _: &Option<String> = &it.version;
    let _: &NodeDisk = &it.disk;
    let _: &Option<DrainView> = &it.drain;
    let _: &Option<u8> = &it.command_version;
}
fn use_node_view()
where
    NodeView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_node_wait(it: &NodeWait) {
    let _: &String = &it.node;
    let _: &u64 = &it.timeout_ms;
    let _: &ReadLevel = &it.read;
}
fn use_node_wait()
where
    NodeWait: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_node_work(it: &NodeWork) {
    let _: &String = &it.node;
    let _: &bool = &it.draining;
    let _: &u32 = &it.attempts;
    let _: &Vec<JobId> = &it.jobs;
    let _: &Option<DrainView> = &it.drain;
}
fn use_node_work()
where
    NodeWork: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn use_on_stall()
where
    OnStall: Clone + fmt::Debug,
{
}
fn call_on_stall_new(a0: impl Fn(Stall) + Send + Sync + 'static) -> OnStall {
    OnStall::new(a0)
}
fn read_open_worker(it: &OpenWorker) {
    let _: &RequestId = &it.worker;
    let _: &String = &it.name;
    let _: &Vec<Function> = &it.functions;
    let _: &u32 = &it.slots;
    let _: &BTreeMap<String, String> = &it.labels;
}
fn use_open_worker()
where
    OpenWorker: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_options(it: &Options) {
    let _: &Vec<String> = &it.addresses;
    let _: &Entry = &it.entry;
    let _: &RetryRules = &it.rules;
    let _: &u64 = &it.connect_timeout_ms;
    let _: &u64 = &it.try_timeout_ms;
    let _: &ReadLevel = &it.read;
    let _: &bool = &it.follow_leader;
    let _: &bool = &it.cuts_last_try;
    let _: &bool = &it.keeps_certificate;
    let _: &Option<OnStall> = &it.on_stall;
    let _: &String = &it.agent;
}
fn make_options(
    it: Options,
    addresses: Vec<String>,
    entry: Entry,
    rules: RetryRules,
    connect_timeout_ms: u64,
    try_timeout_ms: u64,
    read: ReadLevel,
    follow_leader: bool,
    cuts_last_try: bool,
    keeps_certificate: bool,
    on_stall: Option<OnStall>,
    agent: String,
) -> Options {
    Options {
        addresses,
        entry,
        rules,
        connect_timeout_ms,
        try_timeout_ms,
        read,
        follow_leader,
        cuts_last_try,
        keeps_certificate,
        on_stall,
        agent,
        ..it
    }
}
fn use_options()
where
    Options: Clone + fmt::Debug + From<&'static Profile>,
{
}
fn call_options_new(a0: Vec<String>, a1: impl Into<Entry>) -> Options {
    Options::new(a0, a1)
}
fn call_options_from_env() -> Result<Options, SetupError> {
    Options::from_env()
}
fn call_options_pinned_to(a0: Options, a1: impl Into<String>) -> Options {
    Options::pinned_to(a0, a1)
}
fn read_output_gap(it: &OutputGap) {
    let _: &u32 = &it.attempt;
    let _: &u64 = &it.from;
    let _: &Option<u64> = &it.until;
    let _: &GapReason = &it.reason;
}
fn use_output_gap()
where
    OutputGap: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_output_page(it: &OutputPage) {
    let _: &Vec<OutputPiece> = &it.pieces;
    let _: &OutputPlace = &it.next;
    let _: &bool = &it.caught_up;
    let _: &Option<Box<JobView>> = &it.ended;
}
fn use_output_page()
where
    OutputPage: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_output_piece(it: &OutputPiece) {
    match it {
        OutputPiece::Record(a0) => {
            let _: &OutputRecord = a0;
        }
        OutputPiece::Gap(a0) => {
            let _: &OutputGap = a0;
        }
        OutputPiece::AttemptEnded { attempt, .. } => {
            let _: &u32 = attempt;
        }
        _ => {}
    }
}
fn use_output_piece()
where
    OutputPiece: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_output_place(it: &OutputPlace) {
    let _: &u32 = &it.attempt;
    let _: &u64 = &it.sequence;
}
fn use_output_place()
where
    OutputPlace: Clone
        + Copy
        + fmt::Debug
        + PartialEq
        + Eq
        + PartialOrd
        + Ord
        + hash::Hash
        + Serialize
        + DeserializeOwned
        + Default,
{
}
const _: OutputPlace = OutputPlace::START;
const fn call_output_place_of_attempt(a0: u32) -> OutputPlace {
    OutputPlace::of_attempt(a0)
}
fn read_output_record(it: &OutputRecord) {
    let _: &u32 = &it.attempt;
    let _: &u64 = &it.fence;
    let _: &u64 = &it.sequence;
    let _: &u64 = &it.at_ms;
    let _: &OutputStream = &it.stream;
    let _: &Payload = &it.bytes;
}
fn use_output_record()
where
    OutputRecord: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_output_stream(it: &OutputStream) {
    match it {
        OutputStream::Stdout => {}
        OutputStream::Stderr => {}
        _ => {}
    }
}
fn use_output_stream()
where
    OutputStream: Clone + Copy + fmt::Debug + PartialEq + Eq + hash::Hash + Serialize + DeserializeOwned + JsonSchema,
{
}
const fn call_output_stream_as_str(a0: OutputStream) -> &'static str {
    OutputStream::as_str(a0)
}
fn use_parse_constraint_error()
where
    ParseConstraintError: Clone + fmt::Debug + PartialEq + Eq + error::Error,
{
}
fn use_parse_job_id_error()
where
    ParseJobIdError: Clone + PartialEq + Eq + fmt::Debug + error::Error,
{
}
fn use_parse_request_id_error()
where
    ParseRequestIdError: Clone + PartialEq + Eq + fmt::Debug + error::Error,
{
}
fn read_parse_token_error(it: &ParseTokenError) {
    match it {
        ParseTokenError::Foreign => {}
        ParseTokenError::Damaged => {}
        _ => {}
    }
}
fn use_parse_token_error()
where
    ParseTokenError: Clone + Copy + fmt::Debug + PartialEq + Eq + error::Error,
{
}
fn read_pause_job(it: &PauseJob) {
    let _: &RequestId = &it.request_id;
    let _: &JobId = &it.job;
    let _: &bool = &it.paused;
    let _: &Option<String> = &it.reason;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_pause_job()
where
    PauseJob: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_pause_queue(it: &PauseQueue) {
    let _: &RequestId = &it.request_id;
    let _: &String = &it.queue;
    let _: &bool = &it.paused;
    let _: &Option<String> = &it.reason;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_pause_queue()
where
    PauseQueue: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_pause_terms(it: &PauseTerms) {
    let _: &Option<String> = &it.reason;
    let _: &Option<String> = &it.idempotency_key;
}
fn make_pause_terms(it: PauseTerms, reason: Option<String>, idempotency_key: Option<String>) -> PauseTerms {
    PauseTerms { reason, idempotency_key, ..it }
}
fn use_pause_terms()
where
    PauseTerms: Clone + fmt::Debug + Default + PartialEq + Eq,
{
}
fn read_pause_view(it: &PauseView) {
    let _: &String = &it.by;
    let _: &u64 = &it.since_ms;
    let _: &Option<String> = &it.reason;
}
fn use_pause_view()
where
    PauseView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_paused(it: &Paused) {
    let _: &JobId = &it.job_id;
    let _: &bool = &it.paused;
    let _: &JobState = &it.state;
}
fn use_paused()
where
    Paused: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn use_payload()
where
    Payload: Clone
        + Default
        + PartialEq
        + Eq
        + hash::Hash
        + From<Vec<u8>>
        + From<&'static [u8]>
        + From<&'static str>
        + fmt::Debug
        + Serialize
        + JsonSchema,
{
}
fn call_payload_as_bytes(a0: &Payload) -> &[u8] {
    Payload::as_bytes(a0)
}
fn call_payload_into_bytes(a0: Payload) -> Vec<u8> {
    Payload::into_bytes(a0)
}
fn call_payload_len(a0: &Payload) -> usize {
    Payload::len(a0)
}
fn call_payload_is_empty(a0: &Payload) -> bool {
    Payload::is_empty(a0)
}
fn read_pem(it: &Pem) {
    match it {
        Pem::File(a0) => {
            let _: &PathBuf = a0;
        }
        Pem::Bytes(a0) => {
            let _: &Vec<u8> = a0;
        }
        _ => {}
    }
}
fn use_pem()
where
    Pem: Clone + std::fmt::Debug,
{
}
fn read_place(it: &Place) {
    let _: &usize = &it.line;
    let _: &usize = &it.column;
}
fn use_place()
where
    Place: Clone + Copy + fmt::Debug + PartialEq + Eq + fmt::Display,
{
}
fn read_prefix_match(it: &PrefixMatch) {
    let _: &Vec<JobSummary> = &it.jobs;
    let _: &bool = &it.more;
}
fn use_prefix_match()
where
    PrefixMatch: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_prefix_query(it: &PrefixQuery) {
    let _: &String = &it.prefix;
    let _: &ReadLevel = &it.read;
}
fn use_prefix_query()
where
    PrefixQuery: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_profile(it: &Profile) {
    let _: &Vec<String> = &it.addresses;
    let _: &Option<PathBuf> = &it.ca;
    let _: &Option<PathBuf> = &it.cert;
    let _: &Option<PathBuf> = &it.key;
    let _: &Option<Token> = &it.token;
    let _: &Option<String> = &it.http;
    let _: &Option<u32> = &it.pid;
    let _: &Option<PathBuf> = &it.control;
}
fn use_profile()
where
    Profile: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn call_profile_names(a0: &Path) -> Vec<String> {
    Profile::names(a0)
}
fn call_profile_chosen(a0: &Path) -> Option<String> {
    Profile::chosen(a0)
}
fn call_profile_choose(a0: &Path, a1: &str) -> Result<(), SetupError> {
    Profile::choose(a0, a1)
}
fn call_profile_remove(a0: &Path, a1: &str) -> Result<(), SetupError> {
    Profile::remove(a0, a1)
}
fn call_profile_from_env() -> Result<Profile, SetupError> {
    Profile::from_env()
}
fn call_profile_named_or_default(a0: Option<&str>) -> Result<Profile, SetupError> {
    Profile::named_or_default(a0)
}
fn call_profile_find(a0: Option<&str>) -> Result<(String, Profile), SetupError> {
    Profile::find(a0)
}
fn call_profile_of_token(a0: Token) -> Profile {
    Profile::of_token(a0)
}
fn call_profile_entry(a0: &Profile) -> Entry {
    Profile::entry(a0)
}
fn call_profile_read(a0: &Path, a1: &str) -> Result<Profile, SetupError> {
    Profile::read(a0, a1)
}
fn call_profile_write(a0: &Profile, a1: &Path, a2: &str) -> Result<PathBuf, SetupError> {
    Profile::write(a0, a1, a2)
}
fn call_profile_keep_addresses(a0: &Profile, a1: &Path, a2: &str, a3: &[String]) -> Result<(), SetupError> {
    Profile::keep_addresses(a0, a1, a2, a3)
}
fn read_progress(it: &Progress) {
    let _: &Option<u16> = &it.permille;
    let _: &String = &it.message;
}
fn use_progress()
where
    Progress: Clone + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_put_items(it: &PutItems) {
    let _: &JobId = &it.array_id;
    let _: &u32 = &it.first;
    let _: &Vec<String> = &it.items;
}
fn use_put_items()
where
    PutItems: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_queue_flow(it: &QueueFlow) {
    let _: &u64 = &it.span_ms;
    let _: &bool = &it.since_leading;
    let _: &u64 = &it.submitted;
    let _: &u64 = &it.started;
    let _: &u64 = &it.ended;
}
fn use_queue_flow()
where
    QueueFlow: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_queue_page(it: &QueuePage) {
    let _: &Vec<QueueView> = &it.queues;
    let _: &Option<String> = &it.next;
    let _: &u64 = &it.now_ms;
}
fn use_queue_page()
where
    QueuePage: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_queue_view(it: &QueueView) {
    let _: &String = &it.name;
    let _: &Option<PauseView> = &it.paused;
    let _: &u64 = &it.waiting;
    let _: &u64 = &it.held;
    let _: &u64 = &it.pausing;
    let _: &u64 = &it.running;
    let _: &u64 = &it.stopping;
    let _: &Option<u64> = &it.oldest_waiting_ms;
    let _: &bool = &it.oldest_unsought;
    let _: &Option<QueueFlow> = &it.flow;
}
fn use_queue_view()
where
    QueueView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn call_queue_view_idle(a0: &str) -> QueueView {
    QueueView::idle(a0)
}
fn read_queues_query(it: &QueuesQuery) {
    let _: &Option<String> = &it.after;
    let _: &ReadLevel = &it.read;
}
fn use_queues_query()
where
    QueuesQuery: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_read_job_error(it: &ReadJobError) {
    match it {
        ReadJobError::UnknownField { place, field, known, suggestion, .. } => {
            let _: &Place = place;
            let _: &String = field;
            let _: &Vec<String> = known;
            let _: &Option<String> = suggestion;
        }
        ReadJobError::Malformed { place, reason, .. } => {
            let _: &Place = place;
            let _: &String = reason;
        }
        _ => {}
    }
}
fn use_read_job_error()
where
    ReadJobError: fmt::Debug + error::Error,
{
}
fn call_read_job_error_told(a0: &ReadJobError) -> String {
    ReadJobError::told(a0)
}
fn read_read_level(it: &ReadLevel) {
    match it {
        ReadLevel::Linearizable => {}
        ReadLevel::AtLeast(a0) => {
            let _: &u64 = a0;
        }
        ReadLevel::Stale => {}
        _ => {}
    }
}
fn use_read_level()
where
    ReadLevel: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_rejection_reason(it: &RejectionReason) {
    match it {
        RejectionReason::Down => {}
        RejectionReason::Draining => {}
        RejectionReason::Stopping => {}
        RejectionReason::LabelDiffers => {}
        RejectionReason::TooSmall => {}
        RejectionReason::TooBusy => {}
        RejectionReason::Reserved => {}
        RejectionReason::DiskLow => {}
        _ => {}
    }
}
fn use_rejection_reason()
where
    RejectionReason: Clone
        + Copy
        + fmt::Debug
        + PartialEq
        + Eq
        + hash::Hash
        + Serialize
        + DeserializeOwned
        + JsonSchema
        + fmt::Display,
{
}
const fn call_rejection_reason_as_str(a0: RejectionReason) -> &'static str {
    RejectionReason::as_str(a0)
}
fn read_removal(it: &Removal) {
    let _: &String = &it.node;
    let _: &bool = &it.votes;
    let _: &bool = &it.replaced;
    let _: &u32 = &it.other_voters;
    let _: &bool = &it.dry_run;
}
fn use_removal()
where
    Removal: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_removal_terms(it: &RemovalTerms) {
    let _: &Option<String> = &it.reason;
    let _: &bool = &it.force;
    let _: &bool = &it.dry_run;
}
fn make_removal_terms(it: RemovalTerms, reason: Option<String>, force: bool, dry_run: bool) -> RemovalTerms {
    RemovalTerms { reason, force, dry_run, ..it }
}
fn use_removal_terms()
where
    RemovalTerms: Clone + fmt::Debug + Default + PartialEq + Eq,
{
}
fn read_remove_node(it: &RemoveNode) {
    let _: &RequestId = &it.request_id;
    let _: &String = &it.node;
    let _: &Option<String> = &it.reason;
    let _: &bool = &it.dry_run;
    let _: &Option<String> = &it.idempotency_key;
    let _: &bool = &it.force;
}
fn use_remove_node()
where
    RemoveNode: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_reply(it: &Reply) {
    match it {
        Reply::Welcome(a0) => {
            let _: &Welcome = a0;
        }
        Reply::Submitted(a0) => {
            let _: &Submitted = a0;
        }
        Reply::SubmittedMany(a0) => {
            let _: &Vec<Result<Submitted, ErrorBody>> = a0;
        }
        Reply::Waited(a0) => {
            let _: &Box<JobView> = a0;
        }
        Reply::Job(a0) => {
            let _: &Box<JobView> = a0;
        }
        Reply::Jobs(a0) => {
            let _: &JobPage = a0;
        }
        Reply::Prefix(a0) => {
            let _: &PrefixMatch = a0;
        }
        Reply::Cancelled(a0) => {
            let _: &Cancelled = a0;
        }
        Reply::History(a0) => {
            let _: &Box<JobHistory> = a0;
        }
        Reply::Logs(a0) => {
            let _: &JobLogs = a0;
        }
        Reply::Nodes(a0) => {
            let _: &Vec<NodeView> = a0;
        }
        Reply::Status(a0) => {
            let _: &Box<ClusterStatus> = a0;
        }
        Reply::ContentHashMarked(a0) => {
            let _: &u64 = a0;
        }
        Reply::ContentHash(a0) => {
            let _: &ContentHash = a0;
        }
        Reply::Explained(a0) => {
            let _: &Box<JobExplanation> = a0;
        }
        Reply::NodeWork(a0) => {
            let _: &NodeWork = a0;
        }
        Reply::Output(a0) => {
            let _: &OutputPage = a0;
        }
        Reply::ItemsPut(a0) => {
            let _: &ItemsPut = a0;
        }
        Reply::Array(a0) => {
            let _: &Box<ArrayView> = a0;
        }
        Reply::Paused(a0) => {
            let _: &Paused = a0;
        }
        Reply::QueuePaused(a0) => {
            let _: &Box<QueueView> = a0;
        }
        Reply::Queues(a0) => {
            let _: &QueuePage = a0;
        }
        Reply::Node(a0) => {
            let _: &Box<NodeDetail> = a0;
        }
        Reply::NodeLabels(a0) => {
            let _: &NodeLabels = a0;
        }
        Reply::Trusted(a0) => {
            let _: &Trusted = a0;
        }
        Reply::Certificate(a0) => {
            let _: &Certificate = a0;
        }
        Reply::Authority(a0) => {
            let _: &Box<AuthorityView> = a0;
        }
        Reply::KeyRevoked(a0) => {
            let _: &RevokedKey = a0;
        }
        Reply::TokenCreated(a0) => {
            let _: &Box<CreatedToken> = a0;
        }
        Reply::Tokens(a0) => {
            let _: &Vec<TokenView> = a0;
        }
        Reply::TokenRevoked(a0) => {
            let _: &Box<TokenView> = a0;
        }
        Reply::Members(a0) => {
            let _: &MembersView = a0;
        }
        Reply::LeaderMoved(a0) => {
            let _: &String = a0;
        }
        Reply::NodeRemoved(a0) => {
            let _: &Removal = a0;
        }
        Reply::LedgerCopy(a0) => {
            let _: &Box<LedgerCopy> = a0;
        }
        Reply::CopyPiece(a0) => {
            let _: &CopyPiece = a0;
        }
        Reply::Events(a0) => {
            let _: &EventPage = a0;
        }
        Reply::Work(a0) => {
            let _: &WorkPage = a0;
        }
        Reply::WorkReported => {}
        Reply::WorkerClosed => {}
        Reply::Workers(a0) => {
            let _: &Vec<WorkerView> = a0;
        }
        _ => {}
    }
}
fn use_reply()
where
    Reply: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_report_work(it: &ReportWork) {
    let _: &RequestId = &it.worker;
    let _: &Vec<CallEnd> = &it.ends;
    let _: &Vec<CallProgress> = &it.progress;
    let _: &Option<Vec<u64>> = &it.keeps;
}
fn use_report_work()
where
    ReportWork: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_request(it: &Request) {
    match it {
        Request::Hello(a0) => {
            let _: &Hello = a0;
        }
        Request::Submit(a0) => {
            let _: &Box<Submit> = a0;
        }
        Request::SubmitMany(a0) => {
            let _: &Vec<Submit> = a0;
        }
        Request::Wait(a0) => {
            let _: &Wait = a0;
        }
        Request::Info(a0) => {
            let _: &JobQuery = a0;
        }
        Request::List(a0) => {
            let _: &ListQuery = a0;
        }
        Request::ResolvePrefix(a0) => {
            let _: &PrefixQuery = a0;
        }
        Request::Cancel(a0) => {
            let _: &Cancel = a0;
        }
        Request::Retry(a0) => {
            let _: &Retry = a0;
        }
        Request::History(a0) => {
            let _: &JobQuery = a0;
        }
        Request::Logs(a0) => {
            let _: &LogsQuery = a0;
        }
        Request::Nodes(a0) => {
            let _: &ReadLevel = a0;
        }
        Request::Status => {}
        Request::MarkContentHash(a0) => {
            let _: &RequestId = a0;
        }
        Request::ContentHash(a0) => {
            let _: &ContentHashQuery = a0;
        }
        Request::Explain(a0) => {
            let _: &JobQuery = a0;
        }
        Request::DrainNode(a0) => {
            let _: &DrainNode = a0;
        }
        Request::WaitForNode(a0) => {
            let _: &NodeWait = a0;
        }
        Request::Follow(a0) => {
            let _: &FollowQuery = a0;
        }
        Request::SubmitArray(a0) => {
            let _: &Box<SubmitArray> = a0;
        }
        Request::PutItems(a0) => {
            let _: &PutItems = a0;
        }
        Request::ArrayStatus(a0) => {
            let _: &JobQuery = a0;
        }
        Request::PauseJob(a0) => {
            let _: &PauseJob = a0;
        }
        Request::PauseQueue(a0) => {
            let _: &PauseQueue = a0;
        }
        Request::Queues(a0) => {
            let _: &QueuesQuery = a0;
        }
        Request::NodeInfo(a0) => {
            let _: &NodeQuery = a0;
        }
        Request::LabelNode(a0) => {
            let _: &LabelNode = a0;
        }
        Request::Trust(a0) => {
            let _: &Option<String> = a0;
        }
        Request::RenewCertificate(a0) => {
            let _: &String = a0;
        }
        Request::Authority => {}
        Request::RotateAuthority(a0) => {
            let _: &RotateAuthority = a0;
        }
        Request::AbortRotation => {}
        Request::RevokeKey(a0) => {
            let _: &RevokeKey = a0;
        }
        Request::CreateToken(a0) => {
            let _: &CreateToken = a0;
        }
        Request::Tokens => {}
        Request::RevokeToken(a0) => {
            let _: &RevokeToken = a0;
        }
        Request::Join(a0) => {
            let _: &Join = a0;
        }
        Request::Members => {}
        Request::SetVoters(a0) => {
            let _: &SetVoters = a0;
        }
        Request::TransferLeader(a0) => {
            let _: &Option<String> = a0;
        }
        Request::RemoveNode(a0) => {
            let _: &RemoveNode = a0;
        }
        Request::CopyLedger => {}
        Request::ReadCopy(a0) => {
            let _: &CopyQuery = a0;
        }
        Request::Events(a0) => {
            let _: &EventsQuery = a0;
        }
        Request::OpenWorker(a0) => {
            let _: &Box<OpenWorker> = a0;
        }
        Request::TakeWork(a0) => {
            let _: &TakeWork = a0;
        }
        Request::ReportWork(a0) => {
            let _: &ReportWork = a0;
        }
        Request::CloseWorker(a0) => {
            let _: &RequestId = a0;
        }
        Request::Workers(a0) => {
            let _: &ReadLevel = a0;
        }
        Request::Run(a0) => {
            let _: &Box<Submit> = a0;
        }
        _ => {}
    }
}
fn use_request()
where
    Request: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
const fn call_request_is_mutating(a0: &Request) -> bool {
    Request::is_mutating(a0)
}
const fn call_request_wait_ms(a0: &Request) -> Option<u64> {
    Request::wait_ms(a0)
}
const fn call_request_describe(a0: &Request) -> &'static str {
    Request::describe(a0)
}
fn use_request_id()
where
    RequestId: Clone
        + Copy
        + PartialEq
        + Eq
        + PartialOrd
        + Ord
        + hash::Hash
        + From<JobId>
        + fmt::Display
        + fmt::Debug
        + str::FromStr
        + JsonSchema,
{
}
const fn call_request_id_from_parts(a0: u64, a1: u128) -> RequestId {
    RequestId::from_parts(a0, a1)
}
const fn call_request_id_from_u128(a0: u128) -> RequestId {
    RequestId::from_u128(a0)
}
const fn call_request_id_as_u128(a0: RequestId) -> u128 {
    RequestId::as_u128(a0)
}
fn call_request_id_time_ms(a0: RequestId) -> u64 {
    RequestId::time_ms(a0)
}
fn read_resources(it: &Resources) {
    let _: &u32 = &it.cpu_milli;
    let _: &u64 = &it.memory_bytes;
    let _: &u32 = &it.slots;
}
fn use_resources()
where
    Resources: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema + Default,
{
}
fn read_response(it: &Response) {
    let _: &u64 = &it.applied_index;
    let _: &Result<Reply, ErrorBody> = &it.outcome;
}
fn use_response()
where
    Response: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_retry(it: &Retry) {
    let _: &JobId = &it.job_id;
    let _: &JobId = &it.of;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_retry()
where
    Retry: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_retry_policy(it: &RetryPolicy) {
    let _: &u32 = &it.attempts_max;
    let _: &Backoff = &it.backoff;
    let _: &u8 = &it.jitter_percent;
    let _: &Vec<u8> = &it.retryable_exit_codes;
}
fn use_retry_policy()
where
    RetryPolicy: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema + Default,
{
}
fn read_retry_rules(it: &RetryRules) {
    let _: &u64 = &it.give_up_after_ms;
    let _: &u64 = &it.pause_ms;
    let _: &u64 = &it.pause_ms_max;
}
fn make_retry_rules(it: RetryRules, give_up_after_ms: u64, pause_ms: u64, pause_ms_max: u64) -> RetryRules {
    RetryRules { give_up_after_ms, pause_ms, pause_ms_max, ..it }
}
fn use_retry_rules()
where
    RetryRules: Clone + Copy + fmt::Debug + PartialEq + Eq + Default,
{
}
fn read_revoke_key(it: &RevokeKey) {
    let _: &String = &it.key;
    let _: &Option<String> = &it.reason;
}
fn use_revoke_key()
where
    RevokeKey: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_revoke_token(it: &RevokeToken) {
    let _: &String = &it.name;
}
fn use_revoke_token()
where
    RevokeToken: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_revoked_key(it: &RevokedKey) {
    let _: &String = &it.key;
    let _: &u64 = &it.since_ms;
    let _: &Option<String> = &it.by;
    let _: &Option<String> = &it.reason;
}
fn use_revoked_key()
where
    RevokedKey: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_root_state(it: &RootState) {
    match it {
        RootState::Staged => {}
        RootState::Active => {}
        RootState::Retiring => {}
        _ => {}
    }
}
fn use_root_state()
where
    RootState: Clone + Copy + fmt::Debug + PartialEq + Eq + hash::Hash + Serialize + DeserializeOwned,
{
}
const fn call_root_state_as_str(a0: RootState) -> &'static str {
    RootState::as_str(a0)
}
fn read_root_view(it: &RootView) {
    let _: &String = &it.fingerprint;
    let _: &RootState = &it.state;
    let _: &u64 = &it.since_ms;
    let _: &u64 = &it.expires_ms;
    let _: &Option<u64> = &it.until_ms;
}
fn use_root_view()
where
    RootView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_rotate_authority(it: &RotateAuthority) {
    let _: &RequestId = &it.request_id;
    let _: &u64 = &it.overlap_ms;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_rotate_authority()
where
    RotateAuthority: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_route<N>(it: &Route<N>) {
    match it {
        Route::Same => {}
        Route::Other => {}
        Route::To(a0) => {
            let _: &N = a0;
        }
        _ => {}
    }
}
fn read_running_attempt(it: &RunningAttempt) {
    let _: &JobId = &it.job;
    let _: &String = &it.name;
    let _: &u32 = &it.number;
    let _: &u64 = &it.fence;
    let _: &u64 = &it.since_ms;
    let _: &Resources = &it.resources;
    let _: &Option<String> = &it.stopping;
}
fn use_running_attempt()
where
    RunningAttempt: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_scarce_resource(it: &ScarceResource) {
    match it {
        ScarceResource::CpuMilli => {}
        ScarceResource::MemoryBytes => {}
        ScarceResource::Slots => {}
        _ => {}
    }
}
fn use_scarce_resource()
where
    ScarceResource: Clone + Copy + fmt::Debug + PartialEq + Eq + hash::Hash + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_set_voters(it: &SetVoters) {
    let _: &RequestId = &it.request_id;
    let _: &u8 = &it.voters;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_set_voters()
where
    SetVoters: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_setup_error(it: &SetupError) {
    match it {
        SetupError::Read { what, path, source, .. } => {
            let _: &&'static str = what;
            let _: &PathBuf = path;
            let _: &std::io::Error = source;
        }
        SetupError::Write { what, path, source, .. } => {
            let _: &&'static str = what;
            let _: &PathBuf = path;
            let _: &std::io::Error = source;
        }
        SetupError::Malformed { what, path, reason, .. } => {
            let _: &&'static str = what;
            let _: &PathBuf = path;
            let _: &String = reason;
        }
        SetupError::NoProfile { reason, .. } => {
            let _: &String = reason;
        }
        SetupError::Token(a0) => {
            let _: &ParseTokenError = a0;
        }
        SetupError::Tls { reason, .. } => {
            let _: &String = reason;
        }
        SetupError::Socket(a0) => {
            let _: &std::io::Error = a0;
        }
        _ => {}
    }
}
fn use_setup_error()
where
    SetupError: fmt::Debug + error::Error + From<ParseTokenError>,
{
}
fn read_shortage(it: &Shortage) {
    let _: &ScarceResource = &it.resource;
    let _: &u64 = &it.needs;
    let _: &u64 = &it.free;
    let _: &u64 = &it.total;
}
fn use_shortage()
where
    Shortage: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_stall(it: &Stall) {
    let _: &&'static str = &it.attempted;
    let _: &u64 = &it.tries_on_ms;
}
fn make_stall(attempted: &'static str, tries_on_ms: u64) -> Stall {
    Stall { attempted, tries_on_ms }
}
fn use_stall()
where
    Stall: Clone + Copy + fmt::Debug + PartialEq + Eq,
{
}
fn read_step<N>(it: &Step<N>) {
    match it {
        Step::Finish => {}
        Step::Retry { after_ms, to, .. } => {
            let _: &u64 = after_ms;
            let _: &Route<N> = to;
        }
        Step::GiveUp(a0) => {
            let _: &GiveUp = a0;
        }
        _ => {}
    }
}
fn use_stopwatch()
where
    Stopwatch: Clone + Copy + fmt::Debug,
{
}
fn call_stopwatch_start() -> Stopwatch {
    Stopwatch::start()
}
fn call_stopwatch_elapsed(a0: &Stopwatch) -> Duration {
    Stopwatch::elapsed(a0)
}
fn call_stopwatch_elapsed_ms(a0: &Stopwatch) -> u64 {
    Stopwatch::elapsed_ms(a0)
}
fn read_submit(it: &Submit) {
    let _: &JobId = &it.job_id;
    let _: &JobRequest = &it.job;
}
fn make_submit(job_id: JobId, job: JobRequest) -> Submit {
    Submit { job_id, job }
}
fn use_submit()
where
    Submit: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_submit_array(it: &SubmitArray) {
    let _: &JobId = &it.array_id;
    let _: &JobRequest = &it.job;
    let _: &TaskSet = &it.tasks;
    let _: &Option<u32> = &it.running_max;
}
fn use_submit_array()
where
    SubmitArray: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_submitted(it: &Submitted) {
    let _: &JobId = &it.job_id;
    let _: &bool = &it.existing;
}
fn use_submitted()
where
    Submitted: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_tail(it: &Tail) {
    let _: &Payload = &it.bytes;
    let _: &u64 = &it.bytes_omitted;
}
fn use_tail()
where
    Tail: Clone + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_take_work(it: &TakeWork) {
    let _: &RequestId = &it.worker;
    let _: &u64 = &it.after;
    let _: &u64 = &it.timeout_ms;
}
fn use_take_work()
where
    TakeWork: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_task_counts(it: &TaskCounts) {
    let _: &u32 = &it.queued;
    let _: &u32 = &it.running;
    let _: &u32 = &it.stopping;
    let _: &u32 = &it.backing_off;
    let _: &u32 = &it.succeeded;
    let _: &u32 = &it.failed;
    let _: &u32 = &it.cancelled;
    let _: &u32 = &it.deadline_exceeded;
}
fn use_task_counts()
where
    TaskCounts: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
const fn call_task_counts_ended(a0: &TaskCounts) -> u32 {
    TaskCounts::ended(a0)
}
const fn call_task_counts_all(a0: &TaskCounts) -> u32 {
    TaskCounts::all(a0)
}
fn read_task_items(it: &TaskItems) {
    match it {
        TaskItems::Range(a0, a1) => {
            let _: &u32 = a0;
            let _: &u32 = a1;
        }
        TaskItems::Items(a0) => {
            let _: &Vec<String> = a0;
        }
        _ => {}
    }
}
fn use_task_items()
where
    TaskItems: Clone + fmt::Debug + PartialEq + Eq,
{
}
fn read_task_set(it: &TaskSet) {
    match it {
        TaskSet::Range { first, last, .. } => {
            let _: &u32 = first;
            let _: &u32 = last;
        }
        TaskSet::Items { count, digest, .. } => {
            let _: &u32 = count;
            let _: &[u8; 16] = digest;
        }
        _ => {}
    }
}
fn use_task_set()
where
    TaskSet: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_timeouts(it: &Timeouts) {
    let _: &Option<u64> = &it.queue_ms;
    let _: &Option<u64> = &it.attempt_ms;
    let _: &Option<u64> = &it.job_ms;
}
fn use_timeouts()
where
    Timeouts: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_token(it: &Token) {
    let _: &bool = &it.joins;
    let _: &[u8; 32] = &it.authority;
    let _: &Vec<String> = &it.addresses;
    let _: &Option<u64> = &it.expires_ms;
}
fn use_token()
where
    Token: Clone
        + PartialEq
        + Eq
        + Serialize
        + DeserializeOwned
        + fmt::Display
        + fmt::Debug
        + TryFrom<String>
        + str::FromStr,
{
}
fn call_token_draw(a0: bool, a1: [u8; 32], a2: Vec<String>, a3: Option<u64>) -> Token {
    Token::draw(a0, a1, a2, a3)
}
fn call_token_id(a0: &Token) -> [u8; 32] {
    Token::id(a0)
}
const fn call_token_secret(a0: &Token) -> &[u8; 32] {
    Token::secret(a0)
}
fn read_token_role(it: &TokenRole) {
    match it {
        TokenRole::Admin => {}
        TokenRole::Client => {}
        TokenRole::Node => {}
        TokenRole::Worker => {}
        _ => {}
    }
}
fn use_token_role()
where
    TokenRole: Clone + Copy + fmt::Debug + PartialEq + Eq + hash::Hash + Serialize + DeserializeOwned + fmt::Display,
{
}
const fn call_token_role_as_str(a0: TokenRole) -> &'static str {
    TokenRole::as_str(a0)
}
fn read_token_terms(it: &TokenTerms) {
    let _: &Option<String> = &it.name;
    let _: &TokenRole = &it.role;
    let _: &Option<u64> = &it.life_ms;
    let _: &bool = &it.replaces;
}
fn make_token_terms(name: Option<String>, role: TokenRole, life_ms: Option<u64>, replaces: bool) -> TokenTerms {
    TokenTerms { name, role, life_ms, replaces }
}
fn use_token_terms()
where
    TokenTerms: Clone + fmt::Debug + PartialEq + Eq,
{
}
fn read_token_view(it: &TokenView) {
    let _: &String = &it.name;
    let _: &TokenRole = &it.role;
    let _: &u64 = &it.since_ms;
    let _: &Option<u64> = &it.until_ms;
    let _: &Option<String> = &it.by;
    let _: &Option<String> = &it.node;
}
fn use_token_view()
where
    TokenView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn use_tries()
where
    Tries: Clone + fmt::Debug,
{
}
const fn call_tries_new(a0: RetryRules, a1: bool) -> Tries {
    Tries::new(a0, a1)
}
const fn call_tries_was_unknown(a0: &Tries) -> bool {
    Tries::was_unknown(a0)
}
fn call_tries_next<N>(a0: &mut Tries, a1: TryOutcome<N>, a2: u64, a3: u32) -> Step<N> {
    Tries::next(a0, a1, a2, a3)
}
fn read_trusted(it: &Trusted) {
    let _: &String = &it.roots_pem;
    let _: &Option<u64> = &it.expires_ms;
    let _: &Option<u64> = &it.renew_in_ms;
    let _: &u64 = &it.ask_again_ms;
}
fn use_trusted()
where
    Trusted: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_try_outcome<N>(it: &TryOutcome<N>) {
    match it {
        TryOutcome::Done => {}
        TryOutcome::Refused { settles_earlier_copies, .. } => {
            let _: &bool = settles_earlier_copies;
        }
        TryOutcome::NotNow { retry_after_ms, .. } => {
            let _: &Option<u64> = retry_after_ms;
        }
        TryOutcome::NotLeader { leader, .. } => {
            let _: &Option<N> = leader;
        }
        TryOutcome::NotSent => {}
        TryOutcome::Unknown => {}
        _ => {}
    }
}
fn read_usage(it: &Usage) {
    let _: &u64 = &it.wall_ms;
    let _: &u64 = &it.cpu_user_ms;
    let _: &u64 = &it.cpu_system_ms;
    let _: &u64 = &it.memory_bytes_max;
}
fn use_usage()
where
    Usage: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_wait(it: &Wait) {
    let _: &JobId = &it.job;
    let _: &u64 = &it.timeout_ms;
    let _: &ReadLevel = &it.read;
}
fn use_wait()
where
    Wait: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_welcome(it: &Welcome) {
    let _: &u16 = &it.version;
    let _: &String = &it.cluster_id;
    let _: &String = &it.node;
    let _: &String = &it.principal;
    let _: &u64 = &it.server_time_ms;
    let _: &Option<String> = &it.leader;
    let _: &bool = &it.is_leader;
    let _: &Vec<String> = &it.addresses;
}
fn use_welcome()
where
    Welcome: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_work_order(it: &WorkOrder) {
    match it {
        WorkOrder::Run(a0) => {
            let _: &Box<Call> = a0;
        }
        WorkOrder::Stop { fence, grace_ms, .. } => {
            let _: &u64 = fence;
            let _: &u64 = grace_ms;
        }
        _ => {}
    }
}
fn use_work_order()
where
    WorkOrder: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_work_page(it: &WorkPage) {
    let _: &Vec<WorkOrder> = &it.orders;
    let _: &u64 = &it.next;
    let _: &u64 = &it.lease_ms;
    let _: &bool = &it.closing;
}
fn use_work_page()
where
    WorkPage: Clone + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn call_worker_new(a0: Options) -> Worker {
    Worker::new(a0)
}
fn call_worker_name(a0: Worker, a1: impl Into<String>) -> Worker {
    Worker::name(a0, a1)
}
fn call_worker_slots(a0: Worker, a1: u32) -> Worker {
    Worker::slots(a0, a1)
}
fn call_worker_ahead(a0: Worker, a1: u32) -> Worker {
    Worker::ahead(a0, a1)
}
fn call_worker_label(a0: Worker, a1: impl Into<String>, a2: impl Into<String>) -> Worker {
    Worker::label(a0, a1, a2)
}
fn call_worker_drain_within(a0: Worker, a1: Duration) -> Worker {
    Worker::drain_within(a0, a1)
}
fn call_worker_handle<I, O, E, F, A>(a0: Worker, a1: impl Into<Function>, a2: F) -> Worker
where
    I: DeserializeOwned + Send + 'static,
    O: Serialize + 'static,
    E: Into<Failure> + 'static,
    F: Fn(Job<I>) -> A + Send + Sync + 'static,
    A: Future<Output = Result<O, E>> + Send + 'static,
{
    Worker::handle(a0, a1, a2)
}
fn call_worker_handle_with<I, O, E, F, A>(a0: Worker, a1: impl Into<Function>, a2: u32, a3: F) -> Worker
where
    I: DeserializeOwned + Send + 'static,
    O: Serialize + 'static,
    E: Into<Failure> + 'static,
    F: Fn(Job<I>) -> A + Send + Sync + 'static,
    A: Future<Output = Result<O, E>> + Send + 'static,
{
    Worker::handle_with(a0, a1, a2, a3)
}
async fn call_worker_run(a0: Worker, a1: impl Future<Output = ()>) -> Result<(), Error> {
    Worker::run(a0, a1).await
}
fn read_worker_view(it: &WorkerView) {
    let _: &String = &it.name;
    let _: &String = &it.node;
    let _: &Vec<Function> = &it.functions;
    let _: &u32 = &it.slots;
    let _: &u32 = &it.running;
    let _: &u64 = &it.since_ms;
    let _: &bool = &it.closing;
    let _: &BTreeMap<String, String> = &it.labels;
}
fn use_worker_view()
where
    WorkerView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
