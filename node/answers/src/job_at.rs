//! Finds the job that a request names by its id, a prefix of its id, or its name.

use axum::http::StatusCode;
use quorla_api::{
    ErrorBody, ErrorCode, JobId, JobPage, ListQuery, PrefixMatch, PrefixQuery, ReadLevel, Reply, Request,
    ServiceRequest, limits::PREFIX_CANDIDATES_MAX,
};
use quorla_client::find::{Jobs, Sought, find_archived};
use quorla_node_http::{
    ask,
    context::RequestContext,
    document::Operation,
    input::Received,
    problem::Problem,
    route::{Answer, Input},
};

/// The job that the path names.
pub(crate) struct JobAt(pub(crate) JobId);

impl Input for JobAt {
    fn describe(operation: &mut Operation<'_>) {
        operation.segment(
            "The job's id, a unique prefix of it, or a name, which means the newest job with that name. \
             For a task of an array: ARRAY%2FINDEX.",
        );
        operation.refuses(&[StatusCode::CONFLICT]);
    }

    async fn read(asked: &RequestContext, received: &mut Received) -> Answer<Self> {
        let text = received.segment();
        job_named(asked, &text, received.changes).await.map(Self)
    }
}

/// Finds a job. If the request changes it, its name must not also match another job that has not ended.
pub(crate) async fn job_named(asked: &RequestContext, text: &str, to_change: bool) -> Result<JobId, Problem> {
    if asked.reads_archive {
        let page = |request| async move { Ok(ask!(asked, request, Reply::Jobs)) };
        return find_archived(text, page).await;
    }
    Sought { text, to_change, read: ReadLevel::Linearizable }.find(&VisibleJobs(asked)).await
}

/// Looks for jobs with the permissions of a request's sender.
struct VisibleJobs<'a>(&'a RequestContext);

impl Jobs for VisibleJobs<'_> {
    type Error = Problem;

    async fn with_prefix(&self, query: PrefixQuery) -> Result<PrefixMatch, Problem> {
        Ok(ask!(self.0, Request::ResolvePrefix(query), Reply::Prefix))
    }

    async fn page(&self, query: ListQuery) -> Result<JobPage, Problem> {
        Ok(ask!(self.0, Request::List(query), Reply::Jobs))
    }

    async fn has_service(&self, name: &str) -> bool {
        let request = ServiceRequest::Endpoints { name: Some(name.to_owned()), read: ReadLevel::Linearizable };
        self.0.ask(Request::Service(request)).await.is_ok()
    }

    fn ambiguous(prefix: &str, found: PrefixMatch) -> Problem {
        let ids: Vec<String> = found.jobs.iter().map(|job| job.id.to_string()).collect();
        let more = if found.more { format!(", more than {PREFIX_CANDIDATES_MAX}") } else { String::new() };
        let message = format!("find a job: several ids begin with {prefix:?}{more}");
        let refused = ErrorBody::new(ErrorCode::PrefixAmbiguous, message);
        refused.hint(format!("Type more of one of them: {}", ids.join(", "))).into()
    }
}
