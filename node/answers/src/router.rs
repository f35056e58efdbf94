//! Checks each request, and hands it to the concept that answers it, whatever encoding it came in.

use std::{pin::pin, sync::Arc};

use futures::future::{BoxFuture, FutureExt as _, ready};
use quorla_actors::leader_tasks::LeaderTask;
use quorla_api::{Answered, ErrorBody, Operation, Request, Response, WorkerRequest};
use quorla_consensus::ProposeError;
use quorla_node_base::{config::Config, identity::PeerCertificate, metrics};
use quorla_node_http::front::Caller;
use quorla_node_network::{
    endpoint::{ClientCredential, ClientPeer, JobPeer},
    hook::{HookOutcome, HookRequest},
    remote::RelayedCredential,
    trust::{Trust, passed_on},
};
use tokio::{sync::watch, time::Instant};

use crate::{
    archive::{ArchiveAnswers, Archiver},
    array::ArrayAnswers,
    audit::{AuditAnswers, requests::AuditedRequest},
    cluster::{ClusterAnswers, copy::CopyAnswers},
    cost::CostAnswers,
    definition::{DefinitionAnswers, declared::DeclaredSchedules},
    encryption::KeyChange,
    erasure::ErasureAnswers,
    event::EventAnswers,
    exec::ExecAnswers,
    files::FileAnswers,
    function::FunctionAnswers,
    handle::LedgerHandle,
    hook::HookAnswers,
    job::{JobAnswers, bulk::BulkAnswers, url::JobUrlAnswers},
    key::KeyAnswers,
    model::ModelAnswers,
    node::NodeAnswers,
    notify::Notifier,
    output::OutputAnswers,
    overview::OverviewAnswers,
    own_queue::fill_in_queue,
    parts::{Parts, RouterParts},
    people::name_people,
    permission,
    queue::QueueAnswers,
    result::{ApiResult, IndexedResult},
    sandboxed::confine,
    scope::Scope,
    search::SearchAnswers,
    secret::{self, SecretAnswers},
    service::ServiceAnswers,
    step::StepAnswers,
    submit::JobChanges,
    team::{TeamAnswers, choice::scope_of},
    terminal::TerminalAnswers,
    trace::SpanSender,
    trial::TrialAnswers,
    trust::{CertificateAnswers, token::TokenAnswers},
    value::{self, ValueAnswers},
    view::JobViews,
    wait::JobWaits,
    worker::WorkerAnswers,
};

/// Answers the requests of clients on a node that has the ledger.
pub struct RequestRouter {
    ledger: LedgerHandle,
    trust: Trust,
    archiver: Arc<Archiver>,
    notifier: Arc<Notifier>,
    key_change: Option<Arc<KeyChange>>,
    archive: ArchiveAnswers,
    arrays: ArrayAnswers,
    audit: AuditAnswers,
    bulk: BulkAnswers,
    certificates: CertificateAnswers,
    cluster: ClusterAnswers,
    copies: CopyAnswers,
    costs: CostAnswers,
    definitions: DefinitionAnswers,
    erasures: ErasureAnswers,
    events: EventAnswers,
    execs: ExecAnswers,
    files: FileAnswers,
    functions: FunctionAnswers,
    hooks: HookAnswers,
    job_changes: Arc<JobChanges>,
    job_urls: JobUrlAnswers,
    jobs: JobAnswers,
    keys: KeyAnswers,
    models: ModelAnswers,
    nodes: Arc<NodeAnswers>,
    output: Arc<OutputAnswers>,
    overview: OverviewAnswers,
    queues: QueueAnswers,
    search: SearchAnswers,
    secrets: SecretAnswers,
    services: Arc<ServiceAnswers>,
    spans: Option<SpanSender>,
    steps: StepAnswers,
    teams: TeamAnswers,
    terminals: TerminalAnswers,
    tokens: TokenAnswers,
    trials: TrialAnswers,
    values: ValueAnswers,
    waits: Arc<JobWaits>,
    workers: WorkerAnswers,
}

