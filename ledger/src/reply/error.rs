//! The error that a client gets for each refusal: a stable code, the reason, and what to try next.
//!
//! Nothing here has a default, so that a new refusal doesn't compile without its code and message. The code decides whether
//! clients repeat the request (R9). Apply uses none of these texts, so they can change without a new version.

mod spec;

use quorla_api::{
    ErrorBody, ErrorCode,
    amount::size,
    limits::{
        BUDGETS_MAX, CHARGED_LABELS_MAX, FILE_SETS_MAX, FILES_NAMES_MAX, FUNCTIONS_KEPT_BYTES_MAX, FUNCTIONS_KEPT_MAX,
        INSTANCES_MAX, PERSON_BYTES_MAX, POOLS_MAX, SERVICES_MAX, TEAM_ID_MAX, TEAMS_MAX, TOKEN_SCOPES_MAX,
    },
};

use crate::{
    cost::CostRefusal,
    definition::DefinitionRefusal,
    erasure::REMOVING_MAX,
    files::{FilesRef, FilesRefusal},
    function::FunctionRefusal,
    limits::{
        ANSWER_BYTES_MAX, ARRAYS_MAX, DEFINITION_VERSIONS_KEPT, DEFINITIONS_BYTES_MAX, DEFINITIONS_MAX, DEMANDS_MAX,
        EVENT_READERS_MAX, LIVE_JOBS_MAX, LIVE_TASKS_MAX, NODES_MAX, QUEUES_LIMITED_MAX, QUEUES_MAX, QUEUES_PAUSED_MAX,
        REVOCATIONS_MAX, SECRETS_MAX, STEP_DEPTH_MAX, STEPS_MAX, TOKENS_MAX, UPLOADS_MAX, UPLOADS_OF_ONE_MAX,
        VOTERS_MAX, WORKERS_MAX, WORKERS_OF_ONE_MAX,
    },
    pool::PoolRefusal,
    record::JobState,
    reply::Refusal,
    secret::SecretRefusal,
    service::ServiceRefusal,
    team::{TeamQuota, TeamRefusal},
    token::TokenRefusal,
};

/// When to ask again after a refusal for a full disk. By then the leader has handed over to a voter with room.
const DISK_RETRY_AFTER_MS: u64 = 1_000;

