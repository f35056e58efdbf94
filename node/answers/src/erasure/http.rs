//! Erasures over HTTP.

use quorla_api::{
    Erase, Erasure, ErasureList, ErasureReply, ErasureRequest, ErasureTarget, Forget, ListOrder, Reply, Request,
};
use quorla_node_http::{
    ask,
    context::RequestContext,
    input::{Json, Key, OptionalJson, PathName, Query},
    output::Found,
    problem::Problem,
    route::{Answer, DELETE, GET, POST, Route},
};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    job::http::{JobsQuery, query_of},
    job_at::JobAt,
};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::new(DELETE, "/v1/jobs/{id}", "delete_job", "Erase an ended job with its steps", delete_job)
            .tried_with("?dry_run=true"),
        Route::new(POST, "/v1/bulk/delete", "delete_jobs", "Erase the ended jobs that match", delete_jobs)
            .tried_with("?queue=imports"),
        Route::new(POST, "/v1/erasures", "forget", "Erase all that has a label or a key", forget)
            .tried_with(r#"{"label": "customer=acme", "key": "acme"}"#),
        Route::new(GET, "/v1/erasures", "list_erasures", "List the erasures, the newest first", list),
        Route::new(GET, "/v1/erasures/{id}", "get_erasure", "Read how far an erasure is", show),
    ]
}

/// Whether anything is changed.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DryRun {
    /// Only count what would be erased.
    dry_run: Option<bool>,
}

/// The routes for many jobs take `dry_run` in the body. If this one ignored its body, such a dry run would erase the job.
async fn delete_job(
    asked: RequestContext,
    (JobAt(job), Query(query), key, OptionalJson(body)): (JobAt, Query<DryRun>, Key, OptionalJson<DryRun>),
) -> Answer<Found<Box<Erasure>>> {
    let dry_run = [query.dry_run, body.dry_run].contains(&Some(true));
    erase(&asked, ErasureTarget::Jobs(vec![job]), Some(dry_run), key).await
}

async fn delete_jobs(
    asked: RequestContext,
    (Query(wanted), key, OptionalJson(how)): (Query<JobsQuery>, Key, OptionalJson<DryRun>),
) -> Answer<Found<Box<Erasure>>> {
    let filter = query_of(&asked, wanted, ListOrder::Oldest).await?;
    erase(&asked, ErasureTarget::Matching(filter), how.dry_run, key).await
}

async fn forget(
    asked: RequestContext,
    (Query(query), Json(forget), key): (Query<DryRun>, Json<Forget>, Key),
) -> Answer<Found<Box<Erasure>>> {
    erase(&asked, ErasureTarget::Forget(forget), query.dry_run, key).await
}

async fn list(asked: RequestContext, (): ()) -> Answer<Found<ErasureList>> {
    match ask!(asked, Request::Erasure(ErasureRequest::List), Reply::Erasure) {
        ErasureReply::List(list) => Ok(Found(list)),
        ErasureReply::Erasure(_) => Err(Problem::unexpected()),
    }
}

async fn show(asked: RequestContext, PathName(id): PathName) -> Answer<Found<Box<Erasure>>> {
    let id = id.parse().map_err(|_| Problem::invalid(format!("look up an erasure: {id:?} is not the id of one")))?;
    erasure(&asked, ErasureRequest::Info(id)).await
}

async fn erase(
    asked: &RequestContext,
    target: ErasureTarget,
    dry_run: Option<bool>,
    Key(idempotency_key): Key,
) -> Answer<Found<Box<Erasure>>> {
    let erase =
        Erase { request_id: asked.front().draw_request(), target, dry_run: dry_run.unwrap_or(false), idempotency_key };
    erasure(asked, ErasureRequest::Erase(Box::new(erase))).await
}

async fn erasure(asked: &RequestContext, request: ErasureRequest) -> Answer<Found<Box<Erasure>>> {
    match ask!(asked, Request::Erasure(request), Reply::Erasure) {
        ErasureReply::Erasure(erasure) => Ok(Found(erasure)),
        ErasureReply::List(_) => Err(Problem::unexpected()),
    }
}
