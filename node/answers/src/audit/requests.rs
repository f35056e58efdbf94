//! Writes the audit lines of requests (R125): says what a request is about, and whether it reads users' data.

use quorla_api::{
    ArchiveRequest, DefinitionRequest, ErasureRequest, ErasureTarget, ErrorBody, ErrorCode, FilesRequest, FunctionKey,
    JobId, JobUrlRequest, KeyRequest, ModelRequest, Reply, Request, SecretRequest, ServiceRequest, StepRequest,
    TerminalRequest, WorkOrder,
};
use quorla_node_base::audit::{AuditLevel, Line, OK};
use quorla_node_http::front::Caller;

use crate::handle::LedgerHandle;

/// The outcome of a request whose client left before the answer. A change may have been made.
const ABANDONED: &str = "abandoned";

/// A request in progress. It gets its line when it is finished or dropped.
pub(crate) struct AuditedRequest<'r> {
    ledger: &'r LedgerHandle,
    caller: &'r Caller,
    action: &'static str,
    /// One line is written for each.
    subjects: Vec<Subject>,
    /// The level of its line if it is done.
    level: AuditLevel,
    /// Whether `not_found` is an ordinary answer: `job logs NAME` first asks whether the name is that of a service.
    may_find_nothing: bool,
    is_finished: bool,
}

/// Ids become text only if a line is written.
enum Subject {
    None,
    Job(JobId),
    Name(String),
}

impl<'r> AuditedRequest<'r> {
    /// `None` if requests are not audited.
    pub(crate) fn begin(ledger: &'r LedgerHandle, caller: &'r Caller, request: &Request) -> Option<Self> {
        AuditLevel::Refusals.is_on().then(|| Self {
            ledger,
            caller,
            action: request.operation().name,
            subjects: match request {
                Request::SubmitMany(submits) => submits.iter().map(|submit| Subject::Job(submit.job_id)).collect(),
                Request::Erasure(ErasureRequest::Erase(erase)) => match &erase.target {
                    ErasureTarget::Jobs(jobs) if !jobs.is_empty() => jobs.iter().copied().map(Subject::Job).collect(),
                    // The label or key is what the client wants gone.
                    _ => vec![Subject::None],
                },
                _ => vec![subject(request)],
            },
            level: if reads_data(request) { AuditLevel::Reads } else { AuditLevel::All },
            may_find_nothing: matches!(request, Request::Service(ServiceRequest::Info { .. })),
            is_finished: false,
        })
    }

    /// Writes its lines, before the client gets the answer.
    pub(crate) fn finish(mut self, outcome: Result<&Reply, &ErrorBody>) {
        self.is_finished = true;
        let done = |job: JobId, level| self.write(&Subject::Job(job), level, OK, None);
        match outcome {
            Err(error) if self.subjects.len() == 1 => self.write_error(&self.subjects[0], error),
            Err(error) => self.write_error(&Subject::None, error),
            Ok(Reply::SubmittedMany(outcomes)) => {
                for (subject, outcome) in self.subjects.iter().zip(outcomes) {
                    match outcome {
                        Ok(submitted) => done(submitted.job_id, self.level),
                        Err(error) => self.write_error(subject, error),
                    }
                }
            }
            Ok(Reply::ChangedJobs(changed)) => {
                self.write(&Subject::None, self.level, OK, None);
                for job in &changed.refused {
                    self.write_error(&Subject::Job(job.job_id), &ErrorBody::new(job.code, job.message.clone()));
                }
            }
            // A worker reads the input of each call, and a search the lines of each job that matches.
            Ok(Reply::Work(page)) if !page.orders.is_empty() => {
                for order in &page.orders {
                    if let WorkOrder::Run(call) = order {
                        done(call.job, AuditLevel::Reads);
                    }
                }
            }
            Ok(Reply::Search(page)) if !page.matches.is_empty() => {
                page.jobs().for_each(|lines| done(lines[0].job, self.level));
            }
            Ok(_) => self.subjects.iter().for_each(|subject| self.write(subject, self.level, OK, None)),
        }
    }

