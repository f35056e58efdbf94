//! Requests to language models. The node that is asked calls the providers itself, so keys and tokens pass only through
//! its memory. Each request is also a job, which a worker inside this node takes: that gives it queues, steps and costs.
//!
//! ```text
//! open        the requests in progress, and whether their callers are still there
//! course      one request, from its body to its last byte
//!   caller      the job that makes it                 repeats  which step of that job it is
//!   job         its own job                           record   what the ledger keeps of prompt and answer
//!   host        keys, charges and metrics of its tries    trial  what changes if the caller is a run of a trial
//! workers     the workers inside this node
//! definition  who may change the models              list     the models, their health, and recorded requests
//! ```
//!
//! The crate `quorla-models` speaks to providers, and `http::openai` to callers.

mod caller;
mod course;
pub(super) mod definition;
mod host;
mod job;
pub(super) mod list;
mod open;
mod parts;
mod record;
mod repeats;
mod trial;
mod workers;

use std::{sync::Arc, time::Duration};

use quorla_actors::workers::Workers;
use quorla_api::{ModelReply, ModelRequest, ReadModel, Reply, limits::FOLLOW_MS_MAX};
use quorla_models::RecentItems;
use quorla_node_base::tasks::Tasks;
use quorla_node_data::files::Files;
use quorla_node_http::front::Caller;
use quorla_node_network::trust::Trust;

use crate::{
    About,
    handle::LedgerHandle,
    parts::{Parts, inspections::Inspections, models::ModelCatalog},
    result::IndexedResult,
    scope::Scope,
    submit::JobChanges,
    view::JobViews,
    wait::JobWaits,
};

use open::OpenRequests;
use repeats::Repeats;
use workers::ModelWorkers;

const ATTEMPT: &str = "ask a model";

/// A node's state for requests to models. It is empty, and has no task, until the first request.
struct ModelState {
    catalog: Arc<ModelCatalog>,
    items: RecentItems,
    open: OpenRequests,
    repeats: Repeats,
    workers: ModelWorkers,
    tasks: Tasks,
}

/// Answers requests to language models, and about them.
#[derive(Clone)]
pub(crate) struct ModelAnswers {
    ledger: LedgerHandle,
    inspections: Arc<Inspections>,
    files: Files,
    workers: Workers,
    about: Arc<About>,
    trust: Trust,
    models: Arc<ModelState>,
    job_changes: Arc<JobChanges>,
    views: Arc<JobViews>,
    waits: Arc<JobWaits>,
}

impl ModelState {
    fn new(catalog: Arc<ModelCatalog>) -> Self {
        let tasks = Tasks::default();
        Self {
            catalog,
            items: RecentItems::default(),
            open: OpenRequests::new(tasks.clone()),
            repeats: Repeats::default(),
            workers: ModelWorkers::new(tasks.clone()),
            tasks,
        }
    }
}

impl ModelAnswers {
    pub(crate) fn new(
        parts: &Parts,
        job_changes: &Arc<JobChanges>,
        views: &Arc<JobViews>,
        waits: &Arc<JobWaits>,
    ) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            inspections: Arc::clone(&parts.inspections),
            files: parts.files.clone(),
            workers: parts.workers.clone(),
            about: Arc::clone(&parts.about),
            trust: parts.trust.clone(),
            models: Arc::new(ModelState::new(Arc::clone(&parts.models))),
            job_changes: Arc::clone(job_changes),
            views: Arc::clone(views),
            waits: Arc::clone(waits),
        }
    }

    pub(super) async fn answer_model(&self, caller: &Caller, scope: Scope, request: ModelRequest) -> IndexedResult {
        let attempt = request.operation().attempt;
        let open = &self.models.open;
        let reply = match request {
            ModelRequest::List { with_health, read } => {
                ModelReply::List(self.list_models(attempt, scope, with_health, read).await?)
            }
            ModelRequest::Show(job) => ModelReply::Shown(self.show_model_request(attempt, caller, scope, job).await?),
            ModelRequest::Send(part) => open.add(scope, &part).map(|_| ModelReply::Noted)?,
            ModelRequest::Ask(mut asked) => {
                let request = open.add(scope, &asked.part)?;
                // For a repeated request, the body has already been taken.
                if let Some(body) = request.take_body() {
                    asked.attempt = asked.attempt.or_else(|| caller::of_token(caller));
                    self.models.tasks.spawn_for_request(course::run(self.clone(), scope, request, *asked, body));
                }
                ModelReply::Noted
            }
            ModelRequest::Read(ReadModel { id, from, timeout_ms }) => {
                let timeout = Duration::from_millis(timeout_ms.min(FOLLOW_MS_MAX));
                ModelReply::Page(open.find(attempt, scope, id)?.read(from, timeout).await)
            }
            ModelRequest::Leave { id, has_answer } => {
                open.find(attempt, scope, id)?.presence.leave(has_answer);
                ModelReply::Noted
            }
        };
        Ok((self.ledger.applied_index(), Reply::Model(reply)))
    }
}
