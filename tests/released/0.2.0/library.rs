//! Uses every public item of `quorla-client` once. Written by `make surface`; do not edit.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{error, fmt, hash, str};

use bincode::config::Config;
use bincode::error::{DecodeError, EncodeError};
use bytes::{Bytes, BytesMut};
use futures::Stream;
use quorla_client::ALPN;
use quorla_client::AWAKE;
use quorla_client::Access;
use quorla_client::Activity;
use quorla_client::After;
use quorla_client::AfterEarlier;
use quorla_client::AnswerQuestion;
use quorla_client::Answered;
use quorla_client::ApplyDefinition;
use quorla_client::Approval;
use quorla_client::ArrayRequest;
use quorla_client::ArrayView;
use quorla_client::AttemptOutcome;
use quorla_client::AttemptView;
use quorla_client::AuditLink;
use quorla_client::AuditPage;
use quorla_client::AuditQuery;
use quorla_client::AuditReply;
use quorla_client::AuditRequest;
use quorla_client::AuditRow;
use quorla_client::AuthorityView;
use quorla_client::AwaitSteps;
use quorla_client::Backoff;
use quorla_client::CLOSED_FOR_CLUSTER;
use quorla_client::CLOSED_FOR_REVOCATION;
use quorla_client::CLOSED_FOR_ROLE;
use quorla_client::CLOSED_FOR_TOKEN;
use quorla_client::Call;
use quorla_client::CallEnd;
use quorla_client::CallOutcome;
use quorla_client::CallOutput;
use quorla_client::CallProgress;
use quorla_client::CallWrite;
use quorla_client::Cancel;
use quorla_client::Cancelled;
use quorla_client::Cause;
use quorla_client::Certificate;
use quorla_client::ChangeDefinition;
use quorla_client::ChangeState;
use quorla_client::ChosenResources;
use quorla_client::Client;
use quorla_client::ClusterEvent;
use quorla_client::ClusterStatus;
use quorla_client::Color;
use quorla_client::Condition;
use quorla_client::Constraint;
use quorla_client::ContentHash;
use quorla_client::ContentHashQuery;
use quorla_client::CopiedLedger;
use quorla_client::CopyFile;
use quorla_client::CopyPiece;
use quorla_client::CopyQuery;
use quorla_client::CountedResources;
use quorla_client::CountedResourcesError;
use quorla_client::CreateToken;
use quorla_client::CreatedToken;
use quorla_client::Credentials;
use quorla_client::Cursor;
use quorla_client::DONE;
use quorla_client::Definition;
use quorla_client::DefinitionApplied;
use quorla_client::DefinitionChange;
use quorla_client::DefinitionFault;
use quorla_client::DefinitionHistory;
use quorla_client::DefinitionNote;
use quorla_client::DefinitionPage;
use quorla_client::DefinitionReply;
use quorla_client::DefinitionRequest;
use quorla_client::DefinitionStep;
use quorla_client::DefinitionSummary;
use quorla_client::DefinitionView;
use quorla_client::DrainNode;
use quorla_client::DrainTerms;
use quorla_client::DrainView;
use quorla_client::DueTime;
use quorla_client::DueTimes;
use quorla_client::ENTRY_ALPN;
use quorla_client::Effect;
use quorla_client::Entry;
use quorla_client::Error;
use quorla_client::ErrorBody;
use quorla_client::ErrorCode;
use quorla_client::EventPage;
use quorla_client::EventPublished;
use quorla_client::EventRun;
use quorla_client::EventView;
use quorla_client::Events;
use quorla_client::EventsQuery;
use quorla_client::Follow;
use quorla_client::FollowFrom;
use quorla_client::FollowQuery;
use quorla_client::Followed;
use quorla_client::Function;
use quorla_client::FunctionKey;
use quorla_client::GPU;
use quorla_client::GapReason;
use quorla_client::GraphJob;
use quorla_client::GraphSubmitted;
use quorla_client::Hello;
use quorla_client::Hook;
use quorla_client::HookScheme;
use quorla_client::InputMode;
use quorla_client::ItemsPut;
use quorla_client::JobDeadline;
use quorla_client::JobExplanation;
use quorla_client::JobHistory;
use quorla_client::JobId;
use quorla_client::JobLogs;
use quorla_client::JobPage;
use quorla_client::JobPhase;
use quorla_client::JobQuery;
use quorla_client::JobRequest;
use quorla_client::JobState;
use quorla_client::JobSummary;
use quorla_client::JobTerms;
use quorla_client::JobTimeout;
use quorla_client::JobView;
use quorla_client::JobsAhead;
use quorla_client::Join;
use quorla_client::KeyPage;
use quorla_client::KeyReply;
use quorla_client::KeyRequest;
use quorla_client::KeySummary;
use quorla_client::KeyView;
use quorla_client::Keyboard;
use quorla_client::KeysQuery;
use quorla_client::Keystrokes;
use quorla_client::KillSignal;
use quorla_client::LabelNode;
use quorla_client::LabelRule;
use quorla_client::LedgerCopy;
use quorla_client::LimitQueue;
use quorla_client::Limits;
use quorla_client::Line;
use quorla_client::ListOrder;
use quorla_client::ListQuery;
use quorla_client::LogsQuery;
use quorla_client::MemberRole;
use quorla_client::MemberView;
use quorla_client::MemberWish;
use quorla_client::MembersView;
use quorla_client::Minute;
use quorla_client::Missed;
use quorla_client::NOT_DONE;
use quorla_client::Needs;
use quorla_client::NodeCertificate;
use quorla_client::NodeDetail;
use quorla_client::NodeDisk;
use quorla_client::NodeLabels;
use quorla_client::NodeQuery;
use quorla_client::NodeRejection;
use quorla_client::NodeRole;
use quorla_client::NodeState;
use quorla_client::NodeView;
use quorla_client::NodeWait;
use quorla_client::NodeWork;
use quorla_client::Noted;
use quorla_client::NotificationState;
use quorla_client::NotificationTry;
use quorla_client::NotificationView;
use quorla_client::OnStall;
use quorla_client::OpenQuestions;
use quorla_client::OpenWorker;
use quorla_client::Operation;
use quorla_client::Options;
use quorla_client::Origin;
use quorla_client::OutputGap;
use quorla_client::OutputPage;
use quorla_client::OutputPiece;
use quorla_client::OutputPlace;
use quorla_client::OutputRecord;
use quorla_client::OutputStream;
use quorla_client::OverviewReply;
use quorla_client::OverviewRequest;
use quorla_client::PROTOCOL_VERSION;
use quorla_client::PROTOCOL_VERSION_MIN;
use quorla_client::ParseConstraintError;
use quorla_client::ParseJobIdError;
use quorla_client::ParseRateError;
use quorla_client::ParseRequestIdError;
use quorla_client::ParseTokenError;
use quorla_client::ParseWhenError;
use quorla_client::PauseJob;
use quorla_client::PauseQueue;
use quorla_client::PauseTerms;
use quorla_client::PauseView;
use quorla_client::Paused;
use quorla_client::Payload;
use quorla_client::Pem;
use quorla_client::Place;
use quorla_client::PrefixMatch;
use quorla_client::PrefixQuery;
use quorla_client::Profile;
use quorla_client::Progress;
use quorla_client::PublishEvent;
use quorla_client::PublishTerms;
use quorla_client::PutItems;
use quorla_client::Question;
use quorla_client::QuestionAnswered;
use quorla_client::QuestionView;
use quorla_client::QueueFlow;
use quorla_client::QueueLimits;
use quorla_client::QueuePage;
use quorla_client::QueueReply;
use quorla_client::QueueRequest;
use quorla_client::QueueView;
use quorla_client::QueuesQuery;
use quorla_client::Rate;
use quorla_client::ReadJobError;
use quorla_client::ReadLevel;
use quorla_client::RejectionReason;
use quorla_client::Removal;
use quorla_client::RemovalTerms;
use quorla_client::RemoveNode;
use quorla_client::RemoveSecret;
use quorla_client::Reply;
use quorla_client::ReportOutput;
use quorla_client::ReportWork;
use quorla_client::Request;
use quorla_client::RequestId;
use quorla_client::Resources;
use quorla_client::Response;
use quorla_client::Restart;
use quorla_client::ResultTest;
use quorla_client::Retry;
use quorla_client::RetryPolicy;
use quorla_client::RetryRun;
use quorla_client::RetryTerms;
use quorla_client::RevokeKey;
use quorla_client::RevokeToken;
use quorla_client::RevokedKey;
use quorla_client::RootState;
use quorla_client::RootView;
use quorla_client::RotateAuthority;
use quorla_client::RunStep;
use quorla_client::RunStepState;
use quorla_client::RunStepView;
use quorla_client::RunSummary;
use quorla_client::RunningAttempt;
use quorla_client::SERVER_NAME;
use quorla_client::ScarceResource;
use quorla_client::Schedule;
use quorla_client::Screen;
use quorla_client::ScreenQuery;
use quorla_client::SecretChanged;
use quorla_client::SecretList;
use quorla_client::SecretReply;
use quorla_client::SecretRequest;
use quorla_client::SecretValue;
use quorla_client::SecretView;
use quorla_client::SessionList;
use quorla_client::SessionView;
use quorla_client::SetSecret;
use quorla_client::SetVoters;
use quorla_client::SetupError;
use quorla_client::Shortage;
use quorla_client::SkipReason;
use quorla_client::Span;
use quorla_client::Stall;
use quorla_client::StartRun;
use quorla_client::StateVersion;
use quorla_client::StateView;
use quorla_client::StepEnd;
use quorla_client::StepPage;
use quorla_client::StepReply;
use quorla_client::StepRequest;
use quorla_client::StepRun;
use quorla_client::StepTasks;
use quorla_client::StepView;
use quorla_client::Steps;
use quorla_client::StepsAwaited;
use quorla_client::StepsQuery;
use quorla_client::Stuck;
use quorla_client::StuckGroup;
use quorla_client::StuckReason;
use quorla_client::Style;
use quorla_client::Submit;
use quorla_client::SubmitArray;
use quorla_client::SubmitGraph;
use quorla_client::Submitted;
use quorla_client::Tail;
use quorla_client::TakeWork;
use quorla_client::TaskCounts;
use quorla_client::TaskItems;
use quorla_client::TaskSet;
use quorla_client::TerminalReply;
use quorla_client::TerminalRequest;
use quorla_client::TerminalView;
use quorla_client::Timeouts;
use quorla_client::Times;
use quorla_client::Token;
use quorla_client::TokenLimits;
use quorla_client::TokenOptions;
use quorla_client::TokenRole;
use quorla_client::TokenTerms;
use quorla_client::TokenView;
use quorla_client::Trigger;
use quorla_client::Trusted;
use quorla_client::TryOutcome;
use quorla_client::Tty;
use quorla_client::Typed;
use quorla_client::Typist;
use quorla_client::Usage;
use quorla_client::Wait;
use quorla_client::Watched;
use quorla_client::Watcher;
use quorla_client::Welcome;
use quorla_client::When;
use quorla_client::WindowSize;
use quorla_client::WorkOrder;
use quorla_client::WorkPage;
use quorla_client::WorkerRequest;
use quorla_client::WorkerView;
use quorla_client::WriteOutput;
use quorla_client::amount;
use quorla_client::amount::size as _;
use quorla_client::amount::size_bytes as _;
use quorla_client::amount::span_ms as _;
use quorla_client::canonical_prefix;
use quorla_client::check_job_secrets;
use quorla_client::check_secret_name;
use quorla_client::check_short_name;
use quorla_client::clock;
use quorla_client::clock::Stopwatch;
use quorla_client::clock::boot_ms as _;
use quorla_client::clock::wall_ms as _;
use quorla_client::codec;
use quorla_client::codec::CodecError;
use quorla_client::codec::GROWTH as _;
use quorla_client::codec::decode_body as _;
use quorla_client::codec::encode_body as _;
use quorla_client::codec::encode_body_for as _;
use quorla_client::codec::put_frame as _;
use quorla_client::codec::take_frame as _;
use quorla_client::find;
use quorla_client::find::Jobs;
use quorla_client::find::Sought;
use quorla_client::growth;
use quorla_client::growth::Growth;
use quorla_client::growth::Sample;
use quorla_client::item_pieces;
use quorla_client::limits;
use quorla_client::limits::ACTIVITY_MINUTES as _;
use quorla_client::limits::ADDRESSES_MAX as _;
use quorla_client::limits::ADDRESSES_TOLD_MAX as _;
use quorla_client::limits::AFTER_MAX as _;
use quorla_client::limits::ANSWER_BYTES_MAX as _;
use quorla_client::limits::ANSWERS_MAX as _;
use quorla_client::limits::APPLY_BYTES_MAX as _;
use quorla_client::limits::APPLY_IN_FLIGHT_MAX as _;
use quorla_client::limits::ARRAY_TASKS_MAX as _;
use quorla_client::limits::ATTEMPTS_MAX as _;
use quorla_client::limits::AUDIT_LISTED_MAX as _;
use quorla_client::limits::CALLS_KEPT_MAX as _;
use quorla_client::limits::COMMAND_BYTES_MAX as _;
use quorla_client::limits::COMMAND_WORDS_MAX as _;
use quorla_client::limits::CONSTRAINT_BYTES_MAX as _;
use quorla_client::limits::CONSTRAINT_VALUES_MAX as _;
use quorla_client::limits::CONSTRAINTS_MAX as _;
use quorla_client::limits::COPY_PIECE_BYTES_MAX as _;
use quorla_client::limits::COUNTED_RESOURCE_BYTES_MAX as _;
use quorla_client::limits::COUNTED_RESOURCE_MAX as _;
use quorla_client::limits::COUNTED_RESOURCES_MAX as _;
use quorla_client::limits::CPU_LIMIT_MILLI_MAX as _;
use quorla_client::limits::CPU_LIMIT_MILLI_MIN as _;
use quorla_client::limits::DEDUP_WINDOW_MS as _;
use quorla_client::limits::DEFINITION_BYTES_MAX as _;
use quorla_client::limits::DEFINITION_FILE_BYTES_MAX as _;
use quorla_client::limits::DEFINITION_FILE_DEPTH_MAX as _;
use quorla_client::limits::DEFINITION_NOTES_KEPT as _;
use quorla_client::limits::DEFINITION_VERSIONS_KEPT as _;
use quorla_client::limits::DEFINITIONS_LISTED_MAX as _;
use quorla_client::limits::DEFINITIONS_MAX as _;
use quorla_client::limits::DELIVERY_WINDOW_MS as _;
use quorla_client::limits::DUE_TIMES_MAX as _;
use quorla_client::limits::ENV_BYTES_MAX as _;
use quorla_client::limits::ENV_COUNT_MAX as _;
use quorla_client::limits::EVENT_BYTES_MAX as _;
use quorla_client::limits::EVENT_READERS_MAX as _;
use quorla_client::limits::FOLLOW_MS_MAX as _;
use quorla_client::limits::FRAME_BYTES_MAX as _;
use quorla_client::limits::FRAME_HEADER_BYTES as _;
use quorla_client::limits::FUNCTION_BYTES_MAX as _;
use quorla_client::limits::FUNCTION_LABEL_PREFIX as _;
use quorla_client::limits::FUNCTIONS_MAX as _;
use quorla_client::limits::GRAPH_EDGES_MAX as _;
use quorla_client::limits::GRAPH_JOBS_MAX as _;
use quorla_client::limits::HISTORY_EVENTS_MAX as _;
use quorla_client::limits::HOOK_AGE_MS_MAX as _;
use quorla_client::limits::HOOK_NOTE_EVERY_MS as _;
use quorla_client::limits::IDEMPOTENCY_KEY_BYTES_MAX as _;
use quorla_client::limits::IDLE_TIMEOUT_MS_DEFAULT as _;
use quorla_client::limits::IDLE_TIMEOUT_MS_MIN as _;
use quorla_client::limits::ITEM_BYTES_MAX as _;
use quorla_client::limits::ITEMS_BYTES_MAX as _;
use quorla_client::limits::ITEMS_PER_BLOCK as _;
use quorla_client::limits::JITTER_PERCENT_MAX as _;
use quorla_client::limits::JOB_SECRETS_MAX as _;
use quorla_client::limits::KEY_BYTES_MAX as _;
use quorla_client::limits::KEY_CALLS_SHOWN_MAX as _;
use quorla_client::limits::KEYS_LISTED_MAX as _;
use quorla_client::limits::KEYSTROKES_BYTES_MAX as _;
use quorla_client::limits::LABEL_NAME_BYTES_MAX as _;
use quorla_client::limits::LABEL_VALUE_BYTES_MAX as _;
use quorla_client::limits::LABELS_MAX as _;
use quorla_client::limits::LIMIT_BYTES_MAX as _;
use quorla_client::limits::LIST_LABELS_MAX as _;
use quorla_client::limits::LIST_RECORDS_MAX as _;
use quorla_client::limits::LIST_ROWS_DEFAULT as _;
use quorla_client::limits::LIST_ROWS_MAX as _;
use quorla_client::limits::LIVE_JOBS_MAX as _;
use quorla_client::limits::MEMORY_LIMIT_BYTES_MIN as _;
use quorla_client::limits::NAME_BYTES_MAX as _;
use quorla_client::limits::NOTIFY_URL_BYTES_MAX as _;
use quorla_client::limits::OPEN_FILES_LIMIT_MAX as _;
use quorla_client::limits::OPEN_FILES_LIMIT_MIN as _;
use quorla_client::limits::OUTPUT_TAIL_BYTES_DEFAULT as _;
use quorla_client::limits::OUTPUT_TAIL_BYTES_MAX as _;
use quorla_client::limits::PERSON_BYTES_MAX as _;
use quorla_client::limits::PREFIX_CANDIDATES_MAX as _;
use quorla_client::limits::PRINTED_BYTES_MAX as _;
use quorla_client::limits::PRIORITY_MAX as _;
use quorla_client::limits::PROCESSES_LIMIT_MAX as _;
use quorla_client::limits::PUT_ITEMS_BYTES_MAX as _;
use quorla_client::limits::PUT_ITEMS_MAX as _;
use quorla_client::limits::QUESTIONS_LISTED_MAX as _;
use quorla_client::limits::QUEUE_BYTES_MAX as _;
use quorla_client::limits::QUEUE_FLOW_MS as _;
use quorla_client::limits::QUEUES_LISTED_MAX as _;
use quorla_client::limits::RATE_MS_MAX as _;
use quorla_client::limits::RATE_MS_MIN as _;
use quorla_client::limits::RATE_STARTS_MAX as _;
use quorla_client::limits::REASON_BYTES_MAX as _;
use quorla_client::limits::REQUEST_BYTES_IN_FLIGHT_MAX as _;
use quorla_client::limits::REQUESTS_IN_FLIGHT_MAX as _;
use quorla_client::limits::RESERVED_LABEL_PREFIX as _;
use quorla_client::limits::RESULT_BYTES_MAX as _;
use quorla_client::limits::RETRY_MS_MAX as _;
use quorla_client::limits::RETRYABLE_EXIT_CODES_MAX as _;
use quorla_client::limits::RUN_BYTES_MAX as _;
use quorla_client::limits::RUN_MS_MAX as _;
use quorla_client::limits::SCREEN_WAIT_MS as _;
use quorla_client::limits::SECRET_BYTES_MAX as _;
use quorla_client::limits::SECRET_VARIABLE_BYTES_MAX as _;
use quorla_client::limits::SECRETS_MAX as _;
use quorla_client::limits::SESSIONS_LISTED_MAX as _;
use quorla_client::limits::SHORT_NAME_BYTES_MAX as _;
use quorla_client::limits::SLOTS_MAX as _;
use quorla_client::limits::SPAN_MS_MAX as _;
use quorla_client::limits::STDIN_BYTES_MAX as _;
use quorla_client::limits::STEP_DEPTH_MAX as _;
use quorla_client::limits::STEP_WAIT_MS_MAX as _;
use quorla_client::limits::STEPS_AWAITED_MAX as _;
use quorla_client::limits::STEPS_LISTED_MAX as _;
use quorla_client::limits::STEPS_MAX as _;
use quorla_client::limits::STUCK_GROUPS_MAX as _;
use quorla_client::limits::SUBMIT_MANY_BYTES_TARGET as _;
use quorla_client::limits::SUBMIT_MANY_IN_FLIGHT_MAX as _;
use quorla_client::limits::SUBMIT_MANY_JOBS_MAX as _;
use quorla_client::limits::TOKEN_SCOPES_MAX as _;
use quorla_client::limits::USER_BYTES_MAX as _;
use quorla_client::limits::VOTERS_MAX as _;
use quorla_client::limits::WAIT_MS_MAX as _;
use quorla_client::limits::WAITS_IN_FLIGHT_MAX as _;
use quorla_client::limits::WINDOW_COLUMNS_MAX as _;
use quorla_client::limits::WINDOW_ROWS_MAX as _;
use quorla_client::limits::WINDOW_SIDE_MIN as _;
use quorla_client::limits::WORD_BYTES_MAX as _;
use quorla_client::limits::WORK_MS_MAX as _;
use quorla_client::limits::WORKING_DIRECTORY_BYTES_MAX as _;
use quorla_client::limits::WRITE_BYTES_MAX as _;
use quorla_client::nearest;
use quorla_client::notify_receiver;
use quorla_client::plain;
use quorla_client::plain::Plain;
use quorla_client::plain::harmless as _;
use quorla_client::profile;
use quorla_client::profile::DEFAULT_PROFILE as _;
use quorla_client::profile::DEV_PROFILE as _;
use quorla_client::profile::OF_ENVIRONMENT as _;
use quorla_client::profile::Profile as _;
use quorla_client::profile::directory as _;
use quorla_client::profile::state_directory as _;
use quorla_client::retry;
use quorla_client::retry::GiveUp;
use quorla_client::retry::RetryRules;
use quorla_client::retry::Route;
use quorla_client::retry::Step;
use quorla_client::retry::Tries;
use quorla_client::retry::TryOutcome as _;
use quorla_client::text;
use quorla_client::text::is_blank as _;
use quorla_client::text::is_invisible as _;
use quorla_client::text::is_utf16 as _;
use quorla_client::text::line as _;
use quorla_client::text::name as _;
use quorla_client::text::whole as _;
use quorla_client::text::without_mark as _;
use quorla_client::text::without_marks as _;
use quorla_client::words;
use quorla_client::words::shell_words as _;
use quorla_client::words::who as _;
use quorla_client::worker;
use quorla_client::worker::Failure;
use quorla_client::worker::Job;
use quorla_client::worker::Worker;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
const _: &[u8] = ALPN;
const _: &str = AWAKE;
const _: u32 = CLOSED_FOR_CLUSTER;
const _: u32 = CLOSED_FOR_REVOCATION;
const _: u32 = CLOSED_FOR_ROLE;
const _: u32 = CLOSED_FOR_TOKEN;
const _: &str = DONE;
const _: &[u8] = ENTRY_ALPN;
const _: &str = GPU;
const _: &str = NOT_DONE;
const _: u16 = PROTOCOL_VERSION;
const _: u16 = PROTOCOL_VERSION_MIN;
const _: () = assert!(PROTOCOL_VERSION_MIN <= 1);
const _: &str = SERVER_NAME;
fn call_amount_size(a0: u64) -> String {
    amount::size(a0)
}
fn call_amount_size_bytes(a0: &str) -> Option<u64> {
    amount::size_bytes(a0)
}
fn call_amount_span_ms(a0: &str) -> Option<u64> {
    amount::span_ms(a0)
}
fn call_canonical_prefix(a0: &str) -> Option<String> {
    canonical_prefix(a0)
}
fn call_check_job_secrets(a0: &BTreeMap<String, String>, a1: &BTreeMap<String, String>) -> Result<(), ErrorBody> {
    check_job_secrets(a0, a1)
}
fn call_check_secret_name(a0: &str) -> Result<(), ErrorBody> {
    check_secret_name(a0)
}
fn call_check_short_name(a0: &str, a1: &str) -> Result<(), ErrorBody> {
    check_short_name(a0, a1)
}
fn call_clock_boot_ms() -> u64 {
    clock::boot_ms()
}
fn call_clock_wall_ms() -> u64 {
    clock::wall_ms()
}
const _: Growth = codec::GROWTH;
fn call_codec_decode_body<T: DeserializeOwned>(a0: &[u8]) -> Result<T, CodecError> {
    codec::decode_body(a0)
}
fn call_codec_encode_body<T: Serialize>(a0: &T) -> Result<Bytes, CodecError> {
    codec::encode_body(a0)
}
fn call_codec_encode_body_for<T: Serialize>(a0: u16, a1: &T) -> Result<Bytes, CodecError> {
    codec::encode_body_for(a0, a1)
}
fn call_codec_put_frame(a0: &mut BytesMut, a1: u64, a2: &[u8]) -> Result<(), CodecError> {
    codec::put_frame(a0, a1, a2)
}
fn call_codec_take_frame(a0: &mut BytesMut) -> Result<Option<(u64, Bytes)>, CodecError> {
    codec::take_frame(a0)
}
fn call_item_pieces(a0: Vec<String>) -> Vec<Vec<String>> {
    item_pieces(a0)
}
const _: usize = limits::ACTIVITY_MINUTES;
const _: usize = limits::ADDRESSES_MAX;
const _: () = assert!(limits::ADDRESSES_MAX >= 32);
const _: usize = limits::ADDRESSES_TOLD_MAX;
const _: () = assert!(limits::ADDRESSES_TOLD_MAX >= 16);
const _: usize = limits::AFTER_MAX;
const _: () = assert!(limits::AFTER_MAX >= 100);
const _: usize = limits::ANSWERS_MAX;
const _: () = assert!(limits::ANSWERS_MAX >= 64);
const _: usize = limits::ANSWER_BYTES_MAX;
const _: () = assert!(limits::ANSWER_BYTES_MAX >= 4 * 1024);
const _: usize = limits::APPLY_BYTES_MAX;
const _: () = assert!(limits::APPLY_BYTES_MAX >= 256 * 1024 * 1024);
const _: usize = limits::APPLY_IN_FLIGHT_MAX;
const _: () = assert!(limits::APPLY_IN_FLIGHT_MAX >= 64);
const _: u32 = limits::ARRAY_TASKS_MAX;
const _: () = assert!(limits::ARRAY_TASKS_MAX >= 1_000_000);
const _: u32 = limits::ATTEMPTS_MAX;
const _: () = assert!(limits::ATTEMPTS_MAX >= 100);
const _: u32 = limits::AUDIT_LISTED_MAX;
const _: () = assert!(limits::AUDIT_LISTED_MAX >= 250);
const _: usize = limits::CALLS_KEPT_MAX;
const _: () = assert!(limits::CALLS_KEPT_MAX >= 1_600);
const _: usize = limits::COMMAND_BYTES_MAX;
const _: () = assert!(limits::COMMAND_BYTES_MAX >= 256 * 1024);
const _: usize = limits::COMMAND_WORDS_MAX;
const _: () = assert!(limits::COMMAND_WORDS_MAX >= 1024);
const _: usize = limits::CONSTRAINTS_MAX;
const _: () = assert!(limits::CONSTRAINTS_MAX >= 16);
const _: usize = limits::CONSTRAINT_BYTES_MAX;
const _: () = assert!(limits::CONSTRAINT_BYTES_MAX >= 4096);
const _: usize = limits::CONSTRAINT_VALUES_MAX;
const _: () = assert!(limits::CONSTRAINT_VALUES_MAX >= 64);
const _: u64 = limits::COPY_PIECE_BYTES_MAX;
const _: () = assert!(limits::COPY_PIECE_BYTES_MAX >= 1024 * 1024);
const _: usize = limits::COUNTED_RESOURCES_MAX;
const _: () = assert!(limits::COUNTED_RESOURCES_MAX >= 8);
const _: usize = limits::COUNTED_RESOURCE_BYTES_MAX;
const _: () = assert!(limits::COUNTED_RESOURCE_BYTES_MAX >= 32);
const _: u32 = limits::COUNTED_RESOURCE_MAX;
const _: () = assert!(limits::COUNTED_RESOURCE_MAX >= 1024);
const _: u64 = limits::CPU_LIMIT_MILLI_MAX;
const _: () = assert!(limits::CPU_LIMIT_MILLI_MAX >= 1_000_000);
const _: u64 = limits::CPU_LIMIT_MILLI_MIN;
const _: () = assert!(limits::CPU_LIMIT_MILLI_MIN <= 10);
const _: u64 = limits::DEDUP_WINDOW_MS;
const _: usize = limits::DEFINITIONS_LISTED_MAX;
const _: () = assert!(limits::DEFINITIONS_LISTED_MAX >= 500);
const _: usize = limits::DEFINITIONS_MAX;
const _: () = assert!(limits::DEFINITIONS_MAX >= 250_000);
const _: usize = limits::DEFINITION_BYTES_MAX;
const _: () = assert!(limits::DEFINITION_BYTES_MAX >= 256 * 1024);
const _: usize = limits::DEFINITION_FILE_BYTES_MAX;
const _: usize = limits::DEFINITION_FILE_DEPTH_MAX;
const _: () = assert!(limits::DEFINITION_FILE_DEPTH_MAX >= 32);
const _: u64 = limits::DEFINITION_NOTES_KEPT;
const _: u32 = limits::DEFINITION_VERSIONS_KEPT;
const _: u64 = limits::DELIVERY_WINDOW_MS;
const _: u32 = limits::DUE_TIMES_MAX;
const _: () = assert!(limits::DUE_TIMES_MAX >= 1_000);
const _: usize = limits::ENV_BYTES_MAX;
const _: () = assert!(limits::ENV_BYTES_MAX >= 256 * 1024);
const _: usize = limits::ENV_COUNT_MAX;
const _: () = assert!(limits::ENV_COUNT_MAX >= 256);
const _: usize = limits::EVENT_BYTES_MAX;
const _: () = assert!(limits::EVENT_BYTES_MAX >= 64 * 1024);
const _: usize = limits::EVENT_READERS_MAX;
const _: () = assert!(limits::EVENT_READERS_MAX >= 64);
const _: u64 = limits::FOLLOW_MS_MAX;
const _: () = assert!(limits::FOLLOW_MS_MAX >= 10_000);
const _: u32 = limits::FRAME_BYTES_MAX;
const _: () = assert!(limits::FRAME_BYTES_MAX >= 4 * 1024 * 1024);
const _: usize = limits::FRAME_HEADER_BYTES;
const _: usize = limits::FUNCTIONS_MAX;
const _: () = assert!(limits::FUNCTIONS_MAX >= 24);
const _: usize = limits::FUNCTION_BYTES_MAX;
const _: () = assert!(limits::FUNCTION_BYTES_MAX >= 128);
const _: &str = limits::FUNCTION_LABEL_PREFIX;
const _: usize = limits::GRAPH_EDGES_MAX;
const _: () = assert!(limits::GRAPH_EDGES_MAX >= 400);
const _: usize = limits::GRAPH_JOBS_MAX;
const _: () = assert!(limits::GRAPH_JOBS_MAX >= 100);
const _: u32 = limits::HISTORY_EVENTS_MAX;
const _: () = assert!(limits::HISTORY_EVENTS_MAX >= 1000);
const _: u64 = limits::HOOK_AGE_MS_MAX;
const _: () = assert!(limits::HOOK_AGE_MS_MAX >= 5 * 60 * 1000);
const _: u64 = limits::HOOK_NOTE_EVERY_MS;
const _: usize = limits::IDEMPOTENCY_KEY_BYTES_MAX;
const _: () = assert!(limits::IDEMPOTENCY_KEY_BYTES_MAX >= 256);
const _: u64 = limits::IDLE_TIMEOUT_MS_DEFAULT;
const _: u64 = limits::IDLE_TIMEOUT_MS_MIN;
const _: () = assert!(limits::IDLE_TIMEOUT_MS_MIN <= 1_000);
const _: usize = limits::ITEMS_BYTES_MAX;
const _: () = assert!(limits::ITEMS_BYTES_MAX >= 64 * 1024 * 1024);
const _: usize = limits::ITEMS_PER_BLOCK;
const _: usize = limits::ITEM_BYTES_MAX;
const _: () = assert!(limits::ITEM_BYTES_MAX >= 4096);
const _: u8 = limits::JITTER_PERCENT_MAX;
const _: () = assert!(limits::JITTER_PERCENT_MAX >= 100);
const _: usize = limits::JOB_SECRETS_MAX;
const _: () = assert!(limits::JOB_SECRETS_MAX >= 32);
const _: usize = limits::KEYSTROKES_BYTES_MAX;
const _: () = assert!(limits::KEYSTROKES_BYTES_MAX >= 16 * 1024);
const _: usize = limits::KEYS_LISTED_MAX;
const _: () = assert!(limits::KEYS_LISTED_MAX >= 500);
const _: usize = limits::KEY_BYTES_MAX;
const _: () = assert!(limits::KEY_BYTES_MAX >= 256);
const _: usize = limits::KEY_CALLS_SHOWN_MAX;
const _: () = assert!(limits::KEY_CALLS_SHOWN_MAX >= 50);
const _: usize = limits::LABELS_MAX;
const _: () = assert!(limits::LABELS_MAX >= 32);
const _: usize = limits::LABEL_NAME_BYTES_MAX;
const _: () = assert!(limits::LABEL_NAME_BYTES_MAX >= 256);
const _: usize = limits::LABEL_VALUE_BYTES_MAX;
const _: () = assert!(limits::LABEL_VALUE_BYTES_MAX >= 256);
const _: u64 = limits::LIMIT_BYTES_MAX;
const _: () = assert!(limits::LIMIT_BYTES_MAX >= 1 << 50);
const _: usize = limits::LIST_LABELS_MAX;
const _: () = assert!(limits::LIST_LABELS_MAX >= 8);
const _: usize = limits::LIST_RECORDS_MAX;
const _: () = assert!(limits::LIST_RECORDS_MAX >= 20_000);
const _: u32 = limits::LIST_ROWS_DEFAULT;
const _: u32 = limits::LIST_ROWS_MAX;
const _: () = assert!(limits::LIST_ROWS_MAX >= 1000);
const _: usize = limits::LIVE_JOBS_MAX;
const _: () = assert!(limits::LIVE_JOBS_MAX >= 1_000_000);
const _: u64 = limits::MEMORY_LIMIT_BYTES_MIN;
const _: () = assert!(limits::MEMORY_LIMIT_BYTES_MIN <= 1024 * 1024);
const _: usize = limits::NAME_BYTES_MAX;
const _: () = assert!(limits::NAME_BYTES_MAX >= 128);
const _: usize = limits::NOTIFY_URL_BYTES_MAX;
const _: () = assert!(limits::NOTIFY_URL_BYTES_MAX >= 2048);
const _: u64 = limits::OPEN_FILES_LIMIT_MAX;
const _: () = assert!(limits::OPEN_FILES_LIMIT_MAX >= 1_048_576);
const _: u64 = limits::OPEN_FILES_LIMIT_MIN;
const _: () = assert!(limits::OPEN_FILES_LIMIT_MIN <= 4);
const _: u32 = limits::OUTPUT_TAIL_BYTES_DEFAULT;
const _: u32 = limits::OUTPUT_TAIL_BYTES_MAX;
const _: () = assert!(limits::OUTPUT_TAIL_BYTES_MAX >= 64 * 1024);
const _: usize = limits::PERSON_BYTES_MAX;
const _: () = assert!(limits::PERSON_BYTES_MAX >= 254);
const _: u32 = limits::PREFIX_CANDIDATES_MAX;
const _: () = assert!(limits::PREFIX_CANDIDATES_MAX >= 10);
const _: usize = limits::PRINTED_BYTES_MAX;
const _: () = assert!(limits::PRINTED_BYTES_MAX >= 16 * 1024);
const _: u8 = limits::PRIORITY_MAX;
const _: () = assert!(limits::PRIORITY_MAX >= 100);
const _: u64 = limits::PROCESSES_LIMIT_MAX;
const _: () = assert!(limits::PROCESSES_LIMIT_MAX >= 4_194_304);
const _: usize = limits::PUT_ITEMS_BYTES_MAX;
const _: () = assert!(limits::PUT_ITEMS_BYTES_MAX >= 1024 * 1024);
const _: usize = limits::PUT_ITEMS_MAX;
const _: () = assert!(limits::PUT_ITEMS_MAX >= 8192);
const _: usize = limits::QUESTIONS_LISTED_MAX;
const _: () = assert!(limits::QUESTIONS_LISTED_MAX >= 100);
const _: usize = limits::QUEUES_LISTED_MAX;
const _: () = assert!(limits::QUEUES_LISTED_MAX >= 256);
const _: usize = limits::QUEUE_BYTES_MAX;
const _: () = assert!(limits::QUEUE_BYTES_MAX >= 128);
const _: u64 = limits::QUEUE_FLOW_MS;
const _: u64 = limits::RATE_MS_MAX;
const _: () = assert!(limits::RATE_MS_MAX >= 24 * 60 * 60 * 1000);
const _: u64 = limits::RATE_MS_MIN;
const _: () = assert!(limits::RATE_MS_MIN <= 1_000);
const _: u32 = limits::RATE_STARTS_MAX;
const _: () = assert!(limits::RATE_STARTS_MAX >= 1_000);
const _: usize = limits::REASON_BYTES_MAX;
const _: () = assert!(limits::REASON_BYTES_MAX >= 256);
const _: usize = limits::REQUESTS_IN_FLIGHT_MAX;
const _: () = assert!(limits::REQUESTS_IN_FLIGHT_MAX >= 4096);
const _: usize = limits::REQUEST_BYTES_IN_FLIGHT_MAX;
const _: () = assert!(limits::REQUEST_BYTES_IN_FLIGHT_MAX >= 32 * 1024 * 1024);
const _: &str = limits::RESERVED_LABEL_PREFIX;
const _: usize = limits::RESULT_BYTES_MAX;
const _: () = assert!(limits::RESULT_BYTES_MAX >= 64 * 1024);
const _: usize = limits::RETRYABLE_EXIT_CODES_MAX;
const _: () = assert!(limits::RETRYABLE_EXIT_CODES_MAX >= 64);
const _: u64 = limits::RETRY_MS_MAX;
const _: usize = limits::RUN_BYTES_MAX;
const _: u64 = limits::RUN_MS_MAX;
const _: () = assert!(limits::RUN_MS_MAX >= 200);
const _: u64 = limits::SCREEN_WAIT_MS;
const _: u32 = limits::SECRETS_MAX;
const _: () = assert!(limits::SECRETS_MAX >= 2_000);
const _: usize = limits::SECRET_BYTES_MAX;
const _: () = assert!(limits::SECRET_BYTES_MAX >= 16 * 1024);
const _: usize = limits::SECRET_VARIABLE_BYTES_MAX;
const _: () = assert!(limits::SECRET_VARIABLE_BYTES_MAX >= 128);
const _: usize = limits::SESSIONS_LISTED_MAX;
const _: () = assert!(limits::SESSIONS_LISTED_MAX >= 1_000);
const _: usize = limits::SHORT_NAME_BYTES_MAX;
const _: () = assert!(limits::SHORT_NAME_BYTES_MAX >= 63);
const _: u32 = limits::SLOTS_MAX;
const _: () = assert!(limits::SLOTS_MAX >= 160);
const _: u64 = limits::SPAN_MS_MAX;
const _: () = assert!(limits::SPAN_MS_MAX >= 366 * 24 * 60 * 60 * 1000);
const _: usize = limits::STDIN_BYTES_MAX;
const _: () = assert!(limits::STDIN_BYTES_MAX >= 1024 * 1024);
const _: usize = limits::STEPS_AWAITED_MAX;
const _: () = assert!(limits::STEPS_AWAITED_MAX >= 256);
const _: usize = limits::STEPS_LISTED_MAX;
const _: () = assert!(limits::STEPS_LISTED_MAX >= 500);
const _: u32 = limits::STEPS_MAX;
const _: () = assert!(limits::STEPS_MAX >= 10_000);
const _: u8 = limits::STEP_DEPTH_MAX;
const _: () = assert!(limits::STEP_DEPTH_MAX >= 16);
const _: u64 = limits::STEP_WAIT_MS_MAX;
const _: () = assert!(limits::STEP_WAIT_MS_MAX >= 10_000);
const _: usize = limits::STUCK_GROUPS_MAX;
const _: () = assert!(limits::STUCK_GROUPS_MAX >= 50);
const _: usize = limits::SUBMIT_MANY_BYTES_TARGET;
const _: usize = limits::SUBMIT_MANY_IN_FLIGHT_MAX;
const _: () = assert!(limits::SUBMIT_MANY_IN_FLIGHT_MAX >= 8);
const _: usize = limits::SUBMIT_MANY_JOBS_MAX;
const _: () = assert!(limits::SUBMIT_MANY_JOBS_MAX >= 256);
const _: usize = limits::TOKEN_SCOPES_MAX;
const _: () = assert!(limits::TOKEN_SCOPES_MAX >= 8);
const _: usize = limits::USER_BYTES_MAX;
const _: () = assert!(limits::USER_BYTES_MAX >= 64);
const _: u8 = limits::VOTERS_MAX;
const _: () = assert!(limits::VOTERS_MAX >= 5);
const _: usize = limits::WAITS_IN_FLIGHT_MAX;
const _: () = assert!(limits::WAITS_IN_FLIGHT_MAX >= 16_384);
const _: u64 = limits::WAIT_MS_MAX;
const _: () = assert!(limits::WAIT_MS_MAX >= 30_000);
const _: u16 = limits::WINDOW_COLUMNS_MAX;
const _: () = assert!(limits::WINDOW_COLUMNS_MAX >= 500);
const _: u16 = limits::WINDOW_ROWS_MAX;
const _: () = assert!(limits::WINDOW_ROWS_MAX >= 180);
const _: u16 = limits::WINDOW_SIDE_MIN;
const _: () = assert!(limits::WINDOW_SIDE_MIN <= 2);
const _: usize = limits::WORD_BYTES_MAX;
const _: usize = limits::WORKING_DIRECTORY_BYTES_MAX;
const _: () = assert!(limits::WORKING_DIRECTORY_BYTES_MAX >= 4096);
const _: u64 = limits::WORK_MS_MAX;
const _: () = assert!(limits::WORK_MS_MAX >= 30_000);
const _: usize = limits::WRITE_BYTES_MAX;
const _: () = assert!(limits::WRITE_BYTES_MAX >= 256 * 1024);
fn call_nearest<'a>(a0: &str, a1: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    nearest(a0, a1)
}
fn call_notify_receiver(a0: &str) -> Result<String, ErrorBody> {
    notify_receiver(a0)
}
fn call_plain_harmless(a0: &str) -> String {
    plain::harmless(a0)
}
const _: &str = profile::DEFAULT_PROFILE;
const _: &str = profile::DEV_PROFILE;
const _: &str = profile::OF_ENVIRONMENT;
fn call_profile_directory() -> PathBuf {
    profile::directory()
}
fn call_profile_state_directory() -> PathBuf {
    profile::state_directory()
}
fn call_text_is_blank(a0: &str) -> bool {
    text::is_blank(a0)
}
const fn call_text_is_invisible(a0: char) -> bool {
    text::is_invisible(a0)
}
fn call_text_is_utf16(a0: &[u8]) -> bool {
    text::is_utf16(a0)
}
fn call_text_line(a0: usize, a1: &[u8]) -> Result<&str, String> {
    text::line(a0, a1)
}
fn call_text_name(a0: &str) -> &str {
    text::name(a0)
}
fn call_text_whole(a0: &[u8]) -> Result<&str, String> {
    text::whole(a0)
}
fn call_text_without_mark(a0: &[u8]) -> &[u8] {
    text::without_mark(a0)
}
fn call_text_without_marks(a0: Vec<u8>) -> Vec<u8> {
    text::without_marks(a0)
}
fn call_words_shell_words(a0: &[String]) -> String {
    words::shell_words(a0)
}
fn call_words_who(a0: &str) -> String {
    words::who(a0)
}
trait OwnJobs: Sync {
    type Error: From<ErrorBody> + Send;

