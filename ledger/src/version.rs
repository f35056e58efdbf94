//! Versions of commands: which one the ledger uses, which nodes know it, and what old log entries did (R8, R59).
//!
//! A command is proposed once every node knows the version that introduced it. After the first such command is applied,
//! nodes that don't know the version are no longer admitted, and a build that does not know it does not touch the
//! tables. Until then, every node can be downgraded.
//!
//! A ledger that serves uses at least [`OLDEST_VERSION`]. But the state has no WAL, so a killed node of any release applies its log
//! again, and must get the records and hashes that it got then. Each constant here names a change of apply, and
//! `replays_before(CONSTANT)` is true only for entries from before it. No such branch may be removed or changed.

use quorla_api::version::OLDEST_VERSION;

use crate::{
    apply::transaction::Transaction,
    codec,
    command::COMMAND_VERSION,
    ledger::{Ledger, NodeView, Records, Tables},
    limits::{RESULT_BYTES_MAX, VALUE_BYTES_MAX},
    record::{MetaRecord, Stored},
    reply::Reply,
    tables::META,
};

/// From this version on, `retry.retryable_exit_codes` are compared with the exit code that clients report for an attempt. So they
/// cover signals and timeouts too, and a code that is not listed is not retried. Before, they covered only the codes of
/// programs, and every timeout was retried.
pub const CODES_AS_REPORTED: u8 = 2;
/// From this version on, the ledger records who has done what, and remembers tokens that were removed.
pub const RECORDS_PEOPLE: u8 = 2;
/// From this version on, there are file sets.
pub const FILES: u8 = 3;
/// From this version on, the ledger keeps descriptions of functions, and a worker's functions don't count as its labels.
pub const DESCRIBED_FUNCTIONS: u8 = 3;
/// From this version on, functions get the forms of webhooks as JSON, and all refused deliveries are counted.
pub const HOOK_OPTIONS: u8 = 3;
/// From this version on, steps can clean up, run locally and be fetched in bulk, and failures have a shape (R61 to R64).
pub const CLEAN_UP: u8 = 3;
/// From this version on, a step fails if the result that its condition tests is cut, or is no JSON. Before, it was skipped.
pub const RESULTS_CHECKED: u8 = 3;
/// From this version on, skipped runs and restarting jobs raise events, and definitions keep the outcomes of expired runs.
pub const DEFINITION_HEALTH: u8 = 3;
/// From this version on, an event leaves out the readers that its publisher may not start. Before, it was refused.
pub const READERS_LEFT_OUT: u8 = 3;
/// From this version on, a restore or a recovery has a row in the audit log.
pub const RESTORES_AUDITED: u8 = 3;
/// From this version on, the origin of a job names the steps that have failed before it, and the time zone of its due time.
pub const ORIGIN_DETAILS: u8 = 3;
/// From this version on, jobs keep the span of their caller, and steps that of their job (R93).
pub const TRACES: u8 = 3;
/// From this version on, new lists of steps keep the order in which their program has seen them end (R106).
pub const STEP_ORDER: u8 = 4;
/// From this version on, calls that were lost with several workers are kept apart (R107).
pub const SUSPECTS: u8 = 4;
/// From this version on, attempts record warnings about their files and what they have removed, and steps know which of
/// their files earlier steps have saved (R104).
pub const FILES_ACCOUNTED: u8 = 4;
/// From this version on, a step that is stopped is undone if it has taken effect, failed undos are listed, and no step with
/// `restart = never` is repeated without consent (R62, R63).
pub const EFFECTS_UNDONE: u8 = 4;
/// From this version on, a service keeps more than ten old versions for their jobs (R105).
pub const KEEPS_VERSIONS: u8 = 4;
/// From this version on, a charge that is still open at the end of its job becomes an estimate, and a refund can lower
/// an estimate (R90).
pub const CHARGES_CLOSED: u8 = 4;
/// From this version on, a worker can offer several versions of a function, and a call remembers the one that it began with.
pub const FUNCTION_VERSIONS: u8 = 4;
/// From this version on, published events are kept, and steps can wait for them (R102).
pub const KEPT_EVENTS: u8 = 4;
/// From this version on, an ended job stays while a live one names it (R101).
pub const KEEPS_NAMED_JOBS: u8 = 4;
/// From this version on, the hashes of a worker's code belong to its registration (R108).
pub const WORKER_SOURCES: u8 = 4;
/// From this version on, no result is cached that depends on something outside of its key (R72).
pub const CACHE_KEYS_COMPLETE: u8 = 4;
/// From this version on, a job waits for an equal one only if that has started, or is ahead in its own line (R72).
pub const EQUAL_JOBS_COMPETE: u8 = 4;
/// From this version on, teams are compared by the scarcest resource, and reservations hold against them (R109).
pub const SHARES_BY_RESOURCE: u8 = 4;
/// From this version on, a cached result has the labels and the key of its job (R131).
pub const ERASURES: u8 = 4;
/// From this version on, the audit log has neither the text of a question nor a freely written answer (R131).
pub const QUESTIONS_ERASABLE: u8 = 4;
/// From this version on, the new steps of a program that skips recorded ones give it no further attempts (R43).
pub const SKIPS_ARE_NO_PROGRESS: u8 = 4;
/// From this version on, a call that has not started gets the limits with which its function is described later.
pub const LATE_DEFAULTS: u8 = 4;
/// From this version on, a result and a state may have [`VALUE_BYTES_MAX`] together (R49).
pub const LARGE_VALUES: u8 = 4;
/// From this version on, a kept event knows the job that has published it, and the sum of a paid service knows who has spent on it
/// (R215, R216).
pub const DATA_FOLLOWED: u8 = 5;
/// From this version on, the end of a call can have its last progress.
pub const LAST_PROGRESS: u8 = 5;
/// From this version on, an array that repeats another one keeps that, and so does a job that gets its files (R164).
pub const KEEPS_RETRIED_ARRAYS: u8 = 5;
/// From this version on, no step, condition or undo gets a result that masking has changed (R166).
pub const MASKED_RESULTS_REFUSED: u8 = 5;
/// From this version on, no job is removed before the end of the retention that its queue or definition names (R167).
pub const RETENTION_PROMISED: u8 = 5;
/// From this version on, the key of a cached result has the due time and the event, and no result is cached of code that it does not
/// cover. Earlier entries are not found (R160).
pub const CACHE_KEYS_WHOLE: u8 = 5;
/// From this version on, a name remembers the files that it was last given, and a job with other ones is refused (R162).
pub const GIVEN_FILES: u8 = 5;
/// From this version on, no item of an array or a step becomes code in a script (R168).
pub const ITEMS_STAY_TEXT: u8 = 5;
/// From this version on, a retry keeps the `after` of a job that has not passed it, and a job's newest retry is recorded (R169).
pub const RETRIES_KEEP_CONDITIONS: u8 = 5;
/// From this version on, every run has a due time, whatever has started it (R170).
pub const DUE_TIMES_GIVEN: u8 = 5;
/// From this version on, a kept event knows the definitions that have handled it (R171).
pub const EVENT_RUNS_COUNTED: u8 = 5;
/// From this version on, a definition is stored with the names of its overlays. Before, the node leaves them out.
pub const OVERLAYS_RECORDED: u8 = 5;
/// From this version on, a step that has run is replaced only if a person agrees, and failures are kept once the program has acted
/// on them (R147 to R150).
pub const SEEN_IS_FINAL: u8 = 5;
/// The version of the command that submits a trial.
pub const TRIALS: u8 = 5;
/// From this version on, a retry continues the events and the spending of its job, mixes no inputs, and repeats no undo (R152, R153).
pub const RETRIES_CONTINUE: u8 = 5;
/// From this version on, `restart = never` also holds for tasks, and after a restore (R154).
pub const NEVER_ALWAYS_ASKS: u8 = 5;
/// From this version on, nodes record how far a new command is trusted, and whether it names code on a node (R205, R160).
pub const SANDBOXES_UNTRUSTED: u8 = 5;
/// From this version on, a change can name the version that it is meant for, and a rollback of a service never returns to the
/// version that the last rollback has left (R220, R221).
pub const CHANGES_AS_SEEN: u8 = 5;
/// From this version on, a job that has not succeeded is retried only once (R224).
pub const RETRIED_ONCE: u8 = 5;
/// From this version on, tokens have logins (R223).
pub const LOGINS: u8 = 5;
/// From this version on, a job that saves its whole directory has its `HOME` elsewhere, unless its workspace is older (R210).
pub const SEPARATE_HOME: u8 = 5;
/// From this version on, a revocation ends the rights of the token's jobs and definitions, and a removed token keeps its name (R213).
pub const REVOCATIONS_STOP_WORK: u8 = 5;
/// From this version on, the instance that has failed an update is stopped with the reason of the rollback.
pub const ROLLBACKS_EXPLAINED: u8 = 5;
/// From this version on, a budget for the value `*` of a label limits each of its values (R234).
pub const BUDGETS_FOR_EACH: u8 = 5;
/// From this version on, a node that makes sandboxes can still say that it takes only jobs of the team `default` (R77).
pub const NODES_OF_ONE_TEAM: u8 = 5;
const _: () = assert!(OLDEST_VERSION <= COMMAND_VERSION, "this build knows it");

