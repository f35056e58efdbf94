//! Sessions: lists them, and passes screens and keystrokes between a client and the node that runs the session.
//!
//! Stateless: a viewer names the screen that it has, so any node can continue where another one stopped.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt as _, TryFutureExt as _, stream};
use quorla_actors::terminal::{TerminalAnswer, TerminalQuestion, Viewer};
use quorla_api::{
    ErrorBody, ErrorCode, Keystrokes, ReadLevel, Reply, Request, RequestId, Screen, ScreenQuery, SessionList,
    SessionView, TerminalReply, TerminalRequest, TerminalView, TokenRole, Typed, Watched,
    limits::{KEYSTROKES_BYTES_MAX, SCREEN_WAIT_MS, SESSIONS_LISTED_MAX},
    words::who,
};
use quorla_ledger::{
    audit::AuditCommand,
    ids::{Fence, JobId, NodeId},
    record::{Course, JobRecord},
};
use quorla_node_base::{clock::millis, identity::KeyId};
use quorla_node_http::{
    ask,
    context::RequestContext,
    front::Caller,
    output::Found,
    problem::Problem,
    route::{Answer, GET, Route},
};
use quorla_node_network::{
    endpoint::ClientCredential,
    terminal::{AllTerminals, Unanswered},
};
use tokio::time::{Instant, timeout_at};

use crate::{
    handle::LedgerHandle,
    parts::{Parts, waiters::JobWaiters},
    people::{known_name, name_of},
    reading::Reading,
    refuse,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    secret::guard::{self, Sender},
    view::{self, JobViews},
};

/// Nodes that one list asks at once.
const NODES_ASKED_MAX: usize = 32;
/// How long a client waits before it resends keystrokes that did not reach the session's node.
const RETRY_AFTER_MS: u64 = 250;

/// A node that runs a session, or another job.
pub(crate) struct Host {
    pub(crate) key: KeyId,
    name: String,
}

/// Answers requests about terminal sessions.
#[derive(Clone)]
pub(crate) struct TerminalAnswers {
    ledger: LedgerHandle,
    terminals: Arc<AllTerminals>,
    ended: Arc<JobWaiters>,
    views: Arc<JobViews>,
}

