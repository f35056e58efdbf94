//! The key of each record: a one-byte table tag, then bytes that sort in the order that readers need.
//!
//! Keys are an on-disk format. Tags from `0xF0` on belong to the layer that stores the tables, which also puts a group
//! id in front. Names are per team: `tables/teams.rs` says how their keys begin.

mod kept_events;
mod teams;

use quorla_api::FilesDigest;
use smallvec::SmallVec;

use crate::{
    apply::request::digest,
    cache::CacheKey,
    codec,
    cost::{BudgetId, Day, SumKey},
    history::End,
    ids::{Fence, JobId, KeyId, NodeId, Principal, StorageId, TeamId, TokenId},
    key::FunctionKey,
    service::ServiceId,
    shared_input::PartDigest,
    units::Millis,
};

pub use kept_events::{
    kept_entries, kept_entry, kept_event, kept_head, kept_input, kept_with_key, of_kept_entry, topic_cursor,
    topic_pass, topic_position, topic_span,
};
pub use teams::{group_starts, queue, queue_limits, queue_start, secret, team, team_of_key, team_tally};

/// The key of a record. Up to 32 bytes need no allocation, which is enough for the keys of jobs and requests.
pub type Key = SmallVec<u8, 32>;

/// The first byte of every key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum Table {
    /// The one [`crate::record::MetaRecord`].
    Meta = b'M',
    /// The one [`crate::record::ClusterRecord`].
    Cluster = b'C',
    /// [`crate::record::NodeRecord`] by node id.
    Nodes = b'N',
    /// [`crate::record::StorageRecord`] by storage id.
    Storages = b'S',
    /// [`crate::record::JobRecord`] of jobs that have not ended, by job id: read at start-up.
    Live = b'L',
    /// [`crate::record::JobRecord`] of jobs that have ended, by job id.
    Ended = b'F',
    /// Empty values, by (end time, job id): the index that retention scans.
    EndedAt = b'D',
    /// [`crate::spec::JobSpec`] by (random part, time) of the job id: the index for looking up prefixes of ids.
    Specs = b'P',
    /// [`crate::outcome::Tails`] by (job id, fence).
    Tails = b'T',
    /// [`crate::record::RequestRecord`] by request id.
    Requests = b'Q',
    /// Request id, by digest of (principal, idempotency key).
    Keys = b'K',
    /// [`crate::event::EventPage`] by the sequence of its first event.
    Events = b'E',
    /// [`crate::array::ArrayRecord`] by array id, from its submission until it is removed.
    Arrays = b'A',
    /// [`crate::array::ArrayProgress`] of arrays that have not ended, by array id: read at start-up.
    LiveArrays = b'a',
    /// [`crate::array::ArrayProgress`] of arrays that have ended, by array id.
    EndedArrays = b'z',
    /// Empty values, by (end time, array id): the index that retention scans. An array whose items another one reads
    /// has no entry.
    ArrayEndedAt = b'd',
    /// [`crate::array::TaskRecord`] of tasks that started and have not ended, by task id: read at start-up.
    LiveTasks = b't',
    /// [`crate::array::TaskRecord`] of tasks that ended, by task id; those that ended with their array have none.
    EndedTasks = b'f',
    /// [`crate::array::TaskPage`] by (array id, page): indices that have no waiting task.
    Holes = b'h',
    /// [`crate::array::TaskPage`] by (array id, page): tasks with a record that ended and did not succeed.
    Unsucceeded = b'u',
    /// Items of an array or an upload by (array id, block): a list of text.
    Items = b'i',
    /// [`crate::array::UploadRecord`] by array id.
    Uploads = b'U',
    /// [`crate::record::QueueRecord`] of queues that are paused, by name.
    Queues = b'q',
    /// [`crate::trust::Revocation`] by key.
    Revocations = b'r',
    /// [`crate::token::Token`] by the digest of its secret.
    Tokens = b'k',
    /// [`crate::record::DepartedRecord`] of nodes that left, by node id.
    Departed = b'n',
    /// [`crate::step::StepList`] by the id of the list.
    StepLists = b'l',
    /// [`crate::step::StepRecord`] by (id of the list, number).
    Steps = b's',
    /// The number of a step, by (id of the list, digest of name and count).
    StepNumbers = b'm',
    /// The order in which a program has seen its steps end, by (id of the list, page).
    StepOrders = b'<',
    /// [`crate::record::QueueLimitsRecord`] of queues that have limits, by name.
    QueueLimits = b'w',
    /// [`crate::record::StartRecord`] by (queue, number), and how many of them each group has, by (queue, group).
    QueueStarts = b'[',
    /// [`crate::key::KeyRecord`] by (queue, function, key).
    FunctionKeys = b'g',
    /// Empty values, by (queue, function, key, job id): the calls with a key.
    KeyedCalls = b'j',
    /// [`crate::key::StateRecord`] by (queue, function, key, number).
    States = b'y',
    /// [`crate::definition::DefinitionRecord`] by name.
    Definitions = b'B',
    /// [`crate::definition::VersionRecord`] by (name, version).
    DefinitionVersions = b'v',
    /// [`crate::definition::NoteRecord`] by (name, number).
    DefinitionNotes = b'b',
    /// [`crate::definition::RunRecord`] by (name, job id).
    Runs = b'x',
    /// A list of [`crate::run::PlannedStep`], by the id of the run.
    RunPlans = b'p',
    /// The job of a delivery to a webhook, by digest of (name, id of the delivery).
    Deliveries = b'o',
    /// Empty values, by (time, that digest): the index that retention scans.
    DeliveredAt = b'c',
    /// [`crate::definition::ClusterEventPage`] by number.
    ClusterEvents = b'e',
    /// [`crate::secret::SecretRecord`] by name.
    Secrets = b'V',
    /// The one [`crate::secret::KeyringRecord`].
    Keyring = b'W',
    /// [`crate::notification::PendingNotification`] by job id.
    Notifications = b'O',
    /// A list of [`crate::notification::NotificationTry`] by job id, once no further try follows.
    NotificationTries = b'R',
    /// [`crate::principal::PrincipalRecord`] by principal.
    Principals = b'I',
    /// [`crate::audit::AuditRow`] by sequence.
    Audit = b'G',
    /// The one [`crate::audit::AuditHead`].
    AuditHead = b'H',
    /// The one [`crate::files::FilesHead`].
    FilesHead = b'4',
    /// [`crate::files::SetRecord`] by digest.
    FileSets = b'5',
    /// [`crate::files::NameRecord`] by name.
    FilesNames = b'6',
    /// The size of the sets that count for a principal, by principal.
    FilesCharged = b'7',
    /// [`crate::files::OutputRecord`] by (job id, fence).
    SavedOutputs = b'8',
    /// [`crate::function::FunctionRecord`] by (name, version).
    Functions = b'1',
    /// [`crate::cache::CacheEntry`] by key.
    Cached = b'2',
    /// The size of that entry, by (expiry, key): the index that retention scans.
    CachedUntil = b'3',
    /// [`crate::team::TeamRecord`] by team.
    Teams = b'@',
    /// [`crate::team::TeamTally`] by team.
    TeamTallies = b'J',
    /// [`crate::files::SetTeams`] by digest, unless the set belongs only to `default`.
    SetTeams = b'0',
    /// [`crate::files::SetTimes`] by digest.
    SetTimes = b'`',
    /// [`crate::cost::BudgetRecord`] by the digest of its id.
    Budgets = b'Z',
    /// [`crate::cost::Recheck`] by the same.
    BudgetRechecks = b'%',
    /// [`crate::cost::SumRecord`] and [`crate::cost::DayHead`] by [`crate::cost::SumKey`].
    CostSums = b'9',
    /// [`crate::cost::JobSpending`] by the id of the job, task or array; and [`HAS_COSTS`].
    Spending = b'$',
    /// [`crate::cost::OpenCharge`] by job id.
    OpenCharges = b'?',
    /// [`crate::service::ServiceRecord`] by id.
    Services = b'X',
    /// The one [`crate::history::ArchiveHead`], and the [`crate::history::PlannedBatch`].
    Archive = b'Y',
    /// Empty values, by (end time, id): the jobs, arrays and tasks that wait for the archive.
    Unarchived = b'#',
    /// [`crate::step::FailedUndo`] by job id.
    FailedUndos = b'~',
    /// The spans, inputs and cursors of published events, by (key, name): see `tables/kept_events.rs`.
    Topics = b'^',
    /// [`crate::kept_event::KeptEntry`] by (team, number, reader): the index that lists and retention scan.
    KeptEntries = b'&',
    /// [`crate::kept_event::KeptHead`] by team.
    KeptHeads = b'+',
    /// [`crate::kept_event::TopicPass`] by (key, name): read at start-up.
    TopicPasses = b'=',
    /// [`crate::named_jobs::NamedJobsRecord`] by the id of the live job or array: read at start-up.
    NamedJobs = b'(',
    /// [`crate::named_jobs::OverdueRecord`] by the id of the ended job or array: read at start-up.
    OverdueJobs = b')',
    /// [`crate::function::SourceNotice`] by the name of the function.
    SourceNotices = b'*',
    /// The bytes of a part of [`crate::shared_input::SharedInput`], by (team, digest).
    InputParts = b'/',
    /// How many times kept jobs name that part, by the same.
    PartUsers = b':',
    /// [`crate::erasure::ErasureRecord`] and [`crate::erasure::Subject`] by the id of the erasure.
    Erasures = b'!',
    /// [`crate::erasure::Tombstone`] by digest of (queue, function, key, idempotency key).
    Tombstones = b'>',
    /// The one [`crate::promise::Promises`]: read at start-up.
    Promises = b'|',
    /// The newest retry of each job or array that has one (R169).
    Retries = b';',
}