impl Refusal {
    /// The error for a client. `attempt` says what was tried, as in "submit a job".
    #[must_use]
    pub fn to_error(&self, attempt: &str) -> ErrorBody {
        let error = errors_of(attempt);
        match self {
            Self::SpecIsInvalid(fault) => fault.to_error(attempt),
            Self::Definition(refusal) => refusal.to_error(attempt),
            Self::Files(refusal) => refusal.to_error(attempt),
            Self::Secret(refusal) => refusal.to_error(attempt),
            Self::Function(refusal) => refusal.to_error(attempt),
            Self::Service(refusal) => refusal.to_error(attempt),
            Self::Token(refusal) => refusal.to_error(attempt),
            Self::Pool(refusal) => refusal.to_error(attempt),
            Self::Cost(refusal) => refusal.to_error(attempt),
            Self::Team(refusal) => refusal.to_error(attempt),

            // Requests.
            Self::SubmitIsTooOld { oldest } => error(
                ErrorCode::SubmitIsTooOld,
                &format!("its id is older than {oldest}, and the cluster no longer remembers such requests"),
            )
            .hint("Check whether the job was accepted. If it was not, submit it again."),
            Self::RequestIsFromFuture { now } => {
                error(ErrorCode::RequestIsFromTheFuture, &format!("its id was created after the cluster's time, {now}"))
                    .hint("Set the clock of this machine.")
            }
            Self::KeyConflicts { first } => error(
                ErrorCode::IdempotencyConflict,
                &format!("the id or idempotency key was used for another request, {first}"),
            )
            .hint("Use another key, or submit the very same job."),
            Self::CommandIsTooNew { node } => error(
                ErrorCode::VersionUnsupported,
                &format!("{node} runs an older version, which does not support this"),
            )
            .hint("Upgrade the other nodes first: quorla cluster upgrade check"),
            Self::DiskIsLow => error(ErrorCode::DiskIsLow, "the disk of the leader, or of most voters, is nearly full")
                .retry_after_ms(DISK_RETRY_AFTER_MS)
                .hint("Find the node with `quorla node list`, and free space there. Running jobs continue."),

            // Jobs and queues.
            Self::JobIsUnknown => error(ErrorCode::NotFound, "there is no such job")
                .hint("`quorla job list` shows the jobs that are kept."),
            Self::JobHasEnded(state) => error(ErrorCode::JobHasEnded, &format!("it has {}", past(state)))
                .hint("`quorla job info` shows how; `quorla job retry`, or `quorla array retry`, submits it again."),
            Self::JobIsLive => {
                error(ErrorCode::JobHasNotEnded, "the job has not ended").hint("Cancel it first, or wait for its end.")
            }
            Self::AfterIsUnknown { job } => error(
                ErrorCode::NotFound,
                &format!("`after` names job {job}, which does not exist or is no longer kept"),
            ),
            Self::ErasuresAreExhausted => {
                error(ErrorCode::Overloaded, &format!("{REMOVING_MAX} erasures are under way, which is the limit"))
                    .hint("`quorla forget --status` shows what they wait for.")
            }
            Self::LedgerIsFull => {
                error(ErrorCode::Overloaded, &format!("{LIVE_JOBS_MAX} jobs have not ended, which is the limit"))
                    .hint("Wait until jobs have ended.")
            }
            Self::DemandsAreExhausted => error(
                ErrorCode::Overloaded,
                &format!("live jobs can have at most {DEMANDS_MAX} combinations of queue, resources and constraints"),
            )
            .hint("Use fewer different resource requests and constraints."),
            Self::QueuesAreExhausted => error(
                ErrorCode::Overloaded,
                &format!("{QUEUES_MAX} queues have jobs, are paused or have limits, which is the limit"),
            )
            .hint("Wait until some are empty, or use fewer queues."),
            Self::PausedQueuesAreExhausted => {
                error(ErrorCode::Overloaded, &format!("{QUEUES_PAUSED_MAX} queues are paused, which is the limit"))
                    .hint("Resume one: quorla queue resume NAME")
            }
            Self::LimitedQueuesAreExhausted => {
                error(ErrorCode::Overloaded, &format!("{QUEUES_LIMITED_MAX} queues have limits, which is the limit"))
            }

            // Arrays.
            Self::ArraysAreExhausted => error(
                ErrorCode::Overloaded,
                &format!(
                    "{ARRAYS_MAX} arrays, or {LIVE_TASKS_MAX} tasks in arrays, have not ended, which is the limit"
                ),
            )
            .hint("Wait until arrays have ended, or put many small ones into one."),
            Self::UploadsAreExhausted => error(
                ErrorCode::Overloaded,
                &format!("{UPLOADS_MAX} uploads of items, or {UPLOADS_OF_ONE_MAX} of yours, are open"),
            )
            .hint("Wait until one has become an array. Abandoned uploads are removed."),
            Self::UploadIsAt { items } => error(
                ErrorCode::InvalidRequest,
                &format!("the upload has {items} items, and this request expects another number"),
            )
            .hint("Submit the array again. An upload that is idle for too long is removed."),
            Self::NothingToRetry => error(ErrorCode::InvalidRequest, "every task of the array succeeded")
                .hint("`quorla array submit` runs all of it again."),
            Self::IdIsOfAnotherKind => error(
                ErrorCode::InvalidRequest,
                "an array's id was given where a job's is expected, or the other way round",
            ),
            Self::TaskIsOfAnArray => {
                error(ErrorCode::InvalidRequest, "it is a task, and tasks are paused together, with their array")
                    .hint("`quorla array pause` holds the array; `quorla job cancel` stops the task.")
            }

            // Steps, questions and keys.
            Self::AttemptIsStale => {
                error(ErrorCode::AttemptIsOver, "this attempt of the job has ended or is being stopped")
                    .hint("No action is needed.")
            }
            Self::StepDiffers { step } => error(
                ErrorCode::StepDiffers,
                &format!("the program has requested this step with another input before; see job {step}"),
            )
            .hint("Give steps that do different things different names, and request them in the same order each time."),
            Self::StepsAreExhausted => {
                error(ErrorCode::LimitExceeded, &format!("a job can have at most {STEPS_MAX} steps"))
                    .hint("A function can go on as a new job, which has no steps yet: `job.continue_as(input)`.")
            }
            Self::StepIsTooDeep => {
                error(ErrorCode::LimitExceeded, &format!("steps can be nested at most {STEP_DEPTH_MAX} levels deep"))
            }
            Self::RetryIsLive { job } => {
                error(ErrorCode::JobHasNotEnded, &format!("its retry, job {job}, has not ended"))
                    .hint("Cancel it first, or wait for its end.")
            }
            Self::TaskHasNoSteps => error(ErrorCode::InvalidRequest, "tasks of arrays can't request steps"),
            Self::RequesterCannotHaveSteps => error(
                ErrorCode::InvalidRequest,
                "sessions and jobs with `restart: never` or `always` can't request steps",
            ),
            Self::JobAsksNothing => error(ErrorCode::InvalidRequest, "the job is not waiting for an answer").hint(
                "For what may come before the job is ready for it, publish an event, and let the job receive that.",
            ),
            Self::AnswerIsNotAllowed => error(
                ErrorCode::InvalidRequest,
                &format!(
                    "this answer is not allowed, or is longer than {ANSWER_BYTES_MAX} bytes; \
                     `quorla job info` shows the allowed ones"
                ),
            ),
            Self::AnswerIsTooLate => error(ErrorCode::JobHasEnded, "the time for an answer is over"),
            Self::QuestionIsNotRetried => {
                error(ErrorCode::InvalidRequest, "it is a question: retry the job that asked it")
            }
            Self::KeyIsHeldAbove { job } => {
                error(ErrorCode::InvalidRequest, &format!("job {job}, which waits for this step, has the same key"))
                    .hint("Use another key for the step, or none.")
            }
            Self::StepWaitsForRequester { step } => error(
                ErrorCode::InvalidRequest,
                &format!("the step {step} needs a key that it can't get before this job has ended"),
            )
            .hint("Use another key for the step, or none."),
            Self::StateIsUnknown => error(ErrorCode::NotFound, "the key or this version is unknown")
                .hint("`quorla agent list` shows the keys, and `agent info` their versions."),
            Self::StateIsInUse { job } => {
                error(ErrorCode::JobHasNotEnded, &format!("job {job} has begun with this state, and has not ended"))
                    .hint("Wait for its end, or cancel it.")
            }

            // Nodes and workers.
            Self::NodeIsUnknown => error(ErrorCode::NotFound, "there is no such node"),
            Self::NodeIsUp => error(ErrorCode::NodeIsUp, "the node is up"),
            Self::NodeNameIsTaken => error(ErrorCode::InvalidRequest, "another node has this name").hint(
                "Set another node.name; or, if that node is gone for good, remove it first: quorla node remove NAME",
            ),
            Self::LabelIsRegistered { label } => error(
                ErrorCode::InvalidRequest,
                &format!("the label {label:?} comes from the node's own configuration, and can't be removed here"),
            )
            .hint("Set it to another value, or change node.labels of the node."),
            Self::WorkersAreExhausted => error(
                ErrorCode::Overloaded,
                &format!("{WORKERS_MAX} workers, or {WORKERS_OF_ONE_MAX} of yours, are connected, which is the limit"),
            )
            .hint("Stop some, and give the others more slots: quorla worker list"),
            // An existing code, because clients of every version get it. It makes them try their other addresses.
            Self::ClusterIsTakenOver { node } => error(
                ErrorCode::ShuttingDown,
                &format!("this cluster takes no more work, because {node} has taken over"),
            )
            .hint("Connect to the new cluster: quorla login TOKEN --address HOST:PORT"),
            Self::VotersAreInvalid => {
                error(ErrorCode::InvalidRequest, &format!("the number of voters must be odd, and at most {VOTERS_MAX}"))
            }

            // Certificates and tokens.
            Self::RotationIsUnderWay => error(
                ErrorCode::InvalidRequest,
                "the previous rotation has not finished; there is one rotation at a time",
            )
            .hint("See its progress: quorla cluster ca"),
            Self::RevocationsAreExhausted => {
                error(ErrorCode::Overloaded, &format!("{REVOCATIONS_MAX} keys are revoked, which is the limit"))
            }
            Self::KeyIsRevoked => error(ErrorCode::Denied, "the key is revoked"),
            Self::TokenIsUnknown => {
                error(ErrorCode::Denied, "the token is for something else, has expired or was revoked")
                    .hint("Make another one: quorla cluster join-token")
            }
            Self::TokenIsUsed { node } => error(
                ErrorCode::Denied,
                &format!("the token was used for the node {node}, which has another key; each is for one node"),
            )
            .hint("Make another one: quorla cluster join-token"),
            Self::TokenNameIsTaken => error(ErrorCode::InvalidRequest, "another token has this name")
                .hint("Use another name, or replace that token: --replace"),
            Self::TokensAreExhausted => {
                error(ErrorCode::Overloaded, &format!("there are {TOKENS_MAX} tokens, which is the limit"))
                    .hint("Revoke unused ones: quorla token list")
            }
            Self::CommandIsTooLarge => error(ErrorCode::LimitExceeded, "the command is larger than the ledger accepts"),
            Self::NodesAreExhausted => {
                error(ErrorCode::LimitExceeded, &format!("a cluster can have at most {NODES_MAX} nodes"))
            }

            // Nodes handle these themselves, or check for them first. A client is not meant to see one.
            Self::CommandIsUndecodable => error(ErrorCode::Internal, "the ledger could not decode the command"),
            Self::ClusterIsFounded => error(ErrorCode::Internal, "the cluster was founded already"),
            Self::ClusterIsUnfounded => error(ErrorCode::Internal, "the cluster was not founded yet"),
            Self::EntryAdmittedAnother => {
                error(ErrorCode::Internal, "another data directory was admitted at the same moment")
            }
            Self::StorageIsTaken => {
                error(ErrorCode::Internal, "the data directory was admitted before, for another node or generation")
            }
            Self::StoragesAreExhausted => {
                error(ErrorCode::Internal, "the cluster has admitted too many data directories")
            }
            Self::NodeIsOutdated { needed } => {
                error(ErrorCode::Internal, &format!("the node does not know version {needed} of the commands"))
            }
            Self::NodeHasNotLeft => error(ErrorCode::Internal, "the node has not left"),
            Self::NodeRejects(rejection) => {
                error(ErrorCode::Internal, &format!("the node can't take the job: {rejection:?}"))
            }
            Self::EpochIsStale => error(ErrorCode::Internal, "the epoch of the node or worker is over"),
            Self::DrainIsNotDue => {
                error(ErrorCode::Internal, "the node is not draining, or its deadline has not passed")
            }
            Self::JobIsNotQueued => error(ErrorCode::Internal, "the job is not queued"),
            Self::ArrayIsNotStopping => error(ErrorCode::Internal, "the job has no tasks or steps to stop"),
            Self::StepsHaveEnded => error(ErrorCode::Internal, "the steps have ended already"),
            Self::InputPartIsUnknown => error(ErrorCode::Internal, "a part of its input has expired"),
            Self::ExpiryIsStale => error(ErrorCode::Internal, "the records to remove are gone, or are not the oldest"),
            Self::RootIsUnknown => error(ErrorCode::Internal, "the CA has no such root"),
            Self::RootIsActive => error(ErrorCode::Internal, "the root is the active one"),
            Self::RootIsNeeded { until } => {
                error(ErrorCode::Internal, &format!("the root must stay trusted until {until}"))
            }
        }
    }
}