    fn write_error(&self, subject: &Subject, error: &ErrorBody) {
        use ErrorCode::{Internal, NoQuorum, NodeIsAway, NotLeader, OutcomeUnknown, ShuttingDown};
        let is_failure =
            matches!(error.code, NotLeader | NoQuorum | ShuttingDown | OutcomeUnknown | NodeIsAway | Internal);
        let is_answer = self.may_find_nothing && error.code == ErrorCode::NotFound;
        // Other messages may quote what the client has sent.
        let reason = (error.code == ErrorCode::Denied).then_some(error.message.as_str());
        self.write(
            subject,
            if is_failure || is_answer { AuditLevel::All } else { AuditLevel::Refusals },
            error.code.as_str(),
            reason,
        );
    }

    fn write(&self, subject: &Subject, level: AuditLevel, outcome: &str, reason: Option<&str>) {
        if !level.is_on() {
            return;
        }
        let subject = match subject {
            Subject::None => None,
            Subject::Job(job) => Some(job.to_string()),
            Subject::Name(name) => Some(name.clone()),
        };
        let name_of = |team| self.ledger.inspect(|ledger| ledger.trust().teams().name(team).map(str::to_owned));
        let team = self.caller.peer.team.and_then(name_of);
        let mut who = self.caller.who();
        who.team = team.as_deref().or(who.team);
        let line = Line {
            action: self.action,
            subject: subject.as_deref(),
            outcome,
            reason,
            who: Some(who),
            via: &self.caller.via,
        };
        line.write(level);
    }
}

impl Drop for AuditedRequest<'_> {
    fn drop(&mut self) {
        if !self.is_finished {
            self.subjects.iter().for_each(|subject| self.write(subject, AuditLevel::All, ABANDONED, None));
        }
    }
}

/// Whether the answer can contain what users gave or jobs produced. A new request that changes nothing counts, until it is
/// listed here.
fn reads_data(request: &Request) -> bool {
    match request {
        Request::Run(_) | Request::Step(StepRequest::Run(_) | StepRequest::Local(_)) => true,
        Request::Hello(_)
        | Request::Trust(_)
        | Request::RenewCertificate(_)
        | Request::Authority
        | Request::Tokens
        | Request::Status
        | Request::Members
        | Request::ContentHash(_)
        | Request::Nodes(_)
        | Request::NodeInfo(_)
        | Request::WaitForNode(_)
        | Request::Queues(_)
        | Request::Queue(_)
        | Request::List(_)
        | Request::ResolvePrefix(_)
        | Request::Overview(_)
        | Request::Workers(_)
        | Request::Worker(_)
        | Request::TakeWork(_)
        | Request::ReportOutput(_)
        | Request::Function(_)
        | Request::Team(_)
        | Request::Cost(_)
        | Request::Erasure(_)
        | Request::Secret(_)
        | Request::Service(
            ServiceRequest::List { .. } | ServiceRequest::Info { .. } | ServiceRequest::Endpoints { .. },
        )
        | Request::Model(ModelRequest::List { .. } | ModelRequest::Read(_) | ModelRequest::Leave { .. })
        | Request::Terminal(TerminalRequest::List(_) | TerminalRequest::Type(_))
        | Request::Files(FilesRequest::Missing(_) | FilesRequest::Put(_) | FilesRequest::Status)
        | Request::Definition(DefinitionRequest::List { .. } | DefinitionRequest::Apply(_)) => false,
        _ => !request.is_mutating(),
    }
}

fn subject(request: &Request) -> Subject {
    job_of(request).map(Subject::Job).or_else(|| name_in(request).map(Subject::Name)).unwrap_or(Subject::None)
}