/// The key of the one meta record.
pub const META: [u8; 1] = [Table::Meta as u8];
/// The key of the one cluster record.
pub const CLUSTER: [u8; 1] = [Table::Cluster as u8];
/// The key of the one keyring record.
pub const KEYRING: [u8; 1] = [Table::Keyring as u8];
/// The key of the head of the audit log.
pub const AUDIT_HEAD: [u8; 1] = [Table::AuditHead as u8];

impl Table {
    /// The prefix of all its keys.
    pub const fn prefix(self) -> [u8; 1] {
        [self as u8]
    }

    fn key(self, parts: &[&[u8]]) -> Key {
        let mut key = Key::new();
        key.push(self as u8);
        parts.iter().for_each(|part| key.extend(*part));
        key
    }
}

/// Key of a live job.
pub fn live(job: JobId) -> Key {
    Table::Live.key(&[&job.0.to_be_bytes()])
}

/// Key of an undo that has failed.
pub fn failed_undo(job: JobId) -> Key {
    Table::FailedUndos.key(&[&job.0.to_be_bytes()])
}

/// Key of an ended job.
pub fn ended(job: JobId) -> Key {
    Table::Ended.key(&[&job.0.to_be_bytes()])
}

/// Key of an ended job in the order of ends.
pub fn ended_at(at: Millis, job: JobId) -> Key {
    Table::EndedAt.key(&[&at.0.to_be_bytes(), &job.0.to_be_bytes()])
}