impl DefinitionRefusal {
    /// The error for a client. `attempt` says what was tried.
    #[must_use]
    pub fn to_error(&self, attempt: &str) -> ErrorBody {
        let error = errors_of(attempt);
        match self {
            Self::IsUnknown => error(ErrorCode::NotFound, "there is no such definition")
                .hint("See all of them: quorla definition list"),
            Self::IsPaused => error(ErrorCode::InvalidRequest, "the definition is paused")
                .hint("Resume it: quorla definition resume NAME"),
            Self::IsInvalid => error(ErrorCode::Internal, "the ledger refused what this node had accepted")
                .hint("This is a bug in Quorla."),
            // Clients repeat a request with this code by themselves.
            Self::HasChanged => {
                error(ErrorCode::Overloaded, "the definition changed at the same time").hint("Try again.")
            }
            Self::VersionIsUnknown => {
                let why = format!("the definition has no such version; the last {DEFINITION_VERSIONS_KEPT} are kept");
                error(ErrorCode::NotFound, &why).hint("See its versions: quorla definition history NAME")
            }
            Self::VersionDiffers { expected, current } => {
                let why = match (expected, current) {
                    (0, _) => "a definition with this name exists already".to_owned(),
                    (_, 0) => "the definition does not exist any more".to_owned(),
                    _ => format!("the definition is at version {current}, not {expected}"),
                };
                error(ErrorCode::DefinitionChanged, &why).hint("See what has changed: quorla definition history NAME")
            }
            Self::AreExhausted => {
                let gib = DEFINITIONS_BYTES_MAX >> 30;
                let why = format!("a cluster can have at most {DEFINITIONS_MAX} definitions, with {gib} GiB in all");
                error(ErrorCode::LimitExceeded, &why).hint("Remove some: quorla definition remove NAME")
            }
            Self::ReadersAreExhausted => {
                let why = format!("at most {EVENT_READERS_MAX} definitions can read one event");
                error(ErrorCode::LimitExceeded, &why).hint("Let one reader publish a second event for further ones.")
            }
            Self::StepIsUnknown { steps } if steps.is_empty() => {
                error(ErrorCode::InvalidRequest, "the job has no steps").hint("Retry it without naming a step.")
            }
            Self::StepIsUnknown { steps } => error(ErrorCode::NotFound, "the run has no step with this name")
                .hint(format!("Its steps are {}.", steps.join(", "))),
            Self::RunWasRetried { by } => error(ErrorCode::InvalidRequest, &format!("it was retried already, as {by}"))
                .hint(format!("If that one fails too, continue from there: quorla job retry {}", by.short())),
            Self::StepHasRun { step } => {
                error(ErrorCode::InvalidRequest, &format!("the step {step} has `restart = never`, and has run already"))
                    .hint(format!("If it is safe to run it again, name it: quorla job retry JOB --from {step}"))
            }
        }
    }
}