fn job_of(request: &Request) -> Option<JobId> {
    Some(match request {
        Request::Submit(submit) | Request::Run(submit) => submit.job_id,
        Request::SubmitArray(submit) => submit.array_id,
        Request::Wait(wait) => wait.job,
        Request::Info(query)
        | Request::History(query)
        | Request::Explain(query)
        | Request::ArrayStatus(query)
        | Request::Archive(ArchiveRequest::Info(query)) => query.job,
        Request::Logs(query) | Request::Archive(ArchiveRequest::Logs(query)) => query.job,
        Request::Follow(query) | Request::Archive(ArchiveRequest::Follow(query)) => query.job,
        Request::Value(query) | Request::Archive(ArchiveRequest::Value(query)) => query.job,
        Request::Step(StepRequest::List(query)) | Request::Archive(ArchiveRequest::Steps(query)) => query.job,
        Request::Cancel(cancel) => cancel.job,
        Request::Exec(asked) => asked.job(),
        Request::Retry(retry) => retry.of,
        Request::Definition(DefinitionRequest::Retry(retry)) => retry.of,
        Request::PauseJob(pause) => pause.job,
        Request::Step(StepRequest::Run(step)) => step.requester,
        Request::Step(StepRequest::Local(step)) => step.requester,
        Request::Step(StepRequest::Replay(asked) | StepRequest::ReplayInputs(asked)) => asked.requester,
        Request::Step(StepRequest::Await(awaited)) => awaited.requester,
        Request::Step(StepRequest::Answer(answer)) => answer.job,
        Request::Terminal(TerminalRequest::Watch(query)) => query.job,
        Request::Terminal(TerminalRequest::Type(keys)) => keys.job,
        Request::Model(ModelRequest::Show(job)) | Request::JobUrl(JobUrlRequest::Questions(job)) => *job,
        Request::JobUrl(JobUrlRequest::Sign(sign)) => sign.job,
        Request::Trial(quorla_api::TrialRequest::Report(query)) => query.pair.unwrap_or(query.job),
        _ => return None,
    })
}

fn name_in(request: &Request) -> Option<String> {
    let agent = |of: &FunctionKey| format!("{}/{}", of.function, of.key);
    let below = |set: &dyn ToString, path: &[u8]| format!("{}/{}", set.to_string(), String::from_utf8_lossy(path));
    Some(match request {
        Request::Files(FilesRequest::Info(set)) => set.to_string(),
        Request::Files(FilesRequest::ReadList { digest, .. } | FilesRequest::ReadPieces { digest, .. }) => {
            digest.to_string()
        }
        Request::Files(FilesRequest::Entries(query)) => query.set.to_string(),
        Request::Files(FilesRequest::ReadFile(range)) => below(&range.digest, range.path.as_bytes()),
        Request::Files(FilesRequest::Sign(sign)) => below(&sign.set, sign.path.as_bytes()),
        Request::Files(FilesRequest::ChangeName(change)) => change.name.clone(),
        Request::Key(KeyRequest::Info { of, .. } | KeyRequest::State { of, .. }) => agent(of),
        Request::Key(KeyRequest::Change(change)) => agent(&change.of),
        Request::Definition(DefinitionRequest::Apply(apply)) => apply.definition.name.clone(),
        Request::Definition(DefinitionRequest::Change(change)) => change.name.clone(),
        Request::Definition(DefinitionRequest::Run(run)) => run.name.clone(),
        Request::Definition(DefinitionRequest::Publish(publish)) => publish.event.clone(),
        Request::Definition(DefinitionRequest::KeptEvents(query)) => query.range.event.clone()?,
        Request::Definition(DefinitionRequest::Info { name, .. } | DefinitionRequest::History { name, .. })
        | Request::Service(ServiceRequest::Info { name, .. } | ServiceRequest::Requests { name, .. })
        | Request::Files(FilesRequest::Name(name)) => name.clone(),
        Request::PauseQueue(pause) => pause.queue.clone(),
        // An invalid name may be a value that was pasted by mistake.
        Request::Secret(SecretRequest::Set(set)) => {
            quorla_api::check_secret_name(&set.name).ok().map(|()| set.name.clone())?
        }
        Request::RevokeToken(revoke) => revoke.name.clone(),
        _ => return None,
    })
}