impl TerminalAnswers {
    pub(crate) fn new(parts: &Parts, views: &Arc<JobViews>) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            terminals: Arc::clone(&parts.terminals),
            ended: Arc::clone(&parts.ended),
            views: Arc::clone(views),
        }
    }

    pub(super) async fn answer_terminal(
        &self,
        caller: &Caller,
        scope: Scope,
        request: TerminalRequest,
    ) -> IndexedResult {
        let attempted = request.operation().attempt;
        let reply = match request {
            TerminalRequest::List(level) => TerminalReply::List(self.list_sessions(scope, attempted, level).await?),
            TerminalRequest::Watch(query) => TerminalReply::Watch(self.watch(scope, attempted, caller, query).await?),
            TerminalRequest::Type(keystrokes) => {
                TerminalReply::Type(self.type_keys(scope, attempted, caller, keystrokes).await?)
            }
        };
        Ok((*self.ledger.consensus().applied().borrow(), Reply::Terminal(reply)))
    }

    async fn list_sessions(&self, scope: Scope, attempted: &str, level: ReadLevel) -> ApiResult<SessionList> {
        let reading = self.ledger.read(scope, attempted, level).await?;
        let mut ids: Vec<JobId> = self.ledger.inspect(|ledger| {
            ledger.sessions().filter(|job| scope.sees_live(ledger, *job)).take(SESSIONS_LISTED_MAX + 1).collect()
        });
        let more = ids.len() > SESSIONS_LISTED_MAX;
        ids.truncate(SESSIONS_LISTED_MAX);
        let records: Vec<JobRecord> =
            ids.into_iter().filter_map(|id| reading.job(id).transpose()).collect::<Result<_, _>>()?;
        let nodes = records.iter().filter_map(|record| record.state.placed()).map(|placed| placed.node);
        let mut terminals = self.terminals_of(nodes.collect()).await;
        let session = |record: JobRecord| SessionView {
            id: record.id,
            state: view::state(&record.state),
            node: record.state.placed().and_then(|placed| self.host(placed.node)).map(|host| host.name),
            submitted_by: name_of(&self.ledger, record.principal),
            submitted_ms: record.submitted_at.0,
            resumes: record.session().is_some_and(|session| session.resumes),
            terminal: record.state.placed().and_then(|placed| terminals.remove(&placed.fence)),
            team: reading.team_name(record.team()),
            name: record.name,
        };
        Ok(SessionList { sessions: records.into_iter().map(session).collect(), more })
    }

    /// Leaves out the nodes that do not answer.
    async fn terminals_of(&self, nodes: BTreeSet<NodeId>) -> BTreeMap<Fence, TerminalView> {
        let hosts: Vec<Host> = nodes.into_iter().filter_map(|node| self.host(node)).collect();
        let asked = stream::iter(hosts).map(|host| self.terminals.ask(host.key, TerminalQuestion::List));
        let mut answers = asked.buffer_unordered(NODES_ASKED_MAX);
        let mut all = BTreeMap::new();
        while let Some(answer) = answers.next().await {
            if let Ok(TerminalAnswer::List(terminals)) = answer {
                all.extend(terminals);
            }
        }
        all
    }

    async fn watch(&self, scope: Scope, attempted: &str, caller: &Caller, query: ScreenQuery) -> ApiResult<Watched> {
        let deadline = Instant::now() + Duration::from_millis(SCREEN_WAIT_MS);
        let viewer = self.viewer(caller, query.viewer);
        let mut changed = self.ended.listen_to_changes(query.job);
        let mut level = query.read;
        loop {
            let reading = self.ledger.read(scope, attempted, std::mem::replace(&mut level, ReadLevel::Stale)).await?;
            let record = session(attempted, &reading, query.job)?;
            let is_placed = record.state.placed().is_some();
            let until = if is_placed { deadline } else { Instant::now() };
            let screen = tokio::select! {
                screen = self.screen(&record, &viewer, query, until) => screen,
                () = changed.changed(), if is_placed => continue,
            };
            let watched = match screen {
                Ok(Some(screen)) => return Ok(Watched::Screen(screen)),
                _ if record.state.is_ended() => {
                    return Ok(Watched::Ended(Box::new(self.views.show_record(&reading, &record)?)));
                }
                Ok(None) if is_placed => Watched::Unchanged,
                unreached => {
                    let job = self.views.show_record(&reading, &record)?;
                    let why = job.reason.or(unreached.err().filter(|_| is_placed));
                    Watched::Waiting(why.unwrap_or_else(|| format!("the session is {}", job.state)))
                }
            };
            drop(reading);
            if timeout_at(deadline, changed.changed()).await.is_err() {
                return Ok(watched);
            }
        }
    }

    /// The changes on the screen of the latest attempt, or why its node gave no answer.
    async fn screen(
        &self,
        record: &JobRecord,
        viewer: &Viewer,
        query: ScreenQuery,
        until: Instant,
    ) -> Result<Option<Box<Screen>>, String> {
        let latest = record.attempts.last().filter(|attempt| !matches!(attempt.course, Course::Lost { .. }));
        let Some((latest, host)) = latest.and_then(|latest| Some((latest, self.host(latest.placed.node)?))) else {
            return Ok(None);
        };
        let question = TerminalQuestion::Watch {
            fence: latest.placed.fence,
            viewer: viewer.clone(),
            version: if query.attempt == latest.number { query.version } else { 0 },
            within_ms: millis(until.saturating_duration_since(Instant::now())),
        };
        match self.terminals.ask(host.key, question).await.map_err(|why| host.words(why))? {
            TerminalAnswer::Watch(Some(screen)) => {
                Ok(Some(Box::new(Screen { attempt: latest.number, node: host.name, ..*screen })))
            }
            _ => Ok(None),
        }
    }

    async fn type_keys(
        &self,
        scope: Scope,
        attempted: &str,
        caller: &Caller,
        keystrokes: Keystrokes,
    ) -> ApiResult<Typed> {
        if keystrokes.keys.len() > KEYSTROKES_BYTES_MAX {
            let message =
                format!("{attempted}: {} bytes at once, at most {KEYSTROKES_BYTES_MAX}", keystrokes.keys.len());
            return Err(ErrorBody::new(ErrorCode::LimitExceeded, message).hint("Send several smaller requests."));
        }
        let reading = self.ledger.read(scope, attempted, keystrokes.read).await?;
        let record = session(attempted, &reading, keystrokes.job)?;
        self.check_typist(attempted, caller, &record)?;
        guard::check_exec(&self.ledger, &reading, attempted, Sender::of(caller), &record)?;
        drop(reading);
        let placed = record.state.placed().filter(|_| record.attempts_made == keystrokes.attempt);
        let Some((fence, host)) = placed.and_then(|placed| Some((placed.fence, self.host(placed.node)?))) else {
            return Ok(keystrokes.dropped());
        };
        let viewer = self.viewer(caller, keystrokes.viewer);
        let ask = |question| self.terminals.ask(host.key, question).map_err(|why| host.error(attempted, why));
        let question =
            TerminalQuestion::TypeUnlessTaking { fence, viewer: viewer.clone(), keystrokes: keystrokes.clone() };
        let from = match ask(question).await? {
            TerminalAnswer::Type(typed) => return Ok(typed),
            TerminalAnswer::WouldTake { from } => from,
            _ => return Err(refuse::unexpected(attempted)),
        };
        let take = AuditCommand::TakeKeyboard { by: caller.principal, team: record.team(), job: record.id, from };
        self.ledger.change(attempted, &take.into()).await?;
        match ask(TerminalQuestion::Type { fence, viewer, keystrokes }).await? {
            TerminalAnswer::Type(typed) => Ok(typed),
            _ => Err(refuse::unexpected(attempted)),
        }
    }

    fn check_typist(&self, attempted: &str, caller: &Caller, session: &JobRecord) -> ApiResult<()> {
        let owns = || self.ledger.inspect(|ledger| ledger.owns_session(caller.principal, session));
        let why = match caller.peer.shown {
            // A job acts for its submitter, but must not reach the logins and open files of that person's shell.
            ClientCredential::Job(_) => "the token of a job may not do that".to_owned(),
            _ if caller.peer.role == TokenRole::Admin || owns() => return Ok(()),
            _ => format!(
                "only {}, who started it, and administrators may do that",
                who(&name_of(&self.ledger, session.principal))
            ),
        };
        Err(ErrorBody::new(ErrorCode::Denied, format!("{attempted}: {why}")))
    }

    fn viewer(&self, caller: &Caller, id: RequestId) -> Viewer {
        let name = known_name(&self.ledger, caller.principal).unwrap_or_else(|| caller.peer.name.clone());
        Viewer { id, principal: caller.principal, name }
    }

    fn host(&self, node: NodeId) -> Option<Host> {
        Host::of(&self.ledger, node)
    }
}