impl SecretRefusal {
    fn to_error(self, attempt: &str) -> ErrorBody {
        let error = errors_of(attempt);
        match self {
            Self::IsUnknown => {
                error(ErrorCode::NotFound, "there is no such secret").hint("See all of them: quorla secret list")
            }
            Self::AreExhausted => error(
                ErrorCode::LimitExceeded,
                &format!("a cluster can have at most {SECRETS_MAX} secrets; remove unused ones"),
            ),
            // Clients repeat a request after this code.
            Self::RootIsStale | Self::KeysAreMissing => {
                error(ErrorCode::NoQuorum, "the CA was rotated at the same moment; try again")
            }
        }
    }
}

impl TokenRefusal {
    fn to_error(&self, attempt: &str) -> ErrorBody {
        let error = errors_of(attempt);
        let invalid = |why: &str| error(ErrorCode::InvalidRequest, why);
        let denied = |why: &str| error(ErrorCode::Denied, &format!("the token is limited to {why}"));
        let exceeded = |why: &str| {
            error(ErrorCode::QuotaExceeded, &format!("the submitter's token allows {why}")).hint(
                "Wait until some of its jobs have ended, or ask an administrator for a token with a higher quota.",
            )
        };
        match self {
            Self::FilesNameIsShared { name } => {
                let why = format!("this token is limited to some queues, and jobs of all queues can use {name}");
                errors_of(attempt)(ErrorCode::Denied, &why).hint("Ask for a token with a --name-prefix that covers it.")
            }
            Self::PersonIsInvalid => invalid(&format!(
                "the person is empty, has more than {PERSON_BYTES_MAX} bytes, or has a control character"
            )),
            Self::LimitsAreInvalid => invalid(&format!(
                "a token can have {TOKEN_SCOPES_MAX} queues and as many prefixes, a quota is at least 1, and a rate is \
                 1 or more requests in a second to a day"
            )),
            Self::RoleHasNoLimits => invalid("only a token with the role client can have limits"),
            Self::QueueIsOutside { queue, queues } => {
                denied(&format!("the queues {}, and this needs the queue {queue}", queues.join(", ")))
                    .hint("Choose one of these queues with --queue, or use another token.")
            }
            Self::NameIsOutside { name, prefixes } => {
                denied(&format!("names that begin with {}, and this needs the name {name}", prefixes.join(" or ")))
                    .hint("Choose such a name with --name, or use another token.")
            }
            Self::RequesterIsOfAnother => denied("steps of its own jobs, and this job has another submitter")
                .hint("Request the step from within the job, with the token that it has."),
            Self::QueueIsShared => {
                denied("some names, and this affects all jobs of the queue").hint("Use a token without name prefixes.")
            }
            Self::JobsExceedQuota { live, added, max } => {
                exceeded(&format!("{max} live jobs (live_jobs_max); it has {live}, and this adds {added}"))
            }
            Self::BytesExceedQuota { live, added, max } => {
                exceeded(&format!("{max} bytes of live jobs (live_bytes_max); it has {live}, and this adds {added}"))
            }
        }
    }
}