impl RequestRouter {
    /// Builds the answers of all concepts. [`Self::follow`] must run beside them.
    pub fn new(parts: RouterParts, config: &Config) -> Arc<Self> {
        let parts = Parts::new(parts, config);
        let views = Arc::new(JobViews::new(&parts));
        let waits = Arc::new(JobWaits::new(&parts, &views));
        let job_changes = Arc::new(JobChanges::new(&parts, &waits));
        let nodes = Arc::new(NodeAnswers::new(&parts));
        let output = Arc::new(OutputAnswers::new(&parts, &views));
        let services = Arc::new(ServiceAnswers::new(&parts, &views));
        Arc::new(Self {
            key_change: KeyChange::new(&parts).map(Arc::new),
            archive: ArchiveAnswers::new(&parts),
            archiver: Arc::new(Archiver::new(&parts, &views, &output)),
            arrays: ArrayAnswers::new(&parts),
            audit: AuditAnswers::new(&parts),
            bulk: BulkAnswers::new(&parts),
            certificates: CertificateAnswers::new(&parts),
            cluster: ClusterAnswers::new(&parts, &nodes),
            copies: CopyAnswers::new(&parts),
            costs: CostAnswers::new(&parts),
            definitions: DefinitionAnswers::new(&parts),
            erasures: ErasureAnswers::new(&parts, config),
            events: EventAnswers::new(&parts),
            execs: ExecAnswers::new(&parts, &views),
            files: FileAnswers::new(&parts),
            functions: FunctionAnswers::new(&parts),
            hooks: HookAnswers::new(&parts),
            job_urls: JobUrlAnswers::new(&parts, &views),
            jobs: JobAnswers::new(&parts, &views),
            keys: KeyAnswers::new(&parts),
            models: ModelAnswers::new(&parts, &job_changes, &views, &waits),
            notifier: Arc::new(Notifier::new(&parts)),
            overview: OverviewAnswers::new(&parts, &views, &services),
            queues: QueueAnswers::new(&parts),
            search: SearchAnswers::new(&parts),
            secrets: SecretAnswers::new(&parts),
            spans: SpanSender::new(&parts, &views),
            steps: StepAnswers::new(&parts, &views, &waits),
            teams: TeamAnswers::new(&parts),
            terminals: TerminalAnswers::new(&parts, &views),
            tokens: TokenAnswers::new(&parts),
            trials: TrialAnswers::new(&parts, &waits),
            values: ValueAnswers::new(&parts),
            workers: WorkerAnswers::new(&parts),
            waits,
            job_changes,
            nodes,
            output,
            services,
            ledger: parts.ledger,
            trust: parts.trust,
        })
    }

