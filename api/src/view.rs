//! Replies that describe jobs, nodes and the cluster. Views are copies: they decide nothing.

mod array;
mod cluster;
mod copy;
mod drain;
mod event;
mod explain;
mod history;
mod job;
mod members;
mod node;
mod notification;
mod output;
mod queue;
mod terms;
mod token;
mod trust;
mod worker;

pub use array::{ArrayView, TaskCounts};
pub use cluster::{ClusterStatus, ContentHash, Needs, NodeDisk, NodeEncryption, NodeRole, NodeView, TakeoverView};
pub use copy::{CopiedLedger, CopyFile, CopyPiece, LedgerCopy};
pub use drain::{DrainView, NodeWork};
pub use event::EventPage;
pub use explain::{
    Diagnosis, JobDeadline, JobExplanation, JobTimeout, JobsAhead, NodeRejection, RejectionReason, ScarceResource,
    Shortage,
};
pub use history::{EventView, JobHistory, JobLogs, Tail};
pub use job::{AttemptOutcome, AttemptView, JobPage, JobPhase, JobState, JobSummary, JobView, Usage};
pub use members::{MemberRole, MemberView, MemberWish, MembersView, Removal};
pub use node::{NodeDetail, NodeLabels, NodeState, RunningAttempt};
pub use notification::{NotificationState, NotificationTry, NotificationView};
pub use output::{GapReason, OutputGap, OutputPage, OutputPiece, OutputPlace, OutputRecord, OutputStream};
pub use queue::{PauseView, QueueFlow, QueuePage, QueueView, Tripped};
pub use terms::JobTerms;
pub use token::{CreatedToken, TokenView, TokenWork, WorkNames};
pub use trust::{AuthorityView, Certificate, NodeCertificate, RevokedKey, RootState, RootView, Trusted};
pub use worker::{Call, ValueLimits, WorkOrder, WorkPage, WorkerView};