impl FilesRefusal {
    fn to_error(&self, attempt: &str) -> ErrorBody {
        let error = errors_of(attempt);
        match self {
            Self::IsUnknown(FilesRef::Name { name, version: None })
                if let Some(image) = quorla_api::ImageName::of_files_name(name) =>
            {
                error(ErrorCode::NotFound, &format!("the cluster has no image {image}"))
                    .hint(format!("Add it with `quorla image pull {image}`. `quorla image list` shows the others."))
            }
            Self::IsUnknown(set) => {
                error(ErrorCode::NotFound, &format!("the cluster has no file set {set}")).hint(match set {
                    FilesRef::Name { .. } => "`quorla file list` shows the names.",
                    FilesRef::SavedBy(_) => "There is no such job. `quorla job list` shows the jobs that are kept.",
                    _ => "A set expires when no job, definition or name needs it. Upload it again.",
                })
            }
            // Clients repeat a request after this code.
            Self::UploadIsStale => error(ErrorCode::Overloaded, "the upload took so long that it has expired"),
            Self::ClusterIsFull { used, added, max } => {
                let used = size(used.0);
                let added = size(added.0);
                let max = size(max.0);
                let why = format!("the files take {added}, and the cluster has used {used} of {max}");
                error(ErrorCode::LimitExceeded, &why).hint(
                    "Remove named sets with `quorla file remove`, or ask an administrator to raise retention.files_bytes.",
                )
            }
            Self::ExceedsQuota { used, added, max } => {
                let used = size(used.0);
                let added = size(added.0);
                let max = size(max.0);
                let why = format!("the files take {added}, and this token has used {used} of {max}");
                error(ErrorCode::QuotaExceeded, &why)
                    .hint("Files count until their jobs expire. Ask for a token with a higher --files-bytes-max.")
            }
            Self::SetsAreExhausted => {
                error(ErrorCode::LimitExceeded, &format!("a cluster can have at most {FILE_SETS_MAX} file sets"))
                    .hint("Ended jobs make room, but not those whose files are new. An administrator can shorten retention.unused_files.")
            }
            Self::NamesAreExhausted => {
                error(ErrorCode::LimitExceeded, &format!("a cluster can have at most {FILES_NAMES_MAX} named sets"))
                    .hint("Remove unused ones with `quorla file remove`.")
            }
            Self::NoEarlierVersion => error(ErrorCode::InvalidRequest, "the name has no earlier version"),
            Self::WorkspaceIsInUse { job } => error(ErrorCode::JobHasNotEnded, &format!("it is the workspace of job {job}"))
                .hint(format!("Wait for that job, or end it: quorla job cancel {job}")),
            Self::WorkspaceHasOtherFiles => {
                error(ErrorCode::InvalidRequest, quorla_api::OTHER_FILES).hint(quorla_api::OTHER_FILES_HINT)
            }
        }
    }
}