impl Ledger {
    /// The newest version of commands that these tables were written by; none before the first entry.
    pub fn command_version_of(tables: &impl Tables) -> Option<u8> {
        let Stored::V1(MetaRecord { command_version, .. }) = codec::decode(&tables.read(&META)?)?;
        Some(command_version)
    }

    /// The newest version of commands that was ever applied.
    #[must_use]
    pub const fn command_version(&self) -> u8 {
        self.meta().command_version
    }

    /// Whether it uses a version before [`OLDEST_VERSION`]. So does a replica that has not applied enough of its log yet.
    #[must_use]
    pub const fn needs_raise(&self) -> bool {
        self.command_version() < OLDEST_VERSION
    }

    /// A node that does not know this version, and so keeps its commands from being proposed. A node that is down
    /// counts too, because it may come back with the same program.
    #[must_use]
    pub fn node_without(&self, version: u8) -> Option<NodeView<'_>> {
        // All nodes know a version that was applied.
        let may_lack = version > self.meta().command_version;
        self.nodes().find(|node| may_lack && node.record().command_version < version)
    }
}

impl<R: Records> Transaction<'_, R> {
    /// Whether entries from before this version are being applied again. On every replica, that ends with the first applied
    /// command of the version.
    pub(crate) const fn replays_before(&self, version: u8) -> bool {
        self.command_version() < version
    }

    /// The limit for a result and a state together.
    pub(crate) const fn value_bytes_max(&self) -> usize {
        if self.replays_before(LARGE_VALUES) { RESULT_BYTES_MAX } else { VALUE_BYTES_MAX }
    }

    /// Notes that a command of this version was answered. A refused command does not count, because it changed nothing.
    pub(crate) fn note_version(&mut self, version: u8, reply: &Reply) {
        if !matches!(reply, Reply::Refused(_)) {
            let meta = self.meta();
            meta.command_version = meta.command_version.max(version);
            self.hot_mut().command_version = self.command_version();
        }
    }
}