    fn with_prefix(&self, query: PrefixQuery) -> impl Future<Output = Result<PrefixMatch, Self::Error>> + Send;

    fn page(&self, query: ListQuery) -> impl Future<Output = Result<JobPage, Self::Error>> + Send;

    fn ambiguous(prefix: &str, found: PrefixMatch) -> Self::Error;
}
struct WithJobs<T>(T);
impl<T: OwnJobs> Jobs for WithJobs<T> {
    type Error = T::Error;
    fn with_prefix(&self, query: PrefixQuery) -> impl Future<Output = Result<PrefixMatch, Self::Error>> + Send {
        T::with_prefix(&self.0, query)
    }
    fn page(&self, query: ListQuery) -> impl Future<Output = Result<JobPage, Self::Error>> + Send {
        T::page(&self.0, query)
    }
    fn ambiguous(prefix: &str, found: PrefixMatch) -> Self::Error {
        T::ambiguous(prefix, found)
    }
}
trait OwnSample {
    fn shows(&self, table: Growth) -> bool;

    fn survive(&self, table: Growth, version: u8) -> Result<(), String>;
}
struct WithSample<T>(T);
impl<T: OwnSample> Sample for WithSample<T> {
    fn shows(&self, table: Growth) -> bool {
        T::shows(&self.0, table)
    }
    fn survive(&self, table: Growth, version: u8) -> Result<(), String> {
        T::survive(&self.0, table, version)
    }
}
fn read_access(it: &Access) {
    match it {
        Access::Anyone => {}
        Access::Clients => {}
        Access::Submitters => {}
        Access::Observers => {}
        Access::Operators => {}
        Access::Workers => {}
        Access::Nodes => {}
        Access::Admins => {}
        _ => {}
    }
}
fn use_access()
where
    Access: Clone + Copy + fmt::Debug + PartialEq + Eq,
{
}
fn read_activity(it: &Activity) {
    let _: &u64 = &it.from_ms;
    let _: &Option<u64> = &it.complete_since_ms;
    let _: &Vec<Minute> = &it.all;
    let _: &BTreeMap<String, Vec<Minute>> = &it.queues;
}
fn use_activity()
where
    Activity: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_after(it: &After) {
    let _: &JobId = &it.job;
    let _: &When = &it.when;
}
fn use_after()
where
    After: Clone + Copy + fmt::Debug + PartialEq + Eq + hash::Hash + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_after_earlier(it: &AfterEarlier) {
    let _: &String = &it.name;
    let _: &When = &it.when;
}
fn use_after_earlier()
where
    AfterEarlier: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_answer_question(it: &AnswerQuestion) {
    let _: &RequestId = &it.request_id;
    let _: &JobId = &it.job;
    let _: &String = &it.answer;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_answer_question()
where
    AnswerQuestion: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_answered(it: &Answered) {
    match it {
        Answered::AtOnce => {}
        Answered::Within { ms, needs_majority, .. } => {
            let _: &u64 = ms;
            let _: &bool = needs_majority;
        }
        _ => {}
    }
}
fn use_answered()
where
    Answered: Clone + Copy + fmt::Debug + PartialEq + Eq,
{
}
fn read_apply_definition(it: &ApplyDefinition) {
    let _: &RequestId = &it.request_id;
    let _: &Definition = &it.definition;
    let _: &bool = &it.dry_run;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_apply_definition()
where
    ApplyDefinition: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_approval(it: &Approval) {
    match it {
        Approval::None => {}
        Approval::Destructive => {}
        Approval::Changes => {}
        _ => {}
    }
}
fn use_approval()
where
    Approval: Clone + Copy + fmt::Debug + PartialEq + Eq,
{
}
const _: [Approval; 3] = Approval::ALL;
const fn call_approval_as_str(a0: Approval) -> &'static str {
    Approval::as_str(a0)
}
fn call_approval_named(a0: &str) -> Option<Approval> {
    Approval::named(a0)
}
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
    let _: &Option<String> = &it.submitted_by;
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
    let _: &bool = &it.resumes;
}
fn use_attempt_view()
where
    AttemptView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_audit_link(it: &AuditLink) {
    let _: &u64 = &it.sequence;
    let _: &String = &it.hash;
}
fn use_audit_link()
where
    AuditLink: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema + Default,
{
}
fn read_audit_page(it: &AuditPage) {
    let _: &Vec<AuditRow> = &it.rows;
    let _: &Option<u64> = &it.next;
    let _: &bool = &it.is_started;
    let _: &AuditLink = &it.anchor;
    let _: &AuditLink = &it.newest;
}
fn use_audit_page()
where
    AuditPage: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_audit_query(it: &AuditQuery) {
    let _: &Option<String> = &it.by;
    let _: &Option<String> = &it.action;
    let _: &Option<String> = &it.target;
    let _: &ListOrder = &it.order;
    let _: &Option<u64> = &it.from;
    let _: &Option<u32> = &it.limit;
    let _: &ReadLevel = &it.read;
}
fn make_audit_query(
    it: AuditQuery,
    by: Option<String>,
    action: Option<String>,
    target: Option<String>,
    order: ListOrder,
    from: Option<u64>,
    limit: Option<u32>,
    read: ReadLevel,
) -> AuditQuery {
    AuditQuery { by, action, target, order, from, limit, read, ..it }
}
fn use_audit_query()
where
    AuditQuery: Clone + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn call_audit_query_matches(a0: &AuditQuery, a1: &AuditRow) -> bool {
    AuditQuery::matches(a0, a1)
}
fn read_audit_reply(it: &AuditReply) {
    match it {
        AuditReply::List(a0) => {
            let _: &AuditPage = a0;
        }
        AuditReply::Started => {}
        _ => {}
    }
}
fn use_audit_reply()
where
    AuditReply: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_audit_request(it: &AuditRequest) {
    match it {
        AuditRequest::List(a0) => {
            let _: &AuditQuery = a0;
        }
        AuditRequest::Start => {}
        _ => {}
    }
}
fn use_audit_request()
where
    AuditRequest: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