/// The job in a key of [`ended_at`].
pub fn job_of_ended_at(key: &[u8]) -> Option<(Millis, JobId)> {
    let rest = key.strip_prefix(&Table::EndedAt.prefix())?;
    let (at, job) = rest.split_first_chunk::<8>()?;
    Some((Millis(u64::from_be_bytes(*at)), JobId(u128::from_be_bytes(job.try_into().ok()?))))
}

/// Key of the bytes of a part that inputs share.
pub fn input_part(team: TeamId, digest: &PartDigest) -> Key {
    Table::InputParts.key(&[&team.0.to_be_bytes(), digest])
}

/// Key of the number of that part's users.
pub fn part_users(team: TeamId, digest: &PartDigest) -> Key {
    Table::PartUsers.key(&[&team.0.to_be_bytes(), digest])
}

/// Key of a job's specification, in the order of the text form of the job's id: 10 bytes random part, 6 bytes time.
pub fn spec(job: JobId) -> Key {
    Table::Specs.key(&[&job.random().to_be_bytes()[6..], &job.time_ms().to_be_bytes()[2..]])
}

/// The job in a key of [`spec`].
pub fn job_of_spec(key: &[u8]) -> Option<JobId> {
    let rest = key.strip_prefix(&Table::Specs.prefix())?;
    let (random, time) = rest.split_first_chunk::<10>()?;
    let time: [u8; 6] = time.try_into().ok()?;
    let mut bytes = [0; 16];
    bytes[..6].copy_from_slice(&time);
    bytes[6..].copy_from_slice(random);
    Some(JobId(u128::from_be_bytes(bytes)))
}