impl FunctionRefusal {
    fn to_error(&self, attempt: &str) -> ErrorBody {
        let error = errors_of(attempt);
        match self {
            Self::IsUnknown => error(ErrorCode::NotFound, "the cluster has no such description")
                .hint("`quorla function list` shows the functions and their versions."),
            Self::AreExhausted => {
                let mib = FUNCTIONS_KEPT_BYTES_MAX >> 20;
                let why = format!("a cluster keeps at most {FUNCTIONS_KEPT_MAX} functions, with {mib} MiB in all");
                error(ErrorCode::LimitExceeded, &why).hint("Remove unused ones with `quorla function remove NAME`.")
            }
            Self::SchemaDiffers { name, version, of_input } => {
                let part = if *of_input { "input" } else { "result" };
                let why = format!("{name}@{version} is registered with another schema of its {part}");
                error(ErrorCode::SchemaDiffers, &why).hint(format!(
                    "Give the changed function a new version. If nothing uses the old one: quorla function remove \
                     {name}@{version}"
                ))
            }
        }
    }
}

/// None of these errors says anything about another team.
impl TeamRefusal {
    fn to_error(&self, attempt: &str) -> ErrorBody {
        let error = errors_of(attempt);
        let invalid = |why: &str| error(ErrorCode::InvalidRequest, why);
        match self {
            Self::IsUnknown => {
                error(ErrorCode::NotFound, "there is no such team").hint("`quorla team list` shows the teams.")
            }
            Self::NameIsTaken => invalid("a team has this name already").hint("Change it with: quorla team set NAME"),
            Self::AreExhausted => error(
                ErrorCode::LimitExceeded,
                &format!("a cluster can have {TEAMS_MAX} teams at a time, and {TEAM_ID_MAX} in its whole life"),
            ),
            Self::IsDefault => invalid("the team default always exists"),
            Self::IsInUse { jobs, definitions } => {
                let plural = if *definitions == 1 { "" } else { "s" };
                let why =
                    format!("it still has {} and {definitions} definition{plural}", TeamQuota::LiveJobs.amount(*jobs));
                error(ErrorCode::JobHasNotEnded, &why)
                    .hint("With --team NAME, remove its definitions, and then cancel its jobs or wait for their end.")
            }
            Self::RoleHasNoTeam(role) => {
                invalid(&format!("a token with the role {role} acts for the whole cluster, and can't belong to a team"))
            }
            Self::QuotaIsUsed { quota, used, added, max } => {
                let [used, added, max] = [used, added, max].map(|amount| quota.amount(*amount));
                let hint = match quota {
                    TeamQuota::Files => {
                        "Files count while a name or a job keeps them, and for a while after their upload. Ask an administrator for a higher quota."
                    }
                    _ => "Wait until some of its jobs have ended, or ask an administrator for a higher quota.",
                };
                let why = format!("the team's quota allows {max}; it has {used}, and this adds {added}");
                error(ErrorCode::QuotaExceeded, &why).hint(hint)
            }
            Self::JobExceedsQuota { quota, needs, max } => {
                let why =
                    format!("it needs {}, and the team's quota allows {}", quota.amount(*needs), quota.amount(*max));
                error(ErrorCode::QuotaExceeded, &why).hint("Ask for less, or ask an administrator for a higher quota.")
            }
            Self::RestIsForOthers { what } => error(
                ErrorCode::QuotaExceeded,
                &format!(
                    "the team has most of the {what} that the cluster can have, and the rest is kept for other teams"
                ),
            )
            .hint("Remove some, or wait until some have ended."),
            Self::RetentionShareIsUsed(share) => error(
                ErrorCode::QuotaExceeded,
                &format!("it would have a retention, and the team's retentions keep {share}"),
            )
            .hint(format!("To make room, {}.", share.remedy())),
            Self::UserIsFixed => {
                invalid("jobs of a team run as the team's user, and can't name another one").hint("Leave out --run-as.")
            }
            Self::HostIsNotAllowed(host) => invalid(&format!("the sandboxes of its team may not reach {host}"))
                .hint("`quorla team info` shows their hosts; `quorla team set NAME --network` changes them."),
        }
    }
}

