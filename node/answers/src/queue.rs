//! Lists, shows and pauses queues. Counts come from the ledger, and rates from the leader.

pub(super) mod flow;
mod limit;
pub(super) mod measured;
mod retain;
mod share;

use std::sync::Arc;

use quorla_api::{
    JobId, PauseQueue, QueuePage, QueueReply, QueueRequest, QueueView, QueuesQuery, ReadLevel, Reply, Request,
    limits::{QUEUE_BYTES_MAX, QUEUES_LISTED_MAX},
    text,
};
use quorla_ledger::{
    Command,
    queues::{Oldest, QueueCounts, QueueView as Known},
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    input::{Key, OptionalJson, PathName, Query, Reason},
    output::Found,
    route::{Answer, GET, POST, Route},
};
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::time::Instant;

use crate::{
    handle::LedgerHandle,
    parts::Parts,
    reading::Reading,
    refuse::bounded,
    result::{ApiResult, IndexedResult},
    scope::Scope,
    submit::pause::set_pause,
    view::waiting::shown_pause,
};

use flow::Flows;

/// Answers requests about queues.
#[derive(Clone)]
pub(crate) struct QueueAnswers {
    ledger: LedgerHandle,
    flows: Arc<Flows>,
}

impl QueueAnswers {
    pub(crate) fn new(parts: &Parts) -> Self {
        Self { ledger: parts.ledger.clone(), flows: Arc::default() }
    }

    pub(super) async fn answer_queue(&self, scope: Scope, request: QueueRequest) -> IndexedResult {
        let attempt = request.operation().attempt;
        let (applied_index, queue) = match request {
            QueueRequest::Info { queue, read } => {
                bounded(attempt, &[("name", queue.len(), QUEUE_BYTES_MAX)])?;
                (self.ledger.read(scope, attempt, read).await?.applied_index(), queue)
            }
            QueueRequest::Limit(asked) => self.limit_queue(attempt, scope, asked).await?,
            QueueRequest::Share(asked) => self.share_queue(attempt, scope, asked).await?,
            QueueRequest::Retain(asked) => self.retain_queue(attempt, scope, asked).await?,
        };
        let view = self.one_queue(scope, text::name(&queue)).await?;
        Ok((applied_index, Reply::Queue(QueueReply::Info(Box::new(view)))))
    }

    pub(super) async fn queues(&self, scope: Scope, query: QueuesQuery) -> IndexedResult {
        let attempt = "list the queues";
        bounded(attempt, &[("name in `after`", query.after.as_ref().map_or(0, String::len), QUEUE_BYTES_MAX)])?;
        let reading = self.ledger.read(scope, attempt, query.read).await?;
        let applied_index = reading.applied_index();
        let page = self.ledger.look_with(self, move |answers| {
            let after = query.after.as_deref();
            let mut known =
                answers.ledger.inspect(|ledger| ledger.queues_after(scope.team, after, QUEUES_LISTED_MAX + 1));
            let more = known.len() > QUEUES_LISTED_MAX;
            known.truncate(QUEUES_LISTED_MAX);
            let next = known.last().filter(|_| more).map(|queue| queue.name.clone());
            let shown: Result<_, _> = known.into_iter().map(|queue| answers.show_queue(&reading, queue)).collect();
            Ok(QueuePage { queues: shown?, next, now_ms: answers.ledger.time().0 })
        });
        Ok((applied_index, Reply::Queues(page.await?)))
    }

    /// One queue, according to this node's replica.
    pub(super) async fn one_queue(&self, scope: Scope, name: &str) -> ApiResult<QueueView> {
        let reading = self.ledger.read(scope, "look up a queue", ReadLevel::Stale).await?;
        let known = self.ledger.inspect(|ledger| ledger.queue(scope.team, name));
        self.show_queue(&reading, known)
    }