/// Key of the recorded output of one attempt.
pub fn tails(job: JobId, fence: Fence) -> Key {
    Table::Tails.key(&[&job.0.to_be_bytes(), &fence.0.to_be_bytes()])
}

/// Key of a node.
pub fn node(node: NodeId) -> Key {
    Table::Nodes.key(&[&node.0.to_be_bytes()])
}

/// Key of a node that left.
pub fn departed(node: NodeId) -> Key {
    Table::Departed.key(&[&node.0.to_be_bytes()])
}

/// Key of a storage.
pub fn storage(storage: StorageId) -> Key {
    Table::Storages.key(&[&storage.0.to_be_bytes()])
}

/// Key of a remembered request.
pub fn request(request: JobId) -> Key {
    Table::Requests.key(&[&request.0.to_be_bytes()])
}

/// The request in a key of [`request`].
pub fn request_of(key: &[u8]) -> Option<JobId> {
    let rest = key.strip_prefix(&Table::Requests.prefix())?;
    Some(JobId(u128::from_be_bytes(rest.try_into().ok()?)))
}

/// Key of an idempotency key's digest.
pub fn idempotency_key(digest: &[u8; 16]) -> Key {
    Table::Keys.key(&[digest])
}

/// Key of an array's record.
pub fn array(array: JobId) -> Key {
    Table::Arrays.key(&[&array.0.to_be_bytes()])
}

/// Key of the progress of an array that has not ended.
pub fn live_array(array: JobId) -> Key {
    Table::LiveArrays.key(&[&array.0.to_be_bytes()])
}

/// Key of the progress of an array that has ended.
pub fn ended_array(array: JobId) -> Key {
    Table::EndedArrays.key(&[&array.0.to_be_bytes()])
}

/// Key of an ended array in the order of ends.
pub fn array_ended_at(at: Millis, array: JobId) -> Key {
    Table::ArrayEndedAt.key(&[&at.0.to_be_bytes(), &array.0.to_be_bytes()])
}

/// The array in a key of [`array_ended_at`].
pub fn array_of_ended_at(key: &[u8]) -> Option<(Millis, JobId)> {
    let rest = key.strip_prefix(&Table::ArrayEndedAt.prefix())?;
    let (at, array) = rest.split_first_chunk::<8>()?;
    Some((Millis(u64::from_be_bytes(*at)), JobId(u128::from_be_bytes(array.try_into().ok()?))))
}

/// Key of a task that has not ended.
pub fn live_task(task: JobId) -> Key {
    Table::LiveTasks.key(&[&task.0.to_be_bytes()])
}

/// The task in a key of [`live_task`].
pub fn task_of_live(key: &[u8]) -> Option<JobId> {
    let rest = key.strip_prefix(&Table::LiveTasks.prefix())?;
    Some(JobId(u128::from_be_bytes(rest.try_into().ok()?)))
}

/// Key of a task that has ended.
pub fn ended_task(task: JobId) -> Key {
    Table::EndedTasks.key(&[&task.0.to_be_bytes()])
}

/// Key of one page of an array's holes.
pub fn holes(array: JobId, page: u32) -> Key {
    Table::Holes.key(&[&array.0.to_be_bytes(), &page.to_be_bytes()])
}

/// Key of one page of an array's tasks that did not succeed.
pub fn unsucceeded(array: JobId, page: u32) -> Key {
    Table::Unsucceeded.key(&[&array.0.to_be_bytes(), &page.to_be_bytes()])
}