impl CostRefusal {
    fn to_error(&self, attempt: &str) -> ErrorBody {
        let error = errors_of(attempt);
        match self {
            Self::IsReserved => error(ErrorCode::Overloaded, "the rest of a budget is reserved for other requests")
                .hint("Try again when they have ended."),
            Self::LabelsAreTooMany => {
                let why = format!("the job and those above it have more than {CHARGED_LABELS_MAX} different labels");
                error(ErrorCode::LimitExceeded, &why).hint("Give its steps fewer labels.")
            }
            Self::BudgetIsUnknown => {
                error(ErrorCode::NotFound, "there is no such budget").hint("`quorla budget list` shows the budgets.")
            }
            Self::BudgetIsFixed => error(ErrorCode::Denied, "an administrator of the cluster has set this budget")
                .hint("Ask them to change it. The team can add budgets for other scopes and periods."),
            Self::BudgetsAreExhausted => {
                error(ErrorCode::LimitExceeded, &format!("a team has at most {BUDGETS_MAX} budgets"))
                    .hint("Remove unused ones with `quorla budget remove`.")
            }
        }
    }
}

impl ServiceRefusal {
    /// The error for a client. `attempt` says what was tried.
    #[must_use]
    pub fn to_error(&self, attempt: &str) -> ErrorBody {
        let error = errors_of(attempt);
        match self {
            Self::IsUnknown => {
                error(ErrorCode::NotFound, "there is no such service").hint("See all of them: quorla service list")
            }
            Self::HasChanged => error(ErrorCode::Overloaded, "the service changed at the same time").hint("Try again."),
            Self::AreExhausted => {
                error(ErrorCode::LimitExceeded, &format!("a cluster can have at most {SERVICES_MAX} services"))
                    .hint("Remove some: quorla definition remove NAME")
            }
            Self::RouteIsTaken { by } => {
                let other =
                    by.as_ref().map_or_else(|| "another service".to_owned(), |name| format!("the service {name}"));
                error(ErrorCode::InvalidRequest, &format!("its route conflicts with that of {other}")).hint(
                    "Choose another host or path. Between teams, a route without a host takes its path on all hosts.",
                )
            }
            Self::CountIsTooHigh => {
                error(ErrorCode::LimitExceeded, &format!("a service can have at most {INSTANCES_MAX} instances"))
                    .hint("Give each instance more work.")
            }
            Self::IsOnEveryNode => error(ErrorCode::InvalidRequest, "the service has one instance on every node")
                .hint("Change its constraints, or stop it: quorla definition pause NAME"),
            Self::NoGoodVersion => {
                error(ErrorCode::NotFound, "the service has no earlier good version, or is being rolled back")
                    .hint("Name a version: quorla definition rollback NAME VERSION")
            }
            Self::HasNoRuns => {
                error(ErrorCode::InvalidRequest, "the definition is a service, which has instances and no runs")
                    .hint("See them: quorla service info NAME")
            }
            Self::JobIsManaged => error(ErrorCode::InvalidRequest, "the job is an instance or an update of a service")
                .hint("Use quorla apply, quorla service restart, or quorla definition pause."),
            Self::VersionsAreExhausted => {
                let most = quorla_api::limits::SERVICE_VERSIONS_KEPT_MAX;
                error(ErrorCode::LimitExceeded, &format!("jobs depend on {most} old versions, and no more can be kept"))
                    .hint("See them with quorla service info NAME, and move some: quorla service move NAME VERSION")
            }
            Self::VersionIsNotOld { newest } => error(
                ErrorCode::InvalidRequest,
                &format!("that is no old version of the service; the newest is {newest}"),
            )
            .hint("Name the version that the jobs are on now. See them: quorla service info NAME"),
            Self::IsUpdating => error(ErrorCode::InvalidRequest, "an update is running, and may still be rolled back")
                .hint("Move them when it has ended: quorla job wait NAME"),
            Self::WatchersAreExhausted(watched) => {
                let most = quorla_api::limits::WATCHERS_MAX;
                error(ErrorCode::LimitExceeded, &format!("{most} services are already updated when {watched} changes"))
                    .hint("Leave `update.on_change` out, or give some of them a copy under another name.")
            }
        }
    }
}

