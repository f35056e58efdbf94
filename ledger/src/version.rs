//! Versions of commands while a cluster is being upgraded: which one brought a command, who knows it, and what was used (R8).
//!
//! A command is proposed once every node knows the version that brought it. From the first one that is applied on, nodes that do not know it
//! are let in no more, and a build that does not know it leaves the tables alone. Until then every node may go back to the program that it had.

use crate::{
    apply::{policy::Sender, scope::Reach, transaction::Transaction},
    codec,
    command::{COMMAND_VERSION, Command},
    ledger::{Ledger, NodeView, Records, Tables},
    record::{MetaRecord, Stored},
    reply::Reply,
    tables::META,
};

/// From this version on, `retry.retryable_exit_codes` are compared with the exit code that clients report for an attempt. So they
/// cover signals and timeouts too, and a code that is not listed is not retried. Before, they covered only the codes of
/// programs, and every timeout was retried.
pub const CODES_AS_REPORTED: u8 = 2;
/// From this version on, nodes can register counted resources, such as GPUs.
pub const COUNTED_RESOURCES: u8 = 2;
/// From this version on, queues can have rates, and nodes report the start of attempts.
pub const QUEUE_RATES: u8 = 2;
/// From this version on, the end of a call says whether the call has written output.
pub const CALLS_WRITE: u8 = 2;
/// From this version on, the ledger records who has done what, and remembers tokens that were removed.
pub const RECORDS_PEOPLE: u8 = 2;
/// From this version on, jobs can have a terminal, and nodes can be asked about sessions.
pub const SESSIONS: u8 = 2;
const _: () = assert!(CODES_AS_REPORTED <= COMMAND_VERSION, "this build knows it");

impl Command {
    /// The version that gives this command its full effect. While a node of the cluster does not know that version, the
    /// command is proposed as the oldest one that can express it, and has the effect of that one.
    #[must_use]
    pub fn version_meant(&self) -> u8 {
        let Sender::Client(_, Reach::Spec(spec)) = self.policy().sender else { return 1 };
        if spec.retry.retryable_exit_codes.is_empty() { 1 } else { CODES_AS_REPORTED }
    }
}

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

    /// The node that keeps commands of this version from being proposed, as it does not know them; down or not, it may come back as
    /// it was.
    #[must_use]
    pub fn node_without(&self, version: u8) -> Option<NodeView<'_>> {
        // What was applied is known by all.
        let may_lack = version > self.meta().command_version;
        self.nodes().find(|node| may_lack && node.record().command_version < version)
    }
}

impl<R: Records> Transaction<'_, R> {
    /// Whether the behaviour of this version is in effect. On every replica it starts with the first applied command of
    /// that version.
    pub(crate) fn knows(&mut self, version: u8) -> bool {
        self.meta().command_version >= version
    }

    /// A command of this version was answered: one that was refused left nothing.
    pub(crate) fn note_version(&mut self, version: u8, reply: &Reply) {
        if !matches!(reply, Reply::Refused(_)) {
            let meta = self.meta();
            meta.command_version = meta.command_version.max(version);
        }
    }
}