/// Key of one block of items.
pub fn items(array: JobId, block: u32) -> Key {
    Table::Items.key(&[&array.0.to_be_bytes(), &block.to_be_bytes()])
}

/// Key of an upload.
pub fn upload(array: JobId) -> Key {
    Table::Uploads.key(&[&array.0.to_be_bytes()])
}

/// Key of a revocation.
pub fn revocation(key: KeyId) -> Key {
    Table::Revocations.key(&[&key.0])
}

/// Key of a token.
pub fn token(token: TokenId) -> Key {
    Table::Tokens.key(&[&token.0])
}

/// Key of a principal without a token.
pub fn principal(principal: Principal) -> Key {
    Table::Principals.key(&[&principal.0])
}

/// Key of the head of a list of steps.
pub fn step_list(list: JobId) -> Key {
    Table::StepLists.key(&[&list.0.to_be_bytes()])
}

/// The prefix of the keys of all steps in a list.
pub fn steps(list: JobId) -> Key {
    Table::Steps.key(&[&list.0.to_be_bytes()])
}

/// Key of a step in a list.
pub fn step(list: JobId, number: u32) -> Key {
    Table::Steps.key(&[&list.0.to_be_bytes(), &number.to_be_bytes()])
}

/// Key of the number of a step.
pub fn step_number(list: JobId, digest: &[u8; 16]) -> Key {
    Table::StepNumbers.key(&[&list.0.to_be_bytes(), digest])
}

/// Key of a page of the order of a list's steps.
pub fn step_order(list: JobId, page: u32) -> Key {
    Table::StepOrders.key(&[&list.0.to_be_bytes(), &page.to_be_bytes()])
}

/// Key of the pending notification of a job.
pub fn notification(job: JobId) -> Key {
    Table::Notifications.key(&[&job.0.to_be_bytes()])
}

/// Key of the tries of a notification that was delivered or abandoned.
pub fn notification_tries(job: JobId) -> Key {
    Table::NotificationTries.key(&[&job.0.to_be_bytes()])
}

/// Key of a page of events.
pub fn event_page(first: u64) -> Key {
    Table::Events.key(&[&first.to_be_bytes()])
}

/// Key of a row of the audit log.
pub fn audit_row(sequence: u64) -> Key {
    Table::Audit.key(&[&sequence.to_be_bytes()])
}

/// Key of what is kept of a function for one key. None of the three names has a control character.
pub fn function_key(name: FunctionKey<'_>) -> Key {
    keyed(Table::FunctionKeys, name, &[])
}

/// The names in a key of [`function_key`] or [`state`].
pub fn function_key_of(key: &[u8]) -> Option<FunctionKey<'_>> {
    let (team, names) = team_of_key(key);
    let mut names = names.split(|byte| *byte == 0).map(|name| str::from_utf8(name).ok());
    Some(FunctionKey { team, queue: names.next()??, function: names.next()??, key: names.next()?? })
}

/// Key of a call of a function with a key.
pub fn keyed_call(name: FunctionKey<'_>, job: JobId) -> Key {
    keyed(Table::KeyedCalls, name, &job.0.to_be_bytes())
}

/// The prefix of the keys of all calls with a key.
pub fn keyed_calls(name: FunctionKey<'_>) -> Key {
    keyed(Table::KeyedCalls, name, &[])
}

/// The job in a key of [`keyed_call`].
pub fn job_of_keyed_call(key: &[u8]) -> Option<JobId> {
    Some(JobId(u128::from_be_bytes(*key.last_chunk()?)))
}

/// Key of one version of a state.
pub fn state(name: FunctionKey<'_>, version: u64) -> Key {
    keyed(Table::States, name, &version.to_be_bytes())
}

fn keyed(table: Table, name: FunctionKey<'_>, rest: &[u8]) -> Key {
    let FunctionKey { team, queue, function, key } = name;
    table.team_key(team, &[queue.as_bytes(), &[0], function.as_bytes(), &[0], key.as_bytes(), &[0], rest])
}