/// When a node asks again for the name of one whose lease is running out.
const NAME_RETRY_MS: u64 = 1_000;

impl PoolRefusal {
    fn to_error(&self, attempt: &str) -> ErrorBody {
        let error = errors_of(attempt);
        let invalid = |why: &str| error(ErrorCode::InvalidRequest, why);
        match self {
            Self::IsInvalid(why) => invalid(why),
            Self::PoolsAreExhausted => error(ErrorCode::LimitExceeded, &format!("there are {POOLS_MAX} pools already"))
                .hint("Revoke the tokens of a pool that is not needed: quorla token list"),
            Self::TokenIsOver => error(ErrorCode::Denied, "the token of this node's pool has expired or was revoked")
                .hint("Start the node with a new one: quorla cluster join-token --pool NAME"),
            Self::LabelIsFixed { label } => {
                invalid(&format!("the token fixes the labels of this node, and does not let it set {label:?}"))
                    .hint("Remove it from node.labels, or create the token with --allow-label.")
            }
            Self::NameIsInUse => error(ErrorCode::Overloaded, "another node of this pool has this name, and is up")
                .hint("Give each machine its own name: QUORLA__NODE__NAME.")
                .retry_after_ms(NAME_RETRY_MS),
            Self::NodeIsPermanent => invalid("this node is in the cluster already, outside of any pool")
                .hint("Use a token without --pool. Or remove the node, and start it without its keys and data."),
            Self::NodeHasNoStorage => invalid("a node of a pool never stores the ledger")
                .hint("Use a node that has joined with a token without --pool."),
        }
    }
}

/// Makes errors whose message says what was attempted, and then why it was refused.
fn errors_of(attempt: &str) -> impl Fn(ErrorCode, &str) -> ErrorBody {
    move |code, why| ErrorBody::new(code, format!("{attempt}: {why}"))
}

const fn past(state: &JobState) -> &'static str {
    match state {
        JobState::Succeeded { .. } => "succeeded",
        JobState::Failed { .. } => "failed",
        JobState::Cancelled { .. } => "been cancelled",
        JobState::DeadlineExceeded { .. } => "exceeded its deadline",
        _ => "not ended",
    }
}
