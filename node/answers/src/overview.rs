//! Sums up the cluster for people: what is stuck, which questions are open, and the last hour.

pub(super) mod activity;
pub(super) mod stuck;

use std::sync::Arc;

use quorla_api::{
    OpenQuestions, OverviewReply, OverviewRequest, ReadLevel, Reply, Request, Stuck, limits::QUESTIONS_LISTED_MAX,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    output::Found,
    problem::Problem,
    route::{Answer, GET, Route},
};

use crate::{
    handle::LedgerHandle,
    job::stalled::add_stalled,
    parts::{Parts, inspections::Inspections},
    result::IndexedResult,
    scope::Scope,
    service::ServiceAnswers,
    view::JobViews,
};

use activity::LastHour;
use stuck::LastStuck;

/// Answers what is stuck, which questions are open, and what ran in the last hour.
#[derive(Clone)]
pub(crate) struct OverviewAnswers {
    ledger: LedgerHandle,
    inspections: Arc<Inspections>,
    hour: Arc<LastHour>,
    last_stuck: Arc<LastStuck>,
    views: Arc<JobViews>,
    services: Arc<ServiceAnswers>,
}

impl OverviewAnswers {
    pub(crate) fn new(parts: &Parts, views: &Arc<JobViews>, services: &Arc<ServiceAnswers>) -> Self {
        Self {
            ledger: parts.ledger.clone(),
            inspections: Arc::clone(&parts.inspections),
            hour: Arc::default(),
            last_stuck: Arc::default(),
            views: Arc::clone(views),
            services: Arc::clone(services),
        }
    }

    /// Takes the samples of the last hour.
    pub(crate) async fn sample_activity(&self) {
        self.hour.sample(self.ledger.consensus()).await;
    }

    pub(super) async fn answer_overview(&self, scope: Scope, request: OverviewRequest) -> IndexedResult {
        let level = match request {
            OverviewRequest::Stuck(level)
            | OverviewRequest::Questions(level)
            | OverviewRequest::StuckLike { read: level, .. } => level,
            OverviewRequest::Activity { .. } => ReadLevel::Stale,
        };
        let reading = self.ledger.read(scope, request.operation().attempt, level).await?;
        let applied_index = reading.applied_index();
        let reply = self.ledger.look_with(self, move |answers| match request {
            OverviewRequest::Stuck(ReadLevel::Stale) => answers.recent_stuck(&reading).map(OverviewReply::Stuck),
            OverviewRequest::Stuck(_) => answers.stuck(&reading).map(OverviewReply::Stuck),
            OverviewRequest::StuckLike { job, .. } => answers.stuck_like(&reading, job).map(OverviewReply::StuckLike),
            OverviewRequest::Questions(_) => Ok(OverviewReply::Questions(answers.open_questions(scope))),
            OverviewRequest::Activity { by_queue } => {
                answers.hour.show(&reading, answers.ledger.time(), by_queue).map(OverviewReply::Activity)
            }
        });
        let mut reply = reply.await?;
        if let OverviewReply::Stuck(stuck) = &mut reply {
            add_stalled(&self.ledger, &self.inspections, scope, stuck).await?;
        }
        Ok((applied_index, Reply::Overview(reply)))
    }

    fn open_questions(&self, scope: Scope) -> OpenQuestions {
        self.ledger.inspect(|ledger| {
            let seen = || ledger.open_questions().filter(|job| scope.sees_live(ledger, *job));
            let count = if scope.sees_all() { ledger.open_questions().len() } else { seen().count() };
            let count = u64::try_from(count).expect("a length fits 64 bits");
            OpenQuestions { oldest: seen().take(QUESTIONS_LISTED_MAX).collect(), count }
        })
    }
}

pub(crate) fn routes() -> Vec<Route> {
    vec![Route::new(GET, "/v1/stuck", "list_stuck", "List the jobs that are stuck, grouped by reason", list_stuck)]
}

async fn list_stuck(asked: RequestContext, (): ()) -> Answer<Found<Stuck>> {
    match ask!(asked, Request::Overview(OverviewRequest::Stuck(ReadLevel::Linearizable)), Reply::Overview) {
        OverviewReply::Stuck(stuck) => Ok(Found(stuck)),
        _ => Err(Problem::unexpected()),
    }
}