/// Key of a definition.
pub fn definition(team: TeamId, name: &str) -> Key {
    Table::Definitions.team_key(team, &[name.as_bytes()])
}

/// The prefix of the keys of all versions, notes or runs of a definition. Names have no NUL byte, so one ends the name.
pub fn of_definition(table: Table, team: TeamId, name: &str) -> Key {
    table.team_key(team, &[name.as_bytes(), &[0]])
}

/// Key of a version of a definition.
pub fn definition_version(team: TeamId, name: &str, version: u32) -> Key {
    Table::DefinitionVersions.team_key(team, &[name.as_bytes(), &[0], &version.to_be_bytes()])
}

/// Key of a note in the history of a definition.
pub fn definition_note(team: TeamId, name: &str, number: u64) -> Key {
    Table::DefinitionNotes.team_key(team, &[name.as_bytes(), &[0], &number.to_be_bytes()])
}

/// Key of a run in the history of a definition.
pub fn run(team: TeamId, name: &str, job: JobId) -> Key {
    Table::Runs.team_key(team, &[name.as_bytes(), &[0], &job.0.to_be_bytes()])
}

/// Key of the plan of a run.
pub fn run_plan(run: JobId) -> Key {
    Table::RunPlans.key(&[&run.0.to_be_bytes()])
}

/// Key of a delivery.
pub fn delivery(digest: &[u8; 16]) -> Key {
    Table::Deliveries.key(&[digest])
}

/// Key of a delivery in the order of time.
pub fn delivered_at(at: Millis, digest: &[u8; 16]) -> Key {
    Table::DeliveredAt.key(&[&at.0.to_be_bytes(), digest])
}

/// The time and the digest in a key of [`delivered_at`].
pub fn delivery_of(key: &[u8]) -> Option<(Millis, [u8; 16])> {
    let (at, digest) = key.strip_prefix(&Table::DeliveredAt.prefix())?.split_first_chunk::<8>()?;
    Some((Millis(u64::from_be_bytes(*at)), digest.try_into().ok()?))
}

/// Key of a page of the cluster's events.
pub fn cluster_events(number: u64) -> Key {
    Table::ClusterEvents.key(&[&number.to_be_bytes()])
}

/// Key of a file set.
pub fn file_set(digest: FilesDigest) -> Key {
    Table::FileSets.key(&[&digest.0])
}

/// Key of a name of a file set.
pub fn files_name(team: TeamId, name: &str) -> Key {
    Table::FilesNames.team_key(team, &[name.as_bytes()])
}

/// Key of the size of the sets that count for a principal.
pub fn files_charged(principal: Principal) -> Key {
    Table::FilesCharged.key(&[&principal.0])
}

/// Key of the saved output of an attempt.
pub fn saved_output(job: JobId, fence: Fence) -> Key {
    Table::SavedOutputs.key(&[&job.0.to_be_bytes(), &fence.0.to_be_bytes()])
}

/// Key of the times of a set's files.
pub fn set_times(digest: FilesDigest) -> Key {
    Table::SetTimes.key(&[&digest.0])
}

/// Key of the teams that have a file set.
pub fn set_teams(digest: FilesDigest) -> Key {
    Table::SetTeams.key(&[&digest.0])
}

/// Key of the description of one version of a function. Names have no NUL byte, and versions are not empty.
pub fn function(team: TeamId, name: &str, version: Option<&str>) -> Key {
    Table::Functions.team_key(team, &[name.as_bytes(), &[0], version.unwrap_or_default().as_bytes()])
}

/// Key of the hash that was last described for a function without a version.
pub fn source_notice(team: TeamId, name: &str) -> Key {
    Table::SourceNotices.team_key(team, &[name.as_bytes()])
}

/// Key of the newest retry of a job or array.
pub fn newest_retry(of: JobId) -> Key {
    Table::Retries.key(&[&of.0.to_be_bytes()])
}

/// Key of the jobs that a live job or array names.
pub fn named_jobs(job: JobId) -> Key {
    Table::NamedJobs.key(&[&job.0.to_be_bytes()])
}