const fn call_audit_request_operation(a0: &AuditRequest) -> Operation {
    AuditRequest::operation(a0)
}
fn read_audit_row(it: &AuditRow) {
    let _: &u64 = &it.sequence;
    let _: &u64 = &it.at_ms;
    let _: &Option<String> = &it.by;
    let _: &Option<String> = &it.by_name;
    let _: &String = &it.action;
    let _: &String = &it.target;
    let _: &String = &it.detail;
    let _: &String = &it.hash;
}
fn use_audit_row()
where
    AuditRow: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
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
fn read_await_steps(it: &AwaitSteps) {
    let _: &JobId = &it.requester;
    let _: &u64 = &it.fence;
    let _: &Vec<JobId> = &it.steps;
}
fn use_await_steps()
where
    AwaitSteps: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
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
    let _: &Option<String> = &it.key;
    let _: &Option<Payload> = &it.state;
    let _: &Vec<JobId> = &it.awaited;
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
    let _: &Option<Payload> = &it.state;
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
fn read_call_output(it: &CallOutput) {
    let _: &JobId = &it.job;
    let _: &u64 = &it.fence;
    let _: &String = &it.text;
    let _: &u64 = &it.bytes_omitted;
}
fn use_call_output()
where
    CallOutput: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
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
fn read_call_write(it: &CallWrite) {
    let _: &JobId = &it.job;
    let _: &u64 = &it.fence;
    let _: &u64 = &it.from;
    let _: &Payload = &it.bytes;
    let _: &bool = &it.restarts;
    let _: &bool = &it.ends;
}
fn use_call_write()
where
    CallWrite: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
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
fn read_cause(it: &Cause) {
    match it {
        Cause::Manual => {}
        Cause::Schedule { due_ms, .. } => {
            let _: &u64 = due_ms;
        }
        Cause::Hook { delivery, event, .. } => {
            let _: &Option<String> = delivery;
            let _: &Option<String> = event;
        }
        Cause::Event(a0) => {
            let _: &String = a0;
        }
        _ => {}
    }
}
fn use_cause()
where
    Cause: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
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
fn read_change_definition(it: &ChangeDefinition) {
    let _: &RequestId = &it.request_id;
    let _: &String = &it.name;
    let _: &DefinitionChange = &it.change;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_change_definition()
where
    ChangeDefinition: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_change_state(it: &ChangeState) {
    let _: &RequestId = &it.request_id;
    let _: &FunctionKey = &it.of;
    let _: &Option<u64> = &it.to;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_change_state()
where
    ChangeState: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn use_chosen_resources()
where
    ChosenResources: Clone + fmt::Debug + Default + PartialEq + Eq,
{
}
fn call_chosen_resources_variables(a0: &ChosenResources) -> impl Iterator<Item = (String, String)> {
    ChosenResources::variables(a0)
}
fn use_client()
where
    Client: Clone + fmt::Debug + Jobs,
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
async fn call_client_ask(a0: &Client, a1: &Request, a2: Option<JobId>) -> Result<Reply, Error> {
    Client::ask(a0, a1, a2).await
}
async fn call_client_audit(a0: &Client, a1: AuditQuery) -> Result<AuditPage, Error> {
    Client::audit(a0, a1).await
}
async fn call_client_start_audit(a0: &Client) -> Result<(), Error> {
    Client::start_audit(a0).await
}
async fn call_client_stuck(a0: &Client) -> Result<Stuck, Error> {
    Client::stuck(a0).await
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
async fn call_client_apply_definition(
    a0: &Client,
    a1: Definition,
    a2: Option<String>,
) -> Result<DefinitionApplied, Error> {
    Client::apply_definition(a0, a1, a2).await
}
async fn call_client_check_definition(a0: &Client, a1: Definition) -> Result<DefinitionApplied, Error> {
    Client::check_definition(a0, a1).await
}
async fn call_client_change_definition(
    a0: &Client,
    a1: &str,
    a2: DefinitionChange,
    a3: Option<String>,
) -> Result<Option<DefinitionSummary>, Error> {
    Client::change_definition(a0, a1, a2, a3).await
}
async fn call_client_definitions(a0: &Client, a1: Option<String>) -> Result<DefinitionPage, Error> {
    Client::definitions(a0, a1).await
}
async fn call_client_definition(a0: &Client, a1: &str, a2: Option<u32>) -> Result<DefinitionView, Error> {
    Client::definition(a0, a1, a2).await
}
async fn call_client_definition_history(a0: &Client, a1: &str, a2: Option<JobId>) -> Result<DefinitionHistory, Error> {
    Client::definition_history(a0, a1, a2).await
}
async fn call_client_due_times(a0: &Client, a1: &str, a2: u32) -> Result<DueTimes, Error> {
    Client::due_times(a0, a1, a2).await
}
async fn call_client_start_run(
    a0: &Client,
    a1: &str,
    a2: Option<Payload>,
    a3: Option<String>,
) -> Result<Submitted, Error> {
    Client::start_run(a0, a1, a2, a3).await
}
async fn call_client_retry_with(a0: &Client, a1: JobId, a2: RetryTerms) -> Result<Submitted, Error> {
    Client::retry_with(a0, a1, a2).await
}
async fn call_client_publish(a0: &Client, a1: &str, a2: impl Into<Payload>) -> Result<EventPublished, Error> {
    Client::publish(a0, a1, a2).await
}
async fn call_client_publish_with(
    a0: &Client,
    a1: &str,
    a2: impl Into<Payload>,
    a3: PublishTerms,
) -> Result<EventPublished, Error> {
    Client::publish_with(a0, a1, a2, a3).await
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
async fn call_client_resolve_to_change(a0: &Client, a1: &str) -> Result<JobId, Error> {
    Client::resolve_to_change(a0, a1).await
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
async fn call_client_agents(a0: &Client, a1: KeysQuery) -> Result<KeyPage, Error> {
    Client::agents(a0, a1).await
}
async fn call_client_agent(a0: &Client, a1: FunctionKey) -> Result<KeyView, Error> {
    Client::agent(a0, a1).await
}
async fn call_client_agent_state(a0: &Client, a1: FunctionKey, a2: Option<u64>) -> Result<StateView, Error> {
    Client::agent_state(a0, a1, a2).await
}
async fn call_client_change_agent_state(
    a0: &Client,
    a1: FunctionKey,
    a2: Option<u64>,
    a3: Option<String>,
) -> Result<KeyView, Error> {
    Client::change_agent_state(a0, a1, a2, a3).await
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
async fn call_client_limit_queue(
    a0: &Client,
    a1: &str,
    a2: QueueLimits,
    a3: Option<String>,
) -> Result<QueueView, Error> {
    Client::limit_queue(a0, a1, a2, a3).await
}
async fn call_client_secrets(a0: &Client) -> Result<Vec<SecretView>, Error> {
    Client::secrets(a0).await
}
async fn call_client_set_secret(a0: &Client, a1: &str, a2: &str, a3: Option<String>) -> Result<SecretChanged, Error> {
    Client::set_secret(a0, a1, a2, a3).await
}
async fn call_client_remove_secret(a0: &Client, a1: &str, a2: Option<String>) -> Result<SecretChanged, Error> {
    Client::remove_secret(a0, a1, a2).await
}
async fn call_client_steps(a0: &Client, a1: JobId, a2: u32) -> Result<StepPage, Error> {
    Client::steps(a0, a1, a2).await
}
async fn call_client_answer(a0: &Client, a1: JobId, a2: impl Into<String>) -> Result<QuestionAnswered, Error> {
    Client::answer(a0, a1, a2).await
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
async fn call_client_submit_graph(a0: &Client, a1: Vec<GraphJob>, a2: Option<String>) -> Result<Vec<JobId>, Error> {
    Client::submit_graph(a0, a1, a2).await
}
async fn call_client_run(a0: &Client, a1: JobRequest) -> Result<JobView, Error> {
    Client::run(a0, a1).await
}
async fn call_client_sessions(a0: &Client) -> Result<SessionList, Error> {
    Client::sessions(a0).await
}
fn call_client_attach(a0: &Client, a1: JobId) -> Watcher {
    Client::attach(a0, a1)
}
async fn call_client_create_token(a0: &Client, a1: TokenTerms) -> Result<(Token, TokenView), Error> {
    Client::create_token(a0, a1).await
}
async fn call_client_create_token_with(
    a0: &Client,
    a1: TokenTerms,
    a2: TokenOptions,
) -> Result<(Token, TokenView), Error> {
    Client::create_token_with(a0, a1, a2).await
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
async fn call_client_connect_within(a0: Options, a1: u64) -> Result<Client, Error> {
    Client::connect_within(a0, a1).await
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
fn read_cluster_event(it: &ClusterEvent) {
    match it {
        ClusterEvent::JobFailed => {}
        ClusterEvent::NodeLost => {}
        _ => {}
    }
}
fn use_cluster_event()
where
    ClusterEvent: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
const _: [ClusterEvent; 2] = ClusterEvent::ALL;
const _: &str = ClusterEvent::PREFIX;
const fn call_cluster_event_as_str(a0: ClusterEvent) -> &'static str {
    ClusterEvent::as_str(a0)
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
fn read_color(it: &Color) {
    match it {
        Color::Indexed(a0) => {
            let _: &u8 = a0;
        }
        Color::Rgb(a0, a1, a2) => {
            let _: &u8 = a0;
            let _: &u8 = a1;
            let _: &u8 = a2;
        }
        _ => {}
    }
}
fn use_color()
where
    Color: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_condition(it: &Condition) {
    let _: &String = &it.step;
    let _: &Option<String> = &it.field;
    let _: &ResultTest = &it.test;
}
fn use_condition()
where
    Condition: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn call_condition_holds(a0: &Condition, a1: &[u8]) -> bool {
    Condition::holds(a0, a1)
}
fn read_constraint(it: &Constraint) {
    let _: &String = &it.label;
    let _: &LabelRule = &it.rule;
}
fn use_constraint()
where
    Constraint: Clone
        + fmt::Debug
        + PartialEq
        + Eq
        + PartialOrd
        + Ord
        + Serialize
        + DeserializeOwned
        + JsonSchema
        + str::FromStr
        + fmt::Display,
{
}
fn call_constraint_holds(a0: &Constraint, a1: &BTreeMap<String, String>) -> bool {
    Constraint::holds(a0, a1)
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
fn use_counted_resources()
where
    CountedResources: Clone
        + fmt::Debug
        + Default
        + PartialEq
        + Eq
        + PartialOrd
        + Ord
        + hash::Hash
        + Serialize
        + DeserializeOwned
        + JsonSchema
        + From<BTreeMap<String, u32>>
        + str::FromStr
        + fmt::Display,
{
}
fn call_counted_resources_of(a0: &CountedResources, a1: &str) -> u32 {
    CountedResources::of(a0, a1)
}
fn call_counted_resources_is_empty(a0: &CountedResources) -> bool {
    CountedResources::is_empty(a0)
}
fn call_counted_resources_iter(a0: &CountedResources) -> impl Iterator<Item = (&str, u32)> {
    CountedResources::iter(a0)
}
fn call_counted_resources_lack<'s>(a0: &CountedResources, a1: &'s CountedResources) -> Option<(&'s str, u32)> {
    CountedResources::lack(a0, a1)
}
fn call_counted_resources_unused(a0: &CountedResources, a1: &CountedResources) -> usize {
    CountedResources::unused(a0, a1)
}
fn call_counted_resources_without(a0: &CountedResources, a1: &CountedResources) -> CountedResources {
    CountedResources::without(a0, a1)
}
fn call_counted_resources_with(a0: &CountedResources, a1: &CountedResources) -> CountedResources {
    CountedResources::with(a0, a1)
}
fn call_counted_resources_and(a0: CountedResources, a1: CountedResources) -> CountedResources {
    CountedResources::and(a0, a1)
}
fn call_counted_resources_check(a0: &CountedResources) -> Result<(), CountedResourcesError> {
    CountedResources::check(a0)
}
fn call_counted_resources_choose<'t>(
    a0: &CountedResources,
    a1: impl Iterator<Item = &'t ChosenResources>,
) -> ChosenResources {
    CountedResources::choose(a0, a1)
}
fn read_counted_resources_error(it: &CountedResourcesError) {
    match it {
        CountedResourcesError::Name(a0) => {
            let _: &String = a0;
        }
        CountedResourcesError::Uncounted(a0) => {
            let _: &String = a0;
        }
        CountedResourcesError::Number(a0) => {
            let _: &String = a0;
        }
        CountedResourcesError::TooMany { name, amount, .. } => {
            let _: &String = name;
            let _: &u32 = amount;
        }
        CountedResourcesError::TooDifferent(a0) => {
            let _: &usize = a0;
        }
        _ => {}
    }
}
fn use_counted_resources_error()
where
    CountedResourcesError: Clone + fmt::Debug + PartialEq + Eq + error::Error,
{
}
fn read_create_token(it: &CreateToken) {
    let _: &String = &it.id;
    let _: &Option<String> = &it.name;
    let _: &TokenRole = &it.role;
    let _: &Option<u64> = &it.life_ms;
    let _: &bool = &it.replaces;
    let _: &Option<String> = &it.person;
    let _: &TokenLimits = &it.limits;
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
fn read_cursor(it: &Cursor) {
    let _: &u16 = &it.row;
    let _: &u16 = &it.column;
    let _: &bool = &it.is_hidden;
}
fn use_cursor()
where
    Cursor: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_definition(it: &Definition) {
    let _: &String = &it.name;
    let _: &Option<Trigger> = &it.on;
    let _: &JobRequest = &it.job;
    let _: &Vec<DefinitionStep> = &it.steps;
}
fn make_definition(
    it: Definition,
    name: String,
    on: Option<Trigger>,
    job: JobRequest,
    steps: Vec<DefinitionStep>,
) -> Definition {
    Definition { name, on, job, steps, ..it }
}
fn use_definition()
where
    Definition: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn call_definition_check(a0: &Definition) -> Result<(), DefinitionFault> {
    Definition::check(a0)
}
fn call_definition_awaited(a0: &Definition) -> Vec<BTreeSet<usize>> {
    Definition::awaited(a0)
}
fn call_definition_new(a0: impl Into<String>, a1: JobRequest) -> Definition {
    Definition::new(a0, a1)
}
fn call_definition_with_steps(a0: impl Into<String>, a1: Vec<DefinitionStep>) -> Definition {
    Definition::with_steps(a0, a1)
}
fn call_definition_on(a0: Definition, a1: Trigger) -> Definition {
    Definition::on(a0, a1)
}
fn call_definition_jobs(a0: &Definition) -> impl Iterator<Item = &JobRequest> {
    Definition::jobs(a0)
}
fn read_definition_applied(it: &DefinitionApplied) {
    let _: &String = &it.name;
    let _: &u32 = &it.version;
    let _: &bool = &it.changed;
    let _: &Option<Definition> = &it.previous;
    let _: &Option<u64> = &it.next_due_ms;
    let _: &Vec<String> = &it.warnings;
}
fn use_definition_applied()
where
    DefinitionApplied: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_definition_change(it: &DefinitionChange) {
    match it {
        DefinitionChange::Pause { reason, .. } => {
            let _: &Option<String> = reason;
        }
        DefinitionChange::Resume => {}
        DefinitionChange::Rollback { to, .. } => {
            let _: &Option<u32> = to;
        }
        DefinitionChange::Remove => {}
        _ => {}
    }
}
fn use_definition_change()
where
    DefinitionChange: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_definition_fault(it: &DefinitionFault) {
    let _: &Option<usize> = &it.step;
    let _: &Option<&'static str> = &it.key;
    let _: &Box<ErrorBody> = &it.error;
}
fn use_definition_fault()
where
    DefinitionFault: Clone + fmt::Debug + PartialEq + Eq,
{
}
fn read_definition_history(it: &DefinitionHistory) {
    let _: &Vec<RunSummary> = &it.runs;
    let _: &Vec<DefinitionNote> = &it.notes;
    let _: &Option<JobId> = &it.next;
}
fn use_definition_history()
where
    DefinitionHistory: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_definition_note(it: &DefinitionNote) {
    let _: &u64 = &it.at_ms;
    let _: &Option<String> = &it.by;
    let _: &u64 = &it.count;
    let _: &Noted = &it.what;
}
fn use_definition_note()
where
    DefinitionNote: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_definition_page(it: &DefinitionPage) {
    let _: &Vec<DefinitionSummary> = &it.definitions;
    let _: &Option<String> = &it.next;
}
fn use_definition_page()
where
    DefinitionPage: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_definition_reply(it: &DefinitionReply) {
    match it {
        DefinitionReply::Applied(a0) => {
            let _: &Box<DefinitionApplied> = a0;
        }
        DefinitionReply::Changed(a0) => {
            let _: &Option<Box<DefinitionSummary>> = a0;
        }
        DefinitionReply::List(a0) => {
            let _: &DefinitionPage = a0;
        }
        DefinitionReply::Info(a0) => {
            let _: &Box<DefinitionView> = a0;
        }
        DefinitionReply::History(a0) => {
            let _: &DefinitionHistory = a0;
        }
        DefinitionReply::Next(a0) => {
            let _: &DueTimes = a0;
        }
        DefinitionReply::Started(a0) => {
            let _: &Submitted = a0;
        }
        DefinitionReply::Published(a0) => {
            let _: &EventPublished = a0;
        }
        _ => {}
    }
}
fn use_definition_reply()
where
    DefinitionReply: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_definition_request(it: &DefinitionRequest) {
    match it {
        DefinitionRequest::Apply(a0) => {
            let _: &Box<ApplyDefinition> = a0;
        }
        DefinitionRequest::Change(a0) => {
            let _: &ChangeDefinition = a0;
        }
        DefinitionRequest::List { after, read, .. } => {
            let _: &Option<String> = after;
            let _: &ReadLevel = read;
        }
        DefinitionRequest::Info { name, version, read, .. } => {
            let _: &String = name;
            let _: &Option<u32> = version;
            let _: &ReadLevel = read;
        }
        DefinitionRequest::History { name, before, read, .. } => {
            let _: &String = name;
            let _: &Option<JobId> = before;
            let _: &ReadLevel = read;
        }
        DefinitionRequest::Next { name, count, read, .. } => {
            let _: &String = name;
            let _: &u32 = count;
            let _: &ReadLevel = read;
        }
        DefinitionRequest::Run(a0) => {
            let _: &StartRun = a0;
        }
        DefinitionRequest::Retry(a0) => {
            let _: &RetryRun = a0;
        }
        DefinitionRequest::Publish(a0) => {
            let _: &PublishEvent = a0;
        }
        _ => {}
    }
}
fn use_definition_request()
where
    DefinitionRequest: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
const fn call_definition_request_operation(a0: &DefinitionRequest) -> Operation {
    DefinitionRequest::operation(a0)
}
fn read_definition_step(it: &DefinitionStep) {
    let _: &String = &it.name;
    let _: &JobRequest = &it.job;
    let _: &Option<StepTasks> = &it.tasks;
    let _: &Option<Vec<String>> = &it.after;
    let _: &When = &it.when;
    let _: &Option<Condition> = &it.condition;
}
fn make_definition_step(
    it: DefinitionStep,
    name: String,
    job: JobRequest,
    tasks: Option<StepTasks>,
    after: Option<Vec<String>>,
    when: When,
    condition: Option<Condition>,
) -> DefinitionStep {
    DefinitionStep { name, job, tasks, after, when, condition, ..it }
}
fn use_definition_step()
where
    DefinitionStep: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn call_definition_step_new(a0: impl Into<String>, a1: JobRequest) -> DefinitionStep {
    DefinitionStep::new(a0, a1)
}
fn read_definition_summary(it: &DefinitionSummary) {
    let _: &String = &it.name;
    let _: &u32 = &it.version;
    let _: &Option<Trigger> = &it.on;
    let _: &Option<PauseView> = &it.paused;
    let _: &Option<u64> = &it.next_due_ms;
    let _: &Option<JobSummary> = &it.last_run;
}
fn use_definition_summary()
where
    DefinitionSummary: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_definition_view(it: &DefinitionView) {
    let _: &DefinitionSummary = &it.summary;
    let _: &u32 = &it.version;
    let _: &u64 = &it.applied_ms;
    let _: &String = &it.applied_by;
    let _: &Definition = &it.definition;
    let _: &Vec<String> = &it.warnings;
}
fn use_definition_view()
where
    DefinitionView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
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
    let _: &Option<String> = &it.by;
}
fn use_drain_view()
where
    DrainView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_due_time(it: &DueTime) {
    let _: &u64 = &it.due_ms;
    let _: &String = &it.local;
    let _: &Option<String> = &it.remark;
}
fn use_due_time()
where
    DueTime: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_due_times(it: &DueTimes) {
    let _: &String = &it.timezone;
    let _: &Vec<DueTime> = &it.times;
}
fn use_due_times()
where
    DueTimes: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_effect(it: &Effect) {
    match it {
        Effect::Repeatable => {}
        Effect::Changes => {}
        _ => {}
    }
}
fn use_effect()
where
    Effect: Clone + Copy + fmt::Debug + PartialEq + Eq,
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
        ErrorCode::AttemptIsOver => {}
        ErrorCode::StepDiffers => {}
        ErrorCode::QuotaExceeded => {}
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
fn read_event_published(it: &EventPublished) {
    let _: &Vec<EventRun> = &it.runs;
    let _: &Vec<String> = &it.paused;
}
fn use_event_published()
where
    EventPublished: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_event_run(it: &EventRun) {
    let _: &String = &it.definition;
    let _: &JobId = &it.job_id;
}
fn use_event_run()
where
    EventRun: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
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
fn call_follow_restarts_before(a0: &mut Follow, a1: &OutputRecord) -> bool {
    Follow::restarts_before(a0, a1)
}
fn call_follow_is_result(a0: &Follow, a1: &OutputRecord) -> bool {
    Follow::is_result(a0, a1)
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
fn read_function_key(it: &FunctionKey) {
    let _: &String = &it.queue;
    let _: &String = &it.function;
    let _: &String = &it.key;
}
fn make_function_key(queue: String, function: String, key: String) -> FunctionKey {
    FunctionKey { queue, function, key }
}
fn use_function_key()
where
    FunctionKey: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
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
const fn call_gap_reason_describe(a0: GapReason) -> &'static str {
    GapReason::describe(a0)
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
fn read_graph_job(it: &GraphJob) {
    let _: &JobRequest = &it.job;
    let _: &Vec<AfterEarlier> = &it.after;
}
fn make_graph_job(job: JobRequest, after: Vec<AfterEarlier>) -> GraphJob {
    GraphJob { job, after }
}
fn use_graph_job()
where
    GraphJob: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_graph_submitted(it: &GraphSubmitted) {
    let _: &Vec<JobId> = &it.job_ids;
}
fn use_graph_submitted()
where
    GraphSubmitted: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn use_growth()
where
    Growth: Clone + Copy + fmt::Debug,
{
}
fn call_growth_check(a0: &Growth, a1: &[&dyn Sample]) -> Vec<String> {
    Growth::check(a0, a1)
}
fn call_growth_is_later(a0: &[u8]) -> bool {
    Growth::is_later(a0)
}
const fn call_growth_new(a0: &'static [(&'static str, &'static [(&'static str, u8)])]) -> Growth {
    Growth::new(a0)
}
const fn call_growth_newest(a0: &Growth) -> u8 {
    Growth::newest(a0)
}
fn call_growth_encode<T: Serialize + ?Sized>(a0: &Growth, a1: &T, a2: &mut Vec<u8>) -> Result<u8, EncodeError> {
    Growth::encode(a0, a1, a2)
}
fn call_growth_encode_as_of<T: Serialize + ?Sized>(
    a0: &Growth,
    a1: &T,
    a2: u8,
    a3: &mut Vec<u8>,
) -> Result<(), EncodeError> {
    Growth::encode_as_of(a0, a1, a2, a3)
}
fn call_growth_decode<'de, T: Deserialize<'de>>(
    a0: &Growth,
    a1: &'de [u8],
    a2: impl Config,
) -> Result<(T, usize), DecodeError> {
    Growth::decode(a0, a1, a2)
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
fn read_hook(it: &Hook) {
    let _: &HookScheme = &it.scheme;
    let _: &String = &it.secret;
}
fn use_hook()
where
    Hook: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_hook_scheme(it: &HookScheme) {
    match it {
        HookScheme::Github => {}
        HookScheme::Gitlab => {}
        HookScheme::Stripe => {}
        HookScheme::Slack => {}
        HookScheme::Plain => {}
        _ => {}
    }
}
fn use_hook_scheme()
where
    HookScheme: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
const _: [HookScheme; 5] = HookScheme::ALL;
const fn call_hook_scheme_as_str(a0: HookScheme) -> &'static str {
    HookScheme::as_str(a0)
}
fn read_input_mode(it: &InputMode) {
    match it {
        InputMode::CursorKeys => {}
        InputMode::Keypad => {}
        InputMode::BracketedPaste => {}
        InputMode::MouseButtons => {}
        InputMode::MouseDrag => {}
        InputMode::MouseMotion => {}
        InputMode::MouseSgr => {}
        _ => {}
    }
}
fn use_input_mode()
where
    InputMode: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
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
fn call_job_key<I>(a0: &Job<I>) -> Option<&str> {
    Job::key(a0)
}
fn call_job_state<I, S: DeserializeOwned + Default>(a0: &Job<I>) -> Result<S, Failure> {
    Job::state(a0)
}
fn call_job_set_state<I, S: Serialize + ?Sized>(a0: &Job<I>, a1: &S) -> Result<(), Failure> {
    Job::set_state(a0, a1)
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
async fn call_job_write<I>(a0: &Job<I>, a1: impl AsRef<[u8]> + Send + Sync) {
    Job::write(a0, a1).await
}
async fn call_job_publish<I>(a0: &Job<I>, a1: &str, a2: &(impl Serialize + ?Sized)) -> Result<EventPublished, Failure> {
    Job::publish(a0, a1, a2).await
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
    let _: &Option<NotificationView> = &it.notification;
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
        + From<RequestId>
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
const fn call_job_id_is_plain(a0: JobId) -> bool {
    JobId::is_plain(a0)
}
const fn call_job_id_random(a0: JobId) -> u128 {
    JobId::random(a0)
}
fn call_job_id_task_at(a0: JobId, a1: u32) -> JobId {
    JobId::task_at(a0, a1)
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
fn read_job_phase(it: &JobPhase) {
    match it {
        JobPhase::Waiting => {}
        JobPhase::Closing => {}
        JobPhase::Asked => {}
        JobPhase::Sleeping => {}
        JobPhase::Blocked => {}
        JobPhase::Skipped => {}
        _ => {}
    }
}
fn use_job_phase()
where
    JobPhase: Clone + Copy + fmt::Debug + PartialEq + Eq + hash::Hash + Serialize + DeserializeOwned + JsonSchema,
{
}
const fn call_job_phase_describe(a0: JobPhase) -> &'static str {
    JobPhase::describe(a0)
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
    let _: &CountedResources = &it.counted_resources;
    let _: &Restart = &it.restart;
    let _: &Option<String> = &it.key;
    let _: &Vec<After> = &it.after;
    let _: &BTreeMap<String, String> = &it.secrets;
    let _: &Option<String> = &it.notify;
    let _: &Option<Box<Tty>> = &it.tty;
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
    counted_resources: CountedResources,
    restart: Restart,
    key: Option<String>,
    after: Vec<After>,
    secrets: BTreeMap<String, String>,
    notify: Option<String>,
    tty: Option<Box<Tty>>,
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
        counted_resources,
        restart,
        key,
        after,
        secrets,
        notify,
        tty,
        ..it
    }
}
fn use_job_request()
where
    JobRequest: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn call_job_request_after(a0: JobRequest, a1: JobId) -> JobRequest {
    JobRequest::after(a0, a1)
}
fn call_job_request_check_after(a0: &JobRequest) -> Result<(), ErrorBody> {
    JobRequest::check_after(a0)
}
fn call_job_request_check(a0: &JobRequest) -> Result<(), ErrorBody> {
    JobRequest::check(a0)
}
fn call_job_request_check_words(a0: &JobRequest) -> Result<(), ErrorBody> {
    JobRequest::check_words(a0)
}
fn call_job_request_check_counted(a0: &JobRequest) -> Result<(), ErrorBody> {
    JobRequest::check_counted(a0)
}
fn call_job_request_check_start(a0: &JobRequest) -> Result<(), ErrorBody> {
    JobRequest::check_start(a0)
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
fn call_job_request_notify(a0: JobRequest, a1: impl Into<String>) -> JobRequest {
    JobRequest::notify(a0, a1)
}
fn call_job_request_check_notify(a0: &JobRequest) -> Result<(), ErrorBody> {
    JobRequest::check_notify(a0)
}
fn call_job_request_check_key(a0: &JobRequest) -> Result<(), ErrorBody> {
    JobRequest::check_key(a0)
}
fn call_job_request_check_restart(a0: &JobRequest) -> Result<(), ErrorBody> {
    JobRequest::check_restart(a0)
}
fn call_job_request_from_json(a0: &str) -> Result<JobRequest, ReadJobError> {
    JobRequest::from_json(a0)
}
fn call_job_request_from_json_after(a0: usize, a1: &str) -> Result<JobRequest, ReadJobError> {
    JobRequest::from_json_after(a0, a1)
}
fn call_job_request_secret(a0: JobRequest, a1: impl Into<String>, a2: impl Into<String>) -> JobRequest {
    JobRequest::secret(a0, a1, a2)
}
fn call_job_request_check_secrets(a0: &JobRequest) -> Result<(), ErrorBody> {
    JobRequest::check_secrets(a0)
}
fn call_job_request_tty(a0: JobRequest, a1: Tty) -> JobRequest {
    JobRequest::tty(a0, a1)
}
fn call_job_request_check_tty(a0: &JobRequest) -> Result<(), ErrorBody> {
    JobRequest::check_tty(a0)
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
fn call_job_request_key(a0: JobRequest, a1: impl Into<String>) -> JobRequest {
    JobRequest::key(a0, a1)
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
    let _: &Option<JobPhase> = &it.phase;
    let _: &Option<JobId> = &it.step_of;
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
    let _: &CountedResources = &it.counted_resources;
    let _: &Restart = &it.restart;
    let _: &Option<String> = &it.key;
    let _: &Vec<After> = &it.after;
    let _: &BTreeMap<String, String> = &it.secrets;
    let _: &Option<String> = &it.notify;
    let _: &Option<Box<Tty>> = &it.tty;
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
    let _: &Option<JobPhase> = &it.phase;
    let _: &Option<JobId> = &it.step_of;
    let _: &u32 = &it.steps;
    let _: &Option<Box<QuestionView>> = &it.question;
    let _: &Option<Box<Origin>> = &it.origin;
    let _: &Vec<RunStepView> = &it.run_steps;
    let _: &Option<String> = &it.submitted_by;
}
fn use_job_view()
where
    JobView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn call_job_view_question_text(a0: &JobView) -> String {
    JobView::question_text(a0)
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
fn read_key_page(it: &KeyPage) {
    let _: &Vec<KeySummary> = &it.agents;
    let _: &Option<String> = &it.next;
}
fn use_key_page()
where
    KeyPage: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_key_reply(it: &KeyReply) {
    match it {
        KeyReply::List(a0) => {
            let _: &KeyPage = a0;
        }
        KeyReply::Info(a0) => {
            let _: &Box<KeyView> = a0;
        }
        KeyReply::State(a0) => {
            let _: &StateView = a0;
        }
        _ => {}
    }
}
fn use_key_reply()
where
    KeyReply: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_key_request(it: &KeyRequest) {
    match it {
        KeyRequest::List(a0) => {
            let _: &KeysQuery = a0;
        }
        KeyRequest::Info { of, read, .. } => {
            let _: &FunctionKey = of;
            let _: &ReadLevel = read;
        }
        KeyRequest::State { of, version, read, .. } => {
            let _: &FunctionKey = of;
            let _: &Option<u64> = version;
            let _: &ReadLevel = read;
        }
        KeyRequest::Change(a0) => {
            let _: &ChangeState = a0;
        }
        _ => {}
    }
}
fn use_key_request()
where
    KeyRequest: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
const fn call_key_request_operation(a0: &KeyRequest) -> Operation {
    KeyRequest::operation(a0)
}
fn read_key_summary(it: &KeySummary) {
    let _: &String = &it.queue;
    let _: &String = &it.function;
    let _: &String = &it.key;
    let _: &Option<JobId> = &it.running;
    let _: &u64 = &it.calls;
    let _: &Option<u64> = &it.state_bytes;
    let _: &Option<u64> = &it.changed_ms;
}
fn use_key_summary()
where
    KeySummary: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_key_view(it: &KeyView) {
    let _: &KeySummary = &it.agent;
    let _: &Vec<JobSummary> = &it.newest;
    let _: &Vec<StateVersion> = &it.versions;
}
fn use_key_view()
where
    KeyView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_keyboard(it: &Keyboard) {
    match it {
        Keyboard::Use => {}
        Keyboard::Claim => {}
        Keyboard::Take => {}
        Keyboard::Leave => {}
        _ => {}
    }
}
fn use_keyboard()
where
    Keyboard: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_keys_query(it: &KeysQuery) {
    let _: &Option<String> = &it.queue;
    let _: &Option<String> = &it.function;
    let _: &Option<String> = &it.after;
    let _: &ReadLevel = &it.read;
}
fn make_keys_query(
    it: KeysQuery,
    queue: Option<String>,
    function: Option<String>,
    after: Option<String>,
    read: ReadLevel,
) -> KeysQuery {
    KeysQuery { queue, function, after, read, ..it }
}
fn use_keys_query()
where
    KeysQuery: Clone + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_keystrokes(it: &Keystrokes) {
    let _: &JobId = &it.job;
    let _: &RequestId = &it.viewer;
    let _: &u32 = &it.attempt;
    let _: &u64 = &it.offset;
    let _: &Payload = &it.keys;
    let _: &WindowSize = &it.size;
    let _: &Keyboard = &it.keyboard;
    let _: &ReadLevel = &it.read;
}
fn use_keystrokes()
where
    Keystrokes: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn call_keystrokes_dropped(a0: &Keystrokes) -> Typed {
    Keystrokes::dropped(a0)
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
    LabelRule: Clone + fmt::Debug + PartialEq + Eq + PartialOrd + Ord + Serialize + DeserializeOwned + JsonSchema,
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
fn read_limit_queue(it: &LimitQueue) {
    let _: &RequestId = &it.request_id;
    let _: &String = &it.queue;
    let _: &QueueLimits = &it.limits;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_limit_queue()
where
    LimitQueue: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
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
const fn call_member_role_votes(a0: MemberRole) -> bool {
    MemberRole::votes(a0)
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
fn read_minute(it: &Minute) {
    let _: &u64 = &it.submitted;
    let _: &u64 = &it.started;
    let _: &u64 = &it.succeeded;
    let _: &u64 = &it.failed;
    let _: &u64 = &it.waiting;
}
fn use_minute()
where
    Minute: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + std::ops::AddAssign,
{
}
fn read_missed(it: &Missed) {
    match it {
        Missed::Once => {}
        Missed::Skip => {}
        _ => {}
    }
}
fn use_missed()
where
    Missed: Clone
        + Copy
        + fmt::Debug
        + Default
        + PartialEq
        + Eq
        + PartialOrd
        + Ord
        + Serialize
        + DeserializeOwned
        + JsonSchema,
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
    let _: &CountedResources = &it.counted_resources;
    let _: &CountedResources = &it.counted_resources_free;
    let _: &bool = &it.stopping;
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
fn read_noted(it: &Noted) {
    match it {
        Noted::Applied { version, rollback_to, .. } => {
            let _: &u32 = version;
            let _: &Option<u32> = rollback_to;
        }
        Noted::Paused => {}
        Noted::Resumed => {}
        Noted::Skipped { first_due_ms, last_due_ms, reason, .. } => {
            let _: &u64 = first_due_ms;
            let _: &u64 = last_due_ms;
            let _: &SkipReason = reason;
        }
        Noted::Dropped(a0) => {
            let _: &SkipReason = a0;
        }
        _ => {}
    }
}
fn use_noted()
where
    Noted: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_notification_state(it: &NotificationState) {
    match it {
        NotificationState::Pending => {}
        NotificationState::Delivered => {}
        NotificationState::Abandoned => {}
        NotificationState::Dropped => {}
        _ => {}
    }
}
fn use_notification_state()
where
    NotificationState: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_notification_try(it: &NotificationTry) {
    let _: &u32 = &it.number;
    let _: &u64 = &it.at_ms;
    let _: &Option<String> = &it.failure;
}
fn use_notification_try()
where
    NotificationTry: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_notification_view(it: &NotificationView) {
    let _: &NotificationState = &it.state;
    let _: &Vec<NotificationTry> = &it.tries;
    let _: &Option<u64> = &it.next_try_ms;
}
fn use_notification_view()
where
    NotificationView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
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
fn read_open_questions(it: &OpenQuestions) {
    let _: &Vec<JobId> = &it.oldest;
    let _: &u64 = &it.count;
}
fn use_open_questions()
where
    OpenQuestions: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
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
fn read_operation(it: &Operation) {
    let _: &&'static str = &it.name;
    let _: &&'static str = &it.attempt;
    let _: &Effect = &it.effect;
    let _: &Access = &it.access;
    let _: &Answered = &it.answered;
}
fn use_operation()
where
    Operation: Clone + Copy + fmt::Debug + PartialEq + Eq,
{
}
const fn call_operation_permits(a0: Operation, a1: TokenRole) -> bool {
    Operation::permits(a0, a1)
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
fn read_origin(it: &Origin) {
    let _: &String = &it.definition;
    let _: &u32 = &it.version;
    let _: &Cause = &it.cause;
    let _: &Option<JobId> = &it.run;
}
fn use_origin()
where
    Origin: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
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
    let _: &Vec<OutputPlace> = &it.restarts;
    let _: &Option<OutputPlace> = &it.result;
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
const fn call_output_record_place(a0: &OutputRecord) -> OutputPlace {
    OutputRecord::place(a0)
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
fn read_overview_reply(it: &OverviewReply) {
    match it {
        OverviewReply::Stuck(a0) => {
            let _: &Stuck = a0;
        }
        OverviewReply::Questions(a0) => {
            let _: &OpenQuestions = a0;
        }
        OverviewReply::Activity(a0) => {
            let _: &Activity = a0;
        }
        _ => {}
    }
}
fn use_overview_reply()
where
    OverviewReply: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_overview_request(it: &OverviewRequest) {
    match it {
        OverviewRequest::Stuck(a0) => {
            let _: &ReadLevel = a0;
        }
        OverviewRequest::Questions(a0) => {
            let _: &ReadLevel = a0;
        }
        OverviewRequest::Activity { by_queue, .. } => {
            let _: &bool = by_queue;
        }
        _ => {}
    }
}
fn use_overview_request()
where
    OverviewRequest: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
const fn call_overview_request_operation(a0: &OverviewRequest) -> Operation {
    OverviewRequest::operation(a0)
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
fn use_parse_rate_error()
where
    ParseRateError: Clone + fmt::Debug + PartialEq + Eq + error::Error,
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
fn use_parse_when_error()
where
    ParseWhenError: Clone + fmt::Debug + PartialEq + Eq + error::Error,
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
    let _: &Option<String> = &it.by_name;
}
fn use_pause_view()
where
    PauseView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn call_pause_view_who(a0: &PauseView) -> String {
    PauseView::who(a0)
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
fn use_plain()
where
    Plain: Clone + fmt::Debug + Default,
{
}
fn call_plain_text(a0: &mut Plain, a1: &[u8]) -> String {
    Plain::text(a0, a1)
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
fn call_profile_of_job() -> Option<Result<Profile, SetupError>> {
    Profile::of_job()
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
fn read_publish_event(it: &PublishEvent) {
    let _: &RequestId = &it.request_id;
    let _: &String = &it.event;
    let _: &Payload = &it.input;
    let _: &Option<JobId> = &it.from;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_publish_event()
where
    PublishEvent: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_publish_terms(it: &PublishTerms) {
    let _: &Option<JobId> = &it.from;
    let _: &Option<String> = &it.idempotency_key;
}
fn make_publish_terms(it: PublishTerms, from: Option<JobId>, idempotency_key: Option<String>) -> PublishTerms {
    PublishTerms { from, idempotency_key, ..it }
}
fn use_publish_terms()
where
    PublishTerms: Clone + fmt::Debug + Default + PartialEq + Eq,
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
fn read_question(it: &Question) {
    let _: &Vec<String> = &it.answers;
    let _: &Option<u64> = &it.within_ms;
    let _: &Option<String> = &it.otherwise;
    let _: &Vec<String> = &it.answered_by;
}
fn make_question(
    it: Question,
    answers: Vec<String>,
    within_ms: Option<u64>,
    otherwise: Option<String>,
    answered_by: Vec<String>,
) -> Question {
    Question { answers, within_ms, otherwise, answered_by, ..it }
}
fn use_question()
where
    Question: Clone + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_question_answered(it: &QuestionAnswered) {
    let _: &JobId = &it.job_id;
    let _: &String = &it.answer;
}
fn use_question_answered()
where
    QuestionAnswered: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_question_view(it: &QuestionView) {
    let _: &Vec<String> = &it.answers;
    let _: &Option<u64> = &it.until_ms;
    let _: &Option<String> = &it.otherwise;
    let _: &Vec<String> = &it.answered_by;
    let _: &Option<Payload> = &it.details;
    let _: &Option<String> = &it.answer;
    let _: &Option<String> = &it.answer_by;
}
fn use_question_view()
where
    QuestionView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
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
fn read_queue_limits(it: &QueueLimits) {
    let _: &Option<Rate> = &it.rate;
    let _: &Option<u32> = &it.running_max;
}
fn make_queue_limits(it: QueueLimits, rate: Option<Rate>, running_max: Option<u32>) -> QueueLimits {
    QueueLimits { rate, running_max, ..it }
}
fn use_queue_limits()
where
    QueueLimits: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
const fn call_queue_limits_is_empty(a0: &QueueLimits) -> bool {
    QueueLimits::is_empty(a0)
}
fn call_queue_limits_fault(a0: &QueueLimits) -> Option<String> {
    QueueLimits::fault(a0)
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
fn read_queue_reply(it: &QueueReply) {
    match it {
        QueueReply::Info(a0) => {
            let _: &Box<QueueView> = a0;
        }
        _ => {}
    }
}
fn use_queue_reply()
where
    QueueReply: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_queue_request(it: &QueueRequest) {
    match it {
        QueueRequest::Info { queue, read, .. } => {
            let _: &String = queue;
            let _: &ReadLevel = read;
        }
        QueueRequest::Limit(a0) => {
            let _: &LimitQueue = a0;
        }
        _ => {}
    }
}
fn use_queue_request()
where
    QueueRequest: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
const fn call_queue_request_operation(a0: &QueueRequest) -> Operation {
    QueueRequest::operation(a0)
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
    let _: &u64 = &it.delayed;
    let _: &QueueLimits = &it.limits;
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
fn read_rate(it: &Rate) {
    let _: &u32 = &it.starts;
    let _: &u64 = &it.per_ms;
}
fn use_rate()
where
    Rate: Clone
        + Copy
        + fmt::Debug
        + PartialEq
        + Eq
        + Serialize
        + DeserializeOwned
        + JsonSchema
        + str::FromStr
        + fmt::Display,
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
fn read_remove_secret(it: &RemoveSecret) {
    let _: &RequestId = &it.request_id;
    let _: &String = &it.name;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_remove_secret()
where
    RemoveSecret: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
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
        Reply::OutputReported => {}
        Reply::Queue(a0) => {
            let _: &QueueReply = a0;
        }
        Reply::Step(a0) => {
            let _: &StepReply = a0;
        }
        Reply::Key(a0) => {
            let _: &KeyReply = a0;
        }
        Reply::Definition(a0) => {
            let _: &DefinitionReply = a0;
        }
        Reply::GraphSubmitted(a0) => {
            let _: &GraphSubmitted = a0;
        }
        Reply::Secret(a0) => {
            let _: &SecretReply = a0;
        }
        Reply::Audit(a0) => {
            let _: &AuditReply = a0;
        }
        Reply::Overview(a0) => {
            let _: &OverviewReply = a0;
        }
        Reply::Terminal(a0) => {
            let _: &TerminalReply = a0;
        }
        _ => {}
    }
}
fn use_reply()
where
    Reply: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_report_output(it: &ReportOutput) {
    let _: &RequestId = &it.worker;
    let _: &Vec<CallOutput> = &it.output;
}
fn use_report_output()
where
    ReportOutput: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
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
        Request::ReportOutput(a0) => {
            let _: &ReportOutput = a0;
        }
        Request::Queue(a0) => {
            let _: &QueueRequest = a0;
        }
        Request::Step(a0) => {
            let _: &StepRequest = a0;
        }
        Request::Key(a0) => {
            let _: &KeyRequest = a0;
        }
        Request::Worker(a0) => {
            let _: &WorkerRequest = a0;
        }
        Request::Definition(a0) => {
            let _: &DefinitionRequest = a0;
        }
        Request::SubmitGraph(a0) => {
            let _: &SubmitGraph = a0;
        }
        Request::Secret(a0) => {
            let _: &SecretRequest = a0;
        }
        Request::Audit(a0) => {
            let _: &AuditRequest = a0;
        }
        Request::Overview(a0) => {
            let _: &OverviewRequest = a0;
        }
        Request::Terminal(a0) => {
            let _: &TerminalRequest = a0;
        }
        _ => {}
    }
}
fn use_request()
where
    Request: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
const fn call_request_operation(a0: &Request) -> Operation {
    Request::operation(a0)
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
fn read_restart(it: &Restart) {
    match it {
        Restart::OnFailure => {}
        Restart::Never => {}
        Restart::Always => {}
        _ => {}
    }
}
fn use_restart()
where
    Restart: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
const fn call_restart_as_str(a0: Restart) -> &'static str {
    Restart::as_str(a0)
}
fn read_result_test(it: &ResultTest) {
    match it {
        ResultTest::Equals(a0) => {
            let _: &String = a0;
        }
        ResultTest::NotEquals(a0) => {
            let _: &String = a0;
        }
        ResultTest::Contains(a0) => {
            let _: &String = a0;
        }
        _ => {}
    }
}
fn use_result_test()
where
    ResultTest: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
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
fn read_retry_run(it: &RetryRun) {
    let _: &JobId = &it.job_id;
    let _: &JobId = &it.of;
    let _: &Option<String> = &it.from;
    let _: &Option<Payload> = &it.input;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_retry_run()
where
    RetryRun: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_retry_terms(it: &RetryTerms) {
    let _: &Option<String> = &it.from;
    let _: &Option<Payload> = &it.input;
    let _: &Option<String> = &it.idempotency_key;
}
fn make_retry_terms(
    it: RetryTerms,
    from: Option<String>,
    input: Option<Payload>,
    idempotency_key: Option<String>,
) -> RetryTerms {
    RetryTerms { from, input, idempotency_key, ..it }
}
fn use_retry_terms()
where
    RetryTerms: Clone + fmt::Debug + Default + PartialEq + Eq,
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
    let _: &Option<String> = &it.by_name;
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
fn read_run_step(it: &RunStep) {
    let _: &JobId = &it.step_id;
    let _: &JobId = &it.requester;
    let _: &u64 = &it.fence;
    let _: &u32 = &it.count;
    let _: &Option<JobId> = &it.inherits;
    let _: &JobRequest = &it.job;
    let _: &u64 = &it.timeout_ms;
    let _: &Option<Question> = &it.question;
}
fn use_run_step()
where
    RunStep: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_run_step_state(it: &RunStepState) {
    match it {
        RunStepState::Pending => {}
        RunStepState::Started => {}
        RunStepState::Succeeded => {}
        RunStepState::Failed => {}
        RunStepState::Cancelled => {}
        RunStepState::Skipped => {}
        _ => {}
    }
}
fn use_run_step_state()
where
    RunStepState: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_run_step_view(it: &RunStepView) {
    let _: &String = &it.name;
    let _: &RunStepState = &it.state;
    let _: &Option<String> = &it.reason;
    let _: &Option<JobSummary> = &it.job;
}
fn use_run_step_view()
where
    RunStepView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_run_summary(it: &RunSummary) {
    let _: &JobSummary = &it.job;
    let _: &u32 = &it.version;
    let _: &Cause = &it.cause;
    let _: &Option<JobId> = &it.retry_of;
    let _: &Option<JobId> = &it.retried_by;
}
fn use_run_summary()
where
    RunSummary: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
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
fn read_schedule(it: &Schedule) {
    let _: &Times = &it.times;
    let _: &Option<String> = &it.timezone;
    let _: &Missed = &it.missed;
}
fn use_schedule()
where
    Schedule: Clone + fmt::Debug + PartialEq + Eq + PartialOrd + Ord + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_screen(it: &Screen) {
    let _: &u32 = &it.attempt;
    let _: &String = &it.node;
    let _: &u64 = &it.version;
    let _: &WindowSize = &it.size;
    let _: &Vec<Line> = &it.history;
    let _: &Vec<(u16, Line)> = &it.lines;
    let _: &Cursor = &it.cursor;
    let _: &Vec<InputMode> = &it.modes;
    let _: &bool = &it.bell;
    let _: &Option<String> = &it.typist;
    let _: &bool = &it.has_keyboard;
}
fn use_screen()
where
    Screen: Clone + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn call_screen_text(a0: &Screen) -> String {
    Screen::text(a0)
}
fn read_screen_query(it: &ScreenQuery) {
    let _: &JobId = &it.job;
    let _: &RequestId = &it.viewer;
    let _: &u32 = &it.attempt;
    let _: &u64 = &it.version;
    let _: &ReadLevel = &it.read;
}
fn use_screen_query()
where
    ScreenQuery: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_secret_changed(it: &SecretChanged) {
    let _: &String = &it.name;
    let _: &u64 = &it.version;
}
fn use_secret_changed()
where
    SecretChanged: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_secret_list(it: &SecretList) {
    let _: &Vec<SecretView> = &it.secrets;
}
fn use_secret_list()
where
    SecretList: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_secret_reply(it: &SecretReply) {
    match it {
        SecretReply::List(a0) => {
            let _: &SecretList = a0;
        }
        SecretReply::Changed(a0) => {
            let _: &SecretChanged = a0;
        }
        _ => {}
    }
}
fn use_secret_reply()
where
    SecretReply: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_secret_request(it: &SecretRequest) {
    match it {
        SecretRequest::List(a0) => {
            let _: &ReadLevel = a0;
        }
        SecretRequest::Set(a0) => {
            let _: &SetSecret = a0;
        }
        SecretRequest::Remove(a0) => {
            let _: &RemoveSecret = a0;
        }
        _ => {}
    }
}
fn use_secret_request()
where
    SecretRequest: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
const fn call_secret_request_operation(a0: &SecretRequest) -> Operation {
    SecretRequest::operation(a0)
}
fn use_secret_value()
where
    SecretValue: Clone + PartialEq + Eq + Serialize + DeserializeOwned + fmt::Debug,
{
}
fn call_secret_value_new(a0: impl Into<String>) -> SecretValue {
    SecretValue::new(a0)
}
fn call_secret_value_expose(a0: &SecretValue) -> &str {
    SecretValue::expose(a0)
}
fn call_secret_value_check(a0: &SecretValue) -> Result<(), ErrorBody> {
    SecretValue::check(a0)
}
fn read_secret_view(it: &SecretView) {
    let _: &String = &it.name;
    let _: &u64 = &it.version;
    let _: &u64 = &it.changed_ms;
    let _: &String = &it.by;
    let _: &bool = &it.lost;
}
fn use_secret_view()
where
    SecretView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_session_list(it: &SessionList) {
    let _: &Vec<SessionView> = &it.sessions;
    let _: &bool = &it.more;
}
fn use_session_list()
where
    SessionList: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_session_view(it: &SessionView) {
    let _: &JobId = &it.id;
    let _: &String = &it.name;
    let _: &JobState = &it.state;
    let _: &Option<String> = &it.node;
    let _: &String = &it.submitted_by;
    let _: &u64 = &it.submitted_ms;
    let _: &bool = &it.resumes;
    let _: &Option<TerminalView> = &it.terminal;
}
fn use_session_view()
where
    SessionView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_set_secret(it: &SetSecret) {
    let _: &RequestId = &it.request_id;
    let _: &String = &it.name;
    let _: &SecretValue = &it.value;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_set_secret()
where
    SetSecret: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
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
fn read_skip_reason(it: &SkipReason) {
    match it {
        SkipReason::Missed => {}
        SkipReason::RunIsWaiting => {}
        SkipReason::ClusterIsFull => {}
        SkipReason::Paused => {}
        SkipReason::BodyIsTooLarge => {}
        SkipReason::Changed => {}
        SkipReason::QuotaIsUsed => {}
        _ => {}
    }
}
fn use_skip_reason()
where
    SkipReason: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
const fn call_skip_reason_describe(a0: SkipReason) -> &'static str {
    SkipReason::describe(a0)
}
fn read_sought<'t>(it: &Sought<'t>) {
    let _: &&'t str = &it.text;
    let _: &bool = &it.to_change;
    let _: &ReadLevel = &it.read;
}
async fn call_sought_find<J: Jobs>(a0: &Sought<'_>, a1: &J) -> Result<JobId, J::Error> {
    Sought::find(a0, a1).await
}
fn read_span(it: &Span) {
    let _: &String = &it.text;
    let _: &u16 = &it.columns;
    let _: &Style = &it.style;
}
fn use_span()
where
    Span: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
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
fn read_start_run(it: &StartRun) {
    let _: &JobId = &it.job_id;
    let _: &String = &it.name;
    let _: &Option<Payload> = &it.input;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_start_run()
where
    StartRun: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_state_version(it: &StateVersion) {
    let _: &u64 = &it.version;
    let _: &u64 = &it.at_ms;
    let _: &Option<u64> = &it.bytes;
    let _: &Option<JobId> = &it.job;
    let _: &Option<String> = &it.by;
    let _: &Option<u64> = &it.rollback_to;
    let _: &Option<String> = &it.by_name;
}
fn use_state_version()
where
    StateVersion: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_state_view(it: &StateView) {
    let _: &Option<StateVersion> = &it.version;
    let _: &Option<Payload> = &it.state;
}
fn use_state_view()
where
    StateView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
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
fn read_step_end(it: &StepEnd) {
    let _: &JobView = &it.job;
    let _: &Tail = &it.output;
}
fn use_step_end()
where
    StepEnd: Clone + fmt::Debug + PartialEq + Eq,
{
}
fn read_step_page(it: &StepPage) {
    let _: &Vec<StepView> = &it.steps;
    let _: &Option<u32> = &it.next;
}
fn use_step_page()
where
    StepPage: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_step_reply(it: &StepReply) {
    match it {
        StepReply::Run(a0) => {
            let _: &Box<StepRun> = a0;
        }
        StepReply::Await(a0) => {
            let _: &StepsAwaited = a0;
        }
        StepReply::List(a0) => {
            let _: &StepPage = a0;
        }
        StepReply::Answer(a0) => {
            let _: &QuestionAnswered = a0;
        }
        _ => {}
    }
}
fn use_step_reply()
where
    StepReply: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_step_request(it: &StepRequest) {
    match it {
        StepRequest::Run(a0) => {
            let _: &Box<RunStep> = a0;
        }
        StepRequest::Await(a0) => {
            let _: &AwaitSteps = a0;
        }
        StepRequest::List(a0) => {
            let _: &StepsQuery = a0;
        }
        StepRequest::Answer(a0) => {
            let _: &AnswerQuestion = a0;
        }
        _ => {}
    }
}
fn use_step_request()
where
    StepRequest: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
const fn call_step_request_operation(a0: &StepRequest) -> Operation {
    StepRequest::operation(a0)
}
fn read_step_run(it: &StepRun) {
    let _: &JobView = &it.job;
    let _: &Option<Tail> = &it.output;
    let _: &bool = &it.must_wait;
}
fn use_step_run()
where
    StepRun: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_step_tasks(it: &StepTasks) {
    let _: &u32 = &it.first;
    let _: &u32 = &it.last;
    let _: &Option<u32> = &it.running_max;
}
fn use_step_tasks()
where
    StepTasks: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_step_view(it: &StepView) {
    let _: &u32 = &it.number;
    let _: &String = &it.name;
    let _: &u32 = &it.count;
    let _: &JobSummary = &it.job;
    let _: &u32 = &it.steps;
}
fn use_step_view()
where
    StepView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn use_steps()
where
    Steps: fmt::Debug,
{
}
async fn call_steps_from_env() -> Result<Steps, Error> {
    Steps::from_env().await
}
fn call_steps_new(a0: Client, a1: JobId, a2: u64) -> Steps {
    Steps::new(a0, a1, a2)
}
fn call_steps_of<I>(a0: Client, a1: &Job<I>) -> Steps {
    Steps::of(a0, a1)
}
async fn call_steps_run(a0: &Steps, a1: &str, a2: JobRequest) -> Result<StepEnd, Error> {
    Steps::run(a0, a1, a2).await
}
async fn call_steps_run_with_echo(a0: &Steps, a1: &str, a2: JobRequest) -> Result<StepEnd, Error> {
    Steps::run_with_echo(a0, a1, a2).await
}
async fn call_steps_call<O: DeserializeOwned>(
    a0: &Steps,
    a1: impl Into<Function>,
    a2: &(impl Serialize + ?Sized),
) -> Result<O, Error> {
    Steps::call(a0, a1, a2).await
}
async fn call_steps_call_with_echo<O: DeserializeOwned>(
    a0: &Steps,
    a1: impl Into<Function>,
    a2: &(impl Serialize + ?Sized),
) -> Result<O, Error> {
    Steps::call_with_echo(a0, a1, a2).await
}
async fn call_steps_ask(a0: &Steps, a1: &str, a2: Question) -> Result<String, Error> {
    Steps::ask(a0, a1, a2).await
}
async fn call_steps_ask_with(a0: &Steps, a1: &str, a2: impl Into<Payload>, a3: Question) -> Result<String, Error> {
    Steps::ask_with(a0, a1, a2, a3).await
}
async fn call_steps_sleep(a0: &Steps, a1: Duration) -> Result<(), Error> {
    Steps::sleep(a0, a1).await
}
async fn call_steps_finish(a0: &Steps, a1: &str, a2: u32, a3: JobRequest) -> Result<StepEnd, Error> {
    Steps::finish(a0, a1, a2, a3).await
}
fn read_steps_awaited(it: &StepsAwaited) {
    let _: &bool = &it.waits;
}
fn use_steps_awaited()
where
    StepsAwaited: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_steps_query(it: &StepsQuery) {
    let _: &JobId = &it.job;
    let _: &u32 = &it.from;
    let _: &ReadLevel = &it.read;
}
fn use_steps_query()
where
    StepsQuery: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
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
fn read_stuck(it: &Stuck) {
    let _: &Vec<StuckGroup> = &it.groups;
    let _: &bool = &it.more;
    let _: &u64 = &it.now_ms;
}
fn use_stuck()
where
    Stuck: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_stuck_group(it: &StuckGroup) {
    let _: &StuckReason = &it.reason;
    let _: &String = &it.why;
    let _: &u64 = &it.jobs;
    let _: &Option<JobId> = &it.job;
    let _: &Option<String> = &it.name;
    let _: &String = &it.queue;
    let _: &u64 = &it.since_ms;
    let _: &Option<PauseView> = &it.paused;
    let _: &Option<String> = &it.step;
}
fn use_stuck_group()
where
    StuckGroup: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn call_stuck_group_what(a0: &StuckGroup) -> String {
    StuckGroup::what(a0)
}
fn read_stuck_reason(it: &StuckReason) {
    match it {
        StuckReason::QueueIsPaused => {}
        StuckReason::JobIsPaused => {}
        StuckReason::NoNode => {}
        StuckReason::NoWorker => {}
        StuckReason::RunFailed => {}
        _ => {}
    }
}
fn use_stuck_reason()
where
    StuckReason: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
fn read_style(it: &Style) {
    let _: &Option<Color> = &it.foreground;
    let _: &Option<Color> = &it.background;
    let _: &bool = &it.bold;
    let _: &bool = &it.dim;
    let _: &bool = &it.italic;
    let _: &bool = &it.underline;
    let _: &bool = &it.inverse;
}
fn use_style()
where
    Style: Clone + Copy + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned,
{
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
fn read_submit_graph(it: &SubmitGraph) {
    let _: &RequestId = &it.request_id;
    let _: &Vec<GraphJob> = &it.jobs;
    let _: &Option<String> = &it.idempotency_key;
}
fn use_submit_graph()
where
    SubmitGraph: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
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
    Tail: Clone + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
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
fn read_terminal_reply(it: &TerminalReply) {
    match it {
        TerminalReply::List(a0) => {
            let _: &SessionList = a0;
        }
        TerminalReply::Watch(a0) => {
            let _: &Watched = a0;
        }
        TerminalReply::Type(a0) => {
            let _: &Typed = a0;
        }
        _ => {}
    }
}
fn use_terminal_reply()
where
    TerminalReply: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_terminal_request(it: &TerminalRequest) {
    match it {
        TerminalRequest::List(a0) => {
            let _: &ReadLevel = a0;
        }
        TerminalRequest::Watch(a0) => {
            let _: &ScreenQuery = a0;
        }
        TerminalRequest::Type(a0) => {
            let _: &Keystrokes = a0;
        }
        _ => {}
    }
}
fn use_terminal_request()
where
    TerminalRequest: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
const fn call_terminal_request_operation(a0: &TerminalRequest) -> Operation {
    TerminalRequest::operation(a0)
}
fn read_terminal_view(it: &TerminalView) {
    let _: &WindowSize = &it.size;
    let _: &Vec<String> = &it.viewers;
    let _: &Option<String> = &it.typist;
    let _: &u64 = &it.idle_ms;
}
fn use_terminal_view()
where
    TerminalView: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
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
fn read_times(it: &Times) {
    match it {
        Times::Cron(a0) => {
            let _: &String = a0;
        }
        Times::EveryMs(a0) => {
            let _: &u64 = a0;
        }
        Times::At(a0) => {
            let _: &String = a0;
        }
        _ => {}
    }
}
fn use_times()
where
    Times: Clone + fmt::Debug + PartialEq + Eq + PartialOrd + Ord + Serialize + DeserializeOwned + JsonSchema,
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
fn read_token_limits(it: &TokenLimits) {
    let _: &Vec<String> = &it.queues;
    let _: &Vec<String> = &it.name_prefixes;
    let _: &Option<u64> = &it.live_jobs_max;
    let _: &Option<u64> = &it.live_bytes_max;
}
fn use_token_limits()
where
    TokenLimits: Clone + fmt::Debug + Default + PartialEq + Eq + Serialize + DeserializeOwned + fmt::Display,
{
}
const fn call_token_limits_is_empty(a0: &TokenLimits) -> bool {
    TokenLimits::is_empty(a0)
}
const fn call_token_limits_has_scope(a0: &TokenLimits) -> bool {
    TokenLimits::has_scope(a0)
}
const fn call_token_limits_has_quota(a0: &TokenLimits) -> bool {
    TokenLimits::has_quota(a0)
}
fn call_token_limits_covers_queue(a0: &TokenLimits, a1: &str) -> bool {
    TokenLimits::covers_queue(a0, a1)
}
fn call_token_limits_covers_name(a0: &TokenLimits, a1: &str) -> bool {
    TokenLimits::covers_name(a0, a1)
}
fn read_token_options(it: &TokenOptions) {
    let _: &Option<String> = &it.person;
    let _: &TokenLimits = &it.limits;
}
fn make_token_options(it: TokenOptions, person: Option<String>, limits: TokenLimits) -> TokenOptions {
    TokenOptions { person, limits, ..it }
}
fn use_token_options()
where
    TokenOptions: Clone + fmt::Debug + Default + PartialEq + Eq,
{
}
fn read_token_role(it: &TokenRole) {
    match it {
        TokenRole::Admin => {}
        TokenRole::Client => {}
        TokenRole::Node => {}
        TokenRole::Worker => {}
        TokenRole::Viewer => {}
        TokenRole::Operator => {}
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
    let _: &Option<String> = &it.person;
    let _: &Option<String> = &it.by_name;
    let _: &TokenLimits = &it.limits;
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
fn read_trigger(it: &Trigger) {
    match it {
        Trigger::Schedule(a0) => {
            let _: &Schedule = a0;
        }
        Trigger::Hook(a0) => {
            let _: &Hook = a0;
        }
        Trigger::Event(a0) => {
            let _: &String = a0;
        }
        _ => {}
    }
}
fn use_trigger()
where
    Trigger: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema,
{
}
const fn call_trigger_schedule(a0: &Trigger) -> Option<&Schedule> {
    Trigger::schedule(a0)
}
fn call_trigger_event(a0: &Trigger) -> Option<&str> {
    Trigger::event(a0)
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
fn read_tty(it: &Tty) {
    let _: &WindowSize = &it.size;
    let _: &bool = &it.record;
    let _: &u64 = &it.idle_timeout_ms;
    let _: &Vec<String> = &it.resume;
}
fn make_tty(it: Tty, size: WindowSize, record: bool, idle_timeout_ms: u64, resume: Vec<String>) -> Tty {
    Tty { size, record, idle_timeout_ms, resume, ..it }
}
fn use_tty()
where
    Tty: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema + Default,
{
}
fn call_tty_check(a0: &Tty) -> Result<(), ErrorBody> {
    Tty::check(a0)
}
fn read_typed(it: &Typed) {
    let _: &u64 = &it.offset;
    let _: &bool = &it.has_keyboard;
}
fn use_typed()
where
    Typed: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn use_typist()
where
    Typist: fmt::Debug,
{
}
fn call_typist_push(a0: &mut Typist, a1: &[u8]) {
    Typist::push(a0, a1)
}
fn call_typist_has_unsent(a0: &Typist) -> bool {
    Typist::has_unsent(a0)
}
async fn call_typist_send(a0: &mut Typist, a1: Keyboard, a2: WindowSize) -> Result<bool, Error> {
    Typist::send(a0, a1, a2).await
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
fn read_watched(it: &Watched) {
    match it {
        Watched::Unchanged => {}
        Watched::Screen(a0) => {
            let _: &Box<Screen> = a0;
        }
        Watched::Waiting(a0) => {
            let _: &String = a0;
        }
        Watched::Ended(a0) => {
            let _: &Box<JobView> = a0;
        }
        _ => {}
    }
}
fn use_watched()
where
    Watched: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn use_watcher()
where
    Watcher: fmt::Debug,
{
}
async fn call_watcher_next(a0: &mut Watcher) -> Result<Watched, Error> {
    Watcher::next(a0).await
}
fn call_watcher_typist(a0: &Watcher) -> Typist {
    Watcher::typist(a0)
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
    let _: &Option<String> = &it.name;
    let _: &Option<TokenRole> = &it.role;
    let _: &Option<String> = &it.cluster_name;
}
fn use_welcome()
where
    Welcome: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
fn read_when(it: &When) {
    match it {
        When::Success => {}
        When::Failure => {}
        When::End => {}
        _ => {}
    }
}
fn use_when()
where
    When: Clone
        + Copy
        + fmt::Debug
        + Default
        + PartialEq
        + Eq
        + hash::Hash
        + Serialize
        + DeserializeOwned
        + JsonSchema
        + str::FromStr
        + fmt::Display,
{
}
const fn call_when_as_str(a0: When) -> &'static str {
    When::as_str(a0)
}
fn read_window_size(it: &WindowSize) {
    let _: &u16 = &it.columns;
    let _: &u16 = &it.rows;
}
fn make_window_size(it: WindowSize, columns: u16, rows: u16) -> WindowSize {
    WindowSize { columns, rows, ..it }
}
fn use_window_size()
where
    WindowSize: Clone + Copy + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned + JsonSchema + Default,
{
}
fn call_window_size_bounded(a0: WindowSize) -> WindowSize {
    WindowSize::bounded(a0)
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
fn read_worker_request(it: &WorkerRequest) {
    match it {
        WorkerRequest::Write(a0) => {
            let _: &WriteOutput = a0;
        }
        _ => {}
    }
}
fn use_worker_request()
where
    WorkerRequest: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
const fn call_worker_request_operation(a0: &WorkerRequest) -> Operation {
    WorkerRequest::operation(a0)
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
fn read_write_output(it: &WriteOutput) {
    let _: &RequestId = &it.worker;
    let _: &Vec<CallWrite> = &it.writes;
}
fn use_write_output()
where
    WriteOutput: Clone + fmt::Debug + PartialEq + Eq + Serialize + DeserializeOwned,
{
}