    fn show_queue(&self, reading: &Reading, queue: Known) -> ApiResult<QueueView> {
        let QueueCounts { waiting, held, delayed, running, stopping } = queue.counts;
        Ok(QueueView {
            paused: queue.pause.as_ref().map(shown_pause),
            waiting,
            held,
            pausing: delayed,
            delayed,
            running,
            stopping,
            oldest_waiting_ms: match queue.oldest {
                Oldest::Job(job) => Some(submitted_ms(reading, job)?),
                Oldest::None | Oldest::NotSought => None,
            },
            oldest_unsought: matches!(queue.oldest, Oldest::NotSought),
            limits: queue.limits,
            fair_by: queue.fair_by,
            retention_ms: queue.retention.map(|retention| retention.0),
            tripped: queue.tripped,
            flow: self.flows.of(reading.team(), &queue.name, Instant::now()),
            name: queue.name,
        })
    }

    pub(crate) async fn pause_queue(&self, scope: Scope, asked: PauseQueue) -> IndexedResult {
        let attempt = if asked.paused { "pause a queue" } else { "resume a queue" };
        let PauseQueue { request_id, mut queue, paused, reason, idempotency_key: key } = asked;
        // Older versions paused queues with blanks around their names. Such a queue is resumed under that name.
        let is_old = !paused && self.ledger.inspect(|ledger| ledger.queue_pause(scope.team, &queue).is_some());
        if !is_old {
            queue = text::name(&queue).to_owned();
        }
        let request = scope.request(request_id, key);
        let command = Command::PauseQueue { request, queue: queue.clone(), paused, reason };
        let applied_index = set_pause(&self.ledger, attempt, &command).await?;
        let view = self.one_queue(scope, &queue).await?;
        Ok((applied_index, Reply::QueuePaused(Box::new(view))))
    }
}

/// When the job was accepted. If this view does not have it yet, the time in its id.
fn submitted_ms(reading: &Reading, id: JobId) -> ApiResult<u64> {
    let known = match id.is_array() {
        true => reading.array(id)?.map(|kept| kept.record.submitted_at),
        false => reading.job(id)?.map(|record| record.submitted_at),
    };
    Ok(known.map_or_else(|| id.time_ms(), |at| at.0))
}

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(GET, "/v1/queues", "list_queues", "List queues by name, a page at a time", list),
        Route::new(GET, "/v1/queues/{name}", "get_queue", "Read one queue", show),
        limit::route(),
        share::route(),
        retain::route(),
        Route::new(POST, "/v1/queues/{name}/pause", "pause_queue", "Pause a queue", pause),
        Route::new(POST, "/v1/queues/{name}/resume", "resume_queue", "Resume a queue", resume),
    ]
}

/// Paging for the list of queues.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PageQuery {
    /// `next` of the previous page.
    after: Option<String>,
}

async fn list(asked: RequestContext, Query(PageQuery { after }): Query<PageQuery>) -> Answer<Found<QueuePage>> {
    Ok(Found(ask!(asked, Request::Queues(QueuesQuery { after, read: ReadLevel::Linearizable }), Reply::Queues)))
}

async fn show(asked: RequestContext, PathName(queue): PathName) -> Answer<Found<Box<QueueView>>> {
    let request = Request::Queue(QueueRequest::Info { queue, read: ReadLevel::Linearizable });
    let QueueReply::Info(queue) = ask!(asked, request, Reply::Queue);
    Ok(Found(queue))
}

async fn pause(asked: RequestContext, how: (PathName, Key, OptionalJson<Reason>)) -> Answer<Found<Box<QueueView>>> {
    hold(asked, how, true).await
}

async fn resume(asked: RequestContext, how: (PathName, Key, OptionalJson<Reason>)) -> Answer<Found<Box<QueueView>>> {
    hold(asked, how, false).await
}

async fn hold(
    asked: RequestContext,
    (PathName(queue), Key(idempotency_key), OptionalJson(Reason { reason })): (PathName, Key, OptionalJson<Reason>),
    paused: bool,
) -> Answer<Found<Box<QueueView>>> {
    let pause = PauseQueue { request_id: asked.front().draw_request(), queue, paused, reason, idempotency_key };
    Ok(Found(ask!(asked, Request::PauseQueue(pause), Reply::QueuePaused)))
}