/// Key of an ended job or array that retention has passed over.
pub fn overdue_job(job: JobId) -> Key {
    Table::OverdueJobs.key(&[&job.0.to_be_bytes()])
}

/// Key of a cached result.
pub fn cached(key: CacheKey) -> Key {
    Table::Cached.key(&[&key.0])
}

/// Key of a cached result in the order of expiry.
pub fn cached_until(until: Millis, key: CacheKey) -> Key {
    Table::CachedUntil.key(&[&until.0.to_be_bytes(), &key.0])
}

/// The reverse of [`cached_until`].
#[must_use]
pub fn of_cached_until(key: &[u8]) -> Option<(Millis, CacheKey)> {
    let (until, key) = key.get(1..)?.split_first_chunk()?;
    Some((Millis(u64::from_be_bytes(*until)), CacheKey(key.try_into().ok()?)))
}

/// The key that exists once any cost was recorded.
pub const HAS_COSTS: [u8; 1] = Table::Spending.prefix();

/// Key of a budget.
pub fn budget(id: &BudgetId) -> Key {
    Table::Budgets.key(&[&digest("budget", &codec::encode(id))])
}

/// Key of the note that a budget may have room.
pub fn budget_recheck(id: &BudgetId) -> Key {
    Table::BudgetRechecks.key(&[&digest("budget", &codec::encode(id))])
}

/// Key of what a job, task or array has spent.
pub fn spending(job: JobId) -> Key {
    Table::Spending.key(&[&job.0.to_be_bytes()])
}

/// Key of a job's first open charge.
pub fn open_charge(job: JobId) -> Key {
    Table::OpenCharges.key(&[&job.0.to_be_bytes()])
}

/// Key of a sum. The oldest come first, for retention.
pub fn cost_sum(sum: SumKey) -> Key {
    Table::CostSums.key(&[&sum.day.0.to_be_bytes(), &sum.team.0.to_be_bytes(), &sum.by, &sum.value])
}

/// The reverse of [`cost_sum`].
#[must_use]
pub fn of_cost_sum(key: &[u8]) -> Option<SumKey> {
    let (day, rest) = key.get(1..)?.split_first_chunk()?;
    let (team, rest) = rest.split_first_chunk()?;
    let (by, value) = rest.split_first_chunk()?;
    let team = TeamId(u32::from_be_bytes(*team));
    Some(SumKey { day: Day(u32::from_be_bytes(*day)), team, by: *by, value: value.try_into().ok()? })
}

/// Key of a service.
pub fn service(id: ServiceId) -> Key {
    Table::Services.key(&[&id.0.to_be_bytes()])
}

/// The prefix of the keys of all erasures.
pub const ERASURES: [u8; 2] = [Table::Erasures as u8, b'r'];

/// Key of an erasure.
pub fn erasure(id: JobId) -> Key {
    Table::Erasures.key(&[&ERASURES[1..], &id.0.to_be_bytes()])
}

/// Key of what an unfinished erasure removes.
pub fn erasure_subject(id: JobId) -> Key {
    Table::Erasures.key(&[b"s", &id.0.to_be_bytes()])
}

/// Key of a tombstone.
pub fn tombstone(digest: &[u8; 16]) -> Key {
    Table::Tombstones.key(&[digest])
}

/// The key of the head of the archive.
pub const ARCHIVE_HEAD: [u8; 2] = [Table::Archive as u8, b'h'];
/// The key of the batch that is being written.
pub const ARCHIVE_BATCH: [u8; 2] = [Table::Archive as u8, b'b'];

/// Key of a job, array or task that waits for the archive.
pub fn unarchived(end: End) -> Key {
    Table::Unarchived.key(&[&end.at.0.to_be_bytes(), &end.job.0.to_be_bytes()])
}

/// The end in a key of [`unarchived`].
pub fn end_of_unarchived(key: &[u8]) -> Option<End> {
    let (at, job) = key.strip_prefix(&Table::Unarchived.prefix())?.split_first_chunk::<8>()?;
    Some(End { at: Millis(u64::from_be_bytes(*at)), job: JobId(u128::from_be_bytes(job.try_into().ok()?)) })
}