    /// Runs the background work of every node, such as waking clients that wait for jobs, until the consensus stops.
    pub async fn follow(self: Arc<Self>) {
        let watch_other_leaders = async {
            match &self.spans {
                Some(spans) => spans.watch_other_leaders().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            () = self.waits.wake_at_ends() => {}
            () = self.nodes.note_sightings() => {}
            () = self.overview.sample_activity() => {}
            () = self.copies.drop_unread() => {}
            () = self.workers.publish_progress() => {}
            () = watch_other_leaders => {}
        }
    }

    /// The background work that only the leader does.
    pub fn leader_tasks(&self) -> Vec<Arc<dyn LeaderTask>> {
        let mut tasks: Vec<Arc<dyn LeaderTask>> = vec![
            self.notifier.clone(),
            self.archiver.clone(),
            Arc::new(self.archive.clone()),
            Arc::new(self.costs.clone()),
            Arc::new(self.definitions.clone()),
            Arc::new(DeclaredSchedules(self.definitions.clone())),
            Arc::new(self.erasures.clone()),
            Arc::new(self.queues.clone()),
            self.services.clone(),
            Arc::new(self.teams.clone()),
        ];
        if let Some(key_change) = &self.key_change {
            tasks.push(key_change.clone());
        }
        if let Some(spans) = &self.spans {
            tasks.push(Arc::new(spans.clone()));
        }
        tasks
    }

    /// Records in the ledger how many webhooks this node has refused.
    pub async fn count_refused_hooks(self: Arc<Self>) {
        self.hooks.clone().count_refused_hooks().await;
    }

    /// Verifies a webhook, and starts its run.
    ///
    /// # Errors
    /// If the cluster refuses the run, or does not answer.
    pub async fn deliver(self: Arc<Self>, request: HookRequest) -> Result<HookOutcome, ErrorBody> {
        self.hooks.deliver(request).await
    }

    /// Refuses all requests from now on.
    pub fn close(&self) {
        self.ledger.close();
        // Clients that follow output are sent to another node.
        self.waits.wake_all();
    }

    /// Becomes true when it refuses all requests.
    pub fn closing(&self) -> watch::Receiver<bool> {
        self.ledger.closing()
    }

    /// Authenticates a client that another node relays. `None` if it is not authorized. The relaying node is not
    /// trusted: the client's credentials are checked again.
    pub async fn vouched(&self, by: &PeerCertificate, vouched: RelayedCredential) -> Option<ClientPeer> {
        match vouched {
            RelayedCredential::Token(secret) | RelayedCredential::Counted(secret) => self.trust.holder_of(secret).await,
            RelayedCredential::Job(requester) => {
                self.trust.job_client(JobPeer::new(requester, Vec::new()), Some(by.key)).await
            }
            RelayedCredential::JobWithSecrets(requester, values) => {
                self.trust.job_client(JobPeer::new(requester, values), Some(by.key)).await
            }
            RelayedCredential::JobUrl(signed) => Some(signed.holder()),
            // R89: a certificate is public, so it does not prove that the relayed client has the key. A node of a pool
            // could present an administrator's certificate and fetch a backup.
            RelayedCredential::Certificate(_) if by.pool_token.is_some() => None,
            RelayedCredential::Certificate(shown) => {
                let now = self.ledger.time();
                passed_on(shown, by.cluster, &self.trust.ledger(), now).map(ClientPeer::certified)
            }
        }
    }

    /// Knows the tokens, and counts their requests.
    pub(crate) const fn trust(&self) -> &Trust {
        &self.trust
    }

    /// Writes the audit line of a request that was refused before it got here.
    pub(crate) fn audit_refusal(&self, caller: &Caller, request: &Request, error: &ErrorBody) {
        if let Some(audited) = AuditedRequest::begin(&self.ledger, caller, request) {
            audited.finish(Err(error));
        }
    }

    /// Resolves when the client loses its access.
    pub async fn shuts_out(&self, peer: &ClientPeer) {
        self.trust.shuts_out(peer).await;
    }

    /// Answers one request in the caller's encoding. Encoding counts toward the request's duration. The request is
    /// boxed, because each future that passes it on would hold and copy all of it.
    pub async fn answer<T>(&self, caller: &Caller, request: Box<Request>, encode: impl FnOnce(Response) -> T) -> T {
        let name = request.operation().name;
        let since = Instant::now();
        let answer = encode(self.respond(caller, request).await);
        metrics::record_request_time(name, since.elapsed());
        answer
    }

    async fn respond(&self, caller: &Caller, request: Box<Request>) -> Response {
        let attempt = request.describe();
        let audited = AuditedRequest::begin(&self.ledger, caller, &request);
        let outcome = match self.ledger.is_closing() {
            true => Err(self.ledger.shutting_down(attempt)),
            false => self.do_in_touch(caller, request).await,
        };
        if let Some(audited) = audited {
            audited.finish(outcome.as_ref().map(|(_, reply)| reply));
        }
        metrics::count_request(outcome.is_err());
        match outcome {
            Ok((applied_index, mut reply)) => {
                name_people(&self.ledger, &mut reply);
                Response { applied_index, outcome: Ok(reply) }
            }
            Err(error) => Response { applied_index: self.ledger.applied_index(), outcome: Err(error) },
        }
    }

    /// Runs a request. One that waits for changes in the cluster ends once this node is cut off, so the client can try
    /// another node.
    async fn do_in_touch(&self, caller: &Caller, mut request: Box<Request>) -> IndexedResult {
        let Operation { attempt, answered, .. } = request.operation();
        let mut done = pin!(async move {
            let scope = self.admit(caller, &mut request).await?;
            if self.workers.is_of_absent_worker(caller, &request)
                && let Some(answer) = Box::pin(self.workers.ask_host(caller, &request)).await
            {
                return answer;
            }
            let refused = match secret::guard::is_needed(&request) {
                true => Box::pin(secret::guard::check(&self.ledger, caller, scope, &mut request)).await?,
                false => secret::guard::RefusedSubmits::default(),
            };
            let mut answer = self.begin(caller, scope, *request).await?;
            refused.add_to(&mut answer.1);
            let jobs = value::with_large_input(&mut answer.1);
            if !jobs.is_empty() {
                Box::pin(self.values.withhold_large_inputs(caller, scope, jobs)).await?;
            }
            Ok(answer)
        });
        if !matches!(answered, Answered::Within { needs_majority: true, .. }) {
            return done.await;
        }
        let mut cut_off = self.ledger.consensus().cut_off();
        tokio::select! {
            biased;
            done = &mut done => done,
            Ok(_) = cut_off.wait_for(|is_cut_off| *is_cut_off) => {
                Err(self.ledger.not_proposed(attempt, &ProposeError::NotLeader { leader: None }))
            }
        }
    }

    /// What comes before every answer: the checks of role and team, hiding secrets, and noting the caller's name.
    async fn admit(&self, caller: &Caller, request: &mut Request) -> ApiResult<Scope> {
        if let ClientCredential::JobUrl(signed) = &caller.peer.shown {
            // R119: nothing has checked the signature yet, so this comes first.
            Box::pin(self.job_urls.admit(signed, Scope::of(&caller.peer), request)).await?;
        }
        permission::check(caller.peer.role, request)?;
        permission::check_not_revoked(&self.ledger, &caller.peer, request)?;
        if request.is_mutating() {
            self.ledger.wait_for_raise(request.describe()).await?;
        }
        let scope = scope_of(&self.ledger, caller, request).await?;
        confine(&self.ledger, caller, scope, request).await?;
        self.workers.limit_expired(caller, request)?;
        fill_in_queue(&self.ledger, caller, request);
        secret::hide::in_request(caller.peer.mask(), request)?;
        if self.audit.needs_introduction(caller, request) {
            Box::pin(self.audit.introduce(request.describe(), caller)).await?;
        }
        Ok(scope)
    }

    /// Each answer is boxed by itself. Otherwise every request would allocate and copy the size of the largest one.
    fn begin<'d>(&'d self, caller: &'d Caller, scope: Scope, request: Request) -> BoxFuture<'d, IndexedResult> {
        let principal = caller.principal;
        match request {
            Request::Hello(hello) => ready(self.cluster.welcome(caller, scope, &hello)).boxed(),
            Request::Submit(submit) => self.job_changes.submit(scope, submit).boxed(),
            Request::Run(submit) => self.job_changes.run(scope, submit).boxed(),
            Request::SubmitMany(submits) => self.job_changes.submit_many(scope, submits).boxed(),
            Request::Wait(wait) => self.waits.wait(scope, wait).boxed(),
            Request::Info(query) => self.jobs.info(scope, query).boxed(),
            Request::List(query) => self.jobs.list(scope, query).boxed(),
            Request::ResolvePrefix(query) => self.jobs.resolve(scope, query).boxed(),
            Request::Cancel(cancel) => self.job_changes.cancel(scope, cancel).boxed(),
            Request::Retry(retry) => self.job_changes.retry(scope, retry).boxed(),
            Request::ChangeJobs(asked) => self.bulk.change_jobs(caller, scope, *asked).boxed(),
            Request::History(query) => self.jobs.history(scope, query).boxed(),
            Request::Logs(query) => self.output.logs(scope, query).boxed(),
            Request::Value(query) => self.values.job_value(caller, scope, query).boxed(),
            Request::Search(query) => self.search.search(caller, scope, *query).boxed(),
            Request::Nodes(level) => self.nodes.nodes(level).boxed(),
            Request::Status => self.cluster.status(scope).boxed(),
            Request::MarkContentHash(_) => self.cluster.mark_content_hash().boxed(),
            Request::ContentHash(query) => self.cluster.content_hash(query).boxed(),
            Request::Explain(query) => self.jobs.explain(scope, query).boxed(),
            Request::DrainNode(asked) => self.nodes.drain(caller, scope, asked).boxed(),
            Request::WaitForNode(wait) => self.nodes.wait_for_node(scope, wait).boxed(),
            Request::Follow(query) => self.output.follow_output(scope, query).boxed(),
            Request::SubmitArray(submit) => self.arrays.submit_array(scope, *submit).boxed(),
            Request::PutItems(put) => self.arrays.put_items(scope, put).boxed(),
            Request::ArrayStatus(query) => self.arrays.array_status(scope, query).boxed(),
            Request::PauseJob(asked) => self.job_changes.pause_job(scope, asked).boxed(),
            Request::PauseQueue(asked) => self.queues.pause_queue(scope, asked).boxed(),
            Request::Queues(query) => self.queues.queues(scope, query).boxed(),
            Request::Queue(request) => self.queues.answer_queue(scope, request).boxed(),
            Request::Step(request) => self.steps.answer_step(caller, scope, request).boxed(),
            Request::Definition(request) => self.definitions.answer_definition(caller, scope, request).boxed(),
            Request::SubmitGraph(graph) => self.job_changes.submit_graph(scope, graph).boxed(),
            Request::Service(request) => self.services.answer_service(scope, request).boxed(),
            Request::Secret(request) => self.secrets.answer_secret(scope, request).boxed(),
            Request::Audit(request) => self.audit.answer_audit(scope, request).boxed(),
            Request::Key(request) => self.keys.answer_key(scope, request).boxed(),
            Request::Cost(request) => self.costs.answer_cost(scope, request).boxed(),
            Request::Function(request) => self.functions.answer_function(caller, scope, request).boxed(),
            Request::Overview(request) => self.overview.answer_overview(scope, request).boxed(),
            Request::Terminal(request) => self.terminals.answer_terminal(caller, scope, request).boxed(),
            Request::Exec(request) => self.execs.answer_exec(caller, scope, request).boxed(),
            Request::Trial(request) => self.trials.answer_trial(caller, scope, request).boxed(),
            Request::Model(request) => self.models.answer_model(caller, scope, request).boxed(),
            Request::Files(request) => {
                self.copies.follow_backups(&request);
                self.files.answer_files(scope, request).boxed()
            }
            Request::Worker(WorkerRequest::Write(asked)) => self.workers.write_output(caller, asked).boxed(),
            Request::Worker(WorkerRequest::Renew(worker)) => ready(self.workers.renew_lease(principal, worker)).boxed(),
            Request::Team(request) => self.teams.answer_team(caller, request).boxed(),
            Request::Archive(request) => self.archive.answer_archive(caller, scope, request).boxed(),
            Request::JobUrl(request) => self.job_urls.answer_job_url(caller, scope, request).boxed(),
            Request::Erasure(request) => self.erasures.answer_erasure(scope, request).boxed(),
            Request::NodeInfo(query) => self.nodes.node_info(scope, query).boxed(),
            Request::LabelNode(asked) => self.nodes.label(scope, asked).boxed(),
            Request::Trust(shown) => self.certificates.trusted(caller, shown).boxed(),
            Request::RenewCertificate(shown) => {
                async move { self.certificates.renew_certificate(caller, &shown).await }.boxed()
            }
            Request::Authority => self.certificates.authority().boxed(),
            Request::RotateAuthority(asked) => self.certificates.rotate_authority(principal, asked).boxed(),
            Request::AbortRotation => self.certificates.abort_rotation(principal).boxed(),
            Request::RevokeKey(asked) => self.certificates.revoke_key(principal, asked).boxed(),
            Request::CreateToken(asked) => self.tokens.create_token(caller, scope, asked).boxed(),
            Request::Login(request) => self.tokens.change_login(caller, request).boxed(),
            Request::Tokens => self.tokens.tokens(scope).boxed(),
            Request::RevokeToken(asked) => self.tokens.revoke_token(scope, asked).boxed(),
            Request::Join(asked) => self.tokens.join(principal, asked).boxed(),
            Request::Members => self.cluster.members_seen().boxed(),
            Request::SetVoters(asked) => self.cluster.set_voters(principal, asked).boxed(),
            Request::FinishUpgrade => self.cluster.finish_upgrade(principal).boxed(),
            Request::TransferLeader(to) => self.cluster.transfer_leader(to).boxed(),
            Request::RemoveNode(asked) => self.nodes.remove_node(principal, asked).boxed(),
            Request::CopyLedger => self.copies.copy_ledger().boxed(),
            Request::ReadCopy(query) => self.copies.read_copy(query).boxed(),
            Request::Events(query) => self.events.events(scope, query).boxed(),
            Request::OpenWorker(asked) => self.workers.open_worker(caller, scope, *asked).boxed(),
            Request::TakeWork(asked) => self.workers.take_work(principal, asked).boxed(),
            Request::ReportWork(asked) => self.workers.report_work(caller, asked).boxed(),
            Request::ReportOutput(asked) => ready(self.workers.report_output(principal, asked)).boxed(),
            Request::CloseWorker(worker) => self.workers.close_worker(principal, worker).boxed(),
            Request::Workers(level) => self.workers.list_workers(scope, level).boxed(),
        }
    }
}
