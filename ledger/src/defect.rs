//! Planted bugs. A check that was never seen to fail proves nothing, so the simulation plants one of these and must
//! notice it.
//!
//! In a release build, [`Defect::is`] is always false.

use crate::command::COMMAND_VERSION;

/// A bug to plant in the pure steps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Defect {
    /// No bug.
    #[default]
    None,
    /// A completion is accepted whatever its fence.
    FenceCheckOff,
    /// A cancelled job's slot is freed before its attempt has ended.
    SlotFreedAtCancel,
    /// A lost dispatch message is never sent again.
    DispatchNeverSentAgain,
    /// A leader acknowledges renewals without asking a quorum.
    StaleLeaderAcknowledges,
    /// The idempotency digest covers the proposer's random bits.
    DigestWithJitter,
    /// A new leader lapses nodes without waiting for leases of its predecessor.
    EarlyReassignment,
    /// A task that is being stopped does not count towards what its array may run at once.
    CapForgetsStopping,
    /// Resuming a queue is acknowledged, but the queue stays paused.
    QueueStaysPaused,
    /// A node's report of a full disk is acknowledged, but the node still gets attempts.
    GuardForgotten,
    /// The deadline of a drain is never looked at.
    DrainDeadlineForgotten,
    /// An attempt that a drain stops counts as failed.
    DrainCostsAttempt,
    /// A job that is submitted to a paused queue starts if a slot is free.
    PausedQueueStarts,
    /// An expiry is acknowledged, but its records stay.
    ExpiryForgotten,
    /// A job with a limit is placed on a node that can't enforce it.
    AbilityForgotten,
    /// An attempt that was killed for its memory counts as lost with its node, and runs again whatever its policy says.
    MemoryKillIsALoss,
    /// Whether a job that waits for a step can continue is looked at only when a step ends, and not when the wait begins.
    WaitMissesEnd,
    /// A job that is being stopped may request steps.
    StepOfStoppedJob,
    /// A step that has ended is removed like any other job.
    StepExpiresAlone,
    /// A job that loses its node loses the turn of its key, too.
    KeyPassesOnLoss,
    /// A function's state is stored even if its call was cancelled.
    StateOfCancelled,
    /// A job that must not run twice runs again after it had to move.
    NeverRunsAgain,
    /// A new leader does not know what its predecessor has started of a queue with a rate.
    PermitsForgotten,
    /// A job starts when the first of those that it waits for has ended.
    FirstDependencyIsEnough,
    /// A due time gets a run even if the record of its schedule has a later one.
    DueTimeUnchecked,
    /// The ids of deliveries to webhooks are not remembered.
    DeliveryForgotten,
    /// A job is accepted although a file set that it names is not committed.
    FilesUnchecked,
    /// A file set expires although a command has used it since the leader looked.
    ExpiryIgnoresStamps,
    /// Uploads get the same number.
    UploadNumberReused,
    /// A backup that renews or ends its hold on the file sets ends those of other backups.
    BackupEndsOtherHolds,
    /// Clean-up steps run in the order in which they were requested.
    CleanUpInOrder,
    /// The clean-up steps of a cancelled job are skipped.
    CancelSkipsCleanUp,
    /// A clean-up step starts while other steps of its job are still being stopped.
    CleanUpTooEarly,
    /// The undo of a step runs even if that step has failed.
    FailedStepIsUndone,
    /// A retry takes the result of a step that was undone.
    UndoneStepStands,
    /// A step with another input replaces the recorded one, even if no failed step has succeeded since.
    AnyStepMayDiffer,
    /// A failed step that succeeds later does not let the steps after it differ.
    FallbackIsFinal,
    /// After a retry, a step with `restart = never` and another input runs without consent.
    RetryRepeatsNever,
    /// The undo of a step that was interrupted is skipped, and no person hears of it.
    InterruptedStepIsForgotten,
    /// A retry from a step takes the results of that step and the later ones.
    VoidStepStands,
    /// A failed step runs again although its program has acted on the failure.
    KeptFailureRunsAgain,
    /// In a retry, a step that has succeeded runs again with another input, and no person is asked.
    ChangedStepRunsAgain,
    /// A job with a cache time runs although an equal one does.
    EqualJobsRunTwice,
    /// Jobs that wait for an equal one are not looked at when it ends.
    EqualJobsForgotten,
    /// A budget has room as long as the charges that were refunded fit it.
    OpenChargesAreFree,
    /// A refund that is proposed again is taken off again.
    RefundCountsTwice,
    /// A charge stays reserved if its job ends before its refund.
    LostChargeStaysOpen,
    /// Budgets count a charge only under the queue and the labels of its own job.
    StepEscapesBudget,
    /// Jobs that wait for a budget are not looked at when it gets room.
    BudgetWaitersForgotten,
    /// An instance is withdrawn although too few others are ready.
    CapacityUnchecked,
    /// Changes of a service are made although it has changed since the leader read it.
    RevisionUnchecked,
    /// A new leader fails updates and instances before the nodes have reported to it.
    FailsBeforeReports,
    /// An update continues although a ready instance has failed.
    WatchForgotten,
    /// A canary is promoted although its requests fail.
    FailuresUncounted,
    /// An update that fails is not rolled back.
    RollbackForgotten,
    /// An instance is stopped while its workers have calls.
    BusyWorkerStopped,
    /// A service that shrinks withdraws any instance, and not the idlest.
    BusyWorkerRetired,
    /// A service shrinks before its leader has a whole cooldown of samples.
    ShrinksAtOnce,
    /// A call that has waited for steps continues on any code.
    CallsChangeCode,
    /// Old code is forgotten when its last instance has ended, although jobs that began there still wait.
    IdleCodeExpires,
    /// An instance with a route is lost with the lease of its node.
    InstancesEndWithLease,
    /// Not a bug: simulates the next release. It knows one more version of commands, in which pausing a queue is new.
    NextVersion,
    /// A command may name a job of another team.
    TeamUnchecked,
    /// Every worker gets the calls of all teams, and every node their jobs.
    TeamsShareAllPlaces,
    /// A slot that an attempt has freed is given away whatever the quotas of teams.
    RefillIgnoresQuota,
    /// Teams get slots in the order of their numbers, and not by their shares.
    SharesIgnored,
    /// A slot that an attempt has freed goes to the oldest job of a queue that is shared by a label.
    RefillIgnoresTurns,
    /// An assignment is not checked against the limits of its job's customer.
    GroupLimitsUnchecked,
    /// The recent starts of a customer are not read when it gets a waiting job again.
    StartsForgotten,
    /// An attempt that has started before a breaker tripped resets it with its success.
    EarlierSuccessResetsBreaker,
    /// After its pause, a breaker lets all jobs start.
    BreakerTriesAll,
    /// A job with `replace` spares a holder of its key that has no attempt.
    OnlyRunningIsReplaced,
    /// A node of a pool is removed although it has come back since the leader looked.
    RemovalUnchecked,
    /// A new node of a pool replaces a node with the same name whose lease is still valid.
    NamesakeDisplacedEarly,
    /// A node of a pool is admitted with a storage.
    PoolNodeGetsStorage,
    /// A node of a pool sets any label.
    PoolLabelsUnchecked,
    /// Expiry by age removes jobs that wait for the archive.
    ExpiryIgnoresArchive,
    /// A job that is removed before it is archived does not count as a gap.
    GapUncounted,
    /// A job that continues as a new one gets the kept events again.
    ContinuationForgetsEvents,
    /// An event wakes only as many steps as one command may.
    EventWakesOnlyFirst,
    /// An event wakes jobs outside of the limits of its publisher's token.
    EventLimitsUnchecked,
    /// A step takes an event although an older step of its job waits for the same.
    ReceiversOvertake,
    /// An ended job is removed although a live one names it.
    NamedJobExpires,
    /// A worker that names no hashes gets those of the last description, even if two workers have described other code.
    LastSourceWins,
    /// The result of a job is cached although its steps have read secrets or named sets.
    StepInputsIgnored,
    /// A job waits for an equal one that has not started, in whichever line that is.
    WaitsForAnyEqualJob,
    /// Teams are compared by their slots, whatever is scarce.
    SharesCountSlots,
    /// A reservation holds against another team only if the job is within the load of that team.
    LargeJobsStarve,
    /// The jobs that pass a large one of their own team count against its reservation.
    OwnBacklogCounts,
    /// An erasure removes a run before its steps.
    ErasureBeginsAtTop,
    /// An erasure finishes although some of its jobs have not ended.
    ErasureSkipsLiveJobs,
    /// The idempotency keys of erased calls are removed with the record of their key.
    ErasureForgetsMessages,
    /// An attempt that was lost can still write a version of its workspace.
    StaleAttemptSavesWorkspace,
    /// Each attempt starts in the newest version of its workspace, which an earlier attempt may have written.
    AttemptStartsInNewest,
}

impl Defect {
    /// Whether this bug is planted.
    #[must_use]
    pub fn is(self, planted: Self) -> bool {
        cfg!(debug_assertions) && self == planted
    }

    /// The newest version of commands that this build knows.
    #[must_use]
    pub fn command_version(self) -> u8 {
        COMMAND_VERSION + u8::from(self.is(Self::NextVersion))
    }
}