impl Host {
    pub(crate) fn of(ledger: &LedgerHandle, node: NodeId) -> Option<Self> {
        ledger.inspect(|ledger| {
            let record = ledger.node(node)?.record();
            Some(Self { key: KeyId(record.key.0), name: record.name.clone() })
        })
    }

    pub(crate) fn error(&self, attempted: &str, why: Unanswered) -> ErrorBody {
        let code = if why == Unanswered::TooMany { ErrorCode::Overloaded } else { ErrorCode::NodeIsAway };
        ErrorBody::new(code, format!("{attempted}: {}", self.words(why))).retry_after_ms(RETRY_AFTER_MS)
    }

    fn words(&self, why: Unanswered) -> String {
        match why {
            Unanswered::Unreached => format!("{}, which runs it, does not answer", self.name),
            Unanswered::TooMany => "this node serves too many sessions and commands on other nodes".to_owned(),
        }
    }
}

fn session(attempted: &str, reading: &Reading, job: JobId) -> ApiResult<JobRecord> {
    let record = reading.job(job)?.ok_or_else(|| refuse::no_record(attempted, job))?;
    if record.session().is_some() {
        return Ok(record);
    }
    Err(ErrorBody::new(ErrorCode::InvalidRequest, format!("{attempted}: job {job} has no terminal"))
        .hint(format!("Follow its output: quorla job logs -f {}. Sessions are started with --tty.", job.short())))
}

pub(crate) fn routes() -> Vec<Route> {
    vec![Route::new(GET, "/v1/sessions", "list_sessions", "List the sessions that have not ended", list_sessions)]
}

async fn list_sessions(asked: RequestContext, (): ()) -> Answer<Found<SessionList>> {
    match ask!(asked, Request::Terminal(TerminalRequest::List(ReadLevel::Linearizable)), Reply::Terminal) {
        TerminalReply::List(list) => Ok(Found(list)),
        _ => Err(Problem::unexpected()),
    }
}
